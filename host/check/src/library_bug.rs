//! The bugs of Raft libraries that raftbox recognises in a run. `docs/project/findings.md` describes each one.
//!
//! `facts/library_bugs.rs` has the evidence that each needs. Naming the bug changes no verdict: the violation still
//! fails its run.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A bug of a library. Its `Display` text is part of each of its violations, and a user's `[[known]]` table accepts
/// them by that text.
///
/// Users' files have these words, and saved results and JSON have the serialised names of the variants. So both must
/// stay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum LibraryBug {
    /// The handler of heartbeats runs beside the main goroutine, and both save terms.
    #[serde(rename = "hashicorp-raft/term-falls")]
    TermFalls,
    /// A leader ignores that its store has rejected a change of members.
    #[serde(rename = "hashicorp-raft/unsaved-members")]
    UnsavedMembers,
    /// A follower takes the members of a snapshot, although it keeps a later change in its log.
    #[serde(rename = "hashicorp-raft/snapshot-members")]
    SnapshotMembers,
    /// A follower with entries beyond its snapshot rejects each request that continues that snapshot.
    #[serde(rename = "hashicorp-raft/endless-snapshots")]
    EndlessSnapshots,
}

impl LibraryBug {
    /// Returns the name of its library.
    #[must_use]
    pub fn library(self) -> &'static str {
        match self {
            Self::TermFalls | Self::UnsavedMembers | Self::SnapshotMembers | Self::EndlessSnapshots => "hashicorp/raft",
        }
    }

    /// Says in a few words what the library does wrong.
    #[must_use]
    pub fn reason(self) -> &'static str {
        match self {
            Self::TermFalls => "two goroutines save the term; github.com/hashicorp/raft/issues/695",
            Self::UnsavedMembers => "dispatchLogs does not return the error of StoreLogs",
            Self::SnapshotMembers => "installSnapshot ignores the changes in the entries that it keeps",
            Self::EndlessSnapshots => "appendEntries ignores the snapshot; github.com/hashicorp/raft/issues/697",
        }
    }
}

impl fmt::Display for LibraryBug {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let title = match self {
            Self::TermFalls => "a term falls",
            Self::UnsavedMembers => "a leader uses members that it failed to store",
            Self::SnapshotMembers => "a snapshot undoes a later change of members",
            Self::EndlessSnapshots => "a follower gets snapshots without end",
        };
        write!(f, "bug of {}: {title}", self.library())
    }
}
