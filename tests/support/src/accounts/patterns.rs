//! Helpers for checking an account, the explanation that raftbox prints for a failure. They match its sentences against
//! patterns, and compare its source locations with the source files.

use std::path::Path;

/// Matches the whole text against a pattern, and returns the text that each `*` stands for. Each is as short as
/// possible. For example, `"raft.go:12 in Start"` and `"*:* in *"` give `["raft.go", "12", "Start"]`.
pub(super) fn fits<'a>(text: &'a str, pattern: &str) -> Option<Vec<&'a str>> {
    let Some((prefix, rest_of_pattern)) = pattern.split_once('*') else { return (text == pattern).then(Vec::new) };
    let text = text.strip_prefix(prefix)?;
    for end in text.char_indices().map(|(end, _)| end).chain([text.len()]) {
        if let Some(mut captures) = fits(&text[end..], rest_of_pattern) {
            captures.insert(0, &text[..end]);
            return Some(captures);
        }
    }
    None
}

/// Returns the milliseconds of a time such as `1.250 s`.
pub(super) fn millis(time: &str) -> Option<u64> {
    time.trim().strip_suffix(" s")?.replace('.', "").parse().ok()
}

/// Returns the text of a line in a file of Go or Rust, if it lies in a function with this name.
fn source_line(folder: &Path, file: &str, line: usize, function: &str) -> Result<String, String> {
    let text = std::fs::read_to_string(folder.join(file)).map_err(|error| format!("{file}: {error}"))?;
    let lines = Vec::from_iter(text.lines().take(line));

    // Go names a closure like `Raft.Start.func1`, so skip such parts.
    let name = function.rsplit(['.', ':']).find(|part| !part.starts_with("func")).unwrap_or(function);
    let declares_name = |signature: &str| ['(', '<'].iter().any(|end| signature.contains(&format!(" {name}{end}")));
    let last_signature = lines.iter().rfind(|line| line.starts_with("func ") || line.contains("fn "));
    match (last_signature, lines.get(line.wrapping_sub(1))) {
        (Some(signature), Some(code)) if declares_name(signature) => Ok((*code).into()),
        _ => Err(format!("{file}:{line} is not in {function}")),
    }
}

/// Checks that a location such as `raft.go:12 in Start` is inside the function that it names.
pub(super) fn check_place(place: &str, folder: &Path) -> Result<(), String> {
    let parts = fits(place, "*:* in *").ok_or_else(|| format!("{place:?} is no place"))?;
    source_line(folder, parts[0], parts[1].parse().unwrap_or(0), parts[2]).map(drop)
}

/// Checks the stack traces that one line of an account has in its JSON. `folder` has the source files.
///
/// # Errors
/// If a frame is not in its function, or the code of the innermost frame does not mention the action, such as `sync`.
pub fn check_sources(line: &serde_json::Value, folder: &Path) -> Result<(), String> {
    for source in line["source"].as_array().into_iter().flatten() {
        let action_words: &[&str] = match source["action"].as_str() {
            Some("write") => &["write", "truncate"],
            Some("create") => &["create", "open"],
            Some(action @ ("sync" | "rename" | "truncate" | "halt")) => &[action],
            // Any code contains the empty word.
            _ => &[""],
        };
        for (depth, frame) in source["stack"].as_array().into_iter().flatten().enumerate() {
            let function = frame["function"].as_str().unwrap_or_default();
            let file = frame["file"].as_str().unwrap_or_default();
            let line_number = frame["line"].to_string().parse().unwrap_or(0);
            let code = source_line(folder, file, line_number, function)?.to_lowercase();
            if depth == 0 && !action_words.iter().any(|word| code.contains(word)) {
                return Err(format!("{code:?} is no {}", source["action"]));
            }
        }
    }
    Ok(())
}
