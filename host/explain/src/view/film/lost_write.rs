//! Finds the write that a violation has lost, so that the page can point at it.
//!
//! The page also shows the same run with correct nodes beside it, and says what happens to that write in each.

use super::followed_write::FollowedWrite;
use crate::view::client::{Operation, Outcome};
use crate::view::marker::Kind;
use crate::view::{Recording, View, label};
use raftbox_abi::client::{self, Operation as Command, Reply};
use raftbox_event::{ClientId, Effect, Event};

/// The number of last operations of each client that are searched.
const SEARCHED: usize = 30;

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
        let (event, tables) = (view.after?.event, recording.tables());
        // Nobody knows where programs keep their values.
        if tables.programs.is_some() {
            return None;
        }
        let newest = |fits: &dyn Fn(&Operation) -> bool| {
            let recent = tables.operations.started(event).flat_map(|own| own.iter().rev().take(SEARCHED));
            recent.filter(|one| is_done(one, event) && fits(one)).max_by_key(|one| one.asked.event)
        };
        let write = |operation: &Operation| FollowedWrite::of(&tables.entries, operation);
        if let Some(lost) = newest(&|one| tables.entries.is_write(one) && write(one).is_lost(tables, view)) {
            return Some(Self { promised: write(lost), operation: (lost.client, lost.number) });
        }
        let command = |operation: &Operation| tables.entries.command(operation.client, operation.number);
        let read_key = |operation: &Operation| match command(operation)? {
            Command::Get(key) | Command::Read(_, key) => Some(key),
            _ => None,
        };
        let read = newest(&|operation| read_key(operation).is_some())?;
        let is_earlier_put = |operation: &Operation| {
            matches!(command(operation), Some(Command::Put(key, _)) if Some(key) == read_key(read))
                && is_done(operation, read.asked.event)
        };
        Some(Self { promised: write(newest(&is_earlier_put)?), operation: (read.client, read.number) })
    }

    /// The fate of the operation in a state of this run, or of another one: a sentence, and whether it breaks the promise.
    #[must_use]
    pub fn fate(&self, recording: &Recording, view: &View) -> Option<(String, bool)> {
        let (client, number) = self.operation;
        let (tables, now) = (recording.tables(), view.after?);
        let operation = tables.operations.get(client, number)?;
        if tables.entries.is_write(operation) {
            let write = FollowedWrite::of(&tables.entries, operation);
            let (text, more) = write.sentence(tables, view)?;
            return Some((format!("{text} {more}"), is_done(operation, now.event) && write.is_lost(tables, view)));
        }
        let key = label::key(&tables.entries.command(client, number)?);
        Some(match operation.outcome(now.event) {
            Some((answered, Outcome::Done(value))) => {
                // A run without a violation may have a newer value.
                let is_violated = tables.ticks.of(Kind::Violation).iter().any(|tick| tick.moment <= now);
                (format!("C{client} reads {key}: {value}."), is_violated && !self.is_kept(recording, answered.event))
            }
            Some(_) => (format!("C{client} got no answer, so it read no old value."), false),
            None => (format!("C{client} waits for an answer."), false),
        })
    }

    /// Whether the answer in an event has the promised value.
    fn is_kept(&self, recording: &Recording, event: u64) -> bool {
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
fn is_done(operation: &Operation, event: u64) -> bool {
    matches!(operation.outcome(event), Some((_, Outcome::Done(_))))
}
