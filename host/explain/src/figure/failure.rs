//! The figures of a failure: one for each line of its account, or for each step of a walk.

use super::{Figure, Flag, Moment, begins_step};
use crate::failure::{FailureAccount, Line};
use crate::view::{EventRef, Recording, View, lane};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Cause, Endpoint, Event};
use raftbox_scenario::teaching::{Decision, Detail, Subject};
use serde::Serialize;

/// The most clients of a figure.
const CLIENTS: usize = 2;
/// The most steps of a walk that are beats.
const STEPS: usize = 20;
/// The most events of a turn that are searched for its start.
const SEARCHED: u64 = 10_000;

/// A line of an account with its figure.
#[derive(Clone, Debug, Serialize)]
pub struct Beat {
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
fn subject(recording: &Recording, account: &FailureAccount) -> Subject {
    let has_changed = |view: View| view.nodes().any(|(_, node)| node.members.as_ref().is_some_and(|all| all.index > 0));
    let changes = account.chain.iter().any(|line| has_changed(recording.view(line.event)));
    // A lab notes no disks.
    let details =
        [Some(Detail::Conflict), account.lab.is_none().then_some(Detail::Disks), changes.then_some(Detail::Members)];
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
    Subject { entry, clients, details: details.into_iter().flatten().collect(), ..Subject::default() }
}

/// Returns a line of an account with the state after its turn.
fn of_line(recording: &Recording, subject: &Subject, line: &Line) -> Beat {
    let events = step_start(recording, line.event)..recording.step_end(line.event);
    let moment = Moment { before: events.start, at: line.at, events };
    let mut figure = Figure::new(recording, &moment, subject, false);
    // Without a decision, the message of the turn is its reason.
    if figure.arrows.is_empty()
        && figure.counted.is_empty()
        && let Some((_, Event::Cause(Cause::Deliver { message, .. }))) = recording.event(moment.before)
        && let (Endpoint::Node(from), Endpoint::Node(to)) = (message.from, message.to)
    {
        let subject = Subject { decision: Some(Decision::Message(from, to)), ..subject.clone() };
        figure = Figure::new(recording, &moment, &subject, false);
    }
    if let Some(Endpoint::Node(id)) = actor(recording, line).filter(|_| line.is_wrong()) {
        let own = figure.rows.iter_mut().filter(|row| (row.ids.0..=row.ids.1).contains(&id));
        own.for_each(|row| row.flag = Some(Flag::Wrong));
    }
    Beat { line: line.clone(), figure }
}

/// Returns the beats of a failure of Raft nodes: one for each line of its account. `steps` has the first event and the sentence of each step
/// of a short walk. Then these are the beats, with the account's wrong step among them.
#[must_use]
pub fn of_failure(recording: &Recording, account: &FailureAccount, steps: &[(u64, String)]) -> Vec<Beat> {
    let (subject, end) = (subject(recording, account), account.breach.event.saturating_add(1));
    let steps = &steps[..steps.partition_point(|(begin, _)| *begin < end)];
    let is_walk = (1..=STEPS).contains(&steps.len());
    let lines = account.chain.iter().filter(|line| !is_walk || line.is_wrong());
    let mut beats = Vec::from_iter(lines.map(|line| of_line(recording, &subject, line)));
    let ends = steps.iter().skip(1).map(|(begin, _)| *begin).chain([end]);
    for ((begin, sentence), end) in steps.iter().zip(ends).filter(|_| is_walk) {
        let Some((last, _)) = recording.iter(end.saturating_sub(1)).next() else { continue };
        let moment = Moment { before: *begin, events: *begin..recording.step_end(last.event), at: last.at };
        beats.push(Beat {
            line: Line::new(last, ' ', sentence),
            figure: Figure::new(recording, &moment, &subject, false),
        });
    }
    beats.shared_sort_by_key(|beat| beat.line.event);
    // A standstill is noticed some time after the last line.
    if beats.last().is_none_or(|last| recording.step_end(last.line.event) < end) {
        beats.push(of_line(
            recording,
            &subject,
            &Line::new(EventRef { event: account.breach.event, at: account.breach.at }, ' ', "The check fails."),
        ));
    }
    beats
}
