//! Finds the write that a violation has lost, so that the page can point at it.
//!
//! A write is *promised* when its client gets the acknowledgement. The promise breaks in one of two ways: the logs lose
//! the entry, or a later read returns an older value. The page also shows the same run with correct nodes beside it,
//! and says what happens to that write in each.
//!
//! ```text
//! C1 puts x=1, acknowledged; a new leader overwrites the entry    promised: the put    operation: the put
//! C1 puts x=1, acknowledged; C2 then gets x, and reads 0          promised: the put    operation: the get
//! ```
//!
//! A [`Recording`] has all events of a run, and tables of its operations and entries. A [`View`] is the state of the
//! cluster after one event. A [`FollowedWrite`] identifies a write, so that the page can track its copies.

use super::followed_write::FollowedWrite;
use raftbox_abi::client::{self, Operation as Command, Reply};
use raftbox_event::{ClientId, Effect, Event};
use raftbox_explain::view::client::{Operation, Outcome};
use raftbox_explain::view::{Recording, Tables, View, label};

/// The number of last operations of each client that are searched.
const SEARCHED_MAX: usize = 30;

/// A write that was acknowledged to its client, and the operation that shows that it is lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostWrite {
    /// The write.
    pub promised: FollowedWrite,
    /// The client of the write or of a later read, and the number of the operation.
    pub operation: (ClientId, u64),
}

impl LostWrite {
    /// The newest acknowledged write that the logs have lost in a state of the run. If there is none, a read was stale:
    /// then it is the last write of the key of the newest read.
    #[must_use]
    pub fn of(recording: &Recording, view: &View) -> Option<Self> {
        let event = view.after?.event;
        let tables = recording.tables();
        // raftbox cannot find a write in the log of an ordinary program.
        if tables.programs.is_some() {
            return None;
        }

        match newest_success(tables, event, &|operation| is_lost_write(tables, view, operation)) {
            Some(write) => Some(Self::new(tables, write, write)),
            None => Self::missed_by_newest_read(tables, event),
        }
    }

    /// `witness` is the operation that shows the loss.
    fn new(tables: &Tables, write: &Operation, witness: &Operation) -> Self {
        Self { promised: FollowedWrite::of(&tables.entries, write), operation: (witness.client, witness.number) }
    }

    /// Returns the last put that the newest read should have seen: one of its key, acknowledged before it began.
    fn missed_by_newest_read(tables: &Tables, event: u64) -> Option<Self> {
        let command = |operation: &Operation| tables.entries.command(operation.client, operation.number);
        let key_of_read = |operation: &Operation| match command(operation)? {
            Command::Get(key) | Command::Read(_, key) => Some(key),
            _ => None,
        };
        let read = newest_success(tables, event, &|operation| key_of_read(operation).is_some())?;
        let read_key = key_of_read(read)?;

        let is_earlier_put = |operation: &Operation| match command(operation) {
            Some(Command::Put(key, _)) => key == read_key && has_succeeded(operation, read.asked.event),
            _ => false,
        };
        let put = newest_success(tables, event, &is_earlier_put)?;
        Some(Self::new(tables, put, read))
    }

    /// Says what has become of the operation in a state of this run, or of another one. Returns a sentence, and whether
    /// it breaks the promise.
    #[must_use]
    pub fn fate(&self, recording: &Recording, view: &View) -> Option<(String, bool)> {
        let (client, number) = self.operation;
        let tables = recording.tables();
        let now = view.after?;
        let operation = tables.operations.get(client, number)?;

        if tables.entries.is_write(operation) {
            let write = FollowedWrite::of(&tables.entries, operation);
            let (text, more) = write.sentence(tables, view)?;
            let breaks_promise = has_succeeded(operation, now.event) && write.is_lost(tables, view);
            return Some((format!("{text} {more}"), breaks_promise));
        }

        // The operation is a read.
        let key = label::key(&tables.entries.command(client, number)?);
        let mut breaks_promise = false;
        let sentence = match operation.outcome(now.event) {
            Some((answered, Outcome::Done(value))) => {
                // Without a violation, a read that returns another value has seen a newer write, which is correct.
                let has_violation = tables.violations.iter().any(|violation| violation.moment() <= now);
                breaks_promise = has_violation && !self.has_promised_value(recording, answered.event);
                format!("C{client} reads {key}: {value}.")
            }
            Some(_) => format!("C{client} got no answer, so it read no old value."),
            None => format!("C{client} waits for an answer."),
        };
        Some((sentence, breaks_promise))
    }

    /// Whether the answer in an event has the promised value.
    fn has_promised_value(&self, recording: &Recording, event: u64) -> bool {
        let (client, number) = self.promised.operation;
        let Some(Command::Put(_, value)) = recording.tables().entries.command(client, number) else { return false };
        let Some((_, Event::Effect(Effect::Received { body, .. }))) = recording.event(event) else { return false };
        Reply::decode(body) == Some(Reply::Ok(client::Outcome::Value(Some(value))))
    }

    /// The write as it is in another run.
    #[must_use]
    pub fn promised_in(&self, recording: &Recording) -> Option<FollowedWrite> {
        let (client, number) = self.promised.operation;
        let tables = recording.tables();
        let write = tables.operations.get(client, number)?;
        Some(FollowedWrite::of(&tables.entries, write))
    }
}

/// Returns the last operation to begin among those that have succeeded up to an event, and that meet a condition.
fn newest_success<'a>(tables: &'a Tables, event: u64, is_wanted: &dyn Fn(&Operation) -> bool) -> Option<&'a Operation> {
    let by_client = tables.operations.started(event);
    let recent = by_client.flat_map(|operations| operations.iter().rev().take(SEARCHED_MAX));
    let candidates = recent.filter(|operation| has_succeeded(operation, event) && is_wanted(operation));
    candidates.max_by_key(|operation| operation.asked.event)
}

fn is_lost_write(tables: &Tables, view: &View, operation: &Operation) -> bool {
    tables.entries.is_write(operation) && FollowedWrite::of(&tables.entries, operation).is_lost(tables, view)
}

/// Whether an operation has succeeded up to an event.
fn has_succeeded(operation: &Operation, event: u64) -> bool {
    matches!(operation.outcome(event), Some((_, Outcome::Done(_))))
}
