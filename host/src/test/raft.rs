//! Reports the rules of Raft that the nodes in a test have broken. Tests break rules on purpose, so by default that is a warning.

use super::judge::WHOLE_PROGRAM;
use raftbox_check::Ruling;
use raftbox_programs::Outcome as Run;
use raftbox_tools::scope::{Absence, Item, Scope, Topic};

/// Returns each test whose nodes have broken a rule, with the first violation.
pub(super) fn broken_rules(run: &Run) -> impl Iterator<Item = (String, String)> {
    run.raft.iter().filter_map(|(test, judged)| {
        let first = judged.rulings.iter().filter_map(Ruling::breach).min_by_key(|breach| breach.event)?;
        Some((if test.is_empty() { WHOLE_PROGRAM } else { test }.to_owned(), format!("{}: {first}", first.property)))
    })
}

/// Adds the rules that were off to the scope. Without `--strict-raft`, it also adds the broken rules, as warnings.
pub(super) fn add_to_scope(scope: &mut Scope, run: &Run, seed: u64, is_strict: bool) {
    run.raft.iter().for_each(|(_, judged)| scope.add_disabled_properties(judged.disabled_rules.clone()));
    for (test, what) in broken_rules(run).filter(|_| !is_strict) {
        let why = format_args!(
            "{test} breaks a rule of Raft in seed {seed}: {what}. With --strict-raft, that fails the test"
        );
        scope.add(Topic::Raft, &test, Item::counted(0).if_absent(Absence::Notable, why));
    }
}
