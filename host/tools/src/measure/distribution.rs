//! Sorts the runs of a series, the seeds of one scenario, by one quantity such as their time without a leader.
//!
//! Tables and plots take their medians and percentiles from that [`Distribution`]. Each of those is a real run, so the
//! user can repeat it by its seed. A value is *open* if the run ended during the outage that it measures.

use super::{Quantity, Series, percentile};
use raftbox_event::sorted::SharedSort as _;

/// One run in a distribution. Points are ordered from the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Point {
    /// The value of the quantity.
    pub value: u64,
    /// Whether the value was still growing at the end of the run.
    pub is_open: bool,
    /// The seed of the run.
    pub seed: u64,
}

impl Point {
    /// Formats its value. An open one is a lower limit: `> 1.5 s`.
    #[must_use]
    pub fn format(self, quantity: Quantity) -> String {
        let number = quantity.format(self.value);
        if self.is_open { format!("> {number}") } else { number }
    }
}

/// The values of one quantity in the runs of a series. It has at least one.
#[derive(Clone, Debug)]
pub struct Distribution {
    quantity: Quantity,
    points: Vec<Point>,
}

impl Distribution {
    /// Returns `None` if no run has this quantity.
    #[must_use]
    pub fn new(series: &Series, quantity: Quantity) -> Option<Self> {
        let mut points = Vec::new();
        for (&seed, run) in &series.runs {
            if let Some(value) = quantity.value_in(run) {
                points.push(Point { value, is_open: quantity.is_open_in(run), seed });
            }
        }
        points.shared_sort();
        if points.is_empty() { None } else { Some(Self { quantity, points }) }
    }

    /// Returns the runs that have the quantity, in order.
    #[must_use]
    pub fn points(&self) -> &[Point] {
        &self.points
    }

    /// Returns the run that is at least as bad as this share of all runs.
    ///
    /// # Panics
    /// If the share is above 100.
    #[must_use]
    pub fn percentile(&self, percent: usize) -> Point {
        *percentile(&self.points, percent).expect("a distribution has points")
    }

    /// Returns the run in the middle, or the better one of the two.
    #[must_use]
    pub fn median(&self) -> Point {
        self.percentile(50)
    }

    /// Returns the run with the highest value.
    #[must_use]
    pub fn worst(&self) -> Point {
        self.percentile(100)
    }

    /// Returns `run` for use as a statistic, such as the median. Only `is_open` can change.
    ///
    /// A better run with an open value could still overtake it. The statistic is then only a lower limit, and so open
    /// too.
    pub(super) fn statistic_at(&self, run: Point) -> Point {
        let is_open = self.points.iter().take_while(|point| **point <= run).any(|point| point.is_open);
        Point { is_open, ..run }
    }

    /// Returns the mean value.
    #[must_use]
    pub fn mean(&self) -> u64 {
        let sum: u128 = self.points.iter().map(|point| u128::from(point.value)).sum();
        u64::try_from(sum / self.points.len() as u128).unwrap_or(u64::MAX)
    }

    /// Formats the median, the mean, the 99th percentile and the worst value.
    #[must_use]
    pub fn format_row(&self) -> [String; 4] {
        let [median, p99, worst] = [50, 99, 100].map(|percent| self.statistic_at(self.percentile(percent)));
        // Like the worst value, the mean is open if any run is.
        let mean = Point { value: self.mean(), ..worst };
        [median, mean, p99, worst].map(|point| point.format(self.quantity))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::Measurement;

    fn run(millis: u64, ends_without_leader: bool) -> Measurement {
        Measurement { leaderless: Some(millis * 1_000), ends_without_leader, ..Measurement::default() }
    }

    #[test]
    fn an_open_run_below_the_median_makes_that_a_lower_limit() {
        let runs = [run(100, true), run(200, false), run(600, false)];
        let series = Series { runs: (0..).zip(runs).collect(), ..Series::default() };

        let distribution = Distribution::new(&series, Quantity::Leaderless).unwrap();
        assert_eq!(distribution.format_row(), ["> 200 ms", "> 300 ms", "> 600 ms", "> 600 ms"]);
        assert_eq!(distribution.median().format(Quantity::Leaderless), "200 ms");
    }

    #[test]
    fn a_run_that_is_down_at_the_end_counts_and_is_marked() {
        let runs = [run(300, false), run(900, true), run(100, false), Measurement::default(), run(200, false)];
        let series = Series { runs: (10..).zip(runs).collect(), ..Series::default() };

        let distribution = Distribution::new(&series, Quantity::Leaderless).unwrap();
        assert_eq!(distribution.format_row(), ["200 ms", "> 375 ms", "> 900 ms", "> 900 ms"]);
        assert_eq!([distribution.median().seed, distribution.worst().seed], [14, 11]);
        assert_eq!((distribution.points().len(), series.down_at_end()), (4, 1));
        assert!(Distribution::new(&series, Quantity::Latency).is_none());
    }
}
