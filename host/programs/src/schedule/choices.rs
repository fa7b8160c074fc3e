//! The random choices of one process: its random numbers, and the order of its goroutines or threads.

use super::Order;
use crate::random::{Purpose, RandomStream};

pub(crate) struct Choices {
    seed: u64,
    order: Order,
    bytes: RandomStream,
    places: RandomStream,
    /// The numbers of Go's `math/rand`, and those of its `select`.
    user: RandomStream,
    select: RandomStream,
}

impl Choices {
    pub(crate) fn new(seed: u64, order: Order) -> Self {
        let purposes = [Purpose::Program, Purpose::Order, Purpose::User, Purpose::Select];
        let [bytes, places, user, select] = purposes.map(|purpose| RandomStream::new(seed, purpose));
        Self { seed, order, bytes, places, user, select }
    }

    pub(crate) fn seed(&self) -> u64 {
        self.seed
    }

    /// Makes the remaining choices with another seed.
    pub(crate) fn reseed(&mut self, seed: u64) {
        *self = Self::new(seed, self.order);
    }

    /// Fills a buffer with random bytes.
    pub(crate) fn fill(&mut self, room: &mut [u8]) {
        self.bytes.fill(room);
    }

    /// Returns the next number of a stream of Go: 0 is `math/rand`, and 1 is `select`. Each higher stream always returns the same number.
    pub(crate) fn draw(&mut self, stream: u64) -> u64 {
        match stream {
            0 => self.user.number(),
            1 => self.select.number(),
            _ => RandomStream::keyed(self.seed, Purpose::Maps, [stream, 0, 0]).number(),
        }
    }

    /// Chooses which of the ready goroutines changes places with the newest one. 0 is the newest one itself.
    pub(crate) fn reorder(&mut self, ready: u32) -> u32 {
        match self.order {
            Order::Queue => 0,
            Order::Shuffled => u32::try_from(self.places.below(u64::from(ready) + 1)).expect("it is at most `ready`"),
        }
    }

    /// Chooses an index in a queue of threads whose last index is `last`. The usual schedule chooses 0.
    pub(super) fn index_up_to(&mut self, last: usize) -> usize {
        if last == 0 { 0 } else { self.reorder(u32::try_from(last).expect("threads have numbers of 32 bits")) as usize }
    }
}
