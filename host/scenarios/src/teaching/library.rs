//! The built-in lessons. A lesson explains the run of a scenario, one sentence (a *beat*) at a time.

use super::Lesson;
use crate::{Mistake, parted};

macro_rules! lessons {
    ($($name:literal)+) => { &[$(($name, include_str!(concat!("../../lessons/", $name, ".toml")))),+] };
}

/// The topic of the lessons that make up the lecture.
pub const LECTURE: &str = "The lecture";

/// The lessons in reading order: the name and the text.
pub const LESSONS: &[(&str, &str)] = lessons![
    "first-election" "log-replication" "split-vote" "vote-lost" "heartbeat" "figure-7"
    "election-restriction" "figure-8" "stale-read" "leader-crash" "two-leaders"
    "election-timeout" "late-append" "rolled-back" "silent-leader"
    "slow-leader-disk" "disruptive-rejoin" "partial-partition" "check-quorum" "follower-read"
    "slow-clock" "duplicate-request" "empty-voter" "single-server-change" "joint-consensus"
    "remove-leader" "removal-uncommitted" "leadership-transfer" "lost-disk" "snapshot-sent"
    "snapshot-race"
];

impl Lesson {
    /// Returns each built-in lesson with its name.
    ///
    /// # Panics
    /// If one is invalid, which a test excludes.
    pub fn all() -> impl Iterator<Item = (&'static str, Self)> {
        LESSONS.iter().map(|(name, text)| {
            (*name, Self::read(name, text, Some(name)).unwrap_or_else(|mistake| panic!("{mistake}")))
        })
    }

    /// Returns the built-in lesson with this name, or else the one that shows the scenario with this name. The result
    /// has its own name.
    ///
    /// # Errors
    /// If there is none.
    pub fn built_in(name: &str) -> Result<(&'static str, Self), Mistake> {
        if let Some((name, text)) = LESSONS.iter().find(|(known, _)| *known == name) {
            return Ok((name, Self::read(name, text, Some(name))?));
        }
        let what = "there is no lesson with this name; `raftbox lesson` lists them";
        Self::all().find(|(_, lesson)| lesson.shows(name)).ok_or_else(|| Mistake::at(name, "", None, what.into()))
    }

    /// Whether a beat outside its exercise shows a scenario, or a variant of it.
    #[must_use]
    pub fn shows(&self, scenario: &str) -> bool {
        self.sides.iter().flatten().any(|beat| parted(&beat.run).0 == scenario)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_lesson_asks_and_the_lecture_has_six_rules_with_exercises_and_tasks() {
        let all = Vec::from_iter(Lesson::all());
        for (name, lesson) in &all {
            assert!(lesson.sides.iter().flatten().any(|beat| beat.question.is_some()), "{name}");
            assert!(!lesson.about.learnt.is_empty() && lesson.about.minutes.is_some(), "{name}");
            assert_eq!(lesson.about.topic == LECTURE, !lesson.exercise.is_empty(), "{name}");
        }
        assert_eq!(all.iter().filter(|(_, one)| one.about.rule.is_some() && one.task.is_some()).count(), 6);
        assert_eq!(Lesson::built_in("commit-beyond").unwrap().0, "late-append");
    }
}
