//! Writes the sentences about the operator for the *story*, the list of a run's important events. The *operator* is the
//! simulated person who changes a cluster of ordinary programs.
//!
//! The operator adds and removes members, installs new servers, and upgrades them. It sends its requests from a machine
//! of its own. Each of its actions is an [`Operation`] in the run. A change of the members has several:
//!
//! ```text
//! Requests   the operator starts the change
//! Refuses    a server does not confirm it, so the operator asks again; only the first refusal gets a sentence
//! Confirms   the change is done; the sentence names all members, and the number of requests
//! ```
//!
//! [`Members`] also corrects the sentences that the other parts of the story write without knowing of the operator.

use super::sentence::{Entry, Sentence, Story, Topic};
use crate::marks::Tone;
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Change, Event, NodeId, Operation, printable};
use raftbox_observe::Observed;
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::Roster;
use raftbox_scenario::{Operator, Scenario};

/// The programs that the servers can run, if there are several.
#[derive(Clone, Debug)]
struct Versions {
    /// Says which of them a server runs in each of its boots.
    scenario: Box<Scenario>,
    names: Vec<String>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Members {
    /// The voters and the learners, as the operator knows them.
    roster: Roster,
    /// The machines of the Raft group that the operator changes.
    group: NodeSet,
    operator_machine: Option<NodeId>,
    versions: Option<Versions>,
    boot_counts: Map<NodeId, u32>,
    /// The machines whose new server has not started yet.
    newly_installed: NodeSet,
    /// Whether new servers join without a request of the operator.
    join_by_themselves: bool,
    /// The current change and its server, until its first refusal.
    unrefused_change: Option<(NodeId, Change)>,
    /// The number of refusals of the current change.
    refusals: u32,
    last_refusal: Option<String>,
}

impl Members {
    pub(super) fn new(scenario: &Scenario) -> Self {
        if !scenario.has_programs() {
            return Self::default();
        }
        let names = scenario.version_names();
        Self {
            group: scenario.main_group(),
            operator_machine: scenario.operator_machine(),
            versions: if names.is_empty() {
                None
            } else {
                Some(Versions { scenario: Box::new(scenario.clone()), names })
            },
            join_by_themselves: scenario.operator.as_ref().is_some_and(Operator::joins_by_itself),
            ..Self::default()
        }
    }

    /// Processes an event. The sentences from the index `first_new` on are those that others have written about it.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, story: &mut Story, first_new: usize) {
        if let Event::Cause(Cause::Boot { node, .. }) = observed.event {
            *self.boot_counts.or_default(*node) += 1;
        }

        for mut sentence in story.sentences.split_off(first_new) {
            if !self.is_hidden(&sentence, observed.event.node()) {
                self.complete_start(&mut sentence);
                story.sentences.push(sentence);
            }
        }

        if let Some((node, operation)) = Operation::of(observed.event) {
            self.roster.apply(observed.at, node, operation);
            self.add_operation(node, operation, story);
        }
    }

    /// Whether a sentence is about the operator's own machine, or about the crash or the wipe of one that it shuts
    /// down.
    fn is_hidden(&self, sentence: &Sentence, event_node: Option<NodeId>) -> bool {
        // A printed line has no node of its own, so its event decides.
        if self.operator_machine.is_some() && sentence.node.or(event_node) == self.operator_machine {
            return true;
        }
        let Some(node) = sentence.node else { return false };
        self.group.has(node)
            && matches!(sentence.topic, Topic::Stops(_) | Topic::Disk)
            && self.roster.server(node).is_off
    }

    /// Adds the version to a sentence about the start of a server. Other sentences stay as they are.
    fn complete_start(&mut self, sentence: &mut Sentence) {
        let Some(node) = sentence.node else { return };
        if !self.group.has(node) || !matches!(sentence.topic, Topic::Starts | Topic::Restarts { .. }) {
            return;
        }

        // A new server on an old machine starts, and does not restart.
        if self.newly_installed.has(node) {
            self.newly_installed = self.newly_installed - NodeSet::only(node);
            *sentence = Entry { text: format!("S{node} starts"), ..sentence.entry }.into();
            sentence.about(node, Topic::Starts);
        }
        if let Some(version) = self.version(node) {
            sentence.add_clause(&format!("it runs {}", printable(version)));
        }
    }

    /// Returns the version that the operator has chosen for a server, or else that of its last boot.
    fn version(&self, node: NodeId) -> Option<&str> {
        let Versions { scenario, names } = self.versions.as_ref()?;
        let index = match self.roster.server(node).program {
            Some(chosen) => usize::from(chosen),
            None => scenario.program_index_in_boot(node, self.boot_counts.get(&node).copied().unwrap_or(1)),
        };
        names.get(index).map(String::as_str)
    }

    /// Adds the sentence about an operation at a server, if it gets one.
    fn add_operation(&mut self, node: NodeId, operation: &Operation, story: &mut Story) {
        let mut words = printable(&operation.words(node)).into_owned();
        match *operation {
            // These two describe the first members.
            Operation::Reserves | Operation::Stands(..) if story.at == 0 => _ = story.add('·', Tone::Faint, words),
            Operation::Stands(..) => _ = add_change(story, node, Tone::Plain, words + ", as the logs say"),

            Operation::Requests(change) => {
                self.unrefused_change = Some((node, change));
                self.refusals = 0;
                if self.join_by_themselves && change == Change::Add {
                    words = format!("the operator waits for S{node} to join");
                }
                add_change(story, node, Tone::Plain, words);
            }
            Operation::Answers(true, _) => _ = add_change(story, node, Tone::Plain, words),
            Operation::Answers(false, _) => _ = add_change(story, node, Tone::Faint, words),
            Operation::Refuses(ref reason) => self.add_refusal(node, &printable(reason), story),
            Operation::Confirms(_) => {
                self.unrefused_change = None;
                let sentence = story.add('◇', Tone::Plain, words).about(node, Topic::Members { names_all: true });
                sentence.explain(&self.roster.words(self.group));
                if self.refusals > 0 {
                    sentence.add_clause(&format!("that took {} requests", self.refusals + 1));
                }
            }
            Operation::GivesUp(_) => {
                let sentence = add_change(story, node, Tone::Plain, words);
                if let Some(refusal) = self.last_refusal.take() {
                    sentence.add_clause(&refusal);
                }
            }

            Operation::Installs { joins_as, .. } => {
                self.newly_installed = self.newly_installed | NodeSet::only(node);
                let sentence = add_change(story, node, Tone::Plain, words);
                if joins_as.is_none() {
                    sentence.add_clause("it has its founding flags");
                }
            }
            Operation::Upgrades(_) => {
                if let Some(version) = self.version(node) {
                    words += &format!(" to {}", printable(version));
                }
                add_change(story, node, Tone::Plain, words);
            }
            Operation::ChangesAddress => {
                let address = self.roster.server(node).address().map(|part| part.to_string()).join(".");
                story.add('◇', Tone::Plain, words).about(node, Topic::NewAddress).explain(&address);
            }
            Operation::ShutsDown => _ = story.add('◇', Tone::Plain, words).about(node, Topic::ShutDown),
            _ => {}
        }
    }

    /// Only the first refusal of a change gets a sentence. It explains why the request comes again.
    fn add_refusal(&mut self, node: NodeId, reason: &str, story: &mut Story) {
        self.refusals += 1;
        self.last_refusal = Some(format!("last request at S{node}: {reason}"));
        if let Some((subject, change)) = self.unrefused_change.take() {
            let words = format!("S{node} does not confirm the request to {}", change.words(&format!("S{subject}")));
            add_change(story, node, Tone::Faint, words).explain(reason);
        }
    }
}

/// Adds a sentence about one step in a change of the cluster.
fn add_change(story: &mut Story, node: NodeId, tone: Tone, words: String) -> &mut Sentence {
    story.add('◇', tone, words).about(node, Topic::Members { names_all: false })
}
