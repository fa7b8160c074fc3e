//! An account as text: rows for the terminal, and a report in Markdown.

use super::account::{FailureAccount, LabHints};
use crate::account_line::Line;
use crate::timeline::seconds;
use std::fmt;

/// The start of each report.
pub const REPORT_MARK: &str = "<!-- raftbox -->";
/// The most stacks of a standstill in a text.
const WAITS_MAX: usize = 8;

/// Keeps a text from becoming markup. The empty comment stops GitHub from making mentions and links of it.
fn plain(text: &str) -> String {
    let letter = |letter: char| match letter {
        '@' | '#' => format!("\\{letter}<!---->"),
        '\\' | '`' | '*' | '_' | '[' | ']' | '<' | '>' | '|' | '~' | '&' | '$' => format!("\\{letter}"),
        ..' ' => " ".into(),
        _ => letter.into(),
    };
    text.chars().map(letter).collect::<String>().replace("://", ":<!---->//").replace("www.", "www<!---->.")
}

/// Returns a block of code, with a fence that the code cannot close.
fn fenced(code: &str) -> String {
    let fence = "`".repeat(code.split(|letter| letter != '`').map(str::len).fold(2, usize::max) + 1);
    format!("{fence}\n{code}\n{fence}")
}

/// Returns a line without a mark.
fn row(word: &str, text: &str) -> (String, char, String) {
    (word.to_owned(), ' ', text.to_owned())
}

impl FailureAccount {
    /// Returns the sentence below its headline.
    pub(super) fn subtitle(&self) -> String {
        let mark = match self.chain.iter().position(Line::is_wrong) {
            Some(place) if self.breach.is_wrong_step || self.lab.is_some() => {
                format!("Step {} breaks this rule.", place + 1)
            }
            Some(place) => format!("A crash after step {} lost acknowledged data.", place + 1),
            None => "raftbox cannot identify the wrong step.".into(),
        };
        let faults = self.faults_in_force().map(|faults| format!("Faults in force — {faults}. ")).unwrap_or_default();
        format!("{faults}Violates {} (“{}”). {mark}", self.property, self.promise)
    }

    pub(super) fn faults_in_force(&self) -> Option<String> {
        (!self.faults.is_empty()).then(|| self.faults.join("; "))
    }

    /// Returns the facts that follow the steps in each form of an account, each after a word.
    pub(super) fn findings(&self) -> Vec<(&'static str, String)> {
        [self.findings_of_run(&self.later), self.findings_of_trials()].concat()
    }

    pub(super) fn findings_of_trials(&self) -> Vec<(&'static str, String)> {
        let known = [("needed", &self.needed), ("certain", &self.certain)];
        known.into_iter().filter_map(|(word, text)| Some((word, text.clone()?))).collect()
    }

    /// `later` has the later violations to name.
    pub(super) fn findings_of_run(&self, later: &[String]) -> Vec<(&'static str, String)> {
        let mut all = Vec::from_iter(self.waits.iter().take(WAITS_MAX).map(|wait| ("waits", wait.text.clone())));
        if let Some(more @ 1..) = self.waits.len().checked_sub(WAITS_MAX) {
            all.push(("waits", format!("`--format json` has {more} more")));
        }
        let lab = self.lab.clone().unwrap_or_default();
        all.extend([("seen at", lab.place), ("suspect", lab.suspect), ("later", later.join(", "))]);
        let known = [("disk", &self.disk), ("harm", &self.harm), ("hint", &self.hint), ("source", &self.no_source)];
        all.extend(known.map(|(word, text)| (word, text.clone().unwrap_or_default())));
        all.retain(|(_, text)| !text.is_empty());
        all
    }

    /// Returns its lines. Each has a word or a time, a mark or a space, and a text.
    #[must_use]
    pub fn rows(&self) -> Vec<(String, char, String)> {
        [self.rows_of_run(), self.rows_of_trials()].concat()
    }

    /// Returns the lines that follow from the failing run alone.
    #[doc(hidden)]
    #[must_use]
    pub fn rows_of_run(&self) -> Vec<(String, char, String)> {
        let Self { property, promise, .. } = self;
        let mut rows = match self.lab {
            Some(_) => vec![row("rule", &format!("{property}: {promise}"))],
            None => vec![row("promise", &format!("{promise} ({property})"))],
        };
        rows.push(row("broken", &self.broken));
        rows.extend(self.faults_in_force().map(|faults| row("faults", &faults)));
        for line in &self.chain {
            rows.push((seconds(line.at), line.mark, line.text.clone()));
            rows.extend(line.source.iter().map(|source| row("", &source.text)));
        }
        rows.push(match &self.unknown {
            Some(unknown) => row("unknown", unknown),
            None if self.breach.is_wrong_step || self.lab.is_some() => row("mark", "! is the step that broke the rule"),
            None => row("mark", "! is the step after which a crash lost acknowledged data"),
        });
        rows.extend(self.findings_of_run(&self.later).iter().map(|(word, text)| row(word, text)));
        if let Some(LabHints { lesson, .. }) = &self.lab {
            rows.push(row("servers", "S1 has me = 0, S2 has me = 1, and so on"));
            if !lesson.is_empty() {
                rows.push(row("lesson", &format!("raftbox lesson {lesson}")));
            }
        }
        rows
    }

    /// Returns the lines that need runs of changed plans.
    #[doc(hidden)]
    #[must_use]
    pub fn rows_of_trials(&self) -> Vec<(String, char, String)> {
        let mut rows = Vec::from_iter(self.findings_of_trials().iter().map(|(word, text)| row(word, text)));
        if self.lab.is_none() && self.needed.is_none() {
            let command = self.shrink_command();
            rows.push(row("needed", &format!("not tried; `{command}` finds the faults that this failure needs")));
        }
        rows
    }

    /// Returns its report. `picture` is the name of the file with its picture.
    #[doc(hidden)]
    #[must_use]
    pub fn markdown(&self, picture: Option<&str>) -> String {
        let mut parts = vec![REPORT_MARK.into(), format!("### {}", plain(&self.headline)), plain(&self.subtitle())];
        let in_link = |byte: u8| match byte {
            b'-' | b'.' | b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' => char::from(byte).into(),
            _ => format!("%{byte:02X}"),
        };
        if let Some(name) = picture {
            parts.push(format!("![The steps below, as lanes]({})", String::from_iter(name.bytes().map(in_link))));
        }
        let (mut table, mut excerpts) = ("| step | time | event |\n|--:|--:|---|".to_owned(), Vec::new());
        for (step, number) in self.steps().zip(1..) {
            let tag = step.tag().map(|tag| format!("**{tag}:** ")).unwrap_or_default();
            let stacks =
                String::from_iter(step.source.iter().map(|source| format!("<br><sub>{}</sub>", plain(&source.text))));
            table += &format!("\n| {number} | {} | {tag}{}{stacks} |", seconds(step.at), plain(&step.text));
            if let (Some(excerpt), Some(_)) = (&step.excerpt, step.tag()) {
                let cursor = |line: u32| if line == excerpt.frame.line { '>' } else { ' ' };
                let code = excerpt.lines.iter().map(|(line, text)| format!("{}{line:>5}  {text}", cursor(*line)));
                excerpts.push(format!("Step {number} is in {}:", plain(&excerpt.frame.to_string())));
                excerpts.push(fenced(&Vec::from_iter(code).join("\n")));
            }
        }
        let mut findings = self.findings();
        if self.broken != self.headline {
            findings.push(("broken", self.broken.clone()));
        }
        findings.push(("versions", self.versions.join("; ")));
        let findings = Vec::from_iter(findings.iter().map(|(word, text)| format!("- {word}: {}", plain(text))));
        parts.push(table);
        parts.extend(excerpts);
        parts.push(findings.join("\n"));
        parts.extend(self.command.as_deref().map(|command| format!("To repeat it:\n\n{}", fenced(command))));
        parts.join("\n\n") + "\n\n"
    }
}

impl fmt::Display for FailureAccount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.rows().iter().try_for_each(|(word, mark, text)| writeln!(f, "{word:>10}  {mark} {text}"))
    }
}
