//! Finds the user's source file for a frame of a stack, so that a report can quote it or point to it.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Component, Path, PathBuf};

/// Finds a source file that a stack names by its path in a Go module or Cargo workspace. Returns `None` if several
/// files match.
pub(crate) fn find_source(sources: &[&Path], file: &str) -> Option<PathBuf> {
    if !Path::new(file).components().all(|part| matches!(part, Component::Normal(_))) {
        return None;
    }
    let find = |source: &&Path| {
        // Only folders count: the sources beside a prebuilt `.wasm` file can have changed since its build.
        let source = fs::canonicalize(source).ok().filter(|source| source.is_dir())?;
        let is_root = |folder: &&Path| ["go.mod", "Cargo.toml"].iter().any(|name| folder.join(name).is_file());
        source.ancestors().filter(is_root).map(|root| root.join(file)).find(|path| path.is_file())
    };
    let mut found = BTreeSet::from_iter(sources.iter().filter_map(find));
    if found.len() == 1 { found.pop_first() } else { None }
}

pub(crate) fn read_source(sources: &[&Path], file: &str) -> Option<String> {
    let bytes = fs::read(find_source(sources, file)?).ok()?;
    Some(String::from_utf8_lossy(&bytes).into())
}
