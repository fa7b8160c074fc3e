//! Simulates a test case on one version of raftbox's machine, and gives the result of each call to the model of Linux.
//!
//! The *machine* is the simulated operating system and disk. A *promise* is a guarantee of Linux, and a *loss* is a
//! kind of change that a crash may undo.

use super::case::{Boot, Call, Case, DISK, PATHS};
use super::model::{Findings, Model, Outcome};
use super::program::{self, PAUSE, PROGRAM};
use raftbox_event::trace::Keep;
use raftbox_event::{Cause, Effect, Event};
use raftbox_observe::unsynced::{Unsynced, follow};
use raftbox_programs::Settings;
use raftbox_programs::compat::Version;
use raftbox_programs::engine::{Kind, Programs};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_sim::simulation::Simulation;
use std::rc::Rc;

/// Returns the calls of each boot, with one more boot at the end. Each begins by reading all paths and the free space,
/// which shows what has survived.
fn calls_of(case: &Case) -> Vec<Vec<Call>> {
    let inspection = Vec::from_iter((0..PATHS.len()).map(Call::Look).chain([Call::Room]));
    let mut boots = Vec::new();
    for Boot::Crash(calls) | Boot::Kill(calls) in &case.boots {
        boots.push([inspection.as_slice(), calls.as_slice()].concat());
    }
    boots.push(inspection);
    boots
}

/// Returns a scenario in which each boot takes a second. The node crashes or is killed after 900 ms. The program makes
/// a call every `PAUSE` milliseconds, so the index of a `Call::Fail` gives the time of its fault.
fn scenario(case: &Case, calls: &[Vec<Call>]) -> Scenario {
    let mut steps = Vec::new();
    for (number, (boot, calls)) in case.boots.iter().zip(calls).enumerate() {
        let fails = calls.iter().enumerate().filter(|(_, call)| matches!(call, Call::Fail));
        let end = if matches!(boot, Boot::Crash(_)) { "crash" } else { "kill" };
        for (at, verb) in fails.map(|(index, _)| (index * PAUSE, "fail")).chain([(900, end), (1000, "restart")]) {
            steps.push(format!("{{ at = '{}ms', do = '{verb}', node = 'S1' }}", number * 1000 + at));
        }
    }

    // Each boot runs another program of the scenario, because it needs other arguments.
    let others = Vec::from_iter((1..=calls.len()).map(|n| format!("{{ wasm = '{n}', nodes = ['S1'], boot = {n} }}")));
    let text = format!(
        "nodes = 1\nfor = '{}s'\nstep = [{}]\nprogram = {{ wasm = 'a', other = [{}] }}
        disk = {{ sync = '10us', size = '{}MiB', survive = '{}', stale_cache = {} }}",
        calls.len(),
        steps.join(","),
        others.join(","),
        DISK >> 20,
        if case.has_survivors { "1/2" } else { "0" },
        case.has_stale_cache && calls.iter().flatten().any(|call| matches!(call, Call::Fail)),
    );
    Scenario::read("model.toml", &text, None).unwrap()
}

/// Returns the outcomes of the calls of each boot.
fn run(case: &Case, calls: &[Vec<Call>], seed: u64, version: Version) -> Vec<Vec<Outcome>> {
    let scenario = scenario(case, calls);
    let kind = |(boot, calls): (usize, &Vec<Call>)| {
        let mut settings = Settings { version, ..Settings::new("program".into()) };
        settings.args.push(program::encode_boot(calls, case.home, boot == 0));
        Kind { program: PROGRAM.clone(), settings }
    };
    let mut kinds = Vec::from_iter(calls.iter().enumerate().map(kind));
    // The first entry is for the scenario's default program, `a`, which each boot overrides.
    kinds.insert(0, kinds[0].clone());
    let header = Header::by(Plan { scenario, seed, interventions: Vec::new() }, vec![String::new(); kinds.len()]);
    let mut simulation = Simulation::start(Rc::new(Programs::new(kinds)), &header, Keep::All).unwrap();

    // raftbox's web page derives the unsynced writes from the events, with `follow`. Check that it counts as many as
    // the disk has.
    let mut followed = [Unsynced::default()];
    while simulation.step(|observed| follow(&mut followed, |disk| disk, observed.event)).unwrap() {
        assert_eq!(followed[0].operations(), simulation.world().disk(1).unwrap().unsynced().0, "seed {seed}");
    }

    let mut boots = Vec::<Vec<Outcome>>::new();
    let mut disk_fails = false;
    for (_, event) in simulation.record().trace.iter() {
        match event {
            Event::Cause(Cause::Boot { .. }) => boots.push(Vec::new()),
            Event::Cause(Cause::Synced { status, .. }) => disk_fails = status != 0,
            Event::Effect(Effect::Printed { line, .. }) => {
                let [ref values @ .., errno, date] = program::parse_numbers(line)[..] else {
                    panic!("seed {seed}: {line:?}")
                };
                let disk_fails = std::mem::take(&mut disk_fails);
                boots.last_mut().unwrap().push(Outcome { values: values.to_vec(), errno, date, disk_fails });
            }
            _ => {}
        }
    }
    assert!(boots.iter().map(Vec::len).eq(calls.iter().map(Vec::len)), "seed {seed}: each call prints a line");
    boots
}

/// Returns the promises that a case breaks, and the losses in it.
pub(super) fn judge(case: &Case, seed: u64, version: Version) -> Findings {
    let calls = calls_of(case);
    let mut model = Model::default();
    for (boot, outcomes) in run(case, &calls, seed, version).iter().enumerate() {
        model.place = format!("seed {seed}, boot {boot}");
        match boot.checked_sub(1).map(|before| &case.boots[before]) {
            None => model.begin(outcomes),
            Some(Boot::Crash(_)) => model.crash(outcomes),
            Some(Boot::Kill(_)) => model.kill(case.has_stale_cache),
        }
        for (number, (call, outcome)) in calls[boot].iter().zip(outcomes).enumerate() {
            model.place = format!("seed {seed}, boot {boot}, call {number}, {call:?}");
            model.apply(call, outcome);
        }
    }
    model.findings
}
