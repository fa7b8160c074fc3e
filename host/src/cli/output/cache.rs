//! Prints the result of `raftbox cache`: the size of each kind of file in the cache, or how much was removed.

use super::paint::{FAINT, format_thousands};
use raftbox_event::units::Size;
use raftbox_sim::cache::{Entry, Kind};
use std::io::{self, Write};
use std::path::Path;

/// The rows of the table.
const KINDS: [(Kind, &str); 4] = [
    (Kind::Module, "compiled modules"),
    (Kind::Go, "Go programs"),
    (Kind::Rust, "Rust builds"),
    (Kind::Site, "page and broken nodes"),
];

pub(crate) fn print_sizes(folder: &Path, entries: &[Entry], limit: Size, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "{}", folder.display())?;
    for (kind, name) in KINDS {
        let bytes = total_bytes(entries.iter().filter(|entry| entry.kind == kind));
        writeln!(out, "{FAINT}{name:<21}{FAINT:#} {:>7} MiB", mebibytes(bytes))?;
    }

    let total = mebibytes(total_bytes(entries));
    writeln!(out, "{FAINT}{:<21}{FAINT:#} {total:>7} MiB of at most {limit}", "total")?;
    writeln!(out, "`raftbox cache --clear` empties it.")
}

pub(crate) fn print_cleared(
    folder: &Path,
    removed_bytes: u64,
    remaining: &[Entry],
    out: &mut dyn Write,
) -> io::Result<()> {
    writeln!(out, "removed {} MiB from {}", mebibytes(removed_bytes), folder.display())?;

    let remaining_bytes = total_bytes(remaining);
    if remaining_bytes > 0 {
        writeln!(out, "left    {} MiB: another raftbox uses them; stop it, and try again", mebibytes(remaining_bytes))?;
    }
    Ok(())
}

fn total_bytes<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> u64 {
    entries.into_iter().map(|entry| entry.bytes).sum()
}

/// Returns the number of mebibytes, rounded up.
fn mebibytes(bytes: u64) -> String {
    format_thousands(bytes.div_ceil(1 << 20))
}
