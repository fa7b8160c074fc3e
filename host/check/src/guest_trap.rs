//! No guest panics, uses a bad pointer or exceeds a limit. A crash that the scenario causes is no trap, and a deliberate halt is
//! excused.
//!
//! - Inconclusive without: a node that booted

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::{Breach, BreachKind, Missing, Status};
use crate::excuse::{Excuses, Ground};
use raftbox_event::{Cause, Decision, DiskFault, Effect, Event, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::builds::Builds;

pub(super) const NAME: &str = "guest-trap";
pub(super) const CLAIM: &str = "No node's program traps";

/// Reports the first trap.
#[derive(Clone, Debug, Default)]
pub(super) struct GuestTrap {
    pub(super) finding: Finding,
    pub(super) builds: Builds,
    /// The nodes whose disk has had a fault.
    faulty: Vec<NodeId>,
}

impl GuestTrap {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Booted => self.finding.examined += 1,
            Transition::Trapped => self.finding.violated(|| {
                let (node, boots) = (step.node, model.node(step.node).boots);
                let build = self.builds.beside(node, boots);
                let what = format!("S{node}{build} trapped in boot {boots}");
                step.breach(NAME, what).kind(BreachKind::Trap)
            }),
            _ => {}
        }
    }

    /// Follows disk faults and halts.
    #[inline]
    pub(super) fn halts(&mut self, observed: &Observed<'_>, excuses: &mut Excuses) {
        match *observed.event {
            Event::Cause(Cause::Disk { fault, .. }) if fault.mends() => {}
            Event::Cause(Cause::Disk { node, fault: DiskFault::Swapped { with } }) => self.faulty.extend([node, with]),
            Event::Cause(
                Cause::Disk { node, .. }
                | Cause::Synced { node, status: ..0, .. }
                | Cause::Decide { node, decision: Decision::Failed { .. } | Decision::Misdirected { .. }, .. },
            ) => self.faulty.push(node),
            Event::Effect(Effect::Halted { node, code, .. }) => {
                let ground = if self.faulty.contains(&node) { Ground::DiskHalt } else { Ground::Halt };
                if !excuses.grant(NAME, node, observed.number(), Some(ground)) {
                    let what = format!("S{node} halted with code {code}");
                    self.finding.violated(|| Breach::new(NAME, observed.moment(), what).by(node));
                }
            }
            _ => {}
        }
    }

    pub(super) fn status(&self, _model: &Model) -> Status {
        self.finding.status((self.finding.examined == 0).then(|| Missing::any("boot")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Checkers;

    #[test]
    fn a_halt_is_counted_or_with_excuses_off_a_violation() {
        for (are_on, grounds) in [(true, &[Ground::DiskHalt, Ground::Halt][..]), (false, &[])] {
            let mut checkers = Checkers::new(2, 1).with_excuses(are_on);
            let halt = |node| Event::Effect(Effect::Halted { node, code: 1, reason: b"" });
            for event in &[Event::Cause(Cause::Synced { node: 1, boot: 1, sync: 0, status: -1 }), halt(1), halt(2)] {
                checkers.observe(&Observed { index: 0, at: 0, event, note: None });
            }
            assert_eq!(Vec::from_iter(checkers.excuses().iter().map(|excuse| excuse.ground)), grounds);
            assert_eq!(checkers.first_breach().is_none(), are_on);
        }
    }
}
