//! Prints the result of `raftbox check` for one *history*, the list of the calls and replies of all clients.
//!
//! ```text
//! ✓ history.edn: linearizable (80 operations, 2 without a reply, 3 keys)
//! ```

use super::scope::HistoryScope;
use crate::Error;
use crate::cli::arguments::check::Args;
use crate::cli::output::paint::{self, BAD, DOUBT, FAINT, GOOD};
use crate::cli::results::history::LoadedHistory;
use crate::cli::results::history::Totals;
use crate::environment::Environment;
use raftbox_check::history::judgement::Judgement;
use raftbox_check::history::linearizability::{Verdict, explain};
use raftbox_check::history::shown;
use raftbox_check::history::transactions::Counts;
use raftbox_explain::event_lines::printable;
use std::io::{self, Write};
use std::path::Path;

/// Prints the verdict on a history, its counterexample, and the parts that were not judged.
pub(crate) fn print_result(
    file: &Path,
    loaded: &LoadedHistory,
    judgement: &Judgement<'_>,
    inconclusive_reason: Option<&str>,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let name = file.display();
    let size = describe_size(loaded, judgement);
    let scope = HistoryScope::new(judgement, loaded.recorded.left_out());

    let name_time = |position| loaded.describe_position(position);
    let violation = match (loaded.anomaly(judgement), &judgement.checked.report.verdict) {
        (Some(anomaly), _) => {
            Some((format!("not {}: {}", loaded.promise(), anomaly.title()), anomaly.lines(&name_time)))
        }
        (None, Verdict::Not(found)) => {
            let verdict = format!("not linearizable: {}", loaded.recorded.diagnose(found));
            Some((verdict, explain(&loaded.recorded.history, found, name_time)))
        }
        (None, _) => None,
    };

    if let Some((verdict, lines)) = violation {
        writeln!(out, "{BAD}✗{BAD:#} {name}: {BAD}{verdict}{BAD:#} {FAINT}({size}){FAINT:#}")?;
        for line in lines {
            // Wrapping would drop the indentation of the line.
            let indent = line.len() - line.trim_start().len();
            let line = paint::wrap(&printable(line.trim_start()), 4 + indent, environment.width);
            writeln!(out, "  {:indent$}{line}", "")?;
        }
    } else if let Some(reason) = inconclusive_reason.filter(|_| loaded.recorded.unsupported().is_some()) {
        writeln!(out, "{DOUBT}?{DOUBT:#} {name}: inconclusive: {}", printable(reason))?;
    } else if let Some(reason) = inconclusive_reason {
        writeln!(out, "{DOUBT}?{DOUBT:#} {name}: inconclusive: {} {FAINT}({size}){FAINT:#}", printable(reason))?;
    } else {
        writeln!(out, "{GOOD}✓{GOOD:#} {name}: {} {FAINT}({size}){FAINT:#}", scope.guarantee(loaded.promise()))?;
    }

    for line in scope.lines() {
        writeln!(out, "  {}", paint::wrap(&printable(&line), 4, environment.width))?;
    }
    Ok(())
}

/// Returns a text such as `80 operations, 2 without a reply, 5 failed, 3 keys`.
fn describe_size(loaded: &LoadedHistory, judgement: &Judgement<'_>) -> String {
    let Counts { acknowledged, failed, unknown } = loaded.counts();
    let noun = if loaded.recorded.transactions.is_some() { "transaction" } else { "operation" };
    let count = acknowledged + unknown;
    let mut size = format!("{count} {noun}{}, {unknown} without a reply", if count == 1 { "" } else { "s" });
    if failed > 0 {
        size += &format!(", {failed} failed");
    }

    // The checker splits a history into independent parts: one for each key, but one for each element of a set or a
    // queue. `objects` has such a collection only once, so the minimum counts it as one key.
    match judgement.checked.report.parts.min(judgement.objects.len() as u64) {
        1 => format!("{size}, 1 part"),
        keys => format!("{size}, {keys} keys"),
    }
}

/// Prints the values that the verdict assumes before the first operation, each with its key.
pub(crate) fn print_first_values(
    values: &[(&[u8], &[u8])],
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    const LISTED_MAX: usize = 3;

    if values.is_empty() {
        return Ok(());
    }
    let pairs = values.iter().take(LISTED_MAX).map(|(key, value)| format!("{} = {}", shown(key), shown(value)));
    let mut list = Vec::from_iter(pairs).join(", ");
    if values.len() > LISTED_MAX {
        list += &format!(" and {} more", values.len() - LISTED_MAX);
    }

    let line = format!("assuming these values before the first operation: {list} (--initial nil if keys were absent)");
    writeln!(out, "  {}", paint::wrap(&printable(&line), 2, environment.width))?;
    Ok(())
}

/// Prints a warning about the lines of a file.
pub(crate) fn print_warning(file: &Path, warning: &str, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "{DOUBT}!{DOUBT:#} {}: {}", file.display(), printable(warning))
}

/// Says why Knossos, the checker of Jepsen, accepts a history that raftbox refuses.
pub(crate) fn print_note_on_knossos(environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    let line = "Knossos lets a read of nil match any value. Without those reads, this history has no contradiction.";
    writeln!(out, "  {}", paint::wrap(line, 2, environment.width))
}

/// Prints the last lines of the command.
pub(crate) fn print_totals(totals: &Totals, args: &Args, out: &mut dyn Write) -> io::Result<()> {
    let Totals { passed, violated, promise, inconclusive, cpu_time, memory } = totals;
    if args.histories.len() > 1 {
        let millis = cpu_time.as_millis();
        writeln!(out, "{FAINT}speed       {FAINT:#}{millis} ms CPU time, at most {memory} of memory")?;
        match promise {
            Some(promise) => {
                writeln!(out, "{passed} {promise}, {violated} not {promise}, {inconclusive} inconclusive")?;
            }
            None => writeln!(out, "{passed} passed, {violated} violated, {inconclusive} inconclusive")?,
        }
    }

    // The explanation of a failure can fill the screen, so the verdict and the next command follow it.
    if *violated > 0 {
        if let [path] = &args.histories[..] {
            writeln!(out, "{BAD}FAIL{BAD:#}\t{}", printable(&path.to_string_lossy()))?;
        }
        if args.svg.is_none() && args.html.is_none() && !args.quiet {
            writeln!(out, "{FAINT}next        {FAINT:#}the same with --html why.html, for a picture")?;
        }
    }
    Ok(())
}
