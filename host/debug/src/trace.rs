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

use crate::hooks::Hook;
use crate::image::Image;
use crate::moment::Moment;
use crate::origins::Origins;
use crate::tracker::{Observer, ProcessState, Visit};
use raftbox_event::{Cause, Micros, NodeId};
use raftbox_programs::probes::ProbeCall;
use raftbox_sim::simulation::RecordedStep;
use raftbox_sim::stacks::SocketWrite;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The most moments of a trace. Each takes 8 bytes.
pub(crate) const MOMENTS_MAX: u32 = 50_000_000;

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
    /// For each effect whose tasks are known, the last moment of each of them that led to it. See [`Origins`].
    pub(crate) origins: BTreeMap<u64, Vec<Moment>>,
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
    origins_by_machine: BTreeMap<NodeId, Origins>,
}

impl Recorder {
    /// Returns the tasks of the machine that runs now. A test has none.
    fn origins(&mut self) -> Option<&mut Origins> {
        Some(self.origins_by_machine.entry(self.cause?.node?).or_default())
    }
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
        if let Some(origins) = self.origins() {
            origins.visit(visit, call, state);
        }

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

    fn sent(&mut self, process: u32, thread: u32, write: SocketWrite, state: &ProcessState) {
        if let Some(origins) = self.origins() {
            origins.write(process, thread, write, state);
        }
    }

    fn hook(&mut self, hook: Hook, call: &ProbeCall<'_>, image: &Image, state: &ProcessState) {
        if let Some(origins) = self.origins() {
            origins.hook(hook, call, image, state);
        }
    }

    fn dropped_task(&mut self, process: u32, address: u64) {
        if let Some(origins) = self.origins() {
            origins.drop_async_task(process, address);
        }
    }

    fn begin_step(&mut self, step: &RecordedStep<'_>) {
        let node = step.machine();
        self.cause = Some(TurnCause { time: step.at, event: step.first.get(), node });
        if let (Cause::Boot { .. }, Some(node)) = (&step.cause, node) {
            self.origins_by_machine.remove(&node);
        }
    }

    fn end_step(&mut self, step: &RecordedStep<'_>) {
        let found = self.origins().map(|origins| origins.end_step(step));
        self.trace.origins.extend(found.unwrap_or_default());
    }

    fn is_done(&self) -> bool {
        self.trace.is_cut_short
    }
}
