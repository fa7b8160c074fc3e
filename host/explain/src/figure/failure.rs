//! The figures of a failure: one for each line of its account.

use super::exchange::begins_step;
use super::judge::objections;
use super::model::{Figure, Flag, Moment, Token};
use crate::failure::{FailureAccount, Line};
use crate::view::{Recording, View, lane};
use raftbox_check::Breach;
use raftbox_event::{Cause, Endpoint, Event};
use raftbox_scenario::teaching::{Decision, Detail, FigureParts};
use serde::Serialize;

/// The most clients of a figure.
const CLIENTS: usize = 2;
/// The most events of a turn that are searched for its start.
const SEARCHED: u64 = 10_000;

/// A line of an account with its figure.
#[derive(Clone, Debug, Serialize)]
pub struct LineWithFigure {
    /// The line.
    #[serde(flatten)]
    pub line: Line,
    /// The state after its turn.
    pub figure: Figure,
}

/// Returns the first event of the step that has this event.
fn step_start(recording: &Recording, event: u64) -> u64 {
    let before = recording.iter(event.saturating_sub(SEARCHED)).take_while(|(moment, _)| moment.event <= event);
    before.filter(|(_, event)| begins_step(event)).last().map_or(event, |(moment, _)| moment.event)
}

/// Returns the server or the client whose event a line is about.
fn actor(recording: &Recording, line: &Line) -> Option<Endpoint> {
    lane(&recording.event(line.event)?.1)
}

/// Returns the parts of the figure that an account needs.
fn parts(recording: &Recording, account: &FailureAccount) -> FigureParts {
    let has_changed = |view: View| view.nodes().any(|(_, node)| node.members.as_ref().is_some_and(|all| all.index > 0));
    let changes_members = account.chain.iter().any(|line| has_changed(recording.view(line.event)));
    let mut details = vec![Detail::Conflict];
    // A lab notes no disks.
    if account.lab.is_none() {
        details.push(Detail::Disks);
    }
    if changes_members {
        details.push(Detail::Members);
    }
    let mut clients = Vec::new();
    for line in account.chain.iter().rev() {
        if let Some(Endpoint::Client(client)) = actor(recording, line)
            && !clients.contains(&client)
        {
            clients.push(client);
        }
    }
    clients.truncate(CLIENTS);
    let entry = account.breach.entry.filter(|index| *index > 0);
    FigureParts { entry, clients, details, ..FigureParts::default() }
}

/// Returns a line of an account with the state after its turn.
fn of_line(recording: &Recording, breaches: &[Breach], parts: &FigureParts, line: &Line, rule: &str) -> LineWithFigure {
    let events = step_start(recording, line.event)..recording.step_end(line.event);
    let moment = Moment { before: events.start, at: line.at, events };
    let mut figure = Figure::new(recording, breaches, &moment, parts, false);
    // Without a decision, the message of the turn is its reason.
    if figure.arrows.is_empty()
        && figure.counted.is_empty()
        && let Some((_, Event::Cause(Cause::Deliver { message, .. }))) = recording.event(moment.before)
        && let (Endpoint::Node(from), Endpoint::Node(to)) = (message.from, message.to)
    {
        let parts = FigureParts { decision: Some(Decision::Message(from, to)), ..parts.clone() };
        figure = Figure::new(recording, breaches, &moment, &parts, false);
    }
    if line.is_wrong()
        && let Some(Endpoint::Node(id)) = actor(recording, line)
    {
        let own = figure.rows.iter_mut().filter(|row| (row.ids.0..=row.ids.1).contains(&id));
        for row in own {
            row.flag = Some(Flag::Wrong);
            // The account can blame a step that breaks no rule by itself.
            for token in &mut row.note {
                if let Token::Good(words) = token
                    && !words.is_empty()
                {
                    // A count that looks right would contradict the mark.
                    let has_count = !figure.counted.is_empty();
                    *token = Token::Bad(if has_count { format!("breaks {rule}") } else { std::mem::take(words) });
                }
            }
        }
    }
    LineWithFigure { line: line.clone(), figure }
}

/// Returns each line of an account with its figure.
#[must_use]
pub fn of_failure(recording: &Recording, account: &FailureAccount) -> Vec<LineWithFigure> {
    let parts = parts(recording, account);
    let mut breaches = vec![account.breach.clone()];
    // Labs and servers have their own sources of notes, so only their account knows the judge's result.
    if account.lab.is_none() && recording.tables().programs.is_none() {
        let end = account.steps().map(|line| recording.step_end(line.event)).max();
        breaches.extend(objections(recording, end.unwrap_or(0)));
    }
    account.steps().map(|line| of_line(recording, &breaches, &parts, line, &account.property)).collect()
}
