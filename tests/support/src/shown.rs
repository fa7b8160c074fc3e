//! Compares the output that the manual shows with the real output.

/// Returns the first shown line that the output lacks. The lines must come in order, with any others between them.
///
/// `...` stands for any part of a line. A line that is empty, or has only `...`, needs no output.
#[must_use]
pub fn missing_line<'a>(shown: &'a str, output: &str) -> Option<&'a str> {
    let mut output = output.lines();
    let mut shown = shown.lines().filter(|line| !matches!(line.trim(), "" | "..."));
    shown.find(|shown| !output.any(|line| matches(shown.trim_end(), line.trim_end())))
}

/// Whether a shown line stands for the whole of this line. For example, `seed ... failed` matches `seed 12 failed`.
fn matches(shown: &str, line: &str) -> bool {
    let Some((prefix, after_prefix)) = shown.split_once("...") else { return shown == line };
    let (middle, suffix) = after_prefix.rsplit_once("...").unwrap_or(("", after_prefix));
    let Some(mut rest) = line.strip_prefix(prefix).and_then(|rest| rest.strip_suffix(suffix)) else { return false };
    for part in middle.split("...") {
        let Some((_, after_part)) = rest.split_once(part) else { return false };
        rest = after_part;
    }
    true
}
