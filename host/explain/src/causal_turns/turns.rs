//! Records all turns of Raft modules up to a violation, for the rules in the neighbouring files to search.
//!
//! A *turn* is one call of a node. It has one [`Input`], such as a message or an alarm, and some [`Action`]s, such as a
//! send, or a *note* in which the node reports a step of Raft. Turns and actions refer to each other by their indexes:
//!
//! ```text
//! turn 0   S1, Alarm                 action 0   note: becomes a candidate
//!                                    action 1   sends a vote request to S2
//! turn 1   S2, Message { send: 1 }   action 2   starts a sync of its vote
//! turn 2   S2, Synced(Some(2))       action 3   sends its vote to S1
//! ```
//!
//! The violation is a [`Breach`]. Its *clues* name the entries or votes that the checker has compared.

use raftbox_abi::note::rpc::RpcNote;
use raftbox_abi::note::{Body, Role};
use raftbox_abi::source;
use raftbox_check::{Breach, BreachKind, Clue};
use raftbox_event::{Cause, ClientId, Effect, Endpoint, Event, EventNumber, MessageName, NodeId};
use raftbox_observe::EventRef;
use raftbox_observe::Observed;
use raftbox_observe::members::Members;
use raftbox_observe::nodes::{Node, Nodes};
use std::collections::BTreeMap;
use std::fmt;

/// In place of a peer's ID, this selects no particular peer.
pub(super) const NO_PEER: NodeId = 0;

/// The input of a turn.
#[derive(Clone, Copy, Debug)]
pub(super) enum Input<'a> {
    Boot,
    Alarm,
    /// A message from a node, with the index of the action that has sent it.
    Message {
        send: usize,
    },
    Request(ClientId, &'a [u8]),
    /// The end of a sync, with the index of the action that has begun it.
    Synced(Option<usize>),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Turn<'a> {
    pub(super) node: NodeId,
    pub(super) began: EventRef,
    pub(super) input: Input<'a>,
    /// The event of its last write or truncate.
    pub(super) wrote: Option<EventNumber>,
}

/// The content of an [`Action`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Act<'a> {
    Note(Box<Body>),
    /// A note about a message, if it shows the violation.
    Rpc(RpcNote),
    Send(Endpoint, &'a [u8]),
    Sync,
    /// It empties this file, or writes at its start.
    Rewrite(u32),
    /// It stops on purpose, with a code and a reason.
    Halt(u32, &'a [u8]),
    /// Its WebAssembly traps, for example in a panic.
    Trap,
    /// A trap after the node has noted an error in its script.
    Error,
}

/// The state of a node just before an action, as its notes report it.
#[derive(Clone, Copy, Debug)]
pub(super) struct StateBefore {
    pub(super) role: Option<Role>,
    pub(super) term: u64,
    /// The index and the term of its last entry.
    pub(super) last: (u64, u64),
    pub(super) commit: u64,
    /// The term of its entry at the index that the action names, or else at its commit index; 0 without an entry.
    pub(super) term_at_index: u64,
}

impl StateBefore {
    fn new(node: &Node, index: u64) -> Self {
        let Node { role, term, commit, ref log, .. } = *node;
        Self { role, term, last: (log.last(), log.term(log.last())), commit, term_at_index: log.term(index) }
    }

    pub(super) fn leads(&self) -> bool {
        self.role == Some(Role::Leader)
    }
}

impl fmt::Display for StateBefore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { term, last: (last_index, last_term), commit, .. } = self;
        write!(f, "it is in term {term}, its log ends with {last_index}@{last_term}, and its commit index is {commit}")
    }
}

/// An effect of a turn.
#[derive(Clone, Debug)]
pub(super) struct Action<'a> {
    pub(super) node: NodeId,
    /// The index of its turn.
    pub(super) turn: usize,
    pub(super) moment: EventRef,
    pub(super) act: Act<'a>,
    pub(super) before: StateBefore,
}

impl Action<'_> {
    pub(super) fn note(&self) -> Option<&Body> {
        if let Act::Note(body) = &self.act { Some(body) } else { None }
    }
}

/// The turns of a run up to a violation.
#[derive(Debug)]
pub(crate) struct Turns<'a> {
    pub(super) all: Vec<Turn<'a>>,
    pub(super) actions: Vec<Action<'a>>,
    pub(super) nodes: Nodes,
    /// The index of the action of each sync that has not ended, by its node and its number.
    pub(super) pending_syncs: BTreeMap<(NodeId, u64), usize>,
    /// The clues of the violation.
    pub(super) clues: Vec<Clue>,
    /// For each sent message, the input of the turn that its delivery will begin.
    messages: BTreeMap<MessageName, Input<'a>>,
    /// The event of the violation.
    end: EventNumber,
    /// The log indexes that the clues name.
    indexes: Vec<u64>,
    /// Whether the last *cause*, an input event of the run, has begun a turn. A fault does not, for example.
    is_in_turn: bool,
    /// The last turn that has noted an error.
    failing_turn: Option<usize>,
}

impl<'a> Turns<'a> {
    pub(crate) fn new(servers: NodeId, breach: &Breach) -> Self {
        let log_index = |clue| match clue {
            Clue::Entry(_, index) | Clue::Copies(index, _) | Clue::Origin(index, _) | Clue::Applied(_, index) => {
                Some(index)
            }
            _ => None,
        };
        let clues = clues_or_guesses(servers, breach);
        Self {
            all: Vec::new(),
            actions: Vec::new(),
            nodes: Nodes::new(servers),
            pending_syncs: BTreeMap::new(),
            messages: BTreeMap::new(),
            end: breach.event,
            indexes: clues.iter().copied().filter_map(log_index).collect(),
            clues,
            is_in_turn: false,
            failing_turn: None,
        }
    }

    /// Records the next event. `event` is that of `observed`, with a lifetime that lets the turns borrow its bytes.
    pub(crate) fn observe(&mut self, observed: &Observed<'_>, event: &Event<'a>) {
        if observed.number() > self.end {
            return;
        }
        match *event {
            // `Decide` injects a fault into the current turn, and does not end it.
            Event::Cause(Cause::Decide { .. }) => {}
            Event::Cause(ref cause) => {
                let turn = self.turn_begun_by(cause);
                let began = observed.moment();
                self.is_in_turn = turn.is_some();
                self.all.extend(turn.map(|(node, input)| Turn { node, began, input, wrote: None }));
            }
            // The simulator has ignored the cause, such as a message to a crashed node. So it began no turn.
            Event::Effect(Effect::Moot { .. }) if self.is_in_turn => {
                self.is_in_turn = false;
                self.all.pop();
            }
            Event::Effect(Effect::Sent {
                message: name @ MessageName { from: Endpoint::Client(client), .. },
                bytes,
                ..
            }) => {
                self.messages.insert(name, Input::Request(client, bytes));
            }
            Event::Effect(effect) if self.is_in_turn => self.record_effect(observed, effect),
            Event::Effect(_) => {}
        }
        self.nodes.observe(observed);
    }

    /// Returns the node and the input of the turn that a cause begins.
    fn turn_begun_by(&mut self, cause: &Cause) -> Option<(NodeId, Input<'a>)> {
        match *cause {
            Cause::Boot { node, .. } => {
                if self.nodes.get(node)?.state.is_up() {
                    return None;
                }
                self.pending_syncs.retain(|(owner, _), _| *owner != node);
                Some((node, Input::Boot))
            }
            Cause::Wake { node, .. } => Some((node, Input::Alarm)),
            Cause::Synced { node, sync, .. } => Some((node, Input::Synced(self.pending_syncs.remove(&(node, sync))))),
            Cause::Deliver { message: name @ MessageName { to: Endpoint::Node(node), .. }, .. } => {
                Some((node, *self.messages.get(&name)?))
            }
            _ => None,
        }
    }

    fn record_effect(&mut self, observed: &Observed<'_>, effect: Effect<'a>) {
        let action_index = self.actions.len();
        let turn = self.all.len() - 1;
        let Turn { node, ref mut wrote, .. } = self.all[turn];
        if matches!(effect, Effect::Write { .. } | Effect::Truncate { .. }) {
            *wrote = Some(observed.number());
        }

        let body = observed.note.map(|note| &note.body);
        let Some(state) = self.nodes.get(node) else { return };
        let before = StateBefore::new(state, body.and_then(index_of).unwrap_or(state.commit));

        let act = match effect {
            Effect::Sent { message, bytes, .. } => {
                self.messages.insert(message, Input::Message { send: action_index });
                Act::Send(message.to, bytes)
            }
            Effect::Sync { sync, .. } => {
                self.pending_syncs.insert((node, sync), action_index);
                Act::Sync
            }
            Effect::Write { file, offset: 0, .. } | Effect::Truncate { file, len: 0, .. } => Act::Rewrite(file),
            Effect::Halted { code, reason, .. } => Act::Halt(code, reason),
            Effect::Note { kind: source::ERROR, .. } => {
                self.failing_turn = Some(turn);
                return;
            }
            Effect::Trapped { .. } if self.failing_turn == Some(turn) => Act::Error,
            Effect::Trapped { .. } => Act::Trap,
            Effect::Note { .. }
                if let Some(body) = body
                    && self.is_relevant(body, before, observed.number()) =>
            {
                Act::Note(Box::new(body.clone()))
            }
            Effect::Note { kind, body, .. }
                if observed.number() == self.end
                    && let Some(note) = RpcNote::decode(kind, body) =>
            {
                Act::Rpc(note)
            }
            _ => return,
        };
        self.actions.push(Action { node, turn, moment: observed.moment(), act, before });
    }

    /// Whether a note can explain the violation. An append does if a clue names its index, or if it overwrites.
    fn is_relevant(&self, body: &Body, before: StateBefore, event: EventNumber) -> bool {
        match body {
            _ if event == self.end => true,
            Body::Append { index, .. } => self.indexes.contains(index) || *index <= before.last.0,
            Body::Apply { index, .. } => self.indexes.contains(index),
            _ => true,
        }
    }

    /// Returns the notes of a node, in order.
    pub(super) fn notes(&self, node: NodeId) -> impl DoubleEndedIterator<Item = (&Action<'a>, &Body)> + Clone {
        self.actions
            .iter()
            .filter(move |action| action.node == node)
            .filter_map(|action| Some((action, action.note()?)))
    }

    /// Whether a node runs, but no node has ever counted it as a member. If no node notes its members, all are members.
    pub(super) fn is_idle_spare(&self, node: NodeId) -> bool {
        let mut configurations = self.actions.iter().filter_map(|action| Members::of(action.note()?)).peekable();
        let is_up = self.nodes.get(node).is_some_and(|node| node.state.is_up());
        is_up && configurations.peek().is_some() && configurations.all(|members| !members.all().has(node))
    }

    /// Returns the action that has sent the input of a turn.
    pub(super) fn sender(&self, turn: usize) -> Option<&Action<'a>> {
        if let Input::Message { send } = self.all[turn].input { Some(&self.actions[send]) } else { None }
    }

    /// Whether the input of a turn is a message that its node has got before.
    pub(super) fn is_repeated(&self, turn: usize) -> bool {
        let Input::Message { send } = self.all[turn].input else { return false };
        let since = &self.all[self.actions[send].turn..turn];
        since.iter().any(|earlier| matches!(earlier.input, Input::Message { send: same } if same == send))
    }

    /// Whether the input of a turn is a message that has arrived after a later one of its sender.
    pub(super) fn is_overtaken(&self, turn: usize) -> bool {
        let Some(send) = self.sender(turn) else { return false };
        let node = self.all[turn].node;
        let turns_since_send = (send.turn..turn).filter(|earlier| self.all[*earlier].node == node);
        let mut received = turns_since_send.filter_map(|earlier| self.sender(earlier));
        received.any(|other| other.node == send.node && other.turn > send.turn)
    }

    /// Returns the turn that made the decision behind a turn's actions.
    ///
    /// A node that grants a vote writes it in one turn, and replies in the turn at the end of the sync. For such a
    /// later turn, this returns one whose write the sync covers. For any other turn, it returns that turn.
    pub(super) fn deciding_turn(&self, turn: usize, peer: NodeId) -> usize {
        let Turn { node, input: Input::Synced(Some(sync)), .. } = self.all[turn] else { return turn };
        let sync_turn = self.actions[sync].turn;

        // The sync before it has covered the earlier writes.
        let previous_sync = self.actions[..sync].iter().rfind(|action| action.node == node && action.act == Act::Sync);
        let first_covered = previous_sync.map_or(0, |previous| previous.turn + 1);
        let has_written = |turn: &usize| self.all[*turn].node == node && self.all[*turn].wrote.is_some();
        let mut writers = (first_covered..=sync_turn).rev().filter(has_written);

        // One sync can cover several writes. A reply to `peer` belongs to the turn with its request.
        if let Some(from_peer) = writers.clone().find(|turn| self.sender(*turn).is_some_and(|send| send.node == peer)) {
            return from_peer;
        }
        writers.next().unwrap_or(sync_turn)
    }

    /// Returns the turn in which a node last started before a turn.
    pub(super) fn last_boot(&self, node: NodeId, before: usize) -> Option<usize> {
        self.all[..before].iter().rposition(|turn| turn.node == node && matches!(turn.input, Input::Boot))
    }
}

/// Returns the clues of a violation. If its checker has left none, guesses some from its entry or its term.
fn clues_or_guesses(servers: NodeId, breach: &Breach) -> Vec<Clue> {
    if !breach.clues.is_empty() {
        return breach.clues.clone();
    }
    let last_states = (1..=servers).map(|node| Clue::Progress(node, NO_PEER)).collect();
    if breach.kind == BreachKind::Standstill {
        return last_states;
    }

    let node_id = |machine| if let Endpoint::Node(node) = machine { Some(node) } else { None };
    let named = breach.machines().filter_map(node_id).filter(|node| (1..=servers).contains(node));
    match (breach.entry, breach.term) {
        (Some(index), _) => named.map(|node| Clue::Entry(node, index)).collect(),
        (None, Some(term)) => named.flat_map(|node| [Clue::Vote(node), Clue::Election(node, term)]).collect(),
        // The culprit's last turn is enough.
        (None, None) if breach.culprit.is_some() => Vec::new(),
        (None, None) => last_states,
    }
}

/// Returns the index that a note names.
fn index_of(body: &Body) -> Option<u64> {
    match *body {
        Body::Append { index, .. }
        | Body::Commit { index }
        | Body::Install { index, .. }
        | Body::Truncate { from: index } => Some(index),
        _ => None,
    }
}
