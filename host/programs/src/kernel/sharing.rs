//! Copies of descriptors, by `dup`, in a child or in a message. A file or a socket is open until its last copy is closed.

use super::Kernel;
use crate::files::{Descriptor, Owner, event};
use crate::net::Stack;
use crate::net::tcp::SocketId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering::Relaxed;

/// The state that the descriptors of a socket share.
#[derive(Default)]
pub(super) struct Sockets {
    /// The number of descriptors besides the first one.
    copies: BTreeMap<SocketId, u32>,
    blocking: BTreeSet<SocketId>,
    /// The *parcels*: the descriptors that travel in messages of Unix sockets (`SCM_RIGHTS`), by the number in the message.
    parcels: BTreeMap<u64, Vec<Descriptor>>,
}

impl Kernel {
    /// Returns a copy of a descriptor.
    pub(crate) fn copy(&mut self, descriptor: &Descriptor) -> Descriptor {
        match descriptor {
            Descriptor::File(open) => self.files.add_reference(open.inode),
            Descriptor::Socket(socket) => *self.shared_sockets.copies.entry(*socket).or_default() += 1,
            Descriptor::Input | Descriptor::Output | Descriptor::Sync(_) | Descriptor::Pipe(_) => {}
        }
        descriptor.clone()
    }

    /// Closes a descriptor of a process. As in POSIX, that process loses its `F_SETLK` locks on the file.
    pub(crate) fn close(&mut self, pid: u32, descriptor: Descriptor) {
        match descriptor {
            Descriptor::File(open) => {
                self.files.locks.release(Owner::Process(pid), open.inode);
                if open.is_last() {
                    self.files.locks.release(Owner::Flock(open.open_id), open.inode);
                    self.files.locks.release(Owner::Opening(open.open_id), open.inode);
                    let event = if open.can_write { event::CLOSE_WRITE } else { event::CLOSE_NOWRITE };
                    self.files.notify_watchers(open.inode, event);
                }
                self.files.drop_reference(open.inode);
            }
            Descriptor::Socket(socket) => match self.shared_sockets.copies.remove(&socket) {
                Some(copies @ 2..) => _ = self.shared_sockets.copies.insert(socket, copies - 1),
                Some(_) => {}
                None => {
                    self.shared_sockets.blocking.remove(&socket);
                    let (network, clock) = self.network();
                    network.close(socket, clock.now);
                    self.close_undelivered_descriptors();
                }
            },
            Descriptor::Input | Descriptor::Output | Descriptor::Sync(_) | Descriptor::Pipe(_) => {}
        }
    }

    /// Keeps copies of descriptors while a message has them, and returns the number of this parcel.
    pub(crate) fn pack(&mut self, descriptors: &[Descriptor]) -> u64 {
        let number = self.shared_sockets.parcels.last_key_value().map_or(0, |(last, _)| last + 1);
        let copies = descriptors.iter().map(|descriptor| self.copy(descriptor)).collect();
        self.shared_sockets.parcels.insert(number, copies);
        number
    }

    pub(crate) fn unpack(&mut self, parcel: u64) -> Vec<Descriptor> {
        self.shared_sockets.parcels.remove(&parcel).expect("a parcel arrives once")
    }

    /// Closes descriptors that no process has got.
    pub(crate) fn discard(&mut self, descriptors: Vec<Descriptor>) {
        const NOBODY: u32 = 0;
        descriptors.into_iter().for_each(|descriptor| self.close(NOBODY, descriptor));
    }

    /// Closes the descriptors of messages that were dropped, or read without room for them.
    pub(crate) fn close_undelivered_descriptors(&mut self) {
        while let Some(parcel) = self.network().0.stack().ok().and_then(Stack::take_parcel) {
            let descriptors = self.unpack(parcel);
            self.discard(descriptors);
        }
    }

    /// Whether the program wants the calls on a stream to wait. It then waits by itself, because the calls of the host never do.
    pub(crate) fn blocks(&self, descriptor: &Descriptor) -> bool {
        match descriptor {
            Descriptor::Pipe(end) => end.blocks.load(Relaxed),
            Descriptor::Socket(socket) => self.shared_sockets.blocking.contains(socket),
            Descriptor::Input | Descriptor::Output => true,
            Descriptor::File(_) | Descriptor::Sync(_) => false,
        }
    }

    pub(crate) fn set_blocks(&mut self, descriptor: &Descriptor, blocks: bool) {
        match descriptor {
            Descriptor::Pipe(end) => end.blocks.store(blocks, Relaxed),
            Descriptor::Socket(socket) if blocks => _ = self.shared_sockets.blocking.insert(*socket),
            Descriptor::Socket(socket) => _ = self.shared_sockets.blocking.remove(socket),
            Descriptor::Input | Descriptor::Output | Descriptor::File(_) | Descriptor::Sync(_) => {}
        }
    }
}
