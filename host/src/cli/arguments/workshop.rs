//! The arguments of `raftbox workshop`, which `commands/workshop.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.
//!
//! A *script* is a student's Raft in JavaScript, and a *stage* is one task of the workshop.

use super::execution::Jobs;
use super::help_texts::{EXIT_CODES, VERBOSE};
use super::output_options::Format;
use super::values::parse_quantity;
use crate::site::address::SiteAddress;
use clap::ValueHint;
use raftbox_event::units::Span;
use raftbox_teaching::workshop::{self, BREAK_IT, Stage, stages};
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox workshop
      list the stages
  raftbox workshop --stage 2
      print the task of a stage
  raftbox workshop raft.js
      check one script, and explain its first failure
  raftbox workshop class --stage 1,2,3
      check all scripts in a folder against three stages
  raftbox workshop class --format json > grades.jsonl
      save the results, with one line of JSON for each script

If you built raftbox from source, its first check needs the compiler zig.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(crate) struct Args {
    /// Scripts, or folders with .js files at any depth [default: none; print the stages]
    #[arg(value_name = "PATH", value_hint = ValueHint::AnyPath)]
    pub(crate) paths: Vec<PathBuf>,
    /// Check only these stages, by number or name, such as 1,2,commit
    #[arg(long, value_name = "STAGES", value_delimiter = ',', value_parser = parse_stage)]
    pub(crate) stage: Vec<&'static Stage>,
    /// Real time after which one stage of one script ends without a result
    #[arg(long, default_value = "5m", value_name = "DURATION", value_parser = parse_quantity::<Span>, requires = "paths")]
    pub(crate) stage_timeout: Span,
    /// Address of a site from `raftbox site` or `raftbox serve`; print a link that opens each failure there
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url, requires = "paths", help_heading = "Output")]
    pub(crate) site: Option<SiteAddress>,
    #[command(flatten)]
    pub(crate) jobs: Jobs,
    #[command(flatten)]
    pub(crate) format: Format,
    #[arg(long, short, help = VERBOSE, help_heading = "Output")]
    pub(crate) verbose: bool,
}

impl Args {
    /// Returns the stages to check, each once, in the order of the workshop.
    pub(crate) fn stages(&self) -> Vec<&'static Stage> {
        if self.stage.is_empty() {
            return stages().iter().collect();
        }
        // `BREAK_IT` is an extra stage without a number. It runs only if the user names it.
        let all = stages().iter().chain(workshop::stage(BREAK_IT));
        all.filter(|stage| self.stage.iter().any(|chosen| chosen.id == stage.id)).collect()
    }
}

fn parse_stage(text: &str) -> Result<&'static Stage, String> {
    let text = text.trim();
    let by_number = stages().iter().find(|stage| label(stage) == text);
    if let Some(stage) = by_number.or_else(|| workshop::stage(text)) {
        return Ok(stage);
    }

    let ids = Vec::from_iter(stages().iter().map(|stage| stage.id.as_str()));
    Err(format!("expected a number from 1 to {}, or one of {}, {BREAK_IT}", ids.len(), ids.join(", ")))
}

/// Returns the number of a stage, or its ID if it has none.
pub(crate) fn label(stage: &Stage) -> String {
    match stages().iter().position(|other| other.id == stage.id) {
        Some(index) => (index + 1).to_string(),
        None => stage.id.clone(),
    }
}
