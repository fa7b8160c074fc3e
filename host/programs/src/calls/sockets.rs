//! Sockets: TCP, UDP, and Unix sockets between the programs of a test.

use super::abi::{Caller, RAFTBOX, memory_and_process, to_errno, to_value_or_errno, with_memory, with_process};
use crate::errno::{Errno, SyscallResult};
use crate::files::Descriptor;
use crate::memory::{Buffer, GuestPtr, Memory};
use crate::net::Network;
use crate::net::tcp::{Address, SocketId};
use crate::process::Process;
use wasmtime::Linker;

fn network(process: &mut Process) -> &mut dyn Network {
    process.kernel.network().0
}

/// Returns an address as a number: the IP address, and 16 bits for the port.
fn packed(Address { ip, port }: Address) -> u64 {
    u64::from(ip) << 16 | u64::from(port)
}

fn address_of(ip: u32, port: u32) -> SyscallResult<Address> {
    Ok(Address { ip, port: u16::try_from(port).map_err(|_| Errno::Invalid)? })
}

/// Listens at a port of an address; 0 stands for all addresses.
fn listen(process: &mut Process, ip: u32, port: u32) -> SyscallResult<u32> {
    let socket = network(process).listen(address_of(ip, port)?)?;
    Ok(process.descriptors.add(Descriptor::Socket(socket)))
}

/// Connects to a port of another program, or of this one. 0 for its own address or port means any.
fn dial(process: &mut Process, own_ip: u32, own_port: u32, ip: u32, port: u32) -> SyscallResult<u32> {
    let (now, from, to) = (process.kernel.clock.now, address_of(own_ip, own_port)?, address_of(ip, port)?);
    let socket = network(process).dial(from, to, now)?;
    Ok(process.descriptors.add(Descriptor::Socket(socket)))
}

fn socket(process: &mut Process, fd: u32) -> SyscallResult<SocketId> {
    match process.descriptors.get(fd)? {
        Descriptor::Socket(socket) => Ok(*socket),
        _ => Err(Errno::BadDescriptor.into()),
    }
}

/// Returns the error number of a new connection.
fn connected(process: &mut Process, fd: u32) -> SyscallResult {
    let socket = socket(process, fd)?;
    network(process).connected(socket)
}

/// Returns the address of one end of a connection.
fn address(process: &mut Process, fd: u32, is_remote: bool) -> SyscallResult<u64> {
    let socket = socket(process, fd)?;
    network(process).address(socket, is_remote).map(packed)
}

/// Sets an option of a connection.
fn option(process: &mut Process, fd: u32, option: u32, value: u64) -> SyscallResult {
    let socket = socket(process, fd)?;
    network(process).set_option(socket, option, value)
}

pub(super) fn sock_accept(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    _: u32,
    fd_ptr: GuestPtr,
) -> SyscallResult {
    let listener = socket(process, fd)?;
    let socket = network(process).accept(listener)?;
    let fd = process.descriptors.add(Descriptor::Socket(socket));
    memory.write_u32(fd_ptr, fd)
}

pub(super) fn sock_shutdown(process: &mut Process, _: &mut Memory<'_>, fd: u32, how: u32) -> SyscallResult {
    /// The flags for the end of reading and of writing.
    const READING: u32 = 1;
    const WRITING: u32 = 2;
    let (socket, now) = (socket(process, fd)?, process.kernel.clock.now);
    network(process).shut_down(socket, how & READING != 0, how & WRITING != 0, now)
}

/// Reads from a connection.
pub(super) fn read(
    process: &mut Process,
    memory: &mut Memory<'_>,
    socket: SocketId,
    buffers: &[Buffer],
) -> SyscallResult<u32> {
    let (most, now) = (Buffer::total_len(buffers), process.kernel.clock.now);
    let bytes = network(process).receive(socket, most, now)?;
    process.kernel.drop_parcels();
    memory.scatter(buffers, &bytes)
}

/// Writes to a connection, as much as fits.
pub(super) fn write(process: &mut Process, socket: SocketId, bytes: &[u8]) -> SyscallResult<usize> {
    process.note_send(bytes);
    let (network, clock) = process.kernel.network();
    network.send(socket, bytes, clock)
}

fn udp_open(process: &mut Process, ip: u32, port: u32) -> SyscallResult<u32> {
    let socket = network(process).udp()?.open(address_of(ip, port)?)?;
    Ok(process.descriptors.add(Descriptor::Socket(socket)))
}

fn udp_connect(process: &mut Process, fd: u32, ip: u32, port: u32) -> SyscallResult {
    let socket = socket(process, fd)?;
    network(process).udp()?.connect(socket, address_of(ip, port)?)
}

fn udp_send(process: &mut Process, fd: u32, ip: u32, port: u32, data: &[u8]) -> SyscallResult {
    let socket = socket(process, fd)?;
    process.note_send(data);
    network(process).udp()?.write(socket, Some(address_of(ip, port)?), data).map(drop)
}

/// Receives a datagram, and writes its sender to `sender_ptr`. Returns the number of bytes.
fn udp_receive(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    buffer: Buffer,
    sender_ptr: GuestPtr,
) -> SyscallResult<u32> {
    let socket = socket(process, fd)?;
    let (sender, data) = network(process).udp()?.read(socket, buffer.len as usize)?;
    memory.write_u64(sender_ptr, packed(sender))?;
    memory.scatter(&[buffer], &data)
}

/// `open_unix` emulates each Unix socket with a TCP port at this address, 127.255.255.7.
const UNIX: u32 = 0x7fff_ff07;

fn open_unix(process: &mut Process, path: &str, listens: bool) -> SyscallResult<u32> {
    if !listens {
        let port = *process.kernel.family.unix.get(path).ok_or(Errno::NoEntry)?;
        return dial(process, 0, 0, UNIX, port.into());
    }
    let fd = listen(process, UNIX, 0)?;
    let listener = socket(process, fd)?;
    let port = network(process).address(listener, false)?.port;
    process.kernel.family.unix.retain(|_, earlier| *earlier != port);
    process.kernel.family.unix.insert(path.to_owned(), port);
    Ok(fd)
}

/// Defines the functions that raftbox adds.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    with_process!(linker, |process|
        to_value_or_errno listen(port: u32) => listen(process, 0, port);
        to_value_or_errno listen_at(ip: u32, port: u32) => listen(process, ip, port);
        to_value_or_errno dial(ip: u32, port: u32) => dial(process, 0, 0, ip, port);
        to_value_or_errno dial_from(own_ip: u32, own_port: u32, ip: u32, port: u32) =>
            dial(process, own_ip, own_port, ip, port);
        to_errno connected(fd: u32) => connected(process, fd);
        to_errno option(fd: u32, number: u32, value: u64) => option(process, fd, number, value);
        to_value_or_errno udp_open(ip: u32, port: u32) => udp_open(process, ip, port);
        to_errno udp_connect(fd: u32, ip: u32, port: u32) => udp_connect(process, fd, ip, port);
    );
    with_memory!(linker, |process, memory|
        to_errno udp_send(fd: u32, ip: u32, port: u32, buf_ptr: GuestPtr, buf_len: u32) =>
            memory.read(buf_ptr, buf_len).and_then(|data| udp_send(process, fd, ip, port, data));
        to_value_or_errno udp_receive(fd: u32, buf_ptr: GuestPtr, buf_len: u32, sender_ptr: GuestPtr) =>
            udp_receive(process, memory, fd, Buffer::new(buf_ptr, buf_len), sender_ptr);
        to_value_or_errno open_unix(path_ptr: GuestPtr, path_len: u32, listens: u32) =>
            memory.read_str(path_ptr, path_len).and_then(|path| open_unix(process, path, listens != 0));
    );
    linker.func_wrap(RAFTBOX, "address", |mut caller: Caller<'_>, fd: u32, is_remote: u32| {
        address(caller.data_mut(), fd, is_remote != 0).unwrap_or_default()
    })?;
    linker.func_wrap(RAFTBOX, "shares_unix", |caller: Caller<'_>| {
        u32::from(caller.data().kernel.executables.has_others())
    })?;
    Ok(())
}
