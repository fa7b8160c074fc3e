//! The table `[faults]` of a scenario: the kinds of random faults, how often they happen, and how long they last.
//!
//! ```toml
//! [faults]
//! crash = { every = "2s", lasts = "500ms" }
//! ```
//!
//! This file only describes and checks the faults. [`crate::swarm`] varies them for each seed, and the scheduler of
//! `raftbox-sim` draws their times and their victims. They happen in the *fault window*, the first part of a run. The
//! nodes are either *guests*, Raft nodes written for raftbox, or *programs*, ordinary servers.
//!
//! The call of `faults!` below has one row for each kind. It defines both the field of [`Faults`] and the variant of
//! [`FaultKind`]. Other code asks for the kinds with a [`FaultTrait`], and keeps no list of its own. The manual is
//! generated from the comments of the rows and fields.
//!
//! A *tap* is a hook in the Raft library of a program, and a *lever* is a command to that hook, such as "take a
//! snapshot". The *operator* is a simulated administrator who changes the members. A *move* is a prepared sequence of
//! faults. A *large step* stands for a whole exchange, such as an election, and a *walk* is a run of random ones.
//!
//! # Faults that could break a correct Raft
//!
//! Raft does not promise to survive `misdirect`, `lie`, `wipe` and `swap`, so the profile `chaos` has none of them.
//! `rot` damages a node permanently, since the node stops itself. So `rot` and these four hit at most `budget` nodes,
//! always the same ones. If the members may change, they hit no node, since the majority is not known in advance.
//!
//! `replace` always removes the same member. Two replaced nodes could elect a third one that does not know of their
//! removal, since an empty disk does not remember a vote.
//!
//! If Raft need not survive a kind, [`raftbox_check::assumptions`] names it too.

use super::Pace;
use super::condition::Condition;
use super::flood::FLOOD_MAX;
use super::long_fault::{self, Period};
use super::mistake::{Checked, describe_unknown, wrong_key};
use super::moves::{MOVES, Move};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::units::{Ratio, Size, Span, Spans};
use raftbox_event::{FileCall, Lever};
use serde::{Deserialize, Serialize};
use std::ops::Not;

/// The largest drift of a clock, in parts per million.
pub(super) const DRIFT_MAX: u32 = 900_000;

/// The shortest `every` of a fault, and the shortest `period` of a flapping link: 1 ms.
const INTERVAL_MIN: Span = Span(1_000);

/// The largest number in `density` and in the keys for the built-in client.
pub(crate) const FACTOR_MAX: u32 = 100;

/// A trait that several kinds of faults share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultTrait {
    /// It hits machines, so a program can exempt its machines with its key `without`. A kind that hits several machines
    /// at once must ask `Scenario::spares` for each. For any other kind, the scheduler checks the target of the fault's
    /// first step.
    Machine,
    /// It cuts links.
    Cut,
    /// It delays messages between nodes. No event shows that. In a run of one node, it counts as never happening.
    Delay,
    /// Its damage stays, so it hits only the nodes within `budget`.
    Lasting,
    /// It is a request to a Raft guest. Programs have such a kind only if their operator can send the request, or if a
    /// lever does the same.
    Request,
    /// In a cluster of programs, the tap of their Raft library performs it.
    Lever,
    /// Only programs have it. It draws its own random numbers, so it changes no other fault of a seed. A `burst` never
    /// includes it.
    ProgramsOnly,
    /// It consists of other kinds, such as `crash`, and leaves out those that are switched off.
    Mixed,
    /// A search over seeds reports it as untested if it never happens, also with the profile `chaos`. The other kinds
    /// of `chaos` need not fit each cluster.
    Required,
}

/// Defines [`Faults`] and [`FaultKind`] from one row for each kind:
///
/// ```text
/// pause: Recurring = Pause(2) [Machine],
/// │      │           │     │   └─ its `FaultTrait`s
/// │      │           │     └─ the number that selects its stream of random numbers
/// │      │           └─ its variant of `FaultKind`
/// │      └─ the type of its value
/// └─ its key in `[faults]`, and its field of `Faults`
/// ```
macro_rules! faults {
    ($($(#[$about:meta])* $key:ident: $type:ty = $kind:ident($draw:literal) [$($trait:ident),*],)*) => {
        /// Random faults. Each kind happens once in `every` on average, and lasts for a random time.
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(default, deny_unknown_fields)]
        #[cfg_attr(target_family = "wasm", serde(remote = "Self"))]
        pub struct Faults {
            /// The time at which random faults begin. It does not delay the keys of `[network]` or the `sites` of a
            /// guest, which apply in the whole fault window.
            pub from: Span,
            /// The time at which random faults end. Default: the end of `for`.
            pub until: Span,
            /// A condition for which the faults wait, such as `"a leader is known"`. `from` and `until` then count from
            /// the moment at which it becomes true. If that never happens, the run fails.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub once: Option<Condition>,
            /// How long your servers take to elect a leader, such as `"400ms"`. The profile `chaos` scales all its
            /// times by this value. Write `"400ms from 2s"` if the first leader needs 2 s, and `"3200ms for 43s"` to
            /// end the faults after 43 s. Only servers have this key. Default: measured.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub pace: Option<Pace>,
            /// Whether each seed gets its own mix of faults (swarm testing). Some bugs never show if every kind happens
            /// all the time. So a seed leaves out some kinds, and varies the rates of the others and of `[network]`.
            /// Half of the seeds also set `disk.survive` to 0 or 1.
            #[serde(skip_serializing_if = "Not::not")]
            pub swarm: bool,
            /// Factors for the rate of all faults, of which each seed draws one. With 3, faults come three times as
            /// often. A seed with a factor above 1 has two pauses without new faults, in which clients can succeed. A
            /// seed with moves keeps the factor 1. A list of several factors needs `swarm`. Default: `[1]`.
            #[serde(skip_serializing_if = "Vec::is_empty")]
            pub density: Vec<u32>,
            /// Factors for the pauses of the built-in client of servers, of which each seed draws one. With 4, the
            /// client waits four times as long between its operations, until the faults end. A seed with moves takes
            /// the largest factor. In a cluster with an operator, all other seeds take the smallest. Default: `[1]`.
            #[serde(skip_serializing_if = "Vec::is_empty")]
            pub client_slowdown: Vec<u32>,
            /// A further factor for those pauses, in all seeds. It also slows down the requests of `client.state` and
            /// the transactions of etcd. Default: `1`, or under `chaos` with a pace of 800 ms or more, the pace divided
            /// by 200 ms.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub client_stretch: Option<u32>,
            /// The number of operations that each worker of the built-in client sends at its full speed, just before a
            /// crash, a pause, a partition or a transfer, and after each election. Each seed draws one number of the
            /// list, and a seed with moves takes 0. Default: `[0]`, or under `chaos` with a pace of 800 ms or more,
            /// mostly 2 and sometimes 16.
            #[serde(skip_serializing_if = "Vec::is_empty")]
            pub client_rush: Vec<u32>,
            /// Whether the built-in client writes to each server that is cut off from a majority, twice in the 200 ms
            /// before links heal. The client must use registers. With `swarm`, at most five seeds in eleven do so.
            /// Default: `false`, or under `chaos`, `true`.
            #[serde(skip_serializing_if = "Not::not")]
            pub write_before_heal: bool,
            /// Numbers of extra writes, which the built-in client sends at full speed so that the servers take a
            /// snapshot. Seeds take the numbers in turn. With `swarm`, only those with a long crash or partition do so.
            /// Default: `[]`, or under `chaos` for servers that take no snapshot otherwise, `[2500, 11000, 2500]`.
            #[serde(skip_serializing_if = "Vec::is_empty")]
            pub flood: Vec<u32>,
            /// Whether the run is a *walk*: random large steps, which follow the steps of the file. Only guests can
            /// walk. A walk can have no kind of random fault except `sites`.
            #[serde(skip_serializing_if = "Not::not")]
            pub walk: bool,
            /// Whether a walk also elects a deposed leader again, and then delivers acknowledgements from its earlier
            /// term. That needs five voters. The profile `deep` sets it.
            #[serde(skip_serializing_if = "Not::not")]
            pub comebacks: bool,
            /// Whether `replace` erases the disk of a guest as soon as its removal is committed, without further
            /// precautions. `replace` then also happens in runs with the fault `members`. Even a correct Raft can
            /// violate properties with this key.
            #[serde(skip_serializing_if = "Not::not")]
            pub unsafe_replace: bool,
            /// Whether raftbox may heal only a majority of the guests after the fault window. That majority must then
            /// serve the clients alone. Servers ignore this key.
            #[serde(skip_serializing_if = "Not::not")]
            pub core: bool,
            /// The number of voters that `rot`, `misdirect`, `lie`, `wipe` and `swap` may damage. Default: the largest
            /// minority.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub budget: Option<u32>,
            /// The kinds that are switched off. Each seed keeps its mix of the other kinds.
            #[serde(skip_serializing_if = "Vec::is_empty")]
            pub without: Vec<String>,
            $($(#[$about])* #[serde(skip_serializing_if = "Option::is_none")] pub $key: Option<$type>,)*
        }

        /// A kind of random fault. Its number selects its random numbers, so another number would change saved runs.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[allow(missing_docs, reason = "`Faults` describes the kinds")]
        pub enum FaultKind {
            $($kind = $draw,)*
        }

        impl FaultKind {
            /// All kinds.
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            /// Returns its key in `[faults]`.
            #[must_use]
            pub const fn key(self) -> &'static str {
                match self {
                    $(Self::$kind => stringify!($key),)*
                }
            }

            /// Whether it has a trait.
            #[must_use]
            pub fn has_trait(self, wanted: FaultTrait) -> bool {
                let traits: &[FaultTrait] = match self {
                    $(Self::$kind => &[$(FaultTrait::$trait),*],)*
                };
                traits.contains(&wanted)
            }
        }

        impl Faults {
            /// The names of all kinds.
            pub const KINDS: &[&str] = &[$(stringify!($key)),*];

            /// Whether the scenario has a value for a kind, even if `without` switches the kind off.
            #[must_use]
            pub fn has(&self, kind: FaultKind) -> bool {
                match kind {
                    $(FaultKind::$kind => self.$key.is_some(),)*
                }
            }

            /// Returns the kinds that the scenario has, each with its `every`. `sites` has none, and is left out.
            pub fn intervals_mut(&mut self) -> Vec<(FaultKind, &mut Span)> {
                let mut intervals = Vec::new();
                $(
                    if let Some(interval) = self.$key.as_mut().and_then(FaultTable::interval_mut) {
                        intervals.push((FaultKind::$kind, interval));
                    }
                )*
                intervals
            }

            /// Removes the value of a kind.
            pub fn leave_out(&mut self, kind: FaultKind) {
                match kind {
                    $(FaultKind::$kind => self.$key = None,)*
                }
            }
        }
    };
}

// `swarm` draws for the rows in this order, so a new row belongs at the end, with the highest number plus one.
faults! {
    /// A node loses power, and restarts after `lasts`. It can lose its unsynced writes.
    crash: Crashes = Crash(1) [Machine, Required],
    /// A node stops running, and resumes after `lasts`. It loses nothing.
    pause: Recurring = Pause(2) [Machine],
    /// The nodes are split into groups that cannot reach each other.
    partition: Partitions = Partition(3) [Cut],
    /// One direction of one link is cut.
    one_way: Recurring = OneWay(4) [Cut],
    /// A node's clock jumps, and then runs too fast or too slowly. raftbox cannot check the leases of a guest across a
    /// jump, or with more drift than its `lease_drift`.
    clock: ClockFaults = Clock(5) [Machine],
    /// A node receives nothing from other nodes, but can still send.
    deaf: Recurring = Deaf(7) [Cut],
    /// The messages of a node reach no other node, but it still receives theirs.
    mute: Recurring = Mute(8) [Cut],
    /// A link is cut and heals, again and again.
    flap: Flaps = Flap(9) [Cut],
    /// Messages between two groups wait, and then arrive all at once.
    jam: Recurring = Jam(10) [Delay],
    /// Messages in one direction of one link take longer.
    clog: Slows = Clog(11) [Delay],
    /// Messages to several nodes take longer. The delays begin and end at a different time for each node.
    swizzle: Slows = Swizzle(12) [Delay],
    /// Messages to and from one node take longer.
    slow: Slows = Slow(13) [Delay],
    /// A node's disk completes no sync until the fault ends.
    stall: Recurring = Stall(14) [Machine],
    /// A node's next sync fails. If the node has stopped by the end of `lasts`, raftbox restarts it. A node that stops
    /// later can stay down until the fault window ends.
    sync_fails: Recurring = SyncFails(15) [Machine],
    /// A node's next write fails. If the node has stopped by the end of `lasts`, raftbox restarts it.
    write_fails: Recurring = WriteFails(16) [Machine],
    /// A node's disk is full. After `lasts` it has room again, and raftbox restarts the node if it has stopped.
    full: Recurring = Full(17) [Machine],
    /// One durable byte on a disk changes (bit rot). A node with checksums can detect the damage, and may stop
    /// permanently.
    rot: Rare = Rot(18) [Machine, Lasting],
    /// A write goes to another place in its file, and the disk reports success.
    misdirect: Rare = Misdirect(19) [Machine, Lasting, Required],
    /// A disk confirms syncs, but saves nothing. The node crashes at the end.
    lie: Recurring = Lie(20) [Machine, Lasting, Required],
    /// A node crashes, and restarts with an empty disk.
    wipe: Recurring = Wipe(21) [Machine, Lasting, Required],
    /// Two nodes crash, and restart with each other's disks. This needs a `budget` of at least 2. With exactly 2, half
    /// of the swaps are skipped.
    swap: Recurring = Swap(22) [Lasting, Required],
    /// Fault points fire. These are lines at which a node offers to take a rare path: the fault points of a guest, or
    /// the gofail failpoints of a Go server.
    sites: Sites = Sites(0) [],
    /// The leader is asked to transfer its leadership to another node. A guest gets the request from a client. A server
    /// needs a lever in its Raft library.
    transfer: Rare = Transfer(23) [Request, Lever],
    /// Nodes become voters or learners, or are removed. A guest gets the request from a client. Servers need an
    /// `[operator]`.
    members: Rare = Members(24) [Request],
    /// A member is removed, and joins again with an empty disk. Servers need an `[operator]`. Guests need three voters,
    /// and skip this fault in runs with `members`.
    replace: Recurring = Replace(25) [Request],
    /// A node is asked to take a snapshot. A guest gets the request from a client. A server needs a lever in its Raft
    /// library, and usually trims its log too.
    compact: Compactions = Compact(26) [Request, Lever],
    /// Two or three other kinds of the run happen at nearly the same time. A burst never has `sites`, `replace`, a
    /// fault that uses a lever, or a kind that only servers have.
    burst: Bursts = Burst(27) [],
    /// For programs: A server gets SIGKILL, and restarts after `lasts`. Unlike in a crash, its machine stays on. So its
    /// unsynced writes are not lost, and its connections are closed.
    kill: Recurring = Kill(28) [ProgramsOnly, Machine],
    /// For programs: A server gets SIGTERM, and restarts after `lasts`. If it still runs by then, it gets SIGKILL
    /// first.
    terminate: Recurring = Terminate(29) [ProgramsOnly, Machine, Required],
    /// For programs: A majority of the machines, or all of them, lose power at once.
    blackout: Recurring = Blackout(30) [ProgramsOnly, Machine, Mixed],
    /// For programs: The servers are split into two groups, and only one server still reaches both.
    bridge: Recurring = Bridge(31) [ProgramsOnly, Cut],
    /// For programs: The leader crashes, pauses or is cut off. To end this fault, raftbox restarts all crashed servers,
    /// resumes all paused ones, or heals all links.
    leader: Recurring = Leader(32) [ProgramsOnly, Machine, Mixed],
    /// For programs: A server crashes, pauses or is cut off right after it prints one of `lines`.
    after: AfterLines = After(33) [ProgramsOnly, Machine, Required, Mixed],
    /// For programs: One more server is upgraded. It gets SIGTERM, and restarts as its next version, with its old
    /// files.
    upgrade: Recurring = Upgrade(34) [ProgramsOnly, Required],
    /// For programs: A random server crashes as soon as it does something that no server has done in this run, such as
    /// the first rename of a file. `crash = false` switches this off too.
    rare: Recurring = Rare(35) [ProgramsOnly, Machine, Mixed],
    /// For programs: A server waits before it applies entries, or before it saves a snapshot. This needs a lever in its
    /// Raft library.
    lag: Recurring = Lag(36) [ProgramsOnly, Machine, Lever],
    /// For programs: raftbox runs a *move*, a built-in sequence of faults and requests that leads to one dangerous
    /// situation. Moves need a client, and servers that report their Raft state. With `swarm`, only some seeds have
    /// moves, and those seeds have hardly any other fault.
    moves: Moves = Moves(37) [ProgramsOnly, Mixed],
    /// For programs: One read of a file fails with `EIO`. Servers mostly read when they start, so this fault usually
    /// kills and restarts the server too. If the server has stopped by the end of `lasts`, raftbox restarts it.
    read_fails: Recurring = ReadFails(38) [ProgramsOnly, Machine],
    /// For programs: One `open` fails with "too many open files". Otherwise this fault is like `read_fails`.
    open_fails: Recurring = OpenFails(39) [ProgramsOnly, Machine],
    /// For programs: Once in a run, one server stalls, is cut off, pauses or crashes for a long time. That is mostly
    /// the leader, if raftbox sees one. With `swarm`, one seed in eleven has this fault, and no other kind.
    long: LongFault = Long(40) [ProgramsOnly, Machine, Mixed],
    /// For programs: Other servers cannot look up the name of one server. They get "no such host", or no answer. One
    /// server is killed and restarted too, so that some must connect again. With `swarm`, at most three seeds in eleven
    /// have this fault. Half of the long crashes and partitions include it.
    lookup_fails: Recurring = LookupFails(41) [ProgramsOnly, Machine, Mixed],
}

impl FaultKind {
    /// Returns the kind that pulls a lever.
    #[must_use]
    pub fn of_lever(lever: Lever) -> Self {
        match lever {
            Lever::Snapshot | Lever::Compact => Self::Compact,
            Lever::Transfer(_) => Self::Transfer,
            Lever::Stall(_) | Lever::Resume(_) => Self::Lag,
        }
    }

    /// Returns the kinds that can cause a fault of another kind. A failing read or `open` comes with a restart.
    pub(crate) fn all_that_use_others() -> impl Iterator<Item = Self> {
        Self::all_with(FaultTrait::Mixed).chain(FileCall::ALL.map(Self::of_call))
    }

    /// Returns the kind that fails a call.
    #[must_use]
    pub fn of_call(call: FileCall) -> Self {
        match call {
            FileCall::Read => Self::ReadFails,
            FileCall::Open => Self::OpenFails,
        }
    }

    /// Returns the kind with this key.
    #[must_use]
    pub fn from_key(key: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.key() == key)
    }

    /// Returns the kinds that have a trait.
    pub fn all_with(wanted: FaultTrait) -> impl Iterator<Item = Self> {
        Self::ALL.iter().copied().filter(move |kind| kind.has_trait(wanted))
    }
}

/// The value of one kind in `[faults]`, such as `{ every = "2s", lasts = "500ms" }`.
trait FaultTable {
    /// Returns the mean time between two faults of the kind, if it has one.
    fn interval_mut(&mut self) -> Option<&mut Span>;
}

/// Faults that wait until a server prints a certain line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct AfterLines {
    /// The mean time between two faults that begin to wait.
    pub every: Span,
    /// The duration.
    pub lasts: Spans,
    /// The texts that `after` waits for. Each fault picks one.
    pub lines: Vec<String>,
}

impl FaultTable for AfterLines {
    fn interval_mut(&mut self) -> Option<&mut Span> {
        Some(&mut self.every)
    }
}

/// Defines structs that implement [`FaultTable`]. Each has the field `every`, and then the listed ones.
macro_rules! kinds {
    ($($(#[$about:meta])* $name:ident { $($(#[$key_about:meta])* $key:ident: $type:ty,)* })*) => {$(
        $(#[$about])*
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(deny_unknown_fields)]
        pub struct $name {
            /// The mean time between two faults of this kind in the whole cluster, at least 1 ms.
            pub every: Span,
            $($(#[$key_about])* pub $key: $type,)*
        }

        impl FaultTable for $name {
            fn interval_mut(&mut self) -> Option<&mut Span> {
                Some(&mut self.every)
            }
        }
    )*};
}

kinds! {
    /// A kind of fault without a duration.
    Rare {}
    /// A kind of fault with a duration.
    Recurring {
        /// The duration.
        lasts: Spans,
    }
    /// Crashes.
    Crashes {
        /// How long each fault lasts, as a time or a range. `faults.until` ends a fault early, except for `replace`,
        /// `upgrade`, `after` and `rare`.
        lasts: Spans,
        /// The share of crashes that hit a node in the middle of its work, such as between a write and its sync. The
        /// other crashes hit a node while it waits. Default: `"0"`.
        #[serde(default = "never")]
        within_turn: Ratio,
        /// The share of crashes after which the node crashes again, within 0.3 s of its restart. Default: `"0"`.
        #[serde(default = "never", skip_serializing_if = "Ratio::is_never")]
        again: Ratio,
    }
    /// Partitions.
    Partitions {
        /// The duration.
        lasts: Spans,
        /// The largest number of groups in a `partition`. Default: `2`.
        #[serde(default = "default_groups", skip_serializing_if = "is_default_groups")]
        groups: u32,
    }
    /// Flapping links.
    Flaps {
        /// The duration.
        lasts: Spans,
        /// How long the link of `flap` stays cut or healed each time, at least 1 ms.
        period: Spans,
    }
    /// Slow links and nodes.
    Slows {
        /// The duration.
        lasts: Spans,
        /// How much longer the messages of `slow`, `clog` and `swizzle` take.
        by: Spans,
    }
    /// Requests for snapshots.
    Compactions {
        /// A list of log sizes at which guests take snapshots. Each seed draws one as the setting `snapshot_bytes`, and
        /// overrides `[draw]` and `[node]` with it. Default: none.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        at: Vec<Size>,
    }
    /// Moves. One runs at a time, and the others wait for it.
    Moves {
        /// The longest time for which a move waits for one state.
        patience: Span,
        /// The names of the moves that may happen. Default: all.
        #[serde(default = "all_moves")]
        only: Vec<String>,
        /// Whether moves get a further request, and sometimes a second fault. With `swarm`, this also makes messages
        /// and syncs quick in the seeds with moves. Three of eight seeds then have moves instead of two, unless the
        /// cluster has an operator. Default: `false`.
        #[serde(default, skip_serializing_if = "Not::not")]
        vary: bool,
    }
    /// One long fault. Its `every` is the mean time until it begins.
    LongFault {
        /// The duration.
        lasts: Spans,
        /// The kinds of which `long` takes one. Default: `["stall", "partition", "pause", "crash"]`.
        #[serde(default = "long_fault::all_kinds")]
        kinds: Vec<String>,
        /// Whether `long` aims at the leader, or else at a random server. Default: in four of its five seeds.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at_leader: Option<bool>,
        /// Lets shorter faults of the same kind lead up to `long`. Each lasts a third as long as the next, and at least
        /// this time. Default: none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ramp_from: Option<Span>,
        /// The keys that grow if `long` needs more time: `"for"` and `"settle"`. Default: none, or under `chaos` those
        /// that you do not set.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        extends: Vec<Period>,
    }
    /// Faults that happen close together.
    Bursts {
        /// The time within which all faults of a `burst` begin.
        within: Span,
    }
    /// Wrong clocks.
    ClockFaults {
        /// How far a clock jumps, forward or back.
        jump: Spans,
        /// How much too fast or too slow a clock can run after its jump, in parts per million.
        drift: u32,
    }
}

/// Fault points: lines at which a node asks the host whether it should take a rare path. If so, the point *fires*.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sites {
    /// The share of the fault points of `sites` that are active in a run.
    pub active: Ratio,
    /// The chance that an active fault point fires when a node reaches it.
    pub fires: Ratio,
}

impl FaultTable for Sites {
    fn interval_mut(&mut self) -> Option<&mut Span> {
        None
    }
}

const fn never() -> Ratio {
    Ratio::NEVER
}

fn all_moves() -> Vec<String> {
    MOVES.map(|known| known.name.to_owned()).into()
}

const fn default_groups() -> u32 {
    2
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_default_groups(groups: &u32) -> bool {
    *groups == default_groups()
}

impl Faults {
    /// Adds a kind to `without`, if it can happen. Its value stays, so that each seed varies the other kinds as before.
    ///
    /// # Errors
    /// If there is no such kind. The message has the names of all kinds, or the similar one.
    pub fn switch_off(&mut self, key: &str) -> Result<(), String> {
        let Some(kind) = FaultKind::from_key(key) else {
            return Err(describe_unknown("random fault", key, Self::KINDS));
        };

        // A kind can happen without a value here. A walk draws its own faults, and a cluster gets the kinds of programs
        // only after raftbox has timed its elections.
        let has_mixed_kind = FaultKind::all_that_use_others().any(|mixed| self.has(mixed));
        let can_happen = self.has(kind) || self.walk || has_mixed_kind || kind.has_trait(FaultTrait::ProgramsOnly);
        if can_happen && !self.is_off(kind) {
            self.without.push(key.to_owned());
            self.without.shared_sort();
        }
        Ok(())
    }

    /// Whether `without` has a kind.
    #[must_use]
    pub fn is_off(&self, kind: FaultKind) -> bool {
        self.without.iter().any(|off| off == kind.key())
    }

    /// With `core`, the nodes outside the healed majority can get one more fault when the fault window ends. Returns
    /// the keys of those faults that `without` switches off.
    #[must_use]
    pub fn switches_of_core(&self) -> Vec<String> {
        let kinds = [FaultKind::Crash, FaultKind::Deaf, FaultKind::Mute, FaultKind::Partition, FaultKind::Pause];
        let switched_off = kinds.into_iter().filter(|kind| self.core && self.is_off(*kind));
        switched_off.map(|kind| kind.key().to_owned()).collect()
    }

    /// Removes the kinds that are switched off, and empties `without`. If `crash` is off, it also removes `rare` and
    /// `blackout`, which crash nodes too.
    pub fn leave_out_switched_off(&mut self) {
        if self.is_off(FaultKind::Crash) {
            self.rare = None;
            self.blackout = None;
        }
        for key in std::mem::take(&mut self.without) {
            if let Some(kind) = FaultKind::from_key(&key) {
                self.leave_out(kind);
            }
        }
    }

    /// Checks whether the faults are valid for a cluster with `nodes` nodes.
    ///
    /// # Errors
    /// The wrong key, and the mistake.
    pub(super) fn check(&self, nodes: u32, has_programs: bool) -> Checked {
        self.check_window()
            .and_then(|()| self.check_kinds(has_programs))
            .and_then(|()| self.check_values(nodes))
            .map_err(|mistake| mistake.in_table("faults"))
    }

    /// Checks that the faults do not end before they begin. An `until` of 0 means the end of the fault window.
    fn check_window(&self) -> Checked {
        let Self { from, until, .. } = self;
        if until.0 != 0 && until < from {
            return wrong_key("until", format!("until is {until}; expected a time after from, {from}"));
        }
        Ok(())
    }

    /// Checks that each kind exists, and that these nodes can have it.
    fn check_kinds(&self, has_programs: bool) -> Checked {
        if let Some(kind) = self.without.iter().find(|kind| !Self::KINDS.contains(&kind.as_str())) {
            return wrong_key("without", describe_unknown("random fault", kind, Self::KINDS));
        }

        if self.walk {
            if has_programs {
                return wrong_key("walk", "only Raft guests take large steps; use the profile `chaos`");
            }
            // A walk draws its own faults. Together with other random faults, they could damage a majority.
            if let Some((kind, _)) = self.clone().intervals_mut().first() {
                let key = kind.key();
                return wrong_key(
                    key,
                    format!("a walk draws its own faults; remove `{key}`, or use the profile `chaos`"),
                );
            }
        }

        if !has_programs && let Some(kind) = FaultKind::all_with(FaultTrait::ProgramsOnly).find(|kind| self.has(*kind))
        {
            let key = kind.key();
            return match kind {
                FaultKind::Kill | FaultKind::Terminate => wrong_key(key, "only programs get signals; use crash"),
                _ => wrong_key(key, format!("only programs have the fault {key}")),
            };
        }
        Ok(())
    }

    /// Checks that each value is within its limits.
    fn check_values(&self, nodes: u32) -> Checked {
        for (kind, interval) in self.clone().intervals_mut() {
            if *interval < INTERVAL_MIN {
                let key = kind.key();
                return wrong_key(key, format!("every of {key} is {interval}; expected at least 1ms"));
            }
        }

        if let Some(count) = self.flood.iter().find(|count| !(1..=FLOOD_MAX).contains(*count)) {
            return wrong_key("flood", format!("flood has the number {count}; expected 1 to {FLOOD_MAX}"));
        }
        if let Some(count) = self.client_rush.iter().find(|count| **count > FACTOR_MAX) {
            return wrong_key("client_rush", format!("client_rush has the number {count}; expected 0 to {FACTOR_MAX}"));
        }
        for (key, factors) in [
            ("density", self.density.as_slice()),
            ("client_slowdown", self.client_slowdown.as_slice()),
            ("client_stretch", self.client_stretch.as_slice()),
        ] {
            if let Some(factor) = factors.iter().find(|factor| !(1..=FACTOR_MAX).contains(*factor)) {
                return wrong_key(key, format!("{key} has the factor {factor}; expected 1 to {FACTOR_MAX}"));
            }
        }

        let is_invalid_line = |line: &String| line.trim().is_empty() || line.contains(char::is_control);
        if let Some(after) = &self.after
            && (after.lines.is_empty() || after.lines.iter().any(is_invalid_line))
        {
            return wrong_key("after", "expected parts of lines, such as lines = [\"election won\"]");
        }

        if let Some(why) = self.moves.iter().flat_map(|moves| &moves.only).find_map(|name| Move::named(name).err()) {
            return wrong_key("moves", why);
        }
        self.long.iter().try_for_each(LongFault::check)?;
        if let Some(ClockFaults { drift, .. }) = self.clock
            && drift > DRIFT_MAX
        {
            return wrong_key("clock", format!("drift is {drift}; expected at most {DRIFT_MAX} ppm"));
        }
        if let Some(Partitions { groups, .. }) = self.partition
            && groups < 2
        {
            return wrong_key("partition", format!("groups is {groups}; expected at least 2"));
        }
        if let Some(flap) = &self.flap
            && flap.period.low < INTERVAL_MIN
        {
            return wrong_key("flap", format!("period begins with {}; expected at least 1ms", flap.period.low));
        }
        if let Some(budget) = self.budget
            && budget > nodes
        {
            return wrong_key("budget", format!("budget is {budget}; expected at most {nodes}, the number of nodes"));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_released_list_of_requests_agrees_with_the_table() {
        let mut requests = Vec::from_iter(FaultKind::all_with(FaultTrait::Request).map(FaultKind::key));
        requests.sort_unstable();
        assert_eq!(requests, crate::swarm::FAULTS_OF_GUESTS);
    }
}
