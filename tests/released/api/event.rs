//! Pins the published signatures of `raftbox::event`.
//!
//! This file compiles only while each listed item still has these types. The lines read like Rust, but generic
//! parameters stand in square brackets. `impl A: B, C` requires these traits, and `Data` means
//! `Clone + Debug + Eq + Send + Sync`. Fields and variants are complete unless they end in `..`. `../api.rs` has the
//! whole notation.

use super::Data;
use raftbox::event;
use raftbox::event::codec::Malformed;
use raftbox::event::{ClientId, Encoder, Event, Micros, NodeId};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::borrow::Cow;
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::str::FromStr;

released! {
    mod raftbox::event {
        const DATAGRAM: u64;
        const NAMES_FILE: u32;
        const SERVERS_MAX: NodeId;
        type ClientId = u32;
        type Micros = u64;
        type NodeId = u32;
        fn names[A: Display, B: IntoIterator<Item = A>](nodes: B) -> String;
        fn one_line(text: &str) -> String;
        fn printable(text: &str) -> Cow<'_, str>;
        fn sectors_of(offset: u64, len: u64) -> u32;
        enum AddedCause { Kill(NodeId), .. }
        impl AddedCause: Data {
            fn node(&self) -> NodeId;
            fn name(&self) -> &'static str;
            fn words(&self) -> String;
        }
        impl Cause: From<AddedCause> {}
        struct Alteration { offset: u32, xor: u8 }
        impl Alteration: Data, Copy {}
        enum Cause {
            Boot { node: NodeId, survivors: Vec<Survivor> }, Crash { node: NodeId }, Pause { node: NodeId },
            Resume { node: NodeId },
            Deliver { message: MessageName, copy: u32, keep: bool, alterations: Vec<Alteration> },
            Lose { message: MessageName, keep: bool }, Wake { node: NodeId, boot: u32, alarm: u64 },
            Synced { node: NodeId, boot: u32, sync: u64, status: i32 },
            Request { client: ClientId, operation: u64, attempt: u64, to: NodeId, body: Vec<u8> },
            ClientTimeout { client: ClientId, operation: u64, attempt: u64, last: bool },
            Clock { node: NodeId, jump: i64, ppm: i32 }, Disk { node: NodeId, fault: DiskFault },
            Link { from: Endpoint, to: Endpoint, up: bool },
            Decide { node: NodeId, boot: u32, call: u64, n: u32, decision: Decision }, Terminate { node: NodeId }
        }
        impl Cause: Data, From<AddedCause> {
            fn added(&self) -> Option<AddedCause>;
        }
        enum Connection { Made, Refused, Reset, TimedOut }
        impl Connection: Data, Copy {
            fn words(self, peer: NodeId, port: u16) -> String;
        }
        enum Decision { Crash, Chance { site: u32 }, Failed { status: i32 }, Misdirected { to: u64 } }
        impl Decision: Data, Copy {
            fn words(self) -> String;
        }
        struct['a] Decoder<'a> { .. }
        impl['a] Decoder<'a>: Clone, Debug, Iterator<Item = Result<(u64, Event<'a>), Malformed>>, Send, Sync {
            const fn new(bytes: &'a [u8], at: Micros) -> Decoder<'a>;
            const fn at(&self) -> Micros;
            const fn place(&self) -> usize;
            fn next_is_cause(&self) -> Option<bool>;
            fn next_is_moot(&self) -> bool;
        }
        enum DiskFault {
            Rot { file: u32, offset: u64, xor: u8 }, Wiped, Swapped { with: NodeId }, Lies { lies: bool }, BackedUp,
            Restored { from: NodeId }
        }
        impl DiskFault: Data, Copy {
            fn mends(self) -> bool;
            fn words(self) -> String;
        }
        enum['a] Effect<'a> {
            Sent { message: MessageName, operation: u64, bytes: &'a [u8] },
            Received { client: ClientId, operation: u64, body: &'a [u8] }, WakeAt { node: NodeId, alarm: u64, at: u64 },
            Write { node: NodeId, file: u32, offset: u64, len: u32, hash: u64 },
            Truncate { node: NodeId, file: u32, len: u64 }, Sync { node: NodeId, sync: u64, ticket: u64 },
            Note { node: NodeId, kind: u32, body: &'a [u8] }, Halted { node: NodeId, code: u32, reason: &'a [u8] },
            Trapped { node: NodeId }, Moot { reason: Moot }, Printed { node: NodeId, line: &'a [u8] },
            Exited { node: NodeId, code: u32 }, SyncFile { node: NodeId, sync: u64, file: u32 },
            Connection { node: NodeId, peer: NodeId, port: u16, change: Connection }
        }
        impl['a] Effect<'a>: Data, Copy {}
        struct Encoder { .. }
        impl Encoder: Data, Default {
            fn bytes(&self) -> &[u8];
            fn effects(&self) -> &[u8];
            fn ends(&self) -> &[u32];
            fn event(&self, number: usize) -> Event<'_>;
            fn clear(&mut self);
            fn cause(&mut self, later: Micros, cause: &Cause);
            fn effect(&mut self, effect: &Effect<'_>);
        }
        enum Endpoint { Node(NodeId), Client(ClientId) }
        impl Endpoint: Data, Copy, Ord, Hash, Display {
            fn parse(name: &str) -> Option<Endpoint>;
            fn of_node(node: NodeId) -> Endpoint;
            fn program(self) -> NodeId;
        }
        enum['a] Event<'a> { Cause(Cause), Effect(Effect<'a>) }
        impl['a] Event<'a>: Data {
            fn node(&self) -> Option<NodeId>;
        }
        enum['a] FileName<'a> {
            Found { file: u32, size: u64, path: &'a str }, Given { file: u32, size: u64, path: &'a str },
            Removed { path: &'a str }, ..
        }
        impl['a] FileName<'a>: Data, Copy {
            fn of(effect: &Effect<'a>) -> Option<(NodeId, FileName<'a>)>;
            fn words(&self) -> String;
        }
        struct MessageName { from: Endpoint, to: Endpoint, n: u64 }
        impl MessageName: Data, Copy, Ord, Hash, Display {}
        enum Moot {
            NodeDown, NodeUp, NodePaused, NodeRunning, BootOver, AlarmReplaced, NoSuchSync, NoSuchMessage,
            NoSuchEndpoint, TooLarge, NothingThere
        }
        impl Moot: Data, Copy {
            fn words(self) -> &'static str;
        }
        struct Survivor { operation: u32, sector: u32, count: u32 }
        impl Survivor: Data, Copy {}
        struct SyncScope { .. }
        impl SyncScope: Data, Copy, Display {
            fn of(number: u32) -> SyncScope;
            fn alone(file: u32, is_posix: bool) -> SyncScope;
            fn number(self) -> u32;
            fn file(self) -> u32;
            fn is_posix(self) -> bool;
            fn settles(self, file: u32, truncates: bool, succeeds: bool) -> bool;
        }
    }

    mod raftbox::event::clock {
        struct Clock { .. }
        impl Clock: Data, Copy, Default {
            const PPM_MIN: i32;
            const PPM_MAX: i32;
            fn ppm(&self) -> i32;
            fn local(&self, at: Micros) -> u64;
            fn set(&mut self, at: Micros, jump: i64, ppm: i32);
            fn rings(&self, now: Micros, alarm: u64) -> Option<Micros>;
        }
    }

    mod raftbox::event::codec {
        type['a] Decoder<'a> = raftbox::event::Decoder<'a>;
        type Encoder = raftbox::event::Encoder;
        struct Malformed { offset: u64, what: &'static str }
        impl Malformed: Copy, Eq, std::error::Error, Send, Sync {}
    }

    mod raftbox::event::crash_point {
        enum CrashPoint { Nth(u32), Send(Option<NodeId>), Reply(Option<ClientId>), Write, Truncate, Sync, Alarm }
        impl CrashPoint: Data, Copy, FromStr<Err = String>, Display, Serialize, DeserializeOwned {}
    }

    mod raftbox::event::datagram {
        fn describe(datagram: &[u8]) -> Option<String>;
        struct['a] Packet<'a> { ports: (u16, u16), bytes: &'a [u8], sequence: Option<u64>, .. }
        impl['a] Packet<'a>: Data, Copy {
            fn read(datagram: &'a [u8]) -> Option<Packet<'a>>;
            fn is_quiet(&self) -> bool;
            fn content(&self) -> Option<String>;
            fn words(&self) -> String;
        }
    }

    mod raftbox::event::draw {
        fn key(seed: u64, concern: Concern, key: [u64; 3]) -> u64;
        enum Concern { Message, Sync, Survive, Operation, Fault, Tie, Node, Clock, Site, Swarm, Core, Setting, Burst }
        impl Concern: Data, Copy {}
        struct Draw { .. }
        impl Draw: Clone, Debug, Send, Sync {
            fn new(seed: u64, concern: Concern, name: [u64; 3]) -> Draw;
            fn number(&mut self) -> u64;
            fn below(&mut self, bound: u64) -> u64;
            fn within(&mut self, range: Range) -> u64;
            fn happens(&mut self, ratio: Ratio) -> bool;
        }
        struct Range { low: u64, high: u64 }
        impl Range: Data, Copy {
            const fn exactly(value: u64) -> Range;
        }
        struct Ratio { times: u32, of: u32 }
        impl Ratio: Data, Copy, FromStr<Err = String>, Display, Serialize, DeserializeOwned {
            const NEVER: Ratio;
            const ALWAYS: Ratio;
            const fn is_never(&self) -> bool;
            fn reduced(self) -> Ratio;
        }
    }

    mod raftbox::event::trace {
        const CHECKPOINT_EVENTS: u64;
        type Checkpoint = (u64, Digest);
        fn causes['a, A: IntoIterator<Item = (Micros, Event<'a>)>](events: A) -> Vec<(Micros, event::Cause)>;
        fn difference['a, A: IntoIterator<Item = (Micros, Event<'a>)>, B: IntoIterator<Item = (Micros, Event<'a>)>](
            first: A, second: B
        ) -> Option<Difference<'a>>;
        struct['a] Difference<'a> {
            event: u64, first: Option<(Micros, Event<'a>)>, second: Option<(Micros, Event<'a>)>
        }
        impl['a] Difference<'a>: Data {}
        struct Digest { 0: u128 }
        impl Digest: Data, Copy, Default, Display, FromStr<Err = String>, Serialize, DeserializeOwned {}
        enum Keep { All, Causes, Nothing }
        impl Keep: Data, Copy, Default {}
        struct Trace { .. }
        impl Trace: Clone, Send, Sync {
            fn new(identity: &[u8], keep: Keep) -> Trace;
            fn append(&mut self, at: Micros, step: &Encoder);
            fn identity(&self) -> &[u8];
            fn digest(&self) -> Digest;
            fn checkpoints(&self) -> &[Checkpoint];
            fn events(&self) -> u64;
            fn at(&self) -> Micros;
            fn keep(&self) -> Keep;
            fn kept_bytes(&self) -> u64;
            fn segments(&self) -> impl Iterator<Item = &[u8]>;
            fn since(&self, place: u64) -> impl Iterator<Item = &[u8]>;
            fn iter(&self) -> impl Iterator<Item = (Micros, Event<'_>)>;
        }
    }

    mod raftbox::event::units {
        type Range = raftbox::event::draw::Range;
        type Ratio = raftbox::event::draw::Ratio;
        fn seconds(micros: Micros) -> String;
        struct Size { 0: u64 }
        impl Size: Data, Copy, Ord, FromStr<Err = String>, Display, Serialize, DeserializeOwned {
            const fn is_zero(&self) -> bool;
        }
        struct Span { 0: Micros }
        impl Span: Data, Copy, Ord, Default, FromStr<Err = String>, Display, Serialize, DeserializeOwned {
            const MAX: Span;
        }
        struct Spans { low: Span, high: Span }
        impl Spans: Data, Copy, Serialize, DeserializeOwned {
            const fn micros(low: u64, high: u64) -> Spans;
            const fn is_zero(&self) -> bool;
            const fn range(self) -> Range;
        }
    }
}
