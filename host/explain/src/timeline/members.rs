//! The operator of programs in the story: changes of the members, new servers, and the version that each server starts with.

use super::{Entry, Sentence, Story, Topic};
use crate::signs::Tone;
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
    /// Whether new servers ask for their place by themselves.
    have_to_ask: bool,
    /// The current change until its first refusal, the number of its refusals, and the last one.
    change: Option<(NodeId, Change)>,
    refusals: u32,
    last_refusal: String,
}

impl Members {
    pub(super) fn new(scenario: &Scenario) -> Self {
        if !scenario.has_programs() {
            return Self::default();
        }
        let versions = Some(scenario.version_names()).filter(|names| !names.is_empty());
        let versions = versions.map(|names| (Box::new(scenario.clone()), names));
        let have_to_ask = scenario.operator.as_ref().is_some_and(Operator::joins_by_itself);
        let (group, machine) = (scenario.main_group(), scenario.operator_machine());
        Self { group, machine, versions, have_to_ask, ..Self::default() }
    }

    /// Processes an event. It also edits the sentences that others have made of it, from the place `first` on.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, story: &mut Story, first: usize) {
        if let Event::Cause(Cause::Boot { node, .. }) = observed.event {
            *self.boots.or_default(*node) += 1;
        }
        let new = story.sentences.split_off(first);
        story.sentences.extend(new.into_iter().filter_map(|sentence| self.edit(sentence, observed.event.node())));
        if let Some((node, operation)) = Operation::of(observed.event) {
            self.roster.apply(observed.at, node, operation);
            self.tell(node, operation, story);
        }
    }

    /// Leaves out the operator's own machine, and the crash and the wipe of a machine that it has shut down.
    fn edit(&mut self, mut sentence: Sentence, of_event: Option<NodeId>) -> Option<Sentence> {
        if self.machine.is_some() && sentence.node.or(of_event) == self.machine {
            return None;
        }
        let Some(node) = sentence.node.filter(|node| self.group.has(*node)) else { return Some(sentence) };
        match sentence.topic {
            Topic::Stops(_) | Topic::Disk if self.roster.server(node).is_off => return None,
            Topic::Starts | Topic::Restarts { .. } => {}
            _ => return Some(sentence),
        }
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
        let own = || scenario.program_at(node, self.boots.get(&node).copied().unwrap_or(1));
        names.get(self.roster.server(node).program.map_or_else(own, usize::from)).map(String::as_str)
    }

    fn tell(&mut self, node: NodeId, operation: Operation<'_>, story: &mut Story) {
        let (server, mut words) = (self.roster.server(node), printable(&operation.words(node)).into_owned());
        let (mark, tone, clauses) = match operation {
            Operation::Reserves | Operation::Stands(..) if story.at == 0 => {
                story.tell('·', Tone::Faint, words);
                return;
            }
            Operation::Stands(..) => {
                words += ", as the logs say";
                ('◇', Tone::Plain, String::new())
            }
            Operation::Confirms(_) => {
                self.change = None;
                let tries = match self.refusals {
                    0 => String::new(),
                    refusals => format!("; that took {} requests", refusals + 1),
                };
                ('◇', Tone::Plain, format!(": {}{tries}", self.roster.words(self.group)))
            }
            Operation::Installs { joins_as, .. } => {
                self.fresh = self.fresh | NodeSet::only(node);
                ('◇', Tone::Plain, if joins_as.is_none() { "; it has its founding flags" } else { "" }.into())
            }
            Operation::Moves => {
                ('◇', Tone::Plain, format!(": {}", server.address().map(|part| part.to_string()).join(".")))
            }
            Operation::Upgrades(_) => {
                words.extend(self.version(node).map(|name| format!(" to {}", printable(name))));
                ('◇', Tone::Plain, String::new())
            }
            Operation::Requests(change) => {
                (self.change, self.refusals) = (Some((node, change)), 0);
                if self.have_to_ask && change == Change::Add {
                    words = format!("the operator waits for S{node} to join");
                }
                ('◇', Tone::Plain, String::new())
            }
            Operation::GivesUp(_) => ('◇', Tone::Plain, std::mem::take(&mut self.last_refusal)),
            Operation::ShutsDown => ('◇', Tone::Plain, String::new()),
            Operation::Answers(accepts, _) => ('◇', if accepts { Tone::Plain } else { Tone::Faint }, String::new()),
            // The first refusal explains why the request comes again.
            Operation::Refuses(why) => {
                self.refusals += 1;
                self.last_refusal = format!("; last request at S{node}: {}", printable(why));
                let Some((of, change)) = self.change.take() else { return };
                words = format!("S{node} does not confirm the request to {}", change.words(&format!("S{of}")));
                ('◇', Tone::Faint, format!(": {}", printable(why)))
            }
            _ => return,
        };
        let topic = match operation {
            Operation::ShutsDown => Topic::ShutDown,
            Operation::Moves => Topic::Moves,
            _ => Topic::Members { names_all: matches!(operation, Operation::Confirms(_)) },
        };
        story.tell(mark, tone, words).about(node, topic).append(&clauses);
    }
}
