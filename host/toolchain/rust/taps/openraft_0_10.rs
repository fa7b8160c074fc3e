//! The tap of openraft 0.10. It reports the facts of one Raft node, as docs/reference/taps.md describes them.
//!
//! It reports the decisions of the engine, which the core performs later. So replies are queued. The entry at index 0
//! has only the first members, and is no fact. A pre-vote changes no state, and is no fact either.
//!
//! A program can bring its own leader IDs and quorums. If facts cannot express them, the tap reports `override` with a
//! cause, and nothing after that.

use crate::core::sm;
use crate::engine::Command;
use crate::entry::RaftEntry;
// The alphas have no trait `RaftMembership`.
use crate::membership::*;
use crate::raft_state::LogStateReader;
use crate::raftbox_reporter::{Lever, Levers, Reporter, unseen};
use crate::raftbox_terms::{keeps_order, term_of};
use crate::storage::RaftStateMachine;
use crate::type_config::TypeConfigExt;
use crate::type_config::alias::{LogIdOf, VoteOf};
use crate::vote::{RaftLeaderId, RaftVote};
use crate::{LogIdOptionExt, RaftState, RaftTypeConfig};
use std::any::Any;
use std::collections::BTreeSet;
use std::fmt::{Arguments, Display};
use std::time::Duration;

/// The causes in the fact `override`.
const LEADER_IDS: &str = "leader-ids";
const QUORUMS: &str = "quorums";

/// Returns an ID as one word of a fact.
fn name(id: &impl Display) -> String {
    unseen(|| id.to_string().replace(|letter: char| letter.is_whitespace() || ",=:\"()[]{}".contains(letter), "_"))
}

/// Returns the node that a vote is for.
fn candidate_of<C: RaftTypeConfig>(vote: &VoteOf<C>) -> &C::NodeId {
    vote.leader_id().node_id()
}

fn index_of<C: RaftTypeConfig>(entry: Option<&LogIdOf<C>>) -> u64 {
    entry.map_or(0, |entry| entry.index)
}

/// Returns the sets of voters, the newest last, if elections and commits need a majority of each of at most two sets.
fn voter_sets<C: RaftTypeConfig>(state: &RaftState<C>) -> Option<Vec<BTreeSet<C::NodeId>>> {
    let membership = state.membership_state.effective().membership();
    let for_elections: &dyn Any = &membership.read_quorum_set();
    let for_commits: &dyn Any = &membership.write_quorum_set();

    let sets: &Vec<BTreeSet<C::NodeId>> = for_elections.downcast_ref()?;
    (sets.len() <= 2 && for_commits.downcast_ref() == Some(sets)).then(|| sets.clone())
}

/// The last reported state of a node.
#[derive(Debug, Default)]
pub(crate) struct Tap {
    reporter: Reporter,
    has_started: bool,
    term: u64,
    commit: u64,
    role: String,
    members: String,
    /// Both see each lever, and skip those of the other kind.
    snapshot_levers: Levers,
    transfer_levers: Levers,
    /// The lever that waits for the snapshot under way.
    snapshot_lever: Option<Lever>,
}

impl Tap {
    fn report(&self, text: Arguments<'_>) {
        self.reporter.report(text, None);
    }

    /// Reports that facts cannot describe this node, and ends its facts.
    fn give_up(&mut self, cause: &str) {
        if !self.has_started {
            self.report(format_args!("start term=0 index=0 log-term=0"));
        }
        self.report(format_args!("override cause={cause}"));
        self.reporter = Reporter::default();
    }

    /// Returns the term of a committed leader ID. Without one the tap gives up, so no fact has the result.
    fn term_of_leader(&mut self, leader: &impl Display) -> u64 {
        let term = unseen(|| term_of(leader));
        if term.is_none() {
            self.give_up(LEADER_IDS);
        }
        term.unwrap_or(0)
    }

    fn term_of_vote<C: RaftTypeConfig>(&mut self, vote: &VoteOf<C>) -> u64 {
        self.term_of_leader(&vote.leader_id().to_committed())
    }

    fn index_and_term<C: RaftTypeConfig>(&mut self, entry: Option<&LogIdOf<C>>) -> (u64, u64) {
        let Some(entry) = entry.filter(|entry| entry.index > 0) else { return (0, 0) };
        (entry.index, self.term_of_leader(&entry.leader_id))
    }

    /// Returns the name of the node in a vote of the current term. In term 0, that is nobody.
    fn name_in<C: RaftTypeConfig>(&self, vote: &VoteOf<C>) -> String {
        if self.term == 0 { String::new() } else { name(candidate_of::<C>(vote)) }
    }

    pub(crate) fn start<C: RaftTypeConfig>(&mut self, id: &C::NodeId, state: &RaftState<C>) {
        *self = Self { reporter: Reporter::new(&name(id)), ..Self::default() };
        if !unseen(|| keeps_order::<C>(id, id)) {
            self.give_up(LEADER_IDS);
        }

        // A committed vote names the leader, and replaces the node's own vote.
        let vote = state.vote_ref();
        self.term = self.term_of_vote::<C>(vote);
        let voted = if vote.is_committed() { String::new() } else { format!("vote={}", self.name_in::<C>(vote)) };

        let (last, log_term) = self.index_and_term::<C>(state.last_log_id());
        let snapshot = index_of::<C>(state.snapshot_last_log_id().max(state.last_purged_log_id()));
        let log = format!("index={last} log-term={log_term} snapshot={snapshot} levers=snapshot,transfer,stall");
        self.report(format_args!("start tap=openraft replies=queued term={} {voted} {log}", self.term));
        self.has_started = true;

        self.follows::<C>(id, state);
        self.has_commit::<C>(state);
    }

    /// Reports the members, if they have changed.
    pub(crate) fn has_members<C: RaftTypeConfig>(&mut self, id: &C::NodeId, state: &RaftState<C>) {
        let Some(sets) = unseen(|| voter_sets::<C>(state)) else { return self.give_up(QUORUMS) };
        let mut lists = sets.iter().rev().map(|set| Vec::from_iter(set.iter().map(name)).join(","));
        let voters = lists.next().unwrap_or_default();
        let outgoing = lists.next().unwrap_or_default();

        let members = format!("members voters={voters} outgoing={outgoing}");
        if members == self.members {
            return;
        }
        if !unseen(|| sets.iter().flatten().all(|voter| keeps_order::<C>(id, voter))) {
            self.give_up(LEADER_IDS);
        }
        self.report(format_args!("{members}"));
        self.members = members;
    }

    /// Reports the role, if it has changed.
    ///
    /// The hooks name the role, because the library's `calc_server_state` can differ from it. For example, a removed
    /// leader still commits entries until it steps down.
    fn has_role(&mut self, role: &str, leader: &str) {
        let role = format!("{role} term={} leader={leader}", self.term);
        if role != self.role {
            self.report(format_args!("{role}"));
            self.role = role;
        }
    }

    pub(crate) fn leads(&mut self, id: &impl Display) {
        self.has_role("leader", &name(id));
    }

    pub(crate) fn follows<C: RaftTypeConfig>(&mut self, id: &C::NodeId, state: &RaftState<C>) {
        self.has_members::<C>(id, state);

        // A former leader still has its own committed vote.
        let vote = state.vote_ref();
        let knows_leader = vote.is_committed() && candidate_of::<C>(vote) != id;
        let leader = if knows_leader { self.name_in::<C>(vote) } else { String::new() };

        let is_voter = unseen(|| state.membership_state.effective().voter_ids().any(|voter| voter == *id));
        self.has_role(if is_voter { "follower" } else { "learner" }, &leader);
    }

    /// Reports the commit index, if it has changed.
    pub(crate) fn has_commit<C: RaftTypeConfig>(&mut self, state: &RaftState<C>) {
        let commit = index_of::<C>(LogStateReader::committed(state));
        if commit != self.commit {
            self.report(format_args!("commit index={commit}"));
            self.commit = commit;
        }
    }

    pub(crate) fn decides<C: RaftTypeConfig, SM: RaftStateMachine<C>>(&mut self, command: &Command<C, SM>) {
        match command {
            Command::SaveVote { vote } => self.saves_vote::<C>(vote),
            Command::SendVote { .. } => self.has_role("candidate", ""),
            Command::AppendEntries { entries, .. } => self.appends::<C>(entries.as_ref()),
            Command::TruncateLog { after } => self.report(format_args!("truncate from={}", after.next_index().max(1))),
            Command::StateMachine { command: sm::Command::InstallFullSnapshot { snapshot, .. } } => {
                self.has_snapshot::<C>("install", snapshot.meta.last_log_id.as_ref());
            }
            _ => {}
        }
    }

    fn saves_vote<C: RaftTypeConfig>(&mut self, vote: &VoteOf<C>) {
        // A committed vote of the same term only names the winner of its election.
        let term = self.term_of_vote::<C>(vote);
        if vote.is_committed() && term == self.term {
            return;
        }

        self.term = term;
        let voted = if vote.is_committed() { String::new() } else { self.name_in::<C>(vote) };
        self.report(format_args!("term term={term} vote={voted}"));
    }

    /// The facts have no hash: a command offers only its text, which can differ between equal commands.
    fn appends<C: RaftTypeConfig>(&mut self, entries: &[C::Entry]) {
        for entry in entries {
            if let (index @ 1.., term) = self.index_and_term::<C>(Some(&entry.log_id())) {
                self.report(format_args!("append index={index} term={term}"));
            }
        }
    }

    pub(crate) fn has_snapshot<C: RaftTypeConfig>(&mut self, kind: &str, last: Option<&LogIdOf<C>>) {
        if let (index @ 1.., term) = self.index_and_term::<C>(last) {
            self.report(format_args!("{kind} index={index} term={term}"));
        }
    }

    pub(crate) fn votes<C: RaftTypeConfig>(&self, vote: &VoteOf<C>) {
        self.report(format_args!("vote term={} for={}", self.term, name(candidate_of::<C>(vote))));
    }

    pub(crate) fn acknowledges<C: RaftTypeConfig>(&self, last: Option<&LogIdOf<C>>) {
        if let index @ 1.. = index_of::<C>(last) {
            self.report(format_args!("ack term={} index={index}", self.term));
        }
    }

    pub(crate) fn hears_vote(&self, from: &impl Display) {
        self.report(format_args!("heard from={} term={}", name(from), self.term));
    }

    pub(crate) fn hears_ack<C: RaftTypeConfig>(&self, from: &C::NodeId, last: Option<&LogIdOf<C>>) {
        if let index @ 1.. = index_of::<C>(last) {
            self.report(format_args!("heard from={} term={} index={index}", name(from), self.term));
        }
    }
}

// The levers.

const SNAPSHOT: u8 = 0;
const COMPACT: u8 = 1;
const TRANSFER: u8 = 2;

pub(crate) const APPLYING: u32 = 0;
pub(crate) const SAVING: u32 = 1;

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    /// Returns 1 while a lever lets this work wait.
    fn lever_stalls(work: u32) -> u32;
}

/// Lets the task wait before some work, as a slow machine could.
pub(crate) async fn waits<C: RaftTypeConfig>(work: u32) {
    // SAFETY: the host only looks at its own state.
    while unsafe { lever_stalls(work) } != 0 {
        C::sleep(Duration::from_millis(2)).await;
    }
}

impl Tap {
    /// Whether raftbox has asked for a snapshot since the last call.
    pub(crate) fn wants_snapshot(&mut self) -> bool {
        let mut is_wanted = false;
        while let Some(lever) = self.snapshot_levers.take() {
            if matches!(lever.kind, SNAPSHOT | COMPACT) {
                self.snapshot_lever = Some(lever);
                is_wanted = true;
            }
        }
        is_wanted
    }

    /// Reports the lever of a finished snapshot. Returns the last index to purge, if that lever trims the log.
    pub(crate) fn ends_snapshot<C: RaftTypeConfig>(&mut self, state: &RaftState<C>) -> Option<u64> {
        let lever = self.snapshot_lever.take()?;
        lever.performed();
        state.snapshot_last_log_id().filter(|_| lever.kind == COMPACT).map(|last| last.index)
    }

    /// Returns the node to which this one must now hand over, and reports that lever.
    ///
    /// The library accepts any successor, and stops to lead even for a learner or a stranger. An operator would name
    /// another voter.
    pub(crate) fn take_successor<C: RaftTypeConfig>(
        &mut self,
        id: &C::NodeId,
        state: &RaftState<C>,
    ) -> Option<C::NodeId> {
        while let Some(lever) = self.transfer_levers.take() {
            if lever.kind != TRANSFER || !state.is_leader(id) {
                continue;
            }

            let mut voters = state.membership_state.effective().voter_ids();
            if let Some(successor) = voters.find(|voter| voter != id && name(voter) == lever.successor) {
                lever.performed();
                return Some(successor);
            }
        }
        None
    }
}
