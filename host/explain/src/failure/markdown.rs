//! Writes the *account* of a failure, its short explanation, as a report in Markdown, for example for an issue on
//! GitHub.
//!
//! The report has the headline, the picture, a table of the steps, the code of the marked steps, further findings, and
//! the command that repeats the run. An account quotes the output of programs, so each text is escaped.

use super::account::FailureAccount;
use crate::account_line::{Excerpt, Line};
use crate::story::seconds;

/// The start of each report.
pub const REPORT_MARK: &str = "<!-- raftbox -->";
/// The fewest backticks that open a block of code.
const FENCE_MIN: usize = 3;

impl FailureAccount {
    /// Returns its report. `picture` is the URL of its picture.
    #[must_use]
    pub fn markdown(&self, picture: Option<&str>) -> String {
        let mut blocks = vec![REPORT_MARK.into(), format!("### {}", escape(&self.headline)), escape(&self.subtitle())];
        if let Some(url) = picture {
            blocks.push(format!("![The steps below, as lanes]({url})"));
        }

        let mut table = vec!["| step | time | event |\n|--:|--:|---|".to_owned()];
        table.extend(self.steps().zip(1..).map(|(step, number)| table_row(number, step)));
        blocks.push(table.join("\n"));

        // Only two steps can have a tag, and show their code: the one that broke the rule, and the one that shows the
        // harm.
        for (step, number) in self.steps().zip(1..) {
            if step.tag().is_some()
                && let Some(excerpt) = &step.excerpt
            {
                blocks.push(format!("Step {number} is in {}:", escape(&excerpt.frame.to_string())));
                blocks.push(code_block(&numbered_code(excerpt)));
            }
        }

        let mut findings = self.findings();
        if self.broken != self.headline {
            findings.push(("broken", self.broken.clone()));
        }
        findings.push(("versions", self.versions.join("; ")));
        let items: Vec<_> = findings.iter().map(|(label, text)| format!("- {label}: {}", escape(text))).collect();
        blocks.push(items.join("\n"));

        if let Some(command) = &self.command {
            blocks.push(format!("To repeat it:\n\n{}", code_block(command)));
        }
        blocks.join("\n\n") + "\n\n"
    }
}

fn table_row(number: usize, step: &Line) -> String {
    let tag = step.tag().map(|tag| format!("**{tag}:** ")).unwrap_or_default();
    let stacks = String::from_iter(step.source.iter().map(|source| format!("<br><sub>{}</sub>", escape(&source.text))));
    format!("| {number} | {} | {tag}{}{stacks} |", seconds(step.at), escape(&step.text))
}

/// Returns the lines of an excerpt with their numbers, and with `>` before the call.
fn numbered_code(excerpt: &Excerpt) -> String {
    let mut lines = Vec::new();
    for (number, code) in &excerpt.lines {
        let cursor = if *number == excerpt.frame.line { '>' } else { ' ' };
        lines.push(format!("{cursor}{number:>5}  {code}"));
    }
    lines.join("\n")
}

/// Keeps a text from becoming markup. The empty comment stops GitHub from making mentions and links of it.
fn escape(text: &str) -> String {
    let mut escaped = String::new();
    for letter in text.chars() {
        match letter {
            '@' | '#' => escaped += &format!("\\{letter}<!---->"),
            '\\' | '`' | '*' | '_' | '[' | ']' | '<' | '>' | '|' | '~' | '&' | '$' => escaped.extend(['\\', letter]),
            // These are control characters. A line break would end the row of a table.
            ..' ' => escaped.push(' '),
            _ => escaped.push(letter),
        }
    }
    escaped.replace("://", ":<!---->//").replace("www.", "www<!---->.")
}

/// Returns a block of code, with a fence that the code cannot close.
fn code_block(code: &str) -> String {
    let most_backticks = code.split(|letter| letter != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(FENCE_MIN.max(most_backticks + 1));
    format!("{fence}\n{code}\n{fence}")
}
