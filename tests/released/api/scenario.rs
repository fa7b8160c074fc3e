//! Pins the published signatures of `raftbox::scenario`.
//!
//! This file compiles only while each listed item still has these types. The lines read like Rust, but generic
//! parameters stand in square brackets. `impl A: B, C` requires these traits, and `Data` means
//! `Clone + Debug + Eq + Send + Sync`. Fields and variants are complete unless they end in `..`. `../api.rs` has the
//! whole notation.

use super::Data;
use raftbox::event::draw::Ratio;
use raftbox::event::units::{Size, Span, Spans};
use raftbox::event::{Alteration, ClientId, Endpoint, MessageName, Micros, NodeId};
use raftbox::observe::Observed;
use raftbox::observe::builds::Builds;
use raftbox::observe::logs::Logs;
use raftbox::scenario::expectation::{Expect, Expectation};
use raftbox::scenario::fact::{Fact, Facts};
use raftbox::scenario::plan::Header;
use raftbox::scenario::setup::Setup;
use raftbox::scenario::step::{Name, Step};
use raftbox::scenario::{Scenario, lesson};
use raftbox::{check, scenario};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::fmt::{Debug, Display};
use std::io;
use std::path::{Path, PathBuf};
use std::str::FromStr;

released! {
    mod raftbox::scenario {
        const CLIENTS_MAX: u32;
        const GUIDE: &str;
        const LIBRARY: &[(&str, &str)];
        const NODES_MAX: u32;
        const PROFILES: &[(&str, &str)];
        fn parted(whole: &str) -> (&str, Option<&str>);
        fn text_of(name: &str) -> Option<&'static str>;
        fn variants(scenario: &str, text: &str) -> Vec<Variant>;
        struct AddedClient {
            headers: BTreeMap<String, String>, answer: Option<String>, mismatch: Vec<Setting>, rejected: Vec<Setting>,
            unknown: Vec<Setting>, padding: Option<Size>, workload: Option<String>, release: Option<String>,
            state: Option<String>, admin: Vec<Admin>, ..
        }
        impl AddedClient: Data, Default, Serialize, DeserializeOwned {}
        struct AddedClock { date: Option<String>, .. }
        impl AddedClock: Data, Default, Serialize, DeserializeOwned {}
        struct AddedDisk { names: Option<String>, size: Option<Size>, stale_cache: bool, rot: Vec<String>, .. }
        impl AddedDisk: Data, Default, Serialize, DeserializeOwned {}
        struct AddedFaults {
            kill: Option<Recurring>, terminate: Option<Recurring>, blackout: Option<Recurring>,
            bridge: Option<Recurring>, leader: Option<Recurring>, after: Option<AfterLines>, ..
        }
        impl AddedFaults: Data, Default, Serialize, DeserializeOwned {
            const KINDS: &[&str];
            fn has(&self, kind: &str) -> bool;
        }
        struct AddedKeys { faults: AddedFaults, disk: AddedDisk, clock: AddedClock, client: AddedClient, .. }
        impl AddedKeys: Data, Default, Serialize, DeserializeOwned {}
        struct Admin { request: String, every: Span, .. }
        impl Admin: Data, Serialize, DeserializeOwned {}
        struct AfterLines { every: Span, lasts: Spans, lines: Vec<String>, .. }
        impl AfterLines: Data, Serialize, DeserializeOwned {}
        struct Clients {
            count: u32, think: Spans, timeout: Span, attempts: u32, operations: u64, keys: u32, value: Size,
            mix: [u32; 6], reads: [u32; 4], simple: bool
        }
        impl Clients: Data, Serialize, DeserializeOwned, Default {}
        struct ClockFaults { every: Span, jump: Spans, drift: u32 }
        impl ClockFaults: Data, Serialize, DeserializeOwned {}
        struct Clocks { ahead: Spans, drift: u32 }
        impl Clocks: Data, Serialize, DeserializeOwned, Default {}
        struct Crashes { every: Span, lasts: Spans, within_turn: Ratio, again: Ratio }
        impl Crashes: Data, Serialize, DeserializeOwned {}
        struct Declaration { survives: Vec<String>, draw: BTreeMap<String, Vec<Setting>> }
        impl Declaration: Data, Default, Serialize, DeserializeOwned {
            fn read(text: &str) -> Result<Declaration, Mistake>;
        }
        struct Disk { sync: Spans, survive: Ratio, node: Vec<NodeDisk> }
        impl Disk: Data, Serialize, DeserializeOwned, Default {
            fn of(&self, node: NodeId) -> (Spans, Ratio);
        }
        struct Faults {
            from: Span, until: Span, once: Option<Fact>, swarm: bool, core: bool, budget: Option<u32>,
            without: Vec<String>, crash: Option<Crashes>, pause: Option<Recurring>, partition: Option<Partitions>,
            one_way: Option<Recurring>, clock: Option<ClockFaults>, deaf: Option<Recurring>, mute: Option<Recurring>,
            flap: Option<Flaps>, jam: Option<Recurring>, clog: Option<Slows>, swizzle: Option<Slows>,
            slow: Option<Slows>, stall: Option<Recurring>, sync_fails: Option<Recurring>,
            write_fails: Option<Recurring>, full: Option<Recurring>, rot: Option<Rare>, misdirect: Option<Rare>,
            lie: Option<Recurring>, wipe: Option<Recurring>, swap: Option<Recurring>, sites: Option<Sites>,
            transfer: Option<Rare>, members: Option<Rare>, replace: Option<Recurring>, compact: Option<_>,
            burst: Option<_>
        }
        impl Faults: Data, Default, Serialize, DeserializeOwned {
            const KINDS: &[&str];
            fn has(&self, kind: &str) -> bool;
            fn switch_off(&mut self, kind: &str) -> Result<(), String>;
        }
        struct Flaps { every: Span, lasts: Spans, period: Spans }
        impl Flaps: Data, Serialize, DeserializeOwned {}
        struct LinkLatency { from: Name, to: Name, latency: Spans }
        impl LinkLatency: Data, Serialize, DeserializeOwned {}
        struct Mistake { file: String, place: String, what: String }
        impl Mistake: Clone, Eq, std::error::Error, Send, Sync {}
        struct Network {
            latency: Spans, link: Vec<LinkLatency>, loss: Ratio, duplicate: Ratio, reorder: Ratio, reorder_delay: Spans,
            late: Ratio, late_delay: Spans, corrupt: Ratio, spike: Ratio, spike_delay: Spans, bandwidth: Size,
            queue: Size
        }
        impl Network: Data, Serialize, DeserializeOwned, Default {}
        struct NodeDisk { node: Name, sync: Option<Spans>, survive: Option<Ratio> }
        impl NodeDisk: Data, Serialize, DeserializeOwned {}
        struct Partitions { every: Span, lasts: Spans, groups: u32 }
        impl Partitions: Data, Serialize, DeserializeOwned {}
        struct Program {
            go: Option<PathBuf>, go_test: Option<PathBuf>, wasm: Option<PathBuf>, rust: Option<PathBuf>,
            flags: Vec<String>, args: Vec<String>, env: BTreeMap<String, String>, files: BTreeMap<String, String>,
            log: BTreeMap<String, String>, without: Vec<String>, count: Option<u32>, protocol: Option<String>,
            port: Option<u32>, servers: Vec<Name>, read: Option<String>, write: Option<String>, cas: Option<String>,
            workers: Option<u32>, keys: Option<u32>, timeout: Option<Span>, other: Vec<Program>, nodes: Vec<Name>,
            boot: Option<u32>
        }
        impl Program: Data, Default, Serialize, DeserializeOwned {
            fn sources(&self) -> impl Iterator<Item = (&'static str, &PathBuf)>;
        }
        struct Rare { every: Span }
        impl Rare: Data, Serialize, DeserializeOwned {}
        struct Recurring { every: Span, lasts: Spans }
        impl Recurring: Data, Serialize, DeserializeOwned {}
        struct Scenario {
            name: String, about: String, profile: String, nodes: u32, voters: Option<u32>, duration: Span, settle: Span,
            arena: Size, node: BTreeMap<String, Setting>, draw: BTreeMap<String, Vec<Setting>>, guest: Option<String>,
            version: Vec<Version>, program: Option<Program>, client: Option<Program>, network: Network, disk: Disk,
            clock: Clocks, clients: Clients, faults: Faults, step: Vec<Step>, expect: Option<Expect>, variant: ()
        }
        impl Scenario: Data, Serialize, DeserializeOwned, Default {
            fn added(&self) -> AddedKeys;
            fn set_added(&mut self, added: &AddedKeys);
            fn node_settings(&self) -> BTreeMap<String, Setting>;
            fn modules(&self) -> impl Iterator<Item = &str>;
            fn guests(&self) -> Vec<Option<&str>>;
            fn guest_of(&self, node: NodeId) -> Option<&str>;
            fn guests_of(&self, node: NodeId) -> Vec<(u32, Option<&str>)>;
            fn builds(&self) -> Builds;
            fn fit_guest(&mut self, declaration: &Declaration);
            fn built_in(whole: &str, profile: Option<&str>) -> Result<Scenario, Mistake>;
            fn has_programs(&self) -> bool;
            fn client_programs(&self) -> u32;
            fn programs(&self) -> impl Iterator<Item = (String, &Program)>;
            fn programs_of(&self, node: NodeId) -> Vec<(u32, usize)>;
            fn logs(&self) -> Logs;
            fn locate_programs(&mut self, folder: &Path);
            fn place_programs(&mut self, folder: &Path) -> io::Result<()>;
            fn set_schedule(&mut self, key: &str, value: String);
            fn settings(&self, node: NodeId) -> Vec<(u32, BTreeMap<String, Setting>)>;
            fn read(file: &str, text: &str, profile: Option<&str>) -> Result<Scenario, Mistake>;
            fn read_variant(
                file: &str, text: &str, variant: Option<&str>, profile: Option<&str>
            ) -> Result<Scenario, Mistake>;
            fn read_seeded(
                file: &str, text: &str, variant: Option<&str>, profile: Option<&str>
            ) -> Result<(Scenario, Option<u64>), Mistake>;
            fn check(&self) -> Result<(), (String, String)>;
            fn check_steps(&self, key: &str, steps: &[Step]) -> Result<(), (String, String)>;
        }
        enum Setting { Switch(bool), Number(u64), Text(String) }
        impl Setting: Data, Serialize, DeserializeOwned, Display {
            fn value(&self) -> Result<String, String>;
        }
        struct Sites { active: Ratio, fires: Ratio }
        impl Sites: Data, Serialize, DeserializeOwned {}
        struct Slows { every: Span, lasts: Spans, by: Spans }
        impl Slows: Data, Serialize, DeserializeOwned {}
        struct Variant { name: String, whole: String, about: String }
        impl Variant: Data {}
        struct Version { nodes: Vec<Name>, boot: u32, set: BTreeMap<String, Setting>, guest: Option<String> }
        impl Version: Data, Serialize, DeserializeOwned {}
    }

    mod raftbox::scenario::builds {
        fn is_module(name: &str) -> bool;
    }

    mod raftbox::scenario::expectation {
        struct Expect { violates: Vec<String>, facts: Vec<Fact>, no_op: Option<bool> }
        impl Expect: Data, Default, Serialize, DeserializeOwned {
            fn ask(&self, facts: &Facts, verdicts: &[(&'static str, check::Verdict)]) -> Vec<Expectation>;
        }
        struct Expectation { what: String, is: Option<String> }
        impl Expectation: Data, Serialize, Display {
            fn is_met(&self) -> bool;
            fn is_applicable(&self) -> bool;
        }
    }

    mod raftbox::scenario::fact {
        struct Fact { .. }
        impl Fact: Data, Display, FromStr<Err = String>, Serialize, DeserializeOwned {
            fn ask(&self, facts: &Facts) -> (Value, bool);
            fn actual(&self, facts: &Facts) -> String;
            fn check(&self, nodes: NodeId, clients: ClientId) -> Result<(), String>;
        }
        struct Facts { .. }
        impl Facts: Clone, Debug, Send, Sync {
            fn new(nodes: NodeId) -> Facts;
            fn counting_only_requested(self, only_requested: bool) -> Facts;
            fn observe(&mut self, observed: &Observed<'_>);
            fn value(&self, quantity: Quantity) -> Value;
        }
        enum OfNode {
            Term, Role, Leader, Log, Commit, Applied, VotesRefused, AppendsRefused, RequestsRefused, Dropped, Installed,
            Membership
        }
        impl OfNode: Data, Copy {}
        enum Quantity {
            Winner(u64), Elections, Node(OfNode, NodeId), Entry(u64, NodeId), Answer(ClientId), Leaderless,
            Lines(Endpoint)
        }
        impl Quantity: Data, Copy, Display, FromStr<Err = String> {}
        enum Value { Number(u64), Time(Span), Node(Option<NodeId>), Text(String) }
        impl Value: Data, Ord, Display {}
    }

    mod raftbox::scenario::judgement {
        const EXPECTATION: &str;
        fn broken(
            scenario: &Scenario, expectations: Option<&[Expectation]>, verdicts: &[(&'static str, check::Verdict)],
            end: u64
        ) -> Vec<Broken>;
        struct Broken { property: String, event: Option<u64>, what: String }
        impl Broken: Data, Serialize, DeserializeOwned, Display {}
    }

    mod raftbox::scenario::lesson {
        const LESSONS: &[(&str, &str)];
        fn is_reached[A: FnOnce() -> Vec<(&'static str, check::Verdict)>](
            violates: Option<&str>, fact: Option<&Fact>, facts: &Facts, judge: A
        ) -> bool;
        struct Focus {
            logs: bool, entry: Option<u64>, conflict: bool, votes: bool, data: bool, members: bool,
            clients: Vec<ClientId>, all_clients: bool, ..
        }
        impl Focus: Data, Default, FromStr<Err = String>, Display {
            fn of_violation(property: &str) -> Focus;
        }
        struct Goal {
            what: String, variant: Option<String>, violates: Option<String>, fact: Option<Fact>, by: Vec<Step>
        }
        impl Goal: Data, DeserializeOwned {
            fn scenario(&self, lesson: &str) -> String;
            fn is_reached[A: FnOnce() -> Vec<(&'static str, check::Verdict)>](&self, facts: &Facts, judge: A) -> bool;
        }
        struct Lesson {
            title: String, topic: String, about: Vec<String>, why: String, watch: Vec<String>, learnt: String,
            read: Vec<String>, step: Vec<Shown>, question: Vec<Question>, goal: Option<Goal>
        }
        impl Lesson: Data, DeserializeOwned {
            fn built_in(name: &str) -> Result<Lesson, scenario::Mistake>;
            fn variant['a](this: &'a Lesson, step: &'a Shown) -> Option<&'a str>;
            fn scenario(&self, step: &Shown, lesson: &str) -> String;
        }
        struct LessonFile { lesson: Lesson, scenario: String, scenes: Vec<Scene>, .. }
        impl LessonFile: Data {
            fn built_in(name: &str) -> Result<LessonFile, scenario::Mistake>;
            fn read(path: &str, text: &str) -> Result<LessonFile, scenario::Mistake>;
            fn is_one(text: &str) -> bool;
            fn mistake(&self, key: &str, what: String) -> scenario::Mistake;
            fn variants(&self) -> Vec<(Option<&str>, String)>;
            fn check_scenario(&self, variant: Option<&str>, scenario: &Scenario) -> Result<(), scenario::Mistake>;
        }
        struct Question { ask: String, variant: Option<String>, options: Vec<(String, Fact)>, told: String }
        impl Question: Data, DeserializeOwned {
            fn scenario(&self, lesson: &str) -> String;
            fn answer(&self, facts: &Facts) -> Option<usize>;
        }
        struct Scene { from: Micros, focus: Focus, says: Option<(String, Fact)>, .. }
        impl Scene: Data {}
        struct Shown {
            title: String, text: String, variant: Option<String>, from: Option<Span>, until: Span, asks: Option<usize>,
            asked: Option<Span>
        }
        impl Shown: Data, DeserializeOwned {}
    }

    mod raftbox::scenario::lesson::challenge {
        const CHALLENGES: &[(&str, &str)];
        const PRACTICE: &str;
        struct Challenge {
            title: String, bug: String, moves: usize, hint: Vec<String>, rule: String, section: String,
            goal: lesson::Goal
        }
        impl Challenge: Data, DeserializeOwned {
            fn built_in(name: &str) -> Result<Challenge, scenario::Mistake>;
            fn scenario(&self) -> String;
        }
    }

    mod raftbox::scenario::plan {
        fn sha256(guest: &[u8]) -> String;
        struct Header { abi: u32, guests: Vec<String>, plan: Plan }
        impl Header: Data, Serialize, DeserializeOwned {
            fn new(plan: Plan, guest_sha256: String) -> Header;
            fn by(plan: Plan, guests: Vec<String>) -> Header;
            fn bytes(&self) -> Vec<u8>;
            fn format_of(&self, identity: &[u8]) -> u8;
            fn bytes_of_format_3(&self) -> Vec<u8>;
            fn bytes_of_format_2(&self) -> Vec<u8>;
            fn bytes_of_format_1(&self) -> Vec<u8>;
            fn clients(&self) -> u32;
            fn setup(&self) -> Setup;
        }
        struct Plan { scenario: Scenario, seed: u64, interventions: Vec<Step> }
        impl Plan: Data, Serialize, DeserializeOwned {
            fn program_checks(&self) -> raftbox::check::programs::Programs;
        }
    }

    mod raftbox::scenario::release {
        const NODE: &str;
        const RELEASES: &[Release];
        fn guest(sha256: &str) -> Option<(&'static Release, Vec<u8>)>;
        fn of(header: &Header) -> Option<&'static Release>;
        fn with_guest(first: [u8; 4]) -> Option<&'static Release>;
        struct Release { version: &'static str, format: u8, guest: &'static str }
        impl Release: Data, Copy {
            fn texts(&self) -> Texts;
            fn version_of(&self, scenario: &Scenario) -> Option<Scenario>;
            fn guests_of(&self, scenario: &Scenario) -> Option<Vec<String>>;
            fn guest(&self, name: Option<&str>) -> Option<Vec<u8>>;
        }
        struct Texts {
            scenarios: Vec<(String, String)>, profiles: Vec<(String, String)>, guests: Vec<(String, String)>
        }
        impl Texts: Debug, Serialize, DeserializeOwned, Send, Sync {
            fn current(guests: Vec<(String, String)>) -> Texts;
        }
    }

    mod raftbox::scenario::release::archive {
        fn unpack(packed: &[u8]) -> Option<Vec<(String, Vec<u8>)>>;
    }

    mod raftbox::scenario::release::gzip {
        fn pack(bytes: &[u8]) -> Vec<u8>;
        fn unpack(packed: &[u8], max: usize) -> Option<Vec<u8>>;
    }

    mod raftbox::scenario::setup {
        type Boots = Vec<(u32, Vec<u8>)>;
        struct Setup {
            seed: u64, nodes: Vec<(usize, Boots)>, changes: Vec<(NodeId, u32, usize)>, clients: u32,
            servers: Option<u32>
        }
        impl Setup: Clone, Debug, Send, Sync {}
    }

    mod raftbox::scenario::step {
        type CrashPoint = raftbox::event::crash_point::CrashPoint;
        type Moment = raftbox::event::crash_point::CrashPoint;
        type ReadMode = raftbox_abi::note::ReadMode;
        enum Act {
            Crash(Target, Option<CrashPoint>), Restart(Target, Option<Survive>), Pause(Target), Resume(Target),
            Cut(Vec<Name>, Vec<Name>), Heal(Vec<Name>, Vec<Name>), Partition(Vec<Vec<Name>>), Isolate(Target, u32),
            Clock(Target, Jump, i32), Timeout(Target), Hold(Mail), Release(Vec<Name>, Vec<Name>), Deliver(MessageName),
            Drop(MessageName), Delay(Mail, Later), Duplicate(MessageName, Later), Alter(MessageName, Alteration),
            Stall(Syncs), Complete(Syncs), Fail(Syncs), Request(ClientId, Ask, Option<Target>), Elect(Target),
            SplitVote(Vec<Target>), Disk(Target, Damage), Expect(Fact), Terminate(Target)
        }
        impl Act: Data, From<AddedAct> {
            fn added(&self) -> Option<&AddedAct>;
        }
        enum AddedAct { Kill(Target), .. }
        impl AddedAct: Data {}
        impl Act: From<AddedAct> {}
        struct Ask { key: String, what: Question, answer: Option<String> }
        impl Ask: Data {
            fn new(key: &str, what: Question) -> Ask;
        }
        enum Damage {
            Rot(Option<Place>), Wipe, Swap(Target), Lie(bool), Fill(bool), FailWrite, Misdirect, Backup,
            Restore(Option<Target>), Slow(Span)
        }
        impl Damage: Data, Copy {}
        struct Jump { 0: i64 }
        impl Jump: Data, Copy, Default, FromStr<Err = String>, Display, Serialize, DeserializeOwned {}
        enum Later { By(Span), Until(Span) }
        impl Later: Data, Copy {}
        enum Mail { One(MessageName), Links(Vec<Name>, Vec<Name>) }
        impl Mail: Data, From<Message> {}
        struct Message { 0: MessageName }
        impl Mail: From<Message> {}
        impl Message: Data, Copy, FromStr<Err = String>, Display, Serialize, DeserializeOwned {}
        struct Name { 0: Endpoint }
        impl Name: Data, Copy, Ord, FromStr<Err = String>, Display, Serialize, DeserializeOwned {}
        struct Place { file: u32, offset: u32, xor: u8 }
        impl Place: Data, Copy {}
        enum Question {
            Get(ReadMode), Put(String), Delete, CompareAndSet(Option<String>, String), Append(String), Increment(i64),
            Transfer(NodeId), Compact, Members { voters: Vec<NodeId>, learners: Vec<NodeId>, gone: Vec<NodeId> }
        }
        impl Question: Data {}
        struct Step { when: When, act: Act }
        impl Step: Data, Serialize, DeserializeOwned, Display {
            fn sentence(&self) -> String;
        }
        enum Survive { None, All, Torn, Last }
        impl Survive: Data, Copy, FromStr<Err = String>, Display, Serialize, DeserializeOwned {}
        struct Sync { node: NodeId, boot: u32, n: u64 }
        impl Sync: Data, Copy, Ord, FromStr<Err = String>, Display, Serialize, DeserializeOwned {}
        enum Syncs { One(Sync), Of(Target) }
        impl Syncs: Data, Copy {}
        enum Target { Node(NodeId), Leader, Crashed }
        impl Target: Data, Copy, FromStr<Err = String>, Display, Serialize, DeserializeOwned {}
        enum When { At(Span), After(u64), Then(Span), Once(Fact) }
        impl When: Data, Display {}
    }

    mod raftbox::scenario::swarm {
        const FAULTS_OF_GUESTS: [&str; 4];
        fn mix(scenario: &Scenario, seed: u64) -> Scenario;
        fn told(scenario: &Scenario, seed: u64) -> String;
    }
}
