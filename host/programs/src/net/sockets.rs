//! Sockets as Linux has them, behind the system calls from `socket` to `close`. `calls::socket_calls` uses them.
//!
//! A program creates such a socket first, sets its options, and only then binds, listens or connects. But `tcp` and
//! `udp` create a socket with its address in one step. So a [`Socket`] of this table collects the options and the
//! address, and creates the underlying socket only when it needs one:
//!
//! ```text
//! TCP    New ──bind──▶ Bound ──listen──▶ Listening
//!         └────────────┴─connect──▶ Connecting ──▶ Connected
//! UDP    New ──bind, connect or send──▶ Udp
//! Unix   has its underlying socket from the start
//! ```
//!
//! A socket's address is its [`Name`], as in `getsockname`. A message on a Unix socket can carry descriptors. The
//! kernel keeps those, and the message has only the ID of their list.
//!
//! | file | contents |
//! |---|---|
//! | `addresses` | binding, listening and connecting |
//! | `options` | `setsockopt` and `getsockopt` |

mod addresses;
mod options;

pub(crate) use super::unix::{Kind, Path};
pub(crate) use options::TIMEOUTS;

use super::Stack;
use super::tcp::{Address, LOCALHOST, SocketId};
use super::unix::{Unix, UnixId};
use crate::clock::Clock;
use crate::errno::{Errno, SyscallResult};
use crate::nanos::Nanos;
use options::Key;
use raftbox_sim::stacks::StreamPosition;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

/// The bit in the id of each socket of this table. Those of `tcp` have lower ids, and those of `udp` higher ones.
const TABLE_BIT: u32 = 1 << 30;
/// The further bit in the id of a UDP or Unix socket of this table.
const NOT_TCP_BIT: u32 = 1 << 29;
/// The virtual time that a test takes to send a byte.
const TIME_PER_BYTE: Nanos = Nanos::new(1);

/// The family of a socket, with its number on Linux.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Family {
    Unix = 1,
    Ip4 = 2,
    Ip6 = 10,
}

/// The address of a socket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Name {
    Ip(SocketAddr),
    Unix(Path),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// A socket of IP without an address.
    New,
    /// A socket of TCP that has only an address.
    Bound(Address),
    Listening(SocketId),
    /// The program has not been given the result of its `connect` yet.
    Connecting(SocketId),
    Connected(SocketId),
    Udp(SocketId),
    Unix(UnixId),
}

impl State {
    /// Returns the underlying TCP socket.
    fn tcp(self) -> Option<SocketId> {
        if let Self::Listening(id) | Self::Connecting(id) | Self::Connected(id) = self { Some(id) } else { None }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Socket {
    family: Family,
    kind: Kind,
    state: State,
    options: BTreeMap<Key, Vec<u8>>,
}

impl Socket {
    pub(super) fn is_stream(&self) -> bool {
        self.kind == Kind::Stream
    }

    pub(crate) fn is_unix(&self) -> bool {
        self.family == Family::Unix
    }

    fn name(&self, Address { ip, port }: Address) -> Name {
        Name::Ip(SocketAddr::new(super::ip::to_ip_addr(ip, self.family == Family::Ip6), port))
    }
}

/// All of these sockets on a machine.
#[derive(Debug, Default)]
pub(super) struct Table {
    last_number: u32,
    sockets: BTreeMap<SocketId, Socket>,
    /// The socket of this table that owns each underlying TCP socket.
    owners: BTreeMap<SocketId, SocketId>,
    unix: Unix,
}

impl Table {
    /// Whether a socket is one of this table.
    pub(super) fn owns(socket: SocketId) -> bool {
        // Of the two highest bits, only `TABLE_BIT` is set.
        socket.0 >> 30 == 1
    }

    /// Replaces each underlying TCP socket by the socket of this table that owns it.
    pub(super) fn owners_of(&self, sockets: BTreeSet<SocketId>) -> BTreeSet<SocketId> {
        if self.owners.is_empty() {
            return sockets;
        }
        sockets.into_iter().map(|id| self.owners.get(&id).copied().unwrap_or(id)).collect()
    }
}

/// Whether a socket is one of TCP, which reports when it may have become ready.
pub(crate) fn is_tcp(socket: SocketId) -> bool {
    socket.0 < (TABLE_BIT | NOT_TCP_BIT)
}

fn unix_name(text: Vec<u8>) -> Name {
    Name::Unix(Path { text, inode: None })
}

impl Stack {
    pub(crate) fn socket(&mut self, id: SocketId) -> SyscallResult<&mut Socket> {
        Ok(self.table.sockets.get_mut(&id).ok_or(Errno::NotSocket)?)
    }

    /// Gives a socket the next free id.
    fn add(&mut self, socket: Socket) -> SocketId {
        let high_bits = if socket.is_stream() && !socket.is_unix() { TABLE_BIT } else { TABLE_BIT | NOT_TCP_BIT };
        loop {
            self.table.last_number = (self.table.last_number + 1) % NOT_TCP_BIT;
            let id = SocketId(high_bits | self.table.last_number);
            if !self.table.sockets.contains_key(&id) {
                if let Some(tcp) = socket.state.tcp() {
                    self.table.owners.insert(tcp, id);
                }
                self.table.sockets.insert(id, socket);
                return id;
            }
        }
    }

    /// Creates a socket for a process.
    pub(crate) fn open(&mut self, family: Family, kind: Kind, pid: u32) -> SocketId {
        let state = if family == Family::Unix { State::Unix(self.table.unix.open(kind, pid)) } else { State::New };
        self.add(Socket { family, kind, state, options: BTreeMap::new() })
    }

    /// Creates two Unix sockets that are connected with each other.
    pub(crate) fn open_pair(&mut self, kind: Kind, pid: u32) -> [SocketId; 2] {
        let pair = [(); 2].map(|()| self.open(Family::Unix, kind, pid));
        if let [State::Unix(one), State::Unix(other)] = pair.map(|id| self.table.sockets[&id].state) {
            self.table.unix.join(one, other);
        }
        pair
    }

    /// Accepts a connection, and returns it with the address of its peer.
    pub(crate) fn accept_from(&mut self, id: SocketId) -> SyscallResult<(SocketId, Name)> {
        let listener = self.socket(id)?.clone();
        let (state, peer) = match listener.state {
            _ if listener.kind == Kind::Datagram => return Err(Errno::WrongOperation.into()),
            State::Listening(tcp) => {
                let tcp = self.tcp.accept(tcp)?;
                let [_local, remote] = self.tcp.addresses(tcp)?;
                (State::Connected(tcp), listener.name(remote))
            }
            State::Unix(unix) => {
                let unix = self.table.unix.accept(unix)?;
                let peer = self.table.unix.end(unix).peer.clone();
                (State::Unix(unix), unix_name(peer.map(|peer| peer.name).unwrap_or_default()))
            }
            _ => return Err(Errno::Invalid.into()),
        };

        // The connection inherits the options of its listener.
        let mut socket = Socket { state, ..listener };
        socket.options.remove(&options::SO_ACCEPTCONN);
        Ok((self.add(socket), peer))
    }

    /// Implements `getpeername` for the remote end, and `getsockname` for the local one.
    pub(crate) fn name(&mut self, id: SocketId, is_remote: bool) -> SyscallResult<Name> {
        let [local, remote] = match self.socket(id)?.state {
            State::Unix(unix) => {
                let end = self.table.unix.end(unix);
                let text = if is_remote { &end.peer.as_ref().ok_or(Errno::NotConnected)?.name } else { &end.name };
                return Ok(unix_name(text.clone()));
            }
            State::New => Default::default(),
            State::Bound(address) => [address, Address::default()],
            State::Udp(udp) => self.udp.addresses(udp)?,
            State::Listening(tcp) | State::Connecting(tcp) | State::Connected(tcp) => {
                let [own, other] = self.tcp.addresses(tcp)?;
                [own, if self.tcp.is_open(tcp) { other } else { Address::default() }]
            }
        };

        if is_remote && remote.port == 0 {
            return Err(Errno::NotConnected.into());
        }
        Ok(self.socket(id)?.name(if is_remote { remote } else { local }))
    }

    /// Whether a socket gets no more bytes (`POLLRDHUP`). It can also be a plain one of `tcp`.
    pub(crate) fn has_hung_up(&mut self, id: SocketId) -> bool {
        match self.table.sockets.get(&id).map(|socket| socket.state) {
            Some(State::Unix(unix)) => self.table.unix.end(unix).has_stopped_reading,
            state => self.tcp.has_hung_up(state.and_then(State::tcp).unwrap_or(id)),
        }
    }

    /// Whether a read or a write returns at once. A call that fails does so too.
    pub(super) fn is_socket_ready(&self, id: SocketId, writes: bool) -> bool {
        let Some(socket) = self.table.sockets.get(&id) else { return true };
        match socket.state {
            State::New | State::Bound(_) => writes || socket.is_stream(),
            State::Unix(unix) => self.table.unix.is_ready(unix, writes),
            State::Listening(_) if writes => false,
            State::Listening(id) | State::Connecting(id) | State::Connected(id) | State::Udp(id) => {
                super::Network::is_ready(self, id, writes)
            }
        }
    }

    /// Returns the next message with its sender, or up to `max_len` bytes of a stream. A peek leaves them there.
    pub(crate) fn receive_from(
        &mut self,
        id: SocketId,
        max_len: usize,
        peeks: bool,
        now: Nanos,
    ) -> SyscallResult<(Option<Name>, Vec<u8>)> {
        let socket = self.socket(id)?;
        match socket.state {
            State::New if !socket.is_stream() => Err(Errno::Again.into()),
            State::New | State::Bound(_) | State::Listening(_) => Err(Errno::NotConnected.into()),
            State::Connecting(tcp) | State::Connected(tcp) if peeks => Ok((None, self.tcp.peek(tcp, max_len, now)?)),
            State::Connecting(tcp) | State::Connected(tcp) => Ok((None, self.tcp.read(tcp, max_len, now)?)),
            State::Udp(udp) => {
                let (sender, bytes) = if peeks { self.udp.peek(udp) } else { self.udp.read(udp, usize::MAX) }?;
                Ok((Some(self.socket(id)?.name(sender)), bytes))
            }
            State::Unix(unix) => {
                let (sender, bytes) = self.table.unix.receive(unix, max_len, peeks)?;
                let sender = if sender.is_empty() { None } else { Some(unix_name(sender)) };
                Ok((sender, bytes))
            }
        }
    }

    /// Sends a message to an address or to the peer, or as many bytes of a stream as fit. Only Unix sockets take a list
    /// of descriptors.
    pub(crate) fn send_to(
        &mut self,
        id: SocketId,
        to: Option<&Name>,
        bytes: &[u8],
        fd_list_id: Option<u64>,
        clock: &mut Clock,
    ) -> SyscallResult<usize> {
        let count = self.send_to_underlying(id, to, bytes, fd_list_id, clock.now)?;
        // Without a cluster nothing else takes time, so an endless stream would never meet its deadline.
        if self.own_ip == LOCALHOST {
            clock.now += count as u64 * TIME_PER_BYTE;
        }
        Ok(count)
    }

    /// Returns the place of the next byte that is written to any socket, if that is a TCP connection or wraps one.
    pub(crate) fn write_position(&self, id: SocketId) -> Option<StreamPosition> {
        let tcp = if Table::owns(id) { self.table.sockets.get(&id)?.state.tcp()? } else { id };
        self.tcp.write_position(tcp)
    }

    fn send_to_underlying(
        &mut self,
        id: SocketId,
        to: Option<&Name>,
        bytes: &[u8],
        fd_list_id: Option<u64>,
        now: Nanos,
    ) -> SyscallResult<usize> {
        let socket = self.socket(id)?;
        match (socket.state, to) {
            (State::Unix(unix), Some(Name::Unix(path))) => self.table.unix.send(unix, Some(path), bytes, fd_list_id),
            (State::Unix(unix), None) => self.table.unix.send(unix, None, bytes, fd_list_id),
            (State::Unix(_), Some(_)) => Err(Errno::Invalid.into()),
            (State::Connecting(tcp) | State::Connected(tcp), _) => self.tcp.write(tcp, bytes, now),
            _ if socket.is_stream() => Err(Errno::BrokenPipe.into()),
            _ => {
                let udp = self.bound_udp(id)?;
                let to = to.map(|to| self.destination(id, to)).transpose()?;
                self.udp.write(udp, to, bytes)
            }
        }
    }

    /// Returns the ID of a list of descriptors whose message was read or dropped.
    pub(crate) fn take_arrived_fd_list_id(&mut self) -> Option<u64> {
        self.table.unix.arrived_fd_list_ids.pop()
    }

    /// Ends one direction, or both. Fails with `NotSupported` for UDP and for listeners of TCP.
    pub(crate) fn shut_down_socket(&mut self, id: SocketId, reading: bool, writing: bool, now: Nanos) -> SyscallResult {
        match self.socket(id)?.state {
            State::New | State::Bound(_) => Err(Errno::NotConnected.into()),
            State::Listening(_) | State::Udp(_) => Err(Errno::NotSupported.into()),
            State::Connecting(tcp) | State::Connected(tcp) => self.tcp.shut_down(tcp, reading, writing, now),
            State::Unix(unix) => {
                self.table.unix.shut_down(unix, reading, writing);
                Ok(())
            }
        }
    }

    /// Closes the underlying socket.
    fn close_underlying(&mut self, state: State, now: Nanos) {
        match state {
            State::New | State::Bound(_) => {}
            State::Udp(udp) => self.udp.close(udp),
            State::Unix(unix) => self.table.unix.close(unix),
            State::Listening(tcp) | State::Connecting(tcp) | State::Connected(tcp) => {
                self.table.owners.remove(&tcp);
                self.tcp.close(tcp, now);
            }
        }
    }

    /// Closes a socket of this table.
    pub(super) fn release(&mut self, id: SocketId, now: Nanos) {
        if let Some(socket) = self.table.sockets.remove(&id) {
            self.close_underlying(socket.state, now);
        }
    }
}
