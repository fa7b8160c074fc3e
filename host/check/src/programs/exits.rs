//! Judges how programs end.
//!
//! A program fails if it exits with another code than 0, or if the host has to stop it. After a disk fault an exit is no failure. A
//! server that got a signal fails only if it panics. So does one that expects restarts, unless it does not stay up.

use super::disks::Disks;
use super::{PROGRAMS, Starts};
use crate::{Breach, BreachKind, Caveat, Ruling, Status, reasons};
use raftbox_event::{Effect, Endpoint, Event, Input, Micros, NodeId, SERVERS_MAX, Signal, printable};
use raftbox_observe::{EventRef, Observed};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;

/// The exit code of a program that SIGTERM has ended.
pub(super) const TERMINATED: u32 = 143;
/// The exit code of a program that SIGKILL has ended.
pub(super) const KILLED: u32 = 137;
/// A program's last line can be the reason of its exit if at most this time lies between them.
const LAST_WORDS: Micros = 100_000;
/// The most bytes that are kept of the report of a crash.
const CRASH_BYTES_MAX: usize = 64 << 10;

/// The way in which a program ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ending {
    Code(u32),
    Trap,
    /// A client still runs at the end of the run.
    Timeout,
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Code(code) => write!(f, "ends with exit code {code}"),
            Self::Trap => f.write_str("is stopped"),
            Self::Timeout => f.write_str("has not ended in time"),
        }
    }
}

/// Returns the failure of a program, or of one of its tests.
pub(super) fn failure(now: EventRef, node: NodeId, test: Option<&str>, message: &str, is_silent_trap: bool) -> Breach {
    let (test, message) = (test.map(|test| printable(test).into_owned()), printable(message).into_owned());
    let kind = BreachKind::Exit { test, message, is_silent_trap };
    Breach::new(PROGRAMS, now, format!("{} {}", Endpoint::of_node(node), predicate(&kind))).by(node).kind(kind)
}

/// Describes the failure of a program, to follow its name.
pub(super) fn predicate(kind: &BreachKind) -> String {
    let BreachKind::Exit { test, message, .. } = kind else { unreachable!("only `failure` makes these violations") };
    test.as_ref().map_or_else(|| message.clone(), |test| format!("fails {test}: {message}"))
}

/// A program that runs.
#[derive(Clone, Debug, Default)]
struct Running {
    has_ended: bool,
    /// The exit code that the last signal gives it.
    signalled: Option<u32>,
    /// The output that can explain its end: all of a client, which can be a test. Of a server the last line, or the report of a crash.
    output: String,
    /// The time of its last line.
    printed: Micros,
    is_crashing: bool,
}

impl Running {
    /// Returns the failure of the program, with the reason in its output. Each failed test is a failure of its own.
    fn failures(&self, now: EventRef, node: NodeId, ending: Ending) -> Vec<Breach> {
        let mut tests = reasons::failed_tests(&self.output, &|_, _| None);
        tests.retain(|(test, _)| test != "panic");
        if !tests.is_empty() {
            return tests.iter().map(|(test, message)| failure(now, node, Some(test), message, false)).collect();
        }
        let message = match (reasons::crash(&self.output), reasons::last_line(&self.output)) {
            (Some(reason), _) => format!("{ending}: {reason}"),
            // `main` of a Rust program has returned this.
            (None, Some(error)) if error.starts_with("Error: ") => format!("{ending}: {error}"),
            (None, Some(line)) if now.at - self.printed <= LAST_WORDS => format!("{ending}; its last line: {line}"),
            _ => return vec![failure(now, node, None, &ending.to_string(), ending == Ending::Trap)],
        };
        vec![failure(now, node, None, &message, false)]
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Exits {
    running: BTreeMap<NodeId, Running>,
    starts: Starts,
    /// The failures, in order.
    pub(super) failures: Vec<Breach>,
    is_over: bool,
}

impl Exits {
    pub(super) fn new(starts: Starts) -> Self {
        Self { starts, ..Self::default() }
    }

    /// Processes an event of a machine.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, node: NodeId, disks: &Disks) {
        match observed.event {
            Event::Cause(cause) => match cause.input() {
                Input::Signal { signal: Signal::Terminate, .. } => self.running(node).signalled = Some(TERMINATED),
                Input::Signal { signal: Signal::Kill, .. } => self.running(node).signalled = Some(KILLED),
                Input::Boot { .. } => {
                    self.running.insert(node, Running::default());
                    self.starts.boots(node);
                }
                _ => {}
            },
            Event::Effect(Effect::Exited { code, .. }) => self.exits(observed.moment(), node, *code, disks),
            Event::Effect(Effect::Trapped { .. }) => {
                self.running(node).has_ended = true;
                if !disks.excuses(node) {
                    self.failures.extend(self.failures_of(observed.moment(), node, Ending::Trap, disks));
                }
            }
            Event::Effect(_) => {}
        }
    }

    fn running(&mut self, node: NodeId) -> &mut Running {
        self.running.entry(node).or_default()
    }

    /// Keeps a line that can explain the end of its program.
    pub(super) fn printed(&mut self, at: Micros, node: NodeId, line: &str) {
        let running = self.running(node);
        if line.is_empty() && !running.is_crashing {
            return;
        }
        if node <= SERVERS_MAX && !running.is_crashing {
            running.output.clear();
        } else if node <= SERVERS_MAX && running.output.len() > CRASH_BYTES_MAX {
            return;
        }
        running.is_crashing |= reasons::begins_crash(line);
        running.output.extend([line, "\n"]);
        running.printed = at;
    }

    fn exits(&mut self, now: EventRef, node: NodeId, code: u32, disks: &Disks) {
        self.starts.exits(node, now.at);
        self.running(node).has_ended = true;
        let Running { signalled, is_crashing, .. } = *self.running(node);
        // The handler of a server can choose any exit code.
        let is_asked = signalled == Some(code) || (signalled.is_some() && node <= SERVERS_MAX && !is_crashing);
        let restarts = !is_crashing && self.starts.exits_of(node).is_some();
        if !is_asked && (code != 0 || restarts) && !disks.excuses(node) {
            let failures = self.failures_of(now, node, Ending::Code(code), disks);
            self.starts.exits_of(node).filter(|_| restarts).unwrap_or(&mut self.failures).extend(failures);
        }
    }

    fn failures_of(&self, now: EventRef, node: NodeId, ending: Ending, disks: &Disks) -> Vec<Breach> {
        let all = self.running[&node].failures(now, node, ending).into_iter();
        all.map(|breach| disks.qualify(breach.caveat(self.starts.is_setup(node).then_some(Caveat::InSetup)))).collect()
    }

    /// Ends the run. `has_roles` says whether any log has named a role.
    pub(super) fn finish(&mut self, now: EventRef, calm: Option<&Range<Micros>>, disks: &Disks, has_roles: bool) {
        self.is_over = true;
        for node in Vec::from_iter(self.running_clients()) {
            let client = self.running(node);
            // Its last line is no reason for the end of the run.
            (client.has_ended, client.printed) = (true, 0);
            if !disks.is_damaged(node) {
                self.failures.extend(self.failures_of(now, node, Ending::Timeout, disks));
            }
        }
        self.failures.extend(self.starts.loops(calm, now.at));
        if self.failures.is_empty() {
            self.failures.extend(self.starts.missed(now, has_roles));
        }
    }

    fn running_clients(&self) -> impl Iterator<Item = NodeId> {
        self.running.range(SERVERS_MAX + 1..).filter(|(_, client)| !client.has_ended).map(|(node, _)| *node)
    }

    /// Whether the exit of this machine has ended the work of the clients.
    pub(super) fn was_last_client(&self, node: NodeId) -> bool {
        node > SERVERS_MAX && !self.starts.is_setup(node) && self.running_clients().next().is_none()
    }

    pub(super) fn is_running(&self, node: NodeId) -> bool {
        self.running.get(&node).is_some_and(|program| !program.has_ended)
    }

    pub(super) fn all_servers_run(&self) -> bool {
        self.running.range(..=SERVERS_MAX).all(|(_, server)| !server.has_ended)
    }

    /// Whether the run is over, and no program has failed.
    pub(super) fn have_ended_well(&self) -> bool {
        self.is_over && self.failures.is_empty()
    }

    /// Returns a ruling for each different failure of each program, in order. Without a failure it returns one.
    pub(super) fn rulings(&self) -> Vec<Ruling> {
        if self.failures.is_empty() {
            return vec![Ruling::new(PROGRAMS, self.starts.doubt().map_or(Status::Held, Status::Unknown))];
        }
        let mut known = BTreeSet::new();
        let different = self.failures.iter().filter(|breach| known.insert(breach.to_string()));
        different.map(|breach| Ruling::new(PROGRAMS, breach.clone().into())).collect()
    }
}
