//! Checks whether transactions over several keys have kept an isolation level.
//!
//! The method follows Adya's thesis (1999), and Kingsbury and Alvaro's paper on Elle (2020). The answers show
//! *dependencies*: one transaction must come before another, for example because the other has read its write. A cycle
//! of dependencies proves that no order exists:
//!
//! ```text
//! T1   read x -> 0, read y -> 0, write x 1      T1 before T2: it has missed T2's write of y
//! T2   read x -> 0, read y -> 0, write y 1      T2 before T1: it has missed T1's write of x
//! ```
//!
//! A key is a *list*, to which transactions append, or a *register*, which they overwrite. A read of a list shows the
//! order of its appends. The order of a register's writes must be inferred, and deciding it in full is NP-complete. So
//! each reported [`Anomaly`] is certain, but the check can miss one.
//!
//! A single operation, such as a compare-and-set, counts as a transaction.
//!
//! | file | concept |
//! |---|---|
//! | `reader` | entries joined to transactions |
//! | `projection` | transactions as operations, whole or key by key |
//! | `judgement` | the result, with that of each key's linearizability |
//! | `check` | the steps of the search for an anomaly |
//! | `accesses` | the reads and writes that other transactions can notice |
//! | `lists`, `registers` | the writes that each read has seen, and the dependencies that follow directly |
//! | `graph`, `precedence` | the dependencies, and which transaction precedes which |
//! | `inference` | the orders of writes that other dependencies force |
//! | `cycle` | the search for a short cycle |
//! | `groups` | items by their key or value |
//! | `anomaly` | a violation as data, and its name |
//! | `explanation`, `drawing` | a violation as text, and as a picture |
//! | `tests`, `search_tests` | each anomaly, and a comparison with all orders of small histories |

mod accesses;
mod anomaly;
mod check;
mod cycle;
pub mod drawing;
mod explanation;
mod graph;
mod groups;
mod inference;
mod judgement;
mod lists;
mod precedence;
mod projection;
pub(super) mod reader;
mod registers;
#[cfg(test)]
mod search_tests;
#[cfg(test)]
mod tests;

pub use anomaly::{Anomaly, AnomalyKind, DependencyKind};
pub use explanation::{Edge, Explanation, Participant};

use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// The promise of a store about concurrent transactions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", try_from = "String")]
pub enum Isolation {
    /// Each transaction takes effect at one moment between its request and its answer.
    #[default]
    StrictSerializable,
    /// The transactions take effect one after the other, in any order.
    Serializable,
    /// Each transaction reads from one snapshot of any age, and no two concurrent ones write the same key.
    SnapshotIsolation,
}

impl Isolation {
    /// All levels, from the strongest.
    pub const ALL: [Self; 3] = [Self::StrictSerializable, Self::Serializable, Self::SnapshotIsolation];

    /// Returns its name in flags, cluster files and JSON.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::StrictSerializable => "strict-serializable",
            Self::Serializable => "serializable",
            Self::SnapshotIsolation => "snapshot-isolation",
        }
    }

    /// Returns the words for a history that keeps it.
    #[must_use]
    pub fn adjective(self) -> &'static str {
        match self {
            Self::StrictSerializable => "strictly serializable",
            Self::Serializable => "serializable",
            Self::SnapshotIsolation => "snapshot-isolated",
        }
    }

    /// Whether a transaction must come after all those that ended before it began.
    #[must_use]
    pub fn has_real_time(self) -> bool {
        self == Self::StrictSerializable
    }
}

impl fmt::Display for Isolation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Isolation {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let level = Self::ALL.into_iter().find(|level| level.name() == name);
        level.ok_or_else(|| format!("expected one of {}", Self::ALL.map(Self::name).join(", ")))
    }
}

/// The reader of scenarios knows texts, but no enums.
impl TryFrom<String> for Isolation {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        name.parse()
    }
}

/// The index of a transaction in [`Transactions::list`].
type TransactionId = usize;
/// The index of a key in [`Transactions::keys`].
type KeyId = usize;
/// The index of a value in [`Transactions::values`]. It also determines the key.
type ValueId = usize;

/// The end of a transaction that may take effect at any later time.
const NEVER: u64 = u64::MAX;

/// The transactions of a history, with numbers for their keys and values.
#[derive(Clone, Debug, Default)]
pub struct Transactions {
    /// The level that they must keep.
    pub isolation: Isolation,
    /// Whether a transaction that only reads may see an old state, also at the strict level.
    pub(crate) allows_stale_reads: bool,
    /// In the order of their requests.
    list: Vec<Transaction>,
    keys: Vec<Key>,
    values: Vec<Value>,
}

#[derive(Clone, Debug)]
struct Key {
    name: Vec<u8>,
    is_list: bool,
    /// The value of an absent register, or of an empty list.
    absent: ValueId,
}

/// A value of one register, or an element of one list.
#[derive(Clone, Debug)]
struct Value {
    key: KeyId,
    /// `None` if the key is absent.
    bytes: Option<Vec<u8>>,
}

#[derive(Clone, Debug)]
struct Transaction {
    process: u64,
    steps: Vec<Step>,
    outcome: Outcome,
    /// The time of its request.
    asked: u64,
    /// The time of its answer, or [`NEVER`] if its outcome is unknown.
    ended: u64,
    /// Whether it stands for a compare-and-set, so that its first step is the condition.
    is_swap: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Committed,
    Aborted,
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Step {
    Read(ValueId),
    ReadList(KeyId, Vec<ValueId>),
    /// A read in a transaction that has not succeeded.
    ReadUnanswered(KeyId),
    /// A listing has this key, so the key has some value. Only the check of linearizability judges that.
    Listed(KeyId),
    /// A write to a register. A delete writes the absent value.
    Write(ValueId),
    Append(ValueId),
    /// A compare-and-set that has found another value. Only the check of linearizability judges it.
    Mismatch {
        expected: ValueId,
        new: ValueId,
    },
}

/// The numbers of transactions with each outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Counts {
    /// Those with an answer.
    pub acknowledged: usize,
    /// Those that had no effect.
    pub failed: usize,
    /// Those that may have had one.
    pub unknown: usize,
}

impl Transactions {
    /// Counts the transactions. A single operation is one too.
    #[must_use]
    pub fn counts(&self) -> Counts {
        let count = |outcome| self.list.iter().filter(|transaction| transaction.outcome == outcome).count();
        Counts {
            acknowledged: count(Outcome::Committed),
            failed: count(Outcome::Aborted),
            unknown: count(Outcome::Unknown),
        }
    }

    /// Returns the time of the answer that has revealed an anomaly.
    pub(crate) fn revealed_at(&self, anomaly: &Anomaly) -> u64 {
        self.list[anomaly.culprit].ended
    }

    fn key_of(&self, value: ValueId) -> KeyId {
        self.values[value].key
    }

    fn is_absent(&self, value: ValueId) -> bool {
        self.values[value].bytes.is_none()
    }

    /// Returns the time before which a transaction cannot take effect at the strict level.
    fn earliest_time(&self, id: TransactionId) -> u64 {
        let transaction = &self.list[id];
        if self.allows_stale_reads && !transaction.writes() { 0 } else { transaction.asked }
    }
}

impl Transaction {
    fn writes(&self) -> bool {
        self.steps.iter().any(|step| matches!(step, Step::Write(_) | Step::Append(_)))
    }

    fn reads(&self) -> bool {
        self.steps.iter().any(|step| matches!(step, Step::Read(_) | Step::ReadList(..)))
    }
}
