//! Returns the results of real servers and clients (*programs*) in the form of earlier releases.
//!
//! Today the result for a property is a [`Ruling`], and a violation is a [`Breach`] with fields. The released methods
//! here convert them to a [`Verdict`] or a [`Failure`], which have a text instead.

use crate::history::Operation;
use crate::programs::{JudgedHistory, Programs, describe_failure};
use crate::{Breach, Contradiction, Ruling, Verdict};
use raftbox_event::{Endpoint, Micros};

/// A program that failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The program.
    pub program: Endpoint,
    /// The event that showed it, and its time.
    pub event: (u64, Micros),
    /// Its mistake, as words that follow the program's name in a sentence.
    pub what: String,
}

/// A printed history with its verdict. The times of its operations are event numbers.
#[derive(Clone, Debug)]
pub struct Judged {
    /// The property, and whether the history has it.
    pub verdict: (&'static str, Verdict),
    /// The operations.
    pub operations: Vec<Operation>,
    /// The operations that did not happen.
    pub failed: Vec<Operation>,
    /// Why the history is not linearizable, if it is not.
    pub contradiction: Option<Contradiction>,
}

fn failure(breach: &Breach) -> Failure {
    let what = breach.with_caveats(&describe_failure(&breach.kind));
    Failure {
        program: breach.culprit.expect("a failure has its program"),
        event: (breach.event.get(), breach.at),
        what,
    }
}

impl Programs {
    /// The programs that failed, in order.
    #[must_use]
    pub fn failures(&self) -> &[Failure] {
        self.compat_failures.get_or_init(|| self.exit_failures().iter().map(failure).collect())
    }

    /// The verdict for each property.
    #[must_use]
    pub fn verdicts(&self) -> Vec<(&'static str, Verdict)> {
        Ruling::verdicts(&self.rulings(self.judge_history().as_ref()))
    }

    /// The rules for logs that no line has matched, if there are any.
    #[must_use]
    pub fn log_rules(&self) -> Option<(&'static str, Verdict)> {
        self.log_rules_ruling().as_ref().map(Ruling::verdict)
    }

    /// Whether each term had one leader, if the logs of Raft servers name any.
    #[must_use]
    pub fn elections(&self) -> Option<(&'static str, Verdict)> {
        self.election_safety_ruling().as_ref().map(Ruling::verdict)
    }

    /// Whether a server has led after the faults, if logs name roles and the run lasted long enough to tell.
    #[must_use]
    pub fn liveness(&self) -> Option<(&'static str, Verdict)> {
        self.liveness_ruling().as_ref().map(Ruling::verdict)
    }

    /// Whether every program has ended well.
    #[must_use]
    pub fn end(&self) -> (&'static str, Verdict) {
        self.exit_rulings()[0].verdict()
    }

    /// The printed history with its verdict, if there is one.
    #[must_use]
    pub fn judged(&self) -> Option<Judged> {
        let JudgedHistory { ruling, operations, failed, contradiction, .. } = self.judge_history()?;
        Some(Judged { verdict: ruling.verdict(), operations, failed, contradiction })
    }
}
