//! The entry points through which the judge changes the model.
//!
//! [`Model::observe`] picks the events that concern the model: starts, stops, faults of clocks and disks, and *notes*,
//! in which a node reports a change of its state. It passes each note to its handler in a sibling file.
//!
//! This file also finds the ends of *turns*. A turn is one call into a node, and its notes can come in any order. For
//! example, a node may note its new members before or after the entry that has them. Such a note *opens* the turn, and
//! the rules get [`Transition::TurnEnded`] when it is over. Other turns end without a transition.

use super::{HardState, Model, NO_CHANGE, NodeStep, NoteError, NoteResult, Transition};
use crate::tree::ROOT;
use crate::{Missing, Sighting};
use raftbox_abi::client::Attempt;
use raftbox_abi::note::rpc::RpcNote;
use raftbox_abi::note::{Body, OWN_KINDS};
use raftbox_abi::{figure2, source};
use raftbox_event::{Cause, Decision, Effect, Event, EventNumber, NodeId};
use raftbox_observe::{EventRef, Observed};

impl Model {
    /// Processes an event, and returns the step for the rules if it is one.
    #[inline]
    pub(crate) fn observe(&mut self, observed: &Observed<'_>) -> Option<NodeStep> {
        // Faults of clocks and disks change the model, but are no steps of a node.
        if let Event::Cause(Cause::Clock { node, jump, ppm }) = *observed.event {
            if self.find_node(node).is_some() {
                self.node_mut(node).clock.set(observed.at, jump, ppm);
                self.leases.on_clock_change(observed.at, node, jump, ppm);
            }
            return None;
        }
        if let Event::Cause(Cause::Disk { node, fault }) = *observed.event {
            self.on_disk_fault(node, fault);
            return None;
        }

        let id = match observed.event {
            Event::Effect(Effect::Note { node, .. } | Effect::Halted { node, .. } | Effect::Trapped { node })
            | Event::Cause(
                Cause::Boot { node, .. }
                | Cause::Crash { node }
                | Cause::Decide { node, decision: Decision::Crash, .. },
            ) => *node,
            _ => return None,
        };
        // A cause may name a node that does not exist. It is ignored then.
        self.find_node(id)?;

        let (transition, error) = match observed.event {
            Event::Effect(Effect::Note { kind, body, .. }) => self.read_note(observed, id, *kind, body)?,
            Event::Cause(Cause::Boot { .. }) => (self.boot(id)?, None),
            Event::Effect(Effect::Trapped { .. }) => {
                self.stop(id);
                (Transition::Trapped, None)
            }
            // The node has halted or crashed.
            _ => (self.stop(id)?, None),
        };
        self.leases.observe(observed.at, id, &self.nodes[id as usize - 1], &transition);
        Some(NodeStep { event: observed.number(), at: observed.at, node: id, transition, error })
    }

    /// Processes information about a node for which there is no note. Returns `None` if the node does not exist.
    pub(crate) fn observe_sighting(&mut self, moment: EventRef, id: NodeId, sighting: Sighting) -> Option<NodeStep> {
        self.find_node(id)?;
        let (transition, error) = match sighting {
            Sighting::Term(term) => self.on_term(moment.number(), id, term),
            Sighting::Leads(term) => {
                let is_repeated = self.record_election(moment.number(), id, term);
                (Transition::Elected { term, is_repeated, resumes: false }, None)
            }
            Sighting::Acknowledged { follower, term, index } => {
                self.record_acknowledgement(id, follower, term, index);
                NO_CHANGE
            }
            Sighting::Votes(ballot) => (Transition::Ballot(ballot), None),
        };
        Some(NodeStep { error, ..NodeStep::new(moment, id, transition) })
    }

    /// Processes a note. Returns `None` if it is about another Raft group, or of a kind that the node defines itself.
    #[inline]
    fn read_note(&mut self, observed: &Observed<'_>, id: NodeId, kind: u32, bytes: &[u8]) -> Option<NoteResult> {
        // A note about the node's state arrives decoded. A note about a message is decoded here.
        let (transition, error) = match observed.note {
            Some(note) if note.group != self.group => return None,
            Some(_) if !self.node(id).is_up => (Transition::Other, Some(NoteError::WhileDown)),
            Some(note) => self.on_state_note(observed.number(), id, &note.body),
            None if kind >= OWN_KINDS => return None,
            None if matches!(kind, source::LOCATION | source::ERROR) => return None,
            None if matches!(kind, figure2::COMPLETE | figure2::REPLICATION) => {
                self.has_complete_notes |= kind == figure2::COMPLETE;
                return None;
            }
            None => match RpcNote::decode(kind, bytes) {
                Some(note) if note.group != self.group => return None,
                Some(note) => (self.on_rpc_note(id, note), None),
                None => return Some((Transition::Other, Some(NoteError::Undecoded { kind }))),
            },
        };

        if self.learns_sight {
            self.sight.learn(kind);
        }
        if self.opens_turn(id, &transition) && self.has_turns {
            self.open_turn.get_or_insert((observed.moment(), id));
        }
        Some((transition, error))
    }

    #[inline]
    fn on_state_note(&mut self, event: EventNumber, id: NodeId, body: &Body) -> NoteResult {
        match *body {
            Body::Recovered { term, vote, snapshot, last, prefix } => {
                let result = self.on_recovered(id, HardState { term, vote }, snapshot, last, prefix);
                if let Some(index) = self.node_mut(id).early_configuration.take() {
                    self.record_configuration(id, index);
                }
                result
            }
            Body::Role { role, term, .. } => self.on_role(event, id, role, term),
            Body::HardState { term, vote } => {
                let change = self.store_hard_state(id, HardState { term, vote });
                (Transition::HardState { change }, None)
            }
            Body::Config { index, ref voters, ref outgoing, ref learners } => {
                self.node_mut(id).configuration.set(voters, outgoing, learners);
                self.record_configuration(id, index);
                (Transition::Configured, None)
            }

            // The requests of clients and the faults of clocks are known only for group 0.
            Body::Read { .. } | Body::Lease { .. } if self.group != 0 => NO_CHANGE,
            Body::Read { client, operation, mode, index } => {
                (Transition::Read { client, attempt: Attempt::unpack(operation), mode, index }, None)
            }
            Body::Lease { until } => (Transition::Lease { until }, None),

            Body::Refused { .. } | Body::Property { .. } => NO_CHANGE,
            _ => self.on_log_note(id, body),
        }
    }

    #[inline]
    fn on_log_note(&mut self, id: NodeId, body: &Body) -> NoteResult {
        let recovery_error = self.require_recovered(id);
        self.has_append_notes |= matches!(body, Body::Append { .. });

        // Some notes refer to an entry that the log must have. If no node notes its appends, a missing entry is no
        // contradiction: the log is only unknown.
        let required_index = match *body {
            Body::Durable { last } => last,
            Body::Commit { index } | Body::Apply { index, .. } | Body::Snapshot { index, .. } => index,
            _ => 0,
        };
        if !self.has_append_notes && self.node(id).is_log_known && required_index > self.node(id).last_index() {
            self.mark_log_unknown(id, || Missing::any("appended entry"));
        }

        // Unknown entries cannot be judged, and those from before the run are unknown too.
        if !self.node(id).is_log_known || self.tree.is_in_base(required_index) {
            return (Transition::Other, recovery_error);
        }

        match *body {
            Body::Append { index, term, kind, hash } => self.on_append(id, index, term, kind, hash),
            Body::Truncate { from } => self.on_truncate(id, from),
            Body::Durable { last } => self.on_durable(id, last),
            Body::Commit { index } => self.on_commit(id, index),
            Body::Apply { index, term, command, result } => self.on_apply(id, index, term, command, result),
            Body::Snapshot { index, term, prefix, state } => self.on_snapshot(id, index, term, prefix, state),
            Body::Install { index, term, prefix, state } => self.on_install(id, index, term, prefix, state),
            _ => NO_CHANGE,
        }
    }

    /// Whether a transition can affect the members of a node or its candidacy, or removes entries.
    #[inline]
    fn opens_turn(&self, node: NodeId, transition: &Transition) -> bool {
        let is_config_entry = |entry| entry != ROOT && self.tree.last_config_entry(entry) == entry;
        match *transition {
            Transition::Appended { id, replaced, .. } => replaced.is_some() || is_config_entry(id),
            Transition::Applied { index, .. } => {
                self.tree.has_config_entries() && self.node(node).entry_at(index).is_some_and(is_config_entry)
            }
            Transition::Recovered { .. }
            | Transition::Truncated(_)
            | Transition::Installed { .. }
            | Transition::Configured
            | Transition::Campaigns => true,
            _ => false,
        }
    }

    #[inline]
    pub(crate) fn has_open_turn(&self) -> bool {
        self.open_turn.is_some()
    }

    /// Whether an event comes after the open turn.
    pub(crate) fn ends_turn(&self, event: &Event<'_>) -> bool {
        match event {
            // This cause injects a fault in the middle of a turn.
            Event::Cause(Cause::Decide { .. }) => false,
            Event::Cause(_) => true,
            Event::Effect(Effect::Note { node, .. }) => self.open_turn.is_some_and(|(_, running)| running != *node),
            Event::Effect(_) => false,
        }
    }

    /// Ends the open turn, if there is one. The step has the event of the note that opened it.
    pub(crate) fn end_turn(&mut self) -> Option<NodeStep> {
        let (moment, node) = self.open_turn.take()?;
        Some(NodeStep::new(moment, node, Transition::TurnEnded))
    }

    /// Stops a node if it is up, and starts it.
    pub(crate) fn restart(&mut self, id: NodeId) {
        if self.find_node(id).is_some() {
            self.stop(id);
            self.boot(id);
        }
    }

    /// Starts a node. Returns `None` if it is up already.
    #[cold]
    fn boot(&mut self, id: NodeId) -> Option<Transition> {
        let node = self.node_mut(id);
        if node.is_up {
            return None;
        }
        node.boot();
        Some(Transition::Booted)
    }

    /// Stops a node. Returns `None` if it is down already.
    fn stop(&mut self, id: NodeId) -> Option<Transition> {
        // A turn that a crash cuts short lacks some of its notes, so its end is not judged.
        self.open_turn = None;

        let node = self.node_mut(id);
        node.role = None;
        if !node.is_up {
            return None;
        }
        node.is_up = false;
        Some(Transition::Down)
    }
}
