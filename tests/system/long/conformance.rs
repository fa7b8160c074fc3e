//! Tests `raftbox conformance`, which runs a *guest* (a Raft node as a WebAssembly module) through built-in scenarios.
//!
//! In a command line, `@` stands for the test's folder. The exit codes are 0 for a pass, 1 for a violation, 2 for
//! invalid input, and 3 for no result.

use raftbox::cli::Environment;
use raftbox_test_support::command::{command, environment, streams};
use raftbox_test_support::folder::Folder;
use raftbox_test_support::hostile::{BOOT, HALT, IMPORT, edited};
use raftbox_test_support::on_all_cores;
use raftbox_tools::conformance::{Verdict, cases};
use std::sync::atomic::AtomicBool;

/// Runs the command in a terminal with this width.
fn in_terminal(width: usize, args: &[&str]) -> String {
    streams(&Environment { width: Some(width), ..environment() }, &[&["conformance"], args].concat()).0
}

#[test]
fn the_built_in_node_passes_the_course() {
    let guest = raftbox_scenario::plan::sha256(raftbox_guest_bytes::BYTES);
    let cases = cases(&(0..1)).unwrap();
    // Other tests run the reports, the situations and random faults with more seeds.
    let some = cases.iter().filter(|case| case.group == "course");
    let wrong = on_all_cores(some, |case| {
        let engine = raftbox_test_support::wasmtime_with(case.scenario.arena);
        let verdict = case.judge(&engine, &guest, None, &AtomicBool::new(false)).unwrap();
        (verdict != Some(Verdict::Passed)).then(|| format!("{}: {verdict:?}", case.name))
    });
    let wrong: Vec<String> = wrong.into_iter().flatten().collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_table_fits_a_narrow_terminal_and_has_the_same_text_with_more_threads() {
    let only = ["--only", "figure-8", "--only", "leader-removes-itself", "--only", "lossy", "--seeds", "0..2"];
    let [_, wide] = [50, 80].map(|width| {
        let text = in_terminal(width, &only);
        assert!(text.contains("✓ passed: lossy (2 seeds)"), "{text}");
        assert!(text.lines().all(|line| line.chars().count() <= width), "{text}");
        text
    });
    assert_eq!(in_terminal(80, &[&only[..], &["--jobs", "3"]].concat()), wide);
}

#[test]
fn failures_are_told_apart_from_what_does_not_apply() {
    let folder = Folder::new();
    // Tests a guest that does nothing, except that it runs these instructions when it boots.
    let only = |boot: &str| {
        folder.write("a.wasm", edited(&[(IMPORT, HALT), (BOOT, boot)]));
        folder.command("conformance @a.wasm --only figure-8 --format json")
    };
    // The guest halts with the text "a reason", which is in the 8 bytes at address 64.
    let (text, code) = only("(call $halt (i32.const 1) (i32.const 64) (i32.const 8))");
    assert!(text.contains("it refuses the settings: a reason") && code == 3, "{text}");
    let (text, code) = only("");
    assert!(text.contains(r#""name":"liveness""#) && text.contains(r#""violated":1"#) && code == 1, "{text}");
    let (text, code) = only("unreachable");
    assert!(text.contains(r#""name":"guest-trap""#) && text.contains(r#""violated":1"#) && code == 1, "{text}");
    let (text, code) = command(&["conformance", "--only", "figur-8"]);
    assert!(text.contains("did you mean figure-8?") && code == 2, "{text}");
}

/// Checks that the figure of a lesson shows the ballots of the crate `node`.
fn assert_figure_has_ballots(folder: &Folder) {
    let step = "step = [{ at = '100ms', do = 'timeout', node = 'S1' }]";
    folder.write("vote.toml", format!("profile = 'scripted'\nnodes = 3\nfor = '1s'\nguest = './node'\n{step}"));
    let beat = "beat = [{ say = 'Look.', until = 'winner of term 1 = S1', shows = 'votes' }]";
    folder.write("my.toml", format!("scenario = 'vote.toml'\ntitle = 'A'\ntopic = 'B'\nabout = []\nwhy = 'C'\n{beat}"));
    let (said, code) = folder.command("lesson @my.toml");
    assert!(code == 0 && said.contains("3 of 3 votes") && said.matches("← S1: for S1 ✓ yes").count() == 2, "{said}");
}

#[test]
fn the_new_node_violates_nothing_until_it_gets_a_bug() {
    let folder = Folder::new();
    assert_eq!(folder.command("new @node").1, 0);
    let (text, code) = folder.command("conformance @node --seeds 0..1");
    assert!(code == 0 && text.contains("because it asks for no pre-votes"), "{text}");
    // Neither scenario applies to this node. It meets all expectations of the first one, but only after it has refused
    // the leader transfer.
    for name in ["transfer-to-a-dead-node", "stalled-disk-under-reads"] {
        let (text, code) = folder.command(&format!("conformance @node --only {name}"));
        assert!(code == 3 && text.contains("no scenario applies"), "{text}");
    }
    assert_figure_has_ballots(&folder);

    // Plant a bug: the node grants its vote however old the candidate's log is.
    let source = "node/src/raft.rs";
    folder.write(source, folder.read(source).replace("last >= self.last_entry()", "last >= Position::default()"));
    let (text, code) = folder.command("conformance @node --only election-restriction --only denied-vote");
    assert!(code == 1 && text.matches("  rule: ").count() == 2, "{text}");

    // An *account* explains a failure, and marks the wrong step with `!`. It has source lines if raftbox builds the
    // crate itself, but not for the bare module.
    let [of_crate, of_module] = ["node", "node/target/wasm32-unknown-unknown/release/node.wasm"].map(|guest| {
        let (text, _) = folder.command(&format!("run election-restriction --guest @{guest} --format json"));
        serde_json::from_str::<serde_json::Value>(&text).unwrap_or_else(|_| panic!("{text}"))["accounts"][0].clone()
    });
    let wrong = of_crate["chain"].as_array().unwrap().iter().find(|line| line["mark"] == "!").unwrap();
    assert!(
        wrong["source"][0]["stack"][0]["file"] == "src/journal.rs" && of_crate["no_source"].is_null(),
        "{of_crate}"
    );
    raftbox_test_support::accounts::check_sources(wrong, folder.path("node").as_ref()).unwrap();
    assert!(of_module["no_source"].as_str().unwrap().contains("has no line tables"), "{of_module}");
}
