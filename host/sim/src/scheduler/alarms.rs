//! The alarms of the nodes: which of them rings first.
//!
//! A follower resets its alarm on every message from its leader, so the [queue](super::queue) would fill with alarms that never ring.
//! Instead, an array holds one alarm for each node. The earliest is cached until that alarm changes.

use super::queue::Due;
use raftbox_event::NodeId;

/// The alarm of each node that can ring: the node is up, and not paused.
#[derive(Clone, Debug)]
pub(super) struct Alarms {
    /// Indexed by node, starting with S1.
    due: Vec<Option<Due>>,
    first: First,
}

#[derive(Clone, Copy, Debug)]
enum First {
    /// The earliest alarm must be searched for.
    Unknown,
    /// No alarm is set.
    None,
    /// The index of the earliest alarm.
    At(usize),
}

impl Alarms {
    /// Starts with no alarm set.
    pub(super) fn new(nodes: u32) -> Self {
        Self { due: vec![None; nodes as usize], first: First::None }
    }

    /// Sets or clears the alarm of a node. Nodes are numbered without gaps here.
    #[inline]
    pub(super) fn set(&mut self, node: NodeId, due: Option<Due>) {
        let place = node as usize - 1;
        self.due[place] = due;
        self.first = match (self.first, due) {
            (First::At(first), _) if first == place => First::Unknown,
            (First::At(first), Some(due)) if Some(due) < self.due[first] => First::At(place),
            (First::None, Some(_)) => First::At(place),
            (first, _) => first,
        };
    }

    /// The alarm that rings first.
    #[inline]
    pub(super) fn first(&mut self) -> Option<&Due> {
        if let First::Unknown = self.first {
            let set = self.due.iter().enumerate().filter_map(|(place, due)| Some((due.as_ref()?, place)));
            self.first = set.min().map_or(First::None, |(_, place)| First::At(place));
        }
        match self.first {
            First::At(place) => self.due[place].as_ref(),
            First::None | First::Unknown => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scheduler::queue::{Item, Queue};
    use raftbox_event::draw::{Concern, Draw};

    #[test]
    fn first_returns_the_earliest_alarm() {
        const NODES: u32 = 4;
        let queue = Queue::new(1);
        let mut alarms = Alarms::new(NODES);
        let mut plain: Vec<Option<Due>> = vec![None; NODES as usize];
        for n in 0..1000 {
            let mut draw = Draw::new(n, Concern::Tie, [0; 3]);
            let node = u32::try_from(1 + draw.below(u64::from(NODES))).unwrap();
            // Use few distinct times, so that some alarms tie.
            let due = (draw.below(4) > 0).then(|| queue.due(draw.below(8), Item::Wake(node, 1, n)));
            alarms.set(node, due);
            plain[node as usize - 1] = due;
            assert_eq!(alarms.first(), plain.iter().flatten().min());
        }
    }
}
