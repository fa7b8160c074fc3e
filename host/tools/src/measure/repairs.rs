//! Measures the time from a repair to the next operation of a client that succeeds. The meter of each run calls it.
//!
//! A *repair* is a healed link, a restart, the end of a pause, or the end of the *fault window*, when raftbox ends all
//! faults. If several repairs precede one success, the last one counts. A repair does not count if a further fault
//! comes before the success. Each row is one run, with its result on the right:
//!
//! ```text
//! 1 s crash    2 s restart    2.3 s success                              0.3 s
//! 1 s crash    2 s restart    2.1 s cut    4 s heal    4.5 s success     0.5 s
//! 1 s crash    2 s restart    2.1 s cut    3 s success                   none
//! 1 s crash    2 s restart    6 s last attempt, in vain                  more than 4 s
//! ```

use raftbox_event::{Cause, Event, Micros, NodeId, is_server};
use raftbox_observe::Observed;
use std::collections::BTreeSet;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    Fault,
    Repair,
}

/// The time from a repair to the next success.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Recovery {
    pub(super) time: Micros,
    /// Whether the run ended before that success, so that `time` is only a lower bound.
    pub(super) is_open: bool,
}

/// The faults and repairs of a run that its events show.
#[derive(Clone, Default)]
pub(super) struct Repairs {
    /// The faults and repairs, each with its time, in order.
    changes: Vec<(Micros, Change)>,
    /// The servers that have booted. Any further boot is a restart.
    started: BTreeSet<NodeId>,
}

impl Repairs {
    #[inline]
    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        let Event::Cause(cause) = observed.event else { return };
        let change = match *cause {
            Cause::Boot { node, .. } if is_server(node) && !self.started.insert(node) => Change::Repair,
            Cause::Link { up: true, .. } | Cause::Resume { .. } => Change::Repair,
            Cause::Link { up: false, .. } | Cause::Pause { .. } | Cause::Signal { .. } => Change::Fault,
            _ if observed.is_crash() => Change::Fault,
            _ => return,
        };
        self.changes.push((observed.at, change));
    }

    /// Adds the end of the fault window. It also repairs the faults that no event shows, such as a slow link.
    pub(super) fn add_end_of_faults(&mut self, at: Micros) {
        let position = self.changes.partition_point(|(other, _)| *other < at);
        self.changes.insert(position, (at, Change::Repair));
    }

    /// Returns the longest time from a repair to the next of some sorted `successes`.
    ///
    /// A repair without any later success counts up to `last_attempt`, the last time at which a client tried in vain.
    /// A change after that attempt, such as the end of the fault window, does not undo this outage.
    pub(super) fn longest_recovery(&self, successes: &[Micros], last_attempt: Option<Micros>) -> Option<Recovery> {
        let mut longest = None;
        for (index, &(at, _)) in self.changes.iter().enumerate().filter(|(_, (_, change))| *change == Change::Repair) {
            let success = successes.get(successes.partition_point(|success| *success < at));
            let next_change = self.changes.get(index + 1).map(|(at, _)| *at);
            let recovery = match (success, next_change) {
                (Some(success), _) if next_change.is_none_or(|next| *success < next) => {
                    Some(Recovery { time: success - at, is_open: false })
                }
                (None, _) => last_attempt
                    .filter(|attempt| *attempt > at && next_change.is_none_or(|next| *attempt <= next))
                    .map(|attempt| Recovery { time: attempt - at, is_open: true }),
                _ => None,
            };
            longest = longest.max(recovery);
        }
        longest
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Change::{Fault, Repair};

    fn longest(
        changes: &[(Micros, Change)],
        successes: &[Micros],
        last_attempt: Option<Micros>,
    ) -> Option<(Micros, bool)> {
        let repairs = Repairs { changes: changes.to_vec(), ..Repairs::default() };
        repairs.longest_recovery(successes, last_attempt).map(|recovery| (recovery.time, recovery.is_open))
    }

    #[test]
    fn only_the_last_repair_before_a_success_counts() {
        assert_eq!(longest(&[(10, Fault), (20, Repair)], &[5, 23, 30], None), Some((3, false)));
        assert_eq!(longest(&[(20, Repair), (21, Fault), (40, Repair)], &[45], None), Some((5, false)));
        assert_eq!(longest(&[(20, Repair), (21, Fault)], &[30], None), None);
    }

    #[test]
    fn a_repair_without_a_success_is_open_only_if_a_client_still_tries() {
        assert_eq!(longest(&[(20, Repair)], &[5], Some(90)), Some((70, true)));
        assert_eq!(longest(&[(20, Repair)], &[5], Some(15)), None);
    }

    #[test]
    fn a_repair_that_no_client_has_tried_does_not_hide_an_outage() {
        assert_eq!(longest(&[(20, Repair), (60, Repair)], &[5], Some(59)), Some((39, true)));
        assert_eq!(longest(&[(20, Repair), (60, Repair)], &[5], Some(70)), Some((10, true)));
        assert_eq!(longest(&[(20, Repair), (30, Fault)], &[5], Some(59)), None);
    }
}
