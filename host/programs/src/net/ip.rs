//! Represents the IP addresses of a machine as numbers, for its TCP and UDP.
//!
//! The simulated network has only IPv4. But programs also bind to `::` and `::1`, and must not collide there with
//! IPv4 sockets. So some unused addresses of 127.0.0.0/8 stand for those:
//!
//! | number | a socket with it is bound to |
//! |---|---|
//! | [`ANY`] | all addresses of both versions: `::` without `IPV6_V6ONLY` |
//! | [`ANY_V4`] | `0.0.0.0` |
//! | [`ANY_V6`] | `::` with `IPV6_V6ONLY` |
//! | [`LOCALHOST_V6`] | `::1`, the only IPv6 address of a machine |

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// An address of IP version 4. 10.0.0.1 is `0x0a00_0001`.
pub(crate) type Ip = u32;

/// 127.0.0.1.
pub(crate) const LOCALHOST: Ip = 0x7f00_0001;
pub(super) const ANY: Ip = 0;
pub(super) const ANY_V4: Ip = 0x7fff_ff04;
pub(super) const ANY_V6: Ip = 0x7fff_ff05;
pub(super) const LOCALHOST_V6: Ip = 0x7fff_ff06;

/// Whether an address is one of 127.0.0.0/8.
pub(super) fn is_loopback(ip: Ip) -> bool {
    ip >> 24 == 127
}

pub(super) fn is_wildcard(ip: Ip) -> bool {
    [ANY, ANY_V4, ANY_V6].contains(&ip)
}

/// Returns the wildcard for the version of an address.
pub(super) fn wildcard_of(ip: Ip) -> Ip {
    if [ANY_V6, LOCALHOST_V6].contains(&ip) { ANY_V6 } else { ANY_V4 }
}

/// Returns the loopback address for the version of an address.
pub(super) fn localhost_of(ip: Ip) -> Ip {
    if wildcard_of(ip) == ANY_V6 { LOCALHOST_V6 } else { LOCALHOST }
}

/// Whether two sockets at these addresses, and the same port, exclude each other.
pub(super) fn overlap(one: Ip, other: Ip) -> bool {
    let covers = |wide, ip| [ANY, ip, wildcard_of(ip)].contains(&wide);
    covers(one, other) || covers(other, one)
}

/// Returns the number of an address, unless it is one of version 6 that no machine has.
pub(super) fn from_ip_addr(address: IpAddr) -> Option<Ip> {
    match address.to_canonical() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Some(ANY_V4),
        IpAddr::V4(address) => Some(address.into()),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Some(ANY_V6),
        IpAddr::V6(address) => address.is_loopback().then_some(LOCALHOST_V6),
    }
}

/// Returns the address that a number stands for. An IPv6 socket shows 10.0.0.1 as `::ffff:10.0.0.1`.
pub(super) fn to_ip_addr(ip: Ip, is_ipv6: bool) -> IpAddr {
    let address = if is_wildcard(ip) { Ipv4Addr::UNSPECIFIED } else { ip.into() };
    match ip {
        _ if !is_ipv6 => address.into(),
        ANY | ANY_V6 => Ipv6Addr::UNSPECIFIED.into(),
        LOCALHOST_V6 => Ipv6Addr::LOCALHOST.into(),
        _ => address.to_ipv6_mapped().into(),
    }
}
