//! A test and the programs that it starts. They run in rounds: one after the other, each until it waits.

use super::console::Console;
use crate::clock::NEVER;
use crate::errno::{Answer, Errno};
use crate::files::pipes::PipeEnd;
use crate::files::{Descriptor, Descriptors};
use crate::settings::Arguments;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The number of the first process.
pub(crate) const FIRST: u32 = 3;
/// The most children that run at once.
const CHILDREN_MAX: usize = 64;

/// A program that a test can start.
pub(crate) struct Executable {
    pub(crate) name: String,
    /// The errors of the compiler, if it does not build.
    pub(crate) errors: Option<String>,
}

/// A child that has not run yet.
pub(crate) struct Spawn {
    pub(crate) pid: u32,
    /// The number of its executable, from 1. The test itself has 0.
    pub(crate) program: usize,
    pub(crate) arguments: Arguments,
    pub(crate) descriptors: Descriptors,
}

struct Child {
    /// A pipe that becomes readable at the exit, because its writer is closed then.
    exit_reader: Arc<PipeEnd>,
    exit_writer: Option<PipeEnd>,
    /// The signals that it has not seen yet.
    pending: Vec<u8>,
    last_signal: Option<u8>,
    /// The status of `wait`.
    status: Option<u32>,
}

/// The events of a round.
#[derive(Default)]
pub(crate) struct Round {
    pub(crate) spawns: Vec<Spawn>,
    /// The earliest time for which a process waits.
    until: u64,
    /// Whether a process has done more than to wait.
    has_progress: bool,
}

impl Round {
    /// Returns the time until which the machine sleeps, if no process can go on.
    pub(crate) fn idle_until(&self) -> Option<u64> {
        (!self.has_progress && self.spawns.is_empty()).then_some(self.until)
    }
}

/// The processes of a machine.
#[derive(Default)]
pub(crate) struct Family {
    /// The name of the test.
    name: String,
    executables: Vec<Executable>,
    children: BTreeMap<u32, Child>,
    /// The number of children so far.
    spawned: u32,
    running: usize,
    round: Round,
    /// The port of TCP that stands for each Unix socket.
    pub(crate) unix: BTreeMap<String, u16>,
    /// The paths that are no program, and were reported.
    unknown: BTreeSet<String>,
}

fn base(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

impl Family {
    /// Creates the family of a test.
    pub(crate) fn new(name: String, executables: Vec<Executable>) -> Self {
        Self { name, executables, ..Self::default() }
    }

    /// Returns the number of children that run.
    pub(crate) fn running(&self) -> usize {
        self.running
    }

    /// Whether a child was ever started.
    pub(crate) fn has_spawned(&self) -> bool {
        self.spawned > 0
    }

    /// Whether the test has other programs than itself.
    pub(crate) fn has_executables(&self) -> bool {
        !self.executables.is_empty()
    }

    /// Returns the number of the program at a path.
    pub(crate) fn find(&self, path: &str) -> Option<usize> {
        let is_test = !self.name.is_empty() && base(path) == base(&self.name);
        let place = self.executables.iter().position(|executable| executable.name == base(path));
        place.map(|place| place + 1).or(is_test.then_some(0))
    }

    /// Does the same for a program that can start now. If it never can, this prints the reason once.
    pub(crate) fn admit(&mut self, path: &str, console: &mut Console) -> Answer<usize> {
        let program = self.find(path);
        let errors = program.and_then(|program| self.executables[program.checked_sub(1)?].errors.as_ref());
        let why = match (program, errors) {
            (Some(_), None) if self.running >= CHILDREN_MAX => return Err(Errno::Again.into()),
            (Some(program), None) => return Ok(program),
            (Some(_), Some(errors)) => format!("it does not build:\n{errors}"),
            (None, _) => "only the test itself, and programs of its module that its sources name, can start".into(),
        };
        if self.has_executables() && self.unknown.insert(path.to_owned()) {
            console.say(&format!("the test starts {path}, but {why}"));
        }
        Err(Errno::NotSupported.into())
    }

    /// Adds a child, which runs from the next round on. Returns its number.
    pub(crate) fn spawn(&mut self, program: usize, arguments: Arguments, descriptors: Descriptors) -> u32 {
        self.spawned += 1;
        self.running += 1;
        let (pid, [reader, writer]) = (FIRST + self.spawned, PipeEnd::pair());
        let (exit_reader, exit_writer) = (reader.into(), Some(writer));
        self.children
            .insert(pid, Child { exit_reader, exit_writer, pending: Vec::new(), last_signal: None, status: None });
        self.round.spawns.push(Spawn { pid, program, arguments, descriptors });
        pid
    }

    /// A child has ended with an exit code.
    pub(crate) fn exited(&mut self, pid: u32, code: u32) {
        let child = self.children.get_mut(&pid).expect("a child is known until its parent has its status");
        assert_eq!(child.status, None, "a child ends once");
        let fatal = child.last_signal.map(u32::from).filter(|signal| code == 128 + signal);
        (child.status, child.exit_writer) = (Some(fatal.unwrap_or(code << 8)), None);
        self.running -= 1;
        self.note_progress();
    }

    /// Returns a pipe that is readable when a child has ended.
    pub(crate) fn exit_pipe(&self, pid: u32) -> Answer<Descriptor> {
        Ok(Descriptor::Pipe(Arc::clone(&self.children.get(&pid).ok_or(Errno::NoChild)?.exit_reader)))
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
            child.pending.push(signal);
            child.last_signal = Some(signal);
        }
        Ok(())
    }

    /// Takes the signals that a process has not seen yet.
    pub(crate) fn take_signals(&mut self, pid: u32) -> Vec<u8> {
        self.children.get_mut(&pid).map_or(Vec::new(), |child| std::mem::take(&mut child.pending))
    }

    /// A process has started, or has left its wait.
    pub(crate) fn note_progress(&mut self) {
        self.round.has_progress = true;
    }

    /// A process waits, until a time at most.
    pub(crate) fn note_wait(&mut self, until: u64) {
        self.round.until = self.round.until.min(until);
    }

    /// Ends a round, and begins the next one.
    pub(crate) fn end_round(&mut self) -> Round {
        std::mem::replace(&mut self.round, Round { until: NEVER, ..Round::default() })
    }
}
