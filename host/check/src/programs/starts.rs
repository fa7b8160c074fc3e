//! Judges the starts of programs: each late one must start, and a server that is restarted after an exit must stay up.

use super::exits::{describe_failure, program_failure};
use crate::{Breach, Caveat};
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId};
use raftbox_observe::EventRef;
use std::collections::BTreeMap;
use std::ops::Range;

/// A restarted server that runs for this time counts as one that stays up.
#[doc(hidden)]
pub const STABLE: Micros = 5_000_000;

/// The starts and exits of the programs that have the keys `start` or `restart`, or are the setup.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct Starts {
    /// The machines that have not started yet, each with its `start`, and whether that names a leader.
    late: BTreeMap<NodeId, (String, bool)>,
    /// The servers that start again after an exit, each with its own exits.
    exits: BTreeMap<NodeId, Vec<Breach>>,
    /// The machine of the setup, and the end of the fault window.
    setup: Option<(NodeId, Micros)>,
    /// The time at which the setup has ended.
    setup_ended: Option<Micros>,
}

impl Starts {
    /// Before the first event.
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

    /// Keeps the exits of such a server. They count if it does not stay up.
    pub(super) fn add_exits(&mut self, node: NodeId, exits: Vec<Breach>) {
        self.exits.entry(node).or_default().extend(exits);
    }

    /// Returns the reason why the run has tested nothing, if the setup took the whole fault window.
    pub(super) fn inconclusive_reason(&self) -> Option<String> {
        let ((_, window), ended) = self.setup.zip(self.setup_ended)?;
        (ended >= window).then(|| {
            format!("[setup] ended at {}, after the fault window of {}; raise `for`", seconds(ended), seconds(window))
        })
    }

    /// Ends the run at its last event. Returns the servers that do not stay up.
    pub(super) fn take_crash_loops(&mut self, settle_window: Option<&Range<Micros>>, end: Micros) -> Vec<Breach> {
        let looping = |(node, exits): (NodeId, Vec<Breach>)| {
            let last = exits.last()?;
            let is_looping = if let Some(settle_window) = settle_window {
                last.at > settle_window.start.midpoint(settle_window.end)
            } else {
                // The faults never end, so only a server that never stays up is wrong.
                let times: Vec<Micros> = [0].into_iter().chain(exits.iter().map(|exit| exit.at)).chain([end]).collect();
                exits.len() >= 3 && times.windows(2).all(|pair| pair[1] - pair[0] < STABLE.min(end / 2))
            };
            let message = format!("does not stay up: it {}", describe_failure(&last.kind));
            is_looping
                .then(|| Breach { caveats: last.caveats.clone(), ..program_failure(last.moment(), node, &message) })
        };
        std::mem::take(&mut self.exits).into_iter().filter_map(looping).collect()
    }

    /// Returns the first machine that has never started. The others may wait for it.
    pub(super) fn missed_start(&self, now: EventRef, has_roles: bool) -> Option<Breach> {
        let servers_first = |node: NodeId| (raftbox_event::is_client(node), !self.is_setup(node));
        let (node, (start, names_leader)) = self.late.iter().min_by_key(|(node, _)| servers_first(**node))?;
        let hint = if *names_leader && !has_roles { ", and no log names roles; add a `log.leader` rule" } else { "" };
        let message = format!("never starts: the run ends before \"{start}\"{hint}");
        Some(program_failure(now, *node, &message).caveat(self.is_setup(*node).then_some(Caveat::InSetup)))
    }
}
