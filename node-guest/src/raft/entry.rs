//! The entries of the log, and positions in it.
//!
//! An entry does not store its index, which follows from its offset in the log. Payloads are reference-counted. So the
//! core copies no bytes when it passes a command to the log, the disk, each follower and the state machine.

use std::fmt;
use std::rc::Rc;

use super::membership::Configuration;
use super::{Index, Micros, NodeId, Term};

/// One entry of the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The term of the leader that created the entry (paper 5.3).
    pub term: Term,
    /// The content.
    pub payload: Payload,
}

/// The content of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Payload {
    /// The empty first entry of a leader. When it commits, the leader knows that all earlier entries are committed
    /// (paper 8).
    Noop,
    /// A command for the replicated state machine.
    Command {
        /// The leader's clock at the proposal, but never less than in an earlier entry. All nodes expire client
        /// sessions by this time, so they agree on the result (thesis 6.3).
        at: Micros,
        /// The command.
        bytes: Rc<[u8]>,
    },
    /// A configuration of the cluster (thesis 4).
    Config(Rc<Configuration>),
}

impl Entry {
    /// The size of an entry without its payload, in memory and on disk, rounded up.
    pub const OVERHEAD_BYTES: u64 = 64;

    /// Returns the size that counts towards the limits of a log and of a batch.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        Self::OVERHEAD_BYTES + self.payload.bytes()
    }
}

impl Payload {
    /// Returns the timestamp of a command, or 0 for any other payload.
    #[must_use]
    pub fn at(&self) -> Micros {
        match self {
            Payload::Command { at, .. } => *at,
            Payload::Noop | Payload::Config(_) => 0,
        }
    }

    /// The bytes of the payload alone.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        match self {
            Payload::Noop => 0,
            Payload::Command { bytes, .. } => bytes.len() as u64,
            Payload::Config(config) => (size_of::<NodeId>() * config.members().count()) as u64,
        }
    }
}

/// The index and the term of an entry, which together identify it. The default is the position before the first entry.
///
/// The order of the fields matters. The derived `Ord` is the paper's "more up to date": the later term wins, and with
/// equal terms the longer log (paper 5.4.1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    /// The term of the entry.
    pub term: Term,
    /// Its index.
    pub index: Index,
}

impl fmt::Display for Position {
    /// `index@term`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.index, self.term)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_term_beats_a_longer_log() {
        let at = |index, term| Position { term, index };
        assert!(at(1, 3) > at(9, 2));
        assert!(at(9, 2) > at(8, 2));
        assert_eq!(Position::default(), at(0, 0));
    }

    #[test]
    fn an_entry_counts_its_payload_and_a_fixed_overhead() {
        let bytes = |payload| Entry { term: 1, payload }.bytes();
        assert_eq!(bytes(Payload::Noop), 64);
        assert_eq!(bytes(Payload::Command { at: 0, bytes: Rc::from(&b"abc"[..]) }), 67);
        let config = Configuration::new([1, 2, 3], [4]);
        assert_eq!(bytes(Payload::Config(Rc::new(config))), 64 + 16);
    }
}
