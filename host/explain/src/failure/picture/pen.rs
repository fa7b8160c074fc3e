//! Measures text, wraps it into lines, and writes shapes as SVG, for the picture of a failure.
//!
//! All lengths are in pixels. A point is `[x, y]`, and a size is `[width, height]`.

use raftbox_check::history::linearizability::drawing::escaped;

/// The name of a colour in `web/static/look.css`, and its value in light mode.
pub(super) type Colour = (&'static str, &'static str);

pub(super) const NONE: Colour = ("", "none");
pub(super) const PAPER: Colour = ("paper", "#f6f7f9");
pub(super) const SURFACE: Colour = ("surface", "#ffffff");
pub(super) const INK: Colour = ("ink", "#14181f");
pub(super) const FAINT: Colour = ("faint", "#566171");
pub(super) const LINE: Colour = ("line", "#dde2e9");
pub(super) const EDGE: Colour = ("edge", "#aab4c1");
pub(super) const BAD: Colour = ("bad", "#c8321f");
pub(super) const CROWN: Colour = ("crown", "#e09b00");

/// Returns the strong and the soft colour of a term.
pub(super) fn term_colours(term: u64) -> [Colour; 2] {
    match term.checked_sub(1).map(|term| term % 6) {
        None => [FAINT, ("soft-0", "#e9edf2")],
        Some(0) => [("term-1", "#2a63d4"), ("soft-1", "#dce8ff")],
        Some(1) => [("term-2", "#a85c07"), ("soft-2", "#ffeccc")],
        Some(2) => [("term-3", "#0e7a60"), ("soft-3", "#d0f3e8")],
        Some(3) => [("term-4", "#b0308a"), ("soft-4", "#fbdff1")],
        Some(4) => [("term-5", "#6a48c9"), ("soft-5", "#e8e0ff")],
        Some(_) => [("term-6", "#4f6f12"), ("soft-6", "#e6f1c8")],
    }
}

#[derive(Clone, Copy)]
pub(super) struct Font {
    size: i32,
    is_bold: bool,
}

impl Font {
    pub(super) const fn regular(size: i32) -> Self {
        Self { size, is_bold: false }
    }

    pub(super) const fn bold(size: i32) -> Self {
        Self { size, is_bold: true }
    }

    /// Returns about the width that Arial gives a text. The picture fixes each text to it, so other fonts fit too.
    pub(super) fn width(self, text: &str) -> i32 {
        let percent_of_size = |letter| match letter {
            'i' | 'j' | 'l' | '\'' => 22,
            ' ' | '!' | ',' | '.' | '/' | ':' | ';' | 'I' | '[' | ']' | 'f' | 't' | '|' | '·' => 28,
            '(' | ')' | '-' | 'r' | '`' | '{' | '}' | '"' | '*' => 34,
            'c' | 'k' | 's' | 'v' | 'x' | 'y' | 'z' => 50,
            'm' | 'M' | 'W' | '%' => 85,
            'A'..='Z' | 'w' | '&' => 69,
            '@' | '\u{2020}'.. => 100,
            _ => 56,
        };

        // Bold letters are about 7 % wider. The last pixel makes up for the rounding.
        let divisor = if self.is_bold { 93 } else { 100 };
        text.chars().map(percent_of_size).sum::<i32>() * self.size / divisor + 1
    }

    pub(super) fn height(self) -> i32 {
        self.size * 4 / 3
    }
}

/// Lines of text, one below the other.
#[derive(Default)]
pub(super) struct TextBlock {
    lines: Vec<(String, Font, Colour)>,
    pub(super) width: i32,
    pub(super) height: i32,
}

impl TextBlock {
    /// Adds a text, in lines of at most `max_width`. It breaks a word only if that is wider.
    pub(super) fn add(&mut self, mut text: &str, font: Font, colour: Colour, max_width: i32) {
        while !text.is_empty() {
            // Each line gets at least one letter, so that the loop ends.
            let overflows =
                |&(offset, letter): &(usize, char)| font.width(&text[..offset + letter.len_utf8()]) > max_width;
            let end = match text.char_indices().skip(1).find(overflows) {
                None => text.len(),
                Some((offset, ' ')) => offset,
                Some((offset, _)) => text[..offset].rfind(' ').unwrap_or(offset),
            };

            self.width = self.width.max(font.width(&text[..end]));
            self.height += font.height();
            self.lines.push((text[..end].into(), font, colour));
            text = text[end..].trim_start();
        }
    }
}

/// Appends shapes to the text of an SVG image.
pub(super) struct Pen {
    pub(super) svg: String,
    /// Whether the colours are the page's variables, which follow its theme.
    pub(super) is_in_page: bool,
}

impl Pen {
    fn paint(&self, (name, value): Colour) -> String {
        if self.is_in_page && !name.is_empty() { format!("var(--{name})") } else { value.into() }
    }

    /// Adds an element with its colours. `element` is its name and its other attributes, such as `circle r='3'`.
    pub(super) fn shape(&mut self, element: &str, fill: Colour, stroke: Colour) {
        self.svg += &format!("<{element} fill='{}' stroke='{}'/>\n", self.paint(fill), self.paint(stroke));
    }

    pub(super) fn rect(
        &mut self,
        [x, y]: [i32; 2],
        [width, height]: [i32; 2],
        fill: Colour,
        stroke: Colour,
        attributes: &str,
    ) {
        self.shape(
            &format!("rect x='{x}' y='{y}' width='{width}' height='{height}' rx='7' {attributes}"),
            fill,
            stroke,
        );
    }

    pub(super) fn line(&mut self, points: &[[i32; 2]], stroke: Colour, attributes: &str) {
        let points = Vec::from_iter(points.iter().map(|[x, y]| format!("{x},{y}"))).join(" ");
        self.shape(&format!("polyline points='{points}' {attributes}"), NONE, stroke);
    }

    /// Writes a text to the right, from the middle of its left edge on.
    pub(super) fn text(&mut self, start: [i32; 2], text: &str, font: Font, colour: Colour) {
        self.transformed_text(start, text, font, colour, "");
    }

    /// Writes a text downward, from the middle of its upper edge on.
    pub(super) fn downward_text(&mut self, [x, y]: [i32; 2], text: &str, font: Font, colour: Colour) {
        self.transformed_text([x, y], text, font, colour, &format!(" transform='rotate(90 {x} {y})'"));
    }

    fn transformed_text(&mut self, [x, middle]: [i32; 2], text: &str, font: Font, colour: Colour, transform: &str) {
        let size = font.size;
        let weight = if font.is_bold { 700 } else { 400 };
        let width = font.width(text);
        let fill = self.paint(colour);

        // SVG positions a text by its baseline.
        let y = middle + size * 3 / 8;
        self.svg += &format!(
            "<text x='{x}' y='{y}' font-size='{size}' font-weight='{weight}' fill='{fill}' textLength='{width}' \
             lengthAdjust='spacingAndGlyphs'{transform}>{}</text>\n",
            escape_xml(text)
        );
    }

    pub(super) fn centred(&mut self, [x, y]: [i32; 2], text: &str, font: Font, colour: Colour) {
        self.text([x - font.width(text) / 2, y], text, font, colour);
    }

    pub(super) fn block(&mut self, [x, mut y]: [i32; 2], block: &TextBlock) {
        for (text, font, colour) in &block.lines {
            self.text([x, y + font.height() / 2], text, *font, *colour);
            y += font.height();
        }
    }
}

/// Escapes a text, and replaces the characters that XML forbids.
pub(super) fn escape_xml(text: &str) -> String {
    escaped(text).replace(|letter| matches!(letter, ..' ' | '\u{fffe}' | '\u{ffff}'), "\u{fffd}")
}
