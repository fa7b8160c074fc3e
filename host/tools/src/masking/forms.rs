//! Returns the forms in which a program can print a value: its parts, and their encodings.
//!
//! | value | parts, besides each line and word |
//! |---|---|
//! | `host=db;password=hunter2` | `db` and `hunter2`, but not the key `password` |
//! | `{"token":"hunter2"}` | `hunter2` |
//! | `pg://kv:hunter%3F2@db/orders` | `hunter%3F2` and `hunter?2`, but not the plain word `orders` of the path |
//! | `Basic a3Y6aHVudGVyMg==` | `kv:hunter2` and `hunter2` |

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::Value;
use std::collections::BTreeSet;

/// The characters between the fields of a list, a cookie, a query or a connection string.
const FIELD_SEPARATORS: &str = ",;&?";

/// The further characters between the parts of a field.
const PART_SEPARATORS: &str = "=:@#|\"'{}[]()<>";

/// The characters that percent encoding replaces in the value of a query.
const IN_QUERY: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The same for Go's segment of a path, and for its password of a URL.
const IN_PATH: &AsciiSet = &IN_QUERY.remove(b'$').remove(b'&').remove(b'+').remove(b'=').remove(b':').remove(b'@');
const IN_LOGIN: &AsciiSet = &IN_QUERY.remove(b'$').remove(b'&').remove(b'+').remove(b'=').remove(b',').remove(b';');

/// Returns the parts of a value, also those that it has in encoded form.
pub(super) fn parts(value: &str) -> BTreeSet<String> {
    let mut texts = vec![value.to_owned()];
    texts.extend(basic_login(value));
    if let Ok(json) = serde_json::from_str(value) {
        add_json_texts(json, &mut texts);
    }

    let mut parts = BTreeSet::new();
    for part in texts.iter().flat_map(|text| text.lines()).flat_map(parts_of_line) {
        parts.insert(part.to_owned());
        parts.extend(percent_decode_str(part).decode_utf8().map(String::from));
    }
    parts
}

/// A password can have separators itself. So a line is split in several ways, from coarse to fine.
fn parts_of_line(line: &str) -> Vec<&str> {
    let ends_field = |letter: char| letter.is_whitespace() || FIELD_SEPARATORS.contains(letter);
    let ends_part = |letter: char| ends_field(letter) || PART_SEPARATORS.contains(letter);

    let mut parts = vec![line];
    parts.extend(line.split([',', ' ']).filter_map(password_in));
    parts.extend(line.split(['\'', '"']).skip(1).step_by(2).filter(|_| line.contains("='") || line.contains("=\"")));

    let fields = line.split_whitespace().chain(line.split(';')).chain(line.split(',')).chain(line.split(ends_field));
    for field in fields.map(str::trim).filter(|field| !field.ends_with([':', '=']) || is_padded(field)) {
        let value = field.split_once('=').map(|(_, value)| value).filter(|value| !value.trim_matches('=').is_empty());
        parts.push(value.unwrap_or(field));
    }

    let mut keys = Vec::new();
    let mut rest = line;
    while !rest.is_empty() {
        let (part, after) = rest.split_at(rest.find(ends_part).unwrap_or(rest.len()));
        if follows_key(after) {
            keys.push(part);
        } else {
            // Most pieces of a path or a host name are ordinary words.
            let is_word = |piece: &str| piece.chars().all(|letter| matches!(letter, 'a'..='z' | '-' | '_' | '.' | '/'));
            parts.extend(part.split('/').chain(part.split(['/', '.'])).filter(|piece| !is_word(piece)));
            parts.push(part);
        }
        rest = after.strip_prefix(ends_part).unwrap_or(after);
    }
    parts.retain(|part| *part == line || !keys.contains(part));
    parts
}

/// Whether a text ends with the padding of base64.
fn is_padded(text: &str) -> bool {
    text.ends_with('=') && text.len().is_multiple_of(4)
}

/// Whether the part before this text is the name of a key, or the scheme of a URL.
fn follows_key(text: &str) -> bool {
    // A `=` without a value can be the padding of base64.
    let starts_value = |letter: char| letter != '=' && !letter.is_whitespace() && !",;&@:}])".contains(letter);
    let has_value = text.strip_prefix('=').is_some_and(|value| value.starts_with(starts_value) && value.len() > 1);
    let is_closing_quote = ["=\",", "=\"}", "=\"]", "=\";"].iter().any(|end| text.starts_with(end));
    (has_value && !is_closing_quote) || ["\":", ": ", " = ", "://"].iter().any(|start| text.starts_with(start))
}

/// Returns the password in a text such as `postgres://user:password@host` or `user:password@tcp(host)`.
fn password_in(address: &str) -> Option<&str> {
    let (login, _) = address.rsplit_once('@')?;
    let login = login.split_once("://").map_or(login, |(_, login)| login);
    Some(login.split_once(':')?.1)
}

/// Decodes HTTP's basic authentication. Returns a line with `user:password`, and one with the password.
fn basic_login(value: &str) -> Option<String> {
    let encoded = value.split_whitespace().skip_while(|word| !word.eq_ignore_ascii_case("basic")).nth(1)?;
    let login = String::from_utf8(STANDARD_NO_PAD.decode(encoded.trim_end_matches('=')).ok()?).ok()?;
    let (_, password) = login.split_once(':')?;
    Some(format!("{login}\n{password}"))
}

fn add_json_texts(json: Value, texts: &mut Vec<String>) {
    match json {
        Value::String(text) => texts.push(text),
        Value::Array(items) => items.into_iter().for_each(|item| add_json_texts(item, texts)),
        Value::Object(fields) => fields.into_values().for_each(|field| add_json_texts(field, texts)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Returns a text itself, and as JSON, a URL and base64 have it.
pub(super) fn encodings(text: &str) -> Vec<String> {
    let quoted = Value::from(text).to_string();
    let in_json = &quoted[1..quoted.len() - 1];
    let escape = |json: String, letter: char| json.replace(letter, &format!("\\u{:04x}", u32::from(letter)));
    let in_json_of_go = ['<', '>', '&', '\u{2028}', '\u{2029}'].into_iter().fold(in_json.to_owned(), escape);

    let in_urls = [IN_QUERY, IN_PATH, IN_LOGIN].map(|replaced| utf8_percent_encode(text, replaced).to_string());
    let in_form = in_urls[0].replace("%20", "+");

    let mut forms = vec![text.to_owned(), in_json.to_owned(), in_json_of_go, in_form];
    forms.extend(in_urls.into_iter().chain(base64_forms(text)));
    forms
}

/// Returns the characters that a text gives inside base64, as in HTTP's basic authentication.
///
/// Base64 encodes groups of three bytes, so they depend on the number of bytes before the text.
fn base64_forms(text: &str) -> [String; 3] {
    [0, 1, 2].map(|bytes_before: usize| {
        let bytes = [&[0; 2][..bytes_before], text.as_bytes()].concat();
        // A character has six bits. Those at both ends also have bits of the neighbours.
        STANDARD_NO_PAD.encode(&bytes)[(bytes_before * 8).div_ceil(6)..bytes.len() * 8 / 6].to_owned()
    })
}
