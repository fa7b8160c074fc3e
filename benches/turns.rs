//! Benchmarks the simulator in turns per second, in wasmtime and as native code. A turn is one call into a node, such
//! as the delivery of a message. The times include the checkers and the digest of the events.
//!
//! Run it with `cargo bench -p raftbox-benches --bench turns`. Both engines make the same run of three simulated
//! seconds, so their times compare directly. The benchmark first prints the run's counts; divide them by a time to get
//! rates.

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use raftbox_abi::client::Reply;
use raftbox_event::trace::Keep;
use raftbox_event::units::{Size, Span};
use raftbox_event::{Effect, Event};
use raftbox_sim::engine::Engine;
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use raftbox_test_support::load;
use std::rc::Rc;

/// The memory of each node, in bytes. It is enough for some seconds of the benchmark's writes, since nothing is
/// compacted yet.
const ARENA: u64 = 16 << 20;

/// The size of one run.
struct Counts {
    turns: u64,
    events: u64,
    /// The client operations that succeeded.
    acknowledged: u64,
}

fn run<E: Engine<Turn>>(engine: Rc<E>, keep: Keep) -> Counts {
    let header = load(Span(3_000_000), Size(ARENA));
    let mut simulation = Simulation::start(engine, &header, keep).expect("the engine works");
    let mut acknowledged = 0;
    let mut count_replies = |observed: &raftbox_check::Observed<'_>| {
        if let Event::Effect(Effect::Received { body, .. }) = observed.event {
            acknowledged += u64::from(matches!(Reply::decode(body), Some(Reply::Ok(_))));
        }
    };
    while simulation.step(&mut count_replies).expect("the engine works") {}
    Counts { turns: simulation.world().turns(), events: simulation.record().trace.events(), acknowledged }
}

fn turns(criterion: &mut Criterion) {
    let wasmtime = raftbox_test_support::wasmtime_with(Size(ARENA));
    let native = raftbox_test_support::native();
    let Counts { turns, events, acknowledged } = run(Rc::clone(&wasmtime), Keep::Nothing);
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
