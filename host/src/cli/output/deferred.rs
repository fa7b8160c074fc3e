//! An output that may fail without ending the command.
//!
//! For example, `raftbox hunt --junit report.xml | head` closes the pipe early. The search must still write its report.

use crate::Error;
use std::io::{self, ErrorKind, Write};

/// An output that may fail, because its reader closes the pipe or the disk is full. Later text is lost, but the command
/// still writes its files, and its exit code still has the result.
pub(crate) struct DeferredErrors<'a> {
    out: &'a mut dyn Write,
    /// The first error.
    error: Option<io::Error>,
}

impl<'a> DeferredErrors<'a> {
    pub(crate) fn new(out: &'a mut dyn Write) -> Self {
        Self { out, error: None }
    }

    /// Whether nobody can read the output any more.
    pub(crate) fn has_failed(&self) -> bool {
        self.error.is_some()
    }

    /// Flushes, and returns the first error. A closed pipe does not count as one.
    pub(crate) fn finish(&mut self) -> Result<(), Error> {
        drop(self.flush());
        let error = self.error.take().filter(|error| error.kind() != ErrorKind::BrokenPipe);
        error.map_or(Ok(()), |error| Err(error.into()))
    }

    fn defer<T>(&mut self, result: io::Result<T>, otherwise: T) -> io::Result<T> {
        match result {
            Err(error) if error.kind() == ErrorKind::Interrupted => Err(error),
            Err(error) => {
                self.error = Some(error);
                Ok(otherwise)
            }
            result => result,
        }
    }
}

impl Write for DeferredErrors<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let result = if self.has_failed() { Ok(bytes.len()) } else { self.out.write(bytes) };
        self.defer(result, bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let result = if self.has_failed() { Ok(()) } else { self.out.flush() };
        self.defer(result, ())
    }
}

/// Returns `out` if the condition holds, and otherwise a writer that discards everything.
///
/// Most callers use it to keep notes and warnings out of JSON, where every line must be an object.
pub(crate) fn output_if(condition: bool, out: &mut dyn Write) -> Box<dyn Write + '_> {
    if condition { Box::new(out) } else { Box::new(io::sink()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A writer that accepts as many bytes as its first field says, and then fails with the error in its second field.
    struct Pipe(usize, ErrorKind);

    impl Write for Pipe {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0 = self.0.checked_sub(bytes.len()).ok_or(self.1)?;
            Ok(bytes.len())
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_reader_that_goes_or_a_full_disk_is_noticed_and_ends_nothing() {
        for (kind, is_well) in [(ErrorKind::BrokenPipe, true), (ErrorKind::StorageFull, false)] {
            let mut pipe = Pipe(5, kind);
            let mut out = DeferredErrors::new(&mut pipe);
            out.write_all(b"four").unwrap();
            assert!(!out.has_failed());
            out.write_all(b"and more").unwrap();
            out.write_all(b"and more").unwrap();
            assert!(out.has_failed());
            assert_eq!(out.finish().is_ok(), is_well, "{kind}");
        }
    }
}
