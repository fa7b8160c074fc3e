//! A run of programs or of a lab as the page needs it: its story, the result of each property, and the printed history.
//!
//! To load quickly, the page's first WebAssembly module has neither the story nor the checkers of programs. A second module computes
//! a [`JudgedRun`] on demand, and passes it to the first as text. That has a line for each item, with tabs between the fields:
//!
//! | first field | item |
//! |---|---|
//! | `s` | a sentence of the story |
//! | `v`, `h`, `i` | a property that is violated, that held, or that is inconclusive |
//! | `o`, `l` | an operation, or its label |
//! | `c`, then `a`, `x`, `w` | a wrong answer, with each possible answer, each conflicting operation, and each write that was seen |
//! | `b` | the blamed server |

use crate::evidence::Evidence;
use crate::failure::FailureAccount;
use crate::marks::Tone;
use crate::phrases::call;
use crate::timeline::{Entry, Timeline};
use crate::view::film::narration::Narration;
use crate::watched_run;
use raftbox_check::history::Operation;
use raftbox_check::programs::{LOG_RULES, PROGRAMS};
use raftbox_check::{Breach, Contradiction, Ruling, Status};
use raftbox_event::{ClientId, Event, EventNumber, Micros, NodeId, printable};
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::plan::Plan;
use std::collections::BTreeMap;
use std::fmt::Display;

/// A run of programs or of a lab, with its results.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JudgedRun {
    /// The story, in order.
    pub story: Vec<Entry>,
    /// The story for the film.
    pub narration: Narration,
    /// The ruling on each property.
    pub rulings: Vec<Ruling>,
    /// The operations in the printed history.
    pub history: Vec<Printed>,
    /// The same operations for short labels: without their servers, and without the answers that only acknowledge.
    pub labels: Vec<Printed>,
    /// Why the history is not linearizable, if it is not.
    pub contradiction: Option<Contradiction>,
    /// The server that the account of the failure blames, and the event from which it does.
    pub suspect: Option<(NodeId, EventNumber)>,
}

/// An operation in a printed history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Printed {
    /// Its process.
    pub process: ClientId,
    /// The event with its request.
    pub asked: u64,
    /// The event with its answer, if there is one. An operation that failed has no answer, and ends with its request.
    pub answered: Option<u64>,
    /// Its text.
    pub words: String,
    /// The text of its answer.
    pub answer: String,
}

/// Returns the built-in property with a name.
fn property(name: &str) -> &'static str {
    if name == LOG_RULES { LOG_RULES } else { raftbox_check::known(name).unwrap_or(PROGRAMS) }
}

/// The letters for the tones of a story. Programs have no terms.
const TONES: [(char, Tone); 4] = [('p', Tone::Plain), ('f', Tone::Faint), ('g', Tone::Good), ('b', Tone::Bad)];

impl JudgedRun {
    /// Reads the events of a run of programs.
    #[must_use]
    pub fn of<'a>(plan: &Plan, events: impl Iterator<Item = (Micros, Event<'a>)>) -> Self {
        let (mut timeline, mut programs) = (Timeline::of(&plan.scenario), plan.program_checks());
        for (index, (at, event)) in (0..).zip(events) {
            let observed = Observed { index, at, event: &event, note: None };
            timeline.observe(&observed);
            programs.observe(&observed);
        }
        timeline.finish();
        programs.finish();
        let (sentences, mut narration) = (timeline.take_sentences(), Narration::default());
        narration.extend(&sentences);
        let mut run = Self {
            story: sentences.into_iter().map(|sentence| sentence.entry).collect(),
            narration,
            ..Self::default()
        };
        run.story.sort_by_key(|entry| entry.event);
        let judged = programs.judge_history();
        run.rulings = programs.rulings(judged.as_ref());
        run.rulings.retain(|ruling| ruling.property != LOG_RULES);
        if let Some(judged) = judged {
            let mut all = Vec::from_iter(judged.operations.iter().map(|operation| (operation, false)));
            all.extend(judged.failed.iter().map(|operation| (operation, true)));
            all.sort_by_key(|(operation, _)| operation.asked);
            for (operation, has_failed) in all {
                let whole = printed(operation, has_failed);
                let answer = if operation.is_acknowledged() { String::new() } else { whole.answer.clone() };
                run.labels.push(Printed { answer, ..whole.clone() });
                run.history.push(whole);
            }
            run.contradiction = judged.contradiction;
        }
        run
    }

    /// Reads the events of a [watched run](watched_run), which has its result in them.
    #[must_use]
    pub fn of_recorded<'a>(plan: &Plan, events: impl Iterator<Item = (Micros, Event<'a>)>) -> Self {
        let (mut timeline, mut last) = (Timeline::of(&plan.scenario), None);
        for (index, (at, event)) in (0..).zip(events) {
            let note = crate::view::note(&event);
            timeline.observe(&Observed { index, at, event: &event, note: note.as_ref() });
            last = Some((at, event));
        }
        timeline.finish();
        let (checked, finding) = watched_run::result(last.into_iter()).unwrap_or_default();
        let mut story = timeline.take();
        story.sort_by_key(|entry| entry.event);
        let held = checked.iter().filter(|name| finding.as_ref().is_none_or(|finding| finding.property != **name));
        let mut rulings = Vec::from_iter(held.map(|name| Ruling::new(property(name), Status::Held)));
        let suspect = finding.as_ref().and_then(FailureAccount::blamed);
        if let Some(finding) = finding {
            rulings.insert(0, Ruling::new(property(&finding.property), finding.breach.into()));
        }
        Self { story, rulings, suspect, ..Self::default() }
    }

    /// Adds to the text of each operation the server that answered it.
    #[must_use]
    pub fn with_servers(mut self, evidence: &Evidence) -> Self {
        let servers: BTreeMap<u64, NodeId> =
            evidence.servers().filter_map(|(began, server)| Some((began, server?))).collect();
        for Printed { asked, words, .. } in &mut self.history {
            words.extend(servers.get(asked).map(|server| format!(" at S{server}")));
        }
        self
    }

    /// Returns the label of the operation that begins in an event.
    #[must_use]
    pub fn label(&self, asked: u64) -> Option<&Printed> {
        self.labels.get(self.labels.binary_search_by_key(&asked, |label| label.asked).ok()?)
    }

    /// Writes it as a text.
    #[must_use]
    pub fn write(&self) -> String {
        let mut text = String::new();
        let mut line = |kind: char, fields: &[&dyn Display]| {
            text.push(kind);
            for field in fields {
                text.push('\t');
                text += &printable(&field.to_string());
            }
            text.push('\n');
        };
        for Entry { event, at, mark, tone, text } in &self.story {
            let tone = TONES.iter().find(|(_, other)| other == tone).map_or('p', |(letter, _)| *letter);
            line('s', &[event, at, mark, &tone, text]);
        }
        for ruling @ Ruling { property, status, .. } in &self.rulings {
            match status {
                Status::Violated(breach) => line('v', &[property, &breach.event, &breach.at, breach]),
                Status::Held => line('h', &[property]),
                Status::Unobserved(_) | Status::Unknown(_) => {
                    line('i', &[property, &ruling.inconclusive().unwrap_or_default()]);
                }
            }
        }
        for (kind, operations) in [('o', &self.history), ('l', &self.labels)] {
            for Printed { process, asked, answered, words, answer } in operations {
                line(kind, &[process, asked, &answered.unwrap_or(u64::MAX), words, answer]);
            }
        }
        if let Some(Contradiction { culprit, instead, conflict, seen }) = &self.contradiction {
            line('c', &[culprit]);
            instead.iter().for_each(|answer| line('a', &[answer]));
            conflict.iter().for_each(|event| line('x', &[event]));
            seen.iter().for_each(|event| line('w', &[event]));
        }
        self.suspect.iter().for_each(|(node, event)| line('b', &[event, node]));
        text + &self.narration.write()
    }

    /// Reads that text, and skips the lines that it does not know. A violation has only its event and its words, which the page shows.
    #[must_use]
    pub fn read(text: &str) -> Self {
        let mut run = Self { narration: Narration::read(text), ..Self::default() };
        for line in text.lines() {
            let fields: Vec<&str> = line.split('\t').collect();
            run.line(&fields);
        }
        run
    }

    fn line(&mut self, fields: &[&str]) {
        let number = |place: usize| fields.get(place).and_then(|text| text.parse::<u64>().ok()).unwrap_or_default();
        let text = |place: usize| fields.get(place).copied().unwrap_or_default();
        let letter = |place: usize| text(place).chars().next().unwrap_or('·');
        let property = || property(text(1));
        let (event, at) = (number(1), number(2));
        match text(0) {
            "s" => {
                let tone = TONES.iter().find(|(other, _)| *other == letter(4)).map_or(Tone::Plain, |(_, tone)| *tone);
                self.story.push(Entry { event, at, mark: letter(3), tone, text: text(5).into() });
            }
            "v" => {
                let breach = Breach::new(property(), EventRef { event: number(2), at: number(3) }, text(4).into());
                self.rulings.push(Ruling::new(property(), breach.into()));
            }
            "h" => self.rulings.push(Ruling::new(property(), Status::Held)),
            "i" => self.rulings.push(Ruling::new(property(), Status::Unknown(text(2).into()))),
            kind @ ("o" | "l") => {
                let operations = if kind == "o" { &mut self.history } else { &mut self.labels };
                operations.push(Printed {
                    process: ClientId::try_from(number(1)).unwrap_or(ClientId::MAX),
                    asked: number(2),
                    answered: Some(number(3)).filter(|event| *event != u64::MAX),
                    words: text(4).into(),
                    answer: text(5).into(),
                });
            }
            "b" => self.suspect = NodeId::try_from(number(2)).ok().map(|node| (node, EventNumber::new(event))),
            "c" => {
                let (instead, conflict, seen) = (Vec::new(), Vec::new(), Vec::new());
                self.contradiction = Some(Contradiction { culprit: event, instead, conflict, seen });
            }
            more => match (&mut self.contradiction, more) {
                (Some(found), "a") => found.instead.push(text(1).into()),
                (Some(found), "x") => found.conflict.push(event),
                (Some(found), "w") => found.seen.push(event),
                _ => {}
            },
        }
    }
}

fn printed(operation: &Operation, has_failed: bool) -> Printed {
    let answered = match operation.answered {
        Some((event, _)) => Some(event),
        None if has_failed => Some(operation.asked),
        None => None,
    };
    let process = ClientId::try_from(operation.process).unwrap_or(ClientId::MAX);
    let answer = operation.words().1.unwrap_or_default();
    Printed { process, asked: operation.asked, answered, words: call(operation), answer }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compat::account::Account;
    use raftbox_check::LINEARIZABILITY;
    use raftbox_check::Verdict;
    use raftbox_check::programs::HISTORY;

    #[test]
    fn an_account_survives_its_text() {
        let entry = |tone, text: &str| Entry { event: 7, at: 9, mark: '✗', tone, text: text.into() };
        let operation =
            |answered| Printed { process: 2, asked: 3, answered, words: "get".into(), answer: "\"1\"".into() };
        let account = Account {
            story: vec![entry(Tone::Bad, "S1 crashes; its files are lost"), entry(Tone::Faint, "S2 ends")],
            verdicts: vec![
                (PROGRAMS, Verdict::Pass),
                (LINEARIZABILITY, Verdict::Violated { event: 5, at: 6, what: "old value".into() }),
                (HISTORY, Verdict::Unknown { why: "no answer".into() }),
            ],
            history: vec![operation(Some(4)), operation(None)],
            contradiction: Some(Contradiction {
                culprit: 3,
                instead: vec!["\"2\"".into(), "\"3\"".into()],
                conflict: vec![1, 2],
                seen: vec![0],
            }),
        };
        assert_eq!(Account::read(&account.write()), account);
        assert_eq!(Account::read("z\nv\ns"), Account::read(&Account::read("z\nv\ns").write()));
    }
}
