//! Fits the profile `chaos` to the elections of real servers.

use crate::library::PROFILES;
use crate::mistake::Mistake;
use crate::{Scenario, merge_tables};
use raftbox_event::Micros;
use raftbox_event::units::Span;
use toml::{Table, Value};

const CHAOS: &str = "chaos";
const CHANGES: &str = include_str!("../../profiles/chaos-of-programs.toml");
/// More changes to the profile, for a cluster with an operator.
const OF_OPERATOR: &str = "faults.members.every = '1s'\nfaults.replace = { every = '4s', lasts = ['0s', '300ms'] }";
/// The election time that `CHANGES` and `OF_OPERATOR` assume. Their times are scaled to that of the real servers.
const ELECTION: Micros = 300_000;
/// The share of packets that are lost. It is not scaled: TCP waits 200 ms for each, however quick the servers are.
const LOSS: &str = "1/200";

/// How quickly servers elect a leader.
#[derive(Clone, Copy, Debug, serde::Serialize, serde::Deserialize)]
pub struct Pace {
    /// The time from the start to the first leader.
    pub start: Micros,
    /// The time from the crash of a leader to the next one.
    pub election: Micros,
}

fn rounded(time: Micros) -> String {
    Span(time.div_ceil(1_000) * 1_000).to_string()
}

/// Changes each time in a value.
fn change(value: &mut Value, new: &dyn Fn(Micros) -> Micros) {
    match value {
        Value::String(text) => *text = text.parse().map_or_else(|_| text.clone(), |Span(time)| rounded(new(time))),
        Value::Array(all) => all.iter_mut().for_each(|value| change(value, new)),
        Value::Table(all) => all.iter_mut().for_each(|(_, value)| change(value, new)),
        _ => {}
    }
}

impl Scenario {
    /// Whether this is a cluster of programs whose faults should be [fitted](Self::read_paced) to its elections.
    #[must_use]
    pub fn wants_pace(&self) -> bool {
        self.has_programs() && self.profile == CHAOS
    }

    /// Reads a cluster with the profile `chaos`, whose times follow the pace of its servers.
    ///
    /// # Errors
    /// The first mistake, with its place.
    ///
    /// # Panics
    /// Never: tests read the profiles.
    pub fn read_paced(
        file: &str,
        text: &str,
        variant: Option<&str>,
        Pace { start, election }: Pace,
    ) -> Result<Self, Mistake> {
        let usual = PROFILES.iter().find(|(name, _)| *name == CHAOS).map_or("", |(_, text)| text);
        let [mut profile, mut changes] = [usual, CHANGES].map(|text| text.parse::<Table>().expect("a profile is TOML"));
        if Self::read_variant(file, text, variant, Some(CHAOS)).is_ok_and(|usual| usual.operator.is_some()) {
            merge_tables(&mut changes, &OF_OPERATOR.parse().expect("this is TOML"));
        }
        changes.iter_mut().for_each(|(_, value)| change(value, &|time| time * election / ELECTION));
        change(&mut changes["for"], &|time| time + start);
        let fixed = format!("network.loss = '{LOSS}'\nfaults.from = '{}'\nfaults.until = '0s'", rounded(start));
        merge_tables(&mut profile, &changes);
        merge_tables(&mut profile, &fixed.parse().expect("this is TOML"));
        Self::read_over(&[(CHAOS, &profile.to_string())], file, text, variant, Some(CHAOS))
            .map(|(scenario, _)| scenario)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_times_of_the_profile_follow_the_elections_and_those_of_the_file_stay() {
        let text =
            "program.go = '.'\nprofile = 'chaos'\nfaults.pause = { every = '7s', lasts = '1s' }\nfaults.kill = false";
        let paced = Scenario::read_paced("a", text, None, Pace { start: 1_000_000, election: 2 * ELECTION }).unwrap();
        let faults = &paced.faults;
        let times =
            [paced.duration, faults.from, faults.leader.as_ref().unwrap().every, faults.pause.as_ref().unwrap().every];
        assert_eq!(times.map(|time| time.to_string()), ["17s", "1s", "3s", "7s"]);
        assert!(faults.without == ["kill"] && faults.crash.as_ref().unwrap().within_turn.to_string() == "1/2");
    }
}
