//! Builds the operations of clients: random ones, those that steps request, and the reads at the end of a run.
//!
//! An [`Operation`] borrows its key and its value. So each `with_` function passes it to a closure, which encodes it.
//!
//! A key is the letter of its *family* and an index. `a0` is only appended to, `c0` is only incremented, and the
//! register `r0` gets all other operations. So the final values show which operations took effect.

use raftbox_abi::client::Operation;
use raftbox_abi::note::ReadMode;
use raftbox_check::audited_key_kind;
use raftbox_event::draw::Draw;
use raftbox_event::{ClientId, NodeId};
use raftbox_scenario::Clients;
use raftbox_scenario::step::{Ask, Question, READ_MODES};

const LISTS: char = 'a';
const COUNTERS: char = 'c';
const REGISTERS: char = 'r';

/// The number of families of keys.
pub(crate) const FAMILY_COUNT: u32 = 3;
/// The families, in the order in which the *auditor* reads them. That client reads every key at the end of a run.
const FAMILIES: [char; FAMILY_COUNT as usize] = [LISTS, COUNTERS, REGISTERS];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Append,
    Increment,
    Get,
    Put,
    Delete,
    CompareAndSet,
}

/// The kinds, in the order of their weights in `clients.mix`.
const KINDS: [Kind; 6] = [Kind::Append, Kind::Increment, Kind::Get, Kind::Put, Kind::Delete, Kind::CompareAndSet];

/// The node to which an operation must be sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Recipient {
    /// The leader, which the client must find. A success identifies the leader.
    #[default]
    Leader,
    /// A reply does not identify the leader.
    AnyNode,
    /// The same node in each attempt, because the operation acts on that node only.
    FixedNode,
}

impl Recipient {
    pub(super) fn of(operation: &Operation<'_>) -> Self {
        match operation {
            Operation::Compact => Self::FixedNode,
            Operation::Read(ReadMode::Index | ReadMode::Local, _) => Self::AnyNode,
            _ => Self::Leader,
        }
    }
}

/// Draws the operation with this number of a client. `known_values` has its last known value of each register.
pub(super) fn with_random(
    spec: &Clients,
    client: ClientId,
    number: u64,
    known_values: &[Option<Vec<u8>>],
    draw: &mut Draw,
    consume: impl FnOnce(Operation<'_>),
) {
    let index = usize::try_from(draw.below(u64::from(spec.keys))).expect("there are few keys");
    let kind = KINDS[weighted_index(draw, &spec.mix)];
    let family = match kind {
        Kind::Append => LISTS,
        Kind::Increment => COUNTERS,
        _ => REGISTERS,
    };
    let key = format!("{family}{index}").into_bytes();

    match kind {
        Kind::Append => consume(Operation::Append(&key, &unique_value(client, number))),
        Kind::Increment => {
            let amount = 1 + i64::try_from(draw.below(9)).expect("it is below nine");
            consume(Operation::Increment(&key, amount));
        }
        Kind::Get => consume(read(draw_read_mode(spec, draw), &key)),
        Kind::Put => consume(Operation::Put(&key, &padded_value(spec, client, number))),
        Kind::Delete => consume(Operation::Delete(&key)),
        Kind::CompareAndSet => {
            let expected = known_values[index].as_deref();
            consume(Operation::CompareAndSet(&key, expected, &padded_value(spec, client, number)));
        }
    }
}

/// Draws an operation that is easy to watch: a read, or a write of one digit, for the key `x`, `y` or `z`.
pub(super) fn with_simple(spec: &Clients, draw: &mut Draw, consume: impl FnOnce(Operation<'_>)) {
    let key = [b"x", b"y", b"z"][weighted_index(draw, &[1, 1, 1])];
    let digit = draw.below(10).to_string();
    if KINDS[weighted_index(draw, &spec.mix)] == Kind::Get {
        consume(read(draw_read_mode(spec, draw), key));
    } else {
        consume(Operation::Put(key, digit.as_bytes()));
    }
}

/// Builds the next read of the auditor, which has read this number of keys.
pub(super) fn with_audit_read(spec: &Clients, audited_keys: u32, consume: impl FnOnce(Operation<'_>)) {
    let family = FAMILIES[(audited_keys / spec.keys) as usize];
    let index = audited_keys % spec.keys;
    consume(Operation::Get(format!("{family}{index}").as_bytes()));
}

/// Builds the operation that a step requests.
pub(super) fn with_requested(ask: &Ask, consume: impl FnOnce(Operation<'_>)) {
    let key = ask.key.as_bytes();
    match &ask.what {
        Question::Get(mode) => consume(read(*mode, key)),
        Question::Put(value) => consume(Operation::Put(key, value.as_bytes())),
        Question::Delete => consume(Operation::Delete(key)),
        Question::CompareAndSet(expected, new) => {
            consume(Operation::CompareAndSet(key, expected.as_deref().map(str::as_bytes), new.as_bytes()));
        }
        // The auditor expects a `;` after each value.
        Question::Append(value) if audited_key_kind(key) == Some(b'a') && !value.ends_with(';') => {
            consume(Operation::Append(key, format!("{value};").as_bytes()));
        }
        Question::Append(value) => consume(Operation::Append(key, value.as_bytes())),
        Question::Increment(amount) => consume(Operation::Increment(key, *amount)),

        Question::Transfer(successor) => consume(Operation::Transfer(*successor)),
        Question::Compact => consume(Operation::Compact),
        Question::Members { voters, learners, gone } => {
            let [voters, learners, gone] = [voters, learners, gone].map(|nodes| node_bytes(nodes.iter().copied()));
            consume(Operation::Members { voters: &voters, learners: &learners, gone: &gone });
        }
    }
}

/// Encodes nodes with one byte each. There are nine nodes at the most.
pub(super) fn node_bytes(nodes: impl Iterator<Item = NodeId>) -> Vec<u8> {
    nodes.map(|node| u8::try_from(node).unwrap_or(0)).collect()
}

/// Returns a value that names its operation, such as `2.17;`.
pub(super) fn unique_value(client: ClientId, number: u64) -> Vec<u8> {
    format!("{client}.{number};").into_bytes()
}

/// Returns a unique value with at least the size that the scenario asks for.
fn padded_value(spec: &Clients, client: ClientId, number: u64) -> Vec<u8> {
    let size = usize::try_from(spec.value.0).expect("a value is at most 64 KiB");
    let mut value = unique_value(client, number);
    value.resize(size.max(value.len()), b'.');
    value
}

/// Returns the index in the key of a register, or `None` for any other key.
pub(super) fn register_index(key: &[u8]) -> Option<usize> {
    str::from_utf8(key).ok()?.strip_prefix(REGISTERS)?.parse().ok()
}

fn read(mode: ReadMode, key: &[u8]) -> Operation<'_> {
    if mode == ReadMode::Log { Operation::Get(key) } else { Operation::Read(mode, key) }
}

fn draw_read_mode(spec: &Clients, draw: &mut Draw) -> ReadMode {
    match spec.reads {
        // The weights are in the order of `READ_MODES`. If no other mode than the log has one, nothing is drawn.
        [_, 0, 0, 0] => ReadMode::Log,
        weights => READ_MODES[weighted_index(draw, &weights)],
    }
}

/// Draws an index, with these weights.
fn weighted_index(draw: &mut Draw, weights: &[u32]) -> usize {
    let mut remainder = draw.below(weights.iter().copied().map(u64::from).sum());
    for (index, weight) in weights.iter().copied().map(u64::from).enumerate() {
        if remainder < weight {
            return index;
        }
        remainder -= weight;
    }
    unreachable!("the weights are not all zero")
}
