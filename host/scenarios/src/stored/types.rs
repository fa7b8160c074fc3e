//! The released types. Do not change their fields, or the order of these.

use crate::expectation::Expect;
use crate::fact::Fact;
use crate::faults::{Bursts, ClockFaults, Compactions, Crashes, Flaps, Partitions, Rare, Recurring, Sites, Slows};
use crate::step::{Ask, CrashPoint, Damage, Jump, Later, Mail, Name, Survive, Syncs, Target, When};
use crate::{Clients, Network, NodeDisk, Setting, Version, variant};
use raftbox_event::units::{Ratio, Size, Span, Spans};
use raftbox_event::{Alteration, ClientId, MessageName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Not;
use std::path::PathBuf;

/// The inputs of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    /// The scenario, with all defaults filled in.
    pub scenario: Scenario,
    /// The seed of all random choices.
    pub seed: u64,
    /// Manual steps, in addition to those of the scenario.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub interventions: Vec<Step>,
}

/// A plan, with the guests that run it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Header {
    /// The version of the boundary.
    pub abi: u32,
    /// The SHA-256 of each guest, in hex, in the order of [`Scenario::guests`].
    pub guests: Vec<String>,
    /// The plan.
    pub plan: Plan,
}

/// The description of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Scenario {
    /// Its name, as the command uses it.
    pub name: String,
    /// A description in one or two sentences.
    pub about: String,
    /// The profile with the defaults.
    pub profile: String,
    /// The number of nodes, S1 to S9 at most.
    pub nodes: u32,
    /// The number of voters at first, from S1 on; by default all nodes. The others are spares until a step makes them
    /// members.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voters: Option<u32>,
    /// How long clients send requests and faults may happen. After that, all faults are healed, and the auditor reads
    /// every key.
    #[serde(rename = "for")]
    pub duration: Span,
    /// The time limit, after that, for the cluster to recover and to answer the last reads.
    pub settle: Span,
    /// The memory of a guest.
    pub arena: Size,
    /// The settings of all nodes, by their names in the guest. One more entry can hold the [added keys](Self::added).
    pub node: BTreeMap<String, Setting>,
    /// Settings that differ between seeds. Each seed draws one of the values of each setting, unless `node` sets it or there
    /// are none.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub draw: BTreeMap<String, Vec<Setting>>,
    /// The name of the guest that nodes run, if it is not the usual one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub guest: Option<String>,
    /// Additional settings of some nodes, from some boot on.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub version: Vec<Version>,
    /// The program that the nodes run, if they are no Raft guests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub program: Option<Program>,
    /// The program that uses these nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<Program>,
    /// The network.
    pub network: Network,
    /// The disks.
    pub disk: Disk,
    /// The clocks.
    pub clock: Clocks,
    /// The clients.
    pub clients: Clients,
    /// Random faults, determined by the seed.
    pub faults: Faults,
    /// Scripted steps.
    pub step: Vec<Step>,
    /// The expected result.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expect: Option<Expect>,
    /// The variants in a file, each a table of differences. A scenario that was read is one of them, and has no
    /// variants itself.
    #[serde(skip_serializing, deserialize_with = "variant::passed_over")]
    pub variant: (),
}

/// The behaviour of the disks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Disk {
    /// The time of a sync.
    pub sync: Spans,
    /// The share of sectors of unsynced writes that survive a crash, drawn for each sector. In half of the crashes with
    /// a share above 0, the first part of the writes survives instead, as on a disk that writes in order.
    pub survive: Ratio,
    /// Nodes with a different disk.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub node: Vec<NodeDisk>,
}

/// The clocks at the start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Clocks {
    /// How far each clock is ahead of virtual time.
    pub ahead: Spans,
    /// The largest drift of each clock in either direction, in parts per million.
    pub drift: u32,
}

/// A program, with its arguments and environment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Program {
    /// The folder of a Go package with a program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub go: Option<PathBuf>,
    /// The folder of a Go package whose tests are the program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub go_test: Option<PathBuf>,
    /// A module for `wasm32-wasip1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wasm: Option<PathBuf>,
    /// The folder of a Rust package with a program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rust: Option<PathBuf>,
    /// Flags of `go build` or `cargo build`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub flags: Vec<String>,
    /// The arguments. `{node}` becomes the number of the node.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub args: Vec<String>,
    /// Variables of the environment. `{node}` becomes the number of the node.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    /// Files and folders that it finds, each with its source. `{node}` in a source becomes the number of the node.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
    /// [Rules](raftbox_observe::logs) for the lines in which a Raft server reports its state.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub log: BTreeMap<String, String>,
    /// The kinds of random faults that its machines do not have.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<String>,
    /// The number of clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// The protocol of the built-in client, if that is the program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<String>,
    /// The port that the built-in client connects to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u32>,
    /// The servers that it uses.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub servers: Vec<Name>,
    /// Its request to read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read: Option<String>,
    /// Its request to write.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub write: Option<String>,
    /// Its request to compare and set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cas: Option<String>,
    /// The number of its operations at a time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workers: Option<u32>,
    /// The number of its keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<u32>,
    /// The time that it waits for a reply.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    /// Programs that some nodes run instead.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other: Vec<Self>,
    /// The nodes of such another program.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<Name>,
    /// The boot from which they run it, from 1. So a node can be upgraded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub boot: Option<u32>,
}

/// Makes the table of kinds.
macro_rules! faults {
    ($($(#[$about:meta])* $kind:ident: $type:ty,)*) => {
        /// Random faults. Each kind happens once in `every` on average, and lasts for a random time.
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(default, deny_unknown_fields)]
        pub struct Faults {
            /// The start of the fault window.
            pub from: Span,
            /// The end of the fault window; 0 for the whole of `for`.
            pub until: Span,
            /// The fact for which the faults wait. `from` and `until` count from the time at which it is first true.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub once: Option<Fact>,
            /// Whether each seed has its own mix: it leaves out some kinds, and changes the frequency of the others.
            #[serde(skip_serializing_if = "Not::not")]
            pub swarm: bool,
            /// Whether only a majority is healed after the fault window, and the other nodes keep their faults.
            #[serde(skip_serializing_if = "Not::not")]
            pub core: bool,
            /// The most nodes with permanent damage. By default, a majority stays undamaged.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub budget: Option<u32>,
            /// The kinds that are switched off. They stay in the scenario, so that a seed mixes the other kinds as before.
            #[serde(skip_serializing_if = "Vec::is_empty")]
            pub without: Vec<String>,
            $($(#[$about])* #[serde(skip_serializing_if = "Option::is_none")] pub $kind: Option<$type>,)*
        }

        impl Faults {
            /// The names of all kinds.
            pub const KINDS: &[&str] = &[$(stringify!($kind)),*];

            /// Whether the scenario has a kind, which `without` can switch off.
            #[must_use]
            pub fn has(&self, kind: &str) -> bool {
                false $(|| kind == stringify!($kind) && self.$kind.is_some())*
            }
        }
    };
}

faults! {
    /// A node crashes, and restarts.
    crash: Crashes,
    /// A node pauses, and resumes.
    pause: Recurring,
    /// The network is split, and heals.
    partition: Partitions,
    /// One direction between two nodes is cut, and heals.
    one_way: Recurring,
    /// A clock jumps, and drifts.
    clock: ClockFaults,
    /// A node receives no messages.
    deaf: Recurring,
    /// No messages from a node arrive.
    mute: Recurring,
    /// A link is cut and heals again and again.
    flap: Flaps,
    /// Messages between two groups wait.
    jam: Recurring,
    /// Messages between two nodes take longer.
    clog: Slows,
    /// Nodes are clogged one after the other, and freed in another order.
    swizzle: Slows,
    /// All messages from and to a node take longer.
    slow: Slows,
    /// A disk does not answer.
    stall: Recurring,
    /// A disk fails a sync.
    sync_fails: Recurring,
    /// A disk fails a write.
    write_fails: Recurring,
    /// A disk is full.
    full: Recurring,
    /// A durable byte changes.
    rot: Rare,
    /// A write goes to a wrong place.
    misdirect: Rare,
    /// A disk reports successful syncs, but keeps nothing.
    lie: Recurring,
    /// A node crashes, and its disk is wiped.
    wipe: Recurring,
    /// Two nodes crash, and get each other's disks.
    swap: Recurring,
    /// Fault points of the guest fire.
    sites: Sites,
    /// A client requests another leader.
    transfer: Rare,
    /// A client requests other members.
    members: Rare,
    /// A member is removed, and comes back with a new disk.
    replace: Recurring,
    /// A client requests a snapshot.
    compact: Compactions,
    /// Faults of other kinds happen within a short time.
    burst: Bursts,
}

/// An action at a given time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// The time.
    pub when: When,
    /// The action.
    pub act: Act,
}

/// The action of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Act {
    /// A node crashes, now or within a turn.
    Crash(Target, Option<CrashPoint>),
    /// A node restarts. The surviving writes are random, unless given.
    Restart(Target, Option<Survive>),
    /// A node pauses: it takes no turns.
    Pause(Target),
    /// A node resumes.
    Resume(Target),
    /// Links are cut in this direction.
    Cut(Vec<Name>, Vec<Name>),
    /// Links heal in this direction; all links, if both lists are empty.
    Heal(Vec<Name>, Vec<Name>),
    /// The network splits into these groups.
    Partition(Vec<Vec<Name>>),
    /// A node and this number of others after it are cut off from the rest.
    Isolate(Target, u32),
    /// A clock is set: it jumps, and has this drift in parts per million.
    Clock(Target, Jump, i32),
    /// A node's clock jumps to its alarm.
    Timeout(Target),
    /// A message, or all messages on links in this direction, wait.
    Hold(Mail),
    /// Waiting messages on links in this direction arrive, in order; all waiting messages, if both lists are empty.
    Release(Vec<Name>, Vec<Name>),
    /// A message arrives now.
    Deliver(MessageName),
    /// A message is lost.
    Drop(MessageName),
    /// A message, or all messages on links in this direction, arrive later.
    Delay(Mail, Later),
    /// Another copy of a message arrives, now or later.
    Duplicate(MessageName, Later),
    /// A byte of a message changes, in all copies that arrive from now on.
    Alter(MessageName, Alteration),
    /// A sync, or every sync of a node, stalls.
    Stall(Syncs),
    /// A sync completes now, or a node's disk completes syncs again, the stalled ones first.
    Complete(Syncs),
    /// A sync, or the next sync of a node, fails.
    Fail(Syncs),
    /// A client sends a request, after its current one; to this node, or to one of its choice.
    Request(ClientId, Ask, Option<Target>),
    /// A node campaigns now, and no other node does.
    Elect(Target),
    /// Nodes campaign at the same time and split the votes, so that none wins.
    SplitVote(Vec<Target>),
    /// A node's disk has a fault.
    Disk(Target, Damage),
    /// This fact is expected now, unless the step carries an [added action](Self::added).
    Expect(Fact),
    /// A program gets SIGTERM.
    Terminate(Target),
}
