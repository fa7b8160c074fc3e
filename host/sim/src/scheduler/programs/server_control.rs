//! Performs the steps that control ordinary servers from inside, or through their client.
//!
//! A *step* is one instruction of a scenario or of a random fault, and its [`Act`] says what to do. The scheduler
//! passes three kinds to [`ServerControl`], which has a part for each:
//!
//! | kind | meaning | example |
//! |---|---|---|
//! | *lever* | an action of the Raft library inside a server | S2 takes a snapshot |
//! | *order* | a request that raftbox's built-in client sends | read a key at S3 |
//! | *move* | a sequence of faults that waits for states | cut S2 off until the leader has a snapshot |
//!
//! All three depend on the state of the [`Servers`]. Tracking it costs time for each event, so a run without such a
//! step has no `ServerControl`.

use super::levers::Levers;
use super::move_queue::{MoveQueue, QueuedMove};
use super::orders::{self, Orders};
use crate::scheduler::moves::{Command, Servers};
use crate::scheduler::nodes::Nodes;
use crate::scheduler::step_list::{StepId, StepList, StepResult, Targets};
use crate::scheduler::timeline::Timeline;
use raftbox_event::{Endpoint, Lever, MessageName, Operation};
use raftbox_observe::Observed;
use raftbox_scenario::Scenario;
use raftbox_scenario::step::{Act, Question, Target};

/// The client that sends the requests of moves.
const CLIENT_OF_MOVES: u32 = 1;

#[derive(Clone, Debug)]
pub(in crate::scheduler) struct ServerControl {
    servers: Servers,
    levers: Levers,
    orders: Orders,
    moves: MoveQueue,
    /// Whether the running move wants the clients to only read.
    move_holds_clients: bool,
    /// Whether the clients were last told to only read.
    are_clients_held: bool,
}

impl ServerControl {
    /// Whether an act is a lever, an order or a move.
    pub(in crate::scheduler) fn performs(act: &Act) -> bool {
        matches!(act, Act::Pull(..) | Act::Move { .. } | Act::Request(..)) && !act.is_for_operator()
    }

    /// Returns `None` if no step needs it.
    pub(super) fn new(scenario: &Scenario, step_list: &StepList) -> Option<Box<Self>> {
        if !step_list.steps().any(|step| Self::performs(&step.act)) {
            return None;
        }
        Some(Box::new(Self {
            servers: Servers::new(scenario),
            levers: Levers::default(),
            orders: Orders::new(scenario, step_list.steps()),
            moves: MoveQueue::new(scenario),
            move_holds_clients: false,
            are_clients_held: false,
        }))
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>, step_list: &mut StepList) {
        self.servers.observe(observed);
        self.levers.observe(observed.event);
        self.orders.observe(observed.event, step_list);
        self.moves.observe(observed.event);
    }

    /// Performs an act for which [`Self::performs`] is true.
    pub(in crate::scheduler) fn perform(
        &mut self,
        step: StepId,
        act: &Act,
        targets: Targets,
        nodes: &Nodes,
        timeline: &mut Timeline,
    ) -> StepResult {
        // Moves and orders return early. Two kinds of requests are levers.
        let (node, lever) = match *act {
            Act::Move { what, follower, patience, variation } => {
                let follower = targets.resolve(follower);
                self.moves.add(QueuedMove { step, what, follower, patience: patience.0, variation }, timeline);
                return Ok(());
            }
            Act::Pull(target, lever) => (targets.resolve(target), lever),
            Act::Request(client, ref ask, target) => {
                let server = targets.resolve(target.unwrap_or(Target::Leader));
                match ask.what {
                    Question::Compact => (server, Lever::Compact),
                    Question::Transfer(successor) => {
                        (self.servers.leader().ok_or("no server reports that it leads")?, Lever::Transfer(successor))
                    }
                    _ => {
                        orders::give(client, self.orders.order(step, client, ask, server)?, nodes, timeline)?;
                        self.orders.await_answer(step);
                        return Ok(());
                    }
                }
            }
            _ => unreachable!("other parts perform the other acts"),
        };
        self.levers.pull(node, lever, &self.servers, timeline)
    }

    /// Lets the moves go on. Returns their next act with its step, for the scheduler to perform.
    ///
    /// If they need no act, but have put events on the timeline, the scheduler applies those and calls again.
    pub(in crate::scheduler) fn advance_moves(
        &mut self,
        is_held: &dyn Fn(MessageName) -> bool,
        nodes: &Nodes,
        step_list: &mut StepList,
        timeline: &mut Timeline,
    ) -> Option<(StepId, Act)> {
        while let Some((step, command)) = self.moves.next_command(&self.servers, is_held, step_list, timeline) {
            match command {
                Command::Act(act) => return Some((step, act)),
                Command::HoldClients(holds) => self.move_holds_clients = holds,
                Command::Order(order) => {
                    // The order wakes the client, which must know by then that it is held.
                    self.inform_clients(timeline);
                    // Without a client, the move waits for the answer in vain, and reports that.
                    _ = orders::give(CLIENT_OF_MOVES, order, nodes, timeline);
                }
            }
        }
        self.inform_clients(timeline);
        None
    }

    /// Whether the built-in client must only read.
    pub(super) fn holds_clients(&self) -> bool {
        self.are_clients_held
    }

    /// Tells the built-in client when it must begin or stop to only read. A write could hide the damage of a move.
    fn inform_clients(&mut self, timeline: &mut Timeline) {
        let are_held = self.move_holds_clients || self.moves.has_pending_each_leads();
        if are_held != self.are_clients_held {
            self.are_clients_held = are_held;
            timeline.apply(Operation::HoldsClients(are_held).on(Endpoint::Client(CLIENT_OF_MOVES).program()));
        }
    }

    pub(super) fn end_fault_window(&mut self, step_list: &mut StepList, timeline: &mut Timeline) {
        self.moves.end_fault_window(&self.servers, step_list, timeline);
        self.levers.end_stalls(&self.servers, timeline);
    }

    pub(super) fn end_run(&mut self, step_list: &mut StepList) {
        self.orders.report_unanswered(step_list);
    }
}
