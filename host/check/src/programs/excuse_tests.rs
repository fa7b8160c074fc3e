//! Tests that a pass of real servers is earned: excuses are narrow, no line is dropped, and a held property was tested.
//!
//! An *excuse* keeps a failure from failing the run, because a fault explains it. Each test runs a script. In `eio;
//! exit`, a sync of S1 fails and S1 then exits, which is excused. [`events`] defines all steps, among them:
//!
//! ```text
//! eio, full        a sync fails; a write fails
//! failed write     like `full`, and the machine also records that file 1 was hit
//! rot, swap        a byte of file 1 changes; the server exchanges its disk with the other one
//! read             the server reads damaged or foreign bytes
//! old boot         a boot on a machine of an old release, which does not record reads
//! exit, done       the program exits with code 1; with code 0
//! cut, heal        the link from S1 to S2 goes down; it comes up
//! leads, success   the server becomes the leader; it answers an operation that succeeds
//! applied 3 c      any other text is a printed line; this one reports entry 3 with the hash `c`
//! ```
//!
//! Each row has a script and its result: the text of the excuse, `violated`, `held`, `unknown` (the check could not
//! decide), or `unobserved` (it had nothing to check).

use super::*;
use crate::{Status, state_machine_safety, term_monotonic};
use raftbox_event::{
    Decision, DiskEncounter, DiskFault, LINE_BYTES_MAX, MessageName, NAMES_FILE, SERVERS_MAX, Signal, SyncScope,
};
use raftbox_observe::host_line::UnsupportedCall;

/// Returns the events of a step of a script. `sync_count` counts the syncs that its process has begun. Any other text
/// is a printed line.
fn events<'a>(node: NodeId, step: &'a str, sync_count: &mut u64) -> Vec<Event<'a>> {
    let note = |note: DiskEncounter| vec![Event::Effect(note.effect(node))];
    let disk = |fault| Cause::Disk { node, fault };
    let write = |file| vec![Event::Effect(Effect::Write { node, file, offset: 0, len: 1, hash: 0 })];
    let message = MessageName { from: Endpoint::Node(node), to: Endpoint::Client(1), n: 0 };
    let cause = match step {
        "boot" => return [events(node, "old boot", sync_count), note(DiskEncounter::NothingRead)].concat(),
        "old boot" => {
            *sync_count = 0;
            Cause::Boot { node, survivors: Vec::new() }
        }
        "read" => return note(DiskEncounter::ReadsDamage),
        "write" => return write(1),
        "write other" => return write(2),
        "failed write" => {
            let note = Event::Effect(DiskEncounter::failed_write(node, &[1, 0, 0, 0]));
            return [events(node, "full", sync_count), vec![note]].concat();
        }
        "unlink" => return write(NAMES_FILE),
        "earlier error" => return note(DiskEncounter::EarlierError),
        "sigterm" => Signal::Terminate.to(node),
        "begin sync" => {
            *sync_count += 1;
            return vec![Event::Effect(SyncScope::with_names(1).effect(node, *sync_count - 1))];
        }
        "end sync" | "fail sync" => {
            Cause::Synced { node, boot: 1, sync: *sync_count - 1, status: -i32::from(step == "fail sync") }
        }
        "sync" => return [events(node, "begin sync", sync_count), events(node, "end sync", sync_count)].concat(),
        "eio" => return [events(node, "begin sync", sync_count), events(node, "fail sync", sync_count)].concat(),
        "full" => Cause::Decide { node, boot: 1, call: 0, n: 0, decision: Decision::Failed { status: -1 } },
        "rot" => disk(DiskFault::Rot { file: 1, offset: 0, xor: 1 }),
        "wipe" => disk(DiskFault::Wiped),
        "swap" => disk(DiskFault::Swapped { with: 3 - node }),
        "backup" => disk(DiskFault::BackedUp),
        "restore" => disk(DiskFault::Restored { from: 1 }),
        "wait" => Cause::Wake { node, boot: 1, alarm: 0 },
        "crash" => Cause::Crash { node },
        "cut" | "heal" => Cause::Link { from: Endpoint::Node(1), to: Endpoint::Node(2), up: step == "heal" },
        "send" => return vec![Event::Effect(Effect::Sent { message, operation: 0, bytes: &[] })],
        "arrive" => Cause::Deliver { message, copy: 0, keep: false, alterations: Vec::new() },
        "lose" => Cause::Lose { message, keep: false },
        "failed read" => return note(DiskEncounter::FailedRead),
        "leads" => return events(node, "became leader at term 1", sync_count),
        "success" => {
            let entry = br#"{"process": 0, "type": "ok", "f": "read"}"#;
            let printed = Event::Effect(Effect::Printed { node: SERVERS_MAX + 1, line: entry });
            return [events(node, "arrive", sync_count), vec![printed]].concat();
        }
        _ if let Some(fact) = step.strip_prefix("@raft ") => {
            return vec![Event::Effect(Effect::Note {
                node,
                kind: raftbox_observe::facts::NOTE,
                body: fact.as_bytes(),
            })];
        }
        "trap" => return vec![Event::Effect(Effect::Trapped { node })],
        "exit" | "done" => return vec![Event::Effect(Effect::Exited { node, code: (step == "exit").into() })],
        _ => {
            return step
                .as_bytes()
                .chunks(LINE_BYTES_MAX)
                .map(|line| Event::Effect(Effect::Printed { node, line }))
                .collect();
        }
    };
    vec![Event::Cause(cause)]
}

/// Runs two servers and a client. A step belongs to S1 unless it begins with `S2 ` or `C1 `, and `wait` takes two
/// seconds.
fn run(mut programs: Programs, script: &str) -> Programs {
    let steps = script.split("; ").map(|step| match step.split_once(' ') {
        Some(("S2", step)) => (2, step),
        Some(("C1", step)) => (SERVERS_MAX + 1, step),
        _ => (1, step),
    });
    let boots = [1, 2, SERVERS_MAX + 1].map(|node| (node, "boot"));
    let all = boots.into_iter().chain(steps).chain([(SERVERS_MAX + 1, "done")]);

    let mut at = 0;
    let mut sync_count = BTreeMap::new();
    for (index, (node, step)) in (0..).zip(all) {
        at += if step == "wait" { 2_000_000 } else { 1 };
        for event in &events(node, step, sync_count.entry(node).or_default()) {
            programs.observe(&Observed { index, at, event, note: None });
        }
    }
    programs.finish();
    programs
}

/// Returns the checkers for two servers. `groups` has the name of each server's Raft group.
fn cluster(members: &[NodeId], groups: [&str; 2]) -> Programs {
    let rules = vec![("applied", "applied {index} {hash}".into()), ("term", "term {term}".into())];
    let progress = Progress::new(rules, true, members.into()).with_groups(groups.map(String::from).into());
    Programs::new(vec![0; 2], Logs::default(), Some(60_000_000..70_000_000)).with_replicas(progress, None)
}

/// Returns the excuse or the status of a property.
fn result(programs: &Programs, property: &str) -> String {
    let rulings = programs.rulings(programs.judge_history().as_ref());
    let excuse = programs.excuses().into_iter().find(|excuse| excuse.property == property);
    match (rulings.iter().find(|ruling| ruling.property == property).map(|ruling| &ruling.status), excuse) {
        (Some(Status::Violated(_)), _) => "violated".into(),
        (_, Some(excuse)) => excuse.reason.to_string(),
        (Some(Status::Held), _) => "held".into(),
        (Some(Status::Unknown(_)), _) => "unknown".into(),
        (Some(Status::Unobserved(_)) | None, _) => "unobserved".into(),
    }
}

/// Checks the result of each script, and that each excused failure counts if excuses are off.
fn check(property: &str, cases: &[(&str, &str)]) {
    for (script, expected) in cases {
        let [on, off] = [true, false].map(|are_on| run(cluster(&[1, 2], ["", ""]).with_excuses(are_on), script));
        assert_eq!(result(&on, property), *expected, "{}", quote(script));
        // Only the text of an excuse has a space.
        assert_eq!(result(&off, property), if expected.contains(' ') { "violated" } else { expected });
        assert_eq!(off.excuses(), []);
    }
}

#[test]
fn a_disk_error_excuses_an_exit_until_new_data_is_synced() {
    check(
        PROGRAMS,
        &[
            ("eio; panic: no; exit", "exit after a failed sync"),
            ("full; panic: no; trap", "exit after a failed write"),
            ("eio; wait; panic: no; exit", "exit after a failed sync"),
            ("begin sync; full; write; end sync; exit", "exit after a failed write"),
            ("write; full; unlink; sync; exit", "exit after a failed write"),
            ("eio; write; sync; earlier error; exit", "exit after a failed sync"),
            ("eio; write; sync; panic: no; exit", "exit after a failed sync"),
            ("eio; write; sync; write; sync; exit", "violated"),
            ("eio; wait; write other; sync; exit", "violated"),
            ("eio; wait; write; sync; panic: flush: I/O error; exit", "violated"),
            ("eio; recovered: runtime error: index out of range [1]; wait; exit", "violated"),
            ("eio; panic: assignment to entry in nil map; exit", "violated"),
            ("eio; thread 'a' panicked at a.rs:1:1:; index out of bounds: 1; exit", "violated"),
            ("eio; trying again; trap", "violated"),
            ("eio; S2 exit", "violated"),
            ("full; boot; exit", "violated"),
        ],
    );
}

#[test]
fn a_failed_write_excuses_an_exit_until_its_file_is_saved_again() {
    check(
        PROGRAMS,
        &[
            ("failed write; wait; write other; sync; panic: no; exit", "exit after a failed write"),
            ("failed write; write; sync; panic: no; exit", "exit after a failed write"),
            ("failed write; wait; write; panic: no; exit", "exit after a failed write"),
            ("failed write; wait; write; sync; panic: no; exit", "violated"),
            ("failed write; write other; sync; panic: assignment to entry in nil map; exit", "violated"),
            ("failed write; boot; exit", "violated"),
        ],
    );
}

#[test]
fn damage_moves_with_the_data_and_an_empty_disk_has_none() {
    check(
        PROGRAMS,
        &[
            ("rot; boot; read; exit; boot; read; wait; panic: no; exit", "exit on a damaged disk"),
            ("rot; boot; read; write; sync; read; exit", "exit on a damaged disk"),
            ("rot; boot; read; write; sync; panic: bad checksum; exit", "exit on a damaged disk"),
            ("rot; old boot; exit", "exit on a damaged disk"),
            ("rot; backup; wipe; restore; boot; read; exit", "exit on a damaged disk"),
            ("swap; S2 boot; S2 read; S2 exit", "exit on another server's disk"),
            ("backup; S2 restore; S2 boot; S2 read; S2 exit", "exit on another server's disk"),
            ("rot; exit", "violated"),
            ("rot; boot; panic: bad checksum; exit", "violated"),
            ("rot; boot; read; wait; write; sync; wait; panic: bad checksum; exit", "violated"),
            ("rot; wipe; old boot; exit", "violated"),
            ("backup; rot; restore; old boot; exit", "violated"),
            ("swap; swap; boot; read; exit", "violated"),
        ],
    );
}

#[test]
fn other_exits_of_servers_are_counted() {
    check(
        PROGRAMS,
        &[
            ("sigterm; exit", "exit with an error after SIGTERM"),
            ("sigterm; done", "held"),
            ("sigterm; cannot stop: runtime error: index out of range [1]; exit", "violated"),
        ],
    );
}

/// Returns the checkers for two servers, of which those in `restarted` have the key `restart`. S1 expects two exits.
fn supervised(restarted: &[NodeId]) -> Programs {
    let expected = BTreeMap::from([(1, vec![ExpectedExit::Code(75), ExpectedExit::Line("lease".into())])]);
    let rules = ExitRules { expected, has_clients: true, has_random_faults: false };
    Programs::new(vec![0; 2], Logs::new(2, Vec::new()), Some(60_000_000..70_000_000))
        .with_starts(Starts::new(BTreeMap::new(), restarted.into(), None))
        .with_exits(rules, None, Latencies { packet: 1_000, sync: 1_000, bandwidth: 0 })
}

/// Returns the result of `programs-end-well`. A run without a result has none, whatever was excused in it.
fn exit_result(programs: &Programs) -> String {
    let has_no_result = programs.exit_rulings().iter().all(|ruling| matches!(ruling.status, Status::Unknown(_)));
    if has_no_result { "unknown".into() } else { result(programs, PROGRAMS) }
}

#[test]
fn a_restarted_server_may_exit_only_while_it_starts_or_near_a_fault() {
    const START: &str = "exit while the cluster starts";
    const FAULT: &str = "exit during or just after a fault";
    for (script, expected) in [
        ("exit; boot; exit; boot; wait", START),
        ("S2 leads; wait; exit; boot; success", START),
        ("leads; exit; boot; wait", "violated"),
        ("success; exit; boot; wait", "violated"),
        ("S2 leads; applied 1 a; exit; boot; wait", START),
        ("leads; done; boot; wait", "unknown"),
        // The server never runs, or nothing shows that it was still starting.
        ("exit; boot", "unknown"),
        ("cut; exit; boot; exit", "unknown"),
        ("wait; exit; boot; wait", "unknown"),
        // Each kind of fault, while it lasts, just after it, and later.
        ("leads; cut; wait; exit", FAULT),
        ("leads; cut; wait; heal; done", FAULT),
        ("leads; cut; heal; wait; exit", "violated"),
        ("leads; S2 crash; wait; exit", FAULT),
        ("leads; S2 crash; S2 boot; wait; exit", "violated"),
        ("leads; send; wait; exit", FAULT),
        ("leads; send; wait; arrive; exit", FAULT),
        ("leads; send; arrive; exit", "violated"),
        // A lost packet is a fault only if its link stays bad, or if an election follows.
        ("leads; wait; lose; lose; exit", "violated"),
        ("leads; lose; wait; lose; exit", FAULT),
        ("leads; lose; wait; send; arrive; lose; exit", "violated"),
        ("leads; wait; lose; S2 became leader at term 2; exit", FAULT),
        ("leads; wait; lose; became follower at term 1; steps down; wait; exit", FAULT),
        ("leads; lose; wait; S2 became leader at term 2; exit", "violated"),
        ("leads; begin sync; wait; end sync; exit", FAULT),
        ("leads; sync; exit", "violated"),
        ("leads; cut; panic: no; exit", "violated"),
        // The election after a fault counts, however long it takes.
        ("success; S2 leads; S2 crash; S2 boot; wait; exit", FAULT),
        ("success; S2 leads; S2 crash; S2 boot; wait; leads; wait; exit", "violated"),
        // A slow first election makes the period longer.
        ("wait; wait; leads; cut; heal; wait; exit", FAULT),
        // One exit does not excuse the next one.
        ("leads; cut; heal; exit; wait; boot; leads; wait; exit", "violated"),
    ] {
        assert_eq!(exit_result(&run(supervised(&[1]), script)), expected, "{script}");
    }
}

#[test]
fn a_server_that_quits_leaves_no_result_unless_it_was_removed_or_its_exit_is_listed() {
    let members = "@raft g 1 start term=0 index=0 log-term=0; S2 @raft g 2 start term=0 index=0 log-term=0; \
        S2 @raft g 2 members voters=1,2; S2 @raft g 2 leader term=1";
    for (script, expected) in [
        ("usage: store serve; done", "unknown"),
        ("cut; done", "unknown"),
        ("lost the lease; exit", "exit that `exits` lists"),
        ("lost the lease; lost the log; exit", "violated"),
        ("S2 lost the lease; S2 exit", "violated"),
        ("panic: lost the lease; exit", "violated"),
        (&format!("{members}; done"), "unknown"),
        (&format!("{members}; @raft g 1 members voters=2; done"), "unknown"),
        (&format!("{members}; S2 @raft g 2 members voters=2; done"), "exit of a removed member"),
    ] {
        assert_eq!(exit_result(&run(supervised(&[]), script)), expected, "{script}");
    }
    assert_eq!(exit_result(&run(supervised(&[]).with_excuses(false), "done")), "violated");
}

#[test]
fn a_disk_error_stops_excusing_a_server_that_goes_on_without_a_sync() {
    check(
        PROGRAMS,
        &[
            ("failed write; wait; write; wait; panic: no; exit", "violated"),
            ("failed write; wait; write other; wait; panic: no; exit", "violated"),
            ("failed read; wait; success; wait; panic: no; exit", "violated"),
            ("failed read; wait; applied 1 a; wait; exit", "violated"),
            // The server has only closed its files, at once or at the end of a long shutdown.
            ("failed read; write; sync; wait; wait; exit", "exit after a failed read"),
            ("failed read; write; wait; write; sync; exit", "exit after a failed read"),
            ("failed read; wait; S2 success; wait; exit", "exit after a failed read"),
            // A new error has its own excuse, and does not revive the old one.
            ("failed read; wait; write; wait; eio; exit", "exit after a failed sync"),
            ("failed read; wait; write; wait; eio; wait; write; sync; exit", "violated"),
        ],
    );
    check(
        MEMBER_CATCHES_UP,
        &[
            ("applied 1 a; full; wait; write; wait; S2 applied 3 c", "lag after a failed write"),
            ("full; wait; applied 1 a; wait; S2 applied 3 c", "violated"),
        ],
    );
}

#[test]
fn a_failure_just_after_a_missing_call_leaves_no_result_unless_a_process_has_done_without_it() {
    let call = |name| HostLine::Unsupported(UnsupportedCall { name, test: None }).to_string();
    let mount = call("mount");
    check(
        PROGRAMS,
        &[
            (&format!("{mount}; exit"), "unknown"),
            (&format!("{mount}; panic: assignment to entry in nil map; trap"), "unknown"),
            (&format!("{}; wait; {mount}; exit", call("prctl")), "unknown"),
            (&format!("{mount}; wait"), "held"),
            (&format!("{mount}; wait; exit"), "violated"),
            (&format!("{mount}; wait; crash; boot; {mount}; exit"), "violated"),
            (&format!("{mount}; S2 {mount}; exit; wait"), "violated"),
            (&format!("{mount}; crash; boot; exit"), "violated"),
            (&format!("S2 exit; {mount}; exit"), "violated"),
        ],
    );

    let old_run = run(cluster(&[1, 2], ["", ""]).with_excuses_of_0_1_7(true), &format!("{mount}; exit"));
    assert_eq!(result(&old_run, PROGRAMS), "violated");
}

#[test]
fn a_run_of_an_old_release_keeps_its_excuses() {
    for (restarted, script, expected) in [
        (&[1][..], "leads; exit; boot", "exit of a server with `restart`"),
        (&[], "done", "early exit of a server without an error"),
        (&[], "failed read; wait; write; wait; exit", "exit after a failed read"),
    ] {
        assert_eq!(exit_result(&run(supervised(restarted).with_excuses_of_0_1_7(true), script)), expected, "{script}");
    }
}

#[test]
fn a_server_cannot_switch_the_rules_of_raft_off() {
    let start = |group, id, term| format!("@raft {group} {id} start term={term} index=0 log-term=0");
    let first = start("?1", 1, 2);
    let forced = "@raft ?1 1 start term=2 index=3 log-term=2 committed-change=true";
    let two_groups = |second_id| format!("{first}; {}; @raft ?1 1 leader term=2", start("?2", second_id, 0));

    // Each row has a script, the start of the reason for no result, and whether `rescue = true` allows the step.
    for (script, expected, can_be_allowed) in [
        (format!("{first}; boot; {first}"), "", true),
        (format!("{first}; @raft ? 1 override call=Recover caller=a.go:4"), "S1 calls Recover at a.go:4.", true),
        (format!("{first}; @raft ? 1 override"), "S1 prints `@raft ? 1 override`", true),
        (format!("{first}; @raft ?1 1 override cause=ids"), "S1 ", false),
        (format!("{first} tap=a; @raft ?1 1 override cause=ids"), "S1 has a tap that needs IDs", false),
        (format!("{first}; boot; {forced}"), "S1 restarts with members", true),
        (format!("{first}; {}", start("?2", 1, 0)), "S1 starts the node 1 again", true),
        (format!("S2 {first}; {first}; S2 @raft ?1 1 leader term=2"), "S1 starts the node 1, which runs on S2", false),
        (format!("S2 {first}; {first}"), "S1 starts the node 1, which runs on S2", false),
        (format!("S2 {first}; S2 crash; {first}"), "", true),
        (two_groups(1), "S1 starts a second node with the ID 1", true),
        (two_groups(2), "", true),
    ] {
        let reason = |programs: Programs| {
            let rulings = run(programs.with_servers(Vec::new(), false), &script).rulings(None);
            let ruling = rulings.iter().find(|ruling| ruling.property == facts::NAME);
            ruling.and_then(crate::Ruling::inconclusive).unwrap_or_default()
        };
        let refused = reason(supervised(&[]).with_rescuers(vec![2]));
        assert!(refused.starts_with(expected) && refused.is_empty() == expected.is_empty(), "{script}: {refused}");
        assert_eq!(reason(supervised(&[]).with_rescuers(vec![1])).is_empty(), can_be_allowed, "{script}");
        assert_eq!(reason(supervised(&[]).with_excuses_of_0_1_7(true)), "", "{script}");
    }
}

#[test]
fn a_server_that_works_after_a_disk_fault_must_catch_up() {
    check(
        MEMBER_CATCHES_UP,
        &[
            ("applied 1 a; eio; wait; applied 1 a; S2 applied 3 c", "lag after a failed sync"),
            ("rot; boot; read; S2 applied 3 c", "lag on a damaged disk"),
            ("rot; boot; S2 applied 3 c", "violated"),
            ("eio; write; sync; applied 2 b; S2 applied 3 c", "violated"),
            ("wipe; boot; S2 applied 3 c", "violated"),
            ("eio; restored snapshot, applied 3 c; S2 applied 3 c", "held"),
            ("applied 1 a; done; S2 done", "unobserved"),
        ],
    );
}

#[test]
fn replicas_are_compared_within_their_group() {
    let safety = state_machine_safety::NAME;
    let long = format!("applied 1 {0}a; S2 applied 1 {0}b", "0".repeat(LINE_BYTES_MAX));
    check(
        safety,
        &[
            ("applied 1 a; applied 1 a; S2 applied 2 b", "unobserved"),
            ("applied 1 a; S2 applied 1 a", "held"),
            ("applied 1 sum a; applied 2 sum b; S2 applied 1 sum c", "unobserved"),
            ("applied 1 a; boot; applied 1 a", "held"),
            ("applied 1 n=1,crc=a; S2 applied 1 n=1,crc=b", "unknown"),
            ("applied 1 n=1,crc=a, S1; S2 applied 1 n=1,crc=a; S2 applied 1 n=1,crc=a)", "held"),
            (&long, "violated"),
        ],
    );
    check(term_monotonic::NAME, &[("term 1; S2 term 1", "unobserved"), ("term 1; term 2", "held")]);
    let apart = run(cluster(&[1, 2], ["", "b"]), "applied 1 a; S2 applied 1 b; S2 applied 2 c");
    assert_eq!([result(&apart, safety), result(&apart, MEMBER_CATCHES_UP)], ["unobserved", "held"]);
    let silent = |group| result(&run(cluster(&[1], ["", group]), "applied 1 a"), MEMBER_CATCHES_UP);
    assert_eq!([silent(""), silent("proxy")], ["unknown", "held"]);
}

#[test]
fn the_state_of_one_replica_is_no_comparison() {
    let judged = |members: &[NodeId]| {
        let progress = Progress::new(Vec::new(), true, members.into()).with_groups(vec![String::new(); 2]);
        let replies = members.iter().map(|&server| format!("C1 {}", ClientLine::State { server, state: "7f".into() }));
        let programs = cluster(members, ["", ""]).with_replicas(progress, None);
        result(&run(programs, &Vec::from_iter(replies).join("; ")), MEMBER_CATCHES_UP)
    };
    assert_eq!([judged(&[1]), judged(&[1, 2])], ["unobserved", "held"]);
}

#[test]
fn a_failed_test_of_a_client_counts_whatever_its_exit_code() {
    check(
        PROGRAMS,
        &[("C1 --- FAIL: TestA (0.00s)", "violated"), ("C1 --- PASS: TestA (0.00s); C1 panic: no", "held")],
    );
}

#[test]
fn each_assertion_is_judged_or_leaves_no_result() {
    let always = |holds: bool, bytes: usize| {
        let details = format!(r#""details":{{"process":1,"type":"ok","f":"{}"}}"#, "x".repeat(bytes));
        format!(
            r#"{{"antithesis_assert":{{"hit":true,"assert_type":"always","message":"m",{details},"condition":{holds}}}}}"#
        )
    };
    let (right, wrong, long) = (always(true, 0), always(false, 0), always(false, 2 * LINE_BYTES_MAX));
    check(
        crate::OWN_PROPERTIES,
        &[
            (&always(true, LINE_BYTES_MAX), "held"),
            (&long, "violated"),
            (&long[..LINE_BYTES_MAX], "unknown"),
            (&format!("{right}{wrong}"), "violated"),
            (&wrong.replace("hit", "met"), "unknown"),
            (&wrong.replace("true", "false"), "unobserved"),
            (&format!("full; {wrong}"), "false assertion after a failed write"),
            (&format!("full; write; sync; {wrong}"), "violated"),
        ],
    );
}

#[test]
fn an_unreadable_entry_or_value_leaves_no_result() {
    check(
        crate::LINEARIZABILITY,
        &[
            (r#"12:00 {"process": 0, "type": "ok", "f": "read"}"#, "unknown"),
            (r#"{"Process": 0, "Type": "invoke", "F": "read"}"#, "unknown"),
            (r#"{"process": 0, "ty"#, "unknown"),
            (r#"{"process": "compactor", "type": "ok"}"#, "unobserved"),
            (r#"{"process": 7, "type": "info", "msg": "ready"}"#, "unobserved"),
        ],
    );
    check(
        LOG_RULES,
        &[
            ("term 99999999999999999999", "unknown"),
            ("term 0x1f", "unknown"),
            ("applied 1 [1 2]", "unknown"),
            ("applied the settings", "unobserved"),
        ],
    );
}

#[test]
fn a_defect_counts_although_the_http_server_recovers() {
    let logged = |message| format!("12:00:01 http: panic serving 10.0.1.1:4: {message}");
    check(PROGRAMS, &[(&logged("assignment to entry in nil map"), "violated"), (&logged("not the leader"), "held")]);
}
