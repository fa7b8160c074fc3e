//! Pins the published signatures of `raftbox::tools`.
//!
//! This file compiles only while each listed item still has these types. The lines read like Rust, but generic
//! parameters stand in square brackets. `impl A: B, C` requires these traits, and `Data` means
//! `Clone + Debug + Eq + Send + Sync`. Fields and variants are complete unless they end in `..`. `../api.rs` has the
//! whole notation.

use super::Data;
use raftbox::event::codec::Malformed;
use raftbox::event::trace::{Checkpoint, Digest, Trace};
use raftbox::event::{Event, Micros};
use raftbox::observe::Observed;
use raftbox::scenario;
use raftbox::scenario::plan::{Header, Plan};
use raftbox::scenario::step::{Act, Step};
use raftbox::scenario::{Scenario, Setting};
use raftbox::sim::engine::native::Native;
use raftbox::sim::engine::wasmtime::Wasmtime;
use raftbox::sim::engine::{Abort, Engine};
use raftbox::sim::scheduler::script::Remark;
use raftbox::sim::world::turn::Turn;
use raftbox::tools::hunt::tally;
use raftbox::tools::run_file::RunFile;
use raftbox_abi::Guest;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::ops;
use std::rc::Rc;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::Receiver;

released! {
    mod raftbox::tools::branch {
        type BranchId = u32;
        struct Branch { name: String, parent: Option<Fork>, interventions: Vec<Step>, seen: u64 }
        impl Branch: Data, Serialize, DeserializeOwned {}
        struct Fork { branch: BranchId, event: u64 }
        impl Fork: Data, Copy, Serialize, DeserializeOwned {}
        struct Tree { .. }
        impl Tree: Data, Serialize, DeserializeOwned {
            fn new(plan: Plan) -> Tree;
            fn iter(&self) -> impl Iterator<Item = (BranchId, &Branch)>;
            fn branch(&self, id: BranchId) -> Result<&Branch, Wrong>;
            fn plan(&self, id: BranchId) -> Result<Plan, Wrong>;
            fn see(&mut self, id: BranchId, events: u64) -> Result<(), Wrong>;
            fn act(&mut self, id: BranchId, events: u64, at: Micros, act: Act) -> Result<BranchId, Wrong>;
            fn act_at(&mut self, id: BranchId, events: u64, at: Micros, act: Act) -> Result<BranchId, Wrong>;
            fn remove(&mut self, id: BranchId) -> Result<(), Wrong>;
            fn rename(&mut self, id: BranchId, name: &str) -> Result<(), Wrong>;
        }
        enum Wrong {
            NoSuchBranch(BranchId), Act(String), Name { name: String, why: &'static str }, Stored(usize, &'static str)
        }
        impl Wrong: Clone, Eq, std::error::Error, Send, Sync {}
    }

    mod raftbox::tools::campaign {
        struct[E] Campaign<E> { .. }
        impl Campaign<Wasmtime<Turn>> {
            fn wasm(guest: &[u8]) -> Campaign<Wasmtime<Turn>>;
            fn old(self, guest: &[u8]) -> Campaign<Wasmtime<Turn>>;
        }
        impl[G: Guest + Clone] Campaign<Native<G>> {
            fn native() -> Campaign<Native<G>>;
        }
        impl[E: Engine<Turn>] Campaign<E> {
            fn scenario(self, name: &str) -> Campaign<E>;
            fn scenario_text(self, text: &str) -> Campaign<E>;
            fn nodes(self, nodes: u32) -> Campaign<E>;
            fn run_for(self, duration: &str) -> Campaign<E>;
            fn set(self, name: &str, setting: Setting) -> Campaign<E>;
            fn without(self, kind: &str) -> Campaign<E>;
            fn step(self, step: Step) -> Campaign<E>;
            fn seeds(self, seeds: ops::Range<u64>) -> Campaign<E>;
            fn twice(self) -> Campaign<E>;
            fn run(&self) -> Result<Report, Abort>;
            fn check(&self);
            fn message(&self, report: &Report) -> Option<String>;
            fn story(&self, seed: u64) -> Result<String, Abort>;
        }
        struct Report { seeds: u64, broken: Vec<(u64, Vec<raftbox::scenario::judgement::Broken>)>, tally: tally::Tally }
        impl Report: Clone, Debug, Default, Send, Sync {}
    }

    mod raftbox::tools::conformance {
        const GROUPS: [(&str, &str); 4];
        const REPORTS: &[(&str, &str)];
        fn cases(seeds: &ops::Range<u64>) -> Result<Vec<Case>, scenario::Mistake>;
        fn scenario(whole: &str, profile: Option<&str>) -> Result<Scenario, scenario::Mistake>;
        fn text_of(name: &str) -> Option<&'static str>;
        struct Case { group: &'static str, name: String, scenario: Scenario, seed: u64 }
        impl Case: Clone, Debug, Send, Sync {
            fn run[E: Engine<Turn>](
                &self, engine: &Rc<E>, guest: &str, ends: &AtomicBool
            ) -> Result<Option<Verdict>, Abort>;
        }
        enum Verdict { Passed, Violated(Vec<raftbox::scenario::judgement::Broken>), NotApplicable(String) }
        impl Verdict: Data {}
    }

    mod raftbox::tools::hunt {
        const DETERMINISM: &str;
        type Broken = raftbox::scenario::judgement::Broken;
        type Outcome = raftbox::Outcome;
        fn cores() -> usize;
        fn judge[E: Engine<Turn>](engine: Rc<E>, header: &Header) -> Result<Outcome, Abort>;
        fn judge_and_observe[E: Engine<Turn>, A: FnMut(&Observed<'_>)](
            engine: Rc<E>, header: &Header, ends: &AtomicBool, observe: A
        ) -> Result<Option<Outcome>, Abort>;
        fn judge_twice[E: Engine<Turn>](engines: &[Rc<E>; 2], header: &Header) -> Result<Outcome, Abort>;
        fn judge_twice_until[E: Engine<Turn>](
            engines: &[Rc<E>; 2], header: &Header, ends: &AtomicBool
        ) -> Result<Option<Outcome>, Abort>;
        fn judge_until[E: Engine<Turn>](
            engine: Rc<E>, header: &Header, ends: &AtomicBool
        ) -> Result<Option<Outcome>, Abort>;
        fn twice[E: Engine<Turn>](engines: [Rc<E>; 2], header: &Header) -> Result<Option<Difference>, Abort>;
        struct Difference { event: u64, at: Micros, what: [String; 2] }
        impl Difference: Data {}
        struct['a] Hunt<'a> { seeds: ops::Range<u64>, shard: u64, shards: u64, jobs: usize, stop: &'a AtomicBool }
        impl['a] Hunt<'a>: Send, Sync {
            fn count(&self) -> u64;
            fn each(&self) -> impl Iterator<Item = u64> + use<>;
            fn run[C, T: Send, A: Fn() -> Result<C, Abort> + Sync, B: Fn(&mut C, u64) -> Result<T, Abort> + Sync, F: FnMut(T)](
                &self, begin: A, seed: B, see: F
            ) -> Result<(), Abort>;
            fn collect[C, T: Send, R, A: Fn() -> Result<C, Abort> + Sync, B: Fn(&mut C, u64) -> Result<T, Abort> + Sync, F: FnOnce(Receiver<Result<T, Abort>>) -> R](
                &self, begin: A, seed: B, take: F
            ) -> R;
        }
    }

    mod raftbox::tools::hunt::causes {
        struct Cause {
            seed: u64, first: raftbox::scenario::judgement::Broken, seeds: u64, later: BTreeMap<String, u64>
        }
        impl Cause: Data {}
        struct Causes { .. }
        impl Causes: Clone, Debug, Default, Send, Sync {
            fn add(&mut self, seed: u64, broken: &[raftbox::scenario::judgement::Broken]) -> bool;
            fn sorted(&self) -> Vec<&Cause>;
        }
    }

    mod raftbox::tools::hunt::ledger {
        const MARK: &str;
        fn name(header: &Header) -> String;
        fn read(text: &str, run: &str) -> Result<BTreeMap<u64, Entry>, usize>;
        struct Before { held: BTreeSet<u64>, broke: Vec<u64> }
        impl Before: Data, Default {
            fn read(text: &str, header: &Header) -> Result<Before, usize>;
            fn named(text: &str, name: &str) -> Result<Before, usize>;
        }
        struct Entry { run: String, seed: u64, digest: String, broken: Vec<raftbox::scenario::judgement::Broken> }
        impl Entry: Data, Serialize, DeserializeOwned {
            fn of(run: &str, outcome: &raftbox::Outcome) -> Entry;
            fn line(&self) -> String;
        }
    }

    mod raftbox::tools::hunt::settings {
        fn refused[E: Engine<Turn>](engine: Rc<E>, header: &Header) -> Result<Option<String>, Abort>;
    }

    mod raftbox::tools::hunt::tally {
        type Counts = BTreeMap<String, u64>;
        struct Tally {
            drawn: Counts, befell: Counts, reached: Counts, notes: u64,
            properties: BTreeMap<(String, String), [u64; 2]>, runs: u64, ignored: BTreeMap<u32, (u64, String)>, ..
        }
        impl Tally: Data, Default {
            fn of(plan: &Plan) -> Tally;
            fn observe(&mut self, observed: &Observed<'_>);
            fn finish(&mut self, remarks: &[Remark]);
            fn never_happened(&self) -> Vec<&str>;
            fn merge(&mut self, other: &Tally);
            fn never(&self) -> Vec<(&str, &str)>;
        }
    }

    mod raftbox::tools::run_file {
        const FORMAT: u32;
        const MARK: &str;
        enum Body { Events, Causes, Plan }
        impl Body: Data, Copy, Serialize, DeserializeOwned {}
        enum Broken {
            Foreign(String), Version(u32), Plan { key: String, what: String }, Length(&'static str, u64, u64), Guest,
            Event(Malformed), Count { told: u64, found: u64 }, Effect(u64), Altered { from: u64, to: u64 }
        }
        impl Broken: Clone, Eq, std::error::Error, From<Malformed>, Send, Sync {}
        struct Head {
            raftbox_run: u32, header: Header, body: Body, digest: Option<Digest>, events: u64, bytes: u64,
            checkpoints: Vec<Digest>, masked_digest: Option<Digest>
        }
        impl Head: Data, Serialize, DeserializeOwned {}
        struct PackedGuest { sha256: String, gzip: Vec<u8> }
        impl PackedGuest: Data {
            fn new(module: &[u8]) -> PackedGuest;
            fn unpack(&self) -> Option<Vec<u8>>;
        }
        struct RunFile { head: Head, .. }
        impl RunFile: Clone, Debug, Send, Sync {
            fn of(header: Header, trace: &Trace) -> RunFile;
            fn with_guests(self, guests: Vec<PackedGuest>) -> RunFile;
            fn guests(&self) -> &[PackedGuest];
            fn identity(&self) -> &[u8];
            fn write(&self) -> Vec<u8>;
            fn read(bytes: &[u8]) -> Result<RunFile, Broken>;
            fn events(&self) -> impl Iterator<Item = (Micros, Event<'_>)>;
            fn body(&self) -> &[u8];
            fn checkpoints(&self) -> Vec<Checkpoint>;
        }
    }

    mod raftbox::tools::share_link {
        const FORMAT: u8;
        const LETTERS_MAX: usize;
        const RECORDED: &str;
        type Link = ShareLink;
        fn recorded(run: &RunFile) -> Result<String, Broken>;
        enum Broken {
            Empty, TooLong(usize), Letter { letter: char, place: usize }, Version(u8), Damaged, Unknown(String),
            Unreleased, Module(String), Plan { key: String, what: String }
        }
        impl Broken: Clone, Eq, std::error::Error, Send, Sync {}
        struct ShareLink { plan: Plan, guest: [u8; 4], digest: Option<[u8; 8]>, cursor: Option<u64> }
        impl ShareLink: Data {
            fn new(plan: Plan, guest_sha256: &str) -> ShareLink;
            fn with_digest(self, digest: Digest) -> ShareLink;
            fn is_of(&self, digest: Digest) -> Option<bool>;
            fn is_by(&self, guest_sha256: &str) -> bool;
            fn encode(&self) -> String;
            fn decode(text: &str) -> Result<ShareLink, Broken>;
        }
        struct Written { link: ShareLink, format: u8 }
        impl Written: Data {
            fn identity(&self, header: &Header) -> Vec<u8>;
            fn encode(&self) -> String;
            fn decode(text: &str) -> Result<Written, Broken>;
        }
    }

    mod raftbox::tools::shrink {
        fn materialized(plan: &Plan) -> Plan;
        fn shrink[E: Engine<Turn>](
            engine: Rc<E>, reference: Option<Rc<E>>, header: &Header, property: Option<&str>,
            told: &mut dyn FnMut(u64, usize)
        ) -> Result<Shrunk, Failure>;
        fn shrink_until[E: Engine<Turn>](
            engine: Rc<E>, reference: Option<Rc<E>>, header: &Header, property: Option<&str>,
            told: &mut dyn FnMut(u64, usize), ends: &AtomicBool
        ) -> Result<Option<Shrunk>, Failure>;
        fn shrunk_header(header: &Header, plan: Plan) -> Header;
        fn told(shrunk: &Shrunk, title: &str) -> String;
        enum Failure { Nothing, Aborted(Abort) }
        impl Failure: Clone, Eq, std::error::Error, From<Abort>, Send, Sync {}
        struct Shrunk { plan: Plan, property: String, what: String, before: usize, runs: u64 }
        impl Shrunk: Data {
            fn len(&self) -> usize;
            fn makes_up(&self) -> bool;
            fn is_empty(&self) -> bool;
        }
    }
}
