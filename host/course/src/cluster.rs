//! One Raft group: its servers, their crashes and their network. The files in `cluster` add the steps of Raft to [`LabCluster`].
//!
//! The watcher sees a step later than it happens, because a goroutine can wait between the two. And it never sees some steps, such as
//! those of a handler during a crash. So a rule fires only if no order of the steps explains the RPCs.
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
const NETWORK_CHANGE: Micros = 5_000;

pub(crate) struct LabCluster {
    servers: Vec<LabServer>,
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
    cut: BTreeSet<(NodeId, NodeId)>,
    /// The cut links that the journal has so far, and the time of the last change that it lacks.
    cut_in_journal: BTreeSet<(NodeId, NodeId)>,
    network_changed_at: Option<Micros>,
    /// The rules that are still on, and the reasons for the others.
    level: Level,
    apply_checks: ApplyChecks,
    off: BTreeSet<RulesOff>,
    /// The missing fields that `off` names already, each with the name of its message.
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
    pub(crate) fn new(servers: NodeId, records: bool) -> Self {
        Self {
            servers: (0..servers).map(|_| LabServer::new()).collect(),
            logs: LabLogs::default(),
            committed: Tip::default(),
            applied: 0,
            journal: LabJournal::new(servers, records),
            calls: RpcCalls::default(),
            votes: LabVotes::default(),
            numbering: Numbering::default(),
            progress: ProgressStats::default(),
            cut: BTreeSet::new(),
            cut_in_journal: BTreeSet::new(),
            network_changed_at: None,
            level: Level::Logs,
            apply_checks: ApplyChecks::All,
            off: BTreeSet::new(),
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

    pub(crate) fn has(&self, id: NodeId) -> bool {
        node_index(id) < self.servers.len()
    }

    /// Whether this is the last boot of a server so far.
    pub(crate) fn is_latest(&self, id: NodeId, boot: u32) -> bool {
        !self.is_over && self.server(id).boots == boot
    }

    /// Whether a server still runs in this boot.
    pub(crate) fn is_alive(&self, id: NodeId, boot: u32) -> bool {
        self.is_latest(id, boot) && self.server(id).is_up
    }

    /// Whether a server that starts belongs to this cluster. With an empty persister in place of its own, it begins another one.
    pub(crate) fn continues(&self, id: NodeId, servers: NodeId, saved: PersistedState) -> bool {
        !self.is_over && self.ids().last() == Some(servers) && (saved.size > 0 || !self.server(id).has_saved)
    }

    /// Sets the time of the next record.
    pub(crate) fn advance(&mut self, now: Micros) {
        if self.network_changed_at.is_some_and(|at| now > at + NETWORK_CHANGE) {
            self.finish_network_change();
        }
        self.journal.now = now;
    }

    /// Adds the latest changes of links to the journal, with one line for all. That must happen before a message uses the links.
    pub(crate) fn finish_network_change(&mut self) {
        let Some(at) = self.network_changed_at.take() else { return };
        if self.cut == self.cut_in_journal {
            return;
        }
        for &(from, to) in self.cut.symmetric_difference(&self.cut_in_journal) {
            let up = !self.cut.contains(&(from, to));
            self.journal.cause_at(at, Cause::Link { from: Endpoint::Node(from), to: Endpoint::Node(to), up });
        }
        self.cut_in_journal.clone_from(&self.cut);
        let groups = BTreeSet::from_iter(self.ids().map(|id| Vec::from_iter(self.reachable_from(id))));
        let names = |group: &Vec<NodeId>| Vec::from_iter(group.iter().map(|id| format!("S{id}"))).join(" ");
        let (kind, text) = match groups.len() {
            1 => (LineKind::Healing, "the network heals".into()),
            _ => (
                LineKind::Fault,
                format!("the network splits: {}", Vec::from_iter(groups.iter().map(names)).join(" | ")),
            ),
        };
        self.journal.add_line_at(self.journal.last_event(), kind, None, &text);
    }

    /// Returns a server and those with which it has links in both directions.
    fn reachable_from(&self, id: NodeId) -> impl Iterator<Item = NodeId> {
        self.ids().filter(move |other| !self.cut.contains(&(id, *other)) && !self.cut.contains(&(*other, id)))
    }

    /// The tester connects or cuts one direction of a link.
    pub(crate) fn link(&mut self, from: NodeId, to: NodeId, is_up: bool) {
        if from == to {
            return;
        }
        let has_changed = if is_up { self.cut.remove(&(from, to)) } else { self.cut.insert((from, to)) };
        if has_changed {
            self.network_changed_at = Some(self.journal.now);
            self.begin_fault();
        }
    }

    /// Starts a server, and returns the number of this boot. Its notes have the state that it must have saved.
    pub(crate) fn boot(&mut self, id: NodeId, saved: PersistedState) -> u32 {
        if self.server(id).boots == 0 && saved.size > 0 {
            self.lower_level(Level::Nothing, "a server starts with a saved state whose history raftbox has not seen");
        }
        self.crash(id);
        let term = self.server(id).saved_term.value;
        let vote = self.votes.vote_of(id, term).map_or(0, |vote| vote.candidate);
        self.server_mut(id).boot(vote);
        let LabServer { boots, log, .. } = *self.server(id);
        self.journal.cause(Cause::Boot { node: id, survivors: Vec::new() });
        if boots > 1 {
            let line = self.journal.add_line(LineKind::Restart, id, &format!("S{id} restarts"));
            self.server_mut(id).service.restart = Some(line);
        }
        let prefix = self.logs.after(log, 0).into_iter().fold(0, |prefix, entry| {
            raftbox_abi::chain(prefix, entry.term, EntryKind::Command, self.logs.hash_in_notes(entry))
        });
        self.journal.note(id, Body::Recovered { term, vote, snapshot: (0, 0), last: (log.index, log.term), prefix });
        let voters = self.ids().collect();
        self.journal.note(id, Body::Config { index: 0, voters, outgoing: Vec::new(), learners: Vec::new() });
        self.journal.note(id, Body::Role { role: Role::Follower, term, leader: 0 });
        self.begin_fault();
        boots
    }

    pub(crate) fn crash(&mut self, id: NodeId) {
        if self.server(id).is_up {
            self.begin_fault();
            self.server_mut(id).crash();
            self.journal.cause(Cause::Crash { node: id });
            self.journal.add_line(LineKind::Fault, id, &format!("S{id} crashes"));
        }
    }

    /// The tester ends the cluster.
    pub(crate) fn end(&mut self) {
        if !self.is_over {
            self.begin_fault();
            self.is_over = true;
        }
    }

    /// A Raft gets `Kill`. Without a crash before, that is the cleanup of a test.
    pub(crate) fn kill(&mut self, now: Micros, id: NodeId, boot: u32) {
        if self.is_alive(id, boot) {
            self.advance(now);
            self.end();
            self.ended_by = Some((id, now));
        }
        if self.server(id).boots == boot {
            self.server_mut(id).is_killed = true;
        }
    }

    /// Adds a line that a server or the tester has printed. The tester has a number that no server has.
    pub(crate) fn printed(&mut self, server: Option<NodeId>, line: &[u8]) {
        let node = server.unwrap_or(SERVERS_MAX + 1);
        self.journal.effect(node, &Effect::Printed { node, line });
    }

    /// Notes a server's role and term. An RPC can be seen late, and then the notes keep their later term.
    fn note_role(&mut self, id: NodeId, role: Role, term: u64, leader: NodeId) {
        let server = &mut self.servers[node_index(id)];
        if term < server.term || (term == server.term && role == server.role) {
            return;
        }
        if term > server.term {
            server.term = term;
            server.vote = 0;
            self.journal.note(id, Body::HardState { term, vote: 0 });
        }
        server.role = role;
        self.journal.note(id, Body::Role { role, term, leader });
    }

    /// Gives a server another log, and notes the truncation and the appends that lead to it.
    fn set_log(&mut self, id: NodeId, log: Tip) {
        let before = std::mem::replace(&mut self.server_mut(id).log, log);
        let common = self.logs.common(before, log).index;
        if common < before.index {
            self.journal.note(id, Body::Truncate { from: common + 1 });
            self.server_mut(id).commit = self.server(id).commit.min(common);
        }
        for entry @ Tip { term, index } in self.logs.after(log, common) {
            let hash = self.logs.hash_in_notes(entry);
            self.journal.note(id, Body::Append { index, term, kind: EntryKind::Command, hash });
        }
        if common < log.index {
            self.journal.note(id, Body::Durable { last: log.index });
        }
    }

    /// Does the same, unless the server has all those entries already (figure 2, `AppendEntries`, steps 3 and 4).
    fn merge_log(&mut self, id: NodeId, log: Tip) {
        if !self.logs.starts_with(self.server(id).log, log) {
            self.set_log(id, log);
        }
    }

    /// Describes a server for the account of a clerk's call. `cluster` is the number of this cluster.
    pub(crate) fn status(&self, now: Micros, cluster: usize, id: NodeId) -> ServerStatus {
        let LabServer { role, term, commands_started, .. } = *self.server(id);
        let role = match (role, self.logs.leaders.last_key_value()) {
            (Role::Leader, Some((newest, log))) if *newest >= term && log.leader != id => {
                format!("it leads term {term}, but S{} leads term {newest}", log.leader)
            }
            (Role::Leader, _) => format!("it leads term {term}"),
            _ => format!("it is a {} in term {term}", role.word()),
        };
        ServerStatus { cluster, id, moment: EventRef { at: now, ..self.journal.last_event() }, commands_started, role }
    }

    /// Returns the report. A test that has failed without a wrong step gets a diagnosis.
    pub(crate) fn report(mut self, now: Micros, has_failed: bool) -> Report {
        if has_failed && self.finding.is_none() {
            self.finding = self.final_diagnosis(now);
        }
        let checked = rules::ALL.iter().filter(|rule| self.checks(rule)).map(|rule| rule.name).collect();
        let servers = self.ids().last().unwrap_or(0);
        let end =
            self.progress.before_cleanup(now, self.is_over).map_or(self.journal.last_event(), |before| before.event);
        Report {
            finding: self.finding,
            rpcs: self.calls.count,
            leaders: self.logs.leaders.len() as u64,
            committed: self.committed.index,
            off: self.off,
            recording: self.journal.steps.map(|steps| LabRecording { servers, steps, checked, end }),
        }
    }
}
