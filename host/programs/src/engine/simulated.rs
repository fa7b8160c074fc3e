//! A machine in a simulated cluster. The simulator carries its datagrams, holds its disk and rings its alarm.
//!
//! The files of a running program are in memory, as in the page cache of an operating system. Each change also goes to the
//! simulated disk, where a crash can lose it.

use super::addresses::Addresses;
use super::lines::Lines;
use super::storage::Storage;
use crate::clock::{Clock, NEVER, START, Skew};
use crate::ending::Ending;
use crate::errno::{Errno, SyscallError, SyscallResult};
use crate::files::mappings::Mapping;
use crate::files::{DirectoryChange, Files, InodeId, SyncRequest};
use crate::kernel::Kernel;
use crate::kernel::machine::Machine;
use crate::nanos::Nanos;
use crate::net::tcp;
use crate::net::{Network, Stack};
use raftbox_event::{Connection, Micros, Signal};
use raftbox_observe::facts;
use raftbox_observe::roster::Roster;
use raftbox_scenario::DiskRules;
use raftbox_sim::engine::{self, Host as _};
use raftbox_sim::world::turn::Turn;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A microsecond in nanoseconds.
const MICROSECOND: i64 = 1_000;
/// The time after which a program that works gives others their turn.
const TURN: Nanos = Nanos::from_millis(1);
/// The time until a connection to an unused address fails: three unanswered ARP requests.
const NOBODY: Nanos = Nanos::from_secs(3);

/// The reason for a turn.
#[derive(Debug)]
pub(crate) enum Input {
    /// The program starts, or its alarm rings.
    Wake,
    /// A datagram of another machine arrives.
    Datagram(u32, Vec<u8>),
    /// The disk answers a sync, with success or not.
    Synced(u64, bool),
    /// The program gets a signal.
    Signal(Signal),
}

/// The data that a program and its node exchange between two turns.
#[derive(Default)]
pub(crate) struct Exchange {
    pub(crate) turn: Option<Box<Turn>>,
    pub(crate) input: Option<Input>,
}

/// An [`Exchange`] that the node can access while the program waits.
#[derive(Clone, Default)]
pub(crate) struct SharedExchange(Arc<Mutex<Exchange>>);

impl SharedExchange {
    /// Locks the exchange. The program and its node never run at the same time, so this never blocks.
    pub(crate) fn lock(&self) -> MutexGuard<'_, Exchange> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl From<engine::Stop> for SyscallError {
    fn from(stop: engine::Stop) -> Self {
        Self::Ended(match stop {
            engine::Stop::Down => Ending::Crash,
            engine::Stop::Forbidden(what) => Ending::Trap(what),
        })
    }
}

pub(crate) struct Simulated {
    exchange: SharedExchange,
    /// The current turn.
    turn: Option<Box<Turn>>,
    addresses: Addresses,
    /// The addresses that no machine has, each with the time at which connections to it fail.
    nobody: BTreeMap<u32, Nanos>,
    stack: Stack,
    /// A signal that has arrived, and that the program has not got yet.
    signal: Option<Signal>,
    storage: Storage,
    /// How far its date is ahead of the usual one, in nanoseconds.
    later: i64,
    /// The answers of the disk that the program has not taken yet.
    answers: BTreeMap<u64, bool>,
    /// The time of the alarm, as the simulator knows it.
    alarm: Option<Micros>,
    /// The time at which the turn began.
    began: Nanos,
    lines: Lines,
    /// Whether a line with `@raft` is a fact.
    reads_facts: bool,
    /// Whether that also holds inside the line of any logger.
    unwraps_facts: bool,
}

impl Simulated {
    /// Boots a machine, whose disk has the files of earlier boots.
    pub(crate) fn boot(
        mut turn: Box<Turn>,
        exchange: SharedExchange,
        addresses: Addresses,
        rules: DiskRules,
        later: i64,
        kernel: &mut Kernel,
    ) -> Self {
        let Kernel { files, clock, quirks, facts, schedule, unusual, .. } = kernel;
        let (boot, storage) = (turn.boot(), Storage::open(&mut turn, files, rules, *quirks));
        let mut stack = Stack::new(addresses.own(), boot);
        stack.tcp.cut_segments(unusual.segment_sizes());
        if quirks.keepalive_by_default {
            stack.tcp.keep_alive_by_default();
        }
        let mut machine = Self {
            exchange,
            turn: Some(turn),
            addresses,
            nobody: BTreeMap::new(),
            stack,
            signal: None,
            storage,
            later: later.saturating_add(schedule.date_offset()),
            answers: BTreeMap::new(),
            alarm: None,
            began: Nanos::ZERO,
            lines: Lines::new(!quirks.lines_need_newline),
            reads_facts: facts.is_some(),
            unwraps_facts: !quirks.only_plain_facts,
        };
        clock.now = machine.begin(clock);
        machine
    }

    fn turn(&mut self) -> &mut Turn {
        self.turn.as_deref_mut().expect("it is there during a turn")
    }

    /// Begins a turn at the time of the simulator. The clock never goes back.
    fn begin(&mut self, clock: &mut Clock) -> Nanos {
        let (steady, date) = (self.turn().steady(), self.turn().now());
        let ahead = i64::try_from(i128::from(date) - i128::from(steady)).unwrap_or_default();
        clock.skew = Skew::of_date(ahead.saturating_mul(MICROSECOND).saturating_add(self.later));
        self.began = clock.now.max(START + Nanos::from_micros(steady));
        self.began
    }

    /// Passes what the sockets have done to the simulator.
    fn flush(&mut self, now: Nanos) -> Result<(), engine::Stop> {
        for (ip, datagram) in self.stack.tcp.take_datagrams(now).into_iter().chain(self.stack.udp.take_datagrams()) {
            match self.addresses.machine_at(ip) {
                Some(to) => {
                    self.addresses.sends(to, ip, &datagram);
                    self.turn().send_datagram(to, &datagram)?;
                }
                None => drop(self.nobody.entry(ip).or_insert(now + NOBODY)),
            }
        }
        for tcp::Change { peer, port, news } in self.stack.tcp.take_changes() {
            let change = match news {
                tcp::News::Connected => Connection::Made,
                tcp::News::Failed(Errno::Refused) => Connection::Refused,
                tcp::News::Failed(Errno::TimedOut) => Connection::TimedOut,
                tcp::News::Failed(_) => Connection::Reset,
            };
            if let Some(to) = self.addresses.machine_at(peer) {
                self.turn().connection(to, port, change)?;
            }
        }
        Ok(())
    }

    /// Ends a turn: the alarm rings at `until`, or when the sockets need it.
    fn end(&mut self, now: Nanos, until: Nanos) -> Result<(), engine::Stop> {
        assert!(now >= self.began, "the clock does not run backward in a turn");
        self.flush(now)?;
        let timers = self.nobody.values().copied().chain(self.stack.tcp.next_timer());
        let next = timers.fold(until, Nanos::min);
        let alarm = (next != NEVER).then(|| next.saturating_sub(START).as_micros_ceil());
        if alarm != self.alarm {
            self.turn().wake_at(alarm.unwrap_or(Micros::MAX))?;
            self.alarm = alarm;
        }
        Ok(())
    }

    /// Records the printed lines.
    fn lines(&mut self, bytes: &[u8]) -> Result<(), engine::Stop> {
        self.lines.add(bytes).iter().try_for_each(|line| self.record(line))
    }

    /// Records a line, or the fact in it.
    fn record(&mut self, line: &[u8]) -> Result<(), engine::Stop> {
        let fact = if self.unwraps_facts {
            facts::in_line(&String::from_utf8_lossy(line))
        } else {
            facts::in_line_of_0_1_5(line)
        };
        match fact.filter(|_| self.reads_facts) {
            Some(fact) => self.turn().fact(fact.as_bytes()),
            None => self.turn().print(line)?,
        }
        Ok(())
    }

    /// The program has ended by itself. Its connections are closed, and the machine goes on.
    pub(crate) fn exit(&mut self, code: u32, printed: &[u8], now: Nanos) -> Result<(), engine::Stop> {
        self.lines(printed)?;
        if let Some(line) = self.lines.rest() {
            if self.unwraps_facts { self.record(&line) } else { self.turn().print(&line) }?;
        }
        self.stack.close_all(now);
        self.end(now, NEVER)?;
        self.turn().exit(code)
    }

    /// Takes a turn of a machine without a program.
    pub(crate) fn idle(&mut self, clock: &mut Clock) -> Result<(), engine::Stop> {
        clock.now = self.take_input(clock);
        self.end(clock.now, NEVER)
    }

    /// Takes the turn and the input from the node.
    fn take_input(&mut self, clock: &mut Clock) -> Nanos {
        let Exchange { turn, input } = std::mem::take(&mut *self.exchange.lock());
        assert!(self.turn.is_none() && turn.is_some(), "a machine gets a turn only after it has returned the last one");
        turn.iter().for_each(|turn| self.addresses.update(turn.roster()));
        self.turn = turn;
        let now = self.begin(clock);
        match input {
            Some(Input::Datagram(from, datagram)) => {
                if let Some(ip) = self.addresses.source(from, &datagram) {
                    self.stack.tcp.receive(ip, &datagram, now);
                    self.stack.udp.receive(ip, &datagram);
                }
            }
            Some(Input::Synced(number, is_done)) => {
                let is_done = self.storage.synced(running(&mut self.turn), number, is_done);
                let earlier = self.answers.insert(number, is_done);
                assert_eq!(earlier, None, "a disk answers a sync once");
            }
            Some(Input::Signal(signal)) => self.signal = Some(signal),
            Some(Input::Wake) => self.alarm = None,
            None => {}
        }
        if self.stack.tcp.next_timer().is_some_and(|timer| timer <= now) {
            self.stack.tcp.tick(now);
        }
        while let Some((ip, _)) = self.nobody.iter().find(|(_, at)| **at <= now).map(|(ip, at)| (*ip, *at)) {
            self.nobody.remove(&ip);
            self.stack.tcp.unreachable(ip, now);
        }
        now
    }

    /// Gives the turn back.
    pub(crate) fn return_turn(&mut self) {
        self.exchange.lock().turn = self.turn.take();
    }
}

/// Returns the turn of a machine that is running.
fn running(turn: &mut Option<Box<Turn>>) -> &mut Turn {
    turn.as_deref_mut().expect("it is there during a turn")
}

impl Machine for Simulated {
    fn suspend(&mut self, now: Nanos, until: Nanos, printed: Vec<u8>) -> SyscallResult {
        self.lines(&printed)?;
        self.end(now, until)?;
        self.return_turn();
        Ok(())
    }

    fn resume(&mut self, clock: &mut Clock) -> SyscallResult<Nanos> {
        Ok(self.take_input(clock))
    }

    fn is_turn_over(&self, clock: &Clock) -> bool {
        clock.now - self.began > TURN
    }

    fn events(&self) -> usize {
        self.turn.as_ref().map_or(0, |turn| turn.step.ends().len())
    }

    fn print(&mut self, bytes: &[u8]) -> SyscallResult<bool> {
        self.lines(bytes)?;
        Ok(true)
    }

    fn say(&mut self, line: &str) -> SyscallResult {
        Ok(self.turn().print(line.as_bytes())?)
    }

    fn fact(&mut self, text: &str) {
        self.turn().fact(text.as_bytes());
    }

    fn read(&mut self, files: &Files, inode: InodeId, bytes: Range<u64>) {
        self.storage.read(running(&mut self.turn), files, inode, &bytes);
    }

    fn write(
        &mut self,
        files: &mut Files,
        inode: InodeId,
        offset: u64,
        bytes: &[u8],
        _: &mut Clock,
    ) -> SyscallResult<usize> {
        self.storage.write(running(&mut self.turn), files, inode, offset, bytes)
    }

    fn write_page(&mut self, files: &mut Files, inode: InodeId, offset: u64, bytes: &[u8]) -> SyscallResult {
        self.storage.write_page(running(&mut self.turn), files, inode, offset, bytes)
    }

    fn may_be_dirty(&mut self, files: &Files, part: &Mapping) {
        self.storage.may_be_dirty(running(&mut self.turn), files, part);
    }

    fn disk_space(&mut self, files: &mut Files) -> Option<[u64; 2]> {
        Some(self.storage.disk_space(running(&mut self.turn), files))
    }

    fn resize(&mut self, files: &mut Files, inode: InodeId, len: u64) -> SyscallResult {
        self.storage.resize(running(&mut self.turn), files, inode, len)
    }

    fn reserve(&mut self, files: &mut Files, inode: InodeId, bytes: Range<u64>) -> SyscallResult {
        self.storage.reserve(running(&mut self.turn), files, inode, &bytes)
    }

    fn record_mtime(&mut self, files: &Files, inode: InodeId) {
        self.storage.keep_time(running(&mut self.turn), files, inode);
    }

    fn record_directory_change(&mut self, files: &mut Files, change: DirectoryChange) -> SyscallResult {
        self.storage.record_directory_change(running(&mut self.turn), files, change)
    }

    fn sync(&mut self, files: &mut Files, syncer: SyncRequest, _: &mut Clock) -> SyscallResult<Option<u64>> {
        self.storage.sync(running(&mut self.turn), files, syncer).map(Some)
    }

    fn take_sync_result(&mut self, number: u64) -> Option<SyscallResult> {
        let is_done = self.answers.remove(&number)?;
        Some(if is_done { Ok(()) } else { Err(Errno::Io.into()) })
    }

    fn is_synced(&self, number: u64) -> bool {
        self.answers.contains_key(&number)
    }

    fn network(&mut self) -> &mut dyn Network {
        &mut self.stack
    }

    fn roster(&self) -> Option<&Roster> {
        self.turn.as_deref().map(Turn::roster)
    }

    fn take_hosts_change(&mut self) -> Option<[String; 2]> {
        self.addresses.take_hosts_change()
    }

    fn take_seed(&mut self) -> Option<u64> {
        self.turn().take_seed()
    }

    fn fires(&mut self, site: u32) -> bool {
        self.turn().fires(site)
    }

    fn take_signal(&mut self) -> Option<Signal> {
        self.signal.take()
    }
}
