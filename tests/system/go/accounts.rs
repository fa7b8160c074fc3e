//! Tests the *account* of a failure, the explanation that raftbox prints. It must trace wrong data back to its file,
//! its snapshot or its delete.
//!
//! The account's `chain` lists steps. The mark `!` is on the *wrong step*, which broke the rule, and `unknown` has a
//! note if raftbox cannot identify one. The *harm* is the step at which the violation shows. A *standstill* is a
//! failure in which the cluster makes no progress.
//!
//! All servers and clients are the program `tests/programs/evidence`. `playing` gives it a script, such as `scribble
//! /tmp/a; sleep 1s; exit`. The script from `node(GROUP, VOTERS, ROLE)` reports the start of a Raft node.
//!
//! | verb | the program |
//! |---|---|
//! | `say TEXT` | prints the text; `@raft g 1 ...` reports a step of node 1 in the Raft group `g` |
//! | `save TEXT` | writes the text to `/tmp/data`, and syncs that file but not its folder |
//! | `scribble PATH` | creates a file and syncs its folder, then writes to it without a sync |
//! | `refuse-empty PATH` | panics if the file exists and is empty |
//! | `refuse-data` | panics if `/tmp/data` has any content |
//! | `start-from-data` | reports its start, with the term and the vote from `/tmp/data` |
//! | `operation write 7 ok` | logs a client's operation with its value and its outcome |
//! | `answer-after-peer 7` | syncs once, and answers one read with 7 when a peer's message arrives |
//! | `confirm-after TIME` | connects to S1, and sends that message after this time |
//! | `ask` | reads a value from S1, and logs that operation |
//! | `send SIZE`, `read-full SIZE` | sends messages of this size to S1, or receives them |
//! | `chatter TEXT` | prints the text each millisecond, in another goroutine |
//! | `fail` | exits with code 1, and prints nothing |
//! | `give-up` | fails, because this is no known verb |

use super::evidence::{node, playing};
use crate::tools::{command_in, folder_with, needs_go, on_cluster};
use raftbox_test_support::in_checkout;
use serde_json::Value;
use std::fs;

const CRASH: &str = "step = [{ at = '1s', do = 'crash', node = 'S1' }, { at = '2s', do = 'restart', node = 'S1' }]";

fn account(cluster: &str) -> Value {
    needs_go();
    let (said, code) = on_cluster(cluster, "run c.toml --format=json");
    assert_eq!(code, 1, "{said}");
    serde_json::from_str::<Value>(&said).unwrap_or_else(|_| panic!("{said}"))["accounts"][0].clone()
}

/// Returns the first step of an account that contains a text.
fn step<'a>(account: &'a Value, text: &str) -> Option<&'a Value> {
    account["chain"].as_array().unwrap().iter().find(|line| line["text"].as_str().unwrap().contains(text))
}

/// Returns the account of a server that crashes, loses all unsynced data, and plays its script again. `names` says when
/// a new file's name is durable: with `posix` after a sync of its folder, and with `ext4` after a sync of any changed
/// file too.
fn after_a_crash(names: &str, script: &str) -> Value {
    let disk = format!("disk = {{ names = '{names}', survive = '0' }}");
    account(&format!("nodes = 1\nfor = '3s'\n{disk}\n{CRASH}\nprogram = {{ {} }}", playing(script)))
}

#[test]
fn only_the_damaged_file_that_was_read_is_followed_to_its_write() {
    for (names, read, unread) in [("ext4", "/tmp/a", "/tmp/b"), ("posix", "/tmp/b", "/tmp/a")] {
        let found = after_a_crash(names, &format!("refuse-empty {read}; scribble /tmp/a; scribble /tmp/b; save x"));
        let write = step(&found, &format!("writes to {read}")).unwrap_or_else(|| panic!("{found}"));
        assert!(write["mark"] != "!" && write["source"].to_string().contains("main.scribble"), "{found}");
        assert!(!step(&found, "restarts").unwrap().to_string().contains(unread), "{found}");
        assert_eq!(found["disk"].to_string().contains("also fails"), names == "posix", "{found}");
    }

    let found = after_a_crash("ext4", "refuse-data; save x; scribble /tmp/a");
    assert!(step(&found, "writes to").is_none(), "{found}");
}

#[test]
fn a_lost_name_is_the_wrong_step_only_if_no_other_damaged_file_was_read() {
    let saves = "start-from-data; say @raft g 1 members voters=1; say @raft g 1 term term=1 vote=1; save 1;
        say @raft g 1 candidate term=1; say @raft g 1 vote term=1 for=1; say @raft g 1 leader term=1";
    let found = after_a_crash("posix", saves);
    assert!(step(&found, "creates /tmp/data").is_some_and(|line| line["mark"] == "!"), "{found}");
    assert!(found["disk"].to_string().contains("this seed") && !found["disk"].to_string().contains("also"), "{found}");
    assert!(found["hint"].is_null(), "{found}");

    let found = after_a_crash("posix", &format!("read /tmp/a; scribble /tmp/a; {saves}"));
    assert!(step(&found, "creates /tmp/data").is_some() && found["unknown"].is_string(), "{found}");
}

#[test]
fn the_lost_file_of_bbolt_gets_its_remedies() {
    needs_go();
    let source = |name: &str| fs::read_to_string(in_checkout("tests/programs/engines").join(name)).unwrap();
    let cluster = format!(
        "nodes = 1\nfor = '3s'\ndisk = {{ names = 'posix', survive = '0' }}\n{CRASH}\nprogram.go = 'bbolt'\n\
         client = {{ protocol = 'http', keys = 32 }}"
    );
    let folder = folder_with(&[
        ("go.mod", &source("go.mod")),
        ("go.sum", &source("go.sum")),
        ("bbolt/main.go", &source("bbolt/main.go")),
        ("store/store.go", &source("store/store.go").replace("\tSync(Folder, \"/tmp\")\n", "")),
        ("c.toml", &cluster),
    ]);
    let (said, code) = command_in(&folder, "cluster c.toml");
    let remedies = ["bbolt never syncs", "Sync the folder", "if this is intended, set `disk.names"];
    assert!(code == 1 && remedies.iter().all(|remedy| said.contains(remedy)), "{said}");
}

#[test]
fn a_lost_promise_is_followed_to_the_first_of_two_crashes() {
    // The second process creates the file again, and crashes before it reports a start.
    let saves = "start-from-data; say @raft g 1 members voters=1; say @raft g 1 term term=1 vote=1; save 1;
        say @raft g 1 candidate term=1; say @raft g 1 vote term=1 for=1; say @raft g 1 leader term=1";
    let later = [(2, "scribble /tmp/data"), (3, "start-from-data")]
        .map(|(boot, script)| format!("{{ {}, nodes = ['S1'], boot = {boot} }}", playing(script)));
    let steps = ["crash", "restart", "crash", "restart"].iter().zip(1..);
    let steps =
        Vec::from_iter(steps.map(|(verb, second)| format!("{{ at = '{second}s', do = '{verb}', node = 'S1' }}")));
    let found = account(&format!(
        "nodes = 1\nfor = '5s'\ndisk = {{ names = 'posix', survive = '0' }}\nstep = [{}]\nprogram = {{ {}, other = [{}] }}",
        steps.join(", "),
        playing(saves),
        later.join(", ")
    ));
    for text in ["creates /tmp/data", "restarts; /tmp/data is gone", "/tmp/data lost"] {
        assert!(step(&found, text).is_some(), "{text}: {found}");
    }
}

#[test]
fn a_lost_change_has_its_age_if_linux_would_have_saved_it() {
    for (crash, is_old) in [(1, false), (120, true)] {
        let steps = format!(
            "[{{ at = '{crash}s', do = 'crash', node = 'S1' }}, {{ then = '40s', do = 'restart', node = 'S1' }}]"
        );
        let program = playing("refuse-empty /tmp/a; scribble /tmp/a");
        let found =
            account(&format!("nodes = 1\nfor = '170s'\ndisk.survive = '0'\nstep = {steps}\nprogram = {{ {program} }}"));
        assert!(step(&found, "writes to /tmp/a").is_some(), "{found}");
        assert_eq!(found["age"].to_string().contains("within about 30 s"), is_old, "{found}");
    }
}

#[test]
fn a_wrong_state_is_followed_to_the_server_that_took_its_snapshot() {
    let rule = "log.applied = 'applied {index} {hash}'";
    let takes = |index| {
        let facts = [
            format!("append index={index} term=1"),
            format!("commit index={index}"),
            format!("snapshot index={index} term=1"),
        ];
        facts.map(|fact| format!("say @raft g 1 {fact}; save x;")).concat()
    };
    let leader = playing(&format!("{}{}{} say applied 2 aa", node("g", "1", "leader"), takes(1), takes(2)));
    for install in ["say @raft g 2 install index=1 term=1", ""] {
        let follower = playing(&format!("{} sleep 1s; {install}; say applied 2 bb", node("g", "1", "learner")));
        let program = format!("{leader}, {rule}, other = [{{ {follower}, {rule}, nodes = ['S2'] }}]");
        let found = account(&format!("nodes = 2\nfor = '2s'\nprogram = {{ {program} }}"));
        assert_eq!(found["property"], "state-machine-safety", "{found}");
        for text in ["S1 takes a snapshot up to 1@1", "S2 installs a snapshot up to 1@1"] {
            assert_eq!(step(&found, text).is_some(), !install.is_empty(), "{found}");
        }
        assert!(step(&found, "up to 2@1").is_none(), "{found}");
    }
}

#[test]
fn an_own_snapshot_that_hides_a_newer_one_is_a_step() {
    for own_index in [3, 5] {
        let facts = format!(
            "install index=5 term=1; snapshot index={own_index} term=1; append index=6 term=1; commit index=6; truncate from=6"
        );
        let lines = String::from_iter(facts.split("; ").map(|fact| format!("say @raft g 1 {fact};")));
        let server = playing(&(node("g", "1,2", "follower") + &lines));
        let found = account(&format!("nodes = 1\nfor = '1s'\nprogram = {{ {server} }}"));
        assert_eq!(step(&found, "S1 takes a snapshot").is_some(), own_index == 3, "{found}");
    }
}

/// Returns the account of a run in which the client plays a script, and the server does nothing.
fn of_client(script: &str) -> Value {
    account(&format!("nodes = 1\nfor = '1s'\nprogram = {{ {} }}\nclient = {{ {} }}", playing(""), playing(script)))
}

#[test]
fn a_value_that_returns_has_its_delete() {
    let found =
        of_client("operation write 7 ok; operation delete null ok; operation read null ok; operation read 7 ok; exit");
    assert!(step(&found, "P0's delete").is_some(), "{found}");
}

#[test]
fn a_long_wrong_answer_keeps_its_difference() {
    let padding = "x".repeat(50);
    let [written, read] = ["right", "wrong"].map(|middle| format!("\"{padding}{middle}{padding}\""));
    let found = of_client(&format!("operation write {written} ok; operation read {read} ok; exit"));
    assert!(["xrightx", "xwrongx"].iter().all(|part| found["broken"].to_string().contains(part)), "{found}");
}

#[test]
fn the_failure_of_a_client_is_the_harm() {
    let found = of_client("give-up");
    assert!(found["harm"].is_null() && step(&found, "C1 ends").is_some_and(|line| line["is_harm"] == true), "{found}");
}

#[test]
fn an_exit_has_the_last_line_of_its_own_goroutine() {
    let server = playing("chatter still here; sleep 5ms; say no quorum; sleep 10ms; fail");
    let found = account(&format!("nodes = 1\nfor = '1s'\nprogram = {{ {server} }}"));
    assert!(step(&found, "no quorum; that is the last output of the goroutine that exits").is_some(), "{found}");
}

#[test]
fn only_a_client_without_a_reply_shows_the_goroutines_that_wait() {
    let server = playing("answer-after-peer 7");
    for (client, is_standstill) in [("sleep 500ms; give-up", false), ("confirm-after 1ms; sleep 500ms; give-up", true)]
    {
        let client = playing(&format!("sleep 100ms; {client}"));
        let found = account(&format!("nodes = 1\nfor = '1s'\nprogram = {{ {server} }}\nclient = {{ {client} }}"));
        assert_eq!(found["waits"].to_string().contains("main.answerAfterPeer"), is_standstill, "{found}");
    }
}

#[test]
fn a_standstill_has_a_goroutine_that_times_out_again_and_again() {
    let server = playing(&(node("g", "1", "candidate") + "dial-forever 10.0.0.9:7000"));
    let client = playing("sleep 20s; exit");
    let found = account(&format!("nodes = 1\nfor = '1s'\nprogram = {{ {server} }}\nclient = {{ {client} }}"));
    let wait = found["waits"][0]["text"].to_string();
    assert!(wait.contains("again and again") && wait.contains("main.dialForever"), "{found}");
}

#[test]
fn a_standstill_has_the_error_that_lasts_with_its_count_and_its_source() {
    let early = "say error: early 1; say error: early 2; say error: early 3; say error: early 4;";
    let lasting =
        "sleep 2s; say error: no address of 1; sleep 12s; say error: no address of 2; say error: no address of 3";
    let server = playing(&format!("{}{early}{lasting}", node("g", "1", "candidate")));
    let client = playing("sleep 20s; exit");
    let found = account(&format!("nodes = 1\nfor = '1s'\nprogram = {{ {server} }}\nclient = {{ {client} }}"));

    let error = step(&found, "error: no address of 1; printed 3 times by S1").unwrap_or_else(|| panic!("{found}"));
    assert!(error["source"].to_string().contains("main.play"), "{found}");
    assert_eq!(error["moment"], format!("e{}", error["event"]));
    assert!(step(&found, "error: early").is_none(), "{found}");
}

#[test]
fn a_stale_read_has_the_applied_index_and_the_jump_of_its_server() {
    let facts = "say @raft g 1 append index=1 term=1; say @raft g 1 append index=2 term=1; save x;
        say @raft g 1 commit index=2; say @raft g 1 apply index=1;";
    let server = playing(&format!("{}{facts} answer-after-peer 7", node("g", "1", "leader")));
    let peer = playing("sleep 100ms; confirm-after 2500ms");
    let client = playing("sleep 1s; operation write 7 ok; operation write 8 ok; sleep 1s; ask; exit");
    let program = format!("program = {{ {server}, other = [{{ {peer}, nodes = ['S2'] }}] }}");

    for jumping_server in ["S1", "S2"] {
        let steps = format!("step = [{{ at = '1500ms', do = 'clock', node = '{jumping_server}', jump = '-3s' }}]");
        let found = account(&format!("nodes = 2\nfor = '4s'\n{steps}\n{program}\nclient = {{ {client} }}"));
        assert_eq!(step(&found, "'s clock jumps back").is_some(), jumping_server == "S1", "{found}");

        let answer = step(&found, "S1 had applied up to index 1, and 2 was committed");
        let answer = answer.unwrap_or_else(|| panic!("{found}"));
        assert!(answer["moment"].is_string() && answer["moment"] != format!("e{}", answer["event"]), "{found}");
    }
}

#[test]
fn a_stale_read_has_the_stalled_disk_and_the_age_of_the_message_that_confirmed_it() {
    let steps = "step = [
        { at = '50ms', do = 'stall', node = 'S1' },
        { at = '400ms', do = 'hold', from = ['S2'], to = ['S1'] },
        { at = '1500ms', do = 'complete', node = 'S1' },
        { at = '2500ms', do = 'release' },
    ]";
    let [server, peer] = ["answer-after-peer 7", "sleep 100ms; confirm-after 500ms"].map(playing);
    let client = playing("sleep 1s; operation write 7 ok; operation write 8 ok; sleep 1s; ask; exit");
    let program = format!("program = {{ {server}, other = [{{ {peer}, nodes = ['S2'] }}] }}");
    let found = account(&format!("nodes = 2\nfor = '4s'\n{steps}\n{program}\nclient = {{ {client} }}"));
    for text in ["S1 begins a sync, and its disk stalls for 1.", "S1 gets a message that S2 sent 1.8"] {
        assert!(step(&found, text).is_some(), "{text}: {found}");
    }
}

#[test]
fn the_story_has_one_sentence_for_the_packets_that_a_link_delays() {
    needs_go();
    let [receiver, sender] = ["read-full 10", "sleep 1s; send 10"].map(playing);
    let cluster =
        format!("nodes = 2\nfor = '3s'\nprogram = {{ {receiver}, other = [{{ {sender}, nodes = ['S2'] }}] }}");
    for (step, count) in
        [("do = 'delay', from = ['S2'], to = ['S1'], by = '150ms'", 1), ("do = 'pause', node = 'S1'", 0)]
    {
        let steps = format!("step = [{{ at = '1100ms', {step} }}, {{ at = '2s', do = 'resume', node = 'S1' }}]");
        let (said, _) = on_cluster(&format!("{cluster}\n{steps}"), "run c.toml");
        assert!(said.contains("S2 starts"), "{said}");
        assert_eq!(said.matches("a packet from S2 reaches S1 late").count(), count, "{said}");
    }
}
