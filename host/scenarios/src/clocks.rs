//! The table `[clock]` of a scenario: the errors of the nodes' clocks, and the date on which a run starts.

use crate::faults::DRIFT_MAX;
use crate::mistake::{Checked, refuse_keys_of_programs, wrong_key};
use crate::spelled::{Spelled, Value};
use jiff::civil::{Date, date};
use raftbox_event::units::Spans;
use serde::{Deserialize, Serialize};

/// The day on which a run starts, unless its scenario has a date.
const FIRST_DAY: Date = date(2026, 1, 1);

/// The clocks at the start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Clocks {
    /// How far a clock is ahead at the start. Each node draws its own value from this range.
    pub ahead: Spans,
    /// How much too fast or too slow a clock can run, in parts per million. 10000 is 1 %, and the limit is 900000.
    pub drift: u32,
    /// For programs: The day on which the run starts. Set it if your certificates are not valid on the default day.
    /// Default: `"2026-01-01"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date: Option<Spelled<Date>>,
}

impl Default for Clocks {
    fn default() -> Self {
        Self { ahead: Spans::micros(0, 0), drift: 0, date: None }
    }
}

impl Clocks {
    /// Returns clocks on the same day that are not ahead and do not drift.
    #[must_use]
    pub fn exact(&self) -> Self {
        Self { date: self.date.clone(), ..Self::default() }
    }

    /// Returns the day on which a run starts.
    #[must_use]
    pub fn first_day(&self) -> Date {
        self.date.as_ref().map_or(FIRST_DAY, |date| *date.value())
    }

    /// Returns the seconds from the default start of a run to that day.
    pub(crate) fn offset_seconds(&self) -> i64 {
        self.first_day().duration_since(FIRST_DAY).as_secs()
    }

    pub(crate) fn check(&self, has_programs: bool) -> Checked {
        if self.drift > DRIFT_MAX {
            return wrong_key("clock.drift", format!("drift is {}; expected at most {DRIFT_MAX} ppm", self.drift));
        }
        refuse_keys_of_programs(has_programs, "clock", &[("date", self.date.is_some())])
    }
}

impl Value for Date {
    const EXPECTED: &str = "a day in quotation marks, such as \"2027-03-01\"";

    fn parse(text: &str) -> Result<Self, String> {
        parse_date(text)
            .ok_or_else(|| format!("date is {text:?}; expected a day from 1970 to 2199, such as \"2027-03-01\""))
    }
}

/// Parses a day such as `2027-03-01` or `2027-3-1`.
fn parse_date(text: &str) -> Option<Date> {
    let parts: Vec<i16> = text.split('-').map(|part| part.parse().ok()).collect::<Option<_>>()?;
    let [year @ 1970..2200, month, day] = parts[..] else { return None };
    Date::new(year, month.try_into().ok()?, day.try_into().ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_is_counted_from_2026() {
        let days =
            |date: &str| Some(Clocks { date: Some(date.parse().ok()?), ..Clocks::default() }.offset_seconds() / 86_400);
        let dates = ["2026-01-01", "2025-12-31", "2028-03-01", "2101-01-01", "2027-02-29", "today"];
        assert_eq!(dates.map(days), [Some(0), Some(-1), Some(790), Some(27_393), None, None]);
    }
}
