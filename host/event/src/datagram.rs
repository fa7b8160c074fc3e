//! Datagrams of programs, for people. `host/programs/src/tcp/segment.rs` and `host/programs/src/udp.rs` describe their bytes.

use wire::{ACK, END, HEADER, PROBE, PROTOCOL, RESET, SYN, UDP};

/// The numbers in the headers of datagrams.
#[doc(hidden)]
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

/// Describes a datagram, for example `connect :7000`, `12 bytes` or `ok`. Returns nothing if it is neither TCP nor UDP.
#[must_use]
pub fn describe(datagram: &[u8]) -> Option<String> {
    match *datagram {
        [UDP, 1, a, b, ..] => return Some(format!("UDP :{} is closed", u16::from_be_bytes([a, b]))),
        [UDP, 0, _, _, a, b, ref data @ .., _, _, _, _] => {
            return Some(format!("{} B to UDP :{}", data.len(), u16::from_be_bytes([a, b])));
        }
        _ => {}
    }
    let (header, bytes) = datagram.split_at_checked(HEADER).filter(|(header, _)| header[0] == PROTOCOL)?;
    let has = |flag| header[1] & flag != 0;
    let port = |place: usize| u16::from_be_bytes([header[place], header[place + 1]]);
    Some(match bytes.len() {
        _ if has(RESET) && has(SYN) => format!("refuse :{}", port(2)),
        0 if has(RESET) => "reset".into(),
        _ if has(SYN) && has(ACK) => format!("accept :{}", port(2)),
        _ if has(SYN) => format!("connect :{}", port(4)),
        0 if has(END) => "end".into(),
        0 if has(PROBE) => "probe".into(),
        0 => "ok".into(),
        count => {
            let plural = if count == 1 { "" } else { "s" };
            let end = match (has(RESET), has(END)) {
                (true, _) => ", reset",
                (false, true) => ", end",
                _ => "",
            };
            format!("{count} byte{plural}{end}")
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_read_what_a_segment_does() {
        let described = |flags: u8, bytes: &[u8]| {
            let mut datagram = vec![PROTOCOL, flags];
            datagram.extend([40_000_u16, 7000].into_iter().flat_map(u16::to_be_bytes));
            datagram.resize(HEADER, 0);
            datagram.extend(bytes);
            describe(&datagram).unwrap()
        };
        assert_eq!(described(SYN, b""), "connect :7000");
        assert_eq!(described(SYN | ACK, b""), "accept :40000");
        assert_eq!(described(SYN | RESET, b""), "refuse :40000");
        assert_eq!(described(ACK, b"x"), "1 byte");
        assert_eq!(described(ACK | END, b"xy"), "2 bytes, end");
        assert_eq!(described(ACK | RESET, b"xy"), "2 bytes, reset");
        assert_eq!(described(ACK | END, b""), "end");
        assert_eq!(described(RESET, b""), "reset");
        assert_eq!(described(ACK, b""), "ok");
        assert_eq!(described(ACK | PROBE, b""), "probe");
        assert_eq!(describe(&[UDP, 0, 0, 1, 0, 53, b'x', 0, 0, 0, 0]).unwrap(), "1 B to UDP :53");
        assert_eq!(describe(b"GET / HTTP/1.1"), None);
    }
}
