//! Implements `bind`, `listen` and `connect` for the sockets of Linux.

use super::options::{IPV6_ONLY, LISTENS, REUSES_ADDRESS, REUSES_PORT};
use super::{Family, Kind, Name, Socket, State};
use crate::errno::{Errno, SyscallResult};
use crate::nanos::Nanos;
use crate::net::ip::{self, ALL_4, ALL_6, is_wildcard, localhost_of, overlap};
use crate::net::tcp::{Address, BACKLOG, SocketId};
use crate::net::{Network, Stack};

impl Socket {
    /// Returns the wildcard that covers all addresses that it can have.
    fn wildcard(&self) -> ip::Ip {
        match self.family {
            Family::Ip6 if self.is_on(IPV6_ONLY) => ALL_6,
            Family::Ip6 => 0,
            _ => ALL_4,
        }
    }

    /// Returns an address as a number. `otherwise` is the error if no machine has it.
    fn address(&self, name: &Name, otherwise: Errno) -> SyscallResult<Address> {
        match name {
            Name::Ip(at) if at.is_ipv6() == (self.family == Family::Ip6) => {
                let ip = ip::number(at.ip()).filter(|ip| overlap(*ip, self.wildcard())).ok_or(otherwise)?;
                Ok(Address { ip, port: at.port() })
            }
            _ => Err(Errno::WrongFamily.into()),
        }
    }
}

impl Stack {
    fn own_address(&self, socket: &Socket) -> Option<Address> {
        match socket.state {
            State::New | State::Unix(_) => None,
            State::Bound(at) => Some(at),
            State::Udp(udp) => self.udp.addresses(udp).ok().map(|[own, _]| own),
            state => self.tcp.addresses(state.tcp()?).ok().map(|[own, _]| own),
        }
    }

    /// Fails if another socket has an address, and the two may not share it. Fails with `NotSupported` if Linux would spread the
    /// connections or datagrams over both.
    fn check_sharing(&self, socket: &Socket, at: Address) -> SyscallResult {
        let has_it = |own: Address| own.port == at.port && overlap(own.ip, at.ip);
        let others = self.table.sockets.values().filter(|other| at.port != 0 && other.kind == socket.kind);
        for other in others.filter(|other| self.own_address(other).is_some_and(has_it)) {
            let both = |option| socket.is_on(option) && other.is_on(option);
            match other.state {
                State::Bound(_) if !both(REUSES_ADDRESS) && !both(REUSES_PORT) => {
                    return Err(Errno::AddressInUse.into());
                }
                State::Listening(_) | State::Udp(_) if both(REUSES_PORT) => return Err(Errno::NotSupported.into()),
                State::Udp(_) if both(REUSES_ADDRESS) => return Err(Errno::NotSupported.into()),
                _ => {}
            }
        }
        Ok(())
    }

    fn bind_ip(&mut self, id: SocketId, at: Address) -> SyscallResult<State> {
        let socket = self.socket(id)?.clone();
        self.check_sharing(&socket, at)?;
        let state = match socket.kind {
            Kind::Datagram => State::Udp(self.udp.open(at)?),
            _ => State::Bound(self.tcp.address_to_bind(at, socket.is_on(REUSES_ADDRESS) || socket.is_on(REUSES_PORT))?),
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
                let at = socket.address(&name, Errno::AddressNotAvailable)?;
                let ip = if at.ip == ALL_6 { socket.wildcard() } else { at.ip };
                self.bind_ip(id, Address { ip, ..at }).map(drop)
            }
            _ => Err(Errno::Invalid.into()),
        }
    }

    /// Returns the state of a socket, after it has got a free port if it had none.
    fn bound(&mut self, id: SocketId) -> SyscallResult<State> {
        let socket = self.socket(id)?;
        let (state, ip) = (socket.state, socket.wildcard());
        if state == State::New { self.bind_ip(id, Address { ip, port: 0 }) } else { Ok(state) }
    }

    pub(super) fn bound_udp(&mut self, id: SocketId) -> SyscallResult<SocketId> {
        let State::Udp(udp) = self.bound(id)? else { unreachable!("only a socket of UDP is asked") };
        Ok(udp)
    }

    /// Returns the address that a socket reaches with a name. A wildcard stands for the machine itself.
    pub(super) fn destination(&mut self, id: SocketId, name: &Name) -> SyscallResult<Address> {
        let to = self.socket(id)?.address(name, Errno::NetworkUnreachable)?;
        match self.own_address(&self.table.sockets[&id]) {
            Some(own) if own.ip != 0 && ip::wildcard_of(own.ip) != ip::wildcard_of(to.ip) => {
                Err(Errno::NetworkUnreachable.into())
            }
            _ if is_wildcard(to.ip) => Ok(Address { ip: localhost_of(to.ip), ..to }),
            _ => Ok(to),
        }
    }

    /// Gives a socket the one of TCP that does its work from now on.
    fn attach(&mut self, id: SocketId, state: State) -> SyscallResult {
        self.socket(id)?.state = state;
        self.table.owners.extend(state.tcp().map(|tcp| (tcp, id)));
        self.apply_options(id)
    }

    pub(crate) fn begin_listening(&mut self, id: SocketId, backlog: usize) -> SyscallResult {
        if self.socket(id)?.kind == Kind::Datagram {
            return Err(Errno::WrongOperation.into());
        }
        let backlog = backlog.min(BACKLOG);
        match self.bound(id)? {
            State::Unix(unix) => self.table.unix.listen(unix, backlog)?,
            State::Listening(tcp) => self.tcp.set_backlog(tcp, backlog),
            State::Bound(at) => {
                let tcp = self.tcp.listen(at)?;
                self.tcp.set_backlog(tcp, backlog);
                self.attach(id, State::Listening(tcp))?;
            }
            _ => return Err(Errno::Invalid.into()),
        }
        self.socket(id)?.options.insert(LISTENS, 1_u32.to_le_bytes().into());
        Ok(())
    }

    /// Connects a socket. For TCP the first call fails with `InProgress`, and a later one has the result.
    pub(crate) fn connect(&mut self, id: SocketId, name: &Name, now: Nanos) -> SyscallResult {
        let Socket { state, kind, .. } = *self.socket(id)?;
        let tcp = match (state, name) {
            (State::Unix(unix), Name::Unix(path)) => return self.table.unix.connect(unix, path),
            (State::Unix(_), _) => return Err(Errno::Invalid.into()),
            (State::Connected(_) | State::Listening(_), _) => return Err(Errno::IsConnected.into()),
            (State::Dialling(_), _) => {
                self.take_failure(id, now)?;
                let is_open = self.socket(id)?.state != state;
                return if is_open { Ok(()) } else { Err(Errno::Already.into()) };
            }
            _ if kind == Kind::Datagram => {
                let (to, udp) = (self.destination(id, name)?, self.bound_udp(id)?);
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
        self.attach(id, State::Dialling(tcp))?;
        Err(Errno::InProgress.into())
    }

    /// Fails with the error that the program has not heard of. After a failed `connect`, the socket can try again.
    pub(super) fn take_failure(&mut self, id: SocketId, now: Nanos) -> SyscallResult {
        match self.socket(id)?.state {
            State::New | State::Bound(_) | State::Listening(_) => Ok(()),
            State::Connected(tcp) => self.tcp.connected(tcp),
            State::Udp(udp) => self.udp.take_failure(udp),
            State::Unix(unix) => self.table.unix.end(unix).failure.take().map_or(Ok(()), |errno| Err(errno.into())),
            State::Dialling(tcp) => {
                let result = self.tcp.connected(tcp);
                if result == Err(Errno::Again.into()) {
                    return Ok(());
                }
                self.socket(id)?.state = if result.is_ok() { State::Connected(tcp) } else { State::New };
                result.inspect_err(|_| self.end(State::Dialling(tcp), now))
            }
        }
    }
}
