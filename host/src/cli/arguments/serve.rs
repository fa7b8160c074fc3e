//! The arguments of `raftbox serve`, which `commands/serve.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use super::run_files;
use clap::ValueHint;
use std::path::PathBuf;

pub(crate) const EXAMPLES: &str = "\
Examples:
  raftbox serve
      serve the web app at http://127.0.0.1:8000/
  raftbox run chaos --seed 7 --out 7.run
  raftbox serve 7.run
      open that run in the web app
  raftbox serve cluster.toml
      run a cluster of your own programs in the web app
  raftbox serve --port 0
      use any free port";

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Run file to open in the web app, or a scenario, a lesson, a cluster file or a pack to run there
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) run: Option<PathBuf>,
    /// Port on this machine; 0 selects a free port
    #[arg(long, default_value_t = 8000, value_name = "N", value_parser = parse_port, allow_negative_numbers = true)]
    pub(crate) port: u16,
    #[command(flatten)]
    pub(crate) questions: run_files::Questions,
}

fn parse_port(text: &str) -> Result<u16, String> {
    text.parse().map_err(|_| format!("expected a whole number from 0 to {}", u16::MAX))
}
