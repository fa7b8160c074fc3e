//! A node leads a term only if a quorum has voted for it, and has saved those votes (paper, 5.2). If the leader reports
//! the votes that it receives, only those count.
//!
//! A vote is also durable if its node has saved a later term before it sent the vote.
//!
//! The quorum is that of the configuration which the new leader itself has reported. A *note* is such a report of a
//! node about its own state.
//!
//! ```text
//! Of five voters, only S1 and S2 have saved a vote for S1 in term 4.
//! The network duplicates the vote of S2, and S1 counts it twice.
//! S1 leads term 4.                                                      <- violation
//! ```
//!
//! - Inconclusive without: a leader, a durable vote

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::{Missing, Sight, Status};
use crate::Clue;

pub(super) const NAME: &str = "leader-has-votes";
pub(super) const CLAIM: &str = "A leader has the votes of a majority";

/// Counts the durable votes of each new leader.
#[derive(Clone, Debug, Default)]
pub(super) struct LeaderHasVotes {
    pub(super) finding: Finding,
    /// The first leader whose voters are unknown.
    without_configuration: Option<Missing>,
}

impl LeaderHasVotes {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        // A leader of openraft resumes its term after a restart, perhaps with other members. Its election was judged
        // before.
        let Transition::Elected { term, resumes: false, .. } = step.transition else { return };
        let leader = step.node;
        let members = &model.node(leader).configuration;
        if !members.is_known() {
            let missing = || Missing::The(format!("configuration in which S{leader} led term {term}"));
            self.without_configuration.get_or_insert_with(missing);
            return;
        }
        self.finding.examined += 1;

        // The leader's own vote needs no message.
        let received_votes = model.node(leader).received_votes.as_ref();
        let has_arrived = |voter| voter == leader || received_votes.is_none_or(|votes| votes.contains(&(term, voter)));
        let are_replies_judged = model.sight.covers(Sight::SENDS);
        let is_durable = |voter| match model.find_node(voter) {
            Some(node) if let Some(candidate) = node.voted_for(term) => candidate == leader,
            // The voter has saved only a later term, which can cover a vote. Without notes of replies, that vote would
            // be invisible, so count it.
            Some(node) => !are_replies_judged && node.hard_state.term > term,
            None => false,
        };
        let vote_counts = |voter| is_durable(voter) && has_arrived(voter);
        if members.is_quorum(vote_counts) {
            return;
        }

        self.finding.record_violation(|| {
            let votes = if members.is_quorum(is_durable) {
                format!("received votes from {}", members.voter_names(vote_counts))
            } else {
                let noun = model.tree.wording.default_or_lab("durable votes", "votes");
                format!("{noun} from {}", members.voter_names(is_durable))
            };
            // Unless replies are judged, the mistake can be that of a voter who has sent a vote before saving it.
            step.breach(NAME, format!("S{leader} led term {term} with {votes}, not a quorum of {members}"))
                .wrong_step(are_replies_judged)
                .involving(members.voters())
                .term(term)
                .clues(&[Clue::Election(leader, term), Clue::MissingVotes(leader, term)])
                .section("5.2")
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing = if model.leaderships.is_empty() {
            Some(Missing::any("leader"))
        } else if !model.sight.covers(Sight::HARD_STATE) {
            Some(Missing::any("durable vote"))
        } else {
            self.without_configuration.clone()
        };
        self.finding.status(missing)
    }
}
