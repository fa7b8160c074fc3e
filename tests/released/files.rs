//! Tests that the files of each release still open, and that their runs repeat with the same digest (the hash of a
//! run).
//!
//! A *plan* is a scenario with a seed. A *run file* has a plan and can have its events; a *link* encodes a plan as
//! text. Both name their *guests*, the Raft nodes in WebAssembly, by hash. A link or a file without events can only be
//! run again, so the guests of each release must run in today's simulator. The *identity* of a run is its header as
//! bytes, in the format of its release.
//!
//! `KEPT` lists the releases: `KEPT[0]` is 0.1.0, `KEPT[1]` is 0.1.1, and so on.

use super::command::{keys, raftbox};
use super::{KEPT, Release};
use raftbox_event::trace::Keep;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_scenario::{Library, Scenario, Setting};
use raftbox_sim::engine::wasmtime::{Compiled, Options, Wasmtime};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use raftbox_tools::hunt::ledger::Before;
use raftbox_tools::run_file::{Body, RunFile};
use raftbox_tools::share_link::{ShareLink, Written};
use std::fs;
use std::rc::Rc;

#[test]
fn run_files_of_each_kind_replay_to_their_digests() {
    for release in KEPT {
        let mut kinds = Vec::new();
        for name in release.files(".run").iter().filter(|name| !name.ends_with("-cluster.run")) {
            let path = release.file(name).display().to_string();
            let read = RunFile::read(&fs::read(&path).unwrap()).unwrap();
            assert_eq!(read.head.raftbox_run, u32::from(release.format), "{path}");
            kinds.push(read.head.body);
            let (out, err, code) = raftbox(&["replay", &path, "--quiet"]);
            assert!(out.contains("✓ as recorded"), "{path}: {out}{err}");
            assert!(release.is_named_in(&out), "{path}: {out}");
            assert_eq!(code, 0, "{path}: {out}{err}");
            // A link has no identity, so raftbox must be able to rebuild it.
            assert!(read.head.header.identity(release.format) == read.identity(), "{path}");
            // Writing the file again, as `serve` does, must keep its identity, its digest and its content.
            let again = RunFile::read(&read.write()).unwrap();
            assert_eq!((again.identity(), again.head.digest), (read.identity(), read.head.digest), "{path}");
            assert_eq!((again.body(), again.guests()), (read.body(), read.guests()), "{path}");
        }
        for kind in [Body::Events, Body::Causes, Body::Plan] {
            assert!(kinds.contains(&kind), "{}: {kind:?}", release.version);
        }
    }
}

/// An engine that runs a guest on every node.
fn engine(guest: &[u8], arena: u64) -> Rc<Wasmtime<Turn>> {
    let admitted = raftbox_gate::admit(guest, Some(arena)).unwrap();
    let options = Options { cache: raftbox_test_support::cache(), ..Options::default() };
    Rc::new(Wasmtime::new(&Compiled::new(vec![admitted], &options).unwrap()).unwrap())
}

/// For 0.1.0, 0.1.1 and 0.1.2, a scenario that runs differently with the scheduler of that release and with today's.
const DIFFERENT: [&str; 3] = [
    // Clients that each node refuses, more than once, while there is no leader.
    r#"
nodes = 3
for = "5s"
network = { loss = "1/4", duplicate = "1/2" }
clients = { attempts = 3 }
node = { election_min = "2s", election_max = "3s" }
"#,
    // A node that gets many messages when it resumes.
    r#"
nodes = 3
for = "3s"
clients = { count = 8 }
step = [{ at = "1s", do = "pause", node = "S2" }, { then = "1s", do = "resume", node = "S2" }]
"#,
    // Two nodes that redirect clients to each other during a leadership transfer.
    r#"
nodes = 3
for = "3s"
clients = { count = 8 }
network.link = [{ from = "S1", to = "S3", latency = "60ms" }]
step = [{ at = "50ms", do = "elect", node = "S1" }, { at = "1s", do = "transfer", node = "S3" }]
"#,
];

#[test]
fn a_run_of_an_own_guest_is_made_again_without_its_events() {
    for (release, text) in KEPT.iter().zip(DIFFERENT) {
        // An appended custom section gives the node of that release another hash, so it stands for a user's own guest.
        let (_, node) = raftbox_scenario::compat::kept_releases::guest(release.kept().guest).unwrap();
        let own = [&node[..], &[0, 5, 4, b'n', b'o', b't', b'e']].concat();
        let scenario = Scenario::read("different", text, None).unwrap();
        let engine = engine(&own, scenario.arena.0);
        let plan = Plan { scenario, seed: 3, interventions: Vec::new() };
        let [theirs, own] = [&node, &own].map(|guest| Header::new(plan.clone(), sha256(guest)));
        let identity = |header: &Header| header.identity(release.format);
        let events = |header: &Header, identity: &[u8]| {
            let mut run = Simulation::start_as(Rc::clone(&engine), header, identity, Keep::All).unwrap();
            run.run().unwrap();
            RunFile::of(header.clone(), &run.record().trace).body().to_vec()
        };
        // The old identity selects the old scheduler for any guest. Today's identity must give other events.
        assert!(events(&own, &identity(&own)) == events(&theirs, &identity(&theirs)), "{}", release.version);
        assert!(events(&own, &own.bytes()) != events(&own, &identity(&own)), "{}: a new run", release.version);
    }
}

/// The links of a release, each with the digest of its run.
fn links(release: &Release, file: &str) -> Vec<(String, String)> {
    let text = fs::read_to_string(release.file(file)).unwrap();
    text.lines().map(|line| line.split_once(' ').unwrap()).map(|(digest, link)| (digest.into(), link.into())).collect()
}

#[test]
fn links_lead_to_their_runs() {
    for release in KEPT {
        for (digest, link) in links(release, "links.txt") {
            let (out, err, code) = raftbox(&["run", "--quiet", "--share", "--link", &link]);
            assert!(out.contains(&format!("digest      {digest}")), "{link}: {out}{err}");
            assert!(out.contains("✓ this is the run that the link was made of"), "{link}: {out}");
            assert!(release.is_named_in(&out), "{link}: {out}");
            // Sharing the opened run must give the same link.
            let shared = out.lines().find_map(|line| line.strip_prefix("link        ")).unwrap();
            assert_eq!(shared, link);
            // Two of the runs fail. One violates a property, as it did in its release. In the other, two of five nodes
            // are a quorum, which breaks a rule that is checked at each step.
            let fails = ["e7af13c3", "e77e1303"].iter().any(|start| digest.starts_with(start));
            assert_eq!(code, u8::from(fails), "{link}: {out}");
        }
    }
}

#[test]
fn links_of_scripts_lead_to_their_runs() {
    for release in &KEPT[6..] {
        let all = links(release, "script-links.txt");
        assert!(!all.is_empty(), "{}", release.version);
        for (digest, link) in all {
            let (out, err, code) = raftbox(&["run", "--quiet", "--link", &link]);
            assert!(out.contains(&format!("digest      {digest}")), "{link}: {out}{err}");
            assert!(code == 0 && out.contains("✓ this is the run that the link was made of"), "{link}: {out}");
        }
    }
}

#[test]
fn links_of_the_workshop_lead_to_their_failures() {
    for release in &KEPT[7..] {
        let all = links(release, "workshop-links.txt");
        assert!(!all.is_empty(), "{}", release.version);
        for (digest, link) in all {
            // The script takes two votes of five for a majority.
            let (out, err, code) = raftbox(&["run", "--quiet", "--link", &link]);
            assert!(out.contains(&format!("digest      {digest}")), "{link}: {out}{err}");
            assert!(code == 1 && out.contains("✗ leader-has-votes"), "{link}: {out}");
        }
    }
}

#[test]
fn built_in_scenarios_of_0_1_1_run_as_they_did() {
    built_in_scenarios_run_as_they_did(&KEPT[1]);
}

#[test]
fn built_in_scenarios_of_0_1_2_run_as_they_did() {
    built_in_scenarios_run_as_they_did(&KEPT[2]);
}

#[test]
fn built_in_scenarios_of_0_1_3_run_as_they_did() {
    built_in_scenarios_run_as_they_did(&KEPT[3]);
}

#[test]
fn built_in_scenarios_of_0_1_4_run_as_they_did() {
    built_in_scenarios_run_as_they_did(&KEPT[4]);
}

#[test]
fn built_in_scenarios_of_0_1_5_run_as_they_did() {
    built_in_scenarios_run_as_they_did(&KEPT[5]);
}

#[test]
fn built_in_scenarios_of_0_1_6_run_as_they_did() {
    built_in_scenarios_run_as_they_did(&KEPT[6]);
}

#[test]
fn built_in_scenarios_of_0_1_7_run_as_they_did() {
    built_in_scenarios_run_as_they_did(&KEPT[7]);
}

fn built_in_scenarios_run_as_they_did(release: &Release) {
    // They have most steps and faults. One engine runs them all, which is faster than a command for each.
    let (_, node) = raftbox_scenario::compat::kept_releases::guest(release.kept().guest).unwrap();
    let engine = engine(&node, Scenario::default().arena.0);
    let all = links(release, "scenarios.txt");
    for (digest, link) in &all {
        let written = Written::decode(link).unwrap();
        let name = written.link.plan.scenario.name.clone();
        let header = Header::new(written.link.plan.clone(), release.kept().guest.into());
        let identity = written.identity(&header);
        let mut run = Simulation::start_as(Rc::clone(&engine), &header, &identity, Keep::Nothing).unwrap();
        run.run().unwrap();
        assert_eq!(run.record().trace.digest().to_string(), *digest, "{name}");
    }
    assert!(all.len() > 90);
}

#[test]
fn a_lesson_is_still_true() {
    for release in &KEPT[3..] {
        let (out, err, code) = raftbox(&["lesson", &release.file("lesson.toml").display().to_string()]);
        assert!(code == 0 && out.contains("Only S1 has x=2, so C1 waits."), "{out}{err}");
    }
}

#[test]
fn a_link_to_a_broken_node_runs_that_node() {
    for release in KEPT {
        let scenario = Scenario::built_in("figure-8:by-count", None).unwrap();
        let scenario = release.kept().version_from(Library::CURRENT, &scenario).unwrap();
        let guests = release.kept().guest_hashes(&scenario).unwrap();
        let plan = Plan { scenario, seed: 1, interventions: Vec::new() };
        let link = Written { link: ShareLink::new(plan, &guests[0]), format: release.format }.encode();
        let (out, err, code) = raftbox(&["run", "--quiet", "--link", &link]);
        assert!(out.contains("state-machine-safety") && out.contains("✓ as expected"), "{out}{err}");
        assert!(release.is_named_in(&out), "{out}");
        assert_eq!(code, 0);
    }
}

#[test]
fn the_current_node_runs_an_old_plan_and_is_compared() {
    for release in KEPT {
        let path = release.file(&release.files("-plan.run")[0]).display().to_string();
        let (out, err, code) = raftbox(&["replay", &path, "--quiet", "--current"]);
        assert!(out.contains("(run with the current node)"), "{out}{err}");
        assert_eq!(code, 0, "{out}{err}");
        let (_, link) = &links(release, "links.txt")[0];
        let (out, err, code) = raftbox(&["run", "--quiet", "--current", "--link", link]);
        assert!(out.contains("(the same plan, run with the current node)"), "{out}{err}");
        assert_eq!(code, 0, "{out}{err}");
        let found = keys(&["run", "--quiet", "--current", "--format", "json", "--link", link]);
        assert!(found.iter().any(|key| key == "first_difference"), "{found:?}");
    }
}

#[test]
fn a_ledger_tells_which_seeds_broke_also_when_the_scenario_changed() {
    // A ledger is a file with the result of each seed of a search. For each release, this lists the number of seeds in
    // its ledger, and those that failed.
    let ledgers: [_; KEPT.len()] = [
        (10, vec![0, 7]),
        (6, vec![0]),
        (6, vec![0]),
        (6, vec![0]),
        (6, vec![0]),
        (6, vec![0]),
        (6, vec![0]),
        (6, vec![0]),
    ];
    for (release, (seeds, broke)) in KEPT.iter().zip(ledgers) {
        let text = fs::read_to_string(release.file("hunt.ledger")).unwrap();
        let mut scenario = Scenario::built_in("chaos", None).unwrap();
        (scenario.expect, _) = (None, scenario.node.insert("check_quorum".into(), Setting::Switch(false)));
        let then = release.kept().version_from(Library::CURRENT, &scenario).unwrap();
        let before = |scenario: &Scenario, guest: &str| {
            let plan = Plan { scenario: scenario.clone(), seed: 0, interventions: Vec::new() };
            Before::read_for_header(&text, &Header::new(plan, guest.into())).unwrap()
        };
        let read = before(&then, release.kept().guest);
        assert_eq!(read.held, (0..seeds).filter(|seed| !broke.contains(seed)).collect());
        assert_eq!(read.broke, broke);
        // With another node (the hash "0") or another scenario, the seeds that passed run again. Those that failed
        // still run first.
        for (scenario, guest) in [(&then, "0"), (&scenario, "0"), (&scenario, release.kept().guest)] {
            let read = before(scenario, guest);
            let is_same = guest != "0" && scenario_is_same(scenario, &then);
            assert_eq!((read.held.is_empty(), &read.broke), (!is_same, &broke), "{}", release.version);
        }
    }
}

/// Whether two scenarios make the same runs.
fn scenario_is_same(one: &Scenario, other: &Scenario) -> bool {
    let [one, other] = [one, other].map(|scenario| {
        let plan = Plan { scenario: scenario.clone(), seed: 0, interventions: Vec::new() };
        Header::new(plan, String::new()).bytes()
    });
    one == other
}

#[test]
fn a_run_file_replays_without_the_guest_at_hand_whatever_it_keeps() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    // An appended custom section gives the built-in guest another hash, as a change of its code would.
    let guest = [raftbox_guest_bytes::BYTES, &[0, 5, 4, b'n', b'o', b't', b'e']].concat();
    fs::write(path("mine.wasm"), &guest).unwrap();
    for kept in [None, Some("--causes-only"), Some("--plan-only")] {
        let (guest, run) = (path("mine.wasm"), path("mine.run"));
        let args = ["run", "calm", "--for", "300ms", "--quiet", "--guest", &guest, "--out", &run];
        let (out, err, code) = raftbox(&args.into_iter().chain(kept).collect::<Vec<_>>());
        assert_eq!(code, 0, "{out}{err}");
        let (out, err, code) = raftbox(&["replay", &run, "--quiet"]);
        assert!(out.contains("✓ as recorded"), "{kept:?}: {out}{err}");
        assert_eq!(code, 0);
        let (_, err, _) = raftbox(&["shrink", &run]);
        assert!(err.contains("this run violates nothing"), "{kept:?}: {err}");
    }
}
