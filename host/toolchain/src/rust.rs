//! Builds Rust programs and tests for raftbox's simulated machine, with the user's Rust. Sources and lock files stay as they are.
//!
//! Crates are compiled for `wasm32-wasip2`, for which the standard library and tokio have sockets, but with threads. They are linked with
//! the C library of `wasm32-wasip1-threads`, and with `rust/libc.rs`, which adds the sockets. So Rust and Go programs use the same calls of
//! the host. Then [`raftbox_programs::lower`] rewrites the program for the host's scheduler.
//!
//! | file | contents |
//! |---|---|
//! | `limits` | finds what cannot work, before the build |
//! | `symptoms` | recognises a limit in a failed test or build |
//! | `sources`, `tokens` | find the tests that a program lacks |
//! | `sysroot` | builds the standard library |
//! | `zig`, `native` | find the compiler of C code, and report on that code |
//! | `variables` | reads the variables that cargo gives each test |
//! | [`harness`] | runs the tests of a program, apart or together |

pub mod harness;
mod limits;
mod native;
mod sources;
mod symptoms;
mod sysroot;
mod tokens;
mod variables;
mod zig;

pub use limits::Limits;
pub use native::built_with;

use crate::census::{LeftOut, Reason};
use crate::systems::{LEFT_OUT, LIBC_FILE};
use crate::wrapper::{self, FLAGS_FILE, LINK_FILE, TARGET};
use crate::{c, edit, patches, surroundings};
use raftbox_programs::{Failure, Settings, Workspace};
use raftbox_sim::cache;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use sysroot::Rust;
use variables::Variables;
use zig::Zig;

/// The target whose C library programs use.
const C_TARGET: &str = "wasm32-wasip1-threads";
/// The oldest Rust that is known to do all input and output through the C library.
const OLDEST: u32 = 95;
/// The sources of the missing part of the C library.
const LIBC: [(&str, &str); 11] = [
    ("libc.rs", include_str!("../rust/libc.rs")),
    ("files.rs", include_str!("../rust/files.rs")),
    ("rights.rs", include_str!("../rust/rights.rs")),
    ("threads.rs", include_str!("../rust/threads.rs")),
    ("local.rs", include_str!("../rust/local.rs")),
    ("memory.rs", include_str!("../rust/memory.rs")),
    ("process.rs", include_str!("../rust/process.rs")),
    ("names.rs", include_str!("../rust/names.rs")),
    ("sockets.rs", include_str!("../rust/sockets.rs")),
    ("waiting.rs", include_str!("../rust/waiting.rs")),
    ("unix.rs", include_str!("../rust/unix.rs")),
];
/// The sources of the wrapper, the first one with `main`, and the files that it reads.
const WRAPPER: [(&str, &str); 32] = [
    (
        "main.rs",
        "mod c;\nmod edit;\nmod overlay;\nmod patches;\nmod systems;\nmod wrapper;\nfn main() -> std::process::ExitCode { wrapper::main() }\n",
    ),
    ("c.rs", include_str!("c.rs")),
    ("patches.rs", include_str!("patches.rs")),
    ("edit.rs", include_str!("edit.rs")),
    ("wrapper.rs", include_str!("wrapper.rs")),
    ("overlay.rs", include_str!("overlay.rs")),
    ("systems.rs", include_str!("systems.rs")),
    ("actix-server.edits", include_str!("../rust/actix-server.edits")),
    ("allocator.edits", include_str!("../rust/allocator.edits")),
    ("wait-timeout.edits", include_str!("../rust/wait-timeout.edits")),
    ("rusty-fork.edits", include_str!("../rust/rusty-fork.edits")),
    ("fs4.edits", include_str!("../rust/fs4.edits")),
    ("roots.edits", include_str!("../rust/roots.edits")),
    ("roots.rs", include_str!("../rust/roots.rs")),
    ("socket2.edits", include_str!("../rust/socket2.edits")),
    ("no-browser.edits", include_str!("../rust/no-browser.edits")),
    ("antithesis.edits", include_str!("../rust/antithesis.edits")),
    ("antithesis/catalog.rs", include_str!("../rust/antithesis/catalog.rs")),
    ("antithesis/handler.rs", include_str!("../rust/antithesis/handler.rs")),
    ("tonic.edits", include_str!("../rust/tonic.edits")),
    ("tokio.edits", include_str!("../rust/tokio.edits")),
    ("num-cpus.edits", include_str!("../rust/num-cpus.edits")),
    ("parking-core.edits", include_str!("../rust/parking-core.edits")),
    ("parking-lot.edits", include_str!("../rust/parking-lot.edits")),
    ("raft.edits", include_str!("../rust/raft.edits")),
    ("openraft.edits", include_str!("../rust/openraft.edits")),
    ("taps/reporter.rs", include_str!("../rust/taps/reporter.rs")),
    ("taps/openraft.rs", include_str!("../rust/taps/openraft.rs")),
    ("taps/raft.rs", include_str!("../rust/taps/raft.rs")),
    ("mio.edits", include_str!("../rust/mio.edits")),
    ("tokio/options.rs", include_str!("../rust/tokio/options.rs")),
    ("tokio/signal.rs", include_str!("../rust/tokio/signal.rs")),
];
/// The functions in `threads.rs` that the rewrite or the host calls.
const EXPORTED: [&str; 6] = ["leave", "notify", "overflow", "point", "slice", "wait"];

/// The flags that select targets. With one of them, cargo runs no doc tests.
const TARGETS: [&str; 10] = [
    "--lib",
    "--bin=",
    "--bins",
    "--example=",
    "--examples",
    "--test=",
    "--tests",
    "--bench=",
    "--benches",
    "--all-targets",
];

/// Runs a command, and returns its output. Its error messages become the failure.
fn run(command: &mut Command) -> Result<String, Failure> {
    run_or(command, &|failure| failure)
}

/// Does the same. `explain` gets a failure of the command itself, but not its end by a signal.
fn run_or(command: &mut Command, explain: &dyn Fn(Failure) -> Failure) -> Result<String, Failure> {
    let name = command.get_program().to_string_lossy().into_owned();
    let missing = |error| Failure(format!("cannot run `{name}`: {error}; install Rust from https://rustup.rs"));
    let output = command.output().map_err(missing)?;
    let errors = String::from_utf8_lossy(&output.stderr);
    // The wrapper's warnings about left-out code are passed on, so that missing tests do not look as if they had passed.
    let warnings: BTreeSet<&str> =
        errors.lines().filter(|line| line.contains(LEFT_OUT) || line.contains(patches::UNTAPPED)).collect();
    warnings.iter().filter(|_| output.status.success()).for_each(|warning| eprintln!("{warning}"));
    match errors.trim().trim_start_matches("error: ") {
        _ if output.status.success() => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        _ if output.status.code().is_none() => Err(Failure(format!("a signal ended `{name}`"))),
        "" => Err(explain(Failure(format!("`{name}` failed; its errors are above")))),
        errors => Err(explain(Failure(errors.into()))),
    }
}

fn keep(file: &Path, text: &str) -> Result<(), Failure> {
    edit::keep(file, text).map_err(Failure)
}

/// Keeps other processes from preparing the same folder.
fn lock(folder: &Path) -> Option<File> {
    let file = fs::create_dir_all(folder).and_then(|()| File::create(folder.join("lock")));
    file.ok().inspect(|file| drop(file.lock()))
}

/// A program that cargo has built.
#[derive(Debug)]
pub struct Artifact {
    /// The name of its target in cargo.
    pub name: String,
    /// Its main source file, from the folder of the workspace.
    pub source: PathBuf,
    /// The folder of its package.
    pub package: PathBuf,
    /// The module. It is empty if raftbox can run no test of this target.
    pub module: Vec<u8>,
    /// The tests that it lacks. It may still have those with [`Reason::Cfg`].
    pub left_out: LeftOut,
    /// The variables that cargo gives it, if it is a test.
    variables: Variables,
}

/// The cargo that the user has, for one workspace.
#[derive(Debug)]
pub struct Cargo {
    rust: Rust,
    zig: Option<Zig>,
    /// The flags of the user.
    flags: Vec<String>,
    workspace: PathBuf,
    /// The folder of the build, in the cache.
    build: PathBuf,
    /// A lock that keeps other processes from removing these files from the cache.
    _held: Option<File>,
}

/// Returns the flags with these names, and their values. A name that ends with `=` has a value.
fn selected(flags: &[String], names: &[&str]) -> Vec<String> {
    let (mut kept, mut flags) = (Vec::new(), flags.iter());
    while let Some(flag) = flags.next() {
        let is_joined =
            |name: &&str| name.ends_with('=') && flag.starts_with(if name.len() == 3 { &name[..2] } else { name });
        if names.contains(&format!("{flag}=").as_str()) {
            kept.extend([flag].into_iter().chain(flags.next()).cloned());
        } else if names.contains(&flag.as_str()) || names.iter().any(is_joined) {
            kept.push(flag.clone());
        }
    }
    kept
}

impl Cargo {
    /// Finds the workspace of a folder, and prepares its build in the cache. It adds what Rust lacks if rustup is there.
    ///
    /// # Errors
    /// If there is no package, or no Rust that fits.
    pub fn find(folder: &Path, flags: Vec<String>, cache: &Path) -> Result<Self, Failure> {
        let ask = |program: &str, args: &[&str], more: Vec<String>| {
            run(Command::new(program).current_dir(folder).args(args).args(more))
        };
        let locate = ["locate-project", "--workspace", "--message-format=plain"];
        let manifest = ask("cargo", &locate, selected(&flags, &["--manifest-path="]))?;
        let workspace = Path::new(manifest.trim()).parent().unwrap_or(folder).to_owned();
        let version = ask("rustc", &["--version", "--verbose"], Vec::new())?;
        let parts = Path::new(ask("rustc", &["--print=sysroot"], Vec::new())?.trim()).join("lib/rustlib");
        let rust = Rust { folder: folder.into(), parts, version };
        let minor = rust.version.split('.').nth(1).and_then(|minor| minor.parse::<u32>().ok());
        if minor.is_some_and(|minor| minor < OLDEST) {
            return Err(rust.unfit("it is too old"));
        }
        // rustup fails if two processes add a part at the same time. Some systems cannot lock a folder.
        let lock = File::open(&rust.parts).inspect(|folder| drop(folder.lock()));
        for (kind, name, path) in [("target", C_TARGET, C_TARGET), ("component", "rust-src", "src/rust/library")] {
            let missing = |error| Failure(format!("Rust lacks the {kind} {name}, and rustup cannot add it: {error}"));
            if !rust.parts.join(path).exists() {
                ask("rustup", &[kind, "add", name], Vec::new()).map_err(missing)?;
            }
        }
        drop(lock);
        // Each wrapper and workspace gets its own folder: cargo does not rebuild for a new wrapper, and confuses packages of one name.
        let key =
            format!("{} {workspace:?} {:?} {} {LIBC:?} {WRAPPER:?}", env!("CARGO_PKG_VERSION"), rust.parts, rust.key());
        let zig = Zig::find()?;
        let key = format!("{key} {:?}", zig.as_ref().map(|zig| (&zig.version, zig::HEADERS)));
        let cache = std::path::absolute(cache).map_err(|error| Failure(format!("{}: {error}", cache.display())))?;
        let build = cache.join(format!("rust-{:016x}", xxhash_rust::xxh3::xxh3_64(key.as_bytes())));
        let cargo = Self { rust, zig, flags, workspace, build, _held: cache::hold(&cache) };
        cargo.prepare_wrapper()?;
        cache::mark_used(&cargo.build);
        Ok(cargo)
    }

    /// Returns the path of the wrapper.
    fn wrapper(&self) -> PathBuf {
        self.tool("wrapper")
    }

    /// Returns the path of a program in the folder of the build.
    fn tool(&self, name: &str) -> PathBuf {
        self.build.join(name).with_extension(std::env::consts::EXE_EXTENSION)
    }

    fn linker(&self) -> PathBuf {
        self.rust.parts.join(self.host()).join("bin/rust-lld").with_extension(std::env::consts::EXE_EXTENSION)
    }

    /// Compiles the wrapper, and writes the arguments that it adds.
    fn prepare_wrapper(&self) -> Result<(), Failure> {
        let (_lock, flags) = (lock(&self.build), self.build.join(FLAGS_FILE));
        if flags.exists() {
            return Ok(());
        }
        LIBC.iter().chain(&WRAPPER).try_for_each(|(name, text)| keep(&self.build.join(name), text))?;
        let mut rustc = Command::new("rustc");
        rustc.current_dir(&self.rust.folder).args(["--edition=2024", "--cap-lints=allow", "-o"]).arg(self.wrapper());
        run(rustc.arg(self.build.join(WRAPPER[0].0)))?;
        for tool in [c::CC, c::CXX, c::AR, c::LD].map(|name| self.tool(name)).iter().filter(|_| self.zig.is_some()) {
            fs::copy(self.wrapper(), tool).map_err(|error| Failure(format!("{}: {error}", tool.display())))?;
        }
        keep(
            &flags,
            &format!("{}\n--sysroot={}\n", sysroot::FLAGS.join("\n"), self.rust.sysroot(self.cache()).display()),
        )
    }

    /// Returns the target of the user's machine.
    fn host(&self) -> &str {
        self.rust.version.lines().find_map(|line| line.strip_prefix("host: ")).unwrap_or_default()
    }

    fn cache(&self) -> &Path {
        self.build.parent().unwrap_or(&self.build)
    }

    /// Compiles one of our sources for programs.
    fn compile_own(&self, source: &str, flags: [&str; 2], to: &Path) -> Result<(), Failure> {
        let mut rustc = Command::new("rustc");
        rustc.current_dir(&self.rust.folder).env("RUSTC_BOOTSTRAP", "1").arg(self.build.join(source));
        rustc.args(["--edition=2024", "--crate-type=lib", "--target", TARGET]).args(flags).arg("-o").arg(to);
        rustc.args(["-Copt-level=2", "-Ccodegen-units=1", "-Cpanic=unwind", "-Awarnings"]);
        rustc.arg(format!("@{}", self.build.join(FLAGS_FILE).display()));
        run(rustc.arg(format!("--remap-path-prefix={}=/rustc/raftbox", self.build.display()))).map(drop)
    }

    /// Compiles the missing part of the C library, and writes the arguments that link it.
    fn prepare_link(&self) -> Result<(), Failure> {
        let _lock = lock(&self.build);
        if self.build.join(LINK_FILE).exists() {
            return Ok(());
        }
        let object = self.build.join("libc.o");
        self.compile_own(LIBC[0].0, ["--crate-name=raftbox_libc", "--emit=obj"], &object)?;
        self.compile_own("unix.rs", ["--crate-name=raftbox_unix", "--emit=link"], &self.build.join(LIBC_FILE))?;
        let functions = LIBC
            .iter()
            .flat_map(|(_, text)| text.split("fn __wrap_").skip(1))
            .filter_map(|rest| rest.split('(').next());
        let wrapped = functions.map(|name| format!("--wrap={name}"));
        let exported = EXPORTED.map(|name| format!("--export=raftbox_{name}"));
        let library = self.rust.parts.join(C_TARGET).join("lib/self-contained");
        let files = [library.join("crt1-command.o"), object].map(|file| file.display().to_string());
        // The main thread has as much stack as on Linux.
        let linker = files
            .into_iter()
            .chain(wrapped)
            .chain(exported)
            .chain(["-zstack-size=8388608", "--shared-memory", "--max-memory=4294967296"].map(Into::into));
        let mut lines = format!(
            "-Clinker={}\n-Clinker-flavor=wasm-ld\n-Clink-self-contained=no\n-Cstrip=none\n-Lnative={}\n",
            if self.zig.is_some() { self.tool(c::LD) } else { self.linker() }.display(),
            library.display()
        );
        lines.extend(linker.map(|arg| format!("-Clink-arg={arg}\n")));
        keep(&self.build.join(LINK_FILE), &lines)
    }

    fn command(&self, verb: &str) -> Command {
        let mut cargo = Command::new("cargo");
        cargo.current_dir(&self.rust.folder).args([verb, "--target", TARGET]);
        // The wrapper compiles a library differently for tests, which cargo does not know.
        let is_for_tests = verb == "test";
        cargo.env("CARGO_TARGET_DIR", self.build.join(if is_for_tests { "target" } else { "target/servers" }));
        cargo.envs(is_for_tests.then_some((wrapper::TESTS, "1")));
        cargo.env("RUSTC_WRAPPER", self.wrapper()).env(wrapper::FOLDER, &self.build);
        if let Some(zig) = &self.zig {
            zig.offer(cargo.env(c::LINKER, self.linker()), self.cache(), &|name| self.tool(name));
        }
        // An incremental build gives another program than a fresh one.
        cargo.env("CARGO_INCREMENTAL", "0");
        for profile in ["DEV", "RELEASE"] {
            // The wrapper adds line tables itself. LTO would need a standard library with bitcode.
            cargo.envs(
                [("DEBUG", "false"), ("LTO", "off")]
                    .map(|(key, value)| (format!("CARGO_PROFILE_{profile}_{key}"), value)),
            );
        }
        cargo
    }

    /// Finds the parts of the packages, or of their tests, that cannot work.
    ///
    /// # Errors
    /// If cargo cannot resolve the dependencies.
    pub fn limits(&self, of_tests: bool) -> Result<Limits, Failure> {
        const SELECTING: [&str; 14] = [
            "-p=",
            "--package=",
            "--workspace",
            "--exclude=",
            "--manifest-path=",
            "-F=",
            "--features=",
            "--all-features",
            "--no-default-features",
            "--locked",
            "--offline",
            "--frozen",
            "--config=",
            "-Z=",
        ];
        let mut tree = self.command("tree");
        tree.args(["--prefix=depth", "--color=never", "--edges=normal,no-proc-macro"])
            .args(of_tests.then_some("--edges=dev"));
        Ok(Limits::find(
            &run(tree.args(selected(&self.flags, &SELECTING)))?,
            &self.workspace,
            of_tests,
            self.zig.is_some(),
        ))
    }

    /// Builds the programs or the tests. Cargo shows its progress if `is_shown`.
    ///
    /// # Errors
    /// If something does not compile, or raftbox's changes do not fit this Rust.
    pub fn build(&self, tests: bool, is_shown: bool) -> Result<Vec<Artifact>, Failure> {
        self.rust.prepare(self.cache(), is_shown)?;
        self.prepare_link()?;
        self.zig.iter().try_for_each(|zig| zig.prepare(self.cache()))?;
        let mut cargo = self.command(if tests { "test" } else { "build" });
        cargo.args(tests.then_some("--no-run")).arg("--message-format=json-render-diagnostics").args(&self.flags);
        if !tests {
            // A server runs for long, and each call costs fuel. So it is optimised, but keeps its debug assertions.
            cargo.envs([("CARGO_PROFILE_DEV_OPT_LEVEL", "2"), ("CARGO_PROFILE_DEV_CODEGEN_UNITS", "1")]);
        }
        let messages =
            run(if is_shown { cargo.stderr(Stdio::inherit()) } else { cargo.env("CARGO_TERM_QUIET", "true") });
        let messages = messages.map_err(|Failure(errors)| {
            // The errors went to the terminal, so cargo runs again to capture them.
            let again =
                is_shown.then(|| run(cargo.stderr(Stdio::piped()).env("CARGO_TERM_QUIET", "true")).err()).flatten();
            let shown = again.as_ref().map_or(&errors, |again| &again.0);
            let limit = symptoms::of_native(shown, self.zig.is_some())
                .or_else(|| symptoms::of_dependency(shown, &|| self.metadata()))
                .or(symptoms::of_build(shown).map(Into::into));
            match limit {
                Some(limit) => Failure(format!("{errors}\nnote: perhaps no bug: {limit}")),
                None => Failure(errors),
            }
        })?;
        let messages: Vec<Value> = messages.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        self.artifacts(&messages, tests)
    }

    /// Returns cargo's description of all packages, for all systems.
    fn metadata(&self) -> Option<Value> {
        let mut cargo = Command::new("cargo");
        cargo.current_dir(&self.rust.folder).args(["metadata", "--format-version=1"]);
        cargo.args(selected(&self.flags, &["--manifest-path=", "--locked", "--offline", "--frozen", "--config="]));
        serde_json::from_str(&run(&mut cargo).ok()?).ok()
    }

    /// Has cargo start the wrapper in place of each test that it has built, and returns their variables.
    fn variables(&self) -> Result<BTreeMap<String, Variables>, Failure> {
        let (mut cargo, own) = (self.command("test"), self.wrapper().to_string_lossy().into_owned());
        cargo.args(self.flags.iter().filter(|flag| *flag != "--no-run")).env("CARGO_TERM_QUIET", "true");
        cargo.args(selected(&self.flags, &TARGETS).is_empty().then_some("--tests"));
        // The tests of procedural macros are for the user's machine.
        for target in [TARGET, self.host()] {
            // Cargo splits the variable at spaces. The flag has no such limit, but conflicts with a runner that the user has set as a string.
            if own.contains(char::is_whitespace) {
                cargo.arg(format!("--config=target.'{target}'.runner={}", json!([own, wrapper::VARIABLES])));
            } else {
                let name = target.to_uppercase().replace(['-', '.'], "_");
                cargo.env(format!("CARGO_TARGET_{name}_RUNNER"), format!("{own} {}", wrapper::VARIABLES));
            }
        }
        Ok(variables::read(&run(&mut cargo)?, &cargo))
    }

    /// Returns the programs or the tests in the messages of a build.
    fn artifacts(&self, messages: &[Value], tests: bool) -> Result<Vec<Artifact>, Failure> {
        let packages = messages.iter().filter_map(|message| own_package(message["package_id"].as_str()?)).collect();
        let workspace = Workspace { folder: self.workspace.to_string_lossy().into(), packages };
        let choices = native::choices(messages, self.zig.as_ref());
        let machine =
            tests.then(|| run(Command::new("rustc").current_dir(&self.rust.folder).arg("--print=cfg"))).transpose()?;
        let (mut artifacts, wants_docs) = (Vec::new(), selected(&self.flags, &TARGETS).is_empty());
        let programs = Vec::from_iter(
            messages.iter().filter(|one| one["executable"].is_string() && one["profile"]["test"] == tests),
        );
        let mut variables = if tests && !programs.is_empty() { self.variables()? } else { BTreeMap::new() };
        // A library with `test = false` has no program, but can have doc tests.
        let has_only_docs = |one: &&Value| {
            let is_selected = programs.iter().any(|program| program["package_id"] == one["package_id"]);
            tests && wants_docs && is_selected && one["target"]["doctest"] == true && one["target"]["test"] == false
        };
        for message in programs.iter().copied().chain(messages.iter().filter(has_only_docs)) {
            let text = |pointer| message.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
            let (file, source) = (text("/executable"), Path::new(text("/target/src_path")));
            let (is_module, mut left_out) = (file.ends_with(".wasm"), Vec::new());
            if let Some(machine) = &machine {
                let features =
                    message["features"].as_array().into_iter().flatten().map(|name| format!("feature={name}"));
                let cfg = machine.lines().map(str::to_owned).chain(features).collect();
                let reason = (!is_module).then_some(Reason::ProcMacro);
                left_out = sources::Crate { cfg, workspace: &self.workspace, reason }.doubtful_tests(source);
                left_out.retain(|(reason, _)| match reason {
                    Reason::Doc => wants_docs && message["target"]["doctest"] == true,
                    _ => !file.is_empty(),
                });
            }
            artifacts.push(Artifact {
                name: text("/target/name").into(),
                source: source.strip_prefix(&self.workspace).unwrap_or(source).into(),
                package: Path::new(text("/manifest_path")).parent().unwrap_or(&self.workspace).into(),
                module: match is_module {
                    true => native::finish(lowered(Path::new(file), &workspace)?, text("/target/name"), &choices),
                    false => Vec::new(),
                },
                left_out,
                variables: match variables.remove(file) {
                    None if tests && is_module => {
                        return Err(Failure(format!("cargo does not start {file} with raftbox's runner")));
                    }
                    own => own.unwrap_or_default(),
                },
            });
        }
        artifacts.sort_by(|one, other| one.source.cmp(&other.source));
        Ok(artifacts)
    }

    /// Returns the settings of a program: its files, and the part of the environment that it can read.
    #[must_use]
    pub fn settings(&self, artifact: &Artifact, environment: &[(String, String)]) -> Settings {
        let mut settings = Settings::new(artifact.name.clone());
        settings.mounts = vec![(self.workspace.to_string_lossy().into(), self.workspace.clone())];
        surroundings::ask_for_assertions(&mut settings, &artifact.module);
        surroundings::pass_on(&mut settings, environment, &artifact.module);
        settings.environment.retain(|(name, _)| !name.starts_with("CARGO"));
        // The certificates of the user's system are not on the machine.
        let is_outside = |path: &str| !self.workspace.join(path).starts_with(&self.workspace);
        settings.environment.retain(|(name, path)| !(name.starts_with("SSL_CERT_") && is_outside(path)));
        surroundings::pass_on(&mut settings, &artifact.variables, &artifact.module);
        // Every program reads `RUST_BACKTRACE`, so it would change runs, and WASI has no backtraces. The other one is set below.
        settings.environment.retain(|(name, _)| name != "RUST_BACKTRACE" && name != "CARGO_MANIFEST_DIR");
        // The test can have the paths of `OUT_DIR` and `CARGO_TARGET_TMPDIR` from its build, or from its variables.
        let built = artifact.variables.iter().filter(|(name, _)| name == "OUT_DIR").map(|(_, folder)| folder.into());
        for folder in built.chain([self.build.join("target").join(TARGET).join("tmp")]) {
            let path = folder.to_string_lossy().into_owned();
            let is_named = memchr::memmem::find(&artifact.module, path.as_bytes()).is_some()
                || settings.environment.iter().any(|(_, value)| *value == path);
            settings.mounts.extend((is_named && folder.exists()).then_some((path, folder)));
        }
        let package = artifact.package.to_string_lossy();
        settings.environment.extend(["PWD", "CARGO_MANIFEST_DIR"].map(|name| (name.into(), package.to_string())));
        settings
    }
}

/// Returns `NAME-VERSION` for cargo's identifier of a package that is no download.
fn own_package(id: &str) -> Option<String> {
    native::package(id.strip_prefix("path+")?).map(|(name, version)| format!("{name}-{version}"))
}

/// Rewrites a linked program for the scheduler. The result is cached in a file beside it, which ends with a hash of its inputs.
fn lowered(file: &Path, workspace: &Workspace) -> Result<Vec<u8>, Failure> {
    let linked =
        fs::read(file).map_err(|error| Failure(format!("{}: cannot read this program: {error}", file.display())))?;
    let seed = xxhash_rust::xxh3::xxh3_64(format!("{workspace:?} {}", raftbox_programs::LOWERING).as_bytes());
    let (hash, kept) =
        (xxhash_rust::xxh3::xxh3_128_with_seed(&linked, seed).to_le_bytes(), file.with_extension("lowered"));
    // The hash comes last, so an incomplete file has none.
    if let Some(module) = fs::read(&kept).unwrap_or_default().strip_suffix(&hash) {
        return Ok(module.into());
    }
    let module = raftbox_programs::lower(&linked, workspace)?;
    drop(fs::write(kept, [&module, &hash[..]].concat()));
    Ok(module)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_is_selected_with_its_value_in_each_form() {
        let flags: Vec<String> =
            "-p a --lib -pb --features=c --test d --locked --features e".split(' ').map(Into::into).collect();
        assert_eq!(
            selected(&flags, &["-p=", "--features=", "--locked"]).join(" "),
            "-p a -pb --features=c --locked --features e"
        );
    }
}
