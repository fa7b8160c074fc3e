//! Benchmarks [`Recording`], from which the web page shows a run: building it, seeking to an event, and the queries.
//!
//! Run it with `cargo bench -p raftbox-benches --bench view`. The scenario `tour` has more than 10,000 events, and a
//! longer run of `chaos` shows how the costs grow. The page does the same work in a browser, a few times slower.

use criterion::{BatchSize, Criterion, Throughput, criterion_group, criterion_main};
use raftbox_event::trace::{Keep, Trace};
use raftbox_event::units::Span;
use raftbox_explain::view::Recording;
use raftbox_explain::view::diagram::Window;
use raftbox_scenario::plan::Header;
use raftbox_test_support::{native, run};
use std::hint::black_box;

fn record(header: &Header, trace: &Trace) -> Recording {
    let mut recording = Recording::of(&header.plan.scenario);
    recording.follow(trace, |_| None);
    recording
}

fn bench_run(criterion: &mut Criterion, name: &str, header: &Header) {
    let trace = run(native(), header, Keep::All).expect("the engine works").0.trace;
    let recording = record(header, &trace);
    let events = recording.events();
    println!("{name}: {events} events, {} bytes of them", recording.bytes());

    let mut group = criterion.benchmark_group(format!("view of {name}"));
    group.sample_size(20).throughput(Throughput::Elements(events));
    group.bench_function("take in", |bencher| {
        bencher.iter_batched(|| (), |()| record(header, &trace), BatchSize::PerIteration);
    });

    group.throughput(Throughput::Elements(1));
    // Fibonacci hashing scatters the event numbers over the run.
    let mut scattered = (1_u64..).map(|n| n.wrapping_mul(0x9e37_79b9_7f4a_7c15) % events);
    let mut random_event = || scattered.next().expect("there is always one more");
    let mut view = recording.start().clone();
    group.bench_function("seek", |bencher| bencher.iter(|| recording.seek(&mut view, random_event())));
    group.bench_function("step back", |bencher| {
        bencher.iter(|| {
            let event = view.after.map_or(0, |moment| moment.event);
            recording.seek(&mut view, event.checked_sub(1).unwrap_or(events - 1));
        });
    });
    group.bench_function("step forward", |bencher| {
        bencher.iter(|| {
            let event = view.after.map_or(0, |moment| moment.event);
            recording.seek(&mut view, (event + 1) % events);
        });
    });

    // The queries: an event in words, the Raft rule behind it, why entry 100 is committed or not, the causal past and
    // future of an event, and a diagram of messages.
    group.bench_function("sentence", |bencher| bencher.iter(|| recording.sentence(random_event())));
    group.bench_function("why", |bencher| bencher.iter(|| recording.why(random_event())));
    group.bench_function("why committed", |bencher| bencher.iter(|| recording.why_committed(random_event(), 100)));
    group.bench_function("cone", |bencher| bencher.iter(|| recording.cone(random_event())));
    group.bench_function("diagram of a second", |bencher| {
        bencher.iter(|| {
            let from = random_event() % recording.at();
            recording.diagram(black_box(&Window { from, to: from + 1_000_000, most: 400, clients: true }))
        });
    });
    group.finish();
}

fn view(criterion: &mut Criterion) {
    bench_run(criterion, "the tour", &raftbox_test_support::header("tour", 1, |_| ()));
    bench_run(
        criterion,
        "chaos",
        &raftbox_test_support::header("chaos", 1, |scenario| scenario.duration = Span(120_000_000)),
    );
}

criterion_group!(benches, view);
criterion_main!(benches);
