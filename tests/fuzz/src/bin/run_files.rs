//! Fuzzes the reader of run files, and what `raftbox check` and `raftbox diff` do with their events.
//!
//! Each input is read twice: as a whole file, and as a line with a head and then events. For the second reading, the
//! target computes the identity, the counts and the digest, which no mutation would get right.

#![no_main]

use libfuzzer_sys::fuzz_target;
use raftbox_check::history::recorder::Recorder;
use raftbox_event::codec::Decoder;
use raftbox_event::trace::{CHECKPOINT_EVENTS, Digest};
use raftbox_explain::{event_lines, view, watched_run};
use raftbox_fuzz::{read_files, with_extreme_numbers, write_corpus, write_dictionary};
use raftbox_observe::Observed;
use raftbox_scenario::compat::formats::migrate;
use raftbox_tools::run_file::{Body, FORMAT, Head, MARK, PackedGuest, RunFile};
use xxhash_rust::xxh3::xxh3_128;

/// The number of events that a first input takes from a released run.
const FIRST_INPUT_EVENTS: usize = 120;
/// The most events of a repaired file. With more, it would need checkpoints.
const EVENTS_MAX: usize = CHECKPOINT_EVENTS as usize - 1;

fuzz_target!(init: prepare(), |input: &[u8]| {
    if let Ok(file) = RunFile::read(input) {
        exercise(&file);
    } else if let Some(bytes) = repair(input)
        && let Ok(file) = RunFile::read(&bytes)
    {
        exercise(&file);
    }
});

fn prepare() {
    let mut inputs = Vec::new();
    for bytes in read_files("tests/released", ".run").iter().filter(|bytes| bytes.starts_with(MARK.as_bytes())) {
        // Only the first lines are read, because this build would take long to check the digests of whole runs.
        let mut lines = bytes.splitn(3, |byte| *byte == b'\n');
        let first_line = lines.next().unwrap();
        let mut head: Head = serde_json::from_slice(first_line).unwrap();
        head.header.plan.scenario = migrate(head.header.plan.scenario).unwrap();
        let has_identity_line = head.raftbox_run > 1;
        let rest = if has_identity_line { lines.nth(1).unwrap() } else { &bytes[first_line.len() + 1..] };
        let (events, _) = readable_events(&rest[..usize::try_from(head.bytes).unwrap()], FIRST_INPUT_EVENTS);

        let head = serde_json::to_vec(&Head { checkpoints: Vec::new(), ..head }).unwrap();
        let input = [&head[..], b"\n", events].concat();
        if events.is_empty() {
            let file = RunFile::read(&repair(&input).unwrap()).unwrap();
            write_corpus("run_files", [file.with_guests(vec![PackedGuest::new(b"guest")]).write()]);
        }
        inputs.push(input);
    }

    write_corpus("run_files", with_extreme_numbers(&inputs));
    write_corpus("run_files", inputs);
    write_dictionary("run_files", &["host/scenarios/src"]);
}

/// Returns the bytes and the number of the events before the first damaged one, and at most `limit` of them.
fn readable_events(bytes: &[u8], limit: usize) -> (&[u8], u64) {
    let mut decoder = Decoder::new(bytes, 0);
    let mut end = 0;
    let mut count = 0;
    while count < limit && matches!(decoder.next(), Some(Ok(_))) {
        end = decoder.place();
        count += 1;
    }
    (&bytes[..end], count as u64)
}

/// Makes a run file from a line with a head, and events.
fn repair(input: &[u8]) -> Option<Vec<u8>> {
    let line_end = input.iter().position(|byte| *byte == b'\n')?;
    let mut head: Head = serde_json::from_slice(&input[..line_end]).ok()?;
    let (events, count) = readable_events(&input[line_end + 1..], EVENTS_MAX);
    let identity = head.header.bytes();

    head.raftbox_run = FORMAT;
    head.body = Body::Events;
    head.events = count;
    head.bytes = events.len() as u64;
    head.digest = Some(Digest(xxh3_128(&[&identity, events].concat())));
    Some([&serde_json::to_vec(&head).unwrap()[..], b"\n", &identity, b"\n", events].concat())
}

fn exercise(file: &RunFile) {
    // The heads are compared as bytes, because a rate of `0/200` is left out, and read again as `0/1`.
    let bytes = file.write();
    let again = RunFile::read(&bytes).expect("a written file can be read");
    assert_eq!(again.write(), bytes);
    assert_eq!(again.body(), file.body());
    assert_eq!(again.guests(), file.guests());
    for guest in file.guests() {
        drop(guest.unpack());
    }

    let header = file.header();
    let mut text = event_lines::Text::new(|_: &[u8]| None);
    let mut recorder = Recorder::default();
    let mut program_checks = header.plan.scenario.has_programs().then(|| header.plan.program_checks());
    for (index, (at, event)) in (0..).zip(file.events()) {
        let note = view::note(&event);
        let observed = Observed { index, at, event: &event, note: note.as_ref() };
        drop(text.line(&observed).to_string());
        match &mut program_checks {
            Some(checks) => drop(checks.observe(&observed)),
            None => drop(recorder.observe(index, at, &event)),
        }
    }
    drop(recorder.history());
    drop(watched_run::account(&header, &|| file.events()));
}
