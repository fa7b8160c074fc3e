//! The variants of situations that need a patched node. `tests/sim/situations.rs` runs the others.

use raftbox_scenario::Scenario;
use raftbox_scenario::expectation::Expectation;
use raftbox_test_support::situations::{Ready, SEEDS, assert_met, guests, told};

#[test]
fn each_variant_with_a_broken_node_shows_what_it_says() {
    let mut told = told();
    told.retain(|(_, scenario)| scenario.guests() != [None]);
    assert_met(&told, SEEDS, &guests(&told));
}

/// Leaders of most implementations append an entry of their own, and know no setting that prevents it. That is correct,
/// so no situation and no course test may fail for it.
#[test]
fn leaders_with_entries_of_their_own_fail_nothing() {
    let usual = told().into_iter().filter(|(_, scenario)| scenario.guests() == [None]);
    let other = |scenario| Scenario { guest: Some("own_entries_always".into()), ..scenario };
    let told: Vec<_> = usual.map(|(name, scenario)| (name, other(scenario))).collect();
    let guests = guests(&told);
    assert_met(&told, 1..2, &guests);

    let (_, figure_8) = told.iter().find(|(name, _)| name == "figure-8").unwrap();
    let simulation = Ready::new(figure_8, &guests).run(1, &[]);
    let told =
        simulation.judge_expectations().listed().iter().map(Expectation::to_string).collect::<Vec<_>>().join("\n");
    assert!(told.contains("not applicable: this scenario needs leaders that append no entry of their own"), "{told}");
}
