//! Faults of the lookups of a server's name, as under Docker Compose, where a stopped container has no name.
//!
//! An [`Operation`](crate::Operation) sets the [`Resolution`] of one server's name. The machine of another server
//! records a [`FailedLookup`] as a *note*, an [`Effect::Note`], when its program really runs into that fault.

use crate::{Effect, NodeId};

/// The note kind of the first [`LookupFailure`]. The others count up from it. Run files store these kinds.
const FIRST_KIND: u32 = 0x444e_0001;

/// The result that other servers get for a server's name. Run files store its number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Resolution {
    /// They get its address.
    #[default]
    Works,
    /// The name is unknown at once.
    NotFound,
    /// No answer comes, so a lookup waits until the fault ends or its time is up.
    Timeout,
}

impl Resolution {
    pub(crate) const ALL: [Self; 3] = [Self::Works, Self::NotFound, Self::Timeout];

    /// Describes it, to follow "lookups of S2's name".
    pub(crate) fn words(self) -> &'static str {
        ["work again", "fail from now on", "get no answer from now on"][self as usize]
    }
}

/// The way in which one lookup goes wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LookupFailure {
    /// The name is unknown.
    NotFound,
    /// The lookup begins to wait. It can still succeed, or the program can give up.
    Waits,
    /// The lookup has waited as long as a resolver does.
    TimesOut,
}

/// A lookup that has run into a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FailedLookup {
    /// The server that asks.
    pub node: NodeId,
    /// The server whose name it asks for.
    pub peer: NodeId,
    /// The result.
    pub failure: LookupFailure,
}

impl FailedLookup {
    /// Returns the kind and the body of its note.
    #[must_use]
    pub fn encode(self) -> (u32, [u8; 4]) {
        (FIRST_KIND + self.failure as u32, self.peer.to_le_bytes())
    }

    /// Returns the lookup in an effect, if that is such a note.
    #[inline]
    #[must_use]
    pub fn of(effect: &Effect<'_>) -> Option<Self> {
        let Effect::Note { node, kind, body } = *effect else { return None };
        let all = [LookupFailure::NotFound, LookupFailure::Waits, LookupFailure::TimesOut];
        let failure = *all.get(kind.checked_sub(FIRST_KIND)? as usize)?;
        Some(Self { node, peer: NodeId::from_le_bytes(body.try_into().ok()?), failure })
    }

    /// Describes it, to follow the name of its machine.
    #[must_use]
    pub fn words(self) -> String {
        let peer = self.peer;
        match self.failure {
            LookupFailure::NotFound => format!("fails to look up S{peer}: no such host"),
            LookupFailure::Waits => format!("waits for a lookup of S{peer}"),
            LookupFailure::TimesOut => format!("fails to look up S{peer}: timeout"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_lookup_survives_its_note() {
        let lookup = FailedLookup { node: 1, peer: 3, failure: LookupFailure::TimesOut };
        let (kind, body) = lookup.encode();
        assert_eq!(FailedLookup::of(&Effect::Note { node: 1, kind, body: &body }), Some(lookup));
        assert_eq!(FailedLookup::of(&Effect::Note { node: 1, kind: kind + 1, body: &body }), None);
        assert_eq!(FailedLookup::of(&Effect::Note { node: 1, kind, body: &[] }), None);
    }
}
