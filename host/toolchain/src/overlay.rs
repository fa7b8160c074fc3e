//! Makes `cfg` conditions for WebAssembly false when Rust tests are compiled. Crates use such conditions to omit
//! threads, panics and sockets, but raftbox has all of these.
//!
//! No flag of rustc removes a `cfg` of the target. So rustc runs in an *overlay*: a mirror of the workspace, with
//! changed copies of the files that have such a condition, and symlinks to all others. `any()` is always false:
//!
//! ```text
//! workspace   #[cfg(not(target_os = "wasi"))]
//! overlay     #[cfg(not(any()             ))]
//! ```
//!
//! Cargo gives rustc relative paths, so messages and cargo's list of sources still name the originals.
//!
//! This file is part of raftbox's [wrapper of rustc](crate::wrapper), so it uses only the standard library.

use crate::edit::write_if_changed;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

const WASM_CONDITIONS: [(&str, &str); 3] =
    [("target_os", "wasi"), ("target_family", "wasm"), ("target_arch", "wasm32")];

/// Returns a source in which the conditions are false, if it has one. All code keeps its line and column.
fn with_false_conditions(source: &str) -> Option<String> {
    let mut changed = source.to_owned();
    for (key, value) in WASM_CONDITIONS {
        for equals in [" = ", "="] {
            let condition = format!("{key}{equals}\"{value}\"");
            let padded_false = format!("{:width$}", "any()", width = condition.len());
            changed = changed.replace(&condition, &padded_false);
        }
    }
    if changed == source { None } else { Some(changed) }
}

#[cfg(unix)]
use std::os::unix::fs::symlink;

#[cfg(not(unix))]
fn symlink(_: PathBuf, _: PathBuf) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Creates the overlay of a workspace, given the path and text of a crate's sources. Returns `false` if they need none.
pub(crate) fn create(workspace: &Path, sources: &[(PathBuf, String)], overlay: &Path) -> io::Result<bool> {
    drop(fs::remove_dir_all(overlay));

    // A path with `..` must stay in the overlay, so the folders above all sources are real ones, and no symlinks.
    let mut real_folders = BTreeSet::new();
    let mut has_changes = false;
    for (file, source) in sources {
        let Ok(relative_path) = file.strip_prefix(workspace) else { continue };
        real_folders.extend(relative_path.ancestors().skip(1));
        if let Some(changed) = with_false_conditions(source) {
            write_if_changed(&overlay.join(relative_path), &changed).map_err(io::Error::other)?;
            has_changes = true;
        }
    }
    if !has_changes {
        return Ok(false);
    }
    for folder in &real_folders {
        fs::create_dir_all(overlay.join(folder))?;
    }

    // Link all that is still missing in these folders.
    for folder in real_folders {
        for entry in fs::read_dir(workspace.join(folder))? {
            let relative_path = folder.join(entry?.file_name());
            if !overlay.join(&relative_path).exists() {
                symlink(workspace.join(&relative_path), overlay.join(&relative_path))?;
            }
        }
    }
    Ok(true)
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn an_overlay_has_the_changed_sources_and_all_other_files() {
        let folder = tempfile::tempdir().unwrap();
        let workspace = folder.path().join("workspace");
        let overlay = folder.path().join("overlay");
        let files = [("p/tests/x/a.rs", ""), ("p/tests/b.rs", "not(target_os=\"wasi\") x"), ("data/c", "c")];
        let files = files.map(|(name, text)| (workspace.join(name), text.to_owned()));
        for (file, text) in &files {
            write_if_changed(file, text).unwrap();
        }

        assert!(!create(&workspace, &files[..1], &overlay).unwrap());
        assert!(create(&workspace, &files[..2], &overlay).unwrap());

        let read = |file| fs::read_to_string(overlay.join(file)).unwrap();
        assert_eq!(["p/tests/x/../b.rs", "data/c"].map(read), ["not(any()           ) x", "c"]);
        let (original, original_text) = &files[1];
        assert_eq!(fs::read_to_string(original).unwrap(), *original_text);
    }
}
