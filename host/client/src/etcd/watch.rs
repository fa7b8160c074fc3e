//! Watches the keys of the client, at one member of etcd after the other.

#[cfg(test)]
mod model;

use super::revision_log::{Change, RevisionLog, describe_change, parse_change, parse_number};
use super::transactions;
use crate::operation::excerpt;
use crate::rpc::Rpc;
use crate::{Config, Plan, http};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use raftbox_observe::client_line::etcd::{TRANSACTIONS, WATCH, WATCH_REQUEST};
use raftbox_programs::native::{Nanos, NativeProcess, RandomStream, SyscallResult};
use serde_json::{Value, json};

/// The time for which a watch stays at one member, and the pause after it.
const STAY: (Nanos, Nanos) = (Nanos::from_millis(500), Nanos::from_secs(3));
const PAUSE: Nanos = Nanos::from_millis(100);
/// The first key of the client, and the end of its keys.
const KEYS: [&str; 2] = ["k", "l"];
/// The most revisions between the newest one and the start of a watch that begins anew.
const NEAR: u64 = 12;
/// One of this many restarted watches also sends a `progress_request` at once.
const ASKS_EVERY: u64 = 8;
/// The time after its request from which the events of a watch count as new changes.
const LIVE: Nanos = Nanos::from_millis(200);

#[derive(Default)]
pub(super) struct Watch {
    begins_anew: bool,
    /// The request, with the text of its unfinished message once its head has come.
    call: Option<(Rpc, Option<Vec<u8>>)>,
    /// The time of the current request, or of the next one.
    due: Nanos,
    /// The first revision of the request, and the first one that the watch has not passed.
    start: u64,
    pub(super) next_revision: u64,
    pub(super) events: usize,
    pub(super) has_worked: bool,
    /// A server that has answered that it has no watches.
    pub(super) unsupported: Option<u32>,
    /// Whether it has delivered a new change, and how many of its requests advanced, but timed out before the last known change.
    pub(super) is_live: bool,
    pub(super) stalls: usize,
    /// The last compaction that has taken revisions from it.
    pub(super) compacted: Option<u64>,
    /// The first event that it could not read.
    pub(super) unreadable: Option<String>,
}

impl Watch {
    pub(super) fn new(begins_anew: bool) -> Self {
        Self { begins_anew, next_revision: 1, ..Self::default() }
    }

    /// Returns the next time at which it has something to do.
    pub(super) fn next_wakeup(&self) -> Nanos {
        self.call.as_ref().map_or(self.due, |(call, _)| call.deadline)
    }

    /// Does all that it can do without waiting.
    pub(super) fn advance(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
        plan: &Plan,
        revisions: &mut RevisionLog,
        rng: &mut RandomStream,
    ) -> SyscallResult {
        let now = process.now();
        if self.call.is_none() && now >= self.due {
            let request = self.request(revisions.highest, rng);
            let mut call = Rpc::start(process, config, plan.random_server(rng), &request)?;
            call.deadline = now + rng.duration_within(STAY);
            (self.call, self.due) = (Some((call, None)), now);
        }
        let Some((mut call, mut text)) = self.call.take() else { return Ok(()) };
        let has_ended = call.advance(process)?;
        if text.is_none() && matches!(call.received.get(9..12), Some(b"404" | b"405" | b"501")) {
            self.unsupported = Some(call.server);
        }
        let events = self.events;
        let all = messages(&mut call.received, &mut text);
        if all.iter().flatten().any(Value::is_null) {
            self.unreadable.get_or_insert_with(|| "a line that is no JSON".into());
        }
        let goes_on = all.is_some_and(|all| {
            all.iter().all(|message| self.check_message(call.server, &message["result"], revisions))
        });
        self.is_live |= self.events > events && now > self.due + LIVE;
        self.stalls += usize::from(
            now >= call.deadline && self.start < self.next_revision && self.next_revision <= revisions.last_change(),
        );
        if goes_on && !has_ended {
            self.call = Some((call, text));
        } else {
            call.close(process);
            self.due = now + PAUSE;
        }
        Ok(())
    }

    fn request(&mut self, newest: u64, rng: &mut RandomStream) -> String {
        if self.begins_anew {
            self.next_revision = (newest + rng.below(2 * NEAR)).saturating_sub(NEAR).max(1);
        }
        self.start = self.next_revision;
        let [key, end] = KEYS.map(|key| BASE64_STANDARD.encode(key));
        let create = json!({ "key": key, "range_end": end, "start_revision": self.start, "progress_notify": true });
        let asks = self.begins_anew && rng.below(ASKS_EVERY) == 0;
        let question = if asks { r#"{"progress_request":{}}"# } else { "" };
        format!("{WATCH_REQUEST} {}{question}", json!({ "create_request": create }))
    }

    /// Takes a message. Returns whether the watch goes on.
    fn check_message(&mut self, server: u32, message: &Value, revisions: &mut RevisionLog) -> bool {
        self.has_worked |= message["created"] == true;
        let who = format!("the watch at S{server}");
        if let Some(revision) =
            parse_number(&message["compact_revision"]).filter(|revision| *revision > self.next_revision)
        {
            revisions.record_compaction(&who, revision);
            (self.next_revision, self.compacted) = (revision, Some(revision));
        }
        if message["canceled"] == true || !message.is_object() {
            return false;
        }
        let mut events = Vec::new();
        for event in message["events"].as_array().into_iter().flatten() {
            match parse_change(&event["kv"]) {
                read if !revisions.is_strict() => events.extend(read),
                Some((revision, change)) => {
                    let how = wrong_type(&event["type"], &change);
                    revisions.violations.extend(
                        how.map(|kind| (WATCH, format!("{who} delivers {} as a {kind}", describe_change(&change)))),
                    );
                    events.push((revision, change));
                    self.has_worked = true;
                }
                None => {
                    self.unreadable.get_or_insert_with(|| excerpt(&event.to_string()));
                    return false;
                }
            }
        }
        // A message without events says that the watch has sent all up to its revision.
        let progress =
            parse_number(&message["header"]["revision"]).filter(|_| events.is_empty() && message["created"] != true);
        for group in events.chunk_by(|one, other| one.0 == other.0) {
            let (revision, ref first) = group[0];
            let mistake = match revision {
                _ if revision < self.start => Some(format!("before its start at {}", self.start)),
                _ if revision < self.next_revision => Some(format!("after revision {}", self.next_revision - 1)),
                _ => None,
            };
            revisions
                .violations
                .extend(mistake.map(|how| (WATCH, format!("{who} delivers revision {revision} {how}"))));
            revisions.record_gap(&who, self.next_revision..revision, "passes");
            if revisions.is_strict() {
                check_further_events(&who, group, revisions);
            }
            if transactions::is_pair_key(&first.key) && !transactions::is_whole_pair(group) {
                let what = format!("{who} delivers only a part of a transaction, {}", describe_change(first));
                revisions.violations.push((TRANSACTIONS, what));
            } else {
                revisions.record_change(&who, true, revision, first);
            }
            (self.next_revision, self.events) =
                (self.next_revision.max(revision.saturating_add(1)), self.events + group.len());
        }
        if let Some(end) = progress.map(|revision| revision.saturating_add(1)) {
            revisions.record_gap(&who, self.next_revision..end, "reports progress past");
            self.next_revision = self.next_revision.max(end);
        }
        true
    }
}

/// Returns the type of an event if it does not fit its change. Another program can put an empty value, but not into a pair.
fn wrong_type(kind: &Value, change: &Change) -> Option<String> {
    if kind.is_null() || *kind == "PUT" || *kind == 0 {
        return (change.bytes == 0 && transactions::is_pair_key(&change.key)).then(|| "PUT".into());
    }
    let is_deletion = (*kind == "DELETE" || *kind == 1) && change.bytes == 0;
    (!is_deletion).then(|| excerpt(kind.to_string().trim_matches('"')))
}

/// Checks the events of a revision after its first one.
fn check_further_events(who: &str, group: &[(u64, Change)], revisions: &mut RevisionLog) {
    let (_, first) = &group[0];
    let pair = first.key.strip_suffix('a').filter(|_| transactions::is_pair_key(&first.key));
    let partner = pair.map(|pair| Change { key: format!("{pair}b"), ..first.clone() });
    for (place, (revision, change)) in group.iter().enumerate().skip(1) {
        if group[..place].iter().any(|(_, earlier)| earlier == change) {
            revisions
                .violations
                .push((WATCH, format!("{who} delivers {} twice in revision {revision}", describe_change(change))));
        } else if partner.as_ref() != Some(change) {
            revisions.record_extra_change(who, *revision, change);
        }
    }
}

/// Takes the complete messages out of a reply. Returns `None` if it is no stream of messages.
fn messages(received: &mut Vec<u8>, text: &mut Option<Vec<u8>>) -> Option<Vec<Value>> {
    if let (None, Some(end)) = (&text, memchr::memmem::find(received, b"\r\n\r\n")) {
        received.drain(..end + 4).as_slice().strip_prefix(b"HTTP/1.1 200")?;
        *text = Some(Vec::new());
    }
    let Some(text) = text else { return Some(Vec::new()) };
    text.extend(http::take_chunks(received)?);
    let end = text.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
    let whole = text.drain(..end);
    let lines = whole.as_slice().split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
    Some(lines.map(|line| serde_json::from_slice(line).unwrap_or_default()).collect())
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
        let (progress, compacted) =
            (json!({ "header": { "revision": "3" } }), json!({ "compact_revision": "3", "canceled": true }));
        for (start, messages, holds) in [
            (1, vec![event(2, "1"), event(3, "2"), progress.clone()], true),
            (1, vec![compacted, event(3, "2")], true),
            (3, vec![event(3, "2")], true),
            (9, vec![progress.clone()], true),
            (9, vec![event(3, "2")], false),
            (1, vec![event(3, "2")], false),
            (1, vec![event(2, "1"), progress], false),
            (1, vec![event(2, "1"), event(2, "1")], false),
            (1, vec![event(2, "2")], false),
        ] {
            for (before, after) in [(&[2, 3][..], &[][..]), (&[], &[2, 3])] {
                let (mut revisions, mut watch) =
                    (RevisionLog::default(), Watch { start, next_revision: start, ..Watch::default() });
                revisions.write(before);
                messages.iter().for_each(|message| _ = watch.check_message(1, message, &mut revisions));
                revisions.write(after);
                assert_eq!(revisions.violated(), [WATCH][..usize::from(!holds)], "{messages:?}");
            }
        }
    }

    #[test]
    fn a_transaction_arrives_in_one_message() {
        let events = ["kt1a", "kt1b"].map(|key| json!({ "type": "DELETE", "kv": pair(key, "", 1) }));
        for (count, violated) in [(2, &[][..]), (1, &[TRANSACTIONS])] {
            let mut revisions = RevisionLog::default();
            Watch::new(false).check_message(1, &json!({ "events": events[..count] }), &mut revisions);
            assert_eq!(revisions.violated(), violated);
        }
    }
}
