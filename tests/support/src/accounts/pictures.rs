//! Checks the picture of an account by its SVG. Each text there has a fixed length, so its box is the same in all fonts.

use raftbox_explain::failure::FailureAccount;

/// The widths of a desktop and of a phone.
pub const WIDTHS: [u16; 2] = [1_440, 390];

/// The left, top, right and bottom edge of a shape.
type Edges = [i32; 4];

fn attribute<'a>(tag: &'a str, name: &str) -> Option<&'a str> {
    tag.split('>').next()?.split_once(&format!(" {name}='"))?.1.split('\'').next()
}

fn edges(tag: &str) -> Option<Edges> {
    let number = |name| attribute(tag, name)?.parse::<i32>().ok();
    if let (Some(x), Some(y), Some(radius)) = (number("cx"), number("cy"), number("r")) {
        return Some([x - radius, y - radius, x + radius, y + radius]);
    }
    let (x, y) = (number("x")?, number("y")?);
    let Some(size) = number("font-size") else { return Some([x, y, x + number("width")?, y + number("height")?]) };
    let (y, half, length) = (y - size * 3 / 8, size / 2, number("textLength")?);
    let is_turned = attribute(tag, "transform").is_some();
    Some(if is_turned { [x - half, y, x + half, y + length] } else { [x, y - half, x + length, y + half] })
}

fn meet(one: Edges, other: Edges) -> bool {
    one[0] < other[2] && other[0] < one[2] && one[1] < other[3] && other[1] < one[3]
}

fn holds(outer: Edges, inner: Edges) -> bool {
    outer[0] <= inner[0] && outer[1] <= inner[1] && inner[2] <= outer[2] && inner[3] <= outer[3]
}

/// Returns many points on an arrow.
fn dots(tag: &str) -> Vec<Edges> {
    let points = attribute(tag, "marker-end").and(attribute(tag, "points")).unwrap_or_default();
    let numbers = Vec::from_iter(points.split([' ', ',']).filter_map(|number| number.parse::<i32>().ok()));
    let dot =
        |ends: &[i32], part: i32| [0, 1, 0, 1].map(|axis| ends[axis] + (ends[axis + 2] - ends[axis]) * part / 100);
    numbers.windows(4).step_by(2).flat_map(|ends| (0..100).map(move |part| dot(ends, part))).collect()
}

/// Checks a picture.
///
/// # Errors
/// If a shape leaves it, anything covers or crosses a text, or several steps are red.
pub fn check_picture(svg: &str) -> Result<(), String> {
    let tags = Vec::from_iter(svg.split('<').map(|tag| (tag, edges(tag), dots(tag))));
    let paper = tags.iter().find_map(|(_, edges, _)| *edges).ok_or("the picture is empty")?;
    for (place, (tag, own, _)) in tags.iter().enumerate() {
        let Some(own) = *own else { continue };
        // A text lies on the last shape around it, which hides all earlier ones.
        let is_ground = |(tag, edges, _): &(&str, Option<Edges>, _)| {
            !tag.starts_with("text") && edges.is_some_and(|edges| holds(edges, own))
        };
        let ground = tags[..place].iter().rposition(is_ground).unwrap_or(0);
        let mut others = tags[(ground + 1).min(place)..place].iter().chain(&tags[place + 1..]);
        match others.find(|(_, edges, dots)| edges.iter().chain(dots).any(|other| meet(own, *other))) {
            _ if !holds(paper, own) => return Err(format!("<{tag} is cut off")),
            Some((other, ..)) if tag.starts_with("text") => return Err(format!("<{tag} meets <{other}")),
            _ => {}
        }
    }
    let discs = Vec::from_iter(tags.iter().filter(|(tag, ..)| tag.starts_with("circle")));
    let red = discs.iter().filter(|(tag, ..)| tag.contains("#c8321f")).count();
    if discs.is_empty() || red > 1 { Err(format!("{red} of {} steps are red", discs.len())) } else { Ok(()) }
}

/// Checks the pictures of an account in both widths.
///
/// # Errors
/// As [`check_picture`] has them.
pub fn check_pictures(account: &FailureAccount) -> Result<(), String> {
    let check =
        |width| check_picture(&account.picture(width, false)).map_err(|why| format!("at {width} px, {why}\n{account}"));
    WIDTHS.into_iter().try_for_each(check)
}
