//! Addresses and the names of machines. The host takes each address as a number of 32 bits.

use std::ffi::{CStr, c_char};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;

const AF_INET: u16 = 1;
pub(crate) const AF_INET6: u16 = 2;
const AI_PASSIVE: i32 = 1;
const EAI_NONAME: i32 = -2;
const EAI_AGAIN: i32 = -3;

/// The host's error for an unknown name. Its other one is a timeout.
const NOT_FOUND: i32 = -1;

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    /// Returns 0 if a lookup gets this address, an error below 0, or the milliseconds until it must ask again.
    #[link_name = "look_up"]
    safe fn ask_host(ip: u32, waited: u32) -> i32;
}

/// The host's numbers for all addresses of both versions, for those of one version, and for `::1`.
const ALL: u32 = 0;
const ALL_4: u32 = 0x7fff_ff04;
pub(crate) const ALL_6: u32 = 0x7fff_ff05;
const LOCALHOST_6: u32 = 0x7fff_ff06;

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

/// Reads an address. Returns `None` for one of version 6 that no machine has.
pub(crate) unsafe fn read(address: *const Address) -> Option<(u32, u32)> {
    let ip = if (*address).family == AF_INET6 { IpAddr::from((*address).six) } else { (*address).four.into() };
    let ip = match ip.to_canonical() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => ALL_4,
        IpAddr::V4(ip) => ip.to_bits(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => ALL_6,
        IpAddr::V6(ip) => ip.is_loopback().then_some(LOCALHOST_6)?,
    };
    Some((ip, u16::from_be_bytes((*address).port).into()))
}

/// Reads the address of a peer. A wildcard stands for the machine itself.
pub(crate) unsafe fn read_peer(address: *const Address) -> Option<(u32, u32)> {
    read(address).map(|(ip, port)| match ip {
        ALL_4 => (Ipv4Addr::LOCALHOST.to_bits(), port),
        ALL_6 => (LOCALHOST_6, port),
        _ => (ip, port),
    })
}

/// Returns the wildcard for all addresses that a socket can have.
pub(crate) fn wildcard(family: i32, is_only_6: bool) -> u32 {
    match (family == AF_INET6.into(), is_only_6) {
        (false, _) => ALL_4,
        (true, true) => ALL_6,
        (true, false) => ALL,
    }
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
    let number = (packed >> 16) as u32;
    let four = if number == ALL_4 { Ipv4Addr::UNSPECIFIED } else { number.into() };
    let ip = match number {
        _ if family != AF_INET6.into() => IpAddr::V4(four),
        ALL | ALL_6 => Ipv6Addr::UNSPECIFIED.into(),
        LOCALHOST_6 => Ipv6Addr::LOCALHOST.into(),
        _ => four.to_ipv6_mapped().into(),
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

/// Looks a name up, and waits as long as a fault holds that up. The error is that of `getaddrinfo`.
fn look_up(name: &str) -> Result<IpAddr, i32> {
    let ip = find_in_hosts(name).ok_or(EAI_NONAME)?;
    let IpAddr::V4(four) = ip else { return Ok(ip) };
    let mut waited = 0;
    loop {
        let pause = match ask_host(four.to_bits(), waited) {
            0 => return Ok(ip),
            NOT_FOUND => return Err(EAI_NONAME),
            ..0 => return Err(EAI_AGAIN),
            pause => pause.unsigned_abs(),
        };
        std::thread::sleep(Duration::from_millis(pause.into()));
        waited += pause;
    }
}

fn find_in_hosts(name: &str) -> Option<IpAddr> {
    std::fs::read_to_string("/etc/hosts").ok()?.lines().find_map(|line| {
        let mut words = line.split_whitespace();
        words.next().filter(|_| words.any(|word| word.eq_ignore_ascii_case(name)))?.parse().ok()
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_getaddrinfo(
    name: *const c_char,
    port: *const c_char,
    hints: Option<&[i32; 4]>,
    out: *mut Box<Found>,
) -> i32 {
    let text = |text: *const c_char| (!text.is_null()).then(|| CStr::from_ptr(text).to_string_lossy());
    // The hints are the first fields of an `addrinfo`.
    let [flags, family, kind, protocol] = hints.copied().unwrap_or_default();
    let [own, any] = if family == AF_INET6.into() { ["::1", "::"] } else { ["127.0.0.1", "0.0.0.0"] };
    let name = text(name).unwrap_or(if flags & AI_PASSIVE == 0 { own } else { any }.into());
    let ip = match name.parse().or_else(|_| look_up(&name)) {
        Ok(ip) => ip,
        Err(error) => return error,
    };
    let (address, size) = encode(ip, text(port).and_then(|port| port.parse().ok()).unwrap_or(0));
    let kind = if kind == 0 { crate::sockets::SOCK_STREAM } else { kind };
    let (family, address) = (address.family.into(), Box::new(address));
    out.write(Box::new(Found { flags, family, kind, protocol, size, address, name_and_next: [0; 2] }));
    0
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_freeaddrinfo(_: Option<Box<Found>>) {}

#[unsafe(no_mangle)]
extern "C" fn __wrap_gai_strerror(error: i32) -> *const c_char {
    let text = if error == EAI_AGAIN { c"Temporary failure in name resolution" } else { c"Name or service not known" };
    text.as_ptr()
}
