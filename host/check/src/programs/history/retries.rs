//! Finds the writes that an *adapter*, the user's functions in the built-in client, has sent more than once.
//!
//! An SDK can repeat a request after a broken connection, and report only the result of the last attempt. An earlier
//! attempt may still take effect, which is no fault of the servers. So a violation must remain if each further attempt
//! counts as a write without a result. Otherwise the run has no result.
//!
//! Each value is a new number, but a small number also occurs by chance, as in `HTTP/1.1`. So the search takes a number
//! with the bytes around it as a *mark*. The mark counts only if the client's machine sends it at no time at which no
//! operation has that number:
//!
//! ```text
//! put 1 begins
//! GET /put/k0/1 HTTP/1.1      the marks are "/put/k0/1 " and "/1 HTTP/1."
//! GET /put/k0/1 HTTP/1.1      both again
//! put 1 fails                 the first mark never occurs again, so the write was sent twice
//! ```
//!
//! Encrypted or encoded values have no marks, so their retries stay hidden.

use super::{JudgedHistory, PrintedEntry, PrintedHistory, Run};
use crate::history::edn::{self, PrintedRequest};
use crate::{Breach, Status};
use memchr::memmem;
use raftbox_event::EventNumber;
use raftbox_event::units::seconds;
use raftbox_observe::streams::{Stream, Streams};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The number of bytes before a value that belong to its mark. In gRPC, the ID of the stream lies further back.
const CONTEXT_BYTES: usize = 8;

/// The process of the first further attempt of a write. No client has such a number.
const FIRST_RETRY_PROCESS: u64 = 1 << 40;

impl PrintedHistory {
    /// Returns the result that replaces a violation, if the hidden attempts of writes can explain that one.
    pub(super) fn judge_with_retries(&self, breach: &Breach, run: &Run<'_>) -> Option<JudgedHistory> {
        let requests = edn::printed_requests(&self.text());
        let event_of = |line| self.event_of_line_or_last(line).number();
        let events_of =
            |request: &PrintedRequest| event_of(request.line)..request.result_line.map_or(EventNumber::MAX, event_of);
        let repeated = find_repeated(&requests, &self.adapter_streams, &events_of);
        if repeated.is_empty() {
            return None;
        }

        let judge = |count: usize| self.with_further_attempts(&repeated[..count]).judge_as_printed(run);
        let has_breach = |judged: &JudgedHistory| judged.ruling.breach().is_some_and(|one| one.event == breach.event);
        let mut judged = judge(repeated.len()).filter(|judged| !has_breach(judged))?;
        judged.operations.retain(|operation| operation.process < FIRST_RETRY_PROCESS);
        if judged.ruling.is_violated() {
            return Some(judged);
        }

        // Name the first write with whose attempts the violation is gone.
        let counts = Vec::from_iter(1..repeated.len());
        let (write, sends) =
            repeated[counts.partition_point(|count| judge(*count).is_some_and(|one| has_breach(&one)))];
        judged.ruling.status = Status::Unknown(format!(
            "the history is wrong only if the write of {} at {} was sent once, but the adapter sent it {}. Switch off \
             the retries of your SDK",
            write.numbers.last()?,
            seconds(self.event_of_line_or_last(write.line).at),
            if sends == 2 { "twice".into() } else { format!("{sends} times") },
        ));
        Some(judged)
    }

    /// Returns this history with a request without a result for each further attempt of these writes.
    fn with_further_attempts(&self, repeated: &[(&PrintedRequest, usize)]) -> Self {
        let mut history = Self { adapter_streams: Streams::default(), ..self.clone() };
        let mut process = FIRST_RETRY_PROCESS;
        for (write, sends) in repeated.iter().rev() {
            let index = usize::try_from(write.line).expect("it counts lines in memory");
            let request = &self.entries[index - 1];
            // The built-in client prints the process first.
            let (_, other_fields) = request.line.split_once(',').unwrap_or_default();
            for _ in 1..*sends {
                process += 1;
                let line = format!("{{\"process\": {process},{other_fields}");
                history.entries.insert(index, PrintedEntry { moment: request.moment, line });
                history.origins.witnesses.insert_entry(index);
            }
        }
        history
    }
}

/// Returns the writes that were sent more than once, each with that number, in the order of their requests.
///
/// `events_of` returns the events from a request to its result.
fn find_repeated<'a>(
    requests: &'a [PrintedRequest],
    streams: &Streams,
    events_of: &dyn Fn(&PrintedRequest) -> Range<EventNumber>,
) -> Vec<(&'a PrintedRequest, usize)> {
    // A compare-and-set sends the old value too.
    let mut periods_by_number: BTreeMap<&str, Vec<Range<EventNumber>>> = BTreeMap::new();
    for request in requests {
        for number in &request.numbers {
            periods_by_number.entry(number).or_default().push(events_of(request));
        }
    }

    let mut repeated = Vec::new();
    for request in requests {
        let Some(value) = request.numbers.last() else { continue };
        let periods = &periods_by_number[value.as_str()];
        let own = events_of(request);
        let other_senders = periods.iter().filter(|other| other.start < own.end && own.start < other.end).count() - 1;

        let count_sends = |mark: &[u8]| {
            let sends = departures(streams, mark);
            let is_unmistakable = sends.iter().all(|sent| periods.iter().any(|period| period.contains(sent)));
            is_unmistakable.then(|| sends.iter().filter(|sent| own.contains(sent)).count())
        };
        let counts = repeated_marks(streams, value.as_bytes(), &own).into_iter().filter_map(count_sends);
        if let Some(count @ 2..) = counts.max().map(|count| count.saturating_sub(other_senders)) {
            repeated.push((request, count));
        }
    }
    repeated
}

/// Returns the marks of a value that were sent more than once in some events.
fn repeated_marks<'a>(streams: &'a Streams, value: &[u8], events: &Range<EventNumber>) -> BTreeSet<&'a [u8]> {
    let mut seen = BTreeSet::new();
    let mut repeated = BTreeSet::new();
    for stream in &streams.all {
        let bytes = sent_in(stream, events);
        for offset in memmem::find_iter(bytes, value) {
            let mark = &bytes[offset.saturating_sub(CONTEXT_BYTES)..bytes.len().min(offset + value.len() + 1)];
            if !seen.insert(mark) {
                repeated.insert(mark);
            }
        }
    }
    repeated
}

/// Returns the bytes of a stream that have left in some events.
fn sent_in<'a>(stream: &'a Stream, events: &Range<EventNumber>) -> &'a [u8] {
    let first = stream.segments.partition_point(|segment| segment.sent.number() < events.start);
    let segments = stream.segments[first..].iter().take_while(|segment| segment.sent.number() < events.end);
    let span = segments.map(|segment| segment.bytes.clone()).reduce(|a, b| a.start.min(b.start)..a.end.max(b.end));
    &stream.bytes[span.unwrap_or_default()]
}

/// Returns the event in which each occurrence of a mark has first left.
fn departures(streams: &Streams, mark: &[u8]) -> Vec<EventNumber> {
    let mut events = Vec::new();
    for stream in &streams.all {
        let last_bytes = memmem::find_iter(&stream.bytes, mark).map(|offset| offset + mark.len() - 1);
        events.extend(last_bytes.filter_map(|offset| Some(stream.segments_with(offset).next()?.sent.number())));
    }
    events
}
