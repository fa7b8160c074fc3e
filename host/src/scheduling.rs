//! The flags that change how a seed runs a program, such as `--interrupt` or `--faults`. Tests and clusters share them.
//!
//! A seed draws a *schedule*: the order of a program's threads, their delays, and the forced switches between them.
//! These flags fix parts of it. `--faults` is only for a *lab*, a student's Raft with the tests of a university course.

use crate::environment::spaced;
use raftbox_course::faults::{FaultSchedule, VARIABLE};
use raftbox_programs::Settings;
use raftbox_scenario::schedule::Overrides;
use serde::{Deserialize, Serialize};

/// The user's flags that change the run of a seed. A command that repeats the run must have them too.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Scheduling {
    /// The parts of the schedule that the user has chosen. The seed draws the others.
    pub(crate) overrides: Overrides,
    /// With `--faults`: raftbox's own faults, which run in place of a lab's tests.
    pub(crate) fault_steps: Option<FaultSteps>,
    /// With `--strict-raft`: a broken rule of Raft fails its test. Otherwise it is a warning.
    pub(crate) is_strict: bool,
}

impl Scheduling {
    /// Formats these choices as flags of the command, each with a leading space.
    pub(crate) fn flags(&self) -> String {
        spaced(&self.words())
    }

    /// Returns the words of those flags.
    pub(crate) fn words(&self) -> Vec<String> {
        let mut words = Vec::new();
        for (name, value) in self.overrides.settings() {
            words.extend([format!("--{}", name.replace('_', "-")), value]);
        }
        if let Some(steps) = &self.fault_steps {
            words.extend(steps.words());
        }
        if self.is_strict {
            words.push("--strict-raft".into());
        }
        words
    }

    /// Combines these choices with later ones, which take precedence.
    pub(crate) fn overridden_by(self, later: Self) -> Self {
        let overrides = Overrides {
            look: later.overrides.look.or(self.overrides.look),
            oversleep: later.overrides.oversleep.or(self.overrides.oversleep),
            late: later.overrides.late.or(self.overrides.late),
            loop_pause: later.overrides.loop_pause.or(self.overrides.loop_pause),
            order: later.overrides.order.or(self.overrides.order),
            interrupt: later.overrides.interrupt.or(self.overrides.interrupt),
            vary: later.overrides.vary.or(self.overrides.vary),
        };
        Self {
            overrides,
            fault_steps: later.fault_steps.or(self.fault_steps),
            is_strict: later.is_strict || self.is_strict,
        }
    }
}

/// Selects steps for `--faults`. With that flag, a seed draws numbered steps, such as crashes, which replace the tests.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum FaultSteps {
    /// All steps that the seed draws.
    All,
    /// Only the steps with these numbers, from `--steps` or from shrinking.
    Only(Vec<usize>),
}

impl FaultSteps {
    /// Returns the words of its flags.
    fn words(&self) -> Vec<String> {
        let numbers = match self {
            Self::All => return vec!["--faults".into()],
            // The flag needs a value, and no step has the number 0.
            Self::Only(numbers) if numbers.is_empty() => vec!["0".into()],
            Self::Only(numbers) => Vec::from_iter(numbers.iter().map(usize::to_string)),
        };
        vec!["--faults".into(), "--steps".into(), numbers.join(",")]
    }

    /// Draws the steps of a seed, and keeps the selected ones.
    pub(crate) fn plan(&self, seed: u64) -> FaultSchedule {
        let mut plan = FaultSchedule::of(seed);
        if let Self::Only(numbers) = self {
            plan.steps.retain(|step| numbers.contains(&step.number));
        }
        plan
    }

    /// Returns settings that pass the steps of a seed to the program, in an environment variable.
    pub(crate) fn settings_with_plan(&self, settings: &Settings, seed: u64) -> Settings {
        let mut settings = settings.clone();
        settings.environment.insert(0, (VARIABLE.into(), self.plan(seed).encode()));
        settings
    }
}
