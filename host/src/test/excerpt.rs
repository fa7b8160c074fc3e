//! Chooses the steps of a shrunk Go test that fit one screen.
//!
//! An *interruption* suspends a goroutine (a `task`) just before it uses a lock or a channel (an `object`). Shrinking
//! keeps those that the failure needs, and records the steps around them as a *story*.
//!
//! Most of these interruptions only shift the timing of a later one. An interruption is a *race* if another goroutine
//! uses the same object meanwhile, or if time passes. The excerpt prefers races, and then the interruptions nearest to
//! the failure. It shows three steps of each:
//!
//! ```text
//! task 1 is interrupted before it locks A     shown: `begin`
//! task 2 sends on B                           left out
//! task 2 locks A                              shown: `meanwhile`; this step makes it a race
//! task 1 continues                            shown: `end`
//! ```

use raftbox_programs::interrupt::{StepKind, StoryStep};
use std::collections::BTreeSet;

/// The most lines of a story that is shown whole. The rest of a screen has the failure and its commands.
const LINES_MAX: usize = 24;
/// The most interruptions of an excerpt. Each has three steps, and can have a gap before each of them.
const INTERRUPTIONS_MAX: usize = LINES_MAX / 6;

/// A part of a story.
pub(crate) struct Excerpt {
    /// Its steps. The field `skipped` of each counts the steps that are left out before it.
    pub(crate) steps: Vec<StoryStep>,
    /// The number of interruptions that it leaves out.
    pub(crate) omitted_interruptions: usize,
    /// The number of races in the whole story.
    pub(crate) races: usize,
}

/// The indices of the steps that belong to one interruption.
struct Interruption {
    begin: usize,
    /// The step of another goroutine on the same object, or else the first step of any other goroutine.
    meanwhile: Option<usize>,
    end: Option<usize>,
    is_race: bool,
}

impl Interruption {
    fn starting_at(story: &[StoryStep], begin: usize) -> Self {
        let interrupted = &story[begin];
        let end = (begin + 1..story.len()).find(|index| story[*index].task == interrupted.task);
        let mut between = begin + 1..end.unwrap_or(story.len());

        let overtaking = between.clone().find(|index| story[*index].overtakes(interrupted));
        let is_race = overtaking.is_some() || interrupted.late_us.is_some();
        Self { begin, meanwhile: overtaking.or(between.next()), end, is_race }
    }
}

impl Excerpt {
    /// Returns the excerpt of a story, or `None` if all of it fits.
    pub(crate) fn of(story: &[StoryStep]) -> Option<Self> {
        let gaps = story.iter().filter(|step| step.skipped > 0).count();
        if story.len() + gaps <= LINES_MAX {
            return None;
        }

        let is_interrupted = |index: &usize| story[*index].kind == StepKind::Interrupted;
        let beginnings = (0..story.len()).filter(is_interrupted);
        let mut interruptions = Vec::from_iter(beginnings.map(|begin| Interruption::starting_at(story, begin)));
        interruptions.sort_by_key(|interruption| (interruption.is_race, interruption.begin));

        let mut shown = BTreeSet::new();
        for Interruption { begin, meanwhile, end, .. } in interruptions.iter().rev().take(INTERRUPTIONS_MAX) {
            shown.extend([Some(*begin), *meanwhile, *end].into_iter().flatten());
        }
        Some(Self {
            steps: select(story, &shown),
            omitted_interruptions: interruptions.iter().filter(|one| !shown.contains(&one.begin)).count(),
            races: interruptions.iter().filter(|one| one.is_race).count(),
        })
    }
}

/// Returns the steps with these indices. Their objects are numbered again from 1, in the order of their first use.
fn select(story: &[StoryStep], indices: &BTreeSet<usize>) -> Vec<StoryStep> {
    let mut steps = Vec::new();
    let mut objects = Vec::new();
    let mut skipped = 0;
    for (index, step) in story.iter().enumerate() {
        skipped += step.skipped;
        if !indices.contains(&index) {
            skipped += 1;
            continue;
        }

        if step.object.is_some() && !objects.contains(&step.object) {
            objects.push(step.object);
        }
        let object = (1..).zip(&objects).find(|(_, object)| **object == step.object).map(|(number, _)| number);
        steps.push(StoryStep { skipped: std::mem::take(&mut skipped), object, ..step.clone() });
    }
    steps
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(task: u64, kind: StepKind, object: u64) -> StoryStep {
        let [thread, action, place] = Default::default();
        StoryStep { skipped: 1, task, thread, kind, action, object: Some(object), place, late_us: None }
    }

    /// Returns an interruption of task 1 before an object, during which task 2 uses two others.
    fn interruption(object: u64, used: [u64; 2]) -> [StoryStep; 4] {
        let [first, second] = used.map(|object| step(2, StepKind::Runs, object));
        [step(1, StepKind::Interrupted, object), first, second, step(1, StepKind::Continues, object)]
    }

    #[test]
    fn an_early_race_is_shown_before_later_interruptions_that_only_shift_the_timing() {
        let race = interruption(50, [7, 50]);
        assert!(Excerpt::of(&race).is_none());

        let story = Vec::from_iter(race.into_iter().chain((0..34).flat_map(|_| interruption(8, [9, 9]))));
        let Excerpt { steps, omitted_interruptions, races } = Excerpt::of(&story).unwrap();
        // Of 35 interruptions, the race and the last three are shown, with three steps each.
        assert_eq!((steps.len(), omitted_interruptions, races), (12, 31, 1));
        let start = Vec::from_iter(steps[..3].iter().map(|step| (step.task, step.object, step.skipped)));
        assert_eq!(start, [(1, Some(1), 1), (2, Some(1), 3), (1, Some(1), 1)]);
    }
}
