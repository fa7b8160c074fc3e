//! Tests that a panic of the *host*, raftbox's own code around a simulated program, is reported as a bug in raftbox. It
//! must never count as a result of the user's code.

use raftbox::{Error, Search, Summary};
use raftbox_programs::{Compiler, Monitor, Program, Schedule, Settings};
use raftbox_sim::engine::native::Native;
use raftbox_sim::engine::{Call, Engine, Node as _};
use raftbox_sim::world::injector::Injector;
use raftbox_sim::world::turn::Turn;
use raftbox_test_support::wasi::module;
use raftbox_tools::hunt::Outcome;
use raftbox_tools::search::Searchable;
use std::path::Path;
use std::process::Command;

const MESSAGE: &str = "an internal check failed in seed 2 (a planted bug); this is a bug in raftbox";

/// A part of the host that panics in seed 2. Its field is the seed. It runs inside a system call, on the stack of the
/// program.
struct Planted(u64);

impl Monitor for Planted {
    fn report(&mut self, _: u64, _: u32, _: &[u8], _: &[u8]) -> bool {
        true
    }
    fn stops(&self) -> bool {
        false
    }
    fn label(&mut self, _: u32, _: u64) {}
    fn printed(&mut self, _: u64, _: u32, _: &[u8]) {
        assert!(self.0 != 2, "a planted bug");
    }
}

/// Runs the seeds 0 to 8 of a program that prints one byte. `ledger` is a file that gets a line for each finished seed.
fn search(ledger: &Path) -> Result<Summary, Error> {
    let prints = module(r#"(func (export "_start") (call $print (i32.const 16) (i32.const 1)))"#);
    let program = &Program::with_compiler(&prints, None, Compiler::Baseline).unwrap();
    let run = move |seed| {
        let (run, _) = program.run_monitored(&Settings::new("program".into()), seed, Schedule::USUAL, Planted(seed))?;
        Ok(Some(Outcome { seed, digest: run.digest(), events: 0, broken: Vec::new(), tally: Default::default() }))
    };
    let subject = Searchable {
        inputs: None,
        probes: None,
        forecast: None,
        is_compiling: || false,
        about: Default::default(),
        run_name: "planted".into(),
        secrets: Default::default(),
        read_earlier_results: Box::new(|_| Ok(Default::default())),
        create_worker: Box::new(move |_| Ok(Box::new(run))),
        describe_run: Box::new(|_| Ok(String::new())),
    };
    Search::new(Ok(subject), 0..9).jobs(1).ledger(ledger).run()
}

fn seeds_in(ledger: &Path) -> Vec<u64> {
    let seed = |line| serde_json::from_str::<serde_json::Value>(line).unwrap()["seed"].as_u64().unwrap();
    let text = std::fs::read_to_string(ledger).unwrap();
    text.lines().map(seed).collect()
}

#[test]
fn a_search_of_the_library_ends_with_an_error_and_the_seed_has_no_result() {
    let folder = tempfile::tempdir().unwrap();
    let ledger = folder.path().join("ledger");
    let Err(Error::Aborted(abort)) = search(&ledger) else { panic!("the search is not aborted") };
    assert_eq!((&*abort.0, seeds_in(&ledger)), (MESSAGE, vec![0, 1]));
}

/// The test starts itself again, with the panic hook of the command.
#[test]
fn the_command_ends_at_once() {
    const LEDGER: &str = "RAFTBOX_TEST_LEDGER";
    if let Some(ledger) = std::env::var_os(LEDGER) {
        raftbox_sim::bug::exit_on_panic();
        return drop(search(ledger.as_ref()));
    }
    let folder = tempfile::tempdir().unwrap();
    let (ledger, mut itself) = (folder.path().join("ledger"), Command::new(std::env::current_exe().unwrap()));
    let ended = itself.arg("bugs::the_command_ends_at_once").env(LEDGER, &ledger).output().unwrap();
    assert_eq!(ended.status.code(), Some(101));
    assert!(ended.stderr.ends_with(format!("error: {MESSAGE}\n").as_bytes()), "{ended:?}");
    assert!([0, 1].starts_with(&seeds_in(&ledger)));
}

#[test]
fn a_panic_in_an_import_is_no_trap_of_a_native_guest() {
    let scenario = raftbox_scenario::Scenario::default();
    let plan = raftbox_scenario::plan::Plan { scenario, seed: 0, interventions: Vec::new() };
    let setup = raftbox_scenario::plan::Header::new(plan, String::new()).setup();
    let ((_, boots), engine) = (&setup.nodes[0], Native::<raftbox_node::Node>::new());
    // A turn is one call into a node. This one was never set up, so the host panics when the node reads its disk.
    let turn = Box::new(Turn::new(Injector::default()));
    let (_, ended) = Engine::<Turn>::node(&engine, 0).unwrap().call(turn, Call::Boot(&boots[0].1));
    assert!(ended.unwrap_err().0.ends_with("this is a bug in raftbox"));
}
