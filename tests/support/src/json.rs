//! Compares the JSON that the command prints with the JSON of an earlier release.

use serde_json::Value;
use std::collections::BTreeSet;

/// Returns the path and the type of each value in some JSON texts. The elements of a list have the path of the list.
///
/// For example, `{"a": [{"b": 1}]}` gives `("", "object")`, `("a", "list")`, `("a", "object")` and `("a.b", "number")`.
///
/// # Errors
/// If the text is not JSON.
pub fn fields(text: &str) -> serde_json::Result<BTreeSet<(String, &'static str)>> {
    fn gather(value: &Value, path: &str, found: &mut BTreeSet<(String, &'static str)>) {
        let kind = match value {
            Value::Null => "null",
            Value::Bool(_) => "boolean",
            Value::Number(_) => "number",
            Value::String(_) => "string",
            Value::Array(values) => {
                for value in values {
                    gather(value, path, found);
                }
                "list"
            }
            Value::Object(values) => {
                for (key, value) in values {
                    gather(value, format!("{path}.{key}").trim_start_matches('.'), found);
                }
                "object"
            }
        };
        found.insert((path.to_owned(), kind));
    }
    let mut found = BTreeSet::new();
    for value in serde_json::Deserializer::from_str(text).into_iter() {
        gather(&value?, "", &mut found);
    }
    Ok(found)
}

/// Returns the fields of a file in `tests/released` that today's output lacks, or has with another type.
///
/// # Panics
/// If the file or the output is not JSON.
#[must_use]
pub fn lost_fields(released: &str, today: &str) -> Vec<(String, &'static str)> {
    let released = std::fs::read_to_string(crate::in_checkout("tests/released").join(released));
    let released = fields(&released.expect("the release left this file")).expect("it is JSON");
    let today = fields(today).unwrap_or_else(|error| panic!("{error}: {today}"));
    released.difference(&today).cloned().collect()
}

/// Checks the output of `raftbox replay --format json` for a run of programs: it is the recorded run, and nothing
/// failed.
///
/// # Panics
/// If it is not.
pub fn assert_replayed(output: &str) {
    let report: Value = serde_json::from_str(output).unwrap_or_else(|error| panic!("{error}: {output}"));
    assert_eq!(report["digest"], report["recorded_digest"], "{report}");
    assert_eq!((&report["same"], &report["ok"]), (&true.into(), &true.into()), "{report}");
    assert!(["digest", "program", "seed", "failures"].iter().all(|key| !report[key].is_null()), "{report}");
}
