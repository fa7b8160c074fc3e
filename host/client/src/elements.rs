//! Finds the elements of a collection in a reply of any format, among times, counts and checksums.
//!
//! An element is a number of at least six digits. Each number has a *place*: the brackets and names before it, such as `{items[`.
//! The elements are all numbers at the place where the clients' numbers are. So an element that nobody added is found too.

use crate::{CLIENTS_MAX, NUMBERS_PER_CLIENT};
use std::collections::{BTreeMap, BTreeSet};

/// A client's elements are above its `first_number` plus this, so they have at least six digits.
pub(crate) const ELEMENT_OFFSET: u64 = 100_000;

/// Returns all numbers in a text that have the size of an element.
pub(crate) fn candidates(text: &str) -> Vec<u64> {
    let numbers = text.split(|letter: char| !letter.is_ascii_digit()).filter_map(|digits| digits.parse::<u64>().ok());
    numbers
        .filter(|number| number / NUMBERS_PER_CLIENT < CLIENTS_MAX && number % NUMBERS_PER_CLIENT > ELEMENT_OFFSET)
        .collect()
}

/// Whether the digits after this text are a fraction, as in `1.250000` and `12:00:01,250000`.
fn begins_fraction(before: &str) -> bool {
    let last_word = || before[..before.len() - 1].rsplit(|one: char| !one.is_ascii_digit()).next();
    match before.as_bytes() {
        [.., b'0'..=b'9', b'.'] => last_word().is_some_and(|word| candidates(word).is_empty()),
        [.., b'0'..=b'9', b':', b'0'..=b'9', b'0'..=b'9', b','] => true,
        _ => false,
    }
}

fn by_place(reply: &str) -> BTreeMap<String, Vec<u64>> {
    let mut places = BTreeMap::<_, Vec<_>>::new();
    let (mut outer, mut name, mut offset) = (Vec::<String>::new(), "", 0);
    let is_mark = |one: char| !one.is_alphanumeric();
    for part in reply.split_inclusive(is_mark) {
        let word = part.trim_end_matches(is_mark);
        let numbers = candidates(word);
        let is_in_uuid = word.len() >= 4
            && word.chars().all(|one| one.is_ascii_hexdigit())
            && (part.ends_with('-') || reply[..offset].ends_with('-'));
        if !numbers.is_empty() && !begins_fraction(&reply[..offset]) {
            let letters = word.replace(|one: char| one.is_ascii_digit(), "");
            places.entry(format!("{}{name} {letters}", outer.concat())).or_default().extend(numbers);
        } else if !is_in_uuid && word.chars().all(char::is_alphabetic) && !["", "true", "false", "null"].contains(&word)
        {
            name = word;
        }
        match &part[word.len()..] {
            bracket @ ("{" | "[") => outer.push(format!("{}{bracket}", std::mem::take(&mut name))),
            "}" | "]" => (_, name) = (outer.pop(), ""),
            "," if !outer.is_empty() => name = "",
            "\n" => name = "",
            ":" if name.is_empty() && outer.last().is_some_and(|last| last.ends_with('{')) => name = ":",
            _ => {}
        }
        offset += part.len();
    }
    places
}

#[derive(Default)]
pub(crate) struct Elements {
    /// The place of the elements in the last reply that had some.
    place: Option<String>,
}

impl Elements {
    /// Returns the elements, or `None` if several places can have them. `is_sent` says whether a client may have sent a number.
    pub(crate) fn read(&mut self, reply: &str, is_sent: impl Fn(u64) -> bool) -> Option<Vec<u64>> {
        // A plain list has nothing but elements.
        if let Ok(all) = serde_json::from_str(reply) {
            return Some(all);
        }
        let is_known = |place: &String| self.place.as_ref() == Some(place);
        let mut places = by_place(reply);
        places.retain(|place, numbers| is_known(place) || numbers.iter().any(|number| is_sent(*number)));
        let best = places.iter().max_by_key(|(place, numbers)| (is_known(place), numbers.len(), place.contains('[')));
        let Some((place, elements)) = best else { return Some(Vec::new()) };
        // Another place can repeat an element, for example the newest one.
        let all = BTreeSet::from_iter(elements);
        let is_alone = places.values().flatten().all(|number| all.contains(number) || !is_sent(*number));
        let has_moved = place.contains('{') && self.place.is_some() && !is_known(place);
        (is_alone && !has_moved).then(|| {
            self.place = Some(place.clone());
            elements.clone()
        })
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
            assert_eq!(Elements::default().read(reply, is_sent), Some(vec![100_002, 100_001]), "{reply}");
        }
    }

    #[test]
    fn a_wrong_element_is_read_and_an_unclear_reply_is_not() {
        let mut elements = Elements::default();
        for (reply, expected) in [
            (r#"{"all": [], "took": 345678}"#, Some(vec![])),
            (r#"{"all": [100001, 100001, 999999]}"#, Some(vec![100_001, 100_001, 999_999])),
            ("[0, 100001]", Some(vec![0, 100_001])),
            (r#"{"all": [999999]}"#, Some(vec![999_999])),
            (r#"{"all": [100001], "pending": [100002]}"#, None),
            (r#"{"all": [], "took": 100002}"#, None),
        ] {
            assert_eq!(elements.read(reply, is_sent), expected, "{reply}");
        }
    }
}
