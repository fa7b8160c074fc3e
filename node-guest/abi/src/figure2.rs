//! The further notes of a script, whose Raft is exactly that of figure 2 in the paper.
//!
//! Together with those of [`rpc`](crate::note::rpc), they describe each message that a script sends or handles.

use crate::codec::{Reader, Write};
use crate::guest::Imports;

/// The [declaration](crate::Guest::DECLARATION) of each script.
pub const SCRIPT_DECLARATION: &str = "draw.batch = [2, 16, 64]";

/// The kind of an empty note at each boot. It promises that the node notes each step and each message, so that a missing
/// note means a missing step.
pub const COMPLETE: u32 = 20;
/// The kind of a [`ReplicationNote`].
pub const REPLICATION: u32 = 21;

/// The two messages that [`Rpc`](crate::note::rpc::Rpc) lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replication {
    /// `AppendEntries`, with the number of its entries.
    Append { term: u64, prev_index: u64, prev_term: u64, entry_count: u64, leader_commit: u64 },
    /// A reply to it without success.
    Reject { term: u64 },
}

/// A note right before such a message leaves a node, or before the node handles it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicationNote {
    pub is_sent: bool,
    pub peer: u32,
    pub message: Replication,
}

const APPEND: u8 = 0;
const REJECT: u8 = 1;

impl ReplicationNote {
    pub fn write<I: Imports>(&self, imports: &mut I) {
        imports.note(REPLICATION, &self.encode());
    }

    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let (tag, fields): (u8, &[u64]) = match self.message {
            Replication::Append { term, prev_index, prev_term, entry_count, leader_commit } => {
                (APPEND, &[term, prev_index, prev_term, entry_count, leader_commit])
            }
            Replication::Reject { term } => (REJECT, &[term]),
        };

        let mut bytes = vec![u8::from(self.is_sent)];
        bytes.put_u32(self.peer);
        bytes.push(tag);
        fields.iter().for_each(|field| bytes.put_u64(*field));
        bytes
    }

    /// Reads a note; `None` if it is of another kind, or invalid.
    #[must_use]
    pub fn decode(kind: u32, bytes: &[u8]) -> Option<Self> {
        if kind != REPLICATION {
            return None;
        }

        let mut reader = Reader(bytes);
        let is_sent = reader.u8()? != 0;
        let peer = reader.u32()?;
        let message = match reader.u8()? {
            APPEND => Replication::Append {
                term: reader.u64()?,
                prev_index: reader.u64()?,
                prev_term: reader.u64()?,
                entry_count: reader.u64()?,
                leader_commit: reader.u64()?,
            },
            REJECT => Replication::Reject { term: reader.u64()? },
            _ => return None,
        };
        reader.end(Self { is_sent, peer, message })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_note_survives_its_encoding_and_no_part_of_one_is_read() {
        let append = Replication::Append { term: 3, prev_index: 7, prev_term: 2, entry_count: 4, leader_commit: 5 };
        for (is_sent, message) in [(true, append), (false, Replication::Reject { term: 3 })] {
            let note = ReplicationNote { is_sent, peer: 2, message };
            let bytes = note.encode();
            assert_eq!(ReplicationNote::decode(REPLICATION, &bytes), Some(note));
            assert!((0..bytes.len()).all(|cut| ReplicationNote::decode(REPLICATION, &bytes[..cut]).is_none()));
        }
    }
}
