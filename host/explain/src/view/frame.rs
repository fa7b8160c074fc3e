//! The state of a cluster after one event: its nodes, its cut links, and the messages in flight.
//!
//! A [`View`] starts empty, and each event updates it. It has only the data that changes between events, because a
//! recording of a run keeps many views. The [tables](super::tables) have the rest once.
//!
//! A node reports its role, log and members in *notes*, and its field `noted` has the result. A configuration of
//! members has two forms: [`Members`] has lists to show, and [`members::Members`] has sets that can count a majority.

use super::entry::{Cell, Entries};
use super::node::{Members, Node};
use super::program::Program;
use super::{EventRef, Seen};
use raftbox_abi::note::Body;
use raftbox_event::{Cause, Effect, Event, MessageName, Micros, Moot, NodeId, SERVERS_MAX};
use raftbox_observe::links::Cuts;
use raftbox_observe::members::{self, NodeSet};
use raftbox_observe::nodes::{self, State};
use raftbox_observe::unsynced;
use raftbox_scenario::Scenario;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// The state of a run after one of its events, or before the first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View {
    /// The event; `None` before the first.
    pub after: Option<EventRef>,
    /// The cut links.
    pub cuts: Cuts,
    /// The messages in flight.
    pub mail: BTreeSet<MessageName>,
    /// The highest commit index that any node has noted.
    pub commit: u64,
    nodes: Vec<Node>,
    /// The number of nodes that only wait to join. They have the last IDs.
    spares: u32,
    /// The configuration with the highest index so far. It stays known while all nodes are down.
    latest_config: members::Members,
}

impl View {
    /// The state before the first event, with this number of nodes.
    #[must_use]
    pub fn new(nodes: u32) -> Self {
        let latest_config =
            members::Members { voters: NodeSet::first(nodes.min(SERVERS_MAX)), ..members::Members::default() };
        let nodes = vec![Node::default(); nodes as usize];
        Self { after: None, cuts: Cuts::default(), mail: BTreeSet::new(), commit: 0, nodes, spares: 0, latest_config }
    }

    /// The state before the first event of a run of this scenario.
    #[must_use]
    pub(super) fn of(scenario: &Scenario) -> Self {
        let mut view = Self::new(scenario.nodes);
        if scenario.has_programs() {
            for node in &mut view.nodes {
                node.program = Some(Program::default());
            }
        } else if let Some(voters) = scenario.voters
            && scenario.step.is_empty()
        {
            // Without scripted steps, nothing happens to a node that is no member. So it is hidden until it joins.
            view.spares = scenario.nodes.saturating_sub(voters);
        }
        view
    }

    /// The time of the event; 0 before the first.
    #[must_use]
    pub fn at(&self) -> Micros {
        self.after.map_or(0, |moment| moment.at)
    }

    /// The number of the event; 0 before the first.
    #[must_use]
    pub fn last_event(&self) -> u64 {
        self.after.map_or(0, |moment| moment.event)
    }

    /// The number of events that have led to this state.
    #[must_use]
    pub fn event_count(&self) -> u64 {
        self.after.map_or(0, |moment| moment.event.saturating_add(1))
    }

    /// A node, from 1; `None` if there is no such node.
    #[must_use]
    pub fn node(&self, node: NodeId) -> Option<&Node> {
        self.nodes.get(usize::try_from(node).ok()?.checked_sub(1)?)
    }

    /// Each node with its number.
    pub fn nodes(&self) -> impl Iterator<Item = (NodeId, &Node)> {
        (1..).zip(&self.nodes)
    }

    /// The nodes to show. One that only waits to join is not one of them.
    pub fn shown(&self) -> impl Iterator<Item = (NodeId, &Node)> {
        let founder_count = self.nodes.len() - self.spares as usize;
        let members = self.newest_members();
        let has_joined =
            move |id| members.is_some_and(|members| members.voters.contains(&id) || members.learners.contains(&id));
        self.nodes()
            .filter(move |(id, node)| *id as usize <= founder_count || node.noted.log.last() > 0 || has_joined(*id))
    }

    /// The running leader of the highest term, if there is one. An older leader may not know about it yet.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.nodes().filter(|(_, node)| node.leads()).max_by_key(|(_, node)| node.noted.term).map(|(id, _)| id)
    }

    /// The term of that leader; 0 if nobody leads.
    #[must_use]
    pub fn leading_term(&self) -> u64 {
        self.leader().and_then(|leader| self.node(leader)).map_or(0, |leader| leader.noted.term)
    }

    /// The voters and the old voters in a node's configuration. Without a noted configuration, all nodes are voters.
    #[must_use]
    pub fn voters(&self, node: NodeId) -> (Vec<NodeId>, Vec<NodeId>) {
        match self.node(node).and_then(|node| node.members.as_ref()) {
            Some(members) => (members.voters.clone(), members.outgoing.clone()),
            None => (self.nodes().map(|(id, _)| id).collect(), Vec::new()),
        }
    }

    /// The configuration of the newest leader, or else the newest one that a node uses.
    #[must_use]
    pub fn newest_members(&self) -> Option<&Members> {
        if let Some(leader) = self.leader() {
            return self.node(leader)?.members.as_ref();
        }
        self.nodes.iter().filter_map(|node| node.members.as_ref()).max_by_key(|members| members.index)
    }

    /// The [newest configuration](Self::newest_members), as sets that can count a majority.
    #[must_use]
    pub fn members(&self) -> members::Members {
        self.as_sets(self.newest_members())
    }

    /// The configuration of a node, in the same form.
    #[must_use]
    pub fn members_of(&self, node: NodeId) -> members::Members {
        self.as_sets(self.node(node).and_then(|node| node.members.as_ref()))
    }

    /// Converts a configuration. If there is none, or it has no voters, returns the highest one so far.
    fn as_sets(&self, noted: Option<&Members>) -> members::Members {
        let Some(Members { index, voters, outgoing, learners }) = noted.filter(|noted| !noted.voters.is_empty()) else {
            return self.latest_config;
        };
        let set = |nodes: &[NodeId]| nodes.iter().copied().collect::<NodeSet>();
        members::Members { index: *index, voters: set(voters), outgoing: set(outgoing), learners: set(learners) }
    }

    /// Whether a node runs, paused or not.
    #[must_use]
    pub fn is_up(&self, node: NodeId) -> bool {
        self.node(node).is_some_and(|node| node.noted.state.is_up())
    }

    /// Whether a node is paused.
    #[must_use]
    pub fn is_paused(&self, node: NodeId) -> bool {
        self.node(node).is_some_and(|node| node.noted.state == State::Paused)
    }

    /// The entries of a node's log in a range of indexes, without those that a snapshot replaced.
    #[must_use]
    pub fn cells(&self, node: NodeId, entries: &Entries, range: RangeInclusive<u64>) -> Vec<Cell> {
        let Some(noted) = self.node(node).map(|node| &node.noted) else { return Vec::new() };
        let from = noted.log.first().max(*range.start());
        let to = noted.log.last().min(*range.end());
        let cell = |index| {
            let term = noted.log.term(index);
            Cell {
                index,
                term,
                durable: index <= noted.durable,
                committed: index <= noted.commit,
                applied: index <= noted.applied,
                differs: entries.get(index, term).is_some_and(|entry| entry.differs),
            }
        };
        (from..=to).map(cell).collect()
    }

    /// Takes the next event into account.
    pub fn observe(&mut self, seen: &Seen<'_>, entries: &Entries) {
        self.after = Some(seen.moment());
        let event = seen.observed.event;
        match event {
            Event::Effect(Effect::Sent { message, .. }) => {
                self.mail.insert(*message);
            }
            // With `keep`, a duplicate stays in flight. The network also keeps a message to a paused node.
            Event::Cause(Cause::Deliver { message, keep: false, .. } | Cause::Lose { message, keep: false })
                if seen.moot != Some(Moot::NodePaused) =>
            {
                self.mail.remove(message);
            }
            Event::Cause(Cause::Link { from, to, up }) => self.cuts.set(*from, *to, *up),
            _ if let Some(Body::Commit { index }) = seen.body() => self.commit = self.commit.max(*index),
            _ => {}
        }

        // A fault of a disk can concern two nodes, so these get all of them.
        unsynced::follow(&mut self.nodes, |node| &mut node.unsynced, event);
        nodes::follow_disks(&mut self.nodes, |node| &mut node.noted, event);

        let Some(id) = event.node() else { return };
        if let Some(node) = (id as usize).checked_sub(1).and_then(|index| self.nodes.get_mut(index)) {
            node.observe(seen, entries);
        }
        if let Some(Body::Config { index, .. }) = seen.body()
            && *index >= self.latest_config.index
        {
            self.latest_config = self.members_of(id);
        }
    }
}
