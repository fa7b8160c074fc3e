//! The arguments of `raftbox test`. `clap` turns the doc comments of the fields into the text of `--help`.
//!
//! `subject_flags.rs` parses the flags of `test`, because they depend on its files. [`Args`] only describes the command
//! outside a project: for the help, the manual and completions. A *kept file* is a regression test from `raftbox keep`.

use super::help_texts::EXIT_CODES;
use super::module;
use clap::ValueHint;
use std::path::PathBuf;

// The files in the folder of `--artifacts`. `--junit` moves the first one elsewhere.
pub(crate) const JUNIT: &str = "junit.xml";
pub(crate) const SCRIPT: &str = "repeat.sh";
pub(crate) const PICTURE: &str = "failure.svg";
pub(crate) const REPORT: &str = "failure.md";
pub(crate) const RUN_FILE: &str = "failure.run";

/// The artifacts that only a failure has.
pub(crate) const FAILURE_FILES: [&str; 4] = [SCRIPT, PICTURE, REPORT, RUN_FILE];

/// The flags of `test` itself.
#[derive(clap::Args, Debug)]
pub(crate) struct OwnFlags {
    /// Begin the search at a random seed, and print it; kept files run their own seeds
    #[arg(long, help_heading = "Run options")]
    pub(crate) fresh_seeds: bool,
    /// Write a JUnit report into this folder, and for a failure its picture and the files that repeat it
    #[arg(long, value_name = "FOLDER", value_hint = ValueHint::DirPath, help_heading = "Files to write")]
    pub(crate) artifacts: Option<PathBuf>,
}

const EXAMPLES: &str = "\
Examples:
  raftbox test
      run the kept files of the project in this folder, and then search
  raftbox test --seeds 0..1000
      the same with more seeds
  raftbox test --fresh-seeds --budget 1h
      search for an hour, with other seeds each time
  raftbox test cluster.toml members.toml
      test several cluster files
  raftbox test raftbox-kept
      run only the kept files
  raftbox test chaos
      run a built-in scenario, with the guest in this folder if there is one
  raftbox test app.wasm
      run a program once, on the usual schedule
  raftbox test app.wasm --seeds 0..1000
      run it under 1000 seeds, and print every failure
  raftbox test app.wasm --seeds 17 -- -v
      run it under seed 17, with an argument
  raftbox test queue.pack --seeds 0..1000
      run the tests that `raftbox go test --pack` has built

The flags depend on what is tested, and files can stand before or after them.
In the folder of a project, `raftbox help test` lists them.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
#[allow(dead_code, reason = "only the help shows it")]
pub(crate) struct Args {
    /// Cluster files, kept files, scenarios, folders of guests or clusters, modules for `wasm32-wasip1`, or packs
    /// [default: the project in this folder]
    #[arg(value_name = "FILES", value_hint = ValueHint::FilePath)]
    files: Vec<PathBuf>,
    #[command(flatten)]
    module_flags: module::Flags,
    #[command(flatten)]
    own_flags: OwnFlags,
}
