//! Tests the measurements of a search over seeds, such as the time without a leader: `--measure`, `--compare`, their
//! files, and `merge`.
//!
//! `--compare nodes=3,5` runs the seeds once for each value, which gives one *series* each. A *ledger* is a file with
//! the result of each seed. A *shard* is a part of the seeds, and `raftbox merge` joins the ledgers of shards.
//!
//! In a command line and its output, `@` stands for the test's temporary folder. The exit code is 0 for a pass, 1 for a
//! failure, 2 for wrong input, and 3 if there is no result.

use raftbox_test_support::command::{brief_streams, environment};
use raftbox_test_support::folder::Folder;
use serde_json::{Value, json};

/// Each message takes 1 ms, and each sync 0.5 ms. So an election takes 3 ms, and a write 4.5 ms.
/// A timer runs out 1 µs after the step `timeout`.
const SCRIPTED: &str = r#"
profile = "scripted"
nodes = 3
for = "2s"
step = [
  { at = "100ms", do = "timeout", node = "S1" },
  { at = "200ms", do = "request", client = "C1", ask = "get", key = "x", node = "S1" },
  { at = "300ms", do = "request", client = "C1", ask = "put", key = "x", value = "1", node = "S1" },
  { at = "1s", do = "crash", node = "S1" },
]

[variant.recovers]
step = [
  { at = "1500ms", do = "timeout", node = "S2" },
  { at = "1700ms", do = "request", client = "C1", ask = "put", key = "x", value = "2", node = "S2" },
]
"#;

const FAILOVER: &str = "for = '1500ms'\nclients.count = 1\nstep = [{ at = '700ms', do = 'crash', node = 'leader' }]";

fn folder() -> Folder {
    let folder = Folder::new();
    folder.write("scripted.toml", SCRIPTED);
    folder.write("failover.toml", FAILOVER);
    folder
}

/// Returns the series that a command has measured.
fn measured(folder: &Folder, line: &str) -> Value {
    folder.json(line)["measured"].take()
}

/// Runs a command without `--verbose`. Returns its output with its errors, and its exit code.
fn brief(folder: &Folder, line: &str) -> (String, u8) {
    let words = Vec::from_iter(line.split(' ').map(|word| word.replace('@', &folder.path(""))));
    let (out, err, code) = brief_streams(&environment(), &Vec::from_iter(words.iter().map(String::as_str)));
    ((out + &err).replace(&folder.path(""), "@"), code)
}

#[test]
fn the_numbers_are_those_that_the_steps_imply() {
    // The empty value after the comma is the scenario without a variant. In `recovers`, no leader exists from the crash
    // at 1 s until S2 wins at 1.503001 s, and the two writes are 1.4 s apart.
    let series = measured(&folder(), "hunt @scripted.toml --seeds 0 --compare variant=recovers,");
    let [recovers, stays_down] = [0, 1].map(|index| &series[index]["runs"][0]);
    for (name, expected) in
        [("leaderless_us", 503_001), ("write_gap_us", 1_400_000), ("latency_us", 4_500), ("elections", 2), ("terms", 2)]
    {
        assert_eq!(recovers[name], expected, "{name}");
    }
    assert_eq!(recovers["never_recovered"], false);

    // In the plain scenario, no leader exists until the measured time ends at 2 s. The simulator then repairs all
    // faults, and a leader is elected.
    assert_eq!((&stays_down["leaderless_us"], &stays_down["down_at_end"]), (&json!(1_000_000), &json!(true)));
    assert_eq!(stays_down["never_recovered"], false);
    assert_eq!(series[1]["statistics"]["leaderless_us"]["worst"]["open"], true);
}

#[test]
fn a_healthy_cluster_has_no_outage_and_its_messages_grow_with_its_size() {
    let folder = folder();
    let series = measured(&folder, "hunt calm --for 1s --seeds 0..4 --compare nodes=3,5");
    let statistic = |index: usize, name: &str| series[index]["statistics"][name]["worst"]["value"].as_f64().unwrap();
    for index in [0, 1] {
        assert_eq!(series[index]["never_recovered"], 0);
        assert_eq!([statistic(index, "leaderless_us"), statistic(index, "elections")], [0.0, 1.0]);
    }
    // Each follower gets the entry, and answers.
    assert!(statistic(0, "messages") > 4.0 && statistic(1, "messages") > 8.0, "{series}");

    let (said, code) = brief(&folder, "hunt calm --for 1s --seeds 0..2");
    assert!(code == 0 && !said.contains("without a leader"), "{said}");
    let (said, _) = brief(&folder, "hunt @scripted.toml:recovers --seeds 0..2");
    assert!(said.contains("simulated time without a leader: median 503 ms, worst 503 ms"), "{said}");
}

#[test]
fn the_printed_commands_repeat_the_median_and_the_worst_run() {
    let folder = folder();
    let line = "hunt @failover.toml --seeds 0..5 --compare network.latency=1ms,2ms..9ms";
    let (said, code) = brief(&folder, line);
    assert!(code == 0 && said.contains("All times are simulated."), "{said}");

    for kind in ["median", "worst"] {
        let run = &measured(&folder, line)[1]["statistics"]["leaderless_us"][kind];
        let command = run["command"].as_str().unwrap();
        assert!(said.contains(command) && command.ends_with("--set network.latency=2ms..9ms"), "{said}");

        let alone = command.replace("raftbox run", "hunt") + " --measure";
        assert_eq!(measured(&folder, &alone)[0]["runs"][0]["leaderless_us"], run["value"]);
    }
}

#[test]
fn shards_threads_and_a_ledger_give_the_same_files() {
    let folder = folder();
    let hunt = "hunt @failover.toml --seeds 0..4 --compare nodes=5,3";
    let files = |line: &str| {
        let (said, code) = folder.command(&format!("{line} --data @a.csv --plot @a.svg"));
        assert_eq!(code, 0, "{said}");
        [folder.read("a.csv"), folder.read("a.svg")]
    };
    let whole = files(&format!("{hunt} --jobs 1"));
    // The table has a heading, and 4 seeds for each of the 2 values.
    assert_eq!(whole[0].lines().count(), 9);
    assert!(whole[0].lines().nth(1).unwrap().starts_with("\"nodes=5\",0,") && whole[1].contains("nodes=3: 4 runs"));

    for shard in [1, 2] {
        folder.command(&format!("{hunt} --shard {shard}/2 --ledger @{shard}.jsonl"));
    }
    assert_eq!(files("merge @2.jsonl @1.jsonl"), whole);
    // The ledger has half of the seeds, which do not run again.
    assert_eq!(files(&format!("{hunt} --ledger @1.jsonl --twice --jobs 2")), whole);
    assert_eq!(files(&format!("{hunt} --ledger @2.jsonl")), whole);
}

#[test]
fn a_merge_notices_a_value_that_no_ledger_has() {
    let folder = folder();
    folder.command("hunt @failover.toml --seeds 0..2 --compare nodes=3,5 --ledger @a.jsonl");
    assert_eq!(folder.command("merge @a.jsonl").1, 0);

    // A kill before the first result of the second value leaves only the lines of the first one.
    let whole = folder.read("a.jsonl");
    let first_value = whole.split_inclusive('\n').take_while(|line| !line.contains("[1,\"nodes=5\"]"));
    folder.write("a.jsonl", String::from_iter(first_value));
    let (said, code) = folder.command("merge @a.jsonl");
    assert!(code == 3 && said.contains("with nodes=5 lack seeds") && !said.contains("same flags"), "{said}");
}

#[test]
fn each_shard_has_its_own_files_and_an_edited_table_stays() {
    let folder = folder();
    let hunt = "hunt @failover.toml --seeds 0..4 --shard 2/2 --data @{shard}.csv --plot @{shard}.svg";
    for _ in 0..2 {
        assert_eq!(folder.command(hunt).1, 0);
    }
    assert!(folder.read("2.svg").contains("2 runs"));

    let edited = folder.read("2.csv").replace('\n', ",remark\n");
    folder.write("2.csv", &edited);
    assert_eq!((folder.command(hunt).1, folder.read("2.csv")), (2, edited));
}

#[test]
fn a_missing_number_is_reported() {
    let folder = folder();
    folder.server(&[""]);
    let (said, _) = brief(&folder, "cluster @servers.toml --seeds 0..2 --measure");
    assert!(said.contains("2 of 2 runs lack leaderless and elections: the nodes report no roles"), "{said}");

    folder.command("hunt @failover.toml --seeds 0..2 --ledger @a.jsonl");
    folder.write("a.jsonl", folder.read("a.jsonl").replacen("\"measured\"", "\"unknown\"", 1));
    let (said, _) = brief(&folder, "merge @a.jsonl --measure");
    assert!(said.contains("1 of 2 seeds are not measured"), "{said}");
}

#[test]
fn equal_timeouts_run_with_a_remark() {
    let (said, code) = brief(&folder(), "hunt @failover.toml --seeds 0..2 --set election_max=150ms --measure");
    assert!(code <= 1 && said.contains("all election timeouts are 150ms"), "{said}");
    assert!(said.contains("of 2 runs had no leader at the end of the measured time"), "{said}");
}

#[test]
fn only_a_cluster_that_stays_down_has_never_recovered() {
    let folder = folder();
    let scenario = "for = '1s'\nnodes = 3\nnetwork.latency = '400ms'";
    folder.write("endless.toml", scenario);
    assert_eq!(measured(&folder, "hunt @endless.toml --seeds 0..2 --measure")[0]["never_recovered"], 2);

    let recovers = &measured(&folder, "hunt @failover.toml --seeds 0 --measure")[0]["runs"][0];
    assert!(recovers["never_recovered"] == false && recovers["recovery_us"].as_u64() > Some(0), "{recovers}");
}

#[test]
fn an_outage_that_outlasts_its_repair_has_a_lower_bound() {
    let folder = folder();
    let crashes = ["S1", "S2", "S3"].map(|node| format!("{{ at = '1s', do = 'crash', node = '{node}' }},")).concat();
    let steps = format!("step = [{crashes} {{ at = '2s', do = 'restart', node = 'S3' }}]");
    folder.write("down.toml", format!("nodes = 3\nfor = '6s'\nsettle = '0s'\n{steps}"));

    let worst = &measured(&folder, "hunt @down.toml --seeds 0..2 --measure")[0]["statistics"]["recovery_us"]["worst"];
    assert!(worst["open"] == true && worst["value"].as_u64() > Some(3_000_000), "{worst}");
}

#[test]
fn the_account_of_endless_elections_has_no_spare_nodes() {
    let folder = folder();
    let scenario = "for = '1s'\nnodes = 4\nvoters = 3\nnetwork.latency = '5ms'\nnode.election_max = '150ms'";
    folder.write("spare.toml", scenario);

    let (said, code) = brief(&folder, "run @spare.toml");
    let last_states = said.lines().filter(|line| line.contains(" · S"));
    let mut nodes = Vec::from_iter(last_states.filter_map(|line| line.split(' ').find(|word| word.starts_with('S'))));
    nodes.sort_unstable();
    assert_eq!((code, nodes), (1, vec!["S1", "S2", "S3"]), "{said}");
}

#[test]
fn a_wrong_request_is_refused_before_any_seed() {
    let folder = folder();
    folder.write("mine.csv", "name,grade\n");
    for (flags, reason) in [
        ("calm --compare nodes=3", "2 to 12 values"),
        ("calm --compare nodes=3,3", "twice"),
        ("calm --compare nodes=3,x", "whole number"),
        ("calm --compare nodes=3,5 --nodes 3", "another flag sets nodes"),
        ("calm --compare election_max=200ms,100ms", "at least election_min"),
        ("calm --compare network.los=0,1/2", "loss"),
        ("calm --compare nodes=3,5 --html @a.html", "cannot be used with"),
        ("calm --measure=speed", "expected one of leaderless"),
        ("calm --data @a.txt", ".csv or .json"),
        ("calm --data @mine.csv", "this file exists"),
        ("deep --measure", "is a walk"),
    ] {
        let (said, code) = brief(&folder, &format!("hunt {flags}"));
        assert!(code == 2 && said.contains(reason) && !said.contains("testing"), "{flags}: {said}");
    }
}
