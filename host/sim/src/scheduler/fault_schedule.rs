//! Draws the random faults of a seed, before the run.
//!
//! The table `[faults]` of a scenario says how often each kind of fault happens, and how long it lasts. Each fault
//! becomes a few *steps*, like those that a person writes. So each can be printed, kept or removed separately:
//!
//! ```text
//! pause = { every = "2s", lasts = "500ms" }
//!
//! fault 0   at 1.4 s pause S3, at 1.9 s resume S3
//! fault 1   at 4.1 s pause S1, at 4.6 s resume S1
//! ```
//!
//! Each fault has its own generator, keyed by its kind and its number. So a new kind shifts no draw of the others.
//! Within one fault, the order of the draws must stay. To add a kind:
//!
//! 1. Write a method like `draw_pauses`, and call it at the end of `draw_schedule`.
//! 2. Each seed uses only some kinds, at rates of its own: its *mix*. Give the new kind a draw of its own in
//!    `vary_intervals` of [`swarm`](super::swarm), or it shifts the mix of existing seeds.
//! 3. A *burst* is a few faults at nearly the same time. The new kind can displace another one there, unless
//!    `Burst::eligible_kinds` leaves it out.
//!
//! Some kinds are only for *guests*, the Raft nodes that are written for raftbox. Others are only for *programs*, the
//! ordinary servers on simulated machines.
//!
//! | file | content |
//! |---|---|
//! | `schedule` | the list of steps under construction, the times of faults, and random nodes |
//! | `bursts` | extra faults that are close together |
//! | `nodes` | crashes, pauses, signals and clocks |
//! | `links` | cuts and delays |
//! | `disks` | stalls, failures and lasting damage |
//! | `requests` | for guests: leadership transfers, membership changes and snapshots |
//! | `aimed` | for programs: faults that aim at the leader, at a majority or at a moment |
//! | `long` | for programs: the one long fault of a run |
//! | `lookups` | for programs: names that do not resolve |
//! | `changes` | for programs: the tasks of a simulated administrator |
//! | `levers` | for programs: the actions of their Raft libraries, and sequences of faults that wait for states |

mod aimed;
mod bursts;
mod changes;
mod disks;
mod levers;
mod links;
mod long;
mod lookups;
mod nodes;
mod requests;
mod schedule;

pub use aimed::after_line;

use super::healed_majority::damaged;
use super::swarm::mix;
use raftbox_event::Micros;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Step};
use raftbox_scenario::{FaultKind, Scenario};
use schedule::{Fault, Schedule};
use std::collections::BTreeMap;

/// Returns the steps of all faults of a scenario for a seed, after those that set the clocks at the start.
#[must_use]
pub fn draw(scenario: &Scenario, seed: u64) -> Vec<Step> {
    draw_schedule(scenario, seed, seed).into_steps()
}

/// Draws the faults of `seed`. `damage_seed` chooses the nodes that may be damaged permanently.
fn draw_schedule(scenario: &Scenario, seed: u64, damage_seed: u64) -> Schedule<'_> {
    // Steps with the same time run in the order of this list, so it must stay.
    let mut schedule = Schedule::new(scenario, seed, damaged(scenario, damage_seed));
    schedule.draw_initial_clocks();
    schedule.draw_crashes();
    schedule.draw_pauses();

    schedule.draw_slow_nodes();
    schedule.draw_partitions();
    schedule.draw_one_way_cuts();
    schedule.draw_flaps();
    schedule.draw_jams();
    schedule.draw_clogs();
    schedule.draw_swizzles();

    schedule.draw_stalls();
    schedule.draw_disk_errors();
    schedule.draw_rot();
    schedule.draw_clock_jumps();
    schedule.draw_fatal_disk_faults();

    if !scenario.has_programs() {
        schedule.draw_requests();
    } else if !cfg!(target_family = "wasm") {
        // A browser runs no programs.
        schedule.draw_signals();
        schedule.draw_aimed_faults();
        schedule.draw_operator_tasks();
        schedule.draw_levers();
        schedule.draw_moves();
        schedule.draw_failing_calls();
        schedule.draw_long_fault();
        schedule.draw_failing_lookups();
    }
    schedule
}

/// Returns the faults of `seed` that begin up to a time, and the later ones of `other_seed`. Each fault keeps its end.
pub(super) fn spliced(scenario: &Scenario, seed: u64, other_seed: u64, at: Micros) -> Vec<Step> {
    // Both halves may damage the same nodes, so that a majority stays intact.
    let earlier = draw_schedule(scenario, seed, seed).into_steps_with_starts().filter(|(_, start)| *start <= at);
    let later = draw_schedule(scenario, other_seed, seed).into_steps_with_starts().filter(|(_, start)| *start > at);
    earlier.chain(later).map(|(step, _)| step).collect()
}

/// Returns how often each kind of fault is drawn in a plan, by the key that it has in a scenario.
#[must_use]
pub fn count(plan: &Plan) -> BTreeMap<&'static str, u64> {
    // Each kind that the scenario asks for gets an entry, even if this seed's mix of faults leaves it out.
    let mut requested = plan.scenario.faults.clone();
    requested.leave_out_switched_off();
    let mut counts: BTreeMap<_, _> = requested.intervals_mut().into_iter().map(|(kind, _)| (kind.key(), 0)).collect();

    let mixed = mix(&plan.scenario, plan.seed);
    for fault in draw_schedule(&mixed, plan.seed, plan.seed).faults() {
        *counts.entry(fault.kind.key()).or_default() += 1;
    }
    counts
}

/// For each random fault, the step that breaks something, as an index into the random steps.
#[derive(Debug, Default)]
pub struct Onsets {
    /// The onsets of each kind of fault.
    pub kinds: BTreeMap<FaultKind, Vec<usize>>,
    /// The crashes that follow a restart at once.
    pub repeated_crashes: Vec<usize>,
    /// The number of bursts with more than one kind.
    pub bursts: usize,
}

/// Returns the onsets in a plan. With the ignored steps of its run, they show which faults have really happened.
#[must_use]
pub fn onsets(plan: &Plan) -> Onsets {
    let mixed = mix(&plan.scenario, plan.seed);
    let schedule = draw_schedule(&mixed, plan.seed, plan.seed);
    let act = |index: &usize| &schedule.steps()[*index].act;

    let mut onsets = Onsets { bursts: schedule.mixed_burst_count(), ..Onsets::default() };
    for Fault { kind, steps } in schedule.faults() {
        if *kind == FaultKind::Crash {
            onsets.repeated_crashes.extend(steps.clone().skip(1).filter(|index| matches!(act(index), Act::Crash(..))));
        }

        // A long fault has a second onset for a cluster without a known leader. Only one of the two can run.
        if *kind == FaultKind::Long {
            let is_fallback = |index: &usize| schedule.steps()[*index].when.follows();
            onsets.kinds.entry(*kind).or_default().extend(steps.clone().find(is_fallback));
        }

        // In some kinds, the earlier steps only prepare the onset.
        let mut steps = steps.clone();
        let onset = match kind {
            FaultKind::Replace if mixed.has_programs() => steps.rfind(|index| matches!(act(index), Act::Operate(_))),
            FaultKind::After | FaultKind::Rare | FaultKind::Replace => steps.nth(1),
            // The list has the closing steps of a fault in reverse, so the damage comes after the restart here.
            FaultKind::Wipe | FaultKind::Swap => steps.last(),
            _ => steps.next(),
        };
        onsets.kinds.entry(*kind).or_default().extend(onset);
    }
    onsets
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::draw::{Concern, Draw};
    use raftbox_event::units::{Span, Spans};
    use raftbox_scenario::Recurring;
    use raftbox_scenario::step::{Damage, Target, When};

    #[test]
    fn chaos_has_every_kind_of_fault_and_ends_them_in_time() {
        let scenario = Scenario::built_in("chaos", None).unwrap();
        let mut kinds = BTreeMap::new();
        for seed in 0..20 {
            let steps = draw(&scenario, seed);
            assert_eq!(steps, draw(&scenario, seed));
            for step in steps {
                if let When::At(at) = step.when {
                    assert!(at <= scenario.faults.until && (at >= scenario.faults.from || at.0 == 0));
                }
                *kinds.entry(format!("{:?}", step.act).split('(').next().unwrap().to_owned()).or_insert(0) += 1;
            }
        }
        let expected =
            "Clock Complete Crash Cut Delay Disk Fail Heal Hold Partition Pause Release Request Restart Resume Stall";
        assert_eq!(kinds.keys().map(String::as_str).collect::<Vec<_>>().join(" "), expected);
    }

    #[test]
    fn an_added_kind_changes_no_other_fault_of_a_seed() {
        let steps = |more: &str, seed| {
            let text = format!("profile = 'chaos'\nprogram.go = '.'\n{more}");
            draw(&mix(&Scenario::read("a", &text, None).unwrap(), seed), seed)
        };
        let mut with_kills = 0;
        for seed in 0..20 {
            let before = steps("", seed);
            let after = steps("faults.kill = { every = '2s', lasts = '1s' }", seed);
            assert!(before.iter().all(|step| !matches!(step.act, Act::Kill(_))));

            // The steps of a kind stand together, between those of the kinds that are drawn before and after it.
            let earlier = before.iter().zip(&after).take_while(|(old, new)| old == new).count();
            assert!(after[earlier..].ends_with(&before[earlier..]), "seed {seed}");
            with_kills += usize::from(after.iter().any(|step| matches!(step.act, Act::Kill(_))));
        }
        assert!((8..20).contains(&with_kills), "a third of the seeds leave it out: {with_kills}");
    }

    #[test]
    fn a_dense_seed_has_more_faults_of_each_kind_and_none_in_its_lulls() {
        let starts = |density: u32, seed| {
            let faults = format!("swarm = true, density = [{density}], pause = {{ every = '500ms', lasts = '0s' }}");
            let scenario = Scenario::read("a", &format!("for = '160s'\nfaults = {{ {faults} }}"), None).unwrap();
            let pauses = draw(&mix(&scenario, seed), seed).into_iter().filter(|step| matches!(step.act, Act::Pause(_)));
            let seconds =
                pauses.filter_map(|step| if let When::At(at) = step.when { Some(at.0 / 1_000_000) } else { None });
            Vec::from_iter(seconds)
        };
        // A dense seed has two lulls without new faults: from 0/16 to 1/16, and from 7/16 to 10/16 of its 160 s.
        let is_in_lull = |second: &u64| *second < 10 || (70..100).contains(second);

        let seed = (0..10).find(|seed| !starts(1, *seed).is_empty()).unwrap();
        let [calm, dense] = [1, 4].map(|density| starts(density, seed));
        assert!(calm.iter().any(is_in_lull) && !dense.iter().any(is_in_lull));
        assert_eq!(
            (dense.len() + calm.len() / 2) / calm.len(),
            3,
            "four times the faults in three quarters of the time"
        );
    }

    #[test]
    fn a_varied_move_has_no_fault_that_the_file_has_ruled_out() {
        let second_faults = |keys: &str| {
            let moves = "faults.moves = { every = '10ms', patience = '1s', vary = true }";
            let text = format!("nodes = 3\nprogram.go = '.'\nclient.protocol = 'http'\n{moves}\n{keys}");
            let steps = draw(&mix(&Scenario::read("a", &text, None).unwrap(), 0), 0);
            let kinds = steps.into_iter().filter_map(|step| match step.act {
                Act::Move { variation, .. } => Some(variation.second_fault?.kind().key()),
                _ => None,
            });
            Vec::from_iter(std::collections::BTreeSet::from_iter(kinds)).join(" ")
        };
        assert_eq!(second_faults(""), "clock open_fails read_fails sync_fails write_fails");
        assert_eq!(second_faults("faults.without = ['clock', 'read_fails']"), "open_fails sync_fails write_fails");
    }

    #[test]
    fn a_change_of_members_cuts_no_leader_off_without_partitions() {
        let isolations = |keys: &str| {
            let servers = "nodes = 5\nprogram.go = '.'\nclient.protocol = 'http'";
            let operator = "operator = { add = 'PUT /{node}', remove = 'DELETE /{node}' }";
            let faults = "faults.members.every = '1s'\nfaults.leader = { every = '1000s', lasts = '1s' }";
            let text = format!("for = '60s'\n{servers}\n{operator}\n{faults}\n{keys}");

            let steps = draw(&mix(&Scenario::read("a", &text, None).unwrap(), 0), 0);
            steps.iter().filter(|step| matches!(step.act, Act::Isolate(..))).count()
        };
        assert!(isolations("") > 0);
        assert_eq!(isolations("faults.without = ['partition']"), 0);
    }

    #[test]
    fn a_replaced_member_is_removed_before_its_disk_is_wiped_and_is_the_same_each_time() {
        let mut scenario = Scenario::built_in("chaos", None).unwrap();
        scenario.faults.leave_out(FaultKind::Members);
        for seed in 0..20 {
            let steps = draw(&scenario, seed);
            let wiped = |step: &Step| match step.act {
                Act::Disk(Target::Node(node), Damage::Wipe) => Some(node),
                _ => None,
            };
            let mut replaced: Vec<_> = steps.iter().filter_map(wiped).collect();
            assert!(!replaced.is_empty(), "seed {seed}");
            replaced.dedup();
            assert_eq!(replaced.len(), 1, "seed {seed}");
            for (index, _) in steps.iter().enumerate().filter(|(_, step)| wiped(step).is_some()) {
                let crash = &steps[index - 1];
                assert!(matches!(crash.when, When::Once(_)) && matches!(crash.act, Act::Crash(..)), "{crash:?}");
            }
        }
        let two = Scenario { nodes: 2, ..scenario };
        assert!(draw(&two, 0).iter().all(|step| !matches!(step.act, Act::Disk(_, Damage::Wipe))));
    }

    #[test]
    fn disks_that_are_damaged_for_good_count_only_where_the_members_stay() {
        let mut scenario = Scenario::built_in("calm", None).unwrap();
        scenario.faults.until = scenario.duration;
        scenario.faults.lie = Some(Recurring { every: Span(1_000_000), lasts: Spans::micros(500_000, 3_000_000) });
        let lies = |scenario: &Scenario| {
            draw_schedule(scenario, 1, 1).faults().iter().any(|fault| matches!(fault.kind, FaultKind::Lie))
        };
        assert!(lies(&scenario));
        scenario.faults.members = Some(raftbox_scenario::Rare { every: Span(4_000_000) });
        assert!(!lies(&scenario));
    }

    #[test]
    fn a_split_has_two_sides_or_more() {
        for nodes in 2..=9 {
            let scenario = Scenario { nodes, ..Scenario::default() };
            let schedule = draw_schedule(&scenario, 0, 0);
            let mut most = 0;
            for n in 0..200 {
                let mut draw = Draw::new(0, Concern::Fault, [0, n, 0]);
                let groups = schedule.random_groups(&mut draw, 4);
                assert!(groups.len() >= 2 && groups.iter().all(|group| !group.is_empty()));
                assert_eq!(groups.iter().map(Vec::len).sum::<usize>(), nodes as usize);
                most = most.max(groups.len());
                let [from, to] = schedule.random_pair(&mut draw);
                assert_ne!(from, to);
            }
            assert_eq!(most, nodes.min(4) as usize);
        }
    }
}
