//! Prepares the operations of a history for the search: each becomes an [`Op`], with numbers for its key and its values.

use super::values::{ABSENT, ValueId, ValueOp, Values, apply};
use crate::history::{Answer, Call, History, Operation};
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeMap;

/// An operation, prepared for the search.
#[derive(Clone, Copy, Debug)]
pub(super) struct Op {
    /// The number of its key.
    pub(super) key: u32,
    pub(super) step: ValueOp,
    /// Whether it may have no effect, for example because it has no answer.
    pub(super) open: bool,
    pub(super) invoked_at: u64,
    /// The last time at which it may take effect; unlimited without an answer.
    pub(super) returned_at: u64,
    /// An equal operation with the same answer whose request was earlier and whose answer was no later.
    pub(super) twin: Option<u32>,
    /// If the key only grows: the operation that read its longest value.
    pub(super) goal: Option<u32>,
}

impl Op {
    /// Whether the operation never changes the key.
    pub(super) fn observes(&self) -> bool {
        matches!(self.step, ValueOp::Read(_) | ValueOp::Swap(.., Some(false)))
    }

    /// Whether the operation has an answer that fits every value of the key.
    pub(super) fn is_blind(&self) -> bool {
        !self.open && matches!(self.step, ValueOp::Write(_) | ValueOp::Append(_, None))
    }

    /// Whether there is a time after which the operation cannot take effect.
    pub(super) fn returns(&self) -> bool {
        self.returned_at != u64::MAX
    }

    /// Whether the operation replaces the value without regard to the old one.
    pub(super) fn overwrites(&self) -> bool {
        matches!(self.step, ValueOp::Write(_))
    }

    /// The same operation, but it may have no effect.
    pub(super) fn without_answer(mut self) -> Self {
        self.open = true;
        self.step = match self.step {
            ValueOp::Swap(expect, new, _) => ValueOp::Swap(expect, new, None),
            ValueOp::Append(suffix, _) => ValueOp::Append(suffix, None),
            ValueOp::Add(by, _) => ValueOp::Add(by, None),
            step => step,
        };
        self
    }

    /// The answer to the operation if its key has `value`, and its step with that answer.
    pub(super) fn answered_at(self, call: &Call, value: ValueId, values: &mut Values) -> Option<(ValueOp, Answer)> {
        if !Values::is_known(value) {
            return None;
        }
        let after = apply(values, value, self.without_answer().step);
        Some(match (call, self.step) {
            (Call::Get, _) => (ValueOp::Read(value), Answer::Value(values.get(value).map(<[u8]>::to_vec))),
            (_, ValueOp::Swap(expect, new, _)) => {
                let swapped = value == expect;
                (ValueOp::Swap(expect, new, Some(swapped)), Answer::Swapped(swapped))
            }
            (_, ValueOp::Append(suffix, _)) => {
                let length = values.get(after?).map_or(0, <[u8]>::len) as u64;
                (ValueOp::Append(suffix, Some(length)), Answer::Length(length))
            }
            (_, ValueOp::Add(by, _)) => {
                let sum = str::from_utf8(values.get(after?)?).ok()?.parse().ok()?;
                (ValueOp::Add(by, Some(sum)), Answer::Number(sum))
            }
            _ => return None,
        })
    }

    /// The value that the operation needs to have an effect, if there is only one.
    pub(super) fn expects(&self) -> Option<ValueId> {
        match self.step {
            ValueOp::Read(value) | ValueOp::Swap(value, _, Some(true) | None) => Some(value),
            _ => None,
        }
    }

    /// Whether the operation accepts different values, and its answer or effect depends on them.
    pub(super) fn accepts_any(&self) -> bool {
        matches!(self.step, ValueOp::Swap(.., Some(false)) | ValueOp::Add(..) | ValueOp::Append(_, Some(_)))
    }

    /// The key and the value that the answer shows, if it shows one.
    pub(super) fn sees(&self) -> Option<(u32, ValueId)> {
        match self.step {
            ValueOp::Read(value) | ValueOp::Swap(value, _, Some(true)) => Some((self.key, value)),
            _ => None,
        }
    }

    /// The value that the operation writes, if the operation alone determines it.
    pub(super) fn leaves(&self) -> Option<ValueId> {
        match self.step {
            ValueOp::Write(value) | ValueOp::Swap(_, value, Some(true) | None) => Some(value),
            _ => None,
        }
    }
}

fn step(values: &mut Values, operation: &Operation) -> Option<ValueOp> {
    let answer = operation.answered.as_ref().map(|(_, answer)| answer);
    Some(match &operation.call {
        Call::Get => match answer? {
            Answer::Value(value) => ValueOp::Read(values.id(value.as_deref())),
            _ => return None,
        },
        Call::Put(value) => ValueOp::Write(values.id(Some(value))),
        Call::Delete => ValueOp::Write(ABSENT),
        Call::CompareAndSet(expect, new) => {
            let (expect, new) = (values.id(expect.as_deref()), values.id(Some(new)));
            let swapped = answer.map(|answer| *answer == Answer::Swapped(true));
            ValueOp::Swap(expect, new, swapped)
        }
        Call::Append(suffix) => {
            let length =
                answer.and_then(|answer| if let Answer::Length(length) = answer { Some(*length) } else { None });
            ValueOp::Append(values.id(Some(suffix)), length)
        }
        Call::Increment(by) => {
            let sum = answer.and_then(|answer| if let Answer::Number(sum) = answer { Some(*sum) } else { None });
            ValueOp::Add(*by, sum)
        }
    })
}

/// Prepares operations of a history for the search. Returns them in the order of their requests, with their places in
/// the history and the number of keys. Reads without an answer are left out, since they show nothing. `is_one_key`:
/// whether all operations are known to be of one key.
pub(super) fn prepare(
    history: &History,
    places: &[usize],
    is_one_key: bool,
    values: &mut Values,
) -> (Vec<Op>, Vec<usize>, usize) {
    let key = |place: &usize| history.operations[*place].key.as_slice();
    let mut keys: Vec<&[u8]> =
        if is_one_key { places.first().map(key).into_iter().collect() } else { places.iter().map(key).collect() };
    keys.shared_sort();
    keys.dedup();
    let (mut ops, mut history_places): (Vec<Op>, Vec<usize>) = (Vec::new(), Vec::new());
    for place in places {
        let operation = &history.operations[*place];
        let Some(step) = step(values, operation) else { continue };
        let key = if is_one_key { Ok(0) } else { keys.binary_search(&operation.key.as_slice()) };
        let key = key.expect("it is among them");
        let key = u32::try_from(key).expect("there are fewer keys than bytes of memory");
        let returned_at = operation.answered.as_ref().map_or(u64::MAX, |(answered, _)| *answered);
        let open = operation.answered.is_none();
        ops.push(Op { key, step, open, invoked_at: operation.asked, returned_at, twin: None, goal: None });
        history_places.push(*place);
    }
    (ops, history_places, keys.len())
}

/// Finds relations between operations, which make the search faster. The search does not aim at the answer of
/// `doubted`.
pub(super) fn relate(ops: &mut [Op], values: &Values, keys: usize, doubted: Option<usize>) {
    twins(ops);
    goals(ops, values, keys, doubted);
}

fn twins(ops: &mut [Op]) {
    // Of each kind, the operations with no later request that was answered earlier: their answers are in order.
    let mut before: BTreeMap<(u32, ValueOp), Vec<usize>> = BTreeMap::new();
    for number in 0..ops.len() {
        let op = ops[number];
        let same = before.entry((op.key, op.step)).or_default();
        while same.pop_if(|other| ops[*other].returned_at > op.returned_at).is_some() {}
        ops[number].twin = same.last().map(|twin| u32::try_from(*twin).expect("there are few operations"));
        same.push(number);
    }
}

/// A key that is only read and appended to grows to its longest value, through the beginnings of that value.
fn goals(ops: &mut [Op], values: &Values, keys: usize, doubted: Option<usize>) {
    let mut goals: Vec<Option<(usize, u32)>> = vec![None; keys];
    let mut grows = vec![true; keys];
    for (number, op) in (0..).zip(&*ops) {
        match op.step {
            ValueOp::Append(..) => {}
            ValueOp::Read(_) if doubted.is_some_and(|doubted| doubted == number as usize) => {}
            ValueOp::Read(value) => {
                let len = values.get(value).map_or(0, <[u8]>::len);
                let goal = &mut goals[op.key as usize];
                if goal.is_none_or(|(longest, _)| len >= longest) {
                    *goal = Some((len, number));
                }
            }
            _ => grows[op.key as usize] = false,
        }
    }
    for op in ops {
        let key = op.key as usize;
        op.goal = if grows[key] { goals[key].map(|(_, goal)| goal) } else { None };
    }
}
