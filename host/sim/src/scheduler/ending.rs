//! The end of a run. After healing, once every client has its replies, the auditor reads every key. The run ends shortly after that.
//!
//! The cluster has the time `settle` to recover. The time for the reads depends on their number, and on the speed of links and disks.
//! So the run continues while the auditor gets replies. If a client still waits after half of `settle`, the auditor starts anyway.
//! The run also continues, within `settle`, until the healed nodes agree. It continues longer only while nodes send large messages,
//! such as a snapshot over a slow link.

use super::Scheduler;
use super::queue::Item;
use raftbox_event::{Endpoint, Micros};

/// How long a run continues after the last read, so that followers learn which entries are committed. The second value applies if
/// only a majority was healed, where followers are required to catch up.
const LINGER: [Micros; 2] = [500_000, 2_000_000];

/// How long a run continues after an intervention that follows the fault window.
const AFTERMATH: Micros = 2_000_000;

/// A message between nodes with this many bytes carries more than a heartbeat.
const LARGE_MESSAGE_BYTES: usize = 4 << 10;

/// The time limit for recovery and audit together, as a multiple of `settle`.
const SETTLE_FACTOR_MAX: Micros = 20;

/// The progress of the audit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Audit {
    /// The audit starts after healing, once every client has its replies.
    Due,
    /// The audit is running. `again` means that an intervention happened meanwhile, so the audit must be repeated.
    Running { again: bool },
    /// The audit has finished.
    Done,
}

/// Decides when the audit starts, and when the run ends.
#[derive(Clone, Debug)]
pub(super) struct Ending {
    audit: Audit,
    /// The time that the cluster has to settle.
    settle: Micros,
    /// The earliest end of the run.
    earliest: Micros,
    /// The time at which an incomplete run ends. Progress moves it, until `latest` is reached.
    pub(super) deadline: Micros,
    /// The latest end of the run, however slow the cluster is.
    latest: Micros,
    /// How long the run continues after the last read.
    linger: Micros,
    /// Whether the healed nodes have settled, as far as the checkers know.
    settled: bool,
    /// When the auditor last got a value.
    last_read: Micros,
    /// When a large message was last sent to a node.
    last_large_send: Micros,
    /// Whether the audit always waits for all clients and progress does not move the deadline, as in releases up to 0.1.1.
    pub(super) is_rigid: bool,
    /// Whether the run waits for a member that is still catching up. Releases up to 0.1.4 did not.
    pub(super) awaits_members: bool,
}

impl Ending {
    /// The ending of a run whose faults end at `heals`.
    pub(super) fn new(heals: Micros, settle: Micros, heals_all: bool) -> Self {
        Self {
            audit: Audit::Due,
            settle,
            earliest: 0,
            deadline: heals + settle,
            latest: heals + SETTLE_FACTOR_MAX * settle,
            linger: LINGER[usize::from(!heals_all)],
            settled: true,
            last_read: 0,
            last_large_send: 0,
            is_rigid: false,
            awaits_members: true,
        }
    }

    /// Notes that the auditor got a value.
    pub(super) fn observe_read(&mut self, at: Micros) {
        self.last_read = at;
    }

    /// Notes that a message of this size was sent.
    #[inline]
    pub(super) fn observe_send(&mut self, at: Micros, to: Endpoint, bytes: usize) {
        if bytes >= LARGE_MESSAGE_BYTES && matches!(to, Endpoint::Node(_)) {
            self.last_large_send = at;
        }
    }

    /// The time from which the auditor no longer waits for other clients, if the cluster is healed at `now`.
    pub(super) fn halfway(&self, now: Micros) -> Micros {
        now + self.settle.div_ceil(2)
    }

    /// Starts an audit that is due, if the clients are idle or have had enough time. Returns whether it starts.
    fn start_audit(&mut self, now: Micros, is_idle: impl FnOnce() -> bool) -> bool {
        let is_late = !self.is_rigid && now + self.settle / 2 >= self.deadline;
        let starts = self.audit == Audit::Due && (is_late || is_idle());
        if starts {
            self.audit = Audit::Running { again: false };
        }
        starts
    }

    /// Ends the running audit. Returns the earliest end of the run, or `None` if the audit is due again.
    fn finish_audit(&mut self, now: Micros) -> Option<Micros> {
        if self.audit == (Audit::Running { again: true }) {
            self.audit = Audit::Due;
            return None;
        }
        self.audit = Audit::Done;
        self.earliest = self.earliest.max(now + self.linger);
        Some(self.earliest)
    }

    /// Extends the run for an intervention, and repeats the audit. Returns the times at which to check whether the run is over.
    fn extend(&mut self, now: Micros) -> [Micros; 3] {
        self.earliest = self.earliest.max(now + AFTERMATH);
        self.deadline = self.deadline.max(now + self.settle);
        self.audit = match self.audit {
            Audit::Running { .. } => Audit::Running { again: true },
            Audit::Due | Audit::Done => Audit::Due,
        };
        [self.earliest, self.halfway(now), self.deadline]
    }

    /// Whether every key was read, and the nodes have had time to settle and have done so.
    fn is_complete(&self, now: Micros) -> bool {
        self.audit == Audit::Done && now >= self.earliest && self.settled
    }

    /// Returns the time at which to check an incomplete run again, or `None` if its time is over.
    fn next_check(&mut self, now: Micros) -> Option<Micros> {
        let is_read = self.audit == Audit::Done;
        if now >= self.deadline {
            let progress = if is_read { self.last_large_send } else { self.last_read };
            let extended = progress + self.settle / 4;
            if self.is_rigid || extended <= now || now >= self.latest {
                return None;
            }
            self.deadline = extended;
        }
        Some(if is_read { (now + LINGER[0]).min(self.deadline) } else { self.deadline })
    }
}

impl Scheduler {
    /// Starts the audit after healing, once every client has its replies or has waited long enough.
    pub(super) fn audit(&mut self) {
        if self.healed && self.programs.is_none() && self.ending.start_audit(self.now, || self.workload.is_idle()) {
            self.workload.audit(self.now, &mut self.queue);
        }
    }

    /// Ends the audit if the auditor has read every key.
    pub(super) fn end_audit(&mut self) {
        if matches!(self.ending.audit, Audit::Running { .. }) && self.workload.is_audited() {
            match self.ending.finish_audit(self.now) {
                Some(earliest) => self.end_at(earliest),
                None => self.audit(),
            }
        }
    }

    /// Extends the run for an intervention after healing.
    pub(super) fn extend_run(&mut self) {
        for at in self.ending.extend(self.now) {
            self.end_at(at);
        }
    }

    /// Whether every key was read, so that only the nodes may have to settle.
    #[must_use]
    pub fn has_audited(&self) -> bool {
        self.ending.audit == Audit::Done && !self.ending.is_rigid
    }

    /// Sets whether the healed nodes have settled. The scheduler cannot see that, because it does not read their notes.
    pub fn set_settled(&mut self, settled: bool) {
        self.ending.settled = settled;
    }

    /// Reports that a member is still catching up, so the nodes have not settled.
    pub(crate) fn await_member(&mut self) {
        self.ending.settled &= !self.ending.awaits_members;
    }

    /// Whether the run is over. If not, schedules another check.
    pub(super) fn is_over(&mut self) -> bool {
        let proven = self.starts.proven().min(self.ending.deadline);
        if self.now < proven {
            self.queue.push(proven, Item::End);
            return false;
        }
        let can_wait = !cfg!(target_family = "wasm") && self.now < self.ending.deadline && !self.starts.awaits_setup();
        if can_wait && (self.has_lagging_replica() || self.is_operating()) {
            self.queue.push((self.now + super::replicas::LOOK).min(self.ending.deadline), Item::End);
            return false;
        }
        if self.programs.is_some() || self.ending.is_complete(self.now) {
            return true;
        }
        self.audit();
        let Some(at) = self.ending.next_check(self.now) else { return true };
        self.end_at(at);
        false
    }

    /// Schedules a check whether the run is over.
    pub(super) fn end_at(&mut self, at: Micros) {
        // Programs run until their clients have ended.
        if self.programs.is_none() {
            self.queue.push(at, Item::End);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Micros = 1_000_000;

    /// The faults end after 10 s, and the cluster has 8 s to settle.
    fn ending() -> Ending {
        Ending::new(10 * SECOND, 8 * SECOND, true)
    }

    #[test]
    fn the_auditor_waits_for_clients_for_half_of_settle() {
        assert!(ending().start_audit(10 * SECOND, || true));
        let mut ending = ending();
        assert!(!ending.start_audit(14 * SECOND - 1, || false));
        assert!(ending.start_audit(ending.halfway(10 * SECOND), || false));
        assert!(!ending.start_audit(15 * SECOND, || true), "it runs already");
    }

    #[test]
    fn an_intervention_repeats_the_audit() {
        let mut ending = ending();
        ending.start_audit(10 * SECOND, || true);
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
        old.is_rigid = true;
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
        assert_eq!(next_check(Endpoint::Node(2), LARGE_MESSAGE_BYTES), Some(18 * SECOND + LINGER[0]));
        assert_eq!(next_check(Endpoint::Node(2), LARGE_MESSAGE_BYTES - 1), None);
        assert_eq!(next_check(Endpoint::Client(1), LARGE_MESSAGE_BYTES), None);
    }
}
