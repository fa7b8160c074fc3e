//! Guesses the subject of a free text from a node, such as the message of a panic or of an assertion.
//!
//! A `Breach` has fields for its machines, its log entry and its term, but such a message has only words. For example,
//! "entry 4 of S2 is from term 3" mentions the machine S2, the entry 4 and the term 3.

use raftbox_event::Endpoint;

/// The machines in a message, and its first entry and term.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Mentions {
    pub(crate) machines: Vec<Endpoint>,
    pub(crate) entry: Option<u64>,
    pub(crate) term: Option<u64>,
}

impl Mentions {
    pub(crate) fn find_in(message: &str) -> Self {
        let machines = message.split(|letter: char| !letter.is_alphanumeric()).filter_map(Endpoint::parse).collect();

        // `7@2` is the entry at index 7 with term 2. This form has priority over "index 7" and "entry 7".
        let index_with_term = words(message).find_map(|word| {
            let (index, _term) = word.split_once('@')?;
            index.parse().ok()
        });
        let entry = index_with_term.or_else(|| number_after(message, &["index", "entry"]));

        Self { machines, entry, term: number_after(message, &["term"]) }
    }
}

/// Splits a message into words. `7@2` is one word.
fn words(message: &str) -> impl Iterator<Item = &str> {
    message.split(|letter: char| !letter.is_alphanumeric() && letter != '@')
}

/// Returns the first number that follows one of these keywords. Of `7@2`, that is 7.
pub(crate) fn number_after(message: &str, keywords: &[&str]) -> Option<u64> {
    let pairs = words(message).zip(words(message).skip(1));
    pairs.filter(|(word, _)| keywords.contains(word)).find_map(|(_, next)| next.split('@').next()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_can_name_its_subject() {
        for (message, machines, entry, term) in [
            ("index out of bounds", vec![], None, None),
            ("S2 has 7@2, not index 9", vec![Endpoint::Node(2)], Some(7), None),
            ("entry 4 of C1 is from term 3", vec![Endpoint::Client(1)], Some(4), Some(3)),
        ] {
            assert_eq!(Mentions::find_in(message), Mentions { machines, entry, term });
        }
    }
}
