//! Pipes, with or without a name.

use super::InodeId;
use crate::errno::{Errno, SyscallResult};
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

/// The bytes that fit into a pipe, as on Linux.
const BYTES_MAX: usize = 1 << 16;
/// The most bytes that are written in one piece or not at all, as on Linux.
const PIECE_BYTES: usize = 1 << 12;

#[derive(Debug, Default)]
struct Pipe {
    bytes: VecDeque<u8>,
    /// The ends that read, and those that write: how many are open, and how many were ever opened.
    open: [u64; 2],
    opened: [u64; 2],
}

/// One end of a pipe. The other end notices when it is dropped.
#[derive(Debug)]
pub(crate) struct PipeEnd {
    pipe: Arc<Mutex<Pipe>>,
    pub(crate) reads: bool,
    pub(crate) writes: bool,
    /// The ends of the other kind that were closed before this one was opened.
    missed: u64,
    /// The file, if the pipe has a name.
    pub(crate) inode: Option<InodeId>,
    /// Whether the program has set blocking mode. The program then waits by itself: the host's calls never block.
    pub(crate) blocks: AtomicBool,
}

/// The pipes of files. Each loses its bytes with its last end.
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
        pipe.open = [pipe.open[0] - u64::from(self.reads), pipe.open[1] - u64::from(self.writes)];
    }
}

impl PipeEnd {
    fn new(pipe: Arc<Mutex<Pipe>>, reads: bool, writes: bool, inode: Option<InodeId>) -> Self {
        let mut state = pipe.lock().unwrap_or_else(PoisonError::into_inner);
        for (kind, is) in [reads, writes].into_iter().enumerate() {
            state.open[kind] += u64::from(is);
            state.opened[kind] += u64::from(is);
        }
        let missed = state.opened[usize::from(reads)] - state.open[usize::from(reads)];
        drop(state);
        Self { pipe, reads, writes, missed, inode, blocks: AtomicBool::new(false) }
    }

    /// Creates a pipe: the end to read from, and the end to write to.
    pub(crate) fn pair() -> [Self; 2] {
        let pipe = Arc::default();
        [true, false].map(|reads| Self::new(Arc::clone(&pipe), reads, !reads, None))
    }

    fn lock(&self) -> MutexGuard<'_, Pipe> {
        self.pipe.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether an end of the other kind is open, or has been open at any time since this one was opened.
    pub(crate) fn has_met_peer(&self) -> bool {
        self.lock().opened[usize::from(self.reads)] > self.missed
    }

    /// Whether the other end has come and gone.
    pub(crate) fn is_alone(&self) -> bool {
        self.has_met_peer() && self.lock().open[usize::from(self.reads)] == 0
    }

    /// Returns the number of bytes in the pipe.
    pub(crate) fn count(&self) -> usize {
        self.lock().bytes.len()
    }

    pub(crate) fn has_room(&self) -> bool {
        self.count() + PIECE_BYTES <= BYTES_MAX
    }

    /// Whether a read or a write returns at once.
    pub(crate) fn is_ready(&self, writes: bool) -> bool {
        self.is_alone() || if writes { self.has_room() } else { self.count() > 0 }
    }

    /// Returns up to `most` bytes, and leaves them in the pipe.
    pub(crate) fn peek(&self, most: usize) -> Vec<u8> {
        self.lock().bytes.iter().take(most).copied().collect()
    }

    /// Takes up to `most` bytes out of the pipe. There are none after the last one if the other end is closed.
    pub(crate) fn read(&self, most: usize) -> SyscallResult<Vec<u8>> {
        let mut pipe = self.lock();
        match pipe.bytes.len() {
            _ if !self.reads => Err(Errno::BadDescriptor.into()),
            0 if most > 0 && pipe.open[1] > 0 => Err(Errno::Again.into()),
            len => Ok(pipe.bytes.drain(..len.min(most)).collect()),
        }
    }

    /// Adds a record to a pipe that has room for `most` bytes. A full one ends with the record `lost` instead.
    pub(super) fn enqueue(&self, record: &[u8], most: usize, lost: &[u8]) {
        let bytes = &mut self.lock().bytes;
        if bytes.len() < most {
            bytes.extend(record);
        } else if bytes.range(bytes.len() - lost.len()..).ne(lost) {
            bytes.extend(lost);
        }
    }

    /// Writes as much as fits, and returns the number of bytes.
    pub(crate) fn write(&self, new: &[u8]) -> SyscallResult<usize> {
        let mut pipe = self.lock();
        let room = BYTES_MAX.saturating_sub(pipe.bytes.len());
        match new.len() {
            _ if !self.writes => Err(Errno::BadDescriptor.into()),
            0 => Ok(0),
            _ if pipe.open[0] == 0 => Err(Errno::BrokenPipe.into()),
            len if room == 0 || len <= PIECE_BYTES && len > room => Err(Errno::Again.into()),
            len => {
                pipe.bytes.extend(&new[..len.min(room)]);
                Ok(len.min(room))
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
        assert_eq!(writer.write(&[7; 100_000]), Ok(BYTES_MAX));
        assert_eq!((writer.write(b"x"), writer.is_ready(true)), (Err(SyscallError::Failed(Errno::Again)), false));
        assert_eq!(reader.read(1_000).unwrap().len(), 1_000);
        assert_eq!(writer.write(&[7; 1_001]), Err(SyscallError::Failed(Errno::Again)), "small writes are never split");
        assert_eq!(writer.write(b"x"), Ok(1));
        drop(writer);
        assert_eq!(reader.read(usize::MAX).unwrap().len(), BYTES_MAX - 999);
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
        assert_eq!((reader.read(1), reader.is_alone()), (Ok(b"a".to_vec()), true));
        assert!(!pipes.open(1, true, false).has_met_peer());
        drop(reader);
        assert_eq!(pipes.open(1, true, true).read(1), Err(SyscallError::Failed(Errno::Again)));
    }
}
