//! The built-in scenarios, as the bundler lists them and leaves them beside the page.

use super::{FIRST, Goal, Page, branches, session};
use crate::page::browser;
use crate::settings;
use leptos::prelude::*;
use raftbox_event::Micros;
use raftbox_scenario::parted;
use raftbox_tools::run_file::RunFile;
use serde::Deserialize;
use std::cell::RefCell;

/// A built-in scenario.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub(crate) struct Listed {
    pub(crate) name: String,
    pub(crate) about: String,
    /// Whether there is a lesson about it.
    pub(crate) lesson: bool,
    pub(crate) variants: Vec<Variant>,
}

/// A variant of one.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub(crate) struct Variant {
    pub(crate) name: String,
    pub(crate) about: String,
    /// What is wrong with the node that runs it, if it is a broken one.
    pub(crate) broken: Option<String>,
    /// The broken nodes that run it.
    pub(crate) guests: Vec<String>,
}

impl Variant {
    /// Whether the page has what runs it.
    pub(crate) fn is_here(&self) -> bool {
        self.guests.iter().all(|name| browser::holds(&format!("guests/{name}.wasm")))
    }
}

/// What is known of the built-in scenarios, for all components.
#[derive(Clone, Copy)]
pub(crate) struct Known {
    /// The list.
    pub(crate) listed: RwSignal<Vec<Listed>>,
    /// The settings of the run that differ from those of its scenario.
    pub(crate) settings: RwSignal<Vec<String>>,
}

/// Loads the list, and makes it known to all components.
pub(crate) fn provide(page: Page) {
    let listed = list(page);
    provide_context(Known { listed, settings: changed(page, listed) });
}

thread_local! {
    /// The names of those that were opened from the list.
    static OPENED: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// Whether a scenario that is shown is a built-in one.
pub(crate) fn is_listed(name: &str) -> bool {
    OPENED.with_borrow(|opened| opened.iter().any(|known| known == name))
}

/// Opens a built-in scenario under a seed, at a place in it.
pub(crate) fn open(page: Page, name: &str, seed: u64, goal: Goal) {
    open_then(page, name, seed, goal, || ());
}

/// The same, and then does something.
pub(crate) fn open_then(page: Page, name: &str, seed: u64, goal: Goal, then: impl FnOnce() + 'static) {
    let path = format!("scenarios/{}.run", name.replace(':', "."));
    let name = name.to_owned();
    let is_wanted = page.begin_download();
    browser::load(&path.clone(), move |read| match read.map(|file| RunFile::read(&file)) {
        _ if !is_wanted() => {}
        Ok(Ok(file)) => {
            let mut plan = file.header().plan;
            plan.seed = seed;
            if let Some(guest) = session::user_guest() {
                plan.scenario.fit_guest(&guest.declaration);
            }
            OPENED.with_borrow_mut(|opened| opened.push(name));
            branches::once_loaded(page, &plan.clone(), move || {
                branches::open_run(page, session::RunSpec::new(plan), goal, then);
            });
        }
        Ok(Err(error)) => page.fail(format!("{path}: {error}.")),
        Err(problem) => page.fail(problem),
    });
}

/// Opens the run that the page begins with if the one that was asked for cannot be opened, and says why; tells whether not even that
/// is possible.
pub(crate) fn open_first_if_none(page: Page) -> RwSignal<bool> {
    let is_lost = RwSignal::new(false);
    Effect::new(move |tried: Option<bool>| {
        let tried = tried.unwrap_or(false);
        let Some(problem) = page.problem.get() else { return tried };
        if page.run.get_untracked() != 0 {
            return tried;
        }
        if tried {
            is_lost.set(true);
        } else {
            open_then(page, FIRST, 1, Goal::Opening, move || page.fail(problem));
        }
        true
    });
    is_lost
}

/// Shows a scenario under seed 1, to which nobody has done anything, at a time. It plays from there, or waits.
pub(crate) fn play(page: Page, name: &str, from: Micros, waits: bool) {
    let is_shown = session::with(|session| {
        let plan = &session.header().plan;
        plan.scenario.name == name && plan.seed == 1 && plan.interventions.is_empty()
    });
    if is_shown == Some(true) && !page.is_loading.get_untracked() {
        return page.play_from(from, waits);
    }
    open_then(page, name, 1, Goal::At(from), move || page.play_from(from, waits));
}

/// The settings of the run that differ from its built-in scenario. A run of somebody's own scenario has none.
fn changed(page: Page, list: RwSignal<Vec<Listed>>) -> RwSignal<Vec<String>> {
    let changed = RwSignal::new(Vec::new());
    Effect::new(move |_| {
        page.run.track();
        changed.set(Vec::new());
        let Some(ours) = session::with(|session| session.header().plan.scenario.clone()) else { return };
        let is_plain = is_listed(&ours.name) && page.recorded.with_untracked(Option::is_none);
        if is_plain || find(&list.read(), &ours.name).is_none() {
            return;
        }
        let run = page.run.get_untracked();
        browser::load(&format!("scenarios/{}.run", ours.name.replace(':', ".")), move |read| {
            let theirs = read.ok().and_then(|file| RunFile::read(&file).ok());
            if let Some(theirs) = theirs
                && page.run.get_untracked() == run
            {
                changed.set(settings::changed(&theirs.header().plan.scenario, &ours));
            }
        });
    });
    changed
}

/// The list, as soon as it is there.
fn list(page: Page) -> RwSignal<Vec<Listed>> {
    let listed = RwSignal::new(Vec::new());
    browser::load("scenarios/list.json", move |read| {
        let list = read
            .and_then(|bytes| serde_json::from_slice(&bytes).map_err(|error| format!("scenarios/list.json: {error}")));
        match list {
            Ok(list) => listed.set(list),
            Err(problem) => page.fail(problem),
        }
    });
    listed
}

/// The listed scenario that is shown, and the variant of it.
pub(crate) fn find(list: &[Listed], name: &str) -> Option<(Listed, Option<Variant>)> {
    let (whole, variant) = parted(name);
    let listed = list.iter().find(|item| item.name == whole)?.clone();
    let variant = listed.variants.iter().find(|item| Some(item.name.as_str()) == variant).cloned();
    Some((listed, variant))
}
