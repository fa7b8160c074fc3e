//! `--compare`: runs the same seeds with several values of one setting, and prints their measurements side by side.
//!
//! Each value is a search of its own, with its own commands and its own lines in a ledger. So `merge` needs to know
//! only its label, and those of the other values.

use super::deferred::DeferredErrors;
use super::findings::SearchPrinter;
use super::paint::DOUBT;
use super::search::ClusterSearch;
use super::{Environment, Error, brief, code, conclusion, files, interrupts, output_if, plan, wrong};
use crate::Summary;
use crate::cluster::{Built, Recipe};
use crate::tool::Tool;
use raftbox_event::printable;
use raftbox_tools::search::About;
use std::io::{self, Write};
use std::str::FromStr;

/// The most values of one comparison. A plot has no more styles of lines.
const VALUES_MAX: usize = 12;

/// A setting with the values to compare.
#[derive(Clone, Debug)]
pub(super) struct Comparison {
    name: String,
    values: Vec<String>,
}

#[derive(clap::Args, Clone, Debug)]
pub(super) struct ComparisonFlag {
    /// Measure the same seeds with each of these values of a setting as in --set, of nodes, or of variant: nodes=3,5,7
    #[arg(long, value_name = "NAME=A,B", value_parser = str::parse::<Comparison>, help_heading = "Run options")]
    #[arg(conflicts_with_all = ["shrink", "out", "history", "html", "perfetto", "report", "pack", "budget", "fail_fast"])]
    pub(super) compare: Option<Comparison>,
}

impl FromStr for Comparison {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (name, list) = text.split_once('=').unwrap_or((text, ""));
        let values = Vec::from_iter(list.split(',').map(|value| value.trim().to_owned()));
        if !(2..=VALUES_MAX).contains(&values.len()) {
            return Err(format!("expected a name with 2 to {VALUES_MAX} values, for example election_max=200ms,300ms"));
        }
        if let Some((_, value)) = values.iter().enumerate().find(|(index, value)| values[..*index].contains(value)) {
            return Err(format!("{value:?} is in the list twice"));
        }
        Ok(Self { name: name.trim().to_owned(), values })
    }
}

impl Comparison {
    fn label(&self, value: &str) -> String {
        if value.is_empty() { format!("no {}", self.name) } else { format!("{}={value}", self.name) }
    }

    fn read_recipe(&self, value: &str, request: &ClusterSearch<'_>) -> Result<Recipe, Error> {
        let mut scenario = request.name.to_owned();
        let mut changes = request.changes.clone();

        let is_fixed = changes.set.iter().any(|(name, _)| *name == self.name);
        if is_fixed || (self.name == "nodes" && changes.nodes.is_some()) {
            return Err(wrong(format!("--compare: another flag sets {} too; remove that one", self.name)));
        }
        match self.name.as_str() {
            // An empty value is the scenario itself.
            "variant" if value.is_empty() => {}
            "variant" => scenario += &format!(":{value}"),
            "nodes" => {
                let error = |_| wrong(format!("--compare {}: expected a whole number", self.label(value)));
                changes.nodes = Some(value.parse().map_err(error)?);
            }
            _ => changes.set.push((self.name.clone(), value.to_owned())),
        }

        let is_file = request.tool == Tool::Cluster || Recipe::is_file(&scenario);
        Recipe::read(&scenario, is_file, &changes)
    }

    /// Builds one cluster for each value. A mistake in the last value must not wait for the searches of the others.
    fn build_clusters(
        &self,
        request: &ClusterSearch<'_>,
        environment: &Environment,
        out: &mut dyn Write,
    ) -> Result<Vec<Built>, Error> {
        let recipes = self.values.iter().map(|value| self.read_recipe(value, request));

        let mut clusters = Vec::new();
        for recipe in recipes.collect::<Result<Vec<_>, _>>()? {
            let built = recipe.build(environment, out)?;
            request.check_cluster(&built)?;
            clusters.push(built);
        }
        Ok(clusters)
    }

    /// Runs one search for each value, and returns the exit code of the worst.
    pub(super) fn run(
        &self,
        request: &ClusterSearch<'_>,
        environment: &Environment,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<u8, Error> {
        let execution = request.execution;
        let is_text = execution.reports.is_text();

        let clusters = self.build_clusters(request, environment, &mut output_if(is_text, out))?;
        let first_cluster = &clusters[0];
        let seeds = request.seed_range(first_cluster);
        if is_text {
            let seeds = brief::search::describe_seeds(&seeds);
            let subject = format!("{} with {}, {seeds} for each value", first_cluster.nodes.describe(), request.name);
            brief::print_title(&subject, environment, out)?;
        }

        let mut summaries = Vec::new();
        let mut deferred_results = Vec::new();
        for (position, (value, built)) in (0..).zip(self.values.iter().zip(&clusters)) {
            let warnings = plan::warnings(&built.scenario, &built.changes, environment);
            write!(output_if(is_text, out), "{warnings}")?;
            let mut searchable = built.searchable(request.tool);
            searchable.about.compared = Some((position, self.label(value)));
            searchable.about.comparison = self.values.iter().map(|value| self.label(value)).collect();

            let about = &About { seeds: seeds.clone(), shard: execution.shard(), ..searchable.about.clone() };
            let printer =
                &SearchPrinter { has_table: true, ..SearchPrinter::new(about, &execution.reports, environment) };
            let (summary, result) = execution.search(searchable, seeds.clone(), printer, out, err)?;
            print_result(printer, &summary, out)?;

            let must_stop = result.is_err() || interrupts::received().is_some();
            summaries.push(summary);
            deferred_results.push(result);
            if must_stop {
                break;
            }
        }

        deferred_results.push(request.measuring.report(&summaries, is_text, environment, out));
        deferred_results.push(execution.reports.write_junit(request.tool.name(), &summaries));
        let is_complete = summaries.len() == clusters.len();
        if !is_complete {
            writeln!(err, "{DOUBT}warning:{DOUBT:#} only {} of {} values ran", summaries.len(), clusters.len())?;
        }
        deferred_results.push(out.finish());
        files::all_written(deferred_results)?;

        let exit_code = conclusion::exit_code(&summaries);
        Ok(if exit_code == code::SUCCESS && !is_complete { code::NO_RESULT } else { exit_code })
    }
}

/// Prints the failures, the limits and the verdict of one value.
pub(super) fn print_result(printer: &SearchPrinter<'_>, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let Some((_, label)) = &summary.about.compared else { return printer.print_summary(summary, out) };
    printer.print_summary_with_remark(summary, &format!(" with {}", printable(label)), out)
}
