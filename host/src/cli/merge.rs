//! `merge`: prints one report for the ledgers of several machines.

use super::deferred::DeferredErrors;
use super::findings::{SearchPrinter, code_of, conclude};
use super::seeds::ReportOptions;
use super::{EXIT_CODES, Environment, Error, files, output_if};
use crate::Summary;
use clap::ValueHint;
use raftbox_event::names;
use raftbox_scenario::judgement::Failure;
use raftbox_tools::hunt::ledger::Before;
use raftbox_tools::search::{Observer, Stop, merge};
use std::io::Write;
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox hunt chaos --seeds 0..5000 --shard 2/4 --ledger 'shard-{shard}.jsonl'
                                           run this on each of four machines, with its own number
  raftbox merge shard-*.jsonl              print the report of all 5000 seeds

It needs only the ledgers. If they lack seeds, it names the shards to run again, and the exit code is not 0.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(super) struct Args {
    /// Ledgers of `hunt`, `cluster`, `test`, `go test` or `cargo test`
    #[arg(required = true, value_name = "LEDGER", value_hint = ValueHint::FilePath)]
    ledgers: Vec<PathBuf>,
    /// Print only the failures and the result
    #[arg(long, short, help_heading = "Output")]
    quiet: bool,
    #[command(flatten)]
    reports: ReportOptions,
}

/// Prints each failing seed.
struct Failures<'a, 'b>(&'a SearchPrinter<'a>, &'a mut DeferredErrors<'b>);

impl Observer for Failures<'_, '_> {
    fn fail(&mut self, seed: u64, failures: &[Failure], _is_new: bool) {
        // `DeferredErrors` stores a failed write, and reports it at the end.
        drop(self.0.seed(seed, failures, self.1));
    }
}

/// Merges ledgers.
pub(super) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let reports = &args.reports;
    reports.check_junit()?;
    let read = |file: &PathBuf| Ok((file.display().to_string(), files::read_text(file, "ledger")?));
    let ledgers = args.ledgers.iter().map(read).collect::<Result<Vec<_>, Error>>()?;
    let mut summaries = Vec::new();
    for merged in merge::read(&ledgers)? {
        let about = &merged.about;
        let printer = SearchPrinter { is_quiet: args.quiet, ..SearchPrinter::new(about, reports, environment) };
        printer.title(&Before::default(), out)?;
        let summary = merged.follow(&mut Failures(&printer, out));
        printer.summary(&summary, "", out)?;
        if summary.stopped == Some(Stop::Incomplete) {
            let (name, shards) = (&about.name, names(merged.unfinished()));
            writeln!(err, "warning: the ledgers of {name} lack seeds; run the same command again for {shards}")?;
            let is_namesake = |other: &&Summary| other.about.name == *name && other.stopped == summary.stopped;
            if let Some((one, other)) =
                summaries.iter().find(is_namesake).and_then(|other| other.about.command(0)).zip(about.command(0))
            {
                writeln!(err, "note: all shards need the same flags, but these differ:\n  {one}\n  {other}")?;
            }
        }
        summaries.push(summary);
    }
    let (tool, code) = (&summaries[0].about.tool, code_of(&summaries));
    conclude(&summaries, &mut output_if(reports.is_text(), out))?;
    files::all_written([reports.write_junit(tool, &summaries), out.finish()])?;
    Ok(code)
}
