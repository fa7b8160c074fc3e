//! Reads the assertions of programs that use the SDK of Antithesis. Tests and clusters of servers both use this.
//!
//! The SDK prints a line of JSON, a *report*, when an assertion first holds, and when it first fails. Shortened:
//!
//! ```text
//! {"antithesis_assert": {"assert_type": "always", "message": "m", "hit": true, "must_hit": true, "condition": false}}
//! ```
//!
//! | field | meaning |
//! |---|---|
//! | `hit` | whether the program has reached the assertion; otherwise the line only declares it |
//! | `must_hit` | false for `Unreachable` and `AlwaysOrUnreachable`, which need not run |
//! | `condition` | the value of an `Always` or a `Sometimes` |

use crate::history::form::{Form, Reader, Syntax};
use raftbox_abi::note::PropertyKind;
use raftbox_event::printable;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The start of each line of the SDK, except those of a program's own events.
const SDK_PREFIX: &str = "{\"antithesis_";
/// The key of an assertion.
const ASSERTION_KEY: &str = "\"antithesis_assert\"";
/// Describes a line with that key and another form. The text follows the name of the program.
pub(crate) const UNREADABLE: &str = "prints an assertion that raftbox cannot read";
/// The most characters of the details of a violation.
const DETAILS_MAX: usize = 200;

/// For each assertion by its kind and name, the number of its reports, and of those in which it was true.
pub type Counts = BTreeMap<(String, String), [u64; 2]>;

/// A report of an assertion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assertion {
    kind: PropertyKind,
    /// Its message.
    pub name: String,
    /// Its value, unless the line only declares it.
    value: Option<bool>,
    /// Whether it is an `AlwaysOrUnreachable`, which need not run.
    is_optional: bool,
    /// Its place in the source, and the values that the program has added.
    pub(crate) details: String,
}

/// Returns the offset at which the SDK's output begins in a line. The program may have left a line of its own
/// unfinished.
#[must_use]
pub fn start(line: &str) -> Option<usize> {
    line.find(SDK_PREFIX)
}

/// Reads each assertion in a line. An unreadable one is `None`.
pub(crate) fn parse_all(line: &str) -> impl Iterator<Item = Option<Assertion>> {
    line.match_indices(ASSERTION_KEY).map(|(key_offset, _)| {
        let object_offset = line[..key_offset].rfind('{')?;
        Assertion::from_json(&line[object_offset..])
    })
}

/// Returns a line of a test for people. Of the SDK's lines, only violations remain.
#[must_use]
pub fn shown(line: &[u8]) -> Cow<'_, [u8]> {
    let Ok(text) = str::from_utf8(line) else { return line.into() };
    let Some(sdk_offset) = start(text) else { return line.into() };

    let mut readable = text[..sdk_offset].to_owned();
    if let Some(violation) = Assertion::of(text).and_then(|assertion| assertion.violation()) {
        readable += &format!("the program {violation}\n");
    }
    readable.into_bytes().into()
}

/// Takes the SDK's lines out of the output of a test, and counts them. Returns the first violation.
pub fn take(output: &mut Vec<u8>, counts: &mut Counts) -> Option<String> {
    // Output without any line of the SDK stays as it is.
    start(&String::from_utf8_lossy(output))?;

    let mut first_violation = None;
    let raw_output = std::mem::take(output);
    for line in raw_output.split_inclusive(|byte| *byte == b'\n') {
        for assertion in parse_all(&String::from_utf8_lossy(line)) {
            // An unreadable report could hide a violation, so it counts as one.
            let Some(assertion) = assertion else {
                first_violation.get_or_insert_with(|| UNREADABLE.to_owned());
                continue;
            };
            assertion.count(counts);
            if first_violation.is_none() {
                first_violation = assertion.violation();
            }
        }
        output.extend(shown(line).as_ref());
    }
    first_violation.map(|violation| format!("the program {violation}"))
}

/// Describes the source line and the values of a report, as in " at a.go:3, with n = -1". Both are optional.
fn describe_details(report: &Form) -> String {
    let mut details = String::new();
    if let Some(location) = report.field("location")
        && let Some(path) = location.field("file").and_then(Form::name)
        && let Some(line) = location.field("begin_line")
    {
        let file_name = path.rsplit('/').next().unwrap_or(path);
        details = format!(" at {file_name}:{line}");
    }

    if let Some(Form::Map(pairs)) = report.field("details")
        && !pairs.is_empty()
    {
        let values: Vec<_> =
            pairs.iter().map(|(key, value)| format!("{} = {value}", key.name().unwrap_or_default())).collect();
        details.extend(format!(", with {}", values.join(", ")).chars().take(DETAILS_MAX));
    }
    printable(&details).into_owned()
}

impl Assertion {
    /// Reads the first assertion in a line.
    #[must_use]
    pub fn of(line: &str) -> Option<Self> {
        parse_all(line).next()?
    }

    /// Reads the JSON object at the start of a text. Returns `None` if a needed field is missing or invalid.
    fn from_json(json: &str) -> Option<Self> {
        let object = Reader::new(json, Syntax::Json).read().ok()??;
        let report = object.field("antithesis_assert")?;
        let flag = |name: &str| match report.field(name)? {
            Form::Word(word) => word.parse::<bool>().ok(),
            _ => None,
        };

        let kind = match report.field("assert_type")?.name()? {
            "always" => PropertyKind::Always,
            "sometimes" => PropertyKind::Sometimes,
            "reachability" if flag("must_hit")? => PropertyKind::Reachable,
            "reachability" => PropertyKind::Unreachable,
            _ => return None,
        };

        // For the two kinds of reachability, the value `true` means that the program got there.
        let is_reachability = matches!(kind, PropertyKind::Reachable | PropertyKind::Unreachable);
        let value = if flag("hit")? { Some(is_reachability || flag("condition")?) } else { None };

        Some(Self {
            kind,
            name: printable(report.field("message")?.name()?).into_owned(),
            value,
            is_optional: kind == PropertyKind::Always && flag("must_hit") == Some(false),
            details: describe_details(report),
        })
    }

    /// Describes the violation, if this report is one. The text follows the name of the program.
    #[must_use]
    pub fn violation(&self) -> Option<String> {
        let Self { kind, name, value, details, .. } = self;
        match (kind, value) {
            (PropertyKind::Always, Some(false)) => Some(format!("violates the assertion \"{name}\"{details}")),
            (PropertyKind::Unreachable, Some(true)) => Some(format!("reaches the unreachable \"{name}\"{details}")),
            _ => None,
        }
    }

    /// Adds this report to the counts.
    pub fn count(&self, counts: &mut Counts) {
        // A declaration creates an entry without reports, which marks an assertion that has never run. An optional one
        // need not run.
        if self.is_optional && self.value.is_none() {
            return;
        }

        let [reports, true_reports] = counts.entry((self.kind.word().to_owned(), self.name.clone())).or_default();
        if let Some(value) = self.value {
            *reports += 1;
            *true_reports += u64::from(value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(kind: &str, [hit, must_hit, condition]: [bool; 3]) -> Assertion {
        let line = format!(
            r#"half a line{{"antithesis_assert":{{"hit":{hit},"must_hit":{must_hit},"assert_type":"{kind}","message":"m",
            "condition":{condition},"location":{{"file":"/src/a.go","begin_line":3}},"details":{{"n":-1}}}}}}"#
        );
        Assertion::of(&line).unwrap()
    }

    #[test]
    fn only_a_false_always_and_a_reached_unreachable_are_violations() {
        let always = read("always", [true, true, false]).violation();
        assert_eq!(always.as_deref(), Some("violates the assertion \"m\" at a.go:3, with n = -1"));
        assert!(read("reachability", [true, false, false]).violation().is_some());
        for (kind, flags) in [
            ("always", [true, true, true]),
            ("always", [false, true, false]),
            ("sometimes", [true, true, false]),
            ("reachability", [true, true, true]),
            ("reachability", [false, false, false]),
        ] {
            assert_eq!(read(kind, flags).violation(), None, "{kind} {flags:?}");
        }
        assert_eq!(Assertion::of(r#"{"antithesis_setup":{"status":"complete"}}"#), None);
        assert_eq!(Assertion::of(r#"{"antithesis_assert":{"hit":"#), None);
    }

    #[test]
    fn a_declaration_is_no_report() {
        let mut counts = Counts::new();
        read("always", [false; 3]).count(&mut counts);
        for flags in [[false, true, false], [true, true, false], [true, true, true]] {
            read("sometimes", flags).count(&mut counts);
        }
        // Only the two lines with `hit` count as reports, and one of them was true.
        assert_eq!(Vec::from_iter(counts), [(("sometimes".into(), "m".into()), [2, 1])]);
    }
}
