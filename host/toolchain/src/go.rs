//! Builds Go tests and programs for raftbox's simulated machine, with the Go that the user has.
//!
//! Go itself stays as it is. An *overlay* shows its compiler changed copies of a few files of the standard library. They are
//! made from the sources of the Go in use, so they fit each version of it.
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
//! | `children` | finds the programs that a test starts |
//! | `course` | puts the watcher into the Raft lab of a course |
//! | `code`, `signature` | tell code from comments and strings, and find functions |
//! | [`harness`] | runs each test in an instance of its own |
//! | [`flags`] | which flags of `go test` are for the build, and which for the test |

mod assertions;
mod build;
mod children;
mod code;
mod course;
mod edits;
mod failpoints;
pub mod flags;
pub mod harness;
mod linux_files;
mod linux_library;
mod linux_tests;
mod listing;
mod modules;
mod native;
mod overlay;
mod packages;
mod points;
mod program;
mod signature;
mod taps;

pub use linux_tests::{Tests, Uncompiled};
pub use packages::Package;
pub use program::{Program, Unbuilt};

use crate::{surroundings, tested};
use flags::Flags;
use overlay::Overlay;
use raftbox_programs::{Failure, Settings};
use raftbox_sim::cache;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::{Arc, Mutex, PoisonError};

/// The Go that the user has.
#[derive(Clone, Debug)]
pub struct Toolchain {
    root: PathBuf,
    /// A symlink to `root`, if this Go lies in the module cache. The function `link` explains why.
    link: Option<PathBuf>,
    /// The modules of the workspace, if there is one.
    workspace: Vec<PathBuf>,
    /// The value of `GOPATH` for sources without a module.
    gopath: Option<PathBuf>,
    /// The user's `go.mod`.
    main: PathBuf,
    /// The file of the workspace.
    work: Option<PathBuf>,
    /// The folder in which Go keeps modules.
    modules: PathBuf,
    /// The file that lists the changed copies for the compiler.
    overlay: PathBuf,
    /// The folder for test binaries.
    binaries: PathBuf,
    /// The parts of Go that could not be changed, because this version differs.
    pub missing: Vec<&'static str>,
    /// Each warning of a build, and whether `take_warnings` has returned it.
    warnings: Arc<Mutex<BTreeMap<String, bool>>>,
    /// The file of `go env -w`, and the value of `GOFLAGS`.
    settings_file: PathBuf,
    default_flags: String,
    /// The places that the builds have read.
    inputs: Arc<Mutex<program::Inputs>>,
    /// A lock that keeps other processes from removing these files from the cache.
    _held: Arc<Option<File>>,
}

/// The newest version of the schedule.
pub const SCHEDULE: u8 = 6;

/// `GOOS` and `GOARCH` of the build. `LINUX` has those of the system whose source files the packages get.
const WASI: [&str; 2] = ["wasip1", "wasm"];
const LINUX: [&str; 2] = ["linux", "arm64"];
/// The user's machine, with its own setting for cgo.
const NATIVE: [&str; 2] = ["", ""];

/// The place where Go runs.
#[derive(Clone, Copy, Default)]
struct Place<'a> {
    /// The current folder.
    folder: Option<&'a Path>,
    /// The folder of a Go that is not the one in the path.
    root: Option<&'a Path>,
    /// The value of `GOPATH` for sources without a module.
    gopath: Option<&'a Path>,
}

/// Runs the command `go`, and returns its output.
fn go(args: &[String], place: Place<'_>, [system, processor]: [&str; 2]) -> Result<Output, Failure> {
    let mut command = Command::new(place.root.map_or_else(|| "go".into(), |root| root.join("bin/go")));
    if let Some(root) = place.root {
        command.env("GOROOT", root).env("GOTOOLCHAIN", "local");
    }
    if let Some(gopath) = place.gopath {
        command.env("GO111MODULE", "off").env("GOPATH", gopath);
    }
    command.current_dir(place.folder.unwrap_or(Path::new(".")));
    command.args(args).env("GOOS", system).env("GOARCH", processor);
    command.envs(([system, processor] != NATIVE).then_some(("CGO_ENABLED", "0")));
    command.output().map_err(|error| Failure(format!("cannot run `go`: {error}; install Go from https://go.dev/dl")))
}

/// Runs the command `go`, and returns what it prints. Its error messages become the failure.
fn printed(args: &[String], place: Place<'_>, system: [&str; 2]) -> Result<String, Failure> {
    let Output { status, stdout, stderr } = go(args, place, system)?;
    if status.success() {
        return Ok(String::from_utf8_lossy(&stdout).into_owned());
    }
    let text = [stdout, stderr].map(|text| String::from_utf8_lossy(&text).trim().to_owned()).join("\n");
    // Go's own `FAIL` lines are dropped, because raftbox prints the result itself.
    let errors = text.lines().filter(|line| line.split('\t').next() != Some("FAIL"));
    Err(Failure(Vec::from_iter(errors).join("\n").trim().into()))
}

/// Returns the flags in `GOFLAGS` that are for the test, or that raftbox refuses. Go itself applies those for the build.
///
/// # Errors
/// If there is no Go.
pub fn default_flags() -> Result<Vec<String>, Failure> {
    let set = printed(&["env".into(), "GOFLAGS".into()], Place::default(), WASI)?;
    Ok(set.split_whitespace().filter(|flag| !flags::is_for_build(flag)).map(str::to_owned).collect())
}

/// Returns the folders of the modules in the workspace that Go uses, if there is one.
fn workspace(file: &str, place: Place<'_>) -> Vec<PathBuf> {
    if file.is_empty() || file == "off" {
        return Vec::new();
    }
    let modules = printed(&["list", "-m", "-f", "{{.Dir}}"].map(str::to_owned), place, WASI).unwrap_or_default();
    modules.lines().map(PathBuf::from).chain([PathBuf::from(file)]).collect()
}

/// Returns a symlink to a Go that lies in the module cache, where Go downloads other versions of itself. Go refuses an overlay for
/// files in that cache, but accepts one through a symlink.
fn link(root: &Path, folder: &Path) -> Result<PathBuf, Failure> {
    let name = format!("go-{:016x}", xxhash_rust::xxh3::xxh3_64(root.to_string_lossy().as_bytes()));
    let link = folder.join(name);
    if !link.exists() {
        #[cfg(unix)]
        let made = std::fs::create_dir_all(folder).and_then(|()| std::os::unix::fs::symlink(root, &link));
        #[cfg(not(unix))]
        let made = std::fs::create_dir_all(folder).and_then(|()| std::os::windows::fs::symlink_dir(root, &link));
        // Another process may have made it meanwhile.
        made.or_else(|error| if link.exists() { Ok(()) } else { Err(error) })
            .map_err(|error| Failure(format!("{}: cannot make this link: {error}", link.display())))?;
    }
    Ok(link)
}

/// Returns a warning if the edits of the library were not tested with a Go. Its name is like `go1.26.8`, `go1.28rc1` or `go1.28-devel_…`.
fn untested(name: &str) -> Option<String> {
    let minor = name.split_once("go1.").and_then(|(_, rest)| rest.split(|next: char| !next.is_ascii_digit()).next());
    let version = minor.map_or(name.to_owned(), |minor| format!("1.{minor}"));
    tested::warning(&version, edits::GO).map(|warning| format!("Go {version} {warning}"))
}

/// Returns the folder in which Go runs.
fn current(flags: &Flags) -> Option<PathBuf> {
    flags.folder.as_deref().unwrap_or(Path::new(".")).canonicalize().ok()
}

/// Returns the `GOPATH` for sources without a module: the folder above the nearest `src`. Returns `None` if a file has a relative
/// import, which Go allows only outside of `GOPATH`.
fn gopath(flags: &Flags) -> Option<PathBuf> {
    let current = current(flags)?;
    let mut sources = current.ancestors().map(|folder| folder.join("src")).filter(|folder| folder.is_dir());
    let sources =
        sources.next().filter(|sources| current.starts_with(sources) || sources.parent() == Some(&current))?;
    let folders =
        flags.packages.iter().map(|pattern| current.join(pattern.trim_end_matches("..."))).chain([current.clone()]);
    let files = folders.flat_map(std::fs::read_dir).flatten().flatten().map(|entry| entry.path());
    let mut texts =
        files.filter(|file| file.extension().is_some_and(|end| end == "go")).flat_map(std::fs::read_to_string);
    let is_relative = |line: &str| code::import(line).is_some_and(|path| path.starts_with("../"));
    sources.parent().map(Path::to_owned).filter(|_| !texts.any(|text| text.lines().any(is_relative)))
}

/// Whether plain Go builds these packages without a module: the standard library, and files that import only that. They must not get
/// a `GOPATH`, which would give them the behaviour of Go 1.20.
fn needs_no_module(flags: &Flags, root: &Path) -> bool {
    let is_own = |path: &str| !path.starts_with(['.', '/']) && root.join("src").join(path).is_dir();
    let has_own_imports = |file: &str| {
        let text = std::fs::read_to_string(current(flags).unwrap_or_default().join(file)).unwrap_or_default();
        text.split("\nfunc ").take(1).flat_map(str::lines).filter_map(code::import).all(is_own)
    };
    let fits = |pattern: &String| if pattern.ends_with(".go") { has_own_imports(pattern) } else { is_own(pattern) };
    !flags.packages.is_empty() && flags.packages.iter().all(fits)
}

/// Returns a path relative to the folder in which Go runs. It begins with `.`, so that Go does not take it for an import path.
fn relative(flags: &Flags, to: &Path) -> String {
    let (from, to) = (current(flags).unwrap_or_default(), to.canonicalize().unwrap_or(to.to_owned()));
    let common = from.components().zip(to.components()).take_while(|(one, other)| one == other).count();
    let up = from.components().skip(common).map(|_| "/..".to_owned());
    let down = to.components().skip(common).map(|name| format!("/{}", name.as_os_str().to_string_lossy()));
    format!(".{}", up.chain(down).collect::<String>())
}

impl Toolchain {
    /// Returns the place where this Go runs.
    fn place<'a>(&'a self, flags: &'a Flags) -> Place<'a> {
        Place { folder: flags.folder.as_deref(), root: self.link.as_deref(), gopath: self.gopath.as_deref() }
    }

    /// Finds the user's Go, and writes the changed copies to `folder`, which is the folder `go` in the cache.
    ///
    /// # Errors
    /// If there is no Go, or the folder cannot be written.
    pub fn find(folder: &Path, flags: &Flags) -> Result<Self, Failure> {
        let folder = &std::path::absolute(folder).map_err(|error| Failure(format!("{}: {error}", folder.display())))?;
        let held = folder.parent().and_then(cache::hold);
        let own = Place { folder: flags.folder.as_deref(), ..Place::default() };
        let names = ["env", "GOROOT", "GOWORK", "GOMODCACHE", "GOMOD", "GOVERSION", "GOENV", "GOFLAGS"];
        let known = printed(&names.map(str::to_owned), own, WASI)?;
        let mut known = known.lines().map(str::trim);
        let [root, file, modules, module, version, settings_file, default_flags] =
            [(); 7].map(|()| known.next().unwrap_or_default());
        let has_module = !["/dev/null", "NUL"].contains(&module) || !["", "off"].contains(&file);
        let gopath = (!has_module && !needs_no_module(flags, Path::new(root)))
            .then(|| gopath(flags).unwrap_or_else(|| folder.join("no-gopath")));
        let work = Some(PathBuf::from(file)).filter(|_| !file.is_empty() && file != "off");
        let (root, workspace) = (PathBuf::from(root), workspace(file, own));
        let link = if !modules.is_empty() && root.starts_with(modules) { Some(link(&root, folder)?) } else { None };
        let root = link.clone().unwrap_or(root);
        let Overlay { file, missing } = overlay::write(&root, folder, flags)?;
        file.parent().into_iter().for_each(cache::mark_used);
        let warnings =
            missing.iter().map(|missing| format!("with this version of Go {missing}")).chain(untested(version));
        let warnings = Arc::new(Mutex::new(warnings.map(|warning| (warning, false)).collect()));
        Ok(Self {
            root,
            link,
            workspace,
            main: module.into(),
            work,
            gopath,
            modules: modules.into(),
            overlay: file,
            binaries: folder.join("tests"),
            missing,
            warnings,
            settings_file: settings_file.into(),
            default_flags: default_flags.into(),
            inputs: Arc::default(),
            _held: Arc::new(held),
        })
    }

    /// Builds the tests of a package, and returns the module.
    ///
    /// # Errors
    /// If the package does not compile. The failure has the messages of the compiler.
    pub fn build(&self, package: &Package, flags: &Flags) -> Result<Vec<u8>, Failure> {
        self.compile(&["test", "-c"], package, flags, &modules::Changes::new())
    }

    /// Builds the program of a package, and returns the module.
    ///
    /// # Errors
    /// If the package does not compile. The failure has the messages of the compiler.
    pub fn build_program(&self, package: &Package, flags: &Flags) -> Result<Vec<u8>, Failure> {
        self.compile(&["build"], package, flags, &modules::Changes::new())
    }

    fn warn(&self, text: String) {
        self.warnings.lock().unwrap_or_else(PoisonError::into_inner).entry(text).or_insert(false);
    }

    /// Returns the warnings of the builds so far. It returns each only once.
    #[must_use]
    pub fn take_warnings(&self) -> Vec<String> {
        let mut all = self.warnings.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter_mut()
            .filter_map(|(text, is_taken)| (!std::mem::replace(is_taken, true)).then(|| text.clone()))
            .collect()
    }

    /// Has Go build the sources that some patterns name, and returns the module.
    fn link(
        &self,
        verb: &[&str],
        patterns: &[String],
        source: &Path,
        flags: &Flags,
        overlay: &Path,
    ) -> Result<Vec<u8>, Failure> {
        // Go does not link a program again if the file is up to date, so each build has a file of its own.
        let words = [&flags.build[..], patterns].concat().join("\0");
        let key = format!("{}\0{words}\0{}\0{}", source.display(), overlay.display(), verb[0]);
        let name = source.file_stem().unwrap_or_default().to_string_lossy();
        let file = self.binaries.join(format!("{name}-{:016x}.wasm", xxhash_rust::xxh3::xxh3_64(key.as_bytes())));
        std::fs::create_dir_all(&self.binaries)
            .map_err(|error| Failure(format!("{}: cannot create this folder: {error}", self.binaries.display())))?;
        let own = ["-overlay", &overlay.to_string_lossy(), "-o", &file.to_string_lossy()].map(str::to_owned);
        let build = flags.build.iter().filter(|flag| verb[0] == "test" || !flag.starts_with("-vet=")).cloned();
        let args =
            Vec::from_iter(verb.iter().map(|word| (*word).to_owned()).chain(own).chain(build).chain(patterns.to_vec()));
        printed(&args, self.place(flags), WASI)?;
        cache::mark_used(&file);
        std::fs::read(&file).map_err(|error| Failure(format!("{}: cannot read this program: {error}", file.display())))
    }

    /// Returns the folders that a test or program of a package sees.
    #[must_use]
    pub fn layout(&self, Package { path, folder, module, .. }: &Package) -> Layout {
        let (root, workspace) = (self.root.clone(), self.workspace.clone());
        Layout { path: path.clone(), folder: folder.clone(), module: module.clone(), root, workspace }
    }
}

/// The import path of a package, and the folders of itself, its module, its Go and its workspace.
#[derive(Debug, Serialize, Deserialize)]
pub struct Layout {
    path: String,
    folder: PathBuf,
    module: PathBuf,
    root: PathBuf,
    workspace: Vec<PathBuf>,
}

impl Layout {
    /// Returns the settings of a test or program: its arguments and files, and the part of the environment that it can
    /// read.
    #[must_use]
    pub fn settings(&self, module: &[u8], flags: &Flags, environment: &[(String, String)]) -> Settings {
        let name = self.path.rsplit('/').next().unwrap_or(&self.path);
        let text = |path: &Path| path.to_string_lossy().into_owned();
        let zones = (ZONES.to_owned(), self.root.join("lib/time/zoneinfo.zip"));
        // No timeout of raftbox: Go's own `-test.timeout` ends the test, and prints the stacks.
        let mut settings = Settings { timeout: u64::MAX, work: WORK_MAX, ..Settings::new(format!("{name}.test")) };
        settings.has_schedule_5 = flags.has_schedule_5();
        settings.has_schedule_6 = flags.is_for_cluster || flags.schedule.is_none_or(|version| version > 5);
        settings.args.extend(flags.test.iter().cloned());
        settings.mounts = vec![(text(&self.module), self.module.clone()), zones];
        settings.mounts.extend(self.workspace.iter().map(|path| (text(path), path.clone())));
        // Go's own tests read these folders.
        let shared = ["lib/time", "src/testdata"].map(|name| self.root.join(name)).map(|path| (text(&path), path));
        settings.mounts.extend(shared.into_iter().filter(|_| self.folder.starts_with(&self.root)));
        settings.mounts.retain(|(_, source)| source.exists());
        let debug = environment.iter().find(|(name, _)| name == "GODEBUG").map(|(_, value)| format!("{value},"));
        settings.environment.extend([
            ("PWD".into(), text(&self.folder)),
            ("ZONEINFO".into(), ZONES.into()),
            // With more memory the garbage collector runs less often. That saves a quarter of the time of large tests.
            ("GOGC".into(), "400".into()),
            ("GOMEMLIMIT".into(), "2048MiB".into()),
            // On wasm, the addresses of functions look like invalid pointers into a large heap. So Go's check for those must be off.
            ("GODEBUG".into(), debug.unwrap_or_default() + "invalidptr=0"),
        ]);
        if flags.is_steady() {
            surroundings::ask_for_assertions(&mut settings, module);
        }
        surroundings::pass_on(&mut settings, environment, module);
        settings
    }
}

/// The most instructions that a program may run without waiting. It is high, because tests with `testing/synctest` never wait for
/// the host. Their own timeout ends them earlier.
pub const WORK_MAX: u64 = 10_000_000_000_000;
/// The path of the time zones that come with Go.
const ZONES: &str = "/usr/share/zoneinfo.zip";

#[cfg(test)]
mod tests {
    #[test]
    fn only_an_untested_go_gets_a_warning() {
        let warning = |name| super::untested(name).unwrap_or_default();
        assert_eq!(["go1.25rc1", "go1.26.8 X:nodwarf5", "go1.27.99"].map(warning), [""; 3]);
        assert!(warning("go1.24.3").starts_with("Go 1.24 is older than 1.25"));
        assert!(warning("devel go1.99-0123abc").starts_with("Go 1.99 is newer than"));
    }
}
