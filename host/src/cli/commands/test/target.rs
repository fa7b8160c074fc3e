//! Finds the kept files and the searches that an argument of `test` stands for.
//!
//! A *kept file* is a regression test from `raftbox keep`. A *search* is a command that runs many seeds. A *guest* is a
//! Raft node written for raftbox.
//!
//! | argument | search |
//! |---|---|
//! | none, or a folder | those of its project |
//! | `cluster.toml` | `cluster cluster.toml --seeds 0..20` |
//! | `chaos`, or a scenario of guests | `hunt chaos`, with the guest in this folder |
//! | `app.wasm` | `test app.wasm` |
//! | a kept file, or `raftbox-kept` | none |

use crate::cli::words::Words;
use crate::cli::work::project::{self, Project};
use crate::cluster::scripts::is_script;
use crate::init::packages::required_raft_library;
use crate::kept::{FOLDER, KeptFile};
use crate::paths::{folder_of, is_scenario_file, without_variant};
use crate::{Error, pack};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::path::{Path, PathBuf};

/// The work for one argument.
#[derive(Default)]
pub(crate) struct Target {
    pub(crate) kept_files: Vec<KeptFile>,
    /// Whether the user has named its only kept file, which then takes all flags.
    pub(crate) is_kept_file: bool,
    /// The commands that search for new failures, with the user's flags.
    pub(crate) searches: Vec<Words>,
    /// The Raft library of a project that has only its tests to run, because it has no cluster file.
    pub(crate) unused_raft_library: Option<String>,
}

impl Target {
    /// Returns the target of each argument. Without any, that is the project in the current folder or above it.
    pub(crate) fn find_all(names: &[PathBuf], flags: &Words) -> Result<Vec<Self>, Error> {
        if names.is_empty() {
            return Ok(vec![Self::find(Path::new("."), flags)?]);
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
        names.iter().map(|name| Self::find(name, flags)).collect()
    }

    fn find(path: &Path, flags: &Words) -> Result<Self, Error> {
        let name = path.to_string_lossy();
        let file = without_variant(&name);
        let is_toml = file.extension().is_some_and(|extension| extension == "toml");

        if path == Path::new(".") {
            let (project, folder) = Project::find()?;
            Self::of_project(&project, &folder, flags)
        } else if path == Path::new(FOLDER) && !path.exists() {
            Self::of_folder(&Project::find()?.1.join(FOLDER), flags)
        } else if path.is_dir() {
            Self::of_folder(path, flags)
        } else if KeptFile::is_one(path) {
            Ok(Self { kept_files: vec![KeptFile::read(path)?], is_kept_file: true, ..Self::default() })
        } else if is_script(path) {
            Self::of_file(&Project::Guest(path.to_owned()), path, flags)
        } else if is_built_in_name(&name) || (is_toml && project::is_scenario_of_guests(file)) {
            Ok(Self::of_scenario(path, flags))
        } else if is_toml || files::is_yaml(file) {
            Self::of_file(&Project::Cluster(path.to_owned()), path, flags)
        } else {
            let verb = if pack::has_cluster(path) { "hunt" } else { "test" };
            Ok(Self { searches: vec![Words(vec![verb.into(), path.into()]).with(flags)], ..Self::default() })
        }
    }

    fn of_folder(folder: &Path, flags: &Words) -> Result<Self, Error> {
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
            Some(project @ (Project::Cluster(_) | Project::Guest(_))) => Self::of_project(&project, folder, flags),
            _ => {
                let what =
                    "this folder has no cluster.toml and no guest; for Go or Rust tests, run `raftbox test` in it";
                Err(wrong(format!("{}: {what}", folder.display())))
            }
        }
    }

    fn of_project(project: &Project, folder: &Path, flags: &Words) -> Result<Self, Error> {
        let kept_files = KeptFile::read_all(&folder.join(FOLDER))?;
        let has_only_tests = matches!(project, Project::GoTests | Project::RustTests);
        let unused_raft_library = has_only_tests.then(|| required_raft_library(folder)).flatten();
        Ok(Self { kept_files, is_kept_file: false, searches: project.searches(flags), unused_raft_library })
    }

    /// A cluster file or a script has only the kept files that refer to it.
    fn of_file(project: &Project, file: &Path, flags: &Words) -> Result<Self, Error> {
        let mut target = Self::of_project(project, folder_of(file), flags)?;
        target.kept_files.retain(|kept_file| kept_file.refers_to(file));
        Ok(target)
    }

    /// A scenario runs the guest that the user works on, or else the built-in node.
    fn of_scenario(name: &Path, flags: &Words) -> Self {
        let mut search = Words(vec!["hunt".into(), name.into()]);
        if !flags.has_flag("--guest")
            && let Some(guest) = project::enclosing_guest()
        {
            search.0.extend(["--guest".into(), guest.into()]);
        }
        Self { searches: vec![search.with(flags)], ..Self::default() }
    }
}

/// Whether a word can only be the name of a built-in scenario, such as `chaos` or `figure-8:by-count`.
fn is_built_in_name(name: &str) -> bool {
    !name.contains('.') && !is_scenario_file(name) && !Path::new(name).exists()
}
