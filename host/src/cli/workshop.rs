//! `workshop`: checks scripts against the stages of the workshop, for a teacher or for one student.
//!
//! A *script* is a Raft in JavaScript. A *stage* is a task with a list of runs. The page judges them with the same code,
//! `raftbox_tools::workshop`, so both give the same verdicts.
//!
//! | file | contents |
//! |---|---|
//! | `submissions` | finds the scripts in folders |
//! | `grading` | runs the stages of one script |
//! | `table` | prints the results as text |

mod grading;
mod submissions;
mod table;

use super::paint::{BOLD, wrap};
use super::seeds::Jobs;
use super::{EXIT_CODES, Environment, Error, Format, VERBOSE, brief, code, output_if, parse_quantity, scope, wrong};
use crate::cluster::scripts;
use crate::site::address::SiteAddress;
use clap::ValueHint;
use grading::{Grade, Grader};
use raftbox_event::units::Span;
use raftbox_tools::workshop::{self, BREAK_IT, Stage, stages};
use serde_json::json;
use std::io::Write;
use std::path::PathBuf;
use submissions::Submissions;
use table::Table;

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
      save the results, with one line of JSON for each script";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(super) struct Args {
    /// Scripts, or folders with .js files at any depth [default: none; print the stages]
    #[arg(value_name = "PATH", value_hint = ValueHint::AnyPath)]
    paths: Vec<PathBuf>,
    /// Check only these stages, by number or name, such as 1,2,commit
    #[arg(long, value_name = "STAGES", value_delimiter = ',', value_parser = parse_stage)]
    stage: Vec<&'static Stage>,
    /// Real time after which one stage of one script ends without a result
    #[arg(long, default_value = "5m", value_name = "DURATION", value_parser = parse_quantity::<Span>, requires = "paths")]
    stage_timeout: Span,
    /// Address of a site from `raftbox site` or `raftbox serve`; print a link that opens each failure there
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url, requires = "paths", help_heading = "Output")]
    site: Option<SiteAddress>,
    #[command(flatten)]
    jobs: Jobs,
    #[command(flatten)]
    format: Format,
    #[arg(long, short, help = VERBOSE, help_heading = "Output")]
    verbose: bool,
}

impl Args {
    /// Returns the stages to check, each once, in the order of the workshop.
    fn stages(&self) -> Vec<&'static Stage> {
        if self.stage.is_empty() {
            return stages().iter().collect();
        }
        let all = stages().iter().chain(workshop::stage(BREAK_IT));
        all.filter(|stage| self.stage.iter().any(|chosen| chosen.id == stage.id)).collect()
    }
}

fn parse_stage(text: &str) -> Result<&'static Stage, String> {
    let text = text.trim();
    stages().iter().find(|stage| label(stage) == text).or_else(|| workshop::stage(text)).ok_or_else(|| {
        let ids = Vec::from_iter(stages().iter().map(|stage| stage.id.as_str()));
        format!("expected a number from 1 to {}, or one of {}, {BREAK_IT}", ids.len(), ids.join(", "))
    })
}

/// Returns the number of a stage, or its ID if it has none.
fn label(stage: &Stage) -> String {
    let index = stages().iter().position(|other| other.id == stage.id);
    index.map_or_else(|| stage.id.clone(), |index| (index + 1).to_string())
}

/// Runs the command, and returns its exit code.
pub(super) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    if args.paths.is_empty() {
        return print_stages(args, environment, out);
    }

    let submissions = Submissions::find(&args.paths);
    if submissions.scripts.is_empty() {
        for skipped in &submissions.skipped {
            writeln!(err, "warning: {skipped}")?;
        }
        return Err(wrong("there is no script to check"));
    }

    let is_text = args.format.is_text();
    let grader = Grader::new(args, scripts::interpreter(environment)?, environment);
    let table = Table::new(args, &submissions, environment);
    table.print_head(&mut output_if(is_text, out))?;

    // A class takes minutes, so each script gets its line at once.
    let mut grades = Vec::new();
    for submission in &submissions.scripts {
        let grade = grader.grade(submission);
        if is_text {
            table.print_row(&grade, out)?;
        } else {
            writeln!(out, "{}", json!(grade))?;
        }
        out.flush()?;
        grades.push(grade);
    }
    for skipped in &submissions.skipped {
        writeln!(output_if(!is_text, out), "{}", json!(Grade::of_skipped(skipped)))?;
    }
    table.print_skipped_rows(&mut output_if(is_text, out))?;
    table.print_results(&grades, &mut output_if(is_text, out))?;

    // Conclusions are ordered from the worst to the best.
    Ok(grades.iter().map(Grade::conclusion).min().map_or(code::NO_RESULT, scope::exit_code))
}

/// Lists the stages. Those of `--stage` come with their tasks.
fn print_stages(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    for stage in args.stages() {
        if args.format.is_json() {
            writeln!(out, "{}", json!(stage))?;
            continue;
        }

        writeln!(out, "{:>2}  {BOLD}{:<15}{BOLD:#}{}", label(stage), stage.id, stage.title)?;
        if args.verbose || !args.stage.is_empty() {
            writeln!(out, "\n    {}\n", wrap(&stage.intro, 4, environment.width))?;
            for (index, rule) in stage.rules.iter().enumerate() {
                if let Some(group) = stage.groups.iter().find(|group| group.first_rule == index + 1) {
                    writeln!(out, "    {BOLD}{}{BOLD:#}", group.title)?;
                }
                writeln!(out, "    · {}", wrap(rule, 6, environment.width))?;
            }
            writeln!(out, "\n    Its lesson: raftbox lesson {}\n", stage.lesson)?;
        }
    }

    let next = [("raftbox serve", "has the editor, at workshop.html"), ("raftbox workshop raft.js", "checks a script")];
    brief::print_next(&next, &mut output_if(args.format.is_text(), out))?;
    Ok(code::SUCCESS)
}
