//! The environment variables that select the seeds and threads of a search. None of them changes the run of a seed.

use crate::error::{Error, wrong};

/// Selects a single seed.
pub(super) const SEED: &str = "RAFTBOX_SEED";
/// Sets the number of seeds.
pub(super) const SEED_COUNT: &str = "RAFTBOX_SEEDS";
/// Sets the number of threads.
pub(super) const JOBS: &str = "RAFTBOX_JOBS";

/// Returns the number in a variable, or `None` if the variable is not set.
pub(super) fn read_number(name: &str) -> Result<Option<u64>, Error> {
    let Some(text) = std::env::var_os(name) else { return Ok(None) };
    match text.to_str().and_then(|text| text.parse().ok()) {
        Some(number) => Ok(Some(number)),
        None => Err(wrong(format!("{name} is {text:?}; expected a whole number"))),
    }
}
