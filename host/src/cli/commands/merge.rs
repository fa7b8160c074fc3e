//! `merge`: prints one report for the ledgers of several machines.
//!
//! Each machine runs a *shard*, a part of the seeds, and writes the result of each seed to its *ledger*. This command
//! runs nothing. It joins the shards of each search, and prints it in the style of the command that ran it.

use crate::cli::arguments::merge::Args;
use crate::cli::output::deferred::{DeferredErrors, output_if};
use crate::cli::output::search_printer::SearchPrinter;
use crate::cli::output::{annotation, junit, measure, search};
use crate::cli::results::conclusion;
use crate::environment::Environment;
use crate::{Error, Summary};
use raftbox_event::{names, printable};
use raftbox_scenario::judgement::Failure;
use raftbox_tools::files;
use raftbox_tools::hunt::ledger::Before;
use raftbox_tools::search::{About, Observer, Stop, merge};
use std::io::Write;

/// Prints each failing seed.
struct FailurePrinter<'a, 'b> {
    printer: &'a SearchPrinter<'a>,
    out: &'a mut DeferredErrors<'b>,
}

impl Observer for FailurePrinter<'_, '_> {
    fn fail(&mut self, seed: u64, failures: &[Failure], _is_new: bool) {
        // `DeferredErrors` stores a failed write, and reports it at the end.
        drop(search::print_failed_seed(self.printer, seed, failures, self.out));
    }
}

/// Runs the command, and returns its exit code.
pub(crate) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let reports = &args.reports;
    junit::check_file(reports)?;
    measure::check_files(&args.measuring)?;

    let reading = environment.show_progress("reading the ledgers");
    let mut ledgers = Vec::new();
    for file in &args.ledgers {
        ledgers.push((file.display().to_string(), files::read_text(file, "ledger")?));
    }

    // The ledgers can have several searches, such as one for each package of `go test ./...`.
    let searches = merge::read(&ledgers)?;
    drop(reading);

    let mut summaries = Vec::new();
    for search in searches {
        let about = &search.about;
        let printer = &SearchPrinter {
            is_quiet: args.quiet,
            has_table: args.measuring.is_wanted() || about.compared.is_some(),
            ..SearchPrinter::new(about, reports, environment)
        };
        search::print_title(printer, &Before::default(), out)?;

        // Only the short text prints no seeds meanwhile, which a spinner would overwrite.
        let adding = reports.is_brief().then(|| environment.show_progress("adding up the seeds"));
        let summary = search.summarize(&mut FailurePrinter { printer, out });
        drop(adding);
        search::print_compared_summary(printer, &summary, out)?;

        if summary.stopped == Some(Stop::Incomplete) {
            let shards = names(search.flags_of_unfinished_shards());
            let value = about.compared.as_ref().map(|(_, label)| format!(" with {}", printable(label)));
            let subject = format!("{}{}", about.name, value.unwrap_or_default());
            writeln!(err, "warning: the ledgers of {subject} lack seeds; run the same command again for {shards}")?;
            note_different_flags(about, &summaries, err)?;
        }
        if reports.annotate {
            annotation::print(&summary, &reports.batch.secrets(), &|_| None, err)?;
        }
        summaries.push(summary);
    }

    let tool_name = &summaries[0].about.tool;
    let exit_code = conclusion::exit_code(&summaries);
    search::print_test_totals(&summaries, &mut output_if(reports.is_text(), out))?;

    let is_comparison = summaries.iter().any(|summary| summary.about.compared.is_some());
    let measured = if args.measuring.is_wanted() || is_comparison {
        measure::report(&args.measuring, &summaries, reports.is_text(), environment, out)
    } else {
        Ok(())
    };
    files::all_written([measured, junit::write(reports, tool_name, &summaries), out.finish()])?;
    Ok(exit_code)
}

/// Shards with different flags appear as two incomplete searches with the same name. This prints a command of each.
fn note_different_flags(incomplete: &About, earlier: &[Summary], err: &mut dyn Write) -> Result<(), Error> {
    const ANY_SEED: u64 = 0;

    // The searches of `--compare` differ in a flag on purpose, so match only those with the same compared value.
    let is_same_value = |other: &About| other.name == incomplete.name && other.compared == incomplete.compared;
    let is_namesake = |other: &&Summary| is_same_value(&other.about) && other.stopped == Some(Stop::Incomplete);
    if let Some(namesake) = earlier.iter().find(is_namesake)
        && let Some(first) = namesake.about.reproduction_command(ANY_SEED)
        && let Some(second) = incomplete.reproduction_command(ANY_SEED)
    {
        writeln!(err, "note: all shards need the same flags, but these differ:\n  {first}\n  {second}")?;
    }
    Ok(())
}
