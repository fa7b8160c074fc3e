//! Formats coordinates for SVG and CSS with two decimals, such as `-12.50`.
//!
//! It uses integers, because the standard formatting of floats adds more code to the page than some panels do.

use std::fmt;

/// A coordinate, a length or an angle.
#[derive(Clone, Copy)]
pub(crate) struct Px(pub(crate) f64);

impl fmt::Display for Px {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hundredths = (self.0 * 100.0) as i64;
        let sign = if hundredths < 0 { "-" } else { "" };
        let size = hundredths.unsigned_abs();
        write!(f, "{sign}{}.{:02}", size / 100, size % 100)
    }
}

/// Formats a number for an attribute.
pub(crate) fn px(number: f64) -> String {
    Px(number).to_string()
}

/// Returns the SVG transform that moves the origin to a point.
pub(crate) fn moved_to(x: f64, y: f64) -> String {
    format!("translate({} {})", Px(x), Px(y))
}
