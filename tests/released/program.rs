//! Programs as users of earlier releases wrote them, after the examples of README, rustdoc and
//! docs/reference/guests.md. They must still compile and pass, with their old import paths.
//!
//! A *guest* is a node that the simulator runs. A *campaign* runs a scenario with many seeds, and checks the properties
//! of Raft.

use raftbox::campaign::Campaign;
use raftbox::check::Verdict;
use raftbox::engine::native::Native;
use raftbox::engine::wasmtime::{Compiled, Options, Wasmtime};
use raftbox::link::Link;
use raftbox::plan::{Header, Plan, sha256};
use raftbox::runfile::RunFile;
use raftbox::scenario::step::{Act, Step, Target, When};
use raftbox::scenario::{Scenario, Setting};
use raftbox::shrink::shrink;
use raftbox::simulation::{Simulation, replay};
use raftbox::trace::{Keep, Trace, causes};
use raftbox::units::Span;
use raftbox_abi::{Boot, Guest, Imports, property};
use std::rc::Rc;

/// A guest that implements no Raft. It echoes each request, and writes, syncs and sends to all nodes every 50 ms.
#[derive(Clone, Debug)]
struct Echo {
    turns: u64,
}

impl Guest for Echo {
    fn boot<I: Imports>(imports: &mut I, boot: &Boot<'_>) -> Self {
        let wait = boot.settings.lines().count() as u64 * 1_000;
        let at = imports.now() + wait + imports.random() % 1_000;
        imports.wake_at(at);
        Self { turns: 0 }
    }

    fn deliver<I: Imports>(&mut self, imports: &mut I, from: u32, datagram: &[u8]) {
        self.turns += 1;
        property::always(imports, "datagrams are whole", datagram.len() == 4 && from > 0);
    }

    fn wake<I: Imports>(&mut self, imports: &mut I) {
        self.turns += 1;
        property::sometimes(imports, "a node wakes", true);
        let place = imports.disk_len(0);
        assert_eq!(imports.disk_write(0, place, &[1, 2, 3]), Ok(()));
        imports.disk_sync(self.turns);
        (1..=3).for_each(|to| imports.send(to, b"echo"));
        let now = imports.now();
        imports.wake_at(now + 50_000);
    }

    fn request<I: Imports>(&mut self, imports: &mut I, client: u32, operation: u64, body: &[u8]) {
        imports.reply(client, operation, body);
    }

    fn synced<I: Imports>(&mut self, imports: &mut I, ticket: u64, status: i32) {
        imports.log(3, &format!("sync {ticket}: {status}"));
    }
}

raftbox_abi::export_node!(Echo);

#[test]
fn a_node_in_rust_is_judged_as_native_code() {
    let campaign = Campaign::<Native<Echo>>::native().scenario("calm").nodes(3).run_for("1s").seeds(0..2);
    let campaign = campaign.set("election_min", Setting::Text("300ms".into()));
    let crash = Step { when: When::At(Span(500_000)), act: Act::Crash(Target::Node(1), None) };
    let report = campaign.step(crash).twice().run().unwrap();
    assert_eq!((report.seeds, report.broken.len()), (2, 2), "it is no Raft, and that is found");
    assert!(report.broken.iter().all(|(_, broken)| broken.iter().all(|broken| broken.property != "determinism")));
}

#[test]
fn a_run_is_made_kept_shared_and_made_again() {
    let mut scenario = Scenario::read("example", "nodes = 3\nfor = \"1s\"", None).unwrap();
    scenario.node.insert("pre_vote".into(), Setting::Switch(true));
    let guest = raftbox_guest_bytes::BYTES;
    let admitted = raftbox::gate::admit(guest, Some(scenario.arena.0)).unwrap();
    let compiled = Compiled::new(vec![admitted], &Options::default()).unwrap();
    let engine = Rc::new(Wasmtime::new(&compiled).unwrap());

    let header = Header::new(Plan { scenario, seed: 7, interventions: vec![] }, sha256(guest));
    let mut run = Simulation::new(Rc::clone(&engine), &header, Keep::All).unwrap();
    run.run().unwrap();
    let record = run.record();
    assert!(record.checkers.verdicts().iter().all(|(_, verdict)| *verdict == Verdict::Pass));

    let file = RunFile::of(header.clone(), &record.trace).write();
    let file = RunFile::read(&file).unwrap();
    assert_eq!(file.head.digest, Some(record.trace.digest()));
    let (again, _) = replay(Rc::clone(&engine), &header, &causes(file.events()), Keep::Nothing, |_| ()).unwrap();
    assert_eq!(again.trace.digest(), record.trace.digest());
    assert_eq!(Trace::new(&header.bytes(), Keep::Nothing).events(), 0);

    let link = Link::new(header.plan.clone(), &header.guests[0]).with_digest(record.trace.digest());
    let opened = Link::decode(&link.encode()).unwrap();
    assert_eq!((opened.is_of(record.trace.digest()), opened.plan), (Some(true), header.plan.clone()));
    assert!(shrink(engine, None, &header, None, &mut |_, _| ()).is_err(), "it violates nothing");
}

#[test]
fn a_module_is_tested_as_in_the_manual_of_0_1_1() {
    Campaign::wasm(raftbox_guest_bytes::BYTES).scenario("calm").run_for("1s").seeds(0..2).check();
}

#[test]
fn a_simulation_runs_as_in_rustdoc_of_0_1_1() {
    use raftbox::event::trace::Keep;
    use raftbox::scenario::plan::{Header, Plan, sha256};
    use raftbox::sim::engine::wasmtime::{Compiled, Options, Wasmtime};
    use raftbox::sim::simulation::Simulation;

    let scenario = Scenario::read("example", "nodes = 3\nfor = \"1s\"", None).unwrap();
    let guest = raftbox_guest_bytes::BYTES;
    let admitted = raftbox::sim::gate::admit(guest, Some(scenario.arena.0)).unwrap();
    let compiled = Compiled::new(vec![admitted], &Options::default()).unwrap();
    let engine = Rc::new(Wasmtime::new(&compiled).unwrap());

    let header = Header::new(Plan { scenario, seed: 7, interventions: vec![] }, sha256(guest));
    let mut run = Simulation::new(engine, &header, Keep::Nothing).unwrap();
    run.run().unwrap();
    assert!(run.record().checkers.verdicts().iter().all(|(_, verdict)| *verdict == Verdict::Pass));
}
