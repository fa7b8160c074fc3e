//! *Orders*: the reads and writes that a scenario tells raftbox's built-in client to send to a certain server.
//!
//! That client tests real servers as a store of registers, keys with one value each. It otherwise chooses its
//! operations and servers itself. An order joins its history like any other operation, so the checker of
//! linearizability judges it.

use crate::NodeId;
use std::fmt;
use std::ops::Range;

/// An operation on a register. Its values are numbers, as in the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Reads the value.
    Read,
    /// Sets this value.
    Write(u64),
    /// Replaces the first value by the second one.
    Cas(u64, u64),
    /// Removes the value.
    Delete,
}

/// An operation at a chosen server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Order {
    /// The number by which the client's answer names it.
    pub id: u32,
    /// The server that gets it.
    pub server: NodeId,
    /// The number of the register: 2 stands for `k2`.
    pub key: u32,
    /// The operation.
    pub access: Access,
    /// Whether the client waits longer than usual for the reply, and repeats a read that fails.
    pub insists: bool,
}

/// The client pads a value in this range to its maximum length, so an order can ask for a large write. The values that
/// the client chooses itself never get that high.
pub const LARGE_VALUES: Range<u64> = 950_000..1_000_000;

/// The count of 64-bit numbers in the binary form.
const WORDS: usize = 7;

impl Order {
    /// Returns its binary form. Run files store it.
    pub(crate) fn encode(self) -> Vec<u8> {
        let [kind, first, second] = match self.access {
            Access::Read => [0, 0, 0],
            Access::Write(value) => [1, value, 0],
            Access::Cas(old, new) => [2, old, new],
            Access::Delete => [3, 0, 0],
        };
        let words: [u64; WORDS] =
            [self.id.into(), self.server.into(), self.key.into(), self.insists.into(), kind, first, second];
        words.into_iter().flat_map(u64::to_le_bytes).collect()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (words, []) = bytes.as_chunks::<8>() else { return None };
        let words: [[u8; 8]; WORDS] = words.try_into().ok()?;
        let [id, server, key, insists, kind, first, second] = words.map(u64::from_le_bytes);

        let access = match kind {
            0 => Access::Read,
            1 => Access::Write(first),
            2 => Access::Cas(first, second),
            3 => Access::Delete,
            _ => return None,
        };
        Some(Self {
            id: id.try_into().ok()?,
            server: server.try_into().ok()?,
            key: key.try_into().ok()?,
            access,
            insists: insists != 0,
        })
    }
}

impl fmt::Display for Order {
    /// The words that follow "to", such as `write 7 to k0 at S2`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { key, server, .. } = self;
        match self.access {
            Access::Read => write!(f, "read k{key} at S{server}"),
            Access::Write(value) => write!(f, "write {value} to k{key} at S{server}"),
            Access::Cas(old, new) => write!(f, "change k{key} from {old} to {new} at S{server}"),
            Access::Delete => write!(f, "delete k{key} at S{server}"),
        }
    }
}
