//! The UDP sockets of a machine. The network may lose, duplicate and reorder their datagrams, and damage them.
//!
//! A datagram for this machine is delivered at once. Others wait in an outbox, which the machine empties when its
//! program waits. A damaged datagram is dropped. One for a closed port is answered with a report, as ICMP does.
//!
//! | bytes | content of a datagram |
//! |---|---|
//! | 1 | 17, the number of the protocol |
//! | 1 | 1 if it only reports a closed port, as ICMP does; otherwise 0 |
//! | 2, 2 | the ports of the sender and of the receiver |
//! | any | the data |
//! | 4 | a checksum |

use crate::errno::{Errno, SyscallResult};
use crate::net::freed::EPHEMERAL_PORTS;
use crate::net::ip::{is_loopback, is_wildcard, localhost_of, overlap};
use crate::net::tcp::{Address, Ip, LOCALHOST, SocketId};
use raftbox_event::datagram::wire::UDP as PROTOCOL;
use std::collections::{BTreeMap, VecDeque};

/// The id of the first socket. Other kinds of sockets have lower ones.
const FIRST_ID: u32 = 1 << 31;
/// The most data in a datagram of IP version 4.
const DATA_BYTES_MAX: usize = 65_507;
/// The size of the receive buffer (`rmem_default`). A datagram that finds it full is dropped.
const BUFFER_BYTES: usize = 212_992;
/// The room that a datagram takes in the buffer beside its data.
const OVERHEAD_BYTES: usize = 768;

#[derive(Debug, Default)]
struct Socket {
    local: Address,
    /// The only address that it talks to, if it is connected.
    peer: Option<Address>,
    unread: VecDeque<(Address, Vec<u8>)>,
    used_bytes: usize,
    /// Whether the peer's port was closed. The next call reports it.
    is_refused: bool,
}

/// All UDP sockets of a machine.
#[derive(Debug, Default)]
pub(crate) struct Udp {
    own_ip: Ip,
    open_count: u32,
    pub(crate) freed: super::freed::FreedPorts,
    sockets: BTreeMap<SocketId, Socket>,
    outbox: Vec<(Ip, Vec<u8>)>,
}

fn checksum(bytes: &[u8]) -> [u8; 4] {
    let [a, b, c, d, ..] = xxhash_rust::xxh3::xxh3_64(bytes).to_le_bytes();
    [a, b, c, d]
}

impl Udp {
    pub(crate) fn new(own_ip: Ip) -> Self {
        Self { own_ip, ..Self::default() }
    }

    /// Whether a socket is one of UDP.
    pub(crate) fn owns(socket: SocketId) -> bool {
        socket.0 >= FIRST_ID
    }

    fn is_own(&self, ip: Ip) -> bool {
        ip == 0 || ip == self.own_ip || is_loopback(ip)
    }

    fn socket(&mut self, id: SocketId) -> SyscallResult<&mut Socket> {
        Ok(self.sockets.get_mut(&id).ok_or(Errno::BadDescriptor)?)
    }

    /// Returns a socket, or the error that it has not reported yet.
    fn checked_socket(&mut self, id: SocketId) -> SyscallResult<&mut Socket> {
        let socket = self.socket(id)?;
        if std::mem::take(&mut socket.is_refused) { Err(Errno::Refused.into()) } else { Ok(socket) }
    }

    /// Opens a socket. IP 0 means all addresses of the machine, and port 0 a free port.
    pub(crate) fn open(&mut self, local: Address) -> SyscallResult<SocketId> {
        if !self.is_own(local.ip) {
            return Err(Errno::AddressNotAvailable.into());
        }
        let is_free = |port: &u16| {
            !self.sockets.values().any(|socket| socket.local.port == *port && overlap(socket.local.ip, local.ip))
        };
        let port = match local.port {
            0 => {
                // Each socket begins its search one port later than the last one did.
                let start = self.open_count as usize % EPHEMERAL_PORTS.len();
                let ports = EPHEMERAL_PORTS.skip(start).chain(EPHEMERAL_PORTS);
                self.freed.take().into_iter().chain(ports).find(is_free)
            }
            port => Some(port).filter(is_free),
        };
        let local = Address { port: port.ok_or(Errno::AddressInUse)?, ..local };
        let id = SocketId(FIRST_ID | self.open_count);
        self.open_count = self.open_count.wrapping_add(1);
        self.sockets.insert(id, Socket { local, ..Socket::default() });
        Ok(id)
    }

    /// Returns the addresses of the sender and the receiver of a datagram, with a real address for each wildcard.
    fn route(&self, mut from: Address, mut to: Address) -> [Address; 2] {
        if is_wildcard(to.ip) {
            to.ip = LOCALHOST;
        }
        if is_wildcard(from.ip) {
            from.ip = if is_loopback(to.ip) { localhost_of(to.ip) } else { self.own_ip };
        }
        [from, to]
    }

    /// Lets a socket talk to one address only.
    pub(crate) fn connect(&mut self, id: SocketId, to: Address) -> SyscallResult {
        let local = self.socket(id)?.local;
        let [local, peer] = self.route(local, to);
        let socket = self.socket(id)?;
        socket.local = local;
        socket.peer = Some(peer);
        Ok(())
    }

    /// Returns the address of a socket, and that of its peer.
    pub(crate) fn addresses(&self, id: SocketId) -> SyscallResult<[Address; 2]> {
        let socket = self.sockets.get(&id).ok_or(Errno::BadDescriptor)?;
        Ok([socket.local, socket.peer.unwrap_or_default()])
    }

    /// Takes the pending error of a socket, as `SO_ERROR` does.
    pub(super) fn take_failure(&mut self, id: SocketId) -> SyscallResult {
        self.checked_socket(id).map(drop)
    }

    /// Returns the next datagram with its sender, and leaves it there.
    pub(super) fn peek(&mut self, id: SocketId) -> SyscallResult<(Address, Vec<u8>)> {
        Ok(self.checked_socket(id)?.unread.front().ok_or(Errno::Again)?.clone())
    }

    pub(crate) fn is_readable(&self, id: SocketId) -> bool {
        self.sockets.get(&id).is_none_or(|socket| socket.is_refused || !socket.unread.is_empty())
    }

    /// Takes a datagram, with its sender. Bytes beyond `max_len` are lost.
    pub(crate) fn read(&mut self, id: SocketId, max_len: usize) -> SyscallResult<(Address, Vec<u8>)> {
        let socket = self.checked_socket(id)?;
        let (from, mut data) = socket.unread.pop_front().ok_or(Errno::Again)?;
        socket.used_bytes -= data.len() + OVERHEAD_BYTES;
        data.truncate(max_len);
        Ok((from, data))
    }

    /// Sends a datagram to an address, or to the peer.
    pub(crate) fn write(&mut self, id: SocketId, to: Option<Address>, data: &[u8]) -> SyscallResult<usize> {
        let socket = self.checked_socket(id)?;
        let from = socket.local;
        let to = to.or(socket.peer).ok_or(Errno::NoDestination)?;
        if data.len() > DATA_BYTES_MAX {
            return Err(Errno::MessageSize.into());
        }

        let [from, to] = self.route(from, to);
        if !self.is_own(to.ip) {
            // The machine of a test has no network.
            if self.own_ip == LOCALHOST {
                return Err(Errno::Unreachable.into());
            }
            if is_loopback(from.ip) {
                return Err(Errno::Invalid.into());
            }
        }
        self.send(from, to, Some(data));
        Ok(data.len())
    }

    /// Sends data, or with `None` the report that the port `from` is closed.
    fn send(&mut self, from: Address, to: Address, data: Option<&[u8]>) {
        if self.is_own(to.ip) {
            return self.deliver(from, to, data);
        }
        let mut datagram =
            [[PROTOCOL, u8::from(data.is_none())], from.port.to_be_bytes(), to.port.to_be_bytes()].concat();
        datagram.extend(data.unwrap_or_default());
        datagram.extend(checksum(&datagram));
        self.outbox.push((to.ip, datagram));
    }

    fn deliver(&mut self, from: Address, to: Address, data: Option<&[u8]>) {
        let is_receiver = |socket: &&mut Socket| {
            let Socket { local, peer, .. } = socket;
            local.port == to.port && overlap(local.ip, to.ip) && peer.is_none_or(|peer| peer == from)
        };
        match (self.sockets.values_mut().find(is_receiver), data) {
            (Some(socket), Some(data)) if socket.used_bytes < BUFFER_BYTES => {
                socket.used_bytes += data.len() + OVERHEAD_BYTES;
                socket.unread.push_back((from, data.to_vec()));
            }
            // Only a connected socket learns of a closed port.
            (Some(socket), None) => socket.is_refused = socket.peer.is_some(),
            (None, Some(_)) => self.send(to, from, None),
            _ => {}
        }
    }

    /// Takes a datagram of another machine. It is dropped if it is damaged, or no UDP.
    pub(crate) fn receive(&mut self, from_ip: Ip, datagram: &[u8]) {
        let Some((content, sum)) = datagram.split_last_chunk() else { return };
        let Some((header, data)) = content.split_first_chunk() else { return };
        let [PROTOCOL, is_report, from_high, from_low, to_high, to_low] = *header else { return };
        if *sum != checksum(content) {
            return;
        }

        let from = Address { ip: from_ip, port: u16::from_be_bytes([from_high, from_low]) };
        let to = Address { ip: self.own_ip, port: u16::from_be_bytes([to_high, to_low]) };
        self.deliver(from, to, if is_report == 0 { Some(data) } else { None });
    }

    /// Returns the datagrams to send, with the addresses of their receivers.
    pub(crate) fn take_datagrams(&mut self) -> Vec<(Ip, Vec<u8>)> {
        std::mem::take(&mut self.outbox)
    }

    pub(crate) fn close(&mut self, id: SocketId) {
        if let Some(socket) = self.sockets.remove(&id) {
            self.freed.add(socket.local.port);
        }
    }

    /// Closes all sockets: the program has ended.
    pub(crate) fn close_all(&mut self) {
        self.sockets.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SERVER: Address = Address { ip: 0x0a00_0002, port: 53 };

    fn carry(from: &mut Udp, to: &mut Udp) {
        from.take_datagrams().iter().for_each(|(_, datagram)| to.receive(from.own_ip, datagram));
    }

    #[test]
    fn a_datagram_arrives_whole_or_not_at_all() {
        let (mut one, mut other) = (Udp::new(0x0a00_0001), Udp::new(SERVER.ip));
        let (client, server) = (one.open(Address::default()).unwrap(), other.open(SERVER).unwrap());
        one.write(client, Some(SERVER), b"hello").unwrap();
        let (_, datagram) = one.take_datagrams().remove(0);
        for offset in 0..datagram.len() {
            let mut damaged = datagram.clone();
            damaged[offset] ^= 1;
            other.receive(one.own_ip, &damaged);
        }
        assert_eq!(other.read(server, 9), Err(Errno::Again.into()));
        (0..1000).for_each(|_| other.receive(one.own_ip, &datagram));
        assert_eq!(
            other.read(server, 4),
            Ok((Address { ip: one.own_ip, port: *EPHEMERAL_PORTS.start() }, b"hell".to_vec()))
        );
        // Each datagram takes 5 + 768 bytes, so the buffer has accepted 276. One of them was read above.
        assert_eq!(std::iter::from_fn(|| other.read(server, 9).ok()).count(), 275, "the buffer was full");
    }

    #[test]
    fn only_a_connected_socket_hears_of_a_closed_port() {
        let (mut one, mut other) = (Udp::new(0x0a00_0001), Udp::new(SERVER.ip));
        let client = one.open(Address::default()).unwrap();
        for expected in [Errno::Again, Errno::Refused] {
            one.write(client, Some(SERVER), b"").unwrap();
            carry(&mut one, &mut other);
            carry(&mut other, &mut one);
            assert_eq!(one.read(client, 1), Err(expected.into()));
            one.connect(client, SERVER).unwrap();
        }
    }
}
