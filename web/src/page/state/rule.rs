//! The same run with the rule that its nodes break: the same seed and the same acts, one rule apart.

use super::beside::{self, Other};
use super::session::{self, RunSpec, Session};
use super::{Page, library};
use crate::page::browser;
use leptos::prelude::*;
use raftbox_event::Micros;
use raftbox_event::units::Span;
use raftbox_explain::view::marker::Kind;
use raftbox_scenario::parted;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::When;
use raftbox_tools::run_file::RunFile;

/// How long before the promise is broken both runs begin to play, and how long after that they stop.
const AROUND: (Micros, Micros) = (300_000, 20_000);

/// When a promise is broken in the run, if that is known.
pub(crate) fn broken_at(session: &Session) -> Option<Micros> {
    session.recording().tables().ticks.of(Kind::Violation).first().map(|tick| tick.moment.at)
}

/// Whether the nodes lack a rule: they run a guest with a bug, or other settings than the scenario has.
pub(crate) fn lacks_one(page: Page) -> Memo<bool> {
    let library::Known { settings, .. } = expect_context();
    Memo::new(move |_| {
        page.run.track();
        // The node of a user may follow rules of its own.
        let has_bug = |session: &mut Session| session::has_planted_bug(session.header());
        session::user_guest().is_none() && (!settings.read().is_empty() || session::with(has_bug).unwrap_or(false))
    })
}

/// The plan that is shown. What was done at an event is done at its time: the other run has other events.
fn timed(session: &Session) -> Plan {
    let mut plan = session.header().plan.clone();
    for step in &mut plan.interventions {
        if let When::After(events) = step.when {
            let before = session.recording().event(events.saturating_sub(1));
            step.when = When::At(Span(before.map_or(0, |(at, _)| at)));
        }
    }
    plan
}

/// Shows the same run with the rule beside the one that is shown, and plays both to where the promise is broken.
pub(crate) fn open(page: Page, breaks: bool) {
    let Some(mut plan) = session::with(|session| timed(session)) else { return };
    let scenario = &mut plan.scenario;
    scenario.expect = None;
    if scenario.guests().iter().any(Option::is_some) {
        scenario.guest = None;
        scenario.version.iter_mut().for_each(|version| version.guest = None);
        return show(page, plan, breaks);
    }
    let path = format!("scenarios/{}.run", parted(&scenario.name).0);
    browser::load(&path, move |read| match read.map(|file| RunFile::read(&file)) {
        Ok(Ok(file)) => {
            plan.scenario.node = file.header().plan.scenario.node;
            show(page, plan, breaks);
        }
        Ok(Err(error)) => page.fail(error.to_string()),
        Err(problem) => page.fail(problem),
    });
}

fn show(page: Page, plan: Plan, breaks: bool) {
    beside::open_run(page, RunSpec::new(plan), Other::Rule { breaks });
    if let Some(at) = session::with(|session| broken_at(session)).flatten() {
        page.play_between(at.saturating_sub(AROUND.0), at + AROUND.1);
    }
}
