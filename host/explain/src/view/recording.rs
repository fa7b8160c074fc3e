//! A recorded run: its events, and the state of the cluster after any of them, so the browser can jump back and forth.
//!
//! A [`Recording`] has the bytes of all events, and *seek points* where reading can start. It also keeps some
//! [`View`]s, each the state after one event. For any other view, it copies the nearest one before and applies the
//! events between. For example, the view after 200 events is the kept one after 192, and eight more events.
//!
//! If there are too many kept views, it drops every second one. So a step back costs the same as a step forward, and
//! memory beside the events and the [tables](super::tables) does not grow with the run.
//!
//! A recording can grow while the run continues. It also collects the *story*: a sentence for each important event.
//!
//! An event is a *cause*, an input such as a message that arrives, or an *effect* of a node. A *step* is one cause with
//! its effects. A *note* is an effect in which a node reports its Raft state.

use super::causality::Cone;
use super::client::Outcome;
use super::diagram::{Diagram, Window};
use super::narration::Narration;
use super::sentence::Scene;
use super::why::{self, Why};
use super::{EventRef, Seen, Tables, View, in_order, lane, note};
use crate::judged_run::{JudgedRun, Printed};
use crate::story::{Entry, StoryWriter};
use raftbox_check::Ruling;
use raftbox_event::codec::Malformed;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::trace::{Keep, Trace};
use raftbox_event::{Cause, Decoder, Effect, Endpoint, Event, Micros, Moot, printable};
use raftbox_observe::Observed;
use raftbox_scenario::Scenario;

/// The number of events between two seek points.
const SEEK_INTERVAL: u64 = 64;
/// The maximum number of kept views.
const VIEWS_MAX: usize = 256;
/// The number of bytes that the comparison of two runs skips at a time.
const COMPARED_CHUNK: usize = 4096;

/// The start of an event, from which a decoder can read.
#[derive(Clone, Copy, Debug)]
struct SeekPoint {
    /// The offset of the event in the bytes of the recording.
    offset: usize,
    /// The time of the last cause before it. Events store only the difference to that time.
    at: Micros,
}

/// A recorded run.
#[derive(Clone, Debug)]
pub struct Recording {
    bytes: Vec<u8>,
    seek_points: Vec<SeekPoint>,
    /// The number of events.
    events: u64,
    /// The view before the first event.
    start: View,
    /// The view after the last event.
    last: View,
    /// The kept views, in order.
    views: Vec<View>,
    /// The number of events between two kept views.
    spacing: u64,
    tables: Tables,
    /// Writes the story. The build for the browser has no writer, to stay small; it gets the story from a
    /// [`JudgedRun`].
    story_writer: Option<StoryWriter>,
    story: Vec<Entry>,
    /// The story as captions for the replay, if the nodes are ordinary servers.
    narration: Narration,
}

impl Recording {
    /// A recording of a run of this scenario, before its first event.
    #[must_use]
    pub fn of(scenario: &Scenario) -> Self {
        let start = View::of(scenario);
        Self {
            bytes: Vec::new(),
            seek_points: Vec::new(),
            events: 0,
            last: start.clone(),
            start,
            views: Vec::new(),
            spacing: SEEK_INTERVAL,
            tables: Tables::of(scenario),
            story_writer: if cfg!(target_family = "wasm") { None } else { Some(StoryWriter::of(scenario)) },
            story: Vec::new(),
            narration: Narration::default(),
        }
    }

    /// Adds the new events of a trace. `describe` describes a message between nodes in one line.
    ///
    /// # Panics
    /// If the trace does not keep every event, or does not continue this recording.
    pub fn follow(&mut self, trace: &Trace, mut describe: impl FnMut(&[u8]) -> Option<String>) {
        assert!(trace.keep() == Keep::All, "a recording needs every event");
        for piece in trace.since(self.bytes.len() as u64) {
            self.extend(piece, &mut describe).expect("the events of a trace are readable");
        }
        assert!(trace.events() == self.events, "the trace belongs to another run");
    }

    /// Adds the events of whole steps, in the canonical form of a run file.
    ///
    /// # Errors
    /// The first unreadable event. The recording has the events before it.
    pub fn extend(&mut self, steps: &[u8], mut describe: impl FnMut(&[u8]) -> Option<String>) -> Result<(), Malformed> {
        // Decoded events borrow the bytes, and observing them changes `self`. So the bytes are moved out meanwhile.
        let mut bytes = std::mem::take(&mut self.bytes);
        let old_len = bytes.len();
        bytes.extend_from_slice(steps);
        let result = self.observe_events(old_len, &bytes, &mut describe);
        if let Err((readable_len, _)) = result {
            bytes.truncate(readable_len);
        }
        self.bytes = bytes;

        self.tables.update_pending(self.last.at());
        self.extend_story();
        result.map_err(|(_, malformed)| malformed)
    }

    /// Observes the events in `bytes` from `base` on. An error has the offset of the unreadable event.
    fn observe_events(
        &mut self,
        base: usize,
        bytes: &[u8],
        describe: &mut dyn FnMut(&[u8]) -> Option<String>,
    ) -> Result<(), (usize, Malformed)> {
        let mut decoder = Decoder::new(&bytes[base..], self.last.at());
        loop {
            let offset = base + decoder.place();
            let previous_at = decoder.at();
            let (at, event) = match decoder.next() {
                None => return Ok(()),
                Some(Ok(event)) => event,
                Some(Err(Malformed { what, .. })) => {
                    return Err((offset, Malformed { offset: offset as u64, what }));
                }
            };
            if self.events.is_multiple_of(SEEK_INTERVAL) {
                self.seek_points.push(SeekPoint { offset, at: previous_at });
            }

            let moot = if matches!(event, Event::Cause(_)) { next_moot(&decoder) } else { None };
            let note = note(&event);
            let observed = Observed { index: self.events, at, event: &event, note: note.as_ref() };
            let seen = Seen { observed, moot };
            self.tables.observe(&seen, &self.last, describe);
            self.last.observe(&seen, &self.tables.entries);
            if let Some(writer) = self.story_writer() {
                writer.observe(&observed);
            }

            self.events += 1;
            if self.events.is_multiple_of(self.spacing) {
                self.keep_view();
            }
        }
    }

    /// Keeps the last view, and drops others if there are too many.
    fn keep_view(&mut self) {
        self.views.push(self.last.clone());
        if self.views.len() >= VIEWS_MAX {
            self.spacing *= 2;
            self.views.retain(|view| view.event_count().is_multiple_of(self.spacing));
        }
    }

    /// Completes the story. Call it once, at the end of the run.
    pub fn finish(&mut self) {
        if let Some(writer) = self.story_writer() {
            writer.finish();
        }
        self.extend_story();
    }

    /// Returns the writer. The constant condition lets the compiler leave its code out of the build for the browser.
    fn story_writer(&mut self) -> Option<&mut StoryWriter> {
        if cfg!(target_family = "wasm") { None } else { self.story_writer.as_mut() }
    }

    /// Moves the new sentences of the writer to the story.
    fn extend_story(&mut self) {
        let Some(new) = self.story_writer().map(StoryWriter::take_sentences) else { return };
        if self.tables.programs.is_some() {
            self.narration.extend(&new);
        }
        self.story.extend(new.into_iter().map(|sentence| sentence.entry));
        // A sentence about several events belongs to the first of them.
        self.story.shared_sort_by_key(|entry| entry.event);
    }

    /// Replaces the violations of this run with those in the checkers' latest results.
    pub fn mark_violations(&mut self, rulings: &[Ruling]) {
        let breaches = rulings.iter().filter_map(Ruling::breach).cloned().collect();
        self.tables.violations = in_order(breaches, |breach| breach.event.get());
    }

    /// Adds the story, the history and the violations of this run.
    pub fn add_judged(&mut self, run: &JudgedRun) {
        self.story.clone_from(&run.story);
        self.narration.clone_from(&run.narration);
        for operation in &run.history {
            self.add_printed(operation);
        }
        self.tables.suspect = run.suspect;
        self.mark_violations(&run.rulings);
    }

    /// Adds an operation of the history that a client has printed. Its process counts as a client.
    fn add_printed(&mut self, Printed { process, asked, answered, words, answer }: &Printed) {
        let moment = |event| EventRef { event, at: self.event(event).map_or(0, |(at, _)| at) };
        let outcome = if answer.is_empty() { Outcome::Failed } else { Outcome::Done(answer.as_str().into()) };
        let asked = moment(*asked);
        let ended = answered.map(|event| (moment(event), outcome));

        let operations = &mut self.tables.operations;
        operations.add(*process, operations.count(*process), words, asked).ended = ended;
    }

    /// The number of events.
    #[must_use]
    pub fn events(&self) -> u64 {
        self.events
    }

    /// The time of the last event.
    #[must_use]
    pub fn at(&self) -> Micros {
        self.last.at()
    }

    /// The tables of the whole run.
    #[must_use]
    pub fn tables(&self) -> &Tables {
        &self.tables
    }

    /// The story of the run: one sentence for each important event.
    #[must_use]
    pub fn story(&self) -> &[Entry] {
        &self.story
    }

    /// The captions of a cluster of programs.
    #[must_use]
    pub fn narration(&self) -> &Narration {
        &self.narration
    }

    /// The size of the events in bytes.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.bytes.len() as u64
    }

    /// The events from this number on, each with its number and time.
    pub fn iter(&self, from: u64) -> impl Iterator<Item = (EventRef, Event<'_>)> {
        let nearest = usize::try_from(from / SEEK_INTERVAL).ok().and_then(|index| self.seek_points.get(index));
        let SeekPoint { offset, at } = nearest.copied().unwrap_or(SeekPoint { offset: self.bytes.len(), at: 0 });
        let first = from / SEEK_INTERVAL * SEEK_INTERVAL;
        let events = Decoder::new(&self.bytes[offset..], at).map(|event| event.expect("it was read before"));
        let numbered = (first..).zip(events).map(|(event, (at, body))| (EventRef { event, at }, body));
        numbered.skip_while(move |(moment, _)| moment.event < from)
    }

    /// An event and its time; `None` if there is no such event.
    #[must_use]
    pub fn event(&self, event: u64) -> Option<(Micros, Event<'_>)> {
        self.iter(event).next().map(|(moment, event)| (moment.at, event))
    }

    /// The last event up to `at`; `None` if there is none.
    #[must_use]
    pub fn event_at(&self, at: Micros) -> Option<u64> {
        self.events_at(at).checked_sub(1)
    }

    /// The number of events up to `at`.
    #[must_use]
    pub fn events_at(&self, at: Micros) -> u64 {
        let seek_index = self.seek_points.partition_point(|point| point.at <= at).saturating_sub(1) as u64;
        let later = self.iter(seek_index * SEEK_INTERVAL).find(|(moment, _)| moment.at > at);
        later.map_or(self.events, |(moment, _)| moment.event)
    }

    /// The state before the first event.
    #[must_use]
    pub fn start(&self) -> &View {
        &self.start
    }

    /// The state after the last event.
    #[must_use]
    pub fn last(&self) -> &View {
        &self.last
    }

    /// The state after an event, or after the last one if there is no such event.
    #[must_use]
    pub fn view(&self, event: u64) -> View {
        let mut view = self.nearest_kept_view(event.saturating_add(1)).clone();
        self.seek(&mut view, event);
        view
    }

    /// The state before an event.
    #[must_use]
    pub fn before(&self, event: u64) -> View {
        if event == 0 { self.start.clone() } else { self.view(event - 1) }
    }

    /// The last kept view that at most `events` events have led to.
    fn nearest_kept_view(&self, events: u64) -> &View {
        if events >= self.events {
            return &self.last;
        }
        self.views[..self.views.partition_point(|view| view.event_count() <= events)].last().unwrap_or(&self.start)
    }

    /// Moves a view of this recording to an event. It starts from the view itself if that is near, or from a kept view.
    pub fn seek(&self, view: &mut View, event: u64) {
        let goal = event.saturating_add(1).min(self.events);
        let kept = self.nearest_kept_view(goal);

        // A view cannot go back, and a kept one may be nearer.
        if !(kept.event_count()..=goal).contains(&view.event_count()) {
            view.clone_from(kept);
        }

        let done = view.event_count();
        if done == goal {
            return;
        }
        for (moment, body) in self.iter(done) {
            if moment.event >= goal {
                break;
            }
            self.seen(moment, &body, |seen| view.observe(seen, &self.tables.entries));
        }
    }

    /// Calls `then` with an event of this recording, in the form that observers take.
    pub fn seen<T>(&self, moment: EventRef, event: &Event<'_>, then: impl FnOnce(&Seen<'_>) -> T) -> T {
        let note = note(event);
        let observed = Observed { index: moment.event, at: moment.at, event, note: note.as_ref() };
        then(&Seen { observed, moot: self.tables.moot(moment.event) })
    }

    /// The sentence of an event; `None` if there is no such event.
    #[must_use]
    pub fn sentence(&self, event: u64) -> Option<Entry> {
        self.sentences(event, 1).pop()
    }

    /// The sentences of at most `most` events, from this number on.
    #[must_use]
    pub fn sentences(&self, from: u64, most: usize) -> Vec<Entry> {
        let mut view = self.before(from);
        let describe = |(moment, body): (EventRef, Event<'_>)| {
            self.seen(moment, &body, |seen| {
                let sentence = Scene { tables: &self.tables, before: &view, seen: *seen }.sentence();
                view.observe(seen, &self.tables.entries);
                sentence
            })
        };
        self.iter(from).take(most).map(describe).collect()
    }

    /// The rule behind an event, with the compared values; `None` if there is no such event or no rule. For a message
    /// that rejects something, it explains the decision of the sender.
    #[must_use]
    pub fn why(&self, event: u64) -> Option<Why> {
        let event = self.refusal_behind(event).unwrap_or(event);
        let (moment, body) = self.iter(event).next()?;
        let before = self.before(event);
        self.seen(moment, &body, |seen| why::of(&Scene { tables: &self.tables, before: &before, seen: *seen }))
    }

    /// If an event sends or delivers a rejection: the event in which the sender noted its reason.
    fn refusal_behind(&self, event: u64) -> Option<u64> {
        let name = match self.event(event)?.1 {
            Event::Cause(Cause::Deliver { message, .. }) if self.tables.moot(event).is_none() => message,
            Event::Effect(Effect::Sent { message, .. }) => message,
            _ => return None,
        };
        let message = self.tables.messages.get(name).filter(|message| message.grants == Some(false))?;
        let (Endpoint::Node(node), Endpoint::Node(peer)) = (name.from, name.to) else { return None };
        Some(self.tables.decisions.last_refusal(node, peer, 0..message.sent.event)?.moment.event)
    }

    /// Explains why an entry is committed after an event, or is not.
    #[must_use]
    pub fn why_committed(&self, event: u64, index: u64) -> Why {
        why::commit::of(&self.tables, &self.view(event), index)
    }

    /// The causal past and future of an event; `None` if it belongs to no node and no client.
    #[must_use]
    pub fn cone(&self, event: u64) -> Option<Cone> {
        let (_, body) = self.event(event)?;
        Some(self.tables.arrivals.cone(lane(&body)?, event))
    }

    /// The space-time diagram of a window.
    #[must_use]
    pub fn diagram(&self, window: &Window) -> Diagram {
        let before = self.before(self.events_at(window.from));
        Diagram::new(&self.tables, &before, window)
    }

    /// The first event at which two runs differ; `None` if one is the start of the other.
    #[must_use]
    pub fn parts_from(&self, other: &Self) -> Option<u64> {
        // Bytes compare faster than events, so this first skips the equal start in large chunks.
        let chunk_pairs = self.bytes.chunks(COMPARED_CHUNK).zip(other.bytes.chunks(COMPARED_CHUNK));
        let equal_len = chunk_pairs.take_while(|(ours, theirs)| ours == theirs).count() * COMPARED_CHUNK;
        let seek_index = self.seek_points.partition_point(|point| point.offset <= equal_len).saturating_sub(1) as u64;

        let from = seek_index * SEEK_INTERVAL;
        let ((moment, _), _) = self.iter(from).zip(other.iter(from)).find(|(ours, theirs)| ours != theirs)?;
        Some(moment.event)
    }
}

/// Returns the reason if the next event says that the last cause was *moot*: the simulator has ignored it.
fn next_moot(decoder: &Decoder<'_>) -> Option<Moot> {
    if !decoder.next_is_moot() {
        return None;
    }
    let Ok((_, Event::Effect(Effect::Moot { reason }))) = decoder.clone().next()? else { return None };
    Some(reason)
}

/// A line that a program prints in an event.
#[must_use]
pub fn printed_line(recording: &Recording, event: u64) -> String {
    let Some((_, Event::Effect(Effect::Printed { line, .. }))) = recording.event(event) else { return String::new() };
    printable(&String::from_utf8_lossy(line)).into_owned()
}
