//! Another run beside the one that is shown: a branch, or the same run with a [rule](super::rule) that its nodes break. It is made a
//! little at a time. This tells where the two part.
//!
//! Two branches are equal up to the first event that differs, so until then they are compared event by event. After it
//! their events have different numbers, so they are compared by time. Only one other run is open at a time, since a
//! browser has room for few.

use super::session::{self, RunSpec, Session};
use super::{Page, STEPS_PER_SLICE, branches};
use leptos::prelude::*;
use raftbox_event::Micros;
use raftbox_explain::timeline::Entry;
use raftbox_tools::branch::BranchId;
use std::cell::Cell;
use std::time::Duration;

/// The kind of the other run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Other {
    /// Another branch.
    Branch(BranchId),
    /// The same run, with the rule. Somebody has guessed whether its promise is broken, too.
    Rule { breaks: bool },
}

/// The run that is shown beside the other one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Beside {
    pub(crate) other: Other,
    /// Counts what was shown beside, so that what grows knows when it is no longer wanted.
    pub(crate) opened: u64,
    /// How many of its events are known.
    pub(crate) known: u64,
    /// Whether it is known to its end.
    pub(crate) over: bool,
}

thread_local! {
    /// How often something was shown beside. It never goes back, so that what still grows of an earlier one knows that it is over.
    static OPENED: Cell<u64> = const { Cell::new(0) };
}

/// Shows a branch beside the one that is shown.
pub(crate) fn open(page: Page, branch: BranchId) {
    if let Some(run) = branches::run(branch) {
        open_run(page, run, Other::Branch(branch));
    }
}

/// Shows a run beside the one that is shown.
pub(super) fn open_run(page: Page, run: RunSpec, other: Other) {
    let done = move |run: Result<_, _>| match run.and_then(session::open_beside) {
        Ok(()) => show(page, other),
        Err(problem) => page.fail(problem),
    };
    session::fetch_if_needed(run, Box::new(done));
}

fn show(page: Page, other: Other) {
    let opened = OPENED.with(|opened| opened.replace(opened.get() + 1));
    page.beside.set(Some(Beside { other, opened, known: 0, over: false }));
    grow(page, opened);
}

/// Shows one branch alone again.
pub(crate) fn close(page: Page) {
    session::close_beside();
    if page.beside.with_untracked(Option::is_some) {
        page.beside.set(None);
    }
}

/// Compares what is shown with the branch that it left, or stops comparing.
pub(crate) fn compare(page: Page) {
    if page.beside.with_untracked(Option::is_some) {
        return close(page);
    }
    let parent = branches::list().into_iter().find(|branch| branch.shown).and_then(|branch| branch.parent);
    match parent {
        Some(parent) => open(page, parent),
        None => page.fail("There is no other branch to compare with. Change the run first."),
    }
}

/// Simulates on, a little at a time, until the run is over or something else is shown.
fn grow(page: Page, opened: u64) {
    let wanted = |beside: &Option<Beside>| beside.as_ref().is_some_and(|beside| beside.opened == opened);
    if !page.beside.with_untracked(wanted) {
        return;
    }
    match session::with_beside(|session| {
        session.advance(STEPS_PER_SLICE).map(|more| (more, session.recording().events()))
    }) {
        Some(Ok((more, known))) => {
            page.beside.update(|beside| {
                if let Some(beside) = beside {
                    (beside.known, beside.over) = (known, !more);
                }
            });
            if more {
                set_timeout(move || grow(page, opened), Duration::ZERO);
            }
        }
        Some(Err(problem)) => page.fail(problem),
        None => {}
    }
}

/// Where two runs part: the event, when it is, and what it is in each.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Parting {
    pub(crate) event: u64,
    pub(crate) at: Micros,
    pub(crate) here: String,
    pub(crate) beside: String,
}

/// Makes known to all components where the two runs part; there is nothing to know as long as they do not, or there is one.
pub(crate) fn provide(page: Page) {
    let known = Memo::new(move |_| page.beside.read().as_ref().map(|beside| (beside.opened, beside.known)));
    let parting = Memo::new(move |_| {
        known.get()?;
        let _ = (page.run.get(), page.known_events.get());
        find()
    });
    provide_context(parting);
}

/// Where the run that is shown and the one beside it part.
pub(crate) fn parting() -> Memo<Option<Parting>> {
    expect_context()
}

fn find() -> Option<Parting> {
    let parting = session::with_both(|shown, beside| {
        let (shown, beside) = (shown.recording(), beside.recording());
        let event = shown.parts_from(beside)?;
        let text = |sentence: Option<Entry>| sentence.map(|entry| entry.text).unwrap_or_default();
        let (here, beside) = (text(shown.sentence(event)), text(beside.sentence(event)));
        Some(Parting { event, at: shown.event(event)?.0, here, beside })
    });
    parting.flatten()
}

/// How many events of the other run are shown along with so many of the one that is shown: as many, as long as the two are
/// the same; from there on, those that have happened by then.
pub(crate) fn along(beside: &Session, parting: Option<&Parting>, events: u64, at: Micros) -> u64 {
    match parting {
        Some(parting) if events > parting.event => beside.recording().events_at(at),
        _ => events,
    }
}
