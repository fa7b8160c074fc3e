//! The paths of programs' files. Events of a disk have only numbers, and notes of these kinds say what they stand for.

use crate::{Effect, NAMES_FILE, NodeId};

/// The kinds of the notes. Run files store them.
const FOUND: u32 = 0x4649_0001;
const GIVEN: u32 = 0x4649_0002;
const REMOVED: u32 = 0x4649_0003;

/// A note about a path. A file has its number on the disk, and its size in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the text above has the fields")]
pub enum FileName<'a> {
    /// The disk has this file when a program starts. These notes follow the boot at once.
    Found { file: u32, size: u64, path: &'a str },
    /// The program gives a file this path.
    Given { file: u32, size: u64, path: &'a str },
    /// The program removes or renames this path, and so all paths below it.
    Removed { path: &'a str },
}

impl<'a> FileName<'a> {
    /// Returns the kind and the body of its note.
    #[doc(hidden)]
    #[must_use]
    pub fn encode(&self) -> (u32, Vec<u8>) {
        let (kind, file, size, path) = match *self {
            Self::Found { file, size, path } => (FOUND, file, size, path),
            Self::Given { file, size, path } => (GIVEN, file, size, path),
            Self::Removed { path } => (REMOVED, 0, 0, path),
        };
        (kind, [&file.to_le_bytes()[..], &size.to_le_bytes(), path.as_bytes()].concat())
    }

    /// Returns the note in an effect with its machine, if it is one of these.
    #[must_use]
    pub fn of(effect: &Effect<'a>) -> Option<(NodeId, Self)> {
        let Effect::Note { node, kind: kind @ FOUND..=REMOVED, body } = *effect else { return None };
        let (file, rest) = body.split_first_chunk()?;
        let (size, path) = rest.split_first_chunk()?;
        let (file, size, path) = (u32::from_le_bytes(*file), u64::from_le_bytes(*size), str::from_utf8(path).ok()?);
        let name = match kind {
            FOUND => Self::Found { file, size, path },
            GIVEN => Self::Given { file, size, path },
            _ => Self::Removed { path },
        };
        Some((node, name))
    }

    /// Describes it, to follow the name of its machine.
    #[must_use]
    pub fn words(&self) -> String {
        match self {
            Self::Found { size, path, .. } => format!("finds {path}, {size} bytes"),
            Self::Given { size, path, .. } => format!("has a file at {path}, {size} bytes"),
            Self::Removed { path } => format!("no longer has {path}"),
        }
    }

    /// Replaces the words `file 3` in a description of an event by the path of that file, if it is known.
    #[doc(hidden)]
    pub fn put_in<'p>(text: &str, path: &dyn Fn(u32) -> Option<&'p str>) -> String {
        let named = || {
            let (before, rest) = text.split_once("file ")?;
            let (digits, after) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
            let file = digits.parse().ok()?;
            Some([before, if file == NAMES_FILE { "the list of names" } else { path(file)? }, after].concat())
        };
        named().unwrap_or_else(|| text.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_survives_its_note() {
        let (file, size, path) = (3, 1 << 40, "/wal/ü.log");
        for name in
            [FileName::Found { file, size, path }, FileName::Given { file, size, path }, FileName::Removed { path }]
        {
            let (kind, body) = name.encode();
            assert_eq!(FileName::of(&Effect::Note { node: 2, kind, body: &body }), Some((2, name)));
            assert_eq!(FileName::of(&Effect::Note { node: 2, kind, body: &body[..11] }), None);
            assert_eq!(FileName::of(&Effect::Note { node: 2, kind: 1, body: &body }), None);
        }
    }

    #[test]
    fn a_known_number_becomes_its_path() {
        let named = |text| FileName::put_in(text, &|file| (file == 12).then_some("/a"));
        assert_eq!(named("sync 1, of file 12 and all names"), "sync 1, of /a and all names");
        assert_eq!(named("3 bytes at 0 of file 0"), "3 bytes at 0 of the list of names");
        assert_eq!([named("file 1"), named("a file or folder")], ["file 1", "a file or folder"]);
    }
}
