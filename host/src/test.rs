//! Tests in Go and Rust, and other WASI commands. They run alone, without a simulated network or faults.
//!
//! | file | contents |
//! |---|---|
//! | `build` | builds test programs |
//! | `runner` | runs, judges and shrinks one of them |
//! | `go` | runs each Go test alone, and finds the failed ones |
//! | `count` | counts the tests that ran, for the scope |
//! | `judge` | the trait `Judge`, which runs a test and can add a diagnosis to its failure |
//! | `needs` | finds the unusual parts of a schedule that a failure needs |
//! | `lab` | the judge for the Raft lab of a course, and raftbox's own faults in it |
//! | `course` | shrinks those faults, and records a run for the page |

pub(crate) mod build;
pub(crate) mod count;
mod course;
mod go;
pub(crate) mod judge;
mod lab;
mod needs;
mod raft;
mod runner;

pub(crate) use build::{Binary, Language};
pub(crate) use course::Fewest;
pub(crate) use lab::Steps;
pub(crate) use needs::Need;
pub(crate) use runner::{Compiled, Reduced, Runner, Scheduling, See};

use crate::environment::{Environment, quoted, spaced};
use crate::{Error, Outcome, Search, pack};
use raftbox_sim::bug;
use raftbox_toolchain::census::Census;
use raftbox_toolchain::go::SCHEDULE;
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
/// Time is virtual, so a test that sleeps takes no real time. Seed 0 has the usual schedule. A failure has the name of its test as
/// its property. For several programs that talk over a network, use a [`Cluster`](crate::Cluster).
///
/// The first run or search builds the tests, and the later ones reuse them.
#[must_use]
pub struct Test {
    language: Language,
    path: PathBuf,
    flags: Vec<String>,
    built: OnceLock<Vec<Runner>>,
}

impl Test {
    fn new(language: Language, path: &Path) -> Result<Self, Error> {
        if !path.exists() || path.is_dir() == (language == Language::Wasi) {
            let what = if language == Language::Wasi { "file" } else { "folder" };
            return Err(wrong(format!("{}: there is no such {what}", std::path::absolute(path)?.display())));
        }
        Ok(Self { language, path: path.to_owned(), flags: Vec::new(), built: OnceLock::new() })
    }

    /// Returns the tests of the Go package in a folder.
    ///
    /// # Errors
    /// If there is no such folder.
    pub fn go(folder: impl AsRef<Path>) -> Result<Self, Error> {
        Self::new(Language::Go, folder.as_ref())
    }

    /// Returns the tests of the Rust package in a folder. They can use threads and tokio. raftbox builds them for WASI, so keep
    /// them in another package than the test that calls this.
    ///
    /// # Errors
    /// If there is no such folder.
    pub fn cargo(folder: impl AsRef<Path>) -> Result<Self, Error> {
        Self::new(Language::Rust, folder.as_ref())
    }

    /// Returns a command for `wasm32-wasip1`, or the tests in a [pack](Self::pack). A command fails if its exit code is not 0. It sees
    /// the current folder as its root.
    ///
    /// # Errors
    /// If there is no such file.
    pub fn wasm(file: impl AsRef<Path>) -> Result<Self, Error> {
        Self::new(Language::Wasi, file.as_ref())
    }

    /// Adds flags of `go test` or `cargo test`, or arguments of a command.
    pub fn flags(mut self, flags: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.flags.extend(flags.into_iter().map(Into::into));
        Self { built: OnceLock::new(), ..self }
    }

    /// Builds the test programs, and returns them with the words of the command that repeats a seed.
    fn binaries(&self, environment: &Environment) -> Result<(Vec<Binary>, String, String), Error> {
        let (path, warnings) = (self.path.to_string_lossy(), &mut std::io::stderr());
        let flags = spaced(&self.flags);
        Ok(match self.language {
            Language::Go => {
                let words = [vec![format!("-C={path}")], self.flags.clone()].concat();
                let binaries = build::go_packages(&Flags::split(&words).map_err(wrong)?, environment, warnings)?;
                (binaries, format!("go test {}", quoted(&words[0])), format!(" --schedule {SCHEDULE}{flags}"))
            }
            Language::Rust => {
                let binaries = build::cargo_tests(&self.path, &self.flags, environment, warnings)?;
                let manifest = quoted(&self.path.join("Cargo.toml").to_string_lossy());
                (binaries, format!("cargo test --manifest-path {manifest}"), flags)
            }
            Language::Wasi => {
                let binaries = build::command(&self.path, &self.flags, &[], Path::new("."))?;
                (
                    binaries,
                    format!("test {}", quoted(&path)),
                    if flags.is_empty() { flags } else { format!(" --{flags}") },
                )
            }
        })
    }

    fn built(&self) -> Result<&[Runner], Error> {
        if let Some(built) = self.built.get() {
            return Ok(built);
        }
        let runners = bug::catch_in(None, || self.build())?;
        Ok(self.built.get_or_init(|| runners))
    }

    fn build(&self) -> Result<Vec<Runner>, Error> {
        let environment = Environment::of_library();
        let (binaries, before, after) = self.binaries(&environment)?;
        let (mut runners, mut left_out) = (Vec::new(), Vec::new());
        for binary in binaries {
            match binary.compile([before.clone(), after.clone()], Scheduling::default(), &environment)? {
                Compiled::Tests(mut runner) => {
                    left_out.append(&mut runner.binary.left_out);
                    runners.push(*runner);
                }
                Compiled::Nothing(tests) => left_out.extend(tests),
            }
        }
        let census = Census { left_out, ..Census::of(0) };
        count::scope(&census).exceptions().iter().for_each(|line| eprintln!("warning: {line}"));
        let first =
            runners.first_mut().ok_or_else(|| wrong(format!("{}: there are no tests to run", self.path.display())))?;
        first.binary.left_out = census.left_out;
        Ok(runners)
    }

    /// Builds the tests, and calls `work`. A bug in raftbox during that seed becomes an error.
    fn with_seed<T>(&self, seed: u64, work: impl FnOnce(&[Runner]) -> Result<T, Error>) -> Result<T, Error> {
        let built = self.built()?;
        bug::catch_in(Some(seed), || work(built))
    }

    /// Returns a search over these seeds.
    pub fn search(&self, seeds: Range<u64>) -> Search<'_> {
        Search::new(self.built().map(|runners| Runner::subject(runners, "test", &|_, _| ())), seeds)
    }

    /// Runs one seed. It is an error if no test has a result.
    ///
    /// # Errors
    /// If the tests do not build, or cannot run. The same holds for all methods below.
    pub fn run(&self, seed: u64) -> Result<Outcome, Error> {
        self.with_seed(seed, |built| {
            let outcome = Runner::outcome(built, seed, false, &|_, _| ())?;
            match outcome.tally.recorded.gaps().iter().find(|gap| gap.prevents_pass && outcome.is_well()) {
                Some(gap) => Err(wrong(format!("{}: {}", self.path.display(), gap.message))),
                None => Ok(outcome.store()),
            }
        })
    }

    /// Returns what the tests print in a seed.
    pub fn output(&self, seed: u64) -> Result<String, Error> {
        self.with_seed(seed, |built| Ok(Runner::output(built, seed)?))
    }

    /// Reduces a failing seed to the few interruptions that it needs, and returns the command that repeats it with these. With
    /// `--shrink`, that command prints the steps around them. Returns `None` if the seed passes.
    pub fn shrink(&self, seed: u64) -> Result<Option<String>, Error> {
        self.with_seed(seed, |built| {
            let reduce = |runner: &Runner| {
                runner.shrink(seed, raftbox_tools::hunt::cores(), &AtomicBool::new(false)).transpose()
            };
            Ok(built.iter().find_map(reduce).transpose()?.map(|reduced| reduced.command))
        })
    }

    /// Writes the built tests and their files into one file. Other machines run it with [`wasm`](Self::wasm), and need neither Go
    /// nor Rust.
    pub fn pack(&self, file: impl AsRef<Path>) -> Result<(), Error> {
        pack::check(file.as_ref())?;
        pack::write_tests(file.as_ref(), &self.binaries(&Environment::of_library())?.0).map(drop)
    }
}
