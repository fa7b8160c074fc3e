//! Records the turns of guests up to a violation, for the rules that search them.
//!
//! A *turn* is one call of a guest. It has one input, such as a message or an alarm, and some actions, such as a note or a send.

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

/// The input of a turn. A number is the place of an [`Action`].
#[derive(Clone, Copy, Debug)]
pub(super) enum Input<'a> {
    Boot,
    Alarm,
    Message { send: usize },
    Request(ClientId, &'a [u8]),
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

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Act<'a> {
    Note(Box<Body>),
    /// A note about a message, if it shows the violation.
    Rpc(RpcNote),
    Send(Endpoint, &'a [u8]),
    Sync,
    /// It empties this file, or writes at its start.
    Rewrite(u32),
    Halt(u32, &'a [u8]),
    Trap,
    /// A trap after the guest has noted an error in one of its own lines.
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
    /// The term of its entry at the index that the action names, or else at its commit index. It is 0 without an entry.
    pub(super) term_there: u64,
}

impl StateBefore {
    fn new(node: &Node, index: u64) -> Self {
        let Node { role, term, commit, ref log, .. } = *node;
        Self { role, term, last: (log.last(), log.term(log.last())), commit, term_there: log.term(index) }
    }

    pub(super) fn leads(&self) -> bool {
        self.role == Some(Role::Leader)
    }
}

impl fmt::Display for StateBefore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { term, last: (last, of), commit, .. } = self;
        write!(f, "it is in term {term}, its log ends with {last}@{of}, and its commit index is {commit}")
    }
}

/// An effect of a turn.
#[derive(Clone, Debug)]
pub(super) struct Action<'a> {
    pub(super) node: NodeId,
    /// The place of its turn.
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
    /// The syncs that have not ended.
    pub(super) syncing: BTreeMap<(NodeId, u64), usize>,
    /// The facts of the violation.
    pub(super) clues: Vec<Clue>,
    /// The input that each message will be.
    messages: BTreeMap<MessageName, Input<'a>>,
    /// The event of the violation, and the indexes whose appends and applications its account needs.
    end: EventNumber,
    indexes: Vec<u64>,
    /// Whether the last cause has begun a turn.
    is_open: bool,
    /// The last turn that has noted an error.
    failing_turn: Option<usize>,
}

impl<'a> Turns<'a> {
    pub(crate) fn new(servers: NodeId, breach: &Breach) -> Self {
        let index = |clue| match clue {
            Clue::Entry(_, index) | Clue::Copies(index, _) | Clue::Origin(index, _) | Clue::Applied(_, index) => {
                Some(index)
            }
            _ => None,
        };
        let clues = clues(servers, breach);
        Self {
            all: Vec::new(),
            actions: Vec::new(),
            nodes: Nodes::new(servers),
            syncing: BTreeMap::new(),
            messages: BTreeMap::new(),
            end: breach.event,
            indexes: clues.iter().copied().filter_map(index).collect(),
            clues,
            is_open: false,
            failing_turn: None,
        }
    }

    /// Records the next event. `event` is that of `observed`, with a lifetime that lets the turns borrow its bytes.
    pub(crate) fn observe(&mut self, observed: &Observed<'_>, event: &Event<'a>) {
        if observed.number() > self.end {
            return;
        }
        match *event {
            Event::Cause(Cause::Decide { .. }) => {}
            Event::Cause(ref cause) => {
                let turn = self.input(cause);
                let began = observed.moment();
                self.is_open = turn.is_some();
                self.all.extend(turn.map(|(node, input)| Turn { node, began, input, wrote: None }));
            }
            // The world has ignored the cause, so it began no turn.
            Event::Effect(Effect::Moot { .. }) if self.is_open => {
                self.is_open = false;
                self.all.pop();
            }
            Event::Effect(Effect::Sent {
                message: name @ MessageName { from: Endpoint::Client(client), .. },
                bytes,
                ..
            }) => {
                self.messages.insert(name, Input::Request(client, bytes));
            }
            Event::Effect(effect) if self.is_open => self.effect(observed, effect),
            Event::Effect(_) => {}
        }
        self.nodes.observe(observed);
    }

    /// Returns the node and the input of the turn that a cause begins.
    fn input(&mut self, cause: &Cause) -> Option<(NodeId, Input<'a>)> {
        match *cause {
            Cause::Boot { node, .. } => {
                if self.nodes.get(node)?.state.is_up() {
                    return None;
                }
                self.syncing.retain(|(of, _), _| *of != node);
                Some((node, Input::Boot))
            }
            Cause::Wake { node, .. } => Some((node, Input::Alarm)),
            Cause::Synced { node, sync, .. } => Some((node, Input::Synced(self.syncing.remove(&(node, sync))))),
            Cause::Deliver { message: name @ MessageName { to: Endpoint::Node(node), .. }, .. } => {
                Some((node, *self.messages.get(&name)?))
            }
            _ => None,
        }
    }

    fn effect(&mut self, observed: &Observed<'_>, effect: Effect<'a>) {
        let (place, turn) = (self.actions.len(), self.all.len() - 1);
        let Turn { node, ref mut wrote, .. } = self.all[turn];
        if matches!(effect, Effect::Write { .. } | Effect::Truncate { .. }) {
            *wrote = Some(observed.number());
        }
        let body = observed.note.map(|note| &note.body);
        let Some(state) = self.nodes.get(node) else { return };
        let before = StateBefore::new(state, body.and_then(index_of).unwrap_or(state.commit));
        let act = match effect {
            Effect::Sent { message, bytes, .. } => {
                self.messages.insert(message, Input::Message { send: place });
                Act::Send(message.to, bytes)
            }
            Effect::Sync { sync, .. } => {
                self.syncing.insert((node, sync), place);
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
                    && self.needs(body, before, observed.number()) =>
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

    /// Whether a note can be part of the account. Most appends and applications are about other entries.
    fn needs(&self, body: &Body, before: StateBefore, event: EventNumber) -> bool {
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
        let own = (send.turn..turn).filter(|earlier| self.all[*earlier].node == self.all[turn].node);
        own.filter_map(|earlier| self.sender(earlier)).any(|other| other.node == send.node && other.turn > send.turn)
    }

    /// Returns the turn that made the decision behind a turn's actions.
    ///
    /// A node that grants a vote writes it in one turn, and replies in the turn at the end of the sync. For such a later turn, this
    /// returns one whose write the sync covers. For any other turn, it returns that turn.
    pub(super) fn deciding_turn(&self, turn: usize, peer: NodeId) -> usize {
        let Turn { node, input: Input::Synced(Some(sync)), .. } = self.all[turn] else { return turn };
        let sync_turn = self.actions[sync].turn;
        // The sync before it has covered the earlier writes.
        let before = self.actions[..sync].iter().rfind(|action| action.node == node && action.act == Act::Sync);
        let own =
            (before.map_or(0, |sync| sync.turn + 1)..=sync_turn).rev().filter(|turn| self.all[*turn].node == node);
        let mut writers = own.filter(|turn| self.all[*turn].wrote.is_some());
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
fn clues(servers: NodeId, breach: &Breach) -> Vec<Clue> {
    if !breach.clues.is_empty() {
        return breach.clues.clone();
    }
    let last_states = (1..=servers).map(|node| Clue::Progress(node, 0)).collect();
    if breach.kind == BreachKind::Standstill {
        return last_states;
    }
    let node = |machine| if let Endpoint::Node(node) = machine { Some(node) } else { None };
    let named = breach.machines().filter_map(node).filter(|node| (1..=servers).contains(node));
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
