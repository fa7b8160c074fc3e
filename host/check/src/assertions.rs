//! The assertions of programs that use the SDK of Antithesis. It prints a line of JSON when an assertion first holds, and first fails.

use crate::history::form::{Form, Reader, Syntax};
use raftbox_abi::note::PropertyKind;
use raftbox_event::printable;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The start of each line of the SDK, except those of a program's own events.
const START: &str = "{\"antithesis_";
/// The key of an assertion.
const KEY: &str = "\"antithesis_assert\"";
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

/// Returns the place at which the SDK's output begins in a line. The program may have left a line of its own unfinished.
#[must_use]
pub fn start(line: &str) -> Option<usize> {
    line.find(START)
}

/// Reads each assertion in a line. An unreadable one is `None`.
pub(crate) fn all_in(line: &str) -> impl Iterator<Item = Option<Assertion>> {
    line.match_indices(KEY).map(|(key, _)| Assertion::read(&line[line[..key].rfind('{')?..]))
}

/// Returns a line of a test for people. Of the SDK's lines, only violations remain.
#[must_use]
pub fn shown(line: &[u8]) -> Cow<'_, [u8]> {
    let Some((text, place)) = str::from_utf8(line).ok().and_then(|text| Some((text, start(text)?))) else {
        return line.into();
    };
    let violation = Assertion::of(text).and_then(|one| one.violation()).map(|what| format!("the program {what}\n"));
    format!("{}{}", &text[..place], violation.unwrap_or_default()).into_bytes().into()
}

/// Takes the SDK's lines out of the output of a test, and counts them. Returns the first violation.
pub fn take(output: &mut Vec<u8>, counts: &mut Counts) -> Option<String> {
    start(&String::from_utf8_lossy(output))?;
    let mut first = None;
    for line in std::mem::take(output).split_inclusive(|byte| *byte == b'\n') {
        for assertion in all_in(&String::from_utf8_lossy(line)) {
            assertion.iter().for_each(|assertion| assertion.count(counts));
            if first.is_none() {
                first = match assertion {
                    Some(assertion) => assertion.violation(),
                    None => Some(UNREADABLE.into()),
                };
            }
        }
        output.extend(shown(line).as_ref());
    }
    first.map(|what| format!("the program {what}"))
}

impl Assertion {
    /// Reads a line.
    #[must_use]
    pub fn of(line: &str) -> Option<Self> {
        all_in(line).next()?
    }

    fn read(json: &str) -> Option<Self> {
        let whole = Reader::new(json, Syntax::Json).read().ok()??;
        let all = whole.field("antithesis_assert")?;
        let is = |name: &str| match all.field(name)? {
            Form::Word(word) => word.parse::<bool>().ok(),
            _ => None,
        };
        let kind = match all.field("assert_type")?.name()? {
            "always" => PropertyKind::Always,
            "sometimes" => PropertyKind::Sometimes,
            "reachability" if is("must_hit")? => PropertyKind::Reachable,
            "reachability" => PropertyKind::Unreachable,
            _ => return None,
        };
        let is_visit = matches!(kind, PropertyKind::Reachable | PropertyKind::Unreachable);
        let place =
            all.field("location").and_then(|place| Some((place.field("file")?.name()?, place.field("begin_line")?)));
        let place = place.map(|(file, line)| format!(" at {}:{line}", file.rsplit('/').next().unwrap_or(file)));
        let values = match all.field("details") {
            Some(Form::Map(pairs)) if !pairs.is_empty() => {
                let each = pairs.iter().map(|(name, value)| format!("{} = {value}", name.name().unwrap_or_default()));
                format!(", with {}", Vec::from_iter(each).join(", ")).chars().take(DETAILS_MAX).collect()
            }
            _ => String::new(),
        };
        Some(Self {
            kind,
            is_optional: kind == PropertyKind::Always && is("must_hit") == Some(false),
            name: printable(all.field("message")?.name()?).into_owned(),
            value: if is("hit")? { Some(is_visit || is("condition")?) } else { None },
            details: printable(&(place.unwrap_or_default() + &values)).into_owned(),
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
        if self.is_optional && self.value.is_none() {
            return;
        }
        let [reports, held] = counts.entry((self.kind.word().to_owned(), self.name.clone())).or_default();
        (*reports, *held) = (*reports + u64::from(self.value.is_some()), *held + u64::from(self.value == Some(true)));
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
        assert_eq!(Vec::from_iter(counts), [(("sometimes".into(), "m".into()), [2, 1])]);
    }
}
