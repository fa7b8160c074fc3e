//! The address names what is shown: the run, all that was done to it, and where in it. So a reload, the way back and a copied
//! address lead to the same place.
//!
//! A list of `name=value` follows the `#`. The run is named by `scenario` and `seed`, by `run` (a run file beside the page or in the
//! address), or by `link` (a whole plan). `guest` names a guest beside the page, and `at` the time in seconds. `lesson` shows a task or
//! a challenge, or leads to a lesson, `embed` shows only the cluster, `crash` crashes the leader, `play` plays a link, and `note` shows a text above it.
//! A link can also follow the `#` without a name.

use super::session::{self, RunSpec, Session, UserGuest};
use super::{FIRST, Goal, Page, branches, library};
use crate::page::browser;
use leptos::prelude::*;
use raftbox_event::Micros;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::{Act, Target};
use raftbox_tools::run_file::RunFile;
use std::cell::Cell;

/// What names the run that is shown, and whether it is new.
type Origin = Option<String>;

/// A time in seconds, as an address has it.
fn seconds(at: Micros) -> String {
    format!("{}.{:06}", at / 1_000_000, at % 1_000_000)
}

/// The time that an address names.
fn time(text: &str) -> Option<Micros> {
    let (whole, part) = text.split_once('.').unwrap_or((text, ""));
    let digits = |text: &str| text.chars().all(|c| c.is_ascii_digit());
    if !digits(whole) || !digits(part) {
        return None;
    }
    let part: String = part.chars().chain(std::iter::repeat('0')).take(6).collect();
    whole.parse::<Micros>().ok()?.checked_mul(1_000_000)?.checked_add(part.parse().ok()?)
}

thread_local! {
    /// A part of the address that means nothing. A new run clears all notices, so this one waits for it.
    static WRONG_PART: Cell<Option<String>> = const { Cell::new(None) };
}

/// Whether the sandbox, or a lesson that it forwards to, understands a part of an address.
fn is_understood(part: &str, has_link: bool) -> bool {
    match part.split_once('=') {
        Some(("at", value)) => time(value).is_some(),
        Some(("note", _)) => has_link,
        Some((name, _)) => {
            ["scenario", "seed", "link", "run", "guest", "lesson", "beat", "rule", "word"].contains(&name)
        }
        None => matches!(part, "" | "embed" | "crash" | "play"),
    }
}

/// Has the address follow what is shown.
pub(crate) fn follow(page: Page) {
    let named = RwSignal::new(Origin::None);
    // While it plays, the address follows now and then.
    let at = Memo::new(
        move |_| if page.playing.get() { Err(page.film_time.get() / 2_000_000) } else { Ok(page.time.get()) },
    );
    Effect::new(move |before: Option<Origin>| {
        let (origin, _) = (named.get(), at.get());
        if let Some(origin) = &origin {
            let is_new = before.flatten().is_some_and(|before| before != *origin);
            let at = page.time.get_untracked();
            browser::address(&format!("{origin}&at={}", seconds(at)), is_new);
        }
        origin
    });
    // Each run is named anew, unless whoever opened it has done so.
    Effect::new(move |_| {
        if page.run.get() > 0 {
            name(page, named);
            if let Some(part) = WRONG_PART.take() {
                page.fail(format!("The sandbox has ignored “{part}” in the address. “Settings” changes the cluster."));
            }
        }
    });
}

/// The run of programs that the command behind this page can run again.
const CLUSTER: &str = "cluster.run";

/// Finds a name for the run that is shown: that of a built-in scenario, or a link. A link cannot hold programs, so these keep the
/// name of their file.
fn name(page: Page, named: RwSignal<Origin>) {
    let run = page.run.get_untracked();
    if page.has_programs.get_untracked() {
        let text = browser::fragment();
        return named.set(value(&text, "run").map(|path| format!("run={path}")));
    }
    if let Some(Some(plain)) = session::with(|session| plain(page, session)) {
        return named.set(Some(whole(&plain)));
    }
    let Some(plan) = session::with(|session| session.plan_file()) else { return };
    browser::link(&plan, 0, "", move |link| {
        if let Ok(link) = link
            && page.run.get_untracked() == run
        {
            named.set(Some(whole(&format!("link={link}"))));
        }
    });
}

/// The scenario and the seed of the run that is shown, if they are all that makes it.
fn plain(page: Page, session: &Session) -> Option<String> {
    let plan = &session.header().plan;
    let is_plain = plan.interventions.is_empty()
        && library::is_listed(&plan.scenario.name)
        && page.recorded.with_untracked(Option::is_none);
    is_plain.then(|| format!("scenario={}&seed={}", plan.scenario.name, plan.seed))
}

/// What names a run, with the lesson that is shown beside it, and the guest if that lies beside the page.
fn whole(origin: &str) -> String {
    let text = browser::fragment();
    let lesson = value(&text, "lesson").map(|lesson| format!("lesson={lesson}&")).unwrap_or_default();
    let guest =
        session::user_guest().and_then(|guest| guest.path).map(|path| format!("&guest={path}")).unwrap_or_default();
    format!("{lesson}{origin}{guest}")
}

/// Copies the address of what is shown, and calls `then` with whether that worked.
pub(crate) fn share(page: Page, then: impl FnMut(bool) + 'static) {
    let at = seconds(page.time.get_untracked());
    let shown = session::with(|session| {
        let digest = if page.is_complete.get_untracked() { session.digest().to_string() } else { String::new() };
        (plain(page, session), session.plan_file(), digest)
    });
    let Some((plain, plan, digest)) = shown else { return };
    if let Some(plain) = plain {
        browser::address(&format!("{}&at={at}", whole(&plain)), false);
        return browser::copy(then);
    }
    let mut then = Some(then);
    browser::link(&plan, page.cursor.get_untracked(), &digest, move |link| match link {
        Ok(link) => {
            browser::address(&format!("{}&at={at}", whole(&format!("link={link}"))), false);
            if let Some(then) = then.take() {
                browser::copy(then);
            }
        }
        Err(problem) => page.fail(format!("This run has no link: {problem}.")),
    });
}

/// Opens what is shown in a page of its own.
pub(crate) fn leave(page: Page) {
    let at = seconds(page.time.get_untracked());
    let Some(plan) = session::with(|session| session.plan_file()) else { return };
    browser::link(&plan, page.cursor.get_untracked(), "", move |link| match link {
        Ok(link) => browser::open(&format!("link={link}&at={at}")),
        Err(problem) => page.fail(format!("This run has no link: {problem}.")),
    });
}

fn value<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.split('&').filter_map(|part| part.split_once('=')).find(|(key, _)| *key == name).map(|(_, value)| value)
}

/// Opens what an address names; by itself the run that the page opens with. What was shown stays if there is no such thing.
pub(crate) fn open(page: Page, text: &str) {
    let Some(guest) = value(text, "guest").map(str::to_owned) else { return open_run(page, text) };
    let (is_wanted, text) = (page.begin_download(), text.to_owned());
    browser::bring_from(&guest.clone(), Scenario::default().arena.0, move |read| match read {
        _ if !is_wanted() => {}
        Ok(admitted) => {
            session::set_user_guest(UserGuest::read(&admitted, Some(guest)));
            open_run(page, &text);
        }
        Err(problem) => page.fail(problem),
    });
}

/// Opens the run that an address names.
fn open_run(page: Page, text: &str) {
    let value = |name: &str| value(text, name);
    let has = |name: &str| text.split('&').any(|part| part == name);
    if has("embed") {
        browser::embed();
    }
    // A link without a name is the whole address, and has no `=`.
    let has_names = text.contains('=');
    let has_link = value("link").is_some();
    WRONG_PART.set(text.split('&').find(|part| has_names && !is_understood(part, has_link)).map(str::to_owned));
    let at = value("at").and_then(time);
    let name = value("scenario").or(value("lesson")).map(|name| name.replace("%3A", ":"));
    let shown = if value("run").is_none() { name.as_deref() } else { None };
    // A lesson shows its own run if the address asks for no other.
    let begins = ["run", "link", "at"].iter().all(|key| value(key).is_none()) && shown == value("lesson");
    browser::lesson(value("lesson").unwrap_or_default(), begins);
    if begins && value("lesson").is_some() && browser::holds("lessons.json") {
        return;
    }
    let goal = at.map_or(Goal::Violation, Goal::At);
    if let Some(path) = value("run") {
        let (is_wanted, is_served) = (page.begin_download(), path == CLUSTER);
        browser::load(path, move |read| match read {
            _ if !is_wanted() => {}
            Ok(bytes) => {
                if is_served && let Ok(file) = RunFile::read(&bytes) {
                    session::set_served_programs(file.head.header.guests);
                }
                branches::open_file(page, &bytes, goal);
            }
            Err(problem) => page.fail(problem),
        });
    } else if let Some(link) = value("link") {
        linked(page, link, at, has("play"), value("note").map(browser::decoded));
    } else if let Some(name) = name {
        let seed = value("seed").unwrap_or("1");
        match seed.parse() {
            Ok(seed) if name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | ':')) => {
                library::open(page, &name, seed, at.map_or(Goal::Start, Goal::At));
            }
            _ => page
                .fail(format!("The address names scenario {name:?} and seed {seed:?}, but needs a name and a number.")),
        }
    } else if text.is_empty() || has_names || has("crash") || has("embed") {
        let crash = has("crash");
        first(page, crash);
    } else {
        linked(page, text, at, false, None);
    }
}

/// Opens the run that the page begins with, where its cluster works; and crashes the leader, if somebody is impatient.
fn first(page: Page, crash: bool) {
    library::open_then(page, FIRST, 1, Goal::Opening, move || {
        // The film that played meanwhile is of the same run, and goes on.
        if let Some(at) = browser::opening() {
            page.seek_time(at);
        }
        if crash || browser::hurried() {
            branches::act(page, Act::Crash(Target::Leader, None));
        }
    });
}

/// Opens what a link leads to. The run waits there, unless it `plays`.
fn linked(page: Page, text: &str, at: Option<Micros>, plays: bool, note: Option<String>) {
    let is_wanted = page.begin_download();
    browser::linked(text, &session::default_guest_hash(), move |read| match read {
        _ if !is_wanted() => {}
        Ok(link) => {
            let Ok(file) = RunFile::read(&link.file) else { return };
            // A link without an event shows the start of its run, where the nodes have booted.
            let goal = at.or((link.events == 0).then_some(0)).map_or(Goal::Events(link.events), Goal::At);
            let digest = Some(link.digest).filter(|digest| !digest.is_empty());
            let arrive = move || {
                page.link_digest.set(digest);
                page.link_note.set(note);
                if plays && !page.reduced_motion {
                    page.playing.set(true);
                }
            };
            let Header { plan, guests, .. } = &file.header();
            // A link names the usual guest alone; those that its scenario names come with the page.
            if *guests == [session::default_guest_hash()] && plan.scenario.guests().iter().any(Option::is_some) {
                let plan = plan.clone();
                return branches::once_loaded(page, &plan.clone(), move || {
                    branches::open_run(page, RunSpec::new(plan), goal, arrive);
                });
            }
            let then = move |opened| {
                if opened {
                    arrive();
                }
            };
            branches::open_recorded(page, file, goal, Box::new(then));
        }
        Err(problem) => page.fail(format!("The link in the address leads nowhere: {problem}.")),
    });
}
