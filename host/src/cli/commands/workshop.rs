//! `workshop`: checks scripts against the stages of the workshop, for a teacher or for one student.
//!
//! A *script* is a Raft in JavaScript. A *stage* is a task with a list of runs. raftbox's web page judges them with the
//! same code, `raftbox_teaching::workshop`, so both give the same verdicts.
//!
//! `grading` runs the stages of one script.

mod grading;

use crate::Error;
use crate::cli::arguments::submissions::Submissions;
use crate::cli::arguments::workshop::Args;
use crate::cli::exit_code;
use crate::cli::output::deferred::output_if;
use crate::cli::output::frame;
use crate::cli::output::workshop::{self, Table, stage_command};
use crate::cli::results::grade::Grade;
use crate::cli::results::last_failure::{FailureKind, LastFailure};
use crate::cli::results::runs::Runs;
use crate::cli::work::last_failure;
use crate::cluster::scripts;
use crate::environment::Environment;
use crate::subject::Subject;
use grading::Grader;
use raftbox_tools::error::wrong;
use serde_json::json;
use std::io::{self, Write};

/// Runs the command, and returns its exit code.
pub(crate) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    if args.paths.is_empty() {
        workshop::print_stages(args, environment, out)?;
        return Ok(exit_code::SUCCESS);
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
        writeln!(output_if(!is_text, out), "{}", json!(grading::grade_skipped(skipped)))?;
    }
    table.print_skipped_rows(&mut output_if(is_text, out))?;
    table.print_results(&grades, &mut output_if(is_text, out))?;
    offer_first_failure(&grades, args, environment, &mut output_if(is_text, out))?;

    // Conclusions are ordered from the worst to the best.
    Ok(grades.iter().map(Grade::conclusion).min().map_or(exit_code::NO_RESULT, exit_code::of_conclusion))
}

/// Remembers the first failure for `raftbox show`, and prints the commands that open it.
fn offer_first_failure(
    grades: &[Grade],
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let first = grades.iter().find_map(|grade| Some((grade, grade.first_failure()?)));
    let Some((grade, (stage, finding))) = first else { return Ok(()) };

    // `show` draws only violated properties. The page shows the other failures too.
    if let Some(link) = &stage.link
        && finding.is_violation
    {
        let failure = LastFailure {
            kind: FailureKind::Violation,
            runs: Runs::new(Subject::Link { text: link.clone(), is_current: false }),
            property: finding.property.clone(),
            program: None,
            kept_file: None,
            inputs: Vec::new(),
        };
        return last_failure::remember(&failure, environment, out);
    }
    if args.site.is_some() {
        return Ok(());
    }
    let command = format!("{} --site http://127.0.0.1:8000", stage_command(grade, stage));
    frame::print_next(&[(&command, "prints a link for `raftbox serve`")], out)
}
