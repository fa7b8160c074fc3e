//! A member that is behind catches up (paper, 5.3). While nothing is broken, its commit index must advance at least
//! once in 2 s. A snapshot can take longer, so for at most `settle`, receiving more than 16 KiB also counts as
//! progress.
//!
//! The checker cuts the run into windows of 2 s, and compares the commit indexes at both ends of each. A fault, a new
//! leader or new members end a window early, and it is not judged then.
//!
//! ```text
//! 4 s   The leader has the commit index 30, and S3 has 12.
//! 6 s   S3 still has 12, but 900 KiB were sent to it.           a transfer is under way
//! 8 s   S3 still has 12, and only heartbeats were sent.         <- violation
//! ```
//!
//! A leader that cannot commit is no violation: that is a matter of liveness. The members are those of the last
//! committed configuration, including learners. A leader owes nothing to a member whose removal is in its log (thesis,
//! 4.1).
//!
//! - Inconclusive without: a commit of a follower
//! - For servers: No running member stays behind the others after the faults. The target is the highest index when the
//!   clients end, or about halfway through `settle` if that is earlier. With `log.applied`, each known member must
//!   apply it by the end of `settle`. With only a tap, a voter or a declared learner fails if it lacks that entry, and
//!   has got none in the second half of `settle`.
//! - Servers need: a client, and a tap, `log.applied` or `state` in `[client]`

use super::calm::Calm;
use super::finding::{Finding, missing_commit, missing_unless};
use super::model::Model;
use super::quorum::Configuration;
use super::{Breach, Status};
use crate::Clue;
use raftbox_event::units::seconds;
use raftbox_event::{Endpoint, MessageName, Micros, NodeId, node_index};
use raftbox_observe::Observed;

pub(super) const NAME: &str = "member-catches-up";
pub(super) const CLAIM: &str = "Without faults, every member learns of commits";

/// The longest time without a new commit at a member that is behind.
const WINDOW_LENGTH: Micros = 2_000_000;

/// A member that gets more bytes than this in a window is catching up. Heartbeats are much less.
const IDLE_BYTES_MAX: u64 = 16 << 10;

/// Follows the commit indexes of members.
#[derive(Clone, Debug, Default)]
pub(super) struct MemberCatchesUp {
    pub(super) finding: Finding,
    /// The current window; `None` before the first event.
    window: Option<CatchUpWindow>,
    /// The bytes that other nodes sent to each node in the window, from S1 on.
    bytes_sent_to: Vec<u64>,
    /// The transfers that were under way in the previous window.
    transfers: Vec<Transfer>,
    /// The longest time that a transfer may take: `settle`, the scenario's time for the recovery after its faults.
    pub(super) transfer_limit: Option<Micros>,
}

/// A member that is stuck, but has been sent much data in each window since some time. That may be a snapshot.
#[derive(Clone, Copy, Debug)]
struct Transfer {
    receiver: NodeId,
    since: Micros,
}

/// The state of the cluster at the start of a window.
#[derive(Clone, Debug)]
struct CatchUpWindow {
    started_at: Micros,
    election_count: usize,
    configuration_count: usize,
    /// The commit index of the leader; 0 without one.
    leader_commit: u64,
    /// The commit index of each node, from S1 on.
    commits: Vec<u64>,
}

impl CatchUpWindow {
    /// Whether a fault, a new leader or new members have ended it early.
    #[inline]
    fn is_interrupted(&self, model: &Model, calm: &Calm) -> bool {
        self.started_at < calm.last_disturbance()
            || self.election_count != model.leaderships.len()
            || self.configuration_count != model.configuration_count()
    }

    fn is_commit_unchanged(&self, node: NodeId, model: &Model) -> bool {
        self.commits[node_index(node)] == model.commit_of(node)
    }

    /// Whether a node was behind the leader at the start, and has learned of no commit since.
    fn is_stuck(&self, node: NodeId, model: &Model) -> bool {
        model.knows_commit_of(node)
            && self.is_commit_unchanged(node, model)
            && model.commit_of(node) < self.leader_commit
    }
}

impl MemberCatchesUp {
    #[inline]
    pub(super) fn on_send(&mut self, message: MessageName, bytes: &[u8]) {
        if let (Endpoint::Node(_), Endpoint::Node(to)) = (message.from, message.to)
            && let Some(total) = self.bytes_sent_to.get_mut(node_index(to))
        {
            *total += bytes.len() as u64;
        }
    }

    /// Whether the verdict depends on a transfer whose receiver has not learned of a commit yet.
    pub(super) fn awaits_transfer(&self, model: &Model) -> bool {
        let Some(window) = &self.window else { return false };
        !self.finding.is_violated()
            && self.transfers.iter().any(|transfer| window.is_commit_unchanged(transfer.receiver, model))
    }

    /// Checks the time limit after an event of any kind.
    #[inline]
    pub(super) fn check_deadline(&mut self, observed: &Observed<'_>, model: &Model, calm: &Calm) {
        if let Some(window) = &self.window
            && !window.is_interrupted(model, calm)
            && observed.at < window.started_at + WINDOW_LENGTH
        {
            return;
        }
        self.start_next_window(observed, model, calm);
    }

    /// Ends the window, and begins the next one. Each lost message interrupts the window, so this runs often, and
    /// reuses the window's memory.
    #[inline(never)]
    fn start_next_window(&mut self, observed: &Observed<'_>, model: &Model, calm: &Calm) {
        let mut commits = Vec::new();
        if let Some(ended) = self.window.take() {
            self.judge_window(&ended, observed, model, calm);
            commits = ended.commits;
        }

        commits.clear();
        commits.extend(model.commits());
        self.bytes_sent_to.clear();
        self.bytes_sent_to.resize(commits.len(), 0);
        self.window = Some(CatchUpWindow {
            started_at: observed.at,
            election_count: model.leaderships.len(),
            configuration_count: model.configuration_count(),
            leader_commit: model.leader().map_or(0, |leader| model.commit_of(leader)),
            commits,
        });
    }

    /// Judges a window that is interrupted, or whose time is over.
    fn judge_window(&mut self, window: &CatchUpWindow, observed: &Observed<'_>, model: &Model, calm: &Calm) {
        // A window that is not judged ends all transfers, so their time starts again.
        let earlier_transfers = std::mem::take(&mut self.transfers);
        if window.is_interrupted(model, calm) || calm.has_active_fault(observed.at) {
            return;
        }

        let Some(leader) = model.leader() else { return };
        let Some(members) = model.committed_members() else { return };
        // A removed leader, or an old one, sends nothing to these members.
        if !members.contains(leader) || !members.is_quorum(|node| calm.is_up(node)) {
            return;
        }
        self.finding.examined += 1;

        // The leader's own members can be newer than the committed ones. They are empty if it has not reported them.
        let leader_members = &model.node(leader).configuration;
        let is_being_removed = |node| *leader_members != Configuration::default() && !leader_members.contains(node);
        let transfer_limit = self.transfer_limit.unwrap_or(Micros::MAX);

        for (node, _) in model.nodes() {
            let must_catch_up = members.contains(node) && !is_being_removed(node) && calm.is_up(node);
            if !must_catch_up || !window.is_stuck(node, model) {
                continue;
            }

            let is_receiving = self.bytes_sent_to.get(node_index(node)).is_some_and(|bytes| *bytes > IDLE_BYTES_MAX);
            let earlier_transfer = earlier_transfers.iter().find(|transfer| transfer.receiver == node);
            let since = earlier_transfer.map_or(window.started_at, |transfer| transfer.since);
            if is_receiving && observed.at - since < transfer_limit {
                self.transfers.push(Transfer { receiver: node, since });
                continue;
            }

            self.finding.record_violation(|| {
                let commit = model.commit_of(node);
                let limit = if is_receiving { format!("{} (`settle`)", seconds(transfer_limit)) } else { "2 s".into() };
                let sentence = format!(
                    "member S{node} has commit index {commit}, and leader S{leader} has {}: S{node} learned of no \
                     commit for {limit} without any fault",
                    window.leader_commit
                );
                let clues = [Clue::Progress(node, leader), Clue::Progress(leader, node)];
                Breach::new(NAME, observed.moment(), sentence)
                    .by(node)
                    .involving([leader])
                    .entry(commit)
                    .clues(&clues)
                    .section("5.3")
            });
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing_note = missing_unless(model.followers_note_commits, "follower's note of a commit");
        self.finding.status(missing_commit(model).or(missing_note))
    }
}
