//! The guest's own assertions hold: an `always` is true at each visit, and an `unreachable` is never reached. A guest
//! without assertions has no verdict.
//!
//! A *guest* is a Raft node written for raftbox. It reports the value of an assertion in a note of the kind `Property`.
//! A `sometimes` assertion must hold in at least one run, so only a search over many seeds can check it.
//!
//! - For servers: Your own assertions hold: no `Always` is false, and no `Unreachable` is reached.
//! - Servers need: assertions with the SDK of Antithesis

use super::finding::Finding;
use super::{Breach, Status};
use raftbox_abi::note::{Body, PropertyKind};
use raftbox_event::{Effect, Event};
use raftbox_observe::Observed;

pub(super) const NAME: &str = "own-properties";
pub(super) const CLAIM: &str = "The nodes' own assertions hold";

/// Reports the first assertion of a guest that fails.
#[derive(Clone, Debug, Default)]
pub(super) struct OwnProperties {
    pub(super) finding: Finding,
}

impl OwnProperties {
    #[inline]
    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        let Event::Effect(Effect::Note { node, .. }) = observed.event else { return };
        let Some(note) = observed.note else { return };
        let Body::Property { kind, value, name } = &note.body else { return };
        self.finding.examined += 1;

        let sentence = match (kind, value) {
            (PropertyKind::Always, false) => format!("the assertion {name:?} of S{node} does not hold"),
            (PropertyKind::Unreachable, true) => format!("S{node} reached {name:?}, which should be unreachable"),
            _ => return,
        };
        self.finding
            .record_violation(|| Breach::new(NAME, observed.moment(), sentence).by(*node).with_mentions_in(name));
    }

    /// Returns `None` if the guests have reported no assertion.
    pub(super) fn status(&self) -> Option<Status> {
        if self.finding.examined == 0 {
            return None;
        }
        Some(self.finding.status(None))
    }
}
