//! The key that all failures with one cause share.
//!
//! Ledgers store it. So a change of a key splits its cause when `raftbox merge` joins ledgers of two versions.

use raftbox_check::{Breach, BreachKind, Caveat};
use serde::{Deserialize, Serialize};

/// The identity of a cause: the property, the failed test, and a message without its numbers and machines.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CauseKey(String);

impl CauseKey {
    /// Returns the key of a violation.
    #[must_use]
    pub fn of(breach: &Breach) -> Self {
        // Logs and facts describe one bug in different words, and it can break several properties.
        if let Some(bug) = breach.library_bug() {
            return Self(bug.to_string());
        }

        let mut breach = breach.clone();
        // These depend on the faults and the members of a run, and not on the bug.
        breach
            .caveats
            .retain(|caveat| !matches!(caveat, Caveat::PosixNames | Caveat::Names(_) | Caveat::DamagedDisk(_)));
        match &breach.kind {
            // The operations around a wrong answer differ in each run, so only its kind counts.
            BreachKind::WrongAnswer { call, .. } => Self::of_message(&breach.property, call),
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

/// Returns a description without its numbers and nodes. `S1, S2 and S4` and `S3` have the same shape. A place in a source
/// file, such as `queue_test.go:51:`, stays, and so does an exit code.
fn shape(what: &str) -> String {
    let mut shape: Vec<String> = Vec::new();
    for word in what.split_whitespace() {
        let is_code = matches!(shape.as_slice(), [.., exit, code] if exit == "exit" && code == "code");
        let word = if is_place(word) || is_code { word.to_owned() } else { without_numbers(word) };
        // An item of a list takes the place of the item before it.
        let is_item = word.starts_with('#');
        match shape.as_slice() {
            [.., before, and] if is_item && and == "and" && before.starts_with('#') => {
                shape.truncate(shape.len() - 2);
            }
            [.., before] if is_item && before == "#," => drop(shape.pop()),
            _ => {}
        }
        shape.push(word);
    }
    shape.join(" ")
}

/// Whether a word is a place in a source file.
fn is_place(word: &str) -> bool {
    let mut parts = word.split(':');
    let is_file = parts.next().is_some_and(|file| {
        file.rsplit_once('.').is_some_and(|(_, kind)| kind.starts_with(|c: char| c.is_ascii_alphabetic()))
    });
    is_file && parts.next().is_some_and(|line| !line.is_empty() && line.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Replaces each name or number that contains a digit, such as `S3`, `91@1` or `20.000`.
fn without_numbers(word: &str) -> String {
    let is_part = |c: char| c.is_alphanumeric() || "@._-".contains(c);
    let (mut short, mut rest) = (String::new(), word);
    while let Some(start) = rest.find(is_part) {
        let (before, from) = rest.split_at(start);
        let (part, after) = from.split_at(from.find(|c| !is_part(c)).unwrap_or(from.len()));
        let end = part.trim_end_matches('.');
        short += before;
        short += if end.contains(|c: char| c.is_ascii_digit()) { "#" } else { end };
        short += &part[end.len()..];
        rest = after;
    }
    short + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_of_a_disk_does_not_split_a_cause() {
        let plain = Breach { sentence: "S1 lost 4@2".into(), ..Breach::default() };
        let damaged = Breach { caveats: vec![Caveat::DamagedDisk(1), Caveat::PosixNames], ..plain.clone() };
        assert_eq!(CauseKey::of(&plain), CauseKey::of(&damaged));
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
