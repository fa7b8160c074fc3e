//! Edits Go's standard library, and writes the result as an *overlay*, so that the installed Go stays as it is.
//!
//! An overlay is a JSON file for Go's flag `-overlay`. It maps the path of a source file to the file that the compiler
//! reads in its place. An empty path hides the source file:
//!
//! ```text
//! {"Replace": {"GOROOT/src/os/file.go": "CACHE/overlay-HASH/7.go", "/app/fallback.go": ""}}
//! ```
//!
//! `installation` writes an [`EditedLibrary`] once for each Go. `modules` then [`extend`]s that overlay for each build.
//! The user can pass an overlay too. Its entries are kept, and have priority over raftbox's edits.

use super::command::GoContext;
use super::edits;
use super::flags::Flags;
use super::library::Library;
use super::version::GoVersion;
use crate::edit;
use crate::edit_list::{EditList, Miss};
use raftbox_programs::ProgramError;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// Go's standard library after raftbox's edits.
pub(super) struct EditedLibrary {
    root: PathBuf,
    library: Library,
    /// The packages that the edits name.
    pub(super) packages: BTreeSet<&'static str>,
    /// The files that the user's own overlay replaces.
    user_files: Map<String, Value>,
    /// The edits that did not find their text.
    pub(super) misses: Vec<Miss>,
    /// The `.edits` files that are left out.
    pub(super) lost: Vec<LostEdits>,
    /// Whether edits are left out because they would change one of `user_files`.
    pub(super) yields_to_user: bool,
}

/// An `.edits` file that a build lacks.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct LostEdits {
    pub(super) file: String,
    /// The feature that its edits provide, in words for the user.
    pub(super) purpose: String,
}

/// An unchanged file that Go sees under another path.
pub(super) struct MovedFile {
    pub(super) from: PathBuf,
    pub(super) to: PathBuf,
}

impl EditedLibrary {
    /// Edits the library of the Go in `root`. An overlay of the user has priority over the edits.
    pub(super) fn new(
        root: &Path,
        version: &GoVersion,
        flags: &Flags,
        context: GoContext<'_>,
    ) -> Result<Self, ProgramError> {
        let user_files = match &flags.overlay {
            Some(file) => read_replacements(file)?,
            None => Map::new(),
        };
        let user_replaces_runtime = user_files.keys().any(|file| Path::new(file).starts_with(root.join("src/runtime")));
        let lists = edits::for_library(version.minor(), user_replaces_runtime);
        Self::with_edits(root, lists, user_files, &flags.build_flags_without_vet(), context)
    }

    /// Edits Go's own tools, whose sources lie beside the library.
    pub(super) fn of_tools(root: &Path, list: EditList<'static>, context: GoContext<'_>) -> Result<Self, ProgramError> {
        Self::with_edits(root, vec![list], Map::new(), &[], context)
    }

    fn with_edits(
        root: &Path,
        lists: Vec<EditList<'static>>,
        user_files: Map<String, Value>,
        build_flags: &[String],
        context: GoContext<'_>,
    ) -> Result<Self, ProgramError> {
        let groups = lists.iter().flat_map(|list| list.groups());
        let packages = groups.flat_map(|group| group.edits).map(|edit| edit.target).collect();
        let library = Library::read(root, &packages, build_flags, context)?;

        let root = root.to_owned();
        let mut edited =
            Self { root, library, packages, user_files, misses: Vec::new(), lost: Vec::new(), yields_to_user: false };
        for list in lists {
            edited.apply(list);
        }
        Ok(edited)
    }

    /// Applies one `.edits` file, and records whether the build loses it.
    fn apply(&mut self, list: EditList<'_>) {
        let mut changed = self.library.clone();
        let misses = list.apply(&mut changed);
        let changes_user_file = changed.changes.keys().any(|file| self.user_files.contains_key(&self.path_of(file)));
        self.yields_to_user |= changes_user_file;

        let is_lost = changes_user_file || !misses.is_empty();
        if is_lost {
            let purposes = list.groups().into_iter().map(|group| group.purpose.to_owned());
            self.lost.extend(purposes.map(|purpose| LostEdits { file: list.name.into(), purpose }));
        }

        // A failed essential edit normally ends the build, so its partial changes do not matter. But a build with the
        // user's own overlay of the library goes on, so it must not get them.
        if !(is_lost && self.yields_to_user) {
            self.library = changed;
        }
        self.misses.extend(misses);
    }

    fn path_of(&self, file: &str) -> String {
        self.root.join("src").join(file).to_string_lossy().into_owned()
    }

    /// Writes the changed copies below `folder`, and returns the file that lists them.
    pub(super) fn write(&self, folder: &Path) -> Result<PathBuf, ProgramError> {
        // The name depends on the contents, so two versions of Go, or of raftbox, never share a file.
        let all_texts: String = self.library.changes.values().map(String::as_str).collect();
        let folder = folder.join(format!("overlay-{:016x}", xxhash_rust::xxh3::xxh3_64(all_texts.as_bytes())));

        let mut replace = self.user_files.clone();
        for (number, (file, text)) in self.library.changes.iter().enumerate() {
            let copy = write_file(&folder, &format!("{number}.go"), text)?;
            replace.insert(self.path_of(file), copy.to_string_lossy().into());
        }
        write_overlay_file(&folder, &replace)
    }
}

/// Writes a new overlay with the entries of `overlay` and further ones, and returns its path.
///
/// `new_texts` has priority over `moved`. An empty text hides its file.
pub(super) fn extend(
    overlay: &Path,
    moved: &[MovedFile],
    new_texts: &[(PathBuf, String)],
) -> Result<PathBuf, ProgramError> {
    let folder = overlay.parent().unwrap_or(Path::new("."));
    let mut replace = read_replacements(overlay)?;
    for MovedFile { from, to } in moved {
        replace.insert(to.to_string_lossy().into(), from.to_string_lossy().into());
    }
    for (path, text) in new_texts {
        let copy = if text.is_empty() {
            PathBuf::new()
        } else {
            write_file(folder, &format!("{:016x}.go", xxhash_rust::xxh3::xxh3_64(text.as_bytes())), text)?
        };
        replace.insert(path.to_string_lossy().into(), copy.to_string_lossy().into());
    }
    write_overlay_file(folder, &replace)
}

/// Writes a file, and returns its path.
fn write_file(folder: &Path, name: &str, text: &str) -> Result<PathBuf, ProgramError> {
    let file = folder.join(name);
    edit::write_if_changed(&file, text).map_err(ProgramError)?;
    Ok(file)
}

/// Writes the JSON of an overlay under the name of its hash, and returns its path.
fn write_overlay_file(folder: &Path, replace: &Map<String, Value>) -> Result<PathBuf, ProgramError> {
    let json = json!({ "Replace": replace }).to_string();
    write_file(folder, &format!("{:016x}.json", xxhash_rust::xxh3::xxh3_64(json.as_bytes())), &json)
}

/// Reads the entries of an overlay.
fn read_replacements(file: &Path) -> Result<Map<String, Value>, ProgramError> {
    let text =
        fs::read_to_string(file).map_err(|error| ProgramError(format!("-overlay {}: {error}", file.display())))?;
    let list: Value =
        serde_json::from_str(&text).map_err(|error| ProgramError(format!("-overlay {}: {error}", file.display())))?;
    Ok(list.get("Replace").and_then(Value::as_object).cloned().unwrap_or_default())
}
