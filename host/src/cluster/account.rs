//! Runs a failing plan again, with all its events, for the account of the failure.

use super::{Engine, Nodes, with_engine};
use crate::environment::{ENDS_SEEDS, Environment};
use raftbox_check::{Breach, LINEARIZABILITY};
use raftbox_event::NodeId;
use raftbox_event::trace::Keep;
use raftbox_explain::evidence::Evidence;
use raftbox_explain::failure::FailureAccount;
use raftbox_explain::view::EventRef;
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine as _, Node as _};
use raftbox_sim::simulation::{Record, Simulation};
use raftbox_sim::stacks::Events;
use std::sync::atomic::Ordering;

/// The most lines of guests that an account chooses from. They are the last ones before the failure.
const LOGGED_MAX: usize = 10_000;

impl Nodes {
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
        let mut evidence =
            Evidence::collect(&header.plan, events(), Some(breach), &mut |message| guest.as_mut()?.describe(message));
        logged.into_iter().for_each(|(moment, node, text)| evidence.add_logged(moment, node, text));
        let mut account = FailureAccount::new(&evidence, breach);
        if header.plan.scenario.client_count() > 0 {
            account.add_sequel(failures);
        }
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
        let last = if breach.property == LINEARIZABILITY { u64::MAX } else { breach.event };
        let mut logged = std::collections::VecDeque::new();
        let record: Record = with_engine!(self.engine()?, |engine| {
            let mut run = Simulation::start(engine, header, Keep::All)?;
            while run.record().trace.events() <= last
                && run.step_with_log(|seen, lines| {
                    let moment = EventRef { event: seen.index, at: seen.at };
                    let lines = lines.iter().filter(|_| seen.index <= breach.event);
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
        self.account_of(header, &|| Box::new(record.trace.iter()), breach, failures, logged, environment).map(Some)
    }
}
