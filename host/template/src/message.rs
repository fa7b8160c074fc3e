//! The messages between nodes, and their bytes.

use raftbox_abi::codec::{Reader, Write};
use raftbox_abi::hash;
use raftbox_abi::note::rpc::Rpc;

#[derive(Clone)]
pub struct Entry {
    pub term: u64,
    /// Empty if a new leader appended the entry for itself.
    pub command: Vec<u8>,
}

#[derive(Clone, Copy, Debug)]
pub enum Kind {
    /// The sender's log ends with the entry `previous`.
    RequestVote,
    Vote,
    NoVote,
    /// The entries follow the entry `previous`, and the log is committed up to `last`. Without entries it is a heartbeat.
    Append,
    /// The sender's log equals the leader's up to `last`.
    Accepted,
    /// The sender does not have the entry `previous`. The leader can go on after `last`.
    Rejected,
}

const KINDS: [Kind; 6] = [Kind::RequestVote, Kind::Vote, Kind::NoVote, Kind::Append, Kind::Accepted, Kind::Rejected];

pub struct Message {
    pub kind: Kind,
    /// The sender's term.
    pub term: u64,
    /// The term and the index of an entry.
    pub previous: (u64, u64),
    pub last: u64,
    pub entries: Vec<Entry>,
}

impl Message {
    /// Returns the message as bytes. They end with a checksum, because networks can change bytes.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = vec![self.kind as u8];
        [self.term, self.previous.0, self.previous.1, self.last].iter().for_each(|value| out.put_u64(*value));
        for entry in &self.entries {
            out.put_u64(entry.term);
            out.put_bytes(&entry.command);
        }
        let check = hash(&out);
        out.put_u64(check);
        out
    }

    /// Returns the message for people. `3@1` is the entry with index 3 and term 1.
    pub fn describe(&self) -> String {
        let Self { kind, term, previous: (previous_term, index), last, entries } = self;
        let details = match kind {
            Kind::RequestVote => format!(", last {index}@{previous_term}"),
            Kind::Append => format!(", {} entries after {index}@{previous_term}, commit {last}", entries.len()),
            Kind::Accepted => format!(", up to {last}"),
            Kind::Vote | Kind::NoVote | Kind::Rejected => String::new(),
        };
        format!("{kind:?} in term {term}{details}")
    }

    /// Returns the message for raftbox, which judges each vote and each acknowledgement.
    pub fn rpc(&self) -> Option<Rpc> {
        let Self { kind, term, previous: (previous_term, index), last, .. } = *self;
        match kind {
            Kind::RequestVote => Some(Rpc::RequestVote { term, last: (index, previous_term), is_pre_vote: false }),
            Kind::Vote => Some(Rpc::Vote { term, is_granted: true, is_pre_vote: false }),
            Kind::NoVote => Some(Rpc::Vote { term, is_granted: false, is_pre_vote: false }),
            Kind::Accepted => Some(Rpc::Acknowledge { term, index: last }),
            Kind::Append | Kind::Rejected => None,
        }
    }

    /// Reads a message. Returns `None` if its bytes changed on the way.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (body, check) = bytes.split_last_chunk()?;
        let mut from = Reader(body);
        if hash(body) != u64::from_le_bytes(*check) {
            return None;
        }
        let kind = *KINDS.get(usize::from(from.u8()?))?;
        let (term, previous, last) = (from.u64()?, (from.u64()?, from.u64()?), from.u64()?);
        let mut entries = Vec::new();
        while !from.0.is_empty() {
            entries.push(Entry { term: from.u64()?, command: from.bytes()?.to_vec() });
        }
        Some(Self { kind, term, previous, last, entries })
    }
}
