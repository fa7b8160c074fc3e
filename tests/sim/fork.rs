//! Tests that a run can be saved, restored and forked at any moment, and then continues exactly as the original does.

use raftbox_event::trace::{Keep, difference};
use raftbox_event::units::Span;
use raftbox_sim::simulation::Simulation;
use raftbox_test_support::{header, native, run, wasmtime};

/// Returns a built-in scenario with this seed, shortened to 3 s, with faults from 0.3 s to 2.8 s.
fn short(name: &str, seed: u64) -> raftbox_scenario::plan::Header {
    header(name, seed, |scenario| {
        scenario.duration = Span(3_000_000);
        scenario.faults.from = Span(300_000);
        scenario.faults.until = Span(2_800_000);
    })
}

#[test]
fn a_run_taken_up_from_a_saved_moment_ends_as_the_run_did() {
    for seed in 0..6 {
        let header = short("chaos", seed);
        let (whole, _) = run(wasmtime(), &header, Keep::All).unwrap();
        let mut simulation = Simulation::start(wasmtime(), &header, Keep::All).unwrap();
        let mut moments = Vec::new();
        let mut steps = 0;
        while simulation.step(|_| ()).unwrap() {
            steps += 1;
            if steps % 700 == 0 {
                moments.push(simulation.save());
            }
        }
        assert!(moments.len() >= 3);
        // Goes backwards through the saved states. Each is restored into a simulation that has already run past it.
        for moment in moments.iter().rev() {
            simulation.restore(moment);
            assert!(simulation.record().trace.digest() != whole.trace.digest());
            simulation.run().unwrap();
            let again = &simulation.record().trace;
            assert_eq!(difference(whole.trace.iter(), again.iter()), None, "seed {seed}");
            assert_eq!(again.digest(), whole.trace.digest());
        }
    }
}

#[test]
fn a_moment_fits_another_simulation_of_the_same_header() {
    let header = short("tour", 3);
    let (whole, _) = run(native(), &header, Keep::Nothing).unwrap();
    let mut one = Simulation::start(native(), &header, Keep::Nothing).unwrap();
    (0..500).for_each(|_| assert!(one.step(|_| ()).unwrap()));
    let mut other = Simulation::start(native(), &header, Keep::Nothing).unwrap();
    other.restore(&one.save());
    other.run().unwrap();
    assert_eq!(other.record().trace.digest(), whole.trace.digest());
}

#[test]
fn neither_a_fork_nor_an_inspection_changes_a_run() {
    let header = short("calm", 1);
    let mut simulation = Simulation::start(wasmtime(), &header, Keep::Nothing).unwrap();
    while simulation.record().trace.at() < 1_000_000 {
        assert!(simulation.step(|_| ()).unwrap());
    }
    let world = simulation.world();
    let mut fork = world.fork().unwrap();
    let before: Vec<_> = (1..=5).map(|node| world.inspect(node)).collect();
    assert!(before.iter().all(Option::is_some));
    // The fork crashes and boots a node; the origin does not notice.
    fork.apply(1_500_000, &raftbox_event::Cause::Crash { node: 1 }).unwrap();
    fork.apply(1_600_000, &raftbox_event::Cause::Boot { node: 1, survivors: Vec::new() }).unwrap();
    assert_ne!(fork.inspect(1), before[0]);
    let after: Vec<_> = (1..=5).map(|node| simulation.world().inspect(node)).collect();
    assert_eq!(after, before);
    let (whole, _) = run(wasmtime(), &header, Keep::Nothing).unwrap();
    simulation.run().unwrap();
    assert_eq!(simulation.record().trace.digest(), whole.trace.digest());
}
