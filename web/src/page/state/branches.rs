//! Which runs are opened, what people do to them, and the branches that come of it.
//!
//! When another run is opened the branches of the one before are kept, and so they are when the tab is loaded anew; whoever
//! opens one of their runs again finds them. Nothing changes here before the run that is to be shown is known to open: a
//! tree, its names and the branch that is shown stay as they are if it does not.

use super::beside::Other;
use super::session::{RunSpec, UserGuest};
use super::{Goal, Page, Recorded, Then, around, beside, library, session};
use crate::compat;
use crate::guest::Admitted;
use crate::page::browser;
use leptos::prelude::*;
use raftbox_event::Micros;
use raftbox_explain::timeline::seconds;
use raftbox_scenario::builds::is_module;
use raftbox_scenario::compat::kept_releases::{RELEASES, Release};
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::{Act, Step};
use raftbox_tools::branch::{BranchId, Tree};
use raftbox_tools::run_file::RunFile;
use serde::{Deserialize, Serialize};
use std::cell::RefCell;

/// Every course of a run that was opened.
#[derive(Clone, Serialize, Deserialize)]
struct Kept {
    /// The hashes of the guests that run it.
    guests: Vec<String>,
    /// The bytes with which the digest of the first branch starts, if it was recorded with others than today's.
    #[serde(default)]
    identity: Option<Vec<u8>>,
    tree: Tree,
    shown: BranchId,
    /// When each branch left its parent, and how far it is known.
    spans: Vec<(Micros, Micros)>,
}

thread_local! {
    static KEPT: RefCell<Option<Kept>> = const { RefCell::new(None) };
    /// Those of runs that were opened before, if anything was done to them; the last one comes last.
    static FORMER: RefCell<Vec<Kept>> = const { RefCell::new(Vec::new()) };
}

impl Kept {
    /// The branch that has this plan.
    fn branch(&self, plan: &Plan) -> Option<BranchId> {
        self.tree.iter().map(|(id, _)| id).find(|id| self.tree.plan(*id) == Ok(plan.store()))
    }

    /// The run of a branch.
    fn run(&self, id: BranchId) -> Option<RunSpec> {
        let run = RunSpec::of(Header::by(self.tree.plan(id).ok()?.load(), self.guests.clone()));
        let identity = if id == 0 { self.identity.clone() } else { None };
        Some(RunSpec { identity: identity.unwrap_or(run.identity), header: run.header, recorded: None })
    }

    /// Whether anything was done to the run.
    fn branches(&self) -> bool {
        self.tree.iter().count() > 1
    }
}

/// What was kept when the page was loaded before, in this tab.
pub(crate) fn remember() {
    let stored = browser::remembered();
    if let Ok(former) = serde_json::from_slice::<Vec<Kept>>(stored.as_bytes()) {
        // What was stored by another build may not fit together.
        let sound = |kept: &Kept| {
            let count = kept.tree.iter().count();
            kept.spans.len() == count && (kept.shown as usize) < count
        };
        FORMER.set(former.into_iter().filter(sound).collect());
    }
}

/// The branches that a run is one of, if there are any, and which it is; else a tree of its own.
fn at_hand(RunSpec { header, identity, .. }: &RunSpec) -> Kept {
    let Header { plan, guests, .. } = header;
    let fits = |kept: &Kept| kept.guests == *guests && kept.branch(plan).is_some();
    let found = kept()
        .filter(fits)
        .or_else(|| FORMER.with_borrow(|former| former.iter().rev().find(|kept| fits(kept)).cloned()));
    let identity = Some(identity.clone()).filter(|identity| *identity != header.bytes());
    let (guests, tree) = (guests.clone(), Tree::new(plan.store()));
    let mut kept = found.unwrap_or_else(|| Kept { guests, identity, tree, shown: 0, spans: vec![(0, 0)] });
    kept.shown = kept.branch(plan).unwrap_or(0);
    kept
}

/// Opens the run of a plan by the guests in use, at a place in it; `false` if it cannot be opened.
pub(crate) fn open(page: Page, plan: &Plan, goal: Goal) -> bool {
    open_run(page, RunSpec::new(plan.clone()), goal, || ())
}

/// Opens a run, at a place in it, and then does something; `false` if it cannot be opened.
pub(crate) fn open_run(page: Page, run: RunSpec, goal: Goal, then: impl FnOnce() + 'static) -> bool {
    open_then(page, run, goal, Box::new(then))
}

fn open_then(page: Page, run: RunSpec, goal: Goal, then: Then) -> bool {
    let (opened, before) = (at_hand(&run), kept());
    let opens = move || {
        beside::close(page);
        FORMER.with_borrow_mut(|former| {
            former.extend(before.filter(Kept::branches));
            // It is shown now, and may grow; so it is no former one. Others may have a branch with the same plan.
            former.retain(|kept| kept.guests != opened.guests || kept.tree != opened.tree);
        });
        keep(page, opened);
        then();
    };
    page.show(run, goal, Box::new(opens))
}

/// The former runs to which something was done: what they are called, and the plan that was shown last.
pub(crate) fn former() -> Vec<(String, Plan)> {
    // The usual guest is the one that it was; others that a plan names can be had again.
    let is_here = |kept: &&Kept| {
        let is_usual =
            |plan: Plan| session::first_missing_guest(&plan).is_some() || session::guest_hashes(&plan) == kept.guests;
        kept.tree.plan(kept.shown).is_ok_and(|plan| is_usual(plan.load()))
    };
    let describe = |kept: &Kept| {
        let plan = kept.tree.plan(kept.shown).ok()?.load();
        let count = kept.tree.iter().count();
        Some((format!("{}, seed {}, {count} branches", plan.scenario.name, plan.seed), plan))
    };
    FORMER.with_borrow(|former| former.iter().rev().filter(is_here).filter_map(describe).collect())
}

/// Opens another seed of the shown run of programs.
pub(crate) fn open_seed(page: Page, seed: u64) {
    let Some(Header { mut plan, guests, .. }) = session::with(|session| session.header().clone()) else { return };
    plan.seed = seed;
    plan.interventions.clear();
    open_run(page, RunSpec::of(Header::by(plan, guests)), Goal::Violation, || ());
}

/// Has the guests that a plan names loaded, and then does something; at once, if they are here.
pub(crate) fn once_loaded(page: Page, plan: &Plan, then: impl FnOnce() + 'static) {
    load_guests(
        plan.clone(),
        Box::new(move |loaded| match loaded {
            Ok(()) => then(),
            Err(problem) => page.fail(problem),
        }),
    );
}

/// Has the guests that a plan names loaded; `then` receives what went wrong, if anything did.
fn load_guests(plan: Plan, then: Box<dyn FnOnce(Result<(), String>)>) {
    let Some(name) = session::first_missing_guest(&plan) else { return then(Ok(())) };
    browser::bring_from(&format!("guests/{name}.wasm"), plan.scenario.arena.0, move |read| match read {
        Ok(admitted) => {
            let sha256 = Admitted::read(&admitted).map(|guest| guest.sha256);
            session::register_named_guest(name, sha256.unwrap_or_default());
            load_guests(plan, then);
        }
        Err(problem) => then(Err(problem)),
    });
}

/// Opens the run of a plan, at a place in it, once the guests that it names are here.
pub(crate) fn load(page: Page, plan: Plan, goal: Goal) {
    once_loaded(page, &plan.clone(), move || {
        open(page, &plan, goal);
    });
}

/// Opens the run of a run file, at a place in it.
pub(crate) fn open_file(page: Page, bytes: &[u8], goal: Goal) {
    match RunFile::read(bytes) {
        Ok(file) => open_recorded(page, file, goal, Box::new(|_| ())),
        Err(error) => page.fail(format!("{error}.")),
    }
}

/// Opens the run of a run file as it was recorded: its guests are here, or in the file, or they are those of an earlier release, or the
/// broken nodes that its scenario names. `then` receives whether it is open.
pub(crate) fn open_recorded(page: Page, file: RunFile, goal: Goal, then: Box<dyn FnOnce(bool)>) {
    if file.head.header.plan.scenario.has_programs() || raftbox_explain::watched_run::is_one(&file.header()) {
        return open_programs(page, file, goal, then);
    }
    let Header { plan, guests, .. } = &file.header();
    let Some(missing) = guests.iter().find(|hash| !session::is_guest_loaded(hash)).cloned() else {
        // Other seeds of the scenario need its modules too.
        for (name, hash) in plan.scenario.guests().into_iter().zip(guests) {
            if let Some(name) = name.filter(|name| is_module(name)) {
                session::register_named_guest(name.to_owned(), hash.clone());
            }
        }
        let version = release(&file);
        let run = RunSpec { identity: file.identity().to_vec(), header: file.header(), recorded: None };
        let recorded = version.map(|version| Recorded { version, run: run.clone(), current: false });
        let then = std::rc::Rc::new(RefCell::new(Some(then)));
        let opened = std::rc::Rc::clone(&then);
        let is_open = open_run(page, run, goal, move || {
            page.recorded.set(recorded);
            if let Some(then) = opened.take() {
                then(true);
            }
        });
        if let Some(then) = then.take()
            && !is_open
        {
            then(false);
        }
        return;
    };
    let arena = plan.scenario.arena.0;
    let held = file.guests().iter().find(|guest| guest.sha256 == missing).map(|guest| guest.gzip.clone());
    let path = format!("guests/{}.wasm.gz", missing.get(..8).unwrap_or_default());
    browser::bring_packed(&path, &held.unwrap_or_default(), arena, move |read| {
        let came = read.ok().and_then(|admitted| Admitted::read(&admitted));
        if came.is_some_and(|guest| guest.sha256 == missing) {
            return open_recorded(page, file, goal, then);
        }
        let plan = file.header().plan.clone();
        let has_more = session::first_missing_guest(&plan).is_some();
        load_guests(
            plan,
            Box::new(move |loaded| {
                if has_more && loaded.is_ok() {
                    return open_recorded(page, file, goal, then);
                }
                let here = session::default_guest_hash();
                page.fail(format!(
                    "This run was made with another guest, {missing}; open that guest first: the one here is {here}."
                ));
                then(false);
            }),
        );
    });
}

/// Opens the recorded run of some programs.
fn open_programs(page: Page, file: RunFile, goal: Goal, then: Box<dyn FnOnce(bool)>) {
    let is_wanted = page.begin_download();
    browser::programs(&file.write(), false, move |read| match read {
        _ if !is_wanted() => {}
        Ok((_, account)) => {
            open_run(page, RunSpec::recorded(file, &account), goal, move || then(true));
        }
        Err(problem) => page.fail(problem),
    });
}

/// Returns the version of the earlier release that recorded a run.
fn release(file: &RunFile) -> Option<&'static str> {
    let format = file.header().format_of(file.identity());
    let has_its_node = |release: &&Release| file.head.header.guests.iter().any(|hash| hash == release.guest);

    // Two releases can have the same node, so the format decides which one is tried first.
    if let Some(release) = compat::release_of_format(format).into_iter().chain(RELEASES).find(has_its_node) {
        // A release may have had the node of today.
        let is_current = file.identity() == file.header().bytes() && release.guest == session::built_in_hash();
        if !is_current {
            return Some(release.version);
        }
    }
    compat::version_by_format_alone(format)
}

/// Runs the plan of a recorded run with the current node, or shows the recorded run again, at the same time.
pub(crate) fn toggle_release(page: Page) {
    let Some(Recorded { version, run, current }) = page.recorded.get_untracked() else { return };
    let plan = run.header.plan.clone();
    let goal = Goal::At(page.time.get_untracked());
    once_loaded(page, &plan.clone(), move || {
        let opened = if current { run.clone() } else { RunSpec::new(plan) };
        open_run(page, opened, goal, move || page.recorded.set(Some(Recorded { version, run, current: !current })));
    });
}

/// Runs what is shown anew by a guest, or by the built-in one. What was shown stays if it cannot.
pub(crate) fn run_by(page: Page, guest: Option<UserGuest>) {
    let Some(mut plan) = session::with(|session| session.header().plan.clone()) else { return };
    // What was done to the other guest's run was done after so many of its events.
    plan.interventions.clear();
    if library::is_listed(&plan.scenario.name) {
        match &guest {
            Some(guest) => plan.scenario.fit_guest(&guest.declaration),
            // What is shown was fitted to the other guest.
            None => {
                session::set_user_guest(None);
                return library::open(page, &plan.scenario.name, plan.seed, Goal::Violation);
            }
        }
    }
    let before = session::user_guest();
    session::set_user_guest(guest);
    if !open(page, &plan, Goal::Violation) {
        session::set_user_guest(before);
    }
}

fn keep(page: Page, kept: Kept) {
    FORMER.with_borrow(|former| {
        let all: Vec<&Kept> = former.iter().chain([&kept]).filter(|kept| kept.branches()).collect();
        if !browser::store(&serde_json::to_string(&all).unwrap_or_default()) {
            page.fail(
                "The browser has no room for these branches, so they are lost when the page is reloaded. Save the runs that matter.",
            );
        }
    });
    KEPT.set(Some(kept));
    page.branch_revision.update(|changes| *changes += 1);
}

/// The branches, with what is known of the one that is shown.
fn kept() -> Option<Kept> {
    let end = session::with(|session| session.recording().at()).unwrap_or(0);
    let mut kept = KEPT.with_borrow(Clone::clone)?;
    let span = &mut kept.spans[kept.shown as usize];
    span.1 = span.1.max(end);
    Some(kept)
}

/// A branch, for people.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Listed {
    pub(crate) id: BranchId,
    pub(crate) name: String,
    /// The branch that it left.
    pub(crate) parent: Option<BranchId>,
    /// When it left it, and how far it is known.
    pub(crate) span: (Micros, Micros),
    pub(crate) shown: bool,
}

/// The branches, those that were there first before others.
pub(crate) fn list() -> Vec<Listed> {
    let Some(Kept { tree, shown, spans, .. }) = kept() else { return Vec::new() };
    let row = |(id, branch): (BranchId, &raftbox_tools::branch::Branch)| Listed {
        id,
        name: branch.name.clone(),
        parent: branch.parent.map(|fork| fork.branch),
        span: spans[id as usize],
        shown: id == shown,
    };
    tree.iter().map(row).collect()
}

/// The run of a branch.
pub(crate) fn run(id: BranchId) -> Option<RunSpec> {
    kept()?.run(id)
}

/// Does something to the run at the time that is shown, and goes on from there in the branch that comes of it.
pub(crate) fn act(page: Page, act: Act) {
    // Whoever is quicker than the run acts in the one that is coming.
    page.finish_loading();
    if page.is_loading.get_untracked() {
        return;
    }
    if !page.can_act.get_untracked() {
        return page.fail("This run was recorded. To change it, open its file with `raftbox serve`.");
    }
    if page.has_programs.get_untracked()
        && matches!(act, Act::Request(..) | Act::Timeout(_) | Act::Elect(_) | Act::SplitVote(_))
    {
        return page.fail("Only Raft guests know requests and elections of raftbox.");
    }
    let (events, time) = (page.cursor.get_untracked(), page.time.get_untracked());
    let at = session::with(|session| session.view(events).at()).unwrap_or(0);
    let Some(mut kept) = kept() else { return };
    let seen = kept.tree.see(kept.shown, page.known_events.get_untracked());
    // Between two events it is the time that counts; at one of them, which of all that happen then.
    let acted = seen.and_then(|()| {
        if time > at {
            kept.tree.act_at(kept.shown, events, time, act.store())
        } else {
            kept.tree.act(kept.shown, events, at, act.store())
        }
    });
    match acted {
        Ok(branch) => {
            // One that nobody has seen more of goes on from here.
            kept.spans.resize((branch as usize + 1).max(kept.spans.len()), (time, time));
            kept.shown = branch;
            go_on(page, kept, time, !page.reduced_motion);
        }
        Err(wrong) => page.fail(format!("That isn't possible here: {wrong}.")),
    }
}

/// Shows the branch that is to be shown, at a time.
fn go_on(page: Page, kept: Kept, time: Micros, plays: bool) {
    let Some(run) = kept.run(kept.shown) else { return };
    let shown = kept.shown;
    let then = move || {
        let compared = page.beside.with_untracked(|beside| match beside.as_ref()?.other {
            Other::Branch(branch) => Some(branch),
            Other::Rule { .. } => None,
        });
        let before = KEPT.with_borrow(|kept| kept.as_ref().map_or(0, |kept| kept.shown));
        keep(page, kept);
        match compared {
            Some(branch) if branch == shown && before != shown => beside::open(page, before),
            _ => {}
        }
    };
    page.show_playing(run, Goal::At(time), plays, Box::new(then));
}

/// Shows another branch, at the same time.
pub(crate) fn switch(page: Page, id: BranchId) {
    let Some(mut kept) = kept() else { return };
    // What was seen of this one is not forgotten.
    drop(kept.tree.see(kept.shown, page.known_events.get_untracked()));
    if id != kept.shown {
        kept.shown = id;
        go_on(page, kept, page.time.get_untracked(), page.playing.get_untracked());
    }
}

/// Shows the branch that the shown one left, where it left it: what was done last is undone.
pub(crate) fn undo(page: Page) {
    let Some(shown) = list().into_iter().find(|branch| branch.shown) else { return };
    let (Some(parent), Some(mut kept)) = (shown.parent, kept()) else {
        return page.fail("There is nothing to undo.");
    };
    drop(kept.tree.see(kept.shown, page.known_events.get_untracked()));
    kept.shown = parent;
    go_on(page, kept, shown.span.0, page.playing.get_untracked());
}

/// Shows the next branch of the list, or the one before.
pub(crate) fn turn(page: Page, forward: bool) {
    let list = list();
    let (count, shown) = (list.len(), list.iter().position(|branch| branch.shown).unwrap_or(0));
    if count > 1 {
        switch(page, list[around(count, shown, forward)].id);
    }
}

/// Gives a branch another name; `false` if it keeps the one that it has.
pub(crate) fn rename(page: Page, id: BranchId, name: &str) -> bool {
    let Some(mut kept) = kept() else { return false };
    if let Err(wrong) = kept.tree.rename(id, name) {
        page.fail(format!("The branch keeps its name: {wrong}."));
        return false;
    }
    page.problem.set(None);
    keep(page, kept);
    true
}

/// Deletes a branch. If it is the one that is shown, its parent is shown.
pub(crate) fn remove(page: Page, id: BranchId) {
    if list().iter().any(|branch| branch.shown && branch.id == id) {
        undo(page);
        page.finish_loading();
    }
    let Some(mut kept) = kept() else { return };
    if let Err(wrong) = kept.tree.remove(id) {
        return page.fail(format!("The branch stays: {wrong}."));
    }
    kept.spans.remove(id as usize);
    kept.shown -= u32::from(kept.shown > id);
    beside::close(page);
    keep(page, kept);
}

/// What was done to the run that is shown, in the order in which it was done: in words.
pub(crate) fn changes() -> Vec<String> {
    let describe = |recording: &raftbox_explain::view::Recording, step: &Step| {
        use raftbox_scenario::step::When;
        let at = match step.when {
            When::At(at) => Some(at.0),
            When::After(events) => recording.event(events).map(|(at, _)| at),
            When::Then(_) | When::Once(_) => None,
        };
        let at = at.map(|at| format!(" at {}", seconds(at))).unwrap_or_default();
        format!("{}{at}", step.sentence())
    };
    let changes = session::with(|session| {
        let recording = session.recording();
        session.header().plan.interventions.iter().map(|step| describe(recording, step)).collect()
    });
    changes.unwrap_or_default()
}
