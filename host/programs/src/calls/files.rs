//! WASI's calls on descriptors, except reads and writes: status, size, times, offset, syncs and listings of folders.
//!
//! Each function `fd_*` implements the call of that name. `calls` passes the program's memory to all of them, also if
//! they do not use it. A parameter `*_ptr` points into that memory, usually to the room for a result.
//!
//! Saved runs must repeat exactly. So the order of the checks must stay, because it decides the errno. A *quirk* is a
//! behaviour of an earlier release that its saved runs need. All quirks are off in a new run.

use crate::errno::{Errno, SyscallResult};
use crate::files::{Content, Descriptor, Device, InodeId, OpenFile, STANDARD_STREAMS, SyncRequest, fdflags};
use crate::memory::{GuestPtr, Memory};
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

/// WASI's rights of every descriptor. Only the access mode of a file limits its use.
const ALL_RIGHTS: u64 = 0x1fff_ffff;
/// The size of a folder, as on most file systems.
const FOLDER_BYTES: u64 = 4096;
/// The size of WASI's `dirent`: an entry of `fd_readdir` without its name.
const DIRENT_BYTES: usize = 24;

/// The values of `whence` in `lseek`. WASI lacks the last two.
const SEEK_SET: u32 = 0;
const SEEK_CUR: u32 = 1;
const SEEK_END: u32 = 2;
const SEEK_DATA: u32 = 3;
const SEEK_HOLE: u32 = 4;

/// WASI's `filestat`, the result of `stat`.
#[derive(Default)]
pub(super) struct Filestat {
    inode_number: u64,
    file_type: u8,
    link_count: u64,
    size: u64,
    atime: Nanos,
    mtime: Nanos,
    ctime: Nanos,
}

impl Filestat {
    /// Reads the status of an inode. If it mirrors a real file of the user, the run then depends on that file.
    pub(super) fn for_inode(process: &Process, id: InodeId) -> Self {
        let files = &process.kernel.files;
        let quirks = &process.kernel.quirks;
        let inode = files.inode(id);
        files.record_dependency(id);

        let mut stat = Self {
            inode_number: inode_number(id),
            file_type: inode_type(process, id),
            link_count: inode.link_count,
            size: if files.is_folder(id) && !quirks.folders_have_no_size { FOLDER_BYTES } else { files.size(id) },
            atime: inode.accessed,
            mtime: inode.modified,
            ctime: inode.attributes_set.unwrap_or(inode.modified),
        };
        if quirks.stat_has_only_mtime {
            stat.atime = stat.mtime;
            stat.ctime = stat.mtime;
        }
        stat
    }

    /// Returns the status of a descriptor without an inode, such as a socket.
    fn for_stream(file_type: u8) -> Self {
        Self { file_type, ..Self::default() }
    }

    /// Writes the status in WASI's layout, where each field takes 8 bytes.
    pub(super) fn write_to(&self, memory: &mut Memory<'_>, stat_ptr: GuestPtr) -> SyscallResult {
        const DEVICE_ID: u64 = 1;
        let fields = [
            DEVICE_ID,
            self.inode_number,
            self.file_type.into(),
            self.link_count,
            self.size,
            self.atime.as_nanos(),
            self.mtime.as_nanos(),
            self.ctime.as_nanos(),
        ];
        memory.write(stat_ptr, fields.map(u64::to_le_bytes).as_flattened())
    }
}

/// Returns the number that programs see for an inode. Those numbers begin at 1.
fn inode_number(inode: InodeId) -> u64 {
    inode as u64 + 1
}

fn inode_type(process: &Process, inode: InodeId) -> u8 {
    match process.kernel.files.inode(inode).content {
        Content::Folder { .. } => file_type::FOLDER,
        Content::File { .. } if process.kernel.files.inode(inode).is_socket() => file_type::STREAM,
        Content::File { .. } => file_type::FILE,
        Content::Link(_) => file_type::LINK,
        Content::Device(Device::Pipe) => file_type::UNKNOWN,
        Content::Device(_) => file_type::DEVICE,
    }
}

/// Returns the type of a descriptor that is no file.
///
/// As in `go test`, the outputs are pipes, for which WASI has no type. A terminal would be a device.
fn stream_type(process: &mut Process, fd: u32) -> SyscallResult<u8> {
    let streams_are_devices = process.kernel.quirks.streams_are_devices;
    Ok(match process.descriptors.get(fd)? {
        Descriptor::Input => file_type::DEVICE,
        Descriptor::Output if streams_are_devices => file_type::DEVICE,
        Descriptor::Output | Descriptor::Pipe(_) => file_type::UNKNOWN,
        Descriptor::Socket(_) | Descriptor::Sync(_) if streams_are_devices => file_type::DEVICE,
        Descriptor::Socket(_) | Descriptor::Sync(_) => file_type::STREAM,
        Descriptor::File(_) => file_type::FILE,
    })
}

/// Returns the inode of a descriptor that was opened for writing.
pub(super) fn writable_inode(process: &mut Process, fd: u32, read_only_error: Errno) -> SyscallResult<InodeId> {
    let file = process.descriptors.file(fd)?;
    if !file.can_write && !process.kernel.quirks.ignores_access_mode {
        return Err(read_only_error.into());
    }
    Ok(file.inode)
}

/// Implements `posix_fadvise`. It checks the descriptor, and ignores the advice.
pub(super) fn fd_advise(process: &mut Process, _: &mut Memory<'_>, fd: u32, _: u64, _: u64, _: u32) -> SyscallResult {
    process.descriptors.file(fd).map(drop)
}

/// Implements `posix_fallocate`.
pub(super) fn fd_allocate(process: &mut Process, _: &mut Memory<'_>, fd: u32, offset: u64, len: u64) -> SyscallResult {
    let inode = writable_inode(process, fd, Errno::BadDescriptor)?;
    let end = offset.checked_add(len).ok_or(Errno::Invalid)?;
    process.kernel.reserve(inode, offset..end)
}

pub(super) fn fd_close(process: &mut Process, _: &mut Memory<'_>, fd: u32) -> SyscallResult {
    let closed = process.descriptors.remove(fd)?;
    process.poller.closed(fd);
    process.kernel.close(process.pid, closed);
    Ok(())
}

/// Moves a descriptor to another number, like `dup2` followed by `close`.
pub(super) fn fd_renumber(process: &mut Process, _: &mut Memory<'_>, from: u32, to: u32) -> SyscallResult {
    let moved = process.descriptors.remove(from)?;
    process.poller.closed(from);
    process.poller.closed(to);
    if let Some(replaced) = process.descriptors.insert(to, moved) {
        process.kernel.close(process.pid, replaced);
    }
    Ok(())
}

/// Starts an `fsync`. Returns the id of the sync to wait for, or `None` if it is done already.
pub(super) fn start_sync(process: &mut Process, memory: &mut Memory<'_>, fd: u32) -> SyscallResult<Option<u64>> {
    let OpenFile { inode, open_id, .. } = *process.descriptors.file(fd)?;
    process.sync(memory, SyncRequest { inode, open_id, bytes: SyncedBytes::ALL })
}

/// Starts a sync of the bytes that were just written, if the file has `O_SYNC`. Returns the same as [`start_sync`].
///
/// The write has left its number of bytes at `nwritten_ptr`.
pub(super) fn start_sync_if_o_sync(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    pwrite_offset: Option<u64>,
    nwritten_ptr: GuestPtr,
) -> SyscallResult<Option<u64>> {
    let supports_o_sync = process.kernel.machine.as_ref().is_some_and(|machine| machine.has_synchronous_writes());
    let Descriptor::File(file) = process.descriptors.get(fd)? else { return Ok(None) };
    if !supports_o_sync || !file.is_synchronous() {
        return Ok(None);
    }

    // The write has moved the offset and the size already, so its range follows from its end.
    let nwritten = memory.read(nwritten_ptr, 4)?.try_into().unwrap_or_default();
    let byte_count = u64::from(u32::from_le_bytes(nwritten));
    let end = if file.appends() {
        process.kernel.files.size(file.inode)
    } else if let Some(offset) = pwrite_offset {
        offset.saturating_add(byte_count)
    } else {
        file.offset()
    };

    let bytes = SyncedBytes { start: end.saturating_sub(byte_count), end };
    let request = SyncRequest { inode: file.inode, open_id: file.open_id, bytes };
    process.sync(memory, request)
}

/// Writes the type and the flags of a descriptor, like `fcntl(F_GETFL)`.
pub(super) fn fd_fdstat_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    stat_ptr: GuestPtr,
) -> SyscallResult {
    let (kind, flags) = match process.descriptors.get(fd)? {
        Descriptor::File(file) => {
            let inode = file.inode;
            let flags = file.flags();
            (inode_type(process, inode), flags)
        }
        Descriptor::Socket(_) | Descriptor::Sync(_) => (file_type::STREAM, fdflags::NONE),
        // A child must know that its standard streams do not block, and Go must know it of an inotify descriptor.
        Descriptor::Pipe(end) if fd < STANDARD_STREAMS || process.kernel.files.watches.is_watcher(end) => {
            (file_type::UNKNOWN, fdflags::NONBLOCK)
        }
        _ => (stream_type(process, fd)?, fdflags::NONE),
    };

    // WASI's `fdstat` ends with the descriptor's own rights, and those that it passes on.
    let mut fdstat = [0; 24];
    fdstat[0] = kind;
    fdstat[2..4].copy_from_slice(&flags.to_le_bytes());
    fdstat[8..16].copy_from_slice(&ALL_RIGHTS.to_le_bytes());
    fdstat[16..].copy_from_slice(&ALL_RIGHTS.to_le_bytes());
    memory.write(stat_ptr, &fdstat)
}

/// Sets the flags of a file, like `fcntl(F_SETFL)`. Other descriptors ignore the call.
pub(super) fn fd_fdstat_set_flags(process: &mut Process, _: &mut Memory<'_>, fd: u32, flags: u32) -> SyscallResult {
    if let Descriptor::File(file) = process.descriptors.get(fd)? {
        file.set_flags(u16::try_from(flags).map_err(|_| Errno::Invalid)?);
    }
    Ok(())
}

/// Only checks the descriptor, which keeps [`ALL_RIGHTS`].
pub(super) fn fd_fdstat_set_rights(
    process: &mut Process,
    _: &mut Memory<'_>,
    fd: u32,
    _: u64,
    _: u64,
) -> SyscallResult {
    process.descriptors.get(fd).map(drop)
}

/// Implements `fstat`.
pub(super) fn fd_filestat_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    stat_ptr: GuestPtr,
) -> SyscallResult {
    let inode = match process.descriptors.get(fd)? {
        Descriptor::File(file) => Some(file.inode),
        // Only a named pipe has an inode.
        Descriptor::Pipe(end) => end.inode,
        _ => None,
    };
    let stat = match inode {
        Some(inode) => Filestat::for_inode(process, inode),
        None => Filestat::for_stream(stream_type(process, fd)?),
    };
    stat.write_to(memory, stat_ptr)
}

/// Implements `ftruncate`.
pub(super) fn fd_filestat_set_size(process: &mut Process, _: &mut Memory<'_>, fd: u32, size: u64) -> SyscallResult {
    let inode = writable_inode(process, fd, Errno::Invalid)?;
    process.kernel.resize(inode, size)
}

/// Implements `futimens`.
pub(super) fn fd_filestat_set_times(
    process: &mut Process,
    _: &mut Memory<'_>,
    fd: u32,
    accessed: Nanos,
    modified: Nanos,
    flags: u32,
) -> SyscallResult {
    let inode = process.descriptors.file(fd)?.inode;
    set_times(process, inode, accessed, modified, flags)
}

/// Sets the times of the last access and of the last modification. `flags` has two bits for each, in that order.
pub(super) fn set_times(
    process: &mut Process,
    inode: InodeId,
    accessed: Nanos,
    modified: Nanos,
    flags: u32,
) -> SyscallResult {
    let now = process.kernel.date();
    let new_atime = requested_time(flags, accessed, now)?;
    let new_mtime = requested_time(flags >> 2, modified, now)?;

    if let Some(mtime) = new_mtime {
        process.kernel.set_mtime(inode, mtime);
    }
    if new_atime.is_some() || new_mtime.is_some() {
        process.kernel.files.set_attributes(inode, new_atime, now);
    }
    Ok(())
}

/// Returns the time that the two lowest bits of WASI's `fstflags` select, or `None` to keep the old one.
fn requested_time(flags: u32, given: Nanos, now: Nanos) -> SyscallResult<Option<Nanos>> {
    match flags & 0b11 {
        0b00 => Ok(None),
        0b01 => Ok(Some(given)),
        0b10 => Ok(Some(now)),
        _ => Err(Errno::Invalid.into()),
    }
}

/// Fails unless a descriptor is the root folder, the only folder that is open when a program starts.
///
/// A WASI program looks for such folders from descriptor 3 upward, until it gets `EBADF`. So the inherited descriptors
/// before the root must give another error.
fn check_root(process: &Process, fd: u32) -> SyscallResult {
    let root_fd = process.descriptors.root;
    if fd == root_fd {
        Ok(())
    } else if (STANDARD_STREAMS..root_fd).contains(&fd) {
        Err(Errno::NotFolder.into())
    } else {
        Err(Errno::BadDescriptor.into())
    }
}

/// Describes the root folder: its kind, and the length of its name `/`.
pub(super) fn fd_prestat_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    prestat_ptr: GuestPtr,
) -> SyscallResult {
    const PREOPENTYPE_DIR: u32 = 0;
    const NAME_LEN: u32 = 1;

    check_root(process, fd)?;
    memory.write_u32(prestat_ptr, PREOPENTYPE_DIR)?;
    memory.write_u32(prestat_ptr.wrapping_add(4), NAME_LEN)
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

/// Implements `lseek`.
pub(super) fn fd_seek(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    delta: i64,
    whence: u32,
    offset_ptr: GuestPtr,
) -> SyscallResult {
    if !process.kernel.quirks.no_stream_seek_rules {
        match process.descriptors.get(fd)? {
            Descriptor::File(_) => {}
            // The empty input behaves like `/dev/null`.
            Descriptor::Input => return memory.write_u64(offset_ptr, 0),
            _ => return Err(Errno::IllegalSeek.into()),
        }
    }

    let file = process.descriptors.file(fd)?;
    let size = process.kernel.files.size(file.inode);
    let target = match whence {
        SEEK_SET => 0_u64.checked_add_signed(delta),
        SEEK_CUR => file.offset().checked_add_signed(delta),
        SEEK_END => size.checked_add_signed(delta),
        // As on some file systems of Linux, the only hole that these find is the end.
        SEEK_DATA | SEEK_HOLE => {
            let start = u64::try_from(delta).ok().filter(|start| *start < size).ok_or(Errno::NoAddress)?;
            Some(if whence == SEEK_DATA { start } else { size })
        }
        _ => None,
    };

    // The offset must fit into the signed `off_t`.
    let offset = target.filter(|offset| i64::try_from(*offset).is_ok()).ok_or(Errno::Invalid)?;
    file.seek(offset);
    memory.write_u64(offset_ptr, offset)
}

pub(super) fn fd_tell(process: &mut Process, memory: &mut Memory<'_>, fd: u32, offset_ptr: GuestPtr) -> SyscallResult {
    let offset = process.descriptors.file(fd)?.offset();
    memory.write_u64(offset_ptr, offset)
}

/// Lists a folder, like `getdents`. `cookie` is the index of the first entry to return.
pub(super) fn fd_readdir(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    buf_ptr: GuestPtr,
    buf_len: u32,
    cookie: u64,
    bufused_ptr: GuestPtr,
) -> SyscallResult {
    // A listing starts with a snapshot of the folder, so its indexes stay valid while names come and go. Linux
    // promises no order, so some seeds shuffle it.
    let folder = process.descriptors.file(fd)?;
    if cookie == 0 {
        let inode = folder.inode;
        folder.listing = process.kernel.files.list_entries(inode)?;
        process.kernel.unusual.shuffle(&mut folder.listing);
        process.note_read(inode, 0..0);
        if let Some(path) = process.kernel.files.note_listing(inode) {
            super::paths::report_withheld(process, &path)?;
        }
    }

    // The loop borrows the whole process, so the snapshot leaves its descriptor meanwhile.
    let listing = std::mem::take(&mut process.descriptors.file(fd)?.listing);
    let first_index = usize::try_from(cookie).map_err(|_| Errno::Invalid)?;
    let mut bytes = Vec::new();
    for (next_cookie, (name, inode)) in (1_u64..).zip(&listing).skip(first_index) {
        if bytes.len() >= buf_len as usize {
            break;
        }
        let name_len = u32::try_from(name.len()).map_err(|_| Errno::NameTooLong)?;
        let mut dirent = [0; DIRENT_BYTES];
        dirent[..8].copy_from_slice(&next_cookie.to_le_bytes());
        dirent[8..16].copy_from_slice(&inode_number(*inode).to_le_bytes());
        dirent[16..20].copy_from_slice(&name_len.to_le_bytes());
        dirent[20] = inode_type(process, *inode);
        bytes.extend_from_slice(&dirent);
        bytes.extend_from_slice(name.as_bytes());
    }
    process.descriptors.file(fd)?.listing = listing;

    // WASI demands that the last entry is cut off: a buffer that is not full means the end of the folder.
    bytes.truncate(buf_len as usize);
    memory.write(buf_ptr, &bytes)?;
    memory.write_len(bufused_ptr, bytes.len())
}
