//! Pipes, with or without a name. A descriptor refers to a [`PipeEnd`], and all ends of a pipe share its buffer.
//!
//! No call here waits: it fails with `EAGAIN` instead. A named pipe can have any number of ends, which come and go. As
//! on Linux, a read end reports a hang-up only after it has had a write end as its peer, and the other way round.

use super::InodeId;
use crate::errno::{Errno, SyscallResult};
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

/// The bytes that fit into a pipe, as on Linux.
const CAPACITY: usize = 1 << 16;
/// The most bytes that are written in one piece or not at all, as on Linux.
const PIPE_BUF: usize = 1 << 12;

#[derive(Debug, Default)]
struct Pipe {
    bytes: VecDeque<u8>,
    readers: EndCount,
    writers: EndCount,
}

/// Counts the read ends or the write ends of a pipe.
#[derive(Clone, Copy, Debug, Default)]
struct EndCount {
    open: u64,
    ever_opened: u64,
}

impl Pipe {
    /// Returns the count of the write ends for an end that reads, and otherwise that of the read ends.
    fn peers(&self, reads: bool) -> EndCount {
        if reads { self.writers } else { self.readers }
    }
}

/// One end of a pipe. The other end notices when it is dropped.
#[derive(Debug)]
pub(crate) struct PipeEnd {
    pipe: Arc<Mutex<Pipe>>,
    pub(crate) reads: bool,
    pub(crate) writes: bool,
    /// The number of peers that were closed before this end was opened.
    earlier_peers: u64,
    /// The file, if the pipe has a name.
    pub(crate) inode: Option<InodeId>,
    /// Whether the program has set blocking mode. The program then waits by itself: the host's calls never block.
    pub(crate) blocks: AtomicBool,
}

/// The named pipes (FIFOs), by their inodes. A pipe loses its bytes when its last end is closed.
#[derive(Debug, Default)]
pub(crate) struct NamedPipes(BTreeMap<InodeId, Weak<Mutex<Pipe>>>);

impl NamedPipes {
    /// Opens an end. It does not wait for the other one.
    pub(crate) fn open(&mut self, inode: InodeId, reads: bool, writes: bool) -> PipeEnd {
        let pipe = self.0.get(&inode).and_then(Weak::upgrade).unwrap_or_default();
        self.0.insert(inode, Arc::downgrade(&pipe));
        PipeEnd::new(pipe, reads, writes, Some(inode))
    }
}

impl Drop for PipeEnd {
    fn drop(&mut self) {
        let mut pipe = self.lock();
        pipe.readers.open -= u64::from(self.reads);
        pipe.writers.open -= u64::from(self.writes);
    }
}

impl PipeEnd {
    fn new(pipe: Arc<Mutex<Pipe>>, reads: bool, writes: bool, inode: Option<InodeId>) -> Self {
        let mut state = pipe.lock().unwrap_or_else(PoisonError::into_inner);
        state.readers.open += u64::from(reads);
        state.readers.ever_opened += u64::from(reads);
        state.writers.open += u64::from(writes);
        state.writers.ever_opened += u64::from(writes);
        let peers = state.peers(reads);
        drop(state);

        let earlier_peers = peers.ever_opened - peers.open;
        Self { pipe, reads, writes, earlier_peers, inode, blocks: AtomicBool::new(false) }
    }

    /// Creates a pipe: the end to read from, and the end to write to.
    pub(crate) fn pair() -> [Self; 2] {
        let pipe = Arc::default();
        [true, false].map(|reads| Self::new(Arc::clone(&pipe), reads, !reads, None))
    }

    fn lock(&self) -> MutexGuard<'_, Pipe> {
        self.pipe.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether a peer is open, or has been open at any time since this one was opened.
    pub(crate) fn has_met_peer(&self) -> bool {
        self.lock().peers(self.reads).ever_opened > self.earlier_peers
    }

    /// Whether it has had a peer, and now has none.
    pub(crate) fn has_peer_closed(&self) -> bool {
        self.has_met_peer() && self.lock().peers(self.reads).open == 0
    }

    /// Returns the number of bytes in the pipe.
    pub(crate) fn unread_len(&self) -> usize {
        self.lock().bytes.len()
    }

    /// Whether a write of [`PIPE_BUF`] bytes fits.
    pub(crate) fn has_space(&self) -> bool {
        self.unread_len() + PIPE_BUF <= CAPACITY
    }

    /// Whether a read or a write returns at once.
    pub(crate) fn is_ready(&self, writes: bool) -> bool {
        self.has_peer_closed() || if writes { self.has_space() } else { self.unread_len() > 0 }
    }

    /// Returns up to `max_len` bytes, and leaves them in the pipe.
    pub(crate) fn peek(&self, max_len: usize) -> Vec<u8> {
        self.lock().bytes.iter().take(max_len).copied().collect()
    }

    /// Takes up to `max_len` bytes out of the pipe. An empty pipe without writers gives no bytes: the end of the
    /// stream.
    pub(crate) fn read(&self, max_len: usize) -> SyscallResult<Vec<u8>> {
        let mut pipe = self.lock();
        match pipe.bytes.len() {
            _ if !self.reads => Err(Errno::BadDescriptor.into()),
            0 if max_len > 0 && pipe.writers.open > 0 => Err(Errno::Again.into()),
            len => Ok(pipe.bytes.drain(..len.min(max_len)).collect()),
        }
    }

    /// Appends an inotify event. If the pipe already has `max_len` bytes, it drops the event and appends
    /// `overflow_record`, unless that is the last record already.
    pub(super) fn enqueue(&self, record: &[u8], max_len: usize, overflow_record: &[u8]) {
        let bytes = &mut self.lock().bytes;
        if bytes.len() < max_len {
            bytes.extend(record);
        } else if bytes.range(bytes.len() - overflow_record.len()..).ne(overflow_record) {
            bytes.extend(overflow_record);
        }
    }

    /// Writes as much as fits, and returns the number of bytes.
    pub(crate) fn write(&self, new: &[u8]) -> SyscallResult<usize> {
        let mut pipe = self.lock();
        let space = CAPACITY.saturating_sub(pipe.bytes.len());
        match new.len() {
            _ if !self.writes => Err(Errno::BadDescriptor.into()),
            0 => Ok(0),
            _ if pipe.readers.open == 0 => Err(Errno::BrokenPipe.into()),
            len if space == 0 || (len <= PIPE_BUF && len > space) => Err(Errno::Again.into()),
            len => {
                pipe.bytes.extend(&new[..len.min(space)]);
                Ok(len.min(space))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::errno::SyscallError;

    #[test]
    fn a_pipe_is_full_empty_or_closed() {
        let [reader, writer] = PipeEnd::pair();
        assert_eq!(reader.read(1), Err(SyscallError::Failed(Errno::Again)));
        assert_eq!(writer.write(&[7; 100_000]), Ok(CAPACITY));
        assert_eq!((writer.write(b"x"), writer.is_ready(true)), (Err(SyscallError::Failed(Errno::Again)), false));
        assert_eq!(reader.read(1_000).unwrap().len(), 1_000);
        assert_eq!(writer.write(&[7; 1_001]), Err(SyscallError::Failed(Errno::Again)), "small writes are never split");
        assert_eq!(writer.write(b"x"), Ok(1));
        drop(writer);
        assert_eq!(reader.read(usize::MAX).unwrap().len(), CAPACITY - 999);
        assert_eq!((reader.read(1), reader.is_ready(false)), (Ok(Vec::new()), true));
        let [reader, writer] = PipeEnd::pair();
        drop(reader);
        assert_eq!(writer.write(b"x"), Err(SyscallError::Failed(Errno::BrokenPipe)));
    }

    #[test]
    fn a_named_pipe_hangs_up_only_after_a_writer_and_forgets_its_bytes() {
        let mut pipes = NamedPipes::default();
        let reader = pipes.open(1, true, false);
        assert_eq!((reader.read(1), reader.is_ready(false)), (Ok(Vec::new()), false));
        assert_eq!(pipes.open(1, false, true).write(b"ab"), Ok(2));
        assert_eq!((reader.read(1), reader.has_peer_closed()), (Ok(b"a".to_vec()), true));
        assert!(!pipes.open(1, true, false).has_met_peer());
        drop(reader);
        assert_eq!(pipes.open(1, true, true).read(1), Err(SyscallError::Failed(Errno::Again)));
    }
}
