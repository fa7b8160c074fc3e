//! One turn of one node: the [`Host`] that serves the node's imports and records its effects.
//!
//! A [`Turn`] owns the state that all nodes share: the events of this step, the messages in flight, and the injector. During a node's
//! turn it also owns that node's [`NodeContext`]: disk, random stream, counters. Each call moves the `Turn` into the engine and back.

use crate::engine::{Host, PANIC, Stop};
use crate::world::disk::Disk;
use crate::world::in_flight::InFlight;
use crate::world::injector::Injector;
use raftbox_abi::boundary::{
    FILE_BYTES_MAX, FILE_MAX, NOTE_BYTES_MAX, TRANSFER_BYTES_MAX, TURN_BYTES_MAX, TURN_EFFECTS_MAX, status,
};
use raftbox_event::clock::Clock;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::{Cause, Decision, Effect, Encoder, Endpoint, Micros, NodeId, one_line};
use raftbox_observe::roster::Roster;

/// The name of release 0.1.0.
pub use self::NodeContext as Body;

/// The most events that a node may cause in one simulated second. Busy nodes cause a few thousand. The limit stops message storms,
/// for example of nodes that reply to every reply.
pub const EVENTS_MAX: u32 = 1_000_000;
/// The limit for the total size of messages in flight, in bytes.
const IN_FLIGHT_BYTES_MAX: u64 = 1 << 30;
/// The limit for the size of a node's files with their unsynced writes, in bytes.
const DISK_BYTES_MAX: u64 = 1 << 30;

/// The state of a node outside its guest.
#[derive(Clone, Debug)]
pub struct NodeContext {
    /// Its number.
    pub node: NodeId,
    /// Which boot this is, from 1; 0 before the first.
    pub boot: u32,
    /// How many calls this boot had.
    pub calls: u64,
    /// Its disk, which outlives a boot.
    pub disk: Disk,
    /// The last copy of its disk.
    pub backup: Option<Disk>,
    /// Its random numbers in this boot.
    pub stream: Draw,
    /// How many alarms this boot has set.
    pub alarms: u64,
    /// Whether the last alarm is still pending.
    pub alarm_set: bool,
    /// For a program: the clock that never jumps.
    pub steady: Clock,
    /// For a program: whether it has ended by itself in this boot.
    pub has_exited: bool,
    /// The simulated second of its last turn, and the number of events that it caused in it.
    second: u64,
    load: u32,
    /// For a program: whether `stream` has changed, and the program does not know it yet.
    pub(super) is_reseeded: bool,
}

impl NodeContext {
    /// A node that was never booted.
    #[must_use]
    pub fn new(seed: u64, node: NodeId) -> Self {
        let stream = Draw::new(seed, Concern::Node, [u64::from(node), 0, 0]);
        let (disk, backup) = (Disk::default(), None);
        Self {
            node,
            boot: 0,
            calls: 0,
            disk,
            backup,
            stream,
            alarms: 0,
            alarm_set: false,
            steady: Clock::default(),
            has_exited: false,
            second: 0,
            load: 0,
            is_reseeded: false,
        }
    }

    /// Counts a turn at the time `at`. A node that caused too many events gets no more turns.
    ///
    /// # Errors
    /// If it caused too many events. The text says so.
    #[inline]
    pub(super) fn enter(&mut self, at: Micros) -> Result<(), String> {
        let second = at / 1_000_000;
        if self.second != second && self.load <= EVENTS_MAX {
            (self.second, self.load) = (second, 0);
        }
        self.cause()
    }

    /// Counts an event.
    #[inline]
    fn cause(&mut self) -> Result<(), String> {
        self.load = self.load.saturating_add(1);
        if self.load <= EVENTS_MAX { Ok(()) } else { Err(self.overload()) }
    }

    #[cold]
    fn overload(&self) -> String {
        format!(
            "{} causes more than {} million events per simulated second",
            Endpoint::of_node(self.node),
            EVENTS_MAX / 1_000_000
        )
    }

    /// Starts the next boot. Resets the random stream, the call counter, the alarms and `has_exited`.
    pub fn start(&mut self, seed: u64) {
        self.boot += 1;
        self.reseed(seed);
        (self.calls, self.alarms, self.alarm_set, self.has_exited, self.is_reseeded) = (0, 0, false, false, false);
    }

    /// Sets the random stream of this boot.
    pub(super) fn reseed(&mut self, seed: u64) {
        self.stream = Draw::new(seed, Concern::Node, [u64::from(self.node), u64::from(self.boot), 0]);
        self.is_reseeded = true;
    }
}

/// A line that a guest logged, or the reason of its trap. It is only for people, and is not part of any digest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLine {
    /// The node that logged the line.
    pub node: NodeId,
    /// 1 (error) to 5 (trace).
    pub level: u32,
    /// The text.
    pub line: String,
}

/// A node's turn, or the pause between two.
#[derive(Debug)]
pub struct Turn {
    /// The events of this step.
    pub step: Encoder,
    /// The messages in flight.
    pub mail: InFlight,
    /// The faults within turns.
    pub decider: Injector,
    /// The lines that were logged in this step.
    pub log: Vec<LogLine>,
    /// For programs: their members, and the next arguments of the operator's program.
    pub(super) roster: Roster,
    pub(super) command: String,
    /// For each line of `log`, the number of events in the step before it.
    places: Vec<usize>,
    /// The node whose turn it is.
    context: Option<Box<NodeContext>>,
    /// The time of the turn.
    pub(super) at: Micros,
    now: u64,
    effects: u32,
    /// How many of `effects` are printed lines.
    pub(super) prints: u32,
    notes: u32,
    visits: u32,
    operations: u32,
    bytes: u64,
}

impl Turn {
    /// Creates the state before the first turn.
    #[must_use]
    pub fn new(injector: Injector) -> Self {
        Self {
            step: Encoder::default(),
            mail: InFlight::default(),
            decider: injector,
            log: Vec::new(),
            roster: Roster::default(),
            command: String::new(),
            places: Vec::new(),
            context: None,
            at: 0,
            now: 0,
            effects: 0,
            prints: 0,
            notes: 0,
            visits: 0,
            operations: 0,
            bytes: 0,
        }
    }

    /// Clears the events and log lines for the next step.
    #[inline]
    pub(super) fn clear(&mut self) {
        self.step.clear();
        self.log.clear();
        self.places.clear();
    }

    /// Returns the lines that were logged right after an event of this step. The step's first event is 0.
    pub(crate) fn logged_after(&self, event: usize) -> &[LogLine] {
        let [start, end] = [event, event + 1].map(|events| self.places.partition_point(|place| *place <= events));
        &self.log[start..end]
    }

    fn add_line(&mut self, node: NodeId, level: u32, line: String) {
        self.places.push(self.step.ends().len());
        self.log.push(LogLine { node, level, line });
    }

    /// Records that a node trapped, and logs the reason: the panic that the guest logged last, or the first line of `text`.
    /// The second line says where it was.
    pub(super) fn trap(&mut self, node: NodeId, text: &str) {
        let panic = self.log.pop_if(|line| line.node == node && line.level == 1 && line.line.starts_with(PANIC));
        self.places.truncate(self.log.len());
        self.step.effect(&Effect::Trapped { node });
        let (reason, place) = text.split_once('\n').unwrap_or((text, ""));
        self.add_line(node, 1, panic.map_or_else(|| reason.to_owned(), |panic| one_line(&panic.line)));
        if !place.is_empty() {
            self.add_line(node, 1, place.to_owned());
        }
    }

    /// Begins a node's turn. `now` is the time on the node's clock.
    #[inline]
    pub fn begin(&mut self, context: Box<NodeContext>, now: u64) {
        assert!(self.context.is_none(), "one turn ends before the next begins");
        self.context = Some(context);
        self.now = now;
        (self.effects, self.prints, self.notes, self.visits, self.operations, self.bytes) = (0, 0, 0, 0, 0, 0);
    }

    /// Counts the turn, at the time `at`.
    #[inline]
    pub(super) fn enter(&mut self, at: Micros) -> Result<(), String> {
        self.at = at;
        self.context().enter(at)
    }

    /// Ends the turn, and returns the node's context.
    ///
    /// # Panics
    /// If no turn has begun.
    #[inline]
    pub fn end(&mut self) -> Box<NodeContext> {
        let mut context = self.context.take().expect("a turn was begun");
        context.calls += 1;
        context
    }

    /// Ends a turn whose engine has failed.
    #[cold]
    pub(super) fn abandon(&mut self) -> Option<Box<NodeContext>> {
        self.context.is_some().then(|| self.end())
    }

    #[inline]
    pub(super) fn context(&mut self) -> &mut NodeContext {
        self.context.as_mut().expect("imports are served within a turn only")
    }

    /// Counts bytes that the guest hands over against the limits.
    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    fn accept(&mut self, what: &str, len: usize, most: u32) -> Result<(), Stop> {
        if len as u64 > u64::from(most) {
            return Err(forbidden(format_args!("{what} has {len} bytes; at most {most} are allowed")));
        }
        self.bytes += len as u64;
        if self.bytes > TURN_BYTES_MAX {
            return Err(forbidden(format_args!("a turn handed over more than {TURN_BYTES_MAX} bytes")));
        }
        Ok(())
    }

    /// Records an effect; the node may crash right after it.
    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    pub(super) fn effect(&mut self, effect: &Effect<'_>) -> Result<(), Stop> {
        let n = self.effects;
        self.effects += 1;
        if self.effects > TURN_EFFECTS_MAX {
            return Err(forbidden(format_args!("a turn had more than {TURN_EFFECTS_MAX} effects")));
        }
        self.context().cause().map_err(Stop::Forbidden)?;
        self.step.effect(effect);
        if self.decider.is_idle() { Ok(()) } else { self.crash_after(n, *effect) }
    }

    /// Crashes the node after its effect with this number, if the injector decides so.
    #[cold]
    fn crash_after(&mut self, n: u32, effect: Effect<'_>) -> Result<(), Stop> {
        let NodeContext { node, boot, calls, .. } = *self.context();
        // Crash points do not count printed lines, so that adding a log line to a program does not move the crash.
        let nth = (!matches!(effect, Effect::Printed { .. })).then(|| n - self.prints);
        if self.decider.crashes_as((node, boot, calls, n), nth, &effect) {
            self.step.cause(0, &Cause::Decide { node, boot, call: calls, n, decision: Decision::Crash });
            return Err(Stop::Down);
        }
        Ok(())
    }

    /// Decides and records the fault of the next disk operation, if any. `begins` is the offset of a write.
    #[inline]
    pub(super) fn operation(&mut self, begins: Option<u64>) -> Option<Decision> {
        let n = self.operations;
        self.operations = n.saturating_add(1);
        let NodeContext { node, boot, calls, .. } = *self.context();
        let decision = self.decider.operation((node, boot, calls, n), begins)?;
        self.step.cause(0, &Cause::Decide { node, boot, call: calls, n, decision });
        Some(decision)
    }

    /// Whether a fault has filled the disk. If so, it records a failed disk operation, so that a replay gets the same answer.
    #[doc(hidden)]
    pub fn finds_disk_full(&mut self) -> bool {
        let NodeContext { node, boot, calls, .. } = *self.context();
        self.decider.is_full((node, boot, calls, self.operations)) && self.operation(None).is_some()
    }

    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    fn count_note(&mut self, what: &str, len: usize) -> Result<(), Stop> {
        self.accept(what, len, NOTE_BYTES_MAX)?;
        self.notes += 1;
        if self.notes > TURN_EFFECTS_MAX {
            return Err(forbidden(format_args!("a turn had more than {TURN_EFFECTS_MAX} notes and log lines")));
        }
        self.context().cause().map_err(Stop::Forbidden)
    }

    pub(super) fn send_message(&mut self, to: Endpoint, operation: u64, bytes: &[u8]) -> Result<(), Stop> {
        let from = Endpoint::of_node(self.context().node);
        if self.mail.bytes() + bytes.len() as u64 > IN_FLIGHT_BYTES_MAX {
            return Err(forbidden(format_args!("more than {IN_FLIGHT_BYTES_MAX} bytes of messages are on their way")));
        }
        let message = self.mail.post(from, to, operation, bytes);
        self.effect(&Effect::Sent { message, operation, bytes })
    }
}

/// Ends a turn that exceeds a limit.
#[cold]
fn forbidden(reason: std::fmt::Arguments<'_>) -> Stop {
    Stop::Forbidden(std::fmt::format(reason))
}

/// Rejects a file number or an end offset above the limits.
#[inline]
fn check_file(file: u32, end: Option<u64>) -> Result<(), Stop> {
    if file > FILE_MAX {
        return Err(forbidden(format_args!("there is no file {file}; the highest is {FILE_MAX}")));
    }
    match end {
        Some(end) if end <= FILE_BYTES_MAX => Ok(()),
        _ => Err(forbidden(format_args!("file {file} would exceed {FILE_BYTES_MAX} bytes"))),
    }
}

impl Host for Turn {
    fn now(&mut self) -> u64 {
        self.now
    }

    fn random(&mut self) -> u64 {
        self.context().stream.number()
    }

    #[inline]
    fn send(&mut self, to: u32, datagram: &[u8]) -> Result<(), Stop> {
        self.accept("a datagram", datagram.len(), TRANSFER_BYTES_MAX)?;
        self.send_message(Endpoint::Node(to), 0, datagram)
    }

    #[inline]
    fn wake_at(&mut self, at: u64) -> Result<(), Stop> {
        let context = self.context();
        let (node, alarm) = (context.node, context.alarms);
        context.alarms += 1;
        context.alarm_set = at != u64::MAX;
        self.effect(&Effect::WakeAt { node, alarm, at })
    }

    fn disk_len(&mut self, file: u32) -> Result<u64, Stop> {
        check_file(file, Some(0))?;
        Ok(self.context().disk.len(file))
    }

    fn disk_read(&mut self, file: u32, offset: u64, into: &mut [u8]) -> Result<i32, Stop> {
        self.accept("a disk read", into.len(), TRANSFER_BYTES_MAX)?;
        check_file(file, Some(0))?;
        let read = self.context().disk.read(file, offset, into);
        Ok(i32::try_from(read).expect("a transfer is at most 1 MiB"))
    }

    fn disk_write(&mut self, file: u32, offset: u64, bytes: &[u8]) -> Result<i32, Stop> {
        self.accept("a disk write", bytes.len(), TRANSFER_BYTES_MAX)?;
        check_file(file, offset.checked_add(bytes.len() as u64))?;
        if self.context().disk.size() + bytes.len() as u64 > DISK_BYTES_MAX {
            return Err(forbidden(format_args!("the disk would exceed {DISK_BYTES_MAX} bytes")));
        }
        let at = match self.operation(Some(offset)) {
            Some(Decision::Failed { status }) => return Ok(status),
            // A write is not misdirected past the largest file size.
            Some(Decision::Misdirected { to }) if check_file(file, to.checked_add(bytes.len() as u64)).is_ok() => to,
            _ => offset,
        };
        let context = self.context();
        let node = context.node;
        context.disk.write(file, at, bytes);
        let len = u32::try_from(bytes.len()).expect("a transfer is at most 1 MiB");
        self.effect(&Effect::Write { node, file, offset, len, hash: raftbox_abi::hash(bytes) })?;
        Ok(status::OK)
    }

    fn disk_truncate(&mut self, file: u32, len: u64) -> Result<i32, Stop> {
        check_file(file, Some(len))?;
        if let Some(Decision::Failed { status }) = self.operation(None) {
            return Ok(status);
        }
        let context = self.context();
        let node = context.node;
        context.disk.truncate(file, len);
        self.effect(&Effect::Truncate { node, file, len })?;
        Ok(status::OK)
    }

    #[inline]
    fn disk_sync(&mut self, ticket: u64) -> Result<(), Stop> {
        let context = self.context();
        let node = context.node;
        let sync = context.disk.sync(ticket);
        self.effect(&Effect::Sync { node, sync, ticket })
    }

    #[inline]
    fn reply(&mut self, client: u32, operation: u64, body: &[u8]) -> Result<(), Stop> {
        self.accept("a reply", body.len(), TRANSFER_BYTES_MAX)?;
        self.send_message(Endpoint::Client(client), operation, body)
    }

    #[inline]
    fn note(&mut self, kind: u32, body: &[u8]) -> Result<(), Stop> {
        self.count_note("a note", body.len())?;
        let node = self.context().node;
        self.step.effect(&Effect::Note { node, kind, body });
        Ok(())
    }

    #[inline]
    fn chance(&mut self, site: u32) -> bool {
        let n = self.visits;
        self.visits = n.saturating_add(1);
        let NodeContext { node, boot, calls, .. } = *self.context();
        let happens = self.decider.chance((node, boot, calls, n), site);
        if happens {
            let decision = Decision::Chance { site };
            self.step.cause(0, &Cause::Decide { node, boot, call: calls, n, decision });
        }
        happens
    }

    fn halt(&mut self, code: u32, reason: &[u8]) -> Stop {
        if let Err(stop) = self.count_note("the reason of a halt", reason.len()) {
            return stop;
        }
        let node = self.context().node;
        self.step.effect(&Effect::Halted { node, code, reason });
        Stop::Down
    }

    fn log(&mut self, level: u32, line: &[u8]) -> Result<(), Stop> {
        self.count_note("a log line", line.len())?;
        let node = self.context().node;
        self.add_line(node, level, String::from_utf8_lossy(line).into_owned());
        Ok(())
    }
}
