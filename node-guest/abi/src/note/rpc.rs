//! Notes about votes and acknowledgements. They are optional, and let raftbox judge each reply when it leaves.
//!
//! Call [`sends`] right before [`Imports::send`], and [`receives`] before the node reads the message. Both describe the message as it is,
//! whether or not the receiver uses it.
//!
//! ```
//! use raftbox_abi::{Imports, note::rpc::{self, Rpc}};
//!
//! fn acknowledge<I: Imports>(imports: &mut I, leader: u32, term: u64, index: u64, message: &[u8]) {
//!     rpc::sends(imports, leader, Rpc::Acknowledge { term, index });
//!     imports.send(leader, message);
//! }
//! ```
//!
//! The bytes are the group and the peer as `u32`, a `u8` for the message, and its term as `u64`. The message is 0 for a request for a vote,
//! 1 for a granted vote, 2 for a denied one, and 3 for an acknowledgement; a pre-vote adds 4. An acknowledgement continues with its
//! index, and a request with the index and the term of the last entry, each as `u64`.

use crate::codec::{Reader, Write};
use crate::guest::Imports;

/// The kind of the note that [`sends`] writes.
pub const SENDS: u32 = 16;
/// The kind of the note that [`receives`] writes.
pub const RECEIVES: u32 = 17;

/// A message between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Rpc {
    /// A candidate asks for a vote.
    RequestVote {
        /// The term of the election. A pre-vote names the term in which the node would campaign.
        term: u64,
        /// The index and the term of the candidate's last entry.
        last: (u64, u64),
        /// Whether it only asks if it could win (thesis, 9.6).
        is_pre_vote: bool,
    },
    /// The reply to that request.
    Vote {
        /// The term in the reply.
        term: u64,
        /// Whether the candidate gets the vote.
        is_granted: bool,
        /// Whether it answers a pre-vote.
        is_pre_vote: bool,
    },
    /// A follower has the leader's log up to an index, as entries or as a snapshot.
    ///
    /// [`sends`] may leave out one that repeats the last, and [`receives`] one for entries that the leader has committed.
    Acknowledge {
        /// The term in the reply.
        term: u64,
        /// The index up to which the leader may count this copy.
        index: u64,
    },
}

/// Notes that the next message goes to the node `to`.
pub fn sends<I: Imports>(imports: &mut I, to: u32, rpc: Rpc) {
    RpcNote { group: 0, is_sent: true, peer: to, rpc }.write(imports, &mut Vec::new());
}

/// Notes that a message of the node `from` has arrived.
pub fn receives<I: Imports>(imports: &mut I, from: u32, rpc: Rpc) {
    RpcNote { group: 0, is_sent: false, peer: from, rpc }.write(imports, &mut Vec::new());
}

/// Such a note, decoded.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RpcNote {
    /// The Raft group.
    pub group: u32,
    /// Whether the message leaves the node. Otherwise it arrives.
    pub is_sent: bool,
    /// The other node.
    pub peer: u32,
    /// The message.
    pub rpc: Rpc,
}

const PRE_VOTE: u8 = 4;

#[doc(hidden)]
impl RpcNote {
    /// Writes it. `buffer` saves an allocation.
    pub fn write<I: Imports>(&self, imports: &mut I, buffer: &mut Vec<u8>) {
        buffer.clear();
        let kind = self.encode(buffer);
        imports.note(kind, buffer);
    }

    /// Appends its bytes to `out`, and returns its kind.
    pub fn encode(&self, out: &mut Vec<u8>) -> u32 {
        let pre_vote = |is_pre_vote| if is_pre_vote { PRE_VOTE } else { 0 };
        let (message, values): (u8, &[u64]) = match self.rpc {
            Rpc::RequestVote { term, last, is_pre_vote } => (pre_vote(is_pre_vote), &[term, last.0, last.1]),
            Rpc::Vote { term, is_granted, is_pre_vote } => (pre_vote(is_pre_vote) + 2 - u8::from(is_granted), &[term]),
            Rpc::Acknowledge { term, index } => (3, &[term, index]),
        };
        out.put_u32(self.group);
        out.put_u32(self.peer);
        out.push(message);
        values.iter().for_each(|value| out.put_u64(*value));
        if self.is_sent { SENDS } else { RECEIVES }
    }

    /// Reads a note; `None` if it is of another kind, or invalid.
    #[inline]
    #[must_use]
    pub fn decode(kind: u32, bytes: &[u8]) -> Option<Self> {
        if kind != SENDS && kind != RECEIVES {
            return None;
        }
        let mut from = Reader(bytes);
        let (group, peer, message, term) = (from.u32()?, from.u32()?, from.u8()?, from.u64()?);
        let is_pre_vote = message & PRE_VOTE != 0;
        let rpc = match message & !PRE_VOTE {
            0 => Rpc::RequestVote { term, last: (from.u64()?, from.u64()?), is_pre_vote },
            answer @ (1 | 2) => Rpc::Vote { term, is_granted: answer == 1, is_pre_vote },
            3 if !is_pre_vote => Rpc::Acknowledge { term, index: from.u64()? },
            _ => return None,
        };
        from.end(Self { group, is_sent: kind == SENDS, peer, rpc })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_note_survives_its_encoding_and_no_part_of_one_is_read() {
        for (is_pre_vote, other) in [(false, false), (false, true), (true, false), (true, true)] {
            for rpc in [
                Rpc::RequestVote { term: 3, last: (7, 2), is_pre_vote },
                Rpc::Vote { term: 3, is_granted: other, is_pre_vote },
                Rpc::Acknowledge { term: 3, index: u64::MAX },
            ] {
                let (note, mut bytes) = (RpcNote { group: 1, is_sent: other, peer: 2, rpc }, Vec::new());
                let kind = note.encode(&mut bytes);
                assert_eq!(RpcNote::decode(kind, &bytes), Some(note));
                assert!((0..bytes.len()).all(|cut| RpcNote::decode(kind, &bytes[..cut]).is_none()));
            }
        }
    }
}
