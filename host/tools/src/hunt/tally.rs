//! Counts the events of a run: faults by kind, states of the cluster, and the properties that the guest reports.

use super::coverage::Coverage;
use crate::scope::{Demand, Hits, Item, Scope, Topic};
use raftbox_abi::client::Reply;
use raftbox_abi::note::{Body, PropertyKind, Role};
use raftbox_check::programs::Programs;
use raftbox_check::{Checkers, Ruling};
use raftbox_event::{Cause, Decision, DiskFault, Effect, Event, MessageName, NodeId};
use raftbox_observe::Observed;
use raftbox_scenario::expectation::Expectations;
use raftbox_scenario::judgement::Known;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::{FaultKind, Scenario};
use raftbox_sim::engine::Engine;
use raftbox_sim::scheduler::Met;
use raftbox_sim::scheduler::fault_schedule;
use raftbox_sim::scheduler::script::{IGNORED, Miss, Origin, Remark};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Counts by name.
pub type Counts = BTreeMap<String, u64>;

/// The counts of a run, or of several runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// The random faults of the plan, by their key in a scenario.
    pub drawn: Counts,
    /// The faults that hit messages, nodes, disks and clocks.
    pub befell: Counts,
    /// The actions of the cluster.
    pub reached: Counts,
    /// The terms with a leader. A leader reports its role again when the members change, so each term counts once.
    led: BTreeSet<(NodeId, u64)>,
    /// The lost messages that the network can still deliver late, in buckets by their numbers.
    late: Vec<Vec<MessageName>>,
    /// The counts that [`flush`](Self::flush) has not yet added to `befell` and `reached`.
    faults: Pending,
    actions: Pending,
    hits: Hits,
    /// The number of notes. A guest need not write any, but then most properties cannot be judged.
    pub notes: u64,
    /// The properties that the guest reports, by kind and name. Each has the number of reports, and of those that were
    /// true.
    pub properties: BTreeMap<(String, String), [u64; 2]>,
    /// The number of runs.
    pub runs: u64,
    /// The steps of the scenario that did nothing, by number, from 1: the number of such runs, and the remark of one of them.
    pub ignored: BTreeMap<u32, (u64, String)>,
    /// For a test: the interruptions.
    #[doc(hidden)]
    pub coverage: Coverage,
    /// The [scope](Self::scope) without the assertions.
    #[doc(hidden)]
    pub recorded: Scope,
}

/// The results of the steps of a live run. A replay performs no steps.
pub struct ScriptResults {
    /// The steps without an effect.
    pub misses: Vec<Miss>,
    /// The expectations of the scenario and its steps.
    pub expectations: Expectations,
    /// The messages and syncs that faults have met.
    pub met: Met,
    /// The steps of a walk that had an effect, by kind.
    pub walked: Vec<(&'static str, u64)>,
}

impl ScriptResults {
    /// Reads a run that has ended.
    pub fn of<E: Engine<Turn>>(simulation: &Simulation<E>) -> Self {
        Self {
            misses: simulation.misses().to_vec(),
            expectations: simulation.judge_expectations(),
            met: simulation.met(),
            walked: simulation.walk_counts().to_vec(),
        }
    }
}

/// The counts of one run in a ledger.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Saved {
    faults: Counts,
    notes: u64,
    /// The counts of [`BEFELL`] and of [`REACHED`] in their order, so new names belong at the end. Others follow with their names.
    occurred: (Vec<u64>, Counts),
    reached: (Vec<u64>, Counts),
    #[serde(skip_serializing_if = "Vec::is_empty")]
    properties: Vec<((String, String), [u64; 2])>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    ignored: Vec<(u32, (u64, String))>,
    /// Since format 4.
    #[serde(skip_serializing_if = "Scope::is_empty")]
    scope: Scope,
}

impl Saved {
    pub(crate) fn tally(self) -> Tally {
        let named = |names: &[&str], (numbers, others): (Vec<u64>, Counts)| {
            names.iter().map(|name| (*name).to_owned()).zip(numbers).chain(others).collect()
        };
        let (befell, reached) = (named(&BEFELL, self.occurred), named(&REACHED, self.reached));
        let (properties, ignored) = (self.properties.into_iter().collect(), self.ignored.into_iter().collect());
        Tally {
            drawn: self.faults,
            befell,
            reached,
            notes: self.notes,
            properties,
            ignored,
            runs: 1,
            recorded: self.scope,
            ..Tally::default()
        }
    }
}

/// Adds to a count.
fn add(counts: &mut Counts, name: &str, by: u64) {
    match counts.get_mut(name) {
        Some(count) => *count += by,
        None => drop(counts.insert(name.to_owned(), by)),
    }
}

/// The number of buckets for lost messages. Most stay empty, so a delivery needs no search.
const BUCKETS: u64 = 256;

/// Counts by the address of their name, which is quicker to compare than its text. A name can occur twice.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Pending(Vec<(&'static str, u64)>);

impl Pending {
    fn count(&mut self, name: &'static str) {
        match self.0.iter_mut().find(|(known, _)| std::ptr::eq(*known, name)) {
            Some((_, count)) => *count += 1,
            None => self.0.push((name, 1)),
        }
    }

    fn flush(&mut self, counts: &mut Counts) {
        self.0.drain(..).for_each(|(name, count)| add(counts, name, count));
    }
}

/// The faults that a hunt reports even if their count is 0, so that the user sees which never occurred.
const BEFELL: [&str; 17] = [
    "messages lost",
    "messages delivered late",
    "messages duplicated",
    "messages corrupted",
    "links cut",
    "crashes",
    "crashes during a turn",
    "restarts with unsynced writes",
    "pauses",
    "clock changes",
    "syncs failed",
    "writes failed",
    "disks full",
    "bytes corrupted",
    "fault points fired",
    "halts",
    "client timeouts",
];

/// The actions of the cluster that a hunt reports even if their count is 0.
const REACHED: [&str; 9] = [
    "leaders",
    "refusals",
    "entries dropped",
    "commits",
    "snapshots",
    "snapshots installed",
    "configurations",
    "operations acknowledged",
    "sessions expired",
];

/// The start of the name under which a tally counts a rule for logs. Released JSON has that name.
const LOG_RULE: &str = "`log.";

impl Tally {
    /// Creates the counts of a plan before its first event.
    #[doc(hidden)]
    #[must_use]
    pub fn for_plan(plan: &Plan) -> Self {
        // raftbox does not see most of these in programs.
        let zero = |names: &[&str]| {
            names.iter().filter(|_| !plan.scenario.has_programs()).map(|name| ((*name).to_owned(), 0)).collect()
        };
        let is_possible =
            |(word, _): &(&str, u64)| FaultKind::named(word).is_some_and(|kind| !plan.scenario.lacks_fault(kind));
        let drawn =
            fault_schedule::count(plan).into_iter().filter(is_possible).map(|(kind, count)| (kind.to_owned(), count));
        Self { drawn: drawn.collect(), befell: zero(&BEFELL), reached: zero(&REACHED), ..Self::default() }
    }

    /// Returns the counts of one run of a cluster, or of a test with assertions, for a ledger.
    pub(crate) fn saved(&self) -> Option<Saved> {
        let numbered = |names: &[&str], counts: &Counts| {
            let mut others = counts.clone();
            (names.iter().map_while(|name| others.remove(*name)).collect(), others)
        };
        (self.runs == 1 || !self.properties.is_empty() || !self.recorded.is_empty()).then(|| Saved {
            faults: self.drawn.clone(),
            scope: self.recorded.clone(),
            notes: self.notes,
            occurred: numbered(&BEFELL, &self.befell),
            reached: numbered(&REACHED, &self.reached),
            properties: self.properties.clone().into_iter().collect(),
            ignored: self.ignored.clone().into_iter().collect(),
        })
    }

    /// Counts an event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        self.count(observed);
        self.flush();
    }

    fn flush(&mut self) {
        self.faults.flush(&mut self.befell);
        self.actions.flush(&mut self.reached);
    }

    /// Counts an event more quickly. The counts are complete only after [`finish`](Self::finish).
    #[inline]
    #[doc(hidden)]
    pub fn count(&mut self, observed: &Observed<'_>) {
        self.hits.observe(observed);
        match observed.event {
            Event::Cause(cause) => {
                match *cause {
                    Cause::Lose { message, keep: true } if !self.bucket(message).contains(&message) => {
                        self.bucket(message).push(message);
                    }
                    Cause::Deliver { message, .. } => {
                        let bucket = self.bucket(message);
                        if let Some(place) = bucket.iter().position(|lost| *lost == message) {
                            bucket.swap_remove(place);
                            self.faults.count("messages delivered late");
                        }
                    }
                    Cause::Lose { message, keep: false } => self.bucket(message).retain(|lost| *lost != message),
                    _ => {}
                }
                if let Some(name) = Self::name(cause) {
                    self.faults.count(name);
                }
            }
            Event::Effect(Effect::Note { node, .. }) => {
                if let Some(note) = observed.note {
                    self.notes += 1;
                    self.note(*node, &note.body);
                }
            }
            Event::Effect(Effect::Halted { .. }) => self.faults.count("halts"),
            Event::Effect(Effect::Trapped { .. }) => self.faults.count("traps"),
            Event::Effect(Effect::Received { body, .. }) => match Reply::decode(body) {
                Some(Reply::Ok(_)) => self.actions.count("operations acknowledged"),
                Some(Reply::SessionExpired) => self.actions.count("sessions expired"),
                _ => {}
            },
            Event::Effect(_) => {}
        }
    }

    #[inline]
    fn bucket(&mut self, message: MessageName) -> &mut Vec<MessageName> {
        let place = usize::try_from(message.n % BUCKETS).expect("there are few buckets");
        if self.late.len() <= place {
            self.late.resize(place + 1, Vec::new());
        }
        &mut self.late[place]
    }

    #[inline]
    fn name(cause: &Cause) -> Option<&'static str> {
        Some(match cause {
            Cause::Lose { .. } => "messages lost",
            Cause::Deliver { alterations, .. } if !alterations.is_empty() => "messages corrupted",
            Cause::Deliver { copy: 1.., .. } => "messages duplicated",
            Cause::Link { up: false, .. } => "links cut",
            Cause::Crash { .. } => "crashes",
            Cause::Decide { decision: Decision::Crash, .. } => "crashes during a turn",
            Cause::Decide { decision: Decision::Chance { .. }, .. } => "fault points fired",
            Cause::Decide { decision: Decision::Failed { status }, .. }
                if *status == raftbox_abi::boundary::status::FULL =>
            {
                "disks full"
            }
            Cause::Decide { decision: Decision::Failed { .. }, .. } => "writes failed",
            Cause::Decide { decision: Decision::Misdirected { .. }, .. } => "writes misdirected",
            Cause::Boot { survivors, .. } if !survivors.is_empty() => "restarts with unsynced writes",
            Cause::Pause { .. } => "pauses",
            Cause::Clock { .. } => "clock changes",
            Cause::Synced { status, .. } if *status != 0 => "syncs failed",
            Cause::Disk { fault, .. } => match fault {
                DiskFault::Rot { .. } => "bytes corrupted",
                DiskFault::Wiped => "disks wiped",
                DiskFault::Swapped { .. } => "disks swapped",
                DiskFault::Lies { lies: true } => "lying disks",
                DiskFault::Restored { .. } => "disks restored",
                DiskFault::Lies { lies: false } | DiskFault::BackedUp => return None,
            },
            Cause::ClientTimeout { .. } => "client timeouts",
            _ => return None,
        })
    }

    fn note(&mut self, node: NodeId, body: &Body) {
        let name = match body {
            Body::Role { role: Role::Leader, term, .. } if self.led.insert((node, *term)) => "leaders",
            Body::Truncate { .. } => "entries dropped",
            Body::Commit { .. } => "commits",
            Body::Snapshot { .. } => "snapshots",
            Body::Install { .. } => "snapshots installed",
            Body::Config { .. } => "configurations",
            Body::Refused { .. } => "refusals",
            Body::Property { kind, value, name } => {
                let counts = self.properties.entry((kind.word().to_owned(), name.clone())).or_default();
                counts[0] += 1;
                counts[1] += u64::from(*value);
                return;
            }
            _ => return,
        };
        self.actions.count(name);
    }

    /// Counts a completed run with the remarks about its ignored steps.
    pub(crate) fn count_run(&mut self, ignored: &[Remark]) {
        self.flush();
        self.late = Vec::new();
        self.runs += 1;
        for remark in ignored.iter().filter(|remark| remark.origin == Origin::Scenario) {
            self.ignored.entry(remark.number).or_insert_with(|| (1, remark.to_string()));
        }
    }

    /// Completes the counts and the scope of a run.
    #[doc(hidden)]
    pub fn conclude(&mut self, plan: &Plan, checkers: &Checkers, rulings: &[Ruling], script: Option<&ScriptResults>) {
        self.recorded = Scope::of_run(plan, rulings, &checkers.excuses());
        if rulings.iter().all(|ruling| !ruling.is_violated() || Known::accept(&plan.scenario.known, ruling)) {
            self.recorded.add_off(checkers.off(rulings));
        }
        if let Some(programs) = checkers.programs() {
            self.recorded.add_programs(plan, programs);
            self.count_programs(&plan.scenario, programs);
        }
        let Some(script) = script else { return self.count_run(&[]) };
        let remark = |miss: &Miss| Remark {
            origin: miss.origin,
            number: u32::try_from(miss.place + 1).expect("there are few steps"),
            step: plan.scenario.step[miss.place].store(),
            why: format!("{IGNORED}{}", miss.why),
        };
        self.count_run(&Vec::from_iter(
            script.misses.iter().filter(|miss| miss.origin == Origin::Scenario).map(remark),
        ));
        self.hits.met = Some(script.met);
        self.recorded.add_script(plan, &script.misses, &self.hits);
        self.recorded.add_walk(&script.walked);
        self.recorded.add_rates(script.met.rates, &self.hits);
        self.recorded.add_expectations(&script.expectations);
    }

    /// Returns the scope of the runs.
    #[doc(hidden)]
    #[must_use]
    pub fn scope(&self) -> Scope {
        let mut scope = self.recorded.clone();
        for ((kind, name), [reports, held]) in &self.properties {
            let is_rule = name.starts_with(LOG_RULE) && self.recorded.total(Topic::LogRule).is_some();
            if is_rule || kind == PropertyKind::Unreachable.word() {
                continue;
            }
            let (count, verb) =
                if kind == PropertyKind::Always.word() { (reports, "never ran") } else { (held, "was never true") };
            let why = format_args!("the assertion \"{name}\" ({kind}) {verb}");
            scope.add(Topic::Assertion, name, Item::counted(*count).or_else(Demand::Warning, why));
        }
        // Ledgers before format 4 have no scope.
        for remark in self.never_happened().into_iter().filter(|_| self.recorded.is_empty()) {
            scope.add(Topic::Step, remark, Item::counted(0).or_else(Demand::Warning, remark));
        }
        scope
    }

    /// Counts what the output of programs shows. Each rule for logs is a property that must be true in some run.
    fn count_programs(&mut self, scenario: &Scenario, programs: &Programs) {
        for key in scenario.logs().unmatched().chain(scenario.progress().unmatched()) {
            let name = (PropertyKind::Sometimes.word().to_owned(), format!("{LOG_RULE}{key}` matches a line"));
            self.properties.insert(name, [1, u64::from(programs.has_matched(key))]);
        }
        self.properties.extend(programs.assertions().clone());
        self.reached.extend(programs.reached());
    }

    /// Returns a remark about each step of the scenario that did nothing in any run.
    #[must_use]
    pub fn never_happened(&self) -> Vec<&str> {
        let never = self.ignored.values().filter(|(runs, _)| *runs == self.runs);
        never.map(|(_, remark)| remark.as_str()).collect()
    }

    /// Adds the counts of another run.
    pub fn merge(&mut self, other: &Self) {
        self.notes += other.notes;
        self.recorded.merge(&other.recorded);
        self.coverage.merge(&other.coverage);
        for (counts, others) in
            [(&mut self.drawn, &other.drawn), (&mut self.befell, &other.befell), (&mut self.reached, &other.reached)]
        {
            others.iter().for_each(|(name, count)| add(counts, name, *count));
        }
        self.runs += other.runs;
        for (step, (runs, remark)) in &other.ignored {
            let mine = self.ignored.entry(*step).or_insert_with(|| (0, remark.clone()));
            mine.0 += runs;
            // Threads add their runs in any order, and the text must not depend on it.
            if *remark < mine.1 {
                mine.1.clone_from(remark);
            }
        }
        for (property, counts) in &other.properties {
            let mine = self.properties.entry(property.clone()).or_default();
            (mine[0], mine[1]) = (mine[0] + counts[0], mine[1] + counts[1]);
        }
    }

    /// Returns the properties that the guest reports as reachable, and that were never true.
    #[must_use]
    pub fn never(&self) -> Vec<(&str, &str)> {
        let wanted = [PropertyKind::Sometimes, PropertyKind::Reachable].map(PropertyKind::word);
        let never =
            |((kind, _), counts): &(&(String, String), &[u64; 2])| wanted.contains(&kind.as_str()) && counts[1] == 0;
        let names = self.properties.iter().filter(never);
        names.map(|((kind, name), _)| (kind.as_str(), name.as_str())).collect()
    }
}
