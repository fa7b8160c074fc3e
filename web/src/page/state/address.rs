//! Keeps the shown run in the page's URL, and opens the run that a URL names.
//!
//! So a reload, the back button and a copied URL all lead to the same moment of the same run. The URL's fragment is a
//! list of parameters, as in `#scenario=split-vote&seed=7&at=1.250000`.
//!
//! | parameter | meaning |
//! |---|---|
//! | `scenario=`, `seed=` | a built-in scenario |
//! | `link=` | a *share link*, which encodes a whole plan: the scenario, the seed and the user's actions |
//! | `run=` | a run file on the site, or in the URL itself |
//! | `guest=` | the path of a Raft node, as a WebAssembly module, that replaces the built-in one |
//! | `at=` | the time to show, in seconds |
//! | `lesson=` | shows a task or a challenge, or leads to a lesson |
//! | `play`, `note=` | plays a share link at once, and shows a text above it |
//! | `embed` | shows only the cluster |
//! | `crash` | crashes the leader of the default run |
//!
//! A fragment can also be a share link alone, without `link=`.

use super::session::{self, RunSpec, Session, UserGuest};
use super::{DEFAULT_SCENARIO, Goal, Page, branches, library};
use crate::page::browser;
use leptos::prelude::*;
use raftbox_event::Micros;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::{Act, Target};
use raftbox_tools::run_file::RunFile;
use std::cell::Cell;

/// During playback, the URL is updated at this interval of film time.
const UPDATE_INTERVAL: Micros = 2_000_000;
/// The file whose programs `raftbox serve` can run again.
const SERVED_RUN: &str = "cluster.run";

thread_local! {
    /// An unknown parameter of the URL. Opening a run clears all errors, so this one is reported afterwards.
    static UNKNOWN_PARAMETER: Cell<Option<String>> = const { Cell::new(None) };
}

fn format_seconds(at: Micros) -> String {
    format!("{}.{:06}", at / 1_000_000, at % 1_000_000)
}

/// Parses a time such as `1.25`, and ignores decimals after the sixth.
fn parse_seconds(text: &str) -> Option<Micros> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let is_digits = |text: &str| text.chars().all(|c| c.is_ascii_digit());
    if !is_digits(whole) || !is_digits(fraction) {
        return None;
    }
    let micros: String = fraction.chars().chain(std::iter::repeat('0')).take(6).collect();
    whole.parse::<Micros>().ok()?.checked_mul(1_000_000)?.checked_add(micros.parse().ok()?)
}

fn parameter<'a>(fragment: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = fragment.split('&').filter_map(|part| part.split_once('='));
    pairs.find(|(key, _)| *key == name).map(|(_, value)| value)
}

/// Whether the sandbox, or a lesson that it forwards to, understands a parameter.
fn is_understood(part: &str, has_link: bool) -> bool {
    match part.split_once('=') {
        Some(("at", value)) => parse_seconds(value).is_some(),
        Some(("note", _)) => has_link,
        Some((name, _)) => {
            // The sandbox itself does not read `beat`, `rule` and `word`. They are for lessons.
            ["scenario", "seed", "link", "run", "guest", "lesson", "beat", "rule", "word"].contains(&name)
        }
        None => matches!(part, "" | "embed" | "crash" | "play"),
    }
}

/// Updates the URL whenever the shown run or time changes.
pub(crate) fn keep_up_to_date(page: Page) {
    // The fragment of the shown run, without `at`.
    let run_fragment = RwSignal::new(None::<String>);
    // Only a change of this value matters. During playback, it changes once in each interval.
    let time_trigger = Memo::new(move |_| {
        let is_playing = page.playing.get();
        (is_playing, if is_playing { page.film_time.get() / UPDATE_INTERVAL } else { page.time.get() })
    });

    // An effect receives the value that it returned the last time. Only a change of the run adds an entry to the
    // browser's history.
    Effect::new(move |previous: Option<Option<String>>| {
        let current = run_fragment.get();
        let _ = time_trigger.get();
        if let Some(current) = &current {
            let is_other_run = previous.flatten().is_some_and(|previous| previous != *current);
            let at = format_seconds(page.time.get_untracked());
            browser::set_fragment(&format!("{current}&at={at}"), is_other_run);
        }
        current
    });

    Effect::new(move |_| {
        if page.run.get() > 0 {
            update_run_fragment(page, run_fragment);
            if let Some(part) = UNKNOWN_PARAMETER.take() {
                page.fail(format!("The sandbox has ignored “{part}” in the address. “Settings” changes the cluster."));
            }
        }
    });
}

/// Names the shown run by its scenario and seed if that suffices, and else by a share link.
fn update_run_fragment(page: Page, run_fragment: RwSignal<Option<String>>) {
    // A share link cannot hold ordinary programs, so their run keeps the name of its file.
    if page.has_programs.get_untracked() {
        return run_fragment.set(parameter(&browser::fragment(), "run").map(|path| format!("run={path}")));
    }
    if let Some(Some(parameters)) = session::with(|session| scenario_parameters(page, session)) {
        return run_fragment.set(Some(with_lesson_and_guest(&parameters)));
    }

    // The link arrives later, and another run may be shown by then.
    let run = page.run.get_untracked();
    let Some(plan) = session::with(|session| session.plan_file()) else { return };
    browser::encode_link(&plan, 0, "", move |link| {
        if let Ok(link) = link
            && page.run.get_untracked() == run
        {
            run_fragment.set(Some(with_lesson_and_guest(&format!("link={link}"))));
        }
    });
}

/// Returns `scenario=…&seed=…`, if the shown run is an unchanged built-in scenario of this release.
fn scenario_parameters(page: Page, session: &Session) -> Option<String> {
    let plan = &session.header().plan;
    let is_built_in = plan.interventions.is_empty()
        && library::was_opened(&plan.scenario.name)
        && page.recorded.with_untracked(Option::is_none);
    if is_built_in { Some(format!("scenario={}&seed={}", plan.scenario.name, plan.seed)) } else { None }
}

/// Adds the current lesson, and the path of the user's guest, to the parameters of a run.
fn with_lesson_and_guest(run_parameters: &str) -> String {
    let fragment = browser::fragment();
    let lesson = parameter(&fragment, "lesson").map(|lesson| format!("lesson={lesson}&")).unwrap_or_default();
    let guest_path = session::user_guest().and_then(|guest| guest.path);
    let guest = guest_path.map(|path| format!("&guest={path}")).unwrap_or_default();
    format!("{lesson}{run_parameters}{guest}")
}

/// Copies the URL of the shown moment, and calls `then` with whether that worked.
pub(crate) fn share(page: Page, then: impl FnMut(bool) + 'static) {
    let at = format_seconds(page.time.get_untracked());
    let shown = session::with(|session| {
        let digest = if page.is_complete.get_untracked() { session.digest().to_string() } else { String::new() };
        (scenario_parameters(page, session), session.plan_file(), digest)
    });
    let Some((built_in, plan, digest)) = shown else { return };

    let adds_history_entry = false;
    if let Some(parameters) = built_in {
        browser::set_fragment(&format!("{}&at={at}", with_lesson_and_guest(&parameters)), adds_history_entry);
        return browser::copy_url(then);
    }

    // Unlike the link in `update_run_fragment`, this one has the event and the digest.
    let mut then = Some(then);
    browser::encode_link(&plan, page.cursor.get_untracked(), &digest, move |link| match link {
        Ok(link) => {
            let fragment = with_lesson_and_guest(&format!("link={link}"));
            browser::set_fragment(&format!("{fragment}&at={at}"), adds_history_entry);
            if let Some(then) = then.take() {
                browser::copy_url(then);
            }
        }
        Err(problem) => page.fail(format!("This run has no link: {problem}.")),
    });
}

/// Opens the shown moment in the full sandbox, from a page that is embedded in another one.
pub(crate) fn open_in_new_window(page: Page) {
    let at = format_seconds(page.time.get_untracked());
    let Some(plan) = session::with(|session| session.plan_file()) else { return };
    browser::encode_link(&plan, page.cursor.get_untracked(), "", move |link| match link {
        Ok(link) => browser::open_window(&format!("link={link}&at={at}")),
        Err(problem) => page.fail(format!("This run has no link: {problem}.")),
    });
}

/// Opens the run that a fragment names, or the default run for an empty one. After an error, the shown run stays.
pub(crate) fn open(page: Page, fragment: &str) {
    let Some(guest_path) = parameter(fragment, "guest").map(str::to_owned) else { return open_run(page, fragment) };

    // The guest must load first.
    let is_wanted = page.begin_download();
    let fragment = fragment.to_owned();
    browser::admit_from_site(&guest_path.clone(), Scenario::default().arena.0, move |result| match result {
        _ if !is_wanted() => {}
        Ok(admitted) => {
            session::set_user_guest(UserGuest::read(&admitted, Some(guest_path)));
            open_run(page, &fragment);
        }
        Err(problem) => page.fail(problem),
    });
}

/// Handles all parameters but `guest`.
fn open_run(page: Page, fragment: &str) {
    let value = |name: &str| parameter(fragment, name);
    let has_flag = |name: &str| fragment.split('&').any(|part| part == name);
    if has_flag("embed") {
        browser::embed();
    }

    // A share link alone has no `=`.
    let has_names = fragment.contains('=');
    let has_link = value("link").is_some();
    let unknown = fragment.split('&').find(|part| has_names && !is_understood(part, has_link));
    UNKNOWN_PARAMETER.set(unknown.map(str::to_owned));

    // A lesson has a scenario of the same name. It opens that run itself, unless the URL asks for another.
    let lesson = value("lesson");
    let scenario = value("scenario").or(lesson).map(|name| name.replace("%3A", ":"));
    let lesson_opens_run =
        ["run", "link", "at"].iter().all(|key| value(key).is_none()) && scenario.as_deref() == lesson;
    browser::show_lesson(lesson.unwrap_or_default(), lesson_opens_run);
    if lesson_opens_run && lesson.is_some() && browser::has_file("lessons.json") {
        return;
    }

    let at = value("at").and_then(parse_seconds);
    if let Some(path) = value("run") {
        open_run_file(page, path, at.map_or(Goal::Violation, Goal::At));
    } else if let Some(link) = value("link") {
        let note = value("note").map(browser::percent_decode);
        open_link(page, link, LinkOptions { at, plays: has_flag("play"), note });
    } else if let Some(name) = scenario {
        open_scenario(page, &name, value("seed").unwrap_or("1"), at.map_or(Goal::Start, Goal::At));
    } else if fragment.is_empty() || has_names || has_flag("crash") || has_flag("embed") {
        open_default_run(page, has_flag("crash"));
    } else {
        open_link(page, fragment, LinkOptions { at, plays: false, note: None });
    }
}

fn open_run_file(page: Page, path: &str, goal: Goal) {
    let is_wanted = page.begin_download();
    let is_served = path == SERVED_RUN;
    browser::load(path, move |result| match result {
        _ if !is_wanted() => {}
        Ok(bytes) => {
            if is_served && let Ok(file) = RunFile::read(&bytes) {
                session::set_served_programs(file.head.header.guests);
            }
            branches::open_file(page, &bytes, goal);
        }
        Err(problem) => page.fail(problem),
    });
}

fn open_scenario(page: Page, name: &str, seed: &str, goal: Goal) {
    let is_valid_name = name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | ':'));
    match seed.parse() {
        Ok(seed) if is_valid_name => library::open(page, name, seed, goal),
        _ => {
            page.fail(format!("The address names scenario {name:?} and seed {seed:?}, but needs a name and a number."));
        }
    }
}

/// Opens the default run at a moment when its cluster works.
fn open_default_run(page: Page, crashes_leader: bool) {
    library::open_then(page, DEFAULT_SCENARIO, 1, Goal::Opening, move || {
        // A recording of the same run has played while the page loaded, so continue from there.
        if let Some(at) = browser::stop_opening_film() {
            page.seek_time(at);
        }
        if crashes_leader || browser::has_early_crash_request() {
            branches::act(page, Act::Crash(Target::Leader, None));
        }
    });
}

/// The parameters that can accompany a share link.
struct LinkOptions {
    at: Option<Micros>,
    plays: bool,
    note: Option<String>,
}

fn open_link(page: Page, text: &str, options: LinkOptions) {
    let is_wanted = page.begin_download();
    browser::decode_link(text, &session::default_guest_hash(), move |result| match result {
        _ if !is_wanted() => {}
        Ok(link) => open_decoded_link(page, link, options),
        Err(problem) => page.fail(format!("The link in the address leads nowhere: {problem}.")),
    });
}

fn open_decoded_link(page: Page, link: browser::DecodedLink, LinkOptions { at, plays, note }: LinkOptions) {
    let Ok(file) = RunFile::read(&link.file) else { return };
    let goal = match at {
        Some(at) => Goal::At(at),
        // A link without an event shows the start of its run, where the nodes have booted.
        None if link.events == 0 => Goal::At(0),
        None => Goal::Events(link.events),
    };
    let digest = if link.digest.is_empty() { None } else { Some(link.digest) };
    let on_open = move || {
        page.link_digest.set(digest);
        page.link_note.set(note);
        if plays && !page.reduced_motion {
            page.playing.set(true);
        }
    };

    // A link has only the hash of the default guest. The site has the other guests that its scenario names.
    let Header { plan, guests, .. } = &file.header();
    if *guests == [session::default_guest_hash()] && plan.scenario.guests().iter().any(Option::is_some) {
        let plan = plan.clone();
        return branches::after_loading_guests(page, &plan.clone(), move || {
            branches::open_run(page, RunSpec::new(plan), goal, on_open);
        });
    }

    let then = move |is_open| {
        if is_open {
            on_open();
        }
    };
    branches::open_recorded(page, file, goal, Box::new(then));
}
