//! Judges the history that programs print.
//!
//! Clients print each request and each result as an *entry*: one line of JSON with Jepsen's fields. `Programs` finds
//! these lines with [`entry_in`], and collects them in a [`PrintedHistory`]. At the end of the run, that parses them
//! like a file, and checks their linearizability, and the isolation of their transactions.
//!
//! The built-in client must guess what a 4xx status means, unless the cluster file lists it. A violation counts only if
//! it remains without those guesses. Otherwise the run has no result, and the user is asked to list the status.
//!
//! The parser and the checker know an entry only by its line number in that text, from 1. This file translates line
//! numbers back to the events of the run, and to their times.
//!
//! | file | contents |
//! |---|---|
//! | `origins` | the server behind each answer |
//! | `retries` | the writes that an adapter has sent twice |
//! | `known_answers` | goes on after a wrong answer that the cluster file accepts |

mod known_answers;
mod origins;
mod retries;

pub(super) use known_answers::KnownFailures;

use super::disks::Disks;
use super::{Clients, HISTORY, ISOLATION};
use crate::facts::RaftFacts;
use crate::history::diagnosis::witnesses::Witnesses;
use crate::history::diagnosis::{Case, Diagnosis};
use crate::history::entry::{EntryType, Mismatch, Trust};
use crate::history::judgement::{InconclusiveReason, Judgement};
use crate::history::linearizability::{Counterexample, Options, Verdict};
use crate::history::promises::{Promises, StaleReads};
use crate::history::transactions::{Explanation, Isolation};
use crate::history::{Answer, Call, History, Operation, edn, shown, stale};
use crate::linearizability::{count_answers, wrong_answer_breach};
use crate::{Breach, BreachKind, Contradiction, LINEARIZABILITY, Missing, Ruling, Status};
use origins::Origins;
use raftbox_event::units::seconds;
use raftbox_event::{Effect, Event, EventNumber, Micros, is_client, printable};
use raftbox_observe::log_line::LogLine;
use raftbox_observe::streams::Streams;
use raftbox_observe::{EventRef, Observed};
use std::borrow::Cow;
use std::cell::LazyCell;
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

/// Whether a line is an entry of a history, such as `{"process": 0, "type": "invoke", "f": "read", "key": "x"}`.
///
/// It needs `process`, `type` and `f`, because structured logs often have some of these keys.
#[must_use]
pub fn is_entry(line: &str) -> bool {
    let line = line.trim();
    let is_object = line.starts_with('{') && line.ends_with('}');
    is_object && line.contains("\"process\"") && line.contains("\"type\"") && line.contains("\"f\"")
}

/// Returns the entry of a history in a line. It can have colours, or be the message of a structured line.
#[must_use]
pub fn entry_in(line: &str) -> Option<Cow<'_, str>> {
    // Reject most lines quickly. Inside a message, a backslash precedes the closing quotation mark.
    if !line.contains("\"type") {
        return None;
    }
    if has_fields_of_entry(line) {
        return Some(line.into());
    }

    let log_line = LogLine::new(line);
    let plain_text: Cow<'_, str> = log_line.text().into();
    let field_values = log_line.fields().into_iter().map(|field| field.value);
    let entry = std::iter::once(plain_text).chain(field_values).find(|text| has_fields_of_entry(text))?;
    Some(entry.into_owned().into())
}

/// Like [`is_entry`], but also accepts `client` for `process`, and `op` for `f`.
fn has_fields_of_entry(text: &str) -> bool {
    if is_entry(text) {
        return true;
    }
    // Those names are common in other logs, so the entry then needs a known type too.
    entry_type(text).is_some() && is_entry(&text.replace("\"client\"", "\"process\"").replace("\"op\"", "\"f\""))
}

pub(super) fn entry_type(entry: &str) -> Option<EntryType> {
    let word = string_field(entry, "type")?;
    EntryType::parse(&word.trim().to_ascii_lowercase())
}

/// Returns the value of a field if it is in quotation marks. This is no JSON parser: it knows no escapes.
pub(super) fn string_field<'a>(entry: &'a str, name: &str) -> Option<&'a str> {
    let (_, after_name) = entry.split_once(&format!("\"{name}\""))?;
    let after_quote = after_name.trim_start_matches([':', ' ']).strip_prefix('"')?;
    after_quote.split('"').next()
}

/// A line of the history, with the event that printed it.
#[derive(Clone, Debug)]
struct PrintedEntry {
    moment: EventRef,
    line: String,
}

/// The other parts of a run that the judge of its history reads.
pub(super) struct Run<'a> {
    pub(super) disks: &'a Disks,
    pub(super) clients: &'a Clients,
    pub(super) facts: &'a RaftFacts,
    /// It matters only if reads may be stale. One current server then suffices for the final reads.
    pub(super) some_may_lag: bool,
}

/// The entries of all programs, in the order in which they were printed.
#[derive(Clone, Debug, Default)]
pub(super) struct PrintedHistory {
    entries: Vec<PrintedEntry>,
    /// The first reason why the history cannot be judged.
    inconclusive_reason: Option<String>,
    /// Set if reads may be stale. The client then pauses before its final reads, and this time lies in that pause.
    pub(super) final_reads_after: Option<Micros>,
    pub(super) isolation: Isolation,
    /// The number of entries before the first fault of a clock.
    entries_with_true_clocks: Option<usize>,
    pub(super) origins: Origins,
    pub(super) known_failures: Option<KnownFailures>,
    /// The bytes that adapters have sent.
    adapter_streams: Streams,
}

impl PrintedHistory {
    pub(super) fn observe(&mut self, observed: &Observed<'_>, clients: &Clients) {
        self.origins.observe(observed.event);
        if clients.has_adapter
            && let Event::Effect(Effect::Sent { message, .. }) = observed.event
            && is_client(message.from.program())
        {
            self.adapter_streams.observe(observed);
        }
    }

    pub(super) fn add(&mut self, moment: EventRef, line: &str) {
        self.entries.push(PrintedEntry { moment, line: line.trim().to_owned() });
        self.origins.add_entry();
    }

    /// Makes the result inconclusive, because the client cannot use the servers, or an entry is unreadable.
    pub(super) fn give_up(&mut self, reason: &str) {
        self.inconclusive_reason.get_or_insert_with(|| printable(reason).into_owned());
    }

    pub(super) fn record_clock_fault(&mut self) {
        self.entries_with_true_clocks.get_or_insert(self.entries.len());
    }

    /// Counts the requests for leases that follow a fault of a clock.
    pub(super) fn unjudged_leases(&self) -> usize {
        let late_entries = self.entries.iter().skip(self.entries_with_true_clocks.unwrap_or(usize::MAX));
        late_entries
            .filter(|entry| entry.line.contains("\"lease\":") && entry_type(&entry.line) == Some(EntryType::Invoke))
            .count()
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

    /// Judges the history. Returns `None` if the programs have printed none.
    pub(super) fn judge(&self, run: &Run<'_>) -> Option<JudgedHistory> {
        let judged = self.judge_as_printed(run)?;
        match judged.ruling.breach() {
            Some(breach) if run.clients.has_adapter => self.judge_with_retries(breach, run).or(Some(judged)),
            _ => Some(judged),
        }
    }

    fn judge_as_printed(&self, run: &Run<'_>) -> Option<JudgedHistory> {
        if let Some(reason) = &self.inconclusive_reason {
            let property = if self.isolation.has_real_time() { LINEARIZABILITY } else { ISOLATION };
            let ruling = Ruling::new(property, Status::Unknown(reason.clone()));
            return Some(JudgedHistory::without_operations(ruling));
        }

        let judge = |trust: Trust<'_>| self.judge_trusting(trust, run);
        let trusting = judge(Trust { mismatch: Mismatch::Assumed, ..Trust::USUAL })?;
        let Some(breach) = trusting.ruling.breach() else { return Some(trusting) };

        let guesses = edn::assumed_statuses(&self.text());
        let mut judged = judge(Trust::USUAL)?;
        if judged.ruling.is_violated() {
            let statuses: BTreeSet<u16> = guesses.iter().map(|(_, status)| *status).collect();
            let judge_doubting = |doubted_statuses: &[u16]| judge(Trust { doubted_statuses, ..Trust::USUAL });
            judged = without_assumed_statuses(judged, Vec::from_iter(statuses), &judge_doubting)?;
        } else {
            // A client can only assume that a rejected compare-and-set has found another value.
            judged.ruling.status = Status::Unknown(format!(
                "raftbox takes the status 409 or 412 for \"found another value\", and then {}. If the status means only \
                 that, list it in `mismatch`. If it can mean other conflicts, list it in `rejected`",
                breach.sentence
            ));
        }

        let has_lock = guesses.iter().any(|(operation, _)| operation == "acquire" || operation == "release");
        judged.may_have_forgotten_owner = has_lock && !judged.ruling.is_violated();
        Some(judged)
    }

    /// Judges the history with some of the client's guesses.
    fn judge_trusting(&self, trust: Trust<'_>, run: &Run<'_>) -> Option<JudgedHistory> {
        let first_entry = self.entries.first()?;
        let without_result = |mistake: &edn::Mistake| {
            let moment = self.event_of_line(mistake.line).unwrap_or(first_entry.moment);
            let reason = format!("the history cannot be judged: {}: {}", seconds(moment.at), printable(&mistake.what));
            Some(JudgedHistory::without_operations(Ruling::new(HISTORY, Status::Unknown(reason))))
        };
        let promises = self.promises(run.some_may_lag);
        let mut recorded = match edn::parse_printed_trusting(&self.text(), trust, promises) {
            Ok(recorded) => recorded,
            Err(mistake) => return without_result(&mistake),
        };
        if let Some(mistake) = recorded.unsupported() {
            return without_result(mistake);
        }

        let unfiltered = remove_allowed_stale_reads(&mut recorded, promises);
        if let Some(transactions) = &mut recorded.transactions {
            transactions.allows_stale_reads = self.final_reads_after.is_some();
        }

        // Only a wrong answer needs the witnesses.
        let witnesses = LazyCell::new(|| self.witnesses(run));
        let judge = |recorded: &edn::Recorded| self.judge_recorded(recorded, unfiltered.as_deref(), &witnesses, run);
        Some(match &self.known_failures {
            Some(known_failures) => known_failures.judge_past_known(recorded, &judge),
            None => judge(&recorded),
        })
    }

    /// Judges a parsed history. `unfiltered` has its operations from before stale reads were removed.
    fn judge_recorded(
        &self,
        recorded: &edn::Recorded,
        unfiltered: Option<&[Operation]>,
        witnesses: &dyn Deref<Target = Witnesses>,
        run: &Run<'_>,
    ) -> JudgedHistory {
        let Judgement { checked, anomaly, mut inconclusive_reason, .. } = first_violation(recorded, run.clients);
        // The checker has not seen the removed reads. If any read has returned a value, the history shows something.
        if unfiltered.unwrap_or_default().iter().any(|operation| value_read(operation).is_some()) {
            inconclusive_reason.take_if(|reason| reason.shows_nothing());
        }

        let history = &recorded.history;
        let (operations, failed) = listed_operations(recorded, unfiltered, &checked.report.verdict);
        let (property, examined) = match &recorded.transactions {
            Some(transactions) => (ISOLATION, transactions.counts().acknowledged),
            None => (LINEARIZABILITY, count_answers(history)),
        };
        let mut judged = JudgedHistory {
            includes_linearizability: property == ISOLATION && self.isolation.has_real_time(),
            operations: self.with_event_numbers(operations),
            failed: self.with_event_numbers(failed),
            has_collections: recorded.has_collections(),
            first_open_request: recorded.first_open_request.map(|line| self.event_of_line_or_last(line).number()),
            ..JudgedHistory::without_operations(Ruling::new(property, Status::Held).after_examining(examined))
        };

        judged.ruling.status = match checked.report.verdict {
            _ if let Some((transactions, anomaly)) = recorded.transactions.as_ref().zip(anomaly) => {
                run.disks.with_posix_caveat(self.record_anomaly(transactions.explain(&anomaly), &mut judged)).into()
            }
            Verdict::Not(counterexample) => {
                let all = unfiltered.unwrap_or(&history.operations);
                let case = Case::new(&history.operations, all, recorded.failed(), &counterexample);
                let diagnosis = case.diagnose(Some(witnesses));
                let breach = self.describe_violation(recorded, &counterexample, diagnosis);
                let event_number = |line| self.event_of_line(line).unwrap_or_default().event;
                judged.contradiction = Some(Contradiction::new(history, &counterexample, diagnosis, event_number));
                judged.culprit_index = Some(counterexample.culprit);
                judged.ruling.property = LINEARIZABILITY;
                judged.includes_linearizability = false;
                run.disks.with_posix_caveat(breach).into()
            }
            Verdict::Unknown(_) => Status::Unknown("the history needs too much memory to check".into()),
            Verdict::Linearizable => status_without_violation(inconclusive_reason),
        };
        judged
    }

    /// Adds an anomaly to `judged`, and returns its violation, at the event that printed the last answer that it needs.
    fn record_anomaly(&self, mut anomaly: Explanation, judged: &mut JudgedHistory) -> Breach {
        let culprit = &anomaly.participants[anomaly.culprit].operation;
        let moment = culprit.answered.as_ref().map_or(self.last_event(), |(line, _)| self.event_of_line_or_last(*line));
        let kind = BreachKind::Anomaly { name: anomaly.kind.name().into() };
        let breach = Breach::new(ISOLATION, moment, anomaly.in_one_line()).kind(kind);

        for participant in &mut anomaly.participants {
            self.use_event_numbers(&mut participant.operation);
        }
        let mut conflict = Vec::from_iter(anomaly.participants.iter().map(|one| one.operation.asked));
        let culprit = conflict.remove(anomaly.culprit);
        judged.contradiction = Some(Contradiction { culprit, conflict, ..Contradiction::default() });
        judged.anomaly = Some(anomaly);
        breach
    }

    fn promises(&self, some_may_lag: bool) -> Promises {
        let stale_reads = self.final_reads_after.map(|pause_at| {
            let entries_before_pause = self.entries.partition_point(|entry| entry.moment.at < pause_at);
            StaleReads { entries_before_pause, some_may_lag }
        });
        Promises { isolation: self.isolation, stale_reads, entries_with_true_clocks: self.entries_with_true_clocks }
    }

    /// Returns the violation for an impossible answer, at the event that printed this answer.
    fn describe_violation(
        &self,
        recorded: &edn::Recorded,
        counterexample: &Counterexample,
        diagnosis: Diagnosis,
    ) -> Breach {
        let history = &recorded.history;
        let moment = match history.operations.get(counterexample.culprit) {
            Some(Operation { answered: Some((line, _)), .. }) => self.event_of_line_or_last(*line),
            _ => self.last_event(),
        };
        let format_time = |line: u64| match self.event_of_line(line) {
            Some(moment) => seconds(moment.at),
            None => recorded.place(line),
        };

        let mut breach = wrong_answer_breach(history, counterexample, diagnosis, moment, format_time);
        breach.sentence.extend(self.describe_rejected_write(history, recorded.failed()));
        breach
    }

    /// Describes the first value that was read although only failed operations wrote it, as text to append to a
    /// violation.
    fn describe_rejected_write(&self, history: &History, failed: &[Operation]) -> Option<String> {
        let mut rejected_writes: BTreeMap<_, _> =
            failed.iter().filter_map(|write| Some((key_and_written_value(write)?, write))).collect();
        for possible_write in history.operations.iter().filter_map(key_and_written_value) {
            rejected_writes.remove(&possible_write);
        }

        let (value, write) = history.operations.iter().find_map(|read| {
            let value = value_read(read)?;
            let write = rejected_writes.get(&(&read.key[..], value))?;
            Some((value, write))
        })?;

        // The parsed operation lacks the server's error. The next entry of the same process can have it.
        let process_prefix = format!("{{\"process\": {},", write.process);
        let request_line = usize::try_from(write.asked).ok()?;
        let answer = self.entries.iter().skip(request_line).find(|entry| entry.line.starts_with(&process_prefix));

        let mut clause = format!("; {} comes from a write that was rejected", shown(value));
        if let Some(answer) = answer
            && let Some((_, rest)) = answer.line.split_once("\"error\": ")
            && let Some(error) = rest.strip_suffix('}')
        {
            clause += &format!(" with {}", printable(error));
        }
        Some(clause)
    }

    fn with_event_numbers(&self, mut operations: Vec<Operation>) -> Vec<Operation> {
        operations.iter_mut().for_each(|operation| self.use_event_numbers(operation));
        operations
    }

    /// Replaces the line numbers of an operation by event numbers.
    fn use_event_numbers(&self, operation: &mut Operation) {
        operation.asked = self.event_of_line_or_last(operation.asked).event;
        if let Some((position, _)) = &mut operation.answered {
            *position = self.event_of_line_or_last(*position).event;
        }
    }

    fn event_of_line(&self, line: u64) -> Option<EventRef> {
        let index = usize::try_from(line).ok()?.checked_sub(1)?;
        self.entries.get(index).map(|entry| entry.moment)
    }

    fn event_of_line_or_last(&self, line: u64) -> EventRef {
        self.event_of_line(line).unwrap_or_else(|| self.last_event())
    }

    fn last_event(&self) -> EventRef {
        self.entries.last().expect("a judged history has entries").moment
    }
}

/// If reads of registers may be stale, this removes the allowed ones from a history, and returns its original
/// operations.
fn remove_allowed_stale_reads(recorded: &mut edn::Recorded, promises: Promises) -> Option<Vec<Operation>> {
    let StaleReads { entries_before_pause, some_may_lag } =
        promises.stale_reads.filter(|_| !recorded.has_collections())?;
    let operations = &mut recorded.history.operations;
    let remaining = stale::without_allowed_reads(operations, entries_before_pause as u64, some_may_lag);
    Some(std::mem::replace(operations, remaining))
}

/// Judges a history. If it has an anomaly and also a key that is not linearizable, the result has the earlier of them.
fn first_violation<'a>(recorded: &'a edn::Recorded, clients: &Clients) -> Judgement<'a> {
    let has_no_old_data = clients.write_only_new_values;
    let options = Options::default();
    let judgement =
        if has_no_old_data { recorded.judge_without_old_data() } else { recorded.judge(None, options, &|| false) };
    let Some((transactions, anomaly)) = recorded.transactions.as_ref().zip(judgement.anomaly.as_ref()) else {
        return judgement;
    };

    let of_keys = if has_no_old_data {
        recorded.judge_each_key_without_old_data()
    } else {
        recorded.judge_each_key(None, options, &|| false)
    };
    let Verdict::Not(counterexample) = &of_keys.checked.report.verdict else { return judgement };

    // If one answer shows both, a stale or lost write is better explained by its key alone.
    let wrong_answer_at = recorded.history.operations[counterexample.culprit].returned_at();
    let is_about_one_key = match wrong_answer_at.cmp(&transactions.revealed_at(anomaly)) {
        Ordering::Equal => anomaly.needs_real_time(),
        order => order.is_lt(),
    };
    if is_about_one_key { of_keys } else { judgement }
}

/// Returns one operation for each request of a history, and apart from them those that did not happen. `unfiltered`
/// has the operations from before stale reads were removed.
fn listed_operations(
    recorded: &edn::Recorded,
    unfiltered: Option<&[Operation]>,
    verdict: &Verdict,
) -> (Vec<Operation>, Vec<Operation>) {
    let projections = unfiltered.unwrap_or(&recorded.history.operations).to_vec();
    let Some(transactions) = &recorded.transactions else { return (projections, recorded.failed().to_vec()) };
    let (mut operations, mut failed) = transactions.whole_operations();

    // The account of a key that is not linearizable needs what each transaction did to that key.
    if let Verdict::Not(counterexample) = verdict {
        let key = &recorded.history.operations[counterexample.culprit].key;
        for (wholes, projections) in [(&mut operations, &projections[..]), (&mut failed, recorded.failed())] {
            for projection in projections.iter().filter(|projection| projection.key == *key) {
                let index = wholes.partition_point(|whole| whole.asked < projection.asked);
                wholes[index].clone_from(projection);
            }
        }
    }
    (operations, failed)
}

fn status_without_violation(inconclusive_reason: Option<InconclusiveReason>) -> Status {
    match inconclusive_reason {
        None => Status::Held,
        // Random faults can leave a client with few answers, but a run without any shows nothing.
        Some(InconclusiveReason::NoValue | InconclusiveReason::OnlyFirstValues | InconclusiveReason::NoEffect) => {
            Status::Unobserved(Missing::any("read of a written value"))
        }
        Some(reason) => Status::Unknown(reason.to_string()),
    }
}

/// Judges a `violated` history again, in case the writes that have failed with these `statuses` can have taken effect.
fn without_assumed_statuses(
    mut violated: JudgedHistory,
    mut statuses: Vec<u16>,
    judge_doubting: &dyn Fn(&[u16]) -> Option<JudgedHistory>,
) -> Option<JudgedHistory> {
    if statuses.is_empty() {
        return Some(violated);
    }
    let breach = violated.ruling.breach()?;
    let doubting = judge_doubting(&statuses)?;

    // If only a later violation remains, the first one can be the result of a guess.
    if let Some(certain) = doubting.ruling.breach() {
        return Some(if certain.event == breach.event { violated } else { doubting });
    }

    // Name only the statuses that decide.
    for status in statuses.clone() {
        let others = Vec::from_iter(statuses.iter().copied().filter(|other| *other != status));
        if !others.is_empty() && !judge_doubting(&others)?.ruling.is_violated() {
            statuses = others;
        }
    }

    // In `rejected`, these two would also turn each read of a missing key into an error.
    let means_absent = statuses.iter().all(|status| matches!(status, 404 | 410));
    let key = if means_absent { "missing" } else { "rejected" };
    let why = format!(
        "the history is wrong only if a write with the status {} has no effect, which is a guess. If it can have one, \
         add `unknown = {statuses:?}` to [client]. If it cannot, add `{key} = {statuses:?}`",
        Vec::from_iter(statuses.iter().map(u16::to_string)).join(" or ")
    );
    violated.ruling.status = Status::Unknown(why);
    violated.contradiction = None;
    violated.anomaly = None;
    Some(violated)
}

fn key_and_written_value(operation: &Operation) -> Option<(&[u8], &[u8])> {
    let (Call::Put(value) | Call::CompareAndSet(_, value)) = &operation.call else { return None };
    Some((&operation.key, value))
}

fn value_read(operation: &Operation) -> Option<&[u8]> {
    let Some((_, Answer::Value(value))) = &operation.answered else { return None };
    value.as_deref()
}

/// A printed history with its ruling. The times of its operations are event numbers.
#[derive(Clone, Debug)]
pub struct JudgedHistory {
    /// The property, and whether the history has it.
    pub ruling: Ruling,
    /// The wrong answers before that ruling which the cluster file accepts, one for each cause.
    known_rulings: Vec<Ruling>,
    /// The index of the wrong answer among the judged operations.
    culprit_index: Option<usize>,
    /// Whether that ruling is on strict serializability, which includes the linearizability of each key.
    includes_linearizability: bool,
    /// The operations. A transaction is one of them.
    pub operations: Vec<Operation>,
    /// The operations that did not happen.
    pub failed: Vec<Operation>,
    /// The operations that no order explains, if there are any.
    pub contradiction: Option<Contradiction>,
    /// The anomaly of the transactions, if the ruling is about one.
    pub anomaly: Option<Explanation>,
    /// Whether a wrong guess can have left a lock to an owner that the client never releases.
    pub(super) may_have_forgotten_owner: bool,
    /// Whether it has a set, a list, a queue or a lock.
    pub(super) has_collections: bool,
    /// The event of the first request that has no result yet, not even an unknown one.
    pub(super) first_open_request: Option<EventNumber>,
}

impl JudgedHistory {
    /// Returns its ruling, after that on linearizability if it implies one.
    pub(super) fn rulings(&self) -> impl Iterator<Item = Ruling> {
        let is_implied = self.includes_linearizability && !self.ruling.is_violated();
        let implied = is_implied.then(|| Ruling { property: LINEARIZABILITY, ..self.ruling.clone() });
        implied.into_iter().chain(self.known_rulings.clone()).chain([self.ruling.clone()])
    }

    /// The result for a history that was not parsed.
    fn without_operations(ruling: Ruling) -> Self {
        Self {
            ruling,
            known_rulings: Vec::new(),
            culprit_index: None,
            includes_linearizability: false,
            anomaly: None,
            operations: Vec::new(),
            failed: Vec::new(),
            contradiction: None,
            may_have_forgotten_owner: false,
            has_collections: false,
            first_open_request: None,
        }
    }
}
