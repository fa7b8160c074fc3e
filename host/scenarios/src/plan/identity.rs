//! Reduces the inputs of a run, its [`Header`], to their *identity*: the part that determines the events.
//!
//! The run's *digest*, a hash of all events, starts with the identity. So people may rename a scenario, rewrite its
//! description or change what they expect of it, and its digest stays.
//!
//! A link does not store its identity, so each later release must rebuild the same bytes. So the fields of a scenario
//! keep their order, and a new field is left out of the JSON while it has its default.

use super::{Header, Plan};
use crate::condition::Condition;
use crate::step::{Act, Step};
use crate::{Scenario, Setting};

impl Header {
    /// Returns the header without everything that only describes its run.
    pub(crate) fn without_descriptions(&self) -> Self {
        let mut header = self.clone();
        let Plan { scenario, interventions, .. } = &mut header.plan;

        // Remove the names and the paths.
        number_guests(scenario);
        for text in [&mut scenario.name, &mut scenario.about, &mut scenario.profile] {
            text.clear();
        }
        for program in scenario.top_level_programs_mut() {
            program.remove_sources();
        }

        // Give each setting one spelling.
        let version_settings = scenario.version.iter_mut().flat_map(|version| version.set.values_mut());
        let drawn_settings = scenario.draw.values_mut().flatten();
        for setting in scenario.node.values_mut().chain(version_settings).chain(drawn_settings) {
            normalize(setting);
        }

        // The pace has no effect of its own: it has scaled other keys.
        scenario.faults.pace = None;

        // Remove the expectations, and the data that only the checkers need.
        scenario.expect = None;
        scenario.election = None;
        scenario.has_rules_of_0_1_7 = false;
        for step in scenario.step.iter_mut().chain(interventions) {
            expect_nothing(step);
        }
        header
    }
}

/// Replaces the names of guests by their indexes in the header's list of hashes.
fn number_guests(scenario: &mut Scenario) {
    let names: Vec<Option<String>> = scenario.guests().into_iter().map(|name| name.map(str::to_owned)).collect();
    let versions = scenario.version.iter_mut().map(|version| &mut version.guest);
    for guest in versions.chain([&mut scenario.guest]).filter(|guest| guest.is_some()) {
        if let Some(index) = names.iter().position(|name| name == guest) {
            *guest = Some(index.to_string());
        }
    }
}

/// Writes a setting as the guest reads it: `150ms` and `150000us` are the same value.
fn normalize(setting: &mut Setting) {
    let Ok(value) = setting.value() else { return };
    // The text "007" is not the number 7.
    if let Some(number) = value.parse::<u64>().ok().filter(|number| number.to_string() == value) {
        *setting = Setting::Number(number);
    }
}

/// Removes what a step expects. An `expect` step stays, since other steps may wait for it.
fn expect_nothing(step: &mut Step) {
    match &mut step.act {
        Act::Expect(condition) => *condition = Condition::always(),
        Act::Request(_, ask, _) => ask.answer = None,
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCENARIO: &str = r#"
        name = "mine"
        about = "What I wanted to see."
        guest = "vote_forgotten"

        [node]
        election_min = "150ms"

        [[step]]
        at = "1s"
        do = "request"
        client = "C1"
        ask = "put"
        key = "x"
        value = "3"
        answer = "done"

        [[step]]
        then = "1s"
        do = "expect"
        that = "leader of S1 = S2"

        [[version]]
        nodes = ["S3"]
        guest = "usual"

        [expect]
        facts = ["commit of S1 = 1"]
    "#;

    fn bytes(scenario: &str, guest: &str) -> Vec<u8> {
        let scenario = Scenario::read("mine", scenario, None).unwrap_or_else(|mistake| panic!("{mistake}"));
        Header::by(Plan { scenario, seed: 7, interventions: Vec::new() }, vec![guest.into(), "b".into()]).bytes()
    }

    #[test]
    fn descriptions_and_expectations_are_no_part_of_it() {
        let before = bytes(SCENARIO, "a");
        for (old, new) in [
            ("mine", "yours"),
            ("What I wanted to see.", ""),
            ("vote_forgotten", "vote_not_durable"),
            ("150ms", "150000us"),
            ("\"done\"", "\"4\""),
            ("leader of S1 = S2", "term of S1 = 9"),
            ("commit of S1 = 1", "commit of S1 = 2"),
            ("[node]", "# A comment.\n[node]"),
            ("[node]", "seed = 9\n[node]"),
        ] {
            assert!(SCENARIO.contains(old), "{old}");
            assert_eq!(bytes(&SCENARIO.replace(old, new), "a"), before, "{old} became {new}");
        }
    }

    /// An identity of format 7 with each kind of table. Never change it.
    const IDENTITY: &str = include_str!("identity.json");

    #[test]
    fn a_new_key_changes_no_identity() {
        let identity = IDENTITY.trim_end();
        let rebuilt = Header::from_identity(identity.as_bytes()).unwrap().identity(7);
        let advice = "give the new field a default, and `skip_serializing_if` for that value";
        assert_eq!(String::from_utf8(rebuilt).unwrap(), identity, "{advice}");
    }

    #[test]
    fn the_steps_and_keys_of_programs_are_part_of_it() {
        let with = |more: &str| bytes(&format!("[program]\ngo = '.'\n{more}"), "a");
        let kill = |node: &str| with(&format!("[[step]]\nat = '1s'\ndo = 'kill'\nnode = '{node}'"));
        assert_ne!(kill("S1"), kill("S2"));
        let every = |time: &str| with(&format!("[faults]\nkill = {{ every = '{time}', lasts = '1s' }}"));
        assert_ne!(every("1s"), every("2s"));
        assert_eq!(every("1s"), every("1000ms"));
    }

    #[test]
    fn everything_else_is_part_of_it() {
        let before = bytes(SCENARIO, "a");
        assert_ne!(bytes(SCENARIO, "c"), before, "another guest");
        for (old, new) in [
            ("150ms", "151ms"),
            ("value = \"3\"", "value = \"4\""),
            ("then = \"1s\"", "then = \"2s\""),
            ("[\"S3\"]", "[\"S4\"]"),
            ("[node]", "[disk]\nsync = \"1ms\"\n[node]"),
        ] {
            assert!(SCENARIO.contains(old), "{old}");
            assert_ne!(bytes(&SCENARIO.replace(old, new), "a"), before, "{old} became {new}");
        }
    }
}
