//! Draws the account of a failure, its short explanation, as SVG for the browser and for files.
//!
//! The picture has a headline, a *lane* for each server, and further findings below. Time runs along the lanes: to the
//! right if that fits, and otherwise down. So positions are given *along* the time axis and *across* the lanes.
//!
//! ```text
//!                 S1 commits index 7                      the label of a step
//! S1   ==leader, term 2==(1)==============                a band for each state, and a numbered disc for each step
//!                          \ [append]                     an arrow for a message
//! S2   ==term 2============(2)====|- down -
//! ```
//!
//! Only the wrong step is red. `layout` computes the positions, and `pen` writes the shapes. All lengths are in pixels.

mod layout;
mod pen;

use super::account::{Arrow, FailureAccount, Phase};
use crate::account_line::{Lane, Line};
use crate::phrases::shortened;
use layout::{ARROW_LENGTH, BAND_TEXT_RANK, Band, DISC_RADIUS, Flow, Layout, PADDING, PlacedStep, SMALL};
use pen::{BAD, CROWN, EDGE, FAINT, Font, INK, LINE, NONE, PAPER, Pen, SURFACE, TextBlock, escape_xml, term_colours};

/// The start of each picture.
pub const PICTURE_MARK: &str = "<svg xmlns='http://www.w3.org/2000/svg' class='account'";
/// The usual width of a saved picture.
pub const PICTURE_WIDTH: u16 = 1_400;
const WIDTH_MIN: u16 = 280;
/// The least width in which time can run to the right.
const HORIZONTAL_WIDTH_MIN: i32 = 700;
/// The widths that are tried for the labels of steps, if time runs to the right.
const LABEL_WIDTHS: [i32; 5] = [240, 190, 150, 120, 96];
/// The space for the name at the start of a horizontal lane.
const NAME_WIDTH: i32 = 84;
/// The same for a vertical lane.
const NAME_HEIGHT: i32 = 32;
/// The most characters of a headline.
const HEADLINE_MAX: usize = 400;
const DASHED: &str = "stroke-dasharray='4 3'";

/// Draws the parts of a layout.
struct Drawing<'a> {
    layout: &'a Layout<'a>,
    pen: &'a mut Pen,
    /// The point of the picture at which both axes of the layout begin.
    origin: [i32; 2],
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
        let width = i32::from(width.max(WIDTH_MIN));
        let margin = if width < HORIZONTAL_WIDTH_MIN { 12 } else { 24 };
        let inner_width = width - 2 * margin;
        let header = self.header(inner_width);
        let footer = self.footer(inner_width, is_in_page);
        let layout = &self.layout(width, inner_width);

        // Horizontal lanes have the times below them, and vertical ones have their names above.
        let lanes_top = header.height + 20;
        let (origin, footer_top) = match layout.flow {
            Flow::Right(_) => ([margin + NAME_WIDTH, lanes_top], lanes_top + layout.breadth() + 44),
            Flow::Down => ([margin, lanes_top + 40], lanes_top + layout.length() + 58),
        };
        let height = footer_top + footer.height + 12;

        // The image begins with the definition of the arrows' tip.
        let title = escape_xml(&self.headline);
        let svg = format!(
            "{PICTURE_MARK} width='{width}' height='{height}' viewBox='0 0 {width} {height}' role='group' aria-label=\"{title}\" \
             font-family='Arial, Helvetica, sans-serif' stroke-width='1.3' text-rendering='geometricPrecision'{attributes}>\n\
             <marker id='tip' orient='auto' overflow='visible'>"
        );
        let pen = &mut Pen { svg, is_in_page };
        pen.shape("path d='M1 0l-7-3v6z'", INK, NONE);
        pen.svg += "</marker>\n";

        pen.rect([0, 0], [width, height], PAPER, NONE, "");
        pen.block([margin, 14], &header);
        Drawing { layout, pen, origin }.draw_all();
        pen.block([margin, footer_top], &footer);
        format!("{}</svg>\n", pen.svg)
    }

    /// Lets time run to the right, with the widest labels that fit. If none fit, time runs down.
    fn layout(&self, width: i32, inner_width: i32) -> Layout<'_> {
        let axis_length = inner_width - NAME_WIDTH - PADDING;
        if width >= HORIZONTAL_WIDTH_MIN {
            for label_width in LABEL_WIDTHS {
                let layout = Layout::new(self, Flow::Right(label_width), axis_length);
                if layout.length() <= axis_length {
                    return layout;
                }
            }
        }
        Layout::new(self, Flow::Down, inner_width)
    }

    /// Returns the text above the lanes.
    fn header(&self, width: i32) -> TextBlock {
        let (headline_size, subtitle_size) = if width < HORIZONTAL_WIDTH_MIN { (17, 14) } else { (23, 16) };
        let mut header = TextBlock::default();
        header.add(&shortened(&self.headline, HEADLINE_MAX), Font::bold(headline_size), INK, width);
        header.add(&self.subtitle().replace('`', ""), Font::regular(subtitle_size), FAINT, width);
        header
    }

    /// Returns the text below the lanes: the details of steps, the findings, and the command that repeats the run.
    fn footer(&self, width: i32, is_in_page: bool) -> TextBlock {
        let font = Font::regular(13);
        let mut footer = TextBlock::default();

        // Without a wrong step, the reader needs the details of all steps. The page has them beside the picture.
        let has_details = |step: &Line| !is_in_page && (step.tag().is_some() || self.unknown.is_some());
        for (step, number) in self.chain.iter().zip(1..).filter(|(step, _)| has_details(step)) {
            let colour = if step.tag().is_some() { INK } else { FAINT };
            let mut add = |text: &str| footer.add(&format!("{number}: {text}"), font, colour, width);
            // Without a shorter label, the lane already has the whole sentence.
            if step.label.is_some() {
                add(&step.text);
            }
            for source in &step.source {
                add(&source.text);
            }
        }

        // The header already has a missing step that is the whole failure.
        let count_in_header = if self.is_only_duty() { self.findings_of_duty().len() } else { 0 };
        let repeat = self.command.clone().map(|command| ("repeat", command));
        for (label, text) in self.findings().into_iter().skip(count_in_header).chain(repeat) {
            footer.add(&format!("{label}: {}", shortened(&text, HEADLINE_MAX)), font, FAINT, width);
        }
        footer
    }
}

impl Drawing<'_> {
    /// Draws the lanes and their content. Later shapes cover earlier ones.
    fn draw_all(&mut self) {
        let layout = self.layout;
        for (lane, strips) in &layout.lanes {
            self.draw_lane(*lane, *strips.end());
        }
        self.draw_time_axis();
        for band in &layout.bands {
            self.draw_band(band);
        }
        for arrow in layout.arrows {
            self.draw_arrow(arrow);
        }
        for (step, number) in layout.steps.iter().zip(1..) {
            self.draw_step(step, number);
        }
    }

    fn is_vertical(&self) -> bool {
        self.layout.flow == Flow::Down
    }

    /// Converts a position in the layout to a point of the picture.
    fn point(&self, along: i32, across: i32) -> [i32; 2] {
        let [x, y] = self.origin;
        if self.is_vertical() { [x + across, y + along] } else { [x + along, y + across] }
    }

    /// Converts a size in the layout to a width and a height.
    fn size(&self, along: i32, across: i32) -> [i32; 2] {
        if self.is_vertical() { [across, along] } else { [along, across] }
    }

    /// Draws the background and the name of a lane.
    fn draw_lane(&mut self, lane: Lane, last_strip: usize) {
        let layout = self.layout;
        let name_space = if self.is_vertical() { NAME_HEIGHT } else { NAME_WIDTH };
        let bottom_padding = if self.is_vertical() { 0 } else { 5 };
        let start = layout.strips[layout.label_strip(lane)].start;
        let end = layout.strips[last_strip].start + layout.strips[last_strip].size + bottom_padding;
        let size = self.size(name_space + layout.length() + PADDING, end - start);
        self.pen.rect(self.point(-name_space, start), size, SURFACE, LINE, "");

        // This dotted line shows where the picture omits the bands between two steps.
        let middle = layout.middle(layout.first_band_strip(lane));
        let ends = [self.point(0, middle), self.point(layout.length(), middle)];
        self.pen.line(&ends, EDGE, "stroke-dasharray='1 4'");

        let [name, short_name] = match lane {
            Lane::Clients => ["Clients", "C"].map(String::from),
            Lane::Server(node) => [format!("S{node}"), format!("S{node}")],
            Lane::Network => ["Network", "net"].map(String::from),
            Lane::Members => ["Members", "M"].map(String::from),
        };
        if self.is_vertical() {
            self.pen.centred(self.point(-NAME_HEIGHT / 2, middle), &short_name, Font::bold(12), INK);
        } else {
            self.pen.text(self.point(10 - NAME_WIDTH, middle), &name, Font::bold(15), INK);
        }
    }

    /// Draws the time of each step below horizontal lanes. Beside vertical ones, a line leads to the step's label.
    fn draw_time_axis(&mut self) {
        let layout = self.layout;
        let edge = layout.breadth();
        for step in &layout.steps {
            let along = layout.positions[&step.slot];
            if !self.is_vertical() {
                self.pen.line(&[self.point(along, edge + 8), self.point(along, edge + 14)], FAINT, "");
                self.pen.centred(self.point(along, edge + 24), &step.time, SMALL, INK);
            } else if !layout.is_crowded {
                let disc = self.point(along, layout.middle(step.disc_strip));
                self.pen.line(&[disc, self.point(along, edge + 12)], EDGE, "");
            }
        }
        if !self.is_vertical() {
            self.pen.text(self.point(10 - NAME_WIDTH, edge + 24), "time →", SMALL, FAINT);
        }
    }

    fn draw_band(&mut self, band: &Band<'_>) {
        let layout = self.layout;
        let phase = &band.span.phase;
        let [from, to] = band.events.map(|event| layout.positions[&(event, 0)]);
        let text_start = layout.positions[&(band.events[0], BAND_TEXT_RANK)] + band.indent();
        let middle = layout.middle(band.strip);
        let half_breadth = layout.strips[band.strip].size / 2 - 2;

        let ([text_colour, fill], outline, style) = match *phase {
            Phase::Leader(term) => (term_colours(term), term_colours(term)[0], ""),
            Phase::Candidate(term) | Phase::Running(term) => (term_colours(term), NONE, ""),
            Phase::Down => ([FAINT, PAPER], FAINT, DASHED),
            Phase::Unsaved(_) => ([INK, SURFACE], FAINT, DASHED),
            Phase::Paused | Phase::Members(_) => ([FAINT, SURFACE], EDGE, ""),
            Phase::Operation(_) => ([INK, SURFACE], FAINT, ""),
            Phase::Cut(_) => ([INK, SURFACE], NONE, ""),
        };
        let size = self.size((to - from - 2).max(0), 2 * half_breadth);
        self.pen.rect(self.point(from + 1, middle - half_breadth), size, fill, outline, style);

        // A leader gets a crown, a crash a bar, and a cut a zigzag line on both sides of its text.
        match phase {
            Phase::Leader(_) => {
                let [x, y] = self.point(text_start - 12, middle);
                self.pen.shape(&format!("path d='M{x} {y}m-6 5l-2-9 5 4 3-6 3 6 5-4-2 9z'"), CROWN, NONE);
            }
            Phase::Down if from > 0 => {
                let bar = [self.point(from, middle - half_breadth - 3), self.point(from, middle + half_breadth + 3)];
                self.pen.line(&bar, INK, "stroke-width='3'");
            }
            Phase::Cut(_) => {
                let text_end = text_start + SMALL.width(&band.text);
                for stretch in [from..text_start - 3, text_end + 4..to] {
                    let corners = stretch.step_by(5).zip([3, -3].into_iter().cycle());
                    let zigzag = Vec::from_iter(corners.map(|(along, side)| self.point(along, middle + side)));
                    self.pen.line(&zigzag, INK, "");
                }
            }
            _ => {}
        }

        if band.text.is_empty() {
            return;
        }
        if self.is_vertical() {
            self.pen.downward_text(self.point(text_start, middle), &band.text, SMALL, text_colour);
        } else {
            self.pen.text(self.point(text_start, middle), &band.text, SMALL, text_colour);
        }
    }

    /// Draws a message. One that is long on its way runs beside its sender's band first, where it crosses no label.
    fn draw_arrow(&mut self, arrow: &Arrow) {
        let layout = self.layout;
        let sent = layout.departure(arrow);
        let arrived = layout.positions[&layout.tip(arrow)];

        // The arrow keeps clear of the discs at both ends.
        let clearance = if arrow.from < arrow.to { DISC_RADIUS + 2 } else { -DISC_RADIUS - 2 };
        let from = layout.middle(layout.band_strip_at(arrow.from, arrow.sent)) + clearance;
        let to = layout.middle(layout.band_strip_at(arrow.to, arrow.arrived)) - clearance;
        let path = [(sent, from - clearance / 3), (sent, from), (arrived - ARROW_LENGTH, from), (arrived - 3, to)];
        self.pen.line(&path.map(|(along, across)| self.point(along, across)), INK, "marker-end='url(#tip)'");

        if !self.is_vertical() && !arrow.text.is_empty() {
            let [x, y] = self.point(arrived - ARROW_LENGTH / 2, layout.middle(layout.arrow_text_strip(arrow)) + 2);
            let width = SMALL.width(&arrow.text) + 12;
            self.pen.rect([x - width / 2, y - 9], [width, 18], SURFACE, EDGE, "");
            self.pen.centred([x, y], &arrow.text, SMALL, INK);
        }
    }

    /// Draws the label and the numbered disc of a step, as one group with the whole sentence as its tooltip.
    fn draw_step(&mut self, step: &PlacedStep<'_>, number: u32) {
        let layout = self.layout;
        let line = step.line;
        let along = layout.positions[&step.slot];
        let centre = self.point(along, layout.middle(step.disc_strip));

        let [_, label_height] = step.size();
        let above_bands = layout.strips[layout.first_band_strip(line.lane())].start - 6;
        let label_across = match layout.flow {
            Flow::Right(_) => above_bands - label_height,
            Flow::Down if layout.is_crowded => 0,
            Flow::Down => layout.breadth() + 2 * PADDING,
        };
        let label_corner = self.point(along + step.offset, label_across);

        let [label_fill, outline, disc_fill, number_colour] = if line.is_wrong() {
            [BAD, BAD, BAD, SURFACE]
        } else if line.is_harm {
            [SURFACE, INK, INK, SURFACE]
        } else {
            [SURFACE, FAINT, SURFACE, INK]
        };

        self.pen.svg += &format!("<g data-step='{number}'><title>{}</title>\n", escape_xml(&line.text));
        if !self.is_vertical() {
            self.pen.line(&[centre, self.point(along, above_bands)], outline, "");
        }
        if step.padding > 0 {
            self.pen.rect(label_corner, step.size(), label_fill, outline, "");
        }
        self.pen.block(label_corner.map(|start| start + step.padding), &step.label);

        let [x, y] = centre;
        self.pen.shape(&format!("circle cx='{x}' cy='{y}' r='{DISC_RADIUS}'"), disc_fill, outline);
        self.pen.centred(centre, &number.to_string(), Font::bold(13), number_colour);
        self.pen.svg += "</g>\n";
    }
}
