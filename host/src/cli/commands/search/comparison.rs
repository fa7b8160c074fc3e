//! `--compare`: runs the same seeds with several values of one setting, and prints their measurements side by side.
//!
//! Each value is a search of its own, with its own commands and its own lines in a ledger. So `merge` needs to know
//! only its label, and those of the other values.
//!
//! For example, `--compare nodes=3,5,7` runs three searches. A *ledger* is a file with the result of each seed, and a
//! [`Recipe`] describes a cluster before its build.

use super::request::ClusterSearch;
use crate::Error;
use crate::cli::arguments::comparison::Comparison;
use crate::cli::output::deferred::{DeferredErrors, output_if};
use crate::cli::output::paint::DOUBT;
use crate::cli::output::search::print_compared_summary;
use crate::cli::output::search_printer::SearchPrinter;
use crate::cli::output::{frame, hints, junit, measure};
use crate::cli::results::conclusion;
use crate::cli::work::seeds;
use crate::cli::{exit_code, interrupts};
use crate::cluster::{Built, Recipe};
use crate::environment::Environment;
use crate::paths::is_scenario_file;
use crate::tool::Tool;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::search::About;
use std::io::Write;

/// Runs one search for each value, and returns the exit code of the worst.
pub(crate) fn run(
    comparison: &Comparison,
    request: &ClusterSearch<'_>,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let execution = request.execution;
    let is_text = execution.reports.is_text();

    let clusters = build_clusters(comparison, request, environment, &mut output_if(is_text, out))?;
    let first_cluster = &clusters[0];
    let seeds = request.seed_range(first_cluster);
    if is_text {
        let seeds = frame::describe_seeds(&seeds);
        let subject = format!("{} with {}, {seeds} for each value", first_cluster.nodes.describe(), request.name);
        frame::print_title(&subject, environment, out)?;
    }

    let mut summaries = Vec::new();
    let mut deferred_results = Vec::new();
    for (position, (value, built)) in (0..).zip(comparison.values.iter().zip(&clusters)) {
        let warnings = hints::setting_warnings(&built.scenario, &built.changes, environment);
        write!(output_if(is_text, out), "{warnings}")?;
        execution.reports.batch.add_secrets(built.nodes.secrets(&built.scenario));
        let mut searchable = built.searchable(request.tool);
        searchable.about.compared = Some((position, comparison.label(value)));
        searchable.about.comparison = comparison.values.iter().map(|value| comparison.label(value)).collect();

        let about = &About { seeds: seeds.clone(), shard: execution.shard(), ..searchable.about.clone() };
        let printer = &SearchPrinter { has_table: true, ..SearchPrinter::new(about, &execution.reports, environment) };
        let (summary, result) = seeds::search(execution, searchable, seeds.clone(), printer, out, err)?;
        print_compared_summary(printer, &summary, out)?;

        let must_stop = result.is_err() || interrupts::received().is_some();
        summaries.push(summary);
        deferred_results.push(result);
        if must_stop {
            break;
        }
    }

    deferred_results.push(measure::report(request.measuring, &summaries, is_text, environment, out));
    deferred_results.push(junit::write(&execution.reports, request.tool.name(), &summaries));
    let is_complete = summaries.len() == clusters.len();
    if !is_complete {
        writeln!(err, "{DOUBT}warning:{DOUBT:#} only {} of {} values ran", summaries.len(), clusters.len())?;
    }
    deferred_results.push(out.finish());
    files::all_written(deferred_results)?;

    let exit_code = conclusion::exit_code(&summaries);
    Ok(if exit_code == exit_code::SUCCESS && !is_complete { exit_code::NO_RESULT } else { exit_code })
}

/// Builds one cluster for each value. All are built before the first search, so that a mistake in the last value is
/// reported at once.
fn build_clusters(
    comparison: &Comparison,
    request: &ClusterSearch<'_>,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<Vec<Built>, Error> {
    let recipes = comparison.values.iter().map(|value| read_recipe(comparison, value, request));

    let mut clusters = Vec::new();
    for recipe in recipes.collect::<Result<Vec<_>, _>>()? {
        let built = recipe.build(environment, out)?;
        request.check_cluster(&built)?;
        clusters.push(built);
    }
    Ok(clusters)
}

/// Reads the scenario with one value of the compared setting.
fn read_recipe(comparison: &Comparison, value: &str, request: &ClusterSearch<'_>) -> Result<Recipe, Error> {
    let mut scenario = request.name.to_owned();
    let mut changes = request.changes.clone();

    let is_fixed = changes.set.iter().any(|(name, _)| *name == comparison.name);
    if is_fixed || (comparison.name == "nodes" && changes.nodes.is_some()) {
        return Err(wrong(format!("--compare: another flag sets {} too; remove that one", comparison.name)));
    }
    match comparison.name.as_str() {
        // An empty value is the scenario itself.
        "variant" if value.is_empty() => {}
        "variant" => scenario += &format!(":{value}"),
        "nodes" => {
            let error = |_| wrong(format!("--compare {}: expected a whole number", comparison.label(value)));
            changes.nodes = Some(value.parse().map_err(error)?);
        }
        _ => changes.set.push((comparison.name.clone(), value.to_owned())),
    }

    let is_file = request.tool == Tool::Cluster || is_scenario_file(&scenario);
    Recipe::read(&scenario, is_file, &changes)
}
