//! Measures how much of a test's concurrency its runs have covered.
//!
//! raftbox runs a Go test with many seeds, and interrupts its goroutines at different calls. The distinct [`Covered`]
//! items of those runs play the role that lines have in code coverage.

use serde::{Deserialize, Serialize};

/// Something that a run has covered. Call sites are numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Covered {
    /// A goroutine was at this call site while another one could run.
    Reached(u64),
    /// It was interrupted there.
    Interrupted(u64),
    /// Two goroutines used the same object one after the other, at these call sites.
    Order(u64, u64),
}
