//! The settings of a run that differ from those of its built-in scenario. Without them, a failure of a changed run looks like one of
//! the scenario.

use raftbox_scenario::Scenario;

/// Lists the settings of a scenario that differ from another one, such as `check_quorum = false`: those that flags of the command can
/// change.
#[must_use]
pub fn changed(from: &Scenario, to: &Scenario) -> Vec<String> {
    let mut all = Vec::new();
    if from.nodes != to.nodes {
        all.push(format!("nodes = {}", to.nodes));
    }
    if from.duration != to.duration {
        all.push(format!("for = {}", to.duration));
    }
    let other = to.node.iter().filter(|(name, setting)| from.node.get(*name) != Some(setting));
    all.extend(other.map(|(name, setting)| format!("{name} = {setting}")));
    all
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
