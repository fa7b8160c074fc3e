//! Writes the story's sentences about Raft nodes that boot: what each finds on its disk, and what it has lost.
//!
//! The boot is one event. In a later one, the node reports the state that it has recovered. The sentence needs both:
//!
//! ```text
//! S2 restarts with term 3, a vote for S1 and log 1 to 7; it truncates a torn write; entry 8 is lost
//! ```
//!
//! Nodes that find an empty disk share one sentence. Ordinary programs report no such state, so this file ignores them.

use crate::marks::Tone;
use crate::phrases::node_range;
use crate::story::sentence::{OutlineRole, Story, Topic};
use raftbox_event::NodeId;
use raftbox_event::sorted::{Map, SharedSort as _};
use raftbox_observe::EventRef;
use raftbox_observe::unsynced::Fate;

/// A boot whose node has not reported its state yet.
#[derive(Clone, Debug)]
struct Boot {
    moment: EventRef,
    /// Which of the writes that were not synced have survived the crash.
    unsynced_writes: Option<Fate>,
    /// The last index of the log before the crash.
    old_last_index: u64,
    /// Whether the node has truncated a file during its recovery.
    has_truncated: bool,
}

/// The state that a node has read from its disk. 0 stands for no vote, no snapshot or no entry.
#[derive(Clone, Copy)]
pub(super) struct Recovered {
    pub(super) term: u64,
    pub(super) vote: NodeId,
    pub(super) snapshot_index: u64,
    pub(super) last_index: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Restarts {
    booting: Map<NodeId, Boot>,
    /// The nodes that have booted with an empty disk, and have no sentence yet.
    with_empty_disk: Vec<NodeId>,
}

impl Restarts {
    pub(super) fn on_boot(
        &mut self,
        node: NodeId,
        moment: EventRef,
        unsynced_writes: Option<Fate>,
        old_last_index: u64,
    ) {
        self.booting.insert(node, Boot { moment, unsynced_writes, old_last_index, has_truncated: false });
    }

    pub(super) fn on_truncate(&mut self, node: NodeId) {
        if let Some(boot) = self.booting.get_mut(&node) {
            boot.has_truncated = true;
        }
    }

    /// A node halts or traps, perhaps during its recovery.
    pub(super) fn on_failure(&mut self, node: NodeId) {
        self.booting.remove(&node);
    }

    /// Completes a boot. `name` is that of the node in the sentence.
    pub(super) fn on_recovered(&mut self, node: NodeId, name: &str, state: Recovered, story: &mut Story) {
        let Some(boot) = self.booting.remove(&node) else { return };
        let unsynced_clause = boot.unsynced_writes.and_then(Fate::words);
        if state.term == 0 && state.last_index == 0 && unsynced_clause.is_none() {
            self.with_empty_disk.push(node);
            return;
        }

        let mut text = format!("{name} restarts with {}", describe_state(state));
        if let Some(clause) = unsynced_clause {
            text += &format!("; {clause}");
        }
        if boot.has_truncated {
            text += "; it truncates a torn write";
        }
        let lost_entries = boot.old_last_index.saturating_sub(state.last_index);
        match lost_entries {
            0 => {}
            1 => text += &format!("; entry {} is lost", boot.old_last_index),
            _ => text += &format!("; entries {} to {} are lost", state.last_index + 1, boot.old_last_index),
        }

        let has_loss = lost_entries > 0 || boot.unsynced_writes.is_some_and(|fate| fate.lost > 0);
        let outline = format!("{name} restarts{}", if has_loss { " without its last writes" } else { "" });
        let sentence = story.add_at(boot.moment, '▲', Tone::Good, text);
        sentence.about(node, Topic::Restarts { has_loss }).outlined(OutlineRole::Recovery, outline);
    }

    /// Adds the sentence about the nodes with empty disks, if there are any.
    pub(super) fn flush(&mut self, story: &mut Story) {
        if self.with_empty_disk.is_empty() {
            return;
        }
        let mut nodes = std::mem::take(&mut self.with_empty_disk);
        nodes.shared_sort();
        let predicate = if nodes.len() == 1 { "boots with an empty disk" } else { "boot with empty disks" };
        story.add('▲', Tone::Good, format!("{} {predicate}", node_range(&nodes))).outlined_as(OutlineRole::Recovery);
    }
}

fn describe_state(Recovered { term, vote, snapshot_index, last_index }: Recovered) -> String {
    let vote = if vote == 0 { String::new() } else { format!(", a vote for S{vote}") };
    let log = match snapshot_index {
        0 if last_index == 0 => " and an empty log".into(),
        0 => format!(" and log 1 to {last_index}"),
        _ if snapshot_index >= last_index => format!(" and a snapshot up to {snapshot_index}"),
        _ => format!(", a snapshot up to {snapshot_index} and log {} to {last_index}", snapshot_index + 1),
    };
    format!("term {term}{vote}{log}")
}
