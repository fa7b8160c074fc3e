//! Drafts the first cluster file of a project, for `raftbox init`.
//!
//! A project mostly says already how its servers run: in its manifests, its compose file and its Dockerfile. This module
//! reads those files. It runs none of their commands, and never opens `.env` or the file of a secret. Each thing that it
//! cannot know becomes a [`Question`], which the file shows as a marked line.
//!
//! ```text
//! compose ──Service──┐
//!                    ├─▶ container ─▶ deployment ─▶ grouping ─┐
//! dockerfile ──Image─┘                                        ├─▶ Draft ─▶ text
//! packages ──────────────────────────Package──────────────────┘
//! ```
//!
//! | file | contents |
//! |---|---|
//! | `packages` | the programs of a Go or Rust project, and their Raft library |
//! | `compose`, `dockerfile` | read those files |
//! | `shell` | the variables and the simple commands in both |
//! | `container` | the way in which one service starts its program |
//! | `secrets` | recognises passwords, and replaces them |
//! | `deployment` | chooses the compose file, and its services that are servers |
//! | `grouping` | joins the servers that differ only in their number |
//! | `text` | writes the cluster file |
//! | `workflow` | the workflow for GitHub |
//! | `calm_run` | runs the cluster without faults, and notes what its servers do |

pub(crate) mod calm_run;
mod compose;
mod container;
mod deployment;
mod dockerfile;
mod grouping;
pub(crate) mod packages;
mod secrets;
mod shell;
pub(crate) mod text;
pub(crate) mod workflow;

use crate::Error;
use deployment::Deployment;
use dockerfile::Image;
use packages::{Choice, Package};
use raftbox_tools::error::wrong;
use std::fs;
use std::path::{Component, Path, PathBuf};

/// Manifests and compose files lie at most this many folders below the project.
const DEPTH_MAX: usize = 3;

/// The content of a new cluster file.
pub(crate) struct Draft {
    pub(crate) server: Choice,
    /// The servers of a compose file, if one has any.
    pub(crate) deployment: Option<Deployment>,
}

/// A thing that only the user knows.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Question {
    text: String,
    /// A line of TOML that could answer it. It is empty if the answer changes another line.
    example: String,
}

impl Question {
    fn new(text: impl Into<String>, example: impl Into<String>) -> Self {
        Self { text: text.into(), example: example.into() }
    }
}

impl Draft {
    /// Reads the project in the current folder. `compose_file` is the user's choice among several.
    pub(crate) fn of_current_folder(compose_file: Option<&Path>) -> Result<Self, Error> {
        let packages = Package::find_all()?;
        if packages.is_empty() {
            return Err(wrong(
                "this folder has no program in Go or Rust; run `raftbox init` beside the go.mod or Cargo.toml of your \
                 server\n  `raftbox new DIR --servers hashicorp-raft` creates an example",
            ));
        }

        let deployment = Deployment::find(compose_file, &packages)?;
        let server = match &deployment {
            Some(deployment) => Choice::of(packages, deployment.program.as_deref(), &deployment.builds),
            None => Choice::of(packages, None, &Image::in_folder(Path::new("."))?.unwrap_or_default().builds),
        };
        Ok(Self { server, deployment })
    }
}

/// Returns the files in the current folder and below it whose names are wanted, the nearest ones first.
fn find_files(is_wanted: &dyn Fn(&str) -> bool) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut folders = vec![PathBuf::from(".")];
    for _ in 0..=DEPTH_MAX {
        let entries = folders.drain(..).flat_map(|folder| fs::read_dir(folder).into_iter().flatten().flatten());
        let mut entries = Vec::from_iter(entries);
        entries.sort_by_key(fs::DirEntry::file_name);

        for entry in entries {
            let name = entry.file_name().to_string_lossy().into_owned();
            // These folders have the code of others, or the results of builds.
            let is_hidden = name.starts_with('.') && !name.contains("docker") && !name.contains("deploy");
            let is_foreign = is_hidden || matches!(&*name, "node_modules" | "target" | "testdata" | "vendor");
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                folders.extend((!is_foreign).then(|| entry.path()));
            } else if is_wanted(&name) {
                found.push(normalize(&entry.path()));
            }
        }
    }
    found
}

/// Removes `.` and `..` from a path as far as possible, without a look at the disk. The current folder is `.`.
fn normalize(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::CurDir => {}
            Component::ParentDir if normal.file_name().is_some() => drop(normal.pop()),
            other => normal.push(other),
        }
    }
    if normal.as_os_str().is_empty() { ".".into() } else { normal }
}

/// Returns the last part of a path in a container, such as `server` for `/usr/bin/server`.
fn base_name(path: &str) -> &str {
    path.trim_end_matches('/').rsplit('/').next().unwrap_or_default()
}
