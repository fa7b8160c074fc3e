//! Repeats a run, and records in which files of the servers a value was, and when it disappeared from them.

use super::arrivals::server_names;
use super::search::{Form, Search};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Effect, Event, EventNumber, Micros, NAMES_FILE, NodeId, is_server, names};
use raftbox_observe::files::Files;
use raftbox_observe::{EventRef, Observed};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::RecordedStep;
use raftbox_sim::stacks::Events;
use raftbox_sim::world::World;
use raftbox_sim::world::turn::Turn;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The most paths of one server in a sentence.
const PATHS_MAX: usize = 3;

/// A place in a file that may have held the value.
struct Copy {
    node: NodeId,
    file: u32,
    place: Range<u64>,
    bytes: Vec<u8>,
    form: Form,
    written: EventRef,
    /// The last path of the file that had it.
    path: String,
    /// Set while it is gone. A crash can undo the change that has removed it.
    end: Option<End>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct End {
    at: Micros,
    way: Way,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Way {
    /// The server has overwritten it, or has truncated, removed or replaced its file.
    Removed,
    /// It was not on the disk at a crash.
    Crash,
    DiskFault,
}

#[derive(Default)]
pub(super) struct Copies {
    copies: Vec<Copy>,
    /// The content of each write of a server, with some bytes before it.
    writes: Vec<Vec<u8>>,
}

impl Copies {
    /// Repeats the events up to `end` in a new world. Returns `None` if they do not repeat, as after a change of the
    /// programs.
    pub(super) fn collect<E: Engine<Turn>>(
        world: &mut World<E>,
        events: Events<'_>,
        end: EventNumber,
        search: &Search<'_>,
    ) -> Result<Option<Self>, Abort> {
        let mut copies = Self::default();
        let mut files = Files::default();
        for step in RecordedStep::all(events).take_while(|step| step.first <= end) {
            if !step.repeats_in(world)? {
                return Ok(None);
            }

            let mut changed = match step.cause {
                Cause::Boot { node, .. } => Some((node, Way::Crash)),
                Cause::Disk { node, .. } => Some((node, Way::DiskFault)),
                _ => None,
            };
            let cause = Event::Cause(step.cause.clone());
            for (number, event) in [(step.first, &cause)].into_iter().chain(step.numbered_effects()) {
                let observed = Observed { index: number.get(), at: step.at, event, note: None };
                files.observe(&observed);
                let Event::Effect(effect @ (Effect::Write { node, .. } | Effect::Truncate { node, .. })) = *event
                else {
                    continue;
                };
                changed.get_or_insert((node, Way::Removed));
                if let Effect::Write { file, offset, len, .. } = effect
                    && file != NAMES_FILE
                    && is_server(node)
                {
                    let place = offset..offset + u64::from(len);
                    copies.record_write(world, (node, file), place, observed.moment(), search);
                }
            }
            if let Some((node, way)) = changed {
                copies.check_presence(world, &files, node, End { at: step.at, way });
            }
        }
        Ok(Some(copies))
    }

    fn record_write<E: Engine<Turn>>(
        &mut self,
        world: &mut World<E>,
        (node, file): (NodeId, u32),
        place: Range<u64>,
        written: EventRef,
        search: &Search<'_>,
    ) {
        // A buffer can have split the value between two writes.
        let start = place.start.saturating_sub(search.context_bytes() as u64);
        let content = world.read_file(node, file, start..place.end);
        for found in search.candidates(&search.target, &content) {
            let found_place = start + found.bytes.start as u64..start + found.bytes.end as u64;
            let is_known = |copy: &Copy| (copy.node, copy.file, &copy.place) == (node, file, &found_place);
            if found_place.end > place.start && !self.copies.iter().any(is_known) {
                let bytes = content[found.bytes].to_vec();
                let path = String::new();
                self.copies.push(Copy {
                    node,
                    file,
                    place: found_place,
                    bytes,
                    form: found.form,
                    written,
                    path,
                    end: None,
                });
            }
        }
        self.writes.push(content);
    }

    /// Looks for each copy of a server after a change of its disk.
    fn check_presence<E: Engine<Turn>>(&mut self, world: &mut World<E>, files: &Files, node: NodeId, now: End) {
        if self.copies.iter().all(|copy| copy.node != node) {
            return;
        }
        let listed = files.list(node);
        for copy in self.copies.iter_mut().filter(|copy| copy.node == node) {
            let has_name = listed.iter().any(|entry| entry.file == copy.file);
            let is_present = has_name && world.read_file(node, copy.file, copy.place.clone()) == copy.bytes;
            if is_present || copy.path.is_empty() {
                copy.path = files.name(node, copy.file);
            }
            copy.end = if is_present { None } else { copy.end.or(Some(now)) };
        }
    }

    /// Whether any server has written a file.
    pub(super) fn has_writes(&self) -> bool {
        !self.writes.is_empty()
    }

    /// Returns the sentence about the disks, or `None` if they show neither the value nor a control.
    pub(super) fn describe(&self, search: &Search<'_>, servers: NodeId) -> Option<String> {
        let medium = Vec::from_iter(self.writes.iter().map(Vec::as_slice));
        let sightings = Vec::from_iter(self.copies.iter().map(|copy| (&copy.form, copy.written.number())));
        let forms = search.trusted_forms(&search.target, &sightings, &medium);
        if forms.is_empty() {
            return search.has_control_in(&medium).then(|| "no server wrote it to a file".into());
        }

        // Servers with the same fate share a clause.
        let mut servers_by_fate: BTreeMap<String, Vec<NodeId>> = BTreeMap::new();
        for node in 1..=servers {
            let copies = self.copies.iter().filter(|copy| copy.node == node && forms.contains(&copy.form));
            servers_by_fate.entry(describe_fate(&Vec::from_iter(copies))).or_default().push(node);
        }
        let mut clauses = Vec::from_iter(servers_by_fate.into_iter().map(|(fate, nodes)| (nodes, fate)));
        clauses.sort();
        let clauses = clauses.iter().map(|(nodes, fate)| format!("{} {fate}", server_names(nodes)));
        Some(Vec::from_iter(clauses).join("; "))
    }
}

/// Describes the copies of one server, to follow its name.
fn describe_fate(copies: &[&Copy]) -> String {
    let (present, gone): (Vec<&Copy>, Vec<&Copy>) = copies.iter().partition(|copy| copy.end.is_none());
    let Some(End { at, way }) = gone.iter().filter_map(|copy| copy.end).max().filter(|_| present.is_empty()) else {
        return match present[..] {
            [] => "never wrote it".into(),
            _ => format!("still had it in {}", describe_paths(&present)),
        };
    };

    let end = match way {
        Way::Removed => "and removed it",
        Way::Crash => "and lacked it at the restart",
        Way::DiskFault => "and lost it by a fault of the disk",
    };
    format!("had it in {}, {end} at {}", describe_paths(&gone), seconds(at))
}

/// Names the files of some copies. Those that were written last matter most.
fn describe_paths(copies: &[&Copy]) -> String {
    let mut seen = BTreeSet::new();
    let mut paths =
        Vec::from_iter(copies.iter().map(|copy| copy.path.clone()).filter(|path| seen.insert(path.clone())));
    if paths.len() > PATHS_MAX {
        let omitted = paths.drain(1..=paths.len() - (PATHS_MAX - 1)).count();
        paths.push(format!("{omitted} more files"));
    }
    names(paths)
}
