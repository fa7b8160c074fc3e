//! Tests the linearizability checker and the parser of client histories, on raftbox's own runs and on the formats of
//! other tools, such as Jepsen's EDN.
//!
//! A *place* is the position of an invocation or a response in the order of a history. The *culprit* is the operation
//! that the checker blames if a history is not linearizable.

use raftbox_check::history::linearizability::{Options, Verdict, check};
use raftbox_check::history::{Answer, Call, History, Operation, edn};
use raftbox_event::trace::Keep;
use raftbox_test_support::{header, run, wasmtime};

#[test]
fn the_history_of_a_run_is_written_and_read_again_and_a_lie_in_it_is_found() {
    for seed in 0..3 {
        let (record, _) = run(wasmtime(), &header("chaos", seed, |_| ()), Keep::Nothing).unwrap();
        let history = record.checkers.recorder().history();
        let text = edn::write(&history, |place| record.checkers.recorder().time(place));
        let read = edn::parse(&text).unwrap().history;
        let calls = |history: &History| -> Vec<_> {
            history.operations.iter().map(|one| (one.process, one.key.clone(), one.call.clone())).collect()
        };
        assert_eq!(calls(&history), calls(&read));
        assert_eq!(check(&read, Options::default()).verdict, Verdict::Linearizable, "seed {seed}");

        // Plants a stale read: the last read of a register, whose key begins with "r", returns the value of the first
        // read.
        let mut lie = read;
        let is_get = |one: &&mut Operation| {
            one.key.starts_with(b"r")
                && one.call == Call::Get
                && matches!(one.answered, Some((_, Answer::Value(Some(_)))))
        };
        let old = lie.operations.iter_mut().find(is_get).map(|one| (one.key.clone(), one.answered.clone())).unwrap();
        let late = lie.operations.iter_mut().rev().find(|one| is_get(one) && one.key == old.0).unwrap();
        let place = late.answered.take().unwrap().0;
        late.answered = Some((place, old.1.unwrap().1));
        let Verdict::Not(found) = check(&lie, Options::default()).verdict else {
            panic!("seed {seed}: the lie is believed")
        };
        assert_eq!(lie.operations[found.culprit].answered.as_ref().unwrap().0, place);
    }
}

/// Reads and writes of 20 processes, drawn with a seed. Each takes effect at its end. If `is_stale`, one read after
/// nine tenths of them gets a value that was overwritten 30 writes before. Returns the history and the index of that
/// read.
fn long(count: u64, keys: usize, is_stale: bool) -> (History, Option<usize>) {
    let (mut state, mut place, mut written, mut done) = (1_u64, 0, 0_u64, 0);
    // A linear congruential generator, which returns a number less than `below`.
    let mut draw = |below: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(state >> 33).unwrap() % below
    };
    let (mut history, mut stale) = (History::default(), None);
    // `open` has the index of the pending operation of each process, and `values` all values written to each key.
    let mut open = vec![None::<usize>; 20];
    let mut values = vec![Vec::<Vec<u8>>::new(); keys];
    while done < count || open.iter().any(Option::is_some) {
        let process = draw(20);
        place += 1;
        let Some(number) = open[process].take() else {
            if done < count {
                written += 1;
                let call = if draw(5) < 2 { Call::Put(written.to_string().into()) } else { Call::Get };
                let key = draw(keys).to_string().into();
                open[process] = Some(history.operations.len());
                let process = process as u64;
                history.operations.push(Operation { process, key, call, asked: place, answered: None });
            }
            continue;
        };
        done += 1;
        let operation = &mut history.operations[number];
        let key: usize = str::from_utf8(&operation.key).unwrap().parse().unwrap();
        let answer = match &operation.call {
            Call::Put(value) => {
                values[key].push(value.clone());
                Answer::Done
            }
            _ if is_stale && stale.is_none() && done > count * 9 / 10 && values[key].len() > 30 => {
                stale = Some(number);
                Answer::Value(values[key].iter().rev().nth(30).cloned())
            }
            _ => Answer::Value(values[key].last().cloned()),
        };
        operation.answered = Some((place, answer));
    }
    (history, stale)
}

#[test]
fn the_cost_grows_with_the_history_and_the_old_read_is_blamed_at_any_length() {
    for (keys, is_stale) in [(1, false), (1, true), (10, false), (10, true)] {
        let [small, large] = [5_000, 40_000].map(|count| {
            let (history, stale) = long(count, keys, is_stale);
            assert_eq!(stale.is_some(), is_stale);
            let report = check(&history, Options::default());
            let culprit = if let Verdict::Not(found) = &report.verdict { Some(found.culprit) } else { None };
            assert_eq!(culprit, stale, "{count} operations of {keys} keys: {:?}", report.verdict);
            report
        });
        // Eight times the operations must cost less than twelve times the search states.
        let (before, after) = (small.configurations, large.configurations);
        assert!(after < 12 * before, "{before} and {after} states, {keys} keys, stale: {is_stale}");
        for (count, report) in [(5_000, small), (40_000, large)] {
            assert!(report.bytes < 64 * count, "{} bytes for {count} operations", report.bytes);
        }
    }
}

/// One operation after the other, in today's `history.edn`: a nemesis, an increment, a failed compare-and-set, several
/// keys.
const EDN: &str = r#"; Two keys, one after the other.
{:process 0, :type :invoke, :f :write, :value ["a b" 47]}
{:process 0, :type :ok, :f :write, :value ["a b" 47]}
{:process :nemesis, :type :info, :f :bump-clock, :value {"n1" -12.5M, "n2" [1/2 12N \( #{} #inst "2026-01-01"]}}
{:process 1, :type :invoke, :f :cas, :value ["a b" [47 "-5"]]} #_ {:process 1}
{:process 1, :type :ok, :f :cas, :value ["a b" [47 "-5"]]}
{:process 0, :type :invoke, :f :read, :value ["a b" nil]}
{:process 0, :type :ok, :f :read, :value ["a b" -5]}
{:process 0, :type :invoke, :f :write, :value ["é" 1.50]}
{:process 0, :type :info, :f :write, :value ["é" 1.50], :error [:timeout "; ]"]}
"#;

/// The operations of a history without their places.
fn operations(text: &str) -> Vec<(u64, Vec<u8>, Call, Option<Answer>)> {
    let history = edn::parse(text).unwrap_or_else(|mistake| panic!("{mistake:?}\n{text}")).history;
    let parts = |one: Operation| (one.process, one.key, one.call, one.answered.map(|(_, answer)| answer));
    history.operations.into_iter().map(parts).collect()
}

#[test]
fn a_history_is_the_same_in_every_format() {
    let json = r#"{"process": 0, "type": "invoke", "f": "write", "value": ["a b", 47]}
        {"value": ["a b", 47.0], "f": "write", "type": "ok", "process": 0, "time": 1e6}
        {"client": "1", "type": ":INVOKE", "op": "cas", "key": "a b", "value": [47, "-5"]}
        {"client": "1", "type": "ok ", "op": "cas", "key": "a b", "value": [47, "-5"]}
        {"process": 0, "type": "invoke", "f": "get", "key": "a\u0020b", "value": null}
        {"process": 0, "type": "ok", "f": "read", "key": "a b", "value": -5}
        {"process": 0, "type": "invoke", "f": "put", "key": "\u00e9", "value": 15e-1}"#;
    let array = format!("// copied\n[{},\n]", json.replace("}\n", "},\n"));
    let prefixes = [
        "",
        "2026-03-02 10:11:12,120{GMT}\tINFO\t[jepsen worker 0] jepsen.util: ",
        "INFO [2026-03-02 10:11:13,001] jepsen worker 1 - jepsen.util ",
        "INFO  jepsen.util - ",
    ];
    let logs = prefixes.map(|prefix| {
        let entries = [
            "0\t:invoke\t:write\t[\"a b\" 47]",
            "0\t:ok\t:write\t[\"a b\" 47]",
            ":nemesis\t:info\t:start\t\"cut off [\"",
            "1\t:invoke\t:cas\t[\"a b\" [47 -5]]",
            "1\t:ok\t:cas\t[\"a b\" [47 -5]]",
            "0\t:invoke\t:read\t[\"a b\" nil]",
            "0\t:ok\t:read\t[\"a b\" -5]",
            "0\t:invoke\t:write\t[\"é\" 1.5]",
            "0\t:info\t:write\t[\"é\" 1.5]\t[:timeout \"; ]\"]",
        ];
        entries.map(|entry| format!("{prefix}{entry}\n")).concat()
    });
    let expected = operations(EDN);
    assert_eq!(expected.len(), 4);
    assert_eq!(expected[3], (0, "é".into(), Call::Put(b"1.5".into()), None));
    let listed = format!("[{EDN}]");
    for text in [&listed, json, &array].into_iter().chain(logs.iter().map(String::as_str)) {
        assert_eq!(operations(text), expected, "{text}");
    }
}

#[test]
fn a_history_is_the_same_however_an_editor_saved_it() {
    let saved: [fn(&str) -> String; 9] = [
        |text| text.replace('\n', "\r\n"),
        |text| text.replace('\n', "\r"),
        |text| text.replacen('\n', "\r\n", 3),
        |text| text.replace('\n', " \t\n"),
        |text| text.replace('\n', "\n\n"),
        |text| text.replace(", ", ",\u{a0}"),
        |text| text.replace(", ", ",\u{200b} "),
        |text| format!("\u{feff}{text}\u{feff}"),
        |text| format!("```edn\n{}\n```", text.trim_end()),
    ];
    let log = "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n0\t:invoke\t:read\tnil\n0\t:ok\t:read\t1\n";
    for (number, save) in saved.iter().enumerate() {
        assert_eq!(operations(&save(EDN)), operations(EDN), "variant {number}");
        assert_eq!(operations(&save(log)), operations(log), "variant {number}");
    }
}

/// The line of a mistake, and its text.
fn mistake(text: &str) -> (u64, String) {
    let edn::Mistake { line, what } = edn::parse(text).map(|recorded| recorded.history).unwrap_err();
    (line, what)
}

#[test]
fn characters_that_editors_replace_are_named() {
    for (text, cause) in [
        ("\n{:process 0, :type :invoke, :f :write, :value “a b”}", "“ is a curly quote: write \" instead"),
        ("\n{:process 0, :type :invoke, :f :write, :value −5}", "− is a dash: write - instead"),
        (
            "\n{:process 0, :type :ｉnvoke, :f :write, :value 5}",
            "ｉ is a full-width character: write the plain one instead",
        ),
        ("\n[{“process”: 0}]", "“ is a curly quote: write \" instead"),
        ("\n\"{:process 0, :type :invoke, :f :write, :value \"\"a\"\"}\"", "this entry is in quotes"),
        ("\n0\t:invoke\t:write\t\"[\"\"a\"\" 1]\"", "if a spreadsheet added quotes"),
    ] {
        let (line, what) = mistake(text);
        assert!(line == 2 && what.contains(cause), "{text}: line {line}: {what}");
    }
}

#[test]
fn deep_nesting_is_refused_with_its_limit_and_its_line() {
    for open in ["[", "{:a ", "#{", "#_ ", "#tag ", "("] {
        let text = format!("{{:process 0, :type :invoke, :f :read,\n:value {}", open.repeat(1_000_000));
        assert_eq!(mistake(&text), (2, "values are nested more than 100 levels deep here".into()));
    }
    let (_, what) = mistake(&"[".repeat(1_000_000));
    assert!(what.contains("a list of entries"), "{what}");
    let value = format!("{}1{}", "[".repeat(90), "]".repeat(90));
    let text = format!("{{:process :nemesis, :type :info, :value {value}}}{EDN}");
    assert_eq!(operations(&text), operations(EDN));
}
