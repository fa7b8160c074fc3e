//! Finds the first event in which two runs differ, for `replay`, `diff` and `run --link --current`.
//!
//! The exact event needs all events of both runs. A run file can leave out the *effects*, the nodes' responses to
//! their inputs. Its *checkpoints*, the hashes after each block of events, then narrow the difference to one block.
//!
//! The functions take an engine, which runs the nodes' code, because only that code can describe its messages.

use super::script_link::ScriptLink;
use super::watch::datagram_describer;
use crate::Error;
use crate::cli::results::difference::FirstDifference;
use crate::cluster::guests::Guests;
use crate::cluster::{Engine, Nodes, with_engine};
use crate::environment::{Environment, quoted};
use raftbox_event::trace::{self, CHECKPOINT_EVENTS, Keep};
use raftbox_event::{Event, EventNumber, Micros};
use raftbox_explain::event_lines::{Line, Text};
use raftbox_explain::view::note;
use raftbox_observe::Observed;
use raftbox_scenario::plan::Header;
use raftbox_sim::simulation::Record;
use raftbox_tools::error::wrong;
use raftbox_tools::run_file::{Body, RunFile};
use raftbox_tools::share_link::Written;
use std::collections::VecDeque;
use std::path::Path;

/// The number of events to print before a difference.
const CONTEXT_EVENTS: usize = 3;

/// Compares a run file with a new run. Both must have all their events.
pub(crate) fn between(file: &RunFile, record: &Record, engine: &Engine) -> Result<Option<FirstDifference>, Error> {
    let Some(event) = first_different_event(file.events(), record.trace.iter()) else { return Ok(None) };
    describe(event, file.events(), record.trace.iter(), engine).map(Some)
}

/// Runs a shared link with its own node, and compares that with a run of the same plan by other `nodes`.
pub(crate) fn from_link(
    written: &Written,
    script: Option<&ScriptLink>,
    record: &Record,
    nodes: &Nodes,
    environment: &Environment,
) -> Result<Option<FirstDifference>, Error> {
    let plan = &written.link.plan;
    let guests = match script {
        Some(script) => script.guests(&plan.scenario, environment)?,
        None => Guests::for_link(&written.link, environment)?,
    };
    let header = Header::by(plan.clone(), guests.sha256());
    if !written.link.is_by(&header.guests[0]) {
        return Err(wrong("--current: raftbox does not have the guest that made this run, so it cannot compare them"));
    }

    let shared_nodes = Nodes::compile_guests(guests, &plan.scenario, environment)?;
    let shared_run = shared_nodes.run(&header, &header.bytes(), &shared_nodes.disk(), Keep::All)?;
    between(&RunFile::of(header.clone(), &shared_run.trace), record, &nodes.engine()?)
}

/// Locates the difference between a run file and a replay that has a different digest (the hash of all events).
pub(crate) fn of_failed_replay(file: &RunFile, replay: &Record, engine: &Engine) -> Result<FirstDifference, Error> {
    let trace = &replay.trace;
    if file.head.body == Body::Events {
        let event = first_different_event(file.events(), trace.iter()).unwrap_or(EventNumber::FIRST);
        return describe(event, file.events(), trace.iter(), engine);
    }

    // The difference is in the block after the last equal checkpoint. The last block of a run can be shorter.
    let recorded_checkpoints = file.checkpoints();
    let checkpoints = recorded_checkpoints.iter().zip(trace.checkpoints());
    let equal_blocks = checkpoints.take_while(|(recorded, replayed)| recorded == replayed).count() as u64;
    let equal_events = equal_blocks * CHECKPOINT_EVENTS;
    let remaining_events = file.head.events.max(trace.events()).saturating_sub(equal_events);
    Ok(FirstDifference {
        event: EventNumber::new(equal_events),
        candidate_count: remaining_events.clamp(1, CHECKPOINT_EVENTS),
        context: Vec::new(),
        line_in_each_run: None,
    })
}

/// Describes the difference at a known event.
pub(crate) fn describe<'a>(
    event: EventNumber,
    first_run: impl Iterator<Item = (Micros, Event<'a>)>,
    second_run: impl Iterator<Item = (Micros, Event<'a>)>,
    engine: &Engine,
) -> Result<FirstDifference, Error> {
    describe_each([event, event], first_run, second_run, engine)
}

/// Describes a difference whose event has a different number in each run. The result has the number in the second run.
pub(crate) fn describe_each<'a>(
    [first_event, second_event]: [EventNumber; 2],
    first_run: impl Iterator<Item = (Micros, Event<'a>)>,
    second_run: impl Iterator<Item = (Micros, Event<'a>)>,
    engine: &Engine,
) -> Result<FirstDifference, Error> {
    let (_, first_line) = context_and_line(first_run, first_event, engine)?;
    let (context, second_line) = context_and_line(second_run, second_event, engine)?;
    Ok(FirstDifference {
        event: second_event,
        candidate_count: 1,
        context,
        line_in_each_run: Some([first_line, second_line]),
    })
}

pub(crate) fn first_different_event<'a>(
    first_run: impl Iterator<Item = (Micros, Event<'a>)>,
    second_run: impl Iterator<Item = (Micros, Event<'a>)>,
) -> Option<EventNumber> {
    trace::difference(first_run, second_run).map(|difference| EventNumber::new(difference.event))
}

/// Returns the lines of a few events before the wanted one, and its own line, unless the run ends before it.
fn context_and_line<'a>(
    events: impl Iterator<Item = (Micros, Event<'a>)>,
    wanted: EventNumber,
    engine: &Engine,
) -> Result<(Vec<Line>, Option<Line>), Error> {
    type Describer = Box<dyn FnMut(&[u8]) -> Option<String>>;
    let mut formatter = Text::new(with_engine!(engine, |engine| Box::new(datagram_describer(&**engine)?) as Describer));

    // The formatter describes a message when a node sends it, so it must see every event.
    let mut context = VecDeque::new();
    for (number, (at, event)) in EventNumber::enumerate(events) {
        let line = formatter.line(&Observed { index: number.get(), at, event: &event, note: note(&event).as_ref() });
        if number == wanted {
            return Ok((context.into(), Some(line)));
        }
        context.push_back(line);
        if context.len() > CONTEXT_EVENTS {
            context.pop_front();
        }
    }
    Ok((context.into(), None))
}

/// Returns a run file with all events. If the file does not contain them, raftbox runs it again.
pub(crate) fn with_all_events(
    path: &Path,
    file: RunFile,
    guest: Option<&Path>,
    environment: &Environment,
) -> Result<RunFile, Error> {
    if file.head.body == Body::Events {
        return Ok(file);
    }

    let record = Nodes::from_run_file(path, &file, guest, environment)?.replay(&file, Keep::All)?;
    if file.head.digest.is_some_and(|digest| digest != record.trace.digest()) {
        return Err(wrong(format!(
            "{}: the replay of this file differs from the recorded run; see `raftbox replay {}`",
            path.display(),
            quoted(&path.to_string_lossy())
        )));
    }
    Ok(RunFile::of(file.head.header, &record.trace))
}
