//! The system calls of `linux/arm64` on sockets, with its numbers and structures. None of them waits: `calls_sockets.go` repeats a call.

use super::abi::{Caller, RAFTBOX, memory_and_process, running_test, to_value_or_errno};
use crate::errno::{Errno, SyscallResult};
use crate::files::{AT_FDCWD, Descriptor, LastComponent, ROOT, S_IFSOCK, W_OK};
use crate::memory::{Buffer, GuestPtr, Memory};
use crate::net::Stack;
use crate::net::sockets::{Family, Kind, Name, Path, TIMEOUTS};
use crate::net::tcp::SocketId;
use crate::process::Process;
use std::net::{IpAddr, SocketAddr};
use wasmtime::Linker;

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
const NONBLOCK: u32 = 0o4000;
const CLOEXEC: u32 = 0o200_0000;
/// The flags of a message.
const PEEK: u32 = 2;
const CONTROL_TRUNCATED: u32 = 8;
const TRUNCATED: u32 = 0x20;
const CONTROL_CLOEXEC: u32 = 0x4000_0000;
/// `MSG_OOB`, `MSG_WAITALL`, `MSG_ERRQUEUE` and `MSG_FASTOPEN`.
const UNSUPPORTED: u32 = 1 | 0x100 | 0x2000 | 0x2000_0000;
/// The bytes of a control message before its data: its length, `SOL_SOCKET` and `SCM_RIGHTS`.
const HEAD: u32 = 16;
/// The most bytes that one send copies. No socket buffer takes this many.
const BYTES_MAX: usize = 8 << 20;

fn encode(name: &Name) -> Vec<u8> {
    let family = |family: Family| (family as u16).to_le_bytes();
    match name {
        Name::Ip(SocketAddr::V4(at)) => {
            [&family(Family::Ip4)[..], &at.port().to_be_bytes(), &at.ip().octets(), &[0; 8]].concat()
        }
        Name::Ip(SocketAddr::V6(at)) => {
            [&family(Family::Ip6)[..], &at.port().to_be_bytes(), &[0; 4], &at.ip().octets(), &[0; 4]].concat()
        }
        Name::Unix(Path { text, .. }) => {
            let end = if text.first().is_some_and(|first| *first != 0) { &[0][..] } else { &[] };
            [&family(Family::Unix), &text[..], end].concat()
        }
    }
}

fn decode(bytes: &[u8]) -> SyscallResult<Name> {
    let ip = |ip: IpAddr| Ok(Name::Ip(SocketAddr::new(ip, u16::from_be_bytes([bytes[2], bytes[3]]))));
    match *bytes {
        [1, 0, ref text @ ..] if text.len() <= 108 => {
            let end = text.iter().position(|byte| *byte == 0).filter(|end| *end > 0).unwrap_or(text.len());
            Ok(Name::Unix(Path { text: text[..end].to_vec(), inode: None }))
        }
        [2, 0, _, _, a, b, c, d, ..] if bytes.len() >= 16 => ip([a, b, c, d].into()),
        [10, 0, _, _, _, _, _, _, ref rest @ ..] => ip((*rest.first_chunk::<16>().ok_or(Errno::Invalid)?).into()),
        [] | [_] | [1 | 2 | 10, 0, ..] => Err(Errno::Invalid.into()),
        _ => Err(Errno::WrongFamily.into()),
    }
}

/// One call.
struct Call<'a> {
    process: &'a mut Process,
    memory: Memory<'a>,
    /// The folder in which the process began, and the rights that new files do not get.
    folder: Buffer,
    umask: u32,
    /// The feature to name if the call fails with `NotSupported`.
    feature: &'static str,
}

impl Call<'_> {
    fn stack(&mut self) -> SyscallResult<&mut Stack> {
        self.process.kernel.network().0.stack()
    }

    fn add(&mut self, id: SocketId, flags: u32) -> u32 {
        self.process.kernel.set_blocks(&Descriptor::Socket(id), flags & NONBLOCK == 0);
        self.process.descriptors.add(Descriptor::Socket(id))
    }

    fn lacks<T>(&mut self, feature: &'static str) -> SyscallResult<T> {
        self.feature = feature;
        Err(Errno::NotSupported.into())
    }

    /// Returns the lower halves of some numbers of 64 bits.
    fn words<const N: usize>(&self, ptr: GuestPtr) -> SyscallResult<[u32; N]> {
        let bytes = self.memory.read(ptr, u32::try_from(8 * N).unwrap_or_default())?;
        Ok(std::array::from_fn(|index| u32::from_le_bytes(bytes.as_chunks().0[2 * index])))
    }

    /// Writes as much of a value as fits into the length at `len_ptr`, and returns that length.
    fn put(&mut self, ptr: GuestPtr, len_ptr: GuestPtr, value: &[u8]) -> SyscallResult<u32> {
        let len = u32::from_le_bytes(self.memory.read(len_ptr, 4)?.as_chunks().0[0]);
        self.memory.scatter(&[Buffer::new(ptr, len)], value)
    }

    /// Writes an address and its whole length, if the program wants it.
    fn put_name(&mut self, ptr: GuestPtr, len_ptr: GuestPtr, name: Option<&Name>) -> SyscallResult {
        if ptr.is_null() {
            return Ok(());
        }
        let bytes = name.map(encode).unwrap_or_default();
        self.put(ptr, len_ptr, &bytes)?;
        self.memory.write_u32(len_ptr, u32::try_from(bytes.len()).unwrap_or_default())
    }

    /// Reads an address. The path of a Unix socket gets its inode, which is a new one if `creates` is set.
    fn name(&mut self, ptr: GuestPtr, len: u32, creates: bool) -> SyscallResult<Name> {
        let mut name = decode(self.memory.read(ptr, len)?)?;
        let Name::Unix(Path { text, inode }) = &mut name else { return Ok(name) };
        if text.first().is_none_or(|first| *first == 0) {
            return Ok(name);
        }
        let (base, folder) = match self.process.descriptors.file(AT_FDCWD) {
            _ if text[0] == b'/' => (ROOT, ""),
            Ok(current) => (current.inode, "."),
            Err(_) => (ROOT, self.memory.read_str(self.folder.ptr, self.folder.len)?),
        };
        let path = format!("{folder}/{}", std::str::from_utf8(text).map_err(|_| Errno::IllegalBytes)?);
        let kernel = &mut *self.process.kernel;
        let resolved = kernel
            .files
            .look_up(base, &path, if creates { LastComponent::Name } else { LastComponent::Inode { follows: true } })?
            .resolved;
        *inode = Some(match resolved.inode {
            Some(_) if creates => return Err(Errno::AddressInUse.into()),
            Some(file) => kernel.files.check_access(file, W_OK).map(|()| file)?,
            None if creates => {
                kernel.files.check_access(resolved.folder, W_OK)?;
                let (file, rights) = (kernel.create_file(&resolved)?, u16::try_from(0o777 & !self.umask));
                kernel.set_mode(file, Some(&resolved), S_IFSOCK | rights.unwrap_or_default()).map(|()| file)?
            }
            None => return Err(Errno::NoEntry.into()),
        });
        Ok(name)
    }

    /// Checks the arguments of `socket`. Only root may create raw sockets.
    fn kind(&mut self, family: u32, kind: u32, protocol: u32) -> SyscallResult<(Family, Kind)> {
        const RAW: u32 = 3;
        const NETLINK: u32 = 16;
        const PACKET: u32 = 17;
        let known = [Family::Unix, Family::Ip4, Family::Ip6].into_iter().find(|one| *one as u32 == family);
        match (known, kind & !(NONBLOCK | CLOEXEC), protocol) {
            (_, 11.., _) => Err(Errno::Invalid.into()),
            (None, ..) if family == PACKET => Err(Errno::NotPermitted.into()),
            (None, ..) if family == NETLINK => {
                drop(self.process.kernel.console.refuse("socket for netlink", None));
                Err(Errno::WrongFamily.into())
            }
            (None, ..) => Err(Errno::WrongFamily.into()),
            (Some(family), 1, 0) | (Some(family @ (Family::Ip4 | Family::Ip6)), 1, 6) => Ok((family, Kind::Stream)),
            (Some(family), 2, 0) | (Some(family @ (Family::Ip4 | Family::Ip6)), 2, 17) => Ok((family, Kind::Datagram)),
            (Some(Family::Unix), 5, 0) => Ok((Family::Unix, Kind::Packets)),
            (Some(Family::Ip4 | Family::Ip6), RAW, 1..) => Err(Errno::NotPermitted.into()),
            _ => Err(Errno::NoProtocol.into()),
        }
    }

    fn open(&mut self, is_pair: bool, [family, flags, protocol, fds_ptr, ..]: [u32; 6]) -> SyscallResult<u32> {
        let ((family, kind), pid) = (self.kind(family, flags, protocol)?, self.process.pid);
        if !is_pair {
            let id = self.stack()?.open(family, kind, pid);
            return Ok(self.add(id, flags));
        }
        if family != Family::Unix {
            return Err(Errno::WrongOperation.into());
        }
        let fds_ptr = GuestPtr::new(fds_ptr);
        self.memory.read(fds_ptr, 8)?;
        let pair = self.stack()?.open_pair(kind, pid).map(|id| self.add(id, flags).to_le_bytes());
        self.memory.write(fds_ptr, &pair.concat()).map(|()| 0)
    }

    fn send(
        &mut self,
        id: SocketId,
        buffers: &[Buffer],
        flags: u32,
        name: Buffer,
        parcel: Option<u64>,
    ) -> SyscallResult<u32> {
        if flags & UNSUPPORTED != 0 {
            return self.lacks("send with MSG_OOB or MSG_FASTOPEN");
        }
        let to = (!name.ptr.is_null() && name.len != 0).then(|| self.name(name.ptr, name.len, false)).transpose()?;
        let mut bytes = Vec::new();
        for Buffer { ptr, len } in buffers {
            let part = self.memory.read(*ptr, *len)?;
            bytes.extend(&part[..part.len().min(BYTES_MAX - bytes.len())]);
        }
        self.process.note_send(&bytes);
        let (network, clock) = self.process.kernel.network();
        Ok(u32::try_from(network.stack()?.send_to(id, to.as_ref(), &bytes, parcel, clock)?)
            .map_err(|_| Errno::Invalid)?)
    }

    /// Returns the result of the call, and whether the message was too long.
    fn receive(
        &mut self,
        id: SocketId,
        buffers: &[Buffer],
        flags: u32,
        name_ptr: GuestPtr,
        name_len_ptr: GuestPtr,
    ) -> SyscallResult<(u32, bool)> {
        if flags & UNSUPPORTED != 0 {
            return self.lacks("recv with MSG_OOB, MSG_WAITALL or MSG_ERRQUEUE");
        }
        let now = self.process.kernel.clock.now;
        let (sender, bytes) = self.stack()?.receive_from(id, Buffer::total_len(buffers), flags & PEEK != 0, now)?;
        self.put_name(name_ptr, name_len_ptr, sender.as_ref())?;
        let (count, all) = (self.memory.scatter(buffers, &bytes)?, u32::try_from(bytes.len()).unwrap_or(u32::MAX));
        Ok((if flags & TRUNCATED == 0 { count } else { all }, count < all))
    }

    /// Hands the descriptors of an `SCM_RIGHTS` control message to the kernel. Returns the number of this *parcel* of descriptors.
    fn pack(&mut self, id: SocketId, control: Buffer) -> SyscallResult<u64> {
        let is_unix = self.stack()?.socket(id)?.is_unix();
        let bytes = self.memory.read(control.ptr, control.len)?;
        let words = Vec::from_iter(bytes.as_chunks().0.iter().copied().map(u32::from_le_bytes));
        let numbers = match words[..] {
            [len, 0, 1, 1, ref rest @ ..]
                if is_unix && (HEAD..=control.len).contains(&len) && control.len - len < HEAD =>
            {
                &rest[..(len - HEAD) as usize / 4]
            }
            _ => return self.lacks("sendmsg with other control data than one list of descriptors"),
        };
        let descriptors: SyscallResult<Vec<_>> =
            numbers.iter().map(|fd| self.process.descriptors.get(*fd).cloned()).collect();
        Ok(self.process.kernel.pack(&descriptors?))
    }

    /// Writes the descriptors of the last message as a control message. Returns its length, and the flag if some were lost.
    fn unpack(&mut self, control: Buffer) -> SyscallResult<(u32, u32)> {
        let Some(parcel) = self.stack()?.take_parcel() else { return Ok((0, 0)) };
        let mut descriptors = self.process.kernel.unpack(parcel);
        let rest = descriptors.split_off(descriptors.len().min(control.len.saturating_sub(HEAD) as usize / 4));
        let lost = if rest.is_empty() { 0 } else { CONTROL_TRUNCATED };
        self.process.kernel.discard(rest);
        if descriptors.is_empty() {
            return Ok((0, lost));
        }
        let mut words = vec![HEAD, 0, 1, 1];
        for descriptor in descriptors {
            words.push(self.process.descriptors.add(descriptor));
            words[0] += 4;
        }
        self.memory.write(control.ptr, &Vec::from_iter(words.iter().flat_map(|word| word.to_le_bytes())))?;
        Ok((words[0].next_multiple_of(8).min(control.len), lost))
    }

    /// Sends or receives with the `struct msghdr` at an address.
    fn message(&mut self, id: SocketId, sends: bool, msghdr_ptr: GuestPtr, flags: u32) -> SyscallResult<u32> {
        const PARTS_MAX: u32 = 1_024;
        let [name, name_len, list, count, control, control_len, _] = self.words(msghdr_ptr)?;
        let name_ptr = GuestPtr::new(name);
        let iovs_ptr = GuestPtr::new(list);
        let control = Buffer::new(GuestPtr::new(control), control_len);
        if count > PARTS_MAX {
            return Err(Errno::MessageSize.into());
        }
        let part = |index| {
            self.words(iovs_ptr.wrapping_add(16 * index)).map(|[address, len]| Buffer::new(GuestPtr::new(address), len))
        };
        let buffers = (0..count).map(part).collect::<SyscallResult<Vec<_>>>()?;
        if sends {
            let parcel = (control.len > 0).then(|| self.pack(id, control)).transpose()?;
            return self.send(id, &buffers, flags, Buffer::new(name_ptr, name_len), parcel).inspect_err(|_| {
                let descriptors = parcel.map(|parcel| self.process.kernel.unpack(parcel));
                self.process.kernel.discard(descriptors.unwrap_or_default());
            });
        }
        let (result, is_cut) = self.receive(id, &buffers, flags, name_ptr, msghdr_ptr.byte_add(8))?;
        let (len, lost) = self.unpack(control)?;
        self.memory.write_u64(msghdr_ptr.byte_add(40), len.into())?;
        self.memory
            .write_u32(msghdr_ptr.byte_add(48), lost | flags & CONTROL_CLOEXEC | if is_cut { TRUNCATED } else { 0 })?;
        Ok(result)
    }

    /// Makes a call that returns only an error.
    fn change(&mut self, number: u32, id: SocketId, [_, a, b, c, d, _]: [u32; 6]) -> SyscallResult {
        let now = self.process.kernel.clock.now;
        match number {
            number::BIND if self.stack()?.is_bound(id)? => Err(Errno::Invalid.into()),
            number::BIND => {
                self.feature = "bind to share a port with another socket";
                let is_unix = self.stack()?.socket(id)?.is_unix();
                let name = self.name(GuestPtr::new(a), b, is_unix)?;
                self.stack()?.bind(id, name)
            }
            number::LISTEN => self.stack()?.begin_listening(id, a as usize),
            number::CONNECT => {
                let name = self.name(GuestPtr::new(a), b, false)?;
                self.stack()?.connect(id, &name, now)
            }
            number::GETSOCKNAME | number::GETPEERNAME => {
                let name = self.stack()?.name(id, number == number::GETPEERNAME)?;
                self.put_name(GuestPtr::new(a), GuestPtr::new(b), Some(&name))
            }
            number::SETSOCKOPT => {
                self.feature = "setsockopt for multicast or for control data";
                let (value, blocks) = (
                    self.memory.read(GuestPtr::new(c), d)?.to_vec(),
                    self.process.kernel.blocks(&Descriptor::Socket(id)),
                );
                if blocks && TIMEOUTS.contains(&(a, b)) && value.iter().any(|byte| *byte != 0) {
                    return self.lacks("setsockopt for the timeout of a socket that blocks");
                }
                self.stack()?.set(id, (a, b), &value)
            }
            number::GETSOCKOPT => {
                let value = self.stack()?.get(id, (a, b), now)?;
                let len = self.put(GuestPtr::new(c), GuestPtr::new(d), &value)?;
                self.memory.write_u32(GuestPtr::new(d), len)
            }
            number::SHUTDOWN if a <= 2 => {
                self.feature = "shutdown for UDP or a listener";
                self.stack()?.stop(id, a != 1, a != 0, now)
            }
            _ => Err(Errno::Invalid.into()),
        }
    }

    fn run(&mut self, number: u32, arguments_ptr: GuestPtr) -> SyscallResult<u32> {
        let arguments @ [fd, a, b, c, d, e] = self.words::<6>(arguments_ptr)?;
        if let number::SOCKET | number::SOCKETPAIR = number {
            return self.open(number == number::SOCKETPAIR, arguments);
        }
        let Descriptor::Socket(id) = *self.process.descriptors.get(fd)? else { return Err(Errno::NotSocket.into()) };
        let buffer = [Buffer::new(GuestPtr::new(a), b)];
        match number {
            number::ACCEPT | number::ACCEPT4 => {
                let (id, peer) = self.stack()?.accept_from(id)?;
                let fd = self.add(id, if number == number::ACCEPT { 0 } else { c });
                self.put_name(GuestPtr::new(a), GuestPtr::new(b), Some(&peer)).map(|()| fd)
            }
            number::SENDTO => self.send(id, &buffer, c, Buffer::new(GuestPtr::new(d), e), None),
            number::RECVFROM => Ok(self.receive(id, &buffer, c, GuestPtr::new(d), GuestPtr::new(e))?.0),
            number::SENDMSG | number::RECVMSG => self.message(id, number == number::SENDMSG, GuestPtr::new(a), b),
            _ => self.change(number, id, arguments).map(|()| 0),
        }
    }
}

/// Defines the functions of `calls_sockets.go`.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(
        RAFTBOX,
        "socket_call",
        |mut caller: Caller<'_>, number: u32, arguments_ptr: u32, folder_ptr: u32, folder_len: u32, umask: u32| {
            let (memory, process) = memory_and_process(&mut caller);
            let mut call = Call {
                process,
                memory,
                folder: Buffer::new(GuestPtr::new(folder_ptr), folder_len),
                umask,
                feature: "socket",
            };
            let (result, feature) = (call.run(number, GuestPtr::new(arguments_ptr)), call.feature);
            caller.data_mut().kernel.close_undelivered_descriptors();
            super::census::note_new_descriptor(&mut caller);
            if result == Err(Errno::NotSupported.into()) {
                let test = running_test(&caller);
                drop(caller.data_mut().kernel.console.refuse(feature, test.as_deref()));
            }
            to_value_or_errno(result, caller.data_mut())
        },
    )?;
    Ok(())
}
