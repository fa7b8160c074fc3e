//! Pins the published signatures of `raftbox::explain`, apart from its `view`.
//!
//! This file compiles only while each listed item still has these types. The lines read like Rust, but generic
//! parameters stand in square brackets. `impl A: B, C` requires these traits, and `Data` means
//! `Clone + Debug + Eq + Send + Sync`. Fields and variants are complete unless they end in `..`. `../api.rs` has the
//! whole notation.

use super::Data;
use raftbox::check;
use raftbox::check::{Checkers, Contradiction};
use raftbox::event::{ClientId, Event, Micros, NodeId};
use raftbox::explain::event_lines::Tone;
use raftbox::explain::view::EventRef;
use raftbox::explain::{evidence, failure, timeline};
use raftbox::observe::files::Restart;
use raftbox::observe::nodes::Nodes;
use raftbox::observe::{Observed, nodes};
use raftbox::scenario::Scenario;
use raftbox::scenario::plan::Plan;
use raftbox_abi::note;
use raftbox_abi::note::{ReadMode, Role};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::borrow::Cow;
use std::fmt::{Debug, Display};

released! {
    mod raftbox::explain::account {
        struct Account {
            story: Vec<timeline::Entry>, verdicts: Vec<(&'static str, check::Verdict)>, history: Vec<Printed>,
            contradiction: Option<Contradiction>
        }
        impl Account: Data, Default {
            fn of['a, A: Iterator<Item = (Micros, Event<'a>)>](plan: &Plan, events: A) -> Account;
            fn with_servers(self, evidence: &evidence::Evidence) -> Account;
            fn write(&self) -> String;
            fn read(text: &str) -> Account;
        }
        struct Printed { process: ClientId, asked: u64, answered: Option<u64>, words: String, answer: String }
        impl Printed: Data {}
    }

    mod raftbox::explain::event_lines {
        fn clock(jump: i64, ppm: i32) -> String;
        fn level(level: u32) -> &'static str;
        fn log_line(node: NodeId, number: u32, text: &str) -> String;
        fn milliseconds(micros: Micros) -> String;
        fn names[A: Display, B: IntoIterator<Item = A>](nodes: B) -> String;
        fn operation(operation: &raftbox_abi::client::Operation<'_>) -> String;
        fn printable(text: &str) -> Cow<'_, str>;
        fn read_mode(mode: ReadMode) -> &'static str;
        fn refusal(who: NodeId, peer: NodeId, refusal: &note::Refusal) -> String;
        fn reply(body: &[u8]) -> String;
        fn role(node: NodeId, role: Role, term: u64, leader: NodeId) -> String;
        fn seconds(at: Micros) -> String;
        struct Line { at: Micros, who: String, mark: char, what: &'static str, detail: String, tone: Tone }
        impl Line: Data, Display {
            fn logged(at: Micros, node: NodeId, number: u32, text: &str) -> Line;
        }
        struct[D] Text<D> { .. }
        impl[D: FnMut(&[u8]) -> Option<String>] Text<D> {
            fn new(describe: D) -> Text<D>;
            fn line(&mut self, observed: &Observed<'_>) -> Line;
        }
        enum Tone { Plain, Faint, Good, Bad, Term(u64) }
        impl Tone: Data, Copy {}
    }

    mod raftbox::explain::evidence {
        struct Details {
            line: failure::Line, server: Option<String>, reply: Option<String>, messages: Vec<failure::Line>,
            missed: Vec<failure::Line>, ..
        }
        impl Details: Data, Serialize {}
        struct Evidence { .. }
        impl Evidence: Debug, Default, Send, Sync {
            fn servers(&self) -> impl Iterator<Item = (u64, Option<NodeId>)>;
            fn operation_in(&self, event: u64) -> Option<u64>;
            fn details(&self, began: u64) -> Option<Details>;
            fn of['a, A: Iterator<Item = (Micros, Event<'a>)>](
                plan: &Plan, events: A, failure: Option<&raftbox::scenario::judgement::Broken>
            ) -> Evidence;
            fn add_logged(&mut self, moment: EventRef, node: NodeId, text: String);
            fn output(&self) -> &[Output];
            fn restarts(&self) -> &[Restart];
        }
        struct Output { moment: EventRef, node: NodeId, text: String, .. }
        impl Output: Data {}
    }

    mod raftbox::explain::failure {
        fn first(failures: &[raftbox::scenario::judgement::Broken]) -> Option<&raftbox::scenario::judgement::Broken>;
        struct FailureAccount {
            property: String, promise: String, server: Option<String>, broken: String, chain: Vec<Line>,
            needed: Option<String>, certain: Option<String>, ..
        }
        impl FailureAccount: Data, Serialize, Display {
            fn of(evidence: &evidence::Evidence, unused1: &raftbox::scenario::judgement::Broken) -> FailureAccount;
            fn rows(&self) -> Vec<(String, char, String)>;
        }
        struct Line { event: u64, at: Micros, mark: char, text: String, .. }
        impl Line: Data, Serialize, DeserializeOwned {}
    }

    mod raftbox::explain::perfetto {
        const EVENTS_MAX: u64;
        const MARK: &str;
        fn write['a, A: Iterator<Item = (Micros, Event<'a>)>](
            events: A, describe: &mut dyn FnMut(&[u8]) -> Option<String>, evidence: &evidence::Evidence
        ) -> String;
    }

    mod raftbox::explain::timeline {
        fn dropped(node: NodeId, from: u64, before: &nodes::Node) -> Option<String>;
        fn seconds(micros: Micros) -> String;
        fn with_violations(
            told: Vec<(u64, Entry)>, checkers: &Checkers, verdicts: &[(&'static str, check::Verdict)],
            end: (u64, Micros)
        ) -> Vec<Entry>;
        struct Entry { event: u64, at: Micros, mark: char, tone: Tone, text: String }
        impl Entry: Data {}
        struct Tally { acknowledged: u64, failed: u64, unknown: u64 }
        impl Tally: Data, Copy, Default {}
        struct Timeline { .. }
        impl Timeline: Clone, Debug, Send, Sync {
            fn new(scenario: &Scenario) -> Timeline;
            fn observe(&mut self, observed: &Observed<'_>);
            fn log(&mut self, node: NodeId, level: u32, line: &str);
            fn hidden_lines(&self) -> u64;
            fn finish(&mut self);
            fn take(&mut self) -> Vec<Entry>;
            fn nodes(&self) -> &Nodes;
            fn tally(&self) -> Tally;
        }
    }
}
