//! Builds the *account* of a failure: the chain of events that led to a violation (a `Breach`).
//!
//! [`Nodes::account`] takes the events from the recorded runs of a search, or runs the failing seed again. `raftbox
//! replay` has the events already, and calls [`Nodes::account_from_events`]. The crate `raftbox-explain` does the
//! reasoning. This file adds the parts that need the compiled nodes: descriptions of messages, disk reads, stacks and
//! compiler versions. None of these repeats an endless loop.
//!
//! Nodes are either *guests*, which are Raft nodes written for raftbox, or ordinary *programs*.

use super::nodes::{Engine, Nodes, with_engine};
use crate::environment::{ENDS_SEEDS, Environment};
use raftbox_check::{Breach, Caveat, LINEARIZABILITY, is_about_answers};
use raftbox_event::trace::Keep;
use raftbox_event::{EventNumber, NodeId};
use raftbox_explain::evidence::Evidence;
use raftbox_explain::failure::FailureAccount;
use raftbox_explain::view::EventRef;
use raftbox_programs::unwind;
use raftbox_scenario::NameRule;
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine as _, Node as _};
use raftbox_sim::simulation::{Simulation, world_for_events};
use raftbox_sim::stacks::{Events, Wanted};
use raftbox_tools::early_end::failures_of_trial;
use raftbox_tools::hunt::recorded_runs::{LoggedLines, RecordedRun};
use raftbox_tools::value_path;
use std::collections::{BTreeSet, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};

/// The number of guests' log lines that an account can choose from. They are the last ones before the failure.
const LOG_LINES_MAX: usize = 10_000;

impl Nodes {
    /// Returns the hash and the compiler of each module.
    fn versions(&self) -> BTreeSet<String> {
        let modules: Vec<(&[u8], &String)> = match self {
            Self::Guests(guests, _) => guests.all.iter().map(|guest| (&guest.bytes[..], &guest.sha256)).collect(),
            Self::Programs(servers) => servers.modules.iter().map(Vec::as_slice).zip(&servers.sha256).collect(),
        };

        let mut versions = BTreeSet::new();
        for (module, sha256) in modules {
            // The built-in client has a configuration in place of a WebAssembly module, so it has no version.
            if module.starts_with(b"\0asm") {
                let compiler = unwind::compiler_version(module).map(|name| format!(", by {name}"));
                versions.insert(format!("module {sha256:.12}{}", compiler.unwrap_or_default()));
            }
        }
        versions
    }

    /// Returns the account of `breach`, which is one of the `failures` of a run.
    ///
    /// Each call of `events` starts at the first event. `logged` has the log lines of guests, which are not events.
    pub(crate) fn account_from_events<'a>(
        &self,
        header: &'a Header,
        events: &'a dyn Fn() -> Events<'a>,
        breach: &Breach,
        failures: &[Failure],
        logged: impl IntoIterator<Item = (EventRef, NodeId, String)>,
        environment: &Environment,
    ) -> Result<FailureAccount, Abort> {
        // Only a guest can decode its own messages. This spare instance never boots.
        let mut guest = match self.engine()? {
            Engine::Guests(engine) => Some(engine.node(0)?),
            Engine::Programs(_) => None,
        };
        let describe = &mut |message: &[u8]| guest.as_mut()?.describe(message);
        let mut evidence = Evidence::collect(&header.plan, events(), Some(breach), describe);
        for (moment, node, text) in logged {
            evidence.add_logged(moment, node, text);
        }

        // If a server fails after a crash has lost its data, another run finds out what it read from its disk. That
        // run also finds the last line and the last request of a goroutine that exits.
        let mut numbers = BTreeSet::from_iter(evidence.wanted_exits(breach));
        numbers.extend(evidence.wants_reads(breach).then_some(breach.event));
        if let Self::Programs(servers) = self
            && !numbers.is_empty()
            && !breach.is_endless_loop()
        {
            let wanted = Wanted { header, events, numbers };
            let found = unless_interrupted(servers.engine(&servers.disk).stacks(&wanted), &ENDS_SEEDS)?;
            evidence.add_sources(found.unwrap_or_default());
        }

        let mut account = FailureAccount::new(&evidence, breach);
        if let (Self::Programs(servers), LINEARIZABILITY) = (self, &*breach.property)
            && let Some(value) = evidence.deciding_value()
        {
            let world = world_for_events(servers.engine(&servers.disk), header, events())?;
            let path = value_path::follow(&value, &servers.stored_form(), events, breach.event, world);
            account.value = unless_interrupted(path.map(Some), &ENDS_SEEDS)?;
        }
        account.add_earlier_library_bug(failures);
        if header.plan.scenario.client_count() > 0 {
            // Add the later violations, and the harm: their consequences that clients saw.
            account.add_sequel(failures);
        }
        // The lanes are the timelines of the nodes in its picture.
        account.add_lanes(&header.plan.scenario, events(), describe);
        account.versions.extend(self.versions());
        self.add_stacks(&mut account, header, events, environment)?;
        Ok(account)
    }

    /// Returns the account of a failure of a plan. Returns `None` if `interrupted` became true.
    ///
    /// `is_shortened` says whether a search has ended the run early, so that it can lack later `failures`.
    pub(crate) fn account(
        &self,
        header: &Header,
        breach: &Breach,
        failures: &[Failure],
        is_shortened: bool,
        environment: &Environment,
        interrupted: &AtomicBool,
    ) -> Result<Option<FailureAccount>, Abort> {
        // Find the last event that the account needs. For a wrong answer, later answers can show that an operation
        // took effect. For other properties, it is the first harm that a client saw, or else the violation itself.
        let last_event = if is_about_answers(&breach.property) {
            EventNumber::MAX
        } else {
            FailureAccount::harm_of(breach, failures).unwrap_or(breach).event
        };
        let Some(RecordedRun { trace, logged }) = self.run_up_to(header, last_event, breach.event, interrupted)? else {
            return Ok(None);
        };

        let events = &|| Box::new(trace.iter()) as Events<'_>;
        let mut account = self.account_from_events(header, events, breach, failures, logged.0, environment)?;
        if is_shortened {
            account.note_early_end(failures);
        }
        self.try_ext4(header, &mut account, interrupted)?;
        Ok(Some(account))
    }

    /// Returns the run of a plan up to the step that has `last_event`, with the last log lines up to `last_logged`. It
    /// runs the plan only if that is not recorded. Returns `None` if `interrupted` became true.
    pub(crate) fn run_up_to(
        &self,
        header: &Header,
        last_event: EventNumber,
        last_logged: EventNumber,
        interrupted: &AtomicBool,
    ) -> Result<Option<RecordedRun>, Abort> {
        if let Some(mut run) = self.recorded_runs().and_then(|runs| runs.up_to(header, last_event)) {
            run.logged.0.retain(|(moment, ..)| moment.number() <= last_logged);
            return Ok(Some(run));
        }

        let mut logged = VecDeque::new();
        let trace = with_engine!(self.engine()?, |engine| {
            let mut run = Simulation::start(engine, header, Keep::All)?;
            while run.record().trace.events() <= last_event.get() {
                let step_result = run.step_with_log(|event, lines| {
                    if event.number() <= last_logged {
                        let moment = event.moment();
                        logged.extend(lines.iter().map(|line| (moment, line.node, line.line.clone())));
                        logged.drain(..logged.len().saturating_sub(LOG_LINES_MAX));
                    }
                });
                match unless_interrupted(step_result.map(Some), interrupted)? {
                    Some(true) => {}
                    Some(false) => break,
                    None => return Ok(None),
                }
            }
            run.record().trace.clone()
        });
        Ok(Some(RecordedRun { trace, logged: LoggedLines(logged.into()) }))
    }

    /// Runs the plan with the rules of ext4, if a crash before the failure can have lost file names that ext4 keeps.
    fn try_ext4(&self, header: &Header, account: &mut FailureAccount, interrupted: &AtomicBool) -> Result<(), Abort> {
        if !account.breach.caveats.contains(&Caveat::PosixNames) || account.breach.is_endless_loop() {
            return Ok(());
        }

        let mut changed = header.clone();
        changed.plan.scenario.disk.names = Some(NameRule::Ext4);
        let original = Some(&account.breach);
        let result = with_engine!(self.engine()?, |engine| failures_of_trial(engine, &changed, original, interrupted));
        if let Some(failures) = unless_interrupted(result, interrupted)? {
            account.add_ext4_trial(&failures);
        }
        Ok(())
    }
}

/// Discards the result after an interrupt, which can abort a program in the middle of its turn. That abort is no error.
pub(super) fn unless_interrupted<T>(
    result: Result<Option<T>, Abort>,
    interrupted: &AtomicBool,
) -> Result<Option<T>, Abort> {
    if interrupted.load(Ordering::Relaxed) { Ok(None) } else { result }
}
