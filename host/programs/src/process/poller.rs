//! Finds the ready descriptors among those that goroutines wait for, as `epoll` does. `calls::poller` has the calls.
//!
//! An [`Interest`] is a descriptor with a direction: reading or writing. As with `EPOLLONESHOT`, it is armed when a
//! goroutine waits for it, and is reported once. A server can have thousands of idle connections, so a poll checks only
//! the interests that were just armed, and those whose TCP socket has changed since the last poll.

use crate::errno::{Errno, SyscallResult};
use crate::files::{Descriptor, Descriptors, Interest};
use crate::kernel::Kernel;
use crate::net::sockets::is_tcp;
use crate::net::tcp::SocketId;
use std::collections::{BTreeMap, BTreeSet};

/// The interests of a process. Each is reported once.
#[derive(Default)]
pub(crate) struct Poller {
    /// The descriptors that the program has added, as with `EPOLL_CTL_ADD`. Programs that old releases built add none.
    added: BTreeSet<u32>,
    /// Each interest, with the token that identifies it to the program.
    armed: BTreeMap<Interest, u32>,
    /// The TCP sockets with an interest, each with its descriptor. A socket can have several.
    sockets: BTreeSet<(SocketId, u32)>,
    /// The interests that may be ready. Those for pipes, syncs, UDP and Unix sockets stay here, because nothing reports
    /// their changes.
    candidates: BTreeSet<Interest>,
}

fn tcp_socket(descriptors: &mut Descriptors, fd: u32) -> Option<SocketId> {
    match descriptors.get(fd) {
        Ok(&mut Descriptor::Socket(socket)) if is_tcp(socket) => Some(socket),
        _ => None,
    }
}

fn both_directions(fd: u32) -> [Interest; 2] {
    [false, true].map(|writes| Interest { fd, writes })
}

impl Poller {
    /// Adds a descriptor. As on Linux, a file is always ready, and is refused.
    pub(crate) fn add(&mut self, descriptors: &mut Descriptors, fd: u32) -> SyscallResult {
        match descriptors.get(fd)? {
            Descriptor::File(_) | Descriptor::Input => Err(Errno::NotPermitted.into()),
            _ => {
                let is_new = self.added.insert(fd);
                if is_new { Ok(()) } else { Err(Errno::Exists.into()) }
            }
        }
    }

    /// Notes that a descriptor is closed. Its number can be added again.
    pub(crate) fn closed(&mut self, fd: u32) {
        self.added.remove(&fd);
    }

    pub(crate) fn arm(&mut self, descriptors: &mut Descriptors, interest: Interest, token: u32) {
        if let Some(socket) = tcp_socket(descriptors, interest.fd) {
            self.sockets.insert((socket, interest.fd));
        }
        self.armed.insert(interest, token);
        self.candidates.insert(interest);
    }

    /// Removes an interest that is ready, and returns its token.
    pub(crate) fn disarm(&mut self, interest: Interest) -> u32 {
        self.armed.remove(&interest).expect("only an armed interest is reported, and only once")
    }

    /// Removes the interests in a descriptor.
    pub(crate) fn forget(&mut self, descriptors: &mut Descriptors, fd: u32) {
        self.closed(fd);
        if let Some(socket) = tcp_socket(descriptors, fd) {
            self.sockets.remove(&(socket, fd));
        }
        for interest in both_directions(fd) {
            self.armed.remove(&interest);
        }
    }

    /// Makes each interest a candidate. Once there is a child, that process can consume the machine's list of changed
    /// sockets.
    pub(super) fn check_all(&mut self) {
        self.candidates.extend(self.armed.keys());
    }

    /// Returns up to `max_count` interests that are ready.
    pub(crate) fn poll(
        &mut self,
        kernel: &mut Kernel,
        descriptors: &mut Descriptors,
        max_count: usize,
    ) -> Vec<Interest> {
        for socket in kernel.network().0.take_changed() {
            let fds = self.sockets.range((socket, 0)..=(socket, u32::MAX));
            self.candidates.extend(fds.flat_map(|(_, fd)| both_directions(*fd)));
        }

        let mut ready = Vec::new();
        self.candidates.retain(|interest| {
            // The unchecked candidates stay for the next poll.
            if ready.len() == max_count {
                return true;
            }
            if !self.armed.contains_key(interest) {
                return false;
            }
            if kernel.is_ready(descriptors, *interest) {
                ready.push(*interest);
                return true;
            }
            // Only TCP reports its changes, and a child process can take that report away.
            kernel.family.has_spawned() || tcp_socket(descriptors, interest.fd).is_none()
        });
        ready
    }
}
