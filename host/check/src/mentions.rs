//! Guesses the subject of a message from a guest or a program, such as that of a panic or an assertion. Such a message has no fields.

use raftbox_event::Endpoint;

/// The machines in a message, and its first entry and term.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Mentions {
    pub(crate) machines: Vec<Endpoint>,
    pub(crate) entry: Option<u64>,
    pub(crate) term: Option<u64>,
}

impl Mentions {
    pub(crate) fn of(message: &str) -> Self {
        let machines = message.split(|letter: char| !letter.is_alphanumeric()).filter_map(Endpoint::parse).collect();
        let with_term = words(message).find_map(|word| word.split_once('@')?.0.parse().ok());
        let entry = with_term.or_else(|| number_after(message, &["index", "entry"]));
        Self { machines, entry, term: number_after(message, &["term"]) }
    }
}

/// `7@2` is one word.
fn words(message: &str) -> impl Iterator<Item = &str> {
    message.split(|letter: char| !letter.is_alphanumeric() && letter != '@')
}

/// Returns the first number that follows one of these words.
pub(crate) fn number_after(message: &str, wanted: &[&str]) -> Option<u64> {
    let pairs = words(message).zip(words(message).skip(1));
    pairs.filter(|(word, _)| wanted.contains(word)).find_map(|(_, next)| next.split('@').next()?.parse().ok())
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
            assert_eq!(Mentions::of(message), Mentions { machines, entry, term });
        }
    }
}
