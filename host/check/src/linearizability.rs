//! Linearizability: each operation could have taken effect at one point between its request and its answer. The verdict
//! depends only on the clients' history, and is reached at the end of the run.

use super::verdict::Verdict;
use crate::history::History;
use crate::history::judgement::{Doubt, missing};
use crate::history::linearizability::{self, Counterexample, Options, check, explain, in_one_line};
use crate::history::recorder::Recorder;
use raftbox_event::units::seconds;

/// The reason why the clients' history is not linearizable. Each operation is named by the event of its request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contradiction {
    /// The operation whose answer no order explains.
    pub culprit: u64,
    /// Answers that would have been possible.
    pub instead: Vec<String>,
    /// The operations that contradict it together.
    pub conflict: Vec<u64>,
    /// The operations that wrote the values which these read.
    pub seen: Vec<u64>,
}

/// The contradiction in a history; `None` if it is linearizable or undecided.
pub(super) fn contradiction(recorder: &Recorder) -> Option<Contradiction> {
    let history = recorder.history();
    let linearizability::Verdict::Not(found) = check(&history, Options::default()).verdict else { return None };
    Some(Contradiction::new(&history, &found, |place| place))
}

impl Contradiction {
    /// The contradiction that a check has found. `event` returns the event of a place of the history.
    pub(super) fn new(history: &History, found: &Counterexample, event: impl Fn(u64) -> u64) -> Self {
        let asked = |place: &usize| event(history.operations[*place].asked);
        Self {
            culprit: asked(&found.culprit),
            instead: found.instead.iter().map(ToString::to_string).collect(),
            conflict: found.conflict.iter().map(asked).collect(),
            seen: found.seen.iter().map(asked).collect(),
        }
    }
}

impl Recorder {
    /// Explains why the answers so far are not linearizable; `None` if they are.
    #[doc(hidden)]
    #[must_use]
    pub fn contradiction(&self) -> Option<Contradiction> {
        contradiction(self)
    }
}

/// The verdict on a history.
pub(super) fn verdict(recorder: &Recorder) -> Verdict {
    let history = recorder.history();
    match missing(&history, None) {
        Some(Doubt::NoAnswer) => return Verdict::Unobserved { missing: "an answer to a client".into() },
        Some(_) => return Verdict::Unobserved { missing: "an answer that shows a value".into() },
        None => {}
    }
    match check(&history, Options::default()).verdict {
        linearizability::Verdict::Linearizable => Verdict::Pass,
        linearizability::Verdict::Unknown(key) => {
            let why = format!("key {} has too many possible orders of operations", crate::history::shown(&key));
            Verdict::Unknown { why }
        }
        linearizability::Verdict::Not(found) => {
            let event = history.operations[found.culprit].answered.as_ref().map_or(0, |(event, _)| *event);
            let lines = explain(&history, &found, |place| seconds(recorder.time(place)));
            Verdict::Violated { event, at: recorder.time(event), what: in_one_line(&lines) }
        }
    }
}
