//! The arguments of `raftbox scenarios`, which `commands/scenarios.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

pub(crate) const EXAMPLES: &str = "\
Examples:
  raftbox scenarios
      list the built-in scenarios
  raftbox scenarios figure-8 > mine.toml
      start your own scenario from a built-in one
  raftbox scenarios --guide | less
      read how to write a scenario, with an example of every step";

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Scenario to print
    pub(crate) name: Option<String>,
    /// Print the guide to writing scenarios: every key, step and fact, with examples
    #[arg(long, conflicts_with = "name")]
    pub(crate) guide: bool,
    /// Print the JSON Schema of scenarios and cluster files, for your editor
    #[arg(long, conflicts_with_all = ["name", "guide"])]
    pub(crate) schema: bool,
}
