//! Describes a turn as one line: its node, its input, its actions, and the remarks of the rules.
//!
//! A *turn* is one run of a guest, a Raft module, after one input. Its *actions* are what the guest does then: it
//! sends, syncs, or reports a step of Raft in a *note*. A [`TracedTurn`] has only the actions that matter for a
//! violation. The rules that found them can add *remarks*. The line goes into the account of the failure:
//!
//! ```text
//! S2 gets "vote term=3" from S1 and votes for S1 in term 3; its log ends with 7@2, and that of S1 with 5@2
//!    └───────── input ────────┘     └────── action ──────┘  └────────────────── remark ──────────────────┘
//! ```
//!
//! Only the guest knows the format of its messages, so the caller passes a function `describe` for them.

use super::clue_tracer::TracedTurn;
use super::turns::{Act, Action, Input, Turn, Turns};
use crate::account_line::{ActionKind, Line};
use crate::evidence::{Category, DescribedIncident};
use crate::phrases::{
    Describe, appends, becomes, commits, describe_members, describe_request, describe_rpc, installs, names, removes,
    reply, shortened, takes_snapshot, votes_for,
};
use crate::story::seconds;
use raftbox_abi::note::Body;
use raftbox_event::{Endpoint, EventNumber};

/// The most characters of a guest's description of a message.
const MESSAGE_MAX: usize = 80;

/// Returns the line of a turn. `incidents` has the run's faults and restarts, each with its sentence.
pub(super) fn turn_line(
    turns: &Turns<'_>,
    traced: &TracedTurn<'_>,
    shows_violation: bool,
    incidents: &[DescribedIncident],
    describe: Describe<'_>,
) -> Line {
    let Turn { node, began, input, wrote: last_write } = turns.all[traced.turn];

    // The sentence about a restart replaces the input, because it also says what the crash has left.
    let restart = incidents
        .iter()
        .find(|incident| incident.event_number() == began.number() && incident.category == Category::Restart);
    let clauses: Vec<String> = traced.actions.values().filter_map(|action| describe_action(action, describe)).collect();
    let text = match restart {
        Some(restart) if clauses.is_empty() => restart.entry.text.clone(),
        Some(restart) => format!("{}; it {}", restart.entry.text, names(&clauses)),
        None => {
            let input_clause = describe_input(turns, traced.turn, describe);
            format!("S{node} {}", names([&input_clause].into_iter().chain(&clauses)))
        }
    };
    // The label is for the picture, which has the input as an arrow.
    let label = if clauses.is_empty() { text.clone() } else { format!("S{node} {}", names(&clauses)) };

    // A line stands at the last action of its own turn, but a restart at its start. An action that has waited for a
    // sync is listed here, but belongs to a later turn.
    let last_action = match restart {
        Some(_) => None,
        None => traced.actions.values().rfind(|action| action.turn == traced.turn),
    };
    let moment = last_action.map_or(began, |action| action.moment);
    let mark = match (input, last_action.and_then(|action| action.note())) {
        (Input::Boot, _) => '▲',
        (_, Some(Body::Role { .. })) => '◆',
        (_, Some(Body::Commit { .. } | Body::Durable { .. } | Body::Apply { .. })) => '✓',
        _ => '·',
    };

    // The line of the violation should have a place in the source. If the turn has no send, sync or write with a stack,
    // use the stack of its note.
    let mut wanted_stacks = actions_with_stacks(traced, last_write);
    if shows_violation
        && wanted_stacks.is_empty()
        && let Some(action) = last_action
        && action.note().is_some()
    {
        wanted_stacks.push((ActionKind::Note, action.moment.number()));
    }

    Line::new(moment, mark, &text).labelled(&label).with_clauses(traced.remarks.clone()).with_actions(wanted_stacks)
}

/// Returns the events of a turn whose call stacks the account should show.
fn actions_with_stacks(traced: &TracedTurn<'_>, last_write: Option<EventNumber>) -> Vec<(ActionKind, EventNumber)> {
    let mut actions: Vec<_> =
        traced.actions.values().filter_map(|action| Some((stack_kind(action)?, action.moment.number()))).collect();

    // The write that saves a state has a more useful stack than the note about it.
    let saves_state = traced.actions.values().filter_map(|action| action.note()).any(|note| {
        matches!(note, Body::HardState { .. } | Body::Truncate { .. } | Body::Snapshot { .. } | Body::Install { .. })
    });
    if saves_state && let Some(write) = last_write {
        actions.push((ActionKind::Write, write));
    }
    actions
}

/// Returns the kind under which the stack of an action is shown, if it is worth showing.
fn stack_kind(action: &Action<'_>) -> Option<ActionKind> {
    Some(match action.act {
        Act::Send(Endpoint::Client(_), _) => ActionKind::Answer,
        Act::Send(..) | Act::Rpc(_) => ActionKind::Send,
        Act::Sync => ActionKind::Sync,
        Act::Rewrite(_) => ActionKind::Write,
        Act::Halt(..) => ActionKind::Halt,
        // The message of a panic already has its file and line.
        Act::Note(_) | Act::Trap | Act::Error => return None,
    })
}

fn quote_message(bytes: &[u8], describe: Describe<'_>) -> String {
    match describe(bytes) {
        Some(text) => format!("\"{}\"", shortened(&text, MESSAGE_MAX)),
        None => format!("{} bytes", bytes.len()),
    }
}

fn describe_input(turns: &Turns<'_>, turn_index: usize, describe: Describe<'_>) -> String {
    match turns.all[turn_index].input {
        Input::Boot => "starts".into(),
        Input::Alarm => "wakes on its alarm".into(),
        Input::Synced(_) => "finishes a sync".into(),
        Input::Request(client, body) => format!("gets C{client}'s request ({})", describe_request(body)),
        Input::Message { send } => describe_arrival(turns, turn_index, &turns.actions[send], describe),
    }
}

/// Describes the message that begins a turn. `send` is the action of its sender.
fn describe_arrival(turns: &Turns<'_>, turn_index: usize, send: &Action<'_>, describe: Describe<'_>) -> String {
    let Act::Send(_, bytes) = send.act else { unreachable!("a message is sent") };
    let mut text = format!("gets {} from S{}", quote_message(bytes, describe), send.node);
    if turns.is_repeated(turn_index) {
        text += " again";
    }

    // Only a stale message gets its time: it is older than the receiver's start, or a later one has overtaken it.
    let receiver = turns.all[turn_index].node;
    let sent_at = seconds(send.moment.at);
    if turns.last_boot(receiver, turn_index).is_some_and(|boot| send.turn < boot) {
        text += &format!(" (sent at {sent_at}, before S{receiver} last started)");
    } else if turns.is_overtaken(turn_index) {
        text += &format!(" (sent at {sent_at})");
    }
    text
}

/// Describes an action, to follow the name of its node. Returns `None` if the line does not need it.
fn describe_action(action: &Action<'_>, describe: Describe<'_>) -> Option<String> {
    Some(match action.act {
        Act::Note(ref body) => describe_note(body)?,
        Act::Send(Endpoint::Client(client), body) => format!("answers C{client}: {}", reply(body)),
        Act::Send(to, bytes) => format!("sends {} to {to}", quote_message(bytes, describe)),
        Act::Rpc(note) => describe_rpc(note),
        Act::Sync => "starts a sync".into(),
        Act::Rewrite(file) => format!("writes file {file} from its start"),
        Act::Halt(code, reason) => format!("halts: {} (code {code})", String::from_utf8_lossy(reason)),
        Act::Trap => "traps".into(),
        Act::Error => "stops with an error".into(),
    })
}

fn describe_note(body: &Body) -> Option<String> {
    Some(match *body {
        // The sentence about the restart has this.
        Body::Recovered { .. } => return None,
        Body::Role { role, term, .. } => becomes(role, term),
        Body::HardState { term, vote: 0 } => format!("writes term {term} without a vote"),
        Body::HardState { term, vote } => votes_for(vote, term),
        Body::Append { index, term, .. } => appends(index, term),
        Body::Truncate { from } => removes(from),
        Body::Durable { last } => format!("notes the entries up to {last} as durable"),
        Body::Commit { index } => commits(index),
        Body::Apply { index, term, .. } => format!("applies {index}@{term}"),
        Body::Config { index, ref voters, ref outgoing, ref learners } => {
            format!("adopts the members of entry {index} ({})", describe_members(voters, outgoing, learners))
        }
        Body::Snapshot { index, term, .. } => takes_snapshot(index, term),
        Body::Install { index, term, .. } => installs(index, term),
        Body::Read { client, index, .. } => format!("answers C{client}'s read at index {index}"),
        Body::Lease { until } => format!("holds a lease until {} on its clock", seconds(until)),
        Body::Refused { .. } => "notes a refusal".into(),
        Body::Property { ref name, .. } => format!("reaches the assertion {name:?}"),
    })
}
