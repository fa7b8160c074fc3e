//! Tests that aimed faults in clusters of programs hit their target and nothing else: a majority, the leader, a named
//! file, or the moment of a printed line.
//!
//! A *story* has the main events of one run. A *bridge* splits the network into two groups that only one server
//! connects. A *pack* is a file with built programs.
//!
//! In a command line and its output, `@` stands for the test's temporary folder. The exit code is 0 for a pass, 1 for a
//! failure, 2 for wrong input, and 3 if there is no result.

use raftbox_test_support::folder::Folder;
use raftbox_test_support::manual::toml_blocks;
use raftbox_test_support::wasi::{module, with_file};

/// Returns the stories of six seeds, with `keys` added to the cluster file. Each server syncs the file `a.blk`, and
/// prints "ready". Then it prints "tick" each second.
fn stories(keys: &str) -> Vec<String> {
    let serves = "(i32.store (i32.const 0) (i32.const 200)) (i32.store (i32.const 4) (i32.const 3))
        (drop (call $write (local.get $fd) (i32.const 0) (i32.const 1) (i32.const 8))) (drop (call $sync (local.get $fd)))
        (call $print (i32.const 300) (i32.const 6))
        (loop (call $sleep (i64.const 1000000000)) (call $print (i32.const 306) (i32.const 5)) (br 0))";
    let data = r#"(data (i32.const 300) "ready\ntick\n")"#;
    let folder = Folder::new();
    folder.write("server.wasm", module(&format!("{data} {}", with_file("a.blk", 1, serves))));
    folder.write("c.toml", format!("nodes = 3\nfor = '5s'\nprogram.wasm = 'server.wasm'\n{keys}"));
    let story = |seed| {
        let (said, code) = folder.command(&format!("cluster @c.toml --seeds {seed}"));
        // A run whose fault had no effect has no result. The servers send no messages, so that includes each bridge.
        assert_eq!(code, if first_fault(&said).is_some() && !keys.contains("bridge") { 0 } else { 3 }, "{said}");
        said
    };
    (0..6).map(story).collect()
}

/// Returns the time and the text of the first fault in a story.
fn first_fault(story: &str) -> Option<(&str, &str)> {
    story.lines().find_map(|line| line.split_once("  ✗ ").or_else(|| line.split_once("  ‖ ")))
}

#[test]
fn a_blackout_hits_a_majority_at_once() {
    for story in stories("faults.blackout = { every = '3s', lasts = '100ms' }") {
        let (time, _) = first_fault(&story).unwrap();
        assert!(
            story.lines().filter(|line| line.starts_with(time) && line.contains(" crashes")).count() >= 2,
            "{story}"
        );
    }
}

#[test]
fn a_bridge_leaves_one_server_with_all_links() {
    for story in stories("faults.bridge = { every = '3s', lasts = '100ms' }") {
        // The fault names only the two servers that it separates.
        assert_eq!(first_fault(&story).unwrap().1.matches('S').count(), 2, "{story}");
    }
}

#[test]
fn a_fault_waits_for_its_line() {
    let after =
        |line: &str| stories(&format!("faults.after = {{ every = '2s', lasts = '100ms', lines = ['{line}'] }}"));
    for story in after("tick") {
        let (time, _) = first_fault(&story).unwrap();
        assert!(story.lines().any(|line| line.starts_with(time) && line.ends_with("tick")), "{story}");
    }
    // The servers print this before the first fault begins to wait.
    assert!(after("ready").iter().all(|story| first_fault(story).is_none()));
}

#[test]
fn a_fault_hits_the_leader_if_there_is_one() {
    let fault = "faults.leader = { every = '3s', lasts = '100ms' }\n";
    assert!(stories(fault).iter().all(|story| first_fault(story).is_none()));
    // S2 starts last, so it is the last one that claims to lead.
    let leads =
        "program.log.leader = 'ready'\nprogram.other = [{ wasm = 'server.wasm', nodes = ['S2'], start = '1s' }]";
    for story in stories(&format!("{fault}{leads}")) {
        let (_, text) = first_fault(&story).unwrap();
        assert!(text.starts_with("S2") || text.ends_with("S1 S3 | S2"), "{story}");
    }
}

#[test]
fn the_cluster_file_of_the_manual_is_valid() {
    let text = &toml_blocks(include_str!("../../docs/reference/cluster-file.md"))[0];
    let scenario = raftbox_scenario::Scenario::read("a", text, None).unwrap();
    assert!(scenario.faults.after.is_some() && scenario.client.unwrap().admin.len() == 1);
    let unused = raftbox_scenario::Scenario::read("a", &text.replace("={trailing}", ""), None).unwrap_err();
    assert!(unused.what.contains("name as {trailing}"), "{unused}");
}

#[test]
fn a_pack_has_the_file_of_each_drawn_value() {
    let folder = Folder::new();
    // The program ends with an error unless it finds the file.
    folder.write("server.wasm", module(&with_file("etc/conf", 0, "")));
    let sources = tempfile::tempdir().unwrap();
    ["a", "b"].into_iter().for_each(|mode| std::fs::write(sources.path().join(mode), "").unwrap());
    let files = format!("{{ '/etc/conf' = {:?} }}", sources.path().join("{mode}"));
    folder.write("c.toml", format!("draw.mode = ['a', 'b']\nprogram = {{ wasm = 'server.wasm', files = {files} }}"));
    assert_eq!(folder.command("hunt @c.toml --pack @c.pack").1, 0);
    drop(sources);
    let (said, code) = folder.command("hunt @c.pack --seeds 0..8");
    assert_eq!(code, 0, "{said}");
    assert!(folder.command("hunt @c.toml").0.contains("there is no "));
}

#[test]
fn rot_changes_only_the_named_files() {
    for (pattern, rots) in [("*.blk", true), ("*.db", false)] {
        let all = stories(&format!("faults.rot.every = '2s'\ndisk.rot = ['{pattern}']"));
        assert!(
            all.iter().all(|story| first_fault(story).is_some_and(|(_, text)| text.contains("/a.blk")) == rots),
            "{all:?}"
        );
    }
}
