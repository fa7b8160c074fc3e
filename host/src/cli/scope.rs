//! Prints the scope of a result, and turns its conclusion into an exit code.

use super::paint::{BAD, DOUBT, GOOD, wrap};
use super::{Environment, Signal, code, interrupts};
use anstyle::Style;
use raftbox_event::printable;
use raftbox_tools::scope::{Gap, Scope, Topic};
use raftbox_tools::search::Conclusion;
use serde_json::{Value, json};
use std::io::{self, Write};

/// Returns the exit code of a run or a search.
pub(super) fn exit_code(conclusion: Conclusion) -> u8 {
    match conclusion {
        Conclusion::Failure => code::VIOLATED,
        Conclusion::FailedBuild => code::INPUT,
        Conclusion::NoResult => code::ABORTED,
        Conclusion::Interrupted => interrupts::received().map_or(code::ABORTED, Signal::code),
        Conclusion::Pass => code::WELL,
    }
}

/// The look of a conclusion in the text.
pub(super) struct Sign {
    pub(super) mark: char,
    pub(super) style: Style,
    /// The start of a last line of `go test`.
    pub(super) word: &'static str,
}

impl Sign {
    pub(super) fn of(conclusion: Conclusion) -> Self {
        match conclusion {
            Conclusion::Pass => Self { mark: '✓', style: GOOD, word: "ok  " },
            Conclusion::NoResult | Conclusion::Interrupted => Self { mark: '?', style: DOUBT, word: "?   " },
            Conclusion::Failure | Conclusion::FailedBuild => Self { mark: '✗', style: BAD, word: "FAIL" },
        }
    }
}

/// Returns a scope as JSON.
pub(super) fn json(scope: &Scope) -> Value {
    let counts =
        |topic| Value::Object(scope.of(topic).map(|(name, item)| (name.to_owned(), item.count.into())).collect());
    let excused =
        scope.of(Topic::Excused).map(|(name, item)| json!({ "ground": name, "count": item.count, "seed": item.seed }));
    let left_out =
        scope.of(Topic::LeftOut).map(|(name, item)| json!({ "name": name, "count": item.count, "reason": item.why }));
    let known = scope
        .of(Topic::Known)
        .map(|(name, item)| json!({ "name": name, "count": item.count, "seed": item.seed, "reason": item.why }));
    json!({
        "faults": counts(Topic::Fault), "rates": counts(Topic::Rate), "steps": counts(Topic::Step), "judged": counts(Topic::Property),
        "log_rules": counts(Topic::LogRule), "assertions": counts(Topic::Assertion), "reached": counts(Topic::Reached),
        "tests": scope.total(Topic::Test), "excused": Vec::from_iter(excused), "left_out": Vec::from_iter(left_out), "gaps": scope.gaps(),
        "built_with": Vec::from_iter(scope.of(Topic::Build).map(|(choice, _)| choice)),
        "known": Vec::from_iter(known),
        "off": Vec::from_iter(scope.off().map(|(property, needs)| json!({ "property": property, "needs": needs }))),
    })
}

/// Prints the excuses and the parts that were left out, and then those gaps that a report lacks.
pub(super) fn tell(
    scope: &Scope,
    lacks: &dyn Fn(&Gap) -> bool,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let gaps =
        scope.gaps().into_iter().filter(lacks).map(|gap| (if gap.prevents_pass { '?' } else { '·' }, gap.to_string()));
    for (mark, text) in scope.exceptions().into_iter().map(|text| ('·', text)).chain(gaps) {
        writeln!(out, "{DOUBT}{mark}{DOUBT:#} {}", wrap(&printable(&text), 2, environment.width))?;
    }
    Ok(())
}
