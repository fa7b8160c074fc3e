//! The random parts of a *move*, a scripted sequence of faults for real servers.
//!
//! A move reaches a dangerous state, and one request tests little there. A new leader can guard its reads, and still
//! check a compare-and-set against old data. Other bugs need a second fault at that moment, such as a jump of the
//! clock.

use crate::FaultKind;
use crate::step::Jump;
use raftbox_event::FileCall;

/// The variation of one move. The default is the plain move.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Variation {
    /// The request that follows the reads of [`Action::Test`](super::Action::Test).
    pub request: Option<TestRequest>,
    /// The fault at [`Action::Disturb`](super::Action::Disturb).
    pub second_fault: Option<SecondFault>,
}

/// An operation on each key, which tests a server besides the reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "they are the operations of the client")]
pub enum TestRequest {
    Put,
    Delete,
    CompareAndSet,
}

impl TestRequest {
    /// All requests.
    pub const ALL: [Self; 3] = [Self::Put, Self::Delete, Self::CompareAndSet];

    /// Returns its word in the key `ask` of the step `move`.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Put => "put",
            Self::Delete => "delete",
            Self::CompareAndSet => "compare-and-set",
        }
    }
}

/// A fault that hits the target of a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecondFault {
    /// Its clock jumps.
    Clock(Jump),
    /// Its next write fails.
    Write,
    /// Its next sync fails.
    Sync,
    /// Its nth call of this kind fails.
    Call(FileCall, u8),
}

impl SecondFault {
    /// Returns the fault of a kind, if a move can have it. Only a clock fault uses `jump`, and only a failing read or
    /// open uses `nth`.
    #[must_use]
    pub fn of(kind: FaultKind, jump: Jump, nth: u8) -> Option<Self> {
        match kind {
            FaultKind::Clock => Some(Self::Clock(jump)),
            FaultKind::WriteFails => Some(Self::Write),
            FaultKind::SyncFails => Some(Self::Sync),
            FaultKind::ReadFails => Some(Self::Call(FileCall::Read, nth)),
            FaultKind::OpenFails => Some(Self::Call(FileCall::Open, nth)),
            _ => None,
        }
    }

    /// Returns the kind of random fault that does the same. The step `move` names that kind in its key `also`.
    #[must_use]
    pub fn kind(self) -> FaultKind {
        match self {
            Self::Clock(_) => FaultKind::Clock,
            Self::Write => FaultKind::WriteFails,
            Self::Sync => FaultKind::SyncFails,
            Self::Call(call, _) => FaultKind::of_call(call),
        }
    }
}
