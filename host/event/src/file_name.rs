//! Records which path belongs to which file on the disk of a simulated program.
//!
//! The events of a disk name a file only by its number, like an inode. So the machine adds a *note*, an
//! [`Effect::Note`], whenever a path appears or disappears. Its body is the number of the file (4 bytes), its size
//! (8 bytes), both little-endian, and then the path. A rename gives a `Removed` and then a `Given`.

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
        let file = u32::from_le_bytes(*file);
        let size = u64::from_le_bytes(*size);
        let path = str::from_utf8(path).ok()?;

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

    /// Names a file of a program: by its path if that is known, or else by its number.
    #[must_use]
    pub fn label(file: u32, path: Option<&str>) -> String {
        match (file, path) {
            (NAMES_FILE, _) => "the directory entries".into(),
            (_, Some(path)) => path.into(),
            (_, None) => Self::numbered(file),
        }
    }

    /// Names a file by its number. The files of *guests*, the Raft nodes written for raftbox, have no paths.
    #[must_use]
    pub fn numbered(file: u32) -> String {
        format!("file {file}")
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
        let labels = [FileName::label(12, Some("/a")), FileName::label(0, None), FileName::label(1, None)];
        assert_eq!(labels, ["/a", "the directory entries", "file 1"]);
    }
}
