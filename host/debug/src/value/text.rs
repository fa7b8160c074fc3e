//! Writes a value of a paused program on one line, as the source of its language would.
//!
//! A value is a [`Place`], an address with a type. Its [`Shape`] says whether it is a number, a list, a map or a
//! struct. The depth limits the levels of its parts:
//!
//! ```text
//! depth   Rust                                     Go
//! 0       Node { … }                               {…}
//! 1       Node { term: 3, log: [2 in all] }        {term: 3, log: [2 in all]}
//! 2       Node { term: 3, log: [1, 3] }            {term: 3, log: [1, 3]}
//! ```

use super::{List, Place, ReadResult, Reader, Scalar, Shape, WRAPPERS_MAX, repeats};
use crate::code::Language;
use std::cmp::Ordering;
use std::fmt::Write as _;

/// The most elements of a list, entries of a map and fields of a struct in a text.
const ITEMS_MAX: usize = 32;
/// The most bytes of a string in a text.
const TEXT_BYTES_MAX: u64 = 200;

impl Reader<'_> {
    /// Returns the text of a value, with `depth` levels of its parts. A part without a value says why.
    pub(crate) fn text(&self, place: &Place, depth: u32) -> ReadResult<String> {
        // The content of an interface in Go has its type before it, as in `int(3)`.
        let mut dynamic_type = String::new();
        let mut current = place.clone();
        for _ in 0..WRAPPERS_MAX {
            match self.shape(&current)? {
                Shape::Wrapper(inner) => current = inner,
                Shape::Dynamic(inner) => {
                    if self.image.language() == Language::Go {
                        dynamic_type = without_paths(inner.of_type.name);
                    }
                    current = inner;
                }
                shape => {
                    let is_record = matches!(shape, Shape::Record { .. });
                    let text = self.shape_text(&current, shape, depth)?;
                    return Ok(if dynamic_type.is_empty() || is_record {
                        dynamic_type + &text
                    } else {
                        format!("{dynamic_type}({text})")
                    });
                }
            }
        }
        Ok("…".into())
    }

    fn part_text(&self, place: &Place, depth: u32) -> String {
        self.text(place, depth).unwrap_or_else(|missing| format!("({missing})"))
    }

    fn shape_text(&self, place: &Place, shape: Shape, depth: u32) -> ReadResult<String> {
        Ok(match shape {
            Shape::Scalar(Scalar::Nil) if self.image.language() == Language::Rust => "null".into(),
            Shape::Scalar(scalar) => scalar_text(&scalar),
            Shape::Named(text, _) | Shape::Opaque(text) => text,
            Shape::Text(list) => self.bytes_text(&list)?,
            Shape::List(list) if list.has_bytes() && list.len > 0 => self.bytes_text(&list)?,
            Shape::List(List { len: len @ 1.., .. }) if depth == 0 => format!("[{len} in all]"),
            Shape::List(list) => {
                let elements = (0..list.len).take(ITEMS_MAX).flat_map(|index| list.get(index));
                format!("[{}]", join_items(elements.map(|element| self.part_text(&element, depth - 1)), list.len))
            }
            Shape::Map(len @ 1..) if depth == 0 => format!("{{{len} in all}}"),
            Shape::Map(len) => {
                let entry_text = |(key, value): &(Place, Place)| {
                    let key = self.part_text(key, depth.max(2) - 1);
                    let is_set = value.of_type.size == 0 && self.image.language() == Language::Rust;
                    if is_set { key } else { format!("{key}: {}", self.part_text(value, depth - 1)) }
                };
                format!("{{{}}}", join_items(self.sorted_entries(place)?.iter().take(ITEMS_MAX).map(entry_text), len))
            }
            Shape::Record { variant, fields } => self.record_text(place, variant, &fields, depth),
            Shape::Wrapper(_) | Shape::Dynamic(_) => unreachable!("the caller has followed those"),
        })
    }

    fn record_text(&self, place: &Place, variant: Option<&str>, fields: &[(String, Place)], depth: u32) -> String {
        let is_rust = self.image.language() == Language::Rust;
        let is_tuple = fields.first().is_some_and(|(name, _)| name == "0");
        let type_name = place.of_type.name.split(['<', '(']).next().filter(|_| is_rust);
        let name = variant.or(type_name).unwrap_or_default();

        // `Some(3)` and `NodeId(3)` are no level of their own.
        let inner_depth = if is_tuple && fields.len() == 1 { Some(depth) } else { depth.checked_sub(1) };
        let field_text = |(name, value): &(String, Place)| {
            let text = self.part_text(value, inner_depth.unwrap_or(0));
            if is_tuple { text } else { format!("{name}: {text}") }
        };
        let content = match inner_depth {
            None if !fields.is_empty() => "…".into(),
            _ => join_items(fields.iter().take(ITEMS_MAX).map(field_text), fields.len() as u64),
        };

        match (is_rust, is_tuple) {
            (false, _) => format!("{{{content}}}"),
            (true, true) => format!("{name}({content})"),
            (true, false) if fields.is_empty() => name.into(),
            (true, false) => format!("{name} {{ {content} }}"),
        }
    }

    /// Writes bytes as a string if they are text, and otherwise as hexadecimal digits.
    fn bytes_text(&self, list: &List) -> ReadResult<String> {
        let bytes = self.list_bytes(list, TEXT_BYTES_MAX)?;
        let is_cut = list.len > TEXT_BYTES_MAX;
        let shown = match str::from_utf8(&bytes) {
            // The cut can fall into a character.
            Err(error) if is_cut && error.error_len().is_none() => &bytes[..error.valid_up_to()],
            _ => &bytes,
        };
        let text = scalar_text(&Scalar::Text(shown.to_vec()));
        Ok(if is_cut { format!("{text}… {} bytes in all", list.len) } else { text })
    }

    /// Returns the entries of a map in the order of their keys, if those are numbers or strings.
    pub(crate) fn sorted_entries(&self, map: &Place) -> ReadResult<Vec<(Place, Place)>> {
        let mut keyed = Vec::from_iter(self.entries(map)?.into_iter().map(|entry| (self.scalar(&entry.0).ok(), entry)));
        if keyed.iter().all(|(key, _)| matches!(key, Some(Scalar::Integer(_) | Scalar::Text(_)))) {
            keyed.sort_by(|(one, _), (other, _)| one.partial_cmp(other).unwrap_or(Ordering::Equal));
        }
        Ok(keyed.into_iter().map(|(_, entry)| entry).collect())
    }
}

pub(crate) fn scalar_text(scalar: &Scalar) -> String {
    match scalar {
        Scalar::Nil => "nil".into(),
        Scalar::Bool(value) => value.to_string(),
        Scalar::Integer(value) => value.to_string(),
        Scalar::Float(value) => format!("{value:?}"),
        Scalar::Text(bytes) => match str::from_utf8(bytes) {
            Ok(text) if !text.contains(|letter: char| letter.is_control() && !letter.is_whitespace()) => {
                repeats::quote(text)
            }
            _ => {
                let mut digits = String::from("0x");
                for byte in bytes {
                    write!(digits, "{byte:02x}").expect("a string takes everything");
                }
                digits
            }
        },
    }
}

/// Joins the first items of `total`.
fn join_items(items: impl Iterator<Item = String>, total: u64) -> String {
    let mut items = Vec::from_iter(items);
    if total > items.len() as u64 {
        items.push(format!("… {total} in all"));
    }
    items.join(", ")
}

/// Removes the folders from each import path in a name of Go, and the modules from each path in a type of Rust.
pub(crate) fn without_paths(name: &str) -> String {
    let mut short = String::new();
    for word in name.split_inclusive(|letter: char| "*&[]<>(){}, ".contains(letter)) {
        let after_folders = word.rsplit('/').next().unwrap_or(word);
        short += after_folders.rsplit("::").next().unwrap_or(word);
    }
    short
}

/// Returns the name of a function of Go with its package, or that of Rust with its type or its module.
pub(crate) fn short_function_name(name: &str) -> String {
    if !name.contains("::") {
        return without_paths(name);
    }
    // In `<Store as Storage>::save`, the type counts.
    let plain = raftbox_programs::probes::path_of(name);
    let parts = Vec::from_iter(plain.split("::").filter(|part| !part.starts_with('{')));
    parts[parts.len().saturating_sub(2)..].join("::")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_lose_their_paths() {
        assert_eq!(without_paths("map[a.org/b/raft.ID]*a.org/b/raft.Node"), "map[raft.ID]*raft.Node");
        assert_eq!(without_paths("a.org/raft.(*Node).step"), "raft.(*Node).step");
        assert_eq!(without_paths("Vec<raft::log::Entry, alloc::alloc::Global>"), "Vec<Entry, Global>");
    }

    #[test]
    fn bytes_that_could_steer_a_terminal_are_digits() {
        let text = |bytes: &[u8]| scalar_text(&Scalar::Text(bytes.to_vec()));
        assert_eq!([text(b"a\n\"b"), text(b"\x1b[2J"), text(b"\xff")], [r#""a\n\"b""#, "0x1b5b324a", "0xff"]);
    }
}
