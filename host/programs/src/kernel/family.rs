//! A test and the programs that it starts. Each is an instance of its own, and one runs at a time, until it waits.
//!
//! They share a machine: its clock, files, sockets and output. The process that runs has these, and passes them on when it waits.

use crate::chance::{Chance, Purpose};
use crate::errno::{Answer, Errno, Stop};
use crate::files::pipes::PipeEnd;
use crate::files::{Descriptor, Descriptors};
use crate::kernel::process::Process;
use crate::program::{Ended, Execution, run_turn};
use crate::{Ending, Failure, Order, Program, Schedule, Settings};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Poll;
use wasm_encoder::{CustomSection, Section as _};

/// The number of the first process.
pub(crate) const FIRST: u32 = 3;
/// The most processes that run at once.
const PROCESSES_MAX: usize = 64;
/// The start of the name of a section with a program.
const SECTION: &str = "raftbox-program:";

/// Adds a program that a test can start to its module. In place of a module, `program` can be the reason why it does not build.
#[doc(hidden)]
pub fn add_program(module: &mut Vec<u8>, name: &str, program: &[u8]) {
    CustomSection { name: Cow::Owned(format!("{SECTION}{name}")), data: Cow::Borrowed(program) }.append_to(module);
}

/// Returns a module without its added programs, and these.
pub(crate) fn split(module: &[u8]) -> (&[u8], Vec<(&str, &[u8])>) {
    let (mut end, mut programs) = (module.len(), Vec::new());
    let mut sections = wasmparser::BinaryReader::new(module.get(8..).unwrap_or_default(), 8);
    while let (start, Ok(id), Ok(mut body)) = (sections.original_position(), sections.read_u8(), sections.read_reader())
    {
        if let Some(name) = body.read_string().ok().filter(|_| id == 0).and_then(|name| name.strip_prefix(SECTION)) {
            programs.push((name, body.read_bytes(body.bytes_remaining()).unwrap_or_default()));
            end = end.min(start);
        }
    }
    (&module[..end], programs)
}

/// The programs that a test can start, by name. One that does not build has the reason.
pub(crate) type Programs = BTreeMap<String, Result<Program, String>>;

/// Holds the machine while no process runs.
pub(crate) type Rest = Arc<Mutex<Option<Process>>>;

/// A child that has not run yet.
struct Start {
    pid: u32,
    /// The number and the code of its program. `None` stands for the test itself.
    program: Option<(u64, Program)>,
    settings: Settings,
    descriptors: Descriptors,
}

struct Child {
    /// A pipe whose writer is closed at the exit.
    exit: (Arc<PipeEnd>, Option<PipeEnd>),
    /// The signals that it has not seen yet, and the last one that was sent.
    signals: (Vec<u8>, u8),
    /// The status of `wait`.
    status: Option<u32>,
}

/// The processes of a machine.
#[derive(Default)]
pub(crate) struct Family {
    pub(crate) programs: Arc<Programs>,
    /// The name of the test.
    pub(crate) name: String,
    starts: Vec<Start>,
    children: BTreeMap<u32, Child>,
    /// The number of children so far, and of those that run.
    count: (u32, usize),
    /// The earliest time for which a process waits in this round.
    until: u64,
    /// Whether a process has run in this round.
    is_stirred: bool,
    /// The port of TCP that stands for each Unix socket.
    pub(crate) unix: BTreeMap<String, u16>,
    /// The paths that are no program, and were reported.
    unknown: BTreeSet<String>,
}

fn base(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

impl Family {
    /// Whether there are children, so that a process which waits must let others run.
    pub(crate) fn is_crowded(&self) -> bool {
        self.count.1 > 0
    }

    /// Whether a child was ever started.
    pub(crate) fn has_begun(&self) -> bool {
        self.count.0 > 0
    }

    /// Whether a path names a program.
    pub(crate) fn has(&self, path: &str) -> bool {
        !self.name.is_empty() && base(path) == base(&self.name) || self.programs.contains_key(base(path))
    }

    /// Returns a pipe that is readable when a child has ended.
    pub(crate) fn exit(&self, pid: u32) -> Answer<Descriptor> {
        Ok(Descriptor::Pipe(Arc::clone(&self.children.get(&pid).ok_or(Errno::NoChild)?.exit.0)))
    }

    /// Returns the status of a child that has ended, and forgets the child.
    pub(crate) fn status(&mut self, pid: u32) -> Answer<u32> {
        let status = self.children.get(&pid).ok_or(Errno::NoChild)?.status.ok_or(Errno::Again)?;
        self.children.remove(&pid);
        Ok(status)
    }

    /// Sends a signal to a child. The signal 0 only asks whether it exists.
    pub(crate) fn signal(&mut self, pid: u32, signal: u8) -> Answer {
        let child = self.children.get_mut(&pid).ok_or(Errno::NoProcess)?;
        if signal != 0 {
            child.signals.0.push(signal);
            child.signals.1 = signal;
        }
        Ok(())
    }

    /// A process has started, or has left its wait.
    pub(crate) fn stir(&mut self) {
        self.is_stirred = true;
    }
}

fn lock(rest: &Rest) -> MutexGuard<'_, Option<Process>> {
    rest.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Process {
    /// Starts a child with these descriptors as its input and outputs. Returns its number.
    pub(crate) fn start_child(&mut self, path: &str, settings: Settings, streams: [u32; 3]) -> Answer<u32> {
        let program = self.family.programs.get(base(path)).cloned().transpose();
        if !self.family.has(path) || program.is_err() {
            let why = program.err().map_or_else(
                || "only the test itself, and programs of its module that its sources name, can start".into(),
                |errors| format!("it does not build:\n{errors}"),
            );
            if !self.family.programs.is_empty() && self.family.unknown.insert(path.to_owned()) {
                self.say(&format!("the test starts {path}, but {why}"));
            }
            return Err(Errno::NotSupported.into());
        }
        if self.family.count.1 >= PROCESSES_MAX {
            return Err(Errno::Again.into());
        }
        let descriptors = self.descriptors.inherited(streams, &mut self.files)?;
        let mut rest = lock(&self.rest);
        if rest.is_none() {
            *rest = Some(Self::new(&Settings::new(String::new()), 0, Schedule::USUAL)?);
        }
        let family = &mut self.family;
        family.count = (family.count.0 + 1, family.count.1 + 1);
        let (pid, [reader, writer]) = (FIRST + family.count.0, PipeEnd::pair());
        family
            .children
            .insert(pid, Child { exit: (reader.into(), Some(writer)), signals: Default::default(), status: None });
        let number = family.programs.keys().take_while(|name| *name != base(path)).count() as u64 + 1;
        let program = program.unwrap_or_default().map(|program| (number, program));
        family.starts.push(Start { pid, program, settings, descriptors });
        self.poller.suspect_all();
        Ok(pid)
    }

    /// Takes the machine, or puts it back.
    pub(crate) fn trade(&mut self) {
        let rest = Arc::clone(&self.rest);
        lock(&rest).iter_mut().for_each(|other| self.swap_machine(other));
    }

    /// Puts the machine back, and waits until a time at most.
    pub(crate) fn leave(&mut self, until: u64) {
        self.family.until = self.family.until.min(until);
        self.trade();
    }

    /// Takes the machine, and the signals that have come.
    pub(crate) fn enter(&mut self) -> Answer {
        self.trade();
        let signals = self.family.children.get_mut(&self.pid).map(|child| std::mem::take(&mut child.signals.0));
        signals.into_iter().flatten().try_for_each(|signal| self.deliver(signal))
    }

    /// Closes the descriptors of a child that has ended, and tells its parent.
    fn end_child(&mut self, code: u32) {
        self.descriptors.take_all().for_each(|descriptor| crate::calls::close(self, &descriptor));
        self.files.locks.release(self.pid, None);
        self.end_mappings(0, usize::MAX);
        let family = &mut self.family;
        if let Some(child) = family.children.get_mut(&self.pid) {
            let signal = u32::from(child.signals.1);
            (child.status, child.exit.1) =
                (Some(if signal != 0 && code == 128 + signal { signal } else { code << 8 }), None);
        }
        (family.count.1, family.is_stirred) = (family.count.1 - 1, true);
    }
}

/// Runs a test and its children until the test ends.
pub(crate) fn run(
    test: &Program,
    mut process: Process,
    settings: &Settings,
    schedule: Schedule,
) -> Result<Ended, Failure> {
    (process.family.programs, process.family.name) =
        (test.children(), settings.args.first().cloned().unwrap_or_default());
    let (rest, seed) = (Arc::clone(&process.rest), process.seed());
    let (mut running, mut order): (Vec<Execution>, _) =
        (vec![test.start(process, settings.hashes)], Chance::new(seed, Purpose::Order));
    loop {
        let mut place = 0;
        while let Some(execution) = running.get_mut(place) {
            let Poll::Ready(ended) = run_turn(execution) else {
                place += 1;
                continue;
            };
            let mut ended = ended?;
            match ended.ending {
                Ending::Exit(code) if ended.process.pid != FIRST => ended.process.end_child(code),
                _ => return Ok(ended),
            }
            ended.process.trade();
            drop(running.remove(place));
        }
        let mut resting = lock(&rest);
        let machine =
            resting.as_mut().ok_or_else(|| Failure("the program waits for a cluster, but has none".into()))?;
        let (until, starts) =
            (std::mem::replace(&mut machine.family.until, u64::MAX), std::mem::take(&mut machine.family.starts));
        if !std::mem::take(&mut machine.family.is_stirred) && starts.is_empty() {
            machine.adopt(settings, schedule);
            if let Err(Stop::Ended(ending)) = machine.sleep(until) {
                return Ok(Ended {
                    ending,
                    process: resting.take().expect("it has the machine"),
                    memory: 0,
                    memory_bytes: 0,
                });
            }
        }
        for Start { pid, program, settings: own, descriptors } in starts {
            let own = Settings { work: settings.work, ends: settings.ends, timeout: settings.timeout, ..own };
            let seed = Chance::keyed(seed, Purpose::Program, [pid.into(), 0, 0]).number();
            let mut child = Process::new(&own, seed, schedule)
                .map_err(|stop| Failure(format!("cannot start a program: {stop:?}")))?;
            (child.pid, child.rest, child.descriptors) = (pid, Arc::clone(&rest), descriptors);
            child.program = program.as_ref().map_or(0, |(number, _)| *number);
            running.push(program.as_ref().map_or(test, |(_, program)| program).start(child, false));
        }
        if schedule.order == Order::Shuffled {
            let first = order.below(running.len() as u64);
            running.rotate_left(usize::try_from(first).unwrap_or_default());
        }
    }
}
