//! Which addresses a machine has, and which of its ports are free.

use super::{Address, Ip, LOCALHOST, Route, SocketId, Sockets};
use crate::errno::{Errno, SyscallResult};
use crate::net::freed::EPHEMERAL_PORTS;
use crate::net::ip::{is_loopback, is_wildcard, localhost_of, overlap};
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
    let last = Address { port: u16::MAX, ip: Ip::MAX };
    Route { local: Address { port, ip: 0 }, remote: Address::default() }..=Route {
        local: Address { port, ..last },
        remote: last,
    }
}

impl Sockets {
    /// Whether an address is one of this machine.
    pub(super) fn is_own(&self, ip: Ip) -> bool {
        ip == self.own_ip || is_loopback(ip)
    }

    /// Returns the first sequence number of a connection. Each connection of each boot has its own, so that datagrams of an
    /// earlier connection between the same ports do not fit.
    pub(super) fn first_sequence(&self, id: SocketId) -> u64 {
        mix(mix(u64::from(self.own_ip) << 32 | u64::from(self.boot)).wrapping_add(id.0.into()))
    }

    /// Each boot begins with another port. Otherwise a new connection could meet one that the other machine still has.
    pub(super) fn choose_first_port(&mut self) {
        let step = mix(self.boot.into()) % EPHEMERAL_PORTS.len() as u64;
        self.next_port = EPHEMERAL_PORTS.start() + u16::try_from(step).unwrap_or_default();
    }

    fn free_port(&mut self) -> Option<u16> {
        for _ in EPHEMERAL_PORTS {
            let port = self.next_port;
            self.next_port = if port == *EPHEMERAL_PORTS.end() { *EPHEMERAL_PORTS.start() } else { port + 1 };
            if !self.is_used(Address { port, ip: 0 }, false) {
                return Some(port);
            }
        }
        None
    }

    fn port_to_bind(&mut self) -> Option<u16> {
        match self.freed.take() {
            Some(port) if !self.is_used(Address { port, ip: 0 }, false) => Some(port),
            _ => self.free_port(),
        }
    }

    /// Whether an address is in use. With `listens` (`SO_REUSEADDR`), only listeners and connections that were dialled from there count.
    /// Go sets that option for listeners, and they pass it on to the connections that they accept.
    fn is_used(&self, at: Address, listens: bool) -> bool {
        let all = Address { ip: 0, ..at }..=Address { ip: Ip::MAX, ..at };
        let matters = |route: &Route, is_dialled: bool| overlap(route.local.ip, at.ip) && (is_dialled || !listens);
        let dialled = |id: &SocketId| self.connections.get(id).is_some_and(|entry| entry.connection.is_dialled);
        self.listener_by_address.range(all).any(|(other, _)| overlap(other.ip, at.ip))
            || self.routes.range(routes_from(at.port)).any(|(route, id)| matters(route, dialled(id)))
            || self.remnants.range(routes_from(at.port)).any(|(route, remnant)| matters(route, remnant.is_dialled))
    }

    /// Returns the address for a new socket, with its port. `reuses` tells whether it has `SO_REUSEADDR`.
    pub(crate) fn address_to_bind(&mut self, at: Address, reuses: bool) -> SyscallResult<Address> {
        if at.ip != 0 && !self.is_own(at.ip) {
            return Err(Errno::AddressNotAvailable.into());
        }
        let port = if at.port == 0 { self.port_to_bind().ok_or(Errno::AddressInUse)? } else { at.port };
        let at = Address { port, ..at };
        if self.is_used(at, reuses) { Err(Errno::AddressInUse.into()) } else { Ok(at) }
    }

    /// Returns both ends of a new connection, with an address in place of each wildcard.
    pub(super) fn resolve_wildcards(&self, from: Address, to: Address) -> SyscallResult<Route> {
        if from.ip != 0 && !self.is_own(from.ip) {
            return Err(Errno::AddressNotAvailable.into());
        }
        let remote = if to.ip == 0 { Address { ip: LOCALHOST, ..to } } else { to };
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
