//! Tests Raft nodes that are written in JavaScript: their interface, their errors, and the build of their interpreter.
//!
//! `--guest raft.js` makes such a script the code of each node. `RAFT` is a complete and correct one,
//! `node-guest/script/raft.js`. Most tests edit it, and the line numbers refer to it. The exit codes are 0 for a pass,
//! 1 for a violation, and 2 for invalid input.

use crate::tools::{RAFTBOX, brief_raftbox, folder_with, output, zig};
use raftbox_guest_build::script::RAFT;
use std::fs;
use std::path::Path;
use std::process::Command;

const SHORT_RUN: &str = "run calm --for 1s --nodes 3 --guest raft.js";
/// The start of line 53, which only the first candidate runs.
const ELECTION: &str = "function startElection() {";

/// Returns the complete Raft with these edits. Each is an old text, and the replacement of its first occurrence.
pub(crate) fn edited(edits: &[(&str, &str)]) -> String {
    let mut script = RAFT.to_owned();
    for (old, new) in edits {
        assert!(script.contains(old), "raft.js lacks {old:?}");
        script = script.replacen(old, new, 1);
    }
    script
}

/// Runs the command in a folder, where it can build the interpreter. No word of the line has a space.
pub(crate) fn run_in(folder: impl AsRef<Path>, line: &str) -> (String, i32) {
    let mut command = brief_raftbox(&Vec::from_iter(line.split_whitespace()));
    output(command.current_dir(&folder).env("RAFTBOX_ZIG", zig()))
}

/// Does the same in a new folder, whose `raft.js` has this text.
pub(crate) fn run_script(script: &str, line: &str) -> (String, i32) {
    run_in(folder_with(&[("raft.js", script)]), line)
}

/// Returns the complete Raft with further code from line 54 on.
fn with_code(code: &str) -> String {
    edited(&[(ELECTION, &format!("{ELECTION}\n{code}"))])
}

#[track_caller]
fn assert_result((output, code): (String, i32), expected_code: i32, texts: &[&str]) {
    assert_eq!(code, expected_code, "{output}");
    for text in texts {
        assert!(output.contains(text), "{text:?} is missing in:\n{output}");
    }
}

/// Asserts that a script traps with this reason in this line, and that the report marks a server's step with `!`.
#[track_caller]
fn assert_error(script: &str, line: u32, reason: &str) {
    let texts = ["guest-trap", &format!("raft.js:{line}: {reason}"), &format!("(raft.js:{line})"), "  ! S"];
    assert_result(run_script(script, SHORT_RUN), 1, &texts);
}

fn digest((output, code): (String, i32)) -> String {
    assert_eq!(code, 0, "{output}");
    output.lines().find(|line| line.starts_with("digest")).expect(&output).to_owned()
}

#[test]
fn the_complete_raft_passes_and_repeats() {
    for search in
        ["deep --seeds 0..10 --twice", "chaos --seeds 0..2 --for 20s", "chaos --seeds 0..4 --for 20s --nodes 1"]
    {
        assert_result(run_script(RAFT, &format!("hunt {search} --guest raft.js")), 0, &["no violations"]);
    }
}

#[test]
fn other_correct_styles_pass() {
    let styles: [&[(&str, &str)]; 6] = [
        // A timer may expire unused, instead of being cleared.
        &[(
            "clearTimeout(timer);\n  timer = setTimeout(startElection,",
            "if (role === 'leader') clearTimeout(timer);\n  const id = timer = setTimeout(() => id === timer && startElection(),",
        )],
        &[("log.length = index", "log = log.slice(0, index)"), ("log.push(entry)", "log = [...log, { ...entry }]")],
        &[("log.length = index", "while (log.length > index) log.pop()")],
        &[("  sendHeartbeats();", "  log.push({ term: currentTerm, command: null }); persist(); sendHeartbeats();")],
        // A leader may send an entry before it saves it.
        &[("command });\n  persist();", "command });"), ("  }\n  advanceCommit", "  }\n  persist();\n  advanceCommit")],
        // A script may add its own field to an entry, and that field must survive a crash.
        &[
            ("command });", "command, index: log.length });"),
            ("apply(++lastApplied)", "apply(log[++lastApplied].index)"),
        ],
    ];
    for edits in styles {
        assert_result(run_script(&edited(edits), "hunt deep --seeds 0..5 --guest raft.js"), 0, &["no violations"]);
    }
}

/// Returns a correct Raft that saves once in each tick, and sends its waiting messages only after that.
fn batching(tick_ms: u32) -> String {
    let script = RAFT
        .replace("persist();", "isDirty = true;")
        .replace("send(peer", "post(peer")
        .replace("send(from", "post(from");
    let batching = format!(
        "let isDirty = false;\nconst outbox = [];\nconst post = (to, m) => void outbox.push([to, m]);\n\
         function flush() {{\n  if (isDirty) persist();\n  isDirty = false;\n  for (const [to, m] of outbox.splice(0)) send(to, m);\n}}\n\
         function onStart() {{\n  setInterval(flush, {tick_ms});"
    );
    script.replace("function onStart() {", &batching)
}

#[test]
fn no_rule_accuses_a_raft_that_batches_its_saves() {
    // After its pause, S2 grants votes in several terms within one tick, and saves only the last one.
    let burst = "nodes = 3\nfor = '2s'\nstep = [{ at = '1ms', do = 'partition', groups = [['S1'], ['S3']] },\n\
                 { at = '1ms', do = 'pause', node = 'S2' }, { at = '900ms', do = 'resume', node = 'S2' }]";
    for tick_ms in [5, 25] {
        let folder = folder_with(&[("raft.js", &batching(tick_ms)), ("burst.toml", burst)]);
        for search in ["burst.toml --seeds 0..20", "deep --seeds 0..10", "chaos --seeds 0..4 --for 20s"] {
            assert_result(run_in(&folder, &format!("hunt {search} --guest raft.js")), 0, &["no violations"]);
        }
    }

    let sends_first = batching(5).replace("if (isDirty) persist();", "if (isDirty) setTimeout(persist, 1);");
    assert_result(run_script(&sends_first, SHORT_RUN), 1, &["saved-before-reply"]);
}

#[test]
fn a_wrong_step_has_its_line_also_in_a_run_file_without_the_script() {
    let folder = folder_with(&[("mine.js", &edited(&[(" && log[n].term === currentTerm", "")]))]);
    let texts = ["commit-rule", "step in advanceCommitIndex (raft.js:170)", "> 170 |"];
    assert_result(run_in(&folder, "run deep --seed 0 --guest mine.js --out bug.run"), 1, &texts);

    fs::remove_file(folder.path().join("mine.js")).unwrap();
    assert_result(run_in(&folder, "replay bug.run"), 1, &texts[..2]);
}

#[test]
fn a_wrong_declaration_has_its_line() {
    assert_error(&edited(&[("var currentTerm", "let currentTerm")]), 7, "write `var currentTerm`");
    assert_error(&edited(&[("var log = [{ term: 0, command: null }]", "var log = []")]), 9, "real entries begin");
    assert_error(&edited(&[("votes.add(from);", "votes.add(from;")]), 80, "SyntaxError");
    assert_error(&with_code("{"), 174, "the script ends too early");
    for (declaration, reason) in [
        ("const peers = [2];", "raftbox provides `peers`"),
        ("function apply() {}", "raftbox provides `apply`"),
        ("function log() {}", "raftbox provides `log`"),
        ("persist();", "the top level runs before"),
    ] {
        assert_error(&edited(&[(ELECTION, &format!("{declaration}\n{ELECTION}"))]), 53, reason);
    }
    assert_result(run_script("", SHORT_RUN), 1, &["the script needs a function onStart()"]);
}

#[test]
fn an_error_at_run_time_has_its_line() {
    for (code, line, reason) in [
        ("votedfor = me;", 54, "ReferenceError: votedfor is not defined"),
        ("(async () => { await 1;\nlog[7].term; })();", 55, "TypeError: cannot read property 'term'"),
        ("try { role = 'Leader'; } catch {}", 54, "role must be"),
        ("log.push({ term: 1, cmd: 'a' });", 54, "log[1].command must be"),
        ("send(me, {});", 54, "the first argument of send must be one of peers"),
        ("send(peers[0], { type: 'RequestVoteReply', term: 0 });", 54, "voteGranted must be true or false"),
        ("send(peers[0], { type: 'Ping', term: 0 });", 54, "type must be"),
        ("setTimeout(startElection, settings.timeout);", 54, "the second argument of setTimeout"),
        ("if (me > 0) throw 'a text';", 54, "a text"),
        ("apply(1);", 54, "cannot apply entry 1"),
        ("throw new Error('\\x1b[31m');", 54, "Error: \\u{1b}[31m"),
    ] {
        assert_error(&with_code(code), line, reason);
    }
}

#[test]
fn a_method_and_an_arrow_function_have_their_names() {
    for code in ["const lead = () => { role = 1; }; lead();", "({ lead() { role = 1; } }).lead();"] {
        assert_result(run_script(&with_code(code), SHORT_RUN), 1, &["error in lead (raft.js:54)"]);
    }
}

#[test]
fn each_limit_ends_a_script_in_its_line() {
    for (code, reason) in [
        ("while (lastTerm() === 0) lastIndex();", "this loop does not end"),
        ("for (;;) try { while (me > 0) {} } catch {}", "this loop does not end"),
        ("while (true) {}", "this loop does not end"),
        ("startElection();", "too many calls are nested"),
        ("for (const all = []; ; ) all.push(new Uint8Array(99999));", "the server's 8 MiB of memory are full"),
        ("for (;;) setTimeout(onStart, 9);", "1,000 timers are waiting"),
    ] {
        assert_error(&with_code(code), 54, reason);
    }

    let costly_loop = with_code("for (const bytes = new Uint8Array(4e6); ; ) bytes.fill(1);");
    assert_result(run_script(&costly_loop, SHORT_RUN), 1, &["million loops and calls in one turn", "(raft.js:54)"]);
    assert_result(run_script(&" ".repeat(70_000), SHORT_RUN), 2, &["69 KiB, but the limit is 64 KiB"]);
}

#[test]
fn ordinary_code_stays_within_the_limits() {
    for code in [
        "let sum = 0; for (let i = 0; i < 900000; i++) sum += i;",
        "const depth = (n) => (n > 0 ? depth(n - 1) + 1 : 0); depth(300);",
        "for (let i = 0; i < 200000; i++) { const cycle = {}; cycle.self = cycle; }",
        "Promise.reject(new Error('handled')).catch(() => {});",
        "for (let i = 0; i < 70000; i++) console.log(i);",
    ] {
        assert_result(run_script(&with_code(code), SHORT_RUN), 0, &["properties held"]);
    }

    let methods = "const network = { send() {}, log: () => {} }; class Store { apply() {} }";
    assert_result(run_script(&format!("#!/usr/bin/env node\n{methods}\n{RAFT}"), SHORT_RUN), 0, &["properties held"]);
}

#[test]
fn structured_clone_and_console_work_as_in_node() {
    let script = with_code(include_str!("../guests/builtins.js"));
    let (output, code) = run_script(&script, &format!("{SHORT_RUN} --events"));
    assert!(!output.contains("silent"), "{output}");
    assert_result((output, code), 0, &["Assertion failed: loud", "0 | {term: 4}", "vote: 2", "election: 0 ms"]);
}

#[test]
fn an_assigned_array_is_the_log_under_both_names() {
    let with_alias = |replace_entry: &str| {
        edited(&[
            ("var log = [", "let entries = ["),
            ("let votes,", "var log = entries;\nlet votes,"),
            ("log.length = index", replace_entry),
            ("log.push(entry)", "entries.push(entry)"),
            ("log.push({", "entries.push({"),
        ])
    };
    let search = "hunt deep --seeds 0..5 --guest raft.js";
    for cut in
        ["log = entries = entries.slice(0, index)", "entries.length = index", "entries = log = log.slice(0, index)"]
    {
        assert_result(run_script(&with_alias(cut), search), 0, &["no violations"]);
    }

    // raftbox also sees an entry that changes before the end of the log.
    assert_result(
        run_script(&with_alias("entries[index] = entry"), "workshop raft.js --stage 6"),
        1,
        &["log-matching"],
    );
}

#[test]
fn ten_minutes_of_the_sandbox_fit_into_the_memory() {
    let scenario = "profile = 'calm'\nnodes = 3\nfor = '10m'\nclients = { count = 2, think = '150ms', simple = true }\n\
                    step = [{ at = '590s', do = 'crash', node = 'S1' }]";
    let folder = folder_with(&[("raft.js", RAFT), ("long.toml", scenario)]);
    assert_result(run_in(&folder, "run long.toml --guest raft.js"), 0, &["properties held"]);
}

#[test]
fn the_name_and_the_encoding_of_the_file_do_not_change_a_run() {
    let folder = folder_with(&[("raft.js", RAFT), ("comment.js", &format!("{RAFT}//"))]);
    let windows_text = format!("\u{feff}{}", RAFT.replace('\n', "\r\n"));
    fs::write(folder.path().join("CRLF.JS"), &windows_text).unwrap();
    let utf16 = Vec::from_iter(windows_text.encode_utf16().flat_map(u16::to_le_bytes));
    fs::write(folder.path().join("utf16.mjs"), utf16).unwrap();

    let digest_of = |file| digest(run_in(&folder, &SHORT_RUN.replace("raft.js", file)));
    assert_eq!(digest_of("CRLF.JS"), digest_of("raft.js"));
    assert_eq!(digest_of("utf16.mjs"), digest_of("raft.js"));
    assert_ne!(digest_of("comment.js"), digest_of("raft.js"));
    assert_result(run_in(&folder, "run raft.js"), 2, &["this is a script, not a scenario"]);
}

#[test]
fn an_installed_command_asks_for_zig_and_builds_the_same_interpreter_once() {
    let folder = folder_with(&[("raft.js", RAFT)]);
    let installed = folder.path().join("raftbox");
    // Another thread's child could inherit a file that this process writes, and that would keep it from starting.
    assert_eq!(output(Command::new("cp").arg(RAFTBOX).arg(&installed)).1, 0);
    let cache = folder.path().join("a cache");
    let run_with = |zig: &Path| {
        let mut command = Command::new(&installed);
        command.args(SHORT_RUN.split(' ')).current_dir(&folder);
        output(command.env("XDG_CACHE_HOME", &cache).env("RAFTBOX_ZIG", zig))
    };
    let no_zig = Path::new("off");

    assert_result(run_with(no_zig), 2, &["pip install ziglang=="]);
    assert_eq!(digest(run_with(&zig())), digest(run_in(&folder, SHORT_RUN)));

    // After an edit, raftbox need not build, validate or compile the interpreter again.
    let cache_entries = || fs::read_dir(cache.join("raftbox")).unwrap().count();
    let entries_before = cache_entries();
    fs::write(folder.path().join("raft.js"), with_code("console.log(me);")).unwrap();
    assert_result(run_with(no_zig), 0, &["properties held"]);
    assert_eq!(cache_entries(), entries_before);
}
