//! `keep`: turns the last failure in this folder into a *kept file*, a regression test that survives edits.
//!
//! `raftbox_tools::keep` has the method. This file rebuilds the failure, and writes the result. A file is only worth
//! keeping if it fails, so the command reads it back and runs it, as a user would.
//!
//! | file | keeps |
//! |---|---|
//! | `cluster` | a violation of servers or guests |
//! | `test` | a failure of a Go or Rust test |

mod cluster;
mod test;

use super::brief::print_next;
use super::last_failure::{FailureKind, LastFailure};
use super::paint::{DOUBT, format_seed_count, print_marked, print_row};
use super::seeds::Jobs;
use super::waiting::Waiting;
use super::{Environment, Error, code, files, interrupts, wrong};
use crate::environment::quoted;
use crate::kept::{FOLDER, folder_of, shortest_form};
use clap::ValueHint;
use raftbox_event::printable;
use raftbox_scenario::kept::Kept;
use raftbox_tools::keep::{Limits, Measured, Rate, Stop};
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

const DETAILS: &str = "\
raftbox looks for the moves, faults or schedule with which many seeds fail in
the same way. It measures that rate on fresh seeds, and writes enough seeds to
bring the chance of a miss below 1 %. `raftbox test` runs the file first.

Exit codes:
  0  the file is written
  2  there is no failure to keep, or it does not repeat
  3  raftbox found no reliable file, and wrote none";

#[derive(clap::Args, Debug)]
#[command(after_help = DETAILS)]
pub(super) struct Args {
    /// Most runs to look for a reliable file; its measurement can take as many again [default: 300 for servers, otherwise 3000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(10..=1_000_000), help_heading = "Execution")]
    runs: Option<u64>,
    #[command(flatten)]
    jobs: Jobs,
    /// Write this new file [default: raftbox-kept/PROPERTY.toml, beside the cluster file or in the project]
    #[arg(long, value_name = "TOML", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    out: Option<PathBuf>,
}

/// The default of `--runs` for servers, whose seeds take seconds.
const RUNS_OF_SERVERS: u64 = 300;
/// The same for guests and tests.
const RUNS_OF_OTHERS: u64 = 3_000;

/// A failure that is being kept.
struct Keeping<'a> {
    args: &'a Args,
    failure: &'a LastFailure,
    environment: &'a Environment,
}

/// The best file that the search has found.
struct Draft {
    path: PathBuf,
    /// The scenario above `[kept]`, or nothing.
    own_scenario: String,
    /// Its table, without the property and the seeds.
    kept: Kept,
    /// Its situation or schedule, in words.
    description: String,
    measured: Measured<()>,
}

/// The end of the search for a file.
enum Ending {
    Drafted(Box<Draft>),
    /// No other seed has failed in the same way.
    NeverAgain,
    Interrupted,
}

impl Ending {
    /// Takes the result of a search, which is `None` if nothing has failed.
    fn of(result: Result<Option<Draft>, Stop>) -> Result<Self, Error> {
        match result {
            Ok(Some(draft)) => Ok(Self::Drafted(Box::new(draft))),
            Ok(None) => Ok(Self::NeverAgain),
            Err(Stop::Interrupted) => Ok(Self::Interrupted),
            Err(Stop::Aborted(abort)) => Err(abort.into()),
        }
    }
}

/// Runs the command, and returns its exit code.
pub(super) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let failure = &LastFailure::recall(environment)?;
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
        FailureKind::Test | FailureKind::Lab => keeping.draft_test(err)?,
        FailureKind::Violation | FailureKind::Unexplained => keeping.draft_cluster(err)?,
    };
    match ending {
        Ending::Drafted(draft) => keeping.finish(*draft, out),
        Ending::NeverAgain => keeping.refuse("no other seed has failed in the same way", out),
        Ending::Interrupted => {
            writeln!(out, "interrupted, so no file was written")?;
            Ok(interrupts::received().map_or(code::NO_RESULT, interrupts::Signal::code))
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

impl Keeping<'_> {
    /// Returns a path that no file has yet. By default it lies below `project`, where `raftbox test` looks.
    fn choose_path(&self, project: &Path) -> PathBuf {
        if let Some(file) = &self.args.out {
            return file.clone();
        }

        // The name of a test can have any letters, such as the `/` of a subtest.
        let is_separator = |letter: char| !letter.is_ascii_alphanumeric() && letter != '_';
        let words = Vec::from_iter(self.failure.property.split(is_separator).filter(|word| !word.is_empty()));
        let stem = if words.is_empty() { "failure".into() } else { words.join("-") };

        let folder = shortest_form(&project.join(FOLDER));
        let mut path = folder.join(format!("{stem}.toml"));
        for number in 2.. {
            if !path.exists() {
                break;
            }
            path = folder.join(format!("{stem}-{number}.toml"));
        }
        path
    }

    /// Calls `search` with the limits of the flags, and shows its progress.
    fn with_limits<T>(&self, default_runs: u64, err: &mut dyn Write, search: impl FnOnce(Limits<'_>) -> T) -> T {
        let mut waiting = Waiting::new(self.environment, err);
        search(Limits {
            threads: self.args.jobs.threads(),
            runs: self.args.runs.unwrap_or(default_runs),
            progress: &mut |runs| waiting.update(|| format!("looking for a reliable file: {runs} runs")),
            interrupted: interrupts::stop_flag(),
        })
    }

    /// Writes a draft, if it fails often enough.
    fn finish(&self, draft: Draft, out: &mut dyn Write) -> Result<u8, Error> {
        let Draft { path, own_scenario, kept, description, measured } = draft;
        let Rate { failures, runs, first_failing_seed } = measured.rate;
        let evidence = format!("failed in the same way in {failures} of {runs} fresh seeds");
        let (Some(seeds), Some(failing_seed)) = (measured.rate.seeds_needed(), first_failing_seed) else {
            return self.refuse(&format!("the best one has {description}, and {evidence}"), out);
        };

        let property = &self.failure.property;
        let kept = Kept { property: property.clone(), seeds, ..kept };
        let promise = format!("the chance that all {} miss the bug is below 1 %", format_seed_count(seeds));
        let comment = format!("# A regression test from `raftbox keep`. With the bug, it {evidence}.\n# So {promise}.");
        write_file(&path, &format!("{own_scenario}{comment}\n{}", kept.to_toml()))?;

        if !kept.is_of_test() {
            let result = self.check_file_of_cluster(&path, failing_seed);
            if result.is_err() {
                drop(fs::remove_file(&path));
            }
            result?;
        }

        self.print_row(if kept.is_of_test() { "schedule" } else { "situation" }, &description, out)?;
        self.print_row("measured", &format!("it {evidence}, so {promise}"), out)?;
        if measured.other_failures > 0 {
            let note =
                format!("{} of those seeds had another failure, which can outlast the fix", measured.other_failures);
            print_marked('·', DOUBT, &note, self.environment.width, out)?;
        }
        self.print_row(
            "kept",
            &format!("{}, after {} runs; commit this file", path.display(), measured.total_runs),
            out,
        )?;
        if !path.components().any(|part| part.as_os_str() == FOLDER) {
            writeln!(out, "note: this file lies outside {FOLDER}, so `raftbox test` runs it only if you name it")?;
        }
        print_next(
            &[(&format!("raftbox test {}", quoted(&path.to_string_lossy())), "fails until the bug is fixed")],
            out,
        )?;
        Ok(code::SUCCESS)
    }

    fn print_row(&self, label: &str, text: &str, out: &mut dyn Write) -> io::Result<()> {
        print_row(label, text, self.environment.width, out)
    }

    /// Says why there is no file, and returns the exit code.
    fn refuse(&self, reason: &str, out: &mut dyn Write) -> Result<u8, Error> {
        let text = format!(
            "raftbox found no reliable file, and wrote none: {reason}. Try a larger --runs, or keep another failing seed"
        );
        print_marked('?', DOUBT, &text, self.environment.width, out)?;
        Ok(code::NO_RESULT)
    }
}

fn write_file(path: &Path, text: &str) -> Result<(), Error> {
    let write = || {
        fs::create_dir_all(folder_of(path))?;
        fs::File::create_new(path)?.write_all(text.as_bytes())
    };
    write().map_err(|error| files::unwritten("keep", path, &error))
}

/// Separates a measurement from its candidate.
fn split<C>(measured: Measured<C>) -> (C, Measured<()>) {
    let Measured { candidate, rate, other_failures, witnesses, total_runs } = measured;
    (candidate, Measured { candidate: (), rate, other_failures, witnesses, total_runs })
}
