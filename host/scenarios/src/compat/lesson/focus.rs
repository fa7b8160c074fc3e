//! The key `shows` in a lesson of release 0.1.3: the parts of the cluster that the student should look at in one step.

use crate::mistake::describe_unknown;
use raftbox_event::ClientId;
use std::str::FromStr;

/// The parts of the cluster that a step shows. It always shows the role and the term of each node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[allow(clippy::struct_excessive_bools, reason = "any parts can be shown together")]
pub(super) struct Focus {
    /// The index that is marked in the logs.
    pub(super) entry: Option<u64>,
    /// Whether the first index is marked at which two logs differ.
    pub(super) conflict: bool,
    /// Whether it shows the data of each node.
    pub(super) data: bool,
    /// Whether it shows the voters that each node knows.
    pub(super) members: bool,
    /// The clients whose last request and answer it shows.
    pub(super) clients: Vec<ClientId>,
    /// Whether it shows all clients.
    pub(super) all_clients: bool,
}

const PARTS: [&str; 9] = ["roles", "logs", "entry 3", "conflict", "votes", "data", "members", "clients", "C1"];

impl FromStr for Focus {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut focus = Self::default();
        for part in text.split(',').map(str::trim) {
            match part {
                // Today's figures choose these parts themselves.
                "roles" | "logs" | "votes" => {}
                "conflict" => focus.conflict = true,
                "data" => focus.data = true,
                "members" => focus.members = true,
                "clients" => focus.all_clients = true,
                _ if let Some(Ok(index @ 1..)) = part.strip_prefix("entry ").map(str::parse) => {
                    focus.entry = Some(index);
                }
                _ if let Some(Ok(client @ 1..)) = part.strip_prefix('C').map(str::parse) => focus.clients.push(client),
                _ => return Err(describe_unknown("subject", part, &PARTS)),
            }
        }
        Ok(focus)
    }
}
