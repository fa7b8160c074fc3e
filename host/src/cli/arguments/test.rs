//! The arguments of `raftbox test`. `clap` turns the doc comments of the fields into the text of `--help`.
//!
//! Mostly `test` stands for other commands, and passes its flags on: `commands/test.rs` then parses only [`OwnFlags`].
//! [`Args`] is for the test of a single WebAssembly module, which `commands/test_program.rs` runs. A *kept file* is a
//! regression test from `raftbox keep`.

use super::help_texts::EXIT_CODES;
use super::program_options::{Options, ShrinkFlags};
use super::values;
use crate::Error;
use crate::cli::words::Words;
use clap::{Parser as _, ValueHint};
use raftbox_tools::error::wrong;
use std::path::PathBuf;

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

#[derive(clap::Parser)]
#[command(name = "raftbox test")]
struct OwnFlagParser {
    #[command(flatten)]
    flags: OwnFlags,
}

impl OwnFlags {
    /// Removes them from a command line, and parses them.
    pub(crate) fn take_from(flags: &mut Words) -> Result<Self, Error> {
        let own_words = flags.take_switches(&["--fresh-seeds"]).with(&flags.take_flags(&["--artifacts"]));
        match OwnFlagParser::try_parse_from(own_words.arguments()) {
            Ok(parser) => Ok(parser.flags),
            Err(error) => Err(wrong(error.to_string().trim_start_matches("error: ").trim())),
        }
    }
}

const EXAMPLES: &str = "\
Examples:
  raftbox test
      run the kept files of the project in this folder, and then search
  raftbox test --seeds 0..1000
      the same with more seeds
  raftbox test --fresh-seeds --seeds 0..1000000 --budget 1h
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

raftbox prints each command that `test` stands for, and takes all its flags.
In the folder of a project, `raftbox help test` lists them.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(crate) struct Args {
    /// Cluster files, kept files, scenarios, folders of guests or clusters, modules for `wasm32-wasip1`, or packs
    /// [default: the project in this folder]
    #[arg(value_name = "FILES", value_hint = ValueHint::FilePath)]
    pub(crate) program: Option<PathBuf>,
    /// Arguments of the program
    #[arg(last = true, value_name = "ARGS")]
    pub(crate) args: Vec<String>,
    /// Folder that the program sees as its root; the program cannot change it
    #[arg(long, value_name = "FOLDER", default_value = ".", value_hint = ValueHint::DirPath, help_heading = "Run options")]
    pub(crate) dir: PathBuf,
    /// Variable of the program's environment; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = values::parse_setting, help_heading = "Run options")]
    pub(crate) env: Vec<(String, String)>,
    #[command(flatten)]
    pub(crate) options: Options,
    #[command(flatten)]
    own_flags: OwnFlags,
    #[command(flatten)]
    pub(crate) shrink: ShrinkFlags,
    // The flags of clusters parse, so that the error can say why they do not apply.
    #[arg(long = "for", aliases = ["nodes", "without", "history", "out", "html"], hide = true)]
    pub(crate) of_clusters: Vec<String>,
}
