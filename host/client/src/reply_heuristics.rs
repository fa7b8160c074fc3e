//! Notices replies whose text contradicts their status, such as `200 OK` with the body `{"error": "not leader"}`.
//!
//! If the built-in client took that for a successful write, the checker would blame the servers for a lost write. The
//! client does not guess the real meaning either. It treats the result as unknown, and asks the user to describe the
//! reply in the cluster file. There are two checks:
//!
//! - [`reports_failure`] searches one reply for common phrases of errors.
//! - [`SuccessForms`] compares all replies that counted as successes. If some say `granted` and others `denied`, one of
//!   the two is probably a refusal.

use crate::operation::{Action, Reply, excerpt};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Phrases by which a server says that it has stopped waiting.
const INTERRUPTED: [&str; 8] =
    ["leadershiplost", "lostleader", "leaderchanged", "timeout", "timedout", "deadline", "canceled", "shutdown"];
/// Phrases by which a server says that it cannot serve a request.
const UNAVAILABLE: [&str; 9] = [
    "notleader",
    "nottheleader",
    "notaleader",
    "noleader",
    "wrongleader",
    "notready",
    "noquorum",
    "tryagain",
    "unavailable",
];
/// Phrases by which a server says that there is no value.
const ABSENT: [&str; 7] = ["notfound", "nosuch", "nokey", "novalue", "notexist", "missing", "empty"];
/// The first words of other errors.
const ERROR_WORDS: [&str; 9] = ["err", "error", "fail", "failed", "failure", "busy", "retry", "rejected", "redirect"];

/// Whether a text has one of the phrases. Only its letters count, so `notleader` matches `NOT_LEADER` and `not leader`.
fn has_phrase(text: &str, phrases: &[&str]) -> bool {
    let letters = String::from_iter(text.chars().filter(char::is_ascii_alphabetic)).to_ascii_lowercase();
    phrases.iter().any(|phrase| letters.contains(phrase))
}

/// Returns the words of a reply without its data: numbers, keys, values and hexadecimal tokens.
pub(crate) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| {
        let is_alphabetic = word.len() > 1 && word.bytes().all(|byte| byte.is_ascii_alphabetic());
        // The client pads its values with `x`.
        let is_data = word.contains("xx") || *word == "null" || word.bytes().all(|byte| byte.is_ascii_hexdigit());
        is_alphabetic && !is_data
    })
}

/// Whether a rejection says that the operation was under way. It can still have an effect.
pub(crate) fn is_interrupted(text: &str) -> bool {
    has_phrase(text, &INTERRUPTED)
}

/// Whether the body of a reply reports a failure. A read that finds no value has not failed.
pub(crate) fn reports_failure(action: Action, body: &str) -> bool {
    match serde_json::from_str(body) {
        Ok(Value::Object(fields)) => fields.iter().any(|(name, value)| field_reports_failure(action, name, value)),
        Ok(Value::Bool(is_done)) => !is_done && action != Action::Read,
        Ok(Value::Array(_)) => false,
        _ => text_reports_failure(action, body),
    }
}

fn field_reports_failure(action: Action, name: &str, value: &Value) -> bool {
    match name.to_ascii_lowercase().as_str() {
        "ok" | "success" | "succeeded" => *value == false && action != Action::Read,
        "err" | "error" | "errors" => {
            let json = value.to_string().to_ascii_lowercase();
            let text = json.trim_matches(|letter: char| !letter.is_alphanumeric());
            let is_no_error = ["", "0", "false", "null", "nil", "none", "ok", "success", "no error"].contains(&text);
            !is_no_error && !is_read_of_missing_key(action, text)
        }
        "status" | "result" | "code" | "message" | "msg" | "reason" => {
            value.as_str().is_some_and(|text| text_reports_failure(action, text))
        }
        // For example `"wrongLeader": true`.
        name => *value == true && has_phrase(name, &UNAVAILABLE),
    }
}

fn text_reports_failure(action: Action, text: &str) -> bool {
    let begins_as_error =
        words(text).next().is_some_and(|word| ERROR_WORDS.contains(&word.to_ascii_lowercase().as_str()));
    (begins_as_error && !is_read_of_missing_key(action, text)) || has_phrase(text, &UNAVAILABLE) || is_interrupted(text)
}

/// Whether a text is like "key not found", and not like "leader not found".
fn is_read_of_missing_key(action: Action, text: &str) -> bool {
    action == Action::Read && has_phrase(text, &ABSENT) && !has_phrase(text, &["leader"])
}

/// Quotes the phrase for which a body [reports a failure](reports_failure). If no phrase matches, it quotes `false`,
/// which is how JSON reports one.
pub(crate) fn failure_phrase(body: &str) -> String {
    let phrase = INTERRUPTED.iter().chain(&UNAVAILABLE).chain(&ERROR_WORDS).find(|phrase| has_phrase(body, &[phrase]));
    format!("{:?}", phrase.unwrap_or(&"false"))
}

/// Compares the replies that the client has counted as successes.
///
/// If the replies to one operation have two forms, apart from their data, one may really be a refusal.
#[derive(Default)]
pub(crate) struct SuccessForms {
    /// For the name of each operation, an example of each form.
    examples: BTreeMap<&'static str, BTreeMap<String, String>>,
    /// The operations for which the client has recognised a refusal. Their forms are not compared.
    has_seen_mismatch: BTreeSet<&'static str>,
}

impl SuccessForms {
    pub(crate) fn record(&mut self, name: &'static str, action: Action, reply: &Reply, body: &str) {
        let form = match reply {
            Reply::Mismatch => {
                self.has_seen_mismatch.insert(name);
                return;
            }
            Reply::Done if action.is_conditional() && body.trim() == "0" => "0".into(),
            // The reply to a batch can repeat its words for each key.
            Reply::Done if action.is_conditional() && matches!(action, Action::Batch(_)) => {
                String::from_iter(BTreeSet::from_iter(words(body))) + &status_codes(body)
            }
            Reply::Done if action.is_conditional() => words(body).collect::<String>() + &status_codes(body),
            // The words do not count here, because a write can be "created" or "updated".
            Reply::Done => status_codes(body),
            _ => return,
        };
        self.examples.entry(name).or_default().entry(form).or_insert_with(|| excerpt(&body.replace("xx", "")));
    }

    /// Returns the mistake in the cluster file that the forms show.
    pub(crate) fn config_error(&self) -> Option<String> {
        for (name, examples_by_form) in &self.examples {
            if !self.has_seen_mismatch.contains(name)
                && let [one, other, ..] = Vec::from_iter(examples_by_form.values())[..]
            {
                let fix = "add the text that means no to `mismatch`, `rejected` or `unknown`";
                return Some(format!("cannot tell which reply to {name} is a success, `{one}` or `{other}`; {fix}"));
            }
        }
        None
    }
}

/// Concatenates the numeric statuses in a JSON object, except those that mean success in HTTP.
fn status_codes(body: &str) -> String {
    let Ok(Value::Object(fields)) = serde_json::from_str(body) else { return String::new() };
    let mut codes = String::new();
    for (name, value) in &fields {
        let name = name.to_ascii_lowercase();
        if (name.contains("status") || name == "code")
            && let Some(code) = value.as_i64()
            && !(200..300).contains(&code)
        {
            codes += &code.to_string();
        }
    }
    codes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::batch::{Batch, KeySet};
    use raftbox_scenario::BatchKind;

    #[test]
    fn a_body_can_contradict_its_status() {
        for (body, fails_read, fails_write) in [
            (r#"{"Err": "ErrWrongLeader"}"#, true, true),
            (r#"{"status": "NOT_LEADER"}"#, true, true),
            ("ERROR: disk", true, true),
            (r#"{"error": "key not found"}"#, false, true),
            (r#"{"ok": false}"#, false, true),
            (r#"{"Err": "OK", "errors": [], "timeout": 5, "wrongLeader": false}"#, false, false),
            ("17xxx", false, false),
        ] {
            assert_eq!(
                [Action::Read, Action::Write(1)].map(|action| reports_failure(action, body)),
                [fails_read, fails_write]
            );
        }
    }

    #[test]
    fn two_forms_of_success_are_a_mistake_until_a_refusal_is_understood() {
        let keys = KeySet::from_iter([0, 1]);
        let cas_many = Action::Batch(Batch::new(BatchKind::CasMany, keys, keys, 1));
        for (action, bodies, is_mistake) in [
            (cas_many, [r#"[{"key": "k0"}]"#, r#"[{"key": "k0"}, {"key": "k1"}]"#], false),
            (cas_many, ["[true, true]", "[true, false]"], true),
            (Action::Acquire(1), ["granted", "denied"], true),
            (Action::Cas(1, 2), ["1", "0"], true),
            (Action::Cas(1, 2), ["k0 was 7xx", "k1 was 8"], false),
            (Action::Write(1), [r#"{"Status": 1}"#, r#"{"Status": 2}"#], true),
            (
                Action::Write(1),
                [r#"{"status": "created", "code": 201}"#, r#"{"status": "updated", "code": 200}"#],
                false,
            ),
        ] {
            let mut successes = SuccessForms::default();
            for body in bodies {
                successes.record("a", action, &Reply::Done, body);
            }
            assert_eq!(successes.config_error().is_some(), is_mistake, "{bodies:?}");
            successes.record("a", action, &Reply::Mismatch, "");
            assert_eq!(successes.config_error(), None);
        }
    }
}
