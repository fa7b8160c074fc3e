//! The state of one node after an event, for the browser: its Raft state, clock, alarm, disk and configuration.
//!
//! An event is a *cause*, an input such as a crash, or an *effect* of the node. A *note* is an effect in which the node
//! reports a step of Raft. The *alarm* is its one timer. A *program* is an ordinary server, in place of a Raft module.

use super::Seen;
use super::entry::Entries;
use super::machine::Machine;
use super::program::Program;
use raftbox_abi::note::{Body, Role};
use raftbox_event::clock::Clock;
use raftbox_event::{Cause, Decision, Effect, Event, Micros, NodeId};
use raftbox_observe::nodes;
use raftbox_observe::unsynced::Unsynced;
use std::collections::VecDeque;

/// An alarm that is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Alarm {
    /// Its number in this boot, from 0.
    pub number: u64,
    /// The time when the node set it.
    pub set: Micros,
    /// The alarm time on the node's own clock.
    pub at: u64,
    /// The time of the run when it rings, at the current speed of the clock; `None` if it never does. It does not ring
    /// while the node is paused.
    pub rings: Option<Micros>,
}

impl Alarm {
    /// The time that is left at `at`, and the whole time between set and ring.
    #[must_use]
    pub fn left(&self, at: Micros) -> Option<(Micros, Micros)> {
        let rings = self.rings?;
        let whole = rings.saturating_sub(self.set).max(1);
        Some((rings.saturating_sub(at).min(whole), whole))
    }
}

/// A pending sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PendingSync {
    /// Its number in this boot, from 0.
    pub number: u64,
    /// The time of its start.
    pub asked: Micros,
}

/// The configuration that a node uses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Members {
    /// The index of its entry; 0 for the configuration given at boot.
    pub index: u64,
    /// Its voters.
    pub voters: Vec<NodeId>,
    /// The old voters of a joint configuration.
    pub outgoing: Vec<NodeId>,
    /// Its learners.
    pub learners: Vec<NodeId>,
}

/// The vote of a node in its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Vote {
    /// No vote, or none that the node noted.
    None,
    /// A vote for this node, on disk.
    Durable(NodeId),
    /// A candidate's vote for itself, not on disk yet.
    Pending,
}

impl Vote {
    /// Describes it; `none` is the text for no vote.
    pub(super) fn words_or(self, none: &str) -> String {
        match self {
            Self::None => none.to_owned(),
            Self::Durable(node) => format!("S{node}"),
            Self::Pending => "itself, not on disk".to_owned(),
        }
    }
}

/// The name of a node in a note, such as `S2`. Notes have 0 for no node, which gives the text `none`.
pub(super) fn name_or(node: NodeId, none: &str) -> String {
    if node == 0 { none.to_owned() } else { format!("S{node}") }
}

/// One node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Node {
    /// The state from its notes.
    pub noted: nodes::Node,
    /// Its clock.
    pub clock: Clock,
    /// Its alarm, if it is set.
    pub alarm: Option<Alarm>,
    /// Its unsynced writes. If the node is down, each of them may or may not survive.
    pub unsynced: Unsynced,
    /// Its pending syncs, oldest first.
    pub syncs: VecDeque<PendingSync>,
    /// Its configuration, if it noted one since its boot.
    pub members: Option<Members>,
    /// The end of its lease on its own clock; 0 if it has none.
    pub lease: u64,
    /// The values of its state machine, if they are proven.
    pub machine: Machine,
    /// The last changes of role, log and commit index.
    pub changed: Changed,
    /// Its program, in a cluster of programs.
    pub program: Option<Program>,
}

/// The times of the last changes, with the values before.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Changed {
    /// The last change of role or state, and whether the node was up before.
    pub role: (Micros, bool),
    /// The last change of the log's end, and the last index before.
    pub log: (Micros, u64),
    /// The last change of the commit index, and the index before.
    pub commit: (Micros, u64),
}

impl Node {
    /// How far its clock is ahead of the run's time at `at`; negative if it is behind.
    #[must_use]
    pub fn offset(&self, at: Micros) -> i64 {
        let offset = i128::from(self.clock.local(at)) - i128::from(at);
        i64::try_from(offset).unwrap_or(if offset < 0 { i64::MIN } else { i64::MAX })
    }

    /// Whether it is up and believes that it leads.
    pub(super) fn leads(&self) -> bool {
        self.noted.role == Some(Role::Leader) && self.noted.state.is_up()
    }

    /// Its vote in its term. A node notes a vote for another node only after the vote is on disk.
    #[must_use]
    pub fn vote(&self) -> Vote {
        match self.noted.vote() {
            0 if self.noted.role == Some(Role::Candidate) => Vote::Pending,
            0 => Vote::None,
            node => Vote::Durable(node),
        }
    }

    /// Takes an event of this node into account. The [view](super::View) follows its disk.
    pub(super) fn observe(&mut self, seen: &Seen<'_>, entries: &Entries) {
        let observed = &seen.observed;
        match observed.event {
            Event::Cause(cause) if seen.moot.is_none() => self.observe_cause(cause, observed.at),
            // The simulator has ignored this cause.
            Event::Cause(_) => return,
            Event::Effect(effect) => {
                self.observe_effect(effect, observed.at);
                if let Some(program) = &mut self.program {
                    program.observe(effect, observed.index);
                }
            }
        }

        // A node can be in several Raft groups, and a view shows only the first.
        if let Some(note) = observed.note.filter(|note| note.group == 0) {
            self.observe_note(&note.body, entries);
        }

        let nodes::Node { state: old_state, role: old_role, commit: old_commit, .. } = self.noted;
        let old_last_index = self.noted.log.last();
        self.noted.observe(observed);
        // When a program exits, its host machine stays up, but it no longer has a Raft role.
        if matches!(observed.event, Event::Effect(Effect::Exited { .. })) {
            self.noted.role = None;
        }

        // The page animates each change from its old value.
        if self.noted.state != old_state || self.noted.role != old_role {
            self.changed.role = (observed.at, old_state.is_up());
        }
        if self.noted.log.last() != old_last_index {
            self.changed.log = (observed.at, old_last_index);
        }
        if self.noted.commit != old_commit {
            self.changed.commit = (observed.at, old_commit);
        }
    }

    fn observe_cause(&mut self, cause: &Cause, at: Micros) {
        match cause {
            Cause::Boot { .. } => {
                // The disk and the clock outlast a boot, and `noted` resets itself. A program starts anew.
                let noted = std::mem::take(&mut self.noted);
                let unsynced = std::mem::take(&mut self.unsynced);
                let program = self.program.map(|_| Program::default());
                *self = Self { noted, unsynced, program, clock: self.clock, changed: self.changed, ..Self::default() };
            }
            Cause::Crash { .. } | Cause::Decide { decision: Decision::Crash, .. } => self.lose_memory(),
            Cause::Clock { jump, ppm, .. } => {
                self.clock.set(at, *jump, *ppm);
                if let Some(alarm) = &mut self.alarm {
                    alarm.rings = self.clock.rings(at, alarm.at);
                }
            }
            Cause::Wake { .. } => self.alarm = None,
            Cause::Synced { .. } => {
                self.syncs.pop_front();
            }
            _ => {}
        }
    }

    fn observe_effect(&mut self, effect: &Effect<'_>, at: Micros) {
        match *effect {
            Effect::WakeAt { at: u64::MAX, .. } => self.alarm = None,
            Effect::WakeAt { alarm: number, at: local, .. } => {
                self.alarm = Some(Alarm { number, set: at, at: local, rings: self.clock.rings(at, local) });
            }
            Effect::Sync { sync, .. } | Effect::SyncFile { sync, .. } => {
                self.syncs.push_back(PendingSync { number: sync, asked: at });
            }
            Effect::Halted { .. } | Effect::Trapped { .. } => self.lose_memory(),
            _ => {}
        }
    }

    fn observe_note(&mut self, body: &Body, entries: &Entries) {
        match body {
            Body::Config { index, voters, outgoing, learners } => {
                self.members = Some(Members {
                    index: *index,
                    voters: voters.clone(),
                    outgoing: outgoing.clone(),
                    learners: learners.clone(),
                });
            }
            Body::Lease { until } => self.lease = *until,
            Body::Apply { index, command, result, .. } => {
                let request = entries.request(*command);
                self.machine.apply(*index, request.map(|request| &*request.body), *result);
            }
            Body::Recovered { snapshot: (index, _), .. } | Body::Install { index, .. } if *index > 0 => {
                self.machine.install(*index, entries);
            }
            _ => {}
        }
    }

    /// Forgets the state that the node had in memory.
    fn lose_memory(&mut self) {
        self.alarm = None;
        self.syncs.clear();
        self.members = None;
        self.lease = 0;
        self.machine = Machine::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_alarm_empties_towards_its_deadline() {
        let alarm = Alarm { number: 0, set: 100, at: 300, rings: Some(300) };
        assert_eq!([100, 250, 300, 900].map(|at| alarm.left(at)), [200, 50, 0, 0].map(|left| Some((left, 200))));
    }
}
