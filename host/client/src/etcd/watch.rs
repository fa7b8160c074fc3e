//! Watches the client's keys at etcd, and checks that each change arrives once, in order.
//!
//! etcd numbers its changes with *revisions*. A watch is an HTTP request whose response streams the changes from some
//! revision on, as one JSON message per line. A [`Watch`] stays at a random server for a while, and then connects
//! again. The parent module drives it in each turn of the client.
//!
//! A watch can pass a revision without an event, because that revision may have changed a key outside the watch. Such a
//! gap is a violation only if a change of the client's keys has that revision. The client may learn that later, so the
//! [`RevisionLog`] keeps all gaps and changes, and compares them.
//!
//! ```text
//! next_revision   message             result
//! 5               event at 5          the change of 5 is recorded
//! 6               event at 8          6 and 7 are gaps; the change of 8 is recorded
//! 9               progress up to 10   9 and 10 are gaps
//! 11              event at 8          violation: out of order
//! 11              compacted at 20     the server has discarded 11 to 19, so they are no gaps
//! ```
//!
//! Each transaction of the client changes a pair of keys, such as `kt1a` and `kt1b`, in one revision. Its other writes
//! change one key. The checks under `is_strict` are off only in saved runs of old releases.

#[cfg(test)]
mod model;

use super::revision_log::{Change, Origin, RevisionLog, describe_change, parse_change, parse_number};
use super::transactions::{is_pair_key, is_whole_pair};
use crate::operation::excerpt;
use crate::rpc::Rpc;
use crate::{Config, RunInfo, http};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use raftbox_observe::client_line::etcd::{TRANSACTIONS, WATCH, WATCH_REQUEST};
use raftbox_programs::native::{Nanos, NativeProcess, RandomStream, SyscallResult};
use serde_json::{Value, json};
use std::ops::Range;

/// The shortest and the longest time for which a watch stays at one server.
const STREAM_DURATION: (Nanos, Nanos) = (Nanos::from_millis(500), Nanos::from_secs(3));
const RECONNECT_DELAY: Nanos = Nanos::from_millis(100);
/// All keys of the client begin with `k`.
const WATCHED_KEYS: Range<&str> = "k".."l";
/// The most revisions between the newest one and the start of a watch that resumes near it.
const RESUME_DISTANCE_MAX: u64 = 12;
/// One of this many requests of such a watch also sends a `progress_request` at once.
const PROGRESS_REQUEST_EVERY: u64 = 8;
/// An event that arrives this long after the request counts as a live change, and not as a replay of an old one.
const LIVE_AFTER: Nanos = Nanos::from_millis(200);
/// The position of the status in `HTTP/1.1 200 OK`.
const STATUS_BYTES: Range<usize> = 9..12;
const END_OF_HEADERS: &[u8] = b"\r\n\r\n";

/// The revision at which a watch starts when it connects.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Resume {
    #[default]
    WhereItStopped,
    /// At a random revision shortly before or after the newest one.
    NearNewest,
}

/// One request of a watch, with its streaming response.
struct Stream {
    call: Rpc,
    requested_at: Nanos,
    /// The start of the next message. It is `None` until the HTTP headers have arrived.
    partial_message: Option<Vec<u8>>,
}

impl Stream {
    /// Whether the HTTP status says that the server has no watches.
    fn is_unsupported(&self) -> bool {
        self.partial_message.is_none() && matches!(self.call.received.get(STATUS_BYTES), Some(b"404" | b"405" | b"501"))
    }

    /// Removes the complete messages from the received bytes. A line that is no JSON becomes `null`.
    ///
    /// Returns `None` if the response is no stream of messages, or has ended.
    fn take_messages(&mut self) -> Option<Vec<Value>> {
        let received = &mut self.call.received;
        if self.partial_message.is_none() {
            let Some(headers_len) = memchr::memmem::find(received, END_OF_HEADERS) else { return Some(Vec::new()) };
            if !received.starts_with(b"HTTP/1.1 200") {
                return None;
            }
            received.drain(..headers_len + END_OF_HEADERS.len());
        }

        // A chunk of HTTP can end in the middle of a message.
        let body = self.partial_message.get_or_insert_default();
        body.extend(http::take_chunks(received)?);
        let complete_len = body.iter().rposition(|byte| *byte == b'\n').map_or(0, |newline| newline + 1);
        let complete = body.drain(..complete_len);

        let lines = complete.as_slice().split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
        Some(lines.map(|line| serde_json::from_slice(line).unwrap_or_default()).collect())
    }
}

#[derive(Default)]
pub(super) struct Watch {
    resume: Resume,
    stream: Option<Stream>,
    /// The time of the next request, while there is no stream.
    reconnect_at: Nanos,
    /// The first revision that the current request asks for.
    start_revision: u64,
    /// The first revision that the watch has not passed.
    pub(super) next_revision: u64,

    // From the remaining fields, the parent decides whether the run has tested watches well enough.
    pub(super) event_count: usize,
    /// Whether a server has confirmed the watch, or has delivered an event.
    pub(super) has_worked: bool,
    /// A server that has answered that it has no watches.
    pub(super) unsupported_by: Option<u32>,
    pub(super) has_live_event: bool,
    /// The number of streams that advanced, but timed out before the last known change.
    pub(super) stall_count: usize,
    /// The revision of the last compaction that made the watch skip revisions.
    pub(super) last_compaction: Option<u64>,
    /// The first event that the client could not parse.
    pub(super) unreadable_event: Option<String>,
}

impl Watch {
    pub(super) fn new(resume: Resume) -> Self {
        Self { resume, next_revision: 1, ..Self::default() }
    }

    /// Returns the time at which the watch leaves its server, or connects again.
    pub(super) fn next_wakeup(&self) -> Nanos {
        match &self.stream {
            Some(stream) => stream.call.deadline,
            None => self.reconnect_at,
        }
    }

    /// Connects if that is due, and checks the messages that have arrived. It never waits.
    pub(super) fn advance(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
        run_info: &RunInfo,
        revisions: &mut RevisionLog,
        rng: &mut RandomStream,
    ) -> SyscallResult {
        let now = process.now();
        if self.stream.is_none() && now >= self.reconnect_at {
            let request = self.prepare_request(revisions.highest, rng);
            let mut call = Rpc::start(process, config, run_info.random_server(rng), &request)?;
            call.deadline = now + rng.duration_within(STREAM_DURATION);
            self.stream = Some(Stream { call, requested_at: now, partial_message: None });
        }

        let Some(mut stream) = self.stream.take() else { return Ok(()) };
        let has_ended = stream.call.advance(process)?;
        let events_before = self.event_count;
        let can_continue = self.check_stream(&mut stream, revisions);

        // A server that only replays old changes has no live events, and its streams stall.
        if self.event_count > events_before && now > stream.requested_at + LIVE_AFTER {
            self.has_live_event = true;
        }
        let has_advanced = self.start_revision < self.next_revision;
        if now >= stream.call.deadline && has_advanced && self.next_revision <= revisions.last_change() {
            self.stall_count += 1;
        }

        if can_continue && !has_ended {
            self.stream = Some(stream);
        } else {
            stream.call.close(process);
            self.reconnect_at = now + RECONNECT_DELAY;
        }
        Ok(())
    }

    /// Chooses the start revision of a new stream, and returns its request.
    fn prepare_request(&mut self, newest_revision: u64, rng: &mut RandomStream) -> String {
        let mut progress_request = "";
        if self.resume == Resume::NearNewest {
            let offset = rng.below(2 * RESUME_DISTANCE_MAX);
            self.next_revision = (newest_revision + offset).saturating_sub(RESUME_DISTANCE_MAX).max(1);
            if rng.below(PROGRESS_REQUEST_EVERY) == 0 {
                progress_request = r#"{"progress_request":{}}"#;
            }
        }
        self.start_revision = self.next_revision;

        let create = json!({
            "key": BASE64_STANDARD.encode(WATCHED_KEYS.start),
            "range_end": BASE64_STANDARD.encode(WATCHED_KEYS.end),
            "start_revision": self.start_revision,
            "progress_notify": true,
        });
        format!("{WATCH_REQUEST} {}{progress_request}", json!({ "create_request": create }))
    }

    /// Checks the new messages of a stream. Returns whether the stream can continue.
    fn check_stream(&mut self, stream: &mut Stream, revisions: &mut RevisionLog) -> bool {
        let server = stream.call.server;
        if stream.is_unsupported() {
            self.unsupported_by = Some(server);
        }

        let Some(messages) = stream.take_messages() else { return false };
        if messages.iter().any(Value::is_null) {
            self.unreadable_event.get_or_insert_with(|| "a line that is no JSON".into());
        }
        messages.iter().all(|message| self.check_message(server, &message["result"], revisions))
    }

    /// Checks one `WatchResponse` of etcd. Returns whether the stream can continue.
    fn check_message(&mut self, server: u32, message: &Value, revisions: &mut RevisionLog) -> bool {
        // The subject of the sentences that describe violations.
        let source = format!("the watch at S{server}");
        let confirms_creation = message["created"] == true;
        self.has_worked |= confirms_creation;

        if let Some(compacted) = parse_number(&message["compact_revision"])
            && compacted > self.next_revision
        {
            revisions.record_compaction(&source, compacted);
            self.next_revision = compacted;
            self.last_compaction = Some(compacted);
        }
        if message["canceled"] == true || !message.is_object() {
            return false;
        }

        let Some(events) = self.parse_events(&source, message, revisions) else { return false };
        for same_revision in events.chunk_by(|(revision, _), (next, _)| revision == next) {
            self.check_revision(&source, same_revision, revisions);
        }

        // A progress notification promises that the server has sent all changes up to its revision.
        let is_progress = events.is_empty() && !confirms_creation;
        if is_progress && let Some(revision) = parse_number(&message["header"]["revision"]) {
            let end = revision.saturating_add(1);
            revisions.record_gap(&source, self.next_revision..end, "reports progress past");
            self.next_revision = self.next_revision.max(end);
        }
        true
    }

    /// Returns the revision and the change of each event, and checks its type. Returns `None` if one is unreadable.
    fn parse_events(
        &mut self,
        source: &str,
        message: &Value,
        revisions: &mut RevisionLog,
    ) -> Option<Vec<(u64, Change)>> {
        let raw_events = message["events"].as_array().into_iter().flatten();
        if !revisions.is_strict() {
            return Some(raw_events.filter_map(|event| parse_change(&event["kv"])).collect());
        }

        let mut events = Vec::new();
        for event in raw_events {
            let Some((revision, change)) = parse_change(&event["kv"]) else {
                self.unreadable_event.get_or_insert_with(|| excerpt(&event.to_string()));
                return None;
            };
            if let Some(event_type) = wrong_event_type(&event["type"], &change) {
                let text = format!("{source} delivers {} as a {event_type}", describe_change(&change));
                revisions.add_violation(WATCH, text);
            }
            events.push((revision, change));
            self.has_worked = true;
        }
        Some(events)
    }

    /// Checks the events of one revision, and moves the watch past it.
    fn check_revision(&mut self, source: &str, events: &[(u64, Change)], revisions: &mut RevisionLog) {
        let (revision, ref first) = events[0];

        if revision < self.start_revision {
            let text = format!("{source} delivers revision {revision} before its start at {}", self.start_revision);
            revisions.add_violation(WATCH, text);
        } else if revision < self.next_revision {
            let text = format!("{source} delivers revision {revision} after revision {}", self.next_revision - 1);
            revisions.add_violation(WATCH, text);
        }
        revisions.record_gap(source, self.next_revision..revision, "passes");

        if revisions.is_strict() {
            check_extra_events(source, events, revisions);
        }

        // Both changes of a transaction must arrive in one message. The log keeps only the first change of a revision.
        if is_pair_key(&first.key) && !is_whole_pair(events) {
            let text = format!("{source} delivers only a part of a transaction, {}", describe_change(first));
            revisions.add_violation(TRANSACTIONS, text);
        } else {
            revisions.record_change(source, Origin::Watch, revision, first);
        }

        self.next_revision = self.next_revision.max(revision.saturating_add(1));
        self.event_count += events.len();
    }
}

/// Returns the type of an event if it does not fit its change.
fn wrong_event_type(event_type: &Value, change: &Change) -> Option<String> {
    // The JSON form of Protocol Buffers has the name or the number of a variant, and omits the default one.
    let is_put = event_type.is_null() || *event_type == "PUT" || *event_type == 0;
    let is_delete = *event_type == "DELETE" || *event_type == 1;
    let is_empty = change.bytes == 0;

    if is_put {
        // Another program can put an empty value, but not into a pair.
        if is_empty && is_pair_key(&change.key) { Some("PUT".into()) } else { None }
    } else if is_delete && is_empty {
        None
    } else {
        Some(excerpt(event_type.to_string().trim_matches('"')))
    }
}

/// Checks the events of a revision after its first one. The client itself causes only one: the second key of a pair.
fn check_extra_events(source: &str, events: &[(u64, Change)], revisions: &mut RevisionLog) {
    let (_, first) = &events[0];
    let expected_second = match first.key.strip_suffix('a') {
        Some(pair) if is_pair_key(&first.key) => Some(Change { key: format!("{pair}b"), ..first.clone() }),
        _ => None,
    };

    for (index, (revision, change)) in events.iter().enumerate().skip(1) {
        if events[..index].iter().any(|(_, earlier)| earlier == change) {
            let text = format!("{source} delivers {} twice in revision {revision}", describe_change(change));
            revisions.add_violation(WATCH, text);
        } else if expected_second.as_ref() != Some(change) {
            revisions.record_extra_change(source, *revision, change);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::revision_log::pair;
    use super::*;

    fn event(revision: u64, value: &str) -> Value {
        json!({ "events": [{ "kv": pair("k0", value, revision) }] })
    }

    #[test]
    fn a_watch_has_each_change_once_unless_it_was_compacted() {
        let progress = json!({ "header": { "revision": "3" } });
        let compacted = json!({ "compact_revision": "3", "canceled": true });
        // The client writes "1" at revision 2, and "2" at revision 3. Each row has the revision at which the watch
        // starts, its messages, and whether they are correct.
        for (start, messages, holds) in [
            (1, vec![event(2, "1"), event(3, "2"), progress.clone()], true),
            (1, vec![compacted, event(3, "2")], true),
            (3, vec![event(3, "2")], true),
            (9, vec![progress.clone()], true),
            // Wrong: an event before the start, a skipped change, progress past a change, a repeated event, and a wrong
            // value.
            (9, vec![event(3, "2")], false),
            (1, vec![event(3, "2")], false),
            (1, vec![event(2, "1"), progress], false),
            (1, vec![event(2, "1"), event(2, "1")], false),
            (1, vec![event(2, "2")], false),
        ] {
            // The replies to the two writes can arrive before the messages, or after them.
            for (early_writes, late_writes) in [(&[2, 3][..], &[][..]), (&[], &[2, 3])] {
                let mut revisions = RevisionLog::default();
                let mut watch = Watch { start_revision: start, next_revision: start, ..Watch::default() };
                revisions.write(early_writes);
                for message in &messages {
                    watch.check_message(1, message, &mut revisions);
                }
                revisions.write(late_writes);

                let expected = if holds { Vec::new() } else { vec![WATCH] };
                assert_eq!(revisions.violated(), expected, "{messages:?}");
            }
        }
    }

    #[test]
    fn a_transaction_arrives_in_one_message() {
        let events = ["kt1a", "kt1b"].map(|key| json!({ "type": "DELETE", "kv": pair(key, "", 1) }));
        for (count, violated) in [(2, &[][..]), (1, &[TRANSACTIONS])] {
            let mut revisions = RevisionLog::default();
            Watch::new(Resume::WhereItStopped).check_message(1, &json!({ "events": events[..count] }), &mut revisions);
            assert_eq!(revisions.violated(), violated);
        }
    }
}
