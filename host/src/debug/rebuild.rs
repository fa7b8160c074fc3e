//! Says how to build the nodes of a cluster again, for the debugger and for `--cover`.
//!
//! That takes three steps, and a [`Rebuild`] has the first and the last:
//!
//! ```text
//! sources ──build──▶ modules with DWARF ──the caller adds probes──▶ modules ──compile──▶ machine code
//! ```
//!
//! A *probe* is a call of the host before a statement. Only the nodes with sources get any: ordinary *programs* in Go
//! or Rust, and the crates of *guests*, which are Raft nodes written for raftbox. All others stay as they are.

use crate::Error;
use crate::cluster::guests::{self, Guests};
use crate::cluster::{Nodes, Servers, crates, source};
use crate::environment::Environment;
use raftbox_debug::MachineCode;
use raftbox_programs::engine::Kind;
use raftbox_scenario::Scenario;
use raftbox_sim::engine::wasmtime::PROBE_IMPORT;
use raftbox_toolchain::debug::{DebugBuild, Variant};
use raftbox_tools::error::wrong;

/// Builds the modules of a run with DWARF. The texts are the parts of the names of further files that get probes.
pub(crate) type Build<'a> = Box<dyn Fn(Variant, &[String]) -> Result<Vec<DebugBuild>, Error> + 'a>;

/// Compiles those modules with their probes.
pub(crate) type Compile<'a> = Box<dyn Fn(&[&[u8]]) -> Result<MachineCode, Error> + 'a>;

/// The way to build the nodes of a cluster again.
pub(super) struct Rebuild<'a> {
    /// The machine code and the settings of its ordinary programs. A cluster of guests has none.
    pub(super) kinds: Vec<Kind>,
    /// The indexes of the programs or of the guests that have sources.
    pub(super) replaced_kinds: Vec<usize>,
    /// Identifies the files that its programs see.
    pub(super) files_key: String,
    /// The builds to try, from the one with the most variables to the one with the fewest.
    pub(super) variants: Vec<Variant>,
    pub(super) build: Build<'a>,
    pub(super) compile: Compile<'a>,
}

/// Whether the debugger can look inside some of these nodes.
pub(crate) fn can_open(nodes: &Nodes, scenario: &Scenario) -> bool {
    match nodes {
        Nodes::Programs(_) => scenario.programs().any(|(_, program)| source::is_built_from_source(program)),
        Nodes::Guests(guests, _) => !guests.crate_folders().is_empty(),
    }
}

/// Returns the function that compiles programs.
pub(crate) fn compile_programs(environment: &Environment) -> Compile<'_> {
    Box::new(|modules| {
        let named_modules = Vec::from_iter(modules.iter().map(|module| ("the program with probes", *module)));
        Ok(MachineCode::Programs(environment.compile_all(&named_modules)?))
    })
}

impl<'a> Rebuild<'a> {
    pub(super) fn of(nodes: &Nodes, scenario: &Scenario, environment: &'a Environment) -> Result<Self, Error> {
        match nodes {
            Nodes::Programs(servers) => Self::of_programs(servers, scenario, environment),
            Nodes::Guests(guests, _) => Self::of_guests(guests, scenario, environment),
        }
    }

    fn of_programs(servers: &Servers, scenario: &Scenario, environment: &'a Environment) -> Result<Self, Error> {
        let kinds = servers.kinds(&servers.disk);
        let mut replaced_kinds = Vec::new();
        let mut named_sources = Vec::new();
        for (index, (_, program)) in scenario.programs().enumerate() {
            if source::is_built_from_source(program) {
                replaced_kinds.push(index);
                named_sources.push((program.clone(), kinds[index].settings.args.first().cloned().unwrap_or_default()));
            }
        }
        if replaced_kinds.is_empty() {
            return Err(wrong("the debugger builds programs again, and this run names no Go or Rust sources"));
        }

        let mut variants = vec![Variant::Unoptimised, Variant::Optimised];
        if named_sources.iter().any(|(program, _)| program.rust.is_some()) {
            variants.push(Variant::LinesOnly);
        }

        let build: Build<'a> = Box::new(move |variant, included| {
            let sources = named_sources.iter();
            sources
                .map(|(program, name)| source::build_for_debugger(program, name, variant, included, environment))
                .collect()
        });
        let compile = compile_programs(environment);
        Ok(Self { kinds, replaced_kinds, files_key: servers.key(), variants, build, compile })
    }

    fn of_guests(guests: &Guests, scenario: &Scenario, environment: &'a Environment) -> Result<Self, Error> {
        let (replaced_kinds, folders): (Vec<_>, Vec<_>) = guests.crate_folders().into_iter().unzip();
        if folders.is_empty() {
            return Err(wrong(
                "the debugger builds a guest again, so it needs the folder of a crate, as in `--guest my-raft`; \
                 `raftbox replay --node S1` prints the state of any other guest",
            ));
        }

        let build: Build<'a> = Box::new(move |variant, _| {
            folders.iter().map(|folder| crates::build_for_debugger(folder, variant)).collect()
        });

        let arena = scenario.arena.0;
        let ordinary_guests = guests.admitted(arena, environment)?;
        let indexes = replaced_kinds.clone();
        let compile: Compile<'a> = Box::new(move |modules| {
            let mut admitted = ordinary_guests.clone();
            for (index, module) in indexes.iter().zip(modules) {
                let with_probes = raftbox_gate::admit_with_import(module, arena, PROBE_IMPORT)
                    .map_err(|refusal| Error::Build(format!("the guest with probes: {refusal}")))?;
                admitted[*index] = with_probes.metered();
            }
            Ok(MachineCode::Guests(guests::compile(admitted, environment)?))
        });

        let variants = vec![Variant::Unoptimised, Variant::Optimised];
        Ok(Self { kinds: Vec::new(), replaced_kinds, files_key: String::new(), variants, build, compile })
    }
}
