//! Judges a cluster of programs: by how they end, and by the logs, assertions and history that they print.
//!
//! A program fails if it exits with another code than 0, or if the host has to stop it. After a disk fault an exit is no
//! failure: until the next start if a write failed, and for the rest of the run if data was damaged. A server that got a signal
//! fails only if it panics. So does one that expects restarts, unless it does not stay up.

mod client_checks;
mod history;
mod majority;
mod reached;
mod replicas;
mod starts;

pub use history::Judged;

#[doc(hidden)]
pub use replicas::TERM_MONOTONIC;
pub use starts::{STABLE, Starts};

use super::assertions::{Assertion, Counts};
use super::{OWN_PROPERTIES, Verdict, Violation, reasons};
use majority::Majority;
use raftbox_event::units::seconds;
use raftbox_event::{
    Cause, Decision, DiskFault, Effect, Endpoint, Event, Input, Micros, NodeId, SERVERS_MAX, Signal, SyncScope,
    printable,
};
use raftbox_observe::Observed;
use raftbox_observe::client_line::ClientLine;
use raftbox_observe::logs::progress::Progress;
use raftbox_observe::logs::{Logs, Reported};
use replicas::Replicas;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The property that every program ends well.
pub const PROGRAMS: &str = "programs-end-well";
/// The property that a term has at most one leader.
pub const ELECTION_SAFETY: &str = "election-safety";
/// The property that a server leads after the faults have ended.
pub const LIVENESS: &str = "liveness";
/// The exit code of a program that SIGTERM has ended.
const TERMINATED: u32 = 143;
/// The exit code of a program that SIGKILL has ended.
const KILLED: u32 = 137;
/// The property that a printed history has the right form.
pub const HISTORY: &str = "history";

/// The property that each rule for logs in the cluster file matches a line. It is only reported if one does not.
pub const LOG_RULES: &str = "log-rules";
/// The end of a violation after a crash that can have lost names which ext4 keeps.
#[doc(hidden)]
pub const WITH_POSIX: &str = " (with disk.names = \"posix\")";

/// The end of a failure of the machine that runs `[setup]`.
const IN_SETUP: &str = " (it runs [setup])";

/// A program's last line can be the reason of its exit if at most this time lies between them.
const LAST_WORDS: Micros = 100_000;
/// The most bytes that are kept of the report of a crash.
const CRASH_BYTES_MAX: usize = 64 << 10;
/// The word before the name of a test that fails in a client.
const FAILS: &str = "fails ";

/// A program that failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The program.
    pub program: Endpoint,
    /// The event that showed it, and its time.
    pub event: (u64, Micros),
    /// Its mistake, to follow its name.
    pub what: String,
}

/// A program that runs.
#[derive(Clone, Debug, Default)]
struct Running {
    has_ended: bool,
    had_disk_fault: bool,
    /// The exit code that the last signal gives it.
    signalled: Option<u32>,
    /// The output that can explain its end: all of a client, which can be a test. Of a server the last line, or the report of a crash.
    output: String,
    /// The time of its last line.
    printed: Micros,
    is_crashing: bool,
}

impl Running {
    /// Describes the end of the program, with its reason. Each failed test has a text of its own.
    fn describe(&self, how: &str, at: Micros) -> Vec<String> {
        let mut tests = reasons::failed_tests(&self.output, &|_, _| None);
        tests.retain(|(test, _)| test != "panic");
        if !tests.is_empty() {
            return tests.into_iter().map(|(test, message)| format!("{FAILS}{test}: {message}")).collect();
        }
        vec![match (reasons::crash(&self.output), reasons::last_line(&self.output)) {
            (Some(reason), _) => format!("{how}: {reason}"),
            // `main` of a Rust program has returned this.
            (None, Some(error)) if error.starts_with("Error: ") => format!("{how}: {error}"),
            (None, Some(line)) if at - self.printed <= LAST_WORDS => format!("{how}; its last line: {line}"),
            _ => how.to_owned(),
        }]
    }
}

/// Splits a violation of [`PROGRAMS`] into the machine, the failed test if there is one, and the rest.
#[doc(hidden)]
#[must_use]
pub fn parts(what: &str) -> (&str, Option<&str>, &str) {
    let (machine, rest) = what.split_once(' ').unwrap_or_default();
    let test = rest.strip_prefix(FAILS).and_then(|rest| rest.split_once(": "));
    test.map_or((machine, None, rest), |(test, message)| (machine, Some(test), message))
}

/// The line of a history, with its event.
#[derive(Clone, Debug)]
struct Entry {
    event: (u64, Micros),
    line: String,
}

/// The state of the programs of a run, as far as the checks need it.
#[derive(Clone, Debug, Default)]
pub struct Programs {
    running: BTreeMap<NodeId, Running>,
    failures: Vec<Failure>,
    entries: Vec<Entry>,
    last: (u64, Micros),
    /// The program with which each server began. Servers of different programs are no Raft group.
    first: Vec<usize>,
    /// The leader of each group and term among the servers of a program, as their logs tell it.
    leaders: BTreeMap<(Option<usize>, String, u64), NodeId>,
    second_leader: Option<Violation>,
    logs: Logs,
    /// The time after the faults, in which a server must lead.
    calm: Option<Range<Micros>>,
    /// Whether a log has named a role, and whether a server has led in that time.
    has_roles: bool,
    has_led: bool,
    /// The servers whose data was damaged.
    damaged: BTreeSet<NodeId>,
    /// The servers with syncs that ext4 might have answered otherwise, and the first event in which one of them crashed.
    posix: (BTreeSet<NodeId>, Option<u64>),
    starts: Starts,
    /// The mistake that the built-in client has reported.
    mistake: Option<String>,
    is_over: bool,
    replicas: Replicas,
    client_checks: client_checks::ClientChecks,
    majority: Option<Majority>,
    assertions: Counts,
    false_assertion: Option<Violation>,
    reached: reached::Reached,
}

/// Whether a line is an entry of a history, such as `{"process": 0, "type": "invoke", "f": "read", "key": "x"}`. Structured logs
/// often have some of these keys.
#[must_use]
pub fn is_entry(line: &str) -> bool {
    let line = line.trim();
    let has = |key: &str| line.contains(key);
    line.starts_with('{') && line.ends_with('}') && has("\"process\"") && has("\"type\"") && has("\"f\"")
}

impl Programs {
    /// Before the first event. `first` tells which program each server runs first. A server must lead during `calm`.
    #[must_use]
    pub fn new(first: Vec<usize>, logs: Logs, calm: Option<Range<Micros>>) -> Self {
        Self { first, logs, calm, ..Self::default() }
    }

    /// Sets the programs that start late, or again after an exit.
    #[doc(hidden)]
    #[must_use]
    pub fn with_starts(self, starts: Starts) -> Self {
        Self { starts, ..self }
    }

    /// Sets the rules for the progress of replicas. With `patience`, a connected majority must answer within this time.
    #[doc(hidden)]
    #[must_use]
    pub fn with_replicas(self, progress: Progress, patience: Option<Micros>) -> Self {
        Self { replicas: Replicas::new(progress), majority: patience.map(Majority::new), ..self }
    }

    /// Processes the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        self.last = (observed.index, observed.at);
        if self.calm.as_ref().is_some_and(|calm| observed.at < calm.start) {
            self.majority.iter_mut().for_each(|majority| majority.observe(observed));
        }
        let Some(node) = observed.event.node() else { return };
        let report = self.replicas.observe(observed, self.calm.as_ref());
        match ClientLine::of(observed.event) {
            Some(ClientLine::Mistake(why)) => drop(self.mistake.get_or_insert_with(|| printable(&why).into_owned())),
            Some(ClientLine::Check { property, holds, text }) => {
                self.client_checks.reported(observed.moment(), property, holds, &text);
            }
            _ => {}
        }
        let reported = self.logs.observe(observed.event);
        self.reached.observe(observed.event, reported.as_ref(), report.as_ref());
        if let Some(Reported { server, is_only, .. }) = reported {
            self.has_roles |= server.role.is_some();
            if is_only {
                self.leads(node, server.term);
            }
        }
        self.has_led |= self.calm.as_ref().is_some_and(|calm| observed.at > calm.start) && self.logs.has_leader();
        match observed.event {
            Event::Cause(cause) if let Input::Signal { signal, .. } = cause.input() => {
                self.running(node).signalled = Some(match signal {
                    Signal::Terminate => TERMINATED,
                    Signal::Kill => KILLED,
                });
            }
            Event::Cause(Cause::Boot { .. }) => {
                self.running.insert(node, Running::default());
                self.starts.boots(node);
            }
            Event::Cause(
                Cause::Synced { status: ..0, .. }
                | Cause::Decide { decision: Decision::Misdirected { .. }, .. }
                | Cause::Disk {
                    fault:
                        DiskFault::Rot { .. }
                        | DiskFault::Wiped
                        | DiskFault::Lies { lies: true }
                        | DiskFault::Restored { .. },
                    ..
                },
            ) => self.damaged.extend([node]),
            Event::Cause(Cause::Disk { fault: DiskFault::Swapped { with }, .. }) => self.damaged.extend([node, *with]),
            Event::Effect(effect) if effect.sync_scope().is_some_and(SyncScope::is_posix) => {
                self.posix.0.extend([node]);
            }
            Event::Cause(Cause::Crash { .. } | Cause::Decide { decision: Decision::Crash, .. })
                if self.posix.0.contains(&node) =>
            {
                self.posix.1.get_or_insert(observed.index);
            }
            Event::Cause(Cause::Decide { decision: Decision::Failed { .. }, .. }) => {
                self.running(node).had_disk_fault = true;
            }
            Event::Effect(Effect::Printed { line, .. }) => self.printed(node, &String::from_utf8_lossy(line)),
            Event::Effect(Effect::Exited { code, .. }) => self.exits(node, *code),
            Event::Effect(Effect::Trapped { .. }) => self.ends(node, true, "is stopped"),
            _ => {}
        }
    }

    fn running(&mut self, node: NodeId) -> &mut Running {
        self.running.entry(node).or_default()
    }

    /// A Raft server tells that it leads.
    fn leads(&mut self, node: NodeId, term: u64) {
        let group = self.first.get(node as usize - 1).copied();
        let name = self.logs.group(node).to_owned();
        let of = if name.is_empty() { String::new() } else { format!(" of {name}") };
        let first = *self.leaders.entry((group, name, term)).or_insert(node);
        if first != node && self.second_leader.is_none() {
            let (event, at) = self.last;
            let [one, other] = [first, node].map(Endpoint::of_node);
            let what = format!("{one} and {other} both led term {term}{of}, as their logs say (Election Safety, 5.2)");
            let what = what + self.names_rule(event);
            self.second_leader = Some(Violation { event, at, what });
        }
    }

    fn printed(&mut self, node: NodeId, line: &str) {
        let event = self.last;
        if is_entry(line) {
            return self.entries.push(Entry { event, line: line.trim().to_owned() });
        }
        if super::assertions::start(line).is_some() {
            return Assertion::of(line).iter().for_each(|assertion| self.asserts(node, assertion));
        }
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
        running.printed = event.1;
    }

    /// Servers also assert that their disk works, so an assertion does not count where an exit would not.
    fn asserts(&mut self, node: NodeId, assertion: &Assertion) {
        assertion.count(&mut self.assertions);
        let is_excused = self.damaged.contains(&node) || self.running(node).had_disk_fault;
        if let Some(what) = assertion.violation().filter(|_| !is_excused) {
            let ((event, at), rule) = (self.last, self.names_rule(self.last.0));
            let what = format!("{} {what}{rule}", Endpoint::of_node(node));
            self.false_assertion.get_or_insert(Violation { event, at, what });
        }
    }

    fn exits(&mut self, node: NodeId, code: u32) {
        self.starts.exits(node, self.last.1);
        let mut clients = self.running.range(SERVERS_MAX + 1..);
        if node > SERVERS_MAX
            && !self.starts.is_setup(node)
            && clients.all(|(other, client)| *other == node || client.has_ended)
        {
            self.replicas.fix_goal();
        }
        let Running { signalled, is_crashing, .. } = *self.running(node);
        // The handler of a server can choose any exit code.
        let is_asked = signalled == Some(code) || (signalled.is_some() && node <= SERVERS_MAX && !is_crashing);
        let restarts = !is_crashing && self.starts.exits_of(node).is_some();
        let before = self.failures.len();
        self.ends(node, !is_asked && (code != 0 || restarts), &format!("ends with exit code {code}"));
        if let Some(exits) = self.starts.exits_of(node).filter(|_| restarts) {
            exits.extend(self.failures.drain(before..));
        }
    }

    fn ends(&mut self, node: NodeId, is_failure: bool, how: &str) {
        let (program, event) = (Endpoint::of_node(node), self.last);
        let (is_damaged, rule) = (self.damaged.contains(&node), self.names_rule(event.0));
        let setup = if self.starts.is_setup(node) { IN_SETUP } else { "" };
        let running = self.running(node);
        running.has_ended = true;
        if is_failure && !running.had_disk_fault && !is_damaged {
            let all = running.describe(how, event.1).into_iter();
            self.failures.extend(all.map(|what| Failure {
                program,
                event,
                what: printable(&what).into_owned() + setup + rule,
            }));
        }
    }

    /// Returns the end of a violation in this event.
    fn names_rule(&self, event: u64) -> &'static str {
        if self.posix.1.is_some_and(|crash| crash < event) { WITH_POSIX } else { "" }
    }

    /// Ends the run. All clients must have ended by now.
    pub fn finish(&mut self) {
        self.is_over = true;
        let waits = |(node, running): (&NodeId, &Running)| (*node > SERVERS_MAX && !running.has_ended).then_some(*node);
        for node in self.running.iter().filter_map(waits).collect::<Vec<_>>() {
            let running = self.running(node);
            (running.had_disk_fault, running.printed) = (false, 0);
            self.ends(node, true, "has not ended in time");
        }
        self.failures.extend(self.starts.loops(self.calm.as_ref(), self.last.1));
        if self.failures.is_empty() {
            self.failures.extend(self.starts.missed(self.last, self.has_roles));
        }
    }

    /// The programs that failed, in order.
    #[must_use]
    pub fn failures(&self) -> &[Failure] {
        &self.failures
    }

    /// The number of entries in the printed history.
    #[must_use]
    pub fn entries(&self) -> usize {
        self.entries.len()
    }

    /// The verdict for each property.
    #[must_use]
    pub fn verdicts(&self) -> Vec<(&'static str, Verdict)> {
        let history = self.judged().map(|judged| judged.verdict);
        [self.end()]
            .into_iter()
            .chain(self.of_output(history.as_ref()))
            .chain(self.log_rules())
            .chain(history)
            .collect()
    }

    /// The verdicts that come from logs and assertions. A wrong answer in the `history` also spoils the checks of the client, so
    /// these are left out then.
    #[doc(hidden)]
    #[must_use]
    pub fn of_output(&self, history: Option<&(&'static str, Verdict)>) -> Vec<(&'static str, Verdict)> {
        let own = self.false_assertion.as_ref().map_or(Verdict::Pass, Verdict::from);
        let own = (!self.assertions.is_empty()).then_some((OWN_PROPERTIES, own));
        // A server that may exit may also stop its work.
        let is_well = |server: &Running| !server.has_ended && !server.had_disk_fault;
        let runs = |node: NodeId| !self.damaged.contains(&node) && self.running.get(&node).is_some_and(is_well);
        let replicas = self.replicas.verdicts(
            self.calm.as_ref(),
            (self.last, self.is_over && self.failures.is_empty()),
            &runs,
            &self.damaged,
        );
        let is_wrong = history.is_some_and(|(_, verdict)| verdict.is_violated());
        let replicas = self.client_checks.verdicts().filter(|_| !is_wrong).chain(replicas);
        [self.elections(), self.liveness(), own].into_iter().flatten().chain(replicas).collect()
    }

    /// The reports of the programs' own assertions.
    #[doc(hidden)]
    #[must_use]
    pub fn assertions(&self) -> &Counts {
        &self.assertions
    }

    /// How often the cluster has done what a hunt must reach. A count is 0 only if it could be more.
    #[doc(hidden)]
    #[must_use]
    pub fn reached(&self) -> BTreeMap<String, u64> {
        self.reached.counts(self.has_roles)
    }

    fn unmatched(&self) -> impl Iterator<Item = &'static str> {
        self.logs.unmatched().chain(self.replicas.progress.unmatched())
    }

    /// Whether a line has matched the rule for logs with this key.
    #[must_use]
    pub fn has_matched(&self, key: &str) -> bool {
        self.unmatched().all(|unmatched| unmatched != key)
    }

    /// The rules for logs that no line has matched, if there are any.
    #[must_use]
    pub fn log_rules(&self) -> Option<(&'static str, Verdict)> {
        let keys: Vec<String> = self.unmatched().map(|key| format!("`log.{key}`")).collect();
        (!keys.is_empty())
            .then(|| (LOG_RULES, Verdict::Unobserved { missing: format!("a line that matches {}", keys.join(" or ")) }))
    }

    /// Whether each term had one leader, if the logs of Raft servers name any.
    #[must_use]
    pub fn elections(&self) -> Option<(&'static str, Verdict)> {
        let verdict = self.second_leader.as_ref().map_or(Verdict::Pass, Verdict::from);
        (!self.leaders.is_empty()).then_some((ELECTION_SAFETY, verdict))
    }

    /// Whether a server has led after the faults, if logs name roles and the run lasted long enough to tell.
    #[must_use]
    pub fn liveness(&self) -> Option<(&'static str, Verdict)> {
        if self.calm.is_some() && self.logs.has_leader_rule() && !self.has_roles {
            return Some((LIVENESS, Verdict::Unknown { why: "no line of a server matches `log.leader`".into() }));
        }
        let stall = self.majority.as_ref().and_then(Majority::violation).filter(|_| self.has_roles);
        if let Some(stall) = stall {
            return Some((LIVENESS, stall.into()));
        }
        let (calm, (event, at)) = (self.calm.as_ref().filter(|_| self.has_roles)?, self.last);
        if self.has_led {
            return Some((LIVENESS, Verdict::Pass));
        }
        let all_run = self.running.range(..=SERVERS_MAX).all(|(_, server)| !server.has_ended);
        (all_run && at >= calm.end).then(|| {
            let what =
                format!("no server has led in the {} after the faults, as their logs say", seconds(at - calm.start));
            (LIVENESS, Verdict::Violated { event, at, what })
        })
    }

    /// Whether every program has ended well.
    #[must_use]
    pub fn end(&self) -> (&'static str, Verdict) {
        let doubt = || self.starts.doubt().map(|why| Verdict::Unknown { why });
        (PROGRAMS, self.violations().into_iter().next().or_else(doubt).unwrap_or(Verdict::Pass))
    }

    /// Each different failure of each program, in order.
    #[doc(hidden)]
    #[must_use]
    pub fn violations(&self) -> Vec<Verdict> {
        let mut known = BTreeSet::new();
        let violation = |Failure { program, event: (event, at), what }: &Failure| {
            let what = format!("{program} {what}");
            known.insert(what.clone()).then_some(Verdict::Violated { event: *event, at: *at, what })
        };
        self.failures.iter().filter_map(violation).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The verdicts on a client that prints a line each second, and then exits with this code.
    fn judged(lines: &[&str], code: u32) -> Programs {
        let mut programs = Programs::default();
        let node = SERVERS_MAX + 1;
        let boot = Event::Cause(Cause::Boot { node, survivors: Vec::new() });
        let printed = lines.iter().map(|line| Event::Effect(Effect::Printed { node, line: line.as_bytes() }));
        let events: Vec<_> =
            [boot].into_iter().chain(printed).chain([Event::Effect(Effect::Exited { node, code })]).collect();
        for (index, event) in (0..).zip(&events) {
            programs.observe(&Observed { index, at: index * 1_000_000, event, note: None });
        }
        programs.finish();
        programs
    }

    fn history(lines: &[&str]) -> Option<(&'static str, Verdict)> {
        judged(lines, 0).verdicts().into_iter().nth(1)
    }

    const WRITE: &str = r#"{"process": 0, "type": "invoke", "f": "write", "key": "x", "value": 1}"#;
    const READ: &str = r#"{"process": 1, "type": "invoke", "f": "read", "key": "x"}"#;

    fn read(value: u32) -> String {
        format!(r#"{{"process": 1, "type": "ok", "f": "read", "key": "x", "value": {value}}}"#)
    }

    #[test]
    fn a_printed_history_is_judged_and_other_lines_are_not() {
        let written = r#"{"process": 0, "type": "ok", "f": "write", "key": "x", "value": 1}"#;
        let log = r#"{"process": "api", "type": "server", "level": "info"}"#;
        assert_eq!(history(&["hello", log]), None);
        assert_eq!(
            history(&[WRITE, log, written, READ, &read(1)]),
            Some((super::super::LINEARIZABILITY, Verdict::Pass))
        );
        let Some((_, Verdict::Violated { event, what, .. })) = history(&[WRITE, written, READ, &read(2)]) else {
            panic!()
        };
        assert!(event == 4 && what.contains("3.000 s"), "{event} {what}");
        assert!(matches!(history(&[&read(1)]), Some((HISTORY, Verdict::Violated { event: 1, .. }))));
    }

    #[test]
    fn two_leaders_of_a_term_are_found_in_the_logs() {
        let judge = |lines: &[(NodeId, &str)], first: [usize; 2]| {
            let mut programs = Programs::new(first.into(), Logs::new(2, Vec::new()), None);
            for (index, (node, line)) in (0..).zip(lines) {
                let event = Event::Effect(Effect::Printed { node: *node, line: line.as_bytes() });
                programs.observe(&Observed { index, at: index, event: &event, note: None });
            }
            programs
                .verdicts()
                .into_iter()
                .find(|(property, _)| *property == ELECTION_SAFETY)
                .map(|(_, verdict)| verdict)
        };
        let won = |term: u32| format!("[INFO]  raft: election won: term={term} tally=2");
        assert_eq!(
            judge(&[(1, "ready"), (2, "1 became leader at term 2")], [0, 0]),
            None,
            "nobody says that there is one group"
        );
        assert_eq!(judge(&[(1, &won(2)), (2, &won(3)), (1, &won(2))], [0, 0]), Some(Verdict::Pass));
        let both = [(1, &*won(2)), (2, &*won(2))];
        assert_eq!(judge(&both, [0, 2]), Some(Verdict::Pass), "different programs are no group");
        let Some(Verdict::Violated { event: 1, what, .. }) = judge(&both, [0, 0]) else { panic!() };
        assert!(what.starts_with("S1 and S2 both led term 2"), "{what}");
    }

    #[test]
    fn a_server_must_lead_after_the_faults() {
        let judge = |lines: &[(Micros, &str)]| {
            let mut programs = Programs::new(vec![0], Logs::new(1, Vec::new()), Some(10..20));
            for (at, line) in lines {
                let event = Event::Effect(Effect::Printed { node: 1, line: line.as_bytes() });
                programs.observe(&Observed { index: *at, at: *at, event: &event, note: None });
            }
            programs.liveness().map(|(_, verdict)| verdict == Verdict::Pass)
        };
        let (leads, follows) = ("became leader at term 1", "became follower at term 2");
        assert_eq!(judge(&[(1, leads), (25, "hello")]), Some(true));
        assert_eq!(judge(&[(1, leads), (5, follows), (25, "hello")]), Some(false));
        assert_eq!(judge(&[(5, follows), (15, "hello")]), None, "the run is too short");
        assert_eq!(judge(&[(25, "hello")]), None, "this is no Raft");
        let silent =
            Programs::new(vec![0], Logs::new(1, vec![("boss".into(), raftbox_observe::logs::KEYS[0].1)]), Some(10..20));
        assert!(matches!(silent.liveness(), Some((_, Verdict::Unknown { .. }))));
    }

    #[test]
    fn a_server_with_a_disk_fault_need_not_catch_up() {
        let rot = Cause::Disk { node: 2, fault: DiskFault::Rot { file: 0, offset: 0, xor: 1 } };
        let failed = Cause::Decide { node: 2, boot: 1, call: 0, n: 0, decision: Decision::Failed { status: -1 } };
        for (fault, is_violated) in [(Cause::Pause { node: 2 }, true), (rot, false), (failed, false)] {
            let progress = Progress::new(vec![("applied", "at {index}".into())], true, vec![1, 2]);
            let mut programs = Programs::new(vec![0; 2], Logs::default(), Some(10..20)).with_replicas(progress, None);
            let prints = |node, line: &'static str| Event::Effect(Effect::Printed { node, line: line.as_bytes() });
            let events = [prints(1, "at 5"), prints(2, "at 4"), Event::Cause(fault), prints(1, "."), prints(1, ".")];
            for (at, event) in [1, 2, 3, 16, 25].into_iter().zip(&events) {
                programs.observe(&Observed { index: at, at, event, note: None });
            }
            assert_eq!(programs.verdicts().iter().any(|(_, verdict)| verdict.is_violated()), is_violated);
        }
    }

    #[test]
    fn a_client_without_any_answer_does_not_pass() {
        let failed = r#"{"process": 0, "type": "fail", "f": "write", "key": "x", "value": 1}"#;
        let why = |lines: &[&str]| history(lines).and_then(|(_, verdict)| verdict.inconclusive());
        assert_eq!(why(&[WRITE, failed, READ]).as_deref(), Some("no operation succeeded"));
        assert_eq!(why(&[WRITE, failed, READ, &read(0)]), None);
        let what = why(&[WRITE, failed, READ, &read(1)]).unwrap();
        assert!(what.starts_with("an answer fits only if \"x\" was \"1\" at first"), "{what}");
    }

    #[test]
    fn a_server_chooses_its_exit_code_after_a_signal_but_must_not_panic() {
        for (is_signalled, line, failures) in [(true, "bye", 0), (false, "bye", 1), (true, "panic: closed twice", 1)] {
            let mut programs = Programs::default();
            let signal = is_signalled.then_some(Event::Cause(Cause::Terminate { node: 1 }));
            let rest = [Effect::Printed { node: 1, line: line.as_bytes() }, Effect::Exited { node: 1, code: 2 }];
            for event in &signal.into_iter().chain(rest.map(Event::Effect)).collect::<Vec<_>>() {
                programs.observe(&Observed { index: 0, at: 0, event, note: None });
            }
            assert_eq!(programs.failures().len(), failures, "{line}");
        }
    }

    #[test]
    fn an_exit_code_is_a_failure_with_its_reason_and_a_client_must_end() {
        assert_eq!(judged(&[], 0).failures(), []);
        let failed = judged(&["panic: no quorum", "goroutine 1"], 2);
        assert_eq!(failed.failures()[0].what, "ends with exit code 2: panic: no quorum");
        let Some((PROGRAMS, Verdict::Violated { what, .. })) = failed.verdicts().into_iter().next() else { panic!() };
        assert_eq!(what, "C1 ends with exit code 2: panic: no quorum");
        let rust = judged(&["thread 'main' (1) panicked at src/main.rs:3:5:", "no quorum", "note"], 101);
        assert_eq!(rust.failures()[0].what, "ends with exit code 101: panicked at src/main.rs:3:5: no quorum");
        assert_eq!(judged(&[], TERMINATED).failures().len(), 1, "it got no SIGTERM");
        assert_eq!(judged(&[], KILLED).failures().len(), 1, "it got no SIGKILL");
        assert_eq!(judged(&["Error: full"], 1).failures()[0].what, "ends with exit code 1: Error: full");
        let fatal = judged(&["ready", "2000/01/01 00:00:00 no disk"], 1);
        assert_eq!(fatal.failures()[0].what, "ends with exit code 1", "the line is a second old");
        let tests = judged(&["--- FAIL: TestA (0s)", "    a.go:1: no", "--- FAIL: TestB (0s)", "FAIL"], 1);
        assert_eq!(tests.failures()[1].what, "fails TestB: it failed");
        assert_eq!(parts(&format!("C1 {}", tests.failures()[0].what)), ("C1", Some("TestA"), "a.go:1: no"));
        let mut late = Programs::default();
        let event = Event::Cause(Cause::Boot { node: SERVERS_MAX + 1, survivors: Vec::new() });
        late.observe(&Observed { index: 0, at: 0, event: &event, note: None });
        late.finish();
        assert_eq!(late.failures()[0].what, "has not ended in time");
    }
}
