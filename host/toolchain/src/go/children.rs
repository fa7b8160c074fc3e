//! Guesses which programs of the user's module a Go test starts with `os/exec`, so that `build` can compile them too.
//!
//! A program counts if a string in the test's sources ends with its name. That is the name of its folder, or else of
//! its only file:
//!
//! ```text
//! string in the test   file with `func main`   program
//! "../bin/server"      cmd/server/main.go      the folder cmd/server
//! "raftd"              main/raftd.go           the file main/raftd.go
//! ```

use super::code;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// Returns the name of each program that the `sources` of a test may start, with its folder or its only file.
pub(super) fn programs(module_folder: &Path, sources: &[(PathBuf, String)]) -> BTreeMap<String, PathBuf> {
    let mut programs = BTreeMap::new();
    let starts_processes =
        sources.iter().any(|(_, text)| text.contains("\"os/exec\"") || text.contains("os.StartProcess("));
    if starts_processes {
        let wanted_names = sources.iter().flat_map(|(_, text)| base_names_in_strings(text)).collect();
        search_folder(module_folder, &wanted_names, &mut programs);
    }
    programs
}

/// Returns the part after the last `/` of each string literal in a file.
fn base_names_in_strings(text: &str) -> Vec<&str> {
    // In the masked copy, only the quotes around strings remain. So they come in pairs.
    let quote_offsets: Vec<usize> = code::masked(text).match_indices(['"', '`']).map(|(offset, _)| offset).collect();
    let (pairs, _) = quote_offsets.as_chunks();
    pairs.iter().filter_map(|[opening, closing]| text[opening + 1..*closing].rsplit('/').next()).collect()
}

/// Adds the wanted programs below a folder. If two have the same name, the first in sorted order wins.
fn search_folder(folder: &Path, wanted_names: &BTreeSet<&str>, programs: &mut BTreeMap<String, PathBuf>) {
    let mut entries: Vec<fs::DirEntry> = fs::read_dir(folder).into_iter().flatten().flatten().collect();
    entries.sort_by_key(fs::DirEntry::file_name);

    for entry in entries {
        let path = entry.path();
        let file_name = entry.file_name().to_string_lossy().into_owned();
        let is_ignored_by_go = file_name.starts_with(['.', '_']) || file_name == "vendor";
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) && !is_ignored_by_go {
            search_folder(&path, wanted_names, programs);
            continue;
        }

        let (name, source) = if let Some(name) = name_if_wanted(folder, wanted_names) {
            (name, folder)
        } else if let Some(name) = name_if_wanted(&path, wanted_names) {
            (name, path.as_path())
        } else {
            continue;
        };
        if path.extension().is_some_and(|extension| extension == "go") && has_main_function(&path) {
            programs.entry(name).or_insert_with(|| source.to_owned());
        }
    }
}

/// Returns the name of a file or folder without its extension, if it is wanted. `main` is too common to count.
fn name_if_wanted(path: &Path, wanted_names: &BTreeSet<&str>) -> Option<String> {
    let name = path.file_stem()?.to_str()?;
    if name != "main" && wanted_names.contains(name) { Some(name.to_owned()) } else { None }
}

fn has_main_function(file: &Path) -> bool {
    let masked = code::masked(&fs::read_to_string(file).unwrap_or_default());
    code::package(&masked).is_some_and(|(_, name)| name == "main") && masked.contains("\nfunc main(")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edit::write_if_changed;

    #[test]
    fn a_program_is_a_named_folder_or_file_with_a_function_main() {
        let module = tempfile::tempdir().unwrap();
        for file in ["cmd/server/main.go", "main/raftd.go", "main/other.go", "cmd/comment/main.go"] {
            write_if_changed(&module.path().join(file), "package main\nfunc main() {}").unwrap();
        }
        write_if_changed(&module.path().join("library/a.go"), "package library\nfunc main() {}").unwrap();
        let found = |text: &str| {
            let all = programs(module.path(), &[("a_test.go".into(), text.into())]);
            Vec::from_iter(all.values().map(|path| path.strip_prefix(module.path()).unwrap().to_owned()))
        };
        let uses = "f(\"../bin/server\", `raftd`, '`', \"library\", \"src/main\") // \"comment\"";
        assert_eq!(found(&format!("import \"os/exec\"\n{uses}")), ["main/raftd.go", "cmd/server"].map(PathBuf::from));
        assert!(found(uses).is_empty());
    }
}
