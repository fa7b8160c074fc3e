//! The colours, the wrapping of lines and the formats of numbers that all printers share.
//!
//! The text never relies on colour alone. A `width` is that of the terminal. It is `None` for a pipe or a file, whose
//! lines are neither wrapped nor cut.

use anstyle::{AnsiColor, Color, Style};
use raftbox_event::printable;
use raftbox_explain::event_lines::Tone;
use std::io;
use textwrap::{Options, WordSplitter};
use unicode_width::UnicodeWidthStr as _;

pub(crate) const BOLD: Style = Style::new().bold();

pub(crate) const FAINT: Style = Style::new().dimmed();

pub(crate) const GOOD: Style = foreground(AnsiColor::Green);

pub(crate) const BAD: Style = foreground(AnsiColor::Red);

/// The style of warnings, and of results that are neither a pass nor a failure.
pub(crate) const DOUBT: Style = foreground(AnsiColor::Yellow);

pub(crate) const ERROR: Style = foreground(AnsiColor::Red).bold();

/// The colours of Raft's terms, which repeat, as in raftbox's web page. None of them is the colour for good or bad.
const TERMS: [AnsiColor; 6] = [
    AnsiColor::Cyan,
    AnsiColor::Yellow,
    AnsiColor::Magenta,
    AnsiColor::Blue,
    AnsiColor::BrightCyan,
    AnsiColor::BrightMagenta,
];

const fn foreground(color: AnsiColor) -> Style {
    Style::new().fg_color(Some(Color::Ansi(color)))
}

/// Returns the colour of one of Raft's terms.
pub(crate) fn term(term: u64) -> Style {
    let hue = term.saturating_sub(1) % TERMS.len() as u64;
    foreground(TERMS[usize::try_from(hue).expect("there are few hues")])
}

/// Returns the style of a line that describes an event.
pub(crate) fn tone(tone: Tone) -> Style {
    match tone {
        Tone::Plain => Style::new(),
        Tone::Faint => FAINT,
        Tone::Good => GOOD,
        Tone::Bad => BAD,
        Tone::Term(number) => term(number),
    }
}

/// Wraps a text at `width` columns. The first line starts at column `indent`, and the other lines are indented.
pub(crate) fn wrap(text: &str, indent: usize, width: Option<usize>) -> String {
    /// With less room than this, the text stays on one line.
    const COLUMNS_MIN: usize = 20;

    let line = Vec::from_iter(text.split_whitespace()).join(" ");
    let Some(width) = width.filter(|width| *width >= indent + COLUMNS_MIN) else { return line };

    // Paths and the names of properties stay whole, so that people can copy them.
    let options = Options::new(width - indent).break_words(false).word_splitter(WordSplitter::NoHyphenation);
    textwrap::wrap(&line, options).join(&format!("\n{:indent$}", ""))
}

/// Prints a wrapped sentence behind a coloured mark. Its control characters do not reach the terminal.
pub(crate) fn print_marked(
    mark: char,
    style: Style,
    sentence: &str,
    width: Option<usize>,
    out: &mut dyn io::Write,
) -> io::Result<()> {
    writeln!(out, "{style}{mark}{style:#} {}", wrap(&printable(sentence), 2, width))
}

/// Prints a wrapped text behind a faint label. Its control characters do not reach the terminal.
pub(crate) fn print_row(label: &str, text: &str, width: Option<usize>, out: &mut dyn io::Write) -> io::Result<()> {
    writeln!(out, "{FAINT}{label:<12}{FAINT:#}{}", wrap(&printable(text), 12, width))
}

/// Cuts a line to `width` columns, and marks the cut with `…`.
pub(crate) fn cut(line: &str, width: Option<usize>) -> String {
    let Some(width) = width.filter(|width| line.width() > *width) else { return line.to_owned() };

    let mut start = String::new();
    for letter in line.chars() {
        start.push(letter);
        if start.width() >= width {
            start.pop();
            break;
        }
    }
    start + "…"
}

/// Appends spaces to a text until it fills `columns`. `format!` counts characters, but some take two columns or none.
pub(crate) fn padded(text: &str, columns: usize) -> String {
    text.to_owned() + &" ".repeat(columns.saturating_sub(text.width()))
}

/// Formats a number with thousands separators: `12,345`.
pub(crate) fn format_thousands(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

/// Formats a number of seeds: `1 seed` or `2,000 seeds`.
pub(crate) fn format_seed_count(count: u64) -> String {
    if count == 1 { "1 seed".into() } else { format!("{} seeds", format_thousands(count)) }
}

/// Returns a count per second, for the line on speed.
pub(crate) fn per_second(count: u64, micros: u64) -> u64 {
    u64::try_from(u128::from(count) * 1_000_000 / u128::from(micros.max(1))).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_broken_between_words_and_only_on_a_terminal() {
        assert_eq!(wrap("a sentence of six short words", 4, Some(24)), "a sentence of six\n    short words");
        assert_eq!(wrap("a sentence\nof words", 4, None), "a sentence of words");
        assert_eq!(cut("abcdef", Some(4)), "abc…");
    }

    #[test]
    fn a_word_is_never_broken() {
        let word = "a-property-with-a-very-long-name";
        assert_eq!(wrap(&format!("see {word} now"), 0, Some(20)), format!("see\n{word}\nnow"));
    }

    #[test]
    fn a_wide_character_takes_two_columns() {
        assert_eq!(wrap("一二三四五 六七八九十", 0, Some(20)), "一二三四五\n六七八九十");
        assert_eq!([cut("一二三", Some(4)), cut("一二三", Some(6))], ["一…", "一二三"]);
        assert_eq!([padded("李明", 5), padded("Zoe\u{308}", 5)], ["李明 ", "Zoe\u{308}  "]);
    }

    #[test]
    fn numbers_are_written_for_people() {
        assert_eq!([0, 999, 1000, 1_234_567].map(format_thousands), ["0", "999", "1,000", "1,234,567"]);
    }
}
