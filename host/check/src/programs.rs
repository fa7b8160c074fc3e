//! Judges a cluster of programs: by how they end, and by the logs, assertions and history that they print.
//!
//! | file | judges or follows |
//! |---|---|
//! | `exits`, `starts` | how programs end, and whether they start and stay up |
//! | `leaders` | the roles in the logs, and a leader after the faults |
//! | `groups` | the Raft groups in the logs, each with its judge of leaders and terms |
//! | `../facts` | the facts of taps, by the rules of Raft |
//! | `majority` | the progress of a connected majority during the faults |
//! | `recovery` | a success of the user's own client after the faults |
//! | `liveness` | joins the evidence of recovery into one ruling |
//! | `calls` | the system calls that the machine lacks |
//! | `members` | the voters and learners: the operator's changes complete, and all members know them |
//! | `replicas` | the applied entries in the logs |
//! | `own_assertions` | the programs' own assertions |
//! | `history` | the printed history |
//! | `client_checks` | the checks that the built-in client makes by itself |
//! | `disks` | the disk faults that excuse a failure, or qualify it |
//! | `lines` | long lines, and lines in a wrong form |
//! | `left_out` | the parts of a run that no checker has judged |
//! | `reached` | the counts of what the programs have printed |

mod calls;
mod client_checks;
mod compat;
mod disks;
#[cfg(test)]
mod excuse_tests;
mod exits;
mod groups;
mod history;
mod leaders;
mod left_out;
mod lines;
mod liveness;
mod majority;
mod members;
mod own_assertions;
mod reached;
mod recovery;
mod replicas;
mod starts;
#[cfg(test)]
mod tests;

pub use compat::{Failure, Judged};
#[doc(hidden)]
pub use exits::KILLED;
pub use history::{JudgedHistory, entry_in, is_entry};
#[doc(hidden)]
pub use left_out::UnjudgedPart;
pub use members::Operating;
pub use recovery::Clients;
pub use starts::{STABLE, Starts};

use crate::assertions::{self, Counts};
use crate::excuse::{Excuses, Ground};
use crate::facts::{self, JudgedFacts, RaftFacts, Servers};
use crate::history::entry::EntryType;
use crate::{
    Breach, Excuse, Missing, Ruling, Status, add_ruling, election_safety, state_machine_safety, term_monotonic,
};
use calls::UnsupportedCalls;
use client_checks::ClientChecks;
use disks::Disks;
use exits::Exits;
use groups::Groups;
use history::{PrintedHistory, entry_type};
use leaders::Leaders;
use lines::{LongLines, quote, resembles_entry};
use majority::Majority;
use members::Members;
use own_assertions::OwnAssertions;
use raftbox_event::{Cause, Effect, Endpoint, Event, Micros, NodeId, SERVERS_MAX, is_client, is_server};
use raftbox_observe::client_line::{ClientLine, DEFAULT_DELETE};
use raftbox_observe::host_line::HostLine;
use raftbox_observe::logs::progress::{Progress, Report};
use raftbox_observe::logs::{Logs, has_unreadable_value};
use raftbox_observe::members::NodeSet;
use raftbox_observe::{EventRef, Observed};
use reached::Reached;
use recovery::Recovery;
use replicas::Replicas;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::OnceLock;

/// No server or client exits with a non-zero code, panics or loops forever, unless it has an excuse. Each program starts, and each
/// server stays up. Each client ends within `settle`, and its Go tests pass.
///
/// - Servers need: nothing
pub const PROGRAMS: &str = "programs-end-well";
/// The property that a term has at most one leader.
pub const ELECTION_SAFETY: &str = election_safety::NAME;
/// The property that a server leads after the faults have ended.
pub const LIVENESS: &str = crate::liveness::NAME;
/// The property that each replica gets all entries.
#[doc(hidden)]
pub const MEMBER_CATCHES_UP: &str = crate::member_catches_up::NAME;
/// The history that the programs print is valid.
///
/// - Servers need: a history from the built-in client or your own
pub const HISTORY: &str = "history";
/// The operator's last change is confirmed within `settle`. If no change of that kind has ever succeeded, the run has no result
/// instead.
///
/// - Servers need: a client, and an `[operator]`
#[doc(hidden)]
pub const CHANGE_COMPLETES: &str = "change-completes";
/// After the faults, each member lists the voters and learners that were confirmed.
///
/// - Servers need: a client, and `list` in `[operator]`
#[doc(hidden)]
pub const MEMBERS_AGREE: &str = "members-agree";
/// Each value in a line that matches a log rule is readable. Otherwise the run has no result; this property never fails it.
///
/// - Servers need: any log rule
pub const LOG_RULES: &str = "log-rules";

/// The properties that only programs have, each with its claim.
pub(super) const CLAIMS: &[(&str, &str)] = &[
    (PROGRAMS, "Every program ends well"),
    (HISTORY, "The printed history is complete and readable"),
    (facts::NAME, "Each line with @raft is a readable fact"),
    (CHANGE_COMPLETES, "A change of the members completes after the faults"),
    (MEMBERS_AGREE, "Each member knows the confirmed voters and learners"),
];

/// The properties of a Raft cluster that its file must switch on, each with the keys for that.
const SWITCHES: [(&str, &str); 6] = [
    (ELECTION_SAFETY, "`log.leader` with {term}"),
    (term_monotonic::NAME, "`log.term`"),
    (state_machine_safety::NAME, "`log.applied` with {hash}"),
    (MEMBER_CATCHES_UP, "a client and `log.applied`"),
    (LIVENESS, "a client and `log.leader`"),
    (crate::LINEARIZABILITY, "a client"),
];

/// The most important rules that only facts can show.
const OF_FACTS: [&str; 3] = ["election-restriction", "saved-before-reply", "commit-rule"];

/// The state of the programs of a run, as far as the checks need it.
#[derive(Clone, Debug, Default)]
pub struct Programs {
    /// The time after the faults, in which the cluster must recover.
    calm: Option<Range<Micros>>,
    last: EventRef,
    long_lines: LongLines,
    /// Describes the first line that has the text of a rule for logs, but an unreadable value.
    unreadable: Option<String>,
    excuses: Excuses,
    disks: Disks,
    exits: Exits,
    leaders: Leaders,
    groups: Groups,
    facts: RaftFacts,
    /// The result for the facts, until the next event.
    judged_facts: OnceLock<JudgedFacts>,
    majority: Option<Majority>,
    clients: Clients,
    recovery: Recovery,
    calls: UnsupportedCalls,
    members: Members,
    replicas: Replicas,
    assertions: OwnAssertions,
    history: PrintedHistory,
    /// The machines that have printed a request of the history.
    invokers: BTreeSet<NodeId>,
    client_checks: ClientChecks,
    reached: Reached,
    /// The places of the loops that raftbox has paused.
    loops: BTreeSet<String>,
    /// The cached result of [`failures`](Self::failures), which returns a reference. The next event clears it.
    released: OnceLock<Vec<Failure>>,
}

impl Programs {
    /// Before the first event. Servers with the same number in `first` are one Raft group. A server must lead during `calm`.
    #[must_use]
    pub fn new(first: Vec<usize>, logs: Logs, calm: Option<Range<Micros>>) -> Self {
        Self { leaders: Leaders::new(logs), groups: Groups::new(first), calm, ..Self::default() }
    }

    /// Sets the programs that start late, or again after an exit.
    #[doc(hidden)]
    #[must_use]
    pub fn with_starts(self, starts: Starts) -> Self {
        Self { exits: Exits::new(starts), ..self }
    }

    /// Sets the rules for the progress of replicas. With `patience`, a connected majority must answer within this time.
    #[doc(hidden)]
    #[must_use]
    pub fn with_replicas(self, progress: Progress, patience: Option<Micros>) -> Self {
        let majority = patience.map(|patience| Majority::new(patience, self.groups.of_servers.clone()));
        Self { replicas: Replicas::new(progress), majority, ..self }
    }

    /// Describes the servers for the judge of their facts.
    #[doc(hidden)]
    #[must_use]
    pub fn with_servers(self, unsynced: Vec<NodeId>, are_mixed: bool) -> Self {
        let facts = RaftFacts::of_cluster(Servers { groups: self.groups.of_servers.clone(), unsynced, are_mixed });
        Self { facts, ..self }
    }

    /// Describes the clients.
    #[doc(hidden)]
    #[must_use]
    pub fn with_clients(self, clients: Clients) -> Self {
        Self { clients, ..self }
    }

    /// Describes the operator.
    #[doc(hidden)]
    #[must_use]
    pub fn with_operator(mut self, operating: Operating) -> Self {
        self.members.operating = operating;
        self
    }

    /// Allows stale reads, if there is a time. It lies in the pause before the final reads.
    #[doc(hidden)]
    #[must_use]
    pub fn with_stale_reads(mut self, pause: Option<Micros>) -> Self {
        self.history.pause = pause;
        self
    }

    /// Whether the servers have refused each default request of the built-in client to delete.
    #[doc(hidden)]
    #[must_use]
    pub fn refuses_deletes(&self) -> bool {
        self.reached.can_delete == Some(false)
    }

    /// Switches the excuses on or off.
    #[doc(hidden)]
    #[must_use]
    pub fn with_excuses(mut self, are_on: bool) -> Self {
        self.excuses.are_off = !are_on;
        self
    }

    /// Processes the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        self.released.take();
        self.last = observed.moment();
        if self.members.operating.machine.is_some_and(|machine| observed.event.node() == Some(machine)) {
            return;
        }
        self.judged_facts.take();
        self.facts.observe(observed);
        self.members.observe(observed);
        match *observed.event {
            Event::Effect(Effect::Printed { node, line }) => {
                if let Some(line) = self.long_lines.join(node, line) {
                    self.judge_line(node, &line);
                }
            }
            Event::Cause(Cause::Boot { node, .. })
            | Event::Effect(Effect::Exited { node, .. } | Effect::Trapped { node })
                if let Some(line) = self.long_lines.take(node) =>
            {
                self.judge_line(node, &line);
                self.judge(observed);
            }
            _ => self.judge(observed),
        }
    }

    fn judge_line(&mut self, node: NodeId, line: &[u8]) {
        let event = &Event::Effect(Effect::Printed { node, line });
        self.judge(&Observed { index: self.last.event, at: self.last.at, event, note: None });
    }

    /// Passes an event to the checkers. A printed line is whole.
    fn judge(&mut self, observed: &Observed<'_>) {
        let calm = self.calm.as_ref();
        if let Some(majority) = &mut self.majority
            && observed.at < self.clients.faults_end
        {
            majority.observe(observed, &self.members.roster);
        }
        let Some(node) = observed.event.node() else { return };
        let progress = self.replicas.observe(observed, calm);
        let role = self.leaders.observe(observed, calm, &mut self.groups);
        match (observed.event, &progress) {
            (Event::Cause(Cause::Boot { .. }), _) => self.groups.restart(node),
            (_, Some(Report::Term { group, term })) => self.groups.enters(observed.moment(), node, group, *term),
            _ => {}
        }
        self.reached.observe(observed.event, role.as_ref(), progress.as_ref(), &self.leaders.logs);
        self.calls.observe(observed);
        self.disks.observe(observed, node);
        self.exits.observe(observed, node, &self.disks, &self.members, &mut self.excuses);
        match observed.event {
            Event::Effect(Effect::Printed { line, .. }) => {
                let line = String::from_utf8_lossy(line);
                if is_server(node) && progress.is_none() && role.is_none() {
                    self.find_unreadable_value(node, &line);
                }
                self.printed(node, &line);
            }
            Event::Effect(Effect::Exited { .. }) if self.exits.was_last_client(node) => {
                self.replicas.fix_goal();
                self.recovery.end_clients(observed.at);
            }
            _ => {}
        }
    }

    /// Looks at a line of a server that has matched no rule.
    fn find_unreadable_value(&mut self, node: NodeId, line: &str) {
        let mut rules = self.leaders.logs.own_rules().chain(self.replicas.progress.own_rules());
        if self.unreadable.is_none()
            && let Some(rule) = rules.find(|rule| has_unreadable_value(rule, line))
        {
            let advice = "a number must be decimal and fit into 64 bits, and a hash must be one word";
            self.unreadable =
                Some(format!("the rule {rule:?} cannot read a line of S{node}; {advice}: {}", quote(line)));
        }
    }

    /// Passes a line to the checkers that read its kind.
    fn printed(&mut self, node: NodeId, line: &str) {
        match HostLine::parse(line) {
            Some(HostLine::Loop(place)) => {
                self.loops.insert(place.to_owned());
                return;
            }
            Some(HostLine::Unsupported(call)) => self.calls.add(self.last.number(), node, call),
            _ => {}
        }
        self.assertions.printed(self.last, node, line, &self.disks, &mut self.excuses);
        let line = &line[..assertions::start(line).unwrap_or(line.len())];
        if let Some(entry) = entry_in(line) {
            if !self.clients.has_built_in && entry_type(&entry) == Some(EntryType::Invoke) {
                self.invokers.insert(node);
            }
            // The log of a server can have `client`, `op` and the type `info`. It is no history without a request.
            if is_entry(&entry) || is_client(node) || self.invokers.contains(&node) {
                self.reached.operation(&entry);
                if !self.clients.has_built_in {
                    self.recovery.add_entry(self.last.at, &entry);
                }
                return self.history.add(self.last, &entry);
            }
        }
        if is_client(node)
            && let Ok(report) = line.parse()
        {
            match report {
                ClientLine::Mistake(why) => self.history.give_up(&why),
                ClientLine::Request { name, succeeds, .. } if name == DEFAULT_DELETE => {
                    *self.reached.can_delete.get_or_insert(false) |= succeeds;
                }
                ClientLine::Request { name, succeeds, .. } => self.reached.add(&name, succeeds),
                ClientLine::Check { property, holds, text } => {
                    self.client_checks.reported(self.last, property, holds, &text);
                }
                ClientLine::Undecided { property, why } => self.client_checks.undecided(property, &why),
                // `Replicas` has already taken a `State` line as the state of that server.
                ClientLine::State { .. } | ClientLine::Sends { .. } => {}
            }
        } else if resembles_entry(line, is_client(node)) {
            let advice = "print one JSON object with \"process\", \"type\" and \"f\" on a line of its own";
            let program = Endpoint::of_node(node);
            self.history
                .give_up(&format!("{program} prints an unreadable entry of the history; {advice}: {}", quote(line)));
        }
        self.exits.printed(self.last, node, line);
    }

    /// Ends the run. All clients must have ended by now.
    pub fn finish(&mut self) {
        self.released.take();
        while let Some((node, line)) = self.long_lines.pop() {
            self.judge_line(node, &line);
        }
        self.exits.finish(self.last, self.calm.as_ref(), &self.disks, self.leaders.has_roles);
    }

    /// The number of entries in the printed history.
    #[must_use]
    pub fn entries(&self) -> usize {
        self.history.len()
    }

    /// The lines of the printed history, and the time of each.
    #[doc(hidden)]
    #[must_use]
    pub fn history(&self) -> (String, Vec<Micros>) {
        (self.history.text(), self.history.times())
    }

    /// Judges the printed history, if there is one. This search can take long.
    #[doc(hidden)]
    #[must_use]
    pub fn judge_history(&self) -> Option<JudgedHistory> {
        // A replica with a wrong state has its own violation. Its old answers are no second one.
        let has_diverged = self.replicas.ruling(&self.disks).is_some_and(|ruling| ruling.is_violated());
        self.history.judge(&self.disks, has_diverged || self.lagging_server().is_some())
    }

    /// The ruling on each property, with that on the `history` last. Each different failure of a program has its own.
    #[doc(hidden)]
    #[must_use]
    pub fn rulings(&self, history: Option<&JudgedHistory>) -> Vec<Ruling> {
        let mut rulings = self.exits.rulings();
        rulings.extend(self.groups.election_safety(&self.leaders.logs, &self.disks));
        rulings.extend(self.liveness_ruling());
        rulings.extend(self.assertions.ruling());
        // A wrong answer also spoils the checks of the client.
        if !history.is_some_and(|history| history.ruling.is_violated()) {
            rulings.extend(self.client_checks.rulings());
        }
        rulings.extend(self.replicas.ruling(&self.disks));
        rulings.extend(self.groups.term_monotonic());
        for ruling in self.judged_facts().rulings.iter().cloned() {
            let status = match ruling.status {
                Status::Violated(breach) => self.disks.qualify(self.disks.name_loss(*breach)).into(),
                other => other,
            };
            add_ruling(&mut rulings, Ruling { status, ..ruling });
        }
        rulings.extend(self.catching_up(&mut self.excuses.clone()));
        let running = self.exits.have_ended_well().then(|| self.running());
        rulings.extend(self.calm.iter().flat_map(|calm| self.members.rulings(self.last, calm, running)));
        rulings.extend(self.log_rules_ruling());
        rulings.extend(history.map(|history| history.ruling.clone()));
        rulings.iter_mut().for_each(|ruling| self.calls.qualify(ruling));
        rulings
    }

    fn judged_facts(&self) -> &JudgedFacts {
        self.judged_facts.get_or_init(|| self.facts.judge_with(&self.quiet_times()))
    }

    /// The properties that a cluster of several servers lacks among its `rulings`, each with the keys that switch it on.
    pub(crate) fn off(&self, rulings: &[Ruling]) -> Vec<(&'static str, String)> {
        let is_off = |property: &str| {
            self.groups.of_servers.len() > 1 && rulings.iter().all(|ruling| ruling.property != property)
        };
        let keys = |(property, keys): (&'static str, &str)| match property {
            ELECTION_SAFETY if self.leaders.logs.has_several_groups() => (property, format!("{keys} and {{group}}")),
            LIVENESS if self.leaders.has_roles && self.calm.is_some() => {
                (property, "a client that goes on after the faults".into())
            }
            LIVENESS if self.leaders.has_roles => (property, "a client".into()),
            _ => (property, keys.to_owned()),
        };
        let JudgedFacts { rulings: of_facts, off, .. } = self.judged_facts();
        let is_listed = |property: &str| off.iter().any(|(listed, _)| *listed == property);
        let switches = SWITCHES.into_iter().filter(|(property, _)| is_off(property) && !is_listed(property)).map(keys);
        let is_blind = self.leaders.has_roles && of_facts.is_empty() && off.is_empty();
        let unseen = OF_FACTS.into_iter().filter(|rule| is_blind && is_off(rule));
        switches
            .chain(unseen.map(|rule| (rule, "facts, as in docs/taps.md".into())))
            .chain(off.iter().cloned())
            .collect()
    }

    /// The failures so far that do not count.
    #[doc(hidden)]
    #[must_use]
    pub fn excuses(&self) -> Vec<Excuse> {
        let mut excuses = self.excuses.clone();
        self.catching_up(&mut excuses);
        excuses.granted
    }

    fn running(&self) -> NodeSet {
        NodeSet::first(SERVERS_MAX).filter(|node| self.exits.is_running(node))
    }

    /// The running servers that need not catch up, because their place is unknown or has changed too late.
    #[doc(hidden)]
    #[must_use]
    pub fn unjudged_members(&self) -> NodeSet {
        let is_left_out =
            |node, calm| self.members.roster.server(node).may_be_member() && !self.members.must_catch_up(node, calm);
        self.running().filter(|node| self.calm.as_ref().is_some_and(|calm| is_left_out(node, calm)))
    }

    /// Judges the members that must catch up. If a disk fault excuses one, the others are judged without it.
    fn catching_up(&self, excuses: &mut Excuses) -> Option<Ruling> {
        let (calm, is_over) = (self.calm.as_ref()?, self.exits.have_ended_well());
        let mut judged = Vec::from_iter(self.running().iter().filter(|node| self.members.must_catch_up(*node, calm)));
        loop {
            let status = self.replicas.catching_up(self.last, calm, is_over, &judged)?;
            let Status::Violated(breach) = status else {
                return Some(Ruling::new(MEMBER_CATCHES_UP, status).after_examining(judged.len()));
            };
            // Of two different states, each can be the old one.
            let suspects = breach.culprit.map_or_else(|| breach.others.clone(), |culprit| vec![culprit]);
            let excused = suspects.into_iter().map(Endpoint::program).find(|node| {
                excuses.grant(MEMBER_CATCHES_UP, *node, breach.event, self.disks.excuse(*node).map(Ground::Lag))
            });
            match excused {
                Some(excused) => judged.retain(|node| *node != excused),
                None => return Some(Ruling::new(MEMBER_CATCHES_UP, Status::Violated(breach))),
            }
        }
    }

    /// Returns a running server that need not be current after the faults: it has an excuse, or may be no member.
    fn lagging_server(&self) -> Option<NodeId> {
        let calm = self.calm.as_ref()?;
        let has_excuse = |node| !self.excuses.are_off && self.disks.excuse(node).is_some();
        self.running().iter().find(|node| has_excuse(*node) || !self.members.must_catch_up(*node, calm))
    }

    /// The standstill that would violate liveness if the logs showed that the servers are Raft.
    #[doc(hidden)]
    #[must_use]
    pub fn unjudged_standstill(&self) -> Option<&Breach> {
        self.majority.as_ref()?.breach().filter(|_| !self.leaders.has_roles && self.clients.tries_all_servers)
    }

    /// The places of the loops that raftbox has paused, because they never wait.
    #[doc(hidden)]
    pub fn loops(&self) -> impl Iterator<Item = &str> {
        self.loops.iter().map(String::as_str)
    }

    /// The servers that have applied nothing in a Raft group of their peers, each with that group.
    #[doc(hidden)]
    #[must_use]
    pub fn absent_replicas(&self) -> Vec<(NodeId, &str)> {
        self.replicas.progress.absent().into_iter().collect()
    }

    /// Whether any log has named a role, and whether one has named its term.
    #[doc(hidden)]
    #[must_use]
    pub fn knows_roles_and_terms(&self) -> [bool; 2] {
        [self.leaders.has_roles, self.leaders.has_terms]
    }

    /// Whether a fact has given the commit index of a server.
    #[doc(hidden)]
    #[must_use]
    pub fn has_commit_facts(&self) -> bool {
        self.reached.has_commit_facts
    }

    fn log_rules_ruling(&self) -> Option<Ruling> {
        if let Some(why) = &self.unreadable {
            return Some(Ruling::new(LOG_RULES, Status::Unknown(why.clone())));
        }
        let keys: Vec<String> = self.unmatched().map(|key| format!("`log.{key}`")).collect();
        let missing = Missing::Any(format!("line that matches {}", keys.join(" or ")));
        (!keys.is_empty()).then(|| Ruling::new(LOG_RULES, Status::Unobserved(missing)))
    }

    /// The reports of the programs' own assertions.
    #[doc(hidden)]
    #[must_use]
    pub fn assertions(&self) -> &Counts {
        &self.assertions.counts
    }

    /// Counts the things that a hunt must reach, such as changes of leader. A count of 0 is listed only if this cluster could reach it.
    #[doc(hidden)]
    #[must_use]
    pub fn reached(&self) -> BTreeMap<String, u64> {
        self.reached.counts(self.leaders.has_roles)
    }

    fn unmatched(&self) -> impl Iterator<Item = &'static str> {
        self.leaders.logs.unmatched().chain(self.replicas.progress.unmatched())
    }

    /// Each rule for logs with its key, and whether a line has matched it. Of equal rules, only the first one matches.
    #[doc(hidden)]
    pub fn rule_matches(&self) -> impl Iterator<Item = (&'static str, &str, bool)> {
        self.leaders.logs.matches().chain(self.replicas.progress.matches())
    }

    /// Whether a line has matched the rule for logs with this key.
    #[must_use]
    pub fn has_matched(&self, key: &str) -> bool {
        self.unmatched().all(|unmatched| unmatched != key)
    }
}
