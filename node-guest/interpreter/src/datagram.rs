//! A message of the script as bytes: the note that its receiver writes, its JSON, and a checksum.
//!
//! The network can corrupt a datagram. The receiver drops such a one, so a script sees only whole messages.

use raftbox_abi::codec::{Reader, Write};
use raftbox_abi::figure2::{self, Replication, ReplicationNote};
use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_abi::{Imports, hash};

/// The fields of a message that the checkers read.
#[derive(Clone, Copy)]
pub(crate) enum Summary {
    Rpc(Rpc),
    Replication(Replication),
}

impl Summary {
    /// Returns the kind and the bytes of its note.
    fn to_note(self, is_sent: bool, peer: u32) -> (u32, Vec<u8>) {
        match self {
            Self::Rpc(rpc) => {
                let mut bytes = Vec::new();
                let kind = RpcNote { group: 0, is_sent, peer, rpc }.encode(&mut bytes);
                (kind, bytes)
            }
            Self::Replication(message) => (figure2::REPLICATION, ReplicationNote { is_sent, peer, message }.encode()),
        }
    }
}

/// A message that the script has passed to `send`.
pub(crate) struct Outgoing {
    pub(crate) to: u32,
    pub(crate) summary: Summary,
    pub(crate) json: String,
}

impl Outgoing {
    pub(crate) fn send<I: Imports>(&self, imports: &mut I, sender: u32) {
        let (receiver_kind, receiver_note) = self.summary.to_note(false, sender);
        let mut datagram = Vec::with_capacity(receiver_note.len() + self.json.len() + 16);
        datagram.put_u32(receiver_kind);
        datagram.put_bytes(&receiver_note);
        datagram.extend_from_slice(self.json.as_bytes());
        datagram.put_u64(hash(&datagram));

        let (kind, note) = self.summary.to_note(true, self.to);
        imports.note(kind, &note);
        imports.send(self.to, &datagram);
    }
}

/// A message that has arrived whole.
pub(crate) struct Incoming<'a> {
    pub(crate) note_kind: u32,
    pub(crate) note: &'a [u8],
    pub(crate) json: &'a [u8],
}

impl<'a> Incoming<'a> {
    pub(crate) fn decode(datagram: &'a [u8]) -> Option<Self> {
        let (body, checksum) = datagram.split_last_chunk()?;
        if hash(body) != u64::from_le_bytes(*checksum) {
            return None;
        }

        let mut reader = Reader(body);
        Some(Self { note_kind: reader.u32()?, note: reader.bytes()?, json: reader.0 })
    }
}
