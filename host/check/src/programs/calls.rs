//! Withdraws the violations that a missing system call can have caused.
//!
//! The simulated machine lacks some calls, and a program that needs one fails there, but not on Linux. Such a run has
//! no result. Most missing calls return `ENOSYS`, and many programs do without them. So a call is suspect only if a
//! process fails within an election after it, and no process of the run has lived on after the same call:
//!
//! ```text
//! 0.0 s   S1 calls mount, and exits with an error        no result
//!
//! 0.0 s   S1 calls prctl, and runs on
//! 5.0 s   S1 restarts, calls prctl, and panics           a violation
//! ```
//!
//! `sync(2)` cannot return an error, and does nothing. A server that relies on it loses data in a crash.

use crate::{Ruling, Status};
use raftbox_event::{Effect, Endpoint, Event, EventNumber, Micros, NodeId};
use raftbox_observe::host_line::UnsupportedCall;
use raftbox_observe::{EventRef, Observed};
use std::collections::BTreeSet;

/// The first call of a kind by one process.
#[derive(Clone, Debug)]
struct RefusedCall {
    name: String,
    node: NodeId,
    at: Micros,
    /// `None` while the process runs.
    end: Option<ProcessEnd>,
}

#[derive(Clone, Copy, Debug)]
struct ProcessEnd {
    moment: EventRef,
    is_failure: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct UnsupportedCalls {
    pub(super) names: BTreeSet<String>,
    /// All calls but `sync`, in order.
    refused: Vec<RefusedCall>,
    /// The event and the machine of the first `sync`. On Linux that call cannot fail, so a program cannot notice that
    /// it did nothing.
    first_sync: Option<(EventNumber, NodeId)>,
    first_crash_after_sync: Option<EventNumber>,
}

impl UnsupportedCalls {
    pub(super) fn add(&mut self, now: EventRef, node: NodeId, call: UnsupportedCall<'_>) {
        if call.name == "sync" {
            self.first_sync.get_or_insert((now.number(), node));
        } else {
            self.refused.push(RefusedCall { name: call.name.to_owned(), node, at: now.at, end: None });
        }
        self.names.insert(call.to_string());
    }

    /// Processes an event of the machine `node`.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, node: NodeId) {
        if observed.is_crash() && self.first_sync.is_some() {
            self.first_crash_after_sync.get_or_insert(observed.number());
        }

        let is_failure = match *observed.event {
            Event::Effect(Effect::Exited { code, .. }) => code != 0,
            Event::Effect(Effect::Trapped { .. }) => true,
            _ if observed.is_crash() => false,
            _ => return,
        };
        for call in self.refused.iter_mut().filter(|call| call.node == node) {
            call.end.get_or_insert(ProcessEnd { moment: observed.moment(), is_failure });
        }
    }

    /// Withdraws the violations from the first end of a process on that a refused call explains. `now` is the end of
    /// the run.
    pub(super) fn withdraw_if_caused_by_refusal(&self, rulings: &mut [Ruling], now: Micros, election: Micros) {
        let is_survived = |call: &RefusedCall| call.end.map_or(now, |end| end.moment.at) - call.at > election;
        let harmless = BTreeSet::from_iter(self.refused.iter().filter(|call| is_survived(call)).map(|call| &call.name));

        // The last call before a failure is its most likely cause.
        let suspects = self.refused.iter().rev().filter(|call| !harmless.contains(&call.name));
        let failures = suspects.filter_map(|call| Some((call.end.filter(|end| end.is_failure)?.moment.number(), call)));
        let Some((event, call)) = failures.min_by_key(|(event, _)| *event) else { return };

        for ruling in rulings {
            if let Some(breach) = ruling.breach().filter(|breach| breach.event >= event) {
                let why = format!(
                    "{} calls {}, which raftbox does not support. After that, {}",
                    Endpoint::of_node(call.node),
                    call.name,
                    breach.sentence
                );
                ruling.status = Status::Unknown(why);
            }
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
