//! The inputs of the Raft core: events, random numbers, and the state that recovery has read from the disk.
//!
//! They come from the *shell*, which connects the core to the clock, the disk, the network and the clients. The shell
//! names each client request by a *token*. The core does not interpret it, and returns it with the answer.

use std::rc::Rc;

use super::change::Step;
use super::log::Log;
use super::message::Message;
use super::snapshot::{Image, Snapshot};
use super::{NodeId, Term, Ticket};

/// An event for [`super::Raft::step`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// A message arrived.
    Message {
        /// The sender.
        from: NodeId,
        /// The message.
        message: Message,
    },
    /// The node's timer has fired. The core does not check the clock, so a host can force a timeout.
    Alarm,
    /// A client proposes a command. An [`super::Output::Proposal`] answers at once.
    Propose {
        /// Identifies the request in the answer.
        token: u64,
        /// The command.
        command: Rc<[u8]>,
    },
    /// A client proposes a change of membership. An [`super::Output::Proposal`] answers at once.
    Reconfigure {
        /// Identifies the request in the answer.
        token: u64,
        /// The step.
        step: Step,
    },
    /// A client requests a leadership transfer. An [`super::Output::Proposal`] answers at once, before the transfer
    /// ends.
    Transfer {
        /// Identifies the request in the answer.
        token: u64,
        /// The next leader.
        to: NodeId,
    },
    /// A client requests a linearizable read. An [`super::Output::Read`] answers, possibly in a later step.
    Read {
        /// Identifies the request in the answer. It must be unique within a boot.
        token: u64,
        /// Whether the leader may rely on its lease. A leader without a valid one uses a read index.
        lease: bool,
    },
    /// A client requests a snapshot. An [`super::Output::Proposal`] answers at once, even if there is nothing to
    /// compact.
    Compact {
        /// Identifies the request in the answer.
        token: u64,
    },
    /// The result of an [`super::Output::Check`]. It must be the next input after that output.
    Arrived {
        /// The metadata of the received snapshot.
        snapshot: Snapshot,
        /// Its expected size and hashes.
        image: Image,
        /// Whether the stored bytes match `image`.
        whole: bool,
    },
    /// The shell has found the newest snapshot damaged. The node writes a new one from its state machine.
    Damaged,
    /// A sync has ended. Syncs end in the order of their requests.
    Synced {
        /// The ticket from [`super::Output::Sync`].
        ticket: Ticket,
        /// Whether all writes before that request are durable.
        result: Result<(), ()>,
    },
}

/// A source of random numbers.
///
/// The core draws an election timeout at boot, and for each phase of a campaign. At boot it also draws the first ID for
/// its `ReadIndex` requests.
pub trait Entropy {
    /// The next draw, uniform over all values.
    fn draw(&mut self) -> u64;
}

/// The state that recovery has read from the disk. The default is an empty disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Restored {
    /// The term.
    pub term: Term,
    /// The vote in that term.
    pub vote: Option<NodeId>,
    /// The newest snapshot. The shell has already loaded it into the state machine.
    pub snapshot: Option<Snapshot>,
    /// The entries after the snapshot.
    pub log: Log,
}
