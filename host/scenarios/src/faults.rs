//! Random faults: their kinds, how often they happen, and how long they last.
//!
//! | key | fault |
//! |---|---|
//! | `crash` | a node crashes, perhaps within a turn, and restarts, perhaps to crash again soon |
//! | `kill`, `terminate` | a program gets SIGKILL or SIGTERM, and restarts |
//! | `blackout` | most or all machines of programs crash at once |
//! | `leader`, `after` | the leader, or a program that has just printed a line, crashes, pauses or is cut off |
//! | `rare` | a program crashes right after a kind of action that is rare in its run |
//! | `upgrade` | one more program is replaced by its next version |
//! | `bridge` | two groups of programs are connected only through one server |
//! | `pause` | a node takes no turns for a while |
//! | `slow` | all messages from and to a node take longer |
//! | `partition` | nodes are split into groups |
//! | `one_way` | one direction between two nodes is cut |
//! | `deaf`, `mute` | a node receives no messages, or no messages from it arrive |
//! | `flap` | a link is cut and heals again and again |
//! | `jam` | messages between two groups wait, and then arrive all at once |
//! | `clog` | messages between two nodes take longer |
//! | `swizzle` | nodes are clogged one after the other, and freed in another order |
//! | `clock` | a clock jumps, and drifts |
//! | `stall` | a disk does not answer |
//! | `sync_fails`, `write_fails` | a sync or a write fails; the node restarts after the given time |
//! | `full` | a disk is full; the node restarts when there is space again |
//! | `rot` | a durable byte changes |
//! | `sites` | fault points of the guest fire |
//! | `transfer`, `members` | a client requests another leader, or other voters and learners |
//! | `replace` | a member is removed, and comes back with a new disk; in runs without `members`, or with `unsafe_replace` |
//! | `compact` | a client requests a snapshot; each seed also draws the log size at which nodes take snapshots |
//! | `burst` | two or three faults of other kinds happen within a short time |
//! | `misdirect` | a write goes to a wrong place |
//! | `lie` | a disk reports successful syncs, but keeps nothing |
//! | `wipe`, `swap` | a disk is wiped, or exchanged with another node's |
//!
//! Raft does not promise to survive `misdirect`, `lie`, `wipe` and `swap`, so `chaos` has none of them. `rot` damages a
//! node permanently, since the node stops itself. So `rot` and these four hit at most `budget` nodes, always the same
//! ones. If the members may change, they hit no node, since the majority is not known in advance.
//!
//! `replace` always removes the same member. Two replaced nodes could elect a third one that does not know of their
//! removal, since an empty disk does not remember a vote.
//!
//! | a kind that | is also in |
//! |---|---|
//! | only programs have, or only guests | [`Faults::OF_PROGRAMS`], or [`FAULTS_OF_GUESTS`](crate::swarm::FAULTS_OF_GUESTS) |
//! | a program can be spared | `MACHINE_FAULTS` in `program/check.rs`. If it hits several machines, its schedule asks `Scenario::spares` for each |
//! | Raft need not survive | [`raftbox_check::assumptions`], and `LASTING` in the scheduler's `bursts.rs` if the damage stays |

use super::fact::Fact;
use super::mistake::{Checked, unknown, wrong};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::units::Ratio;
use raftbox_event::units::{Size, Span, Spans};
use serde::{Deserialize, Serialize};
use std::ops::Not;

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
            /// Whether random large steps follow the steps of the scenario, until the fault window ends.
            #[serde(skip_serializing_if = "Not::not")]
            pub walk: bool,
            /// Whether `replace` wipes a disk as soon as the removal is committed, even if an outdated configuration can then get a quorum.
            #[serde(skip_serializing_if = "Not::not")]
            pub unsafe_replace: bool,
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

            /// The kinds that the scenario has, each with its mean interval.
            pub fn every(&mut self) -> Vec<(&'static str, &mut Span)> {
                let mut every = Vec::new();
                $(every.extend(self.$kind.as_mut().and_then(Recurs::every).map(|every| (stringify!($kind), every)));)*
                every
            }

            /// Leaves out a kind.
            pub fn leave_out(&mut self, kind: &str) {
                $(if kind == stringify!($kind) { self.$kind = None; })*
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
    /// A program gets SIGKILL, and restarts.
    kill: Recurring,
    /// A program gets SIGTERM, and restarts. If it still runs then, it gets SIGKILL first.
    terminate: Recurring,
    /// A majority of the machines, or more, crash at once.
    blackout: Recurring,
    /// Two groups are connected only through one server.
    bridge: Recurring,
    /// The leader crashes, pauses or is cut off.
    leader: Recurring,
    /// A server crashes, pauses or is cut off right after it has printed a line.
    after: AfterLines,
    /// One more server gets SIGTERM, and starts with the new program.
    upgrade: Recurring,
    /// A server crashes right after it has done something rare.
    rare: Recurring,
}

/// Faults that wait for a line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct AfterLines {
    /// The mean time between two faults that begin to wait.
    pub every: Span,
    /// The duration.
    pub lasts: Spans,
    /// The texts of the lines.
    pub lines: Vec<String>,
}

impl Recurs for AfterLines {
    fn every(&mut self) -> Option<&mut Span> {
        Some(&mut self.every)
    }
}

/// A kind of fault in a file.
trait Recurs {
    /// The mean time between two faults of the kind.
    fn every(&mut self) -> Option<&mut Span>;
}

/// Defines the tables of kinds with a mean interval.
macro_rules! kinds {
    ($($(#[$about:meta])* $name:ident { $($(#[$key_about:meta])* $key:ident: $type:ty,)* })*) => {$(
        $(#[$about])*
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(deny_unknown_fields)]
        pub struct $name {
            /// The mean time between two faults of the kind.
            pub every: Span,
            $($(#[$key_about])* pub $key: $type,)*
        }

        impl Recurs for $name {
            fn every(&mut self) -> Option<&mut Span> {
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
        /// How long a node is down.
        lasts: Spans,
        /// The share of crashes within a turn, after one of its effects.
        #[serde(default = "never")]
        within_turn: Ratio,
        /// The share of crashes with another one soon after the restart.
        #[serde(default = "never", skip_serializing_if = "Ratio::is_never")]
        again: Ratio,
    }
    /// Partitions.
    Partitions {
        /// The duration.
        lasts: Spans,
        /// The most groups.
        #[serde(default = "two", skip_serializing_if = "is_two")]
        groups: u32,
    }
    /// Flapping links.
    Flaps {
        /// The duration.
        lasts: Spans,
        /// How long the link stays cut or healed each time.
        period: Spans,
    }
    /// Slow links and nodes.
    Slows {
        /// The duration.
        lasts: Spans,
        /// The additional latency.
        by: Spans,
    }
    /// Requests for snapshots.
    Compactions {
        /// Log sizes at which nodes take a snapshot automatically. Each seed draws one as the setting `snapshot_bytes`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        at: Vec<Size>,
    }
    /// Faults that happen close together.
    Bursts {
        /// The longest time between the first and the last of them. Most bursts are shorter.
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

/// Fault points that fire in guests. A guest asks at each visit to one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sites {
    /// The share of fault points that are active in a run.
    pub active: Ratio,
    /// The share of visits to an active fault point that fire.
    pub fires: Ratio,
}

impl Recurs for Sites {
    fn every(&mut self) -> Option<&mut Span> {
        None
    }
}

const fn never() -> Ratio {
    Ratio::NEVER
}

const fn two() -> u32 {
    2
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde asks so")]
fn is_two(groups: &u32) -> bool {
    *groups == 2
}

/// The largest drift, in parts per million.
pub(super) const DRIFT_MAX: u32 = 900_000;

impl Faults {
    /// The kinds that only programs have. Each has draws of its own, so it changes no other fault of a seed. Bursts do not have them.
    pub const OF_PROGRAMS: &[&str] = &["kill", "terminate", "blackout", "bridge", "leader", "after", "upgrade", "rare"];

    /// Switches a kind off, if the scenario has it.
    ///
    /// # Errors
    /// If there is no such kind. The message has the names of all kinds, or the similar one.
    pub fn switch_off(&mut self, kind: &str) -> Result<(), String> {
        if !Self::KINDS.contains(&kind) {
            return Err(unknown("random fault", kind, Self::KINDS));
        }
        // A cluster gets the kinds of programs only when its pace is known, which can be later.
        if (self.has(kind) || self.walk || Self::OF_PROGRAMS.contains(&kind))
            && !self.without.iter().any(|off| off == kind)
        {
            self.without.push(kind.to_owned());
            self.without.shared_sort();
        }
        Ok(())
    }

    /// Whether `crash` is switched off, and with it `rare`.
    pub(crate) fn forbids_crashes(&self) -> bool {
        self.without.iter().any(|kind| kind == "crash")
    }

    /// Removes the kinds that are switched off.
    pub fn leave_out_switched_off(&mut self) {
        if self.forbids_crashes() {
            self.rare = None;
        }
        std::mem::take(&mut self.without).iter().for_each(|kind| self.leave_out(kind));
    }

    /// Checks whether the faults are valid for a cluster with `nodes` nodes.
    ///
    /// # Errors
    /// The wrong key, and the mistake.
    pub(super) fn check(&self, nodes: u32, has_programs: bool) -> Checked {
        let no = |key: &str, what: String| wrong(format!("faults.{key}"), what);
        let Self { from, until, .. } = self;
        if until.0 != 0 && until < from {
            return no("until", format!("until is {until}; expected a time after from, {from}"));
        }
        if let Some(kind) = self.without.iter().find(|kind| !Self::KINDS.contains(&kind.as_str())) {
            return no("without", unknown("random fault", kind, Self::KINDS));
        }
        if self.walk && has_programs {
            return no("walk", "only Raft guests take large steps; use the profile `chaos`".into());
        }
        // Together they could damage a majority.
        if let Some((kind, _)) = self.clone().every().into_iter().next().filter(|_| self.walk) {
            return no(kind, format!("a walk draws its own faults; remove `{kind}`, or use the profile `chaos`"));
        }
        match Self::OF_PROGRAMS.iter().find(|kind| !has_programs && self.has(kind)) {
            Some(kind @ (&"kill" | &"terminate")) => return no(kind, "only programs get signals; use crash".into()),
            Some(kind) => return no(kind, format!("only programs have the fault {kind}")),
            None => {}
        }
        if let Some((kind, every)) = self.clone().every().into_iter().find(|(_, every)| **every < Span(1_000)) {
            return no(kind, format!("every of {kind} is {every}; expected at least 1ms"));
        }
        let is_wrong = |line: &String| line.trim().is_empty() || line.contains(char::is_control);
        if self.after.as_ref().is_some_and(|after| after.lines.is_empty() || after.lines.iter().any(is_wrong)) {
            return no("after", "expected parts of lines, such as lines = [\"election won\"]".into());
        }
        if let Some(drift) = self.clock.as_ref().map(|clock| clock.drift).filter(|drift| *drift > DRIFT_MAX) {
            return no("clock", format!("drift is {drift}; expected at most {DRIFT_MAX} ppm"));
        }
        if let Some(groups) = self.partition.as_ref().map(|split| split.groups).filter(|groups| *groups < 2) {
            return no("partition", format!("groups is {groups}; expected at least 2"));
        }
        if let Some(flap) = self.flap.as_ref().filter(|flap| flap.period.low < Span(1_000)) {
            return no("flap", format!("period begins with {}; expected at least 1ms", flap.period.low));
        }
        if let Some(budget) = self.budget.filter(|budget| *budget > nodes) {
            return no("budget", format!("budget is {budget}; expected at most {nodes}, the number of nodes"));
        }
        Ok(())
    }
}
