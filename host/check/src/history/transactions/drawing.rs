//! Draws an anomaly as SVG: a box for each transaction with its steps, and an arrow for each dependency.
//!
//! ```text
//!    ┌─▶ [ ✗ T2   get "x" → "0"   put "y" = "1" ]
//!    │      │ rw: T2 read "x" = "0", which T1 replaced with "1"
//!    │      ▼
//!    │   [ T1   get "y" → "0"   put "x" = "1" ]
//!    └──────┘ rw: T1 read "y" = "0", which T2 replaced with "1"
//! ```
//!
//! The boxes follow the cycle from top to bottom. Transactions that only its sentences name stand below it.

use super::explanation::{Explanation, Participant};
use crate::history::linearizability::drawing::{PICTURE_MARK, STYLE, escaped, page_around, text_width};
use crate::history::{Answer, Call, call_with_key, value_or_nothing};

/// The most steps that are drawn for one transaction.
const STEPS_MAX: usize = 12;

// Sizes in pixels.
const MARGIN: usize = 16;
const TITLE_HEIGHT: usize = 52;
const LINE_HEIGHT: usize = 20;
const PADDING: usize = 10;
/// The left edge of the boxes. The arrow that closes the cycle runs beside them.
const BOX_LEFT: usize = MARGIN + 32;
const ARROW_X: usize = BOX_LEFT + 28;
const ARROW_HEIGHT: usize = 48;

const ARROW_STYLE: &str =
    ".arrow{fill:none;stroke:var(--bad);stroke-width:2;marker-end:url(#head)}#head{fill:var(--bad)}";
const ARROW_HEAD: &str = "<marker id=\"head\" viewBox=\"0 0 10 10\" refX=\"9\" refY=\"5\" markerWidth=\"5\" \
                          markerHeight=\"5\" orient=\"auto\"><path d=\"M0 0L10 5L0 10z\"/></marker>";

/// The elements of a picture so far, and their extent.
struct Canvas {
    elements: Vec<String>,
    right: usize,
    bottom: usize,
}

impl Canvas {
    fn text(&mut self, class: &str, x: usize, y: usize, text: &str) {
        self.elements.push(format!("<text class=\"{class}\" x=\"{x}\" y=\"{y}\">{}</text>", escaped(text)));
        self.right = self.right.max(x + text_width(text));
    }

    /// Adds a box below the other elements.
    fn transaction(&mut self, class: &str, heading: &str, steps: &[String]) {
        let width = steps.iter().map(|step| text_width(step)).fold(text_width(heading), usize::max) + 2 * PADDING;
        let height = (1 + steps.len()) * LINE_HEIGHT + PADDING;
        let top = self.bottom;
        self.elements.push(format!(
            "<g class=\"{class}\"><rect x=\"{BOX_LEFT}\" y=\"{top}\" width=\"{width}\" height=\"{height}\" rx=\"5\"/>"
        ));
        self.text("title", BOX_LEFT + PADDING, top + LINE_HEIGHT, heading);
        for (row, step) in (2..).zip(steps) {
            self.text("step", BOX_LEFT + PADDING, top + row * LINE_HEIGHT, step);
        }
        self.elements.push("</g>".into());
        self.right = self.right.max(BOX_LEFT + width);
        self.bottom += height;
    }
}

/// Returns a line for each step of a transaction.
fn step_lines(participant: &Participant) -> Vec<String> {
    let operation = &participant.operation;
    let Call::Transaction(steps) = &operation.call else {
        return vec![format!("{} → {}", call_with_key(&operation.call, &operation.key), participant.result())];
    };

    let mut reads = match &operation.answered {
        Some((_, Answer::Reads(reads))) => reads.iter(),
        _ => [].iter(),
    };
    let mut lines = Vec::new();
    for (key, call) in steps.iter().take(STEPS_MAX) {
        let read = if *call == Call::Get { reads.next() } else { None };
        let answer = read.map(|(_, value)| format!(" → {}", value_or_nothing(value.as_deref())));
        lines.push(call_with_key(call, key) + &answer.unwrap_or_default());
    }
    if steps.len() > STEPS_MAX {
        lines.push(format!("and {} more steps", steps.len() - STEPS_MAX));
    }
    if operation.answered.is_none() {
        lines.push(format!("→ {}", participant.result()));
    }
    lines
}

/// Draws an anomaly with its title. `name_time` names a time of the history, for example as "line 7".
#[must_use]
pub fn draw(explanation: &Explanation, name_time: &dyn Fn(u64) -> String) -> String {
    let mut canvas = Canvas { elements: Vec::new(), right: 0, bottom: TITLE_HEIGHT };
    canvas.text("title", MARGIN, 30, &explanation.title());
    picture(explanation, name_time, canvas)
}

/// The same picture in a page, with the explanation as text below it.
#[must_use]
pub fn page(explanation: &Explanation, name_time: &dyn Fn(u64) -> String) -> String {
    let picture = picture(explanation, name_time, Canvas { elements: Vec::new(), right: 0, bottom: MARGIN });
    page_around(&explanation.title(), &picture, &explanation.lines(name_time))
}

fn picture(explanation: &Explanation, name_time: &dyn Fn(u64) -> String, mut canvas: Canvas) -> String {
    let Explanation { participants, culprit, cycle, wrong_read, .. } = explanation;
    let add_box = |canvas: &mut Canvas, index: usize, class: &str| {
        let participant = &participants[index];
        let (class, sign) = if index == *culprit { ("culprit", "✗ ") } else { (class, "") };
        let open = if participant.operation.answered.is_none() { " open" } else { "" };
        let heading = format!("{sign}{}", participant.heading(name_time));
        canvas.transaction(&format!("{class}{open}"), &heading, &step_lines(participant));
    };

    let first_heading = canvas.bottom + LINE_HEIGHT - PADDING / 2;
    for (number, edge) in (1..).zip(cycle) {
        add_box(&mut canvas, edge.from, "conflict");
        let top = canvas.bottom;
        let middle = top + ARROW_HEIGHT / 2;
        let path = if number < cycle.len() {
            format!("v{ARROW_HEIGHT}")
        } else {
            format!("V{middle}H{MARGIN}V{first_heading}H{BOX_LEFT}")
        };
        canvas.elements.push(format!("<path class=\"arrow\" d=\"M{ARROW_X} {top}{path}\"/>"));
        canvas.text("edge", ARROW_X + PADDING, middle + 4, &format!("{}: {}", edge.kind.name(), edge.sentence));
        canvas.bottom += ARROW_HEIGHT;
    }
    for index in (0..participants.len()).filter(|index| cycle.iter().all(|edge| edge.from != *index)) {
        add_box(&mut canvas, index, "wrote");
        canvas.bottom += MARGIN;
    }
    if let Some(sentence) = wrong_read {
        canvas.bottom += LINE_HEIGHT;
        canvas.text("edge", BOX_LEFT, canvas.bottom - PADDING, sentence);
    }

    let width = canvas.right + MARGIN;
    let height = canvas.bottom + MARGIN;
    format!(
        "{PICTURE_MARK} width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" role=\"img\">\n\
         <title>{}</title>\n<desc>{}</desc>\n<style>{STYLE}{ARROW_STYLE}</style>\n{ARROW_HEAD}\n{}\n</svg>\n",
        escaped(&explanation.title()),
        escaped(&explanation.lines(name_time).join("\n")),
        canvas.elements.join("\n")
    )
}
