//! The process table of a machine: a test and the child processes that it starts, its *family*.
//!
//! The table has parents, process groups, pending signals and exit statuses, as in POSIX. The processes run one at a
//! time, in *rounds*: `program::rounds` lets each one run until it waits. A [`Round`] collects what they did meanwhile.
//! If all of them have only waited, the clock can jump to the earliest alarm.

use crate::clock::NEVER;
use crate::errno::{Errno, SyscallResult};
use crate::files::pipes::PipeEnd;
use crate::files::{Descriptor, Descriptors};
use crate::nanos::Nanos;
use crate::settings::Arguments;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The pid of the test.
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
    /// The index of its executable. The test's own executable has 0.
    pub(crate) program: usize,
    pub(crate) arguments: Arguments,
    pub(crate) descriptors: Descriptors,
}

struct ProcessEntry {
    parent: u32,
    /// Its process group.
    group: u32,
    /// The signal that it gets when its parent ends, or 0.
    orphan_signal: u8,
    /// A pipe that becomes readable at the exit, because its writer is closed then.
    exit_reader: Arc<PipeEnd>,
    exit_writer: Option<PipeEnd>,
    /// The signals that it has not seen yet.
    pending: Vec<u8>,
    /// The last signal other than `SIGCHLD`. It counts as the cause of an exit with the matching code.
    last_signal: Option<u8>,
    /// The status for `wait`, once it has ended: the exit code times 256, or the signal that has killed it.
    status: Option<u32>,
}

impl ProcessEntry {
    fn new(parent: u32, group: u32) -> Self {
        let [reader, writer] = PipeEnd::pair();
        Self {
            parent,
            group,
            orphan_signal: 0,
            exit_reader: reader.into(),
            exit_writer: Some(writer),
            pending: Vec::new(),
            last_signal: None,
            status: None,
        }
    }

    /// Queues a signal. The signal 0 does nothing.
    fn send(&mut self, signal: u8) {
        if signal == 0 {
            return;
        }
        self.pending.push(signal);
        if signal != SIGCHLD {
            self.last_signal = Some(signal);
        }
    }
}

/// The children that were started during a round, and whether the processes have only waited.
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
    by_pid: BTreeMap<u32, ProcessEntry>,
    /// The number of children so far.
    spawn_count: u32,
    /// The number of children that have not ended.
    running: usize,
    round: Round,
    /// The TCP port that stands in for each Unix socket, by its path. Only the import `open_unix` uses these.
    pub(crate) unix_socket_ports: BTreeMap<String, u16>,
}

impl Family {
    /// Creates a family of one process.
    pub(crate) fn new() -> Self {
        // The test leads its own process group. Its parent has pid 2, and is not in the table.
        let by_pid = [(FIRST_PID, ProcessEntry::new(FIRST_PID - 1, FIRST_PID))].into();
        Self { by_pid, spawn_count: 0, running: 0, round: Round::default(), unix_socket_ports: BTreeMap::new() }
    }

    /// Returns the number of children that run.
    pub(crate) fn running(&self) -> usize {
        self.running
    }

    /// Whether a child was ever started.
    pub(crate) fn has_spawned(&self) -> bool {
        self.spawn_count > 0
    }

    fn entry(&mut self, pid: u32) -> SyscallResult<&mut ProcessEntry> {
        Ok(self.by_pid.get_mut(&pid).ok_or(Errno::NoProcess)?)
    }

    /// Returns the parent and the group of a process.
    pub(crate) fn parent_and_group(&mut self, pid: u32) -> SyscallResult<[u32; 2]> {
        self.entry(pid).map(|entry| [entry.parent, entry.group])
    }

    /// Moves a process to a group that exists, or to a new one with its own pid.
    pub(crate) fn set_group(&mut self, pid: u32, group: u32) -> SyscallResult {
        let exists = group == pid || self.by_pid.values().any(|entry| entry.group == group);
        if !exists {
            return Err(Errno::NotPermitted.into());
        }
        self.entry(pid)?.group = group;
        Ok(())
    }

    /// Sets the signal that a process gets when its parent ends.
    pub(crate) fn set_orphan_signal(&mut self, pid: u32, signal: u8) -> SyscallResult {
        self.entry(pid)?.orphan_signal = signal;
        Ok(())
    }

    /// Adds a child, which runs from the next round on. Returns its pid.
    pub(crate) fn spawn(&mut self, parent: u32, program: usize, arguments: Arguments, descriptors: Descriptors) -> u32 {
        self.spawn_count += 1;
        self.running += 1;
        let pid = FIRST_PID + self.spawn_count;
        self.by_pid.insert(pid, ProcessEntry::new(parent, self.by_pid[&parent].group));
        self.round.spawns.push(Spawn { pid, program, arguments, descriptors });
        pid
    }

    /// Records the exit of a child, and notifies its parent and its own children.
    pub(crate) fn exited(&mut self, pid: u32, code: u32) {
        let child = self.by_pid.get_mut(&pid).expect("a child is known until its parent has its status");
        assert_eq!(child.status, None, "a child ends once");

        // A process that a signal kills exits with 128 plus the number of that signal.
        let fatal_signal = child.last_signal.map(u32::from).filter(|signal| code == 128 + signal);
        child.status = Some(fatal_signal.unwrap_or(code << 8));
        child.exit_writer = None;

        let parent_pid = child.parent;
        if let Some(parent) = self.by_pid.get_mut(&parent_pid) {
            parent.send(SIGCHLD);
        }
        for orphan in self.by_pid.values_mut().filter(|entry| entry.parent == pid) {
            orphan.parent = INIT;
            orphan.send(orphan.orphan_signal);
        }

        // `init` reaps its children at once.
        self.by_pid.retain(|_, entry| entry.parent != INIT || entry.status.is_none());
        self.running -= 1;
        self.note_progress();
    }

    /// Returns the processes that the argument `pid` of `kill` or `waitpid` selects.
    ///
    /// 7 selects process 7, and -7 the group 7. 0 selects the group of the caller, and -1 all other processes.
    fn selected(&mut self, caller: u32, selector: i32) -> impl Iterator<Item = (u32, &mut ProcessEntry)> {
        let group = if selector == 0 { self.by_pid[&caller].group } else { selector.unsigned_abs() };
        self.by_pid.iter_mut().map(|(pid, entry)| (*pid, entry)).filter(move |(pid, entry)| match selector {
            1.. => *pid == selector.unsigned_abs(),
            -1 => *pid != caller,
            _ => entry.group == group,
        })
    }

    fn children(&mut self, caller: u32, selector: i32) -> impl Iterator<Item = (u32, &mut ProcessEntry)> {
        self.selected(caller, selector).filter(move |(_, entry)| entry.parent == caller)
    }

    /// Returns a pipe that is readable when a child has ended.
    pub(crate) fn exit_pipe(&mut self, caller: u32, selector: i32) -> SyscallResult<Descriptor> {
        let (_, child) = self.children(caller, selector).next().ok_or(Errno::NoChild)?;
        Ok(Descriptor::Pipe(Arc::clone(&child.exit_reader)))
    }

    /// Returns the pid of a selected child that has ended. Fails with `EAGAIN` if all still run.
    pub(crate) fn exited_child(&mut self, caller: u32, selector: i32) -> SyscallResult<u32> {
        // The children that have ended come first.
        let first = self.children(caller, selector).min_by_key(|(_, child)| child.status.is_none());
        let (pid, child) = first.ok_or(Errno::NoChild)?;
        if child.status.is_some() { Ok(pid) } else { Err(Errno::Again.into()) }
    }

    /// Returns the status of such a child, and removes it from the table, as `waitpid` does.
    pub(crate) fn reap(&mut self, caller: u32, selector: i32) -> SyscallResult<u32> {
        let pid = self.exited_child(caller, selector)?;
        Ok(self.by_pid.remove(&pid).and_then(|child| child.status).expect("it has ended"))
    }

    /// Sends a signal to the selected processes, as `kill` does. The signal 0 only asks whether one exists.
    ///
    /// If the caller selects itself, its own runtime handles the signal.
    pub(crate) fn signal(&mut self, caller: u32, selector: i32, signal: u8) -> SyscallResult {
        let mut result = Err(Errno::NoProcess.into());
        for (pid, entry) in self.selected(caller, selector) {
            if pid == caller {
                entry.last_signal = Some(signal);
            } else {
                entry.send(signal);
            }
            result = Ok(());
        }
        result
    }

    /// Takes the signals that a process has not seen yet.
    pub(crate) fn take_signals(&mut self, pid: u32) -> Vec<u8> {
        self.by_pid.get_mut(&pid).map_or(Vec::new(), |entry| std::mem::take(&mut entry.pending))
    }

    /// Notes that a process has started, or has left its wait.
    pub(crate) fn note_progress(&mut self) {
        self.round.has_progress = true;
    }

    /// Notes that a process waits, at most until a time.
    pub(crate) fn note_wait(&mut self, until: Nanos) {
        self.round.until = self.round.until.min(until);
    }

    /// Ends a round, and begins the next one.
    pub(crate) fn end_round(&mut self) -> Round {
        std::mem::replace(&mut self.round, Round { until: NEVER, ..Round::default() })
    }
}
