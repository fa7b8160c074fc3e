//! Judges the starts of the programs of a cluster. Three keys of its file need that:
//!
//! - A machine with `start` starts late, for example when a leader is elected. It must start before the run ends.
//! - A server with `restart` starts again after each exit. It must stay up in the end.
//! - The program of `[setup]` prepares the cluster. It must end before the faults do.
//!
//! The *settle window* is the time after the faults in which the cluster must recover.

use super::exits::{describe_failure, program_failure};
use super::settling::leaves_time_to_settle;
use crate::{Breach, Caveat};
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId};
use raftbox_observe::EventRef;
use std::collections::BTreeMap;
use std::ops::Range;

/// A restarted server that runs for this time counts as one that stays up.
pub const STABLE: Micros = 5_000_000;

/// The fewest exits that are a crash loop in a run whose faults never end.
const CRASH_LOOP_EXITS_MIN: usize = 3;

/// The starts and exits of the programs that have the keys `start` or `restart`, or are the setup.
#[derive(Clone, Debug, Default)]
pub struct Starts {
    /// The machines that have not started yet. Each has the text of its key `start`, and whether that start waits for a
    /// leader.
    late: BTreeMap<NodeId, (String, bool)>,
    /// The servers that start again after an exit, each with its own exits.
    exits: BTreeMap<NodeId, Vec<Breach>>,
    /// The machine of the setup, and the end of the fault window.
    setup: Option<(NodeId, Micros)>,
    /// The time at which the setup has ended.
    setup_ended: Option<Micros>,
}

impl Starts {
    /// Creates the state before the first event. `restarted` are the servers with the key `restart`.
    #[must_use]
    pub fn new(
        late: BTreeMap<NodeId, (String, bool)>,
        restarted: Vec<NodeId>,
        setup: Option<(NodeId, Micros)>,
    ) -> Self {
        Self { late, exits: restarted.into_iter().map(|node| (node, Vec::new())).collect(), setup, setup_ended: None }
    }

    pub(super) fn record_boot(&mut self, node: NodeId) {
        self.late.remove(&node);
    }

    pub(super) fn is_setup(&self, node: NodeId) -> bool {
        self.setup.is_some_and(|(setup, _)| setup == node)
    }

    pub(super) fn record_exit(&mut self, node: NodeId, at: Micros) {
        if self.is_setup(node) {
            self.setup_ended = Some(at);
        }
    }

    /// Whether a server starts again after an exit.
    pub(super) fn restarts(&self, node: NodeId) -> bool {
        self.exits.contains_key(&node)
    }

    pub(super) fn restarts_any(&self) -> bool {
        !self.exits.is_empty()
    }

    /// Records exits of a server, if it has the key `restart`. They count as failures only if it does not stay up.
    pub(super) fn add_exits(&mut self, node: NodeId, exits: Vec<Breach>) {
        if let Some(earlier) = self.exits.get_mut(&node) {
            earlier.extend(exits);
        }
    }

    /// Returns the reason why the run has tested nothing, if the setup took the whole fault window.
    pub(super) fn inconclusive_reason(&self) -> Option<String> {
        let (_, faults_end) = self.setup?;
        let ended = self.setup_ended?;
        if ended < faults_end {
            return None;
        }
        let ended = seconds(ended);
        Some(format!("[setup] ended at {ended}, after the fault window of {}; raise `for`", seconds(faults_end)))
    }

    /// Whether the end of the run can still turn one of the exits so far into a violation.
    pub(super) fn may_blame_past_exit(&self, settle_window: Option<&Range<Micros>>) -> bool {
        let mut last_exits = self.exits.values().filter_map(|exits| exits.last());
        last_exits.any(|exit| settle_window.is_none_or(|window| !leaves_time_to_settle(exit.at, window)))
    }

    /// Ends the run at the time `end`. Returns a violation for each server that does not stay up.
    pub(super) fn take_crash_loops(&mut self, settle_window: Option<&Range<Micros>>, end: Micros) -> Vec<Breach> {
        let mut breaches = Vec::new();
        for (node, exits) in std::mem::take(&mut self.exits) {
            let Some(last_exit) = exits.last() else { continue };
            let is_crash_loop = match settle_window {
                Some(window) => !leaves_time_to_settle(last_exit.at, window),
                // The faults never end, so only a server that never stays up is wrong.
                None => exits.len() >= CRASH_LOOP_EXITS_MIN && longest_uptime(&exits, end) < STABLE.min(end / 2),
            };
            if is_crash_loop {
                let message = format!("does not stay up: it {}", describe_failure(&last_exit.kind));
                let breach = program_failure(last_exit.moment(), node, &message);
                breaches.push(Breach { caveats: last_exit.caveats.clone(), ..breach });
            }
        }
        breaches
    }

    /// Returns the violation for the first machine that has never started. The others may wait for it.
    ///
    /// `has_roles` says whether the servers' logs show who leads.
    pub(super) fn missed_start(&self, now: EventRef, has_roles: bool) -> Option<Breach> {
        // Servers come first, then the setup, and then the other clients.
        let rank = |node: NodeId| (raftbox_event::is_client(node), !self.is_setup(node));
        let (node, (start, names_leader)) = self.late.iter().min_by_key(|(node, _)| rank(**node))?;

        let hint = if *names_leader && !has_roles { ", and no log names roles; add a `log.leader` rule" } else { "" };
        let message = format!("never starts: the run ends before \"{start}\"{hint}");
        Some(program_failure(now, *node, &message).caveat(self.is_setup(*node).then_some(Caveat::InSetup)))
    }
}

/// Returns the longest time without an exit in a run that lasts until `end`.
fn longest_uptime(exits: &[Breach], end: Micros) -> Micros {
    let mut longest = 0;
    let mut previous = 0;
    for time in exits.iter().map(|exit| exit.at).chain([end]) {
        longest = longest.max(time - previous);
        previous = time;
    }
    longest
}
