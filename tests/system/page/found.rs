//! Tests how the web page shows a violation, and the standalone HTML *document* that `raftbox run --html` writes.
//!
//! A run opens at its first violation. If the history is not linearizable, the clients' timelines (*lanes*) mark the
//! impossible answer (the *culprit*) and the operations that conflict with it. A document must show the same run
//! without a server, so it contains each *guest*, the WebAssembly module of a node. The *digest*, a hash of all events,
//! identifies a run.

use super::guests::usurper;
use super::read::{Truth, confirm_at};
use super::stage::{Page, with_any_document, with_page};
use raftbox_check::Contradiction;
use raftbox_event::trace::Keep;
use raftbox_event::units::{Span, Spans};
use raftbox_scenario::plan::Header;
use raftbox_scenario::{Recurring, Scenario};
use raftbox_sim::simulation::Record;
use raftbox_test_support::command::complete_command;
use raftbox_test_support::{header, recorded, run, verdicts, wasmtime, wasmtime_of};
use raftbox_tools::run_file::RunFile;
use serde_json::json;
use std::fs;
use std::path::Path;

/// Finds a run whose history is not linearizable, because its disks acknowledge syncs without saving the data.
fn senseless() -> (Header, Record, Contradiction) {
    let lying = |seed| {
        header("chaos", seed, |scenario| {
            scenario.duration = Span(15_000_000);
            scenario.faults.until = Span(15_000_000);
            scenario.faults.from = Span(1_000_000);
            scenario.faults.swarm = false;
            scenario.faults.members = None;
            scenario.faults.replace = None;
            // The disks of all five nodes may lie, and not only those of a minority.
            scenario.faults.budget = Some(5);
            let lasts = Spans::micros(500_000, 3_000_000);
            scenario.faults.lie = Some(Recurring { every: Span(1_000_000), lasts });
        })
    };
    let found = (0..200).find_map(|seed| {
        let (record, _) = run(wasmtime(), &lying(seed), Keep::All).unwrap();
        let contradiction = record.checkers.contradiction()?;
        (!contradiction.conflict.is_empty()).then(|| (lying(seed), record, contradiction))
    });
    found.expect("of two hundred seeds one loses what it acknowledged")
}

/// The event of the first violation of a run.
fn first(record: &Record) -> u64 {
    let verdicts = verdicts(&record.checkers).into_iter();
    let events = verdicts.filter_map(|(_, verdict)| match verdict {
        raftbox_check::Verdict::Violated { event, .. } => Some(event),
        _ => None,
    });
    events.min().expect("something is violated")
}

#[test]
fn a_run_opens_at_its_first_violation_and_contradictions_are_marked_in_the_lanes() {
    with_page(|page| {
        let folder = tempfile::tempdir().unwrap();
        let (header, record, found) = senseless();
        page.pick(&folder, "#open", "senseless.run", &RunFile::of(header, &record.trace).write());
        page.wait_for("#digest", &record.trace.digest().to_string());
        page.wait_for_event(first(&record));
        // The settings of this run are not those of `chaos`.
        page.wait_for("#title", "for = 15s");
        page.show_cluster();
        page.click("#tab-Clients");
        page.wait_for("#impossible", "no order of the operations explains this answer");
        assert_eq!(page.count("#impossible li"), found.conflict.len().min(8));
        page.click("#impossible p button");
        page.wait_for_event(found.culprit);
        let title = page.eval("return $('.span.culprit').title");
        assert!(title.as_str().unwrap().contains("no order of the operations explains"), "{title}");
        page.click("#impossible li button");
        page.wait_for_event(found.conflict[0]);
        let title = page.eval("return $('.span.conflict').title");
        assert!(title.as_str().unwrap().contains("it contradicts"), "{title}");
    });
}

/// Has the command write a run as a document, and returns its digest.
fn document(file: &Path, args: &[&str]) -> String {
    let (out, code) = complete_command(&[&["run", "-q", "--html", file.to_str().unwrap()], args].concat());
    assert!(code < 2, "{out}");
    let line = out.lines().find(|line| line.contains("digest ")).unwrap_or_else(|| panic!("{out}"));
    // The line ends with the digest, which has 32 hexadecimal digits.
    line[line.len() - 32..].to_owned()
}

impl Page<'_> {
    /// Opens a document, and waits until it shows a run of that digest.
    fn open_document(&self, file: &Path, digest: &str) {
        self.browser.leave().unwrap();
        self.open_file(file);
        self.shows(digest);
        let from = self.eval("return performance.getEntriesByType('resource').map((entry) => entry.name)");
        let from: Vec<_> = from.as_array().unwrap().iter().map(|name| name.as_str().unwrap().to_owned()).collect();
        assert!(from.iter().all(|name| name.starts_with("blob:")), "{from:?}");
    }

    /// Waits until a run of that digest is shown, and nothing is wrong.
    fn shows(&self, digest: &str) {
        self.eval("await until('showed a run', () => $('#digest') || $('#problem')?.textContent)");
        assert_eq!(self.eval("return $('#problem').textContent"), json!(""));
        self.wait_for("#digest", digest);
    }
}

#[test]
fn a_run_as_one_document_is_the_same_run_without_a_server() {
    with_any_document(|page| {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("tour.html");
        let digest = document(&file, &["tour", "--seed", "3"]);
        let header = header("tour", 3, |_| ());
        assert_eq!(digest, run(wasmtime(), &header, Keep::Nothing).unwrap().0.trace.digest().to_string());
        page.open_document(&file, &digest);
        confirm_at(page, &Truth::new(recorded(&header)), &[0.2, 3.1]);
        // Sharing needs a module that loads on demand, so this shows that the document contains it.
        page.shares(|| page.click("#share"));
        assert!(page.eval("return location.hash").as_str().unwrap().starts_with("#link="));
    });
}

#[test]
fn a_document_of_a_run_by_a_guest_of_ones_own_holds_that_guest() {
    with_any_document(|page| {
        let folder = tempfile::tempdir().unwrap();
        let (file, module) = (folder.path().join("brought.html"), folder.path().join("usurper.wasm"));
        let guest = usurper();
        fs::write(&module, &guest).unwrap();
        let digest = document(&file, &["tour", "--seed", "3", "--guest", module.to_str().unwrap()]);
        let header = Header { guests: vec![raftbox_scenario::plan::sha256(&guest)], ..header("tour", 3, |_| ()) };
        let engine = wasmtime_of(&guest, header.plan.scenario.arena).unwrap();
        let (record, _) = run(engine, &header, Keep::Nothing).unwrap();
        assert_eq!(digest, record.trace.digest().to_string());
        // The document opens at the guest's first violation.
        page.open_document(&file, &digest);
        page.wait_for_event(first(&record));
        // The address now names the run, so a reload shows the same one.
        page.eval("await until('named the run', () => location.hash.startsWith('#link='))");
        let address = page.browser.run("return location.href", &json!(null)).unwrap();
        assert!(!address.as_str().unwrap().contains("run="), "{address}");
        page.browser.leave().unwrap();
        page.browser.open(address.as_str().unwrap()).unwrap();
        page.shows(&digest);
    });
}

/// A scenario whose nodes run the built-in guest and two broken ones. The test replaces `COUNT` and `HEEDED` with their
/// names.
const MIXED: &str = "
about = \"Three kinds of nodes\"
for = \"3s\"

[[version]]
nodes = [\"S2\"]
guest = \"COUNT\"

[[version]]
nodes = [\"S3\", \"S4\"]
guest = \"HEEDED\"
set.heartbeat = \"20ms\"
";

#[test]
fn a_document_of_any_run_holds_all_guests_that_it_needs() {
    with_any_document(|page| {
        let folder = tempfile::tempdir().unwrap();
        let named = |name: &str| {
            let scenario = Scenario::built_in(name, None).unwrap();
            scenario.guests()[0].unwrap().to_owned()
        };
        let mixed = folder.path().join("mixed.toml");
        let text = MIXED.replace("COUNT", &named("figure-8:by-count")).replace("HEEDED", &named("denied-vote:heeded"));
        fs::write(&mixed, text).unwrap();
        let old = include_str!("../../released/0.1.0/links.txt").lines().next().unwrap();
        let (recorded, link) = old.split_once(' ').unwrap();
        let runs = [
            vec!["figure-8:by-count"],
            vec!["late-append:truncated"],
            vec!["denied-vote:heeded"],
            vec![mixed.to_str().unwrap()],
            vec!["--link", link],
        ];
        for (number, args) in runs.iter().enumerate() {
            let file = folder.path().join(format!("{number}.html"));
            let digest = document(&file, args);
            assert!(args[0] != "--link" || digest == recorded, "{digest}");
            page.open_document(&file, &digest);
            if args[0] != "--link" {
                // The document can also simulate another seed.
                let other = document(&folder.path().join("other.html"), &[&args[..], &["--seed", "2"]].concat());
                page.set("#seed", "2", "change");
                page.shows(&other);
                fs::remove_file(folder.path().join("other.html")).unwrap();
            }
        }
    });
}
