//! Finds the programs of its own module that a test starts with `os/exec`.

use super::code;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// Returns the last names of all paths in the strings of a file.
fn names(text: &str) -> Vec<&str> {
    let quotes = Vec::from_iter(code::masked(text).match_indices(['"', '`']).map(|(place, _)| place));
    quotes.as_chunks().0.iter().filter_map(|[start, end]| text[start + 1..*end].rsplit('/').next()).collect()
}

fn has_main(file: &Path) -> bool {
    let masked = code::masked(&fs::read_to_string(file).unwrap_or_default());
    code::package(&masked).is_some_and(|(_, name)| name == "main") && masked.contains("\nfunc main(")
}

fn search(folder: &Path, names: &BTreeSet<&str>, found: &mut BTreeMap<String, PathBuf>) {
    let named = |path: &Path| {
        path.file_stem()?.to_str().filter(|name| *name != "main" && names.contains(name)).map(str::to_owned)
    };
    let mut entries = Vec::from_iter(fs::read_dir(folder).into_iter().flatten().flatten());
    entries.sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) && !name.starts_with(['.', '_']) && name != "vendor" {
            search(&path, names, found);
        } else if let Some((name, source)) =
            [folder, &path].into_iter().find_map(|source| Some((named(source)?, source)))
            && path.extension().is_some_and(|end| end == "go")
            && has_main(&path)
        {
            found.entry(name).or_insert_with(|| source.to_owned());
        }
    }
}

/// Returns each program that the sources of a test name in a string, with its folder or its single file.
pub(super) fn programs(module: &Path, sources: &[(PathBuf, String)]) -> BTreeMap<String, PathBuf> {
    let mut found = BTreeMap::new();
    if sources.iter().any(|(_, text)| text.contains("\"os/exec\"") || text.contains("os.StartProcess(")) {
        search(module, &sources.iter().flat_map(|(_, text)| names(text)).collect(), &mut found);
    }
    found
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
