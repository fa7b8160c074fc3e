//! Tests `--cover`, which reports the code that ran, for servers, tests and guests. A *guest* is a Raft node that is
//! written for raftbox's interface. For Go, the result is compared with Go's own coverage.
//!
//! Most expected names and line numbers are those of the programs in `tests/programs/covered`.

use crate::tools::{command_in, folder_with, needs_go, output};
use raftbox_test_support::in_checkout;
use serde_json::Value;
use std::fs;
use std::path::Path;
use std::process::Command;

const GO_SOURCE: &str = "tests/programs/covered/go";

/// Returns the line of JSON about coverage.
fn covered(said: &str) -> Value {
    let line = said.lines().find(|line| line.contains("\"lines_ran\"")).unwrap_or_else(|| panic!("{said}"));
    serde_json::from_str(line).unwrap()
}

fn never_ran(said: &str) -> Vec<String> {
    let covered = covered(said);
    let functions = covered["never_ran"].as_array().unwrap();
    functions.iter().map(|function| function["function"].as_str().unwrap().to_owned()).collect()
}

/// Returns the functions of a profile as `go tool cover` lists them, each with whether it ran.
fn functions_by_go(profile: &Path) -> Vec<(String, bool)> {
    let mut tool = Command::new("go");
    let (said, code) = output(tool.args(["tool", "cover", "-func"]).arg(profile).current_dir(in_checkout(GO_SOURCE)));
    assert_eq!(code, 0, "{said}");

    let rows = said.lines().filter(|line| !line.starts_with("total:"));
    let cells = rows.map(|row| Vec::from_iter(row.split_whitespace()));
    cells.map(|cells| (cells[1].to_owned(), cells[2] != "0.0%")).collect()
}

#[test]
fn a_go_test_runs_the_same_functions_as_in_go() {
    needs_go();
    let folder = tempfile::tempdir().unwrap();
    let [ours, theirs] = ["ours.txt", "theirs.txt"].map(|name| folder.path().join(name));

    let mut plain = Command::new("go");
    let (said, code) = output(plain.args(["test", "-coverprofile"]).arg(&theirs).current_dir(in_checkout(GO_SOURCE)));
    assert_eq!(code, 0, "{said}");
    let (said, code) =
        command_in(in_checkout(GO_SOURCE), &format!("go test --seeds=0..3 -coverprofile={}", ours.display()));
    assert!(code == 0 && said.contains("6 of 13 functions ran"), "{said}");
    assert!(said.contains("never ran: Log.Truncate (log.go:26)") && said.contains("Unused (log.go:48)"), "{said}");

    assert_eq!(functions_by_go(&ours), functions_by_go(&theirs));
}

#[test]
fn a_tracefile_of_a_go_test_has_only_the_users_sources() {
    needs_go();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("a.info");
    let (said, code) = command_in(in_checkout(GO_SOURCE), &format!("go test --cover={}", file.display()));
    assert_eq!(code, 0, "{said}");

    let lcov = fs::read_to_string(file).unwrap();
    let names = lcov.lines().filter_map(|line| Path::new(line.strip_prefix("SF:")?).file_name());
    assert_eq!(Vec::from_iter(names), ["log.go", "main.go"]);
}

#[test]
fn the_lines_of_servers_are_summed_over_machines_boots_and_seeds() {
    needs_go();
    let file = |steps: &str| {
        format!(
            "nodes = 2\nfor = '1s'\nprogram = {{ go = {:?}, args = ['{{node}}'] }}\n{steps}",
            in_checkout(GO_SOURCE)
        )
    };
    let restart = "step = [{ at = '500ms', do = 'kill', node = 'S1' }, { then = '1ms', do = 'restart', node = 'S1' }]";
    let folder = folder_with(&[("calm.toml", &file("")), ("restart.toml", &file(restart))]);

    let (said, code) = command_in(&folder, "cluster calm.toml --seeds=0..3 --format=json --cover=a.info");
    assert_eq!(code, 0, "{said}");
    let expected = ["Log.Append", "Log.Truncate", "terms.Swap", "Unused", "afterRestart", "restoreSnapshot"];
    assert_eq!(never_ran(&said), expected);
    // `Unused` has no code in the module, but `afterRestart` has.
    assert_eq!([3, 4].map(|index| covered(&said)["never_ran"][index]["has_code"].clone()), [false, true]);

    let (said, code) = command_in(&folder, "cluster restart.toml --seeds=0..3 --cover=a.info");
    assert!(code == 0 && said.contains("restoreSnapshot may need a snapshot"), "{said}");
    let lcov = fs::read_to_string(folder.path().join("a.info")).unwrap();
    assert!(lcov.contains("FNDA:1,afterRestart\n") && lcov.contains("FNDA:0,restoreSnapshot\n"), "{lcov}");
}

#[test]
fn a_line_that_only_a_later_seed_reaches_counts() {
    needs_go();
    let program = format!("program = {{ go = {:?}, args = ['{{mode}}'] }}", in_checkout(GO_SOURCE));
    let folder = folder_with(&[("c.toml", &format!("nodes = 1\nfor = '1s'\ndraw.mode = ['1', '2']\n{program}"))]);
    let reaches = |seeds: &str| {
        let (said, _) = command_in(&folder, &format!("cluster c.toml --seeds={seeds} --format=json --cover=a.out"));
        !never_ran(&said).contains(&"onSecondServer".to_owned())
    };

    let first_seed = (0..10).find(|seed| !reaches(&seed.to_string())).expect("some seed draws the first mode");
    assert!(reaches(&format!("{first_seed}..20")));
}

#[test]
fn a_rust_test_names_its_functions_and_no_derived_ones() {
    let folder = tempfile::tempdir().unwrap();
    let line = format!("cargo test --seeds=0..3 --format=json --cover={}", folder.path().join("a.lcov").display());
    let (said, code) = command_in(in_checkout("tests/programs/covered/rust"), &line);
    assert_eq!(code, 0, "{said}");
    assert_eq!(never_ran(&said), ["Log::truncate", "unused"]);
    assert_eq!(covered(&said)["functions"], 5);
}

#[test]
fn a_guest_keeps_its_results_and_a_new_function_never_runs() {
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(command_in(&folder, "new node").1, 0);
    let file = folder.path().join("node/src/raft.rs");
    let forgotten = "\n#[allow(dead_code)]\nfn forgotten() -> u32 {\n    1\n}\n";
    fs::write(&file, fs::read_to_string(&file).unwrap() + forgotten).unwrap();

    let search = "hunt chaos --guest=node --seeds=0..10 --format=json";
    let (said, code) = command_in(&folder, &format!("{search} --cover=a.info --ledger=with"));
    assert_eq!(code, 0, "{said}");

    // Only the page and `replay --node` ask a node to describe itself.
    assert_eq!(never_ran(&said), ["Node::inspect", "Node::describe", "Message::describe", "forgotten"]);

    // Coverage must change no run. A ledger is a file with the result of each seed, including a digest of its events.
    assert_eq!(command_in(&folder, &format!("{search} --ledger=without")).1, 0);
    let digests = |name: &str| {
        let ledger = fs::read_to_string(folder.path().join(name)).unwrap();
        let lines = ledger.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        let mut digests = Vec::from_iter(lines.filter_map(|line| Some(line["digest"].as_str()?.to_owned())));
        digests.sort();
        digests
    };
    assert_eq!(digests("with").len(), 10);
    assert_eq!(digests("with"), digests("without"));

    // A resumed search has the lines of the seeds that it skips. If its ledger lacks those, the seeds run again.
    let tracefile = |name: &str| fs::read_to_string(folder.path().join(name)).unwrap();
    for (ledger, seeds_run) in [("with", 0), ("without", 10)] {
        let (said, code) = command_in(&folder, &format!("{search} --cover={ledger}.info --ledger={ledger}"));
        assert!(code == 0 && said.contains(&format!("\"seeds\":{seeds_run},")), "{said}");
        assert_eq!(tracefile(&format!("{ledger}.info")), tracefile("a.info"), "{ledger}");
    }
}

#[test]
fn coverage_is_refused_without_sources_and_for_a_file_of_the_user() {
    let folder = folder_with(&[("notes.info", "my notes")]);
    for (flag, reason) in [("a.info", "needs your sources"), ("a.xml", "ends with .info"), ("notes.info", "notes.info")]
    {
        let (said, code) = command_in(&folder, &format!("hunt chaos --seeds=0..2 --cover={flag}"));
        assert!(code == 2 && said.contains(reason), "{said}");
    }
    assert_eq!(fs::read_to_string(folder.path().join("notes.info")).unwrap(), "my notes");
}
