//! The scheduler's priority queue: the items that are due at some later time of the simulation.
//!
//! The order is time, then a hash of the item and the seed, then the item itself. So a seed shuffles the items of one
//! time, favours no node, and gives the same order however the items were inserted.
//!
//! The queue only ever removes its earliest item. The scheduler then checks whether the item still applies.
//!
//! Most items are due soon after they are pushed. They go into `front`, a short sorted list. They never enter the heap,
//! which has the faults and timeouts of the whole run. This example shows only the times of the items:
//!
//! ```text
//!            heap         front
//!            900 500      40 12
//! push 15    900 500      40 15 12    it is earlier than the whole heap
//! push 700   900 700 500  40 15 12
//! pop        900 700      500 40 15   returns 12; a short front also takes an item from the heap
//! ```

use raftbox_event::draw::{self, Concern};
use raftbox_event::{ClientId, Endpoint, MessageName, Micros, NodeId};
use std::cmp::{Ordering, Reverse};
use std::collections::BinaryHeap;

/// Something that the scheduler has planned for a certain time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Item {
    /// A node boots for the first time, or a program starts again after its exit.
    Boot(NodeId),
    /// A message arrives. The number counts its earlier copies, and the flag says whether another copy follows.
    Deliver(MessageName, u32, bool),
    /// A message is lost; the flag says whether another copy follows.
    Lose(MessageName, bool),
    /// A sync (node, boot, number) completes.
    Synced(NodeId, u32, u64),
    /// An alarm (node, boot, number) rings.
    Wake(NodeId, u32, u64),
    /// A client starts its operation with this number.
    Ask(ClientId, u64),
    /// A client retries an operation (client, operation, attempt).
    Retry(ClientId, u64, u64),
    /// A client's attempt times out (client, operation, attempt).
    Timeout(ClientId, u64, u64),
    /// A written or random step: its id, and a hash of its text. The hash breaks ties, so the order does not
    /// depend on which other steps exist.
    Step(u32, u64),
    /// The fault window ends, and the cluster is healed.
    Heal,
    /// The scheduler checks whether the run is over.
    End,
    /// A copy of a message arrives because of a step. The number counts the earlier deliveries that steps have added
    /// for this message.
    Release(MessageName, u32),
    /// The operator of programs continues its work, as it has planned for this time.
    Poll(Micros),
    /// The wait of a move reaches its time limit.
    MoveDeadline,
    /// The built-in clients of programs end their pauses, because a fault is about to happen.
    Rush,
    /// The built-in client writes to the servers that are cut off, because links are about to heal.
    HealWrites,
    /// It reads the keys of those writes that were acknowledged.
    HealReads,
}

/// Returns a number for an endpoint, for the key of a random draw.
pub(super) fn endpoint_key(endpoint: Endpoint) -> u64 {
    match endpoint {
        Endpoint::Node(node) => u64::from(node),
        Endpoint::Client(client) => u64::from(client) << 32,
    }
}

impl Item {
    /// Returns the message that this item delivers or loses, if any.
    #[must_use]
    pub fn message(&self) -> Option<MessageName> {
        match *self {
            Self::Deliver(name, ..) | Self::Lose(name, _) | Self::Release(name, _) => Some(name),
            _ => None,
        }
    }

    /// Returns the input of the hash that orders ties. The lowest byte of the first number is a tag for the variant.
    ///
    /// Changing these numbers changes the order of events, and so the digest (the hash of all events) of saved runs.
    fn tie_key(&self) -> [u64; 3] {
        let message =
            |tag: u64, MessageName { from, to, n }: MessageName| [tag, (endpoint_key(from) << 8) ^ endpoint_key(to), n];
        match *self {
            Self::Boot(node) => [1, u64::from(node), 0],
            Self::Deliver(name, copy, _) => message(2 + (u64::from(copy) << 8), name),
            Self::Lose(name, _) => message(3, name),
            Self::Synced(node, boot, sync) => [4, u64::from(node) << 32 | u64::from(boot), sync],
            Self::Wake(node, boot, alarm) => [5, u64::from(node) << 32 | u64::from(boot), alarm],
            Self::Ask(client, operation) => [6, u64::from(client), operation],
            Self::Retry(client, operation, attempt) => [7 + (attempt << 8), u64::from(client), operation],
            Self::Timeout(client, operation, attempt) => [8 + (attempt << 8), u64::from(client), operation],
            Self::Step(_, hash) => [9, hash, 0],
            Self::Heal => [10, 0, 0],
            Self::End => [11, 0, 0],
            Self::Release(name, number) => message(12 + (u64::from(number) << 8), name),
            // Only programs have these, and only guests have the other items with the tags 6 to 8.
            Self::Poll(at) => [6, 0, at],
            Self::MoveDeadline => [8, 0, 0],
            Self::Rush => [7, 0, 0],
            Self::HealWrites => [7, 0, 1],
            Self::HealReads => [7, 0, 2],
        }
    }
}

/// An item with its time. Values of this type compare in the order of the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Due {
    /// The time at which the item is due.
    pub at: Micros,
    /// The seed of the hash that orders ties.
    seed: u64,
    /// The item.
    pub item: Item,
}

impl Due {
    /// Returns the same item at another time.
    #[must_use]
    pub fn moved(self, at: Micros) -> Self {
        Self { at, ..self }
    }

    /// Orders two items of the same time. Ties are rare, so their hashes are not stored.
    #[cold]
    #[inline(never)]
    fn break_tie(&self, other: &Self) -> Ordering {
        let key = |due: &Self| (draw::key(due.seed, Concern::Tie, due.item.tie_key()), due.item);
        key(self).cmp(&key(other))
    }
}

impl Ord for Due {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        if self.at == other.at { self.break_tie(other) } else { self.at.cmp(&other.at) }
    }
}

impl PartialOrd for Due {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The most items in the sorted front of a queue.
const FRONT_MAX: usize = 48;
/// A front with fewer items is refilled from the heap.
const REFILL_BELOW: usize = FRONT_MAX / 3;

/// The scheduled items.
#[derive(Clone, Debug)]
pub struct Queue {
    seed: u64,
    /// The earliest items, from the latest to the earliest. All come before those of `heap`.
    front: Vec<Due>,
    heap: BinaryHeap<Reverse<Due>>,
}

impl Queue {
    /// Creates an empty queue.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { seed, front: Vec::new(), heap: BinaryHeap::new() }
    }

    /// Gives an item a time, without scheduling it. The result can be compared with the items of this queue.
    #[must_use]
    pub fn due(&self, at: Micros, item: Item) -> Due {
        Due { at, seed: self.seed, item }
    }

    /// Schedules an item.
    #[inline]
    pub fn push(&mut self, at: Micros, item: Item) {
        self.insert(&self.due(at, item));
    }

    /// Puts an item back, for another time.
    pub fn defer(&mut self, at: Micros, due: Due) {
        self.insert(&due.moved(at));
    }

    fn insert(&mut self, due: &Due) {
        if self.heap.peek().is_some_and(|Reverse(first)| first < due) {
            self.heap.push(Reverse(*due));
            return;
        }

        // Search from the earliest item on, because most new items are due soon.
        let mut index = self.front.len();
        self.front.push(*due);
        while index > 0 && self.front[index - 1] < *due {
            self.front[index] = self.front[index - 1];
            index -= 1;
        }
        self.front[index] = *due;

        if self.front.len() > FRONT_MAX {
            let latest = self.front.remove(0);
            self.heap.push(Reverse(latest));
        }
    }

    /// The earliest item.
    #[must_use]
    #[inline]
    pub fn first(&self) -> Option<&Due> {
        self.front.last().or_else(|| self.heap.peek().map(|Reverse(due)| due))
    }

    /// Takes the earliest item.
    #[inline]
    pub fn pop(&mut self) -> Option<Due> {
        if self.front.len() < REFILL_BELOW && !self.heap.is_empty() {
            self.refill();
        }
        self.front.pop()
    }

    /// Moves the next item of the heap into `front`. It then covers more time, so fewer new items go to the heap.
    #[inline(never)]
    fn refill(&mut self) {
        if let Some(Reverse(due)) = self.heap.pop() {
            assert!(self.front.first().is_none_or(|last| last.at <= due.at), "the front comes before the heap");
            self.front.insert(0, due);
        }
    }

    /// All scheduled items, in no order.
    pub fn iter(&self) -> impl Iterator<Item = &Due> {
        self.front.iter().chain(self.heap.iter().map(|Reverse(due)| due))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_queue_of_any_length_returns_items_as_a_heap_does() {
        let mut queue = Queue::new(3);
        let mut heap = BinaryHeap::new();
        let mut draw = draw::Draw::new(0, Concern::Tie, [0; 3]);
        for n in 0..20_000 {
            // The queue tends to grow for 500 rounds, and then to shrink for 500.
            let grows = n / 500 % 2 == 0;
            if draw.below(4) < if grows { 3 } else { 1 } {
                let at = draw.below(100);
                let item = Item::Ask(1, n);
                queue.push(at, item);
                heap.push(Reverse(queue.due(at, item)));
            } else {
                assert_eq!(queue.first().copied().map(Reverse).as_ref(), heap.peek());
                assert_eq!(queue.pop().map(Reverse), heap.pop());
            }
            assert_eq!(queue.iter().count(), heap.len());
        }
    }

    #[test]
    fn items_come_by_time_and_ties_by_seed() {
        let order = |seed| {
            let mut queue = Queue::new(seed);
            queue.push(7, Item::Heal);
            (1..=6).for_each(|node| queue.push(5, Item::Boot(node)));
            let mut order = Vec::new();
            while let Some(due) = queue.pop() {
                order.push(due.item);
            }
            order
        };
        assert_eq!(order(1).last(), Some(&Item::Heal));
        assert_eq!(order(1), order(1));
        let firsts: std::collections::BTreeSet<_> = (0..40).map(|seed| order(seed)[0]).collect();
        assert_eq!(firsts.len(), 6, "no node is always first");
    }
}
