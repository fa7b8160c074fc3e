//! Tests how raftbox copes with a new version of Go, of Rust or of a crate.
//!
//! raftbox patches their sources with *edits*. The *anchor* of an edit is the text or the declaration that it looks
//! for, and a new version can lose it. Edits come in *groups*, which apply whole or not at all. Without a `feature`
//! group only that feature is lost, but without an `essential` group no program can be tested.
//!
//! These tests remove one anchor of each group in turn, by a change that leaves the sources correct. The user must then
//! get a working build whose result names the loss, or the remedy.

#![cfg(unix)]

mod go;
mod rust;

use crate::tools::output;
use raftbox_test_support::in_checkout;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Replaces a text in all files of a folder, until it is dropped.
struct Change {
    originals: Vec<(PathBuf, String)>,
}

impl Change {
    fn new(folder: &Path, old: &str, new: &str) -> Self {
        let mut originals = Vec::new();
        for entry in fs::read_dir(folder).unwrap() {
            let file = entry.unwrap().path();
            if let Ok(text) = fs::read_to_string(&file)
                && text.contains(old)
            {
                fs::write(&file, text.replace(old, new)).unwrap();
                originals.push((file, text));
            }
        }
        assert!(!originals.is_empty(), "no file in {} has {old}", folder.display());
        Self { originals }
    }
}

impl Drop for Change {
    fn drop(&mut self) {
        for (file, text) in &self.originals {
            fs::write(file, text).unwrap();
        }
    }
}

/// Copies a folder, whose original can be read-only.
fn copy_folder(from: &Path, to: &Path) {
    for (program, args) in [("cp", ["-RL".as_ref(), from, to]), ("chmod", ["-R".as_ref(), "u+w".as_ref(), to])] {
        let (said, code) = output(Command::new(program).args(args));
        assert_eq!(code, 0, "{said}");
    }
}

/// Fills a new folder with links to the entries of `from`, and with a copy of its entry `src`.
fn mirror_with_own_sources(from: &Path, to: &Path) {
    drop(fs::remove_dir_all(to));
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let name = entry.unwrap().file_name();
        if name == "src" {
            copy_folder(&from.join(&name), &to.join(&name));
        } else {
            std::os::unix::fs::symlink(from.join(&name), to.join(&name)).unwrap();
        }
    }
}

/// Returns the lines that begin a group in an `.edits` file below `host/toolchain`.
fn groups_in(file: &str) -> Vec<String> {
    let text = fs::read_to_string(in_checkout("host/toolchain").join(file)).unwrap();
    text.lines()
        .filter(|line| line.starts_with("essential ") || line.starts_with("feature "))
        .map(str::to_owned)
        .collect()
}
