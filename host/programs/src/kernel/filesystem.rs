//! The kernel's part of each call that changes a file. The system calls have resolved the paths and checked the rights.
//!
//! A change goes to `self.files`, the tree in memory. In a cluster it also goes to `self.machine`, which has the
//! simulated disk; a test has no machine. The disk gets a change of contents first, because it can reject it. It gets a
//! change of a name afterwards, as a [`DirectoryChange`].

use super::Kernel;
use super::machine::DiskSpace;
use crate::errno::{Errno, SyscallResult};
use crate::files::mappings::Mapping;
use crate::files::{DirectoryChange, InodeId, ResolvedPath, SyncRequest, event};
use crate::nanos::Nanos;
use raftbox_event::FileCall;
use raftbox_observe::host_line::MachineLimit;
use std::ops::Range;

/// The largest file of ext4.
const LINUX_FILE_BYTES_MAX: u64 = 16 << 40;

impl Kernel {
    /// Reports to the machine that the program reads or maps some bytes of a file, or lists a folder.
    pub(crate) fn note_read(&mut self, inode: InodeId, bytes: Range<u64>) {
        if let Some(machine) = &mut self.machine {
            machine.note_read(&self.files, inode, bytes);
        }
    }

    /// Fails if a fault hits this read. Only a read that needs bytes of the machine's own disk counts.
    pub(crate) fn check_read(&mut self, inode: InodeId, bytes: &Range<u64>) -> SyscallResult {
        let needs_disk = self.files.disk_file(inode).is_some() && bytes.start < bytes.end.min(self.files.size(inode));
        if needs_disk && self.call_fails(FileCall::Read) { Err(Errno::Io.into()) } else { Ok(()) }
    }

    /// Fails if a fault hits this `open`. Linux takes the descriptor first, so the path does not matter.
    pub(crate) fn check_open(&mut self) -> SyscallResult {
        if self.call_fails(FileCall::Open) { Err(Errno::TooManyFiles.into()) } else { Ok(()) }
    }

    fn call_fails(&mut self, call: FileCall) -> bool {
        self.machine.as_mut().is_some_and(|machine| machine.call_fails(call))
    }

    /// Reports a file that cannot grow to this size, although it could on Linux.
    fn note_size_limit(&mut self, inode: InodeId, size: u64) {
        if self.files.check_size(inode, size).is_err() && size <= LINUX_FILE_BYTES_MAX {
            self.note_limit(MachineLimit::FileSize);
        }
    }

    /// Marks a file as written, if the result of the test is to contain such files.
    fn capture(&mut self, inode: InodeId) {
        if let Some(captured_files) = &mut self.captured_files {
            captured_files.note_write(inode);
        }
    }

    /// Writes to a file. Returns the number of written bytes, which is lower than requested if the disk fills up.
    pub(crate) fn write(&mut self, inode: InodeId, offset: u64, bytes: &[u8]) -> SyscallResult<usize> {
        self.note_size_limit(inode, offset.saturating_add(bytes.len() as u64));
        self.check_room_for_data(bytes.len())?;
        let count = match &mut self.machine {
            Some(machine) => machine.write(&mut self.files, inode, offset, bytes, &mut self.clock)?,
            None => bytes.len(),
        };
        self.capture(inode);
        assert!(count <= bytes.len() && (count > 0 || bytes.is_empty()), "a write makes progress, or fails");
        self.files.notify_watchers(inode, event::MODIFY);
        self.files.write(inode, offset, &bytes[..count], self.date())?;
        self.note_overlap();
        self.set_mtime(inode, self.date());
        Ok(count)
    }

    /// Writes back a part of a dirty page. It is in the cache already, so only a sync can fail.
    pub(crate) fn write_page(&mut self, inode: InodeId, offset: u64, bytes: &[u8]) -> SyscallResult {
        assert!(offset + bytes.len() as u64 <= self.files.size(inode), "a write-back does not extend a file");
        self.check_room_for_data(bytes.len())?;
        if let Some(machine) = &mut self.machine {
            machine.write_page(&mut self.files, inode, offset, bytes)?;
        }
        self.capture(inode);
        self.files.write_page(inode, offset, bytes, self.date())?;
        self.set_mtime(inode, self.date());
        Ok(())
    }

    /// Notes that the program may have stored to a part of a mapping, even if no byte has changed.
    pub(crate) fn may_be_dirty(&mut self, part: &Mapping) {
        if let Some(machine) = &mut self.machine {
            machine.may_be_dirty(&self.files, part);
        }
    }

    /// Returns the bytes of the machine's disk, and those that are free.
    pub(crate) fn disk_space(&mut self) -> Option<DiskSpace> {
        self.machine.as_mut()?.disk_space(&mut self.files)
    }

    /// Sets the length of a file, also on the disk of the machine.
    pub(crate) fn resize(&mut self, inode: InodeId, len: u64) -> SyscallResult {
        self.note_size_limit(inode, len);
        if let Some(machine) = &mut self.machine {
            machine.resize(&mut self.files, inode, len)?;
        }
        self.resize_in_memory(inode, len)
    }

    /// Allocates space for some bytes of a file, as `fallocate` does. The file grows up to their end.
    pub(crate) fn reserve(&mut self, inode: InodeId, bytes: Range<u64>) -> SyscallResult {
        self.note_size_limit(inode, bytes.end);
        if let Some(machine) = &mut self.machine {
            machine.reserve(&mut self.files, inode, bytes.clone())?;
        }
        if bytes.end > self.files.size(inode) { self.resize_in_memory(inode, bytes.end) } else { Ok(()) }
    }

    fn resize_in_memory(&mut self, inode: InodeId, len: u64) -> SyscallResult {
        self.capture(inode);
        self.files.resize(inode, len, self.date())?;
        self.note_overlap();
        self.set_mtime(inode, self.date());
        Ok(())
    }

    /// Sets the time of the last change, also on the disk of the machine.
    pub(crate) fn set_mtime(&mut self, inode: InodeId, time: Nanos) {
        self.files.set_mtime(inode, time);
        if let Some(machine) = &mut self.machine {
            machine.record_mtime(&self.files, inode);
        }
    }

    /// Announces a `rename` or an `unlink` to the machine. Only a saved run of release 0.1.1 needs that.
    pub(crate) fn before_rename_or_unlink(&mut self) -> SyscallResult {
        self.machine.as_mut().map_or(Ok(()), |machine| machine.before_rename_or_unlink(&mut self.clock))
    }

    fn record_directory_change(&mut self, change: DirectoryChange) -> SyscallResult {
        match &mut self.machine {
            Some(machine) => machine.record_directory_change(&mut self.files, change),
            None => Ok(()),
        }
    }

    /// Fails with `ENOENT` if the folder of a new name was removed. An open descriptor can still lead there.
    fn check_folder_exists(&self, new: &ResolvedPath) -> SyscallResult {
        let is_removed = self.files.inode(new.folder).link_count == 0;
        if is_removed && !self.quirks.removed_folders_accept_names { Err(Errno::NoEntry.into()) } else { Ok(()) }
    }

    /// Creates an empty file.
    pub(crate) fn create_file(&mut self, resolved: &ResolvedPath) -> SyscallResult<InodeId> {
        self.check_folder_exists(resolved)?;
        let inode = self.files.create_file(resolved, self.date())?;
        // The disk replaces the 0 with the number that it gives the new file.
        self.record_directory_change(DirectoryChange::File(self.files.path_of(resolved), 0))?;
        Ok(inode)
    }

    /// Creates a folder.
    pub(crate) fn create_folder(&mut self, resolved: &ResolvedPath) -> SyscallResult<InodeId> {
        self.check_folder_exists(resolved)?;
        let inode = self.files.create_folder(resolved, self.date())?;
        self.record_directory_change(DirectoryChange::Folder(self.files.path_of(resolved)))?;
        Ok(inode)
    }

    /// Sets the rights of a file or a folder, one of whose names is `resolved`.
    pub(crate) fn set_mode(&mut self, inode: InodeId, resolved: Option<&ResolvedPath>, mode: u16) -> SyscallResult {
        if self.files.inode(inode).mode == mode {
            return Ok(());
        }
        self.files.set_mode(inode, mode);
        if self.machine.is_none() {
            return Ok(());
        }

        let path = match resolved {
            Some(resolved) => Some(self.files.path_of(resolved)),
            None => self.files.path_to(inode),
        };
        // A file that has lost its last name has no mode on the disk.
        let Some(path) = path else { return Ok(()) };
        self.record_directory_change(DirectoryChange::Mode(path, mode))
    }

    /// Creates a symbolic link.
    pub(crate) fn create_symlink(&mut self, resolved: &ResolvedPath, target: &str) -> SyscallResult {
        self.check_folder_exists(resolved)?;
        self.files.create_symlink(resolved, target, self.date())?;
        self.record_directory_change(DirectoryChange::Link(self.files.path_of(resolved), target.to_owned()))
    }

    /// Creates a pipe with a name.
    pub(crate) fn create_pipe(&mut self, resolved: &ResolvedPath) -> SyscallResult<InodeId> {
        self.check_folder_exists(resolved)?;
        let inode = self.files.create_pipe(resolved, self.date())?;
        self.record_directory_change(DirectoryChange::Pipe(self.files.path_of(resolved)))?;
        Ok(inode)
    }

    /// Gives a file a second name.
    pub(crate) fn create_hard_link(&mut self, old: &ResolvedPath, new: &ResolvedPath) -> SyscallResult {
        self.check_folder_exists(new)?;
        self.files.create_hard_link(old, new, self.date())?;
        self.record_directory_change(DirectoryChange::Name(self.files.path_of(old), self.files.path_of(new)))
    }

    /// Removes a name. `is_folder` says whether it must be the name of a folder.
    pub(crate) fn remove(&mut self, resolved: &ResolvedPath, is_folder: bool) -> SyscallResult {
        if let Some(captured_files) = &mut self.captured_files {
            captured_files.before_removal(&mut self.files, resolved);
        }
        self.files.remove(resolved, is_folder, self.date())?;
        self.record_directory_change(DirectoryChange::Remove(self.files.path_of(resolved), is_folder))
    }

    /// Replaces a name.
    pub(crate) fn rename(&mut self, old: &ResolvedPath, new: &ResolvedPath) -> SyscallResult {
        self.check_folder_exists(new)?;
        let old_path = self.files.path_of(old);
        self.files.rename(old, new, self.date())?;
        self.record_directory_change(DirectoryChange::Move(old_path, self.files.path_of(new)))
    }

    /// Begins to make a file durable. Returns the id of the sync to wait for, or `None` if it is done.
    pub(crate) fn sync(&mut self, request: SyncRequest) -> SyscallResult<Option<u64>> {
        match &mut self.machine {
            Some(machine) => machine.sync(&mut self.files, request, &mut self.clock),
            None => Ok(None),
        }
    }

    /// Whether the disk has answered the sync with this id.
    pub(crate) fn is_synced(&self, sync_id: u64) -> bool {
        self.machine.as_ref().is_none_or(|machine| machine.is_synced(sync_id))
    }

    /// Takes the result of a sync, if the disk has answered.
    pub(crate) fn take_sync_result(&mut self, sync_id: u64) -> Option<SyscallResult> {
        self.machine.as_mut()?.take_sync_result(sync_id)
    }
}
