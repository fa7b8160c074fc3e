//! Writes the files for the workshop, the page on which users write a Raft node in JavaScript (a *script*).
//!
//! The folder `script` gets a complete example, its type declarations, and the *interpreter*: a WebAssembly module
//! around QuickJS that runs a script as a node.

use crate::target;
use anyhow::Result;
pub use raftbox_guest_build::script::NAME;
use raftbox_guest_build::script::{self, PAGE_PATH, RAFT, TYPES, Unbuilt};
use std::fs;
use std::path::Path;

/// Returns the interpreter, and builds it if necessary.
///
/// # Errors
/// If it does not build.
pub fn interpreter() -> Result<Vec<u8>, Unbuilt> {
    script::interpreter(&target().join(NAME), raftbox_guest_bytes::ABI)
}

/// Writes the files. Without zig it leaves the interpreter out, which the command can build later.
pub(crate) fn write(page: &Path) -> Result<()> {
    let folder = page.join("script");
    fs::create_dir_all(&folder)?;
    fs::write(folder.join("raft.js"), RAFT)?;
    fs::write(folder.join("raft.d.ts"), TYPES)?;

    match interpreter() {
        Err(reason @ Unbuilt::NoZig) => eprintln!("note: the workshop cannot run yet: {reason}"),
        built => fs::write(page.join(PAGE_PATH), built?)?,
    }
    Ok(())
}
