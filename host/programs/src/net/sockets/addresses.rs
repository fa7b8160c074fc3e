//! Implements `bind`, `listen` and `connect` for the sockets that a program has created with Linux's `socket` call.
//!
//! Such a [`Socket`] begins without an address. These calls give it one, and create the underlying socket of `tcp` or
//! `udp` that does its work. Its [`State`] has the id of that one. A [`Name`] is an address as the program sees it, and
//! an [`Address`] has the IP address as one of the numbers in [`ip`].

use super::options::{IPV6_V6ONLY, SO_ACCEPTCONN, SO_REUSEADDR, SO_REUSEPORT};
use super::{Family, Kind, Name, Socket, State};
use crate::errno::{Errno, SyscallResult};
use crate::nanos::Nanos;
use crate::net::ip::{self, ANY, ANY_V4, ANY_V6, is_wildcard, localhost_of, overlap};
use crate::net::tcp::{Address, BACKLOG, SocketId};
use crate::net::{Network, Stack};

impl Socket {
    /// Returns the wildcard that covers all addresses that it can have.
    fn wildcard(&self) -> ip::Ip {
        match self.family {
            Family::Ip6 if self.is_on(IPV6_V6ONLY) => ANY_V6,
            Family::Ip6 => ANY,
            _ => ANY_V4,
        }
    }

    /// Converts a name. Fails with `if_unreachable` for an IP address that this socket cannot use.
    fn parse_name(&self, name: &Name, if_unreachable: Errno) -> SyscallResult<Address> {
        match name {
            Name::Ip(address) if address.is_ipv6() == (self.family == Family::Ip6) => {
                let ip =
                    ip::from_ip_addr(address.ip()).filter(|ip| overlap(*ip, self.wildcard())).ok_or(if_unreachable)?;
                Ok(Address { ip, port: address.port() })
            }
            _ => Err(Errno::WrongFamily.into()),
        }
    }
}

impl Stack {
    fn local_address(&self, socket: &Socket) -> Option<Address> {
        match socket.state {
            State::New | State::Unix(_) => None,
            State::Bound(address) => Some(address),
            State::Udp(udp) => self.udp.addresses(udp).ok().map(|[local, _]| local),
            state => self.tcp.addresses(state.tcp()?).ok().map(|[local, _]| local),
        }
    }

    /// Fails if another socket is bound to this address, and the two may not share it. Fails with `NotSupported` if
    /// Linux would spread the connections or datagrams over both.
    fn check_sharing(&self, socket: &Socket, address: Address) -> SyscallResult {
        if address.port == 0 {
            return Ok(());
        }

        let collides = |local: Address| local.port == address.port && overlap(local.ip, address.ip);
        for other in self.table.sockets.values() {
            if other.kind != socket.kind || !self.local_address(other).is_some_and(collides) {
                continue;
            }
            let both_have = |option| socket.is_on(option) && other.is_on(option);
            match other.state {
                State::Bound(_) if !both_have(SO_REUSEADDR) && !both_have(SO_REUSEPORT) => {
                    return Err(Errno::AddressInUse.into());
                }
                State::Listening(_) | State::Udp(_) if both_have(SO_REUSEPORT) => {
                    return Err(Errno::NotSupported.into());
                }
                State::Udp(_) if both_have(SO_REUSEADDR) => return Err(Errno::NotSupported.into()),
                _ => {}
            }
        }
        Ok(())
    }

    fn bind_ip(&mut self, id: SocketId, address: Address) -> SyscallResult<State> {
        let socket = self.socket(id)?.clone();
        self.check_sharing(&socket, address)?;
        let state = match socket.kind {
            Kind::Datagram => State::Udp(self.udp.open(address)?),
            _ => State::Bound(
                self.tcp.address_to_bind(address, socket.is_on(SO_REUSEADDR) || socket.is_on(SO_REUSEPORT))?,
            ),
        };
        self.socket(id)?.state = state;
        Ok(state)
    }

    /// Whether a socket has an address.
    pub(crate) fn is_bound(&mut self, id: SocketId) -> SyscallResult<bool> {
        Ok(match self.socket(id)?.state {
            State::Unix(unix) => !self.table.unix.end(unix).name.is_empty(),
            state => state != State::New,
        })
    }

    /// Gives an address to a socket that has none.
    pub(crate) fn bind(&mut self, id: SocketId, name: Name) -> SyscallResult {
        let socket = self.socket(id)?;
        match (socket.state, name) {
            (State::Unix(unix), Name::Unix(path)) => self.table.unix.bind(unix, path),
            (State::New, name) => {
                let address = socket.parse_name(&name, Errno::AddressNotAvailable)?;
                // `::` covers IPv4 too, unless the socket has `IPV6_V6ONLY`.
                let ip = if address.ip == ANY_V6 { socket.wildcard() } else { address.ip };
                self.bind_ip(id, Address { ip, ..address }).map(drop)
            }
            _ => Err(Errno::Invalid.into()),
        }
    }

    /// Binds a socket to a free port, unless it has an address. Returns its state.
    fn ensure_bound(&mut self, id: SocketId) -> SyscallResult<State> {
        let socket = self.socket(id)?;
        let state = socket.state;
        let ip = socket.wildcard();
        if state == State::New { self.bind_ip(id, Address { ip, port: 0 }) } else { Ok(state) }
    }

    pub(super) fn bound_udp(&mut self, id: SocketId) -> SyscallResult<SocketId> {
        let State::Udp(udp) = self.ensure_bound(id)? else { unreachable!("only a socket of UDP is asked") };
        Ok(udp)
    }

    /// Returns the address that a socket reaches with a name. A wildcard stands for the machine itself.
    pub(super) fn destination(&mut self, id: SocketId, name: &Name) -> SyscallResult<Address> {
        let to = self.socket(id)?.parse_name(name, Errno::NetworkUnreachable)?;
        match self.local_address(&self.table.sockets[&id]) {
            Some(local) if local.ip != ANY && ip::wildcard_of(local.ip) != ip::wildcard_of(to.ip) => {
                Err(Errno::NetworkUnreachable.into())
            }
            _ if is_wildcard(to.ip) => Ok(Address { ip: localhost_of(to.ip), ..to }),
            _ => Ok(to),
        }
    }

    /// Gives a socket its underlying TCP socket.
    fn attach(&mut self, id: SocketId, state: State) -> SyscallResult {
        self.socket(id)?.state = state;
        if let Some(tcp) = state.tcp() {
            self.table.owners.insert(tcp, id);
        }
        self.apply_options(id)
    }

    /// Implements `listen`. A socket without an address gets a free port first.
    pub(crate) fn begin_listening(&mut self, id: SocketId, backlog: usize) -> SyscallResult {
        if self.socket(id)?.kind == Kind::Datagram {
            return Err(Errno::WrongOperation.into());
        }

        let backlog = backlog.min(BACKLOG);
        match self.ensure_bound(id)? {
            State::Unix(unix) => self.table.unix.listen(unix, backlog)?,
            State::Listening(tcp) => self.tcp.set_backlog(tcp, backlog),
            State::Bound(address) => {
                let tcp = self.tcp.listen(address)?;
                self.tcp.set_backlog(tcp, backlog);
                self.attach(id, State::Listening(tcp))?;
            }
            _ => return Err(Errno::Invalid.into()),
        }
        self.socket(id)?.options.insert(SO_ACCEPTCONN, 1_u32.to_le_bytes().into());
        Ok(())
    }

    /// Connects a socket. For TCP the first call fails with `InProgress`, and a later one has the result.
    pub(crate) fn connect(&mut self, id: SocketId, name: &Name, now: Nanos) -> SyscallResult {
        let Socket { state, kind, .. } = *self.socket(id)?;
        let tcp = match (state, name) {
            (State::Unix(unix), Name::Unix(path)) => return self.table.unix.connect(unix, path),
            (State::Unix(_), _) => return Err(Errno::Invalid.into()),
            (State::Connected(_) | State::Listening(_), _) => return Err(Errno::IsConnected.into()),
            // A repeated call asks for the result of the handshake.
            (State::Connecting(_), _) => {
                self.take_failure(id, now)?;
                let is_open = self.socket(id)?.state != state;
                return if is_open { Ok(()) } else { Err(Errno::Already.into()) };
            }
            _ if kind == Kind::Datagram => {
                let to = self.destination(id, name)?;
                let udp = self.bound_udp(id)?;
                return self.udp.connect(udp, to);
            }
            (State::Bound(from), _) => {
                let to = self.destination(id, name)?;
                self.check_reach(to)?;
                self.tcp.dial_bound(from, to, now)?
            }
            _ => {
                let to = self.destination(id, name)?;
                self.dial(Address::default(), to, now)?
            }
        };

        self.attach(id, State::Connecting(tcp))?;
        Err(Errno::InProgress.into())
    }

    /// Takes the pending error of a socket, as `SO_ERROR` does. After a failed `connect`, the socket can try again.
    pub(super) fn take_failure(&mut self, id: SocketId, now: Nanos) -> SyscallResult {
        match self.socket(id)?.state {
            State::New | State::Bound(_) | State::Listening(_) => Ok(()),
            State::Connected(tcp) => self.tcp.connected(tcp),
            State::Udp(udp) => self.udp.take_failure(udp),
            State::Unix(unix) => match self.table.unix.end(unix).failure.take() {
                Some(errno) => Err(errno.into()),
                None => Ok(()),
            },
            State::Connecting(tcp) => {
                let result = self.tcp.connected(tcp);
                if result == Err(Errno::Again.into()) {
                    return Ok(());
                }
                if result.is_ok() {
                    self.socket(id)?.state = State::Connected(tcp);
                } else {
                    self.socket(id)?.state = State::New;
                    self.close_underlying(State::Connecting(tcp), now);
                }
                result
            }
        }
    }
}
