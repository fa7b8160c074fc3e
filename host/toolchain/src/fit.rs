//! Implements `raftbox edits`, which checks without a build whether raftbox supports a version of a library.
//!
//! raftbox changes copies of the standard libraries of Go and Rust, and of some crates and Go modules. Each change is
//! a search and replace, called an *edit*. It *misses* if the library lacks the text that it searches for.

pub use crate::edit_list::Miss;

use crate::{go, rust};
use raftbox_programs::ProgramError;
use std::path::Path;

/// The sources that raftbox's edits are compared with.
#[derive(Clone, Copy, Debug)]
pub enum Subject<'a> {
    /// The standard library of the Go that runs in the current folder.
    Go,
    /// The same for Rust.
    Rust,
    /// The folder of a crate or a Go module.
    Library(&'a Path),
}

/// The result of a comparison.
#[derive(Debug)]
pub struct Fit {
    /// The name and the version of the sources.
    pub name: String,
    /// Each edit that does not fit them.
    pub misses: Vec<Miss>,
}

/// Applies all edits of a subject in memory. `cache` is raftbox's cache.
///
/// # Errors
/// If the compiler does not run, or if the folder has no library that raftbox edits.
pub fn check(subject: Subject<'_>, cache: &Path) -> Result<Fit, ProgramError> {
    let (name, misses) = match subject {
        Subject::Go => go::misses_in_library(&cache.join("go"))?,
        Subject::Rust => rust::misses_in_library()?,
        Subject::Library(folder) => {
            go::misses_in_module(folder).or_else(|| rust::misses_in_crate(folder)).ok_or_else(|| {
                let expected = "expected go, rust, or the folder of a crate or Go module that raftbox edits";
                ProgramError(format!("{}: {expected}", folder.display()))
            })?
        }
    };
    Ok(Fit { name, misses })
}
