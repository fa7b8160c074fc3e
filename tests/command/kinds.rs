//! Each command and flag works for each kind of input, or says why it cannot.
//!
//! The kinds are a scenario of *guests* (built-in Raft nodes), a cluster of server programs, and a single test program.
//! A new `Folder` has one of each: `guests.toml`, `servers.toml` and `server.wasm`. Each seed of each fails.
//!
//! In a command line and its output, `@` stands for the test's temporary folder. The exit code is 0 for a pass, 1 for a
//! failure, 2 for wrong input, and 3 if there is no result.

use raftbox_scenario::Faults;
use raftbox_test_support::command::command;
use raftbox_test_support::folder::Folder;

/// An exit code, and a part of the output. A text such as `hunt.xml:<failure` instead means that this file contains the
/// part after the colon.
type Expected = (u8, &'static str);

const NO_SCENARIO: Expected = (2, "run a program with `raftbox test`");
const NO_CLUSTER: Expected = (2, "`raftbox test` take scenarios");
const ALONE: Expected = (2, "a test runs alone until it ends");
/// A test has no run file, so the command that should write it has failed.
const NO_FILE: Expected = (2, "there is no such file");

/// Returns a row in which guests and servers have the same result, and the test has its own.
const fn of_clusters(expected: Expected, of_test: Expected) -> [Expected; 3] {
    [expected, expected, of_test]
}

/// Commands, with their results for Raft guests, servers, and a test. `INPUT` stands for the file of that kind. The
/// commands run in order, and later ones read the files of earlier ones.
const TABLE: &[(&str, [Expected; 3])] = &[
    ("run INPUT --seed 1 --out @1.run", [(1, "✗ liveness"), (1, "panic: planted"), NO_SCENARIO]),
    ("run INPUT --seed 2 --out @2.run --for 2s", of_clusters((1, "for 2s"), NO_SCENARIO)),
    ("run INPUT --nodes 2", of_clusters((1, ": 2 nodes"), NO_SCENARIO)),
    ("run INPUT --without crash --events", of_clusters((1, "--without crash"), NO_SCENARIO)),
    ("run INPUT --set heartbeat=10ms", [(1, "--set heartbeat=10ms"), (2, "programs have no setting"), NO_SCENARIO]),
    ("run INPUT --history @run.edn", [(1, "run.edn:"), (1, "run.edn:invoke"), NO_SCENARIO]),
    ("run INPUT --format json", of_clusters((1, "\"digest\""), NO_SCENARIO)),
    ("hunt INPUT --seeds 0..3 --nodes 2 --for 2s --without crash", of_clusters((1, "3 of 3 seeds"), NO_SCENARIO)),
    ("hunt INPUT --seeds 0..3 --format json", of_clusters((1, "\"causes\":[{"), NO_SCENARIO)),
    ("hunt INPUT --seeds 0..3 --junit @hunt.xml", of_clusters((1, "hunt.xml:<failure"), NO_SCENARIO)),
    ("hunt INPUT --seeds 0..3 --ledger @a.jsonl", of_clusters((1, "a.jsonl:\"seed\":2"), NO_SCENARIO)),
    ("hunt INPUT --seeds 0..3 --history @hunt.edn", [(1, "hunt.edn:"), (1, "hunt.edn:invoke"), NO_SCENARIO]),
    ("hunt INPUT --seeds 0..1 --shrink", of_clusters((1, "# It violates"), NO_SCENARIO)),
    ("hunt INPUT --pack @cluster.pack", of_clusters((0, "raftbox test @cluster.pack"), NO_SCENARIO)),
    ("hunt @cluster.pack --seeds 0..3 --twice", of_clusters((1, "3 of 3 seeds"), NO_FILE)),
    ("cluster INPUT --nodes 2 --for 2s", [NO_CLUSTER, (1, "2 nodes"), NO_SCENARIO]),
    ("shrink @1.run", of_clusters((1, " 1 node"), NO_FILE)),
    ("replay @1.run", of_clusters((1, "✓ as recorded"), NO_FILE)),
    ("replay @1.run --current", of_clusters((1, "every event is the same"), NO_FILE)),
    ("diff @1.run @1.run", of_clusters((0, "same"), NO_FILE)),
    ("diff @1.run @2.run", of_clusters((1, "different plans"), NO_FILE)),
    ("check @1.run", [(3, "no operation succeeded"), (0, "linearizable"), NO_FILE]),
    ("test INPUT --seeds 0..3 --format json", [(1, "\"causes\":[{"), (1, "\"causes\":[{"), (1, "\"causes\":[{")]),
    (
        "test INPUT --seeds 0..3 --junit @test.xml",
        [(1, "test.xml:<failure"), (1, "test.xml:<failure"), (1, "test.xml:<failure")],
    ),
    (
        "test INPUT --seeds 0..3 --ledger @a.jsonl",
        [(1, "a.jsonl:\"seed\":2"), (1, "a.jsonl:\"seed\":2"), (1, "a.jsonl:\"seed\":2")],
    ),
    ("test INPUT --seeds 1 --shrink", [(1, "It violates liveness"), (2, "--shrink <TOML>"), (1, "--interrupt none")]),
    (
        "test INPUT --pack @test.pack",
        [(0, "raftbox test @test.pack"), (0, "raftbox test @test.pack"), (0, "raftbox test @test.pack")],
    ),
    ("test @test.pack --seeds 0..3", [(1, "3 of 3 seeds"), (1, "3 of 3 seeds"), (1, "3 of 3 seeds")]),
    ("test INPUT --for 1s", [(1, "100 of 100 seeds"), (1, "20 of 20 seeds"), ALONE]),
    ("test INPUT --nodes 2", [(1, "100 of 100 seeds"), (1, "20 of 20 seeds"), ALONE]),
    ("test INPUT --without crash", [(1, "100 of 100 seeds"), (1, "20 of 20 seeds"), ALONE]),
    ("test INPUT --history @test.edn", [(1, "100 of 100 seeds"), (1, "20 of 20 seeds"), ALONE]),
    ("test INPUT --out @test.run", [(1, "100 of 100 seeds"), (1, "20 of 20 seeds"), ALONE]),
    ("merge @a.jsonl", [(1, "3 of 3 seeds"); 3]),
];

/// `serve` is not in the table, because it does not end: `page::programs` in `tests/system` opens both kinds of
/// clusters.
#[test]
fn each_command_works_for_each_kind_or_says_why_not() {
    let mut wrong = Vec::new();
    for (kind, input) in ["@guests.toml", "@servers.toml", "@server.wasm"].into_iter().enumerate() {
        let folder = Folder::new();
        for (line, expected) in TABLE {
            let (line, (code, text)) = (line.replace("INPUT", input), expected[kind]);
            let (said, actual) = folder.command(&line);
            let is_there = match text.split_once(':').filter(|(file, _)| line.ends_with(&format!("@{file}"))) {
                Some((file, text)) => actual == code && folder.read(file).contains(text),
                None => said.contains(text),
            };
            if actual != code || !is_there {
                wrong.push(format!("{line} ({input}): expected {code} and {text:?}, but got {actual} and\n{said}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_seed_has_one_digest_and_one_failure_everywhere() {
    let folder = Folder::new();
    for (input, searches) in [("@guests.toml", &["hunt"][..]), ("@servers.toml", &["hunt", "cluster"])] {
        let (said, _) = folder.command(&format!("run {input} --seed 3 --format json"));
        let run: serde_json::Value = serde_json::from_str(&said).unwrap();
        for (search, flags) in
            searches.iter().flat_map(|tool| ["3..4", "3..4 --quiet", "2..5"].map(|flags| (tool, flags)))
        {
            folder.write("a.jsonl", "");
            folder.command(&format!("{search} {input} --ledger @a.jsonl --seeds {flags}"));
            let ledger = folder.read("a.jsonl");
            let line = ledger.lines().find(|line| line.contains("\"seed\":3,")).unwrap();
            let line: serde_json::Value = serde_json::from_str(line).unwrap();
            assert_eq!(line["digest"], run["digest"], "{search} {input} {flags}");
            let (stored, printed) = (&line["broken"][0], &run["failures"][0]);
            assert_eq!((&stored["property"], &stored["event"]), (&printed["property"], &printed["event"]));
        }
    }
}

#[test]
fn check_reads_a_coloured_store_and_names_knossos_only_if_that_would_differ() {
    let folder = Folder::new();
    std::fs::create_dir_all(folder.path("store/latest")).unwrap();
    assert_eq!(folder.command("check @store").1, 2);
    // Each row has the answers of two reads after a write of 3. Knossos, a checker of Jepsen, accepts any read of
    // `nil`, so it would pass the second row.
    for (values, code, differs) in [(["3", "3"], 0, false), (["nil", "3"], 1, true), (["nil", "4"], 1, false)] {
        let reads = values.map(|value| format!("1\t:invoke\t:read\tnil\n1\t:ok\t:read\t\x1b[32m{value}\x1b[0m\n"));
        folder
            .write("store/latest/history.txt", format!("0\t:invoke\t:write\t3\n0\t:ok\t:write\t3\n{}", reads.concat()));
        let (said, actual) = folder.command("check @store");
        assert_eq!((actual, said.contains("Knossos")), (code, differs), "{said}");
    }
}

#[test]
fn each_kind_can_be_switched_off() {
    // A fault that happens although it is off fails an internal check, and the search has no result.
    let keys = Faults::KINDS.iter().copied().chain(["crash,members,replace"]);
    for (key, search) in keys.flat_map(|key| ["chaos --for 10s", "deep --for 5s"].map(|search| (key, search))) {
        let line = format!("hunt {search} --seeds 0..3 --quiet --without {key}");
        let (said, code) = command(&Vec::from_iter(line.split(' ')));
        assert!(code != 1 && !said.contains("bug in raftbox"), "{line}: {said}");
    }
}
