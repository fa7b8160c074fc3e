//! Finds the first step that a guest should have taken, and has not.
//!
//! The properties forbid steps. A [`Duty`] demands one, such as the reply to a request. Duties decide no verdict:
//! Raft allows a node to be late, or to ignore a message. They explain a run that has failed or missed a goal. So
//! [`Duties`] reads that run again, and costs nothing in a run that passes.
//!
//! An event opens a duty of a node, and the demanded step closes it, however late that comes. A crash closes all duties
//! of its node. The explanation of a standstill is the oldest duty that is still open:
//!
//! ```text
//! 0.16 s   S1 campaigns.              opens: S1 must ask S2 for its vote
//! 0.17 s   S1 sends RequestVote.      closes that
//! 0.18 s   S2 gets RequestVote.       opens: S2 must reply                   <- the missed duty
//! 10 s     `election-ends` fails.
//! ```
//!
//! A *guest* is a Raft node written for raftbox. It reports its steps in *notes*, and a duty opens only if those can
//! show the step that closes it. Only a *script*, a guest in JavaScript, notes all messages. A *turn* is the handling
//! of one event by one node.
//!
//! | file | content |
//! |---|---|
//! | `duty` | the list of duties, each with its rule |
//! | `missed` | a missed duty as data, and its sentence. The lab of a course uses these too |
//! | `elections` | opens and closes the duties about timers, terms and votes |
//! | `replication` | those about entries and commits |

mod duty;
mod elections;
mod missed;
mod replication;

pub use duty::Duty;
pub use missed::{MissedDuty, Rejections};

use crate::calm::Calm;
use crate::model::{Model, NodeStep, Transition};
use crate::{
    Breach, BreachKind, Caveat, Timing, commit_is_durable, commit_monotonic, member_catches_up, stable_leader,
};
use raftbox_abi::figure2::ReplicationNote;
use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_abi::source;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, Micros, NodeId, node_index};
use raftbox_observe::{EventRef, Observed};

/// A wait of this length does not happen by chance. It only selects the explanation of a failure.
pub const LONG_WAIT: Micros = 1_000_000;
/// The least number of elections that explains a standstill.
pub const MANY_ELECTIONS: u64 = 5;

/// The peer of a duty that concerns no second node.
const NO_PEER: NodeId = 0;

/// Follows the duties of all nodes of Raft group 0.
#[derive(Debug)]
pub struct Duties {
    model: Model,
    /// Follows the faults, and so knows which nodes are healthy and connected.
    calm: Calm,
    timing: Timing,
    now: EventRef,
    /// The node whose turn is running.
    running: Option<NodeId>,
    /// Whether a guest has given the reason of its trap.
    has_reported_error: bool,
    /// The open duties, the oldest first.
    open: Vec<OpenDuty>,
    /// The election state of each node. Index 0 is S1.
    voters: Vec<elections::Voter>,
    campaigns: elections::Campaigns,
    /// By node, and then by peer.
    exchanges: Vec<Vec<replication::Exchange>>,
}

#[derive(Debug)]
struct OpenDuty {
    opened_at: Micros,
    missed: MissedDuty,
}

impl Duties {
    /// Creates the watcher of a run with this number of nodes.
    #[must_use]
    pub fn new(nodes: NodeId, timing: Timing) -> Self {
        let count = nodes as usize;
        Self {
            model: Model::new(nodes),
            calm: Calm::new(nodes),
            timing,
            now: EventRef::default(),
            running: None,
            has_reported_error: false,
            open: Vec::new(),
            voters: vec![elections::Voter::default(); count],
            campaigns: elections::Campaigns::default(),
            exchanges: vec![vec![replication::Exchange::default(); count]; count],
        }
    }

    /// Processes the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        // `Decide` injects a fault in the middle of a turn.
        if matches!(observed.event, Event::Cause(cause) if !matches!(cause, Cause::Decide { .. })) {
            self.end_turn();
        }
        self.now = observed.moment();
        self.calm.observe(observed);
        self.observe_role(observed);
        if let Some(step) = self.model.observe(observed) {
            self.on_step(&step);
        }

        match *observed.event {
            Event::Cause(Cause::Boot { node, .. } | Cause::Synced { node, .. }) => self.running = Some(node),
            Event::Cause(Cause::Wake { node, .. }) if self.calm.is_up(node) => {
                self.running = Some(node);
                self.voter(node).has_timer = false;
            }
            Event::Cause(Cause::Deliver { message: MessageName { from, to: Endpoint::Node(node), .. }, .. })
                if self.calm.is_up(node) =>
            {
                self.running = Some(node);
                self.on_delivery(node, from);
            }
            Event::Effect(Effect::Sync { node, .. }) => self.close(Duty::SaveEntries, node, NO_PEER),
            Event::Effect(Effect::WakeAt { node, at, .. }) if self.calm.is_up(node) => {
                self.voter(node).has_timer = at != u64::MAX;
            }
            Event::Effect(Effect::Sent { message: MessageName { from: Endpoint::Node(node), to, .. }, .. }) => {
                self.on_send(node, to);
            }
            Event::Effect(Effect::Note { node, kind, body }) if self.calm.is_up(node) => self.on_note(node, kind, body),
            _ => {}
        }
    }

    fn on_step(&mut self, &NodeStep { node, transition, .. }: &NodeStep) {
        match transition {
            Transition::Booted | Transition::Down => {
                self.open.retain(|open| open.missed.node != node);
                *self.voter(node) = elections::Voter::default();
            }
            Transition::Recovered { change, .. } => self.voter(node).promise = change.after,
            Transition::HardState { change } if change.after.vote == node => self.close(Duty::OwnVote, node, NO_PEER),
            Transition::Elected { .. } if self.model.leader() == Some(node) => {
                self.open.retain(|open| open.missed.duty.outlasts_elections());
                self.exchanges[node_index(node)].fill(replication::Exchange::default());
                self.campaigns.on_election(self.now);
            }
            Transition::Appended { id, .. } => self.on_new_entry(node, self.model.tree.index(id)),
            Transition::Committed { index, before, .. } => self.on_commit(node, before, index),
            _ => {}
        }
    }

    fn on_send(&mut self, node: NodeId, to: Endpoint) {
        match to {
            Endpoint::Client(_) => self.close(Duty::AppendCommand, node, NO_PEER),
            Endpoint::Node(peer) if self.calm.is_up(node) && self.model.find_node(peer).is_some() => {
                self.exchange(node, peer).last_sent = self.now;

                // Without complete notes, any message can be the demanded one.
                if !self.is_script() {
                    self.close(Duty::RequestVotes, node, peer);
                    self.close(Duty::AnswerVote, node, peer);
                }
            }
            Endpoint::Node(_) => {}
        }
    }

    fn on_note(&mut self, node: NodeId, kind: u32, body: &[u8]) {
        self.has_reported_error |= kind == source::ERROR;

        // A note may name any number as its peer.
        if let Some(note) = RpcNote::decode(kind, body)
            && note.group == 0
            && self.model.find_node(note.peer).is_some()
        {
            match note.rpc {
                Rpc::Acknowledge { index, .. } if note.is_sent => self.on_acknowledgement_sent(node, note.peer, index),
                Rpc::Acknowledge { term, .. } => self.on_acknowledgement_received(node, note.peer, term),
                _ => self.on_vote_note(node, note),
            }
        } else if let Some(note) = ReplicationNote::decode(kind, body)
            && self.model.find_node(note.peer).is_some()
        {
            self.on_replication_note(node, note);
        }
    }

    /// Judges the duties that follow from the state of a node. The notes of a turn can come in any order.
    fn end_turn(&mut self) {
        if let Some(node) = self.running.take()
            && self.calm.is_up(node)
        {
            self.review_election_state(node);
            self.review_commits(node);
        }
    }

    /// Returns the duty that explains a violation. The last observed event must be that of the violation.
    #[must_use]
    pub fn explain(&self, breach: &Breach) -> Option<MissedDuty> {
        // No node is to blame if a fault has broken an assumption of Raft.
        if breach.caveats.iter().any(|caveat| matches!(caveat, Caveat::Assumption(_))) {
            return None;
        }

        let culprit = breach.culprit.map(Endpoint::program);
        let missed = match &*breach.property {
            stable_leader::NAME => self.explain_timeout(culprit?, breach.term?),
            member_catches_up::NAME => self.explain_replication(culprit),
            _ if breach.kind == BreachKind::Standstill => self.explain_standstill(),
            _ if !self.is_script() => None,
            // The host has stopped the script at one of its limits.
            _ if breach.kind == BreachKind::Trap && !self.has_reported_error => self.explain_message_storm(),
            _ => self.open.iter().map(|open| open.missed).find(|missed| self.leads_to(missed, breach)),
        }?;
        Some(MissedDuty { waited: self.now.at - missed.moment.at, ..missed })
    }

    /// Whether an open duty of a script can have led to a broken rule, or to an error.
    fn leads_to(&self, missed: &MissedDuty, breach: &Breach) -> bool {
        let is_culprit = |node| breach.culprit == Some(Endpoint::Node(node));
        match missed.duty {
            // An error that the script has reported needs no further explanation. The exception is a leader in term 0,
            // which a candidate causes by not incrementing its term.
            _ if self.has_reported_error => missed.duty == Duty::NewTerm && self.model.leadership(0).is_some(),
            // A node that does not lead still sends `AppendEntries`. Its receivers then break the rules, so it need not
            // be the culprit itself.
            Duty::StopHeartbeats => true,
            _ if !is_culprit(missed.node) => false,
            Duty::KeepCommit => breach.property == commit_monotonic::NAME,
            Duty::SaveEntries => breach.property == commit_is_durable::NAME && breach.entry >= Some(missed.index),
            // A node notes its vote only after the sync.
            Duty::OwnVote => !self.calm.is_syncing(missed.node),
            duty => duty.is_needed_for_safety(),
        }
    }

    fn explain_standstill(&self) -> Option<MissedDuty> {
        // Entries need a leader, so a problem of elections comes first.
        if self.working_leader().is_some() {
            return self.explain_replication(None);
        }
        self.overdue().find(|missed| missed.duty.is_about_elections()).or_else(|| self.explain_campaigns())
    }

    /// Explains why entries do not reach a member, or any node.
    fn explain_replication(&self, member: Option<NodeId>) -> Option<MissedDuty> {
        let leader = self.working_leader()?;
        let is_relevant = |missed: &MissedDuty| {
            let nodes = [missed.node, missed.peer];
            member.is_none_or(|member| nodes.contains(&member))
                && nodes.iter().all(|node| *node == NO_PEER || self.are_connected(leader, *node))
        };
        let overdue = self
            .overdue()
            .filter(|missed| !missed.duty.is_about_elections())
            .filter_map(|missed| self.refresh_duty(missed));
        overdue.chain(self.overdue_heartbeats(leader)).find(is_relevant)
    }

    /// Returns the duties that healthy nodes have left open for long, the oldest first.
    fn overdue(&self) -> impl Iterator<Item = MissedDuty> {
        let old = self.open.iter().filter(|open| self.is_long_ago(open.opened_at)).map(|open| open.missed);
        old.filter(|missed| self.calm.is_healthy(missed.node, self.now.at))
    }

    /// Returns the leader, if it reaches a quorum that has not left its term.
    fn working_leader(&self) -> Option<NodeId> {
        let leader = self.model.leader()?;
        let state = self.model.node(leader);
        let can_follow = |node| self.are_connected(leader, node) && self.model.node(node).term <= state.term;
        state.configuration.is_quorum(can_follow).then_some(leader)
    }

    fn are_connected(&self, first: NodeId, second: NodeId) -> bool {
        [first, second].iter().all(|node| self.calm.is_healthy(*node, self.now.at)) && !self.calm.is_cut(first, second)
    }

    fn is_long_ago(&self, at: Micros) -> bool {
        self.now.at >= at + LONG_WAIT
    }

    fn is_script(&self) -> bool {
        self.model.has_complete_notes
    }

    // The list of open duties.

    /// Returns a duty that the current event gives to a node.
    fn due_now(&self, duty: Duty, node: NodeId, peer: NodeId) -> MissedDuty {
        MissedDuty { peer, moment: self.now, term: self.model.node(node).term, ..MissedDuty::new(duty, node) }
    }

    fn find(&mut self, duty: Duty, node: NodeId, peer: NodeId) -> Option<&mut MissedDuty> {
        self.open.iter_mut().map(|open| &mut open.missed).find(|missed| missed.is(duty, node, peer))
    }

    /// Opens a duty, unless it is open. If the node has done a part of it, the duty keeps its age and gets new facts.
    fn open(&mut self, missed: MissedDuty) {
        match self.find(missed.duty, missed.node, missed.peer) {
            Some(earlier) if earlier.reached != missed.reached => *earlier = missed,
            Some(_) => {}
            None => self.open.push(OpenDuty { opened_at: self.now.at, missed }),
        }
    }

    fn close(&mut self, duty: Duty, node: NodeId, peer: NodeId) {
        self.close_up_to(u64::MAX, duty, node, peer);
    }

    /// Closes a duty, unless it demands a later index.
    fn close_up_to(&mut self, index: u64, duty: Duty, node: NodeId, peer: NodeId) {
        self.open.retain(|open| !open.missed.is(duty, node, peer) || open.missed.index > index);
    }

    fn set_open(&mut self, is_open: bool, missed: MissedDuty) {
        if is_open {
            self.open(missed);
        } else {
            self.close(missed.duty, missed.node, missed.peer);
        }
    }
}
