//! A [`Ruling`] as text, in the form that the JSON of a run has.

use crate::{Missing, Ruling, Status};
use raftbox_event::Micros;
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
}

impl Ruling {
    /// Returns the property with its verdict.
    #[must_use]
    pub fn verdict(&self) -> (&'static str, Verdict) {
        let unobserved = |missing| Verdict::Unobserved { missing };
        let verdict = match &self.status {
            Status::Held => Verdict::Pass,
            Status::Violated(breach) => {
                Verdict::Violated { event: breach.event.get(), at: breach.at, what: breach.to_string() }
            }
            Status::Unobserved(Missing::Any(noun)) => {
                let article = if noun.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
                unobserved(format!("{article} {noun}"))
            }
            Status::Unobserved(Missing::The(noun)) => unobserved(format!("the {noun}")),
            Status::Unobserved(Missing::Clocks(fault)) => unobserved(format!("accurate clocks: {fault}")),
            Status::Unknown(why) => Verdict::Unknown { why: why.clone() },
        };
        (self.property, verdict)
    }
}
