//! The outline of a story: its faults, their ends, and the changes of leaders and members, each in a few words.
//!
//! The whole story marks each loss and each rejection with `✗`. The outline keeps that mark for a node that fails by itself.

use super::sentence::{Entry, Sentence, Topic};
use crate::marks::Tone;
use crate::turning_point::Stop;

/// The mark of a fault that raftbox has injected.
pub const FAULT: char = '↯';

/// The part that a sentence plays in the outline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    /// raftbox injects a fault.
    Fault,
    /// A node starts, or a fault ends.
    Recovery,
    /// The cluster reacts, for example with an election.
    Reaction,
    /// A node fails by itself.
    Failure,
}

impl Sentence {
    /// Puts it into the outline with these words, whatever its topic is.
    pub(super) fn outlined(&mut self, part: Part, words: impl Into<String>) -> &mut Self {
        self.outline = Some((part, words.into()));
        self
    }

    /// Does the same with its main clause.
    pub(super) fn outlined_as(&mut self, part: Part) -> &mut Self {
        let words = self.headline().to_owned();
        self.outlined(part, words)
    }

    /// Returns its entry in the outline, if it has one.
    pub(crate) fn in_outline(&self) -> Option<Entry> {
        let (part, words) = match &self.outline {
            Some((part, words)) => (*part, words.as_str()),
            None => self.outline_by_topic()?,
        };
        let (mark, tone) = match part {
            Part::Fault => (FAULT, Tone::Plain),
            Part::Recovery => ('▲', Tone::Plain),
            Part::Reaction if self.entry.mark == '✗' => ('·', Tone::Plain),
            Part::Reaction | Part::Failure => (self.entry.mark, self.entry.tone),
        };
        Some(Entry { mark, tone, text: words.to_owned(), ..self.entry })
    }

    fn outline_by_topic(&self) -> Option<(Part, &str)> {
        let is_bad = self.entry.tone == Tone::Bad;
        let whole = self.entry.text.as_str();
        Some(match self.topic {
            Topic::Stops(Stop::Trap) => (Part::Failure, self.headline()),
            // A correct node halts or exits after a fault of its disk. Only the checkers know whether that is a failure.
            Topic::Stops(Stop::Halt) | Topic::Exits => (Part::Reaction, whole),
            Topic::Stops(_) | Topic::Signal(_) | Topic::Pauses | Topic::Clock => (Part::Fault, self.headline()),
            Topic::Network { .. } if is_bad => (Part::Fault, whole),
            Topic::Disk if is_bad => (Part::Fault, self.headline()),
            Topic::Network { is_whole: false } => (Part::Recovery, whole),
            Topic::Network { .. } | Topic::Disk | Topic::Starts | Topic::Restarts { .. } | Topic::Resumes => {
                (Part::Recovery, self.headline())
            }
            Topic::ShutDown | Topic::Members { .. } | Topic::Moves => (Part::Reaction, self.headline()),
            Topic::Leadership { .. } | Topic::State | Topic::Other => return None,
        })
    }
}
