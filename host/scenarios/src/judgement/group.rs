//! Groups the failures of many seeds by their probable cause, so that a search reports each bug once.
//!
//! Two failures have the same [`GroupKey`] if their messages differ only in numbers and nodes:
//!
//! ```text
//! S2 and S4 lost 3 of 9 entries.    ──▶   # lost # of # entries.
//! S1 lost 1 of 20 entries.          ──▶   # lost # of # entries.
//! ```
//!
//! The result files of searches store the key. Suppose that a new version computes another key for the same failure.
//! Then `raftbox merge` reports two groups when it joins the files of both versions.

use raftbox_check::{Breach, BreachKind, Caveat};
use serde::{Deserialize, Serialize};

/// The identity of a group: the property, the failed test, and a message without its numbers and machines.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupKey(String);

impl GroupKey {
    /// Returns the key of a violation.
    #[must_use]
    pub fn of(breach: &Breach) -> Self {
        // A known bug of a Raft library is one group, although its messages differ and it can violate several
        // properties.
        if let Some(bug) = breach.library_bug() {
            return Self(bug.to_string());
        }

        let mut breach = breach.clone();
        // Caveats are remarks in the message. These depend on the faults and the members of a run, and not on the bug.
        breach
            .caveats
            .retain(|caveat| !matches!(caveat, Caveat::PosixNames | Caveat::Names(_) | Caveat::DamagedDisk(_)));
        match &breach.kind {
            // The operations around a wrong answer differ in each run, so only its cause counts.
            BreachKind::WrongAnswer { .. } | BreachKind::Anomaly { .. } => {
                Self::of_message(&breach.property, breach.cause().unwrap_or_default())
            }
            BreachKind::Exit { test, message, .. } => {
                Self::new(&breach.property, test.as_deref(), &breach.with_caveats(message))
            }
            BreachKind::Rule | BreachKind::Standstill | BreachKind::Trap => {
                Self::of_message(&breach.property, &breach.to_string())
            }
        }
    }

    /// Returns the key of a failure that has only a message, such as that of a test.
    #[must_use]
    pub fn of_message(property: &str, message: &str) -> Self {
        Self::new(property, None, message)
    }

    fn new(property: &str, test: Option<&str>, message: &str) -> Self {
        Self(format!("{property} {} {}", test.unwrap_or_default(), shape(message)))
    }
}

/// Returns a description without its numbers and nodes. `S1, S2 and S4` and `S3` have the same shape. A position in a
/// source file, such as `queue_test.go:51:`, stays, and so does an exit code.
#[must_use]
pub fn shape(what: &str) -> String {
    let mut words: Vec<String> = Vec::new();
    for word in what.split_whitespace() {
        let is_exit_code = matches!(words.as_slice(), [.., exit, code] if exit == "exit" && code == "code");
        let word = if is_source_position(word) || is_exit_code { word.to_owned() } else { without_numbers(word) };

        // An item of a list replaces the item before it, so `#, # and #` becomes `#`.
        if word.starts_with('#') {
            match words.as_slice() {
                [.., item, and] if and == "and" && item.starts_with('#') => words.truncate(words.len() - 2),
                [.., item] if item == "#," => words.truncate(words.len() - 1),
                _ => {}
            }
        }
        words.push(word);
    }
    words.join(" ")
}

/// Whether a word is a position in a source file.
fn is_source_position(word: &str) -> bool {
    let mut parts = word.split(':');
    let (Some(file), Some(line)) = (parts.next(), parts.next()) else { return false };
    let Some((_, extension)) = file.rsplit_once('.') else { return false };
    let is_line_number = !line.is_empty() && line.bytes().all(|byte| byte.is_ascii_digit());
    extension.starts_with(|c: char| c.is_ascii_alphabetic()) && is_line_number
}

/// Replaces each name or number that contains a digit, such as `S3`, `91@1` or `20.000`.
fn without_numbers(word: &str) -> String {
    let is_in_token = |c: char| c.is_alphanumeric() || "@._-".contains(c);
    let mut result = String::new();
    let mut rest = word;
    while let Some(start) = rest.find(is_in_token) {
        let (punctuation, from_token) = rest.split_at(start);
        let (token, after_token) =
            from_token.split_at(from_token.find(|c| !is_in_token(c)).unwrap_or(from_token.len()));

        // A full stop at the end belongs to the sentence, and stays.
        let name = token.trim_end_matches('.');
        result += punctuation;
        result += if name.contains(|c: char| c.is_ascii_digit()) { "#" } else { name };
        result += &token[name.len()..];
        rest = after_token;
    }
    result + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_of_a_disk_does_not_split_a_group() {
        let plain = Breach { sentence: "S1 lost 4@2".into(), ..Breach::default() };
        let damaged = Breach { caveats: vec![Caveat::DamagedDisk(1), Caveat::PosixNames], ..plain.clone() };
        assert_eq!(GroupKey::of(&plain), GroupKey::of(&damaged));
    }

    #[test]
    fn only_numbers_and_nodes_do_not_matter() {
        let same = [
            ["S2 led term 6 with votes from S2 and S4 (5.2)", "S1 led term 13 with votes from S1, S3 and S5 (5.2)"],
            ["20.000 s after S1, S2, S4 were healed, 0 of 9 reads", "3.000 s after S5 were healed, 2 of 12 reads"],
            ["recovered 22@1, without 91@1.", "recovered 18@12, without 9@1."],
        ];
        for [one, other] in same {
            assert_eq!(shape(one), shape(other));
        }
        let different = [
            ["no leader was elected", "S2 was elected"],
            ["pop_test.go:51: it is empty", "pop_test.go:60: it is empty"],
            ["the assertion \"a\" of S1 does not hold", "the assertion \"b\" of S1 does not hold"],
        ];
        for [one, other] in different {
            assert_ne!(shape(one), shape(other));
        }
        assert_eq!(shape("S2 and S4 lost 3 of 9 entries."), "# lost # of # entries.");
    }
}
