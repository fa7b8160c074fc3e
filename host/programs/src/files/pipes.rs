//! Pipes between the parts of a program.

use crate::errno::{Answer, Errno};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The bytes that fit into a pipe, as on Linux.
const BYTES_MAX: usize = 1 << 16;
/// The most bytes that are written in one piece or not at all, as on Linux.
const PIECE_BYTES: usize = 1 << 12;

/// One end of a pipe. The other end notices when it is dropped.
#[derive(Debug)]
pub(crate) struct PipeEnd {
    bytes: Arc<Mutex<VecDeque<u8>>>,
    pub(crate) is_writer: bool,
}

impl PipeEnd {
    /// Creates a pipe: the end to read from, and the end to write to.
    pub(crate) fn pair() -> [Self; 2] {
        let bytes = Arc::default();
        [Self { bytes: Arc::clone(&bytes), is_writer: false }, Self { bytes, is_writer: true }]
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<u8>> {
        self.bytes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the other end is closed.
    pub(crate) fn is_alone(&self) -> bool {
        Arc::strong_count(&self.bytes) == 1
    }

    pub(crate) fn has_bytes(&self) -> bool {
        !self.lock().is_empty()
    }

    pub(crate) fn has_room(&self) -> bool {
        BYTES_MAX - self.lock().len() >= PIECE_BYTES
    }

    /// Whether a read or a write returns at once.
    pub(crate) fn is_ready(&self, writes: bool) -> bool {
        self.is_alone() || if writes { self.has_room() } else { self.has_bytes() }
    }

    /// Takes up to `most` bytes out of the pipe. There are none after the last one if the other end is closed.
    pub(crate) fn read(&self, most: usize) -> Answer<Vec<u8>> {
        let mut bytes = self.lock();
        match bytes.len() {
            _ if self.is_writer => Err(Errno::BadDescriptor.into()),
            0 if most > 0 && !self.is_alone() => Err(Errno::Again.into()),
            len => Ok(bytes.drain(..len.min(most)).collect()),
        }
    }

    /// Writes as much as fits, and returns the number of bytes.
    pub(crate) fn write(&self, new: &[u8]) -> Answer<usize> {
        let mut bytes = self.lock();
        let room = BYTES_MAX - bytes.len();
        match new.len() {
            _ if !self.is_writer => Err(Errno::BadDescriptor.into()),
            0 => Ok(0),
            _ if self.is_alone() => Err(Errno::BrokenPipe.into()),
            len if room == 0 || len <= PIECE_BYTES && len > room => Err(Errno::Again.into()),
            len => {
                bytes.extend(&new[..len.min(room)]);
                Ok(len.min(room))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::errno::Stop;

    #[test]
    fn a_pipe_is_full_empty_or_closed() {
        let [reader, writer] = PipeEnd::pair();
        assert_eq!(reader.read(1), Err(Stop::Failed(Errno::Again)));
        assert_eq!(writer.write(&[7; 100_000]), Ok(BYTES_MAX));
        assert_eq!((writer.write(b"x"), writer.is_ready(true)), (Err(Stop::Failed(Errno::Again)), false));
        assert_eq!(reader.read(1_000).unwrap().len(), 1_000);
        assert_eq!(writer.write(&[7; 1_001]), Err(Stop::Failed(Errno::Again)), "small writes are never split");
        assert_eq!(writer.write(b"x"), Ok(1));
        drop(writer);
        assert_eq!(reader.read(usize::MAX).unwrap().len(), BYTES_MAX - 999);
        assert_eq!((reader.read(1), reader.is_ready(false)), (Ok(Vec::new()), true));
        let [reader, writer] = PipeEnd::pair();
        drop(reader);
        assert_eq!(writer.write(b"x"), Err(Stop::Failed(Errno::BrokenPipe)));
    }
}
