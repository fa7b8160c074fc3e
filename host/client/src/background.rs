//! The built-in client's requests outside the history (*background*): those of `admin`, and the polling of each server's state.

use crate::operation::excerpt;
use crate::rpc::Rpc;
use crate::{Config, POLL_INTERVAL, Plan};
use raftbox_observe::client_line::ClientLine;
use raftbox_observe::logs::progress::{APPLIED, Goal, Progress};
use raftbox_observe::roster::Roster;
use raftbox_programs::native::{NEVER, Nanos, NativeProcess, Purpose, RandomStream, START, SyscallResult};
use raftbox_scenario::Admin;
use raftbox_scenario::placeholder::fill_node;
use std::collections::BTreeSet;
use std::ops::Range;

/// The time between two questions for the state of a server.
const ASK_EVERY: Nanos = Nanos::from_millis(200);
/// The most bytes of a state that are printed.
const STATE_MAX: usize = 1_000;
/// The most revisions by which `{revision}` is behind the newest one.
const REVISIONS_BACK: u64 = 8;

enum Job {
    /// The request at this place in the settings, with the number of servers that have refused it.
    Admin(usize, usize),
    State,
}

struct Errand {
    job: Job,
    /// Its server, as a place in the plan.
    server: usize,
    /// The time of its next request.
    next: Nanos,
    call: Option<Rpc>,
    /// Whether that request was sent after the last operation.
    is_fresh: bool,
}

pub(crate) struct BackgroundRequests {
    all: Vec<Errand>,
    rng: RandomStream,
    progress: Progress,
    /// The servers that have told their state after the last operation, and the entries that all must reach.
    fresh: BTreeSet<u32>,
    goal: Option<Goal>,
    /// The last failure of the question for the state.
    error: String,
}

/// Returns a reply as one line. Only a hash remains of a long one.
fn state(reply: &str) -> String {
    match reply.len() {
        0..=STATE_MAX => Vec::from_iter(reply.split_whitespace()).join(" "),
        bytes => format!("{bytes} bytes with the hash {:016x}", raftbox_abi::hash(reply.as_bytes())),
    }
}

impl BackgroundRequests {
    pub(crate) fn new(config: &Config, plan: &Plan, seed: u64, now: Nanos) -> Self {
        let mut rng = RandomStream::new(seed, Purpose::Member);
        let admin = config
            .admin
            .iter()
            .enumerate()
            .map(|(place, (_, every))| (Job::Admin(place, 0), 0, pause(&mut rng, *every)));
        let asked = (0..plan.servers.len()).filter(|_| config.state.is_some());
        let all = admin.chain(asked.map(|server| (Job::State, server, Nanos::ZERO)));
        let all = all
            .map(|(job, server, pause)| Errand {
                job,
                server,
                next: now.saturating_add(pause),
                call: None,
                is_fresh: false,
            })
            .collect();
        let rules = config.applied.iter().map(|rule| (APPLIED, rule.clone())).collect();
        let progress = Progress::new(rules, false, plan.servers.iter().map(|server| server.node).collect());
        Self { all, rng, progress, fresh: BTreeSet::new(), goal: None, error: String::new() }
    }

    pub(crate) fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::Member);
    }

    /// Forgets the state of each server that the operator has replaced since the plan got its roster.
    pub(crate) fn follow(&mut self, plan: &Plan, roster: &Roster) {
        let is_replaced = |node| roster.server(node).installs != plan.roster.server(node).installs;
        for host in plan.servers.iter().filter(|host| is_replaced(host.node)) {
            self.progress.forget(host.node);
            self.fresh.remove(&host.node);
        }
    }

    /// Returns the next time at which it has something to do.
    pub(crate) fn next_wakeup(&self) -> Nanos {
        self.all
            .iter()
            .map(|errand| errand.call.as_ref().map_or(errand.next, |call| call.deadline))
            .fold(NEVER, Nanos::min)
    }

    /// Does all that it can do without waiting. `is_idle` says whether the operations have ended, and `revision` is that of etcd.
    pub(crate) fn advance(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
        plan: &Plan,
        is_idle: bool,
        revision: u64,
    ) -> SyscallResult {
        let mut all = std::mem::take(&mut self.all);
        for errand in &mut all {
            if errand.call.is_none() && process.now() >= errand.next {
                errand.call = self.begin(errand, process, config, plan, is_idle, revision)?;
                errand.is_fresh = is_idle;
            }
            let Some(call) = &mut errand.call else { continue };
            let Some((is_ok, text)) = call.poll_reply(process, config)? else { continue };
            if let Some(call) = errand.call.take() {
                self.fresh
                    .extend((errand.is_fresh && is_ok && matches!(errand.job, Job::State)).then_some(call.server));
                call.close(process);
            }
            self.end(errand, process, config, plan, is_ok, &text)?;
        }
        self.all = all;
        Ok(())
    }

    fn begin(
        &mut self,
        errand: &mut Errand,
        process: &mut NativeProcess,
        config: &Config,
        plan: &Plan,
        is_idle: bool,
        revision: u64,
    ) -> SyscallResult<Option<Rpc>> {
        let now = process.now();
        let window = window(config, plan);
        let request = match errand.job {
            Job::Admin(..) if now >= window.as_ref().map_or(START + plan.heals_after, |window| window.end) => {
                errand.next = NEVER;
                return Ok(None);
            }
            Job::Admin(place, _) if window.as_ref().is_none_or(|window| now < window.start) => {
                let first =
                    |window: Range<Nanos>| window.start.saturating_add(pause(&mut self.rng, config.admin[place].1));
                errand.next = window.map_or(now + POLL_INTERVAL, first);
                return Ok(None);
            }
            Job::Admin(place, refusals) => {
                let mut any = || plan.random_server_index(&mut self.rng);
                errand.server = if refusals == 0 { any() } else { plan.next_server_index(errand.server) };
                let (request, node) =
                    (&config.admin[place].0, plan.roster.server(plan.servers[any()].node).number.into());
                let request = match !config.dialect.quirks.basic_placeholders {
                    true => fill_node(request, node),
                    false => request.replace("{node}", &node.to_string()),
                };
                let revision = revision.saturating_sub(self.rng.below(REVISIONS_BACK)).max(1);
                let request = request.replace("{revision}", &revision.to_string());
                // Shrinking makes a step of this line.
                if plan.has_operator && !request.contains('\n') {
                    let server = plan.servers[errand.server].node;
                    super::report(process, &ClientLine::Sends { server, request: request.clone() })?;
                }
                request
            }
            // Replies without an index can be compared only when nothing changes any more.
            Job::State
                if !is_idle && config.applied.is_none() || !plan.active_server_indexes().contains(&errand.server) =>
            {
                errand.next = now + ASK_EVERY;
                return Ok(None);
            }
            Job::State => config.state.clone().unwrap_or_default(),
        };
        Rpc::start(process, config, plan.servers[errand.server], &request).map(Some)
    }

    fn end(
        &mut self,
        errand: &mut Errand,
        process: &mut NativeProcess,
        config: &Config,
        plan: &Plan,
        is_ok: bool,
        text: &str,
    ) -> SyscallResult {
        let (now, server) = (process.now(), plan.servers[errand.server].node);
        errand.next = now + ASK_EVERY;
        let line = match &mut errand.job {
            Job::Admin(_, refusals) if !is_ok && *refusals + 1 < plan.active_server_indexes().len() => {
                (*refusals, errand.next) = (*refusals + 1, now + Nanos::new(1));
                return Ok(());
            }
            Job::Admin(place, refusals) => {
                let (request, every) = &config.admin[*place];
                (*refusals, errand.next) = (0, now.saturating_add(pause(&mut self.rng, *every)));
                let others = config.admin.iter().filter(|_| !config.dialect.quirks.ambiguous_admin_names);
                let name = Admin::name(request, others.map(|(other, _)| other.as_str()));
                ClientLine::Request { name, succeeds: is_ok, server, reply: excerpt(text) }
            }
            Job::State if !is_ok => {
                self.error = format!("s{server}: {}", excerpt(text));
                return Ok(());
            }
            Job::State if self.progress.states().get(&server) == Some(&state(text)) => return Ok(()),
            Job::State => {
                // The client cannot see restarts, which can lower an index. So it treats each reply as the first after a restart.
                if !config.dialect.quirks.ignores_index_regressions {
                    self.progress.restart(server);
                }
                self.progress.read_state(server, &state(text));
                ClientLine::State { server, state: state(text) }
            }
        };
        process.print(format!("{line}\n").as_bytes())
    }

    /// Whether all members have the same state, or have reached the same index, since the last operation.
    ///
    /// The checker fixes that index when the clients end, or in the middle of `settle`. Until then it follows each reply, and so must this.
    pub(crate) fn is_done(&mut self, config: &Config, plan: &Plan, now: Nanos) -> bool {
        let is_member = |node: &u32| plan.roster.server(*node).is_member();
        let members = || self.progress.members().iter().filter(|node| is_member(node));
        if config.state.is_none() || plan.roster.is_busy || members().any(|node| !self.fresh.contains(node)) {
            return config.state.is_none();
        }
        let newest = self.progress.goal();
        let is_fixed = now > START + plan.heals_after + plan.settle / 2;
        let goal = if is_fixed { self.goal.get_or_insert(newest) } else { &newest };
        match config.applied {
            Some(_) => self.progress.lags(goal).all(|lag| !is_member(&lag.node)),
            None => BTreeSet::from_iter(members().filter_map(|node| self.progress.states().get(node))).len() == 1,
        }
    }

    /// Returns the mistake in the cluster file that the replies show.
    pub(crate) fn config_error(&self, config: &Config) -> Option<String> {
        (config.state.is_some() && self.progress.states().is_empty() && !self.error.is_empty())
            .then(|| format!("no server has answered `state`; last error: {}", self.error))
    }
}

/// Returns the time for the requests of `admin`, once its start is known.
fn window(config: &Config, Plan { window, roster, heals_after: healed, .. }: &Plan) -> Option<Range<Nanos>> {
    if config.dialect.quirks.admin_ignores_fault_window {
        return Some(Nanos::ZERO..START + *healed);
    }
    let start = if window.waits { roster.faults_began? } else { 0 };
    let time = |after: u64| START + Nanos::saturating_from_micros(start + after).min(*healed);
    Some(time(window.from)..if window.until == 0 { START + *healed } else { time(window.until) })
}

/// Draws the time until the next request.
fn pause(rng: &mut RandomStream, every: u64) -> Nanos {
    Nanos::new((every / 2).saturating_add(rng.below(every.max(1))))
}
