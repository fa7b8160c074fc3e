//! Answers the debugger's question `at`: the stack at a moment with its variables, and the other tasks of that process.
//!
//! A *moment* is the execution of one statement in the run. The debugger replays the run up to it, and reads the memory
//! of the paused process. A *task* is a goroutine, a thread or a task of tokio. The user's [`Focus`] chooses the task
//! and the frame.

use super::Focus;
use crate::answer::{StackFrame, State, Task};
use crate::error::Result;
use crate::expression::Expression;
use crate::expression::evaluate::Value;
use crate::moment::Moment;
use crate::session::Session;
use crate::stack::{Frame, TaskStack};
use crate::tracker::Paused;

impl Session {
    /// Returns the state at a moment, with the values of some expressions. Without any, it has all variables instead.
    ///
    /// # Errors
    /// If the process has no such task or frame.
    pub fn at(&self, moment: Moment, expressions: &[Expression], focus: Focus) -> Result<State> {
        let position = self.position(moment);
        let expressions = expressions.to_vec();
        self.look_once(moment, move |paused| {
            let chosen = paused.task(focus.task, usize::MAX)?;
            let index = paused.frame_index(&chosen.frames, focus.frame)?;
            let mut values = Vec::new();
            for expression in &expressions {
                let value = paused.evaluate_in_stack(&chosen.frames, index, expression);
                values.push(paused.reader().named_value(&expression.text, value, focus.depth));
            }

            let mut others = paused.waiting_tasks();
            if chosen.id != paused.state.task {
                others.retain(|task| (task.id, task.is_async) != (chosen.id, chosen.is_async));
                others.insert(0, TaskStack { reason: Some("running".into()), ..paused.task(None, usize::MAX)? });
            }

            let variable_depth = if expressions.is_empty() { Some(focus.depth) } else { None };
            let other_tasks = others.iter().map(|task| paused.describe_task(task, None)).collect();
            Ok(State {
                position: position.clone(),
                task: paused.describe_task(&chosen, variable_depth),
                values,
                other_tasks,
            })
        })?
    }
}

impl Paused<'_> {
    /// With a `depth`, the frames of the user's code and of its Raft library list their variables, with this many
    /// levels.
    fn describe_task(&self, task: &TaskStack, depth: Option<u32>) -> Task {
        let describe_frame = |frame: &Frame| {
            let location = frame.location(self.image);
            let mut variables = Vec::new();
            if let Some(depth) = depth.filter(|_| location.has_probes) {
                for variable in frame.visible_variables() {
                    let value = variable.place.clone().map(Value::Stored);
                    variables.push(self.reader().named_value(&variable.name, value, depth));
                }
            }
            StackFrame { location, variables }
        };
        let frames = task.frames.iter().map(describe_frame).collect();
        Task { id: task.id, is_async: task.is_async, waits_for: task.reason.clone(), frames }
    }
}
