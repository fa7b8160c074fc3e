//! Judges the assertions that programs report.

use super::disks::Disks;
use crate::assertions::{Assertion, Counts};
use crate::{Breach, OWN_PROPERTIES, Ruling};
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::EventRef;

#[derive(Clone, Debug, Default)]
pub(super) struct OwnAssertions {
    pub(super) counts: Counts,
    first: Option<Breach>,
}

impl OwnAssertions {
    /// Servers also assert that their disk works, so an assertion does not count where an exit would not.
    pub(super) fn reported(&mut self, now: EventRef, node: NodeId, assertion: &Assertion, disks: &Disks) {
        assertion.count(&mut self.counts);
        if let Some(what) = assertion.violation().filter(|_| self.first.is_none() && !disks.excuses(node)) {
            let breach = Breach::new(OWN_PROPERTIES, now, format!("{} {what}", Endpoint::of_node(node))).by(node);
            self.first = Some(disks.qualify(breach.quoting(&assertion.name).quoting(&assertion.details)));
        }
    }

    /// Programs without assertions get no ruling.
    pub(super) fn ruling(&self) -> Option<Ruling> {
        (!self.counts.is_empty()).then(|| Ruling::new(OWN_PROPERTIES, self.first.clone().into()))
    }
}
