//! Decides when the *readers* send their reads. A reader is a worker that only reads, always at the same server, to catch stale reads.
//!
//! A read can only be stale if it begins after a write has ended. So a reader keeps its connection open, and asks right after a write at
//! any server. Such a request even reaches a paused leader together with the news of its successor. While the cluster does not work, a
//! refused reader asks again soon, to get the first answer of a new leader or a restarted server.

use crate::operation::{Action, Operation};
use crate::workload::PAUSE;
use raftbox_programs::native::{Nanos, Purpose, RandomStream};

/// After one of this many successful reads, the reader also reads a random key.
const OTHER_KEY: u64 = 4;
/// A refused reader asks this many times as often as a worker.
const HASTE: u64 = 4;
/// A reader's connect timeout is `timeout`, halved up to four times. TCP itself would retry only after a second.
const HALVINGS: u64 = 5;

pub(crate) struct Readers {
    rng: RandomStream,
    keys: u32,
    /// The key of the last acknowledged write, and the time of that.
    pub(crate) written: Option<(u32, Nanos)>,
    /// Whether the last operation of a worker has failed.
    pub(crate) is_troubled: bool,
    /// The last server at which a worker has failed before its timeout, and the time of that. So this server is not paused.
    pub(crate) refused: Option<(usize, Nanos)>,
}

impl Readers {
    pub(crate) fn new(seed: u64, keys: u32) -> Self {
        Self { rng: RandomStream::new(seed, Purpose::Readers), keys, written: None, is_troubled: false, refused: None }
    }

    pub(crate) fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::Readers);
    }

    /// Whether the reader of a server asks now. Its pause has ended at the time `since`.
    pub(crate) fn is_due(&self, server: usize, since: Nanos, last: Contact) -> bool {
        let has_changed = self.refused.is_some_and(|(other, at)| other == server && at >= since);
        self.written.is_some_and(|(_, at)| at >= since || has_changed || self.hurries(last))
    }

    fn hurries(&self, last: Contact) -> bool {
        matches!(last, Contact::None | Contact::Again) || last == Contact::Refusal && self.is_troubled
    }

    /// Returns the state of a reader after an attempt, and its pause.
    pub(crate) fn pause(&mut self, last: Contact) -> (Contact, Nanos) {
        if last == Contact::Value && self.rng.below(OTHER_KEY) == 0 {
            return (Contact::Again, PAUSE.0);
        }
        (last, self.rng.duration_within(PAUSE) / if self.hurries(last) { HASTE } else { 1 })
    }

    /// Returns the time that it waits for a connection.
    pub(crate) fn connect_timeout(&mut self, timeout: Nanos) -> Nanos {
        timeout >> self.rng.below(HALVINGS)
    }

    pub(crate) fn next(&mut self, last: Contact) -> Operation {
        let key = match self.written {
            Some((key, _)) if last != Contact::Again => key,
            _ => u32::try_from(self.rng.below(self.keys.into())).expect("it is below a number of 32 bits"),
        };
        Operation { key, action: Action::Read }
    }
}

/// The result of a reader's last attempt.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Contact {
    Value,
    /// It has got a value, and now reads any key.
    Again,
    Refusal,
    /// The server has not replied.
    None,
}
