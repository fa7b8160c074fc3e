//! Checks that raftbox finds mistakes in the code around hashicorp/raft, with three tools:
//!
//! - A *lever* is an action that raftbox asks of a server's Raft library, such as a snapshot.
//! - A *move* is a named sequence of faults that leads the servers into one situation.
//! - An *order* is a client's request that a step sends to a chosen server.
//!
//! The servers are `tests/programs/around`, whose header lists their modes. Each mode is one mistake, or a *twin*
//! without it: `right` or `right-disk`.

use crate::tools::{needs_go, on_cluster};
use raftbox_test_support::in_checkout;
use serde_json::Value;

const CLIENT: &str = "
    client.protocol = 'http'
    client.port = 7000
    client.timeout = '400ms'
    client.cas = 'PUT /{key}?old={old} {value}'
    client.delete = 'DELETE /{key}'
    client.rejected = [421]
";

/// Runs the servers of `tests/programs/around` in a mode, with more keys at the top of their file.
fn run(mode: &str, keys: &str, words: &str) -> (String, i32) {
    needs_go();
    let source = in_checkout("tests/programs/around");
    let program = format!("program = {{ go = {source:?}, args = ['-id={{node}}', '-mode={mode}'] }}");
    on_cluster(&format!("nodes = 3\n{program}\n{keys}\n{CLIENT}"), words)
}

/// Runs some seeds, and returns their result in JSON with the exit code. Its `scope` says what was tested.
fn search(mode: &str, keys: &str, seeds: &str) -> (Value, i32) {
    let (said, code) = run(mode, keys, &format!("cluster c.toml --seeds={seeds} --jobs=1 --format=json"));
    let json = said.lines().find_map(|line| serde_json::from_str(line).ok());
    (json.or_else(|| serde_json::from_str(&said[said.find('{')?..]).ok()).unwrap_or_else(|| panic!("{said}")), code)
}

/// Returns the keys of a run whose only faults are these moves.
fn only_moves(names: &[&str]) -> String {
    let steps = Vec::from_iter(
        names.iter().map(|name| format!("{{ at = '600ms', do = 'move', what = '{name}', by = '1500ms' }}")),
    );
    format!("for = '3s'\nstep = [{}]", steps.join(", "))
}

#[test]
fn each_move_finds_its_mistake_and_spares_the_twin() {
    for (names, mistake, twin) in [
        (&["late-replies"][..], "verify", "right"),
        (&["lagging-leader"], "no-barrier", "right"),
        (&["late-forward"], "retry-forward", "right"),
        (&["catch-up", "follower-leads"], "merge-restore", "right"),
        (&["slow-snapshot", "follower-leads"], "live-snapshot", "right"),
        (&["crash-in-apply", "follower-leads"], "index-first", "right-disk"),
        (&["slow-snapshot", "follower-leads"], "short-restore", "right-disk"),
        (&["full-in-apply", "follower-leads"], "failed-apply", "right-disk"),
        (&["lonely-start"], "lonely-read", "right"),
    ] {
        let keys = only_moves(names);
        let (said, code) = run(mistake, &keys, "cluster c.toml --seeds=0..4 --jobs=1 --fail-fast");
        let quote = said.lines().find(|line| line.trim_start().starts_with("move "));
        assert!(code == 1 && said.contains("linearizability"), "{mistake}: {said}");
        assert!(quote.is_some_and(|line| line.contains(names[0])), "{mistake}: {said}");

        let (result, code) = search(twin, &keys, "0..2");
        let moves = &result["scope"]["moves"];
        assert!(code == 0 && names.iter().all(|name| moves[name].as_u64() > Some(0)), "{names:?}: {result}");
    }
}

#[test]
fn a_variation_adds_its_request_and_its_second_fault() {
    // Counts the deletes that raftbox orders, and the jumps of a clock.
    let events = |keys: &str| {
        let step = format!("{{ at = '600ms', do = 'move', what = 'lagging-leader', by = '1500ms'{keys} }}");
        let (said, code) = run("right", &format!("for = '3s'\nstep = [{step}]"), "run c.toml --seed=0 --events");
        assert_eq!(code, 0, "{said}");
        let count = |text: &str| said.lines().filter(|line| line.contains(text)).count();
        [count("raftbox asks C1 to delete"), count("· clock")]
    };
    assert_eq!(events(""), [0, 0]);
    assert_eq!(events(", ask = 'delete', also = 'clock', jump = '-2s'"), [3, 1]);
}

#[test]
fn a_short_reign_has_two_elections_and_each_voter_leads_at_the_end() {
    let (result, code) = search("right", &only_moves(&["short-reign", "each-leads"]), "0..1");
    let scope = &result["scope"];
    assert_eq!(
        (code, &scope["moves"]["short-reign"], &scope["moves"]["each-leads"]),
        (0, &1.into(), &3.into()),
        "{result}"
    );
    assert!(scope["reached"]["changes of leader"].as_u64() >= Some(4), "{result}");
}

#[test]
fn a_move_that_misses_is_repaired_and_reported() {
    // The move waits only 30 ms (`by`), and no election ends so soon. The later steps check that its cuts are healed.
    let keys = "for = '2s'\nstep = [{ at = '600ms', do = 'move', what = 'short-reign', by = '30ms' }, \
                { at = '900ms', do = 'expect', that = 'S1 reaches S2' }, { then = '0s', do = 'expect', that = 'S2 reaches S3' }]";
    let (said, code) = run("right", keys, "cluster c.toml --seeds=0..2 --jobs=1");
    assert!(code == 0 && said.contains("the move `short-reign` never reached its situation"), "{said}");
}

#[test]
fn chaos_tests_a_restore_only_with_its_levers() {
    let chaos = "profile = 'chaos'\nfaults.rot = false";
    // In seed 4, a deposed leader trims its log, and the library keeps it from catching up.
    let known = "known = [{ property = 'member-catches-up', cause = 'bug of hashicorp/raft', reason = 'reported' }]";
    let (said, code) =
        run("merge-restore", &format!("{chaos}\n{known}"), "cluster c.toml --seeds=2..20 --jobs=1 --fail-fast");
    assert!(code == 1 && said.contains("linearizability"), "{said}");
    assert!(said.contains("`faults.compact = false` stops that"), "{said}");

    let (said, code) = run("merge-restore", &format!("{chaos}\nfaults.compact = false"), "cluster c.toml --seeds=2..4");
    let warning =
        "no restore was tested, because no server installed a snapshot; lower the servers' snapshot threshold";
    assert!(code == 0 && said.contains(warning), "{said}");
}

/// A follower misses a delete, catches up by a snapshot, leads, and is asked for that key.
/// With many keys, the workers do not overwrite each deleted one before it is read.
const BY_HAND: &str = "for = '2s'\nclient.keys = 32\nstep = [
    { at = '600ms', do = 'stall', node = 'follower', what = 'applying' },
    { then = '0s', do = 'request', client = 'C1', ask = 'put', key = 'k2', value = '900', answer = 'done' },
    { once = 'answer to C1 = done', do = 'expect', that = 'applied of follower < applied of leader' },
    { then = '100ms', do = 'complete', node = 'follower', what = 'applying' },
    { once = 'follower reports apply', do = 'cut', from = ['leader'], to = ['follower'] },
    { then = '500ms', do = 'request', client = 'C1', ask = 'delete', key = 'k2', node = 'leader' },
    { once = 'answer to C1 = done', do = 'compact', node = 'leader' },
    { once = 'leader reports snapshot', do = 'heal' },
    { once = 'snapshots installed by follower = 1', do = 'snapshot', node = 'leader' },
    { once = 'follower has the log of leader', do = 'transfer', node = 'follower' },
    { once = 'elections = 2', do = 'expect', that = 'snapshots installed by leader = 1' },
    { then = '0s', do = 'request', client = 'C1', ask = 'get', key = 'k2', answer = 'nothing' },
]";

#[test]
fn steps_do_the_same_by_hand() {
    let (said, code) = run("right", BY_HAND, "cluster c.toml --seed=0");
    assert_eq!(code, 0, "{said}");
    for sentence in ["waits before applying entries", "has taken the snapshot and trimmed its log", "hands over to S"] {
        assert!(said.contains(sentence), "{sentence}: {said}");
    }

    let (said, code) = run("merge-restore", BY_HAND, "cluster c.toml --seed=0");
    assert!(code == 1 && said.contains("linearizability is violated"), "{said}");
}

#[test]
fn a_run_with_levers_and_orders_repeats_from_its_file() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("moves.run");
    let keys = only_moves(&["slow-snapshot", "follower-leads"]);
    let (first, _) = run("right", &keys, &format!("cluster c.toml --seed=0 --quiet --out {}", file.display()));
    let (again, code) = on_cluster("", &format!("replay {} --quiet", file.display()));

    let digest = first.lines().find(|line| line.starts_with("digest")).unwrap_or_else(|| panic!("{first}"));
    assert!(code == 0 && again.contains(&format!("{digest}  ✓ as recorded")), "{first}\n{again}");
}
