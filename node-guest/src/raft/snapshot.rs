//! Log compaction: a snapshot of the state machine replaces the entries that led to it (paper 7, thesis 5).
//!
//! The core holds only a snapshot's metadata: its last entry, and the members at that entry. The bytes are on the disk.
//! The *shell*, which drives the core, reads and writes them on request.
//!
//! # Taking a snapshot
//!
//! After it has applied [`Config::snapshot_bytes`](super::Config::snapshot_bytes) of entries, a node asks the shell to
//! write the state machine ([`Output::Snapshot`]). When that is durable, the log drops the covered entries, except a
//! few for followers that lag slightly. Only one snapshot is written at a time.
//!
//! # Sending it
//!
//! A follower that needs compacted entries gets the snapshot instead, in *chunks*. Several can be in flight, as many as
//! the link carries in time (`window.rs`). Each reply says how many bytes the follower has. An empty chunk serves as a
//! heartbeat. Each broadcast of heartbeats starts a numbered *round*, which replies echo. That reveals losses:
//!
//! ```text
//! leader sends                follower replies
//! bytes   0..100, round 4     100 of 300, round 4     the first chunk goes alone
//! bytes 100..200, round 4                             lost
//! bytes 200..300, round 4     100 of 300, round 4     dropped, because it leaves a gap
//! empty chunk,    round 5     100 of 300, round 5     round 5 has overtaken round 4: resend from byte 100
//! ```
//!
//! If a new leader sends the same snapshot, the follower keeps the bytes that it has. It starts again after a restart,
//! or for another snapshot.
//!
//! Afterwards the follower needs the entries that follow the snapshot. The leader keeps them until the follower has
//! caught up, as long as its log has room. During the transfer it postpones its next snapshot, which would free
//! nothing.
//!
//! Either disk can damage the bytes. The leader verifies checksums as it reads, and rewrites a damaged snapshot from
//! its state machine. The follower verifies the whole snapshot before it discards anything, and asks again if it is
//! damaged.
//!
//! # Installing it
//!
//! A follower that has the snapshot's last entry keeps its log and, unlike in the paper, saves nothing. Otherwise the
//! snapshot replaces the whole log (figure 13). The commit index never moves back. Like an entry, a snapshot is
//! acknowledged when it is durable.

use std::fmt;
use std::ops::Range;
use std::rc::Rc;

use super::entry::Position;
use super::leader::{Peer, ReplySender};
use super::membership::{Configuration, Memberships};
use super::message::{Body, Verdict};
use super::node::{Raft, State};
use super::note::Note;
use super::output::Output;
use super::progress::{InFlight, Mode};
use super::{Index, NodeId};

/// The maximum size of a chunk's data. It leaves room in a datagram for the other fields.
const CHUNK_BYTES_MAX: u64 = 64 * 1024;

/// The metadata of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// The last entry that it covers.
    pub last: Position,
    /// The index of the entry that introduced `configuration`.
    pub configured: Index,
    /// The members in force at the last entry.
    pub configuration: Rc<Configuration>,
}

/// The size and the hashes of a snapshot's bytes. The shell computes and verifies them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Image {
    /// The total size.
    pub bytes: u64,
    /// The hash of the bytes.
    pub state: u64,
    /// The hash of the log that they replace.
    pub prefix: u64,
}

/// The arguments of `InstallSnapshot`: one piece of a snapshot (figure 13).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chunk {
    /// The snapshot that the chunk belongs to.
    pub snapshot: Snapshot,
    /// The size and the hashes of the whole snapshot.
    pub image: Image,
    /// The byte offset of `data` in the snapshot.
    pub offset: u64,
    /// The bytes. A heartbeat has none.
    pub data: Rc<[u8]>,
    /// The leader's round, as in an append.
    pub round: u64,
}

impl Chunk {
    /// Returns the offset just after the chunk.
    #[must_use]
    pub fn end(&self) -> u64 {
        self.offset + self.data.len() as u64
    }
}

impl fmt::Display for Snapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "snapshot up to {}", self.last)
    }
}

/// The state of a node's newest snapshot, and of the one that it is receiving.
#[derive(Clone, Debug, Default)]
pub(super) struct Snapshots {
    /// The last entry that the newest snapshot covers, durable or not. Its index is 0 if there is no snapshot.
    pub(super) last: Position,
    /// The size of the entries that were applied after `last`.
    pub(super) applied_bytes: u64,
    /// Whether a snapshot is due, and waits until no follower is receiving the newest one.
    postponed: bool,
    /// The partly received snapshot of a leader.
    incoming: Option<Incoming>,
}

impl Snapshots {
    /// Returns the state just after a snapshot that ends at `last`.
    pub(super) fn new(last: Position) -> Self {
        Self { last, ..Self::default() }
    }
}

/// A snapshot of which a follower has stored the first `received` bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Incoming {
    last: Position,
    image: Image,
    received: u64,
}

impl Raft {
    /// The last entry that this node's newest snapshot covers; 0@0 if it has none.
    #[must_use]
    pub fn snapshot(&self) -> Position {
        self.snapshots.last
    }

    /// Takes a snapshot if enough entries were applied since the last one, or if one was postponed.
    pub(super) fn snapshot_if_due(&mut self) {
        let threshold = self.config.snapshot_bytes;
        let has_reached_threshold = threshold > 0 && self.snapshots.applied_bytes >= threshold;
        if self.snapshots.postponed || has_reached_threshold {
            self.take_snapshot();
        }
    }

    /// Takes a snapshot at the commit index, unless it would be useless or would disturb a transfer.
    pub(super) fn take_snapshot(&mut self) {
        // An incoming snapshot will cover more than this one could. But a node that has become the leader will never
        // receive the rest of it.
        let has_newer_incoming = self.snapshots.incoming.is_some_and(|incoming| incoming.last.index > self.commit);
        let is_leader = matches!(self.state, State::Leader(_));
        if has_newer_incoming && !is_leader {
            return;
        }
        if self.commit <= self.snapshots.last.index {
            return;
        }

        self.snapshots.postponed = self.is_sending_snapshot();
        if !self.snapshots.postponed {
            self.renew_snapshot();
        }
    }

    /// Returns whether a live follower is receiving the newest snapshot, and the leader can afford to wait for it.
    ///
    /// The leader waits until the entries applied since that snapshot fill three quarters of the log's limit.
    fn is_sending_snapshot(&self) -> bool {
        let has_room = self.snapshots.applied_bytes < self.config.log_bytes_max / 4 * 3;
        let is_receiving =
            |peer: &Peer| matches!(peer.progress.mode(), Mode::Snapshot { .. }) && self.replied_recently(peer);
        has_room && self.peers().iter().any(is_receiving)
    }

    /// Writes a snapshot at the commit index, even if the newest one covers it: that one may be damaged.
    pub(super) fn renew_snapshot(&mut self) {
        let index = self.commit;
        if self.persistence.is_snapshotting() {
            return;
        }

        let term = self.log.term_at(index).expect("what is committed since the last snapshot is in the log");
        let (configured, configuration) = self.memberships.in_force_at(index);
        let last = Position { term, index };
        let snapshot = Snapshot { last, configured, configuration: Rc::clone(configuration) };

        self.snapshots = Snapshots { incoming: self.snapshots.incoming, ..Snapshots::new(last) };
        self.persistence.write_snapshot(last);
        self.output(Output::Snapshot(snapshot));

        // The new snapshot replaces the bytes of the old one, so each running transfer starts again.
        if let State::Leader(leader) = &mut self.state {
            for peer in leader.peers_mut().filter(|peer| matches!(peer.progress.mode(), Mode::Snapshot { .. })) {
                peer.progress.begin_snapshot(index);
            }
        }
    }

    /// Compacts the log up to a durable snapshot, but keeps the entries that followers need after their own snapshots.
    pub(super) fn on_snapshot_durable(&mut self, last: Position) {
        let limits = self.peers().iter().filter_map(|peer| peer.progress.compaction_limit());
        let compact_up_to = limits.fold(last.index, Index::min);
        self.compact_log(compact_up_to);
        self.note(Note::Snapshot { last });
    }

    /// Makes room for commands: drops the entries that the log keeps only for followers that are catching up.
    pub(super) fn compact_to_snapshot(&mut self) {
        if !self.persistence.is_snapshotting() {
            self.compact_log(self.snapshots.last.index);
        }
    }

    /// Drops the entries up to `last`, except a short tail that spares slightly lagging followers a snapshot.
    fn compact_log(&mut self, last: Index) {
        let keep_bytes = self.config.snapshot_bytes / 2;
        self.log.compact(last, self.config.snapshot_keep, keep_bytes);
    }

    /// Starts or continues the transfer of the newest snapshot to a peer. It always sends at least one message.
    pub(super) fn send_snapshot(&mut self, peer_index: usize) {
        let last = self.snapshots.last.index;
        let State::Leader(leader) = &mut self.state else {
            panic!("only a leader sends snapshots");
        };
        let progress = &mut leader.peer_mut(peer_index).progress;
        if !matches!(progress.mode(), Mode::Snapshot { .. }) {
            progress.begin_snapshot(last);
        }

        if self.replied_recently(&self.peers()[peer_index]) {
            let has_sent = self.send_chunks(peer_index);
            if has_sent {
                return;
            }
        }

        // The peer is silent, or no further chunk may be in flight. An empty chunk asks how many bytes it has.
        let Mode::Snapshot { received, .. } = self.peers()[peer_index].progress.mode() else {
            unreachable!("it was just set so");
        };
        self.send_chunk(peer_index, received, 0);
    }

    /// Sends as many chunks as may be in flight. Returns whether it sent any.
    fn send_chunks(&mut self, peer_index: usize) -> bool {
        let round = self.current_round();
        let mut has_sent = false;
        loop {
            let State::Leader(leader) = &mut self.state else {
                panic!("only a leader sends snapshots");
            };
            let Peer { progress, window, .. } = leader.peer_mut(peer_index);
            let chunk_bytes = window.message_bytes().min(self.config.batch_bytes_max).min(CHUNK_BYTES_MAX);
            let Some(Range { start, end }) = progress.next_chunk(chunk_bytes, self.config.inflight_max, window.bytes())
            else {
                return has_sent;
            };

            progress.record_sent(InFlight { end, bytes: end - start, round });
            window.record_inflight(progress.inflight_bytes());
            self.send_chunk(peer_index, start, end - start);
            has_sent = true;
        }
    }

    /// Asks the shell to read a range of the snapshot from the disk, and to send it.
    fn send_chunk(&mut self, peer_index: usize, offset: u64, bytes: u64) {
        let to = self.peers()[peer_index].id;
        self.output(Output::SendChunk { to, term: self.term(), round: self.current_round(), offset, bytes });
    }

    /// Handles a chunk from the leader of the current term (figure 13).
    pub(super) fn on_chunk(&mut self, from: NodeId, chunk: Chunk) {
        self.on_leader_contact(from, chunk.round);
        let last = chunk.snapshot.last;

        // A log with the snapshot's last entry also has all earlier ones (Log Matching, figure 3). The snapshot then
        // only shows that they are committed.
        if last.index <= self.commit || self.log.term_at(last.index) == Some(last.term) {
            self.snapshots.incoming = None;
            let follower = self.follower();
            follower.verified = follower.verified.max(last.index);
            self.advance_commit(last.index);
            let index = self.verified_and_durable();
            return self.reply_append(from, Verdict::Matched { index });
        }

        // Chunks are stored in order. After a gap or a duplicate, the reply tells the leader where to continue.
        let Chunk { snapshot, image, offset, data, .. } = chunk;
        let received = match self.snapshots.incoming {
            Some(incoming) if incoming.last == last && incoming.image == image => incoming.received,
            _ => 0,
        };
        if offset != received {
            return self.reply_snapshot(from, last.index, received, image.bytes);
        }

        let end = offset + data.len() as u64;
        if end == image.bytes && self.persistence.is_snapshotting() {
            // This node is still writing an older snapshot of its own, which must not replace the leader's. Drop the
            // final chunk: the leader will send it again.
            return;
        }

        self.snapshots.incoming = Some(Incoming { last, image, received: end });
        if !data.is_empty() {
            self.output(Output::Store { offset, data });
        }
        if end < image.bytes {
            return self.reply_snapshot(from, last.index, end, image.bytes);
        }

        // All bytes are stored. The shell verifies them, and the step continues in `on_snapshot_checked`.
        self.is_checking_snapshot = true;
        self.output(Output::Check { snapshot, image });
    }

    /// Installs a completely received snapshot, if the shell has found it intact.
    pub(super) fn on_snapshot_checked(&mut self, snapshot: Snapshot, image: Image, is_intact: bool) {
        self.is_checking_snapshot = false;
        if is_intact {
            return self.install(snapshot, image);
        }

        // One of the two disks has damaged it. Ask for all bytes again.
        self.snapshots.incoming = None;
        let leader = self.follower().leader().expect("a snapshot comes from a leader");
        self.reply_snapshot(leader, snapshot.last.index, 0, image.bytes);
    }

    /// Tells the leader that this node has `received` of the `total` bytes of the snapshot that ends at `last`.
    fn reply_snapshot(&mut self, to: NodeId, last: Index, received: u64, total: u64) {
        let round = self.follower().latest_round;
        self.send(to, Body::SnapshotReply { last, received, of: total, round });
    }

    /// Replaces the log, the members and the state machine by a verified snapshot.
    fn install(&mut self, snapshot: Snapshot, image: Image) {
        let last = snapshot.last;
        assert!(last.index > self.commit, "{last} is committed already, to {}", self.commit);

        // The term is written first, so that recovery never finds a snapshot with a higher term than the node's.
        self.write_hard_state();

        // Committed entries agree with the snapshot, so the durable ones still count as durable. All later ones are
        // gone.
        self.persistence.write_truncate(self.commit + 1);
        self.log.reset(last);
        self.uncommitted_bytes = 0;
        self.commit = last.index;
        self.memberships = Memberships::new(snapshot.configured, Rc::clone(&snapshot.configuration));
        self.snapshots = Snapshots::new(last);

        // The sync that covers this write triggers the acknowledgement.
        self.persistence.write_snapshot(last);
        self.follower().verified = last.index;
        self.note(Note::Install { last, image });
        self.output(Output::Install { snapshot, image });
        self.note_config();
    }

    /// Handles a follower's report that it has `received` of the `total` bytes of the snapshot that ends at `last`.
    pub(super) fn on_snapshot_reply(&mut self, from: NodeId, last: Index, received: u64, total: u64, round: u64) {
        let Some(ReplySender { peer_index, previous_round }) = self.record_reply(from, round) else {
            return;
        };
        let State::Leader(leader) = &mut self.state else {
            unreachable!("only a leader is answered");
        };
        let Peer { progress, window, .. } = leader.peer_mut(peer_index);

        // A reply that a later round has overtaken may report fewer bytes than the follower has.
        if round >= previous_round {
            let has_lost_chunk = progress.on_snapshot_reply(last, received, total, round);
            if has_lost_chunk {
                window.on_loss();
            }
            self.send_chunks(peer_index);
        }

        // The echoed round also counts for waiting reads.
        if round > previous_round {
            self.confirm_rounds();
        }
    }
}
