//! Makes `cfg` conditions for WebAssembly false in Rust tests. Crates use them to omit threads, panics and sockets, which raftbox has.
//!
//! No flag of rustc removes a `cfg` of the target. So rustc runs in an overlay of the workspace, where those conditions are false. All other
//! files are links. Cargo gives relative paths, so messages and cargo's list of sources still name the originals.
//!
//! The wrapper contains this file, so it uses only the standard library.

use crate::edit::write_if_changed;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

const CONDITIONS: [(&str, &str); 3] = [("target_os", "wasi"), ("target_family", "wasm"), ("target_arch", "wasm32")];

/// Returns a source in which the conditions are false, if it has one. All code keeps its line and column.
fn hidden(source: &str) -> Option<String> {
    let texts = CONDITIONS.iter().flat_map(|(key, value)| [" = ", "="].map(|is| format!("{key}{is}\"{value}\"")));
    let changed = texts.fold(source.to_owned(), |all, text| all.replace(&text, &format!("{:1$}", "any()", text.len())));
    (changed != source).then_some(changed)
}

#[cfg(unix)]
use std::os::unix::fs::symlink;

#[cfg(not(unix))]
fn symlink(_: PathBuf, _: PathBuf) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Creates the overlay of a workspace in the folder `to`, for these sources. Returns `false` if they need none.
pub(crate) fn create(workspace: &Path, sources: &[(PathBuf, String)], to: &Path) -> io::Result<bool> {
    drop(fs::remove_dir_all(to));
    let mut folders = BTreeSet::new();
    for (file, source) in sources {
        if let (Ok(file), Some(changed)) = (file.strip_prefix(workspace), hidden(source)) {
            write_if_changed(&to.join(file), &changed).map_err(io::Error::other)?;
            folders.extend(file.ancestors().skip(1));
        }
    }
    // A path with `..` must stay in the overlay, so the folders of all sources are real ones.
    let others = sources.iter().flat_map(|(file, _)| file.strip_prefix(workspace));
    let is_needed = !folders.is_empty();
    folders.extend(others.filter(|_| is_needed).flat_map(|file| file.ancestors().skip(1)));
    folders.iter().try_for_each(|folder| fs::create_dir_all(to.join(folder)))?;
    for folder in folders {
        for entry in fs::read_dir(workspace.join(folder))? {
            let name = folder.join(entry?.file_name());
            if !to.join(&name).exists() {
                symlink(workspace.join(&name), to.join(&name))?;
            }
        }
    }
    Ok(is_needed)
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn an_overlay_has_the_changed_sources_and_all_other_files() {
        let folder = tempfile::tempdir().unwrap();
        let (workspace, to) = (folder.path().join("a"), folder.path().join("b"));
        let files = [("p/tests/x/a.rs", ""), ("p/tests/b.rs", "not(target_os=\"wasi\") x"), ("data/c", "c")];
        let files = files.map(|(name, text)| (workspace.join(name), text.to_owned()));
        files.iter().for_each(|(file, text)| write_if_changed(file, text).unwrap());
        assert!(!create(&workspace, &files[..1], &to).unwrap() && create(&workspace, &files[..2], &to).unwrap());
        let read = |file| fs::read_to_string(to.join(file)).unwrap();
        assert_eq!(["p/tests/x/../b.rs", "data/c"].map(read), ["not(any()           ) x", "c"]);
        assert_eq!(fs::read_to_string(&files[1].0).unwrap(), files[1].1);
    }
}
