//! The sockets of POSIX, over those of the host.
//!
//! The host creates a socket when it listens or dials, and never blocks. So a descriptor is `/dev/null` until then, and a blocking
//! call waits here. A Unix socket is there from the start.

use crate::files::{F_GETLK, F_OFD_GETLK, F_OFD_SETLKW, F_SETLKW, Flock, lock_record};
use crate::local::{self, AF_UNIX, Call};
use crate::names::{self, Address};
use crate::process::refuse;
use crate::waiting::{NEVER, POLLIN, POLLOUT, RETRY, wait};
use crate::{Answer, EAGAIN, EINVAL, ENOTSUP, of_c, returned};
use std::collections::BTreeMap;
use std::io::IoSliceMut;
use std::os::fd::IntoRawFd;
use std::sync::Mutex;

const SOCK_DGRAM: i32 = 5;
pub(crate) const SOCK_STREAM: i32 = 6;
const SOCK_NONBLOCK: i32 = 0x4000;
const O_NONBLOCK: i32 = 4;
const F_GETFL: i32 = 3;
const F_SETFL: i32 = 4;
const F_DUPFD_CLOEXEC: i32 = 1030;
const FIONBIO: i32 = 2;
const MSG_PEEK: i32 = 2;
const MSG_DONTWAIT: i32 = 0x40;
const MSG_WAITALL: i32 = 0x100;

const EADDRINUSE: i32 = 3;
const EADDRNOTAVAIL: i32 = 4;
const ECONNRESET: i32 = 15;
const EINPROGRESS: i32 = 26;
const ENETUNREACH: i32 = 40;
const ENOTCONN: i32 = 53;
const ENOTSOCK: i32 = 57;

/// The level and the number of an option.
type Name = (i32, i32);
const SOL_SOCKET: i32 = i32::MAX;
const SO_TYPE: Name = (SOL_SOCKET, 3);
const SO_ERROR: Name = (SOL_SOCKET, 4);
const SO_SNDBUF: Name = (SOL_SOCKET, 7);
const SO_RCVBUF: Name = (SOL_SOCKET, 8);
const SO_KEEPALIVE: Name = (SOL_SOCKET, 9);
const SO_LINGER: Name = (SOL_SOCKET, 13);
const SO_REUSEPORT: Name = (SOL_SOCKET, 15);
const SO_RCVTIMEO: Name = (SOL_SOCKET, 66);
const SO_SNDTIMEO: Name = (SOL_SOCKET, 67);
const IP_TTL: Name = (0, 2);
const IP_MULTICAST_TTL: Name = (0, 33);
const IP_MULTICAST_LOOP: Name = (0, 34);
const IPV6_MULTICAST_LOOP: Name = (41, 19);
const IPV6_V6ONLY: Name = (41, 26);
const TCP_KEEPIDLE: Name = (6, 4);
const TCP_KEEPINTVL: Name = (6, 5);
const TCP_KEEPCNT: Name = (6, 6);
const TCP_QUICKACK: Name = (6, 12);
/// The defaults of Linux. Other options are 0 at first.
const DEFAULTS: [(Name, u32); 9] = [
    (IP_MULTICAST_TTL, 1),
    (IP_MULTICAST_LOOP, 1),
    (IPV6_MULTICAST_LOOP, 1),
    (TCP_QUICKACK, 1),
    (SO_KEEPALIVE, 0),
    (TCP_KEEPIDLE, 7200),
    (TCP_KEEPINTVL, 75),
    (TCP_KEEPCNT, 9),
    (IP_TTL, 64),
];
const SECOND: u64 = 1_000_000_000;
/// Room for the largest datagram.
const DATAGRAM_BYTES: usize = 1 << 16;

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    safe fn listen_at(ip: u32, port: u32) -> i32;
    safe fn dial_from(own_ip: u32, own_port: u32, ip: u32, port: u32) -> i32;
    safe fn connected(fd: i32) -> i32;
    safe fn address(fd: i32, is_remote: u32) -> u64;
    safe fn option(fd: i32, option: u32, value: u64) -> i32;
    safe fn udp_open(ip: u32, port: u32) -> i32;
    safe fn udp_connect(fd: i32, ip: u32, port: u32) -> i32;
    fn udp_send(fd: i32, ip: u32, port: u32, data: *const u8, len: usize) -> i32;
    fn udp_receive(fd: i32, room: *mut u8, len: usize, from: &mut u64) -> i32;
}

unsafe extern "C" {
    safe fn __wasi_fd_renumber(from: i32, to: i32) -> u16;
    safe fn __wasi_sock_accept(fd: i32, flags: u16, out: &mut i32) -> u16;
    safe fn __real_shutdown(fd: i32, how: i32) -> i32;
    pub(crate) safe fn __real_close(fd: i32) -> i32;
    pub(crate) fn __real_read(fd: i32, room: *mut u8, len: usize) -> i32;
    fn __real_write(fd: i32, data: *const u8, len: usize) -> i32;
    fn __real_readv(fd: i32, rooms: *mut u8, count: usize) -> i32;
    fn __real_writev(fd: i32, parts: *const u8, count: usize) -> i32;
    // On WebAssembly, variadic arguments are passed through a pointer.
    fn __real_fcntl(fd: i32, command: i32, more: *const i32) -> i32;
    fn __real_ioctl(fd: i32, request: i32, more: *const *const i32) -> i32;
}

#[derive(Clone, Default)]
struct Socket {
    family: i32,
    is_udp: bool,
    is_blocking: bool,
    /// Whether the host has a socket for it.
    is_open: bool,
    is_dialling: bool,
    /// The values of options. The largest one is a `timeval`.
    options: BTreeMap<Name, [u32; 4]>,
    /// The bytes that a peek has taken from the host, with their sender.
    peeked: Option<(Vec<u8>, u64)>,
}

impl Socket {
    fn is_on(&self, option: Name) -> bool {
        self.options.get(&option).is_some_and(|value| value[0] != 0)
    }
}

static SOCKETS: Mutex<BTreeMap<i32, Socket>> = Mutex::new(BTreeMap::new());

fn with<T>(fd: i32, look: impl FnOnce(&mut Socket) -> T) -> Answer<T> {
    SOCKETS.lock().unwrap().get_mut(&fd).map(look).ok_or(ENOTSOCK)
}

fn is_socket(fd: i32) -> bool {
    with(fd, |_| ()).is_ok()
}

fn is_local(fd: i32) -> bool {
    with(fd, |socket| socket.family) == Ok(AF_UNIX)
}

pub(crate) fn has_peeked(fd: i32) -> bool {
    with(fd, |socket| socket.peeked.is_some()) == Ok(true)
}

/// Reads a result of the host, where errors are negative.
pub(crate) fn of_host(result: i32) -> Answer {
    if result < 0 { Err(-result) } else { Ok(result) }
}

fn placeholder() -> Answer {
    std::fs::File::open("/dev/null").map(IntoRawFd::into_raw_fd).map_err(|error| error.raw_os_error().unwrap_or(EINVAL))
}

/// The number of an option that only the host has.
const REFUSES_CONNECTIONS: u32 = 10;

/// Passes an option to the host, if the host has it.
fn apply(fd: i32, name: Name, value: [u32; 4]) {
    let [first, second, ..] = value.map(u64::from);
    let (number, value) = match name {
        SO_KEEPALIVE => (1, first),
        TCP_KEEPIDLE => (2, first * SECOND),
        TCP_KEEPINTVL => (3, first * SECOND),
        TCP_KEEPCNT => (4, first),
        SO_LINGER => (5, if first == 0 { 0 } else { second + 1 }),
        SO_RCVBUF => (7, first),
        SO_SNDBUF => (8, first),
        _ => return,
    };
    option(fd, number, value);
}

/// Moves a new socket of the host to its descriptor.
fn adopt(fd: i32, new: i32) -> Answer {
    __wasi_fd_renumber(of_host(new)?, fd);
    with(fd, |socket| {
        socket.is_open = true;
        socket.options.iter().for_each(|(name, value)| apply(fd, *name, *value));
        0
    })
}

/// Gives a socket an address. Without one, it gets all that it can have.
fn bind(fd: i32, ip: Option<u32>, port: u32) -> Answer {
    let (is_udp, shares) = with(fd, |one| (one.is_udp, one.is_on(SO_REUSEPORT)))?;
    let wildcard = with(fd, |one| names::wildcard(one.family, one.is_on(IPV6_V6ONLY)))?;
    let ip = ip.filter(|ip| *ip != names::ALL_6).unwrap_or(wildcard);
    match adopt(fd, if is_udp { udp_open(ip, port) } else { listen_at(ip, port) }) {
        Err(EADDRINUSE) if shares => Err(refuse("bind to share a port with another socket")),
        answer => answer,
    }
}

fn bind_if_needed(fd: i32) -> Answer {
    if with(fd, |socket| socket.is_open)? { Ok(0) } else { bind(fd, None, 0) }
}

/// Repeats a call of a blocking socket until it has a result, or the timeout of the socket ends.
fn blocking(fd: i32, event: i16, flags: i32, mut call: impl FnMut() -> Answer) -> Answer {
    if flags & MSG_WAITALL != 0 {
        return Err(refuse("recv with MSG_WAITALL"));
    }
    let name = if event == POLLIN { SO_RCVTIMEO } else { SO_SNDTIMEO };
    let (is_open, blocks, time) = with(fd, |one| (one.is_open, one.is_blocking, one.options.get(&name).copied()))?;
    let timeout = match time.unwrap_or_default().map(u64::from) {
        [seconds, 0, micros, _] if seconds + micros > 0 => seconds * SECOND + micros * 1_000,
        _ => NEVER,
    };
    loop {
        match if is_open { call() } else { Err(ENOTCONN) } {
            Err(EAGAIN) if blocks && flags & MSG_DONTWAIT == 0 && !wait(&[(fd, event)], timeout).is_empty() => {}
            answer => return answer,
        }
    }
}

/// Returns the result of a `connect` that is under way: `EAGAIN` while there is none.
pub(crate) fn dial_result(fd: i32) -> Answer {
    if with(fd, |socket| socket.is_dialling) == Ok(true) {
        of_host(-connected(fd))?;
        with(fd, |socket| socket.is_dialling = false)?;
    }
    Ok(0)
}

/// Makes a descriptor a new socket.
fn add(fd: i32, family: i32, kind: i32) -> i32 {
    let (is_udp, is_blocking, is_open) = (kind & 0xff == SOCK_DGRAM, kind & SOCK_NONBLOCK == 0, family == AF_UNIX);
    let options = DEFAULTS.into_iter().chain([(SO_TYPE, kind as u32 & 0xff)]);
    let options = options.map(|(name, value)| (name, [value, 0, 0, 0])).collect();
    SOCKETS.lock().unwrap().insert(fd, Socket { family, is_udp, is_blocking, is_open, options, ..Socket::default() });
    fd
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_socket(family: i32, kind: i32, _protocol: i32) -> i32 {
    let unix = || local::open(Call::Socket, kind & 0xff == SOCK_DGRAM, std::ptr::null_mut());
    returned(|| Ok(add(if family == AF_UNIX { unix() } else { placeholder() }?, family, kind)))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_socketpair(family: i32, kind: i32, _protocol: i32, ends: &mut [i32; 2]) -> i32 {
    returned(|| {
        if family == AF_UNIX {
            local::open(Call::Pair, kind & 0xff == SOCK_DGRAM, ends.as_mut_ptr())
        } else {
            Err(ENOTSUP)
        }?;
        *ends = ends.map(|fd| add(fd, family, kind));
        Ok(0)
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_bind(fd: i32, at: *const Address, len: usize) -> i32 {
    returned(|| {
        if is_local(fd) {
            return local::to(Call::Bind, &[fd as usize], at.cast(), len);
        }
        let (ip, port) = names::read(at).ok_or(EADDRNOTAVAIL)?;
        if with(fd, |socket| socket.is_open)? {
            return Err(EINVAL);
        }

        // The host has only listeners to hold a port. This one refuses connections until `listen`.
        bind(fd, Some(ip), port)?;
        option(fd, REFUSES_CONNECTIONS, 1);
        Ok(0)
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_listen(fd: i32, backlog: i32) -> i32 {
    returned(|| {
        if is_local(fd) {
            return local::call(Call::Listen, &[fd as usize, backlog as usize]);
        }
        bind_if_needed(fd)?;
        option(fd, REFUSES_CONNECTIONS, 0);
        Ok(0)
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_connect(fd: i32, to: *const Address, len: usize) -> i32 {
    returned(|| {
        if is_local(fd) {
            // A listener that has room again wakes nobody.
            loop {
                match local::to(Call::Connect, &[fd as usize], to.cast(), len) {
                    Err(EAGAIN) if with(fd, |socket| socket.is_blocking)? => drop(wait(&[], RETRY)),
                    answer => return answer,
                }
            }
        }
        let (ip, port) = names::read_peer(to).ok_or(ENETUNREACH)?;
        if with(fd, |socket| socket.is_udp)? {
            return bind_if_needed(fd).and_then(|_| of_host(-udp_connect(fd, ip, port)));
        }
        // A bound socket holds its port as a listener, and gives it up now.
        let own = address(fd, 0);
        __wasi_fd_renumber(placeholder()?, fd);
        adopt(fd, dial_from((own >> 16) as u32, own as u32 & 0xffff, ip, port))?;
        with(fd, |socket| socket.is_dialling = true)?;
        if with(fd, |socket| socket.is_blocking)? {
            blocking(fd, POLLOUT, 0, || dial_result(fd))
        } else {
            Err(EINPROGRESS)
        }
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_accept4(fd: i32, from: *mut u8, len: *mut usize, flags: i32) -> i32 {
    returned(|| {
        let mut new = 0;
        if is_local(fd) {
            new = blocking(fd, POLLIN, 0, || local::from(Call::Accept, &[fd as usize], from, len))?;
        } else {
            blocking(fd, POLLIN, 0, || of_host(-i32::from(__wasi_sock_accept(fd, 0, &mut new))))?;
            names::write(address(new, 1), with(fd, |listener| listener.family)?, from, len);
        }
        let socket = with(fd, |listener| Socket { is_blocking: flags & SOCK_NONBLOCK == 0, ..listener.clone() })?;
        SOCKETS.lock().unwrap().insert(new, socket);
        Ok(new)
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_accept(fd: i32, from: *mut u8, len: *mut usize) -> i32 {
    __wrap_accept4(fd, from, len, 0)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_getsockname(fd: i32, out: *mut u8, len: *mut usize) -> i32 {
    if is_local(fd) {
        return returned(|| local::from(Call::OwnName, &[fd as usize], out, len));
    }
    returned(|| with(fd, |socket| names::write(address(fd, 0), socket.family, out, len)).map(|()| 0))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_getpeername(fd: i32, out: *mut u8, len: *mut usize) -> i32 {
    if is_local(fd) {
        return returned(|| local::from(Call::PeerName, &[fd as usize], out, len));
    }
    returned(|| match (dial_result(fd), address(fd, 1)) {
        (Err(_), _) | (_, 0) => Err(ENOTCONN),
        (_, peer) => with(fd, |socket| names::write(peer, socket.family, out, len)).map(|()| 0),
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_setsockopt(fd: i32, level: i32, name: i32, bytes: *const u8, len: usize) -> i32 {
    let mut value = [0_u32; 4];
    bytes.copy_to(value.as_mut_ptr().cast(), len.min(size_of_val(&value)));
    apply(fd, (level, name), value);
    returned(|| with(fd, |socket| socket.options.insert((level, name), value)).map(|_| 0))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_getsockopt(fd: i32, level: i32, name: i32, out: *mut u8, len: &mut usize) -> i32 {
    returned(|| {
        let (set, is_udp) = with(fd, |socket| (socket.options.get(&(level, name)).copied(), socket.is_udp))?;
        let mut value = set.unwrap_or_default();
        value[0] = match (level, name) {
            SO_ERROR if is_local(fd) && local::take_reset(fd)? => ECONNRESET as u32,
            SO_ERROR => dial_result(fd).err().filter(|error| *error != EAGAIN).unwrap_or(0) as u32,
            // Linux doubles the size of a buffer.
            SO_SNDBUF | SO_RCVBUF if set.is_some() => value[0].saturating_mul(2),
            SO_SNDBUF | SO_RCVBUF if is_udp || is_local(fd) => 212_992,
            SO_SNDBUF => 16_384,
            SO_RCVBUF => 131_072,
            _ => value[0],
        };
        *len = size_of_val(&value).min(*len);
        out.copy_from(value.as_ptr().cast(), *len);
        Ok(0)
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_recvfrom(
    fd: i32,
    room: *mut u8,
    len: usize,
    flags: i32,
    out: *mut u8,
    size: *mut usize,
) -> i32 {
    returned(|| {
        if is_local(fd) {
            let first = [fd as usize, room as usize, len, flags as usize];
            return blocking(fd, POLLIN, flags, || local::from(Call::Receive, &first, out, size));
        }
        let (family, is_udp, peeked) = with(fd, |socket| (socket.family, socket.is_udp, socket.peeked.take()))?;
        let receive = |room: *mut u8, len: usize, from: &mut u64| {
            if is_udp { of_host(udp_receive(fd, room, len, from)) } else { of_c(__real_read(fd, room, len)) }
        };
        let (has_peeked, peeks) = (peeked.is_some(), flags & MSG_PEEK != 0);
        let (mut bytes, mut from) = peeked.unwrap_or_default();
        let count = if has_peeked || peeks {
            let mut more = vec![0; if is_udp { DATAGRAM_BYTES } else { len.saturating_sub(bytes.len()) }];
            let mut fill = || receive(more.as_mut_ptr(), more.len(), &mut from);
            let added = match (has_peeked, is_udp) {
                (false, _) => blocking(fd, POLLIN, flags, fill)?,
                (true, false) => fill().unwrap_or(0),
                (true, true) => 0,
            };
            bytes.extend(&more[..added as usize]);
            let count = len.min(bytes.len());
            room.copy_from(bytes.as_ptr(), count);
            bytes.drain(..if peeks { 0 } else { count });
            let stays = if is_udp { peeks } else { !bytes.is_empty() };
            with(fd, |socket| socket.peeked = stays.then_some((bytes, from)))?;
            count as i32
        } else {
            blocking(fd, POLLIN, flags, || receive(room, len, &mut from))?
        };
        names::write(from, family, out, size);
        Ok(count)
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_recv(fd: i32, room: *mut u8, len: usize, flags: i32) -> i32 {
    __wrap_recvfrom(fd, room, len, flags, std::ptr::null_mut(), std::ptr::null_mut())
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_read(fd: i32, room: *mut u8, len: usize) -> i32 {
    if is_socket(fd) { __wrap_recv(fd, room, len, 0) } else { __real_read(fd, room, len) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_readv(fd: i32, rooms: *mut IoSliceMut<'_>, count: usize) -> i32 {
    if !is_socket(fd) {
        return __real_readv(fd, rooms.cast(), count);
    }
    let rooms = std::slice::from_raw_parts_mut(rooms, count);
    let mut bytes = vec![0; rooms.iter().map(|room| room.len()).sum()];
    returned(|| {
        let read = of_c(__wrap_recv(fd, bytes.as_mut_ptr(), bytes.len(), 0))?;
        std::io::Read::read_vectored(&mut &bytes[..read as usize], rooms).map(|_| read).map_err(|_| EINVAL)
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_sendto(
    fd: i32,
    data: *const u8,
    len: usize,
    flags: i32,
    to: *const Address,
    size: usize,
) -> i32 {
    if to.is_null() {
        return __wrap_send(fd, data, len, flags);
    }
    returned(|| {
        if is_local(fd) {
            let first = [fd as usize, data as usize, len, 0];
            return blocking(fd, POLLOUT, flags, || local::to(Call::Send, &first, to.cast(), size));
        }
        let (ip, port) = names::read_peer(to).ok_or(ENETUNREACH)?;
        bind_if_needed(fd)?;
        of_host(-udp_send(fd, ip, port, data, len)).map(|_| len as i32)
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_send(fd: i32, data: *const u8, len: usize, flags: i32) -> i32 {
    let unix = || local::call(Call::Send, &[fd as usize, data as usize, len]);
    returned(|| blocking(fd, POLLOUT, flags, || if is_local(fd) { unix() } else { of_c(__real_write(fd, data, len)) }))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_write(fd: i32, data: *const u8, len: usize) -> i32 {
    if is_socket(fd) { __wrap_send(fd, data, len, 0) } else { __real_write(fd, data, len) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_writev(fd: i32, parts: *const u8, count: usize) -> i32 {
    let write = || __real_writev(fd, parts, count);
    if is_socket(fd) { returned(|| blocking(fd, POLLOUT, 0, || of_c(write()))) } else { write() }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_shutdown(fd: i32, how: i32) -> i32 {
    // The numbers of WASI are one more than those of Linux.
    let unix = || local::call(Call::Shutdown, &[fd as usize, how.wrapping_sub(1) as usize]);
    if is_local(fd) { returned(unix) } else { __real_shutdown(fd, how) }
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_recvmsg(_fd: i32, _message: *mut u8, _flags: i32) -> i32 {
    returned(|| Err(refuse("recvmsg")))
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_sendmsg(_fd: i32, _message: *const u8, _flags: i32) -> i32 {
    returned(|| Err(refuse("sendmsg")))
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_close(fd: i32) -> i32 {
    if crate::files::close_copy(fd) {
        return 0;
    }
    SOCKETS.lock().unwrap().remove(&fd);
    __real_close(fd)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_fcntl(fd: i32, command: i32, more: *const i32) -> i32 {
    let own = match command {
        F_GETFL => with(fd, |socket| if socket.is_blocking { 0 } else { O_NONBLOCK }),
        F_SETFL => with(fd, |socket| socket.is_blocking = *more & O_NONBLOCK == 0).map(|()| 0),
        F_DUPFD_CLOEXEC => Ok(crate::files::__wrap_dup(fd)),
        F_GETLK..=F_SETLKW | F_OFD_GETLK..=F_OFD_SETLKW => {
            Ok(returned(|| lock_record(fd, command, &mut **more.cast::<*mut Flock>())))
        }
        _ => Err(ENOTSOCK),
    };
    own.unwrap_or_else(|_| __real_fcntl(fd, command, more))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_ioctl(fd: i32, request: i32, more: *const *const i32) -> i32 {
    let is_done = request == FIONBIO && with(fd, |socket| socket.is_blocking = **more == 0).is_ok();
    if is_done { 0 } else { __real_ioctl(fd, request, more) }
}
