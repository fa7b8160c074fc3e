//! Tests the *taps*: code that raftbox adds to a Raft library, so that each node reports its steps in lines with
//! `@raft`. Taps work in a cluster and in a Go test.
//!
//! Most tests use `tests/programs/ready`, a server on etcd's Raft. Its flag `-loop` selects the correct main loop,
//! `right`, or one with a mistake, such as `send-first`. An *account* is the explanation that raftbox prints for a
//! failure. In an expected text, `...` skips any text.

use crate::tools::{command_in, folder_with, needs_go, on_cluster, output, raftbox, write_files};
use raftbox_test_support::shown::missing_line;
use raftbox_test_support::{cache, in_checkout};
use raftbox_toolchain::go::Toolchain;
use raftbox_toolchain::go::flags::Flags;
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

fn in_folder(folder: &str, words: &str) -> (String, i32) {
    needs_go();
    command_in(in_checkout(folder), words)
}

/// Runs a seed of the program `ready`, with more keys for it.
fn cluster(way: &str, keys: &str, flag: &str) -> (String, i32) {
    needs_go();
    let source = in_checkout("tests/programs/ready");
    let program = format!("[program]\ngo = {source:?}\nargs = ['-id={{node}}', '-loop={way}']\n{keys}");
    on_cluster(&format!("nodes = 3\nfor = '1s'\n{program}"), &format!("cluster c.toml --seeds=3 {flag}"))
}

#[test]
fn an_account_shows_the_line_that_sends_too_early() {
    let folder = tempfile::tempdir().unwrap();
    let run = |flag| {
        let mut command =
            raftbox(&["cluster", "tests/programs/ready/cluster.toml", "--set", "loop=send-first", flag, "--report"]);
        command.arg(folder.path().join("bug.md")).env("GITHUB_STEP_SUMMARY", folder.path().join("summary"));
        output(command.current_dir(in_checkout("")))
    };
    let read = |file| fs::read_to_string(folder.path().join(file)).unwrap();
    let [_, (said, code)] = [("--no-source", false), ("--quiet", true)].map(|(flag, has_source)| {
        let result = run(flag);
        for report in ["bug.md", "summary"].map(read) {
            assert!(report.contains("**Wrong step:**") && report.contains("run (main.go:81)"), "{report}");
            assert_eq!(report.contains(">   81              s.send(ready.Messages)"), has_source, "{report}");
        }
        result
    });
    let account = "\
        ... broken    S2 sent S1 its vote in term 2 before it had saved that vote (figure 2, persistent state); ...\n\
        ... 0.250 s  ! S2 has sent that reply by now [e...]\n\
        ... send in ... ← main.(*server).send (main.go:66) ← main.(*server).run (main.go:81) ← ...\n\
        ... 0.250 s  · S2 begins its next sync, which the reply does not wait for [e...]\n\
        ... sync in main.(*server).save (main.go:60) ← main.(*server).run (main.go:82) ← ...";
    assert_eq!((code, missing_line(account, &said)), (1, None), "{said}");
}

#[test]
fn durability_is_judged_unless_the_result_says_why_not() {
    for (way, keys, expected, text) in [
        ("right", "", 0, "saved-before-reply, commit-rule"),
        ("no-sync", "", 1, "`syncs = false` accepts"),
        ("no-sync", "syncs = false", 0, "saved-before-reply (add `syncs = true`)"),
        ("no-file", "", 0, "a server has written no file"),
    ] {
        let (said, code) = cluster(way, keys, "--harm=h.toml");
        let said = Vec::from_iter(said.split_whitespace()).join(" ");
        assert!(code == expected && said.contains(text), "{way} {keys}: {said}");
        assert_eq!(
            missing_line("... but no sync saves that before the reply [e...] write in main.(*server).save ...", &said)
                .is_none(),
            code == 1,
            "{said}"
        );
        assert_eq!(said.contains("only a client can see harm"), code == 1, "{said}");
    }
}

#[test]
fn a_tap_changes_no_other_event() {
    let events = |keys| {
        let (said, code) = cluster("send-first", keys, "--events");
        let all = said.lines().filter_map(|line| line.trim_start().split_once(' '));
        let all = all.filter(|(number, rest)| number.parse::<u64>().is_ok() && !rest.contains("@raft"));
        (Vec::from_iter(all.map(|(_, rest)| rest.to_owned())), code)
    };
    let ((tapped, found), (plain, missed)) = (events(""), events("tap = false"));
    assert!(tapped.len() > 300 && tapped == plain && (found, missed) == (1, 0), "{} {found} {missed}", tapped.len());
}

#[test]
fn a_fork_that_the_tap_does_not_fit_is_built_without_it() {
    needs_go();
    // The lines of the tap's patch that begin with `-` are the texts that it looks for. The first fork lacks them. The
    // others have them as comments, so the patch applies but does not compile.
    let edits = fs::read_to_string(in_checkout("host/toolchain/go/taps/dragonboat.edits")).unwrap();
    let places = String::from_iter(edits.lines().filter_map(|line| Some(format!("//{}\n", line.strip_prefix('-')?))));
    let original = "github.com/lni/dragonboat/v4";
    for (module, text, why) in [
        (original, "", "logentry.go lacks"),
        (original, &*places, "undefined"),
        ("example.org/renamed", &*places, "undefined"),
    ] {
        let folder = folder_with(&[
            ("go.mod", &format!("module {module}\ngo 1.25")),
            ("server/main.go", &format!("package main\nimport _ \"{module}/internal/raft\"\nfunc main() {{}}")),
            ("node.go", &format!("package dragonboat\n{text}")),
            ("snapshotter.go", &format!("package dragonboat\n{text}")),
            ("raftpb/raftpb.go", "package raftpb"),
            ("internal/raft/raft.go", &format!("package raft\n{text}")),
            ("internal/raft/logentry.go", &format!("package raft\n{text}")),
        ]);
        let flags = Flags { folder: Some(folder.path().into()), ..Flags::split(&["./server".into()]).unwrap() };
        let go = Toolchain::find(&cache().unwrap().join("go"), &flags).unwrap();
        go.build_program(&go.packages(&flags).unwrap()[0], &flags).unwrap();
        let warnings = go.take_warnings().join("\n");
        assert!(warnings.contains("is built without its tap") && warnings.contains(why), "{warnings}");
    }
}

#[test]
fn a_renamed_fork_gets_its_tap() {
    needs_go();
    let server = in_checkout("tests/programs/ready");
    let (listing, code) =
        output(Command::new("go").args(["mod", "download", "-json", "go.etcd.io/raft/v3"]).current_dir(&server));
    assert_eq!(code, 0, "{listing}");
    let library = PathBuf::from(serde_json::from_str::<Value>(&listing).unwrap()["Dir"].as_str().unwrap());

    // Rename only the imports. A Protobuf descriptor also has the old path, but with a length prefix that would become
    // wrong.
    let renamed = |file: &Path| fs::read_to_string(file).unwrap().replace("\"go.etcd.io/raft/v3", "\"example.org/fork");
    let requirements = "go 1.26\nrequire google.golang.org/protobuf v1.36.11\n";
    let uses_fork = "require example.org/fork v0.0.0\nreplace example.org/fork => ./fork\n";
    let folder = folder_with(&[
        ("go.mod", &format!("module example.com/ready\n{requirements}{uses_fork}")),
        ("fork/go.mod", &format!("module example.org/fork\n{requirements}")),
    ]);
    for name in ["go.sum", "main.go", "cluster.toml"] {
        write_files(folder.path(), &[(name, &renamed(&server.join(name)))]);
    }
    for package in [".", "confchange", "quorum", "raftpb", "tracker"] {
        for entry in fs::read_dir(library.join(package)).unwrap() {
            let name = format!("{package}/{}", entry.unwrap().file_name().display());
            if Path::new(&name).extension().is_some_and(|extension| extension == "go") {
                write_files(&folder.path().join("fork"), &[(&name, &renamed(&library.join(&name)))]);
            }
        }
    }

    for (way, expected_code, text) in [("right", 0, "ok  \t"), ("send-first", 1, "saved-before-reply by event")] {
        let (said, code) = command_in(&folder, &format!("cluster cluster.toml --seeds 0..2 --set loop={way}"));
        assert!(code == expected_code && said.contains(text) && !said.contains("its tap"), "{said}");
    }
}

#[test]
fn a_node_of_etcds_raft_leads_before_its_term_is_saved() {
    let hunt = "cluster leads-unsaved.toml --seeds 0..10";
    let (said, code) = in_folder("tests/findings/etcd-raft", hunt);
    assert!(code == 1 && said.contains("before it had saved that term"), "{said}");
    let (said, code) = in_folder("tests/findings/etcd-raft", &format!("{hunt} --set loop=right"));
    assert_eq!(code, 0, "{said}");
}

#[test]
fn a_broken_rule_in_a_test_is_a_warning_unless_a_flag_asks_for_more() {
    let (said, code) = in_folder("tests/programs/ready", "go test --seeds 0..2");
    let words = Vec::from_iter(said.split_whitespace()).join(" ");
    assert!(code == 0 && words.matches("breaks a rule of Raft").count() == 1, "{said}");
    assert!(words.contains("TestChangedEntries breaks") && words.contains("cannot tell their groups apart"), "{said}");
    let (said, code) = in_folder("tests/programs/ready", "go test --seeds 0..2 --strict-raft");
    assert!(code == 1 && said.contains("TestChangedEntries: log-matching") && !said.contains("TestRight"), "{said}");
    let (said, code) = in_folder("tests/programs/ready", "go test --strict-raft --no-tap");
    assert!(code == 2 && said.contains("cannot be used with"), "{said}");
}

/// Runs the server of the tap of hashicorp/raft with some switches. `rest` is the end of its cluster file.
fn on_hashicorp_raft(switches: &str, rest: &str, flags: &str) -> (String, i32) {
    needs_go();
    let source = in_checkout("tests/programs/taps/hashicorp-raft");
    let program = format!("program = {{ go = {source:?}, args = ['-id={{node}}', '-use={switches}'] }}");
    on_cluster(&format!("nodes = 3\nfor = '2s'\n{program}\n{rest}"), &format!("cluster c.toml --jobs 1 {flags}"))
}

#[test]
fn the_falling_term_of_hashicorp_raft_is_named_but_not_that_of_a_store() {
    let (said, code) = on_hashicorp_raft("transfers+slow-terms", "", "--seeds 0..2");
    assert!(code == 1 && said.contains("this is a bug of hashicorp/raft: a term falls"), "{said}");
    // The output suggests a `[[known]]` table, which excuses this bug of the library.
    let table = String::from_iter(said.split_inclusive('\n').skip_while(|line| *line != "[[known]]\n").take(4));

    let (said, code) = on_hashicorp_raft("transfers+slow-terms", &table, "--seeds 0..2");
    assert!(code == 0 && said.contains("only known failures"), "{table}{said}");

    // The same table must not excuse a store that loses its term.
    let restart = "step = [{ at = '1s', do = 'crash', node = 'S1' }, { then = '0s', do = 'restart', node = 'S1' }]";
    let tables = table.clone() + &table.replace("term-monotonic", "durable-state-monotonic");
    let (said, code) = on_hashicorp_raft("lost-term", &format!("{restart}\n{tables}"), "--seeds 0..2");
    assert!(code == 1 && said.contains("S1 recovered term 1") && !said.contains("this is a bug of"), "{said}");
}

#[test]
fn a_candidate_of_hashicorp_raft_is_a_pre_candidate_only_if_it_asks_for_pre_votes() {
    let (said, code) = on_hashicorp_raft("transfers", "", "--seeds 0 --events");
    let (first_election, transfers) = said.split_once(" leader term=").unwrap();
    assert!(code == 0 && first_election.contains(" pre-candidate term="), "{first_election}");
    assert!(transfers.contains(" candidate term=") && !transfers.contains(" pre-candidate term="), "{transfers}");
}

#[test]
fn chaos_floods_only_the_servers_that_take_no_snapshot() {
    needs_go();
    for (folder, keys, has_flood) in
        [("ready", "", true), ("ready", "faults.flood = []", false), ("taps/etcd-raft", "", false)]
    {
        // These servers propose their own entries, and refuse the client. Only the mix of the seed matters here.
        let source = in_checkout(&format!("tests/programs/{folder}"));
        let program = format!("program = {{ go = {source:?}, args = ['-id={{node}}'] }}");
        let file = format!("nodes = 3\nprofile = 'chaos'\n{program}\nclient.protocol = 'http'\n{keys}");
        let (said, _) = on_cluster(&file, "cluster c.toml --seed=17");
        assert_eq!(said.contains("flood 2500"), has_flood, "{folder} {keys}\n{said}");
    }
}
