//! A history that `raftbox check` has read, and its outcome. A *history* lists the calls and the replies of all
//! clients.
//!
//! The checker refers to each entry by its *position*. Messages turn a position into a line of the file, or into a
//! simulated time if the file is a run.

use raftbox_check::history::edn;
use raftbox_check::history::judgement::Judgement;
use raftbox_check::history::linearizability::Verdict;
use raftbox_check::history::transactions::{Counts, Explanation};
use raftbox_event::units::Size;
use std::time::Duration;

/// A history that was read from a file.
pub(crate) struct LoadedHistory {
    pub(crate) recorded: edn::Recorded,
    /// Returns the time of a position in a run file, which has no lines.
    pub(crate) describe_time: Option<Box<dyn Fn(u64) -> String>>,
    /// A warning about ignored lines, or about entries that had to be sorted.
    pub(crate) warning: Option<String>,
}

impl LoadedHistory {
    pub(crate) fn is_from_run_file(&self) -> bool {
        self.describe_time.is_some()
    }

    pub(crate) fn describe_position(&self, position: u64) -> String {
        match &self.describe_time {
            Some(describe_time) => describe_time(position),
            None => self.recorded.place(position),
        }
    }

    /// Returns the word for this history if it passes.
    pub(crate) fn promise(&self) -> &'static str {
        self.recorded.transactions.as_ref().map_or("linearizable", |transactions| transactions.isolation.adjective())
    }

    /// Counts its operations. A transaction is one.
    pub(crate) fn counts(&self) -> Counts {
        if let Some(transactions) = &self.recorded.transactions {
            return transactions.counts();
        }
        let operations = &self.recorded.history.operations;
        let acknowledged = operations.iter().filter(|operation| operation.answered.is_some()).count();
        Counts { acknowledged, failed: self.recorded.failed().len(), unknown: operations.len() - acknowledged }
    }

    /// Describes the anomaly of its transactions, if they have one.
    pub(crate) fn anomaly(&self, judgement: &Judgement<'_>) -> Option<Explanation> {
        Some(self.recorded.transactions.as_ref()?.explain(judgement.anomaly.as_ref()?))
    }

    pub(crate) fn line(&self, position: u64) -> Option<u64> {
        if self.is_from_run_file() { None } else { self.recorded.line(position) }
    }
}

/// The result for a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Passed,
    Violated,
    Inconclusive,
}

pub(crate) fn outcome(judgement: &Judgement<'_>) -> Outcome {
    match &judgement.checked.report.verdict {
        _ if judgement.is_violated() => Outcome::Violated,
        Verdict::Linearizable if judgement.inconclusive_reason.is_none() => Outcome::Passed,
        _ => Outcome::Inconclusive,
    }
}

/// The numbers of histories with each outcome, and the cost of checking them.
pub(crate) struct Totals {
    pub(crate) passed: usize,
    pub(crate) violated: usize,
    /// The promise that all of them were checked for, if it is the same.
    pub(crate) promise: Option<&'static str>,
    pub(crate) inconclusive: usize,
    pub(crate) cpu_time: Duration,
    /// The most memory that one history has needed.
    pub(crate) memory: Size,
}
