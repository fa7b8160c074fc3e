//! Prints the limits of a result, and the mark of its conclusion.
//!
//! The *scope* of a run or a search counts each requested fault and check. A *gap* is one that did not happen as
//! requested. Some gaps prevent a pass, and the others are warnings. An *excuse* is a reason why a failure does not
//! count. The conclusion sums up the failures and the gaps in one word, such as "pass" or "no result".

use super::paint::{BAD, DOUBT, GOOD};
use super::screen::{Detail, Screen, Verbosity};
use anstyle::Style;
use raftbox_event::Micros;
use raftbox_event::units::seconds;
use raftbox_scenario::judgement::{Acceptance, Failure};
use raftbox_tools::scope::{Gap, Scope, Topic};
use raftbox_tools::search::Conclusion;

/// The look of a conclusion in the text.
pub(crate) struct Sign {
    pub(crate) mark: char,
    pub(crate) style: Style,
    /// The first word of the result line of `go test`, such as `ok` or `FAIL`.
    pub(crate) word: &'static str,
}

impl Sign {
    pub(crate) fn of(conclusion: Conclusion) -> Self {
        match conclusion {
            Conclusion::Pass => Self { mark: '✓', style: GOOD, word: "ok  " },
            Conclusion::NoResult | Conclusion::Interrupted => Self { mark: '?', style: DOUBT, word: "?   " },
            Conclusion::Failure | Conclusion::FailedBuild => Self { mark: '✗', style: BAD, word: "FAIL" },
        }
    }
}

/// Returns the last line of a single run, in the form of `go test`.
pub(crate) fn status_line(name: &str, conclusion: Conclusion, simulated_time: Micros) -> String {
    let word = Sign::of(conclusion).word;
    format!("{word}\t{name}\t{}", seconds(simulated_time).replace(' ', ""))
}

/// If a library has caused some failures, adds the `[[known]]` tables with which a cluster file accepts them.
pub(crate) fn add_acceptance<'a>(screen: &mut Screen, failures: impl IntoIterator<Item = &'a Failure>) {
    if let Some(Acceptance { advice, tables }) = Acceptance::of(failures) {
        screen.add(screen.marked('·', DOUBT, &advice) + &tables);
    }
}

/// Adds the excuses and the gaps that `is_relevant` selects. If the text gets too long, it drops their remedies, but
/// never their names.
pub(crate) fn add_limits(screen: &mut Screen, scope: &Scope, is_pass: bool, is_relevant: &dyn Fn(&Gap) -> bool) {
    let (blocking, warnings): (Vec<Gap>, Vec<Gap>) =
        scope.gaps().into_iter().filter(is_relevant).partition(|gap| gap.prevents_pass);

    // The short text has excuses only for a pass, which they weaken. Below a failure, readers would mistake them for a
    // part of its cause.
    let excuses = Vec::from_iter(scope.items(Topic::Excused).map(|(excuse, _)| excuse));
    if (is_pass || screen.verbosity == Verbosity::Full) && !excuses.is_empty() {
        let sentences = scope.excuse_lines().map(|line| screen.marked('·', DOUBT, &line)).collect();
        screen.add_by_verbosity(sentences, screen.marked('·', DOUBT, &format!("excused: {}", excuses.join("; "))));
        for line in scope.last_lines() {
            screen.add(screen.marked('·', DOUBT, &line));
        }
    }

    for limit in scope.limits(&warnings) {
        let whole = String::from_iter(limit.sentences.iter().map(|sentence| screen.marked('·', DOUBT, sentence)));
        match limit.names {
            Some(names) => screen.add_either(whole, Detail::Remedy, screen.marked('·', DOUBT, &names)),
            None => screen.add(whole),
        }
    }
    for gap in blocking {
        screen.add(screen.marked('?', DOUBT, &gap.to_string()));
    }
}
