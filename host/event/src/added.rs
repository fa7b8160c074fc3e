//! The causes that releases after 0.1.2 added.
//!
//! Users match all variants of [`Cause`], so it cannot get more. An [`AddedCause`] travels as a [`Cause::Request`] of client
//! 0, which does not exist. So the binary form and each `match` stay as they are, and code about the requests of clients
//! matches `client: 1..`.
//!
//! Effects need no such type: a new one is an [`Effect::Note`](crate::Effect::Note) of a new kind, and readers skip the kinds
//! that they do not know.

use crate::{Cause, NodeId};

/// An input of a run that [`Cause`] has no variant for.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AddedCause {
    /// The program of this node gets SIGKILL. Its machine goes on.
    Kill(NodeId),
}

/// The attempt of a request that carries an added cause.
const CARRIER: u64 = u64::MAX;

/// The number of each kind, as the operation of that request. Run files store it.
mod kind {
    pub(super) const KILL: u64 = 0;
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
            Self::Kill(_) => "SIGKILL",
        }
    }

    /// Describes it, to follow the name of its node.
    #[must_use]
    pub fn words(&self) -> String {
        match self {
            Self::Kill(_) => "gets SIGKILL".into(),
        }
    }
}

impl From<AddedCause> for Cause {
    fn from(added: AddedCause) -> Self {
        let (operation, body) = match added {
            AddedCause::Kill(_) => (kind::KILL, Vec::new()),
        };
        Self::Request { client: 0, operation, attempt: CARRIER, to: added.node(), body }
    }
}

impl Cause {
    /// Returns the added cause that this one carries, if it carries one that this release knows.
    #[inline]
    #[must_use]
    pub fn added(&self) -> Option<AddedCause> {
        match *self {
            Self::Request { client: 0, operation: kind::KILL, attempt: CARRIER, to, .. } => Some(AddedCause::Kill(to)),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Decoder, Encoder, Event};

    #[test]
    fn an_added_cause_survives_the_binary_form_and_belongs_to_its_node() {
        let mut encoder = Encoder::default();
        encoder.cause(7, &AddedCause::Kill(3).into());
        let (_, event) = Decoder::new(encoder.bytes(), 0).next().unwrap().unwrap();
        assert_eq!(event.node(), Some(3));
        assert!(matches!(event, Event::Cause(cause) if cause.added() == Some(AddedCause::Kill(3))));
    }

    #[test]
    fn a_request_and_an_unknown_kind_carry_nothing() {
        for (client, operation, attempt) in [(1, kind::KILL, CARRIER), (0, kind::KILL, 0), (0, 999, CARRIER)] {
            assert_eq!(Cause::Request { client, operation, attempt, to: 1, body: Vec::new() }.added(), None);
        }
    }
}
