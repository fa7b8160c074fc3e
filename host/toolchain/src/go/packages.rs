//! Lists the packages that the user names, with their files for WASI, for Linux and for the user's machine.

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
    /// The words that name it if its import path does not: its files, or the way to its folder.
    words: Vec<String>,
}

impl Package {
    /// Returns the words that name it in a command of Go.
    #[must_use]
    pub fn patterns(&self) -> Vec<String> {
        if self.words.is_empty() { vec![self.path.clone()] } else { self.words.clone() }
    }
}

/// The import path of a package whose files the user lists.
const LISTED: &str = "command-line-arguments";
const FIELDS: &str = "-json=ImportPath,Dir,Module,Error,GoFiles,CgoFiles,InvalidGoFiles,TestGoFiles,XTestGoFiles";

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
}

impl Toolchain {
    fn entries(&self, flags: &Flags, system: Platform) -> Result<BTreeMap<String, Entry>, ProgramError> {
        // `go list` is no part of `go test`, so it does not know this flag.
        let build = flags.build.iter().filter(|flag| !flag.starts_with("-vet=")).cloned().collect();
        let args = [["list", "-e", FIELDS].map(str::to_owned).into(), build, flags.packages.clone()];
        let text = run_go(&args.concat(), self.context(flags), system)?;
        let entries = serde_json::Deserializer::from_str(&text).into_iter::<Entry>();
        let entries: Result<_, _> =
            entries.map(|entry| entry.map(|entry| (entry.import_path.clone(), entry))).collect();
        entries.map_err(|error| ProgramError(format!("cannot read the output of `go list`: {error}")))
    }

    /// Lists the packages that match the patterns. A mistake in their sources shows only in their build.
    ///
    /// # Errors
    /// If Go finds no such packages.
    pub fn packages(&self, flags: &Flags) -> Result<Vec<Package>, ProgramError> {
        let [wasi, linux, native] = std::thread::scope(|scope| {
            let lists = [WASI, LINUX, NATIVE].map(|system| scope.spawn(move || self.entries(flags, system)));
            lists.map(|list| list.join().expect("it does not panic"))
        });
        let lists = [wasi?, linux?, native?];
        let package = |(path, entry): (&String, &Entry)| {
            let files = lists.each_ref().map(|list| list.get(path).map(Entry::files).unwrap_or_default());
            if let Some(error) = entry.error["Err"].as_str().filter(|_| files.iter().all(Files::is_empty)) {
                return Err(ProgramError(error.into()));
            }
            let (has_tests, [wasi, linux, native]) = (files.iter().any(|files| !files.tests.is_empty()), files);
            let around = || entry.dir.ancestors().find(|folder| path == LISTED && folder.join("go.mod").exists());
            let module = entry.module["Dir"].as_str().map(Path::new).or_else(around).unwrap_or(&entry.dir).to_owned();
            let words = match path.as_str() {
                LISTED => flags.packages.clone(),
                _ => Vec::from_iter(path.starts_with("_/").then(|| relative_pattern(flags, &entry.dir))),
            };
            Ok(Package { path: path.clone(), folder: entry.dir.clone(), module, has_tests, wasi, linux, native, words })
        };
        BTreeMap::from_iter(lists.iter().flatten()).into_iter().map(package).collect()
    }
}
