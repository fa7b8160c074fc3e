//! Describes a turn as one line: its node, its input, its actions, and the remarks of the rules.
//!
//! An example: `S2 gets "vote term=3" from S1 and votes for S1 in term 3; its log ends with 7@2, and that of S1 with 5@2`.

use super::clue_tracer::TracedTurn;
use super::turns::{Act, Action, Input, Turn, Turns};
use crate::account_line::{ActionKind, Line};
use crate::incident::{Category, Incident};
use crate::phrases::{
    Describe, appends, becomes, commits, exchange, installs, members, names, removes, reply, request, shortened,
    takes_snapshot, votes_for,
};
use crate::timeline::seconds;
use raftbox_abi::note::Body;
use raftbox_event::Endpoint;

/// The most characters of a guest's description of a message.
const MESSAGE_MAX: usize = 80;

/// Returns the line of a turn. With `is_last`, that turn shows the violation.
pub(super) fn line(
    turns: &Turns<'_>,
    step: &TracedTurn<'_>,
    is_last: bool,
    incidents: &[Incident],
    describe: Describe<'_>,
) -> Line {
    let place = step.turn;
    let Turn { node, began, input, wrote } = turns.all[place];
    let is_restart =
        |incident: &&Incident| incident.event_number() == began.number() && incident.category == Category::Restart;
    let restart = incidents.iter().find(is_restart);
    let done = Vec::from_iter(step.actions.values().filter_map(|action| action_words(action, describe)));
    let text = match restart {
        Some(restart) if done.is_empty() => restart.entry.text.clone(),
        Some(restart) => format!("{}; it {}", restart.entry.text, names(&done)),
        None => format!("S{node} {}", names([&input_words(turns, place, describe)].into_iter().chain(&done))),
    };
    // The picture has the input as an arrow.
    let label = if done.is_empty() { text.clone() } else { format!("S{node} {}", names(&done)) };
    // A line stands at the last action of its own turn, but a restart at its start.
    let last = if restart.is_some() { None } else { step.actions.values().rfind(|action| action.turn == place) };
    let mark = match (input, last.and_then(|action| action.note())) {
        (Input::Boot, _) => '▲',
        (_, Some(Body::Role { .. })) => '◆',
        (_, Some(Body::Commit { .. } | Body::Durable { .. } | Body::Apply { .. })) => '✓',
        _ => '·',
    };
    let mut actions =
        Vec::from_iter(step.actions.values().filter_map(|action| Some((in_source(action)?, action.moment.number()))));
    // The write that saves a note has a better place than the note.
    let is_saved = |action: &&Action<'_>| {
        matches!(
            action.note(),
            Some(Body::HardState { .. } | Body::Truncate { .. } | Body::Snapshot { .. } | Body::Install { .. })
        )
    };
    if step.actions.values().any(is_saved) {
        actions.extend(wrote.map(|event| (ActionKind::Write, event)));
    }
    // Without a call that has an effect, the note is the nearest place.
    if is_last && actions.is_empty() {
        let note = last.filter(|action| matches!(action.act, Act::Note(_)));
        actions.extend(note.map(|action| (ActionKind::Note, action.moment.number())));
    }
    Line::new(last.map_or(began, |action| action.moment), mark, &text)
        .labelled(&label)
        .with(step.remarks.clone())
        .with_actions(actions)
}

/// Returns the kind of an action that has a place in the source.
fn in_source(action: &Action<'_>) -> Option<ActionKind> {
    Some(match action.act {
        Act::Send(Endpoint::Client(_), _) => ActionKind::Answer,
        Act::Send(..) | Act::Rpc(_) => ActionKind::Send,
        Act::Sync => ActionKind::Sync,
        Act::Rewrite(_) => ActionKind::Write,
        Act::Halt(..) => ActionKind::Halt,
        // The message of a panic has its place.
        Act::Note(_) | Act::Trap => return None,
    })
}

fn message(bytes: &[u8], describe: Describe<'_>) -> String {
    match describe(bytes) {
        Some(text) => format!("\"{}\"", shortened(&text, MESSAGE_MAX)),
        None => format!("{} bytes", bytes.len()),
    }
}

fn input_words(turns: &Turns<'_>, place: usize, describe: Describe<'_>) -> String {
    let Turn { node, input, .. } = turns.all[place];
    match input {
        Input::Boot => "starts".into(),
        Input::Alarm => "wakes on its alarm".into(),
        Input::Synced(_) => "finishes a sync".into(),
        Input::Request(client, body) => format!("gets C{client}'s request ({})", request(body)),
        Input::Message { send } => {
            let send = &turns.actions[send];
            let Act::Send(_, bytes) = send.act else { unreachable!("a message is sent") };
            let again = if turns.is_repeated(place) { " again" } else { "" };
            let age = match seconds(send.moment.at) {
                at if turns.boot(node, place).is_some_and(|boot| send.turn < boot) => {
                    format!(" (sent at {at}, before S{node} last started)")
                }
                at if turns.is_overtaken(place) => format!(" (sent at {at})"),
                _ => String::new(),
            };
            format!("gets {} from S{}{again}{age}", message(bytes, describe), send.node)
        }
    }
}

fn action_words(action: &Action<'_>, describe: Describe<'_>) -> Option<String> {
    Some(match action.act {
        Act::Note(ref body) => note_words(body)?,
        Act::Send(Endpoint::Client(client), body) => format!("answers C{client}: {}", reply(body)),
        Act::Send(to, bytes) => format!("sends {} to {to}", message(bytes, describe)),
        Act::Rpc(note) => exchange(note),
        Act::Sync => "starts a sync".into(),
        Act::Rewrite(file) => format!("writes file {file} from its start"),
        Act::Halt(code, reason) => format!("halts: {} (code {code})", String::from_utf8_lossy(reason)),
        Act::Trap => "traps".into(),
    })
}

fn note_words(body: &Body) -> Option<String> {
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
            format!("adopts the members of entry {index} ({})", members(voters, outgoing, learners))
        }
        Body::Snapshot { index, term, .. } => takes_snapshot(index, term),
        Body::Install { index, term, .. } => installs(index, term),
        Body::Read { client, index, .. } => format!("answers C{client}'s read at index {index}"),
        Body::Lease { until } => format!("holds a lease until {} on its clock", seconds(until)),
        Body::Refused { .. } => "notes a refusal".into(),
        Body::Property { ref name, .. } => format!("reaches the assertion {name:?}"),
    })
}
