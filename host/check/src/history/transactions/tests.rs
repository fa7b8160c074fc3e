//! Tests each anomaly with a history that has it, and with a similar one that does not.

use super::AnomalyKind::{self, *};
use super::{Explanation, Isolation, drawing};
use crate::history::edn::{self, Recorded};
use crate::history::judgement::InconclusiveReason;
use crate::history::linearizability::{Initial, Options, Verdict};
use Isolation::{Serializable, SnapshotIsolation, StrictSerializable};

/// Writes a history in EDN. `;` separates groups that run one after the other, and `|` the concurrent transactions of a
/// group. A transaction can begin with `fail` or `info`. Its steps are words such as `rx=1`, `wx=2`, `ax=3` and
/// `rx=[1,2]`. One that begins with a colon is a single operation on `x`, such as `:cas [1 2]`.
fn to_edn(history: &str) -> String {
    let mut text = String::new();
    let mut process = 0;
    for group in history.split(';') {
        let mut results = String::new();
        for transaction in group.split('|').map(str::trim) {
            let (kind, steps) = match transaction.split_once(' ') {
                Some((kind @ ("fail" | "info"), steps)) => (kind, steps),
                Some(("mismatch", steps)) => ("fail, :mismatch true", steps),
                _ => ("ok", transaction),
            };
            let step = |word: &str| {
                let (key, value) = word[1..].split_once('=').unwrap();
                format!("[:{} :{key} {value}]", word[..1].replace('a', "append"))
            };
            let fields = match steps.split_once(' ') {
                Some((f, value)) if f.starts_with(':') => format!(":f {f}, :key :x, :value {value}"),
                _ => format!(":f :txn, :value [{}]", String::from_iter(steps.split(' ').map(step))),
            };
            text += &format!("{{:process {process}, :type :invoke, {fields}}}\n");
            results += &format!("{{:process {process}, :type :{kind}, {fields}}}\n");
            process += 1;
        }
        text += &results;
    }
    text
}

#[derive(Debug, PartialEq)]
enum Judged {
    Pass,
    Found(AnomalyKind),
    NotLinearizable,
    Inconclusive(InconclusiveReason),
}
use Judged::{Found, Inconclusive, NotLinearizable, Pass};

fn judge(recorded: &Recorded, initial: &Initial) -> Judged {
    let judgement = recorded.judge(Some(initial), Options::default(), &|| false);
    match (judgement.anomaly, judgement.checked.report.verdict, judgement.inconclusive_reason) {
        (Some(anomaly), ..) => Found(anomaly.kind),
        (_, Verdict::Not(_), _) => NotLinearizable,
        (.., reason) => reason.map_or(Pass, Inconclusive),
    }
}

fn parse(history: &str, level: Isolation) -> Recorded {
    edn::parse_for(&to_edn(history), level).unwrap()
}

fn result(history: &str, level: Isolation) -> Judged {
    judge(&parse(history, level), &Initial::Absent)
}

fn explanation(history: &str) -> Explanation {
    let recorded = parse(history, StrictSerializable);
    let anomaly = recorded.judge(Some(&Initial::Absent), Options::default(), &|| false).anomaly.unwrap();
    recorded.transactions.unwrap().explain(&anomaly)
}

/// Checks that the first levels find this anomaly in `wrong`, that the others accept it, and that all accept `right`.
#[track_caller]
fn assert_forbidden(kind: AnomalyKind, level_count: usize, wrong: &str, right: &str) {
    for (index, level) in Isolation::ALL.into_iter().enumerate() {
        assert_eq!(result(wrong, level), if index < level_count { Found(kind) } else { Pass }, "{level}: {wrong}");
        assert_eq!(result(right, level), Pass, "{level}: {right}");
    }
    assert!(!explanation(wrong).sentences().is_empty());
}

#[test]
fn each_level_forbids_a_read_that_is_wrong_by_itself() {
    for (kind, wrong, right) in [
        (AbortedRead, "fail wx=1 wy=1; rx=1", "info wx=1 wy=1; rx=1"),
        (AbortedRead, "fail ax=1 ay=1; rx=[1]", "info ax=1 ay=1; rx=[1]"),
        (IntermediateRead, "wx=1 wx=2 | rx=1", "wx=1 wx=2 | rx=2"),
        (IntermediateRead, "ax=1 ax=2 | rx=[1]", "ax=1 ax=2 | rx=[1,2]"),
        (UnwrittenValue, "wx=1 wy=2; rx=2", "wx=1 wy=2; rx=1"),
        (UnwrittenValue, "ax=1 ay=2; rx=[1,2]", "ax=1 ay=2; rx=[1]"),
        (ReadOfLaterStep, "rx=1 wx=1", "wx=1 rx=1"),
        (ReadOfLaterStep, "rx=[1] ax=1", "ax=1 rx=[1]"),
        (MissedOwnWrite, "wx=1 | wx=2 rx=1", "wx=1 | wx=2 rx=2"),
        (MissedOwnWrite, "ax=1 | ax=2 rx=[1]", "ax=1 | ax=2 rx=[1,2]"),
        (NonRepeatableRead, "wx=1 | rx=nil rx=1", "wx=1 | rx=1 rx=1"),
        (NonRepeatableRead, "ax=1 | rx=[] rx=[1]", "ax=1 | rx=[1] rx=[1]"),
        (DuplicateElement, "ax=1 ay=1; rx=[1,1]", "ax=1 ay=1; rx=[1]"),
        (IncompatibleOrder, "ax=1 ay=1 | ax=2 | rx=[1] | rx=[2]", "ax=1 ay=1 | ax=2 | rx=[1] | rx=[1,2]"),
        (ReorderedAppends, "ax=1 ax=2; rx=[2]", "ax=1 ax=2; rx=[1,2]"),
    ] {
        assert_forbidden(kind, 3, wrong, right);
    }
}

#[test]
fn each_level_forbids_these_cycles() {
    for (kind, wrong, right) in [
        (DirtyWrite, "ax=1 ay=1 | ax=2 ay=2; rx=[1,2] ry=[2,1]", "ax=1 ay=1 | ax=2 ay=2; rx=[2,1] ry=[2,1]"),
        (CircularFlow, "wx=1 ry=1 | wy=1 rx=1", "wx=1 ry=1 | wy=1 rx=nil"),
        (LostUpdate, "wx=1; rx=1 wx=2 | rx=1 wx=3", "wx=1; rx=1 wx=2 | rx=2 wx=3"),
        (LostUpdate, "rx=nil wx=2 | rx=nil wx=3", "rx=nil wx=2 | fail rx=nil wx=3; rx=2"),
        (LostUpdate, "ax=1; rx=[1] ax=2 | rx=[1] ax=3", "ax=1; rx=[1] ax=2 | rx=[1,2] ax=3"),
        (LostUpdate, "wx=1; rx=1 wx=2 | :cas [1 3]", "wx=1; rx=1 wx=2 | mismatch :cas [1 3]"),
        (ReadSkew, "ax=1 ay=1 | rx=[1] ry=[]", "ax=1 ay=1 | rx=[1] ry=[1]"),
        (ReadSkew, "wx=1 wy=1 | rx=1 ry=nil", "wx=1 wy=1 | rx=1 ry=1"),
        (ReadSkew, "wx=1 wy=1 | wx=2 wy=2 | rx=2 ry=1", "wx=1 wy=1 | wx=2 wy=2 | rx=1 ry=1"),
        (ReadSkew, "wx=1 wy=1; info wx=2 wy=2; rx=2 ry=1", "wx=1 wy=1; info wx=2 wy=2; rx=1 ry=1"),
        (
            DependencyCycle,
            "wx=1 wy=1 | wy=2 wz=2 | wz=3 wx=3 | rx=1 ry=2 rz=3",
            "wx=1 wy=1 | wy=2 wz=2 | wz=3 wx=3 | rx=3 ry=2 rz=3",
        ),
    ] {
        assert_forbidden(kind, 3, wrong, right);
    }
    let writers = "wx=1 | wy=1 | rx=1 ry=nil";
    assert_forbidden(LongFork, 3, &format!("{writers} | rx=nil ry=1"), &format!("{writers} | rx=1 ry=1"));
}

#[test]
fn snapshot_isolation_allows_write_skew() {
    let start = "wx=1 wy=1; rx=1 ry=1 wx=2";
    assert_forbidden(WriteSkew, 2, &format!("{start} | rx=1 ry=1 wy=2"), &format!("{start} | rx=2 ry=1 wy=2"));
    assert_forbidden(WriteSkew, 2, "rx=[] ay=1 | ry=[] ax=1", "rx=[] ay=1 | ry=[1] ax=1");

    // It does not allow these two if they also write one key.
    for history in ["rx=nil wy=1 wz=1 | ry=nil wx=1 wz=2", "rx=[] ay=1 az=1 | ry=[] ax=1 az=2"] {
        assert!(matches!(result(history, SnapshotIsolation), Found(_)), "{history}");
    }
}

#[test]
fn only_the_strict_level_has_real_time() {
    for (kind, wrong, right) in [
        (StaleRead, "wx=1 wy=1; wx=2; rx=1 ry=1", "wx=1 wy=1; wx=2 | rx=1 ry=1"),
        (StaleRead, "ax=1; ay=1; rx=[] ry=[1]", "ax=1 | ay=1 | rx=[] ry=[1]"),
        (FutureRead, "rx=1 ry=nil; wx=1", "rx=1 ry=nil | wx=1"),
        (ReorderedWrites, "ax=1 ay=1; ax=2; rx=[2,1]", "ax=1 ay=1 | ax=2; rx=[2,1]"),
    ] {
        assert_forbidden(kind, 1, wrong, right);
    }
    let single = ":write 1; :write 2; :read 1";
    assert_eq!(Isolation::ALL.map(|level| result(single, level)), [NotLinearizable, Pass, Pass]);
}

#[test]
fn half_of_a_blind_write_is_found_among_single_operations() {
    for (history, wrong, right) in [
        (":write 1; wy=2; wx=3 wy=3 |", "rx=1 ry=3", "rx=1 ry=2"),
        (":write 1; info wx=3 wy=3; ry=3;", ":read 1", ":read 3"),
        (":write 1; :delete nil; :write 2; :delete nil; wx=3 wy=3 |", "rx=nil ry=3", "rx=nil ry=nil"),
        (":write 1; :delete nil | :delete nil; wx=3 wy=3 |", "rx=nil ry=3", "rx=3 ry=3"),
        ("wx=1 wy=1; info :cas [1 2]; wx=3 wy=3; rx=3 |", "rx=2 ry=3", "rx=3 ry=3"),
    ] {
        assert!(matches!(result(&format!("{history} {wrong}"), StrictSerializable), Found(_)), "{history} {wrong}");
        assert_eq!(result(&format!("{history} {right}"), StrictSerializable), Pass, "{history} {right}");
    }
}

#[test]
fn each_key_is_still_checked_for_linearizability() {
    let history = "wx=1 wy=1; mismatch :cas [1 2]; rx=1";
    assert_eq!(result(history, StrictSerializable), NotLinearizable);
    assert_eq!(result(history, Serializable), Pass);
    assert_eq!(parse(history, Serializable).left_out().mismatches, 1);
}

#[test]
fn stale_reads_must_still_be_snapshots() {
    let with_stale_reads = |history| {
        let mut recorded = parse(history, StrictSerializable);
        recorded.transactions.as_mut().unwrap().allows_stale_reads = true;
        recorded.history.operations.clear();
        judge(&recorded, &Initial::Absent)
    };
    assert_eq!(with_stale_reads("wx=1 wy=1; wx=2 wy=2; rx=1 ry=1; rx=nil ry=nil"), Pass);
    assert_eq!(with_stale_reads("wx=1 wy=1; wx=2 wy=2; rx=1 ry=2"), Found(ReadSkew));
}

#[test]
fn a_value_from_before_the_history_is_no_anomaly() {
    for level in Isolation::ALL {
        let unknown = |history| judge(&parse(history, level), &Initial::Unknown);
        assert_eq!(unknown("rx=8 ry=9 wx=1; rx=1 ry=9"), Pass);
        assert_eq!(unknown("rx=8 ry=9 wx=1 | rx=8 wx=2"), Found(LostUpdate));
        assert_eq!(unknown("rx=8 ry=9; rx=7"), Found(UnwrittenValue), "a key has only one first value");

        let doubt = Inconclusive(InconclusiveReason::AnomalyOrOldData(AbortedRead));
        assert_eq!(unknown("fail wx=1 wy=1; rx=1"), doubt);
        assert_eq!(unknown("wx=2; fail wx=1 wy=1; rx=1"), Found(AbortedRead));
        assert_eq!(judge(&parse("fail wx=1 wy=1; rx=1 wx=2; rx=2", level), &Initial::Value("1".into())), Pass);
    }
}

#[test]
fn a_pass_needs_answers_that_could_be_wrong_and_have_known_sources() {
    let repeated = || Inconclusive(InconclusiveReason::RepeatedValue { key: ":x".into(), value: "1".into() });
    for level in Isolation::ALL {
        assert_eq!(result("info wx=1 wy=1", level), Inconclusive(InconclusiveReason::NoAnswer));
        let untested = parse("wx=1 wy=1 | rx=nil ry=nil", level);
        assert_eq!(judge(&untested, &Initial::Unknown), Inconclusive(InconclusiveReason::NoEffect));
        assert_eq!(result("wx=1 wy=1 | wx=1 wz=2; rx=1", level), repeated());
        assert_eq!(result("ax=1 ay=1; ax=1; rx=[1,1]", level), repeated());
        assert_eq!(result("ax=1; ax=1; ay=1 az=1 | rx=[1,1] ry=[1] rz=[]", level), Found(ReadSkew));
    }
    assert_eq!(result("wx=1 wy=1; wx=2; wx=1; rx=1", StrictSerializable), Pass, "real time shows the source");
}

#[test]
fn an_unsupported_history_has_no_result() {
    for history in ["wx=1 iy=1", "ix=1", "wx=1 ax=2", "wx=1 wy=1; :increment 1", ":frob 1", "ax=1 ay=1; rx=1"] {
        let result = result(history, StrictSerializable);
        assert!(matches!(result, Inconclusive(InconclusiveReason::Unsupported(_))), "{history}: {result:?}");
    }
    let changed = to_edn("wx=1 wy=1").replacen(":y", ":z", 1);
    assert!(edn::parse(&changed).unwrap_err().what.contains("other steps than its request"));
}

#[test]
fn the_shortest_cycle_is_explained_and_drawn() {
    let long_cycle = "ra=nil wb=1 | rb=nil wc=1 | rc=nil wa=1";
    assert_eq!(explanation(long_cycle).cycle.len(), 3);
    let ring = Vec::from_iter((0..20).map(|key| format!("rk{key}=nil wk{}=1", (key + 1) % 20))).join("|");
    assert_eq!(explanation(&ring).sentences().last().unwrap(), "and 8 more dependencies");

    let found = explanation(&format!("{long_cycle}; rx=nil wy=\"<b>\" | ry=nil wx=1"));
    let name_time = |time| format!("line {time}");
    let expected = [
        r#"T1, process 3, line 7 to line 9: transaction [get ":x", put ":y" = "<b>"] → ":x" = nothing"#,
        r#"T2, process 4, line 8 to line 10: transaction [get ":y", put ":x" = "1"] → ":y" = nothing"#,
        "no order of them fits this cycle:",
        r#"  T2 before T1: T2 read ":y" = nothing, which T1 replaced with "<b>""#,
        r#"  T1 before T2: T1 read ":x" = nothing, which T2 replaced with "1""#,
    ];
    assert_eq!(found.title(), "write skew (G2-item)");
    assert_eq!(found.lines(&name_time), expected);

    for picture in [drawing::draw(&found, &name_time), drawing::page(&found, &name_time)] {
        assert_eq!(picture.matches("class=\"arrow\"").count(), 2);
        assert!(picture.contains("&lt;b&gt;") && !picture.contains("<b>"), "{picture}");
    }
}

#[test]
fn an_anomaly_is_found_across_many_other_transactions() {
    let others = String::from_iter((1..400).map(|value| format!("wz={value}; rz={value};")));
    for level in Isolation::ALL {
        let history = |y| format!("wx=1 wy=1; {others} wx=2 wy=2; {} rx=2 ry={y}", others.replace('z', "v"));
        assert_eq!(result(&history(1), level), Found(ReadSkew), "{level}");
        assert_eq!(result(&history(2), level), Pass, "{level}");
    }
}
