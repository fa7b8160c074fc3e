//! Resolves the user's patterns, such as `./...`, to Go packages.
//!
//! Go selects the files of a package by platform, so `go list` runs three times. raftbox compiles for WASI, but
//! prefers the files for Linux. The files for the user's own machine (`native`) show which tests a build leaves out.
//!
//! So there are three target systems: WASI, Linux and the user's machine.

use super::Toolchain;
use super::command::{LINUX, NATIVE, Platform, WASI, run_go};
use super::flags::Flags;
use super::paths::relative_pattern;
use raftbox_programs::ProgramError;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The Go files of a package on one system.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Files {
    pub(super) sources: BTreeSet<String>,
    pub(super) tests: BTreeSet<String>,
}

impl Files {
    pub(super) fn is_empty(&self) -> bool {
        self.sources.is_empty() && self.tests.is_empty()
    }
}

/// A Go package.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Package {
    /// The import path.
    pub path: String,
    /// The folder with its sources.
    pub folder: PathBuf,
    /// The folder of its module.
    pub module: PathBuf,
    /// Whether it has tests on any of the three systems.
    pub has_tests: bool,
    pub(super) wasi: Files,
    pub(super) linux: Files,
    pub(super) native: Files,
    /// Its files or its relative folder, if Go does not accept its import path as an argument. Otherwise empty.
    path_arguments: Vec<String>,
}

impl Package {
    /// Returns the arguments that name it in a command of Go.
    #[must_use]
    pub fn patterns(&self) -> Vec<String> {
        if self.path_arguments.is_empty() { vec![self.path.clone()] } else { self.path_arguments.clone() }
    }
}

/// The import path of a package that the user names by its files, as in `go test a.go a_test.go`.
const FILE_LIST_PATH: &str = "command-line-arguments";
const JSON_FLAG: &str = "-json=ImportPath,Dir,Module,Error,GoFiles,CgoFiles,InvalidGoFiles,TestGoFiles,XTestGoFiles";

/// A package as `go list` prints it.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Entry {
    import_path: String,
    dir: PathBuf,
    module: serde_json::Value,
    error: serde_json::Value,
    go_files: Vec<String>,
    cgo_files: Vec<String>,
    invalid_go_files: Vec<String>,
    test_go_files: Vec<String>,
    x_test_go_files: Vec<String>,
}

impl Entry {
    fn files(&self) -> Files {
        let all = [&self.go_files, &self.cgo_files, &self.invalid_go_files, &self.test_go_files, &self.x_test_go_files];
        let (tests, sources) = all.into_iter().flatten().cloned().partition(|file| file.ends_with("_test.go"));
        Files { sources, tests }
    }

    /// Returns the folder of its module, or its own folder if it has no module.
    fn module_folder(&self) -> &Path {
        if let Some(folder) = self.module["Dir"].as_str() {
            return Path::new(folder);
        }
        // Go reports no module for a list of files.
        if self.import_path == FILE_LIST_PATH
            && let Some(folder) = self.dir.ancestors().find(|folder| folder.join("go.mod").exists())
        {
            return folder;
        }
        &self.dir
    }

    fn path_arguments(&self, flags: &Flags) -> Vec<String> {
        if self.import_path == FILE_LIST_PATH {
            flags.packages.clone()
        } else if self.import_path.starts_with("_/") {
            // Go makes up such an import path for a folder outside of `GOPATH`.
            vec![relative_pattern(flags, &self.dir)]
        } else {
            Vec::new()
        }
    }
}

/// The output of `go list` for one platform, by import path.
type Entries = BTreeMap<String, Entry>;

impl Toolchain {
    /// Lists the packages that match the patterns. A mistake in their sources shows only in their build.
    ///
    /// # Errors
    /// If Go finds no such packages.
    pub fn packages(&self, flags: &Flags) -> Result<Vec<Package>, ProgramError> {
        let [wasi, linux, native] = std::thread::scope(|scope| {
            let threads = [WASI, LINUX, NATIVE].map(|platform| scope.spawn(move || self.list_entries(flags, platform)));
            threads.map(|thread| thread.join().expect("it does not panic"))
        });
        let listings = [wasi?, linux?, native?];

        // A package can be missing on some platforms. Its entry comes from the last one that has it.
        let entries: BTreeMap<&String, &Entry> = listings.iter().flatten().collect();
        let mut packages = Vec::new();
        for (path, entry) in entries {
            let files = listings.each_ref().map(|listing| listing.get(path).map(Entry::files).unwrap_or_default());
            if let Some(error) = entry.error["Err"].as_str()
                && files.iter().all(Files::is_empty)
            {
                return Err(ProgramError(error.into()));
            }

            let has_tests = files.iter().any(|files| !files.tests.is_empty());
            let [wasi, linux, native] = files;
            packages.push(Package {
                path: path.clone(),
                folder: entry.dir.clone(),
                module: entry.module_folder().to_owned(),
                has_tests,
                wasi,
                linux,
                native,
                path_arguments: entry.path_arguments(flags),
            });
        }
        Ok(packages)
    }

    fn list_entries(&self, flags: &Flags, platform: Platform) -> Result<Entries, ProgramError> {
        let mut args = ["list", "-e", JSON_FLAG].map(str::to_owned).to_vec();
        args.extend(flags.build_flags_without_vet());
        args.extend_from_slice(&flags.packages);
        let output = run_go(&args, self.context(flags), platform)?;

        let mut entries = Entries::new();
        for entry in serde_json::Deserializer::from_str(&output).into_iter::<Entry>() {
            let entry = entry.map_err(|error| ProgramError(format!("cannot read the output of `go list`: {error}")))?;
            entries.insert(entry.import_path.clone(), entry);
        }
        Ok(entries)
    }
}
