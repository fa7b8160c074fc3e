//! Asserts that a kind of fault never happens if the user has switched it off. A failure here is a bug in raftbox.
//!
//! Without this check, raftbox could blame a program for a fault that the user has ruled out. It has two parts. Before
//! a search, [`check_scenario`] checks that the scenario has kept each switch of its file. After each run,
//! [`check_run`] looks in the counts of the events for effects of those kinds.
//!
//! One effect can have several causes. For example, `upgrade` also crashes a server. So a crash is a bug only if
//! `crash` and all of those other kinds are off. A *walk* is a run of random large steps, such as "S2 wins an
//! election".

use super::counter::{Counter, Happening};
use super::faults::enabled_kinds;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::{FaultKind, FaultTrait, OwnFile, Scenario};

/// Checks that the kinds which a file switches off are off in its scenario.
///
/// # Panics
/// If one is on.
pub(super) fn check_scenario(scenario: &Scenario, file: OwnFile<'_>) {
    let enabled = enabled_kinds(scenario);
    for kind in file.switched_off() {
        assert!(enabled.iter().all(|(other, _)| *other != kind), "the switch of `{}` was lost", kind.key());
    }
}

/// Checks the events of a run with only random faults. It skips a run with scripted steps, because those can ask for
/// any fault.
///
/// # Panics
/// If the events show the effect of a kind that is off, and no kind that is on has the same effect.
#[cfg_attr(target_family = "wasm", allow(dead_code, reason = "the page has no searches"))]
pub(crate) fn check_run(plan: &Plan, counter: &Counter) {
    let scenario = &plan.scenario;
    if scenario.faults.without.is_empty() || !scenario.step.is_empty() || !plan.interventions.is_empty() {
        return;
    }

    let faults = &scenario.faults;
    let is_in_walk = |kind| faults.walk && matches!(kind, FaultKind::Members | FaultKind::Replace);
    // With `core`, only a majority of the nodes is healed when the faults end, and the others can be cut off.
    let is_used_by_core = |kind| faults.core && kind == FaultKind::Partition;
    let is_on =
        |&kind: &FaultKind| (faults.has(kind) || is_in_walk(kind) || is_used_by_core(kind)) && !faults.is_off(kind);

    // Each step of a walk cuts links and sets clocks, to choose the nodes that talk.
    let is_used_by_walk =
        |kind: FaultKind| faults.walk && (kind.has_trait(FaultTrait::Cut) || kind == FaultKind::Clock);

    for kind in FaultKind::ALL.iter().copied().filter(|kind| faults.is_off(*kind) && !is_used_by_walk(*kind)) {
        let (has_happened, other_causes) = effect_of(kind, counter);
        assert!(!has_happened || other_causes.iter().any(is_on), "`{}` is switched off, and has happened", kind.key());
    }
}

/// Returns whether the events show the effect of a kind, and the other kinds that have the same effect.
fn effect_of(kind: FaultKind, counter: &Counter) -> (bool, &'static [FaultKind]) {
    use FaultKind as Kind;

    let has = |happening| counter.get(happening) > 0;
    let was_requested = counter.requested.contains(&kind);
    match kind {
        Kind::Crash => (
            has(Happening::Crash) || has(Happening::CrashInTurn),
            &[Kind::Misdirect, Kind::Lie, Kind::Wipe, Kind::Swap, Kind::Members, Kind::Replace, Kind::Upgrade],
        ),
        Kind::Kill => (was_requested, &[Kind::Terminate, Kind::Members, Kind::Replace, Kind::Upgrade]),
        Kind::Terminate => (was_requested, &[Kind::Members, Kind::Replace, Kind::Upgrade]),
        Kind::Pause => (has(Happening::Pause), &[]),
        Kind::Clock | Kind::Compact | Kind::Lag | Kind::Transfer => (was_requested, &[]),
        Kind::Members => (was_requested, &[Kind::Replace]),
        Kind::Moves => (!counter.moves.is_empty(), &[]),

        Kind::SyncFails => (has(Happening::FailedSync), &[]),
        Kind::WriteFails => (has(Happening::FailedWrite), &[]),
        Kind::ReadFails => (has(Happening::FailedRead), &[]),
        Kind::OpenFails => (has(Happening::FailedOpen), &[]),
        Kind::LookupFails => (has(Happening::FailedLookup), &[]),
        Kind::Full => (has(Happening::FullDisk), &[]),
        Kind::Rot => (has(Happening::Rot), &[]),
        Kind::Misdirect => (has(Happening::MisdirectedWrite), &[]),
        Kind::Lie => (has(Happening::LyingDisk), &[]),
        Kind::Wipe => (has(Happening::Wipe), &[Kind::Members, Kind::Replace]),
        Kind::Swap => (has(Happening::Swap), &[]),
        Kind::Sites => (has(Happening::FaultPoint), &[]),

        // No event tells these cuts apart.
        Kind::Partition | Kind::OneWay | Kind::Deaf | Kind::Mute | Kind::Flap | Kind::Bridge => (
            has(Happening::Cut),
            &[
                Kind::Partition,
                Kind::OneWay,
                Kind::Deaf,
                Kind::Mute,
                Kind::Flap,
                Kind::Bridge,
                Kind::Leader,
                Kind::After,
                Kind::Moves,
                Kind::Long,
            ],
        ),
        // Delays have no event, and the remaining kinds consist of those above.
        _ => (false, &[]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::{Cause, Event};
    use raftbox_observe::Observed;

    const BOTH_FORMS: &str = "profile = 'chaos'\nfaults = { pause = false, without = ['rot'] }";

    fn read(text: &str) -> Scenario {
        Scenario::read("a", text, None).unwrap()
    }

    fn check_run_with_pause(scenario: Scenario) {
        let mut counter = Counter::default();
        counter.observe(&Observed { index: 0, at: 1, event: &Event::Cause(Cause::Pause { node: 1 }), note: None });
        check_run(&Plan { scenario, seed: 0, interventions: Vec::new() }, &counter);
    }

    #[test]
    fn a_fault_may_happen_if_it_is_on_or_a_step() {
        check_scenario(&read(BOTH_FORMS), OwnFile { text: BOTH_FORMS, variant: None });
        check_run_with_pause(read("profile = 'chaos'\nfaults.rot = false"));
        check_run_with_pause(read(&format!("{BOTH_FORMS}\nstep = [{{ at = '1s', do = 'pause', node = 'S1' }}]")));
    }

    #[test]
    #[should_panic(expected = "the switch of `pause` was lost")]
    fn a_list_that_replaces_a_switch_is_caught() {
        let mut scenario = read(BOTH_FORMS);
        scenario.faults.without = vec!["rot".into()];
        check_scenario(&scenario, OwnFile { text: BOTH_FORMS, variant: None });
    }

    #[test]
    #[should_panic(expected = "`pause` is switched off, and has happened")]
    fn a_fault_that_is_off_is_caught() {
        check_run_with_pause(read(BOTH_FORMS));
    }
}
