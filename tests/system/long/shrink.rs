//! Tests that a shrunk run has the same violation, and no step that could be removed.
//!
//! A *step* is one scripted fault of a scenario. Shrinking turns the random faults of a failing run into steps, and
//! then removes as many as it can. `Span` counts microseconds.
//!
//! The arguments of `shrink` are the engine, an optional *reference* (a correct node that should pass the shrunk run),
//! the run, the property to keep violated (`None` for the first one), and a progress callback.

use raftbox_event::trace::Keep;
use raftbox_event::units::{Span, Spans};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::Header;
use raftbox_scenario::{Recurring, Setting};
use raftbox_test_support::{first_difference, header, header_of, run, shrink, wasmtime};
use raftbox_tools::hunt::judge;
use raftbox_tools::shrink::{Shrunk, materialized, shrink_on, shrink_until, told};
use std::sync::atomic::{AtomicBool, Ordering};

/// Returns a run of `chaos` with disks that lie: they acknowledge a sync without saving the data.
fn lies(seed: u64) -> Header {
    header("chaos", seed, |scenario| {
        scenario.duration = Span(30_000_000);
        scenario.faults.until = Span(28_000_000);
        let lasts = Spans::micros(500_000, 3_000_000);
        scenario.faults.lie = Some(Recurring { every: Span(3_000_000), lasts });
    })
}

/// Returns the header with the shrunk plan.
fn of(header: &Header, shrunk: &Shrunk) -> Header {
    Header { plan: shrunk.plan.clone(), ..header.clone() }
}

/// Returns the run of the first seed that violates a property, and the name of that property.
fn violating(header: impl Fn(u64) -> Header) -> (Header, String) {
    let found = (0..100).find_map(|seed| {
        let header = header(seed);
        let broken = judge(wasmtime(), &header).unwrap().broken;
        let first = broken.into_iter().find(|broken| broken.event.is_some())?;
        Some((header, first.property))
    });
    found.expect("one of a hundred seeds violates something")
}

fn violates(header: &Header, property: &str) -> bool {
    judge(wasmtime(), header).unwrap().broken.iter().any(|broken| broken.property == property && broken.event.is_some())
}

#[test]
fn the_result_violates_the_same_property_needs_each_step_and_is_printed_as_a_scenario() {
    let (header, property) = violating(lies);
    let mut runs = 0;
    let shrunk = shrink(wasmtime(), None, &header, None, &mut |count, _| runs = count).unwrap();
    assert_eq!((shrunk.property.as_str(), shrunk.runs), (property.as_str(), runs));
    assert!(shrunk.before > 20 && shrunk.len() <= 6, "{} of {} steps", shrunk.len(), shrunk.before);
    assert!(violates(&of(&header, &shrunk), &property));
    for gone in 0..shrunk.len() {
        let mut less = of(&header, &shrunk);
        less.plan.scenario.step.remove(gone);
        assert!(!violates(&less, &property), "step {} could go", gone + 1);
    }
    let text = told(&shrunk, "What is left.");
    let read = Scenario::read("left.toml", &text, None).unwrap_or_else(|mistake| panic!("{mistake}\n{text}"));
    let expected = Scenario { profile: "calm".into(), about: "What is left.".into(), ..shrunk.plan.scenario.clone() };
    assert_eq!(read, expected, "{text}");
    assert_eq!(text.matches("[[step]]").count(), shrunk.len());
}

#[test]
fn a_cluster_that_stands_still_is_shrunk_too() {
    let (header, property) = violating(|seed| {
        header("chaos", seed + 40, |scenario| {
            scenario.node.insert("check_quorum".into(), Setting::Switch(false));
        })
    });
    assert_eq!(property, "liveness");
    let shrunk = shrink(wasmtime(), None, &header, None, &mut |_, _| ()).unwrap();
    assert!(shrunk.len() <= 10 && shrunk.before > 40, "{} of {} steps", shrunk.len(), shrunk.before);
    assert!(violates(&of(&header, &shrunk), "liveness"));
}

/// With clients that never pause, the removal of any step changes the rest of the run. The shrinker must still remove
/// the steps that the violation does not need.
#[test]
fn busy_clients_keep_no_steps_without_a_use() {
    let (header, property) = violating(|seed| {
        let mut header = lies(seed);
        header.plan.scenario.clients.think = Spans::micros(0, 0);
        header
    });
    let shrunk = shrink(wasmtime(), None, &header, None, &mut |_, _| ()).unwrap();
    assert!(shrunk.len() <= 6 && shrunk.before > 500, "{} of {} steps", shrunk.len(), shrunk.before);
    assert!(violates(&of(&header, &shrunk), &property));
}

#[test]
fn a_search_that_is_ended_returns_its_best_result() {
    let (header, property) = violating(lies);
    let ends = AtomicBool::new(false);
    let mut stop = |runs, _| ends.store(runs >= 25, Ordering::Relaxed);
    let shrunk = shrink_until(wasmtime(), None, &header, None, &mut stop, &ends).unwrap().unwrap();
    assert!(shrunk.runs <= 26 && shrunk.len() < shrunk.before, "{} runs", shrunk.runs);
    assert!(violates(&of(&header, &shrunk), &property));
    assert_eq!(shrink_until(wasmtime(), None, &header, None, &mut |_, _| (), &ends), Ok(None));
}

#[test]
fn each_better_result_is_reported_and_threads_change_none() {
    let (header, property) = violating(lies);
    let results = |threads| {
        let mut better = Vec::new();
        let progress = &mut |best: &Shrunk, is_new: bool| better.extend(is_new.then(|| best.plan.clone()));
        let last = shrink_on(threads, &|| Ok((wasmtime(), None)), &header, None, progress, &AtomicBool::new(false));
        assert_eq!(Some(&last.unwrap().unwrap().plan), better.last());
        better
    };
    let better = results(1);
    assert!(
        better.len() > 2
            && better.iter().all(|plan| violates(&Header { plan: plan.clone(), ..header.clone() }, &property))
    );
    assert_eq!(results(3), better);
}

#[test]
fn what_the_reference_violates_too_is_shrunk_all_the_same() {
    let (header, property) = violating(lies);
    let shrunk = shrink(wasmtime(), Some(wasmtime()), &header, Some(&property), &mut |_, _| ()).unwrap();
    assert_eq!(shrunk.property, property);
}

#[test]
fn faults_as_steps_make_the_same_run() {
    for seed in 0..30 {
        let one = header("chaos", seed, |_| ());
        let other = Header { plan: materialized(&one.plan), ..one.clone() };
        let [one, other] = [one, other].map(|header| run(wasmtime(), &header, Keep::All).unwrap().0);
        let found = first_difference(&one, &other);
        assert_eq!(found.map(|found| format!("{seed}: {found:?}")), None);
    }
}

/// The three steps cause a failure before 2 s, and the random faults begin at 10 s. The shrinker must not trade the
/// early failure for a later one.
#[test]
fn a_failure_before_the_random_faults_does_not_become_later() {
    let early = "[{ at = '500ms', do = 'lie', node = 'S2' }, { at = '1s', do = 'crash', node = 'S2' }, { at = '1100ms', do = 'restart', node = 'S2' }]";
    let text = format!(
        "profile = 'chaos'\nfor = '30s'\ndisk.survive = '0'\nfaults = {{ from = '10s', until = '25s', lie = {{ every = '1s', lasts = '2s' }} }}\nstep = {early}"
    );
    let (header, property) = violating(|seed| header_of(&text, seed));
    let time = |header: &Header| run(wasmtime(), header, Keep::Nothing).unwrap().0.checkers.first_breach().unwrap().at;
    let shrunk = of(&header, &shrink(wasmtime(), None, &header, Some(&property), &mut |_, _| ()).unwrap());
    assert!(time(&header) < 2_000_000 && time(&shrunk) <= time(&header), "{} and {}", time(&header), time(&shrunk));
    assert!(shrunk.plan.scenario.duration < Span(2_000_000), "{}", shrunk.plan.scenario.duration);
}
