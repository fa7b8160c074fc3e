//! Shortens the strings in a value of the debugger, for people. Padding would otherwise hide the rest of a line.
//!
//! A long run of one character stands outside the quotes, so no content of a string can look like it:
//!
//! ```text
//! {Key: "k1", Value: "950004" + 'x' <repeats 194 times> + "end"}
//! ```

/// The shortest run that is collapsed. A shorter one takes little more room than its description.
const REPEATS_MIN: usize = 30;

/// The character `"` of Rust, which begins no string.
const QUOTE_CHARACTER: &str = "'\"'";

/// Returns the text of a value, with the long runs in its strings collapsed.
pub(super) fn collapse(value: &str) -> String {
    let mut text = String::new();
    let mut rest = value;
    while let Some(first) = rest.chars().next() {
        if let Some(after) = rest.strip_prefix(QUOTE_CHARACTER) {
            text += QUOTE_CHARACTER;
            rest = after;
        } else if let Some((letters, after)) = split_string(rest) {
            text += &collapse_string(&letters);
            rest = after;
        } else {
            text.push(first);
            rest = &rest[first.len_utf8()..];
        }
    }
    text
}

/// Returns the letters of the string with which `text` begins, and the text after it. An escape is one letter.
fn split_string(text: &str) -> Option<(Vec<&str>, &str)> {
    let mut rest = text.strip_prefix('"')?;
    let mut letters = Vec::new();
    loop {
        let length = match rest.chars().next()? {
            '"' => return Some((letters, &rest[1..])),
            '\\' if rest.starts_with("\\u{") => rest.find('}')? + 1,
            '\\' => 2,
            letter => letter.len_utf8(),
        };
        let (letter, after) = rest.split_at_checked(length)?;
        letters.push(letter);
        rest = after;
    }
}

fn collapse_string(letters: &[&str]) -> String {
    let mut parts = Vec::new();
    let mut plain = String::new();
    for run in letters.chunk_by(|one, other| one == other) {
        if run.len() < REPEATS_MIN {
            plain += &run.concat();
            continue;
        }
        if !plain.is_empty() {
            parts.push(format!("\"{plain}\""));
            plain.clear();
        }
        parts.push(format!("'{}' <repeats {} times>", run[0], run.len()));
    }
    if !plain.is_empty() || parts.is_empty() {
        parts.push(format!("\"{plain}\""));
    }
    parts.join(" + ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_run_stands_outside_the_quotes() {
        for (string, expected) in [
            (format!("95{}end", "x".repeat(194)), r#""95" + 'x' <repeats 194 times> + "end""#),
            ("ä".repeat(30), "'ä' <repeats 30 times>"),
            (format!("\"{}", "\n".repeat(40)), r#""\"" + '\n' <repeats 40 times>"#),
        ] {
            assert_eq!(collapse(&format!("('\"', {string:?})")), format!("('\"', {expected})"));
        }
    }

    #[test]
    fn other_values_stay_as_they_are() {
        let short_run = format!("{:?}", "x".repeat(29));
        let digits = format!("[\"a\", 0x{}, \"\"]", "0".repeat(40));
        for value in [short_run.as_str(), digits.as_str(), r#""a\\" "\u{a0}""#, "\"open\\"] {
            assert_eq!(collapse(value), value);
        }
    }
}
