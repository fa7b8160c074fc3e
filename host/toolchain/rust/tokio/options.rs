//! The options of sockets that tokio has on Linux, and not on WASI. The numbers are Linux's.

use super::{TcpSocket, TcpStream, UdpSocket};
use std::io;
use std::os::fd::AsRawFd;

fn check(result: i32) -> io::Result<()> {
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

macro_rules! options {
    ($($socket:ident $get:ident $set:ident $kind:ident: $level:ident $name:literal, $read:expr;)*) => {$(
        impl $socket {
            pub fn $get(&self) -> io::Result<$kind> {
                let mut value = [0_u32];
                // SAFETY: There is room for 4 bytes.
                check(unsafe { libc::getsockopt(self.as_raw_fd(), libc::$level, $name, value.as_mut_ptr().cast(), &mut 4) })?;
                Ok($read(value[0]))
            }

            pub fn $set(&self, value: $kind) -> io::Result<()> {
                // SAFETY: The value has 4 bytes.
                check(unsafe { libc::setsockopt(self.as_raw_fd(), libc::$level, $name, [u32::from(value)].as_ptr().cast(), 4) })
            }
        }
    )*};
}

options!(
    TcpSocket reuseport set_reuseport bool: SOL_SOCKET 15, |value| value != 0;
    TcpSocket tos_v4 set_tos_v4 u32: IPPROTO_IP 1, u32::from;
    TcpSocket tclass_v6 set_tclass_v6 u32: IPPROTO_IPV6 67, u32::from;
    TcpStream quickack set_quickack bool: IPPROTO_TCP 12, |value| value != 0;
    UdpSocket tos_v4 set_tos_v4 u32: IPPROTO_IP 1, u32::from;
    UdpSocket tclass_v6 set_tclass_v6 u32: IPPROTO_IPV6 67, u32::from;
);
