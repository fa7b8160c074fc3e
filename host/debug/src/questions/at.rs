//! `at`: the stack at a moment with its variables, and the other tasks of that process.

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

            let variable_depth = Some(focus.depth).filter(|_| expressions.is_empty());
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
    /// With a `depth`, the frames that have probes list their variables.
    fn describe_task(&self, task: &TaskStack, depth: Option<u32>) -> Task {
        let describe_frame = |frame: &Frame| {
            let location = self.image.location(&frame.line, frame.function);
            let mut variables = Vec::new();
            if let Some(depth) = depth.filter(|_| location.has_probes) {
                for variable in frame.visible_variables() {
                    variables.push(self.reader().named_value(
                        &variable.name,
                        variable.place.clone().map(Value::Stored),
                        depth,
                    ));
                }
            }
            StackFrame { location, variables }
        };
        let frames = task.frames.iter().map(describe_frame).collect();
        Task { id: task.id, is_async: task.is_async, waits_for: task.reason.clone(), frames }
    }
}
