//! Draws the account of a failure, its short explanation, as SVG for the browser and for files.
//!
//! The picture has a headline, a *lane* for each server, and further findings below. Time runs along the lanes: to the
//! right if that fits, and otherwise down. So positions are given along the time axis and across the lanes.
//!
//! ```text
//!                 S1 commits index 7                      the label of a step
//! S1   ==leader, term 2==(1)==============                a band for each state, and a numbered disc for each step
//!                          \ [append]                     an arrow for a message
//! S2   ==term 2============(2)====|- down -
//! ```
//!
//! Only the *wrong step*, the one that broke a rule, is red. `layout` computes the positions, and `pen` writes the
//! shapes. All lengths are in pixels.

mod layout;
mod pen;

use super::account::{Arrow, FailureAccount, Phase};
use crate::account_line::{Lane, Line};
use crate::phrases::shortened;
use layout::{ARROW_LENGTH, BAND_TEXT_RANK, Band, DISC_RADIUS, Flow, LABEL_MARGIN, Layout, PADDING, PlacedStep, SMALL};
use pen::{BAD, CROWN, EDGE, FAINT, Font, INK, LINE, NONE, PAPER, Pen, SURFACE, TextBlock, escape_xml, term_colours};
use std::ops::Range;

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

// The spaces of the whole picture, from its top to its bottom.
const ABOVE_HEADER: i32 = 14;
const BELOW_HEADER: i32 = 20;
/// Vertical lanes have their names above them.
const ABOVE_VERTICAL_LANES: i32 = 40;
const BELOW_VERTICAL_LANES: i32 = 18;
/// Horizontal lanes have the times below them.
const BELOW_HORIZONTAL_LANES: i32 = 44;
const BELOW_FOOTER: i32 = 12;
/// The space to the left and to the right, in a narrow picture and in a wide one.
const NARROW_MARGIN: i32 = 12;
const WIDE_MARGIN: i32 = 24;
/// Where the name of a horizontal lane begins, along the time axis.
const NAME_START: i32 = 10 - NAME_WIDTH;

const DASHED: &str = "stroke-dasharray='4 3'";

/// Draws the parts of a layout.
struct Drawing<'a> {
    layout: &'a Layout<'a>,
    pen: &'a mut Pen,
    /// The point of the picture at which both axes of the layout begin.
    origin: [i32; 2],
}

impl FailureAccount {
    /// Returns its picture. In raftbox's web page it follows the theme, and otherwise it is light.
    #[must_use]
    pub fn picture(&self, width: u16, is_in_page: bool) -> String {
        self.draw(width, is_in_page, "")
    }

    /// Returns a light picture that a browser shrinks to its window. The web page cannot use it, because its security
    /// policy forbids inline styles.
    #[must_use]
    pub fn shrinking_picture(&self, width: u16) -> String {
        self.draw(width, false, " style='max-width:100%;height:auto'")
    }

    /// Draws the picture. Its outer element gets the `attributes`.
    fn draw(&self, width: u16, is_in_page: bool, attributes: &str) -> String {
        let width = i32::from(width.max(WIDTH_MIN));
        let margin = if width < HORIZONTAL_WIDTH_MIN { NARROW_MARGIN } else { WIDE_MARGIN };
        let inner_width = width - 2 * margin;
        let header = self.header(inner_width);
        let footer = self.footer(inner_width, is_in_page);
        let layout = &self.layout(width, inner_width);

        let lanes_top = header.height + BELOW_HEADER;
        let origin = match layout.flow {
            Flow::Right(_) => [margin + NAME_WIDTH, lanes_top],
            Flow::Down => [margin, lanes_top + ABOVE_VERTICAL_LANES],
        };
        let footer_top = match layout.flow {
            Flow::Right(_) => lanes_top + layout.breadth() + BELOW_HORIZONTAL_LANES,
            Flow::Down => lanes_top + ABOVE_VERTICAL_LANES + layout.length() + BELOW_VERTICAL_LANES,
        };
        let height = footer_top + footer.height + BELOW_FOOTER;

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
        pen.block([margin, ABOVE_HEADER], &header);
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
            self.pen.text(self.point(NAME_START, middle), &name, Font::bold(15), INK);
        }
    }

    /// Draws the time of each step below horizontal lanes. Beside vertical ones, a line leads to the step's label.
    fn draw_time_axis(&mut self) {
        // Distances from the outer edge of the last lane.
        const TICK_START: i32 = 8;
        const TICK_END: i32 = 14;
        const TIME_MIDDLE: i32 = 24;
        const LABEL_LINE_END: i32 = 12;

        let layout = self.layout;
        let edge = layout.breadth();
        for step in &layout.steps {
            let along = layout.positions[&step.slot];
            if !self.is_vertical() {
                self.pen.line(&[self.point(along, edge + TICK_START), self.point(along, edge + TICK_END)], FAINT, "");
                self.pen.centred(self.point(along, edge + TIME_MIDDLE), &step.time, SMALL, INK);
            } else if !layout.is_crowded {
                let disc = self.point(along, layout.middle(step.disc_strip));
                self.pen.line(&[disc, self.point(along, edge + LABEL_LINE_END)], EDGE, "");
            }
        }
        if !self.is_vertical() {
            self.pen.text(self.point(NAME_START, edge + TIME_MIDDLE), "time →", SMALL, FAINT);
        }
    }

    fn draw_band(&mut self, band: &Band<'_>) {
        // A band is smaller than its space, so that it does not touch its neighbours.
        const INSET_ALONG: i32 = 1;
        const INSET_ACROSS: i32 = 2;
        const CROWN_BEFORE_TEXT: i32 = 12;
        const CRASH_BAR_OVERHANG: i32 = 3;
        const ZIGZAG_GAP_BEFORE_TEXT: i32 = 3;
        const ZIGZAG_GAP_AFTER_TEXT: i32 = 4;

        let layout = self.layout;
        let phase = &band.span.phase;
        let [from, to] = band.events.map(|event| layout.positions[&(event, 0)]);
        let text_start = layout.positions[&(band.events[0], BAND_TEXT_RANK)] + band.indent();
        let middle = layout.middle(band.strip);
        let half_breadth = layout.strips[band.strip].size / 2 - INSET_ACROSS;

        let ([text_colour, fill], outline, style) = match *phase {
            Phase::Leader(term) => (term_colours(term), term_colours(term)[0], ""),
            Phase::Candidate(term) | Phase::Running(term) => (term_colours(term), NONE, ""),
            Phase::Down => ([FAINT, PAPER], FAINT, DASHED),
            Phase::Unsaved(_) => ([INK, SURFACE], FAINT, DASHED),
            Phase::Paused | Phase::Members(_) => ([FAINT, SURFACE], EDGE, ""),
            Phase::Operation(_) => ([INK, SURFACE], FAINT, ""),
            Phase::Cut(_) => ([INK, SURFACE], NONE, ""),
        };
        let size = self.size((to - from - 2 * INSET_ALONG).max(0), 2 * half_breadth);
        self.pen.rect(self.point(from + INSET_ALONG, middle - half_breadth), size, fill, outline, style);

        // A leader gets a crown, a crash a bar, and a cut a zigzag line on both sides of its text.
        match phase {
            Phase::Leader(_) => {
                let [x, y] = self.point(text_start - CROWN_BEFORE_TEXT, middle);
                self.pen.shape(&format!("path d='M{x} {y}m-6 5l-2-9 5 4 3-6 3 6 5-4-2 9z'"), CROWN, NONE);
            }
            Phase::Down if from > 0 => {
                let half_bar = half_breadth + CRASH_BAR_OVERHANG;
                let bar = [self.point(from, middle - half_bar), self.point(from, middle + half_bar)];
                self.pen.line(&bar, INK, "stroke-width='3'");
            }
            Phase::Cut(_) => {
                let text_end = text_start + SMALL.width(&band.text);
                self.draw_zigzag(from..text_start - ZIGZAG_GAP_BEFORE_TEXT, middle);
                self.draw_zigzag(text_end + ZIGZAG_GAP_AFTER_TEXT..to, middle);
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

    fn draw_zigzag(&mut self, stretch: Range<i32>, middle: i32) {
        const CORNER_DISTANCE: usize = 5;
        const AMPLITUDE: i32 = 3;

        let mut corners = Vec::new();
        let mut side = AMPLITUDE;
        for along in stretch.step_by(CORNER_DISTANCE) {
            corners.push(self.point(along, middle + side));
            side = -side;
        }
        self.pen.line(&corners, INK, "");
    }

    /// Draws a message. If it arrives much later, its arrow first runs along the sender's band, where it crosses no
    /// label.
    fn draw_arrow(&mut self, arrow: &Arrow) {
        const DISC_CLEARANCE: i32 = DISC_RADIUS + 2;
        const TIP_BEFORE_ARRIVAL: i32 = 3;
        // The box around the arrow's text.
        const BOX_HEIGHT: i32 = 18;
        const BOX_PADDING: i32 = 6;
        const BOX_BELOW_MIDDLE: i32 = 2;

        let layout = self.layout;
        let sent = layout.departure(arrow);
        let arrived = layout.positions[&layout.tip(arrow)];

        // The arrow keeps clear of the discs at both ends.
        let clearance = if arrow.from < arrow.to { DISC_CLEARANCE } else { -DISC_CLEARANCE };
        let from = layout.middle(layout.band_strip_at(arrow.from, arrow.sent)) + clearance;
        let to = layout.middle(layout.band_strip_at(arrow.to, arrow.arrived)) - clearance;
        let start = self.point(sent, from - clearance / 3);
        let beside_band = self.point(sent, from);
        let turn = self.point(arrived - ARROW_LENGTH, from);
        let tip = self.point(arrived - TIP_BEFORE_ARRIVAL, to);
        self.pen.line(&[start, beside_band, turn, tip], INK, "marker-end='url(#tip)'");

        if !self.is_vertical() && !arrow.text.is_empty() {
            let across = layout.middle(layout.arrow_text_strip(arrow)) + BOX_BELOW_MIDDLE;
            let [x, y] = self.point(arrived - ARROW_LENGTH / 2, across);
            let width = SMALL.width(&arrow.text) + 2 * BOX_PADDING;
            self.pen.rect([x - width / 2, y - BOX_HEIGHT / 2], [width, BOX_HEIGHT], SURFACE, EDGE, "");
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
        let above_bands = layout.strips[layout.first_band_strip(line.lane())].start - LABEL_MARGIN;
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
