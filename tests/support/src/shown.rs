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

/// Whether a shown line stands for the whole of this line.
fn matches(shown: &str, line: &str) -> bool {
    let Some((start, shown)) = shown.split_once("...") else { return shown == line };
    let (middle, end) = shown.rsplit_once("...").unwrap_or(("", shown));
    let rest = line.strip_prefix(start).and_then(|rest| rest.strip_suffix(end));
    let after = |rest| middle.split("...").try_fold(rest, |rest: &str, part| Some(rest.split_once(part)?.1));
    rest.and_then(after).is_some()
}
