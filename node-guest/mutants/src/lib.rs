//! Broken nodes: each a small patch of the built-in one, with a bug that real Rafts had. They are built together, by
//! `raftbox-guest-build`, and are guests like any other.
//!
//! A file `node-guest/mutants/NAME.patch` begins with lines that say what is broken, where that was seen, which property it is
//! expected to break, in which scenario, and with which seed it is known to; then comes a diff of `node-guest`.
//!
//! A broken node is built when a scenario names it, so the product contains only the correct one. The command builds it
//! in its checkout; the page loads it when somebody opens the scenario. The header of a run has its hash, as for any
//! guest.

use raftbox_guest_build::{Guest, Optimized, Sources};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// A broken node.
#[derive(Clone, Debug)]
pub struct Mutant {
    /// Its name.
    pub name: String,
    /// What is broken, in a sentence.
    pub about: String,
    /// Which real Rafts had it.
    pub seen: String,
    /// The property that it is expected to break; `none`, if it is only otherwise.
    pub property: String,
    /// In which scenario.
    pub scenario: String,
    /// A seed by which it does.
    pub seed: u64,
    /// The files that differ from the built-in node's, by their path in `node-guest`, and what they are.
    pub files: BTreeMap<String, String>,
}

impl Mutant {
    /// Whether it breaks anything.
    #[must_use]
    pub fn is_broken(&self) -> bool {
        self.property != "none"
    }

    fn guest(&self) -> Guest<'_> {
        let files = self.files.iter().map(|(path, text)| (path.strip_prefix("src/").unwrap_or(path), text.as_str()));
        Guest { name: &self.name, files: files.collect() }
    }
}

/// The checkout that this was built in.
#[must_use]
pub fn here() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("the package lies in node-guest/mutants")
}

/// All that are in a checkout, in the order of their names.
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

/// Whether broken nodes of these names were built in a checkout before.
#[must_use]
pub fn are_built(checkout: &Path, names: &[&str]) -> bool {
    let folder = target_dir(checkout).join("mutants");
    names.iter().all(|name| raftbox_guest_build::file(&folder, name).exists())
}

/// The folder into which cargo builds.
fn target_dir(checkout: &Path) -> PathBuf {
    let target = std::env::var_os("CARGO_TARGET_DIR").map(PathBuf::from);
    target.unwrap_or_else(|| checkout.join("target"))
}

/// Builds those of these names, or all, for wasm, in a checkout that has these mutants; the bytes of each, by name.
///
/// # Errors
/// If there is none of a name, they do not build, or cannot be written.
pub fn build(checkout: &Path, mutants: &[Mutant], names: Option<&[&str]>) -> Result<BTreeMap<String, Vec<u8>>, String> {
    let known: Vec<&str> = mutants.iter().map(|mutant| mutant.name.as_str()).collect();
    let names = names.unwrap_or(&known);
    if let Some(unknown) = names.iter().find(|name| !known.contains(name)) {
        return Err(format!("there is no broken node {unknown:?}; there are {}", known.join(", ")));
    }
    let guests: Vec<Guest<'_>> = mutants.iter().map(Mutant::guest).collect();
    let (folder, sources) = (target_dir(checkout).join("mutants"), Sources::of_checkout(checkout));
    let built = raftbox_guest_build::build(&folder, &sources, &guests, names, Optimized::Quickly);
    let built = built.map_err(|what| format!("the broken nodes: {what}"))?;
    Ok(names.iter().map(|name| (*name).to_owned()).zip(built).collect())
}
