//! Compares each request of a script with the state of its sender, and each stored entry with its request.
//!
//! A trial of the workshop passes each event to [`RequestChecker`]. That learns the states and the messages from the
//! *notes*, in which the interpreter reports them.
//!
//! A receiver trusts the fields of a request. So a wrong field would otherwise show much later, and in lines of the
//! receiver that are correct.

use super::mistake::{Rule, WrongStep};
use super::transcript::send_after;
use raftbox_abi::note::{Body, Role};
use raftbox_event::{Cause, Effect, Event, NodeId, node_index};
use raftbox_observe::Observed;
use raftbox_observe::nodes::{Node, Nodes};
use raftbox_observe::scripts::{Message, MessageKind, NotedMessage};
use std::collections::BTreeMap;

/// Finds the first wrong request of a run.
pub(super) struct RequestChecker {
    nodes: Nodes,
    /// The states of each node since its boot, from S1 on. A request can wait for a sync while its sender goes on.
    histories: Vec<Vec<SenderState>>,
    /// The last index at which the leader of each term has created an entry.
    last_created: BTreeMap<u64, u64>,
    first_wrong: Option<WrongStep>,
}

/// The state of a node that its requests depend on.
#[derive(Clone, Copy, PartialEq, Eq)]
struct SenderState {
    term: u64,
    role: Option<Role>,
    last_index: u64,
    last_term: u64,
}

impl SenderState {
    fn of(node: &Node) -> Self {
        let last_index = node.log.last();
        Self { term: node.term, role: node.role, last_index, last_term: node.log.term(last_index) }
    }
}

impl RequestChecker {
    pub(super) fn new(node_count: u32) -> Self {
        let histories = vec![Vec::new(); node_count as usize];
        Self { nodes: Nodes::new(node_count), histories, last_created: BTreeMap::new(), first_wrong: None }
    }

    pub(super) fn first_wrong(&self) -> Option<&WrongStep> {
        self.first_wrong.as_ref()
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        self.nodes.observe(observed);
        match *observed.event {
            Event::Cause(Cause::Boot { node, .. }) => self.histories[node_index(node)].clear(),
            Event::Effect(Effect::Note { node, .. }) if self.first_wrong.is_none() => {
                self.first_wrong = self.check_note(node, observed);
            }
            _ => {}
        }
    }

    fn check_note(&mut self, node: NodeId, observed: &Observed<'_>) -> Option<WrongStep> {
        let Some(note) = observed.note else {
            let noted = NotedMessage::of(observed).filter(|noted| noted.is_sent)?;
            let (rule, sentence) = self.check_request(node, noted.message)?;
            return Some(WrongStep::new(rule, node, send_after(observed.moment()), sentence));
        };

        self.record_state(node);
        let Body::Append { index, term, .. } = note.body else { return None };
        let sentence = self.check_entry(node, index, term)?;
        Some(WrongStep::new(Rule::StoreEntries, node, observed.moment(), sentence))
    }

    /// Whether a node can have led a term in this boot. Being a candidate is enough, because the interpreter reports
    /// only the role that a node has at the end of a handler.
    fn has_campaigned(&self, node: NodeId, term: u64) -> bool {
        self.states_since(node, term)
            .any(|state| state.term == term && matches!(state.role, Some(Role::Candidate | Role::Leader)))
    }

    fn states_since(&self, node: NodeId, term: u64) -> impl Iterator<Item = &SenderState> {
        self.histories[node_index(node)].iter().rev().take_while(move |state| state.term >= term)
    }

    /// Returns a sentence for the student if a node stores an entry that no leader has created.
    fn check_entry(&mut self, node: NodeId, index: u64, term: u64) -> Option<String> {
        let last_created = self.last_created.get(&term).copied().unwrap_or(0);
        if index <= last_created {
            return None;
        }
        if self.has_campaigned(node, term) {
            self.last_created.insert(term, index);
            return None;
        }
        Some(format!("S{node} stored an entry of term {term} at index {index}, where the leader of that term has none"))
    }

    fn record_state(&mut self, node: NodeId) {
        let state = self.nodes.get(node).map(SenderState::of);
        let history = &mut self.histories[node_index(node)];
        if history.last() != state.as_ref() {
            history.extend(state);
        }
    }

    /// Returns the rule that a request breaks, with a sentence for the student.
    fn check_request(&self, id: NodeId, Message { term, kind }: Message) -> Option<(Rule, String)> {
        let node = self.nodes.get(id)?;
        match kind {
            MessageKind::RequestVote { last_index, last_term } => {
                let mut states = self.states_since(id, term);
                if states.any(|state| state.last_index == last_index && state.last_term == last_term) {
                    return None;
                }
                let own = SenderState::of(node);
                let claim = format!("S{id} sent lastLogIndex {last_index} and lastLogTerm {last_term}");
                let truth = format!("its last entry has index {} and term {}", own.last_index, own.last_term);
                Some((Rule::DescribeLog, format!("{claim}, but {truth}")))
            }
            MessageKind::Append { .. } if node.role != Some(Role::Leader) || node.term != term => {
                if self.has_campaigned(id, term) {
                    return None;
                }
                let sentence = format!("S{id} sent AppendEntries in term {term}, which it does not lead");
                Some((Rule::OnlyLeaderAppends, sentence))
            }
            MessageKind::Append { prev_index, prev_term, entry_count, leader_commit } => {
                let sentence = check_entries(id, node, (prev_index, prev_term), entry_count, leader_commit)?;
                Some((Rule::DescribeEntries, sentence))
            }
            _ => None,
        }
    }
}

/// Returns the way in which `AppendEntries` contradicts the state of its leader.
fn check_entries(
    id: NodeId,
    leader: &Node,
    (prev_index, prev_term): (u64, u64),
    entry_count: u64,
    leader_commit: u64,
) -> Option<String> {
    let last_index = leader.log.last();
    let own_term = leader.log.term(prev_index);
    // After a restart, the notes have only the term of the last entry.
    let are_terms_known = leader.boots == 1;

    if prev_index + entry_count > last_index {
        let request = format!("prevLogIndex {prev_index} with {entry_count} entries after it");
        Some(format!("S{id} sent {request}, but its log ends at index {last_index}"))
    } else if are_terms_known && prev_term != own_term {
        let request = format!("prevLogIndex {prev_index} and prevLogTerm {prev_term}");
        Some(format!("S{id} sent {request}, but its entry at that index has term {own_term}"))
    } else if leader_commit > leader.commit {
        Some(format!("S{id} sent leaderCommit {leader_commit}, but its commitIndex is {}", leader.commit))
    } else {
        None
    }
}
