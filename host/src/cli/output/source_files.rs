//! Finds the user's source file for a frame of a stack, so that a report can quote it or point to it.
//!
//! `sources` are the folders and modules from which the nodes were built. A frame has a path such as `raft/log.go`.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Component, Path, PathBuf};

pub(crate) fn read_source(sources: &[&Path], file: &str) -> Option<String> {
    let bytes = fs::read(find_source(sources, file)?).ok()?;
    Some(String::from_utf8_lossy(&bytes).into())
}

/// Finds a source file that a stack names by its path in a Go module or Cargo workspace. Returns `None` if several
/// files match.
pub(crate) fn find_source(sources: &[&Path], file: &str) -> Option<PathBuf> {
    if !Path::new(file).components().all(|part| matches!(part, Component::Normal(_))) {
        return None;
    }

    let mut found = BTreeSet::new();
    for source in sources {
        found.extend(find_in_project(source, file));
    }
    if found.len() == 1 { found.pop_first() } else { None }
}

/// Looks for a file below each Go module or Cargo package that encloses a folder, the innermost first.
fn find_in_project(folder: &Path, file: &str) -> Option<PathBuf> {
    // Only folders count: the sources beside a prebuilt `.wasm` file can have changed since its build.
    let folder = fs::canonicalize(folder).ok().filter(|folder| folder.is_dir())?;
    let is_root = |folder: &&Path| ["go.mod", "Cargo.toml"].iter().any(|name| folder.join(name).is_file());
    folder.ancestors().filter(is_root).map(|root| root.join(file)).find(|path| path.is_file())
}
