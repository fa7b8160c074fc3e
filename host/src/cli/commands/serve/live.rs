//! Runs a cluster of ordinary servers (*programs*) for raftbox's web page. The run starts again from the beginning
//! whenever the user adds a step, such as a crash.
//!
//! A waiting program has a native stack, which raftbox cannot save. So a run cannot resume from a checkpoint.
//!
//! A *plan* is a scenario with a seed and the user's steps.

use crate::Error;
use crate::cluster::Nodes;
use crate::environment::Environment;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_tools::run_file::RunFile;
use std::sync::{Mutex, PoisonError};

/// The number of runs to cache, so that the user can return to an earlier branch without a wait.
const RUNS_KEPT: usize = 8;

/// A cluster whose programs are ready.
pub(crate) struct Live {
    /// The header of its first run.
    pub(crate) header: Header,
    pub(crate) nodes: Nodes,
    environment: Environment,
    /// The last runs, each as its plan and the bytes of its run file.
    runs: Mutex<Vec<(Plan, Vec<u8>)>>,
}

impl Live {
    /// Returns the cluster of a run that these nodes have made.
    pub(crate) fn new(nodes: Nodes, first: &RunFile, environment: &Environment) -> Self {
        let header = first.header();
        Self {
            runs: Mutex::new(vec![(header.plan.clone(), first.write())]),
            header,
            nodes,
            environment: environment.clone(),
        }
    }

    /// Returns the run file of a plan, from the cache if possible.
    fn run(&self, plan: Plan) -> Result<Vec<u8>, Error> {
        // Runs use all of a processor, so there is only one at a time.
        let mut runs = self.runs.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, run)) = runs.iter().find(|(known, _)| *known == plan) {
            return Ok(run.clone());
        }
        // The user can download the run, so it has its accounts like any saved one.
        let run = self.nodes.run_and_save(&self.nodes.header(plan.clone()), &[], &self.environment)?.write();
        if runs.len() == RUNS_KEPT {
            // Keep index 0: it is the run that the page opens with.
            runs.remove(1);
        }
        runs.push((plan, run.clone()));
        Ok(run)
    }

    /// Answers the page, which sends a run file with a plan.
    pub(crate) fn answer(&self, asked: &[u8]) -> Result<Vec<u8>, String> {
        let file = RunFile::read(asked).map_err(|broken| broken.to_string())?;
        let Header { plan, guests, .. } = file.header();
        if plan.scenario != self.header.plan.scenario || guests != self.header.guests {
            return Err("this server runs another cluster; reload the page".into());
        }
        self.run(plan).map_err(|error| error.to_string())
    }
}
