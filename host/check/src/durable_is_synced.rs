//! A node notes state as durable only after a successful sync that it requested after the write (paper, figure 2).
//!
//! The other checkers trust these notes. This one compares them with the disk operations of the trace:
//!
//! - A sync covers the log as it was noted when the sync was requested. Entries noted later in the same turn count too,
//!   until the node writes to its disk again: a guest may write first and note afterwards.
//! - A new term or vote needs a sync that succeeded since the previous durable term or vote. If the node noted the term
//!   in an earlier turn, that sync must have been requested after the note.
//!
//! - Inconclusive without: disk operations, a note of durable state

use super::Status;
use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::tree::{Id, ROOT};
use crate::Clue;
use raftbox_event::{Cause, Effect, Event, NodeId};
use std::collections::VecDeque;

pub(super) const NAME: &str = "durable-is-synced";
pub(super) const CLAIM: &str = "State is synced before a node calls it durable";

/// Compares notes about durable state with the syncs before them.
#[derive(Clone, Debug, Default)]
pub(super) struct DurableIsSynced {
    pub(super) finding: Finding,
    /// Whether the trace shows disk operations, and notes about durable state.
    disks: bool,
    /// From S1 on.
    nodes: Vec<ProvenDisk>,
    /// The node whose last sync still covers entries that it notes in this turn.
    open: Option<NodeId>,
    /// The number of the turn, counted in causes.
    turn: u64,
}

/// The state of a disk as far as syncs prove it.
#[derive(Clone, Debug)]
struct ProvenDisk {
    pending: VecDeque<RequestedSync>,
    /// The log that the last successful sync covered.
    log: Id,
    /// The turn in which that sync was requested.
    requested: u64,
    /// Whether a sync has succeeded since the last new term or vote, and the turn in which that one was noted.
    fresh: bool,
    used: Option<u64>,
    /// The term that the node noted first in its memory, and the turn in which it did.
    term: u64,
    term_noted: u64,
}

impl Default for ProvenDisk {
    fn default() -> Self {
        Self { pending: VecDeque::new(), log: ROOT, requested: 0, fresh: false, used: None, term: 0, term_noted: 0 }
    }
}

#[derive(Clone, Copy, Debug)]
struct RequestedSync {
    number: u64,
    log: Id,
    turn: u64,
}

impl DurableIsSynced {
    /// Processes a cause or a disk operation; `model` is the one after the event.
    #[inline]
    pub(super) fn disk(&mut self, event: &Event<'_>, model: &Model) {
        match *event {
            // A `Decide` injects a fault in the middle of a turn, so it begins no new turn.
            Event::Cause(Cause::Decide { .. }) => {}
            Event::Cause(ref cause) => {
                self.next_turn();
                if let Cause::Synced { node, boot, sync, status } = *cause
                    && model.find(node).is_some_and(|is| is.up && is.boots == boot)
                {
                    self.synced(node, sync, status == 0);
                }
            }
            Event::Effect(Effect::Write { node, .. } | Effect::Truncate { node, .. }) => {
                self.sees_disks();
                self.open = self.open.filter(|open| *open != node);
            }
            Event::Effect(Effect::Sync { node, sync, .. }) => {
                self.sees_disks();
                let Some(log) = model.find(node).map(super::model::Node::end) else { return };
                let turn = self.turn;
                self.node(node).pending.push_back(RequestedSync { number: sync, log, turn });
                self.open = Some(node);
            }
            Event::Effect(_) => {}
        }
    }

    /// Processes a cause other than a decision or the answer to a sync.
    pub(super) fn next_turn(&mut self) {
        self.turn += 1;
        self.open = None;
    }

    #[inline]
    fn node(&mut self, node: NodeId) -> &mut ProvenDisk {
        let place = node as usize - 1;
        if self.nodes.len() <= place {
            self.nodes.resize_with(place + 1, ProvenDisk::default);
        }
        &mut self.nodes[place]
    }

    fn sees_disks(&mut self) {
        if !self.disks {
            self.disks = true;
            self.finding.confirm();
        }
    }

    /// A disk answers a sync. Syncs are answered in order.
    fn synced(&mut self, node: NodeId, number: u64, succeeded: bool) {
        let disk = self.node(node);
        while let Some(sync) = disk.pending.front().copied().filter(|sync| sync.number <= number) {
            disk.pending.pop_front();
            if succeeded && sync.number == number {
                (disk.log, disk.requested, disk.fresh, disk.used) = (sync.log, sync.turn, true, None);
            }
        }
    }

    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let node = step.node;
        match step.transition {
            Transition::Booted | Transition::Down => self.node(node).pending.clear(),
            Transition::Recovered { .. } => {
                let (log, term, turn) = (model.node(node).end(), model.node(node).term, self.turn);
                let disk = self.node(node);
                (disk.log, disk.fresh) = (log, false);
                (disk.term, disk.term_noted) = (term, turn);
            }
            Transition::Appended { .. } | Transition::Truncated(_) | Transition::Installed { .. }
                if self.open == Some(node) =>
            {
                if let Some(sync) = self.node(node).pending.back_mut() {
                    sync.log = model.node(node).end();
                }
            }
            Transition::Durable | Transition::Snapshot { .. } => self.log(step, model),
            Transition::HardState { change } if change.now != change.before => self.hard_state(step, change.now.term),
            _ => {}
        }
        let (term, turn) = (model.node(node).term, self.turn);
        let disk = self.node(node);
        if disk.term < term {
            (disk.term, disk.term_noted) = (term, turn);
        }
    }

    /// A node notes that a prefix of its log is durable.
    fn log(&mut self, step: &NodeStep, model: &Model) {
        self.finding.examined += 1;
        let node = model.node(step.node);
        let covered = self.node(step.node).log;
        let Some(claimed) = node.at(node.durable) else { return };
        if !node.known || model.tree.holds(covered, claimed) {
            return;
        }
        let breach = || {
            let (claimed, covered) = (model.tree.name(claimed), model.tree.log_name(covered));
            let what =
                format!("S{} noted {claimed} as durable, but its last successful sync covered {covered}", step.node);
            step.breach(NAME, what)
                .wrong_step(true)
                .entry(node.durable)
                .clues(&[Clue::Sync(step.node), Clue::Entry(step.node, node.durable)])
                .section("figure 2")
        };
        if self.disks { self.finding.violated(breach) } else { self.finding.doubted(breach) }
    }

    /// A node notes that a new term or vote is durable.
    fn hard_state(&mut self, step: &NodeStep, term: u64) {
        self.finding.examined += 1;
        let turn = self.turn;
        let disk = self.node(step.node);
        // One sync may cover several states, which are noted in one turn then.
        let synced = disk.fresh && disk.used.is_none_or(|used| used == turn);
        let late = disk.term == term && disk.term_noted < turn && disk.requested < disk.term_noted;
        disk.used = Some(turn);
        if synced && !late {
            return;
        }
        let breach = || {
            let what = format!(
                "S{} noted term {term} and its vote as durable, but no sync has succeeded since it set them",
                step.node
            );
            step.breach(NAME, what)
                .wrong_step(true)
                .term(term)
                .clues(&[Clue::Sync(step.node), Clue::Vote(step.node)])
                .section("figure 2")
        };
        if self.disks { self.finding.violated(breach) } else { self.finding.doubted(breach) }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status_of_logs(
            model,
            &[(self.finding.examined > 0, "durable term or entry"), (self.disks, "disk operation")],
        )
    }
}
