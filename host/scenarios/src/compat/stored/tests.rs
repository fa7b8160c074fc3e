//! Tests that a scenario loses nothing in its *stored* form, the frozen types that run files contain.
//!
//! Those types have no fields for newer keys, which `convert.rs` must pack into other fields. So the examples here have
//! each such key, and one test fails if a new key is missing from them.

use crate::compat::stored;
use crate::{GUIDE, LIBRARY, Scenario, Setting, variants};
use std::collections::BTreeSet;

/// A cluster with each key that the stored types have no field for.
const CLUSTER: &str = r#"
    excuses = false
    known = [{ property = "liveness", cause = "a", reason = "b" }]
    clock.date = "2027-3-01"
    disk = { names = "posix", size = "8MiB", memory = "1GiB", stale_cache = true, rot = ["*.wal"] }
    program = { go = ".", start = "0.5s", restart = "1000ms", folders = ["/data"], tap = true, syncs = false, exits = [3, "bye"], rescue = true, other = [{ go = ".", nodes = ["S2"], group = "b", start = "S1 has printed up" }, { go = ".", version = 2, upgrade = true }] }
    learners = 1
    hosts = "node{node}"
    limits = { memory = "1GiB", tasks = 9 }
    operator = { remove = "DELETE /{node}", replace = ["new-address"] }
    setup = { go = ".", start = "1s", pass_env = ["KEY"] }
    step = [{ at = "1s", do = "kill", node = "S1" }]

    [faults]
    rot = { every = "1s" }
    sync_fails = { every = "1s", lasts = "1s" }
    kill = { every = "1s", lasts = "1s" }
    terminate = { every = "2s", lasts = "1s" }
    blackout = { every = "3s", lasts = "1s" }
    members = { every = "1s" }
    upgrade = { every = "1s", lasts = "1s" }
    rare = { every = "1s", lasts = "1s" }
    lag = { every = "1s", lasts = "1s" }
    read_fails = { every = "1s", lasts = "1s" }
    open_fails = { every = "1s", lasts = "1s" }
    swarm = true
    density = [1, 3]
    client_slowdown = [1, 4]
    bridge = { every = "4s", lasts = "1s" }
    leader = { every = "5s", lasts = "1s" }
    after = { every = "6s", lasts = "1s", lines = ["won"] }

    [client]
    protocol = "http"
    ports = [81, 82, 83, 84, 85, 86]
    count = 2
    write = "PUT /lock {value}"
    headers = { a = "\"b\"" }
    answer = "value"
    missing = ["no such key"]
    mismatch = [412]
    rejected = ["busy"]
    unknown = [500, "lost"]
    padding = "1KiB"
    workload = "lock"
    release = "DELETE /lock {value}"
    state = "GET /state"
    admin = [{ request = "POST /compact", every = "1s" }]
"#;

/// The newer keys that only scenarios of guests take. A guest is a Raft node in WebAssembly, and not a whole server
/// program.
const GUESTS: &str = "faults.walk = true\nfaults.unsafe_replace = true\nfaults.comebacks = true";

/// The newer keys that `CLUSTER` cannot have, because of its lock workload or its program in `[setup]`.
const REGISTERS: &str = r#"
    program.go = "."
    setup.request = "POST /init"
    faults.moves = { every = "1s", patience = "1s", only = ["catch-up"] }
    client = { protocol = "http", count = 2, delete = "DELETE /{key}", stale_reads = true }
"#;

fn read(text: &str) -> Scenario {
    Scenario::read("a", text, None).unwrap_or_else(|mistake| panic!("{mistake}"))
}

/// Returns the keys of a table, which serde lists when it meets an unknown one.
fn keys<T: serde::de::DeserializeOwned>() -> BTreeSet<String> {
    let error = serde_json::from_str::<T>("{\"?\":0}").err().unwrap().to_string();
    // The message is: unknown field `?`, expected one of `a`, `b`. Take each quoted word after the first.
    error.split('`').skip(3).step_by(2).map(str::to_owned).collect()
}

#[test]
fn the_cluster_has_each_newer_key() {
    // `pace` only scales other keys, and a run file has those.
    let mut faults = keys::<crate::Faults>();
    faults.remove("pace");

    // Each row has the paths under which a table occurs in the examples, and the keys that its stored type lacks.
    let newer = [
        (&[""][..], &keys::<Scenario>() - &keys::<stored::Scenario>()),
        (&["disk."], &keys::<crate::Disk>() - &keys::<stored::Disk>()),
        (&["clock."], &keys::<crate::Clocks>() - &keys::<stored::Clocks>()),
        (&["faults."], &faults - &keys::<stored::Faults>()),
        (
            &["program.", "program.other.0.", "program.other.1.", "client.", "setup."],
            &keys::<crate::Program>() - &keys::<stored::Program>(),
        ),
    ];
    for (tables, keys) in newer {
        assert!(!keys.is_empty(), "{tables:?}");
        for key in keys {
            let has = |text| tables.iter().any(|table| crate::mistake::find(text, &format!("{table}{key}")).is_some());
            let is_there = has(CLUSTER) || has(GUESTS) || has(REGISTERS);
            assert!(is_there, "add {key} to CLUSTER, and to `later_keys` in convert.rs");
        }
    }
}

#[test]
fn a_scenario_is_the_same_after_a_run_file() {
    // A variant without the built-in client, in which the operator has its own program.
    let alone = CLUSTER.split("[client]").next().unwrap().replace("{ remove", "{ program.go = '.', remove");
    let mut all = vec![read(CLUSTER), read(GUESTS), read(REGISTERS), read(&alone)];
    for (name, text) in LIBRARY {
        let names = variants(name, text).into_iter().map(|variant| variant.whole).chain([(*name).to_owned()]);
        all.extend(names.map(|name| Scenario::built_in(&name, None).unwrap()));
    }
    // The guide has each verb.
    let examples = GUIDE.split("```toml\n").skip(1).map(|rest| rest.split("```").next().unwrap());
    all.extend(examples.map(read));
    for scenario in all {
        let stored: stored::Scenario =
            serde_json::from_str(&serde_json::to_string(&scenario.store()).unwrap()).unwrap();
        assert_eq!(stored.load_checked(), Ok(scenario));
    }
}

#[test]
fn users_of_the_added_keys_read_and_write_the_same_bytes() {
    let stored = read(CLUSTER).store();
    // `added` unpacks the newer keys from the stored form, and `set_added` packs them again.
    let (mut again, mut added) = (stored.clone(), stored.added());
    again.set_added(&added);
    assert_eq!(again, stored);
    assert!(stored.node_settings().is_empty() && stored.step[0].act.added().is_some());
    let keys = Vec::from_iter(stored.programs().map(|(key, _)| key));
    assert_eq!(keys, ["program", "client", "program.other.0", "program.other.1", "setup"]);
    added.disk.names = Some("xfs".into());
    again.set_added(&added);
    assert_eq!(again.check().unwrap_err().0, "disk.names");
}

#[test]
fn a_key_of_a_later_release_is_refused() {
    for json in ["{\"date\":1}", "{\"disk\":{\"colour\":1}}"] {
        let mut later = read(CLUSTER).store();
        later.node.insert("later keys".into(), Setting::Text(json.into()));
        assert!(later.check().unwrap_err().1.starts_with("a later release"));
    }
}

#[test]
fn a_stored_run_opens_with_a_value_that_a_file_may_not_have() {
    let text = "program.go = '.'\nprogram.log.'(restart)' = '1s'\nnode.order = 'any'";
    let scenario = crate::Library::CURRENT.read_stored("link", text).unwrap().load_checked().unwrap();
    assert!(scenario.schedule().order.is_none() && scenario.restart_of(1).is_some());
    assert_eq!(scenario.check_new().unwrap_err().key, "node.order");
}
