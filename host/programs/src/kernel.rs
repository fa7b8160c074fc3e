//! All that the processes of a machine share. Only a test has several processes.
//!
//! | file | contents |
//! |---|---|
//! | `filesystem` | changes of files |
//! | `sharing` | copies of descriptors |
//! | `console` | the output |
//! | `family` | the table of processes |
//! | `executables` | the programs that a test can start |
//! | `failpoints` | the failpoints of gofail |
//! | `machine` | the interface to a cluster |
//! | `monitor` | the interface to a caller that follows a test |

mod console;
pub(crate) mod executables;
mod failpoints;
pub(crate) mod family;
mod filesystem;
pub(crate) mod machine;
mod monitor;
mod sharing;

pub use failpoints::has_failpoints;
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
use crate::schedule::interrupt::Interrupter;
use crate::settings::Settings;
use console::Console;
use family::Family;
use machine::Machine;
use raftbox_check::facts::RaftFacts;
use raftbox_event::Micros;
use raftbox_observe::host_line::HostLine;
use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

/// The time by which `sched_yield` moves the clock. So a loop that yields until a deadline needs few iterations.
const YIELD: Nanos = Nanos::from_micros(20);

pub(crate) struct Kernel {
    pub(crate) clock: Clock,
    pub(crate) schedule: Schedule,
    pub(crate) unusual: Unusual,
    pub(crate) interrupter: Interrupter,
    /// The time of the next draw of each failpoint.
    cooldowns: BTreeMap<u32, Nanos>,
    pub(crate) files: Files,
    /// The files that the programs have written, if they are wanted.
    pub(crate) captured_files: Option<CapturedFiles>,
    pub(crate) console: Console,
    /// The places of the paused loops of a test.
    pub(crate) loops: BTreeSet<String>,
    /// The facts of the Raft nodes of a test. A cluster has them in its events. `None` if they are not wanted.
    pub(crate) facts: Option<RaftFacts>,
    pub(crate) family: Family,
    pub(crate) executables: executables::Executables,
    /// The disk and the network, in a cluster.
    pub(crate) machine: Option<Box<dyn Machine>>,
    /// The sockets, without a cluster.
    loopback: Stack,
    shared_sockets: sharing::Sockets,
    pub(crate) monitor: Option<Box<dyn Monitor>>,
    /// The virtual time at which a test is ended.
    deadline: Nanos,
    /// Whether the user ends the run.
    ends: Option<&'static AtomicBool>,
    /// The old behaviours that a saved run needs.
    pub(crate) quirks: Quirks,
}

impl Kernel {
    pub(crate) fn new(settings: &Settings, seed: u64, schedule: Schedule) -> SyscallResult<Self> {
        let quirks = settings.quirks();
        let schedule = if quirks.guesses_waiting_loops { schedule.with_guessed_loops() } else { schedule };
        let schedule = Schedule { vary: quirks.supported_variations(schedule.vary), ..schedule };
        let (unusual, mut loopback) = (Unusual::new(seed, schedule.vary), Stack::new(LOCALHOST, 1));
        (loopback.tcp.freed.unusual, loopback.udp.freed.unusual) = (unusual.clone(), unusual.clone());
        Ok(Self {
            clock: Clock::new(START, Skew::of_date(schedule.date_offset()), seed),
            schedule,
            unusual,
            interrupter: Interrupter::new(&settings.interrupt, schedule.interrupt, Nanos::new(schedule.late), seed),
            cooldowns: BTreeMap::new(),
            files: settings.files(&quirks)?,
            captured_files: settings.keeps_files.map(CapturedFiles::new),
            console: Console::new(settings.listener.clone()),
            loops: BTreeSet::new(),
            facts: (!quirks.no_facts && !settings.ignores_facts).then(RaftFacts::default),
            family: Family::new(),
            executables: executables::Executables::default(),
            machine: None,
            loopback,
            shared_sockets: sharing::Sockets::default(),
            monitor: None,
            deadline: START.saturating_add(Nanos::new(settings.timeout)),
            ends: settings.ends,
            quirks,
        })
    }

    /// Returns the machine to the cluster that has provided it.
    pub(crate) fn take_machine<M: Machine>(&mut self) -> Box<M> {
        let machine: Box<dyn Any> = self.machine.take().expect("a program in a cluster keeps its machine");
        machine.downcast().expect("a cluster gets its own machine back")
    }

    /// Returns the microseconds since the start of a test.
    fn micros(&self) -> Micros {
        (self.clock.now - START).as_micros()
    }

    /// Returns the sockets of the machine, and its clock.
    pub(crate) fn network(&mut self) -> (&mut dyn Network, &mut Clock) {
        match &mut self.machine {
            Some(machine) => (machine.network(), &mut self.clock),
            None => (&mut self.loopback, &mut self.clock),
        }
    }

    /// Whether the user has ended the run.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.ends.is_some_and(|ends| ends.load(Ordering::Relaxed))
    }

    /// Returns the true time after a read of the clock, which moves it.
    pub(crate) fn read_clock(&mut self) -> Nanos {
        self.clock.read_within_budget(Nanos::new(self.schedule.look), Nanos::new(self.schedule.busy_look))
    }

    /// Whether the next read of the monotonic clock can show this time.
    pub(crate) fn may_be_due(&self, time: Nanos) -> bool {
        time <= self.clock.now.saturating_add(Nanos::new(self.schedule.look))
    }

    /// Returns the date that the clock of the program shows, and does not move the clock. Files have this time.
    pub(crate) fn date(&self) -> Nanos {
        if self.quirks.file_times_ignore_skew { self.clock.now } else { self.clock.skew.reading(WALL, self.clock.now) }
    }

    pub(crate) fn schedule(&self) -> &Schedule {
        &self.schedule
    }

    /// Reports the place of a loop that is paused. In a cluster that is a line of the machine, so a replay has it too.
    pub(crate) fn warn_of_loop(&mut self, place: String) -> SyscallResult {
        match &mut self.machine {
            Some(machine) => machine.say(&HostLine::Loop(&place).to_string())?,
            None => drop(self.loops.insert(place)),
        }
        Ok(())
    }

    /// Lets the time of a `sched_yield` pass.
    pub(crate) fn yield_now(&mut self) {
        self.clock.now += YIELD;
    }

    /// Sleeps until a time. Nothing else can happen, so the clock jumps.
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

    /// Begins a turn in a cluster, after a wait until a time at most. Returns the seed for the remaining choices, if there is a new one.
    pub(crate) fn resume(&mut self, until: Nanos) -> SyscallResult<Option<u64>> {
        let machine = self.machine.as_mut().expect("only a cluster has turns");
        let now = machine.resume(&mut self.clock)?;
        if now >= until {
            self.clock.sleep(until, Nanos::new(self.schedule.oversleep));
        }
        self.clock.now = self.clock.now.max(now);
        if let Some([old, new]) = machine.take_hosts_change() {
            self.files.replace_provided("/etc/hosts", &old, &new, self.clock.now);
        }
        Ok(machine.take_seed().inspect(|seed| {
            self.clock.reseed(*seed);
            self.interrupter.reseed(*seed);
        }))
    }

    /// Whether a read or a write of a descriptor returns at once.
    pub(crate) fn is_ready(&mut self, descriptors: &mut Descriptors, Interest { fd, writes }: Interest) -> bool {
        match descriptors.get(fd) {
            Ok(Descriptor::Pipe(end)) => end.is_ready(writes),
            Ok(Descriptor::Socket(socket)) => self.network().0.is_ready(*socket, writes),
            Ok(Descriptor::Sync(number)) => self.is_synced(*number),
            _ => true,
        }
    }

    /// Prints bytes of a process.
    pub(crate) fn print(&mut self, pid: u32, bytes: &[u8]) -> SyscallResult {
        if let Some(machine) = &mut self.machine
            && machine.print(bytes)?
        {
            return Ok(());
        }
        self.console.print(bytes)?;
        let now = self.micros();
        self.monitor.iter_mut().for_each(|monitor| monitor.printed(now, pid, bytes));
        Ok(())
    }

    /// Records a fact of a Raft node in a process.
    pub(crate) fn fact(&mut self, pid: u32, text: &str) {
        let now = self.micros();
        match (&mut self.facts, &mut self.machine) {
            (Some(_), Some(machine)) => machine.fact(text),
            (Some(facts), None) => facts.add(now, pid, text),
            (None, _) => {}
        }
    }

    /// Passes a report of a process to the monitor, and returns its answer. Without a monitor, that is yes.
    pub(crate) fn report(&mut self, pid: u32, report: &[u8], attachment: &[u8]) -> SyscallResult<bool> {
        let now = self.micros();
        let Some(monitor) = &mut self.monitor else { return Ok(true) };
        let answer = monitor.report(now, pid, report, attachment);
        if monitor.stops() { Err(SyscallError::Ended(Ending::WrongStep)) } else { Ok(answer) }
    }
}
