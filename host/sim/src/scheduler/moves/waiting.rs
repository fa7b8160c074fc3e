//! Decides whether the state for which a move waits is true.
//!
//! Some states compare with the beginning of their wait, such as "it has a new entry". A [`Wait`] keeps what they need:
//! a few numbers from that moment, and the events since.

use super::{Cast, Servers};
use raftbox_abi::note::Role;
use raftbox_event::datagram::Packet;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, NodeId, node_index};
use raftbox_observe::facts;
use raftbox_observe::members::NodeSet;
use raftbox_scenario::moves::{State, Who};

/// The result of one look at a state.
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
struct Since {
    /// The last index of its log at that moment, its commit index, and its last applied index.
    first_log_end: u64,
    first_commit: u64,
    first_applied: u64,
    has_installed: bool,
    has_request: bool,
    ended_syncs: u32,
}

/// The things outside the servers that a state can depend on.
pub(super) struct Context<'a> {
    /// The servers that have sent a client something in the last turn.
    pub(super) answering: NodeSet,
    pub(super) open_orders: usize,
    pub(super) is_patience_over: bool,
    /// Whether a message waits at the end of its link.
    pub(super) is_held: &'a dyn Fn(MessageName) -> bool,
}

/// A wait for one state.
#[derive(Clone, Debug)]
pub(super) struct Wait {
    pub(super) state: State,
    servers: Vec<Since>,
    /// The highest commit index at its beginning.
    first_commit: u64,
    first_open_orders: usize,
    /// The packets with data that were sent since.
    packets: Vec<MessageName>,
}

impl Wait {
    pub(super) fn begin(state: State, servers: &Servers, open_orders: usize) -> Self {
        let since = |id| {
            let node = servers.node(id);
            Since {
                first_log_end: node.log.last(),
                first_commit: node.commit,
                first_applied: node.applied,
                ..Since::default()
            }
        };
        Self {
            state,
            servers: servers.all().iter().map(since).collect(),
            first_commit: servers.highest(servers.running(), |node| node.commit),
            first_open_orders: open_orders,
            packets: Vec::new(),
        }
    }

    pub(super) fn observe(&mut self, event: &Event<'_>) {
        let needs_packets = matches!(self.state, State::ReplyIsHeld(_) | State::GetsRequest(_));
        if let Event::Effect(Effect::Sent { message, bytes, .. }) = *event
            && needs_packets
            && Packet::read(bytes).is_some_and(|packet| !packet.bytes.is_empty())
        {
            self.packets.push(message);
        }

        let Some(since) = event.node().and_then(|node| self.servers.get_mut(node_index(node))) else { return };
        match (event, facts::text(event).and_then(|(_, text)| facts::kind_of(text))) {
            (_, Some("install")) => since.has_installed = true,
            (Event::Cause(Cause::Synced { .. }), _) => since.ended_syncs += 1,
            (Event::Cause(Cause::Deliver { message, .. }), _) => {
                since.has_request |= matches!(message.from, Endpoint::Client(_)) && self.packets.contains(message);
            }
            _ => {}
        }
    }

    fn since(&self, id: NodeId) -> &Since {
        &self.servers[node_index(id)]
    }

    /// Looks at the state. If that finds a server, it joins the cast.
    pub(super) fn check(&self, servers: &Servers, cast: &mut Cast, context: &Context<'_>) -> Outlook {
        let each = |who: Who, is_true: &dyn Fn(NodeId) -> bool| Outlook::from(cast.servers(who).iter().all(is_true));
        let is_idle = |id| servers.machine(id).open_syncs == 0;
        match self.state {
            State::Elected => find_successor(servers, cast).into(),
            State::Leads(who) => each(who, &|id| servers.leader() == Some(id)),
            State::Campaign => choose_voters(servers, cast).into(),

            State::Appends(who) => each(who, &|id| servers.node(id).log.last() > self.since(id).first_log_end),
            State::Commits(who) => each(who, &|id| servers.node(id).commit > self.since(id).first_log_end),
            State::Applies(who) => each(who, &|id| servers.node(id).applied > self.since(cast.leader).first_log_end),
            State::AppliesMore(who) => each(who, &|id| self.has_applied_more(id, servers)),
            State::CaughtUp(who) => each(who, &|id| self.has_caught_up(id, servers)),
            State::Installs(who) => each(who, &|id| self.since(id).has_installed),

            State::Syncs(who, count) => each(who, &|id| is_idle(id) || self.since(id).ended_syncs >= count),
            State::DiskIsIdle(who) => each(who, &is_idle),
            State::Waits(who) => each(who, &|id| servers.machine(id).is_stalled),
            State::HasSnapshot(who) => each(who, &|id| servers.machine(id).has_snapshot),

            State::ReplyIsHeld(who) => each(who, &|id| self.has_held_packet(id, cast.leader, context)),
            State::GetsRequest(who) => each(who, &|id| self.since(id).has_request),
            State::Answers(who) => each(who, &|id| context.answering.has(id)),
            State::RequestsEnd => (context.open_orders == 0).into(),
            State::RequestEnds => (context.open_orders < self.first_open_orders.max(1)).into(),
            State::Forwarded if context.open_orders == 0 => Outlook::Never,
            State::Forwarded => servers.machine(cast.leader).is_stalled.into(),
            State::LongTime => context.is_patience_over.into(),

            State::SuccessorSavesOwnEntry => {
                let successor = servers.node(cast.successor);
                (successor.log.term(successor.durable) == cast.term).into()
            }
            State::OldEntriesCommitted(more) => self.are_old_entries_committed(more, servers, cast).into(),
            State::SuccessorReturns => self.has_successor_returned(servers, cast).into(),
            State::Overtaken => find_overtaker(servers, cast).into(),
        }
    }

    fn has_applied_more(&self, id: NodeId, servers: &Servers) -> bool {
        let node = servers.node(id);
        !node.state.is_up() || node.applied > self.since(id).first_applied
    }

    fn has_caught_up(&self, id: NodeId, servers: &Servers) -> bool {
        let node = servers.node(id);
        let Some(leader) = servers.leader() else { return false };
        node.role.is_some() && node.term == servers.node(leader).term && node.commit >= self.first_commit
    }

    fn has_held_packet(&self, from: NodeId, to: NodeId, context: &Context<'_>) -> bool {
        let is_on_link = |name: &&MessageName| (name.from, name.to) == (Endpoint::Node(from), Endpoint::Node(to));
        self.packets.iter().filter(is_on_link).any(|name| (context.is_held)(*name))
    }

    /// Whether the followers have committed some entries of the first leader that they lacked.
    fn are_old_entries_committed(&self, more: u64, servers: &Servers, cast: &Cast) -> bool {
        let shared = cast.followers.iter().map(|id| self.since(id).first_log_end).max().unwrap_or(0);

        // A follower learns of a commit with the next entries, which must be old ones too.
        let last_old_entry = self.since(cast.leader).first_log_end;
        let wanted = (shared + 3 + more).min(last_old_entry.saturating_sub(2)).max(shared + 1);
        servers.highest(cast.followers, |node| node.commit) >= wanted
    }

    fn has_successor_returned(&self, servers: &Servers, cast: &mut Cast) -> bool {
        let successor = servers.node(cast.successor);
        let applied = cast.followers.iter().map(|id| self.since(id).first_commit).max().unwrap_or(0);
        let has_returned = successor.role == Some(Role::Leader) && successor.commit >= applied;
        if has_returned {
            cast.term = successor.term;
        }
        has_returned
    }
}

fn find_successor(servers: &Servers, cast: &mut Cast) -> bool {
    let Some(leader) = servers.leader().filter(|leader| servers.node(*leader).term > cast.term) else { return false };
    cast.successor = leader;
    cast.term = servers.node(leader).term;
    true
}

fn choose_voters(servers: &Servers, cast: &mut Cast) -> bool {
    let running = servers.running();
    let Some(candidate) = running.iter().find(|id| servers.node(*id).role == Some(Role::Candidate)) else {
        return false;
    };
    cast.chosen = running - NodeSet::only(cast.leader) - NodeSet::only(candidate);
    true
}

/// The cast keeps its term, which is that of the overtaken successor.
fn find_overtaker(servers: &Servers, cast: &mut Cast) -> bool {
    let others = servers.running() - NodeSet::only(cast.successor);
    let Some(overtaker) = others.iter().find(|id| servers.node(*id).commit > cast.leader_log_end + 2) else {
        return false;
    };
    cast.successor = overtaker;
    true
}
