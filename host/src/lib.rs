//! Runs Raft clusters deterministically. Every node is a WebAssembly guest, and the host answers its clock, randomness,
//! network and disk.
//!
//! The inputs of a run are a [plan](scenario::plan::Plan): a [scenario], a seed, and manual steps. The
//! [scheduler](sim::scheduler) picks the next event, and the [world] applies it to a node through an
//! [engine]. The [checkers](check) judge each event, and the [trace] records it.
//! [`simulation`] is the loop. The same plan and the same guest give the same digest on every machine.
//!
//! ```
//! # #[cfg(feature = "cli")] {
//! use raftbox::check::Verdict;
//! use raftbox::event::trace::Keep;
//! use raftbox::scenario::Scenario;
//! use raftbox::scenario::plan::{Header, Plan, sha256};
//! use raftbox::sim::engine::wasmtime::{Compiled, Options, Wasmtime};
//! use raftbox::sim::simulation::Simulation;
//! use std::rc::Rc;
//!
//! let scenario = Scenario::read("example", "nodes = 3\nfor = \"1s\"", None).unwrap();
//! let guest = raftbox_guest_bytes::BYTES;
//! let admitted = raftbox::sim::gate::admit(guest, Some(scenario.arena.0)).unwrap().metered();
//! let compiled = Compiled::new(vec![admitted], &Options::default()).unwrap();
//! let engine = Rc::new(Wasmtime::new(&compiled).unwrap());
//!
//! let header = Header::new(Plan { scenario, seed: 7, interventions: vec![] }, sha256(guest));
//! let mut run = Simulation::new(engine, &header, Keep::Nothing).unwrap();
//! run.run().unwrap();
//! assert!(run.record().checkers.verdicts().iter().all(|(_, verdict)| *verdict == Verdict::Pass));
//! # }
//! ```
//!
//! Without default features the library has no engine, and builds for `wasm32-unknown-unknown`.

/// The events of a run: causes and effects, their binary form, digests, times and random numbers.
pub mod event {
    pub use raftbox_event::*;
    // The path of release 0.1.0.
    pub use raftbox_explain::event_lines as text;
}

#[doc(inline)]
pub use {
    raftbox_check as check, raftbox_explain as explain, raftbox_observe as observe, raftbox_scenario as scenario,
    raftbox_sim as sim, raftbox_tools as tools,
};

#[cfg(feature = "cli")]
pub mod cli;

#[cfg(all(doc, feature = "manual"))]
pub mod manual;

// The paths of release 0.1.0.
pub use check::history::{self, linearizability};
pub use event::{clock, trace, units};
pub use explain::{timeline, view};
pub use observe::{links as cuts, nodes, unsynced};
pub use scenario::{expectation, fact, lesson, plan, release};
pub use sim::{draw, engine, gate, scheduler as agenda, simulation, world};
#[cfg(feature = "wasmtime")]
pub use tools::campaign;
pub use tools::{branch, run_file as runfile, share_link as link};
#[cfg(not(target_family = "wasm"))]
pub use tools::{hunt, shrink};
