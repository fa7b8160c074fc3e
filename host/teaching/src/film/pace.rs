//! The pace of a film, the replay of a run in the browser: it maps the time of the run to the time on the screen.
//!
//! Nodes need milliseconds, and viewers need seconds. So the film slows down where something happens:
//!
//! 1. An event claims a minimum time on the screen for a part of the run.
//! 2. The largest claim sets the pace. Claims do not add up.
//! 3. Without a claim, a second of the run takes a third of a second.
//! 4. A claim for a single moment, such as a crash, stops the run there.
//!
//! The result is a piecewise linear function, which is stored as its corner points (knots):
//!
//! ```text
//! claims   2 s for the part from 3 s to 3.01 s, and 1 s for the moment 6.01 s
//! run      0 s   3 s   3.01 s   6.01 s   6.01 s
//! screen   0 s   1 s   3 s      4 s      5 s
//! ```

use raftbox_event::Micros;
use raftbox_event::sorted::SharedSort as _;
use std::collections::BinaryHeap;

/// The minimum time on the screen for a part of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The start of the part.
    pub from: Micros,
    /// Its end; equal to the start for a single moment.
    pub until: Micros,
    /// The minimum time on the screen, in microseconds.
    pub lasts: Micros,
}

/// A *slowdown* is the time on the screen for one unit of the run, as a fixed-point number with this many fraction
/// bits.
const FRACTION_BITS: u32 = 20;
/// The slowdown without a claim: a third.
const QUIET_SLOWDOWN: u64 = (1 << FRACTION_BITS) / 3;

/// A time of the run, and its time on the screen.
type Knot = (Micros, Micros);

/// The map between the time of a run and the time on the screen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pace {
    /// Both times pass evenly between two knots. Two knots with the same time of the run are a stop.
    knots: Vec<Knot>,
}

impl Default for Pace {
    fn default() -> Self {
        Self { knots: vec![(0, 0)] }
    }
}

impl Pace {
    /// The pace of a run up to `end`.
    #[must_use]
    pub fn new(mut claims: Vec<Claim>, end: Micros) -> Self {
        claims.retain(|claim| claim.lasts > 0 && claim.from <= end);
        claims.shared_sort_by_key(|claim| (claim.from, claim.until, claim.lasts));

        // The pace can change only where a claim begins or ends.
        let mut times: Vec<Micros> = claims.iter().flat_map(|claim| [claim.from, claim.until.min(end)]).collect();
        times.extend([0, end]);
        times.shared_sort();
        times.dedup();

        let mut knots: Vec<Knot> = vec![(0, 0)];
        let mut waiting = claims.iter().peekable();
        // The claims that have begun, each as its slowdown and its end. The largest slowdown is on top.
        let mut active: BinaryHeap<(u64, Micros)> = BinaryHeap::new();
        let mut screen_time = 0;
        let mut previous_slowdown = None;
        for (index, &time) in times.iter().enumerate() {
            // Find the claims that hold from this time on.
            let mut stop_length = 0;
            while let Some(claim) = waiting.next_if(|claim| claim.from <= time) {
                match claim.until.saturating_sub(claim.from) {
                    0 => stop_length = stop_length.max(claim.lasts),
                    length => active.push(((claim.lasts << FRACTION_BITS) / length, claim.until)),
                }
            }
            while active.peek().is_some_and(|(_, until)| *until <= time) {
                active.pop();
            }
            let slowdown = active.peek().map_or(QUIET_SLOWDOWN, |(claimed, _)| QUIET_SLOWDOWN.max(*claimed));

            // A new slowdown needs one knot, and a stop needs two.
            if stop_length > 0 || previous_slowdown != Some(slowdown) {
                knots.push((time, screen_time));
            }
            if stop_length > 0 {
                screen_time += stop_length;
                knots.push((time, screen_time));
            }
            previous_slowdown = Some(slowdown);

            let time_to_next = times.get(index + 1).map_or(0, |next| next - time);
            screen_time += time_to_next.saturating_mul(slowdown) >> FRACTION_BITS;
        }
        knots.push((end, screen_time));
        knots.dedup();
        Self { knots }
    }

    /// A constant pace: `per_thousand` microseconds on the screen for a thousand of the run.
    #[must_use]
    pub fn fixed(per_thousand: Micros, end: Micros) -> Self {
        Self { knots: vec![(0, 0), (end.max(1), end.max(1).saturating_mul(per_thousand) / 1000)] }
    }

    /// Pairs of a time of the run and a time on the screen, in order. Both pass evenly between two pairs.
    #[must_use]
    pub fn knots(&self) -> &[(Micros, Micros)] {
        &self.knots
    }

    /// The length of the film.
    #[must_use]
    pub fn length(&self) -> Micros {
        self.knots.last().map_or(0, |(_, film)| *film)
    }

    /// The time on the screen of a time of the run; for a stop, its start.
    #[must_use]
    pub fn film(&self, at: Micros) -> Micros {
        interpolate(&self.knots, at, |(run, _)| *run, |(_, film)| *film)
    }

    /// The time of the run at a time on the screen.
    #[must_use]
    pub fn run(&self, film: Micros) -> Micros {
        interpolate(&self.knots, film, |(_, film)| *film, |(run, _)| *run)
    }
}

/// Converts one of the two times to the other, by linear interpolation between the knots.
fn interpolate(knots: &[Knot], value: Micros, from: fn(&Knot) -> Micros, to: fn(&Knot) -> Micros) -> Micros {
    let index = knots.partition_point(|knot| from(knot) < value);
    let Some(after) = knots.get(index) else { return knots.last().map_or(0, to) };
    let Some(before) = knots[..index].last() else { return to(after) };

    let passed = u128::from(value - from(before));
    let source_length = u128::from((from(after) - from(before)).max(1));
    let target_length = u128::from(to(after) - to(before));
    to(before) + u64::try_from(target_length * passed / source_length).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim(from: Micros, until: Micros, lasts: Micros) -> Claim {
        Claim { from, until, lasts }
    }

    /// Within a thousandth, since paces are binary fractions.
    fn about(value: Micros, expected: Micros) -> bool {
        value.abs_diff(expected) <= expected / 1000 + 2
    }

    #[test]
    fn a_quiet_second_takes_a_third_of_one() {
        let pace = Pace::new(Vec::new(), 3_000_000);
        assert!(about(pace.length(), 1_000_000), "{}", pace.length());
        assert!(about(pace.film(1_500_000), 500_000) && about(pace.run(500_000), 1_500_000));
    }

    #[test]
    fn the_largest_claim_sets_the_pace() {
        let pace = Pace::new(vec![claim(1_000, 2_000, 500_000), claim(1_200, 1_700, 1_000_000)], 2_000);
        // The first claim sets the pace for 20% of its part, then the second for all of its own, and then the first
        // again for its last 30%.
        assert!(about(pace.length() - pace.film(1_000), 100_000 + 1_000_000 + 150_000), "{pace:?}");
        assert_eq!(pace, Pace::new(vec![claim(1_200, 1_700, 1_000_000), claim(1_000, 2_000, 500_000)], 2_000));
    }

    #[test]
    fn a_claim_for_a_moment_stops_the_run() {
        let pace = Pace::new(vec![claim(600, 600, 800_000), claim(600, 600, 200_000)], 1_200);
        let begins = pace.film(600);
        assert_eq!((pace.run(begins + 1), pace.run(begins + 799_999)), (600, 600));
        assert!(pace.run(begins + 800_200) > 600);
    }

    #[test]
    fn both_conversions_are_inverse() {
        let claims = (0..200).map(|n| claim(n * 997, n * 997 + (n % 7) * 400, n * 3_001 % 700_000)).collect();
        let pace = Pace::new(claims, 300_000);
        for at in (0..300_000).step_by(331) {
            let film = pace.film(at);
            assert!(pace.run(film).abs_diff(at) <= 3, "{at}: {film}");
        }
        assert!(pace.knots().windows(2).all(|pair| pair[0].0 <= pair[1].0 && pair[0].1 <= pair[1].1));
    }

    #[test]
    fn a_fixed_pace_is_even() {
        let pace = Pace::fixed(10_000, 2_000_000);
        assert_eq!((pace.length(), pace.film(1_000_000), pace.run(5_000_000)), (20_000_000, 10_000_000, 500_000));
    }
}
