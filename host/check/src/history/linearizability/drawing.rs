//! A counterexample as a picture (SVG): a lane for each process, and a bar for each operation from its request to its
//! answer.
//!
//! The picture shows the key of the counterexample, from the first operation of the conflict to the impossible answer.
//! Bars are as wide as their text. Their ends are in the order of the history, but not to scale.

use super::{Counterexample, explain};
use crate::history::{History, Operation, shown};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// The beginning of a picture, and of a page.
pub const PICTURE_MARK: &str = "<svg xmlns=\"http://www.w3.org/2000/svg\" data-of=\"raftbox check\"";
pub const PAGE_MARK: &str = "<!doctype html>\n<!-- raftbox check -->";

/// The most operations that are drawn.
const DRAWN_MAX: usize = 60;

/// Sizes in pixels: a letter, a lane, a bar, the space between two ends, the space for the names of lanes, the margin.
const LETTER: usize = 8;
const LANE: usize = 44;
const BAR: usize = 28;
const GAP: usize = 14;
const NAMES: usize = 110;
const MARGIN: usize = 16;
/// The height of the title and of the legend.
const TITLE: usize = 52;
const LEGEND: usize = 44;

/// Colours for light and dark mode. A bar's outline and its sign repeat the information of its colour.
const STYLE: &str = "\
svg{color-scheme:light dark;--paper:#fff;--ink:#14181f;--faint:#566171;--line:#dde2e9;--fill:#eef1f5;--bad:#c8321f;\
--bad-soft:#fdebe7;--wrote:#2456e6;background:var(--paper);font:13px ui-monospace,Menlo,Consolas,monospace}\
@media(prefers-color-scheme:dark){svg{--paper:#0e1116;--ink:#e9edf2;--faint:#9aa6b5;--line:#29313b;--fill:#161b22;\
--bad:#ff8673;--bad-soft:#3c1c18;--wrote:#7aa2ff}}\
text{fill:var(--ink)}.faint{fill:var(--faint)}.title{font-weight:700}.lane{stroke:var(--line)}\
rect{fill:var(--fill);stroke:var(--faint)}.conflict rect{fill:var(--bad-soft);stroke:var(--bad);stroke-width:2}\
.culprit rect{fill:var(--bad);stroke:var(--bad)}.culprit text{fill:var(--paper);font-weight:700}\
.wrote rect{stroke:var(--wrote);stroke-width:2}.open rect{stroke-dasharray:5 4}";

#[derive(Clone, Copy, PartialEq, Eq)]
enum OperationRole {
    Culprit,
    Conflict,
    Wrote,
    Other,
}

impl OperationRole {
    /// The class of the bar, the sign before its text, and its meaning.
    fn marks(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Culprit => ("culprit", "✗ ", "no order explains this answer"),
            Self::Conflict => ("conflict", "! ", "conflicts with it"),
            Self::Wrote => ("wrote", "= ", "wrote a value that these read"),
            Self::Other => ("other", "", "other operation of this key"),
        }
    }
}

/// An operation that is drawn, with the pixels where its bar begins and ends.
struct Bar<'a> {
    operation: &'a Operation,
    part: OperationRole,
    from: usize,
    to: usize,
}

impl Bar<'_> {
    fn text(&self) -> String {
        let (call, answer) = self.operation.words();
        format!("{}{call} → {}", self.part.marks().1, answer.as_deref().unwrap_or("no answer"))
    }
}

fn width(text: &str) -> usize {
    text.chars().count() * LETTER
}

/// Escapes a text for HTML and SVG.
pub fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// The operations in the picture, and the number of operations of this key and time that do not fit.
fn chosen<'a>(history: &'a History, found: &Counterexample) -> (Vec<Bar<'a>>, usize) {
    let part = |place: &usize| match place {
        place if *place == found.culprit => OperationRole::Culprit,
        place if found.conflict.contains(place) => OperationRole::Conflict,
        place if found.seen.contains(place) => OperationRole::Wrote,
        _ => OperationRole::Other,
    };
    let culprit = &history.operations[found.culprit];
    let end = culprit.answered.as_ref().map_or(u64::MAX, |(answered, _)| *answered);
    let named = found.conflict.iter().chain(&found.seen).chain([&found.culprit]);
    let start = named.map(|place| history.operations[*place].asked).min().unwrap_or_default();
    let is_there = |place: &usize| {
        let one = &history.operations[*place];
        let answered = one.answered.as_ref().map_or(u64::MAX, |(answered, _)| *answered);
        one.key == culprit.key && one.asked < end && answered >= start
    };
    let mut places: Vec<usize> = (0..history.operations.len()).filter(is_there).collect();
    // The operations of the counterexample come first, then the last ones.
    places.sort_by_key(|place| (part(place) == OperationRole::Other, std::cmp::Reverse(*place)));
    let more = places.len().saturating_sub(DRAWN_MAX);
    places.truncate(DRAWN_MAX);
    places.sort_unstable();
    let bar = |place: &usize| Bar { operation: &history.operations[*place], part: part(place), from: 0, to: 0 };
    (places.iter().map(bar).collect(), more)
}

/// Places the ends of all bars in the order of the history. Returns the total width.
fn arrange(bars: &mut [Bar<'_>], last: u64) -> usize {
    let mut ends: BTreeMap<u64, (usize, bool)> = BTreeMap::new();
    for (number, bar) in bars.iter().enumerate() {
        ends.insert(bar.operation.asked, (number, true));
        if let Some((answered, _)) = bar.operation.answered.as_ref().filter(|(answered, _)| *answered <= last) {
            ends.insert(*answered, (number, false));
        }
    }
    let mut x = MARGIN + NAMES;
    for (number, begins) in ends.into_values() {
        let bar = &mut bars[number];
        if begins {
            bar.from = x;
        } else {
            x = x.max(bar.from + width(&bar.text()) + GAP);
            bar.to = x;
        }
        x += GAP;
    }
    // A bar that ends later, or never, continues to the edge.
    for bar in bars.iter() {
        if bar.to == 0 {
            x = x.max(bar.from + width(&bar.text()) + GAP);
        }
    }
    bars.iter_mut().filter(|bar| bar.to == 0).for_each(|bar| bar.to = x);
    x + MARGIN
}

/// The sentence above a counterexample.
fn headline(history: &History, found: &Counterexample) -> String {
    format!("{} is not linearizable", shown(&history.operations[found.culprit].key))
}

/// Draws a counterexample with its headline; `place` names a place of the recording.
#[must_use]
pub fn draw(history: &History, found: &Counterexample, place: &dyn Fn(u64) -> String) -> String {
    picture(history, found, place, TITLE)
}

/// Draws a counterexample. The headline is left out if `top`, the height above the lanes, has no space for it.
fn picture(history: &History, found: &Counterexample, place: &dyn Fn(u64) -> String, top: usize) -> String {
    let (mut bars, more) = chosen(history, found);
    let culprit = &history.operations[found.culprit];
    let last = culprit.answered.as_ref().map_or(u64::MAX, |(answered, _)| *answered);
    let wide = arrange(&mut bars, last);
    let lanes: Vec<u64> = bars.iter().map(|bar| bar.operation.process).collect::<BTreeSet<_>>().into_iter().collect();
    let title = headline(history, found);
    let below = match more {
        0 => String::new(),
        more => format!("{more} more operations of this key are not drawn"),
    };
    let legend = [OperationRole::Culprit, OperationRole::Conflict, OperationRole::Wrote]
        .map(|part| format!("{}{}", part.marks().1, part.marks().2));
    let legend = legend.join("    ");
    let wide = wide.max(2 * MARGIN + width(&legend)).max(2 * MARGIN + width(&title));
    let high = top + lanes.len() * LANE + LEGEND + if more > 0 { LEGEND / 2 } else { 0 };
    let said = explain(history, found, place).join("\n");
    let mut svg = format!(
        "{PICTURE_MARK} width=\"{wide}\" height=\"{high}\" viewBox=\"0 0 {wide} {high}\" \
         role=\"img\">\n<title>{}</title>\n<desc>{}</desc>\n<style>{STYLE}</style>\n",
        escaped(&title),
        escaped(&said)
    );
    let mut line = |text: String| {
        svg += &text;
        svg.push('\n');
    };
    if top == TITLE {
        line(format!("<text class=\"title\" x=\"{MARGIN}\" y=\"30\">{}</text>", escaped(&title)));
    }
    let middle = |process: u64| top + lanes.partition_point(|other| *other < process) * LANE + LANE / 2;
    for process in &lanes {
        let (y, end) = (middle(*process), wide - MARGIN);
        line(format!("<line class=\"lane\" x1=\"{}\" x2=\"{end}\" y1=\"{y}\" y2=\"{y}\"/>", MARGIN + NAMES));
        line(format!("<text class=\"faint\" x=\"{MARGIN}\" y=\"{}\">process {process}</text>", y + 4));
    }
    for bar in &bars {
        line(drawn(bar, middle(bar.operation.process), place));
    }
    let y = top + lanes.len() * LANE + LEGEND / 2;
    line(format!("<text class=\"faint\" x=\"{MARGIN}\" y=\"{y}\" xml:space=\"preserve\">{legend}</text>"));
    if more > 0 {
        line(format!("<text class=\"faint\" x=\"{MARGIN}\" y=\"{}\">{below}</text>", y + LEGEND / 2));
    }
    svg + "</svg>\n"
}

/// A bar with its text, and its times as a tooltip.
fn drawn(bar: &Bar<'_>, middle: usize, place: &dyn Fn(u64) -> String) -> String {
    let (class, _, meaning) = bar.part.marks();
    let open = if bar.operation.answered.is_none() { " open" } else { "" };
    let asked = place(bar.operation.asked);
    let answered = bar.operation.answered.as_ref().map_or_else(|| "no answer".into(), |(answered, _)| place(*answered));
    let mut group = format!("<g class=\"{class}{open}\">");
    let (x, y, wide) = (bar.from, middle - BAR / 2, bar.to - bar.from);
    let when = escaped(&format!("{asked} to {answered}: {meaning}"));
    let _ =
        write!(group, "<title>{when}</title><rect x=\"{x}\" y=\"{y}\" width=\"{wide}\" height=\"{BAR}\" rx=\"5\"/>");
    let _ = write!(group, "<text x=\"{}\" y=\"{}\">{}</text></g>", x + GAP / 2, middle + 4, escaped(&bar.text()));
    group
}

/// The same picture in a page, with the explanation as text below it.
#[must_use]
pub fn page(history: &History, found: &Counterexample, place: &dyn Fn(u64) -> String) -> String {
    let words = escaped(&explain(history, found, place).join("\n"));
    let title = escaped(&headline(history, found));
    let style = "body{font:15px/1.5 system-ui,sans-serif;margin:16px;color-scheme:light dark}\
                 main div{overflow-x:auto}pre{white-space:pre-wrap}";
    format!(
        "{PAGE_MARK}\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n<title>{title}</title>\n<style>{style}</style>\n\
         <main>\n<h1>{title}</h1>\n<div tabindex=\"0\" role=\"region\" aria-label=\"operations\">{}</div>\n\
         <pre>{words}</pre>\n</main>\n</html>\n",
        picture(history, found, place, 0)
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::linearizability::{Options, Verdict, check};
    use crate::history::{Answer, Call};

    #[test]
    fn a_bar_spans_its_text_and_users_text_stays_text() {
        let operation =
            |process, call, asked, answered| Operation { process, key: b"<x>".to_vec(), call, asked, answered };
        let operations = vec![
            operation(1, Call::Put(b"a&b".to_vec()), 1, Some((4, Answer::Done))),
            operation(3, Call::Put(b"c".to_vec()), 2, None),
            operation(2, Call::Get, 5, Some((6, Answer::Value(None)))),
            operation(2, Call::Get, 7, Some((8, Answer::Value(None)))),
        ];
        let history = History { operations, empty_is_absent: false };
        let Verdict::Not(found) = check(&history, Options::default()).verdict else { panic!("a stale read") };
        let (mut bars, more) = chosen(&history, &found);
        arrange(&mut bars, 6);
        assert_eq!((bars.len(), more), (3, 0), "the last one came later");
        assert!(bars.iter().all(|bar| bar.to - bar.from >= width(&bar.text())));
        assert!(bars[2].from > bars[0].to, "it was asked after that answer");
        let svg = draw(&history, &found, &|place| format!("line {place}"));
        assert!(svg.contains("put &quot;a&amp;b&quot;") && !svg.contains("<x>"), "{svg}");
        assert!(svg.contains("line 5 to line 6: no order explains this answer"), "{svg}");
        assert!(page(&history, &found, &|place| place.to_string()).contains(&svg[..40]));
    }
}
