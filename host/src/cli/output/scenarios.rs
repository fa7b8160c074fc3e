//! Prints the list of the built-in scenarios, and the guide to writing one.

use super::paint::{self, BOLD};
use crate::Error;
use crate::environment::Environment;
use raftbox_scenario::{GUIDE, LIBRARY, PROFILES, Scenario, variants};
use raftbox_tools::error::wrong;
use std::io::{self, Write};

/// Prints each built-in scenario with its description and its variants, and then the profiles.
pub(crate) fn print_list(environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
    let indent = LIBRARY.iter().map(|(name, _)| name.len() + 2).max().unwrap_or(0);
    for (name, text) in LIBRARY {
        let scenario = Scenario::built_in(name, None).map_err(|mistake| wrong(mistake.to_string()))?;
        writeln!(out, "{BOLD}{name:<indent$}{BOLD:#}{}", paint::wrap(&scenario.about, indent, environment.width))?;

        let variant_names = Vec::from_iter(variants(name, text).into_iter().map(|variant| variant.whole));
        if !variant_names.is_empty() {
            writeln!(out, "{:indent$}{}", "", paint::wrap(&variant_names.join(", "), indent, environment.width))?;
        }
    }

    let profiles: Vec<&str> = PROFILES.iter().map(|(name, _)| *name).collect();
    writeln!(out, "\nA profile sets all values that a scenario leaves out. Profiles: {}.", profiles.join(", "))?;
    writeln!(out, "`raftbox scenarios NAME` prints a scenario. Save it as a file, change it, and run it by its path.")?;
    writeln!(out, "`raftbox scenarios --guide` prints the guide to writing scenarios, with an example of every step.")?;
    Ok(())
}

/// Prints the guide to writing scenarios. The comments around its generated parts and the targets of its links would
/// only disturb in a terminal.
pub(crate) fn print_guide(out: &mut dyn Write) -> io::Result<()> {
    for paragraph in GUIDE.split_inclusive("\n\n") {
        if !paragraph.starts_with("<!--") {
            out.write_all(without_link_targets(paragraph).as_bytes())?;
        }
    }
    Ok(())
}

/// Replaces each Markdown link with its text: `[moves](moves.md)` becomes `moves`.
fn without_link_targets(markdown: &str) -> String {
    let mut text = String::new();
    let mut rest = markdown;
    while let Some((up_to_label_end, from_target)) = rest.split_once("](")
        && let Some((before, label)) = up_to_label_end.rsplit_once('[')
        && let Some((_target, after)) = from_target.split_once(')')
    {
        text.push_str(before);
        text.push_str(label);
        rest = after;
    }
    text.push_str(rest);
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_becomes_its_text_and_other_brackets_stay() {
        let markdown = "`[[step]]` has [moves](moves.md), and [`chaos`](faults.md#chaos) (see `[faults]`).";
        assert_eq!(without_link_targets(markdown), "`[[step]]` has moves, and `chaos` (see `[faults]`).");
    }
}
