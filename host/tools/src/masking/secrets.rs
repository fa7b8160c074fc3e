//! The texts that would give away a value of `env` or `headers`, and their masks.
//!
//! | value | texts |
//! |---|---|
//! | `AUTH = "Basic-of-{node} s3cr3t-word"` | each word between the placeholders, also in the encodings of `forms` |
//! | `DB = "kv:hunter2@tcp(db)/kv"` | the value, and the password `hunter2` in it |
//! | `PIN = "1234"` | only `PIN=1234`, because `1234` alone is probably another number |

use super::{VARIABLE_PLACEHOLDERS, forms, settings_in_values};
use memchr::memmem;
use raftbox_scenario::Scenario;
use raftbox_scenario::placeholder::{self, REQUEST_IDS};
use serde_json::Value;
use std::ops::Range;

/// The length of the shortest text to look for. Shorter ones, such as `1` and `info`, occur by chance in each run.
const TEXT_BYTES_MIN: usize = 6;

/// The fewest bytes of a secret that are masked beside the `…` of a shortened text.
const REMNANT_BYTES_MIN: usize = 3;

/// The secrets of a cluster.
#[derive(Clone, Debug, Default)]
pub struct Secrets {
    pub(super) all: Vec<Secret>,
    /// Whether the cluster has any value, also one that is too short for a [`Secret`].
    has_values: bool,
}

/// One text to look for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Secret {
    /// The name of its variable or header.
    pub(super) name: String,
    pub(super) text: String,
    /// The number of bytes at its start that are only that name, and need no mask.
    name_len: usize,
}

impl Secrets {
    /// Returns the values of `env` and `headers` in all tables of a cluster.
    #[must_use]
    pub fn of(scenario: &Scenario) -> Self {
        let mut secrets = Self::default();
        for (_, program) in scenario.programs() {
            for (name, value) in &program.env {
                for value in scenario.expand_settings(value) {
                    secrets.add_variable(name, &value);
                }
            }
            for (name, value) in &program.headers {
                for value in scenario.expand_settings(value) {
                    secrets.add(name, ": ", &value, &REQUEST_IDS);
                }
            }
        }
        for name in settings_in_values(scenario) {
            for value in scenario.expand_settings(&format!("{{{name}}}")) {
                secrets.add_variable(&name, &value);
            }
        }
        secrets
    }

    /// Adds the value of a variable. It can have the placeholders of a machine, such as `{node}`.
    pub fn add_variable(&mut self, name: &str, value: &str) {
        self.add(name, "=", value, &VARIABLE_PLACEHOLDERS);
    }

    /// Whether the cluster has nothing to hide.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        !self.has_values
    }

    /// `separator` is the text between the name and the value where both occur together.
    fn add(&mut self, name: &str, separator: &str, value: &str, placeholders: &[&str]) {
        self.has_values = true;
        let mut push = |text: String, name_len: usize| {
            let secret = Secret { name: name.to_owned(), text, name_len };
            if secret.text.len() >= TEXT_BYTES_MIN && !self.all.contains(&secret) {
                self.all.push(secret);
            }
        };

        let fixed_parts = placeholders.iter().fold(value.to_owned(), |text, it| placeholder::replace(&text, it, "\n"));
        let fixed_parts = placeholder::unescape(&fixed_parts);

        let first_part = fixed_parts.lines().next().unwrap_or_default();
        if (1..TEXT_BYTES_MIN).contains(&first_part.len()) {
            push(format!("{name}{separator}{first_part}"), name.len() + separator.len());
        }

        for part in forms::parts(&fixed_parts).iter().filter(|part| part.len() >= TEXT_BYTES_MIN) {
            for encoded in forms::encodings(part) {
                push(encoded, 0);
            }
        }

        // A short value of a field, as in `pin=1234`, is masked behind its key.
        for field in fixed_parts.split([',', ';', '&', '?', ' ', '\n']) {
            if let Some((key, value)) = field.split_once('=')
                && (1..TEXT_BYTES_MIN).contains(&value.trim_end_matches('=').len())
            {
                push(field.to_owned(), key.len() + 1);
            }
        }
    }

    /// Adds the secrets of another cluster.
    pub fn merge(&mut self, other: Self) {
        self.has_values |= other.has_values;
        for secret in other.all {
            if !self.all.contains(&secret) {
                self.all.push(secret);
            }
        }
    }

    /// Returns a text with its secrets masked.
    #[must_use]
    pub fn masked_text(&self, text: &str) -> String {
        masked_text(text, &self.all)
    }

    /// Masks the secrets in each text of a JSON value.
    pub fn mask_json(&self, value: &mut Value) {
        mask_json(value, &Vec::from_iter(&self.all));
    }
}

impl Secret {
    /// Returns the ranges to mask in some bytes.
    pub(super) fn ranges_in(&self, bytes: &[u8]) -> Vec<Range<usize>> {
        let starts = memmem::find_iter(bytes, &self.text);
        starts.map(|start| start + self.name_len..start + self.text.len()).collect()
    }

    /// Returns the ranges of its start before each `…` in a text, and of its end after one.
    fn remnants_in(&self, text: &str) -> Vec<Range<usize>> {
        let secret = self.text.as_bytes();
        let lengths = || (REMNANT_BYTES_MIN..secret.len()).rev();

        let mut ranges = Vec::new();
        for (cut, ellipsis) in text.match_indices('…') {
            let resume = cut + ellipsis.len();
            let start_len = lengths().find(|len| text.as_bytes()[..cut].ends_with(&secret[..*len]));
            let end_len = lengths().find(|len| text.as_bytes()[resume..].starts_with(&secret[secret.len() - len..]));
            ranges.extend(start_len.map(|len| cut - len..cut));
            ranges.extend(end_len.map(|len| resume..resume + len));
        }
        ranges
    }
}

/// Overwrites bytes with stars. Slashes stay, so that a path keeps its folders.
pub(super) fn mask(bytes: &mut [u8]) {
    for byte in bytes.iter_mut().filter(|byte| **byte != b'/') {
        *byte = b'*';
    }
}

fn masked_text<'a>(text: &str, secrets: impl IntoIterator<Item = &'a Secret>) -> String {
    let mut bytes = text.as_bytes().to_vec();
    for secret in secrets {
        for range in secret.ranges_in(text.as_bytes()).into_iter().chain(secret.remnants_in(text)) {
            mask(&mut bytes[range]);
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Masks some secrets in each text of a JSON value.
pub(super) fn mask_json(value: &mut Value, secrets: &[&Secret]) {
    match value {
        Value::String(text) => *text = masked_text(text, secrets.iter().copied()),
        Value::Array(items) => items.iter_mut().for_each(|item| mask_json(item, secrets)),
        Value::Object(fields) => fields.values_mut().for_each(|field| mask_json(field, secrets)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD_NO_PAD;

    fn masked(value: &str, text: &str) -> String {
        let mut secrets = Secrets::default();
        secrets.add_variable("PIN", value);
        let mut json = Value::from(text);
        secrets.mask_json(&mut json);
        json.as_str().unwrap().to_owned()
    }

    #[test]
    fn each_form_of_a_value_is_masked() {
        for (value, text, expected) in [
            ("hunter2", "a hunter2, hunter2", "a *******, *******"),
            ("Bearer abcdef", "token abcdef", "token ******"),
            ("first-line\nsecond-line", "> second-line", "> ***********"),
            ("abcdef{node}ghijkl", "abcdef2ghijkl", "******2******"),
            ("pg://kv:hunter2@db/kv", "wrong: hunter2", "wrong: *******"),
            ("say\"hello", r#"{"a":"say\"hello"}"#, r#"{"a":"**********"}"#),
            ("/run/key-file", "/run/key-file/a", "/***/********/a"),
            ("1234", "PIN=1234 at index 1234", "PIN=**** at index 1234"),
            ("a-very-long-token", "got a-ver…oken!", "got *****…****!"),
            ("geheimnüsse", "geheimnüsse", "************"),
        ] {
            assert_eq!(masked(value, text), expected, "{value}");
        }
    }

    #[test]
    fn a_value_is_masked_at_each_offset_in_base64() {
        for user in ["a:", "ab:", "abc:"] {
            let encoded = STANDARD_NO_PAD.encode(format!("{user}hunter2"));
            assert!(masked("hunter2", &encoded).contains("********"), "{encoded}");
        }
    }

    #[test]
    fn a_short_value_masks_no_other_text() {
        for value in ["", "1", "info", "{node}", "s{node}:7000"] {
            let text = "info: s1:7000 leads term 1…";
            assert_eq!(masked(value, text), text, "{value}");
        }
    }
}
