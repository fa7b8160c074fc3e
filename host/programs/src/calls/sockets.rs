//! Socket calls that do a whole job in one step: TCP, UDP, and Unix sockets between the programs of a test.
//!
//! WASI can accept connections, but cannot create a socket. So raftbox's copies of the libraries of Go and Rust import
//! these calls. For example, `listen` stands for Linux's `socket`, `bind` and `listen`; `socket_calls` has those.
//!
//! Each call translates between descriptors and the sockets of the machine's [`Network`]. None waits: the program gets
//! `EAGAIN`, and polls the descriptor.

use super::abi::{Caller, RAFTBOX, memory_and_process, to_errno, to_value_or_errno, with_memory, with_process};
use crate::errno::{Errno, SyscallResult};
use crate::files::Descriptor;
use crate::memory::{Buffer, GuestPtr, Memory};
use crate::net::Network;
use crate::net::tcp::{Address, SocketId};
use crate::process::Process;
use wasmtime::Linker;

/// The wildcard for all addresses of the machine.
const ANY_IP: u32 = 0;
/// Lets the machine choose a free port.
const ANY_PORT: u32 = 0;
/// The import `open_unix` emulates each Unix socket with a TCP port at this address, 127.255.255.7.
const UNIX_SOCKET_IP: u32 = 0x7fff_ff07;

/// Defines the functions that raftbox adds. The first word of a line converts the result for the program.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    with_process!(linker, |process|
        to_value_or_errno listen(port: u32) => listen(process, ANY_IP, port);
        to_value_or_errno listen_at(ip: u32, port: u32) => listen(process, ip, port);
        to_value_or_errno dial(ip: u32, port: u32) => dial(process, ANY_IP, ANY_PORT, ip, port);
        to_value_or_errno dial_from(local_ip: u32, local_port: u32, ip: u32, port: u32) =>
            dial(process, local_ip, local_port, ip, port);
        to_errno connected(fd: u32) => dial_result(process, fd);
        to_errno option(fd: u32, option: u32, value: u64) => set_option(process, fd, option, value);
        to_value_or_errno udp_open(ip: u32, port: u32) => udp_open(process, ip, port);
        to_errno udp_connect(fd: u32, ip: u32, port: u32) => udp_connect(process, fd, ip, port);
    );

    with_memory!(linker, |process, memory|
        to_errno udp_send(fd: u32, ip: u32, port: u32, buf_ptr: GuestPtr, buf_len: u32) =>
            memory.read(buf_ptr, buf_len).and_then(|data| udp_send(process, fd, ip, port, data));
        to_value_or_errno udp_receive(fd: u32, buf_ptr: GuestPtr, buf_len: u32, sender_ptr: GuestPtr) =>
            udp_receive(process, memory, fd, Buffer::new(buf_ptr, buf_len), sender_ptr);
        to_value_or_errno open_unix(path_ptr: GuestPtr, path_len: u32, listens: u32) =>
            memory.read_str(path_ptr, path_len).and_then(|path| {
                if listens != 0 { listen_unix(process, path) } else { dial_unix(process, path) }
            });
    );

    linker.func_wrap(RAFTBOX, "address", |mut caller: Caller<'_>, fd: u32, is_remote: u32| {
        socket_address(caller.data_mut(), fd, is_remote != 0).map(pack_address).unwrap_or_default()
    })?;
    // Whether the test can start other programs, which must then be able to reach its Unix sockets.
    linker.func_wrap(RAFTBOX, "shares_unix", |caller: Caller<'_>| {
        u32::from(caller.data().kernel.executables.has_others())
    })?;
    Ok(())
}

fn network(process: &mut Process) -> &mut dyn Network {
    let (network, _clock) = process.kernel.network();
    network
}

/// Returns an address as a number: the IP address, and 16 bits for the port.
fn pack_address(Address { ip, port }: Address) -> u64 {
    u64::from(ip) << 16 | u64::from(port)
}

fn checked_address(ip: u32, port: u32) -> SyscallResult<Address> {
    Ok(Address { ip, port: u16::try_from(port).map_err(|_| Errno::Invalid)? })
}

fn socket_id(process: &mut Process, fd: u32) -> SyscallResult<SocketId> {
    match process.descriptors.get(fd)? {
        Descriptor::Socket(socket) => Ok(*socket),
        _ => Err(Errno::BadDescriptor.into()),
    }
}

/// Listens for TCP connections, and returns the new descriptor.
fn listen(process: &mut Process, ip: u32, port: u32) -> SyscallResult<u32> {
    let socket = network(process).listen(checked_address(ip, port)?)?;
    Ok(process.descriptors.add(Descriptor::Socket(socket)))
}

/// Begins a TCP connection to another program, or to this one, and returns the new descriptor.
fn dial(process: &mut Process, local_ip: u32, local_port: u32, ip: u32, port: u32) -> SyscallResult<u32> {
    let now = process.kernel.clock.now;
    let local = checked_address(local_ip, local_port)?;
    let remote = checked_address(ip, port)?;
    let socket = network(process).dial(local, remote, now)?;
    Ok(process.descriptors.add(Descriptor::Socket(socket)))
}

/// Returns whether a [`dial`] has succeeded. Fails with `EAGAIN` during the handshake.
fn dial_result(process: &mut Process, fd: u32) -> SyscallResult {
    let socket = socket_id(process, fd)?;
    network(process).connected(socket)
}

/// Implements `getpeername` for the remote end, and `getsockname` for the local one.
fn socket_address(process: &mut Process, fd: u32, is_remote: bool) -> SyscallResult<Address> {
    let socket = socket_id(process, fd)?;
    network(process).address(socket, is_remote)
}

/// Implements `setsockopt`, with the numbers of [`Network::set_option`].
fn set_option(process: &mut Process, fd: u32, option: u32, value: u64) -> SyscallResult {
    let socket = socket_id(process, fd)?;
    network(process).set_option(socket, option, value)
}

/// Implements WASI's `sock_accept`, and writes the new descriptor to `fd_ptr`.
pub(super) fn sock_accept(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    _flags: u32,
    fd_ptr: GuestPtr,
) -> SyscallResult {
    let listener = socket_id(process, fd)?;
    let socket = network(process).accept(listener)?;
    let fd = process.descriptors.add(Descriptor::Socket(socket));
    memory.write_u32(fd_ptr, fd)
}

/// Implements WASI's `sock_shutdown`. `how` has a bit for each direction that ends.
pub(super) fn sock_shutdown(process: &mut Process, _: &mut Memory<'_>, fd: u32, how: u32) -> SyscallResult {
    const READING: u32 = 1;
    const WRITING: u32 = 2;

    let socket = socket_id(process, fd)?;
    let now = process.kernel.clock.now;
    network(process).shut_down(socket, how & READING != 0, how & WRITING != 0, now)
}

/// Reads from a socket. Returns the number of bytes.
pub(super) fn read(
    process: &mut Process,
    memory: &mut Memory<'_>,
    socket: SocketId,
    buffers: &[Buffer],
) -> SyscallResult<u32> {
    let now = process.kernel.clock.now;
    let bytes = network(process).receive(socket, Buffer::total_len(buffers), now)?;

    // A message on a Unix socket can carry descriptors, which a plain read cannot receive.
    process.kernel.close_undelivered_descriptors();
    memory.scatter(buffers, &bytes)
}

/// Writes to a socket. Returns the number of bytes that fit into its buffer.
pub(super) fn write(process: &mut Process, socket: SocketId, bytes: &[u8]) -> SyscallResult<usize> {
    process.note_send(socket, bytes);
    let (network, clock) = process.kernel.network();
    network.send(socket, bytes, clock)
}

/// Binds a new UDP socket, and returns its descriptor.
fn udp_open(process: &mut Process, ip: u32, port: u32) -> SyscallResult<u32> {
    let socket = network(process).udp()?.open(checked_address(ip, port)?)?;
    Ok(process.descriptors.add(Descriptor::Socket(socket)))
}

fn udp_connect(process: &mut Process, fd: u32, ip: u32, port: u32) -> SyscallResult {
    let socket = socket_id(process, fd)?;
    network(process).udp()?.connect(socket, checked_address(ip, port)?)
}

fn udp_send(process: &mut Process, fd: u32, ip: u32, port: u32, data: &[u8]) -> SyscallResult {
    let socket = socket_id(process, fd)?;
    process.note_send(socket, data);
    network(process).udp()?.write(socket, Some(checked_address(ip, port)?), data).map(drop)
}

/// Receives a datagram, and writes its sender to `sender_ptr`. Returns the number of bytes.
fn udp_receive(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    buffer: Buffer,
    sender_ptr: GuestPtr,
) -> SyscallResult<u32> {
    let socket = socket_id(process, fd)?;
    let (sender, data) = network(process).udp()?.read(socket, buffer.len as usize)?;
    memory.write_u64(sender_ptr, pack_address(sender))?;
    memory.scatter(&[buffer], &data)
}

/// Listens at a free TCP port, and registers it for the path of a Unix socket. Returns the new descriptor.
fn listen_unix(process: &mut Process, path: &str) -> SyscallResult<u32> {
    let fd = listen(process, UNIX_SOCKET_IP, ANY_PORT)?;
    let port = socket_address(process, fd, false)?.port;

    // A closed listener may have had the same port. Its path must not lead to this one.
    let ports_by_path = &mut process.kernel.family.unix_socket_ports;
    ports_by_path.retain(|_, earlier| *earlier != port);
    ports_by_path.insert(path.to_owned(), port);
    Ok(fd)
}

fn dial_unix(process: &mut Process, path: &str) -> SyscallResult<u32> {
    let port = *process.kernel.family.unix_socket_ports.get(path).ok_or(Errno::NoEntry)?;
    dial(process, ANY_IP, ANY_PORT, UNIX_SOCKET_IP, port.into())
}
