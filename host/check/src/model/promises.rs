//! The changes of the model for the facts of real servers (`facts`).
//!
//! Facts do not say when data becomes durable. But a node that sends a vote or an acknowledgement *promises* that it is. So only
//! promised data counts as durable here, and a restart must keep that.

use super::{HardChange, HardState, Model, Transition};
use crate::Missing;
use crate::quorum::Configuration;
use crate::tree::{Id, ROOT};
use raftbox_abi::note::EntryKind;
use raftbox_event::NodeId;

impl Model {
    /// A node promises a term and a vote. An earlier reply can leave after a later one.
    pub(crate) fn promise(&mut self, id: NodeId, now: HardState) -> Transition {
        let change = self.hard_state(id, now);
        if change.before.term <= now.term {
            return Transition::HardState { change };
        }
        self.node_mut(id).hard = change.before;
        Transition::HardState { change: HardChange { before: now, ..change } }
    }

    /// Gives all nodes the log from before the run that ends with this entry. `prefix` is its hash, or 0 if that is unknown.
    pub(crate) fn begin_at(&mut self, last: (u64, u64), prefix: u64) {
        if last.0 > 0 && self.tree.begin_at(last, prefix) {
            for node in &mut self.nodes {
                node.base = last.0;
            }
        }
    }

    /// Finds the log that a node has recovered, by its `last` entry. `first` has the members in that entry, if it is the only one.
    pub(crate) fn find_recovered(&mut self, last: (u64, u64), first: Option<Configuration>) -> Option<Id> {
        if self.tree.base() == 0
            && let Some(members) = first
        {
            let (entry, _) = self.tree.append(ROOT, last.1, EntryKind::Config, members.hash());
            self.name_members(entry, members);
            return Some(entry);
        }
        self.tree.find(last.0, last.1, 0)
    }

    pub(crate) fn lose_recovered(&mut self, id: NodeId) {
        self.lose(id, || Missing::The(format!("log that S{id} recovered")));
    }

    /// Before a node reports the log that it has recovered, drops the promises that need not hold any more. Returns the others.
    ///
    /// With `may_forget`, its disk was damaged or is not judged. Also, a node may remove an entry that a leader contradicts, and crash
    /// before it prints the fact about that.
    pub(crate) fn limit_promises(&mut self, id: NodeId, recovered: Option<Id>, may_forget: bool) -> (HardState, u64) {
        let node = self.node(id);
        let promised = node.at(node.durable).unwrap_or(ROOT);
        let leaders = self.leaderships.iter().rev().take_while(|led| led.term >= node.hard.term);
        let mut durable = leaders.map(|led| self.tree.common(promised, led.tip)).fold(node.durable, u64::min);
        if may_forget {
            durable = durable.min(self.tree.common(promised, recovered.unwrap_or(ROOT)));
            self.node_mut(id).hard = HardState::default();
        }
        let node = self.node_mut(id);
        node.durable = durable;
        (node.hard, durable)
    }

    /// After that report, only these promises count as durable. `unsent` is the term of a recovered vote that has never left.
    pub(crate) fn keep_promises(&mut self, id: NodeId, hard: HardState, durable: u64, unsent: Option<u64>) {
        let node = self.node_mut(id);
        (node.hard, node.durable) = (hard, durable.clamp(node.base, node.last()));
        node.votes.retain(|(term, _)| Some(*term) != unsent);
    }
}
