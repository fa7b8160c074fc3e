//! Builds the program in a folder, or takes it from the cache without asking Go, if none of its sources has changed.

use super::flags::Flags;
use super::{Layout, Toolchain};
use crate::adapter::Operations;
use crate::memo::{Memo, Stamp};
use raftbox_programs::ProgramError;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::PoisonError;

/// The endings of the files in a package that Go reads.
const ENDINGS: [&str; 7] = ["go", "s", "S", "h", "c", "syso", "pgo"];
/// The files in a folder, or above it, that choose its modules.
const OF_MODULES: [&str; 5] = ["go.mod", "go.sum", "go.work", "go.work.sum", "vendor/modules.txt"];
/// The flags by which a build reads files that `Inputs` does not track. Such a build is not cached.
const OPEN_FLAGS: [&str; 6] = ["-overlay", "-modfile", "-toolexec", "-pgo", "-pkgdir", "@"];

/// A built program.
#[derive(Debug, Serialize, Deserialize)]
pub struct Program {
    /// Its module.
    #[serde(skip)]
    pub module: Vec<u8>,
    /// The folders that it sees.
    pub layout: Layout,
    /// Its optional operations, if it is an adapter.
    pub operations: Operations,
    /// The warnings of its build.
    pub warnings: Vec<String>,
}

/// The reason why there is no program.
#[derive(Debug)]
pub enum Unbuilt {
    /// Go does not work.
    NoGo(ProgramError),
    /// The messages of the compiler, and the warnings before them.
    Errors(ProgramError, Vec<String>),
}

/// The places that a build has read.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Inputs {
    /// The folders of packages.
    pub(super) packages: BTreeSet<PathBuf>,
    /// Other files, also missing ones.
    pub(super) files: BTreeSet<PathBuf>,
    /// Whether the build may have read further files, because a pattern of `go:embed` can match any. It is then not cached.
    pub(super) is_open: bool,
}

impl Inputs {
    fn stamps(&self) -> BTreeMap<PathBuf, Stamp> {
        let sources = self.packages.iter().flat_map(std::fs::read_dir).flatten().flatten().map(|entry| entry.path());
        let sources = sources.filter(|file| file.extension().is_some_and(|own| ENDINGS.iter().any(|end| own == *end)));
        sources
            .chain(self.files.iter().cloned())
            .filter_map(|file| Stamp::of(&file).map(|stamp| (file, stamp)))
            .collect()
    }

    /// Returns a number that changes with each of the files.
    pub(super) fn hash(&self) -> u64 {
        hash_stamps(&self.stamps())
    }

    /// Returns that number, unless a file may have changed during the step whose result `memo` is to keep.
    pub(super) fn hash_if_settled(&self, memo: &Memo) -> Option<u64> {
        let stamps = self.stamps();
        stamps.values().all(|stamp| memo.has_seen(stamp)).then(|| hash_stamps(&stamps))
    }
}

fn hash_stamps(stamps: &BTreeMap<PathBuf, Stamp>) -> u64 {
    xxhash_rust::xxh3::xxh3_64(format!("{stamps:?}").as_bytes())
}

/// Returns the command `go` in the path, if it belongs to a release. A script in its place can choose another Go each time.
fn released_go(path: &str) -> Option<PathBuf> {
    let name = format!("go{}", std::env::consts::EXE_SUFFIX);
    let go = std::env::split_paths(path).find_map(|folder| folder.join(&name).canonicalize().ok())?;
    go.ancestors().nth(2)?.join("VERSION").exists().then_some(go)
}

/// Returns the key of a build: all that it depends on, apart from files.
fn key(flags: &Flags, variables: &[(String, String)]) -> Option<String> {
    let is_for_go =
        |name: &str| name.starts_with("GO") || name.starts_with("CGO") || ["HOME", "XDG_CONFIG_HOME"].contains(&name);
    let own = BTreeSet::from_iter(variables.iter().filter(|(name, _)| is_for_go(name)));
    let go = released_go(&variables.iter().find(|(name, _)| name.eq_ignore_ascii_case("PATH"))?.1)?;
    Some(format!("{flags:?} {:?} {own:?} {go:?} {:?}", super::paths::working_folder(flags)?, Stamp::of(&go)?))
}

impl Toolchain {
    /// Returns the places that its builds have read, if it knows all.
    fn inputs(&self, flags: &Flags) -> Option<Inputs> {
        let mut inputs = self.inputs.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let current = super::paths::working_folder(flags)?;
        let modules = current.ancestors().chain(self.workspace.iter().map(PathBuf::as_path));
        inputs.files.extend(modules.flat_map(|folder| OF_MODULES.map(|name| folder.join(name))));
        inputs
            .files
            .extend(self.go_work.iter().cloned().chain([self.root().join("go.env"), self.settings_file.clone()]));
        let mut words = flags.build.iter().chain([&self.default_flags]);
        let has_vcs =
            flags.build.iter().rfind(|flag| flag.starts_with("-buildvcs")).is_none_or(|flag| flag != "-buildvcs=false");
        let is_open = words.any(|words| OPEN_FLAGS.iter().any(|flag| words.contains(flag))) || flags.overlay.is_some();
        Some(inputs).filter(|inputs| !inputs.is_open && !is_open && !has_vcs && self.gopath.is_none())
    }
}

impl Program {
    /// Returns the program in the folder of the flags. `variables` are those of this process.
    ///
    /// # Errors
    /// If there is no Go, or the program does not compile.
    pub fn build(cache: &Path, flags: &Flags, variables: &[(String, String)]) -> Result<Self, Unbuilt> {
        let memo = key(flags, variables).and_then(|key| Memo::new(cache, &key));
        if let Some(((program, inputs, known), module)) = memo.as_ref().and_then(Memo::read::<(Self, Inputs, u64)>)
            && inputs.hash() == known
        {
            return Ok(Self { module, ..program });
        }
        let go = Toolchain::find(&cache.join("go"), flags).map_err(Unbuilt::NoGo)?;
        let program = Self::compile(&go, flags).map_err(|failure| Unbuilt::Errors(failure, go.take_warnings()))?;
        if let Some((memo, inputs)) = memo.zip(go.inputs(flags))
            && let Some(hash) = inputs.hash_if_settled(&memo)
        {
            memo.write(&(&program, inputs, hash), &program.module);
        }
        Ok(program)
    }

    fn compile(go: &Toolchain, flags: &Flags) -> Result<Self, ProgramError> {
        let packages = go.packages(flags)?;
        let package = &packages[0];
        let (module, operations) = if flags.is_adapter {
            go.build_adapter(package, flags)?
        } else {
            (go.build_program(package, flags)?, Operations::default())
        };
        Ok(Self { module, layout: go.layout(package), operations, warnings: go.take_warnings() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn each_change_of_a_source_shows_and_no_other_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name| folder.path().join(name);
        let inputs =
            Inputs { packages: [folder.path().into()].into(), files: [path("go.work")].into(), is_open: false };
        let changes = |change: &dyn Fn() -> std::io::Result<()>| {
            let before = inputs.hash();
            change().unwrap();
            inputs.hash() != before
        };
        assert!(changes(&|| fs::write(path("a.go"), "a")) && changes(&|| fs::write(path("a.go"), "ab")));
        assert!(
            changes(&|| fs::rename(path("a.go"), path("a_linux.go"))) && changes(&|| fs::write(path("go.work"), ""))
        );
        assert!(changes(&|| fs::remove_file(path("a_linux.go"))));
        assert!(!changes(&|| fs::write(path("hunt.ledger"), "")));
    }
}
