//! A leader has the durable votes of a quorum in its term (paper, 5.2). Election Safety follows from that.

use super::finding::Finding;
use super::model::{Model, Seen, Transition};
use super::{Missing, Status};
use crate::Clue;

pub(super) const NAME: &str = "leader-has-votes";
pub(super) const CLAIM: &str = "A leader has the votes of a majority";

/// Counts the durable votes of each new leader.
#[derive(Clone, Debug, Default)]
pub(super) struct LeaderHasVotes {
    pub(super) finding: Finding,
    /// Whether any node has noted a durable vote.
    told: bool,
    /// The first leader whose voters are unknown.
    without_configuration: Option<Missing>,
}

impl LeaderHasVotes {
    pub(super) fn observe(&mut self, seen: &Seen, model: &Model) {
        match seen.transition {
            Transition::HardState { .. } if !self.told => {
                self.told = true;
                self.finding.confirm();
            }
            Transition::Elected { term, .. } => self.elected(seen, model, term),
            _ => {}
        }
    }

    fn elected(&mut self, seen: &Seen, model: &Model, term: u64) {
        let leader = seen.node;
        let voters = &model.node(leader).configuration;
        if !voters.is_known() {
            let missing = || Missing::The(format!("configuration in which S{leader} led term {term}"));
            self.without_configuration.get_or_insert_with(missing);
            return;
        }
        let votes = |id| model.find(id).is_some_and(|voter| voter.voted(term) == Some(leader));
        if voters.is_quorum(votes) {
            return;
        }
        let breach = || {
            let those = voters.those(votes);
            let votes = model.tree.wording.choose("durable votes", "votes");
            let what = format!("S{leader} led term {term} with {votes} from {those}, not a quorum of {voters}");
            seen.breach(NAME, what)
                .with(voters.voters())
                .term(term)
                .clues(&[Clue::Election(leader, term), Clue::MissingVotes(leader, term)])
                .section("5.2")
        };
        if self.told {
            self.finding.violated(breach);
        } else {
            self.finding.doubted(breach);
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing = if model.leaderships.is_empty() {
            Some(Missing::any("leader"))
        } else if !self.told {
            Some(Missing::any("durable vote"))
        } else {
            self.without_configuration.clone()
        };
        self.finding.status(missing)
    }
}
