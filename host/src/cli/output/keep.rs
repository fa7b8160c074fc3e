//! Prints the result of `raftbox keep`, which writes a *kept file*: a regression test that survives edits.
//!
//! Such a file does not record a single run. It records conditions under which many seeds fail: the *situation* of a
//! cluster (its faults and settings), or the *schedule* of a test (the way in which its threads interleave). The
//! measured rate of those failures decides how many seeds the file must run.

use super::frame::print_next;
use super::paint::{DOUBT, format_seed_count, print_marked, print_row};
use crate::environment::{Environment, quoted};
use crate::kept::FOLDER;
use raftbox_scenario::kept::Kept;
use raftbox_tools::keep::{Measured, Rate};
use std::io::{self, Write};
use std::path::Path;

/// Prints the file that was written, and how reliable it is. `description` has its situation or schedule in words.
pub(crate) fn print_kept_file(
    path: &Path,
    kept: &Kept,
    description: &str,
    measured: &Measured<()>,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let width = environment.width;
    let label = if kept.is_of_test() { "schedule" } else { "situation" };
    print_row(label, description, width, out)?;

    let reliability = format!("it {}, so {}", describe_rate(&measured.rate), describe_promise(kept.seeds));
    print_row("measured", &reliability, width, out)?;
    if measured.other_failures > 0 {
        let note = format!("{} of those seeds had another failure, which can outlast the fix", measured.other_failures);
        print_marked('·', DOUBT, &note, width, out)?;
    }

    let advice = format!("{}, after {} runs; commit this file", path.display(), measured.total_runs);
    print_row("kept", &advice, width, out)?;
    if !path.components().any(|part| part.as_os_str() == FOLDER) {
        writeln!(out, "note: this file lies outside {FOLDER}, so `raftbox test` runs it only if you name it")?;
    }

    let command = format!("raftbox test {}", quoted(&path.to_string_lossy()));
    print_next(&[(&command, "fails until the bug is fixed")], out)
}

/// Says why there is no file.
pub(crate) fn print_refusal(reason: &str, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    let text = format!(
        "raftbox found no reliable file, and wrote none: {reason}. Try a larger --runs, or keep another failing seed"
    );
    print_marked('?', DOUBT, &text, environment.width, out)
}

/// Returns the comment inside a file that runs this many seeds.
pub(crate) fn file_comment(rate: &Rate, seed_count: u64) -> String {
    let evidence = describe_rate(rate);
    let promise = describe_promise(seed_count);
    format!("# A regression test from `raftbox keep`. With the bug, it {evidence}.\n# So {promise}.")
}

pub(crate) fn describe_rate(Rate { failures, runs, .. }: &Rate) -> String {
    format!("failed in the same way in {failures} of {runs} fresh seeds")
}

fn describe_promise(seed_count: u64) -> String {
    format!("the chance that all {} miss the bug is below 1 %", format_seed_count(seed_count))
}
