//! Shortens the *story*, the list of a run's important events, to its *outline*: the faults, their ends, and the
//! changes of leaders and members.
//!
//! Each sentence of the story has a topic, and its main clause as a headline. The topic decides whether the sentence is
//! in the outline, and in which words. The writer of a sentence can override that.
//!
//! ```text
//! story     ‖ S2 pauses: it does nothing, and keeps its memory
//! outline   ↯ S2 pauses
//! ```
//!
//! The story marks each loss and each rejection with `✗`. The outline keeps that mark for a node that fails by itself.

use super::sentence::{Entry, OutlineRole, Sentence, Topic};
use crate::incident::Stop;
use crate::marks::Tone;

/// The mark of a fault that raftbox has injected.
pub const FAULT: char = '↯';

impl Sentence {
    /// Returns its entry in the outline, if it has one.
    pub(crate) fn in_outline(&self) -> Option<Entry> {
        let (role, words) = self.role_and_words()?;
        let (mark, tone) = match role {
            OutlineRole::Fault => (FAULT, Tone::Plain),
            OutlineRole::Recovery => ('▲', Tone::Plain),
            OutlineRole::Reaction if self.entry.mark == '✗' => ('·', Tone::Plain),
            OutlineRole::Reaction | OutlineRole::Failure => (self.entry.mark, self.entry.tone),
        };
        Some(Entry { mark, tone, text: words.to_owned(), ..self.entry })
    }

    /// Whether it describes a fault that raftbox has injected.
    pub(crate) fn is_fault(&self) -> bool {
        matches!(self.role_and_words(), Some((OutlineRole::Fault, _)))
    }

    fn role_and_words(&self) -> Option<(OutlineRole, &str)> {
        match &self.outline {
            Some((role, words)) => Some((*role, words)),
            None => self.outline_by_topic(),
        }
    }

    fn outline_by_topic(&self) -> Option<(OutlineRole, &str)> {
        // A fault and its end can have the same topic. Then the tone tells them apart.
        let is_bad = self.entry.tone == Tone::Bad;
        let full_text = self.entry.text.as_str();
        Some(match self.topic {
            Topic::Stops(Stop::Trap) => (OutlineRole::Failure, self.headline()),
            // A correct node halts or exits after a fault of its disk. Only the checkers know whether that is a
            // failure.
            Topic::Stops(Stop::Halt) | Topic::Exits => (OutlineRole::Reaction, full_text),
            Topic::Stops(_) | Topic::Signal(_) | Topic::Pauses | Topic::Clock => (OutlineRole::Fault, self.headline()),
            Topic::Lookup(_) => (OutlineRole::Fault, full_text),
            Topic::Network { .. } if is_bad => (OutlineRole::Fault, full_text),
            Topic::Disk if is_bad => (OutlineRole::Fault, self.headline()),
            Topic::Network { is_whole: false } => (OutlineRole::Recovery, full_text),
            Topic::Network { .. } | Topic::Disk | Topic::Starts | Topic::Restarts { .. } | Topic::Resumes => {
                (OutlineRole::Recovery, self.headline())
            }
            Topic::ShutDown | Topic::Members { .. } | Topic::NewAddress => (OutlineRole::Reaction, self.headline()),
            Topic::Leadership { .. } | Topic::State | Topic::Other => return None,
        })
    }
}
