//! The compiled nodes of a cluster, and the ways to run them.
//!
//! The nodes are either *guests*, which are Raft nodes written for raftbox, or ordinary *programs*. [`Nodes`] hides
//! that difference from most callers. All threads share it, and each creates its own [`Engine`] to execute the modules.
//!
//! | term | meaning |
//! |---|---|
//! | plan | a scenario, a seed, and any steps that a user has added |
//! | header | a plan with the hashes of the modules that run it |
//! | cause | an input of a node; the causes of a run reproduce all its other events |
//! | run file | a saved run: its header, and optionally its events and its modules |

use super::guests::Guests;
use super::servers::Servers;
use crate::Error;
use crate::environment::Environment;
use raftbox_event::trace::{self, Keep};
use raftbox_programs::Disk;
use raftbox_programs::engine::Programs;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_sim::engine::Abort;
use raftbox_sim::engine::wasmtime::{Compiled, Wasmtime};
use raftbox_sim::simulation::{Record, Simulation, replay};
use raftbox_sim::world::turn::Turn;
use raftbox_tools::error::wrong;
use raftbox_tools::hunt::recorded_runs::RecordedRuns;
use raftbox_tools::masking::Secrets;
use raftbox_tools::run_file::{Body, PackedGuest, RunFile};
use raftbox_tools::shrink::{Progress, ShrinkError, Shrunk, shrink_on};
use std::path::Path;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The compiled nodes of a cluster.
pub(crate) enum Nodes {
    Guests(Guests, Compiled),
    Programs(Servers),
}

/// One thread's engine for `Nodes`. It is an enum, because the loop of a run is compiled separately for each kind.
#[derive(Clone)]
pub(crate) enum Engine {
    Guests(Rc<Wasmtime<Turn>>),
    Programs(Rc<Programs>),
}

/// Evaluates an expression with the engine of either kind.
macro_rules! with_engine {
    ($any:expr, |$engine:ident| $then:expr) => {
        match $any {
            $crate::cluster::nodes::Engine::Guests($engine) => $then,
            $crate::cluster::nodes::Engine::Programs($engine) => $then,
        }
    };
}
pub(crate) use with_engine;

impl Nodes {
    /// Returns the values of `env` and `headers`, and those that `pass_env` takes from the user's shell.
    pub(crate) fn secrets(&self, scenario: &Scenario) -> Secrets {
        match self {
            Self::Guests(..) => Secrets::of(scenario),
            Self::Programs(servers) => servers.secrets(scenario),
        }
    }

    /// Returns the events of the failing runs so far. Guests have none, because their runs are cheap to repeat.
    pub(crate) fn recorded_runs(&self) -> Option<&RecordedRuns> {
        match self {
            Self::Guests(..) => None,
            Self::Programs(servers) => Some(&servers.recorded_runs),
        }
    }

    /// Compiles guests for a scenario.
    pub(crate) fn compile_guests(
        guests: Guests,
        scenario: &Scenario,
        environment: &Environment,
    ) -> Result<Self, Error> {
        let compiled = guests.compiled(scenario.arena.0, environment)?;
        Ok(Self::Guests(guests, compiled))
    }

    /// Returns the nodes that made a run file. `name` is its path, for errors. `guest` is a module that it may lack.
    pub(crate) fn from_run_file(
        name: &Path,
        file: &RunFile,
        guest: Option<&Path>,
        environment: &Environment,
    ) -> Result<Self, Error> {
        let header = &file.header();
        let nodes = match (header.plan.scenario.has_programs(), guest) {
            (true, Some(_)) => Err(wrong("--guest is a Raft node, and this run contains its programs")),
            (true, None) => Servers::recorded(file, environment).map(Self::Programs),
            (false, _) => Guests::recorded(header, file.guests(), guest, environment)
                .and_then(|guests| Self::compile_guests(guests, &header.plan.scenario, environment)),
        };
        match nodes {
            Err(Error::Input(message)) => Err(wrong(format!("{}: {message}", name.display()))),
            other => other,
        }
    }

    /// Returns the guests, unless the nodes are programs.
    pub(crate) fn guests(&self) -> Option<&Guests> {
        if let Self::Guests(guests, _) = self { Some(guests) } else { None }
    }

    /// Names the code that the nodes run.
    #[cfg(feature = "cli")]
    pub(crate) fn describe(&self) -> String {
        Self::describe_kind(self.guests())
    }

    /// Names these guests, or else the programs of a cluster.
    #[cfg(feature = "cli")]
    pub(crate) fn describe_kind(guests: Option<&Guests>) -> String {
        guests.map_or_else(|| "the servers".into(), Guests::describe)
    }

    /// Returns the header of a plan that these nodes run.
    pub(crate) fn header(&self, plan: Plan) -> Header {
        match self {
            Self::Guests(guests, _) => Header::by(plan, guests.sha256()),
            Self::Programs(servers) => Header::by(plan, servers.sha256.clone()),
        }
    }

    /// Whether these are programs without any failpoint, a place at which the Go library gofail can inject a fault.
    pub(crate) fn lacks_failpoints(&self) -> bool {
        matches!(self, Self::Programs(servers) if !servers.has_failpoints())
    }

    /// Returns the files that the nodes see.
    pub(crate) fn disk(&self) -> Disk {
        if let Self::Programs(servers) = self { servers.disk.clone() } else { Disk::default() }
    }

    /// Creates an engine for the calling thread.
    pub(crate) fn engine(&self) -> Result<Engine, Abort> {
        self.engine_on(&self.disk())
    }

    /// Returns an engine whose programs read their files from a [recorder](Disk::recorder) of their disk.
    pub(crate) fn engine_on(&self, disk: &Disk) -> Result<Engine, Abort> {
        Ok(match self {
            Self::Guests(_, compiled) => Engine::Guests(Rc::new(Wasmtime::new(compiled)?)),
            Self::Programs(servers) => Engine::Programs(servers.engine(disk)),
        })
    }

    /// Compresses the nodes for a run file, with the files that they have read from a recorder.
    pub(crate) fn packed(&self, disk: &Disk) -> Result<Vec<PackedGuest>, Error> {
        match self {
            Self::Guests(guests, _) => Ok(guests.packed()),
            Self::Programs(servers) => servers.packed(disk),
        }
    }

    /// Runs a plan to its end. Its digest, the hash of the run, starts with `identity`: the header as it was encoded.
    pub(crate) fn run(&self, header: &Header, identity: &[u8], disk: &Disk, keep: Keep) -> Result<Record, Abort> {
        with_engine!(self.engine_on(disk)?, |engine| {
            let mut simulation = Simulation::start_as(engine, header, identity, keep)?;
            simulation.run()?;
            Ok(simulation.record().clone())
        })
    }

    /// Runs a plan until `is_enough` accepts its events, or until it ends.
    #[cfg(feature = "cli")]
    pub(crate) fn run_until(
        &self,
        header: &Header,
        is_enough: &dyn Fn(&trace::Trace) -> bool,
    ) -> Result<Record, Abort> {
        with_engine!(self.engine()?, |engine| {
            let mut simulation = Simulation::start(engine, header, Keep::All)?;
            while !is_enough(&simulation.record().trace) && simulation.step(|_| ())? {}
            Ok(simulation.record().clone())
        })
    }

    /// Runs a plan, and returns its file with the nodes but without events, for the web app.
    #[cfg(feature = "cli")]
    pub(crate) fn record_plan(&self, header: &Header) -> Result<RunFile, Error> {
        let disk = self.disk().recorder();
        let record = self.run(header, &header.bytes(), &disk, Keep::Nothing)?;
        Ok(RunFile::of(header.clone(), &record.trace).with_guests(self.packed(&disk)?))
    }

    /// Replays the causes of a run file, or runs its plan if it has none.
    pub(crate) fn replay(&self, file: &RunFile, keep: Keep) -> Result<Record, Abort> {
        let header = &file.header();
        let identity = file.identity();
        let causes = trace::causes(file.events());
        if file.head.body == Body::Plan {
            return self.run(header, identity, &self.disk(), keep);
        }

        let (record, ..) =
            with_engine!(self.engine()?, |engine| replay(engine, header, identity, &causes, keep, |_, _| ()))?;
        Ok(record)
    }

    /// Shrinks a run, and keeps its violation of `property`, or its first one.
    ///
    /// Returns `None` if there is no violation, or if `interrupted` became true before any result.
    pub(crate) fn shrink(
        &self,
        header: &Header,
        property: Option<&str>,
        environment: &Environment,
        threads: usize,
        progress: Progress<'_>,
        interrupted: &AtomicBool,
    ) -> Result<Option<Shrunk>, Error> {
        let result = match self {
            Self::Guests(guests, compiled) => {
                // The built-in node must pass the shrunk plan of another guest. Otherwise the plan could be to blame.
                let reference = guests.reference(header.plan.scenario.arena.0, environment)?;
                let engine = |compiled| Wasmtime::new(compiled).map(Rc::new);
                let engines = || Ok((engine(compiled)?, reference.as_ref().map(engine).transpose()?));
                shrink_on(threads, &engines, header, property, progress, interrupted)
            }
            Self::Programs(servers) => shrink_on(
                threads,
                &|| Ok((servers.engine(&servers.disk), None)),
                header,
                property,
                progress,
                interrupted,
            ),
        };

        // An interrupt can abort a program in the middle of a call. That abort is no error.
        match result {
            Err(ShrinkError::Aborted(abort)) if !interrupted.load(Ordering::Relaxed) => Err(abort.into()),
            result => Ok(result.unwrap_or_default()),
        }
    }
}
