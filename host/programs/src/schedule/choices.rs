//! The random choices of one process: the random numbers that it asks for, and the order of its goroutines or threads.
//!
//! Each kind of choice has its own stream of the seed. So a program that asks for one more random number still gets
//! the same order of goroutines.

use super::Order;
use crate::random::{Purpose, RandomStream};

pub(crate) struct Choices {
    seed: u64,
    order: Order,
    /// The bytes of `getrandom` and `/dev/urandom`.
    bytes: RandomStream,
    queue_positions: RandomStream,
    /// The numbers of Go's `math/rand`, and those of its `select`.
    math_rand: RandomStream,
    select: RandomStream,
}

impl Choices {
    pub(crate) fn new(seed: u64, order: Order) -> Self {
        Self {
            seed,
            order,
            bytes: RandomStream::new(seed, Purpose::Program),
            queue_positions: RandomStream::new(seed, Purpose::Order),
            math_rand: RandomStream::new(seed, Purpose::User),
            select: RandomStream::new(seed, Purpose::Select),
        }
    }

    pub(crate) fn seed(&self) -> u64 {
        self.seed
    }

    /// Makes the remaining choices with another seed.
    pub(crate) fn reseed(&mut self, seed: u64) {
        *self = Self::new(seed, self.order);
    }

    /// Fills a buffer with random bytes.
    pub(crate) fn fill(&mut self, buffer: &mut [u8]) {
        self.bytes.fill(buffer);
    }

    /// Returns the next number of a stream that Go names: 0 is `math/rand`, and 1 is `select`.
    ///
    /// A higher stream always returns the same number. Go's maps use those for their hashes and their order.
    pub(crate) fn draw(&mut self, stream: u64) -> u64 {
        match stream {
            0 => self.math_rand.number(),
            1 => self.select.number(),
            _ => RandomStream::keyed(self.seed, Purpose::Maps, [stream, 0, 0]).number(),
        }
    }

    /// Chooses which of the `ready` goroutines in the run queue swaps with one that has just become ready.
    ///
    /// The result is its distance from the end of the queue. With 0, the new goroutine stays last.
    pub(crate) fn reorder(&mut self, ready: u32) -> u32 {
        match self.order {
            Order::Queue => 0,
            Order::Shuffled => {
                u32::try_from(self.queue_positions.below(u64::from(ready) + 1)).expect("it is at most `ready`")
            }
        }
    }

    /// Chooses an index in a queue of threads whose last index is `last`. The usual schedule chooses 0.
    pub(super) fn index_up_to(&mut self, last: usize) -> usize {
        if last == 0 { 0 } else { self.reorder(u32::try_from(last).expect("threads have numbers of 32 bits")) as usize }
    }
}
