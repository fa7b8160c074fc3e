//! The command `hunt` in everyday use: interrupts, full disks, and output for programs.

use anstream::adapter::strip_str;
use raftbox::cli::{Environment, Signal, main_with, signal};
use serde_json::Value;
use std::fs;
use std::io::{self, Write};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

/// A process has one command at a time, because signals are for the process.
fn alone() -> MutexGuard<'static, ()> {
    static ALONE: Mutex<()> = Mutex::new(());
    ALONE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The output of a command, which other threads can read while it runs.
#[derive(Clone, Default)]
struct Shared(Arc<Mutex<Vec<u8>>>);

impl Write for Shared {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Shared {
    fn text(&self) -> String {
        let styled = String::from_utf8(self.0.lock().unwrap().clone()).unwrap();
        strip_str(&styled).to_string()
    }

    /// Waits until the output has this text.
    fn wait_for(&self, text: &str) {
        for _ in 0..6_000 {
            if self.text().contains(text) {
                return;
            }
            thread::sleep(Duration::from_millis(10));
        }
        panic!("no {text:?} in {}", self.text());
    }
}

/// The time after which the threads of a command surely run their first seeds.
const STARTED: Duration = Duration::from_secs(2);

/// Runs a command, and sends each signal soon after the output has its text. Returns the output and the exit code.
fn raftbox(args: &[&str], signals: &[(&str, Signal)]) -> (String, u8) {
    let shown = Shared::default();
    let code = thread::scope(|scope| {
        let command = scope.spawn(|| {
            let cache = Path::new(env!("CARGO_TARGET_TMPDIR")).join("cache");
            let environment = Environment { cache: Some(cache), ..Environment::default() };
            let (mut out, mut err) = (shown.clone(), shown.clone());
            main_with([&["raftbox"], args].concat(), &environment, &mut out, &mut err)
        });
        for (text, sent) in signals {
            shown.wait_for(text);
            thread::sleep(STARTED);
            assert!(signal(*sent), "the command handles it");
        }
        command.join().unwrap()
    });
    (shown.text(), code)
}

/// Seeds of this scenario fail quickly.
const LIE: &str = "nodes = 3\nfor = \"3s\"\n[[step]]\nat = \"500ms\"\ndo = \"lie\"\nnode = \"S2\"\n\
                   [[step]]\nat = \"1500ms\"\ndo = \"crash\"\nnode = \"S2\"\n\
                   [[step]]\nat = \"2s\"\ndo = \"restart\"\nnode = \"S2\"\nsurvive = \"none\"\n";

#[test]
fn an_interrupted_hunt_is_no_success_and_its_files_are_complete() {
    let _alone = alone();
    for (sent, expected) in [(Signal::Interrupt, 130), (Signal::Terminate, 143)] {
        let folder = tempfile::tempdir().unwrap();
        let [ledger, junit] = ["a.jsonl", "a.xml"].map(|name| folder.path().join(name).to_str().unwrap().to_owned());
        let args = ["hunt", "calm", "--for", "1s", "--seeds", "0..1000000", "--ledger", &ledger, "--junit", &junit];
        let (text, code) = raftbox(&args, &[("seeds 0 to 999999", sent)]);
        assert_eq!(code, expected, "{text}");
        let ran = fs::read_to_string(&ledger).unwrap().lines().count();
        let grouped = if ran < 1_000 { ran.to_string() } else { format!("{},{:03}", ran / 1_000, ran % 1_000) };
        let reason = format!("interrupted after {grouped} of 1,000,000 seeds");
        assert!(text.contains(&reason) && !text.contains('✓'), "{ran}: {text}");
        let junit = fs::read_to_string(&junit).unwrap();
        assert!(junit.contains("<error") && junit.contains(&reason) && junit.ends_with("</testsuites>\n"), "{junit}");
    }
}

#[test]
fn the_second_interrupt_ends_long_seeds_and_still_prints_the_result() {
    let _alone = alone();
    let signals = [("seeds 0 to 3", Signal::Interrupt), ("waiting for the running seeds", Signal::Interrupt)];
    let (text, code) = raftbox(&["hunt", "calm", "--for", "24h", "--seeds", "0..4"], &signals);
    assert!(code == 130 && text.contains("interrupted after 0 of 4 seeds"), "{code}: {text}");
}

#[test]
fn a_failure_counts_more_than_an_interrupt_and_a_budget_is_no_failure() {
    let _alone = alone();
    let folder = tempfile::tempdir().unwrap();
    let lie = folder.path().join("lie.toml");
    fs::write(&lie, LIE).unwrap();
    let args = ["hunt", lie.to_str().unwrap(), "--seeds", "0..1000000"];
    let (text, code) = raftbox(&args, &[("✗ seed 0", Signal::Interrupt)]);
    assert!(code == 1 && text.contains("failed; interrupted after "), "{code}: {text}");
    let args = ["hunt", "calm", "--for", "1s", "--seeds", "0..1000000", "--budget", "1s"];
    let (text, code) = raftbox(&args, &[]);
    assert!(code == 0 && text.contains("no violations; the budget ended after "), "{code}: {text}");
}

#[test]
fn programs_get_an_object_for_each_failure_and_one_for_the_hunt() {
    let _alone = alone();
    let folder = tempfile::tempdir().unwrap();
    let lie = folder.path().join("lie.toml");
    fs::write(&lie, LIE).unwrap();
    let (text, code) = raftbox(
        &["hunt", lie.to_str().unwrap(), "--seeds", "0..9", "--jobs", "1", "--fail-fast", "--format", "json"],
        &[],
    );
    let lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let [failure, hunt] = lines.as_slice() else { panic!("{text}") };
    assert_eq!((code, &failure["seed"], &hunt["seeds"], &hunt["failed"]), (1, &0.into(), &1.into(), &1.into()));
    assert_eq!((&hunt["wanted"], &hunt["stopped"]), (&9.into(), &"fail-fast".into()));
    assert_eq!(failure["failures"][0]["name"], "durable-state-monotonic");
    assert_eq!((&hunt["causes"][0]["seed"], &hunt["causes"][0]["command"]), (&0.into(), &failure["command"]));
}

/// On Linux, `/dev/full` is a disk without room.
#[test]
#[cfg(target_os = "linux")]
fn a_full_disk_hides_no_verdict_and_the_error_names_the_file() {
    let _alone = alone();
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    fs::write(path("lie.toml"), LIE).unwrap();
    fs::write(
        path("a.wasm"),
        wat::parse_str("(module (memory (export \"memory\") 1) (func (export \"_start\")))").unwrap(),
    )
    .unwrap();
    fs::write(path("a.toml"), "nodes = 1\nfor = \"1s\"\n[program]\nwasm = \"a.wasm\"\n").unwrap();
    let (lie, run, program, cluster) = (path("lie.toml"), path("a.run"), path("a.wasm"), path("a.toml"));
    let hunt: [&str; 4] = ["hunt", "calm", "--for=1s", "--seeds=0..2"];
    assert_eq!(raftbox(&["run", &lie, "--out", &run], &[]).1, 1);
    let commands: [(&[&str], &[&str], &str); 6] = [
        (&["run", "calm", "--for=1s"], &["--out", "--history"], "properties held"),
        (&hunt, &["--ledger", "--junit"], "2 seeds, no violations"),
        (&["hunt", &lie, "--seeds=0..2"], &["--out", "--junit"], "2 of 2 seeds failed"),
        (&["shrink", &run], &["--out"], "It violates"),
        (&["test", &program, "--seeds=0..2"], &["--ledger", "--junit"], "2 seeds"),
        (&["cluster", &cluster], &["--out", "--junit"], "ok "),
    ];
    for (command, flags, verdict) in commands {
        let files = flags.iter().flat_map(|flag| [*flag, "/dev/full"]);
        let (text, code) = raftbox(&command.iter().copied().chain(files).collect::<Vec<_>>(), &[]);
        assert!(code == 3 && text.contains(verdict), "{command:?}: {code}: {text}");
        for flag in flags {
            let error = format!("error: {flag} /dev/full: cannot write this file: ");
            assert!(text.find(&error) > text.find(verdict), "{command:?}: {text}");
        }
    }
}

#[test]
fn a_node_without_notes_gets_a_hint_and_the_built_in_one_does_not() {
    let _alone = alone();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("mute.wasm");
    fs::write(&file, raftbox_tests::hostile::guest("", "", "", "")).unwrap();
    let guest = ["--guest", file.to_str().unwrap()];
    for command in [["run", "calm", "--for=1s"], ["hunt", "calm", "--for=1s"]] {
        let hint = "\"Notes\" in docs/guests.md";
        let seeds = if command[0] == "hunt" { vec!["--seeds=0..1"] } else { Vec::new() };
        let args = [&command[..], &seeds].concat();
        assert!(!raftbox(&args, &[]).0.contains(hint));
        let (text, _) = raftbox(&[&args[..], &guest].concat(), &[]);
        assert_eq!(text.matches(hint).count(), 1, "{text}");
    }
}
