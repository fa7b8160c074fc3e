//! Answers the debugger's question `why`: which lines have changed a value?
//!
//! The program has a *probe* before each statement: an inserted call to the debugger. A [`Moment`] is one execution of
//! a probe, and the *trace* lists all moments of the run. Runs are deterministic, so a replay can look at any
//! earlier moment. The result is a [`Timeline`]: each new value, with the statement that wrote it.
//!
//! ```text
//! moment  next statement   `n` before it   timeline
//!   40    n += 1           3               3, the first value
//!   41    print(n)         4               4, written at moment 40
//!   42    return n         4               none: it has not changed
//! ```
//!
//! A first replay evaluates the expression at the moment of the question, and finds out where its value lives:
//!
//! | the value | the second replay |
//! |---|---|
//! | is a variable of the call, or a part of one | evaluates it at each statement of that call |
//! | lies behind a pointer, or is global | [watches](super::watch) the memory of the whole process |
//!
//! For a watch, the variables of the expression are pinned to their values at the moment of the question. So `r.term`
//! means the term of that one `r`, in whichever function it changes.

use super::Focus;
use super::watch::{ObservedValue, Pinned, Timeline, Watch};
use crate::answer::{Change, History, NamedValue, Origin};
use crate::code::Language;
use crate::dwarf::EntryId;
use crate::dwarf::location::Location;
use crate::error::{Error, Result};
use crate::expression::Expression;
use crate::expression::evaluate::Value;
use crate::moment::Moment;
use crate::session::Session;
use crate::stack::Frame;
use crate::tracker::{Activation, GO_STACK_TOP, Paused, read_word};
use crate::value::{Missing, Place};
use std::collections::BTreeMap;

/// One call of a function with probes.
#[derive(Clone, Copy)]
struct Call {
    /// The moment of its first statement.
    first: Moment,
    /// The number of such calls on the stack of its task, with this one.
    depth: usize,
}

/// The place in which a value lives.
enum Storage {
    /// A local variable of `function`, which is the function of `call` or is inlined into it.
    Variable { call: Call, function: Option<EntryId> },
    /// Memory. `anchor` is the first address that the expression reads. If that is on a stack, `owner` is the call
    /// whose frame has it, and the value exists only during that call.
    Memory { pinned: Pinned, anchor: u64, owner: Option<Call> },
}

impl Session {
    /// Returns the last `most` changes of a value up to a moment. `focus` selects the task and the frame in which the
    /// expression is evaluated, and the levels of the value that count.
    ///
    /// # Errors
    /// If the expression is wrong, or has no value at that moment.
    pub fn why(&self, moment: Moment, expression: &Expression, focus: Focus, most: usize) -> Result<History> {
        let (value, Timeline { origin, values }) = self.timeline(moment, expression, focus, moment)?;
        let Some((first, changes)) = values.split_first() else {
            return Err(Error::Unable(format!("the debugger has seen no value of `{}`", expression.text)));
        };
        Ok(History {
            position: self.position(moment),
            value,
            change_count: changes.len(),
            changes: changes.iter().rev().take(most).map(|observed| self.describe_change(observed)).collect(),
            origin,
            first: self.describe_change(first),
        })
    }

    /// Returns the statements that change a value, before and after a moment. A data breakpoint stops at them.
    ///
    /// # Errors
    /// As for [`why`](Self::why).
    pub fn change_moments(&self, moment: Moment, expression: &Expression, focus: Focus) -> Result<Vec<Moment>> {
        // Follow the value until its process ends. A stretch is a run of consecutive moments in one process.
        let process = self.trace.stretch(moment).process;
        let mut moments_of_process = self.trace.moments_where(move |stretch| stretch.process == process);
        let last = moments_of_process.next_back().map_or(moment, |(last, _)| last);
        let (_, timeline) = self.timeline(moment, expression, focus, last)?;

        // The first value is no change. Code without probes has no statement, so take the last moment before it.
        let writer = |observed: &ObservedValue| observed.writers.first().copied().unwrap_or(observed.seen_after);
        let mut moments = Vec::from_iter(timeline.values.iter().skip(1).map(writer));
        moments.sort_unstable();
        Ok(moments)
    }

    fn describe_change(&self, observed: &ObservedValue) -> Change {
        // One moment stands for several calls if the compiler has inlined them.
        let calls = observed.writers.iter().flat_map(|moment| {
            let (image, statement) = self.statement(*moment);
            image.inlined_calls(statement)
        });
        Change {
            value: observed.value.clone(),
            writer: observed.writers.first().map(|moment| self.position(*moment)),
            callers: calls.skip(1).collect(),
            other_writer: observed.other_writer.map(|moment| self.position(moment)),
            seen_after: observed.seen_after,
        }
    }

    /// Returns the value of an expression at a moment, and all its values up to `end`.
    fn timeline(
        &self,
        moment: Moment,
        expression: &Expression,
        focus: Focus,
        end: Moment,
    ) -> Result<(NamedValue, Timeline)> {
        let owned_expression = expression.clone();
        let (value, storage) =
            self.look_once(moment, move |paused| paused.find_storage(&owned_expression, focus))??;

        let timeline = match storage {
            Storage::Variable { call, function } => {
                self.follow_variable(expression, call, function, focus.depth, end)?
            }
            Storage::Memory { pinned, anchor, owner } => {
                // Watch a value on a stack only during its call, and any other one from the start.
                let start = owner.map_or(Moment(0), |call| call.first);
                let end = match owner.and_then(|call| self.moments_within(call).last()) {
                    Some(end_of_call) => end_of_call.max(moment).min(end),
                    None => end,
                };
                let process = self.trace.stretch(moment).process;
                let watch = Watch::new(pinned, focus.depth, process, start..=end, moment, anchor);
                let mut timeline = self.observe(watch)?.timeline;

                // A new frame still has the bytes of earlier calls, so the value before the first change is garbage.
                if owner.is_some()
                    && let [first, _, ..] = &mut timeline.values[..]
                {
                    first.value.value = None;
                    first.value.missing = Some(Missing::NotYetSet.to_string());
                }
                timeline
            }
        };
        Ok((value, timeline))
    }

    /// Returns the moments of a call and of its callees. They end when the stack is shallower, or when another call
    /// begins at the same depth.
    fn moments_within(&self, call: Call) -> impl Iterator<Item = Moment> {
        let later = self.trace.moments_of_task(call.first).filter(move |moment| *moment >= call.first);
        later.take_while(move |moment| {
            let point = self.trace.point(*moment);
            let is_next_call = point.begins_call && usize::from(point.depth) == call.depth && *moment != call.first;
            usize::from(point.depth) >= call.depth && !is_next_call
        })
    }

    /// Evaluates an expression at each statement of one call, up to `end`.
    fn follow_variable(
        &self,
        expression: &Expression,
        call: Call,
        function: Option<EntryId>,
        depth: u32,
        end: Moment,
    ) -> Result<Timeline> {
        let is_outside_callees = |moment: &Moment| usize::from(self.trace.point(*moment).depth) == call.depth;
        let moments =
            Vec::from_iter(self.moments_within(call).take_while(|moment| *moment <= end).filter(is_outside_callees));

        // At each of them, take the value if it exists, and the statements at which the callers are.
        let expression = expression.clone();
        let values = self.look_at(&moments, move |paused| {
            let callers = Vec::from_iter(paused.state.current_moments(paused.state.task).skip(1));
            let frame = paused.frames(1).into_iter().find(|frame| frame.function == function)?;
            let value = paused.reader().named_value(&expression.text, paused.evaluate(&frame, &expression), depth);
            value.value.is_some().then_some((value, callers))
        })?;

        // The previous statement has written each value. At the first statement, the value comes from the caller.
        let mut timeline = Timeline { origin: Origin::Call, values: Vec::new() };
        for (index, seen) in values.into_iter().enumerate() {
            let Some((value, callers)) = seen else { continue };
            let previous_statement = moments[..index].last().copied();
            let writers = Vec::from_iter(previous_statement.into_iter().chain(callers));
            let seen_after = writers.first().copied().unwrap_or(call.first);
            timeline.add(ObservedValue { value, writers, other_writer: None, seen_after });
        }
        Ok(timeline)
    }
}

impl Paused<'_> {
    /// Returns the value of an expression, and the place in which it lives.
    fn find_storage(&self, expression: &Expression, focus: Focus) -> Result<(NamedValue, Storage)> {
        let task = self.task(focus.task, usize::MAX)?;
        let index = self.frame_index(&task.frames, focus.frame)?;
        let frame = &task.frames[index];

        let result = self.evaluate_in_stack(&task.frames, index, expression);
        let refusal =
            |missing: &Missing| Error::Question(format!("`{}` has no history here: {missing}", expression.text));
        if let Err(missing) = &result
            && missing.is_unknown()
        {
            return Err(refusal(missing));
        }
        let value = self.reader().named_value(&expression.text, result, focus.depth);

        // The pinned variables are copies. So the expression reads memory only if its value lies outside them.
        let mut pinned = self.pin(expression, frame).map_err(|missing| refusal(&missing))?;
        let reader = self.reader();
        let own_address = if let Ok(Value::Stored(place)) = pinned.evaluate(&reader) { place.address() } else { None };
        let first_read = reader.reads.borrow().first().map(|range| range.start);
        let Some(anchor) = first_read.or(own_address) else {
            let call = self.call_of(task.id, &task.frames[..=index]).filter(|_| !task.is_async);
            let call = call.ok_or_else(|| {
                Error::Question(format!("`{}` is a variable of a call without probes", expression.text))
            })?;
            return Ok((value, Storage::Variable { call, function: frame.function }));
        };

        // Find the call whose frame has the value, if it lies on a stack.
        let owner = match self.image.language() {
            Language::Go => {
                // Go moves a stack when it grows, so its frames are known by their distances from the top.
                pinned.go_stack = self.go_stack(task.id).filter(|(_, stack)| stack.contains(&anchor));
                let distance = pinned.go_stack.as_ref().map(|(_, stack)| stack.end - anchor);
                distance.and_then(|distance| self.find_call(task.id, |call| call.frame.end >= distance))
            }
            Language::Rust => {
                self.state.calls.keys().find_map(|thread| self.find_call(*thread, |call| call.frame.contains(&anchor)))
            }
        };
        Ok((value, Storage::Memory { pinned, anchor, owner }))
    }

    /// Copies the variables of an expression. One on the heap, and a global one, keep their addresses instead.
    fn pin(&self, expression: &Expression, frame: &Frame) -> std::result::Result<Pinned, Missing> {
        let mut variables = BTreeMap::new();
        for name in expression.root.names() {
            let Some(place) = self.lookup(frame, name).transpose()? else { continue };
            let location = match frame.variable(name) {
                Some(variable) if !variable.is_on_heap && place.address().is_some() => Location::Bytes(
                    self.reader().bytes(&place, place.of_type.size)?.iter().copied().map(Some).collect(),
                ),
                _ => place.location,
            };
            variables.insert(name.to_owned(), Place::new(place.of_type, location));
        }
        Ok(Pinned { expression: expression.clone(), variables, go_stack: None })
    }

    /// Returns the address of the running goroutine and the addresses of its stack, if it is this task.
    fn go_stack(&self, task: u64) -> Option<(u64, std::ops::Range<u64>)> {
        let [_, goroutine, _] = self.state.operands;
        let stack = read_word(self.memory, goroutine)..read_word(self.memory, goroutine + GO_STACK_TOP);
        if task == self.state.task { Some((goroutine, stack)) } else { None }
    }

    /// Returns the outermost call of a task that `is_wanted` accepts.
    fn find_call(&self, task: u64, is_wanted: impl Fn(&Activation) -> bool) -> Option<Call> {
        let (index, call) = self.state.calls.get(&task)?.iter().enumerate().find(|(_, call)| is_wanted(call))?;
        Some(Call { first: call.first?, depth: index + 1 })
    }

    /// Returns the call that has the last of these frames, which are listed from the innermost outwards.
    ///
    /// A recursive function is on the stack several times, so skip as many of its calls as the inner frames have.
    fn call_of(&self, task: u64, frames: &[Frame]) -> Option<Call> {
        let (frame, inner_frames) = frames.split_last()?;
        let inner_call_count = inner_frames.iter().filter(|inner| inner.function == frame.outer_function).count();

        let runs_function = |(_, call): &(usize, &Activation)| {
            call.latest.is_some_and(|(_, site)| Some(self.image.statement(site).function) == frame.outer_function)
        };
        let (index, call) =
            self.state.calls.get(&task)?.iter().enumerate().rev().filter(runs_function).nth(inner_call_count)?;
        Some(Call { first: call.first?, depth: index + 1 })
    }
}
