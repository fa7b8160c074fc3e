//! Lists the settings in which a run differs from its built-in scenario.
//!
//! The page shows them beside its title. Otherwise, a failure of a changed run would look like one of the scenario.

use raftbox_scenario::Scenario;

/// Returns lines such as `check_quorum = false`. It compares only the settings that the command has flags for.
#[must_use]
pub fn changed(from: &Scenario, to: &Scenario) -> Vec<String> {
    let mut lines = Vec::new();
    if from.nodes != to.nodes {
        lines.push(format!("nodes = {}", to.nodes));
    }
    if from.duration != to.duration {
        lines.push(format!("for = {}", to.duration));
    }
    for (name, setting) in &to.node {
        if from.node.get(name) != Some(setting) {
            lines.push(format!("{name} = {setting}"));
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::units::Span;
    use raftbox_scenario::Setting;

    #[test]
    fn changed_settings_are_listed_and_texts_are_not() {
        let from = Scenario::default();
        let mut to = Scenario { name: "other".into(), about: "Another text.".into(), ..from.clone() };
        assert!(changed(&from, &to).is_empty());
        to.node.insert("check_quorum".into(), Setting::Switch(false));
        to.duration = Span(20_000_000);
        assert_eq!(changed(&from, &to), ["for = 20s", "check_quorum = false"]);
    }
}
