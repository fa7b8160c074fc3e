//! A node reports state as durable only when it is on the disk (paper, figure 2). The node must have requested a sync
//! after the write, and that sync must have succeeded.
//!
//! In a *note*, a node reports a change of its state. The other rules trust the notes about durable state. This one
//! compares them with the node's disk operations. It measures time in *turns*: a turn is one call into a node.
//!
//! - A sync covers the log as it was noted when the sync was requested. Entries noted later in the same turn count too,
//!   until the node writes to its disk again: a guest may write first and note afterwards.
//! - A new term or vote needs a sync that succeeded since the previous durable term or vote. If the node noted the term
//!   in an earlier turn, that sync must have been requested in that turn or later.
//!
//! ```text
//! turn 1   S2 appends entry 5, and requests a sync.
//! turn 2   S2 appends entry 6.
//! turn 3   The sync succeeds, and S2 notes entry 6 as durable.      <- violation: the sync covers only entry 5
//! ```
//!
//! - Inconclusive without: disk operations, a note of durable state

use super::finding::{Finding, missing_unless};
use super::model::{Model, NodeStep, Transition};
use super::tree::{EntryId, ROOT};
use super::{Breach, Status};
use crate::Clue;
use raftbox_event::{Cause, Effect, Event, NodeId};
use std::collections::VecDeque;

pub(super) const NAME: &str = "durable-is-synced";
pub(super) const CLAIM: &str = "State is synced before a node calls it durable";

/// Compares notes about durable state with the syncs before them.
#[derive(Clone, Debug, Default)]
pub(super) struct DurableIsSynced {
    pub(super) finding: Finding,
    has_disk_operations: bool,
    /// The disk of each node, from S1 on. The list grows on demand.
    disks: Vec<ProvenDisk>,
    /// The node that has requested a sync in this turn, and has not written since. That sync covers its next entries.
    syncing_node: Option<NodeId>,
    /// The number of the current turn, over all nodes.
    turn: u64,
}

/// The state of a disk as far as syncs prove it.
#[derive(Clone, Debug)]
struct ProvenDisk {
    pending_syncs: VecDeque<RequestedSync>,
    /// The last entry of the log that the last successful sync covered, or that the node has recovered since.
    synced_log: EntryId,
    /// The turn in which that sync was requested.
    sync_request_turn: u64,
    /// Whether a sync has succeeded since the node recovered its state.
    has_synced: bool,
    /// The last turn since that sync in which the node noted a new durable term or vote.
    hard_state_turn: Option<u64>,
    /// The node's term in memory, and the turn in which its notes first showed that term.
    term: u64,
    term_turn: u64,
}

impl Default for ProvenDisk {
    fn default() -> Self {
        Self {
            pending_syncs: VecDeque::new(),
            synced_log: ROOT,
            sync_request_turn: 0,
            has_synced: false,
            hard_state_turn: None,
            term: 0,
            term_turn: 0,
        }
    }
}

#[derive(Clone, Copy, Debug)]
struct RequestedSync {
    number: u64,
    /// The last entry of the log that it covers.
    log: EntryId,
    turn: u64,
}

impl DurableIsSynced {
    /// Processes an input of a node (a cause), or a disk operation. `model` is the one after the event.
    #[inline]
    pub(super) fn observe_event(&mut self, event: &Event<'_>, model: &Model) {
        match *event {
            // A `Decide` injects a fault in the middle of a turn, so it begins no new turn.
            Event::Cause(Cause::Decide { .. }) => {}
            Event::Cause(ref cause) => {
                self.next_turn();
                // The result of a sync from before a crash never reaches the node.
                if let Cause::Synced { node, boot, sync, status } = *cause
                    && model.find_node(node).is_some_and(|state| state.is_up && state.boots == boot)
                {
                    self.on_sync_end(node, sync, status);
                }
            }

            Event::Effect(Effect::Write { node, .. } | Effect::Truncate { node, .. }) => {
                self.on_disk_operation();
                if self.syncing_node == Some(node) {
                    self.syncing_node = None;
                }
            }
            Event::Effect(Effect::Sync { node, sync, .. }) => {
                self.on_disk_operation();
                let Some(state) = model.find_node(node) else { return };
                let request = RequestedSync { number: sync, log: state.last_entry(), turn: self.turn };
                self.disk_mut(node).pending_syncs.push_back(request);
                self.syncing_node = Some(node);
            }
            Event::Effect(_) => {}
        }
    }

    /// Begins a turn. For most causes, that is all that [`observe_event`](Self::observe_event) does.
    pub(super) fn next_turn(&mut self) {
        self.turn += 1;
        self.syncing_node = None;
    }

    #[inline]
    fn disk_mut(&mut self, node: NodeId) -> &mut ProvenDisk {
        let index = node as usize - 1;
        if self.disks.len() <= index {
            self.disks.resize_with(index + 1, ProvenDisk::default);
        }
        &mut self.disks[index]
    }

    fn on_disk_operation(&mut self) {
        if !self.has_disk_operations {
            self.has_disk_operations = true;
            self.finding.confirm_provisional();
        }
    }

    /// Handles the result of a sync; the status 0 is success. Syncs end in order, so all earlier ones are over too.
    fn on_sync_end(&mut self, node: NodeId, number: u64, status: i32) {
        let disk = self.disk_mut(node);
        while let Some(&sync) = disk.pending_syncs.front()
            && sync.number <= number
        {
            disk.pending_syncs.pop_front();
            if status == 0 && sync.number == number {
                disk.synced_log = sync.log;
                disk.sync_request_turn = sync.turn;
                disk.has_synced = true;
                disk.hard_state_turn = None;
            }
        }
    }

    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let id = step.node;
        let node = model.node(id);
        let turn = self.turn;

        match step.transition {
            Transition::Booted | Transition::Down => self.disk_mut(id).pending_syncs.clear(),
            // The recovered state was read from the disk, so it needs no sync.
            Transition::Recovered { .. } => {
                let disk = self.disk_mut(id);
                disk.synced_log = node.last_entry();
                disk.has_synced = false;
                disk.term = node.term;
                disk.term_turn = turn;
            }
            // The node has written this change before its sync, and notes it afterwards.
            Transition::Appended { .. } | Transition::Truncated(_) | Transition::Installed { .. }
                if self.syncing_node == Some(id) =>
            {
                if let Some(sync) = self.disk_mut(id).pending_syncs.back_mut() {
                    sync.log = node.last_entry();
                }
            }
            Transition::Durable | Transition::Snapshot { .. } => self.check_durable_log(step, model),
            Transition::HardState { change } if change.after != change.before => {
                self.check_hard_state(step, change.after.term);
            }
            _ => {}
        }

        // Several kinds of notes can show a new term.
        let disk = self.disk_mut(id);
        if disk.term < node.term {
            disk.term = node.term;
            disk.term_turn = turn;
        }
    }

    /// Checks the note that a prefix of a node's log is durable.
    fn check_durable_log(&mut self, step: &NodeStep, model: &Model) {
        self.finding.examined += 1;
        let id = step.node;
        let node = model.node(id);
        let synced_log = self.disk_mut(id).synced_log;
        let Some(claimed_log) = node.entry_at(node.durable) else { return };
        if !node.is_log_known || model.tree.starts_with(synced_log, claimed_log) {
            return;
        }

        self.report(|| {
            let claimed = model.tree.entry_name(claimed_log);
            let covered = model.tree.log_name(synced_log);
            let sentence = format!("S{id} noted {claimed} as durable, but its last successful sync covered {covered}");
            step.breach(NAME, sentence)
                .wrong_step(true)
                .entry(node.durable)
                .clues(&[Clue::Sync(id), Clue::Entry(id, node.durable)])
                .section("figure 2")
        });
    }

    /// Checks the note that a new term or vote is durable.
    fn check_hard_state(&mut self, step: &NodeStep, term: u64) {
        self.finding.examined += 1;
        let id = step.node;
        let turn = self.turn;
        let disk = self.disk_mut(id);

        // Each new state needs a new sync, except that one sync may cover several states that are noted in one turn.
        let has_new_sync = disk.has_synced && disk.hard_state_turn.is_none_or(|noted_turn| noted_turn == turn);
        disk.hard_state_turn = Some(turn);

        // If the term first shows in this turn, the node can have set it at any earlier time.
        let is_term_start_known = disk.term == term && disk.term_turn < turn;
        let is_sync_too_early = is_term_start_known && disk.sync_request_turn < disk.term_turn;
        if has_new_sync && !is_sync_too_early {
            return;
        }

        self.report(|| {
            let sentence =
                format!("S{id} noted term {term} and its vote as durable, but no sync has succeeded since it set them");
            step.breach(NAME, sentence)
                .wrong_step(true)
                .term(term)
                .clues(&[Clue::Sync(id), Clue::Vote(id)])
                .section("figure 2")
        });
    }

    /// Records a violation. It counts only once the run shows any disk operation, because not every source sees disks.
    fn report(&mut self, breach: impl FnOnce() -> Breach) {
        if self.has_disk_operations {
            self.finding.record_violation(breach);
        } else {
            self.finding.record_provisional(breach);
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing_note = self.finding.missing_evidence("durable term or entry");
        let missing_operation = missing_unless(self.has_disk_operations, "disk operation");
        self.finding.status_needing_logs(model, missing_note.or(missing_operation))
    }
}
