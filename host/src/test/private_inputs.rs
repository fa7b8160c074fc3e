//! Finds the *private inputs* that a failed test needs: variables of the shell, and hidden or ignored files.
//!
//! Another machine can lack them, and the test may then pass although its bug is still there. So the saved forms of a
//! failure have their names, and never their values.
//!
//! A test inherits each variable whose name occurs in its program, and sees all files of its project. Few of them
//! matter. So the test runs again without all of them, and only a group that the failure needs is split:
//!
//! ```text
//! without               test
//! CI, TOKEN, .git       passes
//! CI                    fails
//! CI, TOKEN             passes    so the failure needs TOKEN
//! CI, .git              fails
//! ```

use super::runner::Runner;
use crate::environment::{ENDS_SEEDS, variables};
use crate::paths::relative_path;
use crate::private_files;
use raftbox_event::printable;
use raftbox_programs::Settings;
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::schedule::Overrides;
use raftbox_sim::engine::Abort;
use raftbox_toolchain::surroundings::{remove_inherited_values, restore_inherited_values};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

/// The name of something that a test gets on this machine, and perhaps not on another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PrivateInput {
    Variable(String),
    /// A file or a folder. A relative path starts at the current folder.
    File(PathBuf),
}

impl PrivateInput {
    /// Whether this machine lacks it. An empty variable counts, because CI sets a secret that it withholds to that.
    pub(crate) fn is_missing(&self) -> bool {
        match self {
            Self::Variable(name) => std::env::var_os(name).is_none_or(|value| value.is_empty()),
            Self::File(path) => !path.exists(),
        }
    }

    /// Says that a failure needs it, and that it is missing.
    pub(crate) fn describe_absence(&self) -> String {
        match self {
            Self::Variable(name) => {
                format!("the failure needs the variable {}, which your shell lacks", printable(name))
            }
            Self::File(path) => {
                let path = path.to_string_lossy();
                format!("the failure needs the hidden or ignored {}, which does not exist here", printable(&path))
            }
        }
    }
}

/// The runs that decide whether a failure needs an input.
pub(crate) struct Trials<'a> {
    pub(crate) test: &'a str,
    pub(crate) overrides: &'a Overrides,
    /// A seed in which the test fails.
    pub(crate) seed: u64,
    /// Further seeds that can show the failure. An input lies in the program's memory, so its absence can hide a race
    /// from one seed even if the test never reads it.
    pub(crate) other_seeds: Range<u64>,
    /// Ends the work without a result.
    pub(crate) interrupted: &'a AtomicBool,
}

/// The reason why the trials have ended without a result.
pub(crate) enum Stop {
    Interrupted,
    /// An engine has failed.
    Aborted(Abort),
}

impl From<Abort> for Stop {
    fn from(abort: Abort) -> Self {
        Self::Aborted(abort)
    }
}

impl Runner {
    /// Returns the private inputs without which a failure disappears, or becomes another one.
    pub(crate) fn find_private_inputs(&self, trials: &Trials<'_>) -> Result<Vec<PrivateInput>, Stop> {
        let Some((failure, candidates)) = self.find_candidates(trials)? else { return Ok(Vec::new()) };

        let mut needed = Vec::new();
        let mut unneeded: Vec<PrivateInput> = Vec::new();
        let mut groups = vec![candidates.as_slice()];
        while let Some(group) = groups.pop() {
            if group.is_empty() || self.fails_without(&[unneeded.as_slice(), group].concat(), &failure, trials)? {
                unneeded.extend_from_slice(group);
            } else if let [input] = group {
                needed.push(input.clone());
            } else {
                let (first, second) = group.split_at(group.len() / 2);
                groups.extend([second, first]);
            }
        }
        Ok(with_short_paths(&needed))
    }

    /// Runs the failing seed. Returns its failure, and the private inputs that it could have used.
    fn find_candidates(&self, trials: &Trials<'_>) -> Result<Option<(Failure, Vec<PrivateInput>)>, Stop> {
        // The filter leaves nothing out. It only learns the entries of the folders that the test enters.
        let entries = Arc::new(Mutex::new(BTreeSet::new()));
        let seen = Arc::clone(&entries);
        let mut settings = self.settings();
        settings.disk = settings.disk.without(move |folder, name| {
            seen.lock().unwrap_or_else(PoisonError::into_inner).insert(folder.join(name));
            false
        });
        let Some(failure) = self.run_trial(trials.seed, &settings, trials)? else { return Ok(None) };

        let entries = entries.lock().unwrap_or_else(PoisonError::into_inner);
        let mounts = Vec::from_iter(settings.mounts.iter().map(|(_, folder)| folder.as_path()));
        let files = private_files::select(&entries, &mounts).into_iter().map(PrivateInput::File);
        let variables = settings.inherited.iter().cloned().map(PrivateInput::Variable);
        Ok(Some((failure, variables.chain(files).collect())))
    }

    /// Whether a failure still shows without some inputs.
    fn fails_without(&self, inputs: &[PrivateInput], original: &Failure, trials: &Trials<'_>) -> Result<bool, Stop> {
        let settings = settings_without(self.settings(), inputs);
        let mut has_passed = false;
        let mut has_failed = false;
        for seed in [trials.seed].into_iter().chain(trials.other_seeds.clone().filter(|seed| *seed != trials.seed)) {
            match self.run_trial(seed, &settings, trials)? {
                Some(failure) if failure.group == original.group => return Ok(true),
                Some(_) => has_failed = true,
                None => has_passed = true,
            }

            // A race can have another message in each seed. A test that complains of its input fails in all seeds.
            if has_passed && has_failed {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Runs a seed, and returns the failure of the test.
    fn run_trial(&self, seed: u64, settings: &Settings, trials: &Trials<'_>) -> Result<Option<Failure>, Stop> {
        let is_interrupted = || trials.interrupted.load(Ordering::Relaxed) || ENDS_SEEDS.load(Ordering::Relaxed);
        if is_interrupted() {
            return Err(Stop::Interrupted);
        }
        let judged = self.run_with_overrides(seed, trials.overrides, settings);
        if is_interrupted() {
            return Err(Stop::Interrupted);
        }
        Ok(judged?.failures.into_iter().find(|failure| failure.property == trials.test))
    }
}

/// Returns the settings that a test would have on a machine that lacks some inputs.
fn settings_without(mut settings: Settings, inputs: &[PrivateInput]) -> Settings {
    let mut shell = variables();
    remove_inherited_values(&mut settings, &shell);

    let mut files = BTreeSet::new();
    for input in inputs {
        match input {
            PrivateInput::Variable(name) => shell.retain(|(other, _)| other != name),
            PrivateInput::File(path) => {
                files.insert(path.clone());
            }
        }
    }

    restore_inherited_values(&mut settings, &shell);
    settings.disk = settings.disk.without(move |folder, name| files.contains(&folder.join(name)));
    settings
}

/// Makes the paths relative to the current folder, and leaves out each folder that contains another input.
fn with_short_paths(inputs: &[PrivateInput]) -> Vec<PrivateInput> {
    let contains_input = |folder: &PathBuf| {
        let is_inside = |path: &PathBuf| path != folder && path.starts_with(folder);
        inputs.iter().any(|input| matches!(input, PrivateInput::File(path) if is_inside(path)))
    };
    let shorten = |input: &PrivateInput| match input {
        PrivateInput::File(path) if contains_input(path) => None,
        PrivateInput::File(path) => Some(PrivateInput::File(relative_path(Path::new("."), path))),
        PrivateInput::Variable(_) => Some(input.clone()),
    };
    inputs.iter().filter_map(shorten).collect()
}
