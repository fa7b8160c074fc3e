//! Reads the user's real file system for programs, and can record each answer. A saved run uses that recording instead of the files.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::{fs, io};

/// A folder, a file or a symbolic link of the machine.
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

/// All answers of the machine during a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Recording {
    entries: BTreeMap<PathBuf, Option<Entry>>,
    /// The sorted names in each folder.
    folders: BTreeMap<PathBuf, Vec<String>>,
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
        xxhash_rust::xxh3::xxh3_64(format!("{:?}", (&self.entries, &self.folders, files)).as_bytes())
    }
}

/// The paths that programs have looked up, those that they have listed, and those that they have read.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Questions([Vec<PathBuf>; 3]);

/// The source of the files that programs see: the machine, or a recording.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    /// The recording that has all answers, so that nothing reaches the machine.
    source: Option<Arc<Recording>>,
    /// The answers so far, if the disk records them.
    answers: Option<Arc<Mutex<Recording>>>,
    /// The files that were read, and the folders that were listed.
    used: Arc<Mutex<BTreeSet<PathBuf>>>,
    /// The first error of the machine.
    error: Arc<OnceLock<String>>,
}

impl Disk {
    /// Checks that no read has failed. A file or folder that cannot be read looks empty, so a run that has met one has no result.
    ///
    /// # Errors
    /// The first such path, with the reason.
    pub fn check(&self) -> Result<(), String> {
        self.error.get().cloned().map_or(Ok(()), Err)
    }

    /// Returns the paths of the files that a recorder has read.
    #[must_use]
    pub fn files_read(&self) -> Vec<PathBuf> {
        let paths = |answers: &Arc<Mutex<Recording>>| {
            answers.lock().unwrap_or_else(PoisonError::into_inner).files.keys().cloned().collect()
        };
        self.answers.as_ref().map(paths).unwrap_or_default()
    }

    /// Returns a disk with the same files, which records its answers.
    #[must_use]
    pub fn recorder(&self) -> Self {
        Self { source: self.source.clone(), answers: Some(Arc::default()), ..Self::default() }
    }

    /// Returns its present answers to some questions.
    #[must_use]
    pub fn answers_to(&self, Questions([entries, folders, files]): &Questions) -> Recording {
        let recorder = self.recorder();
        entries.iter().for_each(|path| drop(recorder.entry(path)));
        folders.iter().for_each(|path| drop(recorder.names(path)));
        files.iter().for_each(|path| drop(recorder.read(path)));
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
        let take = |answers: &Arc<Mutex<Recording>>| {
            std::mem::take(&mut *answers.lock().unwrap_or_else(PoisonError::into_inner))
        };
        self.answers.as_ref().map(take).unwrap_or_default()
    }

    /// Asks for everything at and below a path, so that a recorder has all that a program can read there. The folders of Git and
    /// those that call themselves caches, such as cargo's `target`, stay empty.
    ///
    /// # Errors
    /// The file that no longer fits into `room`, which is a number of bytes.
    pub fn visit(&self, path: &Path, room: &mut u64) -> Result<(), PathBuf> {
        let Some(entry) = self.entry(path) else { return Ok(()) };
        if !entry.is_folder {
            *room = room.checked_sub(entry.size).ok_or(path)?;
            self.read(path);
        } else if !path.ends_with(".git") && self.entry(&path.join("CACHEDIR.TAG")).is_none() {
            for path in self.names(path).iter().map(|name| path.join(name)) {
                // A program follows links by itself, among the files that it sees.
                if self.entry(&path).is_some_and(|entry| entry.link.is_none()) {
                    self.visit(&path, room)?;
                }
            }
        }
        Ok(())
    }

    pub(super) fn note(&self, path: &Path) {
        self.used.lock().unwrap_or_else(PoisonError::into_inner).insert(path.to_owned());
    }

    /// Returns the files and folders that programs have read since the last call.
    #[must_use]
    pub fn take_used(&self) -> BTreeSet<PathBuf> {
        std::mem::take(&mut self.used.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Returns the bytes of a file, or the names and links in a folder. `take_used` does not list this read.
    #[must_use]
    pub fn content(&self, path: &Path) -> Vec<u8> {
        let disk = Self { source: self.source.clone(), ..Self::default() };
        let with_link = |name: String| match disk.entry(&path.join(&name)).and_then(|entry| entry.link) {
            Some(target) => format!("{name}\0{target}"),
            None => name,
        };
        [disk.read(path), Vec::from_iter(disk.names(path).into_iter().map(with_link)).join("/").into_bytes()].concat()
    }

    fn answer<T: Clone + Default>(
        &self,
        path: &Path,
        known: fn(&Recording) -> &BTreeMap<PathBuf, T>,
        part: fn(&mut Recording) -> &mut BTreeMap<PathBuf, T>,
        ask: fn(&Path) -> io::Result<T>,
    ) -> T {
        let asked = || match &self.source {
            Some(source) => known(source).get(path).cloned().unwrap_or_default(),
            None => ask(&real(path)).unwrap_or_else(|error| {
                if error.kind() != io::ErrorKind::NotFound {
                    self.error.get_or_init(|| format!("cannot read {} for the program: {error}", path.display()));
                }
                T::default()
            }),
        };
        let Some(answers) = &self.answers else { return asked() };
        let mut answers = answers.lock().unwrap_or_else(PoisonError::into_inner);
        part(&mut answers).entry(path.to_owned()).or_insert_with(asked).clone()
    }

    /// Returns what is at a path. Devices and sockets are left out.
    pub(super) fn entry(&self, path: &Path) -> Option<Entry> {
        self.answer(path, |all| &all.entries, |all| &mut all.entries, |path| Ok(entry(path)))
    }

    /// Returns the names in a folder, in order.
    pub(super) fn names(&self, folder: &Path) -> Vec<String> {
        self.note(folder);
        self.answer(folder, |all| &all.folders, |all| &mut all.folders, names)
    }

    /// Returns the bytes of a file.
    pub fn read(&self, file: &Path) -> Vec<u8> {
        self.note(file);
        self.answer(file, |all| &all.files, |all| &mut all.files, |file| fs::read(file))
    }
}

/// Returns the path on the machine. Programs see U+FFFD in place of the bytes of a name that are no UTF-8.
fn real(path: &Path) -> PathBuf {
    let original = || {
        let (folder, name) = (real(path.parent()?), path.file_name()?.to_str()?);
        Some(fs::read_dir(folder).ok()?.flatten().find(|entry| entry.file_name().to_string_lossy() == name)?.path())
    };
    path.to_string_lossy().contains('\u{fffd}').then(original).flatten().unwrap_or_else(|| path.to_owned())
}

fn entry(path: &Path) -> Option<Entry> {
    let about = fs::symlink_metadata(path).ok()?;
    if about.is_symlink() {
        let link = fs::read_link(path).ok()?.to_string_lossy().into_owned();
        let target = fs::metadata(path).ok();
        let (is_folder, size) = target.map(|target| (target.is_dir(), target.len())).unwrap_or_default();
        return Some(Entry { link: Some(link), is_folder, size });
    }
    let is_known = about.is_dir() || about.is_file();
    is_known.then(|| Entry { link: None, is_folder: about.is_dir(), size: about.len() })
}

fn names(folder: &Path) -> io::Result<Vec<String>> {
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
