//! Runs a failing plan again, with all its events, for the account of the failure.

use super::inquiry::unless_ended;
use super::{Engine, Nodes, with_engine};
use crate::environment::{ENDS_SEEDS, Environment};
use raftbox_check::{Breach, LINEARIZABILITY};
use raftbox_event::trace::Keep;
use raftbox_event::{EventNumber, NodeId};
use raftbox_explain::evidence::Evidence;
use raftbox_explain::failure::FailureAccount;
use raftbox_explain::view::EventRef;
use raftbox_programs::unwind;
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine as _, Node as _};
use raftbox_sim::simulation::{Record, Simulation};
use raftbox_sim::stacks::{Events, Wanted};
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

/// The most lines of guests that an account chooses from. They are the last ones before the failure.
const LOGGED_MAX: usize = 10_000;

impl Nodes {
    /// Returns the hash and the compiler of each module.
    fn versions(&self) -> BTreeSet<String> {
        let modules: Vec<(&[u8], &String)> = match self {
            Self::Guests(guests, _) => guests.all.iter().map(|guest| (&guest.bytes[..], &guest.sha256)).collect(),
            Self::Programs(servers) => servers.modules.iter().map(Vec::as_slice).zip(&servers.sha256).collect(),
        };
        let version = |(module, sha256)| {
            let compiler = unwind::compiler(module).map(|name| format!(", by {name}"));
            format!("module {sha256:.12}{}", compiler.unwrap_or_default())
        };
        // The built-in client has a configuration in place of a WebAssembly module, so it has no version.
        modules.into_iter().filter(|(module, _)| module.starts_with(b"\0asm")).map(version).collect()
    }

    /// Returns the account of one of the `failures` in these events.
    pub(crate) fn account_of<'a>(
        &self,
        header: &'a Header,
        events: &'a dyn Fn() -> Events<'a>,
        breach: &Breach,
        failures: &[Failure],
        logged: impl IntoIterator<Item = (EventRef, NodeId, String)>,
        environment: &Environment,
    ) -> Result<FailureAccount, Abort> {
        let mut guest = match self.engine()? {
            Engine::Guests(engine) => Some(engine.node(0)?),
            Engine::Programs(_) => None,
        };
        let describe = &mut |message: &[u8]| guest.as_mut()?.describe(message);
        let mut evidence = Evidence::collect(&header.plan, events(), Some(breach), describe);
        logged.into_iter().for_each(|(moment, node, text)| evidence.add_logged(moment, node, text));
        if let Self::Programs(servers) = self
            && evidence.wants_reads(breach)
        {
            let wanted = Wanted { header, events, numbers: [breach.event].into() };
            let found = unless_ended(servers.engine(&servers.disk).stacks(&wanted), &ENDS_SEEDS)?;
            evidence.add_reads(found.unwrap_or_default().reads);
        }

        let mut account = FailureAccount::new(&evidence, breach);
        if header.plan.scenario.client_count() > 0 {
            account.add_sequel(failures);
        }
        account.add_lanes(&header.plan.scenario, events(), describe);
        account.versions.extend(self.versions());
        self.add_stacks(&mut account, header, events, environment)?;
        Ok(account)
    }

    /// Runs a plan again, and returns the account of its failure. Returns `None` after an interrupt.
    pub(crate) fn account(
        &self,
        header: &Header,
        breach: &Breach,
        failures: &[Failure],
        environment: &Environment,
    ) -> Result<Option<FailureAccount>, Abort> {
        // Later answers can show that an operation took effect.
        let last = if breach.property == LINEARIZABILITY {
            EventNumber::MAX
        } else {
            FailureAccount::harm_of(breach, failures).unwrap_or(breach).event
        };
        let mut logged = std::collections::VecDeque::new();
        let record: Record = with_engine!(self.engine()?, |engine| {
            let mut run = Simulation::start(engine, header, Keep::All)?;
            while run.record().trace.events() <= last.get()
                && run.step_with_log(|seen, lines| {
                    let moment = seen.moment();
                    let lines = lines.iter().filter(|_| seen.number() <= breach.event);
                    logged.extend(lines.map(|line| (moment, line.node, line.line.clone())));
                    logged.drain(..logged.len().saturating_sub(LOGGED_MAX));
                })?
            {
                if ENDS_SEEDS.load(Ordering::Relaxed) {
                    return Ok(None);
                }
            }
            run.record().clone()
        });

        let mut account =
            self.account_of(header, &|| Box::new(record.trace.iter()), breach, failures, logged, environment)?;
        self.try_ext4(header, &mut account, &ENDS_SEEDS)?;
        Ok(Some(account))
    }
}
