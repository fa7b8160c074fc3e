//! Finds the write that a violation has lost, so that the page can point at it.
//!
//! A write is *promised* when its client gets the acknowledgement. The promise breaks in one of two ways: the logs lose
//! the entry, or a later read returns an older value. The page also shows the same run with correct nodes beside it,
//! and says what happens to that write in each.

use super::followed_write::FollowedWrite;
use crate::view::client::{Operation, Outcome};
use crate::view::marker::Kind;
use crate::view::{Recording, View, label};
use raftbox_abi::client::{self, Operation as Command, Reply};
use raftbox_event::{ClientId, Effect, Event};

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

        let newest_success = |fits: &dyn Fn(&Operation) -> bool| {
            let recent = tables.operations.started(event).flat_map(|own| own.iter().rev().take(SEARCHED_MAX));
            recent
                .filter(|operation| has_succeeded(operation, event) && fits(operation))
                .max_by_key(|operation| operation.asked.event)
        };
        let follow = |operation: &Operation| FollowedWrite::of(&tables.entries, operation);

        if let Some(lost) =
            newest_success(&|operation| tables.entries.is_write(operation) && follow(operation).is_lost(tables, view))
        {
            return Some(Self { promised: follow(lost), operation: (lost.client, lost.number) });
        }

        // The logs have all writes, so the newest read must have missed one.
        let command = |operation: &Operation| tables.entries.command(operation.client, operation.number);
        let read_key = |operation: &Operation| match command(operation)? {
            Command::Get(key) | Command::Read(_, key) => Some(key),
            _ => None,
        };
        let read = newest_success(&|operation| read_key(operation).is_some())?;
        let is_earlier_put = |operation: &Operation| {
            matches!(command(operation), Some(Command::Put(key, _)) if Some(key) == read_key(read))
                && has_succeeded(operation, read.asked.event)
        };
        Some(Self { promised: follow(newest_success(&is_earlier_put)?), operation: (read.client, read.number) })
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
            return Some((
                format!("{text} {more}"),
                has_succeeded(operation, now.event) && write.is_lost(tables, view),
            ));
        }

        let key = label::key(&tables.entries.command(client, number)?);
        Some(match operation.outcome(now.event) {
            Some((answered, Outcome::Done(value))) => {
                // A run without a violation may have a newer value.
                let is_violated = tables.ticks.of(Kind::Violation).iter().any(|tick| tick.moment <= now);
                (
                    format!("C{client} reads {key}: {value}."),
                    is_violated && !self.has_promised_value(recording, answered.event),
                )
            }
            Some(_) => (format!("C{client} got no answer, so it read no old value."), false),
            None => (format!("C{client} waits for an answer."), false),
        })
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
        Some(FollowedWrite::of(&recording.tables().entries, recording.tables().operations.get(client, number)?))
    }
}

/// Whether an operation has succeeded up to an event.
fn has_succeeded(operation: &Operation, event: u64) -> bool {
    matches!(operation.outcome(event), Some((_, Outcome::Done(_))))
}
