//! Gives each event of a run a mark, a word and a tone, such as `✗`, "crashes" and red.
//!
//! The lists of events and the space-time diagram show these. An event is a *cause*, an input to a node, or an *effect*
//! of a node. One kind of effect is a *note*, in which the node reports a step of Raft.
//!
//! [`event_lines`](super::event_lines) explains the marks. The words are values of the JSON output as well, so programs
//! rely on them.

use raftbox_abi::client::Reply;
use raftbox_abi::note::Body;
use raftbox_event::{Cause, Connection, Decision, Effect, Event, Operation};
use raftbox_observe::Observed;

/// The meaning of a line, as a hint for its colour. The mark or the words always show it too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    /// Nothing special.
    Plain,
    /// Bookkeeping.
    Faint,
    /// Things go well.
    Good,
    /// Something is broken, on purpose or not.
    Bad,
    /// It is about this term.
    Term(u64),
}

/// A mark, one or two words for what happens, and the tone.
pub(super) type Marking = (char, &'static str, Tone);

/// Returns the mark, the word and the tone of an event.
pub(super) fn marking(observed: &Observed<'_>) -> Marking {
    match observed.event {
        Event::Cause(cause) => cause_marking(cause),
        Event::Effect(effect) => effect_marking(effect, observed.note.map(|note| &note.body)),
    }
}

/// The word that people see for an event of [`is_action_of_raftbox`]. JSON keeps the word "operator".
pub(super) const RAFTBOX: &str = "raftbox";

/// Whether an event is stored like an action of the operator, although raftbox itself acts, as with a lever or a move.
pub(super) fn is_action_of_raftbox(event: &Event<'_>) -> bool {
    let Some((_, operation)) = Operation::of(event) else { return false };
    matches!(
        operation,
        Operation::FaultsBegin
            | Operation::Pulls(..)
            | Operation::Orders(_)
            | Operation::HoldsClients(_)
            | Operation::Move(..)
            | Operation::FailsCall(..)
            | Operation::TakesCensus
            | Operation::Rushes
            | Operation::Resolves(_)
    )
}

fn cause_marking(cause: &Cause) -> Marking {
    match *cause {
        Cause::Boot { .. } => ('▲', "boots", Tone::Good),
        Cause::Crash { .. } | Cause::Decide { decision: Decision::Crash, .. } => ('✗', "crashes", Tone::Bad),
        Cause::Pause { .. } => ('‖', "pauses", Tone::Bad),
        Cause::Signal { signal, .. } => ('✗', signal.name(), Tone::Bad),
        Cause::Resume { .. } => ('▲', "goes on", Tone::Good),
        Cause::Deliver { .. } => ('●', "arrives", Tone::Plain),
        Cause::Lose { .. } => ('✗', "lost", Tone::Bad),
        Cause::Wake { .. } => ('·', "wakes", Tone::Faint),
        Cause::Synced { status: 0, .. } => ('✓', "synced", Tone::Faint),
        Cause::Synced { .. } => ('✗', "not synced", Tone::Bad),
        Cause::Operate { .. } => ('◇', "operator", Tone::Plain),
        Cause::Request { .. } => ('→', "asks", Tone::Plain),
        Cause::ClientTimeout { .. } => ('✗', "waited", Tone::Bad),
        Cause::Clock { .. } => ('·', "clock", Tone::Bad),
        Cause::Link { up: true, .. } => ('✓', "heals", Tone::Good),
        Cause::Link { up: false, .. } => ('✗', "is cut", Tone::Bad),
        Cause::Disk { fault, .. } if fault.mends() => ('✓', "disk", Tone::Good),
        Cause::Disk { .. } => ('✗', "disk", Tone::Bad),
        Cause::Decide { decision: Decision::Chance { .. }, .. } => ('·', "chance", Tone::Plain),
        Cause::Decide { decision: Decision::Failed { .. }, .. } => ('✗', "not done", Tone::Bad),
        Cause::Decide { decision: Decision::Misdirected { .. }, .. } => ('✗', "misled", Tone::Bad),
    }
}

fn effect_marking(effect: &Effect<'_>, note: Option<&Body>) -> Marking {
    match effect {
        Effect::Sent { .. } => ('→', "sent", Tone::Plain),
        Effect::Received { body, .. } => match Reply::decode(body) {
            Some(Reply::Ok(_)) => ('✓', "answered", Tone::Good),
            _ => ('✗', "answered", Tone::Bad),
        },
        Effect::WakeAt { .. } => ('·', "sets", Tone::Faint),
        Effect::Write { .. } => ('·', "writes", Tone::Faint),
        Effect::Truncate { .. } => ('·', "cuts", Tone::Faint),
        Effect::Sync { .. } => ('·', "syncs", Tone::Faint),
        Effect::Note { .. } => note.map_or(('·', "notes", Tone::Faint), note_marking),
        Effect::Halted { .. } => ('✗', "halts", Tone::Bad),
        Effect::Trapped { .. } => ('✗', "traps", Tone::Bad),
        Effect::Moot { .. } => ('·', "ignored", Tone::Faint),
        Effect::Printed { .. } => ('·', "prints", Tone::Plain),
        Effect::Exited { code: 0, .. } => ('·', "exits", Tone::Plain),
        Effect::Exited { .. } => ('✗', "exits", Tone::Bad),
        Effect::SyncFile { .. } => ('·', "syncs", Tone::Faint),
        Effect::Connection { change: Connection::Made, .. } => ('✓', "connects", Tone::Plain),
        Effect::Connection { .. } => ('✗', "connects", Tone::Bad),
    }
}

fn note_marking(body: &Body) -> Marking {
    match *body {
        Body::Recovered { .. } => ('▲', "recovered", Tone::Plain),
        Body::Role { term, .. } => ('◆', "role", Tone::Term(term)),
        Body::HardState { term, .. } => ('✓', "vote", Tone::Term(term)),
        Body::Append { term, .. } => ('·', "appends", Tone::Term(term)),
        Body::Truncate { .. } => ('✗', "drops", Tone::Bad),
        Body::Durable { .. } => ('✓', "durable", Tone::Faint),
        Body::Commit { .. } => ('✓', "commits", Tone::Good),
        Body::Apply { .. } => ('✓', "applies", Tone::Faint),
        Body::Config { .. } => ('·', "members", Tone::Plain),
        Body::Snapshot { .. } => ('✓', "snapshot", Tone::Plain),
        Body::Install { .. } => ('▲', "installs", Tone::Plain),
        Body::Read { .. } => ('✓', "reads", Tone::Faint),
        Body::Lease { .. } => ('·', "lease", Tone::Faint),
        Body::Refused { .. } => ('✗', "refuses", Tone::Bad),
        Body::Property { value: true, .. } => ('✓', "property", Tone::Faint),
        Body::Property { value: false, .. } => ('✗', "property", Tone::Plain),
    }
}
