//! A client's command is executed once, even if the client retries it or the log has it twice (thesis, 6.3). raftbox
//! notices a second execution only if it gives a different result.
//!
//! A client that gets no answer sends its command again. A node must then return the first result, or refuse. So a
//! command was executed twice if it returned two results, and the first execution had an effect. `Checkers` pass on two
//! sources, and either can show that:
//!
//! - The answers that nodes send to the client.
//! - The *notes* in which nodes report applied entries, if an entry is the request itself. A note has only the hashes
//!   of the command and of its result. So the checker tries each result that the command could have.
//!
//! ```text
//! C1 requests "increment c0 by 1", and C2 "increment c0 by 4". So the checker tries the results 0 to 5.
//! index 7 applies C1's request with the result hash h1
//! index 8 applies it with h2   no number has that hash, so it may be a refusal
//! index 9 applies it with h3   h1 is the hash of 1, and h3 that of 2: a violation
//! ```
//!
//! Nothing else is proof, because correct nodes differ there. A refusal is no effect, whatever its hash is. An
//! operation that changed nothing, such as a failed compare-and-set, may be executed again. So may a read, which then
//! returns a newer value. The checker does not notice a second execution with the same result, such as that of a `put`.
//! `state-machine-safety` compares the results of different nodes, so each index is checked once here.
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
const QUOTE_BYTES_MAX: usize = 16;

/// The initial capacities for an encoded reply and an abridged request, in bytes.
const REPLY_CAPACITY: usize = 16;
const REQUEST_CAPACITY: usize = 56;

/// In a clue, this stands for the state of a node after all its entries.
const LATEST_INDEX: u64 = u64::MAX;

/// The kind of a command. It decides which results the command can have.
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
enum CommandResult {
    Length(u64),
    Number(i64),
    Swapped(bool),
}

impl CommandResult {
    fn from_outcome(outcome: &Outcome<'_>) -> Option<Self> {
        match *outcome {
            Outcome::Length(length) => Some(Self::Length(length)),
            Outcome::Number(number) => Some(Self::Number(number)),
            Outcome::Swapped(swapped) => Some(Self::Swapped(swapped)),
            _ => None,
        }
    }

    /// The hash that a note has for this result.
    fn hash(self) -> u64 {
        let outcome = match self {
            Self::Length(length) => Outcome::Length(length),
            Self::Number(number) => Outcome::Number(number),
            Self::Swapped(swapped) => Outcome::Swapped(swapped),
        };
        let mut bytes = Vec::with_capacity(REPLY_CAPACITY);
        Reply::Ok(outcome).encode(&mut bytes);
        raftbox_abi::hash(&bytes)
    }

    fn shows_effect(self) -> bool {
        self != Self::Swapped(false)
    }
}

impl fmt::Display for CommandResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Length(length) => write!(f, "length {length}"),
            Self::Number(number) => write!(f, "{number}"),
            Self::Swapped(true) => f.write_str("\"swapped\""),
            Self::Swapped(false) => f.write_str("\"not swapped\""),
        }
    }
}

/// An applied entry with a command.
#[derive(Clone, Copy, Debug)]
struct Application {
    index: u64,
    result_hash: u64,
}

/// An answer that a node has sent.
#[derive(Clone, Copy, Debug)]
struct SentAnswer {
    node: NodeId,
    result: CommandResult,
}

/// A command of a client, and what is known of its executions.
#[derive(Clone, Debug)]
struct ClientCommand {
    client: ClientId,
    operation: u64,
    kind: CommandKind,
    /// Its encoded request, with only the part of a value that a message shows.
    request: Vec<u8>,
    /// Its first application. A later one replaces that if it turns out to have had no effect.
    first_application: Option<Application>,
    /// The first answer that showed an effect.
    first_answer: Option<SentAnswer>,
}

/// Finds a result by its hash. The requests so far bound the results that are worth a try.
#[derive(Clone, Debug, Default)]
struct PossibleResults {
    /// The bytes of all values in requests: no value is longer.
    length_max: u64,
    /// The sum of all negative increments.
    counter_min: i64,
    /// The sum of all positive increments.
    counter_max: i64,
    /// Hashes for which a search has found no result, for example those of refusals.
    unknown_hashes: BTreeSet<u64>,
}

impl PossibleResults {
    /// Widens the bounds for a new command.
    fn widen(&mut self, operation: &Operation<'_>) {
        match *operation {
            Operation::Increment(_, by) if by < 0 => self.counter_min = self.counter_min.saturating_add(by),
            Operation::Increment(_, by) => self.counter_max = self.counter_max.saturating_add(by),
            Operation::Append(_, value) | Operation::Put(_, value) | Operation::CompareAndSet(_, _, value) => {
                self.length_max += value.len() as u64;
            }
            _ => {}
        }
    }

    /// Returns the result with this hash, if a command of this kind can have it.
    fn find(&mut self, kind: CommandKind, hash: u64) -> Option<CommandResult> {
        if self.unknown_hashes.contains(&hash) {
            return None;
        }

        let has_hash = |result: &CommandResult| result.hash() == hash;
        let found = match kind {
            CommandKind::Set => None,
            CommandKind::CompareAndSet => [true, false].map(CommandResult::Swapped).into_iter().find(has_hash),
            CommandKind::Append => (1..=self.length_max).take(RESULTS_MAX).map(CommandResult::Length).find(has_hash),
            CommandKind::Increment => {
                (self.counter_min..=self.counter_max).take(RESULTS_MAX).map(CommandResult::Number).find(has_hash)
            }
        };
        if found.is_none() {
            self.unknown_hashes.insert(hash);
        }
        found
    }
}

/// Compares the results of repeated commands.
#[derive(Clone, Debug, Default)]
pub(super) struct ExactlyOnce {
    /// The first violation, and the number of examined executions.
    pub(super) finding: Finding,
    commands: Vec<ClientCommand>,
    /// The hash of each request, with its index in `commands`.
    by_hash: HashTable<(u64, usize)>,
    /// The index in `commands`, by client and number of the operation.
    by_operation: Map<ClientId, Map<u64, usize>>,
    possible_results: PossibleResults,
    /// The last index of the log that was checked.
    checked_to: u64,
}

impl ExactlyOnce {
    /// Checks an entry when the first node applies it.
    pub(super) fn observe(&mut self, step: &NodeStep, _: &Model) {
        let Transition::Applied { index, command: request_hash, result: result_hash, .. } = step.transition else {
            return;
        };
        if index <= self.checked_to {
            return;
        }
        self.checked_to = index;

        let Some(&(_, command_index)) = self.by_hash.find(request_hash, |(hash, _)| *hash == request_hash) else {
            return;
        };
        self.finding.examined += 1;
        let command = &mut self.commands[command_index];
        let application = Application { index, result_hash };
        let first = *command.first_application.get_or_insert(application);
        if first.result_hash == result_hash {
            return;
        }

        // The hashes differ. That is a violation only if both are results, and the first one shows an effect.
        let Some(result) = self.possible_results.find(command.kind, result_hash) else { return };
        let first_result = self.possible_results.find(command.kind, first.result_hash);
        let Some(first_result) = first_result.filter(|result| result.shows_effect()) else {
            command.first_application = Some(application);
            return;
        };

        self.finding.record_violation(|| {
            let results = format!("{first_result} at index {}, and {result} at index {index}", first.index);
            Breach::new(NAME, step.moment(), format!("{command} was executed twice: it returned {results}"))
                .involving_machine(Endpoint::Client(command.client))
                .entry(first.index)
                .clues(&[Clue::Applied(step.node, first.index), Clue::State(step.node, index)])
                .section("thesis, 6.3")
        });
    }

    /// Records the command in a request that a client sends.
    pub(super) fn on_request(&mut self, client: ClientId, operation: u64, body: &[u8]) {
        // Without a session, a node cannot recognise a repeated command.
        let Some(request) = Request::decode(body).filter(|request| request.session > 0) else { return };
        let Some((kind, abridged)) = classify_and_abridge(request.operation) else { return };
        let known_operations = self.by_operation.or_default(client);
        if known_operations.contains_key(&operation) {
            return;
        }
        self.possible_results.widen(&request.operation);

        let command_index = self.commands.len();
        let hash = raftbox_abi::hash(body);
        known_operations.insert(operation, command_index);
        self.by_hash.entry(hash, |(other, _)| *other == hash, |(other, _)| *other).or_insert((hash, command_index));

        let mut encoded = Vec::with_capacity(REQUEST_CAPACITY);
        Request { operation: abridged, ..request }.encode(&mut encoded);
        self.commands.push(ClientCommand {
            client,
            operation,
            kind,
            request: encoded,
            first_application: None,
            first_answer: None,
        });
    }

    /// Checks an answer that a node sends to a client. `attempt` is a packed [`Attempt`].
    pub(super) fn on_answer(
        &mut self,
        observed: &Observed<'_>,
        node: NodeId,
        client: ClientId,
        attempt: u64,
        body: &[u8],
    ) {
        let Some(known_operations) = self.by_operation.get(&client) else { return };
        let Some(&command_index) = known_operations.get(&Attempt::unpack(attempt).operation) else { return };
        let Some(Reply::Ok(outcome)) = Reply::decode(body) else { return };
        self.finding.examined += 1;

        let Some(result) = CommandResult::from_outcome(&outcome) else { return };
        let command = &mut self.commands[command_index];
        let Some(first) = command.first_answer else {
            if result.shows_effect() {
                command.first_answer = Some(SentAnswer { node, result });
            }
            return;
        };

        if first.result != result && !self.finding.is_violated() {
            self.finding.record_violation(|| {
                let answers = format!("S{} answered {}, and then S{node} answered {result}", first.node, first.result);
                Breach::new(NAME, observed.moment(), format!("{command} was executed twice: {answers}"))
                    .involving_machine(Endpoint::Client(client))
                    .involving([first.node, node])
                    .clues(&[Clue::State(first.node, LATEST_INDEX), Clue::State(node, LATEST_INDEX)])
                    .section("thesis, 6.3")
            });
        }
    }

    pub(super) fn status(&self, _: &Model) -> Status {
        let has_evidence = self.finding.examined > 0;
        let missing = if has_evidence { None } else { Some(Missing::any("executed command of a client")) };
        self.finding.status(missing)
    }
}

/// Returns the kind of a command, and the command with only the parts that a message shows. A read is no command, even
/// if it goes through the log.
fn classify_and_abridge(operation: Operation<'_>) -> Option<(CommandKind, Operation<'_>)> {
    Some(match operation {
        Operation::Append(key, value) => {
            // One more byte tells `quote_start` that the value goes on.
            let start = value.get(..=QUOTE_BYTES_MAX).unwrap_or(value);
            (CommandKind::Append, Operation::Append(key, start))
        }
        Operation::Increment(..) => (CommandKind::Increment, operation),
        Operation::CompareAndSet(key, ..) => (CommandKind::CompareAndSet, Operation::CompareAndSet(key, None, &[])),
        Operation::Put(key, _) => (CommandKind::Set, Operation::Put(key, &[])),
        Operation::Delete(_) => (CommandKind::Set, operation),
        _ => return None,
    })
}

/// Writes, for example, "operation 3 of C1 (increment c0 by 1)".
impl fmt::Display for ClientCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "operation {} of C{}", self.operation, self.client)?;
        match Request::decode(&self.request).map(|request| request.operation) {
            Some(Operation::Append(key, value)) => {
                write!(f, " (append {} to {})", quote_start(value), key.escape_ascii())
            }
            Some(Operation::Increment(key, by)) => write!(f, " (increment {} by {by})", key.escape_ascii()),
            Some(Operation::CompareAndSet(key, ..)) => write!(f, " (compare and set {})", key.escape_ascii()),
            Some(Operation::Put(key, _)) => write!(f, " (put {})", key.escape_ascii()),
            Some(Operation::Delete(key)) => write!(f, " (delete {})", key.escape_ascii()),
            _ => Ok(()),
        }
    }
}

/// The start of a value, in quotes.
fn quote_start(value: &[u8]) -> String {
    let start = &value[..value.len().min(QUOTE_BYTES_MAX)];
    let more = if start.len() < value.len() { "..." } else { "" };
    format!("\"{}{more}\"", start.escape_ascii())
}
