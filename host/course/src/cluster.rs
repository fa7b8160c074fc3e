//! One Raft group: its servers, their crashes and their network.
//!
//! A *lab* is a student's Raft in Go, which the course's *tester* runs. It reports each RPC, command and fault as a
//! *record*. The *watcher* passes each record to a method of [`LabCluster`], mostly one named `on_…`. That method
//!
//! 1. updates the inferred terms, votes and logs of the servers,
//! 2. writes each change to the *journal*: as a *note* for raftbox's *judge* of Raft, and as a *line* for the student,
//! 3. checks the rules of figure 2. The first violation is the *finding*, and its explanation is an *account*.
//!
//! The watcher sees a step later than it happens, because a goroutine can wait between the two. And it never sees some
//! steps, such as those of a handler during a crash. So a rule fires only if no order of the steps explains the RPCs.
//! If the watcher cannot follow a lab, it lowers its [`Level`], which switches rules off, and reports why.
//!
//! A log is represented by its last entry, a [`Tip`]. The files in `cluster` add the steps of Raft to [`LabCluster`]:
//!
//! | file with steps | contents |
//! |---|---|
//! | `calls` | an RPC: its call, its handler, its reply |
//! | `elections` | votes and leaders |
//! | `replication` | entries and commits |
//! | `snapshots` | the snapshots that a server gets, as suspects |
//! | `applying` | the messages on `applyCh` |
//! | `partial` | switches off the rules for which the watcher sees too little |
//! | `blame` | the account of a wrong step |
//! | `diagnosis` | the account of a standstill |
//!
//! | file with data | contents |
//! |---|---|
//! | `server` | the knowledge about one server |
//! | `rpcs` | requests, and the calls that are on their way |
//! | `votes` | the votes and candidates of each term |
//! | `numbering` | whether the lab counts entries from 0 or from 1 |
//! | `progress` | the counts and times that `diagnosis` reads |

mod applying;
mod blame;
mod calls;
mod diagnosis;
mod elections;
mod numbering;
mod partial;
mod progress;
mod replication;
mod rpcs;
mod server;
mod snapshots;
mod votes;

pub(crate) use rpcs::{PersistedState, ReportedCall, ReportedHandler};

use crate::clerks::ServerStatus;
use crate::fields::Meaning;
use crate::journal::{LabJournal, LineKind};
use crate::logs::{LabLogs, Tip};
use crate::report::{LabRecording, Report, RulesOff};
use crate::rules::{self, ApplyChecks, Level};
use numbering::Numbering;
use progress::ProgressStats;
use raftbox_abi::note::{Body, EntryKind, Role};
use raftbox_event::{Cause, Effect, Endpoint, Micros, NodeId, SERVERS_MAX, node_index};
use raftbox_explain::failure::FailureAccount;
use raftbox_observe::EventRef;
use rpcs::RpcCalls;
use server::LabServer;
use std::collections::BTreeSet;
use votes::LabVotes;

/// The tester changes links one by one. Changes within this time are one split or one healing.
const NETWORK_CHANGE_WINDOW: Micros = 5_000;

/// Stands for "no vote" and for "no known leader" in a note.
const NO_SERVER: NodeId = 0;

/// The node that prints the tester's output. No server has this number.
const TESTER: NodeId = SERVERS_MAX + 1;

/// All that the watcher knows about one Raft group.
pub(crate) struct LabCluster {
    /// The servers from S1 on.
    servers: Vec<LabServer>,
    /// The logs of all leaders. Each other log is a prefix of one of them.
    logs: LabLogs,
    /// The log that is committed by the rules of Raft, even if no server knows that yet.
    committed: Tip,
    /// The highest index that any server has applied.
    applied: u64,
    journal: LabJournal,
    calls: RpcCalls,
    votes: LabVotes,
    numbering: Numbering,
    progress: ProgressStats,

    /// The links that the tester has cut, as sender and receiver.
    cut_links: BTreeSet<(NodeId, NodeId)>,
    /// The cut links that the journal has so far.
    cut_links_in_journal: BTreeSet<(NodeId, NodeId)>,
    /// The time of the last change of a link, while the journal lacks it.
    network_changed_at: Option<Micros>,

    /// The part of Raft whose rules are still on: logs, votes, terms or nothing. Each includes the later ones.
    level: Level,
    /// The checks of `applyCh` that are still on.
    apply_checks: ApplyChecks,
    /// The rules that are off, with the reasons.
    rules_off: BTreeSet<RulesOff>,
    /// The missing fields that `rules_off` names already, each with the name of its message.
    missing_fields: BTreeSet<(String, Meaning)>,

    /// The server whose `Kill` has ended the cluster, and the time of that.
    ended_by: Option<(NodeId, Micros)>,
    /// The server that has applied the fewest commands at the end of raftbox's own faults, and their number.
    pub(crate) stuck: Option<(NodeId, u64)>,
    /// The account of the first wrong step.
    pub(crate) finding: Option<FailureAccount>,
    /// Whether the tester has ended it.
    pub(crate) is_over: bool,
}

impl LabCluster {
    /// Creates a cluster whose servers have not started yet. With `keeps_events`, its report has a recording.
    pub(crate) fn new(servers: NodeId, keeps_events: bool) -> Self {
        Self {
            servers: (0..servers).map(|_| LabServer::new()).collect(),
            logs: LabLogs::default(),
            committed: Tip::default(),
            applied: 0,
            journal: LabJournal::new(servers, keeps_events),
            calls: RpcCalls::default(),
            votes: LabVotes::default(),
            numbering: Numbering::default(),
            progress: ProgressStats::default(),
            cut_links: BTreeSet::new(),
            cut_links_in_journal: BTreeSet::new(),
            network_changed_at: None,
            level: Level::Logs,
            apply_checks: ApplyChecks::All,
            rules_off: BTreeSet::new(),
            missing_fields: BTreeSet::new(),
            ended_by: None,
            stuck: None,
            finding: None,
            is_over: false,
        }
    }

    fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..).take(self.servers.len())
    }

    fn server(&self, id: NodeId) -> &LabServer {
        &self.servers[node_index(id)]
    }

    fn server_mut(&mut self, id: NodeId) -> &mut LabServer {
        &mut self.servers[node_index(id)]
    }

    pub(crate) fn has_server(&self, id: NodeId) -> bool {
        node_index(id) < self.servers.len()
    }

    /// Whether this is the last boot of a server so far.
    pub(crate) fn is_latest_boot(&self, id: NodeId, boot: u32) -> bool {
        !self.is_over && self.server(id).boots == boot
    }

    /// Whether a server still runs in this boot.
    pub(crate) fn is_alive(&self, id: NodeId, boot: u32) -> bool {
        self.is_latest_boot(id, boot) && self.server(id).is_up
    }

    /// Whether a starting server belongs to this cluster. `servers` is the number of its peers, itself included, and
    /// `saved` is the state in its persister.
    ///
    /// If the server has saved state before, and now has an empty persister, the tester has begun another cluster.
    pub(crate) fn is_continued_by(&self, id: NodeId, servers: NodeId, saved: PersistedState) -> bool {
        if self.is_over || self.ids().last() != Some(servers) {
            return false;
        }
        let has_new_persister = saved.size == 0 && self.server(id).has_saved;
        !has_new_persister
    }

    /// Sets the time of the next record.
    pub(crate) fn advance_to(&mut self, now: Micros) {
        if self.network_changed_at.is_some_and(|at| now > at + NETWORK_CHANGE_WINDOW) {
            self.finish_network_change();
        }
        self.journal.now = now;
    }

    /// Adds the latest changes of links to the journal, with one line for all.
    ///
    /// That must happen before a message uses the links.
    pub(crate) fn finish_network_change(&mut self) {
        let Some(at) = self.network_changed_at.take() else { return };
        if self.cut_links == self.cut_links_in_journal {
            return;
        }

        for &(from, to) in self.cut_links.symmetric_difference(&self.cut_links_in_journal) {
            let up = !self.cut_links.contains(&(from, to));
            self.journal.add_cause_at(at, Cause::Link { from: Endpoint::Node(from), to: Endpoint::Node(to), up });
        }
        self.cut_links_in_journal.clone_from(&self.cut_links);

        // Servers that reach the same servers form one side, as in "S1 S2 | S3".
        let sides = BTreeSet::from_iter(self.ids().map(|id| Vec::from_iter(self.reachable_from(id))));
        let event = self.journal.last_event();
        if sides.len() == 1 {
            self.journal.add_line_at(event, LineKind::Healing, None, "the network heals");
        } else {
            let side_names = Vec::from_iter(sides.iter().map(|side| server_names(side)));
            let text = format!("the network splits: {}", side_names.join(" | "));
            self.journal.add_line_at(event, LineKind::Fault, None, &text);
        }
    }

    /// Returns a server and those with which it has links in both directions.
    fn reachable_from(&self, id: NodeId) -> impl Iterator<Item = NodeId> {
        self.ids()
            .filter(move |other| !self.cut_links.contains(&(id, *other)) && !self.cut_links.contains(&(*other, id)))
    }

    /// The tester connects or cuts one direction of a link.
    pub(crate) fn on_link_change(&mut self, from: NodeId, to: NodeId, is_up: bool) {
        if from == to {
            return;
        }
        let has_changed = if is_up { self.cut_links.remove(&(from, to)) } else { self.cut_links.insert((from, to)) };
        if has_changed {
            self.network_changed_at = Some(self.journal.now);
            self.restart_progress_stats();
        }
    }

    /// Starts a server, and returns the number of this boot. Its notes have the state that it must have saved.
    pub(crate) fn on_boot(&mut self, id: NodeId, saved: PersistedState) -> u32 {
        if self.server(id).boots == 0 && saved.size > 0 {
            self.lower_level(Level::Nothing, "a server starts with a saved state whose history raftbox has not seen");
        }

        // If the server still runs, its new start implies a crash.
        self.on_crash(id);

        let term = self.server(id).saved_term.value;
        let vote = self.votes.vote_of(id, term).map_or(NO_SERVER, |vote| vote.candidate);
        self.server_mut(id).boot(vote);
        let boot = self.server(id).boots;

        self.journal.add_cause(Cause::Boot { node: id, survivors: Vec::new() });
        if boot > 1 {
            let line = self.journal.add_line(LineKind::Restart, id, &format!("S{id} restarts"));
            self.server_mut(id).service.restart = Some(line);
        }
        self.note_recovery(id);
        self.restart_progress_stats();
        boot
    }

    /// Writes the notes with which a node starts: its recovered state, the members, and its role.
    fn note_recovery(&mut self, id: NodeId) {
        let LabServer { term, vote, log, .. } = *self.server(id);

        // The note identifies the log by a chained hash of all its entries. In the notes, a log is never compacted.
        let mut log_hash = 0;
        for entry in self.logs.entries_after(log, 0) {
            log_hash = raftbox_abi::chain(log_hash, entry.term, EntryKind::Command, self.logs.hash_in_notes(entry));
        }
        let last = (log.index, log.term);
        self.journal.note(id, Body::Recovered { term, vote, snapshot: (0, 0), last, prefix: log_hash });

        let voters = self.ids().collect();
        self.journal.note(id, Body::Config { index: 0, voters, outgoing: Vec::new(), learners: Vec::new() });
        self.journal.note(id, Body::Role { role: Role::Follower, term, leader: NO_SERVER });
    }

    /// The tester crashes a server. Nothing happens if that is down already.
    pub(crate) fn on_crash(&mut self, id: NodeId) {
        if self.server(id).is_up {
            self.restart_progress_stats();
            self.server_mut(id).crash();
            self.journal.add_cause(Cause::Crash { node: id });
            self.journal.add_line(LineKind::Fault, id, &format!("S{id} crashes"));
        }
    }

    /// The tester ends the cluster.
    pub(crate) fn on_end(&mut self) {
        if !self.is_over {
            self.restart_progress_stats();
            self.is_over = true;
        }
    }

    /// The tester calls `Kill` on a server. If that server has not crashed, the test is cleaning up, and the cluster
    /// ends.
    pub(crate) fn on_kill(&mut self, now: Micros, id: NodeId, boot: u32) {
        if self.is_alive(id, boot) {
            self.advance_to(now);
            self.on_end();
            self.ended_by = Some((id, now));
        }
        if self.server(id).boots == boot {
            self.server_mut(id).is_killed = true;
        }
    }

    /// Adds a line that a server has printed, or the tester if `server` is `None`.
    pub(crate) fn on_print(&mut self, server: Option<NodeId>, line: &[u8]) {
        let node = server.unwrap_or(TESTER);
        self.journal.add_effect(node, &Effect::Printed { node, line });
    }

    /// Notes a server's role and term. An RPC can be seen late, and then the notes keep their later term.
    fn note_role(&mut self, id: NodeId, role: Role, term: u64, leader: NodeId) {
        let server = &mut self.servers[node_index(id)];
        if term < server.term || (term == server.term && role == server.role) {
            return;
        }

        if term > server.term {
            server.term = term;
            server.vote = NO_SERVER;
            self.journal.note(id, Body::HardState { term, vote: NO_SERVER });
        }
        server.role = role;
        self.journal.note(id, Body::Role { role, term, leader });
    }

    /// Gives a server another log, and notes the truncation and the appends that lead to it.
    ///
    /// ```text
    /// terms of the old log   1 1 2
    /// terms of the new log   1 1 3 3
    /// notes                  Truncate from 3, Append 3, Append 4, Durable up to 4
    /// ```
    fn set_log(&mut self, id: NodeId, log: Tip) {
        let old_log = std::mem::replace(&mut self.server_mut(id).log, log);
        let common_len = self.logs.common_prefix(old_log, log).index;

        if common_len < old_log.index {
            self.journal.note(id, Body::Truncate { from: common_len + 1 });
            self.server_mut(id).commit = self.server(id).commit.min(common_len);
        }

        for entry @ Tip { term, index } in self.logs.entries_after(log, common_len) {
            let hash = self.logs.hash_in_notes(entry);
            self.journal.note(id, Body::Append { index, term, kind: EntryKind::Command, hash });
        }
        if common_len < log.index {
            self.journal.note(id, Body::Durable { last: log.index });
        }
    }

    /// Gives a server a log, unless it has all those entries already (figure 2, `AppendEntries`, steps 3 and 4).
    fn merge_log(&mut self, id: NodeId, log: Tip) {
        if !self.logs.starts_with(self.server(id).log, log) {
            self.set_log(id, log);
        }
    }

    /// Describes a server for the account of a call by a *clerk*, a client of the lab's key/value service.
    ///
    /// `cluster` is the index of this cluster among those of the test.
    pub(crate) fn status(&self, now: Micros, cluster: usize, id: NodeId) -> ServerStatus {
        let LabServer { role, term, commands_started, .. } = *self.server(id);
        let role = match (role, self.logs.leaders.last_key_value()) {
            (Role::Leader, Some((newest, log))) if *newest >= term && log.leader != id => {
                format!("it leads term {term}, but S{} leads term {newest}", log.leader)
            }
            (Role::Leader, _) => format!("it leads term {term}"),
            _ => format!("it is a {} in term {term}", role.word()),
        };

        let moment = EventRef { at: now, ..self.journal.last_event() };
        ServerStatus { cluster, id, moment, commands_started, role }
    }

    /// Returns the report. A test that has failed without a wrong step gets a diagnosis of its lack of progress.
    pub(crate) fn report(mut self, now: Micros, has_failed: bool) -> Report {
        if has_failed && self.finding.is_none() {
            self.finding = self.final_diagnosis(now);
        }

        // The crashes and cut links of the tester's cleanup are no part of the test.
        let end = match self.progress.before_cleanup(now, self.is_over) {
            Some(before_cleanup) => before_cleanup.event,
            None => self.journal.last_event(),
        };

        let checked = rules::ALL.iter().filter(|rule| self.is_rule_on(rule)).map(|rule| rule.name).collect();
        let servers = self.ids().last().unwrap_or(0);
        Report {
            finding: self.finding,
            rpcs: self.calls.count,
            leaders: self.logs.leaders.len() as u64,
            committed: self.committed.index,
            off: self.rules_off,
            recording: self.journal.recorded_turns.map(|turns| LabRecording { servers, turns, checked, end }),
        }
    }
}

/// Names some servers, as in "S1 S3".
fn server_names(ids: &[NodeId]) -> String {
    Vec::from_iter(ids.iter().map(|id| format!("S{id}"))).join(" ")
}
