//! Decides whether the cluster has reached the state for which a scripted sequence of faults waits.
//!
//! Such a sequence is a *move*, such as: cut a follower off, wait until the leader has a snapshot, heal, and wait until
//! the follower has installed it. [`State`] lists the states. They name servers by their role in the move, and the
//! [`Cast`] has the actual servers: the `leader` at the start, the `chosen` followers that the faults aim at, and the
//! `successor`, a later leader.
//!
//! Some states compare with the beginning of their wait. A [`Wait`] keeps what they need: a few numbers from that
//! moment, and the events since. For `Commits(Leader)`, with S1 as the leader:
//!
//! ```text
//! Wait::begin   S1's log ends at 10   remembers 10
//! Wait::check   S1 has committed 10   NotYet
//! Wait::check   S1 has committed 11   True
//! ```
//!
//! A wait can also change the cast: `Elected` makes the new leader the successor.

use super::{Cast, Servers};
use raftbox_abi::note::Role;
use raftbox_event::datagram::Packet;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, NodeId, node_index};
use raftbox_observe::facts;
use raftbox_observe::members::NodeSet;
use raftbox_scenario::moves::{State, Who};

/// `OldEntriesCommitted(more)` waits until this many entries, plus `more`, are committed.
const OLD_ENTRIES_MIN: u64 = 3;
/// `OldEntriesCommitted` does not wait for this many entries at the end of the first leader's log, if it can avoid
/// that.
const OLD_ENTRIES_LEFT: u64 = 2;
/// `Overtaken` waits for more than this many commits beyond the first leader's log.
const OVERTAKING_MARGIN: u64 = 2;

/// Whether the cluster is in the awaited state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outlook {
    True,
    NotYet,
    /// It cannot become true any more.
    Never,
}

impl From<bool> for Outlook {
    fn from(is_true: bool) -> Self {
        if is_true { Self::True } else { Self::NotYet }
    }
}

/// One server since the beginning of a wait.
#[derive(Clone, Debug, Default)]
struct ServerSince {
    // The `initial_` fields have its last log index, commit index and applied index when the wait began.
    initial_log_end: u64,
    initial_commit: u64,
    initial_applied: u64,

    has_installed_snapshot: bool,
    /// Whether the server has received a packet with data that a client sent during the wait.
    has_request: bool,
    ended_syncs: u32,
}

/// The things outside the servers that a state can depend on.
pub(super) struct Context<'a> {
    /// The servers that have sent a client something in reaction to the last input.
    pub(super) answering: NodeSet,
    /// The number of client requests that the move has sent, and that have no answer yet.
    pub(super) open_orders: usize,
    /// Whether the time limit of the wait has passed.
    pub(super) is_patience_over: bool,
    /// Whether a message waits at the end of its link.
    pub(super) is_held: &'a dyn Fn(MessageName) -> bool,
}

/// A wait for one state.
#[derive(Clone, Debug)]
pub(super) struct Wait {
    pub(super) state: State,
    servers: Vec<ServerSince>,
    /// The highest commit index at its beginning.
    initial_commit: u64,
    initial_open_orders: usize,
    /// The packets with data that were sent since.
    packets: Vec<MessageName>,
}

impl Wait {
    pub(super) fn begin(state: State, servers: &Servers, open_orders: usize) -> Self {
        let since = |id| {
            let node = servers.node(id);
            ServerSince {
                initial_log_end: node.log.last(),
                initial_commit: node.commit,
                initial_applied: node.applied,
                ..ServerSince::default()
            }
        };
        Self {
            state,
            servers: servers.all().iter().map(since).collect(),
            initial_commit: servers.highest(servers.running(), |node| node.commit),
            initial_open_orders: open_orders,
            packets: Vec::new(),
        }
    }

    /// Records the parts of an event that a later check needs.
    pub(super) fn observe(&mut self, event: &Event<'_>) {
        let needs_packets = matches!(self.state, State::ReplyIsHeld(_) | State::GetsRequest(_));
        if let Event::Effect(Effect::Sent { message, bytes, .. }) = *event
            && needs_packets
            && Packet::read(bytes).is_some_and(|packet| !packet.bytes.is_empty())
        {
            self.packets.push(message);
        }

        let Some(since) = event.node().and_then(|node| self.servers.get_mut(node_index(node))) else { return };
        // A fact is a line in which a server reports a step of its Raft, such as the installation of a snapshot.
        let kind_of_fact = facts::text(event).and_then(|(_, text)| facts::kind_of(text));
        match (event, kind_of_fact) {
            (_, Some("install")) => since.has_installed_snapshot = true,
            (Event::Cause(Cause::Synced { .. }), _) => since.ended_syncs += 1,
            (Event::Cause(Cause::Deliver { message, .. }), _) => {
                since.has_request |= matches!(message.from, Endpoint::Client(_)) && self.packets.contains(message);
            }
            _ => {}
        }
    }

    fn since(&self, id: NodeId) -> &ServerSince {
        &self.servers[node_index(id)]
    }

    /// Checks whether the cluster is in the awaited state. Some states also update the cast.
    pub(super) fn check(&self, servers: &Servers, cast: &mut Cast, context: &Context<'_>) -> Outlook {
        let for_all = |who: Who, is_true: &dyn Fn(NodeId) -> bool| Outlook::from(cast.servers(who).iter().all(is_true));
        let is_idle = |id| servers.machine(id).open_syncs == 0;
        match self.state {
            // Elections.
            State::Elected => find_successor(servers, cast).into(),
            State::Leads(who) => for_all(who, &|id| servers.leader() == Some(id)),
            State::Campaign => find_campaign(servers, cast).into(),

            // Logs. The first three are about an entry that was not in the log when the wait began.
            State::Appends(who) => for_all(who, &|id| servers.node(id).log.last() > self.since(id).initial_log_end),
            State::Commits(who) => for_all(who, &|id| servers.node(id).commit > self.since(id).initial_log_end),
            State::Applies(who) => {
                for_all(who, &|id| servers.node(id).applied > self.since(cast.leader).initial_log_end)
            }
            State::AppliesMore(who) => for_all(who, &|id| self.has_applied_more(id, servers)),
            State::CaughtUp(who) => for_all(who, &|id| self.has_caught_up(id, servers)),
            State::Installs(who) => for_all(who, &|id| self.since(id).has_installed_snapshot),

            // Disks. A move can also stall a server's work through a hook in its Raft library, or ask for a snapshot.
            State::Syncs(who, count) => for_all(who, &|id| is_idle(id) || self.since(id).ended_syncs >= count),
            State::DiskIsIdle(who) => for_all(who, &is_idle),
            State::Waits(who) => for_all(who, &|id| servers.machine(id).is_stalled),
            State::HasSnapshot(who) => for_all(who, &|id| servers.machine(id).has_snapshot),

            // Messages and requests.
            State::ReplyIsHeld(who) => for_all(who, &|id| self.has_held_packet(id, cast.leader, context)),
            State::GetsRequest(who) => for_all(who, &|id| self.since(id).has_request),
            State::Answers(who) => for_all(who, &|id| context.answering.has(id)),
            State::RequestsEnd => (context.open_orders == 0).into(),
            // Fewer requests are open than at the beginning, or none.
            State::RequestEnds => (context.open_orders < self.initial_open_orders.max(1)).into(),
            // A request has reached the leader if the leader stalls while that request is open.
            State::Forwarded if context.open_orders == 0 => Outlook::Never,
            State::Forwarded => servers.machine(cast.leader).is_stalled.into(),
            State::LongTime => context.is_patience_over.into(),

            // The states through which a search turns a broken rule of Raft into a failure that a client can see.
            State::SuccessorSavesOwnEntry => {
                let successor = servers.node(cast.successor);
                (successor.log.term(successor.durable) == cast.term).into()
            }
            State::OldEntriesCommitted(more) => self.are_old_entries_committed(more, servers, cast).into(),
            State::SuccessorReturns => self.has_successor_returned(servers, cast).into(),
            State::Overtaken => find_overtaker(servers, cast).into(),
        }
    }

    /// Whether a server has applied an entry during the wait. One that is down counts too, as it never will.
    fn has_applied_more(&self, id: NodeId, servers: &Servers) -> bool {
        let node = servers.node(id);
        !node.state.is_up() || node.applied > self.since(id).initial_applied
    }

    /// Whether a server is in the leader's term, and knows of all commits from before the wait.
    fn has_caught_up(&self, id: NodeId, servers: &Servers) -> bool {
        let node = servers.node(id);
        let Some(leader) = servers.leader() else { return false };
        node.role.is_some() && node.term == servers.node(leader).term && node.commit >= self.initial_commit
    }

    /// Whether the network holds back a packet with data that was sent on this link during the wait.
    fn has_held_packet(&self, from: NodeId, to: NodeId, context: &Context<'_>) -> bool {
        let is_on_link = |name: &&MessageName| (name.from, name.to) == (Endpoint::Node(from), Endpoint::Node(to));
        self.packets.iter().filter(is_on_link).any(|name| (context.is_held)(*name))
    }

    /// Whether the followers have committed some entries of the first leader that they lacked.
    ///
    /// The goal is `3 + more` entries beyond their longest log, but it stays two entries before the end of the
    /// leader's. If their logs ended at 10 and the leader's at 20, then `more = 1` waits for the commit index 14.
    fn are_old_entries_committed(&self, more: u64, servers: &Servers, cast: &Cast) -> bool {
        let shared_end = cast.followers.iter().map(|id| self.since(id).initial_log_end).max().unwrap_or(0);

        // A follower learns of a commit with the next entries, which must be old ones too.
        let last_old_entry = self.since(cast.leader).initial_log_end;
        let wanted = (shared_end + OLD_ENTRIES_MIN + more)
            .min(last_old_entry.saturating_sub(OLD_ENTRIES_LEFT))
            .max(shared_end + 1);
        servers.highest(cast.followers, |node| node.commit) >= wanted
    }

    /// Whether the successor leads again, and knows of all commits that any follower knew when the wait began.
    fn has_successor_returned(&self, servers: &Servers, cast: &mut Cast) -> bool {
        let successor = servers.node(cast.successor);
        let known_commit = cast.followers.iter().map(|id| self.since(id).initial_commit).max().unwrap_or(0);
        let has_returned = successor.role == Some(Role::Leader) && successor.commit >= known_commit;
        if has_returned {
            cast.term = successor.term;
        }
        has_returned
    }
}

/// Whether a server leads a later term than that of the cast. It becomes the successor.
fn find_successor(servers: &Servers, cast: &mut Cast) -> bool {
    let Some(leader) = servers.leader().filter(|leader| servers.node(*leader).term > cast.term) else { return false };
    cast.successor = leader;
    cast.term = servers.node(leader).term;
    true
}

/// Whether a server is a candidate. Its possible voters, except the old leader, become the chosen servers.
fn find_campaign(servers: &Servers, cast: &mut Cast) -> bool {
    let running = servers.running();
    let Some(candidate) = running.iter().find(|id| servers.node(*id).role == Some(Role::Candidate)) else {
        return false;
    };
    cast.chosen = running - NodeSet::only(cast.leader) - NodeSet::only(candidate);
    true
}

/// Whether a server other than the successor has committed more than two entries beyond the first leader's log.
///
/// That server becomes the successor. The cast keeps its term, which is that of the overtaken one.
fn find_overtaker(servers: &Servers, cast: &mut Cast) -> bool {
    let others = servers.running() - NodeSet::only(cast.successor);
    let Some(overtaker) = others.iter().find(|id| servers.node(*id).commit > cast.leader_log_end + OVERTAKING_MARGIN)
    else {
        return false;
    };
    cast.successor = overtaker;
    true
}
