//! Clusters whose nodes run different builds: an old one and a new one, at the same time or one after the other.
//!
//! A *guest* is a Raft node as a WebAssembly module, and `BYTES` is the built-in one. In a command line and its output,
//! `@` stands for the test's temporary folder. The exit code is 0 for a pass, 1 for a failure, 2 for wrong input, and 3
//! if there is no result.

use raftbox_event::trace::{Keep, difference};
use raftbox_event::units::Span;
use raftbox_guest_bytes::BYTES;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_sim::simulation::Simulation;
use raftbox_test_support::command::command;
use raftbox_test_support::folder::Folder;
use raftbox_test_support::hostile::edited;
use raftbox_test_support::wasmtime_by;
use raftbox_tools::share_link::{Broken, ShareLink};
use std::fs;

/// The built-in node with another hash: a custom section at its end has a name and no content.
pub(crate) fn rebuilt() -> Vec<u8> {
    [BYTES, &[0, 4, 3], b"old"].concat()
}

/// A build that traps if it finds a file of the other one.
fn cannot_read_the_disk() -> Vec<u8> {
    let import = r#"(import "raftbox" "disk_len" (func $len (param i32) (result i64)))"#;
    edited(&[(";; import", import), ("(; boot ;)", "i32.const 0 call $len i64.const 0 i64.ne (if (then unreachable))")])
}

/// A folder with a new and an old build.
fn builds(old: &[u8]) -> Folder {
    let folder = Folder::new();
    folder.write("new.wasm", BYTES);
    folder.write("old.wasm", old);
    folder
}

#[test]
fn each_node_restarts_with_the_new_build_and_then_with_the_old_one() {
    let folder = builds(&rebuilt());
    let run = "run rolling-upgrade --guest @new.wasm --old @old.wasm";
    let (text, code) = folder.command(&format!("{run} --out @a.run"));
    assert_eq!(code, 0, "{text}");
    assert!(text.contains("all nodes run old.wasm, new.wasm from boot 2 on, old.wasm from boot 3 on"), "{text}");
    for node in 1..=5 {
        let place = |build: &str| text.find(&format!("S{node} ({build}) restarts with"));
        assert!(place("new.wasm").is_some() && place("new.wasm") < place("old.wasm"), "S{node}: {text}");
    }
    assert!(text.contains("--guest @new.wasm --old @old.wasm"), "{text}");
    // The run file has both modules.
    fs::remove_file(folder.path("old.wasm")).unwrap();
    let (text, code) = folder.command("replay @a.run --quiet");
    assert!(code == 0 && text.contains("✓ as recorded"), "{text}");
    folder.write("newer.wasm", rebuilt());
    let (text, code) = folder.command("replay @a.run --quiet --current --guest @newer.wasm");
    assert!(code == 0 && text.contains("every event is the same"), "{text}");
    let (text, code) = folder.command(run);
    assert!(code == 2 && text.contains("old.wasm: there is no such file"), "{text}");
}

#[test]
fn every_second_node_runs_the_old_build() {
    let folder = builds(&rebuilt());
    let (text, code) = folder.command("run calm --for 1s --old @old.wasm");
    assert!(code == 0 && text.contains("S1, S3 and S5 run the built-in node; S2 and S4 run old.wasm"), "{text}");
    let (text, code) = folder.command("run calm --for 1s --old @old.wasm --share");
    assert!(code == 2 && text.contains("a link cannot hold the module") && text.contains("--out or --html"), "{text}");
    let (text, code) = folder.command("hunt rolling-upgrade:chaos --seeds 0..2 --twice --old @old.wasm");
    assert!(code == 0 && text.contains("no violations"), "{text}");
}

/// The built-in node, without its declaration that it survives the fault `replace`, which wipes a member's disk.
fn undeclared() -> Vec<u8> {
    let (mut module, claim) = (BYTES.to_vec(), br#"survives = ["replace"]"#);
    let place = BYTES.windows(claim.len()).rposition(|text| text == claim).unwrap();
    // The declaration is TOML, so this turns the line into a comment.
    module[place] = b'#';
    module
}

#[test]
fn members_are_replaced_only_if_the_old_build_declares_that_too() {
    for (old, is_declared) in [(rebuilt(), true), (undeclared(), false)] {
        let (text, code) = builds(&old).command("hunt deep --seeds 0..16 --old @old.wasm --format json");
        assert_eq!((code, text.contains(r#""disks wiped":"#)), (0, is_declared), "{text}");
    }
}

/// S2 runs the old build from its second boot on, with a path that is relative to the file.
const BACK: &str = r#"
    nodes = 3
    for = "2s"
    [[version]]
    nodes = ["S2"]
    boot = 2
    guest = "./old.wasm"
    [[step]]
    at = "1s"
    do = "crash"
    node = "S2"
    [[step]]
    then = "100ms"
    do = "restart"
    node = "S2"
"#;

#[test]
fn a_build_that_cannot_read_the_disk_of_the_other_is_named() {
    let folder = builds(&cannot_read_the_disk());
    let file = folder.path("back.toml");
    fs::write(&file, BACK).unwrap();
    let (text, code) = command(&["run", &file]);
    assert!(code == 1 && text.contains("S2 (old.wasm) traps"), "{text}");
    assert!(text.contains("S2 (old.wasm) trapped in boot 2"), "{text}");
    let (text, _) = command(&["hunt", &file, "--seeds", "0..1", "--shrink", "--quiet"]);
    let shrunk = text.split_once("# It violates guest-trap").expect(&text).1.split_once('\n').unwrap().1;

    assert!(shrunk.contains("old.wasm\""), "{text}");
    fs::write(&file, shrunk).unwrap();
    let (text, code) = command(&["run", &file]);
    assert!(code == 1 && text.contains("(old.wasm) trapped in boot"), "{text}");
    // The same build on an empty disk does nothing wrong.
    fs::write(&file, BACK.replace("boot = 2", "boot = 1").replace("do = \"restart\"", "do = \"wipe\"")).unwrap();
    let (text, _) = command(&["run", &file]);
    assert!(!text.contains("traps"), "{text}");
}

/// Returns the header of a run in which the nodes switch to the build `./new` at their second boot.
fn upgrade() -> Header {
    let mut scenario = Scenario::built_in("rolling-upgrade", None).unwrap();
    scenario.duration = Span(3_000_000);
    scenario.version.iter_mut().filter(|version| version.boot == 2).for_each(|new| new.guest = Some("./new".into()));
    assert_eq!(scenario.guests(), [None, Some("./new")]);
    let plan = Plan { scenario, seed: 1, interventions: Vec::new() };
    Header::by(plan, vec![sha256(&rebuilt()), sha256(BYTES)])
}

#[test]
fn a_saved_moment_has_the_builds_of_that_time() {
    let header = upgrade();
    let engine = wasmtime_by(&[&rebuilt(), BYTES], header.plan.scenario.arena).unwrap();
    let mut simulation = Simulation::start(engine, &header, Keep::All).unwrap();
    // Save the simulation every 400 ms. From each saved state, the rest of the run must be the same.
    let mut moments = Vec::new();
    while simulation.step(|_| ()).unwrap() {
        if simulation.record().trace.at() / 400_000 >= moments.len() as u64 {
            moments.push(simulation.save());
        }
    }
    let whole = simulation.record().trace.clone();
    assert!(moments.len() > 6);
    for moment in moments.iter().rev() {
        simulation.restore(moment);
        simulation.run().unwrap();
        assert_eq!(difference(whole.iter(), simulation.record().trace.iter()), None);
    }
}

#[test]
fn a_trap_names_the_build_of_its_node() {
    let (text, code) = builds(&cannot_read_the_disk()).command("hunt rolling-upgrade --seeds 0..1 --old @old.wasm");
    assert!(code == 1 && text.contains("old.wasm) trapped in boot 3"), "{text}");
}

#[test]
fn a_link_to_a_run_of_modules_is_refused() {
    let link = ShareLink::new(upgrade().plan, "").encode();
    assert_eq!(ShareLink::decode(&link), Err(Broken::Module("./new".into())));
    let usual = Plan { scenario: Scenario::built_in("rolling-upgrade", None).unwrap(), seed: 1, interventions: vec![] };
    assert_eq!(ShareLink::decode(&ShareLink::new(usual.clone(), "").encode()).unwrap().plan, usual);
}
