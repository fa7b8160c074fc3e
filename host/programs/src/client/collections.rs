//! Chooses the operations on a set, a log, a queue or a lock, and decides what their replies show.
//!
//! Each element and each owner is a number of at least six digits that occurs only once. So the client finds the elements in a reply of any
//! form, among other numbers.

use super::protocol::{Action, Operation, Reply};
use super::workload::{Generator, Outcome, PAUSE};
use super::{RANGE, SERVED_MAX};
use crate::chance::{Chance, Purpose};
use raftbox_scenario::Workload;
use serde_json::{Value, json};

/// The first element of a client, after its first number.
const FIRST: u64 = 100_000;
/// A read returns all elements. So reads become rarer once there are this many.
const ELEMENTS: u64 = 200;

#[derive(Default)]
struct Tally {
    /// The number of operations with a result.
    results: u64,
    count: u64,
    last_reply: String,
}

pub(super) struct Collections {
    kind: Workload,
    chance: Chance,
    /// The first and the last number that was used.
    first: u64,
    newest: u64,
    /// The owners that may hold the lock, each with whether it has certainly acquired it.
    owners: Vec<(u64, bool)>,
    /// One for each of its two operations.
    tallies: [Tally; 2],
    /// Whether a read has shown an element.
    has_seen: bool,
    /// The number of final steps that have succeeded: one of each kind.
    finished: u32,
}

fn elements(reply: &str) -> Vec<u64> {
    let numbers = reply.split(|letter: char| !letter.is_ascii_digit()).filter_map(|digits| digits.parse::<u64>().ok());
    numbers.filter(|number| number / RANGE < SERVED_MAX && number % RANGE > FIRST).collect()
}

impl Collections {
    /// Creates a workload whose values follow `value`.
    pub(super) fn new(kind: Workload, seed: u64, value: u64) -> Self {
        let (chance, first) = (Chance::new(seed, Purpose::Program), value + FIRST);
        Self {
            kind,
            chance,
            first,
            newest: first,
            owners: Vec::new(),
            tallies: Default::default(),
            has_seen: false,
            finished: 0,
        }
    }

    /// Returns the names of its two operations.
    fn names(&self) -> [&'static str; 2] {
        match self.kind {
            Workload::Log => ["append", "read"],
            Workload::Queue => ["enqueue", "dequeue"],
            Workload::Lock => ["acquire", "release"],
            _ => ["add", "read"],
        }
    }

    /// Follows the owners of the lock. An acquisition without a result can happen at any later time.
    fn follow(&mut self, action: Action, reply: &Reply) {
        match (action, reply) {
            (Action::Acquire(owner), Reply::Done | Reply::Unknown) => self.owners.push((owner, *reply == Reply::Done)),
            (Action::Cas(owner, _), Reply::Done) => self.owners.retain(|(other, _)| *other != owner),
            (Action::Cas(owner, _), Reply::Mismatch) => self.owners.retain(|other| *other != (owner, true)),
            _ => {}
        }
    }
}

fn place(action: Action) -> usize {
    usize::from(matches!(action, Action::Read | Action::Cas(..)))
}

impl Generator for Collections {
    fn reseed(&mut self, seed: u64) {
        self.chance = Chance::new(seed, Purpose::User);
    }

    fn text(&self, value: u64) -> String {
        value.to_string()
    }

    fn pause(&mut self, _: bool) -> (u64, bool) {
        (self.chance.within(PAUSE), false)
    }

    fn next(&mut self, is_healed: bool) -> (Operation, Option<u32>) {
        self.newest += 1;
        let (count, new) = (self.newest - self.first, self.newest);
        let action = match (self.kind, self.owners.len() as u64) {
            (Workload::Lock, owners @ 1..) if self.chance.below(2) == 0 => {
                let place = if self.chance.below(2) == 0 { owners - 1 } else { self.chance.below(owners) };
                let (owner, _) = self.owners[usize::try_from(place).expect("it is a place")];
                Action::Cas(owner, owner)
            }
            (Workload::Lock, _) => Action::Acquire(new),
            _ if is_healed && self.finished > 0 => Action::Read,
            (Workload::Queue, _) if !is_healed && self.chance.below(2) == 0 => Action::Read,
            (Workload::Set | Workload::Log, _)
                if !is_healed && self.chance.below(count.max(ELEMENTS)) < ELEMENTS / 4 =>
            {
                Action::Read
            }
            _ => Action::Write(new),
        };
        (Operation { key: 0, action }, is_healed.then_some(self.finished))
    }

    fn entry(&self, Operation { action, .. }: Operation) -> (&'static str, Value) {
        let value = match action {
            Action::Read => Value::Null,
            Action::Write(value) | Action::Acquire(value) | Action::Cas(value, _) => json!(value),
        };
        (self.names()[place(action)], value)
    }

    fn complete(&mut self, operation: Operation, last: Option<u32>, reply: &Reply, text: &str) -> Outcome {
        let (action, (_, argument)) = (operation.action, self.entry(operation));
        self.follow(action, reply);
        let all =
            if let Reply::Value(text) = reply { Some(elements(text.as_deref().unwrap_or_default())) } else { None };
        let (kind, value) = match (reply, &all) {
            (_, Some(all)) if self.kind == Workload::Queue => ("ok", json!(all.first())),
            (_, Some(all)) => ("ok", json!(all)),
            (Reply::Done, _) => ("ok", argument),
            (Reply::Unknown, _) if action != Action::Read || self.kind == Workload::Queue => ("info", argument),
            _ => ("fail", argument),
        };
        let Tally { results, count, last_reply } = &mut self.tallies[place(action)];
        (*results, *count, *last_reply) = (*results + u64::from(kind == "ok"), *count + 1, text.to_owned());
        let has_any = all.is_some_and(|all| !all.is_empty());
        self.has_seen |= has_any;
        let is_step = match self.kind {
            Workload::Lock => kind == "ok" || *reply == Reply::Mismatch,
            // The last step empties the queue.
            Workload::Queue => kind == "ok" && !has_any,
            _ => kind == "ok",
        };
        self.finished += u32::from(last == Some(self.finished) && is_step);
        Outcome { kind, value, has_error: kind != "ok" }
    }

    fn is_done(&self) -> bool {
        self.finished >= 2
    }

    fn awaited(&self) -> &'static str {
        self.names()[usize::from(self.finished > 0 && self.kind != Workload::Lock)]
    }

    fn mistake(&self, error: &str) -> Option<String> {
        let (names, last) = (self.names(), |place: usize| match &self.tallies[place] {
            Tally { count: 0, .. } => format!("last error: {error}"),
            Tally { last_reply, .. } => format!("last reply: {last_reply}"),
        });
        match self.tallies.iter().position(|tally| tally.results == 0) {
            Some(place) => Some(format!("no {} succeeded; {}", names[place], last(place))),
            None => (!self.has_seen && self.kind != Workload::Lock)
                .then(|| format!("no {} found an element; {}", names[1], last(1))),
        }
    }

    fn counts(&self) -> Option<String> {
        let each = self
            .names()
            .into_iter()
            .zip(&self.tallies)
            .map(|(name, Tally { results, count, .. })| format!("{name}: {results} ok of {count}"));
        Some(Vec::from_iter(each).join("; "))
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn elements_stand_out_from_other_numbers() {
        let reply = r#"{"count": 2, "time": 1767225600123456, "items": ["100002", 1100001]}"#;
        assert_eq!(super::elements(reply), [100_002, 1_100_001]);
    }
}
