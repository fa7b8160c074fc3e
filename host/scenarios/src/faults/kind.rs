//! The table of the kinds of random faults. Other code asks it for the kinds with a trait, and keeps no list of its own.

use super::{Faults, Recurs};
use raftbox_event::units::Span;

/// A trait that several kinds of faults share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultTrait {
    /// It hits machines, and a program can be spared. If it hits several at once, its schedule asks `Scenario::spares` for each.
    Machine,
    /// It cuts links.
    Cut,
    /// It delays messages between nodes. No event shows that.
    Delay,
    /// Its damage stays, so it hits only the nodes within `budget`.
    Lasting,
    /// It is a request to a Raft guest. Programs have such a kind only if their operator has the request.
    Request,
    /// Only programs have it. It has draws of its own, so it changes no other fault of a seed. Bursts do not have it.
    OfPrograms,
    /// It must happen also with the profile `chaos`, whose other kinds need not fit each cluster.
    Required,
}

/// Defines the kinds. A row has the variant, the key of its draws, the key in `[faults]`, and the traits.
macro_rules! fault_kinds {
    ($($kind:ident = $draw:literal, $key:ident, [$($trait:ident),*];)*) => {
        /// A kind of random fault. Its number is the key of its draws, so it must stay.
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
            pub const fn word(self) -> &'static str {
                match self {
                    $(Self::$kind => stringify!($key),)*
                }
            }

            /// Whether it has a trait.
            #[must_use]
            pub fn is(self, wanted: FaultTrait) -> bool {
                let traits: &[FaultTrait] = match self {
                    $(Self::$kind => &[$(FaultTrait::$trait),*],)*
                };
                traits.contains(&wanted)
            }
        }

        impl Faults {
            /// The names of all kinds.
            pub const KINDS: &[&str] = &[$(stringify!($key)),*];

            /// Whether the scenario has a kind, which `without` can switch off.
            #[must_use]
            pub fn has(&self, kind: FaultKind) -> bool {
                // This pattern does not compile if a key lacks a row.
                let Self { from: _, until: _, once: _, swarm: _, walk: _, unsafe_replace: _, core: _, budget: _, without: _, $($key),* } = self;
                match kind {
                    $(FaultKind::$kind => $key.is_some(),)*
                }
            }

            /// The kinds that the scenario has, each with its mean interval.
            pub fn every(&mut self) -> Vec<(FaultKind, &mut Span)> {
                let mut every = Vec::new();
                $(every.extend(self.$key.as_mut().and_then(Recurs::every).map(|every| (FaultKind::$kind, every)));)*
                every
            }

            /// Leaves out a kind.
            pub fn leave_out(&mut self, kind: FaultKind) {
                match kind {
                    $(FaultKind::$kind => self.$key = None,)*
                }
            }
        }
    };
}

// The mix of a seed draws for the rows in this order, so a new row belongs at the end.
fault_kinds! {
    Crash = 1, crash, [Machine, Required];
    Pause = 2, pause, [Machine];
    Partition = 3, partition, [Cut];
    OneWay = 4, one_way, [Cut];
    Clock = 5, clock, [Machine];
    Deaf = 7, deaf, [Cut];
    Mute = 8, mute, [Cut];
    Flap = 9, flap, [Cut];
    Jam = 10, jam, [Delay];
    Clog = 11, clog, [Delay];
    Swizzle = 12, swizzle, [Delay];
    Slow = 13, slow, [Delay];
    Stall = 14, stall, [Machine];
    SyncFails = 15, sync_fails, [Machine];
    WriteFails = 16, write_fails, [Machine];
    Full = 17, full, [Machine];
    Rot = 18, rot, [Machine, Lasting];
    Misdirect = 19, misdirect, [Machine, Lasting, Required];
    Lie = 20, lie, [Machine, Lasting, Required];
    Wipe = 21, wipe, [Machine, Lasting, Required];
    Swap = 22, swap, [Lasting, Required];
    Sites = 0, sites, [];
    Transfer = 23, transfer, [Request];
    Members = 24, members, [Request];
    Replace = 25, replace, [Request];
    Compact = 26, compact, [Request];
    Burst = 27, burst, [];
    Kill = 28, kill, [OfPrograms, Machine];
    Terminate = 29, terminate, [OfPrograms, Machine, Required];
    Blackout = 30, blackout, [OfPrograms, Machine];
    Bridge = 31, bridge, [OfPrograms, Cut];
    Leader = 32, leader, [OfPrograms, Machine];
    After = 33, after, [OfPrograms, Machine, Required];
    Upgrade = 34, upgrade, [OfPrograms, Required];
    Rare = 35, rare, [OfPrograms, Machine];
}

impl FaultKind {
    /// Returns the kind with this key.
    #[must_use]
    pub fn named(word: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.word() == word)
    }

    /// Returns the kinds that have a trait.
    pub fn with(wanted: FaultTrait) -> impl Iterator<Item = Self> {
        Self::ALL.iter().copied().filter(move |kind| kind.is(wanted))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_released_list_of_requests_agrees_with_the_table() {
        let mut requests = Vec::from_iter(FaultKind::with(FaultTrait::Request).map(FaultKind::word));
        requests.sort_unstable();
        assert_eq!(requests, crate::swarm::FAULTS_OF_GUESTS);
    }
}
