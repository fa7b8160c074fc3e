//! Writes a site into a folder that may have other files. A list in the folder names the files of raftbox, and only those change.

use crate::Error;
use raftbox_tools::error::wrong;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

/// The name of the list.
const LIST: &str = ".raftbox-site";

/// Whether a path can belong to the page. It has only plain names, and none of them starts with a dot.
pub(crate) fn is_plain(path: &str) -> bool {
    let plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
    path.split('/').all(|name| !name.is_empty() && !name.starts_with('.') && name.chars().all(plain))
}

/// Writes files by their paths, and removes those of an earlier site that are no longer among them.
pub(super) fn write(folder: &Path, files: &BTreeMap<String, Vec<u8>>) -> Result<(), Error> {
    if folder.exists() && !folder.is_dir() {
        return Err(wrong(format!("{}: this is a file; name the folder of the site first", folder.display())));
    }
    let list = fs::read_to_string(folder.join(LIST)).unwrap_or_default();
    let earlier = BTreeSet::from_iter(list.lines().filter(|path| is_plain(path)));
    if let Some(path) = files.keys().find(|path| !earlier.contains(path.as_str()) && folder.join(path).exists()) {
        let file = folder.join(path);
        return Err(wrong(format!(
            "{}: `raftbox site` did not write this file; remove it, or use a new folder",
            file.display()
        )));
    }
    replace(folder, &earlier, files)
        .map_err(|error| Error::File(format!("cannot write the site into {}: {error}", folder.display())))
}

fn replace(folder: &Path, earlier: &BTreeSet<&str>, files: &BTreeMap<String, Vec<u8>>) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    for path in earlier.iter().filter(|path| !files.contains_key(**path)) {
        match fs::remove_file(folder.join(path)) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    // The list is written first. After an interruption, the same command then recognises its own files, and can overwrite them.
    fs::write(folder.join(LIST), String::from_iter(files.keys().flat_map(|path| [path, "\n"])))?;
    for (path, bytes) in files {
        let file = folder.join(path);
        fs::create_dir_all(file.parent().unwrap_or(folder))?;
        fs::write(file, bytes)?;
    }
    Ok(())
}
