//! `keep`: turns the last failure in this folder into a *kept file*, a regression test that survives edits.
//!
//! `raftbox_tools::keep` has the method. This file rebuilds the failure, and writes the result. A file is only worth
//! keeping if it fails, so the command reads it back and runs it, as a user would.
//!
//! | file | contents |
//! |---|---|
//! | `cluster` | keeps a violation of servers or guests |
//! | `test` | keeps a failure of a Go or Rust test |
//! | `draft` | the types that both share |

mod cluster;
mod draft;
mod test;

use crate::Error;
use crate::cli::arguments::keep::Args;
use crate::cli::output::frame::print_next;
use crate::cli::output::paint::{DOUBT, format_seed_count, print_marked, print_row};
use crate::cli::results::last_failure::FailureKind;
use crate::cli::work::last_failure;
use crate::cli::{exit_code, interrupts};
use crate::environment::{Environment, quoted};
use crate::kept::{FOLDER, folder_of};
use draft::{Draft, Ending, Keeping};
use raftbox_event::printable;
use raftbox_scenario::kept::Kept;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::keep::Rate;
use std::fs;
use std::io::Write;
use std::path::Path;

/// Runs the command, and returns its exit code.
pub(crate) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let failure = &last_failure::recall(environment)?;
    if let Some(file) = &args.out {
        check_out(file)?;
    }
    if let Some(file) = &failure.kept_file {
        return Err(wrong(format!("the last failure is one of the kept file {file}, so it is kept already")));
    }
    writeln!(out, "keeping {}: {}", printable(&failure.property), failure.command)?;
    out.flush()?;

    let keeping = Keeping { args, failure, environment };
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
    if file.exists() {
        return Err(wrong(format!("--out {}: this file exists; remove it, or use another name", file.display())));
    }
    Ok(())
}

/// Writes a draft, if it fails often enough.
fn finish(keeping: &Keeping<'_>, draft: Draft, out: &mut dyn Write) -> Result<u8, Error> {
    let Draft { path, own_scenario, kept, description, measured } = draft;
    let Rate { failures, runs, first_failing_seed } = measured.rate;
    let evidence = format!("failed in the same way in {failures} of {runs} fresh seeds");
    let (Some(seeds), Some(failing_seed)) = (measured.rate.seeds_needed(), first_failing_seed) else {
        return refuse(keeping, &format!("the best one has {description}, and {evidence}"), out);
    };

    let property = &keeping.failure.property;
    let kept = Kept { property: property.clone(), seeds, ..kept };
    let promise = format!("the chance that all {} miss the bug is below 1 %", format_seed_count(seeds));
    let comment = format!("# A regression test from `raftbox keep`. With the bug, it {evidence}.\n# So {promise}.");
    write_file(&path, &format!("{own_scenario}{comment}\n{}", kept.to_toml()))?;

    if !kept.is_of_test() {
        let result = cluster::check_file(keeping, &path, failing_seed);
        if result.is_err() {
            drop(fs::remove_file(&path));
        }
        result?;
    }

    let width = keeping.environment.width;

    print_row(if kept.is_of_test() { "schedule" } else { "situation" }, &description, width, out)?;
    print_row("measured", &format!("it {evidence}, so {promise}"), width, out)?;
    if measured.other_failures > 0 {
        let note = format!("{} of those seeds had another failure, which can outlast the fix", measured.other_failures);
        print_marked('·', DOUBT, &note, width, out)?;
    }
    print_row(
        "kept",
        &format!("{}, after {} runs; commit this file", path.display(), measured.total_runs),
        width,
        out,
    )?;
    if !path.components().any(|part| part.as_os_str() == FOLDER) {
        writeln!(out, "note: this file lies outside {FOLDER}, so `raftbox test` runs it only if you name it")?;
    }
    print_next(&[(&format!("raftbox test {}", quoted(&path.to_string_lossy())), "fails until the bug is fixed")], out)?;
    Ok(exit_code::SUCCESS)
}

/// Says why there is no file, and returns the exit code.
fn refuse(keeping: &Keeping<'_>, reason: &str, out: &mut dyn Write) -> Result<u8, Error> {
    let text = format!(
        "raftbox found no reliable file, and wrote none: {reason}. Try a larger --runs, or keep another failing seed"
    );
    print_marked('?', DOUBT, &text, keeping.environment.width, out)?;
    Ok(exit_code::NO_RESULT)
}

fn write_file(path: &Path, text: &str) -> Result<(), Error> {
    let write = || {
        fs::create_dir_all(folder_of(path))?;
        fs::File::create_new(path)?.write_all(text.as_bytes())
    };
    write().map_err(|error| files::unwritten("keep", path, &error))
}
