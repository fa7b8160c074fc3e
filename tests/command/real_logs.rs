//! Tests the log rules on the line formats that real Raft servers print.
//!
//! A log rule is a pattern, such as `I lead {term}`, from which raftbox learns the role or the progress of a server.
//! Some rules are built in, and a cluster file can add its own, such as `log.leader`. The servers are called S1 and S2.
//! The exit codes are 0 for a pass, 1 for a failure, 2 for invalid input, and 3 for no result.

use raftbox_test_support::folder::Folder;
use raftbox_test_support::wasi::{module, with_file};

/// Runs two servers that print these lines, with more keys for `[program]`. Returns the output and the exit code.
fn run(lines: [&str; 2], keys: &str) -> (String, u8) {
    let folder = Folder::new();
    // Each server reads its file `/lines` to address 4096, prints it, and then sleeps for ever.
    let prints = "(i32.store (i32.const 0) (i32.const 4096)) (i32.store (i32.const 4) (i32.const 4096))
        (drop (call $read (local.get $fd) (i32.const 0) (i32.const 1) (i32.const 8)))
        (call $print (i32.const 4096) (i32.load (i32.const 8))) (loop (call $sleep (i64.const 1000000000)) (br 0))";
    folder.write("1.wasm", module(&with_file("lines", 0, prints)));
    (1..).zip(lines).for_each(|(node, lines)| folder.write(&format!("{node}.txt"), format!("{lines}\n")));
    folder.write("c.toml", format!("nodes = 2\n[program]\nwasm = '1.wasm'\nfiles.'/lines' = '{{node}}.txt'\n{keys}"));
    folder.command("run @c.toml --quiet")
}

#[test]
fn two_leaders_of_a_term_are_found_in_each_form() {
    // Each case has the line of a new leader, and the rule that it needs, or "" if a built-in rule matches. `N` stands
    // for the number of the node.
    for (line, keys) in [
        (r#"{"@level":"info","@message":"election won","@module":"raft","tally":2,"term":2}"#, ""),
        ("[INFO]  nodeN: election won: term=2 tally=2", ""),
        ("[INFO]  shard7.raft: election won: term=2 tally=2", ""),
        ("raft2026/01/01 00:00:01 INFO: N became leader at term 2", ""),
        ("elected \u{1b}[3mterm\u{1b}[0m\u{1b}[2m=\u{1b}[0m2", "log.leader = 'elected term={term}'"),
        (r#"{"msg": "I lead", "range": "r1", "term": 2}"#, "log.leader = 'msg=I lead range={group} term={term}'"),
    ] {
        let of = |node: &str, term: &str| {
            line.replace("N became", &format!("{node} became"))
                .replace("nodeN", &format!("node{node}"))
                .replace("term 2", &format!("term {term}"))
        };
        let (said, code) = run([&of("1", "2"), &of("2", "2")], keys);
        let names_both = said.contains("S1 and S2 both led term 2") || said.contains("S2 and S1 both led term 2");
        assert!(code == 1 && names_both, "{line}: {said}");
        assert_eq!(run([&of("1", "2"), "a follower"], keys).1, 0, "{line}");
    }
}

/// The prefix of these lines may name a Raft group, or only a logger. So two leaders of one term give no result, and
/// raftbox asks for a rule. Leaders of different terms pass either way. `T` stands for the second term.
#[test]
fn an_unknown_group_is_no_guess() {
    for (first, second) in [
        ("shard1.raft: election won: term=2 tally=2", "shard2.raft: election won: term=T tally=2"),
        ("my-logger 1 became leader at term 2", "my-logger 2 became leader at term T"),
    ] {
        let (said, code) = run([first, &second.replace('T', "2")], "");
        assert!(code == 3 && said.contains("add a rule `log.leader`"), "{said}");
        let (said, code) = run([first, &second.replace('T', "3")], "");
        assert!(code == 0 && said.contains("held: programs-end-well, election-safety"), "{said}");
    }
}

#[test]
fn a_pass_names_the_rules_that_were_off() {
    let line = "election-safety (add `log.leader` with {term})";
    assert!(run(["I lead 2", "hello"], "").0.contains(line));
    assert!(!run(["I lead 2", "hello"], "log.leader = 'I lead {term}'").0.contains(line));
}

#[test]
fn leaders_of_different_groups_are_no_violation() {
    let two_groups = "raft2026 newRaft 1 [peers: [], commit: 0]\nraft2026 newRaft 1 [peers: [], commit: 0]\nraft2026 1 became leader at term 2";
    let won = "raft: election won: term=2 tally=2";
    for (lines, keys) in [
        (["I lead r1 in 2", "I lead r2 in 2"], "log.leader = 'I lead {group} in {term}'"),
        ([two_groups, two_groups], ""),
        ([won, won], "log.built_in = 'off'"),
    ] {
        let (said, code) = run(lines, keys);
        assert_eq!(code, 0, "{said}");
    }

    // Each server is in two Raft groups. Liveness holds if one of them has a leader, and fails if neither has.
    let groups = |first, second| {
        format!("RAFT [a - one] Switching to {first} state\nRAFT [a - two] Switching to {second} state")
    };
    let client = "[client]\nwasm = '1.wasm'\nfiles.'/lines' = '1.txt'";
    assert!(!run([&groups("leader", "follower"), &groups("follower", "follower")], client).0.contains("✗ liveness"));
    assert!(run([&groups("follower", "follower"), &groups("follower", "follower")], client).0.contains("✗ liveness"));
}

#[test]
fn a_rule_that_matches_no_line_is_reported() {
    let rules = "log = { leader = 'I lead', commit = 'safe {index}' }";
    let (said, code) = run(["I lead", "hello"], rules);
    assert!(code == 0 && said.contains("matches `log.commit`") && !said.contains("matches `log.leader`"), "{said}");
    assert!(!run(["I lead", "safe 3"], rules).0.contains("log-rules"));
}
