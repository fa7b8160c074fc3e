//! Draws the mix of faults and the settings of the nodes for one seed (swarm testing: Groce et al., 2012).
//!
//! If every fault happens all the time, a run never reaches the states that need a long time without one of them. So each seed leaves out
//! some kinds of faults, and draws how often the others happen.

use crate::{FaultKind, FaultTrait, Scenario, Setting};
use raftbox_abi::hash;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::units::Span;
use raftbox_event::units::{Range, Ratio};

/// The chance that a seed leaves out a kind of fault.
const LEFT_OUT: Ratio = Ratio { times: 1, of: 3 };

/// The chance that a seed leaves out `members`, and likewise `replace`. It is high, because a run whose members may change can have no
/// lasting disk damage, and cannot heal only a majority.
const MEMBERS_STAY: Ratio = Ratio { times: 3, of: 4 };

/// The same chance for programs with an operator. It is low, because their file asks for changes of members.
const OPERATOR_RESTS: Ratio = Ratio { times: 1, of: 5 };

/// The share of seeds with an operator that are *quiet*: they leave out most other faults. Some bugs need many changes under one leader.
const QUIET: Ratio = Ratio { times: 1, of: 4 };
/// The chance that a quiet seed leaves out one of those other faults.
const LEFT_OUT_IF_QUIET: Ratio = Ratio { times: 15, of: 16 };
/// In a quiet seed, changes of members come this many times as often, because they end sooner.
const CHANGES_IF_QUIET: u64 = 4;

/// The share of quiet seeds in which the operator gives up a change. In other seeds, a restart or a snapshot would erase its traces.
const GIVES_UP: Ratio = Ratio { times: 1, of: 2 };

/// The setting that says how long a log gets before a node takes a snapshot. Seeds also draw it with `at` of the random fault `compact`.
pub(crate) const SNAPSHOT_BYTES: &str = "snapshot_bytes";

/// The random faults that ask a Raft guest for something. Programs have only `members` and `replace`, with an operator.
pub const FAULTS_OF_GUESTS: [&str; 4] = ["compact", "members", "replace", "transfer"];

/// Returns the scenario that a seed runs: with its own mix of faults if `swarm` is on, and with the settings that it draws.
#[must_use]
pub fn mix(scenario: &Scenario, seed: u64) -> Scenario {
    let mut mixed = scenario.clone();
    if scenario.faults.swarm {
        swarm(&mut mixed, seed);
    }
    mixed.faults.leave_out_switched_off();
    for kind in FaultKind::with(FaultTrait::Request).filter(|kind| scenario.lacks_fault(*kind)) {
        mixed.faults.leave_out(kind);
    }
    if mixed.faults.members.is_some() && !mixed.has_programs() && !mixed.faults.unsafe_replace {
        // Both at once could leave committed entries without a majority that has them.
        mixed.faults.replace = None;
    }
    let sizes = mixed.faults.compact.as_ref().map_or(&[][..], |compact| &compact.at);
    if !sizes.is_empty() {
        let place = Draw::new(seed, Concern::Swarm, [0, 1, 0]).below(sizes.len() as u64);
        let size = sizes[usize::try_from(place).expect("there are few sizes")];
        mixed.node.insert(SNAPSHOT_BYTES.into(), Setting::Text(size.to_string()));
    }
    for (key, values) in std::mem::take(&mut mixed.draw).into_iter().filter(|(_, values)| !values.is_empty()) {
        // The draw depends on the name alone, so other settings do not change it.
        let place = Draw::new(seed, Concern::Setting, [hash(key.as_bytes()), 0, 0]).below(values.len() as u64);
        let value = values.into_iter().nth(usize::try_from(place).expect("there are few values"));
        mixed.node.entry(key).or_insert(value.expect("the place is below the number of values"));
    }
    if scenario.faults.walk {
        fit_walk(&mut mixed, scenario, seed);
    }
    mixed
}

/// Draws the number of voters of a walk, and switches off a drawn setting that lacks the one that it relies on.
fn fit_walk(mixed: &mut Scenario, scenario: &Scenario, seed: u64) {
    let sizes = Vec::from_iter([3, 3].into_iter().chain(3..=mixed.nodes).filter(|size| *size <= mixed.nodes));
    let place = Draw::new(seed, Concern::Swarm, [0, 3, 0]).below(sizes.len() as u64);
    mixed.voters = mixed.voters.or(sizes.get(usize::try_from(place).expect("there are few sizes")).copied());
    let is = |mixed: &Scenario, key: &str, is_on: bool| mixed.node.get(key) == Some(&Setting::Switch(is_on));
    // `lease` needs `sticky_leader`, which needs `check_quorum`. The second pair can switch `sticky_leader` off, so the first repeats.
    for (key, needed) in [("lease", "sticky_leader"), ("sticky_leader", "check_quorum"), ("lease", "sticky_leader")] {
        if is(mixed, key, true) && is(mixed, needed, false) {
            let (drawn, is_on) = if scenario.node.contains_key(needed) { (key, false) } else { (needed, true) };
            if !scenario.node.contains_key(drawn) {
                mixed.node.insert(drawn.into(), Setting::Switch(is_on));
            }
        }
    }
}

/// For a seed with an operator, draws the requests of `admin` and whether the operator gives up. Returns whether the seed is quiet.
fn swarm_operator(mixed: &mut Scenario, seed: u64) -> bool {
    let happens = |name: &str, ratio| Draw::new(seed, Concern::Swarm, [hash(name.as_bytes()), 4, 0]).happens(ratio);
    let is_quiet = happens("quiet", QUIET);
    let left_out = if is_quiet { LEFT_OUT_IF_QUIET } else { LEFT_OUT };
    mixed.client.iter_mut().for_each(|client| client.admin.retain(|admin| !happens(&admin.request, left_out)));
    let Some(operator) = mixed.operator.as_mut().filter(|_| is_quiet) else { return false };
    operator.gives_up = operator.gives_up.or(happens("gives_up", GIVES_UP).then_some(true));
    let stays = |kind: FaultKind| match kind {
        FaultKind::Members | FaultKind::Replace | FaultKind::Upgrade => true,
        FaultKind::Leader if operator.gives_up == Some(true) => true,
        _ => !happens(kind.word(), left_out),
    };
    let gone = Vec::from_iter(mixed.faults.every().into_iter().map(|(kind, _)| kind).filter(|kind| !stays(*kind)));
    gone.into_iter().for_each(|kind| mixed.faults.leave_out(kind));
    for (_, every) in
        mixed.faults.every().into_iter().filter(|(kind, _)| matches!(*kind, FaultKind::Members | FaultKind::Replace))
    {
        every.0 = (every.0 / CHANGES_IF_QUIET).next_multiple_of(1_000);
    }
    true
}

/// Leaves out some kinds of faults, and changes how often the others come.
fn swarm(mixed: &mut Scenario, seed: u64) {
    let mut kinds = 0;
    let mut next = || {
        kinds += 1;
        Draw::new(seed, Concern::Swarm, [kinds, 0, 0])
    };
    let mut gone = Vec::new();
    let members_stay = if mixed.operator.is_some() { OPERATOR_RESTS } else { MEMBERS_STAY };
    for (kind, every) in mixed.faults.every() {
        // The numbers of the other draws stay the same without bursts, and without the kinds of programs.
        let mut draw = match kind {
            FaultKind::Burst => Draw::new(seed, Concern::Burst, [0; 3]),
            _ if kind.is(FaultTrait::OfPrograms) => {
                Draw::new(seed, Concern::Swarm, [hash(kind.word().as_bytes()), 2, 0])
            }
            _ => next(),
        };
        if draw.happens(if matches!(kind, FaultKind::Members | FaultKind::Replace) { members_stay } else { LEFT_OUT }) {
            gone.push(kind);
        }
        // From twice as often to a third as often.
        let times = draw.within(Range { low: 3, high: 18 });
        *every = Span((every.0 * times / 6 / 1_000).max(1) * 1_000);
    }
    // A restart wipes out the bugs that live in memory, so a seed without crashes has none at rare moments either.
    if gone.contains(&FaultKind::Crash) {
        gone.push(FaultKind::Rare);
    }
    // A browser runs no programs.
    let is_quiet = !cfg!(target_family = "wasm") && mixed.is_operated() && swarm_operator(mixed, seed);
    for kind in gone.into_iter().filter(|_| !is_quiet) {
        mixed.faults.leave_out(kind);
    }
    let (network, left_out) = (&mut mixed.network, if is_quiet { LEFT_OUT_IF_QUIET } else { LEFT_OUT });
    for ratio in [
        &mut network.loss,
        &mut network.duplicate,
        &mut network.reorder,
        &mut network.late,
        &mut network.corrupt,
        &mut network.spike,
    ] {
        let mut draw = next();
        let gone = draw.happens(left_out);
        // From a quarter as many to twice as many.
        let times =
            ratio.times.saturating_mul(u32::try_from(draw.within(Range { low: 1, high: 8 })).expect("it is small"));
        let of = ratio.of.saturating_mul(4);
        *ratio = if gone { Ratio::NEVER } else { Ratio { times: times.min(of), of }.reduced() };
    }
    let mut draw = next();
    match draw.below(4) {
        0 => mixed.disk.survive = Ratio::NEVER,
        1 => mixed.disk.survive = Ratio::ALWAYS,
        _ => {}
    }
    if let Some(sites) = &mut mixed.faults.sites
        && next().happens(left_out)
    {
        sites.active = Ratio::NEVER;
    }
}

/// Describes the faults and settings that a seed has drawn. The text is empty if the scenario draws none.
#[must_use]
pub fn told(scenario: &Scenario, seed: u64) -> String {
    let mut mixed = mix(scenario, seed);
    let mut told = Vec::new();
    if scenario.faults.swarm {
        let network = &mixed.network;
        let ratios = [
            ("loss", network.loss),
            ("duplicate", network.duplicate),
            ("reorder", network.reorder),
            ("late", network.late),
            ("corrupt", network.corrupt),
            ("spike", network.spike),
            ("survive", mixed.disk.survive),
        ];
        told.extend(ratios.iter().filter(|(_, ratio)| ratio.times > 0).map(|(name, ratio)| format!("{name} {ratio}")));
        let kinds = mixed.faults.every().into_iter();
        told.extend(kinds.map(|(kind, every)| format!("{} every {every}", kind.word())));
    }
    if !cfg!(target_family = "wasm") && scenario.faults.swarm && scenario.is_operated() {
        told.extend(
            mixed.client.iter().flat_map(|client| &client.admin).map(|admin| format!("admin {}", admin.request)),
        );
        told.extend((mixed.operator != scenario.operator).then(|| "the operator gives up".to_owned()));
    }
    told.extend(mixed.voters.filter(|_| scenario.voters.is_none()).map(|voters| format!("{voters} voters")));
    let drawn = mixed.node.into_iter().filter(|(key, setting)| scenario.node.get(key) != Some(setting));
    told.extend(drawn.map(|(key, setting)| format!("{key}={setting}")));
    told.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_seed_has_a_mix_of_its_own_and_all_kinds_come() {
        let mut scenario = Scenario::built_in("chaos", None).unwrap();
        scenario.faults.swarm = true;
        let all = scenario.faults.every().len();
        let mut seen = std::collections::BTreeMap::new();
        for seed in 0..200 {
            let mut mixed = mix(&scenario, seed);
            mixed.check().unwrap();
            assert_eq!(mixed, mix(&scenario, seed));
            mixed.faults.every().iter().for_each(|(kind, _)| *seen.entry(kind.word()).or_insert(0) += 1);
        }
        assert_eq!(seen.len(), all);
        for kind in ["members", "replace"] {
            let times = seen.remove(kind);
            assert!(times.is_some_and(|times| (20..70).contains(&times)), "{kind}: {times:?}");
        }
        assert!(seen.values().all(|times| (100..170).contains(times)), "{seen:?}");
        scenario.faults.swarm = false;
        scenario.faults.leave_out(FaultKind::Members);
        scenario.faults.leave_out(FaultKind::Compact);
        scenario.draw.clear();
        assert_eq!(mix(&scenario, 7), scenario);
        assert_eq!(told(&scenario, 7), "");
    }

    #[test]
    fn each_seed_draws_a_snapshot_size_and_members_are_replaced_only_if_nothing_else_changes_them() {
        let scenario = Scenario::built_in("chaos", None).unwrap();
        let sizes = &scenario.faults.compact.as_ref().unwrap().at;
        let mut drawn = std::collections::BTreeSet::new();
        for seed in 0..100 {
            let mixed = mix(&scenario, seed);
            assert!(mixed.faults.members.is_none() || mixed.faults.replace.is_none(), "seed {seed}");
            if mixed.faults.compact.is_some() {
                drawn.insert(format!("{:?}", mixed.node[SNAPSHOT_BYTES]));
            } else {
                assert_eq!(mixed.node[SNAPSHOT_BYTES], scenario.node[SNAPSHOT_BYTES]);
            }
        }
        assert_eq!(drawn.len(), sizes.len(), "{drawn:?}");
    }

    #[test]
    fn each_seed_draws_each_setting_separately_and_a_set_one_stays() {
        let read = |text: &str| Scenario::read("a", text, None).unwrap();
        let scenario = read("[draw]\nbatch = [1, 8, 64]\nwindow = [\"10ms\", \"1s\"]\n");
        let nodes = |scenario: &Scenario| (0..60).map(|seed| mix(scenario, seed).node).collect::<Vec<_>>();
        let drawn: std::collections::BTreeSet<_> = nodes(&scenario).iter().map(|node| format!("{node:?}")).collect();
        assert_eq!(drawn.len(), 6, "all pairs");
        assert_eq!(told(&scenario, 0), {
            let node = &nodes(&scenario)[0];
            format!("batch={}, window={}", node["batch"], node["window"])
        });
        let alone = read("[draw]\nbatch = [1, 8, 64]\n");
        let batches =
            |scenario: &Scenario| nodes(scenario).iter().map(|node| node["batch"].clone()).collect::<Vec<_>>();
        assert_eq!(batches(&alone), batches(&scenario));
        let set = read("[node]\nbatch = 5\n[draw]\nbatch = [1, 8, 64]\n");
        assert!(batches(&set).iter().all(|batch| *batch == Setting::Number(5)));
        assert_eq!(told(&set, 0), "");
    }

    #[test]
    fn some_seeds_with_an_operator_are_quiet_and_only_those_give_up() {
        let file = "profile = 'chaos'\nprogram.go = '.'\nclient = { protocol = 'http', admin = [{ request = 'POST /a', every = '1s' }] }\n";
        let seeds = |more: &str, is: fn(&mut Scenario) -> bool| {
            let scenario = Scenario::read("a", &format!("{file}{more}"), None).unwrap();
            Vec::from_iter((0..200).filter(|seed| is(&mut mix(&scenario, *seed))))
        };
        let is_quiet = |mixed: &mut Scenario| mixed.faults.every().len() < 6;
        let lacks_admin = |mixed: &mut Scenario| mixed.client.iter().all(|client| client.admin.is_empty());
        let gives_up = |mixed: &mut Scenario| mixed.operator.iter().any(|operator| operator.gives_up == Some(true));
        assert!(seeds("", is_quiet).len() < 3 && seeds("", lacks_admin).is_empty());
        let table = "[operator]\nremove = 'DELETE /{node}'\n";
        let (quiet, impatient) = (seeds(table, is_quiet), seeds(table, gives_up));
        assert!((35..65).contains(&quiet.len()) && (70..120).contains(&seeds(table, lacks_admin).len()), "{quiet:?}");
        // A quiet seed can keep several kinds by chance.
        let busy = impatient.iter().filter(|seed| !quiet.contains(seed)).count();
        assert!((15..35).contains(&impatient.len()) && busy <= 2, "{busy} of {impatient:?}");
        assert_eq!(seeds(&format!("{table}gives_up = false"), gives_up), [0; 0]);
    }

    #[test]
    fn a_seed_without_crashes_has_no_rare_ones() {
        let text = "program.go = '.'\n[faults]\nswarm = true\ncrash = { every = '1s', lasts = '0s' }\nrare = { every = '1s', lasts = '0s' }";
        let scenario = Scenario::read("a", text, None).unwrap();
        let has = |seed| {
            let crate::Faults { crash, rare, .. } = mix(&scenario, seed).faults;
            (crash.is_some(), rare.is_some())
        };
        let mixes = std::collections::BTreeSet::from_iter((0..50).map(has));
        assert_eq!(mixes, [(false, false), (true, false), (true, true)].into());
    }

    #[test]
    fn a_kind_that_is_switched_off_changes_no_other() {
        let scenario = Scenario::built_in("chaos", None).unwrap();
        let mut without = scenario.clone();
        for kind in ["burst", "crash", "rot"] {
            without.faults.switch_off(kind).unwrap();
        }
        without.check().unwrap();
        for seed in 0..50 {
            let mut expected = mix(&scenario, seed);
            [FaultKind::Burst, FaultKind::Crash, FaultKind::Rot]
                .into_iter()
                .for_each(|kind| expected.faults.leave_out(kind));
            assert_eq!(mix(&without, seed), expected);
        }
        let wrong = without.faults.switch_off("crahs").unwrap_err();
        assert_eq!(wrong, "there is no random fault \"crahs\"; did you mean crash?");
    }
}
