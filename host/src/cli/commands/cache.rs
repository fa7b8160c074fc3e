//! `cache`: shows and empties the cache. Every command keeps it below its limit.

use crate::Error;
use crate::cli::arguments::cache::Args;
use crate::cli::exit_code;
use crate::cli::output::paint::{FAINT, format_thousands};
use crate::environment::Environment;
use raftbox_event::units::Size;
use raftbox_sim::cache::{Entry, Kind, entries, trim};
use raftbox_tools::error::wrong;
use std::io::Write;

/// The environment variable that sets the size limit of the cache.
const VARIABLE: &str = "RAFTBOX_CACHE_MAX";

/// The default size limit.
const LIMIT: Size = Size(4 << 30);

/// Returns the limit of the cache.
fn limit() -> Result<Size, String> {
    let Some(text) = std::env::var_os(VARIABLE) else { return Ok(LIMIT) };
    text.to_string_lossy().parse().map_err(|wrong| format!("{VARIABLE} {wrong}"))
}

/// Keeps the cache below its limit. Returns a warning if the limit is not valid.
pub(crate) fn keep_small(environment: &Environment) -> Option<String> {
    let cache = environment.cache.as_deref().filter(|cache| cache.is_dir())?;
    match limit() {
        Ok(LIMIT) if !raftbox_sim::cache::is_due(cache) => None,
        Ok(limit) => {
            trim(cache, limit.0);
            None
        }
        Err(wrong) => {
            trim(cache, LIMIT.0);
            Some(format!("{wrong}; the limit is {LIMIT}"))
        }
    }
}

fn mebibytes(bytes: u64) -> String {
    format!("{:>7} MiB", format_thousands(bytes.div_ceil(1 << 20)))
}

/// Shows or empties the cache.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let Some(cache) = &environment.cache else {
        return Err(wrong("there is no folder for the cache; set the variable HOME"));
    };
    let limit = limit().map_err(wrong)?;
    if args.clear {
        let removed = trim(cache, 0);
        writeln!(out, "removed {} from {}", mebibytes(removed).trim_start(), cache.display())?;
        let left: u64 = entries(cache).iter().map(|entry| entry.bytes).sum();
        if left > 0 {
            writeln!(
                out,
                "left    {}: another raftbox uses them; stop it, and try again",
                mebibytes(left).trim_start()
            )?;
        }
        return Ok(exit_code::SUCCESS);
    }
    writeln!(out, "{}", cache.display())?;
    let entries = entries(cache);
    let size = |entries: &mut dyn Iterator<Item = &Entry>| entries.map(|entry| entry.bytes).sum::<u64>();
    for (kind, name) in [
        (Kind::Module, "compiled modules"),
        (Kind::Go, "Go programs"),
        (Kind::Rust, "Rust builds"),
        (Kind::Site, "page and broken nodes"),
    ] {
        let bytes = size(&mut entries.iter().filter(|entry| entry.kind == kind));
        writeln!(out, "{FAINT}{name:<21}{FAINT:#} {}", mebibytes(bytes))?;
    }
    writeln!(out, "{FAINT}{:<21}{FAINT:#} {} of at most {limit}", "total", mebibytes(size(&mut entries.iter())))?;
    writeln!(out, "`raftbox cache --clear` empties it.")?;
    Ok(exit_code::SUCCESS)
}
