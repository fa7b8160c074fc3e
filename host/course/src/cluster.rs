//! One Raft group: the state of its servers as their RPCs show it, its crashes and its network.
//!
//! The watcher sees a step later than it happens, because a goroutine can wait between the two. And some steps it never sees, such as
//! those of a handler during a crash. So it keeps three logs for each server: one that the server must have, one that it probably has,
//! and all that it can have. A rule fires only if no order of the steps explains what it sees.
//!
//! | file | contents |
//! |---|---|
//! | `calls` | pairs requests with handlers, and describes them |
//! | `elections` | votes and leaders |
//! | `replication` | entries and commits |
//! | `snapshots` | the snapshots that a server gets, as suspects |
//! | `applying` | the messages on `applyCh` |
//! | `partial` | switches off the rules for which the watcher sees too little |
//! | `diagnosis` | the reasons for a standstill |

mod applying;
mod calls;
mod diagnosis;
mod elections;
mod partial;
mod replication;
mod snapshots;

pub(crate) use calls::{Place, ReportedCall};

use crate::clerks::Seen;
use crate::journal::{Journal, Known, Told, Weight};
use crate::logs::{Logs, Tip};
use crate::panics::Frame;
use crate::rules::{self, APPLYING, DURABLE_TERM, HAS_VOTES, KEEPS, Level, OF_JUDGE, ONE_VOTE, PANIC, Rule};
use crate::{Film, Options, Report};
use calls::{Calls, Handler};
use diagnosis::Calm;
use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_abi::note::{Body, EntryKind, Role};
use raftbox_check::Breach;
use raftbox_event::{Cause, Effect, Endpoint, Micros, NodeId, SERVERS_MAX, place_of};
use raftbox_explain::failure::{FailureAccount, LabHints};
use raftbox_observe::EventRef;
use std::collections::{BTreeMap, BTreeSet};
use xxhash_rust::xxh3::xxh3_64;

/// The tester changes links one by one. Changes within this time are one.
const CHANGE: Micros = 5_000;

/// The size and the hash of a server's saved state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Saved {
    size: usize,
    hash: u64,
}

impl Saved {
    pub(crate) fn of(bytes: &[u8]) -> Self {
        Self { size: bytes.len(), hash: xxh3_64(bytes) }
    }
}

#[derive(Debug, Default)]
struct Server {
    boots: u32,
    is_up: bool,
    /// Its role, term and vote in the notes.
    role: Role,
    term: u64,
    vote: NodeId,
    /// The lowest term that it can have now, after a crash, and at its last start. Each has the line that shows it.
    least_term: Known<u64>,
    saved_term: Known<u64>,
    boot_term: Known<u64>,
    /// The newest term in which a leader's request has reached it.
    offered: u64,
    /// The log that it probably has, which the notes show.
    log: Tip,
    /// The log that it must have, and the line in which it has acknowledged that.
    kept: Known<Tip>,
    /// For each term, the index up to which it can have had the log of that term's leader.
    ever: BTreeMap<u64, u64>,
    /// The log that it can have from a snapshot.
    snapshot: Tip,
    /// Its saved state before each index first reached it, and before each candidate first asked it; both by term.
    before_entry: BTreeMap<(u64, u64), Saved>,
    before_vote: BTreeMap<(u64, NodeId), Saved>,
    /// The servers that its saved vote can name. Some Rafts keep an old vote in a new term, or save the leader as their vote.
    named: BTreeSet<NodeId>,
    /// The indexes in its notes.
    commit: u64,
    applied: u64,
    service: applying::Service,
    handlers: BTreeMap<u64, Handler>,
    /// The place where its lock was last seen taken.
    locked_at: Option<Place>,
    /// The place of its last call, and the number of commands that `Start` has accepted.
    called_at: Option<Place>,
    starts: u64,
    /// The last snapshot from a leader, and from its service.
    installed: Option<snapshots::Compaction>,
    compacted: Option<snapshots::Compaction>,
    has_saved: bool,
    is_killed: bool,
}

pub(crate) struct Cluster {
    servers: Vec<Server>,
    logs: Logs,
    /// The log that is committed by the rules.
    decided: Tip,
    /// The highest index that any server has applied.
    applied: u64,
    journal: Journal,
    calls: Calls,
    elections: elections::Elections,
    numbering: replication::Numbering,
    calm: Calm,
    /// The links that the tester has cut, those in the events, and the time of the last change.
    cut: BTreeSet<(NodeId, NodeId)>,
    shown: BTreeSet<(NodeId, NodeId)>,
    changed: Option<Micros>,
    level: Level,
    applies: partial::Applies,
    off: BTreeSet<String>,
    /// The unknown fields that these name, each with its message.
    unknown: BTreeSet<(String, crate::fields::Meaning)>,
    /// The server whose `Kill` has ended the cluster, and the time of that.
    ended_by: Option<(NodeId, Micros)>,
    /// The server that has applied the fewest commands at the end of raftbox's own faults, and their number.
    pub(crate) stuck: Option<(NodeId, u64)>,
    pub(crate) finding: Option<FailureAccount>,
    /// Whether the tester has ended it.
    pub(crate) is_over: bool,
}

impl Cluster {
    pub(crate) fn new(servers: NodeId, options: &Options) -> Self {
        Self {
            servers: (0..servers).map(|_| Server { named: [1].into(), ..Server::default() }).collect(),
            logs: Logs::default(),
            decided: Tip::default(),
            applied: 0,
            journal: Journal::new(servers, options.records),
            calls: Calls::default(),
            elections: elections::Elections::default(),
            numbering: replication::Numbering::default(),
            calm: Calm::default(),
            cut: BTreeSet::new(),
            shown: BTreeSet::new(),
            changed: None,
            level: Level::Logs,
            applies: partial::Applies::All,
            off: BTreeSet::new(),
            unknown: BTreeSet::new(),
            ended_by: None,
            stuck: None,
            finding: None,
            is_over: false,
        }
    }

    fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..).take(self.servers.len())
    }

    fn server(&mut self, id: NodeId) -> &mut Server {
        &mut self.servers[place_of(id)]
    }

    fn get(&self, id: NodeId) -> &Server {
        &self.servers[place_of(id)]
    }

    pub(crate) fn has(&self, id: NodeId) -> bool {
        place_of(id) < self.servers.len()
    }

    /// Whether this is the last boot of a server so far.
    pub(crate) fn is_latest(&self, id: NodeId, boot: u32) -> bool {
        !self.is_over && self.get(id).boots == boot
    }

    /// Whether a server still runs in this boot.
    pub(crate) fn is_alive(&self, id: NodeId, boot: u32) -> bool {
        self.is_latest(id, boot) && self.get(id).is_up
    }

    /// Whether a server that starts belongs to this cluster. With an empty persister in place of its own, it begins another one.
    pub(crate) fn continues(&self, id: NodeId, servers: NodeId, saved: Saved) -> bool {
        !self.is_over && self.ids().last() == Some(servers) && (saved.size > 0 || !self.get(id).has_saved)
    }

    /// Sets the time of the next record. Changes of the network become events when they are complete, or `must` be.
    pub(crate) fn advance(&mut self, now: Micros, must: bool) {
        if let Some(at) = self.changed.take_if(|at| must || now > *at + CHANGE).filter(|_| self.cut != self.shown) {
            for (from, to) in Vec::from_iter(self.cut.symmetric_difference(&self.shown).copied()) {
                let up = !self.cut.contains(&(from, to));
                self.journal.cause_at(at, Cause::Link { from: Endpoint::Node(from), to: Endpoint::Node(to), up });
            }
            self.shown.clone_from(&self.cut);
            let group = |id| Vec::from_iter(self.ids().filter(|other| *other == id || self.is_linked(id, *other)));
            let groups = BTreeSet::from_iter(self.ids().map(group));
            let parts = Vec::from_iter(
                groups.iter().map(|group| Vec::from_iter(group.iter().map(|id| format!("S{id}"))).join(" ")),
            );
            let (weight, text) = if parts.len() == 1 {
                (Weight::Healing, "the network heals".into())
            } else {
                (Weight::Fault, format!("the network splits: {}", parts.join(" | ")))
            };
            self.journal.tell(weight, [0, 0], &text);
        }
        self.journal.now = now;
    }

    fn is_linked(&self, one: NodeId, other: NodeId) -> bool {
        !self.cut.contains(&(one, other)) && !self.cut.contains(&(other, one))
    }

    pub(crate) fn link(&mut self, from: NodeId, to: NodeId, is_up: bool) {
        if from != to && if is_up { self.cut.remove(&(from, to)) } else { self.cut.insert((from, to)) } {
            self.changed = Some(self.journal.now);
            self.disturb();
        }
    }

    /// Starts a server, and returns the number of this boot.
    pub(crate) fn boot(&mut self, id: NodeId, saved: Saved) -> u32 {
        if self.get(id).boots == 0 && saved.size > 0 {
            self.lower(Level::Nothing, "a server starts with a saved state whose history raftbox has not seen");
        }
        self.crash(id);
        let (voters, entries) = (self.ids().collect(), self.logs.after(self.get(id).log, 0));
        let prefix = entries.into_iter().fold(0, |prefix, entry| {
            raftbox_abi::chain(
                prefix,
                entry.term,
                EntryKind::Command,
                self.logs.command(entry).map_or(0, |one| one.noted),
            )
        });
        let (term, log) = (self.get(id).saved_term.value, self.get(id).log);
        let vote = self.elections.vote_of(id, term).unwrap_or(0);
        let server = self.server(id);
        (server.boots, server.is_up, server.least_term) = (server.boots + 1, true, server.saved_term.clone());
        (server.role, server.term, server.vote, server.commit, server.applied) = (Role::Follower, term, vote, 0, 0);
        (server.boot_term, server.is_killed) = (server.saved_term.clone(), false);
        server.service = applying::Service::new(server.boots > 1);
        self.journal.cause(Cause::Boot { node: id, survivors: Vec::new() });
        if self.get(id).boots > 1 {
            self.server(id).service.restart =
                Some(self.journal.tell(Weight::Restart, [id, 0], &format!("S{id} restarts")));
        }
        self.journal.note(id, Body::Recovered { term, vote, snapshot: (0, 0), last: (log.index, log.term), prefix });
        self.journal.note(id, Body::Config { index: 0, voters, outgoing: Vec::new(), learners: Vec::new() });
        self.journal.note(id, Body::Role { role: Role::Follower, term, leader: 0 });
        self.disturb();
        self.get(id).boots
    }

    pub(crate) fn crash(&mut self, id: NodeId) {
        if self.get(id).is_up {
            self.disturb();
            let server = self.server(id);
            (server.is_up, server.handlers, server.locked_at) = (false, BTreeMap::new(), None);
            self.journal.cause(Cause::Crash { node: id });
            self.journal.tell(Weight::Fault, [id, 0], &format!("S{id} crashes"));
        }
    }

    /// The tester ends the cluster.
    pub(crate) fn end(&mut self) {
        if !self.is_over {
            self.disturb();
            self.is_over = true;
        }
    }

    /// A Raft gets `Kill`. Without a crash before, that is the cleanup of a test.
    pub(crate) fn kill(&mut self, now: Micros, id: NodeId, boot: u32) {
        if self.is_alive(id, boot) {
            self.advance(now, false);
            self.end();
            self.ended_by = Some((id, now));
        }
        self.server(id).is_killed |= self.get(id).boots == boot;
    }

    /// Adds a line that a server or the tester has printed.
    pub(crate) fn printed(&mut self, server: Option<NodeId>, line: &[u8]) {
        let node = server.unwrap_or(SERVERS_MAX + 1);
        self.journal.effect(node, &Effect::Printed { node, line });
    }

    /// Notes a role, unless the notes have a later term already.
    fn show(&mut self, id: NodeId, role: Role, term: u64, leader: NodeId) {
        let server = self.server(id);
        if term > server.term || term == server.term && role != server.role {
            let is_new = term > std::mem::replace(&mut server.term, term);
            (server.role, server.vote) = (role, if is_new { 0 } else { server.vote });
            if is_new {
                self.journal.note(id, Body::HardState { term, vote: 0 });
            }
            self.journal.note(id, Body::Role { role, term, leader });
        }
    }

    /// Records that a server has been in a term. With `is_saved`, it must have saved that term.
    fn been_in(&mut self, id: NodeId, term: u64, is_saved: bool, told: &Told) {
        let Server { least_term, saved_term, .. } = self.server(id);
        for least in [least_term].into_iter().chain(is_saved.then_some(saved_term)) {
            if term > least.value {
                *least = Known { value: term, evidence: Some(told.clone()) };
            }
        }
    }

    /// Notes a message that leaves a server, or that reaches it.
    fn note_rpc(&mut self, id: NodeId, is_sent: bool, peer: NodeId, rpc: Rpc) {
        self.journal.note_rpc(id, RpcNote { group: 0, is_sent, peer, rpc });
    }

    /// Notes the changes from a server's log to another one.
    fn set_log(&mut self, id: NodeId, log: Tip) {
        let before = std::mem::replace(&mut self.server(id).log, log);
        let common = self.logs.common(before, log).index;
        if common < before.index {
            self.journal.note(id, Body::Truncate { from: common + 1 });
            self.server(id).commit = self.get(id).commit.min(common);
        }
        for entry @ Tip { term, index } in self.logs.after(log, common) {
            let hash = self.logs.command(entry).map_or(0, |command| command.noted);
            self.journal.note(id, Body::Append { index, term, kind: EntryKind::Command, hash });
        }
        if common < log.index {
            self.journal.note(id, Body::Durable { last: log.index });
        }
    }

    /// Does the same, unless the server's log begins with that one.
    fn merge_log(&mut self, id: NodeId, log: Tip) {
        if !self.logs.holds(self.get(id).log, log) {
            self.set_log(id, log);
        }
    }

    /// Reports a wrong step of a server, unless there is an earlier one or the rule is off.
    fn fail(&mut self, rule: Rule, id: NodeId, place: &Place, broken: String, evidence: &[Option<Told>]) {
        self.record(rule, id, place, Breach::new(rule.name, self.journal.moment(), broken), evidence);
    }

    fn record(&mut self, rule: Rule, id: NodeId, place: &Place, breach: Breach, evidence: &[Option<Told>]) {
        if self.finding.is_none() && self.checks(&rule) {
            self.finding =
                Some(self.account(rule, id, place, breach, &Vec::from_iter(evidence.iter().flatten().cloned())));
        }
    }

    /// Returns the account of a violation. Some of the evidence can be suspect.
    fn account(&self, rule: Rule, id: NodeId, place: &Place, breach: Breach, evidence: &[Told]) -> FailureAccount {
        // These rules see only the result of an earlier step.
        let sign = self.journal.sign(id, evidence).filter(|_| [KEEPS, APPLYING].contains(&rule));
        let suspect = evidence.iter().find(|told| told.is_suspect);
        let restart = self.journal.restart(id, evidence).filter(|_| [KEEPS, ONE_VOTE, DURABLE_TERM].contains(&rule));
        let first = sign.into_iter().chain(suspect).min_by_key(|told| told.number());
        // A server that has lost its vote in a restart votes again by the rules.
        let is_wrong_step = rules::OF_STEPS.contains(&rule) && restart.is_none();
        let last = self.journal.last(id).map(|told| told.clone().showing(is_wrong_step));
        let server = self.get(id);
        let is_snapshot = [&server.installed, &server.compacted]
            .into_iter()
            .flatten()
            .flat_map(snapshots::Compaction::steps)
            .any(|told| first.is_some_and(|first| first.number() == told.number()));
        let delivered = server.service.last_snapshot.as_ref().map(Told::number);
        let lesson = match rule {
            // That lesson is about a crash.
            ONE_VOTE if restart.is_none() => HAS_VOTES.lesson,
            _ if is_snapshot => "snapshot-race",
            APPLYING if evidence.iter().any(|told| Some(told.number()) == delivered) => "snapshot-race",
            APPLYING if server.service.is_confused => "log-replication",
            _ => rule.lesson,
        };
        let lab = LabHints::new(place, first.and_then(Told::place).unwrap_or_default(), lesson);
        let chain =
            self.journal.account(id, &Vec::from_iter(last.iter().chain(restart).chain(sign).chain(evidence).cloned()));
        FailureAccount::of_lines(breach.by(id), rule.text, chain.into_iter().map(Into::into).collect(), Some(lab))
    }

    /// A goroutine of a server has panicked in these calls, the innermost first.
    pub(crate) fn panicked(&mut self, id: NodeId, message: &str, calls: &[Frame]) {
        let handlers = self.get(id).handlers.values().rev();
        let mut running = handlers.map(|handler| &handler.request);
        let text = match running.find(|request| calls.iter().any(|call| call.name == request.method)) {
            Some(request) => {
                format!("S{} → S{id} {}: the handler panics", request.from, request.text(self.level == Level::Logs))
            }
            None => format!("S{id} panics"),
        };
        self.journal.tell_panic(id, &text);
        let Server { installed, compacted, .. } = self.get(id);
        let evidence = [installed, compacted].map(|last| last.as_ref().map(|last| last.told.clone()));
        let callers = String::from_iter(calls.iter().skip(1).take(2).map(|call| format!(" ← {}", call.place)));
        self.fail(
            PANIC,
            id,
            &format!("{}{callers}", calls[0].place).into(),
            format!("S{id} ends with {message}"),
            &evidence,
        );
    }

    /// Returns what a call of a clerk needs to know about its server.
    pub(crate) fn seen(&self, now: Micros, cluster: usize, id: NodeId) -> Seen {
        let Server { role, term, starts, .. } = *self.get(id);
        let newest = self.logs.reigns.last_key_value().filter(|(newest, reign)| **newest >= term && reign.leader != id);
        let role = match (role, newest) {
            (Role::Leader, None) => format!("it leads term {term}"),
            (Role::Leader, Some((newest, reign))) => {
                format!("it leads term {term}, but S{} leads term {newest}", reign.leader)
            }
            _ => format!("it is a {} in term {term}", role.word()),
        };
        Seen { cluster, id, moment: EventRef { at: now, ..self.journal.moment() }, starts, role }
    }

    /// Reports what the judge has found in the notes of a server's step.
    fn consult(&mut self, id: NodeId, place: &Place, evidence: &[Option<Told>]) {
        for rule in OF_JUDGE {
            if let Some(breach) = self.journal.judge.breach_of(rule.name).cloned() {
                // A step has several notes, and the account ends with the last one. The rule names the section of the paper.
                let EventRef { event, at } = self.journal.moment();
                self.record(rule, id, place, Breach { event, at, section: None, ..breach }, evidence);
            }
        }
    }

    /// Returns the report. A test that has failed without a wrong step gets a diagnosis.
    pub(crate) fn report(mut self, now: Micros, has_failed: bool) -> Report {
        let finding = self.finding.take().or_else(|| has_failed.then(|| self.diagnosis(now)).flatten());
        let checked = rules::ALL.iter().filter(|rule| self.checks(rule)).map(|rule| rule.name).collect();
        let servers = self.ids().last().unwrap_or(0);
        let end = self.calm.last(now, self.is_over).or(Some(self.journal.moment()));
        let film = self.journal.steps.map(|steps| Film { servers, steps, checked, end });
        Report {
            finding,
            counts: [self.calls.count, self.logs.reigns.len() as u64, self.decided.index],
            off: self.off,
            film,
        }
    }
}
