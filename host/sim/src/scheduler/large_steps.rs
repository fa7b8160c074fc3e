//! Performs large steps: one node acts, and then chosen nodes exchange messages until they are quiet.
//!
//! During a large step the scheduler *holds* the cluster. No alarm rings unless the step rings it, and clients do not retry. Messages
//! wait until all syncs are done, and then arrive together, in a *round*. So the result does not depend on delays, and a step means the
//! same after a change of earlier ones. The hold lasts while steps follow each other at once. Then the cluster runs freely, with the
//! cuts of the last step.
//!
//! A node that waits is like one that is paused, so this breaks no assumption of Raft. Steps know roles and members from the notes, as
//! facts do.
//!
//! | file | content |
//! |---|---|
//! | `rounds` | cuts, rounds of messages, and old messages |
//! | `timeouts` | `lead` and `talk`, which ring alarms |
//! | `recovery` | `reboot`, `replace` and `calm` |
//! | `walk` | draws random large steps |

mod recovery;
mod rounds;
mod timeouts;
mod walk;

use super::Scheduler;
use super::node_steps::Done;
use super::queue::{Due, Item};
use super::script::Number;
use raftbox_abi::client::Reply;
use raftbox_abi::note::Role;
use raftbox_event::{Cause, ClientId, Effect, Endpoint, Event, MessageName, Micros, NodeId, node_index};
use raftbox_observe::Observed;
use raftbox_observe::members::{Members, NodeSet};
use raftbox_observe::nodes::{Node, Nodes};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Large, Request, Step};
use rounds::History;
use std::collections::VecDeque;
use timeouts::Timeouts;
use walk::Walk;

/// The time between two large steps.
const GAP: Micros = 1_000;

/// The state of large steps.
#[derive(Clone, Debug)]
pub(super) struct LargeSteps {
    /// Whether the plan has any.
    pub(super) is_used: bool,
    /// Whether the plan has large steps, or a split vote, which needs the members. Otherwise nothing here is updated.
    pub(super) follows_nodes: bool,
    pub(super) is_holding: bool,
    /// The spares that have not started. Each starts when a configuration names it, so a guest with fixed members never sees one.
    pub(super) off: NodeSet,
    /// The step after which `go_on` continues, once all large steps have ended. `Some(None)` stands for the start of the run.
    chain: Option<Option<Number>>,
    running: Option<Running>,
    /// The large steps whose time has come while another one runs.
    queued: VecDeque<(Number, Large)>,
    /// The messages of the next round, each with its size.
    outbox: Vec<(MessageName, usize)>,
    /// The items of clients that wait for the end of the hold.
    deferred: Vec<Due>,
    /// The running step goes on after this time.
    busy_until: Micros,
    latency: Micros,
    noted: Nodes,
    members: Vec<Members>,
    /// The nodes that have been the only voter of a configuration.
    sole_voters: NodeSet,
    /// Whether `replace` may wipe a node as soon as its removal is committed. See `may_wipe`.
    unsafe_replace: bool,
    followers_commit: bool,
    /// The nodes that have sent a message or started a sync since `timeouts` last cleared this.
    acted: NodeSet,
    /// Whether the reply to the running step's request was a success; `None` without a reply.
    is_accepted: Option<bool>,
    history: History,
    walk: Option<Walk>,
}

/// A large step that has begun.
#[derive(Clone, Debug)]
struct Running {
    number: Number,
    step: Large,
    /// The node that acts first, or 0 if the step names none.
    node: NodeId,
    /// The nodes that talk.
    among: NodeSet,
    /// The step's limit of rounds, and the rounds so far that count towards it.
    limit: Option<u32>,
    counted: u32,
    /// Whether the messages that remain at the limit stay in flight. Otherwise they are lost.
    holds: bool,
    /// The number of all rounds since the nodes began to talk.
    rounds: u32,
    phase: Phase,
}

/// The next part of a large step.
#[derive(Clone, Debug)]
enum Phase {
    /// The nodes talk until they are quiet.
    Talk,
    /// Alarms ring, and then the nodes talk.
    Timeouts(Timeouts),
    /// A client sends the request.
    Request(Request),
    /// The nodes talk about the request of this client. The flag says that the request only opens a session.
    Answer(ClientId, bool),
    /// The cluster runs freely. The values are the term and the last index of the leader when `calm` sent it a write.
    Calm(Option<(u64, u64)>),
}

/// The result of a part of a large step.
enum Progress {
    /// The step goes on after the actions that are ready.
    Acted,
    /// The step waits for events of a free run.
    Waits,
    Ended(Done),
}

impl LargeSteps {
    /// `mixed` is the plan's scenario with this seed's mix of faults, from `swarm::mix`.
    pub(super) fn new(plan: &Plan, mixed: &Scenario) -> Self {
        let has_own = mixed.has_large_steps();
        let is_used = has_own || plan.interventions.iter().any(|step| matches!(step.act, Act::Large(_)));
        let mut steps = mixed.step.iter().chain(&plan.interventions);
        let follows_nodes = is_used || steps.any(|step| matches!(step.act, Act::SplitVote(_)));
        let (count, voters) =
            (if follows_nodes { mixed.nodes } else { 0 }, NodeSet::first(mixed.voters.unwrap_or(mixed.nodes)));
        let starts_held = has_own && mixed.step.first().is_none_or(Step::follows_at_once);
        Self {
            is_used,
            follows_nodes,
            is_holding: starts_held,
            off: if has_own { NodeSet::first(count) - voters } else { NodeSet::EMPTY },
            chain: starts_held.then_some(None),
            running: None,
            queued: VecDeque::new(),
            outbox: Vec::new(),
            deferred: Vec::new(),
            busy_until: 0,
            latency: mixed.network.latency.high.0.max(1),
            noted: Nodes::new(count),
            members: vec![Members { voters, ..Members::default() }; count as usize],
            sole_voters: if voters.len() == 1 { voters } else { NodeSet::EMPTY },
            unsafe_replace: mixed.faults.unsafe_replace,
            followers_commit: false,
            acted: NodeSet::EMPTY,
            is_accepted: None,
            history: History::new(mixed),
            walk: mixed.faults.walk.then(|| Walk::new(plan, mixed)),
        }
    }

    /// Leaves out the kinds of steps that release 0.1.4 lacks.
    pub(super) fn walks_as_0_1_4(&mut self) {
        self.walk.iter_mut().for_each(Walk::interrupt_nothing);
    }

    /// Whether large steps schedule the successor of step `taken`, or the first step for `None`. Otherwise the scheduler does.
    pub(super) fn continues(&self, taken: Option<Number>) -> bool {
        self.chain == Some(taken)
    }

    /// Keeps a message for the next round.
    pub(super) fn hold(&mut self, message: MessageName, bytes: usize) {
        self.outbox.push((message, bytes));
        if let Endpoint::Node(node) = message.from {
            self.acted = self.acted | NodeSet::only(node);
        }
    }

    /// Keeps the item of a client until the hold ends. Returns `false` for other items.
    pub(super) fn defer(&mut self, due: Due) -> bool {
        let is_of_client = matches!(due.item, Item::Ask(..) | Item::Retry(..) | Item::Timeout(..));
        self.deferred.extend(is_of_client.then_some(due));
        is_of_client
    }

    fn node(&self, node: NodeId) -> &Node {
        self.noted.get(node).expect("a step names only nodes that exist")
    }

    pub(super) fn members(&self, node: NodeId) -> Members {
        self.members[node_index(node)]
    }

    /// Returns the nodes that meet a condition.
    fn those(&self, meets: impl Fn(&Node) -> bool) -> NodeSet {
        self.noted.iter().filter(|(_, node)| meets(node)).map(|(id, _)| id).collect()
    }

    fn started(&self) -> NodeSet {
        self.those(|_| true) - self.off
    }

    fn up(&self) -> NodeSet {
        self.those(|node| node.state.is_up())
    }

    /// Returns the nodes that believe that they lead.
    fn leaders(&self) -> NodeSet {
        self.those(|node| node.role == Some(Role::Leader))
    }

    /// Returns the leader of the highest term.
    fn newest_leader(&self) -> Option<NodeId> {
        self.leaders().iter().max_by_key(|node| self.node(*node).term)
    }
}

impl Scheduler {
    /// Follows the roles, logs and members of the nodes.
    #[inline(never)]
    pub(super) fn follow_large(&mut self, observed: &Observed<'_>) {
        let large = &mut self.large;
        large.noted.observe(observed);
        match *observed.event {
            Event::Cause(Cause::Boot { node, .. }) => large.off = large.off - NodeSet::only(node),
            Event::Effect(Effect::Sync { node, .. }) => large.acted = large.acted | NodeSet::only(node),
            Event::Effect(Effect::Received { client, body, .. }) if matches!(large.running, Some(Running { phase: Phase::Answer(asker, _), .. }) if asker == client) =>
            {
                large.is_accepted = Some(matches!(Reply::decode(body), Some(Reply::Ok(_))));
            }
            Event::Effect(Effect::Note { node, .. }) if observed.is_commit() => {
                large.followers_commit |= large.node(node).role != Some(Role::Leader);
            }
            _ => {}
        }
        let Some((node, members)) = Members::noted(observed) else { return };
        large.members[node_index(node)] = members;
        if members.voters.len() == 1 {
            large.sole_voters = large.sole_voters | members.voters;
        }
        let named = large.off & members.all();
        large.off = large.off - named;
        named.iter().for_each(|node| self.apply(Cause::Boot { node, survivors: Vec::new() }));
    }

    /// Called for each performed step. After a large step, or the last step before a walk, `go_on` picks the next step.
    pub(super) fn chain(&mut self, number: Number, act: &Act) {
        let starts_walk = self.large.walk.is_some() && self.script.is_last_of_scenario(number);
        if !self.healed
            && self.large.chain.is_none()
            && self.large.queued.is_empty()
            && (starts_walk || matches!(act, Act::Large(_)))
        {
            self.large.chain = Some(Some(number));
        }
    }

    /// Begins a large step as soon as the earlier ones have ended.
    pub(super) fn queue_large(&mut self, step: Large) {
        self.large.queued.push_back((self.performing, step));
    }

    /// Takes the next part of a large step, or the next step. Returns `false` if an item of the queue comes first.
    #[inline(never)]
    pub(super) fn drive(&mut self) -> bool {
        if self.large.is_holding {
            let until = self.nodes.iter().filter(|node| node.up).map(|node| node.answers).max().unwrap_or(0);
            let until = until.max(self.large.busy_until).max(self.now);
            if self.queue.first().is_some_and(|due| due.at <= until) {
                return false;
            }
            self.now = until;
        }
        let (number, progress) = if let Some(mut running) = self.large.running.take() {
            let progress = self.advance(&mut running);
            (self.large.running.insert(running).number, progress)
        } else if let Some((number, step)) = self.large.queued.pop_front() {
            (number, self.begin(number, step))
        } else {
            return self.go_on();
        };
        if let Progress::Ended(done) = progress {
            self.large.running = None;
            self.large.busy_until = self.now + GAP;
            self.finish_step(number, done);
            return true;
        }
        matches!(progress, Progress::Acted)
    }

    /// Records the result of a step.
    pub(super) fn finish_step(&mut self, number: Number, done: Done) {
        match (done, &mut self.large.walk) {
            (Ok(()), Some(walk)) if self.script.is_walked(number) => walk.count(&self.script.step(number).act),
            (Ok(()), _) => {}
            (Err(why), _) => self.script.ignore(number, &why),
        }
    }

    /// Performs the next step if it follows at once, and otherwise ends the hold.
    fn go_on(&mut self) -> bool {
        let Some(taken) = self.large.chain.take() else {
            let was_holding = self.large.is_holding;
            self.end_hold();
            return was_holding;
        };
        let next = match self.script.at_once_after(taken) {
            None if taken
                .is_none_or(|number| self.script.is_last_of_scenario(number) || self.script.is_walked(number)) =>
            {
                self.draw_step().map(|act| self.script.add_walked(Step::next(act)))
            }
            next => next,
        };
        match next {
            Some(number) => {
                self.large.chain = Some(Some(number));
                self.perform(number);
            }
            None => self.schedule_next_step(taken),
        }
        true
    }

    /// Holds the cluster. The messages that are under way still arrive.
    fn begin_hold(&mut self) {
        if !std::mem::replace(&mut self.large.is_holding, true) {
            let arrivals = self.queue.iter().filter(|due| due.item.message().is_some()).map(|due| due.at);
            self.large.busy_until = arrivals.max().unwrap_or(0);
        }
    }

    /// Lets the cluster run freely. Alarms that are overdue ring now.
    fn end_hold(&mut self) {
        if !std::mem::take(&mut self.large.is_holding) {
            return;
        }
        let now = self.now;
        for node in 1..=self.servers {
            let alarm = self.node(node).alarm.map(|(alarm, due)| (alarm, due.moved(due.at.max(now))));
            self.set_alarm(node, alarm);
        }
        std::mem::take(&mut self.large.deferred).into_iter().for_each(|due| self.queue.defer(now, due));
        for (message, bytes) in std::mem::take(&mut self.large.outbox) {
            self.transmit(now, message, bytes);
        }
        let started = self.large.started();
        self.workload.aim(self.large.newest_leader().unwrap_or(1), started.iter().last().unwrap_or(1));
    }

    /// Ends all large steps, because the fault window ends.
    pub(super) fn end_large_steps(&mut self) {
        if let Some(Running { number, phase, .. }) = self.large.running.take() {
            let is_calm = matches!(phase, Phase::Calm(_));
            let why = if is_calm { "the nodes had not agreed when" } else { "the step had not ended when" };
            self.script.remark(number, format!("{why} the fault window ended"));
        }
        for (number, _) in std::mem::take(&mut self.large.queued) {
            self.script.skip(number, "the fault window had ended");
        }
        if let Some(taken) = self.large.chain.take() {
            self.schedule_next_step(taken);
        }
        self.end_hold();
    }

    fn begin(&mut self, number: Number, mut step: Large) -> Progress {
        let node = step.target().map_or(0, |target| self.target(target));
        let talk = step.talk().copied().unwrap_or_default();
        let among = if let Large::Calm(among) = step { among } else { talk.among };
        let among = if among.is_empty() { NodeSet::first(self.servers) } else { among | NodeSet::only(node) };
        if step.talk().is_some() && node != 0 && !self.node(node).takes_turns() {
            return Progress::Ended(Err(format!("S{node} is not running")));
        }
        self.begin_hold();
        self.large.history.begin_step();
        let phase = match step {
            Large::Lead(..) | Large::Talk(Some(_), _) => Ok(Phase::Timeouts(Timeouts::default())),
            Large::Talk(None, _) if self.large.outbox.is_empty() => Err("no message is under way".into()),
            Large::Talk(None, _) => Ok(Phase::Talk),
            Large::Ask(_, request, _) => Ok(Phase::Request(request)),
            Large::Redeliver(message, _) => self.redeliver(message).map(|()| Phase::Talk),
            Large::Reboot(_, kept) => return Progress::Ended(self.reboot(node, kept, false)),
            Large::Replace(_) => return Progress::Ended(self.replace(node)),
            Large::Calm(_) => Ok(self.calm(among)),
        };
        let phase = match phase {
            Ok(phase) => phase,
            Err(why) => return Progress::Ended(Err(why)),
        };
        let absent = self.large.history.absent;
        let among = among - absent;
        if !matches!(phase, Phase::Calm(_) | Phase::Timeouts(_)) {
            self.split(among);
        }
        self.large.running = Some(Running {
            number,
            step,
            node,
            among,
            limit: talk.rounds,
            holds: talk.holds && absent.is_empty(),
            counted: 0,
            rounds: 0,
            phase,
        });
        Progress::Acted
    }

    fn advance(&mut self, running: &mut Running) -> Progress {
        if matches!(running.phase, Phase::Answer(..) | Phase::Talk) && self.next_round(running, None) {
            return Progress::Acted;
        }
        match running.phase {
            Phase::Timeouts(_) => self.time_out_further(running),
            Phase::Calm(_) => self.await_agreement(running),
            Phase::Request(request) => match self.workload.direct(request, running.node) {
                Ok((cause, sent)) => {
                    self.apply(cause);
                    if let Some((client, opens_session)) = sent {
                        self.large.is_accepted = None;
                        (running.phase, running.counted) = (Phase::Answer(client, opens_session), 0);
                    }
                    Progress::Acted
                }
                Err(why) => Progress::Ended(Err(why.into())),
            },
            Phase::Answer(client, true) if self.workload.can_write(client) => {
                running.phase = Phase::Request(Request::Write);
                Progress::Acted
            }
            Phase::Answer(..) if self.large.is_accepted == Some(false) => {
                Progress::Ended(Err(format!("S{} refused the request", running.node)))
            }
            Phase::Answer(..) if self.script.is_walked(running.number) && !self.has_taken_effect(running) => {
                Progress::Ended(Err(String::new()))
            }
            Phase::Answer(..) | Phase::Talk => Progress::Ended(Ok(())),
        }
    }

    /// Whether a node has acted on a request that it has not refused. A node without a feature can stay silent, and a walk must not
    /// count that as a test of the feature.
    fn has_taken_effect(&self, running: &Running) -> bool {
        let (node, members) = (self.large.node(running.node), self.large.members(running.node));
        self.large.is_accepted.is_some()
            || match running.step {
                Large::Ask(_, Request::Members(_), _) => members.index > node.commit,
                Large::Ask(_, request, _) => !matches!(request, Request::Snapshot | Request::Transfer(_)),
                _ => true,
            }
    }

    /// Returns the number of steps of each kind in the walk that had an effect.
    pub(crate) fn walk_counts(&self) -> &[(&'static str, u64)] {
        self.large.walk.as_ref().map_or(&[], |walk| &walk.counts)
    }

    /// Returns the index of the running step, while steps follow each other at once.
    pub(crate) fn step_in_chain(&self) -> Option<usize> {
        self.large.chain.map(|taken| taken.map_or(0, |number| self.script.own(number) as usize - 1))
    }
}
