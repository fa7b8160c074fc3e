//! Tests that each word on the sandbox's canvas, and in the caption below it, is true of the run at that moment.
//!
//! A `Read` has the texts that the browser shows. A `Truth` repeats the run outside the browser, and derives the
//! expected texts. The *film* is the playback of a run: it maps the time on the screen to the simulated time, and has
//! the captions. The *stage* is the canvas, a `Picture` is the cluster's state as it is drawn, and a `Flight` is a
//! message on its way. The *first picture* is the animation that plays while the engine is still loading.

use super::eyes::prefer;
use super::stage::{Page, with_browser, with_page};
use raftbox_abi::note::Role;
use raftbox_event::Micros;
use raftbox_event::units::Span;
use raftbox_explain::view::Recording;
use raftbox_explain::view::entry::NOOP;
use raftbox_explain::view::message::Shape;
use raftbox_explain::view::picture::{Entry, Flight, Member, Node, Picture};
use raftbox_observe::nodes::State;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::{Act, Step, Target, When};
use raftbox_teaching::film::line::FilmLine as Told;
use raftbox_teaching::film::{Film, Speed};
use raftbox_test_support::{header, recorded};
use raftbox_tools::share_link::ShareLink;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The words of each node and client by its name, and those on messages.
type Words = BTreeMap<String, Vec<String>>;

/// What a person reads at one moment.
#[derive(Debug)]
struct Read {
    /// How many events have happened.
    events: u64,
    /// The position of the playback slider, in milliseconds.
    place: u64,
    /// What is written on the canvas.
    cluster: Words,
    /// The canvas's label for screen readers.
    label: String,
    /// The label for screen readers of the rows that show the nodes' logs.
    rows: String,
    /// The caption below the canvas.
    said: String,
    /// The title of the run.
    title: String,
}

impl Read {
    /// Parses the result of [`LOOK`].
    fn of(read: &Value) -> Self {
        let text = |field: &str| read[field].as_str().unwrap_or_default().to_owned();
        let number = |field: &str| read[field].as_u64().unwrap();
        Self {
            events: number("events"),
            place: number("place"),
            cluster: serde_json::from_value(read["cluster"].clone()).unwrap(),
            label: text("label"),
            rows: text("rows"),
            said: text("said"),
            title: text("title"),
        }
    }
}

/// Reads the page in a window, as it is now.
const LOOK: &str = "
    const look = (window) => {
        const $ = (what) => window.document.querySelector(what);
        const canvas = $('#cluster canvas');
        return {
            events: Number(/^event (\\d+);/.exec($('#clock').title)?.[1] ?? -1) + 1,
            place: Number($('#scrub').value),
            cluster: window.readCluster(canvas),
            label: canvas.getAttribute('aria-label'),
            rows: $('.rows svg')?.ariaLabel,
            said: $('#caption p').firstElementChild?.parentElement.textContent.replace(/Why\\?$/, '').trim() ?? '',
            title: $('#title b').textContent,
        };
    };";

/// A run that was simulated outside the browser, from which the expected texts follow.
pub(super) struct Truth {
    recording: Recording,
    film: Film,
}

impl Truth {
    pub(super) fn new(recording: Recording) -> Self {
        let film = Film::new(&recording, Speed::Detail(0), Vec::new());
        Self { recording, film }
    }

    fn of(header: &Header) -> Self {
        Self::new(recorded(header))
    }

    /// Returns the cluster's state after this number of events.
    fn picture(&self, events: u64) -> Picture {
        let view = self.recording.before(events);
        Picture::new(&self.recording, &view, view.at())
    }

    /// Asserts that the nodes' texts are right at time 0. A small canvas may show only their names.
    pub(super) fn confirm_start(&self, cluster: &Value, label: &str) {
        for node in self.picture(self.recording.events_at(0)).nodes {
            let name = format!("S{}", node.id);
            assert!(
                cluster[&name].as_array().unwrap().iter().all(|word| *word == role(&node) || *word == status(&node)),
                "{cluster}"
            );
            assert!(label.contains(&format!("{name}: {}, {}.", role(&node), status(&node))), "{label}");
        }
    }

    /// Asserts that all texts are right. The canvas must have room for every word, and its animations must be off.
    fn confirm(&self, read: &Read) {
        let picture = self.picture(read.events);
        let mut cluster = read.cluster.clone();
        let messages: BTreeSet<String> = cluster.remove("messages").unwrap().into_iter().collect();
        assert_eq!(cluster, words(&picture), "after {} events", read.events);

        let view = self.recording.before(read.events);
        // The slider has whole milliseconds, and a caption may change within one. So both ends of it count.
        let told = [0, 999].map(|rest| self.film.said(read.place * 1000 + rest, &self.recording, &view, true));
        let subject =
            told.iter().flatten().find(|told| sentence(told) == read.said).and_then(|told| told.subject.as_ref());
        // If the caption is about a write, the messages of other writes have no text.
        let is_aside = |flight: &Flight| {
            let carries = matches!(flight.shape, Shape::Append(_) | Shape::Request | Shape::AppendReply);
            carries && subject.is_some_and(|write| write.label != flight.text)
        };
        let written = |flight: &&Flight| flight.flies && !on_message(flight).is_empty() && !is_aside(flight);
        let flights: Vec<&Flight> = picture.flights.iter().filter(written).collect();
        let all: BTreeSet<String> = flights.iter().map(|flight| on_message(flight)).collect();
        let arrive = flights.iter().filter(|flight| flight.lost.is_none()).map(|flight| on_message(flight)).collect();
        // A message that will be lost may lack its text. All others must have it.
        assert!(messages.is_subset(&all) && messages.is_superset(&arrive), "{messages:?}, and there are {all:?}");

        // The labels for screen readers have each node's role and state, and its last entry.
        for node in &picture.nodes {
            let told = read.label.split(". ").find(|told| told.starts_with(&format!("S{}: ", node.id)));
            let told = told.unwrap_or_else(|| panic!("no S{} in {}", node.id, read.label));
            assert!(told.contains(&role(node)) && told.contains(&status(node)), "{told}, and it is {node:?}");
            let row = read.rows.split(". ").find(|row| row.starts_with(&format!("S{}: ", node.id))).unwrap();
            let is_last = |entry: &&Entry| entry.index == node.last && entry.text.contains('=');
            if let Some(Entry { index, text, term, copies }) = node.log.iter().find(is_last) {
                let (_, state) = row.split_once(&format!("entry {index} {text} from term {term}")).expect(row);
                assert_eq!(state.starts_with(", committed"), *copies == 0, "{row}");
            }
        }
        assert_eq!(read.label.contains("The network is split: "), !picture.sides.is_empty(), "{}", read.label);
        let said = told.each_ref().map(|told| told.as_ref().map(sentence).unwrap_or_default());
        assert!(said.contains(&read.said), "after {} events: {:?}, and not {said:?}", read.events, read.said);
    }
}

fn sentence(told: &Told) -> String {
    format!("{} {}", told.text, told.more).trim().to_owned()
}

/// What is written in the circle of a node.
fn status(node: &Node) -> String {
    match node.state {
        State::Up => format!("term {}", node.term),
        State::Paused => "paused".into(),
        State::Down => "crashed".into(),
        State::Halted => "stopped".into(),
        State::Trapped => "failed".into(),
    }
}

/// Returns the expected text for a node's role.
fn role(node: &Node) -> String {
    let (votes, need) = node.votes;
    match (node.state.is_up(), node.role, node.member) {
        (false, ..) => String::new(),
        (_, Some(Role::Candidate), _) => format!("votes: {votes}, needs {need}"),
        (_, Some(Role::PreCandidate), _) => format!("pre-votes: {votes}, needs {need}"),
        (_, _, Member::Learner) => "learner".into(),
        (_, _, Member::Spare) => "spare".into(),
        (_, role, Member::Voter) => role.map_or("", Role::word).into(),
    }
}

/// What is written on a message.
fn on_message(flight: &Flight) -> String {
    match flight.shape {
        Shape::Vote | Shape::PreVote => "vote?".into(),
        Shape::VoteReply | Shape::PreVoteReply => if flight.grants == Some(true) { "yes" } else { "no" }.into(),
        Shape::TimeoutNow => "lead!".into(),
        Shape::Request if flight.text.is_empty() => "?".into(),
        Shape::Append(_) if flight.text == NOOP => "no-op".into(),
        Shape::Append(_) | Shape::Request | Shape::Reply if flight.text != "session" => flight.text.clone(),
        _ => String::new(),
    }
}

/// Returns the expected texts on a stage that has room for five nodes and their labels.
fn words(picture: &Picture) -> Words {
    let node = |node: &Node| {
        let notes = [role(node), if node.state.is_up() { node.note.clone() } else { String::new() }];
        let notes: Vec<String> = notes.into_iter().filter(|note| !note.is_empty()).collect();
        let all = [status(node), notes.join(", ")].into_iter();
        (format!("S{}", node.id), all.filter(|words| !words.is_empty()).collect())
    };
    let named = if picture.clients.len() < 4 { vec!["client".to_owned()] } else { Vec::new() };
    let clients = picture.clients.iter().map(|client| (format!("C{}", client.id), named.clone()));
    let split = (!picture.sides.is_empty()).then(|| ("network split".to_owned(), Vec::new()));
    picture.nodes.iter().map(node).chain(clients).chain(split).collect()
}

/// Reads the page as it is now.
fn read(page: &Page<'_>) -> Read {
    Read::of(&page.eval(&[LOOK, "return look(window);"].concat()))
}

/// Goes to some times of the run that is shown, and checks what is read there.
pub(super) fn confirm_at(page: &Page<'_>, truth: &Truth, seconds: &[f64]) {
    for at in seconds {
        page.go(*at);
        truth.confirm(&read(page));
    }
}

/// The run that the sandbox opens with, as far as its first film goes.
fn opened() -> Header {
    header("first-sight", 1, |scenario| scenario.duration.0 = 13_000_000)
}

/// Samples the first 14 s of the opening run's film, at 30 frames a second. Returns each list of the nodes' states and
/// roles that occurs, and each caption.
fn opening() -> (BTreeSet<Vec<String>>, BTreeSet<String>) {
    const LASTS: Micros = 14_000_000;
    let Truth { recording, film } = Truth::of(&opened());
    let begins = film.pace.film(film.opening().unwrap());
    let truth = Truth { recording, film };
    let events = |place| truth.recording.events_at(truth.film.pace.run(place));
    let shown: BTreeSet<u64> = (begins..begins + LASTS).step_by(33_000).map(events).collect();
    let states =
        |events: &u64| truth.picture(*events).nodes.iter().flat_map(|node| [status(node), role(node)]).collect();
    let say = |place| {
        let view = truth.recording.view(events(place).saturating_sub(1));
        [false, true].map(|stands| truth.film.said(place, &truth.recording, &view, stands).map(|told| sentence(&told)))
    };
    let said = (begins..begins + LASTS).step_by(33_000).flat_map(say).flatten().collect();
    (shown.iter().map(states).collect(), said)
}

/// Reads each frame of the first picture for some seconds: the state and role of each node, the caption, and the label
/// for screen readers.
const FIRST: &str = "
    const frames = [];
    for (const start = performance.now(); performance.now() - start < (frames.length ? 3000 : 20000);) {
        await new Promise(requestAnimationFrame);
        const canvas = $('.live canvas, #first canvas');
        if (!canvas) break;
        const nodes = Object.entries(readCluster(canvas)).filter(([name]) => /^S\\d$/.test(name));
        const said = $('.live .caption p, #first .caption p').textContent;
        if (nodes.length) frames.push({ states: nodes.flatMap(([, words]) => words.slice(0, 2)), said, label: canvas.getAttribute('aria-label') });
    }
    return frames;";

#[test]
fn the_first_picture_tells_of_the_run_that_it_shows() {
    let (states, said) = opening();
    with_browser(|page| {
        // The engine is held back, so the first picture stays.
        page.devtools("Fetch.enable", &json!({ "patterns": [{ "urlPattern": "*raftbox_bg.wasm" }] }));
        let seen = ["no-preference", "reduce"].map(|motion| {
            prefer(page, "prefers-reduced-motion", motion);
            page.visit("sandbox.html");
            (motion, page.eval(FIRST))
        });
        page.browser.leave().unwrap();
        page.devtools("Fetch.disable", &json!({}));
        for (motion, frames) in seen {
            assert_ne!(frames, json!([]), "{motion}: nothing was drawn");
            for frame in frames.as_array().unwrap() {
                let shown: Vec<String> = serde_json::from_value(frame["states"].clone()).unwrap();
                assert!(states.contains(&shown), "{motion}: {frame:#}");
                assert!(said.contains(frame["said"].as_str().unwrap()), "{motion}: {frame:#}");
                assert!(frame["label"].as_str().unwrap().contains("S5: leader, term 1"), "{frame:#}");
            }
        }
        page.open("");
    });
}

/// The static HTML has a caption that shows before the film starts. It must equal the film's first one.
#[test]
fn what_stands_there_before_the_film_is_its_first_sentence() {
    let truth = Truth::of(&opened());
    let begins = truth.film.pace.film(truth.film.opening().unwrap());
    let told = truth.film.caption(begins).unwrap();
    let expected = format!("<p><span>{}</span> <i>{}</i></p>", told.text, told.more);
    assert!(include_str!("../../../web/static/sandbox.html").contains(&expected), "{expected}");
}

#[test]
fn nothing_is_said_of_a_run_before_it_is_there() {
    with_browser(|page| {
        // The engine never comes, so this is all that there is.
        let block = |urls: Value| page.devtools("Network.setBlockedURLs", &json!({ "urls": urls }));
        page.devtools("Network.enable", &json!({}));
        page.browser.leave().unwrap();
        block(json!(["*raftbox_bg.wasm"]));
        let link = ShareLink::new(super::short().plan, &super::short().guests[0]).encode();
        let first = |fragment: &str| {
            page.visit(&format!("sandbox.html#{fragment}"));
            let text = page.eval("return $('#first').innerText");
            text.as_str().unwrap().split_whitespace().collect::<Vec<_>>().join(" ")
        };
        let told = ["scenario=figure-8&seed=1", "lesson=first-election", "run=given.run", &link].map(first);
        block(json!([]));
        page.browser.leave().unwrap();
        drop(page.browser.console());
        // Until the page reports the error, it may only say that it is loading.
        assert!(told.iter().all(|told| ["", "Loading the run…"].contains(&told.as_str())), "{told:?}");
        page.open("");
    });
}

/// Plays a run from its start until 60 frames have shown events, and reads each frame.
#[test]
fn the_first_second_of_a_run_is_read_as_it_is() {
    with_browser(|page| {
        prefer(page, "prefers-reduced-motion", "no-preference");
        page.visit("sandbox.html#scenario=tour&seed=1");
        let script = "
            await until('showed a run', () => $('#clock') && $('#cluster canvas'));
            const frames = [];
            for (let left = 60; left > 0 && frames.length < 5000; left -= happened() > 0) {
                await new Promise(requestAnimationFrame);
                await turn();
                frames.push(look(window));
            }
            return frames;";
        let frames = page.eval(&[LOOK, script].concat());
        let frames: Vec<Read> = frames.as_array().unwrap().iter().map(Read::of).collect();
        let truth = Truth::of(&header("tour", 1, |_| ()));
        assert!(frames.iter().any(|frame| frame.events > 0), "{frames:?}");
        for frame in &frames {
            for node in &truth.picture(frame.events).nodes {
                let read = &frame.cluster[&format!("S{}", node.id)];
                assert_eq!(read[0], status(node), "after {} events", frame.events);
            }
        }
    });
}

#[test]
fn the_sandbox_is_read_as_it_is() {
    with_browser(|page| {
        page.open("scenario=tour&seed=1");
        let truth = Truth::of(&header("tour", 1, |_| ()));
        truth.confirm(&read(page));
        confirm_at(page, &truth, &[0.0, 0.17, 1.0, 3.1, 7.2, 9.0]);
        assert_eq!(read(page).title, "Tour");
    });
}

/// Returns a run with these interventions, 1 ms apart from 2 s on.
fn done(acts: Vec<Act>) -> Header {
    let header = header("calm", 1, |scenario| scenario.duration = Span(4_000_000));
    let step = |(at, act)| Step { when: When::At(Span(at)), act };
    let interventions = (2_000_000..).step_by(1000).zip(acts).map(step).collect();
    Header { plan: Plan { interventions, ..header.plan }, ..header }
}

#[test]
fn nodes_that_crashed_or_paused_and_networks_that_are_split_are_read_as_they_are() {
    with_browser(|page| {
        let node = |number| Target::Node(number);
        let name = |number| raftbox_scenario::step::Name(raftbox_event::Endpoint::Node(number));
        let sides = vec![vec![name(1), name(2)], vec![name(3), name(4), name(5)]];
        let cases = [
            vec![Act::Crash(node(1), None), Act::Pause(node(2)), Act::Cut(vec![name(3)], vec![name(4)])],
            vec![Act::Partition(sides), Act::Crash(node(4), None)],
            vec![Act::Isolate(node(5), 0), Act::Pause(node(1))],
        ];
        for acts in cases {
            let header = done(acts);
            page.open(&ShareLink::new(header.plan.clone(), &header.guests[0]).encode());
            confirm_at(page, &Truth::of(&header), &[1.9, 2.01, 2.2, 3.5]);
        }
    });
}

#[test]
fn the_page_and_the_terminal_number_events_alike() {
    with_page(|page| {
        let recording = recorded(&header("tour", 1, |_| ()));
        page.next_election();
        let number = page.events() - 1;
        let told = recording.sentence(number).unwrap().text;
        let shown = page.text("#event");
        assert!(shown.starts_with(&format!("Event {number} at ")) && shown.ends_with(&told), "{shown}");
        // The cursor of a link uses the same numbers, so existing links still select their events.
        let header = super::short();
        let link = ShareLink { cursor: Some(1000), ..ShareLink::new(header.plan.clone(), &header.guests[0]) };
        page.open(&link.encode());
        assert!(page.text("#event").starts_with("Event 1000 at "), "{}", page.text("#event"));
        assert!(page.text("#event").ends_with(&recorded(&header).sentence(1000).unwrap().text));
    });
}

#[test]
fn an_entry_shows_its_term_first_and_is_solid_once_its_node_has_committed_it() {
    with_browser(|page| {
        page.open("scenario=lecture-commits:own-entry&seed=1");
        page.go(0.8);
        // Each entry gives its term, its label and its fill colour. `--surface` is the background, so such an entry is
        // hollow.
        let script = "return [...document.querySelectorAll('.rows .entry')].map((one) => `${one.textContent} ${one.firstChild.getAttribute('fill')}`)";
        let entries = || serde_json::from_value::<BTreeSet<String>>(page.eval(script)).unwrap();
        assert_eq!(Vec::from_iter(entries()), ["1older var(--soft-0)", "2plum var(--surface)"]);
        page.go(1.63);
        assert!(entries().contains("2plum var(--term-2)") && entries().contains("3pear var(--surface)"));
    });
}
