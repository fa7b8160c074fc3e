//! *Levers*: the actions that raftbox can ask of the Raft library inside a program.
//!
//! A *tap* is raftbox's patch of such a library. It performs a lever by a public call of the library, as an operator
//! could, or it lets one goroutine or task wait, as a slow machine could. A lever has two events:
//!
//! 1. The scheduler *pulls* it, with [`Operation::Pulls`](crate::Operation::Pulls). The machine only stores it.
//! 2. The tap finds it, for example at its next heartbeat. If the library performs it, the machine records a note.
//!
//! So a lever without a note had no effect. For example, the server had nothing new for a snapshot.

use crate::{Effect, NodeId};

/// The kind of the note about a performed lever. Run files store it.
const NOTE: u32 = 0x4c56_0001;

/// The work of a server that a lever can delay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Work {
    /// It passes committed entries to its state machine.
    Applying,
    /// It writes a snapshot that its state machine has begun.
    Saving,
}

impl Work {
    /// All kinds. A tap names one by its index here.
    pub const ALL: [Self; 2] = [Self::Applying, Self::Saving];

    /// Returns its keyword in the steps of a scenario file.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Applying => "applying",
            Self::Saving => "saving",
        }
    }

    /// Describes it, as the subject of a sentence.
    #[must_use]
    pub fn words(self) -> &'static str {
        match self {
            Self::Applying => "applying entries",
            Self::Saving => "saving a snapshot",
        }
    }
}

/// An action of a Raft library.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lever {
    /// The server takes a snapshot, and keeps as much of its log as its own settings say.
    Snapshot,
    /// The server takes a snapshot, and trims its log up to there.
    Compact,
    /// The leader hands over to this server.
    Transfer(NodeId),
    /// This work waits from now on.
    Stall(Work),
    /// This work goes on.
    Resume(Work),
}

impl Lever {
    /// Returns its binary form. Run files store it.
    #[must_use]
    pub fn encode(self) -> [u8; 2] {
        match self {
            Self::Snapshot => [0, 0],
            Self::Compact => [1, 0],
            Self::Transfer(successor) => [2, u8::try_from(successor).unwrap_or(u8::MAX)],
            Self::Stall(work) => [3, work as u8],
            Self::Resume(work) => [4, work as u8],
        }
    }

    pub(crate) fn decode([kind, argument]: [u8; 2]) -> Option<Self> {
        let work = Work::ALL.get(usize::from(argument)).copied();
        Some(match kind {
            0 => Self::Snapshot,
            1 => Self::Compact,
            2 => Self::Transfer(argument.into()),
            3 => Self::Stall(work?),
            4 => Self::Resume(work?),
            _ => return None,
        })
    }

    /// Returns the note that a machine has performed the lever with this binary form.
    #[must_use]
    pub fn note(node: NodeId, encoded: &[u8; 2]) -> Effect<'_> {
        Effect::Note { node, kind: NOTE, body: encoded }
    }

    /// Returns the machine and the lever in such a note.
    #[inline]
    #[must_use]
    pub fn performed_in(effect: &Effect<'_>) -> Option<(NodeId, Self)> {
        let Effect::Note { node, kind: NOTE, body } = *effect else { return None };
        Some((node, Self::decode(body.try_into().ok()?)?))
    }

    /// Describes the pull, as a sentence about a server.
    #[must_use]
    pub fn describe_pull(self, server: &str) -> String {
        match self {
            Self::Snapshot => format!("raftbox asks {server} to take a snapshot"),
            Self::Compact => format!("raftbox asks {server} to take a snapshot and trim its log"),
            Self::Transfer(successor) => format!("raftbox asks {server} to hand over to S{successor}"),
            Self::Stall(work) => format!("{server} stalls: {} waits", work.words()),
            Self::Resume(work) => format!("{server} goes on {}", work.words()),
        }
    }

    /// Describes the note, to follow the name of its server.
    #[must_use]
    pub fn describe_result(self) -> String {
        match self {
            Self::Snapshot => "has taken the snapshot".into(),
            Self::Compact => "has taken the snapshot and trimmed its log".into(),
            Self::Transfer(successor) => format!("hands over to S{successor}"),
            Self::Stall(work) => format!("waits before {}", work.words()),
            Self::Resume(work) => format!("goes on {}", work.words()),
        }
    }
}
