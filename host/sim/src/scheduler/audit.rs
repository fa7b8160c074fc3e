//! The end of a run: when all is healed and every client has its answers, the auditor reads every key; a little later it is
//! over.
//!
//! The cluster has the time `settle` to recover. The time for the reads grows with their number, and with the speed of links and
//! disks: the run goes on while the auditor gets its answers. If a client waits for an answer until half of `settle` has
//! passed, the auditor begins without it. And the run goes on, within `settle`, until the healed nodes agree; longer only while
//! they send each other much, such as a snapshot over a slow link.

use super::Scheduler;
use super::queue::Item;
use raftbox_event::Micros;

/// How long a run goes on after the last read, so that followers learn what was committed; and where they have to, since only
/// a majority was healed.
const LINGER: [Micros; 2] = [500_000, 2_000_000];

/// A message between nodes with this many bytes carries more than a heartbeat.
pub(super) const MUCH: usize = 4 << 10;

/// The time limit for all this, as a multiple of `settle`.
pub(super) const PATIENCE: Micros = 20;

/// How far the reading of every key has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Audit {
    /// It begins as soon as all is healed and every client has its answers.
    Due,
    /// It goes on; and again after it, if somebody has acted meanwhile.
    Running { again: bool },
    /// It is over.
    Done,
}

impl Scheduler {
    /// Lets the auditor begin, once all is healed and every client has its answers, or has waited long enough for them.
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

    /// Tells whether the healed nodes have settled. The scheduler cannot see that, as it does not read their notes.
    pub fn set_settled(&mut self, settled: bool) {
        self.settled = settled;
    }

    /// Whether the run is over. If it is not, but could be soon, this is asked again.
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
            let progress = if is_read { self.sent_much } else { self.read };
            let patience = progress + self.settle / 4;
            if self.as_0_1_1 || patience <= self.now || self.now >= self.ends_at_most {
                return true;
            }
            self.ends = patience;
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
