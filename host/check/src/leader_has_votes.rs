//! A leader has the durable votes of a quorum in its term (paper, 5.2). If it notes the votes that it receives, only those count.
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
        // A leader of openraft resumes its term after a restart, perhaps with other members. Its election was judged before.
        let Transition::Elected { term, resumes: false, .. } = step.transition else { return };
        let leader = step.node;
        let voters = &model.node(leader).configuration;
        if !voters.is_known() {
            let missing = || Missing::The(format!("configuration in which S{leader} led term {term}"));
            self.without_configuration.get_or_insert_with(missing);
            return;
        }
        self.finding.examined += 1;
        let has_voted = |id| model.find(id).is_some_and(|voter| voter.voted(term) == Some(leader));
        let received = model.node(leader).received_votes.as_ref();
        let has_arrived = |id| has_voted(id) && (id == leader || received.is_none_or(|all| all.contains(&(term, id))));
        if voters.is_quorum(has_arrived) {
            return;
        }
        self.finding.violated(|| {
            let (votes, those) = match voters.is_quorum(has_voted) {
                true => ("received votes", voters.those(has_arrived)),
                false => (model.tree.wording.choose("durable votes", "votes"), voters.those(has_voted)),
            };
            let what = format!("S{leader} led term {term} with {votes} from {those}, not a quorum of {voters}");
            // Without a rule on replies, a voter can have sent a vote that it had not saved.
            step.breach(NAME, what)
                .wrong_step(model.sight.covers(Sight::SENDS))
                .with(voters.voters())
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
