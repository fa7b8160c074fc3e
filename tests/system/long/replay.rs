//! Tests that a run is fully determined by its recorded inputs: replaying them reproduces every byte.

use raftbox_event::trace::Keep;
use raftbox_event::units::Span;
use raftbox_test_support::{first_difference, header, native, replayed, run, wasmtime};

#[test]
fn the_causes_of_a_run_are_the_run_and_both_engines_agree() {
    for (seed, name) in (0..200).zip(["calm", "lossy", "chaos", "tour"].into_iter().cycle()) {
        let header = header(name, seed, |scenario| {
            scenario.duration = Span(4_000_000);
            scenario.faults.from = Span(500_000);
            scenario.faults.until = Span(3_500_000);
        });
        let (record, turns) = run(wasmtime(), &header, Keep::All).unwrap();
        let (again, turns_again) = replayed(&header, &record).unwrap();
        assert_eq!(first_difference(&record, &again), None, "{name}, seed {seed}");
        assert_eq!(record.trace.digest(), again.trace.digest());
        assert_eq!(turns, turns_again);
        if seed < 20 {
            let (native, _) = run(native(), &header, Keep::All).unwrap();
            assert_eq!(first_difference(&record, &native), None, "{name}, seed {seed}, as native code");
        }
    }
}
