//! The messages between nodes, and their encoding.
//!
//! They are the two RPCs of figure 2 in the Raft paper, `RequestVote` and `AppendEntries`, and their replies. All kinds
//! share one struct, which keeps the encoding short. A field that a kind does not use is 0 or empty.

use raftbox_abi::codec::{Reader, Write};
use raftbox_abi::hash;
use raftbox_abi::note::rpc::Rpc;

/// An entry of the log.
#[derive(Clone)]
pub struct Entry {
    /// The term of the leader that created the entry.
    pub term: u64,
    /// A client's request. It is empty in the first entry of a leader, and in an entry that confirms a read.
    pub command: Vec<u8>,
}

impl Entry {
    /// Returns the size of the entry in a message: its term, the length of its command, and the command.
    pub fn encoded_len(&self) -> u64 {
        (size_of::<u64>() + size_of::<u32>() + self.command.len()) as u64
    }
}

/// Identifies an entry. Positions compare by term first, so the more up-to-date of two logs ends with the greater one
/// (paper, 5.4.1).
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    pub term: u64,
    pub index: u64,
}

#[derive(Clone, Copy, Debug)]
pub enum Kind {
    /// A candidate asks for a vote. Its log ends with the entry `previous`.
    RequestVote,
    /// The sender grants its vote.
    Vote,
    /// The sender denies its vote.
    NoVote,
    /// The leader sends the entries after `previous`, and has committed up to `last`. A heartbeat may have no entries.
    Append,
    /// The sender's log equals the leader's up to `last`.
    Accepted,
    /// The sender does not have the entry `previous`. The leader should retry with the entries after `last`.
    Rejected,
}

/// All kinds, in the order of their declaration. The first byte of a message is an index into this list.
const KINDS: [Kind; 6] = [Kind::RequestVote, Kind::Vote, Kind::NoVote, Kind::Append, Kind::Accepted, Kind::Rejected];

pub struct Message {
    pub kind: Kind,
    /// The sender's term.
    pub term: u64,
    /// An entry and an index, whose meanings depend on the `Kind`.
    pub previous: Position,
    pub last: u64,
    pub entries: Vec<Entry>,
}

impl Message {
    /// Returns the message as bytes. They end with a checksum, because networks can change bytes.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = vec![self.kind as u8];
        out.put_u64(self.term);
        out.put_u64(self.previous.term);
        out.put_u64(self.previous.index);
        out.put_u64(self.last);
        for entry in &self.entries {
            out.put_u64(entry.term);
            out.put_bytes(&entry.command);
        }

        let checksum = hash(&out);
        out.put_u64(checksum);
        out
    }

    /// Returns the message for people. `3@1` is the entry with index 3 and term 1.
    pub fn describe(&self) -> String {
        let Self { kind, term, previous, last, entries } = self;
        let previous = format!("{}@{}", previous.index, previous.term);
        let details = match kind {
            Kind::RequestVote => format!(", last {previous}"),
            Kind::Append => format!(", {} entries after {previous}, commit {last}", entries.len()),
            Kind::Accepted => format!(", up to {last}"),
            Kind::Vote | Kind::NoVote | Kind::Rejected => String::new(),
        };
        format!("{kind:?} in term {term}{details}")
    }

    /// Returns the message for raftbox, which judges each vote and each acknowledgement.
    pub fn rpc(&self) -> Option<Rpc> {
        let Self { kind, term, previous, last, .. } = *self;
        match kind {
            Kind::RequestVote => {
                Some(Rpc::RequestVote { term, last: (previous.index, previous.term), is_pre_vote: false })
            }
            Kind::Vote => Some(Rpc::Vote { term, is_granted: true, is_pre_vote: false }),
            Kind::NoVote => Some(Rpc::Vote { term, is_granted: false, is_pre_vote: false }),
            Kind::Accepted => Some(Rpc::Acknowledge { term, index: last }),
            Kind::Append | Kind::Rejected => None,
        }
    }

    /// Reads a message. Returns `None` if its bytes changed on the way.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (body, checksum) = bytes.split_last_chunk()?;
        if hash(body) != u64::from_le_bytes(*checksum) {
            return None;
        }

        let mut reader = Reader(body);
        let kind = *KINDS.get(usize::from(reader.u8()?))?;
        let term = reader.u64()?;
        let previous = Position { term: reader.u64()?, index: reader.u64()? };
        let last = reader.u64()?;

        // The entries fill the rest of the message.
        let mut entries = Vec::new();
        while !reader.0.is_empty() {
            entries.push(Entry { term: reader.u64()?, command: reader.bytes()?.to_vec() });
        }
        Some(Self { kind, term, previous, last, entries })
    }
}
