//! Campaigns: each test runs many seeds of a scenario, and each property must hold in each seed.
//!
//! The default is 20 seeds. `RAFTBOX_SEEDS=2000 cargo test-system campaign::` runs a full campaign. Times are in
//! microseconds.

use raftbox_abi::client::{Attempt, Outcome, Reply};
use raftbox_abi::note::{Body, Refusal};
use raftbox_check::{Observed, Verdict};
use raftbox_event::trace::{Digest, Keep};
use raftbox_event::units::Span;
use raftbox_event::{Cause, Effect, Endpoint, Event};
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::{Act, Ask, Name, Question, Step, Target, When};
use raftbox_scenario::{Setting, Version};
use raftbox_sim::simulation::Simulation;
use raftbox_test_support::{header, native, seed_count, verdicts, wasmtime};
use std::collections::{BTreeMap, BTreeSet};

/// The counts of a run.
#[derive(Debug, Default)]
struct Counts {
    /// The operations that clients began, without their retries.
    asked: usize,
    /// The operations that were acknowledged before, during and after the faults.
    acknowledged: [usize; 3],
    configurations: usize,
    snapshots: usize,
    installed: usize,
    /// The reads that were answered without the log, by mode.
    reads: BTreeMap<&'static str, usize>,
    /// Whether a new entry was committed after the faults.
    commits_after_healing: bool,
}

/// Runs a plan, in which each property must pass.
fn run(header: &Header) -> (Digest, Counts) {
    // The auditor is raftbox's own checking client, and has the last number. Its operations do not count.
    let (faults, auditor) = (&header.plan.scenario.faults, header.clients());
    let mut simulation = Simulation::start(wasmtime(), header, Keep::Nothing).unwrap();
    let (mut counts, mut configurations, mut committed) = (Counts::default(), BTreeSet::new(), 0);
    let mut acknowledged = [BTreeSet::new(), BTreeSet::new(), BTreeSet::new()];
    let mut see = |observed: &Observed<'_>| {
        // The phase is 0 before the faults, 1 during them, and 2 after them.
        let phase = usize::from(observed.at >= faults.from.0) + usize::from(observed.at >= faults.until.0);
        match observed.note.map(|note| &note.body) {
            Some(Body::Config { index, .. }) => drop(configurations.insert(*index)),
            Some(Body::Snapshot { .. }) => counts.snapshots += 1,
            Some(Body::Install { .. }) => counts.installed += 1,
            Some(Body::Read { mode, .. }) => *counts.reads.entry(mode.word()).or_default() += 1,
            Some(Body::Commit { index }) if *index > committed => {
                committed = *index;
                counts.commits_after_healing |= observed.at >= faults.until.0;
            }
            _ => {}
        }
        match observed.event {
            Event::Cause(Cause::Request { attempt: 0, client, .. }) if *client != auditor => counts.asked += 1,
            Event::Effect(Effect::Received { client, operation, body }) if *client != auditor => {
                if let Some(Reply::Ok(outcome)) = Reply::decode(body)
                    && !matches!(outcome, Outcome::Session(_))
                {
                    acknowledged[phase].insert((*client, Attempt::unpack(*operation).operation));
                }
            }
            _ => {}
        }
    };
    while simulation.step(&mut see).unwrap() {}
    for (property, verdict) in verdicts(&simulation.record().checkers) {
        assert_eq!(verdict, Verdict::Pass, "{property}, in seed {} of {}", header.plan.seed, header.plan.scenario.name);
    }
    assert!(simulation.world().turns() > 0);
    counts.acknowledged = acknowledged.map(|operations| operations.len());
    counts.configurations = configurations.len();
    (simulation.record().trace.digest(), counts)
}

/// Runs the seeds of a plan, and every tenth one twice. The median seed must serve 500 operations.
fn campaign(header: impl Fn(u64) -> Header) -> Vec<Counts> {
    let one = |seed: u64| {
        let (digest, counts) = run(&header(seed));
        assert!(!seed.is_multiple_of(10) || digest == run(&header(seed)).0, "seed {seed} gives two runs");
        counts
    };
    let all = Vec::from_iter((0..seed_count(20)).map(one));
    let mut served = Vec::from_iter(all.iter().map(|counts| counts.acknowledged.iter().sum::<usize>()));
    served.sort_unstable();
    assert!(served[served.len() / 2] >= 500, "{served:?}");
    all
}

#[test]
fn chaos_violates_nothing_and_serves_clients_all_along() {
    for (seed, counts) in campaign(|seed| header("chaos", seed, |_| ())).iter().enumerate() {
        assert!(counts.asked >= 500 && !counts.acknowledged.contains(&0), "seed {seed}: {counts:?}");
    }
}

/// Returns random administrative requests, one every 1.5 s: a change of members, a leader transfer, or a snapshot.
fn wishes(seed: u64, nodes: u32) -> Vec<Step> {
    // A linear congruential generator, with Knuth's constants.
    let mut state = seed;
    let mut below = |bound: u64| -> u32 {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        u32::try_from((state >> 33) % bound).unwrap()
    };
    let step = |number: u64| {
        let (kind, one, other) = (below(6), below(nodes.into()) + 1, below(u64::from(nodes) - 1) + 1);
        // Skip `one`, so that the two nodes differ.
        let other = if other < one { other } else { other + 1 };
        let members = |voters, learners, gone| Question::Members { voters, learners, gone };
        let what = match kind {
            0 => members(vec![one], vec![], vec![]),
            1 => members(vec![], vec![one], vec![]),
            2 => members(vec![one], vec![], vec![other]),
            3 => members(vec![one, other], vec![], vec![]),
            4 => Question::Compact,
            _ => Question::Transfer(one),
        };
        let node = matches!(what, Question::Compact).then_some(Target::Node(one));
        let act = Act::Request(u32::try_from(number % 3).unwrap() + 1, Ask::new("", what), node);
        Step { when: When::At(Span(2_000_000 + number * 1_500_000)), act }
    };
    (0..37).map(step).collect()
}

/// Returns a run of five to seven nodes under chaos, with all features: frequent snapshots, each read mode, expiring
/// sessions, changes of members, leader transfers, and nodes of two versions. `number` is the seed, and also selects
/// the features.
///
/// A lease is only safe if the drift of the clocks is bounded. So the runs with leases have no clock faults.
fn everything(number: u64) -> Header {
    header("chaos", number, |scenario| {
        scenario.nodes = 5 + u32::try_from(number % 3).unwrap();
        scenario.voters = Some(5);
        scenario.step = wishes(number, scenario.nodes);
        // The voters change, so raftbox cannot tell how many disks it may corrupt without destroying a majority.
        scenario.faults.rot = None;
        // The weights of append, increment, get, put, delete and compare-and-set.
        scenario.clients.mix = [4, 2, 8, 2, 1, 2];
        // The weights of reads through the log, by read index, by lease, and from a node's own data.
        scenario.clients.reads = [1, 3, 3, 1];
        let mut set = |name: &str, value: u64| scenario.node.insert(name.into(), Setting::Number(value));
        set("snapshot_bytes", [1_000, 4_000, 16_000][usize::try_from(number % 3).unwrap()]);
        set("snapshot_keep", [0, 5, 40, 300][usize::try_from(number % 4).unwrap()]);
        set("batch_bytes", [300, 65_536][usize::try_from(number % 2).unwrap()]);
        if number.is_multiple_of(5) {
            set("session_expiry", 3_000_000);
            set("sessions_max", 8);
        }
        if number.is_multiple_of(2) {
            scenario.node.insert("lease".into(), Setting::Switch(true));
            scenario.node.insert("lease_drift".into(), Setting::Number(50_000));
            scenario.faults.clock = None;
        } else if number.is_multiple_of(3) {
            scenario.version = mixed();
        }
    })
}

/// S1 to S3 act as an older version until their second boot. They have no pre-vote, no quorum check and no snapshots,
/// and they handle vote requests even while they hear from a leader.
fn mixed() -> Vec<Version> {
    let old = ["pre_vote", "check_quorum", "sticky_leader"];
    let set = |value: bool| old.map(|name| (name.to_owned(), Setting::Switch(value)));
    let nodes = || (1..=3).map(|node| Name(Endpoint::Node(node))).collect();
    let never = [("snapshot_bytes".to_owned(), Setting::Number(0))];
    let again = [("snapshot_bytes".to_owned(), Setting::Number(4_000))];
    vec![
        Version { guest: None, nodes: nodes(), boot: 1, set: set(false).into_iter().chain(never).collect() },
        Version { guest: None, nodes: nodes(), boot: 2, set: set(true).into_iter().chain(again).collect() },
    ]
}

#[test]
fn chaos_with_everything_violates_nothing() {
    let all = campaign(everything);
    assert!(all.iter().all(|counts| counts.commits_after_healing), "{all:?}");
    // Whether a count is above `mean`, on average over all runs.
    let exceeds =
        |mean: usize, count: &dyn Fn(&Counts) -> usize| all.iter().map(count).sum::<usize>() > mean * all.len();
    assert!(exceeds(10, &|counts| counts.configurations), "{all:?}");
    assert!(exceeds(100, &|counts| counts.snapshots) && exceeds(1, &|counts| counts.installed), "{all:?}");
    let modes = BTreeSet::from_iter(all.iter().flat_map(|counts| counts.reads.keys()));
    assert_eq!(modes.len(), 3, "{modes:?}");
    for mode in modes {
        assert!(exceeds(10, &|counts| counts.reads.get(mode).copied().unwrap_or(0)), "{mode}: {all:?}");
    }
}

#[test]
fn ten_minutes_of_work_never_fill_a_log() {
    let header = header("endurance", 1, |_| ());
    assert_eq!(header.plan.scenario.duration, Span(600_000_000));
    let mut simulation = Simulation::start(native(), &header, Keep::Nothing).unwrap();
    let (mut refused, mut snapshots) = (0, 0);
    let mut see = |observed: &Observed<'_>| match observed.note.map(|note| &note.body) {
        Some(Body::Refused { refusal: Refusal::LogFull { .. } | Refusal::Uncommitted { .. }, .. }) => refused += 1,
        Some(Body::Snapshot { .. }) => snapshots += 1,
        _ => {}
    };
    while simulation.step(&mut see).unwrap() {}
    assert!(verdicts(&simulation.record().checkers).into_iter().all(|(_, verdict)| verdict == Verdict::Pass));
    assert!(refused == 0 && snapshots > 50, "{refused} refusals, {snapshots} snapshots");
}

#[test]
fn a_lossy_network_and_the_tour_violate_nothing() {
    for name in ["lossy", "tour"] {
        for seed in 0..seed_count(20) {
            run(&header(name, seed, |_| ()));
        }
    }
}
