//! Follows the events of one run, and measures it: its time without a leader, its latencies, and its recovery.
//!
//! Most numbers cover only the *fault window*, in which clients work and faults happen. At its end, raftbox repairs all
//! faults. The rest of the run shows whether the cluster recovers.
//!
//! Leaders and terms come from [`Quantities`], which also answers a scenario's expectations, such as `elections = 2`.
//! So "time without a leader" means the same in both. Every seed of a search has a meter, so it must be cheap.
//! *Guests*, the Rafts that are written for raftbox, report their state in *notes*. Most of their events change no
//! fact, so the meter does not pass those on. Ordinary servers (*programs*) show their roles in their output, so the
//! quantities get all of their events.

use super::Measurement;
use super::repairs::{Recovery, Repairs};
use super::writes::{Answers, Writes};
use raftbox_abi::note::{Body, Note};
use raftbox_check::Checkers;
use raftbox_event::{Cause, Effect, Endpoint, Event, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_scenario::condition::{OfNode, Quantities, Quantity, Value};
use raftbox_scenario::{FaultKind, Scenario};

/// Measures the fault window of a run, and the recovery after it.
#[derive(Clone)]
#[allow(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Meter {
    quantities: Quantities,
    node_count: NodeId,
    has_programs: bool,
    /// A walk, a run of random large steps, sets the clocks forward as it likes, so its times mean nothing.
    is_walk: bool,
    has_faults: bool,
    are_reads_stale: bool,
    window_end: Micros,
    /// The time of the last event. A violation can end a run within its fault window.
    now: Micros,
    has_role_notes: bool,
    leader_lost_at: Option<Micros>,
    /// When a client of guests last had to try again, or gave up.
    last_retry_at: Option<Micros>,
    messages: u64,
    highest_term: u64,
    highest_commit: u64,
    repairs: Repairs,
    /// The time after the fault window, once it has begun.
    after_faults: Option<AfterFaults>,
}

/// The state of a run after its fault window.
#[derive(Clone)]
struct AfterFaults {
    /// A copy of the conditions that follows the events while the cluster has no leader. `None` once it has one.
    quantities_without_leader: Option<Quantities>,
    last_retry_at: Option<Micros>,
}

/// Whether a client of guests has to try again, or gives up.
fn is_retry(observed: &Observed<'_>) -> bool {
    matches!(observed.event.cause(), Some(&Cause::Request { attempt: 1.., .. } | &Cause::ClientTimeout { .. }))
}

impl Meter {
    /// Creates the meter of a run, before its first event.
    #[must_use]
    pub fn new(scenario: &Scenario) -> Self {
        let has_programs = !cfg!(target_family = "wasm") && scenario.has_programs();
        let logs = if has_programs { Some(scenario.logs()) } else { None };
        Self {
            quantities: Quantities::new(scenario.nodes).with_logs(logs),
            node_count: scenario.nodes,
            has_programs,
            is_walk: scenario.faults.walk,
            has_faults: !scenario.step.is_empty() || FaultKind::ALL.iter().any(|kind| scenario.faults.has(*kind)),
            are_reads_stale: has_programs && scenario.has_stale_reads(),
            window_end: scenario.duration.0,
            now: 0,
            has_role_notes: false,
            leader_lost_at: None,
            last_retry_at: None,
            messages: 0,
            highest_term: 0,
            highest_commit: 0,
            repairs: Repairs::default(),
            after_faults: None,
        }
    }

    /// Processes the next event.
    #[inline]
    pub fn observe(&mut self, observed: &Observed<'_>) {
        // raftbox begins its repair exactly at `window_end`, so an event at that time is after the fault window.
        self.now = observed.at;
        self.repairs.observe(observed);
        if observed.at >= self.window_end {
            return self.observe_after_faults(observed);
        }

        let changes_quantities = match observed.event {
            Event::Effect(Effect::Sent { message, .. }) => {
                if let (Endpoint::Node(_), Endpoint::Node(_)) = (message.from, message.to) {
                    self.messages += 1;
                }
                false
            }
            Event::Effect(Effect::Note { .. }) => match observed.note {
                Some(Note { body: Body::Role { .. }, .. }) => {
                    self.has_role_notes = true;
                    true
                }
                // Commits are frequent, so the meter tracks them itself, which is much cheaper than updating the
                // conditions.
                Some(Note { group: 0, body: Body::Commit { index } }) => {
                    self.highest_commit = self.highest_commit.max(*index);
                    false
                }
                _ => false,
            },
            Event::Effect(effect) => matches!(effect, Effect::Halted { .. } | Effect::Trapped { .. }),
            Event::Cause(Cause::Boot { .. }) => {
                // A boot forgets the node's term and its commit index.
                self.update_highest_term_and_commit();
                true
            }
            Event::Cause(_) => {
                if is_retry(observed) {
                    self.last_retry_at = Some(observed.at);
                }
                observed.is_crash()
            }
        };
        if changes_quantities || self.has_programs {
            self.update_quantities(observed);
        }
    }

    #[inline(never)]
    fn observe_after_faults(&mut self, observed: &Observed<'_>) {
        let after_faults = self.after_faults.get_or_insert_with(|| AfterFaults {
            quantities_without_leader: (!self.quantities.has_leader()).then(|| self.quantities.clone()),
            last_retry_at: None,
        });
        if is_retry(observed) {
            after_faults.last_retry_at = Some(observed.at);
        }
        if let Some(quantities) = &mut after_faults.quantities_without_leader {
            quantities.observe(observed);
            if quantities.has_leader() {
                after_faults.quantities_without_leader = None;
            }
        }
    }

    #[inline(never)]
    fn update_quantities(&mut self, observed: &Observed<'_>) {
        let had_leader = self.quantities.has_leader();
        self.quantities.observe(observed);
        if had_leader && !self.quantities.has_leader() {
            self.leader_lost_at.get_or_insert(observed.at);
        }
    }

    fn update_highest_term_and_commit(&mut self) {
        for node in 1..=self.node_count {
            self.highest_term = self.highest_term.max(self.number(Quantity::Node(OfNode::Term, node)));
            self.highest_commit = self.highest_commit.max(self.number(Quantity::Node(OfNode::Commit, node)));
        }
    }

    fn number(&self, quantity: Quantity) -> u64 {
        if let Value::Number(number) = self.quantities.value(quantity) { number } else { 0 }
    }

    /// Returns the time at which the cluster first lost its leader.
    #[must_use]
    pub fn leader_lost_at(&self) -> Option<Micros> {
        self.leader_lost_at
    }

    /// Returns the measurement of a run that has ended. A walk has none.
    #[must_use]
    pub fn finish(mut self, checkers: &Checkers) -> Option<Measurement> {
        if self.is_walk {
            return None;
        }
        self.update_highest_term_and_commit();
        let end = self.now.min(self.window_end);
        let mut measurement = Measurement::default();

        let programs = checkers.programs().filter(|_| self.has_programs);
        if let Some(programs) = programs {
            measurement.servers = programs.censuses().map(|(node, census)| (node, census.clone())).collect();
        }
        let [has_roles, has_terms] = match programs {
            Some(programs) => programs.knows_roles_and_terms(),
            None => [self.has_role_notes; 2],
        };
        if has_roles {
            // The wait for the first leader counts only if it never ends.
            let elections = self.number(Quantity::Elections);
            measurement.leaderless = Some(if elections == 0 { end } else { self.quantities.leaderless_until(end) });
            measurement.ends_without_leader = !self.quantities.has_leader();
            measurement.elections = Some(elections);
        }
        if has_terms {
            measurement.terms = Some(self.highest_term);
        }
        if self.highest_commit > 0 {
            measurement.messages = Some([self.messages, self.highest_commit]);
        }

        let late_retry_at = self.after_faults.as_ref().and_then(|after_faults| after_faults.last_retry_at);
        let (writes, answers) = match programs {
            Some(programs) => Writes::of_programs(programs, end),
            None => Writes::of_guests(checkers.recorder(), [self.last_retry_at, late_retry_at], end),
        };
        writes.add_to(&mut measurement);
        self.add_recovery(&answers, &mut measurement);
        Some(measurement)
    }

    /// Adds the time from a repair to a success, and whether the cluster was down until the run ended.
    fn add_recovery(&mut self, answers: &Answers, measurement: &mut Measurement) {
        // A run that ends with its fault window, or by a violation within it, has had no chance to recover.
        let after_faults = self.after_faults.as_ref().filter(|_| self.now > self.window_end);
        if after_faults.is_some() && self.has_faults {
            self.repairs.add_end_of_faults(self.window_end);
        }

        let successes = answers.successes(self.are_reads_stale);
        if let Some(Recovery { time, is_open }) = self.repairs.longest_recovery(&successes, answers.last_vain_attempt) {
            measurement.recovery = Some(time);
            measurement.is_recovery_open = is_open;
        }

        let Some(after_faults) = after_faults else { return };
        let lacks_leader = measurement.ends_without_leader && after_faults.quantities_without_leader.is_some();
        let has_late_success = successes.last().is_some_and(|last| *last >= self.window_end);
        let has_tried = answers.last_vain_attempt >= Some(self.window_end);
        measurement.never_recovered = !has_late_success && (lacks_leader || has_tried);
    }
}
