//! The *schedule* of a simulated program decides in which order its goroutines or threads run, and where they are
//! interrupted. Each seed draws its own. This file has the parts that a user can fix instead, with flags or in
//! `[node]`.

mod strategy;
mod variations;

pub use strategy::{Choice, PointId, SITES_EVERY, Strategy};
pub use variations::{Variation, Variations};

use crate::keyword::keywords;
use crate::mistake::{Checked, wrong_key};
use crate::{Scenario, Setting};
use raftbox_event::units::Span;
use serde::{Deserialize, Serialize};

/// The names of the parts, as settings and as flags.
pub(crate) const KEYS: [&str; 7] = ["interrupt", "late", "look", "loop_pause", "order", "oversleep", "vary"];

keywords! {
    /// The order in which ready goroutines run.
    Order, "order" {
        /// The first that became ready runs first.
        Queue = "queue",
        /// Each of them can be the next.
        Shuffled = "shuffled",
    }
}

/// The fixed parts of a schedule.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Overrides {
    /// The longest time by which a read of the clock moves it.
    pub look: Option<Span>,
    /// The longest time by which a sleep lasts longer.
    pub oversleep: Option<Span>,
    /// The longest time for which an interrupted goroutine stands still.
    pub late: Option<Span>,
    /// The longest pause of a goroutine or thread that never waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loop_pause: Option<Span>,
    /// The order of ready goroutines.
    pub order: Option<Order>,
    /// The interruptions.
    pub interrupt: Option<Choice>,
    /// The unusual choices.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vary: Option<Variations>,
}

impl Overrides {
    /// Returns the name and the value of each fixed part.
    #[must_use]
    pub fn settings(&self) -> Vec<(&'static str, String)> {
        let time = |span: Option<Span>| span.map(|span| span.to_string());
        let all = [
            ("look", time(self.look)),
            ("oversleep", time(self.oversleep)),
            ("late", time(self.late)),
            ("loop_pause", time(self.loop_pause)),
            ("order", self.order.as_ref().map(Order::to_string)),
            ("interrupt", self.interrupt.as_ref().map(Choice::to_string)),
            ("vary", self.vary.as_ref().map(Variations::to_string)),
        ];
        all.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }

    /// Fixes the part that a setting of a cluster names, if it names one.
    fn set(&mut self, key: &str, setting: &Setting) -> Result<(), String> {
        let value = setting.value()?;
        let time = || {
            value
                .parse()
                .map(|micros| Span(micros).min(Span::MAX))
                .map_err(|_| format!("{key} is {value:?}; expected a time such as \"20us\""))
        };
        match key {
            "look" => self.look = Some(time()?),
            "oversleep" => self.oversleep = Some(time()?),
            "late" => self.late = Some(time()?),
            "loop_pause" => self.loop_pause = Some(time()?),
            "vary" => self.vary = Some(value.parse()?),
            "order" => self.order = Some(value.parse()?),
            "interrupt" if let Ok(drawn @ Choice::Drawn(_)) = value.parse() => self.interrupt = Some(drawn),
            "interrupt" => {
                let expected = "a cluster takes none, priorities, sites, pairs, or a rate such as 1/5";
                return Err(format!("interrupt is {value:?}; {expected}"));
            }
            _ => {}
        }
        Ok(())
    }
}

impl Scenario {
    /// Returns the parts of the schedule that the settings fix.
    #[must_use]
    pub fn schedule(&self) -> Overrides {
        let mut overrides = Overrides::default();
        for (key, setting) in &self.node {
            // `check_schedule` has refused wrong values, except in stored runs and in a program's own settings. A wrong
            // value is ignored, so the seed draws that part.
            drop(overrides.set(key, setting));
        }
        overrides
    }

    /// Checks the settings of the schedule, also those that seeds draw.
    pub(crate) fn check_schedule(&self) -> Checked {
        let fixed = self.node.iter().map(|(key, setting)| ("node", key, setting));
        let drawn = self.draw.iter().flat_map(|(key, all)| all.iter().map(move |setting| ("draw", key, setting)));
        for (table, key, setting) in fixed.chain(drawn) {
            self.check_schedule_setting(key, setting).or_else(|what| wrong_key(format!("{table}.{key}"), what))?;
        }
        Ok(())
    }

    /// Checks a setting, if it is a part of the schedule. A program can also have a setting of its own with such a
    /// name.
    ///
    /// # Errors
    /// The mistake, with the valid values.
    pub fn check_schedule_setting(&self, key: &str, setting: &Setting) -> Result<(), String> {
        let mut fixed = Overrides::default();
        if self.has_programs() && !self.has_placeholder_for(key) {
            fixed.set(key, setting)?;
        }
        if fixed.vary.is_some_and(|vary| vary.has(Variation::Ports)) {
            return Err("ports vary only in tests, not in a cluster".into());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(keys: &str) -> Result<Scenario, String> {
        Scenario::read("a", &format!("program.go = '.'\n{keys}"), None).map_err(|mistake| mistake.to_string())
    }

    #[test]
    fn each_part_is_read() {
        let keys = "node = { look = 7, oversleep = '1ms', late = '2s', loop_pause = 0, order = 'queue', interrupt = '1/5', vary = 'wakeups, listings' }";
        let parts = read(keys).unwrap().schedule().settings().into_iter().map(|(key, value)| format!("{key}={value}"));
        assert_eq!(
            Vec::from_iter(parts).join(" "),
            "look=7us oversleep=1ms late=2s loop_pause=0s order=queue interrupt=1/5 vary=listings,wakeups"
        );
    }

    #[test]
    fn a_misspelt_value_is_refused_unless_it_is_for_the_program() {
        for (keys, why) in [
            ("node.order = 'random'", "available: queue, shuffled"),
            ("draw.order = ['queue', 'Shuffled']", "there is no order \"Shuffled\""),
            ("node.vary = 'port'", "available: listings, ports"),
            ("node.vary = 'ports'", "only in tests"),
            ("node.look = 'slow'", "expected a time"),
            ("node.late = true", "expected a time"),
            ("draw.oversleep = ['1 month']", "expected a time"),
            ("draw.interrupt = ['7:3']", "a cluster takes none"),
        ] {
            let mistake = read(keys).unwrap_err();
            assert!(mistake.starts_with("a:2:6: ") && mistake.contains(why), "{mistake}");
        }
        assert_eq!(read("program.args = ['{order}']\nnode.order = 'random'").unwrap().schedule().order, None);
    }
}
