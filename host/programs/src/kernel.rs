//! The state that the processes of a machine share: clock, files, sockets and output.
//!
//! A system call reaches the [`Kernel`] through its process. The kernel works in one of two modes:
//!
//! | | a test | a node of a cluster |
//! |---|---|---|
//! | `machine` | `None` | the link to the simulator |
//! | processes | the test and its children | one, or the built-in client with a helper module, its *companion* |
//! | files | in memory | also on a simulated disk |
//! | sockets | reach only this machine | reach the other machines |
//! | a wait | `sleep` lets the clock jump | `suspend` ends the node's *turn*, and `resume` begins the next one |
//! | output | stays here until the end | becomes events of the run |
//!
//! | file | contents |
//! |---|---|
//! | `filesystem` | changes of files |
//! | `sharing` | copies of descriptors |
//! | `console` | the output |
//! | `limits` | the limits that a real machine does not have |
//! | `family` | the table of processes |
//! | `executables` | the programs that a test can start |
//! | `failpoints` | the lines that a Go program has marked for faults, with etcd's tool gofail |
//! | `machine` | the interface to a cluster |
//! | `monitor` | the interface to host code that receives the reports of a running test, and can stop it |

mod console;
pub(crate) mod executables;
mod failpoints;
pub(crate) mod family;
mod filesystem;
mod limits;
pub(crate) mod machine;
mod monitor;
mod sharing;

pub use failpoints::has_failpoints;
pub use limits::Refusal;
pub use monitor::Monitor;

use crate::clock::{Clock, NEVER, START, Skew, WALL};
use crate::compat::Quirks;
use crate::ending::Ending;
use crate::errno::{SyscallError, SyscallResult};
use crate::files::{CapturedFiles, Descriptor, Descriptors, Files, Interest};
use crate::nanos::Nanos;
use crate::net::tcp::LOCALHOST;
use crate::net::{Network, Stack};
use crate::random::unusual::Unusual;
use crate::schedule::Schedule;
use crate::schedule::interrupt::{Interrupter, Sites};
use crate::settings::Settings;
use console::Console;
use family::Family;
use limits::Limits;
use machine::{HostsChange, Machine};
use raftbox_check::facts::RaftFacts;
use raftbox_event::Micros;
use raftbox_observe::host_line::{HostLine, MachineLimit};
use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

/// The time by which `sched_yield` moves the clock. So a loop that yields until a deadline needs few iterations.
const YIELD_DURATION: Nanos = Nanos::from_micros(20);
/// The machine of a test never restarts.
const FIRST_BOOT: u32 = 1;

pub(crate) struct Kernel {
    pub(crate) clock: Clock,
    /// The timing of this run, such as the steps of the clock.
    pub(crate) schedule: Schedule,
    /// Draws the legal but rare behaviours of this run, such as a reused port.
    pub(crate) unusual: Unusual,
    /// Decides where goroutines and threads are preempted.
    pub(crate) interrupter: Interrupter,
    /// For each failpoint, the earliest time at which the seed decides again whether it fires.
    failpoint_cooldowns: BTreeMap<u32, Nanos>,

    pub(crate) files: Files,
    /// The files that the programs have written, if they are wanted.
    pub(crate) captured_files: Option<CapturedFiles>,
    pub(crate) console: Console,
    pub(crate) limits: Limits,
    /// The output of a companion, until the main program of its machine prints it.
    pub(crate) companion_output: Vec<u8>,
    /// The source lines of a test's busy loops that raftbox has paused, so that time could pass.
    pub(crate) paused_loops: BTreeSet<String>,
    /// The *facts* of a test: reports of its Raft nodes on their state. `None` if facts are not wanted.
    /// It stays empty in a cluster, which has the facts in its events.
    pub(crate) facts: Option<RaftFacts>,

    /// The table of processes.
    pub(crate) family: Family,
    pub(crate) executables: executables::Executables,
    /// The disk and the network, in a cluster.
    pub(crate) machine: Option<Box<dyn Machine>>,
    /// The sockets, without a cluster.
    loopback: Stack,
    shared_sockets: sharing::SharedSockets,

    /// The caller's observer of a test, which gets its output and its reports.
    pub(crate) monitor: Option<Box<dyn Monitor>>,
    /// The virtual time at which a test is ended.
    deadline: Nanos,
    /// The flag by which the user cancels the run.
    cancel_flag: Option<&'static AtomicBool>,
    /// The old behaviours that a saved run needs.
    pub(crate) quirks: Quirks,
}

impl Kernel {
    pub(crate) fn new(settings: &Settings, seed: u64, mut schedule: Schedule) -> SyscallResult<Self> {
        // A program that an earlier release has built gets only the schedules of that release.
        let quirks = settings.quirks();
        if quirks.guesses_waiting_loops {
            schedule = schedule.with_guessed_loops();
        }
        schedule.vary = quirks.supported_variations(schedule.vary);

        // TCP and UDP each draw whether a new socket gets a port that was just freed.
        let unusual = Unusual::new(seed, schedule.vary);
        let mut loopback = Stack::new(LOCALHOST, FIRST_BOOT);
        loopback.tcp.freed.unusual = unusual.clone();
        loopback.udp.freed.unusual = unusual.clone();

        let sites = Sites::new(quirks.keys_depend_on_names);
        let facts = if quirks.no_facts || settings.ignores_facts { None } else { Some(RaftFacts::default()) };
        Ok(Self {
            clock: Clock::new(START, Skew::of_date(schedule.date_offset()), seed),
            schedule,
            unusual,
            interrupter: Interrupter::new(
                &settings.interrupt,
                schedule.interrupt,
                Nanos::new(schedule.late),
                seed,
                sites,
            ),
            failpoint_cooldowns: BTreeMap::new(),
            files: settings.initial_files(&quirks)?,
            captured_files: settings.keeps_files.map(CapturedFiles::new),
            console: Console::new(settings.output_listener.clone()),
            limits: Limits::default(),
            companion_output: Vec::new(),
            paused_loops: BTreeSet::new(),
            facts,
            family: Family::new(),
            executables: executables::Executables::default(),
            machine: None,
            loopback,
            shared_sockets: sharing::SharedSockets::default(),
            monitor: None,
            deadline: START.saturating_add(Nanos::new(settings.timeout)),
            cancel_flag: settings.cancel_flag,
            quirks,
        })
    }

    /// Returns the machine to the cluster that has provided it.
    pub(crate) fn take_machine<M: Machine>(&mut self) -> Box<M> {
        let machine: Box<dyn Any> = self.machine.take().expect("a program in a cluster keeps its machine");
        machine.downcast().expect("a cluster gets its own machine back")
    }

    /// Returns the microseconds since the start of a test.
    fn elapsed_micros(&self) -> Micros {
        (self.clock.now - START).as_micros()
    }

    /// Returns the sockets of the machine, and its clock.
    pub(crate) fn network(&mut self) -> (&mut dyn Network, &mut Clock) {
        match &mut self.machine {
            Some(machine) => (machine.network(), &mut self.clock),
            None => (&mut self.loopback, &mut self.clock),
        }
    }

    /// Whether the user has cancelled the run.
    pub(crate) fn is_cancelled(&self) -> bool {
        self.cancel_flag.is_some_and(|flag| flag.load(Ordering::Relaxed))
    }

    /// Moves the clock by a random step, so that code seems to take time. Returns the new time, without any skew.
    ///
    /// The schedule's `look` and `busy_look` limit that step.
    pub(crate) fn read_clock(&mut self) -> Nanos {
        let max_step = Nanos::new(self.schedule.look);
        let max_step_when_busy = Nanos::new(self.schedule.busy_look);
        self.clock.read_within_budget(max_step, max_step_when_busy)
    }

    /// Whether the next read of the monotonic clock can show this time.
    pub(crate) fn may_be_due(&self, time: Nanos) -> bool {
        let max_step = Nanos::new(self.schedule.look);
        time <= self.clock.now.saturating_add(max_step)
    }

    /// Returns the date that the clock of the program shows, and does not move the clock. Files have this time.
    pub(crate) fn date(&self) -> Nanos {
        if self.quirks.file_times_ignore_skew { self.clock.now } else { self.clock.skew.reading(WALL, self.clock.now) }
    }

    pub(crate) fn schedule(&self) -> &Schedule {
        &self.schedule
    }

    /// Reports the source lines of a paused loop. In a cluster that is a printed line, so a replay has it too.
    pub(crate) fn warn_of_loop(&mut self, location: String) -> SyscallResult {
        if let Some(machine) = &mut self.machine {
            return machine.print_host_line(&HostLine::Loop(&location).to_string());
        }
        self.paused_loops.insert(location);
        Ok(())
    }

    /// Lets the time of a `sched_yield` pass.
    pub(crate) fn yield_now(&mut self) {
        self.clock.now += YIELD_DURATION;
    }

    /// Lets a test sleep until a time. All its processes wait, and no input can arrive, so the clock jumps.
    pub(crate) fn sleep(&mut self, until: Nanos) -> SyscallResult {
        if until == NEVER {
            return Err(SyscallError::Ended(Ending::Deadlock));
        }
        if until > self.deadline {
            return Err(SyscallError::Ended(Ending::Timeout));
        }
        self.clock.sleep(until, Nanos::new(self.schedule.oversleep));
        Ok(())
    }

    /// Gives the turn back to the cluster, until a time or the next input.
    pub(crate) fn suspend(&mut self, until: Nanos) -> SyscallResult {
        let machine = self.machine.as_mut().expect("only a cluster has turns");
        machine.suspend(self.clock.now, until, self.console.take())
    }

    /// Begins the turn after a call of [`Self::suspend`] with the same `until`.
    ///
    /// The simulator can give a run a new seed for its remaining choices. This returns that seed, for the process.
    pub(crate) fn resume(&mut self, until: Nanos) -> SyscallResult<Option<u64>> {
        let machine = self.machine.as_mut().expect("only a cluster has turns");
        let now = machine.resume(&mut self.clock)?;

        // A sleep that runs to its end can last a little longer. An input ends it at once.
        if now >= until {
            self.clock.sleep(until, Nanos::new(self.schedule.oversleep));
        }
        self.clock.now = self.clock.now.max(now);

        if let Some(HostsChange { old, new }) = machine.take_hosts_change() {
            self.files.replace_provided("/etc/hosts", &old, &new, self.clock.now);
        }

        let new_seed = machine.take_seed();
        if let Some(seed) = new_seed {
            self.clock.reseed(seed);
            self.interrupter.reseed(seed);
        }
        Ok(new_seed)
    }

    /// Whether a read or a write of a descriptor returns at once.
    pub(crate) fn is_ready(&mut self, descriptors: &mut Descriptors, Interest { fd, writes }: Interest) -> bool {
        match descriptors.get(fd) {
            Ok(Descriptor::Pipe(end)) => end.is_ready(writes),
            Ok(Descriptor::Socket(socket)) => {
                let (network, _clock) = self.network();
                network.is_ready(*socket, writes)
            }
            Ok(Descriptor::Sync(sync_id)) => self.is_synced(*sync_id),
            // Files and the console never wait, and a call on a bad descriptor fails at once.
            _ => true,
        }
    }

    /// Prints bytes of a process.
    pub(crate) fn print(&mut self, pid: u32, bytes: &[u8]) -> SyscallResult {
        if let Some(machine) = &mut self.machine {
            let is_recorded = machine.print(bytes)?;
            if is_recorded {
                return Ok(());
            }
        }

        if let Err(too_much) = self.console.print(bytes) {
            if !self.quirks.fewer_limits {
                self.note_limit(MachineLimit::Output);
            }
            return Err(too_much);
        }
        let now = self.elapsed_micros();
        if let Some(monitor) = &mut self.monitor {
            monitor.printed(now, pid, bytes);
        }
        Ok(())
    }

    /// Records a fact of a Raft node in a process, if facts are wanted.
    pub(crate) fn record_fact(&mut self, pid: u32, text: &str) {
        let now = self.elapsed_micros();
        let Some(facts) = &mut self.facts else { return };
        match &mut self.machine {
            Some(machine) => machine.record_fact(text),
            None => facts.add_test_fact(now, pid, text),
        }
    }

    /// Passes a report of a process to the monitor, and returns its answer, or `true` without a monitor.
    ///
    /// Only the program and the monitor know what the bytes and the answer mean. The monitor can also end the program.
    pub(crate) fn report(&mut self, pid: u32, report: &[u8], attachment: &[u8]) -> SyscallResult<bool> {
        let now = self.elapsed_micros();
        let Some(monitor) = &mut self.monitor else { return Ok(true) };
        let answer = monitor.report(now, pid, report, attachment);
        if monitor.stops() { Err(SyscallError::Ended(Ending::WrongStep)) } else { Ok(answer) }
    }
}
