//! The binary form of a TCP segment. `host/event/src/datagram.rs` describes it to people.
//!
//! A segment is one datagram. Its header holds the facts of a real TCP header with its usual options (window scaling,
//! timestamps, selective acknowledgement), in fields of a fixed size. All numbers are big-endian:
//!
//! | bytes | field |
//! |---|---|
//! | 1 | 6, the number of TCP among the protocols of IP |
//! | 1 | flags |
//! | 2, 2 | the ports of the sender and of the receiver |
//! | 8 | sequence number of the first byte |
//! | 8 | sequence number that the sender expects next |
//! | 4 | window: the number of bytes that the sender can take |
//! | 4 | the length of the first gap in the bytes that the sender has received, or 0 |
//! | 4, 4 | the clock of the sender, and the latest one that it has received, in microseconds |
//! | 4 | checksum over everything else |

pub(super) use raftbox_event::datagram::wire::{ACK, END as FIN, PROBE, RESET, SYN};
use raftbox_event::datagram::wire::{HEADER, PROTOCOL};
use xxhash_rust::xxh3::Xxh3;

/// The offset of the checksum.
const CHECKSUM_OFFSET: usize = HEADER - 4;

/// A TCP segment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Segment {
    pub(super) flags: u8,
    /// The port of the sender.
    pub(super) from: u16,
    /// The port of the receiver.
    pub(super) to: u16,
    /// The sequence number of the first byte.
    pub(super) sequence: u64,
    /// The sequence number that the sender expects next.
    pub(super) expected: u64,
    /// The number of bytes that the sender can take.
    pub(super) window: u32,
    /// The length of the gap from `expected` to the next bytes that the sender has received, or 0 if it reports none.
    pub(super) missing: u32,
    /// The clock of the sender, in microseconds.
    pub(super) clock: u32,
    /// The latest clock that the sender has received, plus the time since then.
    pub(super) echo: u32,
    pub(super) bytes: Vec<u8>,
}

impl Segment {
    pub(super) fn has(&self, flag: u8) -> bool {
        self.flags & flag != 0
    }

    /// Returns how far the segment moves the sequence number. A `SYN` and a `FIN` each count as a byte.
    pub(super) fn length(&self) -> u64 {
        self.bytes.len() as u64 + u64::from(self.has(SYN)) + u64::from(self.has(FIN))
    }

    /// Returns the reset that answers this segment, because its connection does not exist.
    pub(super) fn reset(&self) -> Self {
        let swapped_ports = Self { from: self.to, to: self.from, ..Self::default() };
        if self.has(ACK) {
            Self { flags: RESET, sequence: self.expected, ..swapped_ports }
        } else {
            // The reset keeps a `SYN` flag, so that its description can say that a connection is refused.
            let flags = RESET | ACK | (self.flags & SYN);
            Self { flags, expected: self.sequence.wrapping_add(self.length()), ..swapped_ports }
        }
    }

    /// Encodes the segment as a datagram.
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut datagram = Vec::with_capacity(HEADER + self.bytes.len());
        datagram.extend([PROTOCOL, self.flags]);
        datagram.extend(self.from.to_be_bytes());
        datagram.extend(self.to.to_be_bytes());
        datagram.extend(self.sequence.to_be_bytes());
        datagram.extend(self.expected.to_be_bytes());
        for number in [self.window, self.missing, self.clock, self.echo, 0] {
            datagram.extend(number.to_be_bytes());
        }
        datagram.extend(&self.bytes);
        let sum = checksum(&datagram);
        datagram[CHECKSUM_OFFSET..HEADER].copy_from_slice(&sum);
        datagram
    }

    /// Decodes a datagram. Returns nothing if it is damaged, or no segment.
    pub(super) fn decode(datagram: &[u8]) -> Option<Self> {
        let (header, bytes) = datagram.split_at_checked(HEADER)?;
        if header[0] != PROTOCOL || header[CHECKSUM_OFFSET..] != checksum(datagram) {
            return None;
        }
        let mut rest = &header[2..];
        Some(Self {
            flags: header[1],
            from: u16::from_be_bytes(take(&mut rest)?),
            to: u16::from_be_bytes(take(&mut rest)?),
            sequence: u64::from_be_bytes(take(&mut rest)?),
            expected: u64::from_be_bytes(take(&mut rest)?),
            window: u32::from_be_bytes(take(&mut rest)?),
            missing: u32::from_be_bytes(take(&mut rest)?),
            clock: u32::from_be_bytes(take(&mut rest)?),
            echo: u32::from_be_bytes(take(&mut rest)?),
            bytes: bytes.to_vec(),
        })
    }
}

/// Takes the next bytes of a header.
fn take<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    let (first, others) = rest.split_first_chunk()?;
    *rest = others;
    Some(*first)
}

/// Returns the checksum over all bytes of a datagram except its checksum field.
fn checksum(datagram: &[u8]) -> [u8; 4] {
    let mut sum = Xxh3::new();
    sum.update(&datagram[..CHECKSUM_OFFSET]);
    sum.update(&datagram[HEADER..]);
    let [_, _, _, _, last @ ..] = sum.digest().to_be_bytes();
    last
}

/// Describes a datagram for people, for example `connect :7000`, `12 bytes` or `ok`. Also returns whether it matters to
/// them: an acknowledgement and a probe do not. Returns nothing if the datagram is damaged, or no TCP.
#[cfg(test)]
pub(super) fn describe(datagram: &[u8]) -> Option<(String, bool)> {
    let segment = Segment::decode(datagram)?;
    let text = match segment.bytes.len() {
        _ if segment.has(RESET) && segment.has(SYN) => format!("refuse :{}", segment.from),
        0 if segment.has(RESET) => "reset".into(),
        _ if segment.has(SYN) && segment.has(ACK) => format!("accept :{}", segment.from),
        _ if segment.has(SYN) => format!("connect :{}", segment.to),
        0 if segment.has(FIN) => "end".into(),
        0 => return Some((if segment.has(PROBE) { "probe" } else { "ok" }.into(), false)),
        count => {
            let plural = if count == 1 { "" } else { "s" };
            let end = match segment.flags {
                flags if flags & RESET != 0 => ", reset",
                flags if flags & FIN != 0 => ", end",
                _ => "",
            };
            format!("{count} byte{plural}{end}")
        }
    };
    Some((text, true))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn example() -> Segment {
        Segment {
            flags: ACK | FIN,
            from: 40_000,
            to: 7000,
            sequence: u64::MAX - 3,
            expected: 5,
            window: 6,
            missing: 7,
            clock: 8,
            echo: 9,
            bytes: b"hello".to_vec(),
        }
    }

    #[test]
    fn a_segment_survives_its_binary_form_and_each_damage_is_noticed() {
        let datagram = example().encode();
        assert_eq!(Segment::decode(&datagram), Some(example()));
        for offset in 0..datagram.len() {
            let mut damaged = datagram.clone();
            damaged[offset] ^= 0x10;
            assert_eq!(Segment::decode(&damaged), None, "byte {offset}");
            assert_eq!(Segment::decode(&datagram[..offset]), None, "the first {offset} bytes");
        }
    }

    #[test]
    fn people_read_what_a_segment_does() {
        let describe = |flags, bytes: &[u8]| {
            describe(&Segment { flags, from: 40_000, to: 7000, bytes: bytes.to_vec(), ..Segment::default() }.encode())
        };
        let matters = |text: &str| Some((text.to_owned(), true));
        assert_eq!(describe(SYN, b""), matters("connect :7000"));
        assert_eq!(describe(SYN | ACK, b""), matters("accept :40000"));
        assert_eq!(describe(ACK, b"x"), matters("1 byte"));
        assert_eq!(describe(ACK | FIN, b"xy"), matters("2 bytes, end"));
        assert_eq!(describe(ACK | RESET, b"xy"), matters("2 bytes, reset"));
        assert_eq!(describe(ACK | FIN, b""), matters("end"));
        assert_eq!(describe(RESET, b""), matters("reset"));
        assert_eq!(describe(ACK, b""), Some(("ok".to_owned(), false)));
        assert_eq!(describe(ACK | PROBE, b""), Some(("probe".to_owned(), false)));
        assert_eq!(super::describe(b"GET / HTTP/1.1"), None);
    }
}
