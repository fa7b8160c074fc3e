//! A built-in client: it uses registers, a set, a log, a queue or a lock, and prints the history.
//!
//! It runs on a machine of the cluster and uses its TCP, like any program. When the faults have ended, it reads every key, and
//! then uses each kind of operation once more. It fails if the servers do not answer these operations.
//!
//! | file | contents |
//! |---|---|
//! | `workload`, `registers`, `collections` | the choice of operations, and the meaning of their replies |
//! | `elements`, `lock` | the elements in a reply, and the owners of a lock |
//! | `wording` | replies whose text contradicts their status |
//! | `protocol`, `http` | requests and replies as bytes |
//! | `errands`, `rpc` | administration, and the state of each server |
//! | `operator` | one request of the operator or of `[setup]`, instead of a workload |
//! | `etcd` | revisions, watches and transactions |
//! | `v0_1_2` | the workload of runs that release 0.1.2 saved |

mod collections;
mod elements;
mod errands;
mod etcd;
mod http;
mod lock;
mod operator;
mod protocol;
mod registers;
mod rpc;
#[cfg(test)]
mod tests;
mod v0_1_2;
mod wording;
mod workload;

use crate::chance::Chance;
use crate::clock::START;
use crate::corrections::Addition;
use crate::ending::Ending;
use crate::errno::{Answer, Errno, Stop};
use crate::net::Host;
use crate::net::tcp::{Address, SocketId};
use crate::process::{Ended, Execution, Process};
use protocol::{Action, Envelope, Operation, Reply};
pub use protocol::{Dialect, Protocol};
use raftbox_observe::client_line::{ClientLine, REPLIES};
use raftbox_observe::roster::Roster;
use raftbox_scenario::{Window, Workload};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use v0_1_2::PlainRegisters;
use wording::Successes;
use workload::Generator;
use {collections::Collections, errands::Errands, etcd::Etcd, registers::Registers};

/// The start of an encoded client. Run files contain it. A new behaviour needs an [`Addition`].
const MARK: &[u8] = b"raftbox client 1\n";
/// The size above which a reply is not read.
const REPLY_BYTES_MAX: usize = 1 << 20;
/// The values and the process numbers of a client begin at its number times this, so that no two clients share one.
const RANGE: u64 = 1_000_000;
/// The number of such ranges.
const SERVED_MAX: u64 = raftbox_scenario::CLIENTS_MAX as u64;

/// The time between two looks at the operator or at the fault window, in nanoseconds.
const LOOK: u64 = 100_000_000;

/// The settings of a client.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Config {
    /// The form of requests and replies.
    pub protocol: Protocol,
    /// The port of the servers.
    pub port: u16,
    /// The numbers of the servers that it uses. It uses all if there are none.
    pub servers: Vec<u32>,
    /// The number of operations at a time.
    pub workers: u32,
    /// The number of keys.
    pub keys: u32,
    /// The time that it waits for a reply, in nanoseconds.
    pub timeout: u64,
    /// The most bytes that follow the number in a value.
    #[serde(default)]
    pub padding: u64,
    /// The ways in which the servers differ from the protocol.
    #[serde(default)]
    pub dialect: Dialect,
    /// The kind of data.
    #[serde(default)]
    pub kind: Workload,
    /// The requests that administer the servers, each with the mean time between two of them.
    #[serde(default)]
    pub admin: Vec<(String, u64)>,
    /// The request for the state of a server.
    #[serde(default)]
    pub state: Option<String>,
    /// The rule that finds the index in that state.
    #[serde(default)]
    pub applied: Option<String>,
    /// The operator's request for the members.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub list: Option<String>,
    /// The request that forms the cluster, instead of a workload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub setup: Option<String>,
    /// Whether a read may return an old value.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stale_reads: bool,
}

impl Config {
    /// Returns bytes that take the place of a module.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        [MARK, json!(self).to_string().as_bytes()].concat()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice(bytes.strip_prefix(MARK)?)
            .ok()
            .filter(|config: &Self| config.keys > 0 && config.padding <= REPLY_BYTES_MAX as u64)
    }
}

/// The part of a run that a client knows. Times are in nanoseconds.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// The number of the client, from 1.
    pub client: u32,
    /// The number of clients.
    pub(crate) clients: u64,
    pub(crate) servers: Vec<Host>,
    /// The time at which the faults end.
    pub healed: u64,
    /// The time from then until the end of the run.
    pub settle: u64,
    /// The time of the random faults, in microseconds.
    pub(crate) window: Window,
    /// The requests of `admin` that the run has.
    pub(crate) admin: Option<Vec<String>>,
    pub(crate) roster: Roster,
    /// Whether the cluster has an operator, which could send these requests instead.
    pub(crate) has_operator: bool,
    /// The arguments of the operator, if this is its machine.
    pub(crate) command: Option<Vec<String>>,
}

impl Plan {
    /// The number after which the values of the client begin, and that of its first process.
    fn first_number(&self) -> u64 {
        u64::from(self.client.saturating_sub(1)) * RANGE
    }

    /// Returns the places of the servers that can be members, or all places if there are none.
    fn places(&self) -> Vec<usize> {
        let all = 0..self.servers.len();
        let is_used = |place: &usize| {
            let server = self.roster.server(self.servers[*place].node);
            server.may_be_member() && !server.is_off
        };
        Some(Vec::from_iter(all.clone().filter(is_used)))
            .filter(|used| !used.is_empty())
            .unwrap_or_else(|| all.collect())
    }

    /// Draws one of them.
    fn any_place(&self, chance: &mut Chance) -> usize {
        let places = self.places();
        places[usize::try_from(chance.below(places.len() as u64)).expect("there are few servers")]
    }

    /// Returns the one after a place. So a worker leaves a removed server at its first error.
    fn next_place(&self, place: usize) -> usize {
        let places = self.places();
        places.iter().copied().find(|next| *next > place).unwrap_or(places[0])
    }

    fn any_server(&self, chance: &mut Chance) -> Host {
        self.servers[self.any_place(chance)]
    }
}

/// A request that waits for its reply.
struct Request {
    operation: Operation,
    /// Its place among the final operations, if it is one of them.
    last: Option<u32>,
    /// The highest revision of etcd at its start.
    floor: u64,
    unsent: Vec<u8>,
    received: Vec<u8>,
}

enum Stage {
    Pausing,
    Connecting(SocketId),
    Asking(SocketId, Request),
}

/// A worker has one connection, and one operation at a time.
struct Worker {
    /// Its number in the history.
    process: u64,
    /// Its server, as a place in the plan.
    server: usize,
    /// Its connection during a pause.
    idle: Option<SocketId>,
    stage: Stage,
    /// The end of the pause, or the timeout.
    until: u64,
    /// The key that it must read at its server.
    audit: Option<u32>,
}

struct Client<'a> {
    config: Config,
    plan: Plan,
    process: &'a mut Process,
    workload: Box<dyn Generator>,
    errands: Errands,
    /// If reads may be stale: the keys that it has yet to read after the faults, each with the place of a server. The last is next.
    audits: Vec<(u32, usize)>,
    etcd: Option<Etcd>,
    /// The id of the last request.
    id: u64,
    successes: Successes,
    /// A reply that it has not understood, with the remedy.
    unclear: Option<String>,
    /// The reason of the last failure.
    error: String,
    /// That of each server, since the faults have ended.
    errors: BTreeMap<u32, String>,
}

/// Starts a client.
pub(crate) fn start(mut config: Config, mut plan: Plan, mut process: Process) -> Execution {
    Box::pin(async move {
        let mut seed = [0; 8];
        process.choices.fill(&mut seed);
        let seed = u64::from_le_bytes(seed);
        config.dialect.version = process.kernel.version;
        if let Some(words) = &plan.command {
            let result = operator::send(&mut process, config, &plan, words).await;
            return Ok(Ended::new(ending(result), process.kernel));
        }
        plan.servers.retain(|server| config.servers.is_empty() || config.servers.contains(&server.node));
        if let Some(request) = &config.setup {
            let result = operator::set_up(&mut process, &config, &plan, request).await;
            return Ok(Ended::new(ending(result), process.kernel));
        }
        config.admin.retain(|(request, _)| plan.admin.as_ref().is_none_or(|kept| kept.contains(request)));
        let is_plain = !process.kernel.version.has(Addition::HarderClient);
        let (audited, places) = (if config.stale_reads { config.keys } else { 0 }, plan.servers.len());
        let mut client = Client {
            audits: (0..audited).rev().flat_map(|key| (0..places).map(move |place| (key, place))).collect(),
            workload: match config.kind {
                _ if is_plain => Box::new(PlainRegisters::new(&config, seed, plan.first_number())),
                Workload::Register | Workload::None => Box::new(Registers::new(&config, seed, plan.first_number())),
                _ => Box::new(Collections::new(&config, &plan, seed)),
            },
            errands: Errands::new(&config, &plan, seed, process.kernel.clock.now),
            etcd: (matches!(config.protocol, Protocol::Etcd) && config.kind != Workload::None && !is_plain)
                .then(|| Etcd::new(&config, &plan, seed)),
            id: plan.first_number(),
            successes: Successes::default(),
            unclear: None,
            error: "no server answered".into(),
            errors: BTreeMap::new(),
            process: &mut process,
            config,
            plan,
        };
        let result = client.run().await;
        Ok(Ended::new(ending(result), process.kernel))
    })
}

fn ending(result: Answer) -> Ending {
    match result {
        Ok(()) => Ending::Exit(0),
        Err(Stop::Exit(code)) => Ending::Exit(code),
        Err(Stop::Ended(ending)) => ending,
        Err(Stop::Failed(errno)) => Ending::Trap(describe(errno).into()),
    }
}

fn report(process: &mut Process, line: &ClientLine) -> Answer {
    process.print(format!("{line}\n").as_bytes())
}

fn describe(errno: Errno) -> &'static str {
    match errno {
        Errno::Refused => "connection refused; does the server listen on this port, and on 0.0.0.0?",
        Errno::Again | Errno::TimedOut => "timeout",
        _ => "connection lost",
    }
}

impl Client<'_> {
    async fn run(&mut self) -> Answer {
        let count = if self.config.kind == Workload::None { 0 } else { self.config.workers as usize };
        let workers = (self.plan.first_number()..).zip(self.plan.places().into_iter().cycle()).take(count);
        let worker =
            |(process, server)| Worker { process, server, idle: None, stage: Stage::Pausing, until: 0, audit: None };
        let mut workers: Vec<Worker> = workers.map(worker).collect();
        // The reason must be printed before the run ends.
        let end = START + self.plan.healed + self.plan.settle / 100 * 99;
        // The time at which the operations have ended.
        let mut idle = None;
        loop {
            let mut has_burst = false;
            for worker in &mut workers {
                has_burst |= self.advance(worker)?;
            }
            if has_burst {
                let now = self.process.kernel.clock.now;
                workers
                    .iter_mut()
                    .filter(|worker| matches!(worker.stage, Stage::Pausing))
                    .for_each(|worker| worker.until = now);
            }
            let now = self.process.kernel.clock.now;
            if self.workload.is_done() || count == 0 && self.is_healed() {
                // An operation that is under way is left without a result.
                workers.clear();
                idle.get_or_insert(now);
            }
            let revision = self.etcd.as_ref().map_or(0, Etcd::revision);
            self.errands.advance(self.process, &self.config, &self.plan, idle.is_some(), revision)?;
            self.etcd
                .iter_mut()
                .try_for_each(|etcd| etcd.advance(self.process, &self.config, &self.plan, idle.is_some()))?;
            let is_wrong = idle.is_some() && count > 0 && self.workload.mistake(&self.error).is_some();
            let is_done = idle.is_some()
                && self.errands.is_done(&self.config, &self.plan, now)
                && self.etcd.iter().all(Etcd::is_done);
            if is_wrong || is_done || now >= end {
                return self.finish(idle.is_some_and(|since| now - since >= self.plan.settle / 2));
            }
            let healed = Some(START + self.plan.healed).filter(|healed| count == 0 && now < *healed);
            let look = self.plan.roster.is_busy.then_some(now + LOOK);
            let others = self.etcd.iter().map(Etcd::until).chain([self.errands.until()]).chain(healed).chain(look);
            let until = workers.iter().map(|worker| worker.until).chain(others).fold(end, u64::min);
            let seed = self.process.choices.seed();
            self.process.yield_to_cluster(until).await?;
            if let Some(roster) = self.process.kernel.machine.as_ref().and_then(|machine| machine.roster()) {
                self.errands.follow(&self.plan, roster);
                self.plan.roster = *roster;
            }
            if self.process.choices.seed() != seed {
                self.workload.reseed(self.process.choices.seed());
                self.errands.reseed(self.process.choices.seed());
                self.etcd.iter_mut().for_each(|etcd| etcd.reseed(self.process.choices.seed()));
            }
        }
    }

    /// Prints the numbers of operations, and the reason if the servers have not worked. `has_waited` says whether the last operation was
    /// long ago.
    fn finish(&mut self, has_waited: bool) -> Answer {
        let has_operations = self.config.kind != Workload::None;
        if let Some(counts) = self.workload.counts().filter(|_| has_operations) {
            self.process.print(format!("{counts}\n").as_bytes())?;
        }
        let mistake =
            self.successes.mistake().or_else(|| self.workload.mistake(&self.error).filter(|_| has_operations));
        let mut of_errands = self.errands.mistake(&self.config);
        if let Some(mistake) = mistake.or_else(|| of_errands.take_if(|_| !self.config.dialect.is_careful())) {
            return report(self.process, &ClientLine::Mistake(mistake));
        }
        // A reply that the client has not understood can be the reason why it is not done.
        let doubt = self.unclear.take().or_else(|| self.workload.doubt());
        let has_failed = has_operations && !self.workload.is_done() && doubt.is_none();
        if let Some(why) = doubt.or(of_errands) {
            report(self.process, &ClientLine::Undecided { property: REPLIES, why })?;
        }
        self.etcd.iter_mut().try_for_each(|etcd| etcd.finish(self.process, &self.config, has_waited, has_failed))?;
        if !has_failed {
            return Ok(());
        }
        let what = self.workload.awaited();
        // Followers only refuse, so the reason is often that of another server.
        let others = self.errors.iter().filter(|(_, text)| !self.error.ends_with(*text));
        let errors = others.fold(self.error.clone(), |all, (server, text)| format!("{all}; s{server}: {text}"));
        self.process
            .kernel
            .console
            .say(&format!("no {what} succeeds at the end, without any fault; last error: {errors}"));
        Err(Stop::Exit(1))
    }

    /// Whether the final operations can begin. They should follow the operator's last change.
    fn is_healed(&self) -> bool {
        let Plan { healed, settle, roster, .. } = &self.plan;
        self.process.kernel.clock.now >= START + healed + if roster.is_busy { settle / 4 } else { 0 }
    }

    /// Does all that a worker can do without waiting. Returns whether a burst begins.
    fn advance(&mut self, worker: &mut Worker) -> Answer<bool> {
        let now = self.process.kernel.clock.now;
        let (reply, text) = match self.poll(worker) {
            Ok((Reply::Unclear, text)) => {
                let fix = "add its text to `missing`, `mismatch`, `rejected` or `unknown`";
                self.unclear.get_or_insert_with(|| format!("cannot tell whether the reply {text} is a success; {fix}"));
                (Reply::Unknown, text)
            }
            Ok(reply) => reply,
            Err(Stop::Failed(Errno::Again)) if now < worker.until => return Ok(false),
            Err(Stop::Failed(errno)) => (Reply::Unknown, describe(errno).into()),
            Err(stop) => return Err(stop),
        };
        match std::mem::replace(&mut worker.stage, Stage::Pausing) {
            Stage::Pausing => {}
            Stage::Connecting(socket) => worker.idle = Some(socket),
            Stage::Asking(socket, Request { operation, last, floor, received, .. }) => {
                worker.idle = Some(socket);
                let server = self.plan.servers[worker.server].node;
                if let Some(etcd) = &mut self.etcd {
                    etcd.reply(server, operation, &|value| self.workload.text(value), floor, &received);
                } else if self.config.dialect.is_careful()
                    && let Some((_, body)) = self.config.protocol.decode(&received, true)
                {
                    self.successes.take(self.workload.entry(operation).0, operation.action, &reply, &body);
                }
                let outcome = self.workload.complete(operation, last, &reply, &text);
                self.print(worker, outcome.kind, operation, &outcome.value, outcome.has_error.then_some(&text))?;
                // The write can still happen, so the worker continues as another process.
                worker.process += if outcome.kind == "info" { u64::from(self.config.workers) } else { 0 };
            }
        }
        if !matches!(reply, Reply::Value(_) | Reply::Done) {
            let server = self.plan.servers[worker.server].node;
            self.error = format!("s{server}:{}: {text}", self.config.port);
            if self.is_healed() && self.process.kernel.version.has(Addition::HarderClient) {
                self.errors.insert(server, text);
            }
        }
        if let Reply::Rejected | Reply::Unknown = reply {
            self.workload.calm_down();
            worker.idle.take().into_iter().for_each(|socket| self.process.kernel.network().0.close(socket, now));
            worker.server = self.plan.next_place(worker.server);
        }
        let (pause, has_burst) = self.workload.pause(self.is_healed());
        worker.until = now + pause;
        if self.config.stale_reads && now >= START + self.plan.healed {
            self.audit(worker);
        }
        Ok(has_burst)
    }

    /// Lets stale servers catch up for half of `settle`, and then has a worker read the next key at the next server.
    fn audit(&mut self, worker: &mut Worker) {
        let (now, members) = (self.process.kernel.clock.now, self.plan.places());
        let next = std::iter::from_fn(|| self.audits.pop()).find(|(_, place)| members.contains(place));
        worker.until =
            if next.is_some() { now } else { worker.until }.max(START + self.plan.healed + self.plan.settle / 2);
        worker.audit = next.map(|(key, _)| key);
        if let Some((_, place)) = next {
            worker.idle.take().into_iter().for_each(|socket| self.process.kernel.network().0.close(socket, now));
            worker.server = place;
        }
    }

    /// Returns the next reply of a worker, or `Again` if it must wait.
    fn poll(&mut self, worker: &mut Worker) -> Answer<(Reply, String)> {
        let Host { node: number, ip } = self.plan.servers[worker.server];
        loop {
            let (network, clock) = self.process.kernel.network();
            let now = clock.now;
            match &mut worker.stage {
                Stage::Pausing if now < worker.until => return Err(Errno::Again.into()),
                Stage::Pausing => {
                    // An idle connection is readable if the server has closed it.
                    if let Some(closed) = worker.idle.take_if(|socket| network.is_ready(*socket, false)) {
                        network.close(closed, now);
                    }
                    let dial = || network.dial(Address::default(), Address { ip, port: self.config.port }, now);
                    worker.stage = Stage::Connecting(worker.idle.take().map_or_else(dial, Ok)?);
                    worker.until = now.saturating_add(self.config.timeout);
                }
                &mut Stage::Connecting(socket) => {
                    network.connected(socket)?;
                    let (operation, last) = match worker.audit {
                        Some(key) => (Operation { key, action: Action::Read }, None),
                        None => self.workload.next(self.is_healed() && self.audits.is_empty()),
                    };
                    self.print(worker, "invoke", operation, &self.workload.entry(operation).1, None)?;
                    let (Config { protocol, port, dialect, .. }, text) =
                        (&self.config, &|value| self.workload.text(value));
                    self.id += 1;
                    let (host, ids) = (&format!("s{number}:{port}"), Some([worker.process + 1, self.id]));
                    let unsent = protocol.request(operation, text, Envelope { host, ids, dialect });
                    let floor = self.etcd.as_ref().map_or(0, Etcd::revision);
                    worker.stage =
                        Stage::Asking(socket, Request { operation, last, floor, unsent, received: Vec::new() });
                }
                Stage::Asking(socket, request) if !request.unsent.is_empty() => {
                    let sent = network.send(*socket, &request.unsent, clock)?;
                    request.unsent.drain(..sent);
                }
                Stage::Asking(socket, request) => {
                    let bytes = network.receive(*socket, REPLY_BYTES_MAX, now)?;
                    request.received.extend(&bytes);
                    match self.config.protocol.reply(
                        request.operation,
                        &request.received,
                        bytes.is_empty(),
                        &self.config.dialect,
                    ) {
                        Some(reply) => return Ok(reply),
                        None if bytes.is_empty() => return Err(Errno::Reset.into()),
                        None if request.received.len() > REPLY_BYTES_MAX => {
                            if self.config.dialect.is_careful() {
                                self.unclear =
                                    Some("cannot read a reply of more than 1 MiB; set a shorter `for`".into());
                            }
                            return Ok((Reply::Unknown, "the reply has more than 1 MiB".into()));
                        }
                        None => {}
                    }
                }
            }
        }
    }

    fn print(
        &mut self,
        worker: &Worker,
        kind: &str,
        operation: Operation,
        value: &Value,
        error: Option<&String>,
    ) -> Answer {
        let (process, name, key) = (worker.process, self.workload.entry(operation).0, operation.key());
        let error = error.map_or_else(String::new, |error| format!(r#", "error": {}"#, json!(error)));
        let line = format!(
            r#"{{"process": {process}, "type": "{kind}", "f": "{name}", "key": "{key}", "value": {value}{error}}}"#
        );
        self.process.print((line + "\n").as_bytes())
    }
}
