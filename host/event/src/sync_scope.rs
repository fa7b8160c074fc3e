//! Describes which data an `fsync` of a simulated program makes durable.
//!
//! A sync covers one file, or a part of it. It can also cover the *names*: all directory entries of the disk, which the
//! file [`NAMES_FILE`] stores. The event of a sync has only one `u32` for its file, so the highest bits hold the rest:
//!
//! ```text
//! 0x0000_0007   file 7, and all names
//! 0x8000_0007   file 7 alone
//! 0xa000_0007   a part of file 7 alone; a note before the sync has the range of bytes
//! ```
//!
//! Only this file knows that: other code calls [`Effect::sync_scope`].

use crate::{Effect, FileName, NAMES_FILE, NodeId};
use std::fmt;

/// The number in an [`Effect::SyncFile`]: a file, and in the highest bits whether the sync covers names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SyncScope(u32);

/// The sync covers no names.
const ALONE: u32 = 1 << 31;
/// The sync leaves out names that ext4 might have saved, because the machine keeps only what POSIX promises.
const POSIX: u32 = 1 << 30;
/// It covers only the [`SyncedBytes`] in the note before it.
const PART: u32 = 1 << 29;
/// The kind of that note. Run files store it.
const BYTES_NOTE: u32 = 0x5359_0001;

/// The bytes of a file that a sync covers. The machine records a range that splits no unsynced write, so the offset of
/// a write shows whether it is covered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SyncedBytes {
    /// The offset of the first byte.
    pub start: u64,
    /// The offset after the last byte.
    pub end: u64,
}

impl SyncedBytes {
    /// The whole file.
    pub const ALL: Self = Self { start: 0, end: u64::MAX };

    /// Returns the kind and the body of its note.
    #[must_use]
    pub fn encode(self) -> (u32, Vec<u8>) {
        (BYTES_NOTE, [self.start, self.end].map(u64::to_le_bytes).concat())
    }

    /// Returns the bytes in an effect, if it is such a note.
    #[must_use]
    #[inline]
    pub fn of(effect: &Effect<'_>) -> Option<Self> {
        let Effect::Note { kind: BYTES_NOTE, body, .. } = *effect else { return None };
        let (start, end) = body.split_first_chunk()?;
        Some(Self { start: u64::from_le_bytes(*start), end: u64::from_le_bytes(end.try_into().ok()?) })
    }

    /// Whether a write at this offset of this file stays unsynced after a sync of these bytes.
    #[must_use]
    pub fn leaves_out(self, file: u32, offset: u64) -> bool {
        file != NAMES_FILE && !(self.start..self.end).contains(&offset)
    }

    /// Describes its note, to follow the name of its machine.
    #[must_use]
    pub fn words(self) -> String {
        format!("limits its next sync to {} bytes at {}", self.end.saturating_sub(self.start), self.start)
    }
}

impl SyncScope {
    /// Returns the scope that a number stands for. The number of a file stands for this file and all names.
    #[must_use]
    pub fn of(number: u32) -> Self {
        Self(number)
    }

    /// Returns the scope of a file without any names. `is_posix` says that ext4 might have covered them.
    #[must_use]
    pub fn alone(file: u32, is_posix: bool) -> Self {
        Self(file | ALONE | if is_posix { POSIX } else { 0 })
    }

    /// Returns the scope of a file and all names.
    #[must_use]
    pub fn with_names(file: u32) -> Self {
        Self(file)
    }

    /// Returns the same scope for a part of the file.
    #[must_use]
    pub fn part(self) -> Self {
        Self(self.0 | PART)
    }

    /// Whether the sync leaves some writes to its file unsynced.
    #[must_use]
    pub fn is_part(self) -> bool {
        self.0 & PART != 0
    }

    /// Returns the effect of a program that starts a sync with this scope.
    #[must_use]
    pub fn effect(self, node: NodeId, sync: u64) -> Effect<'static> {
        Effect::SyncFile { node, sync, file: self.0 }
    }

    /// Returns its number.
    #[must_use]
    pub fn number(self) -> u32 {
        self.0
    }

    /// Returns its file. For the sync of a folder, that is `NAMES_FILE`.
    #[must_use]
    pub fn file(self) -> u32 {
        self.0 & !(ALONE | POSIX | PART)
    }

    /// Whether the sync leaves out names that ext4 might have covered.
    #[must_use]
    pub fn is_posix(self) -> bool {
        self.0 & POSIX != 0
    }

    #[inline]
    fn covers_names(self) -> bool {
        self.0 & ALONE == 0
    }

    /// Describes it. `name` turns the number of a file into its name.
    pub fn describe(self, name: &dyn Fn(u32) -> String) -> String {
        let name = |file| if self.is_part() { format!("a part of {}", name(file)) } else { name(file) };
        match (self.file(), self.covers_names()) {
            (NAMES_FILE, true) => "all names".into(),
            (NAMES_FILE, false) => "a file or folder without changes".into(),
            (file, true) => name(file) + " and all names",
            (file, false) => name(file),
        }
    }

    /// Whether the answer to the sync decides the fate of an earlier operation on `file`: it becomes durable, or is
    /// lost.
    ///
    /// A failed sync loses written data. It does not lose names and lengths, which a file system keeps in its journal.
    #[must_use]
    pub fn settles(self, file: u32, truncates: bool, succeeds: bool) -> bool {
        match file {
            NAMES_FILE => succeeds && self.covers_names(),
            _ => file == self.file() && (succeeds || !truncates),
        }
    }
}

impl Effect<'_> {
    /// Returns the scope of a program's sync. The sync of a *guest*, a Raft node written for raftbox, has none: it
    /// covers the whole disk.
    #[inline]
    #[must_use]
    pub fn sync_scope(&self) -> Option<SyncScope> {
        match *self {
            Self::SyncFile { file, .. } => Some(SyncScope(file)),
            _ => None,
        }
    }
}

impl fmt::Display for SyncScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe(&FileName::numbered))
    }
}
