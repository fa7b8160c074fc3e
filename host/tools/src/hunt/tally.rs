//! The counts of runs under their released names: faults by kind, actions of the cluster, and the properties that the guest reports.

use super::coverage::Coverage;
use crate::scope::{Absence, Counter, Item, List, Numbers, Scope, Topic};
use raftbox_abi::note::{Body, PropertyKind};
use raftbox_check::programs::Programs;
use raftbox_check::{Checkers, Ruling};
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
use std::collections::BTreeMap;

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
    /// Counts the events during a run. `flushed` has the part of its counts that is already added to `befell` and `reached`.
    counter: Counter,
    flushed: Numbers,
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
    /// The counts of [`List::Faults`] and of [`List::Actions`] in their order. Others follow with their names.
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
        let named = |list: List, (numbers, others): (Vec<u64>, Counts)| {
            list.names().map(str::to_owned).zip(numbers).chain(others).collect()
        };
        let (befell, reached) = (named(List::Faults, self.occurred), named(List::Actions, self.reached));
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

/// The start of the name under which a tally counts a rule for logs. Released JSON has that name.
const LOG_RULE: &str = "`log.";

impl Tally {
    /// Creates the counts of a plan before its first event.
    #[doc(hidden)]
    #[must_use]
    pub fn for_plan(plan: &Plan) -> Self {
        // Guests start with a count of 0 for each name. Programs do not: raftbox cannot see most of these events in them.
        let zero = |list: List| {
            if plan.scenario.has_programs() {
                Counts::new()
            } else {
                list.names().map(|name| (name.to_owned(), 0)).collect()
            }
        };
        let is_possible =
            |(word, _): &(&str, u64)| FaultKind::named(word).is_some_and(|kind| !plan.scenario.lacks_fault(kind));
        let drawn =
            fault_schedule::count(plan).into_iter().filter(is_possible).map(|(kind, count)| (kind.to_owned(), count));
        Self { drawn: drawn.collect(), befell: zero(List::Faults), reached: zero(List::Actions), ..Self::default() }
    }

    /// Returns the counts of one run of a cluster, or of a test with assertions, for a ledger.
    pub(crate) fn saved(&self) -> Option<Saved> {
        let numbered = |list: List, counts: &Counts| {
            let mut others = counts.clone();
            (list.names().map_while(|name| others.remove(name)).collect(), others)
        };
        (self.runs == 1 || !self.properties.is_empty() || !self.recorded.is_empty()).then(|| Saved {
            faults: self.drawn.clone(),
            scope: self.recorded.clone(),
            notes: self.notes,
            occurred: numbered(List::Faults, &self.befell),
            reached: numbered(List::Actions, &self.reached),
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
        self.counter.report_news(&mut self.flushed, |list, name, count| match list {
            List::Faults | List::OtherFaults => add(&mut self.befell, name, count),
            List::Actions => add(&mut self.reached, name, count),
            // `count_programs` adds them.
            List::OfPrograms => {}
        });
    }

    /// Counts an event more quickly. The counts are complete only after [`finish`](Self::finish).
    #[inline]
    #[doc(hidden)]
    pub fn count(&mut self, observed: &Observed<'_>) {
        self.counter.observe(observed);
        let Some(note) = observed.note else { return };
        self.notes += 1;
        if let Body::Property { kind, value, name } = &note.body {
            let [reports, held] = self.properties.entry((kind.word().to_owned(), name.clone())).or_default();
            *reports += 1;
            *held += u64::from(*value);
        }
    }

    /// Counts a completed run with the remarks about its ignored steps.
    pub(crate) fn count_run(&mut self, ignored: &[Remark]) {
        self.flush();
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
        self.counter.met = Some(script.met);
        self.recorded.add_script(plan, &script.misses, &self.counter);
        self.recorded.add_walk(&script.walked);
        self.recorded.add_rates(script.met.rates, &self.counter);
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
            scope.add(Topic::Assertion, name, Item::counted(*count).or_else(Absence::Notable, why));
        }
        // Ledgers before format 4 have no scope.
        for remark in self.never_happened().into_iter().filter(|_| self.recorded.is_empty()) {
            scope.add(Topic::Step, remark, Item::counted(0).or_else(Absence::Notable, remark));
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
        self.counter.report_news(&mut Numbers::default(), |list, name, count| {
            if list == List::OfPrograms {
                add(&mut self.reached, name, count);
                self.recorded.add(Topic::Reached, name, Item::counted(count));
            }
        });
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
