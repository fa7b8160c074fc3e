//! A self-check of the simulated disk: the paths and the data that it has promised to keep.
//!
//! The files of an ordinary server (a *program*) are on a disk with numbered files. One of them, the *journal* of
//! names, has a line for each change of a directory. [`Promises`] is a second, much simpler record of the same state.
//! Each start of the program (a *boot*) compares its files with this record, so raftbox notices its own losses before
//! it blames the program.
//!
//! | since the last boot | the disk must have |
//! |---|---|
//! | the program has exited, or was killed | all names and writes |
//! | the machine has crashed | the names and writes that successful syncs have covered |
//!
//! For the data of a file, the record has only a [`Witness`]: the least size, and the first bytes of the last write.
//!
//! ```text
//! action               true until a crash       true after any crash
//! write "abc" at 0     size ≥ 3, "abc" at 0     nothing
//! a sync succeeds      size ≥ 3, "abc" at 0     size ≥ 3, "abc" at 0
//! write "xyz" at 1     size ≥ 4, "xyz" at 1     size ≥ 3
//! ```

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::path::PathBuf;

/// The most bytes that a witness keeps of a write.
const SAMPLE_BYTES_MAX: usize = 32;

/// The thing that a path names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Named {
    /// The file with this number on the disk.
    File(u32),
    /// A folder, a symbolic link or a pipe.
    Other,
}

/// The effect of one line of the journal on the absolute paths.
#[derive(Clone, Debug)]
pub enum NameChange {
    /// A path begins to name a thing.
    Create(String, Named),
    /// The second path also names the file of the first one.
    Link(String, String),
    /// A path ends.
    Remove(String),
    /// The first path, and all below it, becomes the second one.
    Move(String, String),
    /// No path changes.
    None,
}

/// The start of a write.
#[derive(Clone, Copy, Debug, Default)]
struct Sample {
    offset: u64,
    len: usize,
    bytes: [u8; SAMPLE_BYTES_MAX],
}

/// Two facts about the content of a file. The default value is true of any file.
#[derive(Clone, Copy, Debug, Default)]
pub struct Witness {
    least_size: u64,
    sample: Sample,
}

impl Witness {
    /// Whether a file with this content agrees with the facts.
    #[must_use]
    pub fn agrees_with(&self, content: &[u8]) -> bool {
        let Sample { offset, len, bytes } = self.sample;
        let from_offset = usize::try_from(offset).ok().and_then(|offset| content.get(offset..)).unwrap_or_default();
        content.len() as u64 >= self.least_size && from_offset.starts_with(&bytes[..len])
    }

    /// Gives up the facts that a change of some bytes can make false. A truncation changes all bytes from its size on.
    fn weaken(&mut self, changed: &Range<u64>) {
        let Sample { offset, len, .. } = self.sample;
        if changed.start < offset + len as u64 && offset < changed.end {
            self.sample = Sample::default();
        }
        if changed.end == u64::MAX {
            self.least_size = self.least_size.min(changed.start);
        }
    }
}

#[derive(Clone, Debug, Default)]
struct FilePromises {
    /// Holds until a crash.
    written: Witness,
    /// The unanswered syncs, each with its id and the witness at its start.
    syncing: Vec<(u64, Witness)>,
    /// Holds after any crash.
    durable: Witness,
}

/// The record of one disk.
#[derive(Clone, Debug, Default)]
pub struct Promises {
    /// The paths after the first `durable_lines` lines of the journal. No crash can go back further.
    durable_names: BTreeMap<String, Named>,
    durable_lines: u64,
    /// The changes of the later lines, in order.
    pending_names: VecDeque<NameChange>,
    /// The number of lines that the last boot has surely written.
    written_lines: u64,
    /// The unanswered syncs that cover the journal, each with its id and the lines at its start.
    syncing_names: Vec<(u64, u64)>,
    /// The file of each unanswered sync, by the id of the sync.
    syncing_files: BTreeMap<u64, u32>,
    files: BTreeMap<u32, FilePromises>,

    /// Whether the unsynced changes of the last boot can be lost. The next boot resets it.
    pub has_crashed: bool,
    /// Whether a sync has failed or lied. A later one then need not save the earlier writes.
    pub(super) has_bad_sync: bool,
    /// Whether a fault has changed durable data, or has brought another machine's disk. Then nothing is promised.
    pub(super) is_void: bool,
    /// The mounts of the earlier boots.
    mounts: Option<Vec<(String, PathBuf)>>,
}

// The file system calls these while the program runs. A crash can interrupt any change, so `before_*` comes first.
impl Promises {
    /// Announces the next line of the journal.
    pub fn before_line(&mut self, change: NameChange) {
        if let NameChange::Create(_, Named::File(file)) = change {
            self.files.insert(file, FilePromises::default());
        }
        self.pending_names.push_back(change);
    }

    /// Confirms that the announced line is written.
    pub fn after_line(&mut self) {
        self.written_lines += 1;
    }

    /// Announces a change of some bytes of a file. For a truncation, the range goes from the new size to `u64::MAX`.
    pub fn before_change(&mut self, file: u32, changed: &Range<u64>) {
        let Some(promises) = self.files.get_mut(&file) else { return };
        promises.written.weaken(changed);
        promises.durable.weaken(changed);
        for (_, witness) in &mut promises.syncing {
            witness.weaken(changed);
        }
    }

    /// Confirms a write.
    pub fn after_write(&mut self, file: u32, offset: u64, bytes: &[u8]) {
        let Some(FilePromises { written, .. }) = self.files.get_mut(&file).filter(|_| !bytes.is_empty()) else {
            return;
        };
        let len = bytes.len().min(SAMPLE_BYTES_MAX);
        written.least_size = written.least_size.max(offset + bytes.len() as u64);
        written.sample.offset = offset;
        written.sample.len = len;
        written.sample.bytes[..len].copy_from_slice(&bytes[..len]);
    }

    /// Notes that a file has lost its last name and descriptor. Its unsynced data is gone.
    pub fn free(&mut self, file: u32) {
        if let Some(promises) = self.files.get_mut(&file) {
            promises.written = promises.durable;
            promises.syncing.clear();
        }
    }

    /// Notes the start of a sync, which covers all data of `file`, and perhaps the journal.
    pub fn start_sync(&mut self, sync_id: u64, file: Option<u32>, covers_names: bool) {
        if let Some(file) = file
            && let Some(promises) = self.files.get_mut(&file)
        {
            promises.syncing.push((sync_id, promises.written));
            self.syncing_files.insert(sync_id, file);
        }
        if covers_names {
            self.syncing_names.push((sync_id, self.written_lines));
        }
    }

    /// Notes the answer to a sync.
    pub fn finish_sync(&mut self, sync_id: u64) {
        let is_kept = !self.has_bad_sync;
        if let Some(promises) = self.syncing_files.remove(&sync_id).and_then(|file| self.files.get_mut(&file))
            && let Some((_, witness)) = promises.syncing.extract_if(.., |(id, _)| *id == sync_id).next()
            && is_kept
        {
            promises.durable = witness;
        }

        let covered = self.syncing_names.extract_if(.., |(id, _)| *id == sync_id).next();
        if let Some((_, lines)) = covered.filter(|_| is_kept) {
            let count = usize::try_from(lines - self.durable_lines).expect("they are in memory");
            for change in self.pending_names.drain(..count) {
                apply(&mut self.durable_names, &change);
            }
            self.durable_lines = lines;
        }
    }
}

// A boot calls these.
impl Promises {
    /// Whether a boot with these mounts must keep the promises. A change of the mounts can hide any file, so it voids
    /// all promises.
    pub fn apply_to(&mut self, mounts: &[(String, PathBuf)]) -> bool {
        self.is_void |= self.mounts.get_or_insert_with(|| mounts.to_vec()) != mounts;
        !self.is_void
    }

    /// Returns the least number of lines that the journal must have.
    #[must_use]
    pub fn least_lines(&self) -> u64 {
        if self.has_crashed { self.durable_lines } else { self.written_lines }
    }

    /// Begins a boot that has found `lines` lines, at least [`Self::least_lines`]. Returns each path that it must have,
    /// with the witness of its file.
    pub fn begin_boot(&mut self, lines: u64) -> Vec<(String, Named, Witness)> {
        let pending_count = usize::try_from(lines - self.durable_lines).expect("they are in memory");
        self.pending_names.truncate(pending_count);
        self.written_lines = lines;
        self.syncing_names.clear();
        self.syncing_files.clear();

        for promises in self.files.values_mut() {
            promises.syncing.clear();
            if self.has_crashed {
                promises.written = promises.durable;
            }
        }

        let mut names = self.durable_names.clone();
        for change in &self.pending_names {
            apply(&mut names, change);
        }
        let witness = |named| match named {
            Named::File(file) => self.files.get(&file).map(|promises| promises.written).unwrap_or_default(),
            Named::Other => Witness::default(),
        };
        names.into_iter().map(|(path, named)| (path, named, witness(named))).collect()
    }
}

/// Applies a change to the paths that the program has created. A change can also name a path that the machine provides,
/// which `names` lacks.
fn apply(names: &mut BTreeMap<String, Named>, change: &NameChange) {
    match change {
        NameChange::Create(path, named) => {
            names.insert(path.clone(), *named);
        }
        NameChange::Link(old, new) => {
            let named = names.get(old).copied();
            names.extend(named.map(|named| (new.clone(), named)));
        }
        NameChange::Remove(path) => {
            names.remove(path);
        }
        // A rename between two names of one file does nothing.
        NameChange::Move(old, new)
            if old == new
                || matches!(names.get(old), Some(named @ Named::File(_)) if names.get(new) == Some(named)) => {}
        NameChange::Move(old, new) => {
            // `0` follows `/` in the order of bytes, so this range has exactly the paths below `old`.
            let below = format!("{old}/")..format!("{old}0");
            let mut moved = Vec::from_iter(names.extract_if(below, |_, _| true));
            moved.extend(names.remove_entry(old));

            names.remove(new);
            for (path, named) in moved {
                names.insert(format!("{new}{}", &path[old.len()..]), named);
            }
        }
        NameChange::None => {}
    }
}
