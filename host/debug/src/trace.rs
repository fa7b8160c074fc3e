//! The debugger's *trace*: the statement of each moment of a run, with its process, its task and its time.
//!
//! A *moment* is one execution of a statement, numbered from `@1`. A *task* is a goroutine or a thread. A *turn* is the
//! work of a server between one input and its next wait. One replay records the trace. Stepping and breakpoints only
//! search it, and so work in both directions.
//!
//! A run has millions of moments. So each has only a small [`Point`], and a [`Stretch`] has the rest for many of them:
//!
//! ```text
//! moment      @1   @2   @3   @4   @5
//! points      12   13   40   7    8       the number of each statement's probe, its *site*
//! stretches   S1 at 5 ms     S2 at 7 ms
//! ```

use crate::moment::Moment;
use crate::tracker::{Observer, ProcessState, Visit};
use raftbox_event::datagram::Packet;
use raftbox_event::{Effect, Event, Micros, NodeId};
use raftbox_programs::probes::ProbeCall;
use raftbox_sim::simulation::RecordedStep;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;

/// The most moments of a trace. Each takes 8 bytes.
pub(crate) const MOMENTS_MAX: u32 = 50_000_000;
/// The number of a server's latest writes to sockets among which the origin of a packet is searched.
const WRITES_KEPT: usize = 1_024;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Point {
    pub(crate) site: u32,
    /// The number of calls with probes in its task, without inlined ones.
    pub(crate) depth: u16,
    pub(crate) begins_line: bool,
    pub(crate) begins_call: bool,
}

/// Consecutive moments that have all of this in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Stretch {
    pub(crate) first: Moment,
    pub(crate) process: u32,
    pub(crate) task: u64,
    pub(crate) time: Micros,
    /// Identifies its turn. In a cluster, that is the number of the turn's cause. In a test, a turn lasts until another
    /// task runs.
    pub(crate) turn: u64,
    /// The number of the latest event, in a cluster.
    pub(crate) event: Option<u64>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Process {
    pub(crate) image: usize,
    /// Its machine, in a cluster.
    pub(crate) node: Option<NodeId>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Trace {
    points: Vec<Point>,
    pub(crate) stretches: Vec<Stretch>,
    /// The processes that have moments.
    pub(crate) processes: BTreeMap<u32, Process>,
    /// For each event that sends data, the moment in which its program wrote that data.
    pub(crate) sends: BTreeMap<u64, Moment>,
    /// The statements in which a test of Go fails, or a thread of Rust panics.
    pub(crate) failures: Vec<Moment>,
    /// Whether the run goes on beyond [`MOMENTS_MAX`].
    pub(crate) is_cut_short: bool,
}

impl Trace {
    /// Returns the last moment. It is `@0` if the trace is empty.
    pub(crate) fn last(&self) -> Moment {
        Moment(u32::try_from(self.points.len()).expect("a trace has a limit"))
    }

    pub(crate) fn point(&self, moment: Moment) -> Point {
        self.points[moment.0 as usize - 1]
    }

    pub(crate) fn stretch_index(&self, moment: Moment) -> usize {
        self.stretches.partition_point(|stretch| stretch.first <= moment) - 1
    }

    pub(crate) fn stretch(&self, moment: Moment) -> &Stretch {
        &self.stretches[self.stretch_index(moment)]
    }

    pub(crate) fn process(&self, moment: Moment) -> Process {
        self.processes[&self.stretch(moment).process]
    }

    /// Returns the numbers of the moments of a stretch.
    pub(crate) fn numbers_of(&self, index: usize) -> RangeInclusive<u32> {
        let last = self.stretches.get(index + 1).map_or(self.last().0, |next| next.first.0 - 1);
        self.stretches[index].first.0..=last
    }

    /// Returns the moments of all stretches that `is_wanted` accepts, each with its stretch.
    pub(crate) fn moments_where<'a>(
        &'a self,
        is_wanted: impl Fn(&Stretch) -> bool + 'a,
    ) -> impl DoubleEndedIterator<Item = (Moment, &'a Stretch)> {
        let wanted = self.stretches.iter().enumerate().filter(move |(_, stretch)| is_wanted(stretch));
        wanted.flat_map(|(index, stretch)| self.numbers_of(index).map(move |number| (Moment(number), stretch)))
    }

    /// Returns all moments of the task that runs at a moment.
    pub(crate) fn moments_of_task(&self, moment: Moment) -> impl DoubleEndedIterator<Item = Moment> {
        let Stretch { process, task, .. } = *self.stretch(moment);
        self.moments_where(move |stretch| (stretch.process, stretch.task) == (process, task)).map(|(moment, _)| moment)
    }
}

#[derive(Clone, Copy)]
struct TurnCause {
    time: Micros,
    event: u64,
    node: Option<NodeId>,
}

/// Records the trace of a replay.
#[derive(Default)]
pub(crate) struct Recorder {
    pub(crate) trace: Trace,
    /// The input that has begun the current turn, in a cluster.
    cause: Option<TurnCause>,
    /// The latest moment of each process.
    latest: BTreeMap<u32, Moment>,
    /// The latest writes to sockets of each node, each with its moment.
    writes: BTreeMap<NodeId, VecDeque<(Moment, Vec<u8>)>>,
}

impl Observer for Recorder {
    fn visit(&mut self, visit: &Visit, call: &ProbeCall<'_>, state: &ProcessState) -> bool {
        if visit.moment.0 > MOMENTS_MAX {
            self.trace.is_cut_short = true;
            return false;
        }
        let depth = visit.depth.try_into().unwrap_or(u16::MAX);
        self.trace.points.push(Point {
            site: visit.site,
            depth,
            begins_line: visit.begins_line,
            begins_call: visit.begins_call,
        });
        self.latest.insert(call.process, visit.moment);

        let previous = self.trace.stretches.last();
        let mut stretch =
            Stretch { first: visit.moment, process: call.process, task: state.task, time: 0, turn: 0, event: None };
        if let Some(TurnCause { time, event: cause, .. }) = self.cause {
            stretch.time = time;
            stretch.turn = cause;
            stretch.event = Some(cause + (call.event_count as u64).saturating_sub(1));
        } else {
            let is_same_task =
                |previous: &Stretch| (previous.process, previous.task) == (stretch.process, stretch.task);
            stretch.turn = previous.map_or(0, |previous| previous.turn + u64::from(!is_same_task(previous)));
            stretch.time = call.elapsed.as_micros();
        }

        let continues_previous =
            previous.is_some_and(|previous| Stretch { first: previous.first, ..stretch } == *previous);
        if !continues_previous {
            let node = self.cause.and_then(|cause| cause.node);
            self.trace.processes.entry(call.process).or_insert(Process { image: state.image, node });
            self.trace.stretches.push(stretch);
        }
        false
    }

    fn failed(&mut self, moment: Moment) {
        self.trace.failures.push(moment);
    }

    fn sent(&mut self, process: u32, bytes: &[u8]) {
        let Some(node) = self.cause.and_then(|cause| cause.node) else { return };
        let Some(moment) = self.latest.get(&process) else { return };
        let writes = self.writes.entry(node).or_default();
        writes.push_front((*moment, bytes.to_vec()));
        writes.truncate(WRITES_KEPT);
    }

    fn begin_step(&mut self, step: &RecordedStep<'_>) {
        let node = Event::Cause(step.cause.clone()).node();
        self.cause = Some(TurnCause { time: step.at, event: step.first.get(), node });
    }

    /// Finds the write behind each packet of a step. A packet leaves at the end of a turn or in a later one, so this
    /// compares its bytes with the recent writes.
    fn end_step(&mut self, step: &RecordedStep<'_>) {
        for (number, event) in step.numbered_effects() {
            let Event::Effect(Effect::Sent { message, bytes, .. }) = event else { continue };
            let Some(data) = Packet::read(bytes).map(|packet| packet.bytes).filter(|data| !data.is_empty()) else {
                continue;
            };

            // A packet can have several whole writes, or a part of one.
            let is_origin = |written: &[u8]| data.starts_with(written) || memchr::memmem::find(written, data).is_some();
            let mut writes = self.writes.get(&message.from.program()).into_iter().flatten();
            if let Some((moment, _)) = writes.find(|(_, written)| !written.is_empty() && is_origin(written)) {
                self.trace.sends.insert(number.get(), *moment);
            }
        }
    }

    fn is_done(&self) -> bool {
        self.trace.is_cut_short
    }
}
