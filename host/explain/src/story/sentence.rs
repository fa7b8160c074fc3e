//! The sentences of the *story*, which describes the important events of a run.
//!
//! Users get an [`Entry`]: the words with their time. Inside this crate, a [`Sentence`] also has the data behind the
//! words. The accounts of failures and the captions of the page read that data, and never parse the words.
//!
//! The observers of the story add a main clause to the [`Story`], and then complete the sentence:
//!
//! ```text
//! story.add('‖', tone, "S2 pauses").about(2, Topic::Pauses).add_clause("it leads")
//!
//! text      S2 pauses; it leads
//! headline  S2 pauses
//! details   it leads
//! ```
//!
//! The *outline* is a short story: only the faults, their ends, and the changes of leaders and members. A *program* is
//! an ordinary server on the simulated Linux, and the *operator* is the simulated person who changes its cluster.

use crate::incident::Stop;
use crate::marks::Tone;
use raftbox_event::{Endpoint, EventNumber, Micros, NodeId, Signal};
use raftbox_observe::EventRef;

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
    /// A node goes down, for example in a crash.
    Stops(Stop),
    /// A program gets a signal.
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
    /// A server's lookup of the name of this peer runs into a fault.
    Lookup(NodeId),
    /// A clock jumps, or changes its speed.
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
    NewAddress,
    /// A node reports another change of its state.
    State,
    /// Output, connections, clients and totals.
    Other,
}

/// The part of a sentence after its main clause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Details {
    None,
    /// Further clauses, with semicolons between them.
    Clauses(String),
    /// The sides of a partition.
    Sides(Vec<Vec<Endpoint>>),
}

/// The role of a sentence in the outline, which decides its mark there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OutlineRole {
    /// raftbox injects a fault.
    Fault,
    /// A node starts, or a fault ends.
    Recovery,
    /// The cluster reacts, for example with an election.
    Reaction,
    /// A node fails by itself.
    Failure,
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
    /// Its role and its words in the outline, if they do not follow from its topic.
    pub(super) outline: Option<(OutlineRole, String)>,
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

    /// Sets its machine and its topic.
    pub(super) fn about(&mut self, node: NodeId, topic: Topic) -> &mut Self {
        self.node = Some(node);
        self.topic = topic;
        self
    }

    /// Puts it into the outline with these words, whatever its topic is.
    pub(super) fn outlined(&mut self, role: OutlineRole, words: impl Into<String>) -> &mut Self {
        self.outline = Some((role, words.into()));
        self
    }

    /// Puts it into the outline with its main clause, whatever its topic is.
    pub(super) fn outlined_as(&mut self, role: OutlineRole) -> &mut Self {
        let words = self.headline().to_owned();
        self.outlined(role, words)
    }

    /// Adds a clause after all others.
    pub(super) fn add_clause(&mut self, clause: &str) -> &mut Self {
        if let Details::Clauses(clauses) = &mut self.details {
            clauses.extend(["; ", clause]);
            self.entry.text.extend(["; ", clause]);
        } else {
            self.begin_details("; ", clause);
        }
        self
    }

    /// Adds a clause that explains the main one, after a colon.
    pub(super) fn explain(&mut self, clause: &str) -> &mut Self {
        self.begin_details(": ", clause);
        self
    }

    /// Makes the text so far the headline, and appends the first clause of the details.
    fn begin_details(&mut self, separator: &str, clause: &str) {
        self.headline = Some(self.entry.text.clone());
        self.details = Details::Clauses(clause.into());
        self.entry.text.extend([separator, clause]);
    }
}

/// The sentences so far, and the current event.
#[derive(Clone, Debug, Default)]
pub(super) struct Story {
    /// The event that the story is processing.
    pub(super) event: EventNumber,
    /// The time of that event.
    pub(super) at: Micros,
    /// The sentences that the caller of the story has not taken yet.
    pub(super) sentences: Vec<Sentence>,
}

impl Story {
    /// Returns the current event with its time.
    pub(super) fn now(&self) -> EventRef {
        EventRef::new(self.event, self.at)
    }

    /// Adds a sentence about the current event, and returns it so that the caller can add a topic and details.
    pub(super) fn add(&mut self, mark: char, tone: Tone, text: impl Into<String>) -> &mut Sentence {
        self.add_at(self.now(), mark, tone, text)
    }

    /// Like [`add`](Self::add), but for an earlier event. The sentence still goes to the end of the list.
    pub(super) fn add_at(
        &mut self,
        moment: EventRef,
        mark: char,
        tone: Tone,
        text: impl Into<String>,
    ) -> &mut Sentence {
        let entry = Entry { event: moment.event, at: moment.at, mark, tone, text: text.into() };
        self.sentences.push_mut(entry.into())
    }
}
