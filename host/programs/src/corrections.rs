//! The corrections of the machine. A run that an earlier one saved can differ from its replay.

use raftbox_event::{Cause, Effect, Event, NAMES_FILE, SERVERS_MAX};

/// The version of the machine, which saved runs have. Release 0.1.2 has version 0.
pub const MACHINE: u32 = 1;

/// The first version with a correction, its text, and whether it can change a run from an event on.
type Correction = (u32, &'static str, fn(&Event<'_>) -> bool);

const CORRECTIONS: [Correction; 7] = [
    (1, "a sync of a file no longer makes all names durable", |event| {
        matches!(event, Event::Effect(Effect::SyncFile { .. }))
    }),
    (1, "a full disk takes a part of a write, and a failed sync loses less", |event| {
        matches!(event, Event::Cause(Cause::Decide { .. } | Cause::Synced { status: ..0, .. }))
    }),
    (1, "a crash loses the unsynced data of removed files", |event| matches!(event, Event::Cause(Cause::Crash { .. }))),
    (1, "keepalive is off unless a program turns it on", |event| {
        matches!(event, Event::Effect(Effect::Connection { .. }))
    }),
    (1, "the paths of files are events", |event| {
        matches!(event, Event::Effect(Effect::Write { file: NAMES_FILE, .. }))
    }),
    (1, "a Rust program reads the date without moving its clock", |event| {
        matches!(event, Event::Effect(Effect::WakeAt { .. }))
    }),
    (1, "the built-in client sends other requests", |event| event.node().is_some_and(|node| node > SERVERS_MAX)),
];

/// Returns the corrections since a version that concern any of these events: those of a saved run up to its first difference.
/// The correction that is nearest to it comes first.
pub fn since<'a>(machine: u32, events: impl Iterator<Item = Event<'a>>) -> Vec<&'static str> {
    let mut found: Vec<&'static str> = Vec::new();
    for event in events {
        for (_, text, _) in CORRECTIONS.iter().filter(|(first, _, concerns)| *first > machine && concerns(&event)) {
            found.retain(|known| known != text);
            found.insert(0, text);
        }
    }
    found
}
