//! Converts the log indexes in a student's RPCs to those of the paper, where the first entry has index 1.
//!
//! Some students count from 0, and some do so only in some fields. The first `AppendEntries` with an entry shows which:
//!
//! ```text
//! prevLogIndex   its first entry   conclusion
//!  0             term 1            counts from 1, as the paper does
//! -1             term 1            counts from 0: add 1 to each prevLogIndex
//! -1             term 0            counts from 1, and sends its dummy entry 0 too
//! ```
//!
//! A *shift* is the number to add to a field. A [`Tip`] is the last entry of a log, and stands for that log.

use crate::fields::{LabMessage, Meaning, SentEntry};
use crate::logs::Tip;

/// The guess at how one cluster counts its entries.
#[derive(Default)]
pub(super) struct Numbering {
    /// The numbers to add to `prevLogIndex`, `leaderCommit` and `lastLogIndex`. `None` is not known yet.
    prev_shift: Option<i64>,
    commit_shift: i64,
    last_shift: Option<i64>,
    /// The `lastLogIndex` of the first vote request, which stands for an empty log.
    empty_log: Option<i64>,
    /// The `leaderCommit` of the first `AppendEntries`.
    first_commit: Option<i64>,
    /// Whether a command was sent at the index that `Start` has returned, or at which a server has applied it.
    pub(super) is_confirmed: bool,
}

/// Returns the entry with these numbers. Each index below 1 stands for the empty log.
fn tip(index: i64, term: i64) -> Tip {
    match u64::try_from(index) {
        Ok(index @ 1..) => Tip { index, term: term.try_into().unwrap_or(0) },
        _ => Tip::default(),
    }
}

impl Numbering {
    /// Learns the numbering from an `AppendEntries`.
    pub(super) fn learn(&mut self, message: &LabMessage) {
        let first_commit = *self.first_commit.get_or_insert(message.get(Meaning::LeaderCommit).unwrap_or(0));
        // A heartbeat can have an arbitrary `prevLogIndex`, so only a request with entries shows the numbering.
        if self.prev_shift.is_none()
            && let Some(first) = message.entries.first()
        {
            // An entry of term 0 is a dummy, and the entry after it has index 1.
            let is_from_zero = message.get(Meaning::PrevLogIndex) == Some(-1) && first.term > 0;
            self.prev_shift = Some(is_from_zero.into());
            self.commit_shift = (is_from_zero && first_commit == -1).into();
        }
    }

    /// Returns the previous entry that an `AppendEntries` names, and its entries. A dummy before the first entry is
    /// left out.
    pub(super) fn entries<'a>(&self, message: &'a LabMessage) -> (Tip, &'a [SentEntry]) {
        let shift = self.prev_shift.unwrap_or(0);
        let prev = message.get(Meaning::PrevLogIndex).map_or(0, |index| index.saturating_add(shift));
        let prev_term = message.get(Meaning::PrevLogTerm).unwrap_or(0);
        // A negative index means that the entries begin before index 1.
        let dummies = usize::try_from(prev.saturating_neg()).unwrap_or(0);
        (tip(prev, prev_term), message.entries.get(dummies..).unwrap_or_default())
    }

    /// Returns the commit index of an `AppendEntries`.
    pub(super) fn commit(&self, message: &LabMessage) -> u64 {
        let Some(commit) = message.get(Meaning::LeaderCommit) else { return 0 };
        commit.saturating_add(self.commit_shift).try_into().unwrap_or(0)
    }

    /// Returns the highest index that a successful reply surely acknowledges, for a request that ends at `last`.
    ///
    /// Some replies have an index of their own, the `hint`, which can promise fewer entries than the request has.
    pub(super) fn acknowledged(&self, reply: &LabMessage, last: u64) -> u64 {
        let Some(hint) = reply.lowest_index.map(i64::cast_unsigned) else { return last };
        let names_last_entry = hint + self.commit_shift.cast_unsigned() == last;
        // A lower number can be a `matchIndex` or a `nextIndex`, so only the entry before it is certain.
        if hint > last || names_last_entry { last } else { hint - 1 }
    }

    /// Returns the log that a vote request names. The candidate probably has `log`.
    pub(super) fn candidate_log(&mut self, message: &LabMessage, log: Tip) -> Tip {
        let index = message.get(Meaning::LastLogIndex).unwrap_or(0);
        let term = message.get(Meaning::LastLogTerm).unwrap_or(0);
        let empty = *self.empty_log.get_or_insert(index);
        if index == empty && (term <= 0 || log.index == 0) {
            return Tip::default();
        }

        let shifted = |shift: i64| tip(index.saturating_add(shift), term);
        // Usually the index that stands for the empty log gives the shift: -1 means counting from 0. But some Rafts
        // send 0 for the empty log and still count from 0. Use the shift of `prevLogIndex` if only that fits `log`.
        let by_empty = empty.saturating_neg();
        let by_prev = self.prev_shift.unwrap_or(0);
        let shift = if shifted(by_empty) != log && shifted(by_prev) == log { by_prev } else { by_empty };
        shifted(*self.last_shift.get_or_insert(shift))
    }
}
