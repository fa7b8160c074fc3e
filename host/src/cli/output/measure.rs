//! Prints and saves the measurements of searches: `--measure`, `--data` and `--plot`.
//!
//! A *search* runs many seeds of the same code, and a *series* has its measurements. For a single series, the table has
//! a row for each quantity. For several, a first table has a row for each series, with the statistics of one chosen
//! quantity. A second table has the medians of the other quantities.
//!
//! Each run has several measured quantities, such as its time without a leader.

use super::paint::{BOLD, DOUBT, FAINT, format_thousands, padded, print_marked};
use crate::cli::arguments::measuring::Measuring;
use crate::environment::Environment;
use crate::{Error, Summary};
use raftbox_event::{NodeId, printable};
use raftbox_observe::census::Resource;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::measure::plot::{self, Layout};
use raftbox_tools::measure::{Distribution, LargestGroup, Quantity, Series, export};
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;
use unicode_width::UnicodeWidthStr as _;

/// The cell of a quantity that no run has.
const MISSING: &str = "-";

/// The format of `--data`.
#[derive(Clone, Copy)]
enum DataFormat {
    Csv,
    Json,
}

impl DataFormat {
    fn of(file: &Path) -> Result<Self, Error> {
        match file.extension().and_then(|extension| extension.to_str()).map(str::to_ascii_lowercase).as_deref() {
            Some("csv") => Ok(Self::Csv),
            Some("json") => Ok(Self::Json),
            _ => Err(wrong(format!("--data {}: expected a name that ends with .csv or .json", file.display()))),
        }
    }
}

/// Checks before the first seed whether the files can be written.
pub(crate) fn check_files(flags: &Measuring) -> Result<(), Error> {
    if let Some(file) = &flags.data {
        let is_ours = match DataFormat::of(file)? {
            DataFormat::Csv => export::is_own_csv,
            DataFormat::Json => export::is_own_json,
        };
        files::check_unedited("--data", file, is_ours, "file of measurements as raftbox wrote it")?;
    }
    if let Some(file) = &flags.plot {
        files::check_new("--plot", file, plot::MARK, "plot by raftbox")?;
    }
    Ok(())
}

/// Prints the measurements of some searches, as text or as JSON, and writes the files.
pub(crate) fn report(
    flags: &Measuring,
    summaries: &[Summary],
    is_text: bool,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let quantity = flags.measure.unwrap_or_default();
    let all_series = Vec::from_iter(summaries.iter().map(Summary::series));

    if is_text {
        match &all_series[..] {
            [series] => print_one(series, out)?,
            _ => print_comparison(&all_series, quantity, out)?,
        }
        print_growth(&all_series, out)?;
        for remark in remarks(summaries, &all_series) {
            print_marked('!', DOUBT, &remark, environment.width, out)?;
        }
        print_commands(&all_series, quantity, out)?;
    } else {
        write!(out, "{}", export::json(&all_series))?;
    }
    write_files(flags, &all_series, quantity)
}

fn write_files(flags: &Measuring, all_series: &[Series], quantity: Quantity) -> Result<(), Error> {
    check_files(flags)?;
    let mut results = Vec::new();
    if let Some(file) = &flags.data {
        let text = match DataFormat::of(file)? {
            DataFormat::Csv => export::csv(all_series),
            DataFormat::Json => export::json(all_series),
        };
        results.push(files::write_new("--data", file, text.as_bytes()).map(drop));
    }
    if let Some(file) = &flags.plot {
        let svg = plot::draw(all_series, quantity, Layout::FILE).svg;
        results.push(files::write_new("--plot", file, svg.as_bytes()).map(drop));
    }
    files::all_written(results)
}

/// Returns one sentence for a search without `--measure`, if any of its runs has lost its leader.
pub(crate) fn describe_outages(summary: &Summary) -> Option<String> {
    let distribution = Distribution::new(&summary.series(), Quantity::Leaderless)?;
    if distribution.points().len() < 2 || distribution.worst().value == 0 {
        return None;
    }
    let [median, _, _, worst] = distribution.format_row();
    Some(format!("simulated time without a leader: median {median}, worst {worst} (--measure)"))
}

/// Returns one sentence on the resources that servers keep after the recovery, with the lines that have left the most.
pub(crate) fn describe_growth(summary: &Summary) -> Option<String> {
    let series = summary.series();
    let mut parts = Vec::new();
    for (resource, noun) in [
        (Resource::Memory, "of memory"),
        (Resource::Tasks, "goroutines or threads"),
        (Resource::Descriptors, "descriptors"),
    ] {
        let Some([_, highest]) = series.median_and_highest(resource, None) else { continue };
        let mut part = format!("{} {noun}", resource.format(highest));
        if let Some(LargestGroup { origin, seed }) =
            series.largest_group(resource).filter(|group| group.origin.count > 1)
        {
            part += &format!(" ({} from {} in seed {seed})", origin.count, printable(&origin.line));
        }
        parts.push(part);
    }
    if parts.is_empty() { None } else { Some(format!("at the end, a server keeps up to {}", parts.join(", "))) }
}

/// Prints the resources that servers hold at the end of a run. It has a column for each server of one series, or for
/// each of several series.
fn print_growth(all_series: &[Series], out: &mut dyn Write) -> io::Result<()> {
    let columns: Vec<(String, &Series, Option<NodeId>)> = match all_series {
        [series] => series.counted_servers().into_iter().map(|node| (format!("S{node}"), series, Some(node))).collect(),
        _ => all_series.iter().map(|series| (printable(&series.label).into_owned(), series, None)).collect(),
    };
    if all_series.iter().all(|series| series.counted_servers().is_empty()) {
        return Ok(());
    }

    let mut rows = vec![row("at the end: median / highest", columns.iter().map(|(label, ..)| label))];
    for resource in Resource::ALL {
        let cells = columns.iter().map(|(_, series, server)| match series.median_and_highest(resource, *server) {
            Some(amounts) => amounts.map(|amount| resource.format(amount)).join(" / "),
            None => MISSING.to_owned(),
        });
        rows.push(row(resource.title(), cells));
    }
    print_table(&rows, out)
}

fn statistics(series: &Series, quantity: Quantity) -> [String; 4] {
    match Distribution::new(series, quantity) {
        Some(distribution) => distribution.format_row(),
        None => [MISSING; 4].map(String::from),
    }
}

fn row<T: Into<String>>(label: &str, cells: impl IntoIterator<Item = T>) -> Vec<String> {
    std::iter::once(printable(label).into_owned()).chain(cells.into_iter().map(Into::into)).collect()
}

fn print_one(series: &Series, out: &mut dyn Write) -> io::Result<()> {
    let title = format!("{} runs, in simulated time", format_thousands(series.runs.len() as u64));
    let mut rows = vec![row(&title, ["median", "mean", "99%", "worst"])];
    rows.extend(Quantity::ALL.map(|quantity| row(quantity.title(), statistics(series, quantity))));
    print_table(&rows, out)
}

fn print_comparison(all_series: &[Series], quantity: Quantity, out: &mut dyn Write) -> io::Result<()> {
    let mut rows = vec![row(quantity.title(), ["runs", "median", "mean", "99%", "worst"])];
    for series in all_series {
        let runs = format_thousands(series.runs.len() as u64);
        rows.push(row(&series.label, std::iter::once(runs).chain(statistics(series, quantity))));
    }
    print_table(&rows, out)?;

    let others = Quantity::ALL.into_iter().filter(|other| *other != quantity && *other != Quantity::LatencyP99);
    let mut rows = vec![row("medians", others.clone().map(Quantity::name))];
    for series in all_series {
        let medians = others.clone().map(|other| {
            let [median, ..] = statistics(series, other);
            median
        });
        rows.push(row(&series.label, medians));
    }
    print_table(&rows, out)?;
    writeln!(out, "{FAINT}All times are simulated.{FAINT:#}")
}

/// Prints rows below their heading. The first column is aligned to the left, and the others to the right.
fn print_table(rows: &[Vec<String>], out: &mut dyn Write) -> io::Result<()> {
    let width = |column: usize| rows.iter().map(|row| row[column].width()).max().unwrap_or(0);

    writeln!(out)?;
    for (index, row) in rows.iter().enumerate() {
        let mut line = padded(&row[0], width(0));
        for (column, cell) in row.iter().enumerate().skip(1) {
            line += &format!("  {cell:>0$}", width(column));
        }
        if index == 0 { writeln!(out, "{BOLD}{line}{BOLD:#}")? } else { writeln!(out, "{line}")? }
    }
    Ok(())
}

/// Returns remarks on the runs that the table leaves out, or whose values could mislead.
fn remarks(summaries: &[Summary], all_series: &[Series]) -> Vec<String> {
    let mut remarks = Vec::new();
    for (summary, series) in summaries.iter().zip(all_series) {
        let prefix = if all_series.len() > 1 { format!("{}: ", series.label) } else { String::new() };
        let runs = series.runs.len() as u64;

        remarks.extend(series.describe_unrecovered().map(|sentence| format!("{prefix}{sentence}")));
        let seeds = summary.seeds + summary.skipped_seeds();
        let unmeasured = seeds.saturating_sub(runs);
        if unmeasured > 0 {
            remarks.push(format!(
                "{prefix}{unmeasured} of {seeds} seeds are not measured: they are walks or tests, or an older raftbox wrote their ledger"
            ));
        }

        // If a step of the scenario had no effect, the run has not measured what its author meant. A step that never
        // has an effect needs no remark here, because the verdict names it.
        if let Some((step, (count, _))) = summary.tally.ignored.iter().find(|(_, (count, _))| *count < summary.seeds) {
            remarks.push(format!("{prefix}step {step} had no effect in {count} of {} runs", summary.seeds));
        }

        // Several quantities can be missing for one reason.
        let mut missing: BTreeMap<(&str, u64), Vec<&str>> = BTreeMap::new();
        // A run without faults has nothing to recover from, so that needs no remark.
        let has_recovery = Distribution::new(series, Quantity::Recovery).is_some();
        for quantity in Quantity::ALL.into_iter().filter(|quantity| *quantity != Quantity::Recovery || has_recovery) {
            let present = Distribution::new(series, quantity).map_or(0, |distribution| distribution.points().len());
            let count = runs - present as u64;
            if count > 0 {
                missing.entry((quantity.why_missing(), count)).or_default().push(quantity.name());
            }
        }
        for ((why, count), names) in missing {
            remarks.push(format!("{prefix}{count} of {runs} runs lack {}: {why}", names.join(" and ")));
        }
    }
    remarks
}

/// Prints the commands of the median run and the worst run of each series.
fn print_commands(all_series: &[Series], quantity: Quantity, out: &mut dyn Write) -> io::Result<()> {
    let mut lines = String::new();
    for series in all_series {
        let Some(distribution) = Distribution::new(series, quantity) else { continue };
        for (label, point) in [("median", distribution.median()), ("worst", distribution.worst())] {
            if let Some(command) = series.command_of(point.seed) {
                lines += &format!("{FAINT}{label:<8}{FAINT:#}{}\n", printable(&command));
            }
        }
    }

    if !lines.is_empty() {
        write!(out, "\n{BOLD}the runs by their {}{BOLD:#}\n{lines}", quantity.title())?;
    }
    writeln!(out)
}
