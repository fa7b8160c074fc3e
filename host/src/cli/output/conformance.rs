//! Prints the results of `conformance`: the verdicts of each group of scenarios, and then a table of their counts.
//!
//! A [`Case`] is one scenario with one seed. It is *not applicable* if the node lacks a feature that it needs.

use super::paint::{BAD, BOLD, DOUBT, FAINT, GOOD, print_marked, wrap};
use crate::Error;
use crate::cli::arguments::conformance::Args;
use crate::cli::results::conformance::{Results, VerdictCounts};
use crate::environment::Environment;
use raftbox_scenario::judgement::Failure;
use raftbox_tools::conformance::{Case, GROUPS, Verdict};
use serde_json::json;
use std::collections::BTreeMap;
use std::io::Write;

/// Prints the groups in their order, each when it is complete. So the number of threads does not change the text.
pub(crate) struct Table<'a> {
    pub(crate) args: &'a Args,
    pub(crate) environment: &'a Environment,
    printed_groups: usize,
}

impl<'a> Table<'a> {
    pub(crate) fn new(args: &'a Args, environment: &'a Environment) -> Self {
        Self { args, environment, printed_groups: 0 }
    }
}

impl Table<'_> {
    pub(crate) fn print_complete_groups(&mut self, results: &Results<'_>, out: &mut dyn Write) -> Result<(), Error> {
        while let Some((group, description)) = GROUPS.get(self.printed_groups)
            && results.is_complete(group)
        {
            self.print_group(results, group, description, out)?;
            self.printed_groups += 1;
        }
        Ok(())
    }

    /// Prints the remaining groups, which can be incomplete, and the totals.
    pub(crate) fn print_remainder(&self, results: &Results<'_>, out: &mut dyn Write) -> Result<(), Error> {
        for (group, description) in &GROUPS[self.printed_groups..] {
            self.print_group(results, group, description, out)?;
        }

        let total = results.total_counts();
        if self.args.format.is_json() {
            let summary = json!({
                "runs": total.runs(), "wanted": results.cases.len(),
                "passed": total.passed, "violated": total.violated, "not_applicable": total.not_applicable,
            });
            return Ok(writeln!(out, "{summary}")?);
        }

        self.print_table(results, out)?;
        if total.runs() < results.cases.len() {
            writeln!(out, "{DOUBT}? interrupted after {} of {} runs{DOUBT:#}", total.runs(), results.cases.len())?;
        } else if total.has_tested_nothing() {
            let text = "no result: no scenario applies to this node; add what it lacks, or choose other scenarios";
            writeln!(out, "{DOUBT}? {}{DOUBT:#}", wrap(text, 2, self.environment.width))?;
        }
        Ok(())
    }

    fn print_table(&self, results: &Results<'_>, out: &mut dyn Write) -> Result<(), Error> {
        let mut rows = Vec::new();
        for (group, _) in GROUPS {
            let counts = VerdictCounts::of(results.judged_in(group).map(|(_, verdict)| verdict));
            if counts.runs() > 0 {
                rows.push((group, counts));
            }
        }
        if rows.len() > 1 {
            rows.push(("all", results.total_counts()));
        }

        writeln!(out, "{BOLD}{:<12}{:>6}{:>10}{:>16}{BOLD:#}", "group", "passed", "violated", "not applicable")?;
        for (group, VerdictCounts { passed, violated, not_applicable }) in rows {
            let style = if violated > 0 { BAD } else { GOOD };
            writeln!(out, "{style}{group:<12}{passed:>6}{violated:>10}{not_applicable:>16}{style:#}")?;
        }
        Ok(())
    }

    fn print_group(
        &self,
        results: &Results<'_>,
        group: &str,
        description: &str,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        if self.args.format.is_json() {
            for (case, verdict) in results.judged_in(group) {
                writeln!(out, "{}", self.case_json(case, verdict))?;
            }
            return Ok(out.flush()?);
        }
        if results.judged_in(group).next().is_none() {
            return Ok(());
        }

        // Cases with the same result share a line.
        let mut passed = Vec::new();
        let mut not_applicable_by_reason = BTreeMap::<&str, Vec<&str>>::new();
        let mut violations = Vec::new();
        for (case, verdict) in results.judged_in(group) {
            match verdict {
                Verdict::Passed => passed.push(case.name.as_str()),
                Verdict::NotApplicable(reason) => not_applicable_by_reason.entry(reason).or_default().push(&case.name),
                Verdict::Violated(failures) => count_violation(&mut violations, case, failures),
            }
        }

        let width = self.environment.width;
        writeln!(out, "{BOLD}{group}{BOLD:#}: {}", wrap(description, group.len() + 2, width))?;
        for Violation { case, failure, seed_count } in violations {
            let seeds = if seed_count > 1 { format!(" ({seed_count} seeds)") } else { String::new() };
            print_marked('✗', BAD, &format!("{}{seeds}: {failure}", case.name), width, out)?;
            writeln!(out, "  {}", wrap(&format!("rule: {}", case.rule(failure)), 2, width))?;
            writeln!(out, "  {FAINT}{}{FAINT:#}", self.args.runs_to_repeat(case))?;
        }
        for (reason, names) in not_applicable_by_reason {
            print_marked('·', DOUBT, &format!("not applicable, because {reason}: {}", join_names(&names)), width, out)?;
        }
        if !passed.is_empty() {
            let runs = if self.args.verbose { join_names(&passed) } else { passed.len().to_string() };
            print_marked('✓', GOOD, &format!("passed: {runs}"), width, out)?;
        }
        writeln!(out)?;
        Ok(out.flush()?)
    }

    fn case_json(&self, case: &Case, verdict: &Verdict) -> serde_json::Value {
        let mut line = json!({
            "group": case.group, "scenario": case.name, "seed": case.seed, "command": self.args.runs_to_repeat(case).to_string(),
        });
        match verdict {
            Verdict::Passed => line["result"] = "passed".into(),
            Verdict::Violated(failures) => {
                line["failures"] = failures.iter().map(|failure| failure_json(case, failure)).collect();
                line["result"] = "violated".into();
            }
            Verdict::NotApplicable(reason) => {
                line["reason"] = reason.as_str().into();
                line["result"] = "not applicable".into();
            }
        }
        line
    }
}

/// The seeds of one scenario whose first failure has the same property. The first of them is the example.
struct Violation<'a> {
    case: &'a Case,
    failure: &'a Failure,
    seed_count: u64,
}

fn failure_json(case: &Case, failure: &Failure) -> serde_json::Value {
    json!({ "name": failure.property, "message": failure.what, "event": failure.event, "rule": case.rule(failure) })
}

/// Adds a failed case to the violation that it repeats, or as a new one.
fn count_violation<'a>(violations: &mut Vec<Violation<'a>>, case: &'a Case, failures: &'a [Failure]) {
    let Some(failure) = failures.first() else { return };
    let known =
        violations.iter_mut().find(|known| known.case.name == case.name && known.failure.property == failure.property);
    match known {
        Some(known) => known.seed_count += 1,
        None => violations.push(Violation { case, failure, seed_count: 1 }),
    }
}

/// Joins names with commas. A repeated name appears once, as in `chaos (5 seeds)`.
fn join_names(names: &[&str]) -> String {
    let items = names.chunk_by(|first, second| first == second).map(|repeated| match repeated {
        [name] => (*name).to_owned(),
        _ => format!("{} ({} seeds)", repeated[0], repeated.len()),
    });
    Vec::from_iter(items).join(", ")
}
