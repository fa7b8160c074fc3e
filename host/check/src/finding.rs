//! The result of one checker so far: its first violation, and the number of steps that it has examined.
//!
//! Each checker owns a [`Finding`], and turns it into a [`Status`] at the end. It can record a violation in three ways:
//!
//! - A *certain* violation fails the property.
//! - A *provisional* one counts only if a later step confirms it. For example, S1 applies entry 3, but has noted no
//!   commit. A node need not note (report) its commits at all, so this is a violation only once any commit is noted.
//! - An *excused* one proves no bug, because clocks did not agree. It makes the property inconclusive.
//!
//! Only the first violation of each sort is kept. The methods take a closure, so that later ones are never formatted.

use crate::model::Model;
use crate::{Breach, Missing, Status};

/// The violations that a checker has found, and its evidence.
#[derive(Clone, Debug, Default)]
pub(super) struct Finding {
    /// The number of steps that the checker has compared with its rule, including those that keep it. With 0, the
    /// property is reported as not judged.
    pub(super) examined: usize,
    violation: Option<Box<Breach>>,
    provisional: Option<Box<Breach>>,
    excused: Option<Box<Excused>>,
}

/// A violation that proves no bug, because clocks did not agree.
#[derive(Clone, Debug)]
pub(super) struct Excused {
    pub(super) violation: Breach,
    /// The clock fault in words, such as "S1's clock was set back by 1.000 s at 2.000 s".
    clock_fault: String,
}

impl Excused {
    pub(super) fn status(&self) -> Status {
        Status::Unobserved(Missing::Clocks(self.clock_fault.clone()))
    }
}

impl Finding {
    #[inline]
    pub(super) fn is_violated(&self) -> bool {
        self.violation.is_some()
    }

    pub(super) fn violation(&self) -> Option<&Breach> {
        self.violation.as_deref()
    }

    /// Removes the violation, and returns it.
    pub(super) fn take_violation(&mut self) -> Option<Breach> {
        self.violation.take().map(|breach| *breach)
    }

    /// Records a violation. Only the first one counts.
    #[cold]
    pub(super) fn record_violation(&mut self, breach: impl FnOnce() -> Breach) {
        if self.violation.is_none() {
            self.violation = Some(Box::new(breach()));
        }
    }

    /// Records a violation, which is excused if there is a `clock_fault`.
    #[cold]
    pub(super) fn record_unless_excused(&mut self, clock_fault: Option<String>, breach: impl FnOnce() -> Breach) {
        let Some(clock_fault) = clock_fault else { return self.record_violation(breach) };
        if self.excused.is_none() {
            self.excused = Some(Box::new(Excused { violation: breach(), clock_fault }));
        }
    }

    pub(super) fn excused(&self) -> Option<&Excused> {
        self.excused.as_deref()
    }

    /// Records a violation that counts only after [`confirm_provisional`](Self::confirm_provisional).
    #[cold]
    pub(super) fn record_provisional(&mut self, breach: impl FnOnce() -> Breach) {
        if self.violation.is_none() && self.provisional.is_none() {
            self.provisional = Some(Box::new(breach()));
        }
    }

    /// Drops the provisional violation, if there is one.
    pub(super) fn dismiss_provisional(&mut self) {
        self.provisional = None;
    }

    /// Makes the provisional violation certain, if there is one.
    #[cold]
    pub(super) fn confirm_provisional(&mut self) {
        if let Some(provisional) = self.provisional.take() {
            // It was recorded before any certain violation, so it is the first.
            self.violation = Some(provisional);
        }
    }

    /// Returns the result. `missing` is the event or note that the run lacks, if any. A violation counts despite it.
    pub(super) fn status(&self, missing: Option<Missing>) -> Status {
        if let Some(violation) = &self.violation {
            return Status::Violated(violation.clone());
        }
        if let Some(excused) = &self.excused {
            return excused.status();
        }
        missing.map_or(Status::Held, Status::Unobserved)
    }

    /// Returns the result of a rule that also needs the logs of all nodes to be known.
    pub(super) fn status_needing_logs(&self, model: &Model, missing: Option<Missing>) -> Status {
        self.status(missing.or_else(|| model.unknown_log.clone()))
    }

    /// Returns that the run lacks any `noun`, such as "commit", if the checker has examined nothing.
    pub(super) fn missing_evidence(&self, noun: &str) -> Option<Missing> {
        missing_unless(self.examined > 0, noun)
    }
}

/// Returns that the run lacks any `noun`, unless one was observed.
pub(super) fn missing_unless(was_observed: bool, noun: &str) -> Option<Missing> {
    if was_observed { None } else { Some(Missing::any(noun)) }
}

/// Without any noted commit, properties of committed entries are inconclusive.
pub(super) fn missing_commit(model: &Model) -> Option<Missing> {
    missing_unless(model.highest_commit() > 0, "commit")
}

/// Without any election, properties of leaders are inconclusive.
pub(super) fn missing_leader(model: &Model) -> Option<Missing> {
    missing_unless(!model.leaderships.is_empty(), "leader")
}
