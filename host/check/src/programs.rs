//! Judges a cluster of programs: by how they end, and by the logs, assertions and history that they print.
//!
//! A *program* is an ordinary server or client on a simulated machine. Unlike a node written for raftbox, it does not
//! report its state, so the checkers read its output. [`Checkers`](crate::Checkers) pass each event to
//! [`Programs::observe`], call [`Programs::finish`], and then ask for a *ruling*, the result of a property.
//!
//! - A *log rule* is a pattern that finds a role, a term or an applied index in a server's log.
//! - A *fact* is a line with `@raft` that reports one step of a Raft node. A *tap* prints them from inside a library.
//! - The *operator* changes the members and replaces servers, as an administrator would.
//! - The *settle window* is the time after the faults in which the cluster must recover. Its key is `settle`.
//! - An *excuse* keeps a failure from counting, because a fault or the scenario explains it.
//!
//! This file passes the events to the checkers, and `rulings` collects their results.
//!
//! | file | judges or follows |
//! |---|---|
//! | `exits`, `starts` | how programs end, and whether they start and stay up |
//! | `startup`, `fault_periods`, `expected_exits` | the evidence that excuses an exit |
//! | `leaders` | the roles in the logs, and a leader after the faults |
//! | `groups` | the Raft groups in the logs, each with its judge of leaders and terms |
//! | `../facts` | the facts of taps, by the rules of Raft |
//! | `majority` | the progress of a connected majority during the faults |
//! | `recovery` | a success of the user's own client after the faults |
//! | `liveness` | joins the evidence of recovery into one ruling |
//! | `settling` | the time that the servers had to recover |
//! | `calls`, `machine_limits` | the system calls that the machine lacks, and its limits |
//! | `members` | the voters and learners: the operator's changes complete, and all members know them |
//! | `replicas` | the applied entries in the logs |
//! | `followers` | the entries that each follower has, by a tap |
//! | `own_assertions` | the programs' own assertions |
//! | `history` | the printed history |
//! | `client_checks` | the checks that the built-in client makes by itself |
//! | `disks` | the disk faults that excuse a failure, or add a caveat to it |
//! | `resources` | the census of each server, by the user's limits |
//! | `lines` | long lines, and lines in a wrong form |
//! | `interim` | the violations that are certain before the run ends |
//! | `left_out` | the parts of a run that no checker has judged |
//! | `remedies` | the properties that are off, and what switches them on |
//! | `reached` | the counts of what the programs have printed |

mod calls;
mod client_checks;
mod disks;
#[cfg(test)]
mod excuse_tests;
mod exits;
mod expected_exits;
mod fault_periods;
mod followers;
mod groups;
mod history;
mod interim;
mod leaders;
mod left_out;
mod lines;
mod liveness;
mod lookups;
mod machine_limits;
mod majority;
mod members;
mod own_assertions;
mod reached;
mod recovery;
mod remedies;
mod replicas;
mod resources;
mod rulings;
mod settling;
mod starts;
mod startup;
#[cfg(test)]
mod tap_tests;
#[cfg(test)]
mod tests;

pub use exits::KILLED;
pub use expected_exits::{ExitRules, ExpectedExit};
pub use fault_periods::Latencies;
pub use history::{JudgedHistory, entry_in, is_entry};
pub use interim::Interim;
pub use left_out::UnjudgedPart;
pub use majority::describe_non_voters;
pub use members::OperatorSettings;
pub use recovery::Clients;
pub use starts::{STABLE, Starts};

use crate::Breach;
use crate::assertions::{self, Counts};
use crate::election_safety;
use crate::excuse::Excuses;
use crate::facts::{self, JudgedFacts, RaftFacts, Servers};
use crate::history::entry::EntryType;
use crate::history::transactions::Isolation;
use calls::UnsupportedCalls;
use client_checks::ClientChecks;
use disks::{Activity, Disks};
use exits::{Exits, Run};
use fault_periods::FaultPeriods;
use groups::Groups;
use history::{KnownFailures, PrintedHistory, entry_type};
use leaders::Leaders;
use lines::{LongLines, quote, resembles_entry};
use machine_limits::MachineLimits;
use majority::Majority;
use members::Members;
use own_assertions::OwnAssertions;
use raftbox_abi::note::Role;
use raftbox_event::{Cause, Effect, Endpoint, Event, Micros, NAMES_FILE, NodeId, is_client, is_server};
use raftbox_observe::census::{Census, Resource};
use raftbox_observe::client_line::{ClientLine, DEFAULT_DELETE};
use raftbox_observe::facts::RaftNodes;
use raftbox_observe::host_line::HostLine;
use raftbox_observe::logs::progress::{Progress, Report};
use raftbox_observe::logs::{Logs, Meaning, Reported, has_unreadable_value};
use raftbox_observe::{EventRef, Observed};
use reached::Reached;
use recovery::Recovery;
use replicas::Replicas;
use resources::Resources;
use settling::leaves_time_to_settle;
use startup::Startup;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, OnceLock};

/// No server or client panics, loops forever or exits with a non-zero code, unless raftbox excuses that. Each program
/// must start, and each server must stay up. Each client must end within `settle`, and a client that consists of Go
/// tests must pass them. If a server quits with code 0, the run has no result.
///
/// - Servers need: nothing
pub const PROGRAMS: &str = "programs-end-well";
/// The property that a term has at most one leader.
pub const ELECTION_SAFETY: &str = election_safety::NAME;
/// The property that a server leads after the faults have ended.
pub const LIVENESS: &str = crate::liveness::NAME;
/// The property that each replica gets all entries.
pub const MEMBER_CATCHES_UP: &str = crate::member_catches_up::NAME;
/// raftbox can read the history that the clients print, and knows its operations. Otherwise the run has no result, but
/// does not fail.
///
/// - Servers need: a history from the built-in client or your own
pub const HISTORY: &str = "history";
/// Transactions keep the level of `client.isolation`, by default strict serializability. A violation has the name of
/// its anomaly, such as "lost update".
///
/// - Servers need: a history with transactions, or a weaker level in `client.isolation`
pub const ISOLATION: &str = "isolation";
/// The cluster confirms the operator's last change of members within `settle`. If no change of that kind has ever
/// succeeded, the run has no result instead of a failure.
///
/// - Servers need: a client, and an `[operator]`
pub const CHANGE_COMPLETES: &str = "change-completes";
/// After the faults, all members list the same voters and learners: those that the cluster has confirmed to the
/// operator.
///
/// - Servers need: a client, and `list` in `[operator]`
pub const MEMBERS_AGREE: &str = "members-agree";
/// raftbox can parse each value, such as a term, in a line that matches a log rule. If it cannot, the run has no
/// result, but does not fail.
///
/// - Servers need: any log rule
pub const LOG_RULES: &str = "log-rules";
/// The programs stay within the limits of the simulated machine, such as its 4 GiB of addresses. If raftbox must
/// stop a program at such a limit, or anything fails after one, the run has no result.
///
/// - Servers need: nothing
pub const MACHINE_LIMITS: &str = "machine-limits";
/// When a run ends, no server has more memory, tasks, descriptors or disk space than `[limits]` allows.
///
/// - Servers need: a table `[limits]`
pub const RESOURCE_LIMITS: &str = "resource-limits";

/// The properties that only programs have, each with its claim.
pub(super) const CLAIMS: &[(&str, &str)] = &[
    (PROGRAMS, "Every program ends well"),
    (HISTORY, "The printed history is complete and readable"),
    (ISOLATION, "Transactions keep their isolation level"),
    (facts::NAME, "Each line with @raft is a readable fact"),
    (MACHINE_LIMITS, "The simulated machine is large enough for the programs"),
    (RESOURCE_LIMITS, "Each server stays within its limits"),
    (CHANGE_COMPLETES, "A change of the members completes after the faults"),
    (MEMBERS_AGREE, "Each member knows the confirmed voters and learners"),
];

/// The state of the programs of a run, as far as the checks need it.
#[derive(Clone, Debug, Default)]
pub struct Programs {
    /// The time after the faults, in which the cluster must recover. It is `None` if the faults never end.
    settle_window: Option<Range<Micros>>,
    /// With stale reads: whether the cluster had no leader in the middle of the pause before the final reads.
    lacks_leader_in_pause: Option<bool>,
    last_event: EventRef,
    long_lines: LongLines,
    /// Describes the first line that has the text of a log rule, but an unreadable value.
    log_rule_error: Option<String>,
    excuses: Excuses,
    disks: Disks,
    exits: Exits,
    startup: Startup,
    /// `None` if no server has the key `restart`, so that no fault excuses an exit.
    fault_periods: Option<FaultPeriods>,
    /// The servers whose file allows a rescue.
    rescuers: Vec<NodeId>,
    leaders: Leaders,
    groups: Groups,
    facts: RaftFacts,
    /// The cached result for the facts. The next event clears it.
    judged_facts: OnceLock<JudgedFacts>,
    /// The voters and the progress that the facts show so far.
    raft_nodes: RaftNodes,
    /// `None` if the scenario demands no progress during the faults.
    majority: Option<Majority>,
    clients: Clients,
    recovery: Recovery,
    unsupported_calls: UnsupportedCalls,
    machine_limits: MachineLimits,
    members: Members,
    replicas: Replicas,
    assertions: OwnAssertions,
    history: PrintedHistory,
    /// The machines that have printed a request of the history.
    invokers: BTreeSet<NodeId>,
    client_checks: ClientChecks,
    reached: Reached,
    resources: Resources,
    censuses: Vec<(NodeId, Census)>,
    /// The locations in the code of the busy loops that raftbox has paused.
    paused_loops: BTreeSet<String>,
    /// The paths of the user's hidden or ignored files that programs have looked for.
    withheld_files: BTreeSet<String>,
    /// The descriptions of the certificates that programs have opened, and that were not valid.
    invalid_certificates: BTreeSet<String>,
}

impl Programs {
    /// Creates the checkers, before the first event.
    ///
    /// Servers with the same number in `server_groups` are one Raft group. A server must lead during `settle_window`.
    #[must_use]
    pub fn new(server_groups: Vec<usize>, logs: Logs, settle_window: Option<Range<Micros>>) -> Self {
        Self { leaders: Leaders::new(logs), groups: Groups::new(server_groups), settle_window, ..Self::default() }
    }

    /// Sets the programs that start late, or again after an exit.
    #[must_use]
    pub fn with_starts(self, starts: Starts) -> Self {
        Self { exits: Exits::new(starts), ..self }
    }

    /// Sets the log rules for the progress of replicas. During the faults, a connected majority must answer within
    /// `time_limit`, if that is given.
    #[must_use]
    pub fn with_replicas(self, progress: Progress, time_limit: Option<Micros>) -> Self {
        let majority = time_limit.map(|time_limit| Majority::new(time_limit, self.groups.server_groups.clone()));
        Self { replicas: Replicas::new(progress), majority, ..self }
    }

    /// Describes the servers for the judge of their facts. [`Servers`] explains the arguments.
    #[must_use]
    pub fn with_servers(self, unsynced: Vec<NodeId>, are_mixed: bool) -> Self {
        let servers = Servers { groups: self.groups.server_groups.clone(), unsynced, are_mixed };
        Self { facts: RaftFacts::for_cluster(servers), ..self }
    }

    /// Lets the facts decide which servers vote, and whether they catch up.
    #[must_use]
    pub fn with_raft_nodes(self, raft_nodes: RaftNodes) -> Self {
        Self { raft_nodes, ..self }
    }

    /// Describes the clients.
    #[must_use]
    pub fn with_clients(self, clients: Clients) -> Self {
        Self { clients, ..self }
    }

    /// Describes the operator.
    #[must_use]
    pub fn with_operator(mut self, operating: OperatorSettings) -> Self {
        self.members.operating = operating;
        self
    }

    /// Allows stale reads if `pause` is given. It is a time in the pause before the final reads.
    #[must_use]
    pub fn with_stale_reads(mut self, pause: Option<Micros>) -> Self {
        self.history.final_reads_after = pause;
        self
    }

    /// Lets the check of the history go on after each wrong answer that `is_known` accepts.
    #[must_use]
    pub fn with_known_failures(mut self, is_known: impl Fn(&Breach) -> bool + Send + Sync + 'static) -> Self {
        self.history.known_failures = Some(KnownFailures(Arc::new(is_known)));
        self
    }

    /// Sets the level that the transactions of the history must keep.
    #[must_use]
    pub fn with_isolation(mut self, isolation: Isolation) -> Self {
        self.history.isolation = isolation;
        self
    }

    /// Whether the servers have refused each default request of the built-in client to delete.
    #[must_use]
    pub fn refuses_deletes(&self) -> bool {
        self.reached.can_delete == Some(false)
    }

    /// Sets, for each listed resource, the largest amount that a server may have when the run ends.
    #[must_use]
    pub fn with_limits(mut self, limits: Vec<(Resource, u64)>) -> Self {
        self.resources.limits = limits;
        self
    }

    /// Returns the *census* of each server that has reported one: the resources that it holds when the run ends.
    pub fn censuses(&self) -> impl Iterator<Item = (NodeId, &Census)> {
        self.censuses.iter().map(|(node, census)| (*node, census))
    }

    pub(crate) fn keep_census(&mut self, node: NodeId, census: Census) {
        self.censuses.push((node, census));
    }

    pub(crate) fn has_limits(&self) -> bool {
        !self.resources.limits.is_empty()
    }

    /// Switches the excuses on or off.
    #[must_use]
    pub fn with_excuses(mut self, are_on: bool) -> Self {
        self.excuses.are_off = !are_on;
        self
    }

    /// Describes the exits that need no excuse, and the times by which raftbox recognises the end of a fault. Call it
    /// after [`with_starts`](Self::with_starts).
    #[must_use]
    pub fn with_exits(mut self, rules: ExitRules, election: Option<Micros>, latencies: Latencies) -> Self {
        self.exits.rules = rules;
        self.startup = Startup::new(election);
        self.fault_periods = self.exits.starts.restarts_any().then(|| FaultPeriods::new(latencies));
        self
    }

    /// Sets the servers that may perform a *rescue*, which replaces the state of a node against the rules of Raft.
    #[must_use]
    pub fn with_rescuers(self, rescuers: Vec<NodeId>) -> Self {
        Self { rescuers, ..self }
    }

    /// Selects the wide excuses of release 0.1.7, for a run that it has saved.
    #[must_use]
    pub fn with_excuses_of_0_1_7(mut self, are_on: bool) -> Self {
        self.excuses.need_no_evidence = are_on;
        self
    }

    /// Processes the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        self.last_event = observed.moment();
        self.machine_limits.observe(observed);
        if let Some(periods) = &mut self.fault_periods {
            let lacks_leader = self.startup.has_had_leader && !self.leaders.logs.has_leader();
            periods.observe(observed, lacks_leader, self.startup.election());
        }

        // The programs that the operator runs may fail, so its machine is not judged.
        if self.members.operating.machine.is_some_and(|machine| observed.event.node() == Some(machine)) {
            return;
        }

        self.judged_facts.take();
        self.facts.observe(observed);
        self.members.observe(observed);
        self.resources.observe(observed);
        self.history.observe(observed, &self.clients);

        // A long line arrives as several events, but the other checkers need it whole.
        match *observed.event {
            Event::Effect(Effect::Printed { node, line }) => {
                if let Some(whole_line) = self.long_lines.join(node, line) {
                    self.dispatch_whole_line(node, &whole_line);
                }
            }
            // The process is gone, so the rest of its line will never come.
            Event::Cause(Cause::Boot { node, .. })
            | Event::Effect(Effect::Exited { node, .. } | Effect::Trapped { node })
                if let Some(unfinished_line) = self.long_lines.take(node) =>
            {
                self.dispatch_whole_line(node, &unfinished_line);
                self.dispatch(observed);
            }
            _ => self.dispatch(observed),
        }
    }

    /// Passes a line to the checkers, as if the last event had printed all of it.
    fn dispatch_whole_line(&mut self, node: NodeId, line: &[u8]) {
        let event = &Event::Effect(Effect::Printed { node, line });
        self.dispatch(&Observed { index: self.last_event.event, at: self.last_event.at, event, note: None });
    }

    /// Passes an event to the checkers that need whole lines.
    fn dispatch(&mut self, observed: &Observed<'_>) {
        if self.settle_window.as_ref().is_some_and(|window| !leaves_time_to_settle(observed.at, window)) {
            self.raft_nodes.freeze_goal();
        }
        let has_new_voters = self.raft_nodes.observe(observed);
        if let Some(majority) = &mut self.majority
            && observed.at < self.clients.faults_end
        {
            majority.observe(observed, &self.members.roster);
            if has_new_voters {
                majority.restart_wait();
            }
        }
        self.startup.observe(observed);
        let Some(node) = observed.event.node() else { return };

        // Apply the log rules, and pass on what they have found.
        let settle_window = self.settle_window.as_ref();
        let progress_report = self.replicas.observe(observed, settle_window);
        if self.history.final_reads_after.is_some_and(|middle_of_pause| observed.at > middle_of_pause) {
            self.lacks_leader_in_pause.get_or_insert_with(|| self.leaders.lacks_leader(&self.groups));
        }
        let role_report = self.leaders.observe(observed, settle_window, &mut self.groups);
        if let Some(report) = &role_report
            && !self.leaders.logs.has_several_groups()
        {
            self.history.origins.record_role(report);
        }
        if let Event::Cause(Cause::Boot { .. }) = observed.event {
            self.groups.restart(node);
        } else if let Some(Report::Term { group, term }) = &progress_report {
            self.groups.record_term(observed.moment(), node, group, *term);
        }
        self.reached.observe(observed.event, role_report.as_ref(), progress_report.as_ref(), &self.leaders.logs);

        // Follow the machine and its process.
        self.unsupported_calls.observe(observed, node);
        self.disks.observe(observed, node);
        self.observe_work(observed, node, role_report.as_ref(), progress_report.as_ref());
        let (exits, run, excuses) = self.exits_in_run();
        exits.observe(observed, node, &run, excuses);

        match observed.event {
            Event::Cause(Cause::Clock { jump, ppm, .. }) if *jump != 0 || *ppm != 0 => {
                self.history.record_clock_fault();
            }
            Event::Effect(Effect::Printed { line, .. }) => {
                let line = String::from_utf8_lossy(line);
                if is_server(node) && progress_report.is_none() && role_report.is_none() {
                    self.find_unreadable_value(node, &line);
                }
                self.route_line(node, &line);
            }
            Event::Effect(Effect::Exited { .. }) if self.exits.was_last_client(node) => {
                self.replicas.freeze_goal();
                self.raft_nodes.freeze_goal();
                self.recovery.end_clients(observed.at);
            }
            _ => {}
        }
    }

    /// Borrows the checker of exits, together with the parts of the run that it reads and writes.
    fn exits_in_run(&mut self) -> (&mut Exits, Run<'_>, &mut Excuses) {
        let Self { exits, excuses, disks, members, startup, fault_periods, facts, .. } = self;
        (exits, Run { disks, members, startup, faults: fault_periods.as_ref(), facts }, excuses)
    }

    /// Passes on the signs that a machine works, which end the excuses for its start and for its disk errors.
    fn observe_work(
        &mut self,
        observed: &Observed<'_>,
        node: NodeId,
        role: Option<&Reported>,
        progress: Option<&Report>,
    ) {
        if let Some(report) = role {
            let campaigns = matches!(report.meaning, Meaning::Role(Role::Candidate | Role::Leader));
            if let Some(periods) = &mut self.fault_periods
                && campaigns
                && report.is_new
                && self.startup.has_had_leader
            {
                periods.record_election(observed.at, self.startup.election());
            }
            self.startup.record_report(observed.at, report);
        }

        let commits = role.is_some_and(|report| report.meaning == Meaning::Commit && report.is_new);
        if is_server(node) && (commits || matches!(progress, Some(Report::Applied { .. }))) {
            self.startup.record_activity(observed.at, node);
            self.record_activity(node, Activity::Replicates);
        } else if matches!(*observed.event, Event::Effect(Effect::Write { file, .. }) if file != NAMES_FILE) {
            self.record_activity(node, Activity::Serves);
        }
    }

    fn record_activity(&mut self, node: NodeId, activity: Activity) {
        if !self.excuses.need_no_evidence {
            self.disks.record_activity(self.last_event.at, node, activity, self.startup.election());
        }
    }

    /// Checks whether a server's line has missed a log rule only because one of its values is unreadable.
    fn find_unreadable_value(&mut self, node: NodeId, line: &str) {
        let mut user_rules = self.leaders.logs.own_rules().chain(self.replicas.progress.own_rules());
        if self.log_rule_error.is_none()
            && let Some(rule) = user_rules.find(|rule| has_unreadable_value(rule, line))
        {
            let advice = "a number must be decimal and fit into 64 bits, and a hash must be one word";
            self.log_rule_error =
                Some(format!("the rule {rule:?} cannot read a line of S{node}; {advice}: {}", quote(line)));
        }
    }

    /// Passes a line to the checkers that read its kind.
    fn route_line(&mut self, node: NodeId, line: &str) {
        // raftbox prints its own remarks into the output of the program.
        match HostLine::parse(line) {
            Some(HostLine::Loop(location)) => {
                self.paused_loops.insert(location.to_owned());
                return;
            }
            Some(HostLine::Withheld(path)) => {
                self.withheld_files.insert(path.to_owned());
                return;
            }
            Some(HostLine::Certificate(text)) => {
                self.invalid_certificates.insert(text.to_owned());
                return;
            }
            Some(HostLine::Limit(_)) => return,
            Some(HostLine::Unsupported(call)) => self.unsupported_calls.add(self.last_event, node, call),
            _ => {}
        }

        // The report of an assertion can follow other text. The remaining checkers read only that text.
        self.assertions.observe_line(self.last_event, node, line, &self.disks, &mut self.excuses);
        let line = &line[..assertions::start(line).unwrap_or(line.len())];

        if self.try_add_history_entry(node, line) {
            return;
        }

        if is_client(node)
            && let Ok(report) = line.parse()
        {
            self.record_client_report(report);
        } else if resembles_entry(line, is_client(node)) {
            // A history that lacks this entry could get a wrong verdict.
            let advice = "print one JSON object with \"process\", \"type\" and \"f\" on a line of its own";
            let program = Endpoint::of_node(node);
            let reason = format!("{program} prints an unreadable entry of the history; {advice}: {}", quote(line));
            self.history.give_up(&reason);
        }
        self.exits.record_line(self.last_event, node, line);
    }

    /// Adds the entry in a line to the history. Returns whether the line has one.
    fn try_add_history_entry(&mut self, node: NodeId, line: &str) -> bool {
        let Some(entry) = entry_in(line) else { return false };
        if !self.clients.has_built_in && entry_type(&entry) == Some(EntryType::Invoke) {
            self.invokers.insert(node);
        }

        // The log of a server can have `client`, `op` and the type `info`. It is no history without a request.
        let belongs_to_history = is_entry(&entry) || is_client(node) || self.invokers.contains(&node);
        if !belongs_to_history {
            return false;
        }

        self.reached.count_history_entry(&entry);
        self.startup.record_request();
        if entry_type(&entry) == Some(EntryType::Ok)
            && let Some(server) = self.startup.record_success(self.last_event.at, node)
        {
            self.record_activity(server, Activity::Serves);
        }
        if !self.clients.has_built_in {
            self.recovery.add_entry(self.last_event.at, &entry);
        }
        if let Some(majority) = &mut self.majority
            && self.last_event.at < self.clients.faults_end
        {
            majority.add_entry(&entry, &self.raft_nodes);
        }
        self.history.add(self.last_event, &entry);
        true
    }

    /// Processes a line in which the built-in client reports something besides the history.
    fn record_client_report(&mut self, report: ClientLine) {
        match report {
            ClientLine::Mistake(reason) => self.history.give_up(&reason),
            ClientLine::Unsent(unsent) => self.reached.unsent = Some(unsent),
            ClientLine::Request { name, succeeds, .. } if name == DEFAULT_DELETE => {
                *self.reached.can_delete.get_or_insert(false) |= succeeds;
            }
            ClientLine::Request { name, succeeds, .. } => self.reached.count_request(&name, succeeds),
            ClientLine::Check { property, holds, text } => {
                self.client_checks.add_result(self.last_event, property, holds, &text);
            }
            ClientLine::Undecided { property, why } => self.client_checks.add_undecided(property, &why),
            ClientLine::IncompleteState { server, why } => self.client_checks.add_incomplete_state(server, &why),
            // `Replicas` has already taken a `State` line as the state of that server.
            ClientLine::State { .. } | ClientLine::Sends { .. } | ClientLine::Answer { .. } => {}
        }
    }

    /// Whether a limit of the simulated machine has stopped a program, so that the run must end.
    #[must_use]
    pub fn is_ended_by_limit(&self) -> bool {
        self.machine_limits.have_ended_run()
    }

    /// Ends the run. All clients must have ended by now, unless a limit has cut the run short.
    pub fn finish(&mut self) {
        if self.is_ended_by_limit() {
            return;
        }

        while let Some((node, unfinished_line)) = self.long_lines.pop() {
            self.dispatch_whole_line(node, &unfinished_line);
        }

        // Without clients, the events end early if all servers are idle.
        let now = self.last_event;
        self.startup.finish(if self.exits.rules.has_clients { now.at } else { now.at.max(self.clients.faults_end) });

        let settle_window = self.settle_window.clone();
        let has_roles = self.leaders.has_roles;
        let (exits, run, _) = self.exits_in_run();
        exits.finish(now, settle_window.as_ref(), &run, has_roles);
    }

    /// The number of entries in the printed history.
    #[must_use]
    pub fn entries(&self) -> usize {
        self.history.len()
    }

    /// The lines of the printed history, and the time of each.
    #[must_use]
    pub fn history(&self) -> (String, Vec<Micros>) {
        (self.history.text(), self.history.times())
    }

    /// The locations in the code of the loops that raftbox has paused, because they never wait.
    pub fn paused_loops(&self) -> impl Iterator<Item = &str> {
        self.paused_loops.iter().map(String::as_str)
    }

    /// The paths of the hidden or ignored files that programs have looked for, and that raftbox has withheld.
    pub fn withheld_files(&self) -> impl Iterator<Item = &str> {
        self.withheld_files.iter().map(String::as_str)
    }

    /// Describes each certificate that a program has opened, and that was not valid on the simulated date.
    pub fn invalid_certificates(&self) -> impl Iterator<Item = &str> {
        self.invalid_certificates.iter().map(String::as_str)
    }

    /// The servers that have applied nothing in a Raft group of their peers, each with that group.
    #[must_use]
    pub fn absent_replicas(&self) -> Vec<(NodeId, &str)> {
        self.replicas.progress.absent_from_groups().into_iter().collect()
    }

    /// Whether any log has named a role, and whether one has named its term.
    #[must_use]
    pub fn knows_roles_and_terms(&self) -> [bool; 2] {
        [self.leaders.has_roles, self.leaders.has_terms]
    }

    /// Whether a fact has given the commit index of a server.
    #[must_use]
    pub fn has_commit_facts(&self) -> bool {
        self.reached.has_commit_facts
    }

    /// The reports of the programs' own assertions.
    #[must_use]
    pub fn assertions(&self) -> &Counts {
        &self.assertions.counts
    }

    /// Counts the things that a search of seeds should reach, such as changes of leader.
    /// A count of 0 is listed only if this cluster could reach it.
    #[must_use]
    pub fn reached(&self) -> BTreeMap<String, u64> {
        self.reached.counts(self.leaders.has_roles)
    }

    /// The keys of the log rules that no line has matched.
    fn unmatched_log_rules(&self) -> impl Iterator<Item = &'static str> {
        self.leaders.logs.unmatched().chain(self.replicas.progress.unmatched())
    }

    /// Each log rule with its key, and whether a line has matched it. Of equal rules, only the first one matches.
    pub fn rule_matches(&self) -> impl Iterator<Item = (&'static str, &str, bool)> {
        self.leaders.logs.rule_usage().chain(self.replicas.progress.rule_usage())
    }

    /// Whether a line has matched the log rule with this key.
    #[must_use]
    pub fn has_matched(&self, key: &str) -> bool {
        self.unmatched_log_rules().all(|unmatched| unmatched != key)
    }
}
