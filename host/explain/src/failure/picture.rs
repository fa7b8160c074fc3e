//! Draws an account as SVG, for the page and for files: a lane for each server, with the numbered steps. Only the wrong step is red.

mod layout;
mod pen;

use super::account::{Arrow, FailureAccount, Phase};
use crate::account_line::{Lane, Line};
use crate::phrases::shortened;
use layout::{Band, DISC, Flow, Layout, PADDING, PlacedLine, SLANT, SMALL, WORDS};
use pen::{BAD, Block, CROWN, EDGE, FAINT, Font, INK, LINE, NONE, PAPER, Pen, SURFACE, hues, in_xml};

/// The start of each picture.
pub const PICTURE_MARK: &str = "<svg xmlns='http://www.w3.org/2000/svg' class='account'";
/// The usual width of a saved picture.
pub const PICTURE_WIDTH: u16 = 1_400;
/// The least width in which time can run to the right.
const WIDE: i32 = 700;
/// The room for the names of the lanes.
const NAMES: i32 = 84;
/// The most characters of a headline.
const HEADLINE_MAX: usize = 400;
const DASHED: &str = "stroke-dasharray='4 3'";

/// The lanes, at their place in the picture.
struct Drawing<'a> {
    layout: &'a Layout<'a>,
    pen: &'a mut Pen,
    corner: [i32; 2],
}

impl FailureAccount {
    /// Returns its picture. In the page it follows the theme, and otherwise it is light.
    #[doc(hidden)]
    #[must_use]
    pub fn picture(&self, width: u16, is_in_page: bool) -> String {
        self.draw(width, is_in_page, "")
    }

    /// Returns a light picture that a browser shrinks to its window. The page's security policy forbids that style.
    #[doc(hidden)]
    #[must_use]
    pub fn shrinking_picture(&self, width: u16) -> String {
        self.draw(width, false, " style='max-width:100%;height:auto'")
    }

    /// Draws the picture. Its outer element gets the `attributes`.
    fn draw(&self, width: u16, is_in_page: bool, attributes: &str) -> String {
        let width = i32::from(width.max(280));
        let margin = if width < WIDE { 12 } else { 24 };
        let room = width - 2 * margin;
        let [head, foot] = self.captions(room, is_in_page);
        let layout = &self.layout(width, room);
        let top = head.height + 20;
        let (corner, bottom) = match layout.flow {
            Flow::Right(_) => ([margin + NAMES, top], top + layout.breadth() + 44),
            Flow::Down => ([margin, top + 40], top + layout.length() + 58),
        };
        let (height, title) = (bottom + foot.height + 12, in_xml(&self.headline));
        let svg = format!(
            "{PICTURE_MARK} width='{width}' height='{height}' viewBox='0 0 {width} {height}' role='group' aria-label=\"{title}\" \
             font-family='Arial, Helvetica, sans-serif' stroke-width='1.3' text-rendering='geometricPrecision'{attributes}>\n\
             <marker id='tip' orient='auto' overflow='visible'>"
        );
        let pen = &mut Pen { svg, is_in_page };
        pen.shape("path d='M1 0l-7-3v6z'", INK, NONE);
        pen.svg += "</marker>\n";
        pen.rect([0, 0], [width, height], PAPER, NONE, "");
        pen.block([margin, 14], &head);
        let mut drawing = Drawing { layout, pen, corner };
        drawing.lanes();
        layout.bands.iter().for_each(|band| drawing.band(band));
        layout.arrows.iter().for_each(|arrow| drawing.arrow(arrow));
        layout.steps.iter().zip(1..).for_each(|(step, number)| drawing.step(step, number));
        pen.block([margin, bottom], &foot);
        format!("{}</svg>\n", pen.svg)
    }

    /// Lets time run to the right, with the widest labels that fit into `room`. If none fit, time runs down.
    fn layout(&self, width: i32, room: i32) -> Layout<'_> {
        let length = room - NAMES - PADDING;
        if width >= WIDE {
            for label_width in [240, 190, 150, 120, 96] {
                let layout = Layout::new(self, Flow::Right(label_width), length);
                if layout.length() <= length {
                    return layout;
                }
            }
        }
        Layout::new(self, Flow::Down, room)
    }

    /// Returns the texts above and below the lanes.
    fn captions(&self, width: i32, is_in_page: bool) -> [Block; 2] {
        let [mut head, mut foot] = [Block::default(), Block::default()];
        let [large, medium] = if width < WIDE { [17, 14] } else { [23, 16] };
        head.add(&shortened(&self.headline, HEADLINE_MAX), Font(large, true), INK, width);
        head.add(&self.subtitle().replace('`', ""), Font(medium, false), FAINT, width);
        // Without a wrong step, the reader needs the details of all steps. The page has them beside the picture.
        let has_details = |step: &Line| !is_in_page && (step.tag().is_some() || self.unknown.is_some());
        for (step, number) in self.chain.iter().zip(1..).filter(|(step, _)| has_details(step)) {
            let colour = if step.tag().is_some() { INK } else { FAINT };
            let mut add = |text: &str| foot.add(&format!("{number}: {text}"), Font(13, false), colour, width);
            // Without a shorter label, the lane already has the whole sentence.
            if step.label.is_some() {
                add(&step.text);
            }
            step.source.iter().for_each(|source| add(&source.text));
        }
        // The head already has a missing step that is the whole failure.
        let findings =
            self.findings().into_iter().skip(if self.is_only_duty() { self.findings_of_duty().len() } else { 0 });
        for (word, text) in findings.chain(self.command.clone().map(|command| ("repeat", command))) {
            foot.add(&format!("{word}: {}", shortened(&text, HEADLINE_MAX)), Font(13, false), FAINT, width);
        }
        [head, foot]
    }
}

impl Drawing<'_> {
    fn is_down(&self) -> bool {
        self.layout.flow == Flow::Down
    }

    /// Returns the point at a place in time, and a place across the lanes.
    fn point(&self, along: i32, across: i32) -> [i32; 2] {
        let [x, y] = self.corner;
        if self.is_down() { [x + across, y + along] } else { [x + along, y + across] }
    }

    fn size(&self, along: i32, across: i32) -> [i32; 2] {
        if self.is_down() { [across, along] } else { [along, across] }
    }

    fn lanes(&mut self) {
        let (layout, before) = (self.layout, if self.is_down() { 32 } else { NAMES });
        for (lane, strips) in &layout.lanes {
            let start = layout.strips[strips.start() + 1].start;
            let last = &layout.strips[*strips.end()];
            let middle = layout.middle(strips.start() + 2);
            let breadth = last.start + last.size - start + if self.is_down() { 0 } else { 5 };
            let size = self.size(before + layout.length() + PADDING, breadth);
            self.pen.rect(self.point(-before, start), size, SURFACE, LINE, "");
            // This line shows where the picture omits the phases between two steps.
            let ends = [self.point(0, middle), self.point(layout.length(), middle)];
            self.pen.line(&ends, EDGE, "stroke-dasharray='1 4'");
            let [name, short] = match lane {
                Lane::Clients => ["Clients", "C"].map(String::from),
                Lane::Server(node) => [format!("S{node}"), format!("S{node}")],
                Lane::Network => ["Network", "net"].map(String::from),
                Lane::Members => ["Members", "M"].map(String::from),
            };
            match self.is_down() {
                true => self.pen.centred(self.point(-16, middle), &short, Font(12, true), INK),
                false => self.pen.text(self.point(10 - NAMES, middle), &name, Font(15, true), INK, false),
            }
        }
        for step in &layout.steps {
            let (place, end) = (layout.places[&step.moment], layout.breadth());
            if !self.is_down() {
                self.pen.line(&[self.point(place, end + 8), self.point(place, end + 14)], FAINT, "");
                self.pen.centred(self.point(place, end + 24), &step.time, SMALL, INK);
            } else if !layout.is_crowded {
                self.pen.line(&[self.point(place, layout.middle(step.band)), self.point(place, end + 12)], EDGE, "");
            }
        }
        if !self.is_down() {
            self.pen.text(self.point(10 - NAMES, layout.breadth() + 24), "time →", SMALL, FAINT, false);
        }
    }

    fn band(&mut self, band: &Band<'_>) {
        let (layout, phase) = (self.layout, &band.span.phase);
        let [from, to] = band.events.map(|event| layout.places[&(event, 0)]);
        let words = layout.places[&(band.events[0], WORDS)] + band.indent();
        let (middle, half) = (layout.middle(band.strip), layout.strips[band.strip].size / 2 - 2);
        let ([ink, fill], stroke, style) = match *phase {
            Phase::Leader(term) => (hues(term), hues(term)[0], ""),
            Phase::Candidate(term) | Phase::Running(term) => (hues(term), NONE, ""),
            Phase::Down => ([FAINT, PAPER], FAINT, DASHED),
            Phase::Unsaved(_) => ([INK, SURFACE], FAINT, DASHED),
            Phase::Paused | Phase::Members(_) => ([FAINT, SURFACE], EDGE, ""),
            Phase::Operation(_) => ([INK, SURFACE], FAINT, ""),
            Phase::Cut(_) => ([INK, SURFACE], NONE, ""),
        };
        let size = self.size((to - from - 2).max(0), 2 * half);
        self.pen.rect(self.point(from + 1, middle - half), size, fill, stroke, style);
        // A leader gets a crown, a crash a bar, and a cut a zigzag line.
        match phase {
            Phase::Leader(_) => {
                let [x, y] = self.point(words - 12, middle);
                self.pen.shape(&format!("path d='M{x} {y}m-6 5l-2-9 5 4 3-6 3 6 5-4-2 9z'"), CROWN, NONE);
            }
            Phase::Down if from > 0 => {
                let bar = [-half - 3, half + 3].map(|side| self.point(from, middle + side));
                self.pen.line(&bar, INK, "stroke-width='3'");
            }
            Phase::Cut(_) => {
                for stretch in [from..words - 3, words + SMALL.width(&band.words) + 4..to] {
                    let teeth = stretch.step_by(5).zip([3, -3].into_iter().cycle());
                    let teeth = Vec::from_iter(teeth.map(|(along, side)| self.point(along, middle + side)));
                    self.pen.line(&teeth, INK, "");
                }
            }
            _ => {}
        }
        if !band.words.is_empty() {
            self.pen.text(self.point(words, middle), &band.words, SMALL, ink, self.is_down());
        }
    }

    /// Draws a message. One that is long on its way runs beside its sender's band first, where it crosses no label.
    fn arrow(&mut self, arrow: &Arrow) {
        let (layout, side) = (self.layout, if arrow.from < arrow.to { DISC + 2 } else { -DISC - 2 });
        let (sent, arrived) = (layout.departure(arrow), layout.places[&layout.tip(arrow)]);
        let from = layout.middle(layout.band(arrow.from, arrow.sent)) + side;
        let to = layout.middle(layout.band(arrow.to, arrow.arrived)) - side;
        let way = [(sent, from - side / 3), (sent, from), (arrived - SLANT, from), (arrived - 3, to)];
        self.pen.line(&way.map(|(along, across)| self.point(along, across)), INK, "marker-end='url(#tip)'");
        if !self.is_down() && !arrow.text.is_empty() {
            let [x, y] = self.point(arrived - SLANT / 2, layout.middle(layout.seam(arrow)) + 2);
            let width = SMALL.width(&arrow.text) + 12;
            self.pen.rect([x - width / 2, y - 9], [width, 18], SURFACE, EDGE, "");
            self.pen.centred([x, y], &arrow.text, SMALL, INK);
        }
    }

    fn step(&mut self, step: &PlacedLine<'_>, number: u32) {
        let (layout, line) = (self.layout, step.line);
        let place = layout.places[&step.moment];
        let top = layout.strips[layout.lanes[&line.lane()].start() + 2].start - 6;
        let across = match layout.flow {
            Flow::Right(_) => top - step.size()[1],
            Flow::Down if layout.is_crowded => 0,
            Flow::Down => layout.breadth() + 2 * PADDING,
        };
        let corner = self.point(place + step.offset, across);
        let centre @ [x, y] = self.point(place, layout.middle(step.band));
        // The colours of the label, of its frame, of the disc, and of the number.
        let [fill, frame, disc, digit] = match (line.is_wrong(), line.is_harm) {
            (true, _) => [BAD, BAD, BAD, SURFACE],
            (false, true) => [SURFACE, INK, INK, SURFACE],
            (false, false) => [SURFACE, FAINT, SURFACE, INK],
        };
        self.pen.svg += &format!("<g data-step='{number}'><title>{}</title>\n", in_xml(&line.text));
        if !self.is_down() {
            self.pen.line(&[centre, self.point(place, top)], frame, "");
        }
        if step.padding > 0 {
            self.pen.rect(corner, step.size(), fill, frame, "");
        }
        self.pen.block(corner.map(|start| start + step.padding), &step.label);
        self.pen.shape(&format!("circle cx='{x}' cy='{y}' r='{DISC}'"), disc, frame);
        self.pen.centred(centre, &number.to_string(), Font(13, true), digit);
        self.pen.svg += "</g>\n";
    }
}
