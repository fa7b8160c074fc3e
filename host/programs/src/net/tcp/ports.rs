//! Chooses the local address and port of a machine's TCP sockets, for `bind` and `connect`.
//!
//! The rules are those of Linux. IP 0 is the wildcard for all addresses of the machine, and port 0 asks for a free
//! port. Those ports are handed out in order, from a start that differs in each boot. A port is in use by a listener,
//! by a connection, and for a minute by a closed connection. A [`Route`] is the addresses of a connection's two ends.

use super::{Address, Ip, LOCALHOST, Route, SocketId, Sockets};
use crate::errno::{Errno, SyscallResult};
use crate::net::freed::EPHEMERAL_PORTS;
use crate::net::ip::{ANY, is_loopback, is_wildcard, localhost_of, overlap};
use std::ops::RangeInclusive;

/// Spreads the bits of a number (the finaliser of SplitMix64).
pub(super) fn mix(value: u64) -> u64 {
    let mut z = value.wrapping_add(0x9e37_79b9_7f4a_7c15);
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

/// Returns all routes from a port.
fn routes_from(port: u16) -> RangeInclusive<Route> {
    let first = Route { local: Address { port, ip: Ip::MIN }, remote: Address::default() };
    let last = Route { local: Address { port, ip: Ip::MAX }, remote: Address { port: u16::MAX, ip: Ip::MAX } };
    first..=last
}

impl Sockets {
    /// Whether an address is one of this machine.
    pub(super) fn is_own(&self, ip: Ip) -> bool {
        ip == self.own_ip || is_loopback(ip)
    }

    /// Returns the first sequence number of a connection. Each connection of each boot has its own, so that datagrams
    /// of an earlier connection between the same ports do not fit.
    pub(super) fn first_sequence(&self, id: SocketId) -> u64 {
        mix(mix(u64::from(self.own_ip) << 32 | u64::from(self.boot)).wrapping_add(id.0.into()))
    }

    /// Each boot begins with another port. Otherwise a new connection could meet one that the other machine still has.
    pub(super) fn choose_first_port(&mut self) {
        let step = mix(self.boot.into()) % EPHEMERAL_PORTS.len() as u64;
        self.next_port = EPHEMERAL_PORTS.start() + u16::try_from(step).unwrap_or_default();
    }

    fn is_port_free(&self, port: u16) -> bool {
        !self.is_used(Address { port, ip: ANY }, false)
    }

    fn free_port(&mut self) -> Option<u16> {
        for _ in EPHEMERAL_PORTS {
            let port = self.next_port;
            self.next_port = if port == *EPHEMERAL_PORTS.end() { *EPHEMERAL_PORTS.start() } else { port + 1 };
            if self.is_port_free(port) {
                return Some(port);
            }
        }
        None
    }

    /// Returns a free port. In some seeds, that is the one which a listener has just closed.
    fn port_to_bind(&mut self) -> Option<u16> {
        match self.freed.take() {
            Some(port) if self.is_port_free(port) => Some(port),
            _ => self.free_port(),
        }
    }

    /// Whether an address is in use.
    ///
    /// With `SO_REUSEADDR`, accepted connections do not count. Go sets that option for listeners, and they pass it on
    /// to the connections that they accept.
    fn is_used(&self, address: Address, reuses_address: bool) -> bool {
        let same_port = Address { ip: Ip::MIN, ..address }..=Address { ip: Ip::MAX, ..address };
        if self.listener_by_address.range(same_port).any(|(listener, _)| overlap(listener.ip, address.ip)) {
            return true;
        }

        let conflicts =
            |route: &Route, is_outgoing: bool| overlap(route.local.ip, address.ip) && (is_outgoing || !reuses_address);
        let is_outgoing = |id: &SocketId| self.connections.get(id).is_some_and(|entry| entry.connection.is_outgoing);
        self.routes.range(routes_from(address.port)).any(|(route, id)| conflicts(route, is_outgoing(id)))
            || self.time_waits.range(routes_from(address.port)).any(|(route, wait)| conflicts(route, wait.is_outgoing))
    }

    /// Returns the address for a new socket, with its port. `reuses_address` is its `SO_REUSEADDR`.
    pub(crate) fn address_to_bind(&mut self, address: Address, reuses_address: bool) -> SyscallResult<Address> {
        if address.ip != ANY && !self.is_own(address.ip) {
            return Err(Errno::AddressNotAvailable.into());
        }
        let port = if address.port == 0 { self.port_to_bind().ok_or(Errno::AddressInUse)? } else { address.port };
        let address = Address { port, ..address };
        if self.is_used(address, reuses_address) { Err(Errno::AddressInUse.into()) } else { Ok(address) }
    }

    /// Returns both ends of a new connection, with an address in place of each wildcard.
    pub(super) fn resolve_wildcards(&self, from: Address, to: Address) -> SyscallResult<Route> {
        if from.ip != ANY && !self.is_own(from.ip) {
            return Err(Errno::AddressNotAvailable.into());
        }
        let remote = if to.ip == ANY { Address { ip: LOCALHOST, ..to } } else { to };
        let ip = match from.ip {
            ip if is_wildcard(ip) && is_loopback(remote.ip) => localhost_of(remote.ip),
            ip if is_wildcard(ip) => self.own_ip,
            ip if is_loopback(ip) && !self.is_own(remote.ip) => return Err(Errno::Invalid.into()),
            ip => ip,
        };
        Ok(Route { local: Address { ip, ..from }, remote })
    }

    /// Returns the route of a new connection. `from` has the address and the port that the program wants, or 0.
    pub(super) fn choose_route(&mut self, from: Address, to: Address) -> SyscallResult<Route> {
        let Route { local: Address { ip, .. }, remote } = self.resolve_wildcards(from, to)?;
        if from.port != 0 && self.is_used(from, false) {
            return Err(Errno::AddressInUse.into());
        }
        let port = match from.port {
            // A connection from the port that it dials would reach itself.
            0 => match self.free_port().filter(|port| *port != remote.port) {
                None => self.free_port().ok_or(Errno::AddressNotAvailable)?,
                Some(port) => port,
            },
            port => port,
        };
        Ok(Route { local: Address { port, ip }, remote })
    }
}
