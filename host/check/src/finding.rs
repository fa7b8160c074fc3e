//! The first violation that a checker finds, and the number of steps that it has examined.

use crate::compat::violation::Kept;
use crate::model::Model;
use crate::{Breach, Missing, Status};

/// The first violation that a checker found, and a doubt: a violation that depends on a missing kind of note.
///
/// Guests need not write every kind of note. But if a guest writes a kind at all, a missing note of that kind is a
/// violation. Until the first note of the kind, the checker only doubts.
#[derive(Clone, Debug, Default)]
pub(super) struct Finding {
    /// The number of steps that the checker has compared with its rule.
    pub(super) examined: usize,
    violation: Option<Box<Kept>>,
    doubt: Option<Box<Kept>>,
    excused: Option<Box<Excused>>,
}

/// A violation that proves no bug, because clocks did not agree.
#[derive(Clone, Debug)]
pub(super) struct Excused {
    pub(super) violation: Kept,
    /// The clock fault, as a clause.
    clocks: String,
}

impl Excused {
    pub(super) fn status(&self) -> Status {
        Status::Unobserved(Missing::Clocks(self.clocks.clone()))
    }
}

impl Finding {
    #[inline]
    pub(super) fn is_violated(&self) -> bool {
        self.violation.is_some()
    }

    pub(super) fn violation(&self) -> Option<&Kept> {
        self.violation.as_deref()
    }

    /// Removes the violation, and returns it.
    pub(super) fn take(&mut self) -> Option<Breach> {
        self.violation.take().map(|kept| kept.breach)
    }

    /// Records a violation. Only the first one counts.
    #[cold]
    pub(super) fn violated(&mut self, breach: impl FnOnce() -> Breach) {
        if self.violation.is_none() {
            self.violation = Some(Box::new(breach().into()));
        }
    }

    /// Records a violation. If `clocks` says that clocks did not agree, it proves no bug.
    #[cold]
    pub(super) fn violated_unless(&mut self, clocks: Option<String>, breach: impl FnOnce() -> Breach) {
        match clocks {
            None => self.violated(breach),
            Some(clocks) if self.excused.is_none() => {
                self.excused = Some(Box::new(Excused { violation: breach().into(), clocks }));
            }
            Some(_) => {}
        }
    }

    pub(super) fn excused(&self) -> Option<&Excused> {
        self.excused.as_deref()
    }

    /// Records a doubt: a violation if the missing kind of note ever appears.
    #[cold]
    pub(super) fn doubted(&mut self, breach: impl FnOnce() -> Breach) {
        if self.violation.is_none() && self.doubt.is_none() {
            self.doubt = Some(Box::new(breach().into()));
        }
    }

    /// The doubt was wrong.
    pub(super) fn dismiss(&mut self) {
        self.doubt = None;
    }

    /// The missing kind of note has appeared, so the doubt becomes a violation.
    #[cold]
    pub(super) fn confirm(&mut self) {
        if let Some(doubt) = self.doubt.take() {
            // The doubt is older than any violation since.
            self.violation = Some(doubt);
        }
    }

    /// Returns the result. `missing` is the event or note that the run lacks, if any.
    pub(super) fn status(&self, missing: Option<Missing>) -> Status {
        match (&self.violation, &self.excused, missing) {
            (Some(violation), ..) => violation.breach.clone().into(),
            (None, Some(excused), _) => excused.status(),
            (None, None, Some(missing)) => Status::Unobserved(missing),
            (None, None, None) => Status::Held,
        }
    }

    /// Returns the result of a rule that needs all logs, and some things that the run must have had, each with its name.
    pub(super) fn status_of_logs(&self, model: &Model, needed: &[(bool, &str)]) -> Status {
        match needed.iter().find(|(has_had, _)| !has_had) {
            Some((_, name)) => self.status(Some(Missing::any(name))),
            None => self.status(model.gap.clone()),
        }
    }
}

/// Without any noted commit, properties of committed entries are inconclusive.
pub(super) fn missing_commit(model: &Model) -> Option<Missing> {
    (model.committed_to() == 0).then(|| Missing::any("commit"))
}
