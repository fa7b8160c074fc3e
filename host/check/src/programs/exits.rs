//! Judges how programs end.
//!
//! A program fails if it exits with another code than 0, or if the host has to stop it. So does a server that exits while clients still
//! run. Only a deliberate end can have an excuse: a disk fault, a signal, or the key `restart`.

use super::disks::Disks;
use super::members::Members;
use super::{PROGRAMS, Starts};
use crate::excuse::{Excuses, Ground};
use crate::{Breach, BreachKind, Caveat, Ruling, Status, reasons};
use raftbox_event::{
    Effect, Endpoint, Event, Input, Micros, NodeId, SERVERS_MAX, Signal, is_client, is_server, printable,
};
use raftbox_observe::host_line::HostLine;
use raftbox_observe::roster::Roster;
use raftbox_observe::{EventRef, Observed};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;

/// The exit code of a program that SIGTERM has ended.
pub(super) const TERMINATED: u32 = 143;
/// The exit code of a program that SIGKILL has ended.
pub const KILLED: u32 = 137;
/// A message quotes a program's last line if at most this time lies between that line and the exit. No verdict depends on it.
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
    /// Whether the report of its crash names a defect.
    has_defect: bool,
}

impl Running {
    /// Whether the runtime has reported a defect: in a crash, or in the last line, if the program has recovered and logged it.
    fn shows_defect(&self) -> bool {
        self.has_defect || self.output.lines().next().is_some_and(reasons::mentions_defect)
    }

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
    pub(super) fn observe(
        &mut self,
        observed: &Observed<'_>,
        node: NodeId,
        disks: &Disks,
        members: &Members,
        excuses: &mut Excuses,
    ) {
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
            Event::Effect(Effect::Exited { code, .. }) => {
                self.starts.exits(node, observed.at);
                self.ends(observed.moment(), node, Ending::Code(*code), disks, members, excuses);
            }
            Event::Effect(Effect::Trapped { .. }) => {
                self.ends(observed.moment(), node, Ending::Trap, disks, members, excuses);
            }
            Event::Effect(_) => {}
        }
    }

    fn running(&mut self, node: NodeId) -> &mut Running {
        self.running.entry(node).or_default()
    }

    /// Keeps a line that can explain the end of its program.
    pub(super) fn printed(&mut self, now: EventRef, node: NodeId, line: &str) {
        if let Some(message) = reasons::recovered_defect(line) {
            self.failures.push(failure(now, node, None, &format!("panics in a handler: {message}"), false));
        }
        let running = self.running(node);
        if line.is_empty() && !running.is_crashing {
            return;
        }
        let goes_on = matches!(HostLine::parse(line), Some(HostLine::Unsupported(_)));
        let begins_crash = reasons::begins_crash(line) && !goes_on;
        running.has_defect |= (running.is_crashing || begins_crash) && reasons::names_defect(line);
        if is_server(node) && !running.is_crashing {
            running.output.clear();
        } else if is_server(node) && running.output.len() > CRASH_BYTES_MAX {
            return;
        }
        running.is_crashing |= begins_crash;
        running.output.extend([line, "\n"]);
        running.printed = now.at;
    }

    fn ends(
        &mut self,
        now: EventRef,
        node: NodeId,
        ending: Ending,
        disks: &Disks,
        members: &Members,
        excuses: &mut Excuses,
    ) {
        self.running(node).has_ended = true;
        let is_orderly = ending != Ending::Trap && !self.running[&node].is_crashing;
        if self.is_expected(node, ending) || is_orderly && members.roster.server(node).may_be_removed() {
            return;
        }
        let (ground, failures) =
            (self.ground(node, ending, disks, members), self.failures_of(now, node, ending, disks));
        if !excuses.grant(PROGRAMS, node, now.number(), ground) {
            self.failures.extend(failures);
        } else if ground == Some(Ground::Restart) {
            self.starts.add_exits(node, failures);
        }
    }

    /// Whether a program has obeyed a signal, or has ended without an error when nothing needs it.
    fn is_expected(&self, node: NodeId, ending: Ending) -> bool {
        let is_needed = is_server(node) && (self.starts.restarts(node) || self.running_clients().next().is_some());
        match self.running[&node].signalled {
            // A client with a failed test has failed even with exit code 0, because `TestMain` can drop the result.
            _ if is_client(node) && reasons::has_failed_test(&self.running[&node].output) => false,
            Some(code) => [Ending::Code(0), Ending::Code(code)].contains(&ending),
            None => ending == Ending::Code(0) && !is_needed,
        }
    }

    /// Returns the excuse for an unexpected end.
    fn ground(&self, node: NodeId, ending: Ending, disks: &Disks, members: &Members) -> Option<Ground> {
        let program = &self.running[&node];
        // A panic can end in a trap. Any other trap is an endless loop or a forbidden instruction.
        let is_stopped = ending == Ending::Trap && !program.is_crashing;
        if is_client(node) || is_stopped || program.shows_defect() {
            return None;
        }
        if let Some(trouble) = disks.excuse(node) {
            return Some(Ground::Exit(trouble));
        }
        let succeeds = ending == Ending::Code(0);
        // Only a disk fault excuses a panic.
        if program.is_crashing && !succeeds {
            return None;
        }
        if program.signalled.is_some() {
            return Some(Ground::Signal);
        }
        // A member that exits with code 0 believes that it was removed. The operator has not removed it, so it has no excuse.
        if succeeds && members.operating.changes_members && members.roster.server(node).is_member() {
            return None;
        }
        if self.starts.restarts(node) {
            return Some(Ground::Restart);
        }
        succeeds.then_some(Ground::Retirement)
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
            // The client has timed out, so its last line explains nothing. The time 0 keeps that line out of the message.
            (client.has_ended, client.printed) = (true, 0);
            self.failures.extend(self.failures_of(now, node, Ending::Timeout, disks));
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
        is_client(node) && !self.starts.is_setup(node) && self.running_clients().next().is_none()
    }

    pub(super) fn is_running(&self, node: NodeId) -> bool {
        self.running.get(&node).is_some_and(|program| !program.has_ended)
    }

    pub(super) fn all_members_run(&self, roster: &Roster) -> bool {
        self.running
            .range(..=SERVERS_MAX)
            .all(|(node, server)| !server.has_ended || !roster.server(*node).may_be_member())
    }

    /// Whether the run is over, and no program has failed.
    pub(super) fn have_ended_well(&self) -> bool {
        self.is_over && self.failures.is_empty()
    }

    /// Returns a ruling for each different failure of each program, in order. Without a failure it returns one.
    pub(super) fn rulings(&self) -> Vec<Ruling> {
        if self.failures.is_empty() {
            return vec![
                Ruling::new(PROGRAMS, self.starts.doubt().map_or(Status::Held, Status::Unknown))
                    .after_examining(self.running.len()),
            ];
        }
        let mut known = BTreeSet::new();
        let different = self.failures.iter().filter(|breach| known.insert(breach.to_string()));
        different.map(|breach| Ruling::new(PROGRAMS, breach.clone().into())).collect()
    }
}
