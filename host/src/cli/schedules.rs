//! Explains the interruptions of tests: the few that a failure needs, and how much of the program the seeds have covered.

mod coverage;
mod lanes;

pub(super) use coverage::Coverage;

use super::paint::FAINT;
use super::programs::{Options, Ran, Single};
use super::{CliError, files, interrupts};
use crate::sim::engine::Abort;
use clap::ValueHint;
use raftbox_programs::interrupt::{Choice, Plan};
use serde_json::json;
use std::io::Write;
use std::path::PathBuf;
use std::sync::atomic::Ordering;

/// The number of runs after which the search keeps its best result.
const RUNS_MAX: u32 = 1_000;
/// The most interruptions that a story and a command list.
const SHOWN_MAX: usize = 50;

#[derive(clap::Args, Debug)]
pub(super) struct Shrink {
    /// Reduce the first failure to the fewest interruptions, and print the steps around them
    #[arg(long, help_heading = "Output")]
    shrink: bool,
    /// Do the same, and also draw the steps in this file
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    svg: Option<PathBuf>,
}

/// Removes parts of a list as long as it still `fails`: first all of it, then halves, and at last single items.
fn reduce<T: Clone>(
    mut list: Vec<T>,
    mut fails: impl FnMut(&[T]) -> Result<Option<bool>, Abort>,
) -> Result<Vec<T>, Abort> {
    let mut size = list.len();
    while size > 0 {
        let (before, mut end) = (list.len(), list.len());
        // An interruption changes only the later ones, so the search begins at the end.
        while end > 0 {
            let start = end.saturating_sub(size);
            let rest = [&list[..start], &list[end..]].concat();
            match fails(&rest)? {
                Some(true) => list = rest,
                Some(false) => {}
                None => return Ok(list),
            }
            end = start;
        }
        size = if size == 1 { usize::from(list.len() < before) } else { size.min(list.len()).div_ceil(2) };
    }
    Ok(list)
}

impl Shrink {
    pub(super) fn is_wanted(&self) -> bool {
        self.shrink || self.svg.is_some()
    }

    /// Checks whether the picture can be written.
    pub(super) fn check(&self) -> Result<(), CliError> {
        self.svg.as_ref().map_or(Ok(()), |file| files::check_new("--svg", file, lanes::MARK, "picture by raftbox"))
    }

    /// Shrinks the failure of a seed, if the user wants that. `command` repeats a run with some options.
    pub(super) fn run(
        &self,
        single: &Single,
        seed: Option<u64>,
        options: &Options,
        command: &dyn Fn(&Options, u64) -> String,
        out: &mut dyn Write,
    ) -> Result<(), CliError> {
        if let (None, Some(file), true) = (seed, &self.svg, options.is_text()) {
            writeln!(out, "no seed failed, so there is nothing to draw in {}", file.display())?;
        }
        let Some(seed) = seed.filter(|_| self.is_wanted() && interrupts::received().is_none()) else { return Ok(()) };
        let run = |choice, tells| single.run_with(seed, options, Plan { choice, lists: true, tells });
        let Ran { run: first, failures } = run(options.interrupt.clone(), false)?;
        let Some((name, _)) = failures.first() else { return Ok(()) };
        let (before, mut runs) = (first.interruptions.points.len(), 1);
        let points = reduce(first.interruptions.points, |points| {
            runs += 1;
            let fails =
                run(Some(Choice::At(points.to_vec())), false)?.failures.first().is_some_and(|(other, _)| other == name);
            Ok((runs < RUNS_MAX && !interrupts::ends_search().load(Ordering::Relaxed)).then_some(fails))
        })?;
        let (count, mut options) = (points.len(), options.clone());
        if count <= SHOWN_MAX {
            options.interrupt = Some(Choice::At(points));
        }
        let Ran { run: last, failures: again } = run(options.interrupt.clone(), count <= SHOWN_MAX)?;
        let (_, message) = again.first().unwrap_or(&failures[0]);
        let (story, command) = (last.interruptions.story, command(&options, seed));
        let word = if single.tests.is_some() { "task" } else { "goroutine" };
        if options.is_text() {
            let needed = match count {
                0 => "fails without interruptions too".into(),
                _ => format!("needs {count} of its {before} interruptions (shrunk in {runs} runs)"),
            };
            writeln!(out, "\nseed {seed}: {name} {needed}")?;
            write!(out, "{}", lanes::text(&story, word))?;
            writeln!(out, "  ✗ {message}\n  {FAINT}{command}{FAINT:#}")?;
        } else {
            let shrunk = json!({ "name": name, "message": message, "before": before, "after": count, "steps": story });
            writeln!(out, "{}", json!({ "seed": seed, "shrunk": shrunk, "command": command }))?;
        }
        let draw = |file: &PathBuf| {
            files::write_new("--svg", file, lanes::svg(&story, word, &format!("{name}: {message}")).as_bytes())
        };
        self.svg.as_ref().map(draw).transpose().map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_needed_items_stay() {
        for needed in [&[][..], &[0], &[999], &[3, 500, 501]] {
            let mut runs = 0;
            let fails = |list: &[u32]| {
                runs += 1;
                Ok(Some(needed.iter().all(|item| list.contains(item))))
            };
            assert_eq!(reduce((0..1000).collect(), fails).unwrap(), needed);
            assert!(runs < 100, "{runs}");
        }
    }
}
