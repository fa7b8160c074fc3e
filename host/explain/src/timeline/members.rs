//! The operator of programs in the story: changes of the members, new servers, and the version that each server starts with.

use super::sentence::{Entry, Sentence, Story, Topic};
use crate::marks::Tone;
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Change, Event, NodeId, Operation, printable};
use raftbox_observe::Observed;
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::Roster;
use raftbox_scenario::{Operator, Scenario};

#[derive(Clone, Debug, Default)]
pub(super) struct Members {
    roster: Roster,
    group: NodeSet,
    /// The operator's machine.
    machine: Option<NodeId>,
    /// The scenario and the names of its programs, if the servers can run different versions.
    versions: Option<(Box<Scenario>, Vec<String>)>,
    boots: Map<NodeId, u32>,
    /// The machines whose new server has not started yet.
    fresh: NodeSet,
    /// Whether new servers join without a request of the operator.
    join_by_themselves: bool,
    /// The current change until its first refusal, the number of its refusals, and the last one.
    change: Option<(NodeId, Change)>,
    refusals: u32,
    last_refusal: Option<String>,
}

impl Members {
    pub(super) fn new(scenario: &Scenario) -> Self {
        if !scenario.has_programs() {
            return Self::default();
        }
        let versions = Some(scenario.version_names()).filter(|names| !names.is_empty());
        let versions = versions.map(|names| (Box::new(scenario.clone()), names));
        let join_by_themselves = scenario.operator.as_ref().is_some_and(Operator::joins_by_itself);
        let (group, machine) = (scenario.main_group(), scenario.operator_machine());
        Self { group, machine, versions, join_by_themselves, ..Self::default() }
    }

    /// Processes an event. It also edits the sentences from the place `first` on, which the other parts of the story made of this event.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, story: &mut Story, first: usize) {
        if let Event::Cause(Cause::Boot { node, .. }) = observed.event {
            *self.boots.or_default(*node) += 1;
        }
        let new = story.sentences.split_off(first);
        story.sentences.extend(new.into_iter().filter_map(|sentence| self.edit(sentence, observed.event.node())));
        if let Some((node, operation)) = Operation::of(observed.event) {
            self.roster.apply(observed.at, node, operation);
            self.add_operation(node, operation, story);
        }
    }

    /// Drops a sentence about the operator's own machine, or about the crash and the wipe of a machine that it has shut down.
    /// Adds the version to the start of a server.
    fn edit(&mut self, mut sentence: Sentence, of_event: Option<NodeId>) -> Option<Sentence> {
        // A printed line has no node of its own, so its event decides.
        if self.machine.is_some() && sentence.node.or(of_event) == self.machine {
            return None;
        }
        let Some(node) = sentence.node.filter(|node| self.group.has(*node)) else { return Some(sentence) };
        match sentence.topic {
            Topic::Stops(_) | Topic::Disk if self.roster.server(node).is_off => return None,
            Topic::Starts | Topic::Restarts { .. } => {}
            _ => return Some(sentence),
        }
        // A new server on an old machine starts, and does not restart.
        if self.fresh.has(node) {
            self.fresh = self.fresh - NodeSet::only(node);
            sentence = Entry { text: format!("S{node} starts"), ..sentence.entry }.into();
            sentence.about(node, Topic::Starts);
        }
        if let Some(version) = self.version(node) {
            sentence.add_clause(&format!("it runs {}", printable(version)));
        }
        Some(sentence)
    }

    /// Returns the version of a server's last start.
    fn version(&self, node: NodeId) -> Option<&str> {
        let (scenario, names) = self.versions.as_ref()?;
        let own = || scenario.program_index_in_boot(node, self.boots.get(&node).copied().unwrap_or(1));
        names.get(self.roster.server(node).program.map_or_else(own, usize::from)).map(String::as_str)
    }

    fn add_operation(&mut self, node: NodeId, operation: Operation<'_>, story: &mut Story) {
        let mut words = printable(&operation.words(node)).into_owned();
        let (mut tone, mut explanation, mut clause) = (Tone::Plain, None, None);
        match operation {
            Operation::Reserves | Operation::Stands(..) if story.at == 0 => {
                story.add('·', Tone::Faint, words);
                return;
            }
            Operation::Stands(..) => words += ", as the logs say",
            Operation::Confirms(_) => {
                self.change = None;
                explanation = Some(self.roster.words(self.group));
                if self.refusals > 0 {
                    clause = Some(format!("that took {} requests", self.refusals + 1));
                }
            }
            Operation::Installs { joins_as, .. } => {
                self.fresh = self.fresh | NodeSet::only(node);
                if joins_as.is_none() {
                    clause = Some("it has its founding flags".into());
                }
            }
            Operation::ChangesAddress => {
                explanation = Some(self.roster.server(node).address().map(|part| part.to_string()).join("."));
            }
            Operation::Upgrades(_) => words.extend(self.version(node).map(|name| format!(" to {}", printable(name)))),
            Operation::Requests(change) => {
                (self.change, self.refusals) = (Some((node, change)), 0);
                if self.join_by_themselves && change == Change::Add {
                    words = format!("the operator waits for S{node} to join");
                }
            }
            Operation::GivesUp(_) => clause = self.last_refusal.take(),
            Operation::ShutsDown | Operation::Answers(true, _) => {}
            Operation::Answers(false, _) => tone = Tone::Faint,
            Operation::Refuses(why) => {
                self.refusals += 1;
                self.last_refusal = Some(format!("last request at S{node}: {}", printable(why)));
                // Only the first refusal gets a sentence. It explains why the request comes again.
                let Some((of, change)) = self.change.take() else { return };
                words = format!("S{node} does not confirm the request to {}", change.words(&format!("S{of}")));
                (tone, explanation) = (Tone::Faint, Some(printable(why).into_owned()));
            }
            _ => return,
        }
        let topic = match operation {
            Operation::ShutsDown => Topic::ShutDown,
            Operation::ChangesAddress => Topic::NewAddress,
            _ => Topic::Members { names_all: matches!(operation, Operation::Confirms(_)) },
        };
        let sentence = story.add('◇', tone, words).about(node, topic);
        if let Some(explanation) = explanation {
            sentence.explain(&explanation);
        }
        if let Some(clause) = clause {
            sentence.add_clause(&clause);
        }
    }
}
