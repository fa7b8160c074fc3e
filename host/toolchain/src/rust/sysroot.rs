//! Builds the standard library with threads and unwinding, once for each Rust. All workspaces share it.

use super::command::run;
use super::installation::Rust;
use super::write_if_changed;
use crate::edit::{self, Sources, files_below};
use crate::edit_list::{EditList, Miss};
use crate::wrapper::TARGET;
use raftbox_programs::ProgramError;
use raftbox_sim::cache;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;

const EDITS: EditList<'_> = EditList { name: "std.edits", text: include_str!("../../rust/std.edits") };
const ADDED: [(&str, &str); 2] = [
    ("std/hooks.rs", include_str!("../../rust/std/hooks.rs")),
    ("std/unix.rs", include_str!("../../rust/std/unix.rs")),
];
/// The flags of all code in a program. The [rewrite](raftbox_programs::lower) needs the lines, and this form of exceptions.
pub(super) const FLAGS: [&str; 4] = [
    "-Ctarget-feature=+atomics",
    "-Cllvm-args=-wasm-use-legacy-eh=false",
    "-Cdebuginfo=line-tables-only",
    "-Crelocation-model=static",
];

impl Rust {
    /// Returns the flag that gives the files of a standard library their usual paths.
    fn hiding(&self, sources: &Path) -> String {
        let commit = self.version.lines().find_map(|line| line.strip_prefix("commit-hash: ")).unwrap_or("unknown");
        format!("--remap-path-prefix={}=/rustc/{commit}", sources.display())
    }

    fn library_folder(&self) -> PathBuf {
        self.rustlib.join("src/rust/library")
    }

    /// Returns the edited sources of the standard library, and the edits that miss.
    pub(super) fn edit_library(&self) -> (Sources, Vec<Miss>) {
        let own_file =
            |name: &str| ADDED.iter().find(|(own_name, _)| *own_name == name).map(|(_, text)| (*text).to_owned());
        Sources::new(&self.library_folder()).edited(EDITS, &own_file)
    }

    /// Writes a changed copy of the sources of the standard library.
    fn copy_library(&self, to: &Path) -> Result<(), ProgramError> {
        // The choice of this Rust has dealt with the misses.
        let (changed, _) = self.edit_library();
        let from = self.library_folder();
        for file in files_below(&from) {
            let copy = to.join(file.strip_prefix(&from).unwrap_or(&file));
            edit::copy(&file, &copy).map_err(ProgramError)?;
        }
        changed.texts.iter().try_for_each(|(name, text)| write_if_changed(&to.join(name), text))
    }

    fn build_library(&self, work: &Path, shows_progress: bool) -> Result<Vec<PathBuf>, ProgramError> {
        self.copy_library(&work.join("library"))?;
        eprintln!("building Rust's standard library with threads; this happens once, and takes about a minute");
        let mut flags = FLAGS.map(str::to_owned).to_vec();
        flags.extend(
            ["-Cpanic=unwind", "-Zforce-unstable-if-unmarked", "--cap-lints=warn", "-Awarnings"].map(Into::into),
        );
        // Dependencies are below the home of cargo, which differs between machines.
        let mut metadata = self.command("cargo");
        metadata.env("RUSTC_BOOTSTRAP", "1").args(["metadata", "--format-version=1"]);
        let manifest = format!("--manifest-path={}", work.join("library/sysroot/Cargo.toml").display());
        let metadata = run(metadata.args(["--filter-platform", TARGET, &manifest]))?;
        let metadata: serde_json::Value = serde_json::from_str(&metadata).unwrap_or_default();
        let manifests = metadata["packages"].as_array().into_iter().flatten().filter(|one| !one["source"].is_null());
        let homes = manifests.filter_map(|one| Path::new(one["manifest_path"].as_str()?).ancestors().nth(2));
        flags.extend(homes.take(1).map(|home| self.hiding(home)).chain([self.hiding(work)]));
        let mut cargo = self.command("cargo");
        cargo.args(["build", "--release", "--target", TARGET, &manifest]);
        cargo
            .args(["--package=std", "--package=test", "--package=sysroot"])
            .arg("--target-dir")
            .arg(work.join("target"));
        cargo.envs([("RUSTC_BOOTSTRAP", "1"), ("CARGO_INCREMENTAL", "0"), ("RUSTC_WRAPPER", "")]);
        cargo.env("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f")).env("__CARGO_DEFAULT_LIB_METADATA", "raftbox");
        run(if shows_progress { cargo.stderr(Stdio::inherit()) } else { cargo.arg("--quiet") })?;
        let files = files_below(&work.join("target").join(TARGET).join("release/deps"));
        Ok(files.into_iter().filter(|file| file.extension().is_some_and(|end| end == "rlib")).collect())
    }

    /// Returns all that its changed standard library depends on.
    pub(super) fn key(&self) -> String {
        format!("{} {} {ADDED:?} {FLAGS:?} {:?}", self.version, EDITS.text, self.lost_features)
    }

    /// Returns the root of the changed standard library in the cache.
    pub(super) fn sysroot(&self, cache: &Path) -> PathBuf {
        cache.join(format!("rust-std-{:016x}", xxhash_rust::xxh3::xxh3_64(self.key().as_bytes())))
    }

    /// Builds that library, unless the cache has it. Cargo shows its progress if `shows_progress`.
    pub(super) fn prepare_std(&self, cache: &Path, shows_progress: bool) -> Result<(), ProgramError> {
        let root = self.sysroot(cache);
        let _lock = super::lock_folder(&root);
        let (work, done) = (root.join("work"), root.join("done"));
        if !done.exists() {
            let to = root.join("lib/rustlib").join(TARGET).join("lib");
            for file in self.build_library(&work, shows_progress)? {
                edit::copy(&file, &to.join(file.file_name().unwrap_or_default())).map_err(ProgramError)?;
            }
            drop(fs::remove_dir_all(&work));
            write_if_changed(&done, "")?;
        }
        cache::mark_used(&root);
        Ok(())
    }
}
