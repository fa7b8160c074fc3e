//! Tests long faults, failing lookups and the writes before a heal, on servers in which raftbox sees no leader.
//!
//! The servers are `tests/programs/plain-raft`, whose header lists their modes.

use crate::tools::{needs_go, on_cluster};
use raftbox_test_support::in_checkout;

const CLIENT: &str = "
    client.protocol = 'http'
    client.port = 7000
    client.timeout = '400ms'
    client.read = 'GET /kv/{key}'
    client.write = 'PUT /kv/{key} {value}'
    client.delete = ''
    client.rejected = [421]
    client.count = 2
";

/// S2 restarts while the name of S3 is gone.
const RESTART_WITHOUT_NAME: &str = "for = '3s'\nsettle = '4s'\nstep = [
    { at = '1s', do = 'fail-lookup', node = 'S3' },
    { then = '1ms', do = 'kill', node = 'S2' },
    { then = '1ms', do = 'restart', node = 'S2' },
    { at = '2s', do = 'heal-lookup', node = 'S3' },
]";

/// Runs the servers in a mode, with more keys at the top of their file. The output has single spaces.
fn run(mode: &str, keys: &str, words: &str) -> (String, i32) {
    needs_go();
    let source = in_checkout("tests/programs/plain-raft");
    let program =
        format!("program.go = {source:?}\nprogram.args = ['{{node}}', '{mode}']\nprogram.folders = ['/data']");
    let (said, code) = on_cluster(&format!("nodes = 3\n{program}\n{keys}\n{CLIENT}"), &format!("{words} --jobs=1"));
    (Vec::from_iter(said.split_whitespace()).join(" "), code)
}

#[test]
fn only_a_long_fault_outlasts_a_limit_on_retries() {
    // Seed 17 is the first with a long partition. The usual window is shorter than the limit of 5 s.
    let keys = "profile = 'chaos'\nfaults = { pace = '100ms', rot = false, long.lasts = '7s' }";
    let (said, code) = run("gives-up", keys, "test c.toml --seeds=17");
    assert!(code == 1 && said.contains("a long partition of 7s") && said.contains("too many retries"), "{said}");

    for (mode, flags) in [("right", ""), ("gives-up", "--without=long")] {
        let (said, code) = run(mode, keys, &format!("test c.toml --seeds=17 {flags}"));
        assert_eq!(code, 0, "{said}");
    }
}

#[test]
fn each_kind_of_long_fault_hits_one_server_and_spares_a_correct_one() {
    let keys = "for = '1s'\nfaults.long = { every = '1s', lasts = '3s', extends = ['for', 'settle'] }";
    let effects = ["disk stalls", "the network splits", "pauses", "crashes"];
    for (seed, effect) in effects.into_iter().enumerate() {
        let (said, code) = run("right", keys, &format!("test c.toml --seeds={seed}"));
        assert!(code == 0 && said.contains("for 6500ms") && said.contains(effect), "{said}");
    }
}

#[test]
fn a_server_must_look_a_name_up_again() {
    let keys = "for = '4s'\nsettle = '4s'\nprogram.log.applied = 'applied {index}'\n\
                faults.lookup_fails = { every = '2s', lasts = '300ms' }";
    let (said, code) = run("final-lookup", keys, "test c.toml --seeds=0..6 --fail-fast");
    assert!(code == 1 && said.contains("member-catches-up") && said.contains("fails to look up S"), "{said}");

    let (said, code) = run("right", keys, "test c.toml --seeds=0..6");
    assert_eq!(code, 0, "{said}");
}

#[test]
fn a_server_that_gives_up_after_a_failed_lookup_is_excused_and_restarted() {
    let (said, code) = run("resolves-first", RESTART_WITHOUT_NAME, "test c.toml --seeds=0");
    assert!(code == 0 && said.contains("exit after a failed lookup"), "{said}");
    assert!(
        said.contains("S2 fails to look up S3: no such host") && said.contains("lookup s3: no such host"),
        "{said}"
    );

    let (said, code) =
        run("resolves-first", &format!("excuses = false\n{RESTART_WITHOUT_NAME}"), "test c.toml --seeds=0");
    assert!(code == 1 && said.contains("programs-end-well"), "{said}");
}

#[test]
fn a_lookup_without_an_answer_waits_until_its_fault_ends_or_for_ten_seconds() {
    let short = RESTART_WITHOUT_NAME.replacen("'S3' }", "'S3', how = 'timeout' }", 1);
    let (said, code) = run("resolves-first", &short, "test c.toml --seeds=0");
    assert!(code == 0 && said.contains("S2 waits for a lookup of S3") && !said.contains("failed lookup"), "{said}");

    let long = short.replace("'3s'", "'13s'").replace("'2s'", "'12s'");
    let (said, code) = run("resolves-first", &long, "test c.toml --seeds=0");
    assert!(code == 0 && said.contains("lookup s3: i/o timeout"), "{said}");
}

#[test]
fn a_write_before_the_heal_exposes_a_deposed_leader() {
    // Each server is cut off in turn, so the leader is among them.
    let steps = Vec::from_iter((1..=3).map(|node| {
        let at = 2_000 * node - 1_000;
        format!("{{ at = '{at}ms', do = 'isolate', node = 'S{node}' }}, {{ at = '{}ms', do = 'heal' }}", at + 1_500)
    }));
    let search = |mode, writes: bool| {
        let faults = format!("faults = {{ client_slowdown = [4], write_before_heal = {writes} }}");
        run(
            mode,
            &format!("for = '7s'\n{faults}\nstep = [{}]", steps.join(", ")),
            "test c.toml --seeds=0..3 --fail-fast",
        )
    };

    let (said, code) = search("index-only", true);
    assert!(code == 1 && said.contains("linearizability") && said.contains("8000"), "{said}");
    for (mode, writes) in [("right", true), ("index-only", false)] {
        let (said, code) = search(mode, writes);
        assert_eq!(code, 0, "{said}");
    }
}
