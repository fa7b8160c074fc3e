//! Finds a place for the label of each curve in a plot.
//!
//! The plot is divided into rows. A label stands in one row, to the left or the right of its curve, and a short
//! connector joins the two. That line is horizontal, unless the curve is too flat to cross a row. Each label in turn
//! takes its cheapest place. It avoids other labels first, then curves, and then long connectors. All lengths are
//! pixels.
//!
//! ```text
//!       ╭──── ╭──
//!   A ──┤     │         A has no room on its right, because the curve B is there
//!       │     ├── B
//!   ────╯ ────╯
//! ```

use std::ops::Range;

pub(super) const ROW_HEIGHT: u64 = 20;
/// The width of a letter in a wide font. The real font is unknown here.
pub(super) const LETTER_WIDTH: u64 = 8;
/// The free space at both ends of a text.
pub(super) const PADDING: u64 = 4;
const CONNECTOR_LENGTHS: [u64; 8] = [10, 20, 32, 48, 68, 92, 120, 160];

// The costs of a place. Each pixel of its connector costs 1.
const COST_OF_COVERING_A_LABEL: u64 = 10_000;
const COST_OF_COVERING_A_CURVE: u64 = 1_000;
const COST_OF_CROSSING_A_CURVE: u64 = 25;
/// The cost for each curve that passes the start of the connector, because the label could mean that curve too.
const COST_OF_AMBIGUITY: u64 = 150;
/// Another curve causes that cost if it is closer than this to the start of the connector.
const AMBIGUOUS_DISTANCE: u64 = 5;

/// The area between the axes.
pub(super) struct Area {
    pub(super) xs: Range<u64>,
    pub(super) ys: Range<u64>,
}

/// A label at its place.
pub(super) struct Label {
    /// The index of its curve.
    pub(super) curve: usize,
    pub(super) text: String,
    /// The middle of its row.
    pub(super) y: u64,
    /// The start of its connector, on the curve.
    pub(super) curve_x: u64,
    pub(super) curve_y: u64,
    /// The end of its connector, at the text.
    pub(super) text_x: u64,
    /// The extent of its text, with the padding.
    xs: Range<u64>,
}

impl Label {
    fn connector(&self) -> Range<u64> {
        self.curve_x.min(self.text_x)..self.curve_x.max(self.text_x)
    }

    fn extent_with_connector(&self) -> Range<u64> {
        self.xs.start.min(self.curve_x)..self.xs.end.max(self.curve_x)
    }
}

/// Places a label for each curve that has points. A curve has its points as `[x, y]`, and rises from left to right.
pub(super) fn place(names: &[&str], curves: &[Vec<[u64; 2]>], area: &Area) -> Vec<Label> {
    // With at most this many letters, a label fits on one side of any curve.
    let letters_max =
        ((area.xs.end - area.xs.start) / 2).saturating_sub(CONNECTOR_LENGTHS[0] + 2 * PADDING) / LETTER_WIDTH;

    let mut labels: Vec<Label> = Vec::new();
    for (curve, name) in names.iter().enumerate() {
        // Different heights make the labels easier to tell apart.
        let height = area.ys.end - area.ys.start;
        let preferred_y = area.ys.start + height * (curve as u64 + 1) / (names.len() as u64 + 1);

        let letter_count = name.chars().count() as u64;
        let mut candidates = Vec::new();
        for letters in [letter_count, letter_count * 3 / 4, letter_count.min(letters_max)] {
            // A shortened name is worse than covering one curve. The more letters stay, the better.
            let cost_of_cutting =
                if letters < letter_count { 2 * COST_OF_COVERING_A_CURVE - letters.min(100) } else { 0 };
            for label in possible_places(curve, &shortened(name, letters), &curves[curve], area) {
                let cost = cost_of(&label, &labels, curves) + cost_of_cutting + label.y.abs_diff(preferred_y) / 6;
                candidates.push((cost, label));
            }
        }
        labels.extend(candidates.into_iter().min_by_key(|(cost, _)| *cost).map(|(_, label)| label));
    }
    labels
}

/// Cuts a name that has too many letters, and marks the cut.
pub(super) fn shortened(name: &str, letters_max: u64) -> String {
    let letters_max = usize::try_from(letters_max).unwrap_or(usize::MAX);
    if name.chars().count() <= letters_max {
        return name.to_owned();
    }
    String::from_iter(name.chars().take(letters_max.saturating_sub(1)).chain(['…']))
}

/// Returns the places within the area at which a text can stand beside its curve.
fn possible_places(curve: usize, text: &str, points: &[[u64; 2]], area: &Area) -> Vec<Label> {
    let width = text.chars().count() as u64 * LETTER_WIDTH + 2 * PADDING;
    let row_count = (area.ys.end - area.ys.start) / ROW_HEIGHT;
    let rows = (0..row_count).map(|row| area.ys.start + row * ROW_HEIGHT + ROW_HEIGHT / 2);

    // Each anchor has the middle of a row, and the start of a connector.
    let mut anchors = Vec::from_iter(rows.clone().filter_map(|y| Some((y, [x_at(points, y)?, y]))));
    if anchors.is_empty() {
        anchors.extend(rows.filter_map(|y| Some((y, *points.last()?))));
    }

    let mut places = Vec::new();
    for (y, [curve_x, curve_y]) in anchors {
        let label = |text_x, xs| Label { curve, text: text.into(), y, curve_x, curve_y, text_x, xs };
        for length in CONNECTOR_LENGTHS {
            let right = curve_x + length;
            if right + width <= area.xs.end {
                places.push(label(right, right..right + width));
            }
            let left = curve_x.saturating_sub(length);
            if left >= area.xs.start + width {
                places.push(label(left, left - width..left));
            }
        }
    }
    places
}

fn cost_of(label: &Label, placed: &[Label], curves: &[Vec<[u64; 2]>]) -> u64 {
    let connector = label.connector();
    let mut cost = connector.end - connector.start + label.y.abs_diff(label.curve_y);

    for other in placed.iter().filter(|other| other.y == label.y) {
        if overlap(&other.extent_with_connector(), &label.extent_with_connector()) {
            cost += COST_OF_COVERING_A_LABEL;
        }
    }

    for (curve, points) in curves.iter().enumerate() {
        let Some(curve_xs) = extent_in_row(points, label.y) else { continue };
        if overlap(&curve_xs, &label.xs) {
            cost += COST_OF_COVERING_A_CURVE;
        } else if curve != label.curve && overlap(&curve_xs, &connector) {
            cost += COST_OF_CROSSING_A_CURVE;
        }
        let is_near = x_at(points, label.y).is_some_and(|x| x.abs_diff(label.curve_x) < AMBIGUOUS_DISTANCE);
        if curve != label.curve && is_near {
            cost += COST_OF_AMBIGUITY;
        }
    }
    cost
}

/// Returns the `x` at which the line through these points reaches `y`, or `None` if it never does. As in SVG, `y` grows
/// downwards.
fn x_at(points: &[[u64; 2]], y: u64) -> Option<u64> {
    let above = points.partition_point(|[_, point_y]| *point_y > y);
    let [upper_x, upper_y] = *points.get(above)?;
    let Some(below) = above.checked_sub(1) else { return (upper_y == y).then_some(upper_x) };
    let [lower_x, lower_y] = points[below];
    Some(lower_x + (upper_x - lower_x) * (lower_y - y) / (lower_y - upper_y))
}

/// Returns the horizontal extent of a curve within the row whose middle is `y`.
fn extent_in_row(points: &[[u64; 2]], y: u64) -> Option<Range<u64>> {
    let [first_x, first_y] = *points.first()?;
    let [last_x, last_y] = *points.last()?;
    let top = y - ROW_HEIGHT / 2;
    let bottom = y + ROW_HEIGHT / 2;
    if first_y < top || last_y > bottom {
        return None;
    }

    let entry = x_at(points, bottom).unwrap_or(first_x);
    // A curve with unfinished runs can end within the row.
    let exit = if last_y >= top { last_x } else { x_at(points, top)? };
    Some(entry.saturating_sub(2)..exit + 2)
}

fn overlap(one: &Range<u64>, other: &Range<u64>) -> bool {
    one.start < other.end && other.start < one.end
}

#[cfg(test)]
mod tests {
    use super::*;

    const AREA: Area = Area { xs: 50..450, ys: 30..230 };

    fn upright(x: u64) -> Vec<[u64; 2]> {
        vec![[x, 228], [x, 30]]
    }

    #[test]
    fn labels_avoid_curves_and_each_other() {
        let curves = [upright(60), upright(80), upright(80), Vec::new(), upright(445)];
        let labels = place(&["first", "second", "equal", "empty", "at the edge"], &curves, &AREA);
        assert_eq!(Vec::from_iter(labels.iter().map(|label| label.curve_x)), [60, 80, 80, 445]);

        for (index, label) in labels.iter().enumerate() {
            assert!(label.xs.start > 80 && label.xs.end < 445, "{}", label.text);
            assert!(labels[..index].iter().all(|other| other.y != label.y || !overlap(&other.xs, &label.xs)));
        }
    }

    #[test]
    fn a_flat_curve_has_its_label_above_its_end() {
        let label = &place(&["never"], &[vec![[50, 230], [440, 230]]], &AREA)[0];
        assert_eq!([label.curve_x, label.curve_y, label.y], [440, 230, 200]);
    }

    #[test]
    fn only_a_label_without_room_is_cut() {
        let name = "a label of thirty letters, too";
        assert_eq!(place(&[name], &[upright(60)], &AREA)[0].text, name);
        assert_eq!(place(&[name], &[upright(250)], &AREA)[0].text, "a label of thirty let…");
    }
}
