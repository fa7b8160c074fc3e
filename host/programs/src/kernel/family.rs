//! The process table of a test and the programs that it starts. In each *round*, every process runs once, until it waits.

use crate::clock::NEVER;
use crate::errno::{Errno, SyscallResult};
use crate::files::pipes::PipeEnd;
use crate::files::{Descriptor, Descriptors};
use crate::nanos::Nanos;
use crate::settings::Arguments;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The number of the first process.
pub(crate) const FIRST_PID: u32 = 3;
/// The process that takes over the children of one that has ended.
const INIT: u32 = 1;
/// The most children that run at once.
pub(crate) const CHILDREN_MAX: usize = 64;
/// The signal for a parent whose child has ended.
pub(crate) const SIGCHLD: u8 = 17;

/// A child that has not run yet.
pub(crate) struct Spawn {
    pub(crate) pid: u32,
    /// The number of its executable. The test's own executable has 0.
    pub(crate) program: usize,
    pub(crate) arguments: Arguments,
    pub(crate) descriptors: Descriptors,
}

struct Member {
    parent: u32,
    group: u32,
    /// The signal that it gets when its parent ends, or 0.
    orphan_signal: u8,
    /// A pipe that becomes readable at the exit, because its writer is closed then.
    exit_reader: Arc<PipeEnd>,
    exit_writer: Option<PipeEnd>,
    /// The signals that it has not seen yet.
    pending: Vec<u8>,
    last_signal: Option<u8>,
    /// The status of `wait`.
    status: Option<u32>,
}

impl Member {
    fn new(parent: u32, group: u32) -> Self {
        let [reader, writer] = PipeEnd::pair();
        let (exit_reader, exit_writer, pending) = (reader.into(), Some(writer), Vec::new());
        Self { parent, group, orphan_signal: 0, exit_reader, exit_writer, pending, last_signal: None, status: None }
    }

    fn send(&mut self, signal: u8) {
        if signal != 0 {
            self.pending.push(signal);
            self.last_signal = if signal == SIGCHLD { self.last_signal } else { Some(signal) };
        }
    }
}

/// The events of a round.
#[derive(Default)]
pub(crate) struct Round {
    pub(crate) spawns: Vec<Spawn>,
    /// The earliest time for which a process waits.
    until: Nanos,
    /// Whether a process has done more than to wait.
    has_progress: bool,
}

impl Round {
    /// Returns the time until which the machine sleeps, if no process can go on.
    pub(crate) fn idle_until(&self) -> Option<Nanos> {
        (!self.has_progress && self.spawns.is_empty()).then_some(self.until)
    }
}

/// The processes of a machine.
pub(crate) struct Family {
    members: BTreeMap<u32, Member>,
    /// The number of children so far.
    spawned: u32,
    running: usize,
    round: Round,
    /// The port of TCP that stands for each Unix socket.
    pub(crate) unix: BTreeMap<String, u16>,
}

impl Family {
    /// Creates a family of one process.
    pub(crate) fn new() -> Self {
        let members = [(FIRST_PID, Member::new(FIRST_PID - 1, FIRST_PID))].into();
        Self { members, spawned: 0, running: 0, round: Round::default(), unix: BTreeMap::new() }
    }

    /// Returns the number of children that run.
    pub(crate) fn running(&self) -> usize {
        self.running
    }

    /// Whether a child was ever started.
    pub(crate) fn has_spawned(&self) -> bool {
        self.spawned > 0
    }

    fn member(&mut self, pid: u32) -> SyscallResult<&mut Member> {
        Ok(self.members.get_mut(&pid).ok_or(Errno::NoProcess)?)
    }

    /// Returns the parent and the group of a process.
    pub(crate) fn parent_and_group(&mut self, pid: u32) -> SyscallResult<[u32; 2]> {
        self.member(pid).map(|member| [member.parent, member.group])
    }

    /// Moves a process to a group that exists, or to a new one with its own number.
    pub(crate) fn set_group(&mut self, pid: u32, group: u32) -> SyscallResult {
        let exists = group == pid || self.members.values().any(|member| member.group == group);
        self.member(pid)?.group = Some(group).filter(|_| exists).ok_or(Errno::NotPermitted)?;
        Ok(())
    }

    /// Sets the signal that a process gets when its parent ends.
    pub(crate) fn set_orphan_signal(&mut self, pid: u32, signal: u8) -> SyscallResult {
        self.member(pid).map(|member| member.orphan_signal = signal)
    }

    /// Adds a child, which runs from the next round on. Returns its number.
    pub(crate) fn spawn(&mut self, parent: u32, program: usize, arguments: Arguments, descriptors: Descriptors) -> u32 {
        self.spawned += 1;
        self.running += 1;
        let pid = FIRST_PID + self.spawned;
        self.members.insert(pid, Member::new(parent, self.members[&parent].group));
        self.round.spawns.push(Spawn { pid, program, arguments, descriptors });
        pid
    }

    /// A child has ended with an exit code.
    pub(crate) fn exited(&mut self, pid: u32, code: u32) {
        let child = self.members.get_mut(&pid).expect("a child is known until its parent has its status");
        assert_eq!(child.status, None, "a child ends once");
        let (fatal, parent) = (child.last_signal.map(u32::from).filter(|signal| code == 128 + signal), child.parent);
        (child.status, child.exit_writer) = (Some(fatal.unwrap_or(code << 8)), None);
        self.members.get_mut(&parent).into_iter().for_each(|parent| parent.send(SIGCHLD));
        for orphan in self.members.values_mut().filter(|member| member.parent == pid) {
            orphan.parent = INIT;
            orphan.send(orphan.orphan_signal);
        }
        self.members.retain(|_, member| member.parent != INIT || member.status.is_none());
        self.running -= 1;
        self.note_progress();
    }

    /// Returns the processes that a number names in a call of `own`: one, a group with a minus, its own group with 0, or all others
    /// with -1.
    fn named(&mut self, own: u32, number: i32) -> impl Iterator<Item = (u32, &mut Member)> {
        let group = if number == 0 { self.members[&own].group } else { number.unsigned_abs() };
        self.members.iter_mut().map(|(pid, member)| (*pid, member)).filter(move |(pid, member)| match number {
            1.. => *pid == number.unsigned_abs(),
            -1 => *pid != own,
            _ => member.group == group,
        })
    }

    fn children(&mut self, own: u32, number: i32) -> impl Iterator<Item = (u32, &mut Member)> {
        self.named(own, number).filter(move |(_, member)| member.parent == own)
    }

    /// Returns a pipe that is readable when a child has ended.
    pub(crate) fn exit_pipe(&mut self, own: u32, number: i32) -> SyscallResult<Descriptor> {
        let (_, child) = self.children(own, number).next().ok_or(Errno::NoChild)?;
        Ok(Descriptor::Pipe(Arc::clone(&child.exit_reader)))
    }

    /// Returns one of the named children that has ended.
    pub(crate) fn ended(&mut self, own: u32, number: i32) -> SyscallResult<u32> {
        let first = self.children(own, number).min_by_key(|(_, child)| child.status.is_none());
        let (pid, child) = first.ok_or(Errno::NoChild)?;
        Ok(child.status.map(|_| pid).ok_or(Errno::Again)?)
    }

    /// Returns the status of such a child, and forgets the child.
    pub(crate) fn status(&mut self, own: u32, number: i32) -> SyscallResult<u32> {
        let pid = self.ended(own, number)?;
        Ok(self.members.remove(&pid).and_then(|child| child.status).expect("it has ended"))
    }

    /// Sends a signal to the named processes. The signal 0 only asks whether one exists. The sender handles its own signal.
    pub(crate) fn signal(&mut self, own: u32, number: i32, signal: u8) -> SyscallResult {
        let mut answer = Err(Errno::NoProcess.into());
        for (pid, member) in self.named(own, number) {
            if pid == own {
                member.last_signal = Some(signal);
            } else {
                member.send(signal);
            }
            answer = Ok(());
        }
        answer
    }

    /// Takes the signals that a process has not seen yet.
    pub(crate) fn take_signals(&mut self, pid: u32) -> Vec<u8> {
        self.members.get_mut(&pid).map_or(Vec::new(), |member| std::mem::take(&mut member.pending))
    }

    /// A process has started, or has left its wait.
    pub(crate) fn note_progress(&mut self) {
        self.round.has_progress = true;
    }

    /// A process waits, until a time at most.
    pub(crate) fn note_wait(&mut self, until: Nanos) {
        self.round.until = self.round.until.min(until);
    }

    /// Ends a round, and begins the next one.
    pub(crate) fn end_round(&mut self) -> Round {
        std::mem::replace(&mut self.round, Round { until: NEVER, ..Round::default() })
    }
}
