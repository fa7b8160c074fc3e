//! The test cases of the disk model, and a generator of random ones.
//!
//! A [`Case`] is a list of boots, and each boot is a list of file system calls. The cases are tiny, so that calls often
//! collide: there are four files, three descriptors, two memory mappings, and six observed bytes in each file.

use raftbox_event::draw::{Concern, Draw};
use std::ops::Range;

/// Four files, and then their two folders. The paths are relative to [`Case::home`].
pub(super) const PATHS: [&str; 6] = ["a/0", "a/1", "b/0", "b/1", "a", "b"];
/// The folders in which a case can work. They cover each kind that a simulated machine has: those that exist from the
/// start, those that the libraries of Go and Rust add, and those behind a symbolic link.
const HOMES: [&str; 12] =
    [".", "tmp", "etc", "dev", "home", "bin", "usr/bin", "var", "var/tmp", "var/lib", "var/run", "proc/self"];
pub(super) const FILES: usize = 4;
pub(super) const DESCRIPTORS: usize = 3;
pub(super) const MAPPINGS: usize = 2;
pub(super) const PAGE: u64 = 4096;
/// The offsets of the bytes that the model follows, in two pages. Calls name them by their index.
pub(super) const BYTES: [u64; 6] = [0, 1, 2, PAGE - 1, PAGE, PAGE + 1];
/// The size of the disk.
pub(super) const DISK: u64 = 1 << 20;
/// A file length that exceeds the disk, and so fits only as a hole.
pub(super) const SPARSE: u64 = DISK + 8 * PAGE;
/// The maximum number of calls in a boot. Each boot lasts one simulated second, and its calls must end before that.
const CALLS_MAX: usize = 60;
/// The bytes that `fallocate` reserves.
pub(super) const RESERVED: u64 = 8 * PAGE;

/// The flag of `open`: none, `O_TRUNC`, `O_APPEND`, `O_DSYNC` or `O_SYNC`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Flag {
    Plain,
    Truncate,
    Append,
    DataSync,
    Sync,
}

/// A descriptor, below [`DESCRIPTORS`].
type Fd = usize;
/// A memory mapping, below [`MAPPINGS`].
type MappingIndex = usize;
/// An index into [`PATHS`].
type PathIndex = usize;
/// An index into [`BYTES`].
type ByteIndex = usize;
/// The permission bits of a file.
type Mode = u64;
/// The value of a written byte. Successive writes use different ones, so a read shows which write it sees.
type Letter = u8;

/// A file system call.
#[derive(Clone, Debug)]
pub(super) enum Call {
    /// Closes the descriptor, and opens a path with it. A missing file is created with this mode.
    Open(Fd, PathIndex, Flag, Mode),
    Close(Fd),
    /// Writes the same letter to one or two bytes; the `u64` is their number. Every third letter uses `write`, and the
    /// others `pwrite`.
    Write(Fd, ByteIndex, u64, Letter),
    /// Sets the length of the file.
    Truncate(Fd, u64),
    /// Calls `fallocate`.
    Allocate(Fd),
    /// Sets the modification time.
    SetTime(Fd, u64),
    Sync(Fd),
    DataSync(Fd),
    /// Replaces the mapping by one of the file, from this page (0 or 1) to the end of page 1.
    Map(Fd, MappingIndex, u64),
    /// Stores a letter through a mapping. `None` stores the byte's current value again.
    Store(MappingIndex, ByteIndex, Option<Letter>),
    Load(MappingIndex, ByteIndex),
    /// Calls `msync` for these pages.
    SyncMapped(MappingIndex, Range<u64>),
    Unmap(MappingIndex),
    Chmod(PathIndex, Mode),
    Rename(PathIndex, PathIndex),
    Remove(PathIndex),
    SyncFolder(PathIndex),
    /// Reads the status and the bytes of a path.
    Look(PathIndex),
    /// Asks for the free space of the disk.
    Room,
    /// Makes the disk fail the next sync.
    Fail,
}

/// The calls of one boot, and how it ends: the machine crashes, or only the program is killed.
#[derive(Clone, Debug)]
pub(super) enum Boot {
    Crash(Vec<Call>),
    Kill(Vec<Call>),
}

#[derive(Clone, Debug)]
pub(super) struct Case {
    /// The folder in which the program works.
    pub(super) home: &'static str,
    pub(super) boots: Vec<Boot>,
    /// Whether some unsynced writes survive a crash.
    pub(super) has_survivors: bool,
    /// The scenario's `disk.stale_cache`. If set, the pages of a failed sync stay clean after the program restarts.
    pub(super) has_stale_cache: bool,
}

/// Draws the calls of one boot. It uses only open descriptors, and only mapped bytes that their file has.
struct Generator<'a> {
    draw: &'a mut Draw,
    /// The last letter that was written.
    letter: &'a mut u8,
    /// The number of files that it uses. With few of them, descriptors and mappings share a file.
    paths: usize,
    is_open: [bool; DESCRIPTORS],
    /// The offsets that each mapping may access.
    mapped: [Option<Range<u64>>; MAPPINGS],
}

impl Generator<'_> {
    fn below(&mut self, end: usize) -> usize {
        usize::try_from(self.draw.below(end as u64)).unwrap()
    }

    fn pick<T: Clone>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())].clone()
    }

    fn letter(&mut self) -> u8 {
        *self.letter = *self.letter % u8::MAX + 1;
        *self.letter
    }

    /// Notes that some file now has at most `len` bytes. Any mapping may belong to that file, so all are cut.
    fn shrink(&mut self, len: u64) {
        self.mapped.iter_mut().flatten().for_each(|bytes| bytes.end = bytes.end.min(len));
    }

    /// Draws the next call, or a few that belong together. The width of each range is its weight.
    fn calls(&mut self) -> Vec<Call> {
        let fd = self.below(DESCRIPTORS);
        let mapping = self.below(MAPPINGS);
        let path = self.below(self.paths);
        let folder = FILES + path / 2;
        let mode = self.pick(&[0o700, 0o750, 0o770]);
        vec![match self.below(40) {
            0 => Call::Rename(path, self.below(FILES)),
            1 => self.pick(&[Call::Remove(path), Call::Chmod(folder, mode)]),
            2 => Call::Chmod(path, mode),
            3..5 => Call::SyncFolder(folder),
            5 => Call::Look(self.pick(&[path, folder])),
            6 => Call::Room,
            7..9 => Call::Fail,
            9..12 if self.mapped.iter().all(Option::is_some) => {
                return (0..6).flat_map(|_| self.store()).collect();
            }
            9..20 if self.mapped[mapping].is_some() => self.on_mapping(mapping),
            9..38 if self.is_open[fd] => return self.on_descriptor(fd, mapping),
            _ => {
                let flag = self.pick(&[Flag::Truncate, Flag::Append, Flag::DataSync, Flag::DataSync, Flag::Sync]);
                let flag = self.pick(&[Flag::Plain, flag]);
                self.shrink(if flag == Flag::Truncate { 0 } else { u64::MAX });
                self.is_open[fd] = true;
                Call::Open(fd, path, flag, mode)
            }
        }]
    }

    fn on_descriptor(&mut self, fd: usize, mapping: usize) -> Vec<Call> {
        vec![match self.below(22) {
            0..9 => Call::Write(fd, self.below(BYTES.len()), self.pick(&[1, 1, 2]), self.letter()),
            9..11 => {
                let len = self.pick(&[0, 0, 1, PAGE - 1, PAGE + 1, 2 * PAGE, SPARSE]);
                self.shrink(len);
                Call::Truncate(fd, len)
            }
            11 => Call::Allocate(fd),
            12 => Call::SetTime(fd, self.letter().into()),
            13 => {
                self.is_open[fd] = false;
                Call::Close(fd)
            }
            14..17 => {
                let page = self.pick(&[0, 0, 1]);
                self.shrink(2 * PAGE);
                let mappings = self.pick(&[mapping..mapping + 1, 0..MAPPINGS]);
                self.mapped[mappings.clone()].fill(Some(page * PAGE..2 * PAGE));
                let maps = mappings.map(|mapping| Call::Map(fd, mapping, page));
                return [Call::Truncate(fd, 2 * PAGE)].into_iter().chain(maps).collect();
            }
            17 => Call::DataSync(fd),
            _ => Call::Sync(fd),
        }]
    }

    /// Draws a store to a random byte, or returns `None` if that byte is not mapped.
    ///
    /// In raftbox, a mapping sees the stores of another one late. So each byte is only accessed through one mapping:
    /// that with the number `byte % MAPPINGS`.
    fn store(&mut self) -> Option<Call> {
        let byte = self.below(BYTES.len());
        let is_mapped = self.mapped[byte % MAPPINGS].as_ref()?.contains(&BYTES[byte]);
        is_mapped.then(|| Call::Store(byte % MAPPINGS, byte, Some(self.letter())))
    }

    fn on_mapping(&mut self, mapping: usize) -> Call {
        let bytes = self.mapped[mapping].clone().unwrap();
        // Choose among the bytes that belong to this mapping; see `store`.
        let byte = self.below(BYTES.len() / MAPPINGS) * MAPPINGS + mapping;
        match (self.below(10), bytes.contains(&BYTES[byte])) {
            (0..4, true) => Call::Store(mapping, byte, Some(self.letter())),
            (4, true) => Call::Store(mapping, byte, None),
            (5, true) => Call::Load(mapping, byte),
            (6, _) => {
                self.mapped[mapping] = None;
                Call::Unmap(mapping)
            }
            _ => {
                let first = bytes.start / PAGE;
                Call::SyncMapped(mapping, self.pick(&[first..first + 1, 1..2, first..2]))
            }
        }
    }
}

impl Case {
    pub(super) fn random(seed: u64) -> Self {
        // The last two arguments only select a stream of random numbers.
        let mut draw = Draw::new(seed, Concern::Tie, [0; 3]);
        let mut letter = 0;
        let has_survivors = draw.below(3) > 0;
        let has_stale_cache = draw.below(2) == 0;
        let paths = [1, 2, FILES][usize::try_from(draw.below(3)).unwrap()];
        let boot = |_| {
            let (is_open, mapped) = Default::default();
            let mut generator = Generator { draw: &mut draw, letter: &mut letter, paths, is_open, mapped };
            let calls = (0..5 + generator.below(30)).flat_map(|_| generator.calls()).take(CALLS_MAX).collect();
            if generator.below(3) > 0 { Boot::Crash(calls) } else { Boot::Kill(calls) }
        };
        let boots = (0..5).map(boot).collect();
        let home = HOMES[usize::try_from(draw.below(HOMES.len() as u64)).unwrap()];
        Self { home, boots, has_survivors, has_stale_cache }
    }
}
