//! Failures that do not fail their run, because a fault or the scenario explains them.

use raftbox_event::NodeId;
use std::fmt;

/// A failure that does not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Excuse {
    /// The property that the failure violates if excuses are off.
    pub property: &'static str,
    /// The machine that failed.
    pub node: NodeId,
    /// The event that showed the failure.
    pub event: u64,
    /// The kind of failure, and its explanation.
    pub ground: Ground,
}

/// The reason for an excuse. Its text is a fixed phrase, by which a search counts the excuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ground {
    /// A lease was wrong, and so were the clocks.
    Clocks,
}

impl fmt::Display for Ground {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Clocks => f.write_str("wrong lease after a clock fault"),
        }
    }
}
