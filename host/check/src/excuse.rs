//! Failures that do not fail their run, because a fault or the scenario explains them.
//!
//! For example, a correct server may exit when a sync fails. The checker that finds a failure also looks for such a
//! reason, and passes it to [`Excuses::grant`]. If that excuses the failure, the checker reports no violation. The
//! result of the run counts its excuses, and a scenario can switch them off.
//!
//! A *program* is an ordinary server or client. A *guest* is a Raft node that is written for raftbox.

use crate::programs::PROGRAMS;
use raftbox_event::{EventNumber, NodeId};
use std::fmt;

/// A failure that does not count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Excuse {
    /// The property that the failure violates if excuses are off.
    pub property: &'static str,
    /// The machine that failed.
    pub node: NodeId,
    /// The event that showed the failure.
    pub event: EventNumber,
    /// The kind of failure, and its explanation.
    pub reason: ExcuseReason,
    /// The last line of a program that has ended, or the reason of its panic.
    pub last_line: Option<String>,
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
    /// A server ended on purpose after a fault had let its lookup of a name fail.
    Lookup,
    /// A server with the key `restart` exited before it had joined its cluster.
    Start,
    /// A server with the key `restart` exited during a fault, or within one election after it.
    Fault,
    /// A server exited in a way that its key `exits` lists.
    Listed,
    /// A server exited after the leader had removed it from the voters.
    Removed,
    /// A server with the key `restart` exited. Only the rules of release 0.1.7 accept this reason.
    Restart,
    /// A server chose an exit code other than 0 after SIGTERM.
    Signal,
    /// A server exited with code 0 while clients used the cluster. Only those rules accept this reason too.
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
            Self::Lookup => f.write_str("exit after a failed lookup"),
            Self::Start => f.write_str("exit while the cluster starts"),
            Self::Fault => f.write_str("exit during or just after a fault"),
            Self::Listed => f.write_str("exit that `exits` lists"),
            Self::Removed => f.write_str("exit of a removed member"),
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
    /// Whether the run was saved by release 0.1.7 or earlier. There, `restart` and the exit code 0 excuse each orderly
    /// exit, only a sync ends the excuse for a disk error, and each server may perform a rescue.
    pub(crate) need_no_evidence: bool,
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
        self.granted.push(Excuse { property, node, event, reason, last_line: None });
        true
    }

    /// Does the same for the end of a program, whose last line the result shows.
    pub(crate) fn grant_exit(
        &mut self,
        node: NodeId,
        event: EventNumber,
        reason: ExcuseReason,
        last_line: Option<String>,
    ) -> bool {
        if !self.are_off {
            self.granted.push(Excuse { property: PROGRAMS, node, event, reason, last_line });
        }
        !self.are_off
    }
}
