//! A leader commits an index only after a quorum has acknowledged an entry of the leader's own term, at that index or a
//! later one (paper, 5.4.2 and figure 8). An entry of an older term is also safe if all voters have it. If the leader
//! does not report the replies that it receives (the notes `rpc::receives`), each durable copy counts as acknowledged.
//!
//! This is figure 8, in which S1 leads term 4. `3@4` means index 3 and term 4:
//!
//! ```text
//! S1       1@1 2@2 3@4      S1 commits 2@2, because three of five nodes have it.      <- violation
//! S2, S3   1@1 2@2
//! S4       1@1              S5 could still win an election, and replace 2@2.
//! S5       1@1 2@3          S1 must wait until a quorum has acknowledged 3@4.
//! ```
//!
//! The rule judges the first *note* (report) of each commit. That note need not come from the leader that has decided
//! the commit. So the rule accepts a commit if any leader can have decided it correctly.
//!
//! - Inconclusive without: a commit

use super::finding::{Finding, missing_commit};
use super::model::{Leadership, Model, NodeStep, Transition};
use super::quorum::Configuration;
use super::tree::EntryId;
use super::{Clue, Status};
use raftbox_event::NodeId;

pub(super) const NAME: &str = "commit-rule";
pub(super) const CLAIM: &str = "A commit needs a quorum for an entry of the leader's term";

/// Judges the first commit of each entry.
#[derive(Clone, Debug, Default)]
pub(super) struct CommitRule {
    pub(super) finding: Finding,
}

impl CommitRule {
    #[inline]
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let Transition::Committed { id: entry, is_first: true, .. } = step.transition else { return };
        let node = model.node(step.node);
        if !node.configuration.is_known() || model.unknown_log.is_some() {
            return;
        }
        self.finding.examined += 1;

        let leader_of_term = node.leader_term().and_then(|term| model.leadership(term));
        let committing_leader = leader_of_term.filter(|leader| leader.node == step.node);
        if !is_justified(model, committing_leader, &node.configuration, entry) {
            self.report(step, model, committing_leader, entry);
        }
    }

    #[cold]
    fn report(&mut self, step: &NodeStep, model: &Model, committing_leader: Option<&Leadership>, entry: EntryId) {
        self.finding.record_violation(|| {
            let id = step.node;
            let name = model.tree.entry_name(entry);
            let (index, entry_term) = model.tree.index_and_term(entry);
            let members = &model.node(id).configuration;
            let breach_for = |reason: &str| step.breach(NAME, format!("S{id} committed {name}{reason}"));

            let breach = match committing_leader {
                Some(&Leadership { term, .. }) if term > entry_term => {
                    let reason = format!(" in term {term}, but no quorum had acknowledged an entry of that term");
                    breach_for(&reason).term(term).clues(&[Clue::Election(id, term)]).section("5.4.2, figure 8")
                }
                Some(leader) => {
                    let senders = members.voter_names(|voter| has_acknowledged(model, leader, voter, index));
                    let reason = format!(" with acknowledgements only from {senders}, not a quorum of {members}");
                    breach_for(&reason).involving(members.voters()).section("5.3")
                }
                None => breach_for(", but no quorum had acknowledged it to a leader").section("5.3"),
            };
            breach.entry(index).clues(&[Clue::Origin(index, entry_term)])
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status_needing_logs(model, missing_commit(model))
    }
}

/// Whether the first commit of an entry can be correct. `committing_leader` is the node that notes it, if that leads.
#[inline]
fn is_justified(
    model: &Model,
    committing_leader: Option<&Leadership>,
    members: &Configuration,
    entry: EntryId,
) -> bool {
    let entry_term = model.tree.entry(entry).term;

    // A leader that notes no acknowledgements is judged by durable copies. For an entry of its own term,
    // `commit-is-durable` has counted them already.
    if let Some(leader) = committing_leader
        && leader.acknowledged.is_none()
    {
        return leader.term == entry_term || may_commit(model, leader, members, entry);
    }

    // If the leader that created the entry is unknown, so are the acknowledgements that it has received.
    if model.leadership(entry_term).is_none() {
        return true;
    }

    // Any leader since the entry's term can have decided this commit, and crashed before it wrote its note.
    model.leaderships_since(entry_term).any(|leader| {
        if leader.acknowledged.is_some() {
            return may_commit(model, leader, members, entry);
        }
        // This leader has noted no acknowledgements, so it gets the benefit of the doubt. The exception is S5 of
        // figure 8, the leader in between, which gets no reply. It lacks the entry, so it has not committed it.
        committing_leader.is_none() || leader.term == entry_term || model.tree.starts_with(leader.latest_log, entry)
    })
}

/// Whether a leader has the acknowledgements to commit an entry.
fn may_commit(model: &Model, leader: &Leadership, members: &Configuration, entry: EntryId) -> bool {
    if !model.tree.starts_with(leader.latest_log, entry) {
        return false;
    }
    let (index, entry_term) = model.tree.index_and_term(entry);

    // An entry of an earlier term is committed only with the first entry of the leader's own term (5.4.2). A leader can
    // note that entry before its role, so its log may end with it at the election already.
    let (last_index, last_term) = model.tree.index_and_term(leader.log_at_election);
    let first_index_of_term = if last_term < leader.term { last_index + 1 } else { last_index };
    let required_index = if entry_term == leader.term { index } else { first_index_of_term };
    let has_required_entry = required_index <= model.tree.index(leader.latest_log);
    if has_required_entry && members.is_quorum(|voter| has_acknowledged(model, leader, voter, required_index)) {
        return true;
    }

    // An entry on all voters is safe too.
    members.voters().all(|voter| has_acknowledged(model, leader, voter, index))
}

/// Whether a leader can know that a voter has had the leader's log up to an index.
pub(super) fn has_acknowledged(model: &Model, leader: &Leadership, voter: NodeId, index: u64) -> bool {
    if voter == leader.node {
        return true;
    }
    if let Some(acknowledged) = &leader.acknowledged {
        return acknowledged.get(&voter).is_some_and(|match_index| *match_index >= index);
    }

    let entry = model.tree.prefix_up_to(leader.latest_log, index);
    model.find_node(voter).is_some_and(|node| node.has_had_durable(&model.tree, entry))
}
