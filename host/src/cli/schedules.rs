//! `--shrink` and `--svg` of tests: the few interruptions that a failure needs, and the steps around them.

use super::json::Line;
use super::paint::FAINT;
use super::seeds::ReportOptions;
use super::{Error, files, interrupts, lanes};
use crate::test::{Excerpt, Language, Runner, ShrunkFailure};
use clap::ValueHint;
use raftbox_scenario::judgement::Failure;
use serde_json::json;
use std::io::Write;
use std::path::PathBuf;

#[derive(clap::Args, Debug)]
pub(super) struct Shrink {
    /// Reduce the first failure to the fewest interruptions, and print the steps around them
    #[arg(long, help_heading = "Output")]
    shrink: bool,
    /// Shrink the first failure, and draw its steps in this file
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    svg: Option<PathBuf>,
}

impl Shrink {
    pub(super) fn is_wanted(&self) -> bool {
        self.shrink || self.svg.is_some()
    }

    /// Checks whether the picture can be written.
    pub(super) fn check(&self) -> Result<(), Error> {
        self.svg.as_ref().map_or(Ok(()), |file| files::check_new("--svg", file, lanes::MARK, "picture by raftbox"))
    }

    /// Shrinks the failure of a seed, if the user wants that. Under raftbox's own faults, it returns the program with fewer steps.
    pub(super) fn run(
        &self,
        runner: &Runner,
        seed: Option<u64>,
        threads: usize,
        reports: &ReportOptions,
        out: &mut dyn Write,
    ) -> Result<Option<Runner>, Error> {
        let is_text = reports.is_text();
        if let (None, Some(file), true) = (seed, &self.svg, is_text) {
            writeln!(out, "no seed failed, so there is nothing to draw in {}", file.display())?;
        }
        let Some(seed) = seed.filter(|_| self.is_wanted() && interrupts::received().is_none()) else { return Ok(None) };
        if let Some(fewest) = runner.shrink_fault_steps(seed, threads, interrupts::stop_flag())? {
            return super::course::print_steps(seed, &fewest, is_text, out).map(|()| Some(fewest.runner));
        }
        let Some(reduced) = runner.shrink(seed, threads, interrupts::stop_flag())? else { return Ok(None) };
        let ShrunkFailure {
            failure: Failure { property: name, what: message, .. },
            points_before_and_after: (before, count),
            runs,
            story,
            command,
        } = reduced;
        let word = if runner.binary.language == Language::Rust { "thread" } else { "goroutine" };
        let excerpt = if reports.verbose { None } else { Excerpt::of(&story) };
        let shown_steps = excerpt.as_ref().map_or(&story, |excerpt| &excerpt.steps);
        if is_text {
            let needed = match count {
                0 => "fails without interruptions too".into(),
                1 if before == 1 => "needs its only interruption".into(),
                _ => format!("needs {count} of its {before} interruptions (shrunk in {runs} runs)"),
            };
            writeln!(out, "\nseed {seed}: {name} {needed}")?;
            write!(out, "{}", lanes::text(shown_steps, word))?;
            writeln!(out, "  ✗ {message}\n  {FAINT}{command}{FAINT:#}")?;
            if let Some(excerpt) = &excerpt {
                writeln!(out, "note: {}", describe_excerpt(excerpt, word))?;
            }
        } else {
            let shrunk = json!({ "name": name, "message": message, "before": before, "after": count, "steps": story });
            Line::ShrunkTest { seed, command, shrunk }.print(out)?;
        }
        let draw = |file: &PathBuf| {
            files::write_new("--svg", file, lanes::svg(shown_steps, word, &format!("{name}: {message}")).as_bytes())
        };
        self.svg.as_ref().map(draw).transpose().map(|_| None)
    }
}

/// Says what an excerpt leaves out. `word` is the name for a goroutine or a thread.
fn describe_excerpt(excerpt: &Excerpt, word: &str) -> String {
    let mut clauses = Vec::new();
    if excerpt.races == 0 {
        clauses.push(format!(
            "no other {word} uses the lock or channel of an interrupted one, so look at the test's timing"
        ));
    }
    match excerpt.omitted_interruptions {
        0 => {}
        1 => clauses.push("1 more interruption is needed".into()),
        count => clauses.push(format!("{count} more interruptions are needed")),
    }
    clauses.push("--verbose prints all steps".into());
    clauses.join("; ")
}
