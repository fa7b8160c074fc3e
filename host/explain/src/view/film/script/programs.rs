//! The script of a cluster of programs: the story of the terminal, and some of their messages in slow motion.

use super::{ScriptLine, Weight, Writer, count, lasts, upper};
use crate::view::client::Outcome;
use crate::view::message::Shape;
use crate::view::{EventRef, Recording};
use raftbox_event::Micros;

/// The first time between two exchanges in slow motion. It grows later.
const EXCHANGE_EVERY: Micros = 1_000_000;
/// The length of such an exchange, and its time on the screen.
const EXCHANGE: Micros = 4_000;
const EXCHANGE_LASTS: Micros = 3_000_000;
/// The number of exchanges before they become rarer.
const EXCHANGES: u32 = 3;

/// Explanations of the picture.
const CALM: [[&str; 2]; 3] = [
    ["The labels are messages", "with their size in bytes. They take about a millisecond."],
    ["Small dots open and close connections.", ""],
    ["All programs run in one simulation.", "So each run of a seed is the same."],
];

impl Writer<'_> {
    /// Writes the script.
    pub(super) fn programs(&mut self, detail: u64) {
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
        self.script.told.push(ScriptLine::new(Weight::Must, text, more, because).at(EventRef::default()));
        for told in self.recording.narration().all() {
            if told.weight > Weight::May {
                self.claim(told.moment.at, told.moment.at, lasts::TURN);
            }
            self.script.told.push(told.clone());
        }
        for violation in self.recording.tables().ticks.violations() {
            let moment = violation.moment();
            self.claim(moment.at.saturating_sub(EXCHANGE), moment.at, EXCHANGE_LASTS);
            let told = self.wrong_answer(moment, &violation.to_string()).unwrap_or_else(|| self.violates(violation));
            self.script.told.push(told.at(moment));
        }
        self.exchanges(detail);
    }

    /// The answer that breaks a property, if it is an answer.
    fn wrong_answer(&mut self, moment: EventRef, text: &str) -> Option<ScriptLine> {
        let mut all = self.recording.tables().operations.clients().flat_map(|(_, operations)| operations);
        let is_it = |(ended, _): &(EventRef, Outcome)| *ended == moment;
        let operation = all.find(|operation| operation.ended.as_ref().is_some_and(is_it))?;
        let Some((_, Outcome::Done(answer))) = &operation.ended else { return None };
        self.claim(moment.at, moment.at, 2 * lasts::TURN);
        let told = format!("Wrong answer: P{}'s {} → {answer}.", operation.client, operation.words);
        Some(ScriptLine::new(Weight::Now, told, "No order of the operations explains it.", text).mark("✗ wrong answer"))
    }

    /// Shows some messages in slow motion, and all of them if the film shows every event.
    fn exchanges(&mut self, detail: u64) {
        let (mut due, mut shown) = (0, 0_u32);
        let messages = &self.recording.tables().messages;
        for message in messages.all() {
            let at = message.sent.at;
            if at >= due && messages.shape(message) == Shape::Data {
                shown += 1;
                due = at
                    + ((EXCHANGE_EVERY << shown.saturating_sub(EXCHANGES).min(3)) * (100 - detail) / 100).max(EXCHANGE);
                self.claim(at, at + EXCHANGE, EXCHANGE_LASTS);
                let moment = message.sent;
                let calm = CALM.map(|[text, more]| ScriptLine::new(Weight::Calm, text, more, "").at(moment));
                self.script.calm.push(calm.to_vec());
            }
        }
    }
}

/// Whether a recording is one of programs.
pub(super) fn are_in(recording: &Recording) -> bool {
    recording.tables().programs.is_some()
}
