//! Quotes a string of the program, and shortens its long runs of one character.
//!
//! The built-in client pads its values with hundreds of letters, which would hide the rest of a line. A run stands
//! outside the quotes, so no content of a string can look like one:
//!
//! ```text
//! "950004" + 'x' <repeats 194 times> + "end"
//! ```

/// The shortest run that is shortened. A shorter one takes little more room than its description.
const REPEATS_MIN: usize = 30;

pub(super) fn quote(text: &str) -> String {
    let letters = Vec::from_iter(text.chars());

    let mut parts = Vec::new();
    let mut plain = String::new();
    for run in letters.chunk_by(|one, other| one == other) {
        if run.len() < REPEATS_MIN {
            plain.extend(run);
            continue;
        }
        if !plain.is_empty() {
            parts.push(format!("{plain:?}"));
            plain.clear();
        }
        parts.push(format!("{:?} <repeats {} times>", run[0], run.len()));
    }

    if !plain.is_empty() || parts.is_empty() {
        parts.push(format!("{plain:?}"));
    }
    parts.join(" + ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_run_stands_outside_the_quotes() {
        let padded = format!("95{}end", "x".repeat(194));
        assert_eq!(quote(&padded), r#""95" + 'x' <repeats 194 times> + "end""#);
        assert_eq!(quote(&"ä".repeat(30)), "'ä' <repeats 30 times>");
        assert_eq!(quote(&format!("\"{}", "\n".repeat(40))), r#""\"" + '\n' <repeats 40 times>"#);
    }

    #[test]
    fn other_strings_are_only_quoted() {
        for text in ["", "a\"b\\", &"x".repeat(29), &"ab".repeat(40)] {
            assert_eq!(quote(text), format!("{text:?}"));
        }
    }
}
