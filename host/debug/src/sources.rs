//! Finds the source files behind the paths in DWARF, and chooses those that get *probes*: calls of the debugger before
//! each statement.
//!
//! raftbox keeps the user's folders out of a program. So DWARF has `example.org/raft@v1.2.0/log.go` or
//! `raft-0.7.0/src/log.rs`, and the list of the build's packages leads back to the real file.

use raftbox_toolchain::debug::SourcePackage;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// A file with probes, or one in a stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SourceFile {
    /// The name of its package, followed by its path in there.
    pub(crate) name: String,
    /// `None` if its folder is unknown, as for the standard library.
    pub(crate) path: Option<PathBuf>,
    pub(crate) is_own: bool,
}

impl SourceFile {
    /// Whether a user means this file by a text: its path, or the end of that.
    pub(crate) fn is_meant_by(&self, text: &str) -> bool {
        let wanted = Path::new(text.strip_prefix("./").unwrap_or(text));
        Path::new(&self.name).ends_with(wanted) || self.path.as_ref().is_some_and(|path| path.ends_with(wanted))
    }

    /// Returns the last parts of its name.
    pub(crate) fn name_ending(&self, part_count: usize) -> &str {
        let start = self.name.rmatch_indices('/').nth(part_count - 1).map_or(0, |(slash, _)| slash + 1);
        &self.name[start..]
    }
}

/// The sources of one program.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Sources {
    packages: Vec<SourcePackage>,
    /// The user's choice of further files with probes: parts of their names.
    included: Vec<String>,
    /// Whether the files of Raft libraries get probes.
    includes_raft: bool,
    /// The files so far, by their paths in DWARF.
    #[serde(skip)]
    files: Mutex<BTreeMap<String, Arc<SourceFile>>>,
    #[serde(skip)]
    texts: Mutex<BTreeMap<PathBuf, Arc<Vec<String>>>>,
}

impl Sources {
    pub(crate) fn new(packages: Vec<SourcePackage>, included: &[String]) -> Self {
        Self { included: included.to_vec(), includes_raft: true, ..Self::of_own_files(packages) }
    }

    /// Returns sources in which only the user's own files get probes.
    pub(crate) fn of_own_files(packages: Vec<SourcePackage>) -> Self {
        Self { packages, included: Vec::new(), includes_raft: false, files: Mutex::default(), texts: Mutex::default() }
    }

    /// Returns the user's files in Go, also those without code in the program.
    pub(crate) fn listed_own_files(&self) -> impl Iterator<Item = Arc<SourceFile>> {
        let own_packages = self.packages.iter().filter(|package| package.is_own);
        own_packages
            .flat_map(|package| package.go_files.iter().map(|name| self.file(&format!("{}/{name}", package.name))))
    }

    /// Returns the file for a path in DWARF.
    pub(crate) fn file(&self, recorded_path: &str) -> Arc<SourceFile> {
        let mut files = self.files.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = files.get(recorded_path) {
            return Arc::clone(known);
        }
        let file = Arc::new(self.resolve(recorded_path));
        files.insert(recorded_path.into(), Arc::clone(&file));
        file
    }

    fn resolve(&self, recorded_path: &str) -> SourceFile {
        let without_version = without_go_version(self.without_outer_crates(recorded_path));
        let mut candidates = Vec::new();
        for package in &self.packages {
            let below_name = Path::new(&without_version).strip_prefix(&package.name);
            let inner_path = below_name.or_else(|_| Path::new(recorded_path).strip_prefix(&package.folder));
            candidates.extend(inner_path.ok().map(|inner_path| (package, inner_path)));
        }

        // One package can lie inside another, or its name can begin with that of another.
        if let Some((package, inner_path)) = candidates.into_iter().min_by_key(|(_, path)| path.components().count()) {
            let name = format!("{}/{}", package.name, inner_path.display());
            return SourceFile { name, path: Some(package.folder.join(inner_path)), is_own: package.is_own };
        }

        // Go's tests have absolute paths, also for the standard library and for raftbox's copies of modules.
        let path = Some(PathBuf::from(recorded_path)).filter(|path| path.is_absolute() && path.exists());
        let file = SourceFile { name: recorded_path.into(), path, is_own: false };
        SourceFile { name: file.name_ending(3).into(), ..file }
    }

    /// Rust joins a path to the folder of the crate that it compiles, as in `kv-0.1.0/raft-0.7.0/src/log.rs`.
    fn without_outer_crates<'a>(&self, mut path: &'a str) -> &'a str {
        let begins_with_crate =
            |path: &str| self.packages.iter().any(|package| Path::new(path).starts_with(&package.name));
        let mut rest = path;
        while path.ends_with(".rs")
            && let Some((_, inner)) = rest.split_once('/')
        {
            rest = inner;
            if begins_with_crate(inner) {
                path = inner;
            }
        }
        path
    }

    /// Whether a file gets probes: the user's own files do, those with `raft` in their names, and the included ones.
    pub(crate) fn has_probes(&self, file: &SourceFile) -> bool {
        let is_added_by_raftbox = file.name_ending(1).starts_with("raftbox_") || file.name_ending(1) == "_testmain.go";
        let is_raft = self.includes_raft && file.name.replace("raftbox", "").contains("raft");
        let is_included = self.included.iter().any(|part| file.name.contains(part));
        !is_added_by_raftbox && (file.is_own || is_raft || is_included)
    }

    /// Returns the lines of a file. There are none if it cannot be read.
    pub(crate) fn lines(&self, file: &SourceFile) -> Arc<Vec<String>> {
        let Some(path) = &file.path else { return Arc::default() };
        let read = || {
            let bytes = std::fs::read(path).unwrap_or_default();
            Arc::new(String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').lines().map(Into::into).collect())
        };
        Arc::clone(self.texts.lock().unwrap_or_else(PoisonError::into_inner).entry(path.clone()).or_insert_with(read))
    }
}

/// Turns `example.org/raft@v1.2.0/wal/log.go` into `example.org/raft/wal/log.go`, which begins with an import path.
fn without_go_version(path: &str) -> String {
    let Some((module, rest)) = path.split_once('@') else { return path.into() };
    format!("{module}{}", rest.find('/').map_or("", |slash| &rest[slash..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sources(included: &[String]) -> Sources {
        let package = |name: &str, folder: &str, is_own| SourcePackage {
            name: name.into(),
            folder: folder.into(),
            is_own,
            go_files: Vec::new(),
        };
        let packages = vec![
            package("a.org/kv", "/work/raftbox-demo", true),
            package("a.org/raft", "/mod/raft@v1", false),
            package("a.org/raft/wal", "/mod/raft@v1/wal", false),
            package("bolt-1.2.0", "/registry/bolt-1.2.0", false),
        ];
        Sources::new(packages, included)
    }

    #[test]
    fn a_recorded_path_leads_to_the_real_file() {
        let sources = sources(&[]);
        for (recorded, name, path) in [
            ("a.org/kv/main.go", "a.org/kv/main.go", "/work/raftbox-demo/main.go"),
            ("/work/raftbox-demo/main.go", "a.org/kv/main.go", "/work/raftbox-demo/main.go"),
            ("a.org/raft@v1/wal/log.go", "a.org/raft/wal/log.go", "/mod/raft@v1/wal/log.go"),
            ("bolt-1.2.0/src/db.rs", "bolt-1.2.0/src/db.rs", "/registry/bolt-1.2.0/src/db.rs"),
            ("kv-0.1.0/bolt-1.2.0/src/db.rs", "bolt-1.2.0/src/db.rs", "/registry/bolt-1.2.0/src/db.rs"),
        ] {
            let file = sources.file(recorded);
            assert_eq!((file.name.as_str(), file.path.as_deref()), (name, Some(Path::new(path))));
        }
        assert_eq!(sources.file("runtime/proc.go").path, None);
    }

    #[test]
    fn own_code_and_raft_have_probes_and_other_libraries_on_request() {
        let has_probes = |path: &str, included: &[String]| sources(included).has_probes(&sources(included).file(path));
        assert!(has_probes("a.org/kv/main.go", &[]) && has_probes("a.org/raft@v1/raft.go", &[]));
        assert!(!has_probes("a.org/raft@v1/raftbox_tap.go", &[]) && !has_probes("/rustc/raftbox/files.rs", &[]));
        assert!(!has_probes("bolt-1.2.0/src/db.rs", &[]) && has_probes("bolt-1.2.0/src/db.rs", &["bolt".into()]));
    }
}
