//! The requests that the built-in client sends beside its workload. They are not in the history of operations.
//!
//! A run has a phase with faults. The cluster then *heals*, and has the time `settle` to recover. The user's cluster
//! file can ask for two kinds of requests:
//!
//! - Each request of `admin`, such as a compaction, is sent at random times during the random faults. It goes to a
//!   random server. After a failure it goes to the next one, until each active server has had one attempt.
//! - The request `state` polls each server. The client prints each new reply for the checker, and keeps running until
//!   the servers have converged. The optional rule `applied` finds the applied index in such a reply.
//!
//! There is one [`Job`] for each request of `admin`, and one for each polled server. The client's event loop calls
//! [`BackgroundRequests::advance`] in each turn. The client is idle once its workload has ended.
//!
//! The *operator* is the simulated administrator who changes the members, and the *roster* has the result. Each of the
//! `quirks` keeps the behaviour of an old release for its saved runs.

use crate::operation::excerpt;
use crate::rpc::{Cut, Rpc};
use crate::{Config, POLL_INTERVAL, RunInfo, report};
use raftbox_observe::client_line::ClientLine;
use raftbox_observe::host_line::MachineLimit;
use raftbox_observe::logs::progress::{APPLIED, Goal, Progress};
use raftbox_observe::roster::Roster;
use raftbox_programs::native::{NEVER, Nanos, NativeProcess, Purpose, RandomStream, START, SyscallResult};
use raftbox_scenario::Admin;
use raftbox_scenario::placeholder::fill_node;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The pause between two requests for the state of a server.
const STATE_INTERVAL: Nanos = Nanos::from_millis(200);
/// The pause before a failed request of `admin` goes to the next server.
const RETRY_DELAY: Nanos = Nanos::new(1);
/// The most bytes of a state that are printed.
const STATE_BYTES_MAX: usize = 1_000;
/// The placeholder `{revision}` becomes one of this many newest revisions of etcd.
const RECENT_REVISIONS: u64 = 8;

#[derive(Clone, Copy)]
enum JobKind {
    /// Sends the request with this index in `Config::admin`.
    Admin(usize),
    /// Polls the state of one server.
    State,
}

/// A request that is sent repeatedly, one call at a time.
struct Job {
    kind: JobKind,
    /// An index into `RunInfo::servers`. A job of `admin` chooses it for each call.
    server_index: usize,
    next_call_at: Nanos,
    call: Option<Rpc>,
    /// Whether the client was idle at the start of the call.
    began_when_idle: bool,
    /// The number of servers at which the current request of `admin` has failed.
    failed_attempts: usize,
}

impl Job {
    fn new(kind: JobKind, next_call_at: Nanos) -> Self {
        Self { kind, server_index: 0, next_call_at, call: None, began_when_idle: false, failed_attempts: 0 }
    }

    fn next_wakeup(&self) -> Nanos {
        match &self.call {
            Some(call) => call.deadline,
            None => self.next_call_at,
        }
    }
}

/// The inputs of one call of [`BackgroundRequests::advance`].
struct Turn<'a> {
    process: &'a mut NativeProcess,
    config: &'a Config,
    run_info: &'a RunInfo,
    is_idle: bool,
    etcd_revision: u64,
}

pub(crate) struct BackgroundRequests {
    jobs: Vec<Job>,
    rng: RandomStream,
    /// The last state and the applied index of each server.
    progress: Progress,
    /// The servers that have answered a request for their state which began when the client was idle.
    polled_when_idle: BTreeSet<u32>,
    /// The applied index that all members must reach, once it is fixed.
    fixed_goal: Option<Goal>,
    last_state_error: Option<String>,
    /// The servers whose last state the client could not read whole, each with the reason.
    incomplete_states: BTreeMap<u32, String>,
}

impl BackgroundRequests {
    pub(crate) fn new(config: &Config, run_info: &RunInfo, seed: u64, now: Nanos) -> Self {
        let mut rng = RandomStream::new(seed, Purpose::Member);
        let mut jobs = Vec::new();
        for (admin_index, (_, mean_interval)) in config.admin.iter().enumerate() {
            let first_call_at = now.saturating_add(random_interval(&mut rng, *mean_interval));
            jobs.push(Job::new(JobKind::Admin(admin_index), first_call_at));
        }
        if config.state.is_some() {
            for server_index in 0..run_info.servers.len() {
                jobs.push(Job { server_index, ..Job::new(JobKind::State, now) });
            }
        }

        let rules = config.applied.iter().map(|rule| (APPLIED, rule.clone())).collect();
        let has_built_in_rules = false;
        let servers = run_info.servers.iter().map(|server| server.node).collect();
        let progress = Progress::new(rules, has_built_in_rules, servers);

        Self {
            jobs,
            rng,
            progress,
            polled_when_idle: BTreeSet::new(),
            fixed_goal: None,
            last_state_error: None,
            incomplete_states: BTreeMap::new(),
        }
    }

    pub(crate) fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::Member);
    }

    /// Forgets the state of each server that the operator has replaced since `run_info` got its roster.
    pub(crate) fn forget_replaced_servers(&mut self, run_info: &RunInfo, new_roster: &Roster) {
        for host in &run_info.servers {
            if new_roster.server(host.node).installs != run_info.roster.server(host.node).installs {
                self.progress.forget(host.node);
                self.polled_when_idle.remove(&host.node);
            }
        }
    }

    /// Returns the next time at which a call starts or times out.
    pub(crate) fn next_wakeup(&self) -> Nanos {
        self.jobs.iter().map(Job::next_wakeup).fold(NEVER, Nanos::min)
    }

    /// Starts the calls that are due, and handles the replies that have arrived. It never waits.
    pub(crate) fn advance(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
        run_info: &RunInfo,
        is_idle: bool,
        etcd_revision: u64,
    ) -> SyscallResult {
        let mut turn = Turn { process, config, run_info, is_idle, etcd_revision };

        // Take the jobs out, so that a job and the rest of `self` can change together.
        let mut jobs = std::mem::take(&mut self.jobs);
        for job in &mut jobs {
            if job.call.is_none() && turn.process.now() >= job.next_call_at {
                self.start_or_postpone(job, &mut turn)?;
            }
            self.poll_call(job, &mut turn)?;
        }
        self.jobs = jobs;
        Ok(())
    }

    /// Starts the call of a job that is due, or gives the job a later time.
    fn start_or_postpone(&mut self, job: &mut Job, turn: &mut Turn<'_>) -> SyscallResult {
        let Turn { config, run_info, .. } = *turn;
        if let Some(later) = self.postponed_until(job, turn) {
            job.next_call_at = later;
            return Ok(());
        }

        let request = match job.kind {
            JobKind::Admin(admin_index) => self.prepare_admin_request(job, admin_index, turn)?,
            JobKind::State => config.state.clone().unwrap_or_default(),
        };
        job.call = Some(Rpc::start(turn.process, config, run_info.servers[job.server_index], &request)?);
        job.began_when_idle = turn.is_idle;
        Ok(())
    }

    /// Returns the next time for a job, if it must not run in this turn.
    fn postponed_until(&mut self, job: &Job, turn: &Turn<'_>) -> Option<Nanos> {
        let Turn { config, run_info, .. } = *turn;
        let now = turn.process.now();

        match job.kind {
            JobKind::Admin(admin_index) => match admin_window(config, run_info) {
                // The random faults have not begun. After the healing, they never will.
                None if now >= START + run_info.heals_after => Some(NEVER),
                None => Some(now + POLL_INTERVAL),
                Some(window) if now >= window.end => Some(NEVER),
                Some(window) if now < window.start => {
                    let (_, mean_interval) = config.admin[admin_index];
                    Some(window.start.saturating_add(random_interval(&mut self.rng, mean_interval)))
                }
                Some(_) => None,
            },
            JobKind::State => {
                // Replies without an index can be compared only when nothing changes any more.
                let is_comparable = turn.is_idle || config.applied.is_some();
                if is_comparable && run_info.active_server_indexes().contains(&job.server_index) {
                    None
                } else {
                    Some(run_info.end_of_background_pause(now, STATE_INTERVAL))
                }
            }
        }
    }

    /// Chooses the server for a request of `admin`, and returns the request with its placeholders filled.
    fn prepare_admin_request(
        &mut self,
        job: &mut Job,
        admin_index: usize,
        turn: &mut Turn<'_>,
    ) -> SyscallResult<String> {
        let Turn { config, run_info, .. } = *turn;
        job.server_index = if job.failed_attempts == 0 {
            run_info.random_server_index(&mut self.rng)
        } else {
            run_info.next_server_index(job.server_index)
        };

        // `{node}` names a random server, which need not be the one that gets the request.
        let (template, _) = &config.admin[admin_index];
        let named_host = run_info.random_server(&mut self.rng);
        let node = run_info.roster.server(named_host.node).number;
        let request = if config.dialect.quirks.basic_placeholders {
            template.replace("{node}", &node.to_string())
        } else {
            fill_node(template, node.into())
        };
        let revision = turn.etcd_revision.saturating_sub(self.rng.below(RECENT_REVISIONS)).max(1);
        let request = request.replace("{revision}", &revision.to_string());

        // When a failing run is shrunk, this line becomes a scripted step, in which the operator sends the request.
        if run_info.has_operator && !request.contains('\n') {
            let server = run_info.servers[job.server_index].node;
            report(turn.process, &ClientLine::Sends { server, request: request.clone() })?;
        }
        Ok(request)
    }

    /// Ends the call of a job if it has a reply or has failed, and schedules the next one.
    fn poll_call(&mut self, job: &mut Job, turn: &mut Turn<'_>) -> SyscallResult {
        let Some(call) = &mut job.call else { return Ok(()) };
        let Some((succeeds, text)) = call.poll_reply(turn.process, turn.config)? else { return Ok(()) };
        let cut = call.cut;
        if let Some(call) = job.call.take() {
            call.close(turn.process);
        }

        match job.kind {
            JobKind::Admin(admin_index) => self.handle_admin_reply(job, admin_index, turn, succeeds, &text),
            JobKind::State if cut == Some(Cut::TooLong) => Err(turn.process.stop_at_limit(MachineLimit::Reply)),
            JobKind::State => {
                self.note_completeness(turn.run_info.servers[job.server_index].node, turn.config, cut, &text);
                self.handle_state_reply(job, turn, succeeds, &text)
            }
        }
    }

    /// Remembers whether the last reply of a server to `state` can show that the server has caught up.
    fn note_completeness(&mut self, server: u32, config: &Config, cut: Option<Cut>, text: &str) {
        let hides_index = config.applied.is_some() && text.len() > STATE_BYTES_MAX;
        if cut.is_some() {
            self.incomplete_states.insert(server, format!("its reply to `state` is cut off ({text})"));
        } else if hides_index && !config.dialect.quirks.accepts_cut_replies {
            let why = format!("`log.applied` cannot read its reply to `state`, which has over {STATE_BYTES_MAX} bytes");
            self.incomplete_states.insert(server, why);
        } else {
            self.incomplete_states.remove(&server);
        }
    }

    /// Returns the line for a member whose incomplete state can be the reason why the members do not converge.
    pub(crate) fn incomplete_state(&mut self, config: &Config, run_info: &RunInfo, now: Nanos) -> Option<ClientLine> {
        let mut states = self.incomplete_states.iter();
        let (&server, why) = states.find(|(server, _)| run_info.roster.server(**server).is_member())?;
        let line = ClientLine::IncompleteState { server, why: why.clone() };
        if self.is_done(config, run_info, now) { None } else { Some(line) }
    }

    fn handle_admin_reply(
        &mut self,
        job: &mut Job,
        admin_index: usize,
        turn: &mut Turn<'_>,
        succeeds: bool,
        text: &str,
    ) -> SyscallResult {
        let Turn { config, run_info, .. } = *turn;
        let now = turn.process.now();

        // Another server may accept the request. Only the result of the last attempt is printed.
        if !succeeds && job.failed_attempts + 1 < run_info.active_server_indexes().len() {
            job.failed_attempts += 1;
            job.next_call_at = now + RETRY_DELAY;
            return Ok(());
        }

        let (template, mean_interval) = &config.admin[admin_index];
        job.failed_attempts = 0;
        job.next_call_at = now.saturating_add(random_interval(&mut self.rng, *mean_interval));

        // The printed name must distinguish the request from similar ones.
        let siblings = if config.dialect.quirks.ambiguous_admin_names { &[] } else { config.admin.as_slice() };
        let name = Admin::name(template, siblings.iter().map(|(request, _)| request.as_str()));
        let server = run_info.servers[job.server_index].node;
        report(turn.process, &ClientLine::Request { name, succeeds, server, reply: excerpt(text) })
    }

    fn handle_state_reply(&mut self, job: &mut Job, turn: &mut Turn<'_>, succeeds: bool, text: &str) -> SyscallResult {
        let server = turn.run_info.servers[job.server_index].node;
        job.next_call_at = turn.run_info.end_of_background_pause(turn.process.now(), STATE_INTERVAL);
        if !succeeds {
            self.last_state_error = Some(format!("s{server}: {}", excerpt(text)));
            return Ok(());
        }

        if job.began_when_idle {
            self.polled_when_idle.insert(server);
        }
        let state = state_as_line(text);
        if self.progress.states().get(&server) == Some(&state) {
            return Ok(());
        }

        // The client cannot see restarts, which can lower an index. So each reply counts as the first after a restart.
        if !turn.config.dialect.quirks.ignores_index_regressions {
            self.progress.restart(server);
        }
        self.progress.read_state(server, &state);
        report(turn.process, &ClientLine::State { server, state })
    }

    /// Whether the members have converged since the last operation, or the client does not poll them.
    ///
    /// With the rule `applied`, all must have reached the highest applied index. Otherwise their states must be equal.
    pub(crate) fn is_done(&mut self, config: &Config, run_info: &RunInfo, now: Nanos) -> bool {
        if config.state.is_none() {
            return true;
        }

        let is_member = |node: u32| run_info.roster.server(node).is_member();
        let members = self.progress.members().iter().filter(|node| is_member(**node));
        if run_info.roster.is_busy || members.clone().any(|node| !self.polled_when_idle.contains(node)) {
            return false;
        }

        // The checker fixes the index when the clients end, or halfway from the healing to the end of the run.
        // Until then its goal follows each reply, and so must this one.
        let newest_goal = self.progress.goal();
        let is_goal_fixed = now > START + run_info.heals_after + run_info.settle / 2;
        let goal = if is_goal_fixed { self.fixed_goal.get_or_insert(newest_goal) } else { &newest_goal };

        if config.applied.is_some() {
            !self.progress.lags(goal).any(|lag| is_member(lag.node))
        } else {
            let distinct_states: BTreeSet<_> = members.filter_map(|node| self.progress.states().get(node)).collect();
            distinct_states.len() == 1
        }
    }

    /// Blames the cluster file if its request `state` has failed, and no server has a known state.
    pub(crate) fn config_error(&self) -> Option<String> {
        if !self.progress.states().is_empty() {
            return None;
        }
        let error = self.last_state_error.as_ref()?;
        Some(format!("no server has answered `state`; last error: {error}"))
    }
}

/// Returns a reply as one line. Only a hash remains of a long one.
fn state_as_line(reply: &str) -> String {
    if reply.len() > STATE_BYTES_MAX {
        return format!("{} bytes with the hash {:016x}", reply.len(), raftbox_abi::hash(reply.as_bytes()));
    }
    Vec::from_iter(reply.split_whitespace()).join(" ")
}

/// Returns the period of the requests of `admin`, which is that of the random faults, once its start is known.
fn admin_window(config: &Config, run_info: &RunInfo) -> Option<Range<Nanos>> {
    if config.dialect.quirks.admin_ignores_fault_window {
        return Some(Nanos::ZERO..START + run_info.heals_after);
    }
    run_info.fault_window()
}

/// Draws an interval between 0.5 and 1.5 times the mean.
fn random_interval(rng: &mut RandomStream, mean_nanos: u64) -> Nanos {
    Nanos::new((mean_nanos / 2).saturating_add(rng.below(mean_nanos.max(1))))
}
