//! Tests the promises that depend on times: leases, and stale reads of sets and lists. Also tests listings of keys.

use crate::history::edn::parse_printed_trusting;
use crate::history::entry::Trust;
use crate::history::linearizability::Verdict;
use crate::history::promises::{Promises, StaleReads};
use serde_json::{Value, json};

/// Whether the entries have no violation. Each is its process, its type, its operation, and its other fields.
fn passes(entries: &[(u64, &str, &str, Value)], promises: Promises) -> bool {
    let mut text = String::new();
    for (process, kind, f, fields) in entries {
        let mut entry = fields.clone();
        (entry["process"], entry["type"], entry["f"]) = (json!(process), json!(kind), json!(f));
        text += &format!("{entry}\n");
    }
    let recorded = parse_printed_trusting(&text, Trust::USUAL, promises).unwrap();
    assert_eq!(recorded.unsupported(), None);
    let judgement = recorded.judge_without_old_data();
    judgement.anomaly.is_none() && judgement.checked.report.verdict == Verdict::Linearizable
}

/// Judges operations such as `acquire 7 10-12 ok`, with an owner, two times and a result. A lease lasts 20.
fn leases_hold(script: &str, promises: Promises) -> bool {
    let mut entries = Vec::new();
    for (process, operation) in (0..).zip(script.split("; ")) {
        let [f, owner, sent, ended, result] = Vec::from_iter(operation.split([' ', '-']))[..] else { panic!() };
        let fields = |time: &str| json!({ "value": owner, "lease": 20, "time": time.parse::<u64>().unwrap() });
        let mut answer = fields(ended);
        if result == "mismatch" {
            answer["mismatch"] = json!(true);
        }
        entries.push((process, "invoke", f, fields(sent)));
        entries.push((process, if result == "mismatch" { "fail" } else { result }, f, answer));
    }
    entries.sort_by_key(|(.., fields)| fields["time"].as_u64());
    passes(&entries, promises)
}

#[test]
fn a_lease_counts_from_its_request() {
    for (rest, holds) in [
        ("acquire 8 20-21 ok", false),
        ("acquire 8 20-21 mismatch", true),
        ("acquire 8 20-21 info", true),
        ("acquire 8 28-29 ok", false),
        ("acquire 8 29-30 ok", true),
        // The lease of 8 can have ended before that of 7 began, but only if it was sent early enough.
        ("release 8 1-2 info; acquire 8 0-13 ok", true),
        ("acquire 8 0-13 ok", false),
        ("renew 7 20-21 mismatch", false),
        ("release 7 20-21 mismatch", false),
        ("renew 7 20-21 fail", true),
        ("renew 7 29-31 mismatch", true),
        ("renew 7 20-21 ok; acquire 8 35-36 ok", false),
        ("renew 7 20-21 info; acquire 8 35-36 ok", true),
        ("acquire 8 31-32 ok; renew 7 33-34 ok", false),
        ("release 7 14-15 ok; acquire 8 16-17 ok", true),
        ("release 7 14-15 info; acquire 8 16-17 ok", true),
        ("release 7 14-15 fail; acquire 8 16-17 ok", false),
        ("renew 7 13-17 mismatch; release 7 14-15 ok", true),
        // An owner can come back.
        ("release 7 14-15 ok; acquire 7 16-17 ok; acquire 8 18-19 ok", false),
    ] {
        assert_eq!(leases_hold(&format!("acquire 7 10-12 ok; {rest}"), Promises::default()), holds, "{rest}");
    }
}

#[test]
fn a_lease_is_judged_only_until_a_fault_of_clocks() {
    let holds_with = |count| {
        let promises = Promises { entries_with_true_clocks: Some(count), ..Promises::default() };
        leases_hold("acquire 7 10-12 ok; acquire 8 20-21 ok", promises)
    };
    assert_eq!([3, 4].map(holds_with), [true, false]);
}

#[test]
fn only_a_lock_without_a_lease_must_be_free_for_an_acquisition() {
    for (fields, expected) in [(json!({ "value": 7 }), false), (json!({ "value": 7, "lease": 20, "time": 1 }), true)] {
        let mut refusal = fields.clone();
        refusal["mismatch"] = json!(true);
        let entries = [(0, "invoke", "acquire", fields), (0, "fail", "acquire", refusal)];
        assert_eq!(passes(&entries, Promises::default()), expected);
    }
}

/// Judges words such as `1`, which inserts that element, and `[1,2]`, which is a read. `|` is the pause.
fn stale_collection_passes(insert: &str, words: &str, some_may_lag: bool) -> bool {
    let mut entries = Vec::new();
    let mut entries_before_pause = 0;
    for word in words.split(' ') {
        match serde_json::from_str(word) {
            Ok(Value::Array(elements)) => {
                entries.extend([(0, "invoke", "read", json!({})), (0, "ok", "read", json!({ "value": elements }))]);
            }
            Ok(element) => entries.extend(["invoke", "ok"].map(|kind| (0, kind, insert, json!({ "value": element })))),
            Err(_) => entries_before_pause = entries.len(),
        }
    }
    let stale_reads = Some(StaleReads { entries_before_pause, some_may_lag });
    passes(&entries, Promises { stale_reads, ..Promises::default() })
}

#[test]
fn a_stale_read_returns_an_earlier_state_and_a_final_read_a_current_one() {
    // Each row has the results without and with a server that may lag.
    for (words, expected) in [
        ("1 2 [1,2] [] [1] | [1,2] 3 [1,2]", [true, true]),
        ("1 2 | [1,2] [1]", [false, true]),
        ("1 2 | [1] [1]", [false, false]),
        ("1 2 [2] | [1,2]", [false, false]),
        ("1 [1,1] | [1]", [false, false]),
        ("1 [1,2] 2 | [1,2]", [false, false]),
        ("1 [1,9] | [1]", [false, false]),
    ] {
        for insert in ["add", "append"] {
            let results = [false, true].map(|some_may_lag| stale_collection_passes(insert, words, some_may_lag));
            assert_eq!(results, expected, "{insert}: {words}");
        }
    }
    assert_eq!(["add", "append"].map(|insert| stale_collection_passes(insert, "1 2 | [2,1]", false)), [true, false]);
}

#[test]
fn a_listing_has_exactly_the_keys_with_a_value() {
    for (has_x, has_y, expected) in [(true, false, true), (false, false, false), (true, true, false)] {
        let mut entries = Vec::new();
        for (f, key, value) in [("write", "x", json!(1)), ("write", "y", json!(2)), ("delete", "y", Value::Null)] {
            entries.extend(["invoke", "ok"].map(|kind| (0, kind, f, json!({ "key": key, "value": value }))));
        }
        entries.push((0, "invoke", "txn", json!({ "value": [["has", "x", null], ["has", "y", null]] })));
        entries.push((0, "ok", "txn", json!({ "value": [["has", "x", has_x], ["has", "y", has_y]] })));
        assert_eq!(passes(&entries, Promises::default()), expected, "{has_x} {has_y}");
    }
}
