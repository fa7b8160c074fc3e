//! The TCP of a machine, as a state machine: datagrams and calls of the program go in, datagrams come out.
//!
//! The network may lose, double, reorder, delay and damage datagrams. TCP numbers, acknowledges and repeats the bytes, with
//! the default settings of Linux. It has no clock of its own: each call says what time it is, in nanoseconds of the
//! machine's steady clock.
//!
//! Some things differ from Linux, so that a run needs few datagrams:
//!
//! - Segments have up to 64 KiB, unless the seed cuts them. A repeated one is never cut. What a program writes in one turn travels together.
//! - An acknowledgement waits up to 150 ms for data that it can travel with.
//! - A sign of life from the other end puts off the next keepalive probe, whoever sent the first one.
//! - There is no congestion control: only the buffers limit a sender. That of the receiver has 64 KiB and grows to 6 MiB, that
//!   of the sender has 85 KiB and grows to 4 MiB.
//! - Between two sockets of the machine nothing takes time, and nothing is lost. So there are no timers.
//!
//! | file | contents |
//! |---|---|
//! | `segment` | the binary form of a datagram, and its description |
//! | `connection` | one end of a connection: what the program does, and what arrives |
//! | `connection/sending` | what it sends, and when |
//! | `remnant` | a closed connection |
//! | `options` | the settings of a socket |
//! | `outgoing`, `incoming` | the bytes of its two directions |
//! | `timers` | when it repeats, and when it gives up |
//! | `ports` | which addresses and ports are free |
//! | `network` | delivers datagrams to their connection, sends their segments, and runs their timers |

mod connection;
mod incoming;
mod network;
mod options;
mod outgoing;
mod ports;
mod remnant;
mod segment;
#[cfg(test)]
mod tests;
mod timers;

pub(crate) use super::ip::{Ip, LOCALHOST};
pub(crate) use options::SocketOption;
#[cfg(test)]
use segment::describe;

use crate::errno::{Errno, SyscallResult};
use crate::nanos::Nanos;
use crate::random::unusual::SegmentSizes;
use connection::{Connection, Stage};
use options::Options;
use remnant::Remnant;
use segment::Segment;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The most connections that wait to be accepted (`somaxconn`). More are not answered.
pub(super) const BACKLOG: usize = 4096;

/// A port of a machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Address {
    // The port is first, so that everything at a port is together in a sorted map.
    pub(crate) port: u16,
    pub(crate) ip: Ip,
}

/// A listener or a connection of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SocketId(pub(crate) u32);

/// A change of a connection with another machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum News {
    /// The other program accepts it. Only the end that dialled has this.
    Connected,
    /// It has failed.
    Failed(Errno),
}

/// A change of a connection with another machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) peer: Ip,
    /// The port of the end that was dialled.
    pub(crate) port: u16,
    pub(crate) news: News,
}

/// Both ends of a connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Route {
    own: Address,
    other: Address,
}

/// A socket that accepts connections.
#[derive(Debug)]
struct Listener {
    at: Address,
    options: Options,
    /// The open connections that the program has not accepted.
    waiting: VecDeque<SocketId>,
    backlog: usize,
}

/// A connection in the tables of its machine.
#[derive(Debug)]
struct Entry {
    connection: Connection,
    /// The listener that it belongs to until it is open.
    listener: Option<SocketId>,
    /// Its time in `Sockets::timers`.
    timer: Option<Nanos>,
    /// Whether it is in `Sockets::busy` or `Sockets::busy_inside`.
    is_busy: bool,
}

/// All sockets of a machine.
#[derive(Debug, Default)]
pub(crate) struct Sockets {
    own: Ip,
    boot: u32,
    next_id: u32,
    next_port: u16,
    pub(crate) freed: super::freed::FreedPorts,
    /// The options of a new socket.
    defaults: Options,
    listeners: BTreeMap<SocketId, Listener>,
    listening: BTreeMap<Address, SocketId>,
    /// The connections that exist, or that the program has not closed.
    connections: BTreeMap<SocketId, Entry>,
    /// The connections that take datagrams.
    routes: BTreeMap<Route, SocketId>,
    /// The connections that were closed lately, and when they are forgotten.
    remnants: BTreeMap<Route, Remnant>,
    expiries: VecDeque<(Nanos, Route)>,
    timers: BTreeSet<(Nanos, SocketId)>,
    /// The connections that may have something to send: to other machines, and to this one.
    busy: Vec<SocketId>,
    busy_inside: Vec<SocketId>,
    /// Segments to other machines.
    outbox: Vec<(Ip, Vec<u8>)>,
    changes: Vec<Change>,
    /// The sockets that may have become ready since the program last asked.
    pub(crate) changed: BTreeSet<SocketId>,
    /// Segments to this machine, with the addresses of their sender and receiver.
    inside: VecDeque<(Ip, Ip, Segment)>,
}

impl Sockets {
    /// Creates the sockets of a machine with an address. `boot` is the number of its earlier boots: connections of those are
    /// unknown to it, and answered with a reset.
    pub(crate) fn new(own: Ip, boot: u32) -> Self {
        let mut sockets = Self { own, boot, ..Self::default() };
        sockets.choose_first_port();
        sockets
    }

    /// Turns keepalive on for each new socket.
    pub(crate) fn keep_alive_by_default(&mut self) {
        self.defaults.keepalive.is_on = true;
    }

    /// Sets the sizes of the segments that new sockets send to other machines.
    pub(crate) fn cut_segments(&mut self, sizes: SegmentSizes) {
        self.defaults.segment_sizes = sizes;
    }

    fn next_id(&mut self) -> SocketId {
        self.next_id = self.next_id.wrapping_add(1);
        SocketId(self.next_id)
    }

    fn connection(&mut self, socket: SocketId) -> SyscallResult<&mut Connection> {
        match self.connections.get_mut(&socket) {
            Some(entry) => Ok(&mut entry.connection),
            None if self.listeners.contains_key(&socket) => Err(Errno::NotConnected.into()),
            None => Err(Errno::BadDescriptor.into()),
        }
    }

    /// Listens at an address. IP 0 means all addresses of the machine, and port 0 a free port.
    pub(crate) fn listen(&mut self, at: Address) -> SyscallResult<SocketId> {
        let at = self.free_address(at, true)?;
        let id = self.next_id();
        self.listening.insert(at, id);
        self.listeners.insert(id, Listener { at, options: self.defaults, waiting: VecDeque::new(), backlog: BACKLOG });
        Ok(id)
    }

    /// Sets how many connections may wait for a listener.
    pub(super) fn set_backlog(&mut self, listener: SocketId, backlog: usize) {
        self.listeners.entry(listener).and_modify(|listener| listener.backlog = backlog);
    }

    /// Begins to connect, from a free port unless `from` has one. [`Sockets::connected`] returns the result.
    pub(crate) fn dial(&mut self, from: Option<Address>, to: Address, now: Nanos) -> SyscallResult<SocketId> {
        let route = self.route(from.unwrap_or_default(), to)?;
        Ok(self.start(route, now))
    }

    /// Does the same from an address that [`Sockets::free_address`] has returned. Connections to others may have it too.
    pub(super) fn dial_bound(&mut self, from: Address, to: Address, now: Nanos) -> SyscallResult<SocketId> {
        let route = self.ends(from, to)?;
        if self.routes.contains_key(&route) {
            return Err(Errno::AddressNotAvailable.into());
        }
        Ok(self.start(route, now))
    }

    fn start(&mut self, route: Route, now: Nanos) -> SocketId {
        let id = self.next_id();
        let start = self.first_sequence(id);
        let is_local = self.is_own(route.other.ip);
        let connection = Connection::new(route, is_local, None, start, self.defaults, now);
        self.insert(id, connection, None);
        self.settle(id, now);
        id
    }

    /// Accepts a connection.
    pub(crate) fn accept(&mut self, listener: SocketId) -> SyscallResult<SocketId> {
        let Some(listener) = self.listeners.get_mut(&listener) else {
            self.connection(listener)?;
            return Err(Errno::Invalid.into());
        };
        let socket = listener.waiting.pop_front().ok_or(Errno::Again)?;
        assert!(
            self.connections.contains_key(&socket),
            "a connection is kept until the program has accepted and closed it"
        );
        Ok(socket)
    }

    /// Returns the result of [`Sockets::dial`]: `Again` while there is none, or the reason why it failed.
    pub(crate) fn connected(&mut self, socket: SocketId) -> SyscallResult {
        self.connection(socket)?.connected()
    }

    /// Returns the addresses of both ends: this one, and the other one. A listener has no other end.
    pub(crate) fn addresses(&self, socket: SocketId) -> SyscallResult<[Address; 2]> {
        let route = self.connections.get(&socket).map(|entry| entry.connection.route);
        let listener = || self.listeners.get(&socket).map(|listener| Route { own: listener.at, ..Route::default() });
        let Route { own, other } = route.or_else(listener).ok_or(Errno::BadDescriptor)?;
        Ok([own, other])
    }

    /// Whether a socket is a connection that has begun, and has not ended.
    pub(super) fn is_open(&self, socket: SocketId) -> bool {
        self.connections.get(&socket).is_some_and(|entry| entry.connection.stage == Stage::Open)
    }

    /// Whether a read or an accept returns at once, with bytes, a connection, the end or an error.
    pub(crate) fn is_readable(&self, socket: SocketId) -> bool {
        match self.listeners.get(&socket) {
            Some(listener) => !listener.waiting.is_empty(),
            None => self.connections.get(&socket).is_none_or(|entry| entry.connection.is_readable()),
        }
    }

    /// Whether a connection gets no more bytes.
    pub(crate) fn has_hung_up(&self, socket: SocketId) -> bool {
        self.connections.get(&socket).is_some_and(|entry| entry.connection.has_hung_up())
    }

    /// Whether a write returns at once. A new connection becomes writable when [`Sockets::connected`] has a result.
    pub(crate) fn is_writable(&self, socket: SocketId) -> bool {
        self.connections.get(&socket).is_none_or(|entry| entry.connection.is_writable())
    }

    /// Takes up to `most` bytes that have arrived. None are left at the end of the stream.
    pub(crate) fn read(&mut self, socket: SocketId, most: usize, now: Nanos) -> SyscallResult<Vec<u8>> {
        let bytes = self.connection(socket)?.read(most, now);
        self.settle(socket, now);
        bytes
    }

    /// Does the same, and leaves the bytes there.
    pub(super) fn peek(&mut self, socket: SocketId, most: usize, now: Nanos) -> SyscallResult<Vec<u8>> {
        self.connection(socket)?.peek(most).map_or_else(|| self.read(socket, most, now), Ok)
    }

    /// Sends bytes. Returns how many of them fit.
    pub(crate) fn write(&mut self, socket: SocketId, bytes: &[u8], now: Nanos) -> SyscallResult<usize> {
        let count = self.connection(socket)?.write(bytes);
        self.settle(socket, now);
        count
    }

    /// Closes one or both directions of a connection.
    pub(crate) fn shut_down(&mut self, socket: SocketId, reading: bool, writing: bool, now: Nanos) -> SyscallResult {
        let done = self.connection(socket)?.shut_down(reading, writing);
        self.settle(socket, now);
        done
    }

    /// Changes a setting of a listener or a connection.
    pub(crate) fn set(&mut self, socket: SocketId, option: SocketOption) -> SyscallResult {
        if let Some(listener) = self.listeners.get_mut(&socket) {
            listener.options.set(option);
            return Ok(());
        }
        self.connection(socket)?.set(option);
        self.schedule(socket);
        self.changed.insert(socket);
        Ok(())
    }

    /// Closes a listener or a connection. What the program has written is still sent, as on Linux.
    pub(crate) fn close(&mut self, socket: SocketId, now: Nanos) {
        if let Some(listener) = self.listeners.remove(&socket) {
            self.listening.remove(&listener.at);
            self.freed.add(listener.at.port);
            self.changed.remove(&socket);
            let is_opening =
                |entry: &Entry| entry.listener == Some(socket) && entry.connection.stage == Stage::Answering;
            let opening: Vec<_> =
                self.connections.iter().filter(|(_, entry)| is_opening(entry)).map(|(id, _)| *id).collect();
            for id in listener.waiting.into_iter().chain(opening) {
                if let Some(entry) = self.connections.get_mut(&id) {
                    entry.connection.is_released = true;
                    entry.connection.abort();
                }
                self.settle(id, now);
            }
        } else if let Some(entry) = self.connections.get_mut(&socket) {
            entry.connection.close();
            self.settle(socket, now);
        }
    }

    /// Closes everything: the program has ended, and the machine goes on.
    pub(crate) fn close_all(&mut self, now: Nanos) {
        let held = self.connections.iter().filter(|(_, entry)| !entry.connection.is_released);
        let sockets: Vec<_> = self.listeners.keys().chain(held.map(|(id, _)| id)).copied().collect();
        for socket in sockets {
            self.close(socket, now);
        }
    }
}
