//! Tests that the cost of a seed under `chaos` does not follow the timeouts of its servers.
//!
//! The servers only log that they lead, and listen on no port. So each attempt of the built-in client fails at once.

use raftbox_scenario::Scenario;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::swarm::mix;
use raftbox_test_support::folder::Folder;
use raftbox_test_support::wasi::module;
use raftbox_tools::shrink::materialized;

/// Returns a server that logs `boss` after some milliseconds, and whose timer fires at an interval from its start on.
fn server(leads_after: u64, interval: u64) -> Vec<u8> {
    let ticks = leads_after / interval;
    let sleep = format!("(call $sleep (i64.const {}))", interval * 1_000_000);
    module(&format!(
        r#"(data (i32.const 4096) "boss\0a")
        (func (export "_start") (local $tick i64)
            (loop {sleep}
                (local.set $tick (i64.add (local.get $tick) (i64.const 1)))
                (if (i64.eq (local.get $tick) (i64.const {ticks})) (then (call $print (i32.const 4096) (i32.const 5))))
                (br 0)))"#
    ))
}

/// Returns a folder whose `c.toml` has three servers. S1 leads at 1 s, and S2 at 4.5 s.
fn cluster(interval: u64, keys: &str) -> Folder {
    let folder = Folder::new();
    for (node, leads_after) in [(1, 1_000), (2, 4_500), (3, 3_600_000)] {
        folder.write(&format!("{node}.wasm"), server(leads_after, interval));
    }
    let others = "[{ wasm = '2.wasm', nodes = ['S2'] }, { wasm = '3.wasm', nodes = ['S3'] }]";
    let program = format!("program = {{ wasm = '1.wasm', log.leader = 'boss', other = {others} }}");
    folder.write("c.toml", format!("nodes = 3\nclock.drift = 0\n{program}\n{keys}"));
    folder
}

/// Returns the lines of the events in the first seconds of a run.
fn events_until(folder: &Folder, seconds: u64, flags: &str) -> Vec<String> {
    let (said, _) = folder.command(format!("run @c.toml --seed 1 --events {flags}").trim_end());
    let second_of = |line: &str| line.split_whitespace().nth(1)?.split_once('.')?.0.parse::<u64>().ok();
    said.lines().filter(|line| second_of(line).is_some_and(|second| second < seconds)).map(str::to_owned).collect()
}

#[test]
fn a_slow_pace_adds_few_requests() {
    let folder = cluster(500, "profile = 'chaos'\nclient.protocol = 'http'\nfaults.client_slowdown = [1]");
    let quick = events_until(&folder, 11, "--set faults.pace=400ms").len();
    let slow = events_until(&folder, 88, "--set faults.pace=3200ms").len();
    let unstretched = events_until(&folder, 88, "--set faults.pace=3200ms --set faults.client_stretch=1").len();
    assert!(slow < 3 * quick && unstretched > 5 * quick, "{quick}, {slow} and {unstretched} events");
}

#[test]
fn the_client_rushes_before_a_crash_and_after_each_election() {
    // Returns the rushes and the crash in their order, and the number of all events.
    let run = |operations: u32| {
        let faults = format!("faults = {{ client_stretch = 100, client_rush = [{operations}] }}");
        let step = "step = [{ at = '3s', do = 'crash', node = 'S1' }]";
        let folder = cluster(500, &format!("for = '7s'\nsettle = '1m'\nclient.protocol = 'http'\n{faults}\n{step}"));
        let events = events_until(&folder, 6, "");
        let marks = events.iter().filter_map(|line| {
            let marks = [("its next operations at once", "rush"), ("✗ crashes", "crash")];
            marks.into_iter().find(|(text, _)| line.contains(text)).map(|(_, mark)| mark)
        });
        (Vec::from_iter(marks), events.len())
    };

    let (without, fewest_events) = run(0);
    let (short, more_events) = run(1);
    let (_, most_events) = run(4);
    assert_eq!(without, ["crash"]);
    assert_eq!(short, ["rush", "rush", "crash", "rush"]);

    // In each of three rushes, each of four workers sends a packet for each attempt.
    assert!(more_events >= fewest_events + 12, "{fewest_events} and {more_events} events");
    assert!(most_events >= more_events + 3 * 12, "{more_events} and {most_events} events");
}

#[test]
fn a_plan_keeps_its_load_when_its_faults_become_steps() {
    let text = "program.go = '.'\nclient.protocol = 'http'\nprofile = 'chaos'\nfaults.client_slowdown = [4]";
    let scenario = Scenario::read_paced("a", text, None, "800ms".parse().unwrap()).unwrap();
    let drawn = mix(&scenario, 0).faults;
    let faults = materialized(&Plan { scenario, seed: 0, interventions: Vec::new() }).scenario.faults;
    assert_eq!((faults.client_slowdown, faults.client_stretch), (vec![4], Some(4)));
    assert!(faults.client_rush == drawn.client_rush && !drawn.client_rush.is_empty());
}

#[test]
fn busy_timers_shorten_the_faults_unless_the_file_needs_their_length() {
    for (interval, keys, pace, duration) in [
        (100, "", "3200ms", "88534ms"),
        (20, "", "3200ms for 43s", "46200ms"),
        (20, "for = '60s'", "3200ms", "1m"),
        (20, "faults.pause.every = '30s'", "3200ms", "88534ms"),
        (20, "step = [{ at = '80s', do = 'crash', node = 'S3' }]", "3200ms", "88534ms"),
    ] {
        let (said, _) = cluster(interval, &format!("profile = 'chaos'\n{keys}")).command("cluster @c.toml --quiet");
        let said = Vec::from_iter(said.split_whitespace()).join(" ");
        assert!(said.contains(&format!("faults.pace is \"{pace}\", and `for` is {duration}")), "{keys}: {said}");
    }
}

#[test]
fn the_printed_command_has_the_shortened_length() {
    let keys = "profile = 'chaos'\nexpect.facts = ['elections = 999']";
    let measured = cluster(20, keys).json("run @c.toml");
    assert!(measured["reproduce"].as_str().unwrap().contains("faults.pace=3200ms for 43s"), "{measured}");

    let fixed = cluster(20, &format!("{keys}\nfaults.pace = '3200ms for 43s'")).json("run @c.toml");
    assert_eq!(fixed["digest"], measured["digest"]);
}
