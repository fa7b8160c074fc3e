//! Matches a text that a user has pasted from one failure against the message of another.
//!
//! Only the values that differ from seed to seed are wildcards: numbers and machines. So `S2 lost 17@3` matches
//! `S1 lost 9@2`. But `crc32` and `main.go:5` match only themselves.

/// The wildcard for a number. A printed message has no control characters.
const NUMBER: &str = "\u{1}";
/// The wildcard for one machine, or for a list such as `S1, S2 and S4`.
const MACHINES: &str = "\u{2}";

/// The fewest hexadecimal digits of a hash. A shorter word, such as `e2e`, is a name.
const HASH_DIGITS: usize = 6;

/// Whether the message of a violated property has a pasted text.
pub(super) fn matches(pasted: &str, property: &str, message: &str) -> bool {
    let pattern = with_wildcards(pasted);
    let pattern = without_labels(&pattern, property);

    // A text of only wildcards, such as `503`, would match nearly each message. The user means that very value.
    let has_words = pattern.contains(char::is_alphabetic);
    contains(message, pasted) || has_words && contains(&with_wildcards(message), pattern)
}

/// Removes the words that `raftbox` prints before a message, such as `✗ 12 seeds: commit-rule by event 411:`.
fn without_labels<'a>(mut pattern: &'a str, property: &str) -> &'a str {
    let labels = [
        "✗".to_owned(),
        format!("seed {NUMBER}:"),
        format!("{NUMBER} seeds:"),
        format!("{NUMBER},{NUMBER} seeds:"),
        format!("{NUMBER},{NUMBER},{NUMBER} seeds:"),
        format!("{property} by event {NUMBER}:"),
        // These two labels appear in the list of steps that shrinking prints for a run of random steps.
        format!("! {property}:"),
        format!("{property}:"),
    ];
    for label in labels {
        pattern = pattern.strip_prefix(&label).unwrap_or(pattern).trim_start();
    }
    pattern
}

/// Whether a text has a part that neither begins nor ends within a number.
fn contains(text: &str, part: &str) -> bool {
    let splits_number = |offset: usize| {
        let (before, after) = text.split_at(offset);
        before.ends_with(char::is_numeric) && after.starts_with(char::is_numeric)
    };
    text.match_indices(part).any(|(start, _)| !splits_number(start) && !splits_number(start + part.len()))
}

/// Replaces numbers and machines by their wildcards, and each run of white space by one space.
fn with_wildcards(text: &str) -> String {
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    let is_separator = |letter: char| !letter.is_alphanumeric() && letter != '_';

    let mut result = String::new();
    for piece in text.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        if is_machine(word) {
            let list = result.strip_suffix(", ").or(result.strip_suffix(" and "));
            match list.filter(|list| list.ends_with(MACHINES)) {
                Some(list) => result.truncate(list.len()),
                None => result += MACHINES,
            }
        } else if is_number(word) && !precedes_fixed_number(&result) {
            result += NUMBER;
        } else {
            result += word;
        }
        result += &piece[word.len()..];
    }
    result.replace(&format!("{NUMBER}.{NUMBER}"), NUMBER)
}

fn is_machine(word: &str) -> bool {
    word.strip_prefix(['S', 'C', 's', 'c']).is_some_and(|number| number.parse::<u8>().is_ok())
}

/// A number can have a unit, as `20ms` has, or be a hash.
fn is_number(word: &str) -> bool {
    let is_hash = word.len() >= HASH_DIGITS && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    word.starts_with(char::is_numeric) || is_hash && word.contains(char::is_numeric)
}

/// Whether the number after `text` is an exit code or a line of a source file. Such a number identifies the bug, so it
/// is no wildcard.
fn precedes_fixed_number(text: &str) -> bool {
    let extension =
        text.strip_suffix(':').and_then(|file| file.rsplit_once('.')).map_or("", |(_, extension)| extension);
    let is_file = !extension.is_empty() && extension.chars().all(char::is_alphabetic);
    is_file || text.ends_with("exit code ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_numbers_and_machines_are_wildcards() {
        let message =
            "S1 ends with exit code 2: S2 and S3 lost 17@3 after 20ms, hash f00d1234 of sha256, at main.go:56";
        for pasted in [
            "",
            "S4 ends with exit code 2",
            "S1, S4 and S5 lost 9@1 after\n  7.5s, hash 0badcafe",
            "✗ seed 7: rule by event 12: S3 ends with",
            "✗ 1,200 seeds: rule by event 12: S3 ends with",
            "rule by event 12: S3 ends with",
            "! rule: S3 ends with",
            "✗ rule: S3 ends with",
            "sha256, at main.go:56",
            "17",
        ] {
            assert!(matches(pasted, "rule", message), "{pasted}");
        }
        for pasted in
            ["crc32", "of sha1", "main.go:5", "exit code 1", "503", "7", "S9", "7 ends", "lost S1", "rule", "by event"]
        {
            assert!(!matches(pasted, "rule", message), "{pasted}");
        }
        // Labels alone match nothing, and the label of another property is not removed.
        for pasted in ["✗ 20 seeds:", "✗ 20 seeds: rule by event 12:", "! rule:", "✗ 20 seeds: other: S3 ends with"]
        {
            assert!(!matches(pasted, "rule", message), "{pasted}");
        }
    }
}
