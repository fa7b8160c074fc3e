//! Tests the web page with a user's own *guest*: a Raft node as a WebAssembly module. The page must refuse an invalid
//! module, and show the violations and traps of a faulty one.
//!
//! `hostile::guest(import, wake, buffer, more)` builds a guest that does nothing, except for these pieces of
//! WebAssembly text: an import, the bodies of the exports `wake` (the timer) and `buffer`, and further definitions. The
//! *digest*, a hash of all events, identifies a run.

use super::digest;
use super::stage::with_page;
use raftbox_abi::Note;
use raftbox_abi::note::{Body, Role};
use raftbox_check::Verdict;
use raftbox_event::trace::Keep;
use raftbox_scenario::plan::{Header, sha256};
use raftbox_sim::simulation::Record;
use raftbox_test_support::{header, hostile, run, verdicts, wasmtime_of};
use raftbox_tools::run_file::RunFile;
use raftbox_tools::share_link::ShareLink;
use serde_json::json;
use std::fmt::Write as _;

/// Returns a guest that reports itself as the leader of term 1 when its timer fires. All nodes run it, so they violate
/// election safety.
pub(super) fn usurper() -> Vec<u8> {
    let mut note = Vec::new();
    let kind = Note { group: 0, body: Body::Role { role: Role::Leader, term: 1, leader: 1 } }.encode(&mut note);
    let bytes = note.iter().fold(String::new(), |mut text, byte| {
        write!(text, "\\{byte:02x}").unwrap();
        text
    });
    hostile::guest(
        r#"(import "raftbox" "note" (func $note (param i32 i32 i32)))"#,
        &format!("i32.const {kind} i32.const 256 i32.const {} call $note", note.len()),
        "",
        &format!("(data (i32.const 256) \"{bytes}\")"),
    )
}

/// Runs the scenario that the tests open first, `tour`, with this guest in wasmtime.
fn tour_of(guest: &[u8]) -> (Header, Record) {
    let mut header = header("tour", 1, |_| ());
    header.guests = vec![sha256(guest)];
    let engine = wasmtime_of(guest, header.plan.scenario.arena).unwrap();
    let (record, _) = run(engine, &header, Keep::All).unwrap();
    (header, record)
}

#[test]
fn a_bad_guest_is_shown_with_the_event_that_convicts_it() {
    with_page(|page| {
        let folder = tempfile::tempdir().unwrap();
        let first = page.text("#digest");
        let guest = usurper();
        let (header, record) = tour_of(&guest);
        page.pick(&folder, "#guest", "usurper.wasm", &guest);
        assert_eq!(page.other_digest(&first), record.trace.digest().to_string());

        let verdicts = verdicts(&record.checkers);
        let verdict = verdicts.iter().find(|(name, _)| *name == "election-safety").unwrap();
        let Verdict::Violated { event, what, .. } = &verdict.1 else { panic!("{verdict:?}") };
        page.click("#tab-Checks");
        page.wait_for("#properties", "election-safety: ");
        let told = page.text("#properties .violated:has(button)");
        assert!(told.contains(what), "{told}");
        page.click("#properties .violated button");
        page.wait_for_event(*event);
        assert_ne!(page.count(".track .bad"), 0, "it is marked");

        let file = RunFile::of(header, &record.trace).write();
        page.eval("$('#built-in').click()");
        assert_eq!(page.other_digest(&record.trace.digest().to_string()), first, "the built-in one runs again");
        // A run file of this guest opens only in a page that has loaded the guest before.
        page.pick(&folder, "#open", "usurper.run", &file);
        page.wait_for("#digest", &record.trace.digest().to_string());
        page.open("");
        page.pick(&folder, "#open", "usurper.run", &file);
        page.wait_for("#problem", "open that guest first");
        page.click("#problem button");
        page.pick(&folder, "#guest", "again.wasm", &guest);
        page.other_digest(&first);
        page.pick(&folder, "#open", "usurper.run", &file);
        page.wait_for("#digest", &record.trace.digest().to_string());
        assert_eq!(page.text("#problem"), "");
    });
}

#[test]
fn a_guest_that_traps_is_an_event_and_a_broken_property() {
    with_page(|page| {
        let folder = tempfile::tempdir().unwrap();
        let first = page.text("#digest");
        let log = r#"(import "raftbox" "log" (func $log (param i32 i32 i32)))"#;
        // `inspect` returns the address (512) and the length (8) of its text in one `i64`. The page must not take that
        // text for HTML.
        let text =
            r#"(data (i32.const 512) "<b>x</b>") (func (export "inspect") (result i64) i64.const 0x20000000008)"#;
        let guest = hostile::guest(log, "i32.const 3 i32.const 512 i32.const 8 call $log unreachable", "", text);
        let (_, record) = tour_of(&guest);
        page.pick(&folder, "#guest", "trap.wasm", &guest);
        assert_eq!(page.other_digest(&first), record.trace.digest().to_string());
        page.show_cluster();
        page.click("#tab-Checks");
        page.wait_for(
            "#properties",
            "guest-trap: S5 trapped in boot 1: wasm trap: wasm `unreachable` instruction executed",
        );
        page.click("#properties .violated button");
        assert!(page.text("#event").contains("trap"), "{}", page.text("#event"));
        page.click("#tab-Messages");
        page.click("#as-events");
        page.wait_for("#events", "S5 logs info: <b>x</b>");
        page.click("#tab-Node");
        page.click("#inspect");
        page.wait_for("#state", "<b>x</b>");
        // S1 has trapped too by then, so it has no state.
        page.go(1.0);
        page.click("#inspect");
        page.wait_for("#state", "This node reports no state.");
    });
}

#[test]
fn a_guest_that_traps_when_it_boots_and_a_link_of_its_run_are_told() {
    with_page(|page| {
        let folder = tempfile::tempdir().unwrap();
        let first = page.text("#digest");
        let guest = hostile::guest("", "", "unreachable", "");
        let (header, record) = tour_of(&guest);
        let link = ShareLink::new(header.plan, &sha256(&guest)).encode();
        page.js("location.hash = args", &json!(link));
        page.wait_for("#problem", "open that guest first");
        page.click("#problem button");
        page.pick(&folder, "#guest", "trap.wasm", &guest);
        assert_eq!(page.other_digest(&first), record.trace.digest().to_string());
        page.click("#tab-Checks");
        page.wait_for("#properties", "guest-trap: ");
        page.js("location.hash = ''; await turn(); location.hash = args", &json!(link));
        page.wait_for("#digest", &record.trace.digest().to_string());
        assert_eq!(page.text("#problem"), "");
    });
}

#[test]
fn what_is_no_guest_is_refused_and_changes_nothing() {
    with_page(|page| {
        let folder = tempfile::tempdir().unwrap();
        page.next_election();
        let shown = || (page.text("#digest"), page.text("#event"));
        let before = shown();
        assert_eq!(before.0, digest(&header("tour", 1, |_| ())));
        let whole = usurper();
        let simd = hostile::edited(&[(hostile::WAKE, "v128.const i32x4 1 2 3 4 drop")]);
        for (name, bytes, words) in [
            ("simd.wasm", simd.as_slice(), "SIMD"),
            ("half.wasm", &whole[..whole.len() / 2], "cannot be run as a guest"),
            ("picture.wasm", b"\x89PNG\r\n\x1a\n and so on", "cannot be run as a guest"),
            ("empty.wasm", b"", "cannot be run as a guest"),
        ] {
            page.pick(&folder, "#guest", name, bytes);
            page.wait_for("#problem", words);
            assert!(page.text("#problem").starts_with(name), "{}", page.text("#problem"));
            assert_eq!(shown(), before, "{name}");
            page.click("#problem button");
        }
    });
}
