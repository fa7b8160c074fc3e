//! Checks that the prepared experiments in `host/teaching/experiments` show the effects that they claim, and that real
//! servers can be measured too.
//!
//! A *series* has the measurements of all seeds with one setting; `--compare` gives one for each value. `leaderless_us`
//! is the time without a leader, and `down_at_end` counts the seeds that end in an outage. `figure-16.toml` repeats
//! section 9.3 of the Raft paper: the leader of five servers crashes, heartbeats come every 75 ms, and election
//! timeouts are at least 150 ms.

#![allow(clippy::float_arithmetic, reason = "these numbers reach no run")]

use crate::tools::{needs_go, on_cluster};
use raftbox_test_support::command::command;
use raftbox_test_support::in_checkout;
use serde_json::Value;
use std::fs;

/// Measures a scenario of the experiments, and returns its series.
fn measure(file: &str, flags: &str) -> Vec<Value> {
    let path = in_checkout("host/teaching/experiments").join(file);
    let mut words = vec!["hunt", path.to_str().unwrap(), "--measure", "--format=json"];
    words.extend(flags.split(' '));
    series_in(&command(&words).0)
}

fn series_in(output: &str) -> Vec<Value> {
    let line = output.lines().find(|line| line.starts_with("{\"measured\"")).unwrap_or_else(|| panic!("{output}"));
    serde_json::from_value(serde_json::from_str::<Value>(line).unwrap()["measured"].take()).unwrap()
}

fn median(series: &Value, quantity: &str) -> f64 {
    series["statistics"][quantity]["median"]["value"].as_f64().unwrap()
}

fn mean(series: &Value, quantity: &str) -> f64 {
    series["statistics"][quantity]["mean"].as_f64().unwrap()
}

#[test]
fn figure_16_has_the_setup_of_the_paper() {
    let scenario = fs::read_to_string(in_checkout("host/teaching/experiments/figure-16.toml")).unwrap();
    // Add steps that expect logs of 11, 10, 9 and 8 entries on S2 to S5.
    let lengths =
        (2..=5).map(|node| format!("{{ then = '0s', do = 'expect', that = 'log of S{node} = {}' }},", 13 - node));
    let checked = scenario.replacen("\n]\n", &format!("\n{}\n]\n", String::from_iter(lengths)), 1);
    let (said, code) = on_cluster(&checked, "hunt c.toml --seeds=0..20");
    assert_eq!(code, 0, "{said}");

    // With a fixed delay and hardly any randomness, only the moment of the crash varies. It falls between two
    // heartbeats, so a successful first election ends 75 to 155 ms later. Each third of that range must have its share
    // of the seeds.
    let series = &measure("figure-16.toml", "--seeds=0..100 --set=election_max=155ms --set=network.latency=1us")[0];
    let times = series["runs"].as_array().unwrap().iter().map(|run| run["leaderless_us"].as_u64().unwrap());
    let first_wins = Vec::from_iter(times.filter(|time| *time < 160_000));
    assert!(first_wins.iter().all(|time| *time >= 75_000), "{first_wins:?}");
    for third in [75_000..102_000, 102_000..129_000, 129_000..160_000] {
        assert!(
            first_wins.iter().filter(|time| third.contains(*time)).count() > first_wins.len() / 6,
            "{first_wins:?}"
        );
    }
}

#[test]
fn a_little_randomness_helps_and_more_of_it_costs_time() {
    let series = measure("figure-16.toml", "--seeds=0..60 --compare=election_max=155ms,200ms,300ms");
    let [narrow, enough, wide] = [0, 1, 2].map(|index| median(&series[index], "leaderless_us"));
    assert!(narrow > 3.0 * wide && enough < wide, "{narrow} {enough} {wide}");

    let equal = &measure("figure-16.toml", "--seeds=0..3 --for=11s --set=election_max=150ms")[0];
    assert!(equal["down_at_end"] == 3 && median(equal, "leaderless_us") > 10e6, "{equal}");
}

#[test]
fn the_shortest_timeouts_depose_new_leaders() {
    let short = |timeouts: &str| measure("figure-16.toml", &format!("--seeds=0..60 --for=1500ms {timeouts}")).remove(0);
    let shortest = short("--set=election_min=12ms --set=election_max=24ms --set=heartbeat=6ms");
    let longer = short("--set=election_min=25ms --set=election_max=50ms --set=heartbeat=12500us");
    assert!(mean(&shortest, "leaderless_us") > mean(&longer, "leaderless_us"));
    assert!(mean(&shortest, "elections") > mean(&longer, "elections"));
}

#[test]
fn the_delay_explains_the_gap_to_the_paper_and_the_logs_do_not() {
    let outage = |file: &str, flags: &str| {
        let series = measure(file, &format!("--seeds=0..80 --for=4s --set=election_max=155ms{flags}"));
        median(&series[0], "leaderless_us")
    };
    let usual = outage("figure-16.toml", "");
    assert!(outage("equal-logs.toml", "") > usual);
    for quicker in [" --set=network.latency=2ms..4ms", " --set=network.latency=100us..200us --set=disk.sync=5ms..25ms"]
    {
        assert!(outage("figure-16.toml", quicker) < usual / 2.0, "{quicker}");
    }
}

#[test]
fn only_three_servers_fail_after_two_crashes() {
    let series = measure("two-crashes.toml", "--seeds=0..10 --compare=nodes=3,5,7");
    assert_eq!([0, 1, 2].map(|index| series[index]["down_at_end"].as_u64()), [10, 0, 0].map(Some));
    assert!(series.is_sorted_by(|few, more| median(few, "messages") < median(more, "messages")));
    assert!(median(&series[2], "latency_us") < 1.1 * median(&series[0], "latency_us"));
}

#[test]
fn pre_vote_keeps_the_leader_of_a_flapping_link() {
    let series = measure("flapping-link.toml", "--seeds=0..10 --compare=pre_vote=false,true");
    assert!(median(&series[0], "elections") > 1.0 && median(&series[0], "leaderless_us") > 0.0);
    assert_eq!(["elections", "terms", "leaderless_us"].map(|quantity| mean(&series[1], quantity)), [1.0, 1.0, 0.0]);
}

#[test]
fn each_prediction_has_the_answer_of_its_runs() {
    let outage =
        |flags: &str| median(&measure("figure-16.toml", &format!("--seeds=0..60 {flags}"))[0], "leaderless_us");

    let usual_messages = outage("--set=election_max=200ms");
    let slow_messages = outage("--set=election_max=200ms --set=network.latency=20ms..40ms --for=6s");
    assert!(slow_messages > 2.0 * usual_messages, "{slow_messages} {usual_messages}");

    let best_curve = outage("--for=1500ms --set=election_min=25ms --set=election_max=50ms --set=heartbeat=12500us");
    let shortest_timeouts = "--for=1500ms --set=election_min=12ms --set=election_max=24ms --set=heartbeat=6ms";
    let quick_messages = outage(&format!("{shortest_timeouts} --set=network.latency=500us..1ms"));
    assert!(quick_messages < best_curve / 2.0, "{quick_messages} {best_curve}");

    let four_servers = &measure("two-crashes.toml", "--seeds=0..10 --compare=nodes=4,5")[0];
    assert_eq!(four_servers["down_at_end"], 10);

    let long_timeouts = "--seeds=0..10 --set=pre_vote=false --set=election_min=600ms --set=election_max=900ms";
    assert_eq!(mean(&measure("flapping-link.toml", long_timeouts)[0], "elections"), 1.0);
}

#[test]
fn real_servers_are_down_only_if_their_leader_crashes() {
    needs_go();
    let source = in_checkout("tests/programs/around");
    let cluster = format!(
        "nodes = 3\nfor = '3s'\nprogram = {{ go = {source:?}, args = ['-id={{node}}', '-mode=right'] }}
        client = {{ protocol = 'http', port = 7000, timeout = '400ms' }}
        [variant.one]\nstep = [{{ at = '1500ms', do = 'crash', node = 'leader' }}]
        [variant.all]\nstep = [{{ at = '1500ms', do = 'crash', node = 'leader' }}, {{ then = '0s', do = 'crash', node = 'follower' }}]"
    );
    let (said, _) =
        on_cluster(&cluster, "cluster c.toml --seeds=0..2 --jobs=1 --compare=variant=,one,all --format=json");
    let [calm, one, all] = &series_in(&said)[..] else { panic!("{said}") };

    assert_eq!([mean(calm, "leaderless_us"), mean(calm, "elections")], [0.0, 1.0]);
    assert!(median(one, "elections") >= 2.0, "{one}");
    assert!(median(one, "leaderless_us") > 0.0 && median(one, "write_gap_us") > median(one, "leaderless_us"));
    assert!(median(calm, "latency_us") > 0.0 && median(calm, "messages") > 0.0, "{calm}");
    assert_eq!([calm, one, all].map(|series| series["down_at_end"].as_u64()), [0, 0, 2].map(Some));
    assert_eq!(median(all, "leaderless_us"), 1.5e6);
}
