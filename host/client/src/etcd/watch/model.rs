//! Compares the checks of a watch with a plain model, on correct streams and on damaged ones.

use super::super::revision_log::{RevisionLog, pair, parse_change, parse_number};
use super::Watch;
use raftbox_programs::native::{Purpose, RandomStream};
use serde_json::{Value, json};

/// The newest revision while the watch runs. Two more writes follow.
const NEWEST: u64 = 8;

fn revision(event: &Value) -> u64 {
    parse_number(&event["kv"]["mod_revision"]).unwrap()
}

/// Draws the events of a revision: a put, or a transaction that sets or deletes two keys.
fn draw(rng: &mut RandomStream, revision: u64) -> Vec<Value> {
    let put = |key| json!({ "kv": pair(key, &format!("{revision}xx"), revision) });
    match rng.below(4) {
        0 => ["kt1a", "kt1b"].map(put).into(),
        1 => ["kt1a", "kt1b"].map(|key| json!({ "type": "DELETE", "kv": pair(key, "", revision) })).into(),
        _ => vec![put("k0")],
    }
}

/// The model: each message has exactly the next changes up to some revision, and no change remains.
fn is_allowed(log: &[Value], mut next: u64, messages: &[Value]) -> bool {
    messages.iter().all(|message| {
        if let Some(compacted) = parse_number(&message["compact_revision"]) {
            next = next.max(compacted);
            return compacted <= NEWEST;
        }
        let events = message["events"].as_array().map_or(&[][..], Vec::as_slice);
        let due = next..=events.last().map(revision).or(parse_number(&message["header"]["revision"])).unwrap_or(0);
        next = next.max(due.end() + 1);
        log.iter().filter(|event| due.contains(&revision(event))).eq(events)
    }) && next > NEWEST
}

/// The checker. It gets the replies up to the revision `early` before the stream, and the others after it.
fn is_accepted(log: &[Vec<Value>], start: u64, messages: &[Value], early: u64) -> bool {
    let (mut revisions, mut watch) =
        (RevisionLog::default(), Watch { start_revision: start, next_revision: start, ..Watch::default() });
    for (revision, written) in log.iter().map(|events| parse_change(&events[0]["kv"]).unwrap()) {
        let floor = if revision > NEWEST { revisions.highest } else { 0 };
        revisions.record_reply(
            1,
            "write",
            floor,
            &json!({ "header": { "revision": revision } }),
            &Value::Null,
            Some(written),
        );
        if revision == early {
            messages.iter().for_each(|message| _ = watch.check_message(1, message, &mut revisions));
        }
    }
    revisions.violations.is_empty() && watch.next_revision > NEWEST
}

fn correct_stream(rng: &mut RandomStream, log: &[Value], mut next: u64) -> Vec<Value> {
    let mut messages = vec![json!({ "created": true })];
    if rng.below(3) == 0 {
        next += 1;
        messages.push(json!({ "canceled": true, "compact_revision": next }));
    }
    while next <= NEWEST {
        let last = rng.within((next, NEWEST));
        let events = Vec::from_iter(log.iter().filter(|event| (next..=last).contains(&revision(event))));
        messages.push(json!({ "events": events, "header": { "revision": NEWEST } }));
        messages.extend((rng.below(3) == 0).then(|| json!({ "header": { "revision": last } })));
        next = last + 1;
    }
    messages
}

/// Returns each replacement for a message that damages one of its events.
fn damages(events: &[Value], place: usize) -> Vec<(&'static str, Vec<Value>)> {
    let (before, event, after) = (&events[..place], &events[place], &events[place + 1..]);
    let (message, own) = (|events: &[Value]| json!({ "events": events }), revision(event));
    let replaced = |new: &[Value]| vec![message(&[before, new, after].concat())];
    let other = pair("k1", &format!("{own}x"), own + 1);
    let altered = |field: &str| {
        let mut event = event.clone();
        event["kv"][field] = other[field].clone();
        event
    };
    let kind = if event["type"] == "DELETE" { "PUT" } else { "DELETE" };
    let mut all = vec![
        ("skipped", replaced(&[])),
        ("repeated", replaced(&[event.clone(), event.clone()])),
        ("repeated later", vec![message(events), message(&events[place..])]),
        ("invented", replaced(&[event.clone(), altered("key")])),
        ("mistyped", replaced(&[json!({ "type": kind, "kv": event["kv"] })])),
        ("early progress", vec![json!({ "header": { "revision": own } }), message(events)]),
        ("false compaction", vec![json!({ "canceled": true, "compact_revision": NEWEST + 3 })]),
        ("never delivered", Vec::new()),
    ];
    all.extend(["key", "value", "mod_revision"].map(|field| (field, replaced(&[altered(field)]))));
    if let Some(previous) = before.last() {
        all.push(("reordered", vec![message(&[&events[place..], before].concat())]));
        all.extend((revision(previous) == own).then(|| ("split", vec![message(before), message(&events[place..])])));
    }
    all
}

#[test]
fn the_checker_and_the_model_accept_correct_streams_and_refuse_each_damage() {
    for seed in 0..30 {
        let mut rng = RandomStream::new(seed, Purpose::Etcd);
        let log = Vec::from_iter((2..=NEWEST + 2).map(|revision| draw(&mut rng, revision)));
        let (all, start, early) = (log.concat(), rng.within((2, 5)), rng.within((2, NEWEST)));
        let verdicts = |stream: &[Value]| [is_allowed(&all, start, stream), is_accepted(&log, start, stream, early)];
        let stream = correct_stream(&mut rng, &all, start);
        assert_eq!(verdicts(&stream), [true; 2], "seed {seed}: {stream:?}");
        for (at, message) in stream.iter().enumerate() {
            let Some(events) = message["events"].as_array() else { continue };
            for (name, new) in (0..events.len()).flat_map(|place| damages(events, place)) {
                let damaged = [&stream[..at], &new, &stream[at + 1..]].concat();
                assert_eq!(verdicts(&damaged), [false; 2], "seed {seed}, {name}: {damaged:?}");
            }
        }
        // Some selections of the messages are correct, and others are not.
        for _ in 0..10 {
            let copies =
                |message: &Value| vec![message.clone(); [0, 1, 1, 1, 2][usize::try_from(rng.below(5)).unwrap()]];
            let selection = Vec::from_iter(stream.iter().flat_map(copies));
            let [model, checker] = verdicts(&selection);
            assert_eq!(model, checker, "seed {seed}: {selection:?}");
        }
    }
}
