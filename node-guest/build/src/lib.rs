//! Builds *guests*, the WebAssembly modules that run as nodes: the built-in node, variants of it with deliberate bugs,
//! and the interpreter of scripts.
//!
//! The hash of a guest is part of every run's digest. So its bytes must depend on the sources and the compiler alone,
//! and not on the location of the sources, the settings of the outer build, or where cargo gets its packages. For that,
//! [`build`] copies the sources into a workspace of their own, with its own profile and exact versions of its
//! dependencies, and runs a cargo there. Panic messages carry paths; each of them is replaced by a name that is the
//! same everywhere.
//!
//! | file | purpose |
//! |---|---|
//! | `workspace` | writes the workspace |
//! | [`nested`] | a cargo within cargo: its environment says nothing of the outer build |
//! | `flags`, `link` | the flags of the compiler and of the linker |
//! | [`script`], [`zig`] | the interpreter, and the compiler of its C |

mod flags;
mod link;
pub mod nested;
pub mod script;
mod workspace;
pub mod zig;

use flags::Rustc;
use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
pub use workspace::{abi_manifest, lock_file};

/// The target of guests.
pub const TARGET: &str = "wasm32-unknown-unknown";

/// The variable with the target folder of an outer build. The web page is built in a folder of its own, but shares the
/// built-in node.
pub const OUTER_TARGET_DIR: &str = "RAFTBOX_OUTER_TARGET_DIR";

/// Where the sources of the node are.
#[derive(Clone, Debug)]
pub struct Sources {
    /// The sources of `raftbox-node`: a folder with `lib.rs`.
    pub node: PathBuf,
    /// The sources of `raftbox-abi`.
    pub abi: PathBuf,
}

impl Sources {
    /// Returns the sources in a checkout of raftbox.
    #[must_use]
    pub fn of_checkout(checkout: &Path) -> Self {
        let node_guest = checkout.join("node-guest");
        Self { node: node_guest.join("src"), abi: node_guest.join("abi").join("src") }
    }
}

/// A guest to build.
#[derive(Clone, Debug)]
pub struct Guest<'a> {
    /// Its name, in small letters, digits and `_`.
    pub name: &'a str,
    /// The files that are new or differ from the node's, by their path below `src`, and their texts.
    pub files: BTreeMap<String, String>,
}

/// Returns the target folder of the build whose build script has this `OUT_DIR`. All profiles and targets of that build
/// share this folder.
///
/// # Panics
/// If that is no `OUT_DIR`.
#[must_use]
pub fn target_dir(out: &Path) -> &Path {
    // It is <target dir>/[<triple>/]<profile>/build/...; the last `build` in it is that one.
    let build = out.ancestors().find(|path| path.ends_with("build"));
    let profile = build.and_then(Path::parent).expect("OUT_DIR lies in a folder `build`");
    let dir = profile.parent().expect("a profile's folder lies in the target dir");
    let has_triple = env::var_os("TARGET").is_some_and(|triple| dir.ends_with(triple));
    if has_triple { dir.parent().expect("a triple's folder lies in the target dir") } else { dir }
}

/// Checks that the compiler can build guests, and adds their target if rustup is there. It is the compiler that cargo
/// uses in this folder.
///
/// # Errors
/// If there is no compiler, or the target cannot be added.
pub fn require_target(folder: &Path) -> Result<(), String> {
    flags::require_target(&Rustc::new(&env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()), folder)?, folder)
}

/// Returns the path of the module that [`build`] writes for the guest `name` in `folder`.
#[must_use]
pub fn file(folder: &Path, name: &str) -> PathBuf {
    folder.join("target").join(TARGET).join("guest").join(format!("guest_{name}.wasm"))
}

/// Builds a guest in a workspace in `folder`, and returns its bytes.
///
/// # Errors
/// If it does not build, or a file cannot be written.
pub fn build(folder: &Path, sources: &Sources, guest: &Guest<'_>) -> Result<Vec<u8>, String> {
    let folder = BuildFolder::lock(folder)?;
    workspace::write(&folder.path, sources, guest).map_err(|error| error.to_string())?;

    // The cargo configuration that applies is that of the sources: it may say where packages come from.
    let dependencies = folder.dependencies(&sources.node)?;
    folder.compile(guest.name, &sources.node, &dependencies, &[])?;

    let file = file(&folder.path, guest.name);
    fs::read(&file).map_err(|error| format!("{}: {error}", file.display()))
}

/// The folder of a workspace, which no other process uses meanwhile, and the tools that build it.
struct BuildFolder {
    path: PathBuf,
    cargo: OsString,
    rustc: Rustc,
    _lock: fs::File,
}

impl BuildFolder {
    fn lock(folder: &Path) -> Result<Self, String> {
        let cargo = env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
        let rustc = Rustc::new(&env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()), Path::new("."))?;

        // Cargo is given a path without links, so that what it prints starts with the same one.
        let describe = |error| format!("{}: {error}", folder.display());
        fs::create_dir_all(folder).map_err(describe)?;
        let path = fs::canonicalize(folder).map_err(describe)?;

        // With the feature `full`, the command and its page are built at the same time, and each builds the built-in
        // guest here.
        let lock = fs::File::create(path.join(".lock")).map_err(describe)?;
        // Some file systems have no locks, and cargo does without them there too.
        drop(lock.lock());

        flags::require_target(&rustc, Path::new("."))?;
        Ok(Self { path, cargo, rustc, _lock: lock })
    }

    /// Downloads the dependencies. Returns the folder of each, and its name with its version.
    fn dependencies(&self, working_folder: &Path) -> Result<Vec<(PathBuf, String)>, String> {
        workspace::dependencies(&self.cargo, &self.path.join("Cargo.toml"), working_folder)
    }

    /// Compiles the guest of this name into its [`file`](fn@file).
    fn compile(
        &self,
        name: &str,
        working_folder: &Path,
        dependencies: &[(PathBuf, String)],
        link_args: &[String],
    ) -> Result<(), String> {
        let flags = flags::flags(&self.path, &self.rustc, dependencies, link_args);
        let mut build = nested::nested_cargo(&self.cargo);
        build.current_dir(working_folder).env("CARGO_ENCODED_RUSTFLAGS", flags);
        build.args(["build", "--quiet", "--profile", "guest", "--target", TARGET, &format!("--package=guest-{name}")]);
        build.arg("--manifest-path").arg(self.path.join("Cargo.toml"));
        build.arg("--target-dir").arg(self.path.join("target"));

        match build.status() {
            Ok(status) if status.success() => Ok(()),
            Ok(status) => Err(format!("{name} does not build ({status}); the errors are above")),
            Err(error) => Err(format!("cargo does not start: {error}")),
        }
    }
}
