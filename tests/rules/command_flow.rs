//! Tests that the code of the `raftbox` command depends in one direction: it reads its arguments, calls the library,
//! and prints the result.
//!
//! Each part is a module of `host/src/cli`, and may use only the parts that come after it in [`PARTS`].

use crate::tidy::{absent, code, sources};

const FOLDER: &str = "host/src/cli";

/// The parts of the command, from the callers to the values that all share.
const PARTS: [&str; 7] = ["dispatch", "commands", "work", "output", "arguments", "batch", "results"];

/// The words with which code starts a run, a search or a build.
const RUN_STARTERS: [&str; 8] =
    ["with_engine!", "Simulation", "Search::new", "Recipe::read", ".engine(", ".nodes.run", ".shrink(", ".replay("];

/// Returns the parts that a file uses against the flow. `path` begins below [`FOLDER`].
fn forbidden_uses(path: &str, text: &str) -> Vec<&'static str> {
    // A file outside the parts, such as `interrupts.rs`, serves all of them. So it uses none.
    let own_part = path.split(['/', '.']).next().unwrap_or_default();
    let rank = PARTS.iter().position(|part| *part == own_part).unwrap_or(PARTS.len());

    let code = String::from_iter(code(text).into_iter().map(|(_, line)| line));
    let mut used = Vec::new();
    for root in ["cli::", "super::"] {
        for after_root in code.split(root).skip(1) {
            used.extend(first_segments(after_root));
        }
    }
    PARTS[..rank].iter().copied().filter(|part| used.contains(part)).collect()
}

/// Returns the name at the start of a path, or the names at the starts of all paths in a group such as `{a, b::C}`.
fn first_segments(path: &str) -> Vec<&str> {
    let paths = match path.strip_prefix('{') {
        Some(group) => group.split(';').next().unwrap_or_default().split(',').collect(),
        None => vec![path],
    };
    let is_separator = |letter: char| !letter.is_alphanumeric() && letter != '_';
    paths.into_iter().filter_map(|path| path.trim_start().split(is_separator).next()).collect()
}

#[test]
fn each_part_of_the_command_uses_only_the_parts_below_it() {
    let mut problems = Vec::new();
    for (path, text) in sources(FOLDER) {
        for part in forbidden_uses(&path[FOLDER.len() + 1..], &text) {
            problems.push(format!("{path} uses `{part}`"));
        }
    }
    assert!(problems.is_empty(), "the command flows one way, see {FOLDER}.rs:\n{}", problems.join("\n"));
}

#[test]
fn a_use_against_the_flow_is_found() {
    assert_eq!(forbidden_uses("output/search.rs", "use crate::cli::commands::shrink::run;"), ["commands"]);
    assert_eq!(forbidden_uses("output/text/run.rs", "fn a() { super::super::work::watch::b() }"), ["work"]);
    assert_eq!(
        forbidden_uses("arguments/go.rs", "use crate::cli::{\n    commands, output::paint,\n};"),
        ["commands", "output"]
    );
    assert_eq!(forbidden_uses("interrupts.rs", "use super::results::report::Report;"), ["results"]);

    assert!(forbidden_uses("commands/run.rs", "use crate::cli::output::paint;").is_empty());
    assert!(forbidden_uses("output/json.rs", "use super::workshop; // not crate::cli::work").is_empty());
}

#[test]
fn printers_and_results_start_no_runs() {
    for part in ["output", "results"] {
        // `absent` fails if a source in the folder has one of the words. The empty list exempts no file.
        absent(&format!("{FOLDER}/{part}"), &RUN_STARTERS, &[], "the command computes a value before it prints");
    }
}

#[test]
#[should_panic(expected = "host/src/cli/work/shrinking.rs:")]
fn code_that_starts_a_run_is_found() {
    absent(&format!("{FOLDER}/work"), &RUN_STARTERS, &[], "this rule is broken on purpose");
}
