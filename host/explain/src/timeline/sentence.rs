//! A sentence of the story with its data. Accounts of failures and the film read the data, and never the words.

use super::outline::Part;
use crate::marks::Tone;
use crate::turning_point::Stop;
use raftbox_event::{Endpoint, EventNumber, Micros, NodeId, Signal};
use raftbox_observe::EventRef;
use std::collections::BTreeSet;

/// A sentence of the story.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The number of its event, or of the first one if it has several.
    pub event: u64,
    /// The time of that event.
    pub at: Micros,
    /// A mark, as in [`event_lines`](crate::event_lines).
    pub mark: char,
    /// The hint for its colour.
    pub tone: Tone,
    /// The sentence.
    pub text: String,
}

impl Entry {
    /// Returns the number of its event.
    #[doc(hidden)]
    #[inline]
    #[must_use]
    pub fn event_number(&self) -> EventNumber {
        EventNumber::new(self.event)
    }
}

/// The topic of a sentence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Topic {
    /// A program starts for the first time.
    Starts,
    /// A node starts again. `has_loss` says whether its disk lacks data that it had written.
    Restarts {
        has_loss: bool,
    },
    Stops(Stop),
    Signal(Signal),
    /// A program ends by itself.
    Exits,
    Pauses,
    Resumes,
    /// A fault of a disk, or its end.
    Disk,
    /// Links are cut or heal. `is_whole` says whether all links work afterwards.
    Network {
        is_whole: bool,
    },
    Clock,
    /// A node campaigns, leads, steps down or changes the members, in this term if the sentence names one.
    Leadership {
        term: Option<u64>,
    },
    /// The operator of programs shuts a machine down.
    ShutDown,
    /// Another action of that operator, or a change of the members.
    Members {
        /// Whether the sentence names all members.
        names_all: bool,
    },
    /// A server gets a new address.
    Moves,
    /// A node reports another change of its state.
    State,
    /// Output, connections, clients and totals.
    Other,
}

/// The part of a sentence after its main clause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Details {
    None,
    Clauses(String),
    /// The sides of a partition.
    Sides(Vec<BTreeSet<Endpoint>>),
}

/// An [`Entry`] with the data behind its words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sentence {
    pub(crate) entry: Entry,
    /// The machine that it is about, or the first of several. The network and [`Topic::Other`] have none.
    pub(crate) node: Option<NodeId>,
    pub(crate) topic: Topic,
    /// The main clause, if that is not the whole text.
    pub(super) headline: Option<String>,
    pub(crate) details: Details,
    /// Its part and its words in the outline, if they do not follow from its topic.
    pub(super) outline: Option<(Part, String)>,
}

impl From<Entry> for Sentence {
    fn from(entry: Entry) -> Self {
        Self { entry, node: None, topic: Topic::Other, headline: None, details: Details::None, outline: None }
    }
}

impl Sentence {
    /// Returns the main clause.
    pub(crate) fn headline(&self) -> &str {
        self.headline.as_ref().unwrap_or(&self.entry.text)
    }

    pub(super) fn about(&mut self, node: NodeId, topic: Topic) -> &mut Self {
        (self.node, self.topic) = (Some(node), topic);
        self
    }

    /// Adds a clause after all others.
    pub(super) fn add_clause(&mut self, clause: &str) -> &mut Self {
        if let Details::Clauses(clauses) = &mut self.details {
            for text in [clauses, &mut self.entry.text] {
                text.extend(["; ", clause]);
            }
        } else {
            self.add_details("; ", clause);
        }
        self
    }

    /// Adds a clause that explains the main one, after a colon.
    pub(super) fn explain(&mut self, clause: &str) -> &mut Self {
        self.add_details(": ", clause);
        self
    }

    fn add_details(&mut self, separator: &str, clause: &str) {
        self.headline = Some(self.entry.text.clone());
        self.details = Details::Clauses(clause.into());
        self.entry.text.extend([separator, clause]);
    }
}

/// The sentences so far, and the current event.
#[derive(Clone, Debug, Default)]
pub(super) struct Story {
    pub(super) event: u64,
    pub(super) at: Micros,
    pub(super) sentences: Vec<Sentence>,
}

impl Story {
    pub(super) fn now(&self) -> EventRef {
        EventRef { event: self.event, at: self.at }
    }

    /// Adds a sentence about the current event, and returns it so that the caller can add a topic and details.
    pub(super) fn add(&mut self, mark: char, tone: Tone, text: impl Into<String>) -> &mut Sentence {
        self.add_at(self.now(), mark, tone, text)
    }

    /// The same for an earlier event.
    pub(super) fn add_at(
        &mut self,
        moment: EventRef,
        mark: char,
        tone: Tone,
        text: impl Into<String>,
    ) -> &mut Sentence {
        self.sentences.push_mut(Entry { event: moment.event, at: moment.at, mark, tone, text: text.into() }.into())
    }
}
