//! Writes a counterexample to linearizability as text.
//!
//! The first line has the *culprit*: the operation with the first impossible answer. The next ones list the answers
//! that would have been right, the operations that contradict the culprit, and the writers of the values that these
//! have read.

use super::Counterexample;
use crate::history::contrast::Contrast;
use crate::history::{History, Operation, shown};

/// The most operations of one kind that are listed.
const SHOWN_MAX: usize = 8;

/// The most answers that are listed.
const ANSWERS_MAX: usize = 3;

/// Explains a counterexample in at most 20 lines. `name_time` names a time of the history, for example as "line 7".
#[must_use]
pub fn explain(history: &History, found: &Counterexample, name_time: impl Fn(u64) -> String) -> Vec<String> {
    let interval = |operation: &Operation| match &operation.answered {
        Some((returned_at, _)) => format!("{} to {}", name_time(operation.asked), name_time(*returned_at)),
        None => format!("from {} on", name_time(operation.asked)),
    };

    let culprit = &history.operations[found.culprit];
    let contrast = Contrast::of(history, found);
    let (call, _) = culprit.words();
    let wrong = format!("{call} of {} → {}", shown(&culprit.key), contrast.wrong);
    let mut lines =
        vec![format!("{}: {wrong}, but no order of the operations explains this answer", interval(culprit))];
    match culprit.on_collection() {
        Some((_, reason)) => lines.push(reason.into()),
        None => lines.extend(describe_possible_answers(contrast.possible)),
    }

    let sections = [("it conflicts with:", &found.conflict), ("the values they read were written by:", &found.seen)];
    for (title, indexes) in sections {
        if !indexes.is_empty() {
            lines.push(title.to_owned());
        }
        // The last operations are closest to the answer.
        let omitted = indexes.len().saturating_sub(SHOWN_MAX);
        if omitted > 0 {
            lines.push(format!("  {omitted} earlier operations, and"));
        }
        for index in &indexes[omitted..] {
            let operation = &history.operations[*index];
            lines.push(format!("  {}: {operation}", interval(operation)));
        }
    }

    if found.conflict.is_empty() {
        lines.push("no operation before it can lead to this answer".to_owned());
    }
    lines
}

/// Joins the lines of an explanation.
pub fn in_one_line(lines: &[String]) -> String {
    let mut text = String::new();
    for line in lines {
        if text.ends_with(':') {
            text += " ";
        } else if !text.is_empty() {
            text += "; ";
        }
        text += line.trim();
    }
    text
}

/// Returns the line about the answers that would have been possible, if any are known.
fn describe_possible_answers(mut answers: Vec<String>) -> Option<String> {
    if answers.is_empty() {
        return None;
    }
    let omitted = answers.len().saturating_sub(ANSWERS_MAX);
    answers.truncate(ANSWERS_MAX);
    match omitted {
        0 => {}
        1 => answers.push("another one".into()),
        _ => answers.push(format!("{omitted} others")),
    }
    Some(format!("possible answers: {}", answers.join(" or ")))
}
