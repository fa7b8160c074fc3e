//! Runs Raft nodes, servers and tests under a seed. The seed decides every message, crash and switch of threads, so the
//! same seed always gives the same run.
//!
//! Start with a [`Cluster`] or a [`Test`]. In a `#[test]`, add `.search(0..200).check()` to one of these:
//!
//! | you have | start with | raftbox checks |
//! |---|---|---|
//! | a Raft node for raftbox | `Cluster::built_in("chaos")?.guest("my-raft")` | the properties of Raft |
//! | servers in Go or Rust | `Cluster::open("cluster.toml")?` | exits, leaders and linearizability |
//! | Go or Rust tests | `Test::go("queue")?` or `Test::cargo("queue")?` | the tests, under many schedules |
//!
//! A [`Cluster`] or a [`Test`] runs one seed and returns its [`Outcome`], with each [`Failure`]. A [`Search`] runs many
//! seeds on all cores, and returns a [`Summary`]. An [`Error`] means that there is no result.
//!
//! ```
//! # #[cfg(feature = "run")] {
//! let cluster = raftbox::Cluster::built_in("lossy")?.nodes(3).run_for("1s");
//! cluster.search(0..4).check();
//!
//! let outcome = cluster.run(7)?;
//! assert!(outcome.is_well());
//! assert_eq!(outcome.digest, cluster.run(7)?.digest);
//! # }
//! # Ok::<(), raftbox::Error>(())
//! ```
//!
//! # Add it to a project
//!
//! ```toml
//! [dev-dependencies]
//! raftbox = { path = "../raftbox/host", default-features = false, features = ["run"] } # in a clone of its repository
//!
//! # raftbox compiles programs to machine code and simulates them. Without this line, both are many times slower.
//! [profile.dev.package."*"]
//! opt-level = 1
//! ```
//!
//! Cargo runs a test in the folder of its package, so relative paths start there. Go programs need
//! [Go](https://go.dev/dl) 1.25 or newer on the path. The first build compiles wasmtime, which takes more than ten
//! minutes on two slow cores. The first search compiles each program, which takes from seconds to minutes, and keeps it
//! in the user's cache folder.
//!
//! | feature | content |
//! |---|---|
//! | `run` | [`Cluster`] and [`Test`] |
//! | `cli` (default) | the same, and the command |
//! | `native` (default) | Raft nodes as native code, for debuggers: see [`Campaign`](tools::campaign::Campaign) |
//! | none | only the modules below, without an engine. They build for `wasm32-unknown-unknown` |
//!
//! # The modules are kept for compatibility
//!
//! [`Cluster`] and [`Test`], with the types that they return, are the interface of this crate. Only they get new
//! features. The modules [`scenario`], [`sim`], [`event`], [`observe`], [`check`], [`explain`] and [`tools`] export the
//! layers of the simulator as earlier releases did. Code that uses them keeps compiling, but they get no new names.

// Some parts of `Cluster` and `Test` serve only the command.
#![cfg_attr(
    not(feature = "cli"),
    allow(dead_code, unreachable_pub, unused_imports, reason = "the command uses these items")
)]

#[cfg(feature = "run")]
mod admissions;
mod api;
#[cfg(feature = "run")]
mod assets;
#[cfg(feature = "cli")]
mod checked_lesson;
#[cfg(feature = "run")]
mod cluster;
#[cfg(feature = "run")]
#[cfg(feature = "cli")]
mod compat;
#[cfg(feature = "run")]
mod compilers;
#[cfg(feature = "cli")]
mod debug;
#[cfg(feature = "run")]
mod environment;
#[cfg(feature = "run")]
mod gitignore;
#[cfg(feature = "cli")]
mod init;
#[cfg(feature = "run")]
mod inputs;
#[cfg(feature = "run")]
mod kept;
#[cfg(feature = "run")]
mod pack;
#[cfg(feature = "run")]
mod paths;
#[cfg(feature = "run")]
mod private_files;
#[cfg(feature = "run")]
mod progress;
#[cfg(feature = "run")]
mod scheduling;
#[cfg(feature = "run")]
mod site;
#[cfg(feature = "run")]
mod subject;
#[cfg(feature = "run")]
mod test;
#[cfg(feature = "run")]
mod test_binary;
#[cfg(feature = "run")]
mod tool;

#[cfg(feature = "run")]
pub use api::{cluster::Cluster, test::Test};
#[cfg(not(target_family = "wasm"))]
#[doc(inline)]
pub use {
    raftbox_scenario::compat::released::failures::Broken as Failure,
    raftbox_tools::compat::failures::Outcome,
    raftbox_tools::error::Error,
    raftbox_tools::search::{Search, Summary},
};

pub use api::{check, event, explain, observe, scenario, sim, tools};

#[cfg(feature = "cli")]
pub mod cli;

#[cfg(all(doc, feature = "manual"))]
pub mod manual;

// The paths of release 0.1.0.
#[cfg(feature = "wasmtime")]
#[doc(hidden)]
pub use tools::campaign;
#[cfg(not(target_family = "wasm"))]
#[doc(hidden)]
pub use tools::{hunt, shrink};
#[doc(hidden)]
pub use {
    check::history::{self, linearizability},
    event::{clock, trace, units},
    explain::{timeline, view},
    observe::{links as cuts, nodes, unsynced},
    scenario::{expectation, fact, lesson, plan, release},
    sim::{draw, engine, gate, scheduler as agenda, simulation, world},
    tools::{branch, run_file as runfile, share_link as link},
};
