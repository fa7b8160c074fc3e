//! Checks that a cluster passes only with evidence: raftbox must have judged something, and must say what it left out.
//! Each broken cluster here has a similar one that passes.
//!
//! All servers and clients are the program `tests/programs/evidence`, which plays a script such as `sleep 2s; exit`.
//! raftbox exits with 0 for a pass, 1 for a failure, 2 for an error, and 3 for a run without a result.
//!
//! | verb | the program |
//! |---|---|
//! | `say TEXT`, `slog TEXT` | prints or logs the text; `@raft GROUP NODE ...` is a *fact*, a report of a Raft step |
//! | `operation write 7 ok` | logs a client's operation with its value and its outcome |
//! | `save TEXT` | writes the text at the start of `/tmp/data`, and syncs that file |
//! | `refuse-data` | panics if `/tmp/data` has any content |
//! | `sync-all` | calls `sync` |
//! | `send SIZE` | sends messages of this size to S1 |
//! | `read-once SIZE`, `read-full SIZE` | receives them; the first fails if a single read gets only a part |
//! | `stay-in-hour` | fails if the hour changes within a minute |

use crate::tools::{needs_go, on_cluster};
use raftbox_test_support::in_checkout;

/// Returns the TOML keys of a program that plays a script. `;` separates the lines of the script.
pub(super) fn playing(script: &str) -> String {
    let lines = Vec::from_iter(script.split(';').map(str::trim).filter(|line| !line.is_empty()));
    format!("go = {:?}, args = {lines:?}", in_checkout("tests/programs/evidence"))
}

/// Runs two seeds of a cluster file, and checks the exit code and that the output contains `text`.
#[track_caller]
fn check(cluster: &str, flags: &str, right_code: i32, text: &str) {
    needs_go();
    let (said, code) = on_cluster(cluster, &format!("cluster c.toml --seeds 0..2 {flags}"));
    let in_one_line = Vec::from_iter(said.split_whitespace()).join(" ");
    assert!(
        code == right_code && in_one_line.contains(text),
        "expected {right_code} and {text:?}, got {code}:\n{cluster}\n{said}"
    );
}

/// Returns the script of a node that starts in a group, and takes a role in term 1.
pub(super) fn node(group: &str, voters: &str, role: &str) -> String {
    let facts =
        ["start term=0 index=0 log-term=0".into(), format!("members voters={voters}"), format!("{role} term=1")];
    facts.map(|fact: String| format!("slog @raft {group} {{node}} {fact};")).concat()
}

#[test]
fn logged_facts_are_judged_and_counted_for_each_group() {
    let cluster = |nodes, script: &str| format!("nodes = {nodes}\nfor = '1s'\nprogram = {{ {} }}", playing(script));
    let leads = node("meta", "1", "leader");
    check(&cluster(2, &leads), "", 1, "both led term 1");
    check(&cluster(1, &format!("{leads} slog @raft: commit 7")), "", 3, "unreadable fact");

    let two_groups = cluster(1, &(leads + &node("data", "1", "follower")));
    check(&two_groups, "", 0, "judged: election-safety, programs-end-well; never:");
    check(&two_groups, "", 0, "not judged in the group data: election-safety");
    check(&two_groups, "--format json", 0, r#""election-safety":2,"leader-append-only":0"#);
}

#[test]
fn an_own_client_must_succeed_after_the_faults() {
    // raftbox replaces `{faults_left}` with the time until the faults end.
    for (ending, code, text) in [
        ("sleep {faults_left}; operation read 7 ok", 0, "judged: linearizability"),
        ("sleep {faults_left}; operation read 8 ok", 1, "no order of the operations"),
        (
            "sleep {faults_left}; operation read 7 fail; sleep 19s; operation read 7 fail",
            1,
            "no operation has succeeded in the 19.",
        ),
        ("sleep {faults_left}; operation read 7 fail", 3, "Let the client try"),
        ("sleep {faults_left}", 0, "left out: recovery (1): the client sent its last operation at 0."),
        ("sleep 2s", 0, "left out: recovery (1): the client ended the run at 2."),
        (r#"say {"client":0,"type":"invoke","op":"read"}; sleep 24s"#, 3, "no operation has succeeded"),
        (r#"say {"client":0,"type":"invoke","op":"read"}; sleep 6s"#, 0, "left out: recovery"),
        ("say client=0 type=invoke op=read", 3, "unreadable entry"),
    ] {
        let client = playing(&format!("operation write 7 ok; operation read 7 ok; {ending}; exit"));
        let crash = "step = [{ at = '1s', do = 'crash', node = 'S1' }]";
        check(
            &format!("nodes = 1\nfor = '5s'\n{crash}\nprogram = {{ {} }}\nclient = {{ {client} }}", playing("")),
            "",
            code,
            text,
        );
    }
}

#[test]
fn each_group_that_runs_needs_a_leader() {
    let cluster = |server: String| {
        format!("nodes = 1\nfor = '1s'\nprogram = {{ {server} }}\nclient = {{ {} }}", playing("sleep 20s; exit"))
    };
    let beside_meta = |data: String| cluster(playing(&(node("meta", "1", "leader") + &data)));
    check(&beside_meta(node("data", "1", "candidate")), "", 1, "no server has led the group data");
    check(&beside_meta(node("data", "1", "follower")), "", 1, "no server has led the group data");
    check(&beside_meta(node("data", "1", "leader")), "", 0, "liveness");
    check(
        &beside_meta(node("data", "1,2,3", "candidate")),
        "",
        0,
        "not judged in the group data: election-safety, liveness",
    );
    check(
        &beside_meta(node("data", "1", "leader") + "say @raft data 1 follower term=1"),
        "",
        0,
        "not judged in the group data: liveness",
    );

    let logging =
        |script| cluster(playing(script) + ", log = { leader = 'leads {group}', candidate = 'asks {group}' }");
    check(&logging("say leads meta; say asks data"), "", 1, "no server has led the group data");
    check(&logging("say leads meta; say asks data; say leads data"), "", 0, "liveness");
}

#[test]
fn servers_that_do_not_replace_a_crashed_leader_violate_liveness() {
    let leader = playing(&node("g", "1,2,3", "leader"));
    let follower = playing(&(node("g", "1,2,3", "follower") + "sleep 40s; say @raft g {node} candidate term=2"));
    let cluster =
        format!("nodes = 3\nprofile = 'chaos'\nprogram = {{ {follower}, other = [{{ {leader}, nodes = ['S1'] }}] }}");
    check(&cluster, "", 1, "although a majority works and is connected: S2 and S3");
}

#[test]
fn only_bytes_that_were_not_rewritten_excuse_a_panic() {
    let steps = "[{ at = '500ms', do = 'fail', node = 'S1' }, { at = '4s', do = 'crash', node = 'S1' }, { at = '5s', do = 'restart', node = 'S1' }]";
    let cluster = |end: &str| {
        let server = playing(&format!("refuse-data; save old; sleep 1s; save new; sleep 1s; {end}"));
        format!("nodes = 1\nfor = '6s'\ndisk.names = 'ext4'\nstep = {steps}\nprogram = {{ {server} }}")
    };
    // The sync of "new" fails. Rewriting all three bytes leaves no excuse for the panic, but rewriting only one does.
    check(&cluster("save all"), "", 1, "cannot load all");
    check(&cluster("save a"), "", 0, "excused: 2 failures");
    check(&cluster("save all; sync-all"), "", 3, "S1 calls sync, which saves nothing");
}

#[test]
fn a_failure_names_the_segments_or_the_clock_that_it_needs() {
    let frames = |read, size| {
        let [receiver, sender] =
            [format!("{read} {size}"), format!("sleep 1s; send {size}")].map(|script| playing(&script));
        format!("nodes = 2\nfor = '9s'\nprogram = {{ {receiver}, other = [{{ {sender}, nodes = ['S2'] }}] }}")
    };
    check(&frames("read-once", 3_000), "--vary none", 0, "ok");
    check(
        &frames("read-once", 3_000),
        "--vary segments",
        1,
        "as on Ethernet (a run with `--set vary=none` has passed)",
    );
    check(&frames("read-once", 20), "--vary segments", 0, "ok");
    check(&frames("read-once", 20), "--vary tiny-segments", 1, "the first bytes of some writes");
    check(&frames("read-full", 3_000), "--vary segments,tiny-segments", 0, "ok");

    let hourly = format!("nodes = 1\nfor = '70s'\nprogram = {{ {} }}", playing("stay-in-hour"));
    check(&hourly, "--vary none", 0, "ok");
    check(&hourly, "--vary clock", 1, "just before a full second and hour");
}
