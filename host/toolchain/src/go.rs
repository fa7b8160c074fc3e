//! Builds Go tests and programs for raftbox's simulated machine, with the Go that the user has installed.
//!
//! The machine runs WebAssembly and imitates Linux. So Go compiles for WASI, with a changed standard library. The
//! installation stays as it is: an *overlay* (Go's flag `-overlay`) makes the compiler read changed copies of a few
//! files. raftbox makes these copies from the sources of the Go in use, so they fit each version of it.
//!
//! A caller, such as `raftbox go test`, takes these steps:
//!
//! 1. [`Toolchain::find`] inspects the user's Go, and writes the overlay.
//! 2. [`Toolchain::packages`] resolves patterns such as `./...`.
//! 3. [`Toolchain::build`] or [`Toolchain::build_program`] compiles one package to WebAssembly.
//! 4. [`Layout::settings`] gives the arguments, files and environment with which the result runs.
//!
//! | file | contents |
//! |---|---|
//! | `overlay` | writes the changed copies |
//! | `edits` | the list of the changes |
//! | `points` | the changes by which the host can interrupt goroutines |
//! | `assertions` | switches on the SDK of Antithesis |
//! | `failpoints` | turns the comments of gofail into calls |
//! | `taps` | puts taps into Raft libraries |
//! | `build` | the steps of one build |
//! | `program` | takes an unchanged program from the cache |
//! | `packages` | the packages that the user names |
//! | `listing` | the packages and files that Go has for a system |
//! | `linux_files` | gives packages their files for Linux |
//! | `linux_library` | gives the package `syscall` its declarations for Linux |
//! | `native` | finds packages that need cgo or assembler |
//! | `modules` | shows the changed files of modules to Go |
//! | `linux_tests` | tests for Linux, which Go leaves out for WASI |
//! | `adapter` | makes a program of the user's adapter |
//! | `children` | finds the programs that a test starts |
//! | `course` | puts the watcher into the Raft lab of a course |
//! | `code`, `signature` | tell code from comments and strings, and find functions |
//! | [`harness`] | runs each test in an instance of its own |
//! | [`flags`] | which flags of `go test` are for the build, and which for the test |
//! | `command` | runs the command `go` |
//! | `paths` | the working folder, and the `GOPATH` of sources without a module |
//! | `layout` | the folders and the environment that a built program sees |

mod adapter;
mod assertions;
mod build;
mod children;
mod code;
mod command;
mod course;
mod edits;
mod failpoints;
pub mod flags;
pub mod harness;
mod layout;
mod linux_files;
mod linux_library;
mod linux_tests;
mod listing;
mod modules;
mod native;
mod overlay;
mod packages;
mod paths;
mod points;
mod program;
mod signature;
mod taps;

pub use layout::{Layout, WORK_MAX};
pub use linux_tests::{Tests, Uncompiled};
pub use packages::Package;
pub use program::{Program, Unbuilt};

use crate::tested;
use command::{BuildKind, GoContext, WASI, run_go};
use flags::Flags;
use raftbox_programs::Failure;
use raftbox_sim::cache;
use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// The newest version of the *schedule*: the rules that turn a seed into the timing and order of goroutines.
/// [`crate::compat`] describes the earlier versions.
pub const SCHEDULE: u8 = 6;

/// The user's Go, with the overlay that adapts its standard library. Clones share their warnings and inputs.
#[derive(Clone, Debug)]
pub struct Toolchain {
    /// `GOROOT`, or `root_symlink` if there is one.
    root: PathBuf,
    /// A symlink to `GOROOT`, if this Go lies in the module cache. `create_root_symlink` explains why.
    root_symlink: Option<PathBuf>,
    /// The folders of the workspace's modules, and its `go.work`. It is empty without a workspace.
    workspace: Vec<PathBuf>,
    /// The value of `GOPATH` for sources without a module.
    gopath: Option<PathBuf>,
    /// The user's `go.mod`.
    go_mod: PathBuf,
    /// The user's `go.work`, if there is a workspace.
    go_work: Option<PathBuf>,
    /// The folder in which Go keeps downloaded modules.
    module_cache: PathBuf,
    /// The JSON file that lists the changed copies of the standard library for the compiler.
    overlay: PathBuf,
    /// The folder to which Go writes the built tests and programs.
    output_folder: PathBuf,
    /// The consequence of each change that does not fit this Go, such as "tests cannot start programs".
    pub missing: Vec<&'static str>,
    /// Each warning so far, and whether `take_warnings` has returned it.
    warnings: Arc<Mutex<BTreeMap<String, bool>>>,
    /// The file that `go env -w` writes.
    settings_file: PathBuf,
    /// The value of `GOFLAGS`.
    default_flags: String,
    /// The files and folders that the builds have read. A cached program is valid until one of them changes.
    inputs: Arc<Mutex<program::Inputs>>,
    /// Keeps other processes from removing this toolchain's files from raftbox's cache.
    _cache_lock: Arc<Option<File>>,
}

impl Toolchain {
    /// Finds the user's Go, and writes the overlay to `folder`, which is the folder `go` in raftbox's cache.
    ///
    /// # Errors
    /// If there is no Go, or the folder cannot be written.
    pub fn find(folder: &Path, flags: &Flags) -> Result<Self, Failure> {
        let folder = &std::path::absolute(folder).map_err(|error| Failure(format!("{}: {error}", folder.display())))?;
        let cache_lock = folder.parent().and_then(cache::hold);

        let context = GoContext { folder: flags.folder.as_deref(), ..GoContext::default() };
        let env = GoEnv::query(context)?;

        // Sources without a module are built in GOPATH mode. If no `GOPATH` suits them, they get one without packages.
        let gopath = if env.has_module() || paths::builds_without_module(flags, &env.root) {
            None
        } else {
            Some(paths::find_gopath(flags).unwrap_or_else(|| folder.join("no-gopath")))
        };
        let workspace = match &env.go_work {
            Some(go_work) => list_workspace(go_work, context),
            None => Vec::new(),
        };

        // The overlay must name the library's files by the path under which Go will see them.
        let is_in_module_cache = !env.module_cache.is_empty() && env.root.starts_with(&env.module_cache);
        let root_symlink = if is_in_module_cache { Some(create_root_symlink(&env.root, folder)?) } else { None };
        let root = root_symlink.clone().unwrap_or(env.root);
        let overlay = overlay::write(&root, folder, flags)?;
        if let Some(overlay_folder) = overlay.file.parent() {
            cache::mark_used(overlay_folder);
        }

        let toolchain = Self {
            root,
            root_symlink,
            workspace,
            gopath,
            go_mod: env.go_mod.into(),
            go_work: env.go_work,
            module_cache: env.module_cache.into(),
            overlay: overlay.file,
            output_folder: folder.join("tests"),
            missing: overlay.missing,
            warnings: Arc::default(),
            settings_file: env.settings_file,
            default_flags: env.default_flags,
            inputs: Arc::default(),
            _cache_lock: Arc::new(cache_lock),
        };

        // An unfamiliar version of Go is no error, but the user must learn what may not work.
        for consequence in &toolchain.missing {
            toolchain.warn(format!("with this version of Go {consequence}"));
        }
        if let Some(warning) = untested_version_warning(&env.version) {
            toolchain.warn(warning);
        }
        Ok(toolchain)
    }

    /// Builds the tests of a package, and returns the WebAssembly module.
    ///
    /// # Errors
    /// If the package does not compile. The failure has the messages of the compiler.
    pub fn build(&self, package: &Package, flags: &Flags) -> Result<Vec<u8>, Failure> {
        self.compile(BuildKind::Tests, package, flags, &modules::FileChanges::new())
    }

    /// Builds the program of a package, and returns the WebAssembly module.
    ///
    /// # Errors
    /// If the package does not compile. The failure has the messages of the compiler.
    pub fn build_program(&self, package: &Package, flags: &Flags) -> Result<Vec<u8>, Failure> {
        self.compile(BuildKind::Program, package, flags, &modules::FileChanges::new())
    }

    /// Returns the folders that a test or program of a package sees.
    #[must_use]
    pub fn layout(&self, package: &Package) -> Layout {
        Layout {
            path: package.path.clone(),
            folder: package.folder.clone(),
            module: package.module.clone(),
            root: self.root.clone(),
            workspace: self.workspace.clone(),
        }
    }

    /// Returns the new warnings, sorted. It returns each text only once, even if a later build causes it again.
    #[must_use]
    pub fn take_warnings(&self) -> Vec<String> {
        let mut warnings = self.warnings.lock().unwrap_or_else(PoisonError::into_inner);
        let mut new_warnings = Vec::new();
        for (text, is_taken) in warnings.iter_mut() {
            if !*is_taken {
                *is_taken = true;
                new_warnings.push(text.clone());
            }
        }
        new_warnings
    }

    /// Whether edits of the standard library that the build has asked for fit this Go.
    fn has_edits(&self, edits: edits::LibraryEdits) -> bool {
        !self.missing.contains(&edits.if_missing)
    }

    /// Records a warning for `take_warnings`.
    fn warn(&self, text: String) {
        self.warnings.lock().unwrap_or_else(PoisonError::into_inner).entry(text).or_insert(false);
    }

    /// Returns the context in which `run_go` starts this Go.
    fn context<'a>(&'a self, flags: &'a Flags) -> GoContext<'a> {
        GoContext {
            folder: flags.folder.as_deref(),
            root: self.root_symlink.as_deref(),
            gopath: self.gopath.as_deref(),
        }
    }
}

/// The values of `go env` that raftbox needs. [`Toolchain`] describes those that it keeps.
struct GoEnv {
    root: PathBuf,
    go_work: Option<PathBuf>,
    module_cache: String,
    go_mod: String,
    version: String,
    settings_file: PathBuf,
    default_flags: String,
}

impl GoEnv {
    fn query(context: GoContext<'_>) -> Result<Self, Failure> {
        let args = ["env", "GOROOT", "GOWORK", "GOMODCACHE", "GOMOD", "GOVERSION", "GOENV", "GOFLAGS"];
        let output = run_go(&args.map(str::to_owned), context, WASI)?;

        // Go prints one line for each variable, in the order of the arguments.
        let mut lines = output.lines();
        let mut next_value = || lines.next().unwrap_or_default().trim();
        Ok(Self {
            root: next_value().into(),
            go_work: match next_value() {
                "" | "off" => None,
                file => Some(file.into()),
            },
            module_cache: next_value().into(),
            go_mod: next_value().into(),
            version: next_value().into(),
            settings_file: next_value().into(),
            default_flags: next_value().into(),
        })
    }

    /// Whether Go runs in a module or a workspace. Outside a module, `GOMOD` names the null device.
    fn has_module(&self) -> bool {
        !matches!(self.go_mod.as_str(), "/dev/null" | "NUL") || self.go_work.is_some()
    }
}

/// Returns the flags in `GOFLAGS` that are for the test, or that raftbox refuses. Go itself applies those for the build.
///
/// # Errors
/// If there is no Go.
pub fn default_flags() -> Result<Vec<String>, Failure> {
    let goflags = run_go(&["env".into(), "GOFLAGS".into()], GoContext::default(), WASI)?;
    Ok(goflags.split_whitespace().filter(|flag| !flags::is_for_build(flag)).map(str::to_owned).collect())
}

/// Returns the folders of a workspace's modules, if Go can list them, followed by `go_work` itself.
fn list_workspace(go_work: &Path, context: GoContext<'_>) -> Vec<PathBuf> {
    let args = ["list", "-m", "-f", "{{.Dir}}"].map(str::to_owned);
    let folders = run_go(&args, context, WASI).unwrap_or_default();
    folders.lines().map(PathBuf::from).chain([go_work.to_owned()]).collect()
}

/// Creates a symlink in `folder` to the Go in `root`, and returns its path.
///
/// Go downloads other versions of itself into the module cache. It refuses an overlay for files in that cache, but
/// accepts one through a symlink.
fn create_root_symlink(root: &Path, folder: &Path) -> Result<PathBuf, Failure> {
    #[cfg(unix)]
    use std::os::unix::fs::symlink;
    #[cfg(not(unix))]
    use std::os::windows::fs::symlink_dir as symlink;

    let root_hash = xxhash_rust::xxh3::xxh3_64(root.to_string_lossy().as_bytes());
    let link = folder.join(format!("go-{root_hash:016x}"));
    if link.exists() {
        return Ok(link);
    }

    match std::fs::create_dir_all(folder).and_then(|()| symlink(root, &link)) {
        Ok(()) => Ok(link),
        // Another process has made it meanwhile.
        Err(_) if link.exists() => Ok(link),
        Err(error) => Err(Failure(format!("{}: cannot make this link: {error}", link.display()))),
    }
}

/// Returns a warning if raftbox's changes of the library were not tested with this Go.
///
/// `go_version` is like `go1.26.8`, `go1.28rc1` or `go1.28-devel_…`. Only the minor version counts.
fn untested_version_warning(go_version: &str) -> Option<String> {
    let version = match go_version.split_once("go1.") {
        Some((_, rest)) => {
            let minor: String = rest.chars().take_while(char::is_ascii_digit).collect();
            format!("1.{minor}")
        }
        None => go_version.to_owned(),
    };
    let warning = tested::warning(&version, edits::TESTED_GO_VERSIONS)?;
    Some(format!("Go {version} {warning}"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_an_untested_go_gets_a_warning() {
        let warning = |name| super::untested_version_warning(name).unwrap_or_default();
        assert_eq!(["go1.25rc1", "go1.26.8 X:nodwarf5", "go1.27.99"].map(warning), [""; 3]);
        assert!(warning("go1.24.3").starts_with("Go 1.24 is older than 1.25"));
        assert!(warning("devel go1.99-0123abc").starts_with("Go 1.99 is newer than"));
    }
}
