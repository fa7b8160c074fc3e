//! The operator: a simulated administrator of a cluster of programs. It changes, replaces and upgrades servers, one task at a time.
//!
//! A task becomes a list of [`Move`]s. The operator polls the first one (a *look*) every 10 ms, and whenever a request ends. It records
//! its actions as [`Operation`]s, and updates its own roster from these events, as the world and the checkers do.
//!
//! | file | content |
//! |---|---|
//! | `plan` | the moves of a task, or the reason to ignore it |
//! | `moves` | performs a move |
//! | `calls` | requests and commands, which run on the operator's machine |
//! | `lists` | compares the members that each server lists with the confirmed ones |
//! | `reports` | derives the members from the servers' logs, if the operator does not change them |

mod calls;
mod lists;
mod moves;
mod plan;
mod reports;

use super::Scheduler;
use super::node_steps::Done;
use super::queue::Item;
use super::script::Number;
use calls::{Call, Errand};
use moves::{Move, Wait};
use plan::Job;
use raftbox_event::{Cause, Change, Event, Micros, NodeId, Operation, SERVERS_MAX, Standing};
use raftbox_observe::Observed;
use raftbox_observe::logs::progress::{Progress, Report, STANDINGS};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::Roster;
use raftbox_scenario::step::{Act, Ask, Question, Task};
use raftbox_scenario::{Scenario, Window};
use reports::Reports;
use std::collections::{BTreeMap, VecDeque};

/// The time between two looks of a busy operator.
const LOOK: Micros = 10_000;

#[derive(Clone, Debug, Default)]
pub(super) struct Operator {
    table: raftbox_scenario::Operator,
    /// The machine that sends its requests.
    machine: Option<NodeId>,
    /// The machines of the Raft group, and those that have founded it.
    group: NodeSet,
    founders: NodeSet,
    /// The index of the program that servers are upgraded to.
    upgrade: Option<u8>,
    /// The time for which it waits for a reply: during the faults, and after them.
    timeouts: [Micros; 2],
    /// The end of the fault window.
    healed: Micros,
    /// Whether the built-in client must learn when the random faults begin.
    announces_faults: bool,
    roster: Roster,
    progress: Progress,
    reports: Reports,
    /// The tasks that have not begun, each with its step.
    jobs: VecDeque<(Number, NodeId, Job)>,
    /// The step and the machine of the current task, its remaining moves, and the state of the first one.
    step: Number,
    node: NodeId,
    moves: VecDeque<Move>,
    wait: Option<Wait>,
    /// The requests that steps want sent to a server, and that none has answered yet.
    errands: VecDeque<Errand>,
    call: Option<Call>,
    /// The last server that it has asked, the last leader among those, and the earliest time of its next request.
    asked: NodeId,
    asked_leader: Option<NodeId>,
    next_call: Micros,
    /// The servers that have listed the right members after the faults.
    agreeing: NodeSet,
    /// If it has given up its last change: the standing that each member has last listed for the changed server.
    abandoned: Option<BTreeMap<NodeId, Standing>>,
    /// The time of its next look.
    next_look: Option<Micros>,
}

impl Operator {
    /// Returns `None` if the scenario has no work for it.
    pub(super) fn new(scenario: &Scenario) -> Option<Box<Self>> {
        let (progress, upgrade) = (scenario.progress(), scenario.upgrade_program());
        let waits = Window::of(scenario).waits;
        let announces_faults = waits && scenario.client.as_ref().is_some_and(|client| !client.admin.is_empty());
        let first = Vec::from_iter(scenario.first_standings());
        let founders = NodeSet::from_iter(first.iter().filter(|(_, is)| *is == Standing::Voter).map(|(node, _)| *node));
        let has_work = scenario.operator.is_some() || upgrade.is_some() || announces_faults;
        let has_members = founders != scenario.main_group() || STANDINGS.iter().any(|(key, _)| progress.has_rule(key));
        let timeout = scenario.operator_timeout().0;
        (has_work || has_members).then(|| {
            Box::new(Self {
                table: scenario.operator.clone().unwrap_or_default(),
                machine: scenario.operator_machine(),
                group: scenario.main_group(),
                founders,
                upgrade: upgrade.and_then(|place| place.try_into().ok()),
                timeouts: [timeout, timeout.max(scenario.settle.0 / 8)],
                healed: scenario.duration.0,
                announces_faults,
                progress,
                reports: Reports::new(first),
                node: 1,
                ..Self::default()
            })
        })
    }

    /// Returns an operation for each server that does not start as a voter.
    pub(super) fn first_operations(scenario: &Scenario) -> impl Iterator<Item = (NodeId, Operation<'static>)> {
        let others = scenario.first_standings().filter(|(_, standing)| *standing != Standing::Voter);
        others.map(|(node, standing)| match scenario.is_reserved(node) {
            true => (node, Operation::Reserves),
            false => (node, Operation::Stands(standing, None)),
        })
    }
}

impl Scheduler {
    /// Returns the members of a cluster of programs.
    pub(super) fn roster(&self) -> Roster {
        self.operator
            .as_ref()
            .filter(|_| !cfg!(target_family = "wasm"))
            .map(|operator| operator.roster)
            .unwrap_or_default()
    }

    /// Whether the operator keeps a machine off.
    pub(super) fn is_off(&self, node: NodeId) -> bool {
        self.roster().server(node).is_off
    }

    /// Whether neither `restart` nor the healing may start a machine, because it is off or removed.
    pub(super) fn is_retired(&self, node: NodeId) -> bool {
        let server = self.roster().server(node);
        server.is_off || server.is_removed()
    }

    /// Whether a machine is that of the operator.
    pub(super) fn is_operator(&self, node: NodeId) -> bool {
        self.operator.as_ref().is_some_and(|operator| operator.machine == Some(node))
    }

    /// Lends the operator to a function of the scheduler.
    fn with_operator<T>(&mut self, work: impl FnOnce(&mut Self, &mut Operator) -> T) -> Option<T> {
        // The page never runs programs, so its build leaves the operator out.
        let mut operator = self.operator.take_if(|_| !cfg!(target_family = "wasm"))?;
        let result = work(self, &mut operator);
        self.operator = Some(operator);
        Some(result)
    }

    /// Gives the operator the task of the current step.
    pub(super) fn operate(&mut self, act: &Act) -> Done {
        let (step, target) = (self.performing, |task: &Task| task.target().map(|target| self.target(target)));
        let (jobs, errand) = match act {
            Act::Request(_, Ask { what: Question::Members { voters, learners, gone }, .. }, _) => {
                let all = [(voters, Standing::Voter), (learners, Standing::Learner), (gone, Standing::Removed)];
                let jobs =
                    all.into_iter().flat_map(|(nodes, place)| nodes.iter().map(move |node| (*node, Job::Place(place))));
                (jobs.collect(), None)
            }
            Act::Operate(task @ Task::Send(request, _)) => (Vec::new(), Some(Errand::new(step, request, target(task)))),
            Act::Operate(task) => (Vec::from_iter(target(task).zip(Job::of(task))), None),
            _ => return Err("only Raft guests take this request".into()),
        };
        let queued = self.with_operator(|scheduler, operator| {
            operator.jobs.extend(jobs.into_iter().map(|(node, job)| (step, node, job)));
            operator.errands.extend(errand);
            scheduler.look_at(operator, scheduler.now);
        });
        queued.ok_or_else(|| "the cluster has no operator".into())
    }

    /// Schedules a look, unless an earlier one is due. It reuses `Item::Ask`, which is free because programs have no `Workload` clients.
    fn look_at(&mut self, operator: &mut Operator, at: Micros) {
        if operator.next_look.is_none_or(|next| at < next) {
            operator.next_look = Some(at);
            self.queue.push(at, Item::Ask(0, at));
        }
    }

    /// Lets the operator do all that it can do now.
    pub(super) fn look(&mut self) {
        self.with_operator(|scheduler, operator| {
            if operator.next_look.take_if(|at| *at <= scheduler.now).is_none() {
                return;
            }
            // At most one action for each look: the operator must see the events of one before it takes the next.
            let has_acted =
                scheduler.watch_call(operator) || scheduler.send_errand(operator) || scheduler.work(operator);
            if has_acted || scheduler.has_work(operator) {
                scheduler.look_at(operator, scheduler.now + if has_acted { 1 } else { LOOK });
            }
        });
    }

    /// Begins a task, or goes on with it. Returns whether anything has happened.
    fn work(&mut self, operator: &mut Operator) -> bool {
        if let Some(next) = operator.moves.front().copied() {
            let is_done = self.make_move(operator, next);
            if is_done {
                operator.end_move();
            }
            return is_done;
        }
        if operator.roster.is_busy {
            self.apply(Operation::IsBusy(false).on(operator.node));
            return true;
        }
        let Some((step, node, job)) = operator.jobs.pop_front() else { return self.ask_for_list(operator) };
        match operator.plan(node, job, self.node(node).boot > 0) {
            Ok(moves) => {
                (operator.step, operator.node, operator.moves) = (step, node, moves.into());
                self.apply(Operation::IsBusy(true).on(node));
            }
            Err(why) => self.script.ignore(step, &why),
        }
        true
    }

    fn has_work(&mut self, operator: &Operator) -> bool {
        operator.roster.is_busy
            || operator.call.is_some()
            || !(operator.jobs.is_empty() && operator.errands.is_empty())
            || !self.unlisted(operator).is_empty()
    }

    /// Whether the run must go on for the operator.
    pub(super) fn is_operating(&mut self) -> bool {
        self.healed && self.with_operator(|scheduler, operator| scheduler.has_work(operator)).unwrap_or(false)
    }

    /// Drops the tasks that have not begun, because the fault window or the run is over.
    pub(super) fn dismiss_operator(&mut self) {
        self.with_operator(|scheduler, operator| {
            let jobs = operator.jobs.drain(..).map(|(step, ..)| step);
            let mut steps = Vec::from_iter(jobs.chain(operator.errands.drain(..).map(|errand| errand.step)));
            steps.dedup();
            for step in steps {
                scheduler.script.skip(step, "the operator was still busy when the fault window ended");
            }
            scheduler.look_at(operator, scheduler.now + 1);
        });
    }

    /// Tells the built-in client that the random faults begin, if its `admin` waits for that.
    pub(super) fn announce_faults(&mut self) {
        if self.operator.as_ref().is_some_and(|operator| operator.announces_faults) {
            self.apply(Operation::FaultsBegin.on(SERVERS_MAX + 1));
        }
    }

    /// Shows an event to the operator.
    pub(super) fn follow_operator(&mut self, observed: &Observed<'_>) {
        self.with_operator(|scheduler, operator| {
            if let Some((node, operation)) = Operation::of(observed.event) {
                operator.roster.apply(observed.at, node, operation);
            }
            if let Some((printer, Report::Member { name, standing })) = operator.progress.observe(observed.event)
                && let Some(node) = name.map_or(Some(printer), |name| reports::named(&operator.roster, &name))
            {
                scheduler.take_report(operator, printer, node, standing);
            }
            // A member that was down while the others listed the members must be asked after its boot.
            if scheduler.healed
                && operator.table.list.is_some()
                && matches!(observed.event, Event::Cause(Cause::Boot { node, .. }) if operator.group.has(*node))
            {
                scheduler.look_at(operator, scheduler.now + LOOK);
            }
            scheduler.follow_call(operator, observed.event);
        });
    }

    /// Processes a log line about a server's standing. An operator that changes the members needs it only if a server joins by itself.
    fn take_report(&mut self, operator: &mut Operator, printer: NodeId, node: NodeId, standing: Standing) {
        if !operator.table.changes_members() {
            let news = operator.reports.add(printer, node, standing);
            news.into_iter().for_each(|(standing, or)| self.apply(Operation::Stands(standing, or).on(node)));
        } else if (node, standing, operator.moves.front()) == (operator.node, Standing::Voter, Some(&Move::AwaitJoin)) {
            self.apply(Operation::Confirms(Change::Add).on(node));
            operator.end_move();
        }
    }

    /// Whether a server is up, and has not exited.
    fn runs(&mut self, node: NodeId) -> bool {
        self.node(node).up && !self.node(node).has_exited
    }
}
