//! Prints a note early in a long search over many seeds of a cluster of servers. The note says how much CPU time one
//! seed takes, and how to shorten it.
//!
//! The figure comes from the first seeds of the search itself. An estimate from a run without faults would miss the
//! cost of the faults, and would delay the search.

use crate::cluster::Built;
use indicatif::HumanDuration;
use raftbox_event::units::{Span, seconds};
use raftbox_tools::search::TimeSpent;
use std::time::Duration;

/// A search that ends sooner needs no note. If no seed has ended by then, that is worth a note itself.
const SHORT_SEARCH: Duration = Duration::from_secs(10);

/// Seeds differ in their cost, so the note waits this long for more of them.
const SAMPLE_TIME: Duration = Duration::from_secs(5);

/// The parts of a seed's cost that are known before the search.
#[derive(Clone, Copy)]
pub(crate) struct SeedLength {
    /// The simulated time with faults.
    fault_window: Span,
    /// The longest simulated time in which the cluster can then recover.
    settle: Span,
    /// The name of the servers' setting that decides how long an election takes.
    election_setting: Option<&'static str>,
}

/// The state of a search.
#[derive(Clone, Copy)]
pub(crate) struct Speed {
    pub(crate) spent: TimeSpent,
    pub(crate) finished_seeds: u64,
    pub(crate) wanted_seeds: u64,
    pub(crate) threads: u64,
    pub(crate) budget: Option<Duration>,
}

/// The note of one search.
pub(crate) struct CostNote {
    length: SeedLength,
    has_reported_wait: bool,
    is_done: bool,
}

impl SeedLength {
    /// Returns `None` for Raft nodes written for raftbox, whose seeds are cheap.
    pub(crate) fn of(built: &Built) -> Option<Self> {
        let Built { scenario, election_setting, .. } = built;
        let length =
            Self { fault_window: scenario.duration, settle: scenario.settle, election_setting: *election_setting };
        scenario.has_programs().then_some(length)
    }
}

impl CostNote {
    pub(crate) fn new(length: SeedLength) -> Self {
        Self { length, has_reported_wait: false, is_done: false }
    }

    /// Returns the note if it is due. The cost is reported at most once, and so is a long wait for the first seed.
    pub(crate) fn take_due(&mut self, speed: Speed) -> Option<String> {
        let Speed { spent, finished_seeds, wanted_seeds, threads, budget } = speed;
        let elapsed = spent.real;
        let is_new_wait = finished_seeds == 0 && elapsed >= SHORT_SEARCH && !self.has_reported_wait;
        if is_new_wait {
            self.has_reported_wait = true;
            return Some(self.text("none has ended yet"));
        }

        // While some threads are still in their first seed, their time would count against the finished ones.
        if self.is_done || elapsed < SAMPLE_TIME || finished_seeds < threads.min(wanted_seeds).max(1) {
            return None;
        }
        self.is_done = true;

        // Extrapolate the wall time of any number of seeds from the finished ones.
        let time_for = |seeds: u64| {
            let micros = elapsed.as_micros() * u128::from(seeds) / u128::from(finished_seeds);
            Duration::from_micros(micros.try_into().unwrap_or(u64::MAX))
        };
        let total = time_for(wanted_seeds);
        if total.min(budget.unwrap_or(total)) < SHORT_SEARCH || finished_seeds == wanted_seeds {
            return None;
        }

        // Real time would also count the other work of the machine.
        let seed_cost = seconds((spent.cpu.as_micros() / u128::from(finished_seeds)).try_into().unwrap_or(u64::MAX));
        let forecast = match budget.filter(|budget| *budget < total) {
            Some(budget) => {
                let seeds = budget.as_micros() * u128::from(finished_seeds) / elapsed.as_micros().max(1);
                format!("the budget has room for about {seeds}")
            }
            None => format!("all {wanted_seeds} take about {}", HumanDuration(total)),
        };
        Some(self.text(&format!("so far it costs {seed_cost} of CPU time, so {forecast}")))
    }

    fn text(&self, cost: &str) -> String {
        let SeedLength { fault_window, settle, election_setting } = self.length;
        let remedy = match election_setting {
            Some(setting) => format!("For shorter seeds, lower the servers' {setting}"),
            None => "For shorter seeds, lower `for` and the servers' election timeout".into(),
        };
        format!("a seed simulates {fault_window} of faults and at most {settle} of recovery; {cost}. {remedy}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn note() -> CostNote {
        CostNote::new(SeedLength {
            fault_window: Span(40_000_000),
            settle: Span(20_000_000),
            election_setting: Some("ElectionTick"),
        })
    }

    fn speed(seconds: u64, finished_seeds: u64, wanted_seeds: u64) -> Speed {
        // The machine is busy, so the two threads share one core.
        let spent = TimeSpent { real: Duration::from_secs(seconds), cpu: Duration::from_secs(seconds) };
        Speed { spent, finished_seeds, wanted_seeds, threads: 2, budget: None }
    }

    #[test]
    fn only_a_long_search_gets_a_note_and_only_one() {
        assert_eq!(note().take_due(speed(5, 8, 10)), None);

        let mut long = note();
        assert_eq!(long.take_due(speed(3, 2, 200)), None);
        let text = long.take_due(speed(6, 4, 200)).unwrap();
        assert!(
            text.starts_with("a seed simulates 40s of faults") && text.contains("the servers' ElectionTick"),
            "{text}"
        );
        assert!(text.contains("it costs 1.500 s of CPU time, so all 200 take about 5 minutes"), "{text}");
        assert_eq!(long.take_due(speed(9, 6, 200)), None);

        let budget = Some(Duration::from_secs(60));
        assert!(note().take_due(Speed { budget, ..speed(6, 4, 200) }).unwrap().contains("room for about 40."));
    }

    #[test]
    fn a_seed_that_does_not_end_gets_a_note_and_later_its_cost() {
        let mut slow = note();
        assert!(slow.take_due(speed(10, 0, 20)).unwrap().contains("none has ended yet"));
        assert_eq!(slow.take_due(speed(11, 0, 20)), None);
        assert!(slow.take_due(speed(90, 2, 20)).unwrap().contains("all 20 take about 15 minutes"));
    }
}
