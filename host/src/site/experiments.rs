//! Runs the first seeds of the web page's prepared experiments, so that each one opens with results.
//!
//! An *experiment* compares scenarios, such as several election timeouts. It plots one *curve* of runs for each.
//!
//! The results of each experiment are a JSON file. `cargo web` and `raftbox site` write these files in advance. In an
//! installed raftbox, `raftbox serve` makes one when a user opens its experiment.

use crate::Error;
use crate::admissions::built_in;
use crate::cluster::guests::compile;
use crate::environment::Environment;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_sim::engine::wasmtime::Wasmtime;
use raftbox_sim::world::turn::Turn;
use raftbox_teaching::experiment::{self, Experiment, Run};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::rc::Rc;
use std::sync::LazyLock;

/// The number of seeds in each stored curve.
const SEEDS: u64 = 100;

/// The server looks up each unknown path here, so the catalog is parsed only once.
static EXPERIMENTS: LazyLock<Vec<Experiment>> = LazyLock::new(|| experiment::catalog().0);

fn path(experiment: &Experiment) -> String {
    format!("experiments/{}.json", experiment.id)
}

/// Returns the paths of these files in the page.
pub(crate) fn paths() -> Vec<String> {
    EXPERIMENTS.iter().map(path).collect()
}

/// Returns the file with this path, if it belongs to an experiment. It has a list of runs for each curve.
pub(crate) fn stored_runs(wanted: &str, environment: &Environment) -> Option<Result<Vec<u8>, Error>> {
    let experiment = EXPERIMENTS.iter().find(|experiment| path(experiment) == wanted)?;
    let curves = run_curves(experiment, environment);
    Some(curves.map(|curves| serde_json::to_vec(&curves).expect("a run has no maps")))
}

fn run_curves(experiment: &Experiment, environment: &Environment) -> Result<Vec<Vec<Run>>, Error> {
    let guest = sha256(raftbox_guest_bytes::BYTES);
    let mut engines = BTreeMap::new();
    let mut curves = Vec::new();
    for scenario in experiment.scenarios() {
        // The compiled guest depends only on the size of its memory.
        let arena = scenario.arena.0;
        let engine = match engines.entry(arena) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let compiled = compile(vec![built_in(arena)], environment)?;
                new.insert(Rc::new(Wasmtime::<Turn>::new(&compiled)?))
            }
        };

        let mut runs = Vec::new();
        for seed in 0..SEEDS {
            let plan = Plan { scenario: scenario.clone(), seed, interventions: Vec::new() };
            runs.push(experiment::run(engine, &Header::by(plan, vec![guest.clone()]))?);
        }
        curves.push(runs);
    }
    Ok(curves)
}
