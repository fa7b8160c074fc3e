//! Clients see the cluster as one copy of the data, without stale reads or lost writes (paper, 8). Each operation must
//! seem to take effect at one instant between its request and its answer. If the check of a key needs more than 64 MiB,
//! the verdict is `unknown`.
//!
//! ```text
//! C1   |-- put x 1 --|   |-- put x 2 --|
//! C2                                       |-- get x: 1 --|      <- violation
//! ```
//!
//! The verdict depends only on the clients' *history*: their requests and answers. It is reached at the end of the run.
//! `history/linearizability.rs` searches for an order of the operations, and this file turns its result into a ruling.
//!
//! Each request and each answer has a position in the history. For a [`Recorder`], that is the number of its event.
//!
//! - Inconclusive without: an answer to a client that shows a value
//! - Servers need: a history from the built-in client or your own

use super::{Breach, BreachKind, Missing, Ruling, Status};
use crate::history::History;
use crate::history::contrast::Contrast;
use crate::history::diagnosis::Diagnosis;
use crate::history::judgement::{InconclusiveReason, missing_evidence};
use crate::history::linearizability::{self, Counterexample, Options, check, explain, in_one_line};
use crate::history::recorder::Recorder;
use raftbox_event::EventNumber;
use raftbox_event::units::seconds;
use raftbox_observe::EventRef;

pub(super) const NAME: &str = "linearizability";
pub(super) const CLAIM: &str = "One order of operations explains every answer";

/// The reason why the clients' history is not linearizable. Each operation is named by the event of its request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Contradiction {
    /// The operation whose answer no order explains.
    pub culprit: u64,
    /// Answers that would have been possible.
    pub instead: Vec<String>,
    /// The operations that contradict it together.
    pub conflict: Vec<u64>,
    /// The operations that wrote the values which these read.
    pub seen: Vec<u64>,
    /// The cause of the wrong answer. An anomaly of transactions has none.
    pub diagnosis: Option<Diagnosis>,
}

impl Contradiction {
    /// Returns the event of the request whose answer no order explains.
    #[must_use]
    pub fn culprit_request(&self) -> EventNumber {
        EventNumber::new(self.culprit)
    }

    /// Returns the events of the requests that contradict that answer together.
    pub fn conflicting_requests(&self) -> impl Iterator<Item = EventNumber> {
        self.conflict.iter().copied().map(EventNumber::new)
    }

    /// Converts a counterexample. `event_at` returns the event at a position of the history.
    pub(super) fn new(
        history: &History,
        counterexample: &Counterexample,
        diagnosis: Diagnosis,
        event_at: impl Fn(u64) -> u64,
    ) -> Self {
        let request_event = |operation: &usize| event_at(history.operations[*operation].asked);
        Self {
            culprit: request_event(&counterexample.culprit),
            instead: Contrast::of(history, counterexample).possible,
            conflict: counterexample.conflict.iter().map(request_event).collect(),
            seen: counterexample.seen.iter().map(request_event).collect(),
            diagnosis: Some(Diagnosis { deciding_write: diagnosis.deciding_write.map(&event_at), ..diagnosis }),
        }
    }
}

impl Recorder {
    /// Explains why the answers so far are not linearizable; `None` if they are.
    #[must_use]
    pub fn contradiction(&self) -> Option<Contradiction> {
        let history = self.history();
        let linearizability::Verdict::Not(counterexample) = check(&history, Options::default()).verdict else {
            return None;
        };
        let diagnosis = Diagnosis::of(&history.operations, &[], &counterexample);
        Some(Contradiction::new(&history, &counterexample, diagnosis, |position| position))
    }
}

/// The verdict on a history.
pub(super) fn ruling(recorder: &Recorder) -> Ruling {
    let history = recorder.history();
    Ruling::new(NAME, status(recorder, &history)).after_examining(count_answers(&history))
}

/// Counts the operations that have an answer.
pub(super) fn count_answers(history: &History) -> usize {
    history.operations.iter().filter(|operation| operation.answered.is_some()).count()
}

fn status(recorder: &Recorder, history: &History) -> Status {
    // A history in which no answer shows a value proves nothing.
    match missing_evidence(history, None) {
        Some(InconclusiveReason::NoAnswer) => return Status::Unobserved(Missing::any("answer to a client")),
        Some(_) => return Status::Unobserved(Missing::any("answer that shows a value")),
        None => {}
    }

    match check(history, Options::default()).verdict {
        linearizability::Verdict::Linearizable => Status::Held,
        linearizability::Verdict::Unknown(key) => {
            let why = format!("key {} has too many possible orders of operations", crate::history::shown(&key));
            Status::Unknown(why)
        }
        linearizability::Verdict::Not(counterexample) => {
            // The violation shows when the wrong answer reaches its client.
            let event = history.operations[counterexample.culprit].answered.as_ref().map_or(0, |(event, _)| *event);
            let moment = EventRef { event, at: recorder.time(event) };
            let diagnosis = Diagnosis::of(&history.operations, &[], &counterexample);
            let describe_position = |position| seconds(recorder.time(position));
            wrong_answer_breach(history, &counterexample, diagnosis, moment, describe_position).into()
        }
    }
}

/// Returns the violation that a counterexample shows. `describe_position` names a position of the history.
pub(super) fn wrong_answer_breach(
    history: &History,
    counterexample: &Counterexample,
    diagnosis: Diagnosis,
    moment: EventRef,
    describe_position: impl Fn(u64) -> String,
) -> Breach {
    let cause = Some(diagnosis.to_string());
    let answer = Some(Contrast::of(history, counterexample).wrong);
    let explanation = explain(history, counterexample, describe_position);
    Breach::new(NAME, moment, in_one_line(&explanation)).kind(BreachKind::WrongAnswer { cause, answer })
}
