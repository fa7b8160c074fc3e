//! `keep`: turns the last failure in this folder into a *kept file*, a regression test that survives edits.
//!
//! `raftbox_tools::keep` has the algorithm. This file rebuilds the failure, and writes the result. A file is only worth
//! keeping if it fails, so the command reads it back and runs it, as a user would.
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
use crate::cli::output::keep;
use crate::cli::results::last_failure::FailureKind;
use crate::cli::work::last_failure;
use crate::cli::{exit_code, interrupts};
use crate::environment::Environment;
use draft::{Draft, Ending, Keeping};
use raftbox_event::printable;
use raftbox_scenario::kept::Kept;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::io::Write;
use std::path::Path;

/// Runs the command, and returns its exit code.
pub(crate) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, Error> {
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
    let ending = match failure.kind {
        FailureKind::Test | FailureKind::Lab => test::draft(&keeping, err)?,
        FailureKind::Violation | FailureKind::Unexplained => cluster::draft(&keeping, err)?,
    };
    match ending {
        Ending::Drafted(draft) => finish(&keeping, *draft, out),
        Ending::NeverAgain => refuse(&keeping, "no other seed has failed in the same way", out),
        Ending::Interrupted => {
            writeln!(out, "interrupted, so no file was written")?;
            Ok(interrupts::received().map_or(exit_code::NO_RESULT, interrupts::Signal::code))
        }
    }
}

fn check_out(file: &Path) -> Result<(), Error> {
    if file.extension().is_none_or(|extension| extension != "toml") {
        return Err(wrong(format!("--out {}: expected a name that ends with .toml", file.display())));
    }
    files::check_creatable("--out", file)
}

/// Writes a draft, if it fails often enough.
fn finish(keeping: &Keeping<'_>, draft: Draft, out: &mut dyn Write) -> Result<u8, Error> {
    let Draft { path, own_scenario, kept, description, measured } = draft;

    // `seeds` is the number of seeds that the file must run to fail reliably.
    let (Some(seeds), Some(failing_seed)) = (measured.rate.seeds_needed(), measured.rate.first_failing_seed) else {
        let evidence = keep::describe_rate(&measured.rate);
        return refuse(keeping, &format!("the best one has {description}, and {evidence}"), out);
    };

    let property = &keeping.failure.property;
    let kept = Kept { property: property.clone(), seeds, ..kept };
    let comment = keep::file_comment(&measured.rate, seeds);
    let text = format!("{own_scenario}{comment}\n{}", kept.to_toml());

    let created = files::create("keep", &path, text.as_bytes())?;
    if !kept.is_of_test() {
        cluster::check_file(keeping, &path, failing_seed)?;
    }
    created.keep();

    keep::print_kept_file(&path, &kept, &description, &measured, keeping.environment, out)?;
    Ok(exit_code::SUCCESS)
}

/// Says why there is no file, and returns the exit code.
fn refuse(keeping: &Keeping<'_>, reason: &str, out: &mut dyn Write) -> Result<u8, Error> {
    keep::print_refusal(reason, keeping.environment, out)?;
    Ok(exit_code::NO_RESULT)
}
