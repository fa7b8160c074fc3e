//! Tests `raftbox cargo test` and `raftbox cluster` on the Rust package `tests/programs/tokio`. Cargo calls raftbox
//! again as a wrapper of rustc, so these tests start the real binary.
//!
//! The test names, counts and line numbers below refer to the files in that package's `tests` folder. The exit codes
//! are 0 for a pass, 1 for a failure, and 3 for no result.

#![cfg(target_os = "linux")]

use crate::tools::{self, OPTIMIZING, output, plain_target};
use std::fs;
use std::path::Path;
use std::process::Command;

const PACKAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../programs/tokio");
const TEMPORARY: &str = env!("CARGO_TARGET_TMPDIR");

fn run(command: &mut Command) -> (String, i32) {
    output(command.current_dir(PACKAGE).env("CARGO_TARGET_DIR", plain_target("tokio")))
}

fn raftbox(args: &[&str]) -> (String, i32) {
    run(&mut tools::raftbox(args))
}

#[test]
fn tests_have_the_same_results_as_on_linux() {
    let results = |output: &str| {
        let lines = output.lines().filter(|line| line.starts_with("test ") && line.contains(" ... "));
        let mut lines: Vec<String> = lines.map(|line| line.replace(" - should panic", "")).collect();
        lines.sort();
        lines
    };
    let (plain, _) = run(Command::new(env!("CARGO")).args(["test", "--locked", "--test", "linux"]));
    let (ours, code) = raftbox(&["cargo", "test", "--locked", "--test", "linux"]);
    assert_eq!(results(&plain), results(&ours), "{plain}{ours}");
    assert!(code == 1 && ours.contains("14 passed; 5 failed; 1 ignored"), "{ours}");
    let (ours, code) = raftbox(&["cargo", "test", "--test=linux", "--seeds=0..10", "--twice", "--", "--skip", "fails"]);
    assert_eq!(code, 0, "{ours}");
}

#[test]
fn seeds_find_a_bug_and_the_printed_command_repeats_it() {
    assert_eq!(raftbox(&["cargo", "test", "--test", "bugs"]).1, 0);
    let (said, code) = raftbox(&["cargo", "test", "--test", "bugs", "reader", "--seeds", "0..80"]);
    assert!(code == 1 && said.contains("a_reader_needs_the_writer_first: tests/bugs.rs:"), "{said}");
    let again = said.lines().find_map(|line| line.strip_prefix("  raftbox ")).unwrap();
    let (said, code) = raftbox(&again.split(' ').collect::<Vec<_>>());
    assert!(code == 1 && said.contains("0 passed; 1 failed"), "{said}");
    let lost = |flag| raftbox(&["cargo", "test", "--test", "bugs", "lost", "--seeds", "4..80", flag]);
    assert_eq!(lost("--interrupt=none").1, 0);
    let (said, code) = lost("--shrink");
    let is_in_deposit = |line: &str| line.contains("interrupted before") && line.ends_with("tests/bugs.rs:15");
    assert!(code == 1 && said.contains("needs 1 of its") && said.lines().any(is_in_deposit), "{said}");
}

#[test]
fn seeds_find_races_at_files_and_sockets() {
    let (said, _) =
        raftbox(&["cargo", "test", "--test=bugs", "--seeds=0..100", "--", "folder", "flush", "message", "twin"]);
    let bugs =
        ["two_threads_create_one_folder", "a_file_is_read_before_its_flush", "a_long_message_is_taken_for_whole"];
    assert!(
        bugs.iter().all(|bug| said.contains(&format!("{bug}: tests/bugs.rs:"))) && !said.contains("twin_"),
        "{said}"
    );
    let (said, _) = raftbox(&["cargo", "test", "--test=bugs", "folder", "--seeds=0..100", "--shrink"]);
    assert!(
        said.lines().any(|line| line.contains("‖") && line.contains("mkdir") && line.contains("bugs.rs:")),
        "{said}"
    );
}

#[test]
fn seeds_wake_threads_and_fail_swaps_without_a_reason() {
    let once = |flag| raftbox(&["cargo", "test", "--test=bugs", "s_once", "--seeds=0..40", flag]);
    let (said, _) = once("--late=0s");
    for (choice, test) in [("Condvar", "waits_once"), ("`park`", "parks_once"), ("on ARM", "swaps_once")] {
        assert!(said.lines().any(|line| line.contains(choice) && line.contains(test)), "{test}: {said}");
    }
    assert_eq!(once("--vary=none").1, 0);
}

#[test]
fn a_merge_has_each_program_and_the_last_build() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = folder.path().join("ledger").display().to_string();
    // Returns the exit codes of the tests, and of `merge` on their *ledger*, the file with the result of each seed.
    let codes = |words: &str, jobs: &str| {
        let mut test = tools::raftbox(&["cargo", "test", "--ledger", &ledger]);
        [run(test.args(words.split(' ')).env("CARGO_BUILD_JOBS", jobs)).1, raftbox(&["merge", &ledger]).1]
    };
    assert_eq!(codes("--test=unix no_such_test", "2"), [3, 3]);
    fs::remove_file(&ledger).unwrap();
    // Cargo builds nothing with 0 jobs.
    assert_eq!(["2", "0", "2"].map(|jobs| codes("--test=unix --test=lacking", jobs)), [[0, 0], [1, 1], [0, 0]]);
    assert_eq!(codes("--test=linux --test=unix", "2"), [1, 1]);
}

#[test]
fn threads_behave_as_on_linux() {
    const CONFIG: &str = "--config=env.FROM_CONFIG='given'";
    let (plain, code) = run(Command::new(env!("CARGO")).args(["test", "--locked", "--test", "threads", CONFIG]));
    assert_eq!(code, 0, "{plain}");
    let (said, code) = raftbox(&["cargo", "test", "--test=threads", CONFIG, "--seeds=0..50", "--twice"]);
    assert_eq!(code, 0, "{said}");
}

#[test]
fn code_for_unix_runs_or_is_named() {
    let (plain, code) = run(Command::new(env!("CARGO")).args(["test", "--locked", "--test", "unix"]));
    assert!(code == 0 && plain.contains("8 passed"), "{plain}");
    let (said, code) = raftbox(&["cargo", "test", "--test=unix"]);
    assert!(
        code == 0 && said.contains("8 passed") && !said.contains("warning") && !said.contains("left out"),
        "{said}"
    );
    // These seeds interrupt writes.
    let (said, code) = raftbox(&["cargo", "test", "--test=unix", "--seeds=1..20", "a_long_datagram"]);
    assert_eq!(code, 0, "{said}");
    // The second command compiles nothing.
    for _ in 0..2 {
        let (said, code) = raftbox(&["cargo", "test", "--test=lacking"]);
        assert!(code == 3 && said.contains("left out: tests for this machine (1): has_a_parent"), "{said}");
        assert!(said.contains("warning: tests/lacking.rs:6: ") && said.contains("this crate for Unix"), "{said}");
    }
}

/// The *tap* is the code that raftbox adds to a Raft library to report its votes and commits. This crate looks like
/// raft-rs, but lacks the code that the tap patches.
#[test]
fn a_renamed_fork_of_raft_rs_that_the_tap_does_not_fit_gets_a_warning() {
    let manifest = |name| format!("[package]\nname = '{name}'\nedition = '2024'\n");
    let folder = tools::folder_with(&[
        ("user/Cargo.toml", &(manifest("user") + "[dependencies]\nour-raft.path = '../fork'\n")),
        ("user/src/lib.rs", "#[test]\nfn passes() {}\n"),
        ("fork/Cargo.toml", &manifest("our-raft")),
        ("fork/src/lib.rs", "pub mod raw_node;\n"),
        ("fork/src/raw_node.rs", "pub struct RawNode<T>(pub T);\n"),
    ]);

    // The second command compiles nothing.
    for _ in 0..2 {
        let (said, code) = tools::command_in(folder.path().join("user"), "cargo test");
        assert!(code == 0 && said.matches("our_raft 0.0.0 is built without its tap").count() == 1, "{said}");
    }
}

#[test]
fn stuck_threads_are_named_with_their_lines() {
    let (said, code) = raftbox(&["cargo", "test", "--test=stuck"]);
    assert!(code == 1 && said.contains("2 passed; 4 failed"), "{said}");
    for text in [
        "thread 3 of 'two_of_many_threads_deadlock' waits in Mutex::lock for a lock held by thread 4\n      tests/stuck.rs:18",
        "thread 2 'nobody_sends' waits in Receiver::recv\n      tests/stuck.rs:32 in stuck::nobody_sends\n\n",
        "thread 3 of 'a_writer_comes_between_two_reads' waits in RwLock::write for a lock held by thread 2",
        "      tests/stuck.rs:21 in stuck::two_of_many_threads_deadlock",
        "thread 2 'recursion_never_ends' has overflowed its stack",
    ] {
        assert!(said.contains(text), "{text}: {said}");
    }
    // This seed runs the tests in one process. The deadlock ends it, but the other test is not to blame.
    let (said, _) = raftbox(&["cargo", "test", "--test=stuck", "--seeds=2", "--", "two_of", "bystander"]);
    assert!(said.contains("0 passed; 1 failed; 0 ignored; 1 not finished"), "{said}");
}

#[test]
fn reports_have_the_fields_of_each_release() {
    let (said, _) = raftbox(&["cargo", "test", "--test", "bugs", "reader", "--seeds", "0..80", "--format", "json"]);
    let json: String = said.lines().filter(|line| line.starts_with('{')).collect();
    for release in &raftbox_scenario::compat::kept_releases::RELEASES[2..] {
        let released = format!("{}/cargo-test.json", release.version);
        assert_eq!(raftbox_test_support::json::lost_fields(&released, &json), [], "{said}");
    }
}

/// raftbox builds with a patched copy of tokio. If its files were newer than the build, Cargo would compile it again.
#[test]
fn a_changed_copy_is_older_than_its_build_so_that_cargo_builds_it_once() {
    assert_eq!(raftbox(&["cargo", "test", "--test", "bugs", "--no-run"]).1, 0);
    let has_store =
        |mut units: fs::ReadDir| units.any(|unit| unit.unwrap().file_name().to_string_lossy().starts_with("store-"));
    let time = |file: &Path| fs::metadata(file).and_then(|about| about.modified()).ok();
    let builds = fs::read_dir(Path::new(TEMPORARY).join("raftbox")).unwrap().map(|entry| entry.unwrap().path());
    // No other workspace of the tests has a package with this name.
    let builds =
        builds.filter(|build| build.join("target/wasm32-wasip2/debug/.fingerprint").read_dir().is_ok_and(has_store));
    let build = builds.max_by_key(|build| time(&build.join("link"))).unwrap();
    assert!(time(&build.join("tokio-1.55.0/src/lib.rs")).unwrap() <= time(&build.join("link")).unwrap());
}

#[test]
fn a_lookup_fails_waits_and_times_out_as_on_linux() {
    let steps = "step = [
        { at = '1500ms', do = 'fail-lookup', node = 'S2' },
        { at = '2500ms', do = 'fail-lookup', node = 'S2', how = 'timeout' },
        { at = '15s', do = 'heal-lookup', node = 'S2' },
    ]";
    let file = format!("{TEMPORARY}/lookups.toml");
    let program = format!("program = {{ rust = {PACKAGE:?}, args = ['--look-up'] }}");
    fs::write(&file, format!("nodes = 2\nfor = '15500ms'\n{program}\n{steps}")).unwrap();
    let (said, code) = raftbox(&["run", &file, "--events"]);
    assert_eq!(code, 0, "{said}");

    // Returns the results that a server has printed, each with its second.
    let results_of = |server: &str| {
        let lines = said.lines().filter(|line| line.contains(server) && line.contains("prints"));
        Vec::from_iter(lines.filter_map(|line| {
            let texts = ["10.0.0.2:6379", "not known", "Temporary failure"];
            let second = line.split_whitespace().nth(1)?.split_once('.')?.0.parse::<u32>().ok()?;
            Some((second, texts.into_iter().find(|text| line.contains(text))?))
        }))
    };
    let found = "10.0.0.2:6379";
    assert_eq!(results_of(" S1 "), [(1, found), (2, "not known"), (13, "Temporary failure"), (15, found)], "{said}");
    assert_eq!(results_of(" S2 "), Vec::from_iter((1..=15).map(|second| (second, found))), "its own name resolves");
}

#[test]
fn the_built_in_client_judges_a_server() {
    let original = fs::read_to_string(Path::new(PACKAGE).join("cluster.toml")).unwrap();
    let [file, saved] = ["store.toml", "store.run"].map(|name| format!("{TEMPORARY}/{name}"));
    // Runs the package's cluster file after one replacement in its text.
    let cluster = |from: &str, to: &str, flags: &[&str]| {
        fs::write(&file, original.replace(from, to).replace("\".\"", &format!("{PACKAGE:?}"))).unwrap();
        raftbox(&[&["cluster", &file], flags].concat())
    };
    let (said, code) = cluster("", "", &["--seeds", "0..10", "--twice"]);
    assert_eq!(code, 0, "{said}");

    let (said, code) = cluster("[client]", "args = [\"--no-sync\"]\n[client]", &["--seeds", "0..10", "--out", &saved]);
    assert!(code == 1 && said.contains("linearizability by event "), "{said}");
    assert!(said.contains(" in store::execute (src/main.rs:") || said.contains("rename after "), "{said}");
    let (said, _) = run(tools::raftbox(&["replay", &saved]).envs(OPTIMIZING));
    assert!(said.contains("✓ as recorded"), "both compilers give the same run: {said}");
    let (said, code) = raftbox(&["replay", &saved]);
    assert!(code == 1 && said.contains("✗ linearizability"), "{said}");
    // With `--small`, tasks of the server panic. The server lives on, but the failure's explanation (its *account*)
    // must name these panics as the cause.
    let (said, code) = cluster("[client]", "args = [\"--small\"]\n[client]\ndelete = ''", &[]);
    let account = said.split_once("Account of seed").unwrap_or_default().1;
    assert!(code == 1 && account.contains("panicked at src/main.rs:") && account.contains("is full"), "{said}");
    assert!(account.contains("in Barrier::wait ← "), "{said}");

    // The client uses a port on which no server listens.
    let (said, code) = cluster("count = 2", "port = 1", &[]);
    assert!(code == 3 && said.contains("no write succeeded; last error: s1:1: connection refused"), "{said}");
    let (said, code) =
        cluster("[faults]", "[[step]]\nat = \"100ms\"\ndo = \"terminate\"\nnode = \"S1\"\n[faults]", &[]);
    assert!(code == 0 && said.contains("S1 gets SIGTERM") && said.contains("S1: all writes are complete"), "{said}");
}
