//! The signals that raftbox sends to programs.

use crate::{Cause, NodeId};

/// A signal for a program. Its machine goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// SIGTERM, which the program can handle.
    Terminate,
    /// SIGKILL.
    Kill,
}

impl Signal {
    /// Returns its name, such as `SIGKILL`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Terminate => "SIGTERM",
            Self::Kill => "SIGKILL",
        }
    }

    /// Returns the cause that sends it to the program of a node.
    #[must_use]
    pub fn to(self, node: NodeId) -> Cause {
        Cause::Signal { node, signal: self }
    }
}
