//! Records the *story* of a run: the steps of goroutines around each interruption. The other steps are only counted.

use super::Point;
use crate::nanos::Nanos;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The number of steps that are kept before an interruption or its end, and after it.
const BEFORE: usize = 3;
const AFTER: usize = 6;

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
    skipped: u64,
    /// The number of steps that are still to keep.
    wanted: usize,
    /// The step before which each goroutine was interrupted.
    pending: BTreeMap<u64, StoryStep>,
    /// The interrupted goroutines whose object another one has used since.
    overtaken: BTreeSet<u64>,
    pub(super) names: BTreeMap<u64, String>,
}

impl Story {
    /// Adds a step. If it is interrupted, it has a `delay`, which can be 0.
    pub(super) fn add(&mut self, point: &Point<'_>, place: String, delay: Option<Nanos>) {
        let (interrupts, late_us) =
            (delay.is_some(), delay.filter(|delay| *delay > Nanos::ZERO).map(Nanos::as_micros_ceil));
        // A task of tokio reaches its point again after an interruption.
        let kind = match (self.pending.remove(&point.task), interrupts) {
            (_, true) => StepKind::Interrupted,
            (Some(_), false) => StepKind::Continues,
            (None, false) => StepKind::Runs,
        };
        let (action, object) = (String::from_utf8_lossy(point.action).into(), Some(point.object).filter(|at| *at != 0));
        let thread = self.names.get(&point.task).cloned().unwrap_or_default();
        let step = StoryStep { skipped: 0, task: point.task, thread, kind, action, object, place, late_us };
        // One await of tokio can pass several points.
        let is_same =
            |last: &StoryStep| (last.task, &last.action, &last.place) == (step.task, &step.action, &step.place);
        if kind == StepKind::Runs && object.is_none() && self.recent.back().or(self.kept.last()).is_some_and(is_same) {
            return;
        }
        self.pending.extend(interrupts.then(|| (point.task, step.clone())));
        self.push(step);
    }

    pub(super) fn resume(&mut self, task: u64) {
        if let Some(step) = self.pending.remove(&task) {
            self.push(StoryStep { kind: StepKind::Continues, late_us: None, ..step });
        }
    }

    fn push(&mut self, step: StoryStep) {
        if step.kind != StepKind::Runs {
            self.wanted = AFTER + 1;
            self.overtaken.remove(&step.task);
        }

        // The first step that overtakes an interrupted one shows the race, however much later it comes.
        for interrupted in self.pending.values() {
            if step.overtakes(interrupted) && self.overtaken.insert(interrupted.task) {
                self.wanted = self.wanted.max(1);
            }
        }

        self.recent.push_back(step);
        if self.wanted > 0 {
            self.wanted -= 1;
            self.recent[0].skipped = std::mem::take(&mut self.skipped);
            self.kept.extend(self.recent.drain(..));
        } else if self.recent.len() > BEFORE {
            self.recent.pop_front();
            self.skipped += 1;
        }
    }

    pub(super) fn finish(mut self) -> Vec<StoryStep> {
        // Drop the first steps while their goroutine and their object occur nowhere else in the story.
        let is_alone = |step: &StoryStep| {
            step.kind == StepKind::Runs && self.kept.iter().filter(|other| other.task == step.task).count() == 1
        };
        let unrelated = |step: &&StoryStep| {
            is_alone(step) && self.kept.iter().filter(|other| other.object == step.object).count() == 1
        };
        let start = self.kept.iter().take_while(unrelated).count();
        self.kept.drain(..start);
        let mut numbers = BTreeMap::new();
        for object in self.kept.iter_mut().filter_map(|step| step.object.as_mut()) {
            let next = numbers.len() as u64 + 1;
            *object = *numbers.entry(*object).or_insert(next);
        }
        self.kept
    }
}
