//! A leader commits an index only after a quorum has acknowledged an entry of the leader's term, at that index or later (paper,
//! 5.4.2 and figure 8). An older entry is also safe if all voters have it. Without the notes `rpc::receives`, durable copies count
//! as acknowledged.
//!
//! In that case, `commit-is-durable` has judged an entry of the leader's own term already.
//!
//! - Inconclusive without: a commit

use super::finding::{Finding, missing_commit};
use super::model::{Leadership, Model, NodeStep, Transition};
use super::quorum::Configuration;
use super::tree::Id;
use super::{Clue, Status};
use raftbox_event::NodeId;

pub(super) const NAME: &str = "commit-rule";
pub(super) const CLAIM: &str = "A commit needs a quorum for an entry of the leader's term";

/// Judges the first commit of each entry.
#[derive(Clone, Debug, Default)]
pub(super) struct CommitRule {
    pub(super) finding: Finding,
}

/// Whether a leader can know that a node has had the leader's log up to an index.
pub(super) fn counts(model: &Model, led: &Leadership, node: NodeId, index: u64) -> bool {
    if let Some(acknowledged) = &led.acknowledged {
        return node == led.node || acknowledged.get(&node).is_some_and(|highest| *highest >= index);
    }
    let entry = model.tree.up_to(led.tip, index);
    let has_had = |node| model.find(node).is_some_and(|node| node.has_had_durable(&model.tree, entry));
    node == led.node || has_had(node)
}

/// Whether a leader may commit an entry.
fn may_commit(model: &Model, led: &Leadership, voters: &Configuration, entry: Id) -> bool {
    if !model.tree.holds(led.tip, entry) {
        return false;
    }
    let index = model.tree.index(entry);
    // An entry of an earlier term is committed only with the first entry of the leader's own term (5.4.2). A leader can note that
    // entry before its role, so it may be the last one of `led.log` already.
    let (last, last_term) = model.tree.end(led.log);
    let first_own = if last_term < led.term { last + 1 } else { last };
    let needed = if model.tree.entry(entry).term == led.term { index } else { first_own };
    if needed <= model.tree.index(led.tip) && voters.is_quorum(|node| counts(model, led, node, needed)) {
        return true;
    }
    // An entry on all voters is safe too.
    voters.voters().all(|node| counts(model, led, node, index))
}

impl CommitRule {
    #[inline]
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let Transition::Committed { id: entry, new: true, .. } = step.transition else { return };
        let (node, term) = (model.node(step.node), model.tree.entry(entry).term);
        let voters = &node.configuration;
        if !voters.is_known() || model.gap.is_some() {
            return;
        }
        let own = node.leads().and_then(|term| model.leadership(term)).filter(|led| led.node == step.node);
        let mut leaders = model.leaderships.iter().rev().take_while(|led| led.term >= term);
        let is_right = match own {
            Some(led) if led.acknowledged.is_none() => led.term == term || may_commit(model, led, voters, entry),
            // Any leader since the entry's term can have decided this commit, and crashed before it wrote its note.
            _ => {
                let is_possible = |led: &Leadership| match led.acknowledged {
                    Some(_) => may_commit(model, led, voters, entry),
                    // In figure 8, the leader in between gets no reply. It lacks the entry, so it has not committed it.
                    None => own.is_none() || led.term == term || model.tree.holds(led.tip, entry),
                };
                model.leadership(term).is_none() || leaders.any(is_possible)
            }
        };
        self.finding.examined += 1;
        if !is_right {
            self.report(step, model, own, entry);
        }
    }

    #[cold]
    fn report(&mut self, step: &NodeStep, model: &Model, own: Option<&Leadership>, entry: Id) {
        self.finding.violated(|| {
            let (id, name, (index, term)) = (step.node, model.tree.name(entry), model.tree.end(entry));
            let voters = &model.node(id).configuration;
            let breach = |why: String| step.breach(NAME, format!("S{id} committed {name}{why}"));
            let breach = match own {
                Some(led) if led.term > term => {
                    let why = format!(" in term {}, but no quorum had acknowledged an entry of that term", led.term);
                    breach(why).term(led.term).clues(&[Clue::Election(id, led.term)]).section("5.4.2, figure 8")
                }
                Some(led) => {
                    let those = voters.those(|node| counts(model, led, node, index));
                    let why = format!(" with acknowledgements only from {those}, not a quorum of {voters}");
                    breach(why).with(voters.voters()).section("5.3")
                }
                None => breach(", but no quorum had acknowledged it to a leader".into()).section("5.3"),
            };
            breach.entry(index).clues(&[Clue::Origin(index, term)])
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(missing_commit(model).or(model.gap.clone()))
    }
}
