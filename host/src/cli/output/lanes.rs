//! The story of a failure as text, and as a picture with a lane for each goroutine.

use super::paint::{BAD, FAINT};
use raftbox_event::printable;
use raftbox_programs::interrupt::{StepKind, StoryStep};

/// The start of a picture.
pub(crate) const MARK: &str = "<svg class=\"raftbox\"";

/// The height of a step and the width of a letter, in pixels.
const ROW: usize = 44;

const LETTER: usize = 8;

const STYLE: &str = "text{font:13px monospace;fill:#1c2330}.place{fill:#667085}.head{font-weight:bold}\
    path{stroke:#c9cfda;stroke-width:2}circle{fill:#2563eb}.held{fill:#c2260e}path.held{stroke:#c2260e;stroke-dasharray:4}";

/// Describes a step, such as `interrupted before Mutex.Lock #2`.
fn describe(step: &StoryStep) -> String {
    let start = match step.kind {
        StepKind::Runs => "",
        StepKind::Interrupted if let Some(late) = step.late_us => {
            &format!("{}.{} ms late for ", late / 1_000, late / 100 % 10)
        }
        StepKind::Interrupted => "interrupted before ",
        StepKind::Continues => "continues: ",
    };
    format!("{start}{}{}", step.action, step.object.map(|number| format!(" #{number}")).unwrap_or_default())
}

fn skipped(step: &StoryStep) -> Option<String> {
    (step.skipped > 0).then(|| format!("… {} step{}", step.skipped, if step.skipped == 1 { "" } else { "s" }))
}

/// Returns the number of the goroutine or thread of a step, and the end of its name.
fn actor(step: &StoryStep) -> String {
    format!("{} {}", step.task, printable(step.thread.rsplit("::").next().unwrap_or_default())).trim_end().into()
}

/// Returns a line for each step. `word` is the name for a goroutine or a thread.
pub(crate) fn text(story: &[StoryStep], word: &str) -> String {
    let width = story.iter().map(|step| describe(step).len()).max().unwrap_or_default();
    let digits = story.iter().map(|step| actor(step).chars().count()).max().unwrap_or_default();
    let mut text = String::new();
    for step in story {
        text.extend(skipped(step).map(|gap| format!("    {FAINT}{gap}{FAINT:#}\n")));
        let (mark, style) =
            if step.kind == StepKind::Interrupted { ('‖', BAD) } else { (' ', anstyle::Style::new()) };
        let (task, what, place) = (actor(step), describe(step), printable(&step.place));
        text += &format!("  {style}{mark} {word} {task:<digits$}  {what:<width$}{style:#}  {FAINT}{place}{FAINT:#}\n");
    }
    text
}

fn label(x: usize, y: usize, class: &str, text: &str) -> String {
    let text = printable(text).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    format!("<text x=\"{x}\" y=\"{y}\" class=\"{class}\">{text}</text>\n")
}

/// Returns the picture, with the failure below it.
pub(crate) fn svg(story: &[StoryStep], word: &str, failure: &str) -> String {
    let mut tasks: Vec<u64> = story.iter().map(|step| step.task).collect();
    tasks.sort_unstable();
    tasks.dedup();
    let mut y = 24;
    let row = |step| {
        y += ROW + skipped(step).map_or(0, |_| ROW / 2);
        (y, step)
    };
    let rows: Vec<(usize, &StoryStep)> = story.iter().map(row).collect();
    let (mut shapes, mut x, end) = (String::new(), 24, y + ROW);
    for task in tasks {
        let name = format!("{word} {}", story.iter().find(|step| step.task == task).map(actor).unwrap_or_default());
        shapes += &format!("<path d=\"M{x} 40V{end}\"/>{}", label(x - 6, 28, "head", &name));
        let (mut own, mut letters) = (rows.iter().filter(|(_, step)| step.task == task).peekable(), name.len());
        while let Some((y, step)) = own.next() {
            let class = if step.kind == StepKind::Interrupted { "held" } else { "" };
            if !class.is_empty() {
                shapes += &format!("<path class=\"held\" d=\"M{x} {y}V{}\"/>", own.peek().map_or(end, |(y, _)| *y));
            }
            shapes += &format!("<circle cx=\"{x}\" cy=\"{y}\" r=\"5\" class=\"{class}\"/>");
            shapes.extend(skipped(step).map(|gap| label(x + 14, y - ROW / 2, "place", &gap)));
            shapes.extend([label(x + 14, y + 4, class, &describe(step)), label(x + 14, y + 20, "place", &step.place)]);
            letters = letters.max(describe(step).len()).max(step.place.len());
        }
        x += letters * LETTER + 40;
    }
    let (width, height) = (x.max(failure.len() * LETTER + 40), end + ROW);
    let size = format!("width=\"{width}\" height=\"{height}\"");
    let head = format!("{MARK} xmlns=\"http://www.w3.org/2000/svg\" {size} viewBox=\"0 0 {width} {height}\">");
    format!(
        "{head}\n<style>{STYLE}</style><rect {size} fill=\"#fff\"/>\n{shapes}{}</svg>\n",
        label(18, end + 24, "held head", failure)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_of_a_test_stays_text() {
        assert!(svg(&[], "task", "<-done & </svg>").contains("&lt;-done &amp; &lt;/svg&gt;"));
    }
}
