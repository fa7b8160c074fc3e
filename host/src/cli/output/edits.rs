//! Prints which of raftbox's edits do not fit a version of Go, of Rust, or of a library.
//!
//! raftbox changes copies of their sources by *edits*. An edit *misses* if the sources lack the text that it changes.

use super::paint::{BAD, FAINT, GOOD};
use raftbox_toolchain::fit::Fit;
use std::io::{self, Write};

pub(crate) fn print(Fit { name, misses }: &Fit, out: &mut dyn Write) -> io::Result<()> {
    match misses.len() {
        0 => writeln!(out, "{GOOD}✓{GOOD:#} {name}: all edits fit")?,
        1 => writeln!(out, "{BAD}✗{BAD:#} {name}: 1 edit misses")?,
        count => writeln!(out, "{BAD}✗{BAD:#} {name}: {count} edits miss")?,
    }
    for miss in misses {
        let consequence = miss.lost_feature.as_ref().map_or("essential".into(), |feature| format!("loses {feature}"));
        writeln!(out, "  {}: {} {FAINT}({consequence}){FAINT:#}", miss.location, miss.reason)?;
    }
    Ok(())
}
