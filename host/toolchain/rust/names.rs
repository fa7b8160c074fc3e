//! Addresses and the names of machines. The host has IP version 4 only: `::` and `::1` stand for their counterparts.

use std::ffi::{CStr, c_char};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddrV4};

const AF_INET: u16 = 1;
pub(crate) const AF_INET6: u16 = 2;
const EAI_NONAME: i32 = -2;

/// `sockaddr_in`, which has 16 bytes, or `sockaddr_in6`.
#[derive(Default)]
#[repr(C, align(16))]
pub(crate) struct Address {
    family: u16,
    port: [u8; 2],
    four: [u8; 4],
    six: [u8; 16],
    scope: [u8; 8],
}

/// Reads an address. Returns `None` for one of version 6 without a counterpart.
pub(crate) unsafe fn read(address: *const Address) -> Option<SocketAddrV4> {
    let ip = match ((*address).family == AF_INET6).then(|| Ipv6Addr::from((*address).six)) {
        None => (*address).four.into(),
        Some(Ipv6Addr::UNSPECIFIED) => Ipv4Addr::UNSPECIFIED,
        Some(Ipv6Addr::LOCALHOST) => Ipv4Addr::LOCALHOST,
        Some(ip) => ip.to_ipv4_mapped()?,
    };
    Some(SocketAddrV4::new(ip, u16::from_be_bytes((*address).port)))
}

fn encode(ip: IpAddr, port: u16) -> (Address, usize) {
    let port = port.to_be_bytes();
    match ip {
        IpAddr::V4(ip) => (Address { family: AF_INET, port, four: ip.octets(), ..Address::default() }, 16),
        IpAddr::V6(ip) => (Address { family: AF_INET6, port, six: ip.octets(), ..Address::default() }, 32),
    }
}

/// Writes an address of the host, which has the port in its lowest 16 bits, unless the caller wants none.
pub(crate) unsafe fn write(packed: u64, family: i32, out: *mut u8, len: *mut usize) {
    let ip = match Ipv4Addr::from((packed >> 16) as u32) {
        ip if family != AF_INET6.into() => IpAddr::V4(ip),
        Ipv4Addr::UNSPECIFIED => Ipv6Addr::UNSPECIFIED.into(),
        Ipv4Addr::LOCALHOST => Ipv6Addr::LOCALHOST.into(),
        ip => ip.to_ipv6_mapped().into(),
    };
    if !out.is_null() {
        let (address, size) = encode(ip, packed as u16);
        out.copy_from((&raw const address).cast(), size.min(len.replace(size)));
    }
}

/// `addrinfo`.
#[repr(C)]
struct Found {
    flags: i32,
    family: i32,
    kind: i32,
    protocol: i32,
    size: usize,
    address: Box<Address>,
    name_and_next: [usize; 2],
}

/// Looks a name up in `/etc/hosts`.
fn look_up(name: &str) -> Option<IpAddr> {
    std::fs::read_to_string("/etc/hosts").ok()?.lines().find_map(|line| {
        let mut words = line.split_whitespace();
        words.next().filter(|_| words.any(|word| word.eq_ignore_ascii_case(name)))?.parse().ok()
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_getaddrinfo(
    name: *const c_char,
    port: *const c_char,
    _: usize,
    out: *mut Box<Found>,
) -> i32 {
    let text = |text: *const c_char| (!text.is_null()).then(|| CStr::from_ptr(text).to_string_lossy());
    let name = text(name).unwrap_or("localhost".into());
    let Some(ip) = name.parse().ok().or_else(|| look_up(&name)) else { return EAI_NONAME };
    let (address, size) = encode(ip, text(port).and_then(|port| port.parse().ok()).unwrap_or(0));
    let (family, kind, address) = (address.family.into(), crate::sockets::SOCK_STREAM, Box::new(address));
    out.write(Box::new(Found { flags: 0, family, kind, protocol: 0, size, address, name_and_next: [0; 2] }));
    0
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_freeaddrinfo(_: Option<Box<Found>>) {}

#[unsafe(no_mangle)]
extern "C" fn __wrap_gai_strerror(_: i32) -> *const c_char {
    c"Name or service not known".as_ptr()
}
