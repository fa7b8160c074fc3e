//! Pins the published signatures of the root of `raftbox`.
//!
//! This file compiles only while each listed item still has these types. The lines read like Rust, but generic
//! parameters stand in square brackets. `impl A: B, C` requires these traits, and `Data` means
//! `Clone + Debug + Eq + Send + Sync`. Fields and variants are complete unless they end in `..`. `../api.rs` has the
//! whole notation.

use super::Data;
use raftbox_event::trace::Digest;
use raftbox_explain::failure::FailureAccount;
use raftbox_sim::engine::Abort;
use raftbox_tools::hunt::{groups, tally};
use std::collections::BTreeMap;
use std::fmt::{Debug, Display};
use std::path::Path;
use std::time::Duration;
use std::{io, ops};

released! {
    mod raftbox {
        struct Failure { property: String, event: Option<u64>, what: String, .. }
        impl Failure: Data, Display {}
        struct Cluster { .. }
        impl Cluster: Send, Sync {
            fn open[A: AsRef<Path>](file: A) -> Result<Cluster, Error>;
            fn built_in(name: &str) -> Result<Cluster, Error>;
            fn guest[A: AsRef<Path>](self, path: A) -> Cluster;
            fn nodes(self, nodes: u32) -> Cluster;
            fn run_for(self, duration: &str) -> Cluster;
            fn set(self, name: &str, value: &str) -> Cluster;
            fn without(self, fault: &str) -> Cluster;
            fn search(&self, seeds: ops::Range<u64>) -> Search<'_>;
            fn run(&self, seed: u64) -> Result<Outcome, Error>;
            fn story(&self, seed: u64) -> Result<String, Error>;
            fn account(&self, seed: u64) -> Result<Option<FailureAccount>, Error>;
            fn shrink[A: AsRef<Path>](&self, seed: u64, file: A) -> Result<Option<String>, Error>;
            fn save[A: AsRef<Path>](&self, seed: u64, file: A) -> Result<(), Error>;
            fn page[A: AsRef<Path>](&self, seed: u64, file: A) -> Result<(), Error>;
            fn pack[A: AsRef<Path>](&self, file: A) -> Result<(), Error>;
            fn replay[A: AsRef<Path>](file: A) -> Result<Outcome, Error>;
        }
        enum Error { Input(String), Build(String), Aborted(Abort), File(String), Output(io::Error), .. }
        impl Error: std::error::Error, From<Abort>, From<io::Error>, Send, Sync {}
        struct Outcome { seed: u64, digest: Digest, events: u64, broken: Vec<Failure>, tally: tally::Tally }
        impl Outcome: Data {
            fn failures(&self) -> &[Failure];
            fn is_well(&self) -> bool;
        }
        struct['a] Search<'a> { .. }
        impl['a] Search<'a> {
            fn jobs(self, jobs: usize) -> Search<'a>;
            fn shard(self, index: u64, count: u64) -> Search<'a>;
            fn budget(self, budget: Duration) -> Search<'a>;
            fn fail_fast(self) -> Search<'a>;
            fn twice(self) -> Search<'a>;
            fn ledger[A: AsRef<Path>](self, file: A) -> Search<'a>;
            fn check(self);
            fn run(self) -> Result<Summary, Error>;
            fn run_with[A: FnMut(u64, &[Failure])](self, report: A) -> Result<Summary, Error>;
        }
        struct Summary { seeds: u64, wanted: u64, failed: BTreeMap<u64, Vec<Failure>>, tally: tally::Tally, .. }
        impl Summary: Clone, Debug, Default, Display, Send, Sync {
            fn is_well(&self) -> bool;
            fn first(&self) -> Option<u64>;
            fn causes(&self) -> Vec<&groups::FailureGroup>;
        }
        struct Test { .. }
        impl Test: Send, Sync {
            fn go[A: AsRef<Path>](folder: A) -> Result<Test, Error>;
            fn cargo[A: AsRef<Path>](folder: A) -> Result<Test, Error>;
            fn wasm[A: AsRef<Path>](file: A) -> Result<Test, Error>;
            fn flags[A: Into<String>, B: IntoIterator<Item = A>](self, flags: B) -> Test;
            fn search(&self, seeds: ops::Range<u64>) -> Search<'_>;
            fn run(&self, seed: u64) -> Result<Outcome, Error>;
            fn output(&self, seed: u64) -> Result<String, Error>;
            fn shrink(&self, seed: u64) -> Result<Option<String>, Error>;
            fn pack[A: AsRef<Path>](&self, file: A) -> Result<(), Error>;
        }
    }
}
