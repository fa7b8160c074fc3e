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
use super::fact::Fact;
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

/// The largest factor of `density` and of `client_slowdown`.
const FACTOR_MAX: u32 = 100;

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
        pub struct Faults {
            /// The time at which random faults begin. `[network]` and a guest's `sites` apply in the whole fault
            /// window.
            pub from: Span,
            /// The time at which they end. Default: the end of `for`.
            pub until: Span,
            /// A fact to wait for, such as `"a leader is known"`. `from` and `until` count from then. The run fails if
            /// it is never true.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub once: Option<Fact>,
            /// The time of an election of servers, such as `"400ms"`, which scales all times of the profile `chaos`.
            /// `"400ms from 2s"` also has the time of the first leader. Default: measured.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub pace: Option<Pace>,
            /// Whether each seed has its own mix, because some bugs never show if every fault happens all the time. A
            /// seed leaves out some kinds, and varies the rates of the others and of `[network]`. Half of the seeds set
            /// `disk.survive` to 0 or 1.
            #[serde(skip_serializing_if = "Not::not")]
            pub swarm: bool,
            /// With `swarm`, each seed draws one of these factors, and its faults come that many times as often. A
            /// dense seed has two lulls, in which clients can succeed. A seed with moves keeps the factor 1. A single
            /// factor also applies without `swarm`. Default: `[1]`.
            #[serde(skip_serializing_if = "Vec::is_empty")]
            pub density: Vec<u32>,
            /// Each seed draws one of these factors. The built-in client then pauses that many times as long between
            /// its operations, until the faults end. A seed with moves takes the largest factor, and any other seed
            /// with an operator the smallest. Default: `[1]`.
            #[serde(skip_serializing_if = "Vec::is_empty")]
            pub client_slowdown: Vec<u32>,
            /// Whether random large steps follow those of the file. Only guests can *walk*, and `sites` is then their
            /// only random fault.
            #[serde(skip_serializing_if = "Not::not")]
            pub walk: bool,
            /// Whether a walk also elects a deposed leader again, and then delivers acknowledgements from its earlier
            /// term. That needs five voters. The profile `deep` sets it.
            #[serde(skip_serializing_if = "Not::not")]
            pub comebacks: bool,
            /// Whether `replace` wipes a guest's disk as soon as its removal is committed, and also happens in runs
            /// with the fault `members`. Even a correct Raft can then violate properties.
            #[serde(skip_serializing_if = "Not::not")]
            pub unsafe_replace: bool,
            /// Whether raftbox may heal only a majority after the fault window, which must then serve clients alone.
            /// Programs ignore it.
            #[serde(skip_serializing_if = "Not::not")]
            pub core: bool,
            /// The number of voters that `rot`, `misdirect`, `lie`, `wipe` and `swap` may damage. Default: the largest
            /// minority.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub budget: Option<u32>,
            /// The kinds that are switched off. A seed mixes the other kinds as before.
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
    /// A node crashes and restarts. It can lose unsynced writes.
    crash: Crashes = Crash(1) [Machine, Required],
    /// A node stops running, and loses nothing.
    pause: Recurring = Pause(2) [Machine],
    /// The nodes are split into groups.
    partition: Partitions = Partition(3) [Cut],
    /// One direction of one link is cut.
    one_way: Recurring = OneWay(4) [Cut],
    /// A clock jumps, and then runs fast or slow. raftbox cannot judge leases across a jump, or beyond `lease_drift`.
    clock: ClockFaults = Clock(5) [Machine],
    /// A node receives nothing from other nodes.
    deaf: Recurring = Deaf(7) [Cut],
    /// No other node receives anything from a node.
    mute: Recurring = Mute(8) [Cut],
    /// A link is cut and heals, again and again.
    flap: Flaps = Flap(9) [Cut],
    /// Messages between two groups wait, and then arrive all at once.
    jam: Recurring = Jam(10) [Delay],
    /// Messages in one direction of one link take longer.
    clog: Slows = Clog(11) [Delay],
    /// Messages to several nodes take longer, with staggered starts and ends.
    swizzle: Slows = Swizzle(12) [Delay],
    /// Messages to and from one node take longer.
    slow: Slows = Slow(13) [Delay],
    /// A disk does not answer syncs.
    stall: Recurring = Stall(14) [Machine],
    /// A node's next sync fails. After `lasts`, raftbox restarts the node if it has stopped. If it stops only later, it
    /// can stay down until the fault window ends.
    sync_fails: Recurring = SyncFails(15) [Machine],
    /// The next write fails, and a stopped node restarts in the same way.
    write_fails: Recurring = WriteFails(16) [Machine],
    /// A disk is full. After `lasts` it has room again, and a stopped node restarts.
    full: Recurring = Full(17) [Machine],
    /// A durable byte changes. A node with checksums can detect the damage, and may halt permanently.
    rot: Rare = Rot(18) [Machine, Lasting],
    /// A write goes to another place in its file, and the disk reports success.
    misdirect: Rare = Misdirect(19) [Machine, Lasting, Required],
    /// A disk confirms syncs, but saves nothing. The node crashes at the end.
    lie: Recurring = Lie(20) [Machine, Lasting, Required],
    /// A node crashes, and restarts with an empty disk.
    wipe: Recurring = Wipe(21) [Machine, Lasting, Required],
    /// Two nodes crash, and restart with each other's disks. It needs a `budget` of at least 2. With 2, half of the
    /// swaps are skipped.
    swap: Recurring = Swap(22) [Lasting, Required],
    /// The fault points of a guest fire, or the failpoints of a Go server.
    sites: Sites = Sites(0) [],
    /// The leader is asked to hand over to another node: by a client of guests, or by a lever of a server's tap.
    transfer: Rare = Transfer(23) [Request, Lever],
    /// A client, or the operator of programs, asks to make nodes voters or learners, or to remove them.
    members: Rare = Members(24) [Request],
    /// A member is removed, and joins again with an empty disk. Guests need three voters, and omit it in runs with
    /// `members`.
    replace: Recurring = Replace(25) [Request],
    /// A node is asked in the same way to take a snapshot. A server mostly trims its log too.
    compact: Compactions = Compact(26) [Request, Lever],
    /// Two or three other kinds of the run happen at nearly the same time: any but `sites`, `replace`, levers and
    /// those of programs.
    burst: Bursts = Burst(27) [],
    /// For programs: A program gets SIGKILL, and restarts. Its machine stays on, so its writes stay and its connections
    /// close.
    kill: Recurring = Kill(28) [ProgramsOnly, Machine],
    /// For programs: The same with SIGTERM. A program that still runs after `lasts` gets SIGKILL.
    terminate: Recurring = Terminate(29) [ProgramsOnly, Machine, Required],
    /// For programs: A majority of the machines, or more, crash at once.
    blackout: Recurring = Blackout(30) [ProgramsOnly, Machine, Mixed],
    /// For programs: Two groups are connected only through one server.
    bridge: Recurring = Bridge(31) [ProgramsOnly, Cut],
    /// For programs: The leader crashes, pauses or is cut off. To end this fault, raftbox restarts all crashed servers,
    /// resumes all paused ones, or heals all links.
    leader: Recurring = Leader(32) [ProgramsOnly, Machine, Mixed],
    /// For programs: A server crashes, pauses or is cut off right after it prints one of `lines`.
    after: AfterLines = After(33) [ProgramsOnly, Machine, Required, Mixed],
    /// For programs: One more server gets SIGTERM, and restarts as its next version, with its old files.
    upgrade: Recurring = Upgrade(34) [ProgramsOnly, Required],
    /// For programs: A random server crashes as soon as it does something that no server has done in this run, such as
    /// the first rename of a file. `crash = false` switches this off too.
    rare: Recurring = Rare(35) [ProgramsOnly, Machine, Mixed],
    /// For programs: A server waits before it applies entries, or before it saves a snapshot. It needs a lever of its
    /// tap.
    lag: Recurring = Lag(36) [ProgramsOnly, Machine, Lever],
    /// For programs: A move, which is a sequence of faults that waits for states. It needs facts and a client. With
    /// `swarm`, only some seeds have moves, and those have hardly any other fault.
    moves: Moves = Moves(37) [ProgramsOnly, Mixed],
    /// For programs: A read of a file fails with `EIO`. Most such faults also kill and restart the server, so that it
    /// reads. After `lasts`, raftbox restarts the server if it has stopped.
    read_fails: Recurring = ReadFails(38) [ProgramsOnly, Machine],
    /// For programs: The same for an `open`, which fails with "too many open files".
    open_fails: Recurring = OpenFails(39) [ProgramsOnly, Machine],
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
            /// The mean time between two faults of the kind, at least 1 ms.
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
        /// The range of their durations. `until` cuts them short, except for `replace`, `upgrade`, `after` and `rare`.
        lasts: Spans,
        /// The share of crashes in the middle of a node's work. Default: `"0"`.
        #[serde(default = "never")]
        within_turn: Ratio,
        /// The share of crashes that recur within 0.3 s of the restart. Default: `"0"`.
        #[serde(default = "never", skip_serializing_if = "Ratio::is_never")]
        again: Ratio,
    }
    /// Partitions.
    Partitions {
        /// The duration.
        lasts: Spans,
        /// The most groups of a partition. Default: `2`.
        #[serde(default = "default_groups", skip_serializing_if = "is_default_groups")]
        groups: u32,
    }
    /// Flapping links.
    Flaps {
        /// The duration.
        lasts: Spans,
        /// How long the link stays cut or healed each time, at least 1 ms.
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
        /// Log sizes. Each seed draws one as `snapshot_bytes`, which overrides `[draw]` and `[node]`. Default: none.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        at: Vec<Size>,
    }
    /// Moves. One runs at a time, and the others wait for it.
    Moves {
        /// The longest time for which a move waits for one state.
        patience: Span,
        /// The names of the moves. Default: all.
        #[serde(default = "all_moves")]
        only: Vec<String>,
        /// Whether each move draws a further request, and sometimes a second fault. With `swarm`, the messages and
        /// syncs of such seeds are quick, and they are three in eight unless the cluster has an operator.
        /// Default: `false`.
        #[serde(default, skip_serializing_if = "Not::not")]
        vary: bool,
    }
    /// Faults that happen close together.
    Bursts {
        /// The longest time in which the faults of a burst begin.
        within: Span,
    }
    /// Wrong clocks.
    ClockFaults {
        /// How far a clock jumps, forward or back.
        jump: Spans,
        /// The largest drift from then on in either direction, in parts per million.
        drift: u32,
    }
}

/// Fault points: lines at which a node asks the host whether it should take a rare path. If so, the point *fires*.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sites {
    /// The share of fault points that are active in a run.
    pub active: Ratio,
    /// The share of visits to an active fault point that fire.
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
    #[doc(hidden)]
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

        for (key, factors) in [("density", &self.density), ("client_slowdown", &self.client_slowdown)] {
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
