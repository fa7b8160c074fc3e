//! Copies and closes descriptors. A file or a socket stays open until its last copy is closed.
//!
//! A copy comes from `dup`, from a child that inherits a descriptor, or from a message on a Unix socket (`SCM_RIGHTS`).
//! While such a message travels, the kernel holds its descriptors in a list with an ID. All copies of a descriptor
//! share its blocking mode, so that is here too.

use super::Kernel;
use crate::files::{Descriptor, Owner, event};
use crate::net::Stack;
use crate::net::tcp::SocketId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering::Relaxed;

/// The state that the descriptors of a socket share.
#[derive(Default)]
pub(super) struct SharedSockets {
    /// The number of descriptors besides the first one.
    extra_copies: BTreeMap<SocketId, u32>,
    blocking: BTreeSet<SocketId>,
    /// The descriptors of each message in flight, by the ID of their list.
    fd_lists_in_flight: BTreeMap<u64, Vec<Descriptor>>,
}

impl Kernel {
    /// Returns a copy of a descriptor.
    pub(crate) fn copy(&mut self, descriptor: &Descriptor) -> Descriptor {
        match descriptor {
            Descriptor::File(file) => self.files.add_reference(file.inode),
            Descriptor::Socket(socket) => *self.shared_sockets.extra_copies.entry(*socket).or_default() += 1,
            Descriptor::Input | Descriptor::Output | Descriptor::Sync(_) | Descriptor::Pipe(_) => {}
        }
        descriptor.clone()
    }

    /// Closes a descriptor of a process. As in POSIX, that process loses its `F_SETLK` locks on the file.
    pub(crate) fn close(&mut self, pid: u32, descriptor: Descriptor) {
        match descriptor {
            Descriptor::File(file) => {
                self.files.locks.release(Owner::Process(pid), file.inode);
                if file.is_last() {
                    self.files.locks.release(Owner::Flock(file.open_id), file.inode);
                    self.files.locks.release(Owner::OpenFile(file.open_id), file.inode);
                    let event = if file.can_write { event::CLOSE_WRITE } else { event::CLOSE_NOWRITE };
                    self.files.notify_watchers(file.inode, event);
                }
                self.files.drop_reference(file.inode);
            }
            Descriptor::Socket(socket) => match self.shared_sockets.extra_copies.remove(&socket) {
                Some(count @ 2..) => _ = self.shared_sockets.extra_copies.insert(socket, count - 1),
                Some(_) => {}
                // This was the last descriptor.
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

    /// Keeps copies of descriptors while a message has them, and returns the ID of their list.
    pub(crate) fn store_fd_list(&mut self, descriptors: &[Descriptor]) -> u64 {
        let number = self.shared_sockets.fd_lists_in_flight.last_key_value().map_or(0, |(last, _)| last + 1);
        let copies = descriptors.iter().map(|descriptor| self.copy(descriptor)).collect();
        self.shared_sockets.fd_lists_in_flight.insert(number, copies);
        number
    }

    /// Removes a list that `store_fd_list` has stored, and returns its descriptors.
    pub(crate) fn take_fd_list(&mut self, fd_list_id: u64) -> Vec<Descriptor> {
        self.shared_sockets.fd_lists_in_flight.remove(&fd_list_id).expect("a parcel arrives once")
    }

    /// Closes descriptors that no process has got.
    pub(crate) fn discard(&mut self, descriptors: Vec<Descriptor>) {
        const NO_PID: u32 = 0;
        for descriptor in descriptors {
            self.close(NO_PID, descriptor);
        }
    }

    /// Closes the descriptors of messages that were dropped, or read without room for them.
    pub(crate) fn close_undelivered_descriptors(&mut self) {
        while let Some(fd_list_id) = self.network().0.stack().ok().and_then(Stack::take_arrived_fd_list_id) {
            let descriptors = self.take_fd_list(fd_list_id);
            self.discard(descriptors);
        }
    }

    /// Whether a descriptor is in blocking mode. The program's library then waits by itself, because the host never
    /// does.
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
