//! Parses the lists of members in facts, the lines in which a server reports its Raft state.
//!
//! Each language prints a list in its own way: `1,2`, `[1 2]`, `{1, 2}` or `["a", "b"]`. So a list can contain spaces,
//! which otherwise separate the words of a fact:
//!
//! ```text
//! fact               a 1 members voters=[1 2]
//! words              "a", "1", "members", "voters=[1 2]"
//! without_brackets   "[1 2]" gives "1 2"
//! ids                "1 2" gives "1", "2"
//! ```

const BRACKETS: [(char, char); 3] = [('[', ']'), ('{', '}'), ('(', ')')];
/// The starts of the fields that have lists.
const LIST_FIELDS: [&str; 2] = ["voters=", "outgoing="];

/// Returns the IDs in a list.
pub fn ids(list: &str) -> impl Iterator<Item = &str> {
    list.split([',', ' ']).map(|id| id.trim_matches('"')).filter(|id| !id.is_empty())
}

/// Splits a fact at its spaces, except for those inside the brackets of a list.
pub(super) fn words(mut rest: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        rest = rest.trim_ascii_start();

        // The word ends at the first space after its list, if it has one.
        let list_end = end_of_list(rest).unwrap_or(0);
        let word_end = match rest[list_end..].find(|letter: char| letter.is_ascii_whitespace()) {
            Some(offset) => list_end + offset,
            None => rest.len(),
        };
        let (word, after_word) = rest.split_at(word_end);
        rest = after_word;
        if word.is_empty() { None } else { Some(word) }
    })
}

/// Returns the offset of the closing bracket, if a text begins with a field such as `voters=[1 2]`.
fn end_of_list(text: &str) -> Option<usize> {
    let value = LIST_FIELDS.iter().find_map(|field| text.strip_prefix(field))?.trim_start_matches('"');
    let (_, close) = BRACKETS.iter().find(|(open, _)| value.starts_with(*open))?;
    text.find(*close)
}

/// Removes the brackets around a whole list. Those of its IDs stay, as in `[::1]:80,[::2]:80`.
pub(super) fn without_brackets(list: &str) -> &str {
    let inner = BRACKETS.iter().find_map(|&(open, close)| list.strip_prefix(open)?.strip_suffix(close));
    inner.filter(|inner| ids(inner).all(is_balanced)).unwrap_or(list)
}

/// Whether a word can be an ID, and is no piece of a map or a struct.
pub(super) fn is_plain_id(word: &str) -> bool {
    is_balanced(word) && !word.contains('"') && !word.starts_with("map[") && !word.ends_with([':', '}'])
}

/// Whether each bracket in a word opens before it closes.
fn is_balanced(word: &str) -> bool {
    BRACKETS.iter().all(|&(open, close)| {
        word.matches(open).count() == word.matches(close).count() && word.find(open) <= word.find(close)
    })
}

#[cfg(test)]
mod tests {
    use super::super::{Change, RaftFact};
    use super::*;

    fn voters(list: &str) -> Result<Vec<String>, String> {
        let text = format!("a 1 members voters={list} outgoing=");
        let Change::Members { voters, .. } = RaftFact::read(&text)?.change else { panic!("{text}") };
        Ok(ids(voters).map(str::to_owned).collect())
    }

    #[test]
    fn each_usual_form_is_a_list() {
        for list in ["1,2", "[1,2]", "[1 2]", "[1, 2]", "{1,2}", "{1, 2}", "(1 2)", r#"{"1", "2"}"#, r#""[1 2]""#] {
            assert_eq!(voters(list).unwrap(), ["1", "2"], "{list}");
        }
        assert_eq!(voters("[::1]:80,[::2]:80").unwrap(), ["[::1]:80", "[::2]:80"]);
        assert_eq!(voters("{}").unwrap(), [""; 0]);
    }

    #[test]
    fn a_map_or_a_list_of_structs_is_refused() {
        for list in
            ["map[1:true]", "map[1:{} 2:{}]", r#"{"1":true}"#, "{1: a, 2: b}", "[{Voter 1 a}]", "[{1} {2}]", "[1,2"]
        {
            assert!(voters(list).is_err(), "{list}");
        }
    }
}
