//! Describes the TCP and UDP packets of simulated programs in words, such as `connect :7000` or `61 bytes: GET /k1`.
//!
//! The simulated network has its own formats, which `net/tcp/segment.rs` and `net/udp.rs` in `host/programs/src`
//! define. This file reads only these fields, each with its size in bytes. Numbers are big-endian:
//!
//! ```text
//! TCP   6    flags (1)       sender's port (2)   receiver's port (2)   sequence (8)   others (28)   data
//! UDP   17   is closed (1)   sender's port (2)   receiver's port (2)   data           checksum (4)
//! ```
//!
//! With "is closed", a UDP packet only reports that nobody listens on a port, as ICMP would.

pub mod content;

use wire::{ACK, END, HEADER, PROBE, PROTOCOL as TCP, RESET, SYN, UDP};

/// The numbers in the headers of datagrams.
pub mod wire {
    /// The number of TCP among the protocols of IP.
    pub const PROTOCOL: u8 = 6;
    /// The number of UDP.
    pub const UDP: u8 = 17;
    /// The size of a header of TCP.
    pub const HEADER: usize = 42;
    /// Opens a connection. Together with [`RESET`] it refuses one.
    pub const SYN: u8 = 1;
    /// The expected sequence number, the window and the received clock are valid.
    pub const ACK: u8 = 2;
    /// No more bytes follow.
    pub const END: u8 = 4;
    /// The connection does not exist.
    pub const RESET: u8 = 8;
    /// The sender asks for an answer.
    pub const PROBE: u8 = 16;
}

/// The parts of a datagram that people need.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Packet<'a> {
    /// The port of the sender, and that of the receiver.
    pub ports: (u16, u16),
    /// Its data.
    pub bytes: &'a [u8],
    /// The sequence number of TCP. Data that is sent again has the same one.
    pub sequence: Option<u64>,
    /// The flags of TCP. UDP has none.
    flags: Option<u8>,
}

/// The purpose of a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// It carries data, and may also end or reset its connection.
    Data,
    /// It asks for a connection.
    Connect,
    /// It accepts one.
    Accept,
    /// It refuses one.
    Refuse,
    /// No more bytes follow.
    End,
    /// The connection does not exist.
    Reset,
    /// It acknowledges data.
    Acknowledge,
    /// It asks for an acknowledgement.
    Probe,
}

impl<'a> Packet<'a> {
    /// Reads a segment of TCP, or a datagram of UDP with data.
    #[must_use]
    pub fn read(datagram: &'a [u8]) -> Option<Self> {
        let (&[protocol, flags, from_high, from_low, to_high, to_low], rest) = datagram.split_first_chunk()?;
        let ports = (u16::from_be_bytes([from_high, from_low]), u16::from_be_bytes([to_high, to_low]));

        match protocol {
            UDP if flags == 0 => {
                let (bytes, _checksum) = rest.split_last_chunk::<4>()?;
                Some(Self { ports, bytes, sequence: None, flags: None })
            }
            TCP => {
                let bytes = datagram.get(HEADER..)?;
                let sequence = u64::from_be_bytes(*rest.first_chunk()?);
                Some(Self { ports, bytes, sequence: Some(sequence), flags: Some(flags) })
            }
            _ => None,
        }
    }

    fn has(&self, flag: u8) -> bool {
        self.flags.is_some_and(|flags| flags & flag != 0)
    }

    /// Returns its purpose.
    #[must_use]
    pub fn purpose(&self) -> Purpose {
        match self.flags {
            None => Purpose::Data,
            _ if self.has(SYN) && self.has(RESET) => Purpose::Refuse,
            _ if self.has(SYN) && self.has(ACK) => Purpose::Accept,
            _ if self.has(SYN) => Purpose::Connect,
            _ if !self.bytes.is_empty() => Purpose::Data,
            _ if self.has(RESET) => Purpose::Reset,
            _ if self.has(END) => Purpose::End,
            _ if self.has(PROBE) => Purpose::Probe,
            _ => Purpose::Acknowledge,
        }
    }

    /// Whether it only acknowledges data, or asks for that.
    #[must_use]
    pub fn is_quiet(&self) -> bool {
        matches!(self.purpose(), Purpose::Acknowledge | Purpose::Probe)
    }

    /// Describes its data if that is HTTP, RESP or text, for example `PUT /k1 "7"`.
    #[must_use]
    pub fn content(&self) -> Option<String> {
        content::describe(self.bytes).map(|content| content.to_string())
    }

    /// Describes it in one line.
    #[must_use]
    pub fn words(&self) -> String {
        let (from, to) = self.ports;
        match self.purpose() {
            Purpose::Connect => format!("connect :{to}"),
            Purpose::Accept => format!("accept :{from}"),
            Purpose::Refuse => format!("refuse :{from}"),
            Purpose::End => "end".into(),
            Purpose::Reset => "reset".into(),
            Purpose::Acknowledge => "ok".into(),
            Purpose::Probe => "probe".into(),
            Purpose::Data => {
                let unknown = || format!(":{from}→:{to} {}", content::first_bytes(self.bytes));
                let size = self.size(if self.bytes.len() == 1 { "byte" } else { "bytes" });
                format!("{size}: {}", self.content().unwrap_or_else(unknown))
            }
        }
    }

    /// Describes the size of its data, such as `2 bytes, end`. `unit` is the word after the number, for TCP.
    #[must_use]
    pub fn size(&self, unit: &str) -> String {
        let count = self.bytes.len();
        let (_, to) = self.ports;
        match self.flags {
            None => format!("{count} B to UDP :{to}"),
            _ if self.has(RESET) => format!("{count} {unit}, reset"),
            _ if self.has(END) => format!("{count} {unit}, end"),
            _ => format!("{count} {unit}"),
        }
    }
}

/// Describes a datagram, for example `connect :7000`, `ok` or `61 bytes: GET /k1`. Data that is neither text, HTTP nor
/// RESP has its ports and its first bytes. Returns nothing if the datagram is neither TCP nor UDP.
#[must_use]
pub fn describe(datagram: &[u8]) -> Option<String> {
    match *datagram {
        // The 1 is the flag "is closed".
        [UDP, 1, port_high, port_low, ..] => {
            Some(format!("UDP :{} is closed", u16::from_be_bytes([port_high, port_low])))
        }
        _ => Packet::read(datagram).map(|packet| packet.words()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_read_what_a_segment_does() {
        let described = |flags: u8, bytes: &[u8]| {
            let mut datagram = vec![TCP, flags];
            datagram.extend([40_000_u16, 7000].into_iter().flat_map(u16::to_be_bytes));
            datagram.resize(HEADER, 0);
            datagram.extend(bytes);
            describe(&datagram).unwrap()
        };
        assert_eq!(described(SYN, b""), "connect :7000");
        assert_eq!(described(SYN | ACK, b""), "accept :40000");
        assert_eq!(described(SYN | RESET, b""), "refuse :40000");
        assert_eq!(described(ACK, b"x"), "1 byte: \"x\"");
        assert_eq!(described(ACK | END, b"xy"), "2 bytes, end: \"xy\"");
        assert_eq!(described(ACK | RESET, b"\0\xff"), "2 bytes, reset: :40000→:7000 00 ff");
        assert_eq!(described(ACK | END, b""), "end");
        assert_eq!(described(RESET, b""), "reset");
        assert_eq!(described(ACK, b""), "ok");
        assert_eq!(described(ACK | PROBE, b""), "probe");
        assert_eq!(describe(&[UDP, 0, 0, 1, 0, 53, b'x', 0, 0, 0, 0]).unwrap(), "1 B to UDP :53: \"x\"");
        assert_eq!(describe(b"GET / HTTP/1.1"), None);
    }
}
