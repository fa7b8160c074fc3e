//! The script of a cluster of programs: the story of the terminal, and some of their messages in slow motion.

use super::{Happens, Told, Weight, Writer, count, happenings, lasts, upper};
use crate::signs::Tone;
use crate::timeline::Entry;
use crate::view::client::Outcome;
use crate::view::message::Shape;
use crate::view::{EventRef, Recording};
use raftbox_event::{Micros, names};

/// The first time between two exchanges in slow motion. It grows later.
const EXCHANGE_EVERY: Micros = 1_000_000;
/// The length of such an exchange, and its time on the screen.
const EXCHANGE: (Micros, Micros) = (4_000, 3_000_000);
/// The number of exchanges before they become rarer.
const EXCHANGES: u32 = 3;

/// Explanations of the picture.
const CALM: [[&str; 2]; 3] = [
    ["The labels are messages", "with their size in bytes. They take about a millisecond."],
    ["Small dots open and close connections.", ""],
    ["All programs run in one simulation.", "So each run of a seed is the same."],
];

/// Explanations of this simulator for people who run programs in it, by a word of the sentence.
const REASONS: [(&str, &str); 5] = [
    ("leads", "Its log says so. A majority has voted for it, and each election has a term of its own."),
    (
        "crashes",
        "The program loses its memory. Synced writes survive, and the others may be lost. Its peers notice nothing until the \
         machine is back.",
    ),
    (
        "splits",
        "Messages between the sides are lost. TCP repeats them until the network heals. The client still reaches all servers.",
    ),
    ("pauses", "The others cannot tell this from a crash or a slow network."),
    ("restarts", "It finds the files that its last run had synced. Connections of that run are reset."),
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
        self.script.told.push(Told::new(Weight::Must, text, more, because).at(EventRef::default()));
        for entry in self.recording.story() {
            // Programs start at the same time, and connect again and again.
            if entry.tone != Tone::Faint && !entry.text.ends_with(" starts") {
                self.program(entry);
            }
        }
        for (moment, happens) in happenings(self.recording) {
            if let Happens::Violates(text) = happens {
                self.claim(moment.at.saturating_sub(EXCHANGE.0), moment.at, EXCHANGE.1);
                let told = self.wrong_answer(moment, text).or_else(|| self.violates(moment, text));
                self.script.told.extend(told.map(|told| told.at(moment)));
            }
        }
        self.exchanges(detail);
    }

    /// The answer that breaks a property, if it is an answer.
    fn wrong_answer(&mut self, moment: EventRef, text: &str) -> Option<Told> {
        let mut all = self.recording.tables().operations.clients().flat_map(|(_, operations)| operations);
        let is_it = |(ended, _): &(EventRef, Outcome)| *ended == moment;
        let operation = all.find(|operation| operation.ended.as_ref().is_some_and(is_it))?;
        let Some((_, Outcome::Done(answer))) = &operation.ended else { return None };
        let text = text.split_once(" is violated: ").map_or(text, |(_, what)| what);
        self.claim(moment.at, moment.at, 2 * lasts::TURN);
        let told = format!("Wrong answer: {} → {answer}.", operation.words);
        Some(Told::new(Weight::Now, told, "No order of the operations explains it.", text).mark("✗ wrong answer"))
    }

    fn program(&mut self, Entry { event, at, tone, text, mark }: &Entry) {
        let moment = EventRef { event: *event, at: *at };
        if *mark == '·' {
            // Output is as the program prints it.
            return self.script.told.push(Told::new(Weight::May, upper(text), "", "").at(moment));
        }
        self.claim(*at, *at, lasts::TURN);
        let text = text.replace(" during a turn", "");
        let (first, more) = text.split_once("; ").or_else(|| text.split_once(": ")).unwrap_or((&text, ""));
        let more = match more.split(" | ").collect::<Vec<_>>()[..] {
            [one, other] => format!("{} can't reach {}.", one.replace(' ', " and "), other.replace(' ', " and ")),
            [_, _, ..] => format!("{} can't reach each other.", names(more.split(" | "))),
            _ if more.is_empty() => String::new(),
            _ => format!("{}.", upper(more)),
        };
        // The picture shows faults and repairs at once, so their sentences must not wait.
        let weight = if matches!(tone, Tone::Bad | Tone::Good) { Weight::Now } else { Weight::Must };
        let reason = REASONS.iter().find(|(word, _)| first.contains(word)).map(|(_, reason)| *reason);
        let told = Told::new(weight, format!("{}.", upper(first)), more, reason.unwrap_or_default()).at(moment);
        let marked = first.split(',').next().filter(|_| reason.is_some());
        self.script.told.push(match marked {
            Some(mark) => told.mark(mark),
            None => told,
        });
    }

    /// Shows some messages in slow motion, and all of them if the film shows every event.
    fn exchanges(&mut self, detail: u64) {
        let (mut due, mut shown) = (0, 0_u32);
        for message in self.recording.tables().messages.all() {
            let at = message.sent.at;
            if at >= due && message.shape() == Shape::Data {
                shown += 1;
                due = at
                    + ((EXCHANGE_EVERY << shown.saturating_sub(EXCHANGES).min(3)) * (100 - detail) / 100)
                        .max(EXCHANGE.0);
                self.claim(at, at + EXCHANGE.0, EXCHANGE.1);
                let moment = message.sent;
                let calm = CALM.map(|[text, more]| Told::new(Weight::Calm, text, more, "").at(moment));
                self.script.calm.push(calm.to_vec());
            }
        }
    }
}

/// Whether a recording is one of programs.
pub(super) fn are_in(recording: &Recording) -> bool {
    recording.tables().programs.is_some()
}
