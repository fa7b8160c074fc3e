//! Files that are mapped to memory.
//!
//! WebAssembly has one memory without protection, so a mapping is a copy. A change of the file is copied into it before the program
//! goes on. A page that differs from the file is dirty, and is *written back*: when the file is read or synced, when the mapping or its
//! process ends, and from time to time. Only then is it an unsynced write on the disk. So a kill loses no dirty page, and a loss of
//! power any of them.

mod touched;

use crate::Ending;
use crate::errno::{Answer, Errno, Stop};
use crate::files::{Content, InodeId};
use crate::kernel::process::Process;
use crate::memory::Memory;
use std::ops::Range;
use touched::{PAGE, pages};

/// The time after which dirty pages are written back, in nanoseconds. Linux usually waits longer, but does not have to.
const INTERVAL: u64 = 200_000_000;

/// A part of a file in the memory of a process.
#[derive(Clone, Debug)]
struct Mapping {
    pid: u32,
    inode: InodeId,
    /// Its place in the memory.
    addresses: Range<usize>,
    /// The place of its first byte in the file.
    offset: usize,
    /// Whether the program has asked for more than there is memory for.
    is_cut: bool,
    writes: bool,
    is_shared: bool,
    /// The bytes of the file that have changed since they were copied.
    stale: Vec<Range<usize>>,
}

/// The arguments of `mmap`.
#[derive(Clone, Copy)]
pub(crate) struct MapOptions {
    pub(crate) offset: u64,
    pub(crate) is_cut: bool,
    pub(crate) writes: bool,
    pub(crate) is_shared: bool,
}

/// Selects mapped bytes.
#[derive(Clone, Copy)]
pub(crate) enum Part {
    All,
    /// Those of a file, from a place up to another.
    File(InodeId, u64, u64),
    /// Those from an address up to another.
    Memory(usize, usize),
}

fn small(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

fn common(one: &Range<usize>, other: &Range<usize>) -> Range<usize> {
    let start = one.start.max(other.start);
    start..one.end.min(other.end).max(start)
}

impl Mapping {
    /// Returns its place in the file.
    fn bytes(&self) -> Range<usize> {
        self.offset..self.offset + self.addresses.len()
    }

    /// Returns the part of it that is selected.
    fn part(&self, part: Part) -> Option<Self> {
        let addresses = match part {
            Part::All => self.addresses.clone(),
            Part::File(inode, ..) if inode != self.inode => return None,
            Part::File(_, start, end) => {
                let bytes = common(&self.bytes(), &(small(start)..small(end)));
                let start = self.addresses.start + (bytes.start - self.offset);
                start..start + bytes.len()
            }
            Part::Memory(start, end) => common(&self.addresses, &(start..end)),
        };
        let offset = self.offset + (addresses.start - self.addresses.start);
        (!addresses.is_empty()).then(|| Self { addresses, offset, ..self.clone() })
    }
}

/// The mappings of a machine.
#[derive(Debug, Default)]
pub(crate) struct Mappings {
    all: Vec<Mapping>,
    /// The time of the last periodic write-back.
    written: u64,
}

impl Mappings {
    /// Notes that bytes of a file have changed. A private mapping that the program can write to keeps its own.
    pub(crate) fn changed(&mut self, inode: InodeId, bytes: Range<u64>) {
        let concerned = |mapping: &&mut Mapping| mapping.inode == inode && (mapping.is_shared || !mapping.writes);
        for mapping in self.all.iter_mut().filter(concerned).filter(|_| !bytes.is_empty()) {
            mapping.stale.push(small(bytes.start)..small(bytes.end));
        }
    }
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
    fn mapped(&self, part: Part) -> Vec<Mapping> {
        self.files
            .mappings
            .all
            .iter()
            .filter(|mapping| mapping.pid == self.pid)
            .filter_map(|mapping| mapping.part(part))
            .collect()
    }

    fn load(&mut self, memory: &mut Memory<'_>, mapping: &Mapping) {
        let bytes = self.files.bytes(mapping.inode).map(|bytes| bytes.as_slice()).unwrap_or_default();
        copy(bytes.get(mapping.offset..).unwrap_or_default(), &mut memory.0[mapping.addresses.clone()]);
    }

    /// Copies the changes of mapped files into the memory.
    pub(crate) fn refresh(&mut self, memory: &mut Memory<'_>) {
        for place in 0..self.files.mappings.all.len() {
            let mapping = &mut self.files.mappings.all[place];
            if mapping.pid != self.pid || mapping.stale.is_empty() {
                continue;
            }
            let (stale, mapping) = (std::mem::take(&mut mapping.stale), mapping.clone());
            for bytes in stale {
                let part = mapping.part(Part::File(mapping.inode, bytes.start as u64, bytes.end as u64));
                part.iter().for_each(|part| self.load(memory, part));
            }
        }
    }

    /// Writes the dirty pages of a part to their files.
    pub(crate) fn write_back(&mut self, memory: &mut Memory<'_>, part: Part) -> Answer {
        for mapping in self.mapped(part) {
            if mapping.is_cut && matches!(part, Part::All | Part::File(_, 0, u64::MAX)) {
                self.check_room(&mapping)?;
            }
            if !mapping.writes || !mapping.is_shared {
                continue;
            }
            self.refresh(memory);
            let len = small(self.files.size(mapping.inode)).saturating_sub(mapping.offset).min(mapping.addresses.len());
            let shown = &memory.0[mapping.addresses.start..][..len];
            for page in pages(shown) {
                let (at, new) = (mapping.offset + page.start, &shown[page]);
                let old = &self.files.bytes(mapping.inode)?[at..][..new.len()];
                let differs = |place: &usize| old[*place] != new[*place];
                let Some(first) = (old != new).then(|| (0..new.len()).find(differs)).flatten() else { continue };
                let last = (0..new.len()).rfind(differs).unwrap_or(first);
                self.write_page(mapping.inode, (at + first) as u64, &new[first..=last])?;
            }
        }
        self.refresh(memory);
        Ok(())
    }

    /// Does the same for all pages, if it is time.
    pub(crate) fn write_back_if_due(&mut self, memory: &mut Memory<'_>) -> Answer {
        let mappings = &mut self.files.mappings;
        if mappings.all.is_empty() || self.clock.now < mappings.written + INTERVAL {
            return Ok(());
        }
        mappings.written = self.clock.now;
        self.write_back(memory, Part::All)
    }

    /// Ends the program if a file has outgrown the memory of its mapping.
    fn check_room(&self, mapping: &Mapping) -> Answer {
        if mapping.is_cut && small(self.files.size(mapping.inode)) > mapping.bytes().end {
            let room = mapping.addresses.len() >> 20;
            let text = format!("a limit of raftbox: a file with a mapping of 4 GiB or more can have only {room} MiB");
            return Err(Stop::Ended(Ending::Trap(text)));
        }
        Ok(())
    }

    /// Maps an open file to memory that is zero.
    pub(crate) fn map(
        &mut self,
        memory: &mut Memory<'_>,
        fd: u32,
        (at, len): (u32, u32),
        options: MapOptions,
    ) -> Answer {
        let MapOptions { offset, is_cut, writes, is_shared } = options;
        memory.read(at, len)?;
        let open = self.descriptors.open(fd)?;
        let inode = open.inode;
        if !open.can[0] || writes && is_shared && !open.can[1] {
            return Err(Errno::Access.into());
        } else if !matches!(self.files.inode(inode).content, Content::File { .. }) {
            return Err(Errno::NoDevice.into());
        }
        let offset = small(offset.min(1 << 48));
        let addresses = at as usize..at as usize + len as usize;
        self.write_back(memory, Part::File(inode, offset as u64, offset as u64 + u64::from(len)))?;
        self.add_mapping(
            memory,
            Mapping { pid: self.pid, inode, addresses, offset, is_cut, writes, is_shared, stale: Vec::new() },
        )
    }

    fn add_mapping(&mut self, memory: &mut Memory<'_>, mapping: Mapping) -> Answer {
        self.check_room(&mapping)?;
        self.load(memory, &mapping);
        self.files.opened(mapping.inode);
        self.files.mappings.all.push(mapping);
        Ok(())
    }

    /// Ends the mappings from an address up to another. Those that reach further keep the rest.
    pub(crate) fn end_mappings(&mut self, start: usize, end: usize) {
        let pid = self.pid;
        let ends = |mapping: &mut Mapping| mapping.pid == pid && mapping.part(Part::Memory(start, end)).is_some();
        for mapping in Vec::from_iter(self.files.mappings.all.extract_if(.., ends)) {
            for rest in [Part::Memory(0, start), Part::Memory(end, usize::MAX)]
                .into_iter()
                .filter_map(|part| mapping.part(part))
            {
                self.files.opened(rest.inode);
                self.files.mappings.all.push(rest);
            }
            self.files.closed(mapping.inode);
        }
    }

    /// Returns a part of the memory to the state after its mapping: the bytes of a file, or zeros.
    pub(crate) fn drop_pages(&mut self, memory: &mut Memory<'_>, at: u32, len: u32) -> Answer {
        let part = Self::part(at, len);
        self.write_back(memory, part)?;
        let mapped = self.mapped(part);
        if mapped.is_empty() {
            copy(&[], memory.room(at, len)?);
        }
        mapped
            .iter()
            .filter(|mapping| mapping.writes && !mapping.is_shared)
            .for_each(|mapping| self.load(memory, mapping));
        Ok(())
    }

    fn part(at: u32, len: u32) -> Part {
        Part::Memory(at as usize, at as usize + len as usize)
    }

    /// Ends the mappings in a part of the memory, and fills it with zeros.
    pub(crate) fn unmap(&mut self, memory: &mut Memory<'_>, at: u32, len: u32) -> Answer {
        self.write_back(memory, Self::part(at, len))?;
        copy(&[], memory.room(at, len)?);
        self.end_mappings(at as usize, at as usize + len as usize);
        Ok(())
    }

    /// Moves a mapping to more memory, which is zero.
    pub(crate) fn move_mapping(&mut self, memory: &mut Memory<'_>, old: (u32, u32), (at, len): (u32, u32)) -> Answer {
        memory.read(old.0, old.1).and(memory.read(at, len.max(old.1)))?;
        self.write_back(memory, Self::part(old.0, old.1))?;
        let mapping = self.mapped(Self::part(old.0, old.1)).into_iter().next();
        let has_own_bytes = mapping.as_ref().is_none_or(|mapping| !mapping.is_shared);
        if let Some(mapping) = mapping {
            self.add_mapping(memory, Mapping { addresses: at as usize..at as usize + len as usize, ..mapping })?;
        }
        if has_own_bytes {
            memory.0.copy_within(old.0 as usize..old.0 as usize + old.1 as usize, at as usize);
        }
        self.unmap(memory, old.0, old.1)
    }

    /// Lets the program write to the mappings that reach into a part of the memory.
    pub(crate) fn allow_writes(&mut self, at: u32, len: u32) {
        let own = self.files.mappings.all.iter_mut().filter(|mapping| mapping.pid == self.pid);
        own.for_each(|mapping| mapping.writes |= mapping.part(Self::part(at, len)).is_some());
    }

    /// Begins to make a part of the memory durable, which belongs to one file. Returns the number of the answer, if there is one to wait for.
    pub(crate) fn sync_mapped(&mut self, memory: &mut Memory<'_>, at: u32, len: u32) -> Answer<Option<u64>> {
        self.write_back(memory, Self::part(at, len))?;
        let shared = self.mapped(Self::part(at, len)).into_iter().find(|mapping| mapping.is_shared);
        shared.map_or(Ok(None), |mapping| self.sync(mapping.inode))
    }
}
