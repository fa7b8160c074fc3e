//! The script of a film: a line for each important event, and the time on the screen that the event claims.
//!
//! This file collects the events in order. A `Writer` then writes their lines, with its methods in these files:
//!
//! | file | lines and claims for |
//! |---|---|
//! | `leaders` | elections, leaders that step down, deleted entries and new members |
//! | `faults` | the starts and ends of faults, and violations |
//! | `repair` | logs that get the entries that they missed |
//! | `writes` | writes that are shown in slow motion, and explanations of the picture |
//! | `traffic` | messages, and clients that retry |
//! | `programs` | clusters of programs |

mod faults;
mod leaders;
mod programs;
mod repair;
mod traffic;
mod writer;
pub(super) mod writes;

use super::line::{ScriptLine, Weight, count, kind, upper};
use super::pace::Claim;
use crate::view::band::{Band, Fault};
use crate::view::client::{Attempt, Operation};
use crate::view::milestone::Milestone;
use crate::view::{EventRef, Recording, in_order};
use raftbox_check::Breach;
use raftbox_event::NodeId;
use raftbox_observe::links::Link;
use repair::Repair;
use writer::Writer;

/// The lines and the claims of a film.
#[derive(Clone, Debug, Default)]
pub struct Script {
    /// The lines about important events, in order.
    pub told: Vec<ScriptLine>,
    /// The time on the screen that is claimed.
    pub claims: Vec<Claim>,
    /// The lines for quiet times: about writes, and explanations of the picture. Each item has the alternatives for one time.
    pub calm: Vec<Vec<ScriptLine>>,
}

/// An important event, before it has words.
enum Happening<'a> {
    Milestone(&'a Milestone),
    FaultBegins(&'a Band),
    FaultEnds(&'a Band),
    /// Single links are cut at the same time.
    LinksCut(Vec<Link>),
    /// An attempt of a client has timed out, and the client tries this other node.
    Retry(&'a Operation, &'a Attempt, NodeId),
    /// A node gets the entries that it missed.
    Repair(Repair),
    /// A leader appends a write, while a split cuts it off from the majority.
    StuckWrite(&'a Operation, NodeId),
    Violation(&'a Breach),
}

impl Script {
    /// The script of a recording; `detail` goes from 0, the story alone, to 100, every event.
    #[must_use]
    pub fn new(recording: &Recording, detail: u64) -> Self {
        Self::with_ideas(recording, detail, Vec::new())
    }

    /// The same with ideas of what the viewer could try. Each is shown in the first quiet time after its own time.
    pub(super) fn with_ideas(recording: &Recording, detail: u64, ideas: Vec<ScriptLine>) -> Self {
        let mut writer = Writer::new(recording);
        if recording.tables().programs.is_some() {
            writer.programs(detail);
        } else {
            let text = format!("{} servers start.", upper(&count(writer.nodes)));
            let because =
                "Each of them waits for a leader. The first one whose timer runs out asks the others for their votes.";
            writer.lines.push(ScriptLine::new(Weight::Must, text, "They have no leader yet.", because).of(kind::START));
            for (moment, happening) in happenings(recording) {
                write(&mut writer, moment, happening);
            }
            writer.writes(detail, ideas);
            writer.messages(detail);
        }
        Self { told: writer.lines, claims: writer.claims, calm: writer.calm }
    }
}

/// All important events of a run of guests, in order.
fn happenings(recording: &Recording) -> Vec<(EventRef, Happening<'_>)> {
    let tables = recording.tables();
    let mut all = Vec::from_iter(tables.beats.all().iter().map(|one| (one.moment, Happening::Milestone(one))));
    let mut cuts: Vec<(EventRef, Vec<Link>)> = Vec::new();
    for band in tables.bands.all() {
        if let Fault::Cut(link) = band.fault {
            match cuts.last_mut() {
                Some((moment, together)) if moment.at == band.from.at => together.push(link),
                _ => cuts.push((band.from, vec![link])),
            }
            continue;
        }
        all.push((band.from, Happening::FaultBegins(band)));
        if let Some((operation, entry)) = faults::first_stuck_write(tables, band) {
            let (leader, appended) = entry.first;
            all.push((appended, Happening::StuckWrite(operation, leader)));
        }
        if let Some(until) = band.until {
            all.push((until, Happening::FaultEnds(band)));
        }
    }
    all.extend(cuts.into_iter().map(|(moment, links)| (moment, Happening::LinksCut(links))));
    for operation in tables.operations.all() {
        for [attempt, next] in operation.attempts.array_windows() {
            if attempt.timeout.is_some() {
                all.push((next.asked, Happening::Retry(operation, attempt, next.to)));
            }
        }
    }
    all.extend(tables.ticks.violations().iter().map(|breach| (breach.moment(), Happening::Violation(breach))));
    all.extend(repair::repairs(recording).into_iter().map(|repair| (repair.moment, Happening::Repair(repair))));
    in_order(all, |(moment, _)| moment.event)
}

/// Writes the line of an event, if it gets one.
fn write(writer: &mut Writer<'_>, moment: EventRef, happening: Happening<'_>) {
    let (line, usual_kind) = match happening {
        Happening::Milestone(milestone) => (writer.milestone(milestone), kind::MILESTONE),
        Happening::FaultBegins(band) => (writer.fault_begins(band), kind::FAULT),
        Happening::FaultEnds(band) => (writer.fault_ends(band), kind::FAULT_ENDS),
        Happening::LinksCut(links) => (Some(writer.links_cut(moment, &links)), kind::FAULT),
        Happening::Retry(operation, attempt, to) => {
            (Some(writer.retry(operation, attempt, moment.at, to)), kind::RETRY)
        }
        Happening::StuckWrite(operation, node) => (Some(writer.stuck_write(operation, node, moment)), kind::STUCK),
        Happening::Repair(repair) => (Some(writer.repair(&repair)), kind::NONE),
        Happening::Violation(breach) => (Some(writer.violation(breach)), kind::VIOLATION),
    };
    let Some(line) = line else { return };
    let kind = if line.kind == kind::NONE { usual_kind } else { line.kind };
    writer.lines.push(ScriptLine { moment, kind, ..line });
}
