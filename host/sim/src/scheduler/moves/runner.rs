//! Follows the instructions of one move, and remembers the faults that it must repair.
//!
//! A *move* is a list of instructions for a cluster of ordinary servers. Each is an action, or a wait for a state. The
//! [`Runner`] changes nothing by itself. Its owner calls [`Runner::advance`] again and again, and performs the
//! [`Command`]s that it returns:
//!
//! ```text
//! instruction                  results of `advance`              repair for later
//! pause the leader             Command: pause S1                 resume S1
//! wait for a new leader        WaitBegins, Waits, Waits, ...
//! the new leader gets a write  Command: an order for the client
//! (the end)                    Reached
//! ```
//!
//! The [`Cast`] says which servers the instructions mean. An *order* is a request that raftbox's built-in client sends.
//! A [`Variation`] can add a second fault or one more request to a move. *Patience* is the time limit of a wait.

use super::requests::Requests;
use super::waiting::{Context, Outlook, Wait};
use super::{Cast, Servers};
use raftbox_event::{Cause, Effect, Endpoint, Event, Lever, MessageName, Order};
use raftbox_observe::client_line::answer_in;
use raftbox_observe::members::NodeSet;
use raftbox_scenario::moves::{Action, Instruction, Request, SecondFault, State, TestRequest, Variation, Who};
use raftbox_scenario::step::{Act, Damage, Mail, Name, Survive, Syncs, Target};
use std::collections::VecDeque;

/// One thing that the owner of a [`Runner`] must do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Start or end a fault, as a step of a scenario does. It may have no effect, such as healing links that work.
    Act(Act),
    /// Give this order to the built-in client.
    Order(Order),
    /// Let the built-in clients only read, or go on as usual.
    HoldClients(bool),
}

/// The result of [`Runner::advance`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The owner must do this, and then call again.
    Command(Command),
    /// A new wait has begun. The owner must call again.
    WaitBegins,
    /// The state is not true yet.
    Waits,
    /// The move has reached its end.
    Reached,
    /// The move cannot reach its end.
    Missed,
}

/// A move under way.
#[derive(Clone, Debug)]
pub struct Runner {
    instructions: VecDeque<Instruction>,
    cast: Cast,
    variation: Variation,
    /// The commands of the current action.
    commands: VecDeque<Command>,
    wait: Option<Wait>,
    /// The commands that end the faults so far. Most do nothing if the move has ended that fault itself.
    repairs: Vec<Command>,
    /// The ids of the orders that have no answer yet.
    open_orders: Vec<u32>,
    /// The servers that have sent a client something in the last turn.
    answering: NodeSet,
}

fn names(nodes: NodeSet) -> Vec<Name> {
    nodes.iter().map(|node| Name(Endpoint::Node(node))).collect()
}

fn heal_all_links() -> Act {
    Act::Heal(Vec::new(), Vec::new())
}

fn fill_disk(node: Target) -> Act {
    Act::Disk(node, Damage::Fill(true))
}

fn free_disk(node: Target) -> Act {
    Act::Disk(node, Damage::Fill(false))
}

fn request_for(request: TestRequest) -> Request {
    match request {
        TestRequest::Put => Request::WriteAll,
        TestRequest::Delete => Request::DeleteAll,
        TestRequest::CompareAndSet => Request::SwapAll,
    }
}

impl Runner {
    /// Begins a move.
    pub fn new(instructions: impl IntoIterator<Item = Instruction>, cast: Cast, variation: Variation) -> Self {
        Self {
            instructions: instructions.into_iter().collect(),
            cast,
            variation,
            commands: VecDeque::new(),
            wait: None,
            repairs: Vec::new(),
            open_orders: Vec::new(),
            answering: NodeSet::EMPTY,
        }
    }

    /// Processes the next event.
    pub fn observe(&mut self, event: &Event<'_>) {
        match *event {
            // A cause is an input that begins a call into a server (a turn), except `Decide`: a fault within a turn.
            Event::Cause(Cause::Decide { .. }) => {}
            Event::Cause(_) => self.answering = NodeSet::EMPTY,
            Event::Effect(Effect::Sent { message, .. }) => {
                if let (Endpoint::Node(server), Endpoint::Client(_)) = (message.from, message.to) {
                    self.answering = NodeSet::only(server);
                }
            }
            Event::Effect(_) => {
                if let Some((id, _)) = answer_in(event) {
                    self.open_orders.retain(|open| *open != id);
                }
            }
        }

        if let Some(wait) = &mut self.wait {
            wait.observe(event);
        }
    }

    /// Takes the next step of the move.
    ///
    /// `is_patience_over` says whether the current wait has lasted too long. `is_held` says whether a message waits at
    /// the end of its link.
    pub fn advance(
        &mut self,
        servers: &Servers,
        requests: &mut Requests,
        is_patience_over: bool,
        is_held: &dyn Fn(MessageName) -> bool,
    ) -> Progress {
        if let Some(wait) = &self.wait {
            let open_orders = self.open_orders.len();
            let context = Context { answering: self.answering, open_orders, is_patience_over, is_held };
            match wait.check(servers, &mut self.cast, &context) {
                Outlook::True => self.wait = None,
                Outlook::NotYet if !is_patience_over => return Progress::Waits,
                Outlook::NotYet | Outlook::Never => return Progress::Missed,
            }
        }

        loop {
            if let Some(command) = self.commands.pop_front() {
                return Progress::Command(command);
            }
            match self.instructions.pop_front() {
                Some(Instruction::Do(action)) => self.prepare(action, servers, requests),
                Some(Instruction::Await(state)) => return self.begin_wait(state, servers),
                None => return Progress::Reached,
            }
        }
    }

    fn begin_wait(&mut self, state: State, servers: &Servers) -> Progress {
        self.wait = Some(Wait::begin(state, servers, self.open_orders.len()));
        Progress::WaitBegins
    }

    /// Returns the commands that end all faults of the move, the latest fault first.
    pub fn into_repairs(self) -> impl Iterator<Item = Command> {
        self.repairs.into_iter().rev()
    }

    /// Queues the commands of an action, and notes their repairs.
    fn prepare(&mut self, action: Action, servers: &Servers, requests: &mut Requests) {
        let cast = self.cast.clone();
        let targets = |who| cast.servers(who).iter().map(Target::Node);
        match action {
            Action::CutOff(who) => self.cut_off(cast.servers(who), servers),
            Action::Heal => self.act(heal_all_links()),
            Action::HoldReplies(who) => self.hold_replies(cast.servers(who)),
            Action::DeliverReplies(who) => self.deliver_replies(cast.servers(who)),

            Action::StallDisk(who) => {
                for node in targets(who) {
                    self.fault(Act::Stall(Syncs::Of(node)), Act::Complete(Syncs::Of(node)));
                }
            }
            Action::CompleteSyncs(who) => self.act_on_each(who, &|node| Act::Complete(Syncs::Of(node))),
            Action::FillDisk(who) => {
                for node in targets(who) {
                    // Repairs run in reverse order, so the disk is freed before the restart.
                    self.repairs.push(Command::Act(Act::Restart(node, None)));
                    self.fault(fill_disk(node), free_disk(node));
                }
            }
            Action::FreeDisk(who) => {
                for node in targets(who) {
                    self.act(free_disk(node));
                    self.act(Act::Restart(node, None));
                }
            }

            Action::Pause(who) => {
                for node in targets(who) {
                    self.fault(Act::Pause(node), Act::Resume(node));
                }
            }
            Action::Resume(who) => self.act_on_each(who, &Act::Resume),
            // A crash needs no repair. A move can end early only while it waits, and no move of the scenario `chaos`
            // waits between a crash and its restart.
            Action::Crash(who) => self.act_on_each(who, &|node| Act::Crash(node, None)),
            Action::Restart(who, survive) => self.act_on_each(who, &|node| Act::Restart(node, survive)),
            Action::LoseUnsynced(who) => {
                for node in targets(who) {
                    self.act(Act::Crash(node, None));
                    self.act(Act::Complete(Syncs::Of(node)));
                    self.act(Act::Restart(node, Some(Survive::None)));
                }
            }

            // A lever is an action of the Raft library inside a server.
            Action::Pull(who, lever @ Lever::Stall(work)) => {
                for node in targets(who) {
                    self.fault(Act::Pull(node, lever), Act::Pull(node, Lever::Resume(work)));
                }
            }
            Action::Pull(who, lever) => self.act_on_each(who, &|node| Act::Pull(node, lever)),
            Action::TransferTo(who) => self.transfer_to(cast.servers(who), servers),

            Action::HoldClients => {
                self.commands.push_back(Command::HoldClients(true));
                self.repairs.push(Command::HoldClients(false));
            }
            Action::Send(who, request) => self.send(cast.servers(who), request, requests),
            Action::Test(who) => {
                self.send(cast.servers(who), Request::ReadAll, requests);
                if let Some(request) = self.variation.request {
                    self.send(cast.servers(who), request_for(request), requests);
                }
            }
            Action::Disturb(who) => {
                for node in targets(who) {
                    self.disturb(node);
                }
            }
        }
    }

    fn send(&mut self, servers: NodeSet, request: Request, requests: &mut Requests) {
        for order in servers.iter().flat_map(|server| requests.orders(request, server)) {
            self.open_orders.push(order.id);
            self.commands.push_back(Command::Order(order));
        }
    }

    /// Queues the second fault, if the move has one.
    fn disturb(&mut self, node: Target) {
        let disk_error = match self.variation.second_fault {
            None => return,
            Some(SecondFault::Clock(jump)) => return self.act(Act::Clock(node, jump, 0)),
            Some(SecondFault::Write) => Act::Disk(node, Damage::FailWrite),
            Some(SecondFault::Sync) => Act::Fail(Syncs::Of(node)),
            Some(SecondFault::Call(call, nth)) => Act::FailCall(node, call, nth),
        };
        self.fault(disk_error, Act::Restart(node, None));
    }

    fn act(&mut self, act: Act) {
        self.commands.push_back(Command::Act(act));
    }

    fn act_on_each(&mut self, who: Who, act: &dyn Fn(Target) -> Act) {
        for node in self.cast.servers(who).iter() {
            self.act(act(Target::Node(node)));
        }
    }

    /// Queues an act, and notes the one that undoes it.
    fn fault(&mut self, act: Act, repair: Act) {
        self.act(act);
        self.repairs.push(Command::Act(repair));
    }

    fn cut_off(&mut self, side: NodeSet, servers: &Servers) {
        self.act(heal_all_links());
        let others = servers.all() - side;
        if !side.is_empty() && !others.is_empty() {
            self.fault(Act::Partition(vec![names(side), names(others)]), heal_all_links());
        }
    }

    /// Keeps the packets from these servers to the leader from arriving.
    fn hold_replies(&mut self, senders: NodeSet) {
        let senders = names(senders);
        let leader = names(NodeSet::only(self.cast.leader));
        self.fault(Act::Hold(Mail::Links(senders.clone(), leader.clone())), Act::Release(senders, leader));
    }

    /// Delivers the held packets. Their links are cut, and work only for this moment.
    fn deliver_replies(&mut self, senders: NodeSet) {
        let senders = names(senders);
        let leader = names(NodeSet::only(self.cast.leader));
        self.act(Act::Heal(senders.clone(), leader.clone()));
        self.act(Act::Release(senders.clone(), leader.clone()));
        self.act(Act::Cut(senders, leader));
    }

    fn transfer_to(&mut self, successors: NodeSet, servers: &Servers) {
        let Some(leader) = servers.leader() else { return };
        for successor in successors.iter().filter(|successor| *successor != leader) {
            self.act(Act::Pull(Target::Node(leader), Lever::Transfer(successor)));
        }
    }
}
