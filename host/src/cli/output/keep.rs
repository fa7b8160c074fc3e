//! Prints the result of `raftbox keep`, which writes a *kept file*: a regression test that survives edits.
//!
//! Such a file does not record a single run. It records conditions under which many seeds fail: the *situation* of a
//! cluster (its faults and settings), or the *schedule* of a test (the way in which its threads interleave). The
//! measured rate of those failures decides how many seeds the file must run.

use super::frame::print_next;
use super::paint::{DOUBT, format_seed_count, print_marked, print_row};
use crate::environment::{Environment, quoted};
use crate::kept::FOLDER;
use raftbox_event::units::seconds;
use raftbox_scenario::kept::Kept;
use raftbox_tools::keep::{Measured, Rate, Status};
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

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

    let rate = &measured.rate;
    if kept.unmeasured {
        let evidence = match rate.runs {
            0 => "no fresh seed has run".into(),
            _ => format!("it {}, too few for a rate", describe_rate(rate)),
        };
        print_row("unmeasured", &format!("{evidence}, so {}", describe_risk(kept.seeds)), width, out)?;
    } else {
        print_row("measured", &format!("it {}, so {}", describe_rate(rate), describe_promise(kept.seeds)), width, out)?;
    }
    if measured.other_failures > 0 {
        let note = format!("{} of those seeds had another failure, which can outlast the fix", measured.other_failures);
        print_marked('·', DOUBT, &note, width, out)?;
    }

    let advice =
        if kept.unmeasured { "for a reliable file, run `raftbox keep` for longer" } else { "commit this file" };
    print_row("kept", &format!("{}, after {} runs; {advice}", path.display(), measured.total_runs), width, out)?;
    if !path.components().any(|part| part.as_os_str() == FOLDER) {
        writeln!(out, "note: this file lies outside {FOLDER}, so `raftbox test` runs it only if you name it")?;
    }

    let command = format!("raftbox test {}", quoted(&path.to_string_lossy()));
    let is_known_to_fail = rate.first_failing_seed.is_some();
    let purpose = if is_known_to_fail { "fails until the bug is fixed" } else { "shows whether it finds the bug" };
    print_next(&[(&command, purpose)], out)
}

/// Says why there is no file. `limit` is the flag that has ended the search.
pub(crate) fn print_refusal(
    reason: &str,
    limit: &str,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let text = format!(
        "raftbox found no reliable file, and wrote none: {reason}. Try a larger {limit}, or keep another failing seed"
    );
    print_marked('?', DOUBT, &text, environment.width, out)
}

/// Returns the comment inside a file.
pub(crate) fn file_comment(kept: &Kept, rate: &Rate) -> String {
    if kept.unmeasured {
        let evidence = match rate.first_failing_seed {
            Some(seed) => format!("With the bug, seed {seed} failed"),
            None => "None of its seeds is known to fail".into(),
        };
        let risk = describe_risk(kept.seeds);
        return format!(
            "# A regression test from `raftbox keep`, which had no time to measure it.\n# {evidence}, and {risk}."
        );
    }

    let evidence = describe_rate(rate);
    let promise = describe_promise(kept.seeds);
    format!("# A regression test from `raftbox keep`. With the bug, it {evidence}.\n# So {promise}.")
}

pub(crate) fn describe_rate(Rate { failures, runs, .. }: &Rate) -> String {
    format!("failed in the same way in {failures} of {runs} fresh seeds")
}

fn describe_promise(seed_count: u64) -> String {
    format!("the chance that all {} miss the bug is below 1 %", format_seed_count(seed_count))
}

fn describe_risk(seed_count: u64) -> String {
    format!("the chance that all {} miss the bug is unknown", format_seed_count(seed_count))
}

/// Describes the work so far, which has taken `cpu_time`. `runs_max` limits the choice of a file, and then its
/// measurement.
pub(crate) fn describe_status(status: Status, runs_max: Option<u64>, cpu_time: Duration) -> String {
    let Status { total_runs, is_measuring, runs, failures } = status;
    let seeds = format_seed_count(runs);
    let rate = match runs {
        _ if is_measuring => format!("in its measurement, the file has failed {failures} of {seeds}"),
        0 => "no file has run yet".into(),
        _ => format!("the best file so far has failed {failures} of {seeds}"),
    };
    let limit = runs_max.map(|runs_max| format!(" of at most {}", 2 * runs_max)).unwrap_or_default();
    let cost = seconds((cpu_time.as_micros() / u128::from(total_runs.max(1))).try_into().unwrap_or(u64::MAX));
    format!("{rate}; run {total_runs}{limit}, {cost} of CPU time each")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_has_the_rate_so_far_and_the_cost_of_a_run() {
        let racing = Status { total_runs: 18, is_measuring: false, runs: 3, failures: 2 };
        let cpu_time = Duration::from_secs(126);
        assert_eq!(
            describe_status(racing, Some(300), cpu_time),
            "the best file so far has failed 2 of 3 seeds; run 18 of at most 600, 7.000 s of CPU time each"
        );
        assert_eq!(
            describe_status(Status { is_measuring: true, ..racing }, None, cpu_time),
            "in its measurement, the file has failed 2 of 3 seeds; run 18, 7.000 s of CPU time each"
        );
    }
}
