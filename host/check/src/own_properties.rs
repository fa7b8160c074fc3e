//! The guests' own assertions: an `always` assertion holds at each visit, and an `unreachable` place is never reached.
//! A guest without assertions has no verdict. Only a campaign can check `sometimes` assertions
//! (`Tally::never`).

use super::verdict::{Verdict, Violation};
use raftbox_abi::note::{Body, PropertyKind};
use raftbox_event::{Effect, Event};
use raftbox_observe::Observed;

#[derive(Clone, Debug, Default)]
pub(super) struct OwnProperties {
    /// Whether a guest has noted an assertion.
    claimed: bool,
    violation: Option<Violation>,
}

impl OwnProperties {
    #[inline]
    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        let (Event::Effect(Effect::Note { node, .. }), Some(note)) = (observed.event, observed.note) else { return };
        let Body::Property { kind, value, name } = &note.body else { return };
        self.claimed = true;
        let what = match (kind, value) {
            (PropertyKind::Always, false) => format!("the assertion {name:?} of S{node} does not hold"),
            (PropertyKind::Unreachable, true) => format!("S{node} reached {name:?}, which should be unreachable"),
            _ => return,
        };
        if self.violation.is_none() {
            self.violation = Some(Violation { event: observed.index, at: observed.at, what });
        }
    }

    pub(super) fn violation(&self) -> Option<&Violation> {
        self.violation.as_ref()
    }

    /// `None` without assertions.
    pub(super) fn verdict(&self) -> Option<Verdict> {
        self.claimed.then(|| self.violation.as_ref().map_or(Verdict::Pass, Verdict::from))
    }
}
