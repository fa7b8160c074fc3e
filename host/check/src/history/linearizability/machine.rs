//! The effect of an operation on a key. Values are numbered, so states are numbers and quick to compare.

use super::Initial;
use super::demand::Ranges;
use super::first::First;
use super::index::Index;
use crate::history::{Answer, Call, History, Operation};
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64;

/// The number of a value; [`ABSENT`] means no value.
pub(super) type ValueId = u32;

/// The key has no value.
pub(super) const ABSENT: ValueId = 0;

/// Numbers from here on stand for values that are only partly known.
const UNKNOWN: ValueId = 1 << 31;

/// Every value that a key had at any point of the search.
pub(super) struct Values {
    /// All values except absence.
    values: Vec<Vec<u8>>,
    index: Index,
    /// The partly known values, and their numbers.
    unknown: Vec<First>,
    numbers: BTreeMap<First, ValueId>,
    empty_is_absent: bool,
    /// The number of bytes that were compared.
    read: u64,
    /// The total size of the values in bytes.
    bytes: u64,
    /// A list that one search after the other uses.
    pub(super) ranges: Ranges,
}

impl Values {
    pub(super) fn new(empty_is_absent: bool) -> Self {
        let (unknown, numbers) = (Vec::new(), BTreeMap::new());
        let (values, index, ranges) = (Vec::new(), Index::default(), Ranges::default());
        Self { values, index, unknown, numbers, empty_is_absent, read: 0, bytes: 0, ranges }
    }

    /// The number of the first value of each key.
    pub(super) fn initial(&mut self, initial: &Initial) -> ValueId {
        match initial {
            Initial::Absent => ABSENT,
            Initial::Unknown => self.unknown(First::default()),
            Initial::Value(value) => self.id(Some(value)),
        }
    }

    /// The number of a partly known value.
    pub(super) fn unknown(&mut self, first: First) -> ValueId {
        if let Some(number) = self.numbers.get(&first) {
            return *number;
        }
        let number = UNKNOWN + u32::try_from(self.unknown.len()).expect("what is remembered is bounded");
        self.unknown.push(first.clone());
        self.numbers.insert(first, number);
        number
    }

    /// Whether the value with this number is completely known.
    pub(super) fn is_known(value: ValueId) -> bool {
        value < UNKNOWN
    }

    /// Whether a value, known or partly known, can become another one by appending.
    pub(super) fn can_grow_to(&self, value: ValueId, longest: ValueId) -> bool {
        let longest = self.get(longest).unwrap_or_default();
        match value.checked_sub(UNKNOWN) {
            Some(first) => self.unknown[first as usize].can_grow_to(longest),
            None => longest.starts_with(self.get(value).unwrap_or_default()),
        }
    }

    /// The number of bytes that were compared so far.
    pub(super) fn read(&self) -> u64 {
        self.read
    }

    /// The size of the values in bytes.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The bytes of a completely known value.
    pub(super) fn get(&self, id: ValueId) -> Option<&[u8]> {
        let place = id.checked_sub(1)?;
        Some(&self.values[place as usize])
    }

    pub(super) fn id(&mut self, value: Option<&[u8]>) -> ValueId {
        let Some(value) = value.filter(|value| !self.empty_is_absent || !value.is_empty()) else { return ABSENT };
        self.read += value.len() as u64;
        let hash = xxh3_64(value);
        let found = self.index.find(hash, &|place| self.values[place] == value);
        let place = found.unwrap_or_else(|| {
            self.values.push(value.to_vec());
            self.bytes += (value.len() + size_of::<Vec<u8>>()) as u64;
            self.index.insert(hash)
        });
        place + 1
    }

    /// The first value with the second appended.
    pub(super) fn extend(&mut self, value: ValueId, suffix: ValueId) -> ValueId {
        let whole = [self.get(value).unwrap_or_default(), self.get(suffix).unwrap_or_default()].concat();
        self.id(Some(&whole))
    }
}

/// The effect of an operation, and its answer; `None` if the answer is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    /// The key has this value.
    Read(ValueId),
    /// The key gets this value.
    Write(ValueId),
    /// If the key has the first value, it gets the second; the answer says whether it did.
    Swap(ValueId, ValueId, Option<bool>),
    /// Appends this; the answer is the new length.
    Append(ValueId, Option<u64>),
    /// Adds this; the answer is the sum.
    Add(i64, Option<i64>),
}

/// An operation, prepared for the search.
#[derive(Clone, Copy, Debug)]
pub(super) struct Op {
    /// The number of its key.
    pub(super) key: u32,
    pub(super) step: Step,
    /// Whether it may have no effect.
    pub(super) open: bool,
    pub(super) asked: u64,
    /// The last time at which it may take effect; unlimited without an answer.
    pub(super) answered: u64,
    /// An equal operation with the same answer whose request was earlier and whose answer was no later.
    pub(super) twin: Option<u32>,
    /// If the key only grows: the operation that read its longest value.
    pub(super) goal: Option<u32>,
}

impl Op {
    /// Whether the operation never changes the key.
    pub(super) fn observes(&self) -> bool {
        matches!(self.step, Step::Read(_) | Step::Swap(.., Some(false)))
    }

    /// Whether the operation has an answer that fits every value of the key.
    pub(super) fn is_blind(&self) -> bool {
        !self.open && matches!(self.step, Step::Write(_) | Step::Append(_, None))
    }

    /// Whether there is a time after which the operation cannot take effect.
    pub(super) fn returns(&self) -> bool {
        self.answered != u64::MAX
    }

    /// Whether the operation replaces the value without regard to the old one.
    pub(super) fn overwrites(&self) -> bool {
        matches!(self.step, Step::Write(_))
    }

    /// The same operation, but it may have no effect.
    pub(super) fn without_answer(mut self) -> Self {
        self.open = true;
        self.step = match self.step {
            Step::Swap(expect, new, _) => Step::Swap(expect, new, None),
            Step::Append(suffix, _) => Step::Append(suffix, None),
            Step::Add(by, _) => Step::Add(by, None),
            step => step,
        };
        self
    }

    /// The answer to the operation if its key has `value`, and its step with that answer.
    pub(super) fn answered_at(self, call: &Call, value: ValueId, values: &mut Values) -> Option<(Step, Answer)> {
        if !Values::is_known(value) {
            return None;
        }
        let after = apply(values, value, self.without_answer().step);
        Some(match (call, self.step) {
            (Call::Get, _) => (Step::Read(value), Answer::Value(values.get(value).map(<[u8]>::to_vec))),
            (_, Step::Swap(expect, new, _)) => {
                let swapped = value == expect;
                (Step::Swap(expect, new, Some(swapped)), Answer::Swapped(swapped))
            }
            (_, Step::Append(suffix, _)) => {
                let length = values.get(after?).map_or(0, <[u8]>::len) as u64;
                (Step::Append(suffix, Some(length)), Answer::Length(length))
            }
            (_, Step::Add(by, _)) => {
                let sum = str::from_utf8(values.get(after?)?).ok()?.parse().ok()?;
                (Step::Add(by, Some(sum)), Answer::Number(sum))
            }
            _ => return None,
        })
    }

    /// The value that the operation needs to have an effect, if there is only one.
    pub(super) fn expects(&self) -> Option<ValueId> {
        match self.step {
            Step::Read(value) | Step::Swap(value, _, Some(true) | None) => Some(value),
            _ => None,
        }
    }

    /// Whether the operation accepts different values, and its answer or effect depends on them.
    pub(super) fn accepts_any(&self) -> bool {
        matches!(self.step, Step::Swap(.., Some(false)) | Step::Add(..) | Step::Append(_, Some(_)))
    }

    /// The key and the value that the answer shows, if it shows one.
    pub(super) fn sees(&self) -> Option<(u32, ValueId)> {
        match self.step {
            Step::Read(value) | Step::Swap(value, _, Some(true)) => Some((self.key, value)),
            _ => None,
        }
    }

    /// The value that the operation writes, if the operation alone determines it.
    pub(super) fn leaves(&self) -> Option<ValueId> {
        match self.step {
            Step::Write(value) | Step::Swap(_, value, Some(true) | None) => Some(value),
            _ => None,
        }
    }
}

/// Reads a value as a number, as the key/value machine does.
fn number(value: Option<&[u8]>) -> Option<i64> {
    value.map_or(Some(0), |digits| str::from_utf8(digits).ok()?.parse().ok())
}

/// The value of a key after `step`, if it was `value` before; `None` if the step's answer does not fit.
pub(super) fn apply(values: &mut Values, value: ValueId, step: Step) -> Option<ValueId> {
    if let Some(first) = value.checked_sub(UNKNOWN) {
        return values.unknown[first as usize].clone().apply(step, values);
    }
    match step {
        Step::Read(expected) => (value == expected).then_some(value),
        Step::Write(new) => Some(new),
        Step::Swap(expected, new, swapped) => {
            let swaps = value == expected;
            (swapped.is_none_or(|swapped| swapped == swaps)).then_some(if swaps { new } else { value })
        }
        Step::Append(suffix, length) => {
            let len = |id| values.get(id).map_or(0, <[u8]>::len) as u64;
            let fits = length.is_none_or(|length| len(value) + len(suffix) == length);
            fits.then(|| values.extend(value, suffix))
        }
        Step::Add(by, sum) => {
            let comes = number(values.get(value))?.checked_add(by)?;
            sum.is_none_or(|sum| sum == comes).then(|| values.id(Some(comes.to_string().as_bytes())))
        }
    }
}

fn step(values: &mut Values, operation: &Operation) -> Option<Step> {
    let answer = operation.answered.as_ref().map(|(_, answer)| answer);
    Some(match &operation.call {
        Call::Get => match answer? {
            Answer::Value(value) => Step::Read(values.id(value.as_deref())),
            _ => return None,
        },
        Call::Put(value) => Step::Write(values.id(Some(value))),
        Call::Delete => Step::Write(ABSENT),
        Call::CompareAndSet(expect, new) => {
            let (expect, new) = (values.id(expect.as_deref()), values.id(Some(new)));
            let swapped = answer.map(|answer| *answer == Answer::Swapped(true));
            Step::Swap(expect, new, swapped)
        }
        Call::Append(suffix) => {
            let length =
                answer.and_then(|answer| if let Answer::Length(length) = answer { Some(*length) } else { None });
            Step::Append(values.id(Some(suffix)), length)
        }
        Call::Increment(by) => {
            let sum = answer.and_then(|answer| if let Answer::Number(sum) = answer { Some(*sum) } else { None });
            Step::Add(*by, sum)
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
    let (mut ops, mut whose): (Vec<Op>, Vec<usize>) = (Vec::new(), Vec::new());
    for place in places {
        let operation = &history.operations[*place];
        let Some(step) = step(values, operation) else { continue };
        let key = if is_one_key { Ok(0) } else { keys.binary_search(&operation.key.as_slice()) };
        let key = key.expect("it is among them");
        let key = u32::try_from(key).expect("there are fewer keys than bytes of memory");
        let answered = operation.answered.as_ref().map_or(u64::MAX, |(answered, _)| *answered);
        let open = operation.answered.is_none();
        ops.push(Op { key, step, open, asked: operation.asked, answered, twin: None, goal: None });
        whose.push(*place);
    }
    (ops, whose, keys.len())
}

/// Finds relations between operations, which make the search faster. The search does not aim at the answer of
/// `doubted`.
pub(super) fn relate(ops: &mut [Op], values: &Values, keys: usize, doubted: Option<usize>) {
    twins(ops);
    goals(ops, values, keys, doubted);
}

fn twins(ops: &mut [Op]) {
    // Of each kind, the operations with no later request that was answered earlier: their answers are in order.
    let mut before: BTreeMap<(u32, Step), Vec<usize>> = BTreeMap::new();
    for number in 0..ops.len() {
        let op = ops[number];
        let same = before.entry((op.key, op.step)).or_default();
        while same.pop_if(|other| ops[*other].answered > op.answered).is_some() {}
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
            Step::Append(..) => {}
            Step::Read(_) if doubted.is_some_and(|doubted| doubted == number as usize) => {}
            Step::Read(value) => {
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
        op.goal = goals[key].filter(|_| grows[key]).map(|(_, goal)| goal);
    }
}
