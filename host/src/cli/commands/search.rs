//! Searches a cluster for `hunt` and `cluster`: runs its seeds, prints the results, and writes the requested files.
//!
//! 1. It checks that the flags fit together.
//! 2. It builds the nodes. With `--pack`, it writes them to a file for other machines, and stops.
//! 3. It runs the seeds. `cluster` prints a single seed as a whole run, as `run` does.
//! 4. It explains and shrinks the failures, and writes the files of one example run.
//!
//! | file | contents |
//! |---|---|
//! | `request` | the flags of the search, and their checks |
//! | `finished`, `shrink` | the last step |
//! | `comparison` | `--compare`: one search for each value of a setting |
//!
//! A *ledger* is a file with the result of each seed. A *pack* is the file that `--pack` writes.

mod comparison;
mod finished;
pub(crate) mod request;
mod shrink;

use crate::Error;
use crate::cli::arguments::execution::Execution;
use crate::cli::deadline::Deadline;
use crate::cli::output::cost::SeedLength;
use crate::cli::output::deferred::{DeferredErrors, output_if};
use crate::cli::output::paint::format_thousands;
use crate::cli::output::search_printer::SearchPrinter;
use crate::cli::output::{frame, hints, json, junit, search};
use crate::cli::results::conclusion;
use crate::cli::work::explainer::Explainer;
use crate::cli::work::run_files::OutputFiles;
use crate::cli::work::seeds;
use crate::cli::work::single_run::{PrintedRun, run_and_print_seed};
use crate::cli::{exit_code, interrupts};
use crate::cluster::{Built, Recipe};
use crate::debug::cover::CountedCluster;
use crate::environment::{Environment, quoted};
use crate::tool::Tool;
use finished::{FinishedSearch, inherited_variables};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::masking::Secrets;
use raftbox_tools::search::About;
use request::ClusterSearch;
use std::io::Write;
use std::ops::Range;
use std::path::Path;

/// Without `--seeds`, a cluster runs its default seed, which is known only after the build. This range stands in for it
/// until then.
const PLACEHOLDER_SEEDS: Range<u64> = 0..1;

/// Checks the flags, builds the cluster, and then packs or searches it. Returns the exit code.
pub(crate) fn run(
    request: ClusterSearch<'_>,
    recipe: Result<Recipe, Error>,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    // Refuse wrong flags before the build, which can take minutes.
    let prepared = seeds::prepare(request.execution, request.seeds.as_ref().unwrap_or(&PLACEHOLDER_SEEDS), err);
    let execution = &Execution { run_to_end: request.needs_whole_runs(), ..prepared };
    let measuring = &request.measuring.for_shard(execution.shard());
    if let Some(comparison) = request.comparison {
        request.check_comparison()?;
        return comparison::run(comparison, &ClusterSearch { execution, measuring, ..request }, environment, out, err);
    }
    let output_files = OutputFiles::prepare(request.paths, environment)?;
    if request.single_run_output.lists_events() && !request.has_single_seed() {
        return Err(wrong("--events needs a single seed, for example --seeds 17"));
    }

    // The error of a build can quote the servers, because it measures their pace.
    let batch = &execution.reports.batch;
    if let Ok(recipe) = &recipe {
        batch.add_secrets(Secrets::of(&recipe.scenario));
    }
    let build_result = recipe.and_then(|recipe| recipe.build(environment, &mut output_if(request.is_text(), out)));
    if let Err(Error::Build(messages)) = &build_result {
        report_failed_build(&request, execution, messages, out)?;
    }
    let built = build_result?;
    batch.add_secrets(built.nodes.secrets(&built.scenario));
    request.check_cluster(&built)?;

    if let Some(file) = &execution.pack {
        return write_pack(file, &built, &mut output_if(request.is_text(), out));
    }
    let explainer = &mut Explainer::new(&built.nodes, execution.threads(), environment, err);
    explainer.deadline = Deadline::after(execution.time_limit());
    search(&ClusterSearch { execution, measuring, ..request }, &built, &output_files, explainer, out)
}

/// Records a failed build in the JSON, the ledger and the JUnit report, so that none shows an earlier pass.
/// The caller prints the error.
fn report_failed_build(
    request: &ClusterSearch<'_>,
    execution: &Execution,
    messages: &str,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let about = About {
        seeds: request.seeds.clone().unwrap_or(PLACEHOLDER_SEEDS),
        build: Some(messages.to_owned()),
        ..request.changes.about(request.tool, request.name)
    };
    let summary = seeds::record_without_program(execution, about)?;
    if !request.is_text() {
        writeln!(out, "{}", json::search(&summary, &[]))?;
    }
    junit::write(&execution.reports, request.tool.name(), &[summary])
}

/// Runs the seeds, and reports on them. Returns the exit code.
fn search(
    request: &ClusterSearch<'_>,
    built: &Built,
    output_files: &OutputFiles<'_>,
    explainer: &mut Explainer<'_>,
    out: &mut DeferredErrors<'_>,
) -> Result<u8, Error> {
    let execution = request.execution;
    let seeds = request.seed_range(built);
    let count = |file| Ok::<_, Error>((file, CountedCluster::prepare(built, seeds.start, explainer.environment)?));
    let cover = seeds::cover_file(execution)?.map(count).transpose()?;
    let mut searchable = built.searchable(request.tool);
    if let Some((_, counted)) = &cover {
        counted.take_over(built, &mut searchable);
    }

    // A printed run passes its outcome on to the search. Only `--twice`, `--ledger` and `--measure` run the seed again.
    let printed_run = run_single_seed(request, built, explainer, out)?;
    let has_outcome =
        printed_run.is_some() && !execution.twice && execution.ledger.is_none() && !request.measuring.is_wanted();
    if has_outcome {
        searchable.reuse_outcome(printed_run.as_ref().map(|run| run.outcome.clone()));
    }

    let about = &About { seeds: seeds.clone(), shard: execution.shard(), ..searchable.about.clone() };
    let printer = &SearchPrinter {
        subject: Some(built.nodes.describe()),
        threads: Some(execution.threads()),
        warnings: hints::setting_warnings(&built.scenario, &built.changes, explainer.environment),
        is_quiet: request.is_quiet,
        shows_run: printed_run.is_some(),
        has_outcome,
        has_table: request.measuring.is_wanted(),
        seed_length: SeedLength::of(built),
        ..SearchPrinter::new(about, &execution.reports, explainer.environment)
    };
    let (mut summary, search_result) = seeds::search(execution, searchable, seeds, printer, out, explainer.err)?;
    match &printed_run {
        Some(run) => summary.keep_violation_of_interrupted_seed(&run.outcome),
        None => explainer.deadline = Deadline::for_explaining(execution.time_limit(), summary.spent.real),
    }
    let summaries = std::slice::from_ref(&summary);
    let junit_result = junit::write(&execution.reports, &about.tool, summaries);

    // If a seed could not run, `hunt` still reports in full on the earlier seeds. `cluster` prints only a summary.
    let is_aborted = matches!(search_result, Err(Error::Aborted(_)));
    if is_aborted && request.tool != Tool::Hunt {
        search::print_summary(printer, &summary, out)?;
        return search_result.map(|()| exit_code::NO_RESULT);
    }

    // A file that cannot be written prevents no other result, so its error comes last.
    let finished =
        FinishedSearch { request, built, summary: &summary, printer, printed_run, is_aborted, cover: cover.as_ref() };
    let mut deferred_results = vec![search_result, junit_result];
    finished.report(output_files, &mut deferred_results, explainer, out)?;
    deferred_results.push(out.finish());
    if summary.first().is_some() {
        execution.reports.batch.offer_time_for_artifacts(explainer.deadline.time_left());
    }
    if explainer.is_out_of_budget {
        frame::print_incomplete_explanation(explainer.err)?;
    }
    interrupts::forgive_ended_runs(&mut deferred_results, summary.conclusion(), explainer.err);
    files::all_written(deferred_results)?;
    Ok(conclusion::exit_code(summaries))
}

/// Runs and prints the seed, if there is only one. `cluster` does so in text output, and `hunt` only if the user asks
/// for events.
fn run_single_seed(
    request: &ClusterSearch<'_>,
    built: &Built,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<Option<PrintedRun>, Error> {
    let output = &request.single_run_output;
    let runs_single_seed = request.has_single_seed() && request.execution.has_first_seed();
    let shows_run = (request.is_text() && request.tool == Tool::Cluster) || output.lists_events();
    if !runs_single_seed || !shows_run {
        return Ok(None);
    }

    let seed = request.seed_range(built).start;
    run_and_print_seed(built, seed, output, request.is_quiet, request.questions, explainer, out).map(Some)
}

/// Writes a built cluster into a pack, and warns of the user's data in it. Returns the exit code.
fn write_pack(file: &Path, built: &Built, out: &mut dyn Write) -> Result<u8, Error> {
    let kibibytes = format_thousands(built.write_pack(file)? / 1024);
    writeln!(out, "packed {}, {kibibytes} KiB: raftbox test {}", built.name, quoted(&file.to_string_lossy()))?;

    if built.scenario.has_programs() {
        let variables = inherited_variables(built).map(|names| format!(", and your values of {names}"));
        writeln!(out, "note: it contains all files that the programs see{}", variables.unwrap_or_default())?;
    }
    Ok(exit_code::SUCCESS)
}
