//! Names of earlier releases, which raftbox itself no longer uses.
//!
//! A `Cause` is one input of a simulated run, such as a crash. Users match on all its variants, so it cannot get more.
//! An `AddedCause` is a newer kind of input, which is stored inside one of the existing variants.

use crate::{Cause, Input, NodeId, Signal};

/// An input of a run that [`Cause`] has no variant for.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AddedCause {
    /// The program of this node gets SIGKILL. Its machine goes on.
    Kill(NodeId),
}

impl AddedCause {
    /// Returns the node that the cause is about.
    #[must_use]
    pub fn node(&self) -> NodeId {
        match *self {
            Self::Kill(node) => node,
        }
    }

    /// Returns its name, such as `SIGKILL`.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Kill(_) => Signal::Kill.name(),
        }
    }

    /// Describes it, to follow the name of its node.
    #[must_use]
    pub fn words(&self) -> String {
        format!("gets {}", self.name())
    }
}

impl From<AddedCause> for Cause {
    fn from(added: AddedCause) -> Self {
        match added {
            AddedCause::Kill(node) => Signal::Kill.to(node),
        }
    }
}

impl Cause {
    /// Returns the added cause that this one carries, if it carries one that this release knows.
    #[inline]
    #[must_use]
    pub fn added(&self) -> Option<AddedCause> {
        match self.input() {
            Input::Signal { node, signal: Signal::Kill } => Some(AddedCause::Kill(node)),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_sigkill_is_an_added_cause() {
        assert_eq!(Cause::from(AddedCause::Kill(3)).added(), Some(AddedCause::Kill(3)));
        assert_eq!(Signal::Terminate.to(3).added(), None);
    }
}
