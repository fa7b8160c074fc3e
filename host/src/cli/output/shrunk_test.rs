//! Prints a shrunk failure of a Go or Rust test: the few *interruptions*, or forced thread switches, that it needs.
//!
//! Its *story* lists the steps of all threads, such as taking a lock. An [`Excerpt`] has only the steps around the
//! interruptions that race with another thread.

use super::json::Line;
use super::lanes;
use super::paint::FAINT;
use crate::test::{Excerpt, Language, ShrunkFailure};
use raftbox_scenario::judgement::Failure;
use serde_json::json;
use std::io::Write;

/// Prints the steps of the excerpt, or all steps if there is none.
pub(crate) fn print_text(
    seed: u64,
    shrunk: &ShrunkFailure,
    excerpt: Option<&Excerpt>,
    language: Language,
    out: &mut dyn Write,
) -> std::io::Result<()> {
    let ShrunkFailure { failure, points_before_and_after: (before, after), runs, is_cancelled, story, command } =
        shrunk;
    let Failure { property: test, what: message, .. } = failure;
    let word = thread_word(language);

    let needed = match after {
        0 => "fails without interruptions too".into(),
        _ if *is_cancelled => format!("fails with {after} of its {before} interruptions (shrunk in {runs} runs)"),
        1 if *before == 1 => "needs its only interruption".into(),
        _ => format!("needs {after} of its {before} interruptions (shrunk in {runs} runs)"),
    };
    writeln!(out, "\nseed {seed}: {test} {needed}")?;

    let steps = excerpt.map_or(story, |excerpt| &excerpt.steps);
    write!(out, "{}", lanes::text(steps, word))?;
    writeln!(out, "  ✗ {message}\n  {FAINT}{command}{FAINT:#}")?;
    if let Some(excerpt) = excerpt {
        writeln!(out, "note: {}", describe_excerpt(excerpt, word))?;
    }
    Ok(())
}

/// Prints one line with all steps.
pub(crate) fn print_json(seed: u64, shrunk: &ShrunkFailure, out: &mut dyn Write) -> std::io::Result<()> {
    let ShrunkFailure { failure, points_before_and_after: (before, after), is_cancelled, story, command, .. } = shrunk;
    let shrunk = json!({
        "name": failure.property,
        "message": failure.what,
        "before": before,
        "after": after,
        "steps": story,
        "interrupted": is_cancelled,
    });
    Line::ShrunkTest { seed, command: command.clone(), shrunk }.print(out)
}

/// Returns an SVG picture of the steps that the text has.
pub(crate) fn draw(shrunk: &ShrunkFailure, excerpt: Option<&Excerpt>, language: Language) -> String {
    let Failure { property: test, what: message, .. } = &shrunk.failure;
    let steps = excerpt.map_or(&shrunk.story, |excerpt| &excerpt.steps);
    lanes::svg(steps, thread_word(language), &format!("{test}: {message}"))
}

fn thread_word(language: Language) -> &'static str {
    if language == Language::Rust { "thread" } else { "goroutine" }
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
