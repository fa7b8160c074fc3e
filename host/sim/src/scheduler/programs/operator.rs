//! The operator: a simulated administrator, who adds, removes, replaces and upgrades the ordinary servers of a cluster.
//!
//! The steps of a scenario and of random faults give it two kinds of work. A *job* concerns one machine, and becomes a
//! list of [`Stage`]s when it begins. Jobs run one at a time. A *raw request* is any text for one server, and does not
//! wait for jobs. The operator reaches a server by a *call*: one run of a client program on its own machine.
//!
//! ```text
//! step    upgrade S2
//! stages  record the new program, terminate the old one, pause, start, wait until S2 has caught up
//! ```
//!
//! The operator never blocks. While it has work, the scheduler polls it every 10 ms, and whenever a call ends.
//!
//! It records its actions as [`Operation`]s, which are events of the run. From these events it updates its *roster*, as
//! the world and the checkers do. The roster has the *standing* of each server: voter, learner, spare or removed.
//!
//! It begins jobs only in the *fault window*, the first part of a run. Then the cluster is *healed*, and the operator
//! checks that all servers list the same members.
//!
//! | file | content |
//! |---|---|
//! | `plan` | the stages of a job, or the reason to ignore it |
//! | `stages` | performs a stage |
//! | `calls` | starts calls, and handles their replies |
//! | `lists` | compares the members that each server lists with the confirmed ones |
//! | `reports` | derives the members from the servers' logs, if the operator does not change them |

mod calls;
mod lists;
mod plan;
mod reports;
mod stages;

use crate::scheduler::disks::Disks;
use crate::scheduler::nodes::Nodes;
use crate::scheduler::queue::Item;
use crate::scheduler::step_list::{StepId, StepList, Targets};
use crate::scheduler::timeline::Timeline;
use calls::{Call, RawRequest};
use plan::Job;
use raftbox_event::{Cause, Change, Event, Micros, NodeId, Operation, SERVERS_MAX, Standing};
use raftbox_observe::Observed;
use raftbox_observe::logs::HostNames;
use raftbox_observe::logs::progress::{Progress, Report, STANDINGS};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::Roster;
use raftbox_scenario::step::{Act, Ask, Question, Task};
use raftbox_scenario::{Scenario, Window};
use reports::Reports;
use stages::{Stage, StageState};
use std::collections::{BTreeMap, VecDeque};

/// The time between two polls of an operator that waits for something.
const POLL_INTERVAL: Micros = 10_000;

/// The machine of the first client.
const FIRST_CLIENT: NodeId = SERVERS_MAX + 1;

/// The parts of the scheduler that the operator borrows for a poll.
pub(super) struct Context<'a> {
    pub(super) nodes: &'a mut Nodes,
    pub(super) disks: &'a Disks,
    pub(super) step_list: &'a mut StepList,
    pub(super) timeline: &'a mut Timeline,
}

impl Context<'_> {
    /// Starts a machine that is down, or whose program has exited.
    fn boot(&mut self, node: NodeId) {
        if let Some(cause) = self.disks.boot_cause(node, None, self.nodes) {
            self.timeline.apply(cause);
        }
    }
}

/// A job that has not begun.
#[derive(Clone, Copy, Debug)]
struct PendingJob {
    step: StepId,
    node: NodeId,
    job: Job,
}

/// The work that one step gives to the operator.
#[derive(Default)]
pub(super) struct Assignment {
    jobs: Vec<PendingJob>,
    raw_request: Option<RawRequest>,
}

impl Assignment {
    /// Returns `None` for an act that an operator cannot perform.
    pub(super) fn from_act(step: StepId, act: &Act, targets: Targets) -> Option<Self> {
        let mut assignment = Self::default();
        match act {
            Act::Request(_, Ask { what: Question::Members { voters, learners, gone }, .. }, _) => {
                let changes = [(voters, Standing::Voter), (learners, Standing::Learner), (gone, Standing::Removed)];
                for (nodes, standing) in changes {
                    let job = Job::SetStanding(standing);
                    assignment.jobs.extend(nodes.iter().map(|&node| PendingJob { step, node, job }));
                }
            }
            Act::Operate(task) => {
                let server = task.target().map(|target| targets.resolve(target));
                if let Task::Send(request, _) = task {
                    assignment.raw_request = Some(RawRequest::new(step, request, server));
                } else if let Some(node) = server
                    && let Some(job) = Job::from_task(task)
                {
                    assignment.jobs.push(PendingJob { step, node, job });
                }
            }
            _ => return None,
        }
        Some(assignment)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Operator {
    // Settings.
    /// The table `[operator]` of the scenario.
    config: raftbox_scenario::Operator,
    /// The machine that sends its requests.
    machine: Option<NodeId>,
    /// The machines of the Raft group.
    group: NodeSet,
    /// The machines that start as voters.
    founders: NodeSet,
    /// The index of the program that servers are upgraded to.
    upgrade_program: Option<u8>,
    /// The time for which the operator waits for a reply in the fault window.
    timeout: Micros,
    timeout_after_faults: Micros,
    /// The end of the fault window.
    heals_at: Micros,
    /// Whether the built-in client must learn when the random faults begin, because its `admin` waits for that.
    announces_faults: bool,

    // Knowledge of the cluster.
    is_healed: bool,
    roster: Roster,
    /// The applied indexes that the servers have printed.
    progress: Progress,
    host_names: HostNames,
    reports: Reports,

    // Work that has not begun.
    jobs: VecDeque<PendingJob>,
    raw_requests: VecDeque<RawRequest>,
    next_poll_at: Option<Micros>,

    // The current job, or the last one.
    job_step: StepId,
    job_node: NodeId,
    stages: VecDeque<Stage>,
    /// The state of the first of the stages, once that has begun.
    stage_state: Option<StageState>,

    // Calls.
    call: Option<Call>,
    last_called: NodeId,
    /// The last server that it has called during this stage because that server was the leader.
    last_called_leader: Option<NodeId>,
    /// The earliest time of its next call. Raw requests do not wait for that.
    next_call_at: Micros,

    // The check of the member lists, after the faults.
    /// The servers that have listed the right members.
    agreeing_servers: NodeSet,
    /// If it has given up its last change: the standing that each member has last listed for the changed server.
    abandoned_change: Option<BTreeMap<NodeId, Standing>>,
}

/// Records an operation for each server that does not start as a voter.
pub(super) fn record_first_standings(scenario: &Scenario, timeline: &mut Timeline) {
    for (node, standing) in scenario.first_standings().filter(|(_, standing)| *standing != Standing::Voter) {
        let operation =
            if scenario.is_reserved(node) { Operation::Reserves } else { Operation::Stands(standing, None) };
        timeline.apply(operation.on(node));
    }
}

impl Operator {
    /// Returns `None` if the scenario has no work for it, and no members to keep track of.
    pub(super) fn new(scenario: &Scenario) -> Option<Box<Self>> {
        let upgrade_program = scenario.upgrade_program();
        let client_has_admin = scenario.client.as_ref().is_some_and(|client| !client.admin.is_empty());
        let announces_faults = Window::of(scenario).waits && client_has_admin;
        let has_work = scenario.operator.is_some() || upgrade_program.is_some() || announces_faults;

        let progress = scenario.progress_reader();
        let first_voters = scenario.first_standings().filter(|(_, standing)| *standing == Standing::Voter);
        let founders: NodeSet = first_voters.map(|(node, _)| node).collect();
        let logs_have_standings = STANDINGS.iter().any(|(key, _)| progress.has_rule(key));
        let tracks_members = founders != scenario.main_group() || logs_have_standings;
        if !has_work && !tracks_members {
            return None;
        }

        let timeout = scenario.operator_timeout().0;
        Some(Box::new(Self {
            config: scenario.operator.clone().unwrap_or_default(),
            machine: scenario.operator_machine(),
            group: scenario.main_group(),
            founders,
            upgrade_program: upgrade_program.and_then(|index| index.try_into().ok()),
            timeout,
            timeout_after_faults: timeout.max(scenario.settle.0 / 8),
            heals_at: scenario.duration.0,
            announces_faults,
            progress,
            host_names: scenario.host_names(),
            reports: Reports::new(scenario.first_standings().collect()),
            job_node: 1,
            ..Self::default()
        }))
    }

    pub(super) fn roster(&self) -> Roster {
        self.roster
    }

    pub(super) fn runs_on(&self, node: NodeId) -> bool {
        self.machine == Some(node)
    }

    pub(super) fn announce_faults(&self, timeline: &mut Timeline) {
        if self.announces_faults {
            timeline.apply(Operation::FaultsBegin.on(FIRST_CLIENT));
        }
    }

    pub(super) fn assign(&mut self, assignment: Assignment, timeline: &mut Timeline) {
        self.jobs.extend(assignment.jobs);
        self.raw_requests.extend(assignment.raw_request);
        self.poll_after(0, timeline);
    }

    pub(super) fn has_work(&self, nodes: &Nodes) -> bool {
        self.roster.is_busy
            || self.call.is_some()
            || !self.jobs.is_empty()
            || !self.raw_requests.is_empty()
            || !self.members_to_check(nodes).is_empty()
    }

    /// Schedules a poll, unless an earlier one is due.
    fn poll_after(&mut self, delay: Micros, timeline: &mut Timeline) {
        let at = timeline.now() + delay;
        if self.next_poll_at.is_none_or(|scheduled_at| at < scheduled_at) {
            self.next_poll_at = Some(at);
            timeline.schedule(at, Item::Poll(at));
        }
    }

    /// Takes the next action that is possible now, and schedules the next poll.
    pub(super) fn poll(&mut self, context: &mut Context<'_>) {
        // Scheduling an earlier poll leaves the item of the later one in the queue. Ignore such an item.
        if self.next_poll_at.is_none_or(|at| at > context.timeline.now()) {
            return;
        }
        self.next_poll_at = None;

        // At most one action for each poll: the operator must see the events of one before it takes the next.
        let has_acted = self.kill_overdue_call(context) || self.send_raw_request(context) || self.advance_jobs(context);
        if has_acted {
            self.poll_after(1, context.timeline);
        } else if self.has_work(context.nodes) {
            self.poll_after(POLL_INTERVAL, context.timeline);
        }
    }

    /// Goes on with the current job, or begins the next one, or checks the member lists. Returns whether it has acted.
    fn advance_jobs(&mut self, context: &mut Context<'_>) -> bool {
        if let Some(current_stage) = self.stages.front().cloned() {
            let is_done = self.advance_stage(&current_stage, context);
            if is_done {
                self.end_stage();
            }
            return is_done;
        }

        // The job has no stage left, and the roster does not know that yet.
        if self.roster.is_busy {
            context.timeline.apply(Operation::IsBusy(false).on(self.job_node));
            return true;
        }

        let Some(PendingJob { step, node, job }) = self.jobs.pop_front() else { return self.request_list(context) };
        match self.plan(node, job, context.nodes[node].has_booted()) {
            Ok(stages) => {
                self.job_step = step;
                self.job_node = node;
                self.stages = stages.into();
                context.timeline.apply(Operation::IsBusy(true).on(node));
            }
            Err(reason) => context.step_list.report_ignored(step, &reason),
        }
        true
    }

    /// From now on the operator only finishes its current job, and checks the member lists.
    pub(super) fn end_fault_window(&mut self, step_list: &mut StepList, timeline: &mut Timeline) {
        self.is_healed = true;
        self.drop_pending_tasks(step_list, timeline);
    }

    /// Drops the jobs and raw requests that have not begun, because the fault window or the run is over.
    pub(super) fn drop_pending_tasks(&mut self, step_list: &mut StepList, timeline: &mut Timeline) {
        let mut steps = Vec::from_iter(self.jobs.drain(..).map(|job| job.step));
        steps.extend(self.raw_requests.drain(..).map(|raw_request| raw_request.step));
        // One step can have a job for each of several machines.
        steps.dedup();
        for step in steps {
            step_list.report_skipped(step, "the operator was still busy when the fault window ended");
        }
        self.poll_after(1, timeline);
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>, timeline: &mut Timeline) {
        if let Some((node, operation)) = Operation::of(observed.event) {
            self.roster.apply(observed.at, node, operation);
        }

        if let Some((reporter, Report::Member { name, standing })) = self.progress.observe(observed.event) {
            let subject = match name {
                Some(name) => self.host_names.machine(&name).or_else(|| reports::machine_named(&self.roster, &name)),
                None => Some(reporter),
            };
            if let Some(node) = subject {
                self.observe_report(reporter, node, standing, timeline);
            }
        }

        // A member that was down while the others listed the members must be asked after its boot.
        if self.checks_lists()
            && let Event::Cause(Cause::Boot { node, .. }) = observed.event
            && self.group.has(*node)
        {
            self.poll_after(POLL_INTERVAL, timeline);
        }

        self.observe_call(observed.event, timeline);
    }

    /// Processes a log line of `reporter` about the standing of `node`.
    fn observe_report(&mut self, reporter: NodeId, node: NodeId, standing: Standing, timeline: &mut Timeline) {
        if !self.config.changes_members() {
            if let Some((settled, alternative)) = self.reports.add(reporter, node, standing) {
                timeline.apply(Operation::Stands(settled, alternative).on(node));
            }
            return;
        }

        // An operator that changes the members knows them. It needs the line only if a server joins by itself.
        if self.stages.front() == Some(&Stage::AwaitJoin) && node == self.job_node && standing == Standing::Voter {
            timeline.apply(Operation::Confirms(Change::Add).on(node));
            self.end_stage();
        }
    }
}
