//! Pauses: the events of a paused node wait. They are delivered in order when it resumes or goes down.

use super::queue::{Due, Item};
use super::{Rules, Scheduler};
use raftbox_event::sorted::Map;
use raftbox_event::{Endpoint, Micros, NodeId, node_index};

impl Scheduler {
    /// Keeps an event of a paused node for later. Returns `false` if the node is not paused.
    #[inline]
    pub(super) fn defer_if_paused(&mut self, node: NodeId, due: Due) -> bool {
        let place = node_index(self.dense(node));
        match self.nodes.get_mut(place).filter(|node| node.paused) {
            Some(tracker) => {
                tracker.waiting.push(due);
                true
            }
            None => false,
        }
    }

    pub(super) fn down(&mut self, at: Micros, node: NodeId) {
        self.crashed = Some(node);
        self.node(node).up = false;
        self.set_alarm(node, None);
        if std::mem::take(&mut self.node(node).paused) {
            self.resume(at, node);
        }
        self.restore_clock(node);
        self.sync_overrides.down(node);
    }

    /// Schedules the events that waited for a paused node.
    pub(super) fn resume(&mut self, at: Micros, node: NodeId) {
        let tracker = self.node(node);
        tracker.paused = false;
        let (alarm, waiting) = (tracker.alarm, std::mem::take(&mut tracker.waiting));
        self.set_alarm(node, alarm.map(|(alarm, due)| (alarm, due.moved(due.at.max(at)))));
        // Events at the same time are delivered in any order. But syncs complete in order, and messages of one sender arrive in
        // order. So each of them gets its own time.
        let mut lines: Map<Option<Endpoint>, Micros> = Map::default();
        for due in waiting {
            let line = match due.item {
                Item::Synced(..) => Some(None),
                _ if self.rules <= Rules::V0_1_1 => None,
                item => item.message().map(|message| Some(message.from)),
            };
            let later = line.map_or(0, |line| {
                let next = lines.or_default(line);
                *next += 1;
                *next - 1
            });
            self.queue.defer(at + later, due);
        }
        for (from, count) in lines.iter() {
            if let Some(from) = from {
                self.network.delivers_until(*from, Endpoint::Node(node), at + count);
            }
        }
    }
}
