//! A violation of an isolation level as data: a read that is wrong by itself, or a cycle of dependencies.
//!
//! A cycle gets its name from the kinds of its dependencies, as in Adya's thesis.

use super::{NEVER, TransactionId, Transactions, ValueId};

/// The kinds of violations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AnomalyKind {
    /// A transaction has read the write of one that failed.
    AbortedRead,
    /// It has read a state that another transaction had only between its steps.
    IntermediateRead,
    /// It has read a value that nothing wrote.
    UnwrittenValue,
    /// It has read a value that only one of its own later steps writes.
    ReadOfLaterStep,
    /// It has not seen its own write.
    MissedOwnWrite,
    /// It has read a key twice, with different results.
    NonRepeatableRead,
    /// A list has an element twice.
    DuplicateElement,
    /// Two reads of a list disagree on its start.
    IncompatibleOrder,
    /// A list has an append of a transaction without, or before, an earlier append of the same one.
    ReorderedAppends,
    /// The writes of transactions are interleaved.
    DirtyWrite,
    /// Transactions have seen each other's writes.
    CircularFlow,
    /// Two transactions have changed the same value of a key.
    LostUpdate,
    /// A transaction has seen one effect of another, but has missed a second one.
    ReadSkew,
    /// Transactions have missed each other's writes.
    WriteSkew,
    /// Readers have seen independent writes in different orders.
    LongFork,
    /// A transaction has missed a write that real time puts before it.
    StaleRead,
    /// A transaction has seen a write that real time puts after it.
    FutureRead,
    /// Writes have taken effect against their order in real time.
    ReorderedWrites,
    /// Each order of some writes contradicts a read, but the history does not show which order the store took.
    DependencyCycle,
}

impl AnomalyKind {
    /// Returns its usual name.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::AbortedRead => "aborted read",
            Self::IntermediateRead => "intermediate read",
            Self::UnwrittenValue => "read of an unwritten value",
            Self::ReadOfLaterStep => "read of its own later write",
            Self::MissedOwnWrite => "missed own write",
            Self::NonRepeatableRead => "non-repeatable read",
            Self::DuplicateElement => "duplicate element",
            Self::IncompatibleOrder => "incompatible order",
            Self::ReorderedAppends => "reordered appends",
            Self::DirtyWrite => "dirty write",
            Self::CircularFlow => "circular information flow",
            Self::LostUpdate => "lost update",
            Self::ReadSkew => "read skew",
            Self::WriteSkew => "write skew",
            Self::LongFork => "long fork",
            Self::StaleRead => "stale read",
            Self::FutureRead => "read from the future",
            Self::ReorderedWrites => "reordered writes",
            Self::DependencyCycle => "dependency cycle",
        }
    }

    /// Returns its label in Adya's thesis or in Elle, if it has one.
    #[must_use]
    pub fn label(self) -> Option<&'static str> {
        Some(match self {
            Self::DirtyWrite => "G0",
            Self::AbortedRead => "G1a",
            Self::IntermediateRead => "G1b",
            Self::CircularFlow => "G1c",
            Self::LostUpdate | Self::ReadSkew => "G-single",
            Self::WriteSkew => "G2-item",
            Self::LongFork => "G-nonadjacent",
            Self::StaleRead => "G-single-realtime",
            Self::FutureRead => "G1c-realtime",
            Self::ReorderedWrites => "G0-realtime",
            _ => return None,
        })
    }
}

/// The kinds of reasons why one transaction must come before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DependencyKind {
    /// The second has read a write of the first.
    WriteRead,
    /// The second has written after the first.
    WriteWrite,
    /// The first has missed a write of the second.
    ReadWrite,
    /// The first ended before the second began.
    RealTime,
}

impl DependencyKind {
    /// Returns its usual abbreviation.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::WriteRead => "wr",
            Self::WriteWrite => "ww",
            Self::ReadWrite => "rw",
            Self::RealTime => "realtime",
        }
    }
}

/// The reason why one transaction must come before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    /// The second has read this value of the first.
    Read(ValueId),
    /// The first has written the old value, and the second the new one.
    Overwrote(Succession),
    /// The first has read the old value, and the second has written the new one.
    Missed(Succession),
    RealTime,
}

/// Two values of one key, in their order. In a list, a value is the last element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Succession {
    pub(super) old: ValueId,
    pub(super) new: ValueId,
    pub(super) basis: Basis,
}

/// The reason why one value of a key is older than another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Basis {
    /// A read of the list shows it.
    List,
    /// The old value was there before the history.
    FirstValue,
    /// The writer of the new value has read the old one.
    ReadByWriter,
    /// The writer of the old value has read this one, and nothing can come between these two.
    Replaces(ValueId),
    /// The write of the old value ended before that of the new one began.
    RealTime,
    /// This reader comes after the writer of the old value, and has read this write of the other transaction.
    SeenBy(TransactionId, ValueId),
    /// A chain of other dependencies orders the two writers.
    Chain,
}

impl Reason {
    pub(super) fn kind(self) -> DependencyKind {
        match self {
            Self::Read(_) => DependencyKind::WriteRead,
            Self::Overwrote(_) => DependencyKind::WriteWrite,
            Self::Missed(_) => DependencyKind::ReadWrite,
            Self::RealTime => DependencyKind::RealTime,
        }
    }

    /// Returns a value of its key.
    pub(super) fn value(self) -> Option<ValueId> {
        match self {
            Self::Read(value) => Some(value),
            Self::Overwrote(succession) | Self::Missed(succession) => Some(succession.old),
            Self::RealTime => None,
        }
    }
}

/// The fact that `from` must come before `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Dependency {
    pub(super) from: TransactionId,
    pub(super) to: TransactionId,
    pub(super) reason: Reason,
}

/// A violation of an isolation level. [`Transactions::explain`] describes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Anomaly {
    /// Its kind.
    pub kind: AnomalyKind,
    /// The transaction whose answer has revealed it.
    pub(super) culprit: TransactionId,
    pub(super) proof: Proof,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Proof {
    /// The culprit has read `value`. `other` wrote that, or has read something that contradicts it.
    Read { value: ValueId, other: Option<TransactionId> },
    /// It begins and ends with the culprit.
    Cycle(Vec<Dependency>),
}

impl Anomaly {
    pub(super) fn read(kind: AnomalyKind, reader: TransactionId, value: ValueId, other: Option<TransactionId>) -> Self {
        Self { kind, culprit: reader, proof: Proof::Read { value, other } }
    }

    pub(super) fn cycle(transactions: &Transactions, mut cycle: Vec<Dependency>) -> Self {
        // Only the answer to a read can be wrong, so the last of them reveals the cycle.
        let rank = |index: &usize| {
            let transaction = &transactions.list[cycle[*index].from];
            (transaction.ended != NEVER, transaction.reads(), transaction.ended)
        };
        let first = (0..cycle.len()).max_by_key(rank).expect("a cycle has dependencies");
        cycle.rotate_left(first);
        Self { kind: classify(transactions, &cycle), culprit: cycle[0].from, proof: Proof::Cycle(cycle) }
    }

    /// Whether its cycle needs the order of two transactions in real time.
    pub(crate) fn needs_real_time(&self) -> bool {
        matches!(&self.proof, Proof::Cycle(cycle) if cycle.iter().any(|edge| edge.reason == Reason::RealTime))
    }
}

fn classify(transactions: &Transactions, cycle: &[Dependency]) -> AnomalyKind {
    use DependencyKind::{ReadWrite, RealTime, WriteRead};

    let is = |index: usize, kind| cycle[index % cycle.len()].reason.kind() == kind;
    let count = |kind| (0..cycle.len()).filter(|index| is(*index, kind)).count();
    let key = |edge: &Dependency| edge.reason.value().map(|value| transactions.key_of(value));
    let has_one_key = cycle.iter().all(|edge| key(edge) == key(&cycle[0]));
    let has_real_time = count(RealTime) > 0;

    // Such an order of writes holds only if the store keeps the level. So it proves no particular anomaly.
    let has_presumed_order = cycle.iter().any(|edge| {
        matches!(edge.reason, Reason::Overwrote(Succession { basis: Basis::SeenBy(..) | Basis::Chain, .. }))
    });

    match count(ReadWrite) {
        0 if has_presumed_order => AnomalyKind::DependencyCycle,
        0 if count(WriteRead) == 0 && has_real_time => AnomalyKind::ReorderedWrites,
        0 if count(WriteRead) == 0 => AnomalyKind::DirtyWrite,
        0 if has_real_time => AnomalyKind::FutureRead,
        0 => AnomalyKind::CircularFlow,
        1 if has_real_time => AnomalyKind::StaleRead,
        _ if has_one_key && count(WriteRead) == 0 => AnomalyKind::LostUpdate,
        1 => AnomalyKind::ReadSkew,
        _ if (0..cycle.len()).any(|index| is(index, ReadWrite) && is(index + 1, ReadWrite)) => AnomalyKind::WriteSkew,
        _ => AnomalyKind::LongFork,
    }
}
