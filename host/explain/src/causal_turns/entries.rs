//! Explains a violation about a log entry: who created the entry, which nodes stored or lost it, and who committed it.
//!
//! A checker leaves *clues*, such as "entry 7 of S2". Each method `trace_…` handles one kind. It searches the *notes*,
//! in which nodes report their steps of Raft, and adds the *turns* with those notes to the [`ClueTracer`]. A turn is
//! one run of a node after one input, and becomes one line of the explanation. `7@2` is the entry 7 with the term 2.
//!
//! Most rules begin with the history of one index in one node's log:
//!
//! ```text
//! note                          change at index 7
//! Append 7@2                    Appended 7@2
//! Durable up to 8               Durable 7@2
//! Append 6@3, in place of 6@2   Removed 7@2
//! ```

use super::clue_tracer::ClueTracer;
use super::turns::{Action, StateBefore, Turns};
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

/// A change, with the note that shows it and the term of the entry.
#[derive(Clone, Copy)]
struct HistoryItem<'t> {
    action: &'t Action<'t>,
    change: Change,
    term: u64,
}

/// An entry, and the nodes that have never had it on their disks.
struct MissingCopies {
    index: u64,
    term: u64,
    never_appended: Vec<NodeId>,
    unsynced: Vec<NodeId>,
}

/// Returns the changes of the entry at an index of a node.
fn history<'t>(turns: &'t Turns<'t>, node: NodeId, index: u64) -> Vec<HistoryItem<'t>> {
    let mut history = Vec::new();
    // The term of the entry that the log has at this index.
    let mut current_term = None;
    let mut is_durable = false;
    for (action, body) in turns.notes(node) {
        let change = match (body, current_term) {
            (&Body::Install { index: last, .. }, _) if last >= index => Some(Change::Covered),
            (_, None) => None,

            // An append of another term at this index or before it overwrites the entry.
            (&Body::Append { index: appended, term, .. }, _)
                if appended <= index && term != action.before.term_at_index =>
            {
                Some(Change::Removed)
            }
            (&Body::Truncate { from }, _) if from <= index => Some(Change::Removed),
            (&Body::Install { .. }, _) => Some(Change::Removed),
            // After a restart, the node notes the end of the log that it has found on its disk.
            (&Body::Recovered { last: (last_index, last_term), .. }, Some(term))
                if last_index < index || last_term < term =>
            {
                Some(Change::Removed)
            }

            _ if is_durable => None,
            (&Body::Recovered { .. }, _) => Some(Change::Durable),
            (&(Body::Durable { last } | Body::Snapshot { index: last, .. }), _) if last >= index => {
                Some(Change::Durable)
            }
            _ => None,
        };
        if let Some(change) = change {
            history.push(HistoryItem { action, change, term: current_term.unwrap_or(0) });
            is_durable = change == Change::Durable;
            if !is_durable {
                current_term = None;
            }
        }

        // One append can both remove the old entry and add a new one.
        if let Body::Append { index: appended, term, .. } = *body
            && appended == index
            && current_term.is_none()
        {
            current_term = Some(term);
            history.push(HistoryItem { action, change: Change::Appended, term });
        }
    }
    history
}

impl<'t> ClueTracer<'t> {
    /// Adds the last change in the history of an index.
    fn add_last_change(&mut self, index: u64, history: &[HistoryItem<'t>]) {
        let Some((&HistoryItem { action, change, term }, earlier)) = history.split_last() else { return };
        let traced = self.add(action);
        if change == Change::Removed {
            let was_durable = earlier.last().is_some_and(|item| item.change == Change::Durable);
            let on_disk = if was_durable { ", which was on its disk" } else { "" };
            traced.remark(format!("it loses {index}@{term}{on_disk}"));
        }
    }

    /// Adds the changes of a node's last entry at an index, from its append on.
    pub(super) fn trace_entry(&mut self, node: NodeId, index: u64) {
        let history = history(self.turns, node, index);
        let last_append = history.iter().rposition(|item| matches!(item.change, Change::Appended | Change::Covered));
        for position in last_append.unwrap_or(0)..history.len() {
            // Its sync matters only if it is lost afterwards.
            let is_final_sync = history[position].change == Change::Durable && position + 1 == history.len();
            if !is_final_sync {
                self.add_last_change(index, &history[..=position]);
            }
        }
    }

    /// Adds the first append of an entry on any node.
    pub(super) fn trace_origin(&mut self, index: u64, term: u64) {
        let appends_entry = |action: &&Action<'_>| match action.note() {
            Some(&Body::Append { index: appended, term: appended_term, .. }) => {
                appended == index && appended_term == term
            }
            _ => false,
        };
        let Some(first) = self.turns.actions.iter().find(appends_entry) else { return };
        self.add(first);

        // Only a leader may create an entry.
        let is_from_message = self.turns.sender(first.turn).is_some();
        if first.before.role.is_some() && !first.before.leads() && !is_from_message {
            self.add(first).remark("it does not lead".into());
        }
    }

    /// Adds the origin of an entry, and its last change on each node.
    pub(super) fn trace_copies(&mut self, index: u64, term: u64) {
        self.trace_origin(index, term);

        let mut missing = MissingCopies { index, term, never_appended: Vec::new(), unsynced: Vec::new() };
        for (node, _) in self.turns.nodes.iter() {
            let mut history = history(self.turns, node, index);
            history.retain(|item| item.term == term || item.change == Change::Covered);
            match Vec::from_iter(history.iter().map(|item| item.change))[..] {
                [] => missing.never_appended.push(node),
                [.., Change::Appended] => missing.unsynced.push(node),
                // A durable copy is lost, so its sync gets a line too.
                [.., Change::Durable, Change::Removed] => self.add_last_change(index, &history[..history.len() - 1]),
                _ => {}
            }
            self.add_last_change(index, &history);
        }

        // The last action shows the violation.
        if let Some(last) = self.turns.actions.last()
            && matches!(last.note(), Some(Body::Commit { .. }))
        {
            self.add_early_commit(last, &missing);
        }
    }

    /// Adds a commit with the nodes that lack the entry. If a message of such a node has caused it, adds that too.
    fn add_early_commit(&mut self, commit: &'t Action<'t>, missing: &MissingCopies) {
        let MissingCopies { index, term, never_appended, unsynced } = missing;
        let traced = self.add(commit);
        for (nodes, verb) in [(never_appended, "never appended"), (unsynced, "had not synced")] {
            if !nodes.is_empty() {
                traced.remark(format!("{} {verb} {index}@{term}", node_names(&nodes[..])));
            }
        }

        let Some(send) = self.turns.sender(commit.turn) else { return };
        if never_appended.contains(&send.node) {
            let (last_index, last_term) = send.before.last;
            self.add_to(self.turns.deciding_turn(send.turn, commit.node), send);
            self.add(commit).remark(format!("the log of S{} ended with {last_index}@{last_term}", send.node));
        } else if unsynced.contains(&send.node) {
            self.add(send);
        }
    }

    /// Adds the turn in which the commit index of a node first reached an index.
    pub(super) fn trace_commit(&mut self, node: NodeId, index: u64) {
        let reaches_index = |body: &Body| matches!(body, Body::Commit { index: committed } if *committed >= index);
        let first = self.turns.notes(node).find(|(action, body)| reaches_index(body) && action.before.commit < index);
        let Some((action, &Body::Commit { index: committed })) = first else { return };
        let traced = self.add(action);

        // A leader must not commit an entry of an earlier term by counting its copies (paper, 5.4.2).
        let StateBefore { term, term_at_index: entry_term, .. } = action.before;
        if action.before.leads() && (1..term).contains(&entry_term) {
            traced.remark(format!("it leads term {term}, and entry {committed} is of term {entry_term}"));
        }
    }
}
