//! Turns a *script*, a Raft node in JavaScript, into a WebAssembly module that raftbox can run (a *guest*).
//!
//! That module is the *interpreter*, a build of QuickJS, with the text of the script attached as its last section. The
//! `raftbox` executable can contain the interpreter. Otherwise its C code is compiled with zig at the first use.

use crate::Error;
use crate::assets;
use crate::environment::Environment;
use raftbox_gate::script::{self, BYTES_MAX, TooLong};
use raftbox_guest_build::script::{self as build, Unbuilt};
use raftbox_guest_bytes::ABI;
use raftbox_sim::cache;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::fs;
use std::path::Path;

/// A larger file surely exceeds the limit for a script. Decoding shrinks a file at most fourfold: CR LF in UTF-16 has
/// four bytes, and becomes one.
const FILE_BYTES_MAX: usize = 4 * BYTES_MAX;

/// Whether a guest's path names a script.
pub(crate) fn is_script(path: &Path) -> bool {
    let extension = path.extension().unwrap_or_default();
    ["js", "mjs", "cjs"].iter().any(|known| extension.eq_ignore_ascii_case(known)) && !path.is_dir()
}

/// Reads the text of a script.
pub(crate) fn read_text(path: &Path) -> Result<String, Error> {
    let file_bytes = fs::metadata(path).map_or(0, |metadata| metadata.len().try_into().unwrap_or(usize::MAX));
    if file_bytes > FILE_BYTES_MAX {
        return Err(wrong(format!("{}: {}", path.display(), TooLong(file_bytes))));
    }
    files::read_text(path, "script")
}

/// Returns the guest that runs the script in a file.
pub(crate) fn read_guest(path: &Path, environment: &Environment) -> Result<Vec<u8>, Error> {
    let text = read_text(path)?;
    script::attach(&interpreter(environment)?, &text).map_err(|error| wrong(format!("{}: {error}", path.display())))
}

/// Returns the interpreter. Its first use builds it, unless the executable contains it.
pub(crate) fn interpreter(environment: &Environment) -> Result<Vec<u8>, Error> {
    available_interpreter(environment)?.ok_or_else(|| wrong(Unbuilt::NoZig.to_string()))
}

/// Like [`interpreter`], but returns `None` if the build lacks zig.
pub(crate) fn available_interpreter(environment: &Environment) -> Result<Option<Vec<u8>>, Error> {
    if let Some(module) = assets::read_embedded_file(build::PAGE_PATH, environment)? {
        return Ok(Some(module));
    }

    // In a checkout of raftbox's repository, the build of the web page uses the same folder.
    let cache_folder = environment.builds();
    let _cache_lock = cache::hold(&cache_folder);
    let folder = match &environment.checkout {
        Some(checkout) => raftbox_mutants::target_dir(checkout).join(build::NAME),
        None => cache_folder.join("rust-interpreter"),
    };
    let built = build::interpreter(&folder, ABI);
    cache::mark_used(&folder);

    match built {
        Ok(module) => Ok(Some(module)),
        Err(Unbuilt::NoZig) => Ok(None),
        Err(error) => Err(wrong(error.to_string())),
    }
}
