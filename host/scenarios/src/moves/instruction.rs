//! The instructions of a move: actions, and states to wait for.
//!
//! A *move* is a scripted sequence of faults that leads real servers into one dangerous situation, such as "cut a
//! follower off, wait until the leader has a snapshot, heal". `catalog.rs` has the moves, and the scheduler runs them.
//!
//! A [`Lever`] is a command to a hook in a server's Raft library: take a snapshot, hand over, or stall some work.

use crate::FaultKind;
use crate::step::Survive;
use raftbox_event::Lever;

/// One instruction of a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Instruction {
    /// Acts at once.
    Do(Action),
    /// Waits until a state is true. If that takes too long, the move has missed its situation.
    Await(State),
}

/// Some of the servers in a move. A name keeps its servers when their roles change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Who {
    /// The server that leads when the move begins.
    Leader,
    /// The followers that were chosen for the move. Mostly that is one.
    Chosen,
    /// Both together.
    LeaderAndChosen,
    /// All voters but the leader.
    Followers,
    /// The followers that were not chosen.
    Rest,
    /// The server that the last [`State::Elected`] or [`State::Overtaken`] has found.
    Successor,
}

/// An action of a move. When a move of `chaos` ends, the scheduler undoes those that still last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Cuts these servers off from the others, and heals all other links. Clients still reach each server.
    CutOff(Who),
    /// Heals all links.
    Heal,
    /// Keeps the packets from these servers to the leader at the end of their links.
    HoldReplies(Who),
    /// Delivers those packets, although their links are cut.
    DeliverReplies(Who),

    /// Their disks answer no sync.
    StallDisk(Who),
    /// Their disks answer again.
    CompleteSyncs(Who),
    /// Their disks are full.
    FillDisk(Who),
    /// Their disks have space again. Those that have exited start again.
    FreeDisk(Who),
    /// They stop running.
    Pause(Who),
    /// They run again.
    Resume(Who),
    /// They lose power.
    Crash(Who),
    /// They start again. The surviving writes are random, unless given.
    Restart(Who, Option<Survive>),
    /// They lose power while their syncs stall, and start again without their unsynced data.
    LoseUnsynced(Who),

    /// Their Raft libraries get a command.
    Pull(Who, Lever),
    /// The present leader is asked to hand over to this server, unless that is the leader.
    TransferTo(Who),

    /// The built-in clients only read from now on, because a later write would hide a wrong value.
    HoldClients,
    /// The built-in client sends a request to this server. Another kind of client cannot, and the move goes on.
    Send(Who, Request),
    /// The built-in client reads each key at this server, and also sends the request of the move's
    /// [variation](super::Variation).
    Test(Who),
    /// They get the second fault of that variation, if it has one.
    Disturb(Who),
}

impl Action {
    /// Returns the kind of random fault that does the same.
    pub(super) fn fault_kind(self) -> Option<FaultKind> {
        match self {
            Self::CutOff(_) => Some(FaultKind::Partition),
            Self::HoldReplies(_) => Some(FaultKind::Jam),
            Self::StallDisk(_) => Some(FaultKind::Stall),
            Self::FillDisk(_) => Some(FaultKind::Full),
            Self::Pause(_) => Some(FaultKind::Pause),
            Self::Crash(_) | Self::LoseUnsynced(_) => Some(FaultKind::Crash),
            Self::Pull(_, Lever::Snapshot | Lever::Compact) => Some(FaultKind::Compact),
            Self::Pull(_, Lever::Stall(_)) => Some(FaultKind::Lag),
            Self::Pull(_, Lever::Transfer(_)) | Self::TransferTo(_) => Some(FaultKind::Transfer),

            Self::Pull(_, Lever::Resume(_))
            | Self::Heal
            | Self::DeliverReplies(_)
            | Self::CompleteSyncs(_)
            | Self::FreeDisk(_)
            | Self::Resume(_)
            | Self::Restart(..)
            | Self::HoldClients
            | Self::Send(..)
            | Self::Test(_)
            | Self::Disturb(_) => None,
        }
    }
}

/// A request of a move. Those for a single key use the move's *current key*.
///
/// `EarlySwap` and `Swap` together reveal a server that applies entries twice. If the key has the value a:
///
/// ```text
///                        applied once    applied again, to the result
/// EarlySwap: b to c      fails: a        c
/// Swap:      a to b      b               fails: c
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    /// Reads each key once.
    ReadAll,
    /// Reads each key until the server answers.
    InsistOnAll,
    /// Writes a new value to each key.
    WriteAll,
    /// The same, with the longest values that the client's `padding` allows.
    WriteAllLarge,
    /// Makes the next key the current one, and writes a new value to it.
    WriteNext,
    /// Deletes each key.
    DeleteAll,
    /// A compare-and-set on each key. That on the current key expects the last value which the move has sent. The
    /// others expect the value before that, so they must fail if the last write has succeeded.
    SwapAll,
    /// Deletes the current key.
    Delete,
    /// A compare-and-set that expects the value which the next `Swap` will write.
    EarlySwap,
    /// A compare-and-set that expects the last value which the move has sent. The client waits long for its reply.
    Swap,
}

/// A state for which a move waits. One about several servers must be true of each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    // Elections.
    /// A server leads a later term than the move's last leader. It becomes the successor.
    Elected,
    /// This server leads.
    Leads(Who),
    /// A server is a candidate. The running servers other than it and the leader become the chosen ones.
    Campaign,

    // Logs.
    /// The server has an entry that it lacked when the wait began.
    Appends(Who),
    /// It has committed such an entry.
    Commits(Who),
    /// It has passed an entry to its state machine that the leader lacked when the wait began.
    Applies(Who),
    /// It has passed any entry to its state machine since the wait began, or it has exited.
    AppliesMore(Who),
    /// The cluster has a leader, and the server knows of all commits from before the wait.
    CaughtUp(Who),
    /// It has installed a leader's snapshot since the wait began.
    Installs(Who),

    // Disks and levers.
    /// It has no sync under way, or this many have ended since the wait began.
    Syncs(Who, u32),
    /// It has no sync under way.
    DiskIsIdle(Who),
    /// It has begun work that a `Lever::Stall` blocks, such as applying an entry.
    Waits(Who),
    /// It has taken the snapshot for which a lever has asked.
    HasSnapshot(Who),

    // Messages.
    /// A packet with data from the server to the leader waits at the end of its link.
    ReplyIsHeld(Who),
    /// The server has got a packet with data that a client has sent since the wait began.
    GetsRequest(Who),
    /// It has sent a client something in the last turn.
    Answers(Who),
    /// All requests of the move have ended, in whatever way.
    RequestsEnd,
    /// One of them has ended since the wait began, or none is open.
    RequestEnds,
    /// A `Lever::Stall` blocks the leader's work while a request of the move is open, so a follower has forwarded that
    /// request. If all requests end first, the move has missed its situation.
    Forwarded,

    /// The move's time limit for one wait has passed. This is the only wait for a time.
    LongTime,

    // Only for the flag `--harm`, whose moves turn a broken rule of Raft into visible damage.
    /// The last durable entry of the successor is of its own term.
    SuccessorSavesOwnEntry,
    /// The followers have committed entries that only the leader had when the wait began: three, and this many more.
    OldEntriesCommitted(u64),
    /// The successor leads again, and has committed as many entries as any follower had when the wait began.
    SuccessorReturns,
    /// A server other than the successor has committed three entries beyond the leader's original log. It becomes the
    /// successor.
    Overtaken,
}
