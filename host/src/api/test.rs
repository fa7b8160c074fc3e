//! [`Test`], with which users of the library run tests in Go and Rust under many seeds.
//!
//! It builds each test program as a `Binary`, and compiles that to a `Runner`, which does the work. A package can have
//! several programs. The *scope* of an outcome lists what a seed has tested, and what it has left out.

use crate::environment::Environment;
use crate::scheduling::Scheduling;
use crate::subject::{GoTests, Module, Subject};
use crate::test::{Compiled, RunObserver, Runner, Shrinking, build, count};
use crate::test_binary::{Binary, Language};
use crate::tool::Tool;
use crate::{Error, Outcome, Search, pack};
use raftbox_sim::bug;
use raftbox_toolchain::census::Census;
use raftbox_toolchain::go::flags::Flags;
use raftbox_tools::error::wrong;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;

/// The tests of a Go or Rust package. Each seed runs them under another schedule of goroutines, tasks and timers.
///
/// ```no_run
/// raftbox::Test::go("queue")?.flags(["-run", "TestPop"]).search(0..1000).check();
/// # Ok::<(), raftbox::Error>(())
/// ```
///
/// Time is virtual, so a test that sleeps takes no real time. Seed 0 has the usual schedule. A failure has the name of
/// its test as its property. For several programs that talk over a network, use a [`Cluster`](crate::Cluster).
///
/// The first run or search builds the tests, and the later ones reuse them.
#[must_use]
pub struct Test {
    language: Language,
    /// The folder of a package, or the file of a WASI command or a pack.
    path: PathBuf,
    flags: Vec<String>,
    /// One runner for each program that has tests to run. Unset until a build succeeds.
    runners: OnceLock<Vec<Runner>>,
}

/// The test programs as WebAssembly, before their compilation to machine code.
struct BuiltBinaries {
    binaries: Vec<Binary>,
    /// The tests as the command names them. Each failure is printed with the command that repeats its seed.
    subject: Subject,
}

/// Ignores the single runs of a seed. Only the command line tool needs more than the outcome.
const IGNORE_RUNS: RunObserver<'static> = &|_, _| ();

impl Test {
    fn new(language: Language, path: &Path) -> Result<Self, Error> {
        let expects_folder = language != Language::Wasi;
        if !path.exists() || path.is_dir() != expects_folder {
            let kind = if expects_folder { "folder" } else { "file" };
            return Err(wrong(format!("{}: there is no such {kind}", std::path::absolute(path)?.display())));
        }
        Ok(Self { language, path: path.to_owned(), flags: Vec::new(), runners: OnceLock::new() })
    }

    /// Returns the tests of the Go package in a folder.
    ///
    /// # Errors
    /// If there is no such folder.
    pub fn go(folder: impl AsRef<Path>) -> Result<Self, Error> {
        Self::new(Language::Go, folder.as_ref())
    }

    /// Returns the tests of the Rust package in a folder. They can use threads and tokio. raftbox builds them for
    /// WASI, so keep them in another package than the test that calls this.
    ///
    /// # Errors
    /// If there is no such folder.
    pub fn cargo(folder: impl AsRef<Path>) -> Result<Self, Error> {
        Self::new(Language::Rust, folder.as_ref())
    }

    /// Returns a command for `wasm32-wasip1`, or the tests in a [pack](Self::pack). A command fails if its exit code is
    /// not 0. It sees the current folder as its root.
    ///
    /// # Errors
    /// If there is no such file.
    pub fn wasm(file: impl AsRef<Path>) -> Result<Self, Error> {
        Self::new(Language::Wasi, file.as_ref())
    }

    /// Adds flags of `go test` or `cargo test`, or arguments of a command.
    pub fn flags(mut self, flags: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.flags.extend(flags.into_iter().map(Into::into));
        // Flags can change the build, so the next run builds again.
        Self { runners: OnceLock::new(), ..self }
    }

    /// Returns a search over these seeds.
    pub fn search(&self, seeds: Range<u64>) -> Search<'_> {
        // The search keeps an error of the build, and reports it when it runs.
        let searchable = self.runners().map(|runners| Runner::searchable(runners, Tool::Test, IGNORE_RUNS));
        Search::new(searchable, seeds)
    }

    /// Runs one seed. A failed test is part of the outcome. It is an error if no test has a result.
    ///
    /// # Errors
    /// If the tests do not build, or cannot run. The same holds for all methods below.
    pub fn run(&self, seed: u64) -> Result<Outcome, Error> {
        self.with_runners(seed, |runners| {
            let runs_twice = false;
            let outcome = Runner::run_all(runners, seed, runs_twice, IGNORE_RUNS)?;

            // A seed without failures is no pass if its scope lacks something essential, such as any test that ran.
            let scope = &outcome.tally.recorded;
            if outcome.is_well()
                && let Some(gap) = scope.gaps().iter().find(|gap| gap.prevents_pass)
            {
                return Err(wrong(format!("{}: {}", self.path.display(), gap.message)));
            }

            Ok(outcome)
        })
    }

    /// Runs one seed, and returns all that the tests print.
    pub fn output(&self, seed: u64) -> Result<String, Error> {
        self.with_runners(seed, |runners| Ok(Runner::collect_output(runners, seed)?))
    }

    /// Reduces a failing seed to the few interruptions that it needs, and returns the command that repeats it with
    /// these. With `--shrink`, that command prints the steps around them. Returns `None` if the seed passes.
    pub fn shrink(&self, seed: u64) -> Result<Option<String>, Error> {
        self.with_runners(seed, |runners| {
            let threads = raftbox_tools::hunt::cores();
            let shrinking = Shrinking { threads, cancelled: &AtomicBool::new(false), progress: &|_| () };
            for runner in runners {
                if let Some(shrunk) = runner.shrink(seed, &shrinking)? {
                    return Ok(Some(shrunk.command));
                }
            }
            Ok(None)
        })
    }

    /// Writes the built tests and their files into one file. Other machines run it with [`wasm`](Self::wasm), and need
    /// neither Go nor Rust.
    pub fn pack(&self, file: impl AsRef<Path>) -> Result<(), Error> {
        // Reject a wrong destination before the slow build. A pack holds WebAssembly, so it needs no runners.
        pack::check(file.as_ref())?;
        let built = self.build_binaries(&Environment::of_library())?;
        pack::write_tests(file.as_ref(), &built.binaries)?;
        Ok(())
    }

    /// Calls `work` with the runners. A panic in it is a bug in raftbox, and becomes an error that names the seed.
    fn with_runners<T>(&self, seed: u64, work: impl FnOnce(&[Runner]) -> Result<T, Error>) -> Result<T, Error> {
        let runners = self.runners()?;
        bug::catch_in(Some(seed), || work(runners))
    }

    /// Returns the runners, and builds them at the first call. After a failed build, the next call tries again.
    fn runners(&self) -> Result<&[Runner], Error> {
        if let Some(runners) = self.runners.get() {
            return Ok(runners);
        }
        let runners = bug::catch_in(None, || self.build_runners())?;
        Ok(self.runners.get_or_init(|| runners))
    }

    /// Builds the programs, and compiles them to machine code. Returns at least one runner.
    fn build_runners(&self) -> Result<Vec<Runner>, Error> {
        let environment = Environment::of_library();
        let built = self.build_binaries(&environment)?;

        // The build leaves out tests that raftbox cannot run. A program with no other tests gets no runner.
        let mut runners = Vec::new();
        let mut left_out = Vec::new();
        for binary in built.binaries {
            match binary.compile(built.subject.clone(), Scheduling::default(), &environment)? {
                Compiled::Tests(mut runner) => {
                    left_out.append(&mut runner.binary.left_out);
                    runners.push(*runner);
                }
                Compiled::Nothing(tests) => left_out.extend(tests),
            }
        }

        // Warn of these tests, even if nothing remains to run.
        let census = Census { left_out, ..Census::of(0) };
        for warning in count::scope(&census).exceptions() {
            eprintln!("warning: {warning}");
        }

        // An outcome gets its data only from runners. So the first runner reports the left-out tests of all programs.
        let Some(first_runner) = runners.first_mut() else {
            return Err(wrong(format!("{}: there are no tests to run", self.path.display())));
        };
        first_runner.binary.left_out = census.left_out;
        Ok(runners)
    }

    /// Builds the test programs with Go or cargo, or reads them from their file.
    fn build_binaries(&self, environment: &Environment) -> Result<BuiltBinaries, Error> {
        let path = self.path.to_string_lossy();
        let warnings = &mut std::io::stderr();

        match self.language {
            Language::Go => {
                let mut args = vec![format!("-C={path}")];
                args.extend_from_slice(&self.flags);
                let go_flags = Flags::split(&args).map_err(wrong)?;
                Ok(BuiltBinaries {
                    binaries: build::build_go_packages(&go_flags, environment, warnings)?,
                    subject: Subject::Go(GoTests::new(args)),
                })
            }
            Language::Rust => {
                let manifest = self.path.join("Cargo.toml").to_string_lossy().into_owned();
                let mut args = vec!["--manifest-path".to_owned(), manifest];
                args.extend_from_slice(&self.flags);
                Ok(BuiltBinaries {
                    binaries: build::build_cargo_tests(&self.path, &self.flags, environment, warnings)?,
                    subject: Subject::Cargo(args),
                })
            }
            Language::Wasi => Ok(BuiltBinaries {
                binaries: build::read_command_or_pack(&self.path, &self.flags, &[], Path::new("."))?,
                subject: Subject::Module(Module { args: self.flags.clone(), ..Module::new(self.path.clone()) }),
            }),
        }
    }
}
