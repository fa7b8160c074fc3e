//! A model of Linux's file names, descriptors and memory mappings. It knows nothing of how raftbox implements them.
//!
//! `run.rs` gives the [`Model`] each call of a test case, with the [`Outcome`] that it had on raftbox's disk. The model
//! records each [`Promise`] of Linux that an outcome breaks, and each [`Loss`] that a crash causes. `file.rs` models
//! the content of one file.
//!
//! - A sync of a folder saves its names.
//! - All descriptors and mappings of a file show the same bytes.
//! - If the disk fails a sync, each description of the file that is open then gets `EIO` once. A mapping shares the
//!   description of its descriptor.
//! - A file frees its space when its last name, descriptor and mapping are gone.

use super::case::{BYTES, Call, DESCRIPTORS, DISK, FILES, Flag, MAPPINGS, PATHS};
use super::file::{File, History, Seen, When};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};

/// The errors of WASI.
const EIO: u64 = 5;
const ENOENT: u64 = 2;

const ALL_PAGES: Range<u64> = 0..u64::MAX;

/// A kind of guarantee. Each variant but `Result` says that this part of the file system has a value that Linux allows.
/// `Rights` is the mode of a file, and `Room` is the free space of the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Promise {
    /// A call succeeds, or fails with the right error.
    Result,
    Name,
    Size,
    Data,
    Time,
    Rights,
    Room,
}

/// A kind of change that a crash may lose. The test demands that each kind is lost in some case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Loss {
    /// The directory entry of a file that was synced itself.
    NameOfSyncedFile,
    Removal,
    Rights,
    Truncation,
    Write,
    /// A write through a memory mapping.
    Store,
    AfterFailedSync,
    /// A write to a page outside the range of a later `msync`.
    BesideMappedSync,
    /// A write to a page that a later write with `O_DSYNC` or `O_SYNC` does not touch.
    BesideSyncedWrite,
}

impl Loss {
    pub(super) const ALL: [Self; 9] = [
        Self::NameOfSyncedFile,
        Self::Removal,
        Self::Rights,
        Self::Truncation,
        Self::Write,
        Self::Store,
        Self::AfterFailedSync,
        Self::BesideMappedSync,
        Self::BesideSyncedWrite,
    ];
}

#[derive(Debug, Default)]
pub(super) struct Findings {
    /// Each broken promise, with a description of its first violation.
    pub(super) broken: BTreeMap<Promise, String>,
    pub(super) losses: BTreeSet<Loss>,
}

/// The outcome of a call.
pub(super) struct Outcome {
    /// The values that the call read. For `Call::Look` they are the size, the time, the mode and the observed bytes.
    pub(super) values: Vec<u64>,
    pub(super) errno: u64,
    /// The wall-clock time after the call, in nanoseconds.
    pub(super) date: u64,
    /// Whether the disk has failed a sync during the call.
    pub(super) disk_fails: bool,
}

impl Outcome {
    /// Returns the file that a `Call::Look` has found, if any. The paths from `FILES` on are folders, whose size does
    /// not count.
    fn seen(&self, path: usize) -> Option<Seen> {
        let (&[size, time, rights], bytes) = self.values.split_first_chunk().unwrap();
        let size = if path < FILES { size } else { 0 };
        (self.errno == 0).then(|| Seen { size, time, rights, bytes: bytes.try_into().unwrap() })
    }
}

/// An open file description.
struct Description {
    file: usize,
    flag: Flag,
    /// The number of the file's failed syncs that it has reported already, or that happened before it was opened.
    errors: u32,
}

#[derive(Default)]
pub(super) struct Model {
    /// For each path, the index of its file in `files`.
    names: Vec<History<Option<usize>>>,
    files: Vec<File>,
    descriptions: Vec<Description>,
    /// For each descriptor and each mapping, its index in `descriptions`.
    descriptors: [Option<usize>; DESCRIPTORS],
    mappings: [Option<usize>; MAPPINGS],
    date: u64,
    /// The seed, boot and call that are being checked, for messages.
    pub(super) place: String,
    pub(super) findings: Findings,
}

impl Model {
    fn demand(&mut self, promise: Promise, is_kept: bool, what: &dyn std::fmt::Debug) {
        if !is_kept {
            self.findings.broken.entry(promise).or_insert_with(|| format!("{}: {what:?}", self.place));
        }
    }

    /// Resets the model to the files that the program has seen. Each boot begins with one `Call::Look` for each path,
    /// and `looks` begins with their outcomes.
    pub(super) fn begin(&mut self, looks: &[Outcome]) {
        let names = std::mem::take(&mut self.names);
        let files = std::mem::take(&mut self.files);
        for (path, look) in looks[..PATHS.len()].iter().enumerate() {
            let before = names.get(path).into_iter().flat_map(|name| name.possible(When::AfterCrash)).flatten();
            let before = Vec::from_iter(before.map(|file| &files[*file]));
            let file = look.seen(path).map(|seen| self.add(File::new(seen, seen.time..=seen.time, &before)));
            self.names.push(History::new(file));
        }
        (self.descriptors, self.mappings) = Default::default();
    }

    /// Checks the files that the first calls after a crash have seen, and goes on with them.
    pub(super) fn crash(&mut self, looks: &[Outcome]) {
        for file in &mut self.files {
            file.time_passes(self.date..=looks[0].date);
        }

        for (path, look) in looks[..PATHS.len()].iter().enumerate() {
            let seen = look.seen(path);
            let name = &self.names[path];

            // The path may lead to any file that it has named since its last sync. Compare with the one that fits best.
            let broken = |file: &Option<usize>| match (file, &seen) {
                (Some(file), Some(seen)) => Some(self.files[*file].broken(seen, When::AfterCrash)),
                (None, None) => Some(Vec::new()),
                _ => None,
            };
            let fewest_broken = name.possible(When::AfterCrash).iter().filter_map(broken).min_by_key(Vec::len);

            // A loss can only be classified if the path has named no other file.
            let is_certain = name.possible(When::AfterCrash).iter().flatten().all(|file| Some(*file) == *name.now());
            match (name.now().map(|file| &self.files[file]), seen) {
                (Some(file), None) if file.is_synced => self.findings.losses.extend([Loss::NameOfSyncedFile]),
                (None, Some(_)) => self.findings.losses.extend([Loss::Removal]),
                (Some(file), Some(seen)) if is_certain => self.findings.losses.extend(file.losses(&seen)),
                _ => {}
            }

            for promise in fewest_broken.unwrap_or(vec![Promise::Name]) {
                self.demand(promise, false, &(PATHS[path], seen));
            }
        }
        self.begin(looks);
    }

    /// The end of a program loses nothing.
    pub(super) fn kill(&mut self, has_stale_cache: bool) {
        if !has_stale_cache {
            for file in &mut self.files {
                file.make_dirty();
            }
        }
        (self.descriptors, self.mappings) = Default::default();
    }

    fn add(&mut self, file: File) -> usize {
        self.files.push(file);
        self.files.len() - 1
    }

    fn set_name(&mut self, path: usize, file: Option<usize>, now: &RangeInclusive<u64>) {
        self.names[path].set(file);
        let folder = self.names[FILES + path / 2].now().unwrap();
        self.files[folder].time.set(now.clone());
    }

    fn file(&mut self, description: Option<usize>) -> &mut File {
        &mut self.files[self.descriptions[description.unwrap()].file]
    }

    /// Syncs some pages through a description. Returns the expected errno. If a crash then loses a write outside these
    /// pages, that counts as the loss `outside`.
    fn sync(&mut self, description: Option<usize>, pages: &Range<u64>, outside: Loss, disk_fails: bool) -> u64 {
        let description = &mut self.descriptions[description.unwrap()];
        let file = &mut self.files[description.file];
        if disk_fails {
            file.fail();
        } else {
            file.sync(pages, outside);
        }
        let has_new_error = description.errors < file.errors;
        description.errors = file.errors;
        if has_new_error { EIO } else { 0 }
    }

    fn sync_inode(&mut self, description: Option<usize>, errno: u64) -> u64 {
        if errno == 0 {
            self.file(description).sync_inode();
        }
        errno
    }

    /// Checks the outcome of a call, and follows its effect.
    pub(super) fn apply(&mut self, call: &Call, outcome: &Outcome) {
        let now = std::mem::replace(&mut self.date, outcome.date)..=outcome.date;
        for file in &mut self.files {
            file.time_passes(now.clone());
        }
        let errno = self.on_file(call, now.clone(), outcome).unwrap_or_else(|| self.on_path(call, &now, outcome));
        self.demand(Promise::Result, errno == outcome.errno, &outcome.errno);
    }

    /// Applies a call on a descriptor or a mapping, and returns its expected errno. Returns `None` for other calls.
    fn on_file(&mut self, call: &Call, now: RangeInclusive<u64>, outcome: &Outcome) -> Option<u64> {
        let descriptors = self.descriptors;
        let mappings = self.mappings;
        let disk_fails = outcome.disk_fails;
        match *call {
            Call::Close(fd) => self.descriptors[fd] = None,
            Call::Write(fd, byte, len, letter) => {
                let flag = self.descriptions[descriptors[fd]?].flag;
                let file = self.file(descriptors[fd]);
                let offset = if flag == Flag::Append { file.size } else { BYTES[byte] };
                let pages = file.write(offset..offset + len, letter.into(), Loss::Write);
                file.time.set(now);
                if matches!(flag, Flag::DataSync | Flag::Sync) {
                    let errno = self.sync(descriptors[fd], &pages, Loss::BesideSyncedWrite, disk_fails);
                    return Some(if flag == Flag::Sync { self.sync_inode(descriptors[fd], errno) } else { errno });
                }
            }
            Call::Truncate(fd, len) => {
                self.file(descriptors[fd]).truncate(len);
                self.file(descriptors[fd]).time.set(now);
            }
            Call::Allocate(fd) => self.file(descriptors[fd]).allocate(now),
            Call::SetTime(fd, time) => self.file(descriptors[fd]).time.set(time..=time),
            Call::Sync(fd) => {
                let errno = self.sync(descriptors[fd], &ALL_PAGES, Loss::Write, disk_fails);
                return Some(self.sync_inode(descriptors[fd], errno));
            }
            Call::DataSync(fd) => return Some(self.sync(descriptors[fd], &ALL_PAGES, Loss::Write, disk_fails)),
            Call::Map(fd, mapping, _) => self.mappings[mapping] = descriptors[fd],
            Call::Store(mapping, byte, letter) => {
                let file = self.file(mappings[mapping]);
                file.write(BYTES[byte]..BYTES[byte] + 1, letter.map_or(file.byte(byte), u64::from), Loss::Store);
                file.time_passes(now);
            }
            Call::Load(mapping, byte) => {
                let is_right = outcome.values == [self.file(mappings[mapping]).byte(byte)];
                self.demand(Promise::Data, is_right, &outcome.values);
            }
            Call::SyncMapped(mapping, ref pages) => {
                return Some(self.sync(mappings[mapping], pages, Loss::BesideMappedSync, disk_fails));
            }
            Call::Unmap(mapping) => self.mappings[mapping] = None,
            _ => return None,
        }
        Some(0)
    }

    /// Applies any other call, and returns its expected errno.
    fn on_path(&mut self, call: &Call, now: &RangeInclusive<u64>, outcome: &Outcome) -> u64 {
        let names = Vec::from_iter(self.names.iter().map(|name| *name.now()));
        let file_at = |path: usize| names[path];
        match *call {
            Call::Chmod(path, _) | Call::Rename(path, _) | Call::Remove(path) | Call::Look(path)
                if file_at(path).is_none() =>
            {
                return ENOENT;
            }
            Call::Open(fd, path, flag, rights) => {
                let file = file_at(path).unwrap_or_else(|| {
                    let file = self.add(File::new(Seen { rights, ..Seen::default() }, now.clone(), &[]));
                    self.set_name(path, Some(file), now);
                    file
                });
                if flag == Flag::Truncate {
                    self.files[file].truncate(0);
                    self.files[file].time.set(now.clone());
                }
                self.descriptors[fd] = Some(self.descriptions.len());
                self.descriptions.push(Description { file, flag, errors: self.files[file].errors });
            }
            Call::Chmod(path, rights) => self.files[file_at(path).unwrap()].rights.set(rights),
            Call::Rename(from, to) if from != to => {
                self.set_name(to, file_at(from), now);
                self.set_name(from, None, now);
            }
            Call::Remove(path) => self.set_name(path, None, now),
            Call::SyncFolder(_) if outcome.disk_fails => return EIO,
            Call::SyncFolder(path) => {
                self.files[file_at(path).unwrap()].sync_inode();
                // Each folder has two files.
                self.names[2 * (path - FILES)..][..2].iter_mut().for_each(History::save);
            }
            Call::Look(path) => {
                let file = file_at(path).unwrap();
                let seen = outcome.seen(path);
                for promise in seen.map(|seen| self.files[file].broken(&seen, When::Running)).unwrap_or_default() {
                    self.demand(promise, false, &seen);
                }
            }
            Call::Room => self.check_room(DISK - outcome.values[0]),
            _ => {}
        }
        0
    }

    fn check_room(&mut self, used: u64) {
        let open = self.descriptors.iter().chain(&self.mappings).flatten().map(|open| self.descriptions[*open].file);
        let alive = BTreeSet::from_iter(self.names.iter().filter_map(|name| *name.now()).chain(open));
        let (least, most): (Vec<u64>, Vec<u64>) = alive.into_iter().map(|file| self.files[file].space_bounds()).unzip();
        let allowed = least.iter().sum::<u64>()..=most.iter().sum();
        self.demand(Promise::Room, allowed.contains(&used), &(used, &allowed));
    }
}
