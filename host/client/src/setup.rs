//! Sends the requests of `[setup]`, which form the cluster and prepare it for the clients.
//!
//! A machine of its own sends them all in order, and exits with 0 if each has succeeded. It has no timeout, because the
//! scheduler ends it if it takes too long. The fields that it captures, such as a token, reach all built-in clients.
//!
//! Some requests must follow each restart of a server, as for logging in and unsealing. The first client that notices
//! the restart sends those, beside its workload.

use crate::operation::excerpt;
use crate::operator::{EXIT_REQUEST_FAILED, call_and_print};
use crate::place::{self, Parts};
use crate::rpc::Rpc;
use crate::{Config, POLL_INTERVAL, RunInfo, report};
use raftbox_observe::client_line::ClientLine;
use raftbox_programs::native::{Host, NEVER, Nanos, NativeProcess, SyscallError, SyscallResult};
use raftbox_scenario::placeholder::{NODES, replace};
use raftbox_scenario::{Admin, SetupRequest};

/// The interval at which a client looks for restarts, and repeats a request that has failed after one.
const RESTART_INTERVAL: Nanos = Nanos::from_millis(250);

/// Sends all requests. Unless one allows retries, it is repeated only while the connection is refused.
pub(crate) async fn run(process: &mut NativeProcess, config: &Config, run_info: &RunInfo) -> SyscallResult {
    let config = Config { timeout: u64::MAX, ..config.clone() };
    let mut prepared_servers = Vec::new();

    for entry in &config.setup {
        for server in receivers(entry, run_info) {
            let request = fill_node(entry, server, run_info);
            let is_member_list = false;
            loop {
                // A restart after the first such request is left to the clients.
                if entry.after_restart && !prepared_servers.contains(&server.node) {
                    process.setup_state().take_boot(server.node);
                }
                let (call, succeeds) = call_and_print(process, &config, server, &request, is_member_list).await?;
                let may_repeat = call.was_refused() || entry.retry || entry.after_restart;
                if succeeds && let Err(error) = capture(process, &config, entry, &call) {
                    process.print(format!("{error}\n").as_bytes())?;
                    return Err(SyscallError::Exit(EXIT_REQUEST_FAILED));
                }
                if succeeds {
                    break;
                }
                if !may_repeat {
                    return Err(SyscallError::Exit(EXIT_REQUEST_FAILED));
                }
                call.close(process);
                process.yield_to_cluster(process.now() + POLL_INTERVAL).await?;
            }
            if entry.after_restart {
                prepared_servers.push(server.node);
            }
        }
    }
    Ok(())
}

/// Whether a request is for a server, if that is one of several.
fn names(entry: &SetupRequest, server: Host) -> bool {
    entry.servers.is_empty() || entry.servers.iter().any(|name| name.0.program() == server.node)
}

/// Returns the servers that get a request at the start of the run.
fn receivers(entry: &SetupRequest, run_info: &RunInfo) -> Vec<Host> {
    if entry.servers.is_empty() && !entry.after_restart {
        return vec![run_info.servers[0]];
    }
    let active_servers = run_info.active_server_indexes().into_iter().map(|index| run_info.servers[index]);
    active_servers.filter(|server| names(entry, *server)).collect()
}

fn fill_node(entry: &SetupRequest, server: Host, run_info: &RunInfo) -> String {
    let number = run_info.roster.server(server.node).number;
    let [from_one, from_zero] = NODES;
    replace(&replace(&entry.request, from_one, &number.to_string()), from_zero, &(number - 1).to_string())
}

/// Shares the fields of a successful reply with all built-in clients.
fn capture(process: &mut NativeProcess, config: &Config, entry: &SetupRequest, call: &Rpc) -> Result<(), String> {
    let is_closed = true;
    let (_, body) = config.protocol.decode(&call.received, is_closed).unwrap_or_default();
    let captured = place::capture(&entry.capture, "", Parts { body: &body, bytes: &call.received })?;
    process.setup_state().capture(call.server, captured);
    Ok(())
}

/// The requests that one server still needs since its restart.
struct Preparation {
    server: Host,
    /// The index of the next one in `Config::setup`.
    next_index: usize,
    next_call_at: Nanos,
    call: Option<Rpc>,
    /// The last error of that request, if the server has replied.
    last_refusal: Option<String>,
}

/// Repeats the requests with `after_restart`.
pub(crate) struct Restarts {
    /// The settings of the setup, which can have another port than the client.
    config: Config,
    servers: Vec<Host>,
    preparations: Vec<Preparation>,
}

impl Restarts {
    pub(crate) fn new(mut config: Config, mut servers: Vec<Host>) -> Self {
        config.setup.retain(|entry| entry.after_restart);
        servers.retain(|server| config.servers.is_empty() || config.servers.contains(&server.node));
        Self { config, servers, preparations: Vec::new() }
    }

    pub(crate) fn next_wakeup(&self, now: Nanos) -> Nanos {
        let times =
            self.preparations.iter().map(|one| one.call.as_ref().map_or(one.next_call_at, |call| call.deadline));
        times.fold(NEVER, Nanos::min).min(now + RESTART_INTERVAL)
    }

    /// Describes each request that a server refuses, because that can be the reason why the cluster does not recover.
    pub(crate) fn refusals(&self) -> impl Iterator<Item = String> {
        self.preparations.iter().filter_map(|one| {
            let name = self.name_of(one.next_index);
            Some(format!("s{} refuses {name} of [setup]: {}", one.server.node, one.last_refusal.as_ref()?))
        })
    }

    fn name_of(&self, index: usize) -> String {
        Admin::name(&self.config.setup[index].request, std::iter::empty())
    }

    /// Starts the calls that are due, and handles the replies that have arrived. It never waits.
    pub(crate) fn advance(&mut self, process: &mut NativeProcess, run_info: &RunInfo) -> SyscallResult {
        let mut preparations = Vec::new();
        for &server in &self.servers {
            let earlier = self.preparations.extract_if(.., |one| one.server.node == server.node).next();
            if !process.setup_state().take_boot(server.node) {
                preparations.extend(earlier);
                continue;
            }
            if let Some(call) = earlier.and_then(|one| one.call) {
                call.close(process);
            }
            let next_call_at = process.now();
            preparations.push(Preparation { server, next_index: 0, next_call_at, call: None, last_refusal: None });
        }

        for mut preparation in preparations {
            if !self.advance_one(&mut preparation, process, run_info)? {
                self.preparations.push(preparation);
            }
        }
        Ok(())
    }

    /// Returns whether the server has got all its requests.
    fn advance_one(
        &self,
        one: &mut Preparation,
        process: &mut NativeProcess,
        run_info: &RunInfo,
    ) -> SyscallResult<bool> {
        while let Some(entry) = self.config.setup.get(one.next_index) {
            if !names(entry, one.server) {
                one.next_index += 1;
                continue;
            }
            let mut call = match one.call.take() {
                Some(call) => call,
                None if process.now() < one.next_call_at => return Ok(false),
                None => Rpc::start(process, &self.config, one.server, &fill_node(entry, one.server, run_info))?,
            };
            let Some((_, error)) = call.poll_reply(process, &self.config)? else {
                one.call = Some(call);
                return Ok(false);
            };

            let is_member_list = false;
            let reply = self.config.protocol.decode_for_operator(&call.received, &self.config.dialect, is_member_list);
            let result = match &reply {
                Some((true, _)) => capture(process, &self.config, entry, &call),
                Some((false, text)) => Err(excerpt(text)),
                None => Err(error),
            };
            call.close(process);

            if let Err(error) = result {
                one.last_refusal = reply.map(|_| error);
                one.next_call_at = process.now() + RESTART_INTERVAL;
                return Ok(false);
            }
            // The reply is left out, because it can have a secret.
            let name = self.name_of(one.next_index);
            let reply = "after a restart".into();
            report(process, &ClientLine::Request { name, succeeds: true, server: one.server.node, reply })?;
            one.next_index += 1;
            one.last_refusal = None;
        }
        Ok(true)
    }
}
