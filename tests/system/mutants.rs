//! Tests raftbox on *mutants*: copies of the built-in Raft node with one planted bug each.
//!
//! Each mutant must fail a seed that is known to expose it, and such a run must shrink to a few steps, which the
//! correct node passes. Each line of the failure's *account*, its explanation in a few events, must be true of the run.

use raftbox_check::Breach;
use raftbox_event::units::Span;
use raftbox_explain::failure::FailureAccount;
use raftbox_observe::EventRef;
use raftbox_scenario::Scenario;
use raftbox_test_support::scoreboard::{Broken, assert_each};
use raftbox_test_support::situations::{Ready, guests};
use raftbox_tools::harm;
use std::sync::atomic::AtomicBool;

#[test]
fn every_broken_node_is_found_and_runs_shrink() {
    // To shrink them all takes over ten minutes of processor time. `benches/mutants.rs` does that.
    let shrunk =
        ["commit_beyond_the_append", "duplicate_votes", "log_not_compared", "quorum_too_small", "vote_forgotten"];
    let check = |broken: &Broken<'_>| {
        // `account` runs the known seed, and fails if a line of its account is untrue. Its argument can edit the
        // account before that check. Only the next test uses that.
        let account = broken.account(|_| ())?;
        // Exactly one line is marked as wrong if a single step breaks the rule, and none otherwise.
        let marks = account.chain.iter().filter(|line| line.is_wrong()).count();
        if account.chain.is_empty() || marks != usize::from(account.breach.is_wrong_step) {
            return Err(account.to_string());
        }
        // `small` shrinks the run. It fails if too many steps are left, or if the correct node fails them too.
        if shrunk.contains(&&*broken.mutant.name) { broken.small().map(drop) } else { Ok(()) }
    };
    // `None` selects all mutants. The lower bound on their number ensures that the test does not silently skip them.
    let checked = assert_each(None, check);
    assert!(checked.len() >= 44 && shrunk.iter().all(|name| checked.contains(&(*name).to_owned())), "{checked:?}");
}

#[test]
fn another_number_in_any_line_of_an_account_is_noticed() {
    let check = |broken: &Broken<'_>| {
        for line in 0..broken.account(|_| ())?.chain.len() {
            // Change the last number of the line, by inserting a 1 before its last digit.
            let falsify = |account: &mut FailureAccount| {
                let text = &mut account.chain[line].text;
                text.insert(text.rfind(|letter: char| letter.is_ascii_digit()).unwrap(), '1');
            };
            if let Ok(account) = broken.account(falsify) {
                return Err(format!("line {line} passes in\n{account}"));
            }
        }
        Ok(())
    };
    assert_each(Some(&["earlier_terms_counted"]), check);
}

/// The scenario `deep` is a random walk in large steps, such as "this node times out until it leads". Its seed 220
/// delivers many old messages, whose only effect is that a node times out meanwhile. The shrunk run must do without
/// them. `shrunk_walk` shrinks a seed of `deep`, and returns the number of steps that are left.
#[test]
fn a_flood_of_old_messages_shrinks_to_a_timeout() {
    let check = |broken: &Broken<'_>| match broken.shrunk_walk(220)? {
        ..=8 => Ok(()),
        steps => Err(format!("{steps} steps are left")),
    };
    assert_each(Some(&["low_terms_unanswered"]), check);
}

/// After a node has broken a rule of Raft, `harm::find` looks for the *harm*: a wrong answer to a client. Each try
/// follows a *recipe*, a script that waits for states of the nodes and then injects faults. Here the broken rule is
/// made up, so that the search also runs on the correct node. No try may find harm there.
#[test]
fn aimed_faults_harm_a_broken_node_and_no_correct_one() {
    // `guest` is the name of a mutant, or `None` for the correct node.
    let aim_at = |guest: Option<&str>| {
        let calm = Scenario::built_in("calm", None).unwrap();
        let scenario = Scenario { nodes: 3, duration: Span(3_000_000), guest: guest.map(Into::into), ..calm };
        let guests = guests(&[(String::new(), scenario.clone())]);
        let ready = || Ready::new(&scenario, &guests);

        // `header` has the inputs of the run with seed 1. `wrong` is the made-up violation, at the start of that run.
        let (header, wrong) = (ready().header(1), Breach::new("commit-rule", EventRef::default(), String::new()));
        // The search uses one thread, reports no progress, and is never interrupted.
        harm::find(1, &|| Ok(ready().engine), (&header, &wrong), &mut |_| (), &AtomicBool::new(false)).unwrap().unwrap()
    };
    let (correct, broken) = (aim_at(None), aim_at(Some("quorum_too_small")));

    // The 29 tries are the unchanged run, and 7 recipes with 4 delays each. `completed` counts the tries whose recipe
    // reached its end. Each recipe waits for a state that the correct node does not reach.
    assert!(correct.found.is_none() && (correct.runs, correct.completed) == (29, 0), "{correct:?}");
    assert!(broken.found.is_some() && broken.completed > 0, "{broken:?}");
}
