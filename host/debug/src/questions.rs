//! The questions that a user can ask the debugger about a run. Each is a method of [`Session`](crate::Session) that
//! returns an [answer](crate::answer). This file has their common part: it picks a frame of a paused process, and
//! evaluates expressions there.
//!
//! A *task* is a goroutine, a thread or a task of tokio. Only the user's code and its Raft library have *probes*, the
//! calls of the debugger before each statement.
//!
//! | file | question |
//! |---|---|
//! | `print` | each visit of a line |
//! | `why` | the lines that have changed a value |
//! | `watch` | follows such a value through a replay |
//! | `at` | the stacks and the variables at a moment |
//! | `turn` | the lines of a turn |

mod at;
mod print;
mod turn;
mod watch;
mod why;

pub use print::{SourceLine, VisitFilter};

use crate::answer::NamedValue;
use crate::error::{Error, Result};
use crate::expression::Expression;
use crate::expression::evaluate::Value;
use crate::stack::{Frame, TaskStack};
use crate::tracker::Paused;
use crate::value::text::without_paths;
use crate::value::{Missing, ReadResult, Reader};

/// The frame in which expressions are evaluated, and the detail of their values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Focus {
    /// The number of a goroutine, a thread or a task of tokio. By default it is the running one.
    pub task: Option<u64>,
    /// The index of the frame, from the innermost one. By default it is the innermost with probes.
    pub frame: Option<usize>,
    /// The number of levels of a value that its text has.
    pub depth: u32,
}

impl Default for Focus {
    fn default() -> Self {
        Self { task: None, frame: None, depth: 2 }
    }
}

impl Reader<'_> {
    pub(crate) fn named_value(&self, name: &str, value: ReadResult<Value>, depth: u32) -> NamedValue {
        let type_name =
            if let Ok(Value::Stored(place)) = &value { Some(without_paths(place.of_type.name)) } else { None };
        let text = value.and_then(|value| self.value_text(&value, depth));
        NamedValue {
            name: name.into(),
            type_name,
            missing: text.as_ref().err().map(ToString::to_string),
            value: text.ok(),
        }
    }
}

impl Paused<'_> {
    /// Returns a task with its frames. Of the running one it may return only the first `frames_needed`.
    pub(crate) fn task(&self, id: Option<u64>, frames_needed: usize) -> Result<TaskStack> {
        let running = self.state.task;
        let Some(id) = id.filter(|id| *id != running) else {
            return Ok(TaskStack { id: running, is_async: false, reason: None, frames: self.frames(frames_needed) });
        };
        // The numbers of threads and of tokio's tasks can be the same. The latter come last, and have more to show.
        let task = self.waiting_tasks().into_iter().rfind(|task| task.id == id);
        task.ok_or_else(|| Error::Question(format!("this process has no task {id} with a stack; `at` lists the tasks")))
    }

    /// Returns the index of the chosen frame.
    pub(crate) fn frame_index(&self, frames: &[Frame], chosen: Option<usize>) -> Result<usize> {
        let sources = &self.image.tables.sources;
        let has_probes = |frame: &Frame| sources.has_probes(&sources.file(&frame.line.file));
        let index = chosen.or_else(|| frames.iter().position(has_probes)).unwrap_or(0);
        if index < frames.len() {
            Ok(index)
        } else {
            Err(Error::Question(format!("there is no frame {index}; `at` lists the frames")))
        }
    }

    pub(crate) fn focused_frame(&self, focus: Focus) -> Result<Frame> {
        let mut frames = self.task(focus.task, focus.frame.unwrap_or(0).saturating_add(1))?.frames;
        Ok(frames.swap_remove(self.frame_index(&frames, focus.frame)?))
    }

    pub(crate) fn evaluate(&self, frame: &Frame, expression: &Expression) -> ReadResult<Value> {
        self.reader().evaluate(&expression.root, &|name| self.lookup(frame, name))
    }

    /// Evaluates an expression in the frame with this index. If it fits only another frame, the error names that frame.
    pub(crate) fn evaluate_in_stack(
        &self,
        frames: &[Frame],
        index: usize,
        expression: &Expression,
    ) -> ReadResult<Value> {
        let result = self.evaluate(&frames[index], expression);
        let fits = |frame: &Frame| !matches!(self.evaluate(frame, expression), Err(Missing::Mistake(_)));
        match result {
            Err(Missing::Mistake(text)) if let Some(other) = frames.iter().position(fits) => {
                Err(Missing::Mistake(format!("{text}; it exists in another call, so add --frame {other}")))
            }
            _ => result,
        }
    }

    pub(crate) fn values(&self, frame: &Frame, expressions: &[Expression], depth: u32) -> Vec<NamedValue> {
        let value_of = |expression: &Expression| {
            self.reader().named_value(&expression.text, self.evaluate(frame, expression), depth)
        };
        expressions.iter().map(value_of).collect()
    }
}
