//! The value that decides a wrong answer: the one that a server has missed, or that should be gone.

use super::Evidence;
use raftbox_check::history::{Call, Operation};
use raftbox_event::{EventNumber, NodeId};

/// A value that a client has tried to write.
#[derive(Clone, Debug)]
pub struct WrittenValue {
    /// Its key.
    pub key: Vec<u8>,
    /// The value, as the history has it.
    pub value: Vec<u8>,
    /// The event of the request.
    pub began: EventNumber,
    /// Whether a server has answered the request.
    pub is_acknowledged: bool,
}

/// The deciding value, with all that a search for its bytes needs.
#[derive(Clone, Debug)]
pub struct DecidingValue {
    /// Its write.
    pub write: WrittenValue,
    /// All writes of the run, in order.
    pub all_writes: Vec<WrittenValue>,
    /// The server that has answered the write, if one has.
    pub receiver: Option<NodeId>,
    /// The number of servers.
    pub servers: NodeId,
}

/// Returns each key that an operation tries to set, with its value.
fn assignments(operation: &Operation) -> impl Iterator<Item = (&Vec<u8>, &Vec<u8>)> {
    let steps = if let Call::Transaction(steps) = &operation.call { &steps[..] } else { &[] };
    let calls = steps.iter().map(|(key, call)| (key, call)).chain([(&operation.key, &operation.call)]);
    calls.filter_map(|(key, call)| match call {
        Call::Put(value) | Call::CompareAndSet(_, value) => Some((key, value)),
        _ => None,
    })
}

impl Evidence {
    /// Returns the deciding value, if a register of programs has given a wrong answer, and only one write has it.
    #[must_use]
    pub fn deciding_value(&self) -> Option<DecidingValue> {
        let began = EventNumber::new(self.contradiction.as_ref()?.diagnosis?.deciding_write?);
        let deciding = self.operation(began)?;
        if !self.has_programs || deciding.operation.on_collection().is_some() {
            return None;
        }

        let mut all_writes = Vec::new();
        for op in &self.operations {
            all_writes.extend(assignments(&op.operation).map(|(key, value)| WrittenValue {
                key: key.clone(),
                value: value.clone(),
                began: op.began.number(),
                is_acknowledged: op.is_acknowledged_write(),
            }));
        }
        let write = all_writes.iter().find(|write| write.began == began)?.clone();
        let is_unique = all_writes.iter().filter(|other| other.value == write.value).count() == 1;
        let receiver = self.answering_servers(deciding).first().copied();
        is_unique.then_some(DecidingValue { write, all_writes, receiver, servers: self.servers })
    }
}
