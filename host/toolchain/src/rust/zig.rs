//! Gives zig, the compiler of C code, to the build scripts of a workspace.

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
pub(super) const TESTED: Versions = ["0.15.2", "0.17.1"];
pub(super) const HEADERS: &str = include_str!("../../rust/headers.edits");

/// Returns its folder in the cache. All workspaces share it, so each file of C is compiled once.
fn cache_folder(zig: &Zig, cache: &Path) -> PathBuf {
    let key = format!("{} {HEADERS}", zig.version);
    cache.join(format!("rust-c-{:016x}", xxhash_rust::xxh3::xxh3_64(key.as_bytes())))
}

/// Writes the headers into that folder.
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

/// Sets the variables of a build. `tool` returns the path of the wrapper under a name.
pub(super) fn set_compiler_variables(zig: &Zig, cargo: &mut Command, cache: &Path, tool: &dyn Fn(&str) -> PathBuf) {
    cargo.env(c::ZIG, &zig.program).env(c::FOLDER, cache_folder(zig, cache));
    for (variable, name) in [("CC", c::CC), ("CXX", c::CXX), ("AR", c::AR)] {
        cargo.env(format!("{variable}_wasm32_wasip2"), tool(name));
    }
    // aws-lc would draw entropy from the jitter of the processor, which a virtual clock lacks.
    cargo.env("AWS_LC_SYS_NO_JITTER_ENTROPY", "1");
}
