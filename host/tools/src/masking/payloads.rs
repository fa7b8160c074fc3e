//! Finds secrets in the *payloads* of encoded events: the data of packets, printed lines, notes and requests.
//!
//! All positions are offsets in the encoded events. A mask keeps the length of a text, so it changes no other byte.
//!
//! TCP cuts a stream anywhere, and sends parts of it again with other cuts. So the search joins the segments first:
//!
//! ```text
//! sequence 10   X-Token: ab
//! sequence 21              cd1234
//! sequence 19            abcd          sent again
//! ```

use super::secrets::Secret;
use raftbox_event::datagram::Packet;
use raftbox_event::{Cause, Decoder, Effect, Endpoint, Event};
use std::collections::BTreeMap;
use std::ops::Range;

/// The kind of a payload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    Packet,
    /// A printed line without JSON.
    PlainLine,
    Other,
}

/// A copy of a secret, or the part of one that a segment has.
#[derive(Debug)]
pub(super) struct Occurrence {
    pub(super) place: Place,
    pub(super) range: Range<usize>,
}

/// The sender and the receiver of a TCP stream, with their ports.
type Direction = (Endpoint, Endpoint, (u16, u16));

/// The data of a TCP segment.
struct Segment {
    sequence: u64,
    range: Range<usize>,
}

/// A part of a TCP stream without gaps.
struct Stretch {
    first_sequence: u64,
    bytes: Vec<u8>,
    /// The data of each segment, with its offset in `bytes`.
    segments: Vec<(usize, Range<usize>)>,
}

/// Returns the occurrences of each secret in encoded events.
pub(super) fn find(events: &[u8], secrets: &[Secret]) -> Vec<Vec<Occurrence>> {
    let (payloads, streams) = locate_payloads(events);
    let stretches = Vec::from_iter(streams.into_values().flat_map(|segments| join(events, segments)));

    let occurrences_of = |secret: &Secret| {
        let mut found = Vec::new();
        for range in secret.ranges_in(events) {
            let index = payloads.partition_point(|(payload, _)| payload.end < range.end);
            if let Some((payload, place)) = payloads.get(index)
                && payload.start <= range.start
            {
                found.push(Occurrence { place: *place, range });
            }
        }
        found.extend(stretches.iter().flat_map(|stretch| stretch.find(secret)));
        found
    };
    secrets.iter().map(occurrences_of).collect()
}

/// The ranges of all payloads, in order.
type Payloads = Vec<(Range<usize>, Place)>;

/// Returns all payloads, and the segments of each stream.
fn locate_payloads(events: &[u8]) -> (Payloads, BTreeMap<Direction, Vec<Segment>>) {
    let mut payloads = Vec::new();
    let mut streams: BTreeMap<Direction, Vec<Segment>> = BTreeMap::new();

    let mut decoder = Decoder::new(events, 0);
    while let Some(Ok((_, event))) = decoder.next() {
        // The payload is the end of its event, and the data of a segment is the end of its packet.
        let end = decoder.place();
        let last_bytes = |bytes: &[u8]| end - bytes.len()..end;

        match event {
            Event::Effect(Effect::Sent { message, bytes, .. }) => {
                payloads.push((last_bytes(bytes), Place::Packet));
                if let Some(Packet { ports, bytes: data, sequence: Some(sequence), .. }) = Packet::read(bytes)
                    && !data.is_empty()
                {
                    let stream = streams.entry((message.from, message.to, ports)).or_default();
                    stream.push(Segment { sequence, range: last_bytes(data) });
                }
            }
            Event::Effect(Effect::Printed { line, .. }) if !line.contains(&b'{') => {
                payloads.push((last_bytes(line), Place::PlainLine));
            }
            Event::Effect(
                Effect::Printed { line: bytes, .. }
                | Effect::Received { body: bytes, .. }
                | Effect::Note { body: bytes, .. }
                | Effect::Halted { reason: bytes, .. },
            ) => payloads.push((last_bytes(bytes), Place::Other)),
            Event::Cause(Cause::Request { body, .. }) => payloads.push((last_bytes(&body), Place::Other)),
            Event::Cause(Cause::Operate { operation, .. }) => {
                payloads.push((last_bytes(operation.text().as_bytes()), Place::Other));
            }
            _ => {}
        }
    }
    (payloads, streams)
}

/// Joins the segments of one direction. Each connection starts at a random sequence number, so two do not mix.
fn join(events: &[u8], mut segments: Vec<Segment>) -> Vec<Stretch> {
    segments.sort_by_key(|segment| segment.sequence);

    let mut stretches: Vec<Stretch> = Vec::new();
    for Segment { sequence, range } in segments {
        let data = &events[range.clone()];
        if let Some(last) = stretches.last_mut()
            && let Ok(offset) = usize::try_from(sequence - last.first_sequence)
            && offset <= last.bytes.len()
        {
            let known_len = (last.bytes.len() - offset).min(data.len());
            last.bytes.extend_from_slice(&data[known_len..]);
            last.segments.push((offset, range));
        } else {
            stretches.push(Stretch { first_sequence: sequence, bytes: data.to_vec(), segments: vec![(0, range)] });
        }
    }
    stretches
}

impl Stretch {
    /// Returns the parts of each segment that belong to a secret.
    fn find(&self, secret: &Secret) -> Vec<Occurrence> {
        let in_stream = secret.ranges_in(&self.bytes);

        let mut found = Vec::new();
        for (offset, data) in &self.segments {
            let segment_end = offset + data.len();
            let first = in_stream.partition_point(|copy| copy.end <= *offset);
            for copy in in_stream[first..].iter().take_while(|copy| copy.start < segment_end) {
                let start = copy.start.max(*offset) - offset;
                let end = copy.end.min(segment_end) - offset;
                found.push(Occurrence { place: Place::Packet, range: data.start + start..data.start + end });
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::super::secrets::{Secrets, mask};
    use super::*;
    use raftbox_event::datagram::wire::{ACK, HEADER, PROTOCOL};
    use raftbox_event::{Encoder, MessageName};

    /// Sends segments, each with its sender's port, its sequence number and its data. Returns their masked data.
    fn masked_segments(segments: &[(u8, u64, &str)]) -> Vec<String> {
        let mut encoder = Encoder::default();
        for (port, sequence, data) in segments {
            let mut bytes = [&[PROTOCOL, ACK, 0, *port, 0, 80][..], &sequence.to_be_bytes()].concat();
            bytes.resize(HEADER, 0);
            bytes.extend(data.bytes());
            let message = MessageName { from: Endpoint::Client(1), to: Endpoint::Node(1), n: 0 };
            encoder.effect(&Effect::Sent { message, operation: 0, bytes: &bytes });
        }
        let mut secrets = Secrets::default();
        secrets.add_variable("TOKEN", "abcd1234");

        let mut events = encoder.bytes().to_vec();
        for occurrence in find(encoder.bytes(), &secrets.all).into_iter().flatten() {
            mask(&mut events[occurrence.range]);
        }
        let (payloads, _) = locate_payloads(&events);
        payloads.into_iter().map(|(range, _)| String::from_utf8_lossy(&events[range][HEADER..]).into_owned()).collect()
    }

    #[test]
    fn a_secret_is_masked_however_tcp_cuts_and_repeats_it() {
        let segments = [(1, 21, "cd1234\r\n"), (1, 10, "X-Token: ab"), (1, 17, ": abcd"), (1, 26, "4")];
        assert_eq!(masked_segments(&segments), ["******\r\n", "X-Token: **", ": ****", "*"]);
    }

    #[test]
    fn the_segments_of_two_connections_are_not_joined() {
        assert_eq!(masked_segments(&[(1, 10, "abcd"), (2, 14, "1234"), (1, 900, "1234")]), ["abcd", "1234", "1234"]);
    }
}
