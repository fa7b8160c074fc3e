//! Puts into words why a node denies a vote, rejects an append or a request, or steps down.
//!
//! A node reports its reason as a [`Refusal`], with the values that it has compared. Each reason has a sentence for the
//! *story*, the list of a run's important events. A denied vote also has a caption for the *film*, the replay in the
//! browser. The texts cite sections of the Raft paper and of Ongaro's thesis. `7@2` is the entry 7 with the term 2.

use super::phrases::milliseconds;
use raftbox_abi::note::Refusal;
use raftbox_event::NodeId;

/// The thing that a node refuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Family {
    /// A vote request, or a pre-vote.
    Vote,
    /// An append.
    Append,
    /// A request of a client.
    Request,
    /// The node's own leadership.
    Leadership,
}

/// Returns the family of a refusal, and a number for its reason.
///
/// The numbers only tell reasons apart. Between two elections, the story mentions each numbered reason once for each
/// rejected node. Other refusals only add to a total, except those of `Family::Leadership`, which always get a
/// sentence.
pub(super) const fn family(refusal: &Refusal) -> (Family, Option<u8>) {
    match refusal {
        Refusal::VoteStaleTerm { .. } => (Family::Vote, Some(0)),
        Refusal::VoteTaken { .. } => (Family::Vote, Some(1)),
        Refusal::VoteOlderLog { .. } => (Family::Vote, Some(2)),
        Refusal::VoteLeaderAlive { .. } | Refusal::VotePromised { .. } => (Family::Vote, Some(3)),
        Refusal::AppendStaleTerm { .. } => (Family::Append, Some(4)),
        Refusal::AppendGap { .. } | Refusal::AppendMismatch { .. } => (Family::Append, None),
        Refusal::LogFull { .. } => (Family::Request, Some(5)),
        Refusal::Uncommitted { .. } => (Family::Request, Some(6)),
        Refusal::LeadQuorumSilent { .. } | Refusal::LeadDiskStalled { .. } => (Family::Leadership, None),
        Refusal::NotLeader { .. }
        | Refusal::ChangeUnderWay { .. }
        | Refusal::NothingCommitted { .. }
        | Refusal::LearnerBehind { .. }
        | Refusal::NoVoters
        | Refusal::NotSimple { .. }
        | Refusal::Joint
        | Refusal::NotJoint
        | Refusal::Transferring { .. }
        | Refusal::NoVoter { .. } => (Family::Request, None),
    }
}

/// Why node `who` rejected a message of `peer`, as a sentence.
#[must_use]
pub fn refusal(who: NodeId, peer: NodeId, refusal: &Refusal) -> String {
    let vote = |why: String| format!("S{who} denies S{peer}'s vote request: {why}");
    let append = |why: String| format!("S{who} rejects S{peer}'s append: {why} (paper, 5.3)");
    let request = |why: String| format!("S{who} rejects a request: {why}");
    let members = |why: String| format!("S{who} rejects a member change: {why}");
    match *refusal {
        // Only a pre-vote can ask for the term that the node is in.
        Refusal::VoteStaleTerm { mine, theirs } if mine == theirs => {
            format!("S{who} denies S{peer}'s pre-vote request: S{who} is already in term {mine} (paper, 5.1)")
        }
        Refusal::VoteStaleTerm { mine, theirs } => {
            vote(format!("term {theirs} is over, S{who} is in term {mine} (paper, 5.1)"))
        }
        Refusal::VoteTaken { term, by } => vote(format!("it already voted for S{by} in term {term} (paper, 5.2)")),
        Refusal::VoteOlderLog { mine: (_, my_term), theirs: (_, their_term) } if my_term != their_term => {
            vote(format!("S{peer}'s last log term is {their_term}, S{who}'s is {my_term} (paper, 5.4.1)"))
        }
        Refusal::VoteOlderLog { mine: (my_index, _), theirs: (their_index, _) } => {
            vote(format!("S{peer}'s log ends at {their_index}, S{who}'s at {my_index} (paper, 5.4.1)"))
        }
        Refusal::VoteLeaderAlive { leader, heard, .. } => {
            vote(format!("S{who} heard from leader S{leader} {} ago (thesis, 4.2.3)", milliseconds(heard)))
        }
        Refusal::VotePromised { left } => {
            vote(format!("an earlier leader may have a lease for another {} (thesis, 6.4.1)", milliseconds(left)))
        }

        Refusal::AppendStaleTerm { mine, theirs } => {
            format!("S{who} rejects S{peer}'s append: term {theirs} is over, S{who} is in term {mine} (paper, 5.1)")
        }
        Refusal::AppendGap { previous, last } => {
            append(format!("it follows entry {previous}, S{who}'s log ends at {last}"))
        }
        Refusal::AppendMismatch { previous, mine, theirs } => {
            append(format!("it follows {previous}@{theirs}, S{who} has {previous}@{mine}"))
        }

        Refusal::NotLeader { hint: 0 } => request("it is not the leader, and knows none".into()),
        Refusal::NotLeader { hint } => request(format!("S{hint} is the leader")),
        Refusal::Uncommitted { bytes, bound } => {
            request(format!("{bytes} bytes would be uncommitted, the limit is {bound}"))
        }
        Refusal::LogFull { bytes, bound } => request(format!("the log would have {bytes} bytes, the limit is {bound}")),
        Refusal::Transferring { to } => request(format!("it is transferring leadership to S{to} (thesis, 3.10)")),

        Refusal::ChangeUnderWay { index, commit } => {
            members(format!("the change at {index} is not committed yet (commit index {commit}; thesis, 4.1)"))
        }
        Refusal::NothingCommitted { term, commit } => {
            members(format!("no entry of its term {term} is committed yet (commit index {commit})"))
        }
        Refusal::NoVoters => members("no voter would be left".into()),
        Refusal::NotSimple { changed } => {
            members(format!("{changed} voters would change at once, not 1 (thesis, 4.1)"))
        }
        Refusal::Joint => members("the joint configuration must end first".into()),
        Refusal::NotJoint => members("the configuration is not joint".into()),
        Refusal::LearnerBehind { learner, matched, needed } => {
            format!(
                "S{who} gives S{learner} no vote: S{learner} has the log up to {matched}, not {needed} (thesis, 4.2.1)"
            )
        }

        Refusal::NoVoter { node } => format!("S{who} does not transfer leadership to S{node}, which is no voter"),
        Refusal::LeadQuorumSilent { heard, voters, within } => {
            format!(
                "S{who} steps down: it heard from {heard} of {voters} voters in {} (thesis, 6.2)",
                milliseconds(within)
            )
        }
        Refusal::LeadDiskStalled { stalled, .. } => {
            format!("S{who} steps down: its disk has not answered for {}", milliseconds(stalled))
        }
    }
}

/// Why `node` does not vote for `candidate`, as a caption of the film: what happened, and the reason behind it.
#[must_use]
pub fn caption(node: NodeId, candidate: NodeId, refusal: &Refusal) -> Option<(String, &'static str)> {
    Some(match *refusal {
        Refusal::VoteTaken { term, by } if by == candidate => {
            (format!("It already voted in term {term}."), "Each node votes once in a term (paper, 5.2).")
        }
        Refusal::VoteTaken { term, by } => (
            format!("It already voted for S{by} in term {term}."),
            "Each node votes once in a term. So a term can't have two leaders (paper, 5.2).",
        ),
        Refusal::VoteOlderLog { .. } => (
            format!("S{candidate} lacks entries that S{node} has."),
            "A leader must have every committed entry. So nodes vote only for a candidate whose log is at least as \
             complete as their own (paper, 5.4.1).",
        ),
        Refusal::VoteLeaderAlive { leader, .. } => (
            format!("S{node} hears from the leader, S{leader}."),
            "While a leader works, nobody needs another one. So a node with a bad connection can't disturb the others \
             (thesis, 4.2.3 and 9.6).",
        ),
        Refusal::VotePromised { .. } => (
            "A leader may still have a lease.".to_owned(),
            "A leader with a lease answers reads alone. No node may vote for another one before the lease ends \
             (thesis, 4.2.3 and 6.4.1).",
        ),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_says_what_was_compared() {
        let older = |mine, theirs| refusal(2, 3, &Refusal::VoteOlderLog { mine, theirs });
        let denied = "S2 denies S3's vote request: S3's";
        assert_eq!(older((9, 2), (12, 1)), format!("{denied} last log term is 1, S2's is 2 (paper, 5.4.1)"));
        assert_eq!(older((9, 2), (8, 2)), format!("{denied} log ends at 8, S2's at 9 (paper, 5.4.1)"));
    }
}
