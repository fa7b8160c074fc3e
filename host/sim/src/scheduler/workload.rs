//! The clients: their operations, the nodes that they ask, and how they handle replies.
//!
//! A client is one process with one session and at most one outstanding operation (thesis, 6.3). If no reply comes in time, it
//! retries at another node. The operation returns at the first success of any attempt. If the client gives up or its session expires,
//! the outcome is *unknown*. The client then continues as a new process with a new session. An operation has *failed* only if every
//! attempt was definitely refused.
//!
//! Keys come in families, so that the final values show which operations took effect. `a…` keys are only appended to, `c…` keys are
//! only incremented, and `r…` keys get all other operations. The last client is the *auditor*: after healing, it reads every key
//! through the log.
//!
//! This file speaks the client protocol of the boundary, as any client would; it knows nothing of Raft.
//!
//! A client follows a redirect at once. If a node names no leader, the client tries the next node in an order of its
//! own. Otherwise it could loop between two nodes: one names the other, which knows no leader. During a leadership transfer
//! two nodes name each other. So from the third redirect in a row on, the client pauses.

mod directed;
mod operations;

use super::queue::{Item, Queue};
use operations::{Of, encode, read, weighted};
use raftbox_abi::client::{Attempt, Operation, Outcome, Reply, Request};
use raftbox_abi::note::ReadMode;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::sorted::Set;
use raftbox_event::{Cause, ClientId, Micros, NodeId};
use raftbox_scenario::Clients;
use raftbox_scenario::step::{Ask, READ_MODES};
use std::collections::VecDeque;

/// An operation that awaits its answer.
#[derive(Clone, Debug, Default)]
struct Asked {
    body: Vec<u8>,
    /// The attempt that was sent last.
    attempt: u64,
    to: NodeId,
    /// The number of attempts sent, and the attempts that were definitely refused. A reply may arrive twice.
    sent: usize,
    refused: Set<u64>,
    /// The number of refusals received, including duplicates.
    refusals: u64,
    /// The number of redirects in a row that named a node.
    redirects: u32,
    /// Whether the last attempt still awaits its answer or its timeout.
    waiting: bool,
    /// The time at which the last attempt times out.
    deadline: Micros,
    of: Of,
    /// The step that requested the operation, if any.
    step: Option<u32>,
}

impl Asked {
    fn new(body: Vec<u8>, to: NodeId, of: Of, step: Option<u32>) -> Self {
        Self { body, to, of, step, ..Self::default() }
    }
}

#[derive(Clone, Debug, Default)]
struct Client {
    id: ClientId,
    /// The number of its next or outstanding operation.
    operation: u64,
    session: Option<u64>,
    sequence: u64,
    asked: Option<Asked>,
    /// Whether a timeout of this client is queued, even one for an attempt that has ended.
    timed: bool,
    /// The node that the client asks next.
    to: NodeId,
    /// The node that the client last chose without a redirect. The rotation continues from here, not from the node asked last.
    /// Otherwise the client could loop between two nodes: one redirects to the other, which knows no leader.
    round: NodeId,
    /// The last known value of each register, for a compare-and-set that may succeed.
    seen: Vec<Option<Vec<u8>>>,
    /// For the auditor: how many keys it has read.
    audited: u32,
    /// The operations that steps requested, in order. The client sends them in addition to its random ones.
    wanted: VecDeque<StepRequest>,
    /// The number of operations sent for steps. They do not count as random operations.
    extra: u64,
}

/// An operation that a step makes a client send.
#[derive(Clone, Debug)]
struct StepRequest {
    step: u32,
    ask: Ask,
    to: Option<NodeId>,
}

impl Client {
    /// The number of the current operation among the client's random ones. It is the key of the operation's draws.
    fn drawn(&self) -> u64 {
        self.operation - self.extra
    }

    /// Moves to the next node in the rotation, and skips the node that was just asked.
    fn try_next_node(&mut self, nodes: NodeId) {
        let just = self.asked.as_ref().map(|asked| asked.to);
        let next = |node: NodeId| node % nodes + 1;
        let round = next(self.round);
        self.round = if just == Some(round) { next(round) } else { round };
        self.to = self.round;
    }
}

/// All clients.
#[derive(Clone, Debug)]
pub struct Workload {
    pub(super) seed: u64,
    spec: Clients,
    nodes: u32,
    /// The number of nodes, from S1 on, that clients try in turn when they get no redirect.
    around: u32,
    clients: Vec<Client>,
    stopped: bool,
    leader: Option<NodeId>,
    as_0_1_0: bool,
    /// Whether clients follow every redirect at once, as in releases up to 0.1.2.
    pub(super) as_0_1_2: bool,
}

/// The families of keys, in the order in which the auditor reads them.
const FAMILIES: [char; 3] = ['a', 'c', 'r'];

/// How long a client waits before it retries, if the node knew no leader.
const BACK_OFF: raftbox_event::draw::Range = raftbox_event::draw::Range { low: 20_000, high: 80_000 };

/// How long a client waits if nodes redirect it in a circle. Its remaining attempts then outlast an election timeout.
const CIRCLE_PAUSE: Micros = 55_000;

impl Workload {
    /// The clients of a scenario, and the auditor.
    #[must_use]
    pub fn new(seed: u64, spec: &Clients, nodes: NodeId) -> Self {
        let client = |id: ClientId| Client {
            id,
            to: (id - 1) % nodes + 1,
            round: (id - 1) % nodes + 1,
            seen: vec![None; spec.keys as usize],
            ..Client::default()
        };
        let clients = (1..=spec.count + 1).map(client).collect();
        Self {
            seed,
            spec: spec.clone(),
            nodes,
            around: nodes,
            clients,
            stopped: false,
            leader: None,
            as_0_1_0: false,
            as_0_1_2: false,
        }
    }

    /// Makes clients try only the first `nodes` nodes in turn. They ask another node only if a node names it.
    #[must_use]
    pub(super) fn rotating_over(self, nodes: NodeId) -> Self {
        Self { around: nodes, ..self }
    }

    /// Counts refusals as release 0.1.0 did: it counted replies, and compared their number with that of the next attempt.
    pub fn counts_as_0_1_0(&mut self) {
        self.as_0_1_0 = true;
    }

    /// Schedules the first operation of each client except the auditor.
    pub fn start(&self, queue: &mut Queue) {
        for client in &self.clients[..self.clients.len() - 1] {
            let at = Draw::new(self.seed, Concern::Operation, [u64::from(client.id), u64::MAX, 0]);
            queue.push(at.clone().within(self.spec.think.range()), Item::Ask(client.id, 0));
        }
    }

    /// The node that last answered a client with success.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// Stops the random operations of all clients.
    pub fn stop(&mut self) {
        self.stopped = true;
    }

    /// Whether every client but the auditor has its answers.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        let idle = |client: &Client| client.asked.is_none() && client.wanted.is_empty();
        self.clients[..self.clients.len() - 1].iter().all(idle)
    }

    /// Queues a step's request behind the client's earlier ones. The client tries `to` first, or chooses a node if that is `None`.
    pub fn want(&mut self, id: ClientId, step: u32, ask: Ask, to: Option<NodeId>) {
        let client = self.client_mut(id);
        // A client that must ask a certain node also opens its session there.
        if client.session.is_none() {
            client.to = to.unwrap_or(client.to);
        }
        client.wanted.push_back(StepRequest { step, ask, to });
    }

    /// Starts a client's next operation immediately, unless one is outstanding.
    pub fn ask_now(&mut self, id: ClientId) -> Option<Cause> {
        self.ask(id, self.client(id).operation)
    }

    /// The step that requested a client's outstanding operation, if any.
    #[must_use]
    pub fn step_of(&self, id: ClientId) -> Option<u32> {
        self.clients.get(id as usize - 1)?.asked.as_ref()?.step
    }

    /// The steps whose requests were never sent.
    #[must_use]
    pub fn unasked(&self) -> Vec<u32> {
        self.clients.iter().flat_map(|client| client.wanted.iter().map(|wanted| wanted.step)).collect()
    }

    fn auditor(&self) -> ClientId {
        self.spec.count + 1
    }

    /// The auditor begins, or begins again.
    pub fn audit(&mut self, at: Micros, queue: &mut Queue) {
        self.client_mut(self.auditor()).audited = 0;
        queue.push(at, Item::Ask(self.auditor(), self.client(self.auditor()).operation));
    }

    /// Whether the auditor has read every key.
    #[must_use]
    pub fn is_audited(&self) -> bool {
        self.audited() == self.spec.keys * 3
    }

    /// The number of keys that the auditor has read.
    #[must_use]
    pub fn audited(&self) -> u32 {
        self.client(self.auditor()).audited
    }

    fn client(&self, id: ClientId) -> &Client {
        &self.clients[id as usize - 1]
    }

    fn client_mut(&mut self, id: ClientId) -> &mut Client {
        &mut self.clients[id as usize - 1]
    }

    /// Starts a client's operation with this number, unless it no longer applies.
    pub fn ask(&mut self, id: ClientId, operation: u64) -> Option<Cause> {
        let audits = id == self.auditor();
        let client = self.client(id);
        let most = self.spec.operations;
        let enough = !audits && client.wanted.is_empty() && (self.stopped || most != 0 && client.drawn() >= most);
        if client.operation != operation || client.asked.is_some() || enough || audits && self.is_audited() {
            return None;
        }
        let (mut body, mut wanted, mut of, mut by) = (Vec::with_capacity(128), None, Of::Leader, None);
        match client.session {
            None => Request { session: 0, sequence: 0, operation: Operation::Register }.encode(&mut body),
            Some(session) => {
                let sequence = client.sequence + 1;
                let put = |operation: Operation<'_>| {
                    of = Of::operation(&operation);
                    Request { session, sequence, operation }.encode(&mut body);
                };
                let client = self.client_mut(id);
                client.sequence = sequence;
                if let Some(StepRequest { ask, to, step }) = client.wanted.pop_front() {
                    client.extra += 1;
                    (wanted, by) = (to, Some(step));
                    encode(&ask, put);
                } else {
                    let drawn = client.drawn();
                    self.compose(id, drawn, put);
                }
            }
        }
        let client = self.client(id);
        // A request that any node may serve goes to a random node, unless a step names one.
        let to = wanted.unwrap_or_else(|| {
            if of == Of::Leader {
                return client.to;
            }
            let key = [u64::from(id), client.operation, u64::MAX];
            let draw = Draw::new(self.seed, Concern::Operation, key).below(u64::from(self.nodes));
            NodeId::try_from(draw).expect("there are few nodes") + 1
        });
        if of == Of::Leader {
            self.client_mut(id).to = to;
        }
        self.client_mut(id).asked = Some(Asked::new(body, to, of, by));
        self.send(id)
    }

    /// Generates a client's operation with this number, and passes it to `then`.
    fn compose(&self, id: ClientId, number: u64, then: impl FnOnce(Operation<'_>)) {
        let client = self.client(id);
        if id == self.auditor() {
            let (family, key) = (client.audited / self.spec.keys, client.audited % self.spec.keys);
            return then(Operation::Get(format!("{}{key}", FAMILIES[family as usize]).as_bytes()));
        }
        let mut draw = Draw::new(self.seed, Concern::Operation, [u64::from(id), number, 0]);
        if self.spec.simple {
            let key = [b"x", b"y", b"z"][weighted(&mut draw, &[1, 1, 1])];
            let digit = draw.below(10).to_string();
            // Here the mix of operations only decides between a read and a write.
            let is_read = weighted(&mut draw, &self.spec.mix) == 2;
            return then(if is_read { read(self.mode(&mut draw), key) } else { Operation::Put(key, digit.as_bytes()) });
        }
        let key = draw.below(u64::from(self.spec.keys));
        let kind = weighted(&mut draw, &self.spec.mix);
        let name = format!("{}{key}", FAMILIES[kind.min(2)]);
        let token = || format!("{id}.{number};").into_bytes();
        match kind {
            0 => then(Operation::Append(name.as_bytes(), &token())),
            1 => {
                let by = 1 + i64::try_from(draw.below(9)).expect("it is below nine");
                then(Operation::Increment(name.as_bytes(), by));
            }
            2 => then(read(self.mode(&mut draw), name.as_bytes())),
            4 => then(Operation::Delete(name.as_bytes())),
            kind => {
                let size = usize::try_from(self.spec.value.0).expect("a value is at most 64 KiB");
                let mut value = token();
                value.resize(size.max(value.len()), b'.');
                let seen = client.seen[usize::try_from(key).expect("there are few keys")].as_deref();
                then(match kind {
                    3 => Operation::Put(name.as_bytes(), &value),
                    _ => Operation::CompareAndSet(name.as_bytes(), seen, &value),
                });
            }
        }
    }

    /// Draws the mode of a read, by the weights.
    fn mode(&self, draw: &mut Draw) -> ReadMode {
        let weights = self.spec.reads;
        if weights[1..] == [0; 3] {
            return ReadMode::Log;
        }
        READ_MODES[weighted(draw, &weights)]
    }

    /// Sends the next attempt.
    fn send(&mut self, id: ClientId) -> Option<Cause> {
        let client = self.client_mut(id);
        let operation = client.operation;
        let asked = client.asked.as_mut()?;
        asked.waiting = true;
        asked.sent += 1;
        let (attempt, to, body) = (asked.attempt, asked.to, asked.body.clone());
        Some(Cause::Request { client: id, operation, attempt, to, body })
    }

    /// Retries an operation, unless it was answered meanwhile.
    pub fn retry(&mut self, id: ClientId, operation: u64, attempt: u64) -> Option<Cause> {
        let client = self.client(id);
        let due = client.operation == operation
            && client.asked.as_ref().is_some_and(|asked| asked.attempt == attempt && !asked.waiting);
        if due { self.send(id) } else { None }
    }

    /// Handles a due timeout. If the current attempt has timed out, returns a cause that says whether the attempt was the last. If
    /// the timeout belongs to an earlier attempt, schedules the current attempt's timeout instead. So the queue holds one timeout for
    /// each client, not one for each attempt.
    pub fn timeout(&mut self, at: Micros, id: ClientId, queue: &mut Queue) -> Option<Cause> {
        let attempts = u64::from(self.spec.attempts);
        let client = self.client_mut(id);
        client.timed = false;
        let operation = client.operation;
        let asked = client.asked.as_ref().filter(|asked| asked.waiting)?;
        if asked.deadline > at {
            client.timed = true;
            queue.push(asked.deadline, Item::Timeout(id, operation, asked.attempt));
            return None;
        }
        let attempt = asked.attempt;
        Some(Cause::ClientTimeout { client: id, operation, attempt, last: attempt + 1 >= attempts })
    }

    /// Schedules the timeout of a request.
    pub fn observe_request(&mut self, at: Micros, id: ClientId, operation: u64, attempt: u64, queue: &mut Queue) {
        let deadline = at + self.spec.timeout.0;
        let client = self.client_mut(id);
        if let Some(asked) = &mut client.asked {
            asked.deadline = deadline;
        }
        if !std::mem::replace(&mut client.timed, true) {
            queue.push(deadline, Item::Timeout(id, operation, attempt));
        }
    }

    /// Handles an attempt that timed out: the client retries or gives up.
    pub fn observe_timeout(&mut self, at: Micros, id: ClientId, last: bool, queue: &mut Queue) {
        let nodes = self.around;
        let client = self.client_mut(id);
        let Some(asked) = &mut client.asked else { return };
        asked.redirects = 0;
        client.try_next_node(nodes);
        if last { self.give_up(at, id, queue) } else { self.again(at, id, queue) }
    }

    /// Schedules a retry at the client's next node. A snapshot request stays with its original node.
    fn again(&mut self, at: Micros, id: ClientId, queue: &mut Queue) {
        let attempts = u64::from(self.spec.attempts);
        let client = self.client_mut(id);
        let operation = client.operation;
        let Some(asked) = &mut client.asked else { return };
        let to = if asked.of == Of::One { asked.to } else { client.to };
        (asked.attempt, asked.to, asked.waiting) = (asked.attempt + 1, to, false);
        let attempt = asked.attempt;
        if attempt < attempts {
            queue.push(at, Item::Retry(id, operation, attempt));
        } else {
            self.give_up(at, id, queue);
        }
    }

    /// Ends an operation whose outcome is not known, or which failed.
    fn give_up(&mut self, at: Micros, id: ClientId, queue: &mut Queue) {
        let as_0_1_0 = self.as_0_1_0;
        let client = self.client_mut(id);
        let failed = client.asked.as_ref().is_some_and(|asked| {
            if as_0_1_0 { asked.refusals > asked.attempt } else { asked.refused.len() == asked.sent }
        });
        if !failed {
            // The operation may still take effect, so the session cannot be used again.
            (client.session, client.sequence) = (None, 0);
        }
        self.next(at, id, queue);
    }

    fn next(&mut self, at: Micros, id: ClientId, queue: &mut Queue) {
        let think = if id == self.auditor() { raftbox_event::draw::Range::exactly(0) } else { self.spec.think.range() };
        let seed = self.seed;
        let client = self.client_mut(id);
        client.asked = None;
        client.operation += 1;
        let pause = Draw::new(seed, Concern::Operation, [u64::from(id), client.drawn(), 1]).within(think);
        let pause = if client.wanted.is_empty() { pause } else { 0 };
        queue.push(at + pause, Item::Ask(id, client.operation));
    }

    /// Handles a reply. `packed` has the numbers of the operation and the attempt that it answers.
    pub fn observe_reply(&mut self, at: Micros, id: ClientId, packed: u64, body: &[u8], queue: &mut Queue) {
        let Attempt { operation, attempt } = Attempt::unpack(packed);
        let Some(client) = self.clients.get_mut(id as usize - 1) else { return };
        let Some(asked) = client.asked.as_mut().filter(|_| client.operation == operation) else { return };
        let from = asked.to;
        match Reply::decode(body) {
            Some(Reply::Ok(outcome)) => {
                if attempt == asked.attempt && asked.of == Of::Leader {
                    self.leader = Some(from);
                }
                self.succeed(at, id, outcome, queue);
            }
            // Only a reply to the latest attempt redirects the client. An older reply only shows that its attempt had no effect.
            Some(Reply::Redirect(hint)) => {
                asked.refused.insert(attempt);
                asked.refusals += 1;
                if attempt == asked.attempt && asked.waiting {
                    self.redirect(at, id, hint, queue);
                }
            }
            Some(Reply::Refused(_)) => {
                asked.refused.insert(attempt);
                asked.refusals += 1;
                if attempt == asked.attempt {
                    self.give_up(at, id, queue);
                }
            }
            Some(Reply::SessionExpired) => self.give_up(at, id, queue),
            None => {}
        }
    }

    fn succeed(&mut self, at: Micros, id: ClientId, outcome: Outcome<'_>, queue: &mut Queue) {
        let auditor = self.auditor();
        let client = self.client_mut(id);
        let asked = client.asked.as_ref().expect("an operation is outstanding");
        if asked.of == Of::Leader {
            client.to = asked.to;
        }
        if let Outcome::Session(session) = outcome {
            client.session = Some(session);
        } else if id == auditor {
            client.audited += 1;
        } else if let Some(request) = Request::decode(&asked.body) {
            let register = |key: &[u8]| str::from_utf8(key).ok()?.strip_prefix('r')?.parse::<usize>().ok();
            let saw = match (request.operation, outcome) {
                (Operation::Get(key) | Operation::Read(_, key), Outcome::Value(value)) => Some((key, value)),
                (Operation::Put(key, value), Outcome::Done)
                | (Operation::CompareAndSet(key, _, value), Outcome::Swapped(true)) => Some((key, Some(value))),
                (Operation::Delete(key), Outcome::Done) => Some((key, None)),
                _ => None,
            };
            if let Some((index, value)) = saw.and_then(|(key, value)| Some((register(key)?, value)))
                && let Some(seen) = client.seen.get_mut(index)
            {
                *seen = value.map(<[u8]>::to_vec);
            }
        }
        self.next(at, id, queue);
    }

    /// Retries at the named node at once. Without a usable hint, retries at the next node after a back-off.
    fn redirect(&mut self, at: Micros, id: ClientId, hint: NodeId, queue: &mut Queue) {
        let Self { nodes, around, seed, as_0_1_2, .. } = *self;
        let client = self.client_mut(id);
        let Some(asked) = &mut client.asked else { return };
        let (known, attempt) = ((1..=nodes).contains(&hint) && hint != asked.to, asked.attempt);
        asked.redirects = if known { asked.redirects + 1 } else { 0 };
        let circle = if asked.redirects >= 3 && !as_0_1_2 { CIRCLE_PAUSE } else { 0 };
        if known {
            client.to = hint;
        } else {
            client.try_next_node(around);
        }
        let key = [u64::from(id), client.operation, 2 + attempt];
        let pause = if known { circle } else { Draw::new(seed, Concern::Operation, key).within(BACK_OFF) };
        self.again(at + pause, id, queue);
    }
}

#[cfg(test)]
mod tests;
