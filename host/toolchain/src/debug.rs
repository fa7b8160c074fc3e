//! The types that a build for raftbox's debugger returns. `go::debugger` and `rust::debugger` make such builds.
//!
//! The debugger replays a failed run with a second build of the same sources. That build has DWARF: the tables that
//! describe a program's lines, variables and types. Fewer optimisations show more values, but can change the run. So
//! the debugger has several [`Variant`]s to choose from.

use raftbox_programs::Workspace;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// A kind of build. Each shows fewer values than the one before, and is more likely to give the run of the usual build.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Variant {
    /// The user's code and the Raft library are not optimised, so all their variables have values.
    Unoptimised,
    /// All code is optimised as usual.
    Optimised,
    /// The usual build of Rust, which describes no variables.
    LinesOnly,
}

/// A program with DWARF.
#[derive(Debug)]
pub struct DebugBuild {
    /// The module, as its linker has written it.
    pub module: Vec<u8>,
    /// The module of the usual build, if this one would switch threads at other points. The replay then copies the
    /// switches of that module.
    pub usual_module: Option<Vec<u8>>,
    /// The user's own crates, which [`raftbox_programs::lower`] needs to instrument the module. `None` for Go.
    pub workspace: Option<Workspace>,
    /// Its packages, without the standard library.
    pub packages: Vec<SourcePackage>,
}

/// A package of Go or of Rust.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourcePackage {
    /// Its import path in Go, or `NAME-VERSION` in Rust.
    pub name: String,
    /// The folder of its sources.
    pub folder: PathBuf,
    /// Whether it is the user's own, and no download.
    pub is_own: bool,
    /// The names of its files in Go that belong to the build.
    pub go_files: Vec<String>,
}
