//! Places in the source of a node.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A call on a stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Frame {
    /// The function that makes the call.
    pub function: String,
    /// Its file, without the folders of the machine that built it.
    pub file: String,
    /// Its line, from 1.
    pub line: u32,
}

impl fmt::Display for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({}:{})", self.function, self.file, self.line)
    }
}

/// The calls that have caused an event, the innermost first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stack {
    /// The calls.
    pub frames: Vec<Frame>,
    /// Whether a library has caused the event later in the turn, after these calls had returned.
    pub is_earlier: bool,
}
