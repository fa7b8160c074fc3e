//! The state that the requests of `[setup]` share with the built-in clients, as an administrator would pass it on.
//!
//! A request can *capture* fields of its reply, such as a token. Some requests must be sent again whenever a server has
//! restarted, for example to unseal it. The state follows from the causes of a run, so no event records it.

use raftbox_event::NodeId;
use std::collections::BTreeMap;

/// Fields of replies, by the names of their placeholders.
pub type Captured = BTreeMap<String, String>;

/// The captured fields, and the servers that wait for requests.
#[derive(Clone, Debug, Default)]
pub struct SetupState {
    /// The last value of each field, from any server.
    latest: Captured,
    by_server: BTreeMap<NodeId, Captured>,
    /// The machines that have booted since a client has last begun to prepare them.
    unprepared: Vec<NodeId>,
}

impl SetupState {
    /// Stores the fields of a server's reply.
    pub fn capture(&mut self, server: NodeId, fields: Captured) {
        self.latest.extend(fields.clone());
        self.by_server.entry(server).or_default().extend(fields);
    }

    /// Returns the fields for a request to a server. Its own have priority, because a token may be valid only there.
    #[must_use]
    pub fn captured_for(&self, server: NodeId) -> Captured {
        let mut fields = self.latest.clone();
        fields.extend(self.by_server.get(&server).cloned().unwrap_or_default());
        fields
    }

    /// Records that a machine has booted.
    pub fn record_boot(&mut self, node: NodeId) {
        if !self.unprepared.contains(&node) {
            self.unprepared.push(node);
        }
    }

    /// Returns whether a server has booted since the last call. The caller must then prepare it.
    pub fn take_boot(&mut self, server: NodeId) -> bool {
        let has_booted = self.unprepared.contains(&server);
        self.unprepared.retain(|node| *node != server);
        has_booted
    }
}
