//! Tests the client's checker of etcd's watches against a simple model, on random streams of messages.
//!
//! etcd numbers its changes with *revisions*. A watch streams the changes from some revision on, as messages with
//! events. A message can instead report progress up to a revision, or a compaction, which skips the older ones.
//!
//! The test draws a log of changes, and a correct stream for it. It then damages each event in several ways. The model
//! knows the whole log. The checker learns it from the replies to writes, some before the stream and some after. Both
//! must come to the same verdict.

use super::super::revision_log::{RevisionLog, pair, parse_change, parse_number};
use super::Watch;
use raftbox_programs::native::{Purpose, RandomStream};
use serde_json::{Value, json};

/// The newest revision while the watch runs. Two more writes follow.
const NEWEST: u64 = 8;

fn revision_of(event: &Value) -> u64 {
    parse_number(&event["kv"]["mod_revision"]).unwrap()
}

/// Draws the events of a revision: a put, or a transaction that sets or deletes two keys.
fn draw_events(rng: &mut RandomStream, revision: u64) -> Vec<Value> {
    let put = |key| json!({ "kv": pair(key, &format!("{revision}xx"), revision) });
    match rng.below(4) {
        0 => ["kt1a", "kt1b"].map(put).into(),
        1 => ["kt1a", "kt1b"].map(|key| json!({ "type": "DELETE", "kv": pair(key, "", revision) })).into(),
        _ => vec![put("k0")],
    }
}

/// The model: each message has exactly the next changes up to some revision, and no change remains.
fn model_accepts(all_events: &[Value], start_revision: u64, messages: &[Value]) -> bool {
    let mut next_revision = start_revision;
    for message in messages {
        if let Some(compacted) = parse_number(&message["compact_revision"]) {
            if compacted > NEWEST {
                return false;
            }
            next_revision = next_revision.max(compacted);
            continue;
        }

        let events = message["events"].as_array().map(Vec::as_slice).unwrap_or_default();
        let last_revision = match events.last() {
            Some(event) => revision_of(event),
            None => parse_number(&message["header"]["revision"]).unwrap_or(0),
        };
        let expected = all_events.iter().filter(|event| (next_revision..=last_revision).contains(&revision_of(event)));
        if !expected.eq(events) {
            return false;
        }
        next_revision = next_revision.max(last_revision + 1);
    }
    next_revision > NEWEST
}

/// The checker. It gets the replies up to `last_early_reply` before the stream, and the others after it.
fn checker_accepts(log: &[Vec<Value>], start_revision: u64, messages: &[Value], last_early_reply: u64) -> bool {
    let server = 1;
    let mut revisions = RevisionLog::default();
    let mut watch = Watch { start_revision, next_revision: start_revision, ..Watch::default() };
    for events in log {
        // The writes up to `NEWEST` overlap the stream. The two others begin after it.
        let (revision, written) = parse_change(&events[0]["kv"]).unwrap();
        let revision_at_start = if revision > NEWEST { revisions.highest } else { 0 };
        let body = json!({ "header": { "revision": revision } });
        revisions.record_reply(server, "write", revision_at_start, &body, &Value::Null, Some(written));

        if revision == last_early_reply {
            for message in messages {
                watch.check_message(server, message, &mut revisions);
            }
        }
    }
    revisions.violations.is_empty() && watch.next_revision > NEWEST
}

/// Draws a correct stream. It can begin with a compaction, and can have reports of progress.
fn draw_correct_stream(rng: &mut RandomStream, all_events: &[Value], start_revision: u64) -> Vec<Value> {
    let mut next_revision = start_revision;
    let mut messages = vec![json!({ "created": true })];
    if rng.below(3) == 0 {
        next_revision += 1;
        messages.push(json!({ "canceled": true, "compact_revision": next_revision }));
    }

    while next_revision <= NEWEST {
        let last_revision = rng.within((next_revision, NEWEST));
        let events: Vec<&Value> =
            all_events.iter().filter(|event| (next_revision..=last_revision).contains(&revision_of(event))).collect();
        messages.push(json!({ "events": events, "header": { "revision": NEWEST } }));
        if rng.below(3) == 0 {
            messages.push(json!({ "header": { "revision": last_revision } }));
        }
        next_revision = last_revision + 1;
    }
    messages
}

/// Returns the ways to damage one event of a message. Each has a name, and the messages that replace this one.
fn damages(events: &[Value], index: usize) -> Vec<(&'static str, Vec<Value>)> {
    let before = &events[..index];
    let event = &events[index];
    let after = &events[index + 1..];
    let revision = revision_of(event);

    let message = |events: &[Value]| json!({ "events": events });
    let replaced_by = |new_events: &[Value]| vec![message(&[before, new_events, after].concat())];
    let wrong_fields = pair("k1", &format!("{revision}x"), revision + 1);
    let with_wrong_field = |field: &str| {
        let mut event = event.clone();
        event["kv"][field] = wrong_fields[field].clone();
        event
    };
    let wrong_type = if event["type"] == "DELETE" { "PUT" } else { "DELETE" };

    let mut damages = vec![
        ("skipped", replaced_by(&[])),
        ("repeated", replaced_by(&[event.clone(), event.clone()])),
        ("repeated later", vec![message(events), message(&events[index..])]),
        ("invented", replaced_by(&[event.clone(), with_wrong_field("key")])),
        ("mistyped", replaced_by(&[json!({ "type": wrong_type, "kv": event["kv"] })])),
        ("early progress", vec![json!({ "header": { "revision": revision } }), message(events)]),
        ("false compaction", vec![json!({ "canceled": true, "compact_revision": NEWEST + 3 })]),
        ("never delivered", Vec::new()),
    ];
    for field in ["key", "value", "mod_revision"] {
        damages.push((field, replaced_by(&[with_wrong_field(field)])));
    }
    if let Some(previous) = before.last() {
        damages.push(("reordered", vec![message(&[&events[index..], before].concat())]));
        if revision_of(previous) == revision {
            damages.push(("split", vec![message(before), message(&events[index..])]));
        }
    }
    damages
}

/// Drops a fifth of the messages, and doubles another fifth. The result can still be correct.
fn drop_and_repeat(rng: &mut RandomStream, messages: &[Value]) -> Vec<Value> {
    let mut result = Vec::new();
    for message in messages {
        match rng.below(5) {
            0 => {}
            4 => result.extend([message.clone(), message.clone()]),
            _ => result.push(message.clone()),
        }
    }
    result
}

#[test]
fn the_checker_and_the_model_accept_correct_streams_and_refuse_each_damage() {
    for seed in 0..30 {
        let mut rng = RandomStream::new(seed, Purpose::Etcd);
        let log: Vec<Vec<Value>> = (2..=NEWEST + 2).map(|revision| draw_events(&mut rng, revision)).collect();
        let all_events = log.concat();
        let start_revision = rng.within((2, 5));
        let last_early_reply = rng.within((2, NEWEST));
        let verdicts = |stream: &[Value]| {
            [
                model_accepts(&all_events, start_revision, stream),
                checker_accepts(&log, start_revision, stream, last_early_reply),
            ]
        };

        let stream = draw_correct_stream(&mut rng, &all_events, start_revision);
        assert_eq!(verdicts(&stream), [true; 2], "seed {seed}: {stream:?}");

        for (message_index, message) in stream.iter().enumerate() {
            let Some(events) = message["events"].as_array() else { continue };
            for (name, replacement) in (0..events.len()).flat_map(|index| damages(events, index)) {
                let damaged = [&stream[..message_index], &replacement, &stream[message_index + 1..]].concat();
                assert_eq!(verdicts(&damaged), [false; 2], "seed {seed}, {name}: {damaged:?}");
            }
        }

        for _ in 0..10 {
            let changed = drop_and_repeat(&mut rng, &stream);
            let [model, checker] = verdicts(&changed);
            assert_eq!(model, checker, "seed {seed}: {changed:?}");
        }
    }
}
