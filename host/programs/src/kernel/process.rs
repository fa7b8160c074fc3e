//! A running program: its clock, random numbers, files and output.

use crate::calls::Poller;
use crate::chance::{Chance, Purpose};
use crate::clock::{Clock, START, Skew, WALL};
use crate::errno::{Answer, Errno, Stop};
use crate::files::{Descriptor, Descriptors, Disk, Files, InodeId, Kept, NameChange, Place, event};
use crate::kernel::family::{FIRST, Family, Rest};
use crate::kernel::machine::Machine;
use crate::kernel::machine::{SIGKILL, SIGTERM};
use crate::net::tcp::LOCALHOST;
use crate::net::{Network, Stack};
use crate::schedule::failpoints::Rests;
use crate::schedule::interrupt::Interrupter;
use crate::schedule::threads::Threads;
use crate::schedule::work::Work;
use crate::schedule::{Order, Schedule};
use crate::{Ending, Settings};
use raftbox_course::Watcher;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::Sender;

/// The time by which `sched_yield` moves the clock, in nanoseconds. A program that waits in a loop needs few rounds then.
const YIELD: u64 = 20_000;
/// The most bytes of output. A program that prints more is ended.
const OUTPUT_BYTES_MAX: usize = 64 << 20;

/// The reaction of a program to SIGTERM.
#[derive(Clone, Copy, Debug)]
pub(crate) enum OnSigterm {
    Exit,
    Ignore,
    /// It wants a byte in the pipe with this descriptor.
    Write(u32),
}

/// Everything that a program can reach.
pub(crate) struct Process {
    pub(crate) memory: Option<wasmtime::Memory>,
    pub(crate) clock: Clock,
    schedule: Schedule,
    seed: u64,
    random: Chance,
    order: Chance,
    /// The numbers of `math/rand` and of `select`.
    streams: [Chance; 2],
    /// Whether reads of the date do not move the clock. Loggers in Rust read it, and timers do not.
    pub(crate) has_free_date: bool,
    pub(crate) interrupter: Interrupter,
    pub(crate) rests: Rests,
    /// Whether the next read of the clock is due to an interruption, and so takes no time.
    pub(crate) is_switching: bool,
    pub(crate) files: Files,
    pub(crate) descriptors: Descriptors,
    pub(crate) poller: Poller,
    /// The arguments, each with a final 0.
    pub(crate) args: Vec<Vec<u8>>,
    /// The environment as `NAME=VALUE`, each with a final 0.
    pub(crate) environment: Vec<Vec<u8>>,
    pub(crate) output: Vec<u8>,
    /// Gets the output while the program runs.
    listener: Option<Sender<Vec<u8>>>,
    /// The files that the program has written, if they are wanted.
    pub(crate) kept: Option<Kept>,
    /// The unsupported calls that were reported.
    pub(crate) unsupported: BTreeSet<String>,
    pub(crate) ending: Option<Ending>,
    /// The rights of the next file or folder that the program creates, if it says so.
    pub(crate) create_mode: Option<u16>,
    /// Whether the program sees what release 0.1.1 showed it.
    pub(crate) is_released_0_1_1: bool,
    /// Whether the program gets Linux's numbers of errors instead of those of WASI.
    pub(crate) is_as_linux: bool,
    /// Whether the clock fails now, so that the program ends itself and prints its stacks.
    pub(crate) is_ending: bool,
    pub(crate) work: Work,
    /// The virtual time at which the program is ended.
    deadline: u64,
    /// Whether the user ends the run.
    ends: Option<&'static AtomicBool>,
    /// The machine of the program, if it runs in a cluster.
    pub(crate) machine: Option<Box<dyn Machine>>,
    /// The sockets of a program without a cluster.
    loopback: Stack,
    pub(crate) on_sigterm: OnSigterm,
    /// The pipe that wants a byte for each other signal.
    pub(crate) on_signals: Option<u32>,
    pub(crate) pid: u32,
    /// The number of its program among those of the test, which has 0 itself.
    pub(crate) program: u64,
    pub(crate) family: Family,
    pub(crate) rest: Rest,
    /// Judges the Raft of a course.
    pub(crate) watcher: Box<Watcher>,
    /// The server of that Raft whose goroutine prints next.
    pub(crate) printer: Option<u64>,
    pub(crate) threads: Box<Threads>,
    /// Whether the output already says how the host has ended it.
    pub(crate) is_explained: bool,
}

impl Process {
    /// Creates a program that has not started yet.
    pub(crate) fn new(settings: &Settings, seed: u64, schedule: Schedule) -> Answer<Self> {
        Ok(Self::with_files(settings, seed, schedule, settings.files()?))
    }

    /// Creates a process that never runs. It stands in for the real one while another thread has that.
    pub(crate) fn vacant() -> Self {
        Self::with_files(&Settings::new(String::new()), 0, Schedule::USUAL, Files::new(Disk::default(), START))
    }

    fn with_files(settings: &Settings, seed: u64, schedule: Schedule, files: Files) -> Self {
        let terminated = |text: &str| [text.as_bytes(), b"\0"].concat();
        let environment = settings.environment.iter().map(|(name, value)| terminated(&format!("{name}={value}")));
        Self {
            memory: None,
            clock: Clock::new(START, Skew::default(), seed),
            schedule,
            seed,
            streams: Self::streams(seed),
            has_free_date: false,
            random: Chance::new(seed, Purpose::Program),
            order: Chance::new(seed, Purpose::Order),
            interrupter: Interrupter::new(&settings.interrupt, (schedule.interrupt, schedule.late), seed),
            rests: Rests::new(),
            files,
            descriptors: Descriptors::new(),
            poller: Poller::default(),
            args: settings.args.iter().map(|arg| terminated(arg)).collect(),
            environment: environment.collect(),
            output: Vec::new(),
            listener: settings.listener.clone(),
            kept: settings.keeps_files.map(Kept::new),
            unsupported: BTreeSet::new(),
            ending: None,
            create_mode: None,
            is_released_0_1_1: settings.is_released_0_1_1,
            is_as_linux: false,
            is_ending: false,
            is_switching: false,
            work: Work::new(settings.work),
            deadline: START.saturating_add(settings.timeout),
            ends: settings.ends,
            machine: None,
            loopback: Stack::new(LOCALHOST, 1),
            on_sigterm: OnSigterm::Exit,
            on_signals: None,
            pid: FIRST,
            program: 0,
            family: Family::default(),
            rest: Rest::default(),
            watcher: Box::new(Watcher::new(settings.watch.clone())),
            printer: None,
            threads: Box::default(),
            is_explained: false,
        }
    }

    /// Exchanges all that the processes of a test share.
    pub(crate) fn swap_machine(&mut self, other: &mut Self) {
        macro_rules! swap {
            ($($field:ident)+) => { $(std::mem::swap(&mut self.$field, &mut other.$field);)+ };
        }
        swap!(clock interrupter files output listener kept unsupported loopback family watcher);
    }

    /// Lets it sleep as the test does.
    pub(crate) fn adopt(&mut self, settings: &Settings, schedule: Schedule) {
        (self.deadline, self.schedule) = (START.saturating_add(settings.timeout), schedule);
    }

    /// Returns the bits that tell its goroutines and addresses from those of other processes.
    pub(crate) fn mark(&self) -> u64 {
        u64::from(self.pid - FIRST) << 40
    }

    /// Returns a call site with the bits of its program.
    pub(crate) fn site(&self, site: u64) -> u64 {
        self.program << 48 | site
    }

    /// Returns the microseconds since the start of a test.
    pub(crate) fn micros(&self) -> u64 {
        (self.clock.now - START) / 1_000
    }

    fn streams(seed: u64) -> [Chance; 2] {
        [Purpose::User, Purpose::Select].map(|purpose| Chance::new(seed, purpose))
    }

    /// Returns the seed of its choices.
    pub(crate) fn seed(&self) -> u64 {
        self.seed
    }

    /// Makes the remaining choices with another seed.
    fn reseed(&mut self, seed: u64) {
        [self.random, self.order] = [Purpose::Program, Purpose::Order].map(|purpose| Chance::new(seed, purpose));
        (self.seed, self.streams) = (seed, Self::streams(seed));
        self.clock.reseed(seed);
        self.interrupter.reseed(seed);
    }

    /// Returns the next number of a stream of Go. Each stream after the first two has a single number.
    pub(crate) fn draw(&mut self, stream: u64) -> u64 {
        match usize::try_from(stream).ok().and_then(|place| self.streams.get_mut(place)) {
            Some(chance) => chance.number(),
            None => Chance::keyed(self.seed, Purpose::Maps, [stream, 0, 0]).number(),
        }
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

    /// Looks at a clock, which moves it.
    pub(crate) fn read_clock(&mut self, clock: u32) -> u64 {
        if let Some(now) = (self.has_free_date && clock == WALL).then(|| self.clock.peek(false)).flatten() {
            return self.clock.skew.shown(clock, now);
        }
        let now =
            if std::mem::take(&mut self.is_switching) { self.clock.now } else { self.clock.read(self.schedule.look) };
        self.clock.skew.shown(clock, now)
    }

    /// Whether the next read of the monotonic clock can show this time.
    pub(crate) fn may_be_due(&self, time: u64) -> bool {
        time <= self.clock.now.saturating_add(self.schedule.look)
    }

    /// Returns the date that the clock of the program shows, without a look at it. Files have this time.
    pub(crate) fn date(&self) -> u64 {
        if self.is_released_0_1_1 { self.clock.now } else { self.clock.skew.shown(0, self.clock.now) }
    }

    /// Lets the time of a `sched_yield` pass.
    pub(crate) fn yield_now(&mut self) {
        self.clock.now += YIELD;
    }

    /// Sleeps until a time. Nothing else can happen, so the clock jumps.
    pub(crate) fn sleep(&mut self, until: u64) -> Answer {
        if until == u64::MAX {
            return Err(Stop::Ended(Ending::Deadlock));
        }
        if until > self.deadline {
            return Err(Stop::Ended(Ending::Timeout));
        }
        self.clock.sleep(until, self.schedule.oversleep);
        Ok(())
    }

    /// Writes to a file, and to the disk of the machine.
    pub(crate) fn write(&mut self, inode: InodeId, at: u64, bytes: &[u8]) -> Answer<usize> {
        let count = match &mut self.machine {
            Some(machine) => machine.write(&mut self.files, inode, at, bytes, &mut self.clock)?,
            None => bytes.len(),
        };
        self.kept.iter_mut().for_each(|kept| kept.written(inode));
        self.files.report(inode, event::MODIFY);
        self.files.write(inode, at, &bytes[..count], self.date()).map(|()| count)
    }

    /// Writes back a part of a dirty page. It is in the cache already, so only a sync can fail.
    pub(crate) fn write_page(&mut self, inode: InodeId, at: u64, bytes: &[u8]) -> Answer {
        if let Some(machine) = &mut self.machine {
            machine.write_page(&mut self.files, inode, at, bytes)?;
        }
        self.kept.iter_mut().for_each(|kept| kept.written(inode));
        self.files.write(inode, at, bytes, self.date())
    }

    /// Sets the length of a file, also on the disk of the machine.
    pub(crate) fn resize(&mut self, inode: InodeId, len: u64) -> Answer {
        if let Some(machine) = &mut self.machine {
            machine.resize(&mut self.files, inode, len)?;
        }
        self.kept.iter_mut().for_each(|kept| kept.written(inode));
        self.files.resize(inode, len, self.date())
    }

    /// The program asks to replace or to remove a name.
    pub(crate) fn begin_rename(&mut self) -> Answer {
        self.machine.as_mut().map_or(Ok(()), |machine| machine.begin_rename(&mut self.clock))
    }

    fn renamed(&mut self, change: impl FnOnce() -> NameChange) -> Answer {
        match &mut self.machine {
            Some(machine) => machine.renamed(&mut self.files, change()),
            None => Ok(()),
        }
    }

    /// Creates an empty file.
    pub(crate) fn create_file(&mut self, place: &Place) -> Answer<InodeId> {
        let inode = self.files.create_file(place, self.date())?;
        let path = self.files.path_of(place);
        self.renamed(|| NameChange::File(path, 0))?;
        Ok(inode)
    }

    /// Creates a folder.
    pub(crate) fn create_folder(&mut self, place: &Place) -> Answer<InodeId> {
        let inode = self.files.create_folder(place, self.date())?;
        let path = self.files.path_of(place);
        self.renamed(|| NameChange::Folder(path))?;
        Ok(inode)
    }

    /// Sets the rights of a file or a folder, one of whose names is `place`.
    pub(crate) fn set_mode(&mut self, inode: InodeId, place: Option<&Place>, mode: u16) -> Answer {
        if self.files.inode(inode).mode == mode {
            return Ok(());
        }
        self.files.set_mode(inode, mode);
        if self.machine.is_none() {
            return Ok(());
        }
        let path = place.map(|place| self.files.path_of(place)).or_else(|| self.files.path_to(inode));
        path.map_or(Ok(()), |path| self.renamed(|| NameChange::Mode(path, mode)))
    }

    /// Creates a symbolic link.
    pub(crate) fn create_link(&mut self, place: &Place, target: &str) -> Answer {
        self.files.create_link(place, target, self.date())?;
        let path = self.files.path_of(place);
        self.renamed(|| NameChange::Link(path, target.to_owned()))
    }

    /// Gives a file a second name.
    pub(crate) fn create_name(&mut self, old: &Place, new: &Place) -> Answer {
        self.files.create_name(old, new, self.date())?;
        let paths = (self.files.path_of(old), self.files.path_of(new));
        self.renamed(|| NameChange::Name(paths.0, paths.1))
    }

    /// Removes a name. `is_folder` says whether it must be the name of a folder.
    pub(crate) fn remove(&mut self, place: &Place, is_folder: bool) -> Answer {
        self.kept.iter_mut().for_each(|kept| kept.remove(&mut self.files, place));
        self.files.remove(place, is_folder, self.date())?;
        let path = self.files.path_of(place);
        self.renamed(|| NameChange::Remove(path, is_folder))
    }

    /// Replaces a name.
    pub(crate) fn rename(&mut self, old: &Place, new: &Place) -> Answer {
        let old_path = self.files.path_of(old);
        self.files.rename(old, new, self.date())?;
        let new_path = self.files.path_of(new);
        self.renamed(|| NameChange::Move(old_path, new_path))
    }

    /// Begins to make a file durable. Returns the number of the answer, or `None` if it is done.
    pub(crate) fn sync(&mut self, inode: InodeId) -> Answer<Option<u64>> {
        match &mut self.machine {
            Some(machine) => machine.sync(&mut self.files, inode, &mut self.clock),
            None => Ok(None),
        }
    }

    /// Gives the turn back to the cluster, until a time or the next input.
    pub(crate) fn suspend(&mut self, until: u64) -> Answer {
        match &mut self.machine {
            Some(machine) => machine.suspend(self.clock.now, until, std::mem::take(&mut self.output)),
            None => Ok(()),
        }
    }

    /// Processes the inputs from the cluster at the start of a turn.
    pub(crate) fn resume(&mut self, until: u64) -> Answer {
        let Some(machine) = &mut self.machine else { return Ok(()) };
        let now = machine.resume(&mut self.clock)?;
        if now >= until {
            self.clock.sleep(until, self.schedule.oversleep);
        }
        self.clock.now = self.clock.now.max(now);
        let (seed, signal) = (machine.take_seed(), machine.take_signal());
        seed.into_iter().for_each(|seed| self.reseed(seed));
        signal.map_or(Ok(()), |signal| self.deliver(signal))
    }

    /// Delivers a signal.
    pub(crate) fn deliver(&mut self, signal: u8) -> Answer {
        let reaction = match signal {
            SIGTERM => self.on_sigterm,
            SIGKILL => OnSigterm::Exit,
            _ => self.on_signals.map_or(OnSigterm::Exit, OnSigterm::Write),
        };
        match reaction {
            OnSigterm::Exit => return Err(Stop::Exit(128 + u32::from(signal))),
            OnSigterm::Ignore => {}
            OnSigterm::Write(fd) => {
                if let Ok(Descriptor::Pipe(end)) = self.descriptors.get(fd) {
                    // If the pipe is full, the program has a signal to read already.
                    drop(end.write(&[signal]));
                }
            }
        }
        Ok(())
    }

    /// Fills a buffer with random bytes.
    pub(crate) fn fill(&mut self, room: &mut [u8]) {
        self.random.fill(room);
    }

    /// Chooses which of the ready goroutines changes places with the newest one. 0 is the newest one itself.
    pub(crate) fn reorder(&mut self, ready: u32) -> u32 {
        match self.schedule.order {
            Order::Queue => 0,
            Order::Shuffled => {
                u32::try_from(self.order.below(u64::from(ready) + 1)).expect("it is not above a number of 32 bits")
            }
        }
    }

    /// Prints bytes of the program.
    pub(crate) fn print(&mut self, bytes: &[u8]) -> Answer {
        if let Some(machine) = &mut self.machine
            && machine.print(bytes)?
        {
            return Ok(());
        }
        if self.output.len() + bytes.len() > OUTPUT_BYTES_MAX {
            return Err(Stop::Ended(Ending::Output));
        }
        let (at, server) = (self.micros(), self.printer.take().map(|server| (self.pid, server)));
        self.watcher.printed(at, server, bytes);
        self.add_output(bytes);
        Ok(())
    }

    fn add_output(&mut self, bytes: &[u8]) {
        self.output.extend_from_slice(bytes);
        // The listener may have gone, which changes no run.
        self.listener.iter().for_each(|listener| drop(listener.send(bytes.to_vec())));
    }

    /// Prints a line of the host, on a line of its own.
    pub(crate) fn say(&mut self, line: &str) {
        if !self.output.is_empty() && !self.output.ends_with(b"\n") {
            self.add_output(b"\n");
        }
        self.add_output(format!("raftbox: {line}\n").as_bytes());
    }

    /// Reports a call that the host does not support. The call fails.
    pub(crate) fn refuse(&mut self, name: &str, test: Option<&str>) -> Answer {
        if self.unsupported.insert(name.to_owned()) {
            let place = test.map(|test| format!(" in {test}")).unwrap_or_default();
            self.say(&format!("the program calls {name}{place}, which raftbox does not support; the call fails"));
        }
        Err(Errno::NotSupported.into())
    }
}
