//! The first event in which two runs differ. `work/difference.rs` finds it, and `output/difference.rs` prints it.
//!
//! A run file can have only a hash for each block of events. Then only the block of the difference is known.

use raftbox_event::EventNumber;
use raftbox_explain::event_lines::Line;
use serde_json::Value;

/// The first difference between two runs.
#[derive(Clone)]
pub(crate) struct FirstDifference {
    /// The event that differs. If only a block is known, the first event of the block.
    pub(crate) event: EventNumber,
    /// The number of events in the block, or 1.
    pub(crate) candidate_count: u64,
    /// The last events that are equal in both runs.
    pub(crate) context: Vec<Line>,
    /// The event in each run, if the exact one is known. A run that has ended before it has `None`.
    pub(crate) line_in_each_run: Option<[Option<Line>; 2]>,
}

/// A value that differs between the scenarios, the seeds or the nodes of two runs.
pub(crate) struct ChangedKey {
    /// Its path, such as `scenario.nodes`.
    pub(crate) key: String,
    pub(crate) first: Value,
    pub(crate) second: Value,
}
