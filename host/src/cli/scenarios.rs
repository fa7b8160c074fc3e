//! `scenarios`: lists the built-in scenarios, or prints one.

use super::paint::{self, BOLD};
use super::{Environment, Error, code, wrong};
use raftbox_scenario::{LIBRARY, PROFILES, Scenario, parted, text_of, variants};
use raftbox_tools::conformance;
use std::io::Write;

/// Lists the built-in scenarios and profiles, or prints a scenario.
pub(super) fn list(name: Option<&str>, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    if let Some(name) = name {
        conformance::scenario(name, None).map_err(|mistake| wrong(mistake.to_string()))?;
        let name = parted(name).0;
        out.write_all(conformance::text_of(name).or_else(|| text_of(name)).unwrap_or_default().as_bytes())?;
        return Ok(code::SUCCESS);
    }
    let wide = LIBRARY.iter().map(|(name, _)| name.len() + 2).max().unwrap_or(0);
    for (name, text) in LIBRARY {
        let scenario = Scenario::built_in(name, None).map_err(|mistake| wrong(mistake.to_string()))?;
        let first = format!("{BOLD}{name:<wide$}{BOLD:#}");
        writeln!(out, "{first}{}", paint::wrap(&scenario.about, wide, environment.width))?;
        let variants: Vec<String> = variants(name, text).into_iter().map(|variant| variant.whole).collect();
        if !variants.is_empty() {
            writeln!(out, "{:wide$}{}", "", paint::wrap(&variants.join(", "), wide, environment.width))?;
        }
    }
    let profiles: Vec<&str> = PROFILES.iter().map(|(name, _)| *name).collect();
    writeln!(out, "\nA profile sets all values that a scenario leaves out. Profiles: {}.", profiles.join(", "))?;
    writeln!(out, "`raftbox scenarios NAME` prints a scenario. Save it as a file, change it, and run it by its path.")?;
    writeln!(out, "`raftbox scenarios --guide` prints the guide to writing scenarios, with an example of every step.")?;
    Ok(code::SUCCESS)
}

/// Prints the JSON Schema, which `tests/rules/schema.rs` generates.
pub(super) fn print_schema(out: &mut dyn Write) -> Result<u8, Error> {
    out.write_all(include_bytes!("../../schema.json"))?;
    Ok(code::SUCCESS)
}
