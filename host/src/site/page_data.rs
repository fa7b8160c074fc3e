//! Writes the data that the web page loads, for its build (`cargo web`).
//!
//! [`write()`] is quick, so an installed command calls it too, when it unpacks its page. The other two functions run
//! many simulations. An installed command leaves them out, and its server computes such a file when a user opens it.

pub use crate::assets::catalog::{BrokenNodes, write};

use super::{experiments, lessons};
use crate::environment::Environment;
use anyhow::Result;
use raftbox_scenario::teaching::LESSONS;
use std::fs;
use std::path::Path;

/// Runs all lessons, and writes their steps (*beats*) into the folder of the page.
///
/// # Errors
/// If a claim of a lesson is false, or a file cannot be written.
pub fn write_beats(page: &Path, environment: &Environment) -> Result<()> {
    for (name, _) in LESSONS {
        let path = lessons::path(name);
        let beats = lessons::built_in(&path, environment).expect("it is built in")?;
        fs::write(page.join(&path), beats)?;
    }
    Ok(())
}

/// Runs the first seeds of all experiments, and writes their results into the folder of the page.
///
/// # Errors
/// If the engine failed, or a file cannot be written.
pub fn write_curves(page: &Path, environment: &Environment) -> Result<()> {
    for path in experiments::paths() {
        let file = page.join(&path);
        fs::create_dir_all(file.parent().unwrap_or(page))?;
        fs::write(file, experiments::stored_runs(&path, environment).expect("it is an experiment")?)?;
    }
    Ok(())
}
