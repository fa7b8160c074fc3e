//! A turn as a sentence: its node, its input, its actions, and further facts.

use super::turns::{Act, Action, Input, Turn, Turns};
use super::{Describe, Part, Step};
use crate::evidence::{Category, Told};
use crate::failure::Line;
use crate::phrases::{members, names, reply, request};
use crate::timeline::seconds;
use raftbox_abi::note::{Body, Role};
use raftbox_event::{Endpoint, Micros};

/// The most characters of a guest's description of a message.
const MESSAGE_MAX: usize = 80;
/// A message that is older than this has its age in the sentence.
const OLD: Micros = 100_000;

pub(super) fn line(turns: &Turns<'_>, place: usize, step: &Step<'_>, story: &[Told], describe: Describe<'_>) -> Line {
    let Turn { node, began, input, .. } = turns.all[place];
    let is_restart = |told: &&Told| told.entry.event == began.event && told.category == Category::Restart;
    let restart = story.iter().find(is_restart);
    let mut clauses = Vec::new();
    if restart.is_none() && (step.part >= Part::Compared || step.actions.is_empty() || matches!(input, Input::Boot)) {
        clauses.push(input_words(turns, place, describe));
    }
    clauses.extend(step.actions.values().filter_map(|action| action_words(action, describe)));
    let own = (!clauses.is_empty()).then(|| names(clauses));
    let main = match (restart, own) {
        (Some(restart), Some(own)) => format!("{}; it {own}", restart.entry.text),
        (Some(restart), None) => restart.entry.text.clone(),
        (None, own) => format!("S{node} {}", own.unwrap_or_default()),
    };
    let last = step.actions.values().rfind(|action| action.turn == place && restart.is_none());
    let mark = match (input, last.and_then(|action| action.note())) {
        (Input::Boot, _) => '▲',
        (_, Some(Body::Role { .. })) => '◆',
        (_, Some(Body::Commit { .. } | Body::Durable { .. } | Body::Apply { .. })) => '✓',
        _ => '·',
    };
    let text = step.remarks.iter().fold(main, |text, remark| format!("{text}; {remark}"));
    Line::new(last.map_or(began, |action| action.moment), mark, &text)
}

fn message(bytes: &[u8], describe: Describe<'_>) -> String {
    match describe(bytes) {
        Some(text) if text.chars().count() > MESSAGE_MAX => {
            format!("\"{}…\"", String::from_iter(text.chars().take(MESSAGE_MAX)))
        }
        Some(text) => format!("\"{text}\""),
        None => format!("{} bytes", bytes.len()),
    }
}

fn input_words(turns: &Turns<'_>, place: usize, describe: Describe<'_>) -> String {
    let Turn { node, began, input, .. } = turns.all[place];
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
                at if began.at - send.moment.at > OLD => format!(" (sent at {at})"),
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
        Body::Role { role: Role::Leader, term, .. } => format!("becomes leader of term {term}"),
        Body::Role { role, term, .. } => format!("becomes {} in term {term}", role.word()),
        Body::HardState { term, vote: 0 } => format!("writes term {term} without a vote"),
        Body::HardState { term, vote } => format!("votes for S{vote} in term {term}"),
        Body::Append { index, term, .. } => format!("appends {index}@{term}"),
        Body::Truncate { from } => format!("drops its entries from {from} on"),
        Body::Durable { last } => format!("notes the entries up to {last} as durable"),
        Body::Commit { index } => format!("commits the entries up to {index}"),
        Body::Apply { index, term, .. } => format!("applies {index}@{term}"),
        Body::Config { index, ref voters, ref outgoing, ref learners } => {
            format!("adopts the members of entry {index} ({})", members(voters, outgoing, learners))
        }
        Body::Snapshot { index, term, .. } => format!("takes a snapshot up to {index}@{term}"),
        Body::Install { index, term, .. } => format!("installs a snapshot up to {index}@{term}"),
        Body::Read { client, index, .. } => format!("answers C{client}'s read at index {index}"),
        Body::Lease { until } => format!("holds a lease until {} on its clock", seconds(until)),
        Body::Refused { .. } => "notes a refusal".into(),
        Body::Property { ref name, .. } => format!("reaches the assertion {name:?}"),
    })
}
