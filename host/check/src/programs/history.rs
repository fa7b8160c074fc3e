//! Judges the history that programs print.

use super::{HISTORY, Programs};
use crate::history::judgement::{Doubt, Judgement, judge};
use crate::history::linearizability::{Options, Verdict as Found, explain, in_one_line};
use crate::history::{Answer, Call, History, Operation, edn, shown};
use crate::{Contradiction, LINEARIZABILITY, Verdict};
use raftbox_event::units::seconds;
use raftbox_event::{Micros, printable};
use std::collections::BTreeMap;

/// Returns a field of an entry whose value is a word in quotation marks.
pub(super) fn word<'a>(entry: &'a str, name: &str) -> Option<&'a str> {
    entry.split_once(&format!("\"{name}\""))?.1.trim_start_matches([':', ' ']).strip_prefix('"')?.split('"').next()
}

impl Programs {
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
    fn event(&self, line: u64) -> Option<(u64, Micros)> {
        let place = usize::try_from(line).ok()?.checked_sub(1)?;
        self.entries.get(place).map(|entry| entry.event)
    }

    /// The lines of the printed history, and the time of each.
    #[doc(hidden)]
    #[must_use]
    pub fn history(&self) -> (String, Vec<Micros>) {
        self.entries.iter().map(|entry| (format!("{}\n", entry.line), entry.event.1)).unzip()
    }

    /// The printed history with its verdict, if there is one.
    #[must_use]
    pub fn judged(&self) -> Option<Judged> {
        if let Some(why) = self.mistake.clone() {
            let verdict = (LINEARIZABILITY, Verdict::Unknown { why });
            return Some(Judged { verdict, operations: Vec::new(), failed: Vec::new(), contradiction: None });
        }
        let (first, last) = (self.entries.first()?, self.entries.last()?);
        let (text, _) = self.history();
        let recorded = match edn::parse(&text) {
            Ok(recorded) => recorded,
            Err(mistake) => {
                let (event, at) = self.event(mistake.line).unwrap_or(first.event);
                let what = format!("{}: {}", seconds(at), mistake.what);
                let verdict = (HISTORY, Verdict::Violated { event, at, what });
                return Some(Judged { verdict, operations: Vec::new(), failed: Vec::new(), contradiction: None });
            }
        };
        let place = |place: u64| self.event(place).map_or_else(|| recorded.place(place), |(_, at)| seconds(at));
        let history = &recorded.history;
        let Judgement { checked, doubt, .. } =
            judge(history, recorded.failed(), recorded.initial(), Options::default(), &|| false);
        let event = |place: u64| self.event(place).unwrap_or(last.event);
        let mut contradiction = None;
        let verdict = match (checked.report.verdict, doubt) {
            (Found::Not(found), _) => {
                let culprit = history.operations.get(found.culprit).and_then(|one| one.answered.as_ref());
                let (event, at) = culprit.map_or(last.event, |(place, _)| event(*place));
                let what = in_one_line(&explain(history, &found, place));
                let what = what
                    + &self.rejected_write(history, recorded.failed()).unwrap_or_default()
                    + self.names_rule(event);
                contradiction =
                    Some(Contradiction::new(history, &found, |place| self.event(place).unwrap_or_default().0));
                Verdict::Violated { event, at, what }
            }
            (Found::Unknown(_), _) => Verdict::Unknown { why: "the history needs too much memory to check".into() },
            // Random faults can leave a client with few answers, but a run without any shows nothing.
            (Found::Linearizable, None | Some(Doubt::NoValue | Doubt::OnlyFirstValues)) => Verdict::Pass,
            (Found::Linearizable, Some(doubt)) => Verdict::Unknown { why: doubt.to_string() },
        };
        let with_events = |operations: &[Operation]| {
            let mut operations = operations.to_vec();
            for operation in &mut operations {
                operation.asked = event(operation.asked).0;
                operation.answered.iter_mut().for_each(|(place, _)| *place = event(*place).0);
            }
            operations
        };
        let (operations, failed) = (with_events(&history.operations), with_events(recorded.failed()));
        Some(Judged { verdict: (LINEARIZABILITY, verdict), operations, failed, contradiction })
    }
}

/// A printed history with its verdict. Its places are events.
#[derive(Clone, Debug)]
pub struct Judged {
    /// The property, and whether the history has it.
    pub verdict: (&'static str, Verdict),
    /// The operations.
    pub operations: Vec<Operation>,
    /// The operations that did not happen.
    pub failed: Vec<Operation>,
    /// Why the history is not linearizable, if it is not.
    pub contradiction: Option<Contradiction>,
}
