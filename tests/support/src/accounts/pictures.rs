//! Checks that the SVG drawing of a failure is legible: nothing is cut off, and nothing overlaps a text.
//!
//! The check needs no browser. Each text has a `textLength`, so its bounding box is the same in all fonts.

use raftbox_explain::failure::FailureAccount;

/// The widths of a desktop and of a phone.
pub const WIDTHS: [u16; 2] = [1_440, 390];

/// The colour of the step at which the rule breaks.
const RED: &str = "#c8321f";

/// A bounding box, in pixels.
#[derive(Clone, Copy)]
struct Rect {
    left: i32,
    top: i32,
    right: i32,
    bottom: i32,
}

impl Rect {
    fn overlaps(self, other: Self) -> bool {
        self.left < other.right && other.left < self.right && self.top < other.bottom && other.top < self.bottom
    }

    fn contains(self, inner: Self) -> bool {
        self.left <= inner.left && self.top <= inner.top && inner.right <= self.right && inner.bottom <= self.bottom
    }
}

/// An element of the SVG.
struct Element<'a> {
    /// Its source after the `<`, such as `circle cx='9' cy='9' r='4'/>`.
    tag: &'a str,
    /// The box of a circle, a rectangle or a text.
    bounds: Option<Rect>,
    /// Points along an arrow, as empty boxes.
    arrow_points: Vec<Rect>,
}

impl Element<'_> {
    fn is_text(&self) -> bool {
        self.tag.starts_with("text")
    }

    fn overlaps(&self, rect: Rect) -> bool {
        self.bounds.iter().chain(&self.arrow_points).any(|part| rect.overlaps(*part))
    }
}

fn attribute<'a>(tag: &'a str, name: &str) -> Option<&'a str> {
    let attributes = tag.split('>').next()?;
    let (_, value_and_rest) = attributes.split_once(&format!(" {name}='"))?;
    value_and_rest.split('\'').next()
}

fn bounding_box(tag: &str) -> Option<Rect> {
    let number = |name| attribute(tag, name)?.parse::<i32>().ok();
    if let (Some(x), Some(y), Some(radius)) = (number("cx"), number("cy"), number("r")) {
        return Some(Rect { left: x - radius, top: y - radius, right: x + radius, bottom: y + radius });
    }
    let x = number("x")?;
    let y = number("y")?;
    let Some(font_size) = number("font-size") else {
        return Some(Rect { left: x, top: y, right: x + number("width")?, bottom: y + number("height")? });
    };

    // For a text, `y` is the baseline. The middle of its letters is above that.
    let middle = y - font_size * 3 / 8;
    let half_height = font_size / 2;
    let length = number("textLength")?;
    let is_vertical = attribute(tag, "transform").is_some();
    if is_vertical {
        Some(Rect { left: x - half_height, top: middle, right: x + half_height, bottom: middle + length })
    } else {
        Some(Rect { left: x, top: middle - half_height, right: x + length, bottom: middle + half_height })
    }
}

/// Returns 100 points on each straight part of an arrow, or none if the element is no arrow.
fn arrow_points(tag: &str) -> Vec<Rect> {
    let corners = attribute(tag, "marker-end").and(attribute(tag, "points")).unwrap_or_default();
    let coordinates = Vec::from_iter(corners.split([' ', ',']).filter_map(|number| number.parse::<i32>().ok()));
    let mut points = Vec::new();
    for ends in coordinates.windows(4).step_by(2) {
        let &[from_x, from_y, to_x, to_y] = ends else { continue };
        for percent in 0..100 {
            let x = from_x + (to_x - from_x) * percent / 100;
            let y = from_y + (to_y - from_y) * percent / 100;
            points.push(Rect { left: x, top: y, right: x, bottom: y });
        }
    }
    points
}

/// Returns an element that visibly overlaps the text `elements[index]`, whose box is `bounds`.
fn find_overlap<'a>(elements: &'a [Element<'a>], index: usize, bounds: Rect) -> Option<&'a Element<'a>> {
    // The text's background is the last earlier shape around it. That hides all elements before it.
    let is_background =
        |shape: &Element<'_>| !shape.is_text() && shape.bounds.is_some_and(|outer| outer.contains(bounds));
    let background = elements[..index].iter().rposition(is_background).unwrap_or(0);
    let below = &elements[(background + 1).min(index)..index];
    let above = &elements[index + 1..];
    below.iter().chain(above).find(|other| other.overlaps(bounds))
}

/// Checks a picture.
///
/// # Errors
/// If a shape leaves it, anything covers or crosses a text, or it has no step or several red ones.
pub fn check_picture(svg: &str) -> Result<(), String> {
    let parse = |tag| Element { tag, bounds: bounding_box(tag), arrow_points: arrow_points(tag) };
    let elements = Vec::from_iter(svg.split('<').map(parse));
    let canvas = elements.iter().find_map(|element| element.bounds).ok_or("the picture is empty")?;
    for (index, element) in elements.iter().enumerate() {
        let Some(bounds) = element.bounds else { continue };
        if !canvas.contains(bounds) {
            return Err(format!("<{} is cut off", element.tag));
        }
        if element.is_text()
            && let Some(other) = find_overlap(&elements, index, bounds)
        {
            return Err(format!("<{} meets <{}", element.tag, other.tag));
        }
    }

    // Each step of the failure is a circle.
    let steps = Vec::from_iter(elements.iter().filter(|element| element.tag.starts_with("circle")));
    let red_steps = steps.iter().filter(|step| step.tag.contains(RED)).count();
    if steps.is_empty() || red_steps > 1 {
        return Err(format!("{red_steps} of {} steps are red", steps.len()));
    }
    Ok(())
}

/// Checks the pictures of an account in both widths.
///
/// # Errors
/// See [`check_picture`].
pub fn check_pictures(account: &FailureAccount) -> Result<(), String> {
    let check =
        |width| check_picture(&account.picture(width, false)).map_err(|why| format!("at {width} px, {why}\n{account}"));
    WIDTHS.into_iter().try_for_each(check)
}
