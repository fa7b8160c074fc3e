//! Draws a counterexample to linearizability as SVG: a lane for each process, and a bar for each operation from its
//! request to its answer.
//!
//! ```text
//! process 1   [ ! put "a" → done ]
//! process 2                         [ ✗ get → nothing ]
//! ```
//!
//! The *culprit* (✗) is the operation with the first impossible answer, and the *conflict* (!) are the operations that
//! contradict it. The picture shows their key, from the first of these operations to the impossible answer. Each bar is
//! at least as wide as its text. The ends of the bars are in the order of the history, but not to scale.

use super::{Counterexample, explain};
use crate::history::{History, Operation, shown};
use std::collections::{BTreeMap, BTreeSet};

/// The text with which each SVG picture begins.
pub const PICTURE_MARK: &str = "<svg xmlns=\"http://www.w3.org/2000/svg\" data-of=\"raftbox check\"";
/// The text with which each HTML page begins.
pub const PAGE_MARK: &str = "<!doctype html>\n<!-- raftbox check -->";

/// The most operations that are drawn.
const DRAWN_MAX: usize = 60;

// Sizes in pixels.
const LETTER_WIDTH: usize = 8;
const LANE_HEIGHT: usize = 44;
const BAR_HEIGHT: usize = 28;
/// The least distance between two ends of bars.
const GAP: usize = 14;
const LANE_NAME_WIDTH: usize = 110;
const MARGIN: usize = 16;
const TITLE_HEIGHT: usize = 52;
const LEGEND_HEIGHT: usize = 44;
/// The distance from the middle of a text down to its baseline.
const BASELINE_OFFSET: usize = 4;

/// Colours for light and dark mode. A bar's outline and its sign repeat the information of its colour.
pub(in crate::history) const STYLE: &str = "\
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

/// How the bars of one role look.
struct RoleStyle {
    css_class: &'static str,
    /// The sign before the text.
    sign: &'static str,
    meaning: &'static str,
}

impl OperationRole {
    fn style(self) -> RoleStyle {
        let (css_class, sign, meaning) = match self {
            Self::Culprit => ("culprit", "✗ ", "no order explains this answer"),
            Self::Conflict => ("conflict", "! ", "conflicts with it"),
            Self::Wrote => ("wrote", "= ", "wrote a value that these read"),
            Self::Other => ("other", "", "other operation of this key"),
        };
        RoleStyle { css_class, sign, meaning }
    }
}

/// An operation that is drawn. Its `left` and `right` edges are 0 until [`lay_out`] sets them.
struct Bar<'a> {
    operation: &'a Operation,
    role: OperationRole,
    left: usize,
    right: usize,
}

impl Bar<'_> {
    fn text(&self) -> String {
        let (call, answer) = self.operation.words();
        format!("{}{call} → {}", self.role.style().sign, answer.as_deref().unwrap_or("no answer"))
    }

    /// The first position at which the bar can end, so that its text fits.
    fn min_right(&self) -> usize {
        self.left + text_width(&self.text()) + GAP
    }
}

pub(in crate::history) fn text_width(text: &str) -> usize {
    text.chars().count() * LETTER_WIDTH
}

/// Escapes a text for HTML and SVG.
pub fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// Returns the bars of the picture, and the number of further operations of this key and time that do not fit.
fn select_bars<'a>(history: &'a History, found: &Counterexample) -> (Vec<Bar<'a>>, usize) {
    let role_of = |index: &usize| match index {
        _ if *index == found.culprit => OperationRole::Culprit,
        _ if found.conflict.contains(index) => OperationRole::Conflict,
        _ if found.seen.contains(index) => OperationRole::Wrote,
        _ => OperationRole::Other,
    };

    let culprit = &history.operations[found.culprit];
    let involved = found.conflict.iter().chain(&found.seen).chain([&found.culprit]);
    let start = involved.map(|index| history.operations[*index].asked).min().unwrap_or_default();
    let is_in_view = |index: &usize| {
        let operation = &history.operations[*index];
        operation.key == culprit.key && operation.asked < culprit.returned_at() && operation.returned_at() >= start
    };
    let mut indexes: Vec<usize> = (0..history.operations.len()).filter(is_in_view).collect();

    // Prefer the operations of the counterexample, and then the last ones.
    indexes.sort_by_key(|index| (role_of(index) == OperationRole::Other, std::cmp::Reverse(*index)));
    let omitted = indexes.len().saturating_sub(DRAWN_MAX);
    indexes.truncate(DRAWN_MAX);
    indexes.sort_unstable();

    let to_bar =
        |index: &usize| Bar { operation: &history.operations[*index], role: role_of(index), left: 0, right: 0 };
    (indexes.iter().map(to_bar).collect(), omitted)
}

/// Positions the edges of all bars in the order of the history, up to `end_time`. Returns the total width.
fn lay_out(bars: &mut [Bar<'_>], end_time: u64) -> usize {
    enum Edge {
        Left,
        Right,
    }
    let mut edges_by_time = BTreeMap::new();
    for (index, bar) in bars.iter().enumerate() {
        edges_by_time.insert(bar.operation.asked, (index, Edge::Left));
        if let Some((returned_at, _)) = bar.operation.answered
            && returned_at <= end_time
        {
            edges_by_time.insert(returned_at, (index, Edge::Right));
        }
    }

    let mut x = MARGIN + LANE_NAME_WIDTH;
    for (index, edge) in edges_by_time.into_values() {
        let bar = &mut bars[index];
        match edge {
            Edge::Left => bar.left = x,
            Edge::Right => {
                x = x.max(bar.min_right());
                bar.right = x;
            }
        }
        x += GAP;
    }

    // A bar that ends later, or never, continues to the right border.
    for bar in bars.iter().filter(|bar| bar.right == 0) {
        x = x.max(bar.min_right());
    }
    for bar in bars.iter_mut().filter(|bar| bar.right == 0) {
        bar.right = x;
    }
    x + MARGIN
}

/// The sentence above a counterexample.
fn headline(history: &History, found: &Counterexample) -> String {
    format!("{} is not linearizable", shown(&history.operations[found.culprit].key))
}

/// Draws a counterexample with its headline. `name_time` names a time of the history, for example as "line 7".
#[must_use]
pub fn draw(history: &History, found: &Counterexample, name_time: &dyn Fn(u64) -> String) -> String {
    picture(history, found, name_time, TITLE_HEIGHT)
}

/// Draws a counterexample. The headline is left out unless `top`, the height above the lanes, is `TITLE_HEIGHT`.
fn picture(history: &History, found: &Counterexample, name_time: &dyn Fn(u64) -> String, top: usize) -> String {
    let (mut bars, omitted) = select_bars(history, found);
    let bars_width = lay_out(&mut bars, history.operations[found.culprit].returned_at());
    let processes = Vec::from_iter(BTreeSet::from_iter(bars.iter().map(|bar| bar.operation.process)));

    let title = headline(history, found);
    let legend_styles =
        [OperationRole::Culprit, OperationRole::Conflict, OperationRole::Wrote].map(OperationRole::style);
    let legend = legend_styles.map(|style| format!("{}{}", style.sign, style.meaning)).join("    ");
    let width = bars_width.max(2 * MARGIN + text_width(&legend)).max(2 * MARGIN + text_width(&title));
    let lanes_bottom = top + processes.len() * LANE_HEIGHT;
    let footnote_height = if omitted > 0 { LEGEND_HEIGHT / 2 } else { 0 };
    let height = lanes_bottom + LEGEND_HEIGHT + footnote_height;

    let description = explain(history, found, name_time).join("\n");
    let mut svg = format!(
        "{PICTURE_MARK} width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" \
         role=\"img\">\n<title>{}</title>\n<desc>{}</desc>\n<style>{STYLE}</style>\n",
        escaped(&title),
        escaped(&description)
    );
    let mut add_line = |text: String| {
        svg += &text;
        svg.push('\n');
    };
    if top == TITLE_HEIGHT {
        add_line(format!("<text class=\"title\" x=\"{MARGIN}\" y=\"30\">{}</text>", escaped(&title)));
    }

    let lane_y = |process| top + processes.partition_point(|other| *other < process) * LANE_HEIGHT + LANE_HEIGHT / 2;
    for process in &processes {
        let left = MARGIN + LANE_NAME_WIDTH;
        let right = width - MARGIN;
        let y = lane_y(*process);
        add_line(format!("<line class=\"lane\" x1=\"{left}\" x2=\"{right}\" y1=\"{y}\" y2=\"{y}\"/>"));
        let text_y = y + BASELINE_OFFSET;
        add_line(format!("<text class=\"faint\" x=\"{MARGIN}\" y=\"{text_y}\">process {process}</text>"));
    }
    for bar in &bars {
        add_line(draw_bar(bar, lane_y(bar.operation.process), name_time));
    }

    let legend_y = lanes_bottom + LEGEND_HEIGHT / 2;
    add_line(format!("<text class=\"faint\" x=\"{MARGIN}\" y=\"{legend_y}\" xml:space=\"preserve\">{legend}</text>"));
    if omitted > 0 {
        let footnote = format!("{omitted} more operations of this key are not drawn");
        add_line(format!(
            "<text class=\"faint\" x=\"{MARGIN}\" y=\"{}\">{footnote}</text>",
            legend_y + footnote_height
        ));
    }
    svg + "</svg>\n"
}

/// Draws a bar with its text, and with its times as a tooltip.
fn draw_bar(bar: &Bar<'_>, lane_y: usize, name_time: &dyn Fn(u64) -> String) -> String {
    let RoleStyle { css_class, meaning, .. } = bar.role.style();
    let start = name_time(bar.operation.asked);
    let (end, open_class) = match &bar.operation.answered {
        Some((returned_at, _)) => (name_time(*returned_at), ""),
        None => ("no answer".into(), " open"),
    };
    let tooltip = escaped(&format!("{start} to {end}: {meaning}"));

    let x = bar.left;
    let y = lane_y - BAR_HEIGHT / 2;
    let width = bar.right - bar.left;
    let text_x = x + GAP / 2;
    let text_y = lane_y + BASELINE_OFFSET;
    format!(
        "<g class=\"{css_class}{open_class}\"><title>{tooltip}</title>\
         <rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{BAR_HEIGHT}\" rx=\"5\"/>\
         <text x=\"{text_x}\" y=\"{text_y}\">{}</text></g>",
        escaped(&bar.text())
    )
}

/// The same picture in a page, with the explanation as text below it.
#[must_use]
pub fn page(history: &History, found: &Counterexample, name_time: &dyn Fn(u64) -> String) -> String {
    page_around(&headline(history, found), &picture(history, found, name_time, 0), &explain(history, found, name_time))
}

/// Returns a page with a title, a picture, and lines of text.
pub(in crate::history) fn page_around(title: &str, picture: &str, lines: &[String]) -> String {
    let words = escaped(&lines.join("\n"));
    let title = escaped(title);
    let style = "body{font:15px/1.5 system-ui,sans-serif;margin:16px;color-scheme:light dark}\
                 main div{overflow-x:auto}pre{white-space:pre-wrap}";
    format!(
        "{PAGE_MARK}\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n<title>{title}</title>\n<style>{style}</style>\n\
         <main>\n<h1>{title}</h1>\n<div tabindex=\"0\" role=\"region\" aria-label=\"operations\">{picture}</div>\n\
         <pre>{words}</pre>\n</main>\n</html>\n"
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
        let (mut bars, more) = select_bars(&history, &found);
        lay_out(&mut bars, 6);
        assert_eq!((bars.len(), more), (3, 0), "the last one came later");
        assert!(bars.iter().all(|bar| bar.right - bar.left >= text_width(&bar.text())));
        assert!(bars[2].left > bars[0].right, "it was asked after that answer");
        let svg = draw(&history, &found, &|time| format!("line {time}"));
        assert!(svg.contains("put &quot;a&amp;b&quot;") && !svg.contains("<x>"), "{svg}");
        assert!(svg.contains("line 5 to line 6: no order explains this answer"), "{svg}");
        assert!(page(&history, &found, &|time| time.to_string()).contains(&svg[..40]));
    }
}
