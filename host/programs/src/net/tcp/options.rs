//! The options of a TCP socket. `net` and `net::sockets` translate a program's `setsockopt` into a [`SocketOption`].

use super::timers::{Keepalive, MILLISECOND};
use crate::nanos::Nanos;
use crate::random::unusual::SegmentSizes;

/// A setting of a socket. A listener passes its settings on to the connections that it accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SocketOption {
    /// Whether an idle connection probes if the other end still exists. Go turns this on by default.
    Keepalive(bool),
    /// The time without a sign of life before the first probe: 15 s.
    KeepaliveIdle(Nanos),
    /// The time between two probes: 15 s.
    KeepaliveInterval(Nanos),
    /// The number of probes without an answer after which the connection is broken: 9.
    KeepaliveCount(u32),
    /// `Some(0)`: closing resets the connection and drops what was not sent. Else it is sent in the background.
    Linger(Option<u32>),
    /// Whether small writes are sent at once (`TCP_NODELAY`). This is on by default, as in Go.
    NoDelay(bool),
    /// The time without an answer after which a connection with unacknowledged bytes is broken, or 0 for the default.
    UserTimeout(Nanos),
    /// The size of the buffer for bytes that the program has not read.
    ReadBuffer(usize),
    /// The size of the buffer for bytes that the other end has not acknowledged.
    WriteBuffer(usize),
    /// Whether a listener only holds its port, as a socket does between `bind` and `listen`.
    RefusesConnections(bool),
}

/// The limits for the size of a buffer that a program sets.
const BUFFER_BYTES_MIN: usize = 4 << 10;
const BUFFER_BYTES_MAX: usize = 4 << 20;

/// The current options of a socket. A listener passes them on to its connections.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Options {
    pub(super) keepalive: Keepalive,
    /// Whether closing resets the connection.
    pub(super) resets_on_close: bool,
    /// Whether small writes wait while earlier bytes are unacknowledged (Nagle's algorithm).
    pub(super) uses_nagle: bool,
    /// The time without an answer after which the connection is broken, or 0 for the default.
    pub(super) user_timeout: Nanos,
    pub(super) segment_sizes: SegmentSizes,
    pub(super) read_buffer: Option<usize>,
    pub(super) write_buffer: Option<usize>,
    pub(super) refuses_connections: bool,
}

impl Options {
    pub(super) fn set(&mut self, option: SocketOption) {
        let size = |bytes: usize| Some(bytes.clamp(BUFFER_BYTES_MIN, BUFFER_BYTES_MAX));
        match option {
            SocketOption::Keepalive(is_on) => self.keepalive.is_on = is_on,
            SocketOption::KeepaliveIdle(time) => self.keepalive.idle = time.max(MILLISECOND),
            SocketOption::KeepaliveInterval(time) => self.keepalive.interval = time.max(MILLISECOND),
            SocketOption::KeepaliveCount(count) => self.keepalive.count = count.max(1),
            SocketOption::Linger(seconds) => self.resets_on_close = seconds == Some(0),
            SocketOption::NoDelay(is_on) => self.uses_nagle = !is_on,
            SocketOption::UserTimeout(time) => self.user_timeout = time,
            SocketOption::ReadBuffer(bytes) => self.read_buffer = size(bytes),
            SocketOption::WriteBuffer(bytes) => self.write_buffer = size(bytes),
            SocketOption::RefusesConnections(refuses) => self.refuses_connections = refuses,
        }
    }
}
