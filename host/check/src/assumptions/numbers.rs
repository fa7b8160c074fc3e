//! Detects that a reused node ID has given a quorum back to an outdated configuration.
//!
//! The disk of a removed node may be wiped. Raft stays safe as long as no quorum counts the new node in place of the
//! old one. So the wipe alone breaks nothing. Raft's assumption that disks keep their data is broken when a node wins
//! an election, commits an entry or confirms its leadership, and:
//!
//! - its log lacks the configuration that was committed at the wipe,
//! - it has a quorum with the wiped node, and none without it, and
//! - the old disk would have refused it.
//!
//! ```text
//! S3 is removed from {S1, S2, S3}, and wiped. S1 has missed that change.
//! S1 wins an election with the vote of the empty S3, whose old log was newer than that of S1.
//! ```
//!
//! A vote for a candidate with an older log is a bug of the voter, so it counts for no quorum here.

use super::BrokenAssumption;
use crate::model::{HardState, Model, NodeStep, Transition};
use crate::tree::{EntryId, ROOT};
use raftbox_event::{Endpoint, NodeId};

/// The lost disk of a node that was no member.
#[derive(Clone, Debug)]
struct OldDisk {
    node: NodeId,
    /// The fault in words.
    description: String,
    hard_state: HardState,
    /// Its durable log.
    log: EntryId,
    /// The entry of the last committed configuration at the fault.
    removal: EntryId,
}

/// Follows the node IDs that are used again with another disk.
#[derive(Clone, Debug, Default)]
pub(super) struct ReusedNumbers {
    old_disks: Vec<OldDisk>,
    /// The votes for a candidate with an older log, each as its voter and its term.
    wrong_votes: Vec<(NodeId, u64)>,
    pub(super) broken: Option<BrokenAssumption>,
}

impl ReusedNumbers {
    /// Records that a node which is no member loses its disk. `model` is the one before that.
    pub(super) fn record_new_disk(&mut self, node: NodeId, description: String, model: &Model) {
        if let (Some(state), Some(removal)) = (model.find_node(node), model.members_entry()) {
            self.old_disks.push(OldDisk {
                node,
                description,
                hard_state: state.hard_state,
                log: durable_log(node, model),
                removal,
            });
        }
    }

    /// Processes a change. `model` is the one after it.
    #[inline]
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        if !self.old_disks.is_empty() && self.broken.is_none() {
            self.observe_after_wipe(step, model);
        }
    }

    #[inline(never)]
    fn observe_after_wipe(&mut self, step: &NodeStep, model: &Model) {
        match (step.transition, model.node(step.node).leader_term()) {
            (Transition::HardState { change }, _) if change.after != change.before => {
                let HardState { term, vote } = change.after;
                let is_older = |log| is_newer(durable_log(step.node, model), log, model);
                if model.find_node(vote).is_some_and(|candidate| is_older(candidate.last_entry())) {
                    self.wrong_votes.push((step.node, term));
                }
            }
            (Transition::Elected { term, .. }, _) => self.broken = self.check_election(step, term, model),
            (Transition::Committed { id, .. }, Some(term)) => {
                let confirms = |node| model.find_node(node).is_some_and(|state| state.has_had_durable(&model.tree, id));
                self.broken = self.check_leadership(step, term, &confirms, model);
            }
            // A read and a new lease both claim that the node still leads. An `until` of 0 gives the lease up.
            (Transition::Read { .. } | Transition::Lease { until: 1.. }, Some(term)) => {
                let confirms = |node| model.find_node(node).is_some_and(|state| state.term == term);
                self.broken = self.check_leadership(step, term, &confirms, model);
            }
            _ => {}
        }
    }

    /// Returns the wipe without which a node would not have won this term.
    fn check_election(&self, step: &NodeStep, term: u64, model: &Model) -> Option<BrokenAssumption> {
        let has_voted = |node| model.find_node(node).is_some_and(|voter| voter.voted_for(term) == Some(step.node));
        let is_valid_vote = |node| has_voted(node) && !self.wrong_votes.contains(&(node, term));
        let votes = |node| node == step.node || is_valid_vote(node);

        let refuses = |old: &OldDisk| {
            let HardState { term: old_term, vote: old_vote } = old.hard_state;
            // A node campaigns only once in a term, so its old vote for itself is used up. The vote 0 is no vote.
            let may_vote = old_vote == 0 || (old_vote == step.node && old.node != step.node);
            old_term > term
                || (old_term == term && !may_vote)
                || is_newer(old.log, model.node(step.node).last_entry(), model)
        };
        self.find_decisive_wipe(step, &votes, &refuses, model)
    }

    /// Returns the wipe without which the leader of this term would have found that it is deposed.
    fn check_leadership(
        &self,
        step: &NodeStep,
        term: u64,
        confirms: &dyn Fn(NodeId) -> bool,
        model: &Model,
    ) -> Option<BrokenAssumption> {
        let refuses = |old: &OldDisk| old.hard_state.term > term && model.node(old.node).term == term;
        self.find_decisive_wipe(step, &|node| node == step.node || confirms(node), &refuses, model)
    }

    /// Returns a wipe, if the nodes that `agree` are a quorum only with nodes whose old disk `refuses`.
    fn find_decisive_wipe(
        &self,
        step: &NodeStep,
        agree: &dyn Fn(NodeId) -> bool,
        refuses: &dyn Fn(&OldDisk) -> bool,
        model: &Model,
    ) -> Option<BrokenAssumption> {
        let leader = model.node(step.node);
        let leader_lacks = |entry| leader.is_log_known && leader.entry_at(model.tree.index(entry)) != Some(entry);
        let refusing_disk =
            |node| self.old_disks.iter().rfind(|old| old.node == node && leader_lacks(old.removal) && refuses(old));

        let members = &leader.configuration;
        let old = members.voters().filter_map(refusing_disk).find(|old| agree(old.node))?;
        let would_agree_without_wipe = |node| agree(node) && refusing_disk(node).is_none();
        if !members.is_quorum(agree) || members.is_quorum(would_agree_without_wipe) {
            return None;
        }

        Some(BrokenAssumption {
            event: step.event,
            machines: Vec::from_iter([old.node].into_iter().chain(members.voters()).map(Endpoint::Node)),
            description: format!(
                "{}, and its number then gave a quorum to an outdated configuration (voters: {members})",
                old.description
            ),
        })
    }
}

fn durable_log(node: NodeId, model: &Model) -> EntryId {
    let node = model.node(node);
    node.entry_at(node.durable).unwrap_or(ROOT)
}

/// Whether a log is more up to date than another (paper, 5.4.1).
fn is_newer(log: EntryId, other: EntryId, model: &Model) -> bool {
    let [(index, term), (other_index, other_term)] = [log, other].map(|log| model.tree.index_and_term(log));
    (term, index) > (other_term, other_index)
}
