//! Implements `mmap`, `munmap`, `msync` and their relatives. `files::mappings` has the table of mappings.
//!
//! WebAssembly has one memory without page faults, so a mapping is a copy of the file. The host keeps the two equal:
//!
//! - From the file to the memory: a change of the file is copied into each mapping before the program goes on.
//! - From the memory to the file: dirty pages are found by a comparison with the file. They are written back when the
//!   file is read or synced, when the mapping or its process ends, and from time to time.
//!
//! Only the write-back is an unsynced write on the simulated disk. So, as on Linux, a killed process loses no dirty
//! page, and a loss of power can lose any of them.

mod overlap;
mod touched;

use super::Process;
use crate::ending::Ending;
use crate::errno::{Errno, SyscallError, SyscallResult};
use crate::files::mappings::{MappedRange, Mapping, saturating_usize};
use crate::files::{Content, OpenFile, SyncRequest};
use crate::memory::{Buffer, Memory};
use raftbox_event::SyncedBytes;
use raftbox_observe::host_line::MachineLimit;
use touched::{PAGE, touched_pages};

/// No file reaches this offset, and a sum with it cannot overflow.
const OFFSET_MAX: u64 = 1 << 48;

/// The arguments of `mmap`.
#[derive(Clone, Copy)]
pub(crate) struct MapOptions {
    pub(crate) offset: u64,
    /// Whether the program has asked for more than fits into its memory, so that only the start is mapped.
    pub(crate) is_truncated: bool,
    pub(crate) writes: bool,
    pub(crate) is_shared: bool,
}

/// Copies `source` to the start of `target`, and fills the rest with zeros.
///
/// It writes only the pages that differ. So an unused page of a huge mapping never takes real memory.
fn copy_sparse(source: &[u8], target: &mut [u8]) {
    let (start, rest) = target.split_at_mut(source.len().min(target.len()));
    for page in [touched_pages(&source[..start.len()]), touched_pages(start)].concat() {
        if start[page.clone()] != source[page.clone()] {
            start[page.clone()].copy_from_slice(&source[page]);
        }
    }
    zero_sparse(rest);
}

/// Fills memory with zeros, and writes only the pages that have other bytes.
fn zero_sparse(target: &mut [u8]) {
    for page in touched_pages(target) {
        if target[page.clone()] != [0; PAGE][..page.len()] {
            target[page].fill(0);
        }
    }
}

impl Process {
    fn mappings_in(&self, part: MappedRange) -> Vec<Mapping> {
        self.kernel.files.mappings.select(self.pid, part)
    }

    fn copy_from_file(&mut self, memory: &mut Memory<'_>, mapping: &Mapping) {
        self.note_read(mapping.inode, mapping.file_range().start as u64..mapping.file_range().end as u64);
        let bytes = self.kernel.files.bytes(mapping.inode).expect("only files are mapped");
        copy_sparse(bytes.get(mapping.offset..).unwrap_or_default(), &mut memory.0[mapping.addresses.clone()]);
    }

    /// Copies the changes of mapped files into the memory.
    pub(crate) fn refresh_mmaps(&mut self, memory: &mut Memory<'_>) {
        for (inode, bytes) in self.kernel.files.mappings.stale_tails(self.pid) {
            self.check_file_in_tail(inode, bytes);
        }
        for part in self.kernel.files.mappings.take_stale(self.pid) {
            self.copy_from_file(memory, &part);
        }
    }

    /// Writes the dirty pages among the selected ones to their files.
    pub(crate) fn write_back(&mut self, memory: &mut Memory<'_>, part: MappedRange) -> SyscallResult {
        self.check_tails(memory, part)?;
        let selects_whole_files = matches!(part, MappedRange::All | MappedRange::File(_, 0, u64::MAX));
        for mapping in self.mappings_in(part) {
            if selects_whole_files {
                self.check_file_fits(&mapping)?;
            }
            if mapping.writes && mapping.is_shared {
                // A stale byte differs from the file too, and must not count as a store of the program.
                self.refresh_mmaps(memory);
                self.write_back_mapping(memory, &mapping)?;
            }
        }
        self.refresh_mmaps(memory);
        Ok(())
    }

    fn write_back_mapping(&mut self, memory: &Memory<'_>, mapping: &Mapping) -> SyscallResult {
        self.kernel.may_be_dirty(mapping);

        // A store behind the end of the file never reaches it.
        let file_size = saturating_usize(self.kernel.files.size(mapping.inode));
        let len = file_size.saturating_sub(mapping.offset).min(mapping.addresses.len());
        let in_memory = &memory.0[mapping.addresses.start..][..len];

        for page in touched_pages(in_memory) {
            let offset = mapping.offset + page.start;
            let new = &in_memory[page];
            let old = &self.kernel.files.bytes(mapping.inode)?[offset..][..new.len()];
            if old == new {
                continue;
            }

            // Write from the first changed byte of the page to the last one.
            let differs = |index: &usize| old[*index] != new[*index];
            let first = (0..new.len()).find(differs).expect("the page is dirty");
            let last = (0..new.len()).rfind(differs).unwrap_or(first);
            self.kernel.write_page(mapping.inode, (offset + first) as u64, &new[first..=last])?;
            let is_clean = self.kernel.files.bytes(mapping.inode)?[offset..].starts_with(new);
            assert!(is_clean, "a page is clean after its write-back");
        }
        Ok(())
    }

    /// Writes back all dirty pages, if the periodic write-back is due.
    pub(crate) fn write_back_if_due(&mut self, memory: &mut Memory<'_>) -> SyscallResult {
        let now = self.kernel.clock.now;
        if self.kernel.files.mappings.take_due(now) { self.write_back(memory, MappedRange::All) } else { Ok(()) }
    }

    /// Ends the program if a file has outgrown the memory of its mapping.
    fn check_file_fits(&mut self, mapping: &Mapping) -> SyscallResult {
        if mapping.is_truncated && saturating_usize(self.kernel.files.size(mapping.inode)) > mapping.file_range().end {
            self.kernel.note_limit(MachineLimit::Memory);
            let mib = mapping.addresses.len() >> 20;
            let text = format!("a limit of raftbox: a file with a mapping of 4 GiB or more can have only {mib} MiB");
            return Err(SyscallError::Ended(Ending::Trap(text)));
        }
        Ok(())
    }

    /// Maps an open file to memory that is zero.
    pub(crate) fn map(
        &mut self,
        memory: &mut Memory<'_>,
        fd: u32,
        buffer: Buffer,
        options: MapOptions,
    ) -> SyscallResult {
        let MapOptions { offset, is_truncated, writes, is_shared } = options;
        memory.read(buffer.ptr, buffer.len)?;
        let file = self.descriptors.file(fd)?;
        if !file.can_read || (writes && is_shared && !file.can_write) {
            return Err(Errno::Access.into());
        }
        let OpenFile { inode, open_id, .. } = *file;
        if !matches!(self.kernel.files.inode(inode).content, Content::File { .. }) {
            return Err(Errno::NoDevice.into());
        }

        // The new mapping must show the stores of earlier ones.
        let offset = saturating_usize(offset.min(OFFSET_MAX));
        let addresses = buffer.addresses();
        self.write_back(memory, MappedRange::File(inode, offset as u64, offset as u64 + u64::from(buffer.len)))?;
        self.add_mapping(
            memory,
            Mapping {
                pid: self.pid,
                inode,
                open_id,
                addresses,
                offset,
                is_truncated,
                tail: 0..0,
                is_outgrown: false,
                writes,
                is_shared,
                stale: Vec::new(),
            },
        )
    }

    fn add_mapping(&mut self, memory: &mut Memory<'_>, mapping: Mapping) -> SyscallResult {
        self.check_file_fits(&mapping)?;
        self.copy_from_file(memory, &mapping);
        self.kernel.files.map(mapping);
        Ok(())
    }

    /// Implements `MADV_DONTNEED`: a private mapping gets the bytes of its file again, and other memory gets zeros.
    pub(crate) fn drop_pages(&mut self, memory: &mut Memory<'_>, buffer: Buffer) -> SyscallResult {
        self.write_back(memory, buffer.into())?;
        let mappings = self.mappings_in(buffer.into());
        if mappings.is_empty() {
            zero_sparse(memory.slice_mut(buffer.ptr, buffer.len)?);
        }
        for mapping in &mappings {
            if mapping.writes && !mapping.is_shared {
                self.copy_from_file(memory, mapping);
            }
        }
        Ok(())
    }

    /// Ends the mappings in a part of the memory, and fills it with zeros.
    pub(crate) fn unmap(&mut self, memory: &mut Memory<'_>, buffer: Buffer) -> SyscallResult {
        self.write_back(memory, buffer.into())?;
        zero_sparse(memory.slice_mut(buffer.ptr, buffer.len)?);
        self.kernel.files.unmap(self.pid, buffer.addresses());
        Ok(())
    }

    /// Implements `mremap`: moves a mapping from `old` to the larger `buffer`, which is zero.
    pub(crate) fn move_mapping(&mut self, memory: &mut Memory<'_>, old: Buffer, buffer: Buffer) -> SyscallResult {
        // Check that both lie in the memory.
        memory.read(old.ptr, old.len)?;
        memory.read(buffer.ptr, buffer.len.max(old.len))?;

        self.write_back(memory, old.into())?;
        let mapping = self.mappings_in(old.into()).into_iter().next();
        let has_own_bytes = mapping.as_ref().is_none_or(|mapping| !mapping.is_shared);
        if let Some(mapping) = mapping {
            self.add_mapping(memory, Mapping { addresses: buffer.addresses(), tail: 0..0, ..mapping })?;
        }
        if has_own_bytes {
            memory.0.copy_within(old.addresses(), buffer.addresses().start);
        }
        self.unmap(memory, old)
    }

    /// Lets the program write to the mappings that reach into a part of the memory.
    pub(crate) fn allow_writes(&mut self, buffer: Buffer) {
        self.kernel.files.mappings.allow_writes(self.pid, buffer.into());
    }

    /// Implements `msync` for memory that maps one file. Returns the id of the sync, if there is one to wait for.
    pub(crate) fn sync_mapped(&mut self, memory: &mut Memory<'_>, buffer: Buffer) -> SyscallResult<Option<u64>> {
        self.write_back(memory, buffer.into())?;
        let mut shared = self.mappings_in(buffer.into());
        shared.retain(|mapping| mapping.is_shared);
        let Some(&Mapping { inode, open_id, .. }) = shared.first() else { return Ok(None) };
        if self.kernel.quirks.range_sync_covers_file {
            return self.kernel.sync(SyncRequest { inode, open_id, bytes: SyncedBytes::ALL });
        }

        let mut bytes = SyncedBytes { start: u64::MAX, end: 0 };
        for range in shared.iter().map(Mapping::file_range) {
            bytes.start = bytes.start.min(range.start as u64);
            bytes.end = bytes.end.max(range.end as u64);
        }
        self.sync(memory, SyncRequest { inode, open_id, bytes })
    }

    /// Begins to make some pages of a file durable, with the stores of all their mappings. Returns the same as
    /// [`Self::sync_mapped`].
    pub(crate) fn sync(&mut self, memory: &mut Memory<'_>, request: SyncRequest) -> SyscallResult<Option<u64>> {
        // A sync covers whole pages.
        let SyncedBytes { start, end } = request.bytes;
        let page = PAGE as u64;
        let bytes = match end.checked_next_multiple_of(page) {
            Some(end) if !self.kernel.quirks.range_sync_covers_file => SyncedBytes { start: start / page * page, end },
            _ => SyncedBytes::ALL,
        };
        self.write_back(memory, MappedRange::File(request.inode, bytes.start, bytes.end))?;
        self.kernel.sync(SyncRequest { bytes, ..request })
    }
}
