//! Turns a failing run of a cluster into a *kept file*: a regression test, written by `raftbox keep`.
//!
//! A seed stops failing as soon as an edit shifts its timing. So a kept file has no seed, but a *situation*: the faults
//! and settings under which many seeds fail. `raftbox_tools::keep` tries candidates for it, and measures the failure
//! rate of the best. This file gives that search its engines, and fills in the table `[kept]` of the new file.
//!
//! A failing run is passed as its `Header`, with the scenario and the seed, and its `Breach`, the violation.

use super::built::Built;
use super::inquiry::with_engine_factory;
use super::nodes::Nodes;
use crate::Error;
use crate::environment::Environment;
use crate::paths::{is_scenario_file, relative_path};
use raftbox_check::Breach;
use raftbox_scenario::Pace;
use raftbox_scenario::kept::Kept;
use raftbox_scenario::plan::Header;
use raftbox_scenario::situation::Situation;
use raftbox_sim::engine::Abort;
use raftbox_sim::engine::wasmtime::Wasmtime;
use raftbox_tools::keep::cluster::{Candidate, Found, find_situation, measure_row};
use raftbox_tools::keep::{Limits, Measured};
use std::path::Path;
use std::rc::Rc;

impl Nodes {
    /// Finds and measures the situation in which these nodes most often fail in the same way as `run`.
    pub(crate) fn find_situation(&self, run: (&Header, &Breach), limits: Limits<'_>) -> Result<Found, Abort> {
        with_engine_factory!(self, |new_engine| find_situation(new_engine, run, limits))
    }

    /// Measures the failure rate of a fixed sequence of steps: the result of shrinking a run with random steps.
    ///
    /// The built-in Raft node must pass those steps. So this returns `None` unless the user's own Raft node has failed.
    pub(crate) fn measure_row(
        &self,
        run: (&Header, &Breach),
        limits: Limits<'_>,
        environment: &Environment,
    ) -> Result<Option<Measured<Candidate>>, Error> {
        let Self::Guests(guests, compiled) = self else { return Ok(None) };
        let (header, _) = run;
        let Some(reference) = guests.reference(header.plan.scenario.arena.0, environment)? else { return Ok(None) };
        let reference = Rc::new(Wasmtime::new(&reference)?);
        Ok(Some(measure_row(&|| Wasmtime::new(compiled).map(Rc::new), reference, run, limits)?))
    }
}

impl Built {
    /// Returns `[kept]` for a file in `folder` that contains its own scenario. The table only names the nodes.
    pub(crate) fn kept_nodes(&self, folder: &Path, situation: Situation) -> Kept {
        let from_folder = |path: &Path| relative_path(folder, path).to_string_lossy().into_owned();
        Kept {
            guest: self.changes.guest.as_deref().map(from_folder),
            old: self.changes.old.as_deref().map(from_folder),
            situation: Some(situation),
            ..Kept::default()
        }
    }

    /// Returns `[kept]` for a file in `folder` that refers to this scenario, with the flags that change it.
    pub(crate) fn kept_scenario(&self, folder: &Path, situation: Situation) -> Kept {
        let changes = self.changes_to_repeat();
        let mut kept = Kept {
            arena: changes.arena,
            nodes: changes.nodes,
            profile: changes.profile,
            duration: changes.duration.filter(|_| situation.duration.is_none()),
            without: changes.without,
            set: changes.set.into_iter().collect(),
            ..self.kept_nodes(folder, situation)
        };

        // The pace, the election time to which the faults are fitted, has a key of its own.
        kept.pace = kept.set.remove(Pace::KEY).and_then(|pace| pace.parse().ok());

        // Flags such as `--interrupt` are stored as settings of the nodes.
        for (key, value) in changes.scheduling.overrides.settings() {
            kept.set.insert(key.to_owned(), value);
        }

        let path = relative_path(folder, Path::new(&self.name)).to_string_lossy().into_owned();
        if self.scenario.has_programs() {
            kept.cluster = Some(path);
        } else {
            kept.scenario = Some(if is_scenario_file(&self.name) { path } else { self.name.clone() });
        }
        kept
    }
}
