//! The [`Machine`] of a program in a cluster. The simulator carries its datagrams, holds its disk and rings its alarm.
//!
//! A machine acts only during a *turn*: one call of the simulator, with one [`Input`]. For that time it holds the
//! [`Turn`], its handle to the simulator. A turn has three phases:
//!
//! 1. `begin_turn` takes the turn from the [`TurnSlot`], sets the clock, and applies the input.
//! 2. The program runs. Its files are in memory, as in a page cache. Each change also goes through [`Storage`] to the
//!    simulated disk, where a crash can lose it.
//! 3. The program waits. `end_turn` sends the queued datagrams and sets the alarm, and the turn goes back.
//!
//! The simulator can crash the machine in the middle of a turn, for example at a write. That method of the `Turn` then
//! fails with [`engine::Stop`].
//!
//! Most methods of `Machine` only forward to the turn or the storage. The trait explains them. A *quirk* is a behaviour
//! of an earlier release that its saved runs need.

use super::addresses::Addresses;
use super::lines::Lines;
use super::storage::Storage;
use crate::clock::{Clock, NEVER, START, Skew};
use crate::ending::Ending;
use crate::errno::{Errno, SyscallError, SyscallResult};
use crate::files::mappings::Mapping;
use crate::files::{DirectoryChange, Files, InodeId, SyncRequest};
use crate::kernel::Kernel;
use crate::kernel::machine::{DiskData, DiskSpace, HostsChange, Machine};
use crate::nanos::Nanos;
use crate::net::tcp::{self, Ip};
use crate::net::{Network, Stack};
use raftbox_event::{Connection, FileCall, Lever, LookupFailure, Micros, NodeId, Order, Resolution, Signal, Work};
use raftbox_observe::census::Census;
use raftbox_observe::facts;
use raftbox_observe::host_line::MachineLimit;
use raftbox_observe::roster::Roster;
use raftbox_observe::setup_state::SetupState;
use raftbox_scenario::DiskRules;
use raftbox_sim::engine::{self, Host as _};
use raftbox_sim::world::turn::Turn;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

const NANOS_PER_MICRO: i64 = 1_000;
/// The time after which a program that does not wait lets the other machines run.
const TURN_DURATION_MAX: Nanos = Nanos::from_millis(1);
/// The time until a connection to an unused address fails: three unanswered ARP requests.
const ARP_TIMEOUT: Nanos = Nanos::from_secs(3);

/// The reason for a turn, other than the boot.
#[derive(Debug)]
pub(crate) enum Input {
    /// The alarm rings.
    Wake,
    /// A datagram of another machine arrives.
    Datagram { from: NodeId, bytes: Vec<u8> },
    /// The disk answers a sync.
    Synced { sync_id: u64, succeeded: bool },
    /// The program gets a signal.
    Signal(Signal),
}

/// The slot through which the simulator's node lends a turn to its machine, and gets it back.
#[derive(Default)]
pub(crate) struct TurnSlot {
    pub(crate) turn: Option<Box<Turn>>,
    pub(crate) input: Option<Input>,
}

/// A [`TurnSlot`] that the node can access while the program waits.
#[derive(Clone, Default)]
pub(crate) struct SharedTurnSlot(Arc<Mutex<TurnSlot>>);

impl SharedTurnSlot {
    /// Locks the slot. The program and its node never run at the same time, so this never blocks.
    pub(crate) fn lock(&self) -> MutexGuard<'_, TurnSlot> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl From<engine::Stop> for SyscallError {
    fn from(stop: engine::Stop) -> Self {
        Self::Ended(match stop {
            engine::Stop::Down => Ending::Crash,
            engine::Stop::Forbidden(reason) => Ending::Trap(reason),
        })
    }
}

pub(crate) struct SimulatedMachine {
    slot: SharedTurnSlot,
    /// The current turn, or `None` while the program waits.
    turn: Option<Box<Turn>>,
    turn_started_at: Nanos,
    /// The time of the alarm, as the simulator knows it.
    alarm: Option<Micros>,
    /// The nanoseconds by which the date is shifted from the default: by the scenario's start date, and by the seed.
    date_offset: i64,
    /// A signal that has arrived, and that the program has not got yet.
    pending_signal: Option<Signal>,

    addresses: Addresses,
    /// The destinations that no machine has, each with the time at which connections to it fail.
    arp_deadlines: BTreeMap<Ip, Nanos>,
    /// The sockets.
    stack: Stack,

    storage: Storage,
    /// Whether each answered sync has succeeded, by its id, until the program takes that result.
    sync_results: BTreeMap<u64, bool>,

    lines: Lines,
    /// Whether a printed line with `@raft` is a *fact*: a report of the node's Raft state, for the checkers.
    reads_facts: bool,
    /// Whether a fact also counts inside the line of any logger, and without a newline at an exit.
    unwraps_facts: bool,
}

impl SimulatedMachine {
    /// Boots a machine, and begins its first turn. The kernel gets the files that earlier boots have left on the disk.
    pub(crate) fn boot(
        mut turn: Box<Turn>,
        slot: SharedTurnSlot,
        addresses: Addresses,
        rules: DiskRules,
        date_offset: i64,
        kernel: &mut Kernel,
    ) -> Self {
        let Kernel { files, clock, quirks, facts, schedule, unusual, .. } = kernel;
        let boot_number = turn.boot_number();
        turn.set_has_program_limits(!quirks.fewer_limits);
        let storage = Storage::open(&mut turn, files, rules, *quirks);

        // Some seeds cut TCP streams into small segments, so that a message arrives in parts.
        let mut stack = Stack::new(addresses.own_ip(), boot_number);
        stack.tcp.cut_segments(unusual.segment_sizes());
        if quirks.keepalive_by_default {
            stack.tcp.keep_alive_by_default();
        }

        let mut machine = Self {
            slot,
            turn: Some(turn),
            turn_started_at: Nanos::ZERO,
            alarm: None,
            date_offset: date_offset.saturating_add(schedule.date_offset()),
            pending_signal: None,
            addresses,
            arp_deadlines: BTreeMap::new(),
            stack,
            storage,
            sync_results: BTreeMap::new(),
            lines: Lines::new(!quirks.lines_need_newline),
            reads_facts: facts.is_some(),
            unwraps_facts: !quirks.only_plain_facts,
        };
        clock.now = machine.adopt_simulator_time(clock);
        machine
    }

    fn turn(&mut self) -> &mut Turn {
        current_turn(&mut self.turn)
    }

    /// Takes the turn from the slot, and applies its input. Returns the time at which the turn starts.
    fn begin_turn(&mut self, clock: &mut Clock) -> Nanos {
        let TurnSlot { turn, input } = std::mem::take(&mut *self.slot.lock());
        assert!(self.turn.is_none() && turn.is_some(), "a machine gets a turn only after it has returned the last one");
        self.turn = turn;

        // Servers can have joined the cluster, or moved to another address.
        self.addresses.update(current_turn(&mut self.turn).roster());

        let now = self.adopt_simulator_time(clock);
        if let Some(input) = input {
            self.apply_input(input, now);
        }
        self.fire_network_timers(now);
        now
    }

    /// Sets the date of the clock, and returns the time at which the turn starts.
    fn adopt_simulator_time(&mut self, clock: &mut Clock) -> Nanos {
        // A fault can make the date jump. The steady clock never does.
        let steady = self.turn().monotonic_now();
        let date = self.turn().now();
        let micros_ahead = i64::try_from(i128::from(date) - i128::from(steady)).unwrap_or_default();
        clock.skew = Skew::of_date(micros_ahead.saturating_mul(NANOS_PER_MICRO).saturating_add(self.date_offset));

        // A program moves its own clock during a turn, so it can be ahead of the simulator. It never goes back.
        self.turn_started_at = clock.now.max(START + Nanos::from_micros(steady));
        self.turn_started_at
    }

    fn apply_input(&mut self, input: Input, now: Nanos) {
        match input {
            Input::Datagram { from, bytes } => {
                // Each protocol drops the datagrams of the other one.
                if let Some(ip) = self.addresses.source_ip(from, &bytes) {
                    self.stack.tcp.receive(ip, &bytes, now);
                    self.stack.udp.receive(ip, &bytes);
                }
            }
            Input::Synced { sync_id, succeeded } => {
                let call_succeeds = self.storage.finish_sync(current_turn(&mut self.turn), sync_id, succeeded);
                let earlier = self.sync_results.insert(sync_id, call_succeeds);
                assert_eq!(earlier, None, "a disk answers a sync once");
            }
            Input::Signal(signal) => self.pending_signal = Some(signal),
            Input::Wake => self.alarm = None,
        }
    }

    fn fire_network_timers(&mut self, now: Nanos) {
        if self.stack.tcp.next_timer().is_some_and(|timer| timer <= now) {
            self.stack.tcp.tick(now);
        }
        for (ip, _) in self.arp_deadlines.extract_if(.., |_, deadline| *deadline <= now) {
            self.stack.tcp.unreachable(ip, now);
        }
    }

    /// Flushes the sockets, and sets the alarm. That rings at `until`, or earlier for a timer of the network.
    fn end_turn(&mut self, now: Nanos, until: Nanos) -> Result<(), engine::Stop> {
        assert!(now >= self.turn_started_at, "the clock does not run backward in a turn");
        self.send_datagrams(now)?;
        self.record_connection_changes()?;

        // The simulator counts microseconds. Round up, so that the alarm never rings early.
        let network_timers = self.arp_deadlines.values().copied().chain(self.stack.tcp.next_timer());
        let wake_at = network_timers.fold(until, Nanos::min);
        let alarm = if wake_at == NEVER { None } else { Some(wake_at.saturating_sub(START).as_micros_ceil()) };
        if alarm != self.alarm {
            self.turn().wake_at(alarm.unwrap_or(Micros::MAX))?;
            self.alarm = alarm;
        }
        Ok(())
    }

    /// Passes the datagrams that the sockets have queued to the simulator.
    fn send_datagrams(&mut self, now: Nanos) -> Result<(), engine::Stop> {
        let tcp_datagrams = self.stack.tcp.take_datagrams(now);
        let udp_datagrams = self.stack.udp.take_datagrams();
        for (ip, datagram) in tcp_datagrams.into_iter().chain(udp_datagrams) {
            if let Some(to) = self.addresses.machine_at(ip) {
                // A machine can have several addresses, and its reply must come from this one.
                self.addresses.note_destination(to, ip, &datagram);
                self.turn().send_datagram(to, &datagram)?;
            } else {
                self.arp_deadlines.entry(ip).or_insert(now + ARP_TIMEOUT);
            }
        }
        Ok(())
    }

    /// Records an event for each connection with another machine that was made, or has failed.
    fn record_connection_changes(&mut self) -> Result<(), engine::Stop> {
        for tcp::Change { peer, port, event } in self.stack.tcp.take_changes() {
            let change = match event {
                tcp::ConnectionEvent::Connected => Connection::Made,
                tcp::ConnectionEvent::Failed(Errno::Refused) => Connection::Refused,
                tcp::ConnectionEvent::Failed(Errno::TimedOut) => Connection::TimedOut,
                tcp::ConnectionEvent::Failed(_) => Connection::Reset,
            };
            if let Some(to) = self.addresses.machine_at(peer) {
                self.turn().record_connection(to, port, change)?;
            }
        }
        Ok(())
    }

    /// Puts the turn back into the slot.
    pub(crate) fn return_turn(&mut self) {
        self.slot.lock().turn = self.turn.take();
    }

    /// Records the lines that some printed bytes complete.
    pub(crate) fn record_output(&mut self, bytes: &[u8]) -> Result<(), engine::Stop> {
        for line in self.lines.add(bytes) {
            self.record_line(&line)?;
        }
        Ok(())
    }

    /// Records a line, or the fact in it.
    fn record_line(&mut self, line: &[u8]) -> Result<(), engine::Stop> {
        let fact = if self.unwraps_facts {
            facts::in_line(&String::from_utf8_lossy(line))
        } else {
            crate::compat::facts::in_line_of_0_1_5(line)
        };
        match fact {
            Some(fact) if self.reads_facts => self.turn().note_fact(fact.as_bytes()),
            _ => self.turn().print(line)?,
        }
        Ok(())
    }

    /// Records the last output and the exit of the program, and closes its sockets. The machine stays up.
    pub(crate) fn exit(&mut self, code: u32, printed: &[u8], now: Nanos) -> Result<(), engine::Stop> {
        self.record_output(printed)?;
        if let Some(line) = self.lines.take_incomplete() {
            if self.unwraps_facts {
                self.record_line(&line)?;
            } else {
                self.turn().print(&line)?;
            }
        }

        self.stack.close_all(now);
        self.end_turn(now, NEVER)?;
        self.turn().exit(code)
    }

    /// Runs a turn after the program's exit, in which only the network stack acts.
    pub(crate) fn run_idle_turn(&mut self, clock: &mut Clock) -> Result<(), engine::Stop> {
        clock.now = self.begin_turn(clock);
        self.end_turn(clock.now, NEVER)
    }
}

/// Does the same as [`SimulatedMachine::turn`], and leaves the other fields free to borrow.
fn current_turn(turn: &mut Option<Box<Turn>>) -> &mut Turn {
    turn.as_deref_mut().expect("it is there during a turn")
}

impl Machine for SimulatedMachine {
    fn suspend(&mut self, now: Nanos, until: Nanos, printed: Vec<u8>) -> SyscallResult {
        self.record_output(&printed)?;
        self.end_turn(now, until)?;
        self.return_turn();
        Ok(())
    }

    fn resume(&mut self, clock: &mut Clock) -> SyscallResult<Nanos> {
        Ok(self.begin_turn(clock))
    }

    fn is_turn_over(&self, clock: &Clock) -> bool {
        clock.now - self.turn_started_at > TURN_DURATION_MAX
    }

    fn event_count(&self) -> usize {
        self.turn.as_ref().map_or(0, |turn| turn.step.ends().len())
    }

    fn print(&mut self, bytes: &[u8]) -> SyscallResult<bool> {
        self.record_output(bytes)?;
        Ok(true)
    }

    fn print_host_line(&mut self, line: &str) -> SyscallResult {
        Ok(self.turn().print(line.as_bytes())?)
    }

    fn record_limit(&mut self, limit: MachineLimit) {
        self.turn().record_limit(limit);
    }

    fn record_fact(&mut self, text: &str) {
        self.turn().note_fact(text.as_bytes());
    }

    fn note_read(&mut self, files: &Files, inode: InodeId, bytes: Range<u64>) {
        self.storage.note_read(current_turn(&mut self.turn), files, inode, &bytes);
    }

    fn call_fails(&mut self, call: FileCall) -> bool {
        self.turn().call_fails(call)
    }

    fn write(
        &mut self,
        files: &mut Files,
        inode: InodeId,
        offset: u64,
        bytes: &[u8],
        _: &mut Clock,
    ) -> SyscallResult<usize> {
        self.storage.write(current_turn(&mut self.turn), files, inode, offset, bytes)
    }

    fn write_page(&mut self, files: &mut Files, inode: InodeId, offset: u64, bytes: &[u8]) -> SyscallResult {
        self.storage.write_page(current_turn(&mut self.turn), files, inode, offset, bytes)
    }

    fn may_be_dirty(&mut self, files: &Files, part: &Mapping) {
        self.storage.may_be_dirty(current_turn(&mut self.turn), files, part);
    }

    fn disk_space(&mut self, files: &mut Files) -> Option<DiskSpace> {
        Some(self.storage.disk_space(current_turn(&mut self.turn), files))
    }

    fn disk_data(&mut self) -> Option<DiskData> {
        Some(self.storage.disk_data(current_turn(&mut self.turn)))
    }

    fn resize(&mut self, files: &mut Files, inode: InodeId, len: u64) -> SyscallResult {
        self.storage.resize(current_turn(&mut self.turn), files, inode, len)
    }

    fn reserve(&mut self, files: &mut Files, inode: InodeId, bytes: Range<u64>) -> SyscallResult {
        self.storage.reserve(current_turn(&mut self.turn), files, inode, &bytes)
    }

    fn record_mtime(&mut self, files: &Files, inode: InodeId) {
        self.storage.record_mtime(current_turn(&mut self.turn), files, inode);
    }

    fn record_directory_change(&mut self, files: &mut Files, change: DirectoryChange) -> SyscallResult {
        self.storage.record_directory_change(current_turn(&mut self.turn), files, change)
    }

    fn sync(&mut self, files: &mut Files, request: SyncRequest, _: &mut Clock) -> SyscallResult<Option<u64>> {
        self.storage.start_sync(current_turn(&mut self.turn), files, request).map(Some)
    }

    fn take_sync_result(&mut self, sync_id: u64) -> Option<SyscallResult> {
        let succeeded = self.sync_results.remove(&sync_id)?;
        Some(if succeeded { Ok(()) } else { Err(Errno::Io.into()) })
    }

    fn is_synced(&self, sync_id: u64) -> bool {
        self.sync_results.contains_key(&sync_id)
    }

    fn network(&mut self) -> &mut dyn Network {
        &mut self.stack
    }

    fn roster(&self) -> Option<&Roster> {
        self.turn.as_deref().map(Turn::roster)
    }

    fn resolution_of(&mut self, ip: Ip) -> Option<(NodeId, Resolution)> {
        let peer = self.addresses.peer_at(ip)?;
        Some((peer, self.turn().roster().server(peer).resolution))
    }

    fn note_failed_lookup(&mut self, peer: NodeId, failure: LookupFailure) {
        self.turn().note_failed_lookup(peer, failure);
    }

    fn setup_state(&mut self) -> Option<&mut SetupState> {
        Some(&mut self.turn().setup_state)
    }

    fn take_hosts_change(&mut self) -> Option<HostsChange> {
        let [old, new] = self.addresses.take_hosts_change()?;
        Some(HostsChange { old, new })
    }

    fn take_seed(&mut self) -> Option<u64> {
        self.turn().take_seed()
    }

    fn failpoint_fires(&mut self, site: u32) -> bool {
        self.turn().failpoint_fires(site)
    }

    fn lever(&mut self, number: usize) -> Option<(Lever, &str)> {
        self.turn().lever(number)
    }

    fn note_lever(&mut self, number: usize) {
        self.turn().note_lever(number);
    }

    fn must_wait(&mut self, work: Work) -> bool {
        self.turn().must_wait(work)
    }

    fn note_send(&mut self, size: u64) {
        self.turn().note_send(size);
    }

    fn take_census_request(&mut self) -> bool {
        self.turn().take_census_request()
    }

    fn record_census(&mut self, files: &mut Files, census: Census) {
        let turn = current_turn(&mut self.turn);
        let disk = self.storage.used_bytes(turn, files);
        turn.note_census(Census { disk, ..census });
    }

    fn take_orders(&mut self) -> Vec<Order> {
        self.turn().take_orders()
    }

    fn take_signal(&mut self) -> Option<Signal> {
        self.pending_signal.take()
    }
}
