//! Histories: the requests of clients to a key/value store, and the answers, in the order in which the clients saw
//! them.
//!
//! The [`linearizability`] checker needs only a history. [`recorder`] records the one of a raftbox run, and `edn` reads
//! histories from other tools. A history leaves out operations that certainly had no effect. An operation without an
//! answer may take effect at any time after its request, or never.
//!
//! | file | concept |
//! |---|---|
//! | `recorder` | the history of a run |
//! | `edn` | histories as text, read and written |
//! | `form` | values in EDN and JSON |
//! | `entry` | the entries of processes |
//! | `maps`, `log_lines` | read entries from EDN or JSON, and from a log |
//! | `porcupine` | operations of Porcupine, as entries |
//! | `collections` | sets, lists, queues and locks, as operations on registers |
//! | `pairing` | entries joined to operations |
//! | `first_values` | values that keys held before the first operation |
//! | `judgement` | whether a history shows anything, and the result of its check |
//! | `contrast` | a wrong answer and the possible ones as texts that keep their difference |
//! | `stale` | the reads that a weaker promise allows |
//! | `scope` | the parts of a history that are judged, and those that are left out |

mod collections;
#[doc(hidden)]
pub mod contrast;
pub mod edn;
pub(crate) mod entry;
pub(crate) mod first_values;
pub(crate) mod form;
#[doc(hidden)]
pub mod judgement;
pub mod linearizability;
mod log_lines;
mod maps;
mod pairing;
mod porcupine;
#[cfg(test)]
mod reader_tests;
pub mod recorder;
#[doc(hidden)]
pub mod scope;
pub(crate) mod stale;
mod times;

use hashbrown::HashTable;
use raftbox_event::sorted::SharedSort as _;
use std::fmt;
use xxhash_rust::xxh3::xxh3_64;

/// The operations of clients, with their answers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct History {
    /// The operations, in the order of their requests.
    pub operations: Vec<Operation>,
    /// Whether an absent key reads as an empty text, as in stores of texts.
    pub empty_is_absent: bool,
}

/// One operation of one client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The process. It has one operation at a time.
    pub process: u64,
    /// The key.
    pub key: Vec<u8>,
    /// The request.
    pub call: Call,
    /// The time of the request: a place in the recording (an event, a line). All places in a history differ.
    pub asked: u64,
    /// The time of the answer, and the answer; `None` if there is none.
    pub answered: Option<(u64, Answer)>,
}

/// An operation on a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Call {
    /// Reads the value.
    Get,
    /// Sets the value.
    Put(Vec<u8>),
    /// Removes the key.
    Delete,
    /// Sets the second value if the key has the first (`None`: if the key is absent).
    CompareAndSet(Option<Vec<u8>>, Vec<u8>),
    /// Appends to the value. An absent key counts as empty.
    Append(Vec<u8>),
    /// Adds to the number. An absent key counts as 0.
    Increment(i64),
}

/// The answer to an operation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Answer {
    /// Success, without a value.
    Done,
    /// The value, `None` if the key is absent.
    Value(Option<Vec<u8>>),
    /// Whether the value was set.
    Swapped(bool),
    /// The new length of the value.
    Length(u64),
    /// The new number.
    Number(i64),
}

/// The key of a register without a name.
#[doc(hidden)]
pub const REGISTER: &[u8] = b"register";

/// The longest value that messages show in full.
const SHOWN: usize = 40;

fn escaped(bytes: &[u8]) -> Vec<char> {
    String::from_utf8_lossy(bytes).chars().flat_map(char::escape_debug).collect()
}

/// A value as text. Long values are cut in the middle.
#[must_use]
pub fn shown(bytes: &[u8]) -> String {
    let text = String::from_iter(escaped(bytes));
    match text.chars().count() {
        0..=SHOWN => format!("\"{text}\""),
        count => {
            let end: String = text.chars().skip(count - SHOWN / 2).collect();
            let start: String = text.chars().take(SHOWN / 2 - 1).collect();
            format!("\"{start}…{end}\"")
        }
    }
}

/// A value as text, or "nothing".
fn held(value: Option<&[u8]>) -> String {
    value.map_or_else(|| "nothing".into(), shown)
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Get => f.write_str("get"),
            Self::Put(value) => write!(f, "put {}", shown(value)),
            Self::Delete => f.write_str("delete"),
            Self::CompareAndSet(expect, new) => {
                write!(f, "compare-and-set {} to {}", held(expect.as_deref()), shown(new))
            }
            Self::Append(value) => write!(f, "append {}", shown(value)),
            Self::Increment(by) => write!(f, "increment by {by}"),
        }
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Done => f.write_str("done"),
            Self::Value(value) => f.write_str(&held(value.as_deref())),
            Self::Swapped(true) => f.write_str("swapped"),
            Self::Swapped(false) => f.write_str("not swapped"),
            Self::Length(length) => write!(f, "length {length}"),
            Self::Number(number) => write!(f, "{number}"),
        }
    }
}

impl fmt::Display for Operation {
    /// `P3 get "r0" → "x"`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (call, answer) = self.words();
        write!(f, "{call} of {} → {}", shown(&self.key), answer.as_deref().unwrap_or("no answer"))
    }
}

/// The keys of operations, sorted, each with the places of its operations.
#[must_use]
pub fn by_key(operations: &[Operation]) -> Vec<(&[u8], Vec<usize>)> {
    let (mut numbers, mut groups) = (HashTable::<usize>::new(), Vec::<(&[u8], Vec<usize>)>::new());
    for (place, operation) in operations.iter().enumerate() {
        let key = operation.key.as_slice();
        let hash = xxh3_64(key);
        if let Some(number) = numbers.find(hash, |number| groups[*number].0 == key) {
            groups[*number].1.push(place);
        } else {
            numbers.insert_unique(hash, groups.len(), |number| xxh3_64(groups[*number].0));
            groups.push((key, vec![place]));
        }
    }
    groups.shared_sort();
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Operations of one register, one after the other.
    pub(super) fn register(calls: &[(Call, Answer)]) -> History {
        let operation = |(number, (call, answer)): (u64, &(Call, Answer))| Operation {
            process: 0,
            key: b"x".to_vec(),
            call: call.clone(),
            asked: 2 * number,
            answered: Some((2 * number + 1, answer.clone())),
        };
        History { operations: (0..).zip(calls).map(operation).collect(), empty_is_absent: false }
    }

    #[test]
    fn an_operation_is_one_line_and_long_values_are_cut() {
        let operation = Operation {
            process: 1,
            key: b"r0".to_vec(),
            call: Call::CompareAndSet(None, vec![b'x'; 100]),
            asked: 0,
            answered: Some((3, Answer::Swapped(false))),
        };
        let (start, end) = ("x".repeat(19), "x".repeat(20));
        let line = format!("compare-and-set nothing to \"{start}…{end}\" of \"r0\" → not swapped");
        assert_eq!(operation.to_string(), line);
        assert_eq!(shown(b"a\nb"), r#""a\nb""#);
    }
}
