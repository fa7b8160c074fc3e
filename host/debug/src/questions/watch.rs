//! Follows the value of an expression through a replay, for the debugger's question `why`.
//!
//! A *probe* before each statement calls the debugger, and each such call is a *moment*. At each probe, a [`Watch`]
//! checks whether the statement before it has changed the value.
//!
//! A watch follows no address. It remembers the bytes that the expression has read, and evaluates the expression again
//! when one of them changes. So it survives the growth of a map or of a vector.
//!
//! The variables of the expression are pinned to the values that they have at the moment of the question. So `r.term`
//! means the term of that one `r`, in whichever function it changes.

use crate::answer::{NamedValue, Origin};
use crate::dwarf::location::{Location, little_endian};
use crate::expression::Expression;
use crate::expression::evaluate::Value;
use crate::moment::Moment;
use crate::tracker::{GO_STACK_TOP, Observer, Paused, ProcessState, Visit};
use crate::value::{Place, ReadResult, Reader};
use raftbox_programs::probes::ProbeCall;
use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

const GO_WORD_BYTES: usize = 8;

/// An expression with its pinned variables.
#[derive(Clone)]
pub(super) struct Pinned {
    pub(super) expression: Expression,
    pub(super) variables: BTreeMap<String, Place>,
    /// The goroutine into whose stack they point, with the addresses of that stack at the moment of the question.
    pub(super) go_stack: Option<(u64, Range<u64>)>,
}

impl Pinned {
    pub(super) fn evaluate(&self, reader: &Reader<'_>) -> ReadResult<Value> {
        let lookup = |name: &str| self.variables.get(name).map(|place| self.moved_with_stack(reader, place));
        reader.evaluate(&self.expression.root, &lookup)
    }

    /// Go moves a stack when it grows, and changes the pointers into it. This does the same for a pinned variable.
    fn moved_with_stack(&self, reader: &Reader<'_>, place: &Place) -> ReadResult<Place> {
        let (Some((goroutine, stack)), Location::Bytes(bytes)) = (&self.go_stack, &place.location) else {
            return Ok(place.clone());
        };
        let top = little_endian(reader.memory(goroutine + GO_STACK_TOP, GO_WORD_BYTES as u64)?);

        let mut bytes = bytes.clone();
        for word in bytes.chunks_exact_mut(GO_WORD_BYTES) {
            let address = little_endian(&Vec::from_iter(word.iter().map(|byte| byte.unwrap_or(0))));
            if stack.contains(&address) {
                word.copy_from_slice(&top.wrapping_sub(stack.end - address).to_le_bytes().map(Some));
            }
        }
        Ok(Place { location: Location::Bytes(bytes), ..place.clone() })
    }
}

/// A value that a watch has seen for the first time.
#[derive(Clone)]
pub(super) struct ObservedValue {
    pub(super) value: NamedValue,
    /// The statements that the writing task was in, the innermost first. There are none if it was in no code with
    /// probes.
    pub(super) writers: Vec<Moment>,
    /// The statement of another thread that may have written it instead.
    pub(super) other_writer: Option<Moment>,
    /// The last moment before the watch saw it.
    pub(super) seen_after: Moment,
}

/// The values of an expression. The first value is no change.
pub(super) struct Timeline {
    pub(super) origin: Origin,
    pub(super) values: Vec<ObservedValue>,
}

impl Timeline {
    /// Adds a value if it is a new one. Of several that one statement writes, only the last counts.
    pub(super) fn add(&mut self, observed: ObservedValue) {
        let has_same_writer = |last: &mut ObservedValue| !last.writers.is_empty() && last.writers == observed.writers;
        if self.values.last().is_some_and(|last| last.value != observed.value) {
            self.values.pop_if(has_same_writer);
        }
        if self.values.last().is_none_or(|last| last.value != observed.value) {
            self.values.push(observed);
        }
    }
}

pub(super) struct Watch {
    pinned: Pinned,
    /// The number of levels of the value that count.
    depth: u32,
    process: u32,
    /// The moments in which the value can exist.
    span: RangeInclusive<Moment>,
    asked_at: Moment,
    /// An address in the first object that the expression reads. An allocation that covers it creates a new object:
    /// before the question that restarts the timeline, and afterwards it ends the watch.
    anchor: u64,

    /// The bytes that the expression has read. It is `None` until it has been evaluated for the current object.
    watched: Option<Vec<(usize, Vec<u8>)>>,
    latest: Moment,
    /// Whether the latest probe was that of a goroutine that pauses.
    is_paused: bool,
    is_done: bool,
    pub(super) timeline: Timeline,
}

impl Watch {
    pub(super) fn new(
        pinned: Pinned,
        depth: u32,
        process: u32,
        span: RangeInclusive<Moment>,
        asked_at: Moment,
        anchor: u64,
    ) -> Self {
        let origin = if *span.start() == Moment(0) { Origin::Process } else { Origin::Call };
        let timeline = Timeline { origin, values: Vec::new() };
        Self {
            pinned,
            depth,
            process,
            span,
            asked_at,
            anchor,
            watched: None,
            latest: Moment(0),
            is_paused: false,
            is_done: false,
            timeline,
        }
    }

    fn has_changed(&self, memory: &[u8]) -> bool {
        let differs = |(start, bytes): &(usize, Vec<u8>)| memory.get(*start..start + bytes.len()) != Some(bytes);
        self.watched.as_ref().is_none_or(|watched| watched.iter().any(differs))
    }

    /// Evaluates the expression, and watches the bytes that it reads.
    fn read_value(&mut self, paused: Paused<'_>) -> NamedValue {
        let reader = paused.reader();
        let value = reader.named_value(&self.pinned.expression.text, self.pinned.evaluate(&reader), self.depth);

        // Merge the ranges that touch, so that each probe has few to compare.
        let mut reads = reader.reads.take();
        reads.sort_by_key(|range| range.start);
        reads.dedup_by(|next, merged| {
            let touches = next.start <= merged.end;
            if touches {
                merged.end = merged.end.max(next.end);
            }
            touches
        });

        let copy = |range: Range<u64>| {
            let start = range.start.try_into().ok()?;
            let bytes = reader.memory(range.start, range.end - range.start).ok()?;
            Some((start, bytes.to_vec()))
        };
        self.watched = Some(reads.into_iter().filter_map(copy).collect());
        value
    }
}

impl Observer for Watch {
    fn visit(&mut self, visit: &Visit, _: &ProbeCall<'_>, _: &ProcessState) -> bool {
        self.latest = visit.moment;
        self.is_done |= visit.moment >= *self.span.end();
        false
    }

    fn before_probe(&mut self, process: u32, task: Option<u64>, paused: Paused<'_>) {
        if process != self.process {
            return;
        }
        let was_paused = std::mem::replace(&mut self.is_paused, task.is_none());
        if self.latest < *self.span.start() || !self.has_changed(paused.memory) {
            return;
        }

        // A goroutine calls probes when it pauses, so the writer of a change is certain. A thread can be interrupted
        // without a probe, so after a switch either the previous thread or this one may have written.
        let previous_task = paused.state.task;
        let (writer, other_writer) = match task {
            Some(task) if was_paused => (task, None),
            Some(task) if task != previous_task && paused.state.calls.contains_key(&previous_task) => {
                (previous_task, Some(task))
            }
            Some(task) => (task, None),
            None => (previous_task, None),
        };
        let writers = paused.state.current_moments(writer).collect();
        let other_writer = other_writer.and_then(|task| paused.state.current_moments(task).next());

        let value = self.read_value(paused);
        self.timeline.add(ObservedValue { value, writers, other_writer, seen_after: self.latest });
    }

    fn allocated(&mut self, process: u32, bytes: Range<u64>) {
        if process != self.process || !bytes.contains(&self.anchor) {
            return;
        }
        if self.latest >= self.asked_at {
            self.is_done = true;
        } else {
            self.timeline = Timeline { origin: Origin::Allocation, values: Vec::new() };
            self.watched = None;
        }
    }

    fn is_done(&self) -> bool {
        self.is_done
    }
}
