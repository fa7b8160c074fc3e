//! The horizontal axis of a plot: its range, its labelled marks, and the position of a value.
//!
//! It uses only integers, so that the command line and raftbox's web page draw the same picture. With about 5 marks:
//!
//! ```text
//! values       scale         marks
//! 30 to 170    linear        0, 50, 100, 150, 200
//! 3 to 170     logarithmic   2, 5, 10, 20, 50, 100, 200
//! ```

/// An axis is logarithmic if its largest value is at least this many times its smallest.
const LOGARITHMIC_RATIO_MIN: u64 = 20;
/// The bits after the point in a logarithm.
const FRACTION_BITS: u32 = 16;

pub(super) struct Axis {
    pub(super) is_logarithmic: bool,
    /// The values with a label, in order. The axis starts at the first one.
    pub(super) marks: Vec<u64>,
    /// The value at which it ends.
    end: u64,
}

impl Axis {
    /// Returns an axis for the values from `low` to `high`, with about `mark_count` marks at least `step_min` apart.
    pub(super) fn new(low: u64, high: u64, step_min: u64, mark_count: u64) -> Self {
        if low > 0 && high / low >= LOGARITHMIC_RATIO_MIN {
            return Self::logarithmic(low, high, mark_count);
        }

        let fits = |step: &u64| *step >= step_min && high.div_ceil(*step) <= mark_count;
        let step = round_numbers().find(fits).unwrap_or(high);
        let marks = Vec::from_iter((0..=high.div_ceil(step).max(1)).map(|index| index.saturating_mul(step)));
        Self { is_logarithmic: false, end: marks[marks.len() - 1], marks }
    }

    fn logarithmic(low: u64, high: u64, mark_count: u64) -> Self {
        let covering = |candidates: Vec<u64>| {
            let first = candidates.iter().rposition(|mark| *mark <= low).unwrap_or(0);
            let last = candidates.iter().position(|mark| *mark >= high).unwrap_or(candidates.len() - 1);
            candidates[first..=last].to_vec()
        };

        let mut marks = covering(round_numbers().collect());
        let end = marks[marks.len() - 1];
        if marks.len() as u64 > mark_count + 2 {
            // Only the powers of ten get a label. An axis up to the next one could be almost a decade too long.
            marks = covering(round_numbers().step_by(3).collect());
            marks.retain(|mark| *mark <= end);
        }
        Self { is_logarithmic: true, marks, end }
    }

    /// Returns the distance of a value from the start of an axis with this length.
    pub(super) fn position(&self, value: u64, length: u64) -> u64 {
        let scale = |value: u64| u128::from(if self.is_logarithmic { logarithm(value) } else { value });
        let start = scale(self.marks[0]);
        let end = scale(self.end);
        let position = (scale(value).clamp(start, end) - start) * u128::from(length) / (end - start).max(1);
        u64::try_from(position).unwrap_or(length)
    }
}

/// Returns 1, 2, 5, 10, 20 and so on.
fn round_numbers() -> impl Iterator<Item = u64> {
    (0..19).flat_map(|exponent| [1, 2, 5].map(|digit| digit * 10_u64.pow(exponent)))
}

/// Returns the binary logarithm, with [`FRACTION_BITS`]. Squaring a number doubles its logarithm, which reveals the
/// next bit.
fn logarithm(value: u64) -> u64 {
    // The mantissa is a fixed-point number from 1 up to 2, with this many bits after the point.
    const POINT: u32 = 32;

    let whole = value.max(1).ilog2();
    let mut mantissa = (u128::from(value) << POINT) >> whole;
    let mut result = u64::from(whole);
    for _ in 0..FRACTION_BITS {
        mantissa = (mantissa * mantissa) >> POINT;
        let bit = mantissa >> (POINT + 1) != 0;
        mantissa >>= u32::from(bit);
        result = result * 2 + u64::from(bit);
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_narrow_range_is_linear_from_zero() {
        let axis = Axis::new(90, 430, 1, 6);
        assert_eq!((axis.is_logarithmic, &axis.marks[..]), (false, &[0, 100, 200, 300, 400, 500][..]));
        assert_eq!(axis.position(250, 1_000), 500);
        assert_eq!(Axis::new(0, 0, 1_000, 6).marks, [0, 1_000]);
    }

    #[test]
    fn a_short_logarithmic_axis_can_end_between_its_marks() {
        let axis = Axis::new(110, 16_000, 1, 4);
        assert_eq!(axis.marks, [100, 1_000, 10_000]);
        assert_eq!(axis.position(20_000, 1_000), 1_000);
    }

    #[test]
    fn a_wide_range_is_logarithmic() {
        assert_eq!(Axis::new(120, 4_000, 1, 6).marks, [100, 200, 500, 1_000, 2_000, 5_000]);

        let axis = Axis::new(12, 90_000, 1, 6);
        assert_eq!(axis.marks, [10, 100, 1_000, 10_000, 100_000]);
        for (value, expected) in [(10, 0), (100, 250), (200, 325), (100_000, 1_000)] {
            assert!(axis.position(value, 1_000).abs_diff(expected) <= 1, "{value}");
        }
    }
}
