//! Notices replies whose words contradict their status. The client does not guess their meaning: the cluster file must give it.

use crate::operation::{Action, Reply, excerpt};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Phrases by which a server says that it has stopped waiting. All phrases have only their letters.
const INTERRUPTED: [&str; 8] =
    ["leadershiplost", "lostleader", "leaderchanged", "timeout", "timedout", "deadline", "canceled", "shutdown"];
/// Phrases by which it says that it cannot serve a request.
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
/// Phrases by which it says that there is no value.
const ABSENT: [&str; 7] = ["notfound", "nosuch", "nokey", "novalue", "notexist", "missing", "empty"];
/// The first words of other errors.
const ERRORS: [&str; 9] = ["err", "error", "fail", "failed", "failure", "busy", "retry", "rejected", "redirect"];

fn has(text: &str, phrases: &[&str]) -> bool {
    let letters = String::from_iter(text.chars().filter(char::is_ascii_alphabetic)).to_ascii_lowercase();
    phrases.iter().any(|phrase| letters.contains(phrase))
}

/// Returns the words of a reply without its data: numbers, keys, values and tokens.
pub(crate) fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_word = |word: &&str| word.len() > 1 && word.bytes().all(|byte| byte.is_ascii_alphabetic());
    text.split(|one: char| !one.is_alphanumeric())
        .filter(is_word)
        .filter(|word| !word.contains("xx") && *word != "null" && !word.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// Whether a rejection says that the operation was under way. It can still have an effect.
pub(crate) fn is_interrupted(text: &str) -> bool {
    has(text, &INTERRUPTED)
}

/// Whether a body reports a failure.
pub(crate) fn reports_failure(action: Action, body: &str) -> bool {
    let is_read = action == Action::Read;
    let is_absent = |text: &str| is_read && has(text, &ABSENT) && !has(text, &["leader"]);
    let is_failure = |text: &str| {
        let is_error = words(text).next().is_some_and(|word| ERRORS.contains(&word.to_ascii_lowercase().as_str()));
        is_error && !is_absent(text) || has(text, &UNAVAILABLE) || is_interrupted(text)
    };
    match serde_json::from_str(body) {
        Ok(Value::Object(members)) => members.iter().any(|(name, value)| match name.to_ascii_lowercase().as_str() {
            "ok" | "success" | "succeeded" => *value == false && !is_read,
            "err" | "error" | "errors" => {
                let text = value.to_string().to_ascii_lowercase();
                let text = text.trim_matches(|one: char| !one.is_alphanumeric());
                !["", "0", "false", "null", "nil", "none", "ok", "success", "no error"].contains(&text)
                    && !is_absent(text)
            }
            "status" | "result" | "code" | "message" | "msg" | "reason" => value.as_str().is_some_and(is_failure),
            name => *value == true && has(name, &UNAVAILABLE),
        }),
        Ok(Value::Bool(is_done)) => !is_done && !is_read,
        Ok(Value::Array(_)) => false,
        _ => is_failure(body),
    }
}

/// Names the part of such a body that reports the failure.
pub(crate) fn failure_phrase(body: &str) -> String {
    let phrase = INTERRUPTED.iter().chain(&UNAVAILABLE).chain(&ERRORS).find(|phrase| has(body, &[phrase]));
    format!("{:?}", phrase.unwrap_or(&"false"))
}

/// Compares the replies that the client has counted as successes. If they have two forms, one of them may really be a refusal.
#[derive(Default)]
pub(crate) struct SuccessForms {
    /// An example of each form, by the name of the request.
    forms: BTreeMap<&'static str, BTreeMap<String, String>>,
    /// The requests for which the client has recognised a mismatch. Their forms are not compared.
    refused: BTreeSet<&'static str>,
}

impl SuccessForms {
    pub(crate) fn record(&mut self, name: &'static str, action: Action, reply: &Reply, body: &str) {
        let form = match reply {
            Reply::Mismatch => return self.refused.extend([name]),
            Reply::Done if action.is_conditional() && body.trim() == "0" => "0".into(),
            Reply::Done if action.is_conditional() => words(body).collect::<String>() + &codes(body),
            // A write can be "created" or "updated".
            Reply::Done => codes(body),
            _ => return,
        };
        self.forms.entry(name).or_default().entry(form).or_insert_with(|| excerpt(&body.replace("xx", "")));
    }

    /// Returns the mistake in the cluster file that the forms show.
    pub(crate) fn config_error(&self) -> Option<String> {
        self.forms.iter().filter(|(name, _)| !self.refused.contains(*name)).find_map(|(name, forms)| {
            let [one, other, ..] = Vec::from_iter(forms.values())[..] else { return None };
            let fix = "add the text that means no to `mismatch`, `rejected` or `unknown`";
            Some(format!("cannot tell which reply to {name} is a success, `{one}` or `{other}`; {fix}"))
        })
    }
}

/// Returns the numeric statuses in an object of JSON, without those that mean success in HTTP.
fn codes(body: &str) -> String {
    let Ok(Value::Object(members)) = serde_json::from_str(body) else { return String::new() };
    let is_status = |name: String| name.contains("status") || name == "code";
    let statuses = members.iter().filter(|(name, _)| is_status(name.to_ascii_lowercase()));
    let codes = statuses.filter_map(|(_, code)| code.as_i64()).filter(|code| !(200..300).contains(code));
    codes.map(|code| code.to_string()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_body_can_contradict_its_status() {
        for (body, of_read, of_write) in [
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
                [of_read, of_write]
            );
        }
    }

    #[test]
    fn two_forms_of_success_are_a_mistake_until_a_refusal_is_understood() {
        for (action, bodies, is_mistake) in [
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
            bodies.iter().for_each(|body| successes.record("a", action, &Reply::Done, body));
            assert_eq!(successes.config_error().is_some(), is_mistake, "{bodies:?}");
            successes.record("a", action, &Reply::Mismatch, "");
            assert_eq!(successes.config_error(), None);
        }
    }
}
