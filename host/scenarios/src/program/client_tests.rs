//! Tests the mistakes in the keys for several keys, captured fields, leases and the requests of the setup.

use crate::Scenario;

const LOCK: &str = "workload = 'lock'\nwrite = 'PUT /l {value}'\nrelease = 'DELETE /l {value}'\n";
const LOGIN: &str = "[[setup.requests]]\nrequest = 'POST /login'\ncapture.token = 'token'\n";

/// Reads a file whose `[client]` has these further lines.
fn read(lines: &str) -> Result<Scenario, String> {
    let text = format!("settle = '20s'\n[program]\ngo = '.'\n[client]\nprotocol = 'http'\n{lines}");
    Scenario::read("a", &text, None).map_err(|mistake| mistake.to_string())
}

#[test]
fn each_mistake_is_named_and_its_correction_is_accepted() {
    let many = "read_many = { request = 'GET /kv?{items}', item = 'k={key:base64}', answer = 'v.{index}' }\n";
    let versions = "capture.version = 'v'\ncas = 'PUT /{key}?v={version} {value:base64}'\ndelete = 'DELETE /{key}'\n";
    let txn =
        "cas_many = { request = 'PUT /t?{conditions} {items}', condition = '{key}={old}', item = '{key}:{value}' }";
    let guarded = "capture.version = 'v'\ncas = 'PUT /{key}/{old} {value}'\n\
                   cas_many = { request = 'PUT /t {items}', item = '{key}@{version}:{value}' }";
    let lease = format!("{LOCK}lease = '2s'\nrenew = 'POST /l {{value}}'\n");
    let token = format!("read = 'GET /{{key}}?t={{token}}'\n{LOGIN}");

    // Each row has a correct file, a part of it, a wrong text for that part, and the message.
    for (lines, right, wrong, message) in [
        (many, "?{items}", "", "request lacks {items}"),
        (many, "{key:base64}", "0", "item lacks {key}"),
        (many, "{index}", "0", "answer lacks {key} or {index}"),
        (many, "read_many", "read_all", "read_all names no keys"),
        (many, "read_many", "write_many", "item lacks {value}"),
        (many, "read_many", "keys = 1\nread_many", "needs at least 2"),
        (txn, "?{conditions}", "", "request lacks {conditions}"),
        (txn, "{key}={old}", "{old}", "condition lacks {key}"),
        (txn, "={old}", "", "condition lacks {old}"),
        (txn, "={old}", "={old}{value}", "there is no placeholder {value}"),
        (txn, "cas_many", "write_many", "only cas_many has `condition`"),
        (guarded, "@{version}", "", "cas_many compares nothing"),
        (guarded, "/{old}", "", "cas lacks {old}"),
        ("isolation = 'serializable'", "serializable", "serial", "expected one of strict-serializable"),
        (versions, "?v={version}", "", "no request uses {version}"),
        (versions, "capture.version", "capture.old", "raftbox fills {old} by itself"),
        (versions, "DELETE /{key}", "DELETE /{key}/{version}", "there is no placeholder {version}"),
        (versions, "delete", "keys = 2\ndelete", "set keys = 3"),
        (&lease, "lease = '2s'", "", "only a lock with a `lease` has `renew`"),
        (&lease, "2s", "6s", "set settle = \"24s\""),
        (&lease, "POST /l {value}", "POST /l", "renew lacks {value}"),
        (&lease, "renew", "stale_reads = true\nrenew", "registers, a set or a log"),
        (&token, "capture.token", "capture.secret", "there is no placeholder {token}"),
        (&token, "POST /login", "POST /login {token}", "there is no placeholder {token}"),
        (&token, "capture", "servers = ['S9']\ncapture", "there is no server S9"),
    ] {
        read(lines).unwrap();
        let mistake = read(&lines.replace(right, wrong)).unwrap_err();
        assert!(mistake.contains(message), "{wrong}: {mistake}");
    }
}

#[test]
fn a_request_of_the_setup_must_reach_each_server_that_it_names() {
    let mistake = |setup: &str, request: &str| {
        let text = format!(
            "nodes = 4\nvoters = 3\nprogram.go = '.'\nclient.protocol = 'http'\noperator.add = 'PUT /{{node}}'\n\
             faults.members.every = '2s'\n[setup]\n{setup}\n{LOGIN}{request}"
        );
        Scenario::read("a", &text, None).err().map(|mistake| mistake.to_string()).unwrap_or_default()
    };
    assert_eq!(mistake("servers = ['S1', 'S2']", "servers = ['S2']"), "");
    assert!(mistake("servers = ['S1']", "servers = ['S2']").contains("`servers` of [setup] lacks S2"));
    assert_eq!(mistake("", "servers = ['S4']\nafter_restart = true"), "");
    assert!(mistake("", "servers = ['S4']").contains("S4 is a spare machine"));
}

#[test]
fn most_seeds_of_a_swarm_have_true_clocks_only_with_leases() {
    let seeds_with_true_clocks = |lines: &str| {
        let mut scenario = read(lines).unwrap();
        scenario.faults.swarm = true;
        scenario.clock.drift = 100;
        (0..18).filter(|seed| crate::swarm::mix(&scenario, *seed).clock.drift == 0).count()
    };
    assert_eq!([LOCK, &format!("{LOCK}lease = '2s'")].map(seeds_with_true_clocks), [0, 16]);
}
