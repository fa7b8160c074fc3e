//! Pins the published signatures of `raftbox::check`.
//!
//! This file compiles only while each listed item still has these types. The lines read like Rust, but generic
//! parameters stand in square brackets. `impl A: B, C` requires these traits, and `Data` means
//! `Clone + Debug + Eq + Send + Sync`. Fields and variants are complete unless they end in `..`. `../api.rs` has the
//! whole notation.

use super::Data;
use raftbox::check;
use raftbox::check::history::History;
use raftbox::check::history::linearizability::Initial;
use raftbox::check::history::recorder::Recorder;
use raftbox::check::{Contradiction, history};
use raftbox::event::{ClientId, Endpoint, Event, Micros, NodeId};
use raftbox::observe::Observed;
use raftbox::observe::builds::Builds;
use raftbox::observe::logs::Logs;
use serde::Serialize;
use std::fmt::{Debug, Display};
use std::ops;

released! {
    mod raftbox::check {
        const LINEARIZABILITY, TRAP: &str;
        type['a] Observed<'a> = raftbox::observe::Observed<'a>;
        fn claim(property: &str) -> &str;
        struct Checkers { .. }
        impl Checkers: Clone, Debug, Send, Sync {
            fn new(nodes: u32, clients: u32) -> Checkers;
            fn of_programs(self, programs: raftbox::check::programs::Programs) -> Checkers;
            fn programs(&self) -> Option<&raftbox::check::programs::Programs>;
            fn expecting(self, expected: Expected) -> Checkers;
            fn assuming(self, lease_drift: Option<u32>, wanted: Vec<String>) -> Checkers;
            fn naming(self, builds: Builds) -> Checkers;
            fn have_settled(&self) -> bool;
            fn finish(&mut self);
            fn asking_all(self) -> Checkers;
            fn observe(&mut self, observed: &Observed<'_>);
            fn verdicts(&self) -> Vec<(&'static str, Verdict)>;
            fn contradiction(&self) -> Option<Contradiction>;
            fn recorder(&self) -> &Recorder;
            fn first_violation(&self) -> Option<(&'static str, &Violation)>;
        }
        struct Contradiction { culprit: u64, instead: Vec<String>, conflict: Vec<u64>, seen: Vec<u64> }
        impl Contradiction: Data {}
        struct Expected {
            healed: Micros, within: Micros, core: Vec<NodeId>, agree: bool, acted: bool, auditor: ClientId, keys: u64
        }
        impl Expected: Data {}
        enum Verdict {
            Pass, Violated { event: u64, at: Micros, what: String }, Unobserved { missing: String },
            Unknown { why: String }
        }
        impl Verdict: Data, Serialize, From<&'static Violation> {
            fn is_violated(&self) -> bool;
            fn inconclusive(&self) -> Option<String>;
        }
        struct Violation { event: u64, at: Micros, what: String }
        impl Violation: Data {}
    }

    mod raftbox::check::assumptions {
        const ASSUMPTIONS: [Assumption; 5];
        struct Assumption {
            needs: &'static str, steps: &'static [&'static str], faults: &'static [&'static str],
            properties: &'static [&'static str], counts: bool
        }
        impl Assumption: Copy, Debug, Send, Sync {}
    }

    mod raftbox::check::history {
        fn by_key(operations: &[Operation]) -> Vec<(&[u8], Vec<usize>)>;
        fn shown(bytes: &[u8]) -> String;
        enum Answer { Done, Value(Option<Vec<u8>>), Swapped(bool), Length(u64), Number(i64) }
        impl Answer: Data, Ord, Display {}
        enum Call {
            Get, Put(Vec<u8>), Delete, CompareAndSet(Option<Vec<u8>>, Vec<u8>), Append(Vec<u8>), Increment(i64)
        }
        impl Call: Data, Display {}
        struct History { operations: Vec<Operation>, empty_is_absent: bool }
        impl History: Data, Default {}
        struct Operation { process: u64, key: Vec<u8>, call: Call, asked: u64, answered: Option<(u64, Answer)> }
        impl Operation: Data, Display {}
    }

    mod raftbox::check::history::edn {
        const MARK: &str;
        fn is_written_by_raftbox(text: &str) -> bool;
        fn parse(text: &str) -> Result<Recorded, Mistake>;
        fn parse_by_time(text: &str) -> Result<Recorded, Mistake>;
        fn value(text: &str) -> Result<Option<Vec<u8>>, String>;
        fn write[A: Fn(u64) -> u64](history: &History, time: A) -> String;
        struct Mistake { line: u64, what: String }
        impl Mistake: Data {}
        enum Order { AsWritten, ByTime(u64), Doubtful(u64), .. }
        impl Order: Data, Copy, Default {}
        struct Recorded { history: History, .. }
        impl Recorded: Clone, Debug, Default, Send, Sync {
            fn place(&self, place: u64) -> String;
            fn line(&self, place: u64) -> Option<u64>;
            fn failed(&self) -> &[history::Operation];
            fn is_ours(&self) -> bool;
            fn initial(&self) -> &Initial;
            fn order(&self) -> Order;
            fn ignored(&self) -> Option<(u64, &Mistake)>;
        }
    }

    mod raftbox::check::history::linearizability {
        fn check(history: &History, options: Options) -> Report;
        fn check_from(history: &History, initial: &Initial, options: Options) -> Report;
        fn explain[A: Fn(u64) -> String](history: &History, found: &Counterexample, place: A) -> Vec<String>;
        struct Counterexample { culprit: usize, conflict: Vec<usize>, seen: Vec<usize>, instead: Vec<history::Answer> }
        impl Counterexample: Data {}
        enum Initial { Absent, Unknown, Value(Vec<u8>) }
        impl Initial: Data, Default {}
        struct Options { by_key: bool, memory: u64 }
        impl Options: Data, Copy, Default {}
        struct Report { verdict: Verdict, parts: u64, configurations: u64, bytes: u64 }
        impl Report: Data {}
        enum Verdict { Linearizable, Not(Counterexample), Unknown(Vec<u8>) }
        impl Verdict: Data {}
    }

    mod raftbox::check::history::recorder {
        struct Recorder { .. }
        impl Recorder: Clone, Debug, Default, Send, Sync {
            fn observe(&mut self, index: u64, at: Micros, event: &Event<'_>);
            fn time(&self, place: u64) -> Micros;
            fn history(&self) -> History;
        }
    }

    mod raftbox::check::needs {
        const NEEDS: [Need; 8];
        struct Need { note: &'static str, properties: &'static [&'static str], .. }
        impl Need: Data, Copy {}
        struct NoteKinds { .. }
        impl NoteKinds: Copy, Debug, Default, Send, Sync {
            fn observe(&mut self, observed: &Observed<'_>);
            fn has(self, kind: u32) -> bool;
            fn lacks(self, kind: u32) -> bool;
            fn lacking(self) -> &'static [Need];
        }
    }

    mod raftbox::check::programs {
        const ELECTION_SAFETY, HISTORY, LIVENESS, LOG_RULES, PROGRAMS: &str;
        fn is_entry(line: &str) -> bool;
        struct Failure { program: Endpoint, event: (u64, Micros), what: String }
        impl Failure: Data {}
        struct Judged {
            verdict: (&'static str, check::Verdict), operations: Vec<history::Operation>,
            failed: Vec<history::Operation>, contradiction: Option<Contradiction>
        }
        impl Judged: Clone, Debug, Send, Sync {}
        struct Programs { .. }
        impl Programs: Clone, Debug, Default, Send, Sync {
            fn judged(&self) -> Option<Judged>;
            fn new(first: Vec<usize>, logs: Logs, calm: Option<ops::Range<Micros>>) -> Programs;
            fn observe(&mut self, observed: &Observed<'_>);
            fn finish(&mut self);
            fn failures(&self) -> &[Failure];
            fn entries(&self) -> usize;
            fn verdicts(&self) -> Vec<(&'static str, check::Verdict)>;
            fn has_matched(&self, key: &str) -> bool;
            fn log_rules(&self) -> Option<(&'static str, check::Verdict)>;
            fn elections(&self) -> Option<(&'static str, check::Verdict)>;
            fn liveness(&self) -> Option<(&'static str, check::Verdict)>;
            fn end(&self) -> (&'static str, check::Verdict);
        }
    }
}
