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
//! applied 3 c      any other text is a printed line; this one reports entry 3 with the hash `c`
//! ```
//!
//! Each row has a script and its result: the text of the excuse, `violated`, `held`, `unknown` (the check could not
//! decide), or `unobserved` (it had nothing to check).

use super::*;
use crate::{Status, state_machine_safety, term_monotonic};
use raftbox_event::{Decision, DiskEncounter, DiskFault, LINE_BYTES_MAX, NAMES_FILE, SERVERS_MAX, SyncScope};

/// Returns the events of a step of a script. `sync_count` counts the syncs that its process has begun. Any other text
/// is a printed line.
fn events<'a>(node: NodeId, step: &'a str, sync_count: &mut u64) -> Vec<Event<'a>> {
    let note = |note: DiskEncounter| vec![Event::Effect(note.effect(node))];
    let disk = |fault| Cause::Disk { node, fault };
    let write = |file| vec![Event::Effect(Effect::Write { node, file, offset: 0, len: 1, hash: 0 })];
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
        "sigterm" => Cause::Terminate { node },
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
            ("eio; write; sync; exit", "violated"),
            ("eio; write; sync; panic: flush: I/O error; exit", "violated"),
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
            ("rot; old boot; exit", "exit on a damaged disk"),
            ("rot; backup; wipe; restore; boot; read; exit", "exit on a damaged disk"),
            ("swap; S2 boot; S2 read; S2 exit", "exit on another server's disk"),
            ("backup; S2 restore; S2 boot; S2 read; S2 exit", "exit on another server's disk"),
            ("rot; exit", "violated"),
            ("rot; boot; panic: bad checksum; exit", "violated"),
            ("rot; boot; read; write; sync; panic: bad checksum; exit", "violated"),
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
            ("done", "early exit of a server without an error"),
            ("sigterm; exit", "exit with an error after SIGTERM"),
            ("sigterm; done", "held"),
            ("sigterm; cannot stop: runtime error: index out of range [1]; exit", "violated"),
        ],
    );
    let restarting = Programs::default().with_starts(Starts::new(BTreeMap::new(), vec![1], None));
    assert_eq!(result(&run(restarting, "exit; boot"), PROGRAMS), "exit of a server with `restart`");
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
