//! Lets huge file mappings share their addresses, because they do not fit into WebAssembly's 4 GiB side by side.
//!
//! A database often maps 2 GiB for each file, and uses only the first few MiB. So each such mapping gets memory only
//! for its start. The rest, its *tail*, lies over a gap that stays zero, and over the starts of the other mappings:
//!
//! ```text
//! memory      | start of A | gap | start of B | gap ................ |
//! mapping A   | start      | tail ..................... |
//! mapping B                      | start      | tail ............... |
//! ```
//!
//! A program that fills its files from the start reaches a gap before the start of another mapping. So raftbox can end
//! it with an error that names this limit: when its file has data in a tail, or when it has stored something in a gap.
//! An access that jumps over the gap is invisible. So once a file is long enough for that, no failure has a result.
//! `toolchain/go/calls_window.go` chooses the addresses.

use super::touched::{PAGE, touched_pages};
use crate::ending::Ending;
use crate::errno::{SyscallError, SyscallResult};
use crate::files::InodeId;
use crate::files::mappings::{MappedRange, Mapping};
use crate::memory::{Buffer, Memory};
use crate::process::Process;
use raftbox_observe::host_line::MachineLimit;
use std::ops::Range;

/// Returns the pieces of a buffer, each of at most a page, that are not zero.
fn nonzero_pages(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    touched_pages(bytes).into_iter().filter(|page| bytes[page.clone()] != [0; PAGE][..page.len()])
}

impl Process {
    /// Gives the mapping at the start of `whole` a tail up to the end of that buffer.
    pub(crate) fn overlap_mapping(&mut self, memory: &mut Memory<'_>, whole: Buffer) -> SyscallResult {
        memory.read(whole.ptr, whole.len)?;
        if let Some((inode, tail)) = self.kernel.files.mappings.set_tail(self.pid, whole.addresses()) {
            self.kernel.note_overlap();
            self.check_file_in_tail(inode, tail);
        }
        self.check_tails(memory, whole.into())
    }

    /// Reports the limit at once if the file has data in these bytes of a tail, because the program would read zeros
    /// there. The next write-back then ends the program.
    pub(super) fn check_file_in_tail(&mut self, inode: InodeId, bytes: Range<usize>) {
        let file = self.kernel.files.bytes(inode).expect("only files are mapped");
        let in_tail = file.get(bytes.start..bytes.end.min(file.len())).unwrap_or_default();
        if nonzero_pages(in_tail).next().is_some() {
            self.kernel.files.mappings.mark_outgrown(self.pid, inode);
            self.kernel.note_limit(MachineLimit::Memory);
        }
    }

    /// Ends the program if it uses a tail. The search is slow, so it happens only if `part` concerns a mapping with
    /// one.
    pub(super) fn check_tails(&mut self, memory: &Memory<'_>, part: MappedRange) -> SyscallResult {
        let overlapping: Vec<&Mapping> = self.kernel.files.mappings.with_tails(self.pid).collect();
        let Some(first) = overlapping.first() else { return Ok(()) };

        // The window spans all these mappings, with their tails.
        let window = overlapping.iter().fold(first.addresses.clone(), |window, mapping| {
            window.start.min(mapping.addresses.start)..window.end.max(mapping.end_of_tail())
        });

        let is_concerned = match part {
            MappedRange::All => true,
            MappedRange::File(inode, ..) => overlapping.iter().any(|mapping| mapping.inode == inode),
            MappedRange::Memory(start, end) => start < window.end && window.start <= end,
        };
        let can_store = overlapping.iter().any(|mapping| mapping.writes);
        let is_outgrown = overlapping.iter().any(|mapping| mapping.is_outgrown);
        let uses_tail = is_outgrown || (is_concerned && can_store && self.has_unmapped_data(memory, window));
        if !uses_tail {
            return Ok(());
        }

        let mib = first.addresses.len() >> 20;
        self.kernel.note_limit(MachineLimit::Memory);
        let text = format!("a limit of raftbox: several mappings of about 2 GiB can use only their first {mib} MiB");
        Err(SyscallError::Ended(Ending::Trap(text)))
    }

    /// Whether some memory is not zero outside of all mappings.
    fn has_unmapped_data(&self, memory: &Memory<'_>, addresses: Range<usize>) -> bool {
        let mappings = self.mappings_in(MappedRange::Memory(addresses.start, addresses.end));
        let is_mapped = |address: usize| mappings.iter().any(|mapping| mapping.addresses.contains(&address));
        nonzero_pages(&memory.0[addresses.clone()]).any(|page| !is_mapped(addresses.start + page.start))
    }
}
