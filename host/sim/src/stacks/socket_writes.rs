//! Finds the writes of a program whose bytes a packet carries.
//!
//! A packet can leave long after its write, and TCP can split, join and repeat writes. Equal bytes prove nothing,
//! because a server sends the same `200 OK` to many clients. So a write has its place in the stream of its connection.

use raftbox_event::datagram::Packet;
use std::collections::{BTreeMap, VecDeque};

/// The number of the latest writes that are kept for each pair of ports.
const WRITES_KEPT: usize = 1_024;

/// The place of a byte in a TCP connection, as the header of a packet has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StreamPosition {
    /// The port of the sender, and that of the receiver.
    pub ports: (u16, u16),
    /// The sequence number of the byte.
    pub sequence: u64,
}

/// The bytes that a program passes to a socket in one call. The socket need not take them all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SocketWrite {
    /// The place of the first byte, if the socket is a TCP connection.
    pub start: Option<StreamPosition>,
    /// The bytes.
    pub bytes: Vec<u8>,
}

impl SocketWrite {
    /// Whether a packet carries some of its bytes.
    pub(super) fn is_in(&self, packet: &Packet<'_>) -> bool {
        let (start, sequence) = match (self.start, packet.sequence) {
            (Some(start), Some(sequence)) if start.ports == packet.ports => (start.sequence, sequence),
            (None, None) => return !self.bytes.is_empty() && self.bytes == packet.bytes,
            _ => return false,
        };

        // Two machines can use the same port, so the bytes must agree too.
        let continues = |first: &[u8], offset: u64, second: &[u8]| {
            let rest = usize::try_from(offset).ok().and_then(|offset| first.get(offset..)).unwrap_or_default();
            !rest.is_empty() && !second.is_empty() && (rest.starts_with(second) || second.starts_with(rest))
        };
        continues(&self.bytes, sequence.wrapping_sub(start), packet.bytes)
            || continues(packet.bytes, start.wrapping_sub(sequence), &self.bytes)
    }
}

/// Some writes, each with its writer.
type Writes<T> = VecDeque<(SocketWrite, T)>;

/// The latest writes of one machine, each with a description of its writer.
#[derive(Debug)]
pub struct SocketWrites<T> {
    /// The writes by the ports of their TCP connection, the earliest first.
    by_ports: BTreeMap<Option<(u16, u16)>, Writes<T>>,
}

impl<T> Default for SocketWrites<T> {
    fn default() -> Self {
        Self { by_ports: BTreeMap::new() }
    }
}

impl<T> SocketWrites<T> {
    /// Adds the next write.
    pub fn add(&mut self, write: SocketWrite, writer: T) {
        let writes = self.by_ports.entry(write.start.map(|start| start.ports)).or_default();
        if writes.len() == WRITES_KEPT {
            writes.pop_front();
        }
        writes.push_back((write, writer));
    }

    /// Returns the writers of a packet's data, the earliest first. A datagram of UDP has only the latest equal write.
    #[must_use]
    pub fn writers_of(&self, packet: &Packet<'_>) -> Vec<&T> {
        let writes = self.by_ports.get(&packet.sequence.map(|_| packet.ports)).into_iter().flatten();
        let mut writers = writes.filter(|(write, _)| write.is_in(packet)).map(|(_, writer)| writer);
        if packet.sequence.is_some() { writers.collect() } else { Vec::from_iter(writers.next_back()) }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use raftbox_event::datagram::wire;

    /// Returns a write from port 80 to another port.
    pub(in crate::stacks) fn write(port: u8, sequence: u64, text: &str) -> SocketWrite {
        SocketWrite { start: Some(StreamPosition { ports: (80, port.into()), sequence }), bytes: text.into() }
    }

    /// Returns a segment from port 80 to another port.
    pub(in crate::stacks) fn segment(port: u8, sequence: u64, text: &str) -> Vec<u8> {
        let mut bytes = [&[wire::PROTOCOL, wire::ACK, 0, 80, 0, port][..], &sequence.to_be_bytes()].concat();
        bytes.resize(wire::HEADER, 0);
        [&bytes, text.as_bytes()].concat()
    }

    #[test]
    fn equal_replies_are_told_apart_by_their_places() {
        let mut writes = SocketWrites::default();
        for (port, sequence, writer) in [(1, 10, 'a'), (2, 10, 'b'), (1, 16, 'c')] {
            writes.add(write(port, sequence, "200 OK"), writer);
        }
        let writers = |port, sequence, text| {
            String::from_iter(writes.writers_of(&Packet::read(&segment(port, sequence, text)).unwrap()))
        };
        assert_eq!([writers(1, 10, "200 OK"), writers(2, 10, "200 OK"), writers(1, 16, "200 OK")], ["a", "b", "c"]);
        assert_eq!(writers(1, 14, "OK200"), "ac");
        assert_eq!([writers(1, 10, "404"), writers(1, 22, "200 OK"), writers(1, 12, "")], [""; 3]);
    }
}
