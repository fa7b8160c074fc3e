//! Counts the tests of the user's Go or Rust package that ran in raftbox, and names those that did not.
//!
//! raftbox compiles tests to WebAssembly, so it cannot run all that `go test` or `cargo test` would. A pass must not
//! hide that. The build and each seed record the missing tests here, and the command prints them with a remedy.

use serde::{Deserialize, Serialize};

/// The reason why a test does not run. The names of the variants are stored in files, so they must stay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// It is an example in Rust's documentation.
    Doc,
    /// Its `cfg` holds on the user's machine, but not in raftbox.
    Cfg,
    /// It tests a procedural macro, which cargo builds for the user's machine.
    ProcMacro,
    /// It has the attribute `ignore`.
    Ignored,
    /// Go selects its file on the user's machine, but not in raftbox.
    NativeTest,
    /// Like `NativeTest`, but for a file without tests.
    NativeSource,
    /// Its file for Linux does not compile in raftbox.
    Uncompiled,
    /// It calls `t.Skip`.
    Skipped,
    /// Its program exits with code 0 before the test has a result.
    EarlyExit,
}

impl Reason {
    /// Returns the heading for such tests, and the advice on how to run them.
    #[must_use]
    pub fn describe(self) -> (&'static str, &'static str) {
        match self {
            Self::Doc => ("doc tests", "run them with `cargo test --doc`"),
            Self::Cfg => {
                ("tests for this machine", "their `cfg` is false in 32-bit WebAssembly, so run them with `cargo test`")
            }
            Self::ProcMacro => ("tests of procedural macros", "run them with `cargo test`"),
            Self::Ignored => ("ignored tests", "`-- --include-ignored` runs them"),
            Self::NativeTest => (
                "tests for this machine",
                "raftbox takes the files for linux/arm64 without cgo, so run them with `go test`",
            ),
            Self::NativeSource => {
                ("source files for this machine", "raftbox takes the files for linux/arm64 without cgo")
            }
            Self::Uncompiled => ("tests that do not compile for WASI", "run them with `go test` on Linux"),
            Self::Skipped => ("skipped tests", "-v prints their reasons"),
            Self::EarlyExit => ("tests without a result", "the program exits with code 0 before it reports one"),
        }
    }
}

/// The names of tests that do not run, each with its reason.
pub type LeftOut = Vec<(Reason, String)>;

/// The tests of one seed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Census {
    /// The number of tests that passed or failed.
    pub ran: u64,
    /// Their names, at least of those that passed.
    pub names: Vec<String>,
    /// The tests that did not run.
    pub left_out: LeftOut,
}

impl Census {
    /// Creates a census in which all tests ran.
    #[must_use]
    pub fn of(ran: usize) -> Self {
        Self { ran: ran as u64, ..Self::default() }
    }

    /// Creates the census of one test that ran.
    #[must_use]
    pub fn named(name: &str) -> Self {
        Self { names: vec![name.to_owned()], ..Self::of(1) }
    }

    /// Adds other tests.
    pub fn add(&mut self, other: Self) {
        self.ran += other.ran;
        self.names.extend(other.names);
        self.left_out.extend(other.left_out);
    }
}
