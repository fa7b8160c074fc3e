//! Illustrates a failure: makes a figure, a picture of the cluster, for each line of its account.
//!
//! The *account* is the short list of events that has led to a violation. Each line is about one event. Its figure
//! shows the state after the whole *step* of that event, which is one cause with all its effects. The line that the
//! account blames gets a flag in the row of its server.

use super::exchange::{begins_step, step_end};
use super::judge::objections;
use super::model::{Figure, Flag, Moment, Token};
use raftbox_check::Breach;
use raftbox_event::{Cause, Endpoint, Event, NodeId};
use raftbox_explain::failure::{FailureAccount, Line};
use raftbox_explain::view::{Recording, View, lane};
use raftbox_scenario::teaching::{Decision, Detail, FigureParts};
use serde::Serialize;

/// The most clients of a figure.
const CLIENTS_MAX: usize = 2;
/// The most events of a step that are searched for its start.
const SEARCHED_MAX: u64 = 10_000;

/// A line of an account with its figure.
#[derive(Clone, Debug, Serialize)]
pub struct LineWithFigure {
    /// The line.
    #[serde(flatten)]
    pub line: Line,
    /// The state after its step.
    pub figure: Figure,
}

/// Returns the first event of the step that has this event.
fn step_start(recording: &Recording, event: u64) -> u64 {
    let before = recording.iter(event.saturating_sub(SEARCHED_MAX)).take_while(|(moment, _)| moment.event <= event);
    before.filter(|(_, event)| begins_step(event)).last().map_or(event, |(moment, _)| moment.event)
}

/// Returns the server or the client whose event a line is about.
fn actor(recording: &Recording, line: &Line) -> Option<Endpoint> {
    lane(&recording.event(line.event)?.1)
}

/// Returns the parts of the figure that an account needs.
fn choose_parts(recording: &Recording, account: &FailureAccount) -> FigureParts {
    let has_new_members =
        |view: View| view.nodes().any(|(_, node)| node.members.as_ref().is_some_and(|all| all.index > 0));
    let changes_members = account.chain.iter().any(|line| has_new_members(recording.view(line.event)));
    let mut details = vec![Detail::Conflict];
    // The Raft lab of a course does not report what is on its disks.
    if account.lab.is_none() {
        details.push(Detail::Disks);
    }
    if changes_members {
        details.push(Detail::Members);
    }

    // Show the clients that act last.
    let mut clients = Vec::new();
    for line in account.chain.iter().rev() {
        if let Some(Endpoint::Client(client)) = actor(recording, line)
            && !clients.contains(&client)
        {
            clients.push(client);
        }
    }
    clients.truncate(CLIENTS_MAX);

    let entry = account.breach.entry.filter(|index| *index > 0);
    FigureParts { entry, clients, details, ..FigureParts::default() }
}

/// Returns a line of an account with the state after its step.
fn illustrate_line(
    recording: &Recording,
    breaches: &[Breach],
    parts: &FigureParts,
    line: &Line,
    rule: &str,
) -> LineWithFigure {
    let events = step_start(recording, line.event)..step_end(recording, line.event);
    let moment = Moment { before: events.start, at: line.at, events };
    let has_reader = false;
    let mut figure = Figure::new(recording, breaches, &moment, parts, has_reader);

    // If the figure has found no vote, append or commit to explain, show the message that began the step instead.
    if figure.arrows.is_empty()
        && figure.counted.is_empty()
        && let Some((_, Event::Cause(Cause::Deliver { message, .. }))) = recording.event(moment.before)
        && let (Endpoint::Node(from), Endpoint::Node(to)) = (message.from, message.to)
    {
        let parts = FigureParts { decision: Some(Decision::Message(from, to)), ..parts.clone() };
        figure = Figure::new(recording, breaches, &moment, &parts, has_reader);
    }

    if line.is_wrong()
        && let Some(Endpoint::Node(id)) = actor(recording, line)
    {
        blame_server(&mut figure, id, rule);
    }
    LineWithFigure { line: line.clone(), figure }
}

/// Flags the row of a server, and turns the good results in its note into bad ones. The account can blame a step that
/// breaks no rule by itself.
fn blame_server(figure: &mut Figure, id: NodeId, rule: &str) {
    // A count of copies that looks right would contradict the flag, so the violated rule replaces it.
    let has_count = !figure.counted.is_empty();
    for row in &mut figure.rows {
        if !(row.first_server()..=row.last_server()).contains(&id) {
            continue;
        }
        row.flag = Some(Flag::Wrong);
        for token in &mut row.note {
            if let Token::Good(words) = token
                && !words.is_empty()
            {
                *token = Token::Bad(if has_count { format!("breaks {rule}") } else { std::mem::take(words) });
            }
        }
    }
}

/// Returns each line of an account with its figure.
#[must_use]
pub fn of_failure(recording: &Recording, account: &FailureAccount) -> Vec<LineWithFigure> {
    let parts = choose_parts(recording, account);
    let mut breaches = vec![account.breach.clone()];
    // The checkers can read the run again only if its nodes report their steps themselves. Labs and programs do not.
    if account.lab.is_none() && recording.tables().programs.is_none() {
        let end = account.steps().map(|line| step_end(recording, line.event)).max();
        breaches.extend(objections(recording, end.unwrap_or(0)));
    }
    account.steps().map(|line| illustrate_line(recording, &breaches, &parts, line, &account.property)).collect()
}
