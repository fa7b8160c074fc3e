//! The functions of earlier releases that take a failure as text, a [`Broken`] or a [`Verdict`].
//!
//! raftbox itself now works on a [`Breach`] or a [`Ruling`], which have fields. So each function converts its
//! arguments, and calls the current one. An *account* is the short explanation of a failure, and the *story* has a
//! sentence for each important event of a run.

use crate::evidence::Evidence;
use crate::failure::FailureAccount;
use crate::story::{self, Entry};
use raftbox_check::{Breach, Checkers, Ruling, Verdict};
use raftbox_event::{Event, EventNumber, Micros};
use raftbox_observe::EventRef;
use raftbox_scenario::compat::released::failures::Broken;
use raftbox_scenario::judgement::{EXPECTATION, Failure};
use raftbox_scenario::plan::Plan;

/// Returns the failure that an account would explain: the first one with an event. A failed expectation and a failed
/// check of determinism do not count.
#[must_use]
pub fn first(failures: &[Broken]) -> Option<&Broken> {
    failures
        .iter()
        .find(|failure| failure.event.is_some() && ![EXPECTATION, "determinism"].contains(&failure.property.as_str()))
}

/// The story of a finished run, with a sentence for each violated property. `entries` has the other sentences, each
/// with the number of the event that completed it. `end` is the number and the time of the last event.
///
/// A sentence stands at the time of its violation. There is one exception: only the whole run shows some violations. If
/// such a violation is earlier than all that the checkers saw during the run, its sentence stands at the end. So the
/// `raftbox` command can print the story during the run.
#[must_use]
pub fn with_violations(
    entries: Vec<(u64, Entry)>,
    checkers: &Checkers,
    verdicts: &[(&'static str, Verdict)],
    end: (u64, Micros),
) -> Vec<Entry> {
    let entries = entries.into_iter().map(|(event, entry)| (EventNumber::new(event), entry)).collect();
    story::with_violations(entries, checkers, &Ruling::from_released(verdicts), EventRef { event: end.0, at: end.1 })
}

impl Evidence {
    /// Reads the events of a run. For Raft guests it keeps only what this failure needs.
    #[must_use]
    pub fn of<'a>(plan: &Plan, events: impl Iterator<Item = (Micros, Event<'a>)>, failure: Option<&Broken>) -> Self {
        let breach = failure.and_then(|failure| Failure::load(failure).breach);
        Self::collect(plan, events, breach.as_ref(), &mut |_| None)
    }
}

impl FailureAccount {
    /// Returns the account of a failure, from the evidence for it.
    #[must_use]
    pub fn of(evidence: &Evidence, Broken { property, what, .. }: &Broken) -> Self {
        Self::new(evidence, &Breach::from_released(property, evidence.end, what))
    }
}
