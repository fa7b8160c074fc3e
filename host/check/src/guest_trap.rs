//! No guest traps: no panic, no bad pointer, no exceeded limit. A crash that the scenario causes is no trap, and
//! neither is a deliberate halt.

use super::model::{Model, Seen, Transition};
use super::verdict::{Finding, Verdict};
use raftbox_observe::builds::Builds;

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
            Transition::Trapped => self.finding.violated(seen, || {
                let (node, boots) = (seen.node, model.node(seen.node).boots);
                let build = self.builds.beside(node, boots);
                format!("S{node}{build} trapped in boot {boots}")
            }),
            _ => {}
        }
    }

    pub(super) fn verdict(&self, _model: &Model) -> Verdict {
        self.finding.verdict((!self.booted).then_some("a boot"))
    }
}
