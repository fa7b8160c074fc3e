//! The result of `raftbox check` as JSON.

use super::{HistoryScope, Source};
use raftbox_check::LINEARIZABILITY;
use raftbox_check::history::Operation;
use raftbox_check::history::judgement::Judgement;
use raftbox_check::history::linearizability::{Verdict, explain, in_one_line};
use serde_json::{Map, Value, json};
use std::path::Path;

/// Returns the object of a history. `why` says why the result is inconclusive, if it is.
pub(super) fn object(
    file: &Path,
    source: &Source,
    judgement: &Judgement<'_>,
    why: Option<&str>,
    is_unknown: bool,
) -> Value {
    let report = &judgement.checked.report;
    let verdict = match (&report.verdict, &judgement.doubt) {
        (Verdict::Not(_), _) => "violated",
        (Verdict::Linearizable, Some(doubt)) if doubt.shows_nothing() => "unobserved",
        (Verdict::Unknown(_), _) | (_, Some(_)) => "unknown",
        (Verdict::Linearizable, None) => "pass",
    };
    let operations = &source.recorded.history.operations;
    let acknowledged = operations.iter().filter(|operation| operation.answered.is_some()).count();
    let mut object = json!({
        "ok": verdict == "pass",
        "history": file.to_string_lossy(),
        "property": LINEARIZABILITY,
        "verdict": verdict,
        "operations": {
            "acknowledged": acknowledged,
            "failed": source.recorded.failed().len(),
            "unknown": operations.len() - acknowledged,
        },
        "keys": report.parts,
    });
    let mut add = |name: &str, value: Value| object[name] = value;
    for (name, value) in HistoryScope::new(judgement, source.recorded.left_out()).fields() {
        add(name, value);
    }
    if let Some(why) = why {
        add("why", why.into());
    }
    if let Some(warning) = &source.warning {
        add("warning", warning.as_str().into());
    }
    if verdict == "pass" && is_unknown {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let values = judgement.first_values.iter().map(|(key, value)| (text(key), text(value).into()));
        add("first_values", values.collect::<Map<_, _>>().into());
    }
    match &report.verdict {
        Verdict::Not(found) => {
            let all = |places: &[usize]| places.iter().map(|place| one(source, &operations[*place])).collect::<Value>();
            let what = in_one_line(&explain(&source.recorded.history, found, |place| source.place(place)));
            add("what", what.into());
            add("culprit", one(source, &operations[found.culprit]));
            add("possible", found.instead.iter().map(ToString::to_string).collect());
            add("conflict", all(&found.conflict));
            add("written_by", all(&found.seen));
        }
        Verdict::Unknown(key) => {
            let reached = judgement.checked.reached;
            add("key", shown_key(key));
            add("decided_keys", judgement.checked.decided.into());
            add("ordered_to", if reached == 0 { Value::Null } else { source.place(reached).into() });
        }
        Verdict::Linearizable => {}
    }
    object
}

fn shown_key(key: &[u8]) -> Value {
    String::from_utf8_lossy(key).into()
}

/// Returns an operation.
fn one(source: &Source, operation: &Operation) -> Value {
    let answered = operation.answered.as_ref();
    json!({
        "key": shown_key(&operation.key),
        "process": operation.process,
        "operation": operation.call.to_string(),
        "answer": answered.map(|(_, answer)| answer.to_string()),
        "from": source.place(operation.asked),
        "to": answered.map(|(place, _)| source.place(*place)),
        "line": source.line(operation.asked),
        "answer_line": answered.and_then(|(place, _)| source.line(*place)),
    })
}
