//! The script of a cluster of programs: the story that the terminal prints, and some of their messages in slow motion.

use super::writer::{Writer, lasts, slow_motion_gap};
use crate::view::EventRef;
use crate::view::client::Outcome;
use crate::view::film::line::{FilmLine, Weight, count, kind, upper};
use crate::view::message::Shape;
use raftbox_check::Breach;
use raftbox_event::Micros;

/// The first time between two exchanges in slow motion. It grows later.
const EXCHANGE_EVERY: Micros = 1_000_000;
/// The length of such an exchange, and its time on the screen.
const EXCHANGE: Micros = 4_000;
const EXCHANGE_LASTS: Micros = 3_000_000;

/// Explanations of the picture.
const CALM: [[&str; 2]; 3] = [
    ["The labels are messages", "with their size in bytes. They take about a millisecond."],
    ["Small dots open and close connections.", ""],
    ["All programs run in one simulation.", "So each run of a seed is the same."],
];

impl Writer<'_> {
    /// Writes the script.
    pub(super) fn narrate_programs(&mut self, detail: u64) {
        let clients = self.recording.tables().programs.iter().flat_map(|programs| programs.clients(u64::MAX)).count();
        let more = match (clients, self.nodes) {
            (0, _) => "",
            (1, 1) => "A client uses it.",
            (1, _) => "A client uses them.",
            _ => "Clients send requests.",
        };
        let servers = if self.nodes == 1 { "server starts" } else { "servers start" };
        let because = "The programs run in a simulated network. Its messages take milliseconds, so they are shown in slow motion.";
        let text = format!("{} {servers}.", upper(&count(self.nodes)));
        self.lines.push(FilmLine::new(Weight::Must, text, more, because));
        for line in self.recording.narration().all() {
            if line.weight > Weight::May {
                self.stop(line.moment.at, lasts::STOP);
            }
            self.lines.push(line.clone());
        }
        for violation in self.recording.tables().ticks.violations() {
            let moment = violation.moment();
            self.claim(moment.at.saturating_sub(EXCHANGE), moment.at, EXCHANGE_LASTS);
            let line = self.wrong_answer(violation).unwrap_or_else(|| self.violation(violation));
            self.lines.push(line.at(moment).of(kind::VIOLATION));
        }
        self.exchanges(detail);
    }

    /// The line for a violation that is an answer to a client; `None` for any other violation.
    fn wrong_answer(&mut self, breach: &Breach) -> Option<FilmLine> {
        let moment = breach.moment();
        let is_it = |(ended, _): &(EventRef, Outcome)| *ended == moment;
        let operation = self.recording.tables().operations.all().find(|one| one.ended.as_ref().is_some_and(is_it))?;
        let Some((_, Outcome::Done(answer))) = &operation.ended else { return None };
        self.stop(moment.at, 2 * lasts::STOP);
        let text = format!("Wrong answer: P{}'s {} → {answer}.", operation.client, operation.words);
        let more = "No order of the operations explains it.";
        Some(FilmLine::new(Weight::Now, text, more, breach.to_string()).mark("✗ wrong answer"))
    }

    /// Shows some messages in slow motion, and all of them if the film shows every event.
    fn exchanges(&mut self, detail: u64) {
        let (mut due, mut shown) = (0, 0_u32);
        let messages = &self.recording.tables().messages;
        for message in messages.all() {
            let at = message.sent.at;
            if at >= due && messages.shape(message) == Shape::Data {
                shown += 1;
                due = at + slow_motion_gap(EXCHANGE_EVERY, shown, detail).max(EXCHANGE);
                self.claim(at, at + EXCHANGE, EXCHANGE_LASTS);
                let calm = CALM.map(|[text, more]| FilmLine::new(Weight::Calm, text, more, "").at(message.sent));
                self.calm.push(calm.to_vec());
            }
        }
    }
}
