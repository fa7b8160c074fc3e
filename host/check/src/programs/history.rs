//! Judges the history that programs print.

use super::HISTORY;
use super::disks::Disks;
use crate::history::entry::EntryType;
use crate::history::judgement::{Doubt, Judgement};
use crate::history::linearizability::{Options, Verdict as Found};
use crate::history::{Answer, Call, History, Operation, edn, shown, stale};
use crate::linearizability::{answers, wrong_answer};
use crate::{Breach, Contradiction, LINEARIZABILITY, Missing, Ruling, Status};
use raftbox_event::units::seconds;
use raftbox_event::{Micros, printable};
use raftbox_observe::EventRef;
use raftbox_observe::log_line::LogLine;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Whether a line is an entry of a history, such as `{"process": 0, "type": "invoke", "f": "read", "key": "x"}`. Structured logs
/// often have some of these keys.
#[must_use]
pub fn is_entry(line: &str) -> bool {
    let line = line.trim();
    let has = |key: &str| line.contains(key);
    line.starts_with('{') && line.ends_with('}') && has("\"process\"") && has("\"type\"") && has("\"f\"")
}

/// Returns the entry of a history in a line. It can have colours, or be the message of a structured line.
#[must_use]
pub fn entry_in(line: &str) -> Option<Cow<'_, str>> {
    if !line.contains("\"type") {
        return None;
    }
    if has_fields_of_entry(line) {
        return Some(line.into());
    }
    let line = LogLine::new(line);
    let mut texts = std::iter::once(line.text().into()).chain(line.fields().into_iter().map(|field| field.value));
    texts.find(|text: &Cow<'_, str>| has_fields_of_entry(text)).map(|entry| entry.into_owned().into())
}

/// An entry can also say `client` and `op`. Those names are common in other logs, so it then needs a known type too.
fn has_fields_of_entry(text: &str) -> bool {
    let has_other_names = || is_entry(&text.replace("\"client\"", "\"process\"").replace("\"op\"", "\"f\""));
    is_entry(text) || entry_type(text).is_some() && has_other_names()
}

pub(super) fn entry_type(entry: &str) -> Option<EntryType> {
    EntryType::of(&word(entry, "type")?.trim().to_ascii_lowercase())
}

/// Returns a field of an entry whose value is a word in quotation marks.
pub(super) fn word<'a>(entry: &'a str, name: &str) -> Option<&'a str> {
    entry.split_once(&format!("\"{name}\""))?.1.trim_start_matches([':', ' ']).strip_prefix('"')?.split('"').next()
}

/// A line of the history.
#[derive(Clone, Debug)]
struct PrintedEntry {
    moment: EventRef,
    line: String,
}

#[derive(Clone, Debug, Default)]
pub(super) struct PrintedHistory {
    entries: Vec<PrintedEntry>,
    /// The first reason why the history cannot be judged.
    mistake: Option<String>,
    /// If reads may be stale: a time in the pause before the final ones.
    pub(super) pause: Option<Micros>,
}

impl PrintedHistory {
    pub(super) fn add(&mut self, moment: EventRef, line: &str) {
        self.entries.push(PrintedEntry { moment, line: line.trim().to_owned() });
    }

    /// The client cannot use the servers, or an entry is unreadable. So the history shows nothing.
    pub(super) fn give_up(&mut self, why: &str) {
        self.mistake.get_or_insert_with(|| printable(why).into_owned());
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn text(&self) -> String {
        self.entries.iter().flat_map(|entry| [&entry.line, "\n"]).collect()
    }

    pub(super) fn times(&self) -> Vec<Micros> {
        self.entries.iter().map(|entry| entry.moment.at).collect()
    }

    /// Describes the first value that was read although its only write had failed, as a clause.
    fn rejected_write(&self, history: &History, failed: &[Operation]) -> Option<String> {
        fn written(operation: &Operation) -> Option<(&[u8], &[u8])> {
            let (Call::Put(value) | Call::CompareAndSet(_, value)) = &operation.call else { return None };
            Some((&operation.key, value))
        }
        let mut rejected: BTreeMap<_, _> = failed.iter().filter_map(|write| Some((written(write)?, write))).collect();
        for possible in history.operations.iter().filter_map(written) {
            rejected.remove(&possible);
        }
        let (value, write) = history.operations.iter().find_map(|read| match &read.answered {
            Some((_, Answer::Value(Some(value)))) => Some((value, rejected.get(&(&read.key[..], &value[..]))?)),
            _ => None,
        })?;
        let start = format!("{{\"process\": {},", write.process);
        let answer =
            self.entries.iter().skip(usize::try_from(write.asked).ok()?).find(|entry| entry.line.starts_with(&start));
        let error = answer.and_then(|entry| entry.line.split_once("\"error\": ")?.1.strip_suffix('}'));
        let with = error.map_or_else(String::new, |error| format!(" with {}", printable(error)));
        Some(format!("; {} comes from a write that was rejected{with}", shown(value)))
    }

    /// The event of a line in the history, from 1.
    fn event(&self, line: u64) -> Option<EventRef> {
        let place = usize::try_from(line).ok()?.checked_sub(1)?;
        self.entries.get(place).map(|entry| entry.moment)
    }

    /// Returns `None` if the programs have printed no history.
    pub(super) fn judge(&self, disks: &Disks, some_may_lag: bool) -> Option<JudgedHistory> {
        let unread = |ruling| JudgedHistory { ruling, operations: Vec::new(), failed: Vec::new(), contradiction: None };
        if let Some(why) = &self.mistake {
            return Some(unread(Ruling::new(LINEARIZABILITY, Status::Unknown(why.clone()))));
        }
        let (first, last) = (self.entries.first()?, self.entries.last()?);
        let mut recorded = match edn::parse_printed(&self.text()) {
            Ok(recorded) => recorded,
            Err(mistake) => {
                let moment = self.event(mistake.line).unwrap_or(first.moment);
                let breach = Breach::new(HISTORY, moment, format!("{}: {}", seconds(moment.at), mistake.what));
                return Some(unread(Ruling::new(HISTORY, breach.into())));
            }
        };
        let all = self.pause.map(|pause| {
            let (all, pause) =
                (&mut recorded.history.operations, self.entries.partition_point(|entry| entry.moment.at < pause));
            let judged = stale::without_allowed_reads(all, pause as u64, some_may_lag);
            std::mem::replace(all, judged)
        });
        let has_read = all.iter().flatten().any(|one| matches!(one.answered, Some((_, Answer::Value(Some(_))))));
        let place = |place: u64| self.event(place).map_or_else(|| recorded.place(place), |moment| seconds(moment.at));
        let history = &recorded.history;
        let Judgement { checked, doubt, .. } = recorded.judge(None, Options::default(), &|| false);
        let event = |place: u64| self.event(place).unwrap_or(last.moment);
        let mut contradiction = None;
        let status = match (checked.report.verdict, doubt.filter(|doubt| !(has_read && doubt.shows_nothing()))) {
            (Found::Not(found), _) => {
                let culprit = history.operations.get(found.culprit).and_then(|one| one.answered.as_ref());
                let moment = culprit.map_or(last.moment, |(place, _)| event(*place));
                let mut breach = wrong_answer(history, &found, moment, place);
                breach.sentence.extend(self.rejected_write(history, recorded.failed()));
                contradiction =
                    Some(Contradiction::new(history, &found, |place| self.event(place).unwrap_or_default().event));
                disks.qualify(breach).into()
            }
            (Found::Unknown(_), _) => Status::Unknown("the history needs too much memory to check".into()),
            // Random faults can leave a client with few answers, but a run without any shows nothing.
            (Found::Linearizable, Some(Doubt::NoValue | Doubt::OnlyFirstValues | Doubt::NoEffect)) => {
                Status::Unobserved(Missing::any("read of a written value"))
            }
            (Found::Linearizable, None) => Status::Held,
            (Found::Linearizable, Some(doubt)) => Status::Unknown(doubt.to_string()),
        };
        let with_events = |operations: &[Operation]| {
            let mut operations = operations.to_vec();
            for operation in &mut operations {
                operation.asked = event(operation.asked).event;
                operation.answered.iter_mut().for_each(|(place, _)| *place = event(*place).event);
            }
            operations
        };
        let (operations, failed) =
            (with_events(all.as_ref().unwrap_or(&history.operations)), with_events(recorded.failed()));
        Some(JudgedHistory {
            ruling: Ruling::new(LINEARIZABILITY, status).after_examining(answers(history)),
            operations,
            failed,
            contradiction,
        })
    }
}

/// A printed history with its ruling. Its places are events.
#[derive(Clone, Debug)]
pub struct JudgedHistory {
    /// The property, and whether the history has it.
    pub ruling: Ruling,
    /// The operations.
    pub operations: Vec<Operation>,
    /// The operations that did not happen.
    pub failed: Vec<Operation>,
    /// Why the history is not linearizable, if it is not.
    pub contradiction: Option<Contradiction>,
}
