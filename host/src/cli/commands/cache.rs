//! `cache`: shows and empties the cache. Every command keeps it below its limit.

use crate::Error;
use crate::cli::arguments::cache::Args;
use crate::cli::exit_code;
use crate::cli::output::cache;
use crate::environment::Environment;
use raftbox_event::units::Size;
use raftbox_sim::cache::{entries, is_due, trim};
use raftbox_tools::error::wrong;
use std::io::Write;

/// The environment variable that sets the size limit of the cache.
const LIMIT_VARIABLE: &str = "RAFTBOX_CACHE_MAX";

/// The default size limit.
const DEFAULT_LIMIT: Size = Size(4 << 30);

/// Runs the command, and returns its exit code.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let Some(folder) = &environment.cache else {
        return Err(wrong("there is no folder for the cache; set the variable HOME"));
    };
    let limit = limit().map_err(wrong)?;

    if args.clear {
        let removed_bytes = trim(folder, 0);
        cache::print_cleared(folder, removed_bytes, &entries(folder), out)?;
    } else {
        cache::print_sizes(folder, &entries(folder), limit, out)?;
    }
    Ok(exit_code::SUCCESS)
}

/// Keeps the cache below its limit. Returns a warning if the limit is not valid.
pub(crate) fn keep_small(environment: &Environment) -> Option<String> {
    let folder = environment.cache.as_deref().filter(|folder| folder.is_dir())?;
    match limit() {
        // Trimming reads the whole cache, so with the usual limit most commands skip it.
        Ok(DEFAULT_LIMIT) if !is_due(folder) => None,
        Ok(limit) => {
            trim(folder, limit.0);
            None
        }
        Err(problem) => {
            trim(folder, DEFAULT_LIMIT.0);
            Some(format!("{problem}; the limit is {DEFAULT_LIMIT}"))
        }
    }
}

/// Returns the limit of the cache.
fn limit() -> Result<Size, String> {
    let Some(text) = std::env::var_os(LIMIT_VARIABLE) else { return Ok(DEFAULT_LIMIT) };
    text.to_string_lossy().parse().map_err(|problem| format!("{LIMIT_VARIABLE} {problem}"))
}
