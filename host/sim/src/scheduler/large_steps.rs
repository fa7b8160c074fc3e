//! Performs large steps: one node acts, and then chosen nodes exchange messages until they are quiet.
//!
//! A *step* is one instruction of a scenario. Most are small, such as "drop this message". A *large* one is "S2 becomes
//! the leader, and only S2 and S3 talk". During such a step the scheduler *holds* the cluster. No timer (*alarm*) of a
//! node rings unless the step rings it, and clients do not retry. Messages wait until all syncs are done, and then
//! arrive together, in a *round*. So the result does not depend on delays, and a step means the same after a change of
//! earlier ones. A node that waits is like one that is paused, so this breaks no assumption of Raft.
//!
//! Steps that follow each other at once form a *chain*, and the hold lasts as long as the chain. Then the cluster runs
//! freely, with the cuts of the last step. A *walk* continues the chain after the scenario with random steps.
//!
//! A large step takes many events, so it is a state machine. Whenever no action is ready, the scheduler calls
//! [`LargeSteps::advance`], and follows the [`Directive`] that it returns.
//!
//! | file | content |
//! |---|---|
//! | `context` | the parts that a step borrows from the scheduler, and the directives |
//! | `raft_view` | the roles, logs and members of the nodes |
//! | `rounds` | the messages that wait, and their rounds |
//! | `history` | the old messages that a later step can deliver again |
//! | `timeouts` | the steps `lead` and `talk`, which ring alarms |
//! | `script_timers` | the alarms of a Raft in JavaScript that defers its work |
//! | `requests` | the steps in which a client sends a request |
//! | `recovery` | the steps `reboot`, `replace` and `calm` |
//! | `walk` | draws random large steps |

mod context;
mod history;
mod raft_view;
mod recovery;
mod requests;
mod rounds;
mod script_timers;
mod timeouts;
mod walk;

pub(super) use context::{Context, Directive};

use super::links;
use super::nodes::Nodes;
use super::queue::{Due, Item};
use super::step_list::{Position, StepId, StepList, Targets};
use super::timeline::Timeline;
use super::workload::Workload;
use crate::compat::quirks::Quirks;
use raft_view::RaftView;
use raftbox_event::{Effect, Event, MessageName, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::members::NodeSet;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Large, Step};
use recovery::Calm;
use requests::ClientRequest;
use rounds::{Conversation, Departure, HeldMessage, Rounds};
use script_timers::ScriptTimers;
use std::collections::VecDeque;
use timeouts::{Goal, Timeouts};
use walk::Walk;

/// The time between two large steps.
const GAP: Micros = 1_000;

/// A large step that has begun.
#[derive(Clone, Debug)]
struct RunningStep {
    conversation: Conversation,
    activity: Activity,
}

/// The state of a running step that depends on its kind.
#[derive(Clone, Debug)]
enum Activity {
    /// The nodes only talk until they are quiet.
    Talk,
    Timeouts(Timeouts),
    Request(ClientRequest),
    Calm(Calm),
}

#[derive(Clone, Debug)]
pub(crate) struct LargeSteps {
    are_used: bool,
    observes_events: bool,
    /// Whether alarms, clients and messages wait for a large step now.
    is_holding: bool,
    /// The position in the list of steps from which the chain continues, once all large steps have ended.
    chain: Option<Position>,
    running: Option<RunningStep>,
    /// The large steps whose time has come, and that have not begun.
    queued: VecDeque<(StepId, Large)>,
    /// The requests, retries and timeouts of clients that wait for the end of the hold.
    deferred_client_items: Vec<Due>,

    raft: RaftView,
    rounds: Rounds,
    script_timers: ScriptTimers,
    walk: Option<Walk>,
}

impl LargeSteps {
    /// `mixed` is the plan's scenario with this seed's mix of faults.
    pub(super) fn new(plan: &Plan, mixed: &Scenario, quirks: Quirks) -> Self {
        let is_large = |step: &Step| matches!(step.act, Act::Large(_));
        let is_split_vote = |step: &Step| matches!(step.act, Act::SplitVote(_));
        let are_used = mixed.has_large_steps() || plan.interventions.iter().any(is_large);
        let observes_events = are_used || mixed.step.iter().chain(&plan.interventions).any(is_split_vote);
        let starts_held = mixed.has_large_steps() && mixed.step.first().is_none_or(Step::follows_at_once);
        let observed_nodes = if observes_events { mixed.nodes } else { 0 };
        let timing = mixed.timing();

        Self {
            are_used,
            observes_events,
            is_holding: starts_held,
            chain: if starts_held { Some(Position::Start) } else { None },
            running: None,
            queued: VecDeque::new(),
            deferred_client_items: Vec::new(),
            raft: RaftView::new(mixed, observed_nodes),
            rounds: Rounds::new(mixed),
            script_timers: ScriptTimers::new(observed_nodes, timing.election_min.saturating_sub(timing.heartbeat)),
            walk: if mixed.faults.walk { Some(Walk::new(plan, mixed, quirks)) } else { None },
        }
    }

    pub(super) fn reseed(&mut self, seed: u64) {
        if let Some(walk) = &mut self.walk {
            walk.reseed(seed);
        }
    }

    /// Whether the plan has any large steps.
    #[inline]
    pub(super) fn are_used(&self) -> bool {
        self.are_used
    }

    /// Whether this part needs the events: for large steps, or for a split vote, which depends on the members.
    #[inline]
    pub(super) fn observes_events(&self) -> bool {
        self.observes_events
    }

    pub(super) fn raft(&self) -> &RaftView {
        &self.raft
    }

    /// Whether a node is a *spare*, which is not among the first voters, and stays off until a configuration names it.
    pub(super) fn is_unstarted_spare(&self, node: NodeId) -> bool {
        self.raft.unstarted_spares().has(node)
    }

    #[inline(never)]
    pub(super) fn observe(&mut self, observed: &Observed<'_>, timeline: &mut Timeline) {
        self.raft.observe(observed, timeline);
        if self.raft.waits_for_scripts() {
            self.script_timers.observe(observed);
        }

        match *observed.event {
            Event::Effect(Effect::Sync { node, .. }) => self.rounds.mark_active(node),
            Event::Effect(Effect::Received { client, body, .. }) => {
                if let Some(RunningStep { activity: Activity::Request(request), .. }) = &mut self.running {
                    request.observe_reply(client, body);
                }
            }
            _ => {}
        }
    }

    // Running steps.

    /// Makes a large step begin as soon as the earlier ones have ended.
    pub(super) fn enqueue(&mut self, step: StepId, large: Large) {
        self.queued.push_back((step, large));
    }

    /// Goes on with the running step, or begins a queued one, or continues the chain.
    pub(super) fn advance(
        &mut self,
        targets: Targets,
        step_list: &mut StepList,
        workload: &mut Workload,
        context: &mut Context<'_>,
    ) -> Directive {
        // A held cluster must be quiet first: the last round has arrived, and all syncs are done.
        if self.is_holding {
            let busy_until = self.rounds.busy_until().max(context.disks.busy_until(context.nodes));
            let quiet_at = busy_until.max(context.timeline.now());
            if context.timeline.queue().first().is_some_and(|due| due.at <= quiet_at) {
                return Directive::Wait;
            }
            context.timeline.advance_to(quiet_at);

            if self.raft.waits_for_scripts() && self.script_timers.advance(&mut self.rounds, context) {
                return Directive::Proceed;
            }
        }

        let Self { raft, rounds, .. } = self;
        let directive = if let Some(RunningStep { conversation, activity }) = &mut self.running {
            match activity {
                Activity::Talk if rounds.next_round(conversation, raft, context.timeline.now()) => Directive::SendRound,
                Activity::Talk => Directive::Finish(conversation.step, Ok(())),
                Activity::Timeouts(timeouts) => timeouts.advance(conversation, raft, rounds, context),
                Activity::Request(request) => request.advance(conversation, raft, rounds, workload, context.timeline),
                Activity::Calm(_) if self.is_holding => Directive::EndHold,
                Activity::Calm(calm) => calm.advance(conversation.step, raft, workload, context.timeline),
            }
        } else if let Some((step, large)) = self.queued.pop_front() {
            let beginning = self.begin(step, large, targets, step_list, context);
            beginning.unwrap_or_else(|reason| Directive::Finish(step, Err(reason)))
        } else {
            self.continue_chain(step_list, workload, context)
        };

        if let Directive::Finish(..) = directive {
            self.running = None;
            self.rounds.wait_until(context.timeline.now() + GAP);
        }
        directive
    }

    /// Begins a large step. An error is the reason why it does nothing.
    fn begin(
        &mut self,
        step: StepId,
        mut large: Large,
        targets: Targets,
        step_list: &mut StepList,
        context: &mut Context<'_>,
    ) -> Result<Directive, String> {
        // The target is the node that acts first, or 0 if the step names none.
        let target = large.target().map_or(0, |named| targets.resolve(named));
        let talk = large.talk().copied();
        if talk.is_some() && target != 0 && !context.nodes[target].takes_turns() {
            return Err(format!("S{target} is not running"));
        }

        // A step that names no participants involves all servers.
        let talk = talk.unwrap_or_default();
        let named = if let Large::Calm(healthy_nodes) = large { healthy_nodes } else { talk.among };
        let servers = NodeSet::first(context.nodes.server_count());
        let participants = if named.is_empty() { servers } else { named | NodeSet::only(target) };
        let mut conversation = Conversation::new(step, target, participants, talk);

        self.begin_hold(context.timeline);
        self.rounds.history_mut().begin_step(step_list.number(step));
        let activity = match large {
            Large::Lead(..) => Activity::Timeouts(Timeouts::new(Goal::BecomeLeader)),
            Large::Talk(Some(_), _) => Activity::Timeouts(Timeouts::new(Goal::TimeOutOnce)),
            Large::Talk(None, _) if self.rounds.held_messages().is_empty() => {
                return Err("no message is under way".into());
            }
            Large::Talk(None, _) => Activity::Talk,
            Large::Ask(_, request, _) => Activity::Request(ClientRequest::new(request, step_list.is_walked(step))),
            Large::Redeliver(message, _) => {
                context.timeline.apply(self.rounds.history_mut().redeliver(message)?);
                conversation.exclude(self.rounds.history().wiped_sender());
                Activity::Talk
            }
            Large::Calm(_) => Activity::Calm(Calm::default()),

            // These steps have no rounds.
            Large::Reboot(_, kept) => {
                recovery::reboot(target, kept, step_list, context);
                return Ok(Directive::Finish(step, Ok(())));
            }
            Large::Replace(_) => {
                let result = recovery::replace(target, &self.raft, &mut self.rounds, step_list, context);
                return Ok(Directive::Finish(step, result));
            }
        };

        let directive = match activity {
            Activity::Calm(_) => Directive::Calm(participants),
            // This activity cuts links by itself, while time passes.
            Activity::Timeouts(_) => Directive::Proceed,
            Activity::Talk | Activity::Request(_) => {
                links::split(self.raft.started(), conversation.participants, context.network, context.timeline);
                Directive::Proceed
            }
        };
        self.running = Some(RunningStep { conversation, activity });
        Ok(directive)
    }

    /// Ends all large steps and their chain, because the fault window ends.
    pub(super) fn abort(&mut self, step_list: &mut StepList, timeline: &mut Timeline) {
        if let Some(RunningStep { conversation, activity }) = self.running.take() {
            let remark = match activity {
                Activity::Calm(_) => "the nodes had not agreed when the fault window ended",
                _ => "the step had not ended when the fault window ended",
            };
            step_list.remark(conversation.step, remark);
        }
        for (step, _) in self.queued.drain(..) {
            step_list.report_skipped(step, "the fault window had ended");
        }
        if let Some(position) = self.chain.take() {
            step_list.schedule_next_step(position, timeline);
        }
    }

    // The chain, and the walk.

    /// Starts a chain with a step that is performed now, if that is large, or the last one before a walk.
    pub(super) fn start_chain_if_needed(&mut self, step: StepId, step_list: &StepList) {
        let is_large = matches!(step_list.step(step).act, Act::Large(_));
        let starts_walk = self.walk.is_some() && step_list.is_last_of_scenario(step);
        if (is_large || starts_walk) && self.chain.is_none() && self.queued.is_empty() {
            self.chain = Some(Position::After(step));
        }
    }

    /// Whether the chain is responsible for the step at this position.
    pub(super) fn continues_from(&self, position: Position) -> bool {
        self.chain == Some(position)
    }

    /// Picks the next step if one follows at once. Otherwise ends the chain, and at the next call the hold.
    fn continue_chain(
        &mut self,
        step_list: &mut StepList,
        workload: &Workload,
        context: &mut Context<'_>,
    ) -> Directive {
        let Some(position) = self.chain.take() else {
            return if self.is_holding { Directive::EndHold } else { Directive::Wait };
        };
        let may_walk = match position {
            Position::Start => true,
            Position::After(step) => step_list.is_last_of_scenario(step) || step_list.is_walked(step),
        };

        let next_step = if let Some(step) = step_list.immediate_step(position) {
            step
        } else if may_walk && let Some(walk) = &mut self.walk {
            step_list.add_walked_step(walk.draw_step(&self.raft, &mut self.rounds, context.disks, workload))
        } else {
            step_list.schedule_next_step(position, context.timeline);
            return Directive::Proceed;
        };
        self.chain = Some(Position::After(next_step));
        Directive::Perform(next_step)
    }

    /// Returns the index of the chain's current step among the steps of the same origin, such as the scenario.
    pub(crate) fn step_in_chain(&self, step_list: &StepList) -> Option<usize> {
        match self.chain? {
            Position::Start => Some(0),
            Position::After(step) => Some(step_list.number(step) as usize - 1),
        }
    }

    /// Counts a step that had an effect, if the walk has drawn it.
    pub(super) fn count_if_walked(&mut self, step: StepId, step_list: &StepList) {
        if let Some(walk) = &mut self.walk
            && step_list.is_walked(step)
        {
            walk.count(&step_list.step(step).act);
        }
    }

    /// Returns the number of steps of each kind in the walk that had an effect.
    pub(crate) fn walk_counts(&self) -> &[(&'static str, u64)] {
        self.walk.as_ref().map_or(&[], Walk::counts)
    }

    // The hold.

    #[inline]
    pub(super) fn is_holding(&self) -> bool {
        self.is_holding
    }

    fn begin_hold(&mut self, timeline: &Timeline) {
        if self.is_holding {
            return;
        }
        self.is_holding = true;

        // The messages that are in flight still arrive.
        let arrivals = timeline.queue().iter().filter(|due| due.item.message().is_some()).map(|due| due.at);
        self.rounds.wait_until(arrivals.max().unwrap_or(0));
    }

    /// Keeps a message for the next round.
    pub(super) fn hold_message(&mut self, name: MessageName, size: usize) {
        self.rounds.hold(HeldMessage { name, size });
    }

    /// Removes the next message of the round that [`Directive::SendRound`] has announced.
    pub(super) fn pop_departure(&mut self) -> Option<Departure> {
        self.rounds.pop_departure()
    }

    /// Keeps the item of a client until the hold ends. Returns `false` for other items.
    pub(super) fn defer_client_item(&mut self, due: Due) -> bool {
        let is_client_item = matches!(due.item, Item::Ask(..) | Item::Retry(..) | Item::Timeout(..));
        if is_client_item {
            self.deferred_client_items.push(due);
        }
        is_client_item
    }

    /// Lets alarms and clients go on. Returns the messages that have waited for a round, for the caller to send.
    pub(super) fn end_hold(&mut self, nodes: &mut Nodes, timeline: &mut Timeline) -> Vec<HeldMessage> {
        self.is_holding = false;
        let now = timeline.now();
        for node in nodes.servers() {
            nodes.reactivate_alarm(node, now);
        }
        for due in self.deferred_client_items.drain(..) {
            timeline.queue_mut().defer(now, due);
        }
        self.rounds.take_held_messages()
    }
}
