//! Reports the rules of Raft that the nodes inside a Go or Rust test have broken.
//!
//! If a test uses a known Raft library, raftbox checks each step of its nodes. Tests often break rules on purpose, for
//! example with a forged message. So a broken rule is only a warning, unless the user passes `--strict-raft`.

use super::judge::WHOLE_PROGRAM;
use raftbox_check::Ruling;
use raftbox_programs::Outcome as Run;
use raftbox_tools::scope::{Absence, Item, Scope, Topic};

/// Returns the name of each test whose nodes have broken a rule, with a description of the first violation.
pub(super) fn broken_rules(run: &Run) -> Vec<(String, String)> {
    let mut broken = Vec::new();
    for (test, judged) in &run.raft {
        let violations = judged.rulings.iter().filter_map(Ruling::breach);
        let Some(first) = violations.min_by_key(|violation| violation.event) else { continue };
        let test = if test.is_empty() { WHOLE_PROGRAM } else { test };
        broken.push((test.to_owned(), format!("{}: {first}", first.property)));
    }
    broken
}

/// Adds the unchecked rules and the warnings to `scope`, the part of a result that says what was tested.
pub(super) fn add_to_scope(scope: &mut Scope, run: &Run, seed: u64, is_strict: bool) {
    for (_, judged) in &run.raft {
        scope.add_disabled_properties(judged.disabled_rules.clone());
    }
    if is_strict {
        // The broken rules are failures already.
        return;
    }

    for (test, violation) in broken_rules(run) {
        let warning = format_args!(
            "{test} breaks a rule of Raft in seed {seed}: {violation}. With --strict-raft, that fails the test"
        );
        // An item with the count 0 is absent, so the result always prints its text.
        scope.add(Topic::Raft, &test, Item::counted(0).if_absent(Absence::Notable, warning));
    }
}
