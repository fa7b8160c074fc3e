//! Pins the published signatures of the root of `raftbox`, and of `raftbox::cli`.
//!
//! This file compiles only while each listed item still has these types. The lines read like Rust, but generic
//! parameters stand in square brackets. `impl A: B, C` requires these traits, and `Data` means
//! `Clone + Debug + Eq + Send + Sync`. Fields and variants are complete unless they end in `..`. `../api.rs` has the
//! whole notation.

use super::Data;
use raftbox::event::trace::Digest;
use raftbox::explain::failure::FailureAccount;
use raftbox::sim::engine::Abort;
use raftbox::tools::hunt::{causes, tally};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt::{Debug, Display};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{io, ops};

released! {
    mod raftbox {
        type Failure = raftbox::scenario::judgement::Broken;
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
            fn causes(&self) -> Vec<&causes::Cause>;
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

    mod raftbox::cli {
        fn interrupt() -> bool;
        fn main_with[A: Into<OsString> + Clone, B: IntoIterator<Item = A>](
            args: B, environment: &Environment, out: &mut dyn io::Write, err: &mut dyn io::Write
        ) -> u8;
        fn signal(signal: Signal) -> bool;
        struct Environment { width: Option<usize>, cache: Option<PathBuf>, checkout: Option<PathBuf>, progress: bool }
        impl Environment: Clone, Debug, Default, Send, Sync {
            fn of_this_process() -> Environment;
        }
        enum Signal { Interrupt, Terminate }
        impl Signal: Data, Copy {
            fn code(self) -> u8;
        }
    }

    mod raftbox::cli::serve {
        struct Server { .. }
        impl Server: Send, Sync {
            fn listen(port: u16, site: Site) -> io::Result<Server>;
            fn address(&self) -> SocketAddr;
            fn url(&self) -> String;
            fn serve(this: &Arc<Server>);
            fn stop(&self);
        }
        struct Site { .. }
        impl Site: Debug, Send, Sync {
            fn new(folder: PathBuf, run: Option<Vec<u8>>) -> Site;
            fn with_cluster[A: Fn(&[u8]) -> Result<Vec<u8>, String> + Send + Sync + 'static](self, run: A) -> Site;
        }
    }
}
