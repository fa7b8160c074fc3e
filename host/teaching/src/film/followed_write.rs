//! The write that a film, the replay of a run in the browser, follows from the client's request to its answer.
//!
//! The page shows its entry in full colour, and the caption says how many voters have it: "x=9 is on 2 of 3 servers."
//! Both are computed from the same [`View`], the state of the cluster after one event, so they agree at every moment.
//! The [`Tables`] cover the whole run, and say which entry belongs to which operation.

use raftbox_event::ClientId;
use raftbox_explain::view::client::{Operation, Outcome};
use raftbox_explain::view::entry::{Entries, Request};
use raftbox_explain::view::node::Node;
use raftbox_explain::view::tally::Tally;
use raftbox_explain::view::{Tables, View};
use raftbox_observe::nodes;
use serde::Serialize;

/// A write that a film follows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct FollowedWrite {
    /// Its short label, such as `x=9`.
    pub label: String,
    /// Its index in the log; 0 before a leader has it.
    pub index: u64,
    /// Its term.
    pub term: u64,
    /// Its client, and the number of the operation.
    #[serde(skip)]
    pub operation: (ClientId, u64),
}

impl FollowedWrite {
    /// The write of an operation.
    pub(super) fn of(entries: &Entries, operation: &Operation) -> Self {
        let Operation { client, number, .. } = *operation;
        let request = entries.request_of(client, number);
        let (index, term) = request.and_then(|request| request.entry).unwrap_or_default();
        let label = request.map(Request::label).unwrap_or_default();
        Self { label, index, term, operation: (client, number) }
    }

    /// Whether a node has the entry in its log up to the index `last`, or in its snapshot. `noted` is the Raft state
    /// that the node has reported.
    fn is_in(&self, noted: &nodes::Node, last: u64, entries: &Entries) -> bool {
        // A snapshot does not list its entries, so it counts unless another entry has replaced this one.
        if self.index < noted.log.first() {
            return self.index > 0 && !entries.is_replaced(self.index, self.term);
        }
        self.index <= last && noted.log.term(self.index) == self.term
    }

    /// The voters that have the entry on disk.
    pub(crate) fn tally(&self, tables: &Tables, view: &View) -> Tally {
        let has = |node: &Node| self.is_in(&node.noted, node.noted.durable, &tables.entries);
        let is_wiped = |node| view.after.is_some_and(|now| tables.bands.is_wiped(node, now.event));
        Tally::new(view.members(), &|node| view.node(node).is_some_and(has) && !is_wiped(node))
    }

    /// Whether a node has committed the entry.
    fn is_committed(&self, tables: &Tables, view: &View) -> bool {
        view.nodes().any(|(_, node)| self.is_in(&node.noted, node.noted.commit, &tables.entries))
    }

    /// Whether its client has an answer, or has given up.
    pub(super) fn has_ended(&self, tables: &Tables, view: &View) -> bool {
        let (client, number) = self.operation;
        let Some(operation) = tables.operations.get(client, number) else { return false };
        view.after.is_some_and(|now| operation.outcome(now.event).is_some())
    }

    /// The two sentences of the caption about the write, in a state of the cluster.
    pub(super) fn sentence(&self, tables: &Tables, view: &View) -> Option<(String, String)> {
        let (client, number) = self.operation;
        let operation = tables.operations.get(client, number)?;
        let event = view.after?.event;
        let outcome = operation.outcome(event).map(|(_, outcome)| outcome);
        let holders = self.tally(tables, view);
        let label = &self.label;

        // No disk has it yet.
        if outcome.is_none() && holders.nodes.is_empty() {
            let node = operation.attempts(event).last().map_or(0, |attempt| attempt.to);
            let more = if view.leader() == Some(node) {
                format!("S{node} copies it to the others.")
            } else {
                format!("It sends the request to S{node}.")
            };
            return Some((format!("C{client} writes {label}."), more));
        }

        let more = match (holders.is_quorum(), outcome) {
            (false, Some(Outcome::Done(_))) => format!("C{client} was told that it is saved."),
            (true, Some(Outcome::Done(_))) => format!("C{client} knows that it is saved."),
            (false, Some(Outcome::Unknown)) => format!("C{client} got no answer."),
            (_, Some(Outcome::Failed)) => format!("C{client} was told that it failed."),
            (false, _) if holders.is_joint() => "It needs a majority of each.".into(),
            (false, _) => "That isn't a majority.".into(),
            _ if self.is_committed(tables, view) => "It is committed.".into(),
            // Copies alone do not commit the entry of an earlier term (figure 8).
            _ if view.commit < self.index && view.leading_term() != self.term => {
                "That is a majority, but it isn't committed.".into()
            }
            _ => "That is a majority.".into(),
        };

        let all_vote = !holders.is_joint() && view.shown().all(|(node, _)| holders.members.voters.has(node));
        let noun = if all_vote { "server" } else { "voter" };
        let text = if holders.nodes.is_empty() {
            format!("{label} is on no {noun}.")
        } else {
            format!("{label} is on {} {noun}s.", holders.count())
        };
        Some((text, more))
    }

    /// Whether a majority of the voters lacks the entry on disk, or the leader of a later term does.
    pub(super) fn is_lost(&self, tables: &Tables, view: &View) -> bool {
        let Tally { members, nodes: holders } = self.tally(tables, view);
        let later_leader_lacks_it =
            view.leading_term() > self.term && view.leader().is_some_and(|leader| !holders.has(leader));
        self.index > 0 && (members.is_quorum(members.voting() - holders) || later_leader_lacks_it)
    }
}
