//! Caches the results of slow build steps, in the folder `target/web/STEP/HASH_OF_INPUT`.

use crate::target;
use anyhow::Result;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::path::{Path, PathBuf};

/// Returns the folder with the results of a step. If this input has none yet, `make` fills a new one.
///
/// # Errors
/// If `make` fails, or the folder cannot be written.
pub fn kept(step: &str, input: &impl Hash, make: impl FnOnce(&Path) -> Result<()>) -> Result<PathBuf> {
    let mut hash = DefaultHasher::new();
    input.hash(&mut hash);
    let folder = target().join("web").join(step).join(format!("{:016x}", hash.finish()));

    if !folder.exists() {
        // Several builds may do this at once. Each fills its own folder, and the first rename wins.
        let temporary = folder.with_extension(std::process::id().to_string());
        fs::create_dir_all(&temporary)?;
        make(&temporary)?;
        if fs::rename(&temporary, &folder).is_err() {
            fs::remove_dir_all(&temporary)?;
        }
    }
    Ok(folder)
}
