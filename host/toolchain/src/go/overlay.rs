//! Writes an *overlay*: the changed copies of files, and the list that shows them to Go's compiler.

use super::edits::{
    self, COPIES, FILES, GOB, LIBRARY, LOOPS, NETWORK, NETWORK_0_1_3, OS, POINTS, SEED, SLICE, STEADY, SYSTEM, WATCH,
    YIELD, ZONES,
};
use super::flags::Flags;
use super::{SCHEDULE, linux_library};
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

/// Writes the changed copies for the Go in `root` to `folder`. An overlay of the user has priority.
pub(super) fn write(root: &Path, folder: &Path, flags: &Flags) -> Result<Overlay, Failure> {
    let schedule = flags.schedule.unwrap_or(SCHEDULE);
    let mut replace = match &flags.overlay {
        Some(file) => replaced(file)?,
        None => Map::new(),
    };
    let name = |file: &str| root.join(file).to_string_lossy().into_owned();
    let has_own_runtime = replace.keys().any(|file| Path::new(file).starts_with(root.join("src/runtime")));
    let (mut sources, mut missing) = (Sources::new(root), Vec::new());
    let optional = [
        (NETWORK, schedule > 3),
        (NETWORK_0_1_3, schedule <= 3),
        (ZONES, schedule > 3),
        (POINTS, schedule > 1),
        (STEADY, schedule > 2),
        (WATCH, schedule > 2),
        (LOOPS, schedule > 3 || flags.is_for_cluster),
        (SLICE, flags.has_schedule_5()),
        (GOB, schedule > 2),
        (OS, schedule > 3),
        // Earlier versions of Go lack the files that these edits change.
        (COPIES, schedule > 3 && root.join("src/internal/syscall/unix/kernel_version_ge.go").exists()),
        (FILES, schedule > 4),
        (YIELD, schedule > 4),
        (SEED, !has_own_runtime),
    ];
    let optional = optional.map(|(edits, is_wanted)| is_wanted.then_some(edits));
    for (edits, consequence) in LIBRARY.into_iter().chain(optional.into_iter().flatten()) {
        let is_free = |changed: &Sources| changed.texts.keys().all(|file| !replace.contains_key(&name(file)));
        match edits::apply(&sources, edits).filter(is_free) {
            Some(changed) => sources = changed,
            None => missing.push(consequence),
        }
    }
    if !missing.contains(&SYSTEM.1) {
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
    edit::keep(&file, text).map_err(Failure)?;
    Ok(file)
}

/// Writes the list of the changed copies.
fn list(folder: &Path, replace: &Map<String, Value>) -> Result<PathBuf, Failure> {
    let list = json!({ "Replace": replace }).to_string();
    keep(folder, &format!("{:016x}.json", xxhash_rust::xxh3::xxh3_64(list.as_bytes())), &list)
}

/// Adds files to an overlay: first some with the path of their source, then some with their text. A file without a text is hidden. Returns
/// the new list.
pub(super) fn extend(
    overlay: &Path,
    shown: &[(PathBuf, PathBuf)],
    files: &[(String, String)],
) -> Result<PathBuf, Failure> {
    let folder = overlay.parent().unwrap_or(Path::new("."));
    let mut replace = replaced(overlay)?;
    replace.extend(shown.iter().map(|(name, source)| (name.to_string_lossy().into(), source.to_string_lossy().into())));
    for (name, text) in files {
        let copy = match text.as_str() {
            "" => String::new(),
            _ => {
                let own = format!("{:016x}.go", xxhash_rust::xxh3::xxh3_64(text.as_bytes()));
                keep(folder, &own, text)?.to_string_lossy().into_owned()
            }
        };
        replace.insert(name.clone(), copy.into());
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
