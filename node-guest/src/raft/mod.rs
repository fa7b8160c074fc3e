//! The Raft algorithm as a pure state machine: an [`Input`] goes in, and [`Output`]s come out.
//!
//! # The algorithm
//!
//! A cluster of nodes keeps one log. One node, the leader, appends commands and replicates them to the others. When an
//! entry of the leader is durable on a majority, it is *committed*, together with all entries before it. Every node
//! applies the committed entries in order. When the leader falls silent, a follower asks for votes in a new *term*. The
//! voting rules ensure that the winner already has every committed entry.
//!
//! Comments cite two sources. "Paper" is *In Search of an Understandable Consensus Algorithm (Extended Version)*, by
//! Ongaro and Ousterhout, 2014. Figures are those of the paper. "Thesis" is Ongaro's dissertation, *Consensus: Bridging
//! Theory and Practice*, 2014.
//!
//! # The core and its shell
//!
//! This module, the *core*, has no clock, disk, network or source of random numbers. Its caller, the *shell*
//! ([`crate::guest`]), passes the time and an [`Entropy`] with each input. After each [`Raft::step`], the shell must
//! drain [`Raft::poll`], and perform the outputs in order.
//!
//! ```text
//!         Message, Alarm, Propose, Read, Synced, ...
//! shell ─────────────────── Input ───────────────────▶ Raft::step
//! shell ◀────────────────── Output ─────────────────── Raft::poll
//!         Send, Alarm, Persist, Sync, Apply, Note, ...
//! ```
//!
//! # The files
//!
//! The first five files are the basic algorithm of figure 2. Read them first.
//!
//! | file | topic | main types |
//! |---|---|---|
//! | `node.rs` | dispatch, terms, timers, applying entries | [`Raft`] |
//! | `candidate.rs` | asking for pre-votes and votes (paper 5.2, thesis 9.6) | `Votes` |
//! | `vote.rs` | granting or denying them (paper 5.4.1) | [`VoteRefusal`] |
//! | `leader.rs` | replication, backtracking, the commit rule (paper 5.3, 5.4.2) | `Leader`, [`Peer`] |
//! | `follower.rs` | checking, storing and acknowledging entries (paper 5.3) | `Follower` |
//! | `log.rs`, `entry.rs` | the log in memory | [`Log`], [`Entry`], [`Position`] |
//! | `persistence.rs` | syncs, and the messages that wait for them | `Persistence` |
//! | `progress.rs` | `nextIndex`, `matchIndex` and pipelining | [`Progress`] |
//! | `window.rs` | flow control for one follower | `Window` |
//! | `quorum.rs` | simple and joint majorities | [`Tally`] |
//! | `membership.rs` | voters and learners | [`Configuration`] |
//! | `change.rs` | changes of membership (paper 6, thesis 4) | [`Change`], [`Step`] |
//! | `read.rs` | read index and leases (thesis 6.4) | `Rounds`, `PendingReads` |
//! | `snapshot.rs` | log compaction (paper 7, thesis 5) | [`Snapshot`] |
//! | `transfer.rs` | leadership transfer (thesis 3.10) | `Transfer` |
//! | `message.rs` | the messages between nodes | [`Message`], [`Body`] |
//! | `input.rs`, `output.rs` | the interface to the shell | [`Input`], [`Output`] |
//! | `note.rs`, `refusal.rs` | reports for checkers and people | [`Note`], [`Refusal`] |
//! | `config.rs` | timeouts, limits and optional features | [`Config`] |
//!
//! # Durability
//!
//! A node writes each [`Record`] at once, and requests one sync at a time ([`Output::Sync`]). Writes during a sync
//! share the next one. In figure 2, a node replies only when its term, vote and log are durable. Two rules
//! achieve that:
//!
//! 1. Every message waits until the current term and vote are durable. A candidate's own vote counts only then, too.
//! 2. A follower acknowledges only the durable part of its log, and a leader counts only that part of its own. The
//!    leader sends entries in parallel with its own write (thesis 10.2.1).
//!
//! A failed sync stops the node ([`Output::Halt`]). The content of the disk is then unknown, and a retry could report
//! success although the writes are lost.

mod candidate;
mod change;
mod config;
mod entry;
mod follower;
mod input;
mod leader;
mod log;
mod membership;
mod message;
mod node;
mod note;
mod output;
mod persistence;
mod progress;
mod quorum;
mod read;
mod refusal;
mod snapshot;
mod transfer;
mod vote;
mod window;

pub use change::{Change, ChangeError, Step};
pub use config::{Config, ConfigError};
pub use entry::{Entry, Payload, Position};
pub use input::{Entropy, Input, Restored};
pub use leader::Peer;
pub use log::Log;
pub use membership::Configuration;
pub use message::{Body, Message, Verdict};
pub use node::Raft;
pub use note::{Note, Role};
pub use output::{HaltReason, HardState, Outcome, Output, Record};
pub use progress::{Mode, Progress};
pub use quorum::{Tally, committed, tally};
pub use refusal::{AppendRefusal, LeadershipRefusal, ProposalRefusal, Refusal, VoteRefusal};
pub use snapshot::{Chunk, Image, Snapshot};

/// The ID of a node, starting at 1. The core uses `None` for "no node". Only encodings use 0 for that.
pub type NodeId = u32;

/// A term: the logical clock of Raft (paper 5.1). It is 0 before the first election.
pub type Term = u64;

/// An index in the log. The first entry has index 1.
pub type Index = u64;

/// A time or a duration, in microseconds of this node's own clock.
pub type Micros = u64;

/// The sequence number of a sync. It starts at 1 in each boot.
pub type Ticket = u64;
