//! Tests the *hunt*, which runs a scenario with many seeds and checks each run.
//!
//! A hunt must find a *leak*: a value that a node reads from outside the simulation, and that makes the run
//! nondeterministic. Its results must not depend on the number of threads. A *note* is a report of a node that becomes
//! an event of the run. The *causes* are the input events, from which a replay computes all others. A `Tally` counts
//! the faults that were planned (`drawn`) and those that took effect (`befell`).

use crate::hooked::{HookedEngine, Hooks};
use raftbox_check::{Checkers, Observed, Verdict};
use raftbox_event::Cause;
use raftbox_event::trace::{Keep, causes, difference};
use raftbox_event::units::Span;
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::{Act, Step, Target, When};
use raftbox_sim::engine::Engine;
use raftbox_test_support::{header, header_of, run, verdicts, wasmtime};

use raftbox_abi::Imports;
use raftbox_sim::simulation::{Simulation, replay};
use raftbox_sim::world::turn::Turn;
use raftbox_tools::hunt::tally::Tally;
use raftbox_tools::hunt::{Difference, Hunt, Outcome, judge, judge_and_observe, twice_until};
use std::marker::PhantomData;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// A source of a value that does not come from the simulator.
trait Leak: Clone + 'static {
    fn leaks() -> u64;
}

/// The iteration order of a hash map, which differs from map to map.
#[derive(Clone)]
struct HashOrder;

impl Leak for HashOrder {
    #[allow(clippy::disallowed_types, reason = "this is what is to be found")]
    fn leaks() -> u64 {
        let map: std::collections::HashMap<u64, ()> = (0..20).map(|key| (key, ())).collect();
        map.into_keys().fold(0, |order, key| order * 31 % 1_000_003 + key)
    }
}

/// The time of the machine.
#[derive(Clone)]
struct WallClock;

impl Leak for WallClock {
    #[allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "this is what is to be found")]
    fn leaks() -> u64 {
        let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
        u64::try_from(now.unwrap().as_nanos()).unwrap()
    }
}

/// A static variable, which survives from one boot or run to the next.
#[derive(Clone)]
struct Static;

impl Leak for Static {
    fn leaks() -> u64 {
        static BOOTS: AtomicU64 = AtomicU64::new(0);
        BOOTS.fetch_add(1, Ordering::Relaxed)
    }
}

/// A constant, which leaks nothing.
#[derive(Clone)]
struct Nothing;

impl Leak for Nothing {
    fn leaks() -> u64 {
        7
    }
}

/// Reports the value of `L` in a note at each boot.
#[derive(Clone)]
struct Leaky<L>(PhantomData<L>);

/// The kind of that note, from the range that nodes may use freely. Reports print it as 2147483649.
const LEAK: u32 = 0x8000_0001;

impl<L: Leak> Hooks for Leaky<L> {
    fn boot(imports: &mut impl Imports) -> Self {
        imports.note(LEAK, &L::leaks().to_le_bytes());
        Self(PhantomData)
    }
}

fn short() -> Header {
    header("calm", 1, |scenario| {
        scenario.duration = Span(1_000_000);
        let crash = |at, act| Step { when: When::At(Span(at)), act };
        let node = Target::Node(1);
        scenario.step = vec![crash(400_000, Act::Crash(node, None)), crash(500_000, Act::Restart(node, None))];
    })
}

/// Runs `short` twice, and returns the first difference.
fn found<E: Engine<Turn>>(engine: impl Fn() -> Rc<E>) -> Option<Difference> {
    twice_until([engine(), engine()], &short(), &AtomicBool::new(false)).unwrap().err()
}

/// The first event in which a replay differs.
fn replayed<L: Leak>() -> Option<u64> {
    let engine = || Rc::new(HookedEngine::<Leaky<L>>::new());
    let (record, _) = run(engine(), &short(), Keep::All).unwrap();
    let causes = causes(record.trace.iter());
    let (again, _) = replay(engine(), &short(), &short().bytes(), &causes, Keep::All, |_, _| ()).unwrap();
    difference(record.trace.iter(), again.trace.iter()).map(|difference| difference.event)
}

#[test]
fn whatever_leaks_is_found_by_running_twice_and_by_replaying_and_the_event_is_named() {
    fn leak<L: Leak>() {
        let found = found(|| Rc::new(HookedEngine::<Leaky<L>>::new())).expect("it leaks");
        // The first event is the first node's boot, and the next its first note.
        assert_eq!((found.event, found.at), (1, 0), "{found:?}");
        assert!(found.what.iter().all(|what| what.contains("2147483649")), "{found:?}");
        assert_eq!(replayed::<L>(), Some(1));
    }
    leak::<HashOrder>();
    leak::<WallClock>();
    leak::<Static>();
}

#[test]
fn where_nothing_leaks_nothing_is_found() {
    assert_eq!(found(|| Rc::new(HookedEngine::<Leaky<Nothing>>::new())), None);
    assert_eq!(replayed::<Nothing>(), None);
}

#[test]
fn what_is_found_does_not_depend_on_the_number_of_threads() {
    let hunt = |jobs| {
        let stop = AtomicBool::new(false);
        let hunt = Hunt { seeds: 0..12, shard: 0, shards: 1, jobs, stop: &stop };
        let mut outcomes: Vec<Outcome> = Vec::new();
        let one = |_: &mut (), seed| {
            judge(wasmtime(), &header("chaos", seed, |scenario| scenario.duration = Span(12_000_000)))
        };
        hunt.run(|| Ok(()), one, |outcome| outcomes.push(outcome)).unwrap();
        outcomes.sort_by_key(|outcome| outcome.seed);
        outcomes
    };
    let (one, four) = (hunt(1), hunt(4));
    assert_eq!(one, four);
    assert_eq!(one.len(), 12);
}

#[test]
fn every_kind_of_fault_that_chaos_has_is_drawn_and_bites() {
    let mut tally = Tally::default();
    // In the last two seeds, the cluster stands still while a sync is due to fail. It must not fail after the fault
    // window.
    for seed in (0..30).chain([1323, 1495]) {
        let header = header("chaos", seed, |_| ());
        let outcome = judge(wasmtime(), &header).unwrap();
        assert!(outcome.broken.is_empty(), "seed {seed}: {:?}", outcome.broken);
        tally.merge(&outcome.tally);
    }
    for (kind, count) in tally.drawn.iter().chain(&tally.befell) {
        assert!(*count > 0, "{kind} never happened");
    }
    assert!(tally.drawn.len() >= 19 && tally.befell.len() >= 17, "{tally:?}");
}

#[test]
fn what_is_violated_or_cannot_be_judged_is_told_and_what_was_not_seen_is_not() {
    // One millisecond after the faults is too short for the final read of all keys.
    let header = header("calm", 1, |scenario| scenario.settle = Span(1_000));
    let outcome = judge(wasmtime(), &header).unwrap();
    let (record, _) = run(wasmtime(), &header, Keep::Nothing).unwrap();
    let is_well = |verdict: &Verdict| matches!(verdict, Verdict::Pass | Verdict::Unobserved { .. });
    let well = verdicts(&record.checkers).iter().filter(|(_, verdict)| is_well(verdict)).count();
    assert_eq!(outcome.broken.len() + well, verdicts(&record.checkers).len());
    assert!(!outcome.is_well());
}

/// Frequent events reach only some checkers, and a hunt adds up its counts at the end. Neither may change any state.
#[test]
fn the_shortcuts_for_frequent_events_change_nothing() {
    for (name, seed) in [("chaos", 0), ("chaos", 1), ("chaos", 2), ("leases", 0), ("churn", 0)] {
        let header = header(name, seed, |_| ());
        let mut quick = Checkers::new(header.plan.scenario.nodes, header.clients());
        let (mut all, mut tally) = (quick.clone().asking_all(), Tally::for_plan(&header.plan));
        let observe = |observed: &Observed<'_>| {
            quick.observe(observed);
            all.observe(observed);
            tally.observe(observed);
            if observed.index.is_multiple_of(10_000) {
                let is_equal = format!("{:?}", quick.clone().asking_all()) == format!("{all:?}");
                assert!(is_equal, "{name}, seed {seed}: the checkers differ at event {}", observed.index);
            }
        };
        let outcome = judge_and_observe(wasmtime(), &header, &AtomicBool::new(false), observe).unwrap().unwrap();
        assert!(outcome.events > 10_000);
        assert_eq!((outcome.tally.befell, outcome.tally.reached), (tally.befell, tally.reached));
    }
}

/// Counts the crashes and pauses of a run. `identity` is the header as bytes, whose format selects the behaviour of a
/// release.
fn count_crashes_and_pauses(header: &Header, identity: &[u8]) -> usize {
    let mut simulation = Simulation::start_as(wasmtime(), header, identity, Keep::All).unwrap();
    simulation.run().unwrap();

    let all_causes = causes(simulation.record().trace.iter());
    all_causes.iter().filter(|(_, cause)| matches!(cause, Cause::Crash { .. } | Cause::Pause { .. })).count()
}

#[test]
fn the_end_of_the_faults_crashes_no_node_if_crashes_are_off_except_in_an_old_link() {
    let text = "for = '1s'\nnodes = 5\nfaults = { core = true, without = ['crash', 'pause'] }";
    let headers = Vec::from_iter((0..12).map(|seed| header_of(text, seed)));

    for header in &headers {
        assert_eq!(count_crashes_and_pauses(header, &header.bytes()), 0);
    }

    // Links in format 5 must keep their runs, in which the end of the faults crashed or paused nodes regardless.
    let old_counts = headers.iter().map(|header| count_crashes_and_pauses(header, &header.identity(5)));
    assert!(old_counts.sum::<usize>() > 0);
}
