//! Writes the files of `raftbox site` into a folder that may also have files of the user.
//!
//! The file `.raftbox-site` in the folder lists each file that raftbox wrote, with the SHA-256 of its content. The next
//! command replaces or removes only the files that still have that content:
//!
//! ```text
//! index.html 9f86d081...
//! lessons/votes.json 2c26b46b...
//! ```
//!
//! Earlier releases listed only the paths.

use crate::Error;
use raftbox_scenario::plan::sha256;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The name of the list.
const LIST: &str = ".raftbox-site";
/// The name of the command in errors.
const COMMAND: &str = "site";

/// Whether a path can belong to the page. It has only plain names, and none of them starts with a dot.
pub(crate) fn is_plain(path: &str) -> bool {
    let plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
    path.split('/').all(|name| !name.is_empty() && !name.starts_with('.') && name.chars().all(plain))
}

/// Writes files by their paths, and removes those of an earlier site that are no longer among them.
///
/// All checks come first, so a refusal changes nothing.
pub(super) fn write(folder: &Path, site: &BTreeMap<String, Vec<u8>>) -> Result<(), Error> {
    if folder.exists() && !folder.is_dir() {
        return Err(wrong(format!("{}: this is a file; name the folder of the site first", folder.display())));
    }
    if let Some(link) = site.keys().map(String::as_str).chain([LIST]).find_map(|path| find_symlink(folder, path)) {
        return Err(refusal(&link, "this is a symbolic link, and `raftbox site` follows none"));
    }

    let old_list = fs::read_to_string(folder.join(LIST)).unwrap_or_default();
    let earlier = parse_list(&old_list);
    for (path, bytes) in site {
        check_replaceable(&folder.join(path), bytes, earlier.get(path.as_str()))?;
    }

    // While the files are written, the list has the old and the new hash of each. After an interruption, the next
    // command then recognises either content as its own.
    let new_list = String::from_iter(site.iter().map(|(path, bytes)| format!("{path} {}\n", sha256(bytes))));
    replace(&folder.join(LIST), format!("{new_list}{old_list}").as_bytes())?;

    for (path, hashes) in earlier {
        let file = folder.join(path);
        let is_obsolete = !site.contains_key(path) && find_symlink(folder, path).is_none();
        if is_obsolete && fs::read(&file).is_ok_and(|bytes| hashes.contains(sha256(&bytes).as_str())) {
            fs::remove_file(&file).map_err(|error| files::unwritten(COMMAND, &file, &error))?;
        }
    }

    for (path, bytes) in site {
        replace(&folder.join(path), bytes)?;
    }
    replace(&folder.join(LIST), new_list.as_bytes())
}

/// Returns the hashes of each path in the list.
fn parse_list(list: &str) -> BTreeMap<&str, BTreeSet<&str>> {
    let mut hashes: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for line in list.lines() {
        let mut words = line.split(' ');
        if let Some(path) = words.next().filter(|path| is_plain(path)) {
            hashes.entry(path).or_default().extend(words);
        }
    }
    hashes
}

/// Returns a symbolic link on the way from a folder to one of its files.
fn find_symlink(folder: &Path, path: &str) -> Option<PathBuf> {
    let inner_paths = Path::new(path).ancestors().filter(|inner| !inner.as_os_str().is_empty());
    inner_paths.map(|inner| folder.join(inner)).find(|file| file.is_symlink())
}

/// Checks that nothing of the user's is lost if a file gets new bytes. `hashes` are those that the list has for it.
fn check_replaceable(file: &Path, new_bytes: &[u8], hashes: Option<&BTreeSet<&str>>) -> Result<(), Error> {
    let old_bytes = match fs::read(file) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(refusal(file, &format!("cannot read the existing file: {error}"))),
    };
    let why = match hashes {
        None => "`raftbox site` did not write this file",
        Some(hashes) if old_bytes == new_bytes || hashes.contains(sha256(&old_bytes).as_str()) => return Ok(()),
        Some(hashes) if hashes.is_empty() => {
            "an earlier release wrote this site, so raftbox cannot tell whether you have changed this file"
        }
        Some(_) => "this file has changed since `raftbox site` wrote it",
    };
    Err(refusal(file, why))
}

fn refusal(file: &Path, why: &str) -> Error {
    wrong(format!("{}: {why}; remove it, or use a new folder", file.display()))
}

fn replace(file: &Path, bytes: &[u8]) -> Result<(), Error> {
    if let Some(parent) = file.parent() {
        fs::create_dir_all(parent).map_err(|error| files::unwritten(COMMAND, file, &error))?;
    }
    files::write_new(COMMAND, file, bytes).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn publish(folder: &Path, paths: &[&str], text: &str) -> Result<(), String> {
        let site = paths.iter().map(|path| ((*path).to_owned(), text.into())).collect();
        write(folder, &site).map_err(|error| error.to_string())
    }

    #[test]
    fn only_unchanged_files_are_replaced_or_removed() {
        let temporary = tempfile::tempdir().unwrap();
        let folder = temporary.path();
        let contents = || ["a", "b/c", "d"].map(|path| fs::read_to_string(folder.join(path)).unwrap_or_default());
        publish(folder, &["a", "b/c", "d"], "first").unwrap();
        fs::write(folder.join("d"), "mine").unwrap();

        assert!(publish(folder, &["a", "d"], "second").unwrap_err().contains("has changed"));
        assert_eq!(contents(), ["first", "first", "mine"]);
        publish(folder, &["a"], "second").unwrap();
        assert_eq!(contents(), ["second", "", "mine"]);

        fs::write(folder.join(LIST), "a\n").unwrap();
        assert!(publish(folder, &["a"], "third").unwrap_err().contains("an earlier release"));
    }

    #[test]
    #[cfg(unix)]
    fn no_link_leads_out_of_the_folder() {
        for moved in ["b", "b/c"] {
            let root = tempfile::tempdir().unwrap();
            let folder = root.path().join("site");
            publish(&folder, &["b/c"], "first").unwrap();
            fs::rename(folder.join(moved), root.path().join("outside")).unwrap();
            std::os::unix::fs::symlink(root.path().join("outside"), folder.join(moved)).unwrap();

            assert!(publish(&folder, &["b/c"], "second").unwrap_err().contains("symbolic link"));
            publish(&folder, &["a"], "second").unwrap();
            assert_eq!(fs::read_to_string(folder.join("b/c")).unwrap(), "first");
        }
    }
}
