//! Keeps the events of failing runs of programs in memory, so that their explanation need not repeat them.
//!
//! A search explains one run for each *group* of similar failures: the one that fails after the fewest events. So
//! [`RecordedRuns`] keeps that run for each group. It is only a cache. A run that is too large for it, or has one group
//! too many, runs again, and gives the same events.

use super::groups::Tested;
use raftbox_event::trace::{Keep, Trace};
use raftbox_event::{Encoder, Event, EventNumber, NodeId};
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::judgement::{Failure, GroupKey};
use raftbox_scenario::plan::Header;
use raftbox_sim::simulation::RecordedStep;
use raftbox_sim::world::turn::LogLine;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The most bytes of the events of one run.
pub const RUN_BYTES_MAX: u64 = 32 << 20;
/// The most groups that have a run.
const GROUPS_MAX: usize = 8;

/// The lines that nodes have logged, which are no events. For a program, those are the reasons of its traps.
#[derive(Clone, Default)]
pub struct LoggedLines(pub Vec<(EventRef, NodeId, String)>);

impl LoggedLines {
    /// Adds the lines that were logged right after an event.
    #[inline]
    pub fn add(&mut self, event: &Observed<'_>, lines: &[LogLine]) {
        if !lines.is_empty() {
            self.0.extend(lines.iter().map(|line| (event.moment(), line.node, line.line.clone())));
        }
    }
}

/// A run with all its events.
#[derive(Clone)]
pub struct RecordedRun {
    /// Its events.
    pub trace: Trace,
    /// Its other lines.
    pub logged: LoggedLines,
}

impl RecordedRun {
    /// Returns its beginning, up to the end of the step that has an event.
    fn up_to(&self, last_event: EventNumber) -> Self {
        let mut trace = Trace::new(self.trace.identity(), Keep::All);
        for step in RecordedStep::all(self.trace.iter()).take_while(|step| step.first <= last_event) {
            let mut encoded = Encoder::default();
            encoded.cause(step.at - trace.at(), &step.cause);
            for event in &step.effects {
                match event {
                    Event::Cause(cause) => encoded.cause(0, cause),
                    Event::Effect(effect) => encoded.effect(effect),
                }
            }
            trace.append(step.at, &encoded);
        }

        let mut logged = self.logged.clone();
        logged.0.retain(|(moment, ..)| moment.event < trace.events());
        Self { trace, logged }
    }
}

/// The run that stands for a group.
struct Example {
    /// The event of its failure, and its seed. The lowest pair wins.
    rank: (u64, u64),
    run: RecordedRun,
    is_whole: bool,
}

/// The recorded runs of one cluster. All threads of a search share it.
#[derive(Default)]
pub struct RecordedRuns {
    /// The key is `None` for a seed that has run alone.
    examples: Mutex<BTreeMap<Option<GroupKey>, Example>>,
}

impl RecordedRuns {
    fn examples(&self) -> MutexGuard<'_, BTreeMap<Option<GroupKey>, Example>> {
        self.examples.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Keeps a run of a search for each group in which it is the best example so far.
    pub(super) fn offer(&self, run: &RecordedRun, seed: u64, failures: &[Failure], is_whole: bool) {
        if run.trace.keep() != Keep::All {
            return;
        }

        let mut examples = self.examples();
        for failure in Tested::Programs.with_own_groups(failures) {
            let Some(event) = failure.event else { continue };
            let key = Some(failure.group.clone());
            let rank = (event, seed);
            let is_better = examples.get(&key).map_or(examples.len() < GROUPS_MAX, |example| rank < example.rank);
            if is_better {
                examples.insert(key, Example { rank, run: run.clone(), is_whole });
            }
        }
    }

    /// Keeps the whole run of a seed that has run alone.
    pub fn keep_single(&self, run: RecordedRun) {
        if run.trace.keep() == Keep::All {
            self.examples().insert(None, Example { rank: (0, 0), run, is_whole: true });
        }
    }

    /// Returns the run of a header up to the step that has an event, or up to its end if that comes first.
    #[must_use]
    pub fn up_to(&self, header: &Header, last_event: EventNumber) -> Option<RecordedRun> {
        let identity = header.bytes();
        let examples = self.examples();
        let mut of_header = examples.values().filter(|example| example.run.trace.identity() == identity);
        let example = of_header.find(|example| example.is_whole || example.run.trace.events() > last_event.get())?;
        Some(example.run.up_to(last_event))
    }
}
