//! While nothing is broken, the commit index of a member that is behind advances at least once in 2 s (paper, 5.3). A snapshot can
//! take longer, so receiving more than 16 KiB also counts as progress, for at most `settle`.
//!
//! A leader that cannot commit is no violation: that is a matter of liveness. The members are those of the last committed
//! configuration, including learners. A leader owes nothing to a member whose removal is in its log (thesis, 4.1).
//!
//! - Inconclusive without: a commit of a follower
//! - For servers: No running member stays behind the others after the faults. With `log.applied`, raftbox takes the highest applied
//!   index when the clients end, at the latest about halfway through `settle`. Each known member must reach it by the end of
//!   `settle`.
//! - Servers need: a client, and `log.applied` or `state` in `[client]`

use super::calm::Calm;
use super::finding::Finding;
use super::model::Model;
use super::quorum::Configuration;
use super::{Breach, Missing, Status};
use crate::Clue;
use raftbox_event::units::seconds;
use raftbox_event::{Endpoint, MessageName, Micros, NodeId, node_index};
use raftbox_observe::Observed;

pub(super) const NAME: &str = "member-catches-up";
pub(super) const CLAIM: &str = "Without faults, every member learns of commits";

/// The longest time without a new commit at a member that is behind.
const STILL: Micros = 2_000_000;

/// A member that gets more bytes than this in that time is catching up. Heartbeats are much less.
const MUCH: u64 = 16 << 10;

/// Follows the commit indexes of members.
#[derive(Clone, Debug, Default)]
pub(super) struct MemberCatchesUp {
    pub(super) finding: Finding,
    window: Option<CatchUpWindow>,
    /// The bytes that other nodes sent to each node in the window, from S1 on.
    sent: Vec<u64>,
    /// The members that only these bytes have excused in the last window, each with the time since which that is so.
    excused: Vec<(NodeId, Micros)>,
    /// The longest time of that excuse: the scenario's time to settle.
    pub(super) patience: Option<Micros>,
}

/// A time in which the checker watches members.
#[derive(Clone, Debug)]
struct CatchUpWindow {
    since: Micros,
    /// The numbers of leaders and of configurations at its start.
    leaders: usize,
    configurations: usize,
    /// The commit index of the leader when the window began, and that of each node, from S1 on.
    committed: u64,
    commits: Vec<u64>,
}

impl CatchUpWindow {
    /// Whether a fault, a new leader or new members have ended it early.
    #[inline]
    fn is_interrupted(&self, model: &Model, calm: &Calm) -> bool {
        self.since < calm.since()
            || self.leaders != model.leaderships.len()
            || self.configurations != model.configurations()
    }
}

impl MemberCatchesUp {
    /// Counts a message.
    #[inline]
    pub(super) fn sent(&mut self, message: MessageName, bytes: &[u8]) {
        if let (Endpoint::Node(_), Endpoint::Node(to)) = (message.from, message.to)
            && let Some(sent) = self.sent.get_mut(node_index(to))
        {
            *sent += bytes.len() as u64;
        }
    }

    /// Whether a member gets much data, and has not learned of a commit since that began.
    pub(super) fn is_waiting(&self, model: &Model) -> bool {
        let is_still = |window: &CatchUpWindow, node| window.commits[node_index(node)] == model.commit_of(node);
        let waits = |window: &CatchUpWindow| self.excused.iter().any(|(node, _)| is_still(window, *node));
        !self.finding.is_violated() && self.window.as_ref().is_some_and(waits)
    }

    /// Checks the time limit after an event of any kind.
    #[inline]
    pub(super) fn check(&mut self, observed: &Observed<'_>, model: &Model, calm: &Calm) {
        let is_over =
            |window: &CatchUpWindow| window.is_interrupted(model, calm) || observed.at >= window.since + STILL;
        if self.window.as_ref().is_none_or(is_over) {
            self.restart(observed, model, calm);
        }
    }

    /// Ends the window, and begins the next one. Each lost message causes a call, so this reuses its memory.
    #[inline(never)]
    fn restart(&mut self, observed: &Observed<'_>, model: &Model, calm: &Calm) {
        let mut commits = Vec::new();
        if let Some(before) = self.window.take() {
            self.judge(&before, observed, model, calm);
            commits = before.commits;
        }
        commits.clear();
        commits.extend(model.commits());
        self.sent.clear();
        self.sent.resize(commits.len(), 0);
        self.window = Some(CatchUpWindow {
            since: observed.at,
            leaders: model.leaderships.len(),
            configurations: model.configurations(),
            committed: model.leader().map_or(0, |leader| model.commit_of(leader)),
            commits,
        });
    }

    /// Judges a window that is interrupted, or whose time is over.
    fn judge(&mut self, before: &CatchUpWindow, observed: &Observed<'_>, model: &Model, calm: &Calm) {
        let excused = std::mem::take(&mut self.excused);
        if before.is_interrupted(model, calm) || !calm.is_now(observed.at) {
            return;
        }
        let (Some(leader), Some(members)) = (model.leader(), model.members()) else { return };
        // A removed leader, or an old one, sends nothing to these members.
        if !members.has(leader) || !members.is_quorum(|node| calm.is_up(node)) {
            return;
        }
        self.finding.examined += 1;
        let latest = &model.node(leader).configuration;
        let is_member = |node| members.has(node) && (latest.has(node) || *latest == Configuration::default());
        let is_stuck = |node: &NodeId| {
            let (then, now) = (before.commits[*node as usize - 1], model.commit_of(*node));
            is_member(*node)
                && calm.is_up(*node)
                && model.knows_commit_of(*node)
                && then == now
                && now < before.committed
        };
        for node in (1..).zip(&before.commits).map(|(node, _)| node).filter(is_stuck) {
            let since = excused.iter().find(|(other, _)| *other == node).map_or(before.since, |(_, since)| *since);
            let gets_much = self.sent.get(node_index(node)).is_some_and(|bytes| *bytes > MUCH);
            let patience = self.patience.unwrap_or(Micros::MAX);
            if gets_much && observed.at - since < patience {
                self.excused.push((node, since));
                continue;
            }
            let (committed, now) = (before.committed, model.commit_of(node));
            self.finding.violated(|| {
                let time = if gets_much { format!("{} (`settle`)", seconds(patience)) } else { "2 s".into() };
                let what = format!(
                    "member S{node} has commit index {now}, and leader S{leader} has {committed}: S{node} learned of no \
                     commit for {time} without any fault"
                );
                let clues = [Clue::Progress(node, leader), Clue::Progress(leader, node)];
                Breach::new(NAME, observed.moment(), what).by(node).with([leader]).entry(now).clues(&clues).section("5.3")
            });
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing = if model.committed_to() == 0 {
            Some(Missing::any("commit"))
        } else {
            (!model.followers_commit).then(|| Missing::any("follower's note of a commit"))
        };
        self.finding.status(missing)
    }
}
