//! A cluster for the page. It runs again from the start whenever the reader does something to it.
//!
//! A program that waits has a native stack, so there are no saved states from which a run could go on.

use super::programs::{self, Servers};
use crate::cli::{CliError, Environment};
use crate::scenario::Scenario;
use crate::scenario::plan::{Header, Plan};
use crate::tools::run_file::{PackedGuest, RunFile};
use raftbox_programs::Disk;
use std::io::Write;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

/// The number of runs to keep. So the reader sees an earlier branch at once.
const RUNS_KEPT: usize = 8;

/// A cluster whose programs are ready.
pub(in crate::cli) struct Live {
    scenario: Scenario,
    servers: Servers,
    /// If the cluster comes from a run file: the machine that recorded it, and the programs as they are in the file.
    recorded: Option<(Disk, Vec<PackedGuest>)>,
    /// The last runs, each with its plan.
    runs: Mutex<Vec<(Plan, Vec<u8>)>>,
}

impl Live {
    /// Builds the programs of a cluster file. Also returns the seed in the file.
    pub(in crate::cli) fn build(
        file: &Path,
        environment: &Environment,
        out: &mut dyn Write,
    ) -> Result<(Self, u64), CliError> {
        let (scenario, seed) = programs::read(file)?;
        let servers = Servers::build(&scenario, environment, true, out)?;
        Ok((Self { scenario, servers, recorded: None, runs: Mutex::default() }, seed.unwrap_or_default()))
    }

    /// Returns the cluster in a run file.
    pub(in crate::cli) fn recorded(name: &Path, file: &RunFile, environment: &Environment) -> Result<Self, CliError> {
        let (servers, disk) = Servers::recorded(name, file, environment)?;
        let Header { plan, .. } = &file.head.header;
        let live = Self {
            scenario: plan.scenario.clone(),
            servers,
            recorded: Some((disk, file.guests().to_vec())),
            runs: Mutex::new(vec![(plan.clone(), file.write())]),
        };
        Ok(live)
    }

    /// Runs the cluster, and returns the run file.
    fn make(&self, plan: Plan) -> Result<Vec<u8>, CliError> {
        let disk = self.recorded.as_ref().map_or_else(Disk::recorder, |(disk, _)| disk.clone());
        let run = self.servers.record(plan, &disk)?;
        let guests = match &self.recorded {
            Some((_, guests)) => guests.clone(),
            None => self.servers.packed(&disk)?,
        };
        Ok(run.with_guests(guests).write())
    }

    /// Returns the run file of a seed with these steps of the reader. It does not run the same plan twice.
    fn run(&self, plan: Plan) -> Result<Vec<u8>, CliError> {
        // Runs use all of a processor, so there is only one at a time.
        let mut runs = self.runs.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, run)) = runs.iter().find(|(known, _)| *known == plan) {
            return Ok(run.clone());
        }
        let run = self.make(plan.clone())?;
        if runs.len() == RUNS_KEPT {
            // The first one is the run that the page opens with.
            runs.remove(1);
        }
        runs.push((plan, run.clone()));
        Ok(run)
    }

    /// Returns the run file of a seed.
    pub(in crate::cli) fn first(&self, seed: u64) -> Result<Vec<u8>, CliError> {
        self.run(Plan { scenario: self.scenario.clone(), seed, interventions: Vec::new() })
    }

    /// Answers the page, which sends a run file with a plan.
    pub(in crate::cli) fn answer(&self, asked: &[u8]) -> Result<Vec<u8>, String> {
        let file = RunFile::read(asked).map_err(|broken| broken.to_string())?;
        let Header { plan, guests, .. } = file.head.header;
        if plan.scenario != self.scenario || guests != self.servers.sha256() {
            return Err("this server runs another cluster; reload the page".into());
        }
        self.run(plan).map_err(|error| error.into_abort().0)
    }
}
