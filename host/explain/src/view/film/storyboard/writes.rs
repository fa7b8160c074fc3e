//! Chooses the writes that a film shows in slow motion, and writes their lines.
//!
//! A busy run has too many writes to show. So the film shows the first ones, one after each election, those to a new key, and
//! fewer and fewer others. In the pause before such a write, a caption suggests what to try, or explains the picture.

use super::writer::{FIRST_FEW, Writer, lasts, slow_motion_gap};
use crate::view::client::{Operation, Outcome};
use crate::view::film::followed_write::FollowedWrite;
use crate::view::film::line::{FilmLine, Weight, count, kind, upper};
use crate::view::message::Shape;
use crate::view::{EventRef, Recording, View, in_order, label};
use raftbox_event::Micros;
use raftbox_event::sorted::Set;
use raftbox_observe::members::NodeSet;

/// The first time between two writes that are shown. It grows later.
const WRITE_EVERY: Micros = 1_200_000;
/// A write to a new key is shown if there was none for this time.
const NEW_KEY_AFTER: Micros = 800_000;
/// If a run has at most this number of requests, each one is shown.
const FEW: usize = 12;
/// A write that takes longer waits for something else, which the film shows instead.
const WRITE_WITHIN: Micros = 60_000;
/// The time before a write in which an explanation is shown. The leader sends heartbeats meanwhile.
const QUIET: Micros = 60_000;

/// The state that decides whether the next write is shown.
#[derive(Default)]
struct Spacing {
    /// The time from which the next write is shown.
    due: Micros,
    /// The number of shown writes that lengthen the gap to the next one.
    shown: u32,
    /// The number of elections before the last write.
    elections: usize,
    keys: Set<Option<String>>,
    last_new_key: Micros,
}

impl Spacing {
    /// Returns whether a write is the first since an election. It is then due at once, and the gaps become shorter again.
    fn follows_election(&mut self, elections: usize, asked: Micros) -> bool {
        if elections == self.elections {
            return false;
        }
        (self.elections, self.shown, self.due) = (elections, self.shown / 2, self.due.min(asked));
        true
    }

    /// Returns whether a write has a new key, which the user has probably just typed. The first keys come quickly, and do not count.
    fn has_users_key(&mut self, key: Option<String>, asked: Micros) -> bool {
        if !self.keys.insert(key) {
            return false;
        }
        asked > std::mem::replace(&mut self.last_new_key, asked) + NEW_KEY_AFTER
    }
}

impl Writer<'_> {
    /// Reserves playback time for the writes that are shown, and adds the captions of the pauses between them.
    pub(super) fn narrate_writes(&mut self, detail: u64, ideas: Vec<FilmLine>) {
        let tables = self.recording.tables();
        let elections = Vec::from_iter(tables.beats.elections().map(|(won, _)| won.moment.at));
        let operations = in_order(tables.operations.all().collect(), |operation| operation.asked.event);
        let shows_all = operations.len() <= FEW;
        let (mut spacing, mut ideas) = (Spacing::default(), ideas.into_iter().peekable());
        let (mut busy_until, mut shown, mut explanations) = (0, 0, 0);
        for operation in operations {
            let asked = operation.asked.at;
            let ended = operation.ended.as_ref().map_or(Micros::MAX, |(ended, _)| ended.at);
            let quiet_from = asked.saturating_sub(QUIET).max(busy_until).min(asked);
            busy_until = busy_until.max(ended.min(asked + WRITE_WITHIN));
            if shows_all {
                self.claim(asked, ended.clamp(asked + 1, asked + WRITE_WITHIN), lasts::WRITE);
            }
            let is_smooth = matches!(operation.ended, Some((_, Outcome::Done(_))))
                && ended - asked < WRITE_WITHIN
                && operation.attempts.len() == 1;
            if !is_smooth || !tables.entries.is_write(operation) {
                continue;
            }
            let follows_election = spacing.follows_election(elections.partition_point(|at| *at <= asked), asked);
            let key = tables.entries.command(operation.client, operation.number).as_ref().map(label::key);
            let has_users_key = spacing.has_users_key(key, asked);
            if asked < spacing.due && !has_users_key && !shows_all {
                continue;
            }
            spacing.shown += 1;
            spacing.due = asked + slow_motion_gap(WRITE_EVERY, spacing.shown, detail);
            // After an election, its own caption is still on the screen.
            if asked - quiet_from >= QUIET / 2 && !shows_all && !follows_election {
                let mut aside = ideas.next_if(|idea| idea.moment.at <= quiet_from);
                if aside.is_none() {
                    explanations += 1;
                    aside = self.explanation(explanations, operation);
                }
                if let (Some(aside), Some(event)) = (aside, self.recording.event_at(quiet_from)) {
                    self.claim(quiet_from, asked, lasts::ASIDE);
                    self.calm.push(vec![aside.at(EventRef { event, at: quiet_from })]);
                }
            }
            self.claim(asked, ended, lasts::WRITE);
            shown += 1;
            let mut line = line_of(self.recording, operation);
            if shown <= FIRST_FEW || has_users_key {
                self.stop_at_copies(operation, ended);
            } else if !shows_all {
                line.kind = kind::BRIEF;
            }
            self.calm.push(vec![line]);
        }
    }

    /// Stops the film each time another voter confirms the entry of a write, up to a majority.
    fn stop_at_copies(&mut self, operation: &Operation, ended: Micros) {
        let tables = self.recording.tables();
        let Some((index, entry)) = tables.entries.entry_of(operation) else { return };
        let (leader, appended) = entry.first;
        let members = self.recording.view(appended.event).members_of(leader);
        let mut have = NodeSet::only(leader);
        for message in tables.messages.sent_between(operation.asked.at, ended) {
            let confirms = message.shape() == Shape::AppendReply
                && message.number("match").is_some_and(|matched| matched >= index);
            let with_sender = have | (NodeSet::only(message.name.from.program()) & members.voting());
            if confirms && with_sender != have && !members.is_quorum(have) {
                have = with_sender;
                self.stop(message.sent.at, if members.is_quorum(have) { lasts::MAJORITY } else { lasts::COPY });
            }
        }
    }

    /// The explanation of the picture with this number, from 1. It is shown before this write.
    fn explanation(&self, number: u32, operation: &Operation) -> Option<FilmLine> {
        let members = || self.recording.view(operation.asked.event).members().all().len() as usize;
        let calm = |text: String, more: String, because: &str| {
            Some(FilmLine::new(Weight::Calm, text, more, because).of(kind::LEADER))
        };
        match number {
            1 => calm(
                format!("{} servers keep the same data.", upper(&count(members()))),
                format!("S{} leads them.", operation.first_node()),
                "If one server fails, the others still have each committed write. The hard part is to agree on the order of \
                 the writes, so one of them leads. The rules for that are called Raft.",
            ),
            2 => calm(
                "The rings are timers.".into(),
                "A message from a leader refills one.".into(),
                "An empty ring means: no word from the leader for too long. Then this server asks for votes. Crash the \
                 leader to see it.",
            ),
            3 => calm(
                "Each row is the log of a server.".into(),
                "Filled entries are committed.".into(),
                "Every server keeps the same entries in the same order. Servers that apply them in this order have the \
                 same data.",
            ),
            _ => None,
        }
    }
}

/// The line about a write.
fn line_of(recording: &Recording, operation: &Operation) -> FilmLine {
    let subject = FollowedWrite::of(&recording.tables().entries, operation);
    let (client, node) = (operation.client, operation.first_node());
    let because = "The leader commits an entry of its own term when a majority has it. A new leader needs the votes of a majority, too. \
                   A server votes only for a log that is at least as up to date as its own. So each later leader has every committed entry \
                   (paper, 5.4).";
    let text = format!("C{client} writes {}.", subject.label);
    let line = FilmLine::new(Weight::Calm, text, format!("S{node} copies it to the others."), because);
    FilmLine { moment: operation.asked, subject: Some(subject), ..line }
}

/// The line about the last write that was requested up to a state, if there was one.
pub(in crate::view::film) fn last(recording: &Recording, view: &View) -> Option<FilmLine> {
    let tables = recording.tables();
    // Nobody knows where programs keep their values.
    if tables.programs.is_some() {
        return None;
    }
    let started = tables.operations.started(view.after?.event);
    let last_writes = started.filter_map(|own| own.iter().rfind(|operation| tables.entries.is_write(operation)));
    Some(line_of(recording, last_writes.max_by_key(|operation| operation.asked.event)?))
}
