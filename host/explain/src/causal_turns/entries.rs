//! Follows clues about log entries: who created an entry, which nodes stored or lost it, and who committed it.

use super::clue_tracer::ClueTracer;
use super::turns::{Action, Turns};
use crate::phrases::node_names;
use raftbox_abi::note::Body;
use raftbox_event::NodeId;

/// A change of the entry at one index of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    Appended,
    Durable,
    /// A leader's snapshot includes the index.
    Covered,
    Removed,
}

/// A change, with its action and the term of the entry.
#[derive(Clone, Copy)]
struct Changed<'t> {
    action: &'t Action<'t>,
    change: Change,
    term: u64,
}

/// Returns the changes of the entry at an index of a node.
fn history<'t>(turns: &'t Turns<'t>, node: NodeId, index: u64) -> Vec<Changed<'t>> {
    let mut all = Vec::new();
    // The term of the entry that the log has at this index, and whether that is on disk.
    let (mut held, mut is_durable) = (None, false);
    for (action, body) in turns.notes(node) {
        let change = match (body, held) {
            (&Body::Install { index: last, .. }, _) if last >= index => Some(Change::Covered),
            (_, None) => None,
            // An append of another term at this index or before it overwrites the entry.
            (&Body::Append { index: at, term, .. }, _) if at <= index && term != action.before.term_there => {
                Some(Change::Removed)
            }
            (&Body::Truncate { from }, _) if from <= index => Some(Change::Removed),
            (&Body::Install { .. }, _) => Some(Change::Removed),
            (&Body::Recovered { last, .. }, Some(term)) if last.0 < index || last.1 < term => Some(Change::Removed),
            _ if is_durable => None,
            (&Body::Recovered { .. }, _) => Some(Change::Durable),
            (&(Body::Durable { last } | Body::Snapshot { index: last, .. }), _) if last >= index => {
                Some(Change::Durable)
            }
            _ => None,
        };
        if let Some(change) = change {
            all.push(Changed { action, change, term: held.unwrap_or(0) });
            is_durable = change == Change::Durable;
            if !is_durable {
                held = None;
            }
        }
        if let Body::Append { index: at, term, .. } = *body
            && at == index
            && held.is_none()
        {
            held = Some(term);
            all.push(Changed { action, change: Change::Appended, term });
        }
    }
    all
}

impl<'t> ClueTracer<'t> {
    /// Adds the last of some changes of an entry. The earlier ones show whether it was durable.
    fn change(&mut self, index: u64, changes: &[Changed<'t>]) {
        let Some((&Changed { action, change, term }, earlier)) = changes.split_last() else { return };
        let step = self.add(action);
        if change == Change::Removed {
            let was_durable = earlier.last().is_some_and(|one| one.change == Change::Durable);
            step.remark(format!("it loses {index}@{term}{}", if was_durable { ", which was on its disk" } else { "" }));
        }
    }

    /// Adds the changes of a node's last entry at an index, from its append on.
    pub(super) fn trace_entry(&mut self, node: NodeId, index: u64) {
        let all = history(self.turns, node, index);
        let first = all.iter().rposition(|one| matches!(one.change, Change::Appended | Change::Covered));
        for last in first.unwrap_or(0)..all.len() {
            // Its sync matters only if it is lost afterwards.
            if all[last].change != Change::Durable || last + 1 < all.len() {
                self.change(index, &all[..=last]);
            }
        }
    }

    /// Adds the first append of an entry on any node.
    pub(super) fn trace_origin(&mut self, index: u64, term: u64) {
        let is_it =
            |body: &Body| matches!(*body, Body::Append { index: at, term: of, .. } if (at, of) == (index, term));
        let Some(first) = self.turns.actions.iter().find(|action| action.note().is_some_and(is_it)) else { return };
        self.add(first);
        if first.before.role.is_some() && !first.before.leads() && self.turns.sender(first.turn).is_none() {
            self.add(first).remark("it does not lead".into());
        }
    }

    /// Adds the origin of an entry, and its last change on each node.
    pub(super) fn trace_copies(&mut self, index: u64, term: u64) {
        self.trace_origin(index, term);
        let (mut never, mut unsynced) = (Vec::new(), Vec::new());
        for (node, _) in self.turns.nodes.iter() {
            let mut all = history(self.turns, node, index);
            all.retain(|one| one.term == term || one.change == Change::Covered);
            match Vec::from_iter(all.iter().map(|one| one.change))[..] {
                [] => never.push(node),
                [.., Change::Appended] => unsynced.push(node),
                // A durable copy is lost, so its sync gets a line too.
                [.., Change::Durable, Change::Removed] => self.change(index, &all[..all.len() - 1]),
                _ => {}
            }
            self.change(index, &all);
        }
        let Some(last) = self.turns.actions.last() else { return };
        if matches!(last.note(), Some(Body::Commit { .. })) {
            self.acknowledgement(last, (index, term), &never, &unsynced);
        }
    }

    /// Adds the missing copies of an entry to its commit. If one of their nodes has caused the commit, adds its message.
    fn acknowledgement(
        &mut self,
        commit: &'t Action<'t>,
        (index, term): (u64, u64),
        never: &[NodeId],
        unsynced: &[NodeId],
    ) {
        let step = self.add(commit);
        for (nodes, verb) in [(never, "never appended"), (unsynced, "had not synced")] {
            if !nodes.is_empty() {
                step.remark(format!("{} {verb} {index}@{term}", node_names(nodes)));
            }
        }
        match self.turns.sender(commit.turn) {
            Some(send) if never.contains(&send.node) => {
                let (last, of) = send.before.last;
                self.add_to(self.turns.deciding_turn(send.turn, commit.node), send);
                self.add(commit).remark(format!("the log of S{} ended with {last}@{of}", send.node));
            }
            Some(send) if unsynced.contains(&send.node) => _ = self.add(send),
            _ => {}
        }
    }

    /// Adds the step in which the commit index of a node first reached an index.
    pub(super) fn trace_commit(&mut self, node: NodeId, index: u64) {
        let reaches = |body: &Body| matches!(body, Body::Commit { index: last } if *last >= index);
        let first = self.turns.notes(node).find(|(action, body)| reaches(body) && action.before.commit < index);
        let Some((action, &Body::Commit { index: last })) = first else { return };
        let (before, there) = (action.before, action.before.term_there);
        let step = self.add(action);
        // A leader must not commit an entry of an earlier term by counting its copies (paper, 5.4.2).
        if before.leads() && (1..before.term).contains(&there) {
            step.remark(format!("it leads term {}, and entry {last} is of term {there}", before.term));
        }
    }
}
