//! One turn of one node: the [`Host`] that serves the node's imports and records its effects.
//!
//! A *turn* is one call into a node's WebAssembly module, its *guest*, for example to deliver a message. The guest has
//! no clock, network or disk of its own. It imports functions of the host, and [`Turn`] implements them. Ordinary
//! servers (*programs*) use the further methods in `program.rs`.
//!
//! The world has a single `Turn`, which owns the state that all nodes share: the messages in flight, the [`Injector`]
//! of faults, and the current *step*. A step is one input of the run (a *cause*) with the events that follow from it.
//! For each turn, the world:
//!
//! 1. lends the node's [`NodeContext`], with its disk and its random numbers, to [`Turn::begin`],
//! 2. moves the `Turn` into the engine, which runs the guest and returns the `Turn`,
//! 3. takes the context back from [`Turn::end`].
//!
//! An import that acts checks its limits, acts, and records an *effect*. The injector can crash the node right after
//! any effect. *Notes*, the guest's reports of its Raft state, and log lines only inform, so no crash follows them.
//! After a crash, or beyond a limit, the import returns a [`Stop`], which ends the call at once. A guest
//! beyond a limit has broken a rule, and traps. A program knows nothing of these limits, so its run has no result.

use crate::engine::{Host, PANIC, Stop};
use crate::world::disk::Disk;
use crate::world::in_flight::InFlight;
use crate::world::inbox::Inbox;
use crate::world::injector::{Injector, Site};
use raftbox_abi::boundary::{
    FILE_BYTES_MAX, FILE_MAX, NOTE_BYTES_MAX, TRANSFER_BYTES_MAX, TURN_BYTES_MAX, TURN_EFFECTS_MAX, status,
};
use raftbox_abi::{figure2, source};
use raftbox_event::clock::Clock;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::{Cause, Decision, Effect, Encoder, Endpoint, Event, FileCall, Micros, NodeId, one_line};
use raftbox_observe::host_line::{HostLine, MachineLimit};
use raftbox_observe::roster::Roster;
use raftbox_observe::setup_state::SetupState;

/// The most events that a node may cause in one simulated second. Busy nodes cause a few thousand. The limit stops
/// message storms, for example of nodes that reply to every reply.
pub const EVENTS_MAX: u32 = 1_000_000;
/// The most messages that a *script*, a Raft in JavaScript, may send in one simulated second. A busy leader sends a few
/// hundred. An interpreter is so slow that a storm below [`EVENTS_MAX`] would run for many minutes.
const SCRIPT_MESSAGES_MAX: u32 = 10_000;
/// The limit for the total size of messages in flight, in bytes.
const IN_FLIGHT_BYTES_MAX: u64 = 1 << 30;
/// The limit for the size of a node's files with their unsynced writes, in bytes.
const DISK_BYTES_MAX: u64 = 1 << 30;

const MICROS_PER_SECOND: Micros = 1_000_000;
/// The level of a [`LogLine`] that reports an error.
const ERROR_LEVEL: u32 = 1;
/// The time with which a guest cancels its alarm.
const NEVER: u64 = u64::MAX;

/// The state of a node outside its guest. A *boot* is the life of the node from one start to its end.
#[derive(Clone, Debug)]
pub struct NodeContext {
    /// Its number.
    pub node: NodeId,
    /// Which boot this is, from 1; 0 before the first.
    pub boot: u32,
    /// How many turns have ended in this boot.
    pub calls: u64,
    /// Its disk, which outlives a boot.
    pub disk: Disk,
    /// The last copy of its disk.
    pub backup: Option<Disk>,
    /// Its random numbers in this boot.
    pub stream: Draw,
    /// How many alarms this boot has set. Each one replaces the one before it.
    pub alarms: u64,
    /// Whether the last alarm is still pending.
    pub alarm_set: bool,
    /// For a program: the clock that never jumps.
    pub steady: Clock,
    /// For a program: whether it has ended by itself in this boot.
    pub has_exited: bool,
    /// The simulated second in which its events are counted against [`EVENTS_MAX`].
    counted_second: u64,
    /// The number of events that it has caused in that second.
    events_in_second: u32,
    /// For a script: the number of messages that it has sent in that second. It is `None` for other guests.
    script_messages_in_second: Option<u32>,
    /// Whether it is exempt from the limit of effects in a turn, and other limits end its run instead of trapping it.
    pub(super) has_program_limits: bool,
    /// For a program: whether `stream` has changed, and the program does not know it yet.
    pub(super) is_reseeded: bool,
    /// For a program: the scheduler's commands in this boot, such as "take a snapshot" or "send this request".
    pub(super) inbox: Inbox,
    /// For a program: a countdown for each [`FileCall`]. 1 means that the next call fails, and 0 that none does. It
    /// outlives a boot.
    pub(super) calls_until_failure: [u8; FileCall::ALL.len()],
    /// For a program: the most bytes that it has written to a socket in one call, in any boot.
    #[cfg(feature = "wasmtime")]
    pub(super) largest_send: u64,
}

impl NodeContext {
    /// A node that was never booted.
    #[must_use]
    pub fn new(seed: u64, node: NodeId) -> Self {
        Self {
            node,
            boot: 0,
            calls: 0,
            disk: Disk::default(),
            backup: None,
            stream: Draw::new(seed, Concern::Node, [u64::from(node), 0, 0]),
            alarms: 0,
            alarm_set: false,
            steady: Clock::default(),
            has_exited: false,
            counted_second: 0,
            events_in_second: 0,
            script_messages_in_second: None,
            has_program_limits: false,
            is_reseeded: false,
            inbox: Inbox::default(),
            calls_until_failure: Default::default(),
            #[cfg(feature = "wasmtime")]
            largest_send: 0,
        }
    }

    /// Counts the start of a turn as an event. Returns the reason to stop the node if it has caused too many.
    #[inline]
    fn count_turn(&mut self, world_time: Micros) -> Result<(), String> {
        // A count above the limit is never reset, so that such a node gets no more turns.
        let second = world_time / MICROS_PER_SECOND;
        if self.counted_second != second && self.events_in_second <= EVENTS_MAX {
            self.counted_second = second;
            self.events_in_second = 0;
            self.script_messages_in_second = self.script_messages_in_second.and(Some(0));
        }
        self.count_event()
    }

    /// Counts an event. Returns the reason to stop the node if it has caused too many.
    #[inline]
    fn count_event(&mut self) -> Result<(), String> {
        self.events_in_second = self.events_in_second.saturating_add(1);
        if self.events_in_second <= EVENTS_MAX { Ok(()) } else { Err(self.describe_overload()) }
    }

    #[cold]
    fn describe_overload(&self) -> String {
        format!(
            "{} causes more than {} million events per simulated second",
            Endpoint::of_node(self.node),
            EVENTS_MAX / 1_000_000
        )
    }

    /// Starts the next boot. Resets the random stream, the call counter, the alarms, `has_exited` and the inbox.
    pub fn start(&mut self, seed: u64) {
        self.boot += 1;
        self.calls = 0;
        self.alarms = 0;
        self.alarm_set = false;
        self.has_exited = false;
        self.inbox = Inbox::default();

        // Each boot has its own stream. `is_reseeded` reports only a change within a boot.
        self.reseed(seed);
        self.is_reseeded = false;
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

/// The counters of one turn. They enforce its limits, and number the opportunities for faults.
#[derive(Debug, Default)]
pub(super) struct TurnCounts {
    effects: u32,
    /// How many of `effects` are lines that a program printed.
    pub(super) printed_lines: u32,
    /// Notes, log lines, and the reason of a halt.
    reports: u32,
    fault_point_visits: u32,
    disk_operations: u32,
    /// The bytes that have passed between guest and host.
    bytes: u64,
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
    /// For programs: the members of the cluster.
    pub(super) roster: Roster,
    /// For programs: the arguments of the next command that changes the members, separated by `\0`.
    pub(super) operator_args: String,
    /// For programs: the state that the setup shares with the built-in clients.
    pub setup_state: SetupState,
    /// For each line of `log`, the number of events in the step before it.
    events_before_line: Vec<usize>,
    /// The node whose turn it is; `None` between two turns.
    context: Option<Box<NodeContext>>,
    /// The true time of the turn. No time passes within a turn.
    pub(super) world_time: Micros,
    /// The same time on the node's clock, which can be wrong.
    local_time: u64,
    pub(super) counts: TurnCounts,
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
            operator_args: String::new(),
            setup_state: SetupState::default(),
            events_before_line: Vec::new(),
            context: None,
            world_time: 0,
            local_time: 0,
            counts: TurnCounts::default(),
        }
    }

    /// Clears the events and log lines for the next step.
    #[inline]
    pub(super) fn clear(&mut self) {
        self.step.clear();
        self.log.clear();
        self.events_before_line.clear();
    }

    /// Returns the lines that were logged right after an event of this step. The step's first event is 0.
    pub(crate) fn logged_after(&self, event: usize) -> &[LogLine] {
        // Exactly `event + 1` events precede these lines, and the list is sorted.
        let start = self.events_before_line.partition_point(|count| *count <= event);
        let end = self.events_before_line.partition_point(|count| *count <= event + 1);
        &self.log[start..end]
    }

    fn push_log_line(&mut self, node: NodeId, level: u32, line: String) {
        self.events_before_line.push(self.step.ends().len());
        self.log.push(LogLine { node, level, line });
    }

    /// Records that a node trapped, and logs why and where. The first line of the engine's `text` has the reason, and
    /// the rest has the location.
    pub(super) fn record_trap(&mut self, node: NodeId, text: &str) {
        // A guest logs its panic just before it traps. That line says more than the engine, so it becomes the reason.
        let panic =
            self.log.pop_if(|last| last.node == node && last.level == ERROR_LEVEL && last.line.starts_with(PANIC));
        self.events_before_line.truncate(self.log.len());
        let (engine_reason, location) = text.split_once('\n').unwrap_or((text, ""));
        let last_event = self.step.ends().len().checked_sub(1).map(|index| self.step.event(index));
        let reason = match (panic, last_event) {
            (Some(panic), _) => one_line(&panic.line),
            (None, Some(Event::Effect(Effect::Note { kind: source::ERROR, body, .. }))) => {
                one_line(&String::from_utf8_lossy(body))
            }
            (None, _) => engine_reason.to_owned(),
        };

        self.step.effect(&Effect::Trapped { node });
        self.push_log_line(node, ERROR_LEVEL, reason);
        if !location.is_empty() {
            self.push_log_line(node, ERROR_LEVEL, location.to_owned());
        }
    }

    /// Begins a node's turn. `now` is the time on the node's clock.
    #[inline]
    pub fn begin(&mut self, context: Box<NodeContext>, now: u64) {
        assert!(self.context.is_none(), "one turn ends before the next begins");
        self.context = Some(context);
        self.local_time = now;
        self.counts = TurnCounts::default();
    }

    /// Sets the time of the turn that has just begun, and decides whether the guest may run.
    ///
    /// # Errors
    /// If the node has caused too many events. The text says so.
    #[inline]
    pub(super) fn admit(&mut self, world_time: Micros) -> Result<(), String> {
        self.world_time = world_time;
        let context = self.context();
        let counted = context.count_turn(world_time);

        // A program reaches the limit at its next effect.
        if context.has_program_limits { Ok(()) } else { counted }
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

    /// Ends a turn whose engine has failed. Returns the node's context, unless the engine has lost it.
    #[cold]
    pub(super) fn abandon(&mut self) -> Option<Box<NodeContext>> {
        if self.context.is_some() { Some(self.end()) } else { None }
    }

    #[inline]
    pub(super) fn context(&mut self) -> &mut NodeContext {
        self.context.as_mut().expect("imports are served within a turn only")
    }

    /// Returns the node whose turn it is.
    #[inline]
    pub(super) fn node(&mut self) -> NodeId {
        self.context().node
    }

    /// Checks the size of one transfer between guest and host, and the total of the turn. `what` names it in the error.
    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    fn count_bytes(&mut self, what: &str, len: usize, max: u32) -> Result<(), Stop> {
        if len as u64 > u64::from(max) {
            return Err(forbidden(format_args!("{what} has {len} bytes; at most {max} are allowed")));
        }
        self.counts.bytes += len as u64;
        if self.counts.bytes > TURN_BYTES_MAX {
            return Err(forbidden(format_args!("a turn handed over more than {TURN_BYTES_MAX} bytes")));
        }
        Ok(())
    }

    /// Counts a note, a log line or the reason of a halt against the limits.
    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    fn count_report(&mut self, what: &str, len: usize) -> Result<(), Stop> {
        self.count_bytes(what, len, NOTE_BYTES_MAX)?;
        self.counts.reports += 1;
        if self.counts.reports > TURN_EFFECTS_MAX {
            return Err(forbidden(format_args!("a turn had more than {TURN_EFFECTS_MAX} notes and log lines")));
        }
        self.context().count_event().map_err(Stop::Forbidden)
    }

    /// Records an effect; the node may crash right after it.
    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    pub(super) fn record_effect(&mut self, effect: &Effect<'_>) -> Result<(), Stop> {
        let effect_number = self.counts.effects;
        self.counts.effects += 1;
        if self.counts.effects > TURN_EFFECTS_MAX && !self.context().has_program_limits {
            return Err(forbidden(format_args!("a turn had more than {TURN_EFFECTS_MAX} effects")));
        }
        if let Err(reason) = self.context().count_event() {
            return Err(self.stop_at_limit(MachineLimit::Events, reason));
        }

        self.step.effect(effect);
        if self.decider.is_idle() { Ok(()) } else { self.maybe_crash_after(effect_number, *effect) }
    }

    /// Stops a node at a limit that guests and programs share. A guest traps with `reason`.
    #[cold]
    fn stop_at_limit(&mut self, limit: MachineLimit, reason: String) -> Stop {
        if !self.context().has_program_limits {
            return Stop::Forbidden(reason);
        }
        self.record_limit(limit);
        Stop::Down
    }

    /// Records that a program has reached a limit, as a line of its output. No limit applies to this line.
    pub fn record_limit(&mut self, limit: MachineLimit) {
        let node = self.node();
        let line = HostLine::Limit(limit).to_string();
        self.step.effect(&Effect::Printed { node, line: line.as_bytes() });
    }

    /// Crashes the node after its effect with this number, if the injector decides so.
    #[cold]
    fn maybe_crash_after(&mut self, effect_number: u32, effect: Effect<'_>) -> Result<(), Stop> {
        // Crash points do not count printed lines, so that adding a log line to a program does not move the crash.
        let nth = match effect {
            Effect::Printed { .. } => None,
            _ => Some(effect_number - self.counts.printed_lines),
        };

        let site = self.site(effect_number);
        if self.decider.decide_crash(site, nth, &effect) {
            self.record_decision(site, Decision::Crash);
            return Err(Stop::Down);
        }
        Ok(())
    }

    /// Returns the position in the run of this turn's effect, disk operation or fault point visit with this number.
    #[inline]
    fn site(&mut self, number: u32) -> Site {
        let context = self.context();
        (context.node, context.boot, context.calls, number)
    }

    /// Records a decision of the injector as a cause, so that a replay can repeat it. It takes no time.
    #[inline]
    fn record_decision(&mut self, (node, boot, call, n): Site, decision: Decision) {
        self.step.cause(0, &Cause::Decide { node, boot, call, n, decision });
    }

    /// Decides and records the fault of the next disk operation, if any. Only a write has a `write_offset`.
    #[inline]
    pub(super) fn decide_disk_fault(&mut self, write_offset: Option<u64>) -> Option<Decision> {
        let site = self.site(self.counts.disk_operations);
        self.counts.disk_operations = self.counts.disk_operations.saturating_add(1);

        let decision = self.decider.operation(site, write_offset)?;
        self.record_decision(site, decision);
        Some(decision)
    }

    /// Whether a fault has filled the disk. If so, it records a failed disk operation, so that a replay gets the same
    /// answer.
    pub fn finds_disk_full(&mut self) -> bool {
        let site = self.site(self.counts.disk_operations);
        self.decider.is_full(site) && self.decide_disk_fault(None).is_some()
    }

    /// Puts a message on the network. `operation` identifies the request of a client, and is 0 between nodes.
    pub(super) fn send_message(&mut self, to: Endpoint, operation: u64, bytes: &[u8]) -> Result<(), Stop> {
        let from = Endpoint::of_node(self.node());
        if self.mail.bytes() + bytes.len() as u64 > IN_FLIGHT_BYTES_MAX {
            let reason = format!("more than {IN_FLIGHT_BYTES_MAX} bytes of messages are on their way");
            return Err(self.stop_at_limit(MachineLimit::MessagesInFlight, reason));
        }
        let message = self.mail.post(from, to, operation, bytes);
        self.record_effect(&Effect::Sent { message, operation, bytes })
    }
}

/// Ends a turn that exceeds a limit.
#[cold]
fn forbidden(reason: std::fmt::Arguments<'_>) -> Stop {
    Stop::Forbidden(std::fmt::format(reason))
}

/// Rejects a file number or an end offset above the limits. `end` is `None` if its computation has overflowed.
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
        self.local_time
    }

    fn random(&mut self) -> u64 {
        self.context().stream.number()
    }

    #[inline]
    fn send(&mut self, to: u32, datagram: &[u8]) -> Result<(), Stop> {
        self.count_bytes("a datagram", datagram.len(), TRANSFER_BYTES_MAX)?;
        if let Some(count) = &mut self.context().script_messages_in_second {
            *count += 1;
            if *count > SCRIPT_MESSAGES_MAX {
                return Err(forbidden(format_args!(
                    "the script sent more than {SCRIPT_MESSAGES_MAX} messages in one simulated second"
                )));
            }
        }
        self.send_message(Endpoint::Node(to), 0, datagram)
    }

    #[inline]
    fn wake_at(&mut self, at: u64) -> Result<(), Stop> {
        let context = self.context();
        let node = context.node;
        let alarm = context.alarms;
        context.alarms += 1;
        context.alarm_set = at != NEVER;
        self.record_effect(&Effect::WakeAt { node, alarm, at })
    }

    fn disk_len(&mut self, file: u32) -> Result<u64, Stop> {
        check_file(file, Some(0))?;
        Ok(self.context().disk.len(file))
    }

    fn disk_read(&mut self, file: u32, offset: u64, into: &mut [u8]) -> Result<i32, Stop> {
        self.count_bytes("a disk read", into.len(), TRANSFER_BYTES_MAX)?;
        check_file(file, Some(0))?;
        let byte_count = self.context().disk.read(file, offset, into);
        Ok(i32::try_from(byte_count).expect("a transfer is at most 1 MiB"))
    }

    fn disk_write(&mut self, file: u32, offset: u64, bytes: &[u8]) -> Result<i32, Stop> {
        self.count_bytes("a disk write", bytes.len(), TRANSFER_BYTES_MAX)?;
        check_file(file, offset.checked_add(bytes.len() as u64))?;
        if self.context().disk.size() + bytes.len() as u64 > DISK_BYTES_MAX {
            return Err(forbidden(format_args!("the disk would exceed {DISK_BYTES_MAX} bytes")));
        }

        let actual_offset = match self.decide_disk_fault(Some(offset)) {
            Some(Decision::Failed { status }) => return Ok(status),
            // A write is not misdirected past the largest file size.
            Some(Decision::Misdirected { to }) if check_file(file, to.checked_add(bytes.len() as u64)).is_ok() => to,
            _ => offset,
        };
        self.context().disk.write(file, actual_offset, bytes);

        // The node does not notice a misdirected write. Its effect has the offset that it asked for.
        let node = self.node();
        let len = u32::try_from(bytes.len()).expect("a transfer is at most 1 MiB");
        self.record_effect(&Effect::Write { node, file, offset, len, hash: raftbox_abi::hash(bytes) })?;
        Ok(status::OK)
    }

    fn disk_truncate(&mut self, file: u32, len: u64) -> Result<i32, Stop> {
        check_file(file, Some(len))?;
        if let Some(Decision::Failed { status }) = self.decide_disk_fault(None) {
            return Ok(status);
        }

        let node = self.node();
        self.context().disk.truncate(file, len);
        self.record_effect(&Effect::Truncate { node, file, len })?;
        Ok(status::OK)
    }

    #[inline]
    fn disk_sync(&mut self, ticket: u64) -> Result<(), Stop> {
        // This only starts the sync. Its result comes in a later turn, with the guest's `ticket`.
        let context = self.context();
        let node = context.node;
        let sync = context.disk.sync(ticket);
        self.record_effect(&Effect::Sync { node, sync, ticket })
    }

    #[inline]
    fn reply(&mut self, client: u32, operation: u64, body: &[u8]) -> Result<(), Stop> {
        self.count_bytes("a reply", body.len(), TRANSFER_BYTES_MAX)?;
        self.send_message(Endpoint::Client(client), operation, body)
    }

    #[inline]
    fn note(&mut self, kind: u32, body: &[u8]) -> Result<(), Stop> {
        self.count_report("a note", body.len())?;
        // A script sends this note at each boot. From then on, its messages count against the limit for scripts.
        if kind == figure2::COMPLETE {
            self.context().script_messages_in_second.get_or_insert(0);
        }
        let node = self.node();
        self.step.effect(&Effect::Note { node, kind, body });
        Ok(())
    }

    #[inline]
    fn chance(&mut self, fault_point: u32) -> bool {
        let site = self.site(self.counts.fault_point_visits);
        self.counts.fault_point_visits = self.counts.fault_point_visits.saturating_add(1);

        let fires = self.decider.chance(site, fault_point);
        if fires {
            self.record_decision(site, Decision::Chance { site: fault_point });
        }
        fires
    }

    fn halt(&mut self, code: u32, reason: &[u8]) -> Stop {
        if let Err(stop) = self.count_report("the reason of a halt", reason.len()) {
            return stop;
        }
        let node = self.node();
        self.step.effect(&Effect::Halted { node, code, reason });
        Stop::Down
    }

    fn log(&mut self, level: u32, line: &[u8]) -> Result<(), Stop> {
        self.count_report("a log line", line.len())?;
        let node = self.node();
        self.push_log_line(node, level, String::from_utf8_lossy(line).into_owned());
        Ok(())
    }
}
