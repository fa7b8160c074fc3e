//! Makes short labels for the operations of clients, which fit on an entry of a log in the picture of a cluster.
//!
//! | operation | label |
//! |---|---|
//! | put `x` = `9` | `x=9` |
//! | put `x` = `plum` | `plum` |
//! | get `counter` | `cou?` |
//! | delete `x` | `x=∅` |
//! | increment `c1` by 4 | `c1+4` |

use raftbox_abi::client::Operation;

/// The most characters that a label has of a key, and of a value.
const CHARS_MAX: usize = 3;
/// The most letters of a value that is its own label.
const WORD_LETTERS_MAX: usize = 10;

/// The short label of an operation, such as `x=9` or `x?`. A write of a word, such as `plum`, has just that word.
#[must_use]
pub fn label(operation: &Operation<'_>) -> String {
    let keyed = |key: &[u8], sign: &str, value: String| format!("{}{sign}{value}", shortened(key));
    match operation {
        Operation::Register => "session".into(),
        Operation::Get(key) | Operation::Read(_, key) => keyed(key, "?", String::new()),
        Operation::Put(_, value) if writes_word(operation) => String::from_utf8_lossy(value).into(),
        Operation::Put(key, value) | Operation::CompareAndSet(key, _, value) => keyed(key, "=", short_value(value)),
        Operation::Delete(key) => keyed(key, "=∅", String::new()),
        Operation::Append(_, value) if starts_with_letter(value) => format!("+{}", appended_word(value)),
        Operation::Append(key, value) => keyed(key, "+", short_value(value)),
        Operation::Increment(key, by) => keyed(key, if *by < 0 { "" } else { "+" }, by.to_string()),
        Operation::Transfer(to) => format!("→S{to}"),
        Operation::Compact => "snap".into(),
        Operation::Members { .. } => "members".into(),
    }
}

/// Whether an operation writes a short word, as the users of the page do.
#[must_use]
pub fn writes_word(operation: &Operation<'_>) -> bool {
    let Operation::Put(_, value) = operation else { return false };
    (1..=WORD_LETTERS_MAX).contains(&value.len()) && value.iter().all(u8::is_ascii_alphabetic)
}

/// The key that the label of an operation shows; empty if it shows none.
#[must_use]
pub fn key(operation: &Operation<'_>) -> String {
    match operation {
        Operation::Append(_, value) if starts_with_letter(value) => String::new(),
        Operation::Get(key)
        | Operation::Read(_, key)
        | Operation::Put(key, _)
        | Operation::CompareAndSet(key, ..)
        | Operation::Delete(key)
        | Operation::Append(key, _)
        | Operation::Increment(key, _) => shortened(key),
        Operation::Register | Operation::Transfer(_) | Operation::Compact | Operation::Members { .. } => String::new(),
    }
}

fn starts_with_letter(value: &[u8]) -> bool {
    value.first().is_some_and(u8::is_ascii_alphabetic)
}

fn shortened(text: &[u8]) -> String {
    String::from_utf8_lossy(text).chars().filter(|c| !c.is_control()).take(CHARS_MAX).collect()
}

/// Appended words differ more than their keys, so the label shows the word alone.
fn appended_word(value: &[u8]) -> String {
    let text = String::from_utf8_lossy(value);
    text.chars()
        .take_while(|c| *c != ';' && !c.is_control())
        .take(2 * CHARS_MAX - 1)
        .collect::<String>()
        .trim_end()
        .into()
}

/// Shortens a value. The simulated clients write values such as `2.13;....`, whose label is the number before the
/// semicolon, `13`, because only that number changes.
fn short_value(value: &[u8]) -> String {
    let Some(end) = value.iter().position(|byte| *byte == b';') else { return shortened(value) };
    shortened(value[..end].rsplit(|byte| *byte == b'.').next().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_labels_distinguish_operations() {
        let cases = [
            (Operation::Put(b"x", b"9"), "x=9"),
            (Operation::Put(b"x", b"plum"), "plum"),
            (Operation::Put(b"r3", b"2.13;......"), "r3=13"),
            (Operation::Put(b"pi", b"3.14"), "pi=3.1"),
            (Operation::Append(b"a0", b"1.7;"), "a0+7"),
            (Operation::Append(b"a0", b"by S1;"), "+by S1"),
            (Operation::Increment(b"c1", -4), "c1-4"),
            (Operation::Get(b"counter"), "cou?"),
            (Operation::Delete("ключ".as_bytes()), "клю=∅"),
        ];
        for (operation, expected) in cases {
            assert_eq!(label(&operation), expected);
        }
    }
}
