//! Pins the published signatures of `raftbox::explain::view`.
//!
//! This file compiles only while each listed item still has these types. The lines read like Rust, but generic
//! parameters stand in square brackets. `impl A: B, C` requires these traits, and `Data` means
//! `Clone + Debug + Eq + Send + Sync`. Fields and variants are complete unless they end in `..`. `../api.rs` has the
//! whole notation.

use super::Data;
use raftbox::check;
use raftbox::event::clock::Clock;
use raftbox::event::codec::Malformed;
use raftbox::event::trace::Trace;
use raftbox::event::{ClientId, Endpoint, Event, MessageName, Micros, Moot, NodeId};
use raftbox::explain::account::Account;
use raftbox::explain::event_lines::Tone;
use raftbox::explain::timeline;
use raftbox::explain::view::band::{Band, Bands};
use raftbox::explain::view::causality::{Arrivals, Cone};
use raftbox::explain::view::client::Operations;
use raftbox::explain::view::diagram::{Diagram, Marks, Window};
use raftbox::explain::view::entry::Entries;
use raftbox::explain::view::film::beat::Beats;
use raftbox::explain::view::film::pace::{Claim, Pace};
use raftbox::explain::view::film::script::Told;
use raftbox::explain::view::film::{Film, subject};
use raftbox::explain::view::machine::Machine;
use raftbox::explain::view::marker::Ticks;
use raftbox::explain::view::message::{Messages, Shape};
use raftbox::explain::view::node::{Changed, Members};
use raftbox::explain::view::replication::Replications;
use raftbox::explain::view::why::Why;
use raftbox::explain::view::why::rule::Rule;
use raftbox::explain::view::{EventRef, Recording, Seen, Tables, View, message, node, sentence};
use raftbox::observe::links::{Cuts, Link};
use raftbox::observe::{Observed, nodes, unsynced};
use raftbox::scenario::Scenario;
use raftbox::scenario::lesson::Focus;
use raftbox_abi::note;
use raftbox_abi::note::{EntryKind, ReadMode, Role};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::ops::RangeInclusive;
use std::sync::Arc;

released! {
    mod raftbox::explain::view {
        type Moment = EventRef;
        fn in_order[T, A: Fn(&T) -> u64](things: Vec<T>, event: A) -> Vec<T>;
        fn lane(event: &Event<'_>) -> Option<Endpoint>;
        struct EventRef { event: u64, at: Micros }
        impl EventRef: Data, Copy, Default, Ord {}
        struct Recording { .. }
        impl Recording: Clone, Debug, Send, Sync {
            fn new(scenario: &Scenario) -> Recording;
            fn follow[A: FnMut(&[u8]) -> Option<String>](&mut self, trace: &Trace, describe: A);
            fn extend[A: FnMut(&[u8]) -> Option<String>](&mut self, steps: &[u8], describe: A) -> Result<(), Malformed>;
            fn finish(&mut self);
            fn judge(&mut self, verdicts: &[(&'static str, check::Verdict)]);
            fn add_account(&mut self, account: &Account);
            fn events(&self) -> u64;
            fn at(&self) -> Micros;
            fn tables(&self) -> &Tables;
            fn story(&self) -> &[timeline::Entry];
            fn bytes(&self) -> u64;
            fn iter(&self, from: u64) -> impl Iterator<Item = (EventRef, Event<'_>)>;
            fn event(&self, event: u64) -> Option<(Micros, Event<'_>)>;
            fn event_at(&self, at: Micros) -> Option<u64>;
            fn events_at(&self, at: Micros) -> u64;
            fn start(&self) -> &View;
            fn last(&self) -> &View;
            fn view(&self, event: u64) -> View;
            fn before(&self, event: u64) -> View;
            fn seek(&self, view: &mut View, event: u64);
            fn sentence(&self, event: u64) -> Option<timeline::Entry>;
            fn sentences(&self, from: u64, most: usize) -> Vec<timeline::Entry>;
            fn why(&self, event: u64) -> Option<Why>;
            fn why_committed(&self, event: u64, index: u64) -> Why;
            fn cone(&self, event: u64) -> Option<Cone>;
            fn diagram(&self, window: &Window) -> Diagram;
            fn parts_from(&self, other: &Recording) -> Option<u64>;
        }
        struct['a] Seen<'a> { observed: Observed<'a>, moot: Option<Moot> }
        impl['a] Seen<'a>: Copy, Debug, Send, Sync {
            fn moment(&self) -> EventRef;
        }
        struct Tables {
            messages: Messages, operations: Operations, entries: Entries, bands: Bands, ticks: Ticks,
            arrivals: Arrivals, replications: Replications, marks: Marks, beats: Beats,
            programs: Option<raftbox::explain::view::program::Programs>, has_bugs: bool, ..
        }
        impl Tables: Clone, Debug, Default, Send, Sync {
            fn moot(&self, event: u64) -> Option<Moot>;
            fn refusal(&self, node: NodeId, peer: NodeId, event: u64) -> Option<u64>;
        }
        struct View { after: Option<EventRef>, cuts: Cuts, mail: BTreeSet<MessageName>, commit: u64, .. }
        impl View: Data {
            fn new(nodes: u32) -> View;
            fn at(&self) -> Micros;
            fn node(&self, node: NodeId) -> Option<&node::Node>;
            fn nodes(&self) -> impl Iterator<Item = (NodeId, &node::Node)>;
            fn shown(&self) -> impl Iterator<Item = (NodeId, &node::Node)>;
            fn leader(&self) -> Option<NodeId>;
            fn voters(&self, node: NodeId) -> (Vec<NodeId>, Vec<NodeId>);
            fn newest_members(&self) -> Option<&Members>;
            fn newest_voters(&self) -> Vec<NodeId>;
            fn is_up(&self, node: NodeId) -> bool;
            fn is_paused(&self, node: NodeId) -> bool;
            fn cells(&self, node: NodeId, entries: &Entries, range: RangeInclusive<u64>) -> Vec<entry::Cell>;
            fn observe(&mut self, seen: &Seen<'_>, entries: &Entries);
        }
    }

    mod raftbox::explain::view::band {
        struct Band { fault: Fault, from: EventRef, until: Option<EventRef> }
        impl Band: Data {}
        struct Bands { .. }
        impl Bands: Clone, Debug, Default, Send, Sync {
            fn all(&self) -> impl Iterator<Item = &Band>;
            fn at(&self, event: u64) -> impl Iterator<Item = &Band>;
            fn between(&self, from: Micros, to: Micros) -> impl Iterator<Item = &Band>;
        }
        enum Fault {
            Down(NodeId), Paused(NodeId), Clock(NodeId, i32), Lies(NodeId), Split(String), Cut(Link), Stalled(NodeId),
            Late(Link)
        }
        impl Fault: Data, Ord {
            fn name(&self) -> String;
            fn node(&self) -> Option<NodeId>;
        }
    }

    mod raftbox::explain::view::board {
        struct Board {
            indexes: Vec<u64>, marked: Option<u64>, heads: Vec<&'static str>, rows: Vec<Row>, clients: Vec<Request>, ..
        }
        impl Board: Data, Default, Serialize, Display {
            fn new(recording: &Recording, view: &View, focus: &Focus) -> Board;
        }
        struct Cell { term: u64, label: String, committed: bool, .. }
        impl Cell: Data, Serialize {}
        struct Request { id: ClientId, asks: String, answer: String, done: bool, .. }
        impl Request: Data, Serialize {}
        struct Row {
            id: NodeId, role: &'static str, up: bool, term: u64, cells: Vec<Option<Cell>>, texts: Vec<String>, ..
        }
        impl Row: Data, Serialize {}
    }

    mod raftbox::explain::view::causality {
        struct Arrivals { .. }
        impl Arrivals: Clone, Debug, Default, Send, Sync {
            fn cone(&self, lane: Endpoint, event: u64) -> Cone;
        }
        struct Cone { past: BTreeMap<Endpoint, u64>, future: BTreeMap<Endpoint, u64> }
        impl Cone: Data {
            fn is_past(&self, lane: Endpoint, event: u64) -> bool;
            fn is_future(&self, lane: Endpoint, event: u64) -> bool;
        }
    }

    mod raftbox::explain::view::client {
        struct Answer { moment: EventRef, words: Box<str>, good: bool }
        impl Answer: Data {}
        struct Attempt { number: u64, to: NodeId, asked: EventRef, answers: Vec<Answer>, timeout: Option<EventRef> }
        impl Attempt: Data {}
        struct Operation {
            client: ClientId, number: u64, words: Box<str>, asked: EventRef, attempts: Vec<Attempt>, reads: Vec<Read>,
            ended: Option<(EventRef, Outcome)>
        }
        impl Operation: Data {
            fn outcome(&self, event: u64) -> Option<&(EventRef, Outcome)>;
            fn attempts(&self, event: u64) -> impl Iterator<Item = &Attempt>;
        }
        struct Operations { .. }
        impl Operations: Clone, Debug, Default, Send, Sync {
            fn clients(&self) -> impl Iterator<Item = (ClientId, &[Operation])>;
            fn get(&self, client: ClientId, number: u64) -> Option<&Operation>;
            fn current(&self, client: ClientId, event: u64) -> Option<&Operation>;
            fn between(&self, client: ClientId, from: Micros, to: Micros) -> &[Operation];
        }
        enum Outcome { Done(Box<str>), Failed, Unknown }
        impl Outcome: Data {}
        struct Read { moment: EventRef, node: NodeId, mode: ReadMode, index: u64 }
        impl Read: Data, Copy {}
    }

    mod raftbox::explain::view::diagram {
        struct Diagram {
            lanes: Vec<Endpoint>, marks: Vec<Mark>, lines: Vec<Line>, bands: Vec<Band>,
            operations: Vec<(ClientId, raftbox::explain::view::client::Operation)>, left_out: [u64; 3]
        }
        impl Diagram: Data {}
        struct Line { message: MessageName, sent: EventRef, ends: Option<EventRef>, what: Option<message::What> }
        impl Line: Data {}
        struct Mark { lane: Endpoint, moment: EventRef, mark: char, what: &'static str, tone: Tone, weighty: bool }
        impl Mark: Data {}
        struct Marks { .. }
        impl Marks: Clone, Debug, Default, Send, Sync {
            fn between(&self, from: Micros, to: Micros) -> &[Mark];
        }
        struct Window { from: Micros, to: Micros, most: usize, clients: bool }
        impl Window: Data {}
    }

    mod raftbox::explain::view::diff {
        fn diff(before: &View, after: &View) -> Vec<Row>;
        fn node_fields(node: &node::Node) -> Vec<(String, String)>;
        struct Row { of: Subject, field: String, before: String, after: String }
        impl Row: Data {}
        enum Subject { Node(NodeId), Network }
        impl Subject: Data, Copy, Ord, Display {}
    }

    mod raftbox::explain::view::entry {
        const NOOP: &str;
        struct Cell { index: u64, term: u64, durable: bool, committed: bool, applied: bool, differs: bool }
        impl Cell: Data, Copy, Hash {}
        struct Commit { index: u64, node: NodeId, moment: EventRef }
        impl Commit: Data, Copy {}
        struct Entries { .. }
        impl Entries: Clone, Debug, Default, Send, Sync {
            fn request(&self, hash: u64) -> Option<&Request>;
            fn get(&self, index: u64, term: u64) -> Option<&Entry>;
            fn words(&self, index: u64, term: u64) -> String;
            fn label(&self, index: u64, term: u64) -> String;
            fn request_of(&self, client: ClientId, number: u64) -> Option<&Request>;
            fn asked(&self, client: ClientId, number: u64) -> Option<String>;
            fn newest(&self, index: u64, term: u64) -> Option<u64>;
            fn commits(&self) -> &[Commit];
            fn committed(&self, index: u64) -> Option<&Commit>;
        }
        struct Entry { kind: EntryKind, hash: u64, first: (NodeId, EventRef), differs: bool }
        impl Entry: Data {}
        struct Request { client: ClientId, number: u64, asked: EventRef, body: Arc<[u8]>, entry: Option<(u64, u64)> }
        impl Request: Data {
            fn label(&self) -> String;
        }
    }

    mod raftbox::explain::view::film {
        struct Caption { from: Micros, told: usize }
        impl Caption: Data, Copy {}
        struct Film { pace: Pace, script: Vec<Told>, captions: Vec<Caption> }
        impl Film: Clone, Debug, Default, Send, Sync {
            fn new(recording: &Recording, speed: Speed, ideas: Vec<Told>) -> Film;
            fn caption(&self, film: Micros) -> Option<&Told>;
            fn said(&self, film: Micros, recording: &Recording, view: &View, stands: bool) -> Option<Told>;
            fn opening(&self) -> Option<Micros>;
        }
        enum Speed { Detail(u64), Fixed(Micros) }
        impl Speed: Data, Copy {}
    }

    mod raftbox::explain::view::film::beat {
        struct Beat { moment: EventRef, node: NodeId, what: What }
        impl Beat: Data {}
        struct Beats { .. }
        impl Beats: Clone, Debug, Default, Send, Sync {
            fn all(&self) -> &[Beat];
            fn of(&self, event: u64) -> Option<&Beat>;
        }
        enum Reason { Newer, Alone, Disk, Removed }
        impl Reason: Data, Copy {}
        enum What {
            Asks { term: u64, since: Micros, tries: u32, forced: bool, told_by: Option<NodeId>, first: bool,
                reach: (usize, usize) },
            Leads { term: u64, voters: usize, since: Micros, rival: Option<NodeId>, after: Option<Micros> },
            Denies { candidate: NodeId, since: Micros, tries: u32, refusal: note::Refusal }, StepsDown(Reason),
            Drops { entries: Vec<(u64, u64)>, count: u64, committed: bool }, Installs { index: u64 },
            Members { voters: Vec<NodeId>, learners: Vec<NodeId>, joint: bool }
        }
        impl What: Data {}
    }

    mod raftbox::explain::view::film::pace {
        struct Claim { from: Micros, until: Micros, lasts: Micros }
        impl Claim: Data, Copy {}
        struct Pace { .. }
        impl Pace: Data, Default {
            fn new(claims: Vec<Claim>, end: Micros) -> Pace;
            fn fixed(thousand: Micros, end: Micros) -> Pace;
            fn knots(&self) -> &[(Micros, Micros)];
            fn length(&self) -> Micros;
            fn film(&self, at: Micros) -> Micros;
            fn run(&self, film: Micros) -> Micros;
        }
    }

    mod raftbox::explain::view::film::reel {
        const TRAIL: Micros;
        struct Reel { .. }
        impl Reel: Clone, Debug, Serialize, Send, Sync {
            fn new(recording: &Recording, film: &Film, from_to: (Micros, Micros)) -> Reel;
        }
    }

    mod raftbox::explain::view::film::script {
        fn upper(text: &str) -> String;
        struct Script { told: Vec<Told>, claims: Vec<Claim>, calm: Vec<Vec<Told>> }
        impl Script: Clone, Debug, Default, Send, Sync {
            fn new(recording: &Recording, detail: u64) -> Script;
        }
        struct Told {
            moment: EventRef, text: String, more: String, because: String, mark: Option<String>, weight: Weight,
            kind: &'static str, subject: Option<subject::Subject>
        }
        impl Told: Data {
            fn new[A: Into<String>, B: Into<String>, F: Into<String>](
                weight: Weight, text: A, more: B, because: F
            ) -> Told;
        }
        enum Weight { Calm, Once, May, Must, Now }
        impl Weight: Data, Copy, Ord {}
    }

    mod raftbox::explain::view::film::subject {
        struct Evidence { promised: Subject, operation: (ClientId, u64) }
        impl Evidence: Data {
            fn of(recording: &Recording, view: &View) -> Option<Evidence>;
            fn fate(&self, recording: &Recording, view: &View) -> Option<(String, bool)>;
            fn promised_in(&self, recording: &Recording) -> Option<Subject>;
        }
        struct Subject { label: String, index: u64, term: u64, operation: (ClientId, u64) }
        impl Subject: Data, Default, Serialize {
            fn copies(&self, recording: &Recording, view: &View) -> (Vec<NodeId>, usize);
        }
    }

    mod raftbox::explain::view::frame {
        type View = raftbox::explain::view::View;
    }

    mod raftbox::explain::view::label {
        fn label(operation: &raftbox_abi::client::Operation<'_>) -> String;
    }

    mod raftbox::explain::view::machine {
        struct Machine { .. }
        impl Machine: Data, Default {
            fn values(&self) -> Option<impl Iterator<Item = (&[u8], &[u8])>>;
            fn lost(&self) -> Option<u64>;
            fn sessions(&self) -> u64;
        }
    }

    mod raftbox::explain::view::marker {
        enum Kind { Election, Commit, Fault, Repair, Violation, Client }
        impl Kind: Data, Copy, Ord {
            const ALL: [Kind; 6];
            fn word(self) -> &'static str;
        }
        struct Tick { moment: EventRef, text: Box<str> }
        impl Tick: Data {}
        struct Ticks { .. }
        impl Ticks: Clone, Debug, Default, Send, Sync {
            fn of(&self, kind: Kind) -> &[Tick];
            fn next(&self, kind: Kind, event: u64) -> Option<&Tick>;
            fn previous(&self, kind: Kind, event: u64) -> Option<&Tick>;
        }
    }

    mod raftbox::explain::view::message {
        struct Fate { moment: EventRef, what: What, keep: bool }
        impl Fate: Data, Copy {}
        struct Message {
            name: MessageName, operation: u64, bytes: u64, words: Arc<str>, grants: Option<bool>, sent: EventRef,
            fates: Vec<Fate>
        }
        impl Message: Data {
            fn kind(&self) -> &str;
            fn fields(&self) -> impl Iterator<Item = (&str, &str)>;
            fn number(&self, name: &str) -> Option<u64>;
            fn shape(&self) -> Shape;
            fn next(&self, event: u64) -> Option<&Fate>;
            fn has_arrived(&self, event: u64) -> bool;
            fn is_held(&self, event: u64) -> bool;
            fn progress(&self, event: u64, at: Micros) -> Option<(Micros, Micros)>;
        }
        struct Messages { .. }
        impl Messages: Clone, Debug, Default, Send, Sync {
            fn all(&self) -> &[Message];
            fn get(&self, name: MessageName) -> Option<&Message>;
            fn is_overtaken(&self, name: MessageName, event: u64) -> bool;
            fn confirms(&self, name: MessageName) -> bool;
            fn granted(&self, node: NodeId, shape: Shape, since: Micros, event: u64) -> Vec<NodeId>;
            fn sent_by(&self, event: u64) -> Option<&Message>;
            fn sent_between(&self, from: Micros, to: Micros) -> &[Message];
        }
        enum Shape {
            PreVote, PreVoteReply, Vote, VoteReply, Heartbeat, Append(u64), AppendReply, Snapshot, TimeoutNow, Request,
            Reply, Other, Data, Connection, Quiet
        }
        impl Shape: Data, Copy, Ord {}
        enum What { Arrives { copy: u32, altered: u32 }, Lost, Ignored(Moot) }
        impl What: Data, Copy {}
    }

    mod raftbox::explain::view::node {
        struct Alarm { number: u64, set: Micros, at: u64, rings: Option<Micros> }
        impl Alarm: Data, Copy {
            fn left(&self, at: Micros) -> Option<(Micros, Micros)>;
        }
        struct Changed { role: (Micros, bool), log: (Micros, u64), commit: (Micros, u64) }
        impl Changed: Data, Copy, Default {}
        struct Members { index: u64, voters: Vec<NodeId>, outgoing: Vec<NodeId>, learners: Vec<NodeId> }
        impl Members: Data {}
        struct Node {
            noted: nodes::Node, clock: Clock, alarm: Option<Alarm>, unsynced: unsynced::Unsynced,
            syncs: VecDeque<PendingSync>, members: Option<Members>, lease: u64, machine: Machine, changed: Changed,
            program: Option<raftbox::explain::view::program::Program>
        }
        impl Node: Data, Default {
            fn offset(&self, at: Micros) -> i64;
            fn vote(&self) -> Vote;
        }
        struct PendingSync { number: u64, asked: Micros }
        impl PendingSync: Data, Copy {}
        enum Vote { None, Durable(NodeId), Pending }
        impl Vote: Data, Copy {}
    }

    mod raftbox::explain::view::picture {
        fn outcome_words(outcome: &raftbox::explain::view::client::Outcome) -> String;
        struct Client { id: ClientId, node: NodeId, moved: (NodeId, Micros), waits: bool, words: String }
        impl Client: Data, Serialize {}
        struct Entry { index: u64, term: u64, text: String, copies: usize }
        impl Entry: Data, Serialize {}
        struct Flight {
            name: MessageName, from: Endpoint, to: Endpoint, shape: Shape, text: String, grants: Option<bool>,
            term: u64, flies: bool, sent: Micros, ends: Option<Micros>, lost: Option<Loss>, again: bool, more: bool,
            overtaken: bool, words: Arc<str>
        }
        impl Flight: Clone, Debug, PartialEq, Serialize, Send, Sync {
            fn told(&self) -> String;
        }
        enum Loss { Cut, Down, Lost }
        impl Loss: Data, Copy, Serialize {}
        enum Member { Voter, Learner, Spare }
        impl Member: Data, Copy, Serialize {}
        struct Node {
            id: NodeId, state: nodes::State, status: String, role: Option<Role>, member: Member, term: u64,
            votes: (usize, usize), timer: Option<(Micros, Micros)>, log: Vec<Entry>, changed: Changed, note: String,
            more: Vec<String>, vote: String, last: u64, durable: u64, commit: u64, applied: u64, ppm: i32
        }
        impl Node: Clone, Debug, PartialEq, Serialize, Send, Sync {
            fn leads(&self) -> bool;
            fn word(&self) -> &'static str;
        }
        struct Picture {
            programs: bool, events: u64, at: Micros, first: u64, nodes: Vec<Node>, clients: Vec<Client>,
            sides: Vec<Vec<NodeId>>, cuts: Vec<(NodeId, NodeId)>, flights: Vec<Flight>
        }
        impl Picture: Clone, Debug, Default, PartialEq, Serialize, Send, Sync {
            fn new(recording: &Recording, view: &View, since: Micros) -> Picture;
        }
    }

    mod raftbox::explain::view::program {
        fn line(recording: &Recording, event: u64) -> String;
        struct Program { exited: Option<u32>, printed: Option<u64> }
        impl Program: Data, Copy, Default {
            fn end(code: u32) -> String;
        }
        struct Programs { .. }
        impl Programs: Clone, Debug, Default, Send, Sync {
            fn fields(&self, node: NodeId, event: u64) -> Vec<(&'static str, String)>;
            fn printed(&self) -> &[(NodeId, EventRef)];
            fn clients(&self, event: u64) -> impl Iterator<Item = (NodeId, Option<u32>)>;
        }
    }

    mod raftbox::explain::view::recording {
        type Recording = raftbox::explain::view::Recording;
    }

    mod raftbox::explain::view::replication {
        enum Mode { Probing, Replicating, Snapshot { received: u64, of: u64 } }
        impl Mode: Data, Copy, Display {}
        struct Progress { mode: Mode, leader: NodeId, term: u64, follower: NodeId, matched: u64, next: u64 }
        impl Progress: Data, Copy {}
        struct Replications { .. }
        impl Replications: Clone, Debug, Default, Send, Sync {
            fn at(&self, view: &View) -> Vec<Progress>;
        }
    }

    mod raftbox::explain::view::sentence {
        struct['a] Scene<'a> { tables: &'a Tables, before: &'a View, seen: Seen<'a> }
        impl['a] Scene<'a>: Copy, Debug, Send, Sync {
            fn sentence(&self) -> timeline::Entry;
        }
    }

    mod raftbox::explain::view::tables {
        type Tables = raftbox::explain::view::Tables;
    }

    mod raftbox::explain::view::why {
        fn of(scene: &sentence::Scene<'_>) -> Option<Why>;
        struct Why { headline: String, rows: Vec<(String, String)>, rule: Rule }
        impl Why: Data {}
    }

    mod raftbox::explain::view::why::commit {
        fn of(tables: &Tables, view: &View, index: u64) -> Why;
    }

    mod raftbox::explain::view::why::rule {
        const ALARM: Rule;
        const ALL: &[Rule];
        const ANSWER, APPEND_CONFLICT, APPEND_NEW, APPEND_PREVIOUS, APPEND_TERM, APPLY, BOOT, CATCH_UP: Rule;
        const CHECK_QUORUM, COMMIT_FOLLOWER, CONFIGURATION, CRASH, CUT, DISK, DISK_STALL, ELECTION_TIMEOUT: Rule;
        const FOLLOW, HALT, HIGHER_TERM, JOINT, LEADER_APPEND, LEADER_COMMIT, LEADER_NOOP, LEADER_OLD_TERM: Rule;
        const LEASE, LOG_FULL, LOSS, MAJORITY, MALFORMED, MOOT, NO_LEADER, ONE_CHANGE, ONE_VOTER, OTHER_LEADER: Rule;
        const OWN_COMMIT, PERSISTENT, PRE_VOTE, PROPERTY, READ, REDIRECT, REMOVED, RETRY, SESSION, SNAPSHOT: Rule;
        const STALE, SYNC_FAILED, TRANSFER, TRAP, UNCOMMITTED, UNKNOWN, VOTERS, VOTE_ALIVE, VOTE_LOG, VOTE_ONCE: Rule;
        const VOTE_TERM: Rule;
        struct Rule { text: &'static str, section: &'static str }
        impl Rule: Data, Copy {}
    }
}
