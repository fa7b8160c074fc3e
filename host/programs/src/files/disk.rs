//! Reads the user's real files for a program, and can record those reads. This is not the simulated disk of a cluster.
//!
//! A program sees the real folders that are mounted into its file system. `load` asks a [`Disk`] three questions
//! about them: what is at a path, which names a folder has, and which bytes a file has. A disk has three modes:
//!
//! | created by | answers come from | use |
//! |---|---|---|
//! | `Disk::default` | the real file system | an ordinary run |
//! | [`Disk::recorder`] | the same, and go into a [`Recording`] | saving a run |
//! | [`Disk::replay`] | a recording | repeating a saved run on any machine |
//!
//! A disk can [withhold](Disk::withholding) some entries of its folders. A recording then has only their names.
//!
//! The clones of a disk share their recording, and their list of used paths.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::{fmt, fs, io};

/// A folder, a file or a symbolic link in the real file system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Entry {
    /// The text of the symbolic link, if it is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) link: Option<String>,
    pub(super) is_folder: bool,
    /// The size of the file, in bytes.
    pub(super) size: u64,
}

/// All answers of the real file system during a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Recording {
    entries: BTreeMap<PathBuf, Option<Entry>>,
    /// The sorted names in each folder.
    folders: BTreeMap<PathBuf, Vec<String>>,
    /// The sorted names that each folder has too, and that programs do not see.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    withheld: BTreeMap<PathBuf, Vec<String>>,
    /// The contents of the files that were read.
    #[serde(skip)]
    pub files: BTreeMap<PathBuf, Vec<u8>>,
}

impl Recording {
    /// Returns the paths that it has answers for.
    #[must_use]
    pub fn questions(&self) -> Questions {
        Questions([
            self.entries.keys().cloned().collect(),
            self.folders.keys().cloned().collect(),
            self.files.keys().cloned().collect(),
        ])
    }

    /// Returns a hash of all answers.
    #[must_use]
    pub fn hash(&self) -> u64 {
        let files = Vec::from_iter(self.files.iter().map(|(path, bytes)| (path, xxhash_rust::xxh3::xxh3_128(bytes))));
        xxhash_rust::xxh3::xxh3_64(format!("{:?}", (&self.entries, &self.folders, &self.withheld, files)).as_bytes())
    }
}

/// The paths that programs have looked up, those that they have listed, and those that they have read.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Questions([Vec<PathBuf>; 3]);

/// Whether the entry of a real folder with this name is withheld.
type IsWithheld = dyn Fn(&Path, &str) -> io::Result<bool> + Send + Sync;

#[derive(Clone)]
struct Filter(Arc<IsWithheld>);

impl fmt::Debug for Filter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Filter")
    }
}

/// The source of the files that programs see: the real file system, or a recording.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    /// The recording that has all answers, so that nothing reaches the real file system.
    source: Option<Arc<Recording>>,
    /// Selects the real files that programs do not see. A recording has its own list of them.
    filter: Option<Filter>,
    /// Whether the entries that the filter selects count as missing, so that nobody learns their names.
    drops_withheld: bool,
    /// The answers so far, if the disk records them.
    answers: Option<Arc<Mutex<Recording>>>,
    /// The files that were read, and the folders that were listed.
    used: Arc<Mutex<BTreeSet<PathBuf>>>,
    /// The first error of the real file system.
    error: Arc<OnceLock<String>>,
}

impl Disk {
    /// Checks that no read has failed. An unreadable file or folder looks empty to the program, so the result of such a
    /// run is invalid.
    ///
    /// # Errors
    /// The first such path, with the reason.
    pub fn check(&self) -> Result<(), String> {
        match self.error.get() {
            Some(error) => Err(error.clone()),
            None => Ok(()),
        }
    }

    /// Returns the paths of the files that a recorder has read.
    #[must_use]
    pub fn files_read(&self) -> Vec<PathBuf> {
        let Some(answers) = &self.answers else { return Vec::new() };
        lock(answers).files.keys().cloned().collect()
    }

    /// Returns a disk with the same files, which records its answers.
    #[must_use]
    pub fn recorder(&self) -> Self {
        Self { answers: Some(Arc::default()), ..self.with_same_files() }
    }

    /// Returns a disk whose folders lack each name that `is_withheld` selects. A mount of such a path still works.
    #[must_use]
    pub fn withholding(&self, is_withheld: impl Fn(&Path, &str) -> io::Result<bool> + Send + Sync + 'static) -> Self {
        Self { filter: Some(Filter(Arc::new(is_withheld))), ..self.with_same_files() }
    }

    /// Returns a disk as it would be if the real folders lacked each name that `is_missing` selects.
    #[must_use]
    pub fn without(&self, is_missing: impl Fn(&Path, &str) -> bool + Send + Sync + 'static) -> Self {
        Self { drops_withheld: true, ..self.withholding(move |folder, name| Ok(is_missing(folder, name))) }
    }

    /// Returns a disk that shares no answers, uses or errors with this one.
    fn with_same_files(&self) -> Self {
        Self {
            source: self.source.clone(),
            filter: self.filter.clone(),
            drops_withheld: self.drops_withheld,
            ..Self::default()
        }
    }

    /// Returns its present answers to some questions.
    #[must_use]
    pub fn answers_to(&self, Questions([entries, folders, files]): &Questions) -> Recording {
        let recorder = self.recorder();
        for path in entries {
            recorder.entry(path);
        }
        for path in folders {
            recorder.names(path);
            recorder.withheld_names(path);
        }
        for path in files {
            recorder.read(path);
        }
        recorder.take_recording()
    }

    /// Creates a disk from a recording.
    #[must_use]
    pub fn replay(recording: Recording) -> Self {
        Self { source: Some(Arc::new(recording)), ..Self::default() }
    }

    /// Takes the recorded answers out of the disk.
    #[must_use]
    pub fn take_recording(&self) -> Recording {
        let Some(answers) = &self.answers else { return Recording::default() };
        let mut recording = std::mem::take(&mut *lock(answers));
        recording.withheld.retain(|_, names| !names.is_empty());
        recording
    }

    /// Asks for everything at and below a path, so that a recorder has all that a program can read there. The folders
    /// of Git and those that call themselves caches, such as cargo's `target`, stay empty.
    ///
    /// # Errors
    /// The file that no longer fits into `budget_bytes`.
    pub fn visit(&self, path: &Path, budget_bytes: &mut u64) -> Result<(), PathBuf> {
        let Some(entry) = self.entry(path) else { return Ok(()) };
        if !entry.is_folder {
            // Mounts can overlap.
            let is_recorded = self.answers.as_ref().is_some_and(|answers| lock(answers).files.contains_key(path));
            if !is_recorded {
                *budget_bytes = budget_bytes.checked_sub(entry.size).ok_or(path)?;
                self.read(path);
            }
        } else if !path.ends_with(".git") && self.entry(&path.join("CACHEDIR.TAG")).is_none() {
            self.withheld_names(path);
            for path in self.names(path).iter().map(|name| path.join(name)) {
                // A program follows links by itself, among the files that it sees.
                if self.entry(&path).is_some_and(|entry| entry.link.is_none()) {
                    self.visit(&path, budget_bytes)?;
                }
            }
        }
        Ok(())
    }

    pub(super) fn note_use(&self, path: &Path) {
        lock(&self.used).insert(path.to_owned());
    }

    /// Returns the files and folders that programs have read since the last call.
    #[must_use]
    pub fn take_used(&self) -> BTreeSet<PathBuf> {
        std::mem::take(&mut lock(&self.used))
    }

    /// Returns the bytes of a file, or the names and links in a folder. `take_used` does not list this read.
    #[must_use]
    pub fn content(&self, path: &Path) -> Vec<u8> {
        let disk = self.with_same_files();
        let with_link = |name: String| match disk.entry(&path.join(&name)).and_then(|entry| entry.link) {
            Some(target) => format!("{name}\0{target}"),
            None => name,
        };

        // For a folder, the read gives no bytes. For a file, the listing has no names.
        let mut content = disk.read(path);
        let mut names: Vec<String> = disk.names(path).into_iter().map(with_link).collect();
        names.extend(disk.withheld_names(path).iter().map(|name| format!("\0{name}")));
        content.extend(names.join("/").into_bytes());
        content
    }

    /// Answers one kind of question, and records the answer if this disk is a recorder.
    ///
    /// `table` and `table_mut` select the answers of that kind in a recording. `read_real` asks the real file system.
    fn answer<T: Clone + Default>(
        &self,
        path: &Path,
        table: fn(&Recording) -> &BTreeMap<PathBuf, T>,
        table_mut: fn(&mut Recording) -> &mut BTreeMap<PathBuf, T>,
        read_real: impl Fn(&Path) -> io::Result<T>,
    ) -> T {
        let find_answer = || match &self.source {
            Some(recording) => table(recording).get(path).cloned().unwrap_or_default(),
            None => read_real(&real_path(path)).unwrap_or_else(|error| {
                if error.kind() != io::ErrorKind::NotFound {
                    self.error.get_or_init(|| format!("cannot read {} for the program: {error}", path.display()));
                }
                T::default()
            }),
        };

        // A recorder repeats its first answer, even if the real file changes during the run.
        let Some(answers) = &self.answers else { return find_answer() };
        table_mut(&mut lock(answers)).entry(path.to_owned()).or_insert_with(find_answer).clone()
    }

    /// Returns what is at a path. Devices and sockets are left out.
    pub(super) fn entry(&self, path: &Path) -> Option<Entry> {
        self.answer(path, |all| &all.entries, |all| &mut all.entries, |path| Ok(read_entry(path)))
    }

    /// Returns the names in a folder, in order.
    pub(super) fn names(&self, folder: &Path) -> Vec<String> {
        self.note_use(folder);
        self.answer(folder, |all| &all.folders, |all| &mut all.folders, |folder| Ok(self.split_names(folder)?.visible))
    }

    /// Returns the names that a folder has too, and that programs do not see.
    pub(super) fn withheld_names(&self, folder: &Path) -> Vec<String> {
        if (self.filter.is_none() || self.drops_withheld) && self.source.is_none() {
            return Vec::new();
        }
        self.answer(
            folder,
            |all| &all.withheld,
            |all| &mut all.withheld,
            |folder| Ok(self.split_names(folder)?.withheld),
        )
    }

    /// Reads the names in a real folder, and applies the filter.
    fn split_names(&self, folder: &Path) -> io::Result<Names> {
        let mut names = Names::default();
        for name in read_names(folder)? {
            match &self.filter {
                Some(Filter(is_withheld)) if is_withheld(folder, &name)? => names.withheld.push(name),
                _ => names.visible.push(name),
            }
        }
        Ok(names)
    }

    /// Returns the bytes of a file.
    pub fn read(&self, file: &Path) -> Vec<u8> {
        self.note_use(file);
        self.answer(file, |all| &all.files, |all| &mut all.files, |file| fs::read(file))
    }
}

/// The names in a real folder.
#[derive(Default)]
struct Names {
    visible: Vec<String>,
    withheld: Vec<String>,
}

/// Returns the real path for one that a program sees. Programs see U+FFFD in place of the bytes of a name that are no
/// UTF-8.
fn real_path(path: &Path) -> PathBuf {
    if path.to_string_lossy().contains(char::REPLACEMENT_CHARACTER)
        && let Some(original) = find_by_lossy_name(path)
    {
        return original;
    }
    path.to_owned()
}

fn find_by_lossy_name(path: &Path) -> Option<PathBuf> {
    let folder = real_path(path.parent()?);
    let name = path.file_name()?.to_str()?;
    let mut entries = fs::read_dir(folder).ok()?.flatten();
    Some(entries.find(|entry| entry.file_name().to_string_lossy() == name)?.path())
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn read_entry(path: &Path) -> Option<Entry> {
    let metadata = fs::symlink_metadata(path).ok()?;
    if metadata.is_symlink() {
        let link = fs::read_link(path).ok()?.to_string_lossy().into_owned();
        let target = fs::metadata(path).ok();
        let (is_folder, size) = target.map(|target| (target.is_dir(), target.len())).unwrap_or_default();
        return Some(Entry { link: Some(link), is_folder, size });
    }
    let is_known = metadata.is_dir() || metadata.is_file();
    is_known.then(|| Entry { link: None, is_folder: metadata.is_dir(), size: metadata.len() })
}

fn read_names(folder: &Path) -> io::Result<Vec<String>> {
    let entries = fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>()?.into_iter();
    let mut names: Vec<String> = entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_answers_change_with_each_file_that_was_asked_for() {
        let (folder, disk) = (tempfile::tempdir().unwrap(), Disk::default().recorder());
        let path = |name| folder.path().join(name);
        fs::write(path("read"), "a").unwrap();
        assert!(disk.read(&path("read")) == b"a" && disk.entry(&path("missing")).is_none());
        let first = disk.take_recording();
        let is_same_with = |name, text| {
            fs::write(path(name), text).unwrap();
            Disk::default().answers_to(&first.questions()).hash() == first.hash()
        };
        // Each change writes a text to a file. Nobody has asked for `other`, and the third change undoes the second.
        let changes = [("other", ""), ("read", "b"), ("read", "a"), ("missing", "")];
        assert_eq!(changes.map(|(name, text)| is_same_with(name, text)), [true, false, true, false]);
    }

    #[test]
    fn a_path_that_cannot_be_read_is_an_error() {
        let (disk, folder) = (Disk::default(), Path::new(env!("CARGO_MANIFEST_DIR")));
        assert!(!disk.names(folder).is_empty() && disk.read(&folder.join("missing")).is_empty());
        assert_eq!(disk.check(), Ok(()));
        disk.read(folder);
        assert!(disk.check().unwrap_err().starts_with("cannot read "));
    }
}
