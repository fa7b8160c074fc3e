//! Finds the user's project in the current folder or above it, and chooses its searches for `test`.
//!
//! A *search* runs many seeds of the same code. A *guest* is a Raft node written for raftbox. It is a Rust crate, or a
//! *script* in JavaScript.

use crate::Error;
use crate::cli::results::runs::Runs;
use crate::cluster::guests::Guests;
use crate::cluster::scripts::is_script;
use crate::environment::quoted;
use crate::subject::{GoTests, Subject};
use raftbox_event::units::Span;
use raftbox_gate::script::FILE_NAME;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::hunt::ledger::short_hash;
use std::fs;
use std::io::{self, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use toml::{Table, Value};

/// The name of the cluster file that `raftbox new` and `raftbox init` write.
pub(crate) const CLUSTER_FILE: &str = "cluster.toml";

/// One minute.
const BUDGET_OF_TESTS: Span = Span(60_000_000);

/// The code that a folder has to test. The paths are relative to the current folder.
pub(crate) enum Project {
    Cluster(PathBuf),
    Guest(PathBuf),
    GoTests,
    RustTests,
}

/// A search before the user's flags apply.
pub(crate) struct DefaultSearch {
    pub(crate) runs: Runs,
    /// Its seeds and its budget, unless the user chooses seeds.
    pub(crate) seeds: Option<Range<u64>>,
    pub(crate) budget: Option<Span>,
    /// Whether the user has named its subject.
    pub(crate) is_named: bool,
}

impl DefaultSearch {
    pub(crate) fn new(subject: Subject, seed_count: u64) -> Self {
        Self { runs: Runs::new(subject), seeds: Some(0..seed_count), budget: None, is_named: false }
    }

    /// Returns the search of a scenario. Without a guest, it runs the built-in node.
    pub(crate) fn of_scenario(name: &str, guest: Option<PathBuf>, seed_count: u64) -> Self {
        let mut search = Self::new(Subject::Scenario(name.to_owned()), seed_count);
        search.runs.changes.guest = guest;
        search
    }
}

impl Project {
    /// Finds the nearest project, as cargo and Go do. Returns it with its folder.
    pub(crate) fn find() -> Result<(Self, PathBuf), Error> {
        for folder in enclosing_folders() {
            if let Some(project) = Self::in_folder(&folder)? {
                return Ok((project, folder));
            }
        }
        Err(wrong(
            "there is nothing to test here: expected cluster.toml, Cargo.toml, go.mod or raft.js in this folder or above it\n  \
             `raftbox new my-raft` creates a Raft node, and `raftbox test FILE.wasm` runs a program",
        ))
    }

    pub(crate) fn in_folder(folder: &Path) -> Result<Option<Self>, Error> {
        if let Some(file) = cluster_file(folder)? {
            return Ok(Some(Self::Cluster(file)));
        }

        let has_go = ["go.mod", "go.work"].iter().any(|name| folder.join(name).is_file());
        match (folder.join("Cargo.toml").is_file(), has_go) {
            (true, _) if is_guest_crate(folder) => Ok(Some(Self::Guest(folder.to_owned()))),
            (true, true) => Err(wrong("this project has Go and Rust; run `raftbox go test` or `raftbox cargo test`")),
            (true, false) => Ok(Some(Self::RustTests)),
            (false, true) => Ok(Some(Self::GoTests)),
            (false, false) => Ok(script_in(folder).map(Self::Guest)),
        }
    }

    /// Returns the searches of this project.
    pub(crate) fn searches(&self) -> Vec<DefaultSearch> {
        // One seed of a test suite takes anything from a millisecond to minutes, so tests also get a budget.
        let of_tests = |subject| DefaultSearch { budget: Some(BUDGET_OF_TESTS), ..DefaultSearch::new(subject, 100) };
        match self {
            Self::Cluster(file) => vec![DefaultSearch::new(Subject::Cluster(file.to_string_lossy().into_owned()), 20)],
            Self::Guest(guest) => {
                // A script is several times slower than compiled code.
                let [deep_seeds, chaos_seeds] = if is_script(guest) { [100, 20] } else { [200, 100] };
                // The scenario `deep` comes first, because its failures have few steps. The scenario `chaos` is needed
                // too, because only it has racing timers and bad networks.
                vec![
                    DefaultSearch::of_scenario("deep", Some(guest.clone()), deep_seeds),
                    DefaultSearch::of_scenario("chaos", Some(guest.clone()), chaos_seeds),
                ]
            }
            Self::GoTests => vec![of_tests(Subject::Go(GoTests::new(vec!["./...".into()])))],
            Self::RustTests => vec![of_tests(Subject::Cargo(Vec::new()))],
        }
    }
}

/// Returns `.`, `..`, `../..` and so on, up to the root.
fn enclosing_folders() -> impl Iterator<Item = PathBuf> {
    let depth = std::env::current_dir().map_or(1, |folder| folder.ancestors().count());
    (0..depth).map(|levels| if levels == 0 { ".".into() } else { PathBuf::from_iter(vec![".."; levels]) })
}

fn read_toml(file: &Path) -> Option<Table> {
    files::read_scenario(file).ok()?.parse().ok()
}

/// Returns the cluster file of a folder. In the current folder, that can have any name if it is the only one.
fn cluster_file(folder: &Path) -> Result<Option<PathBuf>, Error> {
    if folder != Path::new(".") {
        return Ok(Some(folder.join(CLUSTER_FILE)).filter(|file| file.is_file()));
    }
    if Path::new(CLUSTER_FILE).is_file() {
        return Ok(Some(CLUSTER_FILE.into()));
    }

    let mut found = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let file = PathBuf::from(entry.file_name());
        let is_toml = file.extension().is_some_and(|extension| extension == "toml") && file.is_file();
        if is_toml && is_cluster_file(&file) {
            found.push(file);
        }
    }
    found.sort();
    if found.len() > 1 {
        let names = Vec::from_iter(found.iter().map(|file| quoted(&file.to_string_lossy())));
        let example = format!("raftbox test {}", names[0]);
        return Err(wrong(format!(
            "this folder has several cluster files: {}\n  choose one: {example}",
            names.join(", ")
        )));
    }
    Ok(found.pop())
}

/// Returns the script of a folder, under the name that `raftbox new` and the workshop give it.
fn script_in(folder: &Path) -> Option<PathBuf> {
    let script = if folder == Path::new(".") { FILE_NAME.into() } else { folder.join(FILE_NAME) };
    script.is_file().then_some(script)
}

/// Whether a folder has a crate that builds a WebAssembly module on `raftbox-abi`.
fn is_guest_crate(folder: &Path) -> bool {
    let Some(manifest) = read_toml(&folder.join("Cargo.toml")).map(Value::Table) else { return false };

    let crate_types = manifest.get("lib").and_then(|lib| lib.get("crate-type")?.as_array());
    let is_module = crate_types.is_some_and(|types| types.contains(&"cdylib".into()));

    // A dependency can be for one target only, and can have another name.
    let targets = manifest.get("target").and_then(Value::as_table).into_iter().flat_map(Table::values);
    let mut dependencies =
        targets.chain([&manifest]).filter_map(|table| table.get("dependencies")?.as_table()).flatten();
    is_module
        && dependencies.any(|(name, keys)| keys.get("package").and_then(Value::as_str).unwrap_or(name) == "raftbox-abi")
}

/// Returns the guest in the current folder or above it.
pub(crate) fn enclosing_guest() -> Option<PathBuf> {
    enclosing_folders().find_map(|folder| if is_guest_crate(&folder) { Some(folder) } else { script_in(&folder) })
}

/// Whether a file describes a cluster of servers.
pub(crate) fn is_cluster_file(file: &Path) -> bool {
    read_toml(file).is_some_and(|table| table.contains_key("program"))
}

/// Whether a file is a scenario of Raft guests, and no cluster file. A file with a mistake in its syntax is neither.
pub(crate) fn is_scenario_of_guests(file: &Path) -> bool {
    read_toml(file).is_some_and(|table| !table.contains_key("program"))
}

/// Warns a user who works in the folder of a guest, and runs only the built-in node.
pub(crate) fn warn_of_untested_guest(guests: Option<&Guests>, err: &mut dyn Write) -> io::Result<()> {
    if guests.is_none_or(|guests| guests.except_built_in().next().is_some()) {
        return Ok(());
    }
    let Some(guest) = enclosing_guest() else { return Ok(()) };
    writeln!(err, "warning: this runs the built-in node, not your guest; add `--guest {}`", guest.display())
}

/// Returns a name for the current folder, for files in the cache.
pub(crate) fn folder_hash() -> String {
    short_hash(std::env::current_dir().unwrap_or_default().as_os_str().as_encoded_bytes())
}
