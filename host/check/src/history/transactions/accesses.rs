//! Reduces each transaction to the reads and writes that other transactions can notice, and checks its steps against
//! each other.
//!
//! ```text
//! read x -> 1           an external read: another transaction wrote 1
//! write x 2             an intermediate write, which nobody else may see
//! read x -> 2           checked here, and then dropped
//! write x 3             the final write
//! append y 7
//! read y -> [5 7]       an external read of [5]
//! ```

use super::anomaly::{Anomaly, AnomalyKind};
use super::{KeyId, Step, TransactionId, Transactions, ValueId};

/// A write or an append.
#[derive(Clone, Copy)]
pub(super) struct Write {
    pub(super) writer: TransactionId,
    pub(super) value: ValueId,
    /// The last change of this key by an earlier step of the transaction.
    pub(super) previous: Option<ValueId>,
    /// Whether no later step changes the key.
    pub(super) is_final: bool,
}

/// An external read of a register.
#[derive(Clone, Copy)]
pub(super) struct Read {
    pub(super) reader: TransactionId,
    pub(super) value: ValueId,
    /// The value that the reader then leaves in the key.
    pub(super) replacement: Option<ValueId>,
}

/// An external read of a list.
#[derive(Clone, Copy)]
pub(super) struct ListRead<'a> {
    pub(super) reader: TransactionId,
    pub(super) key: KeyId,
    pub(super) elements: &'a [ValueId],
}

/// The accesses of all transactions, in the order of their requests.
#[derive(Default)]
pub(super) struct Accesses<'a> {
    pub(super) writes: Vec<Write>,
    pub(super) reads: Vec<Read>,
    pub(super) list_reads: Vec<ListRead<'a>>,
}

/// The earlier steps of one transaction on one key.
#[derive(Clone, Default)]
struct KeyState {
    /// The transaction that the other fields are about.
    owner: Option<TransactionId>,
    /// The index of its external read.
    read: Option<usize>,
    /// The index of its last write.
    write: Option<usize>,
    appended: Vec<ValueId>,
}

impl<'a> Accesses<'a> {
    /// Returns the accesses, or the first transaction that contradicts itself.
    pub(super) fn of(transactions: &'a Transactions) -> Result<Self, Anomaly> {
        let mut accesses = Self::default();
        let mut states = vec![KeyState::default(); transactions.keys.len()];
        for (id, transaction) in transactions.list.iter().enumerate() {
            for step in &transaction.steps {
                let key = match *step {
                    Step::Read(value) | Step::Write(value) | Step::Append(value) => transactions.key_of(value),
                    Step::ReadList(key, _) => key,
                    Step::ReadUnanswered(_) | Step::Listed(_) | Step::Mismatch { .. } => continue,
                };
                let state = &mut states[key];
                if state.owner != Some(id) {
                    *state = KeyState { owner: Some(id), ..KeyState::default() };
                }

                let wrong_read = match *step {
                    Step::Read(value) => accesses.add_read(id, value, state).map(|kind| (kind, value)),
                    Step::ReadList(_, ref elements) => {
                        let kind = accesses.add_list_read(ListRead { reader: id, key, elements }, state);
                        kind.map(|kind| (kind, transactions.keys[key].absent))
                    }
                    Step::Write(value) | Step::Append(value) => {
                        accesses.add_write(id, value, transactions.keys[key].is_list, state);
                        None
                    }
                    _ => None,
                };
                if let Some((kind, value)) = wrong_read {
                    return Err(Anomaly::read(kind, id, value, None));
                }
            }
        }
        Ok(accesses)
    }

    fn add_write(&mut self, writer: TransactionId, value: ValueId, is_append: bool, state: &mut KeyState) {
        let previous = state.write.replace(self.writes.len()).map(|index| {
            self.writes[index].is_final = false;
            self.writes[index].value
        });
        self.writes.push(Write { writer, value, previous, is_final: true });

        if is_append {
            state.appended.push(value);
        } else if let Some(read) = state.read {
            self.reads[read].replacement = Some(value);
        }
    }

    fn add_read(&mut self, reader: TransactionId, value: ValueId, state: &mut KeyState) -> Option<AnomalyKind> {
        match (state.write, state.read) {
            (Some(write), _) => (self.writes[write].value != value).then_some(AnomalyKind::MissedOwnWrite),
            (None, Some(read)) => (self.reads[read].value != value).then_some(AnomalyKind::NonRepeatableRead),
            (None, None) => {
                state.read = Some(self.reads.len());
                self.reads.push(Read { reader, value, replacement: None });
                None
            }
        }
    }

    fn add_list_read(&mut self, read: ListRead<'a>, state: &mut KeyState) -> Option<AnomalyKind> {
        let Some(elements) = read.elements.strip_suffix(&state.appended[..]) else {
            return Some(AnomalyKind::MissedOwnWrite);
        };
        if let Some(earlier) = state.read {
            return (self.list_reads[earlier].elements != elements).then_some(AnomalyKind::NonRepeatableRead);
        }
        state.read = Some(self.list_reads.len());
        self.list_reads.push(ListRead { elements, ..read });
        None
    }
}
