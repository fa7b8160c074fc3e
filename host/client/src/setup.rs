//! Sends the requests of `[setup]`, which form the cluster and prepare it for the clients.
//!
//! A machine of its own sends them all in order, and exits with 0 if each has succeeded. It has no timeout, because the
//! scheduler ends it if it takes too long. The fields that it captures, such as a token, reach all built-in clients.
//!
//! Some requests must follow each restart of a server, as for logging in and unsealing. The first client that notices
//! the restart sends those, beside its workload.

use crate::operation::excerpt;
use crate::operator::{EXIT_REQUEST_FAILED, poll_result};
use crate::place::{self, Parts};
use crate::rpc::Rpc;
use crate::{Config, POLL_INTERVAL, RunInfo, report};
use raftbox_observe::client_line::ClientLine;
use raftbox_programs::native::{Host, NEVER, Nanos, NativeProcess, SyscallError, SyscallResult};
use raftbox_scenario::placeholder::{NODES, replace};
use raftbox_scenario::{Admin, SetupRequest};
use std::collections::{BTreeSet, VecDeque};

/// The interval at which a client looks for restarts, and repeats a request that has failed after one.
const RESTART_INTERVAL: Nanos = Nanos::from_millis(250);

/// One request on its way to one server.
struct Delivery {
    entry: SetupRequest,
    server: Host,
    call: Option<Rpc>,
}

/// A call that has ended. Its connection is still open.
struct Attempt {
    call: Rpc,
    /// The reply, or the error of the connection.
    text: String,
    succeeds: bool,
    /// The message about a field of `capture` that a successful reply lacks.
    capture_error: Option<String>,
}

impl Delivery {
    fn new(entry: &SetupRequest, server: Host) -> Self {
        Self { entry: entry.clone(), server, call: None }
    }

    fn name(&self) -> String {
        Admin::name(&self.entry.request, std::iter::empty())
    }

    fn request(&self, run_info: &RunInfo) -> String {
        let number = run_info.roster.server(self.server.node).number;
        let [from_one, from_zero] = NODES;
        replace(&replace(&self.entry.request, from_one, &number.to_string()), from_zero, &(number - 1).to_string())
    }

    /// Starts or continues a call, and returns `None` if it must wait. All built-in clients get the captured fields.
    fn poll(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
        run_info: &RunInfo,
    ) -> SyscallResult<Option<Attempt>> {
        let mut call = match self.call.take() {
            Some(call) => call,
            None => Rpc::start(process, config, self.server, &self.request(run_info))?,
        };
        let is_member_list = false;
        let Some((succeeds, text)) = poll_result(&mut call, process, config, is_member_list)? else {
            self.call = Some(call);
            return Ok(None);
        };

        let mut capture_error = None;
        if succeeds {
            match place::capture(&self.entry.capture, "", Parts { body: &text, bytes: &call.received }) {
                Ok(captured) => process.setup_state().capture(call.server, captured),
                Err(error) => capture_error = Some(error),
            }
        }
        Ok(Some(Attempt { call, text, succeeds, capture_error }))
    }
}

/// Sends all requests. Unless one allows retries, it is repeated only while the connection is refused.
pub(crate) async fn run(process: &mut NativeProcess, config: &Config, run_info: &RunInfo) -> SyscallResult {
    let config = Config { timeout: u64::MAX, ..config.clone() };
    let mut deliveries = VecDeque::from_iter(config.setup.iter().flat_map(|entry| first_deliveries(entry, run_info)));
    let mut prepared_servers = BTreeSet::new();

    while let Some(delivery) = deliveries.front_mut() {
        let SetupRequest { retry, after_restart, .. } = delivery.entry;
        let server = delivery.server.node;
        // A restart after the first such request is left to the clients.
        if after_restart && delivery.call.is_none() && !prepared_servers.contains(&server) {
            process.setup_state().take_boot(server);
        }
        let Some(attempt) = delivery.poll(process, &config, run_info)? else {
            process.yield_to_cluster(NEVER).await?;
            continue;
        };

        process.print(format!("{}\n", attempt.text).as_bytes())?;
        if let Some(error) = attempt.capture_error {
            process.print(format!("{error}\n").as_bytes())?;
            return Err(SyscallError::Exit(EXIT_REQUEST_FAILED));
        }
        if attempt.succeeds {
            prepared_servers.extend(after_restart.then_some(server));
            deliveries.pop_front();
        } else if attempt.call.was_refused() || retry || after_restart {
            attempt.call.close(process);
            process.yield_to_cluster(process.now() + POLL_INTERVAL).await?;
        } else {
            return Err(SyscallError::Exit(EXIT_REQUEST_FAILED));
        }
    }
    Ok(())
}

/// Whether a request is for a server, if that is one of several.
fn names(entry: &SetupRequest, server: Host) -> bool {
    entry.servers.is_empty() || entry.servers.iter().any(|name| name.0.program() == server.node)
}

/// Returns the deliveries of a request at the start of the run.
///
/// A spare machine gets a request with `after_restart` when it starts. The reader of scenarios refuses any other
/// request that names a server which it cannot reach.
fn first_deliveries(entry: &SetupRequest, run_info: &RunInfo) -> Vec<Delivery> {
    if entry.servers.is_empty() && !entry.after_restart {
        return vec![Delivery::new(entry, run_info.servers[0])];
    }
    let active_servers = run_info.active_server_indexes().into_iter().map(|index| run_info.servers[index]);
    active_servers.filter(|server| names(entry, *server)).map(|server| Delivery::new(entry, server)).collect()
}

/// The requests that one server still needs since its restart.
struct Preparation {
    server: Host,
    deliveries: VecDeque<Delivery>,
    /// The time of the next call, or the deadline of the current one.
    next_wakeup: Nanos,
    /// The last error of the first request, if the server has replied.
    last_refusal: Option<String>,
}

impl Preparation {
    /// Sends its requests in order, until it must wait.
    fn advance(&mut self, process: &mut NativeProcess, config: &Config, run_info: &RunInfo) -> SyscallResult {
        while let Some(delivery) = self.deliveries.front_mut()
            && (delivery.call.is_some() || process.now() >= self.next_wakeup)
        {
            let Some(Attempt { call, text, succeeds, capture_error }) = delivery.poll(process, config, run_info)?
            else {
                self.next_wakeup = delivery.call.as_ref().map_or(NEVER, |call| call.deadline);
                break;
            };
            let has_reply = !call.received.is_empty();
            call.close(process);

            if let Some(error) = capture_error.or_else(|| (!succeeds).then(|| excerpt(&text))) {
                self.last_refusal = has_reply.then_some(error);
                self.next_wakeup = process.now() + RESTART_INTERVAL;
                break;
            }
            // The reply is left out, because it can have a secret.
            let reply = "after a restart".into();
            report(process, &ClientLine::Request { name: delivery.name(), succeeds, server: self.server.node, reply })?;
            self.deliveries.pop_front();
            self.next_wakeup = process.now();
            self.last_refusal = None;
        }
        Ok(())
    }
}

/// Repeats the requests with `after_restart`.
pub(crate) struct Restarts {
    /// The settings of the setup, which can have another port than the client.
    config: Config,
    /// One for each server. Most have no deliveries.
    preparations: Vec<Preparation>,
}

impl Restarts {
    pub(crate) fn new(mut config: Config, mut servers: Vec<Host>) -> Self {
        config.setup.retain(|entry| entry.after_restart);
        servers.retain(|server| config.servers.is_empty() || config.servers.contains(&server.node));
        let idle = |server| Preparation { server, deliveries: VecDeque::new(), next_wakeup: NEVER, last_refusal: None };
        Self { config, preparations: servers.into_iter().map(idle).collect() }
    }

    pub(crate) fn next_wakeup(&self, now: Nanos) -> Nanos {
        let unfinished = self.preparations.iter().filter(|one| !one.deliveries.is_empty());
        unfinished.map(|one| one.next_wakeup).fold(now + RESTART_INTERVAL, Nanos::min)
    }

    /// Describes each request that a server refuses, because that can be the reason why the cluster does not recover.
    pub(crate) fn refusals(&self) -> impl Iterator<Item = String> {
        self.preparations.iter().filter_map(|one| {
            let name = one.deliveries.front()?.name();
            Some(format!("s{} refuses {name} of [setup]: {}", one.server.node, one.last_refusal.as_ref()?))
        })
    }

    /// Starts the calls that are due, and handles the replies that have arrived. It never waits.
    pub(crate) fn advance(&mut self, process: &mut NativeProcess, run_info: &RunInfo) -> SyscallResult {
        for one in &mut self.preparations {
            let server = one.server;
            if process.setup_state().take_boot(server.node) {
                if let Some(call) = one.deliveries.pop_front().and_then(|delivery| delivery.call) {
                    call.close(process);
                }
                let entries = self.config.setup.iter().filter(|entry| names(entry, server));
                let deliveries = entries.map(|entry| Delivery::new(entry, server)).collect();
                *one = Preparation { server, deliveries, next_wakeup: process.now(), last_refusal: None };
            }
            one.advance(process, &self.config, run_info)?;
        }
        Ok(())
    }
}
