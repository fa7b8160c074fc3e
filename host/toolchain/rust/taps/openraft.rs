//! The tap of openraft 0.9. It reports the facts of one Raft node, as docs/reference/taps.md describes them.
//!
//! It reports the decisions of the engine, which the core performs later. So replies are queued. The entry at index 0 has only the first
//! members, and is no fact.
//!
//! openraft orders its leaders by term and then by ID, so a term can have several. The rules of Raft hold for these pairs. The tap writes
//! a pair as one number: node 2 in term 3 has the term 3002.

use crate::core::sm::CommandPayload;
use crate::engine::Command;
use crate::raft_state::LogStateReader;
use crate::raftbox_reporter::{Lever, Levers, Reporter, unseen};
use crate::{AsyncRuntime, CommittedLeaderId, LogId, NodeId, RaftLogId, RaftState, RaftTypeConfig, ServerState, Vote};
use std::fmt::Arguments;
use std::time::Duration;

type State<C> = RaftState<
    <C as RaftTypeConfig>::NodeId,
    <C as RaftTypeConfig>::Node,
    <<C as RaftTypeConfig>::AsyncRuntime as AsyncRuntime>::Instant,
>;

const IDS: u64 = 1000;

/// Returns an ID as a number, if it fits into a term.
fn number(id: &impl NodeId) -> Option<u64> {
    unseen(|| id.to_string()).parse().ok().filter(|id| *id < IDS)
}

#[cfg(not(feature = "single-term-leader"))]
fn term_of<N: NodeId>(leader: &CommittedLeaderId<N>) -> u64 {
    leader.term.saturating_mul(IDS).saturating_add(number(&leader.node_id).unwrap_or(0))
}

#[cfg(feature = "single-term-leader")]
fn term_of<N: NodeId>(leader: &CommittedLeaderId<N>) -> u64 {
    leader.term
}

fn term<N: NodeId>(vote: &Vote<N>) -> u64 {
    term_of(&vote.leader_id().to_committed())
}

/// Returns the node that a vote names, or an empty text.
fn named<N: NodeId>(vote: &Vote<N>) -> String {
    let id = vote.leader_id().voted_for().filter(|_| vote.leader_id().term > 0);
    id.map(|id| unseen(|| id.to_string())).unwrap_or_default()
}

/// Returns the index and the term of an entry.
fn place<N: NodeId>(id: Option<&LogId<N>>) -> (u64, u64) {
    id.filter(|id| id.index > 0).map_or((0, 0), |id| (id.index, term_of(&id.leader_id)))
}

/// The last reported state of a node.
#[derive(Debug, Default)]
pub(crate) struct Tap {
    reporter: Reporter,
    term: u64,
    role: String,
    members: String,
    levers: Levers,
    /// The lever that waits for the snapshot under way.
    snapshot_lever: Option<Lever>,
}

impl Tap {
    fn report(&self, text: Arguments<'_>) {
        self.reporter.report(text, None);
    }

    pub(crate) fn start<C: RaftTypeConfig>(&mut self, id: &C::NodeId, state: &State<C>) {
        let vote = state.vote_ref();
        *self = Self { reporter: Reporter::new(id), term: term(vote), ..Self::default() };
        if number(id).is_none() && !cfg!(feature = "single-term-leader") {
            self.report(format_args!("start term=0 index=0 log-term=0"));
            self.report(format_args!("override cause=ids"));
            self.reporter = Reporter::default();
        }
        // A committed vote names the leader, and replaces the node's own vote.
        let voted = if vote.is_committed() { String::new() } else { format!("vote={}", named(vote)) };
        let (last, log_term) = place(state.last_log_id());
        let snapshot = place(state.snapshot_last_log_id().max(state.last_purged_log_id())).0;
        let log = format!("index={last} log-term={log_term} snapshot={snapshot} levers=snapshot,stall");
        self.report(format_args!("start tap=openraft replies=queued term={} {voted} {log}", self.term));
        self.has::<C>(id, state);
        self.report(format_args!("commit index={}", place(state.committed()).0));
    }

    /// Reports the members and the role, if they have changed.
    pub(crate) fn has<C: RaftTypeConfig>(&mut self, id: &C::NodeId, state: &State<C>) {
        let (vote, sets) = (state.vote_ref(), state.membership_state.effective().membership().get_joint_config());
        let (members, role) = unseen(|| {
            let mut lists = sets.iter().rev().map(|set| Vec::from_iter(set.iter().map(ToString::to_string)).join(","));
            let [voters, outgoing] = [(); 2].map(|()| lists.next().unwrap_or_default());
            (format!("members voters={voters} outgoing={outgoing}"), state.calc_server_state(id))
        });
        let role = match role {
            ServerState::Leader => "leader",
            ServerState::Candidate => "candidate",
            ServerState::Learner => "learner",
            _ => "follower",
        };
        let leader = if vote.is_committed() { named(vote) } else { String::new() };
        let role = format!("{role} term={} leader={leader}", term(vote));
        for (known, now) in [(&mut self.members, members), (&mut self.role, role)] {
            if *known != now {
                self.reporter.report(format_args!("{now}"), None);
                *known = now;
            }
        }
    }

    pub(crate) fn decides<C: RaftTypeConfig>(&mut self, command: &Command<C>) {
        match command {
            Command::SaveVote { vote } if vote.is_committed() && term(vote) == self.term => {}
            Command::SaveVote { vote } => {
                self.term = term(vote);
                let voted = if vote.is_committed() { String::new() } else { named(vote) };
                self.report(format_args!("term term={} vote={voted}", self.term));
            }
            Command::AppendInputEntries { entries, .. } => {
                for entry in entries.iter().filter(|entry| entry.get_log_id().index > 0) {
                    let (index, term) = place(Some(entry.get_log_id()));
                    // A leader that resumes its term can replace an entry that it has neither saved nor sent. So the fact has no kind or hash.
                    self.report(format_args!("append index={index} term={term}"));
                }
            }
            Command::DeleteConflictLog { since } => self.report(format_args!("truncate from={}", since.index.max(1))),
            Command::Commit { upto, .. } => self.report(format_args!("commit index={}", upto.index)),
            Command::StateMachine { command } => {
                if let CommandPayload::InstallFullSnapshot { snapshot } = &command.payload {
                    self.has_snapshot("install", snapshot.meta.last_log_id.as_ref());
                }
            }
            _ => {}
        }
    }

    pub(crate) fn has_snapshot<N: NodeId>(&self, kind: &str, last: Option<&LogId<N>>) {
        if let (index @ 1.., term) = place(last) {
            self.report(format_args!("{kind} index={index} term={term}"));
        }
    }

    pub(crate) fn votes<N: NodeId>(&self, vote: &Vote<N>) {
        self.report(format_args!("vote term={} for={}", term(vote), named(vote)));
    }

    pub(crate) fn acknowledges<N: NodeId>(&self, last: Option<LogId<N>>) {
        if let (index @ 1.., _) = place(last.as_ref()) {
            self.report(format_args!("ack term={} index={index}", self.term));
        }
    }

    pub(crate) fn hears_vote(&self, from: &impl NodeId) {
        self.report(format_args!("heard from={from} term={}", self.term));
    }

    pub(crate) fn hears_ack<N: NodeId>(&self, from: &N, last: Option<&LogId<N>>) {
        if let (index @ 1.., _) = place(last) {
            self.report(format_args!("heard from={from} term={} index={index}", self.term));
        }
    }
}

// The levers. This version has no call that transfers the leadership.

const SNAPSHOT: u8 = 0;
const COMPACT: u8 = 1;

pub(crate) const APPLYING: u32 = 0;
pub(crate) const SAVING: u32 = 1;

#[link(wasm_import_module = "raftbox")]
extern "C" {
    /// Returns 1 while a lever lets this work wait.
    fn lever_stalls(work: u32) -> u32;
}

/// Lets the task wait before some work, as a slow machine could.
pub(crate) async fn waits<C: RaftTypeConfig>(work: u32) {
    // SAFETY: the host only looks at its own state.
    while unsafe { lever_stalls(work) } != 0 {
        C::AsyncRuntime::sleep(Duration::from_millis(2)).await;
    }
}

impl Tap {
    /// Whether raftbox has asked for a snapshot since the last tick.
    pub(crate) fn wants_snapshot(&mut self) -> bool {
        let mut is_wanted = false;
        while let Some(lever) = self.levers.take() {
            if matches!(lever.kind, SNAPSHOT | COMPACT) {
                self.snapshot_lever = Some(lever);
                is_wanted = true;
            }
        }
        is_wanted
    }

    /// Reports the lever of a finished snapshot. Returns the last index to purge, if that lever trims the log.
    pub(crate) fn ends_snapshot<N: NodeId>(&mut self, last: Option<&LogId<N>>) -> Option<u64> {
        let lever = self.snapshot_lever.take()?;
        lever.performed();
        last.filter(|_| lever.kind == COMPACT).map(|last| last.index)
    }
}
