//! The quantities that each run gives, with their names and units.
//!
//! Each value is a whole number: microseconds for a time, and thousandths for a count, whose mean has decimals. A time
//! is *open* if the run ended before the outage that it measures, so it is only a lower limit.

use super::Measurement;
use std::str::FromStr;

/// The value that stands for a count of 1.
const ONE: u64 = 1_000;

/// A number that describes a run. The comments become the table in the manual.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Quantity {
    /// The total time in which no server leads, from the first election on.
    #[default]
    Leaderless,
    /// The longest time from one successful write to the next.
    WriteGap,
    /// The median time from a write's first attempt to its success.
    Latency,
    /// The 99th percentile of that time.
    LatencyP99,
    /// How often a server became the leader.
    Elections,
    /// The highest term.
    Terms,
    /// The messages between servers, divided by the highest commit index.
    Messages,
    /// The longest time from a repair to the next success.
    Recovery,
}

impl Quantity {
    /// All quantities, in the order of tables.
    pub const ALL: [Self; 8] = [
        Self::Leaderless,
        Self::WriteGap,
        Self::Latency,
        Self::LatencyP99,
        Self::Elections,
        Self::Terms,
        Self::Messages,
        Self::Recovery,
    ];

    /// Returns its name in flags and URLs.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Leaderless => "leaderless",
            Self::WriteGap => "write-gap",
            Self::Latency => "latency",
            Self::LatencyP99 => "latency-p99",
            Self::Elections => "elections",
            Self::Terms => "terms",
            Self::Messages => "messages",
            Self::Recovery => "recovery",
        }
    }

    /// Returns its name for people.
    #[must_use]
    pub fn title(self) -> &'static str {
        match self {
            Self::Leaderless => "time without a leader",
            Self::WriteGap => "longest time without a write",
            Self::Latency => "median latency of writes",
            Self::LatencyP99 => "99% latency of writes",
            Self::Elections => "elections won",
            Self::Terms => "highest term",
            Self::Messages => "messages for each commit",
            Self::Recovery => "longest time to recover",
        }
    }

    /// Says why a run can lack this quantity.
    #[must_use]
    pub fn why_missing(self) -> &'static str {
        match self {
            Self::Leaderless | Self::Elections => "the nodes report no roles",
            Self::Terms => "the nodes report no terms",
            Self::WriteGap => "no client tried to write",
            Self::Latency | Self::LatencyP99 => "no write succeeded",
            Self::Messages => "the nodes report no commit",
            Self::Recovery => "no operation followed a repair",
        }
    }

    /// Whether it is a time, and not a count.
    #[must_use]
    pub fn is_time(self) -> bool {
        matches!(self, Self::Leaderless | Self::WriteGap | Self::Latency | Self::LatencyP99 | Self::Recovery)
    }

    /// Returns the smallest distance between two marks of its axis. Nobody wins half an election.
    pub(super) fn step_min(self) -> u64 {
        if matches!(self, Self::Elections | Self::Terms) { ONE } else { 1 }
    }

    /// Returns its value in a run.
    pub(super) fn value_in(self, run: &Measurement) -> Option<u64> {
        match self {
            Self::Leaderless => run.leaderless,
            Self::WriteGap => run.write_gap,
            Self::Latency => run.latency.map(|[median, _]| median),
            Self::LatencyP99 => run.latency.map(|[_, p99]| p99),
            Self::Elections => run.elections.map(|elections| elections.saturating_mul(ONE)),
            Self::Terms => run.terms.map(|term| term.saturating_mul(ONE)),
            Self::Messages => run.messages.and_then(|[sent, commits]| sent.saturating_mul(ONE).checked_div(commits)),
            Self::Recovery => run.recovery,
        }
    }

    /// Whether its value was still growing at the end of a run.
    pub(super) fn is_open_in(self, run: &Measurement) -> bool {
        match self {
            Self::Leaderless => run.ends_without_leader,
            Self::WriteGap => run.ends_without_writes,
            Self::Recovery => run.is_recovery_open,
            _ => false,
        }
    }

    /// Returns a mutable reference to its value in a run, if that value is open.
    pub(super) fn open_value_mut(self, run: &mut Measurement) -> Option<&mut u64> {
        if !self.is_open_in(run) {
            return None;
        }
        match self {
            Self::Leaderless => run.leaderless.as_mut(),
            Self::WriteGap => run.write_gap.as_mut(),
            Self::Recovery => run.recovery.as_mut(),
            _ => None,
        }
    }

    /// Formats a value for people, with three digits: `287 ms`, `1.53 s` or `8.25`.
    #[must_use]
    pub fn format(self, value: u64) -> String {
        if !self.is_time() {
            // A whole count keeps all its digits.
            return decimal(if value >= 100 * ONE { round_to(value, ONE) } else { three_digits(value) }, ONE);
        }
        match three_digits(value) {
            0 => "0 ms".into(),
            micros @ ..1_000_000 => format!("{} ms", decimal(micros, 1_000)),
            micros => format!("{} s", decimal(micros, 1_000_000)),
        }
    }

    /// Returns the name of its column in files.
    pub(super) fn column(self) -> String {
        self.name().replace('-', "_") + if self.is_time() { "_us" } else { "" }
    }

    /// Formats a value for files, without rounding and without a unit.
    pub(super) fn format_exactly(self, value: u64) -> String {
        if self.is_time() { value.to_string() } else { decimal(value, ONE) }
    }
}

impl FromStr for Quantity {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|quantity| quantity.name() == name);
        found.ok_or_else(|| format!("expected one of {}", Self::ALL.map(Self::name).join(", ")))
    }
}

fn round_to(value: u64, step: u64) -> u64 {
    value.saturating_add(step / 2) / step * step
}

fn three_digits(value: u64) -> u64 {
    round_to(value, third_digit_unit(value))
}

/// Returns the unit of a value's third digit, for example 100 for 15,912.
pub(super) fn third_digit_unit(value: u64) -> u64 {
    10_u64.pow(value.checked_ilog10().unwrap_or(0).saturating_sub(2))
}

/// Writes a value in a unit that is a power of ten, without zeros at its end.
#[must_use]
pub fn decimal(value: u64, unit: u64) -> String {
    let width = unit.ilog10() as usize;
    let text = format!("{}.{:0width$}", value / unit, value % unit);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_have_three_digits() {
        let times = [0, 850, 4_249, 286_500, 999_600, 1_532_000, 10_000_000].map(|time| Quantity::Latency.format(time));
        assert_eq!(times, ["0 ms", "0.85 ms", "4.25 ms", "287 ms", "1 s", "1.53 s", "10 s"]);

        let counts = [0, 2_000, 8_254, 100_000, 1_234_400].map(|count| Quantity::Messages.format(count));
        assert_eq!(counts, ["0", "2", "8.25", "100", "1234"]);
    }
}
