//! Finds the kept files and the searches that an argument of `test` stands for.
//!
//! A *kept file* is a regression test from `raftbox keep`. A *search* runs many seeds of the same code. A *guest* is a
//! Raft node written for raftbox.
//!
//! | argument | search |
//! |---|---|
//! | none, or a folder | those of its project |
//! | `cluster.toml` | 20 seeds of that cluster |
//! | `chaos`, or a scenario of guests | 100 seeds, with the guest in this folder |
//! | `app.wasm` | the usual seed of that program |
//! | a kept file, or `raftbox-kept` | none |

use crate::cli::arguments::file_words::{self, FileWords, Shrink};
use crate::cli::results::runs::Runs;
use crate::cli::work::project::{self, DefaultSearch, Project};
use crate::cluster::scripts::is_script;
use crate::init::packages::required_raft_library;
use crate::kept::{FOLDER, KeptFile};
use crate::paths::{folder_of, is_scenario_file, without_variant};
use crate::subject::{Module, Subject};
use crate::{Error, pack};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The number of seeds of a scenario or a packed cluster, as in `hunt`.
const SEEDS_OF_SCENARIO: u64 = 100;

/// The work for one argument.
#[derive(Default)]
pub(crate) struct Target {
    pub(crate) kept_files: Vec<KeptFile>,
    /// Whether the user has named its only kept file, which then takes all flags.
    pub(crate) is_kept_file: bool,
    pub(crate) searches: Vec<DefaultSearch>,
    /// The Raft library of a project that has only its tests to run, because it has no cluster file.
    pub(crate) unused_raft_library: Option<String>,
}

/// Divides the words of `test`, and returns them with the targets of their files.
pub(super) fn find_all(words: &[OsString]) -> (FileWords, Result<Vec<Target>, Error>) {
    let is_surely_file =
        |path: &Path| path.ends_with(FOLDER) || KeptFile::is_one(path) || project::is_cluster_file(path);

    // For a cluster, the word behind `--shrink` is a file to write. Otherwise it is one more file to test.
    let divided = file_words::divide(words, Shrink::WithFile, &is_surely_file);
    let targets = Target::find_all(&divided.files);
    let with_switch = file_words::divide(words, Shrink::Switch, &is_surely_file);
    if with_switch == divided || targets.iter().flatten().any(Target::has_cluster) {
        return (divided, targets);
    }

    match (Target::find_all(&with_switch.files), targets) {
        // If neither reading works, the user's mistake is in the files that both have.
        (Err(_), Err(error)) => (divided, Err(error)),
        (targets, _) => (with_switch, targets),
    }
}

impl Target {
    fn has_cluster(&self) -> bool {
        let has_kept_cluster =
            self.searches.is_empty() && self.kept_files.iter().any(|file| file.kept.cluster.is_some());
        has_kept_cluster || self.searches.iter().any(|search| matches!(search.runs.subject, Subject::Cluster(_)))
    }

    /// Returns the target of each argument. Without any, that is the project in the current folder or above it.
    fn find_all(names: &[PathBuf]) -> Result<Vec<Self>, Error> {
        if names.is_empty() {
            return Ok(vec![Self::find(Path::new("."))?]);
        }

        // Check all names first, so that a mistake in the last one is reported before any search runs.
        let is_missing = |name: &&PathBuf| {
            let name = name.to_string_lossy();
            !is_built_in_name(&name) && !without_variant(&name).exists()
        };
        if names.len() > 1
            && let Some(missing) = names.iter().find(is_missing)
        {
            return Err(wrong(format!("{}: there is no such file", missing.display())));
        }
        names.iter().map(|name| Self::find(name)).collect()
    }

    fn find(path: &Path) -> Result<Self, Error> {
        let name = path.to_string_lossy();
        let file = without_variant(&name);
        let is_toml = file.extension().is_some_and(|extension| extension == "toml");

        if path == Path::new(".") {
            let (project, folder) = Project::find()?;
            Self::of_project(&project, &folder)
        } else if path == Path::new(FOLDER) && !path.exists() {
            Self::of_folder(&Project::find()?.1.join(FOLDER))
        } else if path.is_dir() {
            Self::of_folder(path)
        } else if KeptFile::is_one(path) {
            Ok(Self { kept_files: vec![KeptFile::read(path)?], is_kept_file: true, ..Self::default() })
        } else if is_script(path) {
            Self::of_file(&Project::Guest(path.to_owned()), path)
        } else if is_built_in_name(&name) || (is_toml && project::is_scenario_of_guests(file)) {
            // A scenario runs the guest that the user works on, or else the built-in node.
            Ok(Self::of_named(DefaultSearch::of_scenario(&name, project::enclosing_guest(), SEEDS_OF_SCENARIO)))
        } else if is_toml || files::is_yaml(file) || project::is_cluster_file(file) {
            Self::of_file(&Project::Cluster(path.to_owned()), path)
        } else if pack::has_cluster(path) {
            Ok(Self::of_named(DefaultSearch::of_scenario(&name, None, SEEDS_OF_SCENARIO)))
        } else {
            let runs = Runs::new(Subject::Module(Module::new(path.to_owned())));
            Ok(Self::of_named(DefaultSearch { runs, seeds: None, budget: None, is_named: true }))
        }
    }

    fn of_folder(folder: &Path) -> Result<Self, Error> {
        if folder.file_name().is_some_and(|name| name == FOLDER) {
            let kept_files = KeptFile::read_all(folder)?;
            if kept_files.is_empty() {
                return Err(wrong(format!(
                    "{}: there is no kept file here; `raftbox keep` writes one",
                    folder.display()
                )));
            }
            return Ok(Self { kept_files, ..Self::default() });
        }

        match Project::in_folder(folder)? {
            Some(project @ (Project::Cluster(_) | Project::Guest(_))) => Self::of_project(&project, folder),
            _ => {
                let what =
                    "this folder has no cluster.toml and no guest; for Go or Rust tests, run `raftbox test` in it";
                Err(wrong(format!("{}: {what}", folder.display())))
            }
        }
    }

    fn of_project(project: &Project, folder: &Path) -> Result<Self, Error> {
        let kept_files = KeptFile::read_all(&folder.join(FOLDER))?;
        let has_only_tests = matches!(project, Project::GoTests | Project::RustTests);
        let unused_raft_library = has_only_tests.then(|| required_raft_library(folder)).flatten();
        Ok(Self { kept_files, is_kept_file: false, searches: project.searches(), unused_raft_library })
    }

    /// A cluster file or a script has only the kept files that refer to it.
    fn of_file(project: &Project, file: &Path) -> Result<Self, Error> {
        let mut target = Self::of_project(project, folder_of(file))?;
        target.kept_files.retain(|kept_file| kept_file.refers_to(file));
        if let [search] = &mut target.searches[..] {
            search.is_named = true;
        }
        Ok(target)
    }

    fn of_named(search: DefaultSearch) -> Self {
        Self { searches: vec![DefaultSearch { is_named: true, ..search }], ..Self::default() }
    }
}

/// Whether a word can only be the name of a built-in scenario, such as `chaos` or `figure-8:by-count`.
fn is_built_in_name(name: &str) -> bool {
    !name.contains('.') && !is_scenario_file(name) && !Path::new(name).exists()
}
