//! Shows the *story* of a failed Go or Rust test: the steps of its goroutines or threads, in the order in which they
//! ran.
//!
//! The text has a line for each step. `#2` numbers the lock or channel, and `‖` marks an interruption:
//!
//! ```text
//!     goroutine 7  Mutex.Unlock #2                   queue.go:31
//!   ‖ goroutine 7  interrupted before Mutex.Lock #2  queue.go:33
//!     … 3 steps
//!     goroutine 8  Mutex.Lock #2                     queue.go:27
//! ```
//!
//! The SVG picture has a vertical *lane* for each goroutine or thread, and time runs downward. A lane is dashed while
//! its thread is interrupted. In all functions, `thread_word` is "goroutine" or "thread".

use super::paint::{BAD, FAINT};
use anstyle::Style;
use raftbox_check::history::linearizability::drawing::escaped;
use raftbox_event::printable;
use raftbox_programs::interrupt::{StepKind, StoryStep};
use std::collections::BTreeSet;

/// The start of a picture, by which raftbox recognises its own file.
pub(crate) const MARK: &str = "<svg class=\"raftbox\"";

const STYLE: &str = "text{font:13px monospace;fill:#1c2330}.place{fill:#667085}.head{font-weight:bold}\
    path{stroke:#c9cfda;stroke-width:2}circle{fill:#2563eb}.held{fill:#c2260e}path.held{stroke:#c2260e;stroke-dasharray:4}";

// The sizes of the picture, in pixels.
const ROW_HEIGHT: usize = 44;
const LETTER_WIDTH: usize = 8;
const MARGIN: usize = 24;
const LANE_GAP: usize = 40;
/// The distance from the line of a lane to its labels.
const LABEL_INDENT: usize = 14;

/// Returns a line for each step.
pub(crate) fn text(story: &[StoryStep], thread_word: &str) -> String {
    let thread_width = story.iter().map(|step| thread_name(step).chars().count()).max().unwrap_or_default();
    let action_width = story.iter().map(|step| describe(step).len()).max().unwrap_or_default();

    let mut text = String::new();
    for step in story {
        if let Some(skipped) = describe_skipped(step) {
            text += &format!("    {FAINT}{skipped}{FAINT:#}\n");
        }

        let (mark, style) = if step.kind == StepKind::Interrupted { ('‖', BAD) } else { (' ', Style::new()) };
        let columns = format!("{thread_word} {:<thread_width$}  {:<action_width$}", thread_name(step), describe(step));
        text += &format!("  {style}{mark} {columns}{style:#}  {FAINT}{}{FAINT:#}\n", printable(&step.place));
    }
    text
}

/// A step with its vertical position in the picture.
struct Row<'a> {
    step: &'a StoryStep,
    y: usize,
}

/// Returns the picture, with the message of the failure below it.
pub(crate) fn svg(story: &[StoryStep], thread_word: &str, failure: &str) -> String {
    // Each step has its own row. The count of the skipped steps before it takes half a row more.
    let mut rows = Vec::new();
    let mut y = MARGIN;
    for step in story {
        y += if step.skipped > 0 { ROW_HEIGHT + ROW_HEIGHT / 2 } else { ROW_HEIGHT };
        rows.push(Row { step, y });
    }
    let bottom = y + ROW_HEIGHT;

    // The lanes stand in the order of their threads' numbers.
    let mut shapes = String::new();
    let mut x = MARGIN;
    for thread in BTreeSet::from_iter(story.iter().map(|step| step.task)) {
        let lane = Vec::from_iter(rows.iter().filter(|row| row.step.task == thread));
        let name = format!("{thread_word} {}", thread_name(lane[0].step));
        shapes += &draw_lane(&name, &lane, x, bottom);

        let label_lengths = lane.iter().flat_map(|row| [describe(row.step).len(), row.step.place.len()]);
        x += label_lengths.fold(name.len(), usize::max) * LETTER_WIDTH + LANE_GAP;
    }
    shapes += &label(MARGIN - 6, bottom + MARGIN, "held head", failure);

    let width = x.max(failure.len() * LETTER_WIDTH + LANE_GAP);
    let height = bottom + ROW_HEIGHT;
    let size = format!("width=\"{width}\" height=\"{height}\"");
    let head = format!("{MARK} xmlns=\"http://www.w3.org/2000/svg\" {size} viewBox=\"0 0 {width} {height}\">");
    format!("{head}\n<style>{STYLE}</style><rect {size} fill=\"#fff\"/>\n{shapes}</svg>\n")
}

/// Returns the line of one thread with its name, and a dot with labels for each of its steps.
fn draw_lane(name: &str, lane: &[&Row<'_>], x: usize, bottom: usize) -> String {
    let mut shapes = format!("<path d=\"M{x} 40V{bottom}\"/>{}", label(x - 6, 28, "head", name));

    for (index, &&Row { step, y }) in lane.iter().enumerate() {
        let is_interrupted = step.kind == StepKind::Interrupted;
        if is_interrupted {
            let resumes_at = lane.get(index + 1).map_or(bottom, |next| next.y);
            shapes += &format!("<path class=\"held\" d=\"M{x} {y}V{resumes_at}\"/>");
        }

        let class = if is_interrupted { "held" } else { "" };
        shapes += &format!("<circle cx=\"{x}\" cy=\"{y}\" r=\"5\" class=\"{class}\"/>");
        if let Some(skipped) = describe_skipped(step) {
            shapes += &label(x + LABEL_INDENT, y - ROW_HEIGHT / 2, "place", &skipped);
        }

        // The action stands beside the dot, and its source line below that.
        shapes += &label(x + LABEL_INDENT, y + 4, class, &describe(step));
        shapes += &label(x + LABEL_INDENT, y + 20, "place", &step.place);
    }
    shapes
}

fn label(x: usize, y: usize, class: &str, text: &str) -> String {
    let text = escaped(&printable(text));
    format!("<text x=\"{x}\" y=\"{y}\" class=\"{class}\">{text}</text>\n")
}

/// Describes a step, such as `interrupted before Mutex.Lock #2`.
fn describe(step: &StoryStep) -> String {
    let prefix = match (step.kind, step.late_us) {
        (StepKind::Runs, _) => "",
        (StepKind::Interrupted, Some(micros)) => &format!("{}.{} ms late for ", micros / 1_000, micros / 100 % 10),
        (StepKind::Interrupted, None) => "interrupted before ",
        (StepKind::Continues, _) => "continues: ",
    };
    match step.object {
        Some(number) => format!("{prefix}{} #{number}", step.action),
        None => format!("{prefix}{}", step.action),
    }
}

/// Counts the steps that the story leaves out before this one.
fn describe_skipped(step: &StoryStep) -> Option<String> {
    match step.skipped {
        0 => None,
        1 => Some("… 1 step".into()),
        count => Some(format!("… {count} steps")),
    }
}

/// Returns the number of the goroutine or thread of a step, and the end of its name: `2 pop` for `tests::pop`.
fn thread_name(step: &StoryStep) -> String {
    let short_name = step.thread.rsplit("::").next().unwrap_or_default();
    format!("{} {}", step.task, printable(short_name)).trim_end().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_of_a_test_stays_text() {
        assert!(svg(&[], "task", "<-done & </svg>").contains("&lt;-done &amp; &lt;/svg&gt;"));
    }
}
