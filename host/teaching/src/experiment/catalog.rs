//! The prepared experiments of raftbox's web page. Each compares a few variants of one scenario, and plots one quantity
//! of their runs.
//!
//! `host/teaching/experiments/catalog.toml` has their texts, and the scenarios lie beside it.

use super::{Control, FILE, read};
use raftbox_scenario::Scenario;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use toml::{Table, Value};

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
    /// Whether the user chooses the settings. Its only curve then has the usual ones.
    #[serde(default)]
    pub is_own: bool,
    /// Its curves.
    pub curve: Vec<Curve>,
    /// A further question, which those curves do not answer.
    pub prediction: Option<Prediction>,
}

impl Experiment {
    /// Returns the scenario of each curve.
    ///
    /// # Panics
    /// If the catalog has a mistake, which a test excludes.
    #[must_use]
    pub fn scenarios(&self) -> Vec<Scenario> {
        self.curve.iter().map(|curve| self.scenario_of(curve)).collect()
    }

    /// Returns the scenario of one of its curves, or of its prediction.
    ///
    /// # Panics
    /// If the catalog has a mistake, which a test excludes.
    #[must_use]
    pub fn scenario_of(&self, curve: &Curve) -> Scenario {
        let name = curve.scenario.as_ref().unwrap_or(&self.scenario);
        let (_, text) = SCENARIOS.iter().find(|(known, _)| known == name).expect("the scenario exists");
        let mut file: Table = text.parse().expect("the scenario is TOML");
        for (control, fields) in &curve.set {
            for (path, value) in control.write(fields, &file).expect("the fields fit their control") {
                insert(&mut file, &path, value);
            }
        }

        let (scenario, _) = read(FILE, &file.to_string(), true).expect("the scenario is valid");
        scenario
    }
}

/// Sets a key such as `for` or `node.heartbeat`.
fn insert(file: &mut Table, path: &str, value: Value) {
    let (table, key) = match path.split_once('.') {
        Some((name, key)) => {
            let table = file.entry(name).or_insert_with(|| Table::new().into());
            (table.as_table_mut().expect("a key with a dot is in a table"), key)
        }
        None => (file, path),
    };
    table.insert(key.into(), value);
}

/// One prepared series of runs.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Curve {
    /// Its name.
    pub label: String,
    /// The words that name it in a sentence, unless they are "with" and its label.
    pub phrase: Option<String>,
    /// The file name of another scenario than that of the experiment.
    pub scenario: Option<String>,
    /// The fields of the controls that it changes.
    #[serde(default)]
    pub set: BTreeMap<Control, Vec<String>>,
    /// The most runs, for a curve whose runs are slow and all alike.
    pub runs: Option<u32>,
    /// The result in the Raft paper.
    pub paper: Option<PaperResult>,
}

/// The figures that section 9.3 of the Raft paper gives for the time without a leader.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PaperResult {
    /// The number of trials.
    pub runs: u32,
    /// Their median.
    pub median: Option<String>,
    /// Their mean.
    pub mean: Option<String>,
    /// The longest one.
    pub worst: Option<String>,
}

/// A question that the user answers first. The page then runs one more curve, which shows the result.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Prediction {
    /// The question.
    pub question: String,
    /// The possible answers.
    pub choices: Vec<String>,
    /// The correct one of those.
    pub correct: String,
    /// The reason for the result.
    pub explanation: String,
    /// The curve that shows it.
    pub curve: Curve,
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
    use crate::experiment::why_unmeasurable;
    use raftbox_tools::measure::Quantity;

    #[test]
    fn each_experiment_can_run() {
        let (experiments, scenarios) = catalog();
        for (file, text) in &scenarios {
            assert_eq!(why_unmeasurable(&read(file, text, true).unwrap().0), None);
        }

        for experiment in &experiments {
            experiment.quantity.parse::<Quantity>().unwrap();
            let curves = experiment.scenarios();
            assert_eq!(curves.len() == 1, experiment.is_own, "{}", experiment.id);
            assert!(curves.windows(2).all(|pair| pair[0] != pair[1]), "{}", experiment.id);

            if let Some(prediction) = &experiment.prediction {
                assert!(prediction.choices.contains(&prediction.correct), "{}", experiment.id);
                assert!(!curves.contains(&experiment.scenario_of(&prediction.curve)), "{}", experiment.id);
            }
        }
    }
}
