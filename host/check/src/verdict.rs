//! Verdicts, and the first violation that a checker finds.

use super::model::{Model, Seen};
use raftbox_event::Micros;
use raftbox_observe::Observed;
use serde::Serialize;

/// The verdict on a property in a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// The property held, and the run has the events to show it.
    Pass,
    /// The property was violated.
    Violated {
        /// The number of the event that showed it, from 0.
        event: u64,
        /// The time of that event.
        at: Micros,
        /// A description of the violation.
        what: String,
    },
    /// The run lacks the events that would show whether the property held.
    Unobserved {
        /// The missing event or note, for example "a commit". After a colon, what happened instead.
        missing: String,
    },
    /// The checker could not decide.
    Unknown {
        /// Why.
        why: String,
    },
}

impl Verdict {
    /// Whether the property was violated.
    #[must_use]
    pub fn is_violated(&self) -> bool {
        matches!(self, Self::Violated { .. })
    }

    /// Why the verdict is inconclusive, for example "no commit was observed"; `None` if it is not.
    #[must_use]
    pub fn inconclusive(&self) -> Option<String> {
        match self {
            Self::Pass | Self::Violated { .. } => None,
            Self::Unobserved { missing } => {
                if let Some((needed, instead)) = missing.split_once(": ") {
                    return Some(format!("this needs {needed}, but {instead}"));
                }
                let noun = missing.strip_prefix("a ").or_else(|| missing.strip_prefix("an "));
                Some(match noun {
                    Some(noun) => format!("no {noun} was observed"),
                    None => format!("{missing} was not observed"),
                })
            }
            Self::Unknown { why } => Some(why.clone()),
        }
    }
}

/// The first violation of a property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The number of the event that showed it, from 0.
    pub event: u64,
    /// The time of that event.
    pub at: Micros,
    /// A description of the violation.
    pub what: String,
}

impl From<&Violation> for Verdict {
    fn from(Violation { event, at, what }: &Violation) -> Self {
        Self::Violated { event: *event, at: *at, what: what.clone() }
    }
}

/// The first violation that a checker found, and a doubt: a violation that depends on a missing kind of note.
///
/// Guests need not write every kind of note. But if a guest writes a kind at all, a missing note of that kind is a
/// violation. Until the first note of the kind, the checker only doubts.
#[derive(Clone, Debug, Default)]
pub(super) struct Finding {
    violation: Option<Box<Violation>>,
    doubt: Option<Box<Violation>>,
    excused: Option<Box<Excused>>,
}

/// A violation that proves no bug, because clocks did not agree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Excused {
    pub(super) violation: Violation,
    /// The clock fault, as a clause.
    pub(super) clocks: String,
}

impl From<&Excused> for Verdict {
    fn from(excused: &Excused) -> Self {
        Self::Unobserved { missing: format!("accurate clocks: {}", excused.clocks) }
    }
}

impl Finding {
    #[inline]
    pub(super) fn is_violated(&self) -> bool {
        self.violation.is_some()
    }

    pub(super) fn violation(&self) -> Option<&Violation> {
        self.violation.as_deref()
    }

    /// Records a violation. Only the first one counts.
    #[cold]
    pub(super) fn violated(&mut self, seen: &Seen, what: impl FnOnce() -> String) {
        if self.violation.is_none() {
            self.violation = Some(Box::new(violation(seen, what)));
        }
    }

    /// Records a violation. If `clocks` says that clocks did not agree, it proves no bug.
    #[cold]
    pub(super) fn violated_unless(&mut self, seen: &Seen, clocks: Option<String>, what: impl FnOnce() -> String) {
        match clocks {
            None => self.violated(seen, what),
            Some(clocks) if self.excused.is_none() => {
                self.excused = Some(Box::new(Excused { violation: violation(seen, what), clocks }));
            }
            Some(_) => {}
        }
    }

    pub(super) fn excused(&self) -> Option<&Excused> {
        self.excused.as_deref()
    }

    /// Records a violation by an event that is no transition of the model. Only the first one counts.
    #[cold]
    pub(super) fn violated_at(&mut self, observed: &Observed<'_>, what: impl FnOnce() -> String) {
        if self.violation.is_none() {
            self.violation = Some(Box::new(Violation { event: observed.index, at: observed.at, what: what() }));
        }
    }

    /// Records a doubt: a violation if the missing kind of note ever appears.
    #[cold]
    pub(super) fn doubted(&mut self, seen: &Seen, what: impl FnOnce() -> String) {
        if self.violation.is_none() && self.doubt.is_none() {
            self.doubt = Some(Box::new(violation(seen, what)));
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

    /// The verdict. `missing` names the event or note that the run lacks, if any.
    pub(super) fn verdict(&self, missing: Option<&str>) -> Verdict {
        match (&self.violation, &self.excused, missing) {
            (Some(violation), ..) => violation.as_ref().into(),
            (None, Some(excused), _) => excused.as_ref().into(),
            (None, None, Some(missing)) => Verdict::Unobserved { missing: missing.to_owned() },
            (None, None, None) => Verdict::Pass,
        }
    }
}

/// Without any noted commit, properties of committed entries are inconclusive.
pub(super) fn missing_commit(model: &Model) -> Option<&'static str> {
    (model.committed_to() == 0).then_some("a commit")
}

fn violation(seen: &Seen, what: impl FnOnce() -> String) -> Violation {
    Violation { event: seen.event, at: seen.at, what: what() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_inconclusive_verdict_says_what_is_missing() {
        let missing = |missing: &str| Verdict::Unobserved { missing: missing.into() }.inconclusive();
        assert_eq!(missing("a commit").as_deref(), Some("no commit was observed"));
        assert_eq!(missing("an applied entry").as_deref(), Some("no applied entry was observed"));
        assert_eq!(missing("the end of the run").as_deref(), Some("the end of the run was not observed"));
        let clocks = missing("accurate clocks: S1's clock was set back by 1.000 s at 2.000 s");
        let instead = "this needs accurate clocks, but S1's clock was set back by 1.000 s at 2.000 s";
        assert_eq!(clocks.as_deref(), Some(instead));
        assert_eq!(Verdict::Pass.inconclusive(), None);
    }
}
