//! Records when a simulated program runs into an injected fault of its disk.
//!
//! A server may exit after a disk error, but only if it has really seen that error. So its machine records each such
//! encounter as a *note*, an [`Effect::Note`], and the checkers read those to decide whether a failure is excused.
//!
//! Runs without faults of disks have no such notes. A failed sync needs none, because it is an event already.

use crate::{Effect, FileCall, NodeId};

/// The note kind of the first variant. The others count up from it. Run files store these kinds, so keep the order.
const FIRST_KIND: u32 = 0x4649_0101;

/// A note of a machine about a fault of its disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskEncounter {
    /// The program starts on a disk that had a fault, and has read nothing yet. This note shows that the run records
    /// reads, which runs from before version 0.1.5 do not.
    NothingRead,
    /// The program reads bytes that a fault can have changed, or that come from another machine.
    ReadsDamage,
    /// A sync reports the failure of an earlier one, as Linux does once for each descriptor.
    EarlierError,
    /// A read fails with `EIO`.
    FailedRead,
    /// An `open` fails with `EMFILE`.
    FailedOpen,
    /// A change of a file fails. The event that injects the fault does not name the file, so the body of this note
    /// does.
    FailedWrite,
}

impl DiskEncounter {
    /// Returns the effect that records it.
    #[must_use]
    pub fn effect(self, node: NodeId) -> Effect<'static> {
        Effect::Note { node, kind: FIRST_KIND + self as u32, body: &[] }
    }

    /// Returns the note in an effect, if it is one of these.
    #[must_use]
    pub fn of(effect: &Effect<'_>) -> Option<Self> {
        let Effect::Note { kind, .. } = *effect else { return None };
        let all = [
            Self::NothingRead,
            Self::ReadsDamage,
            Self::EarlierError,
            Self::FailedRead,
            Self::FailedOpen,
            Self::FailedWrite,
        ];
        all.get(kind.checked_sub(FIRST_KIND)? as usize).copied()
    }

    /// Returns the note of a failed write. `file` is the number of its file, in little-endian bytes.
    #[must_use]
    pub fn failed_write(node: NodeId, file: &[u8; 4]) -> Effect<'_> {
        Effect::Note { node, kind: FIRST_KIND + Self::FailedWrite as u32, body: file }
    }

    /// Returns the file of a failed write, if an effect is that note.
    #[must_use]
    pub fn unwritten_file(effect: &Effect<'_>) -> Option<u32> {
        let Effect::Note { body, .. } = *effect else { return None };
        let file = u32::from_le_bytes(body.try_into().ok()?);
        (Self::of(effect)? == Self::FailedWrite).then_some(file)
    }

    /// Returns the call that has failed, if this is such a note.
    #[must_use]
    pub fn failed_call(self) -> Option<FileCall> {
        match self {
            Self::FailedRead => Some(FileCall::Read),
            Self::FailedOpen => Some(FileCall::Open),
            Self::NothingRead | Self::ReadsDamage | Self::EarlierError | Self::FailedWrite => None,
        }
    }

    /// Describes it, to follow the name of its machine.
    #[must_use]
    pub fn words(self) -> &'static str {
        match self {
            Self::NothingRead => "starts on a disk that had a fault",
            Self::ReadsDamage => "reads data that a fault has hit",
            Self::EarlierError => "gets the error of an earlier sync",
            Self::FailedRead => "fails to read a file: input/output error",
            Self::FailedWrite => "fails to write a file",
            Self::FailedOpen => "fails to open a file: too many open files",
        }
    }
}
