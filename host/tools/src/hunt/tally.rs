//! Counts the faults, the actions of the cluster, and the assertions in one run or in many.
//!
//! A run creates its [`Tally`] from its plan, passes each event to it, and concludes it at the end. A search then
//! merges the tallies of its seeds. A ledger, the file with the result of each seed, stores them in a short form.
//!
//! A tally has two views of the same runs. The public maps have the counts under the names that earlier releases used.
//! The *scope* also knows which faults and checks the user has asked for, and so decides whether runs without a failure
//! pass.
//!
//! A map of names is too slow to update for each event. So events go to a `Counter` with plain numbers, which is later
//! flushed into the maps.
//!
//! A *guest* is a Raft node that is written for raftbox, and a *program* is an ordinary server. A *note* is a guest's
//! report of its state. A *property* here is an assertion in the user's own code, of a kind such as `always` or
//! `sometimes`. A *walk* is a run of random large steps, such as "S2 wins an election".

use super::coverage::Coverage;
use crate::compat;
use crate::measure::Measurement;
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
use raftbox_sim::scheduler::FaultHits;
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
    /// Counts the events during a run.
    counter: Counter,
    /// The part of `counter` that is already added to `befell` and `reached`.
    flushed: Numbers,
    /// The number of notes. A guest need not write any, but then most properties cannot be judged.
    pub notes: u64,
    /// The properties that the guest reports, by kind and name. Each has the number of reports, and of those that were
    /// true.
    pub properties: BTreeMap<(String, String), [u64; 2]>,
    /// The number of runs.
    pub runs: u64,
    /// The steps of the scenario that did nothing, by number, from 1: the number of such runs, and the remark of one of
    /// them.
    pub ignored: BTreeMap<u32, (u64, String)>,
    /// For a test: the call sites that its seeds have reached and interrupted.
    pub coverage: Coverage,
    /// The [scope](Self::scope) without the assertions.
    pub recorded: Scope,
    /// For a cluster: the measurement of each seed.
    pub measurements: BTreeMap<u64, Measurement>,
    /// The seeds whose runs a search has ended soon after a violation.
    pub shortened: BTreeSet<u64>,
}

/// The results of the steps of a live run. A replay performs no steps.
pub struct ScriptResults {
    /// The steps without an effect.
    pub misses: Vec<Miss>,
    /// The expectations of the scenario and its steps.
    pub expectations: Expectations,
    /// The messages and syncs that faults have hit.
    pub met: FaultHits,
    /// The steps of a walk that had an effect, by kind.
    pub walked: Vec<(&'static str, u64)>,
    /// Whether the run follows the rules of an earlier release, in which a fault could happen although it was switched
    /// off.
    pub ignores_switches: bool,
}

impl ScriptResults {
    /// Reads a run that has ended.
    pub fn of<E: Engine<Turn>>(simulation: &Simulation<E>) -> Self {
        Self {
            misses: simulation.misses().to_vec(),
            expectations: simulation.judge_expectations(),
            met: simulation.fault_hits(),
            walked: simulation.walk_counts().to_vec(),
            ignores_switches: simulation.ignores_switches(),
        }
    }
}

/// The counts of one run in a ledger.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct StoredTally {
    faults: Counts,
    notes: u64,
    /// The counts of [`List::Faults`].
    occurred: PackedCounts,
    /// The counts of [`List::Actions`].
    reached: PackedCounts,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    properties: Vec<((String, String), [u64; 2])>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    ignored: Vec<(u32, (u64, String))>,
    #[serde(skip_serializing_if = "Scope::is_empty")]
    scope: Scope,
    #[serde(skip_serializing_if = "Option::is_none")]
    measured: Option<Measurement>,
}

/// Counts without most of their names: first those of a [`List`] in its order, and then the others by name.
///
/// If the list has the names `a` and `b`, then `{a: 4, b: 0, x: 1}` becomes `([4, 0], {x: 1})`.
type PackedCounts = (Vec<u64>, Counts);

fn pack_counts(list: List, counts: &Counts) -> PackedCounts {
    let mut by_name = counts.clone();
    // A missing name would shift all later positions, so it ends the first part.
    let by_position = list.names().map_while(|name| by_name.remove(name)).collect();
    (by_position, by_name)
}

fn unpack_counts(list: List, (by_position, by_name): PackedCounts) -> Counts {
    list.names().map(str::to_owned).zip(by_position).chain(by_name).collect()
}

impl StoredTally {
    pub(crate) fn load(self, seed: u64) -> Tally {
        Tally {
            drawn: self.faults,
            befell: unpack_counts(List::Faults, self.occurred),
            reached: unpack_counts(List::Actions, self.reached),
            notes: self.notes,
            properties: self.properties.into_iter().collect(),
            ignored: self.ignored.into_iter().collect(),
            runs: 1,
            recorded: self.scope,
            measurements: self.measured.clone().map(|measurement| (seed, measurement)).into_iter().collect(),
            ..Tally::default()
        }
    }
}

/// Adds to a count. Unlike `entry`, this allocates the name only if it is new.
fn add_count(counts: &mut Counts, name: &str, amount: u64) {
    if let Some(count) = counts.get_mut(name) {
        *count += amount;
    } else {
        counts.insert(name.to_owned(), amount);
    }
}

fn merge_counts(counts: &mut Counts, others: &Counts) {
    for (name, count) in others {
        add_count(counts, name, *count);
    }
}

/// Returns a remark for each step of the scenario that had no effect.
fn ignored_step_remarks(scenario: &Scenario, misses: &[Miss]) -> Vec<Remark> {
    let mut remarks = Vec::new();
    for miss in misses.iter().filter(|miss| miss.origin == Origin::Scenario) {
        remarks.push(Remark {
            origin: miss.origin,
            number: u32::try_from(miss.place + 1).expect("there are few steps"),
            step: scenario.step[miss.place].clone(),
            why: format!("{IGNORED}{}", miss.why),
        });
    }
    remarks
}

/// The start of the name under which a tally counts a rule for logs. The JSON of earlier releases has that name, so it
/// must stay.
const LOG_RULE_PREFIX: &str = "`log.";

impl Tally {
    /// Creates the counts of a plan before its first event.
    #[must_use]
    pub fn for_plan(plan: &Plan) -> Self {
        let mut tally = Self::default();
        for (name, count) in fault_schedule::count(plan) {
            let is_possible = FaultKind::from_key(name).is_some_and(|kind| !plan.scenario.lacks_request_for(kind));
            if is_possible {
                tally.drawn.insert(name.to_owned(), count);
            }
        }

        // Guests start with a count of 0 for each name. Programs do not: raftbox cannot see most of these events
        // in them.
        if !plan.scenario.has_programs() {
            let zero_counts = |list: List| list.names().map(|name| (name.to_owned(), 0)).collect();
            tally.befell = zero_counts(List::Faults);
            tally.reached = zero_counts(List::Actions);
        }
        tally
    }

    /// Returns the counts of one seed for a ledger, or `None` for a test that has counted nothing.
    pub(crate) fn store(&self) -> Option<StoredTally> {
        if self.runs != 1 && self.properties.is_empty() && self.recorded.is_empty() {
            return None;
        }
        Some(StoredTally {
            faults: self.drawn.clone(),
            scope: self.recorded.clone(),
            notes: self.notes,
            occurred: pack_counts(List::Faults, &self.befell),
            reached: pack_counts(List::Actions, &self.reached),
            properties: self.properties.clone().into_iter().collect(),
            ignored: self.ignored.clone().into_iter().collect(),
            measured: self.measurements.values().next().cloned(),
        })
    }

    /// Counts an event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        self.observe_without_flush(observed);
        self.flush();
    }

    /// Adds the events since the last flush to the public maps.
    fn flush(&mut self) {
        self.counter.report_increases(&mut self.flushed, |list, name, count| match list {
            List::Faults | List::OtherFaults => add_count(&mut self.befell, name, count),
            List::Actions => add_count(&mut self.reached, name, count),
            // `count_programs` adds them.
            List::OfPrograms => {}
        });
    }

    /// Counts an event more quickly. The counts are complete only after the end of the run.
    #[inline]
    pub fn observe_without_flush(&mut self, observed: &Observed<'_>) {
        self.counter.observe(observed);
        let Some(note) = observed.note else { return };
        self.notes += 1;
        if let Body::Property { kind, value, name } = &note.body {
            let [reports, times_true] = self.properties.entry((kind.word().to_owned(), name.clone())).or_default();
            *reports += 1;
            *times_true += u64::from(*value);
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

    /// Completes the counts and the scope of a run. `rulings` has the result of each property. A replay has no
    /// `script`.
    pub fn conclude(&mut self, plan: &Plan, checkers: &Checkers, rulings: &[Ruling], script: Option<&ScriptResults>) {
        self.recorded = Scope::from_rulings(plan, rulings, &checkers.excuses());
        // The disabled properties only limit what a pass means. So they are not listed if the run has a violation that
        // the scenario does not accept as known.
        let is_acceptable = |ruling: &Ruling| !ruling.is_violated() || Known::accept(&plan.scenario.known, ruling);
        if rulings.iter().all(is_acceptable) {
            self.recorded.add_disabled_properties(checkers.disabled_rules(rulings));
            self.recorded.add_warnings(&checkers.warnings());
        }
        if let Some(programs) = checkers.programs() {
            self.recorded.add_programs(plan, programs);
            self.count_programs(&plan.scenario, programs);
        }

        let Some(script) = script else {
            self.count_run(&[]);
            return;
        };

        if !script.ignores_switches {
            crate::scope::check_switches(plan, &self.counter);
        }

        // Only a live run knows which of its steps and random faults had an effect.
        self.count_run(&ignored_step_remarks(&plan.scenario, &script.misses));
        self.counter.fault_hits = Some(script.met);
        self.recorded.add_script(plan, &script.misses, &self.counter);
        self.recorded.add_walk(&script.walked);
        self.recorded.add_rates(script.met.rates, &self.counter);
        self.recorded.add_expectations(&script.expectations);
    }

    /// Notes that the concluded run has ended early. Whatever it lacks, the whole run may have.
    pub(super) fn mark_shortened(&mut self, seed: u64) {
        self.shortened.insert(seed);
        self.ignored.clear();
        self.recorded.forget_absences();
    }

    /// Returns the scope of the runs.
    #[must_use]
    pub fn scope(&self) -> Scope {
        let mut scope = self.recorded.clone();
        for ((kind, name), [reports, times_true]) in &self.properties {
            // The scope has its own items for log rules. An `unreachable` assertion should never run, so it is not
            // reported as untested.
            let is_log_rule = name.starts_with(LOG_RULE_PREFIX) && self.recorded.total(Topic::LogRule).is_some();
            if is_log_rule || kind == PropertyKind::Unreachable.word() {
                continue;
            }

            // An `always` assertion is tested when it runs. The other kinds must have been true.
            let is_invariant = kind == PropertyKind::Always.word();
            let count = if is_invariant { *reports } else { *times_true };
            let complaint = if is_invariant { "never ran" } else { "was never true" };
            let why = format_args!("the assertion \"{name}\" ({kind}) {complaint}");
            scope.add(Topic::Assertion, name, Item::counted(count).if_absent(Absence::Notable, why));
        }

        compat::ledgers::add_steps_if_scope_is_missing(self, &mut scope);
        scope
    }

    /// Counts what the output of programs shows. Each rule for logs is a property that must be true in some run.
    fn count_programs(&mut self, scenario: &Scenario, programs: &Programs) {
        for key in scenario.logs().unmatched().chain(scenario.progress_reader().unmatched()) {
            let name = (PropertyKind::Sometimes.word().to_owned(), format!("{LOG_RULE_PREFIX}{key}` matches a line"));
            let times_true = u64::from(programs.has_matched(key));
            self.properties.insert(name, [1, times_true]);
        }
        self.properties.extend(programs.assertions().clone());
        self.reached.extend(programs.reached());

        // `flush` skips `List::OfPrograms`, so its counts are added here, from zero.
        self.counter.report_increases(&mut Numbers::default(), |list, name, count| {
            if list == List::OfPrograms {
                add_count(&mut self.reached, name, count);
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
        self.measurements.extend(other.measurements.clone());
        self.shortened.extend(&other.shortened);
        merge_counts(&mut self.drawn, &other.drawn);
        merge_counts(&mut self.befell, &other.befell);
        merge_counts(&mut self.reached, &other.reached);
        self.runs += other.runs;

        for (step, (other_runs, other_remark)) in &other.ignored {
            let (runs, remark) = self.ignored.entry(*step).or_insert_with(|| (0, other_remark.clone()));
            *runs += other_runs;
            // Threads add their runs in any order, and the text must not depend on it.
            if *other_remark < *remark {
                remark.clone_from(other_remark);
            }
        }

        for (property, [other_reports, other_times_true]) in &other.properties {
            let [reports, times_true] = self.properties.entry(property.clone()).or_default();
            *reports += other_reports;
            *times_true += other_times_true;
        }
    }

    /// Returns the properties that the guest reports as reachable, and that were never true.
    #[must_use]
    pub fn never(&self) -> Vec<(&str, &str)> {
        let reachable_kinds = [PropertyKind::Sometimes, PropertyKind::Reachable].map(PropertyKind::word);
        let mut unreached = Vec::new();
        for ((kind, name), [_, times_true]) in &self.properties {
            if reachable_kinds.contains(&kind.as_str()) && *times_true == 0 {
                unreached.push((kind.as_str(), name.as_str()));
            }
        }
        unreached
    }
}
