//! A built-in client: it uses registers, a set, a log, a queue or a lock, and prints the history.
//!
//! It runs on a machine of the cluster and uses its TCP, like any program. When the faults have ended, it reads every key, and
//! then uses each kind of operation once more. It fails if the servers do not answer these operations.
//!
//! | file | contents |
//! |---|---|
//! | `workload`, `registers`, `collections` | the choice of operations, and the meaning of their replies |
//! | `worker`, `readers` | the connections that send them, and those that read at one server each |
//! | `elements`, `lock` | the elements in a reply, and the owners of a lock |
//! | `operation` | operations and the meanings of replies, in any protocol |
//! | `dialect` | the user's additions to a protocol |
//! | `reply_heuristics` | replies whose text contradicts their status |
//! | `protocol`, `http` | requests and replies as bytes |
//! | `background`, `rpc` | administration, and the state of each server |
//! | `operator` | one request of the operator or of `[setup]`, instead of a workload |
//! | `etcd` | revisions, watches and transactions |
//! | `compat` | all that only the saved runs of earlier releases need |

mod background;
mod collections;
mod compat;
mod dialect;
mod elements;
mod etcd;
mod http;
mod lock;
mod operation;
mod operator;
mod protocol;
mod readers;
mod registers;
mod reply_heuristics;
mod rpc;
#[cfg(test)]
mod tests;
mod worker;
mod workload;

pub use compat::Quirks;
use compat::v0_1_2::PlainRegisters;
pub use dialect::Dialect;
pub use protocol::Protocol;
use raftbox_event::{is_client, is_server};
use raftbox_observe::client_line::{ClientLine, REPLIES};
use raftbox_observe::roster::Roster;
use raftbox_programs::native::{
    Errno, Host, Nanos, NativeBoot, NativeExecution, NativeProcess, NativeProgram, RandomStream, START, SyscallError,
    SyscallResult,
};
use raftbox_programs::{Ending, Program};
use raftbox_scenario::{Window, Workload};
use readers::{Contact, Readers};
use reply_heuristics::SuccessForms;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;
use worker::{Task, Worker};
use workload::Generator;
use {background::BackgroundRequests, collections::Collections, etcd::Etcd, registers::Registers};

/// The start of an encoded client. Run files contain it. A new behaviour needs a field in [`Quirks`].
const MARK: &[u8] = b"raftbox client 1\n";
/// The size above which a reply is not read.
const REPLY_BYTES_MAX: usize = 1 << 20;
/// The values and the process numbers of a client begin at its number times this, so that no two clients share one.
const NUMBERS_PER_CLIENT: u64 = 1_000_000;
/// The most clients, and so the number of such ranges.
const CLIENTS_MAX: u64 = raftbox_scenario::CLIENTS_MAX as u64;

/// The interval at which the client polls, for example for the end of the operator's change.
const POLL_INTERVAL: Nanos = Nanos::from_millis(100);

/// The most attempts to delete a key with the default request.
const DELETE_TRIALS: u32 = 3;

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

    /// Whether the client tries the default delete request. Custom requests can rename a key, and the default delete would miss it.
    fn tries_to_delete(&self) -> bool {
        let has_default = match &self.protocol {
            Protocol::Redis(read, write, _) => [read, write] == Protocol::REDIS,
            protocol => matches!(protocol, Protocol::Etcd),
        };
        let Dialect { delete, quirks, .. } = &self.dialect;
        has_default && delete.is_none() && self.kind == Workload::Register && !quirks.no_default_deletes
    }

    /// Whether each of these servers gets a reader. A client with one worker never has two operations at a time.
    fn has_readers(&self, servers: usize) -> bool {
        let has_reads = matches!(self.kind, Workload::Register | Workload::Set | Workload::Log);
        has_reads && servers > 1 && self.workers > 1 && !self.dialect.quirks.no_readers
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice(bytes.strip_prefix(MARK)?)
            .ok()
            .filter(|config: &Self| config.keys > 0 && config.padding <= REPLY_BYTES_MAX as u64)
    }
}

/// The part of a run that a client knows.
#[derive(Clone, Debug, Default)]
struct Plan {
    /// The number of the client, from 1.
    client: u32,
    /// The number of clients.
    clients: u64,
    servers: Vec<Host>,
    /// The time at which the faults end.
    heals_after: Nanos,
    /// The time from then until the end of the run.
    settle: Nanos,
    /// The time of the random faults, in microseconds.
    window: Window,
    /// The requests of `admin` that the run has.
    admin: Option<Vec<String>>,
    roster: Roster,
    /// Whether the cluster has an operator, which could send these requests instead.
    has_operator: bool,
    /// The arguments of the operator, if this is its machine.
    command: Option<Vec<String>>,
}

impl Plan {
    fn new(boot: NativeBoot) -> Self {
        let scenario = boot.scenario;
        let clients = boot.nodes.iter().filter(|node| is_client(**node) && Some(**node) != scenario.operator);
        Self {
            client: boot.number,
            clients: clients.count() as u64,
            servers: boot.hosts.into_iter().filter(|host| is_server(host.node)).collect(),
            heals_after: Nanos::saturating_from_micros(scenario.healed),
            settle: Nanos::saturating_from_micros(scenario.settle),
            window: scenario.window,
            admin: Some(scenario.admin),
            has_operator: scenario.operator.is_some(),
            roster: boot.roster,
            command: boot.command,
        }
    }

    /// The number after which the values of the client begin, and that of its first process.
    fn first_number(&self) -> u64 {
        u64::from(self.client.saturating_sub(1)) * NUMBERS_PER_CLIENT
    }

    /// Returns the *places* (indexes into `servers`) of the servers that can be members, or all places if there are none.
    fn active_server_indexes(&self) -> Vec<usize> {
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
    fn random_server_index(&self, rng: &mut RandomStream) -> usize {
        let places = self.active_server_indexes();
        places[usize::try_from(rng.below(places.len() as u64)).expect("there are few servers")]
    }

    /// Returns the next such place, and wraps around. So a worker leaves a removed server at its first error.
    fn next_server_index(&self, place: usize) -> usize {
        let places = self.active_server_indexes();
        places.iter().copied().find(|next| *next > place).unwrap_or(places[0])
    }

    fn random_server(&self, rng: &mut RandomStream) -> Host {
        self.servers[self.random_server_index(rng)]
    }
}

struct Client<'a> {
    config: Config,
    plan: Plan,
    process: &'a mut NativeProcess,
    workload: Box<dyn Generator>,
    readers: Readers,
    /// The number of workers and readers.
    worker_count: u64,
    /// The attempts to delete that remain.
    delete_attempts_left: u32,
    background: BackgroundRequests,
    /// If reads may be stale: the keys that it has yet to read after the faults, each with the place of a server. The last is next.
    audit_reads: Vec<(u32, usize)>,
    etcd: Option<Etcd>,
    /// The id of the last request.
    last_request_id: u64,
    success_forms: SuccessForms,
    /// A reply that it has not understood, with the remedy.
    unclear_reply: Option<String>,
    /// The reason of the last failure.
    last_error: String,
    /// The reason of the last failure at each server, since the faults have ended.
    errors_by_server: BTreeMap<u32, String>,
}

/// Returns the client as a program, if the bytes are an [encoded configuration](Config::encode) and not a module.
#[must_use]
pub fn load(bytes: &[u8]) -> Option<Program> {
    let config = Config::decode(bytes)?;
    Some(Program::native(Arc::new(config)))
}

impl NativeProgram for Config {
    fn run<'a>(&'a self, process: &'a mut NativeProcess, boot: NativeBoot) -> NativeExecution<'a> {
        let mut config = self.clone();
        config.dialect.quirks = Quirks::new(boot.version);
        let plan = Plan::new(boot);
        Box::pin(async move { ending(run_client(config, plan, process).await) })
    }
}

/// Runs a client to its end: the operator's request, the request of `[setup]`, or a workload.
async fn run_client(mut config: Config, mut plan: Plan, process: &mut NativeProcess) -> SyscallResult {
    let mut seed = [0; 8];
    process.fill_random(&mut seed);
    let seed = u64::from_le_bytes(seed);
    if let Some(words) = &plan.command {
        return operator::send(process, config, &plan, words).await;
    }
    plan.servers.retain(|server| config.servers.is_empty() || config.servers.contains(&server.node));
    if let Some(request) = &config.setup {
        return operator::set_up(process, &config, &plan, request).await;
    }
    config.admin.retain(|(request, _)| plan.admin.as_ref().is_none_or(|kept| kept.contains(request)));
    let is_plain = config.dialect.quirks.plain_workload;
    let (audited, places) = (if config.stale_reads { config.keys } else { 0 }, plan.servers.len());
    let mut client = Client {
        audit_reads: (0..audited).rev().flat_map(|key| (0..places).map(move |place| (key, place))).collect(),
        workload: match config.kind {
            _ if is_plain => Box::new(PlainRegisters::new(&config, seed, plan.first_number())),
            Workload::Register | Workload::None => {
                Box::new(Registers::new(&config, seed, plan.first_number()).with_rushes(config.has_readers(places)))
            }
            _ => Box::new(Collections::new(&config, &plan, seed)),
        },
        readers: Readers::new(seed, if config.kind == Workload::Register { config.keys } else { 1 }),
        worker_count: 0,
        delete_attempts_left: if config.tries_to_delete() { DELETE_TRIALS } else { 0 },
        background: BackgroundRequests::new(&config, &plan, seed, process.now()),
        etcd: (matches!(config.protocol, Protocol::Etcd) && config.kind != Workload::None && !is_plain)
            .then(|| Etcd::new(&config, &plan, seed)),
        last_request_id: plan.first_number(),
        success_forms: SuccessForms::default(),
        unclear_reply: None,
        last_error: "no server answered".into(),
        errors_by_server: BTreeMap::new(),
        process,
        config,
        plan,
    };
    client.run().await
}

fn ending(result: SyscallResult) -> Ending {
    match result {
        Ok(()) => Ending::Exit(0),
        Err(SyscallError::Exit(code)) => Ending::Exit(code),
        Err(SyscallError::Ended(ending)) => ending,
        Err(SyscallError::Failed(errno)) => Ending::Trap(describe_errno(errno).into()),
    }
}

fn report(process: &mut NativeProcess, line: &ClientLine) -> SyscallResult {
    process.print(format!("{line}\n").as_bytes())
}

fn describe_errno(errno: Errno) -> &'static str {
    match errno {
        Errno::Refused => "connection refused; does the server listen on this port, and on 0.0.0.0?",
        Errno::Again | Errno::TimedOut => "timeout",
        _ => "connection lost",
    }
}

impl Client<'_> {
    async fn run(&mut self) -> SyscallResult {
        let count = if self.config.kind == Workload::None { 0 } else { self.config.workers as usize };
        let workers =
            self.plan.active_server_indexes().into_iter().cycle().take(count).map(|place| (place, Task::Workload));
        let servers = self.plan.servers.len();
        let readers = (0..servers).filter(|_| self.config.has_readers(servers));
        let all = workers.chain(readers.map(|place| (place, Task::Reader(Contact::Value))));
        let mut workers =
            Vec::from_iter((self.plan.first_number()..).zip(all).map(|(process, job)| Worker::new(process, job)));
        self.worker_count = workers.len() as u64;
        // Stop at 99% of `settle`, so that the client can print the reason for a failure before the run ends.
        let end = START + self.plan.heals_after + self.plan.settle / 100 * 99;
        // The time at which the operations have ended.
        let mut idle = None;
        loop {
            let mut has_burst = false;
            for worker in &mut workers {
                has_burst |= self.advance_worker(worker)?;
            }
            let now = self.process.now();
            if has_burst {
                workers.iter_mut().for_each(|worker| worker.end_pause(now));
            }
            if self.workload.is_done() || count == 0 && self.is_healed() {
                // An operation that is under way is left without a result.
                workers.clear();
                idle.get_or_insert(now);
            }
            let revision = self.etcd.as_ref().map_or(0, Etcd::revision);
            self.background.advance(self.process, &self.config, &self.plan, idle.is_some(), revision)?;
            self.etcd
                .iter_mut()
                .try_for_each(|etcd| etcd.advance(self.process, &self.config, &self.plan, idle.is_some()))?;
            let is_wrong = idle.is_some() && count > 0 && self.workload.config_error(&self.last_error).is_some();
            let is_done = idle.is_some()
                && self.background.is_done(&self.config, &self.plan, now)
                && self.etcd.iter().all(Etcd::is_done);
            if is_wrong || is_done || now >= end {
                return self.finish(idle.is_some_and(|since| now - since >= self.plan.settle / 2));
            }
            let healed = Some(START + self.plan.heals_after).filter(|healed| count == 0 && now < *healed);
            let look = self.plan.roster.is_busy.then_some(now + POLL_INTERVAL);
            let others = self
                .etcd
                .iter()
                .map(Etcd::next_wakeup)
                .chain([self.background.next_wakeup()])
                .chain(healed)
                .chain(look);
            let until = workers.iter().map(|worker| worker.next_wakeup(now)).chain(others).fold(end, Nanos::min);
            let seed = self.process.seed();
            self.process.yield_to_cluster(until).await?;
            if let Some(roster) = self.process.roster() {
                self.background.forget_replaced_servers(&self.plan, roster);
                self.plan.roster = *roster;
            }
            if self.process.seed() != seed {
                self.workload.reseed(self.process.seed());
                self.readers.reseed(self.process.seed());
                self.background.reseed(self.process.seed());
                self.etcd.iter_mut().for_each(|etcd| etcd.reseed(self.process.seed()));
            }
        }
    }

    /// Prints the numbers of operations, and the reason if the servers have not worked. `has_waited` says whether the last operation was
    /// long ago.
    fn finish(&mut self, has_waited: bool) -> SyscallResult {
        let has_operations = self.config.kind != Workload::None;
        if let Some(counts) = self.workload.summary().filter(|_| has_operations) {
            self.process.print(format!("{counts}\n").as_bytes())?;
        }
        let mistake = self
            .success_forms
            .config_error()
            .or_else(|| self.workload.config_error(&self.last_error).filter(|_| has_operations));
        let mut of_errands = self.background.config_error();
        if let Some(mistake) = mistake.or_else(|| of_errands.take_if(|_| !self.config.dialect.is_strict())) {
            return report(self.process, &ClientLine::Mistake(mistake));
        }
        // A reply that the client has not understood can be the reason why it is not done.
        let doubt = self.unclear_reply.take().or_else(|| self.workload.inconclusive_reason());
        let has_failed = has_operations && !self.workload.is_done() && doubt.is_none();
        if let Some(why) = doubt.or(of_errands) {
            report(self.process, &ClientLine::Undecided { property: REPLIES, why })?;
        }
        self.etcd.iter_mut().try_for_each(|etcd| etcd.finish(self.process, &self.config, has_waited, has_failed))?;
        if !has_failed {
            return Ok(());
        }
        let what = self.workload.awaited_operation();
        // The last error is often only a follower's refusal. So the message also lists the errors of the other servers.
        let others = self.errors_by_server.iter().filter(|(_, text)| !self.last_error.ends_with(*text));
        let errors = others.fold(self.last_error.clone(), |all, (server, text)| format!("{all}; s{server}: {text}"));
        self.process
            .print_host_message(&format!("no {what} succeeds at the end, without any fault; last error: {errors}"));
        Err(SyscallError::Exit(1))
    }

    /// Whether the final operations can begin. They should follow the operator's last change.
    fn is_healed(&self) -> bool {
        let Plan { heals_after: healed, settle, roster, .. } = &self.plan;
        self.process.now() >= START + *healed + if roster.is_busy { *settle / 4 } else { Nanos::ZERO }
    }
}
