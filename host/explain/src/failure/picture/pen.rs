//! Measures text, and writes shapes as SVG. All lengths are pixels.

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
pub(super) fn hues(term: u64) -> [Colour; 2] {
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

/// The size of a text, and whether it is bold.
#[derive(Clone, Copy)]
pub(super) struct Font(pub(super) i32, pub(super) bool);

impl Font {
    /// Returns about the width that Arial gives a text. The picture fixes each text to it, so other fonts fit too.
    pub(super) fn width(self, text: &str) -> i32 {
        let percent = |letter| match letter {
            'i' | 'j' | 'l' | '\'' => 22,
            ' ' | '!' | ',' | '.' | '/' | ':' | ';' | 'I' | '[' | ']' | 'f' | 't' | '|' | '·' => 28,
            '(' | ')' | '-' | 'r' | '`' | '{' | '}' | '"' | '*' => 34,
            'c' | 'k' | 's' | 'v' | 'x' | 'y' | 'z' => 50,
            'm' | 'M' | 'W' | '%' => 85,
            'A'..='Z' | 'w' | '&' => 69,
            '@' | '\u{2020}'.. => 100,
            _ => 56,
        };
        let Self(size, is_bold) = self;
        text.chars().map(percent).sum::<i32>() * size / if is_bold { 93 } else { 100 } + 1
    }

    pub(super) fn height(self) -> i32 {
        self.0 * 4 / 3
    }
}

/// Lines of text.
#[derive(Default)]
pub(super) struct Block {
    lines: Vec<(String, Font, Colour)>,
    pub(super) width: i32,
    pub(super) height: i32,
}

impl Block {
    /// Adds a text, in lines of at most this width. It breaks a word only if that is wider.
    pub(super) fn add(&mut self, mut text: &str, font: Font, colour: Colour, most: i32) {
        while !text.is_empty() {
            let mut letters = text.char_indices().skip(1);
            let end = match letters.find(|(at, letter)| font.width(&text[..at + letter.len_utf8()]) > most) {
                None => text.len(),
                Some((at, ' ')) => at,
                Some((at, _)) => text[..at].rfind(' ').unwrap_or(at),
            };
            (self.width, self.height) = (self.width.max(font.width(&text[..end])), self.height + font.height());
            self.lines.push((text[..end].into(), font, colour));
            text = text[end..].trim_start();
        }
    }
}

/// The shapes so far.
pub(super) struct Pen {
    pub(super) svg: String,
    /// Whether the colours are the page's variables, which follow its theme.
    pub(super) is_in_page: bool,
}

impl Pen {
    fn paint(&self, (name, value): Colour) -> String {
        if self.is_in_page && !name.is_empty() { format!("var(--{name})") } else { value.into() }
    }

    /// Adds an element, from its name and its attributes.
    pub(super) fn shape(&mut self, start: &str, fill: Colour, stroke: Colour) {
        self.svg += &format!("<{start} fill='{}' stroke='{}'/>\n", self.paint(fill), self.paint(stroke));
    }

    pub(super) fn rect(
        &mut self,
        [x, y]: [i32; 2],
        [width, height]: [i32; 2],
        fill: Colour,
        stroke: Colour,
        more: &str,
    ) {
        self.shape(&format!("rect x='{x}' y='{y}' width='{width}' height='{height}' rx='7' {more}"), fill, stroke);
    }

    pub(super) fn line(&mut self, points: &[[i32; 2]], stroke: Colour, more: &str) {
        let points = Vec::from_iter(points.iter().map(|[x, y]| format!("{x},{y}"))).join(" ");
        self.shape(&format!("polyline points='{points}' {more}"), NONE, stroke);
    }

    /// Writes a text from the middle of its left edge on, to the right or downward.
    pub(super) fn text(&mut self, [x, y]: [i32; 2], text: &str, font: Font, colour: Colour, is_downward: bool) {
        let turn = if is_downward { format!(" transform='rotate(90 {x} {y})'") } else { String::new() };
        let (Font(size, is_bold), width, fill) = (font, font.width(text), self.paint(colour));
        let (y, weight) = (y + size * 3 / 8, if is_bold { 700 } else { 400 });
        self.svg += &format!(
            "<text x='{x}' y='{y}' font-size='{size}' font-weight='{weight}' fill='{fill}' textLength='{width}' \
             lengthAdjust='spacingAndGlyphs'{turn}>{}</text>\n",
            in_xml(text)
        );
    }

    pub(super) fn centred(&mut self, [x, y]: [i32; 2], text: &str, font: Font, colour: Colour) {
        self.text([x - font.width(text) / 2, y], text, font, colour, false);
    }

    pub(super) fn block(&mut self, [x, mut y]: [i32; 2], block: &Block) {
        for (text, font, colour) in &block.lines {
            self.text([x, y + font.height() / 2], text, *font, *colour, false);
            y += font.height();
        }
    }
}

/// Escapes a text, and replaces the characters that XML forbids.
pub(super) fn in_xml(text: &str) -> String {
    escaped(text).replace(|letter| matches!(letter, ..' ' | '\u{fffe}' | '\u{ffff}'), "\u{fffd}")
}
