//! WASI's reads and writes, on files, devices, pipes and sockets.
//!
//! Each call takes a list of buffers (`iovs_ptr`, `iovs_len`), and stores its number of bytes in the program's memory.
//! None waits: a pipe or a socket that is not ready gives `EAGAIN`, and `calls` adds the wait for `O_SYNC`.
//!
//! Saved runs must repeat exactly. So the order of the checks must stay, because it decides the errno. A *quirk* is a
//! behaviour of an earlier release that its saved runs need. All quirks are off in a new run.

use super::files::writable_inode;
use super::sockets;
use crate::errno::{Errno, SyscallResult};
use crate::files::mappings::MappedRange;
use crate::files::{Content, Descriptor, Device, InodeId, event};
use crate::memory::{Buffer, GuestPtr, Memory};
use crate::process::Process;

/// Implements `readv`.
pub(super) fn fd_read(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    iovs_ptr: GuestPtr,
    iovs_len: u32,
    nread_ptr: GuestPtr,
) -> SyscallResult {
    let buffers = memory.read_iovecs(iovs_ptr, iovs_len)?;
    let byte_count = match process.descriptors.get(fd)? {
        Descriptor::Input => 0,
        Descriptor::Output | Descriptor::Sync(_) => return Err(Errno::BadDescriptor.into()),
        Descriptor::File(file) => {
            let offset = file.offset();
            let byte_count = read_at(process, memory, fd, offset, &buffers)?;
            process.descriptors.file(fd)?.seek(offset.saturating_add(byte_count.into()));
            byte_count
        }
        Descriptor::Pipe(end) => {
            // An inotify descriptor is a pipe too, so each read of a pipe goes through the watches.
            let bytes = process.kernel.files.watches.read(end, Buffer::total_len(&buffers))?;
            memory.scatter(&buffers, &bytes)?
        }
        &mut Descriptor::Socket(socket) => sockets::read(process, memory, socket, &buffers)?,
    };
    memory.write_u32(nread_ptr, byte_count)
}

/// Implements `preadv`.
pub(super) fn fd_pread(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    iovs_ptr: GuestPtr,
    iovs_len: u32,
    offset: u64,
    nread_ptr: GuestPtr,
) -> SyscallResult {
    let buffers = memory.read_iovecs(iovs_ptr, iovs_len)?;
    let byte_count = read_at(process, memory, fd, offset, &buffers)?;
    memory.write_u32(nread_ptr, byte_count)
}

/// Reads from an open file or device at an offset. Returns the number of bytes.
fn read_at(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    offset: u64,
    buffers: &[Buffer],
) -> SyscallResult<u32> {
    let file = process.descriptors.file(fd)?;
    if !file.can_read && !process.kernel.quirks.ignores_access_mode {
        return Err(Errno::BadDescriptor.into());
    }
    file.check_direct_alignment(offset, buffers)?;

    let inode = file.inode;
    match process.kernel.files.inode(inode).content {
        Content::Device(device) => read_device(process, memory, device, buffers),
        _ => read_file(process, memory, inode, offset, buffers),
    }
}

fn read_file(
    process: &mut Process,
    memory: &mut Memory<'_>,
    inode: InodeId,
    offset: u64,
    buffers: &[Buffer],
) -> SyscallResult<u32> {
    // A mapping is a copy in the program's memory. Its stores must reach the file before the read.
    let end = offset.saturating_add(Buffer::total_len(buffers) as u64);
    process.write_back(memory, MappedRange::File(inode, offset, end))?;
    process.kernel.check_read(inode, &(offset..end))?;

    let now = process.kernel.date();
    process.kernel.files.update_atime(inode, now);
    process.note_read(inode, offset..end);

    // A read beyond the end of the file gets no bytes.
    let bytes = process.kernel.files.bytes(inode)?;
    let rest = usize::try_from(offset).ok().and_then(|offset| bytes.get(offset..)).unwrap_or_default();
    let byte_count = memory.scatter(buffers, rest)?;
    if byte_count > 0 {
        process.kernel.files.notify_watchers(inode, event::ACCESS);
    }
    Ok(byte_count)
}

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

/// Implements `writev`.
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
        Descriptor::File(file) => {
            file.check_direct_alignment(file.offset(), &memory.read_iovecs(iovs_ptr, iovs_len)?)?;
            write_and_advance(process, fd, &bytes)?
        }
        Descriptor::Pipe(end) => end.write(&bytes)?,
        &mut Descriptor::Socket(socket) => sockets::write(process, socket, &bytes)?,
    };
    memory.write_len(nwritten_ptr, written)
}

/// Implements `pwritev`.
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
    let inode = writable_inode(process, fd, Errno::BadDescriptor)?;
    let file = process.descriptors.file(fd)?;
    file.check_direct_alignment(offset, &memory.read_iovecs(iovs_ptr, iovs_len)?)?;

    // With `O_APPEND`, Linux ignores the offset of `pwrite`, although POSIX does not.
    let appends = file.appends() && !process.kernel.quirks.pwrite_ignores_append;
    let offset = if appends { process.kernel.files.size(inode) } else { offset };
    let written = match process.kernel.files.inode(inode).content {
        Content::Device(device) => write_device(process, device, &bytes)?,
        _ => process.kernel.write(inode, offset, &bytes)?,
    };
    memory.write_len(nwritten_ptr, written)
}

/// Concatenates the buffers of a write.
pub(super) fn gather(memory: &Memory<'_>, iovs_ptr: GuestPtr, iovs_len: u32) -> SyscallResult<Vec<u8>> {
    let mut bytes = Vec::new();
    for Buffer { ptr, len } in memory.read_iovecs(iovs_ptr, iovs_len)? {
        bytes.extend_from_slice(memory.read(ptr, len)?);
    }
    Ok(bytes)
}

/// Writes to a device, or to a file at its current offset, which then moves. Returns the number of bytes.
fn write_and_advance(process: &mut Process, fd: u32, bytes: &[u8]) -> SyscallResult<usize> {
    let inode = writable_inode(process, fd, Errno::BadDescriptor)?;
    if let Content::Device(device) = process.kernel.files.inode(inode).content {
        return write_device(process, device, bytes);
    }
    if bytes.is_empty() && !process.kernel.quirks.empty_writes_reach_disk {
        return Ok(0);
    }

    let file = process.descriptors.file(fd)?;
    let offset = if file.appends() { process.kernel.files.size(inode) } else { file.offset() };
    let byte_count = process.kernel.write(inode, offset, bytes)?;
    file.seek(offset + byte_count as u64);
    Ok(byte_count)
}

fn write_device(process: &mut Process, device: Device, bytes: &[u8]) -> SyscallResult<usize> {
    match device {
        Device::Full => return Err(Errno::NoSpace.into()),
        Device::Output => process.print(bytes)?,
        Device::Null | Device::Zero | Device::Random | Device::Terminal | Device::Pipe => {}
    }
    Ok(bytes.len())
}
