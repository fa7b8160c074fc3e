//! Finds the facts behind the clues of a violation, for its explanation.
//!
//! A rule of Raft attaches *clues* to its violation, such as "the entry of node 2 at index 7". The explanation of a
//! server's failure can only quote *facts*: the lines in which its nodes report their steps. So `rulings` calls
//! [`find`], which replaces each clue by the events of the matching facts, here node 2's last `append` at index 7.
//!
//! A *step* is a fact, or the *departure* of a reply: the later event in which a vote or an acknowledgement has left
//! its node.

use super::RaftFacts;
use super::groups::FactGroup;
use super::step::FactStep;
use crate::{Breach, Clue};
use raftbox_abi::note::Role;
use raftbox_event::NodeId;
use raftbox_observe::facts::{Change, Start};

/// Whether a fact of a node has put an index into its log.
fn adds_index(change: &Change<'_>, index: u64) -> bool {
    match *change {
        Change::Append { index: appended, .. } => appended == index,
        Change::Install { index: last, .. } => last >= index,
        Change::Start(Start { last: (last_index, _), .. }) => last_index >= index,
        _ => false,
    }
}

/// Whether a fact can change the members in the log of its node.
fn can_change_members(change: &Change<'_>) -> bool {
    matches!(
        change,
        Change::Append { voters: Some(_), .. } | Change::Install { .. } | Change::Truncate { .. } | Change::Start(_)
    )
}

/// Returns the facts of a violation, with its own step first. If data was not durable, the first sync that came too
/// late follows.
pub(super) fn find(breach: &Breach, facts: &RaftFacts, group: &FactGroup<'_>) -> Vec<Clue> {
    let end = group.steps.partition_point(|step| step.moment.number() <= breach.event);
    let steps = &group.steps[..end];
    let violating_step = steps.last().filter(|step| step.moment.number() == breach.event);

    let mut search = FactSearch { group, steps, violating_step, found: Vec::new() };
    search.add_decision_of_reply();
    for clue in &breach.clues {
        search.add_facts_for(clue);
    }

    let mut clues: Vec<Clue> =
        search.found.iter().map(|step| Clue::Fact(step.life.machine, step.moment.number())).collect();
    if let Some(step) = violating_step {
        clues.insert(0, Clue::Fact(step.life.machine, breach.event));
        if breach.property == "saved-before-reply" {
            clues.extend(find_late_sync(facts, step, &search.found));
        }
    }
    clues
}

/// Finds the sync that the process should have awaited before its `reply`.
fn find_late_sync(facts: &RaftFacts, reply: &FactStep<'_>, found: &[&FactStep<'_>]) -> Option<Clue> {
    // The first fact found that is no reply has the unsaved data.
    let unsaved = found.iter().find(|step| !matches!(step.change, Change::Vote { .. } | Change::Ack { .. }))?;
    let machine = reply.life.machine;
    let sync = facts.machines.history(machine).sync_after(unsaved.moment.number())?;
    if sync.boot != reply.life.boot {
        return None;
    }
    Some(Clue::LateSync(machine, sync.began.number()))
}

/// Collects facts from before a violation.
struct FactSearch<'a> {
    group: &'a FactGroup<'a>,
    /// The steps up to and including the violation.
    steps: &'a [FactStep<'a>],
    violating_step: Option<&'a FactStep<'a>>,
    found: Vec<&'a FactStep<'a>>,
}

impl<'a> FactSearch<'a> {
    fn facts(&self) -> impl DoubleEndedIterator<Item = &'a FactStep<'a>> + use<'a> {
        self.steps.iter().filter(|step| !step.is_departure())
    }

    fn facts_of_node(&self, node: NodeId) -> impl DoubleEndedIterator<Item = &'a FactStep<'a>> + use<'a> {
        let numbers = &self.group.nodes;
        self.facts().filter(move |step| numbers[step.life.id] == node)
    }

    /// Adds the last matching fact of a node, if there is one.
    fn add_last(&mut self, node: NodeId, is_match: &dyn Fn(&Change<'_>) -> bool) {
        let last = self.facts_of_node(node).rfind(|step| is_match(&step.change));
        self.found.extend(last);
    }

    fn add_last_of_each_node(&mut self, is_match: &dyn Fn(&Change<'_>) -> bool) {
        for node in self.group.nodes.values() {
            self.add_last(*node, is_match);
        }
    }

    /// If the violation is a departure, this adds the fact in which the node decided on that reply.
    fn add_decision_of_reply(&mut self) {
        let Some(decided) = self.violating_step.and_then(|step| step.decided) else { return };
        let decision = self.facts().rfind(|step| step.moment.number() == decided);
        self.found.extend(decision);
    }

    fn add_facts_for(&mut self, clue: &Clue) {
        match *clue {
            Clue::Entry(node, index) => self.add_entry(node, index),
            Clue::Origin(index, term) | Clue::Copies(index, term) => self.add_replication(index, term),
            Clue::Commit(node, wanted) => {
                self.add_last(node, &|change| matches!(*change, Change::Commit { index } if index >= wanted));
            }
            Clue::Applied(node, wanted) => self.add_last(node, &|change| match *change {
                Change::Apply { index, .. } | Change::Install { index, .. } => index == wanted,
                _ => false,
            }),
            // The current term and vote, and those that they have replaced.
            Clue::Vote(node) => {
                let hard_states = self
                    .facts_of_node(node)
                    .filter(|step| matches!(step.change, Change::Term { .. } | Change::Start(_)));
                self.found.extend(hard_states.rev().take(2));
            }
            Clue::Election(node, won_term) => {
                self.add_role(node, Role::Leader, won_term);
                self.add_last_of_each_node(&|change| matches!(*change, Change::Vote { term, .. } if term == won_term));
            }
            Clue::Campaign(node, term) => self.add_role(node, Role::Candidate, term),
            Clue::ReturnedEntries => self.add_returned_entries(),
            Clue::Members(node) => {
                self.add_last(node, &|change| matches!(change, Change::Members { .. }));
                self.add_last(node, &can_change_members);
            }
            _ => {}
        }
    }

    fn add_role(&mut self, node: NodeId, wanted_role: Role, wanted_term: u64) {
        self.add_last(node, &|change| match *change {
            Change::Role { role, term, .. } => role == wanted_role && term == wanted_term,
            _ => false,
        });
    }

    /// Adds the fact by which a node got its entry at an index.
    fn add_entry(&mut self, node: NodeId, entry_index: u64) {
        if self.violating_step.is_some_and(FactStep::is_start) {
            // A start that lacks a promised entry can have another one at its index. So skip the starts, and add the
            // acknowledgement that made the promise.
            self.add_last(node, &|change| adds_index(change, entry_index) && !matches!(change, Change::Start(_)));
            self.add_last(node, &|change| matches!(*change, Change::Ack { index, .. } if index >= entry_index));
        } else {
            self.add_last(node, &|change| adds_index(change, entry_index));
        }
    }

    /// Adds the first append of an entry, and each node's last acknowledgement that covers it.
    fn add_replication(&mut self, entry_index: u64, entry_term: u64) {
        let first_append = self.facts().find(|step| appends(step, entry_index, entry_term));
        self.found.extend(first_append);
        self.add_last_of_each_node(&|change| match *change {
            Change::Ack { index, term } => index >= entry_index && term >= entry_term,
            _ => false,
        });
    }

    /// For a start that brings back removed entries, this adds their arrival, their removal and the snapshot.
    fn add_returned_entries(&mut self) {
        let Some(FactStep { change: Change::Start(start), life, .. }) = self.steps.last() else { return };
        let (last_index, last_term) = start.last;

        let node_steps = || self.steps.iter().filter(|step| step.life.id == life.id);
        let arrival = node_steps().rfind(|step| appends(step, last_index, last_term));
        let removal = node_steps().rfind(|step| matches!(step.change, Change::Truncate { .. }));
        let snapshot =
            node_steps().rfind(|step| matches!(step.change, Change::Snapshot { .. } | Change::Install { .. }));
        self.found.extend([arrival, removal, snapshot].into_iter().flatten());
    }
}

fn appends(step: &FactStep<'_>, entry_index: u64, entry_term: u64) -> bool {
    matches!(step.change, Change::Append { index, term, .. } if index == entry_index && term == entry_term)
}
