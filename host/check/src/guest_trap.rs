//! No guest panics, uses a bad pointer or exceeds a limit. A crash that the scenario causes does not count, and neither
//! does a guest that halts on purpose.
//!
//! A *guest* is a Raft node that runs as WebAssembly, and all these mistakes end it with a trap. A guest can also
//! *halt*: it stops on purpose, for example after a failed sync. The run lists each halt as an *excuse*, a failure that
//! does not count. If the user has switched excuses off, a halt is a violation too.
//!
//! - Inconclusive without: a node that booted

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::{Breach, BreachKind, Status};
use crate::excuse::{ExcuseReason, Excuses};
use raftbox_event::{Cause, Decision, DiskFault, Effect, Event, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::builds::Builds;

pub(super) const NAME: &str = "guest-trap";
pub(super) const CLAIM: &str = "No node's program traps";

/// Reports the first trap.
#[derive(Clone, Debug, Default)]
pub(super) struct GuestTrap {
    pub(super) finding: Finding,
    /// The build that each node runs in each boot, to name it in a violation.
    pub(super) builds: Builds,
    /// The nodes whose disk has had a fault.
    nodes_with_disk_faults: Vec<NodeId>,
    /// The node that has reported an error in a line of its own source code. Its trap follows, and that line is
    /// certainly wrong.
    pub(super) node_with_error: Option<NodeId>,
}

impl GuestTrap {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Booted => self.finding.examined += 1,
            Transition::Trapped => self.finding.record_violation(|| {
                let node = step.node;
                let boot = model.node(node).boots;
                let build = self.builds.beside(node, boot);
                let has_noted_error = self.node_with_error == Some(node);
                let sentence = if has_noted_error {
                    format!("S{node}{build} stopped with an error")
                } else {
                    format!("S{node}{build} trapped in boot {boot}")
                };
                step.breach(NAME, sentence).kind(BreachKind::Trap).wrong_step(has_noted_error)
            }),
            _ => {}
        }
    }

    /// Judges halts. It also tracks disk faults, because the excuse of a halt says whether the disk had one.
    #[inline]
    pub(super) fn observe_event(&mut self, observed: &Observed<'_>, excuses: &mut Excuses) {
        match *observed.event {
            // A repair is no fault.
            Event::Cause(Cause::Disk { fault, .. }) if fault.mends() => {}
            Event::Cause(Cause::Disk { node, fault: DiskFault::Swapped { with } }) => {
                self.nodes_with_disk_faults.extend([node, with]);
            }
            Event::Cause(
                Cause::Disk { node, .. }
                | Cause::Synced { node, status: ..0, .. }
                | Cause::Decide { node, decision: Decision::Failed { .. } | Decision::Misdirected { .. }, .. },
            ) => self.nodes_with_disk_faults.push(node),

            Event::Effect(Effect::Halted { node, code, .. }) => {
                let had_disk_fault = self.nodes_with_disk_faults.contains(&node);
                let reason = if had_disk_fault { ExcuseReason::DiskHalt } else { ExcuseReason::Halt };
                let is_excused = excuses.grant(NAME, node, observed.number(), Some(reason));
                if !is_excused {
                    let sentence = format!("S{node} halted with code {code}");
                    self.finding.record_violation(|| Breach::new(NAME, observed.moment(), sentence).by(node));
                }
            }
            _ => {}
        }
    }

    pub(super) fn status(&self, _model: &Model) -> Status {
        self.finding.status(self.finding.missing_evidence("boot"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Checkers;

    #[test]
    fn a_halt_is_counted_or_with_excuses_off_a_violation() {
        for (are_on, reasons) in [(true, &[ExcuseReason::DiskHalt, ExcuseReason::Halt][..]), (false, &[])] {
            let mut checkers = Checkers::new(2, 1).with_excuses(are_on);
            let halt = |node| Event::Effect(Effect::Halted { node, code: 1, reason: b"" });
            for event in &[Event::Cause(Cause::Synced { node: 1, boot: 1, sync: 0, status: -1 }), halt(1), halt(2)] {
                checkers.observe(&Observed { index: 0, at: 0, event, note: None });
            }
            assert_eq!(Vec::from_iter(checkers.excuses().iter().map(|excuse| excuse.reason)), reasons);
            assert_eq!(checkers.first_breach().is_none(), are_on);
        }
    }
}
