//! `keep`: turns the last failure in this folder into a *kept file*, a regression test that survives edits.
//!
//! `raftbox_tools::keep` has the algorithm. This file rebuilds the failure, and writes the result. A file is only worth
//! keeping if it fails, so the command reads it back and runs it, as a user would.
//!
//! The end of the budget and a signal leave the best file so far. If its rate is unknown, the file says so.
//!
//! | file | contents |
//! |---|---|
//! | `cluster` | keeps a violation of servers or guests |
//! | `test` | keeps a failure of a Go or Rust test |
//! | `other_seed` | finds the failure that `--seed` names |
//! | `draft` | the types that both share |

mod cluster;
mod draft;
mod other_seed;
mod test;

use crate::Error;
use crate::cli::arguments::keep::Args;
use crate::cli::deadline::EarlyEnd;
use crate::cli::output::keep;
use crate::cli::results::last_failure::FailureKind;
use crate::cli::work::last_failure;
use crate::cli::{exit_code, interrupts};
use crate::environment::Environment;
use draft::{Draft, Keeping};
use raftbox_event::printable;
use raftbox_scenario::kept::Kept;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::io::Write;
use std::path::Path;

/// Runs the command, and returns its exit code.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let mut failure = last_failure::recall(environment)?;
    if let Some(file) = &args.out {
        check_out(file)?;
    }
    if let Some(file) = &failure.kept_file {
        return Err(wrong(format!("the last failure is one of the kept file {file}, so it is kept already")));
    }
    if let Some(seed) = args.seed {
        failure = other_seed::failure_of(seed, &failure, environment)?;
    }
    writeln!(out, "keeping {}: {}", printable(&failure.property), failure.runs)?;
    out.flush()?;

    let keeping = Keeping { args, failure: &failure, environment };
    let draft = match failure.kind {
        FailureKind::Test | FailureKind::Lab => test::draft(&keeping)?,
        FailureKind::Violation | FailureKind::Unexplained => cluster::draft(&keeping)?,
    };
    match draft {
        Some(draft) => finish(&keeping, draft, out),
        None => refuse(&keeping, "no other seed has failed in the same way", out),
    }
}

fn check_out(file: &Path) -> Result<(), Error> {
    if file.extension().is_none_or(|extension| extension != "toml") {
        return Err(wrong(format!("--out {}: expected a name that ends with .toml", file.display())));
    }
    files::check_creatable("--out", file)
}

/// Writes a draft, if it fails often enough or if there was no time to find that out.
fn finish(keeping: &Keeping<'_>, draft: Draft, out: &mut dyn Write) -> Result<u8, Error> {
    let Draft { path, own_scenario, kept, description, measured } = draft;
    let rate = &measured.rate;

    let reliable_seeds = rate.seeds_needed();
    let Some(seeds) = reliable_seeds.or(rate.seeds_if_unmeasured().filter(|_| measured.is_cut_short)) else {
        return refuse(keeping, &format!("the best one has {description}, and {}", keep::describe_rate(rate)), out);
    };

    let property = keeping.failure.property.clone();
    let kept = Kept { property, seeds, unmeasured: reliable_seeds.is_none(), ..kept };
    let text = format!("{own_scenario}{}\n{}", keep::file_comment(&kept, rate), kept.to_toml());

    // A signal skips the check, or can abort its run. The file must stay then.
    let created = files::create("keep", &path, text.as_bytes())?;
    if let Some(seed) = rate.first_failing_seed
        && !kept.is_of_test()
        && interrupts::received().is_none()
        && let Err(error) = cluster::check_file(keeping, &path, seed)
        && !(matches!(error, Error::Aborted(_)) && interrupts::received().is_some())
    {
        return Err(error);
    }
    created.keep();

    if measured.is_cut_short {
        let early_end = if interrupts::received().is_some() { EarlyEnd::Signal } else { EarlyEnd::Budget };
        writeln!(out, "{early_end}, so this is the best file so far")?;
    }
    keep::print_kept_file(&path, &kept, &description, &measured, keeping.environment, out)?;
    Ok(if kept.unmeasured { exit_code_without_result() } else { exit_code::SUCCESS })
}

/// Says why there is no file, and returns the exit code.
fn refuse(keeping: &Keeping<'_>, reason: &str, out: &mut dyn Write) -> Result<u8, Error> {
    if interrupts::received().is_some() {
        writeln!(out, "interrupted, and no file was written: {reason}")?;
    } else {
        let limit = if keeping.args.budget.is_some() && keeping.args.runs.is_none() { "--budget" } else { "--runs" };
        keep::print_refusal(reason, limit, keeping.environment, out)?;
    }
    Ok(exit_code_without_result())
}

fn exit_code_without_result() -> u8 {
    interrupts::received().map_or(exit_code::NO_RESULT, interrupts::Signal::code)
}
