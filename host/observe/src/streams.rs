//! Joins the packets of programs to the streams of bytes that they have sent.
//!
//! TCP cuts a stream into segments, and sends a lost segment again. A search for some bytes must see each byte once,
//! and must find bytes that lie in two segments. The datagrams of UDP between two ports count as one stream too.

use crate::{EventRef, Observed};
use raftbox_event::datagram::{Packet, Purpose};
use raftbox_event::{Effect, Event, MessageName, NodeId};
use std::collections::BTreeMap;
use std::ops::Range;

/// The machine and the port of a sender, and those of its receiver.
type Direction = [(NodeId, u16); 2];

/// A packet with data.
#[derive(Clone, Debug)]
pub struct Segment {
    /// Its name in the events that deliver it.
    pub message: MessageName,
    /// Its departure.
    pub sent: EventRef,
    /// The place of its data in the stream.
    pub bytes: Range<usize>,
}

/// One direction of a connection.
#[derive(Clone, Debug)]
pub struct Stream {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// All data so far.
    pub bytes: Vec<u8>,
    /// The packets, in the order of their departure. The repeated ones are among them.
    pub segments: Vec<Segment>,
    /// The sequence number of the first byte.
    first_sequence: Option<u64>,
}

impl Stream {
    /// Returns the packets that have the byte at an offset. The first is the original, and the others repeat it.
    pub fn segments_with(&self, offset: usize) -> impl Iterator<Item = &Segment> {
        self.segments.iter().filter(move |segment| segment.bytes.contains(&offset))
    }

    fn add(&mut self, packet: &Packet<'_>, message: MessageName, sent: EventRef) {
        let start = match packet.sequence {
            Some(sequence) => sequence.wrapping_sub(*self.first_sequence.get_or_insert(sequence)),
            None => self.bytes.len() as u64,
        };
        // A sender leaves no gap, so any other packet belongs to an earlier connection between these ports.
        let Some(start) = usize::try_from(start).ok().filter(|start| *start <= self.bytes.len()) else { return };

        let new_bytes = packet.bytes.get(self.bytes.len() - start..).unwrap_or_default();
        self.bytes.extend_from_slice(new_bytes);
        self.segments.push(Segment { message, sent, bytes: start..start + packet.bytes.len() });
    }
}

/// The streams of a run.
#[derive(Clone, Debug, Default)]
pub struct Streams {
    /// All streams, in the order of their first data.
    pub all: Vec<Stream>,
    /// The index of the last stream between two ports.
    current: BTreeMap<Direction, usize>,
}

impl Streams {
    /// Processes the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        let Event::Effect(Effect::Sent { message, bytes, .. }) = *observed.event else { return };
        let Some(packet) = Packet::read(bytes) else { return };
        let from = message.from.program();
        let to = message.to.program();
        let direction = [(from, packet.ports.0), (to, packet.ports.1)];

        match packet.purpose() {
            // After a restart, a machine uses its ports again.
            Purpose::Connect | Purpose::Accept => drop(self.current.remove(&direction)),
            Purpose::Data => {
                let index = *self.current.entry(direction).or_insert(self.all.len());
                if index == self.all.len() {
                    self.all.push(Stream { from, to, bytes: Vec::new(), segments: Vec::new(), first_sequence: None });
                }
                self.all[index].add(&packet, message, observed.moment());
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::Endpoint;
    use raftbox_event::datagram::wire::{ACK, HEADER, PROTOCOL, SYN};

    #[test]
    fn a_repeated_segment_adds_no_bytes_and_a_new_connection_has_its_own_stream() {
        let packets = [(ACK, 7, "ab"), (ACK, 9, "cd"), (ACK, 7, "abcde"), (SYN, 6, ""), (ACK, 7, "ab")];
        let mut streams = Streams::default();
        for (index, (flags, sequence, data)) in (0..).zip(packets) {
            let mut bytes = vec![PROTOCOL, flags, 0, 1, 0, 2];
            bytes.extend(u64::to_be_bytes(sequence));
            bytes.resize(HEADER, 0);
            bytes.extend(data.bytes());
            let message = MessageName { from: Endpoint::Node(1), to: Endpoint::Node(2), n: index };
            let event = &Event::Effect(Effect::Sent { message, operation: 0, bytes: &bytes });
            streams.observe(&Observed { index, at: index, event, note: None });
        }

        assert_eq!(Vec::from_iter(streams.all.iter().map(|stream| &stream.bytes[..])), [&b"abcde"[..], b"ab"]);
        assert_eq!(Vec::from_iter(streams.all[0].segments_with(3).map(|segment| segment.sent.event)), [1, 2]);
    }
}
