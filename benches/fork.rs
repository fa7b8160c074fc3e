//! Benchmarks saving, restoring and forking a run of five nodes, each with one MiB of memory. It measures the simulated
//! machines alone (the world), and then the whole simulation.
//!
//! Run it with `cargo bench -p raftbox-benches --bench fork`. Divide a time by five to get the cost of one MiB.

use criterion::{Criterion, criterion_group, criterion_main};
use raftbox_event::trace::Keep;
use raftbox_event::units::{Size, Span};
use raftbox_sim::simulation::Simulation;
use raftbox_test_support::load;

fn fork(criterion: &mut Criterion) {
    const MIB: Size = Size(1 << 20);
    let engine = raftbox_test_support::wasmtime_with(MIB);
    let header = load(Span(10_000_000), MIB);
    let mut simulation = Simulation::start(engine, &header, Keep::All).expect("the engine works");
    while simulation.record().trace.at() < 300_000 {
        simulation.step(|_| ()).expect("the engine works");
    }
    let image = simulation.world().save();
    let mut group = criterion.benchmark_group("world");
    group.bench_function("save", |bencher| bencher.iter(|| simulation.world().save()));
    group.bench_function("restore", |bencher| bencher.iter(|| simulation.world().restore(&image)));
    group.bench_function("fork", |bencher| bencher.iter(|| simulation.world().fork().expect("there is room")));
    group.finish();
    let moment = simulation.save();
    let mut group = criterion.benchmark_group("simulation, with agenda, checkers and trace");
    group.bench_function("save", |bencher| bencher.iter(|| simulation.save()));
    group.bench_function("restore", |bencher| bencher.iter(|| simulation.restore(&moment)));
    group.finish();
}

criterion_group!(benches, fork);
criterion_main!(benches);
