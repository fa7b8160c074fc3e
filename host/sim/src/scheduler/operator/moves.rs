//! Performs the moves of the operator. A move that waits is tried again until it is done.

use super::Operator;
use crate::scheduler::Scheduler;
use raftbox_event::{Cause, Change, DiskFault, Micros, NodeId, Operation, Signal, Standing};
use raftbox_observe::logs::progress::{APPLIED, Goal};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::Server;

/// A part of a task. It concerns the machine of that task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Move {
    /// Ask for a change until a server confirms it.
    Change(Change),
    /// Wait for the line which says that the server has joined.
    AwaitJoin,
    /// Wait until most other voters, or all other members, have applied a new entry. Then they know each earlier change.
    /// After the faults the old entries are enough, unless there are newer ones. If they still lag behind, the task ends here.
    Settle {
        needs_all: bool,
    },
    /// Give the server some time to apply the entries that others have.
    CatchUp,
    Pause(Micros),
    /// End the program with SIGTERM, and with SIGKILL if that takes too long.
    Terminate,
    ShutDown,
    /// Shut down all removed servers.
    ShutDownRemoved,
    Wipe,
    Start,
    Record(Operation<'static>),
}

/// The state of a move that has begun.
#[derive(Clone, Debug)]
pub(super) struct Wait {
    since: Micros,
    /// The highest applied indexes and the boot of the machine, when the move began.
    goal: Goal,
    boot: u32,
    /// The last signal that the program has got.
    signal: Option<Signal>,
}

impl Operator {
    pub(super) fn end_move(&mut self) {
        self.moves.pop_front();
        (self.wait, self.asked_leader) = (None, None);
    }

    /// Returns the servers that have applied at least `more` entries beyond `goal`.
    fn reached(&self, goal: &Goal, more: u64) -> NodeSet {
        let goal = goal.iter().map(|(group, index)| (group.clone(), index.saturating_add(more))).collect();
        self.group - self.progress.lags(&goal).map(|lag| lag.node).collect()
    }

    /// Returns a recently added voter that has applied nothing yet, if a majority would need it after this change.
    fn awaited_voter(&self, change: Change) -> Option<NodeId> {
        let (own, goal) = (NodeSet::only(self.node), self.progress.goal());
        let others = self.roster.those(self.group, Server::votes) - own;
        let blank: NodeSet =
            self.progress.lags(&goal).filter(|lag| lag.has.unwrap_or(0) == 0).map(|lag| lag.node).collect();
        let awaited = self.roster.those(others & blank, |server| server.installs > 0);
        let voters = others.len() + u32::from(change.result() == Standing::Voter);
        let ready = (others - awaited).len() + u32::from(change == Change::Promote && !blank.has(self.node));
        awaited.iter().next().filter(|_| 2 * ready <= voters)
    }

    /// Like `reached`, for a majority of the other voters, or for all other members if `needs_all`.
    fn have_others_reached(&self, goal: &Goal, more: u64, needs_all: bool) -> bool {
        let (others, reached) = (self.group - NodeSet::only(self.node), self.reached(goal, more));
        match needs_all {
            true => (self.roster.those(others, Server::is_member) - reached).is_empty(),
            false => self.roster.is_majority(others, reached),
        }
    }
}

impl Scheduler {
    /// Goes on with a move, and returns whether it is done.
    pub(super) fn make_move(&mut self, operator: &mut Operator, next: Move) -> bool {
        let (node, now, patience) = (operator.node, self.now, 2 * operator.timeouts[0]);
        let (is_new, boot) = (operator.wait.is_none(), self.node(node).boot);
        // Some servers need a leader for their first start. If a majority depended on such servers, they would wait for ever.
        if let (Move::Change(change), true) = (next, is_new)
            && let Some(awaited) = operator.awaited_voter(change)
        {
            let is_late = now >= operator.healed + patience;
            if is_late {
                self.end_task(operator, &format!("S{awaited} has applied nothing yet, and a majority would need it"));
            }
            return is_late;
        }
        let wait = operator.wait.take().unwrap_or_else(|| Wait {
            since: now,
            goal: operator.progress.goal(),
            boot,
            signal: None,
        });
        let Wait { since, goal, .. } = &operator.wait.insert(wait).clone();
        let has_progress = operator.progress.has_rule(APPLIED) && !goal.is_empty();
        match next {
            Move::Change(change) if is_new => {
                self.apply(Operation::Requests(change).on(node));
                self.look_at(operator, now + 1);
                return false;
            }
            Move::Change(change) => {
                self.ask_for_change(operator, change);
                return false;
            }
            Move::AwaitJoin => return false,
            Move::Settle { .. } | Move::ShutDown
                if next != (Move::Settle { needs_all: true }) && operator.roster.server(node).is_off => {}
            Move::Settle { needs_all } => {
                // After the faults, the clients soon stop adding entries.
                let calm = if has_progress || needs_all { operator.healed.max(*since) } else { *since };
                let is_late = now >= calm + patience;
                if !has_progress {
                    return is_late;
                }
                let needs_newer = !is_late || operator.progress.goal() != *goal;
                let has_settled = operator.have_others_reached(goal, needs_newer.into(), needs_all);
                if is_late && !has_settled {
                    self.end_task(operator, &format!("the others lag behind, so the operator keeps S{node}"));
                }
                return has_settled || is_late;
            }
            Move::CatchUp => return has_progress && operator.reached(goal, 0).has(node) || now >= since + patience,
            Move::Pause(time) => return now >= since + time,
            Move::Terminate => return self.terminate(node, operator.wait.as_mut().expect("it has begun"), patience),
            Move::ShutDown => self.shut_down(node),
            Move::ShutDownRemoved => {
                let running = operator.roster.those(operator.group, |server| server.is_removed() && !server.is_off);
                running.iter().for_each(|node| self.shut_down(node));
            }
            Move::Wipe => self.apply(Cause::Disk { node, fault: DiskFault::Wiped }),
            Move::Start => {
                if operator.roster.server(node).is_off {
                    self.apply(Operation::SwitchesOn.on(node));
                }
                self.start(node);
            }
            Move::Record(operation) => self.apply(operation.on(node)),
        }
        true
    }

    /// Gives up the rest of the current task, for a reason.
    fn end_task(&mut self, operator: &mut Operator, why: &str) {
        self.script.skip(operator.step, why);
        operator.moves.clear();
    }

    /// Starts a machine that is down, or whose program has exited.
    pub(super) fn start(&mut self, node: NodeId) {
        if let Some(cause) = self.boot(node, None) {
            self.apply(cause);
        }
    }

    fn shut_down(&mut self, node: NodeId) {
        self.disarm(node);
        self.apply(Operation::ShutsDown.on(node));
        if self.node(node).up {
            self.apply(Cause::Crash { node });
        }
    }

    /// Sends the next signal, and returns whether the program has ended.
    fn terminate(&mut self, node: NodeId, wait: &mut Wait, patience: Micros) -> bool {
        if !self.runs(node) || self.node(node).boot != wait.boot {
            return true;
        }
        let signal =
            if wait.signal.is_some() && self.now >= wait.since + patience { Signal::Kill } else { Signal::Terminate };
        if !self.node(node).paused && wait.signal != Some(signal) {
            (wait.signal, wait.since) = (Some(signal), if signal == Signal::Kill { wait.since } else { self.now });
            self.apply(signal.to(node));
        }
        false
    }
}
