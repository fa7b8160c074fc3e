//! No leader of a later term is elected while another leader has a lease (thesis, 6.4.1), and no node answers a read by
//! an expired lease.
//!
//! ```text
//! S1 leads term 2, and notes (reports) a lease until 900 ms.
//! S2 wins term 3 while the clock of S1 shows 850 ms.              <- violation
//! ```
//!
//! A lease ends by the clock of its holder. The model computes the time on that clock from the events that set it. If
//! the clocks did not agree during the lease, an election proves no bug, and the verdict is inconclusive.
//!
//! - Inconclusive without: a commit

use super::Status;
use super::finding::{Finding, missing_commit};
use super::model::{Model, NodeStep, Transition};
use crate::Clue;
use raftbox_abi::note::ReadMode;

pub(super) const NAME: &str = "lease-safety";
pub(super) const CLAIM: &str = "No new leader is elected during a lease";

/// Compares elections and reads with the leases that nodes noted.
#[derive(Clone, Debug, Default)]
pub(super) struct LeaseSafety {
    pub(super) finding: Finding,
    /// Whether any node noted a lease.
    has_lease_notes: bool,
}

impl LeaseSafety {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Elected { term, .. } => self.check_election(step, model, term),
            Transition::Lease { .. } if !self.has_lease_notes => {
                self.has_lease_notes = true;
                self.finding.confirm_provisional();
            }
            Transition::Read { mode: ReadMode::Lease, .. } => self.check_read(step, model),
            _ => {}
        }
    }

    /// Checks that no leader of an earlier term can still use a lease.
    fn check_election(&mut self, step: &NodeStep, model: &Model, term: u64) {
        let new_leader = step.node;
        for (holder, lease) in model.leases.by_node.iter() {
            self.finding.examined += 1;

            // A leader of an older term that is elected late has no quorum to commit or to read.
            if *holder == new_leader || term <= lease.term {
                continue;
            }
            // A node that leads no more does not use its lease.
            let holder_time = model.node(*holder).clock.local(step.at);
            if model.node(*holder).leader_term() != Some(lease.term) || holder_time >= lease.until {
                continue;
            }

            self.finding.record_unless_excused(model.leases.excusing_clock_fault(*holder), || {
                let remaining = lease.until - holder_time;
                let sentence = format!(
                    "S{new_leader} was elected in term {term}, but S{holder}, leader of term {}, has a lease for \
                     another {remaining} us by its own clock",
                    lease.term
                );
                step.breach(NAME, sentence)
                    .involving([*holder])
                    .term(term)
                    .clues(&[Clue::Lease(*holder), Clue::Election(new_leader, term)])
                    .section("thesis, 6.4.1")
            });
        }
    }

    /// Checks that a node which answers a read by lease has one. Only its own clock matters, so no fault excuses it.
    fn check_read(&mut self, step: &NodeStep, model: &Model) {
        let id = step.node;
        self.finding.examined += 1;

        let Some(lease) = model.leases.by_node.get(&id) else {
            let breach = || {
                let sentence = format!("S{id} answered a read by lease, but noted no lease");
                step.breach(NAME, sentence).section("thesis, 6.4.1")
            };
            // Until the first note of a lease, the nodes may just not write such notes.
            if self.has_lease_notes {
                self.finding.record_violation(breach);
            } else {
                self.finding.record_provisional(breach);
            }
            return;
        };

        let local_time = model.node(id).clock.local(step.at);
        if local_time >= lease.until {
            self.finding.record_violation(|| {
                let overdue = local_time - lease.until;
                let sentence =
                    format!("S{id} answered a read by a lease that expired {overdue} us ago by its own clock");
                step.breach(NAME, sentence).clues(&[Clue::Lease(id)]).section("thesis, 6.4.1")
            });
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(missing_commit(model))
    }
}
