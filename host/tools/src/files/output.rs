//! Checks and writes the files that a user asks for. All outputs of raftbox go through these functions.
//!
//! - raftbox replaces only a file that it wrote itself. It knows most kinds by their *mark*, the fixed bytes with which
//!   they start. The `check_` functions test that before a run, so that no long search ends with a file that it cannot
//!   save. Each writer repeats its check just before the write, because a file can appear during the search.
//! - A file appears whole or not at all. After a failed write, the old file is unchanged and nothing new is left.
//! - A replaced file keeps its mode. A new *private* file, which can hold the user's secrets, gets mode 600.
//!
//! In all functions, `flag` is the option or the command that named the file, for errors.

use super::{head, is_device};
use crate::error::{Error, wrong};
use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

/// The mode of a new file, before the umask.
const USUAL_MODE: u32 = 0o666;

/// The mode of a new private file.
const PRIVATE_MODE: u32 = 0o600;

/// Checks whether a file can be written. It must not exist, or must start with `mark`, as all files of this kind do.
pub fn check_new(flag: &str, file: &Path, mark: &str, what: &str) -> Result<(), Error> {
    check_replaceable(flag, file, |head| head.starts_with(mark.as_bytes()), what)
}

/// Does the same as [`check_new`] for a kind of text that has no mark of its own. `is_ours` gets all of it.
pub fn check_unedited(flag: &str, file: &Path, is_ours: fn(&str) -> bool, what: &str) -> Result<(), Error> {
    check_replaceable(flag, file, |_head| fs::read_to_string(file).is_ok_and(|text| is_ours(&text)), what)
}

/// Checks whether a file can be written. If it exists, `is_ours` gets its first bytes.
pub(super) fn check_replaceable(
    flag: &str,
    file: &Path,
    is_ours: impl Fn(&[u8]) -> bool,
    what: &str,
) -> Result<(), Error> {
    let refusal = |why: &str| Err(wrong(format!("{flag} {}: {why}", file.display())));
    let folder = folder_of(file);
    if !folder.is_dir() {
        return refusal(&format!("there is no folder {}; create it first", folder.display()));
    }
    if file.is_dir() {
        return refusal("this is a folder; give the name of a file in it");
    }
    if is_device(file) {
        return Ok(());
    }

    match head(file) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            refusal(&format!("cannot read the existing file: {error}"))
        }
        Err(_) if file.is_symlink() => refusal("this link leads to no file; remove it, or use another name"),
        // `mktemp` creates empty files.
        Ok(head) if !head.is_empty() && !is_ours(&head) => {
            refusal(&format!("this file exists, and is not a {what}; remove it, or use another name"))
        }
        _ => check_writable(flag, file, folder_of(&behind_links(file))),
    }
}

/// Checks whether [`create`] can write a file.
pub fn check_creatable(flag: &str, file: &Path) -> Result<(), Error> {
    if file.symlink_metadata().is_ok() {
        return Err(wrong(format!("{flag} {}: this file exists; remove it, or use another name", file.display())));
    }
    check_writable(flag, file, nearest_existing(folder_of(file)))
}

/// Checks whether files can be created in a folder, which need not exist yet.
pub fn check_folder(flag: &str, folder: &Path) -> Result<(), Error> {
    check_writable(flag, folder, nearest_existing(folder))
}

/// Creates a file in a folder, and removes it. The mode of the folder would not show a read-only file system.
fn check_writable(flag: &str, output: &Path, folder: &Path) -> Result<(), Error> {
    match temporary_file(folder, PRIVATE_MODE) {
        Ok(_) => Ok(()),
        Err(error) => Err(wrong(format!("{flag} {}: cannot write in {}: {error}", output.display(), folder.display()))),
    }
}

/// Writes or replaces a file, and returns the number of bytes.
pub fn write_new(flag: &str, file: &Path, bytes: &[u8]) -> Result<u64, Error> {
    replace(file, bytes, USUAL_MODE).map_err(|error| unwritten(flag, file, &error))
}

/// Does the same as [`write_new`] for a private file.
pub fn write_private(flag: &str, file: &Path, bytes: &[u8]) -> Result<u64, Error> {
    replace(file, bytes, PRIVATE_MODE).map_err(|error| unwritten(flag, file, &error))
}

/// Writes a temporary file and renames it, so other programs never read an incomplete file.
fn replace(file: &Path, bytes: &[u8], mode_if_new: u32) -> io::Result<u64> {
    let size = bytes.len() as u64;
    if is_device(file) {
        return fs::write(file, bytes).map(|()| size);
    }

    let file = behind_links(file);
    let old = fs::metadata(&file).ok();
    let mut temporary = temporary_file(folder_of(&file), if old.is_some() { PRIVATE_MODE } else { mode_if_new })?;
    temporary.as_file_mut().write_all(bytes)?;
    if let Some(old) = old {
        copy_access_rights(&old, temporary.as_file())?;
        // Otherwise a power failure could lose both contents.
        temporary.as_file().sync_data()?;
    }

    temporary.persist(file)?;
    Ok(size)
}

fn copy_access_rights(from: &Metadata, to: &File) -> io::Result<()> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt as _, fchown};
        // Each can be forbidden: only root can give a file away, and only a member can give it to a group.
        drop(fchown(to, None, Some(from.gid())));
        drop(fchown(to, Some(from.uid()), None));
    }
    to.set_permissions(from.permissions())
}

/// Creates a file that is removed when the result is dropped.
#[cfg_attr(not(unix), expect(unused_variables, reason = "only Unix has modes"))]
fn temporary_file(folder: &Path, mode: u32) -> io::Result<NamedTempFile> {
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, mode);
    options.write(true).create_new(true);

    tempfile::Builder::new().prefix(".raftbox.").suffix(".tmp").make_in(folder, |path| options.open(path))
}

/// New files and folders. They are removed when this is dropped, unless [`keep`](Self::keep) is called.
#[derive(Debug, Default)]
#[must_use]
pub struct Created {
    /// In the order of their creation.
    paths: Vec<PathBuf>,
}

impl Created {
    /// Creates a folder that does not exist yet, and those above it.
    pub fn folder(&mut self, folder: &Path) -> io::Result<()> {
        self.parents(folder)?;
        fs::create_dir(folder)?;
        self.paths.push(folder.to_owned());
        Ok(())
    }

    /// Creates a file that does not exist yet, and the folders above it.
    pub fn file(&mut self, file: &Path, bytes: &[u8]) -> io::Result<()> {
        self.parents(file)?;
        let mut temporary = temporary_file(folder_of(file), USUAL_MODE)?;
        temporary.as_file_mut().write_all(bytes)?;
        temporary.persist_noclobber(file)?;
        self.paths.push(file.to_owned());
        Ok(())
    }

    fn parents(&mut self, path: &Path) -> io::Result<()> {
        let parent = folder_of(path);
        if parent == path || parent.exists() {
            return Ok(());
        }
        // Another process can create the same folder at the same time.
        self.folder(parent).or_else(|error| if parent.is_dir() { Ok(()) } else { Err(error) })
    }

    /// Lets all files and folders stay.
    pub fn keep(mut self) {
        self.paths.clear();
    }
}

impl Drop for Created {
    fn drop(&mut self) {
        // A folder stays if somebody else has put a file into it.
        for path in self.paths.iter().rev() {
            drop(if path.is_dir() { fs::remove_dir(path) } else { fs::remove_file(path) });
        }
    }
}

/// Creates one file that does not exist yet, and the folders above it.
pub fn create(flag: &str, file: &Path, bytes: &[u8]) -> Result<Created, Error> {
    let mut created = Created::default();
    created.file(file, bytes).map_err(|error| unwritten(flag, file, &error))?;
    Ok(created)
}

/// The error for a file that cannot be written.
pub fn unwritten(flag: &str, file: &Path, error: &io::Error) -> Error {
    Error::File(format!("{flag} {}: cannot write this file: {error}", file.display()))
}

/// Returns the error of several results, if there is one. It names every file that could not be written.
pub fn all_written(results: impl IntoIterator<Item = Result<(), Error>>) -> Result<(), Error> {
    let mut unwritten = Vec::new();
    for result in results {
        match result {
            Err(Error::File(files)) => unwritten.push(files),
            other => other?,
        }
    }
    if unwritten.is_empty() { Ok(()) } else { Err(Error::File(unwritten.join("\n"))) }
}

/// Returns the folder of a file. That of a bare name is `.`.
#[must_use]
pub fn folder_of(file: &Path) -> &Path {
    file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Returns a path if it exists, and otherwise the last one above it that does.
fn nearest_existing(path: &Path) -> &Path {
    path.ancestors().find(|path| path.symlink_metadata().is_ok()).unwrap_or(Path::new("."))
}

/// Returns the file to which a symbolic link leads. The link is the user's, so a write must not replace it.
fn behind_links(file: &Path) -> PathBuf {
    file.canonicalize().ok().filter(|_| file.is_symlink()).unwrap_or_else(|| file.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names_in(folder: &Path) -> Vec<String> {
        let entries = fs::read_dir(folder).unwrap();
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
    }

    #[test]
    fn a_failed_write_leaves_nothing_behind() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        let too_long = "n".repeat(300);

        assert!(write_new("--out", &path(&too_long), b"text").is_err());
        assert!(create("keep", &path("a/b").join(&too_long), b"text").is_err());
        drop(create("keep", &path("a/b/c"), b"text").unwrap());
        assert!(names_in(folder.path()).is_empty());

        create("keep", &path("a/b/c"), b"first").unwrap().keep();
        assert!(create("keep", &path("a/b/c"), b"second").is_err());
        assert_eq!(fs::read_to_string(path("a/b/c")).unwrap(), "first");
        assert_eq!(names_in(&path("a/b")), ["c"]);
    }

    #[test]
    fn a_check_creates_nothing_and_finds_a_file_in_the_place_of_a_folder() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        fs::write(path("file"), "mine").unwrap();

        check_new("--out", &path("new"), "mark", "run file").unwrap();
        check_creatable("keep", &path("a/b/c")).unwrap();
        check_folder("--save-files", &path("a/b")).unwrap();
        assert!(check_creatable("keep", &path("file")).is_err());
        assert!(check_creatable("keep", &path("file/a/b")).is_err());
        assert!(check_folder("--save-files", &path("file")).is_err());
        assert_eq!(names_in(folder.path()), ["file"]);
    }

    #[test]
    #[cfg(unix)]
    fn a_symbolic_link_stays() {
        let folder = tempfile::tempdir().unwrap();
        let [link, file] = ["link", "file"].map(|name| folder.path().join(name));
        std::os::unix::fs::symlink("file", &link).unwrap();
        assert!(check_new("--out", &link, "mark", "run file").is_err());

        fs::write(&file, "mark 1").unwrap();
        check_new("--out", &link, "mark", "run file").unwrap();
        write_new("--out", &link, b"mark 2").unwrap();
        assert!(link.is_symlink());
        assert_eq!(fs::read_to_string(file).unwrap(), "mark 2");
    }
}
