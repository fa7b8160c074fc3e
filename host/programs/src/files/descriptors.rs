//! The descriptor table of a process, and the objects that a descriptor can refer to.
//!
//! The system calls look up their descriptors here. The table only stores them. The kernel counts the references to
//! files and sockets, so it must make each copy of a descriptor, and close each removed one.

use super::InodeId;
use crate::errno::{Errno, SyscallResult};
use crate::files::pipes::PipeEnd;
use crate::memory::Buffer;
use crate::net::tcp::SocketId;
use raftbox_abi::boundary::SECTOR;
use raftbox_event::SyncedBytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, AtomicU64, Ordering::Relaxed};

/// The descriptor for the current folder. A child process has it from its start. The first process of a machine gets it
/// at its first `chdir`.
pub(crate) const AT_FDCWD: u32 = (-100_i32).cast_unsigned();

/// The number of standard streams: input, output and error output.
pub(crate) const STANDARD_STREAMS: u32 = 3;

/// The [`OpenFile::open_id`] of the root folder that a process starts with.
const ROOT_OPEN_ID: u64 = 0;

/// The flags of an open file, with the numbers of WASI.
pub(crate) mod fdflags {
    pub(crate) const NONE: u16 = 0;
    pub(super) const APPEND: u16 = 1;
    pub(super) const DSYNC: u16 = 2;
    pub(crate) const NONBLOCK: u16 = 4;
    pub(super) const SYNC: u16 = 16;
    /// `O_DIRECT`. WASI has no such flag, so raftbox adds it.
    pub(super) const DIRECT: u16 = 0x100;
}

/// The uses for which a program opens a file.
#[derive(Clone, Copy)]
pub(crate) struct AccessMode {
    pub(crate) can_read: bool,
    pub(crate) can_write: bool,
}

/// An open file or folder. As after `dup`, its clones share their offset and their flags.
#[derive(Clone, Debug)]
pub(crate) struct OpenFile {
    pub(crate) inode: InodeId,
    /// Identifies the call of `open`, from 1. POSIX calls that an open file description. Clones have the same id.
    pub(crate) open_id: u64,
    pub(crate) can_read: bool,
    pub(crate) can_write: bool,
    shared: Arc<SharedState>,
    /// The entries of a folder, as they were when the program began to read them.
    pub(crate) listing: Vec<(String, InodeId)>,
}

/// The state that the clones of an [`OpenFile`] share. It is atomic only because a process must be `Send`.
#[derive(Debug)]
struct SharedState {
    offset: AtomicU64,
    flags: AtomicU16,
}

/// A request to make some bytes of a file durable.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SyncRequest {
    pub(crate) inode: InodeId,
    /// The [`OpenFile::open_id`] of the caller's descriptor. A failed sync is reported once for each id.
    pub(crate) open_id: u64,
    pub(crate) bytes: SyncedBytes,
}

impl OpenFile {
    pub(crate) fn new(inode: InodeId, open_id: u64, access: AccessMode, flags: u16) -> Self {
        let AccessMode { can_read, can_write } = access;
        let shared = Arc::new(SharedState { offset: 0.into(), flags: flags.into() });
        Self { inode, open_id, can_read, can_write, shared, listing: Vec::new() }
    }

    /// Returns the offset of the next read or write.
    pub(crate) fn offset(&self) -> u64 {
        self.shared.offset.load(Relaxed)
    }

    pub(crate) fn seek(&self, offset: u64) {
        self.shared.offset.store(offset, Relaxed);
    }

    pub(crate) fn flags(&self) -> u16 {
        self.shared.flags.load(Relaxed)
    }

    pub(crate) fn set_flags(&self, flags: u16) {
        self.shared.flags.store(flags, Relaxed);
    }

    /// Whether no other descriptor shares this open file.
    pub(crate) fn is_last(&self) -> bool {
        Arc::strong_count(&self.shared) == 1
    }

    /// Whether each write waits for the disk: `O_DSYNC` or `O_SYNC`.
    pub(crate) fn is_synchronous(&self) -> bool {
        self.flags() & (fdflags::DSYNC | fdflags::SYNC) != 0
    }

    /// Whether each write goes to the end of the file.
    pub(crate) fn appends(&self) -> bool {
        self.flags() & fdflags::APPEND != 0
    }

    /// With `O_DIRECT`, fails unless the offset, and the address and length of each buffer, are multiples of a sector.
    pub(crate) fn check_direct_alignment(&self, offset: u64, buffers: &[Buffer]) -> SyscallResult {
        if self.flags() & fdflags::DIRECT == 0 {
            return Ok(());
        }

        let is_aligned = |number: u64| number.is_multiple_of(SECTOR);
        let are_buffers_aligned =
            buffers.iter().all(|buffer| is_aligned(buffer.ptr.address().into()) && is_aligned(buffer.len.into()));
        if are_buffers_aligned && is_aligned(offset) { Ok(()) } else { Err(Errno::Invalid.into()) }
    }
}

/// The object that a descriptor refers to.
#[derive(Clone, Debug)]
pub(crate) enum Descriptor {
    /// The standard input, which is empty.
    Input,
    /// The standard output or the error output. Both go to the same console.
    Output,
    /// A file, a folder or a device.
    File(OpenFile),
    Socket(SocketId),
    /// The sync with this id. It becomes readable when the disk has answered, so a goroutine can wait for it.
    Sync(u64),
    /// An end of a pipe.
    Pipe(Arc<PipeEnd>),
}

/// A descriptor that a program wants to read from, or to write to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Interest {
    pub(crate) fd: u32,
    pub(crate) writes: bool,
}

/// The descriptor table of a process.
#[derive(Debug)]
pub(crate) struct Descriptors {
    by_fd: BTreeMap<u32, Descriptor>,
    /// The number that the root folder has at the start.
    pub(crate) root: u32,
    /// The number that [`add`](Self::add) has returned last. `calls::census` takes it, to note the source line that has
    /// created this descriptor.
    newest: Option<u32>,
}

impl Descriptors {
    /// Creates the table of a machine's first process.
    pub(crate) fn new() -> Self {
        Self::inherited(vec![None, Some(Descriptor::Output), Some(Descriptor::Output)])
    }

    /// Creates a table in which each inherited descriptor has its index as its number.
    pub(crate) fn inherited(descriptors: Vec<Option<Descriptor>>) -> Self {
        let count = u32::try_from(descriptors.len()).expect("each descriptor takes memory");
        let mut by_fd = BTreeMap::new();
        for (fd, descriptor) in (0..).zip(descriptors) {
            if let Some(descriptor) = descriptor {
                by_fd.insert(fd, descriptor);
            }
        }

        // An empty input stands in for each missing standard stream, also for an output.
        for fd in 0..STANDARD_STREAMS {
            by_fd.entry(fd).or_insert(Descriptor::Input);
        }

        // A WASI program opens each path through an open folder, so the root folder follows.
        let root = count.max(STANDARD_STREAMS);
        let access = AccessMode { can_read: true, can_write: true };
        by_fd.insert(root, Descriptor::File(OpenFile::new(super::ROOT, ROOT_OPEN_ID, access, fdflags::NONE)));
        Self { by_fd, root, newest: None }
    }

    /// Empties the table, and returns the descriptors to close. That excludes the root folder, which no call has
    /// opened.
    pub(crate) fn take_all(&mut self) -> impl Iterator<Item = Descriptor> + use<> {
        let is_root =
            |descriptor: &Descriptor| matches!(descriptor, Descriptor::File(OpenFile { open_id: ROOT_OPEN_ID, .. }));
        std::mem::take(&mut self.by_fd).into_values().filter(move |descriptor| !is_root(descriptor))
    }

    pub(crate) fn get(&mut self, fd: u32) -> SyscallResult<&mut Descriptor> {
        Ok(self.by_fd.get_mut(&fd).ok_or(Errno::BadDescriptor)?)
    }

    /// Returns an open file or folder. Any other descriptor gives `EBADF`.
    pub(crate) fn file(&mut self, fd: u32) -> SyscallResult<&mut OpenFile> {
        match self.get(fd)? {
            Descriptor::File(file) => Ok(file),
            _ => Err(Errno::BadDescriptor.into()),
        }
    }

    /// Returns the lowest free number that is at least `min_fd`.
    pub(crate) fn lowest_free_fd(&self, min_fd: u32) -> u32 {
        let mut candidate = min_fd;
        for (&taken, _) in self.by_fd.range(min_fd..) {
            if taken != candidate {
                break;
            }
            candidate += 1;
        }
        candidate
    }

    /// Adds a descriptor under the lowest free number.
    pub(crate) fn add(&mut self, descriptor: Descriptor) -> u32 {
        let fd = self.add_from(0, descriptor);
        self.newest = Some(fd);
        fd
    }

    pub(crate) fn take_newest(&mut self) -> Option<u32> {
        self.newest.take()
    }

    /// Returns the numbers of the descriptors that the program would have on Linux too.
    pub(crate) fn visible(&self) -> impl Iterator<Item = u32> {
        let is_visible = |fd: u32, descriptor: &Descriptor| {
            ![self.root, AT_FDCWD].contains(&fd) && !matches!(descriptor, Descriptor::Sync(_))
        };
        self.by_fd.iter().filter(move |(fd, descriptor)| is_visible(**fd, descriptor)).map(|(fd, _)| *fd)
    }

    /// Adds a descriptor under the lowest free number that is at least `min_fd`, as `F_DUPFD` does.
    pub(crate) fn add_from(&mut self, min_fd: u32, descriptor: Descriptor) -> u32 {
        let fd = self.lowest_free_fd(min_fd);
        let replaced = self.insert(fd, descriptor);
        assert!(replaced.is_none(), "a new descriptor has a free number");
        fd
    }

    /// Gives a descriptor a number, and returns the one that had this number.
    pub(crate) fn insert(&mut self, fd: u32, descriptor: Descriptor) -> Option<Descriptor> {
        self.by_fd.insert(fd, descriptor)
    }

    pub(crate) fn remove(&mut self, fd: u32) -> SyscallResult<Descriptor> {
        Ok(self.by_fd.remove(&fd).ok_or(Errno::BadDescriptor)?)
    }
}
