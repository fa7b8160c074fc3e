//! Diagnoses a wrong answer about a text that was built by appends, by its difference from a possible answer.
//!
//! ```text
//! possible   answer
//! a;b;       a;         stale read
//! a;b;       b;         lost write
//! a;b;       a;b;a;     a write took effect twice
//! ```

use super::{Case, Diagnosis, Kind};
use crate::history::{Answer, Call, Operation};

pub(super) fn diagnose(case: &Case<'_>) -> Diagnosis {
    let unknown = Diagnosis::without_path(Kind::Other, None);
    let Some((_, Answer::Value(wrong))) = &case.culprit.answered else { return unknown };
    let wrong = wrong.as_deref().unwrap_or_default();

    for answer in case.possible_answers {
        let Answer::Value(possible) = answer else { continue };
        let possible = possible.as_deref().unwrap_or_default();

        if let Some(append) = find_inserted(&case.on_key, possible, wrong) {
            // It can be an append that has not begun yet.
            let has_begun = append.asked < case.culprit.returned_at();
            return Diagnosis::without_path(if has_begun { Kind::AppliedTwice } else { Kind::UnwrittenValue }, None);
        }
        if find_inserted(&case.failed_on_key, possible, wrong).is_some() {
            return Diagnosis::without_path(Kind::RejectedWrite, None);
        }
        let is_counter = case.on_key.iter().any(|op| matches!(op.call, Call::Increment(_)));
        if possible.starts_with(wrong) && !is_counter {
            return Diagnosis::without_path(Kind::StaleRead, None);
        }
        if find_inserted(&case.on_key, wrong, possible).is_some() {
            return Diagnosis::without_path(Kind::LostWrite, None);
        }
    }
    unknown
}

/// Returns the append whose text turns `short` into `long`, if it is inserted somewhere.
fn find_inserted<'a>(operations: &[&'a Operation], short: &[u8], long: &[u8]) -> Option<&'a Operation> {
    let length = long.len().checked_sub(short.len()).filter(|length| *length > 0)?;
    let common_start = short.iter().zip(long).take_while(|(one, other)| one == other).count();
    let common_end = short.iter().rev().zip(long.iter().rev()).take_while(|(one, other)| one == other).count();

    // The text can lie at each offset before which and after which the two are equal.
    let offsets = short.len() - common_end..=common_start;
    operations.iter().copied().find(|op| {
        let Call::Append(text) = &op.call else { return false };
        text.len() == length && offsets.clone().any(|offset| long[offset..].starts_with(text))
    })
}
