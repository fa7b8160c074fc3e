//! Finds the alarm that rings first. An *alarm* is the single timer of a node.
//!
//! A follower resets its alarm on every message from its leader, so the scheduler's queue would fill with alarms that
//! never ring. Instead, an array holds one alarm for each node. The earliest is cached until that alarm changes.

use crate::scheduler::queue::Due;

/// The alarms that can ring: those of the nodes that are up, and not paused.
#[derive(Clone, Debug)]
pub(super) struct Alarms {
    by_node: Vec<Option<Due>>,
    earliest: Earliest,
}

/// The cached result of the search for the earliest alarm.
#[derive(Clone, Copy, Debug)]
enum Earliest {
    /// The search must be repeated.
    Unknown,
    NoAlarm,
    Index(usize),
}

impl Alarms {
    /// Starts with no alarm set.
    pub(super) fn new(node_count: usize) -> Self {
        Self { by_node: vec![None; node_count], earliest: Earliest::NoAlarm }
    }

    /// Sets or clears the alarm of the node with this index.
    #[inline]
    pub(super) fn set(&mut self, index: usize, due: Option<Due>) {
        self.by_node[index] = due;
        self.earliest = match (self.earliest, due) {
            // The earliest alarm itself has changed, so any other one may be first.
            (Earliest::Index(earliest), _) if earliest == index => Earliest::Unknown,
            (Earliest::Index(earliest), Some(due)) if Some(due) < self.by_node[earliest] => Earliest::Index(index),
            (Earliest::NoAlarm, Some(_)) => Earliest::Index(index),
            (unchanged, _) => unchanged,
        };
    }

    /// Returns the alarm that rings first.
    #[inline]
    pub(super) fn first(&mut self) -> Option<&Due> {
        if let Earliest::Unknown = self.earliest {
            let alarms = self.by_node.iter().enumerate().filter_map(|(index, due)| Some((due.as_ref()?, index)));
            self.earliest = match alarms.min() {
                Some((_, index)) => Earliest::Index(index),
                None => Earliest::NoAlarm,
            };
        }

        match self.earliest {
            Earliest::Index(index) => self.by_node[index].as_ref(),
            Earliest::NoAlarm | Earliest::Unknown => None,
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
        let mut alarms = Alarms::new(NODES as usize);
        let mut plain: Vec<Option<Due>> = vec![None; NODES as usize];
        for n in 0..1000 {
            let mut draw = Draw::new(n, Concern::Tie, [0; 3]);
            let node = u32::try_from(1 + draw.below(u64::from(NODES))).unwrap();
            // Use few distinct times, so that some alarms tie.
            let due = (draw.below(4) > 0).then(|| queue.due(draw.below(8), Item::Wake(node, 1, n)));
            alarms.set(node as usize - 1, due);
            plain[node as usize - 1] = due;
            assert_eq!(alarms.first(), plain.iter().flatten().min());
        }
    }
}
