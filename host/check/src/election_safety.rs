//! At most one leader in a term (Election Safety; paper, 5.2).
//!
//! [`Winners`] is the rule. Guests feed it with their notes, and servers with their logs.

use super::finding::Finding;
use super::model::{Model, Seen, Transition};
use super::{Breach, Missing, Status};
use crate::Clue;
use raftbox_event::NodeId;
use raftbox_event::sorted::Map;
use raftbox_observe::EventRef;

pub(super) const NAME: &str = "election-safety";
pub(super) const CLAIM: &str = "A term has at most one leader";

/// The first leader of each term in one Raft group.
#[derive(Clone, Debug, Default)]
pub(super) struct Winners(Map<u64, NodeId>);

impl Winners {
    /// Records that a node leads a term. Returns the violation if another node has led it; `source` ends its sentence.
    pub(super) fn elect(&mut self, now: EventRef, node: NodeId, term: u64, source: &str) -> Option<Breach> {
        let Some(&first) = self.0.get(&term) else {
            self.0.insert(term, node);
            return None;
        };
        (first != node).then(|| {
            let what = format!("S{first} and S{node} both led term {term}{source}");
            Breach::new(NAME, now, what)
                .by(node)
                .with([first])
                .term(term)
                .clues(&[Clue::Election(first, term), Clue::Election(node, term)])
                .section("Election Safety, 5.2")
        })
    }
}

/// Judges whether two guests led the same term, over all their boots.
#[derive(Clone, Debug, Default)]
pub(super) struct ElectionSafety {
    pub(super) finding: Finding,
    winners: Winners,
}

impl ElectionSafety {
    pub(super) fn observe(&mut self, seen: &Seen, model: &Model) {
        if let Transition::Elected { term, .. } = seen.transition
            && let Some(breach) = self.winners.elect(seen.moment(), seen.node, term, "")
        {
            let first = breach.others.first().map_or(seen.node, |first| first.program());
            self.finding.violated(|| breach.clues(&model.other_members(seen.node, first)));
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing = model.leaderships.is_empty().then(|| Missing::any("leader"));
        self.finding.status(missing)
    }
}
