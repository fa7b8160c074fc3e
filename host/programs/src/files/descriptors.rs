//! The descriptors of a program.

use super::InodeId;
use crate::errno::{Errno, SyscallResult};
use crate::files::pipes::PipeEnd;
use crate::memory::Buffer;
use crate::net::tcp::SocketId;
use raftbox_event::SyncedBytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, AtomicU64, Ordering::Relaxed};

/// The number of the descriptor for the current folder, which is `AT_FDCWD`. A process has it once it has changed its folder.
pub(crate) const CURRENT: u32 = (-100_i32).cast_unsigned();

/// An open file or folder. Its copies share their place and their flags.
#[derive(Clone, Debug)]
pub(crate) struct Open {
    pub(crate) inode: InodeId,
    /// Identifies the call of `open` (POSIX's open file description). Copies of the descriptor share it. The initial root folder has 0.
    pub(crate) opening: u64,
    pub(crate) can_read: bool,
    pub(crate) can_write: bool,
    /// The place of the next byte, and the flags of WASI.
    shared: Arc<(AtomicU64, AtomicU16)>,
    /// The names of a folder, as they were when the program began to read them.
    pub(crate) names: Vec<(String, InodeId)>,
}

/// The file and the [opening](Open::opening) through which a program asks for a sync of some bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SyncRequest {
    pub(crate) inode: InodeId,
    pub(crate) opening: u64,
    pub(crate) bytes: SyncedBytes,
}

impl Open {
    pub(crate) fn new(inode: InodeId, opening: u64, [can_read, can_write]: [bool; 2], flags: u16) -> Self {
        Self { inode, opening, can_read, can_write, shared: Arc::new((0.into(), flags.into())), names: Vec::new() }
    }

    /// Returns the place of the next byte.
    pub(crate) fn offset(&self) -> u64 {
        self.shared.0.load(Relaxed)
    }

    pub(crate) fn seek(&self, offset: u64) {
        self.shared.0.store(offset, Relaxed);
    }

    pub(crate) fn flags(&self) -> u16 {
        self.shared.1.load(Relaxed)
    }

    pub(crate) fn set_flags(&self, flags: u16) {
        self.shared.1.store(flags, Relaxed);
    }

    /// Whether it has no copy.
    pub(crate) fn is_last(&self) -> bool {
        Arc::strong_count(&self.shared) == 1
    }

    /// Whether each write waits for the disk: `O_DSYNC` or `O_SYNC`.
    pub(crate) fn is_synchronous(&self) -> bool {
        self.flags() & 0b1_0010 != 0
    }

    /// Fails if the file was opened with `O_DIRECT`, and a transfer does not consist of whole sectors. WASI has no such flag.
    pub(crate) fn check_direct(&self, offset: u64, buffers: &[Buffer]) -> SyscallResult {
        const DIRECT: u16 = 0x100;
        const SECTOR: u64 = 512;
        let numbers =
            || buffers.iter().flat_map(|buffer| [buffer.ptr.address(), buffer.len].map(u64::from)).chain([offset]);
        let fits = self.flags() & DIRECT == 0 || numbers().all(|number| number.is_multiple_of(SECTOR));
        if fits { Ok(()) } else { Err(Errno::Invalid.into()) }
    }

    /// Whether all that is written goes to the end.
    pub(crate) fn appends(&self) -> bool {
        self.flags() & 1 != 0
    }
}

/// The object of a descriptor. The kernel counts its copies.
#[derive(Clone, Debug)]
pub(crate) enum Descriptor {
    /// The input, which is empty.
    Input,
    /// The output, or the error output.
    Output,
    /// A file or a folder.
    Open(Open),
    /// A port that accepts connections, or a connection.
    Socket(SocketId),
    /// A sync with this number. It is readable when the disk has answered.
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

/// All descriptors of a program.
#[derive(Debug)]
pub(crate) struct Descriptors {
    all: BTreeMap<u32, Descriptor>,
    /// The number that the root folder has at the start.
    pub(crate) root: u32,
}

impl Descriptors {
    /// Creates the descriptors of a first process.
    pub(crate) fn new() -> Self {
        Self::inherited(vec![None, Some(Descriptor::Output), Some(Descriptor::Output)])
    }

    /// Creates the descriptors that a process starts with. A missing input or output is empty. The root folder follows the others.
    pub(crate) fn inherited(mut first: Vec<Option<Descriptor>>) -> Self {
        first.resize(first.len().max(3), None);
        first[..3].iter_mut().for_each(|stream| _ = stream.get_or_insert(Descriptor::Input));
        let root = u32::try_from(first.len()).expect("each descriptor takes memory");
        first.push(Some(Descriptor::Open(Open::new(super::ROOT, 0, [true; 2], 0))));
        Self { all: (0..).zip(first).filter_map(|(number, one)| Some((number, one?))).collect(), root }
    }

    /// Removes all descriptors but the root folder.
    pub(crate) fn take_all(&mut self) -> impl Iterator<Item = Descriptor> + use<> {
        let is_root = |descriptor: &Descriptor| matches!(descriptor, Descriptor::Open(Open { opening: 0, .. }));
        std::mem::take(&mut self.all).into_values().filter(move |descriptor| !is_root(descriptor))
    }

    pub(crate) fn get(&mut self, number: u32) -> SyscallResult<&mut Descriptor> {
        Ok(self.all.get_mut(&number).ok_or(Errno::BadDescriptor)?)
    }

    /// Returns an open file or folder.
    pub(crate) fn open(&mut self, number: u32) -> SyscallResult<&mut Open> {
        match self.get(number)? {
            Descriptor::Open(open) => Ok(open),
            _ => Err(Errno::BadDescriptor.into()),
        }
    }

    /// Returns the lowest free number from one on.
    pub(crate) fn free_from(&self, lowest: u32) -> u32 {
        let taken = (lowest..).zip(self.all.range(lowest..)).take_while(|(number, (taken, _))| number == *taken);
        taken.last().map_or(lowest, |(number, _)| number + 1)
    }

    /// Adds a descriptor under the lowest free number.
    pub(crate) fn add(&mut self, descriptor: Descriptor) -> u32 {
        self.add_from(0, descriptor)
    }

    /// Does the same with a number of at least `lowest`.
    pub(crate) fn add_from(&mut self, lowest: u32, descriptor: Descriptor) -> u32 {
        let number = self.free_from(lowest);
        assert!(self.put(number, descriptor).is_none(), "a new descriptor has a free number");
        number
    }

    /// Gives a descriptor a number, and returns the one that had this number.
    pub(crate) fn put(&mut self, number: u32, descriptor: Descriptor) -> Option<Descriptor> {
        self.all.insert(number, descriptor)
    }

    pub(crate) fn remove(&mut self, number: u32) -> SyscallResult<Descriptor> {
        Ok(self.all.remove(&number).ok_or(Errno::BadDescriptor)?)
    }
}
