//! A counterexample as text.

use super::Counterexample;
use crate::history::contrast::Contrast;
use crate::history::{History, Operation, shown};

/// The most operations of one kind that are listed.
const SHOWN_MAX: usize = 8;

/// The most answers that are listed.
const ANSWERS_MAX: usize = 3;

/// Explains a counterexample in at most 20 lines; `place` names a place of the recording.
#[must_use]
pub fn explain(history: &History, found: &Counterexample, place: impl Fn(u64) -> String) -> Vec<String> {
    let culprit = &history.operations[found.culprit];
    let when = |operation: &Operation| match &operation.answered {
        Some((answered, _)) => format!("{} to {}", place(operation.asked), place(*answered)),
        None => format!("from {} on", place(operation.asked)),
    };
    let contrast = Contrast::of(history, found);
    let wrong = format!("{} of {} → {}", culprit.words().0, shown(&culprit.key), contrast.wrong);
    let mut lines = vec![format!("{}: {wrong}, but no order of the operations explains this answer", when(culprit))];
    lines
        .extend(culprit.on_collection().map_or_else(|| possible(contrast.possible), |(_, reason)| Some(reason.into())));
    let mut list = |title: &str, places: &[usize]| {
        if !places.is_empty() {
            lines.push(title.to_owned());
        }
        // The last ones are closest to the answer.
        let more = places.len().saturating_sub(SHOWN_MAX);
        if more > 0 {
            lines.push(format!("  {more} earlier operations, and"));
        }
        lines.extend(places[more..].iter().map(|place| {
            let operation = &history.operations[*place];
            format!("  {}: {operation}", when(operation))
        }));
    };
    list("it conflicts with:", &found.conflict);
    list("the values they read were written by:", &found.seen);
    if found.conflict.is_empty() {
        lines.push("no operation before it can lead to this answer".to_owned());
    }
    lines
}

/// Joins the lines of an explanation.
pub fn in_one_line(lines: &[String]) -> String {
    lines.iter().fold(String::new(), |text, line| match text.chars().last() {
        None => line.trim().to_owned(),
        Some(':') => text + " " + line.trim(),
        Some(_) => text + "; " + line.trim(),
    })
}

/// The answers that would have been possible, if any are known.
fn possible(mut answers: Vec<String>) -> Option<String> {
    let more = answers.len().saturating_sub(ANSWERS_MAX);
    answers.truncate(ANSWERS_MAX);
    if more > 0 {
        answers.push(if more == 1 { "another one".into() } else { format!("{more} others") });
    }
    (!answers.is_empty()).then(|| format!("possible answers: {}", answers.join(" or ")))
}
