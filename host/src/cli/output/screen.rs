//! Fits a text into a number of lines, unless `--verbose` asks for all of it.
//!
//! A [`Screen`] is a list of paragraphs. Some have a shorter form that lacks one kind of [`Detail`]. [`Screen::fit`]
//! takes the shorter forms, the least important detail first, until the text fits:
//!
//! ```text
//! 4 lines             3 lines             as few as possible
//! gap,                gap,                gap                  lacks Detail::Remedy
//! and its remedy      and its remedy
//! count                                                        is Detail::Statistics
//! verdict             verdict             verdict
//! ```

use super::paint::{FAINT, cut, wrap};
use anstream::adapter::strip_str;
use anstyle::Style;
use raftbox_event::printable;
use std::io::{self, Write};
use unicode_width::UnicodeWidthChar as _;

/// The lines that a failure with one cause should have at most.
pub(crate) const FAILURE_LINES: usize = 40;

/// The columns of the label and the mark of a [row](Screen::row).
pub(crate) const ROW_INDENT: usize = 14;

/// A kind of text that is left out if the screen is too full. The variants are dropped in the order of their
/// declaration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Detail {
    /// Counts and lists that do not limit the result.
    Statistics,
    /// The advice on a fault or a check that never happened.
    Remedy,
    /// The states of the nodes after a step.
    States,
    /// The user's code around a source line.
    Code,
    /// All but the main clause of a step in the explanation of a failure, unless that step is marked as wrong or
    /// harmful.
    Clauses,
    /// The source line of such a step.
    Source,
    /// A further row of the same kind as the one before it.
    Repetition,
}

/// How much of a result is printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verbosity {
    /// As much as fits the screen.
    Short,
    /// All details, as with `--verbose`.
    Full,
}

struct Paragraph {
    /// Whole lines, with styles.
    text: String,
    /// The kind of detail that can be dropped, and the text without it, which can be empty.
    shorter: Option<(Detail, String)>,
}

/// The paragraphs of a part of the output.
pub(crate) struct Screen {
    pub(crate) width: Option<usize>,
    pub(crate) verbosity: Verbosity,
    paragraphs: Vec<Paragraph>,
}

impl Screen {
    pub(crate) fn new(width: Option<usize>, verbosity: Verbosity) -> Self {
        Self { width, verbosity, paragraphs: Vec::new() }
    }

    /// Returns a sentence behind a coloured mark.
    pub(crate) fn marked(&self, mark: char, style: Style, sentence: &str) -> String {
        format!("{style}{mark}{style:#} {}\n", wrap(&printable(sentence), 2, self.width))
    }

    /// Returns a row that describes an event. `label` is a time or a word.
    pub(crate) fn row(&self, label: &str, mark: char, style: Style, sentence: &str) -> String {
        row(label, mark, style, &printable(sentence), self.width)
    }

    /// Adds some lines of code. They are cut, because wrapped code is hard to read.
    pub(crate) fn add_code(&mut self, code: &str, indent: usize) {
        let lines = code.lines().map(|line| cut(&format!("{:indent$}{line}", ""), self.width) + "\n");
        self.add_optional(lines.collect(), Detail::Code);
    }

    /// Adds lines that always stay.
    pub(crate) fn add(&mut self, text: String) {
        self.paragraphs.push(Paragraph { text, shorter: None });
    }

    /// Adds lines that a full screen replaces.
    pub(crate) fn add_either(&mut self, text: String, detail: Detail, shorter: String) {
        self.paragraphs.push(Paragraph { text, shorter: Some((detail, shorter)) });
    }

    /// Adds lines that a full screen leaves out.
    pub(crate) fn add_optional(&mut self, text: String, detail: Detail) {
        self.add_either(text, detail, String::new());
    }

    /// Adds lines of which the short text always has the shorter form.
    pub(crate) fn add_by_verbosity(&mut self, full: String, short: String) {
        self.add(if self.verbosity == Verbosity::Full { full } else { short });
    }

    pub(crate) fn height(&self) -> usize {
        self.paragraphs.iter().map(|paragraph| rows(&paragraph.text, self.width)).sum()
    }

    /// Leaves out details until it has at most this height, or has none left. Of one kind, the earliest goes first.
    /// With [`Verbosity::Full`], it leaves out nothing.
    pub(crate) fn fit(&mut self, height: usize) {
        if self.verbosity == Verbosity::Full {
            return;
        }

        let mut excess = self.height().saturating_sub(height);
        let mut paragraphs = Vec::from_iter(&mut self.paragraphs);
        paragraphs.sort_by_key(|paragraph| paragraph.shorter.as_ref().map(|(detail, _)| *detail));

        for paragraph in paragraphs {
            let Some((_, shorter)) = &paragraph.shorter else { continue };
            let saved = rows(&paragraph.text, self.width).saturating_sub(rows(shorter, self.width));
            if excess > 0 && saved > 0 {
                paragraph.text.clone_from(shorter);
                excess = excess.saturating_sub(saved);
            }
        }
    }

    pub(crate) fn drop_all_details(&mut self) {
        self.fit(0);
    }

    pub(crate) fn print(&self, out: &mut dyn Write) -> io::Result<()> {
        for paragraph in &self.paragraphs {
            out.write_all(paragraph.text.as_bytes())?;
        }
        out.flush()
    }
}

/// Returns a row that describes an event, from a sentence that is already printable.
pub(crate) fn row(label: &str, mark: char, style: Style, sentence: &str, width: Option<usize>) -> String {
    format!("{FAINT}{label:>10}{FAINT:#}  {style}{mark} {}{style:#}\n", wrap(sentence, ROW_INDENT, width))
}

/// Returns the rows that a text takes in a terminal. raftbox does not wrap some lines, such as commands. The terminal
/// does, so they can take several rows.
fn rows(text: &str, width: Option<usize>) -> usize {
    const TAB_WIDTH: usize = 8;

    let Some(width) = width else { return text.lines().count() };
    let mut rows = 0;
    for line in strip_str(text).to_string().lines() {
        let mut columns: usize = 0;
        for letter in line.chars() {
            columns += if letter == '\t' { TAB_WIDTH - columns % TAB_WIDTH } else { letter.width().unwrap_or(0) };
        }
        rows += columns.div_ceil(width.max(1)).max(1);
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fitted(height: usize, verbosity: Verbosity) -> String {
        let mut screen = Screen::new(None, verbosity);
        screen.add_either("gap,\nand its remedy\n".into(), Detail::Remedy, "gap\n".into());
        screen.add_optional("count\n".into(), Detail::Statistics);
        screen.add("verdict\n".into());
        screen.fit(height);

        let mut out = Vec::new();
        screen.print(&mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn a_line_that_the_terminal_wraps_counts_with_all_its_rows() {
        assert_eq!(rows(&format!("{FAINT}0123456789{FAINT:#}\n\n"), Some(10)), 2);
        assert_eq!(rows("FAIL\t123\n", Some(10)), 2);
        assert_eq!(rows("FAIL\t123\n", None), 1);
    }

    #[test]
    fn details_go_in_their_order_and_only_as_far_as_needed() {
        assert_eq!(fitted(4, Verbosity::Short), "gap,\nand its remedy\ncount\nverdict\n");
        assert_eq!(fitted(3, Verbosity::Short), "gap,\nand its remedy\nverdict\n");
        assert_eq!(fitted(0, Verbosity::Short), "gap\nverdict\n");
    }

    #[test]
    fn the_verbose_text_keeps_all_details() {
        assert_eq!(fitted(0, Verbosity::Full), fitted(usize::MAX, Verbosity::Short));
    }
}
