//! Cargo runs the unit tests of each crate, or prints the command that does.

use crate::tidy::sources;
use raftbox_mutants::here as root;
use std::fs;
use std::path::{Path, PathBuf};
use toml::{Table, Value};

fn read_manifest(folder: &str) -> Table {
    fs::read_to_string(root().join(folder).join("Cargo.toml")).unwrap().parse().unwrap()
}

/// Returns the source file of the `[[test]]` with this name, in the package in a folder.
fn test_source(folder: &str, name: &str) -> Option<PathBuf> {
    let manifest = read_manifest(folder);
    let test = manifest.get("test")?.as_array()?.iter().find(|test| test["name"].as_str() == Some(name))?;
    Some(resolve(Path::new(folder).join(test["path"].as_str()?)))
}

fn resolve(path_from_root: impl AsRef<Path>) -> PathBuf {
    root().join(path_from_root).canonicalize().unwrap()
}

#[test]
fn a_crate_that_does_not_run_its_unit_tests_names_the_command_that_does() {
    let mut checked_count = 0;
    for member in read_manifest("")["workspace"]["members"].as_array().unwrap() {
        let folder = member.as_str().unwrap();
        let manifest = read_manifest(folder);
        let skips_tests = manifest.get("lib").and_then(|lib| lib.get("test")) == Some(&Value::Boolean(false));
        if !skips_tests || !sources(&format!("{folder}/src")).iter().any(|(_, text)| text.contains("#[test]")) {
            continue;
        }

        let name = manifest["package"]["name"].as_str().unwrap().replace("raftbox-", "unit_");
        let library = resolve(format!("{folder}/src/lib.rs"));
        assert_eq!(test_source("tests/unit", &name), Some(library), "tests/unit must have the test {name}");
        let hint = resolve("tests/unit/hint.rs");
        assert_eq!(test_source(folder, "hint"), Some(hint), "{folder} must have the test `hint`, as host/check has");
        checked_count += 1;
    }
    assert_eq!(checked_count, read_manifest("tests/unit")["test"].as_array().unwrap().len());
}
