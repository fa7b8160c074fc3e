//! Simulates the Unix domain sockets of one machine, with the results and errors of Linux (`unix(7)`). The module
//! `sockets` passes the system calls of programs on to it.
//!
//! Each socket is an [`End`]. No network lies between two of them, so each call takes effect at once. No call waits: it
//! fails with `EAGAIN` instead.
//!
//! ```text
//! bind(L, "/s"), listen(L)
//! connect(C, "/s")           creates the server's end A, joins it with C, and queues it in L's `accept_queue`
//! send(C, "hi")              appends to A's `unread`, even before the accept
//! accept(L), receive(A)      return A, and then "hi"
//! ```
//!
//! A message can carry file descriptors (`SCM_RIGHTS`). The simulated kernel keeps those, and the message has only the
//! ID of their list.

use crate::errno::{Errno, SyscallResult};
use std::collections::{BTreeMap, VecDeque};

/// The bytes that a socket can send before its peer reads (`wmem_default`).
pub(super) const BUFFER_BYTES: usize = 212_992;
/// The room that a message takes in the buffer beside its data.
const OVERHEAD_BYTES: usize = 768;
/// The longest message is this much shorter than the sender's buffer.
const RESERVED_BYTES: usize = 32;

/// The type of a socket, with its number on Linux.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    #[default]
    Stream = 1,
    Datagram = 2,
    /// A connection that keeps the boundaries of messages.
    SeqPacket = 5,
}

/// The address of a Unix socket.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Path {
    /// An abstract name begins with the byte 0.
    pub(crate) text: Vec<u8>,
    /// The inode that the text leads to, unless the name is abstract.
    pub(crate) inode: Option<usize>,
}

/// Identifies a bound socket: the inode of its file, which survives a rename, or its abstract name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    File(usize),
    Abstract(Kind, Vec<u8>),
}

impl Path {
    fn key(&self, kind: Kind) -> Key {
        self.inode.map_or_else(|| Key::Abstract(kind, self.text.clone()), Key::File)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct UnixId(u64);

/// The other end of a connection. It may be closed.
#[derive(Clone, Debug)]
pub(super) struct Peer {
    id: UnixId,
    pub(super) name: Vec<u8>,
    pub(super) pid: u32,
}

/// A datagram, a packet, or some bytes of a stream.
#[derive(Debug)]
struct Message {
    /// The address of the socket that has sent it.
    sender: Vec<u8>,
    bytes: VecDeque<u8>,
    /// The ID under which the kernel keeps the descriptors (`SCM_RIGHTS`) that travel with the first byte.
    fd_list_id: Option<u64>,
}

/// One socket.
#[derive(Debug, Default)]
pub(super) struct End {
    kind: Kind,
    pid: u32,
    /// Its address, which is empty if it has none.
    pub(super) name: Vec<u8>,
    /// Its entry in `Unix::bound`, if it is bound.
    key: Option<Key>,
    pub(super) peer: Option<Peer>,
    /// The argument of `listen`, if it listens. As on Linux, `accept_queue` takes one connection more than that.
    backlog: Option<usize>,
    accept_queue: VecDeque<UnixId>,
    /// A stream appends to the last message, unless that message or the new bytes carry descriptors.
    unread: VecDeque<Message>,
    /// The size of `unread`, with the overhead of each message.
    used_bytes: usize,
    /// The size of its send buffer. It can send while the `used_bytes` of the receiver are below that.
    pub(super) capacity: usize,
    /// The receiver of its last message.
    receiver: Option<UnixId>,
    pub(super) has_stopped_reading: bool,
    has_stopped_writing: bool,
    /// The error that the program has not been given yet.
    pub(super) failure: Option<Errno>,
}

impl End {
    fn overhead(&self) -> usize {
        if self.kind == Kind::Stream { 0 } else { OVERHEAD_BYTES }
    }
}

/// All Unix sockets of a machine.
#[derive(Debug, Default)]
pub(super) struct Unix {
    last_id: u64,
    ends: BTreeMap<UnixId, End>,
    bound: BTreeMap<Key, UnixId>,
    /// The descriptor lists of messages that were read or dropped. The kernel takes them.
    pub(super) arrived_fd_list_ids: Vec<u64>,
}

impl Unix {
    pub(super) fn end(&mut self, id: UnixId) -> &mut End {
        self.ends.get_mut(&id).expect("a socket is kept until it is closed")
    }

    pub(super) fn open(&mut self, kind: Kind, pid: u32) -> UnixId {
        self.last_id += 1;
        self.ends.insert(UnixId(self.last_id), End { kind, pid, capacity: BUFFER_BYTES, ..End::default() });
        UnixId(self.last_id)
    }

    /// Gives a socket a name. The machine chooses an abstract one in place of an empty one.
    pub(super) fn bind(&mut self, id: UnixId, mut path: Path) -> SyscallResult {
        if path.text.is_empty() {
            path.text = format!("\0{:05x}", id.0).into();
        }
        let key = path.key(self.end(id).kind);
        if self.bound.contains_key(&key) {
            return Err(Errno::AddressInUse.into());
        }
        self.bound.insert(key.clone(), id);
        let end = self.end(id);
        end.name = path.text;
        end.key = Some(key);
        Ok(())
    }

    pub(super) fn listen(&mut self, id: UnixId, backlog: usize) -> SyscallResult {
        let end = self.end(id);
        if end.key.is_none() || end.peer.is_some() {
            return Err(Errno::Invalid.into());
        }
        end.backlog = Some(backlog);
        Ok(())
    }

    /// Returns the socket that is bound to an address. It must be of this kind.
    fn find(&self, path: &Path, kind: Kind) -> SyscallResult<UnixId> {
        let id = *self.bound.get(&path.key(kind)).ok_or(Errno::Refused)?;
        if self.ends[&id].kind == kind { Ok(id) } else { Err(Errno::WrongType.into()) }
    }

    fn set_peer(&mut self, from: UnixId, to: UnixId) {
        let End { name, pid, .. } = &self.ends[&to];
        self.end(from).peer = Some(Peer { id: to, name: name.clone(), pid: *pid });
    }

    /// Connects two sockets with each other.
    pub(super) fn join(&mut self, one: UnixId, other: UnixId) {
        self.set_peer(one, other);
        self.set_peer(other, one);
    }

    /// Connects a socket to a listener. A datagram socket only remembers its default receiver.
    pub(super) fn connect(&mut self, id: UnixId, path: &Path) -> SyscallResult {
        let kind = self.end(id).kind;
        let found = self.find(path, kind)?;
        if kind == Kind::Datagram {
            self.set_peer(id, found);
            return Ok(());
        }

        let own = &self.ends[&id];
        let listener = &self.ends[&found];
        let Some(backlog) = listener.backlog.filter(|_| !listener.has_stopped_reading) else {
            return Err(Errno::Refused.into());
        };
        if listener.accept_queue.len() > backlog {
            return Err(Errno::Again.into());
        }
        if own.peer.is_some() {
            return Err(Errno::IsConnected.into());
        }
        // A listener cannot connect.
        if own.backlog.is_some() {
            return Err(Errno::Invalid.into());
        }

        // The new end has the name and the process of its listener.
        let name = listener.name.clone();
        let accepted = self.open(kind, listener.pid);
        self.end(accepted).name = name;
        self.join(id, accepted);
        self.end(found).accept_queue.push_back(accepted);
        Ok(())
    }

    pub(super) fn accept(&mut self, id: UnixId) -> SyscallResult<UnixId> {
        let end = self.end(id);
        let is_listening = end.backlog.is_some() && !end.has_stopped_reading;
        Ok(end.accept_queue.pop_front().ok_or(if is_listening { Errno::Again } else { Errno::Invalid })?)
    }

    /// Whether a write returns without `EAGAIN`, if `writes` is set, or else whether a read or an accept does.
    pub(super) fn is_ready(&self, id: UnixId, writes: bool) -> bool {
        let end = &self.ends[&id];
        if writes {
            let receiver = end.receiver.and_then(|receiver| self.ends.get(&receiver));
            return end.has_stopped_writing || receiver.is_none_or(|receiver| receiver.used_bytes < end.capacity);
        }
        end.has_stopped_reading || end.failure.is_some() || !end.unread.is_empty() || !end.accept_queue.is_empty()
    }

    /// Returns the name of the sender and the next message, or up to `max_len` bytes of a stream. With `peeks`
    /// (`MSG_PEEK`), the bytes stay unread.
    pub(super) fn receive(&mut self, id: UnixId, max_len: usize, peeks: bool) -> SyscallResult<(Vec<u8>, Vec<u8>)> {
        let end = self.end(id);
        let overhead = end.overhead();
        let is_stream = end.kind == Kind::Stream;
        let Some(Message { sender, bytes, fd_list_id }) = end.unread.front_mut() else {
            return match end.failure.take() {
                Some(failure) => Err(failure.into()),
                None if end.peer.is_none() && is_stream => Err(Errno::Invalid.into()),
                None if end.peer.is_none() && end.kind == Kind::SeqPacket => Err(Errno::NotConnected.into()),
                // No bytes mean the end of the stream.
                None if end.has_stopped_reading => Ok(Default::default()),
                None => Err(Errno::Again.into()),
            };
        };

        let count = if is_stream { max_len.min(bytes.len()) } else { bytes.len() };
        let message = (sender.clone(), bytes.make_contiguous()[..count].to_vec());
        if !peeks {
            bytes.drain(..count);
            let fd_list_id = fd_list_id.take();
            end.used_bytes -= count + overhead;
            end.unread.pop_front_if(|message| message.bytes.is_empty());
            self.arrived_fd_list_ids.extend(fd_list_id);
        }
        Ok(message)
    }

    /// Returns the socket that gets a message. `to` is the address of `sendto`, if there is one.
    fn receiver(&mut self, id: UnixId, to: Option<&Path>) -> SyscallResult<UnixId> {
        let end = &self.ends[&id];
        let peer = end.peer.as_ref().map(|peer| peer.id);
        match (end.kind, to, peer) {
            _ if end.has_stopped_writing => Err(Errno::BrokenPipe.into()),
            (Kind::Stream, Some(_), Some(_)) => Err(Errno::IsConnected.into()),
            (Kind::Stream, Some(_), None) => Err(Errno::WrongOperation.into()),
            (Kind::Datagram, Some(path), _) => self.find(path, end.kind),
            (_, _, None) => Err(Errno::NotConnected.into()),
            (_, _, Some(peer)) if self.ends.contains_key(&peer) => Ok(peer),
            // The peer of a datagram socket has closed.
            _ => {
                self.end(id).peer = None;
                Err(Errno::Refused.into())
            }
        }
    }

    /// Sends a message, or as many bytes of a stream as fit.
    pub(super) fn send(
        &mut self,
        id: UnixId,
        to: Option<&Path>,
        bytes: &[u8],
        fd_list_id: Option<u64>,
    ) -> SyscallResult<usize> {
        let receiver = self.receiver(id, to)?;
        let end = self.end(id);
        end.receiver = Some(receiver);
        let name = end.name.clone();
        let capacity = end.capacity;
        let is_stream = end.kind == Kind::Stream;

        let other = self.end(receiver);
        let space = capacity.saturating_sub(other.used_bytes);
        if is_stream && bytes.is_empty() {
            // No byte can carry the descriptors, so they are dropped.
            self.arrived_fd_list_ids.extend(fd_list_id);
            return Ok(0);
        }
        if !is_stream && bytes.len() > capacity - RESERVED_BYTES {
            return Err(Errno::MessageSize.into());
        }
        // A connected datagram socket takes messages only from its peer.
        if other.peer.as_ref().is_some_and(|peer| peer.id != id) {
            return Err(Errno::NotPermitted.into());
        }
        if other.has_stopped_reading {
            return Err(Errno::BrokenPipe.into());
        }
        if space == 0 {
            return Err(Errno::Again.into());
        }

        // A stream sends the part that fits. A message is sent whole, even if it overfills the buffer.
        let bytes = if is_stream { &bytes[..space.min(bytes.len())] } else { bytes };
        other.used_bytes += bytes.len() + other.overhead();
        match other.unread.back_mut() {
            Some(last) if is_stream && last.fd_list_id.is_none() && fd_list_id.is_none() => last.bytes.extend(bytes),
            _ => other.unread.push_back(Message { sender: name, bytes: bytes.to_vec().into(), fd_list_id }),
        }
        Ok(bytes.len())
    }

    /// Returns the other end of a connection, if it is still open.
    fn other_end(&mut self, id: UnixId) -> Option<&mut End> {
        let end = self.end(id);
        let peer = end.peer.as_ref().filter(|_| end.kind != Kind::Datagram)?.id;
        self.ends.get_mut(&peer)
    }

    /// Stops one or both directions of a socket, and the opposite ones of its peer.
    pub(super) fn shut_down(&mut self, id: UnixId, reading: bool, writing: bool) {
        let end = self.end(id);
        end.has_stopped_reading |= reading;
        end.has_stopped_writing |= writing;
        if let Some(other) = self.other_end(id) {
            other.has_stopped_reading |= writing;
            other.has_stopped_writing |= reading;
        }
    }

    /// Closes a socket. If it has unread bytes, its peer gets a reset.
    pub(super) fn close(&mut self, id: UnixId) {
        self.close_end(id, false);
    }

    /// Closes a socket. With `always_resets`, its peer gets a reset even if no bytes are unread.
    fn close_end(&mut self, id: UnixId, always_resets: bool) {
        self.shut_down(id, true, true);
        if (always_resets || !self.end(id).unread.is_empty())
            && let Some(other) = self.other_end(id)
        {
            other.failure = Some(Errno::Reset);
        }
        let End { key, accept_queue, unread, .. } = self.ends.remove(&id).expect("a socket is closed once");
        self.arrived_fd_list_ids.extend(unread.iter().filter_map(|message| message.fd_list_id));
        if let Some(key) = key {
            self.bound.remove(&key);
        }

        // The connections that nobody has accepted are reset.
        for connection in accept_queue {
            self.close_end(connection, true);
        }
    }
}
