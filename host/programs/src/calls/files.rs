//! Descriptors: reading, writing, and listing folders.

use super::sockets;
use crate::errno::{Errno, SyscallResult};
use crate::files::mappings::MappedRange;
use crate::files::{Content, Descriptor, Device, InodeId, Open, SyncRequest};
use crate::memory::{Buffer, GuestPtr, Memory};
use crate::nanos::Nanos;
use crate::process::Process;
use raftbox_event::SyncedBytes;

/// The types of files in WASI.
mod file_type {
    pub(super) const UNKNOWN: u8 = 0;
    pub(super) const DEVICE: u8 = 2;
    pub(super) const FOLDER: u8 = 3;
    pub(super) const FILE: u8 = 4;
    pub(super) const STREAM: u8 = 6;
    pub(super) const LINK: u8 = 7;
}

/// The rights of every descriptor: all of them.
const RIGHTS: u64 = 0x1fff_ffff;
/// The size of a folder, as on most file systems.
const FOLDER_BYTES: u64 = 4096;
/// The size of an entry of `fd_readdir` without its name.
const ENTRY_BYTES: usize = 24;
/// The kinds of `lseek` that only Linux has.
const SEEK_DATA: u32 = 3;
const SEEK_HOLE: u32 = 4;

fn type_of(process: &Process, inode: InodeId) -> u8 {
    match process.kernel.files.inode(inode).content {
        Content::Folder { .. } => file_type::FOLDER,
        Content::File { .. } if process.kernel.files.inode(inode).is_socket() => file_type::STREAM,
        Content::File { .. } => file_type::FILE,
        Content::Link(_) => file_type::LINK,
        Content::Device(Device::Pipe) => file_type::UNKNOWN,
        Content::Device(_) => file_type::DEVICE,
    }
}

/// Returns the type of a descriptor that is no file. As in `go test`, the outputs are pipes, for which WASI has no type. A
/// terminal would be a device.
fn type_of_stream(process: &mut Process, fd: u32) -> SyscallResult<u8> {
    let streams_are_devices = process.kernel.quirks.streams_are_devices;
    Ok(match process.descriptors.get(fd)? {
        Descriptor::Input => file_type::DEVICE,
        Descriptor::Output if streams_are_devices => file_type::DEVICE,
        Descriptor::Output | Descriptor::Pipe(_) => file_type::UNKNOWN,
        Descriptor::Socket(_) | Descriptor::Sync(_) if streams_are_devices => file_type::DEVICE,
        Descriptor::Socket(_) | Descriptor::Sync(_) => file_type::STREAM,
        Descriptor::Open(_) => file_type::FILE,
    })
}

/// Writes what is known about an inode, or about a stream of a type.
pub(super) fn put_status(
    process: &Process,
    memory: &mut Memory<'_>,
    inode: Result<InodeId, u8>,
    stat_ptr: GuestPtr,
) -> SyscallResult {
    let mut status = [0; 64];
    let mut put = |at: usize, value: u64| status[at..at + 8].copy_from_slice(&value.to_le_bytes());
    put(0, 1);
    match inode {
        Ok(id) => {
            let inode = process.kernel.files.inode(id);
            process.kernel.files.note_use(id);
            put(8, id as u64 + 1);
            put(16, u64::from(type_of(process, id)));
            put(24, inode.names);
            let is_folder =
                matches!(inode.content, Content::Folder { .. }) && !process.kernel.quirks.folders_have_no_size;
            put(32, if is_folder { FOLDER_BYTES } else { process.kernel.files.size(id) });
            let times = [inode.accessed, inode.modified, inode.attributes_set.unwrap_or(inode.modified)];
            for (at, time) in [40, 48, 56].into_iter().zip(times) {
                let time = if process.kernel.quirks.stat_has_only_mtime { inode.modified } else { time };
                put(at, time.as_nanos());
            }
        }
        Err(kind) => put(16, u64::from(kind)),
    }
    memory.write(stat_ptr, &status)
}

/// Returns an open file that the program may write to.
fn writable(process: &mut Process, fd: u32, otherwise: Errno) -> SyscallResult<InodeId> {
    let ignores_access_mode = process.kernel.quirks.ignores_access_mode;
    let open = process.descriptors.open(fd)?;
    if open.can_write || ignores_access_mode { Ok(open.inode) } else { Err(otherwise.into()) }
}

pub(super) fn fd_advise(process: &mut Process, _: &mut Memory<'_>, fd: u32, _: u64, _: u64, _: u32) -> SyscallResult {
    process.descriptors.open(fd).map(drop)
}

pub(super) fn fd_allocate(process: &mut Process, _: &mut Memory<'_>, fd: u32, offset: u64, len: u64) -> SyscallResult {
    let inode = writable(process, fd, Errno::BadDescriptor)?;
    process.kernel.reserve(inode, offset..offset.checked_add(len).ok_or(Errno::Invalid)?)
}

pub(super) fn fd_close(process: &mut Process, _: &mut Memory<'_>, fd: u32) -> SyscallResult {
    let closed = process.descriptors.remove(fd)?;
    process.poller.closed(fd);
    process.kernel.close(process.pid, closed);
    Ok(())
}

pub(super) fn fd_renumber(process: &mut Process, _: &mut Memory<'_>, from: u32, to: u32) -> SyscallResult {
    let moved = process.descriptors.remove(from)?;
    process.poller.closed(from);
    process.poller.closed(to);
    if let Some(replaced) = process.descriptors.put(to, moved) {
        process.kernel.close(process.pid, replaced);
    }
    Ok(())
}

/// Begins to make a file durable. Returns the number of the answer, or `None` if it is done.
pub(super) fn sync(process: &mut Process, memory: &mut Memory<'_>, fd: u32) -> SyscallResult<Option<u64>> {
    let Open { inode, opening, .. } = *process.descriptors.open(fd)?;
    process.sync(memory, SyncRequest { inode, opening, bytes: SyncedBytes::ALL })
}

/// Does the same after a write to a file that was opened with `O_SYNC`, for its bytes. `offset` is the offset of `pwrite`, and `nwritten_ptr` has the count.
pub(super) fn start_sync_if_o_sync(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    offset: Option<u64>,
    nwritten_ptr: GuestPtr,
) -> SyscallResult<Option<u64>> {
    let waits = process.kernel.machine.as_ref().is_some_and(|machine| machine.has_synchronous_writes());
    match process.descriptors.get(fd)? {
        Descriptor::Open(open) if waits && open.is_synchronous() => {
            let (inode, opening) = (open.inode, open.opening);
            let count = u64::from(u32::from_le_bytes(memory.read(nwritten_ptr, 4)?.try_into().unwrap_or_default()));
            let end = match offset {
                _ if open.appends() => process.kernel.files.size(inode),
                Some(offset) => offset.saturating_add(count),
                None => open.offset(),
            };
            process.sync(
                memory,
                SyncRequest { inode, opening, bytes: SyncedBytes { start: end.saturating_sub(count), end } },
            )
        }
        _ => Ok(None),
    }
}

pub(super) fn fd_fdstat_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    stat_ptr: GuestPtr,
) -> SyscallResult {
    let (kind, flags) = match process.descriptors.get(fd)? {
        Descriptor::Open(open) => {
            let (inode, flags) = (open.inode, open.flags());
            (type_of(process, inode), flags)
        }
        Descriptor::Socket(_) | Descriptor::Sync(_) => (file_type::STREAM, 0),
        // A child must know that its input and outputs do not block, and Go must know it of a watcher.
        Descriptor::Pipe(end) if fd <= 2 || process.kernel.files.watches.is_watcher(end) => (file_type::UNKNOWN, 4),
        _ => (type_of_stream(process, fd)?, 0),
    };
    let mut status = [0; 24];
    status[0] = kind;
    status[2..4].copy_from_slice(&flags.to_le_bytes());
    status[8..16].copy_from_slice(&RIGHTS.to_le_bytes());
    status[16..].copy_from_slice(&RIGHTS.to_le_bytes());
    memory.write(stat_ptr, &status)
}

pub(super) fn fd_fdstat_set_flags(process: &mut Process, _: &mut Memory<'_>, fd: u32, flags: u32) -> SyscallResult {
    if let Descriptor::Open(open) = process.descriptors.get(fd)? {
        open.set_flags(u16::try_from(flags).map_err(|_| Errno::Invalid)?);
    }
    Ok(())
}

pub(super) fn fd_fdstat_set_rights(
    process: &mut Process,
    _: &mut Memory<'_>,
    fd: u32,
    _: u64,
    _: u64,
) -> SyscallResult {
    process.descriptors.get(fd).map(drop)
}

pub(super) fn fd_filestat_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    stat_ptr: GuestPtr,
) -> SyscallResult {
    let inode = match process.descriptors.get(fd)? {
        Descriptor::Open(open) => Ok(open.inode),
        Descriptor::Pipe(end) => end.inode.ok_or(file_type::UNKNOWN),
        _ => Err(type_of_stream(process, fd)?),
    };
    put_status(process, memory, inode, stat_ptr)
}

pub(super) fn fd_filestat_set_size(process: &mut Process, _: &mut Memory<'_>, fd: u32, size: u64) -> SyscallResult {
    let inode = writable(process, fd, Errno::Invalid)?;
    process.kernel.resize(inode, size)
}

pub(super) fn fd_filestat_set_times(
    process: &mut Process,
    _: &mut Memory<'_>,
    fd: u32,
    accessed: Nanos,
    modified: Nanos,
    flags: u32,
) -> SyscallResult {
    let inode = process.descriptors.open(fd)?.inode;
    set_times(process, inode, [accessed, modified], flags)
}

/// Sets the times of the last access and of the last change. For each, two flags say whether it stays, is given, or is now.
pub(super) fn set_times(process: &mut Process, inode: InodeId, times: [Nanos; 2], flags: u32) -> SyscallResult {
    let now = process.kernel.date();
    let chosen = |place: usize| match flags >> (2 * place) & 0b11 {
        0 => Ok(None),
        1 => Ok(Some(times[place])),
        2 => Ok(Some(now)),
        _ => Err(Errno::Invalid),
    };
    let (accessed, modified) = (chosen(0)?, chosen(1)?);
    modified.into_iter().for_each(|time| process.kernel.touch(inode, time));
    if accessed.or(modified).is_some() {
        process.kernel.files.set_attributes(inode, accessed, now);
    }
    Ok(())
}

/// Fails unless a descriptor is the root folder. A WASI program looks for it from descriptor 3 upward, until it gets `BadDescriptor`.
fn check_root(process: &Process, fd: u32) -> SyscallResult {
    match process.descriptors.root {
        root if fd == root => Ok(()),
        root if (3..root).contains(&fd) => Err(Errno::NotFolder.into()),
        _ => Err(Errno::BadDescriptor.into()),
    }
}

pub(super) fn fd_prestat_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    prestat_ptr: GuestPtr,
) -> SyscallResult {
    check_root(process, fd)?;
    memory.write_u32(prestat_ptr, 0)?;
    memory.write_u32(prestat_ptr.wrapping_add(4), 1)
}

pub(super) fn fd_prestat_dir_name(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    path_ptr: GuestPtr,
    path_len: u32,
) -> SyscallResult {
    check_root(process, fd)?;
    if path_len == 0 { Err(Errno::NameTooLong.into()) } else { memory.write(path_ptr, b"/") }
}

/// Reads from a device. Returns the number of bytes.
fn read_device(
    process: &mut Process,
    memory: &mut Memory<'_>,
    device: Device,
    buffers: &[Buffer],
) -> SyscallResult<u32> {
    let mut bytes = match device {
        Device::Null | Device::Output | Device::Terminal | Device::Pipe => Vec::new(),
        Device::Zero | Device::Full | Device::Random => vec![0; Buffer::total_len(buffers)],
    };
    if device == Device::Random {
        process.choices.fill(&mut bytes);
    }
    memory.scatter(buffers, &bytes)
}

fn write_device(process: &mut Process, device: Device, bytes: &[u8]) -> SyscallResult {
    match device {
        Device::Full => Err(Errno::NoSpace.into()),
        Device::Output => process.print(bytes),
        Device::Null | Device::Zero | Device::Random | Device::Terminal | Device::Pipe => Ok(()),
    }
}

/// Reads from a file at a place. Returns the number of bytes.
fn read(
    process: &mut Process,
    memory: &mut Memory<'_>,
    inode: InodeId,
    offset: u64,
    buffers: &[Buffer],
) -> SyscallResult<u32> {
    if let Content::Device(device) = process.kernel.files.inode(inode).content {
        return read_device(process, memory, device, buffers);
    }
    let len = Buffer::total_len(buffers) as u64;
    process.write_back(memory, MappedRange::File(inode, offset, offset.saturating_add(len)))?;
    let now = process.kernel.date();
    process.kernel.files.note_access(inode, now);
    process.note_read(inode, offset..offset.saturating_add(len));
    let bytes = process.kernel.files.bytes(inode)?;
    let rest = usize::try_from(offset).ok().and_then(|offset| bytes.get(offset..)).unwrap_or_default();
    let count = memory.scatter(buffers, rest)?;
    if count > 0 {
        process.kernel.files.report(inode, crate::files::event::ACCESS);
    }
    Ok(count)
}

pub(super) fn fd_read(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    iovs_ptr: GuestPtr,
    iovs_len: u32,
    nread_ptr: GuestPtr,
) -> SyscallResult {
    let (buffers, ignores_access_mode) =
        (memory.read_iovecs(iovs_ptr, iovs_len)?, process.kernel.quirks.ignores_access_mode);
    let (inode, offset) = match process.descriptors.get(fd)? {
        Descriptor::Input => return memory.write_u32(nread_ptr, 0),
        Descriptor::Output | Descriptor::Sync(_) => return Err(Errno::BadDescriptor.into()),
        Descriptor::Open(open) if !open.can_read && !ignores_access_mode => return Err(Errno::BadDescriptor.into()),
        Descriptor::Open(open) => open.check_direct(open.offset(), &buffers).map(|()| (open.inode, open.offset()))?,
        Descriptor::Pipe(end) => {
            let bytes = process.kernel.files.watches.read(end, Buffer::total_len(&buffers))?;
            let read = memory.scatter(&buffers, &bytes)?;
            return memory.write_u32(nread_ptr, read);
        }
        Descriptor::Socket(socket) => {
            let socket = *socket;
            let read = sockets::read(process, memory, socket, &buffers)?;
            return memory.write_u32(nread_ptr, read);
        }
    };
    let read = read(process, memory, inode, offset, &buffers)?;
    process.descriptors.open(fd)?.seek(offset.saturating_add(read.into()));
    memory.write_u32(nread_ptr, read)
}

pub(super) fn fd_pread(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    iovs_ptr: GuestPtr,
    iovs_len: u32,
    offset: u64,
    nread_ptr: GuestPtr,
) -> SyscallResult {
    let (ignores_access_mode, buffers) =
        (process.kernel.quirks.ignores_access_mode, memory.read_iovecs(iovs_ptr, iovs_len)?);
    let open = process.descriptors.open(fd)?;
    if !open.can_read && !ignores_access_mode {
        return Err(Errno::BadDescriptor.into());
    }
    open.check_direct(offset, &buffers)?;
    let inode = open.inode;
    let read = read(process, memory, inode, offset, &buffers)?;
    memory.write_u32(nread_ptr, read)
}

/// Returns the bytes of several buffers.
pub(super) fn gather(memory: &Memory<'_>, iovs_ptr: GuestPtr, iovs_len: u32) -> SyscallResult<Vec<u8>> {
    let mut bytes = Vec::new();
    for Buffer { ptr, len } in memory.read_iovecs(iovs_ptr, iovs_len)? {
        bytes.extend_from_slice(memory.read(ptr, len)?);
    }
    Ok(bytes)
}

/// Writes to an open file or device at its place.
fn write_file(process: &mut Process, fd: u32, bytes: &[u8]) -> SyscallResult<usize> {
    let inode = writable(process, fd, Errno::BadDescriptor)?;
    if let Content::Device(device) = process.kernel.files.inode(inode).content {
        return write_device(process, device, bytes).map(|()| bytes.len());
    }
    if bytes.is_empty() && !process.kernel.quirks.empty_writes_reach_disk {
        return Ok(0);
    }
    let open = process.descriptors.open(fd)?;
    let (inode, offset) =
        (open.inode, if open.appends() { process.kernel.files.size(open.inode) } else { open.offset() });
    let count = process.kernel.write(inode, offset, bytes)?;
    process.descriptors.open(fd)?.seek(offset + count as u64);
    Ok(count)
}

pub(super) fn fd_write(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    iovs_ptr: GuestPtr,
    iovs_len: u32,
    nwritten_ptr: GuestPtr,
) -> SyscallResult {
    let bytes = gather(memory, iovs_ptr, iovs_len)?;
    let written = match process.descriptors.get(fd)? {
        Descriptor::Input | Descriptor::Sync(_) => return Err(Errno::BadDescriptor.into()),
        Descriptor::Output => {
            process.print(&bytes)?;
            bytes.len()
        }
        Descriptor::Open(open) => {
            open.check_direct(open.offset(), &memory.read_iovecs(iovs_ptr, iovs_len)?)?;
            write_file(process, fd, &bytes)?
        }
        Descriptor::Pipe(end) => end.write(&bytes)?,
        Descriptor::Socket(socket) => {
            let socket = *socket;
            sockets::write(process, socket, &bytes)?
        }
    };
    memory.write_u32(nwritten_ptr, u32::try_from(written).map_err(|_| Errno::Invalid)?)
}

pub(super) fn fd_pwrite(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    iovs_ptr: GuestPtr,
    iovs_len: u32,
    offset: u64,
    nwritten_ptr: GuestPtr,
) -> SyscallResult {
    let bytes = gather(memory, iovs_ptr, iovs_len)?;
    if !process.kernel.quirks.ignores_access_mode {
        writable(process, fd, Errno::BadDescriptor)?;
    }
    let open = process.descriptors.open(fd)?;
    open.check_direct(offset, &memory.read_iovecs(iovs_ptr, iovs_len)?)?;
    // With `O_APPEND`, Linux ignores the offset of `pwrite`, although POSIX does not.
    let (inode, appends) = (open.inode, open.appends() && !process.kernel.quirks.pwrite_ignores_append);
    let offset = if appends { process.kernel.files.size(inode) } else { offset };
    let written = match process.kernel.files.inode(inode).content {
        Content::Device(device) => write_device(process, device, &bytes).map(|()| bytes.len())?,
        _ => process.kernel.write(inode, offset, &bytes)?,
    };
    memory.write_u32(nwritten_ptr, u32::try_from(written).map_err(|_| Errno::Invalid)?)
}

pub(super) fn fd_seek(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    delta: i64,
    whence: u32,
    offset_ptr: GuestPtr,
) -> SyscallResult {
    match process.descriptors.get(fd)? {
        _ if process.kernel.quirks.no_stream_seek_rules => {}
        Descriptor::Open(_) => {}
        Descriptor::Input => return memory.write_u64(offset_ptr, 0),
        _ => return Err(Errno::IllegalSeek.into()),
    }
    let open = process.descriptors.open(fd)?;
    let size = process.kernel.files.size(open.inode);
    let target = match whence {
        0 => 0_u64.checked_add_signed(delta),
        1 => open.offset().checked_add_signed(delta),
        2 => size.checked_add_signed(delta),
        // As on some file systems of Linux, the only hole that these find is the end.
        SEEK_DATA | SEEK_HOLE => {
            match u64::try_from(delta).ok().filter(|offset| *offset < size).ok_or(Errno::NoAddress)? {
                offset if whence == SEEK_DATA => Some(offset),
                _ => Some(size),
            }
        }
        _ => None,
    };
    open.seek(target.filter(|offset| i64::try_from(*offset).is_ok()).ok_or(Errno::Invalid)?);
    memory.write_u64(offset_ptr, open.offset())
}

pub(super) fn fd_tell(process: &mut Process, memory: &mut Memory<'_>, fd: u32, offset_ptr: GuestPtr) -> SyscallResult {
    let offset = process.descriptors.open(fd)?.offset();
    memory.write_u64(offset_ptr, offset)
}

/// Lists a folder from an entry on. The last entry is cut off if the buffer is full, as WASI demands.
pub(super) fn fd_readdir(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    buf_ptr: GuestPtr,
    buf_len: u32,
    cookie: u64,
    bufused_ptr: GuestPtr,
) -> SyscallResult {
    let open = process.descriptors.open(fd)?;
    if cookie == 0 {
        open.names = process.kernel.files.names(open.inode)?;
        process.kernel.unusual.shuffle(&mut open.names);
        let folder = open.inode;
        process.note_read(folder, 0..0);
    }
    let open = process.descriptors.open(fd)?;
    let names = std::mem::take(&mut open.names);
    let mut bytes = Vec::new();
    for (number, (name, inode)) in (1_u64..).zip(&names).skip(usize::try_from(cookie).map_err(|_| Errno::Invalid)?) {
        if bytes.len() >= buf_len as usize {
            break;
        }
        let mut entry = [0; ENTRY_BYTES];
        entry[..8].copy_from_slice(&number.to_le_bytes());
        entry[8..16].copy_from_slice(&(*inode as u64 + 1).to_le_bytes());
        entry[16..20].copy_from_slice(&u32::try_from(name.len()).map_err(|_| Errno::NameTooLong)?.to_le_bytes());
        entry[20] = type_of(process, *inode);
        bytes.extend_from_slice(&entry);
        bytes.extend_from_slice(name.as_bytes());
    }
    process.descriptors.open(fd)?.names = names;
    bytes.truncate(buf_len as usize);
    memory.write(buf_ptr, &bytes)?;
    memory.write_u32(bufused_ptr, u32::try_from(bytes.len()).map_err(|_| Errno::Invalid)?)
}
