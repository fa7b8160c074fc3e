//! Matches the sentences of accounts, and checks their places in a source.

use std::path::Path;

/// Returns the texts for each `*` of a pattern, if the whole text fits it. Each is as short as possible.
pub(super) fn fits<'a>(text: &'a str, pattern: &str) -> Option<Vec<&'a str>> {
    let Some((head, tail)) = pattern.split_once('*') else { return (text == pattern).then(Vec::new) };
    let text = text.strip_prefix(head)?;
    let mut ends = text.char_indices().map(|(end, _)| end).chain([text.len()]);
    ends.find_map(|end| Some([vec![&text[..end]], fits(&text[end..], tail)?].concat()))
}

/// Returns the milliseconds of a time such as `1.250 s`.
pub(super) fn millis(time: &str) -> Option<u64> {
    time.trim().strip_suffix(" s")?.replace('.', "").parse().ok()
}

/// Returns the text of a line in a file of Go or Rust, if it lies in a function with this name.
fn source_line(folder: &Path, file: &str, line: usize, function: &str) -> Result<String, String> {
    let text = std::fs::read_to_string(folder.join(file)).map_err(|error| format!("{file}: {error}"))?;
    let lines = Vec::from_iter(text.lines().take(line));
    let head = lines.iter().rfind(|line| line.starts_with("func ") || line.contains("fn "));
    let name = function.rsplit(['.', ':']).find(|part| !part.starts_with("func")).unwrap_or(function);
    let is_its = |head: &&&str| ['(', '<'].iter().any(|end| head.contains(&format!(" {name}{end}")));
    let own = head.filter(is_its).and(lines.get(line.wrapping_sub(1)));
    own.map(|own| (*own).into()).ok_or_else(|| format!("{file}:{line} is not in {function}"))
}

/// Checks a place of a lab, such as `raft.go:12 in Start`.
pub(super) fn check_place(place: &str, folder: &Path) -> Result<(), String> {
    let parts = fits(place, "*:* in *").ok_or_else(|| format!("{place:?} is no place"))?;
    source_line(folder, parts[0], parts[1].parse().unwrap_or(0), parts[2]).map(drop)
}

/// Checks that each call of a line's stacks is in its function, and that the first one does the action. `folder` has the source.
///
/// # Errors
/// If not.
pub fn check_sources(line: &serde_json::Value, folder: &Path) -> Result<(), String> {
    for source in line["source"].as_array().into_iter().flatten() {
        let mut words: &[&str] = match source["action"].as_str() {
            Some("write") => &["write", "truncate"],
            Some("create") => &["create", "open"],
            Some(action @ ("sync" | "rename" | "truncate" | "halt")) => &[action],
            _ => &[""],
        };
        for frame in source["stack"].as_array().into_iter().flatten() {
            let [function, file] = ["function", "file"].map(|key| frame[key].as_str().unwrap_or_default());
            let text =
                source_line(folder, file, frame["line"].to_string().parse().unwrap_or(0), function)?.to_lowercase();
            if !std::mem::replace(&mut words, &[""]).iter().any(|word| text.contains(word)) {
                return Err(format!("{text:?} is no {}", source["action"]));
            }
        }
    }
    Ok(())
}
