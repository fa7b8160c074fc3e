//! Writes an *overlay*: the changed copies of files, and the list that shows them to Go's compiler.

use super::edits::{
    self, BASE_EDITS, COPIES, FILES, GOB, LOOPS, LibraryEdits, NETWORK, OS, POINTS, SEED, SLICE, STEADY, SYSTEM, WATCH,
    YIELD, ZONES,
};
use super::flags::Flags;
use super::linux_library;
use crate::compat::{Quirks, v0_1_3};
use crate::edit::{self, Sources};
use raftbox_programs::Failure;
use serde_json::{Map, Value, json};
use std::fs;
use std::path::{Path, PathBuf};

/// The overlay for a Go.
#[derive(Clone, Debug)]
pub(super) struct Overlay {
    /// The file that lists the changed copies.
    pub(super) file: PathBuf,
    /// The changes that do not fit this version of Go.
    pub(super) missing: Vec<&'static str>,
}

/// An unchanged file that Go sees under another path.
pub(super) struct MovedFile {
    pub(super) from: PathBuf,
    pub(super) to: PathBuf,
}

/// Returns the edits for the Go in `root`, in the order in which they apply.
fn select_edits(root: &Path, quirks: Quirks, user_replaces_runtime: bool) -> Vec<LibraryEdits> {
    let has_current_library = !quirks.library_of_0_1_3;
    let optional = [
        (NETWORK, has_current_library),
        (LibraryEdits { edits: v0_1_3::NETWORK_EDITS, ..NETWORK }, quirks.library_of_0_1_3),
        (ZONES, has_current_library),
        (POINTS, !quirks.no_interruptions),
        (STEADY, !quirks.unsteady_runtime),
        (WATCH, !quirks.unsteady_runtime),
        (LOOPS, !quirks.no_loop_pauses),
        (SLICE, !quirks.slow_locks),
        (GOB, !quirks.slow_gob),
        (OS, has_current_library),
        // Earlier versions of Go lack the files that these edits change.
        (COPIES, has_current_library && root.join("src/internal/syscall/unix/kernel_version_ge.go").exists()),
        (FILES, !quirks.no_file_races),
        (YIELD, !quirks.slow_spin_locks),
        (SEED, !user_replaces_runtime),
    ];
    let wanted = optional.into_iter().filter(|(_, is_wanted)| *is_wanted).map(|(edits, _)| edits);
    BASE_EDITS.into_iter().chain(wanted).collect()
}

/// Writes the changed copies for the Go in `root` to `folder`. An overlay of the user has priority.
pub(super) fn write(root: &Path, folder: &Path, flags: &Flags) -> Result<Overlay, Failure> {
    let mut replace = match &flags.overlay {
        Some(file) => replaced(file)?,
        None => Map::new(),
    };
    let name = |file: &str| root.join(file).to_string_lossy().into_owned();
    let has_own_runtime = replace.keys().any(|file| Path::new(file).starts_with(root.join("src/runtime")));
    let (mut sources, mut missing) = (Sources::new(root), Vec::new());
    for LibraryEdits { edits, if_missing } in select_edits(root, flags.quirks(), has_own_runtime) {
        let is_free = |changed: &Sources| changed.texts.keys().all(|file| !replace.contains_key(&name(file)));
        match edits::apply(&sources, edits).filter(is_free) {
            Some(changed) => sources = changed,
            None => missing.push(if_missing),
        }
    }
    if !missing.contains(&SYSTEM.if_missing) {
        let lacks = || Failure("this version of Go has other files in its package syscall; Go 1.26 works".into());
        sources = linux_library::merge(&sources).ok_or_else(lacks)?;
    }
    // The name depends on the contents, so two versions of Go, or of raftbox, never share a file.
    let all: String = sources.texts.values().map(String::as_str).collect();
    let folder = folder.join(format!("overlay-{:016x}", xxhash_rust::xxh3::xxh3_64(all.as_bytes())));
    for (number, (file, text)) in sources.texts.iter().enumerate() {
        let copy = keep(&folder, &format!("{number}.go"), text)?;
        replace.insert(name(file), copy.to_string_lossy().into());
    }
    Ok(Overlay { file: list(&folder, &replace)?, missing })
}

/// Writes a file, and returns its path.
fn keep(folder: &Path, name: &str, text: &str) -> Result<PathBuf, Failure> {
    let file = folder.join(name);
    edit::write_if_changed(&file, text).map_err(Failure)?;
    Ok(file)
}

/// Writes the list of the changed copies.
fn list(folder: &Path, replace: &Map<String, Value>) -> Result<PathBuf, Failure> {
    let list = json!({ "Replace": replace }).to_string();
    keep(folder, &format!("{:016x}.json", xxhash_rust::xxh3::xxh3_64(list.as_bytes())), &list)
}

/// Adds files to an overlay: first some with the path of their source, then some with their text. A file without a text is hidden. Returns
/// the new list.
pub(super) fn extend(overlay: &Path, moved: &[MovedFile], files: &[(PathBuf, String)]) -> Result<PathBuf, Failure> {
    let folder = overlay.parent().unwrap_or(Path::new("."));
    let mut replace = replaced(overlay)?;
    replace.extend(moved.iter().map(|file| (file.to.to_string_lossy().into(), file.from.to_string_lossy().into())));
    for (name, text) in files {
        let copy = match text.as_str() {
            "" => String::new(),
            _ => {
                let own = format!("{:016x}.go", xxhash_rust::xxh3::xxh3_64(text.as_bytes()));
                keep(folder, &own, text)?.to_string_lossy().into_owned()
            }
        };
        replace.insert(name.to_string_lossy().into_owned(), copy.into());
    }
    list(folder, &replace)
}

/// Reads the files that an overlay of the user replaces.
fn replaced(file: &Path) -> Result<Map<String, Value>, Failure> {
    let text = fs::read_to_string(file).map_err(|error| Failure(format!("-overlay {}: {error}", file.display())))?;
    let list: Value =
        serde_json::from_str(&text).map_err(|error| Failure(format!("-overlay {}: {error}", file.display())))?;
    Ok(list.get("Replace").and_then(Value::as_object).cloned().unwrap_or_default())
}
