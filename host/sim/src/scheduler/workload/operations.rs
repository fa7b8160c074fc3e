//! The operations of clients, and the nodes that they ask.

use raftbox_abi::client::Operation;
use raftbox_abi::note::ReadMode;
use raftbox_check::family;
use raftbox_event::NodeId;
use raftbox_event::draw::Draw;
use raftbox_scenario::step::{Ask, Question};

/// The node to which an operation is sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Of {
    /// The leader, which the client must find. A success identifies the leader.
    #[default]
    Leader,
    /// Any node. A reply does not identify the leader.
    Any,
    /// One specific node, because the operation acts on that node only.
    One,
}

impl Of {
    pub(super) fn operation(operation: &Operation<'_>) -> Self {
        match operation {
            Operation::Compact => Self::One,
            Operation::Read(ReadMode::Index | ReadMode::Local, _) => Self::Any,
            _ => Self::Leader,
        }
    }
}

/// Turns the request of a step into an operation.
pub(super) fn encode(ask: &Ask, then: impl FnOnce(Operation<'_>)) {
    let key = ask.key.as_bytes();
    match &ask.what {
        Question::Get(mode) => then(read(*mode, key)),
        Question::Put(value) => then(Operation::Put(key, value.as_bytes())),
        Question::Delete => then(Operation::Delete(key)),
        Question::CompareAndSet(old, new) => {
            then(Operation::CompareAndSet(key, old.as_deref().map(str::as_bytes), new.as_bytes()));
        }
        // The auditor expects a `;` after each value.
        Question::Append(value) if family(key) == Some(b'a') && !value.ends_with(';') => {
            then(Operation::Append(key, format!("{value};").as_bytes()));
        }
        Question::Append(value) => then(Operation::Append(key, value.as_bytes())),
        Question::Increment(by) => then(Operation::Increment(key, *by)),
        Question::Transfer(to) => then(Operation::Transfer(*to)),
        Question::Compact => then(Operation::Compact),
        Question::Members { voters, learners, gone } => {
            // There are nine nodes at the most.
            let bytes = |nodes: &[NodeId]| nodes.iter().map(|id| u8::try_from(*id).unwrap_or(0)).collect::<Vec<_>>();
            let [voters, learners, gone] = [bytes(voters), bytes(learners), bytes(gone)];
            then(Operation::Members { voters: &voters, learners: &learners, gone: &gone });
        }
    }
}

/// A read of a key, in that mode.
pub(super) fn read(mode: ReadMode, key: &[u8]) -> Operation<'_> {
    if mode == ReadMode::Log { Operation::Get(key) } else { Operation::Read(mode, key) }
}

/// Draws an index, with these weights.
pub(super) fn weighted(draw: &mut Draw, weights: &[u32]) -> usize {
    let mut left = draw.below(weights.iter().map(|weight| u64::from(*weight)).sum());
    let place = weights.iter().position(|weight| match left.checked_sub(u64::from(*weight)) {
        Some(rest) => {
            left = rest;
            false
        }
        None => true,
    });
    place.expect("the weights are not all zero")
}
