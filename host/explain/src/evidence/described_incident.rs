//! An incident in the words of the story: a fault or a change of a server's state, such as "S1 leads term 3".
//!
//! The story has one [`Sentence`] for each important event. The evidence for a failure keeps those about
//! [incidents](crate::incident), and about the like changes of programs. The *account* of the failure, its short
//! explanation, searches them by their [`Category`], and quotes some as its [`Line`]s.

use crate::account_line::{LABEL_MAX, Line};
use crate::phrases::shortened;
use crate::story::{Entry, Sentence, Topic};
use raftbox_event::{EventNumber, NodeId};
use raftbox_observe::EventRef;

/// A group of topics that accounts treat alike.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Category {
    /// A crash, a signal or an exit.
    Stop,
    Restart,
    /// A pause, or its end.
    Pause,
    Disk,
    Network,
    /// A failed lookup of a name.
    Lookup,
    Clock,
    /// A server is elected.
    Leads,
    /// raftbox adds, removes, moves or upgrades a server.
    Members,
    /// Another change of a server's state.
    State,
}

/// A fault or a change of a server's state, with its sentence.
#[derive(Clone, Debug)]
pub(crate) struct DescribedIncident {
    pub(crate) entry: Entry,
    /// The short form of its sentence, for the picture.
    label: String,
    pub(crate) topic: Topic,
    pub(crate) category: Category,
    /// Its server, or 0 for a change of the network.
    pub(crate) node: NodeId,
    /// Whether raftbox has injected it.
    is_fault: bool,
}

impl DescribedIncident {
    pub(crate) fn event_number(&self) -> EventNumber {
        self.entry.event_number()
    }

    pub(crate) fn line(&self) -> Line {
        let Entry { event, at, mark, ref text, .. } = self.entry;
        Line { is_fault: self.is_fault, ..Line::new(EventRef { event, at }, mark, text).labelled(&self.label) }
    }

    /// Whether its server is down or paused afterwards.
    pub(crate) fn stops_server(&self) -> bool {
        self.category == Category::Stop || self.topic == Topic::Pauses
    }

    /// Returns the incident in a sentence, if that is about a fault or the state of a server.
    pub(crate) fn of(sentence: Sentence) -> Option<Self> {
        let Sentence { ref entry, node, topic, .. } = sentence;
        let category = match topic {
            // At time 0, a machine only starts and gets its clock. That is no incident.
            Topic::Starts | Topic::Restarts { .. } | Topic::Clock if entry.at == 0 => return None,
            Topic::Starts | Topic::Restarts { .. } => Category::Restart,
            Topic::Stops(_) | Topic::Signal(_) | Topic::Exits | Topic::ShutDown => Category::Stop,
            Topic::Members { .. } | Topic::NewAddress => Category::Members,
            Topic::Pauses | Topic::Resumes => Category::Pause,
            Topic::Disk => Category::Disk,
            Topic::Network { .. } => Category::Network,
            Topic::Lookup(_) => Category::Lookup,
            Topic::Clock => Category::Clock,
            Topic::Leadership { .. } => Category::Leads,
            Topic::State => Category::State,
            Topic::Other => return None,
        };

        // The loss at a restart is too important to cut off.
        let label = if topic == (Topic::Restarts { has_loss: true }) { &entry.text } else { sentence.headline() };
        Some(Self {
            label: shortened(label, LABEL_MAX),
            is_fault: sentence.is_fault(),
            entry: sentence.entry,
            topic,
            category,
            node: node.unwrap_or(0),
        })
    }
}
