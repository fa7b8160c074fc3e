//! `--cover`: prints which share of the user's code has run and which functions never did, and writes that to a file.
//!
//! The file has the format of lcov or of Go's profiles, which editors and CI services read.

use super::json;
use super::paint::{DOUBT, FAINT, format_thousands, print_marked};
use crate::Error;
use crate::environment::Environment;
use raftbox_debug::cover::{Coverage, UnreachedFunction};
use raftbox_scenario::Scenario;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The most functions that one sentence names. The file and JSON have all.
const NAMED_MAX: usize = 12;

#[derive(Clone, Copy, Debug)]
enum Format {
    Lcov,
    GoProfile,
}

/// A file for the lines that ran.
#[derive(Clone, Debug)]
pub(crate) struct CoverFile {
    flag: &'static str,
    path: PathBuf,
    format: Format,
}

impl CoverFile {
    /// Returns the file of `--cover`, if it can be written. Its name chooses its format.
    pub(crate) fn by_name(path: &Path) -> Result<Self, Error> {
        let extension = path.extension().map(|extension| extension.to_string_lossy().to_ascii_lowercase());
        let format = match extension.as_deref() {
            Some("info" | "lcov") => Format::Lcov,
            Some("out") => Format::GoProfile,
            _ => {
                let expected = "expected a name that ends with .info or .lcov for lcov, or with .out for Go's profile";
                return Err(wrong(format!("--cover {}: {expected}", path.display())));
            }
        };
        Self { flag: "--cover", path: path.into(), format }.checked()
    }

    /// Returns the file of Go's `-coverprofile`, if it can be written.
    pub(crate) fn go_profile(path: &Path) -> Result<Self, Error> {
        Self { flag: "-coverprofile", path: path.into(), format: Format::GoProfile }.checked()
    }

    fn checked(self) -> Result<Self, Error> {
        self.check().map(|()| self)
    }

    fn check(&self) -> Result<(), Error> {
        match self.format {
            Format::Lcov => files::check_new(self.flag, &self.path, Coverage::LCOV_MARK, "tracefile by raftbox"),
            Format::GoProfile => {
                files::check_unedited(self.flag, &self.path, Coverage::is_own_go_profile, "profile by raftbox")
            }
        }
    }

    pub(crate) fn write(&self, coverage: &Coverage) -> Result<(), Error> {
        let text = match self.format {
            Format::Lcov => coverage.to_lcov(),
            Format::GoProfile => coverage.to_go_profile(),
        };
        self.check()?;
        files::write_new(self.flag, &self.path, text.as_bytes()).map(drop)
    }
}

/// Prints the totals, and the functions that never ran. `scenario` is `None` for tests, which get no hints.
pub(crate) fn print(
    coverage: &Coverage,
    scenario: Option<&Scenario>,
    is_text: bool,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let [lines_ran, lines] = coverage.line_counts();
    let functions = coverage.function_count();
    let never_ran = coverage.unreached_functions();
    if !is_text {
        return json::Line::Covered { lines_ran, lines, functions, never_ran }.print(out);
    }

    if lines == 0 {
        return print_marked(
            '!',
            DOUBT,
            "no coverage: no program with lines of your code has run",
            environment.width,
            out,
        );
    }

    let permille = lines_ran * 1000 / lines;
    let format_count = |count: usize| format_thousands(count as u64);
    let functions_ran = format_count(functions - never_ran.len());
    let [lines_ran, lines, functions] = [lines_ran, lines, functions].map(format_count);
    let sentence = format!(
        "coverage: {}.{}% of your lines ({lines_ran} of {lines}); {functions_ran} of {functions} functions ran",
        permille / 10,
        permille % 10
    );
    print_marked('·', FAINT, &sentence, environment.width, out)?;

    // The linker drops unused functions, so no seed can reach those.
    let (with_code, without_code): (Vec<_>, Vec<_>) = never_ran.iter().partition(|function| function.has_code);
    if !with_code.is_empty() {
        print_marked('!', DOUBT, &format!("never ran: {}", format_list(&with_code)), environment.width, out)?;
    }
    if !without_code.is_empty() {
        let sentence = format!("not in the program (unused, or optimised away): {}", format_list(&without_code));
        print_marked('!', DOUBT, &sentence, environment.width, out)?;
    }
    for hint in scenario.into_iter().flat_map(|scenario| hints(scenario, &with_code)) {
        print_marked('·', FAINT, &hint, environment.width, out)?;
    }
    Ok(())
}

fn format_list(functions: &[&UnreachedFunction]) -> String {
    let here = std::env::current_dir().unwrap_or_default();
    let mut names = Vec::new();
    for UnreachedFunction { function, path, line, .. } in functions.iter().take(NAMED_MAX) {
        names.push(format!("{function} ({}:{line})", path.strip_prefix(&here).unwrap_or(path).display()));
    }
    if functions.len() > NAMED_MAX {
        names.push(format!("and {} more", functions.len() - NAMED_MAX));
    }
    names.join(", ")
}

/// Returns the changes of a cluster file that may reach some functions, as their names suggest.
fn hints(scenario: &Scenario, unreached: &[&UnreachedFunction]) -> Vec<String> {
    let find_name_with = |words: &[&str]| {
        let mut names = unreached.iter().map(|unreached| &unreached.function);
        names.find(|name| words.iter().any(|word| name.to_lowercase().contains(word)))
    };
    let mut hints = Vec::new();
    if !scenario.has_programs() {
        return hints;
    }

    if let Some(name) = find_name_with(&["snapshot", "restore"]) {
        hints.push(format!(
            "{name} may need a snapshot: run more seeds, or let your servers take one after fewer entries"
        ));
    }
    if scenario.operator.is_none()
        && let Some(name) = find_name_with(&["member", "voter", "learner", "join", "confchange", "conf_change"])
    {
        hints.push(format!("{name} may need a change of the members, and the file has no [operator]"));
    }
    hints
}
