//! Linux's system calls on sockets, from `socket` to `recvmsg`, for Go programs.
//!
//! raftbox's copy of Go's library (`calls_sockets.go`) passes each such call to the one import `socket_call`, with the
//! number and the structures of `linux/arm64`. This file decodes the arguments, and lets the machine's [`Stack`] do the
//! work. No call waits: it fails with `EAGAIN`, and Go repeats it. A call that needs a feature which the machine lacks
//! fails with `ENOSYS`, and prints a warning.
//!
//! A message on a Unix socket can carry descriptors (`SCM_RIGHTS`). The kernel keeps them on their way, and the message
//! has only the ID of their list.

use super::abi::{Caller, RAFTBOX, memory_and_process, running_test, to_value_or_errno};
use crate::errno::{Errno, SyscallResult};
use crate::files::{AT_FDCWD, Descriptor, InodeId, LastComponent, ROOT, ResolvedPath, S_IFSOCK, W_OK};
use crate::memory::{Buffer, GuestPtr, Memory};
use crate::net::Stack;
use crate::net::sockets::{Family, Kind, Name, Path, TIMEOUTS};
use crate::net::tcp::SocketId;
use crate::process::Process;
use std::net::{IpAddr, SocketAddr};
use wasmtime::Linker;

/// The numbers of the system calls.
mod number {
    pub(super) const SOCKET: u32 = 198;
    pub(super) const SOCKETPAIR: u32 = 199;
    pub(super) const BIND: u32 = 200;
    pub(super) const LISTEN: u32 = 201;
    pub(super) const ACCEPT: u32 = 202;
    pub(super) const CONNECT: u32 = 203;
    pub(super) const GETSOCKNAME: u32 = 204;
    pub(super) const GETPEERNAME: u32 = 205;
    pub(super) const SENDTO: u32 = 206;
    pub(super) const RECVFROM: u32 = 207;
    pub(super) const SETSOCKOPT: u32 = 208;
    pub(super) const GETSOCKOPT: u32 = 209;
    pub(super) const SHUTDOWN: u32 = 210;
    pub(super) const SENDMSG: u32 = 211;
    pub(super) const RECVMSG: u32 = 212;
    pub(super) const ACCEPT4: u32 = 242;
}

/// The flags of a new socket.
const SOCK_NONBLOCK: u32 = 0o4000;
const SOCK_CLOEXEC: u32 = 0o200_0000;

/// The flags of a message.
const MSG_OOB: u32 = 1;
const MSG_PEEK: u32 = 2;
const MSG_CTRUNC: u32 = 8;
const MSG_TRUNC: u32 = 0x20;
const MSG_WAITALL: u32 = 0x100;
const MSG_ERRQUEUE: u32 = 0x2000;
const MSG_FASTOPEN: u32 = 0x2000_0000;
const MSG_CMSG_CLOEXEC: u32 = 0x4000_0000;
const UNSUPPORTED_FLAGS: u32 = MSG_OOB | MSG_WAITALL | MSG_ERRQUEUE | MSG_FASTOPEN;

/// A control message begins with a `cmsghdr`: its length in 8 bytes, its level in 4, and its type in 4.
const CMSGHDR_BYTES: u32 = 16;
const SOL_SOCKET: u32 = 1;
const SCM_RIGHTS: u32 = 1;

/// The most bytes that one send copies. No socket buffer takes this many.
const SEND_BYTES_MAX: usize = 8 << 20;

/// Encodes an address as a `sockaddr`. Each kind begins with its family in 2 bytes, and a port is big-endian:
///
/// ```text
/// sockaddr_in    2, 0    port   IP address (4)   zeros (8)
/// sockaddr_in6   10, 0   port   flow (4)         IP address (16)   scope (4)
/// sockaddr_un    1, 0    a path with a final 0, or a 0 and an abstract name
/// ```
fn encode_sockaddr(name: &Name) -> Vec<u8> {
    let family = |family: Family| (family as u16).to_le_bytes();
    match name {
        Name::Ip(SocketAddr::V4(address)) => {
            [&family(Family::Ip4)[..], &address.port().to_be_bytes(), &address.ip().octets(), &[0; 8]].concat()
        }
        Name::Ip(SocketAddr::V6(address)) => {
            [&family(Family::Ip6)[..], &address.port().to_be_bytes(), &[0; 4], &address.ip().octets(), &[0; 4]].concat()
        }
        Name::Unix(Path { text, .. }) => {
            let terminator: &[u8] = if is_file_path(text) { &[0] } else { &[] };
            [&family(Family::Unix), &text[..], terminator].concat()
        }
    }
}

fn decode_sockaddr(bytes: &[u8]) -> SyscallResult<Name> {
    const AF_UNIX: u8 = Family::Unix as u8;
    const AF_INET: u8 = Family::Ip4 as u8;
    const AF_INET6: u8 = Family::Ip6 as u8;
    const UNIX_PATH_MAX: usize = 108;
    const SOCKADDR_IN_BYTES: usize = 16;

    let with_port = |ip: IpAddr| Name::Ip(SocketAddr::new(ip, u16::from_be_bytes([bytes[2], bytes[3]])));
    match *bytes {
        [AF_UNIX, 0, ref text @ ..] if text.len() <= UNIX_PATH_MAX => {
            // A path ends at its first 0. An abstract name begins with one, and takes all bytes.
            let end = text.iter().position(|byte| *byte == 0).filter(|end| *end > 0).unwrap_or(text.len());
            Ok(Name::Unix(Path { text: text[..end].to_vec(), inode: None }))
        }
        [AF_INET, 0, _, _, a, b, c, d, ..] if bytes.len() >= SOCKADDR_IN_BYTES => Ok(with_port([a, b, c, d].into())),
        [AF_INET6, 0, _, _, _, _, _, _, ref rest @ ..] => {
            let octets = *rest.first_chunk::<16>().ok_or(Errno::Invalid)?;
            Ok(with_port(octets.into()))
        }
        [] | [_] | [AF_UNIX | AF_INET | AF_INET6, 0, ..] => Err(Errno::Invalid.into()),
        _ => Err(Errno::WrongFamily.into()),
    }
}

/// Whether the name of a Unix socket is a path in the file system, and neither empty nor abstract.
fn is_file_path(text: &[u8]) -> bool {
    text.first().is_some_and(|first| *first != 0)
}

/// How a call uses the path of a Unix socket.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PathUse {
    Create,
    Open,
}

/// The outcome of a receive.
struct Received {
    /// The result of the system call.
    len: u32,
    /// Whether the message was longer than the buffers.
    is_truncated: bool,
}

/// One system call in progress.
struct Call<'a> {
    process: &'a mut Process,
    memory: Memory<'a>,
    /// The path of the folder in which the process began.
    initial_folder: Buffer,
    umask: u32,
    /// The feature that the warning names, if the call fails with `ENOSYS`.
    feature: &'static str,
}

// Arguments and results.
impl Call<'_> {
    fn stack(&mut self) -> SyscallResult<&mut Stack> {
        let (network, _clock) = self.process.kernel.network();
        network.stack()
    }

    fn add_descriptor(&mut self, id: SocketId, flags: u32) -> u32 {
        let blocks = flags & SOCK_NONBLOCK == 0;
        self.process.kernel.set_blocks(&Descriptor::Socket(id), blocks);
        self.process.descriptors.add(Descriptor::Socket(id))
    }

    fn unsupported<T>(&mut self, feature: &'static str) -> SyscallResult<T> {
        self.feature = feature;
        Err(Errno::NotSupported.into())
    }

    /// Reads `N` words of 64 bits, and returns their lower halves. The program has only 32 bits of addresses.
    fn read_words<const N: usize>(&self, ptr: GuestPtr) -> SyscallResult<[u32; N]> {
        let (halves, _) = self.memory.read(ptr, u32::try_from(8 * N).unwrap_or_default())?.as_chunks();
        Ok(std::array::from_fn(|index| u32::from_le_bytes(halves[2 * index])))
    }

    /// Writes as much of a value as fits into a buffer whose size is at `len_ptr`. Returns the number of written bytes.
    fn write_truncated(&mut self, ptr: GuestPtr, len_ptr: GuestPtr, value: &[u8]) -> SyscallResult<u32> {
        let len = u32::from_le_bytes(self.memory.read(len_ptr, 4)?.try_into().unwrap_or_default());
        self.memory.scatter(&[Buffer::new(ptr, len)], value)
    }

    /// Writes an address and its whole length, unless the pointer is null.
    fn write_sockaddr(&mut self, ptr: GuestPtr, len_ptr: GuestPtr, name: Option<&Name>) -> SyscallResult {
        if ptr.is_null() {
            return Ok(());
        }
        let bytes = name.map(encode_sockaddr).unwrap_or_default();
        self.write_truncated(ptr, len_ptr, &bytes)?;
        self.memory.write_u32(len_ptr, u32::try_from(bytes.len()).unwrap_or_default())
    }

    /// Reads an address. If it is the path of a Unix socket, this also finds or creates the file.
    fn read_sockaddr(&mut self, sockaddr: Buffer, path_use: PathUse) -> SyscallResult<Name> {
        let mut name = decode_sockaddr(self.memory.read(sockaddr.ptr, sockaddr.len)?)?;
        if let Name::Unix(Path { text, inode }) = &mut name
            && is_file_path(text)
        {
            let resolved = self.resolve_socket_path(text, path_use)?;
            *inode = Some(match path_use {
                PathUse::Create => self.create_socket_file(&resolved)?,
                PathUse::Open => {
                    let file = resolved.inode()?;
                    self.process.kernel.files.check_access(file, W_OK)?;
                    file
                }
            });
        }
        Ok(name)
    }

    fn resolve_socket_path(&mut self, text: &[u8], path_use: PathUse) -> SyscallResult<ResolvedPath> {
        // A process has a descriptor for its current folder only after a `chdir`, or as a child.
        let (base, prefix) = match self.process.descriptors.file(AT_FDCWD) {
            _ if text[0] == b'/' => (ROOT, ""),
            Ok(current_folder) => (current_folder.inode, "."),
            Err(_) => (ROOT, self.memory.read_str(self.initial_folder.ptr, self.initial_folder.len)?),
        };
        let path = format!("{prefix}/{}", std::str::from_utf8(text).map_err(|_| Errno::IllegalBytes)?);

        let last = match path_use {
            PathUse::Create => LastComponent::Name,
            PathUse::Open => LastComponent::Inode { follows: true },
        };
        Ok(self.process.kernel.files.look_up(base, &path, last)?.resolved)
    }

    fn create_socket_file(&mut self, resolved: &ResolvedPath) -> SyscallResult<InodeId> {
        if resolved.inode.is_some() {
            return Err(Errno::AddressInUse.into());
        }

        let kernel = &mut *self.process.kernel;
        kernel.files.check_access(resolved.folder, W_OK)?;
        let file = kernel.create_file(resolved)?;
        let permissions = u16::try_from(0o777 & !self.umask).unwrap_or_default();
        kernel.set_mode(file, Some(resolved), S_IFSOCK | permissions)?;
        Ok(file)
    }
}

// New sockets.
impl Call<'_> {
    /// Checks the arguments of `socket`. Only root may create raw sockets.
    fn check_type(&mut self, domain: u32, type_and_flags: u32, protocol: u32) -> SyscallResult<(Family, Kind)> {
        const AF_NETLINK: u32 = 16;
        const AF_PACKET: u32 = 17;
        const SOCK_STREAM: u32 = 1;
        const SOCK_DGRAM: u32 = 2;
        const SOCK_RAW: u32 = 3;
        const SOCK_SEQPACKET: u32 = 5;
        const SOCK_MAX: u32 = 11;
        const DEFAULT_PROTOCOL: u32 = 0;
        const IPPROTO_TCP: u32 = 6;
        const IPPROTO_UDP: u32 = 17;

        let socket_type = type_and_flags & !(SOCK_NONBLOCK | SOCK_CLOEXEC);
        if socket_type >= SOCK_MAX {
            return Err(Errno::Invalid.into());
        }
        let Some(family) = [Family::Unix, Family::Ip4, Family::Ip6].into_iter().find(|known| *known as u32 == domain)
        else {
            if domain == AF_NETLINK {
                drop(self.process.kernel.refuse_call("socket for netlink", None));
            }
            let errno = if domain == AF_PACKET { Errno::NotPermitted } else { Errno::WrongFamily };
            return Err(errno.into());
        };

        let is_ip = family != Family::Unix;
        let kind = match (socket_type, protocol) {
            (SOCK_STREAM, DEFAULT_PROTOCOL) => Kind::Stream,
            (SOCK_STREAM, IPPROTO_TCP) if is_ip => Kind::Stream,
            (SOCK_DGRAM, DEFAULT_PROTOCOL) => Kind::Datagram,
            (SOCK_DGRAM, IPPROTO_UDP) if is_ip => Kind::Datagram,
            (SOCK_SEQPACKET, DEFAULT_PROTOCOL) if !is_ip => Kind::SeqPacket,
            (SOCK_RAW, 1..) if is_ip => return Err(Errno::NotPermitted.into()),
            _ => return Err(Errno::NoProtocol.into()),
        };
        Ok((family, kind))
    }

    fn socket(&mut self, domain: u32, type_and_flags: u32, protocol: u32) -> SyscallResult<u32> {
        let (family, kind) = self.check_type(domain, type_and_flags, protocol)?;
        let pid = self.process.pid;
        let id = self.stack()?.open(family, kind, pid);
        Ok(self.add_descriptor(id, type_and_flags))
    }

    fn socketpair(&mut self, domain: u32, type_and_flags: u32, protocol: u32, fds_ptr: GuestPtr) -> SyscallResult {
        let (family, kind) = self.check_type(domain, type_and_flags, protocol)?;
        if family != Family::Unix {
            return Err(Errno::WrongOperation.into());
        }

        // Check the pointer first, so that a bad one leaks no sockets.
        self.memory.read(fds_ptr, 8)?;
        let pid = self.process.pid;
        let fds = self.stack()?.open_pair(kind, pid).map(|id| self.add_descriptor(id, type_and_flags));
        self.memory.write(fds_ptr, fds.map(u32::to_le_bytes).as_flattened())
    }

    fn accept(&mut self, id: SocketId, name_ptr: GuestPtr, name_len_ptr: GuestPtr, flags: u32) -> SyscallResult<u32> {
        let (connection, peer) = self.stack()?.accept_from(id)?;
        let fd = self.add_descriptor(connection, flags);
        self.write_sockaddr(name_ptr, name_len_ptr, Some(&peer))?;
        Ok(fd)
    }
}

// Messages.
impl Call<'_> {
    /// Sends the bytes of some buffers to the address in `sockaddr`, or without one to the peer.
    fn send(
        &mut self,
        id: SocketId,
        buffers: &[Buffer],
        flags: u32,
        sockaddr: Buffer,
        fd_list_id: Option<u64>,
    ) -> SyscallResult<u32> {
        if flags & UNSUPPORTED_FLAGS != 0 {
            return self.unsupported("send with MSG_OOB or MSG_FASTOPEN");
        }
        let has_address = !sockaddr.ptr.is_null() && sockaddr.len != 0;
        let destination = if has_address { Some(self.read_sockaddr(sockaddr, PathUse::Open)?) } else { None };

        let mut bytes = Vec::new();
        for Buffer { ptr, len } in buffers {
            let part = self.memory.read(*ptr, *len)?;
            bytes.extend(&part[..part.len().min(SEND_BYTES_MAX - bytes.len())]);
        }

        self.process.note_send(id, &bytes);
        let (network, clock) = self.process.kernel.network();
        let sent_len = network.stack()?.send_to(id, destination.as_ref(), &bytes, fd_list_id, clock)?;
        Ok(u32::try_from(sent_len).map_err(|_| Errno::Invalid)?)
    }

    /// Receives bytes into some buffers, and writes the address of their sender.
    fn receive(
        &mut self,
        id: SocketId,
        buffers: &[Buffer],
        flags: u32,
        name_ptr: GuestPtr,
        name_len_ptr: GuestPtr,
    ) -> SyscallResult<Received> {
        if flags & UNSUPPORTED_FLAGS != 0 {
            return self.unsupported("recv with MSG_OOB, MSG_WAITALL or MSG_ERRQUEUE");
        }

        let now = self.process.kernel.clock.now;
        let peeks = flags & MSG_PEEK != 0;
        let (sender, bytes) = self.stack()?.receive_from(id, Buffer::total_len(buffers), peeks, now)?;
        self.write_sockaddr(name_ptr, name_len_ptr, sender.as_ref())?;

        let copied_len = self.memory.scatter(buffers, &bytes)?;
        let message_len = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
        let len = if flags & MSG_TRUNC == 0 { copied_len } else { message_len };
        Ok(Received { len, is_truncated: copied_len < message_len })
    }

    /// Passes the descriptors in a control message to the kernel. Returns the ID of their list.
    fn read_rights(&mut self, id: SocketId, control: Buffer) -> SyscallResult<u64> {
        let is_unix = self.stack()?.socket(id)?.is_unix();
        let (chunks, _) = self.memory.read(control.ptr, control.len)?.as_chunks();
        let words: Vec<u32> = chunks.iter().copied().map(u32::from_le_bytes).collect();

        let is_only_message =
            |len: u32| (CMSGHDR_BYTES..=control.len).contains(&len) && control.len - len < CMSGHDR_BYTES;
        let fds = match words[..] {
            [len, 0, SOL_SOCKET, SCM_RIGHTS, ref data @ ..] if is_unix && is_only_message(len) => {
                &data[..(len - CMSGHDR_BYTES) as usize / 4]
            }
            _ => return self.unsupported("sendmsg with other control data than one list of descriptors"),
        };

        let mut descriptors = Vec::new();
        for &fd in fds {
            descriptors.push(self.process.descriptors.get(fd)?.clone());
        }
        Ok(self.process.kernel.store_fd_list(&descriptors))
    }

    /// Gives the descriptors of the last received message to the process, and lists them in a control message.
    ///
    /// Returns the length of that message, and the flag `MSG_CTRUNC` if some descriptors did not fit.
    fn write_rights(&mut self, control: Buffer) -> SyscallResult<(u32, u32)> {
        let Some(fd_list_id) = self.stack()?.take_arrived_fd_list_id() else { return Ok((0, 0)) };
        let mut descriptors = self.process.kernel.take_fd_list(fd_list_id);

        let capacity = control.len.saturating_sub(CMSGHDR_BYTES) as usize / 4;
        let excess = descriptors.split_off(descriptors.len().min(capacity));
        let flags = if excess.is_empty() { 0 } else { MSG_CTRUNC };
        self.process.kernel.discard(excess);
        if descriptors.is_empty() {
            return Ok((0, flags));
        }

        let len = CMSGHDR_BYTES + 4 * u32::try_from(descriptors.len()).expect("they fit into the control message");
        let mut bytes = [len, 0, SOL_SOCKET, SCM_RIGHTS].map(u32::to_le_bytes).concat();
        for descriptor in descriptors {
            bytes.extend(self.process.descriptors.add(descriptor).to_le_bytes());
        }
        self.memory.write(control.ptr, &bytes)?;
        Ok((len.next_multiple_of(8).min(control.len), flags))
    }

    fn read_msghdr(&self, msghdr_ptr: GuestPtr) -> SyscallResult<MessageHeader> {
        const IOV_MAX: u32 = 1_024;
        const IOVEC_BYTES: u32 = 16;

        let [name, name_len, iovs, iov_count, control, control_len, _flags] = self.read_words(msghdr_ptr)?;
        if iov_count > IOV_MAX {
            return Err(Errno::MessageSize.into());
        }

        let mut buffers = Vec::new();
        for index in 0..iov_count {
            let [address, len] = self.read_words(GuestPtr::new(iovs).wrapping_add(IOVEC_BYTES * index))?;
            buffers.push(buffer(address, len));
        }
        Ok(MessageHeader { sockaddr: buffer(name, name_len), buffers, control: buffer(control, control_len) })
    }

    fn sendmsg(&mut self, id: SocketId, msghdr_ptr: GuestPtr, flags: u32) -> SyscallResult<u32> {
        let MessageHeader { sockaddr, buffers, control } = self.read_msghdr(msghdr_ptr)?;
        let fd_list_id = if control.len > 0 { Some(self.read_rights(id, control)?) } else { None };

        let result = self.send(id, &buffers, flags, sockaddr, fd_list_id);
        if result.is_err()
            && let Some(fd_list_id) = fd_list_id
        {
            let unsent = self.process.kernel.take_fd_list(fd_list_id);
            self.process.kernel.discard(unsent);
        }
        result
    }

    fn recvmsg(&mut self, id: SocketId, msghdr_ptr: GuestPtr, flags: u32) -> SyscallResult<u32> {
        // The offsets of the fields of `msghdr` that get results.
        const MSG_NAMELEN: u32 = 8;
        const MSG_CONTROLLEN: u32 = 40;
        const MSG_FLAGS: u32 = 48;

        let MessageHeader { sockaddr, buffers, control } = self.read_msghdr(msghdr_ptr)?;
        let received = self.receive(id, &buffers, flags, sockaddr.ptr, msghdr_ptr.byte_add(MSG_NAMELEN))?;
        let (control_len, control_flags) = self.write_rights(control)?;

        let mut result_flags = control_flags | (flags & MSG_CMSG_CLOEXEC);
        if received.is_truncated {
            result_flags |= MSG_TRUNC;
        }
        self.memory.write_u64(msghdr_ptr.byte_add(MSG_CONTROLLEN), control_len.into())?;
        self.memory.write_u32(msghdr_ptr.byte_add(MSG_FLAGS), result_flags)?;
        Ok(received.len)
    }
}

/// The parts of a `struct msghdr`.
struct MessageHeader {
    sockaddr: Buffer,
    buffers: Vec<Buffer>,
    control: Buffer,
}

fn buffer(address: u32, len: u32) -> Buffer {
    Buffer::new(GuestPtr::new(address), len)
}

// Addresses, options, and the choice of the call.
impl Call<'_> {
    fn bind(&mut self, id: SocketId, sockaddr: Buffer) -> SyscallResult {
        if self.stack()?.is_bound(id)? {
            return Err(Errno::Invalid.into());
        }
        self.feature = "bind to share a port with another socket";
        let path_use = if self.stack()?.socket(id)?.is_unix() { PathUse::Create } else { PathUse::Open };
        let name = self.read_sockaddr(sockaddr, path_use)?;
        self.stack()?.bind(id, name)
    }

    fn setsockopt(&mut self, id: SocketId, level: u32, option: u32, value: Buffer) -> SyscallResult {
        self.feature = "setsockopt for multicast or for control data";
        let value = self.memory.read(value.ptr, value.len)?.to_vec();
        let sets_timeout = TIMEOUTS.contains(&(level, option)) && value.iter().any(|byte| *byte != 0);
        if sets_timeout && self.process.kernel.blocks(&Descriptor::Socket(id)) {
            return self.unsupported("setsockopt for the timeout of a socket that blocks");
        }
        self.stack()?.setsockopt(id, (level, option), &value)
    }

    /// Makes a call whose only result is an error. `arguments` follow the descriptor.
    fn run_without_value(&mut self, number: u32, id: SocketId, arguments: [u32; 5]) -> SyscallResult {
        const SHUT_RD: u32 = 0;
        const SHUT_WR: u32 = 1;
        const SHUT_RDWR: u32 = 2;

        let now = self.process.kernel.clock.now;
        match (number, arguments) {
            (number::BIND, [name, name_len, ..]) => self.bind(id, buffer(name, name_len)),
            (number::LISTEN, [backlog, ..]) => self.stack()?.begin_listening(id, backlog as usize),
            (number::CONNECT, [name, name_len, ..]) => {
                let name = self.read_sockaddr(buffer(name, name_len), PathUse::Open)?;
                self.stack()?.connect(id, &name, now)
            }
            (number::GETSOCKNAME | number::GETPEERNAME, [name_ptr, len_ptr, ..]) => {
                let is_remote = number == number::GETPEERNAME;
                let name = self.stack()?.name(id, is_remote)?;
                self.write_sockaddr(GuestPtr::new(name_ptr), GuestPtr::new(len_ptr), Some(&name))
            }
            (number::SETSOCKOPT, [level, option, value, len, _]) => {
                self.setsockopt(id, level, option, buffer(value, len))
            }
            (number::GETSOCKOPT, [level, option, value_ptr, len_ptr, _]) => {
                let value = self.stack()?.getsockopt(id, (level, option), now)?;
                let len = self.write_truncated(GuestPtr::new(value_ptr), GuestPtr::new(len_ptr), &value)?;
                self.memory.write_u32(GuestPtr::new(len_ptr), len)
            }
            (number::SHUTDOWN, [how @ SHUT_RD..=SHUT_RDWR, ..]) => {
                self.feature = "shutdown for UDP or a listener";
                let stops_reading = how != SHUT_WR;
                let stops_writing = how != SHUT_RD;
                self.stack()?.shut_down_socket(id, stops_reading, stops_writing, now)
            }
            _ => Err(Errno::Invalid.into()),
        }
    }

    /// Makes the call with a number. Its six arguments are at `arguments_ptr`.
    fn run(&mut self, number: u32, arguments_ptr: GuestPtr) -> SyscallResult<u32> {
        let arguments = self.read_words::<6>(arguments_ptr)?;
        let [domain, type_and_flags, protocol, fds_ptr, ..] = arguments;
        if number == number::SOCKET {
            return self.socket(domain, type_and_flags, protocol);
        }
        if number == number::SOCKETPAIR {
            return self.socketpair(domain, type_and_flags, protocol, GuestPtr::new(fds_ptr)).map(|()| 0);
        }

        // All other calls begin with a descriptor.
        let [fd, arguments @ ..] = arguments;
        let Descriptor::Socket(id) = *self.process.descriptors.get(fd)? else { return Err(Errno::NotSocket.into()) };
        match (number, arguments) {
            (number::ACCEPT | number::ACCEPT4, [name_ptr, len_ptr, flags, ..]) => {
                let flags = if number == number::ACCEPT4 { flags } else { 0 };
                self.accept(id, GuestPtr::new(name_ptr), GuestPtr::new(len_ptr), flags)
            }
            (number::SENDTO, [data, len, flags, name, name_len]) => {
                self.send(id, &[buffer(data, len)], flags, buffer(name, name_len), None)
            }
            (number::RECVFROM, [data, len, flags, name_ptr, len_ptr]) => {
                let buffers = [buffer(data, len)];
                Ok(self.receive(id, &buffers, flags, GuestPtr::new(name_ptr), GuestPtr::new(len_ptr))?.len)
            }
            (number::SENDMSG, [msghdr_ptr, flags, ..]) => self.sendmsg(id, GuestPtr::new(msghdr_ptr), flags),
            (number::RECVMSG, [msghdr_ptr, flags, ..]) => self.recvmsg(id, GuestPtr::new(msghdr_ptr), flags),
            _ => self.run_without_value(number, id, arguments).map(|()| 0),
        }
    }
}

/// Makes a system call. Returns its result, or its errno as a negative number.
fn socket_call(
    mut caller: Caller<'_>,
    number: u32,
    arguments_ptr: u32,
    folder_ptr: u32,
    folder_len: u32,
    umask: u32,
) -> wasmtime::Result<i32> {
    let (memory, process) = memory_and_process(&mut caller);
    let mut call = Call { process, memory, initial_folder: buffer(folder_ptr, folder_len), umask, feature: "socket" };
    let result = call.run(number, GuestPtr::new(arguments_ptr));
    let feature = call.feature;

    caller.data_mut().kernel.close_undelivered_descriptors();
    super::census::note_new_descriptor(&mut caller);
    if result == Err(Errno::NotSupported.into()) {
        let test = running_test(&caller);
        drop(caller.data_mut().kernel.refuse_call(feature, test.as_deref()));
    }
    to_value_or_errno(result, caller.data_mut())
}

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, "socket_call", socket_call)?;
    Ok(())
}
