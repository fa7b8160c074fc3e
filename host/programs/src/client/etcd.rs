//! Checks the revisions in the replies of etcd, and watches the keys of the workload at one member after the other.

use super::call::Call;
use super::protocol::{Action, Operation};
use super::{Config, Plan, http};
use crate::errno::Answer;
use crate::process::Process;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use raftbox_check::programs::{REVISIONS, WATCH, finding_line};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The time for which a watch stays at one member, and the pause after one that has failed, in nanoseconds.
const STAY: u64 = 2_000_000_000;
const RETRY: u64 = 100_000_000;
/// The first key of the workload, and the end of its keys.
const KEYS: [&str; 2] = ["k", "l"];

/// A key with the number in its value.
type Change = (String, String);

/// The facts that the replies have shown.
#[derive(Debug, Default)]
struct Record {
    /// The highest revision in the reply to an operation.
    revision: u64,
    /// The change that each revision has made, as far as a reply has said that.
    changes: BTreeMap<u64, Change>,
    /// The events of the watch. It has passed all revisions up to `watched`, and those up to `compacted` without their events.
    events: BTreeMap<u64, Change>,
    watched: u64,
    compacted: u64,
    has_watched: bool,
    /// The violations that are not printed yet.
    found: Vec<(&'static str, String)>,
}

/// Returns a number of 64 bits, which JSON has as a text.
fn number(value: &Value) -> Option<u64> {
    value.as_str().and_then(|text| text.parse().ok()).or_else(|| value.as_u64())
}

/// Returns the revision and the change of a key with its value.
fn change(pair: &Value) -> Option<(u64, Change)> {
    let text =
        |name: &str| String::from_utf8(BASE64_STANDARD.decode(pair[name].as_str().unwrap_or_default()).ok()?).ok();
    Some((number(&pair["mod_revision"])?, (text("key")?, text("value")?.trim_end_matches('x').to_owned())))
}

fn words((key, value): &Change) -> String {
    format!("{key} = {value}")
}

impl Record {
    /// Takes the reply to an operation that began when `floor` was the highest revision.
    fn reply(&mut self, server: u32, operation: Operation, floor: u64, body: &Value) {
        let Some(revision) = number(&body["header"]["revision"]) else { return };
        let written = match operation.action {
            Action::Write(new) => Some(new),
            Action::Cas(_, new) if body["succeeded"] == true => Some(new),
            _ => None,
        };
        if revision < floor + u64::from(written.is_some()) {
            let what = format!(
                "S{server} answers a {} with revision {revision}, after a reply with {floor}",
                operation.name()
            );
            self.found.push((REVISIONS, what));
        }
        self.revision = self.revision.max(revision);
        let own = written.map(|new| (revision, (operation.key(), new.to_string())));
        let Some((revision, change)) = own.or_else(|| change(&body["kvs"][0])) else { return };
        let known = self.changes.entry(revision).or_insert_with(|| change.clone());
        if *known != change {
            let what =
                format!("S{server} says that revision {revision} set {}, but it set {}", words(&change), words(known));
            self.found.push((REVISIONS, what));
        }
        self.compare(revision, "the watch");
    }

    /// Compares the change and the event of a revision, if the watch has passed it.
    fn compare(&mut self, revision: u64, who: &str) {
        let change = self.changes.get(&revision).filter(|_| (self.compacted + 1..=self.watched).contains(&revision));
        let what = match (change, self.events.get(&revision)) {
            (Some(change), None) => {
                format!("{who} has passed revision {revision} without its change, {}", words(change))
            }
            (Some(change), Some(event)) if change != event => {
                format!("{who} has {} for revision {revision}, which set {}", words(event), words(change))
            }
            _ => return,
        };
        self.found.push((WATCH, what));
    }

    /// Takes a message of the watch. Returns whether the watch goes on.
    fn message(&mut self, server: u32, message: &Value) -> bool {
        let (result, who, before) = (&message["result"], format!("the watch at S{server}"), self.watched);
        let events =
            Vec::from_iter(result["events"].as_array().into_iter().flatten().filter_map(|event| change(&event["kv"])));
        self.has_watched |= result["created"] == true;
        if let Some(compacted) = number(&result["compact_revision"]) {
            (self.compacted, self.watched) =
                (self.compacted.max(compacted.saturating_sub(1)), before.max(compacted.saturating_sub(1)));
        }
        if result["canceled"] == true || !result.is_object() {
            return false;
        }
        // A message without events says that the watch has sent all up to its revision.
        let progress = number(&result["header"]["revision"]).filter(|_| events.is_empty() && result["created"] != true);
        for (revision, event) in events {
            // A transaction of another client can change several keys.
            if revision <= before || revision < self.watched {
                self.found.push((WATCH, format!("{who} delivers revision {revision} after revision {}", self.watched)));
            }
            self.events.entry(revision).or_insert(event);
            self.watched = self.watched.max(revision);
        }
        self.watched = self.watched.max(progress.unwrap_or_default());
        let passed = Vec::from_iter(
            self.changes.range(before + 1..).map(|(revision, _)| *revision).take_while(|one| *one <= self.watched),
        );
        passed.into_iter().for_each(|revision| self.compare(revision, &who));
        true
    }
}

#[derive(Default)]
pub(super) struct Etcd {
    record: Record,
    /// The watch, with the text of its unfinished message once its head has come.
    watch: Option<(Call, Option<Vec<u8>>)>,
    /// The number of watches so far, and the time of the next one.
    watches: usize,
    next: u64,
    /// The properties whose violation is printed.
    violated: Vec<&'static str>,
}

impl Etcd {
    /// Returns the highest revision in the reply to an operation.
    pub(super) fn revision(&self) -> u64 {
        self.record.revision
    }

    /// Returns the next time at which it has something to do.
    pub(super) fn until(&self) -> u64 {
        self.watch.as_ref().map_or(self.next, |(call, _)| call.until)
    }

    /// Takes the bytes that answer an operation, which began when `floor` was the highest revision.
    pub(super) fn reply(&mut self, server: u32, operation: Operation, floor: u64, bytes: &[u8]) {
        if let Ok(Some((200, body))) = http::response(bytes, true) {
            self.record.reply(server, operation, floor, &serde_json::from_str(&body).unwrap_or_default());
        }
    }

    /// Does all that it can do without waiting.
    pub(super) fn advance(&mut self, process: &mut Process, config: &Config, plan: &Plan) -> Answer {
        let now = process.clock.now;
        if self.watch.is_none() && now >= self.next {
            let [key, end] = KEYS.map(|key| BASE64_STANDARD.encode(key));
            let wish = json!({ "key": key, "range_end": end, "start_revision": self.record.watched + 1, "progress_notify": true });
            let request = format!("POST /v3/watch {}", json!({ "create_request": wish }));
            let mut call = Call::start(process, config, plan.servers[self.watches % plan.servers.len()], &request)?;
            call.until = now + STAY;
            (self.watch, self.watches) = (Some((call, None)), self.watches + 1);
        }
        if let Some((call, text)) = &mut self.watch {
            let has_ended = call.advance(process)?.is_some();
            if !read(call, text, &mut self.record) || has_ended {
                self.watch.take().into_iter().for_each(|(call, _)| call.close(process));
                self.next = now + RETRY;
            }
        }
        for (property, what) in std::mem::take(&mut self.record.found) {
            self.tell(process, property, false, &what)?;
        }
        Ok(())
    }

    fn tell(&mut self, process: &mut Process, property: &'static str, holds: bool, text: &str) -> Answer {
        if self.violated.contains(&property) {
            return Ok(());
        }
        self.violated.push(property);
        process.print((finding_line(property, holds, text) + "\n").as_bytes())
    }

    /// Whether the watch has delivered all known changes. A server without watches need not.
    pub(super) fn is_done(&self) -> bool {
        let Record { changes, watched, has_watched, .. } = &self.record;
        !has_watched || !self.violated.is_empty() || changes.last_key_value().is_none_or(|(last, _)| last <= watched)
    }

    /// Prints the results. `has_waited` says whether the watch has had time for the last change.
    pub(super) fn finish(&mut self, process: &mut Process, has_waited: bool) -> Answer {
        let (holds, Record { changes, events, watched, has_watched, .. }) =
            (self.is_done() || !has_waited, &self.record);
        let revisions = (!changes.is_empty()).then(|| format!("{} changes", changes.len()));
        let watch = has_watched.then(|| match holds {
            true => format!("{} events", events.len()),
            false => format!("no watch delivers the changes after revision {watched}, without any fault"),
        });
        revisions.map_or(Ok(()), |text| self.tell(process, REVISIONS, true, &text))?;
        watch.map_or(Ok(()), |text| self.tell(process, WATCH, holds, &text))
    }
}

/// Passes the complete messages of a watch to the record. Returns whether the watch goes on.
fn read(call: &mut Call, text: &mut Option<Vec<u8>>, record: &mut Record) -> bool {
    if let (None, Some(end)) = (&text, memchr::memmem::find(&call.received, b"\r\n\r\n")) {
        if !call.received.drain(..end + 4).as_slice().starts_with(b"HTTP/1.1 200") {
            return false;
        }
        *text = Some(Vec::new());
    }
    let Some(text) = text else { return true };
    let Some(bytes) = http::take_chunks(&mut call.received) else { return false };
    text.extend(bytes);
    let end = text.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
    let whole = Vec::from_iter(text.drain(..end));
    let mut lines = whole.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
    lines.all(|line| record.message(call.server, &serde_json::from_slice(line).unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the violated properties after writes of the values 1, 2 and so on with these revisions, and these messages.
    fn violated(revisions: &[u64], messages: &[Value], is_watch_first: bool) -> Vec<&'static str> {
        let mut record = Record::default();
        for is_watch in [is_watch_first, !is_watch_first] {
            for message in messages.iter().filter(|_| is_watch) {
                record.message(1, &json!({ "result": message }));
            }
            for (value, revision) in (1..).zip(revisions).filter(|_| !is_watch) {
                let body = json!({ "header": { "revision": revision.to_string() } });
                record.reply(1, Operation { key: 0, action: Action::Write(value) }, record.revision, &body);
            }
        }
        let mut all = Vec::from_iter(record.found.into_iter().map(|(property, _)| property));
        all.dedup();
        all
    }

    fn event(revision: u64, value: &str) -> Value {
        let [key, value] = ["k0", value].map(|text| BASE64_STANDARD.encode(text));
        json!({ "events": [{ "kv": { "key": key, "value": value, "mod_revision": revision.to_string() } }] })
    }

    #[test]
    fn each_write_has_a_higher_revision() {
        assert!(violated(&[2, 5], &[], false).is_empty());
        assert_eq!([violated(&[5, 2], &[], false), violated(&[2, 2], &[], false)], [[REVISIONS]; 2]);
    }

    #[test]
    fn a_watch_has_each_change_once_unless_it_was_compacted() {
        let (progress, compacted) =
            (json!({ "header": { "revision": "3" } }), json!({ "compact_revision": "3", "canceled": true }));
        for (messages, holds) in [
            (vec![event(2, "1xx"), event(3, "2"), progress.clone()], true),
            (vec![compacted, event(3, "2")], true),
            (vec![event(3, "2")], false),
            (vec![event(2, "1"), progress], false),
            (vec![event(2, "1"), event(2, "1")], false),
            (vec![event(2, "2")], false),
        ] {
            for is_watch_first in [false, true] {
                assert_eq!(
                    violated(&[2, 3], &messages, is_watch_first),
                    [WATCH][..usize::from(!holds)],
                    "{messages:?}"
                );
            }
        }
    }
}
