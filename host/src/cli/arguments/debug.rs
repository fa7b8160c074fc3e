//! The arguments of `raftbox debug`, which `commands/debug.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`. `question` has the questions, and `prompt`
//! the further lines that the prompt takes.

pub(crate) mod prompt;
pub(crate) mod question;

use super::output_options::FormatName;
use crate::environment::quoted;
use clap::ValueHint;
use question::Question;
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox debug at failure
      the stack and the variables behind the last failure
  raftbox debug print raft.go:120 r.term msg.From --node S2
      each visit of a line, with values
  raftbox debug why e4711 r.commitIndex
      the lines that changed a value, up to event 4711
  raftbox debug turn @90210
      the lines of the turn with a position from an earlier answer
  raftbox debug
      a prompt that takes the same questions, and steps in both directions

Looking never changes the run. The first question builds your code again.";

#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
    #[command(flatten)]
    pub(crate) run: RunChoice,
    /// Output format: text for people, or JSON for scripts
    #[arg(long, global = true, value_enum, default_value_t = FormatName::Text, value_name = "FORMAT", help_heading = "Output")]
    pub(crate) format: FormatName,
    #[arg(from_global)]
    pub(crate) verbose: bool,
}

#[derive(clap::Subcommand, Debug)]
#[allow(clippy::large_enum_variant, reason = "a process has one")]
pub(crate) enum Command {
    #[command(flatten)]
    Question(Question),
    /// Serve an editor through the Debug Adapter Protocol, on the standard streams
    Dap,
}

/// The flags that choose the run and its build.
#[derive(clap::Args, Debug)]
#[command(next_help_heading = "Run options")]
pub(crate) struct RunChoice {
    /// Look at this run file; your sources must give the same run [default: the last failure in this folder]
    #[arg(long, global = true, value_name = "RUN", value_hint = ValueHint::FilePath, conflicts_with_all = ["cluster", "seed"])]
    pub(crate) run: Option<PathBuf>,
    /// Look at a seed of this cluster file
    #[arg(long, global = true, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) cluster: Option<PathBuf>,
    /// Look at this seed of the cluster file, or of the command of the last failure
    #[arg(long, global = true, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// Look at the run up to the violation of this property [default: that of the last failure, or the first one]
    #[arg(long, global = true, value_name = "NAME")]
    pub(crate) property: Option<String>,
    /// Also follow the lines of each file with this text in its name, such as bbolt; can be repeated
    #[arg(long = "in", global = true, value_name = "TEXT")]
    pub(crate) included: Vec<String>,
    /// Do not try the unoptimised build; that is quicker, but some values are optimised out
    #[arg(long, global = true, alias = "optimized")]
    pub(crate) optimised: bool,
}

impl RunChoice {
    /// Returns these flags for a further question, each with a leading space.
    pub(crate) fn flags(&self) -> String {
        let mut flags = String::new();
        let mut add = |name: &str, value: &str| flags += &format!(" --{name} {}", quoted(value));

        if let Some(file) = &self.run {
            add("run", &file.to_string_lossy());
        }
        if let Some(file) = &self.cluster {
            add("cluster", &file.to_string_lossy());
        }
        if let Some(seed) = self.seed {
            add("seed", &seed.to_string());
        }
        if let Some(property) = &self.property {
            add("property", property);
        }
        for text in &self.included {
            add("in", text);
        }

        if self.optimised {
            flags += " --optimised";
        }
        flags
    }
}
