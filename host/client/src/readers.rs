//! Decides when the client's *readers* send their reads, and for which keys.
//!
//! A reader is an extra worker that only reads, always at the same server, to catch stale reads. A read can only be
//! stale if it begins after a write has ended. So a reader keeps its connection open, waits for another worker's write
//! at any server, and then reads that key at once:
//!
//! ```text
//! 1.0 s   the leader S1 is paused
//! 1.4 s   the new leader S2 acknowledges a write of k0   each reader sends a read of k0
//! 2.0 s   S1 resumes                                     it finds that read together with the news of S2's term
//! ```
//!
//! While the cluster does not work, a refused reader asks again soon, to get the first answer of a new leader or a
//! restarted server. The module `worker` does the I/O.

use crate::operation::{Action, Operation};
use crate::workload::{PAUSE, random_key};
use raftbox_programs::native::{Nanos, Purpose, RandomStream};

/// After one of this many successful reads, the reader also reads a random key.
const RANDOM_KEY_EVERY: u64 = 4;
/// The divisor of the usual pause for a reader that retries.
const RETRY_SPEEDUP: u64 = 4;
/// A reader's connect timeout is the usual one, halved up to this many times. TCP itself would retry only after 1 s.
const TIMEOUT_HALVINGS_MAX: u64 = 4;

/// The state of one reader, which follows from its last attempt.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReadState {
    /// It has got a value, and waits for the next write.
    GotValue,
    /// It has got a value, and now reads a random key.
    WantsRandomKey,
    /// Its server has replied with an error.
    Refused,
    /// Its connection has failed or timed out.
    NoReply,
}

#[derive(Clone, Copy)]
struct AcknowledgedWrite {
    key: u32,
    at: Nanos,
}

/// A failure of another worker before its timeout. It shows that the server is not paused.
#[derive(Clone, Copy)]
struct EarlyFailure {
    server_index: usize,
    at: Nanos,
}

/// The knowledge that all readers of a client share.
pub(crate) struct Readers {
    rng: RandomStream,
    key_count: u32,
    last_write: Option<AcknowledgedWrite>,
    last_early_failure: Option<EarlyFailure>,
    /// Whether the last operation of the other workers has failed.
    pub(crate) is_cluster_failing: bool,
}

impl Readers {
    pub(crate) fn new(seed: u64, key_count: u32) -> Self {
        let rng = RandomStream::new(seed, Purpose::Readers);
        Self { rng, key_count, last_write: None, last_early_failure: None, is_cluster_failing: false }
    }

    pub(crate) fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::Readers);
    }

    pub(crate) fn record_write(&mut self, key: u32, now: Nanos) {
        self.last_write = Some(AcknowledgedWrite { key, at: now });
    }

    pub(crate) fn record_early_failure(&mut self, server_index: usize, now: Nanos) {
        self.last_early_failure = Some(EarlyFailure { server_index, at: now });
    }

    /// Whether the reader of a server has a reason to read once its pause ends. None has one before the first write.
    pub(crate) fn is_due(&self, server_index: usize, pause_end: Nanos, state: ReadState) -> bool {
        let Some(last_write) = self.last_write else { return false };
        let has_server_failed = self
            .last_early_failure
            .is_some_and(|failure| failure.server_index == server_index && failure.at >= pause_end);
        last_write.at >= pause_end || has_server_failed || self.reads_without_write(state)
    }

    /// Whether a reader does not wait for the next write.
    fn reads_without_write(&self, state: ReadState) -> bool {
        match state {
            ReadState::GotValue => false,
            ReadState::WantsRandomKey | ReadState::NoReply => true,
            ReadState::Refused => self.is_cluster_failing,
        }
    }

    /// Returns the next state of a reader whose attempt has ended in `state`, and its pause.
    pub(crate) fn draw_pause(&mut self, state: ReadState) -> (ReadState, Nanos) {
        if state == ReadState::GotValue && self.rng.below(RANDOM_KEY_EVERY) == 0 {
            let (shortest_pause, _) = PAUSE;
            return (ReadState::WantsRandomKey, shortest_pause);
        }
        let speedup = if self.reads_without_write(state) { RETRY_SPEEDUP } else { 1 };
        (state, self.rng.duration_within(PAUSE) / speedup)
    }

    pub(crate) fn draw_connect_timeout(&mut self, usual: Nanos) -> Nanos {
        usual >> self.rng.below(TIMEOUT_HALVINGS_MAX + 1)
    }

    pub(crate) fn next_read(&mut self, state: ReadState) -> Operation {
        let key = match self.last_write {
            Some(write) if state != ReadState::WantsRandomKey => write.key,
            _ => random_key(&mut self.rng, self.key_count),
        };
        Operation { key, action: Action::Read }
    }
}
