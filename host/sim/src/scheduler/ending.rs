//! Decides when the audit starts, and when a run of *guests*, the Raft nodes written for raftbox, ends.
//!
//! After the faults, the cluster is healed and has the time `settle` to recover. Once every client has its replies, a
//! last client reads every key: that is the *audit*. If a client still waits after half of `settle`, the audit starts
//! anyway. The run ends shortly after the audit, as soon as the healed nodes have *settled*, which the checkers decide.
//!
//! A slow cluster is not a broken one. So progress moves the deadline: first the auditor's reads, and after the audit
//! large messages, such as a snapshot over a slow link. With faults until 10 s, and a `settle` of 8 s:
//!
//! ```text
//! 14 s     the audit starts at the latest
//! 18 s     the deadline. The last read was at 17.5 s, so it moves to 17.5 + 8/4 = 19.5 s
//! 18.2 s   the auditor has read every key
//! 18.7 s   the run ends, if the nodes have settled
//! 170 s    the deadline would not move any more
//! ```
//!
//! This part only computes times. The scheduler queues a check for each one, and then asks again.

use crate::compat::quirks::Quirks;
use raftbox_event::{Endpoint, Micros};

/// How long a run continues after the last read, so that followers learn which entries are committed.
const LINGER: Micros = 500_000;
/// The same time if only a majority was healed. Its followers are required to catch up.
const LINGER_WITH_MAJORITY: Micros = 2_000_000;
/// The time between two checks whether the nodes have settled.
const SETTLED_CHECK_INTERVAL: Micros = 500_000;
/// How long a run continues after a person has intervened in the healed cluster.
const AFTER_INTERVENTION: Micros = 2_000_000;
/// A message between nodes with this many bytes carries more than a heartbeat.
const LARGE_MESSAGE_BYTES: usize = 4 << 10;
/// The time limit for recovery and audit together, as a multiple of `settle`.
const SETTLE_FACTOR_MAX: Micros = 20;

/// The progress of the audit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Audit {
    Pending,
    Running,
    /// It is running, but a person has intervened meanwhile, so it must be repeated.
    Outdated,
    Done,
}

#[derive(Clone, Debug)]
pub(super) struct Ending {
    audit: Audit,
    /// Whether the healed nodes have settled, as far as the checkers know.
    have_nodes_settled: bool,
    /// The time that the cluster has to recover.
    settle: Micros,
    /// How long the run continues after the last read.
    linger: Micros,

    earliest_end: Micros,
    /// The time at which an incomplete run ends, unless it makes progress.
    deadline: Micros,
    /// The time from which progress no longer moves the deadline.
    hard_deadline: Micros,

    last_read_at: Micros,
    last_large_send_at: Micros,
    quirks: Quirks,
}

impl Ending {
    /// Creates the ending of a run whose faults end at `heals_at`, for all nodes or only for a majority.
    pub(super) fn new(heals_at: Micros, settle: Micros, heals_all: bool, quirks: Quirks) -> Self {
        Self {
            audit: Audit::Pending,
            have_nodes_settled: true,
            settle,
            linger: if heals_all { LINGER } else { LINGER_WITH_MAJORITY },
            earliest_end: 0,
            deadline: heals_at + settle,
            hard_deadline: heals_at + SETTLE_FACTOR_MAX * settle,
            last_read_at: 0,
            last_large_send_at: 0,
            quirks,
        }
    }

    pub(super) fn deadline(&self) -> Micros {
        self.deadline
    }

    /// Records that the auditor got a value.
    pub(super) fn observe_read(&mut self, at: Micros) {
        self.last_read_at = at;
    }

    #[inline]
    pub(super) fn observe_send(&mut self, at: Micros, to: Endpoint, size: usize) {
        if size >= LARGE_MESSAGE_BYTES && matches!(to, Endpoint::Node(_)) {
            self.last_large_send_at = at;
        }
    }

    pub(super) fn set_settled(&mut self, have_settled: bool) {
        self.have_nodes_settled = have_settled;
    }

    pub(super) fn observe_lagging_member(&mut self) {
        if !self.quirks.ignores_lagging_members {
            self.have_nodes_settled = false;
        }
    }

    /// Returns the time from which the auditor no longer waits for other clients.
    pub(super) fn latest_audit_start(&self, healed_at: Micros) -> Micros {
        healed_at + self.settle.div_ceil(2)
    }

    /// Starts a pending audit, if the clients are idle or have had enough time. Returns whether it starts.
    pub(super) fn start_audit(&mut self, now: Micros, are_clients_idle: impl FnOnce() -> bool) -> bool {
        let is_late = !self.quirks.has_fixed_deadline && now + self.settle / 2 >= self.deadline;
        let starts = self.audit == Audit::Pending && (is_late || are_clients_idle());
        if starts {
            self.audit = Audit::Running;
        }
        starts
    }

    pub(super) fn is_auditing(&self) -> bool {
        matches!(self.audit, Audit::Running | Audit::Outdated)
    }

    /// Ends the running audit. Returns the earliest end of the run, or `None` if the audit must be repeated.
    pub(super) fn finish_audit(&mut self, now: Micros) -> Option<Micros> {
        if self.audit == Audit::Outdated {
            self.audit = Audit::Pending;
            return None;
        }
        self.audit = Audit::Done;
        self.earliest_end = self.earliest_end.max(now + self.linger);
        Some(self.earliest_end)
    }

    /// Whether the audit is done, and the end of the run depends on whether the nodes have settled.
    pub(super) fn waits_only_for_nodes(&self) -> bool {
        self.audit == Audit::Done && !self.quirks.has_fixed_deadline
    }

    /// Extends the run for an intervention, and repeats the audit. Returns the times of the checks that this needs.
    pub(super) fn extend(&mut self, now: Micros) -> [Micros; 3] {
        self.earliest_end = self.earliest_end.max(now + AFTER_INTERVENTION);
        self.deadline = self.deadline.max(now + self.settle);
        self.audit = if self.is_auditing() { Audit::Outdated } else { Audit::Pending };
        [self.earliest_end, self.latest_audit_start(now), self.deadline]
    }

    /// Whether every key was read, and the nodes have had time to settle and have done so.
    pub(super) fn is_complete(&self, now: Micros) -> bool {
        self.audit == Audit::Done && now >= self.earliest_end && self.have_nodes_settled
    }

    /// Returns the time at which to check an incomplete run again, or `None` if its time is over.
    pub(super) fn next_check(&mut self, now: Micros) -> Option<Micros> {
        let is_audited = self.audit == Audit::Done;
        if now >= self.deadline {
            let last_progress_at = if is_audited { self.last_large_send_at } else { self.last_read_at };
            let new_deadline = last_progress_at + self.settle / 4;
            if self.quirks.has_fixed_deadline || new_deadline <= now || now >= self.hard_deadline {
                return None;
            }
            self.deadline = new_deadline;
        }

        // The end of the audit schedules a check of its own. No event does so when the nodes settle, so poll for that.
        Some(if is_audited { (now + SETTLED_CHECK_INTERVAL).min(self.deadline) } else { self.deadline })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Micros = 1_000_000;

    /// The faults end after 10 s, and the cluster has 8 s to settle.
    fn ending() -> Ending {
        Ending::new(10 * SECOND, 8 * SECOND, true, Quirks::NONE)
    }

    #[test]
    fn the_auditor_waits_for_clients_for_half_of_settle() {
        assert!(ending().start_audit(10 * SECOND, || true));
        let mut ending = ending();
        assert!(!ending.start_audit(14 * SECOND - 1, || false));
        assert!(ending.start_audit(ending.latest_audit_start(10 * SECOND), || false));
        assert!(!ending.start_audit(15 * SECOND, || true), "it runs already");
    }

    #[test]
    fn an_intervention_repeats_the_audit() {
        let mut ending = ending();
        ending.start_audit(10 * SECOND, || true);
        // These are the earliest end, the latest start of the audit, and the deadline.
        assert_eq!(ending.extend(11 * SECOND), [13, 15, 19].map(|seconds| seconds * SECOND));
        assert_eq!(ending.finish_audit(12 * SECOND), None);
        assert!(ending.start_audit(12 * SECOND, || true));
        assert_eq!(ending.finish_audit(12 * SECOND), Some(13 * SECOND));
        assert!(!ending.is_complete(13 * SECOND - 1) && ending.is_complete(13 * SECOND));
    }

    #[test]
    fn reads_move_the_deadline_up_to_a_limit() {
        assert_eq!(ending().next_check(18 * SECOND), None);
        let (mut ending, mut now) = (ending(), 18 * SECOND);
        ending.observe_read(now);
        let mut old = ending.clone();
        old.quirks.has_fixed_deadline = true;
        assert_eq!(old.next_check(now), None);
        while let Some(next) = ending.next_check(now) {
            now = next;
            ending.observe_read(now);
        }
        assert_eq!(now, 170 * SECOND);
    }

    #[test]
    fn after_the_audit_only_large_messages_to_nodes_move_the_deadline() {
        let next_check = |to, bytes| {
            let mut ending = ending();
            ending.start_audit(10 * SECOND, || true);
            ending.finish_audit(11 * SECOND);
            ending.observe_send(17 * SECOND, to, bytes);
            ending.next_check(18 * SECOND)
        };
        assert_eq!(next_check(Endpoint::Node(2), LARGE_MESSAGE_BYTES), Some(18 * SECOND + SETTLED_CHECK_INTERVAL));
        assert_eq!(next_check(Endpoint::Node(2), LARGE_MESSAGE_BYTES - 1), None);
        assert_eq!(next_check(Endpoint::Client(1), LARGE_MESSAGE_BYTES), None);
    }
}
