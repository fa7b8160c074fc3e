//! Draws the distributions of several series as SVG, in the way of figure 16 of the Raft paper.
//!
//! A *series* has the runs of one scenario, and gives one curve: the cumulative distribution of a quantity, such as the
//! time without a leader. Each run is a dot. A value is *open* if the run ended before its outage did. Such a run is an
//! arrow instead, and does not raise its curve. So if 48 of 100 runs never recover, the curve ends at 52%:
//!
//! ```text
//!                 TOP
//!      100% ┌──────────────┐
//! LEFT  50% │     ·····──→ │ RIGHT     the area between the axes is the `Frame`
//!        0% └··────────────┘
//!                BOTTOM                with the labels and the title of the axis
//!           ── name of a series        the legend, and the key for the arrows
//! ```
//!
//! The picture has no style sheet, because raftbox's web page would refuse one. It has classes, so a page can recolour
//! it.

use super::axis::Axis;
use super::labels::{self, Area, LETTER_WIDTH, Label, PADDING};
use super::quantity::decimal;
use super::{Distribution, Point, Quantity, Series};
use raftbox_check::history::linearizability::drawing::escaped;
use raftbox_event::printable;
use std::fmt::Write as _;

/// The start of every plot.
pub const MARK: &str = "<svg class=\"raftbox-plot\" ";

/// The colours of the series, which the web page also uses for Raft's terms. Further series repeat them with dashes.
const COLOURS: [&str; 6] = ["#2a63d4", "#a85c07", "#0e7a60", "#b0308a", "#6a48c9", "#4f6f12"];
/// The most runs that a series shows. A longer one shows runs at even distances in its order.
const DOTS_MAX: usize = 1_000;

// The margins around the frame. These and the following lengths are in pixels.
const LEFT: u64 = 48;
const RIGHT: u64 = 26;
const TOP: u64 = 30;
const BOTTOM: u64 = 48;

/// The distance from the middle of a text down to its baseline, by which SVG places it.
const BASELINE_OFFSET: u64 = 4;
/// The distances from the horizontal axis down to the baselines of its labels and of its title.
const X_LABEL_OFFSET: u64 = 18;
const X_TITLE_OFFSET: u64 = 39;
/// The gap between the vertical axis and its labels.
const Y_LABEL_GAP: u64 = 6;
/// The position of the vertical axis' title, in the top left corner.
const Y_TITLE_LEFT: u64 = 6;
const Y_TITLE_BASELINE: u64 = 16;

/// The height of a row in a legend, and the margin below the full legend.
const LEGEND_ROW: u64 = 20;
const LEGEND_MARGIN: u64 = 8;
/// The distance from the start of a row to its text: behind a long sample of a line, or behind a short one or an arrow.
const LONG_SAMPLE_INDENT: u64 = 32;
const SHORT_SAMPLE_INDENT: u64 = 21;

/// The least distance between two labels of the horizontal axis, and between two arrows.
const MARK_DISTANCE_MIN: u64 = 70;
const ARROW_DISTANCE_MIN: u64 = 16;
/// A narrower plot has no room for names between its curves.
const LABELS_WIDTH_MIN: u64 = 520;

/// One pixel in the coordinates of curves, which count tenths of a pixel.
const PIXEL: u64 = 10;
/// The path of an arrow, from its tail.
const ARROW: &str = "h13m-5 -4l5 4l-5 4";

/// The size of a plot, and its parts.
#[derive(Clone, Copy)]
pub struct Layout {
    /// The width in pixels, from 240 to 4,000.
    pub width: u64,
    /// Whether a list of the series and their runs stands below it. Otherwise their names stand at their curves, if it
    /// is wide.
    pub has_legend: bool,
}

impl Layout {
    /// The layout of a file.
    pub const FILE: Self = Self { width: 760, has_legend: true };
}

/// A run in the picture.
pub struct Dot {
    /// The index of its series.
    pub series: usize,
    /// The run.
    pub point: Point,
    /// Its position, in tenths of a pixel.
    pub position: [u64; 2],
}

/// A drawn plot.
pub struct Plot {
    /// The picture.
    pub svg: String,
    /// The runs in it.
    pub dots: Vec<Dot>,
}

/// The area between the axes.
struct Frame {
    axis: Axis,
    width: u64,
    height: u64,
}

impl Frame {
    fn x(&self, value: u64) -> u64 {
        LEFT * PIXEL + self.axis.position(value, self.width * PIXEL)
    }

    /// Returns the coordinate of the share `part / whole`. In SVG, it grows downwards.
    fn y(&self, part: usize, whole: usize) -> u64 {
        (TOP + self.height) * PIXEL - self.height * PIXEL * part as u64 / whole as u64
    }
}

/// Draws one quantity of some series.
#[must_use]
pub fn draw(all_series: &[Series], quantity: Quantity, layout: Layout) -> Plot {
    let distributions = Vec::from_iter(all_series.iter().map(|series| Distribution::new(series, quantity)));
    let low = distributions.iter().flatten().map(|distribution| distribution.percentile(0).value).min();
    let high = distributions.iter().flatten().map(|distribution| distribution.worst().value).max();

    let width = layout.width.clamp(240, 4_000);
    let inner_width = width - LEFT - RIGHT;
    // An empty plot, or one with only zeros, still needs an axis: up to 500 ms, or up to a count of 5, which is stored
    // in thousandths.
    let high = high.filter(|high| *high > 0).unwrap_or(if quantity.is_time() { 500_000 } else { 5_000 });
    let axis = Axis::new(low.unwrap_or(0), high, quantity.step_min(), inner_width / MARK_DISTANCE_MIN);

    // The height follows the width, within limits that keep the plot readable.
    let inner_height = if layout.has_legend { (width * 2 / 5).clamp(190, 330) } else { (width / 3).clamp(220, 300) };
    let frame = Frame { axis, width: inner_width, height: inner_height };

    let mut body = String::new();
    draw_axes(&frame, quantity, &mut body);

    let mut dots = Vec::new();
    let mut lines = Vec::new();
    for (index, distribution) in distributions.iter().enumerate() {
        let own_dots = match distribution {
            Some(distribution) => place_dots(index, distribution, &frame),
            None => Vec::new(),
        };
        let line = line_through(&own_dots);
        draw_curve(index, &line, &own_dots, &mut body);
        dots.extend(own_dots);
        lines.push(line);
    }

    // Each part below the axes makes the picture higher.
    let mut height = TOP + frame.height + BOTTOM;
    if layout.has_legend {
        height += draw_legend(all_series, height, &mut body);
    } else if width < LABELS_WIDTH_MIN {
        height += draw_compact_legend(all_series, height, width, &mut body);
    } else {
        draw_labels(all_series, &lines, &frame, &mut body);
    }
    if let Some(meaning) = describe_arrows(&dots, quantity) {
        let left = if width < LABELS_WIDTH_MIN { 2 * PADDING } else { LEFT };
        height += draw_arrow_key(&meaning, left, height, &mut body);
    }

    let svg = format!(
        "{MARK}xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" \
         font-family=\"system-ui, sans-serif\" font-size=\"13\" role=\"img\" aria-label=\"Distribution of the {}\">\n\
         <rect class=\"surface\" width=\"100%\" height=\"100%\" fill=\"#fff\"/>\n{body}</svg>\n",
        quantity.title()
    );
    Plot { svg, dots }
}

/// Draws the grid, the labels and the titles of both axes.
fn draw_axes(frame: &Frame, quantity: Quantity, svg: &mut String) {
    let bottom = TOP + frame.height;
    let mut grid = String::new();
    let mut labels = String::new();
    let mut label = |x: u64, y: u64, anchor: &str, text: &str| {
        let [x, y] = [x, y].map(pixels);
        writeln!(labels, "<text x=\"{x}\" y=\"{y}\" text-anchor=\"{anchor}\">{text}</text>")
            .expect("a string takes everything");
    };

    for &mark in &frame.axis.marks {
        grid += &format!("M{} {TOP}V{bottom}", pixels(frame.x(mark)));
        label(frame.x(mark), (bottom + X_LABEL_OFFSET) * PIXEL, "middle", &quantity.format(mark));
    }
    for percent in [0, 25, 50, 75, 100] {
        let y = frame.y(percent, 100);
        grid += &format!("M{LEFT} {}h{}", pixels(y), frame.width);
        label((LEFT - Y_LABEL_GAP) * PIXEL, y + BASELINE_OFFSET * PIXEL, "end", &format!("{percent}%"));
    }

    let remark = match (quantity.is_time(), frame.axis.is_logarithmic) {
        (true, true) => " (simulated, log scale)",
        (true, false) => " (simulated)",
        (false, true) => " (log scale)",
        (false, false) => "",
    };
    label(Y_TITLE_LEFT * PIXEL, Y_TITLE_BASELINE * PIXEL, "start", "share of runs with at most this value");
    let middle = (LEFT + frame.width + RIGHT) / 2;
    label(middle * PIXEL, (bottom + X_TITLE_OFFSET) * PIXEL, "middle", &format!("{}{remark}", quantity.title()));

    *svg += &format!("<path class=\"grid\" d=\"{grid}\" stroke=\"#dde2e9\"/>\n");
    *svg += &format!("<g class=\"labels\" fill=\"#566171\">\n{labels}</g>\n");
}

/// Returns the dots of a series, from its best run to its worst.
fn place_dots(series: usize, distribution: &Distribution, frame: &Frame) -> Vec<Dot> {
    let points = distribution.points();
    // The height of a run is the number of runs up to it whose value is not open.
    let mut finished_counts = Vec::new();
    let mut finished_count = 0;
    for point in points {
        finished_count += usize::from(!point.is_open);
        finished_counts.push(finished_count);
    }

    let dot_count = points.len().min(DOTS_MAX);
    let dot = |number: usize| {
        // The last dot is the worst run.
        let rank = usize::try_from(number as u64 * points.len() as u64 / dot_count as u64).unwrap_or(points.len());
        let point = points[rank - 1];
        Dot { series, point, position: [frame.x(point.value), frame.y(finished_counts[rank - 1], points.len())] }
    };
    (1..=dot_count).map(dot).collect()
}

/// Returns the corners of a curve.
fn line_through(dots: &[Dot]) -> Vec<[u64; 2]> {
    let mut line = Vec::from_iter(dots.iter().map(|dot| dot.position));
    // Without this start, a series that never recovers would have no line at all.
    if let Some(first) = dots.first().filter(|dot| dot.point.is_open) {
        line.insert(0, [LEFT * PIXEL, first.position[1]]);
    }
    line.dedup();
    line
}

/// Draws three paths: the line, its dots, and its arrows. Thousands of elements would make the page slow.
fn draw_curve(index: usize, corners: &[[u64; 2]], dots: &[Dot], svg: &mut String) {
    let mut line = String::new();
    for corner in corners {
        let [x, y] = corner.map(pixels);
        line += &format!("{}{x} {y}", if line.is_empty() { 'M' } else { 'L' });
    }

    // Close arrows would merge into a bar. The worst run comes first, so that it keeps its arrow.
    let mut dots_path = String::new();
    let mut arrows_path = String::new();
    let mut last_arrow_x = u64::MAX;
    for dot in dots.iter().rev() {
        let [x, y] = dot.position.map(pixels);
        if !dot.point.is_open {
            // A line of length 0 with round caps is a dot.
            dots_path += &format!("M{x} {y}h0");
        } else if last_arrow_x - dot.position[0] >= ARROW_DISTANCE_MIN * PIXEL {
            arrows_path += &format!("M{x} {y}{ARROW}");
            last_arrow_x = dot.position[0];
        }
    }

    let (group, dashes) = style_of(index);
    *svg += &format!(
        "<g {group}><path d=\"{line}\"{dashes}/><path d=\"{dots_path}\" stroke-width=\"4\"/>\
         <path d=\"{arrows_path}\" stroke-width=\"2.5\"/></g>\n"
    );
}

/// Writes the name of each series beside its curve.
fn draw_labels(all_series: &[Series], lines: &[Vec<[u64; 2]>], frame: &Frame, svg: &mut String) {
    let in_pixels = |corner: &[u64; 2]| corner.map(|coordinate| coordinate / PIXEL);
    let curves = Vec::from_iter(lines.iter().map(|line| Vec::from_iter(line.iter().map(in_pixels))));
    let names = Vec::from_iter(all_series.iter().map(|series| series.label.as_str()));
    let area = Area { xs: LEFT..LEFT + frame.width + RIGHT, ys: TOP..TOP + frame.height };

    for Label { curve, text, y, curve_x, curve_y, text_x, .. } in labels::place(&names, &curves, &area) {
        let (group, _) = style_of(curve);
        let colour = COLOURS[curve % COLOURS.len()];
        let (x, anchor) = if text_x > curve_x { (text_x + PADDING, "start") } else { (text_x - PADDING, "end") };
        *svg += &format!(
            "<g {group}><path d=\"M{curve_x} {curve_y}L{text_x} {y}\" stroke-width=\"1\"/>\
             <circle cx=\"{curve_x}\" cy=\"{curve_y}\" r=\"3.5\" fill=\"#fff\"/>\
             <text x=\"{x}\" y=\"{}\" text-anchor=\"{anchor}\" fill=\"{colour}\" stroke=\"none\">{}</text></g>\n",
            y + BASELINE_OFFSET,
            escaped(&printable(&text))
        );
    }
}

/// Writes a row for each series, and returns their height.
fn draw_legend(all_series: &[Series], top: u64, svg: &mut String) -> u64 {
    for (index, series) in all_series.iter().enumerate() {
        let y = top + index as u64 * LEGEND_ROW + LEGEND_ROW / 2;
        let mut text = format!("{}: {} runs", series.label, series.runs.len());
        if let count @ 1.. = series.never_recovered() {
            text += &format!(", {count} never recovered");
        }

        let (group, dashes) = style_of(index);
        *svg += &format!("<g {group}><path d=\"M{LEFT} {y}h24\" stroke-width=\"3\"{dashes}/></g>");
        *svg += &format!(
            "<text x=\"{}\" y=\"{}\" fill=\"#14181f\">{}</text>\n",
            LEFT + LONG_SAMPLE_INDENT,
            y + BASELINE_OFFSET,
            escaped(&printable(&text))
        );
    }
    all_series.len() as u64 * LEGEND_ROW + LEGEND_MARGIN
}

/// Writes the names of the series in as many columns as fit, and returns their height.
fn draw_compact_legend(all_series: &[Series], top: u64, width: u64, svg: &mut String) -> u64 {
    /// The room for the sample of a line, and for the gaps around a name.
    const SAMPLE_WIDTH: u64 = 32;

    let usable_width = width - 2 * PADDING;
    let longest_name = all_series.iter().map(|series| series.label.chars().count() as u64).max().unwrap_or(0);
    let column_count = (usable_width / (SAMPLE_WIDTH + longest_name * LETTER_WIDTH)).max(1);
    let column_width = usable_width / column_count;

    for (index, series) in all_series.iter().enumerate() {
        let x = 2 * PADDING + index as u64 % column_count * column_width;
        let y = top + index as u64 / column_count * LEGEND_ROW + LEGEND_ROW / 2;
        let name = labels::shortened(&series.label, (column_width - SAMPLE_WIDTH) / LETTER_WIDTH);

        let (group, dashes) = style_of(index);
        *svg += &format!(
            "<g {group}><path d=\"M{x} {y}h13\" stroke-width=\"3\"{dashes}/>\
             <text x=\"{}\" y=\"{}\" fill=\"{}\" stroke=\"none\">{}</text></g>\n",
            x + SHORT_SAMPLE_INDENT,
            y + BASELINE_OFFSET,
            COLOURS[index % COLOURS.len()],
            escaped(&printable(&name))
        );
    }
    (all_series.len() as u64).div_ceil(column_count) * LEGEND_ROW + PADDING
}

/// Says what the arrows mean, if the plot has any.
fn describe_arrows(dots: &[Dot], quantity: Quantity) -> Option<String> {
    let mut limits = dots.iter().filter(|dot| dot.point.is_open).map(|dot| dot.point.value);
    let first_limit = limits.next()?;
    if limits.all(|limit| limit == first_limit) {
        Some(format!("runs that were still down after {}", quantity.format(first_limit)))
    } else {
        Some("runs that were still down when they ended".to_owned())
    }
}

/// Draws an arrow with its meaning, and returns their height.
fn draw_arrow_key(meaning: &str, left: u64, top: u64, svg: &mut String) -> u64 {
    let y = top + LEGEND_ROW / 2;
    *svg += &format!(
        "<g class=\"key\" fill=\"#566171\"><path d=\"M{left} {y}{ARROW}\" fill=\"none\" stroke=\"#566171\" stroke-width=\"2\" \
         stroke-linecap=\"round\"/><text x=\"{}\" y=\"{}\">{meaning}</text></g>\n",
        left + SHORT_SAMPLE_INDENT,
        y + BASELINE_OFFSET
    );
    LEGEND_ROW + PADDING
}

/// Returns the attributes of a series' group, and those of its line.
fn style_of(index: usize) -> (String, &'static str) {
    let hue = index % COLOURS.len();
    let group = format!(
        "class=\"hue-{}\" stroke=\"{}\" stroke-width=\"1.5\" stroke-linecap=\"round\" fill=\"none\"",
        hue + 1,
        COLOURS[hue]
    );
    (group, if index < COLOURS.len() { "" } else { " stroke-dasharray=\"3 6\"" })
}

/// Formats a coordinate for SVG: 125 becomes `12.5`.
fn pixels(coordinate: u64) -> String {
    decimal(coordinate, PIXEL)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::Measurement;

    fn series(label: &str, count: u64) -> Series {
        let run = |seed| (seed, Measurement { leaderless: Some((count - seed) * 1_000), ..Measurement::default() });
        Series { label: label.into(), runs: (0..count).map(run).collect(), command: None }
    }

    /// Returns 10 runs, of which the first `recoveries` recover. The others are still down after 9 s.
    fn series_with_recoveries(label: &str, recoveries: u64) -> Series {
        let mut series = series(label, 10);
        for run in series.runs.values_mut().skip(usize::try_from(recoveries).unwrap()) {
            *run = Measurement { leaderless: Some(9_000_000), ends_without_leader: true, ..Measurement::default() };
        }
        series
    }

    #[test]
    fn a_curve_ends_at_the_share_of_its_finished_runs_and_its_arrow_has_a_key() {
        let all_series =
            [10, 5, 0].map(|recoveries| series_with_recoveries(&format!("{recoveries} of 10"), recoveries));
        let plot = draw(&all_series, Quantity::Leaderless, Layout { width: 900, has_legend: false });

        let end_of = |series| plot.dots.iter().rfind(|dot| dot.series == series).unwrap().position[1] / PIXEL;
        assert_eq!([0, 1, 2].map(end_of), [TOP, TOP + 150, TOP + 300]);
        assert_eq!(plot.svg.matches(ARROW).count(), 3, "two curves and the key have one each");
        assert!(plot.svg.contains("still down after 9 s") && plot.svg.contains(">0 of 10<"));

        assert!(!draw(&all_series[..1], Quantity::Leaderless, Layout::FILE).svg.contains(ARROW));
    }

    #[test]
    fn a_narrow_plot_has_its_names_below_the_axes() {
        let all_series = [series("short", 10), series(&"long ".repeat(20), 10)];
        let svg = draw(&all_series, Quantity::Leaderless, Layout { width: 360, has_legend: false }).svg;
        assert!(svg.contains(">short<") && svg.contains("…<") && !svg.contains("<circle"), "{svg}");
    }

    #[test]
    fn a_long_series_keeps_its_worst_run_and_a_label_stays_text() {
        let plot = draw(&[series("<a>&", 2_500), series("none", 0)], Quantity::Leaderless, Layout::FILE);
        assert_eq!(plot.dots.len(), DOTS_MAX);
        assert!(plot.dots.is_sorted_by(|one, other| one.position[0] <= other.position[0]));

        let worst = plot.dots.last().unwrap();
        assert_eq!((worst.point.seed, worst.position[1]), (0, TOP * PIXEL));
        assert!(plot.svg.contains("&lt;a&gt;&amp;: 2500 runs") && plot.svg.contains("(simulated, log scale)"));
    }
}
