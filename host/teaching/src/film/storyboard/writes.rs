//! Chooses the writes of clients that a film shows in slow motion, and writes their lines.
//!
//! A film is the replay of a run in the browser, and a line is a candidate for one of its captions. A busy run has too
//! many writes to show. So the film shows the first ones, one after each election, those to a new key, and fewer and
//! fewer others. In the pause before such a write, a tip suggests what the viewer could try, or explains the picture.
//!
//! All lines of this file are *calm*: they have the lowest priority, and fill times in which nothing else needs a
//! caption. A line has a sentence (`text`), a second one with details (`more`), and a reason that the viewer can open
//! (`because`).

use super::writer::{FIRST_FEW, Writer, screen_time, slow_motion_gap};
use crate::film::followed_write::FollowedWrite;
use crate::film::line::{FilmLine, Weight, kind, spell_number};
use raftbox_event::Micros;
use raftbox_event::sorted::Set;
use raftbox_explain::phrases::upper;
use raftbox_explain::view::client::{Operation, Outcome};
use raftbox_explain::view::message::Shape;
use raftbox_explain::view::{EventRef, Recording, View, in_order, label};
use raftbox_observe::members::NodeSet;
use std::iter::Peekable;
use std::vec::IntoIter;

/// The time of the run between the first writes that are shown. It grows later.
const FIRST_WRITE_GAP: Micros = 1_200_000;
/// A write to a new key is shown if there was no new key for this time.
const NEW_KEY_GAP: Micros = 800_000;
/// If a run has at most this number of requests, each one is shown.
const FEW_REQUESTS: usize = 12;
/// A write that takes longer waits for something else, which the film shows instead.
const WRITE_TIME_MAX: Micros = 60_000;
/// The time before a write in which a tip is shown. The leader sends heartbeats meanwhile.
const TIP_TIME: Micros = 60_000;

/// The state that decides whether the next write is shown.
#[derive(Default)]
struct Spacing {
    /// The time from which the next write is shown.
    due: Micros,
    /// The number of shown writes, but halved at each election. The gap to the next shown write grows with it.
    shown: u32,
    /// The number of elections before the last write.
    elections: usize,
    /// The keys of the writes so far.
    keys: Set<Option<String>>,
    last_new_key_at: Micros,
}

impl Spacing {
    /// Returns whether a write is the first since an election. It is then due at once, and the gaps become shorter
    /// again.
    fn follows_election(&mut self, elections: usize, start: Micros) -> bool {
        if elections == self.elections {
            return false;
        }
        self.elections = elections;
        self.shown /= 2;
        self.due = self.due.min(start);
        true
    }

    /// Returns whether a write has a new key, which the viewer has probably just typed. The first keys of the simulated
    /// clients come quickly, and do not count.
    fn has_typed_key(&mut self, key: Option<String>, start: Micros) -> bool {
        if !self.keys.insert(key) {
            return false;
        }
        let previous = std::mem::replace(&mut self.last_new_key_at, start);
        start > previous + NEW_KEY_GAP
    }
}

/// The tips that have not been shown.
struct Tips {
    ideas: Peekable<IntoIter<FilmLine>>,
    /// The number of explanations so far.
    explanations: u32,
}

impl Writer<'_> {
    /// Slows the film down for the writes that are shown, and adds their lines and the tips between them.
    ///
    /// `detail` goes from 0 to 100, and shortens the gaps between these writes. `ideas` are the suggestions for tips.
    pub(super) fn narrate_writes(&mut self, detail: u64, ideas: Vec<FilmLine>) {
        let tables = self.recording.tables();
        let election_times = Vec::from_iter(tables.incidents.elections().map(|(won, _)| won.moment.at));
        let operations = in_order(tables.operations.all().collect(), |operation| operation.asked.event);
        let shows_all = operations.len() <= FEW_REQUESTS;

        let mut spacing = Spacing::default();
        let mut tips = Tips { ideas: ideas.into_iter().peekable(), explanations: 0 };
        // The time at which all operations so far have ended. A slow one counts only for `WRITE_TIME_MAX`.
        let mut busy_until = 0;
        // The number of shown writes. Unlike `spacing.shown`, it never falls.
        let mut shown = 0;
        for operation in operations {
            let start = operation.asked.at;
            let end = operation.ended.as_ref().map_or(Micros::MAX, |(ended, _)| ended.at);

            // A tip can fill the time from `quiet_from` to `start`. That time is at most `TIP_TIME` long, and is
            // empty if an earlier operation is still running.
            let quiet_from = start.saturating_sub(TIP_TIME).max(busy_until).min(start);
            busy_until = busy_until.max(end.min(start + WRITE_TIME_MAX));

            // In a run with few requests, slow down for each one, also for reads and failed writes, which get no line
            // here.
            if shows_all {
                self.slow_down(start, end.clamp(start + 1, start + WRITE_TIME_MAX), screen_time::WRITE);
            }

            // Only a write that succeeds at once is a good example.
            let is_smooth = matches!(operation.ended, Some((_, Outcome::Done(_))))
                && end - start < WRITE_TIME_MAX
                && operation.attempts.len() == 1;
            if !is_smooth || !tables.entries.is_write(operation) {
                continue;
            }

            let follows_election = spacing.follows_election(election_times.partition_point(|at| *at <= start), start);
            let key = tables.entries.command(operation.client, operation.number).as_ref().map(label::key);
            let has_typed_key = spacing.has_typed_key(key, start);
            if start < spacing.due && !has_typed_key && !shows_all {
                continue;
            }
            spacing.shown += 1;
            spacing.due = start + slow_motion_gap(FIRST_WRITE_GAP, spacing.shown, detail);

            // After an election, its own caption is still on the screen.
            if start - quiet_from >= TIP_TIME / 2 && !shows_all && !follows_election {
                self.add_tip(&mut tips, quiet_from, operation);
            }

            // With `shows_all`, this repeats the `slow_down` above. That is harmless, because slowdowns do not add up.
            self.slow_down(start, end, screen_time::WRITE);
            shown += 1;
            let mut line = write_line(self.recording, operation);

            // The film freezes at each copy of the first writes, and of those that the viewer has typed. Other writes
            // of a busy run are `BRIEF`: while the film plays, their caption counts the copies only after the write has
            // ended.
            if shown <= FIRST_FEW || has_typed_key {
                self.freeze_at_copies(operation, end);
            } else if !shows_all {
                line.kind = kind::BRIEF;
            }
            self.calm.push(vec![line]);
        }
    }

    /// Fills the quiet time before a write with an idea that is due, or else with the next explanation.
    fn add_tip(&mut self, tips: &mut Tips, quiet_from: Micros, write: &Operation) {
        let mut tip = tips.ideas.next_if(|idea| idea.moment.at <= quiet_from);
        if tip.is_none() {
            tips.explanations += 1;
            tip = self.explanation(tips.explanations, write);
        }
        if let (Some(tip), Some(event)) = (tip, self.recording.event_at(quiet_from)) {
            self.slow_down(quiet_from, write.asked.at, screen_time::TIP);
            self.calm.push(vec![tip.at(EventRef { event, at: quiet_from })]);
        }
    }

    /// Stops the film each time another voter confirms the entry of a write, up to a majority.
    fn freeze_at_copies(&mut self, operation: &Operation, ended: Micros) {
        let tables = self.recording.tables();
        let Some((index, entry)) = tables.entries.entry_of(operation) else { return };
        let (leader, appended) = entry.first;
        let members = self.recording.view(appended.event).members_of(leader);

        let mut holders = NodeSet::only(leader);
        for message in tables.messages.sent_between(operation.asked.at, ended) {
            let confirms = message.shape() == Shape::AppendReply
                && message.number("match").is_some_and(|matched| matched >= index);
            // `program()` converts the sender's endpoint to its node ID. A sender that does not vote adds nothing.
            let with_sender = holders | (NodeSet::only(message.name.from.program()) & members.voting());
            if confirms && with_sender != holders && !members.is_quorum(holders) {
                holders = with_sender;
                self.freeze(
                    message.sent.at,
                    if members.is_quorum(holders) { screen_time::MAJORITY } else { screen_time::COPY },
                );
            }
        }
    }

    /// The explanation of the picture with this number, from 1. It is shown before this write.
    fn explanation(&self, number: u32, operation: &Operation) -> Option<FilmLine> {
        let members = || self.recording.view(operation.asked.event).members().all().len() as usize;
        let calm = |text: String, more: String, because: &str| {
            Some(FilmLine::new(Weight::Calm, text, more, because).with_kind(kind::LEADER))
        };
        match number {
            1 => calm(
                format!("{} servers keep the same data.", upper(&spell_number(members()))),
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
fn write_line(recording: &Recording, operation: &Operation) -> FilmLine {
    let subject = FollowedWrite::of(&recording.tables().entries, operation);
    let client = operation.client;
    let node = operation.first_node();
    let because = "The leader commits an entry of its own term when a majority has it. A new leader needs the votes of a majority, too. \
                   A server votes only for a log that is at least as up to date as its own. So each later leader has every committed entry \
                   (paper, 5.4).";
    let text = format!("C{client} writes {}.", subject.label);
    let line = FilmLine::new(Weight::Calm, text, format!("S{node} copies it to the others."), because);
    FilmLine { moment: operation.asked, subject: Some(subject), ..line }
}

/// The line about the last write that was requested up to a state, if there was one.
pub(in crate::film) fn last_write_line(recording: &Recording, view: &View) -> Option<FilmLine> {
    let tables = recording.tables();
    // raftbox cannot find a write in the log of an ordinary program.
    if tables.programs.is_some() {
        return None;
    }
    let started = tables.operations.started(view.after?.event);
    let last_writes = started.filter_map(|own| own.iter().rfind(|operation| tables.entries.is_write(operation)));
    Some(write_line(recording, last_writes.max_by_key(|operation| operation.asked.event)?))
}
