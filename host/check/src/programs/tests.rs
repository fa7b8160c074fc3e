//! Tests the checks of real servers and clients as a whole. Each test passes a few events to [`Programs`], such
//! as boots, printed lines and exits, and looks at the verdicts.
//!
//! The node `SERVERS_MAX + 1` is the first client, C1. The arguments of `Programs::new` are the Raft group of each
//! server, the rules that parse the servers' logs, and the time after the faults in which a server must lead.

use super::exits::describe_failure;
use super::exits::{KILLED, TERMINATED};
use super::*;
use crate::{BreachKind, Ruling, Status, Verdict};
use raftbox_event::{Cause, Endpoint, SERVERS_MAX, Signal};

/// Runs the checks on a client that prints a line each second, and then exits with this code.
fn judged(lines: &[&str], code: u32) -> Programs {
    let mut programs = Programs::default();
    let node = SERVERS_MAX + 1;
    let boot = Event::Cause(Cause::Boot { node, survivors: Vec::new() });
    let printed = lines.iter().map(|line| Event::Effect(Effect::Printed { node, line: line.as_bytes() }));
    let events: Vec<_> =
        [boot].into_iter().chain(printed).chain([Event::Effect(Effect::Exited { node, code })]).collect();
    for (index, event) in (0..).zip(&events) {
        programs.observe(&Observed { index, at: index * 1_000_000, event, note: None });
    }
    programs.finish();
    programs
}

fn verdicts(programs: &Programs) -> Vec<(&'static str, Verdict)> {
    programs.rulings(programs.judge_history().as_ref()).iter().map(Ruling::verdict).collect()
}

/// Returns the verdict on the history in these lines. It is the second verdict; the first is about the exits of the
/// programs.
fn history(lines: &[&str]) -> Option<(&'static str, Verdict)> {
    verdicts(&judged(lines, 0)).into_iter().nth(1)
}

const WRITE: &str = r#"{"process": 0, "type": "invoke", "f": "write", "key": "x", "value": 1}"#;
const READ: &str = r#"{"process": 1, "type": "invoke", "f": "read", "key": "x"}"#;

fn read(value: u32) -> String {
    format!(r#"{{"process": 1, "type": "ok", "f": "read", "key": "x", "value": {value}}}"#)
}

#[test]
fn a_printed_history_is_judged_and_other_lines_are_not() {
    let written = r#"{"process": 0, "type": "ok", "f": "write", "key": "x", "value": 1}"#;
    let log = r#"{"process": "api", "type": "server", "level": "info"}"#;
    assert_eq!(history(&["hello", log]), None);
    assert_eq!(history(&[WRITE, log, written, READ, &read(1)]), Some((super::super::LINEARIZABILITY, Verdict::Pass)));
    let Some((_, Verdict::Violated { event, what, .. })) = history(&[WRITE, written, READ, &read(2)]) else { panic!() };
    assert!(event == 4 && what.contains("3.000 s"), "{event} {what}");
    assert!(matches!(history(&[&read(1)]), Some((HISTORY, Verdict::Unknown { .. }))));
}

/// Returns the two entries of a transaction that has succeeded.
fn transaction(process: u32, steps: &str) -> [String; 2] {
    ["invoke", "ok"]
        .map(|kind| format!(r#"{{"process": {process}, "type": "{kind}", "f": "txn", "value": [{steps}]}}"#))
}

/// Returns the rulings on a history in which the keys 1 and 2 get the values 1 and 2, and then `last` runs. If it
/// `overlaps`, it runs during the second write.
fn rulings_after_two_writes(last: &str, overlaps: bool, isolation: Isolation) -> Vec<Ruling> {
    let writes = [1, 2].map(|value| transaction(0, &format!(r#"["w", 1, {value}], ["w", 2, {value}]"#)));
    let mut lines = [writes.concat(), transaction(1, last).into()].concat();
    if overlaps {
        lines.swap(3, 4);
    }
    let programs = judged(&Vec::from_iter(lines.iter().map(String::as_str)), 0).with_isolation(isolation);
    programs.rulings(programs.judge_history().as_ref()).split_off(1)
}

#[test]
fn printed_transactions_are_judged_at_their_level() {
    let held = |rulings: Vec<Ruling>| {
        Vec::from_iter(rulings.iter().map(|one| (one.property, one.is_judged() && !one.is_violated())))
    };
    let strict = |last, overlaps| rulings_after_two_writes(last, overlaps, Isolation::StrictSerializable);
    let (old, half) = (r#"["r", 1, 1], ["r", 2, 1]"#, r#"["r", 1, 2], ["r", 2, 1]"#);
    assert_eq!(held(strict(old, true)), [(crate::LINEARIZABILITY, true), (ISOLATION, true)]);
    assert_eq!(held(strict(old, false)), [(crate::LINEARIZABILITY, false)], "one key explains a stale read");
    assert_eq!(held(rulings_after_two_writes(old, false, Isolation::Serializable)), [(ISOLATION, true)]);

    for overlaps in [false, true] {
        let [ruling] = &strict(half, overlaps)[..] else { panic!("one anomaly is one violation") };
        let breach = ruling.breach().unwrap();
        assert_eq!((ruling.property, breach.moment().event), (ISOLATION, 6));
        assert_eq!(breach.kind, BreachKind::Anomaly { name: "read skew".into() });
    }
}

#[test]
fn an_unsupported_history_has_no_result() {
    let [ruling] = &rulings_after_two_writes(r#"["scan", 1, 2]"#, false, Isolation::default())[..] else { panic!() };
    assert!(
        ruling.property == HISTORY && ruling.inconclusive().unwrap().contains("5.000 s: unknown step"),
        "{ruling:?}"
    );
    assert!(matches!(history(&[&WRITE.replace("write", "frob")]), Some((HISTORY, Verdict::Unknown { .. }))));
}

#[test]
fn a_violation_counts_only_if_it_remains_without_assumed_statuses() {
    let write = |value: u32, result: &str| {
        let entry = |kind| format!(r#"{{"process": 0, "f": "write", "key": "x", "value": {value}, "type": {kind}}}"#);
        vec![entry(r#""invoke""#), entry(result)]
    };
    let read_of = |value| vec![READ.to_owned(), read(value)];
    let judge = |operations: &[Vec<String>]| {
        let lines = [write(1, r#""ok""#), read_of(1), operations.concat()].concat();
        history(&Vec::from_iter(lines.iter().map(String::as_str))).unwrap().1
    };
    let guessed = [write(2, r#""fail", "assumed_status": 400"#), write(3, r#""fail", "assumed_status": 421"#)].concat();

    assert_eq!(judge(&[guessed.clone(), read_of(1)]), Verdict::Pass);
    assert!(matches!(judge(&[write(2, r#""fail""#), read_of(2)]), Verdict::Violated { .. }));
    for (reads, key) in
        [(read_of(2), "`unknown = [400]`"), ([read_of(2), read_of(3)].concat(), "`unknown = [400, 421]`")]
    {
        let Verdict::Unknown { why } = judge(&[guessed.clone(), reads]) else { panic!("{key}") };
        assert!(why.contains(key), "{why}");
    }

    // The read of 2 rests on the guess, and the later read of 1 is stale in any case.
    let Verdict::Violated { event, .. } = judge(&[guessed, read_of(2), read_of(1)]) else { panic!() };
    assert_eq!(event, 12);
}

#[test]
fn two_leaders_of_a_term_are_found_in_the_logs() {
    let judge = |lines: &[(NodeId, &str)], server_groups: [usize; 2]| {
        let mut programs = Programs::new(server_groups.into(), Logs::new(2, Vec::new()), None);
        for (index, (node, line)) in (0..).zip(lines) {
            let event = Event::Effect(Effect::Printed { node: *node, line: line.as_bytes() });
            programs.observe(&Observed { index, at: index, event: &event, note: None });
        }
        verdicts(&programs).into_iter().find(|(property, _)| *property == ELECTION_SAFETY).map(|(_, verdict)| verdict)
    };
    let won = |term: u32| format!("[INFO]  raft: election won: term={term} tally=2");
    assert_eq!(judge(&[(1, "ready")], [0, 0]), None);
    for logger in ["INFO: # became leader at term 2", "[INFO]  kv#: election won: term=2"] {
        let [one, two] = ["1", "2"].map(|node| logger.replace('#', node));
        assert_eq!(
            judge(&[(1, &one), (2, &two.replace("term 2", "term 3").replace("=2", "=3"))], [0, 0]),
            Some(Verdict::Pass)
        );
        assert_eq!(judge(&[(1, &one), (2, &two)], [0, 2]), Some(Verdict::Pass), "they are in different groups");
        let Some(Verdict::Unknown { why }) = judge(&[(1, &one), (2, &two)], [0, 0]) else { panic!("{logger}") };
        assert!(why.starts_with("S1 and S2 both led term 2") && why.contains("`log.leader`"), "{why}");
    }
    let unnamed =
        [(1, "newRaft 1"), (1, "newRaft 1"), (1, "1 became leader at term 2"), (2, "2 became leader at term 2")];
    assert_eq!(judge(&unnamed, [0, 0]), None, "a server runs two groups, and no line names one");
    let [a, b] = ["a", "b"].map(|group| format!("{group}: election won: term=2"));
    let named = [(1, "b: entering follower state: "), (2, "a: entering follower state: "), (1, &a), (2, &b)];
    assert_eq!(judge(&named, [0, 0]), Some(Verdict::Pass));
    assert_eq!(judge(&[(1, &won(2)), (2, &won(3)), (1, &won(2))], [0, 0]), Some(Verdict::Pass));
    let both = [(1, &*won(2)), (2, &*won(2))];
    assert_eq!(judge(&both, [0, 2]), Some(Verdict::Pass), "they are in different groups");
    let Some(Verdict::Violated { event: 1, what, .. }) = judge(&both, [0, 0]) else { panic!() };
    assert!(what.starts_with("S1 and S2 both led term 2"), "{what}");
}

#[test]
fn a_term_falls_only_in_a_restart() {
    // An empty line stands for a restart of that server.
    let judge = |lines: &[(NodeId, &str)]| {
        let progress = Progress::new(vec![("term", "term {term}".into())], true, vec![1, 2]);
        let mut programs = Programs::new(vec![0, 0], Logs::new(2, Vec::new()), None).with_replicas(progress, None);
        for (index, &(node, line)) in (0..).zip(lines) {
            let event = match line {
                "" => Event::Cause(Cause::Boot { node, survivors: Vec::new() }),
                _ => Event::Effect(Effect::Printed { node, line: line.as_bytes() }),
            };
            programs.observe(&Observed { index, at: index, event: &event, note: None });
        }
        verdicts(&programs).into_iter().find(|(property, _)| *property == "term-monotonic").map(|(_, verdict)| verdict)
    };
    assert!(judge(&[(1, "term 5"), (2, "term 3"), (1, "term 4")]).is_some_and(|verdict| verdict.is_violated()));
    assert_eq!(judge(&[(1, "term 5"), (1, ""), (1, "term 4"), (1, "term 6")]), Some(Verdict::Pass));
}

#[test]
fn a_server_must_lead_after_the_faults() {
    let judge = |lines: &[(Micros, &str)]| {
        let mut programs = Programs::new(vec![0], Logs::new(1, Vec::new()), Some(10..20));
        for (at, line) in lines {
            let event = Event::Effect(Effect::Printed { node: 1, line: line.as_bytes() });
            programs.observe(&Observed { index: *at, at: *at, event: &event, note: None });
        }
        programs.liveness_ruling().map(|ruling| ruling.status == Status::Held)
    };
    let (leads, follows) = ("became leader at term 1", "became follower at term 2");
    assert_eq!(judge(&[(1, leads), (25, "hello")]), Some(true));
    assert_eq!(judge(&[(1, leads), (5, follows), (25, "hello")]), Some(false));
    assert_eq!(judge(&[(5, follows), (15, "hello")]), None, "the run is too short");
    assert_eq!(judge(&[(25, "hello")]), None, "this is no Raft");
    let silent =
        Programs::new(vec![0], Logs::new(1, vec![("boss".into(), raftbox_observe::logs::KEYS[0].1)]), Some(10..20));
    assert!(matches!(silent.liveness_ruling().unwrap().status, Status::Unknown(_)));
}

#[test]
fn a_stale_final_read_counts_only_if_a_leader_had_time_to_replicate() {
    // The faults end at 10, the middle of the pause is 20, and the final reads begin at 30.
    let client = SERVERS_MAX + 1;
    let writes = [1, 2].map(|value| {
        ["invoke", "ok"]
            .map(|kind| format!(r#"{{"process": 0, "type": "{kind}", "f": "write", "key": "x", "value": {value}}}"#))
    });
    for (leader_at, final_values, is_violated) in
        [(15, [2, 2], false), (15, [2, 1], true), (25, [2, 1], false), (40, [2, 1], false), (40, [1, 1], true)]
    {
        let mut lines = Vec::from_iter((1..).zip(writes.concat()).map(|(at, line)| (at, client, line)));
        // The old leader steps down only after the faults.
        lines.push((5, 1, "became leader at term 1".into()));
        lines.push((12, 1, "became follower at term 2".into()));
        lines.push((leader_at, 1, "became leader at term 3".into()));
        let reads = final_values.into_iter().flat_map(|value| [READ.to_owned(), read(value)]);
        lines.extend((30..).zip(reads).map(|(at, line)| (at, client, line)));
        lines.sort();

        let mut programs = Programs::new(vec![0], Logs::new(1, Vec::new()), Some(10..46)).with_stale_reads(Some(20));
        for (at, node, line) in &lines {
            let event = Event::Effect(Effect::Printed { node: *node, line: line.as_bytes() });
            programs.observe(&Observed { index: *at, at: *at, event: &event, note: None });
        }
        programs.finish();

        let case = format!("a leader at {leader_at}, and the values {final_values:?}");
        assert_eq!(programs.judge_history().unwrap().ruling.is_violated(), is_violated, "{case}");
        let is_reported = programs.left_out().iter().any(|part| part.name == "stale servers at the end");
        assert_eq!(is_reported, leader_at > 20, "{case}");
    }
}

#[test]
fn a_client_without_any_answer_does_not_pass() {
    let failed = r#"{"process": 0, "type": "fail", "f": "write", "key": "x", "value": 1}"#;
    let why = |lines: &[&str]| judged(lines, 0).judge_history().and_then(|history| history.ruling.inconclusive());
    assert_eq!(why(&[WRITE, failed, READ]).as_deref(), Some("no operation succeeded"));
    assert_eq!(why(&[WRITE, failed, READ, &read(0)]).as_deref(), Some("no read of a written value was observed"));
    let what = why(&[WRITE, failed, READ, &read(1)]).unwrap();
    assert!(what.starts_with("an answer fits only if \"x\" was \"1\" at first"), "{what}");
}

#[test]
fn a_server_chooses_its_exit_code_after_a_signal_but_must_not_panic() {
    for (is_signalled, line, failures) in [(true, "bye", 0), (false, "bye", 1), (true, "panic: closed twice", 1)] {
        let mut programs = Programs::default();
        let signal = is_signalled.then_some(Event::Cause(Signal::Terminate.to(1)));
        let rest = [Effect::Printed { node: 1, line: line.as_bytes() }, Effect::Exited { node: 1, code: 2 }];
        for event in &signal.into_iter().chain(rest.map(Event::Effect)).collect::<Vec<_>>() {
            programs.observe(&Observed { index: 0, at: 0, event, note: None });
        }
        assert_eq!(programs.exit_failures().len(), failures, "{line}");
    }
}

#[test]
fn an_exit_code_is_a_failure_with_its_reason_and_a_client_must_end() {
    assert_eq!(judged(&[], 0).exit_failures(), []);
    let failed = judged(&["panic: no quorum", "goroutine 1"], 2);
    assert_eq!(describe_failure(&failed.exit_failures()[0].kind), "ends with exit code 2: panic: no quorum");
    let Some((PROGRAMS, Verdict::Violated { what, .. })) = verdicts(&failed).into_iter().next() else { panic!() };
    assert_eq!(what, "C1 ends with exit code 2: panic: no quorum");
    let rust = judged(&["thread 'main' (1) panicked at src/main.rs:3:5:", "no quorum", "note"], 101);
    assert_eq!(
        describe_failure(&rust.exit_failures()[0].kind),
        "ends with exit code 101: panicked at src/main.rs:3:5: no quorum"
    );
    assert_eq!(judged(&[], TERMINATED).exit_failures().len(), 1, "it got no SIGTERM");
    assert_eq!(judged(&[], KILLED).exit_failures().len(), 1, "it got no SIGKILL");
    assert_eq!(
        describe_failure(&judged(&["Error: full"], 1).exit_failures()[0].kind),
        "ends with exit code 1: Error: full"
    );
    let fatal = judged(&["ready", "2000/01/01 00:00:00 no disk"], 1);
    assert_eq!(describe_failure(&fatal.exit_failures()[0].kind), "ends with exit code 1", "the line is a second old");
    let tests = judged(&["--- FAIL: TestA (0s)", "    a.go:1: no", "--- FAIL: TestB (0s)", "FAIL"], 1);
    assert_eq!(describe_failure(&tests.exit_failures()[1].kind), "fails TestB: it failed");
    let first = tests.rulings(None)[0].breach().cloned().unwrap();
    let kind = BreachKind::Exit { test: Some("TestA".into()), message: "a.go:1: no".into(), is_silent_trap: false };
    assert_eq!((first.culprit, first.kind), (Some(Endpoint::Client(1)), kind));
    let mut late = Programs::default();
    let event = Event::Cause(Cause::Boot { node: SERVERS_MAX + 1, survivors: Vec::new() });
    late.observe(&Observed { index: 0, at: 0, event: &event, note: None });
    late.finish();
    assert_eq!(describe_failure(&late.exit_failures()[0].kind), "has not ended in time");
}

#[test]
fn a_check_of_the_client_counts_unless_an_answer_is_wrong() {
    let property = raftbox_observe::client_line::CHECKS[0].0;
    let line = ClientLine::Check { property, holds: false, text: "no".into() }.to_string();
    let violated = |lines: &[&str]| {
        let all = verdicts(&judged(lines, 0)).into_iter();
        Vec::from_iter(all.filter(|(_, verdict)| verdict.is_violated()).map(|(property, _)| property))
    };
    assert_eq!(violated(&[&line]), [property]);
    assert_eq!(violated(&[&line, WRITE, &WRITE.replace("invoke", "ok"), READ, &read(2)]), [crate::LINEARIZABILITY]);
}

/// Whether the checker reports a standstill, if it allows 10 µs without a success and the client prints these lines 20
/// µs apart.
fn stands_still(lines: &[String]) -> bool {
    let mut programs = Programs::new(vec![0], Logs::new(1, Vec::new()), None);
    programs.majority = Some(Majority::new(10, vec![0]));
    programs.clients.faults_end = Micros::MAX;

    let client = SERVERS_MAX + 1;
    let boots = [1, client].map(|node| Event::Cause(Cause::Boot { node, survivors: Vec::new() }));
    let printed = lines.iter().map(|line| Event::Effect(Effect::Printed { node: client, line: line.as_bytes() }));
    for (index, event) in (0..).zip(boots.into_iter().chain(printed)) {
        programs.observe(&Observed { index, at: index * 20, event: &event, note: None });
    }
    programs.majority.unwrap().breach().is_some()
}

#[test]
fn a_standstill_during_the_faults_is_found_in_each_form_of_history() {
    let forms = [
        r#"{"process": 0, "type": "TYPE", "f": "read"}"#,
        r#"{"client": 0, "type": "TYPE", "op": "read"}"#,
        "\x1b[32m{\"process\": 0, \"type\": \"TYPE\", \"f\": \"read\"}\x1b[0m",
        r#"{"level": "INFO", "msg": "{\"process\": 0, \"type\": \"TYPE\", \"f\": \"read\"}"}"#,
    ];
    for form in forms {
        assert!(stands_still(&["ok", "fail"].map(|kind| form.replace("TYPE", kind))), "{form}");
        assert!(!stands_still(&["ok", "ok"].map(|kind| form.replace("TYPE", kind))), "{form}");
    }
}

/// Judges entries such as `0 invoke write x 1`, in which the first word is the process. With `write_only_new_values`,
/// no value that a client writes can be in the servers from before the run.
fn status_of_entries(entries: &str, write_only_new_values: bool) -> Status {
    let mut programs = Programs::default().with_clients(Clients { write_only_new_values, ..Clients::default() });
    for (index, entry) in (0..).zip(entries.split("; ")) {
        let [process, kind, f, key, value] = Vec::from_iter(entry.split(' '))[..] else { panic!("{entry}") };
        let line =
            format!(r#"{{"process": {process}, "type": "{kind}", "f": "{f}", "key": "{key}", "value": {value}}}"#);
        let event = &Event::Effect(Effect::Printed { node: SERVERS_MAX + 1, line: line.as_bytes() });
        programs.observe(&Observed { index, at: index, event, note: None });
    }
    programs.judge_history().unwrap().ruling.status
}

#[test]
fn a_value_of_our_client_is_no_first_value_of_a_server_without_data() {
    let read = |key: &str, value: u32| format!("1 invoke read {key} null; 1 ok read {key} {value}");
    let write = |key: &str, value: u32, end: &str| format!("0 invoke write {key} {value}; 0 {end} write {key} {value}");
    let with_default = [read("d", 0), write("d", 9, "ok"), read("d", 9)].join("; ");
    assert_eq!(status_of_entries(&with_default, true), Status::Held);

    // Each of these fits only if `x` had the value 1 before the run, which is a value that a client writes.
    for entries in [
        [read("x", 1), write("x", 1, "ok")],
        [write("x", 1, "fail"), read("x", 1)],
        [write("y", 1, "ok"), read("x", 1)],
        // No answer shows the first value that this compare-and-set needs.
        ["2 invoke cas x [1,2]; 2 info cas x [1,2]".into(), read("x", 2)],
    ] {
        let entries = format!("{with_default}; {}", entries.join("; "));
        assert!(matches!(status_of_entries(&entries, false), Status::Unknown(_)), "{entries}");
        let Status::Violated(breach) = status_of_entries(&entries, true) else { panic!("{entries}") };
        assert!(breach.sentence.contains("\"x\""), "{breach}");
    }
}
