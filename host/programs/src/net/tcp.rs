//! The TCP of a machine, as a state machine: datagrams and calls of the program go in, datagrams come out.
//!
//! The network may lose, duplicate, reorder, delay and damage datagrams. TCP numbers, acknowledges and retransmits the
//! bytes, with the default settings of Linux. It has no clock of its own: each call says what time it is, in
//! nanoseconds of the machine's steady clock.
//!
//! This file has the tables of [`Sockets`], and the calls of the program. None of them waits: each fails with `EAGAIN`
//! instead. A call changes one connection, and then calls `propagate_change`. That updates the tables, and delivers
//! segments within this machine at once. Other segments leave at the end of the *turn*, when the program waits.
//!
//! Some things differ from Linux, so that a run needs few datagrams:
//!
//! - Segments have up to 64 KiB. Some seeds cut new data into smaller ones, but never a retransmission. The writes of
//!   one turn travel together.
//! - An acknowledgement waits up to 150 ms for data that it can travel with.
//! - Any segment from the other end postpones the next keepalive probe, also a probe of that end.
//! - There is no congestion control: only the buffers limit a sender. That of the receiver has 64 KiB and grows to
//!   6 MiB, that of the sender has 85 KiB and grows to 4 MiB.
//! - Between two sockets of the machine nothing takes time, and nothing is lost. So there are no timers.
//!
//! | file | contents |
//! |---|---|
//! | `segment` | the binary form of a datagram, and its description |
//! | `connection` | one end of a connection: what the program does, and what arrives |
//! | `connection/sending` | what it sends, and when |
//! | `time_wait` | a closed connection that still answers late segments |
//! | `options` | the settings of a socket |
//! | `outgoing`, `incoming` | the bytes of its two directions |
//! | `timers` | when it retransmits, and when it gives up |
//! | `ports` | which addresses and ports are free |
//! | `network` | delivers datagrams to their connection, sends their segments, and runs their timers |

mod connection;
mod incoming;
mod network;
mod options;
mod outgoing;
mod ports;
mod segment;
#[cfg(test)]
mod tests;
mod time_wait;
mod timers;

pub(crate) use super::ip::{Ip, LOCALHOST};
pub(crate) use options::SocketOption;
#[cfg(test)]
use segment::describe;

use crate::errno::{Errno, SyscallResult};
use crate::nanos::Nanos;
use crate::random::unusual::SegmentSizes;
use connection::{Connection, State};
use options::Options;
use raftbox_sim::stacks::StreamPosition;
use segment::Segment;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use time_wait::TimeWait;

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

/// An event in the life of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectionEvent {
    /// The other program accepts it. Only the end that dialled has this.
    Connected,
    /// It has failed.
    Failed(Errno),
}

/// An event of a connection with another machine. The run records it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) peer: Ip,
    /// The port of the end that was dialled.
    pub(crate) port: u16,
    pub(crate) event: ConnectionEvent,
}

/// Both ends of a connection. They identify the connection of an arriving segment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Route {
    local: Address,
    remote: Address,
}

/// A socket that accepts connections.
#[derive(Debug)]
struct Listener {
    address: Address,
    /// The options that its connections inherit.
    options: Options,
    /// The open connections that the program has not accepted.
    accept_queue: VecDeque<SocketId>,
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
    /// Whether it is in `Sockets::remote_to_flush` or `Sockets::local_to_flush`.
    needs_flush: bool,
}

/// All TCP sockets of a machine.
#[derive(Debug, Default)]
pub(crate) struct Sockets {
    own_ip: Ip,
    boot: u32,
    last_id: u32,
    next_port: u16,
    /// The ports of closed listeners, which some seeds hand out again at once.
    pub(crate) freed: super::freed::FreedPorts,
    /// The options of a new socket.
    defaults: Options,

    listeners: BTreeMap<SocketId, Listener>,
    listener_by_address: BTreeMap<Address, SocketId>,
    /// The connections that exist, or that the program has not closed.
    connections: BTreeMap<SocketId, Entry>,
    /// The connections that take datagrams.
    routes: BTreeMap<Route, SocketId>,

    /// The connections that were closed lately.
    time_waits: BTreeMap<Route, TimeWait>,
    /// The time at which each entry of `time_waits` expires, the earliest first.
    expiries: VecDeque<(Nanos, Route)>,
    /// The next timer of each connection that has one.
    timers: BTreeSet<(Nanos, SocketId)>,

    /// The connections that may have something to send to another machine.
    remote_to_flush: Vec<SocketId>,
    /// The connections that may have something to send to this machine.
    local_to_flush: Vec<SocketId>,
    /// Encoded segments to other machines, each with its destination.
    outbox: Vec<(Ip, Vec<u8>)>,
    /// Segments to this machine, with the addresses of their sender and receiver.
    loopback_queue: VecDeque<(Ip, Ip, Segment)>,

    /// The events that the machine has not recorded yet.
    changes: Vec<Change>,
    /// The sockets that may have become ready since the program last asked.
    pub(crate) maybe_ready: BTreeSet<SocketId>,
}

impl Sockets {
    /// Creates the sockets of a machine.
    ///
    /// Each `boot` has its own ports and sequence numbers. Connections of earlier boots are unknown, and get a reset.
    pub(crate) fn new(own_ip: Ip, boot: u32) -> Self {
        let mut sockets = Self { own_ip, boot, ..Self::default() };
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
        self.last_id = self.last_id.wrapping_add(1);
        SocketId(self.last_id)
    }

    fn connection(&mut self, socket: SocketId) -> SyscallResult<&mut Connection> {
        match self.connections.get_mut(&socket) {
            Some(entry) => Ok(&mut entry.connection),
            None if self.listeners.contains_key(&socket) => Err(Errno::NotConnected.into()),
            None => Err(Errno::BadDescriptor.into()),
        }
    }

    /// Listens at an address. IP 0 means all addresses of the machine, and port 0 a free port.
    pub(crate) fn listen(&mut self, requested: Address) -> SyscallResult<SocketId> {
        // A listener has `SO_REUSEADDR`, as in Go.
        let reuses_address = true;
        let address = self.address_to_bind(requested, reuses_address)?;

        let id = self.next_id();
        let listener = Listener { address, options: self.defaults, accept_queue: VecDeque::new(), backlog: BACKLOG };
        self.listener_by_address.insert(address, id);
        self.listeners.insert(id, listener);
        Ok(id)
    }

    pub(super) fn listening_addresses(&self) -> impl Iterator<Item = Address> {
        self.listener_by_address.keys().copied()
    }

    /// Sets how many connections may wait for a listener.
    pub(super) fn set_backlog(&mut self, listener: SocketId, backlog: usize) {
        self.listeners.entry(listener).and_modify(|listener| listener.backlog = backlog);
    }

    /// Begins to connect, from a free port unless `from` has one. [`Sockets::connected`] returns the result.
    pub(crate) fn dial(&mut self, from: Option<Address>, to: Address, now: Nanos) -> SyscallResult<SocketId> {
        let route = self.choose_route(from.unwrap_or_default(), to)?;
        Ok(self.start_handshake(route, now))
    }

    /// Begins to connect from an address that [`Sockets::address_to_bind`] has returned.
    ///
    /// Connections to other peers may have that address too.
    pub(super) fn dial_bound(&mut self, from: Address, to: Address, now: Nanos) -> SyscallResult<SocketId> {
        let route = self.resolve_wildcards(from, to)?;
        if self.routes.contains_key(&route) {
            return Err(Errno::AddressNotAvailable.into());
        }
        Ok(self.start_handshake(route, now))
    }

    fn start_handshake(&mut self, route: Route, now: Nanos) -> SocketId {
        let id = self.next_id();
        let first_sequence = self.first_sequence(id);
        let is_local = self.is_own(route.remote.ip);

        // This end dials, so it has received no SYN, and belongs to no listener.
        let connection = Connection::new(route, is_local, None, first_sequence, self.defaults, now);
        self.insert(id, connection, None);
        self.propagate_change(id, now);
        id
    }

    /// Takes the oldest open connection from the queue of a listener.
    pub(crate) fn accept(&mut self, listener: SocketId) -> SyscallResult<SocketId> {
        let Some(listener) = self.listeners.get_mut(&listener) else {
            let is_connection = self.connections.contains_key(&listener);
            let errno = if is_connection { Errno::Invalid } else { Errno::BadDescriptor };
            return Err(errno.into());
        };

        let socket = listener.accept_queue.pop_front().ok_or(Errno::Again)?;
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

    /// Returns the local and the remote address of a socket. The remote address of a listener is all zeros.
    pub(crate) fn addresses(&self, socket: SocketId) -> SyscallResult<[Address; 2]> {
        if let Some(entry) = self.connections.get(&socket) {
            let Route { local, remote } = entry.connection.route;
            return Ok([local, remote]);
        }
        let listener = self.listeners.get(&socket).ok_or(Errno::BadDescriptor)?;
        Ok([listener.address, Address::default()])
    }

    /// Whether a socket is a connection that has completed its handshake, and has not ended.
    pub(super) fn is_open(&self, socket: SocketId) -> bool {
        self.connections.get(&socket).is_some_and(|entry| entry.connection.state == State::Established)
    }

    /// Whether a read or an accept returns at once, with bytes, a connection, the end or an error.
    pub(crate) fn is_readable(&self, socket: SocketId) -> bool {
        match self.listeners.get(&socket) {
            Some(listener) => !listener.accept_queue.is_empty(),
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

    /// Takes up to `max_len` bytes that have arrived. At the end of the stream, it returns no bytes.
    pub(crate) fn read(&mut self, socket: SocketId, max_len: usize, now: Nanos) -> SyscallResult<Vec<u8>> {
        let result = self.connection(socket)?.read(max_len, now);
        self.propagate_change(socket, now);
        result
    }

    /// Reads with `MSG_PEEK`, which leaves the bytes in the buffer.
    pub(super) fn peek(&mut self, socket: SocketId, max_len: usize, now: Nanos) -> SyscallResult<Vec<u8>> {
        match self.connection(socket)?.peek(max_len) {
            Some(bytes) => Ok(bytes),
            // Without bytes, the result is that of a read: `EAGAIN`, the end of the stream, or an error.
            None => self.read(socket, max_len, now),
        }
    }

    /// Returns the place of the next byte that is written to a socket, if that is a connection.
    pub(super) fn write_position(&self, socket: SocketId) -> Option<StreamPosition> {
        Some(self.connections.get(&socket)?.connection.write_position())
    }

    /// Sends bytes. Returns how many of them fit.
    pub(crate) fn write(&mut self, socket: SocketId, bytes: &[u8], now: Nanos) -> SyscallResult<usize> {
        let result = self.connection(socket)?.write(bytes);
        self.propagate_change(socket, now);
        result
    }

    /// Closes one or both directions of a connection.
    pub(crate) fn shut_down(&mut self, socket: SocketId, reading: bool, writing: bool, now: Nanos) -> SyscallResult {
        let result = self.connection(socket)?.shut_down(reading, writing);
        self.propagate_change(socket, now);
        result
    }

    /// Changes a setting of a listener or a connection.
    pub(crate) fn set(&mut self, socket: SocketId, option: SocketOption) -> SyscallResult {
        if let Some(listener) = self.listeners.get_mut(&socket) {
            listener.options.set(option);
            return Ok(());
        }

        // An option can start a keepalive timer, or change the room in a buffer.
        self.connection(socket)?.set(option);
        self.update_timer(socket);
        self.maybe_ready.insert(socket);
        Ok(())
    }

    /// Closes a listener or a connection. As on Linux, the bytes that the program has written are still sent.
    pub(crate) fn close(&mut self, socket: SocketId, now: Nanos) {
        if let Some(listener) = self.listeners.remove(&socket) {
            self.close_listener(socket, listener, now);
        } else if let Some(entry) = self.connections.get_mut(&socket) {
            entry.connection.close();
            self.propagate_change(socket, now);
        }
    }

    /// Frees the port of a removed listener, and resets the connections that the program has not accepted.
    fn close_listener(&mut self, id: SocketId, listener: Listener, now: Nanos) {
        self.listener_by_address.remove(&listener.address);
        self.freed.add(listener.address.port);
        self.maybe_ready.remove(&id);

        // Connections in their handshake are not in the queue yet.
        let mut unaccepted = listener.accept_queue;
        for (socket, entry) in &self.connections {
            if entry.listener == Some(id) && entry.connection.state == State::SynReceived {
                unaccepted.push_back(*socket);
            }
        }

        for socket in unaccepted {
            if let Some(entry) = self.connections.get_mut(&socket) {
                // The program will never close it, so the tables can drop it as soon as it is over.
                entry.connection.is_orphan = true;
                entry.connection.abort();
            }
            self.propagate_change(socket, now);
        }
    }

    /// Closes the sockets that the program still has at its exit.
    pub(crate) fn close_all(&mut self, now: Nanos) {
        let unclosed = self.connections.iter().filter(|(_, entry)| !entry.connection.is_orphan);
        let mut sockets = Vec::from_iter(self.listeners.keys().copied());
        sockets.extend(unclosed.map(|(id, _)| *id));
        for socket in sockets {
            self.close(socket, now);
        }
    }
}
