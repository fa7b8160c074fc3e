//! Counts voters for captions and figures: both sides of a joint configuration, and no learners or spare machines.
//!
//! During a change of the members, a *side* is the set of the old voters or that of the new ones, and a majority needs
//! both. [`Members::is_quorum`] decides that.

use crate::incident::{Incident, IncidentKind, Lifecycle};
use crate::view::{Seen, View};
use raftbox_abi::note::{Body, Role};
use raftbox_event::sorted::Map;
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::members::{Members, NodeSet};

/// Some voters of a configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tally {
    /// The configuration.
    pub members: Members,
    /// The voters that are counted, such as those that are up.
    pub nodes: NodeSet,
}

impl Tally {
    /// The voters that meet a condition.
    #[must_use]
    pub fn new(members: Members, counts: &dyn Fn(NodeId) -> bool) -> Self {
        Self { members, nodes: members.voting().filter(counts) }
    }

    /// The voters of the cluster that are up.
    #[must_use]
    pub fn up(view: &View) -> Self {
        Self::new(view.members(), &|node| view.is_up(node))
    }

    /// The voters of a node's own configuration that it reaches, itself included.
    #[must_use]
    pub fn reached(node: NodeId, view: &View) -> Self {
        let is_cut = |from, to| view.cuts.is_cut(Endpoint::Node(from), Endpoint::Node(to));
        let answers =
            |other| view.is_up(other) && !view.is_paused(other) && !is_cut(node, other) && !is_cut(other, node);
        Self::new(view.members_of(node), &|other| other == node || answers(other))
    }

    /// The voters of a node's own configuration that meet a condition.
    pub fn among_voters(node: NodeId, view: &View, counts: &dyn Fn(NodeId) -> bool) -> Self {
        let (voters, outgoing) = view.voters(node);
        let members = Members {
            voters: NodeSet::from_iter(voters),
            outgoing: NodeSet::from_iter(outgoing),
            ..Members::default()
        };
        Self::new(members, counts)
    }

    /// Whether they are a majority of each side.
    #[must_use]
    pub fn is_quorum(self) -> bool {
        self.members.is_quorum(self.nodes)
    }

    /// Whether the configuration has two sides.
    #[must_use]
    pub fn is_joint(self) -> bool {
        !self.members.outgoing.is_empty()
    }

    /// The count: `2 of 3`, or `1 of 3 old and 3 of 5 new`.
    #[must_use]
    pub fn count(self) -> String {
        self.describe_sides(&|side| self.count_on_side(side))
    }

    /// The count in a figure: `2 of 3 votes`, or `1 of 3 old, 3 of 5 new`.
    #[must_use]
    pub fn words(self, noun: &str) -> String {
        let new = self.count_on_side(self.members.voters);
        if self.is_joint() {
            format!("{} old, {new} new", self.count_on_side(self.members.outgoing))
        } else {
            format!("{new} {noun}")
        }
    }

    fn count_on_side(self, side: NodeSet) -> String {
        format!("{} of {}", (side & self.nodes).len(), side.len())
    }

    /// The size of a majority: `2`, or `2 old and 3 new`.
    #[must_use]
    pub fn needed(self) -> String {
        self.describe_sides(&|side| majority_size(side).to_string())
    }

    fn describe_sides(self, words: &dyn Fn(NodeSet) -> String) -> String {
        let new = words(self.members.voters);
        if self.is_joint() { format!("{} old and {new} new", words(self.members.outgoing)) } else { new }
    }
}

/// Returns the number of voters that are a majority of a side.
pub(super) fn majority_size(side: NodeSet) -> u32 {
    // Tries each size, so that `is_quorum` stays the only definition of a majority.
    let alone = Members { voters: NodeSet::first(side.len()), ..Members::default() };
    (1..side.len()).find(|count| alone.is_quorum(NodeSet::first(*count))).unwrap_or(side.len())
}

/// The voters that captions count, by the events of those captions.
#[derive(Clone, Debug, Default)]
pub struct Tallies(Map<u64, Tally>);

impl Tallies {
    /// Returns the voters that are still up after a crash, or those that a node reaches when it asks for votes or wins.
    ///
    /// An append has a tally only if its leader is cut off from the majority.
    #[must_use]
    pub fn at(&self, event: u64) -> Option<Tally> {
        self.0.get(&event).copied()
    }

    /// `before` is the state before the event of the incident.
    pub(super) fn add_incident(&mut self, incident: &Incident, before: &View) {
        let tally = match incident.kind {
            IncidentKind::Lifecycle(Lifecycle::Stops(_)) => {
                let up = Tally::up(before);
                Tally { nodes: up.nodes - NodeSet::only(incident.node), ..up }
            }
            IncidentKind::Campaigns { .. } | IncidentKind::Leads { .. } => Tally::reached(incident.node, before),
            _ => return,
        };
        self.0.insert(incident.moment.event, tally);
    }

    /// Processes the next event, if it is an append. `before` is the state before it.
    pub(super) fn observe_append(&mut self, seen: &Seen<'_>, before: &View) {
        // Only a cut link counts here, so most appends need no tally.
        if let Some(Body::Append { .. }) = seen.body()
            && !before.cuts.is_empty()
            && let Some(node) = seen.observed.event.node()
            && before.node(node).is_some_and(|state| state.noted.role == Some(Role::Leader))
        {
            let reached = Tally::reached(node, before);
            if !reached.is_quorum() {
                self.0.insert(seen.observed.index, reached);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_sides_count_and_learners_do_not() {
        // The arguments are the numbers of new and of old voters, each from S1 on. S3 and later nodes are counted. The
        // text has the count, the size of a majority, and whether the count reaches it.
        let words = |voters, outgoing| {
            let voters = NodeSet::first(voters);
            let outgoing = NodeSet::first(outgoing);
            let learners = NodeSet::only(6);
            let tally = Tally::new(Members { index: 0, voters, outgoing, learners }, &|node| node >= 3);
            format!("{}, {}, {}", tally.count(), tally.needed(), tally.is_quorum())
        };
        assert_eq!(
            [words(1, 0), words(4, 0), words(5, 0)],
            ["0 of 1, 1, false", "2 of 4, 3, false", "3 of 5, 3, true"]
        );
        assert_eq!(words(5, 3), "1 of 3 old and 3 of 5 new, 2 old and 3 new, false");
    }
}
