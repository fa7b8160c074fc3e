//! How fast a cluster runs: turns, checkers and digest included, in wasmtime and as native code.
//!
//! `cargo bench -p raftbox-benches --bench turns`. Both engines make the same run, so their times compare directly. Before
//! it measures it prints what the run, three simulated seconds of the load, is made of; divide by the measured time for
//! rates.

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use raftbox::event::trace::Keep;
use raftbox::event::units::{Size, Span};
use raftbox::event::{Effect, Event};
use raftbox::sim::engine::Engine;
use raftbox::sim::simulation::Simulation;
use raftbox::sim::world::turn::Turn;
use raftbox_abi::client::Reply;
use raftbox_test_support::load;
use std::rc::Rc;

/// The memory of each guest under the load, in bytes: enough for some seconds of it, since nothing is compacted yet.
const ARENA: u64 = 16 << 20;

/// Runs the load; returns turns, events and acknowledged operations.
fn run<E: Engine<Turn>>(engine: Rc<E>, keep: Keep) -> (u64, u64, u64) {
    let header = load(Span(3_000_000), Size(ARENA));
    let mut simulation = Simulation::new(engine, &header, keep).expect("the engine works");
    let mut acknowledged = 0;
    let mut see = |observed: &raftbox::check::Observed<'_>| {
        if let Event::Effect(Effect::Received { body, .. }) = observed.event {
            acknowledged += u64::from(matches!(Reply::decode(body), Some(Reply::Ok(_))));
        }
    };
    while simulation.step(&mut see).expect("the engine works") {}
    (simulation.world().turns(), simulation.record().trace.events(), acknowledged)
}

fn turns(criterion: &mut Criterion) {
    let wasmtime = raftbox_test_support::wasmtime_with(Size(ARENA));
    let native = raftbox_test_support::native();
    let (turns, events, acknowledged) = run(Rc::clone(&wasmtime), Keep::Nothing);
    println!("one run: {turns} turns, {events} events, {acknowledged} acknowledged operations");
    let mut group = criterion.benchmark_group("turns");
    group.throughput(Throughput::Elements(turns)).sample_size(20);
    group.bench_function("wasmtime", |bencher| bencher.iter(|| run(Rc::clone(&wasmtime), Keep::All)));
    group.bench_function("wasmtime, nothing kept", |bencher| bencher.iter(|| run(Rc::clone(&wasmtime), Keep::Nothing)));
    group.bench_function("native", |bencher| bencher.iter(|| run(Rc::clone(&native), Keep::All)));
    group.finish();
}

criterion_group!(benches, turns);
criterion_main!(benches);
