//! The crate `libc` for code that is compiled as for Unix: that of WASI, and the names that it lacks. The numbers are Linux's.
//!
//! Code with any other name does not compile, so its crate is compiled for WASI instead.

#![no_std]
#![feature(rustc_private)]
#![allow(non_camel_case_types, reason = "these are the names of C")]

extern crate libc;

pub use libc::*;

macro_rules! numbers {
    ($($name:ident = $value:literal)*) => {$(pub const $name: c_int = $value;)*};
}

numbers!(
    LOCK_SH = 1 LOCK_EX = 2 LOCK_NB = 4 LOCK_UN = 8
    AF_UNIX = 3 SOCK_RAW = 3 SOCK_RDM = 4 SOCK_SEQPACKET = 7
    IPPROTO_ICMP = 1 IPPROTO_ICMPV6 = 58
    MSG_OOB = 1 MSG_TRUNC = 0x20 MSG_EOR = 0x80
    SO_OOBINLINE = 10 SO_REUSEPORT = 15 TCP_MAXSEG = 2
    IP_TOS = 1 IP_HDRINCL = 3 IP_RECVTOS = 13 IP_MULTICAST_IF = 32 IP_ADD_SOURCE_MEMBERSHIP = 39 IP_DROP_SOURCE_MEMBERSHIP = 40
    IPV6_MULTICAST_IF = 17 IPV6_MULTICAST_HOPS = 18 IPV6_RECVHOPLIMIT = 51 IPV6_RECVTCLASS = 66
    F_DUPFD_CLOEXEC = 1030
);

macro_rules! structs {
    ($($name:ident { $($field:ident: $kind:ty),* })*) => {$(
        #[repr(C)]
        #[derive(Clone, Copy)]
        pub struct $name {
            $(pub $field: $kind),*
        }
    )*};
}

structs!(
    sockaddr_un { sun_family: sa_family_t, sun_path: [c_char; 32] }
    ip_mreq_source { imr_multiaddr: in_addr, imr_interface: in_addr, imr_sourceaddr: in_addr }
    ip_mreqn { imr_multiaddr: in_addr, imr_address: in_addr, imr_ifindex: c_int }
    msghdr {
        msg_name: *mut c_void, msg_namelen: socklen_t, msg_iov: *mut iovec, msg_iovlen: c_int,
        msg_control: *mut c_void, msg_controllen: socklen_t, msg_flags: c_int
    }
    statvfs { f_bsize: u64, f_frsize: u64, f_blocks: u64, f_bfree: u64, f_bavail: u64 }
);

// `files.rs` and `sockets.rs` define them.
unsafe extern "C" {
    pub fn dup(fd: c_int) -> c_int;
    pub fn flock(fd: c_int, operation: c_int) -> c_int;
    pub fn statvfs(path: *const c_char, out: *mut statvfs) -> c_int;
    pub fn socketpair(family: c_int, kind: c_int, protocol: c_int, ends: *mut c_int) -> c_int;
    pub fn recvmsg(fd: c_int, message: *mut msghdr, flags: c_int) -> ssize_t;
    pub fn sendmsg(fd: c_int, message: *const msghdr, flags: c_int) -> ssize_t;
}
