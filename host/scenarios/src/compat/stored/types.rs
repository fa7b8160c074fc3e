//! The *stored* types: scenarios and plans as earlier releases exported them, and as run files contain them.
//!
//! Do not change their fields, or the order of these: users' code and the hashes of saved runs depend on both. Each has
//! an *open* counterpart with the same name, such as [`crate::Scenario`], which can grow and describes the keys.

#![allow(missing_docs, reason = "the open types describe the keys, and the manual is generated from them")]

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
    /// The version of the ABI between guest and host.
    pub abi: u32,
    /// The SHA-256 of each guest, in hex, in the order of [`Scenario::guests`].
    pub guests: Vec<String>,
    /// The plan.
    pub plan: Plan,
}

/// The description of a run. Its fields are the keys that the [guide](crate::GUIDE) describes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Scenario {
    pub name: String,
    pub about: String,
    pub profile: String,
    pub nodes: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voters: Option<u32>,
    /// The key `for`.
    #[serde(rename = "for")]
    pub duration: Span,
    pub settle: Span,
    pub arena: Size,
    /// The table `[node]`. One more entry can hold the [added keys](Self::added).
    pub node: BTreeMap<String, Setting>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub draw: BTreeMap<String, Vec<Setting>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub guest: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub version: Vec<Version>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub program: Option<Program>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<Program>,
    pub network: Network,
    pub disk: Disk,
    pub clock: Clocks,
    pub clients: Clients,
    pub faults: Faults,
    pub step: Vec<Step>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expect: Option<Expect>,
    /// A scenario that was read is one variant of its file, and has no variants itself.
    #[serde(skip_serializing, deserialize_with = "variant::passed_over")]
    pub variant: (),
}

/// The table `[disk]` of the [guide](crate::GUIDE).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Disk {
    pub sync: Spans,
    pub survive: Ratio,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub node: Vec<NodeDisk>,
}

/// The table `[clock]` of the [guide](crate::GUIDE).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Clocks {
    pub ahead: Spans,
    pub drift: u32,
}

/// A table such as `[program]` or `[client]`. `docs/reference/cluster-file.md` in the repository describes its keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Program {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub go: Option<PathBuf>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub go_test: Option<PathBuf>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wasm: Option<PathBuf>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rust: Option<PathBuf>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub flags: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub args: Vec<String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub log: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u32>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub servers: Vec<Name>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub write: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cas: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workers: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other: Vec<Self>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<Name>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub boot: Option<u32>,
}

/// Makes the table of kinds.
macro_rules! faults {
    ($($kind:ident: $type:ty,)*) => {
        /// The table `[faults]` of the [guide](crate::GUIDE).
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(default, deny_unknown_fields)]
        pub struct Faults {
            pub from: Span,
            pub until: Span,
            #[serde(skip_serializing_if = "Option::is_none")]
            pub once: Option<Fact>,
            #[serde(skip_serializing_if = "Not::not")]
            pub swarm: bool,
            #[serde(skip_serializing_if = "Not::not")]
            pub core: bool,
            #[serde(skip_serializing_if = "Option::is_none")]
            pub budget: Option<u32>,
            #[serde(skip_serializing_if = "Vec::is_empty")]
            pub without: Vec<String>,
            $(#[serde(skip_serializing_if = "Option::is_none")] pub $kind: Option<$type>,)*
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
    crash: Crashes,
    pause: Recurring,
    partition: Partitions,
    one_way: Recurring,
    clock: ClockFaults,
    deaf: Recurring,
    mute: Recurring,
    flap: Flaps,
    jam: Recurring,
    clog: Slows,
    swizzle: Slows,
    slow: Slows,
    stall: Recurring,
    sync_fails: Recurring,
    write_fails: Recurring,
    full: Recurring,
    rot: Rare,
    misdirect: Rare,
    lie: Recurring,
    wipe: Recurring,
    swap: Recurring,
    sites: Sites,
    transfer: Rare,
    members: Rare,
    replace: Recurring,
    compact: Compactions,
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
