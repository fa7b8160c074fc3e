//! Checks that the test of a *kept file*, a regression test from `raftbox keep`, has really run.
//!
//! A Go test also passes if the subtest with the bug is skipped, renamed or removed. So `raftbox keep` writes the
//! failing subtests into the key `must_run`, and each seed adds them to its *scope*, the list of what it has tested.
//! A file without that key does not say where the bug is, so none of its subtests may be skipped:
//!
//! ```text
//! results of a seed                 must_run = ["T/b"]   no key
//! T/a passes, T/b passes            pass                 pass
//! T/a is skipped, T/b passes        pass                 no result
//! T/a passes, T/b is skipped        no result            no result
//! T/a passes, T/b does not exist    no result            pass
//! ```
//!
//! A test can also pass because this machine lacks a variable or a file that its failure needs. That is no result too.

use super::count;
use super::private_inputs::PrivateInput;
use super::runner::{JudgedRun, Runner};
use crate::kept::KeptFile;
use crate::paths::{folder_of, shortest_form};
use crate::test_binary::Language;
use raftbox_event::printable;
use raftbox_sim::engine::Abort;
use raftbox_toolchain::go::harness::{self, TestResult};
use raftbox_tools::scope::{Absence, Item, Scope, Topic};
use std::collections::BTreeMap;

/// The results of a Go test and of its subtests in one seed, by their full names.
type Results = BTreeMap<String, TestResult>;

/// The test that a kept file is about.
#[derive(Clone, Debug)]
pub(crate) struct KeptTest {
    pub(crate) name: String,
    /// The subtests that must run. If there are none, no subtest may be skipped.
    must_run: Vec<String>,
    /// The private inputs that its failure needs, and that this machine lacks.
    missing_inputs: Vec<PrivateInput>,
}

impl KeptTest {
    pub(crate) fn of(KeptFile { path, kept, .. }: &KeptFile) -> Self {
        let variables = kept.needs_env.iter().cloned().map(PrivateInput::Variable);
        let files = kept.needs_files.iter().map(|file| PrivateInput::File(shortest_form(&folder_of(path).join(file))));
        let missing_inputs = variables.chain(files).filter(PrivateInput::is_missing).collect();
        Self { name: kept.property.clone(), must_run: kept.must_run.clone(), missing_inputs }
    }

    /// Returns the items that keep a seed from passing without an input that the failure needs.
    pub(super) fn scope_of_inputs(&self) -> Scope {
        let mut scope = Scope::default();
        for input in &self.missing_inputs {
            let (name, key) = match input {
                PrivateInput::Variable(name) => (format!("the variable {name}"), "needs_env"),
                PrivateInput::File(path) => (format!("the file {}", path.display()), "needs_files"),
            };
            let why = format!("{}; provide it, or correct `{key}` in the kept file", input.describe_absence());
            scope.add(Topic::Reached, &name, Item::counted(0).if_absent(Absence::Certain, why));
        }
        scope
    }

    /// Returns the scope of a seed of a Go program.
    fn scope(&self, results: &Results) -> Scope {
        let mut scope = Scope::default();
        // The test can belong to another program of the command.
        if results.is_empty() {
            return scope;
        }

        // A skip has an item of its own, which no other seed can make up for: a test can skip itself at its bug.
        let is_needed = |name: &String| *name == self.name || self.must_run.is_empty() || self.must_run.contains(name);
        for (name, _) in results.iter().filter(|(name, result)| **result == TestResult::Skipped && is_needed(name)) {
            let mut why = format!("the kept test {} was skipped; let it run", printable(name));
            if self.must_run.is_empty() && *name != self.name {
                why += ", or list the subtests that have the bug in `must_run` of the kept file";
            }
            scope.add(
                Topic::Reached,
                &format!("each run of {name}"),
                Item::counted(0).if_absent(Absence::Certain, why),
            );
        }

        for name in &self.must_run {
            let has_begun = results.contains_key(name);
            let why = format!("the kept test {} did not run; let it run, or correct `must_run`", printable(name));
            scope.add(Topic::Reached, name, Item::counted(has_begun.into()).if_absent(Absence::Certain, why));
        }
        scope
    }
}

impl Runner {
    /// Returns the items that keep a seed from passing if it has left out the kept test.
    pub(super) fn scope_of_kept_test(&self, seed: u64, judged: &JudgedRun) -> Result<Scope, Abort> {
        let Some(kept) = self.kept_test.as_ref().filter(|_| judged.failures.is_empty()) else {
            return Ok(Scope::default());
        };

        // Go names its subtests and its skipped tests only in a further run.
        if self.binary.language == Language::Go {
            let can_miss_test = !kept.must_run.is_empty() || harness::can_skip(&self.binary.module);
            let results = if can_miss_test { self.results_of(&kept.name, seed)? } else { Results::new() };
            return Ok(kept.scope(&results));
        }

        let mut scope = Scope::default();
        if let Some((reason, name)) = judged.census.left_out.iter().find(|(_, name)| *name == kept.name) {
            let (kind, remedy) = reason.describe();
            let why = format!("the kept test {} is among the {kind}; {remedy}", printable(name));
            scope.add(
                Topic::Reached,
                &format!("each run of {name}"),
                Item::counted(0).if_absent(Absence::Certain, why),
            );
        }
        Ok(scope)
    }

    /// Returns the key `must_run` for a test that fails in a seed.
    pub(super) fn find_needed_subtests(&self, test: &str, seed: u64) -> Result<Vec<String>, Abort> {
        if self.binary.language != Language::Go {
            return Ok(Vec::new());
        }
        let failing = self.results_of(test, seed)?;
        let other = self.results_of(test, seed.wrapping_add(1))?;
        Ok(needed_subtests(test, &failing, &other))
    }

    /// Runs a seed of a Go program with `-v`.
    fn results_of(&self, test: &str, seed: u64) -> Result<Results, Abort> {
        let run = self.run(seed, &count::verbose_settings(&self.settings()))?.run;
        Ok(harness::results_of(test, &String::from_utf8_lossy(&run.output)))
    }
}

/// Chooses the subtests that must run, from the results of the failing seed and those of another one.
fn needed_subtests(test: &str, failing: &Results, other: &Results) -> Vec<String> {
    let innermost_with = |wanted: &[TestResult]| {
        // A random name differs between the seeds, so no file can demand it.
        let names = failing.iter().filter(|(name, result)| wanted.contains(result) && other.contains_key(*name));
        let mut names = Vec::from_iter(names.map(|(name, _)| name.clone()));
        let parents = Vec::from_iter(names.iter().filter_map(|name| Some(name.rsplit_once('/')?.0.to_owned())));
        names.retain(|name| !parents.contains(name));
        names
    };

    let failed = innermost_with(&[TestResult::Failed, TestResult::Unfinished]);
    if failed.iter().any(|name| name != test) {
        return failed;
    }

    // The test has failed outside of its subtests, so any of those that ran can have caused that. They need a list
    // only if others are skipped.
    if failing.values().chain(other.values()).any(|result| *result == TestResult::Skipped) {
        innermost_with(&[TestResult::Passed, TestResult::Failed, TestResult::Unfinished])
    } else {
        Vec::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes results such as `PASS:T SKIP:T/a`. `RUN` stands for a test that never ends.
    fn results(text: &str) -> Results {
        let line = |word: &str| match word.split_once(':').unwrap() {
            ("RUN", name) => format!("=== RUN   {name}\n"),
            (result, name) => format!("=== RUN   {name}\n    --- {result}: {name} (0.00s)\n"),
        };
        harness::results_of("T", &String::from_iter(text.split(' ').map(line)))
    }

    #[test]
    fn a_kept_test_passes_only_if_its_subtests_run() {
        // Each row has the results of some seeds, and whether they pass with `must_run = ["T/b"]` and without the key.
        for (seeds, expected) in [
            (&["PASS:T PASS:T/a PASS:T/b SKIP:T2 SKIP:T2/b"][..], [true, true]),
            (&["PASS:T SKIP:T/a PASS:T/b"], [true, false]),
            (&["PASS:T PASS:T/a SKIP:T/b"], [false, false]),
            (&["PASS:T PASS:T/b", "PASS:T SKIP:T/b"], [false, false]),
            (&["PASS:T PASS:T/b", "SKIP:T"], [false, false]),
            (&["PASS:T PASS:T/a"], [false, true]),
            (&["PASS:T2"], [true, true]),
        ] {
            let passes = |must_run| {
                let kept = KeptTest { name: "T".into(), must_run, missing_inputs: Vec::new() };
                let mut scope = Scope::default();
                seeds.iter().for_each(|seed| scope.merge(&kept.scope(&results(seed))));
                scope.earns_pass()
            };
            assert_eq!([vec!["T/b".into()], Vec::new()].map(passes), expected, "{seeds:?}");
        }
    }

    #[test]
    fn the_innermost_failing_subtests_must_run() {
        for (failing, other, expected) in [
            ("FAIL:T PASS:T/a FAIL:T/b FAIL:T/b/c", "PASS:T PASS:T/a PASS:T/b PASS:T/b/c", "T/b/c"),
            ("RUN:T RUN:T/a", "PASS:T PASS:T/a", "T/a"),
            ("FAIL:T FAIL:T/a FAIL:T/a/17", "PASS:T PASS:T/a PASS:T/a/41", "T/a"),
            ("FAIL:T PASS:T/a", "PASS:T PASS:T/a", ""),
            ("FAIL:T PASS:T/a SKIP:T/b", "PASS:T PASS:T/a SKIP:T/b", "T/a"),
            ("FAIL:T SKIP:T/b", "PASS:T SKIP:T/b", "T"),
        ] {
            assert_eq!(needed_subtests("T", &results(failing), &results(other)).join(" "), expected, "{failing}");
        }
    }
}
