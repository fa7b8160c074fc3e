//! No guest traps: no panic, no bad pointer, no exceeded limit. A crash that the scenario causes is no trap, and
//! neither is a deliberate halt.

use super::finding::Finding;
use super::model::{Model, Seen, Transition};
use super::{BreachKind, Missing, Status};
use raftbox_observe::builds::Builds;

pub(super) const NAME: &str = "guest-trap";
pub(super) const CLAIM: &str = "No node's program traps";

/// Reports the first trap.
#[derive(Clone, Debug, Default)]
pub(super) struct GuestTrap {
    pub(super) finding: Finding,
    booted: bool,
    pub(super) builds: Builds,
}

impl GuestTrap {
    pub(super) fn observe(&mut self, seen: &Seen, model: &Model) {
        match seen.transition {
            Transition::Booted => self.booted = true,
            Transition::Trapped => self.finding.violated(|| {
                let (node, boots) = (seen.node, model.node(seen.node).boots);
                let build = self.builds.beside(node, boots);
                let what = format!("S{node}{build} trapped in boot {boots}");
                seen.breach(NAME, what).kind(BreachKind::Trap)
            }),
            _ => {}
        }
    }

    pub(super) fn status(&self, _model: &Model) -> Status {
        self.finding.status((!self.booted).then(|| Missing::any("boot")))
    }
}
