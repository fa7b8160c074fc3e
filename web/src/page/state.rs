//! What the page is about now: which run, which event, whether it plays, and what is pointed at.
//!
//! Everything that is shown is computed from these signals and the run; a component reads them and asks for changes by the
//! methods of [`Page`]. There are two clocks. The time of the run goes on as its [film](raftbox_explain::view::film) wants it, and the
//! place in the film as the screen is drawn: a frame says how much real time has passed, and nothing else.
//!
//! | file | concept |
//! |---|---|
//! | [`session`] | the run: simulated, recorded, seen at any event |
//! | [`branches`] | which runs are opened, what people do to them, and the branches that come of it |
//! | [`beside`] | another run beside the one that is shown |
//! | [`rule`] | the same run with the rule that its nodes break |
//! | `goal` | where a run is shown when it is opened |
//! | `ideas` | what else there is to try |
//! | [`address`] | the address names what is shown |
//! | [`library`] | the built-in scenarios |
//! | [`request`] | what a client is to ask next |

pub(crate) mod address;
pub(crate) mod beside;
pub(crate) mod branches;
mod goal;
mod ideas;
pub(crate) mod library;
pub(crate) mod request;
pub(crate) mod rule;
pub(crate) mod session;

use super::browser;
use beside::Beside;
pub(crate) use goal::Goal;
use goal::RunPosition;
pub(crate) use ideas::{Advice, is_untouched};
use leptos::prelude::*;
use raftbox_event::{MessageName, Micros, NodeId};
use raftbox_explain::film_clip::TRAIL;
use raftbox_explain::view::film::line::ScriptLine;
use raftbox_explain::view::film::{Film, Speed};
use raftbox_explain::view::marker::Kind;
use raftbox_explain::view::picture::Picture;
use request::Request;
use session::RunSpec;
use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

/// How far a run is known beyond what is shown, if its clients write as long as somebody watches.
pub(crate) const LOOKAHEAD: Micros = 12_000_000;
/// So long after a promise is broken, what plays stops.
const BREAK: Micros = 2_000;
/// How many steps are simulated between two looks at what else there is to do: some milliseconds' worth.
pub(crate) const STEPS_PER_SLICE: u32 = 1500;
/// The same while somebody waits for the run.
const WAITED_FOR: u32 = 5000;

/// What is pointed at.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Selected {
    Node(NodeId),
    Message(MessageName),
    /// The link between two nodes, both ways.
    Link(NodeId, NodeId),
}

/// How much time the diagram and the lanes of clients show, with the words for it.
pub(crate) const SPANS: [(Micros, &str); 13] = [
    (2_000, "2 ms"),
    (4_000, "4 ms"),
    (8_000, "8 ms"),
    (20_000, "20 ms"),
    (40_000, "40 ms"),
    (80_000, "80 ms"),
    (200_000, "0.2 s"),
    (400_000, "0.4 s"),
    (800_000, "0.8 s"),
    (2_000_000, "2 s"),
    (4_000_000, "4 s"),
    (8_000_000, "8 s"),
    (20_000_000, "20 s"),
];
/// The one of them that the page opens with.
pub(crate) const USUAL_ZOOM: usize = 4;

/// What is to happen when the run that somebody waits for is there.
pub(crate) type Then = Box<dyn FnOnce()>;

thread_local! {
    /// Where the run that somebody waits for is shown, whether it plays there, and what happens then.
    static AWAITED: RefCell<Option<(Goal, bool, Then)>> = const { RefCell::new(None) };
}

/// The state of the page.
#[derive(Clone, Copy)]
pub(crate) struct Page {
    /// Counts the runs that were shown.
    pub(crate) run: RwSignal<u64>,
    /// Counts the runs that were asked for.
    run_requests: StoredValue<u64>,
    /// Counts what was asked for that has to be loaded first: the last of it counts.
    downloads: StoredValue<u64>,
    /// Whether something can be done to the run that is shown.
    pub(crate) can_act: Memo<bool>,
    /// Whether the run that is shown is one of programs.
    pub(crate) has_programs: Memo<bool>,
    /// Whether a run is made while the one before it is still shown.
    pub(crate) is_loading: RwSignal<bool>,
    /// How many events of the run are known.
    pub(crate) known_events: RwSignal<u64>,
    /// Whether the run is known to its end.
    pub(crate) is_complete: RwSignal<bool>,
    /// How many events have happened in what is shown.
    pub(crate) cursor: RwSignal<u64>,
    /// The time of the run that is shown; not before the last event that has happened, and not after the next.
    pub(crate) time: RwSignal<Micros>,
    /// The film of the run, as far as that is known.
    pub(crate) film: RwSignal<Arc<Film>>,
    /// How many events were known when the film was made.
    filmed_events: StoredValue<u64>,
    /// Whether enough of the run is known for now.
    is_at_horizon: StoredValue<bool>,
    /// Whether somebody wants to know the run to its end.
    wants_end: StoredValue<bool>,
    /// The place in the film, in microseconds on the screen.
    pub(crate) film_time: RwSignal<Micros>,
    pub(crate) speed: RwSignal<Speed>,
    pub(crate) playing: RwSignal<bool>,
    /// The time of the run at which it stops by itself, if it does.
    stop_at: RwSignal<Option<Micros>>,
    /// The only property whose violation stops the film; empty if any does.
    pub(crate) target_property: StoredValue<String>,
    /// How fast the film plays, in thousandths: slower while the pointer is near something.
    pub(crate) playback_permille: RwSignal<u64>,
    /// Whether somebody wants nothing to move: the film is then a row of still pictures.
    pub(crate) reduced_motion: bool,
    pub(crate) selected: RwSignal<Option<Selected>>,
    /// The node whose menu is open.
    pub(crate) menu: RwSignal<Option<NodeId>>,
    /// The nodes that the act under the pointer would part from the others.
    pub(crate) partition_preview: RwSignal<Vec<NodeId>>,
    /// Whether everything is listed that can be done.
    pub(crate) shows_all_actions: RwSignal<bool>,
    /// The message under the mouse in a panel.
    pub(crate) hovered_message: RwSignal<Option<MessageName>>,
    /// How much time the diagram and the lanes show: which of [`SPANS`].
    pub(crate) zoom: RwSignal<usize>,
    /// What a client is to ask next.
    pub(crate) request: RwSignal<Request>,
    /// What is shown beside, if anything is.
    pub(crate) beside: RwSignal<Option<Beside>>,
    /// Counts the changes of the branches.
    pub(crate) branch_revision: RwSignal<u64>,
    /// What went wrong last, for people.
    pub(crate) problem: RwSignal<Option<String>>,
    /// What was done last, for people.
    pub(crate) notice: RwSignal<Option<String>>,
    /// The sentence that stands below the cluster.
    pub(crate) caption: Memo<Option<ScriptLine>>,
    /// The first digits of the digest that the link tells by which the run was opened.
    pub(crate) link_digest: RwSignal<Option<String>>,
    /// The run that was opened, if an earlier release recorded it.
    pub(crate) recorded: RwSignal<Option<Recorded>>,
    /// What is drawn.
    pub(crate) picture: Memo<Arc<Picture>>,
}

/// A run that an earlier release recorded.
#[derive(Clone)]
pub(crate) struct Recorded {
    /// The release.
    pub(crate) version: &'static str,
    /// The run, by the guests of that release.
    pub(crate) run: RunSpec,
    /// Whether the current node runs the same plan now.
    pub(crate) current: bool,
}

impl Page {
    /// Before any run.
    pub(crate) fn new() -> Self {
        let (run, cursor, known) = (RwSignal::new(0), RwSignal::new(0), RwSignal::new(0));
        let (film, place) = (RwSignal::new(Arc::new(Film::default())), RwSignal::new(0_u64));
        let picture = Memo::new(move |_| {
            run.track();
            // What becomes of messages is known when the run has come so far.
            known.track();
            let events = cursor.get();
            let since = film.read_untracked().pace.run(place.get_untracked().saturating_sub(TRAIL));
            Arc::new(session::with(|session| session.picture(events, since)).unwrap_or_default())
        });
        let (playing, still) = (RwSignal::new(false), browser::still());
        let caption = Memo::new(move |_| {
            let _ = (run.get(), known.get());
            let (film, place, events, stands) = (film.read(), place.get(), cursor.get(), still || !playing.get());
            let said = |session: &mut session::Session| {
                let (view, recording) = session.view_and_recording(events);
                film.said(place, recording, view, stands)
            };
            session::with(said).flatten()
        });
        Self {
            run,
            run_requests: StoredValue::new(0),
            downloads: StoredValue::new(0),
            can_act: Memo::new(move |_| {
                run.track();
                session::with(|session| session.can_act()).unwrap_or(true)
            }),
            has_programs: Memo::new(move |_| {
                run.track();
                session::with(|session| session.has_programs()).unwrap_or(false)
            }),
            is_loading: RwSignal::new(false),
            known_events: known,
            is_complete: RwSignal::new(false),
            cursor,
            time: RwSignal::new(0),
            film,
            filmed_events: StoredValue::new(0),
            is_at_horizon: StoredValue::new(false),
            wants_end: StoredValue::new(false),
            film_time: place,
            speed: RwSignal::new(Speed::Detail(0)),
            playing,
            stop_at: RwSignal::new(None),
            target_property: StoredValue::new(String::new()),
            playback_permille: RwSignal::new(1000),
            reduced_motion: still,
            selected: RwSignal::new(None),
            menu: RwSignal::new(None),
            partition_preview: RwSignal::new(Vec::new()),
            shows_all_actions: RwSignal::new(false),
            hovered_message: RwSignal::new(None),
            zoom: RwSignal::new(USUAL_ZOOM),
            request: RwSignal::new(Request::default()),
            beside: RwSignal::new(None),
            branch_revision: RwSignal::new(0),
            problem: RwSignal::new(None),
            notice: RwSignal::new(None),
            caption,
            link_digest: RwSignal::new(None),
            recorded: RwSignal::new(None),
            picture,
        }
    }

    /// Somebody asks for another run, which has to be loaded first. What this returns tells when it is there whether it is still
    /// what they want.
    pub(crate) fn begin_download(self) -> impl Fn() -> bool + Copy + 'static {
        self.downloads.update_value(|wanted| *wanted += 1);
        let this = self.downloads.get_value();
        move || self.downloads.get_value() == this
    }

    /// Tells of something that went wrong; what is shown stays.
    pub(crate) fn fail(self, problem: impl Into<String>) {
        self.problem.set(Some(problem.into()));
    }

    /// Shows a run in place of the one that is shown, as soon as it has come to the goal; then does something. `false` if it
    /// cannot be made, and nothing changes.
    pub(crate) fn show(self, opened: RunSpec, goal: Goal, then: Then) -> bool {
        self.show_playing(opened, goal, goal.plays() && !self.reduced_motion, then)
    }

    /// The same, and says whether it plays there.
    pub(crate) fn show_playing(self, opened: RunSpec, goal: Goal, plays: bool, then: Then) -> bool {
        if opened.needs_command() {
            self.request_from_command(opened, goal, plays, then);
            return true;
        }
        if let Err(problem) = session::prepare(opened) {
            self.fail(problem);
            return false;
        }
        AWAITED.set(Some((goal, plays, then)));
        self.run_requests.update_value(|asked| *asked += 1);
        self.is_loading.set(true);
        self.load_in_background(self.run_requests.get_value());
        true
    }

    /// Has the command run some programs, and then shows the run, unless somebody wants another one by then.
    fn request_from_command(self, opened: RunSpec, goal: Goal, plays: bool, then: Then) {
        if !session::is_served(&opened.header.guests) {
            return self.fail("This page cannot run programs. Open the file of this run with `raftbox serve`.");
        }
        self.run_requests.update_value(|asked| *asked += 1);
        let asked = self.run_requests.get_value();
        self.is_loading.set(true);
        self.notice
            .set(Some("The cluster runs again from the start, with your change. This takes some seconds.".into()));
        let done = move |complete| {
            if self.run_requests.get_value() != asked {
                return;
            }
            self.is_loading.set(false);
            self.notice.set(None);
            match complete {
                Ok(opened) => {
                    self.show_playing(opened, goal, plays, then);
                }
                Err(problem) => self.fail(problem),
            }
        };
        session::fetch_if_needed(opened, Box::new(done));
    }

    /// Makes the run that somebody waits for, a little at a time, and shows it as soon as it has come far enough.
    fn load_in_background(self, asked: u64) {
        if self.run_requests.get_value() == asked && !self.load_slice() {
            set_timeout(move || self.load_in_background(asked), Duration::ZERO);
        }
    }

    /// Makes a little more of it; `true` if nobody waits any more.
    fn load_slice(self) -> bool {
        let Some(goal) = AWAITED.with_borrow(|awaited| awaited.as_ref().map(|(goal, ..)| *goal)) else { return true };
        let made = session::with_pending(|session| {
            let more = session.advance(WAITED_FOR)?;
            Ok::<_, String>((goal.reached(session, !more), more))
        });
        match made {
            Some(Ok((None, true))) => return false,
            Some(Ok((place, more))) => self.show_loaded(place.unwrap_or_default(), more),
            Some(Err(problem)) => {
                session::arrive(false);
                AWAITED.take();
                self.is_loading.set(false);
                self.fail(problem);
            }
            None => {}
        }
        true
    }

    /// Makes the run at once that somebody waits for, if there is one: what is done next is done to that.
    pub(crate) fn finish_loading(self) {
        while !self.load_slice() {}
    }

    fn show_loaded(self, RunPosition { events: cursor, time }: RunPosition, more: bool) {
        session::arrive(true);
        let Some((_, plays, then)) = AWAITED.take() else { return };
        self.is_loading.set(false);
        self.problem.set(None);
        self.notice.set(None);
        self.link_digest.set(None);
        self.recorded.set(None);
        self.menu.set(None);
        self.partition_preview.set(Vec::new());
        self.stop_at.set(None);
        self.playback_permille.set(1000);
        self.hovered_message.set(None);
        if !matches!(self.selected.get_untracked(), Some(Selected::Node(_))) {
            self.selected.set(None);
        }
        self.known_events.set(session::with(|session| session.recording().events()).unwrap_or(0));
        self.is_complete.set(!more);
        self.run.update(|run| *run += 1);
        self.cursor.set(cursor);
        self.time.set(time);
        self.make_film();
        self.film_time.set(self.film.read_untracked().pace.film(time));
        self.playing.set(plays);
        then();
        self.wants_end.set_value(false);
        self.is_at_horizon.set_value(false);
        if more {
            self.simulate_in_background(self.run.get_untracked());
        }
    }

    /// How far the run is to be known now: to its end, unless its clients write as long as somebody watches.
    fn horizon(self) -> Micros {
        let has_end = self.wants_end.get_value() || !session::with(|session| session.is_endless()).unwrap_or(false);
        if has_end { Micros::MAX } else { self.time.get_untracked() + LOOKAHEAD }
    }

    /// Goes on to simulate the run if what is shown comes near to what is known.
    fn look_ahead(self) {
        let known = session::with(|session| session.recording().at()).unwrap_or(0);
        if self.is_at_horizon.get_value() && known < self.horizon().saturating_sub(LOOKAHEAD / 2) {
            self.is_at_horizon.set_value(false);
            let run = self.run.get_untracked();
            set_timeout(move || self.simulate_in_background(run), Duration::ZERO);
        }
    }

    /// Simulates the run to its end.
    pub(crate) fn simulate_to_end(self) {
        self.wants_end.set_value(true);
        self.look_ahead();
    }

    /// Simulates on, a little at a time, until the run is over or another is shown.
    fn simulate_in_background(self, run: u64) {
        if self.run.get_untracked() != run {
            return;
        }
        let grown = session::with(|session| {
            session.advance(STEPS_PER_SLICE).map(|more| (more, session.recording().events(), session.recording().at()))
        });
        match grown {
            Some(Ok((more, events, at))) => {
                self.known_events.set(events);
                self.is_at_horizon.set_value(more && at >= self.horizon());
                // Whoever waits for the end judges the whole run, which takes long.
                if !more {
                    self.is_complete.set(true);
                }
                // The film is made anew whenever there is much more to show, and in the end.
                if !more || self.is_at_horizon.get_value() || events > self.filmed_events.get_value() * 3 / 2 + 4000 {
                    self.make_film();
                }
                if more && !self.is_at_horizon.get_value() {
                    set_timeout(move || self.simulate_in_background(run), Duration::ZERO);
                }
            }
            Some(Err(problem)) => self.fail(problem),
            None => {}
        }
    }

    /// Makes the film of all that is known; what is shown stays where it is.
    pub(crate) fn make_film(self) {
        let speed = self.speed.get_untracked();
        let Some(film) = session::with(|session| {
            let ideas = ideas::ideas(&session.header().plan, session.recording());
            Film::new(session.recording(), speed, ideas)
        }) else {
            return;
        };
        let (time, place) = (self.time.get_untracked(), self.film_time.get_untracked());
        // Where time stands still, it goes on doing so.
        let before = self.film.read_untracked().pace.film(time);
        let begins = film.pace.film(time);
        let place = begins + place.saturating_sub(before);
        let place = if film.pace.run(place) > time { begins } else { place };
        self.filmed_events.set_value(self.known_events.get_untracked());
        self.film.set(Arc::new(film));
        self.film_time.set(place);
    }

    /// Pauses the run right after an event.
    pub(crate) fn pause_after(self, event: u64) {
        self.playing.set(false);
        self.seek(event + 1);
    }

    /// Shows the run when so many events have happened.
    pub(crate) fn seek(self, events: u64) {
        let events = events.min(self.known_events.get_untracked());
        let at = session::with(|session| session.view(events).at()).unwrap_or(0);
        self.cursor.set(events);
        self.time.set(at);
        self.film_time.set(self.film.read_untracked().pace.film(at));
        self.look_ahead();
    }

    /// One event on, or back.
    pub(crate) fn step(self, forward: bool) {
        self.playing.set(false);
        let cursor = self.cursor.get_untracked();
        self.seek(if forward { cursor + 1 } else { cursor.saturating_sub(1) });
    }

    /// To the next event of a kind, or the one before.
    pub(crate) fn jump(self, kind: Kind, forward: bool) {
        self.playing.set(false);
        let cursor = self.cursor.get_untracked();
        let found = session::with(|session| {
            let ticks = &session.recording().tables().ticks;
            let last = cursor.saturating_sub(1);
            let tick = if forward { ticks.next(kind, last) } else { ticks.previous(kind, last) };
            tick.map(|tick| tick.moment.event + 1)
        });
        if let Some(Some(events)) = found {
            self.seek(events);
        }
    }

    /// Goes to the next caption, or to the one before. A film that plays goes on playing.
    pub(crate) fn skip_caption(self, forward: bool) {
        let (film, place) = (self.film.get_untracked(), self.film_time.get_untracked());
        // The beginning of a sentence that is still read is no way back.
        let next = film.captions.partition_point(|caption| caption.from <= place + 100_000);
        let before = film.captions.partition_point(|caption| caption.from + 800_000 < place).checked_sub(1);
        if let Some(caption) = if forward { Some(next) } else { before }.and_then(|place| film.captions.get(place)) {
            self.seek_film_time(caption.from + 50_000);
        }
    }

    /// To a place in the film.
    pub(crate) fn seek_film_time(self, place: Micros) {
        let film = self.film.get_untracked();
        let place = place.min(film.pace.length());
        self.set_time(film.pace.run(place));
        self.film_time.set(place);
    }

    /// To a time of the run.
    pub(crate) fn seek_time(self, at: Micros) {
        self.set_time(at);
        self.film_time.set(self.film.read_untracked().pace.film(at));
    }

    fn set_time(self, at: Micros) {
        self.cursor.set(session::with(|session| session.recording().events_at(at)).unwrap_or(0));
        self.time.set(at);
        self.look_ahead();
    }

    /// Begins to play, or stops; from the end it begins anew.
    pub(crate) fn toggle_playing(self) {
        let plays = !self.playing.get_untracked();
        self.menu.set(None);
        self.playback_permille.set(1000);
        self.stop_at.set(None);
        if plays && self.is_at_end() {
            self.seek_film_time(0);
        }
        self.playing.set(plays);
    }

    fn is_at_end(self) -> bool {
        self.is_complete.get_untracked() && self.film_time.get_untracked() >= self.film.read_untracked().pace.length()
    }

    /// Plays on: so many microseconds of real time have passed.
    pub(crate) fn advance_playback(self, real: u64) {
        if self.is_loading.get_untracked() {
            return;
        }
        let before = self.time.get_untracked();
        self.seek_film_time(self.film_time.get_untracked() + real * self.playback_permille.get_untracked() / 1000);
        if self.has_passed_violation(before) {
            return self.playing.set(false);
        }
        if let Some(stops) = self.stop_at.get_untracked().filter(|stops| self.time.get_untracked() >= *stops) {
            self.stop_at.set(None);
            self.playing.set(false);
            return self.seek_time(stops);
        }
        if self.is_at_end() {
            // What somebody has changed ends; what the page opened with begins again.
            match self.film.read_untracked().opening() {
                Some(opening) if is_untouched() => self.seek_time(opening),
                _ => {
                    self.playing.set(false);
                    self.notice.set(Some("The run ends here. Go back, and change something.".into()));
                }
            }
        }
    }

    /// Whether the first promise has been broken since then, in a run that plays as long as it goes: whoever watches it wants to see that.
    fn has_passed_violation(self, before: Micros) -> bool {
        let aim = self.target_property.read_value();
        let broken = session::with(|session| {
            let at = if aim.is_empty() { rule::broken_at(session) } else { session.violated_at(&aim) };
            at.map(|at| (at + BREAK, session.recording().at()))
        });
        let Some(Some((at, end))) = broken else { return false };
        let is_free = self.stop_at.get_untracked().is_none_or(|stops| stops > end);
        is_free && before < at && self.time.get_untracked() >= at
    }

    /// Plays from one time of the run to another, and stops there.
    pub(crate) fn play_between(self, from: Micros, until: Micros) {
        self.seek_time(from);
        self.stop_at.set(if self.reduced_motion { None } else { Some(until) });
        if self.reduced_motion { self.seek_time(until) } else { self.playing.set(true) }
    }

    /// Plays from a time of the run on, unless it waits there or the reader prefers still pictures.
    pub(crate) fn play_from(self, from: Micros, waits: bool) {
        self.seek_time(from);
        self.stop_at.set(None);
        self.playing.set(!self.reduced_motion && !waits);
    }

    /// Shows the film at another speed.
    pub(crate) fn set_speed(self, speed: Speed) {
        self.speed.set(speed);
        self.make_film();
    }
}

/// The scenario that the page opens with.
pub(crate) const FIRST: &str = "first-sight";

/// The place after another among so many, or before it, round and round.
pub(crate) fn around(count: usize, place: usize, forward: bool) -> usize {
    (place + if forward { 1 } else { count - 1 }) % count
}

/// The page of the component that asks.
pub(crate) fn page() -> Page {
    expect_context::<Page>()
}
