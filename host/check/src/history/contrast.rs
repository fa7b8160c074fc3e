//! Shortens a wrong answer and the possible ones so that their difference stays visible.
//!
//! [`shown`] omits the middle of a long value. If two values first differ there, both are cut around that position
//! instead: `"…113;114;101;102;…"` beside `"…113;114;"`.

use super::linearizability::Counterexample;
use super::{Answer, History, VALUE_CHARS_MAX, escaped, shown};

/// The answers of a counterexample, as texts.
#[derive(Clone, Debug)]
pub struct Contrast {
    /// The answer that no order explains.
    pub wrong: String,
    /// The answers that would have been possible.
    pub possible: Vec<String>,
}

impl Contrast {
    /// Shows each possible answer beside the wrong one, and the wrong one beside the most similar of them.
    #[must_use]
    pub fn of(history: &History, found: &Counterexample) -> Self {
        let culprit = &history.operations[found.culprit];
        let mut contrast = Self {
            wrong: culprit.words().1.unwrap_or_else(|| "no answer".into()),
            possible: found.instead.iter().map(ToString::to_string).collect(),
        };
        let (Some((_, Answer::Value(Some(wrong)))), None) = (&culprit.answered, culprit.on_collection()) else {
            return contrast;
        };

        let mut longest_prefix = 0;
        for (answer, text) in found.instead.iter().zip(&mut contrast.possible) {
            let Answer::Value(Some(possible)) = answer else { continue };
            let prefix = common_prefix(wrong, possible);
            *text = shown_around(possible, prefix);
            longest_prefix = longest_prefix.max(prefix);
        }
        contrast.wrong = shown_around(wrong, longest_prefix);
        contrast
    }
}

/// Counts the characters with which the texts of two values both begin.
fn common_prefix(one: &[u8], other: &[u8]) -> usize {
    escaped(one).into_iter().zip(escaped(other)).take_while(|(one, other)| one == other).count()
}

/// Returns a value as a text that has the character at `position`, and some before and after it.
fn shown_around(value: &[u8], position: usize) -> String {
    let letters = escaped(value);
    // `shown` keeps the start of a long value, so an early position is visible there too.
    if letters.len() <= VALUE_CHARS_MAX || position < VALUE_CHARS_MAX / 4 {
        return shown(value);
    }

    let start = position.saturating_sub(VALUE_CHARS_MAX / 2);
    let end = letters.len().min(start + VALUE_CHARS_MAX);
    let before = if start > 0 { "…" } else { "" };
    let after = if end < letters.len() { "…" } else { "" };
    format!("\"{before}{}{after}\"", String::from_iter(&letters[start..end]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_that_differ_anywhere_get_different_short_texts() {
        let value = "é".repeat(100);
        for position in 0..100 {
            let truncated = "é".repeat(position);
            let changed = format!("{truncated}x{}", "é".repeat(99 - position));
            for other in [truncated, changed] {
                let prefix = common_prefix(value.as_bytes(), other.as_bytes());
                let texts = [&value, &other].map(|text| shown_around(text.as_bytes(), prefix));
                assert_ne!(texts[0], texts[1]);
                // The 4 more characters are two quotation marks and two ellipses.
                assert!(texts.iter().all(|text| text.chars().count() <= VALUE_CHARS_MAX + 4), "{texts:?}");
            }
        }
    }

    #[test]
    fn a_short_value_stays_whole() {
        assert_eq!(shown_around(b"101;102;103;104;105;106;107;", 27), "\"101;102;103;104;105;106;107;\"");
    }
}
