//! The options of a socket, with the numbers and the bytes of Linux. A socket keeps each value, also if the option has no effect here.

use super::{Family, Kind, Socket, State};
use crate::errno::{Errno, SyscallError, SyscallResult};
use crate::nanos::Nanos;
use crate::net::Stack;
use crate::net::tcp::{SocketId, SocketOption};
use crate::net::unix::BUFFER_BYTES;

/// The level and the name of an option.
pub(crate) type Key = (u32, u32);

const IP: u32 = 0;
const SOCKET: u32 = 1;
const TCP: u32 = 6;
const UDP: u32 = 17;
const IPV6: u32 = 41;

pub(super) const REUSES_ADDRESS: Key = (SOCKET, 2);
const TYPE: Key = (SOCKET, 3);
const ERROR: Key = (SOCKET, 4);
const WRITE_BUFFER: Key = (SOCKET, 7);
const READ_BUFFER: Key = (SOCKET, 8);
const KEEPALIVE: Key = (SOCKET, 9);
const LINGER: Key = (SOCKET, 13);
pub(super) const REUSES_PORT: Key = (SOCKET, 15);
const PEER: Key = (SOCKET, 17);
const READ_TIMEOUT: Key = (SOCKET, 20);
const WRITE_TIMEOUT: Key = (SOCKET, 21);
pub(super) const LISTENS: Key = (SOCKET, 30);
const PROTOCOL: Key = (SOCKET, 38);
const DOMAIN: Key = (SOCKET, 39);
const NO_DELAY: Key = (TCP, 1);
const IDLE: Key = (TCP, 4);
const INTERVAL: Key = (TCP, 5);
const COUNT: Key = (TCP, 6);
const USER_TIMEOUT: Key = (TCP, 18);
pub(super) const IPV6_ONLY: Key = (IPV6, 26);

/// The options that end a call that blocks.
pub(crate) const TIMEOUTS: [Key; 2] = [READ_TIMEOUT, WRITE_TIMEOUT];
/// The options that are on or off.
const SWITCHES: [Key; 6] = [REUSES_ADDRESS, (SOCKET, 6), KEEPALIVE, REUSES_PORT, NO_DELAY, IPV6_ONLY];
/// The options that join a multicast group, or ask for credentials or the first destination with each message.
const UNSUPPORTED: [Key; 8] =
    [(IP, 35), (IP, 39), (IP, 42), (IPV6, 20), (IPV6, 42), (SOCKET, 16), (IP, 20), (IPV6, 74)];
/// The user and the group of each process.
const USER: u32 = 1000;

/// Returns the number at a place of a value.
fn word(value: &[u8], place: usize) -> u32 {
    value.as_chunks().0.get(place).copied().map_or(0, u32::from_le_bytes)
}

fn words(numbers: &[u32]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_le_bytes()).collect()
}

impl Socket {
    pub(super) fn is_on(&self, key: Key) -> bool {
        self.options.get(&key).is_some_and(|value| word(value, 0) != 0)
    }

    fn protocol(&self) -> u32 {
        match self.kind {
            _ if self.is_unix() => 0,
            Kind::Datagram => UDP,
            _ => TCP,
        }
    }

    fn has_level(&self, level: u32) -> bool {
        level == SOCKET
            || !self.is_unix() && [IP, self.protocol()].contains(&level)
            || level == IPV6 && self.family == Family::Ip6
    }

    /// Returns the value that the program has set, or else the one of Linux.
    fn value(&self, key: Key) -> Vec<u8> {
        let default = match key {
            TYPE => self.kind as u32,
            DOMAIN => self.family as u32,
            PROTOCOL => self.protocol(),
            READ_BUFFER if self.protocol() == TCP => 131_072,
            WRITE_BUFFER if self.protocol() == TCP => 16_384,
            READ_BUFFER | WRITE_BUFFER => u32::try_from(BUFFER_BYTES).unwrap_or_default(),
            IDLE => 7_200,
            INTERVAL => 75,
            COUNT => 9,
            (IP, 2) | (IPV6, 16) => 64,
            _ => 0,
        };
        self.options.get(&key).cloned().unwrap_or_else(|| words(&[default, 0, 0, 0][..size(key) / 4]))
    }

    /// Returns the setting of TCP for an option. Its buffers grow by themselves until the program sets them.
    fn setting(&self, key: Key) -> Option<SocketOption> {
        let value = self.value(key);
        let number = word(&value, 0);
        Some(match key {
            KEEPALIVE => SocketOption::Keepalive(number != 0),
            IDLE => SocketOption::KeepaliveIdle(Nanos::from_secs(number.into())),
            INTERVAL => SocketOption::KeepaliveInterval(Nanos::from_secs(number.into())),
            COUNT => SocketOption::KeepaliveCount(number),
            LINGER => SocketOption::Linger((number != 0).then(|| word(&value, 1))),
            NO_DELAY => SocketOption::NoDelay(number != 0),
            USER_TIMEOUT => SocketOption::UserTimeout(Nanos::from_millis(number.into())),
            READ_BUFFER => SocketOption::ReadBuffer(number as usize / 2),
            WRITE_BUFFER => SocketOption::WriteBuffer(number as usize / 2),
            _ => return None,
        })
    }
}

/// Returns the least bytes of an option.
fn size(key: Key) -> usize {
    match key {
        LINGER => 8,
        READ_TIMEOUT | WRITE_TIMEOUT => 16,
        _ => 4,
    }
}

impl Stack {
    fn apply_option(&mut self, id: SocketId, key: Key) -> SyscallResult {
        let socket = self.socket(id)?;
        match (socket.state, socket.setting(key)) {
            (State::Unix(unix), Some(SocketOption::WriteBuffer(bytes))) => {
                self.table.unix.end(unix).capacity = 2 * bytes;
            }
            (state, Some(setting)) => state.tcp().map_or(Ok(()), |tcp| self.tcp.set(tcp, setting))?,
            _ => {}
        }
        Ok(())
    }

    /// Passes the options to a new socket of TCP, whose defaults are those of Go.
    pub(super) fn apply_options(&mut self, id: SocketId) -> SyscallResult {
        let keys = Vec::from_iter(self.socket(id)?.options.keys().copied().chain([NO_DELAY, IDLE, INTERVAL]));
        keys.into_iter().try_for_each(|key| self.apply_option(id, key))
    }

    /// Sets an option. Fails with `NotSupported` if it asks for something that the machine lacks.
    pub(crate) fn setsockopt(&mut self, id: SocketId, key: Key, value: &[u8]) -> SyscallResult {
        let (socket, number) = (self.socket(id)?, word(value, 0));
        let value = match key {
            (level, _) if !socket.has_level(level) && socket.is_unix() => return Err(Errno::WrongOperation.into()),
            (level, _) if !socket.has_level(level) => return Err(Errno::NoOption.into()),
            TYPE | ERROR | PEER | LISTENS | PROTOCOL | DOMAIN => return Err(Errno::NoOption.into()),
            _ if UNSUPPORTED.contains(&key) => return Err(Errno::NotSupported.into()),
            (SOCKET | TCP, _) if value.len() < size(key) => return Err(Errno::Invalid.into()),
            IDLE | INTERVAL if !(1..=32_767).contains(&number) => return Err(Errno::Invalid.into()),
            COUNT if !(1..=127).contains(&number) => return Err(Errno::Invalid.into()),
            IPV6_ONLY if socket.state != State::New => return Err(Errno::Invalid.into()),
            // Linux doubles the size, for its own data.
            READ_BUFFER => words(&[(number.min(4 << 20) * 2).max(2_304)]),
            WRITE_BUFFER => words(&[(number.min(4 << 20) * 2).max(4_608)]),
            _ if SWITCHES.contains(&key) => words(&[u32::from(number != 0)]),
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
            (ERROR, _) => match self.take_failure(id, now) {
                Err(SyscallError::Failed(errno)) => Ok(words(&[errno.linux_number()])),
                other => other.map(|()| words(&[0])),
            },
            (PEER, State::Unix(unix)) => {
                let peer = self.table.unix.end(unix).peer.as_ref();
                Ok(words(&peer.map_or([0, u32::MAX, u32::MAX], |peer| [peer.pid, USER, USER])))
            }
            _ => Ok(socket.value(key)),
        }
    }
}
