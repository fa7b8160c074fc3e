//! Explains a violation about a node's state machine, its last sync, or the request of a client.
//!
//! A checker leaves *clues*, such as "the state of S2 at index 7". Each method `trace_…` handles one kind. It searches
//! the *notes*, in which nodes report their steps of Raft, and adds the *turns* with those notes to the
//! [`ClueTracer`]. A turn is one run of a node after one input, and becomes one line of the explanation.

use super::clue_tracer::ClueTracer;
use super::turns::{Action, Input, NO_PEER, Turn};
use raftbox_abi::note::Body;
use raftbox_event::{ClientId, NodeId};

/// Returns the last index of the snapshot, if a note is about an install or a start; 0 without one.
fn restored_index(body: &Body) -> Option<u64> {
    match *body {
        Body::Install { index, .. } | Body::Recovered { snapshot: (index, _), .. } => Some(index),
        _ => None,
    }
}

impl<'t> ClueTracer<'t> {
    /// Returns the last note that shows the state machine of a node at an index.
    fn last_note_at(&self, node: NodeId, index: u64) -> Option<&'t Action<'t>> {
        let shows_index = |body: &Body| match *body {
            Body::Apply { index: last, .. } | Body::Snapshot { index: last, .. } => last == index,
            _ => index > 0 && restored_index(body) == Some(index),
        };
        let (action, _) = self.turns.notes(node).rfind(|(_, body)| shows_index(body))?;
        Some(action)
    }

    /// Adds the turn in which the state machine of a node reached an index.
    pub(super) fn trace_applied(&mut self, node: NodeId, index: u64) {
        if let Some(action) = self.last_note_at(node, index) {
            self.add(action);
        }
    }

    /// Adds the start or the install behind a node's state at an index, and the turn that took its snapshot.
    pub(super) fn trace_state(&mut self, node: NodeId, index: u64) {
        let last_turn = self.last_note_at(node, index).map_or(usize::MAX, |action| action.turn);
        let mut earlier = self.turns.notes(node).rev().filter(|(action, _)| action.turn <= last_turn);
        let Some((restore, snapshot_index)) = earlier.find_map(|(action, body)| Some((action, restored_index(body)?)))
        else {
            return;
        };
        if snapshot_index == 0 {
            self.add(restore).remark("its state comes from no snapshot".into());
            return;
        }
        self.add(restore).remark("its state comes from this snapshot".into());

        // An installed snapshot comes from its sender, and a recovered one from the node itself.
        let origin = match self.turns.sender(self.turns.deciding_turn(restore.turn, NO_PEER)) {
            Some(send) => send.node,
            None => node,
        };
        let takes_snapshot = |body: &Body| matches!(body, Body::Snapshot { index, .. } if *index == snapshot_index);
        if let Some((snapshot, _)) = self.turns.notes(origin).find(|(_, body)| takes_snapshot(body)) {
            self.add(snapshot);
        }
    }

    /// Adds the start of the last sync that a node has finished, with the node's state at that time.
    pub(super) fn trace_sync(&mut self, node: NodeId) {
        let turns = self.turns;
        for turn in turns.all.iter().rev().filter(|turn| turn.node == node) {
            if let Input::Synced(Some(action_index)) = turn.input {
                let sync = &turns.actions[action_index];
                self.add(sync).remark(sync.before.to_string());
                return;
            }
        }
    }

    /// Adds the last turn in which a node got a request of a client.
    pub(super) fn trace_request(&mut self, node: NodeId, client: ClientId) {
        let gets_request =
            |turn: &Turn<'_>| turn.node == node && matches!(turn.input, Input::Request(from, _) if from == client);
        if let Some(turn) = self.turns.all.iter().rposition(gets_request) {
            self.add_turn(turn);
        }
    }
}
