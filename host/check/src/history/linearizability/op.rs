//! Prepares the operations of a history for the search for a sequential order.
//!
//! [`prepare`] turns each operation into an [`Op`], which has numbers in place of its key and its values, and is cheap
//! to copy. [`link_related_ops`] then adds two hints by which the search skips orders.

use super::values::{ABSENT, ValueId, ValueOp, Values, apply};
use crate::history::{Answer, Call, History, Operation};
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeMap;

/// An operation, prepared for the search.
#[derive(Clone, Copy, Debug)]
pub(super) struct Op {
    /// The number of its key.
    pub(super) key: u32,
    pub(super) value_op: ValueOp,
    /// Whether an order may leave it out, for example because it has no answer.
    pub(super) is_optional: bool,
    pub(super) invoked_at: u64,
    /// The last time at which it may take effect. It is `u64::MAX` without an answer.
    pub(super) returned_at: u64,
    /// The index of an equal operation with the same answer, which was invoked earlier and has returned no later. The
    /// two are interchangeable, so the search can skip orders that place this one first.
    pub(super) equal_predecessor: Option<u32>,
    /// If the key is only read and appended to, the index of the operation that read its longest value. Until that read
    /// is placed, the search skips orders in which the key can no longer grow to that value.
    pub(super) longest_read: Option<u32>,
}

impl Op {
    /// Whether the operation never changes the key.
    pub(super) fn is_read_only(&self) -> bool {
        matches!(self.value_op, ValueOp::Read(_) | ValueOp::Swap(.., Some(false)))
    }

    /// Whether the operation has an answer that fits every value of the key.
    pub(super) fn is_blind(&self) -> bool {
        !self.is_optional && matches!(self.value_op, ValueOp::Write(_) | ValueOp::Append(_, None))
    }

    /// Whether there is a time after which the operation cannot take effect.
    pub(super) fn returns(&self) -> bool {
        self.returned_at != u64::MAX
    }

    /// Whether the operation replaces the value without regard to the old one.
    pub(super) fn overwrites(&self) -> bool {
        matches!(self.value_op, ValueOp::Write(_))
    }

    /// Returns the same operation as an optional one, whose effect need not match its answer.
    pub(super) fn without_answer(mut self) -> Self {
        self.is_optional = true;
        self.value_op = match self.value_op {
            ValueOp::Swap(expected, new, _) => ValueOp::Swap(expected, new, None),
            ValueOp::Append(suffix, _) => ValueOp::Append(suffix, None),
            ValueOp::Add(amount, _) => ValueOp::Add(amount, None),
            other => other,
        };
        self
    }

    /// Computes the right answer to the operation if its key has `value`. Also returns the [`ValueOp`] with that
    /// answer.
    pub(super) fn answer_for(self, call: &Call, value: ValueId, values: &mut Values) -> Option<(ValueOp, Answer)> {
        // A key's initial value can be unknown, and a value that is only partly known gives no single right answer.
        if !Values::is_known(value) {
            return None;
        }
        let new_value = apply(values, value, self.without_answer().value_op);
        Some(match (call, self.value_op) {
            (Call::Get, _) => (ValueOp::Read(value), Answer::Value(values.get(value).map(<[u8]>::to_vec))),
            (_, ValueOp::Swap(expected, new, _)) => {
                let swapped = value == expected;
                (ValueOp::Swap(expected, new, Some(swapped)), Answer::Swapped(swapped))
            }
            (_, ValueOp::Append(suffix, _)) => {
                let length = values.length(new_value?) as u64;
                (ValueOp::Append(suffix, Some(length)), Answer::Length(length))
            }
            (_, ValueOp::Add(amount, _)) => {
                let sum = str::from_utf8(values.get(new_value?)?).ok()?.parse().ok()?;
                (ValueOp::Add(amount, Some(sum)), Answer::Number(sum))
            }
            _ => return None,
        })
    }

    /// Whether a plain register has this operation: it reads or writes whole values.
    pub(super) fn is_register_op(&self) -> bool {
        matches!(self.value_op, ValueOp::Read(_) | ValueOp::Write(_) | ValueOp::Swap(..))
    }

    /// The value that the operation needs to have an effect, if there is only one.
    pub(super) fn expected_value(&self) -> Option<ValueId> {
        match self.value_op {
            ValueOp::Read(value) | ValueOp::Swap(value, _, Some(true) | None) => Some(value),
            _ => None,
        }
    }

    /// Whether the operation accepts different values, and its answer or effect depends on them.
    pub(super) fn accepts_many_values(&self) -> bool {
        matches!(self.value_op, ValueOp::Swap(.., Some(false)) | ValueOp::Add(..) | ValueOp::Append(_, Some(_)))
    }

    /// The key and the value that the answer shows, if it shows one.
    pub(super) fn observed_value(&self) -> Option<(u32, ValueId)> {
        match self.value_op {
            ValueOp::Read(value) | ValueOp::Swap(value, _, Some(true)) => Some((self.key, value)),
            _ => None,
        }
    }

    /// The value that the operation writes, if the operation alone determines it.
    pub(super) fn written_value(&self) -> Option<ValueId> {
        match self.value_op {
            ValueOp::Write(value) | ValueOp::Swap(_, value, Some(true) | None) => Some(value),
            _ => None,
        }
    }
}

/// Returns `None` for a read without an answer.
fn to_value_op(values: &mut Values, operation: &Operation) -> Option<ValueOp> {
    let answer = operation.answered.as_ref().map(|(_, answer)| answer);
    Some(match (&operation.call, answer) {
        (Call::Get, Some(Answer::Value(value))) => ValueOp::Read(values.intern(value.as_deref())),
        (Call::Get, _) => return None,
        (Call::Put(value), _) => ValueOp::Write(values.intern(Some(value))),
        (Call::Delete, _) => ValueOp::Write(ABSENT),
        (Call::CompareAndSet(expected, new), _) => {
            let expected = values.intern(expected.as_deref());
            let new = values.intern(Some(new));
            let swapped = answer.map(|answer| *answer == Answer::Swapped(true));
            ValueOp::Swap(expected, new, swapped)
        }
        (Call::Append(suffix), Some(Answer::Length(length))) => {
            ValueOp::Append(values.intern(Some(suffix)), Some(*length))
        }
        (Call::Append(suffix), _) => ValueOp::Append(values.intern(Some(suffix)), None),
        (Call::Increment(amount), Some(Answer::Number(sum))) => ValueOp::Add(*amount, Some(*sum)),
        (Call::Increment(amount), _) => ValueOp::Add(*amount, None),
        (Call::Transaction(_), _) => unreachable!("a history has only the projections of transactions"),
    })
}

/// Says whether some operations are known to have the same key.
#[derive(Clone, Copy)]
pub(super) enum Keys {
    /// All operations have the same key.
    Same,
    Any,
}

/// The result of [`prepare`].
pub(super) struct PreparedOps {
    /// In the order of their invocations.
    pub(super) ops: Vec<Op>,
    /// The index of each of them in the history.
    pub(super) history_indexes: Vec<usize>,
    pub(super) key_count: usize,
}

/// Prepares the operations at these indexes of a history. It drops reads without an answer, since they show nothing.
pub(super) fn prepare(history: &History, indexes: &[usize], keys: Keys, values: &mut Values) -> PreparedOps {
    let key_at = |index: &usize| history.operations[*index].key.as_slice();
    let mut sorted_keys: Vec<&[u8]> = match keys {
        Keys::Same => indexes.first().map(key_at).into_iter().collect(),
        Keys::Any => indexes.iter().map(key_at).collect(),
    };
    sorted_keys.shared_sort();
    sorted_keys.dedup();

    let mut prepared = PreparedOps { ops: Vec::new(), history_indexes: Vec::new(), key_count: sorted_keys.len() };
    for index in indexes {
        let operation = &history.operations[*index];
        let Some(value_op) = to_value_op(values, operation) else { continue };
        let key = match keys {
            Keys::Same => 0,
            Keys::Any => sorted_keys.binary_search(&key_at(index)).expect("it is among them"),
        };
        prepared.ops.push(Op {
            key: u32::try_from(key).expect("there are fewer keys than bytes of memory"),
            value_op,
            is_optional: operation.answered.is_none(),
            invoked_at: operation.asked,
            returned_at: operation.returned_at(),
            equal_predecessor: None,
            longest_read: None,
        });
        prepared.history_indexes.push(*index);
    }
    prepared
}

/// Sets [`Op::equal_predecessor`] and [`Op::longest_read`]. The operation at the index `suspect` may have a wrong
/// answer, so it never counts as the longest read.
pub(super) fn link_related_ops(ops: &mut [Op], values: &Values, key_count: usize, suspect: Option<usize>) {
    link_equal_ops(ops);
    link_longest_reads(ops, values, key_count, suspect);
}

fn link_equal_ops(ops: &mut [Op]) {
    // Equal operations share a stack, in which both the invocations and the returns are in order.
    let mut stacks: BTreeMap<(u32, ValueOp), Vec<usize>> = BTreeMap::new();
    for index in 0..ops.len() {
        let op = ops[index];
        let stack = stacks.entry((op.key, op.value_op)).or_default();
        while stack.last().is_some_and(|earlier| ops[*earlier].returned_at > op.returned_at) {
            stack.pop();
        }
        ops[index].equal_predecessor =
            stack.last().map(|earlier| u32::try_from(*earlier).expect("there are few operations"));
        stack.push(index);
    }
}

/// A key that is only read and appended to passes through the prefixes of its longest value.
fn link_longest_reads(ops: &mut [Op], values: &Values, key_count: usize, suspect: Option<usize>) {
    // For each key, the length of that value and the index of its read.
    let mut longest_reads: Vec<Option<(usize, u32)>> = vec![None; key_count];
    let mut only_grows = vec![true; key_count];
    for (index, op) in (0..).zip(&*ops) {
        let key = op.key as usize;
        match op.value_op {
            ValueOp::Append(..) => {}
            ValueOp::Read(_) if suspect == Some(index as usize) => {}
            ValueOp::Read(value) => {
                let length = values.length(value);
                if longest_reads[key].is_none_or(|(longest, _)| length >= longest) {
                    longest_reads[key] = Some((length, index));
                }
            }
            _ => only_grows[key] = false,
        }
    }

    for op in ops {
        let key = op.key as usize;
        op.longest_read = if only_grows[key] { longest_reads[key].map(|(_, index)| index) } else { None };
    }
}
