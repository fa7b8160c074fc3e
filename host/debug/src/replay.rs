//! Runs a cluster or a test again for the debugger, and checks that the run stays the same.
//!
//! The programs of a replay have *probes*: calls of the debugger before each statement. They go to a [`Tracker`], which
//! passes them on to the [`Observer`] of the current question. A cluster repeats its recorded inputs one by one, and
//! each must have the recorded effects. A test has no such record, so only its end, its time and its output are
//! compared.
//!
//! A cluster has *guests*, which are Rafts written for raftbox, or ordinary programs, with one [`Kind`] for each. An
//! [`Image`] is one such module with its probes.
//!
//! The debugger's build of Rust is not optimised, so its threads would be interrupted at other points. A first replay
//! with the usual build records those [`Preemptions`], and a [`Guide`] then makes the debugger's build repeat them.

use crate::error::{Error, Result};
use crate::image::Image;
use crate::tracker::{Observer, Tracker};
use raftbox_event::{Effect, Endpoint, Event};
use raftbox_observe::census::Census;
use raftbox_programs::Program;
use raftbox_programs::engine::{Kind, Programs};
use raftbox_programs::probes::{Guide, Inspector, Preemptions, ProbeCall, Reply};
use raftbox_sim::engine::Engine;
use raftbox_sim::engine::wasmtime::{Compiled, GuestProbe, TakeProbe, Wasmtime};
use raftbox_sim::simulation::{RecordedStep, world_for_events};
use raftbox_sim::stacks::SocketWrite;
use raftbox_sim::world::World;
use raftbox_sim::world::turn::Turn;
use raftbox_tools::run_file::RunFile;
use std::rc::Rc;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The run that the debugger looks at.
pub enum Subject {
    /// A run of a cluster.
    Cluster(Box<ClusterRun>),
    /// A run of a test. The function repeats the test with another program, and returns the runs with and without
    /// probes.
    Test(Box<RunTest>),
}

/// A run of a cluster.
pub struct ClusterRun {
    /// Its events.
    pub file: RunFile,
    /// Its programs without probes. A cluster of guests has none.
    pub kinds: Vec<Kind>,
    /// For each build of the debugger, the index of the kind or of the guest that it replaces.
    pub replaced_kinds: Vec<usize>,
    /// The event that violates a property, if one does. The debugger ends with its step.
    pub failure: Option<u64>,
}

/// The machine code of the modules with probes.
pub enum MachineCode {
    /// One program for each build of the debugger.
    Programs(Vec<Program>),
    /// All guests of the run, also those without probes.
    Guests(Compiled),
}

impl ClusterRun {
    pub(crate) fn has_guests(&self) -> bool {
        self.kinds.is_empty()
    }

    pub(crate) fn steps(&self) -> impl Iterator<Item = RecordedStep<'_>> {
        RecordedStep::all(self.file.events())
            .take_while(|step| self.failure.is_none_or(|last| step.first.get() <= last))
    }

    /// Replays the run, and records where its threads can switch. Each of the `usual_builds` replaces the kind with its
    /// index.
    pub(crate) fn record_preemptions(
        &self,
        usual_builds: impl Iterator<Item = (usize, Program)>,
    ) -> Result<Preemptions> {
        let guide = Guide::new(None);
        let mut kinds = self.kinds.clone();
        for (kind, program) in usual_builds {
            kinds[kind].program = program.with_guide(&guide);
        }

        let mut world = world_for_events(Rc::new(Programs::new(kinds)), &self.file.header(), self.file.events())?;
        for step in self.steps() {
            repeat_step(&mut world, &step)?;
        }
        Ok(guide.take_record())
    }
}

/// Runs a test with a program.
pub type RunTest = dyn Fn(Program) -> std::result::Result<TestRuns, raftbox_sim::engine::Abort>;

/// The run of a test that the user has seen, and its replay.
pub struct TestRuns {
    /// The run without probes.
    pub original: raftbox_programs::Outcome,
    /// The run with them.
    pub replayed: raftbox_programs::Outcome,
}

/// The tracker of a replay, which all its programs share.
struct Shared<O>(Arc<Mutex<Option<Tracker<O>>>>);

impl<O> Shared<O> {
    fn share(&self) -> Self {
        Self(Arc::clone(&self.0))
    }

    fn lock(&self) -> MutexGuard<'_, Option<Tracker<O>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn with<T>(&self, work: impl FnOnce(&mut Tracker<O>) -> T) -> T {
        work(self.lock().as_mut().expect("no program runs after its replay"))
    }
}

struct ProgramInspector<O> {
    image: usize,
    tracker: Shared<O>,
}

impl<O: Observer> Inspector for ProgramInspector<O> {
    fn start_process(&self) -> u32 {
        self.tracker.with(|tracker| tracker.start_process(self.image))
    }

    fn probe(&self, call: &ProbeCall<'_>) -> Reply {
        self.tracker.with(|tracker| tracker.take_probe(call))
    }

    fn note_send(&self, process: u32, thread: u32, write: SocketWrite) {
        self.tracker.with(|tracker| tracker.note_send(process, thread, write));
    }
}

impl Subject {
    /// Replays the run with the code of these images, until the observer is done. Returns the tracker.
    ///
    /// The programs in Rust follow the `preemptions`, if there are some.
    pub(crate) fn replay<O: Observer>(
        &self,
        images: &Arc<Vec<Image>>,
        code: &MachineCode,
        preemptions: Option<&Arc<Preemptions>>,
        observer: O,
    ) -> Result<Tracker<O>> {
        let tracker = Shared(Arc::new(Mutex::new(Some(Tracker::new(Arc::clone(images), observer)))));
        let guide = preemptions.map(|preemptions| Guide::new(Some(Arc::clone(preemptions))));
        let inspected = |image: usize, program: &Program| {
            let program = match &guide {
                Some(guide) => program.with_guide(guide),
                None => program.clone(),
            };
            program.with_inspector(Arc::new(ProgramInspector { image, tracker: tracker.share() }))
        };

        let result = match (self, code) {
            (Self::Cluster(run), MachineCode::Programs(programs)) => {
                let mut kinds = run.kinds.clone();
                for (image, (kind, program)) in run.replaced_kinds.iter().zip(programs).enumerate() {
                    kinds[*kind].program = inspected(image, program);
                }
                replay_cluster(run, Programs::new(kinds), &tracker)
            }
            (Self::Cluster(run), MachineCode::Guests(compiled)) => {
                replay_cluster(run, guest_engine(run, compiled, tracker.share())?, &tracker)
            }
            (Self::Test(run_test), MachineCode::Programs(programs)) => {
                run_test(inspected(0, &programs[0])).map_err(Error::from).and_then(|runs| compare_tests(&runs))
            }
            (Self::Test(_), MachineCode::Guests(_)) => unreachable!("a test is a program"),
        };

        // An observer that is done ends its process in the middle of a turn, so that turn has other events.
        if !tracker.with(|tracker| tracker.observer.is_done()) {
            result?;
        }
        Ok(tracker.lock().take().expect("only this line takes it"))
    }
}

/// Returns an engine whose guests report to a tracker. Each boot of a node counts as a process with one thread.
fn guest_engine<O: Observer>(run: &ClusterRun, compiled: &Compiled, tracker: Shared<O>) -> Result<Wasmtime<Turn>> {
    let replaced_guests = run.replaced_kinds.clone();
    let take_probe: TakeProbe = Arc::new(move |probe| {
        let image = replaced_guests.iter().position(|guest| *guest == probe.guest)?;
        let reply = tracker.with(|tracker| {
            let GuestProbe { number, operands, event_count, memory, .. } = *probe;
            let process = tracker.process_of_guest(image);
            let elapsed = Default::default();
            tracker.take_probe(&ProbeCall { number, operands, process, thread: 1, elapsed, event_count, memory })
        });

        // The engine wants to know whether to pass the locals. `None` ends the guest.
        if reply == Reply::End { None } else { Some(reply == Reply::PassLocals) }
    });
    Ok(Wasmtime::with_probes(compiled, &take_probe)?)
}

fn replay_cluster<O: Observer>(run: &ClusterRun, engine: impl Engine<Turn>, tracker: &Shared<O>) -> Result<()> {
    let mut world = world_for_events(Rc::new(engine), &run.file.header(), run.file.events())?;
    for step in run.steps() {
        if tracker.with(|tracker| tracker.observer.is_done()) {
            break;
        }
        tracker.with(|tracker| tracker.begin_step(&step));
        repeat_step(&mut world, &step)?;
        tracker.with(|tracker| tracker.observer.end_step(&step));
    }
    Ok(())
}

/// Applies the cause of a step, and checks that it has the recorded effects.
fn repeat_step(world: &mut World<impl Engine<Turn>>, step: &RecordedStep<'_>) -> Result<()> {
    let replayed = world.apply(step.at, &step.cause)?;

    // The first event is the cause.
    let replayed_count = replayed.ends().len() - 1;
    let is_same = |index: &usize| {
        *index < replayed_count
            && step.effects.get(*index).is_some_and(|event| events_agree(event, &replayed.event(index + 1)))
    };
    match (0..replayed_count.max(step.effects.len())).find(|index| !is_same(index)) {
        Some(index) => {
            Err(Error::OtherRun(format!("it differs from event {} on", step.first.get() + 1 + index as u64)))
        }
        None => Ok(()),
    }
}

/// Whether two events are the same, apart from the addresses that a server prints, as in a panic.
fn events_agree(original: &Event<'_>, replayed: &Event<'_>) -> bool {
    match (original, replayed) {
        _ if original == replayed => true,
        // A census counts the resources of a server, such as its memory. Those differ in another build.
        _ if Census::of(original).is_some() => Census::of(replayed).is_some(),
        (
            Event::Effect(Effect::Printed { node, line }),
            Event::Effect(Effect::Printed { node: other_node, line: other_line }),
        ) => {
            // Clients print the history of operations, so their lines must be exactly equal.
            let is_server = matches!(Endpoint::of_node(*node), Endpoint::Node(_));
            node == other_node && is_server && without_addresses(line) == without_addresses(other_line)
        }
        _ => false,
    }
}

/// Checks that a test with probes has had the same run.
///
/// # Errors
/// [`Error::OtherRun`] with the difference.
pub fn compare_tests(TestRuns { original, replayed }: &TestRuns) -> Result<()> {
    let difference = if original.ending != replayed.ending {
        "it ends in another way"
    } else if (original.time, original.clock_reads) != (replayed.time, replayed.clock_reads) {
        "it takes another time"
    } else if without_addresses(&original.output) != without_addresses(&replayed.output) {
        "it prints other lines"
    } else {
        return Ok(());
    };
    Err(Error::OtherRun(difference.into()))
}

/// Returns a text without the hexadecimal digits behind each `0x`. In a stack of Go, it also drops the arguments of
/// calls: they are raw words, and an optimised call has lost some. So `main.f(0xc0, {0x1, 0x2})` becomes `main.f`.
fn without_addresses(text: &[u8]) -> Vec<u8> {
    let mut kept = Vec::new();
    for mut line in text.split_inclusive(|byte| *byte == b'\n') {
        if let Some(start) = line.iter().rposition(|byte| *byte == b'(')
            && let Some(arguments) = line[start + 1..].trim_ascii_end().strip_suffix(b")")
            && arguments.iter().all(|byte| byte.is_ascii_hexdigit() || b"x?_{}., ".contains(byte))
            && (arguments.is_empty() || arguments.iter().any(|byte| b"x_.".contains(byte)))
        {
            line = &line[..start];
        }

        let mut is_in_address = false;
        for byte in line {
            is_in_address &= byte.is_ascii_hexdigit();
            if !is_in_address {
                kept.push(*byte);
                is_in_address = kept.ends_with(b"0x");
            }
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_may_differ_in_a_printed_line() {
        let agree_on = |node, one: &str, other: &str| {
            let printed = |line| Event::Effect(Effect::Printed { node, line });
            events_agree(&printed(one.as_bytes()), &printed(other.as_bytes()))
        };
        assert!(agree_on(1, "\tmain.go:12 +0x1f", "\tmain.go:12 +0x2"));
        assert!(agree_on(1, "main.(*store).get(0x1c0, {0x2?, 0x3})", "main.(*store).get(0x4d00, {0x2, 0x3})"));

        assert!(!agree_on(1, "\tmain.go:12 +0x1f", "\tmain.go:13 +0x1f"));
        assert!(!agree_on(1, "applied (12)", "applied (13)"));
        assert!(!agree_on(Endpoint::Client(1).program(), "read 0x1", "read 0x2"));
    }
}
