//! Follows the system calls of programs that the simulated machine lacks.

use crate::{Ruling, Status};
use raftbox_event::{Endpoint, NodeId};
use std::collections::BTreeSet;

#[derive(Clone, Debug, Default)]
pub(super) struct UnsupportedCalls {
    pub(super) names: BTreeSet<String>,
    /// The event and the machine of the first `sync`. On Linux that call cannot fail, so a program cannot notice that it did nothing.
    first_sync: Option<(u64, NodeId)>,
}

impl UnsupportedCalls {
    /// Takes the host's line about a call, which begins with its name.
    pub(super) fn add(&mut self, event: u64, node: NodeId, description: &str) {
        let name = description.split(',').next().unwrap_or_default();
        if name.split(' ').next() == Some("sync") {
            self.first_sync.get_or_insert((event, node));
        }
        self.names.insert(name.to_owned());
    }

    /// Takes back a violation that raftbox itself can have caused.
    pub(super) fn qualify(&self, ruling: &mut Ruling) {
        if let Some((event, node)) = self.first_sync
            && let Some(breach) = ruling.breach().filter(|breach| breach.event > event)
        {
            let why = format!(
                "{} calls sync, which saves nothing in raftbox; use fsync. Without it, {}",
                Endpoint::of_node(node),
                breach.sentence
            );
            ruling.status = Status::Unknown(why);
        }
    }
}
