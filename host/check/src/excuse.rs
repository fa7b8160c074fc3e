//! Failures that do not fail their run, because a fault or the scenario explains them.
//!
//! For example, a correct server may exit when a sync fails. The checker that finds a failure also looks for such a
//! reason, and passes it to [`Excuses::grant`]. If that excuses the failure, the checker reports no violation. The
//! result of the run counts its excuses, and a scenario can switch them off.
//!
//! A *program* is an ordinary server or client. A *guest* is a Raft node that is written for raftbox.

use raftbox_event::{EventNumber, NodeId};
use std::fmt;

/// A failure that does not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Excuse {
    /// The property that the failure violates if excuses are off.
    pub property: &'static str,
    /// The machine that failed.
    pub node: NodeId,
    /// The event that showed the failure.
    pub event: EventNumber,
    /// The kind of failure, and its explanation.
    pub reason: ExcuseReason,
}

/// The reason for an excuse. Its text is a fixed phrase, by which a search counts the excuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ExcuseReason {
    /// A program ended on purpose because of its disk.
    Exit(DiskTrouble),
    /// An assertion of a program failed because of its disk.
    Assertion(DiskTrouble),
    /// A server stopped applying entries because of its disk.
    Lag(DiskTrouble),
    /// A server with the key `restart` exited.
    Restart,
    /// A server chose an exit code other than 0 after SIGTERM.
    Signal,
    /// A server exited with code 0 while clients used the cluster, as a removed member does.
    EarlyExit,
    /// A guest halted after a fault of its disk.
    DiskHalt,
    /// A guest halted for another reason.
    Halt,
    /// A lease was wrong, and so were the clocks.
    Clocks,
}

/// A fault of a disk, as a program encounters it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskTrouble {
    /// A write of this process failed.
    FailedWrite,
    /// A sync of this process failed.
    FailedSync,
    /// The process read changed bytes, or a file that can lack some.
    Damaged,
    /// The process read the data of another server.
    Foreign,
    /// A read of this process failed.
    FailedRead,
    /// An `open` of this process failed.
    FailedOpen,
}

impl fmt::Display for ExcuseReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exit(trouble) => write!(f, "exit {trouble}"),
            Self::Assertion(trouble) => write!(f, "false assertion {trouble}"),
            Self::Lag(trouble) => write!(f, "lag {trouble}"),
            Self::Restart => f.write_str("exit of a server with `restart`"),
            Self::Signal => f.write_str("exit with an error after SIGTERM"),
            Self::EarlyExit => f.write_str("early exit of a server without an error"),
            Self::DiskHalt => f.write_str("halt after a disk fault"),
            Self::Halt => f.write_str("halt without a disk fault"),
            Self::Clocks => f.write_str("wrong lease after a clock fault"),
        }
    }
}

impl fmt::Display for DiskTrouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::FailedWrite => "after a failed write",
            Self::FailedSync => "after a failed sync",
            Self::FailedRead => "after a failed read",
            Self::FailedOpen => "after a failed open",
            Self::Damaged => "on a damaged disk",
            Self::Foreign => "on another server's disk",
        })
    }
}

/// The excuses of a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Excuses {
    /// Whether the scenario counts every failure, also one with a reason.
    pub(crate) are_off: bool,
    pub(crate) granted: Vec<Excuse>,
}

impl Excuses {
    /// Excuses a failure if it has a reason and excuses are on. Returns whether it did.
    pub(crate) fn grant(
        &mut self,
        property: &'static str,
        node: NodeId,
        event: EventNumber,
        reason: Option<ExcuseReason>,
    ) -> bool {
        if self.are_off {
            return false;
        }
        let Some(reason) = reason else { return false };
        self.granted.push(Excuse { property, node, event, reason });
        true
    }
}
