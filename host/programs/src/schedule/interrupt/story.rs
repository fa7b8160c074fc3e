//! Records the *story* of a test's run, which shows the user how the interruptions have led to a failure.
//!
//! A *step* is one use of a lock, a channel or the like (its *object*) by a goroutine or thread (a *task*). The
//! interrupter adds each step here. The story keeps those around each interruption, and only counts the others:
//!
//! ```text
//! task   kind          action       object   place
//! 7      runs          Mutex.Lock   1        store.go:12
//! 7      interrupted   Mutex.Lock   1        store.go:15
//! 9      runs          Mutex.Lock   1        store.go:40    overtakes task 7
//! 7      continues     Mutex.Lock   1        store.go:15
//! ```

use super::{NO_OBJECT, Point};
use crate::nanos::Nanos;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The number of steps that are kept before an interruption or its end, and after it.
const STEPS_BEFORE: usize = 3;
const STEPS_AFTER: usize = 6;

/// The kind of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum StepKind {
    /// The goroutine begins its action.
    Runs,
    /// It is interrupted before its action.
    Interrupted,
    /// It begins its action after the interruption.
    Continues,
}

/// A goroutine or a task at a point.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct StoryStep {
    /// The number of steps before this one that the story leaves out.
    pub skipped: u64,
    /// The number of the goroutine or task.
    pub task: u64,
    /// The name of the thread, if it is one and has a name.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub thread: String,
    /// The kind.
    pub kind: StepKind,
    /// The action, such as `Mutex.Lock`.
    pub action: String,
    /// The lock or channel, numbered from 1 in the order of the story.
    pub object: Option<u64>,
    /// The file and the line, or the function.
    pub place: String,
    /// The time for which it stands still, if time passes during its interruption.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub late_us: Option<u64>,
}

impl StoryStep {
    /// Whether it uses the lock, channel or value before which another goroutine is interrupted.
    #[must_use]
    pub fn overtakes(&self, interrupted: &Self) -> bool {
        self.task != interrupted.task && self.object.is_some() && self.object == interrupted.object
    }
}

#[derive(Debug, Default)]
pub(super) struct Story {
    kept: Vec<StoryStep>,
    /// The latest steps. They are kept if an interruption follows.
    recent: VecDeque<StoryStep>,
    /// The number of steps that were dropped since the last kept one.
    skipped: u64,
    /// The number of coming steps that are kept, because an interruption has just begun or ended.
    steps_to_keep: usize,
    /// The step before which each goroutine was interrupted.
    interrupted_steps: BTreeMap<u64, StoryStep>,
    /// The interrupted goroutines whose object another one has used since.
    overtaken: BTreeSet<u64>,
    /// The names of threads.
    pub(super) names: BTreeMap<u64, String>,
}

impl Story {
    /// Adds a step. If it is interrupted, it has a `delay`, which can be 0.
    pub(super) fn add(&mut self, point: &Point<'_>, place: String, delay: Option<Nanos>) {
        let interrupts = delay.is_some();
        let late_us = delay.filter(|delay| *delay > Nanos::ZERO).map(Nanos::as_micros_ceil);

        // A task of tokio reaches its point again after an interruption.
        let kind = match (self.interrupted_steps.remove(&point.task), interrupts) {
            (_, true) => StepKind::Interrupted,
            (Some(_), false) => StepKind::Continues,
            (None, false) => StepKind::Runs,
        };
        let action = String::from_utf8_lossy(point.action).into();
        let object = if point.object == NO_OBJECT { None } else { Some(point.object) };
        let thread = self.names.get(&point.task).cloned().unwrap_or_default();
        let step = StoryStep { skipped: 0, task: point.task, thread, kind, action, object, place, late_us };

        // One await of tokio can pass several points. They count as one step.
        let is_same =
            |last: &StoryStep| (last.task, &last.action, &last.place) == (step.task, &step.action, &step.place);
        if kind == StepKind::Runs && object.is_none() && self.recent.back().or(self.kept.last()).is_some_and(is_same) {
            return;
        }

        if interrupts {
            self.interrupted_steps.insert(point.task, step.clone());
        }
        self.push(step);
    }

    /// Adds the step with which an interrupted task continues.
    pub(super) fn resume(&mut self, task: u64) {
        if let Some(step) = self.interrupted_steps.remove(&task) {
            self.push(StoryStep { kind: StepKind::Continues, late_us: None, ..step });
        }
    }

    fn push(&mut self, step: StoryStep) {
        if step.kind != StepKind::Runs {
            self.steps_to_keep = STEPS_AFTER + 1;
            self.overtaken.remove(&step.task);
        }

        // The first step that overtakes an interrupted one shows the race, however much later it comes.
        for interrupted in self.interrupted_steps.values() {
            if step.overtakes(interrupted) && self.overtaken.insert(interrupted.task) {
                self.steps_to_keep = self.steps_to_keep.max(1);
            }
        }

        self.recent.push_back(step);
        if self.steps_to_keep > 0 {
            self.steps_to_keep -= 1;
            self.recent[0].skipped = std::mem::take(&mut self.skipped);
            self.kept.extend(self.recent.drain(..));
        } else if self.recent.len() > STEPS_BEFORE {
            self.recent.pop_front();
            self.skipped += 1;
        }
    }

    pub(super) fn finish(mut self) -> Vec<StoryStep> {
        // Drop the first steps while their goroutine and their object occur nowhere else in the story.
        let is_unrelated = |step: &&StoryStep| {
            let same_task_count = self.kept.iter().filter(|other| other.task == step.task).count();
            let same_object_count = self.kept.iter().filter(|other| other.object == step.object).count();
            step.kind == StepKind::Runs && same_task_count == 1 && same_object_count == 1
        };
        let start = self.kept.iter().take_while(is_unrelated).count();
        self.kept.drain(..start);

        // Replace the addresses of the objects by small numbers.
        let mut numbers = BTreeMap::new();
        for object in self.kept.iter_mut().filter_map(|step| step.object.as_mut()) {
            let next = numbers.len() as u64 + 1;
            *object = *numbers.entry(*object).or_insert(next);
        }
        self.kept
    }
}
