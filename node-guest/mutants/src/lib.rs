//! Builds the *broken nodes*, or mutants. Each is a small patch of the built-in Raft node, with a bug that real Rafts
//! had.
//!
//! They share one build, which `merge` prepares. Each result is an ordinary *guest*: a WebAssembly module that runs as
//! a node.
//!
//! A file `node-guest/mutants/NAME.patch` begins with the lines `about`, `seen`, `property`, `scenario` and `seed`,
//! each as `key: value`. An empty line and a diff of `node-guest` follow.
//!
//! A broken node is built when a scenario names it, so the product contains only the correct one. The `raftbox` command
//! builds it in its checkout. The web page loads it when somebody opens the scenario. The header of a run has its hash,
//! as for any guest.

mod merge;

use merge::PatchedFile;
use raftbox_guest_build::{Guest, Sources};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The name of the module that has the code of all broken nodes.
const MERGED: &str = "broken";

/// A broken node.
#[derive(Clone, Debug)]
pub struct Mutant {
    /// Its name.
    pub name: String,
    /// What is broken, in a sentence.
    pub about: String,
    /// Which real Rafts had it.
    pub seen: String,
    /// The property that it is expected to violate, or `none` if the patch changes the behaviour without violating one.
    pub property: String,
    /// The scenario in which it violates that property.
    pub scenario: String,
    /// A seed that shows the violation.
    pub seed: u64,
    /// The files that differ from the built-in node's, by their path in `node-guest`, with their patched texts.
    pub files: BTreeMap<String, String>,
}

impl Mutant {
    /// Whether it breaks anything.
    #[must_use]
    pub fn is_broken(&self) -> bool {
        self.property != "none"
    }
}

/// The checkout that this was built in.
#[must_use]
pub fn here() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("the package lies in node-guest/mutants")
}

/// Returns all broken nodes of a checkout, in the order of their names.
///
/// # Errors
/// The first patch that cannot be read, or does not apply.
pub fn all(checkout: &Path) -> Result<Vec<Mutant>, String> {
    let folder = checkout.join("node-guest/mutants");
    let files = fs::read_dir(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let mut patches: Vec<PathBuf> = files.filter_map(|file| Some(file.ok()?.path())).collect();
    patches.retain(|path| path.extension().is_some_and(|end| end == "patch"));
    patches.sort();
    patches.iter().map(|path| read(checkout, path)).collect()
}

fn read(checkout: &Path, path: &Path) -> Result<Mutant, String> {
    let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let text = fs::read_to_string(path).map_err(|error| format!("{name}: {error}"))?;
    let (head, diff) = text.split_once("\n\n").ok_or(format!("{name}: no empty line ends what it says of itself"))?;
    let says = |key: &str| {
        let value = head.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(": "));
        value.map(str::to_owned).ok_or(format!("{name}: it does not say its {key}"))
    };
    let mut files = BTreeMap::new();
    let starts: Vec<usize> = diff.match_indices("--- a/").map(|(at, _)| at).chain([diff.len()]).collect();
    for pair in starts.windows(2) {
        let patch = diffy::Patch::from_str(&diff[pair[0]..pair[1]]).map_err(|error| format!("{name}: {error}"))?;
        let file =
            patch.original().and_then(|file| file.strip_prefix("a/")).ok_or(format!("{name}: of which file?"))?;
        let original =
            fs::read_to_string(checkout.join("node-guest").join(file)).map_err(|error| format!("{name}: {error}"))?;
        let applied = diffy::apply(&original, &patch).map_err(|error| format!("{name}: {file}: {error}"))?;
        files.insert(file.to_owned(), applied);
    }
    let seed = says("seed")?.parse().map_err(|_| format!("{name}: a seed is a number"))?;
    let [about, seen, property, scenario] = [says("about")?, says("seen")?, says("property")?, says("scenario")?];
    Ok(Mutant { name, about, seen, property, scenario, seed, files })
}

/// Whether the broken nodes were built in a checkout before.
#[must_use]
pub fn are_built(checkout: &Path) -> bool {
    raftbox_guest_build::file(&target_dir(checkout).join("mutants"), MERGED).exists()
}

/// The folder into which cargo builds.
#[must_use]
pub fn target_dir(checkout: &Path) -> PathBuf {
    let target = std::env::var_os("CARGO_TARGET_DIR").map(PathBuf::from);
    target.unwrap_or_else(|| checkout.join("target"))
}

/// Builds the broken nodes with these `names`, or all for `None`, and returns the module of each by its name. `mutants`
/// lists the broken nodes of the checkout.
///
/// # Errors
/// If a name is unknown, the build fails, or a file cannot be written.
pub fn build(checkout: &Path, mutants: &[Mutant], names: Option<&[&str]>) -> Result<BTreeMap<String, Vec<u8>>, String> {
    let known: Vec<&str> = mutants.iter().map(|mutant| mutant.name.as_str()).collect();
    let names = names.unwrap_or(&known);
    if let Some(unknown) = names.iter().find(|name| !known.contains(name)) {
        return Err(format!("there is no broken node {unknown:?}; there are {}", known.join(", ")));
    }
    if names.is_empty() {
        return Ok(BTreeMap::new());
    }
    if mutants.len() > usize::from(u8::MAX) {
        return Err(format!("the switch of the broken nodes has room for {} of them", u8::MAX));
    }

    let sources = Sources::of_checkout(checkout);
    let guest = Guest { name: MERGED, files: merged_sources(&sources.node, mutants)? };
    let module = raftbox_guest_build::build(&target_dir(checkout).join("mutants"), &sources, &guest)
        .map_err(|what| format!("the broken nodes: {what}"))?;

    let mut modules = BTreeMap::new();
    for (number, name) in (1..=u8::MAX).zip(&known).filter(|(_, name)| names.contains(name)) {
        modules.insert((*name).to_owned(), merge::set_switch(&module, number)?);
    }
    Ok(modules)
}

/// Returns the files in which the merged module differs from the sources in `folder`, by their paths there.
fn merged_sources(folder: &Path, mutants: &[Mutant]) -> Result<BTreeMap<String, String>, String> {
    let mut versions_by_path = BTreeMap::<&str, Vec<PatchedFile<'_>>>::new();
    versions_by_path.insert("lib.rs", Vec::new());
    for (number, mutant) in (1..=u8::MAX).zip(mutants) {
        for (path, text) in &mutant.files {
            let version = PatchedFile { node: &mutant.name, number, text };
            versions_by_path.entry(path.trim_start_matches("src/")).or_default().push(version);
        }
    }

    let mut files = BTreeMap::new();
    for (path, versions) in versions_by_path {
        let original = fs::read_to_string(folder.join(path)).map_err(|error| format!("{path}: {error}"))?;
        files.extend(merge::merge_file(path, &original, &versions)?);
    }

    // A patch can leave a variable without a use.
    let root = files.entry("lib.rs".into()).or_default();
    *root = format!("#![allow(unused)] {root}{}", merge::switch_source());
    Ok(files)
}
