//! A client's command is executed once, however often it is sent or in the log (thesis, 6.3). Only different results reveal a
//! second execution.
//!
//! A client that gets no answer sends its command again. A node must then return the first result, or refuse. So a command was
//! executed twice if it returned two results, and the first one was an effect: an increment that returned 1 and 2, for example.
//! Either of two sources shows that:
//!
//! - The answers that nodes send to the client.
//! - Notes about applied entries, if an entry is the request itself. A note has only the hash of a result, so the checker compares
//!   it with the results that the command could have.
//!
//! Nothing else is proof, because correct nodes differ there. A refusal is no effect, whatever its hash is. An operation that changed
//! nothing, such as a failed compare-and-set, may be executed again. So may a read, which then returns a newer value. The checker
//! does not notice a second execution with the same result, such as that of a `put`. `state-machine-safety` compares the results
//! of different nodes, so each index is checked once here.
//!
//! - Inconclusive without: an executed command

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::{Breach, Missing, Status};
use crate::Clue;
use hashbrown::HashTable;
use raftbox_abi::client::{Attempt, Operation, Outcome, Reply, Request};
use raftbox_event::sorted::Map;
use raftbox_event::{ClientId, Endpoint, NodeId};
use raftbox_observe::Observed;
use std::collections::BTreeSet;
use std::fmt;

pub(super) const NAME: &str = "exactly-once";
pub(super) const CLAIM: &str = "A repeated command returns its first result";

/// The largest number of results that a hash is compared with.
const RESULTS_MAX: usize = 1 << 16;

/// The longest part of a value in a message, in bytes.
const VALUE_SHOWN: usize = 16;

/// The kinds of commands that return different results when they are executed again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CommandKind {
    Append,
    Increment,
    CompareAndSet,
    /// A `put` or `delete`. Its result is always the same.
    Set,
}

/// The result of a command, as a client sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Returned {
    Length(u64),
    Number(i64),
    Swapped(bool),
}

impl Returned {
    fn of(outcome: &Outcome<'_>) -> Option<Self> {
        match *outcome {
            Outcome::Length(length) => Some(Self::Length(length)),
            Outcome::Number(number) => Some(Self::Number(number)),
            Outcome::Swapped(swapped) => Some(Self::Swapped(swapped)),
            _ => None,
        }
    }

    /// The hash that a note has for this result.
    fn hash(self) -> u64 {
        let mut bytes = Vec::with_capacity(16);
        Reply::Ok(match self {
            Self::Length(length) => Outcome::Length(length),
            Self::Number(number) => Outcome::Number(number),
            Self::Swapped(swapped) => Outcome::Swapped(swapped),
        })
        .encode(&mut bytes);
        raftbox_abi::hash(&bytes)
    }

    fn is_effect(self) -> bool {
        self != Self::Swapped(false)
    }
}

impl fmt::Display for Returned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Length(length) => write!(f, "length {length}"),
            Self::Number(number) => write!(f, "{number}"),
            Self::Swapped(true) => f.write_str("\"swapped\""),
            Self::Swapped(false) => f.write_str("\"not swapped\""),
        }
    }
}

/// A command of a client, and what is known of its executions.
#[derive(Clone, Debug)]
struct ClientCommand {
    client: ClientId,
    operation: u64,
    kind: CommandKind,
    /// Its encoded request, with only the part of a value that a message shows.
    request: Vec<u8>,
    /// The index at which it was first applied with an effect, and the hash of that result.
    applied: Option<(u64, u64)>,
    /// The first effect that a node answered.
    answered: Option<(NodeId, Returned)>,
}

/// Compares the results of repeated commands.
#[derive(Clone, Debug, Default)]
pub(super) struct ExactlyOnce {
    pub(super) finding: Finding,
    commands: Vec<ClientCommand>,
    /// The place of each command, by the hash of its request, and by its client and operation.
    by_hash: HashTable<(u64, usize)>,
    by_name: Map<ClientId, Map<u64, usize>>,
    /// The bytes of all values in requests: no value is longer.
    bytes: u64,
    /// The sums of all negative and of all positive increments.
    least_sum: i64,
    greatest_sum: i64,
    /// Hashes that stand for no result, for example those of refusals.
    others: BTreeSet<u64>,
    /// The last index that was checked.
    highest: u64,
}

impl ExactlyOnce {
    pub(super) fn observe(&mut self, step: &NodeStep, _: &Model) {
        let Transition::Applied { index, command, result, .. } = step.transition else { return };
        if index <= self.highest {
            return;
        }
        self.highest = index;
        let Some(&(_, place)) = self.by_hash.find(command, |(hash, _)| *hash == command) else { return };
        self.finding.examined += 1;
        let ClientCommand { kind, applied, .. } = self.commands[place];
        let Some((before, first)) = applied else {
            self.commands[place].applied = Some((index, result));
            return;
        };
        if first == result {
            return;
        }
        let Some(again) = self.returned(kind, result) else { return };
        match self.returned(kind, first).filter(|first| first.is_effect()) {
            None => self.commands[place].applied = Some((index, result)),
            Some(first) => {
                let command = &self.commands[place];
                self.finding.violated(|| {
                    let what = format!(
                        "{command} was executed twice: it returned {first} at index {before}, and {again} at index {index}"
                    );
                    let breach = Breach::new(NAME, step.moment(), what).with_machine(Endpoint::Client(command.client));
                    let clues = [Clue::Applied(step.node, before), Clue::State(step.node, index)];
                    breach.entry(before).clues(&clues).section("thesis, 6.3")
                });
            }
        }
    }

    /// The result with this hash; `None` if the command cannot return it.
    fn returned(&mut self, kind: CommandKind, hash: u64) -> Option<Returned> {
        if self.others.contains(&hash) {
            return None;
        }
        let is_it = |returned: &Returned| returned.hash() == hash;
        let found = match kind {
            CommandKind::Set => None,
            CommandKind::CompareAndSet => [true, false].map(Returned::Swapped).into_iter().find(is_it),
            CommandKind::Append => (1..=self.bytes).take(RESULTS_MAX).map(Returned::Length).find(is_it),
            CommandKind::Increment => {
                (self.least_sum..=self.greatest_sum).take(RESULTS_MAX).map(Returned::Number).find(is_it)
            }
        };
        if found.is_none() {
            self.others.insert(hash);
        }
        found
    }

    /// A client sends a request. A read is no command, also if it goes through the log.
    pub(super) fn request(&mut self, client: ClientId, operation: u64, body: &[u8]) {
        let Some(request) = Request::decode(body).filter(|request| request.session > 0) else { return };
        let (kind, short) = match request.operation {
            Operation::Append(key, value) => {
                (CommandKind::Append, Operation::Append(key, value.get(..=VALUE_SHOWN).unwrap_or(value)))
            }
            Operation::Increment(..) => (CommandKind::Increment, request.operation),
            Operation::CompareAndSet(key, ..) => (CommandKind::CompareAndSet, Operation::CompareAndSet(key, None, &[])),
            Operation::Put(key, _) => (CommandKind::Set, Operation::Put(key, &[])),
            Operation::Delete(_) => (CommandKind::Set, request.operation),
            _ => return,
        };
        let known = self.by_name.or_default(client);
        if known.contains_key(&operation) {
            return;
        }
        match request.operation {
            Operation::Increment(_, by) if by < 0 => self.least_sum = self.least_sum.saturating_add(by),
            Operation::Increment(_, by) => self.greatest_sum = self.greatest_sum.saturating_add(by),
            Operation::Append(_, value) | Operation::Put(_, value) | Operation::CompareAndSet(_, _, value) => {
                self.bytes += value.len() as u64;
            }
            _ => {}
        }
        let (place, hash) = (self.commands.len(), raftbox_abi::hash(body));
        known.insert(operation, place);
        self.by_hash.entry(hash, |(other, _)| *other == hash, |(other, _)| *other).or_insert((hash, place));
        let mut encoded = Vec::with_capacity(56);
        Request { operation: short, ..request }.encode(&mut encoded);
        self.commands.push(ClientCommand { client, operation, kind, request: encoded, applied: None, answered: None });
    }

    /// A node sends an answer to a client.
    pub(super) fn answer(&mut self, observed: &Observed<'_>, node: NodeId, client: ClientId, name: u64, body: &[u8]) {
        let known = self.by_name.get(&client);
        let Some(&place) = known.and_then(|known| known.get(&Attempt::unpack(name).operation)) else { return };
        let Some(Reply::Ok(outcome)) = Reply::decode(body) else { return };
        self.finding.examined += 1;
        let Some(again) = Returned::of(&outcome) else { return };
        let command = &mut self.commands[place];
        match command.answered {
            None if again.is_effect() => command.answered = Some((node, again)),
            Some((by, first)) if first != again && !self.finding.is_violated() => {
                self.finding.violated(|| {
                    let what = format!(
                        "{command} was executed twice: S{by} answered {first}, and then S{node} answered {again}"
                    );
                    Breach::new(NAME, observed.moment(), what)
                        .with_machine(Endpoint::Client(client))
                        .with([by, node])
                        .clues(&[Clue::State(by, u64::MAX), Clue::State(node, u64::MAX)])
                        .section("thesis, 6.3")
                });
            }
            _ => {}
        }
    }

    pub(super) fn status(&self, _: &Model) -> Status {
        self.finding.status(if self.finding.examined > 0 {
            None
        } else {
            Some(Missing::any("executed command of a client"))
        })
    }
}

/// "Operation 3 of C1 (increment c0 by 1)".
impl fmt::Display for ClientCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "operation {} of C{}", self.operation, self.client)?;
        match Request::decode(&self.request).map(|request| request.operation) {
            Some(Operation::Append(key, value)) => write!(f, " (append {} to {})", shown(value), key.escape_ascii()),
            Some(Operation::Increment(key, by)) => write!(f, " (increment {} by {by})", key.escape_ascii()),
            Some(Operation::CompareAndSet(key, ..)) => write!(f, " (compare and set {})", key.escape_ascii()),
            Some(Operation::Put(key, _)) => write!(f, " (put {})", key.escape_ascii()),
            Some(Operation::Delete(key)) => write!(f, " (delete {})", key.escape_ascii()),
            _ => Ok(()),
        }
    }
}

/// The start of a value, in quotes.
fn shown(value: &[u8]) -> String {
    let start = &value[..value.len().min(VALUE_SHOWN)];
    let more = if start.len() < value.len() { "..." } else { "" };
    format!("\"{}{more}\"", start.escape_ascii())
}
