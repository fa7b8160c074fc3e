//! Judges a test by the assertions that it makes with the SDK of Antithesis, and takes the SDK's lines out of its output.

use crate::check::assertions::{Assertion, start};
use raftbox_programs::Outcome as Run;
use std::borrow::Cow;

/// The name of such a failure.
const PROPERTY: &str = "own-properties";

/// Returns a line for people. Of the SDK's lines, only violations remain.
pub(super) fn shown(line: &[u8]) -> Cow<'_, [u8]> {
    let Some((text, place)) = str::from_utf8(line).ok().and_then(|text| Some((text, start(text)?))) else {
        return line.into();
    };
    let violation = Assertion::of(text).and_then(|one| one.violation()).map(|what| format!("the program {what}\n"));
    format!("{}{}", &text[..place], violation.unwrap_or_default()).into_bytes().into()
}

/// Counts the assertions of a run, and returns the first violation with its name.
pub(super) fn judge(run: &mut Run) -> Option<(String, String)> {
    start(&String::from_utf8_lossy(&run.output))?;
    let (mut first, output) = (None, std::mem::take(&mut run.output));
    for line in output.split_inclusive(|byte| *byte == b'\n') {
        if let Some(assertion) = Assertion::of(&String::from_utf8_lossy(line)) {
            assertion.count(&mut run.assertions);
            first = first.or_else(|| assertion.violation());
        }
        run.output.extend(shown(line).as_ref());
    }
    if first.is_some() && run.output.ends_with(b"\nPASS\n") {
        run.output.splice(run.output.len() - b"PASS\n".len().., *b"FAIL\n");
    }
    first.map(|what| (PROPERTY.to_owned(), format!("the program {what}")))
}
