//! The UDP of a machine. The network may lose, duplicate and reorder its datagrams. A damaged datagram is dropped.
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

/// The number of the first socket. TCP has the lower ones.
const FIRST: u32 = 1 << 31;
/// The most data in a datagram of IP version 4.
const DATA_BYTES_MAX: usize = 65_507;
/// The size of the receive buffer (`rmem_default`). A datagram that finds it full is dropped.
const BUFFER_BYTES: usize = 212_992;
/// The room that a datagram takes in the buffer beside its data.
const OVERHEAD_BYTES: usize = 768;

#[derive(Debug, Default)]
struct Socket {
    at: Address,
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
    own: Ip,
    opened: u32,
    pub(crate) freed: super::freed::FreedPorts,
    sockets: BTreeMap<SocketId, Socket>,
    outbox: Vec<(Ip, Vec<u8>)>,
}

fn checksum(bytes: &[u8]) -> [u8; 4] {
    let [a, b, c, d, ..] = xxhash_rust::xxh3::xxh3_64(bytes).to_le_bytes();
    [a, b, c, d]
}

impl Udp {
    pub(crate) fn new(own: Ip) -> Self {
        Self { own, ..Self::default() }
    }

    /// Whether a socket is one of UDP.
    pub(crate) fn owns(socket: SocketId) -> bool {
        socket.0 >= FIRST
    }

    fn is_own(&self, ip: Ip) -> bool {
        ip == 0 || ip == self.own || is_loopback(ip)
    }

    fn socket(&mut self, id: SocketId) -> SyscallResult<&mut Socket> {
        Ok(self.sockets.get_mut(&id).ok_or(Errno::BadDescriptor)?)
    }

    /// Returns a socket, or the error that it has not reported yet.
    fn healthy(&mut self, id: SocketId) -> SyscallResult<&mut Socket> {
        let socket = self.socket(id)?;
        if std::mem::take(&mut socket.is_refused) { Err(Errno::Refused.into()) } else { Ok(socket) }
    }

    /// Opens a socket. IP 0 means all addresses of the machine, and port 0 a free port.
    pub(crate) fn open(&mut self, at: Address) -> SyscallResult<SocketId> {
        if !self.is_own(at.ip) {
            return Err(Errno::AddressNotAvailable.into());
        }
        let is_free = |port: &u16| !self.sockets.values().any(|one| one.at.port == *port && overlap(one.at.ip, at.ip));
        let port = match at.port {
            0 => {
                let next = EPHEMERAL_PORTS.skip(self.opened as usize % EPHEMERAL_PORTS.len()).chain(EPHEMERAL_PORTS);
                self.freed.take().into_iter().chain(next).find(is_free)
            }
            port => Some(port).filter(is_free),
        };
        let at = Address { port: port.ok_or(Errno::AddressInUse)?, ..at };
        let id = SocketId(FIRST | self.opened);
        self.opened = self.opened.wrapping_add(1);
        self.sockets.insert(id, Socket { at, ..Socket::default() });
        Ok(id)
    }

    /// Returns the addresses of the sender and the receiver of a datagram, with none left open.
    fn route(&self, from: Address, to: Address) -> [Address; 2] {
        let or = |address: Address, ip| if is_wildcard(address.ip) { Address { ip, ..address } } else { address };
        let to = or(to, LOCALHOST);
        [or(from, if is_loopback(to.ip) { localhost_of(to.ip) } else { self.own }), to]
    }

    /// Lets a socket talk to one address only.
    pub(crate) fn connect(&mut self, id: SocketId, to: Address) -> SyscallResult {
        let at = self.socket(id)?.at;
        let [at, peer] = self.route(at, to);
        let socket = self.socket(id)?;
        (socket.at, socket.peer) = (at, Some(peer));
        Ok(())
    }

    /// Returns the address of a socket, and that of its peer.
    pub(crate) fn addresses(&self, id: SocketId) -> SyscallResult<[Address; 2]> {
        let socket = self.sockets.get(&id).ok_or(Errno::BadDescriptor)?;
        Ok([socket.at, socket.peer.unwrap_or_default()])
    }

    /// Fails with the error that the program has not heard of.
    pub(super) fn take_failure(&mut self, id: SocketId) -> SyscallResult {
        self.healthy(id).map(drop)
    }

    /// Returns the next datagram with its sender, and leaves it there.
    pub(super) fn peek(&mut self, id: SocketId) -> SyscallResult<(Address, Vec<u8>)> {
        Ok(self.healthy(id)?.unread.front().ok_or(Errno::Again)?.clone())
    }

    pub(crate) fn is_readable(&self, id: SocketId) -> bool {
        self.sockets.get(&id).is_none_or(|socket| socket.is_refused || !socket.unread.is_empty())
    }

    /// Takes a datagram, with its sender. Bytes beyond `most` are lost.
    pub(crate) fn read(&mut self, id: SocketId, most: usize) -> SyscallResult<(Address, Vec<u8>)> {
        let socket = self.healthy(id)?;
        let (from, mut data) = socket.unread.pop_front().ok_or(Errno::Again)?;
        socket.used_bytes -= data.len() + OVERHEAD_BYTES;
        data.truncate(most);
        Ok((from, data))
    }

    /// Sends a datagram to an address, or to the peer.
    pub(crate) fn write(&mut self, id: SocketId, to: Option<Address>, data: &[u8]) -> SyscallResult<usize> {
        let socket = self.healthy(id)?;
        let (from, to) = (socket.at, to.or(socket.peer).ok_or(Errno::NoDestination)?);
        if data.len() > DATA_BYTES_MAX {
            return Err(Errno::MessageSize.into());
        }
        let [from, to] = self.route(from, to);
        match self.is_own(to.ip) {
            false if self.own == LOCALHOST => return Err(Errno::Unreachable.into()),
            false if is_loopback(from.ip) => return Err(Errno::Invalid.into()),
            _ => self.send(from, to, Some(data)),
        }
        Ok(data.len())
    }

    /// Sends data, or the report that the port `from` is closed.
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
        let takes = |one: &&mut Socket| {
            one.at.port == to.port && overlap(one.at.ip, to.ip) && one.peer.is_none_or(|peer| peer == from)
        };
        match (self.sockets.values_mut().find(takes), data) {
            (Some(socket), Some(data)) if socket.used_bytes < BUFFER_BYTES => {
                socket.used_bytes += data.len() + OVERHEAD_BYTES;
                socket.unread.push_back((from, data.to_vec()));
            }
            (Some(socket), None) => socket.is_refused = socket.peer.is_some(),
            (None, Some(_)) => self.send(to, from, None),
            _ => {}
        }
    }

    /// Takes a datagram of another machine. It is dropped if it is damaged, or no UDP.
    pub(crate) fn receive(&mut self, from: Ip, datagram: &[u8]) {
        if let Some((content @ [PROTOCOL, is_closed, a, b, c, d, data @ ..], sum)) = datagram.split_last_chunk()
            && *sum == checksum(content)
        {
            let from = Address { ip: from, port: u16::from_be_bytes([*a, *b]) };
            let to = Address { ip: self.own, port: u16::from_be_bytes([*c, *d]) };
            self.deliver(from, to, (*is_closed == 0).then_some(data));
        }
    }

    /// Returns the datagrams to send, with the addresses of their receivers.
    pub(crate) fn take_datagrams(&mut self) -> Vec<(Ip, Vec<u8>)> {
        std::mem::take(&mut self.outbox)
    }

    pub(crate) fn close(&mut self, id: SocketId) {
        if let Some(socket) = self.sockets.remove(&id) {
            self.freed.add(socket.at.port);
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
        from.take_datagrams().iter().for_each(|(_, datagram)| to.receive(from.own, datagram));
    }

    #[test]
    fn a_datagram_arrives_whole_or_not_at_all() {
        let (mut one, mut other) = (Udp::new(0x0a00_0001), Udp::new(SERVER.ip));
        let (client, server) = (one.open(Address::default()).unwrap(), other.open(SERVER).unwrap());
        one.write(client, Some(SERVER), b"hello").unwrap();
        let (_, datagram) = one.take_datagrams().remove(0);
        for place in 0..datagram.len() {
            let mut damaged = datagram.clone();
            damaged[place] ^= 1;
            other.receive(one.own, &damaged);
        }
        assert_eq!(other.read(server, 9), Err(Errno::Again.into()));
        (0..1000).for_each(|_| other.receive(one.own, &datagram));
        assert_eq!(
            other.read(server, 4),
            Ok((Address { ip: one.own, port: *EPHEMERAL_PORTS.start() }, b"hell".to_vec()))
        );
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
