//! Keeps the results of slow steps in the target folder, by the hash of their input.

use crate::target;
use anyhow::Result;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::path::{Path, PathBuf};

/// Returns the folder with the results of a step. `make` fills a new one, unless this input had one before.
///
/// # Errors
/// If `make` fails, or the folder cannot be written.
pub fn kept(step: &str, input: &impl Hash, make: impl FnOnce(&Path) -> Result<()>) -> Result<PathBuf> {
    let mut hash = DefaultHasher::new();
    input.hash(&mut hash);
    let folder = target().join("web").join(step).join(format!("{:016x}", hash.finish()));
    if !folder.exists() {
        // Several builds may do the same at once.
        let aside = folder.with_extension(std::process::id().to_string());
        fs::create_dir_all(&aside)?;
        make(&aside)?;
        if fs::rename(&aside, &folder).is_err() {
            fs::remove_dir_all(&aside)?;
        }
    }
    Ok(folder)
}
