//! Collects what `raftbox` prints about a run, event by event, so that it can print while the run continues.
//!
//! The main part is the *story*, a sentence for each important event, which the [`StoryWriter`] writes. A *note* is an
//! event in which a node reports a step of Raft. The kinds of notes decide which properties can be checked.

use crate::story::{Entry, StoryWriter};
use raftbox_check::needs::NoteKinds;
use raftbox_event::{Cause, Effect, Event, EventNumber, NodeId};
use raftbox_observe::Observed;
use raftbox_scenario::Scenario;

/// The facts about a run up to its current event.
#[derive(Clone, Debug)]
pub struct Summary {
    /// The story, with the state of the nodes and the outcomes of operations.
    pub story: StoryWriter,
    /// The sentences that the caller has not taken yet, each with the number of the event that completed it.
    pub entries: Vec<(EventNumber, Entry)>,
    /// The main events so far, in a few words each.
    pub outline: Vec<Entry>,
    /// The kinds of notes that the nodes wrote.
    pub notes: NoteKinds,
    /// The reason of the first node that halted.
    pub halted: Option<String>,
    /// The number of steps of the simulation.
    pub steps: usize,
    /// The number of the current event.
    event: EventNumber,
    kept: KeptStory,
}

/// The part of the story that a summary keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeptStory {
    /// No sentence.
    Nothing,
    /// The main events, in `outline`.
    Outline,
    /// All sentences, in `entries`.
    Whole,
}

impl Summary {
    /// The summary of a run before its first event. Without `keeps_entries`, it drops the sentences of the story.
    #[must_use]
    pub fn new(scenario: &Scenario, keeps_entries: bool) -> Self {
        Self::keeping(scenario, if keeps_entries { KeptStory::Whole } else { KeptStory::Nothing })
    }

    /// Like `new`, but `kept` can also choose the outline.
    #[must_use]
    pub fn keeping(scenario: &Scenario, kept: KeptStory) -> Self {
        Self {
            story: StoryWriter::of(scenario),
            entries: Vec::new(),
            outline: Vec::new(),
            notes: NoteKinds::default(),
            halted: None,
            steps: 0,
            event: EventNumber::FIRST,
            kept,
        }
    }

    /// Processes the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        self.event = observed.number();
        self.story.observe(observed);
        self.notes.observe(observed);
        match observed.event {
            // Each cause, an input to a node, is one step. But `Decide` injects a fault into the current one.
            Event::Cause(Cause::Decide { .. }) => {}
            Event::Cause(_) => self.steps += 1,
            Event::Effect(Effect::Halted { reason, .. }) if self.halted.is_none() => {
                self.halted = Some(String::from_utf8_lossy(reason).into_owned());
            }
            Event::Effect(_) => {}
        }
        self.take_entries();
    }

    /// Processes a line that a node logged right after the current event.
    pub fn log(&mut self, node: NodeId, level: u32, line: &str) {
        self.story.log(node, level, line);
        self.take_entries();
    }

    /// Adds the last sentences at the end of the run.
    pub fn finish(&mut self) {
        self.story.finish();
        self.take_entries();
    }

    fn take_entries(&mut self) {
        for sentence in self.story.take_sentences() {
            match self.kept {
                KeptStory::Nothing => {}
                KeptStory::Outline => self.outline.extend(sentence.in_outline()),
                KeptStory::Whole => self.entries.push((self.event, sentence.entry)),
            }
        }
    }
}
