//! Pins the published signatures of `raftbox::sim`.
//!
//! This file compiles only while each listed item still has these types. The lines read like Rust, but generic
//! parameters stand in square brackets. `impl A: B, C` requires these traits, and `Data` means
//! `Clone + Debug + Eq + Send + Sync`. Fields and variants are complete unless they end in `..`. `../api.rs` has the
//! whole notation.

use super::Data;
use raftbox::check::Checkers;
use raftbox::event::clock::Clock;
use raftbox::event::draw::{Draw, Ratio};
use raftbox::event::trace::{Keep, Trace};
use raftbox::event::{
    Alteration, ClientId, Decision, Effect, Encoder, Endpoint, MessageName, Micros, NodeId, Survivor,
};
use raftbox::observe::{Observed, unsynced};
use raftbox::scenario::expectation::Expectation;
use raftbox::scenario::fact::{Facts, Quantity};
use raftbox::scenario::plan::{Header, Plan};
use raftbox::scenario::step::{Ask, Step, Survive};
use raftbox::scenario::{Clients, Declaration, Scenario};
use raftbox::sim::engine::{Abort, Engine, Host};
use raftbox::sim::scheduler::queue::Queue;
use raftbox::sim::scheduler::script::Remark;
use raftbox::sim::world::World;
use raftbox::sim::world::in_flight::InFlight;
use raftbox::sim::world::injector::{Injection, Injector};
use raftbox::sim::world::turn::{LogLine, Turn};
use raftbox::sim::{engine, gate};
use raftbox::{check, event, scenario};
use raftbox_abi::Guest;
use raftbox_abi::boundary::Type;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::fmt::{Debug, Display};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

released! {
    mod raftbox::sim::engine {
        const PANIC: &str;
        struct Abort { 0: String }
        impl Abort: Clone, Eq, std::error::Error, Send, Sync {}
        enum['a] Call<'a> {
            Boot(&'a [u8]), Deliver(u32, &'a [u8]), Wake, Request(u32, u64, &'a [u8]), Synced(u64, i32)
        }
        impl['a] Call<'a>: Data, Copy {
            const SIGTERM: Call<'a>;
            const SIGKILL: Call<'a>;
        }
        enum Ended { Returned, Down, Trapped(String) }
        impl Ended: Data {
            fn trapped['a, A: IntoIterator<Item = &'a str>](how: String, functions: A) -> Ended;
        }
        trait[H: Host] Engine<H> {
            type Node = Self;
            fn node(&self, guest: usize) -> Result<Self::Node, Abort>;
        } provided {}
        trait Host {
            fn now(&mut self) -> u64;
            fn random(&mut self) -> u64;
            fn send(&mut self, to: u32, datagram: &[u8]) -> Result<(), Stop>;
            fn wake_at(&mut self, at: u64) -> Result<(), Stop>;
            fn disk_len(&mut self, file: u32) -> Result<u64, Stop>;
            fn disk_read(&mut self, file: u32, offset: u64, into: &mut [u8]) -> Result<i32, Stop>;
            fn disk_write(&mut self, file: u32, offset: u64, bytes: &[u8]) -> Result<i32, Stop>;
            fn disk_truncate(&mut self, file: u32, len: u64) -> Result<i32, Stop>;
            fn disk_sync(&mut self, ticket: u64) -> Result<(), Stop>;
            fn reply(&mut self, client: u32, operation: u64, body: &[u8]) -> Result<(), Stop>;
            fn note(&mut self, kind: u32, body: &[u8]) -> Result<(), Stop>;
            fn chance(&mut self, site: u32) -> bool;
            fn halt(&mut self, code: u32, reason: &[u8]) -> Stop;
            fn log(&mut self, level: u32, line: &[u8]) -> Result<(), Stop>;
        } provided {}
        trait[H: Host] Node<H> {
            type Image = Self;
            fn call(&mut self, host: Box<H>, call: Call<'_>) -> (Box<H>, Result<Ended, Abort>);
            fn reset(&mut self);
            fn save(&mut self) -> Self::Image;
            fn restore(&mut self, image: &Self::Image);
            fn inspect(&mut self) -> Option<String>;
            fn describe(&mut self, datagram: &[u8]) -> Option<String>;
        } provided {
            fn fingerprint(&mut self) -> Option<u64>;
            fn copy(&mut self, other: &mut Self);
        }
        enum Stop { Down, Forbidden(String) }
        impl Stop: Data {}
    }

    mod raftbox::sim::engine::native {
        struct[G] Native<G> { .. }
        impl[G] Native<G>: Default {
            const fn new() -> Native<G>;
        }
        impl[G: Guest + Clone, H: Host] Native<G>: Engine<H, Node = NativeNode<G>> {}
        struct[G] NativeNode<G> { .. }
        impl[G: Guest + Clone, H: Host] NativeNode<G>: engine::Node<H, Image = Option<G>> {}
    }

    mod raftbox::sim::engine::programs {
        fn address(node: NodeId) -> [u8; 4];
        struct Kind { program: _, settings: _ }
        impl Kind: Clone, Send, Sync {}
        struct ProgramNode { .. }
        impl ProgramNode: engine::Node<Turn, Image = ()> {}
        struct Programs { .. }
        impl Programs: Engine<Turn, Node = ProgramNode> {
            fn new(kinds: Vec<Kind>) -> Programs;
        }
    }

    mod raftbox::sim::engine::wasmtime {
        struct Compiled { .. }
        impl Compiled: Clone, Send, Sync {
            fn new(guests: Vec<gate::Admitted>, options: &Options) -> Result<Compiled, Abort>;
        }
        struct Image { .. }
        impl Image: Clone {}
        struct Options { cache: Option<PathBuf>, watchdog: Option<Duration> }
        impl Options: Clone, Debug, Default, Send, Sync {}
        struct[H: 'static] Wasmtime<H> { .. }
        impl[H: Host] Wasmtime<H>: Engine<H, Node = WasmtimeNode<H>> {
            fn new(compiled: &Compiled) -> Result<Wasmtime<H>, Abort>;
        }
        struct[H: Host] WasmtimeNode<H> { .. }
        impl[H: Host] WasmtimeNode<H>: engine::Node<H, Image = Image> {}
    }

    mod raftbox::sim::gate {
        const BROWSER_MODULE_BYTES_MAX: u64;
        const FINDINGS_MAX: usize;
        const MEMORY_BYTES_MAX, MODULE_BYTES_MAX, TABLE_ELEMENTS_MAX: u64;
        fn admit(bytes: &[u8], arena: Option<u64>) -> Result<Admitted, Refusal>;
        fn declaration(module: &[u8]) -> Declaration;
        fn fits_browser(admitted: &[u8]) -> Result<(), Refusal>;
        fn resize(admitted: &[u8], arena: u64) -> Vec<u8>;
        struct Admitted {
            bytes: Vec<u8>, memory_bytes: u64, globals: Vec<Global>, has_inspect: bool, has_describe: bool,
            has_initialize: bool, imports: Vec<&'static str>, functions: u32, code_bytes: u64, changes: Vec<String>,
            declaration: Declaration
        }
        impl Admitted: Data, Display {
            fn metered(self) -> Admitted;
        }
        struct Finding { place: String, what: String, remedy: String }
        impl Finding: Clone, Eq, std::error::Error, Send, Sync {}
        struct Global { name: String, kind: Type }
        impl Global: Data {}
        struct Refusal { findings: Vec<Finding>, total: u64 }
        impl Refusal: Clone, Eq, std::error::Error, Send, Sync {}
    }

    mod raftbox::sim::gate::budget {
        const LOOPS: &str;
        const LOOPS_MAX: i64;
        const STACK: &str;
        const STACK_MAX: i32;
        const TEXT_LOOPS_MAX: i64;
        fn exceeded(left: &[i64]) -> Option<String>;
    }

    mod raftbox::sim::gate::portable {
        struct Admitted {
            sha256: String, globals: Vec<String>, has_inspect: bool, has_describe: bool, declaration: Declaration,
            bytes: Vec<u8>
        }
        impl Admitted: Data, Serialize, DeserializeOwned {
            fn of(guest: &[u8], admitted: gate::Admitted) -> Admitted;
            fn write(&self) -> Vec<u8>;
            fn read(bytes: &[u8]) -> Option<Admitted>;
        }
    }

    mod raftbox::sim::scheduler {
        type Agenda = Scheduler;
        enum Action { Apply(event::Cause), Order(Injection) }
        impl Action: Data {}
        struct Scheduler { .. }
        impl Scheduler: Clone, Debug, Send, Sync {
            fn has_audited(&self) -> bool;
            fn set_settled(&mut self, settled: bool);
            fn observe(&mut self, observed: &Observed<'_>);
            fn new(plan: &Plan) -> Scheduler;
            fn of_0_1_0(plan: &Plan) -> Scheduler;
            fn of_0_1_1(plan: &Plan) -> Scheduler;
            fn of_0_1_2(plan: &Plan) -> Scheduler;
            fn pop(&mut self, events: u64) -> Option<(Micros, Action)>;
            fn remarks(&self) -> &[Remark];
            fn expectations(&self) -> &[Expectation];
            fn awaited_quantities(&self) -> Vec<Quantity>;
            fn facts(&self) -> Option<&Facts>;
        }
    }

    mod raftbox::sim::scheduler::disk {
        struct Unsynced { .. }
        impl Unsynced: Clone, Debug, Default, Send, Sync {
            fn observe(&mut self, effect: &Effect<'_>);
            fn synced(&mut self, failed: bool);
            fn answered(&mut self);
            fn boots(&mut self);
            fn provable(&self) -> Vec<(u32, u64)>;
            fn chosen(&mut self, survive: Survive) -> Vec<Survivor>;
            fn survivors(&mut self, seed: u64, node: NodeId, boot: u32, survive: Ratio) -> Vec<Survivor>;
        }
    }

    mod raftbox::sim::scheduler::fault_schedule {
        fn count(plan: &Plan) -> BTreeMap<&'static str, u64>;
        fn draw(scenario: &Scenario, seed: u64) -> Vec<Step>;
    }

    mod raftbox::sim::scheduler::healed_majority {
        fn core(plan: &Plan) -> Vec<NodeId>;
        fn damaged(scenario: &Scenario, seed: u64) -> Vec<NodeId>;
        fn fate(seed: u64, node: NodeId) -> Fate;
        fn members_change(plan: &Plan) -> bool;
        enum Fate { Left, Down, Paused, Deaf, Mute, Isolated }
        impl Fate: Data, Copy {}
    }

    mod raftbox::sim::scheduler::network {
        struct Network { .. }
        impl Network: Clone, Debug, Send, Sync {
            fn new(seed: u64, policy: &scenario::Network, nodes: NodeId, clients: ClientId) -> Network;
            fn is_up(&mut self, from: Endpoint, to: Endpoint) -> bool;
            fn sent(&mut self, from: Endpoint, to: Endpoint) -> u64;
            fn set(&mut self, from: Endpoint, to: Endpoint, up: bool);
            fn delivers_until(&mut self, from: Endpoint, to: Endpoint, at: Micros);
            fn cuts(&self) -> Vec<(Endpoint, Endpoint)>;
            fn endpoints(&self) -> impl Iterator<Item = Endpoint> + use<>;
            fn calm[A: Fn(Endpoint, Endpoint) -> bool](&mut self, calm: A);
            fn send(&mut self, at: Micros, message: MessageName, bytes: u32, queue: &mut Queue) -> Option<Alteration>;
        }
    }

    mod raftbox::sim::scheduler::queue {
        struct Due { at: Micros, item: Item, .. }
        impl Due: Data, Copy, Ord {
            fn moved(self, at: Micros) -> Due;
        }
        enum Item {
            Boot(NodeId), Deliver(MessageName, u32, bool), Lose(MessageName, bool), Synced(NodeId, u32, u64),
            Wake(NodeId, u32, u64), Ask(ClientId, u64), Retry(ClientId, u64, u64), Timeout(ClientId, u64, u64),
            Step(u32, u64), Heal, End, Release(MessageName, u32)
        }
        impl Item: Data, Copy, Ord {
            fn message(&self) -> Option<MessageName>;
        }
        struct Queue { .. }
        impl Queue: Clone, Debug, Send, Sync {
            fn new(seed: u64) -> Queue;
            fn due(&self, at: Micros, item: Item) -> Due;
            fn push(&mut self, at: Micros, item: Item);
            fn defer(&mut self, at: Micros, due: Due);
            fn first(&self) -> Option<&Due>;
            fn pop(&mut self) -> Option<Due>;
            fn iter(&self) -> impl Iterator<Item = &Due>;
        }
    }

    mod raftbox::sim::scheduler::script {
        enum Origin { Scenario, Chance, Intervention }
        impl Origin: Data, Copy, Ord, Serialize {
            fn word(self) -> &'static str;
        }
        struct Remark { origin: Origin, number: u32, step: Step, why: String }
        impl Remark: Data, Serialize, Display {
            fn is_ignored(&self) -> bool;
        }
    }

    mod raftbox::sim::scheduler::workload {
        struct Workload { .. }
        impl Workload: Clone, Debug, Send, Sync {
            fn new(seed: u64, spec: &Clients, nodes: NodeId) -> Workload;
            fn counts_as_0_1_0(&mut self);
            fn start(&self, queue: &mut Queue);
            fn leader(&self) -> Option<NodeId>;
            fn stop(&mut self);
            fn is_idle(&self) -> bool;
            fn want(&mut self, id: ClientId, step: u32, ask: Ask, to: Option<NodeId>);
            fn ask_now(&mut self, id: ClientId) -> Option<event::Cause>;
            fn step_of(&self, id: ClientId) -> Option<u32>;
            fn unasked(&self) -> Vec<u32>;
            fn audit(&mut self, at: Micros, queue: &mut Queue);
            fn is_audited(&self) -> bool;
            fn audited(&self) -> u32;
            fn ask(&mut self, id: ClientId, operation: u64) -> Option<event::Cause>;
            fn retry(&mut self, id: ClientId, operation: u64, attempt: u64) -> Option<event::Cause>;
            fn timeout(&mut self, at: Micros, id: ClientId, queue: &mut Queue) -> Option<event::Cause>;
            fn observe_request(&mut self, at: Micros, id: ClientId, operation: u64, attempt: u64, queue: &mut Queue);
            fn observe_timeout(&mut self, at: Micros, id: ClientId, last: bool, queue: &mut Queue);
            fn observe_reply(&mut self, at: Micros, id: ClientId, packed: u64, body: &[u8], queue: &mut Queue);
        }
    }

    mod raftbox::sim::simulation {
        type[I] Moment<I> = SavedState<I>;
        fn replay[E: Engine<Turn>, A: FnMut(&Observed<'_>)](
            engine: Rc<E>, header: &Header, causes: &[(Micros, event::Cause)], keep: Keep, see: A
        ) -> Result<(Record, u64), Abort>;
        fn replay_with_identity[E: Engine<Turn>, A: FnMut(&Observed<'_>)](
            engine: Rc<E>, run: (&Header, &[u8]), causes: &[(Micros, event::Cause)], keep: Keep, see: A
        ) -> Result<(Record, u64), Abort>;
        fn replay_with_log[E: Engine<Turn>, A: FnMut(&Observed<'_>, &[LogLine])](
            engine: Rc<E>, header_identity: (&Header, &[u8]), causes: &[(Micros, event::Cause)], keep: Keep, see: A
        ) -> Result<(Record, u64), Abort>;
        fn world_after[E: Engine<Turn>](
            engine: Rc<E>, header: &Header, causes: &[(Micros, event::Cause)], steps: usize
        ) -> Result<World<E>, Abort>;
        struct Record { trace: Trace, checkers: Checkers, log: Vec<(u64, LogLine)>, .. }
        impl Record: Clone, Send, Sync {
            fn new(header: &Header, keep: Keep) -> Record;
            fn trap(&self) -> Option<&str>;
            fn verdicts(&self) -> Vec<(&'static str, check::Verdict)>;
        }
        struct[I] SavedState<I> { .. }
        impl[I: Clone] SavedState<I>: Clone {}
        struct[E: Engine<Turn>] Simulation<E> { .. }
        impl[E: Engine<Turn>] Simulation<E> {
            fn new(engine: Rc<E>, header: &Header, keep: Keep) -> Result<Simulation<E>, Abort>;
            fn with_identity(
                engine: Rc<E>, header: &Header, identity: &[u8], keep: Keep
            ) -> Result<Simulation<E>, Abort>;
            fn step[A: FnMut(&Observed<'_>)](&mut self, see: A) -> Result<bool, Abort>;
            fn step_with_log[A: FnMut(&Observed<'_>, &[LogLine])](&mut self, see: A) -> Result<bool, Abort>;
            fn run(&mut self) -> Result<(), Abort>;
            fn record(&self) -> &Record;
            fn remarks(&self) -> &[Remark];
            fn faults_began(&self) -> Option<Micros>;
            fn facts(&self) -> Option<&Facts>;
            fn expectations(&self) -> Vec<Expectation>;
            fn world(&mut self) -> &mut World<E>;
            fn save(&mut self) -> SavedState<<E::Node as engine::Node<Turn>>::Image>;
            fn restore(&mut self, moment: &SavedState<<E::Node as engine::Node<Turn>>::Image>);
        }
    }

    mod raftbox::sim::world {
        type Boots = Vec<(u32, Vec<u8>)>;
        type Setup = raftbox::scenario::setup::Setup;
        struct[I] Image<I> { .. }
        impl[I: Clone] Image<I>: Clone {}
        enum State { Down, Up, Paused }
        impl State: Data, Copy {}
        struct[E: Engine<Turn>] World<E> { .. }
        impl[E: Engine<Turn>] World<E> {
            fn new(engine: Rc<E>, setup: Rc<Setup>, injector: Injector) -> Result<World<E>, Abort>;
            fn apply(&mut self, at: Micros, cause: &event::Cause) -> Result<&Encoder, Abort>;
            fn step(&self) -> &Encoder;
            fn was_moot(&self) -> bool;
            fn log(&self) -> &[LogLine];
            fn injector(&mut self) -> &mut Injector;
            fn decider(&mut self) -> &mut Injector;
            fn turns(&self) -> u64;
            fn mail(&self) -> &InFlight;
            fn state(&self, node: NodeId) -> State;
            fn disk(&self, node: NodeId) -> Option<&raftbox::sim::world::disk::Disk>;
            fn inspect(&mut self, node: NodeId) -> Option<String>;
            fn fingerprints(&mut self) -> Vec<Option<u64>>;
            fn save(&mut self) -> Image<<E::Node as engine::Node<Turn>>::Image>;
            fn restore(&mut self, image: &Image<<E::Node as engine::Node<Turn>>::Image>);
            fn fork(&mut self) -> Result<World<E>, Abort>;
        }
    }

    mod raftbox::sim::world::disk {
        fn sectors_of(offset: u64, len: u64) -> u32;
        struct Disk { .. }
        impl Disk: Clone, Debug, Default, Send, Sync {
            fn unsynced(&self) -> (usize, u64);
            fn fate(&self) -> unsynced::Fate;
            fn rot(&mut self, file: u32, offset: u64, xor: u8) -> bool;
            fn wipe(&mut self);
            fn copy(&self) -> Disk;
            fn replace(&mut self, copy: Disk);
            fn set_lies(&mut self, lies: bool);
            fn len(&mut self, file: u32) -> u64;
            fn provide(&mut self, file: u32, bytes: &[u8]);
            fn read(&mut self, file: u32, offset: u64, into: &mut [u8]) -> u32;
            fn write(&mut self, file: u32, offset: u64, bytes: &[u8]);
            fn truncate(&mut self, file: u32, len: u64);
            fn sync(&mut self, ticket: u64) -> u64;
            fn sync_file(&mut self, file: u32) -> u64;
            fn synced(&mut self, number: u64, ok: bool) -> Option<u64>;
            fn recover(&mut self, survivors: &[Survivor]);
        }
    }

    mod raftbox::sim::world::in_flight {
        type Letter = Message;
        type Mail = InFlight;
        struct InFlight { .. }
        impl InFlight: Debug, Default, Clone, Send, Sync {
            fn post(&mut self, from: Endpoint, to: Endpoint, operation: u64, bytes: &[u8]) -> MessageName;
            fn take(&mut self, name: MessageName, keep: bool) -> Option<Message>;
            fn recycle(&mut self, message: Message);
            fn count(&self) -> usize;
        }
        struct Message { operation: u64, bytes: Arc<Vec<u8>> }
        impl Message: Clone, Debug, Send, Sync {
            fn alter(&mut self, alterations: &[Alteration]);
        }
    }

    mod raftbox::sim::world::injector {
        type Decider = Injector;
        type Moment = raftbox::event::crash_point::CrashPoint;
        type Order = Injection;
        type Site = (NodeId, u32, u64, u32);
        enum Injection {
            Crash(NodeId, Moment), NoCrash(NodeId), Mend(NodeId), FailWrite(NodeId), Misdirect(NodeId, u64),
            Full(NodeId, bool), Sites(Sites)
        }
        impl Injection: Data, Copy {}
        struct Injector { .. }
        impl Injector: Clone, Debug, Default, Send, Sync {
            fn recorded[A: IntoIterator<Item = (Site, Decision)>](decisions: A) -> Injector;
            fn order(&mut self, order: Injection);
            fn is_idle(&self) -> bool;
            fn crashes(&mut self, site: Site, effect: &Effect<'_>) -> bool;
            fn chance(&mut self, at: Site, name: u32) -> bool;
            fn operation(&mut self, site: Site, begins: Option<u64>) -> Option<Decision>;
        }
        struct Sites { seed: u64, active: Ratio, fires: Ratio }
        impl Sites: Data, Copy {}
    }

    mod raftbox::sim::world::turn {
        const EVENTS_MAX: u32;
        type Body = NodeContext;
        struct LogLine { node: NodeId, level: u32, line: String }
        impl LogLine: Data {}
        struct NodeContext {
            node: NodeId, boot: u32, calls: u64, disk: raftbox::sim::world::disk::Disk,
            backup: Option<raftbox::sim::world::disk::Disk>, stream: Draw, alarms: u64, alarm_set: bool, steady: Clock,
            has_exited: bool, ..
        }
        impl NodeContext: Clone, Debug, Send, Sync {
            fn new(seed: u64, node: NodeId) -> NodeContext;
            fn start(&mut self, seed: u64);
        }
        struct Turn { step: Encoder, mail: InFlight, decider: Injector, log: Vec<LogLine>, .. }
        impl Turn: Debug, Host, Send, Sync {
            fn new(injector: Injector) -> Turn;
            fn begin(&mut self, context: Box<NodeContext>, now: u64);
            fn end(&mut self) -> Box<NodeContext>;
        }
    }
}
