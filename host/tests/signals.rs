//! Tests that Ctrl-C or SIGTERM ends a search cleanly: its results so far are printed, and its files are complete.
//!
//! A signal reaches a whole process, so most of these tests start the real command, `raftbox hunt`. A *ledger* is its
//! file with one line for each finished seed. An *account* is its explanation of a failure, which takes further runs.
//! The exit code is 1 after a failure, and otherwise 128 plus the number of the signal.

#![cfg(all(feature = "cli", unix))]

use raftbox::cli::Signal;
use std::fs;
use std::io::{self, BufRead as _, BufReader, PipeReader, Read as _, Write, pipe};
use std::process::{Child, Command};
use std::sync::Mutex;

/// A running `raftbox hunt`.
struct Hunt {
    process: Child,
    /// Its output and its errors.
    output: BufReader<PipeReader>,
    /// The part of the output that the test has read.
    text: String,
}

impl Hunt {
    fn start(args: &[&str]) -> Self {
        let (reader, writer) = pipe().unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_raftbox"));
        command.arg("hunt").args(args).env("XDG_CACHE_HOME", env!("CARGO_TARGET_TMPDIR"));
        let process = command.stdout(writer.try_clone().unwrap()).stderr(writer).spawn().unwrap();
        Self { process, output: BufReader::new(reader), text: String::new() }
    }

    /// Reads until the output has this text. Returns `false` if the output ends before.
    fn prints(&mut self, text: &str) -> bool {
        while !self.text.contains(text) {
            if self.output.read_line(&mut self.text).unwrap() == 0 {
                return false;
            }
        }
        true
    }

    /// Sends a signal as soon as the output has this text. With an empty text, that is at once.
    fn signal_after(&mut self, text: &str, signal: &str) {
        assert!(self.prints(text), "no {text:?} in {}", self.text);
        let kill = format!("kill -{signal} {}", self.process.id());
        assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
    }

    /// Waits for the end, and returns the output and the exit code.
    fn end(mut self) -> (String, i32) {
        self.output.read_to_string(&mut self.text).unwrap();
        let status = self.process.wait().unwrap();
        (self.text.clone(), status.code().unwrap_or_else(|| panic!("{status}: {}", self.text)))
    }
}

impl Drop for Hunt {
    fn drop(&mut self) {
        // A test that fails must not leave a million seeds running.
        drop(self.process.kill());
    }
}

#[test]
fn an_interrupted_hunt_is_no_success_and_its_files_are_complete() {
    for (signal, expected) in [("INT", 130), ("TERM", 143)] {
        let folder = tempfile::tempdir().unwrap();
        let [ledger, junit] = ["a.jsonl", "a.xml"].map(|name| folder.path().join(name).display().to_string());
        let args = ["calm", "--for", "1s", "--seeds", "0..1000000", "--ledger", &ledger, "--junit", &junit];
        let mut hunt = Hunt::start(&args);
        assert!(hunt.prints("seeds 0 to 999999"), "{}", hunt.text);

        // Wait for the first finished seed.
        let seeds_run = || fs::read_to_string(&ledger).unwrap_or_default().lines().count();
        while seeds_run() == 0 && hunt.process.try_wait().unwrap().is_none() {
            std::thread::yield_now();
        }
        hunt.signal_after("", signal);

        let (text, code) = hunt.end();
        assert_eq!(code, expected, "{text}");
        let reason = format!("interrupted after {} of 1000000 seeds", seeds_run());
        let has_reason = |text: &str| text.replace(',', "").contains(&reason);
        assert!(has_reason(&text) && text.contains(" of 1,000,000 seeds") && !text.contains('✓'), "{reason}: {text}");
        let junit = fs::read_to_string(&junit).unwrap();
        assert!(junit.contains("<error") && has_reason(&junit) && junit.ends_with("</testsuites>\n"), "{junit}");
    }
}

#[test]
fn a_budget_alone_searches_on_and_shows_its_progress() {
    let mut hunt = Hunt::start(&["calm", "--for", "1s", "--budget", "24h", "--jobs", "1"]);
    hunt.signal_after(" s, still searching: ", "INT");
    let (text, code) = hunt.end();
    assert!(code == 130 && text.contains("seeds from 0") && text.ends_with("; interrupted\n"), "{code}: {text}");
}

#[test]
fn the_second_interrupt_ends_long_seeds_and_still_prints_the_result() {
    // The first interrupt can arrive before any seed has started. Then the command has nothing to wait for and exits,
    // so the test starts it again.
    let waiting = (0..100).find_map(|_| {
        let mut hunt = Hunt::start(&["calm", "--for", "24h", "--seeds", "0..4"]);
        hunt.signal_after("seeds 0 to 3", "INT");
        hunt.prints("waiting for the running seeds").then_some(hunt)
    });
    let mut hunt = waiting.expect("the first interrupt waits for the running seeds");
    hunt.signal_after("", "INT");
    let (text, code) = hunt.end();
    assert!(code == 130 && text.contains("interrupted after 0 of 4 seeds"), "{code}: {text}");
}

#[test]
fn a_failure_counts_more_than_an_interrupt() {
    let folder = tempfile::tempdir().unwrap();
    let scenario = folder.path().join("unmet.toml");
    // No run has 9 elections, so each seed fails.
    fs::write(&scenario, "for = '1s'\nexpect.facts = ['elections = 9']").unwrap();
    let mut hunt = Hunt::start(&[scenario.to_str().unwrap(), "--seeds", "0..1000000", "--verbose"]);
    hunt.signal_after("✗ seed 0", "INT");
    let (text, code) = hunt.end();
    assert!(code == 1 && text.contains("failed; interrupted after "), "{code}: {text}");
}

#[test]
fn a_running_search_prints_its_first_failure_unless_it_is_quiet() {
    let folder = tempfile::tempdir().unwrap();
    let scenario = folder.path().join("unmet.toml").display().to_string();
    fs::write(&scenario, "for = '1s'\nexpect.facts = ['elections = 9']").unwrap();

    let mut hunt = Hunt::start(&[&scenario, "--budget", "24h", "--jobs", "1"]);
    hunt.signal_after(" s, still searching: seed 0 fails: ", "INT");
    assert_eq!(hunt.end().1, 1);

    let (text, code) = Hunt::start(&[&scenario, "--budget", "2s", "--jobs", "1", "--quiet"]).end();
    assert!(code == 1 && !text.contains("seed 0 fails"), "{code}: {text}");
}

#[test]
fn an_interrupted_search_prints_the_causes_that_it_has_held_back() {
    let folder = tempfile::tempdir().unwrap();
    let [scenario, ledger] = ["unmet.toml", "a.jsonl"].map(|name| folder.path().join(name).display().to_string());
    fs::write(&scenario, "for = '1s'\nexpect.facts = ['elections = 9']").unwrap();

    let mut hunt = Hunt::start(&[&scenario, "--seeds", "0..1000000", "--ledger", &ledger]);
    while fs::read_to_string(&ledger).unwrap_or_default().is_empty() && hunt.process.try_wait().unwrap().is_none() {
        std::thread::yield_now();
    }
    hunt.signal_after("testing", "INT");

    let (text, code) = hunt.end();
    assert!(code == 1 && text.contains("elections = 9") && text.contains("failed; interrupted after "), "{text}");
}

#[test]
#[cfg(target_os = "linux")]
fn the_end_of_memory_is_no_result() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("large.jsonl");
    let entry = |kind| format!(r#"{{"process":0,"type":"{kind}","f":"write","value":[{}0]}}"#, "0,".repeat(5_000_000));
    fs::write(&file, ["invoke", "ok"].map(entry).join("\n")).unwrap();
    let script = r#"ulimit -v 200000; exec "$0" check "$1""#;
    let output = Command::new("sh").args(["-c", script, env!("CARGO_BIN_EXE_raftbox")]).arg(file).output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(3) && errors.contains("memory allocation"), "{}: {errors}", output.status);
}

#[test]
fn no_compiler_outlasts_the_signal_to_terminate() {
    use std::os::unix::fs::PermissionsExt as _;

    // This `go` starts a compiler, as the real one does. Both keep the pipe `alive` open until they end.
    let folder = tempfile::tempdir().unwrap();
    let go = folder.path().join("go");
    fs::write(&go, "#!/bin/sh\nexec 3>alive\n(sleep 60; echo outlasted >&3) &\necho started >&3\nwait\n").unwrap();
    fs::set_permissions(&go, fs::Permissions::from_mode(0o755)).unwrap();
    assert!(Command::new("mkfifo").arg("alive").current_dir(&folder).status().unwrap().success());

    let search_path = format!("{}:{}", folder.path().display(), std::env::var_os("PATH").unwrap().display());
    let mut command = Command::new(env!("CARGO_BIN_EXE_raftbox"));
    command.args(["go", "test"]).current_dir(&folder).env("XDG_CACHE_HOME", env!("CARGO_TARGET_TMPDIR"));
    let mut raftbox = command.env("PATH", search_path).spawn().unwrap();
    let mut lines = BufReader::new(fs::File::open(folder.path().join("alive")).unwrap()).lines();
    assert_eq!(lines.next().unwrap().unwrap(), "started");

    assert!(Command::new("sh").args(["-c", &format!("kill -TERM {}", raftbox.id())]).status().unwrap().success());
    assert_eq!(raftbox.wait().unwrap().code(), Some(143));
    assert_eq!(lines.next().transpose().unwrap(), None);
}

/// An output whose reader sends a signal as soon as some text arrives.
struct ImpatientReader {
    awaited: &'static str,
    signal: Signal,
    text: String,
    /// The length of the text at the signal.
    interrupted_at: Option<usize>,
}

impl Write for ImpatientReader {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.text += &String::from_utf8_lossy(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        if self.text.contains(self.awaited) && self.interrupted_at.is_none() {
            self.interrupted_at = Some(self.text.len());
            assert!(raftbox::cli::signal(self.signal), "the signal ends the process: {}", self.text);
        }
        Ok(())
    }
}

/// Runs a failing cluster in the process of the tests. Returns the output before and after the signal, and the exit
/// code.
fn interrupt_after(awaited: &'static str, signal: Signal, command: &str, flags: &[&str]) -> (String, String, u8) {
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    let _guard = ONE_AT_A_TIME.lock();

    let cluster = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/released/0.1.2/programs/coin.toml");
    let mut reader = ImpatientReader { awaited, signal, text: String::new(), interrupted_at: None };
    let args = [&["raftbox", command, cluster], flags].concat();
    let code = raftbox::cli::main_with(args, &Default::default(), &mut reader, &mut io::sink());

    let Some(length) = reader.interrupted_at else { panic!("no {awaited:?} in {}", reader.text) };
    let after = reader.text.split_off(length);
    (reader.text, after, code)
}

#[test]
fn the_verdict_comes_before_the_trials_and_outlasts_an_interrupt() {
    for seeds in ["--seeds=1", "--seeds=0..4"] {
        // The *trials* are the further runs that find the faults that a failure needs. Their result is the row
        // `needed`.
        let (before, after, code) = interrupt_after("Account of seed", Signal::Interrupt, "cluster", &[seeds]);
        let (before_account, _) = before.split_once("Account of seed").unwrap();
        assert!(before_account.contains("programs-end-well") && !before.contains("needed"), "{before}");
        assert!(code == 1 && after.contains("FAIL\t") && !after.contains("interrupted"), "{after}");
    }
}

#[test]
fn a_violation_outlasts_the_interrupt_of_its_account() {
    for signal in [Signal::Interrupt, Signal::Terminate] {
        let folder = tempfile::tempdir().unwrap();
        let [ledger, saved] = ["a.jsonl", "a.run"].map(|name| folder.path().join(name).display().to_string());
        for (command, flags, verdict) in [
            ("cluster", &["--seeds=0..4"][..], "FAIL\t"),
            ("cluster", &["--seeds=1", "--verbose"], "FAIL\t"),
            ("cluster", &["--seeds=1", "--verbose", "--budget=24h"], "FAIL\t"),
            ("cluster", &["--seeds=1", "--verbose", "--twice"], "FAIL\t"),
            ("cluster", &["--seeds=1", "--verbose", "--ledger", &ledger], "FAIL\t"),
            ("cluster", &["--seeds=1", "--verbose", "--out", &saved], "FAIL\t"),
            ("run", &["--seed=1", "--verbose"], "reproduce"),
        ] {
            let (before, after, code) = interrupt_after("programs-end-well", signal, command, flags);
            let is_kept = code == 1 && after.contains(verdict) && !after.contains("interrupted");
            assert!(is_kept && !after.contains("Account of seed"), "{signal:?} {flags:?}: {code}\n{before}{after}");
        }
    }
}
