//! Connects a command to the library's [`Search`], which runs many seeds on many threads.
//!
//! [`Execution`] has the flags that all searching commands share. A *shard* is one machine's part of the seeds. A
//! *ledger* is a file with the result of each seed, from which a later search continues.

use super::findings;
use super::progress::Progress;
use crate::cli::arguments::execution::Execution;
use crate::cli::output::cover::CoverFile;
use crate::cli::output::deferred::DeferredErrors;
use crate::cli::output::search_printer::SearchPrinter;
use crate::{Error, Search, Summary};
use raftbox_tools::files;
use raftbox_tools::search::{About, Searchable, record_search_without_program, shard};
use std::io::Write;
use std::ops::Range;

/// Returns the options with the shard of this process.
pub(crate) fn prepare(execution: &Execution, seeds: &Range<u64>, err: &mut dyn Write) -> Execution {
    let shard = execution.shard.unwrap_or_else(|| shard::of_this_process(seeds, err));
    let mut prepared = Execution { shard: Some(shard), ..execution.clone() };

    // `{shard}` in a path gives each machine its own file.
    for file in [&mut prepared.ledger, &mut prepared.cover, &mut prepared.reports.junit].into_iter().flatten() {
        *file = shard::fill(file, shard);
    }
    prepared
}

/// Returns the file of `--cover`.
pub(crate) fn cover_file(execution: &Execution) -> Result<Option<CoverFile>, Error> {
    execution.cover.as_deref().map(CoverFile::by_name).transpose()
}

/// Returns the summary of a search that has no program to run, and adds it to the ledger.
pub(crate) fn record_without_program(execution: &Execution, about: About) -> Result<Summary, Error> {
    record_search_without_program(About { shard: execution.shard(), ..about }, execution.ledger.clone())
}

/// Runs the seeds, and prints each failure.
///
/// An error during the search, such as a failed write, is returned beside the summary of the seeds that ran.
pub(crate) fn search(
    execution: &Execution,
    searchable: Searchable<'_>,
    seeds: Range<u64>,
    printer: &SearchPrinter<'_>,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<(Summary, Result<(), Error>), Error> {
    let (shard, shard_count) = execution.shard();
    let has_several_seeds = seeds.end - seeds.start > 1;
    let mut search = Search::new(Ok(searchable), seeds).shard(shard, shard_count).jobs(execution.threads());
    if execution.twice {
        search = search.twice();
    }
    if execution.run_to_end {
        search = search.run_to_end();
    }
    if execution.fail_fast {
        search = search.fail_fast();
    }
    // A single seed always runs. Its budget limits only the work after it.
    if has_several_seeds && let Some(budget) = execution.time_limit() {
        search = search.budget(budget);
    }
    if let Some(file) = &execution.ledger {
        search = search.ledger(file);
    }

    let mut progress = Progress::new(printer, execution, out, err);
    let result = search.run_observed(&mut progress);
    drop(progress);

    let (summary, errors) = result?;
    if let Some(line) = findings::line_of_search(printer, &summary) {
        drop(writeln!(err, "{line}"));
    }
    Ok((summary, files::all_written(errors.into_iter().map(Err))))
}
