//! Finds the elements of a set, a log or a queue in a server's reply, whatever its format is.
//!
//! The clients insert numbers of at least six digits. But a reply can have other such numbers, such as times and
//! checksums. So each number gets a *path*: the names and open brackets before it. The elements are all numbers with
//! the path at which the clients' own numbers are:
//!
//! ```text
//! reply   {"items": [100001, 100002, 999999], "took": 345678}
//!
//! path      numbers
//! {items[   100001, 100002, 999999   the elements, although no client has sent 999999: the checker must see that
//! {took     345678                   ignored: no client has sent any of them
//! ```

use crate::{CLIENTS_MAX, NUMBERS_PER_CLIENT};
use std::collections::{BTreeMap, BTreeSet};

/// Each client has its own range of numbers. Its elements begin after this offset in it, so they have at least six
/// digits.
pub(crate) const ELEMENT_OFFSET: u64 = 100_000;
/// The length of the shortest group of digits in a UUID.
const UUID_GROUP_LEN_MIN: usize = 4;

/// Reads the replies that one client gets.
#[derive(Default)]
pub(crate) struct ElementParser {
    /// The path of the elements in the last reply that had some.
    known_path: Option<String>,
}

impl ElementParser {
    /// Returns the elements in a reply, or `None` if it is unclear which path has them.
    pub(crate) fn read(&mut self, reply: &str, may_have_been_sent: impl Fn(u64) -> bool) -> Option<Vec<u64>> {
        // A plain JSON array of numbers has nothing but elements.
        if let Ok(elements) = serde_json::from_str(reply) {
            return Some(elements);
        }

        // Prefer the known path, then the one with the most numbers, and then one in an array.
        let is_known = |path: &String| self.known_path.as_ref() == Some(path);
        let mut paths = numbers_by_path(reply);
        paths.retain(|path, numbers| is_known(path) || numbers.iter().any(|number| may_have_been_sent(*number)));
        let best = paths.iter().max_by_key(|(path, numbers)| (is_known(path), numbers.len(), path.contains('[')));
        let Some((path, elements)) = best else { return Some(Vec::new()) };

        // Another path can repeat an element, for example the newest one. But it must not have a further one.
        let element_set: BTreeSet<&u64> = elements.iter().collect();
        let has_elements_elsewhere =
            paths.values().flatten().any(|number| !element_set.contains(number) && may_have_been_sent(*number));
        let has_field_changed = path.contains('{') && self.known_path.is_some() && !is_known(path);
        if has_elements_elsewhere || has_field_changed {
            return None;
        }

        self.known_path = Some(path.clone());
        Some(elements.clone())
    }
}

/// Returns all numbers in a text that lie in some client's range of elements.
pub(crate) fn candidates(text: &str) -> Vec<u64> {
    let numbers = text.split(|letter: char| !letter.is_ascii_digit()).filter_map(|digits| digits.parse::<u64>().ok());
    numbers
        .filter(|number| number / NUMBERS_PER_CLIENT < CLIENTS_MAX && number % NUMBERS_PER_CLIENT > ELEMENT_OFFSET)
        .collect()
}

/// Groups the [`candidates`] in a reply by their paths.
fn numbers_by_path(reply: &str) -> BTreeMap<String, Vec<u64>> {
    let mut numbers_by_path: BTreeMap<String, Vec<u64>> = BTreeMap::new();
    // Each open bracket, with the name before it, such as `items[`.
    let mut open_brackets: Vec<String> = Vec::new();
    // The last word that can be the name of a field.
    let mut name = "";
    let mut offset = 0;

    let is_separator = |letter: char| !letter.is_alphanumeric();
    for piece in reply.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        let separator = &piece[word.len()..];
        let text_before = &reply[..offset];
        offset += piece.len();

        let numbers = candidates(word);
        if !numbers.is_empty() && !is_followed_by_fraction(text_before) {
            // The letters of a word such as `e100002` belong to the path.
            let letters = word.replace(|letter: char| letter.is_ascii_digit(), "");
            let path = format!("{}{name} {letters}", open_brackets.concat());
            numbers_by_path.entry(path).or_default().extend(numbers);
        } else if can_be_name(word, separator == "-" || text_before.ends_with('-')) {
            name = word;
        }

        match separator {
            "{" | "[" => {
                open_brackets.push(format!("{name}{separator}"));
                name = "";
            }
            "}" | "]" => {
                open_brackets.pop();
                name = "";
            }
            "," if !open_brackets.is_empty() => name = "",
            "\n" => name = "",
            // In `{"100001": 345678}`, the keys and the values must get different paths.
            ":" if name.is_empty() && open_brackets.last().is_some_and(|last| last.ends_with('{')) => name = ":",
            _ => {}
        }
    }
    numbers_by_path
}

/// Whether a word can be the name of a field. The `face` in a UUID such as `…-face-…` cannot.
fn can_be_name(word: &str, is_beside_hyphen: bool) -> bool {
    let is_in_uuid =
        is_beside_hyphen && word.len() >= UUID_GROUP_LEN_MIN && word.chars().all(|letter| letter.is_ascii_hexdigit());
    !is_in_uuid && word.chars().all(char::is_alphabetic) && !["", "true", "false", "null"].contains(&word)
}

/// Whether the digits after this text are a fraction, as in `1.250000` and `12:00:01,250000`.
fn is_followed_by_fraction(text: &str) -> bool {
    match text.as_bytes() {
        // A dot can also separate two elements.
        [.., b'0'..=b'9', b'.'] => {
            let integer_part = text[..text.len() - 1].rsplit(|letter: char| !letter.is_ascii_digit()).next();
            integer_part.is_some_and(|digits| candidates(digits).is_empty())
        }
        [.., b'0'..=b'9', b':', b'0'..=b'9', b'0'..=b'9', b','] => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_sent(number: u64) -> bool {
        number < 100_010
    }

    #[test]
    fn elements_stand_out_from_other_numbers() {
        for reply in [
            "100002,100001",
            "items: e100002, e100001\ntook 345678",
            "00:00:01.100003 100002\n00:00:01,100004 100001",
            "map[100002:true 100001:true]",
            r#"{"100002": 345678, "100001": 456789}"#,
            r#"{"day": 20260101, "at": "00:00:01.100003Z", "items": ["100002", 100001.0], "last": 100001}"#,
            r#"[{"v": 100002, "crc": 7654321}, {"v": 100001, "id": "a345678f"}]"#,
        ] {
            assert_eq!(ElementParser::default().read(reply, is_sent), Some(vec![100_002, 100_001]), "{reply}");
        }
    }

    #[test]
    fn a_wrong_element_is_read_and_an_unclear_reply_is_not() {
        let mut elements = ElementParser::default();
        for (reply, expected) in [
            // One parser reads all rows in order, and remembers the path. No client has sent 345678.
            (r#"{"all": [], "took": 345678}"#, Some(vec![])),
            // Repeated and invented elements are returned, so that the checker sees them.
            (r#"{"all": [100001, 100001, 999999]}"#, Some(vec![100_001, 100_001, 999_999])),
            ("[0, 100001]", Some(vec![0, 100_001])),
            (r#"{"all": [999999]}"#, Some(vec![999_999])),
            // Unclear: a number that a client may have sent is at another path.
            (r#"{"all": [100001], "pending": [100002]}"#, None),
            (r#"{"all": [], "took": 100002}"#, None),
        ] {
            assert_eq!(elements.read(reply, is_sent), expected, "{reply}");
        }
    }
}
