//! Names: opening, creating, renaming and removing files and folders.

use super::files::{put_status, set_times};
use crate::errno::{Errno, SyscallResult};
use crate::files::{Content, Descriptor, Device, InodeId, LastComponent, PathLookup, ResolvedPath};
use crate::memory::{Buffer, GuestPtr, Memory};
use crate::nanos::Nanos;
use crate::process::Process;
use raftbox_observe::source::FileRead;

/// The flag of a lookup that follows a symbolic link at the end of a path.
const FOLLOW: u32 = 1;
/// The rights to read a file or a folder, and to write to a file.
const RIGHTS: [u64; 2] = [1 << 1 | 1 << 14, 1 << 6];

/// The bytes of the longest path, with its final 0.
const PATH_BYTES: usize = 4096;
/// The right to read a file, or to list a folder.
const READ: u16 = 4;
/// The right to write to a file, or to change the names in a folder.
pub(super) const WRITE: u16 = 2;

/// The flags of `path_open`.
mod how {
    pub(super) const CREATE: u32 = 1;
    pub(super) const FOLDER: u32 = 2;
    pub(super) const NEW: u32 = 4;
    pub(super) const EMPTY: u32 = 8;
}

/// Follows a path of the program.
fn look_up(
    process: &mut Process,
    memory: &Memory<'_>,
    fd: u32,
    path: Buffer,
    last: LastComponent,
) -> SyscallResult<PathLookup> {
    let base = process.descriptors.open(fd)?.inode;
    let path = memory.read_str(path.ptr, path.len)?;
    if path.is_empty() {
        return Err(Errno::NoEntry.into());
    }
    if process.kernel.quirks.lax_path_lookup {
        let follows = matches!(last, LastComponent::Inode { follows: true } | LastComponent::File { follows: true });
        return Ok(PathLookup { resolved: process.kernel.files.find(base, path, follows)?, has_slash: false });
    }
    if path.contains('\0') {
        return Err(Errno::Invalid.into());
    }
    if path.len() >= PATH_BYTES && !process.kernel.quirks.unlimited_path_length {
        return Err(Errno::NameTooLong.into());
    }
    process.kernel.files.look_up(base, path, last)
}

/// Notes that the program looks for a file, if the explanation of a failure needs that.
fn note_lookup(process: &Process, memory: &Memory<'_>, path: Buffer) {
    if let Some(witness) = &process.witness
        && let Ok(path) = memory.read_str(path.ptr, path.len)
    {
        witness.stacks.note_read(FileRead::Lookup(path.to_owned()));
    }
}

/// Returns the place of an inode that must exist. `lookup` has the flags of WASI.
fn find(process: &mut Process, memory: &Memory<'_>, fd: u32, path: Buffer, lookup: u32) -> SyscallResult<ResolvedPath> {
    let resolved = look_up(process, memory, fd, path, LastComponent::Inode { follows: lookup & FOLLOW != 0 })?.resolved;
    resolved.inode().map(|_| resolved)
}

/// Returns the place of a name that the program may create.
fn find_free(
    process: &mut Process,
    memory: &Memory<'_>,
    fd: u32,
    path: Buffer,
    is_folder: bool,
) -> SyscallResult<ResolvedPath> {
    match look_up(process, memory, fd, path, LastComponent::Name)? {
        PathLookup { resolved: ResolvedPath { inode: Some(_), .. }, .. } => Err(Errno::Exists.into()),
        PathLookup { has_slash: true, .. } if !is_folder => Err(Errno::NoEntry.into()),
        PathLookup { resolved, .. } => process.kernel.files.check_access(resolved.folder, WRITE).map(|()| resolved),
    }
}

/// Removes a name.
fn remove(process: &mut Process, memory: &Memory<'_>, fd: u32, path: Buffer, is_folder: bool) -> SyscallResult {
    let end = look_up(process, memory, fd, path, LastComponent::Name)?;
    if !process.kernel.files.is_folder(end.resolved.inode()?) && end.has_slash {
        return Err(Errno::NotFolder.into());
    }
    process.kernel.files.check_access(end.resolved.folder, WRITE)?;
    process.kernel.remove(&end.resolved, is_folder)
}

/// Gives a new inode the rights that the program has asked for.
fn created(process: &mut Process, resolved: &ResolvedPath, inode: InodeId) -> SyscallResult<InodeId> {
    if let Some(mode) = process.runtime.create_mode.take() {
        process.kernel.set_mode(inode, Some(resolved), mode)?;
    }
    Ok(inode)
}

pub(super) fn path_create_directory(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    path_ptr: GuestPtr,
    path_len: u32,
) -> SyscallResult {
    let resolved = find_free(process, memory, fd, Buffer::new(path_ptr, path_len), true)?;
    let folder = process.kernel.create_folder(&resolved)?;
    created(process, &resolved, folder).map(drop)
}

/// Creates a pipe with a name.
pub(super) fn create_pipe(process: &mut Process, memory: &Memory<'_>, fd: u32, path: Buffer) -> SyscallResult {
    let resolved = find_free(process, memory, fd, path, false)?;
    let pipe = process.kernel.create_pipe(&resolved)?;
    created(process, &resolved, pipe).map(drop)
}

pub(super) fn path_filestat_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    lookup: u32,
    path_ptr: GuestPtr,
    path_len: u32,
    stat_ptr: GuestPtr,
) -> SyscallResult {
    note_lookup(process, memory, Buffer::new(path_ptr, path_len));
    let inode = find(process, memory, fd, Buffer::new(path_ptr, path_len), lookup)?.inode()?;
    put_status(process, memory, Ok(inode), stat_ptr)
}

#[allow(clippy::too_many_arguments, reason = "WASI defines the arguments")]
pub(super) fn path_filestat_set_times(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    lookup: u32,
    path_ptr: GuestPtr,
    path_len: u32,
    accessed: Nanos,
    modified: Nanos,
    flags: u32,
) -> SyscallResult {
    let inode = find(process, memory, fd, Buffer::new(path_ptr, path_len), lookup)?.inode()?;
    set_times(process, inode, [accessed, modified], flags)
}

#[allow(clippy::too_many_arguments, reason = "WASI defines the arguments")]
pub(super) fn path_link(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    lookup: u32,
    path_ptr: GuestPtr,
    path_len: u32,
    new_fd: u32,
    new_path_ptr: GuestPtr,
    new_path_len: u32,
) -> SyscallResult {
    let old = find(process, memory, fd, Buffer::new(path_ptr, path_len), lookup)?;
    let new = find_free(process, memory, new_fd, Buffer::new(new_path_ptr, new_path_len), false)?;
    process.kernel.create_name(&old, &new)
}

/// Returns the inode to open, and creates it if the flags say so.
fn inode_to_open(
    process: &mut Process,
    resolved: &ResolvedPath,
    how: u32,
    reads: bool,
    writes: bool,
) -> SyscallResult<InodeId> {
    let Some(inode) = resolved.inode else {
        if how & how::CREATE == 0 {
            return Err(Errno::NoEntry.into());
        }
        process.kernel.files.check_access(resolved.folder, WRITE)?;
        let file = process.kernel.create_file(resolved)?;
        return created(process, resolved, file);
    };
    let content = &process.kernel.files.inode(inode).content;
    match content {
        _ if how & how::CREATE != 0 && how & how::NEW != 0 => Err(Errno::Exists.into()),
        Content::Link(_) => Err(Errno::TooManyLinks.into()),
        Content::Device(Device::Terminal) => Err(Errno::NoAddress.into()),
        Content::File { .. } | Content::Device(Device::Pipe) if how & how::FOLDER != 0 => Err(Errno::NotFolder.into()),
        Content::File { .. } if process.kernel.files.inode(inode).is_socket() => Err(Errno::NoAddress.into()),
        Content::Folder { .. }
            if how & (how::CREATE | how::EMPTY) != 0 && !process.kernel.quirks.folders_accept_create =>
        {
            Err(Errno::IsFolder.into())
        }
        Content::Folder { .. } if writes && how & how::FOLDER == 0 => Err(Errno::IsFolder.into()),
        _ => {
            let is_emptied = how & how::EMPTY != 0 && matches!(content, Content::File { .. });
            let right = if reads { READ } else { 0 } | if writes || is_emptied { WRITE } else { 0 };
            process.kernel.files.check_access(inode, right)?;
            if is_emptied {
                process.kernel.resize(inode, 0)?;
            }
            Ok(inode)
        }
    }
}

#[allow(clippy::too_many_arguments, reason = "WASI defines the arguments")]
pub(super) fn path_open(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    lookup: u32,
    path_ptr: GuestPtr,
    path_len: u32,
    how: u32,
    rights: u64,
    _inheriting: u64,
    flags: u32,
    fd_ptr: GuestPtr,
) -> SyscallResult {
    let (follows, is_exclusive) =
        (lookup & FOLLOW != 0, how & how::NEW != 0 && !process.kernel.quirks.exclusive_create_follows_links);
    let last = if how & how::CREATE == 0 {
        LastComponent::Inode { follows }
    } else {
        LastComponent::File { follows: follows && !is_exclusive }
    };
    let [can_read, can_write] = RIGHTS.map(|right| rights & right != 0);
    if can_read && how & how::EMPTY == 0 {
        note_lookup(process, memory, Buffer::new(path_ptr, path_len));
    }
    let resolved = look_up(process, memory, fd, Buffer::new(path_ptr, path_len), last)?.resolved;
    let inode = inode_to_open(process, &resolved, how, can_read, can_write)?;
    if let Content::Device(Device::Pipe) = process.kernel.files.inode(inode).content {
        let end = process.kernel.files.pipes.open(inode, can_read, can_write);
        return memory.write_u32(fd_ptr, process.descriptors.add(Descriptor::Pipe(end.into())));
    }
    let flags = u16::try_from(flags).map_err(|_| Errno::Invalid)?;
    let open = process.kernel.files.open(inode, [can_read, can_write], flags);
    memory.write_u32(fd_ptr, process.descriptors.add(Descriptor::Open(open)))
}

#[allow(clippy::too_many_arguments, reason = "WASI defines the arguments")]
pub(super) fn path_readlink(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    path_ptr: GuestPtr,
    path_len: u32,
    buf_ptr: GuestPtr,
    buf_len: u32,
    bufused_ptr: GuestPtr,
) -> SyscallResult {
    let inode = find(process, memory, fd, Buffer::new(path_ptr, path_len), 0)?.inode()?;
    let Content::Link(target) = &process.kernel.files.inode(inode).content else { return Err(Errno::Invalid.into()) };
    let part = &target.as_bytes()[..target.len().min(buf_len as usize)];
    memory.write(buf_ptr, part)?;
    memory.write_u32(bufused_ptr, u32::try_from(part.len()).map_err(|_| Errno::Invalid)?)
}

pub(super) fn path_remove_directory(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    path_ptr: GuestPtr,
    path_len: u32,
) -> SyscallResult {
    remove(process, memory, fd, Buffer::new(path_ptr, path_len), true)
}

#[allow(clippy::too_many_arguments, reason = "WASI defines the arguments")]
pub(super) fn path_rename(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    path_ptr: GuestPtr,
    path_len: u32,
    new_fd: u32,
    new_path_ptr: GuestPtr,
    new_path_len: u32,
) -> SyscallResult {
    process.kernel.before_rename_or_unlink()?;
    let old = look_up(process, memory, fd, Buffer::new(path_ptr, path_len), LastComponent::Name)?;
    let new = look_up(process, memory, new_fd, Buffer::new(new_path_ptr, new_path_len), LastComponent::Name)?;
    if old.is_dots() || new.is_dots() {
        return Err(Errno::Busy.into());
    }
    if !process.kernel.files.is_folder(old.resolved.inode()?) && (old.has_slash || new.has_slash) {
        return Err(Errno::NotFolder.into());
    }
    process.kernel.files.check_access(old.resolved.folder, WRITE)?;
    process.kernel.files.check_access(new.resolved.folder, WRITE)?;
    process.kernel.rename(&old.resolved, &new.resolved)
}

pub(super) fn path_symlink(
    process: &mut Process,
    memory: &mut Memory<'_>,
    target_ptr: GuestPtr,
    target_len: u32,
    fd: u32,
    path_ptr: GuestPtr,
    path_len: u32,
) -> SyscallResult {
    let resolved = find_free(process, memory, fd, Buffer::new(path_ptr, path_len), false)?;
    let target = memory.read_str(target_ptr, target_len)?;
    process.kernel.create_link(&resolved, target)
}

pub(super) fn path_unlink_file(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    path_ptr: GuestPtr,
    path_len: u32,
) -> SyscallResult {
    process.kernel.before_rename_or_unlink()?;
    remove(process, memory, fd, Buffer::new(path_ptr, path_len), false)
}
