//! The verdicts of `conformance`, which runs a Raft node in all situations that raftbox knows.
//!
//! A [`Case`] is one scenario with one seed, and belongs to a group. It is *not applicable* if the node lacks a feature
//! that it needs.

use crate::cli::exit_code::{self, of_conclusion};
use raftbox_tools::conformance::{Case, Verdict};
use raftbox_tools::scope::Scope;
use raftbox_tools::search::Conclusion;

/// The results so far.
pub(crate) struct Results<'a> {
    pub(crate) cases: &'a [Case],
    /// The verdict of each case, once it has ended.
    pub(crate) verdicts: Vec<Option<Verdict>>,
}

impl Results<'_> {
    /// Returns the cases that have ended, with their verdicts.
    pub(crate) fn judged(&self) -> impl Iterator<Item = (&Case, &Verdict)> {
        self.cases.iter().zip(&self.verdicts).filter_map(|(case, verdict)| Some((case, verdict.as_ref()?)))
    }

    pub(crate) fn judged_in(&self, group: &str) -> impl Iterator<Item = (&Case, &Verdict)> {
        self.judged().filter(move |(case, _)| case.group == group)
    }

    pub(crate) fn is_complete(&self, group: &str) -> bool {
        self.cases.iter().zip(&self.verdicts).all(|(case, verdict)| case.group != group || verdict.is_some())
    }

    pub(crate) fn total_counts(&self) -> VerdictCounts {
        VerdictCounts::of(self.verdicts.iter().flatten())
    }

    /// Returns the exit code. A failure counts more than missing cases.
    pub(crate) fn exit_code(&self) -> u8 {
        let failures = self.judged().flat_map(|(_, verdict)| match verdict {
            Verdict::Violated(failures) => failures.as_slice(),
            _ => &[],
        });
        let conclusion = Conclusion::of(failures, &Scope::default(), None);
        let counts = self.total_counts();

        if conclusion != Conclusion::Pass {
            of_conclusion(conclusion)
        } else if counts.runs() < self.cases.len() {
            of_conclusion(Conclusion::Interrupted)
        } else if counts.has_tested_nothing() {
            exit_code::NO_RESULT
        } else {
            exit_code::SUCCESS
        }
    }
}

/// A row of the table.
#[derive(Default)]
pub(crate) struct VerdictCounts {
    pub(crate) passed: usize,
    pub(crate) violated: usize,
    pub(crate) not_applicable: usize,
}

impl VerdictCounts {
    pub(crate) fn of<'a>(verdicts: impl Iterator<Item = &'a Verdict>) -> Self {
        let mut counts = Self::default();
        for verdict in verdicts {
            match verdict {
                Verdict::Passed => counts.passed += 1,
                Verdict::Violated(_) => counts.violated += 1,
                Verdict::NotApplicable(_) => counts.not_applicable += 1,
            }
        }
        counts
    }

    pub(crate) fn runs(&self) -> usize {
        self.passed + self.violated + self.not_applicable
    }

    pub(crate) fn has_tested_nothing(&self) -> bool {
        self.passed == 0 && self.violated == 0
    }
}
