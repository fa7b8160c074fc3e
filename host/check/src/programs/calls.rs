//! Withdraws the violations that a missing system call can have caused.
//!
//! The simulated machine lacks some calls. For example, `sync(2)` does nothing there. A server that relies on it loses
//! data in a crash, but would not on Linux. Such a run has no result.

use crate::{Ruling, Status};
use raftbox_event::{Endpoint, EventNumber, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::host_line::UnsupportedCall;
use std::collections::BTreeSet;

#[derive(Clone, Debug, Default)]
pub(super) struct UnsupportedCalls {
    pub(super) names: BTreeSet<String>,
    /// The event and the machine of the first `sync`. On Linux that call cannot fail, so a program cannot notice that
    /// it did nothing.
    first_sync: Option<(EventNumber, NodeId)>,
    first_crash_after_sync: Option<EventNumber>,
}

impl UnsupportedCalls {
    pub(super) fn add(&mut self, event: EventNumber, node: NodeId, call: UnsupportedCall<'_>) {
        if call.name == "sync" {
            self.first_sync.get_or_insert((event, node));
        }
        self.names.insert(call.to_string());
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        if observed.is_crash() && self.first_sync.is_some() {
            self.first_crash_after_sync.get_or_insert(observed.number());
        }
    }

    /// A rule on the *facts* that Raft nodes report sees at once that data was not synced. Any other rule can notice
    /// that only after a crash.
    pub(super) fn withdraw_if_caused_by_sync(&self, ruling: &mut Ruling) {
        if let Some((event, node)) = self.first_sync
            && let Some(breach) = ruling.breach().filter(|breach| breach.event > event)
            && (breach.is_from_facts() || self.first_crash_after_sync.is_some_and(|crash| crash < breach.event))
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
