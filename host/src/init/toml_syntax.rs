//! Quotes the keys and values of the cluster file that `raftbox init` writes.

/// Returns a text as a value of TOML, in one line.
pub(super) fn quoted(text: &str) -> String {
    // The strings of JSON are valid in TOML, except for one control character.
    serde_json::Value::from(text).to_string().replace('\x7f', "\\u007f")
}

/// Returns a name as a key of TOML.
pub(super) fn key(name: &str) -> String {
    let is_bare =
        !name.is_empty() && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_".contains(letter));
    if is_bare { name.to_owned() } else { quoted(name) }
}
