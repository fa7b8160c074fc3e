//! Tests programs that start late, after a setup, or again after an exit. Also tests the warnings about a cluster file.
//!
//! S1 and S2 are servers. C1 is the client, and C2 runs the program of `[setup]`. A *condition* is a statement such as
//! "a leader is known". Faults happen only in the *fault window*, which is the first 8 seconds here.
//!
//! The exit codes are 0 for a pass, 1 for a failure, 2 for invalid input, and 3 for no result.

use raftbox_test_support::folder::Folder;
use raftbox_test_support::wasi::{module, with_file};

/// Runs `raftbox cluster` on a file with these keys, and returns the output and the exit code. The file can name any of
/// the modules below.
fn run(toml: &str, flags: &str) -> (String, u8) {
    let folder = Folder::new();
    // Each module sleeps for some milliseconds, prints its line, and exits with its code. With `None`, it stays up.
    for (name, sleep, line, code) in [
        ("boss", 2000, "became leader at term 1", None),
        ("waits", 0, "ready", None),
        ("works", 1000, "done", Some(0)),
        ("slow", 9000, "done", Some(0)),
        ("quits", 1000, "no peer", Some(1)),
        ("panics", 1000, "panic: no peer", Some(2)),
        ("usage", 0, "usage: store serve", Some(0)),
        ("leads-and-quits", 1000, "became leader at term 1\\0aself-check failed", Some(1)),
        ("rescues", 0, "@raft g 1 override\\0a@raft g 1 start term=0 index=0 log-term=0", None),
    ] {
        let end = code.map_or("(call $sleep (i64.const 3600000000000))".into(), |code| {
            format!("(call $exit (i32.const {code}))")
        });
        let body = format!(
            "(call $sleep (i64.const {sleep}000000)) (call $print (i32.const 500) (i32.const {})) {end}",
            line.replace("\\0a", "\n").len() + 1
        );
        folder.write(name, module(&format!(r#"(data (i32.const 500) "{line}\0a") (func (export "_start") {body})"#)));
    }
    folder.write("opens", module(&with_file("s1.crt", 0, "(call $sleep (i64.const 3600000000000))")));
    folder.write("opens-and-quits", module(&with_file("s1.crt", 0, "(call $exit (i32.const 1))")));
    folder.write("s1.crt", CERTIFICATE.replace('\n', "\r\n"));
    let date = if toml.contains("clock.date") { "" } else { "clock.date = '2027-01-01'\n" };
    folder.write("c.toml", format!("for = '0m8s'\n{date}{toml}"));
    folder.command(format!("cluster @c.toml {flags}").trim())
}

/// A certificate that is valid from 2026-12-26 to 2036-12-23.
const CERTIFICATE: &str = "\
-----BEGIN CERTIFICATE-----
MIIBbzCCARWgAwIBAgIUFzVH4+sg72eAHZ+mq5YOICEj17YwCgYIKoZIzj0EAwIw
DTELMAkGA1UEAwwCczEwHhcNMjYxMjI2MjAyMjM3WhcNMzYxMjIzMjAyMjM3WjAN
MQswCQYDVQQDDAJzMTBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABKkqLzhL1qFd
MY4Qv0A/yBANZsoAEB8JrwiGx3UPbaStgLYnKBjQ4Cqk1v5gc02boMvoynnyY403
VZvrbvmpbI2jUzBRMB0GA1UdDgQWBBRxWoCmGVRAW00UU9D/+/rxjlprKjAfBgNV
HSMEGDAWgBRxWoCmGVRAW00UU9D/+/rxjlprKjAPBgNVHRMBAf8EBTADAQH/MAoG
CCqGSM49BAMCA0gAMEUCIQD3LQhdnPoeQt/uIwyyyiLONePGmW+Ne4b/MEJjlxw5
ZAIgDj1wae+/HHOu0ytxWsOcmvrOK8W34HwlzAtS0d1XblA=
-----END CERTIFICATE-----
";

/// Returns the simulated time, in whole seconds, of each line of the output that contains `text`.
fn seconds(said: &str, text: &str) -> Vec<u32> {
    said.lines()
        .filter(|line| line.contains(text))
        .filter_map(|line| line.trim().split_once('.')?.0.parse().ok())
        .collect()
}

/// A cluster in which S1 becomes leader after 2 s. A test replaces `START` with the time or fact that starts S2.
const JOINS: &str =
    "nodes = 2\nprogram = { wasm = 'waits', start = 'START', other = [{ wasm = 'boss', nodes = ['S1'] }] }\n";

#[test]
fn a_server_starts_at_its_time_or_its_fact_and_no_fault_starts_it_sooner() {
    let early = "step = [{ at = '1s', do = 'restart', node = 'S2' }]";
    for (start, second) in [("a leader is known", 2), ("3s", 3)] {
        let (said, code) = run(&(JOINS.replace("START", start) + early), "");
        assert_eq!((seconds(&said, "S2 starts"), code), (vec![second], 0), "{said}");
        assert!(said.contains("S2 has not started yet"), "{said}");
    }
    for (start, more) in [("S1 has printed never", ""), ("5s", "client.wasm = 'works'")] {
        let (said, code) = run(&(JOINS.replace("START", start) + more), "");
        assert!(code == 1 && said.contains(&format!("S2 never starts: the run ends before \"{start}\"")), "{said}");
    }
}

#[test]
fn a_server_that_still_waits_when_the_faults_end_starts_with_its_fact() {
    // S1 crashes before it leads. It restarts when the faults end at 8 s, and leads 2 s later.
    let down = "client.wasm = 'slow'\nclient.start = '3s'\nstep = [{ at = '1s', do = 'crash', node = 'S1' }]";
    let (said, code) = run(&(JOINS.replace("START", "a leader is known") + down), "");
    assert_eq!((seconds(&said, "S2 starts"), code), (vec![10], 0), "{said}");
}

#[test]
fn clients_and_random_faults_wait_for_the_setup() {
    let toml = "nodes = 1\nprogram.wasm = 'boss'\nsetup = { wasm = 'works', start = 'a leader is known' }\n\
        faults.pause = { every = '100ms', lasts = '10ms' }\n";
    let (said, code) = run(&format!("{toml}client.wasm = 'works'"), "");
    assert_eq!((seconds(&said, "C2 starts"), seconds(&said, "C1 starts"), code), (vec![2], vec![3], 0), "{said}");
    assert_eq!(seconds(&said, "pause").first(), Some(&3), "{said}");
    let (said, code) = run(toml, "");
    assert_eq!((seconds(&said, "pause").last(), code), (Some(&7), 0), "the run goes on without a client: {said}");
    let (said, code) = run(&format!("{}client.wasm = 'works'", toml.replace("works", "quits")), "");
    assert!(
        code == 1
            && said.contains("C2 ends with exit code 1; its last line: no peer (it runs [setup])")
            && !said.contains("C1"),
        "{said}"
    );
    let (said, code) = run(&format!("{}client.wasm = 'works'", toml.replace("works", "slow")), "");
    assert!(code == 3 && said.contains("[setup] ended at 11.000 s, after the fault window"), "{said}");
}

#[test]
fn a_server_that_still_starts_fails_only_if_it_panics_or_does_not_stay_up() {
    // From its third boot on, S1 runs the module that leads.
    let recovers = "other = [{ wasm = 'boss', nodes = ['S1'], boot = 3 }]";
    for client in ["", "client.wasm = 'slow'", "client = { wasm = 'works', start = '500ms' }"] {
        let run = |name: &str, more: &str| {
            run(&format!("nodes = 1\n{client}\n[program]\nwasm = '{name}'\nrestart = '1s'\n{more}"), "")
        };
        let (said, code) = run("quits", recovers);
        assert_eq!((seconds(&said, "S1 restarts"), code), (vec![2, 4], 0), "{said}");
        let (said, code) = run("quits", "");
        assert!(
            code == 1 && said.contains("S1 does not stay up: it ends with exit code 1; its last line: no peer"),
            "{said}"
        );
        let (said, code) = run("panics", recovers);
        assert!(code == 1 && said.contains("panic: no peer"), "{said}");
        let (said, code) = run("works", "");
        assert!(code == 1 && said.contains("S1 does not stay up: it ends with exit code 0"), "{said}");
    }
    let crash = "nodes = 1\nprogram = { wasm = 'works', restart = '1s' }\nstep = [{ at = '1500ms', do = 'crash', node = 'S1' }]";
    assert_eq!(seconds(&run(crash, "").0, "S1 restarts"), [0; 0], "the machine has no power");
}

#[test]
fn a_server_that_has_started_needs_a_fault_or_a_key_for_its_exit() {
    // S1 leads and exits after 1 s, but only once.
    let cluster = |top: &str, key: &str| {
        let others = "[{ wasm = 'waits', nodes = ['S1'], boot = 2 }, { wasm = 'waits', nodes = ['S2'] }]";
        format!("nodes = 2\n{top}\n[program]\nwasm = 'leads-and-quits'\nrestart = '1s'\nother = {others}\n{key}")
    };
    let pause = |at| {
        format!("step = [{{ at = '10ms', do = 'pause', node = 'S2' }}, {{ at = '{at}', do = 'resume', node = 'S2' }}]")
    };
    for (top, key, expected_code, text) in [
        ("", "", 1, "no fault explains this exit"),
        ("", "exits = [2, 'another line']", 1, "no fault explains this exit"),
        ("", "exits = ['self-check']", 0, "exit that `exits` lists"),
        ("", "exits = [1]", 0, "exit that `exits` lists"),
        (&pause("2s"), "", 0, "exit during or just after a fault"),
    ] {
        let (said, code) = run(&cluster(top, key), "");
        assert!(code == expected_code && said.contains(text), "{top}{key}: {said}");
        assert_eq!(said.contains("last line of an excused exit: self-check failed"), code == 0, "{said}");
    }

    let (said, code) = run(&cluster("", "exits = [1]"), "--seeds 0..3");
    assert!(code == 0 && said.contains("last line of 3 excused exits, first in seed 0: self-check failed"), "{said}");
}

#[test]
fn servers_that_quit_leave_no_result_unless_nothing_needs_them() {
    for (first, keys, expected_code) in [
        ("waits", "client.wasm = 'works'", 3),
        ("waits", "client = { wasm = 'works', start = '1s' }", 3),
        ("waits", "faults.pause = { every = '100ms', lasts = '10ms' }", 3),
        ("boss", "", 3),
        ("waits", "", 3),
        // All servers end, as jobs do.
        ("usage", "", 0),
    ] {
        let program = format!("program = {{ wasm = 'usage', other = [{{ wasm = '{first}', nodes = ['S1'] }}] }}");
        let (said, code) = run(&format!("nodes = 3\n{keys}\n{program}"), "");
        assert_eq!(code, expected_code, "{keys}: {said}");
        assert_eq!(
            said.contains("a server has quit: S2 ends with exit code 0; its last line: usage"),
            code == 3,
            "{said}"
        );
    }
}

#[test]
fn a_run_file_of_format_6_keeps_its_verdict() {
    let folder = Folder::new();
    folder.write("quits", module(r#"(func (export "_start"))"#));
    folder.write("works", module(r#"(func (export "_start") (call $sleep (i64.const 1000000000)))"#));
    folder.write("c.toml", "nodes = 1\nfor = '1s'\nprogram.wasm = 'quits'\nclient.wasm = 'works'");
    let (said, code) = folder.command("run @c.toml --out @new.run");
    assert!(code == 3 && said.contains("a server has quit"), "{said}");

    // Release 0.1.7 wrote the same file, with the number of its format.
    let new_file = std::fs::read(folder.path("new.run")).unwrap();
    let after_format = new_file.strip_prefix(br#"{"raftbox_run":7"#).unwrap();
    folder.write("old.run", [br#"{"raftbox_run":6"#.as_slice(), after_format].concat());
    for (file, text, expected_code) in [("new.run", "a server has quit", 3), ("old.run", "✓ 1 property held", 0)] {
        let (said, code) = folder.command(&format!("replay @{file}"));
        assert!(code == expected_code && said.contains("as recorded") && said.contains(text), "{said}");
    }
}

#[test]
fn a_rescue_leaves_no_result_unless_the_file_allows_it() {
    let (said, code) = run("nodes = 1\nprogram.wasm = 'rescues'", "");
    assert!(code == 3 && said.contains("S1 prints `@raft g 1 override`. This rescue"), "{said}");
    let (said, code) = run("nodes = 1\nprogram = { wasm = 'rescues', rescue = true }", "");
    assert!(code == 0 && said.contains("left out: most rules of Raft after a rescue"), "{said}");
}

#[test]
fn an_invalid_certificate_gets_a_warning_only_if_a_program_opens_it() {
    for (program, date, expected) in [
        ("opens", "2026-12-26", Some("s1.crt becomes valid during 2026-12-26")),
        ("opens", "2036-12-24", Some("s1.crt expired on 2036-12-23")),
        ("opens-and-quits", "2036-12-24", Some("s1.crt expired on 2036-12-23")),
        ("opens", "2036-12-23", None),
        ("waits", "2036-12-24", None),
    ] {
        let (said, _) = run(&format!("nodes = 1\nprogram.wasm = '{program}'\nclock.date = '{date}'"), "--seeds 0..2");
        match expected {
            Some(text) => assert!(said.contains(&format!("warning: a certificate in {text}")), "{said}"),
            None => assert!(said.starts_with("ok") && !said.contains("certificate"), "{said}"),
        }
    }
}

#[test]
fn a_file_that_probably_means_something_else_gets_a_warning() {
    let plain = "nodes = 1\nprogram.wasm = 'waits'\n";
    for (keys, flags, text) in [
        ("program.log.vote = 'for {node}'", "--seeds 0..2", "warning: `log.vote` matches no line"),
        ("step = [{ at = '1s', do = 'resume', node = 'leader' }]", "--format json", "\"ignored_steps\":[\"step 1 "),
        ("", "--seeds 100", "only seed 100 ran"),
    ] {
        let (said, code) = run(&format!("{plain}{keys}"), flags);
        assert!(code == 0 && said.contains(text), "{text}: {said}");
    }
    let (said, _) = run(&format!("{plain}program.args = ['{{node}}']\nprogram.log.leader = 'ready'"), "--seeds 0..2");
    let warnings = Vec::from_iter(said.lines().filter_map(|line| line.strip_prefix("· warning: no seed has reached ")));
    assert!(said.starts_with("ok") && said.matches("warning").count() == 1, "{said}");
    assert_eq!(warnings, ["changes of leader"]);
}

#[test]
fn a_mistake_in_a_later_step_has_its_own_line() {
    let first = "program.wasm = 'waits'\n[[step]]\nat = '1s'\ndo = 'crash'\nnode = 'S1'\n[[step]]\ndo = 'restart'\nnode = 'S1'\n";
    for (more, text) in [("", "c.toml:8:1: the step \"restart\" needs"), ("after = '1s'", "write `then`")] {
        let (said, code) = run(&format!("{first}{more}"), "");
        assert!(code == 2 && said.contains(text), "{said}");
    }
}

#[test]
fn a_server_that_gives_up_just_after_the_fault_window_restarts() {
    // The server creates a file (1 is `O_CREAT`), and syncs a write after 0.9 s. If that fails, it exits 0.2 s later.
    let server = with_file(
        "wal",
        1,
        "(call $sleep (i64.const 900000000))
        (i32.store (i32.const 0) (i32.const 200)) (i32.store (i32.const 4) (i32.const 3))
        (drop (call $write (local.get $fd) (i32.const 0) (i32.const 1) (i32.const 8)))
        (if (call $sync (local.get $fd)) (then (call $sleep (i64.const 200000000)) (call $exit (i32.const 1))))
        (call $sleep (i64.const 3600000000000))",
    );
    let folder = Folder::new();
    folder.write("server.wasm", module(&server));
    folder.write("client.wasm", module(r#"(func (export "_start") (call $sleep (i64.const 3000000000)))"#));

    let cluster = "nodes = 1\nfor = '1s'\nprogram.wasm = 'server.wasm'\nclient.wasm = 'client.wasm'\n";
    for (steps, boots) in [("", 1), ("step = [{ at = '500ms', do = 'fail', node = 'S1' }]", 2)] {
        folder.write("c.toml", format!("{cluster}{steps}"));
        let (events, _) = folder.command("run @c.toml --events --node S1");
        assert_eq!(events.matches("▲ boots").count(), boots, "{events}");
    }
}

#[test]
fn only_the_last_exit_of_a_server_schedules_its_restart() {
    // S1 exits 1 s after each start. The step starts it between its first exit and the restart for that exit.
    let cluster = "nodes = 1\nprogram = { wasm = 'quits', restart = '3s' }\n";
    for (steps, expected) in [("", "0 4"), ("step = [{ at = '2s', do = 'restart', node = 'S1' }]", "0 2 6")] {
        let (events, _) = run(&format!("{cluster}{steps}"), "--events --to 7s");
        let boots = events.lines().filter(|line| line.contains("▲ boots"));
        let seconds = Vec::from_iter(boots.filter_map(|line| line.split_whitespace().nth(1)?.split('.').next()));
        assert_eq!(seconds.join(" "), expected, "{events}");
    }
}
