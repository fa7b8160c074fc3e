//! Sets up zig as the C compiler for the build scripts of a Rust workspace.
//!
//! zig can compile C to WebAssembly on any machine. Build scripts do not call it directly, but through the tools in
//! `crate::c`, which adjust its flags. WASI's C headers lack much of Unix, so raftbox also writes some of its own.

use super::write_if_changed;
use crate::c;
use crate::edit::Sources;
use crate::edit_list::EditList;
use crate::tested::Versions;
pub(super) use raftbox_guest_build::zig::Zig;
use raftbox_programs::ProgramError;
use std::path::{Path, PathBuf};
use std::process::Command;

pub(super) const INSTALL_ADVICE: &str = "raftbox compiles C with zig, and has none. Install it: pip install ziglang";
/// The oldest and the newest version of zig that raftbox is tested with.
pub(super) const TESTED: Versions = ["0.15.2", "0.17.1"];
/// raftbox's C headers, as a list of edits that each add one file.
pub(super) const HEADERS: &str = include_str!("../../rust/headers.edits");

/// Returns the folder for the headers and for zig's own cache. All workspaces share it, so each file of C is compiled
/// once.
fn cache_folder(zig: &Zig, cache: &Path) -> PathBuf {
    let key = format!("{} {HEADERS}", zig.version);
    cache.join(format!("rust-c-{:016x}", xxhash_rust::xxh3::xxh3_64(key.as_bytes())))
}

/// Writes raftbox's headers into the cache.
pub(super) fn prepare_headers(zig: &Zig, cache: &Path) -> Result<(), ProgramError> {
    let folder = cache_folder(zig, cache);
    let _lock = super::lock_folder(&folder);
    let (headers, misses) = Sources::new(&folder).edited(EditList { name: "headers.edits", text: HEADERS }, &|_| None);
    assert!(misses.is_empty(), "the edits only add files, and those are written to another folder");
    for (name, text) in &headers.texts {
        write_if_changed(&folder.join("include").join(name), &format!("#pragma clang system_header\n{text}\n"))?;
    }
    raftbox_sim::cache::mark_used(&folder);
    Ok(())
}

/// Tells build scripts which C tools to use. `tool_path` returns the path of a tool with a name such as [`c::CC`].
pub(super) fn set_compiler_variables(
    zig: &Zig,
    cargo: &mut Command,
    cache: &Path,
    tool_path: &dyn Fn(&str) -> PathBuf,
) {
    cargo.env(c::ZIG, &zig.program).env(c::FOLDER, cache_folder(zig, cache));
    for (variable, name) in [("CC", c::CC), ("CXX", c::CXX), ("AR", c::AR)] {
        cargo.env(format!("{variable}_wasm32_wasip2"), tool_path(name));
    }
    // aws-lc would draw entropy from the jitter of the processor, which a virtual clock lacks.
    cargo.env("AWS_LC_SYS_NO_JITTER_ENTROPY", "1");
}
