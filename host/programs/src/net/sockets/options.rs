//! Implements `setsockopt` and `getsockopt`, with the numbers and the bytes of Linux.
//!
//! A socket stores the value of each option that the program sets, also if it has no effect on this machine. The
//! options that matter are passed on to the underlying socket of `tcp`, at once or when that is created. A value is one
//! or more little-endian words of 32 bits.

use super::{Family, Kind, Socket, State};
use crate::errno::{Errno, SyscallError, SyscallResult};
use crate::nanos::Nanos;
use crate::net::Stack;
use crate::net::tcp::{SocketId, SocketOption};
use crate::net::unix::BUFFER_BYTES;

/// The level and the name of an option.
pub(crate) type Key = (u32, u32);

/// The levels of options. That of a protocol is its number.
const SOL_IP: u32 = 0;
const SOL_SOCKET: u32 = 1;
const SOL_TCP: u32 = 6;
const SOL_UDP: u32 = 17;
const SOL_IPV6: u32 = 41;

pub(super) const SO_REUSEADDR: Key = (SOL_SOCKET, 2);
const SO_TYPE: Key = (SOL_SOCKET, 3);
const SO_ERROR: Key = (SOL_SOCKET, 4);
const SO_BROADCAST: Key = (SOL_SOCKET, 6);
const SO_SNDBUF: Key = (SOL_SOCKET, 7);
const SO_RCVBUF: Key = (SOL_SOCKET, 8);
const SO_KEEPALIVE: Key = (SOL_SOCKET, 9);
const SO_LINGER: Key = (SOL_SOCKET, 13);
pub(super) const SO_REUSEPORT: Key = (SOL_SOCKET, 15);
const SO_PEERCRED: Key = (SOL_SOCKET, 17);
const SO_RCVTIMEO: Key = (SOL_SOCKET, 20);
const SO_SNDTIMEO: Key = (SOL_SOCKET, 21);
pub(super) const SO_ACCEPTCONN: Key = (SOL_SOCKET, 30);
const SO_PROTOCOL: Key = (SOL_SOCKET, 38);
const SO_DOMAIN: Key = (SOL_SOCKET, 39);
const TCP_NODELAY: Key = (SOL_TCP, 1);
const TCP_KEEPIDLE: Key = (SOL_TCP, 4);
const TCP_KEEPINTVL: Key = (SOL_TCP, 5);
const TCP_KEEPCNT: Key = (SOL_TCP, 6);
const TCP_USER_TIMEOUT: Key = (SOL_TCP, 18);
const IP_TTL: Key = (SOL_IP, 2);
const IPV6_UNICAST_HOPS: Key = (SOL_IPV6, 16);
pub(super) const IPV6_V6ONLY: Key = (SOL_IPV6, 26);

/// The options that set a time limit for a blocking receive or send.
pub(crate) const TIMEOUTS: [Key; 2] = [SO_RCVTIMEO, SO_SNDTIMEO];
/// The options that are on or off.
const BOOLEAN_OPTIONS: [Key; 6] = [SO_REUSEADDR, SO_BROADCAST, SO_KEEPALIVE, SO_REUSEPORT, TCP_NODELAY, IPV6_V6ONLY];
/// The options that join a multicast group, or ask for credentials or the first destination with each message.
const UNSUPPORTED: [Key; 8] = [
    (SOL_IP, 35),
    (SOL_IP, 39),
    (SOL_IP, 42),
    (SOL_IPV6, 20),
    (SOL_IPV6, 42),
    (SOL_SOCKET, 16),
    (SOL_IP, 20),
    (SOL_IPV6, 74),
];
/// The user and the group of each process.
const USER_ID: u32 = 1000;

/// Returns the word with this index in a value, or 0 behind its end.
fn read_word(value: &[u8], index: usize) -> u32 {
    value.as_chunks().0.get(index).copied().map_or(0, u32::from_le_bytes)
}

fn encode_words(numbers: &[u32]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_le_bytes()).collect()
}

impl Socket {
    pub(super) fn is_on(&self, key: Key) -> bool {
        self.options.get(&key).is_some_and(|value| read_word(value, 0) != 0)
    }

    fn protocol(&self) -> u32 {
        match self.kind {
            _ if self.is_unix() => 0,
            Kind::Datagram => SOL_UDP,
            _ => SOL_TCP,
        }
    }

    fn has_level(&self, level: u32) -> bool {
        level == SOL_SOCKET
            || (!self.is_unix() && [SOL_IP, self.protocol()].contains(&level))
            || (level == SOL_IPV6 && self.family == Family::Ip6)
    }

    /// Returns the value that the program has set, or else the default of Linux.
    fn value(&self, key: Key) -> Vec<u8> {
        let default = match key {
            SO_TYPE => self.kind as u32,
            SO_DOMAIN => self.family as u32,
            SO_PROTOCOL => self.protocol(),
            SO_RCVBUF if self.protocol() == SOL_TCP => 131_072,
            SO_SNDBUF if self.protocol() == SOL_TCP => 16_384,
            SO_RCVBUF | SO_SNDBUF => u32::try_from(BUFFER_BYTES).unwrap_or_default(),
            TCP_KEEPIDLE => 7_200,
            TCP_KEEPINTVL => 75,
            TCP_KEEPCNT => 9,
            IP_TTL | IPV6_UNICAST_HOPS => 64,
            _ => 0,
        };
        // A default is one word, padded with zeros to the length of the option.
        self.options.get(&key).cloned().unwrap_or_else(|| encode_words(&[default, 0, 0, 0][..min_len(key) / 4]))
    }

    /// Translates an option for `tcp`, if that has it. A stored buffer size is twice the requested one.
    fn tcp_option(&self, key: Key) -> Option<SocketOption> {
        let value = self.value(key);
        let number = read_word(&value, 0);
        Some(match key {
            SO_KEEPALIVE => SocketOption::Keepalive(number != 0),
            TCP_KEEPIDLE => SocketOption::KeepaliveIdle(Nanos::from_secs(number.into())),
            TCP_KEEPINTVL => SocketOption::KeepaliveInterval(Nanos::from_secs(number.into())),
            TCP_KEEPCNT => SocketOption::KeepaliveCount(number),
            SO_LINGER => SocketOption::Linger((number != 0).then(|| read_word(&value, 1))),
            TCP_NODELAY => SocketOption::NoDelay(number != 0),
            TCP_USER_TIMEOUT => SocketOption::UserTimeout(Nanos::from_millis(number.into())),
            SO_RCVBUF => SocketOption::ReadBuffer(number as usize / 2),
            SO_SNDBUF => SocketOption::WriteBuffer(number as usize / 2),
            _ => return None,
        })
    }
}

/// Returns the bytes that the value of an option must have.
fn min_len(key: Key) -> usize {
    match key {
        SO_LINGER => 8,
        SO_RCVTIMEO | SO_SNDTIMEO => 16,
        _ => 4,
    }
}

impl Stack {
    fn apply_option(&mut self, id: SocketId, key: Key) -> SyscallResult {
        let socket = self.socket(id)?;
        match (socket.state, socket.tcp_option(key)) {
            (State::Unix(unix), Some(SocketOption::WriteBuffer(bytes))) => {
                self.table.unix.end(unix).capacity = 2 * bytes;
            }
            (state, Some(option)) if let Some(tcp) = state.tcp() => self.tcp.set(tcp, option)?,
            _ => {}
        }
        Ok(())
    }

    /// Passes the options to a new underlying socket. That socket starts with Go's defaults, which differ from Linux's
    /// in three options. So those three are always passed.
    pub(super) fn apply_options(&mut self, id: SocketId) -> SyscallResult {
        let keys =
            Vec::from_iter(self.socket(id)?.options.keys().copied().chain([TCP_NODELAY, TCP_KEEPIDLE, TCP_KEEPINTVL]));
        for key in keys {
            self.apply_option(id, key)?;
        }
        Ok(())
    }

    /// Sets an option. Fails with `NotSupported` if it asks for something that the machine lacks.
    pub(crate) fn setsockopt(&mut self, id: SocketId, key: Key, value: &[u8]) -> SyscallResult {
        let socket = self.socket(id)?;
        let number = read_word(value, 0);
        let value = match key {
            (level, _) if !socket.has_level(level) && socket.is_unix() => return Err(Errno::WrongOperation.into()),
            (level, _) if !socket.has_level(level) => return Err(Errno::NoOption.into()),
            SO_TYPE | SO_ERROR | SO_PEERCRED | SO_ACCEPTCONN | SO_PROTOCOL | SO_DOMAIN => {
                return Err(Errno::NoOption.into());
            }
            _ if UNSUPPORTED.contains(&key) => return Err(Errno::NotSupported.into()),
            (SOL_SOCKET | SOL_TCP, _) if value.len() < min_len(key) => return Err(Errno::Invalid.into()),
            TCP_KEEPIDLE | TCP_KEEPINTVL if !(1..=32_767).contains(&number) => return Err(Errno::Invalid.into()),
            TCP_KEEPCNT if !(1..=127).contains(&number) => return Err(Errno::Invalid.into()),
            IPV6_V6ONLY if socket.state != State::New => return Err(Errno::Invalid.into()),
            // Linux caps the size, doubles it for its own data, and has a minimum.
            SO_RCVBUF => encode_words(&[(number.min(4 << 20) * 2).max(2_304)]),
            SO_SNDBUF => encode_words(&[(number.min(4 << 20) * 2).max(4_608)]),
            _ if BOOLEAN_OPTIONS.contains(&key) => encode_words(&[u32::from(number != 0)]),
            _ => value.to_vec(),
        };
        socket.options.insert(key, value);
        self.apply_option(id, key)
    }

    /// Returns the value of an option.
    pub(crate) fn getsockopt(&mut self, id: SocketId, key: Key, now: Nanos) -> SyscallResult<Vec<u8>> {
        let socket = self.socket(id)?;
        match (key, socket.state) {
            ((level, _), _) if !socket.has_level(level) => Err(Errno::WrongOperation.into()),
            (SO_ERROR, _) => match self.take_failure(id, now) {
                Err(SyscallError::Failed(errno)) => Ok(encode_words(&[errno.linux_number()])),
                other => other.map(|()| encode_words(&[0])),
            },
            (SO_PEERCRED, State::Unix(unix)) => {
                // The value is a `struct ucred`: the pid, the user and the group.
                let peer = self.table.unix.end(unix).peer.as_ref();
                Ok(encode_words(&peer.map_or([0, u32::MAX, u32::MAX], |peer| [peer.pid, USER_ID, USER_ID])))
            }
            _ => Ok(socket.value(key)),
        }
    }
}
