//! Tracks the roles, logs and members of the nodes, for the steps that depend on the state of Raft.
//!
//! Those are the *large steps* of a scenario, such as "S2 becomes the leader" or "replace the disk of S3". They ask,
//! for example, whether a candidate can win, or whether an empty disk is safe.
//!
//! The scheduler never decodes Raft's messages. This view comes from the *notes*, the events with which nodes report
//! their state. A *spare* is a node that is not among the first voters.

use crate::scheduler::disks::Disks;
use crate::scheduler::timeline::Timeline;
use raftbox_abi::figure2;
use raftbox_abi::note::Role;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, NodeId, node_index};
use raftbox_observe::members::{Members, NodeSet};
use raftbox_observe::nodes::{Node, Nodes};
use raftbox_observe::{Observed, scripts};
use raftbox_scenario::Scenario;

/// A reason why a correct node cannot win an election.
#[derive(Clone, Copy)]
pub(super) enum Obstacle {
    NoVoter,
    NoMajority,
    OutdatedLog,
}

#[derive(Clone, Debug)]
pub(crate) struct RaftView {
    nodes: Nodes,
    /// The newest configuration of each node.
    members: Vec<Members>,
    /// Each of these boots when a configuration names it, so a Raft with fixed members never sees one.
    unstarted_spares: NodeSet,
    /// The nodes that have been the only voter of a configuration.
    sole_voters: NodeSet,
    /// The nodes that run a *script*, a Raft in JavaScript.
    scripts: NodeSet,
    waits_for_scripts: bool,
    followers_report_commits: bool,
    /// Whether the scenario lets `replace` wipe a node as soon as its removal is committed.
    allows_unsafe_replace: bool,
}

impl RaftView {
    pub(super) fn new(scenario: &Scenario, node_count: u32) -> Self {
        let voters = NodeSet::first(scenario.voters.unwrap_or(scenario.nodes));
        let spares = NodeSet::first(node_count) - voters;
        Self {
            nodes: Nodes::new(node_count),
            members: vec![Members { voters, ..Members::default() }; node_count as usize],
            unstarted_spares: if scenario.has_large_steps() { spares } else { NodeSet::EMPTY },
            sole_voters: if voters.len() == 1 { voters } else { NodeSet::EMPTY },
            scripts: NodeSet::EMPTY,
            waits_for_scripts: false,
            followers_report_commits: false,
            allows_unsafe_replace: scenario.faults.unsafe_replace,
        }
    }

    pub(super) fn is_script(&self, node: NodeId) -> bool {
        self.scripts.has(node)
    }

    /// Whether a script has reported that it may defer work to a timer. Large steps then let its timers run.
    pub(super) fn waits_for_scripts(&self) -> bool {
        self.waits_for_scripts
    }

    /// Updates the view with an event, and boots the spares that a new configuration names.
    #[inline]
    pub(super) fn observe(&mut self, observed: &Observed<'_>, timeline: &mut Timeline) {
        self.nodes.observe(observed);
        match *observed.event {
            Event::Cause(Cause::Boot { node, .. }) => {
                self.unstarted_spares = self.unstarted_spares - NodeSet::only(node);
            }
            // Only scripts send this note.
            Event::Effect(Effect::Note { node, kind: figure2::COMPLETE, body }) => {
                self.scripts = self.scripts | NodeSet::only(node);
                self.waits_for_scripts |= body == scripts::MAY_DEFER;
            }
            Event::Effect(Effect::Note { node, .. }) if observed.is_commit() => {
                self.followers_report_commits |= self.node(node).role != Some(Role::Leader);
            }
            _ => {}
        }

        let Some((node, members)) = Members::noted(observed) else { return };
        self.members[node_index(node)] = members;
        if members.voters.len() == 1 {
            self.sole_voters = self.sole_voters | members.voters;
        }

        for spare in (self.unstarted_spares & members.all()).iter() {
            timeline.apply(Cause::Boot { node: spare, survivors: Vec::new() });
        }
        self.unstarted_spares = self.unstarted_spares - members.all();
    }

    pub(super) fn node(&self, node: NodeId) -> &Node {
        self.nodes.get(node).expect("a step names only nodes that exist")
    }

    /// Returns the newest configuration that a node knows.
    pub(crate) fn members(&self, node: NodeId) -> Members {
        self.members[node_index(node)]
    }

    /// Whether a node is a voter in its own configuration.
    pub(super) fn is_voter(&self, node: NodeId) -> bool {
        self.members(node).voting().has(node)
    }

    /// Whether these nodes are a quorum in the configuration of every node.
    pub(super) fn is_quorum_everywhere(&self, nodes: NodeSet) -> bool {
        self.members.iter().all(|members| members.is_quorum(nodes))
    }

    /// Whether any node has reported a commit while it was not the leader.
    pub(super) fn followers_report_commits(&self) -> bool {
        self.followers_report_commits
    }

    pub(super) fn nodes_where(&self, condition: impl Fn(&Node) -> bool) -> NodeSet {
        self.nodes.iter().filter(|(_, node)| condition(node)).map(|(id, _)| id).collect()
    }

    pub(super) fn servers(&self) -> NodeSet {
        self.nodes_where(|_| true)
    }

    pub(super) fn unstarted_spares(&self) -> NodeSet {
        self.unstarted_spares
    }

    /// Returns all nodes except the unstarted spares. Some may be down.
    pub(crate) fn started(&self) -> NodeSet {
        self.servers() - self.unstarted_spares
    }

    pub(super) fn up(&self) -> NodeSet {
        self.nodes_where(|node| node.state.is_up())
    }

    /// Returns the nodes that believe that they lead.
    pub(super) fn leaders(&self) -> NodeSet {
        self.nodes_where(|node| node.role == Some(Role::Leader))
    }

    /// Returns the leader of the highest term.
    pub(crate) fn newest_leader(&self) -> Option<NodeId> {
        self.leaders().iter().max_by_key(|node| self.node(*node).term)
    }

    /// Whether one of the `peers` is up, and knows a later term than a node.
    pub(super) fn is_behind_in_term(&self, node: NodeId, peers: NodeSet) -> bool {
        (peers & self.up()).iter().any(|peer| self.node(peer).term > self.node(node).term)
    }

    /// Returns why a candidate cannot win an election in which only these nodes take part.
    pub(super) fn election_obstacle(
        &self,
        candidate: NodeId,
        participants: NodeSet,
        disks: &Disks,
    ) -> Option<Obstacle> {
        let members = self.members(candidate);
        // A node must sync its vote before it answers.
        let able_to_vote = (participants & self.up()).filter(|node| !disks.is_stalled(node));
        let last_entry = |node| {
            let log = &self.node(node).log;
            (log.term(log.last()), log.last())
        };

        if !self.is_voter(candidate) {
            Some(Obstacle::NoVoter)
        } else if !able_to_vote.has(candidate) || !members.is_quorum(able_to_vote) {
            Some(Obstacle::NoMajority)
        } else if !members.is_quorum(able_to_vote.filter(|node| last_entry(node) <= last_entry(candidate))) {
            Some(Obstacle::OutdatedLog)
        } else {
            None
        }
    }

    /// Checks that a node may get an empty disk: no quorum can ever count its old votes and entries.
    pub(super) fn check_wipe(
        &self,
        node: NodeId,
        mut in_flight: impl Iterator<Item = MessageName>,
    ) -> Result<(), &'static str> {
        let leader = self.newest_leader().ok_or("no node leads")?;
        let members = self.members(leader);
        if members.all().has(node) || self.node(leader).commit < members.index || members.index == 0 {
            return Err("its removal is not committed");
        }
        if self.allows_unsafe_replace {
            let mut configurations = self.started().iter().map(|other| self.members(other));
            let is_added_again = configurations.any(|later| later.index > members.index && later.all().has(node));
            return if is_added_again { Err("a later change adds it again") } else { Ok(()) };
        }

        if self.sole_voters.has(node) {
            return Err("it was the only voter once, and could elect itself with a part of the log");
        }
        if in_flight.any(|message| [message.from, message.to].contains(&Endpoint::Node(node))) {
            return Err("a message from it or to it is under way");
        }

        // A node that knows only the old members could get a second vote from the empty disk.
        let others = self.started() - NodeSet::only(node);
        if !others.iter().all(|other| self.has_synced_configuration_of(other, leader)) {
            return Err("not all other nodes have its removal");
        }
        Ok(())
    }

    /// Whether a node uses the leader's configuration, and has its entry on disk.
    fn has_synced_configuration_of(&self, node: NodeId, leader: NodeId) -> bool {
        let index = self.members(leader).index;
        let state = self.node(node);
        let has_entry = state.commit >= index || state.log.term(index) == self.node(leader).log.term(index);
        self.members(node) == self.members(leader) && state.durable >= index && has_entry
    }
}
