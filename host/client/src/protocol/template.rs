//! The placeholders of keys and values in the user's templates, such as `PUT /{key} {value:base64}`.

use super::split_first_word;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use raftbox_scenario::placeholder::{BASE64, replace};

/// Replaces a placeholder, and its form in Base64. `name` has no braces.
pub(super) fn fill(template: &str, name: &str, text: &str) -> String {
    let encoded_placeholder = format!("{{{name}{BASE64}}}");
    let filled = replace(template, &format!("{{{name}}}"), text);
    if filled.contains(&encoded_placeholder) {
        replace(&filled, &encoded_placeholder, &BASE64_STANDARD.encode(text))
    } else {
        filled
    }
}

/// Whether the values in an HTTP template can be long texts.
pub(super) fn allows_padding(template: &str) -> bool {
    let (_method, rest) = split_first_word(template);
    let (path, body) = split_first_word(rest);
    !path.contains("{value") && !is_json_number(body, "{value}") && !is_json_number(body, "{old}")
}

/// Whether a body is JSON that has a placeholder without quotation marks, as in `{"v": {value}}`.
fn is_json_number(body: &str, placeholder: &str) -> bool {
    // A placeholder alone also begins with a brace.
    let is_json = body.starts_with(['{', '[']) && body != placeholder;
    is_json && body.contains(placeholder) && !body.contains(&format!("\"{placeholder}\""))
}
