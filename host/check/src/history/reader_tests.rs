//! Tests that the reader of histories understands an input, rejects it, or reports it as left out. It must never give a
//! verdict on an input that it has misread.
//!
//! A history comes in the format of Jepsen (EDN) or of Porcupine. In Porcupine's, `:Op` 0 is a get, 1 a put, and 2 an
//! append.

use super::edn::{Recorded, parse_by_time};
use super::judgement::InconclusiveReason;
use super::linearizability::{Initial, Options, Verdict};
use super::transactions::Isolation;

/// Expands a short form to the entries of Jepsen. Its parts are separated by `; `:
///
/// ```text
/// 0 invoke add 1      {:process 0, :type :invoke, :f :add, :value 1}
/// read = [1]          {:process 9, :type :invoke, :f :read, :value nil}
///                     {:process 9, :type :ok, :f :read, :value [1]}
/// ```
pub(super) fn edn(script: &str) -> String {
    let entry = |process: &str, kind: &str, call: &str| {
        let (f, value) = call.split_once(' ').unwrap_or((call, "nil"));
        format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
    };

    let mut text = String::new();
    for part in script.split("; ") {
        let words: Vec<&str> = part.splitn(3, ' ').collect();
        if let Some((call, answer)) = part.split_once(" = ") {
            text += &entry("9", "invoke", call);
            text += &entry("9", "ok", &format!("{} {answer}", words[0]));
        } else {
            text += &entry(words[0], words[1], words[2]);
        }
    }
    text
}

/// Writes operations of one client of Porcupine, one after the other. Each has the fields of its input and of its
/// output.
fn porcupine(operations: &[(&str, &str)]) -> String {
    let line = |(at, (input, output)): (usize, &(&str, &str))| {
        format!("{{:ClientId 1, :Input {{{input}}}, :Call {at}1, :Output {{{output}}}, :Return {at}5}}\n")
    };
    operations.iter().enumerate().map(line).collect()
}

fn judge(recorded: &Recorded, given: Option<&Initial>) -> Result<bool, InconclusiveReason> {
    let judgement = recorded.judge(given, Options::default(), &|| false);
    assert!(!matches!(judgement.checked.report.verdict, Verdict::Unknown(_)));
    judgement.inconclusive_reason.map_or(Ok(judgement.checked.report.verdict == Verdict::Linearizable), Err)
}

/// Returns whether a history is linearizable, or the reason why it shows nothing.
pub(super) fn verdict(text: &str) -> Result<bool, InconclusiveReason> {
    judge(&parse_by_time(text, Isolation::default()).unwrap_or_else(|mistake| panic!("{mistake:?}\n{text}")), None)
}

#[test]
fn input_without_a_known_meaning_is_refused() {
    for (text, cause) in [
        (edn("write 1 = 2"), "the value of the request, 1"),
        (edn("cas [1 2] = [1 3]"), "the value of the request, [1 2]"),
        (edn("add 1 = 1.5"), "but found 1.5"),
        (edn("enqueue 1 = false"), "but found false"),
        (edn("acquire = false"), "but found false"),
        (edn("0 invoke write 1; 0 ok read 1"), "its request was :write"),
        (edn("acquire [a 1] = [b 1]"), "a different key"),
        (edn("acquire 1 = 1; release = nil"), "no owner"),
        (edn("add 1 = 1; delete 1 = 1; read = [1]"), "this set has no operation :delete"),
        (edn("read = []; read = 7"), "the elements of this set"),
        (edn("append 1 = 1; read = #{1}"), "the elements of this list"),
        (edn("enqueue = 1"), "has no value"),
        (edn("read = 1").replace(":value 1", ":result 1"), "has result, but no value"),
        (edn("cas [1 2] = [1 2], :swapped false"), "swapped is false"),
        (edn("read nil, :time \"10:05\" = 1, :time \"10:04\""), "seems to go back"),
        (porcupine(&[(":Op 1 :Value 1 :Lease 5", "")]), "unknown field :Lease in Input"),
        (porcupine(&[(":Op 0", ":Exists false")]), "unknown field :Exists in Output"),
        (porcupine(&[(":Op 0", ":Err ErrWrongLeader")]), "unknown Err"),
        (porcupine(&[(":Op 1 :Value 1", ":Err ErrVersion")]), "no Input has a Version"),
        (porcupine(&[(":Op 2 :Value b", ":Value a")]), "but found a"),
        (porcupine(&[(":Op 0", "")]) + &edn("read = 1"), "like the others"),
    ] {
        let mistake = parse_by_time(&text, Isolation::default()).unwrap_err();
        assert!(mistake.what.contains(cause), "{text}: {mistake:?}");
    }
}

#[test]
fn answers_in_other_forms_are_judged() {
    // Each row has the start of a history, a linearizable end, and a wrong end.
    for (start, right, wrong) in [
        ("write 1 = \"Ok\"", "cas [2 3] = false", "cas [1 3] = false"),
        (r#"write "\udc80" = nil"#, r#"read = "\udc80""#, r#"read = "\udc81""#),
        (r#"write {:a 1 :b [2 3]} = nil"#, r#"read = {:b ["2" 3] :a 1}"#, "read = {:a 1 :b [3 2]}"),
        ("write [1 2 3] = nil; cas [[1 2 3] #{4 5}] = nil", "read = #{5 4}", "read = [1 2 3]"),
        ("read nil, :key b = [7]; write [1 2], :key a = nil", "read nil, :key a = [1 2]", "read nil, :key a = [1]"),
        ("write 1 = nil", "add 2 = \"3\"", "add 2 = \"4\""),
        ("txn [[:w 1 5]] = [[:w 1 5]]", "txn [[:r 1 nil]] = [[:r 1 5]]", "txn [[:r 1 nil]] = [[:r 1 4]]"),
    ] {
        let verdicts = [right, wrong].map(|end| verdict(&edn(&format!("{start}; {end}")).replace(":f :txn,", "")));
        assert_eq!(verdicts, [Ok(true), Ok(false)], "{start}");
    }
}

#[test]
fn a_client_of_porcupine_continues_after_a_timeout() {
    for (last, holds) in [(":Value b", true), (":Value a", false)] {
        let puts = [(":Op 1 :Value a", ""), (":Op 1 :Value b", ":Unknown true")];
        let text = porcupine(&[puts[0], puts[1], (":Op 0", ":Value a"), (":Op 0", ":Value b"), (":Op 0", last)]);
        // The put of `b` has timed out. A recorder can also express that by a very late return, in place of time 15.
        let late = |end| text.replace(":Unknown true}, :Return 15", &format!("}}, :Return {end}"));
        for text in [&text, &late(i64::MAX), &late(1_000)] {
            assert_eq!(verdict(text), Ok(holds), "{text}");
        }
    }
}

#[test]
fn only_a_later_version_of_an_absent_key_has_no_key() {
    let [create, update] = [":Op 1 :Value a :Version 0", ":Op 1 :Value b :Version 1"];
    let (done, absent) = ((create, ":Err OK"), ":Err ErrNoKey");
    // `ErrNoKey` is right only for a put that expects a version above 0 while the key is absent.
    let all = [[(update, absent), done], [done, (update, absent)], [(create, absent), done]];
    assert_eq!(all.map(|operations| verdict(&porcupine(&operations))), [Ok(true), Ok(false), Ok(false)]);
}

#[test]
fn a_damaged_line_of_a_log_leaves_no_verdict() {
    let log = |last: &str| {
        verdict(&format!("0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :read\n0 :ok :read 1\n1 :invoke :read\n{last}"))
    };
    for line in
        ["1 :okay :read 2", "1 ok read 2", ":ok :read 2", "p1 :ok :read 2", ":p1 :ok :read 2", "1 :ok :read", "1 :ok"]
    {
        assert_eq!(log(line), Err(InconclusiveReason::IgnoredLines), "{line}");
    }
    for line in
        ["worker 1 will read", "node 1 retrying :read", ":nemesis :info :start nil", "{:type :ok :process 1 :f :read}"]
    {
        assert_eq!(log(line), Ok(true), "{line}");
    }
}

#[test]
fn a_history_without_an_observed_effect_is_no_pass() {
    // In the first part of each row, no answer shows the effect of a write. The second part adds such an answer.
    for (start, test) in [
        ("0 invoke write 1; read = nil; read = nil", "read = 1"),
        ("read = []; add 1 = 1", "read = [1]"),
        ("add [a 1] = [a 1]; read [b nil] = [b []]", "read [a nil] = [a [1]]"),
        ("dequeue = nil; enqueue 1 = 1", "dequeue = 1"),
        ("acquire = nil", "release = nil"),
    ] {
        assert_eq!(verdict(&edn(start)), Err(InconclusiveReason::NoEffect), "{start}");
        assert_eq!(verdict(&edn(&format!("{start}; {test}"))), Ok(true), "{start}");
    }
}

#[test]
fn rules_for_registers_do_not_apply_to_collections() {
    let mixed = edn("read [x nil] = [x 0]; acquire [l 1] = [l 1]; read [s nil] = [s []]");
    let with =
        |first: &str| judge(&parse_by_time(&mixed, Isolation::default()).unwrap(), Some(&Initial::Value(first.into())));
    assert_eq!(["0", "1"].map(with), [Ok(true), Ok(false)]);
    assert_eq!(verdict(&(mixed.clone() + &edn("release [m 1] = [m 1]"))), Ok(false));
    let old = ["invoke", "fail", "invoke", "ok"].map(|kind| format!("INFO jepsen.util - 0 :{kind} :acquire nil\n"));
    assert_eq!(verdict(&old.concat()), Ok(true));
}

#[test]
fn an_answer_overlaps_the_requests_of_other_processes_at_its_time() {
    // Process 9 reads 1 until time 6, and again from time 6 on. A write of 2 that ends at time 6 overlaps the second
    // read. One that ends at time 5 precedes it, so the read is stale.
    let joined = |end| {
        let own = "write 1, :time 1 = 1, :time 2; read nil, :time 3 = 1, :time 6; read nil, :time 6 = 1, :time 7";
        verdict(&edn(&format!("{own}; 0 invoke write 2, :time 4; 0 ok write 2, :time {end}")))
    };
    assert_eq!([6, 5].map(joined), [Ok(true), Ok(false)]);
}
