//! The clock of the debugger. It counts the statements that run, on all servers together.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A point of a run, just before a statement. The first one is `@1`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Moment(pub u32);

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("@{}", self.0))
    }
}
