//! Verdicts and violations in the form of earlier releases, which is text.
//!
//! Today a violation is a [`Breach`] with fields, and the result for a property is a [`Ruling`]. But public functions
//! of earlier releases and saved results of searches pass the old texts back to raftbox. Only this file parses the
//! checkers' sentences, and only for them.

use super::violation::Violation;
use crate::mentions::number_after;
use crate::programs::{LIVENESS, PROGRAMS};
use crate::{Breach, BreachKind, Caveat, Checkers, LINEARIZABILITY, Missing, Ruling, Status};
use raftbox_event::{Endpoint, Micros};
use raftbox_observe::EventRef;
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

impl From<&Violation> for Verdict {
    fn from(Violation { event, at, what }: &Violation) -> Self {
        Self::Violated { event: *event, at: *at, what: what.clone() }
    }
}

impl Checkers {
    /// The verdict for each property, as if the run ended here.
    #[must_use]
    pub fn verdicts(&self) -> Vec<(&'static str, Verdict)> {
        Ruling::verdicts(&self.rulings())
    }

    /// The first violation so far, with its property. `acknowledged-writes`, `linearizability` and `liveness` depend on
    /// the end of the run, so only [`verdicts`](Self::verdicts) reports them.
    #[must_use]
    pub fn first_violation(&self) -> Option<(&'static str, &Violation)> {
        self.earliest_violation().map(|(property, kept)| (property, &kept.released))
    }
}

impl Ruling {
    /// Returns the form of earlier releases. The JSON output of the `raftbox` command has that form too.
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

    /// Returns the first verdict on each property.
    #[must_use]
    pub fn verdicts(rulings: &[Self]) -> Vec<(&'static str, Verdict)> {
        rulings.chunk_by(|one, next| one.property == next.property).map(|same| same[0].verdict()).collect()
    }

    /// Reads the verdicts that a released function gets. These functions ignore unobserved properties, so they are left
    /// out.
    #[must_use]
    pub fn from_released(verdicts: &[(&'static str, Verdict)]) -> Vec<Self> {
        let ruling = |(property, verdict): &(&'static str, Verdict)| {
            let status = match *verdict {
                Verdict::Pass => Status::Held,
                Verdict::Violated { event, at, ref what } => {
                    Breach::from_released(property, EventRef { event, at }, what).into()
                }
                Verdict::Unobserved { .. } => return None,
                Verdict::Unknown { ref why } => Status::Unknown(why.clone()),
            };
            Some(Self::new(property, status))
        };
        verdicts.iter().filter_map(ruling).collect()
    }
}

impl Breach {
    /// Recovers the fields of a violation from its text, as far as they are needed to explain and to group failures. It
    /// prints as the same text.
    pub fn from_released(property: &str, moment: EventRef, text: &str) -> Self {
        let (sentence, caveat) = match text.strip_suffix(&Caveat::PosixNames.to_string()) {
            Some(sentence) => (sentence, Some(Caveat::PosixNames)),
            None => (text, None),
        };
        let breach = Self::new(property.to_owned(), moment, sentence.to_owned()).caveat(caveat);

        let breach = match property {
            // `MACHINE fails TEST: MESSAGE`, or `MACHINE MESSAGE`.
            PROGRAMS if let Some((machine, rest)) = sentence.split_once(' ') => {
                let (test, message) = match rest.strip_prefix("fails ").and_then(|rest| rest.split_once(": ")) {
                    Some((test, message)) => (Some(test.to_owned()), message),
                    None => (None, rest),
                };
                let kind = BreachKind::Exit { test, message: message.to_owned(), is_silent_trap: false };
                Self { culprit: Endpoint::parse(machine), ..breach }.kind(kind)
            }
            // `TIMES: CALL of "KEY" → ANSWER, but no order ...`
            LINEARIZABILITY if let Some((answer, _)) = sentence.split_once(", but no order") => {
                let operation = answer.split_once(": ").map_or(answer, |(_times, operation)| operation);
                let call = operation.split_once(" of \"").map_or(operation, |(call, _key)| call);
                breach.kind(BreachKind::WrongAnswer { call: call.to_owned(), answer: None })
            }
            LIVENESS => breach.kind(BreachKind::Standstill),
            _ => breach,
        };

        // In "with a log up to 9@3, without 4@2", the entry of the violation is the second one.
        breach.entry(number_after(sentence, &["without"])).with_mentions_in(sentence)
    }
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

    #[test]
    fn a_text_names_its_entry_or_its_term() {
        for (what, entry, term) in [
            (
                "S5 was elected leader of term 4 with a log up to 9@3, without 4@2, which S1 had committed",
                Some(4),
                Some(4),
            ),
            ("S1 applied 7@2, but S2 had applied 7@1", Some(7), None),
            ("S1 answered a read at index 12, but has applied only up to 3", Some(12), None),
            ("S1 and S2 both led term 3 (Election Safety, 5.2)", None, Some(3)),
        ] {
            let breach = Breach::from_released("", EventRef::default(), what);
            assert_eq!((breach.entry, breach.term, &*breach.to_string()), (entry, term, what));
        }
    }
}
