//! Withdraws the violations that follow a limit of the simulated machine: the property `machine-limits`.
//!
//! The machine prints a line when a program reaches a limit that Linux does not have. Nothing after that line says how
//! the program behaves on Linux. So a later violation leaves the run without a result, and an earlier one still counts.
//! Some limits also end the run, which then cannot pass.

use super::MACHINE_LIMITS;
use crate::{Ruling, Status};
use raftbox_event::{Effect, Endpoint, Event, EventNumber, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::host_line::MachineLimit;

#[derive(Clone, Copy, Debug)]
struct ReachedLimit {
    event: EventNumber,
    node: NodeId,
    limit: MachineLimit,
}

#[derive(Clone, Debug, Default)]
pub(super) struct MachineLimits {
    /// In the order of their events.
    reached: Vec<ReachedLimit>,
    /// The limit that has ended the run.
    ending: Option<ReachedLimit>,
}

impl MachineLimits {
    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        let Event::Effect(Effect::Printed { node, line }) = *observed.event else { return };
        let Some(limit) = MachineLimit::in_line(line) else { return };

        let reached = ReachedLimit { event: observed.number(), node, limit };
        self.reached.push(reached);
        if limit.ends_run() {
            self.ending.get_or_insert(reached);
        }
    }

    pub(super) fn have_ended_run(&self) -> bool {
        self.ending.is_some()
    }

    /// Replaces the violations after the first limit by a ruling that names a limit.
    pub(super) fn withdraw_later_violations(&self, rulings: &mut Vec<Ruling>) {
        let Some(first) = self.reached.first() else { return };
        let is_later = |ruling: &mut Ruling| ruling.breach().is_some_and(|breach| breach.event >= first.event);
        let withdrawn = rulings.extract_if(.., is_later);
        let first_withdrawn = withdrawn.filter_map(|ruling| Some(ruling.breach()?.event)).min();

        // The last limit before a violation is its most likely cause.
        let likely_cause = first_withdrawn.and_then(|event| self.reached.iter().rfind(|one| one.event <= event));
        let Some(ReachedLimit { node, limit, .. }) = self.ending.or(likely_cause.copied()) else { return };

        // Other checkers can be undecided only because the run has ended early.
        if self.have_ended_run() {
            rulings.retain(|ruling| ruling.inconclusive().is_none());
        }
        let why = format!("{} needs {}", Endpoint::of_node(node), limit.with_advice());
        rulings.push(Ruling::new(MACHINE_LIMITS, Status::Unknown(why)));
    }
}
