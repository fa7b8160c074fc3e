//! The built-in client. It tests servers that speak HTTP, Redis or etcd, so that their users need not write a client.
//!
//! The client is Rust code of the host, but it runs on a simulated machine and uses its TCP, like any program. The host
//! gets it from [`load`]. It operates on registers, a set, a log, a queue or a lock. It prints each invocation and each
//! result, and the checker judges this *history*.
//!
//! When the faults have ended, the cluster is *healed*, and has the time `settle` to recover. The client then reads
//! every key, and uses each kind of operation once more. It fails if the servers do not answer these final operations.
//!
//! This file has the event loop. In each *turn*, every part does what it can without blocking. The client then sleeps
//! until the earliest timer, or the next input. A *worker* has one connection, and one operation at a time.
//!
//! The same program sends the requests of the *operator*, the simulated administrator who changes the members.
//!
//! A saved run executes this code again. So any change of a request, a printed line or a random draw needs a field in
//! [`Quirks`], which keeps the old behaviour for old runs.
//!
//! | file | contents |
//! |---|---|
//! | `config`, `run_info` | the settings from the user's cluster file, and the simulator's facts about the run |
//! | `workload`, `registers`, `collections`, `leases` | the choice of operations, and the meaning of their replies |
//! | `worker`, `readers` | the connections that send them, and those that read at one server each |
//! | `orders`, `traps` | operations that a scenario asks for, and those that reveal a write applied twice |
//! | `flood` | thousands of writes outside the history, which make servers take a snapshot |
//! | `elements`, `lock` | the elements in a reply, and the owners of a lock |
//! | `operation`, `batch` | operations and the meanings of replies, in any protocol |
//! | `dialect`, `place` | the user's additions to a protocol, and the places of fields in its replies |
//! | `reply_heuristics` | replies whose text contradicts their status |
//! | `protocol`, `http` | requests and replies as bytes |
//! | `adapter` | the user's functions, which reach servers with any other API |
//! | `background`, `rpc` | requests outside the history: administration, and the state of each server |
//! | `operator`, `setup` | one request of the operator, or those of `[setup]`, instead of a workload |
//! | `etcd` | revisions, watches and transactions |
//! | `compat` | all that only the saved runs of earlier releases need |

mod adapter;
mod background;
mod batch;
mod collections;
mod compat;
mod config;
mod dialect;
mod elements;
mod etcd;
mod flood;
mod http;
mod leases;
mod lock;
mod operation;
mod operator;
mod orders;
mod place;
mod protocol;
mod readers;
mod registers;
mod reply_heuristics;
mod rpc;
mod run_info;
mod setup;
#[cfg(test)]
mod tests;
mod traps;
mod worker;
mod workload;

pub use compat::Quirks;
pub use config::Config;
pub use dialect::Dialect;
pub use protocol::{Calls, Protocol};
pub use registers::padded_value;

use adapter::{Watchdog, WithAdapter};
use background::BackgroundRequests;
use collections::Collections;
use compat::v0_1_2::PlainRegisters;
use etcd::Etcd;
use flood::Flood;
use leases::Leases;
use orders::OpenOrder;
use raftbox_observe::client_line::{ClientLine, REPLIES};
use raftbox_programs::native::{
    Errno, Nanos, NativeBoot, NativeExecution, NativeProcess, NativeProgram, START, SyscallError, SyscallResult,
};
use raftbox_programs::{Ending, Program, ProgramError};
use raftbox_scenario::Workload;
use readers::{ReadState, Readers};
use registers::Registers;
use reply_heuristics::SuccessForms;
use run_info::RunInfo;
use setup::Restarts;
use std::collections::BTreeMap;
use std::sync::Arc;
use worker::{Task, Worker};
use workload::Generator;

/// The size above which a reply is not read.
const REPLY_BYTES_MAX: usize = 1 << 20;
/// Each client takes its values and process numbers from a range of this size, so that no two clients share one.
const NUMBERS_PER_CLIENT: u64 = 1_000_000;
/// The most clients, and so the number of such ranges.
const CLIENTS_MAX: u64 = raftbox_scenario::CLIENTS_MAX as u64;
/// The interval at which the client polls, for example for the end of the operator's change.
const POLL_INTERVAL: Nanos = Nanos::from_millis(100);
/// The processes that send [`orders`] have their numbers in the second half of the client's range.
const FIRST_ORDER_PROCESS: u64 = NUMBERS_PER_CLIENT / 2;
/// The most attempts to find out whether the servers know the default request to delete a key.
const DELETE_ATTEMPTS_MAX: u32 = 3;

/// Returns the client as a program, if the bytes are an [encoded configuration](Config::encode) and not a module.
///
/// If the client uses an adapter, the adapter's WebAssembly module follows the configuration. `compile` compiles it.
pub fn load(
    bytes: &[u8],
    compile: &dyn Fn(&[u8]) -> Result<Program, ProgramError>,
) -> Option<Result<Program, ProgramError>> {
    let (config, module) = Config::split(bytes)?;
    if !config.protocol.is_adapter() {
        return Some(Ok(Program::native(Arc::new(config))));
    }

    let client = Arc::new(WithAdapter(config));
    Some(compile(module).map(|companion| Program::native_with_companion(client, adapter::NAME, companion)))
}

impl NativeProgram for Config {
    fn run<'a>(&'a self, process: &'a mut NativeProcess, boot: NativeBoot) -> NativeExecution<'a> {
        let mut config = self.clone();
        config.dialect.quirks = Quirks::new(boot.version);
        let run_info = RunInfo::new(boot);

        Box::pin(async move {
            match run_client(config, run_info, process).await {
                Ok(()) => Ending::Exit(0),
                Err(error) => ending_of(error),
            }
        })
    }
}

/// Returns the end of a client whose call has failed.
fn ending_of(error: SyscallError) -> Ending {
    match error {
        SyscallError::Exit(code) => Ending::Exit(code),
        SyscallError::Ended(ending) => ending,
        SyscallError::Failed(errno) => Ending::Trap(describe_errno(errno).into()),
    }
}

/// Runs a client to its end, in one of three roles: the operator's request, the requests of `[setup]`, or a workload.
async fn run_client(mut config: Config, mut run_info: RunInfo, process: &mut NativeProcess) -> SyscallResult {
    let mut seed_bytes = [0; 8];
    process.fill_random(&mut seed_bytes);
    let seed = u64::from_le_bytes(seed_bytes);

    if let Some(arguments) = &run_info.operator_arguments {
        return operator::send(process, config, &run_info, arguments).await;
    }

    // The operator can reach each server. The other roles use only the configured ones.
    let restarts = config.after_restart.take().map(|setup| Restarts::new(*setup, run_info.servers.clone()));
    if !config.servers.is_empty() {
        run_info.servers.retain(|server| config.servers.contains(&server.node));
    }
    if !config.setup.is_empty() {
        return setup::run(process, &config, &run_info).await;
    }

    config.admin.retain(|(request, _)| run_info.enabled_admin_requests.contains(request));
    Client { restarts, ..Client::new(config, run_info, process, seed) }.run().await
}

/// A read of one key at one server after the faults, which shows whether that server has caught up.
#[derive(Clone, Copy)]
struct AuditRead {
    key: u32,
    server_index: usize,
}

/// The state that all workers share. The module `worker` has the methods that drive one of them.
struct Client<'a> {
    config: Config,
    run_info: RunInfo,
    process: &'a mut NativeProcess,

    workload: Box<dyn Generator>,
    /// The timing of the *readers*: extra workers that only read, at one server each.
    readers: Readers,
    background: BackgroundRequests,
    flood: Flood,
    /// Repeats requests of the setup after each restart of a server, if it has such.
    restarts: Option<Restarts>,
    /// The extra checks for the protocol of etcd.
    etcd: Option<Etcd>,
    /// Watches the user's adapter, if the client has one.
    watchdog: Option<Watchdog>,

    /// The number of workers, including the readers.
    worker_count: u64,
    /// The number of operations that the scenario has ordered so far. Each has had a worker of its own.
    order_count: u64,
    delete_attempts_left: u32,
    /// A stack of the reads that precede the final operations. It is empty unless the user allows stale reads.
    audit_reads: Vec<AuditRead>,
    last_request_id: u64,
    /// The time of the last `ok` in its history, or of its start.
    last_success_at: Nanos,

    /// The forms of the replies that counted as successes. If they differ, one may really be a refusal.
    success_forms: SuccessForms,
    /// A message about a reply that the client has not understood, with the remedy.
    unclear_reply: Option<String>,
    /// A message about a reply that lacks a field of `capture`.
    capture_error: Option<String>,
    /// Whether any reply has had all those fields.
    has_captured: bool,
    /// The reason of the last failure.
    last_error: String,
    /// The reason of the last failure at each server, since the faults have ended.
    errors_by_server: BTreeMap<u32, String>,
}

impl<'a> Client<'a> {
    fn new(config: Config, run_info: RunInfo, process: &'a mut NativeProcess, seed: u64) -> Self {
        let mut audit_reads = Vec::new();
        if config.stale_reads {
            for key in (0..config.readable_keys()).rev() {
                audit_reads.extend((0..run_info.servers.len()).map(|server_index| AuditRead { key, server_index }));
            }
        }

        let checks_etcd = matches!(config.protocol, Protocol::Etcd)
            && config.kind != Workload::None
            && !config.dialect.quirks.plain_workload;

        Self {
            workload: new_workload(&config, &run_info, seed),
            readers: Readers::new(seed, config.readable_keys()),
            restarts: None,
            flood: Flood::new(&config, &run_info),
            background: BackgroundRequests::new(&config, &run_info, seed, process.now()),
            etcd: if checks_etcd { Some(Etcd::new(&config, &run_info, seed)) } else { None },
            watchdog: config.protocol.is_adapter().then(|| Watchdog::new(process.now())),
            worker_count: 0,
            order_count: 0,
            delete_attempts_left: if config.tries_default_delete() { DELETE_ATTEMPTS_MAX } else { 0 },
            audit_reads,
            last_request_id: run_info.first_number(),
            last_success_at: process.now(),
            success_forms: SuccessForms::default(),
            unclear_reply: None,
            capture_error: None,
            has_captured: false,
            last_error: "no server answered".into(),
            errors_by_server: BTreeMap::new(),
            config,
            run_info,
            process,
        }
    }

    /// Runs the event loop until all parts are done or the time is up, and prints the result.
    async fn run(&mut self) -> SyscallResult {
        let mut workers = self.create_workers();
        self.worker_count = workers.len() as u64;

        // Stop at 99% of `settle`, so that the client can print the reason for a failure before the run ends.
        let deadline = START + self.run_info.heals_after + self.run_info.settle / 100 * 99;
        // When its operations have ended, the idle client may still wait for the servers to converge.
        let mut idle_since = None;

        loop {
            if let Some(restarts) = &mut self.restarts {
                restarts.advance(self.process, &self.run_info)?;
            }
            self.take_orders(&mut workers)?;
            self.add_flood_workers(&mut workers);
            self.advance_workers(&mut workers)?;
            workers.retain(|worker| !worker.is_finished());

            let now = self.process.now();
            if self.workload.is_done() || (!self.has_workers() && self.is_healed()) {
                // An operation that is under way is left without a result.
                workers.clear();
                idle_since.get_or_insert(now);
            }

            let is_idle = idle_since.is_some();
            let etcd_revision = self.etcd_revision();
            self.background.advance(self.process, &self.config, &self.run_info, is_idle, etcd_revision)?;
            if let Some(etcd) = &mut self.etcd {
                etcd.advance(self.process, &self.config, &self.run_info, is_idle)?;
            }

            if (is_idle && self.can_finish(now)) || now >= deadline {
                let has_waited = idle_since.is_some_and(|since| now - since >= self.run_info.settle / 2);
                return self.finish(has_waited);
            }

            let wakeup = self.next_wakeup(&workers, now).min(deadline);
            let last_rush = self.run_info.roster.rushed_at;
            self.sleep_until(wakeup).await?;

            // The simulator asks for a *rush* just before a fault, and after an election.
            if self.run_info.roster.rushed_at != last_rush {
                for worker in &mut workers {
                    worker.rush(self.process.now(), self.run_info.rush_operations);
                }
            }
        }
    }

    /// Returns the highest revision in any reply of etcd so far, or 0 for other protocols.
    fn etcd_revision(&self) -> u64 {
        self.etcd.as_ref().map_or(0, Etcd::revision)
    }

    /// Whether the client sends operations. Otherwise it has only background requests.
    fn has_workers(&self) -> bool {
        self.config.kind != Workload::None && self.config.workers > 0
    }

    /// Spreads the workers over the active servers, and adds the readers. Each is one process of the history.
    fn create_workers(&self) -> Vec<Worker> {
        let mut workers = Vec::new();
        let mut add_worker = |server_index, task| {
            let process = self.run_info.first_number() + workers.len() as u64;
            workers.push(Worker::new(process, server_index, task));
        };

        if self.has_workers() {
            let round_robin = self.run_info.active_server_indexes().into_iter().cycle();
            for server_index in round_robin.take(self.config.workers as usize) {
                add_worker(server_index, Task::Workload);
            }
        }
        if self.config.has_readers(self.run_info.servers.len()) {
            // A reader starts as if its last read had returned a value: it waits for a write.
            for server_index in 0..self.run_info.servers.len() {
                add_worker(server_index, Task::Reader(ReadState::GotValue));
            }
        }
        workers
    }

    /// Adds a worker for each operation that the scenario has ordered since the last turn.
    fn take_orders(&mut self, workers: &mut Vec<Worker>) -> SyscallResult {
        for order in self.process.take_orders() {
            let open_order = OpenOrder::new(order);
            let Some(server_index) = self.run_info.servers.iter().position(|host| host.node == order.server) else {
                open_order.report_text(self.process, "not sent, because `servers` lacks this one")?;
                continue;
            };
            if !self.workload.can_send(open_order.operation()) {
                open_order.report_text(self.process, "not sent, because the client has no such request")?;
                continue;
            }

            self.order_count += 1;
            let process = self.run_info.first_number() + FIRST_ORDER_PROCESS + self.order_count;
            workers.push(Worker::new(process, server_index, Task::Order(open_order)));
        }
        Ok(())
    }

    /// Adds the workers of the flood when that begins. Their process numbers lie below those of the orders.
    fn add_flood_workers(&mut self, workers: &mut Vec<Worker>) {
        let count = self.flood.begin_if_due(self.process.now(), &self.run_info);
        for number in 0..count {
            let process = self.run_info.first_number() + FIRST_ORDER_PROCESS - number;
            let active = self.run_info.active_server_indexes();
            workers.push(Worker::new(process, active[workers.len() % active.len()], Task::Flood));
        }
    }

    fn advance_workers(&mut self, workers: &mut [Worker]) -> SyscallResult {
        let mut starts_burst = false;
        for worker in workers.iter_mut() {
            starts_burst |= self.advance_worker(worker)?;
        }

        // In a burst, the workers race for one key. So they must start together.
        if starts_burst {
            let now = self.process.now();
            for worker in workers {
                worker.end_pause(now);
            }
        }
        Ok(())
    }

    /// Whether the final operations can begin. They wait for the operator's last change and for the scenario's last
    /// scripted fault, for up to 1/4 of `settle`.
    fn is_healed(&self) -> bool {
        let roster = &self.run_info.roster;
        let delay = if roster.is_busy || roster.holds_clients { self.run_info.settle / 4 } else { Nanos::ZERO };
        self.process.now() >= START + self.run_info.heals_after + delay
    }

    /// Whether an idle client has no reason to wait any longer.
    fn can_finish(&mut self, now: Nanos) -> bool {
        let is_misconfigured = self.has_workers() && self.workload.config_error(&self.last_error).is_some();
        let has_converged = self.background.is_done(&self.config, &self.run_info, now);
        is_misconfigured || (has_converged && self.etcd.as_ref().is_none_or(Etcd::is_done))
    }

    /// Returns the time of the earliest timer.
    fn next_wakeup(&self, workers: &[Worker], now: Nanos) -> Nanos {
        let mut wakeup = self.background.next_wakeup().min(self.flood.next_wakeup(&self.run_info));
        for worker in workers {
            wakeup = wakeup.min(worker.next_wakeup(now));
        }
        if let Some(etcd) = &self.etcd {
            wakeup = wakeup.min(etcd.next_wakeup());
        }
        if let Some(restarts) = &self.restarts {
            wakeup = wakeup.min(restarts.next_wakeup(now));
        }

        // A client without workers becomes idle when the cluster heals.
        let healed_at = START + self.run_info.heals_after;
        if !self.has_workers() && now < healed_at {
            wakeup = wakeup.min(healed_at);
        }

        // Poll for the end of the operator's change.
        if self.run_info.roster.is_busy {
            wakeup = wakeup.min(now + POLL_INTERVAL);
        }
        wakeup
    }

    /// Ends the turn until a time or an input. The simulator can change the members and the seed in the meantime.
    async fn sleep_until(&mut self, wakeup: Nanos) -> SyscallResult {
        let old_seed = self.process.seed();
        self.process.yield_to_cluster(wakeup).await?;

        if let Some(roster) = self.process.roster() {
            self.background.forget_replaced_servers(&self.run_info, roster);
            self.run_info.roster = *roster;
            self.workload.hold(roster.holds_clients);
        }

        let seed = self.process.seed();
        if seed != old_seed {
            self.workload.reseed(seed);
            self.readers.reseed(seed);
            self.background.reseed(seed);
            if let Some(etcd) = &mut self.etcd {
                etcd.reseed(seed);
            }
        }
        Ok(())
    }

    /// Prints the numbers of operations and the client's findings. Exits with 1 if the servers have not recovered.
    ///
    /// `has_waited` says whether the client has been idle for long enough that a watch of etcd must have caught up.
    fn finish(&mut self, has_waited: bool) -> SyscallResult {
        let has_workload = self.config.kind != Workload::None;
        if has_workload && let Some(summary) = self.workload.summary() {
            self.process.print(format!("{summary}\n").as_bytes())?;
        }

        if let Some(summary) = self.flood.summary() {
            self.process.print(format!("{summary}\n").as_bytes())?;
        }

        if let Some(unsent) = self.config.unsent_operations() {
            report(self.process, &ClientLine::Unsent(unsent))?;
        }

        if let Some(line) = self.background.incomplete_state(&self.config, &self.run_info, self.process.now()) {
            report(self.process, &line)?;
        }

        // With a wrong cluster file, the replies prove nothing about the servers.
        if let Some(error) = self.config_error() {
            return report(self.process, &ClientLine::Mistake(error));
        }

        // A reply that the client has not understood can be the reason why it is not done.
        let inconclusive_reason =
            self.unclear_reply.take().or(self.capture_error.take()).or_else(|| self.workload.inconclusive_reason());
        let has_failed = has_workload && !self.workload.is_done() && inconclusive_reason.is_none();
        if let Some(why) = inconclusive_reason.or_else(|| self.background.config_error()) {
            report(self.process, &ClientLine::Undecided { property: REPLIES, why })?;
        }
        if let Some(etcd) = &mut self.etcd {
            etcd.finish(self.process, &self.config, has_waited, has_failed)?;
        }

        if has_failed {
            self.print_liveness_failure();
            return Err(SyscallError::Exit(1));
        }
        Ok(())
    }

    /// Returns an error in the cluster file that makes the history useless.
    fn config_error(&self) -> Option<String> {
        if let Some(error) = self.success_forms.config_error() {
            return Some(error);
        }
        if !self.has_captured && self.capture_error.is_some() {
            return self.capture_error.clone();
        }
        if self.config.kind != Workload::None
            && let Some(error) = self.workload.config_error(&self.last_error)
        {
            return Some(error);
        }

        // A wrong background request does not affect the history. Only saved runs of old releases stop for it.
        if self.config.dialect.is_strict() { None } else { self.background.config_error() }
    }

    fn print_liveness_failure(&mut self) {
        // The last error is often only a follower's refusal. So the message also lists the errors of the other servers.
        let mut errors = vec![self.last_error.clone()];
        for (server, error) in &self.errors_by_server {
            if !self.last_error.ends_with(error) {
                errors.push(format!("s{server}: {error}"));
            }
        }

        errors.extend(self.restarts.iter().flat_map(Restarts::refusals));

        let errors = errors.join("; ");
        let operation = self.workload.awaited_operation();
        let message = format!("no {operation} succeeds at the end, without any fault; last error: {errors}");
        self.process.print_host_message(&message);
    }
}

fn new_workload(config: &Config, run_info: &RunInfo, seed: u64) -> Box<dyn Generator> {
    if config.dialect.quirks.plain_workload {
        return Box::new(PlainRegisters::new(config, seed, run_info.first_number()));
    }

    match config.kind {
        // With `None` there are no workers, so this generator is never asked for an operation.
        Workload::Register | Workload::None => {
            // A client has load spikes under the same conditions as readers.
            let has_load_spikes = config.has_readers(run_info.servers.len());
            Box::new(Registers::new(config, seed, run_info.first_number()).with_load_spikes(has_load_spikes))
        }
        Workload::Lock if let Some(lease) = config.lease => {
            Box::new(Leases::new(config, Nanos::new(lease), run_info, seed))
        }
        _ => Box::new(Collections::new(config, run_info, seed)),
    }
}

/// Prints a line for the checker that is not part of the history.
fn report(process: &mut NativeProcess, line: &ClientLine) -> SyscallResult {
    process.print(format!("{line}\n").as_bytes())
}

/// Explains the failure of a connection to the user.
fn describe_errno(errno: Errno) -> &'static str {
    match errno {
        Errno::Refused => "connection refused; does the server listen on this port, and on 0.0.0.0?",
        Errno::Again | Errno::TimedOut => "timeout",
        _ => "connection lost",
    }
}
