//! Follows clues about a node's state machine, its last sync, and the request of a client.

use super::clue_tracer::ClueTracer;
use super::turns::{Action, Input, Turn};
use raftbox_abi::note::Body;
use raftbox_event::{ClientId, NodeId};

/// Returns the index up to which a note sets the state machine, if it begins with a new state.
fn new_state(body: &Body) -> Option<u64> {
    match *body {
        Body::Install { index, .. } | Body::Recovered { snapshot: (index, _), .. } => Some(index),
        _ => None,
    }
}

impl<'t> ClueTracer<'t> {
    /// Returns the last note that shows the state machine of a node at an index.
    fn at_index(&self, node: NodeId, index: u64) -> Option<&'t Action<'t>> {
        let is_it = |body: &Body| match *body {
            Body::Apply { index: last, .. } | Body::Snapshot { index: last, .. } => last == index,
            _ => index > 0 && new_state(body) == Some(index),
        };
        Some(self.turns.notes(node).rfind(|(_, body)| is_it(body))?.0)
    }

    /// Adds the step in which the state machine of a node reached an index.
    pub(super) fn trace_applied(&mut self, node: NodeId, index: u64) {
        if let Some(action) = self.at_index(node, index) {
            self.add(action);
        }
    }

    /// Adds the restart or the install from which that state comes, and the step that took its snapshot.
    pub(super) fn trace_state(&mut self, node: NodeId, index: u64) {
        let until = self.at_index(node, index).map_or(usize::MAX, |action| action.turn);
        let mut earlier = self.turns.notes(node).rev().filter(|(action, _)| action.turn <= until);
        let Some((action, index)) = earlier.find_map(|(action, body)| Some((action, new_state(body)?))) else { return };
        if index == 0 {
            return self.add(action).remark("its state comes from no snapshot".into());
        }
        self.add(action).remark("its state comes from this snapshot".into());
        // An installed snapshot comes from its sender, and a recovered one from the node itself.
        let maker = self.turns.sender(self.turns.deciding_turn(action.turn, 0)).map_or(node, |send| send.node);
        let is_it = |body: &Body| matches!(body, Body::Snapshot { index: last, .. } if *last == index);
        if let Some((snapshot, _)) = self.turns.notes(maker).find(|(_, body)| is_it(body)) {
            self.add(snapshot);
        }
    }

    /// Adds the start of the last sync that a node has finished.
    pub(super) fn trace_sync(&mut self, node: NodeId) {
        let ended = self.turns.all.iter().rev().filter(|turn| turn.node == node).find_map(|turn| match turn.input {
            Input::Synced(sync) => sync,
            _ => None,
        });
        if let Some(sync) = ended.map(|sync| &self.turns.actions[sync]) {
            self.add(sync).remark(sync.before.to_string());
        }
    }

    /// Adds the last turn in which a node got a request of a client.
    pub(super) fn trace_request(&mut self, node: NodeId, client: ClientId) {
        let is_it =
            |turn: &Turn<'_>| turn.node == node && matches!(turn.input, Input::Request(from, _) if from == client);
        if let Some(turn) = self.turns.all.iter().rposition(is_it) {
            self.add_turn(turn);
        }
    }
}
