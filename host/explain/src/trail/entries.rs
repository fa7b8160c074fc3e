//! The rules for entries and their commits.

use super::Follower;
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

/// A change, with the term of the entry.
type Entry<'t> = (&'t Action<'t>, Change, u64);

/// Returns the changes of the entry at an index of a node.
fn history<'t>(turns: &'t Turns<'t>, node: NodeId, index: u64) -> Vec<Entry<'t>> {
    let (mut all, mut held) = (Vec::new(), None::<(u64, bool)>);
    for (action, body) in turns.notes(node) {
        let change = match (body, held) {
            (&Body::Append { index: at, term, .. }, Some(_)) if at <= index && term != action.before.term_there => {
                Some(Change::Removed)
            }
            (&Body::Truncate { from }, Some(_)) if from <= index => Some(Change::Removed),
            (&Body::Install { index: last, .. }, _) if last >= index => Some(Change::Covered),
            (&Body::Install { .. }, Some(_)) => Some(Change::Removed),
            (&Body::Recovered { last, .. }, Some((term, _))) if last.0 < index || last.1 < term => {
                Some(Change::Removed)
            }
            (&Body::Recovered { .. }, Some((_, false))) => Some(Change::Durable),
            (&(Body::Durable { last } | Body::Snapshot { index: last, .. }), Some((_, false))) if last >= index => {
                Some(Change::Durable)
            }
            _ => None,
        };
        if let Some(change) = change {
            let term = held.map_or(0, |(term, _)| term);
            held = (change == Change::Durable).then_some((term, true));
            all.push((action, change, term));
        }
        if let (&Body::Append { index: at, term, .. }, None) = (body, held)
            && at == index
        {
            held = Some((term, false));
            all.push((action, Change::Appended, term));
        }
    }
    all
}

impl<'t> Follower<'t> {
    /// Adds the last of some changes of an entry. The earlier ones show whether it was durable.
    fn change(&mut self, index: u64, changes: &[Entry<'t>]) {
        let Some((&(action, change, term), earlier)) = changes.split_last() else { return };
        let saved = earlier.last().filter(|(_, change, _)| *change == Change::Durable);
        let step = self.tell(action);
        if change == Change::Removed {
            step.remark(format!(
                "it loses {index}@{term}{}",
                if saved.is_some() { ", which was on its disk" } else { "" }
            ));
        }
    }

    pub(super) fn entry(&mut self, node: NodeId, index: u64) {
        let all = history(self.turns, node, index);
        // The last entry at this index, from its append on.
        let first = all.iter().rposition(|(_, change, _)| matches!(change, Change::Appended | Change::Covered));
        for last in first.unwrap_or(0)..all.len() {
            // Its sync matters only if it is lost afterwards.
            if all[last].1 != Change::Durable || last + 1 < all.len() {
                self.change(index, &all[..=last]);
            }
        }
    }

    pub(super) fn origin(&mut self, index: u64, term: u64) {
        let is_it =
            |body: &Body| matches!(*body, Body::Append { index: at, term: of, .. } if (at, of) == (index, term));
        let Some(first) = self.turns.actions.iter().find(|action| action.note().is_some_and(is_it)) else { return };
        self.tell(first);
        if first.before.role.is_some() && !first.before.leads() && self.turns.sender(first.turn).is_none() {
            self.tell(first).remark("it does not lead".into());
        }
    }

    pub(super) fn copies(&mut self, index: u64, term: u64) {
        self.origin(index, term);
        let (mut never, mut unsynced) = (Vec::new(), Vec::new());
        for (node, _) in self.turns.nodes.iter() {
            let mut all = history(self.turns, node, index);
            all.retain(|(_, change, of)| *of == term || *change == Change::Covered);
            match all.as_slice() {
                [] => never.push(node),
                [.., (_, Change::Appended, _)] => unsynced.push(node),
                [.., (_, Change::Durable, _), (_, Change::Removed, _)] => {
                    self.change(index, &all[..all.len() - 1]);
                }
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
        let step = self.tell(commit);
        for (nodes, verb) in [(never, "never appended"), (unsynced, "had not synced")] {
            if !nodes.is_empty() {
                step.remark(format!("{} {verb} {index}@{term}", node_names(nodes)));
            }
        }
        match self.turns.sender(commit.turn) {
            Some(send) if never.contains(&send.node) => {
                let (last, of) = send.before.last;
                self.tell_in(self.turns.decider(send.turn, commit.node), send);
                self.tell(commit).remark(format!("the log of S{} ended with {last}@{of}", send.node));
            }
            Some(send) if unsynced.contains(&send.node) => _ = self.tell(send),
            _ => {}
        }
    }

    pub(super) fn commit(&mut self, node: NodeId, index: u64) {
        let reaches = |body: &Body| matches!(body, Body::Commit { index: last } if *last >= index);
        let first = self.turns.notes(node).find(|(action, body)| reaches(body) && action.before.commit < index);
        let Some((action, &Body::Commit { index: last })) = first else { return };
        let (before, there) = (action.before, action.before.term_there);
        let step = self.tell(action);
        if before.leads() && (1..before.term).contains(&there) {
            step.remark(format!("it leads term {}, and entry {last} is of term {there}", before.term));
        }
    }
}
