//! The random numbers of a simulated machine. All come from the seed of the run.
//!
//! Each [`Purpose`] has a stream of its own. So one more draw for one purpose changes no number of another.

pub(crate) mod unusual;

use crate::nanos::Nanos;
use raftbox_event::draw::mix;
use rand_core::Rng as _;
use rand_pcg::Pcg64Mcg;

/// The purpose of a stream. The numbers are part of the meaning of a seed.
#[derive(Clone, Copy, Debug)]
pub enum Purpose {
    /// The random numbers that the program asks for.
    Program = 1,
    /// The steps of the clock.
    Clock = 2,
    /// The extra time by which a sleep overshoots.
    Sleep = 3,
    /// The order of goroutines.
    Order = 4,
    /// The choice of the schedule.
    Schedule = 5,
    /// The lost writes of a crash, and the duration of an `fsync`.
    Disk = 6,
    /// The latency and the losses of a packet.
    Network = 7,
    /// The seed of a program in a cluster.
    Member = 8,
    /// The interruptions of goroutines.
    Interrupt = 9,
    /// The numbers of Go's `math/rand`.
    User = 10,
    /// The choices of Go's `select`.
    Select = 11,
    /// The numbers of Go's maps.
    Maps = 12,
    /// The delays of goroutines.
    Late = 13,
    /// The times of failpoints.
    Failpoint = 14,
    /// The watches and transactions of the built-in client.
    Etcd = 15,
    /// The choices of the built-in client's readers.
    Readers = 16,
    /// The variations: legal but rare behaviour, such as a reused port.
    Unusual = 17,
    /// The built-in client's operations that would give a wrong value if a server applied them twice.
    Traps = 18,
    /// The built-in client's requests for several keys.
    Batches = 19,
}

/// A stream of random numbers.
#[derive(Clone, Debug)]
pub struct RandomStream(Pcg64Mcg);

impl RandomStream {
    /// Creates the stream of a seed for a purpose.
    pub fn new(seed: u64, purpose: Purpose) -> Self {
        let high = mix(seed ^ mix(purpose as u64));
        Self(Pcg64Mcg::new(u128::from(high) << 64 | u128::from(mix(high))))
    }

    /// Creates a separate stream for the thing that `key` identifies, such as one packet. No other draw affects it.
    pub fn keyed(seed: u64, purpose: Purpose, key: [u64; 3]) -> Self {
        Self::new(key.into_iter().fold(seed, |sum, part| mix(sum ^ mix(part))), purpose)
    }

    pub(crate) fn number(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns a number from `low` to `high`.
    pub fn within(&mut self, (low, high): (u64, u64)) -> u64 {
        low + self.below(high.saturating_sub(low).saturating_add(1))
    }

    /// Returns a number below `end`, or 0 if `end` is 0.
    pub fn below(&mut self, end: u64) -> u64 {
        // Scale 64 random bits to the range: multiply by `end`, and divide by 2^64.
        let product = u128::from(self.0.next_u64()) * u128::from(end);
        u64::try_from(product >> 64).expect("the upper half has 64 bits")
    }

    /// Returns a duration from `low` to `high`.
    pub fn duration_within(&mut self, (low, high): (Nanos, Nanos)) -> Nanos {
        Nanos::new(self.within((low.as_nanos(), high.as_nanos())))
    }

    /// Returns a duration below `end`, or zero if `end` is zero.
    pub fn duration_below(&mut self, end: Nanos) -> Nanos {
        Nanos::new(self.below(end.as_nanos()))
    }

    pub(crate) fn fill(&mut self, buffer: &mut [u8]) {
        self.0.fill_bytes(buffer);
    }
}
