//! Files that are mapped to memory.
//!
//! WebAssembly has one memory without protection, so a mapping is a copy. A change of the file is copied into it before the program
//! goes on. A page that differs from the file is dirty, and is *written back*: when the file is read or synced, when the mapping or its
//! process ends, and from time to time. Only then is it an unsynced write on the disk. So a kill loses no dirty page, and a loss of
//! power any of them.

mod overlap;
mod touched;

use super::Process;
use crate::ending::Ending;
use crate::errno::{Errno, SyscallError, SyscallResult};
use crate::files::mappings::{MappedRange, Mapping, saturating_usize};
use crate::files::{Content, SyncRequest};
use crate::memory::{Buffer, Memory};
use raftbox_event::SyncedBytes;
use raftbox_observe::host_line::MachineLimit;
use std::ops::Range;
use touched::{PAGE, pages};

/// The arguments of `mmap`.
#[derive(Clone, Copy)]
pub(crate) struct MapOptions {
    pub(crate) offset: u64,
    pub(crate) is_cut: bool,
    pub(crate) writes: bool,
    pub(crate) is_shared: bool,
}

/// Makes some memory equal to bytes, after which it is zero. Pages that were never used stay so.
fn copy(bytes: &[u8], room: &mut [u8]) {
    let (same, rest) = room.split_at_mut(bytes.len().min(room.len()));
    for page in [pages(&bytes[..same.len()]), pages(same)].concat() {
        if same[page.clone()] != bytes[page.clone()] {
            same[page.clone()].copy_from_slice(&bytes[page]);
        }
    }
    for page in pages(rest) {
        if rest[page.clone()] != [0; PAGE][..page.len()] {
            rest[page].fill(0);
        }
    }
}

impl Process {
    fn mapped(&self, part: MappedRange) -> Vec<Mapping> {
        self.kernel.files.mappings.select(self.pid, part)
    }

    fn load(&mut self, memory: &mut Memory<'_>, mapping: &Mapping) {
        self.note_read(mapping.inode, mapping.bytes().start as u64..mapping.bytes().end as u64);
        let bytes = self.kernel.files.bytes(mapping.inode).expect("only files are mapped");
        copy(bytes.get(mapping.offset..).unwrap_or_default(), &mut memory.0[mapping.addresses.clone()]);
    }

    /// Copies the changes of mapped files into the memory.
    pub(crate) fn refresh_mmaps(&mut self, memory: &mut Memory<'_>) {
        for (inode, bytes) in self.kernel.files.mappings.stale_tails(self.pid) {
            self.check_file_in_tail(inode, bytes);
        }
        for part in self.kernel.files.mappings.take_stale(self.pid) {
            self.load(memory, &part);
        }
    }

    /// Writes the dirty pages of a part to their files.
    pub(crate) fn write_back(&mut self, memory: &mut Memory<'_>, part: MappedRange) -> SyscallResult {
        self.check_tails(memory, part)?;
        for mapping in self.mapped(part) {
            if mapping.is_cut && matches!(part, MappedRange::All | MappedRange::File(_, 0, u64::MAX)) {
                self.check_room(&mapping)?;
            }
            if !mapping.writes || !mapping.is_shared {
                continue;
            }
            self.refresh_mmaps(memory);
            self.kernel.may_be_dirty(&mapping);
            let len = saturating_usize(self.kernel.files.size(mapping.inode))
                .saturating_sub(mapping.offset)
                .min(mapping.addresses.len());
            let shown = &memory.0[mapping.addresses.start..][..len];
            for page in pages(shown) {
                let (at, new) = (mapping.offset + page.start, &shown[page]);
                let old = &self.kernel.files.bytes(mapping.inode)?[at..][..new.len()];
                let differs = |place: &usize| old[*place] != new[*place];
                let Some(first) = (old != new).then(|| (0..new.len()).find(differs)).flatten() else { continue };
                let last = (0..new.len()).rfind(differs).unwrap_or(first);
                self.kernel.write_page(mapping.inode, (at + first) as u64, &new[first..=last])?;
                assert!(
                    self.kernel.files.bytes(mapping.inode)?[at..].starts_with(new),
                    "a page is clean after its write-back"
                );
            }
        }
        self.refresh_mmaps(memory);
        Ok(())
    }

    /// Does the same for all pages, if it is time.
    pub(crate) fn write_back_if_due(&mut self, memory: &mut Memory<'_>) -> SyscallResult {
        let now = self.kernel.clock.now;
        if self.kernel.files.mappings.take_due(now) { self.write_back(memory, MappedRange::All) } else { Ok(()) }
    }

    /// Ends the program if a file has outgrown the memory of its mapping.
    fn check_room(&mut self, mapping: &Mapping) -> SyscallResult {
        if mapping.is_cut && saturating_usize(self.kernel.files.size(mapping.inode)) > mapping.bytes().end {
            self.kernel.note_limit(MachineLimit::Memory);
            let room = mapping.addresses.len() >> 20;
            let text = format!("a limit of raftbox: a file with a mapping of 4 GiB or more can have only {room} MiB");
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
        let MapOptions { offset, is_cut, writes, is_shared } = options;
        memory.read(buffer.ptr, buffer.len)?;
        let open = self.descriptors.file(fd)?;
        let (inode, open_id) = (open.inode, open.open_id);
        if !open.can_read || writes && is_shared && !open.can_write {
            return Err(Errno::Access.into());
        } else if !matches!(self.kernel.files.inode(inode).content, Content::File { .. }) {
            return Err(Errno::NoDevice.into());
        }
        let offset = saturating_usize(offset.min(1 << 48));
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
                is_cut,
                tail: 0..0,
                is_outgrown: false,
                writes,
                is_shared,
                stale: Vec::new(),
            },
        )
    }

    fn add_mapping(&mut self, memory: &mut Memory<'_>, mapping: Mapping) -> SyscallResult {
        self.check_room(&mapping)?;
        self.load(memory, &mapping);
        self.kernel.files.map(mapping);
        Ok(())
    }

    /// Returns a part of the memory to the state after its mapping: the bytes of a file, or zeros.
    pub(crate) fn drop_pages(&mut self, memory: &mut Memory<'_>, buffer: Buffer) -> SyscallResult {
        let part = buffer.into();
        self.write_back(memory, part)?;
        let mapped = self.mapped(part);
        if mapped.is_empty() {
            copy(&[], memory.slice_mut(buffer.ptr, buffer.len)?);
        }
        mapped
            .iter()
            .filter(|mapping| mapping.writes && !mapping.is_shared)
            .for_each(|mapping| self.load(memory, mapping));
        Ok(())
    }

    /// Ends the mappings in a part of the memory, and fills it with zeros.
    pub(crate) fn unmap(&mut self, memory: &mut Memory<'_>, buffer: Buffer) -> SyscallResult {
        self.write_back(memory, buffer.into())?;
        copy(&[], memory.slice_mut(buffer.ptr, buffer.len)?);
        self.kernel.files.unmap(self.pid, buffer.addresses());
        Ok(())
    }

    /// Moves a mapping to more memory, which is zero.
    pub(crate) fn move_mapping(&mut self, memory: &mut Memory<'_>, old: Buffer, buffer: Buffer) -> SyscallResult {
        memory.read(old.ptr, old.len).and(memory.read(buffer.ptr, buffer.len.max(old.len)))?;
        self.write_back(memory, old.into())?;
        let mapping = self.mapped(old.into()).into_iter().next();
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

    /// Begins to make a part of the memory durable, which belongs to one file. Returns the number of the answer, if there is one to wait for.
    pub(crate) fn sync_mapped(&mut self, memory: &mut Memory<'_>, buffer: Buffer) -> SyscallResult<Option<u64>> {
        self.write_back(memory, buffer.into())?;
        let shared = Vec::from_iter(self.mapped(buffer.into()).into_iter().filter(|mapping| mapping.is_shared));
        let Some(&Mapping { inode, open_id, .. }) = shared.first() else { return Ok(None) };
        let hull = |all: SyncedBytes, one: Range<usize>| SyncedBytes {
            start: all.start.min(one.start as u64),
            end: all.end.max(one.end as u64),
        };
        let bytes = shared.iter().map(Mapping::bytes).fold(SyncedBytes { start: u64::MAX, end: 0 }, hull);
        if !self.kernel.quirks.range_sync_covers_file {
            self.sync(memory, SyncRequest { inode, open_id, bytes })
        } else {
            self.kernel.sync(SyncRequest { inode, open_id, bytes: SyncedBytes::ALL })
        }
    }

    /// Begins to make some pages of a file durable, with the stores of all their mappings. Returns the same as [`Self::sync_mapped`].
    pub(crate) fn sync(&mut self, memory: &mut Memory<'_>, request: SyncRequest) -> SyscallResult<Option<u64>> {
        let (SyncedBytes { start, end }, page) = (request.bytes, PAGE as u64);
        let bytes = match end.checked_next_multiple_of(page) {
            Some(end) if !self.kernel.quirks.range_sync_covers_file => SyncedBytes { start: start / page * page, end },
            _ => SyncedBytes::ALL,
        };
        self.write_back(memory, MappedRange::File(request.inode, bytes.start, bytes.end))?;
        self.kernel.sync(SyncRequest { bytes, ..request })
    }
}
