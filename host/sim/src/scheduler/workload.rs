//! The simulated clients of Raft nodes: when they send requests, which nodes they ask, and how they handle replies.
//!
//! A client is one process with one session and at most one outstanding operation (Ongaro's thesis, 6.3). If no reply
//! comes in time, it retries the operation at another node. The operation returns at the first success of any attempt.
//! It has failed only if every attempt was definitely refused. If the client gives up otherwise, or its session
//! expires, the outcome is unknown. It then continues as a new process with a new session.
//!
//! The scheduler drives a client with items of the queue, and shows it the events that follow. Each method returns a
//! *cause*, an input for the simulated world:
//!
//! ```text
//! item      method    cause            then
//! Ask       ask       a request        observe_request schedules a Timeout
//! Timeout   timeout   a timeout        observe_timeout schedules a Retry, or gives up
//! Retry     retry     a request        observe_reply schedules the next Ask, or a Retry after a redirect
//! ```
//!
//! A client follows a redirect at once. If a node names no leader, the client tries the next node in its own
//! round-robin order. During a leadership transfer two nodes name each other. So from the third redirect in a row on,
//! the client pauses.
//!
//! Keys come in families, so that the final values show which operations took effect. `a…` keys are only appended to,
//! `c…` keys are only incremented, and `r…` keys (registers) get all other operations. The last client is the
//! *auditor*: after the faults have ended, it reads every key through the log.
//!
//! This module speaks the client protocol of `raftbox_abi`, as any client would; it knows nothing of Raft. A *step* is
//! an instruction of the scenario, which can make a client send a certain request.
//!
//! | file | content |
//! |---|---|
//! | `client` | the state of one client |
//! | `operations` | draws random operations, and translates those of steps |
//! | `directed` | the requests of large steps |

mod client;
mod directed;
mod operations;

pub(super) use directed::Sender;
pub(crate) use operations::FAMILY_COUNT;

use super::queue::{Item, Queue};
use crate::compat::quirks::Quirks;
use client::{Client, Outstanding, StepRequest};
use operations::Recipient;
use raftbox_abi::client::{Attempt, Operation, Outcome, Reply, Request};
use raftbox_event::draw::{Concern, Draw, Range};
use raftbox_event::{Cause, ClientId, Micros, NodeId};
use raftbox_scenario::step::Ask;
use raftbox_scenario::{Clients, Scenario};

/// How long a client waits before it retries, if the node knew no leader.
const BACK_OFF: Range = Range { low: 20_000, high: 80_000 };
/// The number of redirects in a row from which a client assumes that it is sent in a circle.
const CIRCLE_REDIRECTS: u32 = 3;
/// How long a client waits in that case. Its remaining attempts then outlast an election timeout.
const CIRCLE_PAUSE: Micros = 55_000;
/// The bytes that are reserved for an encoded request.
const REQUEST_CAPACITY: usize = 128;

// Each random choice about an operation has its own generator. These are the last parts of their keys.
const CONTENT_KEY: u64 = 0;
const THINK_TIME_KEY: u64 = 1;
const FIRST_BACK_OFF_KEY: u64 = 2;
const RECIPIENT_KEY: u64 = u64::MAX;

/// All clients.
#[derive(Clone, Debug)]
pub struct Workload {
    seed: u64,
    /// The table `[clients]` of the scenario.
    spec: Clients,
    node_count: u32,
    /// The number of nodes, from S1 on, in the rotation. Clients look for the leader elsewhere only after a redirect.
    rotation_size: u32,
    /// The ordinary clients, and then the auditor.
    clients: Vec<Client>,
    is_stopped: bool,
    leader: Option<NodeId>,
    quirks: Quirks,
}

impl Workload {
    /// The clients of a scenario, and the auditor.
    #[must_use]
    pub fn new(seed: u64, spec: &Clients, nodes: NodeId) -> Self {
        Self {
            seed,
            spec: spec.clone(),
            node_count: nodes,
            rotation_size: nodes,
            clients: (1..=spec.count + 1).map(|id| Client::new(id, nodes, spec.keys)).collect(),
            is_stopped: false,
            leader: None,
            quirks: Quirks::NONE,
        }
    }

    pub(super) fn for_scenario(scenario: &Scenario, seed: u64, quirks: Quirks) -> Self {
        let rotation_size = match scenario.voters {
            Some(voters) if scenario.clients.simple => voters,
            _ => scenario.nodes,
        };
        Self { rotation_size, quirks, ..Self::new(seed, &scenario.clients, scenario.nodes) }
    }

    pub(super) fn reseed(&mut self, seed: u64) {
        self.seed = seed;
    }

    /// Schedules the first operation of each client except the auditor.
    pub fn start(&self, queue: &mut Queue) {
        for client in self.ordinary_clients() {
            // This choice belongs to no operation, so it uses a number that no operation has.
            let at = self.draw(client.id, u64::MAX, 0).within(self.spec.think.range());
            queue.push(at, Item::Ask(client.id, 0));
        }
    }

    /// Stops the random operations of all clients.
    pub fn stop(&mut self) {
        self.is_stopped = true;
    }

    /// The node that last answered a client with success.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// Whether every client but the auditor has its answers.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.ordinary_clients().iter().all(|client| client.outstanding.is_none() && client.step_requests.is_empty())
    }

    fn ordinary_clients(&self) -> &[Client] {
        &self.clients[..self.clients.len() - 1]
    }

    fn client(&self, id: ClientId) -> &Client {
        &self.clients[id as usize - 1]
    }

    fn client_mut(&mut self, id: ClientId) -> &mut Client {
        &mut self.clients[id as usize - 1]
    }

    fn draw(&self, id: ClientId, operation: u64, key: u64) -> Draw {
        Draw::new(self.seed, Concern::Operation, [u64::from(id), operation, key])
    }

    // The requests of steps.

    /// Queues a step's request behind the client's earlier ones. The client tries `to` first, or else chooses a node.
    pub fn want(&mut self, id: ClientId, step: u32, ask: Ask, to: Option<NodeId>) {
        let client = self.client_mut(id);
        // A client that must ask a certain node also opens its session there.
        if client.session.is_none() {
            client.next_node = to.unwrap_or(client.next_node);
        }
        client.step_requests.push_back(StepRequest { step, ask, to });
    }

    /// Starts a client's next operation immediately, unless one is outstanding.
    pub fn ask_now(&mut self, id: ClientId) -> Option<Cause> {
        self.ask(id, self.client(id).operation)
    }

    /// The step that requested a client's outstanding operation, if any.
    #[must_use]
    pub fn step_of(&self, id: ClientId) -> Option<u32> {
        self.clients.get(id as usize - 1)?.outstanding.as_ref()?.step
    }

    /// The steps whose requests were never sent.
    #[must_use]
    pub fn unasked(&self) -> Vec<u32> {
        self.clients.iter().flat_map(|client| &client.step_requests).map(|request| request.step).collect()
    }

    // The auditor.

    fn auditor(&self) -> ClientId {
        self.spec.count + 1
    }

    /// Makes the auditor read all keys, from the first one on.
    pub fn audit(&mut self, at: Micros, queue: &mut Queue) {
        let auditor = self.client_mut(self.auditor());
        auditor.audited_keys = 0;
        queue.push(at, Item::Ask(auditor.id, auditor.operation));
    }

    /// Whether the auditor has read every key.
    #[must_use]
    pub fn is_audited(&self) -> bool {
        self.audited() == self.spec.keys * FAMILY_COUNT
    }

    /// The number of keys that the auditor has read.
    #[must_use]
    pub fn audited(&self) -> u32 {
        self.client(self.auditor()).audited_keys
    }

    // Due items. The queue cannot cancel an item, so each method checks that its item still applies.

    /// Starts a client's operation with this number, unless it no longer applies.
    pub fn ask(&mut self, id: ClientId, operation: u64) -> Option<Cause> {
        let client = self.client(id);
        if client.operation != operation || client.outstanding.is_some() || !self.has_work(client) {
            return None;
        }

        let outstanding = self.next_operation(id);
        let client = self.client_mut(id);
        if outstanding.recipient == Recipient::Leader {
            client.next_node = outstanding.to;
        }
        client.outstanding = Some(outstanding);
        client.send_attempt()
    }

    fn has_work(&self, client: &Client) -> bool {
        if client.id == self.auditor() {
            return !self.is_audited();
        }
        let is_at_limit = self.spec.operations != 0 && client.own_operation() >= self.spec.operations;
        !client.step_requests.is_empty() || (!self.is_stopped && !is_at_limit)
    }

    /// Returns a client's next operation: one that opens its session, the request of a step, or else one of its own.
    fn next_operation(&mut self, id: ClientId) -> Outstanding {
        let client = self.client_mut(id);
        let mut body = Vec::with_capacity(REQUEST_CAPACITY);
        let Some(session) = client.session else {
            Request { session: 0, sequence: 0, operation: Operation::Register }.encode(&mut body);
            return Outstanding::new(body, client.next_node, Recipient::Leader, None);
        };

        client.sequence += 1;
        let sequence = client.sequence;
        let mut recipient = Recipient::Leader;
        let encode = |operation: Operation<'_>| {
            recipient = Recipient::of(&operation);
            Request { session, sequence, operation }.encode(&mut body);
        };

        if let Some(StepRequest { step, ask, to }) = client.step_requests.pop_front() {
            client.step_operations += 1;
            operations::with_requested(&ask, encode);
            let to = to.unwrap_or_else(|| self.choose_node(id, recipient));
            Outstanding::new(body, to, recipient, Some(step))
        } else {
            let number = client.own_operation();
            self.with_own_operation(id, number, encode);
            Outstanding::new(body, self.choose_node(id, recipient), recipient, None)
        }
    }

    /// Generates a client's own operation with this number, and passes it to `consume`.
    fn with_own_operation(&self, id: ClientId, number: u64, consume: impl FnOnce(Operation<'_>)) {
        let client = self.client(id);
        let mut draw = self.draw(id, number, CONTENT_KEY);
        if id == self.auditor() {
            operations::with_audit_read(&self.spec, client.audited_keys, consume);
        } else if self.spec.simple {
            operations::with_simple(&self.spec, &mut draw, consume);
        } else {
            operations::with_random(&self.spec, id, number, &client.known_values, &mut draw, consume);
        }
    }

    /// Returns the presumed leader, or a random node for an operation that needs no leader.
    fn choose_node(&self, id: ClientId, recipient: Recipient) -> NodeId {
        let client = self.client(id);
        if recipient == Recipient::Leader {
            return client.next_node;
        }
        let index = self.draw(id, client.operation, RECIPIENT_KEY).below(u64::from(self.node_count));
        NodeId::try_from(index).expect("there are few nodes") + 1
    }

    /// Retries an operation, unless it was answered meanwhile.
    pub fn retry(&mut self, id: ClientId, operation: u64, attempt: u64) -> Option<Cause> {
        let client = self.client_mut(id);
        let outstanding = client.outstanding.as_ref()?;
        if client.operation != operation || outstanding.attempt != attempt || outstanding.awaits_reply {
            return None;
        }
        client.send_attempt()
    }

    /// Handles a due timeout. If the current attempt has timed out, returns a cause that says whether it was the last.
    ///
    /// If the timeout belongs to an earlier attempt, schedules the current attempt's timeout instead. So the queue
    /// holds one timeout for each client, not one for each attempt.
    pub fn timeout(&mut self, at: Micros, id: ClientId, queue: &mut Queue) -> Option<Cause> {
        let attempts_max = u64::from(self.spec.attempts);
        let client = self.client_mut(id);
        client.has_queued_timeout = false;

        let operation = client.operation;
        let Some(Outstanding { awaits_reply: true, attempt, deadline, .. }) = client.outstanding else { return None };
        if deadline > at {
            client.has_queued_timeout = true;
            queue.push(deadline, Item::Timeout(id, operation, attempt));
            return None;
        }
        Some(Cause::ClientTimeout { client: id, operation, attempt, last: attempt + 1 >= attempts_max })
    }

    // Events.

    /// Schedules the timeout of a request.
    pub fn observe_request(&mut self, at: Micros, id: ClientId, operation: u64, attempt: u64, queue: &mut Queue) {
        let deadline = at + self.spec.timeout.0;
        let client = self.client_mut(id);
        if let Some(outstanding) = &mut client.outstanding {
            outstanding.deadline = deadline;
        }
        if !client.has_queued_timeout {
            client.has_queued_timeout = true;
            queue.push(deadline, Item::Timeout(id, operation, attempt));
        }
    }

    /// Handles an attempt that timed out: the client retries or gives up.
    pub fn observe_timeout(&mut self, at: Micros, id: ClientId, last: bool, queue: &mut Queue) {
        let rotation_size = self.rotation_size;
        let client = self.client_mut(id);
        let Some(outstanding) = &mut client.outstanding else { return };
        outstanding.redirects_in_a_row = 0;
        client.rotate(rotation_size);
        if last { self.give_up(at, id, queue) } else { self.schedule_retry(at, id, queue) }
    }

    /// Handles a reply. `packed` has the numbers of the operation and the attempt that it answers.
    pub fn observe_reply(&mut self, at: Micros, id: ClientId, packed: u64, body: &[u8], queue: &mut Queue) {
        let Attempt { operation, attempt } = Attempt::unpack(packed);
        let Some(client) = self.clients.get_mut(id as usize - 1) else { return };
        let Some(outstanding) = &mut client.outstanding else { return };
        if client.operation != operation {
            return;
        }

        // A success of any attempt ends the operation. A refusal of an older one only shows that it had no effect.
        let is_latest = attempt == outstanding.attempt;
        match Reply::decode(body) {
            Some(Reply::Ok(outcome)) => {
                if is_latest && outstanding.recipient == Recipient::Leader {
                    self.leader = Some(outstanding.to);
                }
                self.succeed(at, id, outcome, queue);
            }
            Some(Reply::Redirect(hint)) => {
                outstanding.record_refusal(attempt);
                if is_latest && outstanding.awaits_reply {
                    self.follow_redirect(at, id, hint, queue);
                }
            }
            Some(Reply::Refused(_)) => {
                outstanding.record_refusal(attempt);
                if is_latest {
                    self.give_up(at, id, queue);
                }
            }
            Some(Reply::SessionExpired) => self.give_up(at, id, queue),
            None => {}
        }
    }

    /// Retries at the node that a redirect names. Without a usable hint, retries at the next node after a back-off.
    fn follow_redirect(&mut self, at: Micros, id: ClientId, hint: NodeId, queue: &mut Queue) {
        let Self { node_count, rotation_size, quirks, .. } = *self;
        let client = self.client_mut(id);
        let operation = client.operation;
        let Some(outstanding) = &mut client.outstanding else { return };

        let is_usable = (1..=node_count).contains(&hint) && hint != outstanding.to;
        let pause = if is_usable {
            client.next_node = hint;
            outstanding.redirects_in_a_row += 1;
            let is_circle = outstanding.redirects_in_a_row >= CIRCLE_REDIRECTS;
            if is_circle && !quirks.follows_redirects_at_once { CIRCLE_PAUSE } else { 0 }
        } else {
            let attempt = outstanding.attempt;
            outstanding.redirects_in_a_row = 0;
            client.rotate(rotation_size);
            self.draw(id, operation, FIRST_BACK_OFF_KEY + attempt).within(BACK_OFF)
        };
        self.schedule_retry(at + pause, id, queue);
    }

    /// Schedules the next attempt, or gives up if none is left.
    fn schedule_retry(&mut self, at: Micros, id: ClientId, queue: &mut Queue) {
        let attempts_max = u64::from(self.spec.attempts);
        let client = self.client_mut(id);
        let Some(outstanding) = &mut client.outstanding else { return };

        outstanding.attempt += 1;
        outstanding.awaits_reply = false;
        if outstanding.recipient != Recipient::FixedNode {
            outstanding.to = client.next_node;
        }

        if outstanding.attempt < attempts_max {
            queue.push(at, Item::Retry(id, client.operation, outstanding.attempt));
        } else {
            self.give_up(at, id, queue);
        }
    }

    // The end of an operation.

    fn succeed(&mut self, at: Micros, id: ClientId, outcome: Outcome<'_>, queue: &mut Queue) {
        let is_auditor = id == self.auditor();
        let client = self.client_mut(id);
        let outstanding = client.outstanding.take().expect("an operation is outstanding");
        if outstanding.recipient == Recipient::Leader {
            client.next_node = outstanding.to;
        }

        if let Outcome::Session(session) = outcome {
            client.session = Some(session);
        } else if is_auditor {
            client.audited_keys += 1;
        } else if let Some(request) = Request::decode(&outstanding.body) {
            client.learn_value(request.operation, outcome);
        }
        self.schedule_next_operation(at, id, queue);
    }

    /// Ends an operation whose outcome is unknown, or which has failed.
    fn give_up(&mut self, at: Micros, id: ClientId, queue: &mut Queue) {
        let quirks = self.quirks;
        let client = self.client_mut(id);
        let has_failed = client.outstanding.take().is_some_and(|outstanding| outstanding.has_failed(quirks));
        if !has_failed {
            // The operation may still take effect, so the session cannot be used again.
            client.session = None;
            client.sequence = 0;
        }
        self.schedule_next_operation(at, id, queue);
    }

    fn schedule_next_operation(&mut self, at: Micros, id: ClientId, queue: &mut Queue) {
        self.client_mut(id).operation += 1;
        let client = self.client(id);
        let think_time = if id == self.auditor() || !client.step_requests.is_empty() {
            0
        } else {
            self.draw(id, client.own_operation(), THINK_TIME_KEY).within(self.spec.think.range())
        };
        queue.push(at + think_time, Item::Ask(id, client.operation));
    }
}

#[cfg(test)]
mod tests;
