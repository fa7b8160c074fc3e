//! Follows the failed lookups of names that excuse the exit of a server.
//!
//! A correct server may resolve its peers once at its start, and give up if one is unknown. Docker would start it
//! again, and so does raftbox. A process has this excuse from its own failed lookup, until one election after that
//! name works again.

use raftbox_event::{Cause, Event, FailedLookup, Micros, NodeId, Operation, Resolution};
use raftbox_observe::Observed;
use std::collections::BTreeMap;

/// The word with which Go and Rust both report the error, as in "lookup s2: no such host".
const ERROR_WORD: &str = "lookup";

#[derive(Clone, Debug, Default)]
pub(super) struct Lookups {
    /// The peers that the current process of a machine has failed to look up, by that machine and the peer. Each has
    /// the time since which its name works again.
    failures: BTreeMap<(NodeId, NodeId), Option<Micros>>,
}

impl Lookups {
    /// Processes an event of the machine `node`.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, node: NodeId) {
        match observed.event {
            Event::Effect(effect) if let Some(lookup) = FailedLookup::of(effect) => {
                self.failures.insert((node, lookup.peer), None);
            }
            Event::Cause(Cause::Boot { .. }) => self.failures.retain(|(machine, _), _| *machine != node),
            Event::Cause(Cause::Operate { operation: Operation::Resolves(Resolution::Works), .. }) => {
                for (_, works_since) in self.failures.iter_mut().filter(|((_, peer), _)| *peer == node) {
                    works_since.get_or_insert(observed.at);
                }
            }
            _ => {}
        }
    }

    /// Whether the process of a machine may end now. A panic must name the lookup in its report, because servers go on
    /// after most failed lookups, and a bug can then have any other cause.
    pub(super) fn excuses_exit(&self, node: NodeId, panic: Option<&str>, now: Micros, election: Micros) -> bool {
        let mut own_failures = self.failures.iter().filter(|((machine, _), _)| *machine == node);
        own_failures.any(|(_, works_since)| works_since.is_none_or(|since| now - since <= election))
            && panic
                .is_none_or(|report| crate::reasons::crash_reason(report).is_some_and(|why| why.contains(ERROR_WORD)))
    }
}
