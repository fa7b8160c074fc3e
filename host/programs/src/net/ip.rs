//! The addresses of a machine. Its TCP and UDP have only IP version 4, so some addresses of 127.0.0.0/8 stand for others.
//!
//! | number | stands for |
//! |---|---|
//! | 0 | all addresses of both versions |
//! | [`ALL_4`], [`ALL_6`] | all addresses of one version |
//! | [`LOCALHOST_6`] | `::1`, the only address of version 6 |

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// An address of IP version 4. 10.0.0.1 is `0x0a00_0001`.
pub(crate) type Ip = u32;

/// 127.0.0.1.
pub(crate) const LOCALHOST: Ip = 0x7f00_0001;
pub(super) const ALL_4: Ip = 0x7fff_ff04;
pub(super) const ALL_6: Ip = 0x7fff_ff05;
pub(super) const LOCALHOST_6: Ip = 0x7fff_ff06;

/// Whether an address is one of 127.0.0.0/8.
pub(super) fn is_loopback(ip: Ip) -> bool {
    ip >> 24 == 127
}

pub(super) fn is_wildcard(ip: Ip) -> bool {
    [0, ALL_4, ALL_6].contains(&ip)
}

/// Returns the wildcard for the version of an address.
pub(super) fn wildcard_of(ip: Ip) -> Ip {
    if [ALL_6, LOCALHOST_6].contains(&ip) { ALL_6 } else { ALL_4 }
}

/// Returns the loopback address for the version of an address.
pub(super) fn localhost_of(ip: Ip) -> Ip {
    if wildcard_of(ip) == ALL_6 { LOCALHOST_6 } else { LOCALHOST }
}

/// Whether two sockets at these addresses, and the same port, exclude each other.
pub(super) fn overlap(one: Ip, other: Ip) -> bool {
    let covers = |wide, ip| [0, ip, wildcard_of(ip)].contains(&wide);
    covers(one, other) || covers(other, one)
}

/// Returns the number of an address, unless it is one of version 6 that no machine has.
pub(super) fn number(address: IpAddr) -> Option<Ip> {
    match address.to_canonical() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Some(ALL_4),
        IpAddr::V4(address) => Some(address.into()),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Some(ALL_6),
        IpAddr::V6(address) => address.is_loopback().then_some(LOCALHOST_6),
    }
}

/// Returns the address that a socket of a version shows for a number.
pub(super) fn shown(ip: Ip, is_6: bool) -> IpAddr {
    let address = if is_wildcard(ip) { Ipv4Addr::UNSPECIFIED } else { ip.into() };
    match ip {
        _ if !is_6 => address.into(),
        0 | ALL_6 => Ipv6Addr::UNSPECIFIED.into(),
        LOCALHOST_6 => Ipv6Addr::LOCALHOST.into(),
        _ => address.to_ipv6_mapped().into(),
    }
}
