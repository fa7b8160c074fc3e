//! The prepared experiments. `host/tools/experiments/catalog.toml` has their texts, and the scenarios lie beside it.

use super::Control;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The scenarios, by their file names.
const SCENARIOS: &[(&str, &str)] = &[
    ("figure-16.toml", include_str!("../../experiments/figure-16.toml")),
    ("equal-logs.toml", include_str!("../../experiments/equal-logs.toml")),
    ("leader-crash.toml", include_str!("../../experiments/leader-crash.toml")),
    ("leader-cut-off.toml", include_str!("../../experiments/leader-cut-off.toml")),
    ("two-crashes.toml", include_str!("../../experiments/two-crashes.toml")),
    ("crashes.toml", include_str!("../../experiments/crashes.toml")),
    ("flapping-link.toml", include_str!("../../experiments/flapping-link.toml")),
    ("no-faults.toml", include_str!("../../experiments/no-faults.toml")),
];

/// A question, with the runs that answer it.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Experiment {
    /// Its name in an address.
    pub id: String,
    /// The entry of the page's menu. Experiments with the same topic are the parts of one lesson.
    pub topic: String,
    /// Its short name among the parts of its topic.
    pub part: String,
    /// Its question.
    pub title: String,
    /// The paragraphs that describe its setup.
    pub setup: Vec<String>,
    /// The paragraphs that explain its result.
    #[serde(default)]
    pub answer: Vec<String>,
    /// The name of the quantity that it shows first.
    pub quantity: String,
    /// The file name of its scenario.
    pub scenario: String,
    /// Its curves. Without any, the user chooses the settings.
    #[serde(default)]
    pub curve: Vec<Curve>,
}

/// One prepared series of runs.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Curve {
    /// Its name.
    pub label: String,
    /// The file name of another scenario than that of the experiment.
    pub scenario: Option<String>,
    /// The fields of the controls that it changes.
    #[serde(default)]
    pub set: BTreeMap<Control, Vec<String>>,
    /// The most runs, for a curve whose runs are slow and all alike.
    pub runs: Option<u32>,
    /// The result in the Raft paper.
    pub paper: Option<String>,
}

#[derive(Deserialize)]
struct CatalogFile {
    experiment: Vec<Experiment>,
}

/// Returns the experiments, and the text of each scenario by its file name.
///
/// # Panics
/// Never: a test reads the catalog.
#[must_use]
pub fn catalog() -> (Vec<Experiment>, BTreeMap<&'static str, &'static str>) {
    let file: CatalogFile =
        toml::from_str(include_str!("../../experiments/catalog.toml")).expect("the catalog is valid");
    (file.experiment, SCENARIOS.iter().copied().collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::experiment::{read, why_unmeasurable};
    use crate::measure::Quantity;

    #[test]
    fn each_experiment_can_run() {
        let (experiments, scenarios) = catalog();
        for (file, text) in &scenarios {
            assert_eq!(why_unmeasurable(&read(file, text, true).unwrap().0), None);
        }

        for Experiment { quantity, scenario, curve: curves, .. } in &experiments {
            quantity.parse::<Quantity>().unwrap();
            assert!(scenarios.contains_key(scenario.as_str()), "{scenario}");
            for curve in curves {
                let file = scenarios[curve.scenario.as_ref().unwrap_or(scenario).as_str()].parse().unwrap();
                curve.set.iter().for_each(|(control, fields)| drop(control.write(fields, &file).unwrap()));
            }
        }
    }
}
