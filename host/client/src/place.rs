//! Finds a field in a reply, by a *place* that the user's cluster file names.
//!
//! ```text
//! item.value                 {"item": {"value": "17"}}
//! items.0.value              {"items": [{"value": "17"}]}
//! items.[name={key}].value   {"items": [{"name": "k1", …}, {"name": "k0", "value": "17"}]}
//! value:base64               {"value": "MTc="}
//! :base64                    MTc=
//! header:ETag                the header of that name
//! ```

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use raftbox_observe::setup_state::Captured;
use raftbox_scenario::placeholder::{self, BASE64};
use serde_json::Value;
use std::collections::BTreeMap;

const HEADER: &str = "header:";

/// The parts of a reply in which a place can be.
#[derive(Clone, Copy)]
pub(crate) struct Parts<'a> {
    pub(crate) body: &'a str,
    /// The whole reply, which begins with its headers if it is HTTP.
    pub(crate) bytes: &'a [u8],
}

/// A place whose placeholders are filled.
pub(crate) struct Place {
    path: String,
    is_base64: bool,
}

impl Place {
    pub(crate) fn new(template: &str, key: &str) -> Self {
        let filled = placeholder::unescape(template).replace("{key}", key);
        let filled = filled.replace("{key:base64}", &BASE64_STANDARD.encode(key));
        match filled.strip_suffix(BASE64) {
            Some(path) => Self { path: path.to_owned(), is_base64: true },
            None => Self { path: filled, is_base64: false },
        }
    }

    /// Returns the text at this place, unless that is absent or empty. A body that is no JSON counts as a whole.
    pub(crate) fn find(&self, reply: Parts<'_>) -> Option<String> {
        if let Some(name) = self.path.strip_prefix(HEADER) {
            return self.text_of(&Value::String(crate::http::header(reply.bytes, name.trim())?));
        }
        match serde_json::from_str(reply.body) {
            Ok(json) => self.find_in(&json),
            Err(_) => self.text_of(&Value::String(whole_body(reply.body)?)),
        }
    }

    pub(crate) fn find_in(&self, json: &Value) -> Option<String> {
        self.text_of(follow(json, &self.path)?)
    }

    fn text_of(&self, json: &Value) -> Option<String> {
        let text = if self.is_base64 { decoded(json) } else { plain_text(json) };
        if text.is_empty() || text == "null" { None } else { Some(text) }
    }
}

/// Returns a body as a value, unless it is empty.
pub(crate) fn whole_body(body: &str) -> Option<String> {
    let text = body.trim().trim_matches('"');
    if text.is_empty() || text == "null" { None } else { Some(text.to_owned()) }
}

/// Returns the fields of a reply that a table `capture` names, or a message about the first one that it lacks.
pub(crate) fn capture(places: &BTreeMap<String, String>, key: &str, reply: Parts<'_>) -> Result<Captured, String> {
    let is_json = serde_json::from_str::<Value>(reply.body).is_ok();
    let mut captured = Captured::new();
    for (name, template) in places {
        let place = Place::new(template, key);
        let can_be_there = is_json || place.path.is_empty() || place.path.starts_with(HEADER);
        let Some(text) = place.find(reply).filter(|_| can_be_there) else {
            let body = crate::operation::excerpt(&reply.body.replace("xx", ""));
            return Err(format!("`capture` finds no {name} at {template:?} in the reply {}", body.trim_end()));
        };
        captured.insert(name.clone(), text);
    }
    Ok(captured)
}

/// Returns the part of some JSON at a path.
pub(crate) fn follow<'a>(json: &'a Value, path: &str) -> Option<&'a Value> {
    if path.is_empty() {
        return Some(json);
    }
    if let Some((before, rest)) = path.split_once('[')
        && let Some((condition, after)) = rest.split_once(']')
        && let Some((field, wanted)) = condition.split_once('=')
    {
        let items = follow(json, before.trim_end_matches('.'))?.as_array()?;
        let item = items.iter().find(|item| follow(item, field).is_some_and(|value| plain_text(value) == wanted))?;
        return follow(item, after.trim_start_matches('.'));
    }
    json.pointer(&format!("/{}", path.replace('.', "/")))
}

fn plain_text(json: &Value) -> String {
    match json {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// Decodes a text, or each text in a list.
fn decoded(json: &Value) -> String {
    match json {
        Value::Null => String::new(),
        Value::Array(items) => Vec::from_iter(items.iter().map(decoded)).join(" "),
        other => decode_base64(&plain_text(other)),
    }
}

/// Decodes a value. A text that is no Base64 becomes a value that no client has written.
pub(crate) fn decode_base64(text: &str) -> String {
    match BASE64_STANDARD.decode(text) {
        Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
        Err(_) => format!("no base64: {text}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEAD: &[u8] = b"HTTP/1.1 200 OK\r\netag: \"9\"\r\n\r\n";

    #[test]
    fn a_place_is_a_path_a_choice_in_a_list_or_a_header() {
        for (template, body, expected) in [
            ("item.value", r#"{"item": {"value": 17}}"#, Some("17")),
            ("0.Value:base64", r#"[{"Value": "MTc="}]"#, Some("17")),
            ("0.Value:base64", r#"[{"Value": null}]"#, None),
            ("v:base64", r#"{"v": "17?"}"#, Some("no base64: 17?")),
            ("all:base64", r#"{"all": ["MTc=", "MTg="]}"#, Some("17 18")),
            (":base64", "MTc=\n", Some("17")),
            ("r.[kv.k=a.b/{key}].kv.v", r#"{"r": [{"kv": {"k": "k0"}}, {"kv": {"k": "a.b/k0", "v": 5}}]}"#, Some("5")),
            ("[k={key:base64}].v", r#"[{"k": "azE=", "v": 4}, {"k": "azA=", "v": 5}]"#, Some("5")),
            ("[k={key}].v", r#"[{"k": "k00", "v": 4}]"#, None),
            ("header:ETag", "17", Some("\"9\"")),
            ("header:Version", "17", None),
        ] {
            let found = Place::new(template, "k0").find(Parts { body, bytes: HEAD });
            assert_eq!(found.as_deref(), expected, "{template}");
        }
    }

    #[test]
    fn a_capture_needs_its_field() {
        let capture_in = |place: &str, body| {
            capture(&[("token".into(), place.into())].into(), "k0", Parts { body, bytes: HEAD }).map(Vec::from_iter)
        };
        assert_eq!(capture_in("a.b", r#"{"a": {"b": "t"}}"#), Ok(vec![("token".into(), "t".into())]));
        assert_eq!(capture_in("", "t\n"), Ok(vec![("token".into(), "t".into())]));
        for body in [r#"{"a": {}}"#, "welcome"] {
            assert!(capture_in("a.b", body).unwrap_err().contains("finds no token"), "{body}");
        }
    }
}
