//! Keeps the events of the last failure of a cluster, so that `replay` can compare them with those after an edit.
//!
//! A seed that passes after an edit proves little: its run may have changed long before the old failure. The first
//! difference shows whether it has. The lines that servers print do not count, because an edit often only adds some.

use super::difference;
use super::project::folder_hash;
use crate::Error;
use crate::cli::{interrupts, output};
use crate::cluster::Nodes;
use crate::environment::Environment;
use raftbox_event::trace::Trace;
use raftbox_event::{Effect, Endpoint, Event, EventNumber, Micros};
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::plan::Header;
use raftbox_sim::cache;
use raftbox_tools::run_file::RunFile;
use std::fs;
use std::io::Write;
use std::path::PathBuf;

fn file(environment: &Environment) -> Option<PathBuf> {
    Some(environment.cache.as_ref()?.join(format!("failure-{}-events.memo", folder_hash())))
}

/// Keeps the events of a failing plan up to its failure. If that does not work, `replay` compares nothing.
pub(crate) fn keep(nodes: &Nodes, header: &Header, failure: &Failure, environment: &Environment) {
    let (Some(file), Some(last_event)) = (file(environment), failure.event) else { return };
    let last_event = EventNumber::new(last_event);
    let _progress = environment.show_progress(&format!("saving the events of seed {}", header.plan.seed));
    if let Ok(Some(run)) = nodes.run_up_to(header, last_event, last_event, interrupts::stop_flag()) {
        cache::keep(&file, &RunFile::of(header.clone(), &run.trace).write());
    }
}

/// Removes the stored events, because a newer failure replaces the one to which they belong.
pub(crate) fn forget(environment: &Environment) {
    if let Some(file) = file(environment) {
        drop(fs::remove_file(file));
    }
}

/// Returns the events of the last failure in the current folder, as a run file without its nodes.
pub(crate) fn recall(environment: &Environment) -> Option<RunFile> {
    let bytes = fs::read(file(environment)?).ok()?;
    RunFile::read(cache::intact(&bytes)?).ok()
}

/// Runs a plan, and prints where its events first differ from the `earlier` ones.
pub(crate) fn compare(
    earlier: &RunFile,
    nodes: &Nodes,
    header: &Header,
    environment: &Environment,
    err: &mut dyn Write,
) -> Result<(), Error> {
    let progress = environment.show_progress("comparing the events with those of the last failure");
    let end = earlier.events().last().map_or(0, |(at, _)| at);
    let record = nodes.run_until(header, &|trace| trace.at() > end)?;
    drop(progress);

    // Compare the headers without the hashes of the code, which an edit is expected to change.
    let earlier_plan = Header { guests: header.guests.clone(), ..earlier.header() };
    if earlier_plan.bytes() != header.bytes() {
        writeln!(err, "note: the scenario or its flags have changed since the last failure")?;
    }

    let Some(events) = first_different_events(earlier, &record.trace) else {
        let prints_the_same = earlier.events().zip(record.trace.iter()).all(|(before, now)| before == now);
        let exception = if prints_the_same { "" } else { ", apart from the lines that servers print" };
        writeln!(err, "note: up to the last failure, the events are the same as before{exception}")?;
        return Ok(());
    };
    let difference = difference::describe_each(events, earlier.events(), record.trace.iter(), &nodes.engine()?)?;
    write!(err, "note: compared with the last failure, ")?;
    output::difference::print(&difference, ["before", "now"], environment, err)
}

/// Returns the number of the first event that differs, in each of the two runs. The later run may be longer.
fn first_different_events(earlier: &RunFile, later: &Trace) -> Option<[EventNumber; 2]> {
    let mut later_events = without_server_output(later.iter());
    for (earlier_number, earlier_event) in without_server_output(earlier.events()) {
        match later_events.next() {
            Some((_, later_event)) if later_event == earlier_event => {}
            Some((later_number, _)) => return Some([earlier_number, later_number]),
            None => return Some([earlier_number, EventNumber::new(later.events())]),
        }
    }
    None
}

/// Numbers the events of a run, and then leaves out the lines that servers print. The lines of clients stay, because
/// they record the requests and replies.
fn without_server_output<'a>(
    events: impl Iterator<Item = (Micros, Event<'a>)>,
) -> impl Iterator<Item = (EventNumber, (Micros, Event<'a>))> {
    EventNumber::enumerate(events).filter(|(_, (_, event))| match event {
        Event::Effect(Effect::Printed { node, .. }) => matches!(Endpoint::of_node(*node), Endpoint::Client(_)),
        _ => true,
    })
}
