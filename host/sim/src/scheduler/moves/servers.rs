//! Tracks the state of the servers in a cluster of ordinary programs, for the faults that depend on that state.
//!
//! Those are *moves*, sequences of faults that wait for states such as "a new leader is elected", and *levers*, which
//! make a server's Raft library take a snapshot, transfer its leadership, or stall some work.
//!
//! The scheduler cannot look into a server. Roles and logs come from *facts*: the lines that a server prints, or the
//! reports of a *tap*, which is the code that raftbox adds to a known Raft library.

use raftbox_abi::note::Role;
use raftbox_event::{Cause, Effect, Event, Lever, NodeId, Operation, node_index};
use raftbox_observe::Observed;
use raftbox_observe::facts::{self, Change, Levers, RaftFact};
use raftbox_observe::members::NodeSet;
use raftbox_observe::nodes::{Node, Nodes};
use raftbox_observe::roster::{Roster, Server};
use raftbox_scenario::Scenario;

/// The state of one machine in its present boot, besides that of Raft.
#[derive(Clone, Debug, Default)]
pub(crate) struct Machine {
    /// The ID of its first Raft node, once that has started.
    pub(crate) id: Option<String>,
    /// The levers that its library has.
    pub(crate) levers: Levers,
    /// The number of its syncs under way.
    pub(super) open_syncs: u32,
    /// Whether some work is waiting because of the last lever that stalls work.
    pub(super) is_stalled: bool,
    /// Whether it has taken a snapshot since the last lever that asked for one.
    pub(super) has_snapshot: bool,
}

impl Machine {
    fn observe(&mut self, event: &Event<'_>) {
        match event {
            Event::Cause(cause) => self.observe_cause(cause),
            Event::Effect(Effect::SyncFile { .. } | Effect::Sync { .. }) => self.open_syncs += 1,
            Event::Effect(Effect::Note { kind: facts::NOTE, .. }) if self.id.is_none() => {
                if let Some((_, RaftFact { node, change: Change::Start(start), .. })) = RaftFact::of(event) {
                    self.id = Some(node.to_owned());
                    self.levers = start.levers;
                }
            }
            Event::Effect(effect) => match Lever::performed_in(effect) {
                Some((_, Lever::Stall(_))) => self.is_stalled = true,
                Some((_, Lever::Snapshot | Lever::Compact)) => self.has_snapshot = true,
                _ => {}
            },
        }
    }

    fn observe_cause(&mut self, cause: &Cause) {
        match *cause {
            Cause::Boot { .. } => *self = Self::default(),
            Cause::Synced { .. } => self.open_syncs = self.open_syncs.saturating_sub(1),
            Cause::Operate { operation: Operation::Pulls(lever, _), .. } => match lever {
                Lever::Stall(_) | Lever::Resume(_) => self.is_stalled = false,
                Lever::Snapshot | Lever::Compact => self.has_snapshot = false,
                Lever::Transfer(_) => {}
            },
            _ => {}
        }
    }
}

/// The servers of a run. Only those of its main Raft group take part in moves.
#[derive(Clone, Debug)]
pub struct Servers {
    nodes: Nodes,
    machines: Vec<Machine>,
    group: NodeSet,
    /// Which servers are voters, learners or no members.
    roster: Roster,
    has_apply_facts: bool,
}

impl Servers {
    /// Returns the state before the first event.
    #[must_use]
    pub fn new(scenario: &Scenario) -> Self {
        Self {
            nodes: Nodes::new(scenario.nodes),
            machines: vec![Machine::default(); scenario.nodes as usize],
            group: scenario.main_group(),
            roster: Roster::default(),
            has_apply_facts: false,
        }
    }

    /// Processes the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        if let Some((node, operation)) = Operation::of(observed.event) {
            self.roster.apply(observed.at, node, operation);
        }
        if let Some(machine) = observed.event.node().and_then(|node| self.machines.get_mut(node_index(node))) {
            machine.observe(observed.event);
        }
        if !self.has_apply_facts
            && let Some((_, text)) = facts::text(observed.event)
        {
            self.has_apply_facts = facts::kind_of(text) == Some("apply");
        }

        // For Raft, a program that has exited is down, although its machine is on.
        match *observed.event {
            Event::Effect(Effect::Exited { node, .. }) => {
                self.nodes.observe(&Observed { event: &Event::Cause(Cause::Crash { node }), ..*observed });
            }
            _ => self.nodes.observe(observed),
        }
    }

    /// Returns the Raft state of all servers.
    #[must_use]
    pub fn nodes(&self) -> &Nodes {
        &self.nodes
    }

    pub(crate) fn node(&self, id: NodeId) -> &Node {
        self.nodes.get(id).expect("the cluster has the server")
    }

    pub(crate) fn machine(&self, id: NodeId) -> &Machine {
        &self.machines[node_index(id)]
    }

    pub(super) fn all(&self) -> NodeSet {
        self.nodes.iter().map(|(id, _)| id).collect()
    }

    /// Returns the servers that run, paused or not.
    #[must_use]
    pub fn running(&self) -> NodeSet {
        self.group.filter(|id| self.node(id).state.is_up())
    }

    pub(crate) fn voters(&self) -> NodeSet {
        self.roster.those(self.group, Server::votes)
    }

    /// Returns the leader of the latest term that has one.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        let leaders = self.group.filter(|id| self.node(id).role == Some(Role::Leader));
        leaders.iter().max_by_key(|id| self.node(*id).term)
    }

    /// Returns the leader, if it has committed an entry of its term, and all other voters follow in that term.
    pub(crate) fn steady_leader(&self) -> Option<NodeId> {
        let leader = self.leader()?;
        let Node { term, log, commit, .. } = self.node(leader);
        let follows = |id| self.node(id).role == Some(Role::Follower) && self.node(id).term == *term;

        let is_steady = log.term(*commit) == *term && self.voters().iter().all(|id| id == leader || follows(id));
        if is_steady { Some(leader) } else { None }
    }

    /// Whether any server has reported an entry that it applies.
    pub(crate) fn reports_applying(&self) -> bool {
        self.has_apply_facts
    }

    /// Returns the highest value that some servers have, or 0.
    pub(super) fn highest(&self, servers: NodeSet, value: fn(&Node) -> u64) -> u64 {
        servers.iter().map(|id| value(self.node(id))).max().unwrap_or(0)
    }
}
