//! Explains a [`Decision`] of a node: a vote, an append, a commit, a read or a refusal.
//!
//! This file names the rule, and makes a row of each value that the rule compares. A [`Refusal`] has its values, and
//! the others come from the state before the decision. `7@2` means the entry with index 7 and term 2.

use super::commit::with_copies;
use super::explanation::Why;
use super::rule;
use crate::decision::{Decision, DecisionKind, LastEntry, LogOrder};
use crate::phrases::milliseconds;
use crate::view::node::name_or;
use crate::view::sentence::Scene;
use raftbox_abi::note::{EntryKind, ReadMode, Refusal, Role};

/// The rule behind the decision of an event, with the compared values.
pub(super) fn explain(scene: &Scene<'_>, decision: &Decision) -> Option<Why> {
    let before = &scene.before.node(decision.node)?.noted;
    let leads = before.role == Some(Role::Leader);
    Some(match decision.kind {
        DecisionKind::Votes { term, candidate } => {
            Why::by(rule::PERSISTENT).row("currentTerm", term).row("votedFor", format!("S{candidate}"))
        }
        DecisionKind::Appends { index, term, kind } => {
            let rule = match kind {
                EntryKind::Noop if leads => rule::LEADER_NOOP,
                EntryKind::Command | EntryKind::Config if leads => rule::LEADER_APPEND,
                _ => rule::APPEND_NEW,
            };
            Why::by(rule).row("own last index", before.log.last()).row("new entry", format!("{index}@{term}"))
        }
        DecisionKind::Commits { index } if leads => {
            let term = before.log.term(index);
            let why = Why::by(rule::LEADER_COMMIT)
                .row("currentTerm", before.term)
                .row("term of the entry", term)
                .row("commitIndex before", before.commit);
            with_copies(why, scene.tables, scene.before, decision.node, index, term)
        }
        DecisionKind::Commits { index } => Why::by(rule::COMMIT_FOLLOWER)
            .row("commitIndex before", before.commit)
            .row("own last index", before.log.last())
            .row("commitIndex now", index),
        DecisionKind::Reads { mode, index } => {
            let protection = if mode == ReadMode::Local { "nothing: it may miss a write" } else { mode.word() };
            Why::by(rule::READ).row("made safe by", protection).row("lastApplied", index)
        }
        DecisionKind::Refuses(ref refused) => explain_refusal(&refused.refusal),
    })
}

fn explain_refusal(refusal: &Refusal) -> Why {
    let entry = |(index, term): (u64, u64)| format!("{index}@{term}");
    let with_terms = |why: Why, mine: u64, theirs: u64, whose: &str| {
        why.row(format!("term of the {whose}"), theirs).row("own term", mine)
    };
    match *refusal {
        Refusal::VoteStaleTerm { mine, theirs } => with_terms(Why::by(rule::VOTE_TERM), mine, theirs, "candidate"),
        Refusal::AppendStaleTerm { mine, theirs } => with_terms(Why::by(rule::APPEND_TERM), mine, theirs, "sender"),
        Refusal::VoteTaken { term, by } => {
            Why::by(rule::VOTE_ONCE).row("term", term).row("own vote in it", format!("S{by}"))
        }
        Refusal::VoteOlderLog { mine, theirs } => {
            let decisive = match LogOrder::compare(LastEntry::from_pair(theirs), LastEntry::from_pair(mine)) {
                LogOrder::SameTerm(_) => "the index",
                LogOrder::Newer | LogOrder::Older => "the term",
            };
            Why::by(rule::VOTE_LOG)
                .row("candidate's last entry", entry(theirs))
                .row("own last entry", entry(mine))
                .row("decided by", decisive)
        }
        Refusal::VoteLeaderAlive { leader, heard, minimum } => Why::by(rule::VOTE_ALIVE)
            .row("leader", format!("S{leader}"))
            .row("heard", format!("{} ago", milliseconds(heard)))
            .row("minimum election timeout", milliseconds(minimum)),
        Refusal::VotePromised { left } => Why::by(rule::LEASE).row("lease may last another", milliseconds(left)),
        Refusal::AppendGap { previous, last } => Why::by(rule::APPEND_PREVIOUS)
            .row("prevLogIndex", previous)
            .row("own last index", last)
            .row("own entry there", "none"),
        Refusal::AppendMismatch { previous, mine, theirs } => Why::by(rule::APPEND_PREVIOUS)
            .row("prevLogIndex", previous)
            .row("prevLogTerm", theirs)
            .row("own entry there", entry((previous, mine))),
        Refusal::NotLeader { hint } => Why::by(rule::REDIRECT).row("known leader", name_or(hint, "none")),
        Refusal::Uncommitted { bytes, bound } => {
            Why::by(rule::UNCOMMITTED).row("uncommitted bytes", bytes).row("limit", bound)
        }
        Refusal::LogFull { bytes, bound } => Why::by(rule::LOG_FULL).row("bytes in the log", bytes).row("limit", bound),
        Refusal::ChangeUnderWay { index, commit } => {
            Why::by(rule::ONE_CHANGE).row("entry of the last change", index).row("commit index", commit)
        }
        Refusal::NothingCommitted { term, commit } => {
            Why::by(rule::OWN_COMMIT).row("own term", term).row("commit index, of an earlier term", commit)
        }
        Refusal::LearnerBehind { learner, matched, needed } => Why::by(rule::CATCH_UP)
            .row("learner", format!("S{learner}"))
            .row("match index", matched)
            .row("index that it needs", needed),
        Refusal::NoVoters => Why::by(rule::VOTERS).row("voters afterwards", 0),
        Refusal::NotSimple { changed } => Why::by(rule::ONE_VOTER).row("voters that would change", changed),
        Refusal::Joint => Why::by(rule::JOINT).row("configuration", "joint"),
        Refusal::NotJoint => Why::by(rule::JOINT).row("configuration", "not joint"),
        Refusal::Transferring { to } => Why::by(rule::TRANSFER).row("next leader", format!("S{to}")),
        Refusal::NoVoter { node } => Why::by(rule::TRANSFER).row("next leader", format!("S{node}")).row("voter", "no"),
        Refusal::LeadQuorumSilent { heard, voters, within } => Why::by(rule::CHECK_QUORUM)
            .row("voters heard, itself included", heard)
            .row("voters", voters)
            .row("within", milliseconds(within)),
        Refusal::LeadDiskStalled { stalled, bound } => {
            Why::by(rule::DISK_STALL).row("sync has taken", milliseconds(stalled)).row("limit", milliseconds(bound))
        }
    }
}
