//! The network stack of a machine: TCP, UDP and Unix sockets. The system calls reach it through [`Network`].
//!
//! In a cluster, the simulator carries its datagrams to other machines. A test reaches only its own machine. A
//! [`SocketId`] belongs to one of three tables, and its highest bits say to which:
//!
//! | module | sockets |
//! |---|---|
//! | `tcp` | listeners and connections, each created in one step |
//! | `udp` | bound UDP sockets |
//! | `sockets` | those from Linux's `socket` call. Each wraps one of the above, or a socket of `unix` |
//!
//! `ip` has the addresses of a machine, and `freed` the reuse of ports.

mod freed;
mod ip;
pub(crate) mod sockets;
pub(crate) mod tcp;
pub(crate) mod udp;
mod unix;

use crate::clock::Clock;
use crate::errno::{Errno, SyscallResult};
use crate::nanos::Nanos;
use ip::is_loopback;
use raftbox_event::NodeId;
use sockets::Table;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use tcp::{Address, Ip, LOCALHOST, SocketId, SocketOption, Sockets};
use udp::Udp;

/// A machine of a cluster.
#[derive(Clone, Copy, Debug)]
pub struct Host {
    /// Its id in the events of the run.
    pub node: NodeId,
    /// Its IPv4 address.
    pub ip: Ip,
}

/// The sockets of a machine.
pub(crate) trait Network {
    /// Listens at an address. Port 0 means a free one.
    fn listen(&mut self, address: Address) -> SyscallResult<SocketId>;
    /// Connects to an address, from a free port unless `from` has one. The answer comes later.
    fn dial(&mut self, from: Address, to: Address, now: Nanos) -> SyscallResult<SocketId>;
    /// Returns the result of `dial`.
    fn connected(&mut self, socket: SocketId) -> SyscallResult;
    /// Accepts a connection.
    fn accept(&mut self, listener: SocketId) -> SyscallResult<SocketId>;
    /// Returns the address of one end.
    fn address(&mut self, socket: SocketId, is_remote: bool) -> SyscallResult<Address>;
    /// Whether a read or a write returns at once.
    fn is_ready(&self, socket: SocketId, writes: bool) -> bool;
    /// Whether a socket carries a stream of bytes. Other sockets send each write as one message.
    fn is_stream(&mut self, _socket: SocketId) -> bool {
        true
    }
    /// Takes up to `max_len` bytes that have arrived.
    fn receive(&mut self, socket: SocketId, max_len: usize, now: Nanos) -> SyscallResult<Vec<u8>>;
    /// Sends bytes, as far as there is room.
    fn send(&mut self, socket: SocketId, bytes: &[u8], clock: &mut Clock) -> SyscallResult<usize>;
    /// Ends one direction, or both.
    fn shut_down(&mut self, socket: SocketId, reads: bool, writes: bool, now: Nanos) -> SyscallResult;
    /// Closes a listener or a connection.
    fn close(&mut self, socket: SocketId, now: Nanos);
    /// Sets an option of a connection. `net/tcp/options.rs` has the numbers.
    fn set_option(&mut self, _socket: SocketId, _option: u32, _value: u64) -> SyscallResult {
        Err(Errno::NotSupported.into())
    }
    /// Returns the TCP sockets that may have become ready since the last call.
    fn take_changed(&mut self) -> BTreeSet<SocketId> {
        BTreeSet::new()
    }
    /// Returns the sockets for the system calls of Linux.
    fn stack(&mut self) -> SyscallResult<&mut Stack> {
        Err(Errno::NotSupported.into())
    }
    /// Returns the UDP sockets.
    fn udp(&mut self) -> SyscallResult<&mut Udp> {
        Err(Errno::NotSupported.into())
    }
}

/// The TCP and the UDP of a machine, and the sockets of Linux above them.
pub(crate) struct Stack {
    own_ip: Ip,
    pub(crate) tcp: Sockets,
    pub(crate) udp: Udp,
    table: Table,
}

impl Stack {
    /// Creates the sockets of a machine with an address, in one of its boots.
    pub(crate) fn new(own_ip: Ip, boot: u32) -> Self {
        Self { own_ip, tcp: Sockets::new(own_ip, boot), udp: Udp::new(own_ip), table: Table::default() }
    }

    /// Returns the addresses at which the machine accepts TCP connections, by their ports.
    pub(crate) fn listeners(&self) -> Vec<SocketAddr> {
        let to_socket_addr = |Address { ip, port }| SocketAddr::new(ip::to_ip_addr(ip, ip == ip::LOCALHOST_V6), port);
        let mut addresses = Vec::from_iter(self.tcp.listening_addresses().map(to_socket_addr));
        addresses.sort_by_key(SocketAddr::port);
        addresses.dedup();
        addresses
    }

    /// Fails if a machine without a cluster wants to reach another one.
    fn check_reach(&self, to: Address) -> SyscallResult {
        if self.own_ip == LOCALHOST && to.ip != 0 && !is_loopback(to.ip) {
            Err(Errno::Unreachable.into())
        } else {
            Ok(())
        }
    }

    /// Closes all sockets at the exit of the program. The machine stays up, and finishes their connections.
    pub(crate) fn close_all(&mut self, now: Nanos) {
        self.tcp.close_all(now);
        self.udp.close_all();
        self.table = Table::default();
    }
}

/// Decodes an option. The numbers are raftbox's own, and its patched libraries of Go and Rust use them. Times are in
/// nanoseconds.
fn socket_option(option: u32, value: u64) -> Option<SocketOption> {
    let as_usize = || usize::try_from(value).unwrap_or(usize::MAX);
    let as_u32 = || u32::try_from(value).unwrap_or(u32::MAX);
    Some(match option {
        1 => SocketOption::Keepalive(value != 0),
        2 => SocketOption::KeepaliveIdle(Nanos::new(value)),
        3 => SocketOption::KeepaliveInterval(Nanos::new(value)),
        4 => SocketOption::KeepaliveCount(as_u32()),
        // 0 is the default, and other values are one more than the number of seconds.
        5 => SocketOption::Linger(as_u32().checked_sub(1)),
        6 => SocketOption::NoDelay(value != 0),
        7 => SocketOption::ReadBuffer(as_usize()),
        8 => SocketOption::WriteBuffer(as_usize()),
        9 => SocketOption::UserTimeout(Nanos::new(value)),
        10 => SocketOption::RefusesConnections(value != 0),
        _ => return None,
    })
}

impl Network for Stack {
    fn listen(&mut self, address: Address) -> SyscallResult<SocketId> {
        self.tcp.listen(address)
    }

    fn dial(&mut self, from: Address, to: Address, now: Nanos) -> SyscallResult<SocketId> {
        self.check_reach(to)?;
        self.tcp.dial(Some(from), to, now)
    }

    fn connected(&mut self, socket: SocketId) -> SyscallResult {
        self.tcp.connected(socket)
    }

    fn accept(&mut self, listener: SocketId) -> SyscallResult<SocketId> {
        self.tcp.accept(listener)
    }

    fn address(&mut self, socket: SocketId, is_remote: bool) -> SyscallResult<Address> {
        let [local, remote] =
            if Udp::owns(socket) { self.udp.addresses(socket)? } else { self.tcp.addresses(socket)? };
        Ok(if is_remote { remote } else { local })
    }

    fn is_ready(&self, socket: SocketId, writes: bool) -> bool {
        if Table::owns(socket) {
            self.is_socket_ready(socket, writes)
        } else if Udp::owns(socket) {
            writes || self.udp.is_readable(socket)
        } else if writes {
            self.tcp.is_writable(socket)
        } else {
            self.tcp.is_readable(socket)
        }
    }

    fn is_stream(&mut self, socket: SocketId) -> bool {
        if Table::owns(socket) {
            self.socket(socket).is_ok_and(|socket| socket.is_stream())
        } else {
            !Udp::owns(socket)
        }
    }

    fn receive(&mut self, socket: SocketId, max_len: usize, now: Nanos) -> SyscallResult<Vec<u8>> {
        if Table::owns(socket) {
            return Ok(self.receive_from(socket, max_len, false, now)?.1);
        }
        if Udp::owns(socket) { Ok(self.udp.read(socket, max_len)?.1) } else { self.tcp.read(socket, max_len, now) }
    }

    fn send(&mut self, socket: SocketId, bytes: &[u8], clock: &mut Clock) -> SyscallResult<usize> {
        if Table::owns(socket) {
            return self.send_to(socket, None, bytes, None, clock);
        }
        if Udp::owns(socket) { self.udp.write(socket, None, bytes) } else { self.tcp.write(socket, bytes, clock.now) }
    }

    fn shut_down(&mut self, socket: SocketId, reads: bool, writes: bool, now: Nanos) -> SyscallResult {
        self.tcp.shut_down(socket, reads, writes, now)
    }

    fn close(&mut self, socket: SocketId, now: Nanos) {
        if Table::owns(socket) {
            return self.release(socket, now);
        }
        if Udp::owns(socket) { self.udp.close(socket) } else { self.tcp.close(socket, now) }
    }

    fn set_option(&mut self, socket: SocketId, option: u32, value: u64) -> SyscallResult {
        let option = socket_option(option, value).ok_or(Errno::NotSupported)?;
        if Udp::owns(socket) { Ok(()) } else { self.tcp.set(socket, option) }
    }

    fn take_changed(&mut self) -> BTreeSet<SocketId> {
        self.table.owners_of(std::mem::take(&mut self.tcp.maybe_ready))
    }

    fn stack(&mut self) -> SyscallResult<&mut Stack> {
        Ok(self)
    }

    fn udp(&mut self) -> SyscallResult<&mut Udp> {
        Ok(&mut self.udp)
    }
}
