//! Implements `--cover` for a cluster: finds the lines of the user's code that no seed of a search has run.
//!
//! The nodes are built again with *probes*, calls of the host that report a line. Probes cost time, so there are two
//! such builds:
//!
//! 1. The first has a probe for each line, and runs only the first seed. That run must have the same *digest*, the hash
//!    of its events, as without probes.
//! 2. The second has probes only for the lines that this seed did not reach. It runs the search.
//!
//! Explaining, shrinking and saving a failure use the ordinary nodes. Those are either ordinary *programs*, or
//! *guests*, which are Raft nodes written for raftbox.

use super::errors::{changed_run, convert};
use super::rebuild::{Rebuild, can_open};
use crate::Error;
use crate::cluster::{Built, Engine, with_engine};
use crate::environment::{ENDS_SEEDS, Environment};
use raftbox_debug::MachineCode;
use raftbox_debug::cover::{Coverage, HitsByBuild, LineCounter};
use raftbox_programs::engine::{Kind, Programs};
use raftbox_sim::engine::Abort;
use raftbox_sim::engine::wasmtime::{Compiled, TakeProbe, Wasmtime};
use raftbox_toolchain::debug::Variant;
use raftbox_tools::error::wrong;
use raftbox_tools::hunt::judge;
use raftbox_tools::search::Searchable;
use std::rc::Rc;
use std::sync::Arc;

/// The nodes of a cluster with probes.
enum ProbedNodes {
    Programs(Vec<Kind>),
    Guests(Compiled, TakeProbe),
}

impl ProbedNodes {
    /// Compiles the nodes with the probes that their counters still need.
    fn compile(rebuild: &Rebuild<'_>, counters: &[LineCounter]) -> Result<Self, Error> {
        let modules = counters.iter().map(LineCounter::probed_module);
        let modules: Vec<_> = modules.collect::<Result<_, _>>().map_err(convert)?;

        // For each rebuilt module, pair its index among all programs or guests with the table that records its reached
        // probes.
        let hits = Vec::from_iter(rebuild.replaced_kinds.iter().copied().zip(counters.iter().map(LineCounter::hits)));

        match (rebuild.compile)(&Vec::from_iter(modules.iter().map(Vec::as_slice)))? {
            MachineCode::Programs(programs) => {
                let mut kinds = rebuild.kinds.clone();
                for ((index, hits), program) in hits.into_iter().zip(programs) {
                    kinds[index].program = program.with_inspector(hits);
                }
                Ok(Self::Programs(kinds))
            }
            MachineCode::Guests(compiled) => {
                let take_probe: TakeProbe = Arc::new(move |probe| {
                    let (_, hits) = hits.iter().find(|(guest, _)| *guest == probe.guest)?;
                    hits.note(probe.number);
                    // Counting does not need the local variables at the probe.
                    Some(false)
                });
                Ok(Self::Guests(compiled, take_probe))
            }
        }
    }

    fn engine(&self) -> Result<Engine, Abort> {
        Ok(match self {
            Self::Programs(kinds) => Engine::Programs(Rc::new(Programs::new(kinds.clone()))),
            Self::Guests(compiled, take_probe) => Engine::Guests(Rc::new(Wasmtime::with_probes(compiled, take_probe)?)),
        })
    }
}

/// A cluster whose runs count the lines of the user's code.
pub(crate) struct CountedCluster {
    /// One for each module that is built from source.
    counters: Vec<LineCounter>,
    hits: HitsByBuild,
    nodes: ProbedNodes,
}

impl CountedCluster {
    /// Builds the nodes with probes, and runs the first seed of the search. That must keep its digest.
    pub(crate) fn prepare(built: &Built, first_seed: u64, environment: &Environment) -> Result<Self, Error> {
        if !can_open(&built.nodes, &built.scenario) {
            return Err(wrong("--cover needs your sources: servers in Go or Rust, or the folder of a guest's crate"));
        }
        let rebuild = Rebuild::of(&built.nodes, &built.scenario, environment)?;

        let progress = environment.show_build("compiling the build with line tables");
        let counters = (rebuild.build)(Variant::LinesOnly, &[])?.into_iter().map(LineCounter::new);
        let counters: Vec<_> = counters.collect::<Result<_, _>>().map_err(convert)?;
        drop(progress);

        let header = built.header(first_seed);
        let digest =
            |engine: Engine| with_engine!(engine, |engine| judge(engine, &header)).map(|outcome| outcome.digest);
        let with_all_probes = ProbedNodes::compile(&rebuild, &counters)?;
        if digest(with_all_probes.engine()?)? != digest(built.nodes.engine()?)? {
            return Err(changed_run(first_seed, "it has another digest"));
        }

        // The lines of that seed have run now, so they lose their probes.
        let nodes = ProbedNodes::compile(&rebuild, &counters)?;
        Ok(Self { hits: HitsByBuild::of(&counters), counters, nodes })
    }

    /// Makes the seeds of a search run with the probes.
    pub(crate) fn take_over<'a>(&'a self, built: &'a Built, searchable: &mut Searchable<'a>) {
        let nodes = &self.nodes;
        let header_of_seed = |seed| built.header(seed);
        searchable.probes = Some(&self.hits);
        searchable.create_worker = Box::new(move |mode| match nodes {
            ProbedNodes::Programs(kinds) => {
                let new_engine = || Ok(Rc::new(Programs::new(kinds.clone())));
                Searchable::cluster_worker(new_engine, header_of_seed, built.kept_goal(), mode, None, &ENDS_SEEDS)
            }
            ProbedNodes::Guests(compiled, take_probe) => {
                let new_engine = || Ok(Rc::new(Wasmtime::with_probes(compiled, take_probe)?));
                Searchable::cluster_worker(new_engine, header_of_seed, built.kept_goal(), mode, None, &ENDS_SEEDS)
            }
        });

        if let ProbedNodes::Programs(kinds) = nodes {
            let forecast = |started, remaining| kinds.iter().for_each(|kind| kind.program.forecast(started, remaining));
            searchable.forecast = Some(Box::new(forecast));
        }
    }

    /// Returns the lines of all runs so far.
    pub(crate) fn coverage(&self) -> Coverage {
        let mut coverage = Coverage::default();
        self.add_to(&mut coverage);
        coverage
    }

    /// Adds the lines that have run to those of other searches.
    pub(crate) fn add_to(&self, sum: &mut Coverage) {
        for counter in &self.counters {
            counter.add_to(sum);
        }
    }
}
