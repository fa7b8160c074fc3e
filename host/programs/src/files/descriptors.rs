//! The descriptors of a program.

use super::{Files, InodeId};
use crate::errno::{Answer, Errno};
use crate::files::pipes::PipeEnd;
use crate::memory::Buffer;
use crate::net::tcp::SocketId;
use std::collections::BTreeMap;
use std::sync::Arc;

/// An open file or folder.
#[derive(Debug)]
pub(crate) struct Open {
    pub(crate) inode: InodeId,
    /// The number of the call that has opened it. No later descriptor has that number.
    pub(crate) opening: u64,
    /// The place of the next byte.
    pub(crate) at: u64,
    pub(crate) can_read: bool,
    pub(crate) can_write: bool,
    /// The flags of the descriptor. The first one appends all that is written.
    pub(crate) flags: u16,
    /// The names of a folder, as they were when the program began to read them.
    pub(crate) names: Vec<(String, InodeId)>,
}

/// The file and the [opening](Open::opening) through which a program asks for a sync.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Syncer {
    pub(crate) inode: InodeId,
    pub(crate) opening: u64,
}

impl Open {
    /// Whether each write waits for the disk: `O_DSYNC` or `O_SYNC`.
    pub(crate) fn is_synchronous(&self) -> bool {
        self.flags & 0b1_0010 != 0
    }

    /// Fails if the file was opened with `O_DIRECT`, and a transfer does not consist of whole sectors. WASI has no such flag.
    pub(crate) fn check_direct(&self, at: u64, buffers: &[Buffer]) -> Answer {
        const DIRECT: u16 = 0x100;
        const SECTOR: u64 = 512;
        let numbers = || buffers.iter().flat_map(|buffer| [buffer.at, buffer.len].map(u64::from)).chain([at]);
        let fits = self.flags & DIRECT == 0 || numbers().all(|number| number.is_multiple_of(SECTOR));
        if fits { Ok(()) } else { Err(Errno::Invalid.into()) }
    }

    /// Whether all that is written goes to the end.
    pub(crate) fn appends(&self) -> bool {
        self.flags & 1 != 0
    }
}

/// The object of a descriptor.
#[derive(Debug)]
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
pub(crate) struct Descriptors(BTreeMap<u32, Descriptor>);

impl Descriptors {
    /// Creates the descriptors that a program starts with. The last one is the root folder.
    pub(crate) fn new() -> Self {
        let root = Open {
            inode: super::ROOT,
            opening: 0,
            at: 0,
            can_read: true,
            can_write: true,
            flags: 0,
            names: Vec::new(),
        };
        let first = [Descriptor::Input, Descriptor::Output, Descriptor::Output, Descriptor::Open(root)];
        Self((0..).zip(first).collect())
    }

    /// Returns the descriptors of a child, with these as its input and outputs. Each process has its own place in a file, so the outputs
    /// append.
    pub(crate) fn inherited(&self, streams: [u32; 3], files: &mut Files) -> Answer<Self> {
        let mut own = Self::new();
        files.opened(super::ROOT);
        for (number, stream) in (0..).zip(streams) {
            let copy = match self.0.get(&stream) {
                None | Some(Descriptor::Input) => Descriptor::Input,
                Some(Descriptor::Output) => Descriptor::Output,
                Some(Descriptor::Pipe(end)) => Descriptor::Pipe(Arc::clone(end)),
                Some(Descriptor::Open(open)) => {
                    files.opened(open.inode);
                    Descriptor::Open(Open { flags: open.flags | u16::from(number > 0), names: Vec::new(), ..*open })
                }
                Some(_) => return Err(Errno::NotSupported.into()),
            };
            own.0.insert(number, copy);
        }
        Ok(own)
    }

    /// Removes all descriptors but the root folder.
    pub(crate) fn take_all(&mut self) -> impl Iterator<Item = Descriptor> + use<> {
        let is_root =
            |descriptor: &Descriptor| matches!(descriptor, Descriptor::Open(open) if open.inode == super::ROOT);
        std::mem::take(&mut self.0).into_values().filter(move |descriptor| !is_root(descriptor))
    }

    /// Returns a descriptor.
    pub(crate) fn get(&mut self, number: u32) -> Answer<&mut Descriptor> {
        Ok(self.0.get_mut(&number).ok_or(Errno::BadDescriptor)?)
    }

    /// Returns an open file or folder.
    pub(crate) fn open(&mut self, number: u32) -> Answer<&mut Open> {
        match self.get(number)? {
            Descriptor::Open(open) => Ok(open),
            _ => Err(Errno::BadDescriptor.into()),
        }
    }

    /// Adds a descriptor under the lowest free number.
    pub(crate) fn add(&mut self, descriptor: Descriptor) -> u32 {
        let free = (0..).zip(self.0.keys()).find(|(number, taken)| number != *taken).map(|(number, _)| number);
        let number = free.unwrap_or_else(|| u32::try_from(self.0.len()).expect("each descriptor takes memory"));
        let replaced = self.0.insert(number, descriptor);
        assert!(replaced.is_none(), "a new descriptor has a free number");
        number
    }

    /// Removes a descriptor.
    pub(crate) fn remove(&mut self, number: u32) -> Answer<Descriptor> {
        Ok(self.0.remove(&number).ok_or(Errno::BadDescriptor)?)
    }

    /// Gives a descriptor another number, and returns the one that had this number.
    pub(crate) fn renumber(&mut self, from: u32, to: u32) -> Answer<Option<Descriptor>> {
        let moved = self.remove(from)?;
        Ok(self.0.insert(to, moved))
    }
}
