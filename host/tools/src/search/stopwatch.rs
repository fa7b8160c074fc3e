//! Measures the time that counts against a budget, and the CPU time of the same work. Builds do not count.
//!
//! A build can begin in the middle of a search, on another thread. So each reading asks whether one is running, and if
//! so leaves out the time since the last reading. A caller that expects builds reads several times a second.

use cpu_time::ProcessTime;
use std::time::{Duration, Instant};

/// The time that some work has taken, without builds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TimeSpent {
    /// The real time.
    pub real: Duration,
    /// The CPU time of all threads. It is zero if the operating system does not report it.
    pub cpu: Duration,
}

/// A clock that stands still during builds.
pub struct Stopwatch {
    is_building: fn() -> bool,
    started_at: Instant,
    /// The clocks of the process at the last reading.
    last_reading: TimeSpent,
    spent: TimeSpent,
}

impl Stopwatch {
    /// Starts a stopwatch. It stands still while `is_building` returns true.
    #[must_use]
    #[allow(clippy::disallowed_methods, reason = "the real time only limits the number of runs")]
    pub fn start(is_building: fn() -> bool) -> Self {
        let last_reading = TimeSpent { real: Duration::ZERO, cpu: cpu_time_of_process() };
        Self { is_building, started_at: Instant::now(), last_reading, spent: TimeSpent::default() }
    }

    /// Returns the time since the start, without builds.
    pub fn read(&mut self) -> TimeSpent {
        let reading = TimeSpent { real: self.wall_time(), cpu: cpu_time_of_process() };
        self.advance_to(reading, (self.is_building)())
    }

    /// Returns the real time since the start, with builds.
    #[must_use]
    pub fn wall_time(&self) -> Duration {
        self.started_at.elapsed()
    }

    fn advance_to(&mut self, reading: TimeSpent, is_building: bool) -> TimeSpent {
        if !is_building {
            self.spent.real += reading.real.saturating_sub(self.last_reading.real);
            self.spent.cpu += reading.cpu.saturating_sub(self.last_reading.cpu);
        }
        self.last_reading = reading;
        self.spent
    }
}

fn cpu_time_of_process() -> Duration {
    ProcessTime::try_now().map(|time| time.as_duration()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_build_counts_neither_as_real_time_nor_as_cpu_time() {
        let seconds = |real, cpu| TimeSpent { real: Duration::from_secs(real), cpu: Duration::from_secs(cpu) };
        let mut stopwatch = Stopwatch { last_reading: seconds(0, 100), ..Stopwatch::start(|| false) };

        assert_eq!(stopwatch.advance_to(seconds(10, 104), false), seconds(10, 4));
        assert_eq!(stopwatch.advance_to(seconds(70, 200), true), seconds(10, 4));
        assert_eq!(stopwatch.advance_to(seconds(75, 202), false), seconds(15, 6));
    }
}
