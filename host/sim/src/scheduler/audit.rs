//! The end of a run. After healing, once every client has its replies, the auditor reads every key. The run ends shortly after that.
//!
//! The cluster has the time `settle` to recover. The time for the reads depends on their number, and on the speed of links and disks.
//! So the run continues while the auditor gets replies. If a client still waits after half of `settle`, the auditor starts anyway.
//! The run also continues, within `settle`, until the healed nodes agree. It continues longer only while nodes send large messages,
//! such as a snapshot over a slow link.

use super::Scheduler;
use super::queue::Item;
use raftbox_event::Micros;

/// How long a run continues after the last read, so that followers learn which entries are committed. The second value applies if
/// only a majority was healed, where followers are required to catch up.
const LINGER: [Micros; 2] = [500_000, 2_000_000];

/// A message between nodes with this many bytes carries more than a heartbeat.
pub(super) const LARGE_MESSAGE_BYTES: usize = 4 << 10;

/// The time limit for recovery and audit together, as a multiple of `settle`.
pub(super) const SETTLE_FACTOR_MAX: Micros = 20;

/// The progress of the audit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Audit {
    /// The audit starts after healing, once every client has its replies.
    Due,
    /// The audit is running. `again` means that an intervention happened meanwhile, so the audit must be repeated.
    Running { again: bool },
    /// The audit has finished.
    Done,
}

impl Scheduler {
    /// Starts the audit after healing, once every client has its replies or has waited long enough.
    pub(super) fn audit(&mut self) {
        if self.programs.is_some() {
            return;
        }
        let is_late = !self.as_0_1_1 && self.now + self.settle / 2 >= self.ends;
        if self.healed && self.audited == Audit::Due && (self.workload.is_idle() || is_late) {
            self.audited = Audit::Running { again: false };
            self.workload.audit(self.now, &mut self.queue);
        }
    }

    /// The auditor has read every key.
    pub(super) fn audit_ends(&mut self, again: bool) {
        if again {
            self.audited = Audit::Due;
            self.audit();
        } else {
            self.audited = Audit::Done;
            self.lasts = self.lasts.max(self.now + LINGER[usize::from(self.nodes_to_heal.len() < self.nodes.len())]);
            self.end_at(self.lasts);
        }
    }

    /// Whether every key was read, so that only the nodes may have to settle.
    #[must_use]
    pub fn has_audited(&self) -> bool {
        self.audited == Audit::Done && !self.as_0_1_1
    }

    /// Sets whether the healed nodes have settled. The scheduler cannot see that, because it does not read their notes.
    pub fn set_settled(&mut self, settled: bool) {
        self.settled = settled;
    }

    /// Whether the run is over. If not, schedules another check.
    pub(super) fn is_over(&mut self) -> bool {
        if self.programs.is_some() {
            return true;
        }
        let is_read = self.audited == Audit::Done;
        if is_read && self.now >= self.lasts && self.settled {
            return true;
        }
        self.audit();
        if self.now >= self.ends {
            let progress = if is_read { self.last_large_send } else { self.read };
            let extended = progress + self.settle / 4;
            if self.as_0_1_1 || extended <= self.now || self.now >= self.ends_at_most {
                return true;
            }
            self.ends = extended;
        }
        if is_read {
            self.end_at((self.now + LINGER[0]).min(self.ends));
        } else {
            self.end_at(self.ends);
        }
        false
    }

    pub(super) fn end_at(&mut self, at: Micros) {
        // Programs run until their clients have ended.
        if self.programs.is_none() {
            self.queue.push(at, Item::End);
        }
    }
}
