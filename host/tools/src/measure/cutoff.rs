//! Gives the unfinished runs of a plot one lower limit.
//!
//! A value is *open* if its outage still lasted when the run ended, so it is only a lower limit. Such runs all end at
//! the same time, but their outages begin at slightly different times. A table would then have "> 15.9 s", "> 16 s" and
//! "> 16.2 s" for one cutoff. The smallest of these limits is true for all of those runs, so each gets "> 15.9 s".

use super::quantity::third_digit_unit;
use super::{Quantity, Series};
use raftbox_event::sorted::SharedSort as _;

/// A limit that is higher by more than this percentage belongs to another cutoff.
const TOLERANCE_PERCENT: u64 = 10;

/// Lowers each open value of a quantity to the smallest one that is close to it.
pub fn align(all_series: &mut [Series], quantity: Quantity) {
    let runs = all_series.iter_mut().flat_map(|series| series.runs.values_mut());
    let mut limits = Vec::from_iter(runs.filter_map(|run| quantity.open_value_mut(run)));
    limits.shared_sort();

    let mut cutoff = 0;
    for limit in limits {
        if *limit - cutoff > cutoff / 100 * TOLERANCE_PERCENT {
            // A table has three digits, and must not round a lower limit up.
            cutoff = *limit - *limit % third_digit_unit(*limit);
        }
        *limit = cutoff;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::Measurement;

    #[test]
    fn close_limits_become_one_and_other_values_stay() {
        let series = |runs: &[(u64, bool)]| {
            let run = |&(millis, ends_without_leader): &(u64, bool)| Measurement {
                leaderless: Some(millis * 1_000),
                ends_without_leader,
                ..Measurement::default()
            };
            Series { runs: (0..).zip(runs.iter().map(run)).collect(), ..Series::default() }
        };

        let mut all_series = [series(&[(16_207, true), (16_100, false)]), series(&[(15_980, true), (30_000, true)])];
        align(&mut all_series, Quantity::Leaderless);
        assert_eq!(all_series, [series(&[(15_900, true), (16_100, false)]), series(&[(15_900, true), (30_000, true)])]);
    }
}
