//! Performs the stages of the operator, a simulated administrator.
//!
//! A *job*, such as the replacement of a server, is a list of *stages* on one machine. The operator cannot block, so
//! each poll advances the first stage again, until that is done. Some stages wait for servers to apply entries. The
//! operator knows about that only if the servers print their applied indexes. Otherwise it waits for a fixed time.
//!
//! The operator's *roster* has the membership of each server. `heals_at` is the time at which the faults end.

use super::{Context, Operator};
use raftbox_event::{Cause, Change, DiskFault, Micros, NodeId, Operation, Signal, Standing};
use raftbox_observe::logs::progress::{APPLIED, Goal};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::Server;

/// A part of a job. It concerns the machine of that job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// Ask for a change until a server confirms it.
    Change(Change),
    /// Wait for the line which says that the server has joined.
    AwaitJoin,
    /// Wait until other servers have applied a new entry. Then they know each earlier change.
    Settle(Others),
    /// Give the server some time to apply the entries that others have.
    CatchUp,
    Pause(Micros),
    /// End the program with SIGTERM, and with SIGKILL if that takes too long.
    Terminate,
    ShutDown,
    /// Shut down all removed servers.
    ShutDownRemoved,
    /// Erase the disk.
    Wipe,
    Start,
    /// Add this operation to the events of the run.
    Record(Operation),
}

/// The other servers for which a stage waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Others {
    MostVoters,
    AllMembers,
}

/// The state of a stage that has begun.
#[derive(Clone, Debug)]
pub(super) struct StageState {
    /// The start of the stage, or the time of its SIGTERM.
    since: Micros,
    /// The highest applied index of each Raft group, when the stage began.
    goal: Goal,
    /// How often the machine had booted when the stage began. A change shows a restart.
    boot: u32,
    last_signal: Option<Signal>,
}

impl Operator {
    /// Returns how long the operator waits for a server to make progress, or to exit.
    fn wait_limit(&self) -> Micros {
        2 * self.timeout
    }

    /// Begins a stage or goes on with it, and returns whether it is done.
    pub(super) fn advance_stage(&mut self, current_stage: &Stage, context: &mut Context<'_>) -> bool {
        if let Stage::Change(change) = *current_stage
            && self.stage_state.is_none()
        {
            return self.begin_change(change, context);
        }

        let mut state = self.stage_state.take().unwrap_or_else(|| self.new_stage_state(context));
        let is_done = self.continue_stage(current_stage, &mut state, context);
        self.stage_state = Some(state);
        is_done
    }

    pub(super) fn end_stage(&mut self) {
        self.stages.pop_front();
        self.stage_state = None;
        self.last_called_leader = None;
    }

    fn new_stage_state(&self, context: &Context<'_>) -> StageState {
        let boot = context.nodes[self.job_node].boot;
        StageState { since: context.timeline.now(), goal: self.progress.goal(), boot, last_signal: None }
    }

    /// Records that a change begins, as soon as that is safe. Returns `true` only if the job is given up instead.
    fn begin_change(&mut self, change: Change, context: &mut Context<'_>) -> bool {
        // Some servers need a leader for their first start. If a majority depended on them, they would wait for ever.
        if let Some(voter) = self.needed_empty_voter(change) {
            let is_late = context.timeline.now() >= self.heals_at + self.wait_limit();
            if is_late {
                self.give_up_job(&format!("S{voter} has applied nothing yet, and a majority would need it"), context);
            }
            return is_late;
        }

        self.stage_state = Some(self.new_stage_state(context));
        context.timeline.apply(Operation::Requests(change).on(self.job_node));
        self.poll_after(1, context.timeline);
        false
    }

    fn continue_stage(&mut self, current_stage: &Stage, state: &mut StageState, context: &mut Context<'_>) -> bool {
        let node = self.job_node;
        let now = context.timeline.now();
        let is_off = self.roster.server(node).is_off;
        match *current_stage {
            // A reply or a printed line ends these stages.
            Stage::Change(change) => {
                self.request_change(change, context);
                return false;
            }
            Stage::AwaitJoin => return false,

            // A machine that is off needs neither a shutdown, nor the wait before it.
            Stage::Settle(Others::MostVoters) | Stage::ShutDown if is_off => {}

            Stage::Settle(others) => return self.settle(others, state, context),
            Stage::CatchUp => {
                let has_caught_up = self.sees_progress(state) && self.servers_beyond(&state.goal, 0).has(node);
                return has_caught_up || now >= state.since + self.wait_limit();
            }
            Stage::Pause(duration) => return now >= state.since + duration,
            Stage::Terminate => return self.terminate(state, context),

            // These stages are done at once.
            Stage::ShutDown => shut_down(node, context),
            Stage::ShutDownRemoved => {
                for removed in self.roster.those(self.group, |server| server.is_removed() && !server.is_off).iter() {
                    shut_down(removed, context);
                }
            }
            Stage::Wipe => context.timeline.apply(Cause::Disk { node, fault: DiskFault::Wiped }),
            Stage::Start => {
                if is_off {
                    context.timeline.apply(Operation::SwitchesOn.on(node));
                }
                context.boot(node);
            }
            Stage::Record(ref operation) => context.timeline.apply(operation.clone().on(node)),
        }
        true
    }

    /// Returns whether [`Stage::Settle`] is done. If the others still lag behind after the faults, the job ends here.
    fn settle(&mut self, others: Others, state: &StageState, context: &mut Context<'_>) -> bool {
        let sees_progress = self.sees_progress(state);
        // If the wait matters for safety or can be observed, its time limit counts only from the end of the faults.
        let outlasts_faults = sees_progress || others == Others::AllMembers;
        let wait_start = if outlasts_faults { self.heals_at.max(state.since) } else { state.since };
        let is_late = context.timeline.now() >= wait_start + self.wait_limit();
        if !sees_progress {
            return is_late;
        }

        // After the faults, the clients soon stop. Then the old entries are enough, unless there are newer ones.
        let needs_new_entry = !is_late || self.progress.goal() != state.goal;
        let settled = self.servers_beyond(&state.goal, u64::from(needs_new_entry));
        let node = self.job_node;
        let other_machines = self.group - NodeSet::only(node);
        let have_settled = match others {
            Others::AllMembers => (self.roster.those(other_machines, Server::is_member) - settled).is_empty(),
            Others::MostVoters => self.roster.is_majority(other_machines, settled),
        };

        if is_late && !have_settled {
            self.give_up_job(&format!("the others lag behind, so the operator keeps S{node}"), context);
        }
        have_settled || is_late
    }

    /// Sends the next signal if it is due, and returns whether the program has ended.
    fn terminate(&self, state: &mut StageState, context: &mut Context<'_>) -> bool {
        let server = &context.nodes[self.job_node];
        if !server.is_alive() || server.boot != state.boot {
            return true;
        }

        let now = context.timeline.now();
        let is_overdue = state.last_signal.is_some() && now >= state.since + self.wait_limit();
        let signal = if is_overdue { Signal::Kill } else { Signal::Terminate };
        if !server.is_paused && state.last_signal != Some(signal) {
            state.last_signal = Some(signal);
            if signal == Signal::Terminate {
                state.since = now;
            }
            context.timeline.apply(signal.to(self.job_node));
        }
        false
    }

    fn give_up_job(&mut self, reason: &str, context: &mut Context<'_>) {
        context.step_list.report_skipped(self.job_step, reason);
        self.stages.clear();
    }

    /// Whether any server had printed an applied index when the stage began.
    fn sees_progress(&self, state: &StageState) -> bool {
        self.progress.has_rule(APPLIED) && !state.goal.is_empty()
    }

    /// Returns the servers that have applied at least `extra_entries` beyond `goal`.
    fn servers_beyond(&self, goal: &Goal, extra_entries: u64) -> NodeSet {
        let goal = goal.iter().map(|(group, index)| (group.clone(), index.saturating_add(extra_entries))).collect();
        self.group - self.progress.lags(&goal).map(|lag| lag.node).collect()
    }

    /// Returns an added voter that has applied nothing yet, if a majority would need it after this change.
    fn needed_empty_voter(&self, change: Change) -> Option<NodeId> {
        let goal = self.progress.goal();
        let empty_lags = self.progress.lags(&goal).filter(|lag| lag.has.unwrap_or(0) == 0);
        let empty_servers: NodeSet = empty_lags.map(|lag| lag.node).collect();
        let other_voters = self.roster.those(self.group, Server::votes) - NodeSet::only(self.job_node);
        let empty_voters = self.roster.those(other_voters & empty_servers, |server| server.installs > 0);

        // The changed server helps only if it is a promoted learner that has entries.
        let will_vote = change.result() == Standing::Voter;
        let will_help = change == Change::Promote && !empty_servers.has(self.job_node);
        let voter_count = other_voters.len() + u32::from(will_vote);
        let ready_count = (other_voters - empty_voters).len() + u32::from(will_help);
        if 2 * ready_count > voter_count { None } else { empty_voters.iter().next() }
    }
}

fn shut_down(node: NodeId, context: &mut Context<'_>) {
    context.nodes.cancel_pending_crash(node, context.step_list, context.timeline);
    context.timeline.apply(Operation::ShutsDown.on(node));
    context.nodes.crash_if_up(node, context.timeline);
}
