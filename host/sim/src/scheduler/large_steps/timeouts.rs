//! Performs the large steps `lead` and `talk`: time passes until the alarm of one node rings.
//!
//! A timeout rings alarms until the node acts, so it also works for a guest that wakes for each tick. Voters can refuse a candidate
//! until time has passed. So once the node has caught up with their term, each attempt of `lead` goes further:
//!
//! 1. The node times out.
//! 2. It waits until the alarms of the others are due. A voter that reads the clock then no longer trusts its leader.
//! 3. The others time out, and their messages are lost. Voters that count ticks need that. The node times out twice, to pass their terms.

use super::{Phase, Progress, Running};
use crate::scheduler::Scheduler;
use crate::scheduler::queue::Item;
use crate::scheduler::script::no_alarm;
use raftbox_abi::note::Role;
use raftbox_event::{Cause, Micros, NodeId};
use raftbox_observe::members::NodeSet;
use raftbox_scenario::step::Large;

/// The most attempts of a node that can win.
const ATTEMPTS_MAX: u32 = 8;
/// The most attempts that only teach the node a later term.
const BEHIND_MAX: u32 = 3;
/// The most alarms of one timeout, and the time after which no more of them ring.
const ALARMS_MAX: u32 = 2_000;
const TIME_MAX: Micros = 5_000_000;
/// The most heartbeats of another leader that are dropped to make it step down. Most Rafts need 10 to 20.
const HEARTBEATS_MAX: u32 = 24;

/// The progress of `lead` or `talk`.
#[derive(Clone, Debug, Default)]
pub(super) struct Timeouts {
    /// The attempts that have begun, and those of them in which the node was behind in its term.
    attempts: u32,
    behind: u32,
    /// The nodes that time out in this attempt, the next one last. Only the messages of the last timeout arrive.
    nodes: Vec<NodeId>,
    timeout: Option<Timeout>,
}

/// The progress of one timeout.
#[derive(Clone, Copy, Debug)]
struct Timeout {
    since: Micros,
    /// The role and the term of the node when the timeout began.
    before: (Option<Role>, u64),
    alarms: u32,
    heartbeats: u32,
}

impl Scheduler {
    pub(super) fn time_out_further(&mut self, running: &mut Running) -> Progress {
        let Phase::Timeouts(mut timeouts) = std::mem::replace(&mut running.phase, Phase::Talk) else {
            unreachable!("the caller has looked at the phase")
        };
        let progress = self.attempt(running, &mut timeouts);
        running.phase = Phase::Timeouts(timeouts);
        progress
    }

    fn attempt(&mut self, running: &mut Running, timeouts: &mut Timeouts) -> Progress {
        let (node, is_election) = (running.node, matches!(running.step, Large::Lead(..)));
        if !timeouts.nodes.is_empty() {
            self.ring(running, timeouts);
            return Progress::Acted;
        }
        let has_won = self.has_won(running);
        if timeouts.attempts > 0 && self.next_round(running, (is_election && !has_won).then_some(node)) {
            return Progress::Acted;
        }
        if timeouts.attempts > 0 && (has_won || !is_election) {
            return Progress::Ended(Ok(()));
        }
        if self.node(node).alarm.is_none() {
            return Progress::Ended(Err(no_alarm(node)));
        }
        let is_silent = self.large.node(node).role.is_none().then_some((1, ", as far as its notes show"));
        let (most, why) = is_silent.or(self.obstacle(node, running.among)).unwrap_or((ATTEMPTS_MAX, ""));
        if timeouts.attempts >= most {
            return Progress::Ended(Err(format!("S{node} did not become leader{why}")));
        }
        let others = (running.among & self.large.up()) - NodeSet::only(node);
        timeouts.nodes.push(node);
        let term = |node| self.large.node(node).term;
        let is_behind = timeouts.behind < BEHIND_MAX && others.iter().any(|other| term(other) > term(node));
        timeouts.behind += u32::from(is_behind);
        match if is_behind { 0 } else { timeouts.attempts - timeouts.behind } {
            0 => {}
            1 => {
                let last = others.iter().filter_map(|other| Some(self.node(other).alarm?.1.at)).max();
                self.wait(running, last.unwrap_or(0).min(self.now + TIME_MAX));
            }
            _ => timeouts.nodes.extend([node].into_iter().chain(others.iter())),
        }
        (timeouts.attempts, running.counted, running.rounds) = (timeouts.attempts + 1, 0, 0);
        Progress::Acted
    }

    /// Whether the node leads, and no node that it talks to knows a later term.
    fn has_won(&self, Running { node, among, .. }: &Running) -> bool {
        let (large, term) = (&self.large, self.large.node(*node).term);
        large.leaders().has(*node) && (*among & large.up()).iter().all(|other| large.node(other).term <= term)
    }

    /// Returns why a node cannot win among these nodes, and the number of attempts that it still gets, because a buggy node may win.
    pub(super) fn obstacle(&self, node: NodeId, among: NodeSet) -> Option<(u32, &'static str)> {
        let (large, members) = (&self.large, self.large.members(node));
        let end = |node| {
            let log = &large.node(node).log;
            (log.term(log.last()), log.last())
        };
        let able = (among & large.up()).filter(|other| !self.sync_overrides.stalls(other));
        if !members.voting().has(node) {
            Some((1, ", because it is no voter"))
        } else if !able.has(node) || !members.is_quorum(able) {
            Some((1, ", because no majority can answer"))
        } else if !members.is_quorum(able.filter(|other| end(other) <= end(node))) {
            Some((2, ", because the voters have newer logs"))
        } else {
            None
        }
    }

    /// Lets time pass. It cuts links meanwhile, so that the checkers expect no progress in this time.
    fn wait(&mut self, running: &Running, until: Micros) {
        if until > self.now {
            let has_outsider = !(self.large.up() - running.among).is_empty();
            self.split(if has_outsider { running.among } else { NodeSet::only(running.node) });
            self.large.busy_until = until;
        }
    }

    /// Rings the next alarm, waits for it, or ends the timeout of a node.
    fn ring(&mut self, running: &Running, timeouts: &mut Timeouts) {
        let node = *timeouts.nodes.last().expect("the caller has checked it");
        let (noted, is_heard) = (self.large.node(node), timeouts.nodes.len() == 1);
        let state = (noted.role, noted.term);
        let has_acted = std::mem::take(&mut self.large.acted).has(node) && timeouts.timeout.is_some();
        let timeout =
            timeouts.timeout.get_or_insert(Timeout { since: self.now, before: state, alarms: 0, heartbeats: 0 });
        timeout.heartbeats += u32::from(has_acted && timeout.alarms > 0);
        let steps_down = node != running.node && timeout.before.0 == Some(Role::Leader);
        // A node whose disk stalls, or that has no vote, may never act.
        let is_idle = self.sync_overrides.stalls(node) || !self.large.members(node).voting().has(node);
        let is_over = state != timeout.before
            || timeout.heartbeats >= if steps_down { HEARTBEATS_MAX } else { 1 }
            || timeout.alarms >= if is_idle { 1 } else { ALARMS_MAX }
            || timeout.alarms > 0 && self.now > timeout.since + TIME_MAX;
        if !is_heard && self.send_round(running, &|_, _| false) && !is_over {
            return;
        }
        let tracker = self.node(node);
        match tracker.alarm.filter(|_| tracker.takes_turns() && !is_over) {
            Some((_, due)) if due.at > self.now => self.wait(running, due.at),
            Some((_, due)) => {
                let Item::Wake(node, boot, alarm) = due.item else { unreachable!("an alarm wakes its node") };
                timeout.alarms += 1;
                self.set_alarm(node, None);
                self.apply(Cause::Wake { node, boot, alarm });
            }
            None => {
                timeouts.timeout = None;
                timeouts.nodes.pop();
                if is_heard {
                    self.split(running.among);
                }
            }
        }
    }
}
