//! The colours, the wrapping of lines and the formats of numbers that all printers share.
//!
//! The text never relies on colour alone. A `width` is that of the terminal. It is `None` for a pipe or a file, whose
//! lines are neither wrapped nor cut.

use anstyle::{AnsiColor, Color, Style};
use raftbox_event::printable;
use raftbox_explain::event_lines::Tone;
use std::fmt::Write as _;
use std::io;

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

    let Some(width) = width.filter(|width| *width >= indent + COLUMNS_MIN) else {
        return text.split_whitespace().collect::<Vec<_>>().join(" ");
    };

    let mut out = String::new();
    let mut column = indent;
    for word in text.split_whitespace() {
        let len = word.chars().count();
        if column > indent && column + 1 + len > width {
            write!(out, "\n{:indent$}", "").expect("writing to a string cannot fail");
            column = indent;
        }
        if column > indent {
            out.push(' ');
            column += 1;
        }
        out.push_str(word);
        column += len;
    }
    out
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
    match width {
        Some(width) if line.chars().count() > width => {
            line.chars().take(width.saturating_sub(1)).chain(['…']).collect()
        }
        _ => line.to_owned(),
    }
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
pub(crate) fn per_second(count: u64, wall_us: u64) -> u64 {
    u64::try_from(u128::from(count) * 1_000_000 / u128::from(wall_us.max(1))).unwrap_or(u64::MAX)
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
    fn numbers_are_written_for_people() {
        assert_eq!([0, 999, 1000, 1_234_567].map(format_thousands), ["0", "999", "1,000", "1,234,567"]);
    }
}
