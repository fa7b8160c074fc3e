//! The state of a paused process, as an editor browses it through the Debug Adapter Protocol.
//!
//! A [`View`] belongs to one *moment*, the execution of one statement in the run. It has a copy of the memory, so a
//! click needs no replay. A *task* is a goroutine, a thread or a task of tokio, and the editor shows each as a thread.
//!
//! The protocol refers to threads, frames and values by numbers from 1. Each is an index into a list here, plus 1:
//!
//! ```text
//! threads                    ─▶ threadId             an item of `tasks`
//! stackTrace(threadId)       ─▶ frameId              an item of `frames`
//! scopes(frameId)            ─▶ variablesReference   a new item of `containers`
//! variables(reference)       ─▶ variablesReference   a new one for each value that can be unfolded, and else 0
//! ```

use super::WatchedValue;
use super::conventions::Conventions;
use crate::answer::Position;
use crate::error::{Error, Result};
use crate::expression::Expression;
use crate::expression::evaluate::Value;
use crate::image::Image;
use crate::moment::Moment;
use crate::session::Session;
use crate::stack::{Frame, FrameVariable, TaskStack};
use crate::tracker::{Paused, ProcessState};
use crate::value::{Missing, Place, ReadResult, Reader, Shape};
use raftbox_event::units::seconds;
use serde_json::{Value as Json, json};
use std::sync::Arc;

/// The number of the task that runs at the moment.
pub(super) const RUNNING_THREAD: usize = 1;
/// The most elements or entries of a value that an editor lists. An expression reaches the others.
const CHILDREN_MAX: usize = 1_000;
/// The levels of a value in its line. The editor unfolds the rest.
const TEXT_DEPTH: u32 = 1;

/// The index of a task, and that of one of its frames.
#[derive(Clone, Copy, PartialEq, Eq)]
struct FrameIndex {
    task: usize,
    frame: usize,
}

/// Something that the editor can unfold.
#[derive(Clone)]
struct Container {
    frame: FrameIndex,
    /// A value with its expression, or `None` for the variables of the frame.
    value: Option<(String, Place)>,
}

/// A variable, a field, an element or an entry.
struct Child {
    name: String,
    expression: String,
    place: ReadResult<Place>,
}

pub(super) struct View {
    images: Arc<Vec<Image>>,
    position: Position,
    state: ProcessState,
    memory: Vec<u8>,
    tasks: Vec<TaskStack>,
    frames: Vec<FrameIndex>,
    containers: Vec<Container>,
}

/// Returns the item with a number of the protocol, which counts from 1.
fn by_number<T>(list: &[T], number: usize) -> Result<&T> {
    list.get(number.wrapping_sub(1)).ok_or_else(|| Error::Question("this belongs to another moment".into()))
}

impl View {
    pub(super) fn at(session: &Session, moment: Moment) -> Result<Self> {
        let (state, memory, tasks) = session.look_once(moment, |paused| {
            let tasks = Vec::from_iter(paused.task(None, usize::MAX).into_iter().chain(paused.waiting_tasks()));
            (paused.state.clone(), sparse_copy(paused.memory), tasks)
        })?;

        let mut frames = Vec::new();
        for (task, stack) in tasks.iter().enumerate() {
            frames.extend((0..stack.frames.len()).map(|frame| FrameIndex { task, frame }));
        }
        let images = Arc::clone(&session.images);
        Ok(Self { images, position: session.position(moment), state, memory, tasks, frames, containers: Vec::new() })
    }

    fn paused(&self) -> Paused<'_> {
        Paused { image: &self.images[self.state.image], state: &self.state, memory: &self.memory }
    }

    fn frame(&self, index: FrameIndex) -> &Frame {
        &self.tasks[index.task].frames[index.frame]
    }

    pub(super) fn threads(&self) -> Json {
        let Position { time_us, node, moment, language, .. } = &self.position;
        let describe = |(number, task): (usize, &TaskStack)| {
            let kind = if task.is_async { "task" } else { language.task_word() };
            let state = match &task.reason {
                _ if number == RUNNING_THREAD => format!("{} {moment}", seconds(*time_us)),
                Some(reason) => reason.clone(),
                None => "waits".into(),
            };
            let name = format!("{} {kind} {}: {state}", node.as_deref().unwrap_or_default(), task.id);
            json!({ "id": number, "name": name.trim() })
        };
        json!({ "threads": Vec::from_iter((1..).zip(&self.tasks).map(describe)) })
    }

    /// Returns the moment of the line at which a thread waits.
    pub(super) fn moment_of_thread(&self, thread: usize) -> Result<Moment> {
        let task = by_number(&self.tasks, thread)?;
        if task.is_async {
            return Err(Error::Question("a task of tokio that waits cannot step; set a breakpoint in it".into()));
        }
        let word = self.position.language.task_word();
        let moment = self.state.current_moments(task.id).next();
        moment.ok_or_else(|| Error::Question(format!("this {word} is in no code with probes, so it cannot step")))
    }

    pub(super) fn stack_trace(&self, thread: usize, conventions: &Conventions) -> Result<Json> {
        by_number(&self.tasks, thread)?;
        let mut frames = Vec::new();
        for (number, index) in (1..).zip(&self.frames).filter(|(_, index)| index.task + 1 == thread) {
            let frame = self.frame(*index);
            let location = frame.location(self.paused().image);
            let name = if location.function.is_empty() { &location.source } else { &location.function };
            let hint = if location.has_probes { "normal" } else { "subtle" };
            let line = conventions.line_for_editor(location.line);
            let column = conventions.first_column();
            let mut described =
                json!({ "id": number, "name": name, "line": line, "column": column, "presentationHint": hint });
            if let Some(path) = &location.path {
                described["source"] = json!({ "name": location.file, "path": conventions.path_for_editor(path) });
            }
            frames.push(described);
        }
        Ok(json!({ "totalFrames": frames.len(), "stackFrames": frames }))
    }

    pub(super) fn scopes(&mut self, frame_number: usize) -> Result<Json> {
        self.containers.push(Container { frame: *by_number(&self.frames, frame_number)?, value: None });
        Ok(json!({ "scopes": [{ "name": "Locals", "variablesReference": self.containers.len(), "expensive": false }] }))
    }

    pub(super) fn variables(&mut self, reference: usize) -> Result<Json> {
        let container = by_number(&self.containers, reference)?.clone();
        let mut variables = Vec::new();
        for Child { name, expression, place } in self.children(&container) {
            let mut described = self.describe(&expression, place.map(Value::Stored), container.frame, "value");
            described["name"] = name.into();
            described["evaluateName"] = expression.into();
            variables.push(described);
        }
        Ok(json!({ "variables": variables }))
    }

    pub(super) fn evaluate(&mut self, text: &str, frame_number: Option<usize>) -> Result<Json> {
        let frame = *by_number(&self.frames, frame_number.unwrap_or(1))?;
        let value = self.paused().evaluate(self.frame(frame), &Expression::parse(text)?);
        if let Err(missing) = &value {
            return Err(Error::Question(missing.to_string()));
        }
        Ok(self.describe(&format!("({text})"), value, frame, "result"))
    }

    /// Returns the value that a data breakpoint is to watch: a child of a container, or else an expression.
    pub(super) fn watched_value(
        &self,
        name: &str,
        reference: Option<usize>,
        frame_number: Option<usize>,
    ) -> Result<WatchedValue> {
        let (frame, expression) = match reference.filter(|reference| *reference > 0) {
            Some(reference) => {
                let container = by_number(&self.containers, reference)?;
                let child = self.children(container).into_iter().find(|child| child.name == name);
                (container.frame, child.map_or_else(|| name.into(), |child| child.expression))
            }
            None => (*by_number(&self.frames, frame_number.unwrap_or(1))?, name.into()),
        };
        if let Err(Missing::Mistake(reason)) =
            self.paused().evaluate(self.frame(frame), &Expression::parse(&expression)?)
        {
            return Err(Error::Question(reason));
        }
        Ok(WatchedValue {
            expression,
            moment: self.position.moment,
            task: self.tasks[frame.task].id,
            frame: frame.frame,
        })
    }

    /// Returns the fields of the protocol for a value. `text_key` names the one for its text.
    fn describe(&mut self, expression: &str, value: ReadResult<Value>, frame: FrameIndex, text_key: &str) -> Json {
        let reader = self.paused().reader();
        let named = reader.named_value(expression, value.clone(), TEXT_DEPTH);
        let text = named.value.unwrap_or_else(|| format!("({})", named.missing.unwrap_or_default()));

        let mut reference = 0;
        if let Ok(Value::Stored(place)) = value
            && has_parts(&reader, &place)
        {
            self.containers.push(Container { frame, value: Some((expression.into(), place)) });
            reference = self.containers.len();
        }
        json!({ text_key: text, "type": named.type_name.unwrap_or_default(), "variablesReference": reference })
    }

    fn children(&self, container: &Container) -> Vec<Child> {
        let Some((owner, place)) = &container.value else {
            let to_child = |variable: &FrameVariable| Child {
                name: variable.name.clone(),
                expression: variable.name.clone(),
                place: variable.place.clone(),
            };
            return self.frame(container.frame).visible_variables().map(to_child).collect();
        };

        let reader = self.paused().reader();
        let indexed = |key: String, place| Child { expression: format!("{owner}[{key}]"), name: key, place };
        let mut children = Vec::new();
        match reader.content(place) {
            Ok((_, Shape::Record { fields, .. })) => {
                for (name, place) in fields {
                    children.push(Child { expression: format!("{owner}.{name}"), name, place: Ok(place) });
                }
            }
            Ok((_, Shape::List(list))) => {
                for index in (0..list.len).take(CHILDREN_MAX) {
                    children.push(indexed(index.to_string(), list.get(index)));
                }
            }
            Ok((map, Shape::Map(_))) => {
                for (key, value) in reader.sorted_entries(&map).unwrap_or_default().into_iter().take(CHILDREN_MAX) {
                    children.push(indexed(reader.text(&key, TEXT_DEPTH).unwrap_or_default(), Ok(value)));
                }
            }
            _ => {}
        }
        children
    }
}

fn has_parts(reader: &Reader<'_>, place: &Place) -> bool {
    match reader.content(place) {
        Ok((_, Shape::Record { fields, .. })) => !fields.is_empty(),
        Ok((_, Shape::List(list))) => list.len > 0,
        Ok((_, Shape::Map(len))) => len > 0,
        _ => false,
    }
}

/// Copies a memory. It writes no page that has only zeros, so the large mappings of a database take no room.
fn sparse_copy(memory: &[u8]) -> Vec<u8> {
    const ZERO_PAGE: [u8; 4_096] = [0; 4_096];
    let mut copy = vec![0; memory.len()];
    for (page, original) in copy.chunks_mut(ZERO_PAGE.len()).zip(memory.chunks(ZERO_PAGE.len())) {
        if original != ZERO_PAGE {
            page.copy_from_slice(original);
        }
    }
    copy
}
