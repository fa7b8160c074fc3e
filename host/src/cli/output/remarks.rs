//! Prints the lines below the verdicts of a run, with and without `--verbose`: its expectations, and the errors that
//! its nodes logged.
//!
//! A scenario can *expect* a result, such as a certain leader. A *remark* says why one of its steps had no effect.

use super::hints::debugger_hint;
use super::paint::{BAD, DOUBT, GOOD, print_marked};
use crate::Error;
use crate::cli::results::report::Report;
use crate::environment::Environment;
use raftbox_check::{Ruling, TRAP};
use raftbox_scenario::expectation::Expectations;
use raftbox_sim::scheduler::script::Remark;
use std::io::Write;

/// Prints the results of the scenario's expectations, and the remarks about its steps.
pub(crate) fn print_expectations(
    report: &Report<'_>,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let width = environment.width;
    let Expectations { results, not_applicable } = report.expectations.clone().unwrap_or_default();
    if let Some(not_applicable) = not_applicable {
        print_marked('·', DOUBT, &not_applicable.remark(), width, out)?;
    }

    let (met, unmet): (Vec<_>, Vec<_>) = results.iter().partition(|expectation| expectation.is_met());
    if !met.is_empty() {
        let met = Vec::from_iter(met.iter().map(ToString::to_string)).join("; ");
        print_marked('✓', GOOD, &format!("as expected: {met}"), width, out)?;
    }
    for expectation in unmet {
        print_marked('✗', BAD, &format!("not as expected: {expectation}"), width, out)?;
    }

    for remark in format_remarks(report.remarks.as_deref().unwrap_or_default()) {
        print_marked('·', DOUBT, &remark, width, out)?;
    }
    Ok(())
}

/// Returns the remarks about steps, one line each. Equal remarks share a line.
fn format_remarks(remarks: &[Remark]) -> Vec<String> {
    let is_same = |first: &Remark, second: &Remark| first.origin == second.origin && first.why == second.why;

    let mut lines = Vec::new();
    for (index, remark) in remarks.iter().enumerate() {
        if remarks[..index].iter().any(|earlier| is_same(earlier, remark)) {
            continue;
        }
        let equal_remarks = remarks.iter().filter(|other| is_same(remark, other));
        let step_numbers = Vec::from_iter(equal_remarks.map(|other| other.number.to_string()));
        lines.push(match step_numbers.as_slice() {
            [] | [_] => remark.to_string(),
            [others @ .., last] => {
                format!("{}s {} and {last}: {}", remark.origin.word(), others.join(", "), remark.why)
            }
        });
    }
    lines
}

/// Prints the errors that *guests*, the Raft nodes written for raftbox, have logged. After a *trap*, which is a panic
/// of a guest, it also says how to debug that.
pub(crate) fn print_errors(report: &Report<'_>, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
    for error in report.logged_errors() {
        print_marked('!', BAD, &error, environment.width, out)?;
    }

    // A guest in JavaScript reports the line of its trap itself, which sets `is_wrong_step`. That needs no debugger.
    let mut breaches = report.rulings.iter().filter_map(Ruling::breach);
    if report.has_own_guest && breaches.any(|breach| breach.property == TRAP && !breach.is_wrong_step) {
        print_marked('·', DOUBT, &debugger_hint(report.header.plan.seed), environment.width, out)?;
    }
    Ok(())
}
