//! The rules for state machines, syncs and the requests of clients.

use super::Follower;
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

impl<'t> Follower<'t> {
    /// Returns the last note that shows the state machine of a node at an index.
    fn at_index(&self, node: NodeId, index: u64) -> Option<&'t Action<'t>> {
        let is_it = |body: &Body| match *body {
            Body::Apply { index: last, .. } | Body::Snapshot { index: last, .. } => last == index,
            _ => index > 0 && new_state(body) == Some(index),
        };
        Some(self.turns.notes(node).rfind(|(_, body)| is_it(body))?.0)
    }

    pub(super) fn applied(&mut self, node: NodeId, index: u64) {
        if let Some(action) = self.at_index(node, index) {
            self.tell(action);
        }
    }

    pub(super) fn state(&mut self, node: NodeId, index: u64) {
        let until = self.at_index(node, index).map_or(usize::MAX, |action| action.turn);
        let mut earlier = self.turns.notes(node).rev().filter(|(action, _)| action.turn <= until);
        let Some((action, index)) = earlier.find_map(|(action, body)| Some((action, new_state(body)?))) else { return };
        if index == 0 {
            return self.tell(action).remark("its state comes from no snapshot".into());
        }
        self.tell(action).remark("its state comes from this snapshot".into());
        let maker = self.turns.sender(self.turns.decider(action.turn, 0)).map_or(node, |send| send.node);
        let is_it = |body: &Body| matches!(body, Body::Snapshot { index: last, .. } if *last == index);
        if let Some((snapshot, _)) = self.turns.notes(maker).find(|(_, body)| is_it(body)) {
            self.tell(snapshot);
        }
    }

    pub(super) fn sync(&mut self, node: NodeId) {
        let ended = self.turns.all.iter().rev().filter(|turn| turn.node == node).find_map(|turn| match turn.input {
            Input::Synced(sync) => sync,
            _ => None,
        });
        if let Some(sync) = ended.map(|sync| &self.turns.actions[sync]) {
            self.tell(sync).remark(sync.before.to_string());
        }
    }

    pub(super) fn request(&mut self, node: NodeId, client: ClientId) {
        let is_it =
            |turn: &Turn<'_>| turn.node == node && matches!(turn.input, Input::Request(from, _) if from == client);
        if let Some(turn) = self.turns.all.iter().rposition(is_it) {
            self.turn(turn);
        }
    }
}
