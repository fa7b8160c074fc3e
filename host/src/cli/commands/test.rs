//! `test`: the one command that a user needs. It runs the kept files of a project, and then searches for new failures.
//!
//! It runs no seed itself. It stands for other commands, such as `cluster` or `go test`, prints each of them, and
//! passes its flags on. So only that command can refuse a flag.
//!
//! | file | contents |
//! |---|---|
//! | `target` | the kept files and the searches that an argument stands for |
//! | `kept_command` | the command of a kept file |
//! | `artifacts` | the files that a CI job uploads |
//! | `help` | the flags that apply to the project in this folder |
//!
//! A *kept file* is a regression test from `raftbox keep`. A *search* runs many seeds of the same code.

mod artifacts;
pub(crate) mod help;
mod kept_command;
mod target;

use super::nested::Dispatch;
use crate::Error;
use crate::cli::arguments::command_line::{Cli, Command};
use crate::cli::arguments::test::OwnFlags;
use crate::cli::arguments::values::parse_range;
use crate::cli::batch::Batch;
use crate::cli::output::annotation;
use crate::cli::output::deferred::DeferredErrors;
use crate::cli::output::frame::print_command;
use crate::cli::output::paint::{FAINT, format_seed_count, wrap};
use crate::cli::words::Words;
use crate::cli::{exit_code, interrupts};
use crate::environment::Environment;
use crate::kept::KeptFile;
use clap::Parser as _;
use kept_command::RUN_FILE_FLAGS;
use raftbox_event::printable;
use raftbox_tools::error::wrong;
use raftbox_tools::search::shard;
use std::hash::{BuildHasher as _, RandomState};
use std::io::{self, Write};
use std::ops::Range;
use std::path::PathBuf;
use target::Target;

/// The number of seeds for `--fresh-seeds`, if no flag and no project gives one.
const USUAL_SEED_COUNT: u64 = 100;

/// Fresh seeds begin at a multiple of this, so that their numbers stay readable. The multiplier is random, and below
/// this number too.
const FRESH_SEED_BLOCK: u64 = 1_000_000;

/// Runs the commands of one `raftbox test`, and sums up their exit codes.
struct Runner<'a, 'b> {
    dispatcher: &'a dyn Dispatch,
    batch: Batch,
    exit_code: u8,
    environment: &'a Environment,
    out: &'a mut DeferredErrors<'b>,
    err: &'a mut dyn Write,
}

/// Runs the command, and returns its exit code. `words` is the command line without the word `test`.
pub(crate) fn run(
    words: Words,
    dispatcher: &dyn Dispatch,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let (names, mut flags) = split_arguments(words);
    if flags.clone().take_switches(&["--help", "-h"]) != Words::default() {
        return help::print(&names, flags.has_flag("--help"), out);
    }

    let own_flags = OwnFlags::take_from(&mut flags)?;
    if own_flags.fresh_seeds && flags.has_flag("--shard") {
        return Err(wrong("--fresh-seeds gives each machine its own seeds, so it needs no --shard"));
    }
    if let Some(folder) = &own_flags.artifacts {
        flags = artifacts::prepare(folder, flags)?;
    }

    let mut targets = Target::find_all(&names, &flags)?;
    if own_flags.fresh_seeds {
        let first_seed = draw_first_seed();
        for search in targets.iter_mut().flat_map(|target| &mut target.searches) {
            move_seeds(search, first_seed)?;
        }
    }

    let mut runner =
        Runner { dispatcher, batch: Batch::default(), exit_code: exit_code::SUCCESS, environment, out, err };
    runner.run_kept_files(&targets, &flags)?;
    runner.run_searches(&targets)?;

    let Runner { exit_code, batch, out, err, .. } = runner;
    if let Some(library) = targets.iter().find_map(|target| target.unused_raft_library.as_ref()) {
        out.flush()?;
        let note = format!(
            "note: only tests ran, and no cluster. This project uses {}; `raftbox init` writes a cluster.toml for its servers",
            printable(library)
        );
        writeln!(err, "{}", wrap(&note, 0, environment.width))?;
    }
    if let Some(folder) = &own_flags.artifacts
        && let Some(failure) = batch.last_failure()
        && interrupts::received().is_none()
    {
        out.flush()?;
        artifacts::write(folder, &failure, dispatcher, environment, err)?;
    }
    Ok(exit_code)
}

/// Splits a command line into its arguments and its flags. Only the words before the first flag are arguments, because
/// the flags of Go and cargo take values that raftbox does not know.
fn split_arguments(mut words: Words) -> (Vec<PathBuf>, Words) {
    // A switch such as `--verbose` can stand before the verb, behind it, or in both places.
    let mut verbose = words.take_switches(&["--verbose"]);
    verbose.0.truncate(1);
    let mut names = Vec::from_iter(words.take_arguments().0.into_iter().map(PathBuf::from));

    // A single argument can also follow the flags of raftbox.
    let parsed = Cli::try_parse_from(Words::new(&["test"]).with(&words).arguments());
    if names.is_empty()
        && let Ok(Cli { command: Some(Command::Test(args)), .. }) = parsed
        && let Some(program) = args.program
        && let Some(index) = words.0.iter().position(|word| *word == program)
    {
        words.0.remove(index);
        names.push(program);
    }
    (names, words.with(&verbose))
}

#[allow(clippy::disallowed_types, reason = "the output has the seeds, so each run still repeats")]
fn draw_first_seed() -> u64 {
    (1 + RandomState::new().hash_one(0) % (FRESH_SEED_BLOCK - 1)) * FRESH_SEED_BLOCK
}

/// Removes the seeds from a command line, and returns them.
fn take_seeds(words: &mut Words) -> Result<Option<Range<u64>>, Error> {
    let Some(text) = words.take_flags(&["--seeds", "--seed"]).last_value() else { return Ok(None) };
    parse_range(&text).map(Some).map_err(|what| wrong(format!("--seeds {text}: {what}")))
}

/// Lets the seeds of a search begin at another seed. Their number stays.
fn move_seeds(search: &mut Words, first_seed: u64) -> Result<(), Error> {
    let count = take_seeds(search)?.map_or(USUAL_SEED_COUNT, |seeds| seeds.end - seeds.start);
    if count == 1 {
        return Err(wrong("--fresh-seeds needs a range of seeds, such as --seeds 0..1000"));
    }
    let seeds = format!("{first_seed}..{}", first_seed.saturating_add(count));
    *search = search.clone().with(&Words::new(&["--seeds", &seeds]));
    Ok(())
}

/// Whether the kept files should run before the search. They do not run with a single seed, `--pack` or `--compare`.
///
/// If several machines divide the seeds into *shards*, only the first shard runs the kept files.
fn wants_kept_files(flags: &Words) -> Result<bool, Error> {
    let mut flags = flags.clone();
    let has_single_seed = take_seeds(&mut flags)?.is_some_and(|seeds| seeds.end - seeds.start == 1);
    let is_first_shard = match flags.take_flags(&["--shard"]).last_value() {
        // The value is `I/N`, for shard I of N. Shards count from 1.
        Some(shard) => shard.starts_with("1/"),
        // Without the flag, the environment can name the shard, as in an array job. The result is `(I, N)`. Any range
        // of several seeds gives the same one.
        None => shard::of_this_process(&(0..USUAL_SEED_COUNT), &mut io::sink()).0 == 1,
    };
    Ok(is_first_shard && !has_single_seed && !flags.has_flag("--pack") && !flags.has_flag("--compare"))
}

impl Runner<'_, '_> {
    /// Runs all kept files, also after one has failed, so that a report has the result of each.
    fn run_kept_files(&mut self, targets: &[Target], flags: &Words) -> Result<(), Error> {
        let has_only_folders_of_kept_files =
            targets.iter().all(|target| target.searches.is_empty() && !target.is_kept_file);
        let unused = kept_command::unshared_flags(flags);
        if has_only_folders_of_kept_files && !unused.is_empty() {
            writeln!(self.err, "note: these kept files run their own seeds and settings, and ignore {unused}")?;
        }

        let mut finished = Vec::new();
        for target in targets {
            if !target.kept_files.is_empty() && !target.searches.is_empty() && !wants_kept_files(flags)? {
                writeln!(
                    self.err,
                    "note: no kept file runs with a single seed, --pack, --compare, or in a later shard"
                )?;
                continue;
            }
            for file in &target.kept_files {
                if finished.contains(&&file.path) || self.is_interrupted() {
                    continue;
                }
                finished.push(&file.path);
                let flags = if target.is_kept_file { flags.clone() } else { kept_command::shared_flags(file, flags) };
                self.run_kept_file(file, &flags)?;
            }
        }
        Ok(())
    }

    fn run_kept_file(&mut self, file: &KeptFile, flags: &Words) -> Result<(), Error> {
        let command = kept_command::build(file, flags)?;
        if file.kept.is_of_test() {
            // The command of a test does not name its file.
            self.out.flush()?;
            writeln!(self.err, "{FAINT}kept{FAINT:#} {}", printable(&file.path.to_string_lossy()))?;
        }

        let is_printed = true;
        let exit_code = self.run_command(command, Some(file), is_printed)?;
        if file.kept.is_of_test() && exit_code == exit_code::SUCCESS && !flags.has_seeds() {
            let seeds = format_seed_count(file.kept.seeds);
            let test = printable(&file.kept.property);
            self.out.flush()?;
            writeln!(self.err, "{FAINT}·{FAINT:#} {test} ran with the kept schedule in {seeds}, and none failed")?;
        }
        Ok(())
    }

    /// Runs the searches of each target, up to the first one that does not pass.
    fn run_searches(&mut self, targets: &[Target]) -> Result<(), Error> {
        if self.exit_code == exit_code::FAILURE && targets.iter().any(|target| !target.searches.is_empty()) {
            self.out.flush()?;
            return Ok(writeln!(self.err, "note: a kept file has failed, so raftbox has not searched for other bugs")?);
        }

        for target in targets {
            for search in &target.searches {
                // For a single program, the search is the `test` command that the user has typed, so it is not printed.
                let is_worth_printing = !search.has_verb("test") || targets.len() > 1;
                if self.is_interrupted()
                    || self.run_command(search.clone(), None, is_worth_printing)? != exit_code::SUCCESS
                {
                    break;
                }
            }
        }
        Ok(())
    }

    fn run_command(&mut self, mut words: Words, kept_file: Option<&KeptFile>, is_printed: bool) -> Result<u8, Error> {
        // After a failure, drop the flags that would overwrite its files.
        if self.exit_code == exit_code::FAILURE {
            words.take_flags(&RUN_FILE_FLAGS);
            words.take_flags(&["--svg", "--harm"]);
        }
        if is_printed {
            print_command(&words, self.out, self.err)?;
        }

        let batch = self.batch.next_command(kept_file);
        let exit_code = self.dispatcher.execute_in_batch(&words, &batch, self.environment, self.out, self.err)?;

        // A failure has annotations of its own. Without this one, a pull request would be red for no visible reason.
        if exit_code == exit_code::NO_RESULT && words.has_flag("--annotate") {
            annotation::print_no_result(&words.to_string(), kept_file.map(|file| file.path.as_path()), self.err)?;
        }

        // Keep the worst exit code. Apart from 0, which is a pass, a lower code is worse.
        if self.exit_code == exit_code::SUCCESS || (exit_code::FAILURE..self.exit_code).contains(&exit_code) {
            self.exit_code = exit_code;
        }
        Ok(exit_code)
    }

    /// Whether a signal has come after the first command. Before that, a signal ends the process.
    fn is_interrupted(&mut self) -> bool {
        let signal = if self.batch.has_begun() { interrupts::received() } else { None };
        if let Some(signal) = signal
            && self.exit_code == exit_code::SUCCESS
        {
            self.exit_code = signal.code();
        }
        signal.is_some()
    }
}
