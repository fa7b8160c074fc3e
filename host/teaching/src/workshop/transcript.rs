//! Turns the events of a run into a transcript of the steps that the scripts have taken.
//!
//! Each [`Record`] is one step, such as "S2 sends its vote to S1", with the lines of the script that took it. The steps
//! come from the interpreter's *notes*, its reports of a script's state. `reaction` and `timers` check the rules on a
//! transcript, and `lines` searches it for the line to mark.

use raftbox_abi::note::{Body, Note, OWN_KINDS, Role};
use raftbox_abi::source;
use raftbox_event::trace::Trace;
use raftbox_event::{Cause, Effect, Event, NodeId};
use raftbox_observe::nodes::{Node, Nodes};
use raftbox_observe::scripts::{Message, NotedMessage};
use raftbox_observe::source::{Frame, Stack};
use raftbox_observe::{EventRef, Observed};

/// The kind of the notes that the interpreter writes with the setting `note_accesses`.
const ACCESS_NOTE: u32 = OWN_KINDS | 0x7262_0003;

/// One step of a script.
#[derive(Clone, Debug)]
pub(super) struct Record {
    pub(super) node: NodeId,
    pub(super) moment: EventRef,
    /// The number of inputs, such as messages and timers, that the run has had so far. The trace calls them *causes*.
    /// Unlike the number of an event, it does not depend on `note_accesses`.
    pub(super) turn: u64,
    pub(super) action: Action,
    /// The encoded call stack of the script at this step.
    location: Vec<u8>,
}

#[derive(Clone, Debug)]
pub(super) enum Action {
    /// The node gets a message, in this state. `number` counts the messages of its boot from 1.
    Receive {
        peer: NodeId,
        message: Message,
        number: u64,
        state: Box<Node>,
    },
    /// The node sends a message, while its disk has this term.
    Send {
        peer: NodeId,
        message: Message,
        saved_term: u64,
    },
    Role {
        role: Role,
        term: u64,
    },
    /// The term and the vote have become durable.
    SaveVote {
        term: u64,
        vote: NodeId,
    },
    Append,
    Commit,
    SetAlarm,
    Access(Access),
}

impl Action {
    pub(super) fn is_role_change(&self) -> bool {
        matches!(self, Self::Role { .. })
    }

    pub(super) fn term_of_role(&self) -> Option<u64> {
        if let Self::Role { term, .. } = self { Some(*term) } else { None }
    }
}

/// Something that a script does without any other note.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Access {
    /// It starts a timer, or draws a random number.
    Timer,
    /// It reads `commitIndex`.
    CommitIndex,
    /// It reads `log`.
    Log,
    /// It sets `votedFor` to `null`.
    ClearVote,
    /// It reads a field of the message with this number. `is_routing` if that is the term, or if it copies all fields.
    Message { number: u64, is_routing: bool },
}

impl Access {
    /// Reads a note. Its first byte is a `SUBJECT` of `prelude.js`.
    fn decode(body: &[u8]) -> Option<Self> {
        let (subject, number) = body.split_first()?;
        let number = u64::from_le_bytes(number.try_into().ok()?);
        Some(match subject {
            0 => Self::Timer,
            1 => Self::CommitIndex,
            2 => Self::Log,
            3 => Self::ClearVote,
            _ => Self::Message { number, is_routing: *subject == 4 },
        })
    }
}

impl Record {
    /// Returns the calls that have taken this step, the innermost first.
    pub(super) fn stack(&self) -> Vec<Frame> {
        Stack::from_note(&self.location).unwrap_or_default().frames
    }

    /// Whether the node becomes a candidate in a term after this one.
    pub(super) fn is_campaign_after(&self, earlier_term: u64) -> bool {
        matches!(self.action, Action::Role { role: Role::Candidate, term } if term > earlier_term)
    }
}

/// Returns the event in which a message leaves, given its note. The interpreter notes a message right before that.
pub(super) fn send_after(note: EventRef) -> EventRef {
    EventRef { event: note.event + 1, ..note }
}

/// Passes each event of a trace to an observer.
pub(super) fn observe_all(trace: &Trace, observer: &mut dyn FnMut(&Observed<'_>)) {
    for (index, (at, event)) in (0..).zip(trace.iter()) {
        let note = match event {
            Event::Effect(Effect::Note { kind, body, .. }) => Note::decode(kind, body),
            _ => None,
        };
        observer(&Observed { index, at, event: &event, note: note.as_ref() });
    }
}

/// Returns the steps in a trace.
pub(super) fn read(trace: &Trace, node_count: u32) -> Vec<Record> {
    let mut reader = Reader {
        records: Vec::new(),
        nodes: Nodes::new(node_count),
        message_counts: vec![0; node_count as usize + 1],
        turn: 0,
        location: Vec::new(),
    };
    observe_all(trace, &mut |observed| reader.observe(observed));
    reader.records
}

struct Reader {
    records: Vec<Record>,
    nodes: Nodes,
    /// The messages that each node has got since its boot, by its ID.
    message_counts: Vec<u64>,
    turn: u64,
    location: Vec<u8>,
}

impl Reader {
    fn observe(&mut self, observed: &Observed<'_>) {
        self.nodes.observe(observed);

        let (node, action) = match *observed.event {
            Event::Cause(ref cause) => return self.observe_cause(cause),
            Event::Effect(Effect::Note { kind: source::LOCATION, body, .. }) => {
                return body.clone_into(&mut self.location);
            }
            Event::Effect(Effect::Note { node, kind: ACCESS_NOTE, body }) => {
                (node, Access::decode(body).map(Action::Access))
            }
            Event::Effect(Effect::Note { node, .. }) => (node, self.noted_action(observed)),
            Event::Effect(Effect::WakeAt { node, .. }) => (node, Some(Action::SetAlarm)),
            Event::Effect(_) => return,
        };

        let Some(action) = action else { return };
        let is_send = matches!(action, Action::Send { .. });
        let moment = if is_send { send_after(observed.moment()) } else { observed.moment() };
        self.records.push(Record { node, moment, turn: self.turn, action, location: self.location.clone() });
    }

    fn observe_cause(&mut self, cause: &Cause) {
        self.turn += 1;
        match cause {
            // A fault inside a turn does not end that turn.
            Cause::Decide { .. } => return,
            Cause::Boot { node, .. } => self.message_counts[*node as usize] = 0,
            _ => {}
        }
        self.location.clear();
    }

    fn noted_action(&mut self, observed: &Observed<'_>) -> Option<Action> {
        if let Some(note) = observed.note {
            return match note.body {
                Body::Role { role, term, .. } => Some(Action::Role { role, term }),
                Body::HardState { term, vote } => Some(Action::SaveVote { term, vote }),
                Body::Append { .. } => Some(Action::Append),
                Body::Commit { .. } => Some(Action::Commit),
                _ => None,
            };
        }

        let NotedMessage { node, peer, is_sent, message } = NotedMessage::of(observed)?;
        let state = self.nodes.get(node)?;
        if is_sent {
            // `hard` is the durable term and vote.
            return Some(Action::Send { peer, message, saved_term: state.hard.0 });
        }

        let count = &mut self.message_counts[node as usize];
        *count += 1;
        Some(Action::Receive { peer, message, number: *count, state: Box::new(state.clone()) })
    }
}
