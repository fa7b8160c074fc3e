//! How much of a Raft group a source of notes can see.
//!
//! In a *note*, a node reports a change of its state to the checker of Raft's rules. A *guest*, a Raft node written for
//! raftbox, can note everything. Other sources derive notes from less: the log of a server shows only terms and
//! leaders.
//!
//! A [`Sight`] is a set of kinds of notes: those that a source promises, or those that a rule needs. For example,
//! `leader-has-votes` needs `HARD_STATE`. Without those notes, each leader would seem to have no votes, so the rule is
//! off. A [`Sighting`] is a piece of information for which there is no note.

use raftbox_abi::note::{kind, rpc};
use raftbox_event::NodeId;

/// The name of the notes about sent messages, for the author of a guest.
pub(crate) const SENDS_NAME: &str = "rpc::sends";

/// Returns the name of a kind of note, as in [`Body`](raftbox_abi::note::Body). Panics if it is not in `Sight::NAMES`.
pub(crate) const fn name_of(kind: u32) -> &'static str {
    // A `const fn` cannot use iterators.
    let mut row = 0;
    loop {
        let (Sight(bits), name) = Sight::NAMES[row];
        if bits == 1 << kind {
            return name;
        }
        row += 1;
    }
}

/// A set of kinds of notes, with one bit for each. A source that promises a kind writes every note of that kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sight(u32);

impl Sight {
    /// No kind.
    pub const NOTHING: Self = Self(0);
    /// Terms and leaders.
    pub const ROLE: Self = Self(1 << kind::ROLE);
    /// Durable terms and votes.
    pub const HARD_STATE: Self = Self(1 << kind::HARD_STATE);
    /// The members in force.
    pub const CONFIG: Self = Self(1 << kind::CONFIG);
    /// The state at each start.
    pub const RECOVERED: Self = Self(1 << kind::RECOVERED);
    /// New entries.
    pub const APPEND: Self = Self(1 << kind::APPEND);
    /// Commit indexes.
    pub const COMMIT: Self = Self(1 << kind::COMMIT);
    /// Durable entries.
    pub const DURABLE: Self = Self(1 << kind::DURABLE);
    /// Applied entries.
    pub const APPLY: Self = Self(1 << kind::APPLY);
    /// The votes and acknowledgements that leave a node.
    pub const SENDS: Self = Self(1 << rpc::SENDS);
    /// The votes and acknowledgements that reach a node.
    pub const RECEIVES: Self = Self(1 << rpc::RECEIVES);
    /// Each change of a log, when it happens. This is no kind of note, but a promise about their timing. A source that
    /// infers logs from messages cannot give it.
    pub const EXACT_LOGS: Self = Self(1 << 31);

    /// The kinds that a guest can write, in the order in which its author should add them.
    const NAMES: [(Self, &str); 9] = [
        (Self::ROLE, "Role"),
        (Self::HARD_STATE, "HardState"),
        (Self::CONFIG, "Config"),
        (Self::RECOVERED, "Recovered"),
        (Self::APPEND, "Append"),
        (Self::COMMIT, "Commit"),
        (Self::DURABLE, "Durable"),
        (Self::APPLY, "Apply"),
        (Self::SENDS, SENDS_NAME),
    ];

    /// Returns the union of some sets.
    #[must_use]
    pub const fn of(sets: &[Self]) -> Self {
        match sets {
            [] => Self::NOTHING,
            [first, rest @ ..] => Self(first.0 | Self::of(rest).0),
        }
    }

    /// Adds the kind of a note that a guest has written. With its first note of a kind, a guest promises all of them.
    #[inline]
    pub(crate) fn learn(&mut self, kind: u32) {
        // A guest reports its own log, so that is always exact.
        self.0 |= (1 << kind) | Self::EXACT_LOGS.0;
    }

    /// Whether it has all kinds of another set.
    #[inline]
    #[must_use]
    pub fn covers(self, needs: Self) -> bool {
        self.0 & needs.0 == needs.0
    }

    /// Whether it has any kind of another set.
    pub(crate) fn overlaps(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }

    /// Returns the name of the first kind in `needs` that it lacks.
    pub(crate) fn first_missing(self, needs: Self) -> Option<&'static str> {
        Self::NAMES.into_iter().find(|(kind, _)| needs.covers(*kind) && !self.covers(*kind)).map(|(_, name)| name)
    }
}

/// A fact that is in no event, because its source sees less than a guest notes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sighting {
    /// The node has this term now.
    Term(u64),
    /// The node has won this term, now or earlier.
    Leads(u64),
    /// The node grants a vote. A source without [`Sight::EXACT_LOGS`] names the two logs.
    Votes(Ballot),
    /// The node can know by now that a follower has acknowledged an index in a term.
    Acknowledged {
        /// The follower.
        follower: NodeId,
        /// The term.
        term: u64,
        /// The index.
        index: u64,
    },
}

/// A vote, with the two logs that the voter must compare. Each log is given as `(index, term)` of its last entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ballot {
    /// The term of the election.
    pub term: u64,
    /// The node that gets the vote.
    pub candidate: NodeId,
    /// The most up-to-date log that the candidate can have.
    pub candidate_last: (u64, u64),
    /// The least up-to-date log that the voter can have.
    pub voter_last: (u64, u64),
}
