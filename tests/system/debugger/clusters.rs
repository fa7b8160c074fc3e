//! Tests `raftbox debug` on clusters in Go and Rust. Its answers must agree with the lines that the servers print.
//!
//! `Project` is a copy of a program in `tests/programs/debugger`. Its methods name a line of that program by its
//! comment `// stop: NAME`, and `ask` runs `raftbox debug`. A *moment* is a point in the run, such as `failure` or
//! `@42`. A *visit* is one execution of a line. An *account* is the explanation that raftbox prints for a failure.

use super::{Project, items, line_of, value_text};
use crate::tools::{needs_go, output};
use raftbox_test_support::in_checkout;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

fn cluster(name: &str) -> Project {
    needs_go();
    Project::copy("cluster", "main.go", name)
}

/// Returns the words of the command in the last row of an account.
fn first_question(output: &str) -> Vec<&str> {
    let row = output.lines().find_map(|line| line.trim_start().strip_prefix("debug    raftbox debug "));
    row.unwrap_or_else(|| panic!("{output}")).split(' ').collect()
}

#[test]
fn the_account_leads_to_the_panic_and_from_there_to_the_sender() {
    let project = cluster("cluster-account");
    let said = project.fail(&["run", "cluster.toml", "--seed=3", "--out=saved.run"]);

    let state = project.ask(&first_question(&said));
    assert_eq!(line_of(&state["position"]), project.line("panic"), "{said}");

    let sender = project.ask(&["sender", "failure"]);
    assert_eq!(line_of(&sender["position"]), project.line("send"));
    assert_ne!(sender["position"]["node"], state["position"]["node"]);
    let sent_number = &project.ask(&["at", &format!("@{}", sender["position"]["moment"]), "number"])["values"][0];
    assert_eq!(value_text(sent_number), value_text(&project.ask(&["at", "failure", "state.last"])["values"][0]));

    let turn = project.ask(&["turn", "failure"]);
    let lines = Vec::from_iter(items(&turn["lines"]).iter().map(|line| line_of(&line["position"])));
    assert!(lines.contains(&project.line("add")) && !lines.contains(&project.line("send")), "{turn}");

    // The account of a run file names that file.
    let said = project.fail(&["replay", "saved.run"]);
    let question = first_question(&said);
    assert_eq!(question[..2], ["--run", "saved.run"]);
    assert_eq!(project.ask(&question)["position"], state["position"]);
}

#[test]
fn show_draws_the_account_that_was_printed() {
    let project = cluster("cluster-show");
    // Returns the inodes of the cache files that hold the account of seed 77.
    let memos = || {
        let files = fs::read_dir(Path::new(env!("CARGO_TARGET_TMPDIR")).join("raftbox")).unwrap();
        let files = files.map(|file| file.unwrap().path()).filter(|path| path.extension() == Some("memo".as_ref()));
        let is_account =
            |path: &PathBuf| String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).contains("--seed 77\"");
        Vec::from_iter(files.filter(is_account).map(|path| fs::metadata(path).unwrap().ino()))
    };
    project.fail(&["run", "cluster.toml", "--seed=77"]);

    // If `show` computed the account again, it would replace the cache file, and the inode would change.
    let before = memos();
    let (said, code) = output(project.command(&["show"]).env("BROWSER", "cat"));
    assert!(code == 0 && said.contains("too much"), "{said}");
    assert!(!before.is_empty() && memos() == before);
}

/// Returns the events of a seed that passes.
fn events(project: &Project, file: &str, seed: &str) -> String {
    let (said, code) = output(&mut project.command(&["run", file, seed, "--events"]));
    assert!(code == 0 && said.contains("crash"), "the run needs a crash: {said}");
    said
}

/// Returns the first value of each visit, with the name of its server.
fn visited_totals(visits: &[Value]) -> Vec<(String, String)> {
    let with_server =
        |visit: &Value| (visit["position"]["node"].as_str().unwrap().to_owned(), value_text(&visit["values"][0]));
    visits.iter().map(with_server).collect()
}

/// Returns each total that a server prints in some events, with the name of that server.
fn printed_totals(said: &str) -> Vec<(String, String)> {
    let mut totals = Vec::new();
    for (before, after) in said.lines().filter_map(|line| line.split_once("total ")) {
        let server = if before.contains("S1") { "S1" } else { "S2" };
        totals.push((server.to_owned(), after.chars().take_while(char::is_ascii_digit).collect()));
    }
    totals
}

/// The debugger replays the run for each question, and reports an error if any event differs. So each answer shows that
/// the question has not changed the run.
#[test]
fn random_questions_leave_runs_with_crashes_and_paused_loops_as_they_are() {
    let project = cluster("cluster-random");
    let calm = fs::read_to_string(in_checkout("tests/programs/debugger/cluster/cluster.toml")).unwrap();
    let with_loop = calm.replace("limit = 40, spin = false", "limit = 9999, spin = true");
    let crashes = "faults = { from = '100ms', crash = { every = '300ms', lasts = '50ms' } }";
    fs::write(project.folder.join("faults.toml"), format!("{with_loop}{crashes}\n")).unwrap();

    for seed_number in 0..2_u64 {
        let seed = format!("--seed={seed_number}");
        let ask = |question: &[&str]| project.ask(&[question, &["--cluster=faults.toml", &seed]].concat());

        let reports = ask(&["print", &project.place("report"), "state.total", "--last=9999"]);
        let visits = items(&reports["visits"]);
        let said = events(&project, "faults.toml", &seed);
        assert!(said.contains("rounds "), "the run needs a loop: {said}");
        assert_eq!(visited_totals(visits), printed_totals(&said));

        let last_moment = visits.last().unwrap()["position"]["moment"].as_u64().unwrap();
        for round in 0..5_u64 {
            let random = raftbox_abi::hash(&(seed_number * 100 + round).to_le_bytes());
            let moment = 1 + random % last_moment;
            assert_eq!(ask(&["at", &format!("@{moment}")])["position"]["moment"], moment);
            assert!(!items(&ask(&["turn", &format!("@{moment}")])["lines"]).is_empty());

            let visit = &visits[usize::try_from(random % visits.len() as u64).unwrap()];
            let history = ask(&["why", &format!("@{}", visit["position"]["moment"]), "state.total"]);
            assert_eq!(history["changes"][0]["value"]["value"], visit["values"][0]["value"]);
            assert_eq!(line_of(&history["changes"][0]["writer"]), project.line("add"));
        }
    }

    // The control: the unoptimised build pauses its loop at other times, and the comparison notices that.
    let (said, _) = project.ask_for_text(&["at", "@1", "--cluster=faults.toml", "--seed=0"]);
    assert!(said.contains("the unoptimised build gives another run"), "{said}");
}

/// raftbox switches Rust threads at calls of locks and after a number of atomic operations, and the optimiser changes
/// both. So the unoptimised build for the debugger must follow the switches that the usual build has recorded.
#[test]
fn the_unoptimised_build_of_rust_switches_its_threads_as_the_usual_one_does() {
    let project = Project::copy("threads", "src/main.rs", "threads");
    let mut first_totals = BTreeSet::new();
    for seed in ["--seed=1", "--seed=2", "--seed=3", "--seed=4"] {
        let question = ["print", &project.place("report"), "total", "--last=9999", "--cluster=cluster.toml", seed];
        let (said, _) = project.ask_for_text(&question);
        assert!(!said.contains("another run"), "{said}");

        let totals = printed_totals(&events(&project, "cluster.toml", seed));
        assert_eq!(visited_totals(items(&project.ask(&question)["visits"])), totals);
        first_totals.insert(totals[0].1.clone());
    }
    assert!(first_totals.len() > 1, "the totals must depend on the schedule");
}
