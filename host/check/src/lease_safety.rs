//! No leader of a later term is elected while another leader has a lease (thesis, 6.4.1), and no node answers a read by
//! an expired lease.
//!
//! A lease ends by the clock of its holder. The checker computes the time on that clock from the events that set it. If the
//! clocks of the nodes did not agree during the lease, an election proves no bug, and the verdict is inconclusive.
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
            Transition::Elected { term, .. } => self.elected(step, model, term),
            Transition::Lease { .. } if !self.has_lease_notes => {
                self.has_lease_notes = true;
                self.finding.confirm();
            }
            Transition::Read { mode: ReadMode::Lease, .. } => self.read(step, model),
            _ => {}
        }
    }

    fn elected(&mut self, step: &NodeStep, model: &Model, term: u64) {
        let node = step.node;
        for (holder, lease) in model.leases.by_node.iter() {
            self.finding.examined += 1;
            let local = model.node(*holder).clock.local(step.at);
            // A leader of an older term that is elected late has no quorum to commit or to read. And a node that leads no more does
            // not use its lease.
            let leads = model.node(*holder).leads() == Some(lease.term);
            if *holder != node && leads && term > lease.term && local < lease.until {
                self.finding.violated_unless(model.leases.doubt(*holder), || {
                    let (left, held) = (lease.until - local, lease.term);
                    let what = format!(
                        "S{node} was elected in term {term}, but S{holder}, leader of term {held}, has a lease for \
                         another {left} us by its own clock"
                    );
                    step.breach(NAME, what)
                        .with([*holder])
                        .term(term)
                        .clues(&[Clue::Lease(*holder), Clue::Election(node, term)])
                        .section("thesis, 6.4.1")
                });
            }
        }
    }

    fn read(&mut self, step: &NodeStep, model: &Model) {
        let node = step.node;
        self.finding.examined += 1;
        let local = model.node(node).clock.local(step.at);
        match model.leases.by_node.get(&node).map(|lease| lease.until) {
            Some(until) if local < until => {}
            Some(until) => self.finding.violated(|| {
                let what = format!(
                    "S{node} answered a read by a lease that expired {} us ago by its own clock",
                    local - until
                );
                step.breach(NAME, what).clues(&[Clue::Lease(node)]).section("thesis, 6.4.1")
            }),
            None => {
                let breach = || {
                    let what = format!("S{node} answered a read by lease, but noted no lease");
                    step.breach(NAME, what).section("thesis, 6.4.1")
                };
                if self.has_lease_notes { self.finding.violated(breach) } else { self.finding.doubted(breach) }
            }
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(missing_commit(model))
    }
}
